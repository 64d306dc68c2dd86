//! Finds the nearest rows to a vector. `Vec<f32>` is a parameter and a column of the type `vector`.

use quorate::Database;

#[tokio::main]
async fn main() -> quorate::Result<()> {
    let db = Database::in_memory().await?;
    db.batch("CREATE EXTENSION vector; CREATE TABLE color (name text PRIMARY KEY, rgb vector(3))").await?;
    for (name, rgb) in [("red", [1.0_f32, 0.0, 0.0]), ("yellow", [1.0, 1.0, 0.0]), ("blue", [0.0, 0.0, 1.0])] {
        db.execute("INSERT INTO color VALUES ($1, $2)", (name, rgb)).await?;
    }

    let orange = vec![1.0_f32, 0.6, 0.0];
    let nearest = "SELECT name, rgb, rgb <-> $1 AS distance FROM color ORDER BY distance LIMIT 2";
    for (name, rgb, distance) in db.query_all::<(String, Vec<f32>, f64)>(nearest, (orange,)).await? {
        println!("{name:<8} {rgb:?} {distance:.2}");
    }
    db.close().await
}

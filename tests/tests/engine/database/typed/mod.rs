//! The parts of the API that lean on Rust's types. Many of these tests also assert that a way of calling it compiles.

mod bulk;
mod closures;
mod executor;
mod structs;

async fn database(schema: &str) -> quorate::Database {
    let db = quorate::Database::in_memory().await.unwrap();
    db.batch(schema).await.unwrap();
    db
}

//! A web service with sqlx and axum on an embedded database. It answers two requests of its own, and ends.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use serde_json::Value;
use sqlx::PgPool;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

async fn profile(State(pool): State<PgPool>, Path(name): Path<String>) -> Result<Json<Value>, StatusCode> {
    let query = sqlx::query_scalar("SELECT profile FROM author WHERE name = $1").bind(name);
    let found = query.fetch_optional(&pool).await.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
    found.map(Json).ok_or(StatusCode::NOT_FOUND)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let db = quorate::Database::in_memory().await?; // or open("./data")
    let pool = PgPool::connect(&db.serve().await?).await?;
    sqlx::migrate!("migrations/sqlx").run(&pool).await?;
    let insert = sqlx::query("INSERT INTO author (name, profile) VALUES ($1, $2)");
    insert.bind("Shelley").bind(serde_json::json!({ "born": 1797 })).execute(&pool).await?;

    let service = Router::new().route("/authors/{name}", get(profile)).with_state(pool.clone());
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    tokio::spawn(axum::serve(listener, service).into_future());
    for (name, expected) in [("Shelley", r#"{"born":1797}"#), ("Homer", "404 Not Found")] {
        let mut socket = TcpStream::connect(address).await?;
        socket.write_all(format!("GET /authors/{name} HTTP/1.0\r\n\r\n").as_bytes()).await?;
        let mut response = String::new();
        socket.read_to_string(&mut response).await?;
        assert!(response.contains(expected), "{response}");
        println!("{name}: {expected}");
    }

    pool.close().await;
    Ok(db.close().await?)
}

//! Diesel on an embedded database. Diesel blocks, so the database runs on threads of its own.

use diesel::prelude::*;
use diesel_migrations::{EmbeddedMigrations, MigrationHarness, embed_migrations};

const MIGRATIONS: EmbeddedMigrations = embed_migrations!("migrations/diesel");

diesel::table! {
    author {
        id -> Int8,
        name -> Text,
    }
}

fn main() -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let db = quorate::blocking::Database::in_memory()?; // or open("./data")
    let mut connection = PgConnection::establish(&db.serve()?)?;
    connection.run_pending_migrations(MIGRATIONS)?;

    diesel::insert_into(author::table).values(author::name.eq("Shelley")).execute(&mut connection)?;
    let authors: Vec<(i64, String)> = author::table.load(&mut connection)?;
    assert_eq!(authors, [(1, "Shelley".to_owned())]);
    println!("{authors:?}");
    Ok(db.close()?)
}

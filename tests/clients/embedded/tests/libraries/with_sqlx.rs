//! sqlx, in the single-threaded runtime of `#[tokio::test]`.

use chrono::{DateTime, NaiveDate, Utc};
use quorate::Database;
use serde::{Deserialize, Serialize};
use sqlx::migrate::{MigrateDatabase, Migrator};
use sqlx::postgres::PgListener;
use sqlx::types::Json;
use sqlx::{Connection, PgExecutor, PgPool, Postgres, query, query_as, query_scalar};
use uuid::Uuid;

static MIGRATOR: Migrator = sqlx::migrate!("migrations/sqlx");

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Profile {
    born: i32,
}

#[derive(Debug, PartialEq, sqlx::FromRow)]
struct Book {
    id: Uuid,
    author_id: i64,
    title: String,
    pages: Option<i32>,
    rating: f64,
    in_print: bool,
    tags: Vec<String>,
    cover: Option<Vec<u8>>,
    published: Option<NaiveDate>,
    added: DateTime<Utc>,
}

async fn migrated() -> (Database, PgPool) {
    let db = Database::in_memory().await.unwrap();
    let pool = PgPool::connect(&db.serve().await.unwrap()).await.unwrap();
    MIGRATOR.run(&pool).await.unwrap();
    (db, pool)
}

async fn add_author(executor: impl PgExecutor<'_>, name: &str) -> sqlx::Result<i64> {
    let insert = query_scalar("INSERT INTO author (name, profile) VALUES ($1, $2) RETURNING id");
    insert.bind(name).bind(Json(Profile { born: 1797 })).fetch_one(executor).await
}

async fn names(executor: impl PgExecutor<'_>) -> Vec<String> {
    query_scalar("SELECT name FROM author ORDER BY name").fetch_all(executor).await.unwrap()
}

#[tokio::test]
async fn migrations_run_once_and_are_undone() {
    let (_db, pool) = migrated().await;
    MIGRATOR.run(&pool).await.unwrap();
    let versions = || query_scalar::<_, i64>("SELECT version FROM _sqlx_migrations ORDER BY 1").fetch_all(&pool);
    assert_eq!(versions().await.unwrap(), [1, 2]);
    MIGRATOR.undo(&pool, 1).await.unwrap();
    assert_eq!(versions().await.unwrap(), [1]);
    tokio::try_join!(MIGRATOR.run(&pool), MIGRATOR.run(&pool)).unwrap();
    assert_eq!(versions().await.unwrap(), [1, 2]);
}

#[tokio::test]
async fn other_databases_are_created_and_dropped_as_by_the_cli() {
    let db = Database::in_memory().await.unwrap();
    let url = db.serve().await.unwrap() + "_test";
    assert!(!Postgres::database_exists(&url).await.unwrap());
    Postgres::create_database(&url).await.unwrap();
    let pool = PgPool::connect(&url).await.unwrap();
    MIGRATOR.run(&pool).await.unwrap();
    let database: String = query_scalar("SELECT current_database()").fetch_one(&pool).await.unwrap();
    assert_eq!(database, "postgres_test");
    pool.close().await;
    Postgres::drop_database(&url).await.unwrap();
    assert!(!Postgres::database_exists(&url).await.unwrap());
}

#[tokio::test]
async fn rows_are_written_joined_and_deleted() {
    let (_db, pool) = migrated().await;
    add_author(&pool, "Abbott").await.unwrap();
    let book = Book {
        id: Uuid::from_u128(7),
        author_id: add_author(&pool, "Shelley").await.unwrap(),
        title: "Frankenstein".to_owned(),
        pages: None,
        rating: 4.5,
        in_print: true,
        tags: vec!["gothic".to_owned(), "naïve".to_owned()],
        cover: Some(vec![0, 255]),
        published: NaiveDate::from_ymd_opt(1818, 1, 1),
        added: DateTime::from_timestamp_micros(1_700_000_000_123_456).unwrap(),
    };
    let insert = query("INSERT INTO book VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)");
    let insert = insert.bind(book.id).bind(book.author_id).bind(&book.title).bind(book.pages).bind(book.rating);
    let insert = insert.bind(book.in_print).bind(&book.tags).bind(&book.cover).bind(book.published).bind(book.added);
    insert.execute(&pool).await.unwrap();
    let found = query_as::<_, Book>("SELECT * FROM book WHERE id = ANY($1)").bind([book.id]).fetch_one(&pool).await;
    assert_eq!(found.unwrap(), book);

    let update = query("UPDATE author SET profile = jsonb_set(profile, '{born}', $1) WHERE name = $2");
    assert_eq!(update.bind(Json(1838)).bind("Abbott").execute(&pool).await.unwrap().rows_affected(), 1);
    let joined = "SELECT profile, title FROM author LEFT JOIN book ON author_id = author.id ORDER BY name";
    let rows: Vec<(Json<Profile>, Option<String>)> = query_as(joined).fetch_all(&pool).await.unwrap();
    assert_eq!(rows, [(Json(Profile { born: 1838 }), None), (Json(Profile { born: 1797 }), Some(book.title))]);

    query("DELETE FROM author WHERE profile @> $1").bind(Json(Profile { born: 1797 })).execute(&pool).await.unwrap();
    assert_eq!(query_as::<_, Book>("TABLE book").fetch_optional(&pool).await.unwrap(), None);
}

#[tokio::test]
async fn an_enum_of_sql_is_one_of_rust() {
    #[derive(Debug, PartialEq, sqlx::Type)]
    #[sqlx(type_name = "mood", rename_all = "lowercase")]
    enum Mood {
        Sad,
        Glad,
    }
    let (_db, pool) = migrated().await;
    query("CREATE TYPE mood AS ENUM ('sad', 'glad')").execute(&pool).await.unwrap();
    let moods = query_as("SELECT greatest($1, 'sad'), $2").bind(Mood::Glad).bind([Mood::Sad]).fetch_one(&pool).await;
    assert_eq!(moods.ok(), Some((Mood::Glad, vec![Mood::Sad])));
}

#[tokio::test]
async fn a_pool_serves_many_tasks_beside_the_handle() {
    let (db, pool) = migrated().await;
    let mut listener = PgListener::connect_with(&pool).await.unwrap();
    listener.listen("counted").await.unwrap();
    let mut tasks = tokio::task::JoinSet::new();
    for number in 0..30 {
        let pool = pool.clone();
        tasks.spawn(async move { add_author(&pool, &number.to_string()).await.unwrap() });
    }
    tasks.join_all().await;
    db.batch("SELECT pg_notify('counted', count(*)::text) FROM author").await.unwrap();
    assert_eq!(listener.recv().await.unwrap().payload(), "30");
}

#[tokio::test]
async fn a_nested_transaction_survives_a_unique_violation() {
    let (_db, pool) = migrated().await;
    let mut outer = pool.begin().await.unwrap();
    add_author(&mut *outer, "Shelley").await.unwrap();
    let mut inner = outer.begin().await.unwrap();
    add_author(&mut *inner, "Abbott").await.unwrap();
    let error = add_author(&mut *inner, "Shelley").await.unwrap_err().into_database_error().unwrap();
    assert_eq!((error.is_unique_violation(), error.constraint()), (true, Some("author_name_key")));
    drop(inner);
    assert_eq!(names(&pool).await, [""; 0]);
    outer.commit().await.unwrap();
    assert_eq!(names(&pool).await, ["Shelley"]);
}

#[tokio::test]
async fn write_skew_is_a_serialization_failure() {
    let (_db, pool) = migrated().await;
    let mut late = pool.begin().await.unwrap();
    let mut early = pool.begin().await.unwrap();
    assert_eq!(names(&mut *late).await, names(&mut *early).await);
    add_author(&mut *early, "Shelley").await.unwrap();
    early.commit().await.unwrap();
    let finish = async {
        add_author(&mut *late, "Abbott").await?;
        late.commit().await
    };
    assert_eq!(finish.await.unwrap_err().into_database_error().unwrap().code().unwrap(), "40001");
    assert_eq!(names(&pool).await, ["Shelley"]);
}

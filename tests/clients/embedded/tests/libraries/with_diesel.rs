//! Diesel, through libpq and r2d2, on the blocking API.

use chrono::{DateTime, NaiveDate, Utc};
use diesel::prelude::*;
use diesel::r2d2::{ConnectionManager, Pool};
use diesel::result::{DatabaseErrorKind, Error};
use diesel::upsert::excluded;
use diesel_migrations::{EmbeddedMigrations, MigrationHarness, embed_migrations};
use quorate::blocking::Database;
use serde_json::{Value, json};
use uuid::Uuid;

const MIGRATIONS: EmbeddedMigrations = embed_migrations!("migrations/diesel");

diesel::table! {
    author {
        id -> Int8,
        name -> Text,
        profile -> Jsonb,
    }
}

diesel::table! {
    book {
        id -> Uuid,
        author_id -> Int8,
        title -> Varchar,
        pages -> Nullable<Int4>,
        rating -> Float8,
        in_print -> Bool,
        tags -> Array<Text>,
        cover -> Nullable<Bytea>,
        published -> Nullable<Date>,
        added -> Timestamptz,
    }
}

diesel::joinable!(book -> author (author_id));
diesel::allow_tables_to_appear_in_same_query!(author, book);

#[derive(Debug, PartialEq, Queryable, Insertable)]
#[diesel(table_name = book)]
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

fn migrated() -> (Database, Pool<ConnectionManager<PgConnection>>) {
    let db = Database::in_memory().unwrap();
    let pool = Pool::new(ConnectionManager::<PgConnection>::new(db.serve().unwrap())).unwrap();
    pool.get().unwrap().run_pending_migrations(MIGRATIONS).unwrap();
    (db, pool)
}

fn add_author(connection: &mut PgConnection, name: &str) -> QueryResult<i64> {
    let values = (author::name.eq(name), author::profile.eq(json!({ "born": 1797 })));
    diesel::insert_into(author::table).values(values).returning(author::id).get_result(connection)
}

fn names(connection: &mut PgConnection) -> Vec<String> {
    author::table.select(author::name).order(author::name).load(connection).unwrap()
}

#[test]
fn migrations_run_once_and_are_undone() {
    let (_db, pool) = migrated();
    let connection = &mut pool.get().unwrap();
    assert_eq!(connection.run_pending_migrations(MIGRATIONS).unwrap().len(), 0);
    assert_eq!(connection.revert_last_migration(MIGRATIONS).unwrap().to_string(), "0002");
    assert!(book::table.count().get_result::<i64>(connection).is_err());
    assert_eq!(connection.run_pending_migrations(MIGRATIONS).unwrap().len(), 1);
}

#[test]
fn rows_are_written_joined_and_deleted() {
    let (_db, pool) = migrated();
    let connection = &mut pool.get().unwrap();
    add_author(connection, "Abbott").unwrap();
    let book = Book {
        id: Uuid::from_u128(7),
        author_id: add_author(connection, "Shelley").unwrap(),
        title: "Frankenstein".to_owned(),
        pages: None,
        rating: 4.5,
        in_print: true,
        tags: vec!["gothic".to_owned(), "naïve".to_owned()],
        cover: Some(vec![0, 255]),
        published: NaiveDate::from_ymd_opt(1818, 1, 1),
        added: DateTime::from_timestamp_micros(1_700_000_000_123_456).unwrap(),
    };
    diesel::insert_into(book::table).values(&book).execute(connection).unwrap();
    let found = book::table.filter(book::id.eq_any([book.id])).filter(book::tags.contains(["gothic"].as_slice()));
    assert_eq!(found.first::<Book>(connection).unwrap(), book);

    let abbott = (author::name.eq("Abbott"), author::profile.eq(json!({ "born": 1838 })));
    let upsert = diesel::insert_into(author::table).values(abbott).on_conflict(author::name).do_update();
    assert_eq!(upsert.set(author::profile.eq(excluded(author::profile))).execute(connection), Ok(1));
    let retitle = diesel::update(book::table.find(book.id)).set(book::title.eq(book::title.concat("!")));
    assert_eq!(retitle.execute(connection), Ok(1));
    let joined = author::table.left_join(book::table).select((author::profile, book::title.nullable()));
    let rows: Vec<(Value, Option<String>)> = joined.order(author::name).limit(5).load(connection).unwrap();
    assert_eq!(rows, [(json!({ "born": 1838 }), None), (json!({ "born": 1797 }), Some(book.title + "!"))]);

    let shelley = author::table.filter(author::profile.contains(json!({ "born": 1797 })));
    assert_eq!(diesel::delete(shelley).execute(connection), Ok(1));
    assert_eq!(book::table.count().get_result(connection), Ok(0));
}

#[test]
fn a_pool_serves_many_threads_beside_the_handle() {
    let (db, pool) = migrated();
    std::thread::scope(|scope| {
        for number in 0..30 {
            let pool = &pool;
            scope.spawn(move || add_author(&mut pool.get().unwrap(), &number.to_string()).unwrap());
        }
    });
    assert_eq!(db.query_one::<i64>("SELECT count(*) FROM author", ()).unwrap(), 30);
}

#[test]
fn a_nested_transaction_survives_a_unique_violation() {
    let (_db, pool) = migrated();
    let outer = pool.get().unwrap().transaction(|outer| {
        add_author(outer, "Shelley")?;
        let inner = outer.transaction(|inner| add_author(inner, "Abbott").and_then(|_| add_author(inner, "Shelley")));
        let Err(Error::DatabaseError(DatabaseErrorKind::UniqueViolation, info)) = inner else { panic!("{inner:?}") };
        assert_eq!(info.constraint_name(), Some("author_name_key"));
        QueryResult::Ok(names(&mut pool.get().unwrap()))
    });
    assert_eq!(outer.unwrap(), [""; 0]);
    assert_eq!(names(&mut pool.get().unwrap()), ["Shelley"]);
}

#[test]
fn write_skew_is_a_serialization_failure() {
    let (_db, pool) = migrated();
    let late = pool.get().unwrap().build_transaction().serializable().run(|late| {
        let seen = names(late);
        pool.get().unwrap().build_transaction().serializable().run(|early| {
            assert_eq!(names(early), seen);
            add_author(early, "Shelley")
        })?;
        add_author(late, "Abbott")
    });
    assert!(matches!(late, Err(Error::DatabaseError(DatabaseErrorKind::SerializationFailure, _))), "{late:?}");
    assert_eq!(names(&mut pool.get().unwrap()), ["Shelley"]);
}

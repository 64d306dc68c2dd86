//! Loads, builds and restores whose keys alone exceed the memory for transactions.

use quorate::{Database, SqlState};
use tempfile::TempDir;

/// Long keys in no order make few rows enough.
const ROWS: &str = "SELECT repeat(md5(n::text), 10), n, repeat(md5((-n)::text), 10) FROM generate_series(1, 5000) n";
const COLUMNS: &str = "id text PRIMARY KEY, n int, name text";

async fn open() -> (Database, TempDir) {
    let directory = tempfile::tempdir().unwrap();
    let builder = Database::builder().directory(directory.path().join("data"));
    (builder.txn_memory(1 << 20).open().await.unwrap(), directory)
}

async fn assert_whole(db: &Database, table: &str, rows: i64) {
    assert_eq!(db.query_one::<i64>(&format!("SELECT count(*) FROM {table}"), ()).await.unwrap(), rows);
    let checked: Vec<(String, String, String, String)> =
        db.query_all(&format!("CHECK TABLE {table}"), ()).await.unwrap();
    assert!(!checked.is_empty() && checked.iter().all(|(_, _, status, _)| status == "ok"), "{checked:?}");
}

#[tokio::test]
async fn a_load_is_atomic_and_finds_a_duplicate_among_its_spilled_keys() {
    let (db, _directory) = open().await;
    db.batch(&format!("CREATE TABLE t ({COLUMNS} UNIQUE)")).await.unwrap();
    let session = db.session().await.unwrap();
    session.batch(&format!("BEGIN; INSERT INTO t {ROWS}; SAVEPOINT loaded")).await.unwrap();
    let rival = "INSERT INTO t VALUES ('rival', 0, repeat(md5('-7'), 10))";
    assert!(session.batch(rival).await.unwrap_err().is(SqlState::UNIQUE_VIOLATION));
    // The conflict shows in the second index, when all rows are in place.
    db.batch(rival).await.unwrap();
    assert!(session.batch("ROLLBACK TO loaded; COMMIT").await.unwrap_err().is(SqlState::SERIALIZATION_FAILURE));
    assert_whole(&db, "t", 1).await;
    db.batch(&format!("DELETE FROM t; INSERT INTO t {ROWS}")).await.unwrap();
    assert_whole(&db, "t", 5000).await;
    drop(session);
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_load_at_read_committed_stops_locking_and_its_commit_checks_the_parents() {
    let (db, _directory) = open().await;
    db.batch("CREATE TABLE parent (n int PRIMARY KEY); INSERT INTO parent SELECT generate_series(1, 5000)")
        .await
        .unwrap();
    db.batch(&format!("CREATE TABLE t ({COLUMNS}, FOREIGN KEY (n) REFERENCES parent)")).await.unwrap();
    let session = db.session().await.unwrap();
    let load = format!("BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO t {ROWS}");
    session.batch(&load).await.unwrap();
    db.batch("DELETE FROM parent WHERE n = 5000").await.unwrap();
    assert!(session.batch("COMMIT").await.unwrap_err().is(SqlState::SERIALIZATION_FAILURE));
    session.batch(&format!("{load} WHERE n < 5000; COMMIT")).await.unwrap();
    assert_whole(&db, "t", 4999).await;
    drop(session);
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_load_may_change_the_schema_too() {
    let (db, _directory) = open().await;
    db.batch(&format!("CREATE TABLE t ({COLUMNS})")).await.unwrap();
    db.batch(&format!("BEGIN; INSERT INTO t {ROWS}; CREATE UNIQUE INDEX ON t (name); COMMIT")).await.unwrap();
    assert_whole(&db, "t", 5000).await;
    db.batch("INSERT INTO t VALUES ('last', 0, repeat(md5('-7'), 10) || 'x')").await.unwrap();
    let rewritten = db.batch("ALTER TABLE t ALTER name TYPE text USING left(name, 320)").await;
    assert!(rewritten.unwrap_err().is(SqlState::UNIQUE_VIOLATION));
    assert_whole(&db, "t", 5001).await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn few_rows_with_many_entries_are_indexed_rewritten_and_restored() {
    let (db, directory) = open().await;
    let store = directory.path().join("store").display().to_string();
    for sql in [
        "CREATE TABLE t (id text PRIMARY KEY, n int, tags int[])",
        "INSERT INTO t SELECT repeat(md5(n::text), 10), n, array(SELECT generate_series(n, n + 59)) \
         FROM generate_series(1, 100) n",
        "CREATE INDEX CONCURRENTLY ON t USING gin (tags)",
        "CREATE INDEX ON t USING gin (tags)",
        "ALTER TABLE t ALTER n TYPE text",
        &format!("BACKUP INTO '{store}'"),
        &format!("RESTORE TABLE t FROM '{store}' AS restored"),
    ] {
        db.batch(sql).await.unwrap();
        if sql.contains("gin") {
            assert_whole(&db, "t", 100).await;
        }
    }
    assert_whole(&db, "t", 100).await;
    assert_whole(&db, "restored", 100).await;
    db.close().await.unwrap();
}

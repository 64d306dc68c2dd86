//! The files that a clean close leaves, and the flush that spares it work.

use crate::support::wait_until;
use quorate::Database;
use std::path::Path;

const CREATE: &str = "CREATE TABLE t (a int PRIMARY KEY, b text)";

/// Inserts rows of a kilobyte.
async fn load(db: &Database, first: i32, count: i32) {
    let sql = "INSERT INTO t SELECT a, $3 FROM generate_series($1::int, $2::int) a";
    db.execute(sql, (first, first + count - 1, "x".repeat(1_000))).await.unwrap();
}

fn bytes_of(directory: &Path) -> u64 {
    std::fs::read_dir(directory).unwrap().filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum()
}

#[tokio::test]
async fn a_clean_close_drops_the_log_of_a_load() {
    let dir = tempfile::tempdir().unwrap();
    for round in 0..2 {
        let db = Database::open(dir.path()).await.unwrap();
        if round == 0 {
            db.batch(CREATE).await.unwrap();
        }
        load(&db, round * 300, 300).await;
        // The log keeps the last entry of each range.
        load(&db, -1 - round, 1).await;
        db.close().await.unwrap();
        let bytes = bytes_of(&dir.path().join("log"));
        assert!(bytes < 32 << 10, "{bytes} bytes of log are left");
    }
    let db = Database::open(dir.path()).await.unwrap();
    assert_eq!(db.query_one::<i64>("SELECT count(*) FROM t", ()).await.unwrap(), 602);
    db.close().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_large_commit_is_flushed_while_small_ones_go_on() {
    let dir = tempfile::tempdir().unwrap();
    let db = Database::open(dir.path()).await.unwrap();
    db.batch(CREATE).await.unwrap();
    let before = bytes_of(&dir.path().join("state"));
    load(&db, 0, 5_000).await;
    // Each turn logs so much that the store is never quiet.
    let mut next = 5_000;
    wait_until("the rows are in table files", async || {
        load(&db, next, 2).await;
        next += 2;
        bytes_of(&dir.path().join("state")) > before + (50 << 10)
    })
    .await;
    db.close().await.unwrap();
}

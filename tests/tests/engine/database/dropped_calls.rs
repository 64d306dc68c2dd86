//! Calls whose future is dropped while they wait.

use futures::FutureExt as _;
use quorate::session::TransactionStatus;
use quorate::{Database, Error, ErrorKind, Session, SqlState, Transaction};
use std::time::Duration;

/// A table of three rows, and a transaction that has locked the third.
async fn with_locked_row() -> (Database, Transaction) {
    let db = Database::builder().setting("default_transaction_isolation", "read committed").open().await.unwrap();
    db.batch("CREATE TABLE t (a INT PRIMARY KEY, b INT); INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)").await.unwrap();
    let blocker = db.begin().await.unwrap();
    blocker.execute("UPDATE t SET b = 9 WHERE a = 3", ()).await.unwrap();
    (db, blocker)
}

/// Drops a call once it waits for a lock.
async fn drop_when_waiting<T: std::fmt::Debug>(db: &Database, call: impl Future<Output = T>) {
    let waits = async {
        while db.query_one::<i64>("SELECT count(*) FROM pg_locks WHERE NOT granted", ()).await.unwrap() == 0 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::select! {
        ended = call => panic!("the call has ended: {ended:?}"),
        () = waits => {}
    }
}

/// Waits until the lock of a row is free.
async fn lock_row(db: &Database, row: i32) -> i32 {
    db.query_one("SELECT b FROM t WHERE a = $1 FOR UPDATE", (row,)).await.unwrap()
}

async fn assert_failed(session: &Session) {
    assert_eq!(session.transaction_status().await.unwrap(), TransactionStatus::Failed);
    assert!(session.execute("SELECT 1", ()).await.unwrap_err().is(SqlState::IN_FAILED_SQL_TRANSACTION));
}

#[tokio::test]
async fn outside_of_a_block_the_session_keeps_its_state_and_no_lock() {
    let (db, blocker) = with_locked_row().await;
    let session = db.session().await.unwrap();
    session.batch("SET application_name = 'kept'; CREATE TEMPORARY TABLE own AS SELECT 7 AS a").await.unwrap();
    drop_when_waiting(&db, session.execute("UPDATE t SET b = 1", ())).await;
    assert_eq!(lock_row(&db, 1).await, 0);
    drop_when_waiting(&db, session.batch("UPDATE t SET b = 1 WHERE a = 1; DELETE FROM t WHERE a = 3")).await;
    assert_eq!(lock_row(&db, 1).await, 0);
    let kept = session.query_one::<(String, i32)>("SELECT current_setting('application_name'), a FROM own", ()).await;
    assert_eq!(kept.unwrap(), ("kept".to_owned(), 7));
    blocker.rollback().await.unwrap();
    assert_eq!(session.query_one::<i64>("SELECT sum(b) FROM t", ()).await.unwrap(), 0);
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_block_fails_and_keeps_only_the_locks_before_its_savepoint() {
    let (db, blocker) = with_locked_row().await;
    let session = db.session().await.unwrap();
    session.batch("BEGIN; UPDATE t SET b = 1 WHERE a = 1; SAVEPOINT s; UPDATE t SET b = 1 WHERE a = 2").await.unwrap();
    drop_when_waiting(&db, session.execute("UPDATE t SET b = 1 WHERE a = 3", ())).await;
    assert_eq!(lock_row(&db, 2).await, 0);
    let held = db.execute("SELECT FROM t WHERE a = 1 FOR UPDATE NOWAIT", ()).await.unwrap_err();
    assert!(held.is(SqlState::LOCK_NOT_AVAILABLE), "{held:?}");
    assert_failed(&session).await;
    session.batch("ROLLBACK TO s; COMMIT").await.unwrap();
    blocker.rollback().await.unwrap();
    assert_eq!(db.query_all::<i32>("SELECT b FROM t ORDER BY a", ()).await.unwrap(), [1, 0, 0]);
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_transaction_releases_its_locks_and_does_not_commit() {
    let (db, blocker) = with_locked_row().await;
    let tx = db.begin().await.unwrap();
    tx.execute("UPDATE t SET b = 1 WHERE a = 1", ()).await.unwrap();
    drop_when_waiting(&db, tx.execute("UPDATE t SET b = 1 WHERE a = 3", ())).await;
    assert_eq!(lock_row(&db, 1).await, 0);
    assert!(tx.commit().await.unwrap_err().is(SqlState::IN_FAILED_SQL_TRANSACTION));
    blocker.rollback().await.unwrap();
    db.close().await.unwrap();
}

#[tokio::test]
async fn the_cancel_never_hits_the_next_statement() {
    let db = Database::in_memory().await.unwrap();
    let session = db.session().await.unwrap();
    for _ in 0..20 {
        drop(session.execute("SELECT pg_sleep(1000)", ()).now_or_never());
        session.execute("SELECT pg_sleep(0.001)", ()).await.unwrap();
        drop(session.batch("SELECT pg_sleep(1000)").now_or_never());
        session.batch("SELECT pg_sleep(0.001)").await.unwrap();
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_dropped_commit_is_reported_as_it_ended() {
    let place = tempfile::tempdir().unwrap();
    let db = Database::open(place.path()).await.unwrap();
    db.batch("CREATE TABLE t (a INT PRIMARY KEY)").await.unwrap();
    for row in 0..10 {
        let tx = db.begin().await.unwrap();
        tx.execute("INSERT INTO t VALUES ($1)", (row,)).await.unwrap();
        drop(tx.execute("COMMIT", ()).now_or_never());
        let is_committed = tx.commit().await.is_ok();
        let found: Option<i32> = db.query_opt("SELECT a FROM t WHERE a = $1", (row,)).await.unwrap();
        assert_eq!(found.is_some(), is_committed);
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn dropped_rows_release_their_locks() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE TABLE t (a INT PRIMARY KEY, b INT); INSERT INTO t VALUES (1, 0)").await.unwrap();
    let session = db.session().await.unwrap();
    let many = "SELECT n FROM t, generate_series(1, 100000) AS n FOR UPDATE OF t";
    let mut rows = session.query::<i32>(many, ()).await.unwrap();
    rows.next().await.unwrap();
    drop(rows);
    assert_eq!(lock_row(&db, 1).await, 0);

    // A block goes on after rows that were dropped, but not after a dropped wait for them.
    session.batch("BEGIN").await.unwrap();
    drop(session.query::<i32>(many, ()).await.unwrap());
    let slow = "SELECT pg_sleep(CASE WHEN n > 5000 THEN 1000 ELSE 0 END) IS NULL FROM generate_series(1, 6000) AS n";
    let mut rows = session.query::<bool>(slow, ()).await.unwrap();
    while let Ok(row) = tokio::time::timeout(Duration::from_millis(200), rows.next()).await {
        assert!(row.unwrap().is_some());
    }
    assert_eq!(lock_row(&db, 1).await, 0);
    assert_eq!(rows.next().await.unwrap_err().kind(), ErrorKind::Canceled);
    assert_failed(&session).await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_dropped_copy_keeps_no_row() {
    let (db, blocker) = with_locked_row().await;
    blocker.rollback().await.unwrap();
    let session = db.session().await.unwrap();
    for is_in_block in [false, true] {
        if is_in_block {
            session.batch("BEGIN; UPDATE t SET b = 1").await.unwrap();
        }
        let (mut writer, reader) = tokio::io::duplex(1);
        tokio::select! {
            ended = session.copy_in("COPY t FROM STDIN", reader) => panic!("the COPY has ended: {ended:?}"),
            written = tokio::io::AsyncWriteExt::write_all(&mut writer, b"4\t0\n5\t0\n") => written.unwrap(),
        }
        assert_eq!(lock_row(&db, 1).await, 0);
        if is_in_block {
            assert_failed(&session).await;
            session.batch("ROLLBACK").await.unwrap();
        }
        assert_eq!(session.query_one::<i64>("SELECT count(*) FROM t", ()).await.unwrap(), 3);
    }
    let (writer, mut reader) = tokio::io::duplex(1);
    tokio::select! {
        ended = session.copy_out("COPY t TO STDOUT", writer) => panic!("the COPY has ended: {ended:?}"),
        read = tokio::io::AsyncReadExt::read_u8(&mut reader) => assert_eq!(read.unwrap(), b'1'),
    }
    session.execute("DROP TABLE t", ()).await.unwrap();
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_closure_that_ignores_a_dropped_call_does_not_commit() {
    let (db, blocker) = with_locked_row().await;
    let ended = db.transaction(async |tx| {
        tx.execute("UPDATE t SET b = 1 WHERE a = 1", ()).await?;
        assert!(tx.execute("SELECT pg_sleep(1000)", ()).now_or_never().is_none());
        Ok::<_, Error>(())
    });
    assert!(ended.await.unwrap_err().is(SqlState::IN_FAILED_SQL_TRANSACTION));
    assert_eq!(lock_row(&db, 1).await, 0);
    blocker.rollback().await.unwrap();
    db.close().await.unwrap();
}

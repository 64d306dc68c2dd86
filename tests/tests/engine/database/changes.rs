//! The feed of changes.

use quorate::database::{ChangeOp, Commit, Cursor};
use quorate::{Database, SqlState};

fn ops(commit: &Commit) -> Vec<(ChangeOp, String)> {
    commit.changes.iter().map(|change| (change.op, change.key.as_ref().unwrap().to_string())).collect()
}

#[tokio::test]
async fn a_cursor_goes_on_behind_what_was_acknowledged_also_after_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).await.unwrap();
    db.batch("CREATE TABLE t (a int PRIMARY KEY, b int)").await.unwrap();
    db.create_cursor("c").await.unwrap();
    db.batch("INSERT INTO t VALUES (1, 1), (2, 2); UPDATE t SET b = 3").await.unwrap();
    db.batch("DELETE FROM t WHERE a = 2").await.unwrap();
    let mut feed = db.changes("c").await.unwrap();
    let first = feed.next().await.unwrap();
    assert_eq!(ops(&first), [(ChangeOp::Insert, r#"{"a": 1}"#.into()), (ChangeOp::Insert, r#"{"a": 2}"#.into())]);
    assert_eq!(first.changes[0].new.as_ref().unwrap().to_string(), r#"{"a": 1, "b": 3}"#);
    feed.acknowledge().await.unwrap();
    let second = feed.next().await.unwrap();
    drop(feed);
    db.close().await.unwrap();
    drop(db);

    let db = Database::open(directory.path()).await.unwrap();
    let mut feed = db.changes("c").await.unwrap();
    let again = feed.next().await.unwrap();
    assert_eq!((again.id, &again.changes), (second.id, &second.changes));
    assert!(again.time.is_some());
    assert_eq!(feed.try_next().await.unwrap(), None);
    assert!(db.changes("other").await.unwrap_err().is(SqlState::UNDEFINED_OBJECT));
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_feed_waits_behind_a_prepared_transaction() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE TABLE t (a int PRIMARY KEY)").await.unwrap();
    db.create_cursor("c").await.unwrap();
    let (mut feed, session) = (db.changes(Cursor::Now).await.unwrap(), db.session().await.unwrap());
    db.batch("INSERT INTO t VALUES (1)").await.unwrap();
    session.batch("BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'p'").await.unwrap();
    db.batch("INSERT INTO t VALUES (3)").await.unwrap();
    assert_eq!(ops(&feed.next().await.unwrap())[0].1, r#"{"a": 1}"#);
    assert_eq!(feed.try_next().await.unwrap(), None);
    assert_eq!(db.query_one::<String>("SELECT blocked_by FROM quorate.holds", ()).await.unwrap(), "p");
    session.batch("COMMIT PREPARED 'p'").await.unwrap();
    // It drew its ID when it was prepared.
    for key in [r#"{"a": 2}"#, r#"{"a": 3}"#] {
        assert_eq!(ops(&feed.next().await.unwrap())[0].1, key);
    }
}

//! Temporary copies of a database, and the runtimes from which tests use them.

use quorate::{Database, ErrorKind, SqlState, blocking};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::time::{Instant, sleep, timeout};

const SCHEMA: &str = "CREATE TABLE note (id SERIAL PRIMARY KEY); INSERT INTO note DEFAULT VALUES";
const COUNT_COPIES: &str = "SELECT count(*) FROM pg_database WHERE datname LIKE 'temporary%'";

async fn count_copies(db: &Database) -> i64 {
    db.query_one(COUNT_COPIES, ()).await.unwrap()
}

async fn wait_for_removals(db: &Database) {
    while count_copies(db).await > 0 {
        sleep(Duration::from_millis(5)).await;
    }
}

/// A runtime like that of `#[tokio::test]`.
fn test_runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

#[test]
fn parallel_tests_share_a_template_whose_runtime_has_ended() {
    let template = test_runtime().block_on(async {
        let db = Database::builder().own_threads().open().await.unwrap();
        db.batch(SCHEMA).await.unwrap();
        db
    });
    let test = async || {
        let db = template.temporary_copy().await.unwrap();
        db.execute("INSERT INTO note DEFAULT VALUES", ()).await.unwrap();
        assert_eq!(db.query_one::<i64>("SELECT count(*) FROM note", ()).await.unwrap(), 2);
    };
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| (0..2).for_each(|_| test_runtime().block_on(test())));
        }
    });
    test_runtime().block_on(async {
        wait_for_removals(&template).await;
        assert_eq!(template.query_one::<i64>("SELECT count(*) FROM note", ()).await.unwrap(), 1);
        template.close().await.unwrap();
    });
}

#[test]
fn a_template_without_threads_of_its_own_says_what_it_lacks() {
    let template = test_runtime().block_on(Database::in_memory()).unwrap();
    test_runtime().block_on(async {
        for error in [template.temporary_copy().await.unwrap_err(), template.batch(SCHEMA).await.unwrap_err()] {
            assert!(error.hint().is_some_and(|hint| hint.contains("own_threads")), "{error:?}");
        }
    });
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: .ci/run runs it"]
async fn a_dropped_call_leaves_no_copy() {
    let place = tempfile::tempdir().unwrap();
    let db = Database::open(place.path()).await.unwrap();
    db.batch(SCHEMA).await.unwrap();
    let began = Instant::now();
    db.temporary_copy().await.unwrap().close().await.unwrap();

    // The calls are dropped at moments spread over their whole duration, so that some are in their commit.
    let whole = began.elapsed();
    for part in 0..60 {
        drop(timeout(whole * part / 60, db.temporary_copy()).await);
        sleep(whole).await;
    }
    timeout(Duration::from_secs(30), wait_for_removals(&db)).await.unwrap();
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_copy_lasts_until_a_close() {
    let place = tempfile::tempdir().unwrap();
    let db = Database::open(place.path()).await.unwrap();
    db.batch("CREATE DATABASE \"My Shop\"; CREATE ROLE app LOGIN").await.unwrap();
    let shop = db.in_database("My Shop");
    shop.batch(SCHEMA).await.unwrap();
    let refused = shop.as_role("app").temporary_copy().await.unwrap_err();
    assert!(refused.is(SqlState::INSUFFICIENT_PRIVILEGE), "{refused:?}");

    let copy = shop.temporary_copy().await.unwrap();
    let tx = copy.begin().await.unwrap();
    tx.execute("DELETE FROM note", ()).await.unwrap();
    copy.close().await.unwrap();
    assert_eq!(count_copies(&db).await, 0);
    assert_eq!(tx.commit().await.unwrap_err().kind(), ErrorKind::Closed);

    // A session keeps the copy of a copy, and the close of the instance removes both.
    let session = shop.temporary_copy().await.unwrap().temporary_copy().await.unwrap().session().await.unwrap();
    assert_eq!(session.execute("DELETE FROM note", ()).await.unwrap(), 1);
    assert_eq!(count_copies(&db).await, 2);
    db.close().await.unwrap();
    let db = Database::open(place.path()).await.unwrap();
    assert_eq!(count_copies(&db).await, 0);
    db.close().await.unwrap();
}

#[tokio::test]
async fn blocking_calls_work_in_spawn_blocking() {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().to_owned();
    let work = tokio::task::spawn_blocking(move || {
        let db = blocking::Database::open(path)?;
        db.batch(SCHEMA)?;
        let copy = db.temporary_copy()?;
        assert_eq!(copy.transaction(|tx| tx.execute("DELETE FROM note", ()))?, 1);
        quorate::Result::<_>::Ok(db)
    });
    let db = work.await.unwrap().unwrap();
    let clone = db.clone();
    assert_eq!(db.batch("SELECT 1").unwrap_err().kind(), ErrorKind::Config);
    let in_task = tokio::spawn(async move { clone.batch("SELECT 1") });
    assert_eq!(in_task.await.unwrap().unwrap_err().kind(), ErrorKind::Config);

    // The last handle closes the database without blocking this thread.
    drop(db);
    let db = Database::open(place.path()).await.unwrap();
    assert_eq!(count_copies(&db).await, 0);
    db.close().await.unwrap();
}

#[test]
fn blocking_handles_release_their_locks_and_the_directory() {
    let place = tempfile::tempdir().unwrap();
    let db = blocking::Database::builder().directory(place.path()).setting("lock_timeout", "20s");
    let db = db.open_blocking().unwrap();
    db.batch(SCHEMA).unwrap();
    let tx = db.begin().unwrap();
    tx.execute("DELETE FROM note", ()).unwrap();
    drop(tx);
    let tx = db.begin().unwrap();
    assert_eq!(tx.execute("DELETE FROM note", ()).unwrap(), 1);
    db.close().unwrap();
    let again = blocking::Database::open(place.path()).unwrap();
    assert_eq!(again.query_one::<i64>("SELECT count(*) FROM note", ()).unwrap(), 1);
    assert_eq!(tx.commit().unwrap_err().kind(), ErrorKind::Closed);
}

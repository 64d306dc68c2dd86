//! Opening and closing: paths, settings of all sessions, and the handles that outlive a close.

use futures::poll;
use parking_lot::Mutex;
use quorate::{Database, Error, ErrorKind, Node, SqlState};
use std::pin::pin;
use std::sync::Arc;

const MANY_ROWS: &str = "SELECT a FROM t, generate_series(1, 1000000)";

async fn with_table(db: Database) -> Database {
    db.batch("CREATE TABLE t (a INT PRIMARY KEY); INSERT INTO t VALUES (1); CREATE ROLE app LOGIN SUPERUSER")
        .await
        .unwrap();
    db
}

#[track_caller]
fn assert_closed<T: std::fmt::Debug>(result: Result<T, Error>) {
    let error = result.unwrap_err();
    assert!(error.kind() == ErrorKind::Closed && !error.is_retryable(), "{error:?}");
}

async fn wait_for_waiters(db: &Database, count: i64) {
    while db.query_one::<i64>("SELECT count(*) FROM pg_locks WHERE NOT granted", ()).await.unwrap() < count {
        tokio::task::yield_now().await;
    }
}

async fn show(db: &Database, name: &str) -> String {
    db.query_one("SELECT current_setting($1)", (name,)).await.unwrap()
}

#[tokio::test]
async fn close_frees_the_directory_while_handles_live() {
    let place = tempfile::tempdir().unwrap();
    let db = with_table(Database::open(place.path()).await.unwrap()).await;
    let _node = db.node();
    let statement = db.prepare("SELECT a FROM t").await.unwrap();
    let role = db.as_role("app");
    let session = db.as_role("app").session().await.unwrap();
    let mut rows = db.query::<i32>(MANY_ROWS, ()).await.unwrap();
    rows.next().await.unwrap();
    let mut changes = db.changes(quorate::database::Cursor::Now).await.unwrap();
    let notifications = db.listen("jobs").await.unwrap();
    let tx = db.begin().await.unwrap();
    tx.execute("UPDATE t SET a = 2", ()).await.unwrap();
    let waiting = tokio::spawn({
        let db = db.clone();
        async move { db.execute("UPDATE t SET a = 3", ()).await }
    });
    let (_silent, reader) = tokio::io::duplex(1);
    let copying = tokio::spawn({
        let db = db.clone();
        async move { db.copy_in("COPY t FROM STDIN", reader).await }
    });
    wait_for_waiters(&db, 1).await;

    db.close().await.unwrap();
    let again = Database::open(place.path()).await.unwrap();
    assert_eq!(again.query_all::<i32>("SELECT a FROM t", ()).await.unwrap(), [1]);
    assert_closed(waiting.await.unwrap());
    assert_closed(copying.await.unwrap());
    assert_closed(role.execute(&statement, ()).await);
    assert_closed(session.batch("SELECT 1").await);
    assert_closed(rows.next().await);
    assert_closed(changes.next().await);
    assert_closed(notifications.next().await);
    assert_closed(tx.execute("SELECT 1", ()).await);
    assert_closed(tx.commit().await);
    again.close().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn close_does_not_wait_for_a_call_that_is_not_polled() {
    let db = with_table(Database::in_memory().await.unwrap()).await;
    let tx = db.begin().await.unwrap();
    tx.execute("UPDATE t SET a = 2", ()).await.unwrap();
    let mut parked = pin!(tx.execute("SELECT pg_sleep(1000)", ()));
    for _ in 0..10 {
        assert!(poll!(&mut parked).is_pending());
        tokio::task::yield_now().await;
    }
    db.close().await.unwrap();
    assert_closed(parked.await);
}

#[tokio::test]
async fn shutdown_closes_the_handles_of_its_node() {
    let node = Node::in_memory().start().await.unwrap();
    let db = with_table(node.db()).await;
    let tx = db.begin().await.unwrap();
    node.shutdown().await.unwrap();
    assert_closed(tx.execute("DELETE FROM t", ()).await);
    assert_closed(db.execute("SELECT 1", ()).await);
    assert_closed(node.db().execute("SELECT 1", ()).await);
}

#[tokio::test]
async fn closing_a_derived_handle_ends_only_its_sessions() {
    let db = with_table(Database::in_memory().await.unwrap()).await;
    let own = db.session().await.unwrap();
    let role = db.as_role("app");
    let session = role.session().await.unwrap();
    session.batch("SELECT pg_advisory_lock(7); BEGIN; UPDATE t SET a = 2").await.unwrap();
    role.close().await.unwrap();
    assert_closed(session.batch("COMMIT").await);
    assert_eq!(own.query_one::<i32>("SELECT a FROM t FOR UPDATE NOWAIT", ()).await.unwrap(), 1);
    assert!(own.query_one::<bool>("SELECT pg_try_advisory_lock(7)", ()).await.unwrap());
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_dropped_database_lives_as_long_as_its_sessions() {
    let place = tempfile::tempdir().unwrap();
    let session = with_table(Database::open(place.path()).await.unwrap()).await.session().await.unwrap();
    session.execute("INSERT INTO t VALUES (2)", ()).await.unwrap();
    // The statistics of a new table are gathered for longer than an open waits.
    session.batch("CREATE TABLE large AS SELECT generate_series(1, 2000) AS a").await.unwrap();
    tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    drop(session);
    let again = Database::open(place.path()).await.unwrap();
    assert_eq!(again.query_all::<i32>("SELECT a FROM t ORDER BY a", ()).await.unwrap(), [1, 2]);
    again.close().await.unwrap();
}

#[tokio::test]
async fn names_that_are_no_paths_are_refused() {
    let names =
        ["", ":memory:", "sqlite::memory:", "sqlite:a.db", "file:a.db", "postgres://u:secret@h/db", "MySQL://h"];
    for name in names {
        let error = Database::open(name).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Config && error.hint().is_some(), "{name}: {error:?}");
        assert!(!format!("{error:?}").contains("secret"));
        assert_eq!(Node::builder(name).start().await.unwrap_err().kind(), ErrorKind::Config);
    }
}

#[tokio::test]
async fn a_missing_database_or_a_bad_setting_fails_the_open() {
    let place = tempfile::tempdir().unwrap();
    let builder = || Database::builder().directory(place.path());
    let error = builder().database("app").open().await.unwrap_err();
    assert!(error.is(SqlState::INVALID_CATALOG_NAME), "{error:?}");
    assert!(error.hint().unwrap().contains("CREATE DATABASE app"), "{error:?}");
    let error = builder().setting("statement_timeout", "soon").open().await.unwrap_err();
    assert!(error.is(SqlState::INVALID_PARAMETER_VALUE), "{error:?}");

    // A role may be created after the open.
    let db = builder().user("late").open().await.unwrap();
    db.node().unwrap().db().batch("CREATE ROLE late LOGIN; CREATE DATABASE app").await.unwrap();
    assert_eq!(db.query_one::<String>("SELECT current_user", ()).await.unwrap(), "late");
    db.close().await.unwrap();
    builder().database("app").open().await.unwrap().close().await.unwrap();
}

#[tokio::test]
async fn the_settings_of_the_builder_reach_all_sessions() {
    let builder = Database::builder().setting("lock_timeout", "3s").setting("application_name", "shop");
    let db = with_table(builder.open().await.unwrap()).await;
    assert_eq!(show(&db, "application_name").await, "shop");
    assert_eq!(show(&db.as_role("app"), "lock_timeout").await, "3s");
    let session = db.session().await.unwrap();
    session.batch("SET lock_timeout = 0; RESET ALL").await.unwrap();
    assert_eq!(session.query_one::<String>("SHOW lock_timeout", ()).await.unwrap(), "3s");
    db.close().await.unwrap();
}

#[tokio::test]
async fn pooled_sessions_follow_the_catalog() {
    let first = Node::in_memory().start().await.unwrap();
    let token = first.create_join_token().await.unwrap();
    let second = Node::in_memory().join(token.to_string()).start().await.unwrap();
    with_table(first.db()).await.execute("CREATE DATABASE shop", ()).await.unwrap();
    let app = first.db().as_role("app").in_database("shop");
    let pid = async || app.query_one::<i32>("SELECT pg_backend_pid()", ()).await;
    for (admin, value) in [(first.db(), "1s"), (second.db(), "2s")] {
        let before = pid().await.unwrap();
        admin.batch("CREATE TABLE other (); DROP TABLE other").await.unwrap();
        assert_eq!(pid().await.unwrap(), before, "other changes cost no connection");
        admin.batch(&format!("ALTER ROLE app SET lock_timeout = '{value}'")).await.unwrap();
        assert_eq!(show(&app, "lock_timeout").await, value);
        admin.batch(&format!("ALTER DATABASE shop SET deadlock_timeout = '1{value}'")).await.unwrap();
        assert_eq!(show(&app, "deadlock_timeout").await, format!("1{value}"));
        admin.batch("ALTER ROLE app NOLOGIN").await.unwrap();
        assert!(pid().await.unwrap_err().is(SqlState::INVALID_AUTHORIZATION_SPECIFICATION));
        admin.batch("ALTER ROLE app LOGIN").await.unwrap();
        admin.execute("SELECT pg_terminate_backend($1)", (pid().await.unwrap(),)).await.unwrap();
    }
    pid().await.unwrap();
    second.db().batch("DROP DATABASE shop").await.unwrap();
    assert!(pid().await.unwrap_err().is(SqlState::INVALID_CATALOG_NAME));
    second.kill().await;
    first.kill().await;
}

#[tokio::test]
async fn pooled_sessions_follow_the_cluster_settings() {
    let node = Node::in_memory().start().await.unwrap();
    let db = node.db();
    assert_eq!(show(&db, "default_transaction_isolation").await, "serializable");
    node.offer_default_isolation(quorate::Isolation::Snapshot);
    assert_eq!(show(&db, "default_transaction_isolation").await, "repeatable read");
    let pid = async || db.query_one::<i32>("SELECT pg_backend_pid()", ()).await.unwrap();
    for (name, value) in [("default_transaction_isolation", "read committed"), ("log_statement", "ddl")] {
        let set = async || db.execute("SELECT quorate.set_cluster_setting($1, $2)", (name, value)).await.unwrap();
        set().await;
        assert_eq!(show(&db, name).await, value);
        let before = pid().await;
        set().await;
        assert_eq!(pid().await, before, "the same value costs no connection");
    }
    node.kill().await;
}

/// Collects the text of a log.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn state_that_the_pool_discards_is_logged() {
    let log = Log::default();
    let writer = log.clone();
    let _logging =
        tracing::subscriber::set_default(tracing_subscriber::fmt().with_writer(move || writer.clone()).finish());
    let has_warned = || String::from_utf8(std::mem::take(&mut *log.0.lock())).unwrap().contains("Builder::setting");
    let db = Database::in_memory().await.unwrap();
    for (sql, warns) in [
        ("SET lock_timeout = '1s'", true),
        ("SELECT set_config('app.user', 'ann', false)", true),
        ("CREATE TEMPORARY TABLE scratch (a INT)", true),
        ("SELECT pg_advisory_lock(1)", true),
        ("SELECT set_config('app.user', 'ann', true)", false),
        ("SET LOCAL lock_timeout = '1s'; SELECT 1", false),
        ("CREATE TEMPORARY TABLE scratch (a INT) ON COMMIT DROP", false),
        ("SELECT pg_advisory_xact_lock(2)", false),
    ] {
        db.batch(sql).await.unwrap();
        assert_eq!(has_warned(), warns, "{sql}");
        db.transaction(async |tx| tx.batch(sql).await).await.unwrap();
        assert_eq!(has_warned(), warns, "in a transaction: {sql}");
    }
    db.execute("CREATE TEMPORARY TABLE scratch (a INT)", ()).await.unwrap();
    assert!(has_warned());
    db.close().await.unwrap();
}

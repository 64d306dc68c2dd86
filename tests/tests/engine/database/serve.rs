//! The URL of `Database::serve`, and the files by which `quorate sql DIR` finds a program.

use quorate::{Database, ErrorKind, Node, SqlState};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use tokio::task::JoinHandle;
use tokio_postgres::config::{Config, SslMode};
use tokio_postgres::{Client, NoTls};

/// A client, and the task that ends with its connection.
async fn connect(config: &Config) -> Result<(Client, JoinHandle<bool>), tokio_postgres::Error> {
    let (client, connection) = config.connect(NoTls).await?;
    Ok((client, tokio::spawn(async { connection.await.is_ok() })))
}

async fn served(db: &Database) -> Config {
    db.serve().await.unwrap().parse().unwrap()
}

async fn answer(config: &Config, sql: &str) -> String {
    connect(config).await.unwrap().0.query_one(sql, &[]).await.unwrap().get(0)
}

/// The SQLSTATE with which a login is refused; empty if the server sent none.
async fn refusal(config: &Config) -> String {
    let error = connect(config).await.map(drop).unwrap_err();
    error.code().map(|code| code.code().to_owned()).unwrap_or_default()
}

#[tokio::test]
async fn a_url_admits_only_its_role_with_its_secret() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE ROLE app LOGIN PASSWORD 'stored'; ALTER ROLE root PASSWORD 'stored'").await.unwrap();
    let root = served(&db).await;
    let app = served(&db.as_role("app")).await;
    assert_eq!(answer(&root, "SELECT current_user::text").await, "root");
    assert_eq!(answer(&app, "SELECT current_user::text").await, "app");

    assert_eq!(refusal(app.clone().user("root")).await, "28P01");
    assert_eq!(refusal(app.clone().user("root").password("stored")).await, "28P01");
    assert_eq!(refusal(app.clone().password("stored")).await, "28P01");
    assert_eq!(refusal(app.clone().password(root.get_password().unwrap())).await, "28P01");
    assert_eq!(refusal(app.clone().options("-c session_authorization=root")).await, "55P02");
    assert_eq!(refusal(app.clone().options("-c role=root")).await, "42501");
    let bare = format!("postgres://root@127.0.0.1:{}/postgres", root.get_ports()[0]);
    let asked = connect(&bare.parse().unwrap()).await.map(drop).unwrap_err();
    assert!(format!("{asked:?}").contains("password missing"), "{asked:?}");
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_second_call_gives_the_same_url() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE ROLE app LOGIN").await.unwrap();
    let clone = db.clone();
    let (first, second) = tokio::join!(db.serve(), clone.serve());
    assert_eq!(first.unwrap(), second.unwrap());
    let of_role = db.as_role("app").serve().await.unwrap();
    assert_eq!(db.as_role("app").serve().await.unwrap(), of_role);
    assert_ne!(db.serve().await.unwrap(), of_role);
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_url_reaches_the_databases_that_its_role_may_connect_to() {
    let db = Database::in_memory().await.unwrap();
    for sql in ["CREATE DATABASE open", "CREATE DATABASE shut", "REVOKE CONNECT ON DATABASE shut FROM PUBLIC"] {
        db.batch(sql).await.unwrap();
    }
    db.batch("CREATE ROLE \"é a:b@c/%\" LOGIN; CREATE ROLE idle").await.unwrap();
    let mut odd = served(&db.as_role("é a:b@c/%")).await;
    let place = "SELECT current_user || ' in ' || current_database()";
    assert_eq!(answer(&odd, place).await, "é a:b@c/% in postgres");
    assert_eq!(answer(odd.dbname("open"), place).await, "é a:b@c/% in open");
    assert_eq!(refusal(odd.dbname("shut")).await, "42501");
    for role in ["idle", "missing"] {
        let error = db.as_role(role).serve().await.unwrap_err();
        assert!(error.is(SqlState::INVALID_AUTHORIZATION_SPECIFICATION), "{error}");
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_client_can_cancel_its_statement() {
    let db = Database::in_memory().await.unwrap();
    let (client, _) = connect(&served(&db).await).await.unwrap();
    let cancel = async {
        let sleepers = "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'";
        while db.query_one::<i64>(sleepers, ()).await.unwrap() == 0 {
            tokio::task::yield_now().await;
        }
        client.cancel_token().cancel_query(NoTls).await.unwrap();
    };
    let (slept, ()) = tokio::join!(client.batch_execute("SELECT pg_sleep(600)"), cancel);
    assert_eq!(slept.unwrap_err().code().unwrap().code(), "57014");
    db.close().await.unwrap();
}

#[tokio::test]
async fn closing_a_handle_ends_its_url_and_no_other() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE TABLE t (id int PRIMARY KEY); CREATE ROLE app LOGIN; GRANT ALL ON t TO app").await.unwrap();
    let app = db.as_role("app");
    let (root_url, app_url) = (served(&db).await, served(&app).await);
    let (client, connection) = connect(&app_url).await.unwrap();
    client.batch_execute("BEGIN; LOCK t; INSERT INTO t VALUES (1)").await.unwrap();
    app.close().await.unwrap();
    connection.await.unwrap();
    assert!(connect(&app_url).await.is_err());
    assert_eq!(app.serve().await.unwrap_err().kind(), ErrorKind::Closed);
    assert_eq!(answer(&root_url, "INSERT INTO t VALUES (1) RETURNING 'free'").await, "free");

    let (_client, connection) = connect(&root_url).await.unwrap();
    db.close().await.unwrap();
    connection.await.unwrap();
    assert!(connect(&root_url).await.is_err());
}

#[tokio::test]
async fn dropping_the_last_handle_ends_the_url_and_frees_the_directory() {
    let place = tempfile::tempdir().unwrap();
    let db = Database::open(place.path()).await.unwrap();
    let (_client, connection) = connect(&served(&db).await).await.unwrap();
    drop(db);
    connection.await.unwrap();
    let again = Database::open(place.path()).await.unwrap();
    assert!(!place.path().join("quorate.addr").exists());
    again.close().await.unwrap();
}

#[tokio::test]
async fn a_url_ends_with_its_node_and_needs_no_tls() {
    let node = Node::in_memory().start().await.unwrap();
    let mut config = served(&node.db()).await;
    let (_client, connection) = connect(config.ssl_mode(SslMode::Prefer)).await.unwrap();
    node.shutdown().await.unwrap();
    connection.await.unwrap();
    assert_eq!(node.db().serve().await.unwrap_err().kind(), ErrorKind::Closed);
}

#[tokio::test]
async fn copies_serve_with_the_settings_of_the_builder_until_they_are_dropped() {
    let db = Database::builder().setting("lock_timeout", "7s").open().await.unwrap();
    db.batch("CREATE TABLE t (n int)").await.unwrap();
    let copies = futures::future::try_join_all((0..3).map(|_| db.temporary_copy())).await.unwrap();
    for copy in copies {
        let mut config = served(&copy).await;
        let insert = "INSERT INTO t VALUES (1) RETURNING (SELECT count(*) FROM t) || current_setting('lock_timeout')";
        assert_eq!(answer(&config, insert).await, "07s");
        assert_eq!(answer(config.options("-c lock_timeout=8s"), insert).await, "18s");
        let (_client, connection) = connect(&config).await.unwrap();
        drop(copy);
        connection.await.unwrap();
    }
    db.close().await.unwrap();
}

#[test]
fn a_url_outlives_the_runtime_of_its_caller() {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let db = runtime().block_on(Database::builder().own_threads().open()).unwrap();
    let config = runtime().block_on(served(&db));
    assert_eq!(runtime().block_on(answer(&config, "SELECT 'here'")), "here");
}

#[test]
fn a_blocking_handle_serves_from_its_own_threads() {
    let db = quorate::blocking::Database::in_memory().unwrap();
    let config = db.serve().unwrap().parse().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    assert_eq!(runtime.block_on(answer(&config, "SELECT 'here'")), "here");
}

/// The login that a file for visitors describes.
fn visitor(file: &Path) -> Config {
    let text = fs::read_to_string(file).unwrap();
    let field = |name| text.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    format!("postgres://{}:{}@{}/postgres", field("user "), field("secret "), field("visit ")).parse().unwrap()
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[tokio::test]
async fn the_owner_of_a_directory_visits_as_root_while_any_handle_serves() {
    let place = tempfile::tempdir().unwrap();
    let file = place.path().join("quorate.addr");
    let db = Database::open(place.path()).await.unwrap();
    db.batch("CREATE ROLE app LOGIN").await.unwrap();
    fs::write(&file, "left by a crash").unwrap();
    let app = db.as_role("app");
    let url = app.serve().await.unwrap();
    assert_eq!(mode(&file), 0o600);
    assert!(!place.path().join("quorate.addr.readers").exists());
    assert_eq!(answer(&visitor(&file), "SELECT current_user::text").await, "root");
    let secret = String::from_utf8(visitor(&file).get_password().unwrap().to_vec()).unwrap();
    assert!(!url.contains(&secret));

    app.close().await.unwrap();
    db.serve().await.unwrap();
    assert_eq!(answer(&visitor(&file), "SELECT current_user::text").await, "root");
    db.close().await.unwrap();
    assert!(!file.exists());
}

#[tokio::test]
async fn those_who_can_read_the_data_files_visit_as_readers() {
    // The modes of the directory and of its engine's folder, and the most that the readers' file may have then.
    for (top, state, widest) in [(0o750, 0o755, 0o640), (0o755, 0o755, 0o644), (0o755, 0o700, 0), (0o740, 0o755, 0)] {
        let place = tempfile::tempdir().unwrap();
        let file = place.path().join("quorate.addr.readers");
        let db = Database::open(place.path()).await.unwrap();
        db.batch("CREATE TABLE t AS SELECT 'row' AS a").await.unwrap();
        let by_umask = mode(&place.path().join("LOCK"));
        fs::set_permissions(place.path(), Permissions::from_mode(top)).unwrap();
        fs::set_permissions(place.path().join("state"), Permissions::from_mode(state)).unwrap();
        db.serve().await.unwrap();
        assert_eq!(mode(&place.path().join("quorate.addr")), 0o600);
        assert_eq!(file.exists(), widest & by_umask & 0o040 != 0, "{top:o} {state:o}");
        if file.exists() {
            assert_eq!(mode(&file), widest & by_umask);
            let mut reader = visitor(&file);
            assert_eq!(answer(&reader, "TABLE t").await, "row");
            let (client, _) = connect(&reader).await.unwrap();
            for sql in ["DELETE FROM t", "SET ROLE root", "CREATE TABLE u ()"] {
                assert_eq!(client.batch_execute(sql).await.unwrap_err().code().unwrap().code(), "42501", "{sql}");
            }
            assert_eq!(refusal(reader.user("root")).await, "28P01");
        }
        db.close().await.unwrap();
        assert!(!file.exists());
    }
}

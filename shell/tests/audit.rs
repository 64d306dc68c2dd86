//! The audit log of a real node: its lines, and the secrets and forgeries that must stay out of it.

use crate::nodes::WatchedNode;
use crate::support::{quorate, run, until};
use futures::future::join_all;
use serde_json::Value;
use std::fs::File;
use std::io::{Read as _, Write as _};
use std::path::Path;
use tempfile::TempDir;
use tokio_postgres::{Client, Config, NoTls};

const SECRET: &str = "s3cret";
/// A text that would begin a line of its own, or control a terminal.
const FORGERY: &str = "x\naudit: login\r\u{1b}[2J\u{9b}\u{85}\u{2028}\u{202e}";

/// A node whose log is a file, and whose log filter passes nothing.
struct AuditedNode {
    _process: WatchedNode,
    root: TempDir,
    sql_address: String,
    http_address: String,
    /// The number of lines that [`AuditedNode::new_lines`] has returned.
    seen: usize,
}

impl AuditedNode {
    fn start(format: &str) -> AuditedNode {
        AuditedNode::with("off,audit=off", format, None)
    }

    fn with(filter: &str, format: &str, log: Option<&Path>) -> AuditedNode {
        let root = tempfile::tempdir().unwrap();
        let log = File::create(log.unwrap_or(&root.path().join("log"))).unwrap();
        let flags = ["--log-format", format, "--http-addr", "127.0.0.1:0"];
        let mut node =
            WatchedNode::spawn(quorate().env("QUORATE_LOG", filter).stderr(log), &root.path().join("n"), &flags);
        let sql_address = node.addresses().0;
        node.until("  data ");
        let console = node.said.iter().find_map(|line| line.split_once("http://")).unwrap().1;
        let http_address = console.split(['/', '\n', ' ']).next().unwrap().to_owned();
        let mut node = AuditedNode { _process: node, root, sql_address, http_address, seen: 0 };
        node.seen = node.log().lines().count();
        node
    }

    fn config(&self, user: &str) -> Config {
        let mut config: Config = format!("postgres://{}/postgres", self.sql_address).parse().unwrap();
        config.user(user);
        config
    }

    async fn connect(&self, user: &str) -> Client {
        connect(&self.config(user)).await.unwrap()
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.root.path().join("log")).unwrap_or_default()
    }

    /// These fields of each JSON line since the last call, joined by bars.
    fn new_lines(&mut self, names: &[&str]) -> Vec<String> {
        let log = self.log();
        assert!(!log.to_lowercase().contains(SECRET), "{log}");
        let show = |line: &str| {
            let line: Value = serde_json::from_str(line).unwrap();
            assert_eq!(line["target"], "audit");
            let values = names.iter().filter_map(|name| line["fields"][name].as_str());
            values.map(|value| value.trim_start_matches("audit: ")).collect::<Vec<_>>().join("|")
        };
        let lines: Vec<String> = log.lines().skip(self.seen).map(show).collect();
        self.seen += lines.len();
        lines
    }

    fn http(&self, start_line: &str, body: &str) -> String {
        let address = &self.http_address;
        let mut socket = std::net::TcpStream::connect(address).unwrap();
        let head = format!("Host: {address}\r\nOrigin: http://{address}\r\nConnection: close");
        write!(socket, "{start_line} HTTP/1.1\r\n{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
        let mut answer = String::new();
        socket.read_to_string(&mut answer).unwrap();
        answer
    }
}

async fn connect(config: &Config) -> Result<Client, tokio_postgres::Error> {
    let (client, connection) = config.connect(NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

async fn succeed(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap();
}

async fn fail(client: &Client, sql: &str) -> String {
    client.batch_execute(sql).await.unwrap_err().code().unwrap().code().to_owned()
}

#[tokio::test]
async fn changes_are_logged_with_their_outcome() {
    let mut node = AuditedNode::start("json");
    let root = node.connect("root").await;
    let padding = "/* padding */".repeat(2_000);
    let cases: [(&str, &[&str]); 17] = [
        ("CREATE TABLE t (id serial PRIMARY KEY, password text); TRUNCATE t RESTART IDENTITY", &[]),
        ("CREATE ROLE ann PASSWORD $x$s3cret$x$ LOGIN", &["committed|create role ann password $1 login"]),
        (&format!("ALTER ROLE ann {padding} CREATEDB"), &["committed|alter role ann createdb"]),
        ("ALTER ROLE ann SET app.key TO s3cret", &["committed|alter role ann set app.key to $1"]),
        ("BEGIN; CREATE ROLE b; SAVEPOINT s; CREATE ROLE c; ROLLBACK TO s", &["rolled back|create role c"]),
        ("GRANT b TO ann; COMMIT", &["committed|create role b", "committed|grant b to ann"]),
        ("BEGIN; DROP ROLE b; ROLLBACK", &["rolled back|drop role b"]),
        (
            "DO $$ BEGIN EXECUTE format('ALTER ROLE %I PASSWORD %L', 'b', 's3cret');
                BEGIN CREATE ROLE d; RAISE 'no'; EXCEPTION WHEN OTHERS THEN NULL; END;
                COMMIT; CREATE ROLE e; ROLLBACK; END $$",
            &["rolled back|create role d", "committed|alter role b password $1", "rolled back|create role e"],
        ),
        ("CREATE TABLE set (); ALTER TABLE set OWNER TO b", &["committed|alter table set owner to b"]),
        (
            "DO $$ BEGIN EXECUTE 'CREATE ROLE ' || repeat('n', 2000); END $$",
            &[&format!("committed|create role {}", "n".repeat(63))],
        ),
        ("ALTER ROLE b SET log_statement = 'none'", &["committed|alter role b set log_statement = none"]),
        ("CREATE VIEW v WITH (security_invoker) AS SELECT 1", &[]),
        ("ALTER VIEW v RESET (security_invoker)", &["committed|alter view v reset (security_invoker)"]),
        ("ALTER TABLE t OWNER TO b", &["committed|alter table t owner to b"]),
        (
            "CREATE POLICY p ON t USING (password = 's3cret'); DROP POLICY p ON t",
            &["committed|create policy p on t using (password = $1)", "committed|drop policy p on t"],
        ),
        (
            "CREATE SCHEMA s CREATE TABLE u (a int) GRANT SELECT ON u TO b",
            &["committed|create schema s create table u (a int) grant select on u to b"],
        ),
        ("SELECT quorate.set_cluster_setting('retention', '2h')", &["committed|retention = 2h"]),
    ];
    for (sql, expected) in cases {
        succeed(&root, sql).await;
        assert_eq!(node.new_lines(&["outcome", "statement", "detail"]), expected, "{sql}");
    }

    // A wrong argument may be a secret.
    assert_eq!(fail(&root, "SELECT quorate.set_cluster_setting('retention', 's3cret')").await, "22023");
    let token: String = root.query_one("SELECT quorate.create_join_token()", &[]).await.unwrap().get(0);
    root.query("SELECT quorate.revoke_join_token($1)", &[&token]).await.unwrap();
    let expected = ["set_cluster_setting|failed", "create_join_token|committed", "revoke_join_token|committed"];
    assert_eq!(node.new_lines(&["command", "outcome"]), expected);
    assert!(!node.log().contains(token.rsplit('-').next().unwrap()));

    // A routine's change names both the role that has logged in and the one whose rights count.
    let definer = "CREATE FUNCTION f() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'GRANT SELECT ON s.u TO ann'";
    succeed(&root, definer).await;
    succeed(&node.connect("ann").await, "SELECT f()").await;
    let expected = ["root|root|127.0.0.1|CREATE FUNCTION", "ann|root|127.0.0.1|GRANT"];
    assert_eq!(node.new_lines(&["user", "role", "address", "command"]), expected);
}

#[tokio::test]
async fn a_retried_statement_is_logged_once() {
    let mut node = AuditedNode::start("json");
    succeed(&node.connect("root").await, "CREATE TABLE t (); CREATE ROLE ann; ALTER ROLE root SET log_statement = ddl")
        .await;
    node.new_lines(&[]);
    let grant_often = async |_| {
        let client = node.connect("root").await;
        for _ in 0..5 {
            succeed(&client, "GRANT SELECT ON t TO ann").await;
        }
    };
    join_all((0..4).map(grant_often)).await;
    let lines = node.new_lines(&["message", "outcome"]);
    let count = |wanted: &str| lines.iter().filter(|line| *line == wanted).count();
    assert_eq!((count("statement"), count("change|committed"), lines.len()), (20, 20, 40));
}

#[tokio::test]
async fn each_denial_is_logged_once() {
    let mut node = AuditedNode::start("json");
    let schema = "CREATE ROLE ann LOGIN; CREATE TABLE t (a int); CREATE SCHEMA s; CREATE TABLE s.u (a int)";
    succeed(&node.connect("root").await, schema).await;
    let ann = node.connect("ann").await;
    succeed(&ann, "PREPARE p AS SELECT a FROM t").await;
    node.new_lines(&[]);
    let names = ["message", "statement", "reason", "detail"];
    let late = "SELECT CASE WHEN i = 5000 THEN set_config('role', 'root', false) END FROM generate_series(1, 5000) i";
    for (sql, expected) in [
        ("SELECT 1; SELECT a + 1 FROM t", "denied|select a + $1 from t|permission denied for table t"),
        ("EXECUTE p", "denied|select a from t|permission denied for table t"),
        ("TABLE s.u", "denied|table s.u|permission denied for schema s"),
        ("DO $$ BEGIN RAISE insufficient_privilege USING MESSAGE = 's3cret'; END $$", "denied|do $1"),
        (late, "denied|select case when i = $1 then set_config("),
    ] {
        assert_eq!(fail(&ann, sql).await, "42501");
        let lines = node.new_lines(&names);
        assert!(matches!(&lines[..], [line] if line.starts_with(expected)), "{sql}: {lines:?}");
    }

    // An error at Parse, and one that the client never sees.
    ann.prepare("SELECT a FROM s.u").await.unwrap_err();
    succeed(&ann, "DO $$ BEGIN RAISE insufficient_privilege; EXCEPTION WHEN OTHERS THEN NULL; END $$").await;
    succeed(&ann, "DO $$ BEGIN PERFORM FROM t; EXCEPTION WHEN OTHERS THEN NULL; END $$").await;
    let expected = [
        "denied|select a from s.u|permission denied for schema s",
        "denied|permission denied for table t|caught by a routine",
    ];
    assert_eq!(node.new_lines(&names), expected);

    // Padding does not hide the end of a statement.
    let padding = vec!["coalesce(1, 2, 3, 4, 5, 6, 7, 8, 9)"; 1_000].join(", ");
    assert_eq!(fail(&ann, &format!("SELECT {padding} FROM t")).await, "42501");
    let parts = node.new_lines(&["statement"]);
    assert!(parts.len() > 2 && parts.last().unwrap().ends_with(" from t"), "{parts:?}");
}

#[tokio::test]
async fn log_statement_has_the_levels_of_postgres() {
    let mut node = AuditedNode::start("json");
    let root = node.connect("root").await;
    let statements = [
        ("CREATE TABLE t (a text PRIMARY KEY)", "create table t (a text primary key)"),
        ("SELECT 1 AS a INTO u", "select $1 as a into u"),
        ("INSERT INTO t VALUES ('s3cret')", "insert into t values ($1)"),
        ("WITH d AS (DELETE FROM t) SELECT", "with d as (delete from t) select"),
        ("EXPLAIN ANALYZE DELETE FROM t", "explain analyze delete from t"),
        ("TRUNCATE t", "truncate t"),
        ("EXPLAIN DELETE FROM t", "explain delete from t"),
        ("SELECT a FROM t WHERE a = E's3cret' -- s3cret", "select a from t where a = $1"),
        ("SET app.key = \"s3cret\"", "set app.key = $1"),
    ];
    for (level, count) in [("none", 0), ("ddl", 2), ("mod", 6), ("all", 9)] {
        succeed(&root, &format!("DROP TABLE IF EXISTS t, u; SET log_statement = '{level}'")).await;
        node.new_lines(&[]);
        for (sql, _) in statements {
            succeed(&root, sql).await;
        }
        assert_eq!(node.new_lines(&["statement"]), statements.map(|(_, shape)| shape)[..count], "{level}");
    }

    // Parameters, the messages of errors, and texts that do not parse stay out.
    root.execute("INSERT INTO t VALUES ($1), ($1)", &[&SECRET]).await.unwrap_err();
    fail(&root, "SELECT 's3cret'::int").await;
    fail(&root, "ALTER ROLE root PASSWORD s3cret").await;
    let expected = [
        "statement|insert into t values ($1), ($1)",
        "statement failed|insert into t values ($1), ($1)",
        "statement failed|select $1::int",
        "statement failed",
    ];
    assert_eq!(node.new_lines(&["message", "statement"]), expected);
}

#[tokio::test]
async fn a_routine_hides_no_statement() {
    let mut node = AuditedNode::start("json");
    let root = node.connect("root").await;
    let block = "DO $$ BEGIN CREATE TABLE t (a text); EXECUTE 'INSERT INTO t VALUES (''s3cret'')';
        PERFORM a FROM t; DROP TABLE t; END $$";
    let [create, insert, drop] = ["create table t (a text)", "insert into t values ($1)", "drop table t"];
    let levels: [(&str, &[&str]); 3] = [
        ("ddl", &[create, drop]),
        ("mod", &[create, insert, drop]),
        ("all", &["do $1", create, insert, "select a from t", drop]),
    ];
    for (level, expected) in levels {
        succeed(&root, &format!("SET log_statement = '{level}'")).await;
        succeed(&root, block).await;
        assert_eq!(node.new_lines(&["statement"]), expected, "{level}");
    }
}

#[tokio::test]
async fn a_role_cannot_leave_the_log() {
    let mut node = AuditedNode::start("json");
    let root = node.connect("root").await;
    succeed(&root, "CREATE ROLE ann LOGIN CREATEROLE; ALTER DATABASE postgres OWNER TO ann").await;
    succeed(&root, "ALTER ROLE ann SET log_statement = 'all'").await;
    for name in ["log_connections", "log_disconnections"] {
        succeed(&root, &format!("SELECT quorate.set_cluster_setting('{name}', 'on')")).await;
    }
    let ann = node.connect("ann").await;
    for (name, off) in [("log_statement", "none"), ("log_connections", "off"), ("log_disconnections", "off")] {
        for sql in [
            format!("SET {name} = {off}"),
            format!("RESET {name}"),
            format!("SELECT set_config(upper('{name}'), '{off}', false)"),
            format!("DO $$ BEGIN SET {name} = {off}; END $$"),
            format!("ALTER ROLE ann SET {name} = {off}"),
            format!("ALTER ROLE ann RESET {name}"),
            format!("ALTER DATABASE postgres SET {name} = {off}"),
            format!("CREATE FUNCTION f() RETURNS int SET {name} = {off} LANGUAGE sql AS 'SELECT 1'"),
            format!("SELECT quorate.set_cluster_setting('{name}', '{off}')"),
        ] {
            assert_eq!(fail(&ann, &sql).await, "42501", "{sql}");
        }
        connect(node.config("ann").options(format!("-c {name}={off}"))).await.unwrap_err();
    }
    succeed(&ann, "ALTER ROLE ann RESET ALL").await;
    node.new_lines(&[]);

    let again = node.connect("ann").await;
    for sql in ["RESET ALL", "DISCARD ALL", "SELECT 1"] {
        succeed(&again, sql).await;
    }
    drop(again);
    let log = node.root.path().join("log");
    let has_logout = move || std::fs::read_to_string(&log).unwrap().contains("audit: logout");
    tokio::task::spawn_blocking(|| until(has_logout)).await.unwrap();
    let expected = ["login|trust", "statement|reset all", "statement|discard all", "statement|select $1", "logout"];
    assert_eq!(node.new_lines(&["message", "method", "statement"]), expected);
}

#[tokio::test]
async fn refused_logins_are_logged() {
    let mut node = AuditedNode::start("json");
    connect(&node.config("nobody")).await.unwrap_err();
    connect(node.config("root").dbname("nowhere")).await.unwrap_err();
    connect(node.config("root").options("-c work_mem=s3cret")).await.unwrap_err();
    for form in ["role=root&database=postgres&password=s3cret", "ticket=s3cret"] {
        assert!(node.http("POST /login", form).starts_with("HTTP/1.1 403"));
    }
    let expected = ["nobody|28000", "root|3D000", "root|22023", "root|28000|HTTP", "root|28000|HTTP"];
    let expected = expected.map(|rest| format!("login refused|127.0.0.1|{rest}"));
    assert_eq!(node.new_lines(&["message", "address", "user", "sqlstate", "detail"]), expected);
}

#[tokio::test]
async fn no_text_forges_a_line() {
    for format in ["text", "json"] {
        let node = AuditedNode::with("info", format, None);
        let root = node.connect("root").await;
        succeed(&root, &format!("CREATE ROLE \"{FORGERY}\" LOGIN; ALTER ROLE ALL SET log_connections = on")).await;
        succeed(&root, "ALTER ROLE ALL SET log_min_duration_statement = 0").await;
        let forger = connect(node.config(FORGERY).application_name(FORGERY)).await.unwrap();
        fail(&forger, &format!("CREATE SCHEMA \"{FORGERY}\"")).await;
        connect(node.config(FORGERY).dbname(FORGERY)).await.unwrap_err();

        let log = node.log();
        assert!(!log.contains(['\r', '\u{1b}', '\u{9b}', '\u{85}', '\u{2028}', '\u{202e}']), "{log}");
        let beginning = if format == "json" { "{\"timestamp\":" } else { "2" };
        assert!(log.lines().all(|line| line.starts_with(beginning)), "{log}");
        for event in ["audit: change", "audit: login", "audit: denied", "audit: login refused", "slow statement"] {
            assert!(log.lines().any(|line| line.contains(event) && line.contains("x\\naudit")), "{event}: {log}");
        }
        if format == "json" {
            let last: Value =
                serde_json::from_str(log.lines().rfind(|line| line.contains("refused")).unwrap()).unwrap();
            assert_eq!(last["fields"]["user"], FORGERY);
        }
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn lost_lines_are_counted() {
    let node = AuditedNode::with("off", "json", Some(Path::new("/dev/full")));
    let lost = || -> f64 {
        let metrics = node.http("GET /metrics", "");
        metrics.lines().find_map(|line| line.strip_prefix("quorate_log_lost_lines_total ")).unwrap().parse().unwrap()
    };
    let before = lost();
    succeed(&node.connect("root").await, "CREATE ROLE ann; CREATE ROLE bob").await;
    assert_eq!(lost() - before, 2.0);
}

#[test]
fn the_embedded_shell_shows_audit_lines_only_on_request() {
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("d");
    let directory = directory.to_str().unwrap();
    let quiet = run(["sql", directory, "-e", "SET log_statement = 'all'; CREATE ROLE ann"]);
    assert!(quiet.code == 0 && !quiet.err.contains("audit"), "{quiet:?}");
    let asked = quorate().env("QUORATE_LOG", "audit=info").args(["sql", directory, "-e", "DROP ROLE ann"]).output();
    assert!(String::from_utf8(asked.unwrap().stderr).unwrap().contains("drop role ann"));
}

//! `quorate import`, with databases that sqlite3 has made.

mod expressions;
mod generator;
mod seeded;

use crate::support::{Ran, pipe, quorate, run};
use std::path::Path;
use std::process::Command;

fn has_sqlite3() -> bool {
    quorate_tests::has_prerequisite("sqlite3", Command::new("sqlite3").arg("-version").output().is_ok())
}

fn sqlite3(database: &str, script: &str) -> String {
    let ran = Command::new("sqlite3").args(["-batch", "-init", "/dev/null", database, script]).output().unwrap();
    assert!(ran.status.success(), "{ran:?}");
    String::from_utf8(ran.stdout).unwrap()
}

/// The rows of a query, written as sqlite3 writes them.
fn rows(target: &str, sql: &str) -> String {
    let ran = run(["sql", target, "-q", "--format", "raw", "-e", sql]);
    assert_eq!(ran.code, 0, "{sql}: {ran:?}");
    ran.out
}

fn paths(root: &Path) -> [String; 2] {
    ["shop.db", "new/shop"].map(|name| root.join(name).to_str().unwrap().to_owned())
}

#[test]
#[ignore = "needs sqlite3: .ci/run runs it"]
fn a_database_arrives_row_by_row_and_the_rest_is_listed() {
    if !has_sqlite3() {
        return;
    }
    let root = tempfile::tempdir().unwrap();
    let [source, target] = &paths(root.path());
    sqlite3(source, &format!("\n{}", include_str!("shop.sql")));

    let ran = run(["import", source, target, "--strict"]);
    assert!(ran.code == 1 && ran.err.contains("nothing was imported") && !root.path().join("new").exists(), "{ran:?}");
    let ran = run(["import", source, target, "-q"]);
    // The lines of a dump differ between versions of SQLite.
    let warnings: String =
        ran.err.split_inclusive('\n').filter_map(|line| line.rsplit("of the dump: ").next()).collect();
    assert_eq!((ran.code, warnings.as_str()), (0, include_str!("shop.txt")));

    let odd = r#""we""ird'); DROP TABLE affinity; --""#;
    for (theirs, ours) in [
        ("SELECT id, i, lower(hex(t)), lower(hex(b)), t IS NULL, b IS NULL, none FROM affinity", {
            "SELECT id, i, encode(convert_to(t, 'UTF8'), 'hex'), encode(b, 'hex'), (t IS NULL)::int, (b IS NULL)::int, none FROM affinity"
        }),
        (
            "SELECT id, email, user, active, joined FROM customer",
            r#"SELECT id, "eMail", "user", active::int, joined FROM customer"#,
        ),
        (
            "SELECT price * 10 = 25, sku, stock, owner FROM item",
            "SELECT (price * 10 = 25)::int, sku, stock, owner FROM item",
        ),
        (&format!("SELECT [a b], \"c`d\", \"ü\" FROM {odd}"), &format!("SELECT \"a b\", \"c`d\", \"ü\" FROM {odd}")),
        ("SELECT * FROM owners", "SELECT * FROM owners"),
        ("SELECT * FROM first_owner", "SELECT * FROM first_owner"),
    ] {
        let sorted = |text: String| text.lines().map(str::to_owned).collect::<std::collections::BTreeSet<_>>();
        assert_eq!(sorted(rows(target, ours)), sorted(sqlite3(source, theirs)), "{ours}");
    }
    assert_eq!(
        rows(target, "SELECT r, n FROM affinity ORDER BY id; SELECT gross FROM item ORDER BY 1"),
        "0.1|1.25\nInfinity|12345678901234567\n|\n-0.3333333333333333|0.0000001\n1e+300|-2\n1.20\n3.00\n12.00\n"
    );

    let insert = |email: &str| format!(r#"INSERT INTO customer ("eMail") VALUES ('{email}')"#);
    let returned = r#"RETURNING id, "user", active, seen - extract(epoch FROM joined)::bigint"#;
    assert_eq!(rows(target, &format!("{} {returned}", insert("new"))), "42|nobody|t|0\n");
    for (sql, constraint) in [
        (r#"INSERT INTO customer ("eMail", active) VALUES ('ANN@example.com', false)"#, "customer_eMail_key"),
        (&insert("a second nobody"), "active_users"),
        ("INSERT INTO item (price) VALUES (0)", "positive"),
        ("INSERT INTO item (owner) VALUES (9)", "item_owner_fkey"),
    ] {
        assert!(run(["sql", target, "-e", sql]).err.contains(constraint), "{sql}");
    }
    assert_eq!(rows(target, "DELETE FROM customer WHERE id = 1; SELECT count(*) FROM item"), "2\n");
}

#[test]
fn a_failed_import_leaves_nothing_behind() {
    let root = tempfile::tempdir().unwrap();
    let [source, target] = &paths(root.path());
    let head = "BEGIN TRANSACTION;\nCREATE TABLE a (x);\nINSERT INTO a VALUES(1);\nCREATE TABLE b (x NOT NULL);\n";
    for (tail, message) in [
        ("", "line 4 of the dump: the text ends without COMMIT"),
        ("INSERT INTO b VALUES('x", "line 5 of the dump: the text ends inside quotes"),
        ("ROLLBACK; -- due to errors", "sqlite3 could not read the whole database"),
        ("UPDATE a SET x = 2; COMMIT;", "a dump of SQLite has no such statement"),
        ("INSERT INTO b VALUES(1, 2); COMMIT;", "a row must give the 1 columns of b"),
        ("INSERT INTO b VALUES(NULL); COMMIT;", "nothing was imported: table b: null value"),
    ] {
        let ran = pipe(["import", "-", target], &format!("{head}{tail}"));
        assert!(ran.code == 1 && ran.err.contains(message) && !root.path().join("new").exists(), "{tail}: {ran:?}");
    }

    rows(target, "CREATE TABLE b (mine int)");
    let ran = pipe(["import", "-", target], &format!("{head}COMMIT;"));
    assert!(ran.code == 1 && ran.err.contains("already exists"), "{ran:?}");
    assert_eq!(rows(target, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"), "b\n");

    std::fs::write(source, b"SQLite format 3\0").unwrap();
    let ran: Ran = quorate().args(["import", source, target]).env("PATH", "/nonexistent").output().unwrap().into();
    assert!(ran.code == 1 && ran.err.contains("Install sqlite3"), "{ran:?}");
}

#[test]
fn a_definition_calls_no_function_of_the_server() {
    let root = tempfile::tempdir().unwrap();
    let [_, target] = &paths(root.path());
    let dump = "CREATE TABLE t (a CHECK (\"pg_sleep\"(99)), b DEFAULT (pg_catalog.lower('')));";
    let ran = pipe(["import", "-", target], dump);
    assert!(
        ran.err.contains("function pg_sleep has no translation") && ran.err.contains("function of a schema"),
        "{ran:?}"
    );
}

#[test]
#[ignore = "needs sqlite3: .ci/run runs it"]
fn only_the_tables_of_an_index_go_with_a_virtual_table() {
    if !has_sqlite3() {
        return;
    }
    let script = "CREATE VIRTUAL TABLE a USING fts5 (body, columnsize = 0); CREATE VIRTUAL TABLE b USING fts4 (body);
        CREATE VIRTUAL TABLE c USING rtree (id, low, high); CREATE TABLE a_stat (id, value); CREATE TABLE a_docsize (day, hits);
        CREATE TABLE b_data (id, block); CREATE TABLE c_config (k, v); INSERT INTO a_stat VALUES ('mon', 3);";
    for ending in ["", "VACUUM;"] {
        let root = tempfile::tempdir().unwrap();
        let [source, target] = &paths(root.path());
        sqlite3(source, &format!("{script} {ending}"));
        let ran = run(["import", source, target, "-q"]);
        assert!(ran.code == 0 && ran.err.contains("with its index in c_node, c_parent, c_rowid;"), "{ran:?}");
        assert_eq!(
            rows(target, "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1; TABLE a_stat"),
            "a_content\na_docsize\na_stat\nb_content\nb_data\nc_config\nmon|3\n"
        );
    }
}

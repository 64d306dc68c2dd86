//! `Database::migrate`.

use futures::future::join_all;
use quorate::{Database, ErrorKind, Node, SqlState};

type Step = (&'static str, &'static str);

const TABLE: Step = ("table", "CREATE TABLE t (n int);\nINSERT INTO t VALUES (1);\n");
const ROW: Step = ("row", "INSERT INTO t VALUES (2)");
const COLUMN: Step = ("column", "ALTER TABLE t ADD note text");

async fn numbers(db: &Database) -> Vec<i32> {
    db.query_all("SELECT n FROM t ORDER BY n", ()).await.unwrap()
}

async fn recorded(db: &Database) -> Vec<String> {
    db.query_all("SELECT name FROM quorate_migrations ORDER BY step", ()).await.unwrap()
}

#[tokio::test]
async fn steps_are_applied_once_and_recorded() {
    let db = Database::in_memory().await.unwrap();
    assert_eq!(db.migrate(&[TABLE, ROW]).await.unwrap(), ["table", "row"]);
    assert_eq!(db.migrate(&[TABLE, ROW]).await.unwrap(), [""; 0]);
    assert_eq!(db.migrate(&[TABLE, ROW, COLUMN, ("empty", "-- later")]).await.unwrap(), ["column", "empty"]);
    assert_eq!(numbers(&db).await, [1, 2]);
    assert_eq!(recorded(&db).await, ["table", "row", "column", "empty"]);
    let is_sha256 = "SELECT checksum = encode(sha256($1::text::bytea), 'hex') FROM quorate_migrations WHERE step = 2";
    assert!(db.query_one::<bool>(is_sha256, (ROW.1,)).await.unwrap());
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_list_that_contradicts_the_record_is_refused() {
    let db = Database::in_memory().await.unwrap();
    db.migrate(&[TABLE, ROW]).await.unwrap();
    let lists: [(&[Step], &str); 6] = [
        (&[], "\"table\" has been applied, but is missing from the list"),
        (&[TABLE, COLUMN], "\"row\" has been applied, but is missing from the list"),
        (&[TABLE, COLUMN, ROW], "\"row\" has been applied as step 2, but is step 3 of the list"),
        (&[ROW, TABLE, COLUMN], "\"table\" has been applied as step 1, but is step 2 of the list"),
        (&[TABLE, ("row", "INSERT INTO t VALUES (3)"), COLUMN], "\"row\" has changed since it was applied"),
        (&[TABLE, ROW, COLUMN, COLUMN], "\"column\" is in the list twice"),
    ];
    for (list, fault) in lists {
        let error = db.migrate(list).await.unwrap_err();
        assert_eq!((error.kind(), error.message()), (ErrorKind::Config, &*format!("migration {fault}")));
    }
    assert_eq!(recorded(&db).await, ["table", "row"]);
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_windows_checkout_is_the_same_step() {
    let db = Database::in_memory().await.unwrap();
    let unix = "CREATE TABLE t AS\nSELECT 'a\nb' AS lines\n";
    db.migrate(&[("lines", format!("\u{feff}{}", unix.replace('\n', "\r\n")))]).await.unwrap();
    assert_eq!(db.migrate(&[("lines", unix)]).await.unwrap(), [""; 0]);
    assert_eq!(db.query_one::<String>("TABLE t", ()).await.unwrap(), "a\nb");
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_failing_step_is_named_and_leaves_nothing() {
    let db = Database::in_memory().await.unwrap();
    let control = "a step cannot begin or end a transaction";
    let orphan =
        "CREATE TABLE c (a int PRIMARY KEY, b int REFERENCES c INITIALLY DEFERRED); INSERT INTO c VALUES (1, 2)";
    let failures = [
        ("SELECT 1;\nSELECT 1 / (n - 1) FROM t", "22012", "failed: division by zero"),
        ("BEGIN;\nSELECT 1;\nTABLE nope;\nCOMMIT;", "42P01", "failed at line 3: relation \"nope\" does not exist"),
        ("\nSELEC 1", "42601", "failed at line 2: syntax error"),
        ("SELECT 1;\nCOMMIT;\nSELECT 2", "0A000", control),
        ("BEGIN; SELECT 1", "0A000", control),
        ("BEGIN; COMMIT; BEGIN; COMMIT", "0A000", control),
        ("BEGIN READ ONLY; COMMIT", "0A000", control),
        ("ROLLBACK", "0A000", control),
        ("PREPARE TRANSACTION 'x'", "0A000", control),
        ("DO $$ BEGIN COMMIT; END $$", "2D000", "invalid transaction termination"),
        ("CREATE INDEX CONCURRENTLY ON t (n)", "25001", "cannot run inside a transaction block"),
        ("COPY t FROM STDIN", "0A000", "COPY"),
        ("DROP SCHEMA public CASCADE", "42P01", "quorate_migrations"),
        (orphan, "23503", "violates foreign key constraint"),
    ];
    for (sql, code, part) in failures {
        let error = db.migrate(&[TABLE, ("bad", sql), ROW]).await.unwrap_err();
        assert_eq!(error.sqlstate(), SqlState::from_code(code), "{sql}: {error}");
        assert!(error.message().starts_with("migration \"bad\" failed") && error.message().contains(part), "{error}");
        let tables = "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'";
        assert_eq!(db.query_one::<i64>(tables, ()).await.unwrap(), 0, "{sql}");
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn steps_do_the_same_together_as_one_by_one() {
    let scratch = "CREATE TEMP TABLE scratch (); PREPARE p AS SELECT 1; DECLARE c CURSOR FOR SELECT 1";
    let steps = [
        ("enum", "BEGIN; CREATE TYPE mood AS ENUM ('sad'); COMMIT; -- as for psql"),
        ("label", "ALTER TYPE mood ADD VALUE 'glad'"),
        ("settings", "CREATE SCHEMA s; CREATE ROLE other; SET search_path = s; SET ROLE other"),
        ("identity", "SET SESSION AUTHORIZATION other"),
        ("scratch", scratch),
        ("scratch again", scratch),
        ("table", "CREATE TABLE t (n int PRIMARY KEY, next int REFERENCES t INITIALLY DEFERRED, mood mood)"),
        ("deferred", "INSERT INTO t VALUES (1, 2, 'glad'); INSERT INTO t VALUES (2, 1, 'sad')"),
        ("after deferred", "ALTER TABLE t ALTER next TYPE bigint"),
    ];
    for first in [1, steps.len()] {
        let db = Database::in_memory().await.unwrap();
        for count in first..=steps.len() {
            db.migrate(&steps[..count]).await.unwrap();
        }
        assert_eq!(numbers(&db).await, [1, 2]);
        let place = "SELECT schemaname || '.' || tableowner FROM pg_tables WHERE tablename = 't'";
        assert_eq!(db.query_one::<String>(place, ()).await.unwrap(), "public.root");
        db.close().await.unwrap();
    }
}

#[tokio::test]
async fn a_start_with_nothing_to_do_only_reads() {
    let db = Database::in_memory().await.unwrap();
    db.migrate(&[TABLE]).await.unwrap();
    db.batch("CREATE ROLE app LOGIN; GRANT SELECT ON quorate_migrations TO app").await.unwrap();
    db.batch("ALTER ROLE app SET default_transaction_read_only = on").await.unwrap();
    let migrating = db.begin().await.unwrap();
    migrating.batch("SELECT pg_advisory_xact_lock(31935793889113189)").await.unwrap();
    let app = db.as_role("app");
    assert_eq!(app.migrate(&[TABLE]).await.unwrap(), [""; 0]);
    migrating.rollback().await.unwrap();
    let refused = app.migrate(&[TABLE, ROW]).await.unwrap_err();
    assert!(refused.message().starts_with("migration \"row\" failed"), "{refused}");
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_step_that_conflicts_is_run_again() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE SEQUENCE attempts").await.unwrap();
    let conflict = "DO $$ BEGIN IF nextval('attempts') < 3 THEN RAISE serialization_failure; END IF; END $$";
    assert_eq!(db.migrate(&[TABLE, ("conflict", conflict)]).await.unwrap(), ["table", "conflict"]);
    assert_eq!(numbers(&db).await, [1]);
    db.close().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_step_is_run_again_after_the_default_deadline() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE SEQUENCE attempts").await.unwrap();
    let slow =
        "SELECT pg_sleep(11); DO $$ BEGIN IF nextval('attempts') < 2 THEN RAISE serialization_failure; END IF; END $$";
    assert_eq!(db.migrate(&[("slow", slow)]).await.unwrap(), ["slow"]);
    db.close().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: .ci/run runs it"]
async fn nodes_that_start_together_apply_each_step_once() {
    let mut nodes = vec![Node::in_memory().start().await.unwrap()];
    for _ in 0..2 {
        let token = nodes[0].create_join_token().await.unwrap();
        nodes.push(Node::in_memory().join(token.to_string()).start().await.unwrap());
    }
    let mut applied = Vec::new();
    for steps in [&[TABLE, ROW][..], &[TABLE, ROW, COLUMN, ("more", "INSERT INTO t VALUES (3, 'x')")]] {
        let calls = nodes.iter().cycle().take(9).map(Node::db).map(|db| {
            tokio::spawn(async move {
                let applied = db.migrate(steps).await.unwrap();
                // A caller that has only waited sees the new schema too.
                (applied, db.query_one::<usize>("SELECT count(*) FROM t", ()).await.unwrap())
            })
        });
        for outcome in join_all(calls).await {
            let (names, rows) = outcome.unwrap();
            assert_eq!(rows, 1 + steps.len() / 2);
            applied.extend(names);
        }
    }
    assert_eq!(applied, ["table", "row", "column", "more"]);
    for node in nodes {
        node.shutdown().await.unwrap();
    }
}

#[test]
fn a_blocking_handle_migrates_a_directory() {
    let place = tempfile::tempdir().unwrap();
    for (steps, applied) in [(&[TABLE][..], "table"), (&[TABLE, ROW], "row")] {
        let db = quorate::blocking::Database::open(place.path()).unwrap();
        assert_eq!(db.migrate(steps).unwrap(), [applied]);
    }
}

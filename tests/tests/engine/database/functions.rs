//! Scalar functions written in Rust.

use quorate::{Builder, Database, Error, ErrorKind, Node, Result, SqlState};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

fn shout(text: String) -> Result<String> {
    Ok(text.to_uppercase())
}

fn with_shout() -> Builder {
    Database::builder().function("shout(text) -> text", shout)
}

async fn state_of(db: &Database, sql: &str) -> Option<SqlState> {
    db.batch(sql).await.unwrap_err().sqlstate()
}

#[tokio::test]
async fn statements_call_them_with_casts_and_nulls() {
    let db = with_shout()
        .function("Answer() -> bigint", || Ok(42))
        .function("or_else(text, text) -> text", |first: Option<String>, second: String| Ok(first.unwrap_or(second)))
        .function("total(int[]) -> numeric", |numbers: Vec<i64>| Ok(numbers.iter().sum::<i64>()))
        .function("same_address(inet) -> inet", |address: String| Ok(address))
        .open()
        .await
        .unwrap();
    let sql = "SELECT shout($1), answer(), or_else(NULL, 'b'), or_else('a', NULL), total('{1,2}'), \
               same_address('10.0.0.1') << '10.0.0.0/8'";
    let row: (String, i64, String, Option<String>, i32, bool) = db.query_one(sql, ("a",)).await.unwrap();
    assert_eq!(row, ("A".into(), 42, "b".into(), None, 3, true));

    db.batch("CREATE TABLE t (id int PRIMARY KEY, name varchar(9)); INSERT INTO t VALUES (1, shout('a')), (2, 'b')")
        .await
        .unwrap();
    assert_eq!(db.execute("UPDATE t SET name = shout(name) WHERE shout(name) <> name", ()).await.unwrap(), 1);
    db.batch("CREATE TABLE copied AS SELECT s FROM t, shout(name || 'x') s").await.unwrap();
    assert_eq!(db.query_all::<String>("SELECT s FROM copied ORDER BY 1", ()).await.unwrap(), ["AX", "BX"]);

    let plan: Vec<String> = db.query_all("EXPLAIN SELECT * FROM t WHERE shout(name) = 'A'", ()).await.unwrap();
    assert!(plan.concat().contains("shout("), "{plan:?}");
    let mismatch = db.batch("SELECT shout(1)").await.unwrap_err();
    assert_eq!(mismatch.hint(), Some("The program has registered shout(text)."));
    assert_eq!(state_of(&db, "SELECT shout('a', 'b')").await, Some(SqlState::UNDEFINED_FUNCTION));
}

#[tokio::test]
async fn they_are_volatile_and_run_on_the_node_that_has_them() {
    let calls = Arc::new(AtomicI64::new(0));
    let counted = calls.clone();
    let first = Node::in_memory().start().await.unwrap();
    let second = Node::in_memory()
        .join(first.create_join_token().await.unwrap().to_string())
        .function("tick() -> bigint", move || Ok(counted.fetch_add(1, Ordering::Relaxed)))
        .start()
        .await
        .unwrap();
    let fill = "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 1000)";
    first.db().batch(fill).await.unwrap();

    let even: i64 = second.db().query_one("SELECT count(*) FROM t WHERE tick() % 2 = 0", ()).await.unwrap();
    assert_eq!((even, calls.load(Ordering::Relaxed)), (500, 1000));
    assert_eq!(state_of(&first.db(), "SELECT tick()").await, Some(SqlState::UNDEFINED_FUNCTION));
}

#[tokio::test]
async fn no_stored_object_can_call_one() {
    let db = with_shout().open().await.unwrap();
    db.batch(
        "CREATE TABLE t (id int PRIMARY KEY, name text);
         CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
         CREATE FUNCTION late() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN shout(''a''); END'",
    )
    .await
    .unwrap();
    for sql in [
        "CREATE VIEW v AS SELECT shout('a')",
        "CREATE VIEW v AS SELECT * FROM shout('a')",
        "CREATE MATERIALIZED VIEW v AS SELECT (SELECT shout(name)) FROM t",
        "CREATE SCHEMA s CREATE VIEW v AS SELECT shout('a')",
        "CREATE TABLE u (a text DEFAULT shout('a'))",
        "CREATE TABLE u (a text CHECK (shout(a) = a))",
        "ALTER TABLE t ADD COLUMN b text DEFAULT shout('a')",
        "ALTER TABLE t ALTER name SET DEFAULT pg_catalog.shout('a')",
        "CREATE DOMAIN d AS text CHECK (shout(VALUE) = VALUE)",
        "CREATE DOMAIN d AS text DEFAULT shout('a')",
        "CREATE POLICY p ON t USING (shout(name) = name)",
        "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW WHEN (shout(NEW.name) = 'A') EXECUTE FUNCTION nothing()",
        "CREATE FUNCTION f(a text DEFAULT shout('a')) RETURNS text RETURN a",
        "CREATE FUNCTION f() RETURNS text RETURN shout('a')",
        "CREATE FUNCTION f() RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT shout(''a'')'",
        "SELECT late()",
    ] {
        let error = db.batch(sql).await.expect_err(sql);
        assert!(error.is(SqlState::FEATURE_NOT_SUPPORTED) && error.message().contains("Rust"), "{sql}: {error}");
    }
    // These take no volatile function at all.
    for sql in [
        "CREATE INDEX ON t (shout(name))",
        "CREATE INDEX ON t (id) WHERE shout(name) = 'A'",
        "CREATE TABLE u (a text, b text GENERATED ALWAYS AS (shout(a)) STORED)",
        "CREATE TABLE u (a text) PARTITION BY LIST (shout(a))",
        "CREATE STATISTICS s ON shout(name), id FROM t",
        "CREATE PUBLICATION p FOR TABLE t WHERE (shout(name) = 'A')",
    ] {
        db.batch(sql).await.expect_err(sql);
    }
}

#[tokio::test]
async fn one_hides_a_routine_from_statements_but_not_from_stored_objects() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).await.unwrap();
    db.batch(
        "CREATE FUNCTION shout(text) RETURNS text RETURN $1 || '!';
         CREATE VIEW v AS SELECT shout('a') AS a;
         CREATE FUNCTION f() RETURNS text LANGUAGE sql AS 'SELECT shout(''a'')'",
    )
    .await
    .unwrap();
    db.close().await.unwrap();

    let db = with_shout().directory(directory.path()).open().await.unwrap();
    let sql = "SELECT concat_ws(' ', shout('a'), public.shout('a'), a, f()) FROM v";
    assert_eq!(db.query_one::<String>(sql, ()).await.unwrap(), "A a! a! a!");
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_panic_or_an_error_fails_only_the_statement() {
    let db = Database::builder()
        .function("explode(int) -> int", |number: i32| if number == 2 { panic!("number {number}") } else { Ok(1) })
        .function("number_of(text) -> int", |text: String| text.parse::<i64>().map_err(Error::user))
        .function("conflict() -> int", || Err::<i32, _>(Error::new(SqlState::SERIALIZATION_FAILURE, "of another")))
        .function("tiny(int) -> int", |number: u8| Ok(number))
        .function("wrong() -> date", || Ok(true))
        .function("nul() -> text", || Ok("a\0b"))
        .open()
        .await
        .unwrap();
    let session = db.session().await.unwrap();
    session.batch("CREATE TABLE t (id int); BEGIN; INSERT INTO t VALUES (7); SAVEPOINT s").await.unwrap();
    let error = session.batch("INSERT INTO t SELECT explode(generate_series(1, 3))").await.unwrap_err();
    assert_eq!(error.message(), "function explode panicked: number 2");
    session.batch("ROLLBACK TO s; COMMIT").await.unwrap();
    assert_eq!(db.query_all::<i32>("SELECT id FROM t", ()).await.unwrap(), [7]);

    for (call, state) in [
        ("number_of('x')", SqlState::EXTERNAL_ROUTINE_EXCEPTION),
        ("number_of('3000000000')", SqlState::NUMERIC_VALUE_OUT_OF_RANGE),
        ("conflict()", SqlState::EXTERNAL_ROUTINE_EXCEPTION),
        ("tiny(256)", SqlState::INVALID_PARAMETER_VALUE),
        ("wrong()", SqlState::DATATYPE_MISMATCH),
        ("nul()", SqlState::CHARACTER_NOT_IN_REPERTOIRE),
    ] {
        assert_eq!(state_of(&db, &format!("SELECT {call}")).await, Some(state), "{call}");
    }
}

#[tokio::test]
async fn a_wrong_signature_fails_the_opening() {
    for signature in [
        "f",
        "f(text)",
        "f(text, text) -> text",
        "f(txet) -> text",
        "f(varchar(3)) -> text",
        "f(text) -> record",
        "lower(text) -> text",
        "select(text) -> text",
        "app.f(text) -> text",
        "shout(text) -> text",
    ] {
        let error = with_shout().function(signature, shout).open().await.expect_err(signature);
        assert_eq!(error.kind(), ErrorKind::Config, "{signature}");
    }
}

//! Stored SQL and keys of earlier cluster versions, after the cluster has come to the newest.

use super::files::{found_at, write_hold};
use quorate::error::SqlState;
use quorate::node::{Node, NodeOptions};
use quorate_storage::version::NEWEST_VERSION;
use std::path::Path;
use std::time::Duration;

/// A node of the newest version on a directory that ran `script` under an earlier one.
async fn upgraded(directory: &Path, version: u16, script: &str) -> Node {
    let old = found_at(version, directory, &NodeOptions::memory()).await;
    old.db().batch(script).await.unwrap();
    old.shutdown().await.unwrap();
    drop(old);
    write_hold(directory, version);
    let node = Node::start(NodeOptions::directory(directory)).await.unwrap();
    while node.cluster_version() < NEWEST_VERSION {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    node
}

#[tokio::test]
async fn texts_of_version_4_get_their_places_before_a_rename() {
    let script = "CREATE TYPE size AS ENUM ('m'); CREATE TYPE pack AS (size size, n int);
        CREATE TABLE shirt (price int DEFAULT 5, pack pack DEFAULT ROW('m', 1) CHECK ((pack).n > 0), spare int);
        CREATE FUNCTION shirts() RETURNS SETOF shirt LANGUAGE sql AS 'TABLE shirt';
        CREATE FUNCTION total() RETURNS bigint RETURN (SELECT sum(price) FROM shirt);
        CREATE FUNCTION quiet(a varchar) RETURNS text RETURN lower(a);
        CREATE VIEW shown AS SELECT (SELECT price FROM shirts()), (pack).*, to_json(shirt), 'size'::regtype AS ty FROM shirt;
        INSERT INTO shirt DEFAULT VALUES";
    let directory = tempfile::tempdir().unwrap();
    let node = upgraded(directory.path(), 4, script).await;
    let db = node.db();
    // The body is not yet resolved, but the caller's path still does not affect it.
    let shadowed = "CREATE TEMP TABLE shirt (price int); DO $$ BEGIN ASSERT total() = 5; END $$; DISCARD TEMP";
    db.batch(shadowed).await.unwrap();
    db.batch("CREATE FUNCTION lower(varchar) RETURNS text RETURN 'new'").await.unwrap();
    assert_eq!(db.query_one::<String>("SELECT quiet('A')", ()).await.unwrap(), "a");
    let changes = "ALTER TYPE pack RENAME ATTRIBUTE n TO count; ALTER TYPE pack ADD ATTRIBUTE more int;
        ALTER TYPE size RENAME VALUE 'm' TO 'medium'; ALTER TYPE size RENAME TO fit;
        ALTER TABLE shirt RENAME price TO cost; ALTER TABLE shirt DROP spare; TRUNCATE shirt; INSERT INTO shirt DEFAULT VALUES";
    db.batch(changes).await.unwrap();
    let sql = "SELECT concat_ws(' ', price, size, n, to_json, ty, total()) FROM shown";
    let expected = r#"5 medium 1 {"cost":5,"pack":{"size":"medium","count":1,"more":null}} fit 5"#;
    assert_eq!(db.query_one::<String>(sql, ()).await.unwrap(), expected);
    let refused = db.batch("INSERT INTO shirt VALUES (1, '(medium,0,)')").await.unwrap_err();
    assert_eq!(refused.sqlstate(), Some(SqlState::CHECK_VIOLATION));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn texts_of_version_4_keep_the_names_that_built_ins_take() {
    let script = "CREATE DOMAIN money AS numeric(6, 2); CREATE FUNCTION int4range(int, int) RETURNS text RETURN 'own';
        CREATE VIEW shown AS SELECT concat_ws(' ', money(7), 8::money, int4range(1, 2)) AS line";
    let directory = tempfile::tempdir().unwrap();
    let node = upgraded(directory.path(), 4, script).await;
    let db = node.db();
    assert_eq!(db.query_one::<String>("TABLE shown", ()).await.unwrap(), "7.00 8.00 own");
    db.batch("ALTER DOMAIN money RENAME TO amount").await.unwrap();
    assert_eq!(db.query_one::<String>("TABLE shown", ()).await.unwrap(), "7.00 8.00 own");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn version_4_stores_no_text_that_its_nodes_cannot_bind() {
    let directory = tempfile::tempdir().unwrap();
    let node = found_at(4, directory.path(), &NodeOptions::memory()).await;
    let db = node.db();
    db.batch("CREATE EXTENSION pgcrypto; CREATE TABLE t (n int, money text CHECK (lower(money) <> ''))").await.unwrap();
    for sql in [
        "ALTER TABLE t ADD CHECK (int4range(1, 9) @> n)",
        "ALTER TABLE t ADD CHECK (to_jsonb(n) <@ ANY (ARRAY['[1]'::jsonb]))",
        "ALTER TABLE t ALTER money SET DEFAULT gen_salt('md5')",
        "CREATE INDEX ON t (lower(int4range(n, NULL)))",
        "CREATE POLICY p ON t USING (money(n) > '1')",
        "CREATE DOMAIN d AS text CHECK (VALUE::xml IS NOT NULL)",
        "CREATE VIEW v AS SELECT n::money::text FROM t",
    ] {
        let refused = db.batch(sql).await.unwrap_err();
        assert_eq!(refused.sqlstate(), Some(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE), "{sql}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn version_6_stores_no_call_of_a_function_that_its_nodes_lack() {
    let directory = tempfile::tempdir().unwrap();
    let node = found_at(6, directory.path(), &NodeOptions::memory()).await;
    let db = node.db();
    db.batch("CREATE TABLE t (id uuid DEFAULT uuidv7()); SELECT uuid_extract_version(id) FROM t").await.unwrap();
    for sql in
        ["CREATE INDEX ON t (uuid_extract_timestamp(id))", "CREATE VIEW v AS SELECT uuid_extract_version(uuidv7())"]
    {
        let refused = db.batch(sql).await.unwrap_err();
        assert_eq!(refused.sqlstate(), Some(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE), "{sql}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn calls_in_bare_text_are_built_in() {
    let directory = tempfile::tempdir().unwrap();
    let node = upgraded(directory.path(), 3, "CREATE TABLE t (a varchar(9) CHECK (lower(a) <> 'it''''s'))").await;
    let db = node.db();
    db.batch("CREATE FUNCTION lower(varchar) RETURNS text RETURN 'fine'; ALTER TABLE t RENAME a TO b").await.unwrap();
    let refused = db.batch("INSERT INTO t VALUES ('IT''''S')").await.unwrap_err();
    assert_eq!(refused.sqlstate(), Some(SqlState::CHECK_VIOLATION));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn keys_of_version_4_are_found_and_renewed() {
    let script = "CREATE EXTENSION citext; CREATE TABLE member (k citext PRIMARY KEY) PARTITION BY HASH (k);
        CREATE TABLE even PARTITION OF member FOR VALUES WITH (MODULUS 2, REMAINDER 0);
        CREATE TABLE odd PARTITION OF member FOR VALUES WITH (MODULUS 2, REMAINDER 1);
        INSERT INTO member SELECT 'K' || n FROM generate_series(1, 20) n;
        CREATE TABLE grid (k int, cells int[], UNIQUE (k, cells)) PARTITION BY LIST (k);
        CREATE TABLE grids PARTITION OF grid DEFAULT; INSERT INTO grid VALUES (1, '{1,2,3,4}')";
    let directory = tempfile::tempdir().unwrap();
    let node = upgraded(directory.path(), 4, script).await;
    let db = node.db();
    let children = "CREATE TABLE post (k citext REFERENCES member); INSERT INTO post SELECT lower(k) FROM member";
    db.batch(children).await.unwrap();
    let refused = db.batch("INSERT INTO post VALUES ('k21')").await.unwrap_err();
    assert_eq!(refused.sqlstate(), Some(SqlState::FOREIGN_KEY_VIOLATION));
    let square = "INSERT INTO grid VALUES (1, '{{1,2},{3,4}}')";
    assert_eq!(db.batch(square).await.unwrap_err().sqlstate(), Some(SqlState::UNIQUE_VIOLATION));
    db.batch("REINDEX TABLE grid").await.unwrap();
    db.batch(square).await.unwrap();
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_view_of_version_4_keeps_the_order_of_an_argument() {
    let directory = tempfile::tempdir().unwrap();
    let script = "CREATE TABLE t (a int PRIMARY KEY, b int); INSERT INTO t VALUES (1, 2), (2, 1);
        CREATE FUNCTION f(x int) RETURNS int LANGUAGE sql AS 'SELECT x + 1';
        CREATE VIEW v AS SELECT abs((SELECT -1) ORDER BY 1), f((SELECT a FROM t LIMIT 1) ORDER BY b)";
    let node = upgraded(directory.path(), 4, script).await;
    assert_eq!(node.db().query_one::<(i32, i32)>("SELECT * FROM v", ()).await.unwrap(), (1, 3));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn an_index_keeps_its_oid_from_version_7_on() {
    // Nodes of version 6 could not read a descriptor that keeps the OID.
    let script =
        "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE noted AS SELECT 't_pkey'::regclass::oid AS id; TRUNCATE t;
        DO $$ BEGIN ASSERT 't_pkey'::regclass <> (TABLE noted); END $$; UPDATE noted SET id = 't_pkey'::regclass";
    let directory = tempfile::tempdir().unwrap();
    let node = upgraded(directory.path(), 6, script).await;
    node.db().batch("TRUNCATE t; INSERT INTO t VALUES (1)").await.unwrap();
    assert_eq!(node.db().query_one::<String>("SELECT id::regclass::text FROM noted", ()).await.unwrap(), "t_pkey");
    node.shutdown().await.unwrap();
}

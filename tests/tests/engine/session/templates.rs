//! CREATE DATABASE ... TEMPLATE.

use super::{answer, connect, node, run_all};

#[tokio::test]
async fn a_copy_has_the_objects_of_its_template_and_a_life_of_its_own() {
    let node = node().await;
    let mut admin = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut admin, &["CREATE ROLE maker CREATEDB", "CREATE ROLE keeper", "CREATE DATABASE first"]).await;
    let mut first = connect(node.gateway(), "first").await.unwrap();
    let objects = [
        "CREATE TABLE t (id serial PRIMARY KEY, r int4range, EXCLUDE USING gist (r WITH &&))",
        "INSERT INTO t (r) VALUES ('[1,3)'); ALTER TABLE t OWNER TO keeper; CREATE TEMP TABLE gone (a int)",
        "COMMENT ON DATABASE first IS 'its own'; REVOKE CONNECT ON DATABASE first FROM PUBLIC",
        "BEGIN",
        "INSERT INTO t VALUES (9, '[8,9)')",
    ];
    run_all(&mut first, &objects).await;

    let copy = "CREATE DATABASE second TEMPLATE first";
    run_all(&mut admin, &["SET ROLE maker"]).await;
    assert!(answer(&mut admin, copy).await.contains("42501"));
    run_all(&mut admin, &["RESET ROLE", "ALTER DATABASE first IS_TEMPLATE true", "SET ROLE maker", "BEGIN"]).await;
    assert!(answer(&mut admin, copy).await.contains("25001"));
    run_all(&mut admin, &["ROLLBACK", copy, "RESET ROLE"]).await;
    assert!(answer(&mut admin, "DROP DATABASE first").await.contains("42809"));
    run_all(&mut first, &["COMMIT"]).await;
    first.end().await;
    run_all(&mut admin, &["ALTER DATABASE first IS_TEMPLATE false", "DROP DATABASE first"]).await;

    let mut second = connect(node.gateway(), "second").await.unwrap();
    assert!(answer(&mut second, "INSERT INTO t VALUES (5, '[2,4)')").await.contains("23P01"));
    run_all(&mut second, &["INSERT INTO t (r) VALUES ('[8,9)')"]).await;
    let state = "SELECT concat_ws(' ', array(SELECT id FROM t ORDER BY id), (SELECT tableowner FROM pg_tables WHERE tablename = 't'), \
        datdba::regrole, datacl, shobj_description(oid, 'pg_database')) AS state FROM pg_database WHERE datname = 'second'";
    assert_eq!(answer(&mut second, state).await, "state\n{1,2} keeper maker\nSELECT 1\n");
    second.end().await;
    drop((admin, first, second));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn values_that_name_objects_follow_into_the_copy() {
    let node = node().await;
    let mut home = connect(node.gateway(), "postgres").await.unwrap();
    let objects = [
        "CREATE SEQUENCE ticket; CREATE TYPE pair AS (kind regtype, plain oid); CREATE TABLE t (a int, b int)",
        "CREATE TABLE counter (source regclass PRIMARY KEY, others regclass[] UNIQUE, pair pair, \
         number oid UNIQUE GENERATED ALWAYS AS (source::oid) STORED)",
        "INSERT INTO counter VALUES ('ticket', '{t,pg_class}', ('t[]', 'ticket'::regclass))",
        "CREATE STATISTICS s ON a, (b + 1) FROM t",
        "CREATE DATABASE second TEMPLATE postgres",
    ];
    run_all(&mut home, &objects).await;
    let mut second = connect(node.gateway(), "second").await.unwrap();
    let state = "SELECT concat_ws(' ', nextval(source), others = '{t,pg_class}', (pair).kind = 't[]'::regtype, (pair).plain = source, \
        (SELECT pg_get_statisticsobjdef(oid) FROM pg_statistic_ext)) AS state FROM counter \
        WHERE source = 'ticket'::regclass AND number = source::oid";
    let expected = |plain| format!("state\n1 t t {plain} CREATE STATISTICS public.s ON a, (b + 1) FROM t\nSELECT 1\n");
    assert_eq!(answer(&mut second, state).await, expected('f'));
    assert_eq!(answer(&mut home, state).await, expected('t'));
    drop((home, second));
    node.shutdown().await.unwrap();
}

/// The id of the hidden column is as large as an OID, and the second copy would give it a new one.
#[tokio::test]
async fn each_copy_keeps_the_versions_of_rows() {
    let node = node().await;
    let mut home = connect(node.gateway(), "postgres").await.unwrap();
    let objects = [
        "CREATE TABLE t (a int PRIMARY KEY) WITH (xmin); INSERT INTO t VALUES (1)",
        "CREATE VIEW versions AS SELECT xmin AS version FROM t",
        "CREATE DATABASE second TEMPLATE postgres",
        "CREATE DATABASE third TEMPLATE postgres",
    ];
    run_all(&mut home, &objects).await;
    let expected = answer(&mut home, "TABLE versions").await;
    assert!(expected.ends_with("SELECT 1\n"), "{expected}");
    for name in ["second", "third"] {
        let mut copy = connect(node.gateway(), name).await.unwrap();
        assert_eq!(answer(&mut copy, "TABLE versions").await, expected);
        copy.end().await;
    }
    drop(home);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn new_databases_get_the_objects_of_template1() {
    let node = node().await;
    let mut admin = connect(node.gateway(), "postgres").await.unwrap();
    let mut template = connect(node.gateway(), "template1").await.unwrap();
    run_all(&mut admin, &["BEGIN", "CREATE DATABASE early", "COMMIT"]).await;
    run_all(&mut template, &["CREATE TABLE t AS SELECT 1 AS a"]).await;
    run_all(&mut admin, &["CREATE DATABASE late", "CREATE DATABASE bare TEMPLATE template0"]).await;
    for (database, expected) in [("early", "42P01"), ("late", "SELECT 1"), ("bare", "42P01")] {
        let mut session = connect(node.gateway(), database).await.unwrap();
        assert!(answer(&mut session, "TABLE t").await.contains(expected), "{database}");
    }
    drop((admin, template));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn template1_can_be_changed_before_the_first_connection() {
    let changes = [
        ("REVOKE CONNECT ON DATABASE template1 FROM PUBLIC", "NOT has_database_privilege('guest', oid, 'CONNECT')"),
        ("ALTER DATABASE Template1 IS_TEMPLATE false", "NOT datistemplate"),
        ("ALTER DATABASE template1 OWNER TO guest", "datdba = 'guest'::regrole"),
        ("COMMENT ON DATABASE template1 IS 'closed'", "shobj_description(oid, 'pg_database') = 'closed'"),
        ("ALTER DATABASE template1 SET work_mem = '8MB'", "oid IN (SELECT setdatabase FROM pg_db_role_setting)"),
    ];
    let levels = [None, Some("SERIALIZABLE"), Some("READ COMMITTED"), Some("REPEATABLE READ"), Some("SERIALIZABLE")];
    for ((change, outcome), level) in changes.into_iter().zip(levels) {
        let node = node().await;
        let mut admin = connect(node.gateway(), "postgres").await.unwrap();
        run_all(&mut admin, &["CREATE ROLE guest", "COMMENT ON DATABASE postgres IS 'first'"]).await;
        assert_eq!(answer(&mut admin, "SELECT datname FROM pg_database").await, "datname\npostgres\nSELECT 1\n");
        if let Some(level) = level {
            let begin = format!("BEGIN ISOLATION LEVEL {level}");
            run_all(&mut admin, &[begin.as_str(), "CREATE ROLE earlier", change, "COMMIT"]).await;
        } else {
            run_all(&mut admin, &[change]).await;
        }
        let changed = format!("SELECT datname FROM pg_database WHERE {outcome} AND datname <> 'postgres'");
        assert_eq!(answer(&mut admin, &changed).await, "datname\ntemplate1\nSELECT 1\n", "{change}");
        drop(admin);
        node.shutdown().await.unwrap();
    }
}

#[tokio::test]
async fn only_its_owner_changes_template1() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, &["CREATE ROLE guest CREATEDB", "SET ROLE guest"]).await;
    for change in ["ALTER DATABASE template1 SET work_mem = '8MB'", "COMMENT ON DATABASE template1 IS 'mine'"] {
        assert!(answer(&mut session, change).await.contains("42501"), "{change}");
    }
    drop(session);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_copy_keeps_the_parents_of_a_generated_key() {
    let node = node().await;
    let mut home = connect(node.gateway(), "postgres").await.unwrap();
    let objects = [
        "CREATE TABLE parent (source regclass, id oid GENERATED ALWAYS AS (source::oid) STORED PRIMARY KEY)",
        "CREATE TABLE child (id oid REFERENCES parent)",
        "INSERT INTO parent VALUES ('child'); INSERT INTO child SELECT id FROM parent",
        "CREATE DATABASE second TEMPLATE postgres",
    ];
    run_all(&mut home, &objects).await;
    let mut second = connect(node.gateway(), "second").await.unwrap();
    assert_eq!(
        answer(&mut second, "SELECT source FROM child JOIN parent USING (id)").await,
        "source\nchild\nSELECT 1\n"
    );
    drop((home, second));
    node.shutdown().await.unwrap();
}

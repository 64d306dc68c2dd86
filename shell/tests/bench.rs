//! `quorate bench tpcc` replaces only what it has made, and says where it runs and in which build.

use crate::nodes::restartable::{LOOPBACK, Server};
use crate::support::{Ran, quorate, run};
use quorate_bench::scale::{ScaleWorkload, WorkloadSetup};
use quorate_bench::target::{Connection, PostgresTarget, QueryProtocol, Target};
use quorate_bench::tpcc::{self, SchemaLayout};
use quorate_tests::postgres::{self, PostgresDirectory};
use serde_json::Value;
use std::sync::Arc;
use tempfile::TempDir;

const APPLICATION: &str =
    "CREATE TABLE customer (id int PRIMARY KEY, name text); INSERT INTO customer VALUES (1, 'Ada');
    CREATE TABLE orders (buyer int REFERENCES customer); CREATE VIEW report AS SELECT * FROM orders";

/// A folder, and a server that runs in its `n1`.
pub(crate) async fn start_server() -> (TempDir, Server) {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::new(folder.path().join("n1"), LOOPBACK);
    server.start(None);
    server.answers().await;
    (folder, server)
}

fn target(url: &str) -> Arc<dyn Target> {
    Arc::new(PostgresTarget { urls: vec![url.to_owned()], protocol: QueryProtocol::Prepared })
}

/// Makes the benchmark's tables as `bench tpcc init` does, with a thousandth of the rows. Returns the message of a failure.
async fn load_small(url: &str, layout: SchemaLayout) -> Result<(), String> {
    let setup = WorkloadSetup::new(ScaleWorkload::Orders(layout), 1, 1000);
    setup.load(&target(url), Arc::default()).await.map_err(|error| error.to_string())
}

/// The relations of the schema `public` with their OIDs, which a replaced table would not keep.
async fn relations(connection: &mut dyn Connection) -> Vec<String> {
    let sql = "SELECT relname || ' ' || oid FROM pg_class WHERE relnamespace = 'public'::regnamespace ORDER BY 1";
    connection.query(sql).await.unwrap().iter().map(|row| row[0].text().to_owned()).collect()
}

/// Checks that a load fails with these words, and changes nothing.
async fn assert_refused(connection: &mut dyn Connection, url: &str, layout: SchemaLayout, words: &str) {
    let before = relations(connection).await;
    let refusal = load_small(url, layout).await.expect_err(words);
    assert!(refusal.contains(words), "{refusal}");
    assert_eq!(relations(connection).await, before, "{words}");
}

/// `url` has options, and names a superuser.
async fn check_what_a_load_replaces(url: &str) {
    let plain = SchemaLayout::Plain;
    let partitioned = SchemaLayout::Partitioned;
    let mut connection = target(url).connect(0).await.unwrap();
    let sql = connection.as_mut();

    // The benchmark's tables are replaced even if some are missing, have foreign keys, or have the other layout.
    load_small(url, plain).await.unwrap();
    sql.batch("DROP TABLE history; ALTER TABLE stock ADD FOREIGN KEY (s_i_id) REFERENCES item").await.unwrap();
    sql.batch("CREATE TABLE orders_1 (a int); CREATE TABLE orders_2024 (a int)").await.unwrap();
    assert_refused(sql, url, partitioned, "table public.orders_1").await;
    sql.batch("DROP TABLE orders_1").await.unwrap();
    load_small(url, partitioned).await.unwrap();
    sql.batch("CREATE TABLE archive PARTITION OF history DEFAULT").await.unwrap();
    assert_refused(sql, url, partitioned, "table archive, a child of table public.history").await;
    sql.batch("DROP TABLE archive").await.unwrap();
    load_small(url, partitioned).await.unwrap();
    load_small(url, plain).await.unwrap();

    sql.batch("CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'").await.unwrap();
    for (addition, words, removal) in [
        ("CREATE VIEW report AS SELECT * FROM orders", "view report", "DROP VIEW report"),
        ("CREATE TABLE review (i int REFERENCES item)", "table review", "DROP TABLE review"),
        ("CREATE INDEX mine ON item (i_name)", "index mine on table public.item", "DROP INDEX mine"),
        ("CREATE POLICY mine ON item USING (true)", "policy mine on", "DROP POLICY mine ON item"),
        (
            "CREATE TRIGGER mine BEFORE INSERT ON item FOR EACH ROW EXECUTE FUNCTION pass()",
            "trigger mine on",
            "DROP TRIGGER mine ON item",
        ),
        ("ALTER TABLE item ADD note text", "table public.item", "ALTER TABLE item DROP note"),
        ("DROP TABLE stock; CREATE TYPE stock AS ENUM ('low')", "stock", "DROP TYPE stock"),
    ] {
        sql.batch(addition).await.unwrap();
        assert_refused(sql, url, plain, words).await;
        sql.batch(removal).await.unwrap();
    }

    // A role may own the tables and lack the right to create them again.
    sql.batch("CREATE ROLE clerk LOGIN; GRANT CREATE ON SCHEMA public TO clerk").await.unwrap();
    let clerk = format!("{url}&user=clerk");
    assert_refused(sql, &clerk, plain, "42501").await;
    tpcc::drop_tables(target(url).as_ref(), plain, 1).await.unwrap();
    load_small(&clerk, plain).await.unwrap();
    sql.batch("REVOKE CREATE ON SCHEMA public FROM clerk").await.unwrap();
    assert_refused(sql, &clerk, plain, "42501").await;
    tpcc::drop_tables(target(url).as_ref(), plain, 1).await.unwrap();

    // Relations of other kinds, also for a role that has no rights on them.
    sql.batch(APPLICATION).await.unwrap();
    let others = "CREATE VIEW new_order AS SELECT 1 AS no_o_id, 1 AS no_d_id, 1 AS no_w_id; CREATE SEQUENCE stock;
        CREATE MATERIALIZED VIEW history AS SELECT 1 AS a; CREATE INDEX customer_name ON orders_2024 (a)";
    sql.batch(others).await.unwrap();
    let all = "table public.customer; index public.customer_name; materialized view public.history; \
               view public.new_order; table public.orders; sequence public.stock";
    assert_refused(sql, &clerk, plain, all).await;

    // New tables must not hide those of a later schema in the search path.
    sql.batch("CREATE SCHEMA apart").await.unwrap();
    let with_path = |path: &str| format!("{url}&options=-c%20search_path%3D{path}");
    assert_refused(sql, &with_path("apart,public"), plain, all).await;
    let before = relations(sql).await;
    load_small(&with_path("apart"), plain).await.unwrap();
    load_small(&with_path("apart"), plain).await.unwrap();
    assert_eq!(relations(sql).await, before);

    tpcc::drop_tables(target(url).as_ref(), plain, 1).await.unwrap();
    let left = relations(sql).await;
    assert!(matches!(left.as_slice(), [only] if only.starts_with("orders_2024 ")), "{left:?}");
}

#[tokio::test]
async fn a_load_replaces_only_its_own_tables() {
    let (_folder, server) = start_server().await;
    check_what_a_load_replaces(&server.url()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn a_load_replaces_only_its_own_tables_in_postgresql() {
    let Some(programs) = postgres::programs_or_skip() else { return };
    let server = PostgresDirectory::create(&programs, "C").unwrap().start(&[]).unwrap();
    check_what_a_load_replaces(&format!("postgres://postgres@127.0.0.1:{}/postgres?sslmode=disable", server.port()))
        .await;
}

fn bench_with_variable(url: &str, words: &str) -> Ran {
    quorate().args(["bench", "tpcc"]).args(words.split(' ')).env("QUORATE_URL", url).output().unwrap().into()
}

#[tokio::test]
async fn it_names_its_server_and_refuses_the_tables_of_an_application() {
    let (_folder, server) = start_server().await;
    assert_eq!(run(["sql", &server.url(), "-e", APPLICATION]).code, 0);
    let url = format!("{}&password=very@secret", server.url());
    let place = url.split(['@', '?']).nth(1).unwrap();
    for words in ["--duration 1s", "init --json", "run"] {
        let Ran { code, out, err } = bench_with_variable(&url, words);
        assert_eq!((code, out.as_str()), (1, ""), "{err}");
        assert!(err.starts_with(&format!("running on {place} (prepared protocol), from QUORATE_URL\n")), "{err}");
        assert!(err.contains("table public.customer; table public.orders") && err.contains("--drop"), "{err}");
        assert!(!err.contains("secret"), "{err}");
    }
    let kept = run([
        "sql",
        "-q",
        "--format",
        "csv",
        &server.url(),
        "-e",
        "SELECT name FROM customer LEFT JOIN report ON true",
    ]);
    assert_eq!(kept.out, "name\nAda\n");
}

#[test]
fn a_refusal_leaves_a_directory_with_its_tables_and_its_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let directory = folder.path().to_str().unwrap();
    let node = folder.path().join("n1");
    assert_eq!(run(["sql", node.to_str().unwrap(), "-e", APPLICATION]).code, 0);
    // The flag overrides the variable.
    let ran = bench_with_variable("postgres://", &format!("--dir {directory}"));
    assert!(
        ran.err.starts_with(&format!("running on 3 nodes in this process, with the data in {directory}\n")),
        "{ran:?}"
    );
    assert!(ran.code == 1 && ran.err.contains("table public.customer"), "{ran:?}");
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);
    assert_eq!(run(["sql", node.to_str().unwrap(), "-e", "SELECT name FROM customer, report"]).code, 0);
}

#[tokio::test]
async fn a_run_keeps_the_routines_of_a_user_and_names_its_build() {
    let (_folder, server) = start_server().await;
    load_small(&server.url(), SchemaLayout::Plain).await.unwrap();
    // The tables are too small for the transactions, so only the reports' form counts.
    let bench = |words: &str| bench_with_variable(&server.url(), &format!("run --ramp 0s --duration 0s {words}"));
    let mine =
        "CREATE FUNCTION tpcc_customer(w int, d int, c int, last_name text) RETURNS int LANGUAGE sql AS 'SELECT 7'";
    assert_eq!(run(["sql", &server.url(), "-e", mine]).code, 0);
    let refused = bench("--procedures");
    assert!(refused.code == 1 && refused.err.contains("routine tpcc_customer"), "{refused:?}");
    let replaced = bench("--procedures --drop --json");
    let report: Value = serde_json::from_str(&replaced.out).unwrap();
    let build = if cfg!(debug_assertions) { "dev" } else { "release" };
    assert_eq!((&report["build"], &report["warehouses"]), (&build.into(), &1.into()));
    let again = bench("--procedures");
    assert!(again.out.contains(&format!("\nbuild     {build}")), "{again:?}");
    assert_eq!(again.out.contains("cargo run --release -- bench tpcc"), build == "dev");
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn drop_replaces_an_application_and_each_protocol_runs() {
    let (_folder, server) = start_server().await;
    assert_eq!(run(["sql", &server.url(), "-e", APPLICATION]).code, 0);
    let loaded = bench_with_variable(&server.url(), "init --drop");
    assert_eq!(loaded.code, 0, "{loaded:?}");
    assert!(run(["sql", &server.url(), "-e", "SELECT * FROM report"]).err.contains("42P01"));
    for protocol in ["simple", "extended", "prepared"] {
        let ran = bench_with_variable(
            &server.url(),
            &format!("run --clients 1 --ramp 0s --duration 3s --protocol {protocol}"),
        );
        assert_eq!(ran.code, 0, "{ran:?}");
    }
    assert!(bench_with_variable(&server.url(), "check").out.contains("12 of 12 conditions hold"));
}

//! The statements that full disks refuse, on each path of a commit, and those that they let pass.

use crate::session::{answer, connect, run_all};
use crate::support::{simulated_cluster, wait_until};
use quorate::Node;
use quorate::session::Session;
use quorate_tests::simulation::World;
use std::time::Duration;

/// A disk of this size has a reserve of 4 MiB.
const CAPACITY_BYTES: u64 = 40 << 20;
const FULL_BYTES: u64 = 1_900 << 10;
const EXHAUSTED_BYTES: u64 = 900 << 10;
/// Each node measures its disk within this time, and tells the others.
const MEASUREMENT_TIME: Duration = Duration::from_secs(3);

const SCHEMA: &[&str] = &[
    "CREATE EXTENSION vector",
    "CREATE TABLE t (id int PRIMARY KEY, tag int UNIQUE, wide text, v vector(2))",
    "CREATE INDEX ON t USING hnsw (v vector_l2_ops)",
    "CREATE TABLE follows (id int PRIMARY KEY, t int REFERENCES t ON DELETE CASCADE)",
    "CREATE TABLE forgets (id int PRIMARY KEY, t int REFERENCES t ON DELETE SET NULL)",
    "CREATE TABLE split (id int PRIMARY KEY, line text)",
    "ALTER TABLE split SPLIT AT VALUES (0)",
    "CREATE PUBLICATION everything FOR ALL TABLES",
    "INSERT INTO t SELECT g, g, repeat(md5(g::text), 400), '[1,2]' FROM generate_series(1, 6) g",
    "INSERT INTO follows SELECT id, id FROM t",
    "INSERT INTO forgets SELECT id, id FROM t",
];

/// Leaves so many bytes free on some disks, and waits until the nodes know it.
async fn leave_free(world: &World, disks: impl IntoIterator<Item = usize>, bytes: u64) {
    disks.into_iter().for_each(|at| world.disk(at).limit(CAPACITY_BYTES, bytes));
    tokio::time::sleep(MEASUREMENT_TIME).await;
}

async fn session_with_tables(node: &Node) -> Session {
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, SCHEMA).await;
    session
}

async fn assert_refused(session: &mut Session, sql: &str) -> String {
    let told = answer(session, sql).await;
    assert!(told.contains("ERROR 53100"), "{sql}: {told}");
    told
}

async fn end(world: &World) {
    assert!((0..world.len()).all(|at| !world.disk(at).enlarge()), "a disk has run out of space");
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn every_path_of_a_commit_is_refused_and_what_frees_space_is_not() {
    // A node that is the only voter commits by plain calls, and over several ranges atomically.
    for nodes in [1, 3] {
        let (world, node) = simulated_cluster(nodes).await;
        let mut session = session_with_tables(&node).await;
        run_all(&mut session, &["BEGIN", "INSERT INTO split VALUES (7)", "PREPARE TRANSACTION 'before'"]).await;
        leave_free(&world, 0..nodes, FULL_BYTES).await;
        for sql in [
            "INSERT INTO split VALUES (1)",
            "UPDATE t SET tag = -tag WHERE id = 1",
            "INSERT INTO split VALUES (-1), (1)",
            "SET commit_protocol = 'three_phase'; INSERT INTO split VALUES (-1), (1)",
            "BEGIN; INSERT INTO split VALUES (1); PREPARE TRANSACTION 'after'",
            "INSERT INTO split SELECT g, repeat('x', 4000) FROM generate_series(100, 500) g",
            "CREATE TABLE copied AS TABLE follows",
            "CREATE INDEX ON follows (t)",
        ] {
            assert_refused(&mut session, sql).await;
        }
        assert_eq!(node.metrics().await.get("quorate_writes_refused"), Some(1.0));
        run_all(
            &mut session,
            &[
                "SELECT * FROM t FOR UPDATE",
                "DELETE FROM t WHERE id = 1",
                "DELETE FROM t WHERE id IN (2, 3)",
                "NOTIFY listeners",
            ],
        )
        .await;

        leave_free(&world, 0..nodes, EXHAUSTED_BYTES).await;
        assert_refused(&mut session, "DELETE FROM follows").await;
        assert_refused(&mut session, "NOTIFY listeners").await;
        assert_refused(&mut session, "COMMENT ON TABLE t IS 'a role could repeat this without end'").await;
        run_all(
            &mut session,
            &[
                "COMMIT PREPARED 'before'",
                "SELECT quorate.set_cluster_setting('retention', '20s')",
                "TRUNCATE follows",
                "DROP TABLE t CASCADE",
            ],
        )
        .await;
        let left = "SELECT (SELECT count(*) FROM split) || ' ' || (SELECT count(t) FROM forgets)";
        assert_eq!(node.db().query_one::<String>(left, ()).await.unwrap(), "1 3");

        leave_free(&world, 0..nodes, CAPACITY_BYTES / 2).await;
        run_all(&mut session, &["INSERT INTO split VALUES (-1), (1)"]).await;
        assert_eq!(node.metrics().await.get("quorate_writes_refused"), Some(0.0));
        end(&world).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_minority_refuses_only_once_the_rest_is_no_majority() {
    let (world, node) = simulated_cluster(3).await;
    let mut session = session_with_tables(&node).await;
    leave_free(&world, [0], FULL_BYTES).await;
    run_all(&mut session, &["INSERT INTO split VALUES (1)"]).await;

    world.crash(2).await;
    wait_until("a refusal", async || answer(&mut session, "UPDATE split SET line = ''").await.contains("53100")).await;
    let refusal = node.db().batch("INSERT INTO split VALUES (2)").await.unwrap_err();
    assert_eq!(refusal.detail(), Some("The disk of node 1 is full."));
    end(&world).await;
}

#[tokio::test(start_paused = true)]
async fn a_large_commit_that_fills_the_disks_is_refused_midway_and_undone() {
    const LOAD: &str = "INSERT INTO split SELECT g, repeat(md5(g::text), 125) FROM generate_series(1, 3000) g";
    // Rows are written in place, but as intents beside a change of the catalog.
    for sql in [
        LOAD,
        &format!("BEGIN; CREATE TABLE other (); {LOAD}; COMMIT"),
        &format!("BEGIN; {LOAD}; PREPARE TRANSACTION 'p'"),
    ] {
        let (world, node) = simulated_cluster(3).await;
        let mut session = connect(node.gateway(), "postgres").await.unwrap();
        run_all(&mut session, &["CREATE TABLE split (id int PRIMARY KEY, line text)"]).await;
        // The reserve is 32 MiB, so 4 of the 12 MB fit.
        (0..3).for_each(|at| world.disk(at).limit(1 << 30, 20 << 20));
        tokio::time::sleep(MEASUREMENT_TIME).await;
        assert_refused(&mut session, sql).await;
        let left = "SELECT (SELECT count(*) FROM split) + (SELECT count(*) FROM pg_prepared_xacts)";
        assert_eq!(node.db().query_one::<i64>(left, ()).await.unwrap(), 0);
        end(&world).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_commit_is_refused_if_the_rows_that_it_replaces_do_not_fit() {
    let (world, node) = simulated_cluster(3).await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let load = "CREATE TABLE t AS SELECT g / 125 AS id, decode(string_agg(md5(g::text), ''), 'hex') AS line
        FROM generate_series(0, 124999) g GROUP BY 1";
    run_all(&mut session, &[load]).await;
    // The free space is set once all replicas have applied the load.
    tokio::time::sleep(MEASUREMENT_TIME).await;
    leave_free(&world, 0..3, FULL_BYTES).await;
    let told = assert_refused(&mut session, "DELETE FROM t").await;
    assert!(told.contains("former versions"), "{told}");
    run_all(&mut session, &["DELETE FROM t WHERE id < 200"]).await;
    end(&world).await;
}

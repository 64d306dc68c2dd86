//! A statement that runs before it has an S shows nothing that a fresh S would not.

use super::{Regions, Session, pinned};
use quorate_storage::ORACLE_RANGE;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// A session on the leaders' node and one on node 2, which has planned and run `warm`.
async fn sessions(regions: &Regions, schema: &str, warm: &str) -> (Session, Session) {
    let (mut near, mut far) = (regions.session(1).await, regions.session(2).await);
    near.run(schema).await;
    far.run("SELECT 1").await;
    far.run(warm).await;
    (near, far)
}

const TABLE: &str = "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2)";
const READ: &str = "SELECT v FROM t WHERE k = 1";

#[test]
fn a_plan_counts_only_with_the_catalog_of_its_s() {
    let after_swap = |bug, begin: &'static str| {
        pinned(bug, async |regions| {
            let (mut near, mut far) = sessions(regions, TABLE, READ).await;
            far.run(begin).await;
            // This changes no name or type, so it is not announced to other nodes.
            near.run("TRUNCATE t; INSERT INTO t VALUES (1, 7)").await;
            far.ask(READ).await
        })
    };
    for begin in ["SELECT 1", "BEGIN", "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT 1"] {
        assert_eq!(after_swap("", begin), "7", "{begin}");
    }
    assert_eq!(after_swap("plan-unconfirmed", "SELECT 1"), "1");
}

#[test]
fn a_statement_whose_first_request_goes_elsewhere_asks_the_oracle() {
    let after_update = |bug| {
        pinned("", async |regions| {
            regions.prefer("tier=data").await;
            let (mut near, mut far) = sessions(regions, TABLE, READ).await;
            regions.hand_over(4, 3).await;
            near.run("UPDATE t SET v = 5").await;
            far.run(READ).await;
            near.run("UPDATE t SET v = 6").await;
            quorate_storage::mutation::plant(bug);
            far.timed(READ).await
        })
    };
    assert_eq!(after_update(""), ("6".to_owned(), 2));
    assert_eq!(after_update("deferred-start-unfixed").0, "5");
}

#[test]
fn errors_and_results_without_a_read_wait_for_the_catalog_too() {
    pinned("", async |regions| {
        let schema =
            "CREATE TABLE t (k int PRIMARY KEY CONSTRAINT small CHECK (k < 10)); CREATE VIEW one AS SELECT 1 AS n";
        let (mut near, mut far) = sessions(regions, schema, "INSERT INTO t VALUES (1)").await;
        near.run("ALTER TABLE t DROP CONSTRAINT small").await;
        assert_eq!(far.ask("INSERT INTO t VALUES (11)").await, "");
        assert_eq!(far.ask("SELECT n FROM one").await, "1");
        near.run("CREATE OR REPLACE VIEW one AS SELECT 2 AS n").await;
        assert_eq!(far.ask("SELECT n FROM one").await, "2");
    });
}

#[test]
fn an_outdated_plan_leaves_no_side_effect_and_no_gap() {
    pinned("", async |regions| {
        let schema = "CREATE TABLE t (k serial PRIMARY KEY, v int); CREATE SEQUENCE s;
                      CREATE VIEW effect AS SELECT setval('s', 50) AS n";
        let insert = "INSERT INTO t (v) VALUES (0) RETURNING k";
        let (mut near, mut far) = sessions(regions, schema, insert).await;
        near.run("CREATE TABLE unrelated (k int)").await;
        assert_eq!(far.ask(insert).await, "2");
        assert_eq!(far.ask("SELECT n FROM effect").await, "50");
        near.run("SELECT setval('s', 7); CREATE OR REPLACE VIEW effect AS SELECT 0::int8 AS n").await;
        assert_eq!(far.ask("SELECT n FROM effect").await, "0");
        assert_eq!(near.ask("SELECT nextval('s')").await, "8");
    });
}

#[test]
fn each_statement_at_read_committed_has_its_own_s_and_a_cursor_keeps_its_own() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions, TABLE, READ).await;
        far.run("BEGIN ISOLATION LEVEL READ COMMITTED; DECLARE c CURSOR FOR SELECT v FROM t ORDER BY k").await;
        far.run(READ).await;
        for value in ["5", "6"] {
            near.run(&format!("UPDATE t SET v = {value}")).await;
            assert_eq!(far.timed(READ).await, (value.to_owned(), 1));
        }
        assert_eq!(far.ask("FETCH c").await, "1");
    });
}

#[test]
fn a_deposed_oracle_gives_no_s_to_a_gateway_that_has_voted_since() {
    let gives = |bug| {
        pinned(bug, async |regions| {
            let node = |at| regions.world.running(at).unwrap().0;
            let view = |at| node(at).store().view(ORACLE_RANGE).unwrap();
            regions.world.process(0).unwrap().pause();
            [2, 3].into_iter().for_each(|other| regions.cut(1, other, true));
            while view(1).term == view(0).term {
                sleep(Duration::from_millis(100)).await;
            }
            let replica = view(1).descriptor.replica_on(quorate_storage::NodeId(2)).unwrap().replica;
            let witness = quorate_txn::oracle::TermWitness { replica, term: view(1).term };
            let oracle = node(0).gateway().client.oracle().service().clone();
            let asking =
                timeout(Duration::from_secs(5), oracle.read_id_for_node(quorate_storage::NodeId(2), Some(witness)));
            asking.await.ok().flatten().is_some()
        })
    };
    assert_eq!(["witness-of-any-term", ""].map(gives), [true, false]);
}

#[test]
fn a_first_request_keeps_to_the_lock_timeout() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions, TABLE, READ).await;
        near.run("BEGIN; UPDATE t SET v = 5 WHERE k = 1; PREPARE TRANSACTION 'held'").await;
        // The first request is given up after five seconds, and sent again in the usual way.
        for (seconds, meanwhile) in [(2, "CREATE TABLE unrelated (k int)"), (7, "SELECT 1")] {
            far.run(&format!("SET lock_timeout = '{seconds}s'; SELECT v FROM t WHERE k = 2")).await;
            let unrelated = async {
                sleep(Duration::from_secs(1)).await;
                near.run(meanwhile).await;
            };
            let began = tokio::time::Instant::now();
            assert_eq!(tokio::join!(far.ask(READ), unrelated).0, "55P03");
            assert_eq!(began.elapsed().as_secs(), seconds);
        }
    });
}

#[test]
fn a_block_that_was_fetched_ahead_for_the_next_cycle_does_not_count() {
    pinned("", async |regions| {
        let mut near = regions.session(1).await;
        near.run("CREATE SEQUENCE s MAXVALUE 100 CYCLE").await;
        near.run("SELECT nextval('s') FROM generate_series(1, 90)").await;
        sleep(Duration::from_secs(1)).await;
        assert_eq!(near.ask("SELECT last_value FROM s").await, "90");
        near.run("ALTER SEQUENCE s INCREMENT 2").await;
        assert_eq!(near.ask("SELECT nextval('s')").await, "92");
    });
}

#[test]
fn a_burst_on_one_network_reserves_few_values_beyond_its_own() {
    super::play("", &["region=a"; 3], async |regions| {
        let (mut drawing, mut other) = (regions.session(1).await, regions.session(2).await);
        drawing.run("CREATE SEQUENCE s").await;
        drawing.run("SELECT nextval('s') FROM generate_series(1, 3000)").await;
        sleep(Duration::from_secs(1)).await;
        let next: u32 = other.ask("SELECT nextval('s')").await.parse().unwrap();
        assert!((3_001..12_000).contains(&next), "{next}");
    });
}

#[test]
fn setval_is_not_overtaken_by_a_block_that_was_fetched_ahead() {
    pinned("", async |regions| {
        let mut far = regions.session(2).await;
        for count in 315..330 {
            far.run(&format!("CREATE SEQUENCE s{count}")).await;
            far.run(&format!("SELECT setval('s{count}', max(nextval('s{count}'))) FROM generate_series(1, {count})"))
                .await;
            assert_eq!(far.ask(&format!("SELECT nextval('s{count}')")).await, (count + 1).to_string());
        }
    });
}

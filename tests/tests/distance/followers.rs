//! Reads from the gateway's own replica.

use super::{Regions, Session, pinned};
use std::time::Duration;
use tokio::time::sleep;

const READ: &str = "SELECT v FROM t WHERE k = 1";
const OTHER: &str = "SELECT v FROM t WHERE k = 2";

async fn sessions(regions: &Regions) -> (Session, Session) {
    let (mut near, mut far) = (regions.session(1).await, regions.session(2).await);
    near.run("CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2)").await;
    far.run("SELECT 1").await;
    far.run(READ).await;
    (near, far)
}

#[test]
fn a_block_reads_nearby_what_was_committed_just_before() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        near.run("UPDATE t SET v = 5").await;
        far.run("BEGIN").await;
        assert_eq!(far.timed(READ).await, ("5".to_owned(), 1));
        near.run("UPDATE t SET v = 6").await;
        assert_eq!(far.timed(OTHER).await, ("5".to_owned(), 0));
        far.run("INSERT INTO t VALUES (3, 3)").await;
        assert_eq!(far.ask("COMMIT").await, "40001", "local reads are validated like any others");
    });
}

#[test]
fn a_replica_that_lags_leaves_the_read_to_its_leader() {
    let read = |bug| {
        pinned(bug, async |regions| {
            let (mut near, mut far) = sessions(regions).await;
            let until = tokio::time::Instant::now() + Duration::from_millis(900);
            regions.world.disk(1).set(|trouble| trouble.stalls_until = Some(until));
            near.run("UPDATE t SET v = 5").await;
            far.run(&format!("BEGIN; {READ}")).await;
            far.ask(OTHER).await
        })
    };
    assert_eq!(["follower-reads-early", ""].map(read), ["2", "5"]);
}

#[test]
fn a_write_in_flight_is_read_at_the_leader() {
    let read = |bug| {
        pinned(bug, async |regions| {
            let (mut near, mut far) = sessions(regions).await;
            near.run("BEGIN; UPDATE t SET v = 5 WHERE k = 2").await;
            far.run("BEGIN").await;
            // The commit draws its ID at once, and is applied a round trip later. The closed timestamp falls in between.
            let (_, first) = tokio::join!(near.run("COMMIT"), far.ask(READ));
            assert_eq!(first, "1");
            far.ask(OTHER).await
        })
    };
    assert_eq!(["busy-keys-unlisted", ""].map(read), ["2", "5"]);
}

#[test]
fn no_commit_lands_below_a_closed_timestamp() {
    let sum = |bug| {
        pinned(bug, async |regions| {
            let (mut near, mut far) = sessions(regions).await;
            near.run("INSERT INTO t VALUES (3, 3), (10, 0); ALTER TABLE t SPLIT AT VALUES (10)").await;
            let mut writer = regions.session(3).await;
            sleep(Duration::from_secs(3)).await;
            writer.run("BEGIN; SELECT v FROM t WHERE k = 10; UPDATE t SET v = v + 1 WHERE k IN (2, 3)").await;
            far.run(READ).await;
            far.run("BEGIN").await;
            // The writer draws its ID, and needs two more round trips to refresh its read and to reach the leader.
            let reader = async {
                sleep(Duration::from_millis(10)).await;
                far.run(READ).await;
                far.ask(OTHER).await
            };
            let (_, second) = tokio::join!(writer.run("COMMIT"), reader);
            sleep(Duration::from_secs(1)).await;
            [second, far.ask("SELECT v FROM t WHERE k = 3").await]
        })
    };
    assert_eq!(["range-unclosed", ""].map(sum), [["2", "4"], ["2", "3"]]);
}

#[test]
fn stale_reads_are_local_and_no_older_than_asked() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        far.run("SET max_staleness = '2s'").await;
        far.run(READ).await;
        for value in 10..15 {
            near.run(&format!("UPDATE t SET v = {value}")).await;
            sleep(Duration::from_millis(700)).await;
            assert_eq!(far.timed(READ).await, (value.to_string(), 0));
        }
        far.run("SET max_staleness = '10ms'").await;
        near.run("UPDATE t SET v = 20").await;
        assert_eq!(far.ask(READ).await, "20");
        far.run("SET max_staleness = '2s'").await;
        assert_eq!(far.ask("SELECT pg_notify('c', '')").await, "", "a query with side effects runs at a fresh S");
    });
}

#[test]
fn a_session_reads_its_own_writes_however_stale_it_allows() {
    let read = |bug| {
        pinned(bug, async |regions| {
            let (_, mut far) = sessions(regions).await;
            far.run("SET max_staleness = '1min'").await;
            far.run(READ).await;
            sleep(Duration::from_millis(1100)).await;
            far.run("UPDATE t SET v = 5 WHERE k = 1").await;
            far.ask(READ).await
        })
    };
    assert_eq!(["stale-below-session", ""].map(read), ["1", "5"]);
}

#[test]
fn a_stale_read_follows_locks_and_prepared_commits() {
    let reads = |bug| {
        pinned(bug, async |regions| {
            let (mut near, mut far) = sessions(regions).await;
            far.run("SET max_staleness = '1min'").await;
            far.run(READ).await;
            // Over a longer distance, a lock or a commit takes longer than a renewal.
            regions.lay(super::THREE_REGIONS, quorate_tests::simulation::NetworkPath::of(10));
            let mut has_missed = [false; 2];
            // The pauses cover the period in which the stale S is renewed.
            for pause in (700..1200).step_by(70) {
                near.run("BEGIN; SELECT pg_advisory_xact_lock(1); UPDATE t SET v = 5").await;
                let holder = async {
                    sleep(Duration::from_millis(pause)).await;
                    near.run("COMMIT").await;
                };
                tokio::join!(far.run("SELECT pg_advisory_lock(1)"), holder);
                has_missed[0] |= far.ask(READ).await != "5";
                far.run("SELECT pg_advisory_unlock(1)").await;
                far.run("BEGIN; UPDATE t SET v = 6 WHERE k = 1").await;
                sleep(Duration::from_millis(pause)).await;
                far.run("PREPARE TRANSACTION 'p'").await;
                far.run("COMMIT PREPARED 'p'").await;
                has_missed[1] |= far.ask(READ).await != "6";
            }
            has_missed
        })
    };
    assert_eq!(reads(""), [false; 2]);
    assert_ne!(reads("stale-after-lock"), [false; 2]);
}

#[test]
fn rights_are_never_stale() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        near.run("CREATE ROLE reader; GRANT SELECT ON t TO reader").await;
        far.run("SET ROLE reader; SET max_staleness = '1min'").await;
        far.run(READ).await;
        sleep(Duration::from_millis(1100)).await;
        near.run("REVOKE SELECT ON t FROM reader").await;
        assert_eq!(far.ask(READ).await, "42501");
        near.run("GRANT SELECT ON t TO reader").await;
        assert_eq!(far.ask(READ).await, "1");
        [1, 3].into_iter().for_each(|other| regions.cut(2, other, true));
        sleep(Duration::from_secs(1)).await;
        assert_eq!(far.ask(READ).await, "58C00", "a node that is cut off could miss a REVOKE");
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_replica_does_not_read_what_is_collected() {
    let read = |bug| {
        pinned(bug, async |regions| {
            let (mut near, mut far) = sessions(regions).await;
            let before = near.ask("SELECT quorate.last_commit_id()").await;
            near.run("UPDATE t SET v = 5").await;
            far.run(&format!("BEGIN; {READ}; COMMIT")).await;
            let client = |at| regions.world.running(at).unwrap().0.gateway().client.clone();
            let mut old = client(1).begin_as_of(quorate_txn::TxnId(before.parse().unwrap())).await.unwrap();
            // A first read finds the replica whole, and the node remembers that.
            let mut early = client(1).begin_as_of(old.read_id()).await.unwrap();
            let rows = quorate_storage::Span::new([quorate_storage::keys::USER_PREFIX], [0xff]);
            early.expect_many_reads();
            early.scan(quorate_txn::Scan::all(rows.clone())).await.unwrap();
            drop(early);
            (0..3).for_each(|at| regions.world.running(at).unwrap().0.retain(Some(Duration::from_millis(300))));
            // Leaders spare the versions of a gateway's transactions until it has been silent for a while.
            regions.world.network().set(2, 1, |weather| weather.cut = true);
            for _ in 0..40 {
                near.run("UPDATE t SET v = v + 1").await;
                sleep(Duration::from_millis(500)).await;
            }
            regions.world.network().heal();
            old.expect_many_reads();
            old.scan(quorate_txn::Scan::all(rows)).await.is_ok()
        })
    };
    assert_eq!(["follower-reads-collected", "local-change-unannounced", ""].map(read), [true, true, false]);
}

#[test]
fn a_stale_read_sees_the_commit_that_has_notified_its_session() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        far.run("SET max_staleness = '5s'; LISTEN changed").await;
        for value in 10..15 {
            far.run(READ).await;
            near.run(&format!("UPDATE t SET v = {value}; NOTIFY changed")).await;
            sleep(Duration::from_millis(200)).await;
            assert_eq!(far.ask(READ).await, value.to_string());
        }
    });
}

#[test]
fn staleness_fails_no_statement_that_does_more_than_read() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        near.run(
            "CREATE FUNCTION bump() RETURNS int LANGUAGE sql AS 'UPDATE t SET v = v + 1 WHERE k = 1 RETURNING v';
             CREATE FUNCTION hidden() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN bump(); END'",
        )
        .await;
        far.run("SET max_staleness = '5s'").await;
        for round in 1..4 {
            near.run("UPDATE t SET v = v + 1 WHERE k = 1").await;
            assert_eq!(far.ask("SELECT hidden()").await, (1 + 2 * round).to_string());
            far.run("SELECT CASE g WHEN 20000 THEN pg_try_advisory_xact_lock(1) END FROM generate_series(1, 20000) g")
                .await;
        }
    });
}

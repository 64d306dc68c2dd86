//! Advisory and table locks, while leaders and holders fail.

use super::{Session, scene};
use quorate_tests::simulation::World;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

#[test]
fn a_lock_of_a_session_outlives_the_leader_that_granted_it() {
    let play = async |world: &Arc<World>, mut holder: Session, mut other: Session| {
        holder.run("SELECT pg_advisory_lock(1)").await;
        other.run("SET lock_timeout = '30s'").await;
        let crash = async {
            sleep(Duration::from_secs(1)).await;
            world.crash(0).await;
        };
        let (waited, ()) = tokio::join!(other.code("SELECT pg_advisory_lock(1)"), crash);
        holder.run("UPDATE t SET n = 1").await;
        assert_eq!(holder.number("pg_advisory_unlock(1)").await, 1);
        assert_eq!(other.number("pg_try_advisory_lock(1)").await, 1);
        waited
    };
    assert_eq!(["lock-rows-unread", ""].map(|bug| scene(bug, play)), ["", "55P03"]);
}

#[test]
fn a_holder_that_is_paused_past_the_takeover_cannot_commit() {
    let play = async |world: &Arc<World>, mut holder: Session, mut other: Session| {
        holder.run("SELECT pg_advisory_lock(1)").await;
        // Without a key the insert locks no row, whose loss would refuse the commit too.
        holder.run("CREATE TABLE log (n INT)").await;
        holder.run("BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO log VALUES (1)").await;
        let process = world.process(1).unwrap();
        process.pause();
        other.run("SELECT pg_advisory_lock(1)").await;
        process.resume();
        let commit = holder.code("COMMIT").await;
        sleep(Duration::from_secs(5)).await;
        assert_eq!(holder.code("SELECT 1").await, "57P01");
        commit
    };
    assert_eq!(["named-locks-unasked", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}

#[test]
fn a_deadlock_between_an_advisory_lock_and_a_row_is_found() {
    scene("", async |_, mut one, mut other| {
        one.run("SELECT pg_advisory_lock(1)").await;
        one.run("BEGIN; SELECT 1").await;
        other.run("BEGIN; UPDATE t SET n = 1").await;
        let codes = tokio::join!(one.code("UPDATE t SET n = 2"), other.code("SELECT pg_advisory_lock(1)"));
        assert_eq!(codes, (String::new(), "40P01".to_owned()));
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_deadlock_of_two_upgrades_is_found_after_their_locks_were_lost() {
    let play = async |world: &Arc<World>, mut late: Session, mut early: Session| {
        for session in [&mut early, &mut late] {
            session.run("SELECT pg_advisory_lock_shared(1); SET lock_timeout = '60s'").await;
        }
        let upgrade = async |session: &mut Session| {
            let code = session.code("SELECT pg_advisory_xact_lock(1)").await;
            session.run("SELECT pg_advisory_unlock_all()").await;
            code
        };
        // One session has locked the name again at the new leader when the other one asks for more.
        let paused = world.process(2).unwrap();
        paused.pause();
        world.crash(0).await;
        world.start(0).await.unwrap();
        sleep(Duration::from_secs(8)).await;
        paused.resume();
        let later = async {
            sleep(Duration::from_secs(5)).await;
            upgrade(&mut late).await
        };
        let codes: [String; 2] = tokio::join!(upgrade(&mut early), later).into();
        codes.iter().any(|code| code == "40P01")
    };
    assert_eq!(["upgrade-unmended", ""].map(|bug| scene(bug, play)), [false, true]);
}

#[test]
fn a_table_lock_waits_for_writers_of_other_nodes_and_holds_off_those_that_start_later() {
    scene("", async |world, mut locker, mut writer| {
        writer.run("BEGIN; INSERT INTO t (n) VALUES (1)").await;
        let commit = async {
            sleep(Duration::from_secs(1)).await;
            writer.run("COMMIT").await;
        };
        tokio::join!(locker.run("BEGIN; LOCK TABLE t IN SHARE MODE"), commit);
        assert_eq!(locker.number("SELECT count(*) FROM t").await, 2);
        world.crash(2).await;
        world.start(2).await.unwrap();
        let mut writer = Session::on(world, 2).await;
        writer.run("SET lock_timeout = '1s'").await;
        assert_eq!(writer.code("DELETE FROM t").await, "55P03");
        assert_eq!(writer.number("SELECT count(*) FROM t").await, 2);
        locker.run("COMMIT").await;
        writer.run("DELETE FROM t").await;
    });
}

#[test]
fn a_table_lock_that_a_node_has_missed_keeps_its_holder_from_committing() {
    scene("", async |world, mut locker, mut writer| {
        writer.run("SELECT * FROM t").await;
        for (from, to) in [(2, 3), (3, 2)] {
            world.network().set(from, to, |weather| weather.cut = true);
        }
        locker.run("BEGIN ISOLATION LEVEL READ COMMITTED; LOCK TABLE t").await;
        locker.run("INSERT INTO t (n) SELECT max(n) + 1 FROM t").await;
        writer.run("INSERT INTO t (n) SELECT max(n) + 1 FROM t").await;
        assert_eq!(locker.code("COMMIT").await, "40001");
    });
}

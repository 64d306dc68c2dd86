//! Row locks outlive the crash of their leader, unless a rival may have had them.

use super::{READ_COMMITTED, Session, scene};
use futures::future::join_all;
use quorate_tests::simulation::World;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

const ELECTION: Duration = Duration::from_secs(5);
const LOCK: &str = "SELECT FROM t WHERE id = 1 FOR UPDATE";

/// Leaves the rows of `t` below 100 in a range of their own.
const SCHEMA: &str = "
    INSERT INTO t SELECT n, 0 FROM generate_series(2, 40) n UNION ALL SELECT n, 0 FROM generate_series(100, 110) n;
    CREATE TABLE bill (number int);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES t, code int UNIQUE)";

async fn set_up(session: &mut Session) {
    session.run(SCHEMA).await;
    session.run("ALTER TABLE t SPLIT AT VALUES (100)").await;
}

/// Takes the next number of a bill under the lock of a row in another range, which is never written.
async fn issue_bill(session: &mut Session) {
    session.run(&format!("{READ_COMMITTED}; {LOCK}")).await;
    session.run("INSERT INTO bill SELECT count(*) + 1 FROM bill").await;
}

/// The index of the node that leads the first rows of `t`.
async fn leader(session: &mut Session) -> usize {
    session.number("SELECT lease_holder - 1 FROM quorate.ranges WHERE range_id = 4").await as usize
}

async fn hand_over(world: &World, session: &mut Session, to: usize) {
    while leader(session).await != to {
        world.running(leader(session).await).unwrap().0.hand_over(4, to as u64 + 1).await;
        sleep(Duration::from_millis(200)).await;
    }
}

#[test]
fn holders_without_rivals_commit() {
    // The statements before the crash and after it, at READ COMMITTED unless they say otherwise.
    const HOLDERS: [(&str, &str); 16] = [
        ("UPDATE t SET n = 1 WHERE id = 1", "COMMIT"),
        ("DELETE FROM t WHERE id = 2", "COMMIT"),
        ("SELECT FROM t WHERE id = 3 FOR UPDATE", "COMMIT"),
        ("UPDATE t SET n = 1 WHERE id = 4", "UPDATE t SET n = 1 WHERE id = 5; COMMIT"),
        ("UPDATE t SET n = 1 WHERE id IN (6, 100)", "COMMIT"),
        ("UPDATE t SET n = 1 WHERE id IN (7, 101)", "UPDATE t SET n = 1 WHERE id IN (8, 102); COMMIT"),
        ("SELECT FROM t WHERE id = 9 FOR SHARE; UPDATE t SET n = 1 WHERE id = 103", "COMMIT"),
        ("SELECT FROM t WHERE id = 9 FOR SHARE; UPDATE t SET n = 1 WHERE id IN (10, 104)", "COMMIT"),
        ("INSERT INTO child VALUES (1, 11, 1)", "COMMIT"),
        ("INSERT INTO child VALUES (2, 11, 2)", "INSERT INTO child VALUES (3, 11, 3); COMMIT"),
        ("UPDATE t SET n = 1 WHERE id BETWEEN 12 AND 15", "UPDATE t SET n = 1 WHERE id BETWEEN 16 AND 19; COMMIT"),
        ("SELECT FROM t WHERE id IN (1, 20) FOR UPDATE SKIP LOCKED", "UPDATE t SET n = 1 WHERE id = 20; COMMIT"),
        ("SAVEPOINT s; SELECT FROM t WHERE id = 21 FOR UPDATE; ROLLBACK TO s", "COMMIT"),
        ("UPDATE t SET n = 1 WHERE id IN (21, 105)", "PREPARE TRANSACTION 'p'"),
        ("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; UPDATE t SET n = 1 WHERE id = 22", "COMMIT"),
        ("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; UPDATE t SET n = 1 WHERE id = 23", "COMMIT"),
    ];
    for pause in [Duration::ZERO, ELECTION] {
        scene("", async |world, mut admin, _| {
            set_up(&mut admin).await;
            let mut holders = Vec::new();
            for (at, (before, after)) in HOLDERS.into_iter().enumerate() {
                let mut holder = Session::on(world, 1 + at % 2).await;
                holder.run(&format!("{READ_COMMITTED}; {before}")).await;
                holders.push(async move { (before, holder.code(after).await) });
            }
            world.crash(0).await;
            sleep(pause).await;
            let mut failed = join_all(holders).await;
            failed.retain(|(_, code)| !code.is_empty());
            assert_eq!(failed, [], "after {pause:?}");
            admin.run("COMMIT PREPARED 'p'").await;
            assert_eq!(admin.number("SELECT sum(n) FROM t").await, 25);
            admin.run("SET lock_timeout = '1s'; SELECT FROM t FOR UPDATE").await;
        });
    }
}

#[test]
fn a_rival_at_the_new_leader_ends_the_claim() {
    let play = async |world: &Arc<World>, mut holder: Session, mut rival: Session| {
        set_up(&mut holder).await;
        issue_bill(&mut holder).await;
        world.crash(0).await;
        issue_bill(&mut rival).await;
        rival.run("COMMIT").await;
        holder.code("COMMIT").await
    };
    assert_eq!(["claim-ignores-rivals", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}

#[test]
fn a_holder_that_the_old_leader_has_given_up_cannot_reclaim() {
    let play = async |world: &Arc<World>, mut holder: Session, mut rival: Session| {
        set_up(&mut holder).await;
        let mut bystander = Session::on(world, 2).await;
        bystander.run(&format!("{READ_COMMITTED}; UPDATE t SET n = 1 WHERE id = 2")).await;
        issue_bill(&mut holder).await;
        let silent = world.process(1).unwrap();
        silent.pause();
        issue_bill(&mut rival).await;
        rival.run("COMMIT").await;
        silent.resume();
        world.crash(0).await;
        bystander.run("COMMIT").await;
        holder.code("COMMIT").await
    };
    assert_eq!(["revocation-unlogged", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}

#[test]
fn locks_outlive_a_second_crash_only_if_they_were_reclaimed_in_between() {
    scene("", async |world, mut admin, _| {
        set_up(&mut admin).await;
        let mut holders = Vec::new();
        for id in 1..=3 {
            let mut holder = Session::on(world, 1).await;
            holder.run(&format!("{READ_COMMITTED}; SELECT FROM t WHERE id = {id} FOR UPDATE")).await;
            holders.push(holder);
        }
        let [idle, active, prepared] = holders.as_mut_slice() else { unreachable!() };
        world.crash(0).await;
        sleep(ELECTION).await;
        world.start(0).await.unwrap();
        hand_over(world, &mut admin, 0).await;
        active.run("UPDATE t SET n = 1 WHERE id = 4").await;
        prepared.run("PREPARE TRANSACTION 'p'").await;
        assert_eq!(admin.code("SELECT FROM t WHERE id = 2 FOR SHARE NOWAIT").await, "55P03");
        assert_eq!(leader(&mut admin).await, 0);
        world.crash(0).await;
        assert_eq!([idle.code("COMMIT").await, active.code("COMMIT").await], ["40001", ""]);
        assert_eq!(admin.code("SELECT FROM t WHERE id = 3 FOR SHARE NOWAIT").await, "55P03");
    });
}

#[test]
fn splits_and_hand_overs_around_a_crash_keep_claims_and_rivals() {
    scene("", async |world, mut admin, mut rival| {
        set_up(&mut admin).await;
        let mut holders = Vec::new();
        for ids in ["1, 31", "2, 12, 32", "3, 13", "4, 34"] {
            let mut holder = Session::on(world, 1).await;
            holder.run(&format!("{READ_COMMITTED}; SELECT FROM t WHERE id IN ({ids}) FOR UPDATE")).await;
            holders.push(holder);
        }
        hand_over(world, &mut admin, 2).await;
        hand_over(world, &mut admin, 0).await;
        admin.run("ALTER TABLE t SPLIT AT VALUES (30)").await;
        sleep(Duration::from_secs(1)).await;
        world.crash(0).await;
        sleep(ELECTION).await;
        rival.run("SELECT FROM t WHERE id IN (13, 34) FOR UPDATE").await;
        admin.run("ALTER TABLE t SPLIT AT VALUES (10)").await;
        let other = 3 - leader(&mut admin).await;
        hand_over(world, &mut admin, other).await;
        let mut codes = Vec::new();
        for mut holder in holders {
            codes.push(holder.code("UPDATE t SET n = n + 1 WHERE id = 5; COMMIT").await);
        }
        assert_eq!(codes, ["", "", "40001", "40001"]);
    });
}

#[test]
fn a_holder_on_the_deposed_leader_reclaims_too() {
    scene("", async |world, mut admin, _| {
        set_up(&mut admin).await;
        let mut holder = Session::on(world, 0).await;
        issue_bill(&mut holder).await;
        let deposed = world.process(0).unwrap();
        deposed.pause();
        admin.run("UPDATE t SET n = 1 WHERE id = 2").await;
        deposed.resume();
        holder.run("UPDATE t SET n = 1 WHERE id = 3; COMMIT").await;
    });
}

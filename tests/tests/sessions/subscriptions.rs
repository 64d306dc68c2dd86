//! Subscriptions whose node is cut off while it commits, or has too little memory.

use super::{Session, scene};
use quorate_bench::target::Target;
use quorate_tests::simulation::WorldTarget;
use std::time::Duration;
use tokio::time::sleep;

/// Random faults seldom leave a job its owner for as long as a commit needs to become unknown.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_subscription_applies_a_commit_of_unknown_outcome_once() {
    // The rows of the copy when the cluster is back but the source is not, and at the end.
    let copies = |bug, takes_effect: bool| {
        scene(bug, async |world, mut source, _| {
            let copy_on = async |node| Session(WorldTarget::new(world.clone()).connect_to(node, "copy").await.unwrap());
            let cut = |one, other, is_cut| {
                world.network().set(one, other, |weather| weather.cut = is_cut);
                world.network().set(other, one, |weather| weather.cut = is_cut);
            };
            source.run("CREATE DATABASE copy").await;
            source.run("CREATE TABLE log (n INT); CREATE PUBLICATION p FOR TABLE log").await;
            let mut copy = copy_on(0).await;
            let slow = "CREATE TABLE log (n INT);
                CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1); RETURN NULL; END';
                CREATE TRIGGER linger AFTER INSERT ON log FOR EACH ROW EXECUTE FUNCTION linger();
                ALTER TABLE log ENABLE ALWAYS TRIGGER linger";
            copy.run(slow).await;
            copy.run("CREATE SUBSCRIPTION s CONNECTION 'host=n3 user=root dbname=postgres' PUBLICATION p").await;
            sleep(Duration::from_secs(3)).await;

            // The job runs on the first node, whose log alone gets the commit.
            source.run("INSERT INTO log VALUES (1)").await;
            sleep(Duration::from_millis(900)).await;
            for (one, other) in [(1, 2), (1, 3), (2, 3)] {
                cut(one, other, true);
            }
            sleep(Duration::from_secs(20)).await;
            // A node that has restarted does not know how long the job has been silent, and leaves it alone.
            world.crash(1).await;
            if takes_effect {
                cut(1, 2, false);
                world.start(1).await.unwrap();
            } else {
                world.crash(2).await;
                cut(2, 3, false);
                tokio::try_join!(world.start(1), world.start(2)).unwrap();
            }
            sleep(Duration::from_secs(15)).await;
            let (mut copy, count) = (copy_on(1).await, |n| format!("SELECT count(*) FROM log WHERE n = {n}"));
            let early = copy.number(&count(1)).await;

            world.network().heal();
            Session::on(world, 1).await.run("INSERT INTO log VALUES (2)").await;
            for _ in 0..120 {
                if copy.number(&count(2)).await > 0 {
                    return [early, copy.number(&count(1)).await];
                }
                sleep(Duration::from_secs(1)).await;
            }
            panic!("the subscription does not go on");
        })
    };
    assert_eq!(copies("subscription-retries-unknown", true), [2, 2]);
    assert_eq!([copies("", true), copies("", false)], [[1, 1], [0, 1]]);
}

#[test]
fn a_first_copy_that_keeps_lacking_memory_stops_until_it_is_enabled() {
    scene("", async |world, mut source, _| {
        source.run("CREATE DATABASE copy").await;
        source.run("CREATE PUBLICATION p FOR TABLE t").await;
        let mut copy = Session(WorldTarget::new(world.clone()).connect_to(0, "copy").await.unwrap());
        let greedy = "CREATE TABLE t (id INT PRIMARY KEY, n INT);
            CREATE FUNCTION greedy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE out_of_memory; END';
            CREATE TRIGGER greedy AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION greedy();
            ALTER TABLE t ENABLE ALWAYS TRIGGER greedy";
        copy.run(greedy).await;
        copy.run("CREATE SUBSCRIPTION s CONNECTION 'host=n3 user=root dbname=postgres' PUBLICATION p").await;
        let stopped = "SELECT count(*) FROM quorate.subscriptions WHERE state = 'stopped' AND sqlstate = '53200'";
        for expected in [0, 1] {
            sleep(Duration::from_secs(21)).await;
            assert_eq!(copy.number(stopped).await, expected);
        }
        copy.run("DROP TRIGGER greedy ON t").await;
        copy.run("ALTER SUBSCRIPTION s ENABLE").await;
        sleep(Duration::from_secs(3)).await;
        assert_eq!(copy.number("SELECT count(*) FROM t").await, 1);
    });
}

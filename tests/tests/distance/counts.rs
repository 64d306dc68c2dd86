//! No statement takes more round trips than the manual says.

use super::{THREE_REGIONS, pinned, play, trips};
use quorate_bench::distance::{self, CASES, LeaderLayout};
use std::time::Duration;
use tokio::time::{Instant, sleep};

#[test]
#[ignore = "slow: .ci/run runs it"]
fn statements_take_no_more_round_trips_than_their_aims() {
    let counts = play("", THREE_REGIONS, async |regions| {
        regions.prefer("tier=data").await;
        let (mut near, mut far) = (regions.session(1).await, regions.session(2).await);
        distance::load(near.0.as_mut()).await.unwrap();
        let (mut counts, mut numbers, mut layout) = (Vec::new(), 0, LeaderLayout::Together);
        for case in CASES {
            if std::mem::replace(&mut layout, case.layout) != case.layout {
                for range in distance::split_tables_for_spread(near.0.as_mut()).await.unwrap() {
                    regions.hand_over(range, 3).await;
                }
                sleep(Duration::from_secs(2)).await;
            }
            let time = case.measure(far.0.as_mut(), &mut numbers).await.unwrap();
            let count = trips(time);
            println!("{:40} {count:4} of {:3} {time:?}", case.name, case.aim);
            counts.push((case.name, count, case.aim));
        }
        assert_eq!(regions.leaders(), [1; 4]);
        counts
    });
    assert_eq!(Vec::from_iter(counts.into_iter().filter(|(_, count, aim)| count > aim)), []);
}

#[test]
fn a_read_after_another_nodes_ddl_takes_three_round_trips() {
    pinned("", async |regions| {
        let (mut near, mut far) = (regions.session(1).await, regions.session(2).await);
        near.run("CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1)").await;
        far.run("SELECT k FROM t WHERE k = 1").await;
        for number in 0..5 {
            near.run(&format!("CREATE TEMP TABLE t{number} (k int)")).await;
            let (row, trips) = far.timed("SELECT k FROM t WHERE k = 1").await;
            assert!(row == "1" && trips <= 3, "{row} after {trips}");
        }
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_crowd_inserts_with_a_sequence_almost_as_fast_as_with_keys_of_its_own() {
    let rate = |key: &'static str| {
        pinned("", async |regions| {
            regions.session(1).await.run("CREATE TABLE t (k bigserial PRIMARY KEY)").await;
            let (end, mut clients) = (Instant::now() + Duration::from_secs(5), tokio::task::JoinSet::new());
            for client in 0..24 {
                let mut session = regions.session(client % 3 + 1).await;
                clients.spawn(async move {
                    let mut count = 0;
                    while Instant::now() < end {
                        let first = (client * 10_000 + count) * 20;
                        session
                            .run(&format!("INSERT INTO t SELECT {key} FROM generate_series({first}, {first} + 19) g"))
                            .await;
                        count += 1;
                    }
                    count
                });
            }
            let counts = clients.join_all().await;
            (counts.iter().sum::<usize>(), counts.into_iter().min().unwrap())
        })
    };
    let (own, serial) = (rate("g"), rate("nextval('t_k_seq')"));
    println!("statements of all clients and of the slowest: {own:?} with own keys, {serial:?} with a sequence");
    assert!(serial.0 * 100 >= own.0 * 85 && serial.1 * 100 >= own.1 * 70, "{serial:?} of {own:?}");
}

#[test]
fn objects_that_nodes_make_in_turn_get_ascending_ids() {
    pinned("", async |regions| {
        let mut sessions = [regions.session(2).await, regions.session(3).await];
        for number in 0..6 {
            sessions[number / 2 % 2].run(&format!("CREATE TABLE t{number} (k serial PRIMARY KEY)")).await;
        }
        let names = "SELECT string_agg(relname, ' ' ORDER BY oid) FROM pg_class WHERE relname ~ '^t[0-9]$'";
        assert_eq!(sessions[1].ask(names).await, "t0 t1 t2 t3 t4 t5");
    });
}

#[test]
fn nodes_that_make_tables_at_once_all_succeed() {
    pinned("", async |regions| {
        let mut clients = tokio::task::JoinSet::new();
        for client in 0..6 {
            let mut session = regions.session(client % 3 + 1).await;
            let rows = if client % 2 == 0 { "(k int)" } else { "AS SELECT 1 AS k" };
            clients.spawn(async move {
                for number in 0..5 {
                    session.run(&format!("CREATE TABLE t{client}_{number} {rows}")).await;
                }
            });
        }
        clients.join_all().await;
        assert_eq!(
            regions.session(2).await.ask("SELECT count(*) FROM pg_tables WHERE schemaname = 'public'").await,
            "30"
        );
    });
}

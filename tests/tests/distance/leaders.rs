//! Leaders go where their clients are, or where the operator wants them, and do not wander.

use super::{Regions, Session, THREE_REGIONS, play};
use std::time::Duration;
use tokio::time::{Instant, sleep};

const TWO_NEAR: &[&str] = &["region=a,zone=1", "region=a,zone=2", "region=b,zone=1"];

async fn with_table(regions: &Regions) {
    regions.session(1).await.run("CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)").await;
}

/// Lets each session run `sql` five times a second at most. Returns the leaders after each of so many seconds.
async fn work(regions: &Regions, sessions: &mut [Session], sql: &str, seconds: u64) -> Vec<[usize; 4]> {
    let (began, mut seen) = (Instant::now(), Vec::new());
    while (seen.len() as u64) < seconds {
        futures::future::join_all(sessions.iter_mut().map(|session| session.run(sql))).await;
        sleep(Duration::from_millis(200)).await;
        seen.resize(began.elapsed().as_secs() as usize, regions.leaders());
    }
    seen
}

const READ: &str = "SELECT v FROM t WHERE k = 1";

#[test]
fn the_data_reaches_a_single_client_in_ten_seconds_and_the_oracle_in_thirty() {
    play("", THREE_REGIONS, async |regions| {
        with_table(regions).await;
        let seen = work(regions, &mut [regions.session(2).await], "UPDATE t SET v = v + 1", 40).await;
        assert_eq!((seen[9][3], seen[29][1], seen[39]), (2, 2, [2; 4]), "{seen:?}");
    });
}

#[test]
fn a_far_node_without_clients_leads_nothing() {
    play("", TWO_NEAR, async |regions| {
        with_table(regions).await;
        let splits = (1..=12).map(|key| format!("({key}00)")).collect::<Vec<_>>().join(", ");
        regions.session(1).await.run(&format!("ALTER TABLE t SPLIT AT VALUES {splits}")).await;
        for range in 1..=6 {
            regions.hand_over(range, 3).await;
        }
        let mut sessions = [regions.session(1).await, regions.session(2).await];
        for _ in 0..2 {
            work(regions, &mut sessions, READ, 30).await;
            let leaders = Vec::from_iter((1..=16).map(|range| regions.leader(range)));
            assert!(!leaders.contains(&Some(3)), "{leaders:?}");
            assert!(leaders.contains(&Some(1)) && leaders.contains(&Some(2)), "near nodes share: {leaders:?}");
        }
    });
}

#[test]
fn sessions_count_and_not_their_requests() {
    play("", THREE_REGIONS, async |regions| {
        with_table(regions).await;
        // The session that made the table counts for ten seconds.
        sleep(Duration::from_secs(12)).await;
        let mut near = regions.session(1).await;
        let busy = tokio::spawn(async move {
            loop {
                near.run(READ).await;
                sleep(Duration::from_millis(5)).await;
            }
        });
        let mut far = [regions.session(3).await, regions.session(3).await, regions.session(3).await];
        let seen = work(regions, &mut far, READ, 45).await;
        busy.abort();
        assert!(seen[25..].iter().all(|leaders| leaders[3] != 1), "{seen:?}");
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn clients_that_take_turns_move_a_leader_ever_more_rarely() {
    play("", THREE_REGIONS, async |regions| {
        with_table(regions).await;
        let mut seen = Vec::new();
        for turn in 0..16 {
            seen.extend(work(regions, &mut [regions.session(2 + turn % 2).await], READ, 12).await);
        }
        let mut leaders = Vec::from_iter(seen.iter().map(|leaders| leaders[3]).filter(|node| *node != 0));
        leaders.dedup();
        assert!((2..=4).contains(&leaders.len()), "{leaders:?}");
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_oracle_settles_although_the_planner_moves_with_it() {
    play("", THREE_REGIONS, async |regions| {
        with_table(regions).await;
        let mut seen = Vec::new();
        for turn in 0..10 {
            seen.extend(work(regions, &mut [regions.session(2 + turn % 2).await], READ, 35).await);
        }
        let mut leaders = Vec::from_iter(seen.iter().map(|leaders| leaders[1]).filter(|node| *node != 0));
        leaders.dedup();
        assert!((2..=6).contains(&leaders.len()), "{leaders:?}");
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_preferred_locality_outweighs_clients_and_outlasts_its_loss() {
    play("", THREE_REGIONS, async |regions| {
        with_table(regions).await;
        let mut client = [regions.session(2).await];
        let typo = "SELECT quorate.set_cluster_setting('preferred_locality', 'region=x')";
        assert_eq!(client[0].ask(typo).await, "22023");
        regions.prefer("region=c").await;
        assert!(work(regions, &mut client, READ, 40).await[10..].iter().all(|leaders| *leaders == [3; 4]));
        regions.world.crash(2).await;
        assert_eq!(work(regions, &mut client, READ, 50).await.pop(), Some([2; 4]));
        regions.world.start(2).await.unwrap();
        assert_eq!(work(regions, &mut client, READ, 15).await.pop(), Some([3; 4]));
        regions.prefer("auto").await;
        assert_eq!(work(regions, &mut client, READ, 40).await.pop(), Some([2; 4]));
    });
}

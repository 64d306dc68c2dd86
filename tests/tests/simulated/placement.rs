//! Placement by load and by callers, with no command: each scene gives the cluster two minutes, and then expects rest.

use quorate::Database;
use quorate_bench::target::Target;
use quorate_storage::mutation::assert_bug_detected;
use quorate_tests::simulation::fault::FaultKind;
use quorate_tests::simulation::{RunPlan, World, WorldTarget};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// The requests per second from which on a range is warm here: a tenth of the usual rate, which keeps the scenes cheap.
const RATE: u64 = 2;
const LIMIT: Duration = Duration::from_secs(120);
const REST: Duration = Duration::from_secs(12);

/// A user range: its leader, its voters, the learners of its moves, and its copies.
type Place = (i64, Vec<i64>, Vec<i64>, Vec<i64>);

struct Scene {
    world: Arc<World>,
    clients: JoinSet<()>,
}

impl Scene {
    async fn new(nodes: usize, tables: &str) -> Scene {
        let world = World::form(&RunPlan::of(1, "counter", nodes, 0, &[])).await.unwrap();
        world.place_by_load_from(RATE);
        let scene = Scene { world, clients: JoinSet::new() };
        scene.db().batch(tables).await.unwrap();
        scene
    }

    fn db(&self) -> Database {
        self.world.running(1).unwrap().0.db()
    }

    /// Starts a client at `at` that sends so many transactions a second. Each is made from a number below 1000.
    fn client(&mut self, at: usize, rate: u32, sql: impl Fn(usize) -> String + Send + 'static) {
        let nodes = WorldTarget::new(self.world.clone());
        self.clients.spawn(async move {
            let mut connection = nodes.connect(at).await.unwrap();
            for turn in 0.. {
                connection.batch(&sql((at * 200 + turn * 617) % 1_000)).await.unwrap();
                sleep(Duration::from_secs(1) / rate).await;
            }
        });
    }

    async fn stop_clients(&mut self) {
        assert!(self.clients.try_join_next().is_none(), "a client has failed");
        self.clients.shutdown().await;
    }

    /// In key order.
    async fn places(&self) -> Vec<Place> {
        let sql = "SELECT coalesce(lease_holder, 0), replicas, learners, copies FROM quorate.ranges WHERE range_id > 3";
        self.db().query_all(sql, ()).await.unwrap()
    }

    /// Waits until the ranges have been as they should, and have not changed, for `rest`.
    async fn expect(&self, what: &str, rest: Duration, holds: impl Fn(&[Place]) -> bool) -> Vec<Place> {
        let (began, mut since, mut places) = (Instant::now(), Instant::now(), self.places().await);
        while !holds(&places) || since.elapsed() < rest {
            assert!(since - began < LIMIT && began.elapsed() < LIMIT + rest, "not in time: {what}: {places:?}");
            sleep(Duration::from_secs(1)).await;
            let now = self.places().await;
            if now != places {
                (places, since) = (now, Instant::now());
            }
        }
        places
    }

    async fn end(mut self) {
        self.stop_clients().await;
        assert_eq!(self.world.observed(), Vec::<String>::new());
        self.world.end().await;
    }
}

fn leaders(places: &[Place]) -> Vec<i64> {
    places.iter().map(|place| place.0).collect()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn independent_rows_spread_over_all_nodes_and_over_a_new_one() {
    let rows = "CREATE TABLE t (a int PRIMARY KEY, b int); INSERT INTO t SELECT generate_series(0, 999), 0";
    let mut scene = Scene::new(4, rows).await;
    for at in 0..4 {
        let verb = |row: usize| if row.is_multiple_of(10) { "UPDATE t SET b = b + 1" } else { "SELECT b FROM t" };
        scene.client(at, 8, move |row| format!("{} WHERE a = {row}", verb(row)));
    }
    let is_led_by = |nodes: usize| move |places: &[Place]| BTreeSet::from_iter(leaders(places)).len() >= nodes;
    scene.expect("most nodes lead", Duration::ZERO, is_led_by(3)).await;
    scene.world.grow_to(scene.world.running(0).unwrap().0.enrol().await.unwrap()).await;
    scene.expect("the new node leads", REST, |places| leaders(places).contains(&5)).await;
    scene.end().await;
}

#[tokio::test(start_paused = true)]
async fn rows_stay_with_their_index() {
    let mut scene = Scene::new(3, "CREATE TABLE t (a int, b uuid, PRIMARY KEY (a, b)); CREATE INDEX ON t (b)").await;
    for at in 0..3 {
        scene.client(at, 6, |row| format!("INSERT INTO t VALUES ({row}, gen_random_uuid())"));
    }
    sleep(Duration::from_secs(25)).await;
    assert_eq!(scene.places().await.len(), 1);
    scene.end().await;
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_cut_through_writes_is_noticed() {
    assert_bug_detected("cut-through-writes", rows_stay_with_their_index);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn tenants_go_to_their_callers_and_follow_them() {
    let mut tables = String::new();
    for table in ["stock", "sold"] {
        tables += &format!("CREATE TABLE {table} (tenant int PRIMARY KEY, n int) PARTITION BY LIST (tenant);");
        for tenant in 0..3 {
            tables += &format!("CREATE TABLE {table}_{tenant} PARTITION OF {table} FOR VALUES IN ({tenant});");
        }
        tables += &format!("INSERT INTO {table} SELECT generate_series(0, 2), 0;");
    }
    let mut scene = Scene::new(5, &tables).await;
    for homes in [[4, 5, 3], [5, 1, 2]] {
        for (tenant, home) in homes.into_iter().enumerate() {
            let change = move |table| format!("UPDATE {table} SET n = n + 1 WHERE tenant = {tenant}");
            scene.client(home - 1, 2, move |_| format!("{}; {}", change("stock"), change("sold")));
        }
        let homes = BTreeSet::from(homes.map(|home| home as i64));
        let is_home = |places: &[Place]| places.len() == 3 && BTreeSet::from_iter(leaders(places)) == homes;
        scene.expect("each tenant is at its caller", REST, is_home).await;
        scene.stop_clients().await;
    }
    scene.end().await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn copies_come_outlast_their_planner_and_go() {
    let tables = "CREATE TABLE item (a int PRIMARY KEY, b int); INSERT INTO item SELECT generate_series(0, 99), 0;
                  CREATE TABLE sale (a int PRIMARY KEY, b int); INSERT INTO sale VALUES (0, 0)";
    let mut scene = Scene::new(5, tables).await;
    let read =
        |row: usize| format!("SELECT b FROM item WHERE a = {}; SELECT b FROM item WHERE a = {}", row % 100, row / 10);
    (0..5).for_each(|at| scene.client(at, 3, read));
    scene.client(1, 4, |_| "UPDATE sale SET b = b + 1".to_owned());
    let is_copied = |places: &[Place]| places.len() == 2 && places[0].3.len() == 2 && places[1].3.is_empty();
    let before = scene.expect("item has its own range, and copies", REST / 2, is_copied).await;

    let directory = "SELECT lease_holder, replicas FROM quorate.ranges WHERE range_id = 1";
    let (planner, voters): (i64, Vec<i64>) = scene.db().query_one(directory, ()).await.unwrap();
    let heir = voters.into_iter().find(|voter| *voter != planner).unwrap();
    let members = || {
        let views = scene.world.running(0).unwrap().0.store().all_views();
        views.into_iter().find(|view| view.descriptor.id.0 == 4).map(|view| view.descriptor.conf_ver)
    };
    let unchanged = members();
    scene.world.running(planner as usize - 1).unwrap().0.hand_over(1, heir as u64).await;
    // An unused copy would be gone in this time, so the leader counts the reads that it no longer serves.
    sleep(Duration::from_secs(35)).await;
    assert_eq!(scene.db().query_one::<(i64, Vec<i64>)>(directory, ()).await.unwrap().0, heir);
    assert_eq!((members(), &scene.places().await[0].3), (unchanged, &before[0].3), "the copies were made anew");

    scene.stop_clients().await;
    let has_none = |places: &[Place]| places.iter().all(|place| place.2.is_empty() && place.3.is_empty());
    scene.expect("the copies are gone", Duration::ZERO, has_none).await;
    scene.end().await;
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn copies_that_are_taken_for_moves_are_noticed() {
    assert_bug_detected("copies-taken-for-moves", copies_come_outlast_their_planner_and_go);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_while_ranges_are_placed_by_load() {
    let kinds = [&FaultKind::ALL[..], &[FaultKind::Load]].concat();
    let mut plans = (0..100).map(|seed| RunPlan::of(seed, "bank", 5, 100, &kinds));
    super::check(&plans.find(|plan| plan.faults.iter().any(|fault| fault.kind == FaultKind::Load)).unwrap());
}

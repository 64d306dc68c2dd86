//! Checks the end of a run in which a lost disk and bit rot have destroyed the majority of a range.
//!
//! Such a range may heal, since damaged replicas vote. If it does not, `quorate cluster status` must say so, and
//! `quorate cluster recover` must make a database of the remaining disks in which every key can be read. Every other
//! run must heal.

use super::client::WorldTarget;
use super::world::World;
use quorate::node::{Health, Node, NodeOptions, Recovery, Storage, Voters};
use quorate_bench::target::{Connection, EmbeddedTarget, Row, Target, TargetError};
use quorate_storage::keys::END_PREFIX;
use quorate_storage::store::ReplicaView;
use quorate_storage::{NodeId, RangeDescriptor, RangeId, ReplicaRole, Role, Span};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Virtual time that the queries of a status may take.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Real time that a recovery may take, which needs about a second.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(300);
const NODES: &str = "SELECT node_id, (status = 'live')::int FROM quorate.nodes";
const RANGES: &str = "SELECT replicas::text, lagging::text, (lease_holder IS NOT NULL)::int FROM quorate.ranges";

/// The remains of a cluster that has lost a majority.
pub(super) struct BrokenCluster {
    /// The ranges that have stopped.
    ranges: Vec<RangeId>,
    disks: Vec<Storage>,
}

/// The replicas of one node that runs.
struct Held {
    views: Vec<ReplicaView>,
    damaged: Vec<RangeId>,
}

impl Held {
    /// A damaged replica also keeps the ranges that were split off it from getting their data.
    fn is_damaged(&self, range: &RangeDescriptor) -> bool {
        let overlapping = self.views.iter().map(|view| &view.descriptor).filter(|held| held.span.overlaps(&range.span));
        overlapping.map(|held| held.id).chain([range.id]).any(|held| self.damaged.contains(&held))
    }
}

/// The ranges without a sound leader that have lost a voter's disk, and whose sound voters are no majority.
///
/// Range 0 stands for one without any replica. That takes the same two faults: one voter rots before it applies the
/// split that makes the range, another lags behind it, and the third is lost.
fn destroyed(world: &World) -> Vec<RangeId> {
    let has_lost = |node: NodeId| {
        let at = node.0 as usize - 1;
        at < world.len() && (world.is_given_up(at) || world.disk(at).was_put_back())
    };
    let held = (0..world.len()).filter_map(|at| {
        let (node, _) = world.running(at)?;
        let damaged = node.store().damaged_replicas().into_iter().map(|(range, _)| range).collect();
        Some((NodeId(node.id()), Held { views: node.store().all_views(), damaged }))
    });
    let held: BTreeMap<NodeId, Held> = held.collect();
    let all = || held.values().flat_map(|held| &held.views).map(|view| view.descriptor.as_ref());
    let is_newest = |range: &&RangeDescriptor| {
        !all().any(|other| other.supersedes(range) || (other.id == range.id && other.is_newer_than(range)))
    };
    let is_destroyed = |range: &&RangeDescriptor| {
        let is_sound = |node: NodeId| !has_lost(node) && held.get(&node).is_none_or(|held| !held.is_damaged(range));
        let leads =
            |held: &Held| held.views.iter().any(|view| view.descriptor.id == range.id && view.role == Role::Leader);
        let lacks_majority = |side: ReplicaRole| {
            let voters = || range.replicas.iter().filter(|it| [ReplicaRole::Voter, side].contains(&it.role));
            voters().any(|voter| has_lost(voter.node))
                && voters().filter(|voter| is_sound(voter.node)).count() * 2 <= voters().count()
        };
        (lacks_majority(ReplicaRole::Incoming) || lacks_majority(ReplicaRole::Outgoing))
            && !held.iter().any(|(node, held)| is_sound(*node) && leads(held))
    };
    let mut ranges: Vec<RangeId> = all().filter(is_newest).filter(is_destroyed).map(|range| range.id).collect();
    let mut spans = Vec::from_iter(all().map(|range| &range.span));
    spans.sort_unstable();
    let (mut covered, mut has_rotten_gap) = (&[][..], false);
    for span in spans.into_iter().chain([&Span::point(&[END_PREFIX])]) {
        has_rotten_gap |= covered < span.start.as_slice() && world.has_rotted(&Span::new(covered, span.start.clone()));
        covered = covered.max(&span.end);
    }
    if has_rotten_gap && (1..=world.len() as u64).map(NodeId).any(has_lost) {
        ranges.push(RangeId(0));
    }
    ranges.sort_unstable();
    ranges.dedup();
    ranges
}

/// Examines a world that has not healed.
///
/// # Errors
/// `why`, if the world should have healed; otherwise a description of the error in the status.
pub(super) async fn examine(world: &Arc<World>, why: String) -> Result<BrokenCluster, String> {
    let ranges = destroyed(world);
    if ranges.is_empty() || !world.has_rotted(&Span::all()) {
        return Err(why);
    }
    let running = || (0..world.len()).filter_map(|at| Some((at, world.running(at)?.0)));
    for (at, node) in running() {
        match tokio::time::timeout(REQUEST_TIMEOUT, health(world, at)).await {
            Ok(Ok(health)) if health.without_majority == 0 => {
                return Err(format!("{ranges:?} have stopped, and n{} says: {}", at + 1, health.sentence()));
            }
            Ok(Ok(_)) => {}
            // Without SQL, the status shows the node's own knowledge. Only a node with a replica can name the range.
            _ if node.outage().is_some()
                && running().any(|(_, node)| node.outage().is_some_and(|it| !it.unavailable.is_empty())) => {}
            _ => return Err(format!("{ranges:?} have stopped, and n{} has no status: {:?}", at + 1, node.outage())),
        }
    }
    let disks = (0..world.len()).filter(|at| !world.is_given_up(*at) && !world.disk(*at).was_put_back()).map(|at| {
        let machine = world.snapshot(at);
        Storage::Held(Arc::new(machine.disk.beside(&machine.files, at as u64 + 1)))
    });
    Ok(BrokenCluster { ranges, disks: disks.collect() })
}

/// The health as `quorate cluster status` sums it up.
async fn health(world: &Arc<World>, at: usize) -> Result<Health, TargetError> {
    let mut connection = WorldTarget::new(world.clone()).connect(at).await?;
    let member = |row: &Row| (row[0].int().unsigned_abs(), row[1].int() == 1);
    let nodes: Vec<_> = connection.query(NODES).await?.iter().map(member).collect();
    let ids = |list: &str| list.trim_matches(['{', '}']).split(',').filter_map(|id| id.parse().ok()).collect();
    let voters =
        |row: &Row| Voters { all: ids(row[0].text()), lagging: ids(row[1].text()), has_leader: row[2].int() == 1 };
    Ok(Health::of(&nodes, connection.query(RANGES).await?.iter().map(voters), 3))
}

impl BrokenCluster {
    /// Recovers onto the disk that `seed` chooses, in real time as the command does, and uses the result.
    ///
    /// # Errors
    /// Describes the step that failed.
    pub(super) fn recover(self, seed: u64) -> Result<(), String> {
        let real = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let recovered = async { tokio::time::timeout(RECOVERY_TIMEOUT, self.recover_and_use(seed)).await };
        real.map_err(|error| error.to_string())?.block_on(recovered).map_err(|_| "it does not end")?
    }

    async fn recover_and_use(mut self, seed: u64) -> Result<(), String> {
        let target = self.disks.remove(seed as usize % self.disks.len());
        let recovery = Recovery::of(target.clone(), self.disks).await.map_err(|error| error.to_string())?;
        let plan = recovery.plan();
        if plan.doubtful.is_empty() && plan.lost.is_empty() {
            return Err(format!("{:?} have no majority, and the plan warns of nothing: {plan:?}", self.ranges));
        }
        recovery.run().await.map_err(|error| error.to_string())?;
        let node = Node::start(NodeOptions { storage: target, ..NodeOptions::memory() }).await;
        let node = node.map_err(|error| error.to_string())?;
        let used = async {
            read_and_write(EmbeddedTarget::new(std::slice::from_ref(&node), "recovered").connect(0).await?.as_mut())
                .await
        };
        let used = used.await.map_err(|error| error.to_string());
        node.shutdown().await.map_err(|error| error.to_string())?;
        used
    }
}

/// Reads every table and every replica whole. Indexes may disagree with rows, as the plan has warned.
async fn read_and_write(connection: &mut dyn Connection) -> Result<(), TargetError> {
    // Prepared transactions outlive a recovery, and readers wait for them.
    for prepared in connection.query("SELECT gid FROM pg_prepared_xacts").await? {
        connection.batch(&format!("ROLLBACK PREPARED '{}'", prepared[0].text())).await?;
    }
    for table in connection.query("SELECT tablename::text FROM pg_tables WHERE schemaname = 'public'").await? {
        connection.query(&format!("SELECT count(t.*) FROM {} t", table[0].text())).await?;
    }
    for row in connection.query("CHECK CLUSTER").await? {
        if row[1].text() == "replicas" && row[2].text() != "ok" {
            return Err(TargetError::new("XX001", format!("CHECK CLUSTER finds {row:?}")));
        }
    }
    connection.batch("CREATE TABLE recovered (id int PRIMARY KEY); INSERT INTO recovered VALUES (1)").await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulation::RunPlan;
    use quorate_storage::engine::TableDamage;
    use quorate_storage::keys::DIRECTORY_PREFIX;
    use quorate_storage::range::local;
    use quorate_storage::{Engine, FIRST_USER_RANGE, Keyspace, Op};
    use tokio::time::sleep;

    /// Stops `range`: one voter misses so many `writes` that it needs a snapshot, one is lost, and the third is damaged.
    /// Unless `keeps_replicas`, the two that remain have no data of it, as if they had missed its split.
    async fn stop(range: RangeId, writes: fn(usize) -> String, keeps_replicas: bool) -> BrokenCluster {
        let world = World::form(&RunPlan::of(1, "counter", 4, 0, &[])).await.unwrap();
        let ask =
            async |at, sql: &str| WorldTarget::new(world.clone()).connect(at).await.unwrap().batch(sql).await.unwrap();
        ask(0, "CREATE TABLE t (id int PRIMARY KEY, filler text)").await;
        ask(0, "ALTER TABLE t SPLIT AT VALUES (1000)").await;
        sleep(REQUEST_TIMEOUT / 6).await;
        assert_eq!(examine(&world, "no excuse".to_owned()).await.err().unwrap(), "no excuse");
        let held = (0..4).find_map(|at| world.running(at)?.0.store().view(range)).unwrap().descriptor;
        let [absent, damaged, lost] = [0, 1, 2].map(|at| held.replicas[at].node.0 as usize - 1);
        world.crash(absent).await;
        sleep(REQUEST_TIMEOUT / 6).await;
        for number in 0..300 {
            ask(damaged, &writes(number)).await;
        }
        assert!(world.give_up(lost));
        world.crash(lost).await;
        let engine = world.disk(damaged).state();
        let (key, _) = engine.scan_reverse(Keyspace::Data, &held.span).nth(5).unwrap().unwrap();
        engine.inject_damage(
            TableDamage { table: 1, keyspace: Keyspace::Data, spans: vec![held.span.clone()] },
            Span::point(&key),
        );
        engine.begin_scrub(0);
        world.note_rot(held.span.clone());
        world.start(absent).await.unwrap();
        sleep(REQUEST_TIMEOUT / 2).await;
        for at in [absent, damaged].into_iter().filter(|_| !keeps_replicas) {
            world.crash(at).await;
            let engine = world.disk(at).state();
            engine.write(local::delete_state(engine.as_ref(), range).unwrap()).unwrap();
            engine.write(vec![local::delete_replica(range), local::put_tombstone(range, held.next_replica)]).unwrap();
            engine.persist().unwrap();
            world.start(at).await.unwrap();
            sleep(REQUEST_TIMEOUT / 6).await;
        }
        // The directory lacks a range that stops right after its split.
        let entry = [&[DIRECTORY_PREFIX, b'd'], held.span.end.as_slice()].concat();
        for at in (0..4).filter(|at| *at != lost) {
            world.disk(at).state().write(vec![Op::Delete { keyspace: Keyspace::Data, key: entry.clone() }]).unwrap();
        }
        sleep(REQUEST_TIMEOUT / 2).await;
        let wreck = examine(&world, "it has healed".to_owned()).await.unwrap();
        assert_eq!(wreck.ranges, [if keeps_replicas { range } else { RangeId(0) }]);
        world.end().await;
        wreck
    }

    fn is_told_and_recovered(range: RangeId, writes: fn(usize) -> String, keeps_replicas: bool) {
        for target in 0..3 {
            let simulated = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
            simulated.unwrap().block_on(stop(range, writes, keeps_replicas)).recover(target).unwrap();
        }
    }

    fn insert(id: usize) -> String {
        format!("INSERT INTO t VALUES ({id}, repeat('x', 500))")
    }

    #[test]
    fn a_range_of_rows_without_a_sound_majority_is_told_and_recovered() {
        is_told_and_recovered(FIRST_USER_RANGE, insert, true);
    }

    #[test]
    fn a_range_without_any_replica_is_told_and_recovered() {
        is_told_and_recovered(FIRST_USER_RANGE, insert, false);
    }

    #[test]
    fn a_catalog_without_a_sound_majority_is_told_and_recovered() {
        is_told_and_recovered(RangeId(3), |id| format!("COMMENT ON TABLE t IS '{id:500}'"), true);
    }
}

//! Faults that change which nodes there are and where replicas lie.

use super::fault::{leaders, restart};
use super::world::World;
use quorate::node::Node;
use quorate_storage::range::{MemberChange, ReplicaChange};
use quorate_storage::store::ChangeOutcome;
use quorate_storage::{NodeId, RangeId};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// After how long silent nodes are replaced once a node was lost.
const DEAD_AFTER: Duration = Duration::from_secs(3);
/// How long an operator waits for a node.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(15);

/// Kills a node, and has silent nodes replaced from now on.
pub(super) async fn lose(world: &World, at: usize) {
    world.replace_after(DEAD_AFTER);
    world.crash(at).await;
}

/// The node returns while it is being replaced, or soon after.
pub(super) async fn return_late(world: &World, at: usize, late: Duration) {
    lose(world, at).await;
    sleep(DEAD_AFTER + late).await;
    restart(world, at).await;
}

/// Kills a node for good and discards its disk. Only one node of a run is lost so, since two may be a majority.
pub(super) async fn lose_for_good(world: &World, at: usize) {
    if world.give_up(at) {
        lose(world, at).await;
    }
}

/// A new node joins through the node at `at`.
pub(super) async fn join(world: &Arc<World>, at: usize) {
    let Some((node, runtime)) = world.running(at) else { return };
    // A lost answer leaves a member that never starts.
    world.replace_after(DEAD_AFTER);
    if let Ok(Ok(Ok(id))) = timeout(OPERATOR_TIMEOUT, runtime.spawn(async move { node.enrol().await })).await {
        world.grow_to(id).await;
    }
}

/// Moves a random replica to a random node every second, in a race with the planner.
pub(super) async fn keep_moving(world: &World, rng: &mut StdRng, lasts: Duration) {
    for _ in 0..=lasts.as_secs() {
        if let Some((at, range)) = leaders(world).choose(rng).copied()
            && let Some((node, runtime)) = world.running(at)
        {
            let to = NodeId(rng.random_range(1..=world.len() as u64));
            drop(runtime.spawn(move_replica(node, range, to, rng.random_range(0..2))));
        }
        sleep(Duration::from_secs(1)).await;
    }
}

async fn move_replica(leader: Node, range: RangeId, to: NodeId, follower: usize) -> Option<()> {
    let store = leader.store();
    let before = store.view(range)?.descriptor;
    let from = before.replicas.iter().filter(|replica| replica.node.0 != leader.id()).nth(follower)?.node;
    // A learner in its place would leave four voters.
    if before.replicas.len() != 3 {
        return None;
    }
    let add = MemberChange { conf_ver: before.conf_ver, changes: vec![ReplicaChange::AddLearner(to)] };
    let ChangeOutcome::Applied(added) = store.change_replicas(range, add).await else { return None };
    let changes = vec![ReplicaChange::Promote(to), ReplicaChange::Remove(from)];
    for _ in 0..100 {
        sleep(Duration::from_millis(20)).await;
        store.view(range).filter(|view| view.descriptor.conf_ver == added.conf_ver)?;
        store.change_replicas(range, MemberChange { conf_ver: added.conf_ver, changes: changes.clone() }).await;
    }
    Some(())
}

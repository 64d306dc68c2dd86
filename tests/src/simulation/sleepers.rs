//! Sleeping ranges: a leader that restarts before it is missed, and the check that a cluster at rest falls asleep.

use super::fault::{Fault, FaultKind, restart};
use super::world::World;
use quorate_storage::{FIRST_USER_RANGE, NodeId, RangeId, Role};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Time after the restart by which the leader's followers must be awake. Counted from the crash, it also suffices to
/// notice a silence. It is shorter than most election timeouts, after which the restarted replicas would wake their
/// followers themselves.
const WAKE_TIMEOUT: Duration = Duration::from_millis(1300);
/// How long a cluster without clients may take to fall asleep.
const SLEEP_TIMEOUT: Duration = Duration::from_secs(60);
/// The further time for each range: those of a dropped table are emptied and merged one by one.
const SLEEP_TIMEOUT_PER_RANGE: Duration = Duration::from_secs(1);

/// Waits for a sleeping leader and restarts its node within a second. Returns the followers that wrongly stay asleep.
pub(super) async fn restart_leader(world: Arc<World>, fault: Fault, plan: Vec<Fault>) -> Vec<String> {
    sleep(fault.at).await;
    let (mut rng, began) = (StdRng::seed_from_u64(fault.salt), Instant::now());
    let first = rng.random_range(0..world.len());
    let (at, led) = loop {
        let places = (0..world.len()).map(|offset| (first + offset) % world.len());
        if let Some(found) = places.map(|at| (at, sleeping(&world, at, &Role::Leader))).find(|(_, led)| !led.is_empty())
        {
            break found;
        }
        if began.elapsed() > fault.lasts {
            return Vec::new();
        }
        sleep(POLL_INTERVAL).await;
    };
    world.trace().event(fault.kind.name(), [at as u64 + 1, 0], &[], || format!("n{}        fault    {fault}", at + 1));
    let crashed = fault.at + began.elapsed();
    world.crash(at).await;
    sleep(Duration::from_millis(rng.random_range(500..900))).await;
    restart(&world, at).await;
    sleep(WAKE_TIMEOUT).await;
    if plan.iter().any(|other| delays(other, crashed, fault.at + began.elapsed())) {
        return Vec::new();
    }
    let role = Role::Follower(Some(NodeId(at as u64 + 1)));
    let late = (0..world.len()).flat_map(|other| {
        let ranges = sleeping(&world, other, &role).into_iter().filter(|range| led.contains(range));
        ranges.map(move |(range, _)| format!("{range} sleeps on n{} under n{}, which has restarted", other + 1, at + 1))
    });
    late.collect()
}

/// Whether a fault may delay ticks or node heartbeats at some time between `from` and `until`.
fn delays(fault: &Fault, from: Duration, until: Duration) -> bool {
    use FaultKind::{ClockRate, DiskStall, Duplicate, Pause, Reorder, SlowDisk, SlowNode, StoppedClock};
    let is_passing =
        matches!(fault.kind, ClockRate | DiskStall | Duplicate | Pause | Reorder | SlowDisk | SlowNode | StoppedClock);
    (is_passing || FaultKind::GREY.contains(&fault.kind))
        && fault.at < until
        && from < fault.at + fault.lasts * 3 + WAKE_TIMEOUT
}

/// The ranges that sleep in `role` on a working node, with their terms.
fn sleeping(world: &World, at: usize, role: &Role) -> Vec<(RangeId, u64)> {
    let Some((node, _)) = world.running(at).filter(|(node, _)| node.failure().is_none()) else { return Vec::new() };
    let views = node.store().all_views().into_iter().filter(|view| view.role == *role);
    views.map(|view| (view.descriptor.id, view.term)).filter(|(range, _)| node.store().is_asleep(*range)).collect()
}

/// Waits until all replicas of user ranges sleep.
///
/// # Errors
/// One stays awake.
pub(super) async fn all_asleep(world: &World) -> Result<(), String> {
    let began = Instant::now();
    let views = (0..world.len()).filter_map(|at| world.running(at)).flat_map(|(node, _)| node.store().all_views());
    let ranges = BTreeSet::from_iter(views.map(|view| view.descriptor.id)).len();
    let limit = SLEEP_TIMEOUT + SLEEP_TIMEOUT_PER_RANGE * ranges as u32;
    loop {
        let awake = (0..world.len()).find_map(|at| {
            let (node, _) = world.running(at)?;
            let views = node.store().all_views().into_iter().map(|view| view.descriptor.id);
            views
                .rev()
                .find(|range| *range >= FIRST_USER_RANGE && !node.store().is_asleep(*range))
                .map(|range| (at, range))
        });
        match awake {
            None => return Ok(()),
            Some((at, range)) if began.elapsed() > limit => {
                return Err(format!("{range} is awake on n{} after {} s without clients", at + 1, limit.as_secs()));
            }
            Some(_) => sleep(5 * POLL_INTERVAL).await,
        }
    }
}

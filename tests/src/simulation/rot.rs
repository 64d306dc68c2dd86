//! Bit rot: a block of one node's state cannot be read any more, until its replicas are replaced.
//!
//! Only one disk at a time rots. With two, a range may have no sound majority, and then correctly nothing is repaired.

use super::fault::{leaders, restart};
use super::world::World;
use quorate_storage::engine::TableDamage;
use quorate_storage::keys::{DIRECTORY_PREFIX, END_PREFIX};
use quorate_storage::{Engine, FIRST_USER_RANGE, Keyspace, RangeDescriptor, Span};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Time for a store to find out which of its replicas overlap a damaged table.
const DETECTION_TIME: Duration = Duration::from_millis(1_500);

/// Damages a replica; a read finds that, or else a scrub after `lasts`. Half of the time, another replica of the range
/// is down meanwhile, and returns when only the damaged one has the entries that it has missed.
pub(super) async fn strike(world: &World, rng: &mut StdRng, lasts: Duration) {
    let Some(range) = choose_range(world, rng) else { return };
    let mut places: Vec<usize> = range.replicas.iter().map(|replica| replica.node.0 as usize - 1).collect();
    places.shuffle(rng);
    let [victim, absent, sound, ..] = places[..] else { return };
    if rng.random_bool(0.5) {
        damage(world, victim, &range.span, rng);
        sleep(lasts).await;
        return world.disk(victim).state().begin_scrub(0);
    }
    world.crash(absent).await;
    sleep(DETECTION_TIME).await;
    damage(world, victim, &range.span, rng);
    sleep(lasts / 2).await;
    world.disk(victim).state().begin_scrub(0);
    sleep(DETECTION_TIME).await;
    for at in [sound, victim] {
        world.crash(at).await;
    }
    for at in [victim, absent] {
        restart(world, at).await;
    }
    sleep(DETECTION_TIME + lasts).await;
    restart(world, sound).await;
}

/// Mostly a range of the workload.
fn choose_range(world: &World, rng: &mut StdRng) -> Option<Arc<RangeDescriptor>> {
    let mut led = leaders(world);
    if rng.random_bool(0.7) {
        led.retain(|(_, range)| *range >= FIRST_USER_RANGE);
    }
    let (at, range) = led.choose(rng)?;
    Some(world.running(*at)?.0.store().view(*range)?.descriptor)
}

/// Damages a block with a few of the range's keys. Its table covers either that range alone or, like a flush, all
/// ranges.
fn damage(world: &World, at: usize, range: &Span, rng: &mut StdRng) {
    if (0..world.len()).any(|at| !world.is_given_up(at) && world.disk(at).state().has_injected_damage()) {
        return;
    }
    let keyspace = if rng.random_bool(0.5) { Keyspace::Data } else { Keyspace::RANGE_KEYED[rng.random_range(1..4)] };
    let (engine, own) = (world.disk(at).state(), range.in_keyspace(keyspace));
    let keys: Vec<_> = engine.scan(keyspace, &own).flatten().map(|(key, _)| key.to_vec()).collect();
    let first = rng.random_range(0..keys.len().max(1));
    let block = match keys.get(first) {
        Some(start) => Span::new(start.clone(), keys.get(first + rng.random_range(1..20)).unwrap_or(&own.end).clone()),
        None => own.clone(),
    };
    let table = if rng.random_bool(0.5) { own } else { Span::new([DIRECTORY_PREFIX], [END_PREFIX]) };
    world.trace().note(|| format!("n{}        rot      {keyspace:?} {block:?}", at + 1));
    world.note_rot(range.clone());
    engine.inject_damage(TableDamage { table: rng.random_range(1..1_000), keyspace, spans: vec![table] }, block);
}

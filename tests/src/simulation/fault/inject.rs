//! Carries out one fault of a plan in a simulated world, and ends it after its duration.

use super::{Fault, FaultKind};
use crate::simulation::network::LinkFaults;
use crate::simulation::trip::StepSide;
use crate::simulation::world::World;
use crate::simulation::{clocks, forgetting, geography, grey, rot, stopped_clock, topology};
use quorate_storage::store::StoreEvent;
use quorate_storage::{NodeId, Role};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::sync::Arc;
use std::time::Duration;

/// Injects a fault, and ends it after its duration.
pub async fn inject(world: Arc<World>, fault: Fault) {
    tokio::time::sleep(fault.at).await;
    let mut rng = StdRng::seed_from_u64(fault.salt);
    let nodes = world.len();
    let at = rng.random_range(0..nodes);
    let name = fault.kind.name();
    world.trace().event(name, [at as u64 + 1, 0], &[], || format!("n{}        fault    {fault}", at + 1));
    match fault.kind {
        FaultKind::Partition => partition(&world, &mut rng, fault.lasts).await,
        FaultKind::OneWay => {
            let to = (at + rng.random_range(1..nodes.max(2))) % nodes;
            world.network().set(at as u64 + 1, to as u64 + 1, |weather| weather.cut = true);
            tokio::time::sleep(fault.lasts).await;
            world.network().set(at as u64 + 1, to as u64 + 1, |weather| weather.cut = false);
        }
        FaultKind::Loss => {
            let share = rng.random_range(0.02..0.4);
            everywhere(&world, fault.lasts, |weather, on| weather.loss = if on { share } else { 0.0 }).await;
        }
        FaultKind::Duplicate => {
            let share = rng.random_range(0.05..0.5);
            everywhere(&world, fault.lasts, |weather, on| weather.duplicates = if on { share } else { 0.0 }).await;
        }
        FaultKind::Reorder => {
            let share = rng.random_range(0.02..0.4);
            everywhere(&world, fault.lasts, |weather, on| weather.reorder = if on { share } else { 0.0 }).await;
        }
        FaultKind::SlowNode => {
            let slow = Duration::from_millis(rng.random_range(10..400));
            links_of(&world, at, slow);
            tokio::time::sleep(fault.lasts).await;
            links_of(&world, at, Duration::ZERO);
        }
        FaultKind::Crash => {
            world.crash(at).await;
            tokio::time::sleep(fault.lasts).await;
            restart(&world, at).await;
        }
        FaultKind::GatewayKill => {
            let side = if rng.random_bool(0.5) { StepSide::Sends } else { StepSide::Hears };
            kill_at(&world, at, side, &mut rng, fault.lasts).await;
        }
        FaultKind::ParticipantKill => {
            let side = if rng.random_bool(0.5) { StepSide::Receives } else { StepSide::Answers };
            kill_at(&world, at, side, &mut rng, fault.lasts).await;
        }
        FaultKind::Blackout => {
            for at in 0..nodes {
                world.crash(at).await;
            }
            tokio::time::sleep(fault.lasts / 4).await;
            for at in 0..nodes {
                restart(&world, at).await;
            }
        }
        FaultKind::CrashLoop => {
            for _ in 0..rng.random_range(2..6) {
                world.crash(at).await;
                tokio::time::sleep(Duration::from_millis(rng.random_range(0..200))).await;
                restart(&world, at).await;
                tokio::time::sleep(Duration::from_millis(rng.random_range(1..1_500))).await;
            }
        }
        FaultKind::DiskStall => {
            let until = tokio::time::Instant::now() + fault.lasts;
            world.disk(at).set(|trouble| trouble.stalls_until = Some(until));
            tokio::time::sleep(fault.lasts).await;
        }
        FaultKind::SlowDisk => {
            let slow = Duration::from_millis(rng.random_range(5..300));
            world.disk(at).set(|trouble| trouble.slow = slow);
            tokio::time::sleep(fault.lasts).await;
            world.disk(at).set(|trouble| trouble.slow = Duration::ZERO);
        }
        FaultKind::FsyncError => {
            world.disk(at).set(|trouble| trouble.fsync_fails = true);
            fails(&world, at, fault.lasts).await;
        }
        FaultKind::ReadError => {
            let one_of = rng.random_range(1..200);
            world.disk(at).set(|trouble| trouble.read_fails = Some(one_of));
            fails(&world, at, fault.lasts).await;
        }
        FaultKind::FullDisk => {
            world.disk(at).set(|trouble| trouble.full = true);
            tokio::time::sleep(fault.lasts).await;
            world.disk(at).set(|trouble| trouble.full = false);
            fails(&world, at, Duration::ZERO).await;
        }
        FaultKind::Pause => {
            if let Some(process) = world.process(at) {
                process.pause();
                tokio::time::sleep(fault.lasts * 3).await;
                process.resume();
            }
        }
        FaultKind::ClockRate => {
            if let Some(process) = world.process(at) {
                let rate: f64 = *[0.5, 0.9, 1.1, 2.0, 4.0].get(rng.random_range(0..5)).unwrap_or(&1.0);
                let sound = stopped_clock::SOUND_CLOCK_RATES;
                process.set_clock_rate(if world.has_oracle_lease() {
                    rate.clamp(*sound.start(), *sound.end())
                } else {
                    rate
                });
                tokio::time::sleep(fault.lasts).await;
                process.set_clock_rate(1.0);
            }
        }
        FaultKind::Transfer => {
            for (at, range) in leaders(&world) {
                if rng.random_bool(0.5) {
                    let to = NodeId(rng.random_range(0..nodes) as u64 + 1);
                    if let Some((node, _)) = world.running(at) {
                        node.hand_over(range.0, to.0).await;
                    }
                }
            }
        }
        FaultKind::Campaign => {
            if let Some((node, _)) = world.running(at) {
                for view in node.store().all_views() {
                    if rng.random_bool(0.5) {
                        world.tell(at, StoreEvent::Campaign { range: view.descriptor.id });
                    }
                }
            }
        }
        FaultKind::Collect => {
            let retention = Duration::from_millis(rng.random_range(300..4_000));
            retain(&world, Some(retention));
            tokio::time::sleep(fault.lasts * 3).await;
            retain(&world, None);
        }
        FaultKind::Lost => topology::lose(&world, at).await,
        FaultKind::LateReturn => topology::return_late(&world, at, fault.lasts / 2).await,
        FaultKind::LostForGood => topology::lose_for_good(&world, at).await,
        FaultKind::WipedDisk => {
            topology::lose_for_good(&world, at).await;
            tokio::time::sleep(fault.lasts).await;
            topology::join(&world, at + 1).await;
        }
        FaultKind::Join => topology::join(&world, at).await,
        FaultKind::Move => topology::keep_moving(&world, &mut rng, fault.lasts * 3).await,
        FaultKind::OldCopy => forgetting::old_copy(&world, at, fault.lasts).await,
        FaultKind::StateLost => forgetting::lose_state(&world, at, fault.lasts).await,
        FaultKind::BitRot => rot::strike(&world, &mut rng, fault.lasts).await,
        FaultKind::ClockJump => clocks::strike(world, fault).await,
        FaultKind::StoppedClock => stopped_clock::strike(&world, at, &mut rng, fault.lasts).await,
        FaultKind::UnevenLinks => geography::scatter(world.network(), &mut rng),
        FaultKind::CutLink
        | FaultKind::CutOneWay
        | FaultKind::CutLinks
        | FaultKind::StarvedNode
        | FaultKind::SlowFsync
        | FaultKind::HungFsync => {
            grey::strike(&world, fault).await;
        }
        // Carried out by the workload, which knows where its tables can be cut.
        FaultKind::Split | FaultKind::SplitStorm | FaultKind::MergeStorm => {}
        // Carried out by the run, which knows the other faults.
        FaultKind::SleeperRestart | FaultKind::Load | FaultKind::Filling => {}
    }
}

/// Kills a node at a step of the commit protocol, if one comes in time.
async fn kill_at(world: &World, at: usize, side: StepSide, rng: &mut StdRng, lasts: Duration) {
    let step = world.network().step(at as u64 + 1, side, rng.random_range(0..20));
    if tokio::time::timeout(lasts * 2, step).await.is_ok() {
        world.crash(at).await;
        tokio::time::sleep(lasts).await;
        restart(world, at).await;
    }
}

async fn partition(world: &World, rng: &mut StdRng, lasts: Duration) {
    let nodes = world.len();
    let side: Vec<bool> = (0..nodes).map(|_| rng.random_bool(0.5)).collect();
    let cut = |on: bool| {
        for from in 0..nodes {
            for to in (0..nodes).filter(|to| side[*to] != side[from]) {
                world.network().set(from as u64 + 1, to as u64 + 1, |weather| weather.cut = on);
            }
        }
    };
    cut(true);
    tokio::time::sleep(lasts).await;
    cut(false);
}

async fn everywhere(world: &World, lasts: Duration, change: impl Fn(&mut LinkFaults, bool)) {
    let all = |on: bool| {
        for from in 1..=world.len() as u64 {
            for to in (1..=world.len() as u64).filter(|to| *to != from) {
                world.network().set(from, to, |weather| change(weather, on));
            }
        }
    };
    all(true);
    tokio::time::sleep(lasts).await;
    all(false);
}

fn links_of(world: &World, at: usize, slow: Duration) {
    for other in (0..world.len()).filter(|other| *other != at) {
        world.network().set(at as u64 + 1, other as u64 + 1, |weather| weather.slow = slow);
        world.network().set(other as u64 + 1, at as u64 + 1, |weather| weather.slow = slow);
    }
}

/// Crashes a node whose store has failed or will fail, as its process would exit, and restarts it.
async fn fails(world: &World, at: usize, lasts: Duration) {
    tokio::time::sleep(lasts).await;
    let failed = world.running(at).is_some_and(|(node, _)| node.failure().is_some());
    if failed {
        world.crash(at).await;
    }
    world.disk(at).set(|trouble| (trouble.fsync_fails, trouble.read_fails) = (false, None));
    restart(world, at).await;
}

/// Starts a node again; one that does not start because its disk is in trouble is left for the end of the run.
pub(in crate::simulation) async fn restart(world: &World, at: usize) {
    if let Err(why) = world.start(at).await {
        world.trace().note(|| why);
    }
}

fn retain(world: &World, retention: Option<Duration>) {
    for (node, _) in (0..world.len()).filter_map(|at| world.running(at)) {
        node.retain(retention);
    }
}

pub(in crate::simulation) fn leaders(world: &World) -> Vec<(usize, quorate_storage::RangeId)> {
    let mut found = Vec::new();
    for at in 0..world.len() {
        let Some((node, _)) = world.running(at) else { continue };
        let led = node.store().all_views().into_iter().filter(|view| view.role == Role::Leader);
        found.extend(led.map(|view| (at, view.descriptor.id)));
    }
    found
}

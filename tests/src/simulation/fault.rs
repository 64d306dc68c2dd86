//! The faults of a run: planned from a seed, so that a plan can be repeated, printed and shrunk.
//!
//! A plan is a list of faults, each with its beginning, its length and a number of its own from which it draws its
//! targets. Leaving one out changes nothing about the others.

use super::trip::Side;
use super::world::World;
use super::{forgetting, geography, grey, rot, topology};
use quorate_sort::IndirectSort;
use quorate_storage::store::Event;
use quorate_storage::{NodeId, Role};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The nodes fall into two halves that cannot talk.
    Partition,
    /// One direction of one link is cut.
    OneWay,
    /// Messages are lost.
    Loss,
    /// Messages arrive twice.
    Duplicate,
    /// Messages overtake each other.
    Reorder,
    /// All links of a node are slow.
    SlowNode,
    /// A node dies, loses what it had not synced, and comes back.
    Crash,
    /// A node dies as a gateway, after a step of the commit protocol that it sent or before one whose answer it gets.
    GatewayKill,
    /// A node dies as a participant, before a step of the commit protocol or before its answer.
    ParticipantKill,
    /// All nodes die and come back.
    Blackout,
    /// A node dies and comes back, again and again.
    CrashLoop,
    /// Nothing gets durable on a node for a while.
    DiskStall,
    /// Every fsync of a node is slow.
    SlowDisk,
    /// An fsync fails: the node stops itself.
    FsyncError,
    /// Reads of a node's state fail: the node stops itself.
    ReadError,
    /// A node's disk is full: the node stops itself.
    FullDisk,
    /// A node does nothing for longer than any timeout.
    Pause,
    /// A node's clock runs fast or slow.
    ClockRate,
    /// Leaders hand over.
    Transfer,
    /// A follower calls an election.
    Campaign,
    /// A range is split.
    Split,
    /// Old versions and records are kept for a moment only, and a client reads the past.
    Collect,
    /// A node dies and comes back when all is over, if no other fault starts it. From then on, silent nodes are
    /// replaced.
    Lost,
    /// A node dies and comes back while its replicas are being replaced.
    LateReturn,
    /// A node dies and never comes back.
    LostForGood,
    /// A node loses its disk, and its machine joins as a new node.
    WipedDisk,
    /// A new node joins.
    Join,
    /// A replica moves every second.
    Move,
    /// Ranges are split in quick succession, and by size during the whole run.
    SplitStorm,
    /// A node that leads a sleeping range dies and is back within a second. Ranges sleep after short pauses in the
    /// whole run.
    SleeperRestart,
    /// Ranges are split and merged again while they are used, beside moves and a crash.
    MergeStorm,
    /// A node is put back from a snapshot of its machine.
    OldCopy,
    /// A node loses its engine, and keeps its log.
    StateLost,
    /// A block of a node's state cannot be read until its replicas are replaced; at times another node is down.
    BitRot,
    /// The nodes are spread over regions, with long, narrow or lossy links between them, for the rest of the run.
    UnevenLinks,
    /// One link is cut, and stays so.
    CutLink,
    /// One direction of one link is cut, and stays so.
    CutOneWay,
    /// So many links are cut that no node is reached by all others.
    CutLinks,
    /// A node runs for a fifth of the time.
    StarvedNode,
    /// Each fsync of a node takes half a second, while its other work goes on.
    SlowFsync,
    /// An fsync of a node does not return, while its other work goes on.
    HungFsync,
    /// Ranges are cut, moved and copied for a small load, during the whole run.
    Load,
}

impl Kind {
    /// All kinds after which every node is back soon.
    pub const ALL: [Kind; 22] = [
        Kind::Partition,
        Kind::OneWay,
        Kind::Loss,
        Kind::Duplicate,
        Kind::Reorder,
        Kind::SlowNode,
        Kind::Crash,
        Kind::GatewayKill,
        Kind::ParticipantKill,
        Kind::Blackout,
        Kind::CrashLoop,
        Kind::DiskStall,
        Kind::SlowDisk,
        Kind::FsyncError,
        Kind::ReadError,
        Kind::FullDisk,
        Kind::Pause,
        Kind::ClockRate,
        Kind::Transfer,
        Kind::Campaign,
        Kind::Split,
        Kind::Collect,
    ];

    /// The kinds that change the cluster for good.
    pub const TOPOLOGY: [Kind; 7] =
        [Kind::Lost, Kind::LateReturn, Kind::LostForGood, Kind::WipedDisk, Kind::Join, Kind::Move, Kind::SplitStorm];

    /// [`Kind::ALL`] and [`Kind::TOPOLOGY`].
    pub const LASTING: [Kind; 29] = {
        let mut kinds = [Kind::Lost; 29];
        let (passing, lasting) = kinds.split_at_mut(Kind::ALL.len());
        passing.copy_from_slice(&Kind::ALL);
        lasting.copy_from_slice(&Kind::TOPOLOGY);
        kinds
    };

    /// Kinds that are added on top of a plan, each with its own random stream, so that enabling one does not change the
    /// other faults.
    pub const ADDED: [Kind; 6] =
        [Kind::SleeperRestart, Kind::OldCopy, Kind::StateLost, Kind::MergeStorm, Kind::BitRot, Kind::UnevenLinks];

    /// The kinds during which a cluster must make progress ([`grey`]). A plan has one of them at most.
    pub const GREY: [Kind; 6] =
        [Kind::CutLink, Kind::CutOneWay, Kind::CutLinks, Kind::StarvedNode, Kind::SlowFsync, Kind::HungFsync];

    /// [`Kind::LASTING`], [`Kind::ADDED`], [`Kind::GREY`] and [`Kind::Load`].
    #[must_use]
    pub fn every() -> Vec<Kind> {
        [&Kind::LASTING[..], &Kind::ADDED, &Kind::GREY, &[Kind::Load]].concat()
    }

    /// The kinds without [`Kind::Collect`], for seeds that were found before it existed.
    pub const SECOND: [Kind; 21] = {
        let mut kinds = [Kind::Partition; 21];
        let mut at = 0;
        while at < kinds.len() {
            kinds[at] = Kind::ALL[at];
            at += 1;
        }
        kinds
    };

    /// The kinds of the oldest plans, without kills at the steps of a commit. Seeds from before leases and one-round
    /// commits need these to reproduce their findings.
    pub const FIRST: [Kind; 19] = {
        let mut kinds = [Kind::Partition; 19];
        let (mut from, mut to) = (0, 0);
        while from < Kind::SECOND.len() {
            if !matches!(Kind::SECOND[from], Kind::GatewayKill | Kind::ParticipantKill) {
                kinds[to] = Kind::SECOND[from];
                to += 1;
            }
            from += 1;
        }
        kinds
    };

    /// Its name on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Kind::Partition => "partition",
            Kind::OneWay => "one-way",
            Kind::Loss => "loss",
            Kind::Duplicate => "duplicate",
            Kind::Reorder => "reorder",
            Kind::SlowNode => "slow-node",
            Kind::Crash => "crash",
            Kind::GatewayKill => "gateway-kill",
            Kind::ParticipantKill => "participant-kill",
            Kind::Blackout => "blackout",
            Kind::CrashLoop => "crash-loop",
            Kind::DiskStall => "disk-stall",
            Kind::SlowDisk => "slow-disk",
            Kind::FsyncError => "fsync-error",
            Kind::ReadError => "read-error",
            Kind::FullDisk => "full-disk",
            Kind::Pause => "pause",
            Kind::ClockRate => "clock-rate",
            Kind::Transfer => "transfer",
            Kind::Campaign => "campaign",
            Kind::Split => "split",
            Kind::Collect => "collect",
            Kind::Lost => "lost",
            Kind::LateReturn => "late-return",
            Kind::LostForGood => "lost-for-good",
            Kind::WipedDisk => "wiped-disk",
            Kind::Join => "join",
            Kind::Move => "move",
            Kind::SplitStorm => "split-storm",
            Kind::SleeperRestart => "sleeper-restart",
            Kind::MergeStorm => "merge-storm",
            Kind::OldCopy => "old-copy",
            Kind::StateLost => "state-lost",
            Kind::BitRot => "bit-rot",
            Kind::UnevenLinks => "uneven-links",
            Kind::CutLink => "cut-link",
            Kind::CutOneWay => "cut-one-way",
            Kind::CutLinks => "cut-links",
            Kind::StarvedNode => "starved-node",
            Kind::SlowFsync => "slow-fsync",
            Kind::HungFsync => "hung-fsync",
            Kind::Load => "load",
        }
    }

    /// The kind of this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Kind> {
        Kind::every().into_iter().find(|kind| kind.name() == name)
    }
}

/// One fault of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The kind of the fault.
    pub kind: Kind,
    /// Its start, counted from the start of the workload.
    pub at: Duration,
    /// Its duration.
    pub lasts: Duration,
    /// Selects its targets.
    pub salt: u64,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (at, lasts) = (self.at.as_secs_f64(), self.lasts.as_secs_f64());
        write!(f, "{} at {at:.1} s for {lasts:.1} s", self.kind.name())
    }
}

/// Draws a plan of faults of these kinds for a run of about this length.
#[must_use]
pub fn plan(seed: u64, kinds: &[Kind], length: Duration) -> Vec<Fault> {
    let (load, kinds): (Vec<Kind>, Vec<Kind>) = kinds.iter().partition(|kind| **kind == Kind::Load);
    let (grey, kinds): (Vec<Kind>, Vec<Kind>) = kinds.iter().partition(|kind| Kind::GREY.contains(kind));
    let (added, others): (Vec<Kind>, Vec<Kind>) = kinds.iter().partition(|kind| Kind::ADDED.contains(kind));
    let mut faults = draw(seed, &others, length, 1);
    for kind in added {
        let stream = kind.name().bytes().fold(seed, |stream, byte| stream.rotate_left(7) ^ u64::from(byte));
        faults.extend(draw(stream, &[kind], length, 6));
    }
    // Damaged replicas on one node and lost ones on another may be a majority, which no repair can fix. So the seed
    // chooses one of the two.
    let (rot, loss) = (&[Kind::BitRot][..], &[Kind::OldCopy, Kind::StateLost][..]);
    if [rot, loss].iter().all(|group| group.iter().any(|kind| kinds.contains(kind))) {
        let left_out = if StdRng::seed_from_u64(seed).random() { rot } else { loss };
        faults.retain(|fault| !left_out.contains(&fault.kind));
    }
    // A grey fault doubles the length of a run, so only every other plan with further kinds gets one.
    faults.extend(draw_grey(seed, &grey, length, if kinds.is_empty() { 1.0 } else { 0.5 }));
    // It makes a run longer too, so beside other kinds only a quarter of the seeds have it.
    let is_loaded =
        !load.is_empty() && (kinds.is_empty() || StdRng::seed_from_u64(seed ^ 0x6c6f_6164).random_bool(0.25));
    if is_loaded {
        // No range is cut for its load once a storm of merges has begun. Later, the storm meets the pieces and their copies.
        faults.iter_mut().filter(|fault| fault.kind == Kind::MergeStorm).for_each(|storm| storm.at += length);
        faults.push(Fault { kind: Kind::Load, at: Duration::ZERO, lasts: length, salt: seed });
    }
    faults.indirect_sort_by_key(|fault| fault.at);
    faults
}

/// One fault that outlasts the cluster's grace, for this share of the seeds.
fn draw_grey(seed: u64, kinds: &[Kind], length: Duration, share: f64) -> Option<Fault> {
    let mut rng = StdRng::seed_from_u64(seed ^ 0x6772_6579);
    let kind = *kinds.choose(&mut rng)?;
    let (at, lasts) = (length.mul_f64(rng.random_range(0.0..0.5)), Duration::from_secs(rng.random_range(30..=60)));
    let fault = Fault { kind, at, lasts, salt: rng.random() };
    rng.random_bool(share).then_some(fault)
}

/// Faults that lie `spacing` times further apart than usual.
fn draw(seed: u64, kinds: &[Kind], length: Duration, spacing: u32) -> Vec<Fault> {
    let mut rng = StdRng::seed_from_u64(seed ^ 0x6661_756c_7473);
    let mut faults = Vec::new();
    if kinds.is_empty() {
        return faults;
    }
    let mut at = Duration::from_millis(rng.random_range(0..2_000)) * spacing;
    while at < length {
        let kind = kinds[rng.random_range(0..kinds.len())];
        let lasts = Duration::from_millis(rng.random_range(100..6_000));
        faults.push(Fault { kind, at, lasts, salt: rng.random() });
        at += Duration::from_millis(rng.random_range(200..4_000)) * spacing;
    }
    faults
}

/// Injects a fault, and ends it after its duration.
pub async fn inject(world: Arc<World>, fault: Fault) {
    tokio::time::sleep(fault.at).await;
    let mut rng = StdRng::seed_from_u64(fault.salt);
    let nodes = world.len();
    let at = rng.random_range(0..nodes);
    let name = fault.kind.name();
    world.trace().event(name, [at as u64 + 1, 0], &[], || format!("n{}        fault    {fault}", at + 1));
    match fault.kind {
        Kind::Partition => partition(&world, &mut rng, fault.lasts).await,
        Kind::OneWay => {
            let to = (at + rng.random_range(1..nodes.max(2))) % nodes;
            world.network().set(at as u64 + 1, to as u64 + 1, |weather| weather.cut = true);
            tokio::time::sleep(fault.lasts).await;
            world.network().set(at as u64 + 1, to as u64 + 1, |weather| weather.cut = false);
        }
        Kind::Loss => {
            let share = rng.random_range(0.02..0.4);
            everywhere(&world, fault.lasts, |weather, on| weather.loss = if on { share } else { 0.0 }).await;
        }
        Kind::Duplicate => {
            let share = rng.random_range(0.05..0.5);
            everywhere(&world, fault.lasts, |weather, on| weather.duplicates = if on { share } else { 0.0 }).await;
        }
        Kind::Reorder => {
            let share = rng.random_range(0.02..0.4);
            everywhere(&world, fault.lasts, |weather, on| weather.reorder = if on { share } else { 0.0 }).await;
        }
        Kind::SlowNode => {
            let slow = Duration::from_millis(rng.random_range(10..400));
            links_of(&world, at, slow);
            tokio::time::sleep(fault.lasts).await;
            links_of(&world, at, Duration::ZERO);
        }
        Kind::Crash => {
            world.crash(at).await;
            tokio::time::sleep(fault.lasts).await;
            restart(&world, at).await;
        }
        Kind::GatewayKill => {
            let side = if rng.random_bool(0.5) { Side::Sends } else { Side::Hears };
            kill_at(&world, at, side, &mut rng, fault.lasts).await;
        }
        Kind::ParticipantKill => {
            let side = if rng.random_bool(0.5) { Side::Receives } else { Side::Answers };
            kill_at(&world, at, side, &mut rng, fault.lasts).await;
        }
        Kind::Blackout => {
            for at in 0..nodes {
                world.crash(at).await;
            }
            tokio::time::sleep(fault.lasts / 4).await;
            for at in 0..nodes {
                restart(&world, at).await;
            }
        }
        Kind::CrashLoop => {
            for _ in 0..rng.random_range(2..6) {
                world.crash(at).await;
                tokio::time::sleep(Duration::from_millis(rng.random_range(0..200))).await;
                restart(&world, at).await;
                tokio::time::sleep(Duration::from_millis(rng.random_range(1..1_500))).await;
            }
        }
        Kind::DiskStall => {
            let until = tokio::time::Instant::now() + fault.lasts;
            world.disk(at).set(|trouble| trouble.stalls_until = Some(until));
            tokio::time::sleep(fault.lasts).await;
        }
        Kind::SlowDisk => {
            let slow = Duration::from_millis(rng.random_range(5..300));
            world.disk(at).set(|trouble| trouble.slow = slow);
            tokio::time::sleep(fault.lasts).await;
            world.disk(at).set(|trouble| trouble.slow = Duration::ZERO);
        }
        Kind::FsyncError => {
            world.disk(at).set(|trouble| trouble.fsync_fails = true);
            fails(&world, at, fault.lasts).await;
        }
        Kind::ReadError => {
            let one_of = rng.random_range(1..200);
            world.disk(at).set(|trouble| trouble.read_fails = Some(one_of));
            fails(&world, at, fault.lasts).await;
        }
        Kind::FullDisk => {
            world.disk(at).set(|trouble| trouble.full = true);
            tokio::time::sleep(fault.lasts).await;
            world.disk(at).set(|trouble| trouble.full = false);
            fails(&world, at, Duration::ZERO).await;
        }
        Kind::Pause => {
            if let Some(process) = world.process(at) {
                process.pause();
                tokio::time::sleep(fault.lasts * 3).await;
                process.resume();
            }
        }
        Kind::ClockRate => {
            if let Some(process) = world.process(at) {
                process.set_rate(*[0.5, 0.9, 1.1, 2.0, 4.0].get(rng.random_range(0..5)).unwrap_or(&1.0));
                tokio::time::sleep(fault.lasts).await;
                process.set_rate(1.0);
            }
        }
        Kind::Transfer => {
            for (at, range) in leaders(&world) {
                if rng.random_bool(0.5) {
                    let to = NodeId(rng.random_range(0..nodes) as u64 + 1);
                    if let Some((node, _)) = world.running(at) {
                        node.hand_over(range.0, to.0).await;
                    }
                }
            }
        }
        Kind::Campaign => {
            if let Some((node, _)) = world.running(at) {
                for view in node.store().all_views() {
                    if rng.random_bool(0.5) {
                        world.tell(at, Event::Campaign { range: view.descriptor.id });
                    }
                }
            }
        }
        Kind::Collect => {
            let retention = Duration::from_millis(rng.random_range(300..4_000));
            retain(&world, Some(retention));
            tokio::time::sleep(fault.lasts * 3).await;
            retain(&world, None);
        }
        Kind::Lost => topology::lose(&world, at).await,
        Kind::LateReturn => topology::return_late(&world, at, fault.lasts / 2).await,
        Kind::LostForGood => topology::lose_for_good(&world, at).await,
        Kind::WipedDisk => {
            topology::lose_for_good(&world, at).await;
            tokio::time::sleep(fault.lasts).await;
            topology::join(&world, at + 1).await;
        }
        Kind::Join => topology::join(&world, at).await,
        Kind::Move => topology::keep_moving(&world, &mut rng, fault.lasts * 3).await,
        Kind::OldCopy => forgetting::old_copy(&world, at, fault.lasts).await,
        Kind::StateLost => forgetting::lose_state(&world, at, fault.lasts).await,
        Kind::BitRot => rot::strike(&world, &mut rng, fault.lasts).await,
        Kind::UnevenLinks => geography::scatter(world.network(), &mut rng),
        Kind::CutLink | Kind::CutOneWay | Kind::CutLinks | Kind::StarvedNode | Kind::SlowFsync | Kind::HungFsync => {
            grey::strike(&world, fault).await;
        }
        // Carried out by the workload, which knows where its tables can be cut.
        Kind::Split | Kind::SplitStorm | Kind::MergeStorm => {}
        // Carried out by the run, which knows the other faults.
        Kind::SleeperRestart | Kind::Load => {}
    }
}

/// Kills a node at a step of the commit protocol, if one comes in time.
async fn kill_at(world: &World, at: usize, side: Side, rng: &mut StdRng, lasts: Duration) {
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

async fn everywhere(world: &World, lasts: Duration, change: impl Fn(&mut super::network::Weather, bool)) {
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
pub(super) async fn restart(world: &World, at: usize) {
    if let Err(why) = world.start(at).await {
        world.trace().note(|| why);
    }
}

fn retain(world: &World, retention: Option<Duration>) {
    for (node, _) in (0..world.len()).filter_map(|at| world.running(at)) {
        node.retain(retention);
    }
}

pub(super) fn leaders(world: &World) -> Vec<(usize, quorate_storage::RangeId)> {
    let mut found = Vec::new();
    for at in 0..world.len() {
        let Some((node, _)) = world.running(at) else { continue };
        let led = node.store().all_views().into_iter().filter(|view| view.role == Role::Leader);
        found.extend(led.map(|view| (at, view.descriptor.id)));
    }
    found
}

//! The faults of a run: planned from a seed, so that a plan can be repeated, printed and shrunk.
//!
//! A plan is a list of faults, each with its beginning, its length and a number of its own from which it draws its
//! targets. Leaving one out changes nothing about the others. `inject.rs` carries a fault out.

mod inject;

pub use inject::inject;
pub(super) use inject::{leaders, restart};

use super::clocks;
use quorate_sort::IndirectSort;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::fmt;
use std::time::Duration;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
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
    /// A client fills all disks, until its writes are refused.
    Filling,
    /// Wall clocks jump, those of one node or of all, during the whole run.
    ClockJump,
    /// A node does nothing for a while, and its monotonic clock stands still meanwhile.
    StoppedClock,
}

impl FaultKind {
    /// All kinds after which every node is back soon.
    pub const ALL: [FaultKind; 22] = [
        FaultKind::Partition,
        FaultKind::OneWay,
        FaultKind::Loss,
        FaultKind::Duplicate,
        FaultKind::Reorder,
        FaultKind::SlowNode,
        FaultKind::Crash,
        FaultKind::GatewayKill,
        FaultKind::ParticipantKill,
        FaultKind::Blackout,
        FaultKind::CrashLoop,
        FaultKind::DiskStall,
        FaultKind::SlowDisk,
        FaultKind::FsyncError,
        FaultKind::ReadError,
        FaultKind::FullDisk,
        FaultKind::Pause,
        FaultKind::ClockRate,
        FaultKind::Transfer,
        FaultKind::Campaign,
        FaultKind::Split,
        FaultKind::Collect,
    ];

    /// The kinds that change the cluster for good.
    pub const TOPOLOGY: [FaultKind; 7] = [
        FaultKind::Lost,
        FaultKind::LateReturn,
        FaultKind::LostForGood,
        FaultKind::WipedDisk,
        FaultKind::Join,
        FaultKind::Move,
        FaultKind::SplitStorm,
    ];

    /// [`FaultKind::ALL`] and [`FaultKind::TOPOLOGY`].
    pub const LASTING: [FaultKind; 29] = {
        let mut kinds = [FaultKind::Lost; 29];
        let (passing, lasting) = kinds.split_at_mut(FaultKind::ALL.len());
        passing.copy_from_slice(&FaultKind::ALL);
        lasting.copy_from_slice(&FaultKind::TOPOLOGY);
        kinds
    };

    /// Kinds that are added on top of a plan, each with its own random stream, so that enabling one does not change the
    /// other faults.
    pub const ADDED: [FaultKind; 7] = [
        FaultKind::SleeperRestart,
        FaultKind::OldCopy,
        FaultKind::StateLost,
        FaultKind::MergeStorm,
        FaultKind::BitRot,
        FaultKind::UnevenLinks,
        FaultKind::StoppedClock,
    ];

    /// The kinds during which a cluster must make progress ([`super::grey`]). A plan has one of them at most.
    pub const GREY: [FaultKind; 6] = [
        FaultKind::CutLink,
        FaultKind::CutOneWay,
        FaultKind::CutLinks,
        FaultKind::StarvedNode,
        FaultKind::SlowFsync,
        FaultKind::HungFsync,
    ];

    /// All kinds.
    #[must_use]
    pub fn every() -> Vec<FaultKind> {
        let with_clients = [FaultKind::Load, FaultKind::Filling, FaultKind::ClockJump];
        [&FaultKind::LASTING[..], &FaultKind::ADDED, &FaultKind::GREY, &with_clients].concat()
    }

    /// The kinds without [`FaultKind::Collect`], for seeds that were found before it existed.
    pub const SECOND: [FaultKind; 21] = {
        let mut kinds = [FaultKind::Partition; 21];
        let mut at = 0;
        while at < kinds.len() {
            kinds[at] = FaultKind::ALL[at];
            at += 1;
        }
        kinds
    };

    /// The kinds of the oldest plans, without kills at the steps of a commit. Seeds from before leases and one-round
    /// commits need these to reproduce their findings.
    pub const FIRST: [FaultKind; 19] = {
        let mut kinds = [FaultKind::Partition; 19];
        let (mut from, mut to) = (0, 0);
        while from < FaultKind::SECOND.len() {
            if !matches!(FaultKind::SECOND[from], FaultKind::GatewayKill | FaultKind::ParticipantKill) {
                kinds[to] = FaultKind::SECOND[from];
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
            FaultKind::Partition => "partition",
            FaultKind::OneWay => "one-way",
            FaultKind::Loss => "loss",
            FaultKind::Duplicate => "duplicate",
            FaultKind::Reorder => "reorder",
            FaultKind::SlowNode => "slow-node",
            FaultKind::Crash => "crash",
            FaultKind::GatewayKill => "gateway-kill",
            FaultKind::ParticipantKill => "participant-kill",
            FaultKind::Blackout => "blackout",
            FaultKind::CrashLoop => "crash-loop",
            FaultKind::DiskStall => "disk-stall",
            FaultKind::SlowDisk => "slow-disk",
            FaultKind::FsyncError => "fsync-error",
            FaultKind::ReadError => "read-error",
            FaultKind::FullDisk => "full-disk",
            FaultKind::Pause => "pause",
            FaultKind::ClockRate => "clock-rate",
            FaultKind::Transfer => "transfer",
            FaultKind::Campaign => "campaign",
            FaultKind::Split => "split",
            FaultKind::Collect => "collect",
            FaultKind::Lost => "lost",
            FaultKind::LateReturn => "late-return",
            FaultKind::LostForGood => "lost-for-good",
            FaultKind::WipedDisk => "wiped-disk",
            FaultKind::Join => "join",
            FaultKind::Move => "move",
            FaultKind::SplitStorm => "split-storm",
            FaultKind::SleeperRestart => "sleeper-restart",
            FaultKind::MergeStorm => "merge-storm",
            FaultKind::OldCopy => "old-copy",
            FaultKind::StateLost => "state-lost",
            FaultKind::BitRot => "bit-rot",
            FaultKind::UnevenLinks => "uneven-links",
            FaultKind::CutLink => "cut-link",
            FaultKind::CutOneWay => "cut-one-way",
            FaultKind::CutLinks => "cut-links",
            FaultKind::StarvedNode => "starved-node",
            FaultKind::SlowFsync => "slow-fsync",
            FaultKind::HungFsync => "hung-fsync",
            FaultKind::Load => "load",
            FaultKind::Filling => "filling",
            FaultKind::ClockJump => "clock-jump",
            FaultKind::StoppedClock => "stopped-clock",
        }
    }

    /// The kind of this name.
    #[must_use]
    pub fn named(name: &str) -> Option<FaultKind> {
        FaultKind::every().into_iter().find(|kind| kind.name() == name)
    }
}

/// One fault of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The kind of the fault.
    pub kind: FaultKind,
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
pub fn plan(seed: u64, kinds: &[FaultKind], length: Duration) -> Vec<Fault> {
    let (load, kinds): (Vec<FaultKind>, Vec<FaultKind>) = kinds.iter().partition(|kind| **kind == FaultKind::Load);
    let (filling, kinds): (Vec<FaultKind>, Vec<FaultKind>) =
        kinds.iter().partition(|kind| **kind == FaultKind::Filling);
    let (jumps, kinds): (Vec<FaultKind>, Vec<_>) = kinds.iter().partition(|kind| **kind == FaultKind::ClockJump);
    let (grey, kinds): (Vec<FaultKind>, Vec<FaultKind>) = kinds.iter().partition(|kind| FaultKind::GREY.contains(kind));
    let (added, others): (Vec<FaultKind>, Vec<FaultKind>) =
        kinds.iter().partition(|kind| FaultKind::ADDED.contains(kind));
    let mut faults = draw(seed, &others, length, 1);
    for kind in added {
        let stream = kind.name().bytes().fold(seed, |stream, byte| stream.rotate_left(7) ^ u64::from(byte));
        faults.extend(draw(stream, &[kind], length, 6));
    }
    // Damaged replicas on one node and lost ones on another may be a majority, which no repair can fix. So the seed
    // chooses one of the two.
    let (rot, loss) = (&[FaultKind::BitRot][..], &[FaultKind::OldCopy, FaultKind::StateLost][..]);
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
        faults.iter_mut().filter(|fault| fault.kind == FaultKind::MergeStorm).for_each(|storm| storm.at += length);
        faults.push(Fault { kind: FaultKind::Load, at: Duration::ZERO, lasts: length, salt: seed });
    }
    // The disks are filled once at most, and beside other kinds with a third of the seeds.
    let mut rng = StdRng::seed_from_u64(seed ^ 0x6669_6c6c);
    if kinds.is_empty() || rng.random_ratio(1, 3) {
        faults.extend(draw(rng.random(), &filling, length, 6).first());
    }
    if !jumps.is_empty() {
        clocks::add_to_plan(&mut faults, seed, length, kinds.is_empty());
    }
    faults.indirect_sort_by_key(|fault| fault.at);
    faults
}

/// One fault that outlasts the cluster's grace, for this share of the seeds.
fn draw_grey(seed: u64, kinds: &[FaultKind], length: Duration, share: f64) -> Option<Fault> {
    let mut rng = StdRng::seed_from_u64(seed ^ 0x6772_6579);
    let kind = *kinds.choose(&mut rng)?;
    let (at, lasts) = (length.mul_f64(rng.random_range(0.0..0.5)), Duration::from_secs(rng.random_range(30..=60)));
    let fault = Fault { kind, at, lasts, salt: rng.random() };
    rng.random_bool(share).then_some(fault)
}

/// Faults that lie `spacing` times further apart than usual.
fn draw(seed: u64, kinds: &[FaultKind], length: Duration, spacing: u32) -> Vec<Fault> {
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

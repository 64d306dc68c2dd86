//! One run: a world, a workload and faults; then healing, and all checkers.
//!
//! ```text
//!   form ─► set up ─► clients ┬─► clients end ─► heal ─► rest ─► the workload's own check ─► witness, replicas
//!                     faults ─┘                           no intent left, all replicas equal
//! ```
//! A [grey] fault returns between the healing and the rest, beside further clients.

use super::client::WorldTarget;
use super::disk::filling;
use super::fault::{self, Fault, FaultKind};
use super::grey;
use super::majority::{self, BrokenCluster};
use super::state::ClusterState;
use super::witnessed::LeasedSnapshotCounts;
use super::world::World;
use super::{clocks, placing, sleepers};
use crate::checker::{replicas, witness};
use crate::workload::{self, Clients, PROTOCOLS};
use quorate_bench::target::Target;
use quorate_txn::transaction::TransactionEnd;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// Virtual time that setting up may take, and clients after all faults are over.
const PHASE_TIMEOUT: Duration = Duration::from_secs(300);
/// Virtual time that a healed cluster may take to come to rest.
const REST_TIMEOUT: Duration = Duration::from_secs(120);
/// Virtual time after which the cluster is healed even if a fault has not ended.
const HEAL_DEADLINE: Duration = Duration::from_secs(600);
/// Virtual time of a whole run, which is far above the sum of its steps' limits.
const RUN_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Virtual time in which a coordinator learns of its commit in a sound cluster.
const ANSWER_TIME: Duration = Duration::from_secs(1);
/// Splits of one storm.
const STORM_SPLITS: usize = 12;
/// Sessions of one run.
const CLIENTS: usize = 5;
/// Further sessions while a grey fault is alone. They are fewer, so that their transactions outlast its grace.
const LATE_CLIENTS: usize = 2;
/// Virtual time of a run in which faults begin.
const FAULT_PERIOD: Duration = Duration::from_secs(25);

/// The workloads that write strings. Every fourth seed stores all of those as large values.
const WITH_STRINGS: [&str; 7] = ["backup", "changes", "large", "list-append", "search", "tpcc", "vectors"];

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct RunPlan {
    /// The source of all randomness.
    pub seed: u64,
    /// Name of the workload.
    pub workload: &'static str,
    /// Nodes of the cluster.
    pub nodes: usize,
    /// Transactions that clients try, all together.
    pub steps: u64,
    /// Longest pause of a client between two transactions.
    pub think: Duration,
    /// The values from which clients choose their `commit_protocol`.
    pub protocols: &'static [&'static str],
    /// The faults to inject.
    pub faults: Vec<Fault>,
    /// Whether leaders serve reads under leases, instead of confirming each with a quorum.
    pub leases: bool,
    /// Whether the cluster setting `oracle_lease` is on.
    pub oracle_lease: bool,
    /// The localities of the first nodes.
    pub localities: &'static [&'static str],
    /// Whether to keep a story.
    pub tells: bool,
    /// The bug that is planted; none if empty.
    pub mutation: &'static str,
}

impl RunPlan {
    fn is_loaded(&self) -> bool {
        self.faults.iter().any(|fault| fault.kind == FaultKind::Load)
    }

    pub(super) fn has_clock_jumps(&self) -> bool {
        self.faults.iter().any(|fault| fault.kind == FaultKind::ClockJump)
    }

    /// The plan of a seed.
    #[must_use]
    pub fn of(seed: u64, workload: &'static str, nodes: usize, steps: u64, kinds: &[FaultKind]) -> RunPlan {
        let mut faults = fault::plan(seed, kinds, FAULT_PERIOD);
        // The pages that its clients write at once exceed the reserve of a simulated disk.
        let exceeds_reserve = workload == "large";
        // A full disk rightly ends the holds that keep more history than a short retention does.
        let loses_holds = matches!(workload, "changes" | "backup" | "subscription")
            && faults.iter().any(|fault| matches!(fault.kind, FaultKind::Collect | FaultKind::ClockJump));
        faults.retain(|fault| fault.kind != FaultKind::Filling || !(exceeds_reserve || loses_holds));
        let protocols: &[&str] = if kinds == FaultKind::FIRST { &["three_phase"] } else { &PROTOCOLS };
        let think = Duration::from_millis(300);
        let leases = kinds != FaultKind::FIRST;
        RunPlan {
            seed,
            workload,
            nodes,
            steps,
            think,
            protocols,
            faults,
            leases,
            oracle_lease: false,
            localities: &[],
            tells: false,
            mutation: "",
        }
    }
}

/// The result of a run.
#[derive(Clone, Debug, Default)]
pub struct RunReport {
    /// Everything that contradicts a rule; empty is good.
    pub violations: Vec<String>,
    /// Transactions of the cluster: committed, aborted, unknown to their clients.
    pub transactions: [u64; 3],
    /// Faults injected, by kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// Snapshots under the oracle's lease.
    pub leased: LeasedSnapshotCounts,
    /// Ranges that were absorbed.
    pub merges: usize,
    /// Whether the faults destroyed a majority, so that the run ended with a recovery.
    pub recovered: bool,
    /// Virtual time.
    pub virtual_time: Duration,
    /// Messages between nodes.
    pub messages: u64,
    /// Hash of everything that happened.
    pub hash: u64,
    /// The trace, if the plan asked for it.
    pub story: Vec<String>,
}

/// Runs a plan on its own thread and runtime. A thread counts the steps until a statement yields, so a count left by an
/// earlier run would change the schedule.
///
/// # Errors
/// The runtime cannot be made.
pub fn run(plan: &RunPlan) -> std::io::Result<RunReport> {
    let ended = std::thread::scope(|scope| scope.spawn(|| run_here(plan)).join());
    ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn run_here(plan: &RunPlan) -> std::io::Result<RunReport> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build()?;
    quorate_storage::mutation::plant(plan.mutation);
    let (mut report, wreck) = runtime.block_on(drive(plan));
    if let Some(wreck) = wreck {
        let failure = wreck.recover(plan.seed).err();
        report.violations.extend(failure.map(|why| format!("the recovery from a lost majority has failed: {why}")));
        report.recovered = true;
    }
    Ok(report)
}

async fn drive(plan: &RunPlan) -> (RunReport, Option<BrokenCluster>) {
    let (mut report, mut wreck) = (RunReport::default(), None);
    let world = match World::form(plan).await {
        Ok(world) => world,
        Err(why) => {
            report.violations.push(format!("the cluster did not form: {why}"));
            return (report, None);
        }
    };
    let target: Arc<dyn Target> = Arc::new(WorldTarget::new(world.clone()));
    let workload = workload::named(plan.workload);
    let set_up = async {
        if plan.seed % 4 == 3 && WITH_STRINGS.contains(&plan.workload) {
            target.connect(0).await?.query(crate::ALL_VALUES_LARGE).await?;
        }
        if plan.oracle_lease {
            target.connect(0).await?.query("SELECT quorate.set_cluster_setting('oracle_lease', 'on')").await?;
        }
        if plan.is_loaded() {
            world.place_by_load_from(placing::RATE);
            placing::set_up(target.as_ref()).await?;
        }
        if plan.faults.iter().any(|fault| fault.kind == FaultKind::Filling) {
            filling::set_up(target.as_ref()).await?;
        }
        if plan.has_clock_jumps() {
            clocks::set_up(target.as_ref()).await?;
        }
        workload.set_up(target.as_ref()).await
    };
    match tokio::time::timeout(PHASE_TIMEOUT, set_up).await {
        Ok(Ok(())) => {
            let played = tokio::time::timeout(RUN_TIMEOUT, play(plan, &world, &target, &workload, &mut report)).await;
            if let Err(why) = played.unwrap_or_else(|_| Err("the run does not end".to_owned())) {
                wreck = majority::examine(&world, why).await.map_err(|why| report.violations.push(why)).ok();
            }
        }
        Ok(Err(error)) => report.violations.push(format!("the workload was not set up: {error}")),
        Err(_) => report.violations.push("the workload waits for ever to be set up".to_owned()),
    }
    report.violations.extend(world.observed());
    report.virtual_time = Duration::from_micros(world.trace().now());
    report.leased = world.witnessed().leased_snapshots();
    report.merges = world.merges();
    report.messages = world.network().sent();
    report.hash = world.trace().hash();
    report.story = world.trace().story();
    world.end().await;
    (report, wreck)
}

/// Fails if the cluster does not heal; other violations are added to the report.
async fn play(
    plan: &RunPlan,
    world: &Arc<World>,
    target: &Arc<dyn Target>,
    workload: &Arc<dyn workload::Workload>,
    report: &mut RunReport,
) -> Result<(), String> {
    let think = if plan.is_loaded() { plan.think * placing::THINK_TIME_FACTOR } else { plan.think };
    let clients = Arc::new(Clients::new(plan.steps, think, plan.protocols));
    let start = |numbers: std::ops::Range<usize>| {
        let seed = |at: usize| plan.seed.wrapping_mul(31) ^ at as u64;
        JoinSet::from_iter(numbers.map(|at| clients.clone().client(at, seed(at), target.clone(), workload.clone())))
    };
    let mut playing = start(0..CLIENTS);
    let (mut faults, mut restarts) = (JoinSet::new(), Vec::new());
    for fault in &plan.faults {
        *report.faults.entry(fault.kind.name()).or_default() += 1;
        if matches!(fault.kind, FaultKind::Split | FaultKind::SplitStorm) {
            let (workload, target, fault) = (workload.clone(), target.clone(), *fault);
            faults.spawn(async move {
                tokio::time::sleep(fault.at).await;
                let mut rng = StdRng::seed_from_u64(fault.salt);
                for _ in 0..if fault.kind == FaultKind::Split { 1 } else { STORM_SPLITS } {
                    let at = rng.random_range(0..1_000);
                    workload.split(target.as_ref(), at, rng.random()).await;
                }
            });
        } else if fault.kind == FaultKind::SleeperRestart {
            restarts.push(tokio::spawn(sleepers::restart_leader(world.clone(), *fault, plan.faults.clone())));
        } else if fault.kind == FaultKind::Load {
            faults.spawn(placing::shop(world.clone(), target.clone(), *fault));
        } else if fault.kind == FaultKind::Filling {
            faults.spawn(filling::strike(world.clone(), target.clone(), *fault));
        } else if fault.kind == FaultKind::MergeStorm {
            faults.spawn(super::merging::storm(world.clone(), workload.clone(), target.clone(), *fault));
        } else {
            faults.spawn(fault::inject(world.clone(), *fault));
        }
        if fault.kind == FaultKind::Collect {
            faults.spawn(look_back(workload.clone(), target.clone(), *fault));
        }
    }
    // A split is a client's statement, and may wait for a node that only the healing starts.
    drop(tokio::time::timeout(HEAL_DEADLINE, join(&mut faults, &mut report.violations)).await);
    for restart in restarts {
        report.violations.extend(restart.await.unwrap_or_else(|error| vec![format!("a restart panicked: {error}")]));
    }
    heal(world).await;
    super::forgetting::rejoined(world, REST_TIMEOUT).await?;
    finish_clients(plan, &clients, &mut playing, &mut report.violations).await?;
    finish("faults", &mut faults, &mut report.violations).await?;
    if let Some(fault) = plan.faults.iter().find(|fault| FaultKind::GREY.contains(&fault.kind)) {
        // Prepared transactions stay undecided until the workload is wound up.
        rest(world, Attempts::MayBeOpen).await?;
        clients.resume(plan.steps);
        let mut playing = start(CLIENTS..CLIENTS + LATE_CLIENTS);
        report.violations.extend(grey::endure(world, *fault).await);
        finish_clients(plan, &clients, &mut playing, &mut report.violations).await?;
    }
    let ended = tokio::time::timeout(PHASE_TIMEOUT, workload.wind_up(target.as_ref())).await;
    let ended = ended.map_err(|_| "what clients left open waits for ever")?;
    ended.map_err(|error| format!("what clients left open was not ended: {error}"))?;
    rest(world, Attempts::Decided).await?;
    match tokio::time::timeout(PHASE_TIMEOUT, workload.check(target.as_ref())).await {
        Ok(Ok(found)) => report.violations.extend(found),
        Ok(Err(error)) => report.violations.push(format!("the check could not be made: {error}")),
        Err(_) => report.violations.push("the check waits for ever".to_owned()),
    }
    rest(world, Attempts::Decided).await?;
    report.violations.extend(sleepers::all_asleep(world).await.err());
    let checked = check_transactions(world, report).await;
    report.violations.extend(checked.err());
    Ok(())
}

/// Compares all transactions that have ended with the final state, and counts them.
async fn check_transactions(world: &World, report: &mut RunReport) -> Result<(), String> {
    let mut transactions = Vec::new();
    for is_last in [false, true] {
        let mut state =
            ClusterState::read(&world.states()).map_err(|error| format!("the state cannot be read: {error}"))?;
        world.complete(&mut state);
        transactions.extend(world.witnessed().take());
        let found = witness::check(&transactions, &state);
        if is_last || found.is_empty() || !state.contradictions.is_empty() {
            report.violations.extend(state.contradictions.iter().cloned().chain(found));
            break;
        }
        // A node's own transaction may have committed, and not have its answer yet.
        tokio::time::sleep(ANSWER_TIME).await;
    }
    for witness in &transactions {
        let kind = match witness.seen.end {
            TransactionEnd::Committed(_) => 0,
            TransactionEnd::Aborted => 1,
            TransactionEnd::Unknown => 2,
        };
        report.transactions[kind] += 1;
    }
    Ok(())
}

/// Reads past states while they are being collected: once, and again later in the same transaction. The witness checks
/// the rows; a refused read is no violation.
async fn look_back(workload: Arc<dyn workload::Workload>, target: Arc<dyn Target>, fault: Fault) {
    tokio::time::sleep(fault.at).await;
    let mut rng = StdRng::seed_from_u64(fault.salt ^ 0x0070_6173_7400);
    let until = tokio::time::Instant::now() + fault.lasts * 3;
    while tokio::time::Instant::now() < until {
        let age = rng.random_range(0.01..5.0);
        let pause = Duration::from_millis(rng.random_range(10..4_000));
        if let Ok(mut connection) = target.connect(rng.random_range(0..16)).await {
            let looking = async {
                connection.batch(&format!("BEGIN AS OF SYSTEM TIME '-{age:.2}s'")).await?;
                connection.query(workload.query()).await?;
                tokio::time::sleep(pause).await;
                connection.query(workload.query()).await?;
                connection.batch("COMMIT").await
            };
            // Ignore failures: the node may be down or paused, or the state collected.
            drop(tokio::time::timeout(pause * 2, looking).await);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Waits for all tasks. A panic of one is a violation.
async fn join(tasks: &mut JoinSet<()>, violations: &mut Vec<String>) {
    while let Some(ended) = tasks.join_next().await {
        violations.extend(ended.err().map(|error| format!("a task of the run panicked: {error}")));
    }
}

/// Waits for tasks that no fault holds up any more.
async fn finish(who: &str, tasks: &mut JoinSet<()>, violations: &mut Vec<String>) -> Result<(), String> {
    let ended = tokio::time::timeout(PHASE_TIMEOUT, join(tasks, violations)).await;
    ended.map_err(|_| format!("{who} still wait {} s after the healing", PHASE_TIMEOUT.as_secs()))
}

/// Like [`finish`]. Uneven links outlast the healing, so over them the clients get more time for as long as they progress.
async fn finish_clients(
    plan: &RunPlan,
    clients: &Clients,
    tasks: &mut JoinSet<()>,
    violations: &mut Vec<String>,
) -> Result<(), String> {
    let is_slow = plan.faults.iter().any(|fault| fault.kind == FaultKind::UnevenLinks);
    loop {
        let left = clients.left();
        let ended = finish("clients", tasks, violations).await;
        if ended.is_ok() || !is_slow || clients.left() == left {
            return ended;
        }
    }
}

/// Ends all faults of links and disks, and starts every node.
async fn heal(world: &Arc<World>) {
    world.network().heal();
    for at in 0..world.len() {
        world.disk(at).set(|trouble| *trouble = super::disk::DiskFaults::default());
        if let Some(process) = world.process(at) {
            process.resume();
            process.set_clock_rate(1.0);
        }
        if world.running(at).is_some_and(|(node, _)| node.failure().is_some()) {
            world.crash(at).await;
        }
        if let Err(why) = world.start(at).await {
            world.trace().note(|| why);
        }
    }
}

/// The state of the attempts to commit in a cluster at rest.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempts {
    Decided,
    MayBeOpen,
}

/// Waits until all replicas are sound and equal.
async fn rest(world: &Arc<World>, attempts: Attempts) -> Result<(), String> {
    let began = tokio::time::Instant::now();
    let mut why = String::new();
    while began.elapsed() < REST_TIMEOUT {
        tokio::time::sleep(Duration::from_millis(500)).await;
        if let Some(at) = world.states().iter().position(|state| state.has_injected_damage()) {
            let failure = world.running(at).and_then(|(node, _)| node.failure());
            let stopped = failure.map(|error| format!(", and the node has stopped: {error}")).unwrap_or_default();
            why = format!("the damage on n{} is not repaired{stopped}", at + 1);
            continue;
        }
        let state = ClusterState::read(&world.states()).map_err(|error| error.to_string())?;
        if attempts == Attempts::Decided && !state.undecided().is_empty() {
            why = format!("attempts that nobody ends: {:?}", state.undecided());
            continue;
        }
        match replicas::check(world) {
            Ok(()) => return Ok(()),
            Err(found) => why = found,
        }
    }
    Err(format!("no rest {} s after all faults were over: {why}", REST_TIMEOUT.as_secs()))
}

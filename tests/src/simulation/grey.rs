//! Grey failures, in which a node or a link fails by halves and stays so, and the progress that a cluster owes meanwhile.
//!
//! ```text
//!   sickness   ├────────────────────── 30 to 60 s ──────────────────────┤
//!   probes     ├────── grace, 20 s ──────┼──────────── judged ──────────┤
//! ```
//! A grey fault strikes twice. The first time is amid the other faults of its plan, where only safety is checked (`strike`). The
//! second time it is alone in a cluster that has healed ([`endure`]). Every range then has a sound majority, and any two nodes are
//! connected directly or through a third, so the sound nodes must lead all keys and commit promptly.
//!
//! A probe updates rows of its own in a table that no workload uses. Each sound node has one for each range, and one for two ranges.

use super::client::WorldTarget;
use super::fault::{Fault, FaultKind, leaders};
use super::world::World;
use futures::future::join_all;
use quorate_bench::target::{Connection, Target, TargetError};
use quorate_storage::keys::{DIRECTORY_PREFIX, END_PREFIX};
use quorate_storage::{ORACLE_RANGE, Role};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// The time that a cluster has to notice a sickness and to work around it.
pub const GRACE_PERIOD: Duration = Duration::from_secs(20);
/// The time that an fsync of a slow disk takes.
const SLOW_FSYNC: Duration = Duration::from_millis(500);
/// A starved node runs for one part in so many of each period.
const STARVED_FRACTION: u32 = 5;

/// The database of the probes.
const DATABASE: &str = "probes";
/// The ranges of their table, and the rows in each.
const RANGES: usize = 3;
const ROWS: usize = 100;
/// The ranges that each probe of a node writes.
const PROBES: [&[usize]; 4] = [&[0], &[1], &[2], &[0, 2]];
/// The pause of a node between two probes.
const PROBE_PAUSE: Duration = Duration::from_millis(200);
/// A commit is prompt within this time, and so many round trips of the longest path.
const PROMPT_COMMIT: (Duration, u32) = (Duration::from_millis(60), 12);
/// A probe that takes this long has stalled.
const STALL_THRESHOLD: Duration = Duration::from_secs(5);
/// How often the leaders are looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A grey fault with its targets. Nodes are given by their places.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GreyFault {
    /// Nothing arrives from the first node of a pair at the second.
    Cut(Vec<(usize, usize)>),
    /// A node runs for a fifth of each period.
    Starved(usize, Duration),
    /// Each fsync of a node takes this much longer.
    SlowFsync(usize, Duration),
    /// No fsync of a node returns.
    HungFsync(usize),
}

impl GreyFault {
    /// Draws the targets of a fault among the nodes that run. An even salt strikes the leader of the oracle, an odd one that of any
    /// range. `None` if the other nodes could not do without it.
    fn of(world: &World, fault: Fault) -> Option<GreyFault> {
        let mut rng = StdRng::seed_from_u64(fault.salt);
        let mut nodes = running(world);
        nodes.shuffle(&mut rng);
        let mut leaders = leaders(world);
        leaders.retain(|(_, range)| *range == ORACLE_RANGE || fault.salt % 2 == 1);
        if let Some((leader, _)) = leaders.choose(&mut rng) {
            let place = nodes.iter().position(|at| at == leader)?;
            nodes.swap(0, place);
        }
        let [at, other, _, ..] = nodes[..] else { return None };
        let both_ways = |links: Vec<(usize, usize)>| links.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]).collect();
        Some(match fault.kind {
            FaultKind::CutLink => GreyFault::Cut(both_ways(vec![(at, other)])),
            FaultKind::CutOneWay => GreyFault::Cut(vec![if rng.random() { (at, other) } else { (other, at) }]),
            FaultKind::CutLinks => GreyFault::Cut(both_ways(tangle(&nodes, rng.random()))),
            FaultKind::StarvedNode => GreyFault::Starved(at, Duration::from_millis(rng.random_range(100..=1_000))),
            FaultKind::SlowFsync => GreyFault::SlowFsync(at, SLOW_FSYNC),
            FaultKind::HungFsync => GreyFault::HungFsync(at),
            _ => return None,
        })
    }

    /// The node that is not sound. The nodes at the ends of a cut link are.
    fn sick_node(&self) -> Option<usize> {
        match *self {
            GreyFault::Cut(_) => None,
            GreyFault::Starved(at, _) | GreyFault::SlowFsync(at, _) | GreyFault::HungFsync(at) => Some(at),
        }
    }

    /// Whether the node is to lead nothing, in a cluster of so many. Of three, only one is reached by all beside a cut link.
    fn unseats(&self, at: usize, nodes: usize) -> bool {
        match self {
            GreyFault::Cut(links) => nodes == 3 && links.iter().any(|(from, to)| at == *from || at == *to),
            _ => self.sick_node() == Some(at),
        }
    }

    /// Makes the world sick for this long.
    pub async fn afflict(&self, world: &World, lasts: Duration) {
        let end = Instant::now() + lasts;
        world.trace().event("sickness", [0, 0], &[], || format!("          sick     {self}"));
        match *self {
            GreyFault::Cut(ref links) => {
                let cut = |on| {
                    for (from, to) in links {
                        world.network().set(*from as u64 + 1, *to as u64 + 1, |weather| weather.cut = on);
                    }
                };
                cut(true);
                sleep_until(end).await;
                cut(false);
            }
            GreyFault::Starved(at, period) => {
                while Instant::now() < end {
                    let process = world.process(at).inspect(quorate_net::process::SimulatedProcess::pause);
                    sleep(period - period / STARVED_FRACTION).await;
                    process.inspect(quorate_net::process::SimulatedProcess::resume);
                    sleep(period / STARVED_FRACTION).await;
                }
            }
            GreyFault::SlowFsync(at, slow) => {
                world.disk(at).set(|trouble| trouble.slow_fsync = slow);
                sleep_until(end).await;
                world.disk(at).set(|trouble| trouble.slow_fsync = Duration::ZERO);
            }
            GreyFault::HungFsync(at) => {
                world.disk(at).set(|trouble| trouble.fsync_hangs_until = Some(end));
                sleep_until(end).await;
            }
        }
        world.trace().event("recovery", [0, 0], &[], || format!("          over     {self}"));
    }
}

impl std::fmt::Display for GreyFault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            GreyFault::Cut(links) => {
                let links = Vec::from_iter(links.iter().map(|(from, to)| format!("n{} to n{}", from + 1, to + 1)));
                write!(f, "nothing gets from {}", links.join(", "))
            }
            GreyFault::Starved(at, period) => {
                write!(f, "n{} runs for {:?} in {period:?}", at + 1, *period / STARVED_FRACTION)
            }
            GreyFault::SlowFsync(at, slow) => write!(f, "each fsync of n{} takes {slow:?}", at + 1),
            GreyFault::HungFsync(at) => write!(f, "the fsync of n{} hangs", at + 1),
        }
    }
}

/// Links whose cuts leave no node that all others reach, and yet a way between any two through a third: all those of a ring, or
/// every other one. Three nodes can spare only one link.
fn tangle(nodes: &[usize], is_ring: bool) -> Vec<(usize, usize)> {
    let ring = (0..nodes.len()).map(|place| (nodes[place], nodes[(place + 1) % nodes.len()]));
    match nodes.len() {
        ..=3 => ring.take(1).collect(),
        5.. if is_ring => ring.collect(),
        _ => ring.step_by(2).collect(),
    }
}

fn running(world: &World) -> Vec<usize> {
    (0..world.len()).filter(|at| world.running(*at).is_some()).collect()
}

/// Injects a grey fault amid others, for a third of its time.
pub(super) async fn strike(world: &World, fault: Fault) {
    if let Some(sickness) = GreyFault::of(world, fault) {
        sickness.afflict(world, fault.lasts / 3).await;
    }
}

/// Injects a grey fault into a sound cluster. Returns the ways in which the cluster fails to make progress after [`GRACE_PERIOD`].
pub async fn endure(world: &Arc<World>, fault: Fault) -> Vec<String> {
    match timeout(GRACE_PERIOD * 10, set_up(world)).await {
        Ok(Ok(())) => {}
        failed => return vec![format!("the table of the probes was not made: {failed:?}")],
    }
    let Some(sickness) = GreyFault::of(world, fault) else { return Vec::new() };
    let (mut sound, mut leading) = (running(world), running(world));
    leading.retain(|at| !sickness.unseats(*at, world.len()));
    sound.retain(|at| Some(*at) != sickness.sick_node());
    let (judged, end) = (Instant::now() + GRACE_PERIOD, Instant::now() + fault.lasts);
    let probes = join_all(sound.iter().map(|at| probe(world, *at, judged, end)));
    let ((), found, is_led) =
        tokio::join!(biased; sickness.afflict(world, fault.lasts), probes, come_to_lead(world, &leading, judged, end));
    let mut found = found.concat();
    found.extend((!is_led).then(|| "some keys have no leader on a sound node".to_owned()));
    found.into_iter().map(|found| format!("no progress while {sickness}: {found}")).collect()
}

async fn set_up(world: &Arc<World>) -> Result<(), TargetError> {
    let (nodes, at) = (WorldTarget::new(world.clone()), running(world).first().copied().unwrap_or(0));
    nodes.connect(at).await?.batch(&format!("CREATE DATABASE {DATABASE}")).await?;
    let mut connection = nodes.connect_to(at, DATABASE).await?;
    connection.batch("CREATE TABLE probe (id INT PRIMARY KEY, commits INT NOT NULL DEFAULT 0)").await?;
    for range in 0..RANGES {
        let (first, nodes) = (range * ROWS, world.len());
        connection.batch(&format!("INSERT INTO probe SELECT generate_series({first}, {first} + {nodes})")).await?;
        connection.batch(&format!("ALTER TABLE probe SPLIT AT VALUES ({first})")).await?;
    }
    Ok(())
}

/// The runs of one probe that were judged.
#[derive(Clone, Default)]
struct Tally {
    prompt: usize,
    late: usize,
    /// The last error of a probe that was late.
    error: Option<String>,
    has_stalled: bool,
}

impl Tally {
    /// The lack of progress, if there is one. A leader that moves makes a probe late, so a quarter of them may be.
    fn judge(&self, prompt: Duration) -> Option<String> {
        let all = self.prompt + self.late;
        let error = self.error.as_ref().map(|error| format!(" ({error})")).unwrap_or_default();
        if self.has_stalled || all == 0 {
            return Some(format!("has no answer for {STALL_THRESHOLD:?}"));
        }
        (self.late * 4 > all).then(|| format!("commits only {} of {all} times within {prompt:?}{error}", self.prompt))
    }
}

/// Runs one probe after the other until `end`, through the node at `at`. Describes each lack of progress.
async fn probe(world: &Arc<World>, at: usize, judged: Instant, end: Instant) -> Vec<String> {
    let prompt = PROMPT_COMMIT.0 + PROMPT_COMMIT.1 * world.network().longest_round_trip();
    let (nodes, mut connection) = (WorldTarget::new(world.clone()), None);
    let rows =
        PROBES.map(|ranges| Vec::from_iter(ranges.iter().map(|range| (range * ROWS + at).to_string())).join(", "));
    let (mut tallies, mut lost) = (vec![Tally::default(); PROBES.len()], Duration::ZERO);
    for turn in (0..PROBES.len()).cycle().take_while(|_| Instant::now() < end) {
        let began = Instant::now();
        let outcome = timeout(STALL_THRESHOLD, commit(&nodes, at, &mut connection, &rows[turn])).await;
        lost += began.max(judged).elapsed().saturating_sub(prompt);
        let tally = &mut tallies[turn];
        match outcome {
            _ if began < judged => {}
            Ok(Ok(())) if began.elapsed() <= prompt => tally.prompt += 1,
            Ok(Ok(())) => tally.late += 1,
            Ok(Err(error)) => (tally.late, tally.error) = (tally.late + 1, Some(error.to_string())),
            Err(_) => tally.has_stalled = true,
        }
        sleep(PROBE_PAUSE).await;
    }
    let found =
        tallies.iter().zip(&rows).filter_map(|(tally, rows)| Some(format!("{} for rows {rows}", tally.judge(prompt)?)));
    // A few late probes may still fill most of the time.
    let waited = (lost * 4 > end - judged).then(|| format!("loses {lost:?} of {:?} in late commits", end - judged));
    found.chain(waited).map(|found| format!("n{} {found}", at + 1)).collect()
}

/// Updates some rows. The connection is kept only after a success, since a statement that has stalled still occupies it.
async fn commit(
    nodes: &WorldTarget,
    at: usize,
    kept: &mut Option<Box<dyn Connection>>,
    rows: &str,
) -> Result<(), TargetError> {
    let mut connection = match kept.take() {
        Some(connection) => connection,
        None => nodes.connect_to(at, DATABASE).await?,
    };
    connection.batch(&format!("UPDATE probe SET commits = commits + 1 WHERE id IN ({rows})")).await?;
    *kept = Some(connection);
    Ok(())
}

/// Whether the `sound` nodes lead all keys at some moment between `from` and `until`.
async fn come_to_lead(world: &World, sound: &[usize], from: Instant, until: Instant) -> bool {
    sleep_until(from).await;
    while Instant::now() < until {
        let views = sound.iter().filter_map(|at| world.running(*at)).flat_map(|(node, _)| node.store().all_views());
        let led = views.filter(|view| view.role == Role::Leader);
        let mut spans = Vec::from_iter(led.map(|view| view.descriptor.span.clone()));
        spans.sort_unstable();
        let reached = spans.into_iter().fold(vec![DIRECTORY_PREFIX], |reached, span| {
            if span.start <= reached { reached.max(span.end) } else { reached }
        });
        if reached == [END_PREFIX] {
            return true;
        }
        sleep(POLL_INTERVAL).await;
    }
    false
}

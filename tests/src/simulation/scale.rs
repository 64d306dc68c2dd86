//! Three nodes with many ranges grow to many nodes: the cluster must even out within minutes, and then stand still.
//! Then it serves clients (`capacity.rs`).

use super::accounts::{self, ClosedLoopLoad};
use super::{RunPlan, World};
use futures::{StreamExt, TryStreamExt, stream};
use quorate_storage::Role;
use std::fmt;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const FOUNDERS: usize = 3;
const SPLITS_AT_ONCE: usize = 512;
/// Without a change for this long, the cluster is at rest.
const QUIET_TIME: Duration = Duration::from_secs(25);
const RUN_TIMEOUT: Duration = Duration::from_secs(600);

/// The distribution of replicas at one moment.
#[derive(Debug, Default, PartialEq, Eq)]
struct Census {
    /// By node.
    replicas: Vec<u64>,
    leaders: Vec<u64>,
    /// Summed over the ranges: replicas that were added to the first three, and terms.
    copies: u64,
    terms: u64,
}

impl Census {
    fn of(world: &World) -> Census {
        let mut census = Census::default();
        for (node, _) in (0..world.len()).filter_map(|at| world.running(at)) {
            let views = node.store().all_views();
            let led = || views.iter().filter(|view| view.role == Role::Leader);
            census.replicas.push(views.len() as u64);
            census.leaders.push(led().count() as u64);
            census.copies += led().map(|view| view.descriptor.next_replica.0 - 1 - FOUNDERS as u64).sum::<u64>();
            census.terms += led().map(|view| view.term).sum::<u64>();
        }
        census
    }

    /// The fewest copies that lead to these numbers of replicas.
    fn needed(&self) -> u64 {
        self.replicas.iter().skip(FOUNDERS).sum()
    }

    fn judge(&self) -> Result<(), String> {
        let (least, most) = extremes(&self.replicas);
        let fault = if self.replicas.iter().sum::<u64>() != 3 * self.leaders.iter().sum::<u64>() {
            "a range lacks a leader, or has not three replicas"
        } else if most > least + most / 10 + 1 {
            "the nodes are uneven"
        } else if self.copies * 20 > self.needed() * 21 {
            "more than one copy in twenty was in vain"
        } else {
            return Ok(());
        };
        Err(format!("{fault}: {self}"))
    }
}

impl fmt::Display for Census {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [replicas, leaders] = [&self.replicas, &self.leaders].map(|counts| extremes(counts));
        write!(f, "{} to {} replicas and {} to {} leaders a node; ", replicas.0, replicas.1, leaders.0, leaders.1)?;
        write!(f, "{} copies made, {} on new nodes", self.copies, self.needed())
    }
}

/// A cluster that has grown and come to rest.
#[derive(Debug)]
pub struct Growth {
    /// The virtual time from the first join to the last change.
    pub time: Duration,
    census: Census,
}

impl Growth {
    pub(super) fn json(&self) -> serde_json::Value {
        let (least, most) = extremes(&self.census.replicas);
        serde_json::json!({
            "name": "growth", "seconds_to_rest": self.time.as_secs(), "least_replicas": least, "most_replicas": most,
            "copies": self.census.copies, "needed_copies": self.census.needed(),
        })
    }
}

fn extremes(counts: &[u64]) -> (u64, u64) {
    counts.iter().fold((u64::MAX, 0), |(least, most), count| (least.min(*count), most.max(*count)))
}

/// Grows a cluster with `ranges` ranges of one row to `nodes` nodes, meets a demand there, and reports its progress.
///
/// # Errors
/// The cluster does not come to rest, is uneven then, or has broken a rule on the way.
pub fn settle(
    seed: u64,
    nodes: usize,
    ranges: usize,
    demand: ClosedLoopLoad,
    report: impl Fn(String),
) -> Result<Growth, String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.map_err(|error| error.to_string())?.block_on(async {
        let world = World::form(&RunPlan::of(seed, "counter", FOUNDERS, 0, &[])).await?;
        let first = world.running(0).ok_or("node 1 is down")?.0;
        fill(&first.db(), ranges, &report).await.map_err(|error| error.to_string())?;
        let began = Instant::now();
        while world.len() < nodes {
            world.grow_to(first.enrol().await.map_err(|error| error.to_string())?).await;
        }
        let (mut census, mut changed) = (Census::default(), Instant::now());
        while changed.elapsed() < QUIET_TIME {
            sleep(QUIET_TIME / 5).await;
            let now = Census::of(&world);
            if now != census {
                report(format!("{:>4} s  {now}", began.elapsed().as_secs()));
                (census, changed) = (now, Instant::now());
            }
            if began.elapsed() > RUN_TIMEOUT {
                return Err(format!("no rest: {census}"));
            }
        }
        census.judge()?;
        let accounts = accounts::measure(&world, seed, ranges, demand).await;
        let findings = world.observed();
        world.end().await;
        if !findings.is_empty() {
            return Err(format!("{findings:?}"));
        }
        report(accounts?.to_string());
        Ok(Growth { time: changed - began, census })
    })
}

/// Makes the table, and halves all its ranges round by round: the splits of one range take turns.
async fn fill(db: &quorate::Database, ranges: usize, report: &impl Fn(String)) -> quorate::Result<()> {
    db.execute("CREATE TABLE t (a BIGINT PRIMARY KEY, b BIGINT NOT NULL DEFAULT 0)", ()).await?;
    db.execute(&format!("INSERT INTO t SELECT n - 1 FROM generate_series(1, {ranges}) AS n"), ()).await?;
    for rows in (0..ranges.next_power_of_two().ilog2()).rev().map(|power| 1 << power) {
        let split = async |key| db.execute(&format!("ALTER TABLE t SPLIT AT VALUES ({key})"), ()).await.map(drop);
        stream::iter((rows..ranges).step_by(2 * rows)).map(Ok).try_for_each_concurrent(SPLITS_AT_ONCE, split).await?;
        report(format!("{} ranges", ranges.div_ceil(rows)));
    }
    Ok(())
}

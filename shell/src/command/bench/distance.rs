//! `quorate bench distance`: the round trips of typical statements, between three nodes of this process that are far apart.

use super::super::local::LocalCluster;
use super::super::relay::NodeGeography;
use super::super::{CommandContext, runtime, units};
use super::steps::print_status;
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use quorate::node::Node;
use quorate_bench::distance::{self, CASES, LeaderLayout};
use quorate_bench::target::{Connection, EmbeddedTarget, Target, TargetError};
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

const EXAMPLES: &str = "\
Examples:
  quorate bench distance                                    all cases, in about a minute
  quorate bench distance --round-trip 150ms --only order";

/// The round trips that can be measured: below, processing counts too much, and above, calls time out.
const VALID_RTT_RANGE: std::ops::RangeInclusive<Duration> = Duration::from_millis(5)..=Duration::from_millis(300);
/// Time limit for the replicas and the leaders to get to their places, and the pause between two looks.
const SETTLE_TIMEOUT_AND_POLL: (Duration, Duration) = (Duration::from_secs(60), Duration::from_millis(500));

/// Round trips of typical statements, through a node that is far from all leaders.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub(super) struct DistanceArgs {
    /// The round trip between two nodes, from 5ms to 300ms
    #[arg(long, value_name = "TIME", default_value = "40ms", value_parser = parse_round_trip)]
    round_trip: Duration,
    /// Only the cases whose name contains this
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    only: String,
}

fn parse_round_trip(text: &str) -> Result<Duration, String> {
    Some(units::parse_duration(text)?)
        .filter(|time| VALID_RTT_RANGE.contains(time))
        .ok_or_else(|| "from 5ms to 300ms".to_owned())
}

/// Three regions at equal distances. The clients are in the second one, which leads nothing.
struct EquidistantRegions(Duration);

impl NodeGeography for EquidistantRegions {
    fn locality(&self, node: usize) -> String {
        format!("region=r{},tier={}", node + 1, if node == 1 { "clients" } else { "data" })
    }

    fn round_trip(&self, _: usize, _: usize) -> Duration {
        self.0
    }
}

pub(super) fn run(context: &CommandContext, args: &DistanceArgs) -> Result<(), Failure> {
    if !CASES.iter().any(|case| case.name.contains(&args.only)) {
        let names = Vec::from_iter(CASES.iter().map(|case| case.name)).join("; ");
        return Err(Failure::new(ExitStatus::Usage, format!("no case has \"{}\" in its name", args.only))
            .with_hint(format!("The cases are: {names}.")));
    }
    runtime()?.block_on(async {
        print_status(context, &format!("starting 3 nodes in memory, {} ms apart", args.round_trip.as_millis()));
        let started = LocalCluster::start_geo_distributed(3, None, Arc::new(EquidistantRegions(args.round_trip))).await;
        let cluster = started.map_err(|error| Failure::from_start_error(&error))?;
        let measured = measure(&cluster, args).await;
        measured.and(cluster.shutdown().await.map_err(|error| Failure::from_start_error(&error)))
    })
}

fn target_failure(error: TargetError) -> Failure {
    Failure::new(ExitStatus::Failed, error.to_string())
}

fn placement_timeout_error() -> Failure {
    Failure::new(ExitStatus::TimedOut, format!("the cluster has not settled within {:?}", SETTLE_TIMEOUT_AND_POLL.0))
}

async fn measure(cluster: &LocalCluster, args: &DistanceArgs) -> Result<(), Failure> {
    let nodes = cluster.nodes();
    let target = EmbeddedTarget::new(&nodes, "");
    let (mut near, mut far) =
        (target.connect(0).await.map_err(target_failure)?, target.connect(1).await.map_err(target_failure)?);
    if !cluster.wait_for_replication(SETTLE_TIMEOUT_AND_POLL.0).await {
        return Err(placement_timeout_error());
    }
    near.batch("SELECT quorate.set_cluster_setting('preferred_locality', 'tier=data')")
        .await
        .map_err(target_failure)?;
    distance::load(near.as_mut()).await.map_err(target_failure)?;
    place_range_leaders(&nodes, near.as_mut(), &[]).await?;
    writeln!(std::io::stdout(), "{:<36}{:>9}{:>13}{:>6}", "", "ms", "round trips", "aim")?;
    let (mut numbers, mut layout) = (0, LeaderLayout::Together);
    for case in CASES.iter().filter(|case| case.name.contains(&args.only)) {
        if std::mem::replace(&mut layout, case.layout) != case.layout {
            let apart = distance::split_tables_for_spread(near.as_mut()).await.map_err(target_failure)?;
            place_range_leaders(&nodes, near.as_mut(), &apart).await?;
        }
        let time = case.measure(far.as_mut(), &mut numbers).await.map_err(target_failure)?;
        let (milliseconds, trips) = (time.as_secs_f64() * 1e3, time.div_duration_f64(args.round_trip));
        writeln!(std::io::stdout(), "{:<36}{milliseconds:>9.1}{trips:>13.1}{:>6}", case.name, case.aim)?;
    }
    Ok(())
}

/// Gives the ranges `apart` to the third node, and all others to the first.
async fn place_range_leaders(nodes: &[Node], connection: &mut dyn Connection, apart: &[u64]) -> Result<(), Failure> {
    let placing = async {
        loop {
            tokio::time::sleep(SETTLE_TIMEOUT_AND_POLL.1).await;
            let mut is_placed = true;
            for row in
                connection.query("SELECT range_id, lease_holder FROM quorate.ranges").await.map_err(target_failure)?
            {
                let (range, leader) = (row[0].int().cast_unsigned(), row[1].int().cast_unsigned());
                let wanted = nodes[if apart.contains(&range) { 2 } else { 0 }].id();
                is_placed &= leader == wanted;
                if let Some(node) = nodes.iter().find(|node| node.id() == leader && leader != wanted) {
                    node.hand_over(range, wanted).await;
                }
            }
            if is_placed {
                return Ok(());
            }
        }
    };
    tokio::time::timeout(SETTLE_TIMEOUT_AND_POLL.0, placing).await.map_err(|_| placement_timeout_error())?
}

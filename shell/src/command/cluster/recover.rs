//! `quorate cluster recover`: says what a recovery from a lost quorum may lose, and carries it out when told to.

use super::runtime;
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use quorate::node::{Recovery, RecoveryPlan};
use std::io::{self, Write};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  quorate cluster recover ./n1                                   what would be lost; changes nothing
  quorate cluster recover ./n1 --with ./n4 --accept-data-loss    stop all nodes and copy their directories first";

/// Maximum number of ids in a list; the rest are only counted.
const MAX_LISTED_IDS: usize = 20;

#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub(super) struct RecoverArgs {
    /// Directory of the stopped node that becomes the cluster; it needs room for all data
    dir: PathBuf,
    /// Directories of the other survivors, or copies of them; they are used up
    #[arg(long, value_name = "DIR", value_delimiter = ',')]
    with: Vec<PathBuf>,
    /// Perform the recovery; acknowledged commits may be lost
    #[arg(long)]
    accept_data_loss: bool,
}

pub(super) fn run(args: &RecoverArgs) -> Result<(), Failure> {
    runtime()?.block_on(async {
        let recovery =
            Recovery::open(&args.dir, &args.with).await.map_err(|error| Failure::from_start_error(&error))?;
        print_recovery_plan(recovery.plan(), &mut io::stdout())?;
        if !args.accept_data_loss {
            return Err(Failure::new(ExitStatus::Failed, "nothing was changed").with_hint(
                "If the missing nodes can be started, do that: it loses nothing. If not, add --accept-data-loss.",
            ));
        }
        recovery.run().await.map_err(|error| Failure::from_start_error(&error))?;
        let dir = args.dir.display();
        Ok(writeln!(io::stdout(), "Recovered. Run `quorate start {dir}`, check the data, and let new nodes join.")?)
    })
}

fn print_recovery_plan(plan: &RecoveryPlan, out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "Node {} becomes a cluster of its own, in epoch {}.", plan.node, plan.epoch)?;
    if !plan.removed.is_empty() {
        writeln!(
            out,
            "Removed for good: {}. Their machines join again with new directories.",
            format_id_list('n', &plan.removed)
        )?;
    }
    writeln!(out, "{} ranges survive with a majority of the replicas that these nodes know of.", plan.intact)?;
    if !plan.doubtful.is_empty() {
        writeln!(out, "WARNING: the last commits may be LOST in {}.", format_id_list('r', &plan.doubtful))?;
    }
    for (start, end) in &plan.lost {
        writeln!(out, "WARNING: ALL ROWS from {start} to {end} are LOST, unless --with names a node that holds them.")?;
    }
    if !plan.doubtful.is_empty() || !plan.lost.is_empty() {
        writeln!(
            out,
            "WARNING: a transaction may survive in part, so indexes and constraints may disagree with rows."
        )?;
    }
    Ok(())
}

fn format_id_list(prefix: char, ids: &[u64]) -> String {
    let named = ids.iter().take(MAX_LISTED_IDS).map(|id| format!("{prefix}{id}"));
    let more = (ids.len() > MAX_LISTED_IDS).then(|| format!("and {} more", ids.len() - MAX_LISTED_IDS));
    named.chain(more).collect::<Vec<_>>().join(", ")
}

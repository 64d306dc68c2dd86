//! `quorate migrate`: moves a database of PostgreSQL while it runs.
//!
//! ```text
//!   plan     checks of both sides; roles and pg_dump's schema (roles, role_clashes, dump), tried in memory
//!            (trial, refusals) with rows (samples); questions for both sides (text_semantics) ─► report
//!   start    roles and schema in one transaction ─► publication ─► subscription ─► progress, until it has caught up
//!   finish   lock out the writers ─► wait for a marker ─► differences ─► sequences, way back ─► RELEASE ─► compare ─► remove
//!   remove   subscription ─► slot ─► publication ─► state
//! ```
//! The rows travel through a subscription, so the command need not run meanwhile. Each step looks at both databases,
//! and at the facts of `state`, before it acts. That is why any run may be interrupted, and why a lost connection only
//! starts the run again.
//!
//! Invariant: nothing is changed on either side before the report allows it.
//! Invariant: the source gains a publication, a slot and, for a way back, some operators; its tables are never altered.
//! Invariant: no role can do more at the target than at the source.
//! Invariant: after the release, the command writes no sequence and applies no row at the target.
//! Invariant: no password is shown, or passed to a program as an argument.

mod capacity;
mod checks;
mod columns;
mod compare;
mod differences;
mod dump;
mod failback;
mod finish;
mod left_out;
mod plan;
mod progress;
mod refusals;
mod remove;
mod report;
mod role_clashes;
mod roles;
mod samples;
mod source;
mod sql;
mod start;
mod state;
mod stop;
mod target;
mod text_semantics;
mod trial;
mod writers;

use super::target::OpenedTarget;
use super::{CommandContext, local, runtime};
use crate::client::{Connector, RemoteConnector, TargetAddress};
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use source::SourceDatabase;
use std::time::Duration;
use stop::MigrationStop;
use target::TargetDatabase;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

const EXAMPLES: &str = "\
Examples:
  quorate migrate postgres://old/shop postgres://root@new/shop --check     only the report
  quorate migrate postgres://old/shop postgres://root@new/shop             copy, and follow
  quorate migrate postgres://old/shop postgres://root@new/shop --finish    once writers have stopped";

/// How long runs may fail one after the other on a lost connection.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// A run that has had both connections for this long ends such a series.
const MIN_STABLE_RUN_TIME: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Move a running PostgreSQL database here. Can be interrupted and run again.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub(crate) struct MigrateArgs {
    /// URL or connection string of PostgreSQL 15 or later
    source: String,
    /// URL of a server, or data directory; a missing database is created
    #[arg(required_unless_present = "abandon")]
    target: Option<String>,
    /// Only report what will not carry over
    #[arg(long, group = "step", help_heading = "Checking and starting")]
    check: bool,
    /// List every object in the report, which otherwise fits a screen
    #[arg(long, conflicts_with_all = ["finish", "abandon"], help_heading = "Checking and starting")]
    all: bool,
    /// Begin or finish although the report lists losses
    #[arg(long, conflicts_with = "abandon", help_heading = "Checking and starting")]
    accept_losses: bool,
    /// Address of the source for the nodes, if it differs from SOURCE
    #[arg(long, value_name = "URL", conflicts_with_all = ["finish", "abandon"], help_heading = "Checking and starting")]
    source_for_nodes: Option<String>,
    /// Wait for the last commit, set the sequences, compare, clean up
    #[arg(long, group = "step", help_heading = "Ending")]
    finish: bool,
    /// Finish although the source's schema has changed
    #[arg(long, requires = "finish", help_heading = "Ending")]
    accept_ddl: bool,
    /// Keep later changes, so that PostgreSQL can subscribe to them
    #[arg(long, requires = "finish", help_heading = "Ending")]
    way_back: bool,
    /// Cancel the migration; without TARGET, clean up only the source
    #[arg(long, group = "step", help_heading = "Ending")]
    abandon: bool,
}

/// The target's sessions, and the database that they ask for.
struct Destination<'a> {
    connector: &'a dyn Connector,
    database: String,
}

/// Runs the command.
pub(crate) fn run(context: &CommandContext, args: &MigrateArgs) -> Result<(), Failure> {
    let runtime = runtime()?;
    let mut source = runtime.block_on(SourceDatabase::open(context, &args.source, args.source_for_nodes.as_deref()))?;
    let Some(target) = &args.target else {
        return Ok(runtime.block_on(remove::abandon_source(context, &mut source))?);
    };
    let address = match TargetAddress::parse(Some(target)) {
        // Opening would create it.
        TargetAddress::Directory(path) if (args.check || args.finish || args.abandon) && !path.exists() => {
            TargetAddress::Memory
        }
        address => address,
    };
    let database = match &address {
        TargetAddress::Url(url) => {
            RemoteConnector::parse(url, &super::non_empty_env_var).map(|it| it.database().to_owned()).ok()
        }
        TargetAddress::Memory | TargetAddress::Directory(_) => None,
    };
    // Only a refusal by the report leaves nothing in a new directory that another run needs.
    let mut late = Ok(());
    local::with_cleanup_on_failure(&address, || {
        let opened = OpenedTarget::open(&runtime, &address)?;
        let database = database.unwrap_or_else(|| "postgres".to_owned());
        let destination = Destination { connector: opened.connector.as_ref(), database };
        let done = runtime.block_on(run_until_interrupted(context, args, &mut source, &destination));
        let closed = opened.close(&runtime);
        match done {
            Err(failure) if failure.exit == ExitStatus::CheckFailed => Err(failure),
            done => {
                late = done.and(closed);
                Ok(())
            }
        }
    })?;
    // A pg_dump that was interrupted must not hold up the exit.
    runtime.shutdown_background();
    late
}

async fn run_until_interrupted(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    destination: &Destination<'_>,
) -> Result<(), Failure> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    tokio::select! {
        done = run_with_reconnects(context, args, source, destination) => return done,
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
    Err(Failure::new(ExitStatus::Interrupted, "interrupted").with_hint("The same command goes on from here."))
}

/// Runs the step, and again from its start after a lost connection or an unknown outcome.
async fn run_with_reconnects(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    destination: &Destination<'_>,
) -> Result<(), Failure> {
    let mut first = Some(TargetDatabase::open(destination).await?);
    let mut failing_since = None;
    loop {
        let mut connected = None;
        let attempt = async {
            let mut target = match first.take() {
                Some(target) => target,
                None => {
                    source.reconnect().await?;
                    TargetDatabase::open(destination).await?
                }
            };
            connected = Some(Instant::now());
            run_migration_step(context, args, source, &mut target, destination).await
        };
        let failure = match attempt.await {
            Ok(()) => return Ok(()),
            Err(MigrationStop::Failed(failure)) => return Err(failure),
            Err(MigrationStop::Again(failure)) => failure,
        };
        if connected.is_some_and(|since| since.elapsed() > MIN_STABLE_RUN_TIME) {
            failing_since = None;
        }
        if failing_since.is_none() {
            context.print_progress(&format!("Trying again: {}", crate::render::sanitize_message(&failure.message)));
        }
        if failing_since.get_or_insert_with(Instant::now).elapsed() > RECONNECT_TIMEOUT {
            return Err(failure);
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

async fn run_migration_step(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    destination: &Destination<'_>,
) -> Result<(), MigrationStop> {
    if args.finish {
        finish::finish(context, args, source, target).await
    } else if args.abandon {
        remove::abandon_migration(context, source, target).await
    } else {
        start::start(context, args, source, target, destination).await
    }
}

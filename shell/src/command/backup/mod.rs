//! `quorate backup`, `quorate restore` and `quorate check`. Each is one statement, sent to a node or run in this
//! process.
//!
//! `store.rs` and `aws.rs` read the flags of a store; `statement.rs` runs a statement with its progress bar;
//! `inspect.rs` is `list`, `verify` and `expire`, which need no cluster; `copy.rs` serves the shell.

mod aws;
pub mod check;
mod copy;
mod inspect;
pub mod restore;
mod statement;
mod store;

pub(super) use copy::CopySource;

use super::units::pluralize;
use super::{CommandContext, runtime, units};
use crate::client::TargetAddress;
use crate::exit::{ExitStatus, Failure};
use clap::{Args, Subcommand};
use indicatif::HumanBytes;
use quorate::SqlState;
use quorate::backup::{BackupOptions, Store};
use statement::{StatementBuilder, first_row_field, first_row_number};
use std::time::Duration;
use store::StoreFlags;
use tokio::time::Instant;

const EXAMPLES: &str = "\
Examples:
  quorate backup ./bank ./saved                            full at first, then incremental
  quorate backup ./n1 s3://bucket/bank --every 10s --keep 14d      continuous
  quorate backup list ./saved";

/// Back a cluster or a database up, once or continuously.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES, args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
#[command(disable_help_subcommand = true)]
pub struct BackupArgs {
    #[command(subcommand)]
    command: Option<BackupSubcommand>,
    /// Data directory, or URL of a server
    #[arg(required = true)]
    target: Option<String>,
    /// Directory, or s3://BUCKET/PREFIX
    #[arg(required = true)]
    dest: Option<String>,
    /// Only this database
    #[arg(long, value_name = "NAME", help_heading = "What to save")]
    database: Option<String>,
    /// A full backup, even if an incremental one would do
    #[arg(long, help_heading = "What to save")]
    full: bool,
    /// Back up a past state: -10m, a time, or an ID
    #[arg(
        long,
        value_name = "WHEN",
        allow_hyphen_values = true,
        conflicts_with = "every",
        help_heading = "What to save"
    )]
    as_of: Option<String>,
    /// Back up continuously, at this interval
    #[arg(long, value_name = "TIME", value_parser = units::parse_duration, help_heading = "Continuous backup")]
    every: Option<Duration>,
    /// With --every: keep this period restorable
    #[arg(
        long,
        value_name = "TIME",
        value_parser = units::parse_duration,
        requires = "every",
        help_heading = "Continuous backup"
    )]
    keep: Option<Duration>,
    /// End the continuous backup
    #[arg(long, conflicts_with_all = ["every", "full", "as_of"], help_heading = "Continuous backup")]
    stop: bool,
    /// All nodes see the directory, so any of them may write to it
    #[arg(long, hide_short_help = true, help_heading = "Backup store")]
    shared: bool,
    #[command(flatten)]
    store: StoreFlags,
}

#[derive(Debug, Subcommand)]
enum BackupSubcommand {
    /// List the times that can be restored
    List(inspect::ListArgs),
    /// Read all objects and check them
    Verify(inspect::VerifyArgs),
    /// Delete old backups
    Expire(inspect::ExpireArgs),
}

impl BackupArgs {
    fn options(&self) -> BackupOptions {
        let mut options = BackupOptions::default();
        options = self.database.iter().fold(options, BackupOptions::database);
        options = self.as_of.iter().fold(options, BackupOptions::as_of);
        options = self.every.iter().fold(options, |options, every| options.every(*every, self.keep));
        if self.stop {
            options.stop()
        } else if self.full {
            options.full()
        } else {
            options
        }
    }
}

/// Runs `quorate backup`.
pub fn run(context: &CommandContext, args: &BackupArgs) -> Result<(), Failure> {
    match &args.command {
        Some(BackupSubcommand::List(args)) => return inspect::list(context, args),
        Some(BackupSubcommand::Verify(args)) => return inspect::verify(context, args),
        Some(BackupSubcommand::Expire(args)) => return inspect::expire(context, args),
        None => {}
    }
    let (target, dest) = (parse_existing_target(args.target.as_deref())?, args.dest.as_deref().unwrap_or_default());
    // The node writes a continuous or shared backup itself. Any other goes to the directory as this process sees it.
    let is_of_node = args.shared || args.stop || args.every.is_some() && matches!(target, TargetAddress::Directory(_));
    let relay = store::relay_client_for(&target, dest, true).filter(|_| !is_of_node);
    if relay.is_some() && args.every.is_some() {
        return Err(Failure::new(
            ExitStatus::Usage,
            "a continuous backup cannot write into a directory of this machine",
        )
        .with_hint("Name an S3 store, or a directory that all nodes see with --shared, or run this on a node."));
    }
    let store = if args.stop {
        args.store.store_without_env_check(dest, None)?
    } else {
        args.store.open_store(dest, relay.as_ref())?
    };
    let store = if args.shared { store.shared() } else { store };
    let run = |options: BackupOptions, relay| {
        StatementBuilder { label: "backup", sql: options.sql(&store), database: None, relay }
            .run_on_target(context, &target)
    };
    let began = Instant::now();
    let rows = run(args.options(), relay)?;
    if args.stop {
        context.print_progress(&format!("The continuous backup into {dest} has ended."));
        return Ok(());
    }
    if is_of_node && !args.shared && !dest.contains("://") && !has_backup(&store, first_row_number(&rows, "id"))? {
        run(args.database.iter().fold(BackupOptions::default(), BackupOptions::database).stop(), None)?;
        return Err(Failure::new(
            ExitStatus::Failed,
            format!("the node sees another directory as {dest}, so its job is ended"),
        )
        .with_hint("Under systemd, name a directory outside of /tmp, and add it to ReadWritePaths= of the unit."));
    }
    let (kind, unit) =
        if first_row_field(&rows, "kind") == "full" { ("Full", "row") } else { ("Incremental", "change") };
    let (id, time, seconds) =
        (first_row_field(&rows, "id"), first_row_field(&rows, "time"), began.elapsed().as_secs_f64());
    let (written, bytes) =
        (pluralize(first_row_number(&rows, "rows"), unit), HumanBytes(first_row_number(&rows, "bytes")));
    context.print_progress(&format!("{kind} backup as of {time} (ID {id}): {written}, {bytes}, {seconds:.1} s."));
    if let Some(every) = args.every {
        let job = first_row_field(&rows, "job_id");
        context.print_progress(&format!(
            "Job {job} goes on every {every:?} while the database runs. SHOW JOBS shows it; --stop ends it."
        ));
    }
    Ok(())
}

/// Whether this process sees the backup `id` in a store. A store that it may not read counts as having it.
fn has_backup(store: &Store, id: u64) -> Result<bool, Failure> {
    Ok(match runtime()?.block_on(store.list()) {
        Ok(windows) => windows.iter().any(|window| (window.first_id..=window.last_id).contains(&id)),
        Err(error) => error.is(SqlState::IO_ERROR),
    })
}

/// Parses a target that must exist: a missing directory is an error, and is not created.
fn parse_existing_target(target: Option<&str>) -> Result<TargetAddress, Failure> {
    match TargetAddress::parse(target) {
        TargetAddress::Directory(path) if !path.join("FORMAT").exists() => {
            Err(Failure::new(ExitStatus::Directory, format!("{} is no data directory", path.display()))
                .with_hint("The database comes first: quorate backup TARGET DEST, quorate check TARGET."))
        }
        address => Ok(address),
    }
}

//! `quorate restore`: into a new directory, a directory that exists, or a running cluster.

use super::super::units::pluralize;
use super::super::{CommandContext, local};
use super::statement::{StatementBuilder, first_row_field, first_row_number};
use super::store::{self, StoreFlags};
use crate::client::TargetAddress;
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use quorate::backup::RestoreOptions;
use tokio::time::Instant;

const EXAMPLES: &str = "\
Examples:
  quorate restore ./saved ./copy                                   everything, into a new directory
  quorate restore s3://bucket/bank ./n1 --as-of '2030-01-01 12:00' into a new cluster
  quorate restore ./saved ./n1 --table account --as old_account --as-of -1h";

/// Restore a cluster, a database or a table from a backup.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct RestoreArgs {
    /// Directory, or s3://BUCKET/PREFIX
    src: String,
    /// Data directory, which is created if need be, or URL of a server
    target: String,
    /// An earlier state: -10m, a time (UTC by default), or an ID
    #[arg(long, value_name = "WHEN", allow_hyphen_values = true, help_heading = "What to restore")]
    as_of: Option<String>,
    /// Only this database; with --table, the one that has the table
    #[arg(long, value_name = "NAME", help_heading = "What to restore")]
    database: Option<String>,
    /// Only this table
    #[arg(long, value_name = "NAME", help_heading = "What to restore")]
    table: Option<String>,
    /// Another name for the database or table
    #[arg(long = "as", value_name = "NAME", help_heading = "What to restore")]
    rename: Option<String>,
    /// One of the sources that `backup list` shows
    #[arg(long, value_name = "NAME", help_heading = "What to restore")]
    source: Option<String>,
    /// All nodes see the directory, so any of them may read it
    #[arg(long, hide_short_help = true, help_heading = "Backup store")]
    shared: bool,
    #[command(flatten)]
    store: StoreFlags,
}

impl RestoreArgs {
    fn options(&self) -> RestoreOptions {
        let mut options = self.database.iter().fold(RestoreOptions::default(), RestoreOptions::database);
        options = self.table.iter().fold(options, RestoreOptions::table);
        options = self.rename.iter().fold(options, RestoreOptions::rename);
        options = self.source.iter().fold(options, RestoreOptions::source);
        self.as_of.iter().fold(options, RestoreOptions::as_of)
    }
}

/// Runs the command.
pub fn run(context: &CommandContext, args: &RestoreArgs) -> Result<(), Failure> {
    let target = TargetAddress::parse(Some(&args.target));
    let relay = store::relay_client_for(&target, &args.src, false).filter(|_| !args.shared);
    let store = args.store.open_store(&args.src, relay.as_ref())?;
    let sql = args.options().sql(&if args.shared { store.shared() } else { store });
    let sql = sql.map_err(|error| Failure::new(ExitStatus::Usage, error.message()))?;
    let database = args.database.clone().filter(|_| args.table.is_some());
    let (statement, began) = (StatementBuilder { label: "restore", sql, database, relay }, Instant::now());
    let rows = local::with_cleanup_on_failure(&target, || statement.run_on_target(context, &target))?;
    let time = Some(first_row_field(&rows, "time")).filter(|time| !time.is_empty()).map(|time| format!("{time} "));
    let (tables, loaded) =
        (pluralize(first_row_number(&rows, "tables"), "table"), pluralize(first_row_number(&rows, "rows"), "row"));
    let (id, time, seconds) = (first_row_field(&rows, "id"), time.unwrap_or_default(), began.elapsed().as_secs_f64());
    context.print_progress(&format!("Restored {tables} as of {time}(ID {id}): {loaded}, {seconds:.1} s."));
    Ok(())
}

//! `quorate check`: CHECK CLUSTER or CHECK TABLE, with an exit code.

use super::super::CommandContext;
use super::super::cluster::{ClusterOutputFormat, print_rows};
use super::statement::StatementBuilder;
use crate::client::RowCollector;
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use quorate::sql::catalog::{parse_qualified, quote_ident};

const EXAMPLES: &str = "\
Examples:
  quorate check ./n1                        all tables, and the replicas of all ranges
  quorate check ./bank --table account --format json";

/// Compare indexes and constraints with rows, and replicas with each other. Exits with 4 on a difference.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct CheckArgs {
    /// Data directory, or URL of a server
    #[arg(env = "QUORATE_URL", hide_env_values = true)]
    target: String,
    /// Only this table (repeatable)
    #[arg(long, value_name = "NAME")]
    table: Vec<String>,
    /// The database of the tables
    #[arg(long, value_name = "NAME", requires = "table")]
    database: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    format: ClusterOutputFormat,
}

/// Runs the command.
pub fn run(context: &CommandContext, args: &CheckArgs) -> Result<(), Failure> {
    let name = |table: &String| match parse_qualified(table) {
        Some(parts) => Ok(parts.iter().map(|part| quote_ident(part)).collect::<Vec<_>>().join(".")),
        None => Err(Failure::new(ExitStatus::Usage, format!("\"{table}\" is no name of a table"))),
    };
    let tables = args.table.iter().map(name).collect::<Result<Vec<_>, _>>()?;
    let sql = if tables.is_empty() { "CHECK CLUSTER".to_owned() } else { format!("CHECK TABLE {}", tables.join(", ")) };
    let statement = StatementBuilder { label: "check", sql, database: args.database.clone(), relay: None };
    let findings = statement.run_on_target(context, &super::parse_existing_target(Some(&args.target))?)?;
    let verdict = fail_on_findings(&findings);
    print_rows("findings", findings, args.format, context)?;
    verdict
}

/// Fails if a finding is a difference, or something could not be checked.
pub(super) fn fail_on_findings(findings: &RowCollector) -> Result<(), Failure> {
    let with =
        |status| findings.rows.iter().filter(|row| row.get(2).and_then(Option::as_deref) == Some(status)).count();
    match (with("failed"), with("not checked")) {
        (0, 0) => Ok(()),
        (0, _) => {
            Err(Failure::new(ExitStatus::TimedOut, "no difference was found, but not everything could be checked"))
        }
        (failed, _) => {
            Err(Failure::new(ExitStatus::CheckFailed, format!("the check has failed, with {failed} findings")))
        }
    }
}

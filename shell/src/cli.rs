//! The command line: its parsed form, the dispatch to a command, and the exit.

use crate::command::{
    self, backup, bench, changes, cluster, completions, console, demo, import, manpages, migrate, sql, start, version,
};
use crate::exit::{ExitStatus, Failure};
use crate::logging::{self, LogFormat};
use crate::terminal::{ColorChoice, Terminal};
use clap::{ArgAction, Args, CommandFactory as _, Parser, Subcommand};
use std::process::ExitCode;

const EXAMPLES: &str = "\
Examples:
  quorate demo                              three nodes in this process, sample data and a shell
  quorate sql ./bank -e 'SELECT 1'          a durable database in a directory
  quorate start ./n1                        a server; prints how others join it";

/// A distributed transactional SQL database.
#[derive(Debug, Parser)]
#[command(name = "quorate", version, before_help = EXAMPLES, max_term_width = 100, infer_long_args = false)]
#[command(disable_help_subcommand = true)]
struct Cli {
    #[command(flatten)]
    global: GlobalFlags,
    #[command(subcommand)]
    command: Command,
}

/// Flags of all commands.
#[derive(Clone, Debug, Args)]
pub struct GlobalFlags {
    /// When to use colours
    #[arg(long, global = true, value_enum, default_value_t, env = "QUORATE_COLOR", hide_env = true)]
    pub color: ColorChoice,
    /// Fewer messages, and no command tags in results
    #[arg(short, long, global = true)]
    pub quiet: bool,
    /// More log lines (-vv: even more)
    #[arg(short, long, global = true, action = ArgAction::Count)]
    pub verbose: u8,
    /// Format of log lines
    #[arg(long, global = true, value_enum, default_value_t, hide_short_help = true, env = "QUORATE_LOG_FORMAT")]
    pub log_format: LogFormat,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// SQL shell: in memory, on a directory, or on a server
    Sql(sql::SqlArgs),
    /// Run a node; an empty directory becomes a new cluster
    Start(start::StartArgs),
    /// Start a demo cluster in this process, with a shell
    Demo(demo::DemoArgs),
    /// Inspect a cluster, add and remove nodes
    Cluster(cluster::ClusterArgs),
    /// Back up, once or continuously; list, verify and expire backups
    Backup(backup::BackupArgs),
    /// Restore a cluster, a database or a table from a backup
    Restore(backup::restore::RestoreArgs),
    /// Move a running PostgreSQL database here
    Migrate(migrate::MigrateArgs),
    /// Import a SQLite database
    Import(import::ImportArgs),
    /// Compare indexes with rows, and replicas with each other
    Check(backup::check::CheckArgs),
    /// Print an address that logs in to a node's console
    Console(console::ConsoleArgs),
    /// Follow the changes of a database, as JSON lines
    Changes(changes::ChangesArgs),
    /// Run a benchmark and check its results
    Bench(bench::BenchArgs),
    /// Print the completions for a shell
    Completions(completions::CompletionsArgs),
    /// Write the manual pages
    Manpages(manpages::ManpagesArgs),
    /// Print the version
    Version(version::VersionArgs),
}

impl Command {
    /// The log level, unless `QUORATE_LOG` sets one.
    fn log_level(&self, global: &GlobalFlags) -> &'static str {
        match (self, global.verbose, global.quiet) {
            (_, 0, true) => "error",
            (Command::Start(_), 0, _) => "info",
            // A cluster in this process logs little: its command reports what matters.
            (_, 0, _) => {
                "warn,raft_engine=error,quorate=error,quorate_net=error,quorate_storage=error,quorate_txn=error"
            }
            (_, 1, _) => "info",
            _ => "debug",
        }
    }
}

/// Runs the program.
pub fn run() -> ExitCode {
    let line = match crate::config::merge_config_file_args(&command(), std::env::args_os().collect()) {
        Ok(line) => line,
        Err(failure) => {
            print_failure(&failure);
            return failure.exit.into();
        }
    };
    let cli = match Cli::try_parse_from(line) {
        Ok(cli) => cli,
        Err(error) => return print_usage(&error),
    };
    let terminal = Terminal::detect(cli.global.color);
    let filter = std::env::var("QUORATE_LOG").ok();
    let is_server = matches!(cli.command, Command::Start(_));
    logging::start(cli.command.log_level(&cli.global), filter.as_deref(), is_server, cli.global.log_format, &terminal);
    let context = command::CommandContext { global: cli.global, terminal };
    let done = match cli.command {
        Command::Sql(args) => sql::run(&context, args),
        Command::Start(args) => start::run(&context, args),
        Command::Demo(args) => demo::run(&context, args),
        Command::Cluster(args) => cluster::run(&context, args),
        Command::Backup(args) => backup::run(&context, &args),
        Command::Restore(args) => backup::restore::run(&context, &args),
        Command::Migrate(args) => migrate::run(&context, &args),
        Command::Import(args) => import::run(&context, &args),
        Command::Check(args) => backup::check::run(&context, &args),
        Command::Changes(args) => changes::run(&context, args),
        Command::Bench(args) => bench::run(&context, args),
        Command::Console(args) => console::run(&context, &args),
        Command::Completions(args) => completions::run(&args),
        Command::Manpages(args) => manpages::run(&args),
        Command::Version(args) => version::run(&args),
    };
    match done {
        Ok(()) => ExitStatus::Success.into(),
        Err(failure) => {
            print_failure(&failure);
            failure.exit.into()
        }
    }
}

/// Prints clap's output. `--help` and `--version` exit with 0, usage errors with 2.
fn print_usage(error: &clap::Error) -> ExitCode {
    if let Err(failed) = error.print() {
        tracing::debug!(error = %failed, "the message was not written");
    }
    if error.use_stderr() { ExitStatus::Usage.into() } else { ExitStatus::Success.into() }
}

fn print_failure(failure: &Failure) {
    if !failure.message.is_empty() {
        crate::terminal::print_message(failure);
    }
}

/// The whole command tree, for tests and documentation.
pub fn command() -> clap::Command {
    Cli::command()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn helps(command: &mut clap::Command, path: &str, into: &mut Vec<(String, String)>) {
        let path = format!("{path} {}", command.get_name()).trim().to_owned();
        into.push((path.clone(), command.render_help().to_string()));
        for sub in command.get_subcommands_mut() {
            helps(sub, &path, into);
        }
    }

    #[test]
    fn the_command_tree_is_sound() {
        command().debug_assert();
    }

    fn assert_grouped(command: &clap::Command) {
        let own = command.get_arguments().filter(|arg| !arg.is_positional());
        let loose = own.filter(|arg| arg.get_help_heading().is_none()).count();
        assert!(loose <= 7, "{} has {loose} flags without a heading", command.get_name());
        command.get_subcommands().for_each(assert_grouped);
    }

    #[test]
    fn a_command_with_many_flags_groups_them() {
        assert_grouped(&command());
    }

    #[test]
    fn every_help_fits_a_screen_and_begins_with_examples() {
        let mut command = command();
        command.build();
        let mut all = Vec::new();
        helps(&mut command, "", &mut all);
        assert!(all.len() > 10);
        for (path, help) in all {
            let lines = help.lines().count();
            assert!(lines <= 40, "{path}: {lines} lines\n{help}");
            assert!(help.starts_with("Example"), "{path} begins without examples:\n{help}");
            assert!(help.matches("  quorate ").count() >= 2, "{path} has fewer than two examples");
        }
    }
}

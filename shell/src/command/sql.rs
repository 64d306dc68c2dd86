//! `quorate sql`: the shell, on memory, a directory, a data file or a server.

mod target;

pub(super) use target::ShellTarget;

use super::target::OpenedTarget;
use super::{CommandContext, non_empty_env_var, runtime, units};
use crate::client::TargetAddress;
use crate::exit::{ExitStatus, Failure};
use crate::render::Format;
use crate::repl::{DataTarget, ENCODINGS_HINT, Script, Shell, ShellOptions, StopReason, history_file, interact};
use clap::Args;
use quorate::node::MemoryBudget;
use quorate::sql::types::Encoding;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Runtime;

const EXAMPLES: &str = "\
Examples:
  quorate sql                                   in memory
  quorate sql ./bank -e 'SELECT 1' -e '\\dt'     on a directory
  quorate sql sales.csv -e 'TABLE sales'        on a CSV or JSON file
  quorate sql postgres://root@127.0.0.1:7432/postgres --format csv < a.sql";

/// The memory in which the database of a data file is loaded and scanned, however large the file is.
const FILE_MEMORY_BYTES: u64 = 512 << 20;
/// Variables of libpq that make a server the target if none is given.
const SERVER_ENV_VARS: [&str; 4] = ["PGHOST", "PGHOSTADDR", "PGPORT", "PGSERVICE"];

/// SQL shell: in memory, on a directory, on a data file, or on a server.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct SqlArgs {
    /// Directory, data file (- is standard input), or URL or connection string of a server; in memory if left out or :memory:
    #[arg(env = "QUORATE_URL", hide_env_values = true)]
    target: Option<String>,
    /// Run a statement or meta-command and exit (repeatable; before files)
    #[arg(short = 'e', long = "execute", visible_short_alias = 'c', value_name = "SQL", help_heading = "Scripts")]
    execute: Vec<String>,
    /// Run the statements of a file and exit (repeatable; - is standard input)
    #[arg(short = 'f', long = "file", value_name = "FILE", help_heading = "Scripts")]
    file: Vec<PathBuf>,
    /// Format of results; box on a terminal, else table
    #[arg(long, value_enum, env = "QUORATE_FORMAT", help_heading = "Session")]
    format: Option<Format>,
    /// In the formats json and jsonl, write arrays as arrays instead of strings
    #[arg(long, help_heading = "Session")]
    json_arrays: bool,
    /// Set a variable, for :NAME and :'NAME' (repeatable)
    #[arg(
        long = "set",
        alias = "variable",
        value_name = "NAME=VALUE",
        value_parser = parse_assignment,
        help_heading = "Scripts"
    )]
    variables: Vec<(String, String)>,
    /// Encoding of files that do not declare one: utf8, win1252, latin1
    #[arg(long, value_name = "NAME", value_parser = parse_encoding, help_heading = "Scripts")]
    encoding: Option<Encoding>,
    /// Continue after errors; the exit code is still 1
    #[arg(long, help_heading = "Scripts")]
    keep_going: bool,
    /// Refuse statements that write
    #[arg(long, help_heading = "Session")]
    read_only: bool,
    /// Do not run $XDG_CONFIG_HOME/quorate/sqlrc
    #[arg(long, help_heading = "Session")]
    no_init: bool,
    /// Cancel statements that run longer than this
    #[arg(long, value_name = "TIME", value_parser = units::parse_duration, env = "QUORATE_TIMEOUT", help_heading = "Session")]
    timeout: Option<Duration>,
}

fn parse_assignment(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("expected NAME=VALUE")
}

fn parse_encoding(name: &str) -> Result<Encoding, &'static str> {
    Encoding::parse(name).ok_or(ENCODINGS_HINT)
}

impl SqlArgs {
    fn options(&self, context: &CommandContext, interactive: bool) -> ShellOptions {
        let mut setup = Vec::new();
        if self.read_only {
            setup.push("SET default_transaction_read_only = on".to_owned());
        }
        if let Some(timeout) = self.timeout {
            setup.push(format!("SET statement_timeout = {}", timeout.as_millis()));
        }
        ShellOptions {
            format: self.format,
            keep_going: self.keep_going,
            quiet: context.global.quiet,
            setup,
            interactive,
        }
    }
}

/// Runs the shell.
pub fn run(context: &CommandContext, args: SqlArgs) -> Result<(), Failure> {
    let interactive = context.terminal.stdin && args.execute.is_empty() && args.file.is_empty();
    let address = match args.target.as_deref().filter(|target| !target.is_empty()) {
        Some(target) => TargetAddress::parse_for_shell(target),
        None if SERVER_ENV_VARS.into_iter().any(|name| non_empty_env_var(name).is_some()) => {
            TargetAddress::Url(String::new())
        }
        None => TargetAddress::Memory,
    };
    let data = match &address {
        TargetAddress::Directory(path) => DataTarget::detect(path)?,
        _ => None,
    };
    // The allocator's options must be set before the runtime starts its threads.
    let keeping = data.is_some().then(|| crate::allocator::enforce_memory_budget(FILE_MEMORY_BYTES));
    let runtime = Arc::new(runtime()?);
    keeping.into_iter().for_each(|keeping| drop(runtime.spawn(keeping)));
    let opened = match &data {
        Some(data) => open_scratch_database(&runtime, data)?,
        None => OpenedTarget::open(&runtime, &address)?,
    };
    if interactive {
        context.print_progress(&format!(
            "quorate {} · {}   (\\? for help)",
            env!("CARGO_PKG_VERSION"),
            opened.greeting
        ));
    } else if opened.is_new && context.terminal.stderr {
        // The name may be a typing error. Only a user at a terminal would notice, and the logs of scripts stay empty.
        context.print_progress(&format!("quorate: {}", opened.greeting));
    }
    let target = Arc::new(ShellTarget::new(context, runtime.clone(), opened));
    let done = run_session(context, &args, &runtime, &target, data.as_ref(), interactive);
    let closed = target.present().close(&runtime);
    done.and(closed)
}

/// The database for a data file, which counts as kept nowhere.
fn open_scratch_database(runtime: &Runtime, data: &DataTarget) -> Result<OpenedTarget, Failure> {
    // Sorts and joins may still use the machine's memory before they spill.
    let budget = MemoryBudget::of(FILE_MEMORY_BYTES).with(None, Some(MemoryBudget::of_machine().queries), None);
    let mut opened = OpenedTarget::open_embedded(runtime, Some(data.directory()), Some(budget))?;
    (opened.directory, opened.is_new, opened.greeting) = (None, false, data.greeting());
    Ok(opened)
}

fn run_session(
    context: &CommandContext,
    args: &SqlArgs,
    runtime: &Runtime,
    target: &Arc<ShellTarget>,
    data: Option<&DataTarget>,
    interactive: bool,
) -> Result<(), Failure> {
    let options = args.options(context, interactive);
    let connector = target.present().connector.clone();
    let mut shell = Shell::connect(runtime.handle().clone(), connector, options, context.terminal)?;
    shell.set_target_control(target.clone());
    shell.set_json_arrays(args.json_arrays);
    shell.set_encoding(args.encoding.unwrap_or_default());
    for (name, value) in &args.variables {
        shell.set_variable(name, value).map_err(|error| Failure { exit: ExitStatus::Usage, ..error.into() })?;
    }
    let reads_statements = (args.execute.is_empty() && args.file.is_empty()) || args.file.contains(&"-".into());
    let done = if let Some(Err(failure)) = data.map(|data| shell.load_target(data, reads_statements)) {
        Err(failure)
    } else if interactive {
        let init = (!args.no_init).then(init_file).flatten();
        run_interactive(&mut shell, init.as_deref())
    } else {
        shell.watch_interrupts();
        run_scripts(&mut shell, &args.execute, &args.file)
    };
    shell.close();
    done
}

/// Runs the init file, then the interactive prompt.
pub(super) fn run_interactive(shell: &mut Shell, init: Option<&Path>) -> Result<(), Failure> {
    if let Some(path) = init.filter(|path| path.is_file())
        && is_quit_requested(shell.run_script(&mut open_script(path)?))?
    {
        return Ok(());
    }
    interact(
        shell,
        history_file(
            non_empty_env_var("XDG_STATE_HOME").map(PathBuf::from),
            non_empty_env_var("HOME").map(PathBuf::from),
        ),
    )
}

/// Runs arguments, then files; standard input if there are none.
pub(super) fn run_scripts(shell: &mut Shell, execute: &[String], files: &[PathBuf]) -> Result<(), Failure> {
    for sql in execute {
        if is_quit_requested(shell.run_script(&mut Script::of_argument(sql)))? {
            return shell.outcome();
        }
    }
    for path in files {
        if is_quit_requested(shell.run_script(&mut open_script(path)?))? {
            return shell.outcome();
        }
    }
    if execute.is_empty() && files.is_empty() {
        is_quit_requested(shell.run_script(&mut Script::standard_input()))?;
    }
    shell.outcome()
}

/// Whether the script asked to leave.
fn is_quit_requested(done: Result<(), StopReason>) -> Result<bool, Failure> {
    match done {
        Ok(()) => Ok(false),
        Err(StopReason::Quit) => Ok(true),
        Err(StopReason::Failed(exit)) => Err(Failure::already_reported(exit)),
    }
}

fn open_script(path: &Path) -> Result<Script, Failure> {
    if path == Path::new("-") { Ok(Script::standard_input()) } else { Ok(Script::open(path)?) }
}

fn init_file() -> Option<PathBuf> {
    let config = non_empty_env_var("XDG_CONFIG_HOME").map(PathBuf::from);
    let config = config.or_else(|| Some(PathBuf::from(non_empty_env_var("HOME")?).join(".config")))?;
    Some(config.join("quorate/sqlrc"))
}

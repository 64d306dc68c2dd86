//! Opens what a command works on: memory, a directory or a server.

use super::local::SingleNode;
use super::non_empty_env_var;
use crate::client::{Connector, EnvReader, LocalConnector, LocalNode, RemoteConnector, TargetAddress, VisitConnector};
use crate::exit::{ExitStatus, Failure};
use crate::repl::detect_binary_file;
use quorate::SqlState;
use quorate::database::PrivateListener;
use quorate::node::MemoryBudget;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::runtime::Runtime;

/// The only variables that apply when connecting to the node of a directory.
const CREDENTIAL_ENV_VARS: [&str; 6] =
    ["QUORATE_PASSWORD", "PGPASSWORD", "PGPASSFILE", "PGSSLCERT", "PGSSLKEY", "HOME"];

/// The error for a file that was given instead of a directory.
fn not_a_directory_error(path: &Path) -> Failure {
    let failure =
        |what: &str| Failure::new(ExitStatus::Directory, format!("{} is no data directory: {what}", path.display()));
    match detect_binary_file(path) {
        Some(what) => failure(what),
        None => failure("it is a file").with_hint("To run the statements of a file, name it with -f."),
    }
}

/// The failure with the directory as the user has named it, in place of the absolute path that its node was given.
fn with_typed_path(failure: Failure, directory: Option<&Path>) -> Failure {
    let Some((typed, Ok(absolute))) = directory.map(|path| (path, std::path::absolute(path))) else { return failure };
    let shorten = |text: String| text.replace(&*absolute.to_string_lossy(), &typed.to_string_lossy());
    Failure { message: shorten(failure.message), hint: failure.hint.map(shorten), ..failure }
}

fn open_failure(error: &quorate::Error) -> Failure {
    let failure = Failure::from_start_error(error);
    if !error.is(SqlState::OBJECT_IN_USE) {
        return failure;
    }
    failure.with_hint(
        "Stop that process. If it is your program, let it call db.serve(): this command can then look into it.",
    )
}

/// A target that is open.
pub(super) struct OpenedTarget {
    pub(super) connector: Arc<dyn Connector>,
    alone: Option<Arc<SingleNode>>,
    /// Keeps other shells able to look into the directory.
    visitors: Option<Arc<PrivateListener>>,
    pub(super) greeting: String,
    /// Whether its node is another process.
    pub(super) is_remote: bool,
    /// The canonical path of the directory in which this process keeps the data.
    pub(super) directory: Option<PathBuf>,
    /// Whether the directory had no database before.
    pub(super) is_new: bool,
}

impl OpenedTarget {
    /// Opens a target. A directory whose node runs is reached through that node.
    pub(super) fn open(runtime: &Runtime, address: &TargetAddress) -> Result<OpenedTarget, Failure> {
        match address {
            TargetAddress::Memory => OpenedTarget::open_embedded(runtime, None, None),
            TargetAddress::Url(url) => OpenedTarget::connect_remote(url, &non_empty_env_var),
            TargetAddress::Directory(path) if path.is_file() => Err(not_a_directory_error(path)),
            TargetAddress::Directory(path) => match LocalNode::find(path) {
                Some(place) => OpenedTarget::connect_to_local_node(path, &place),
                None => OpenedTarget::open_embedded(runtime, Some(path), None),
            },
        }
    }

    /// A cluster that runs in this process, and that its owner closes.
    pub(super) fn of_local_cluster(connector: Arc<dyn Connector>) -> OpenedTarget {
        OpenedTarget {
            connector,
            alone: None,
            visitors: None,
            greeting: String::new(),
            is_remote: false,
            directory: None,
            is_new: false,
        }
    }

    /// Starts a node in this process.
    pub(super) fn open_embedded(
        runtime: &Runtime,
        directory: Option<&Path>,
        budget: Option<MemoryBudget>,
    ) -> Result<OpenedTarget, Failure> {
        let is_new = directory.is_some_and(|path| !path.join("FORMAT").exists());
        let greeting = match directory {
            None => "data is in memory and is lost on exit".to_owned(),
            Some(path) if is_new => format!("created a new database in {}", path.display()),
            Some(path) => format!("data is kept in {}", path.display()),
        };
        let alone = runtime
            .block_on(SingleNode::open_within(directory, budget))
            .map_err(|error| with_typed_path(open_failure(&error), directory))?;
        let alone = Arc::new(alone);
        let connector = Arc::new(LocalConnector::new(alone.clone()));
        let directory = directory.map(|path| path.canonicalize().unwrap_or_else(|_| path.to_owned()));
        Ok(OpenedTarget {
            connector,
            alone: Some(alone),
            visitors: None,
            greeting,
            is_remote: false,
            directory,
            is_new,
        })
    }

    /// Reaches the node that runs in a directory.
    pub(super) fn connect_to_local_node(directory: &Path, place: &LocalNode) -> Result<OpenedTarget, Failure> {
        if let Some((login, pid)) = place.login.as_ref().zip(place.pid) {
            let shown = directory.display();
            let greeting =
                format!("looking into the running program that holds {shown} (process {pid}), as {}", login.user);
            return Ok(OpenedTarget::of_remote(Arc::new(VisitConnector::new(directory)?), greeting));
        }
        OpenedTarget::connect_remote(&place.url(), &|name| {
            if CREDENTIAL_ENV_VARS.contains(&name) { non_empty_env_var(name) } else { None }
        })
    }

    fn connect_remote(text: &str, environment: EnvReader<'_>) -> Result<OpenedTarget, Failure> {
        let connector = RemoteConnector::parse(text, environment)
            .map_err(|why| Failure::new(ExitStatus::Usage, format!("the connection string cannot be used: {why}")))?;
        let connector = connector.with_password_prompt(io::stderr().is_terminal());
        let greeting = format!("connected to {}", connector.describe());
        Ok(OpenedTarget::of_remote(Arc::new(connector), greeting))
    }

    fn of_remote(connector: Arc<dyn Connector>, greeting: String) -> OpenedTarget {
        OpenedTarget { greeting, is_remote: true, ..OpenedTarget::of_local_cluster(connector) }
    }

    /// Lets other shells look into the directory, if this process holds one.
    pub(super) fn admit_visitors(&mut self, runtime: &Runtime) {
        if let Some(alone) = &self.alone
            && self.directory.is_some()
        {
            self.visitors = runtime.block_on(alone.node.admit_visitors());
        }
    }

    /// Closes the database, if this process has opened it.
    pub(super) fn close(&self, runtime: &Runtime) -> Result<(), Failure> {
        match &self.alone {
            Some(alone) => runtime.block_on(alone.close()).map_err(|error| Failure::from_start_error(&error)),
            None => Ok(()),
        }
    }
}

//! The target of a benchmark: servers by URL, or nodes that this command starts.

use super::super::local::{DataLocation, LocalCluster};
use super::super::{CommandContext, non_empty_env_var, units};
use super::data::check_ownership;
use super::faults::ProcessCluster;
use super::interrupt::Interrupt;
use super::steps::print_status;
use super::{BenchStep, TpccArgs};
use crate::client::{RemoteConnector, is_url};
use crate::exit::{ExitStatus, Failure};
use futures::future::join_all;
use quorate::node::Node;
use quorate_bench::target::{
    DialedConnection, EmbeddedTarget, PostgresTarget, QueryProtocol, Target, TargetDialer, TargetError, TlsTarget,
};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::time::{Instant, timeout};

/// Time limit for the command's own nodes to replicate all ranges. New members of a kept cluster copy all of its warehouses.
const REPLICATION_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// Time limit for the nodes of this process to stop after an interrupt. Their data is safe without that.
const HURRIED_STOP_TIMEOUT: Duration = Duration::from_millis(400);
/// The most attempts to remove a directory in which a node that is still stopping makes files.
const MAX_REMOVAL_ATTEMPTS: usize = 10;

/// The nodes that this command has started, if any. They are kept here, so that an interrupted start can be cleaned up too.
#[derive(Default)]
pub(super) struct OwnNodes {
    in_process: Option<LocalCluster>,
    /// The nodes of a run with faults.
    pub children: Option<Arc<ProcessCluster>>,
    temporary: Option<TempDir>,
}

impl OwnNodes {
    /// Says where the benchmark runs, starts the nodes, and waits until the measurement would include their replication.
    pub async fn start(&mut self, context: &CommandContext, args: &TpccArgs) -> Result<Arc<dyn Target>, Failure> {
        if args.dir.is_none() && !args.includes(BenchStep::Init) {
            return Err(Failure::new(ExitStatus::Usage, "a step alone needs data that were loaded before")
                .with_hint("Say where they are with --dir DIR or --url URL, or leave the step out to do all."));
        }
        self.temporary = (args.dir.is_none() && !args.memory).then(temporary_directory).transpose()?;
        let directory = args.dir.as_deref().or(self.temporary.as_ref().map(TempDir::path));
        let (count, has_faults) = (args.node_count(), !args.faults().is_empty());
        let nodes = units::pluralize(count as u64, "node");
        let host = if has_faults { "child processes" } else { "this process" };
        let place = directory.map_or_else(|| "memory".to_owned(), |directory| directory.display().to_string());
        print_status(context, &format!("running on {nodes} in {host}, with the data in {place}"));

        let location = match directory {
            Some(directory) => {
                check_before_growing(context, args, directory, count).await?;
                DataLocation::Directory(create_directory(directory)?)
            }
            None => DataLocation::Memory,
        };
        if let (DataLocation::Directory(directory), true) = (&location, has_faults) {
            let cluster = self.children.insert(Arc::new(ProcessCluster::start(count, directory, args.protocol).await?));
            let replicated = async { timeout(REPLICATION_TIMEOUT, cluster.wait_for_replication()).await.is_ok() };
            wait_for_replication(context, cluster.expected_voter_count(), replicated).await?;
            return Ok(cluster.clone());
        }
        let started = LocalCluster::start(count, &location, None).await;
        let cluster = self.in_process.insert(started.map_err(|error| Failure::from_start_error(&error))?);
        let replicated = cluster.wait_for_replication(REPLICATION_TIMEOUT);
        wait_for_replication(context, cluster.expected_voter_count(), replicated).await?;
        Ok(Arc::new(EmbeddedTarget::new(&cluster.nodes(), describe_target(count, args))))
    }

    /// Stops the nodes. After an interrupt, they do not hand their leaderships over.
    pub async fn stop(&mut self, interrupt: &Interrupt) -> Result<(), Failure> {
        if let Some(cluster) = self.children.take() {
            cluster.stop();
        }
        let Some(cluster) = self.in_process.take() else { return Ok(()) };
        let shutdown = async { cluster.shutdown().await.map_err(|error| Failure::from_start_error(&error)) };
        let stopped = interrupt.guard(shutdown).await;
        if !interrupt.has_come() {
            return stopped;
        }
        if timeout(HURRIED_STOP_TIMEOUT, join_all(cluster.nodes().iter().map(Node::kill))).await.is_err() {
            tracing::debug!("the nodes end with the process");
        }
        Ok(())
    }

    pub fn remove_temporary_directory(self) -> Result<(), Failure> {
        let Some(directory) = self.temporary.map(TempDir::keep) else { return Ok(()) };
        let mut attempts = 1;
        loop {
            match std::fs::remove_dir_all(&directory) {
                Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty && attempts < MAX_REMOVAL_ATTEMPTS => {
                    attempts += 1;
                }
                removed => return Ok(removed?),
            }
        }
    }
}

/// The servers to use, and a remark on their source. A flag for the command's own nodes overrides the environment.
pub(super) fn server_urls(args: &TpccArgs) -> (Vec<String>, &'static str) {
    let has_flag = ["url", "nodes", "dir", "memory", "kill", "cut"].iter().any(|field| args.given.has(field));
    match non_empty_env_var("QUORATE_URL") {
        Some(urls) if !has_flag => (urls.split(',').map(str::to_owned).collect(), ", from QUORATE_URL"),
        _ => (args.url.clone(), ""),
    }
}

/// Checks the tables of a kept cluster that has fewer than `count` nodes. A refusal must not leave it with new members.
async fn check_before_growing(
    context: &CommandContext,
    args: &TpccArgs,
    directory: &Path,
    count: usize,
) -> Result<(), Failure> {
    let members = (1..=count).take_while(|number| directory.join(format!("n{number}/node")).is_file()).count();
    if members == 0 || members == count {
        return Ok(());
    }
    let failure = |error| Failure::from_start_error(&error);
    let cluster =
        LocalCluster::start(members, &DataLocation::Directory(directory.to_owned()), None).await.map_err(failure)?;
    let target = Arc::new(EmbeddedTarget::new(&cluster.nodes(), ""));
    let checked = check_ownership(context, args, target).await.map(drop);
    checked.and(cluster.shutdown().await.map_err(failure))
}

/// Reports the wait for `replicated`, which tells whether it has succeeded in time.
async fn wait_for_replication(
    context: &CommandContext,
    voters: usize,
    replicated: impl Future<Output = bool>,
) -> Result<(), Failure> {
    let (has_voters, started) = (voters > 1, Instant::now());
    if has_voters {
        print_status(context, &format!("waiting until every range has {voters} voters"));
    }
    if !replicated.await {
        let message = format!("the replicas were not made within {REPLICATION_TIMEOUT:?}");
        return Err(Failure::new(ExitStatus::TimedOut, message));
    }
    if has_voters {
        print_status(
            context,
            &format!("every range has {voters} voters after {:.1} s", started.elapsed().as_secs_f64()),
        );
    }
    Ok(())
}

pub(super) fn remote_target(flag: &str, urls: &[String], protocol: QueryProtocol) -> Result<Arc<dyn Target>, Failure> {
    if !urls.iter().all(|url| is_url(url)) {
        return Err(Failure::new(ExitStatus::Usage, format!("{flag} takes URLs"))
            .with_hint("postgres://USER@HOST:PORT/DATABASE"));
    }
    let parsed: Vec<_> = urls.iter().map(|url| RemoteConnector::parse(url, &non_empty_env_var)).collect();
    // Use TLS only if the URL demands it or has a certificate: its cost would distort runs on loopback.
    let has_certificate = urls.iter().any(|url| RemoteConnector::names_certificate(url, &non_empty_env_var));
    if !has_certificate && !parsed.iter().flatten().any(RemoteConnector::requires_tls) {
        return Ok(Arc::new(PostgresTarget { urls: urls.to_vec(), protocol }));
    }
    let usage = |why: String| Failure::new(ExitStatus::Usage, why);
    let connectors = parsed.into_iter().collect::<Result<_, _>>().map_err(usage)?;
    // The target must name the servers that the connectors dial, whose defaults differ from its own.
    let completed = urls.iter().map(|url| RemoteConnector::complete(url, &non_empty_env_var));
    let servers = PostgresTarget { urls: completed.collect::<Result<_, _>>().map_err(usage)?, protocol };
    Ok(Arc::new(TlsTarget { servers, dial: Box::new(RoundRobinConnectors(connectors)) }))
}

/// Servers that are dialled in turn.
struct RoundRobinConnectors(Vec<RemoteConnector>);

#[async_trait::async_trait]
impl TargetDialer for RoundRobinConnectors {
    async fn dial(&self, index: usize) -> Result<DialedConnection, TargetError> {
        self.0[index % self.0.len()].dial().await.map_err(|error| TargetError::new("08001", error.message))
    }
}

fn describe_target(count: usize, args: &TpccArgs) -> String {
    let plural = if count == 1 { "node" } else { "nodes" };
    let sync = if args.memory { "in memory, nothing synced" } else { "fsync on" };
    format!("embedded, {count} {plural} x RF {} in this process, {sync}", count.min(3))
}

fn temporary_directory() -> Result<TempDir, Failure> {
    TempDir::with_prefix("quorate-bench-")
        .map_err(|error| Failure::new(ExitStatus::Directory, format!("cannot make a temporary directory: {error}")))
}

fn create_directory(directory: &Path) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(directory).map_err(|error| {
        Failure::new(ExitStatus::Directory, format!("cannot make {}: {error}", directory.display()))
    })?;
    Ok(directory.to_path_buf())
}

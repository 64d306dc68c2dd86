//! The target of a benchmark: servers by URL, or nodes that this process starts.

use super::super::CommandContext;
use super::super::local::{DataLocation, LocalCluster};
use super::steps::print_status;
use super::{BenchStep, TpccArgs};
use crate::client::{RemoteConnector, is_url};
use crate::exit::{ExitStatus, Failure};
use quorate_bench::target::{
    DialedConnection, EmbeddedTarget, PostgresTarget, QueryProtocol, Target, TargetDialer, TargetError, TlsTarget,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::time::Instant;

/// Time limit for the nodes of this process to replicate all ranges.
const REPLICATION_TIMEOUT: Duration = Duration::from_secs(30);

/// A target that is ready.
pub(super) struct PreparedTarget {
    pub(super) target: Arc<dyn Target>,
    cluster: Option<LocalCluster>,
    /// Removed at the end.
    temporary: Option<PathBuf>,
}

impl PreparedTarget {
    pub(super) fn open(
        context: &CommandContext,
        runtime: &Runtime,
        args: &TpccArgs,
    ) -> Result<PreparedTarget, Failure> {
        if !args.url.is_empty() {
            return Ok(PreparedTarget {
                target: remote_target(&args.url, args.protocol)?,
                cluster: None,
                temporary: None,
            });
        }
        if args.dir.is_none() && matches!(args.step, Some(BenchStep::Run | BenchStep::Check)) {
            return Err(Failure::new(ExitStatus::Usage, "a step alone needs data that were loaded before")
                .with_hint("Say where they are with --dir DIR or --url URL, or leave the step out to do all."));
        }
        let temporary = (args.dir.is_none() && !args.memory).then(temporary_directory);
        let keep = match args.dir.as_ref().or(temporary.as_ref()) {
            Some(directory) => DataLocation::Directory(create_directory(directory)?),
            None => DataLocation::Memory,
        };
        let count = usize::try_from(args.nodes).unwrap_or(1);
        let started = runtime.block_on(LocalCluster::start(count, &keep, None));
        let cluster = started.map_err(|error| Failure::from_start_error(&error))?;
        let settled = runtime.block_on(wait_for_replication(context, &cluster));
        let target = Arc::new(EmbeddedTarget::new(&cluster.nodes(), describe_target(count, args)));
        let prepared = PreparedTarget { target, cluster: Some(cluster), temporary };
        if settled {
            return Ok(prepared);
        }
        prepared.close(runtime)?;
        let message = format!("the replicas of {count} nodes were not made within {REPLICATION_TIMEOUT:?}");
        Err(Failure::new(ExitStatus::TimedOut, message))
    }

    /// Stops the nodes that this process has started.
    pub(super) fn close(self, runtime: &Runtime) -> Result<(), Failure> {
        drop(self.target);
        let stopped = match &self.cluster {
            Some(cluster) => runtime.block_on(cluster.shutdown()).map_err(|error| Failure::from_start_error(&error)),
            None => Ok(()),
        };
        if let Some(directory) = &self.temporary {
            std::fs::remove_dir_all(directory)?;
        }
        stopped
    }
}

/// Waits until all ranges are replicated, so that the measurement includes replication.
async fn wait_for_replication(context: &CommandContext, cluster: &LocalCluster) -> bool {
    let voters = cluster.expected_voter_count();
    if voters > 1 {
        print_status(context, &format!("waiting until every range has {voters} voters"));
    }
    let started = Instant::now();
    let settled = cluster.wait_for_replication(REPLICATION_TIMEOUT).await;
    if settled && voters > 1 {
        print_status(
            context,
            &format!("every range has {voters} voters after {:.1} s", started.elapsed().as_secs_f64()),
        );
    }
    settled
}

pub(super) fn remote_target(urls: &[String], protocol: QueryProtocol) -> Result<Arc<dyn Target>, Failure> {
    if !urls.iter().all(|url| is_url(url)) {
        return Err(Failure::new(ExitStatus::Usage, "--url takes URLs").with_hint("postgres://USER@HOST:PORT/DATABASE"));
    }
    let servers = PostgresTarget { urls: urls.to_vec(), protocol };
    let parsed: Vec<_> = urls.iter().map(|url| RemoteConnector::parse(url, &super::super::non_empty_env_var)).collect();
    // Use TLS only if the URL demands it: its cost would distort runs on loopback.
    Ok(if parsed.iter().flatten().any(RemoteConnector::requires_tls) {
        let all = parsed.into_iter().collect::<Result<_, _>>().map_err(|why| Failure::new(ExitStatus::Usage, why))?;
        Arc::new(TlsTarget { servers, dial: Box::new(RoundRobinConnectors(all)) })
    } else {
        Arc::new(servers)
    })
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

fn temporary_directory() -> PathBuf {
    std::env::temp_dir().join(format!("quorate-bench-{}", std::process::id()))
}

fn create_directory(directory: &Path) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(directory).map_err(|error| {
        Failure::new(ExitStatus::Directory, format!("cannot make {}: {error}", directory.display()))
    })?;
    Ok(directory.to_path_buf())
}

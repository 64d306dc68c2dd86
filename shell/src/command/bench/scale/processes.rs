//! A cluster of processes on loopback. Nodes inside this process would not do: the CPU time of each must be told apart.

use super::super::steps::target_failure;
use super::cpu_limit::ControlGroup;
use super::measure::MeasurementContext;
use crate::exit::{ExitStatus, Failure};
use quorate_bench::scale::CpuClocks;
use quorate_bench::target::{PostgresTarget, QueryProtocol, Target, TargetError};
use std::fs::{File, read_to_string};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

/// The time limit for a cluster to form, and the pause between two looks.
const FORMATION_TIMEOUT_AND_POLL: (Duration, Duration) = (Duration::from_secs(300), Duration::from_millis(50));
/// By default each node would take the memory of the whole machine.
const NODE_MEMORY_BUDGET: &str = "700MiB";

/// Running nodes. Dropping them kills them, and removes their data.
pub(super) struct NodeProcesses {
    children: Vec<Child>,
    urls: Vec<String>,
    /// One for each node if their CPU time is to be limited, and otherwise none.
    groups: Vec<ControlGroup>,
    directory: TempDir,
}

impl NodeProcesses {
    pub(super) async fn start(program: &Path, measurement: &MeasurementContext<'_>) -> Result<NodeProcesses, Failure> {
        let parent = measurement.args.dir.clone().unwrap_or_else(std::env::temp_dir);
        let directory = TempDir::with_prefix_in("quorate-scale-", &parent).map_err(|error| {
            Failure::new(ExitStatus::Directory, format!("cannot make a directory in {}: {error}", parent.display()))
        })?;
        let mut processes = NodeProcesses { children: Vec::new(), urls: Vec::new(), groups: Vec::new(), directory };
        let late = |_| {
            Failure::new(
                ExitStatus::TimedOut,
                format!("the cluster has not formed within {:?}", FORMATION_TIMEOUT_AND_POLL.0),
            )
        };
        timeout(FORMATION_TIMEOUT_AND_POLL.0, processes.form_cluster(program, measurement)).await.map_err(late)??;
        Ok(processes)
    }

    async fn form_cluster(&mut self, program: &Path, measurement: &MeasurementContext<'_>) -> Result<(), Failure> {
        let nodes = measurement.setup.nodes;
        for node in 1..=nodes {
            measurement.report_status(format!("starting node {node} of {nodes}"));
            let token = if node == 1 {
                None
            } else {
                Some(self.query_single_value("SELECT quorate.create_join_token()").await?)
            };
            self.add(program, token).await?;
            if measurement.args.cpu_limit.is_some() {
                // The name of the directory is unique, whereas process IDs repeat in other namespaces.
                let name = format!("{}-n{node}", self.directory.path().file_name().unwrap_or_default().display());
                self.groups.push(ControlGroup::create(&name, self.children[node - 1].id())?);
            }
        }
        measurement.report_status("waiting for the replicas");
        while nodes >= 3
            && self.query_single_value("SELECT bool_and(cardinality(replicas) >= 3) FROM quorate.ranges").await? != "t"
        {
            sleep(FORMATION_TIMEOUT_AND_POLL.1).await;
        }
        Ok(())
    }

    /// Starts a node on free ports, and waits until it has told its address.
    async fn add(&mut self, program: &Path, token: Option<String>) -> Result<(), Failure> {
        let data = self.directory.path().join(format!("n{}", self.urls.len() + 1));
        let log = data.with_extension("log");
        let (output, mut command) = (File::create(&log)?, Command::new(program));
        command.arg("start").arg(data).args(["--sql-addr", "127.0.0.1:0", "--node-addr", "127.0.0.1:0"]);
        command.args(["--http-addr", "off", "--max-memory", NODE_MEMORY_BUDGET]);
        // The variables of a real node could make this one join its cluster, or listen beyond loopback.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"QUORATE_")) {
            command.env_remove(name);
        }
        command.envs(token.map(|token| ("QUORATE_JOIN", token)));
        let child = command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output).spawn();
        let unusable = |error| Failure::new(ExitStatus::Failed, format!("cannot run {}: {error}", program.display()));
        let child = self.children.push_mut(child.map_err(unusable)?);
        loop {
            let (has_ended, said) = (child.try_wait()?.is_some(), read_to_string(&log)?);
            if has_ended {
                return Err(Failure::new(
                    ExitStatus::Failed,
                    format!("{} has started no node: {}", program.display(), said.trim()),
                ));
            }
            if let Some(url) =
                said.split(' ').find(|word| word.starts_with("postgres://") && word.ends_with("/postgres"))
            {
                self.urls.push(url.to_owned());
                return Ok(());
            }
            sleep(FORMATION_TIMEOUT_AND_POLL.1).await;
        }
    }

    /// The one value that the first node answers with.
    async fn query_single_value(&self, sql: &str) -> Result<String, Failure> {
        let rows = self.target().connect(0).await.map_err(target_failure)?.query(sql).await.map_err(target_failure)?;
        Ok(rows.iter().flatten().next().map(|value| value.text().to_owned()).unwrap_or_default())
    }

    pub(super) fn target(&self) -> Arc<dyn Target> {
        Arc::new(PostgresTarget { urls: self.urls.clone(), protocol: QueryProtocol::Prepared })
    }

    /// Limits each node to so many cores, or lifts the limit.
    pub(super) fn limit_cpu(&self, cores: Option<f64>) -> Result<(), TargetError> {
        let limited = self.groups.iter().try_for_each(|group| group.set_limit(cores));
        limited.map_err(|error| TargetError::new("58000", format!("cannot set the CPU limit of a node: {error}")))
    }

    /// Reads the CPU time from outside, which works for the program of any release.
    pub(super) fn cpu_clocks(&self) -> CpuClocks {
        let processes: Vec<u32> = self.children.iter().map(Child::id).collect();
        Box::new(move || processes.iter().copied().map(quorate::node::Process::cpu_seconds_of).collect())
    }
}

impl Drop for NodeProcesses {
    fn drop(&mut self) {
        for child in &mut self.children {
            if let Err(error) = child.kill().and_then(|()| child.wait()) {
                tracing::warn!(%error, process = child.id(), "a node of the benchmark may still run");
            }
        }
    }
}

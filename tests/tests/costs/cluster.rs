//! Nodes in this thread, on the engine of a data directory, without the observers and delays of a simulation.
//!
//! Disk and network take no time, so the paused clock moves only when the test sleeps, and no periodic work falls into a count.

use async_trait::async_trait;
use quorate::node::{ClusterSettings, Node, Simulated};
use quorate::server::{Listener, ServerOptions};
use quorate_net::{LoopbackHub, PeerId, Runtime, SimulatedProcess};
use quorate_storage::engine::{EngineSettings, LsmEngine};
use quorate_storage::log::MemoryLog;
use quorate_storage::store::StoreSettings;
use quorate_storage::store::driver::DiskDelays;
use quorate_storage::version::NEWEST_VERSION;
use std::net::SocketAddr;
use std::sync::Arc;
use tempfile::TempDir;

/// A disk that takes no time.
struct Instantly;

#[async_trait]
impl DiskDelays for Instantly {
    async fn appended(&mut self) {}

    async fn gathered(&mut self) {
        tokio::task::yield_now().await;
    }

    async fn apply(&mut self) {}

    async fn background(&mut self) {}
}

/// A cluster whose first node leads all ranges and serves the clients.
pub struct Cluster {
    pub nodes: Vec<Node>,
    pub listener: Listener,
    process: SimulatedProcess,
    _directory: TempDir,
}

impl Cluster {
    pub async fn start(count: u64) -> Cluster {
        Cluster::of_release(count, NEWEST_VERSION).await
    }

    /// A cluster of the release that knows this cluster version.
    pub async fn of_release(count: u64, release: u16) -> Cluster {
        let (directory, process) = (tempfile::tempdir().unwrap(), SimulatedProcess::start());
        let hub = LoopbackHub::new(Runtime::simulated(0, process.clone()));
        let mut nodes: Vec<Node> = Vec::new();
        for id in 1..=count {
            if let Some(first) = nodes.first() {
                assert_eq!(first.enrol().await.unwrap(), id);
            }
            let engine = LsmEngine::open(&directory.path().join(id.to_string()), &EngineSettings::default()).unwrap();
            let hub = hub.clone();
            let simulated = Simulated {
                node: id,
                founds: id == 1,
                release,
                files: Arc::default(),
                runtime: Runtime::simulated(id, process.clone()),
                engine: Arc::new(engine),
                log: Arc::new(MemoryLog::new()),
                pace: [Box::new(Instantly), Box::new(Instantly), Box::new(Instantly)],
                attach: Box::new(move |handler| hub.join(PeerId(id), handler)),
                settings: StoreSettings { seed: id, leases: true, ..StoreSettings::default() },
                cluster: ClusterSettings::default(),
                observer: None,
            };
            nodes.push(Node::start_simulated(simulated).await.unwrap());
        }
        nodes[0].wait_for_replicas(nodes.len()).await.unwrap();
        let address = SocketAddr::from(([127, 0, 0, 1], 0));
        let listener = Listener::bind(address, nodes[0].gateway(), ServerOptions::default()).await.unwrap();
        Cluster { nodes, listener, process, _directory: directory }
    }

    pub async fn stop(self) {
        self.process.kill();
        for node in self.nodes {
            node.kill().await;
        }
    }
}

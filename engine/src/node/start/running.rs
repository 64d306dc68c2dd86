//! The tasks and threads of a node, and how they are stopped: after a shutdown, when a start fails or is cancelled, and
//! when the last handle on the node is dropped.
//!
//! `start` fills this in; everything else only uses it. It knows nothing of what the tasks and threads do.
//!
//! Invariant: when [`RunningNode::stop`] returns, no task and no thread of the node is left, and then its directory is unlocked.
//! Only its last memtable is freed later.

use super::storage::NodeMetadataStore;
use super::threads::OwnRuntime;
use crate::node::health::work::WorkCounters;
use parking_lot::Mutex;
use quorate_net::Transport;
use quorate_net::runtime::Runtime;
use quorate_storage::store::StoreEvent;
use quorate_storage::{Engine, Error, StoreHandle};
use quorate_txn::participant::Participants;
use quorate_txn::transaction::Client;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

/// Spawns tasks that end with the node. If one panics, the node stops too: otherwise it would look healthy while a part
/// of its work is no longer done.
#[derive(Clone)]
pub(in crate::node) struct NodeTasks {
    stop: CancellationToken,
    tracker: TaskTracker,
    runtime: Runtime,
    store: StoreHandle,
}

/// Stops the store when it is dropped by a panic.
struct StopStoreOnPanic(StoreHandle);

impl Drop for StopStoreOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.fail(Error::Poisoned("a task of the node panicked".into()));
        }
    }
}

impl NodeTasks {
    pub(in crate::node) fn new(runtime: Runtime, store: StoreHandle) -> NodeTasks {
        NodeTasks { stop: CancellationToken::new(), tracker: TaskTracker::new(), runtime, store }
    }

    pub(in crate::node) fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    /// Fails if the tasks are gone although the node was not stopped, which happens when their tokio runtime ends.
    pub(in crate::node) fn check_runtime(&self) -> crate::Result<()> {
        if !self.tracker.is_empty() || self.stop.is_cancelled() {
            return Ok(());
        }
        let error =
            crate::Error::of_kind(crate::ErrorKind::Closed, "the tokio runtime that opened the database has ended");
        Err(error.with_hint("To share a database between runtimes or tests, open it with Builder::own_threads."))
    }

    /// The same set of tasks, whose new members run in another tokio runtime.
    pub(super) fn with_tokio_handle(&self, home: tokio::runtime::Handle) -> NodeTasks {
        NodeTasks { runtime: self.runtime.with_tokio_handle(home), ..self.clone() }
    }

    pub(in crate::node) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let (stop, vital) = (self.stop.clone(), StopStoreOnPanic(self.store.clone()));
        let tracked = self.tracker.track_future(async move {
            let _vital = vital;
            stop.run_until_cancelled(task).await;
        });
        drop(self.runtime.spawn(tracked));
    }

    /// Spawns a task that computes at times, and then gives way to short statements.
    pub(in crate::node) fn spawn_long_running(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn(self.runtime.offload(task));
    }
}

/// The tasks and threads of a node, and what they work on.
pub(crate) struct RunningNode {
    pub(in crate::node) tasks: NodeTasks,
    pub(in crate::node) store: StoreHandle,
    pub(in crate::node) engine: Arc<dyn Engine>,
    /// Weak, so that the files of the log are closed with the store.
    pub(in crate::node) log: std::sync::Weak<dyn quorate_storage::LogStore>,
    pub(in crate::node) participants: Arc<Participants>,
    pub(in crate::node) client: Client,
    /// None if the node is alone.
    pub(in crate::node) transport: Option<Arc<dyn Transport>>,
    pub(in crate::node) counters: Arc<WorkCounters>,
    /// The network's threads run until this is dropped; held for moments only.
    pub(super) network_guard: Mutex<Option<DropGuard>>,
    /// Taken by the first stop; held for moments only.
    pub(in crate::node) threads: Mutex<Vec<JoinHandle<()>>>,
    /// The node's small files; `None` once the node has ended. Locked while one is written.
    pub(in crate::node) place: Mutex<Option<Arc<NodeMetadataStore>>>,
    /// The runtime of the tasks, if it ends with the node.
    pub(in crate::node) own_runtime: OnceLock<OwnRuntime>,
}

impl RunningNode {
    /// Ends everything, as a crash of the process would: nothing is handed over.
    pub(in crate::node) async fn stop(&self) {
        let NodeTasks { stop, tracker, runtime, store: _ } = &self.tasks;
        stop.cancel();
        self.participants.close();
        self.client.close().await;
        if let Some(transport) = &self.transport {
            transport.close().await;
        }
        drop(self.network_guard.lock().take());
        // The memtable and the cache take almost as long to free as the last flush, so the caller does not wait for that.
        let memory = self.engine.keep_memory();
        self.store.send(StoreEvent::Shutdown);
        let threads = std::mem::take(&mut *self.threads.lock());
        let engine = self.engine.clone();
        let joined = runtime.run_blocking(move || {
            // A second stop has no threads to wait for, and must not close the engine before its last flush.
            let is_first = !threads.is_empty();
            let all_ended = threads.into_iter().all(|thread| thread.join().is_ok());
            if is_first {
                engine.close();
            }
            all_ended
        });
        if joined.await != Some(true) {
            tracing::error!("a storage thread panicked");
        }
        if let Some(memory) = memory {
            let later = runtime.clone();
            runtime.try_spawn(async move { later.run_blocking(move || drop(memory)).await.unwrap_or_default() });
        }
        tracker.close();
        tracker.wait().await;
        drop(self.place.lock().take());
    }
}

impl Drop for RunningNode {
    /// If the runtime ended before the node, the storage threads were never told to end, and they would keep the directory.
    fn drop(&mut self) {
        self.store.try_send(StoreEvent::Shutdown);
    }
}

/// Keeps a node running until it is dropped. Dropping it ends the node in the background, unless it has ended before.
pub(in crate::node) struct NodeGuard(pub(super) Arc<RunningNode>);

impl Deref for NodeGuard {
    type Target = RunningNode;

    fn deref(&self) -> &RunningNode {
        &self.0
    }
}

impl Drop for NodeGuard {
    fn drop(&mut self) {
        if self.place.lock().is_some() {
            let running = self.0.clone();
            self.tasks.runtime.try_spawn(async move { running.stop().await });
        }
    }
}

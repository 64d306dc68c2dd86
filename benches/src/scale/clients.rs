//! The clients of all nodes, which run in the background until they are stopped or dropped.

use super::WorkloadSetup;
use crate::target::{Target, TargetError};
use crate::tpcc::random::{NurandConstants, TerminalRandom};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};

/// Running clients.
pub struct Clients {
    tasks: JoinSet<Result<(), TargetError>>,
    committed: Arc<AtomicU64>,
    /// The pause of a client before each transaction; `None` ends them.
    pause: watch::Sender<Option<Duration>>,
}

impl Clients {
    /// Starts the clients of `setup`, each of which pauses for this long between its transactions. The pause is regular, so that
    /// a few transactions give rates as steady as those of many.
    pub fn start(target: &Arc<dyn Target>, setup: WorkloadSetup, pause: Duration) -> Clients {
        let mut clients =
            Clients { tasks: JoinSet::new(), committed: Arc::default(), pause: watch::Sender::new(Some(pause)) };
        for number in 0..setup.nodes * setup.clients {
            let (target, committed, mut pause) = (target.clone(), clients.committed.clone(), clients.pause.subscribe());
            let (node, mut random) = (
                number % setup.nodes,
                TerminalRandom::new(setup.seed << 32 | number as u64, NurandConstants::load(setup.seed)),
            );
            clients.tasks.spawn(async move {
                let mut connection = target.connect(node).await?;
                let mut share = random.unit_interval();
                while pause_unless_stopped(&mut pause, std::mem::replace(&mut share, 1.0)).await {
                    let has_committed = setup.transact(connection.as_mut(), node, &mut random).await?;
                    committed.fetch_add(has_committed.into(), Relaxed);
                }
                Ok(())
            });
        }
        clients
    }

    /// Changes the pause, and ends the pauses that have begun.
    pub fn set_pause(&self, pause: Duration) {
        self.pause.send_replace(Some(pause));
    }

    /// The counter of committed transactions.
    pub fn commit_counter(&self) -> Arc<AtomicU64> {
        self.committed.clone()
    }

    /// Awaits `work`, unless a client fails first.
    ///
    /// # Errors
    /// That of `work`, or of the client.
    pub async fn run_unless_client_fails<T>(
        &mut self,
        work: impl Future<Output = Result<T, TargetError>>,
    ) -> Result<T, TargetError> {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                biased;
                Some(ended) = self.tasks.join_next() => flatten_join_result(ended)?,
                done = &mut work => return done,
            }
        }
    }

    /// Lets each client end its transaction. Returns the number of all that have committed.
    ///
    /// # Errors
    /// That of a client.
    pub async fn stop(mut self) -> Result<u64, TargetError> {
        self.pause.send_replace(None);
        while let Some(ended) = self.tasks.join_next().await {
            flatten_join_result(ended)?;
        }
        Ok(self.committed.load(Relaxed))
    }
}

/// Waits for a `share` of the pause, and returns whether another transaction follows.
async fn pause_unless_stopped(pause: &mut watch::Receiver<Option<Duration>>, share: f64) -> bool {
    let whole = *pause.borrow_and_update();
    if let Some(whole) = whole.filter(|whole| !whole.is_zero()) {
        // Either end of the wait will do.
        drop(tokio::time::timeout(whole.mul_f64(share), pause.changed()).await);
    }
    pause.borrow().is_some()
}

fn flatten_join_result(ended: Result<Result<(), TargetError>, JoinError>) -> Result<(), TargetError> {
    ended.map_err(|error| TargetError::new("XX000", error.to_string()))?
}

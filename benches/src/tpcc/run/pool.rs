//! The connections of a run. A terminal that shares none has a pool of one.

use super::RunPlan;
use crate::target::{Connection, Isolation, Target, TargetError, connect_in_time};
use futures::future::try_join_all;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

const RECONNECT_INTERVAL: Duration = Duration::from_millis(100);
/// The time without any node after which a run that expects no faults fails.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(30);

/// A place in a pool.
pub(super) struct Slot {
    /// The number of the connection, which chooses the node.
    index: usize,
    /// `None` after its node has failed.
    pub connection: Option<Box<dyn Connection>>,
}

/// Opens the sessions of a run.
pub(super) struct Dialer {
    pub target: Arc<dyn Target>,
    /// A CALL has no BEGIN before it, so its session must know the isolation level.
    session_isolation: Option<Isolation>,
    expects_faults: bool,
}

impl Dialer {
    pub fn new(target: Arc<dyn Target>, plan: &RunPlan) -> Dialer {
        let session_isolation = plan.procedures.then_some(plan.options.isolation);
        Dialer { target, session_isolation, expects_faults: plan.expects_faults }
    }

    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        let mut connection = self.target.connect(index).await?;
        if let Some(isolation) = self.session_isolation {
            let sql = format!("SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {}", isolation.sql());
            connection.batch(&sql).await?;
        }
        Ok(connection)
    }

    /// A new connection for the slot. The nodes take turns, beginning after the one that has failed.
    pub async fn reconnect(&self, slot: &mut Slot) -> Result<Box<dyn Connection>, TargetError> {
        let began = Instant::now();
        loop {
            slot.index += 1;
            match connect_in_time(self.connect(slot.index)).await {
                Err(_) if self.expects_faults || began.elapsed() < RECONNECT_TIMEOUT => sleep(RECONNECT_INTERVAL).await,
                connected => return connected,
            }
        }
    }
}

/// Connections that are lent in the order in which they were asked for.
pub(super) struct Pool {
    idle: Mutex<Vec<Slot>>,
    /// One permit for each idle slot.
    available: Semaphore,
}

impl Pool {
    /// Opens the connections with these numbers.
    async fn open(dialer: &Dialer, indexes: Vec<usize>) -> Result<Arc<Pool>, TargetError> {
        let connections = try_join_all(indexes.iter().map(|index| dialer.connect(*index))).await?;
        let slots = indexes.iter().zip(connections).map(|(&index, open)| Slot { index, connection: Some(open) });
        Ok(Arc::new(Pool { idle: Mutex::new(slots.collect()), available: Semaphore::new(indexes.len()) }))
    }

    /// Waits for a slot, which the caller must put back unless the run ends.
    pub async fn take(&self) -> Result<Slot, TargetError> {
        let slot = self.available.acquire().await.ok().and_then(|permit| {
            permit.forget();
            self.idle.lock().pop()
        });
        slot.ok_or_else(|| TargetError::new("XX000", "a pool has lost a connection"))
    }

    pub fn put(&self, slot: Slot) {
        self.idle.lock().push(slot);
        self.available.add_permits(1);
    }
}

/// The pool of each terminal, by the terminal's number.
pub(super) struct Pools(pub Vec<Arc<Pool>>);

impl Pools {
    pub async fn open(plan: &RunPlan, dialer: &Dialer) -> Result<Pools, TargetError> {
        // With a warehouse for each node at least, the terminals of a warehouse share a node, also those of several drivers.
        let nodes = dialer.target.nodes();
        let by_warehouse = nodes.is_some_and(|nodes| nodes <= plan.home_count());
        let index_of = |terminal| if by_warehouse { plan.home(terminal) as usize - 1 } else { terminal };
        let (terminals, connections) = (plan.terminals(), plan.connection_count());
        // A queued delivery must not hold up one particular terminal, so the specification's run always shares.
        if connections == terminals && !plan.spec {
            let own = (0..terminals).map(|terminal| Pool::open(dialer, vec![index_of(terminal)]));
            return Ok(Pools(try_join_all(own).await?));
        }

        // Each node gets a pool, so that a terminal keeps its node.
        let count = nodes.unwrap_or(1).clamp(1, connections);
        let shared = (0..count).map(|node| Pool::open(dialer, (node..connections).step_by(count).collect()));
        let shared = try_join_all(shared).await?;
        Ok(Pools((0..terminals).map(|terminal| shared[index_of(terminal) % count].clone()).collect()))
    }
}

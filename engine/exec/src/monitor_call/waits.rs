//! The locks of all nodes, and the sessions that wait for each other.

use super::query_all_nodes;
use crate::eval::Env;
use crate::monitor::MonitorRequest;
use quorate_txn::Attempt;
use quorate_txn::inspect::LockContentionReport;
use std::collections::{BTreeMap, BTreeSet};

/// The combined answers of all nodes. They are not a consistent snapshot.
pub struct ClusterWaits {
    pub all: LockContentionReport,
    sessions: BTreeMap<Attempt, i32>,
}

impl ClusterWaits {
    pub async fn collect_from_nodes(env: &mut Env) -> ClusterWaits {
        let mut all = LockContentionReport::default();
        for (_, LockContentionReport { locks, waits, sessions, gates }) in
            query_all_nodes::<LockContentionReport>(env, MonitorRequest::Contention).await
        {
            all.locks.extend(locks);
            all.waits.extend(waits);
            all.sessions.extend(sessions);
            all.gates.extend(gates);
        }
        let intents = || all.locks.iter().filter(|lock| lock.mode.is_none());
        let holders: BTreeMap<&[u8], Attempt> =
            intents().filter(|lock| lock.granted).map(|lock| (lock.key.as_slice(), lock.attempt)).collect();
        let waiting = intents().filter(|lock| !lock.granted);
        let for_intents: Vec<_> =
            waiting.filter_map(|lock| Some((lock.attempt, *holders.get(&lock.key[..])?))).collect();
        all.waits.extend(for_intents);
        ClusterWaits { sessions: all.sessions.iter().copied().collect(), all }
    }

    pub fn session_of(&self, attempt: Attempt) -> Option<i32> {
        self.sessions.get(&attempt).copied()
    }

    /// The sessions that `pid` waits for. As in PostgreSQL, 0 stands for a transaction without one, such as a prepared one.
    pub fn blocking_pids(&self, pid: i32) -> BTreeSet<i32> {
        let own = self.all.waits.iter().filter(|(waiter, _)| self.session_of(*waiter) == Some(pid));
        own.map(|(_, holder)| self.session_of(*holder).unwrap_or(0)).filter(|holder| *holder != pid).collect()
    }
}

//! The open transactions of a node as holders of history, each with its owner.

use super::Monitor;
use bincode::{Decode, Encode};
use quorate_planner::catalog::{CatalogView, DatabaseId, RoleId};
use quorate_txn::inspect::HistoryReader;
use quorate_txn::{Client, TxnId};
use std::collections::BTreeMap;

/// An open transaction, which keeps the history from the ID at which it began.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TransactionHold {
    pub id: TxnId,
    /// Whether it has given way to a disk that ran short.
    pub is_lost: bool,
    /// `None` for the node's own work, such as a backup.
    pub owner: Option<HoldOwner>,
}

/// The session of a [`TransactionHold`]. `pg_stat_activity` shows all of this to every role.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct HoldOwner {
    pub pid: i32,
    pub role: u32,
    pub database: u32,
    pub application: String,
}

impl HoldOwner {
    /// The name of the role, unless it was dropped.
    pub fn role_name<'c>(&self, catalog: &'c CatalogView) -> Option<&'c str> {
        catalog.role(RoleId(self.role)).map(|role| role.name.as_str())
    }

    /// The name of the database, unless it was dropped.
    pub fn database_name<'c>(&self, catalog: &'c CatalogView) -> Option<&'c str> {
        catalog.database(DatabaseId(self.database)).map(|database| database.name.as_str())
    }
}

impl Monitor {
    /// The open transactions of this node that began below `floor`, oldest first.
    pub fn transaction_holds(&self, client: &Client, floor: TxnId) -> Vec<TransactionHold> {
        let mut readers = client.history_readers();
        readers.retain(|reader| reader.birth < floor);
        if readers.is_empty() {
            return Vec::new();
        }
        let sessions: BTreeMap<_, _> = self.sessions().into_iter().map(|session| (session.pid, session)).collect();
        let hold = |HistoryReader { session, birth, is_lost }| {
            let owner = session.and_then(|pid| sessions.get(&pid)).map(|session| HoldOwner {
                pid: session.pid,
                role: session.role,
                database: session.database,
                application: session.application.clone(),
            });
            TransactionHold { id: birth, is_lost, owner }
        };
        readers.into_iter().map(hold).collect()
    }
}

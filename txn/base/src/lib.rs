//! The vocabulary of transactions: their IDs, lock modes and errors. `quorate-txn` re-exports all of it.
//!
//! Types and plans of SQL need these names and nothing else of the transaction layer. With them in a crate of their own, a change
//! of that layer does not rebuild the types, functions, parser and planner.
//!
//! Invariant: nothing in here waits, or holds state.
//! Invariant: IDs and lock modes are stored and sent between nodes, so their encodings never change.
//! Invariant: every error says whether the transaction may have committed.

mod compare;
pub mod error;
pub mod ids;
mod lock;

pub use compare::ValueComparator;
pub use error::{Error, RetryReason};
pub use ids::{Attempt, Ballot, TxnAge, TxnId};
pub use lock::{LockMode, LockWait};

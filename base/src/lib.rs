//! The vocabulary that all layers share: keys, IDs, lock modes, errors of transactions, and the clock. `quorate-storage` and
//! `quorate-txn` re-export their parts of it.
//!
//! Types and plans of SQL need these names and nothing else of storage, the network or transactions. With the names in a crate
//! of their own, a change of those layers does not rebuild the types, functions, parser and planner.
//!
//! Invariant: this crate depends on no other crate of Quorate.
//! Invariant: nothing in here waits, or touches a disk or a socket.
//! Invariant: keys, IDs and lock modes are stored and sent between nodes, so their encodings never change.
//! Invariant: every error says whether the transaction may have committed.

pub mod clock;
mod compare;
pub mod error;
pub mod ids;
pub mod keys;
pub mod large_value;
mod lock;
pub mod range_ids;

pub use clock::Clock;
pub use compare::ValueComparator;
pub use error::{Error, RetryReason};
pub use ids::{Attempt, Ballot, TxnAge, TxnId};
pub use keys::{Keyspace, Span};
pub use lock::{LockMode, LockWait};
pub use range_ids::{NodeId, RangeId, ReplicaId};

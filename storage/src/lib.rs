//! A node's data on disk, and the replication of ranges.
//!
//! ```text
//!   StoreHandle ──events──► store (one owner, &mut) ──► range ──► raft-rs RawNode
//!        ▲                    │  Ready                    │ raft-committed entries
//!        │ answers            ▼                           ▼
//!        └──────────────── log: append + one fsync     apply: engine batch (no fsync)
//! ```
//!
//! One loop owns a [`store::Store`] with all its replicas. It is given events (proposals, messages, ticks) and returns
//! effects (messages to send, role changes); it opens no socket and reads no clock. Entries carry bytes: guards and a
//! write batch ([`Command`]); the leaseholder has evaluated them before. Applying is deterministic.
//!
//! Durability: the Raft log is the redo log. An entry is applied to the engine together with the applied index in one
//! batch, without fsync. The log is truncated only up to what the engine holds durably (a checkpoint).
//!
//! Invariant: nothing is acknowledged before the log batch that holds it was fsynced.
//! Invariant: the effect of an entry depends on the log and the replica's state only: no clock, no map order, no
//! leader memory.
//! Invariant: applied index, state and range descriptor move in one engine batch.
//! Invariant: storage knows no SQL, no transactions and no network.

mod ballast;
pub mod codec;
pub mod descriptors;
mod directory;
pub mod engine;
mod error;
mod histogram;
pub mod invariant;
pub mod large_value;
pub mod log;
pub mod mutation;
pub mod range;
mod saved_files;
pub mod scratch;
pub mod sorted;
mod space;
pub mod spill;
pub mod store;
pub mod version;

pub use ballast::Ballast;
pub use directory::DataDir;
pub use engine::{Engine, Op};
pub use error::Error;
pub use histogram::Histogram;
pub use log::LogStore;
pub use quorate_base::range_ids::{CATALOG_RANGE, DIRECTORY_RANGE, FIRST_USER_RANGE, ORACLE_RANGE};
pub use quorate_base::{Keyspace, NodeId, RangeId, ReplicaId, Span, keys};
pub use range::{Command, Guard, GuardCondition, ProposalOutcome, RangeDescriptor, ReplicaDescriptor, ReplicaRole};
pub use saved_files::SavedFiles;
pub use space::DiskSpace;
pub use store::{Role, StoreHandle};
pub use version::{ClusterVersion, Feature};

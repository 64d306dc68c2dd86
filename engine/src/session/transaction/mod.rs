//! The transaction of a session.

pub(super) mod block;
pub(super) mod commit_trace;
mod constraints;
mod rights;
mod savepoint;
mod snapshot;
mod table_lock;
mod token;
mod two_phase;

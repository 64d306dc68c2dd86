//! The transaction of a session, from BEGIN to its end.
//!
//! | file | job |
//! |---|---|
//! | `admit.rs` | delays a new transaction while the node is overloaded |
//! | `begin.rs` | gives a statement its transaction and its S |
//! | `block.rs` | opens, fails, commits and rolls back the open transaction |
//! | `savepoint.rs` | SAVEPOINT, RELEASE and ROLLBACK TO |
//! | `two_phase.rs` | PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED |
//! | `prepared_limits.rs` | the number and the memory of prepared transactions |
//! | `constraints.rs` | SET CONSTRAINTS, and deferred checks |
//! | `snapshot.rs` | SET TRANSACTION SNAPSHOT, and a fresh snapshot after a wait for a lock |
//! | `table_lock.rs` | LOCK TABLE, and the statements that wait for it |
//! | `direct.rs` | the open transaction, for the statements and jobs of subscriptions |
//! | `rights.rs` | applies the rights of the newest catalog |
//! | `newer_catalog.rs` | finds objects that are newer than the snapshot |
//! | `commit.rs` | awaits the commit, or leaves it to a task during an outage |
//! | `announce.rs` | tells other nodes of a changed catalog |
//! | `retry_hint.rs` | the hints of 40001 and 72000 |
//! | `token.rs` | commit tokens, by which a client finds out how a COMMIT ended |
//! | `commit_trace.rs` | SHOW COMMIT TRACE |

pub(super) mod admit;
mod announce;
pub(super) mod begin;
pub(super) mod block;
mod commit;
pub(super) mod commit_trace;
mod constraints;
mod direct;
pub(super) mod newer_catalog;
pub(super) mod prepared_limits;
pub(super) mod retry_hint;
mod rights;
mod savepoint;
mod snapshot;
mod table_lock;
mod token;
mod two_phase;

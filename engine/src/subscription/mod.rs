//! Subscriptions: logical replication into this cluster, from PostgreSQL or from another Quorate.
//!
//! ```text
//!   CREATE SUBSCRIPTION   lists the published tables, makes the slot, and stores the subscription with a durable job
//!   the job               copies the tables that wait, at the snapshot of a temporary slot
//!                         then reads the slot: inbox ─► whole transactions ─► one commit, with their end position
//!   any ALTER             replaces the job, so that a job never sees its subscription change
//! ```
//!
//! | file | job |
//! |---|---|
//! | `statement.rs` | the three statements in their client's session: rights, and the talk with the source |
//! | `edit.rs` | their changes of the stored rows, in one transaction |
//! | `source.rs` | a replication connection, and the questions that it is asked |
//! | `worker.rs` | the job: its attempts and transactions, and the choice between retrying and stopping |
//! | `copy.rs` | the first copy of tables |
//! | `inbox.rs` | receives the stream into a bounded queue, and keeps the connection alive |
//! | `replay.rs` | recognizes a source that has gone back to an older copy |
//! | `stream.rs` | applies the queue |
//! | `rehearsal.rs` | a first copy that is rolled back, for `quorate migrate` |
//!
//! `quorate_exec::subscription` has the stored rows.
//!
//! Invariant: each commit of the job reads the job's row and the position, and writes rows together with the position that
//! they lead to. So a source transaction is applied once, whichever nodes believe that they own the job.
//! Invariant: the source is only told positions that are stored.
//! Invariant: a table takes exactly the commits at or above the position of its first copy.
//! Invariant: a change is left out only if a copy holds it, or a statement has asked for that.

mod copy;
mod edit;
mod inbox;
mod rehearsal;
mod replay;
mod source;
mod statement;
mod stream;
mod worker;

pub(crate) use edit::{disable_job_subscription, stop_all_after_data_loss};
pub use rehearsal::Rehearsal;
pub(crate) use worker::run;

//! The state that `Env` and `SessionInfo` hold for the higher layers: plain data, and the operations that evaluate nothing.
//!
//! | file | state | lasts for | used by |
//! |---|---|---|---|
//! | `sequences.rs` | blocks of sequence values | the node | `sequence` |
//! | `session.rs` | locks, counters, channels, the state of routines | a session | `session_call`, `routine` |
//! | `deferred.rs` | deferred checks and triggers | a transaction | `dml/constraints/deferred.rs` |
//! | `events.rs`, `cascade.rs`, `triggers.rs` | work that written rows leave | a statement | `dml/events.rs` |
//! | `lists.rs` | cursors and prepared statements | a statement | `system/session.rs`, `current_of`, `ddl/` |
//! | `batching.rs` | shared reads of a subquery | a subquery | `operator/subquery.rs` |

pub(crate) mod batching;
pub(crate) mod cascade;
pub(crate) mod deferred;
pub(crate) mod events;
pub(crate) mod lists;
pub(crate) mod sequences;
pub(crate) mod session;
pub(crate) mod triggers;

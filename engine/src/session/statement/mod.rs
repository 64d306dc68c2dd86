//! Takes one statement from its text to its rows: prepares it, finds or makes its plan, runs it, and retries it.
//!
//! | file | job |
//! |---|---|
//! | `simple.rs` | runs the statements of a text in turn |
//! | `controls.rs` | the parsed texts of BEGIN, COMMIT and ROLLBACK |
//! | `long_names.rs` | cuts names to 63 bytes |
//! | `prepared/`, `named.rs` | prepared statements, and their names |
//! | `analysis.rs` | the catalog with which a new statement is planned |
//! | `plans.rs`, `plan_cache.rs` | chooses the plan that runs; the node's cache of prepared statements |
//! | `stamp.rs` | the plans that need no checks, since nothing has changed |
//! | `steps.rs`, `attempt.rs` | the steps of an attempt as plain calls; their waits, and retries |
//! | `entry.rs` | the last checks before a plan runs |
//! | `point.rs` | runs a plan for one key without a future |
//! | `execution.rs`, `stream.rs` | rows and tags; rows that are not fetched yet |
//! | `conflict_barrier.rs` | keeps other writers out of the way of a statement that keeps failing |
//! | `start.rs` | which statements run before they have an S, or at a stale one |
//! | `environment.rs`, `effects.rs` | the input of expressions, and their side effects on the session |
//! | `declared.rs` | parameters and rows of named types |
//! | `deadline.rs` | `statement_timeout` |
//! | `closed_table.rs` | waits for a table that DDL has closed |
//! | `special.rs` | DDL, and other plans without operators |
//! | `command.rs` | dispatches the statements that have no plan |
//! | `standalone.rs` | statements that refuse a transaction block, such as VACUUM |

mod analysis;
mod attempt;
mod closed_table;
mod command;
mod conflict_barrier;
pub(super) mod controls;
pub(super) mod deadline;
pub(super) mod declared;
mod effects;
mod entry;
pub(super) mod environment;
pub(crate) mod execution;
mod long_names;
pub(super) mod named;
pub(super) mod plan_cache;
mod plans;
mod point;
pub(crate) mod prepared;
mod simple;
mod special;
pub(super) mod stamp;
mod standalone;
mod start;
pub(super) mod steps;
pub(super) mod stream;

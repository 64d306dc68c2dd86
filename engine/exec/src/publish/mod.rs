//! Sends the changes of publications in the messages of `pgoutput`.
//!
//! ```text
//!   slot ─► rounds.rs ─► reader.rs ─► replay.rs ─► commit.rs ─► encoder.rs ─► pages.rs ─► the connection
//! ```
//! The history has the net change of each row. Its transaction adds a record of the rest (`dml/record/`, `ddl/record.rs`).
//!
//! | file | what it does |
//! |---|---|
//! | `options.rs` | the options of START_REPLICATION |
//! | `rounds.rs` | follows many commits at a time |
//! | `reader.rs` | their versions and records; the rows of a table at an ID |
//! | `commit.rs` | sends one commit |
//! | `replay.rs` | its operations, with their rows |
//! | `edits.rs` | the catalogs of their moments |
//! | `selection.rs` | the published tables in one version of the catalog |
//! | `transition.rs` | the rows that a change of the catalog takes from them, or adds |
//! | `access.rs` | the rights of the role, as they are now |
//! | `encoder.rs` | the rows of one table as messages: filters, columns, identity |
//! | `order.rs` | the order of the changes that have no record |
//! | `pages.rs` | messages with their positions |
//! | `progress.rs` | the consumer's reports, and when the slot is moved |
//!
//! Invariant: a commit gives the same messages in the same order each time that it is sent.
//! Invariant: each position inside the commit C lies above the end of C - 1 and below that of C, so a consumer that confirms
//! one gets all of C again.
//! Invariant: no row is sent of a table that the role may not read whole, and no such table is left out, unless it exists only
//! inside one commit.

mod access;
mod commit;
mod edits;
mod encoder;
mod options;
mod order;
mod pages;
mod progress;
mod reader;
mod replay;
mod rounds;
mod selection;
mod transition;

pub use options::StreamOptions;
pub use pages::MessagePage;
pub use progress::SlotProgress;
pub use rounds::PublicationStream;

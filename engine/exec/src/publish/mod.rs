//! Sends the changes of publications in the messages of `pgoutput`.
//!
//! ```text
//!   slot ─► rounds.rs ─► history::StoredChanges ─► encoder.rs ─► order.rs ─► pages.rs ─► the connection
//! ```
//! | file | what it does |
//! |---|---|
//! | `options.rs` | the options of START_REPLICATION |
//! | `rounds.rs` | reads many commits at a time, and sends each |
//! | `selection.rs` | the published tables in one version of the catalog |
//! | `transition.rs` | the rows that a change of the catalog takes from them, or adds |
//! | `access.rs` | the rights of the role, as they are now |
//! | `encoder.rs` | the rows of one table as messages: filters, columns, identity |
//! | `order.rs` | the order of the messages of one commit |
//! | `pages.rs` | messages with their positions |
//! | `progress.rs` | the consumer's reports, and when the slot is moved |
//!
//! Invariant: a commit gives the same messages in the same order each time that it is sent.
//! Invariant: each position inside the commit C lies above the end of C - 1 and below that of C, so a consumer that confirms
//! one gets all of C again.
//! Invariant: no row is sent of a table that the role may not read whole, and no such table is left out.

mod access;
mod encoder;
mod options;
mod order;
mod pages;
mod progress;
mod rounds;
mod selection;
mod transition;

pub use options::StreamOptions;
pub use pages::Page;
pub use progress::Progress;
pub use rounds::Stream;

//! The timestamp oracle: one dense, ever-growing sequence of IDs, handed out by the leader of r2.
//!
//! ```text
//!             handed out                 may be handed out        never yet
//!   ──────────────────────────────┤next├───────────────────┤limit├──────────►  IDs
//!                            read_id = next - 1        replicated, raised in windows of 4 M
//! ```
//! A transaction reads at `S`, the largest ID handed out when it began; a commit takes the next one. `next` is in the
//! leader's memory only; `limit` is in the log, and no ID at or above it was ever handed out. A new leader begins at
//! the limit that it finds, after it has raised it in its own term.
//!
//! An answer must be produced after the request arrived, by a node that led at some moment in between. A sole voter
//! knows that it leads. In a larger group a majority must still be in the leader's term, which is checked once for a
//! whole batch ([`TermWitness`]; among three voters the asker's own replica is enough, and no message is sent). A commit ID
//! above a confirmed S needs no confirmation: windows keep IDs unique, and the S was above everything that was
//! acknowledged before the transaction began. If the operator wants it, queries use a lease instead (`lease.rs`).
//!
//! `catalog_id` is the newest ID allocated to a change of the catalog. It rises in the same instant in which the ID is
//! allocated, and the ID is given out only once it is replicated; so no S at or above the ID of a change is ever given
//! out without the `catalog_id` that reports it.
//!
//! The oracle also knows when IDs were handed out, for reads in the past and for the retention:
//!
//! | file | what it does |
//! |---|---|
//! | `running_clock.rs` | the running time, which no wall clock can move, and the steps of the wall clock |
//! | `agreed_clock.rs` | corrects this node's wall clock by the median of all |
//! | `time_samples.rs`, `time_log.rs` | the running times of IDs, in memory and in the log |
//! | `timeline/` | translates between wall times and running times |
//! | `past.rs`, `marks.rs` | answer with the ID of a time, and with the times of IDs |
//!
//! Invariant: IDs strictly increase over all leaders, and no ID is given to two commits.
//! Invariant: nothing is served before the limit of this term was applied, and any former leader's lease has ended.

mod agreed_clock;
mod allocator;
mod batching;
mod client;
mod leadership;
mod lease;
mod marks;
mod past;
mod running_clock;
mod service;
mod time_log;
mod time_samples;
mod timeline;

pub use agreed_clock::{AgreedClock, MAX_CLOCK_SKEW, MIN_CLOCKS_FOR_MEDIAN, median_clock_offset};
pub use allocator::{IdAllocation, IdRequest};
pub use client::{CommitIds, DatedReadTimestamp, OracleClient, ReadTimestampInfo};
pub use leadership::TermWitness;
pub(crate) use lease::LeasedReadTimestamp;
pub(crate) use marks::MarkService;
pub use marks::TimeMarks;
pub(crate) use past::PastService;
pub use past::{PastMoment, PastState};
pub use service::OracleService;
pub use timeline::UnknownTime;

//! Column batches: long scans, and the filters, projections, hash joins, aggregations and sorts above them.
//!
//! ```text
//!   data        vector.rs (one column), texts.rs, gather.rs, batch.rs (some rows of all columns), stored.rs (stored pairs as columns),
//!               cached.rs (a column in the engine's cache)
//!   kernels     kernel/ (expressions over a batch), operations.rs (those that need the session),
//!               compiled_expr.rs (one of these, or else the row evaluator)
//!   state       groups/ (keys to numbers), partial.rs (counts, sums, extremes), row_groups.rs (their loops),
//!               sorter.rs (order), key_filter.rs
//!   operators   ../operator/column/
//! ```
//! Data, kernels and state are synchronous and know no session, so leaseholders run them too (`pushdown`).
//!
//! Invariant: a statement has the same rows, in the same order, in columns as in rows.
//! Invariant: a kernel reports no error. It gives up, and the row evaluator finds the error, if there is one.
//! Invariant: nothing here spills. An operator that runs out of memory leaves its node to the row operator.

mod batch;
mod cached;
pub(crate) mod compiled_expr;
mod gather;
mod groups;
mod kernel;
mod key_filter;
mod operations;
mod partial;
mod row_groups;
mod sorter;
mod stored;
mod texts;
pub(crate) mod vector;

pub use batch::{ColumnBatch, ColumnSource, SelectedRows, all_rows};
pub use cached::CachedColumn;
pub use compiled_expr::mark_slots;
pub use groups::GroupTable;
pub use kernel::{Kernel, KernelDecoder, type_of};
pub use key_filter::KeyFilter;
pub use partial::PartialAggregates;
pub use row_groups::RowGroups;
pub use sorter::{ColumnSorter, MAX_TOP_N_LIMIT, SortDirection};
pub use stored::{KeyValueBatch, StoredColumn};
pub use texts::TextColumn;
pub use vector::{ColumnVector, WordColumn};

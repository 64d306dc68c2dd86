//! Scans that the leaseholder reduces to a short answer: a count, sums by group, the pairs that pass a filter.
//!
//! ```text
//!   gateway       span ─► one task per part, a few at a time ─► pieces, in key order        transaction/reads/reduce.rs
//!   leaseholder   runs, lent by the engine ─► Reduction ─► the output of one piece         participant/reads/reduce.rs
//! ```
//! Programs and outputs are bytes that only the owner of the values understands: the map asks [`Reducer`]. A reduction has no
//! errors of its own. It declines, and the gateway reads the rest of the span by a plain scan, which finds the error if there
//! is one.
//!
//! Invariant: a piece enters the timestamp cache, and the read set, exactly as a plain scan of its span does.

use quorate_storage::engine::{Run, RunKinds};
use quorate_storage::large_value::LargeRow;

/// Runs programs over values that the map does not understand.
pub trait Reducer: Send + Sync {
    /// Starts a reduction; `None` declines the program, which may be arbitrary bytes.
    fn begin(&self, program: &[u8]) -> Option<Box<dyn Reduction>>;
}

/// The reduction of one piece. The rows in its output depend only on the program and the pairs, however these arrive.
pub trait Reduction: Send {
    /// Whether a large value of this column must be attached to its row.
    fn needs(&self, column: u32) -> bool;

    /// Whether a row is certain to be dropped, whatever its large values are; `None` declines the piece.
    fn rejects(&mut self, key: &[u8], row: LargeRow<'_>) -> Option<bool>;

    /// Takes the next pair in key order; `None` declines the piece.
    fn add(&mut self, key: &[u8], value: &[u8]) -> Option<()>;

    /// The runs that it takes, besides pairs.
    fn run_kinds(&self) -> RunKinds {
        RunKinds::default()
    }

    /// Like [`Reduction::add`], for a pair or a run of those kinds.
    fn add_run(&mut self, run: &Run<'_>) -> Option<()> {
        if let Run::Pair(key, value) = run { self.add(key, value) } else { None }
    }

    /// Whether the output is large enough to be sent. It is asked at least once for each 512 KiB of pairs.
    fn is_full(&self) -> bool;

    /// The output; `None` declines the piece.
    fn finish(self: Box<Self>) -> Option<Vec<u8>>;
}

//! Stack for trees that nest as deep as a client likes.
//!
//! A statement is parsed, bound, planned, copied and dropped by functions that go down its tree, on whatever thread the
//! client's future is polled: a tokio worker has 2 MiB, and an embedder's may have less. So the stack comes with the work:
//!
//! ```text
//!   StackAllowance  the stack that the trees of a statement may take: worked out from its tokens before there is a tree, and
//!                   from the bound tree before it is optimized; derived Clone and Drop rely on it
//!   deeper          one more level of a recursion of unknown depth: running operators, expressions over rows
//!   descend         one more level of a walk over a query or a plan, counted as a step of the statement
//!                   `StackAllowance::descend` is for a level with large frames, below which a whole tree may be copied or dropped
//! ```
//! All run their work on the current stack if the thread has enough, which costs a comparison, and on a new stack
//! otherwise.
//!
//! Invariant: the parser refuses statements that nest or chain beyond its limits, so that depth is an error and never a crash.

use crate::meter;

/// The stack needed by one level of a recursion of unknown depth, with all that it calls except the next level.
const STACK_RED_ZONE_BYTES: usize = 256 << 10;
/// A new stack for such levels.
const STACK_SEGMENT_BYTES: usize = 4 << 20;

/// Stack that the trees of a statement may take, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct StackAllowance(usize);

impl StackAllowance {
    /// The stack that a statement without any nesting takes.
    const BASE_BYTES: usize = 256 << 10;
    /// For each subquery, parenthesis or CASE inside another. Without optimization, sqlparser takes 190 KiB for each subquery in
    /// FROM. Builds that abort on a panic, like `quick`, are often made to be small or built fast, and get as much.
    const BYTES_PER_NESTING_LEVEL: usize =
        if cfg!(any(debug_assertions, panic = "abort")) { 384 << 10 } else { 48 << 10 };
    /// For each link of a chain (`a + b + c`, joins, UNION), whose tree is as deep as the chain is long.
    const BYTES_PER_CHAIN_LINK: usize = if cfg!(debug_assertions) { 32 << 10 } else { 8 << 10 };

    /// For each operator of a plan above another, in the walks that have small frames.
    const BYTES_PER_PLAN_LEVEL: usize = if cfg!(debug_assertions) { 6 << 10 } else { 2 << 10 };
    /// For each byte of a statement's text: the items of a list may become levels of an expression, which have to be dropped.
    const BYTES_PER_TEXT_BYTE: usize = 128;
    /// The stack that is charged for a level with large frames.
    const CHARGED_BYTES_PER_LEVEL: usize = 1 << 10;

    /// For a plan of so many operators above each other, with expressions of so many levels.
    pub fn of_plan(operators: usize, levels: usize) -> StackAllowance {
        StackAllowance(StackAllowance::new(0, levels).0 + operators * StackAllowance::BYTES_PER_PLAN_LEVEL)
    }

    /// With the room for the lists of a text of so many bytes.
    #[must_use]
    pub fn with_text(self, bytes: usize) -> StackAllowance {
        StackAllowance(self.0.saturating_add(bytes.min(1 << 20) * StackAllowance::BYTES_PER_TEXT_BYTE))
    }

    /// Runs one level of a recursion with large frames, which has this much stack however deep it is.
    pub fn descend<T>(self, work: impl FnOnce() -> T) -> T {
        meter::count_bytes(StackAllowance::CHARGED_BYTES_PER_LEVEL);
        let bytes = self.0.max(StackAllowance::BASE_BYTES);
        stacker::maybe_grow(bytes, 2 * bytes + STACK_SEGMENT_BYTES, work)
    }

    /// For trees of at most so many levels and links on the way from the root to a leaf.
    pub fn new(nested: usize, linked: usize) -> StackAllowance {
        StackAllowance(
            StackAllowance::BASE_BYTES
                + nested * StackAllowance::BYTES_PER_NESTING_LEVEL
                + linked * StackAllowance::BYTES_PER_CHAIN_LINK,
        )
    }

    /// For one tree inside another, which is one more level of nesting.
    #[must_use]
    pub fn plus(self, other: StackAllowance) -> StackAllowance {
        match other.0.checked_sub(StackAllowance::BASE_BYTES) {
            Some(nesting) => StackAllowance(
                self.0
                    .max(StackAllowance::BASE_BYTES)
                    .saturating_add(nesting + StackAllowance::BYTES_PER_NESTING_LEVEL),
            ),
            None => self,
        }
    }

    /// Runs `work` with this much stack.
    pub fn provide<T>(self, work: impl FnOnce() -> T) -> T {
        let bytes = self.0.max(StackAllowance::BASE_BYTES);
        stacker::maybe_grow(bytes, bytes, work)
    }
}

/// Runs one level of a recursion.
#[inline]
pub fn with_enough_stack<T>(work: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(STACK_RED_ZONE_BYTES, STACK_SEGMENT_BYTES, work)
}

/// Runs one level of a walk over a query or a plan. Inside [`meter::run`], a statement that must end does not return from here.
#[inline]
pub fn recurse_metered<T>(work: impl FnOnce() -> T) -> T {
    meter::spend_or_unwind(1);
    with_enough_stack(work)
}

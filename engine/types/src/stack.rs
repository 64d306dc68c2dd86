//! Stack for trees that nest as deep as a client likes.
//!
//! A statement is parsed, bound, planned, copied and dropped by functions that go down its tree, on whatever thread the
//! client's future is polled: a tokio worker has 2 MiB, and an embedder's may have less. So the stack comes with the work:
//!
//! ```text
//!   Room      what the trees of a statement may take, worked out from its tokens before there is a tree; code that walks a
//!             whole tree does it inside `Room::provide`
//!   deeper    one more level of a recursion of unknown depth: running operators, expressions over rows
//! ```
//! Both run their work in place where the thread has enough, which costs a comparison, and on a stack of its own otherwise.
//!
//! Invariant: the parser refuses statements that nest or chain beyond its limits, so that depth is an error and never a crash.

/// The stack needed by one level of a recursion of unknown depth, with all that it calls except the next level.
const LEVEL_BYTES: usize = 256 << 10;
/// A new stack for such levels.
const SEGMENT_BYTES: usize = 4 << 20;

/// Stack that the trees of a statement may take, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Room(usize);

impl Room {
    /// What a statement without any nesting takes.
    const LEAST: usize = 256 << 10;
    /// For each subquery, parenthesis or CASE inside another. A build without optimization has large frames, and the
    /// profile `quick`, which aborts on a panic, has the largest: it leaves sqlparser unoptimized too.
    const NESTED: usize = match (cfg!(panic = "abort"), cfg!(debug_assertions)) {
        (true, _) => 384 << 10,
        (false, true) => 128 << 10,
        (false, false) => 48 << 10,
    };
    /// For each link of a chain (`a + b + c`, joins, UNION), whose tree is as deep as the chain is long.
    const LINKED: usize = if cfg!(debug_assertions) { 32 << 10 } else { 8 << 10 };

    /// For trees of at most so many levels and links on the way from the root to a leaf.
    pub fn new(nested: usize, linked: usize) -> Room {
        Room(Room::LEAST + nested * Room::NESTED + linked * Room::LINKED)
    }

    /// For one tree inside another.
    #[must_use]
    pub fn plus(self, other: Room) -> Room {
        Room(self.0.saturating_add(other.0))
    }

    /// Runs `work` with this much stack.
    pub fn provide<T>(self, work: impl FnOnce() -> T) -> T {
        let bytes = self.0.max(Room::LEAST);
        stacker::maybe_grow(bytes, bytes, work)
    }
}

/// Runs one level of a recursion.
#[inline]
pub fn deeper<T>(work: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(LEVEL_BYTES, SEGMENT_BYTES, work)
}

//! Operators of a plan. Each yields rows of `types.len()` values.
//!
//! ```text
//!  leaf      Scan  VirtualScan  CteScan  FunctionScan  Values  WorkTableScan  OuterValues
//!  one input Filter  Project  Sort  LockRows  Limit  Distinct  Aggregate  Window  Apply  Probe  Memoize(perhaps with a pass)
//!  two       HashJoin  NestedLoop  LookupJoin(one input and a table)  SetOp  Recursive     many: Append  MergeAppend
//! ```

use super::expr::{AggregateCall, Expr, SortKey};
use super::function::TableFunction;
use super::lock::{LockRows, LockSpec};
use super::partition::PartitionSelector;
use super::window::Window;
use crate::catalog::{IndexId, Table, VirtualTable};
use quorate_base::LockWait;
use quorate_types::Type;
use std::sync::Arc;

/// An operator with the types of its rows and the planner's guess of their number.
#[derive(Clone, Debug)]
pub struct Node {
    /// The operation, with its inputs.
    pub kind: NodeKind,
    /// Types of the values of a row.
    pub types: Vec<Type>,
    /// Rows expected.
    pub rows: f64,
}

/// Identifies a materialised WITH query by its index in `Plan::ctes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CteId(pub usize);

/// The operators.
#[derive(Clone, Debug)]
pub enum NodeKind {
    /// Rows of a table, by its primary or a secondary index.
    Scan(Box<Scan>),
    /// Rows of a system table.
    VirtualScan {
        table: Arc<VirtualTable>,
        /// Positions of the output values in the table's columns.
        columns: Vec<usize>,
        /// Columns, by position, that must have one of some values. Other rows may be left out.
        keys: Vec<(usize, Vec<Expr>)>,
    },
    /// Rows of a materialised WITH query.
    CteScan {
        cte: CteId,
        /// Its name, for EXPLAIN.
        name: String,
    },
    /// Rows of a set-returning function.
    FunctionScan {
        function: TableFunction,
        /// Its arguments (without columns of an input; outer references if lateral).
        args: Vec<Expr>,
        /// WITH ORDINALITY: a last bigint counting from 1.
        ordinality: bool,
    },
    /// Rows given by expressions without columns.
    Values {
        /// One expression per value. Shared with the program, since a load has many.
        rows: Arc<Vec<Vec<Expr>>>,
    },
    /// The rows of a bulk INSERT.
    ValueList(super::ValueList),
    /// Rows for which the predicate is true.
    Filter {
        /// The input rows.
        input: Box<Node>,
        /// The condition.
        predicate: Expr,
    },
    /// New values from each row.
    Project {
        /// The input rows.
        input: Box<Node>,
        /// One per output value.
        exprs: Vec<Expr>,
    },
    /// Rows of `input`, each repeated for every row that set-returning functions in the select list yield, side by
    /// side (the shorter padded with NULL); their values follow those of the input.
    ProjectSet {
        /// The input rows.
        input: Box<Node>,
        /// The functions with their arguments over the input row.
        functions: Vec<(TableFunction, Vec<Expr>)>,
    },
    /// Join by equality; the right side is hashed. NULL keys match nothing.
    HashJoin {
        /// The probe side.
        left: Box<Node>,
        /// The build side.
        right: Box<Node>,
        /// The kind of join.
        kind: JoinKind,
        /// Over the left row.
        left_keys: Vec<Expr>,
        /// Over the right row; types equal those of the left.
        right_keys: Vec<Expr>,
        /// Further condition over both rows.
        filter: Option<Expr>,
        /// The join may run many times with the same right side, which is then hashed once.
        reuse: bool,
    },
    /// Join by trying pairs. If `lateral`, the right side is run again for each left row, which it sees as
    /// `Expr::Outer` of depth 1. Otherwise the right side is run once and kept.
    NestedLoop {
        /// Outer loop.
        left: Box<Node>,
        /// Inner loop.
        right: Box<Node>,
        /// The kind of join.
        kind: JoinKind,
        /// Condition over both rows.
        filter: Option<Expr>,
        /// The right side depends on the left row.
        lateral: bool,
    },
    /// Join with rows of a table found through an index by keys made from the left row, in batches.
    LookupJoin {
        /// Where keys come from.
        left: Box<Node>,
        /// The table side. Its `spans` hold one span whose `equal` values are expressions over the *left row* (not
        /// `Outer`), without bounds; its filter is over its own output row.
        scan: Box<Scan>,
        /// Inner, Left, Semi or Anti.
        kind: JoinKind,
        /// Further condition over both rows.
        filter: Option<Expr>,
    },
    /// Rows whose keys equal values from outside, in a subquery that runs for each row of the query around it. The input
    /// depends on nothing outside, so that it is read once and then asked by key. NULL equals nothing.
    Probe {
        /// The input rows.
        input: Box<Node>,
        /// Over the input row.
        keys: Vec<Expr>,
        /// Over rows outside; types equal those of the keys.
        values: Vec<Expr>,
    },
    /// Groups: the output row holds the group keys, then the aggregates. Without keys there is one group, even if there
    /// are no rows.
    Aggregate {
        /// The input rows.
        input: Box<Node>,
        /// Group keys.
        groups: Vec<Expr>,
        aggregates: Vec<AggregateCall>,
        /// GROUPING SETS: the key positions of each set; the other keys are NULL there. Empty means one set of all
        /// keys.
        sets: Vec<Vec<usize>>,
        /// Values of the group keys by which the input is sorted. The groups so far come out whenever these change.
        presorted: Vec<Expr>,
    },
    /// Appends the value of each call of the window to each row.
    Window {
        /// Rows in the order of the partitions and within them.
        input: Box<Node>,
        window: Window,
        /// Only the first rows may be read, so those whose values are final come out before their partition ends.
        emits_early: bool,
    },
    /// Sorted rows; with `limit`, only the first so many (top N).
    Sort {
        /// The input rows.
        input: Box<Node>,
        /// The sort keys.
        keys: Vec<SortKey>,
        /// The number of leading keys in whose order the input is. Rows come out whenever these change.
        presorted: usize,
        /// How many rows the nodes above want at most (limit plus offset), if that is known here.
        limit: Option<Expr>,
    },
    /// Locks the stored rows that each row was made of.
    LockRows { input: Box<Node>, locking: Arc<LockRows> },
    /// Skips `offset` rows, then passes on at most `limit`. NULL means none.
    Limit {
        /// The input rows.
        input: Box<Node>,
        /// LIMIT, a bigint.
        limit: Option<Expr>,
        /// OFFSET, a bigint.
        offset: Option<Expr>,
        /// WITH TIES: the order in which rows that equal the last one follow it.
        ties: Vec<SortKey>,
    },
    /// Rows without repetition; with `on`, the first row of each value of these (the input is sorted by them).
    Distinct {
        /// The input rows.
        input: Box<Node>,
        /// DISTINCT ON.
        on: Option<Vec<Expr>>,
    },
    /// The rows of all inputs, in order (UNION ALL).
    Append {
        /// Inputs of one row type.
        inputs: Vec<Node>,
        /// Set if the inputs are partitions, of which one at most is read.
        selector: Option<Box<PartitionSelector>>,
    },
    /// The rows of all inputs: each time the least of their next rows, and of equal ones that of the earlier input.
    MergeAppend {
        /// Inputs of one row type, each of which keeps its order.
        inputs: Vec<Node>,
        keys: Vec<SortKey>,
    },
    /// UNION, EXCEPT or INTERSECT.
    SetOp {
        operation: SetOperation,
        /// ALL: with repetitions, counted.
        all: bool,
        /// Left side.
        left: Box<Node>,
        /// Right side.
        right: Box<Node>,
    },
    /// WITH RECURSIVE: the rows of `start`, then those of `step`, which is run until it yields none.
    Recursive {
        start: Box<Node>,
        /// Sees a row outside whose one value holds the rows of the last round.
        step: Box<Node>,
        /// UNION ALL; otherwise rows that came before are dropped.
        all: bool,
    },
    /// The rows of the last round of a recursion.
    WorkTableScan {
        /// The name of the WITH query, for EXPLAIN.
        name: String,
        /// The value from outside that holds them.
        rows: Expr,
    },
    /// Runs a subquery for each row (once for all rows unless `correlated`) and appends its value to the row.
    Apply {
        /// The input rows.
        input: Box<Node>,
        /// The subquery; sees the input row as `Expr::Outer` of depth 1 if correlated.
        subquery: Box<Node>,
        /// How the subquery's rows become a value.
        kind: ApplyKind,
        /// Whether it depends on the input row or rows further outside.
        correlated: bool,
        /// Over the input row: where it is not true, the subquery does not run and its value is NULL.
        guard: Option<Expr>,
    },
    /// The subquery of an `Apply` or the right side of a lateral join, whose rows are kept by the outer values that they depend on.
    Memoize {
        /// The plan for one outer row.
        input: Box<Node>,
        /// The plan for many outer values at once. It sees no row outside, and appends their number to each row.
        pass: Option<Box<Node>>,
        memoize: Box<Memoize>,
    },
    /// The distinct outer values of the nearest pass around, each with its number.
    OuterValues,
}

/// The details of [`NodeKind::Memoize`].
#[derive(Clone, Debug)]
pub struct Memoize {
    /// The slots of the outer row that the subquery reads.
    pub keys: Vec<usize>,
    /// Over the outer row: the pass serves only those for which it is true.
    pub condition: Expr,
    /// The estimated nanoseconds for all outer rows.
    pub cost: f64,
}

impl Memoize {
    /// Outer rows that one pass serves at most.
    pub const MAX_OUTER_ROWS_PER_PASS: usize = 1 << 18;
}

/// The value that `Apply` makes of the rows of a subquery.
#[derive(Clone, Debug)]
pub enum ApplyKind {
    /// The single value of the single row. NULL for no rows, and 21000 for several.
    Scalar,
    /// Whether there is a row.
    Exists,
    /// All values as an array: `ARRAY(SELECT ...)`.
    Array,
    /// `left op ANY (subquery)` or `ALL`, NULL-aware. `IN` is `= ANY`, `NOT IN` is `<> ALL`.
    Quantified {
        /// Values over the input row, one per column of the subquery.
        left: Vec<Expr>,
        /// The comparison.
        op: super::CompareOp,
        /// ALL instead of ANY.
        all: bool,
    },
}

/// Kinds of joins. The row is left ++ right, except for `Semi` and `Anti`, where it is the left row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    /// Pairs, and left rows without partner (right side NULL).
    Left,
    /// Pairs, and right rows without partner (left side NULL).
    Right,
    /// Pairs, and rows of either side without partner.
    Full,
    /// Left rows with a partner, once.
    Semi,
    /// Left rows without partner (a NULL condition is no partner).
    Anti,
}

/// Set operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetOperation {
    /// UNION (of distinct rows; UNION ALL is `Append`).
    Union,
    Except,
    Intersect,
}

/// Rows of a table through one index.
///
/// Point access is `spans` with one span that gives every key column of the primary index (or of a unique index) by
/// equality: [`Scan::is_point`].
#[derive(Clone, Debug)]
pub struct Scan {
    /// The table.
    pub table: Arc<Table>,
    /// The index read: the table's primary index or one of its secondary indexes.
    pub index: IndexId,
    /// The parts of the index to read; values do not depend on the rows of this scan. One span without bounds is the
    /// whole index. Spans may overlap or be out of order when their values are parameters: the executor sorts and
    /// merges them.
    pub spans: Vec<IndexSpan>,
    /// Output values: positions in `table.columns`.
    pub columns: Vec<usize>,
    /// Condition over the output row, that the spans do not imply.
    pub filter: Option<Expr>,
    /// From the last key to the first.
    pub reverse: bool,
    /// Rows must come in the order of the index.
    pub ordered: bool,
    /// At most so many rows (after the filter) are wanted.
    pub limit: Option<Expr>,
    /// A secondary index lacks needed columns: rows are fetched by primary key.
    pub fetch: bool,
    /// Rows that pass the filter are locked.
    pub lock: Option<LockSpec>,
    /// The lock that a `LockRows` above takes instead, on the rows that reach it.
    pub lock_above: Option<LockSpec>,
    /// At most one row can match.
    pub is_point: bool,
    /// The alias, for EXPLAIN.
    pub alias: Option<String>,
    /// Rows after the first of each group may be left out. The operators above do not rely on that.
    pub skip: Option<SkipScanSpec>,
    /// Only the rows that inverted indexes find are read, through the primary index.
    pub search: Option<super::search::IndexSearch>,
    /// The rows come from a vector index, roughly in the order of a distance.
    pub nearest: Option<Box<super::nearest::NearestSearch>>,
    /// The estimated nanoseconds for all its rows; in a lookup join, for one key.
    pub cost: f64,
    /// The rows of the whole table, if it has statistics.
    pub table_rows: Option<f64>,
}

/// The rows that a skip scan needs of each group.
#[derive(Clone, Debug)]
pub struct SkipScanSpec {
    /// A group has the same values in so many first columns of the index.
    pub columns: usize,
    /// How many of its first rows count; a bigint.
    pub rows: Expr,
}

impl Scan {
    /// The span of a scan that only reads the row of one primary key, without a lock.
    pub fn sole_primary_key(&self) -> Option<&IndexSpan> {
        let [span] = self.spans.as_slice() else { return None };
        let primary = &self.table.primary;
        let is_key = self.is_point && self.index == primary.id && span.equal.len() == primary.columns.len();
        let is_plain = span.any.is_none() && self.skip.is_none() && self.search.is_none() && self.nearest.is_none();
        let is_unlocked = self.lock.is_none() && self.lock_above.is_none();
        let allows_row = |limit: &Expr| limit.as_literal().and_then(|count| count.as_i64()) >= Some(1);
        (is_key && is_plain && is_unlocked && self.limit.as_ref().is_none_or(allows_row)).then_some(span)
    }

    /// Whether it reads for SKIP LOCKED. The transaction then depends on the rows that it locks, not on those that it looks at.
    pub fn skips_locked(&self) -> bool {
        self.lock.or(self.lock_above).is_some_and(|lock| lock.wait == LockWait::SkipLocked)
    }

    /// Whether it reads all of its index.
    pub fn is_full_scan(&self) -> bool {
        let is_unbounded = |span: &IndexSpan| span.lower.value().or(span.upper.value()).is_none();
        self.search.is_none() && self.spans.iter().any(|span| span.equal.is_empty() && is_unbounded(span))
    }
}

/// Keys of an index: the first columns equal to values, the next one within bounds.
///
/// A NULL among the values or bounds makes the span empty. A span with a bound on either side holds no NULLs in the
/// bounded column.
#[derive(Clone, Debug, Default)]
pub struct IndexSpan {
    /// Values of the first key columns.
    pub equal: Vec<Expr>,
    /// The position in `equal` of an array: the column equals one of its elements, each of which makes a span of its
    /// own.
    pub any: Option<usize>,
    /// The positions in `equal` that stand for `IS NULL`. Any other NULL makes the span empty. Only in scans of
    /// secondary indexes.
    pub nulls: Vec<usize>,
    /// Lower bound of the next key column (the smaller value, whether or not the column is descending).
    pub lower: SpanBound,
    /// Upper bound of the next key column.
    pub upper: SpanBound,
}

/// A bound of a span.
#[derive(Clone, Debug, Default)]
pub enum SpanBound {
    #[default]
    Unbounded,
    /// The value is inside.
    Inclusive(Expr),
    /// The value is outside.
    Exclusive(Expr),
}

impl SpanBound {
    /// The value of the bound.
    pub fn value(&self) -> Option<&Expr> {
        match self {
            SpanBound::Unbounded => None,
            SpanBound::Inclusive(value) | SpanBound::Exclusive(value) => Some(value),
        }
    }
}

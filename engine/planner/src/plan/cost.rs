//! Costs, in nanoseconds to the first and to the last row, and the guesses that stand in for missing statistics.
//!
//! The prices are constants. They ignore which nodes hold the leases, since leases move within seconds, and look-ups
//! are sent in batches.

use crate::catalog::Index;
use crate::plan::{CatalogFn, CompareOp, Expr, Function, Node, NodeKind};
use quorate_function::hosted::ExecutorFnTag;
use quorate_types::is_binary_coercible;
use quorate_types::stack::recurse_metered;

/// Rows that LIMIT asks for, where its value is unknown.
pub const DEFAULT_LIMIT_ROWS: f64 = 10.0;
/// Rows that a table without statistics is taken to have.
pub const DEFAULT_TABLE_ROWS: f64 = 1_000_000.0;
/// The share of rows that have one value of a key column.
pub const DEFAULT_EQUALITY_SELECTIVITY: f64 = 0.1;
/// Rows of a system table.
pub const SYSTEM_TABLE_ROWS: f64 = 200.0;
/// Rows of a system table of which a column must have a certain value.
pub const SYSTEM_TABLE_ROWS_PER_KEY: f64 = 10.0;
/// Rows of a set-returning function.
pub const DEFAULT_FUNCTION_ROWS: f64 = 100.0;
/// The share of rows that pass a condition which no index serves.
pub const DEFAULT_FILTER_SELECTIVITY: f64 = 0.3;
/// The share of rows within a bound on one side.
const ONE_BOUND_SELECTIVITY: f64 = 0.3;
/// The share of rows within bounds on both sides.
const TWO_BOUNDS_SELECTIVITY: f64 = 0.05;
/// Values that an array is taken to have whose length is not known.
pub const DEFAULT_ARRAY_LENGTH: f64 = 10.0;
/// The share of its input from which an operator that stops early loses against one that reads all in columns.
pub const MAX_EARLY_STOP_SHARE: f64 = 0.5;

/// Testing one condition.
pub const CONDITION_COST: f64 = 8.0;
/// Passing a row through an operator.
pub const ROW_COST: f64 = 20.0;
/// Adding a row to a hash table.
pub const HASH_BUILD_COST: f64 = 40.0;
/// Looking for a row in a hash table.
pub const HASH_PROBE_COST: f64 = 15.0;
/// Trying a pair of rows in a nested loop.
pub const NESTED_LOOP_PAIR_COST: f64 = 60.0;
/// Restarting a subquery for a row.
pub const RERUN_COST: f64 = 1_500.0;
/// Passing a row through the partitions of a window.
const WINDOW_ROW_COST: f64 = 200.0;
/// Making a row of a system table.
const SYSTEM_TABLE_ROW_COST: f64 = 2_000.0;
/// Rows up to which look-ups have their lowest price; at ten times as many they have their highest.
pub const SMALL_TABLE_ROWS: f64 = 10_000.0;
/// Keys that the read set of a transaction tracks individually.
const MAX_TRACKED_READ_KEYS: f64 = 16_384.0;

/// The relative cost of a row that the key filter of a hash join drops in the scan.
const DROPPED_ROW_COST_FACTOR: f64 = 0.7;

/// The relative cost of a scan when a hash join with integer keys needs only `share` of its rows.
pub fn key_filter_cost_factor(share: f64) -> f64 {
    DROPPED_ROW_COST_FACTOR + (1.0 - DROPPED_ROW_COST_FACTOR) * share.min(1.0)
}

/// The rows of a span that cost their full price. They pay for the first page and for starting the program, and a table
/// of no more rows often lies in the memtable, where no columns are cached.
pub(crate) const ROWS_BEFORE_COLUMNS: f64 = SMALL_TABLE_ROWS;
/// The relative cost of a row and its conditions in a scan of cached columns. A look-up by key was measured at 55 such rows.
const COLUMN_COST_FACTOR: f64 = 0.4;

/// The cost that cached columns save a scan of `rows` in so many `spans`, if a row from a block costs `each`.
pub(crate) fn cache_saving(rows: f64, spans: f64, each: f64) -> f64 {
    let cached_rows = (rows - spans * ROWS_BEFORE_COLUMNS).max(0.0);
    cached_rows * each * (1.0 - COLUMN_COST_FACTOR)
}

/// The prices of reading one table.
#[derive(Clone, Copy)]
pub struct ScanCosts {
    /// The next row of the primary index.
    pub row: f64,
    /// The next entry of a secondary index.
    pub entry: f64,
    /// A row by its primary key.
    pub key: f64,
    /// The beginning of a span.
    pub seek: f64,
}

impl ScanCosts {
    /// Without statistics a key counts as cheap, so that any condition that an index serves wins over a scan.
    pub const WITHOUT_STATISTICS: ScanCosts = ScanCosts { row: 100.0, entry: 100.0, key: 180.0, seek: 150.0 };

    /// The prices for `rows` rows of `width` bytes. A large table spans several levels of the store, each of which a
    /// seek must search.
    pub fn from_statistics(rows: f64, width: f64) -> ScanCosts {
        let large = ((rows / SMALL_TABLE_ROWS).max(1.0).log10()).min(1.0);
        ScanCosts { row: 55.0 + width / 8.0, entry: 55.0, key: 900.0 + 400.0 * large, seek: 1_500.0 + 3_000.0 * large }
    }

    /// The surcharge on reading `rows` in a transaction that may write, since any change of them can abort it. So a
    /// scan of a whole index beats key look-ups only when there are more keys than the read set tracks individually.
    pub fn read_set_surcharge(self, rows: f64, is_whole: bool) -> f64 {
        self.key * (rows.min(MAX_TRACKED_READ_KEYS) + if is_whole { 2.0 * MAX_TRACKED_READ_KEYS } else { 0.0 })
    }
}

/// The time until an operator has given its first row, and all of them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cost {
    pub first: f64,
    pub all: f64,
}

impl Cost {
    /// The time for a fraction of the rows.
    pub fn of_fraction(self, fraction: f64) -> f64 {
        self.first + fraction * (self.all - self.first)
    }

    /// Adds work that is done before the first row.
    pub fn add_startup_work(self, work: f64) -> Cost {
        Cost { first: self.first + work, all: self.all + work }
    }

    /// Adds work that is spread over the rows.
    pub fn add_streaming_work(self, work: f64) -> Cost {
        Cost { first: self.first, all: self.all + work }
    }

    /// Adds work that returns no row until the input has ended.
    pub fn add_blocking_work(self, work: f64) -> Cost {
        Cost { first: self.all + work, all: self.all + work }
    }
}

/// The cost of one run of a node that runs `runs` times: the parts that are kept between runs are paid once.
pub fn node_cost(node: &Node, runs: f64) -> Cost {
    quorate_types::meter::spend_or_unwind(1);
    recurse_metered(|| cost_with_inputs(node, runs))
}

fn cost_with_inputs(node: &Node, runs: f64) -> Cost {
    let passed = node.rows * ROW_COST;
    match &node.kind {
        NodeKind::Scan(scan) => match &scan.nearest {
            Some(nearest) => Cost::default().add_startup_work(scan.cost).add_streaming_work(nearest.exact_cost),
            None => Cost::default().add_streaming_work(scan.cost),
        },
        NodeKind::VirtualScan { .. } => Cost::default().add_startup_work(node.rows * SYSTEM_TABLE_ROW_COST),
        NodeKind::Sort { input, presorted: 1.., .. } => {
            node_cost(input, runs).add_streaming_work(sort_cost(input.rows, Some(DEFAULT_LIMIT_ROWS)))
        }
        NodeKind::Sort { input, limit, .. } => {
            node_cost(input, runs).add_blocking_work(sort_cost(input.rows, limit.as_ref().map(|_| DEFAULT_LIMIT_ROWS)))
        }
        NodeKind::Aggregate { input, aggregates, presorted, .. } => {
            let each = HASH_PROBE_COST + CONDITION_COST * aggregates.len() as f64;
            let work = input.rows * each + node.rows * HASH_BUILD_COST;
            let below = node_cost(input, runs);
            if presorted.is_empty() { below.add_blocking_work(work) } else { below.add_streaming_work(work) }
        }
        NodeKind::MergeAppend { inputs, .. } => {
            let costs = inputs.iter().map(|input| node_cost(input, runs));
            costs.fold(Cost::default().add_streaming_work(passed), |sum, it| {
                sum.add_startup_work(it.first).add_streaming_work(it.all - it.first)
            })
        }
        NodeKind::Window { input, .. } => node_cost(input, runs).add_streaming_work(input.rows * WINDOW_ROW_COST),
        NodeKind::Limit { input, .. } => {
            let cost = node_cost(input, runs);
            Cost { first: cost.first, all: cost.of_fraction((node.rows / input.rows.max(1.0)).min(1.0)) }
        }
        NodeKind::HashJoin { left, right, reuse, .. } => {
            let build = (node_cost(right, runs).all + right.rows * HASH_BUILD_COST) / if *reuse { runs } else { 1.0 };
            node_cost(left, runs).add_startup_work(build).add_streaming_work(left.rows * HASH_PROBE_COST + passed)
        }
        NodeKind::LookupJoin { left, scan, .. } => {
            node_cost(left, runs).add_streaming_work(left.rows * scan.cost + passed)
        }
        NodeKind::NestedLoop { left, right, lateral: true, .. }
        | NodeKind::Apply { input: left, subquery: right, correlated: true, .. } => match &right.kind {
            NodeKind::Memoize { pass: Some(_), memoize, .. } => node_cost(left, runs).add_blocking_work(memoize.cost),
            NodeKind::Memoize { memoize, .. } => node_cost(left, runs).add_streaming_work(memoize.cost),
            _ => node_cost(left, runs)
                .add_streaming_work(left.rows * (RERUN_COST + node_cost(right, runs * left.rows.max(1.0)).all)),
        },
        NodeKind::NestedLoop { left, right, .. } => node_cost(left, runs)
            .add_startup_work(node_cost(right, runs).all)
            .add_streaming_work(left.rows * right.rows * NESTED_LOOP_PAIR_COST),
        NodeKind::Probe { input, .. } => Cost::default()
            .add_startup_work((2.0 * node_cost(input, 1.0).all + input.rows * 4.0 * HASH_BUILD_COST) / runs)
            .add_streaming_work(passed),
        _ => {
            let mut inputs =
                node.inputs().into_iter().map(|input| node_cost(input, runs).add_streaming_work(input.rows * ROW_COST));
            let first = inputs.next().unwrap_or(Cost::default().add_streaming_work(passed));
            inputs.fold(first, |cost, input| cost.add_streaming_work(input.all))
        }
    }
}

/// The cost of sorting rows, of which perhaps only the first are wanted.
pub fn sort_cost(rows: f64, first: Option<f64>) -> f64 {
    rows * first.map_or(rows, |first| first.min(rows)).max(2.0).log2() * 10.0
}

/// The share of rows that satisfy a condition: the same guess as for an index that serves it.
pub fn default_selectivity(condition: &Expr) -> f64 {
    match condition {
        Expr::Compare { op: CompareOp::Eq, .. } => DEFAULT_EQUALITY_SELECTIVITY,
        Expr::Compare { op: CompareOp::Lt | CompareOp::Le | CompareOp::Gt | CompareOp::Ge, .. } => {
            ONE_BOUND_SELECTIVITY
        }
        Expr::Compare { op: CompareOp::Ne, .. } | Expr::IsNull { negated: true, .. } => 1.0,
        _ => DEFAULT_FILTER_SELECTIVITY,
    }
}

/// Rows of an index with its first `equal` columns fixed and perhaps bounds on the next. The same conditions give the
/// same guess whatever the index, so that the one that serves more of them wins.
pub fn index_rows(rows: f64, index: &Index, equal: usize, bounds: usize) -> f64 {
    if index.unique && equal >= index.columns.len() {
        return 1.0;
    }
    let share = match bounds {
        0 => 1.0,
        1 => ONE_BOUND_SELECTIVITY,
        _ => TWO_BOUNDS_SELECTIVITY,
    };
    (rows * DEFAULT_EQUALITY_SELECTIVITY.powi(equal as i32) * share).max(1.0)
}

/// Rows that one lookup finds in an index that has been chosen already. Each key column is assumed to be as selective
/// as the others, so that most of a long key finds few rows.
pub fn lookup_rows(rows: f64, index: &Index, equal: usize) -> f64 {
    let columns = index.columns.len() + usize::from(!index.unique);
    let left = columns.saturating_sub(equal) as f64 / columns.max(1) as f64;
    index_rows(rows, index, equal, 0).min(rows.powf(left))
}

/// Rows that match a list of values, if one value matches `one` rows. Where several rows may have a value, the list is
/// assumed to be short compared with all existing values, however long it looks beside a guess.
pub fn list_rows(one: f64, values: f64) -> f64 {
    if one <= 1.0 || values < 1.0 { one * values } else { one * (2.0 - 1.0 / values) }
}

/// Conditions in the order in which PostgreSQL looks at them: `a / b > 1 AND b <> 0` divides by no zero in either order.
pub fn sort_conditions_by_cost(conjuncts: &mut [Expr]) {
    conjuncts.sort_by_cached_key(expr_eval_cost);
}

/// Functions that search the catalog for each row count as ten, and so do native ones, whose cost is unknown.
fn function_call_cost(function: Function) -> usize {
    use CatalogFn::{FunctionIsVisible, ObjectIsVisible, TableIsVisible, TypeIsVisible};
    match function.tag() {
        Some(ExecutorFnTag::Catalog(FunctionIsVisible | ObjectIsVisible | TableIsVisible | TypeIsVisible)) => 20,
        Some(ExecutorFnTag::Native) => 20,
        _ => 2,
    }
}

/// The cost of evaluating an expression as PostgreSQL counts it, in halves of an operator or function call.
fn expr_eval_cost(expr: &Expr) -> usize {
    let mut count = 0;
    expr.walk(&mut |part| {
        count += match part {
            Expr::Binary { .. }
            | Expr::Compare { .. }
            | Expr::Distinct { .. }
            | Expr::Negate { .. }
            | Expr::Like { .. }
            | Expr::Regex { .. } => 2,
            Expr::Call { function, .. } => function_call_cost(function),
            Expr::Cast { input, to, .. } if !is_binary_coercible(input.ty(), to) => 2,
            Expr::InList { list, .. } => list.len(),
            Expr::Quantified { .. } => DEFAULT_ARRAY_LENGTH as usize,
            _ => 0,
        };
    });
    count
}

//! Statistics of tables, as the optimizer reads them. The executor collects and stores them.
//!
//! ```text
//!   mod.rs         the figures of a table, and the two seams: `StatisticsSource` gives them, `ConstantEvaluator` computes constants
//!   column.rs      the share of a column's rows that equal a value or lie below one
//!   condition.rs   conditions on one column, and their share for given parameters
//! ```
//!
//! Invariant: no result depends on a statistic, so they may be missing, old or wrong.

mod column;
mod condition;

pub use column::ColumnStatistics;
pub(crate) use condition::{ColumnTest, ColumnTests, known_value};

use crate::catalog::{ColumnId, IndexId, Table};
use crate::plan::Expr;
use quorate_types::Value;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

/// The result of analyzing a table.
#[derive(Clone, Debug, Default)]
pub struct TableStatistics {
    /// The primary index that was read. TRUNCATE and rewrites replace it, which makes the statistics void.
    pub primary: IndexId,
    pub rows: f64,
    /// Average bytes of a stored row.
    pub width: f64,
    pub columns: BTreeMap<ColumnId, Arc<ColumnStatistics>>,
    /// For each index, the number of distinct values of its first column, of its first two, and so on.
    pub prefixes: BTreeMap<IndexId, Vec<f64>>,
    /// Rows chosen at random, encoded as in the table but without long values.
    pub sample: Vec<Vec<u8>>,
}

/// The state of a table's statistics on a node.
#[derive(Clone, Debug, Default)]
pub struct StatisticsState {
    pub statistics: Option<Arc<TableStatistics>>,
    /// Rows inserted less rows deleted through this node since then.
    pub growth: f64,
    /// Changes whenever `statistics` does.
    pub epoch: u64,
}

/// The statistics that a node has in memory. No call waits.
pub trait StatisticsSource: Send + Sync {
    fn known(&self, table: &Table) -> StatisticsState;

    /// Changes whenever the epoch of any table does.
    fn version(&self) -> u64;

    /// Whether repeated scans of a table are likely to find its columns in the cache.
    fn expects_cached_columns(&self, _table: &Table) -> bool {
        false
    }
}

/// Evaluates built-in expressions for estimates, with the parameters of one execution if they are known. Errors are dropped.
pub trait ConstantEvaluator {
    /// The value of an expression that reads no row.
    fn value(&self, expr: &Expr) -> Option<Value>;

    /// The number of rows that satisfy a condition.
    fn count(&self, condition: &Expr, rows: &[Vec<Value>]) -> Option<usize>;
}

/// The inputs of estimates. With `Default`, the optimizer guesses from the shape of keys.
#[derive(Clone, Default)]
pub struct EstimateInputs {
    pub source: Option<Arc<dyn StatisticsSource>>,
    pub evaluator: Option<Rc<dyn ConstantEvaluator>>,
}

impl TableStatistics {
    /// The counts alone, for a statement that must not learn the values of rows that it cannot read.
    pub fn without_values(&self) -> TableStatistics {
        let columns = self.columns.iter().map(|(id, column)| (*id, Arc::new(column.without_values()))).collect();
        TableStatistics { columns, prefixes: self.prefixes.clone(), sample: Vec::new(), ..*self }
    }

    /// Figures drawn from a seed, which lead to plans that the data would never choose (`optimizer_seed`).
    pub fn random(table: &Table, seed: u64) -> TableStatistics {
        // SplitMix64; the name is the same on every server, unlike the id.
        let mut state = table.name.bytes().fold(seed, |state, byte| state.wrapping_mul(31).wrapping_add(byte.into()));
        let mut uniform = || {
            state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
            let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            ((mixed ^ (mixed >> 31)) >> 11) as f64 / (1_u64 << 53) as f64
        };
        let rows = 1e7_f64.powf(uniform()).round();
        let columns = table.columns.iter().map(|column| {
            let nulls = if column.nullable { uniform().powi(3) } else { 0.0 };
            let distinct = rows.powf(uniform()).round();
            (column.id, Arc::new(ColumnStatistics { nulls, distinct, ..ColumnStatistics::empty(column.ty.clone()) }))
        });
        let columns = columns.collect();
        TableStatistics { primary: table.primary.id, rows, width: 100.0, columns, ..TableStatistics::default() }
    }
}

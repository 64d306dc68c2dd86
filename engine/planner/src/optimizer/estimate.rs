//! Estimates of rows: how many a table has, which share a condition leaves, how many distinct values a column has.
//!
//! Each column id that comes from a table has an origin, by which conditions anywhere in the statement find its statistics.
//! Conditions on one column are estimated together, different columns count as independent, and the sample rows correct
//! that for a table's own conditions. Without statistics, estimates are guessed from the table's keys.

use super::OptimizerOptions;
use crate::catalog::{Index, Table, TableId};
use crate::plan::analysis::pattern::Pattern;
use crate::plan::choices::{ParameterDependentEstimate, PlanChoices, RuleSet};
use crate::plan::cost::{self, ScanCosts};
use crate::plan::logical::{Col, ColId, columns_of, renumber};
use crate::plan::{CompareOp, Expr};
use crate::statistics::{ColumnStatistics, ColumnTest, ColumnTests, EstimateInputs, TableStatistics, known_value};
use quorate_sort::IndirectSort;
use quorate_types::{Category, Type, Value, row};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Rows of a table without statistics beside one that has them: a large one would have been analyzed, too.
const UNANALYZED_TABLE_ROWS: f64 = 1_000.0;
/// Sample rows that must pass for their share to count by itself.
const MIN_SAMPLE_MATCHES: usize = 5;
/// Distinct values of an expression, unless its columns have fewer.
pub(super) const DEFAULT_EXPR_DISTINCT_VALUES: f64 = 200.0;

/// A table as estimates see it.
#[derive(Clone)]
pub(super) struct TableProfile {
    pub rows: f64,
    pub statistics: Option<Arc<TableStatistics>>,
    /// The table is long, and repeated scans are likely to find its columns in the cache.
    pub has_cached_columns: bool,
}

impl TableProfile {
    pub(super) fn scan_costs(&self) -> ScanCosts {
        self.statistics.as_ref().map_or(ScanCosts::WITHOUT_STATISTICS, |statistics| {
            ScanCosts::from_statistics(statistics.rows, statistics.width)
        })
    }

    /// The number of distinct values of a column of the table.
    pub(super) fn distinct_values(&self, table: &Table, column: crate::catalog::ColumnId) -> f64 {
        let distinct = match self.statistics.as_ref().and_then(|it| it.columns.get(&column)) {
            _ if table.unique_index_over(&[column]).is_some() => self.rows,
            Some(statistics) => statistics.distinct,
            None => self.rows * cost::DEFAULT_EQUALITY_SELECTIVITY,
        };
        distinct.max(1.0)
    }

    /// The number of distinct values of the first `count` columns of an index.
    pub(super) fn distinct_prefix_values(&self, index: &Index, count: usize) -> Option<f64> {
        self.statistics.as_ref()?.prefixes.get(&index.id)?.get(count.checked_sub(1)?).copied()
    }
}

/// The table column that a column id stands for.
#[derive(Clone)]
struct ColumnOrigin {
    /// The rows of the table.
    rows: f64,
    distinct: f64,
    statistics: Option<Arc<ColumnStatistics>>,
}

/// The estimates of one statement.
#[derive(Default)]
pub(super) struct Estimator {
    knowledge: EstimateInputs,
    seed: u32,
    /// Some table of the statement has statistics.
    is_informed: bool,
    /// The statement may not see all rows of its tables, so their values must not show in its estimates.
    hides_values: bool,
    /// The version of the source before the first table was asked for.
    version: u64,
    tables: RefCell<BTreeMap<TableId, (Arc<Table>, u64, TableProfile)>>,
    origins: RefCell<BTreeMap<ColId, ColumnOrigin>>,
    varying: RefCell<Vec<ParameterDependentEstimate>>,
    /// Whether anything other than a unique key is read.
    pub scans: Cell<bool>,
    /// Estimates decide between indexes, or about a join.
    pub chooses: Cell<bool>,
}

impl Estimator {
    /// For a statement that names these tables.
    pub(super) fn new(knowledge: EstimateInputs, options: OptimizerOptions, tables: &[Arc<Table>]) -> Estimator {
        let source = knowledge.source.as_deref();
        let version = source.map_or(0, |source| source.version());
        let is_informed = source.is_some_and(|it| tables.iter().any(|table| it.known(table).statistics.is_some()));
        Estimator {
            seed: options.seed,
            version,
            is_informed,
            hides_values: tables.iter().any(|table| table.security.enabled),
            chooses: Cell::new(tables.len() > 1),
            knowledge,
            ..Estimator::default()
        }
    }

    pub(super) fn into_choices(self, rules: RuleSet, allows_point: bool) -> PlanChoices {
        let (scans, chooses) = (self.scans.get(), self.chooses.get());
        let tables = self.tables.into_inner().into_values().filter(|_| scans);
        PlanChoices {
            rules,
            allows_point,
            tables: tables.map(|(table, epoch, _)| (table, epoch)).collect(),
            confirmed: self.version.into(),
            varying: if scans && chooses { self.varying.into_inner() } else { Vec::new() },
        }
    }

    pub(super) fn profile(&self, table: &Arc<Table>) -> TableProfile {
        let mut tables = self.tables.borrow_mut();
        let (_, _, profile) = tables.entry(table.id).or_insert_with(|| {
            let known = self.knowledge.source.as_ref().map(|source| source.known(table)).unwrap_or_default();
            let statistics = match known.statistics {
                _ if self.seed != 0 => Some(Arc::new(TableStatistics::random(table, self.seed.into()))),
                Some(statistics) if self.hides_values => Some(Arc::new(statistics.without_values())),
                other => other,
            };
            let rows = match &statistics {
                Some(statistics) => (statistics.rows + known.growth).max(1.0),
                None if self.is_informed => known.growth.max(UNANALYZED_TABLE_ROWS),
                None => cost::DEFAULT_TABLE_ROWS,
            };
            let has_cached_columns = statistics.is_some()
                && rows > cost::ROWS_BEFORE_COLUMNS
                && self.knowledge.source.as_ref().is_some_and(|source| source.expects_cached_columns(table));
            (table.clone(), known.epoch, TableProfile { rows, statistics, has_cached_columns })
        });
        profile.clone()
    }

    /// Notes that these ids stand for the columns of a table.
    pub(super) fn note_table(&self, table: &Table, columns: &[Col], profile: &TableProfile) {
        let mut origins = self.origins.borrow_mut();
        for (col, column) in columns.iter().zip(&table.columns) {
            let statistics = profile.statistics.as_ref().and_then(|it| it.columns.get(&column.id)).cloned();
            let distinct = profile.distinct_values(table, column.id);
            origins.insert(col.id, ColumnOrigin { rows: profile.rows, distinct, statistics });
        }
    }

    /// Notes that a new column has the values of an expression.
    pub(super) fn note_copy(&self, id: ColId, expr: &Expr) {
        if let Some(origin) = self.origin(expr) {
            self.origins.borrow_mut().insert(id, origin);
        }
    }

    /// Notes that a new column has another value in each of so many rows.
    pub(super) fn note_unique_column(&self, id: ColId, rows: f64) {
        self.origins.borrow_mut().insert(id, ColumnOrigin { rows, distinct: rows, statistics: None });
    }

    /// Whether some table of the statement has statistics, real or randomly drawn.
    pub(super) fn has_statistics(&self) -> bool {
        self.is_informed || self.seed != 0
    }

    /// Whether row security keeps the values of statistics out of the estimates, so that each value counts as an average one.
    pub(super) fn hides_values(&self) -> bool {
        self.hides_values
    }

    /// Keeps conditions above a security barrier from learning the values of the rows that it hides.
    pub(super) fn hide_values(&self, columns: &[ColId]) {
        let mut origins = self.origins.borrow_mut();
        for id in columns {
            if let Some(ColumnOrigin { statistics: Some(statistics), .. }) = origins.get_mut(id) {
                *statistics = Arc::new(statistics.without_values());
            }
        }
    }

    fn origin(&self, expr: &Expr) -> Option<ColumnOrigin> {
        self.origins.borrow().get(&column_of(expr)?).cloned()
    }

    /// Whether the expression is a column of an analyzed table.
    pub(super) fn has_column_statistics(&self, expr: &Expr) -> bool {
        self.origin(expr).is_some_and(|origin| origin.statistics.is_some())
    }

    /// The number of distinct values of a column in its table.
    pub(super) fn distinct_values(&self, expr: &Expr) -> Option<f64> {
        self.origin(expr).map(|origin| origin.distinct)
    }

    /// The share of a column's rows that are not NULL.
    pub(super) fn non_null_fraction(&self, expr: &Expr) -> f64 {
        1.0 - self.origin(expr).and_then(|origin| origin.statistics).map_or(0.0, |statistics| statistics.nulls)
    }

    /// The groups that `rows` rows make by these keys.
    pub(super) fn estimate_groups<'e>(&self, keys: impl IntoIterator<Item = &'e Expr>, rows: f64) -> f64 {
        let origins = self.origins.borrow();
        let values = |key: &Expr| match column_of(key).and_then(|id| origins.get(&id)) {
            Some(origin) => origin.distinct,
            None => {
                let of = |id: &ColId| origins.get(id).map_or(DEFAULT_EXPR_DISTINCT_VALUES, |origin| origin.distinct);
                columns_of(key).iter().map(of).product::<f64>().min(DEFAULT_EXPR_DISTINCT_VALUES)
            }
        };
        keys.into_iter().map(values).product::<f64>().min(rows).max(1.0)
    }

    /// The value of an expression that reads no row, unless it fails.
    pub(super) fn evaluate(&self, expr: &Expr) -> Option<Value> {
        known_value(expr, self.knowledge.evaluator.as_deref())
    }

    /// The value of LIMIT or OFFSET, if it is known.
    pub(super) fn known_row_count(&self, count: &Expr) -> Option<f64> {
        if self.is_informed && !count.is_immutable() && ColumnTest::value(count).is_some() {
            self.note_varying_estimate(ParameterDependentEstimate::Count(count.clone()));
        }
        let evaluator = self.knowledge.evaluator.as_deref().filter(|_| self.is_informed);
        known_value(count, evaluator)?.as_f64().map(|count| count.max(0.0))
    }

    /// The rows that a LIMIT asks for.
    pub(super) fn limit_rows(&self, limit: &Expr) -> f64 {
        self.known_row_count(limit).map_or(cost::DEFAULT_LIMIT_ROWS, |rows| rows.max(1.0))
    }

    fn note_varying_estimate(&self, new: ParameterDependentEstimate) {
        let mut varying = self.varying.borrow_mut();
        let is_known = |known: &ParameterDependentEstimate| match (known, &new) {
            (ParameterDependentEstimate::Rows(known), ParameterDependentEstimate::Rows(new)) => {
                Arc::ptr_eq(&known.column, &new.column) && known.tests == new.tests
            }
            (ParameterDependentEstimate::Count(known), ParameterDependentEstimate::Count(new)) => known == new,
            _ => false,
        };
        if varying.len() < PlanChoices::MAX_VARYING_ESTIMATES && !varying.iter().any(is_known) {
            varying.push(new);
        }
    }

    /// The share of rows with the columns `local` that satisfy all conjuncts. Other columns count as unknown values.
    pub(super) fn selectivity<'e>(
        &self,
        conjuncts: impl IntoIterator<Item = &'e Expr>,
        local: &BTreeSet<ColId>,
    ) -> f64 {
        self.conjuncts_selectivity(&conjuncts.into_iter().collect::<Vec<_>>(), local)
    }

    fn conjuncts_selectivity(&self, conjuncts: &[&Expr], local: &BTreeSet<ColId>) -> f64 {
        let mut by_column: BTreeMap<ColId, ColumnTests> = BTreeMap::new();
        let mut share: f64 = 1.0;
        for conjunct in conjuncts {
            match self.as_column_test(conjunct, local) {
                Some((id, mut own)) => match by_column.get_mut(&id) {
                    Some(known) => known.tests.append(&mut own.tests),
                    None => drop(by_column.insert(id, own)),
                },
                None => share *= self.fallback_selectivity(conjunct, local),
            }
        }
        for tests in by_column.into_values() {
            share *= tests.selectivity(self.knowledge.evaluator.as_deref());
            if tests.varies_with_parameters() {
                self.note_varying_estimate(ParameterDependentEstimate::Rows(tests));
            }
        }
        share
    }

    /// The condition as a test of a column that has statistics.
    fn as_column_test(&self, conjunct: &Expr, local: &BTreeSet<ColId>) -> Option<(ColId, ColumnTests)> {
        let is_value = |expr: &Expr| columns_of(expr).is_disjoint(local);
        let compared = |op: CompareOp, value: &Expr| match op {
            CompareOp::Eq => Some(ColumnTest::one_of(std::slice::from_ref(value))),
            CompareOp::Ne => None,
            _ => Some(ColumnTest::Bound(op, ColumnTest::value(value))),
        };
        let subject = |expr: &Expr| {
            let (id, origin) = (column_of(expr).filter(|id| local.contains(id))?, self.origin(expr)?);
            Some((id, ColumnTests { column: origin.statistics?, rows: origin.rows, tests: Vec::new() }))
        };
        let ((id, mut tests), test) = match conjunct {
            Expr::Compare { op, left, right } if is_value(right) => (subject(left)?, compared(*op, right)?),
            Expr::Compare { op, left, right } if is_value(left) => (subject(right)?, compared(op.flip(), left)?),
            Expr::InList { input, list, negated: false } => (subject(input)?, ColumnTest::one_of(list)),
            Expr::Quantified { op: CompareOp::Eq, left, array, all: false } if is_value(array) => {
                (subject(left)?, ColumnTest::Any(ColumnTest::value(array)))
            }
            Expr::Like { .. } | Expr::Regex { .. } | Expr::Call { .. } => {
                let (input, pattern) = Pattern::of(conjunct)?;
                (subject(input)?, ColumnTest::Matches(pattern))
            }
            Expr::IsNull { input, negated: false } => (subject(input)?, ColumnTest::Null),
            Expr::Column { .. } => (subject(conjunct)?, ColumnTest::one_of(&[Expr::bool(true)])),
            _ => return None,
        };
        tests.tests.push(test);
        Some((id, tests))
    }

    /// The share of a condition that is no test of a column with statistics.
    fn fallback_selectivity(&self, conjunct: &Expr, local: &BTreeSet<ColId>) -> f64 {
        let share = |part: &Expr| self.conjuncts_selectivity(&[part], local);
        let opposite = |part: &Expr| (1.0 - share(part)).max(0.001);
        match conjunct {
            Expr::Literal { value, .. } => f64::from(u8::from(value.is_true())),
            Expr::And(parts) => self.selectivity(parts, local),
            _ if !self.has_statistics() => cost::default_selectivity(conjunct),
            // A prefix of an expression counts like one of its values.
            _ if Pattern::of(conjunct).and_then(|(_, it)| it.prefix(&|operand| self.evaluate(operand))).is_some() => {
                1.0 / DEFAULT_EXPR_DISTINCT_VALUES
            }
            Expr::Or(parts) => 1.0 - parts.iter().map(|part| 1.0 - share(part)).product::<f64>(),
            Expr::Not(input) | Expr::IsTruth { input, value: Some(true), negated: true } => opposite(input),
            Expr::IsNull { input, negated: true } => self.non_null_fraction(input),
            Expr::InList { input, list, negated: true } if list.len() <= 100 => {
                opposite(&Expr::InList { input: input.clone(), list: list.clone(), negated: false })
            }
            Expr::InList { negated: true, .. } | Expr::Like { negated: true, .. } => 0.9,
            Expr::Compare { op, left, right } => match (op, &**left, &**right) {
                (_, Expr::Row { fields: left, .. }, Expr::Row { fields: right, .. }) if !left.is_empty() => {
                    let first = left.iter().zip(right).next();
                    first.map_or(1.0, |(left, right)| share(&Expr::compare(*op, left.clone(), right.clone())))
                }
                (CompareOp::Ne, left, right) => opposite(&Expr::compare(CompareOp::Eq, left.clone(), right.clone())),
                (CompareOp::Eq, left, right) => match (self.distinct_values(left), self.distinct_values(right)) {
                    (Some(one), Some(other)) => 1.0 / one.max(other),
                    _ => 1.0 / DEFAULT_EXPR_DISTINCT_VALUES,
                },
                // A bound on an aggregate usually asks for the outliers.
                (_, left, right) if self.origin(left).or(self.origin(right)).is_none() => {
                    cost::DEFAULT_EQUALITY_SELECTIVITY
                }
                _ => cost::default_selectivity(conjunct),
            },
            other => cost::default_selectivity(other),
        }
    }

    /// The share of a table's rows that satisfy its conjuncts, by trying them on the sample; `None` if that adds nothing.
    pub(super) fn sampled_selectivity(&self, table: &Table, columns: &[Col], conjuncts: &[Expr]) -> Option<f64> {
        let statistics = self.tables.borrow().get(&table.id)?.2.statistics.clone()?;
        let local: BTreeSet<ColId> = columns.iter().map(|col| col.id).collect();
        let stored = |id: &ColId| {
            let column = &table.columns[columns.iter().position(|col| col.id == *id)?];
            let is_sampled = statistics.columns.get(&column.id)?.is_sampled;
            is_sampled.then(|| (column.id.0, column.ty.clone()))
        };
        let is_tried = |it: &&Expr| it.is_safe_for_estimate() && columns_of(it).iter().all(|id| stored(id).is_some());
        let (tried, others): (Vec<&Expr>, Vec<&Expr>) = conjuncts.iter().partition(is_tried);
        let read: Vec<ColId> =
            tried.iter().flat_map(|it| columns_of(it)).collect::<BTreeSet<_>>().into_iter().collect();
        let is_told = |it: &&Expr| Pattern::of(it).is_none() && self.as_column_test(it, &local).is_some();
        if statistics.sample.is_empty() || read.len() <= 1 && tried.iter().all(is_told) {
            return None;
        }
        let mut wanted: Vec<(u32, usize, Type)> =
            read.iter().enumerate().filter_map(|(slot, id)| stored(id).map(|(id, ty)| (id, slot, ty))).collect();
        wanted.indirect_sort_by_key(|(id, ..)| *id);
        let decode = |bytes: &Vec<u8>| {
            let mut values = vec![Value::Null; read.len()];
            row::decode_row(bytes, &wanted, &mut values).ok().map(|()| values)
        };
        let rows: Vec<Vec<Value>> = statistics.sample.iter().map(decode).collect::<Option<_>>()?;
        let mut condition = Expr::and(tried.iter().copied().cloned().collect());
        renumber(&mut condition, &|id| read.binary_search(&id).unwrap_or_default());
        let hits = self.knowledge.evaluator.as_ref()?.count(&condition, &rows)?;
        let (seen, one) = (hits as f64 / rows.len() as f64, 1.0 / rows.len() as f64);
        let share = match hits >= MIN_SAMPLE_MATCHES || rows.len() as f64 >= statistics.rows {
            true => seen.max(one),
            // Few hits only bound the share.
            false => self.conjuncts_selectivity(&tried, &local).clamp(seen / 3.0, 2.0 * seen + one),
        };
        Some(share * self.conjuncts_selectivity(&others, &local))
    }
}

/// The column that an expression reads, also below a cast that keeps the order of its values.
fn column_of(expr: &Expr) -> Option<ColId> {
    match expr {
        Expr::Column { slot, .. } => Some(*slot),
        Expr::Cast { input, to, .. } => {
            let category = input.ty().category();
            let is_ordered = matches!(category, Category::Numeric | Category::String);
            column_of(input).filter(|_| category == to.category() && (is_ordered || *input.ty() == Type::Date))
        }
        _ => None,
    }
}

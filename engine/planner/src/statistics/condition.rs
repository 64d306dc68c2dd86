//! Conditions on one column, in a form whose share can be computed again for other parameters.

use super::{ColumnStatistics, ConstantEvaluator};
use crate::plan::analysis::pattern::{Pattern, PatternPrefix};
use crate::plan::{CompareOp, Expr};
use quorate_types::Value;
use std::sync::Arc;

/// Values of a list that are looked up; the others are taken to be like them.
const MAX_LIST_VALUES_ESTIMATED: usize = 16;
/// Values of an array whose length is unknown.
const DEFAULT_ARRAY_LENGTH: f64 = 10.0;
/// The share within one bound, and within two, whose values are unknown.
const ONE_BOUND_SELECTIVITY: f64 = 0.3;
const TWO_BOUNDS_SELECTIVITY: f64 = 0.01;
/// The share that a pattern leaves of the rows with its prefix.
const PATTERN_SELECTIVITY: f64 = 0.05;

/// A comparison of the column with values. A value is `None` if it is known only at execution.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ColumnTest {
    /// Equal to one of so many values, of which these are the first.
    Equal(Vec<Option<Expr>>, usize),
    /// Equal to an element of an array.
    Any(Option<Expr>),
    Bound(CompareOp, Option<Expr>),
    Matches(Pattern),
    Null,
}

/// All tests of one column of a table.
#[derive(Clone, Debug)]
pub(crate) struct ColumnTests {
    pub column: Arc<ColumnStatistics>,
    /// The rows of the table.
    pub rows: f64,
    pub tests: Vec<ColumnTest>,
}

impl ColumnTest {
    /// The form in which a test keeps a value.
    pub(crate) fn value(expr: &Expr) -> Option<Expr> {
        expr.is_known_when_planned().then(|| expr.clone())
    }

    pub(crate) fn one_of(values: &[Expr]) -> ColumnTest {
        ColumnTest::Equal(values.iter().take(MAX_LIST_VALUES_ESTIMATED).map(ColumnTest::value).collect(), values.len())
    }
}

impl ColumnTests {
    /// The share of rows that pass all tests; at least that of one row.
    pub(crate) fn selectivity(&self, evaluator: Option<&dyn ConstantEvaluator>) -> f64 {
        let column = &*self.column;
        let value = |expr: &Option<Expr>| known_value(expr.as_ref()?, evaluator);
        let mut share: f64 = 1.0;
        let (mut from, mut to, mut unknown) = (None::<f64>, None::<f64>, 0_usize);
        for test in &self.tests {
            match test {
                ColumnTest::Equal(values, count) => {
                    let sum: f64 = values.iter().map(|expr| column.equality_selectivity(value(expr).as_ref())).sum();
                    share *= (sum * *count as f64 / values.len().max(1) as f64).min(1.0);
                }
                ColumnTest::Any(array) => share *= self.any_array_selectivity(value(array)).min(1.0),
                ColumnTest::Bound(op, bound) => match value(bound).filter(|_| column.has_values()) {
                    None => unknown += 1,
                    Some(bound) => {
                        let below =
                            column.less_than_selectivity(Some(&bound), matches!(op, CompareOp::Le | CompareOp::Gt));
                        match op {
                            CompareOp::Lt | CompareOp::Le => to = Some(to.map_or(below, |to| to.min(below))),
                            _ => from = Some(from.map_or(below, |from| from.max(below))),
                        }
                    }
                },
                ColumnTest::Matches(pattern) => {
                    share *= self.pattern_selectivity(pattern.prefix(&|operand| known_value(operand, evaluator)));
                }
                ColumnTest::Null => share *= column.nulls,
            }
        }
        if from.or(to).is_some() {
            let within = to.unwrap_or_else(|| column.less_than_selectivity(None, true)) - from.unwrap_or(0.0);
            share *= within.max(column.non_common_value_selectivity()).min(1.0 - column.nulls);
        }
        share *= [1.0, ONE_BOUND_SELECTIVITY, TWO_BOUNDS_SELECTIVITY][unknown.min(2)];
        share.max(1.0 / self.rows.max(1.0))
    }

    fn any_array_selectivity(&self, array: Option<Value>) -> f64 {
        let Some(Value::Array(array)) = array else {
            return DEFAULT_ARRAY_LENGTH * self.column.equality_selectivity(None);
        };
        let first = &array.values()[..array.values().len().min(MAX_LIST_VALUES_ESTIMATED)];
        let sum: f64 = first.iter().map(|value| self.column.equality_selectivity(Some(value))).sum();
        sum * array.values().len() as f64 / first.len().max(1) as f64
    }

    fn pattern_selectivity(&self, prefix: Option<PatternPrefix>) -> f64 {
        let (Some(PatternPrefix { text: prefix, is_sufficient }), true) = (prefix, self.column.has_values()) else {
            return PATTERN_SELECTIVITY;
        };
        let below = |text: String| self.column.less_than_selectivity(Some(&Value::text(text)), false);
        let with_prefix =
            (below(format!("{prefix}{}", char::MAX)) - below(prefix)).max(self.column.non_common_value_selectivity());
        with_prefix * if is_sufficient { 1.0 } else { PATTERN_SELECTIVITY.sqrt() }
    }

    /// Whether the share may differ much from one execution to the next.
    pub(crate) fn varies_with_parameters(&self) -> bool {
        let varies = |value: &Option<Expr>| value.as_ref().is_some_and(|value| !value.is_immutable());
        self.tests.iter().any(|test| match test {
            ColumnTest::Equal(values, _) => self.column.is_skewed() && values.iter().any(varies),
            ColumnTest::Any(value) => varies(value),
            ColumnTest::Bound(_, value) => varies(value) && self.column.has_values(),
            ColumnTest::Matches(pattern) => varies(&ColumnTest::value(pattern.expr())) && self.column.has_values(),
            ColumnTest::Null => false,
        })
    }
}

/// The value of an expression that reads no row, if it is known before the execution.
pub(crate) fn known_value(expr: &Expr, evaluator: Option<&dyn ConstantEvaluator>) -> Option<Value> {
    match expr {
        Expr::Literal { value, .. } => Some(value.clone()),
        other if other.is_known_when_planned() => evaluator?.value(other),
        _ => None,
    }
}

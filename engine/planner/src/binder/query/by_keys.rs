//! Groups, DISTINCT and set operations over strings of a nondeterministic collation. Operators compare bytes, so they get sort keys.
//!
//! ```text
//!   GROUP BY a        GROUP BY sort_key(a), and a is min(a)
//!   DISTINCT a        DISTINCT ON (sort_key(a))
//!   x INTERSECT y     the groups of x UNION ALL y that have rows of both sides
//! ```

use super::select::extend_with_columns;
use crate::binder::Binder;
use crate::binder::expr::collation::nondeterministic_collation_error;
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{AggregateCall, AggregateFunction, CompareOp, Expr, SetOperation, SortKey};
use quorate_types::error::Result;
use quorate_types::{Type, Value};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// The positions of the columns whose values may be equal although they differ.
    pub(super) fn nondeterministic_positions(&self, left: &[Col], right: &[Col], span: Span) -> Result<Vec<usize>> {
        let mut places = Vec::new();
        for (at, (left, right)) in left.iter().zip(right).enumerate() {
            places.extend(self.equality_uses_sort_keys(&[&left.expr(), &right.expr()], span)?.then_some(at));
        }
        Ok(places)
    }

    /// The rows of `input` that are distinct in some columns.
    pub(super) fn distinct_rows_of(&self, input: Rel, columns: Vec<Col>) -> Result<Rel> {
        if self.nondeterministic_positions(&columns, &columns, Span::empty())?.is_empty() {
            return Ok(Rel::Distinct { input: Box::new(input), columns, on: None });
        }
        let on = columns.iter().map(|col| self.equality_key(col.expr())).collect::<Result<Vec<_>>>()?;
        let keys = on.iter().map(|key| SortKey { expr: key.clone(), descending: false, nulls_first: false }).collect();
        Ok(Rel::Distinct { input: Box::new(Rel::Sort { input: Box::new(input), keys }), columns, on: Some(on) })
    }

    /// Groups rows. The groups at the positions `inexact` go by sort keys, and their columns must be new ones.
    pub(super) fn aggregate_by_sort_keys(
        &mut self,
        mut rel: Rel,
        (mut groups, inexact): (Vec<(Col, Expr)>, &[usize]),
        mut aggregates: Vec<(Col, AggregateCall)>,
        sets: Vec<Vec<usize>>,
    ) -> Result<Rel> {
        let (mut below, mut above) = (Vec::new(), Vec::new());
        for at in inexact {
            let (shown, value) = groups[*at].clone();
            let value = if let Expr::Column { .. } = value {
                value
            } else {
                self.add_computed_column(value, &mut below).expr()
            };
            let key = self.equality_key(value.clone())?;
            let (key_col, least) = (self.new_col(key.ty().clone()), self.new_col(shown.ty.clone()));
            // A key is NULL in the grouping sets that lack it.
            let (left, right) = (Box::new(key_col.expr()), Box::new(Expr::null(key_col.ty.clone())));
            let branches = vec![(Expr::Distinct { left, right, negated: false }, least.expr())];
            above.push((shown.clone(), Expr::Case { branches, otherwise: None, ty: shown.ty }));
            aggregates.push((least, simple_aggregate_call(AggregateFunction::Min, value)));
            groups[*at] = (key_col, key);
        }
        rel = self.aggregate_input(extend_with_columns(rel, below), &mut groups, &mut aggregates);
        Ok(extend_with_columns(Rel::Aggregate { input: Box::new(rel), groups, aggregates, sets }, above))
    }

    /// A set operation other than UNION ALL, whose columns at the positions `inexact` go by sort keys.
    pub(super) fn set_operation_by_keys(
        &mut self,
        (operation, all): (SetOperation, bool),
        sides: [Query; 2],
        (columns, inexact): (Vec<Col>, &[usize]),
    ) -> Result<Query> {
        if all {
            return Err(nondeterministic_collation_error("INTERSECT ALL and EXCEPT ALL"));
        }
        let side = |number: i32| Expr::literal(Value::Int4(number), Type::Int4);
        let mut marked = |query: Query, number| {
            let exprs = query.columns.iter().map(Col::expr).chain([side(number)]).collect();
            Box::new(self.extend_query(query, exprs))
        };
        let [left, right] = sides;
        let (left, right) = (marked(left, 0), marked(right, 1));
        let types = columns.iter().map(|col| col.ty.clone()).chain([Type::Int4]);
        let both: Vec<Col> = types.map(|ty| self.new_col(ty)).collect();
        let groups = columns.iter().cloned().zip(both.iter().map(Col::expr)).collect();
        let wanted: &[(AggregateFunction, i32)] = match operation {
            SetOperation::Union => &[],
            SetOperation::Intersect => &[(AggregateFunction::Min, 0), (AggregateFunction::Max, 1)],
            SetOperation::Except => &[(AggregateFunction::Max, 0)],
        };
        let (mut aggregates, mut tests) = (Vec::new(), Vec::new());
        for (function, number) in wanted {
            let col = self.new_col(Type::Int4);
            tests.push(Expr::compare(CompareOp::Eq, col.expr(), side(*number)));
            aggregates.push((col, simple_aggregate_call(*function, both[columns.len()].expr())));
        }
        let rel = Rel::SetOp { operation: SetOperation::Union, all: true, left, right, columns: both };
        let rel = self.aggregate_by_sort_keys(rel, (groups, inexact), aggregates, Vec::new())?;
        let rel =
            if tests.is_empty() { rel } else { Rel::Filter { input: Box::new(rel), predicate: Expr::and(tests) } };
        Ok(Query { rel, columns })
    }
}

fn simple_aggregate_call(function: AggregateFunction, arg: Expr) -> AggregateCall {
    let ty = arg.ty().clone();
    AggregateCall {
        function,
        args: vec![arg],
        distinct: false,
        order_by: Vec::new(),
        filter: None,
        transition: None,
        ty,
    }
}

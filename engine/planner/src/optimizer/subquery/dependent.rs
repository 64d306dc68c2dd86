//! The dependent join of a subquery with its outer values, pushed down until the dependence is gone (Neumann and Kemper,
//! "Unnesting Arbitrary Queries", 2015).
//!
//! ```text
//!   SELECT y FROM b WHERE b.x < a.x        Filter (row_number <= 3)
//!   ORDER BY y LIMIT 3                       Window (PARTITION BY v.number ORDER BY y)
//!                                              Join (b.x < v.x)
//!                                                OuterValues v (number, x)
//!                                                b
//! ```
//! The executor numbers the distinct outer values. Groups, partitions, set operations and joins of two dependent sides use
//! that number as a key, so NULLs and values without an equality need no care. An operator without a rule here becomes the
//! lateral side of a join with the outer values.
//!
//! Invariant: the rows with one number are those of the subquery for its values, in the same order. That relies on sorts being
//! stable, and on joins keeping the order of a row's partners.

use crate::optimizer::build::Planner;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Col, ColId, Query, Rel, columns_of, renumber};
use crate::plan::walk::inputs_and_exprs_mut;
use crate::plan::window::{FrameSpec, WindowCall, WindowFunction};
use crate::plan::{AggregateFunction, CompareOp, Expr, JoinKind, Operator, SortKey, Window};
use quorate_types::{Type, Value};
use std::collections::BTreeSet;

/// The rewriting of one subquery.
pub(super) struct Decorrelation<'p> {
    planner: &'p mut Planner,
    /// The columns that the subquery reads from the outer row.
    outer: &'p [Col],
    /// The expected number of distinct outer values.
    rows: f64,
    /// Conditions on the outer row without which the result would be wrong.
    conditions: Vec<Expr>,
}

/// A relation for all outer values at once.
struct DecorrelatedRel {
    rel: Rel,
    /// The number of the outer values that a row belongs to.
    number: Col,
    /// The outer values, if the rows still have them.
    values: Option<Vec<Col>>,
    /// Whether the rows of one number are adjacent.
    is_grouped: bool,
}

impl DecorrelatedRel {
    fn map(self, over: impl FnOnce(Box<Rel>) -> Rel) -> DecorrelatedRel {
        DecorrelatedRel { rel: over(Box::new(self.rel)), ..self }
    }

    /// Rows that have the number but not the values.
    fn with_row_number_only(rel: Rel, number: Col) -> DecorrelatedRel {
        DecorrelatedRel { rel, number, values: None, is_grouped: false }
    }

    /// Makes the rows of each number adjacent.
    fn group_by_number(self) -> DecorrelatedRel {
        if self.is_grouped {
            return self;
        }
        let keys = vec![ascending(&self.number)];
        DecorrelatedRel { is_grouped: true, ..self.map(|input| Rel::Sort { input, keys }) }
    }
}

/// Whether the join with the outer values can go below the top of a relation.
pub(super) fn can_push_through(rel: &Rel) -> bool {
    match rel {
        Rel::Filter { .. } | Rel::Extend { .. } | Rel::ExtendSet { .. } | Rel::Sort { .. } => true,
        Rel::Window { .. } | Rel::Distinct { .. } | Rel::SetOp { .. } => true,
        Rel::Aggregate { sets, .. } => sets.is_empty(),
        Rel::Limit { limit, offset, .. } => limit.iter().chain(offset).all(Expr::is_safe_for_estimate),
        Rel::Join { kind, on, .. } => *kind != JoinKind::Full || !has_subquery(on),
        _ => false,
    }
}

impl<'p> Decorrelation<'p> {
    pub(in crate::optimizer) fn new(planner: &'p mut Planner, outer: &'p [Col], rows: f64) -> Decorrelation<'p> {
        Decorrelation { planner, outer, rows, conditions: Vec::new() }
    }

    /// The query for all outer values, with their number as its last column, and the conditions that these must meet.
    /// With `one_is_enough`, rows after the first of a number may be missing.
    pub(super) fn run(mut self, query: Query, one_is_enough: bool) -> (Query, Vec<Expr>) {
        let query = match query.rel {
            Rel::Filter { input, predicate }
                if one_is_enough && query.columns.is_empty() && !self.depends_on_outer(&input) =>
            {
                let values = self.outer_values();
                let mut on = predicate;
                self.redirect_outer_refs(&values, [&mut on]);
                Query { rel: join(values.rel, *input, JoinKind::Semi, on), columns: vec![values.number] }
            }
            rel => self.push_into_query(Query { rel, columns: query.columns }),
        };
        (query, self.conditions)
    }

    fn push_into_query(&mut self, Query { rel, columns }: Query) -> Query {
        let pushed = self.push(rel);
        let (pushed, columns) = self.with_result_columns(pushed, columns);
        Query { rel: pushed.rel, columns }
    }

    /// A list of result columns over pushed rows, with the number at its end. A result column may be one of the outer row.
    fn with_result_columns(
        &mut self,
        mut pushed: DecorrelatedRel,
        mut columns: Vec<Col>,
    ) -> (DecorrelatedRel, Vec<Col>) {
        if columns.iter().any(|col| self.is_outer(col.id)) {
            pushed = self.rejoin_outer_values(pushed);
            columns.iter_mut().for_each(|col| col.id = self.local_column_id(&pushed, col.id));
        }
        columns.push(pushed.number.clone());
        (pushed, columns)
    }

    fn push(&mut self, rel: Rel) -> DecorrelatedRel {
        if !self.depends_on_outer(&rel) || !can_push_through(&rel) {
            return self.cross_with_outer_values(rel);
        }
        match rel {
            Rel::Join { left, right, kind: JoinKind::Right, on, .. } => {
                self.push_through_join(*right, *left, JoinKind::Left, on)
            }
            Rel::Join { left, right, kind, on, lateral: false } => self.push_through_join(*left, *right, kind, on),
            Rel::Join { left, mut right, kind, mut on, lateral: true } => {
                let left = self.push(*left);
                let left = self.rejoin_outer_values(left);
                right.renumber(&|id| self.local_column_id(&left, id));
                self.redirect_outer_refs(&left, [&mut on]);
                DecorrelatedRel {
                    is_grouped: false,
                    ..left.map(|left| Rel::Join { left, right, kind, on, lateral: true })
                }
            }
            Rel::SetOp { operation, all, left, right, mut columns } => {
                let (left, right) = (Box::new(self.push_into_query(*left)), Box::new(self.push_into_query(*right)));
                let number = self.new_number_column();
                columns.push(number.clone());
                DecorrelatedRel::with_row_number_only(Rel::SetOp { operation, all, left, right, columns }, number)
            }
            Rel::Distinct { input, columns, on: None } => {
                let input = self.push(*input);
                let (input, columns) = self.with_result_columns(input, columns);
                DecorrelatedRel::with_row_number_only(
                    Rel::Distinct { input: Box::new(input.rel), columns, on: None },
                    input.number,
                )
            }
            rel => self.push_through_unary(rel),
        }
    }

    /// An operator with one input, whose expressions read the outer values from the rows of that input.
    fn push_through_unary(&mut self, mut rel: Rel) -> DecorrelatedRel {
        if let Rel::Limit { limit, offset, .. } = &rel {
            // NULL means no limit, and a negative count is an error: both are left to the run for one row.
            let zero = Expr::literal(Value::Int8(0), Type::Int8);
            let counts = limit.iter().chain(offset).cloned();
            self.conditions.extend(counts.map(|count| Expr::compare(CompareOp::Ge, count, zero.clone())));
        }
        let (mut inputs, exprs) = inputs_and_exprs_mut(&mut rel);
        let below = inputs.pop().map_or_else(no_rows, |input| std::mem::replace(input, no_rows()));
        let mut below = self.push(below);
        if exprs.iter().any(|expr| self.reads_outer(expr)) {
            below = self.rejoin_outer_values(below);
            self.redirect_outer_refs(&below, exprs);
        }
        let number = below.number.clone();
        match rel {
            Rel::Filter { predicate, .. } => below.map(|input| Rel::Filter { input, predicate }),
            Rel::Extend { columns, .. } => below.map(|input| Rel::Extend { input, columns }),
            Rel::ExtendSet { functions, .. } => below.map(|input| Rel::ExtendSet { input, functions }),
            Rel::Sort { mut keys, .. } => {
                keys.insert(0, ascending(&number));
                DecorrelatedRel { is_grouped: true, ..below.map(|input| Rel::Sort { input, keys }) }
            }
            Rel::Window { mut window, columns, .. } => {
                window.partition.insert(0, number.expr());
                below.group_by_number().map(|input| Rel::Window { input, window, columns })
            }
            Rel::Distinct { mut columns, on, .. } => {
                columns.retain(|col| !self.is_outer(col.id));
                let on = Some(std::iter::once(number.expr()).chain(on.into_iter().flatten()).collect());
                below.group_by_number().map(|input| Rel::Distinct { input, columns, on })
            }
            Rel::Limit { limit: None, offset: None, .. } => below.map(|input| Rel::fence(*input)),
            Rel::Limit { limit, offset, ties, .. } => {
                self.push_through_limit(below.group_by_number(), limit, offset, ties)
            }
            Rel::Aggregate { mut groups, aggregates, sets, .. } => {
                let is_total = groups.is_empty();
                groups.insert(0, (number.clone(), number.expr()));
                let rel = Rel::Aggregate { input: Box::new(below.rel), groups, aggregates, sets };
                if is_total {
                    self.with_empty_groups(rel, &number)
                } else {
                    DecorrelatedRel::with_row_number_only(rel, number)
                }
            }
            _ => below,
        }
    }

    /// An aggregate without GROUP BY has a row also for the outer values that find none. Its counts are 0, a user's
    /// aggregate has its initial state, and all else is NULL.
    fn with_empty_groups(&mut self, mut groups: Rel, number: &Col) -> DecorrelatedRel {
        use AggregateFunction::{Count, CountRows, RegrCount};
        let mut columns = Vec::new();
        if let Rel::Aggregate { aggregates, .. } = &mut groups {
            for (col, _) in aggregates.iter_mut().filter(|(_, it)| matches!(it.function, Count | CountRows | RegrCount))
            {
                let count = std::mem::replace(col, self.new_col(Type::Int8));
                let args = vec![col.expr(), Expr::literal(Value::Int8(0), Type::Int8)];
                columns.push((count, Expr::Coalesce { args, ty: Type::Int8 }));
            }
            for (col, call) in aggregates {
                let Some(transition) = &call.transition else { continue };
                let state = std::mem::replace(col, self.new_col(call.ty.clone()));
                let is_empty = Expr::IsNull { input: Box::new(number.expr()), negated: false };
                let (branches, otherwise) = (vec![(is_empty, transition.initial.clone())], Some(Box::new(col.expr())));
                columns.push((state, Expr::Case { branches, otherwise, ty: call.ty.clone() }));
            }
        }
        let values = self.outer_values();
        let on = equal(&values.number, number);
        let joined = values.map(|left| join(*left, groups, JoinKind::Left, on));
        joined.map(|input| Rel::Extend { input, columns })
    }

    /// LIMIT and OFFSET within the rows of each number.
    fn push_through_limit(
        &mut self,
        rows: DecorrelatedRel,
        limit: Option<Expr>,
        offset: Option<Expr>,
        ties: Vec<SortKey>,
    ) -> DecorrelatedRel {
        let partition = vec![rows.number.expr()];
        let is_one = limit.as_ref().and_then(Expr::as_literal).and_then(Value::as_i64) == Some(1);
        if is_one && offset.is_none() && ties.is_empty() {
            return rows.map(|input| Rel::Distinct { input, columns: Vec::new(), on: Some(partition) });
        }
        let (mut keys, mut order) = (Vec::new(), Vec::new());
        for key in ties {
            let col = self.new_col(key.expr.ty().clone());
            order.push(SortKey { expr: col.expr(), descending: key.descending, nulls_first: key.nulls_first });
            keys.push((col, key.expr));
        }
        let (place, rank) = (self.new_col(Type::Int8), self.new_col(Type::Int8));
        let mut passes = Vec::new();
        passes.extend(offset.clone().map(|offset| Expr::compare(CompareOp::Gt, place.expr(), offset)));
        if let Some(limit) = limit {
            // The ties of the last row have its rank. A limit of 0 has no last row.
            passes.push(Expr::compare(CompareOp::Gt, limit.clone(), Expr::literal(Value::Int8(0), Type::Int8)));
            let mut counted = if order.is_empty() { place.expr() } else { rank.expr() };
            if let Some(offset) = offset {
                let (left, right) = (Box::new(counted), Box::new(offset));
                counted = Expr::Binary { op: Operator::Sub, left, right, ty: Type::Int8 };
            }
            passes.push(Expr::compare(CompareOp::Le, counted, limit));
        }
        let call = |function| WindowCall { function, args: Vec::new(), frame: FrameSpec::default(), ty: Type::Int8 };
        let window =
            Window { partition, order, calls: [WindowFunction::RowNumber, WindowFunction::Rank].map(call).into() };
        rows.map(|input| Rel::Extend { input, columns: keys })
            .map(|input| Rel::Window { input, window, columns: vec![place, rank] })
            .map(|input| Rel::Filter { input, predicate: Expr::and(passes) })
    }

    /// A join that is neither lateral nor RIGHT.
    fn push_through_join(&mut self, left: Rel, right: Rel, kind: JoinKind, mut on: Expr) -> DecorrelatedRel {
        if kind == JoinKind::Inner && !self.depends_on_outer(&left) && self.depends_on_outer(&right) {
            return self.push_through_join(right, left, kind, on);
        }
        let mut left = self.push(left);
        if self.reads_outer(&on) {
            left = self.rejoin_outer_values(left);
            self.redirect_outer_refs(&left, [&mut on]);
        }
        left.is_grouped = false;
        if kind != JoinKind::Full && !self.depends_on_outer(&right) {
            return left.map(|left| join(*left, right, kind, on));
        }
        let right = self.push(right);
        let on = Expr::And(vec![equal(&left.number, &right.number), on]);
        if kind != JoinKind::Full {
            return left.map(|left| join(*left, right.rel, kind, on));
        }
        let number = self.new_number_column();
        let either = Expr::Coalesce { args: vec![left.number.expr(), right.number.expr()], ty: Type::Int4 };
        let input = Box::new(join(left.rel, right.rel, kind, on));
        DecorrelatedRel::with_row_number_only(Rel::Extend { input, columns: vec![(number.clone(), either)] }, number)
    }

    /// The base case: all pairs of outer values and rows of `rel`, which runs for each value if it still depends on it.
    fn cross_with_outer_values(&mut self, mut rel: Rel) -> DecorrelatedRel {
        let values = self.outer_values();
        if matches!(&rel, Rel::Values { rows, columns } if rows.len() == 1 && columns.is_empty()) {
            return DecorrelatedRel { is_grouped: true, ..values };
        }
        let lateral = self.depends_on_outer(&rel);
        rel.renumber(&|id| self.local_column_id(&values, id));
        let (right, on) = (Box::new(rel), Expr::bool(true));
        values.map(|left| Rel::Join { left, right, kind: JoinKind::Inner, on, lateral })
    }

    /// The outer values under new column ids.
    fn outer_values(&mut self) -> DecorrelatedRel {
        let (number, mut values) = (self.new_number_column(), Vec::new());
        for outer in self.outer {
            let col = self.new_col(outer.ty.clone());
            self.planner.estimator.note_copy(col.id, &outer.expr());
            values.push(col);
        }
        let columns = values.iter().chain([&number]).cloned().collect();
        DecorrelatedRel {
            rel: Rel::OuterValues { columns, rows: self.rows },
            number,
            values: Some(values),
            is_grouped: false,
        }
    }

    /// Adds the outer values back to the rows, since groups and set operations leave them out.
    fn rejoin_outer_values(&mut self, pushed: DecorrelatedRel) -> DecorrelatedRel {
        if pushed.values.is_some() {
            return pushed;
        }
        let values = self.outer_values();
        let on = equal(&pushed.number, &values.number);
        values.map(|right| join(pushed.rel, *right, JoinKind::Inner, on))
    }

    /// Makes expressions read the outer values from `rows`.
    fn redirect_outer_refs<'e>(&self, rows: &DecorrelatedRel, exprs: impl IntoIterator<Item = &'e mut Expr>) {
        exprs.into_iter().for_each(|expr| renumber(expr, &|id| self.local_column_id(rows, id)));
    }

    /// The column of `rows` that stands for an outer column; any other column stands for itself.
    fn local_column_id(&self, rows: &DecorrelatedRel, id: ColId) -> ColId {
        let mut pairs = self.outer.iter().zip(rows.values.iter().flatten());
        pairs.find(|(outer, _)| outer.id == id).map_or(id, |(_, own)| own.id)
    }

    fn is_outer(&self, id: ColId) -> bool {
        self.outer.iter().any(|col| col.id == id)
    }

    fn has_outer(&self, ids: &BTreeSet<ColId>) -> bool {
        ids.iter().any(|id| self.is_outer(*id))
    }

    fn reads_outer(&self, expr: &Expr) -> bool {
        self.has_outer(&columns_of(expr))
    }

    fn depends_on_outer(&self, rel: &Rel) -> bool {
        self.has_outer(&rel.free_columns())
    }

    fn new_col(&mut self, ty: Type) -> Col {
        Col { id: self.planner.new_col(), ty }
    }

    fn new_number_column(&mut self) -> Col {
        let number = self.new_col(Type::Int4);
        self.planner.estimator.note_unique_column(number.id, self.rows);
        number
    }
}

fn join(left: Rel, right: Rel, kind: JoinKind, on: Expr) -> Rel {
    Rel::Join { left: Box::new(left), right: Box::new(right), kind, on, lateral: false }
}

fn equal(one: &Col, other: &Col) -> Expr {
    Expr::compare(CompareOp::Eq, one.expr(), other.expr())
}

fn ascending(col: &Col) -> SortKey {
    SortKey { expr: col.expr(), descending: false, nulls_first: false }
}

fn no_rows() -> Rel {
    Rel::Values { rows: Vec::new(), columns: Vec::new() }
}

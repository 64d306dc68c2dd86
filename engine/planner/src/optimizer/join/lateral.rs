//! Lateral joins that hide an equality. A lateral side runs for each left row, so a condition on its columns can be no key of a
//! join. Each rule here takes one step towards a form in which it can:
//!
//! ```text
//!   l, LATERAL (VALUES (l.n))                    l with a computed column
//!   l, LATERAL (SELECT ... FROM r WHERE p)       the computed columns and p, above l JOIN r
//!   l, LATERAL (a JOIN b)                        (l, LATERAL a), LATERAL b
//!   (a JOIN b), LATERAL f(a.n)                   (a, LATERAL f(a.n)) JOIN b
//!   l, LATERAL r, where r reads nothing of l     l JOIN r
//! ```
//! Invariant: a column is computed only for rows that pass the conditions below it, which may keep it from failing.
//! Invariant: a side that locks, is volatile or calls a routine stays as it is.

use crate::optimizer::rewrite::conjuncts_of;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{ColId, Rel, columns_of};
use crate::plan::{CompareOp, Expr, JoinKind};
use std::collections::BTreeSet;

/// A lateral join, taken apart.
pub(super) struct LateralJoin {
    pub left: Rel,
    pub right: Rel,
    pub kind: JoinKind,
    pub on: Expr,
}

/// The rule that applies to a lateral join.
#[derive(Clone, Copy)]
pub(super) enum LateralRewrite {
    /// The right side reads nothing of the left one.
    Plain,
    /// The top of the right side moves out of it.
    Open,
    /// The right side is joined to one input of the left side, first: to its left one, or else to its right one.
    Sink { to_left: bool },
}

impl LateralJoin {
    /// The next step, if `conjuncts` above the join or its own condition gain from one.
    pub(super) fn next_rewrite(&self, conjuncts: &[Expr]) -> Option<LateralRewrite> {
        let on = and_terms(&self.on);
        let equalities: Vec<BTreeSet<ColId>> = on.iter().chain(conjuncts).filter_map(equality_columns).collect();
        if equalities.is_empty() && !has_hidden_join_equality(&self.right) || !is_movable(&self.right) {
            return None;
        }
        let made = self.right.visible_columns();
        let mut keys = equalities.iter().filter(|read| !read.is_disjoint(&made)).peekable();
        if keys.peek().is_none() && !has_hidden_join_equality(&self.right) {
            return None;
        }
        let free = self.right.free_columns();
        let reads = |rel: &Rel| free.iter().any(|id| rel.has_visible_column(*id));
        let mut is_key_of = |rel: &Rel| keys.any(|read| read.difference(&made).any(|id| rel.has_visible_column(*id)));
        if !reads(&self.left) {
            return is_key_of(&self.left).then_some(LateralRewrite::Plain);
        }
        if self.kind == JoinKind::Left {
            let has_always_one_row = is_one_row(&self.right) && self.on == Expr::bool(true);
            return has_always_one_row.then_some(LateralRewrite::Open);
        }
        if self.kind != JoinKind::Inner {
            return None;
        }
        if let Rel::Join { left, right, kind: JoinKind::Inner, lateral, on: own } = &self.left {
            let is_tied =
                *lateral && (!is_movable(right) || right.free_columns().iter().any(|id| left.has_visible_column(*id)));
            // Inputs that have a key of their own may leave few rows for the lateral side, and only those that it can take.
            let joins_inputs = |read: BTreeSet<ColId>| {
                read.iter().any(|id| right.has_visible_column(*id))
                    && read.iter().any(|id| left.has_visible_column(*id))
            };
            let has_key =
                and_terms(own).iter().chain(on).chain(conjuncts).filter_map(equality_columns).any(joins_inputs);
            let to_left = !reads(right);
            if !is_tied && !has_key && (to_left || !reads(left)) && is_key_of(&self.left) {
                return Some(LateralRewrite::Sink { to_left });
            }
        }
        can_pull_up_top(&self.right).then_some(LateralRewrite::Open)
    }

    /// The equivalent relation after one rewrite step.
    pub(super) fn apply_rewrite(self, change: LateralRewrite) -> Rel {
        let LateralJoin { left, right, kind, on } = self;
        let lateral = !matches!(change, LateralRewrite::Plain);
        match (change, left, right) {
            (LateralRewrite::Open, left, Rel::Values { mut rows, columns }) if rows.len() == 1 => make_filter(
                Rel::Extend { input: Box::new(left), columns: columns.into_iter().zip(rows.remove(0)).collect() },
                on,
            ),
            (LateralRewrite::Open, left, Rel::Extend { input, columns }) if is_one_row(&input) => {
                let below =
                    LateralJoin { left, right: *input, kind, on: Expr::bool(true) }.apply_rewrite(LateralRewrite::Open);
                make_filter(Rel::Extend { input: Box::new(below), columns }, on)
            }
            (LateralRewrite::Open, left, Rel::Extend { input, columns }) => make_filter(
                Rel::Extend { input: Box::new(make_inner_join(left, *input, Expr::bool(true), true)), columns },
                on,
            ),
            (LateralRewrite::Open, left, Rel::Filter { input, predicate }) => {
                make_inner_join(left, *input, and_of(predicate, on), true)
            }
            (LateralRewrite::Open, left, Rel::Join { left: first, right: second, on: own, .. }) => {
                make_inner_join(make_inner_join(left, *first, Expr::bool(true), true), *second, and_of(own, on), true)
            }
            (LateralRewrite::Sink { to_left }, Rel::Join { left: first, right: second, on: own, .. }, right) => {
                let beside = |input: Box<Rel>| make_inner_join(*input, right, Expr::bool(true), true);
                let (first, second) = if to_left { (beside(first), *second) } else { (*first, beside(second)) };
                make_inner_join(first, second, and_of(own, on), false)
            }
            (_, left, right) => Rel::Join { left: Box::new(left), right: Box::new(right), kind, on, lateral },
        }
    }
}

fn and_terms(condition: &Expr) -> &[Expr] {
    if let Expr::And(parts) = condition { parts } else { std::slice::from_ref(condition) }
}

/// The columns of an equality that could be the key of a join.
fn equality_columns(conjunct: &Expr) -> Option<BTreeSet<ColId>> {
    let Expr::Compare { op: CompareOp::Eq, left, right } = conjunct else { return None };
    let (mut read, other) = (columns_of(left), columns_of(right));
    let is_key = !read.is_empty() && !other.is_empty() && !has_subquery(conjunct);
    read.extend(other);
    is_key.then_some(read)
}

/// Whether a relation may run more or less often than the text says, and at another place.
pub(super) fn is_movable(rel: &Rel) -> bool {
    let mut movable = !rel.is_volatile();
    rel.walk(&mut |rel| {
        movable &= !matches!(rel, Rel::Table { lock: Some(_), .. } | Rel::WorkTable { .. } | Rel::OuterValues { .. });
        rel.visit_own_exprs(&mut |expr| movable &= !expr.calls_routine());
    });
    movable
}

/// Whether the top of a lateral side means the same outside of it.
fn can_pull_up_top(rel: &Rel) -> bool {
    let mut is_plain = true;
    rel.visit_own_exprs(&mut |expr| is_plain &= !has_subquery(expr));
    match rel {
        Rel::Values { rows, .. } => is_plain && rows.len() == 1,
        Rel::Filter { .. } | Rel::Extend { .. } | Rel::Join { kind: JoinKind::Inner, .. } => is_plain,
        _ => false,
    }
}

/// Whether a relation is one row of computed values.
fn is_one_row(rel: &Rel) -> bool {
    match rel {
        Rel::Extend { input, .. } => can_pull_up_top(rel) && is_one_row(input),
        Rel::Values { .. } => can_pull_up_top(rel),
        _ => false,
    }
}

/// Whether the inner joins at the top of a relation have an equality, and a side that is lateral or has no table.
fn has_hidden_join_equality(rel: &Rel) -> bool {
    fn search_joins(rel: &Rel, has_key: &mut bool) -> bool {
        rel.visit_own_exprs(&mut |expr| {
            *has_key |= expr.any(&mut |part| matches!(part, Expr::Compare { op: CompareOp::Eq, .. }))
        });
        match rel {
            Rel::Filter { input, .. } | Rel::Extend { input, .. } => search_joins(input, has_key),
            Rel::Join { left, right, kind: JoinKind::Inner, lateral, .. } => {
                *lateral
                    || is_one_row(left)
                    || is_one_row(right)
                    || search_joins(left, has_key)
                    || search_joins(right, has_key)
            }
            _ => false,
        }
    }
    let mut has_key = false;
    search_joins(rel, &mut has_key) && has_key
}

fn make_inner_join(left: Rel, right: Rel, on: Expr, lateral: bool) -> Rel {
    Rel::Join { left: Box::new(left), right: Box::new(right), kind: JoinKind::Inner, on, lateral }
}

fn make_filter(input: Rel, predicate: Expr) -> Rel {
    Rel::Filter { input: Box::new(input), predicate }
}

fn and_of(one: Expr, other: Expr) -> Expr {
    Expr::and(conjuncts_of(Expr::And(vec![one, other])))
}

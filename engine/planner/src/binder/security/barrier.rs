//! The barrier between the policies of a table and the conditions of a statement.
//!
//! A condition is leakproof if it can neither fail nor have an effect, whatever the row holds: plain comparisons. Only
//! those may see a row before the policies have checked it. Each table starts behind a fence, through which the
//! optimizer moves nothing.
//!
//! ```text
//!   WHERE id = $1              the fence is removed: the optimizer can use all indexes and joins
//!   WHERE id = $1 AND f(a)     the fence stays, and gets a copy of `id = $1`
//! ```
//! A policy with a subquery, a routine or an effect is not evaluated in the scan, so its fence always stays.

use crate::plan::analysis::safety::has_subquery;
use crate::plan::bound::BoundPlan;
use crate::plan::logical::{ColId, Query, Rel, columns_of};
use crate::plan::walk::{queries_mut, rels_mut};
use crate::plan::{Expr, JoinKind};
use quorate_types::error::Result;
use std::collections::BTreeSet;

/// Removes the fences of the `guarded` tables where that is safe, and copies leakproof conditions behind the others.
pub(super) fn lower_security_barriers(
    bound: &mut BoundPlan,
    ctes: &mut [Query],
    guarded: &BTreeSet<ColId>,
) -> Result<()> {
    let mut each = |visit: &mut dyn FnMut(&mut Rel)| {
        let mut of_query = |query: &mut Query| {
            rels_mut(&mut query.rel, &mut |rel| {
                visit(rel);
                Ok(())
            })
        };
        ctes.iter_mut().try_for_each(&mut of_query)?;
        queries_mut(bound, &mut of_query)
    };
    let mut exposure = ExposedColumns::default();
    each(&mut |rel| exposure.add(rel, guarded))?;
    each(&mut |rel| {
        if let Some((columns, policy)) = as_policy_fence(rel, guarded)
            && !exposure.may_leak_any(&columns)
            && runs_in_scan(policy)
            && let Rel::Limit { input, .. } = rel
        {
            *rel = Rel::clone(input);
        }
    })?;
    each(&mut |rel| push_down_leakproof(rel, guarded))
}

/// The columns that the conditions of a statement read.
#[derive(Default)]
struct ExposedColumns {
    /// The columns of all tables.
    stored: BTreeSet<ColId>,
    read: BTreeSet<ColId>,
    /// The columns read by a condition that is not leakproof.
    leaked: BTreeSet<ColId>,
}

impl ExposedColumns {
    fn add(&mut self, rel: &Rel, guarded: &BTreeSet<ColId>) {
        match rel {
            Rel::Table { columns, .. } => self.stored.extend(columns.iter().map(|col| col.id)),
            // A policy may read its own table.
            Rel::Filter { input, .. } if guarded_columns(input, guarded).is_some() => {}
            Rel::Filter { predicate, .. } | Rel::Join { on: predicate, .. } => {
                for conjunct in conjuncts(predicate) {
                    let columns = columns_of(conjunct);
                    self.leaked.extend(columns.iter().filter(|_| !conjunct.is_leakproof()));
                    self.read.extend(columns);
                }
            }
            _ => {}
        }
    }

    /// Whether a condition could leak one of these columns. A computed column may stand for any expression over them.
    fn may_leak_any(&self, columns: &BTreeSet<ColId>) -> bool {
        !self.leaked.is_disjoint(columns) || !self.read.is_subset(&self.stored)
    }
}

fn conjuncts(predicate: &Expr) -> Vec<&Expr> {
    match predicate {
        Expr::And(parts) => parts.iter().flat_map(conjuncts).collect(),
        other => vec![other],
    }
}

fn guarded_columns(rel: &Rel, guarded: &BTreeSet<ColId>) -> Option<BTreeSet<ColId>> {
    let Rel::Table { columns, .. } = rel else { return None };
    guarded.contains(&columns.first()?.id).then(|| columns.iter().map(|col| col.id).collect())
}

/// The columns and the policies of a guarded table, if this is its fence.
fn as_policy_fence<'r>(rel: &'r Rel, guarded: &BTreeSet<ColId>) -> Option<(BTreeSet<ColId>, &'r Expr)> {
    let Rel::Limit { input, limit: None, offset: None, .. } = rel else { return None };
    let Rel::Filter { input, predicate } = &**input else { return None };
    Some((guarded_columns(input, guarded)?, predicate))
}

/// Whether the optimizer evaluates a condition on a table in its scan, before any join.
fn runs_in_scan(policy: &Expr) -> bool {
    policy.is_repeatable() && !has_subquery(policy)
}

/// Copies the leakproof conditions of a filter or join behind the fences of the tables that they are about.
fn push_down_leakproof(rel: &mut Rel, guarded: &BTreeSet<ColId>) {
    let (predicate, inputs) = match rel {
        Rel::Filter { input, predicate } => (predicate, vec![&mut **input]),
        Rel::Join { left, right, on, kind: JoinKind::Inner, .. } => (on, vec![&mut **left, &mut **right]),
        _ => return,
    };
    let made: BTreeSet<ColId> = inputs.iter().flat_map(|input| input.produced_columns()).collect();
    let mut safe = conjuncts(predicate);
    safe.retain(|conjunct| conjunct.is_leakproof() && !has_subquery(conjunct));
    let mut open = inputs;
    while let Some(rel) = open.pop() {
        let own = as_policy_fence(rel, guarded).map(|(columns, _)| columns);
        match (rel, own) {
            (Rel::Limit { input, .. }, Some(own)) => {
                let Rel::Filter { predicate: policy, .. } = &mut **input else { continue };
                let is_about_table = |conjunct: &&&Expr| {
                    let read = columns_of(conjunct);
                    !read.is_disjoint(&own) && read.iter().all(|id| own.contains(id) || !made.contains(id))
                };
                let copies = safe.iter().filter(is_about_table).map(|conjunct| Expr::clone(conjunct));
                *policy = Expr::and(std::iter::once(policy.clone()).chain(copies).collect());
            }
            (
                Rel::Filter { input, .. }
                | Rel::Extend { input, .. }
                | Rel::Lock { input, .. }
                | Rel::Sort { input, .. },
                _,
            ) => open.push(input),
            (Rel::Join { left, right, kind: JoinKind::Inner, .. }, _) => open.extend([&mut **left, &mut **right]),
            (Rel::Join { left, kind: JoinKind::Left, .. }, _) => open.push(left),
            _ => {}
        }
    }
}

//! The barrier between the policies of a table and the conditions of a statement.
//!
//! A condition is leakproof if it can neither fail nor have an effect, whatever the row holds: plain comparisons. Only
//! those may see a row before the policies have checked it. Each table starts behind a fence, through which the
//! optimizer moves only those.
//!
//! ```text
//!   WHERE id = $1              the fence is removed: the optimizer can use all indexes and joins
//!   WHERE id = $1 AND f(a)     the fence stays, and `f(a)` above it
//! ```
//! A policy with a subquery, a routine or an effect is not evaluated in the scan, so its fence always stays.

use crate::plan::Expr;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::bound::BoundPlan;
use crate::plan::logical::{ColId, Query, Rel, columns_of};
use crate::plan::walk::{queries_mut, rels_mut};
use quorate_types::error::Result;
use std::collections::BTreeSet;

/// Removes the fences of the `guarded` tables where that is safe, and marks the others for the optimizer.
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
        let Some((columns, policy)) = as_policy_fence(rel, guarded) else { return };
        let stays = exposure.may_leak_any(&columns) || !runs_in_scan(policy);
        let Rel::Limit { input: filter, .. } = rel else { return };
        if !stays {
            *rel = Rel::clone(filter);
        } else if let Rel::Filter { input, .. } = &mut **filter
            && let Rel::Table { has_policy_fence, .. } = &mut **input
        {
            *has_policy_fence = true;
        }
    })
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

//! Computed columns of a view, or of a subquery in FROM, stand between its tables and the join around it. They move above the
//! join if they are copies, or if no condition of the join reads them.

use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Col, ColId, Rel, collect_columns, renumber};
use crate::plan::{Expr, JoinKind};
use quorate_types::stack::recurse_metered;
use std::collections::{BTreeMap, BTreeSet};

type ComputedColumnLayer = Vec<(Col, Expr)>;

/// Pulls the computed columns out of the joins of `rel`, the lowest first. Conditions on copies then read the
/// originals.
pub(super) fn pull_up_computed_columns(rel: &mut Rel, conjuncts: &mut [Expr]) -> Vec<ComputedColumnLayer> {
    let mut read = BTreeSet::new();
    conjuncts.iter().for_each(|conjunct| collect_columns(conjunct, &mut read));
    let mut layers = Vec::new();
    take(rel, &mut read, false, &mut layers);
    let mut originals: BTreeMap<ColId, ColId> = BTreeMap::new();
    for (col, expr) in layers.iter().flatten() {
        if let Expr::Column { slot, .. } = expr {
            originals.insert(col.id, originals.get(slot).copied().unwrap_or(*slot));
        }
    }
    if !originals.is_empty() {
        let original = |id| originals.get(&id).copied().unwrap_or(id);
        rel.renumber(&original);
        conjuncts.iter_mut().for_each(|conjunct| renumber(conjunct, &original));
    }
    layers
}

/// `read` has the columns of the conditions above. Where an outer join may make them NULL, only copies stay the same.
fn take(rel: &mut Rel, read: &mut BTreeSet<ColId>, is_nullable: bool, layers: &mut Vec<ComputedColumnLayer>) {
    recurse_metered(|| match rel {
        Rel::Filter { input, predicate } => {
            collect_columns(predicate, read);
            take(input, read, is_nullable, layers);
        }
        Rel::Join { left, right, kind, on, lateral: false } if !is_nullable && *kind != JoinKind::Full => {
            collect_columns(on, read);
            take(left, read, *kind == JoinKind::Right, layers);
            if !matches!(kind, JoinKind::Semi | JoinKind::Anti) {
                take(right, read, *kind == JoinKind::Left, layers);
            }
        }
        Rel::Extend { input, columns } if is_worth_pulling_up(input) => {
            let moves = |(col, expr): &(Col, Expr)| match expr {
                Expr::Column { slot, ty } => {
                    (*ty == col.ty || !read.contains(&col.id)) && input.has_visible_column(*slot)
                }
                _ => !is_nullable && !read.contains(&col.id) && !expr.has_effects() && !has_subquery(expr),
            };
            if !columns.iter().all(moves) {
                return;
            }
            for (col, expr) in columns.iter() {
                if read.contains(&col.id) {
                    collect_columns(expr, read);
                }
            }
            take(input, read, is_nullable, layers);
            layers.push(std::mem::take(columns));
            *rel = std::mem::replace(&mut **input, Rel::Values { rows: Vec::new(), columns: Vec::new() });
        }
        _ => {}
    });
}

/// Whether the join gains from seeing the relation itself.
fn is_worth_pulling_up(rel: &Rel) -> bool {
    match rel {
        Rel::Filter { input, .. } | Rel::Extend { input, .. } => recurse_metered(|| is_worth_pulling_up(input)),
        other => matches!(other, Rel::Table { .. } | Rel::Join { lateral: false, .. }),
    }
}

//! Set-returning functions outside of FROM: where they are allowed, and in which order they multiply the rows.

use crate::binder::Binder;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{Expr, TableFunction};
use quorate_types::error::{Error, Result};
use std::collections::{BTreeMap, BTreeSet};

/// A call with the column that it makes. In a list, calls in the arguments of another come before it.
pub(super) type SetReturningCall = (Col, TableFunction, Vec<Expr>);

impl Binder<'_> {
    /// Whether one of `exprs` reads the value of a call in the current query.
    pub(in crate::binder) fn any_reads_srf(&self, exprs: &[Expr]) -> bool {
        let sets = self.levels.last().and_then(|level| level.sets.as_deref()).unwrap_or_default();
        exprs.iter().any(|expr| reads_srf(expr, sets))
    }

    /// Refuses calls under CASE and COALESCE, which could not keep them from multiplying the rows.
    pub(in crate::binder) fn refuse_conditional_srfs<'e>(
        &self,
        sets: &[SetReturningCall],
        mut exprs: impl Iterator<Item = &'e Expr>,
    ) -> Result<()> {
        let mut is_guarded =
            |part: &Expr| matches!(part, Expr::Case { .. } | Expr::Coalesce { .. }) && reads_srf(part, sets);
        if !sets.is_empty() && exprs.any(|expr| expr.any(&mut is_guarded)) {
            let hint = "You might be able to move the set-returning function into a LATERAL FROM item.";
            return Err(Error::unsupported("set-returning functions are not allowed in CASE or COALESCE", hint));
        }
        Ok(())
    }
}

/// Whether an expression reads the value of one of the calls.
pub(super) fn reads_srf(expr: &Expr, sets: &[SetReturningCall]) -> bool {
    !sets.is_empty() && {
        let read = columns_of(expr);
        sets.iter().any(|(col, _, _)| read.contains(&col.id))
    }
}

/// Takes the calls that `exprs` need out of `sets`.
pub(super) fn take_needed_srfs<'e>(
    sets: &mut Vec<SetReturningCall>,
    exprs: impl Iterator<Item = &'e Expr>,
) -> Vec<SetReturningCall> {
    if sets.is_empty() {
        return Vec::new();
    }
    let mut needed: BTreeSet<ColId> = exprs.flat_map(columns_of).collect();
    for (col, _, args) in sets.iter().rev() {
        if needed.contains(&col.id) {
            needed.extend(args.iter().flat_map(columns_of));
        }
    }
    sets.extract_if(.., |(col, _, _)| needed.contains(&col.id)).collect()
}

/// The rows multiplied by the calls. Those of one depth of nesting run side by side.
pub(in crate::binder) fn apply_srfs(rel: Rel, sets: Vec<SetReturningCall>) -> Rel {
    let mut depths: BTreeMap<ColId, usize> = BTreeMap::new();
    let mut layers: BTreeMap<usize, Vec<SetReturningCall>> = BTreeMap::new();
    for call in sets {
        let inner = call.2.iter().flat_map(columns_of).filter_map(|id| depths.get(&id).copied()).max();
        let depth = inner.map_or(0, |depth| depth + 1);
        depths.insert(call.0.id, depth);
        layers.entry(depth).or_default().push(call);
    }
    layers.into_values().fold(rel, |input, functions| Rel::ExtendSet { input: Box::new(input), functions })
}

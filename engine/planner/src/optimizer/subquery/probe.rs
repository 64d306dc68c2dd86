//! Hash probes: lets a correlated subquery look rows up by key in a relation that has no index for it.
//!
//! ```text
//!   SELECT (SELECT max(y) FROM b WHERE b.x = a.x AND b.z > a.z) FROM a
//!
//!   SubPlan per row            as it is written, b would be read for each row of a;
//!     ->  Scan a               instead it is read once, and then asked by x
//!     ->  Aggregate
//!           ->  Filter (z > a.z)
//!                 ->  Hash Probe (x = a.x)
//!                       ->  Scan b
//! ```
//! The subquery stays what it is, so NULLs, duplicates and errors come out as written. Where an index serves the equality, it
//! is used instead.

use crate::optimizer::build::{BuiltNode, Planner, placeholder_node};
use crate::optimizer::join::equi_join_sides;
use crate::optimizer::scan::access::AccessPath;
use crate::plan::logical::{ColId, columns_of};
use crate::plan::{Expr, Node, NodeKind, Scan};
use quorate_types::error::Result;
use std::collections::BTreeSet;

/// The share of rows that have the wanted keys, without statistics.
const DEFAULT_SELECTIVITY: f64 = 0.001;

impl Planner {
    /// Columns of all rows outside.
    fn outer_row_columns(&self) -> BTreeSet<ColId> {
        self.outer.iter().flatten().copied().collect()
    }

    /// Takes the conditions that depend on rows outside out of those of a scan, if a probe can serve one of them and the
    /// path serves none. Returns those that stay, and those that were taken.
    pub(in crate::optimizer) fn split_correlated_conditions(
        &self,
        path: &mut AccessPath,
        conjuncts: Vec<Expr>,
    ) -> (Vec<Expr>, Vec<Expr>) {
        let outside = self.outer_row_columns();
        let depends = |conjunct: &Expr| !columns_of(conjunct).is_disjoint(&outside);
        let is_equality = |conjunct: &Expr| {
            let inside = columns_of(conjunct).difference(&outside).copied().collect();
            equi_join_sides(conjunct, &inside, &outside).is_some() && !conjunct.is_volatile()
        };
        if path.used.iter().any(|at| depends(&conjuncts[*at])) || !conjuncts.iter().any(is_equality) {
            return (conjuncts, Vec::new());
        }
        let (mut kept, mut taken, mut used) = (Vec::new(), Vec::new(), Vec::new());
        for (at, conjunct) in conjuncts.into_iter().enumerate() {
            if depends(&conjunct) {
                taken.push(conjunct);
                continue;
            }
            if path.used.contains(&at) {
                used.push(kept.len());
            }
            kept.push(conjunct);
        }
        path.used = used;
        let inside = taken.iter().flat_map(columns_of).filter(|id| !outside.contains(id)).collect();
        path.passing = (path.passing / self.estimator.selectivity(&taken, &inside)).min(path.rows);
        (kept, taken)
    }

    /// Serves equalities with values from outside by a probe, if the rows themselves depend on nothing outside. Returns the
    /// other conditions.
    pub(in crate::optimizer) fn add_hash_probe(
        &self,
        built: &mut BuiltNode,
        conjuncts: Vec<Expr>,
    ) -> Result<Vec<Expr>> {
        if !self.options.optimizer || self.outer.is_empty() || !is_invariant_across_runs(&built.node) {
            return Ok(conjuncts);
        }
        let (inside, outside) = (built.layout.iter().copied().collect(), self.outer_row_columns());
        let (mut keys, mut values, mut rest) = (Vec::new(), Vec::new(), Vec::new());
        let mut found: Option<f64> = None;
        for conjunct in conjuncts {
            match equi_join_sides(&conjunct, &inside, &outside).filter(|_| !conjunct.is_volatile()) {
                Some((key, value)) => {
                    if self.estimator.has_column_statistics(&key) {
                        found = Some(found.unwrap_or(1.0) * self.estimator.selectivity([&conjunct], &inside));
                    }
                    keys.push(self.resolve_slots(key, &built.layout)?);
                    values.push(self.resolve_slots(value, &[])?);
                }
                None => rest.push(conjunct),
            }
        }
        if !keys.is_empty() {
            let input = std::mem::replace(&mut built.node, placeholder_node());
            let (types, rows) = (input.types.clone(), (input.rows * found.unwrap_or(DEFAULT_SELECTIVITY)).max(1.0));
            built.node = Node { kind: NodeKind::Probe { input: Box::new(input), keys, values }, types, rows };
        }
        Ok(rest)
    }
}

/// Whether a relation has the same rows each time that a subquery reads it, and reading them has no effect.
pub(in crate::optimizer) fn is_invariant_across_runs(node: &Node) -> bool {
    let fixed = is_invariant_expr;
    match &node.kind {
        NodeKind::Scan(scan) if scan.nearest.is_some() => false,
        NodeKind::Scan(scan) => scan.lock.is_none() && scan.limit.is_none() && exprs_of(scan).all(fixed),
        NodeKind::VirtualScan { keys, .. } => keys.iter().flat_map(|(_, values)| values).all(fixed),
        NodeKind::CteScan { .. } => true,
        NodeKind::Filter { input, predicate } => fixed(predicate) && is_invariant_across_runs(input),
        NodeKind::Project { input, exprs } => exprs.iter().all(fixed) && is_invariant_across_runs(input),
        _ => false,
    }
}

pub(in crate::optimizer) fn is_invariant_expr(expr: &Expr) -> bool {
    !expr.is_volatile() && !expr.any(&mut |part| matches!(part, Expr::Outer { .. }))
}

fn exprs_of(scan: &Scan) -> impl Iterator<Item = &Expr> {
    let bounds = scan.spans.iter().flat_map(|span| span.lower.value().into_iter().chain(span.upper.value()));
    scan.spans.iter().flat_map(|span| &span.equal).chain(bounds).chain(&scan.filter)
}

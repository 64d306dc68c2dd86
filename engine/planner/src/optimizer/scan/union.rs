//! An OR whose alternatives are served by different indexes: one scan for each, which leaves out the rows of those before it.
//!
//! ```text
//!   WHERE email = $1 OR phone = $2      Append
//!                                         ->  Index Scan (email = $1)
//!                                         ->  Index Scan (phone = $2), Filter: (email = $1) IS NOT TRUE
//! ```

use super::access::{self, AccessPath, ScanOrder};
use super::{TableAccess, TableSource};
use crate::optimizer::build::{BuiltNode, Planner, Requirements, leaf_node};
use crate::optimizer::rewrite::conjuncts_of;
use crate::plan::choices::OptimizerRule;
use crate::plan::cost;
use crate::plan::logical::{Col, ColId, columns_of};
use crate::plan::{Expr, NodeKind};
use quorate_types::error::Result;
use quorate_types::meter;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// Each scan tests all alternatives before its own.
const MAX_UNION_SCANS: usize = 16;
/// Each OR that is tried is planned with all other conditions.
const MAX_ORS_TRIED: usize = 8;

/// The path and the conditions of each scan of a union, and the cost of the rows that are wanted.
pub(in crate::optimizer) struct IndexUnion {
    pub scans: Vec<(AccessPath, Vec<Expr>)>,
    pub cost: f64,
}

impl Planner {
    /// The union for one of the conjuncts, if it is cheaper than the `best` single path.
    pub(super) fn index_union(
        &mut self,
        source: &TableSource,
        conjuncts: &[Expr],
        best: &AccessPath,
        want: &Requirements,
    ) -> Result<Option<BuiltNode>> {
        if best.is_point {
            return Ok(None);
        }
        let open = (0..conjuncts.len()).filter(|at| !best.used.contains(at));
        let cheapest = self.cheapest_index_union(source, conjuncts, open, want);
        let Some(IndexUnion { scans, .. }) = cheapest.filter(|union| union.cost < best.cost) else { return Ok(None) };
        self.record_rule_fired(OptimizerRule::IndexUnion);
        let columns: Vec<Col> = source.columns.iter().filter(|col| want.columns.contains(&col.id)).cloned().collect();
        let mut inputs = Vec::with_capacity(scans.len());
        for (path, conjuncts) in scans {
            let access = TableAccess { source: source.clone(), path, conjuncts };
            let built = self.scan(access, &want.columns, None, &Requirements::default(), &[])?;
            inputs.push(self.project_to(built, &columns)?.node);
        }
        let rows = inputs.iter().map(|input| input.rows).sum();
        Ok(Some(leaf_node(NodeKind::Append { inputs, selector: None }, &columns, rows)))
    }

    /// The cheapest union for one of the conjuncts at the indexes `open`.
    pub(in crate::optimizer) fn cheapest_index_union(
        &self,
        source: &TableSource,
        conjuncts: &[Expr],
        open: impl Iterator<Item = usize>,
        want: &Requirements,
    ) -> Option<IndexUnion> {
        let mut open = open.filter(|at| matches!(conjuncts[*at], Expr::Or(_))).take(MAX_ORS_TRIED).peekable();
        if open.peek().is_none() || !self.allows(OptimizerRule::IndexUnion) || conjuncts.iter().any(Expr::is_volatile) {
            return None;
        }
        let priced = |scans: Vec<(AccessPath, Vec<Expr>)>| {
            let whole: f64 = scans.iter().map(|(path, _)| path.whole).sum();
            let rows: f64 = scans.iter().map(|(path, _)| path.passing).sum();
            let cost = match (want.order.is_empty(), self.expected_rows_read(want)) {
                (true, first) => whole * first.map_or(1.0, |first| (first / rows).min(1.0)),
                (false, first) => whole + cost::sort_cost(rows, first),
            };
            IndexUnion { scans, cost }
        };
        let unions = open.filter_map(|at| {
            meter::with_temporary_memory(|| self.scans_for_alternatives(source, conjuncts, at, &want.columns))
        });
        unions.map(priced).min_by(|one, other| one.cost.total_cmp(&other.cost))
    }

    /// The paths and conditions of the scans for the OR at index `at`, if an index serves each alternative.
    fn scans_for_alternatives(
        &self,
        source: &TableSource,
        conjuncts: &[Expr],
        at: usize,
        needed: &BTreeSet<ColId>,
    ) -> Option<Vec<(AccessPath, Vec<Expr>)>> {
        let Expr::Or(alternatives) = &conjuncts[at] else { return None };
        let alternatives = match alternatives.len() {
            ..=MAX_UNION_SCANS => Cow::Borrowed(alternatives),
            _ => Cow::Owned(group_by_columns(alternatives)?),
        };
        let (local, order) = (source.ids(), ScanOrder::new());
        let mut shared = [&conjuncts[..at], &conjuncts[at + 1..]].concat();
        let mut scans = Vec::with_capacity(alternatives.len());
        for alternative in alternatives.iter() {
            let terms = conjuncts_of(alternative.clone());
            let own = [terms.as_slice(), shared.as_slice()].concat();
            let path = access::choose_access_path(&self.scan_requirements(source, &own, &local, needed, &order));
            // An earlier alternative may be there to keep a later one from failing.
            let is_safe = terms.iter().enumerate().all(|(at, term)| path.used.contains(&at) || term.cannot_fail());
            if !is_safe || path.is_full_scan() {
                return None;
            }
            scans.push((path, own));
            shared.push(Expr::IsTruth { input: Box::new(alternative.clone()), value: Some(true), negated: true });
        }
        Some(scans)
    }
}

/// The alternatives of a long OR, with those over the same columns as one; `None` if they are still too many. This
/// changes their order, so none may rely on another to keep it from failing.
fn group_by_columns(alternatives: &[Expr]) -> Option<Vec<Expr>> {
    let mut groups: BTreeMap<BTreeSet<ColId>, Vec<Expr>> = BTreeMap::new();
    for alternative in alternatives {
        groups.entry(columns_of(alternative)).or_default().push(alternative.clone());
        if groups.len() > MAX_UNION_SCANS || !alternative.cannot_fail() {
            return None;
        }
    }
    let joined = |mut group: Vec<Expr>| if group.len() == 1 { group.remove(0) } else { Expr::Or(group) };
    (groups.len() > 1).then(|| groups.into_values().map(joined).collect())
}

//! Plans the scans of tables. This file turns the chosen access path, with its spans and filter, into a node.
//!
//! ```text
//!   access.rs      which index, spans and direction     computed.rs       partial indexes and expression keys
//!   keyset.rs      several ranges of one index          union.rs          one index for each alternative of an OR
//!   skip.rs        jumps from group to group            search.rs         inverted indexes
//!   partition.rs   partitioned tables                   prune.rs          which partitions can hold a row
//!   order.rs       the order in which rows come         indexable.rs      the conditions that an index serves
//!   nearest.rs     vector indexes                       virtual_scan.rs   system tables
//!   nearest_page.rs   OFFSET over a vector index
//! ```

pub(super) mod access;
pub(super) mod computed;
mod indexable;
mod keyset;
pub(super) mod nearest;
pub(super) mod nearest_page;
mod order;
mod partition;
mod prune;
pub(super) mod search;
mod skip;
mod union;
mod virtual_scan;

use super::build::{BuiltNode, Planner, Requirements, ScanSaving};
use crate::catalog::Table;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::cost;
use crate::plan::logical::{Col, ColId, columns_of};
use crate::plan::{Expr, IndexSpan, LockSpec, Node, NodeKind, Scan, SpanBound};
use access::{AccessPath, ScanOrder, ScanRequirements};
use quorate_base::LockWait;
use quorate_types::error::Result;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A table as the query refers to it.
#[derive(Clone)]
pub(super) struct TableSource {
    pub(super) table: Arc<Table>,
    pub(super) columns: Vec<Col>,
    pub(super) alias: String,
    pub(super) lock: Option<LockSpec>,
    pub(super) computed: computed::TableExpressionIndexes,
    pub(super) profile: super::estimate::TableProfile,
}

impl TableSource {
    /// The ids of its columns.
    pub(super) fn ids(&self) -> BTreeSet<ColId> {
        self.columns.iter().map(|col| col.id).collect()
    }
}

/// A table, the conditions on it, and the path that was chosen for them.
pub(super) struct TableAccess {
    pub source: TableSource,
    pub path: AccessPath,
    pub conjuncts: Vec<Expr>,
}

impl Planner {
    pub(super) fn plan_table_scan(
        &mut self,
        source: TableSource,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        if source.table.partitioning.is_some() {
            return self.plan_partitioned_scan(source, conjuncts, want);
        }
        let conjuncts = self.lift_uncorrelated(conjuncts)?;
        let conjuncts = source.computed.decide_optional_filters(conjuncts, &self.estimator);
        let TableSource { table, columns, .. } = &source;
        let holds = |conjunct: &Expr| !is_known_not_null(conjunct, table, columns);
        let is_limited = want.limit.is_some() || source.lock.is_some() && want.expected.is_some();
        // A scan filters whole pages, but a call with effects must not reach the rows beyond a limit.
        let is_later = |conjunct: &Expr| has_subquery(conjunct) || is_limited && conjunct.is_volatile();
        let (later, own): (Vec<Expr>, Vec<Expr>) = conjuncts.into_iter().filter(holds).partition(is_later);
        let needed = Requirements::columns(want.columns.clone()).with_columns_of(&later).columns;
        let local = source.ids();
        // Conditions that read no row are evaluated once, before the first row: `WHERE 1 = 0` reads nothing.
        let (mut own, once): (Vec<Expr>, Vec<Expr>) =
            own.into_iter().partition(|conjunct| !columns_of(conjunct).is_disjoint(&local) || conjunct.is_volatile());
        self.indexes.wants_values |= self.nearest_needs_parameter_values(&source, &want.order);
        let first = match self.expected_rows_read(want) {
            _ if want.saving == ScanSaving::SkipScan && later.len() + once.len() > 0 => None,
            first => first.map(|first| first / cost::DEFAULT_FILTER_SELECTIVITY.powi(later.len() as i32)),
        };
        let skipped = if later.is_empty() && source.lock.is_none() { want.skipped } else { 0.0 };
        let wish = ScanRequirements {
            first,
            skipped,
            saving: want.saving,
            ..self.scan_requirements(&source, &own, &local, &needed, &want.order)
        };
        if let Some(chosen) = self.choose_nearest(&wish) {
            let built = self.nearest_scan((source, own), chosen, &needed, &want.order)?;
            let built = self.filter_with_requirements(built, later, want)?;
            return self.filter(built, once);
        }
        if let Some(searched) = search::choose_inverted_path(&wish) {
            let limit = want.limit.clone().filter(|_| later.is_empty());
            let built = self.build_inverted_scan((source, own), searched, &needed, limit, want)?;
            let built = self.filter_with_requirements(built, later, want)?;
            return self.filter(built, once);
        }
        let mut path = access::choose_access_path(&wish);
        let below = Requirements { order: want.order.clone(), expected: first, ..Requirements::columns(needed) };
        if let Some(built) = self.index_union(&source, &own, &path, &below)? {
            let built = self.filter_with_requirements(built, later, want)?;
            return self.filter(built, once);
        }
        // For a single row, the scan's own filter is cheaper than a separate gate.
        let once = if path.is_point {
            own.extend(once);
            Vec::new()
        } else {
            once
        };
        let (own, mut apart) = self.split_correlated_conditions(&mut path, own);
        apart.extend(later);
        let needed = Requirements::columns(want.columns.clone()).with_columns_of(&apart).columns;
        let limit = if apart.is_empty() { want.limit.clone() } else { None };
        let built = self.scan(TableAccess { source, path, conjuncts: own }, &needed, limit, want, &[])?;
        let built = self.filter_with_requirements(built, apart, want)?;
        self.filter(built, once)
    }

    /// The requirements for reading all rows of a table that satisfy the conjuncts.
    pub(super) fn scan_requirements<'a>(
        &'a self,
        source: &'a TableSource,
        conjuncts: &'a [Expr],
        local: &'a BTreeSet<ColId>,
        needed: &'a BTreeSet<ColId>,
        order: &'a ScanOrder,
    ) -> ScanRequirements<'a> {
        ScanRequirements {
            table: &source.table,
            columns: &source.columns,
            computed: &source.computed,
            conjuncts,
            local,
            needed,
            order,
            first: None,
            saving: ScanSaving::OrderPrefix,
            equal_only: false,
            skipped: 0.0,
            profile: &source.profile,
            estimator: &self.estimator,
            rules_off: self.options.rules_off,
            keeps_keys: self.options.may_write || source.lock.is_some(),
            passing: None,
        }
    }

    /// A scan that yields the `needed` columns and those of its own filter; expressions of spans read the row `known` (of a lookup join), or nothing.
    pub(super) fn scan(
        &mut self,
        access: TableAccess,
        needed: &BTreeSet<ColId>,
        limit: Option<Expr>,
        want: &Requirements,
        known: &[ColId],
    ) -> Result<BuiltNode> {
        let TableAccess { source, path, conjuncts } = access;
        let TableSource { table, columns, alias, lock, computed, profile } = source;
        if path.is_keyset {
            self.record_rule_fired(OptimizerRule::Keyset);
        }
        self.indexes.wants_values |= !path.is_point && computed.needs_parameter_values(&table, &columns, &conjuncts);
        let is_secondary = path.index != table.primary.id;
        // SKIP LOCKED depends on no index entry: the row that it locks may be newer than the entry that led there.
        let may_differ = is_secondary && lock.is_some_and(|lock| lock.wait == LockWait::SkipLocked);
        let implied = if may_differ { &[][..] } else { path.used.as_slice() };
        let unused = conjuncts.iter().enumerate().filter(|(at, _)| !implied.contains(at)).map(|(_, conjunct)| conjunct);
        let needed = Requirements::columns(needed.clone()).with_columns_of(unused).columns;
        let places: Vec<usize> = (0..columns.len()).filter(|place| needed.contains(&columns[*place].id)).collect();
        let layout: Vec<ColId> = places.iter().map(|place| columns[*place].id).collect();
        let rest = conjuncts.into_iter().enumerate().filter(|(at, _)| !implied.contains(at));
        let mut filter: Vec<Expr> = rest.map(|(_, conjunct)| conjunct).collect();
        cost::sort_conditions_by_cost(&mut filter);
        let filter = self.resolve_all_slots(filter, &layout)?;
        let mut spans = Vec::with_capacity(path.spans.len());
        for span in path.spans {
            spans.push(IndexSpan {
                any: span.any,
                nulls: span.nulls,
                equal: self.resolve_all_slots(span.equal, known)?,
                lower: self.resolve_bound_slots(span.lower, known)?,
                upper: self.resolve_bound_slots(span.upper, known)?,
            });
        }
        let ordered = access::common_prefix_length(&path.order, &want.order) > 0;
        let limit = if access::satisfies_order(&path.order, &want.order) { limit } else { None };
        let rows = path.passing.max(1.0);
        let types = places.iter().map(|place| columns[*place].ty.clone()).collect();
        let shown = (alias != table.name).then_some(alias);
        let scan = Scan {
            index: path.index,
            spans,
            columns: places,
            filter: (!filter.is_empty()).then(|| Expr::and(filter)),
            reverse: path.reverse,
            ordered,
            limit,
            fetch: path.fetch,
            lock: None,
            lock_above: lock,
            is_point: path.is_point,
            alias: shown,
            skip: None,
            search: None,
            nearest: None,
            cost: path.whole - path.cache_saving,
            table_rows: profile.statistics.map(|_| profile.rows),
            table,
        };
        Ok(BuiltNode { node: Node { kind: NodeKind::Scan(Box::new(scan)), types, rows }, layout, order: path.order })
    }

    fn resolve_bound_slots(&self, bound: SpanBound, known: &[ColId]) -> Result<SpanBound> {
        Ok(match bound {
            SpanBound::Unbounded => SpanBound::Unbounded,
            SpanBound::Inclusive(expr) => SpanBound::Inclusive(self.resolve_slots(expr, known)?),
            SpanBound::Exclusive(expr) => SpanBound::Exclusive(self.resolve_slots(expr, known)?),
        })
    }
}

/// `x IS NOT NULL` of a column that is declared so.
pub(super) fn is_known_not_null(conjunct: &Expr, table: &Table, columns: &[Col]) -> bool {
    let Expr::IsNull { input, negated: true } = conjunct else { return false };
    let Expr::Column { slot, ty } = &**input else { return false };
    // For a row, the test applies to each field.
    !ty.is_row() && columns.iter().position(|col| col.id == *slot).is_some_and(|place| !table.columns[place].nullable)
}

/// The scan with its values in the wanted order, if it [can](crate::plan::Scan::with_reordered_columns) lay them out so.
pub(super) fn reorder_scan_columns(built: &BuiltNode, wanted: &[ColId]) -> Option<BuiltNode> {
    let NodeKind::Scan(scan) = &built.node.kind else { return None };
    let slots: Vec<usize> =
        wanted.iter().map(|id| built.layout.iter().position(|known| known == id)).collect::<Option<_>>()?;
    let scan = scan.with_reordered_columns(&slots)?;
    let types = slots.iter().map(|slot| built.node.types[*slot].clone()).collect();
    let node = Node { kind: NodeKind::Scan(scan), types, rows: built.node.rows };
    Some(BuiltNode { node, layout: wanted.to_vec(), order: built.order.clone() })
}

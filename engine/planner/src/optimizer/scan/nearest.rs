//! Scans that search vector indexes: which sorts they serve, and when that beats measuring all rows.
//!
//! ```text
//!   ORDER BY v <-> $1 LIMIT 10      Sort                       the true order of the rows that were found
//!                                     ->  Limit 10
//!                                           ->  joins and filters, which keep the order of their input
//!                                                 ->  Vector Index Scan
//! ```
//! The sort asks for an order under an id of its own. That order is only roughly right, so nothing else may rely on it.

use super::access::{self, AccessPath, ScanOrder, ScanRequirements};
use super::indexable::key_column;
use super::{TableAccess, TableSource, search};
use crate::catalog::{IndexId, Table};
use crate::optimizer::build::{BuiltNode, Planner, Requirements};
use crate::optimizer::limit::is_under_policy;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::cost;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::nearest::{NearestSearch, VectorDistance, search_breadth_factor};
use crate::plan::{Expr, Function, JoinKind, Node, NodeKind, SortKey};
use quorate_types::error::Result;
use quorate_types::{Type, meter};
use quorate_vector::DistanceMetric;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum nodes of a sort key with the definitions of its columns put in.
const MAX_SORT_KEY_NODES: usize = 256;
/// Cells that a search for ten rows opens.
const CELLS_PER_BASE_SEARCH: f64 = 50.0;
/// The cost of reading a cell, and that of its estimates for each dimension.
const CELL_COST: (f64, f64) = (8_000.0, 25.0);
/// Rows that a search reads for each that it must look at.
const ROWS_READ_PER_CANDIDATE: f64 = 2.0;
/// The cost of a distance for each dimension.
const DISTANCE_COST_PER_DIMENSION: f64 = 0.25;
/// The ratio between the sizes of a scan at which both ways are priced, to find where they cost the same.
const BREAK_EVEN_STEP_RATIO: f64 = 1.25;

/// A sort that a vector index may serve. Its expressions are over column ids.
#[derive(Clone)]
pub(in crate::optimizer) struct NearestSort {
    /// The id of its order.
    id: ColId,
    /// A column of the table.
    column: ColId,
    distance: VectorDistance,
    limit: Expr,
    /// The rows of the first batch: the limit, or with OFFSET the size of the page.
    batch: Expr,
    /// The keys that decide between rows at the same distance.
    further: Vec<SortKey>,
}

impl NearestSort {
    pub(in crate::optimizer) fn has_ties(&self) -> bool {
        !self.further.is_empty()
    }

    /// The columns that its distance reads.
    pub(super) fn columns(&self) -> BTreeSet<ColId> {
        columns_of(&self.distance.key)
    }
}

/// A vector index that is the cheapest way to the first rows of a table.
pub(super) struct VectorPath {
    /// The path of the exact scan, with the price of the search.
    path: AccessPath,
    nearest: NearestSearch,
}

/// The metric of an operator that an index can serve.
fn metric(function: Function) -> Option<DistanceMetric> {
    match function.name() {
        "vector.l2_distance" => Some(DistanceMetric::L2),
        "vector.cosine_distance" => Some(DistanceMetric::Cosine),
        "vector.vector_negative_inner_product" | "vector.halfvec_negative_inner_product" => {
            Some(DistanceMetric::NegativeInnerProduct)
        }
        _ => None,
    }
}

/// Whether the expression is a distance that an index can serve.
pub(in crate::optimizer) fn is_distance(expr: &Expr) -> bool {
    matches!(expr, Expr::Call { function, .. } if metric(function).is_some())
}

/// The tables and computed columns below a sort whose order and values reach it unchanged.
#[derive(Default)]
struct SortInputs<'r> {
    /// The columns of the tables that may have a vector index.
    tables: Vec<&'r [Col]>,
    definitions: BTreeMap<ColId, &'r mut Expr>,
}

impl<'r> SortInputs<'r> {
    fn of(input: &'r mut Rel) -> SortInputs<'r> {
        let (mut below, mut open) = (SortInputs::default(), vec![input]);
        while let Some(rel) = open.pop() {
            meter::spend_or_unwind(1);
            match rel {
                Rel::Table { table, columns, lock: None, .. } if may_have_index(table) => below.tables.push(columns),
                Rel::Extend { input, columns } => {
                    below.definitions.extend(columns.iter_mut().map(|(col, expr)| (col.id, expr)));
                    open.push(input);
                }
                Rel::Filter { input, .. } => open.push(input),
                // Other fences stay closed: a MATERIALIZED query is the usual way to ask for an exact search.
                Rel::Limit { input, limit: None, offset: None, .. } if is_under_policy(input) => open.push(input),
                Rel::Join { left, right, kind, .. } => match kind {
                    JoinKind::Inner => open.extend([&mut **left, &mut **right]),
                    JoinKind::Left | JoinKind::Semi | JoinKind::Anti => open.push(left),
                    JoinKind::Right => open.push(right),
                    JoinKind::Full => {}
                },
                _ => {}
            }
        }
        below
    }
}

fn may_have_index(table: &Table) -> bool {
    table.partitioning.is_some() || table.indexes.iter().any(|index| index.method.is_vector())
}

impl Planner {
    /// The order to ask of `input` if the first key is a distance that a vector index of one of its tables may serve.
    pub(in crate::optimizer) fn nearest_order(
        &mut self,
        keys: &[SortKey],
        input: &mut Rel,
        limit: &Expr,
        batch: &Expr,
    ) -> Result<Option<ScanOrder>> {
        let first = keys.first().filter(|key| !key.descending && !key.nulls_first && *key.expr.ty() == Type::Float8);
        let Some(first) = first.filter(|_| self.allows(OptimizerRule::VectorIndex) && self.options.index_scans) else {
            return Ok(None);
        };
        let SortInputs { tables, mut definitions } = SortInputs::of(input);
        let tables: Vec<BTreeSet<ColId>> = tables.iter().map(|it| it.iter().map(|col| col.id).collect()).collect();
        if tables.is_empty() {
            return Ok(None);
        }
        let Some(Expr::Call { function, args, .. }) = self.inline_definitions(first.expr.clone(), &mut definitions)?
        else {
            return Ok(None);
        };
        let ([one, other], Some(_)) = (args.as_slice(), metric(function)) else { return Ok(None) };
        let made = input.produced_columns();
        let found = [(one, other), (other, one)].into_iter().find_map(|(key, query)| {
            let read = columns_of(key);
            let fits = tables.iter().any(|columns| read.is_subset(columns)) && columns_of(query).is_disjoint(&made);
            let distance = || VectorDistance { function, key: key.clone(), query: query.clone() };
            read.first().filter(|_| fits).map(|column| (*column, distance()))
        });
        let Some((column, distance)) = found else { return Ok(None) };
        let id = self.new_col();
        let (limit, batch) = (limit.clone(), batch.clone());
        self.nearest_sorts.push(NearestSort { id, column, distance, limit, batch, further: keys[1..].to_vec() });
        Ok(Some(vec![(id, false)]))
    }

    /// The expression with definitions in the place of computed columns, and init plans in that of subqueries. `None` if it
    /// cannot be evaluated a second time.
    fn inline_definitions(
        &mut self,
        mut expr: Expr,
        definitions: &mut BTreeMap<ColId, &mut Expr>,
    ) -> Result<Option<Expr>> {
        for _ in 0..MAX_SORT_KEY_NODES {
            if expr.is_volatile() || has_subquery(&expr) || !expr.has_at_most_nodes(MAX_SORT_KEY_NODES) {
                break;
            }
            let Some(id) = columns_of(&expr).into_iter().find(|id| definitions.contains_key(id)) else {
                return Ok(Some(expr));
            };
            let Some(definition) = definitions.get_mut(&id).filter(|it| it.has_at_most_nodes(MAX_SORT_KEY_NODES))
            else {
                break;
            };
            if has_subquery(definition) {
                **definition = self.lift_uncorrelated(vec![Expr::clone(definition)])?.remove(0);
            }
            expr.transform(&mut |part| {
                if matches!(part, Expr::Column { slot, .. } if *slot == id) {
                    *part = Expr::clone(definition);
                }
            });
        }
        Ok(None)
    }

    /// The sort that asks for `order`, if that is the order of a vector index.
    pub(in crate::optimizer) fn nearest_sort(&self, order: &ScanOrder) -> Option<&NearestSort> {
        let [(id, _)] = order.as_slice() else { return None };
        self.nearest_sorts.iter().find(|sort| sort.id == *id)
    }

    /// Whether the rows of a relation with these columns can have the order of a vector index that `order` asks for.
    pub(in crate::optimizer) fn can_provide_nearest_order(
        &self,
        order: &ScanOrder,
        has: impl Fn(ColId) -> bool,
    ) -> bool {
        self.nearest_sort(order).is_some_and(|sort| has(sort.column))
    }

    /// The first rows of `built`, if it has the order of a vector index. `distance` is the first key of the sort.
    pub(in crate::optimizer) fn limit_nearest_rows(
        &self,
        built: BuiltNode,
        order: &ScanOrder,
        distance: &Expr,
    ) -> Result<BuiltNode> {
        let Some(sort) = self.nearest_sort(order).filter(|_| access::satisfies_order(&built.order, order)) else {
            return Ok(built);
        };
        let mut ties = Vec::new();
        if sort.has_ties() {
            let expr = self.resolve_slots(distance.clone(), &built.layout)?;
            ties.push(SortKey { expr, descending: false, nulls_first: false });
        }
        let BuiltNode { node, layout, order } = built;
        let (types, rows) = (node.types.clone(), self.estimator.limit_rows(&sort.limit).min(node.rows));
        let kind = NodeKind::Limit { input: Box::new(node), limit: Some(sort.limit.clone()), offset: None, ties };
        Ok(BuiltNode { node: Node { kind, types, rows }, layout, order })
    }

    /// The key by which the searches of several partitions are merged, over the slots of `layout`.
    pub(super) fn distance_key(&self, sort: &NearestSort, layout: &[ColId]) -> Result<SortKey> {
        Ok(SortKey { expr: self.resolve_slots(sort.distance.expr(), layout)?, descending: false, nulls_first: false })
    }

    /// Sorts the rows of a partition that is not searched, so that they can be merged with those of the others.
    pub(super) fn sort_by_distance(
        &self,
        built: BuiltNode,
        sort: &NearestSort,
        order: &ScanOrder,
    ) -> Result<BuiltNode> {
        if access::satisfies_order(&built.order, order) {
            return Ok(built);
        }
        let BuiltNode { node, layout, .. } = built;
        let mut keys = vec![self.distance_key(sort, &layout)?];
        // Without the further keys, any row at the distance of the last one may be among the first.
        let is_known = |key: &SortKey| {
            key.expr.is_repeatable()
                && !has_subquery(&key.expr)
                && columns_of(&key.expr).iter().all(|id| layout.contains(id))
        };
        let limit = sort.further.iter().all(is_known).then(|| sort.limit.clone());
        for key in sort.further.iter().filter(|_| limit.is_some()) {
            keys.push(SortKey { expr: self.resolve_slots(key.expr.clone(), &layout)?, ..*key });
        }
        let (types, rows) = (node.types.clone(), node.rows);
        let kind = NodeKind::Sort { input: Box::new(node), keys, presorted: 0, limit };
        Ok(BuiltNode { node: Node { kind, types, rows }, layout, order: order.clone() })
    }

    /// `None` if no vector index gives the wanted order, or an exact scan is cheaper.
    pub(super) fn choose_nearest(&self, wish: &ScanRequirements<'_>) -> Option<VectorPath> {
        let (sort, first) = (self.nearest_sort(wish.order)?, wish.first?);
        // The exact scan may test rows that the search has rejected.
        if wish.conjuncts.iter().any(Expr::is_volatile) {
            return None;
        }
        let (index, dimensions, indexed) = best_vector_index(wish, &sort.distance)?;
        self.estimator.chooses.set(true);
        // A search of few rows stays exact in a transaction that may write, whatever its read set costs.
        let unordered = ScanOrder::new();
        let whole = ScanRequirements { order: &unordered, first: None, skipped: 0.0, keeps_keys: false, ..*wish };
        let path = access::choose_access_path(&whole);
        let searched = search::choose_inverted_path(&whole);
        let exact = searched.as_ref().map_or(&path, |searched| &searched.path);
        let is_narrowed = searched.is_some() || !path.is_full_scan();
        // Without statistics, as elsewhere, an index that serves a condition wins.
        if path.is_point || is_narrowed && wish.profile.statistics.is_none() {
            return None;
        }
        let share_of = |passing: f64| (passing / (wish.profile.rows * indexed)).clamp(1e-9, 1.0);
        let price_of = |passing: f64| {
            let looked_at = first / share_of(passing);
            let cells = CELLS_PER_BASE_SEARCH
                * search_breadth_factor(looked_at)
                * (CELL_COST.0 + CELL_COST.1 * dimensions as f64);
            cells + ROWS_READ_PER_CANDIDATE * looked_at * wish.profile.scan_costs().key
        };
        let price = if is_narrowed || self.options.sequential_scans { price_of(exact.passing) } else { 0.0 };
        let measuring = exact.passing * DISTANCE_COST_PER_DIMENSION * dimensions as f64
            + cost::sort_cost(exact.passing, Some(first));
        let exact_cost = exact.whole + measuring;
        let fetch = path.index != wish.table.primary.id;
        // Under row security every tenant is estimated as an average one, so the scan decides by a count. The entries of the
        // primary index are whole rows, which are not worth counting if the average tenant is already searched.
        let counts = self.estimator.hides_values() && searched.is_none() && (fetch || price >= exact_cost);
        let exact_below = if counts { break_even_entries(wish, &path, exact_cost, price_of) } else { None };
        if price >= exact_cost && exact_below.is_none() {
            return None;
        }
        let share = share_of(exact.passing * exact_below.map_or(1.0, |entries| (entries / path.rows).max(1.0)));
        let nearest = NearestSearch {
            index,
            distance: sort.distance.clone(),
            wanted: sort.batch.clone(),
            factor: first / self.estimator.limit_rows(&sort.batch),
            has_ties: sort.has_ties(),
            share,
            rows: path.passing,
            exact_cost,
            exact_below: exact_below.map(|entries| entries as usize),
        };
        let whole = price.min(exact_cost);
        Some(VectorPath {
            path: AccessPath { used: Vec::new(), whole, cache_saving: 0.0, fetch, reverse: false, ..path },
            nearest,
        })
    }

    /// Whether the values of the parameters might make the key of the wanted distance that of a vector index.
    pub(super) fn nearest_needs_parameter_values(&self, source: &TableSource, order: &ScanOrder) -> bool {
        let is_open = |key: &Expr| {
            key.any(&mut |part| matches!(part, Expr::Parameter { .. }))
                && source.computed.key_expr_position(key).is_none()
        };
        self.nearest_sort(order).is_some_and(|sort| is_open(&sort.distance.key))
            && source.table.indexes.iter().any(|index| index.method.is_vector() && index.is_computed())
    }

    /// The scan of a vector index, which yields the `needed` columns.
    pub(super) fn nearest_scan(
        &mut self,
        (source, conjuncts): (TableSource, Vec<Expr>),
        VectorPath { path, mut nearest }: VectorPath,
        needed: &BTreeSet<ColId>,
        order: &ScanOrder,
    ) -> Result<BuiltNode> {
        self.record_rule_fired(OptimizerRule::VectorIndex);
        let mut needed = Requirements::columns(needed.clone()).with_columns_of([&nearest.distance.key]).columns;
        // The exact scan knows the rows that the search has returned by their primary keys.
        let key_places = source.table.key_positions(&source.table.primary);
        needed.extend(key_places.iter().map(|place| source.columns[*place].id));
        let mut built =
            self.scan(TableAccess { source, path, conjuncts }, &needed, None, &Requirements::default(), &[])?;
        let VectorDistance { function, key, query } = nearest.distance;
        nearest.distance = VectorDistance {
            function,
            key: self.resolve_slots(key, &built.layout)?,
            query: self.resolve_slots(query, &[])?,
        };
        if let NodeKind::Scan(scan) = &mut built.node.kind {
            scan.nearest = Some(Box::new(nearest));
        }
        Ok(BuiltNode { order: order.clone(), ..built })
    }
}

/// The entries in the spans of `path` from which a search is cheaper than the exact scan; `None` if the spans cannot have so many,
/// or are the whole index. `price_of` gives the price of a search by the rows that pass.
fn break_even_entries(
    wish: &ScanRequirements<'_>,
    path: &AccessPath,
    exact_cost: f64,
    price_of: impl Fn(f64) -> f64,
) -> Option<f64> {
    let index = wish.table.index(path.index)?;
    if path.is_full_scan() || index.unique && path.spans.iter().all(|span| span.equal.len() == index.columns.len()) {
        return None;
    }
    let (each, passes) = ((exact_cost - wish.profile.scan_costs().seek) / path.rows, path.passing / path.rows);
    std::iter::successors(Some(1.0_f64), |entries| Some((entries * BREAK_EVEN_STEP_RATIO).ceil()))
        .take_while(|entries| *entries < wish.profile.rows)
        .find(|entries| price_of(entries * passes) < entries * each)
}

/// The index for a distance that holds the fewest rows besides those of the scan, its dimensions, and its share of the table.
fn best_vector_index(wish: &ScanRequirements<'_>, distance: &VectorDistance) -> Option<(IndexId, usize, f64)> {
    let (place, metric) = (key_column(wish, &distance.key)?, metric(distance.function)?);
    let facts = wish.computed.normalized_conditions(wish.conjuncts);
    let fitting = wish.table.indexes.iter().filter(|index| index.ready && !index.is_stale()).filter_map(|index| {
        let key = index.vector_key().filter(|key| key.metric == metric)?;
        let usable = wish.computed.usable_index(wish.table, index, &facts).filter(|usable| usable.places == [place])?;
        let share = match usable.implied.as_slice() {
            [] => usable.share,
            implied => wish.estimator.selectivity(implied.iter().map(|at| &wish.conjuncts[*at]), wish.local),
        };
        Some((index.id, key.dimensions, share.max(1e-9)))
    });
    fitting.min_by(|one, other| one.2.total_cmp(&other.2))
}

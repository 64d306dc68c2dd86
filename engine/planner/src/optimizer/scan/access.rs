//! How a table is read: which index, which spans of it, in which direction.
//!
//! Of the conditions that serve an index (`indexable`), equalities fix the first key columns, lists of values (IN, OR
//! of equalities, `= ANY (array)`) multiply the spans, and a range bounds the next column, as does the constant
//! beginning of a pattern. Conditions that serve exactly are used up; all others stay as a filter. An OR of such
//! conditions, and a comparison of rows, give spans for each alternative (`keyset`).

use super::computed::{TableExpressionIndexes, UsableIndex};
use super::indexable::{IndexableCondition, as_indexable_condition, find_any, find_equal, find_in, find_null};
use super::keyset::Disjuncts;
use super::order::{provided_order, tie_group_share};
use crate::catalog::{Index, IndexId, Table};
use crate::optimizer::build::ScanSaving;
use crate::optimizer::estimate::{Estimator, TableProfile};
use crate::plan::choices::{OptimizerRule, RuleSet};
use crate::plan::fragment::{FragmentCompiler, is_cached_type};
use crate::plan::logical::{Col, ColId, columns_of};
use crate::plan::{CompareOp, Expr, IndexSpan, SpanBound, cost};
use quorate_types::{Type, Value, meter};
use std::collections::BTreeSet;

/// Maximum spans that IN lists may make.
pub(in crate::optimizer) const MAX_SPANS: usize = 1_000;

/// Spans with fewer rows are not worth a look at the sample.
const MIN_ROWS_FOR_SAMPLING: f64 = 2_000.0;

/// The factor on the rows that a filtered scan reads for its first ones: those that pass may all be at the far end.
const FILTERED_EARLY_STOP_RISK: f64 = 2.0;

/// A required or provided order: column and whether it is descending.
pub(in crate::optimizer) type ScanOrder = Vec<(ColId, bool)>;

/// A way to read a table.
#[derive(Clone, Debug)]
pub(in crate::optimizer) struct AccessPath {
    pub(in crate::optimizer) index: IndexId,
    /// Expressions over columns that are known outside.
    pub(in crate::optimizer) spans: Vec<IndexSpan>,
    /// Indexes of the conditions that the spans imply.
    pub(in crate::optimizer) used: Vec<usize>,
    /// At most one row.
    pub(in crate::optimizer) is_point: bool,
    pub(in crate::optimizer) reverse: bool,
    pub(in crate::optimizer) order: ScanOrder,
    /// The estimated rows in the spans.
    pub(in crate::optimizer) rows: f64,
    /// The estimated rows in the spans that satisfy all conditions.
    pub(in crate::optimizer) passing: f64,
    /// The cost of reading all rows in the spans.
    pub(in crate::optimizer) whole: f64,
    /// The part of `whole` that cached columns are likely to save. Joins and subqueries count on it, but the choice of an index
    /// does not: where the columns are not cached after all, a scan would take over ten times as long as the index.
    pub(super) cache_saving: f64,
    /// The cost of the rows that are wanted, in the order that is wanted.
    pub(in crate::optimizer) cost: f64,
    /// Its spans come from the alternatives of a condition.
    pub(super) is_keyset: bool,
    /// The index lacks columns that are needed.
    pub(in crate::optimizer) fetch: bool,
}

impl AccessPath {
    /// Whether it reads all of its index.
    pub(in crate::optimizer) fn is_full_scan(&self) -> bool {
        self.spans.iter().any(|span| span.equal.is_empty() && span.lower.value().or(span.upper.value()).is_none())
    }
}

/// The requirements on the access to a table.
#[derive(Clone, Copy)]
pub(in crate::optimizer) struct ScanRequirements<'a> {
    pub(in crate::optimizer) table: &'a Table,
    /// The column ids by position.
    pub(in crate::optimizer) columns: &'a [Col],
    pub(in crate::optimizer) computed: &'a TableExpressionIndexes,
    /// The conditions.
    pub(in crate::optimizer) conjuncts: &'a [Expr],
    /// Columns that are known before the scan starts; columns of no relation here count as known as well.
    pub(in crate::optimizer) local: &'a BTreeSet<ColId>,
    /// Columns that are read by anything other than the conditions.
    pub(in crate::optimizer) needed: &'a BTreeSet<ColId>,
    pub(in crate::optimizer) order: &'a ScanOrder,
    /// The number of rows wanted under a LIMIT.
    pub(in crate::optimizer) first: Option<f64>,
    pub(in crate::optimizer) saving: ScanSaving,
    /// Only equalities count (lookup joins).
    pub(in crate::optimizer) equal_only: bool,
    /// How many of the first rows OFFSET drops.
    pub(in crate::optimizer) skipped: f64,
    pub(in crate::optimizer) profile: &'a TableProfile,
    pub(in crate::optimizer) estimator: &'a Estimator,
    pub(in crate::optimizer) rules_off: RuleSet,
    /// The transaction may write, so each row that it reads is a possible conflict.
    pub(in crate::optimizer) keeps_keys: bool,
    /// The rows that satisfy all conditions, if known from the sample.
    pub(in crate::optimizer) passing: Option<f64>,
}

/// The cheapest access path.
pub(in crate::optimizer) fn choose_access_path(wish: &ScanRequirements<'_>) -> AccessPath {
    let best = cheapest_index_path(wish);
    let is_small = wish.profile.rows < MIN_ROWS_FOR_SAMPLING && wish.estimator.chooses.get() && best.is_full_scan();
    if wish.equal_only || best.rows < MIN_ROWS_FOR_SAMPLING && !is_small {
        return best;
    }
    match wish.estimator.sampled_selectivity(wish.table, wish.columns, wish.conjuncts) {
        Some(share) => cheapest_index_path(&ScanRequirements { passing: Some(share * wish.profile.rows), ..*wish }),
        None => best,
    }
}

/// The access path through the primary index.
pub(super) fn primary_path(wish: &ScanRequirements<'_>) -> AccessPath {
    let served: Vec<Option<(usize, IndexableCondition)>> =
        wish.conjuncts.iter().map(|conjunct| as_indexable_condition(wish, conjunct)).collect();
    let primary =
        UsableIndex { places: wish.table.key_positions(&wish.table.primary), implied: Vec::new(), share: 1.0 };
    index_access_path(wish, &wish.table.primary, &primary, &served)
}

pub(in crate::optimizer) fn cheapest_index_path(wish: &ScanRequirements<'_>) -> AccessPath {
    let served: Vec<Option<(usize, IndexableCondition)>> =
        wish.conjuncts.iter().map(|conjunct| as_indexable_condition(wish, conjunct)).collect();
    let facts = wish.computed.normalized_conditions(wish.conjuncts);
    let primary =
        UsableIndex { places: wish.table.key_positions(&wish.table.primary), implied: Vec::new(), share: 1.0 };
    let secondary = wish.table.indexes.iter().filter(|it| it.ready && it.method.is_ordered() && !it.is_stale());
    let secondary = secondary.filter_map(|index| Some((index, wish.computed.usable_index(wish.table, index, &facts)?)));
    let first = index_access_path(wish, &wish.table.primary, &primary, &served);
    if first.is_point {
        return first;
    }
    let mut indexes = vec![(&wish.table.primary, primary)];
    let mut best = first;
    let mut keep = |path: AccessPath| {
        if (!path.is_point, path.cost) < (!best.is_point, best.cost) {
            best = path;
        }
    };
    for (index, usable) in secondary {
        keep(index_access_path(wish, index, &usable, &served));
        indexes.push((index, usable));
    }
    if !wish.equal_only && !wish.rules_off.has(OptimizerRule::Keyset) {
        for at in (0..served.len()).filter(|at| served[*at].is_none()) {
            let Some(alternatives) = Disjuncts::of(wish.conjuncts, at) else { continue };
            let paths = indexes.iter().filter_map(|(index, usable)| keyset_path(wish, index, usable, &alternatives));
            paths.for_each(&mut keep);
        }
    }
    if !best.is_point {
        wish.estimator.scans.set(true);
        wish.estimator.chooses.set(wish.estimator.chooses.get() || indexes.len() > 1);
    }
    best
}

fn index_access_path(
    wish: &ScanRequirements<'_>,
    index: &Index,
    usable: &UsableIndex,
    served: &[Option<(usize, IndexableCondition)>],
) -> AccessPath {
    finish(wish, index, usable, build_index_spans(wish, index, usable, served))
}

/// The spans of all alternatives in one index; `None` unless it serves a term of each.
fn keyset_path(
    wish: &ScanRequirements<'_>,
    index: &Index,
    usable: &UsableIndex,
    alternatives: &Disjuncts,
) -> Option<AccessPath> {
    let usable = UsableIndex { places: usable.places.clone(), implied: Vec::new(), share: usable.share };
    // The terms of each alternative in turn take the first places, and so go before the other conditions.
    let width = alternatives.terms.iter().map(Vec::len).max()?;
    let mut conjuncts = [&vec![Expr::bool(true); width], wish.conjuncts].concat();
    let mut served = Vec::from_iter(conjuncts.iter().map(|conjunct| as_indexable_condition(wish, conjunct)));
    let mut all: Option<ConstrainedSpans> = None;
    for terms in &alternatives.terms {
        meter::spend_or_unwind(conjuncts.len());
        for at in 0..width {
            conjuncts[at] = terms.get(at).cloned().unwrap_or_else(|| Expr::bool(true));
            served[at] = as_indexable_condition(wish, &conjuncts[at]);
        }
        let mut own = build_index_spans(&ScanRequirements { conjuncts: &conjuncts, ..*wish }, index, &usable, &served);
        let served_terms = own.used.iter().filter(|at| **at < width).count();
        if served_terms == 0 && own.prefix.is_none_or(|at| at >= width) {
            return None;
        }
        own.used = own.used.iter().filter_map(|at| at.checked_sub(width)).collect();
        if served_terms == terms.len() {
            own.used.extend(&alternatives.implied);
        }
        let both = match all {
            Some(all) => all.union_with(own),
            None => own,
        };
        if both.spans.len() > MAX_SPANS {
            return None;
        }
        all = Some(both);
    }
    let all = all?;
    let rows = all.rows.min(wish.profile.rows);
    Some(AccessPath { is_keyset: true, ..finish(wish, index, &usable, ConstrainedSpans { rows, ..all }) })
}

/// The spans that the conditions make of an index.
fn build_index_spans(
    wish: &ScanRequirements<'_>,
    index: &Index,
    usable: &UsableIndex,
    served: &[Option<(usize, IndexableCondition)>],
) -> ConstrainedSpans {
    let places = &usable.places;
    let mut spans = vec![IndexSpan::default()];
    let mut used = Vec::new();
    let mut equal = 0;
    let mut fixed = 0;
    let mut elements = None;
    for place in places {
        if let Some((at, value)) = find_equal(served, *place) {
            spans.iter_mut().for_each(|span| span.equal.push(value.clone()));
            used.push(at);
            fixed += usize::from(fixed == equal);
        } else if !wish.equal_only
            && let Some((at, list)) = find_in(served, *place)
            && spans.len() * list.len() <= MAX_SPANS
        {
            spans =
                spans.iter().flat_map(|span| list.iter().map(|value| extend_span_with_equal(span, value))).collect();
            used.push(at);
        } else if !wish.equal_only
            && elements.is_none()
            && let Some((at, array, count)) = find_any(served, *place)
        {
            for span in &mut spans {
                span.any = Some(span.equal.len());
                span.equal.push(Expr::clone(&array));
            }
            used.push(at);
            elements = Some(count);
        } else if !wish.equal_only
            && index.id != wish.table.primary.id
            && let Some((at, ty)) = find_null(served, *place)
        {
            for span in &mut spans {
                span.nulls.push(span.equal.len());
                span.equal.push(Expr::null(ty.clone()));
            }
            used.push(at);
            fixed += usize::from(fixed == equal);
        } else {
            break;
        }
        equal += 1;
    }
    let is_blurred = |place: &usize| wish.computed.has_lossy_key_encoding(wish.columns, index, *place);
    let mut bounds = 0;
    let mut prefix = None;
    if !wish.equal_only
        && let Some((key, place)) = index.columns.get(equal).zip(places.get(equal).filter(|it| !is_blurred(it)))
    {
        (bounds, prefix) =
            add_span_bounds(served, wish.computed.ordered_value_position(key, *place), &mut spans, &mut used);
    }
    let implied: Vec<usize> = usable.implied.iter().copied().filter(|at| !used.contains(at)).collect();
    let seeks = spans.len() as f64 * elements.unwrap_or(1.0);
    let all = wish.profile.rows;
    let rows = match &wish.profile.statistics {
        _ if index.unique && equal == places.len() && fixed == equal && !has_nulls(&spans) => 1.0,
        None if wish.equal_only => cost::lookup_rows(all, index, equal) * usable.share,
        None => cost::list_rows((cost::index_rows(all, index, equal, bounds) * usable.share).max(1.0), seeks),
        Some(_) => {
            let conjuncts = used.iter().chain(&implied).chain(&prefix).map(|at| &wish.conjuncts[*at]);
            let share = wish.estimator.selectivity(conjuncts, wish.local)
                * key_correlation_factor(wish, index, &places[..equal]);
            all * share.min(1.0) * if implied.is_empty() { usable.share } else { 1.0 }
        }
    };
    used.retain(|at| !served[*at].as_ref().is_some_and(|(place, _)| places.contains(place) && is_blurred(place)));
    used.extend(implied);
    ConstrainedSpans { spans, used, prefix, equal, fixed, rows, seeks }
}

/// How many times more rows have one value of some key columns than if these were independent.
fn key_correlation_factor(wish: &ScanRequirements<'_>, index: &Index, places: &[usize]) -> f64 {
    let distinct = |place: &usize| wish.estimator.distinct_values(&wish.columns.get(*place)?.expr());
    let together = wish.profile.distinct_prefix_values(index, places.len()).filter(|_| places.len() > 1);
    let apart = places.iter().map(distinct).product::<Option<f64>>();
    apart.zip(together).map_or(1.0, |(apart, together)| (apart.min(wish.profile.rows) / together.max(1.0)).max(1.0))
}

struct ConstrainedSpans {
    spans: Vec<IndexSpan>,
    used: Vec<usize>,
    /// The index of the condition whose pattern bounds the spans.
    prefix: Option<usize>,
    /// The number of key columns that every span fixes.
    equal: usize,
    /// The number of leading key columns that have the same value in all spans.
    fixed: usize,
    rows: f64,
    /// The number of spans, once each array is replaced by its elements.
    seeks: f64,
}

impl ConstrainedSpans {
    fn union_with(mut self, other: ConstrainedSpans) -> ConstrainedSpans {
        let shared = match (self.spans.first(), other.spans.first()) {
            (Some(own), Some(other)) => own.equal.iter().zip(&other.equal).take_while(|(a, b)| a == b).count(),
            _ => 0,
        };
        self.used.retain(|at| other.used.contains(at));
        self.spans.extend(other.spans);
        let (equal, fixed) = (self.equal.min(other.equal), self.fixed.min(other.fixed).min(shared));
        ConstrainedSpans { equal, fixed, rows: self.rows + other.rows, seeks: self.seeks + other.seeks, ..self }
    }
}

/// Whether a long scan would take the `needed` columns from the cache, and test its `filters` on them.
fn reads_cached_columns(wish: &ScanRequirements<'_>, needed: &BTreeSet<ColId>, filters: &[&Expr]) -> bool {
    // The spans of a look-up join are read row by row, and a transaction that may write should not read more rows than it must.
    wish.profile.has_cached_columns
        && !wish.equal_only
        && !wish.keeps_keys
        && wish.columns.iter().all(|col| !needed.contains(&col.id) || is_cached_type(&col.ty))
        && filters.iter().all(|filter| FragmentCompiler::with_extended_ops().compile_expr(filter).is_some())
}

fn finish(wish: &ScanRequirements<'_>, index: &Index, usable: &UsableIndex, parts: ConstrainedSpans) -> AccessPath {
    let places = usable.places.as_slice();
    let ConstrainedSpans { spans, used, prefix: _, equal, fixed, rows, seeks } = parts;
    let is_primary = index.id == wish.table.primary.id;
    let needed = needed_columns(wish, &used);
    let held = [places, &wish.table.key_positions(&wish.table.primary), &wish.table.included_positions(index)].concat();
    let covers = |(place, col): (usize, &Col)| !needed.contains(&col.id) || held.contains(&place);
    let decodes = index.is_decodable() && decodes_exactly(wish, &needed, &held);
    let fetch = !(is_primary || decodes && wish.columns.iter().enumerate().all(covers));
    let is_point = index.is_always_unique() && fixed == places.len() && spans.len() == 1 && !has_nulls(&spans);
    let provided = provided_order(wish, index, places, fixed);
    let unused = wish.conjuncts.iter().enumerate().filter(|(at, _)| !used.contains(at)).map(|(_, conjunct)| conjunct);
    let unused: Vec<&Expr> = unused.collect();
    let filtered =
        || if is_point { 1.0 } else { rows * wish.estimator.selectivity(unused.iter().copied(), wish.local) };
    let passing = wish.passing.unwrap_or_else(filtered).max(1e-6);
    let (rows, filters) = (rows.max(passing), unused.len() as f64);
    let (prices, is_measured) = (wish.profile.scan_costs(), wish.profile.statistics.is_some());
    let each = if is_primary { prices.row } else { prices.entry } + if fetch { prices.key } else { 0.0 };
    let span_count = seeks;
    let seeks = seeks * if is_primary && equal == places.len() { prices.key } else { prices.seek };
    let first = if wish.saving == ScanSaving::SkipScan && filters > 0.0 { None } else { wish.first };
    // Columns serve only an ascending scan that is read to its end.
    let reads_all = !fetch && !provided.reverse && first.is_none();
    let is_cached = reads_all && reads_cached_columns(wish, &needed, &unused);
    let each = each + filters * cost::CONDITION_COST;
    let whole = seeks + rows * each;
    let cache_saving = if is_cached { cost::cache_saving(rows, span_count, each) } else { 0.0 };
    // With a prefix of the order, the scan ends after the ties of the last wanted row.
    let is_prefix = (1..wish.order.len()).contains(&common_prefix_length(&provided.order, wish.order));
    let takes_prefix = wish.saving == ScanSaving::OrderPrefix && !wish.rules_off.has(OptimizerRule::IncrementalSort);
    let prefix_share = match first {
        Some(first) if is_prefix && takes_prefix => {
            let risk = if filters > 0.0 { FILTERED_EARLY_STOP_RISK } else { 1.0 };
            risk * (first / passing + tie_group_share(wish, (index, usable), fixed, &provided, rows))
        }
        _ => 1.0,
    };
    let stops_after_ties = prefix_share < cost::MAX_EARLY_STOP_SHARE;
    // A prefix that saves too little is not announced, so the operators above read all rows in columns.
    let is_useless = is_prefix && !stops_after_ties;
    let reverse = provided.reverse && !is_useless;
    let order = if is_useless { ScanOrder::new() } else { provided.order };
    let is_keyset = false;
    let mut path = AccessPath {
        index: index.id,
        spans,
        used,
        is_point,
        reverse,
        order,
        rows,
        passing,
        whole,
        cache_saving,
        cost: 0.0,
        is_keyset,
        fetch,
    };
    if wish.keeps_keys && is_measured {
        path.whole += prices.read_set_surcharge(rows, path.is_full_scan());
    }
    path.cost = match (satisfies_order(&path.order, wish.order), first) {
        // The scan ends with the last wanted row.
        (true, Some(first)) => {
            let risk = if is_measured && filters > 0.0 { FILTERED_EARLY_STOP_RISK } else { 1.0 };
            let unfetched = if fetch && filters == 0.0 { wish.skipped.min(rows) * prices.key } else { 0.0 };
            prices.seek + (path.whole - prices.seek) * (risk * first / passing).min(1.0) - unfetched
        }
        (true, None) => path.whole,
        (false, first) if stops_after_ties => {
            prices.seek + (path.whole - prices.seek) * prefix_share + cost::sort_cost(passing * prefix_share, first)
        }
        (false, first) => path.whole + cost::sort_cost(if is_measured { passing } else { rows }, first),
    };
    // Of equal costs, the primary index and the one with more fixed columns win.
    path.cost += if is_primary { 0.0 } else { 1.0 } - 0.1 * equal as f64;
    path
}

/// The columns that a scan must yield: those that others read, and those of the conditions that spans do not imply.
pub(super) fn needed_columns(wish: &ScanRequirements<'_>, used: &[usize]) -> BTreeSet<ColId> {
    let mut needed = wish.needed.clone();
    for (at, conjunct) in wish.conjuncts.iter().enumerate() {
        if !used.contains(&at) {
            needed.extend(columns_of(conjunct));
        }
    }
    needed
}

/// Keys of char(n) and numeric do not keep the value's display form: such columns are fetched from the row.
fn decodes_exactly(wish: &ScanRequirements<'_>, needed: &BTreeSet<ColId>, places: &[usize]) -> bool {
    let is_needed = |place: &&usize| wish.columns.get(**place).is_some_and(|col| needed.contains(&col.id));
    places.iter().filter(is_needed).all(|place| {
        !matches!(
            wish.table.columns[*place].ty,
            Type::Char(_) | Type::Numeric(_) | Type::Json | Type::Jsonb | Type::Array(_) | Type::Record
        )
    })
}

fn extend_span_with_equal(span: &IndexSpan, value: &Expr) -> IndexSpan {
    let mut span = span.clone();
    span.equal.push(value.clone());
    span
}

fn has_nulls(spans: &[IndexSpan]) -> bool {
    spans.iter().any(|span| !span.nulls.is_empty())
}

/// Bounds of the column at position `place`: the first lower and the first upper one, or else those of a
/// pattern. Returns their number, and the index of the pattern's condition.
fn add_span_bounds(
    served: &[Option<(usize, IndexableCondition)>],
    place: usize,
    spans: &mut [IndexSpan],
    used: &mut Vec<usize>,
) -> (usize, Option<usize>) {
    let (mut lower, mut upper) = (SpanBound::Unbounded, SpanBound::Unbounded);
    for (at, serves) in served.iter().enumerate() {
        let Some((column, IndexableCondition::Compare(op, value))) = serves else { continue };
        if *column != place {
            continue;
        }
        let side = if matches!(op, CompareOp::Gt | CompareOp::Ge) { &mut lower } else { &mut upper };
        if !matches!(side, SpanBound::Unbounded) {
            continue;
        }
        *side = match op {
            CompareOp::Ge | CompareOp::Le => SpanBound::Inclusive(value.clone()),
            CompareOp::Gt | CompareOp::Lt => SpanBound::Exclusive(value.clone()),
            CompareOp::Eq | CompareOp::Ne => continue,
        };
        used.push(at);
    }
    let is_unbounded = lower.value().or(upper.value()).is_none();
    let pattern = served.iter().enumerate().find_map(|(at, serves)| match serves {
        Some((column, IndexableCondition::Prefix(prefix))) if *column == place && is_unbounded => Some((at, prefix)),
        _ => None,
    });
    if let Some((_, prefix)) = pattern {
        let text = |text: &str| Expr::literal(Value::text(text), Type::Text);
        lower = SpanBound::Inclusive(text(prefix));
        upper = prefix_upper_bound(prefix).map_or(SpanBound::Unbounded, |end| SpanBound::Exclusive(text(&end)));
    }
    let bounds = usize::from(lower.value().is_some()) + usize::from(upper.value().is_some());
    for span in spans {
        span.lower = lower.clone();
        span.upper = upper.clone();
    }
    (bounds, pattern.map(|(at, _)| at))
}

/// A text above all that begin with `prefix`, and close to them.
fn prefix_upper_bound(prefix: &str) -> Option<String> {
    let next = |(at, char): (usize, char)| Some(format!("{}{}", &prefix[..at], (char..=char::MAX).nth(1)?));
    prefix.char_indices().rev().find_map(next)
}

/// The number of leading keys that two orders share.
pub(in crate::optimizer) fn common_prefix_length(provided: &ScanOrder, wanted: &ScanOrder) -> usize {
    provided.iter().zip(wanted).take_while(|(provided, wanted)| provided == wanted).count()
}

/// Whether rows in the order `provided` are in the order `wanted`.
pub(in crate::optimizer) fn satisfies_order(provided: &ScanOrder, wanted: &ScanOrder) -> bool {
    provided.starts_with(wanted)
}

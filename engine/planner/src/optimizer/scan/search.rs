//! Scans that search inverted indexes: which conditions they serve, and when that beats an ordered index.
//!
//! The rows come in the order of the primary key and within its spans, so a search is a path of the primary index that skips
//! rows. The conditions stay in the filter.

use super::access::{self, AccessPath, ScanRequirements};
use super::indexable::{is_known_before_scan, key_column};
use super::{TableAccess, TableSource};
use crate::catalog::{ExclusionOperator, Index, IndexId, InvertedIndexGrouping};
use crate::optimizer::build::{BuiltNode, Planner, Requirements};
use crate::plan::cost;
use crate::plan::logical::ColId;
use crate::plan::search::{IndexSearch, KeySearch};
use crate::plan::{CompareOp, Expr, NodeKind, Operator};
use quorate_function::inverted::{IndexPredicate, TermOpClass};
use quorate_function::syntax;
use quorate_types::Type;
use quorate_types::error::Result;
use quorate_types::named::base::inet::{CIDR, INET};
use std::collections::BTreeSet;

/// The share of rows that a search for terms is taken to find.
const DEFAULT_SELECTIVITY: f64 = 0.001;

/// A key of an inverted index that holds all rows of the scan.
#[derive(Clone, Copy)]
struct InvertedIndexKey {
    index: IndexId,
    key: usize,
    class: TermOpClass,
    /// The position of its column or expression.
    place: usize,
}

/// A search that is the cheapest way to read a table.
pub(in crate::optimizer) struct InvertedPath {
    pub path: AccessPath,
    /// The search for each conjunct that has one, with the index of the conjunct. It is empty if another serves that too.
    parts: Vec<(usize, IndexSearch)>,
}

impl InvertedPath {
    /// Whether it serves a conjunct at or after the index `first`.
    pub(in crate::optimizer) fn serves_conjunct_from(&self, first: usize) -> bool {
        self.parts.iter().any(|(at, _)| *at >= first)
    }
}

/// `None` if no inverted index serves a condition, or an ordered one does better.
pub(in crate::optimizer) fn choose_inverted_path(wish: &ScanRequirements<'_>) -> Option<InvertedPath> {
    let keys = usable_inverted_keys(wish);
    if keys.is_empty() {
        return None;
    }
    let parts = wish.conjuncts.iter().enumerate().filter_map(|(at, it)| Some((at, search_for(wish, &keys, it)?)));
    let mut parts: Vec<(usize, IndexSearch)> = parts.collect();
    let grouped = wish.table.indexes.iter().find_map(|index| search_within_group(wish, &keys, index));
    let of_group = grouped.as_ref().map(|(equal, _)| equal.iter().map(|at| &wish.conjuncts[*at]));
    let of_group = of_group.map_or(1.0, |conditions| wish.estimator.selectivity(conditions, wish.local));
    if let Some((equal, searches)) = grouped {
        parts.retain(|(at, _)| !equal.contains(at) && searches.iter().all(|(own, _)| own != at));
        parts.extend(searches.into_iter().chain(equal.into_iter().map(|at| (at, IndexSearch::All(Vec::new())))));
    }
    let tests: Vec<&KeySearch> = parts.iter().flat_map(|(_, search)| search.keys()).collect();
    if tests.is_empty() {
        return None;
    }
    let share = if tests.iter().all(|test| test.class == TermOpClass::Plain) {
        wish.estimator.selectivity(parts.iter().map(|(at, _)| &wish.conjuncts[*at]), wish.local)
    } else {
        DEFAULT_SELECTIVITY * of_group
    };
    let mut path = access::primary_path(wish);
    if path.spans.iter().all(|span| span.equal.len() == wish.table.primary.columns.len()) {
        return None;
    }
    let prices = wish.profile.scan_costs();
    let others = (0..wish.conjuncts.len()).filter(|at| !path.used.contains(at) && parts.iter().all(|it| it.0 != *at));
    let left = wish.estimator.selectivity(others.map(|at| &wish.conjuncts[at]), wish.local);
    let all = path.rows;
    let mut estimate = |share: f64| {
        path.rows = (all * share).max(1.0);
        path.passing = path.rows * left;
        let each = prices.entry + prices.key + wish.conjuncts.len() as f64 * cost::CONDITION_COST;
        path.whole = tests.len() as f64 * prices.seek + path.rows * each;
        path.cache_saving = 0.0;
        path.cost = match (access::satisfies_order(&path.order, wish.order), wish.first) {
            (true, first) => path.whole * first.map_or(1.0, |first| (first / path.passing).min(1.0)),
            (false, first) => path.whole + cost::sort_cost(path.passing, first),
        };
        let other = access::cheapest_index_path(&ScanRequirements { passing: Some(path.passing), ..*wish });
        let is_same_walk = other.index == path.index && !other.is_keyset;
        let stops_early = !is_same_walk && wish.first.is_some() && access::satisfies_order(&other.order, wish.order);
        (is_same_walk || !other.is_point && path.cost < other.cost, stops_early)
    };
    // Trying the conditions on the sample is slow. It pays where an index in the wanted order would soon meet common terms.
    let wins = match estimate(share) {
        (wins, true) if !wish.order.is_empty() => {
            let served: Vec<Expr> = parts.iter().map(|(at, _)| wish.conjuncts[*at].clone()).collect();
            wish.estimator
                .sampled_selectivity(wish.table, wish.columns, &served)
                .map_or(wins, |share| estimate(share).0)
        }
        (wins, _) => wins,
    };
    wins.then_some(InvertedPath { path, parts })
}

fn usable_inverted_keys(wish: &ScanRequirements<'_>) -> Vec<InvertedIndexKey> {
    let mut keys = Vec::new();
    for index in wish.table.indexes.iter().filter(|it| it.method.is_inverted() && it.ready && !it.is_stale()) {
        let Some(usable) =
            wish.computed.usable_index(wish.table, index, &wish.computed.normalized_conditions(wish.conjuncts))
        else {
            continue;
        };
        for (key, (column, place)) in index.columns.iter().zip(usable.places).enumerate() {
            keys.extend(column.term_class().map(|class| InvertedIndexKey { index: index.id, key, class, place }));
        }
    }
    keys
}

/// The conjuncts that name one group of an index, and the searches within that group.
type GroupedSearch = (Vec<usize>, Vec<(usize, IndexSearch)>);

fn search_within_group(wish: &ScanRequirements<'_>, keys: &[InvertedIndexKey], index: &Index) -> Option<GroupedSearch> {
    let InvertedIndexGrouping { equal, ordering } = index.grouping().filter(|grouping| !grouping.equal.is_empty())?;
    let ordering = ordering.filter(|at| index.exclusion.get(*at) != Some(&ExclusionOperator::Unequal))?;
    let keys = Vec::from_iter(keys.iter().copied().filter(|key| key.index == index.id));
    let of_key = |(at, conjunct)| match search_for(wish, &keys, conjunct)? {
        IndexSearch::Key(search) => Some((at, search)),
        _ => None,
    };
    let tests: Vec<(usize, KeySearch)> = wish.conjuncts.iter().enumerate().filter_map(of_key).collect();
    let equated = |key: &usize| {
        // Trigrams also serve a comparison as another type, whose operand is not the value that names the group.
        let names_group = |it: &KeySearch| {
            it.test == IndexPredicate::Equals && it.operands.len() == 1 && it.class != TermOpClass::Trigram
        };
        let (at, search) = tests.iter().find(|(_, it)| it.key == *key && names_group(it))?;
        Some((*at, search.operands[0].clone()))
    };
    let (conjuncts, group): (Vec<usize>, Vec<Expr>) =
        equal.iter().map(equated).collect::<Option<Vec<_>>>()?.into_iter().unzip();
    let within = tests.into_iter().filter(|(_, search)| search.key == ordering);
    let searches =
        Vec::from_iter(within.map(|(at, it)| (at, IndexSearch::Key(KeySearch { group: group.clone(), ..it }))));
    (!searches.is_empty()).then_some((conjuncts, searches))
}

/// The tests that a call of an operator's function makes of its first and of its second argument.
fn index_tests_of_function(function: &str) -> (Option<IndexPredicate>, Option<IndexPredicate>) {
    use IndexPredicate as T;
    let both = |first, second| (Some(first), Some(second));
    match function {
        "range_overlaps" | "range_adjacent" | "network_overlap" => both(T::Overlaps, T::Overlaps),
        "range_contains" | "network_sup" | "network_supeq" | "ltree.ltree_isparent" => {
            both(T::Contains, T::ContainedBy)
        }
        "range_contained_by" | "network_sub" | "network_subeq" | "ltree.ltree_risparent" => {
            both(T::ContainedBy, T::Contains)
        }
        "range_before" => both(T::Before, T::After),
        "range_after" => both(T::After, T::Before),
        "range_overleft" => (Some(T::Before), None),
        "range_overright" => (Some(T::After), None),
        "range_contains_elem" => (Some(T::Holds), None),
        "elem_contained_by_range" => (None, Some(T::Holds)),
        "hstore.hs_contains" | "ltree._ltree_isparent" => (Some(T::Contains), None),
        "hstore.hs_contained" | "ltree._ltree_r_isparent" => (None, Some(T::Contains)),
        "ltree._ltree_risparent" => (Some(T::ContainedBy), None),
        "ltree._ltree_r_risparent" => (None, Some(T::ContainedBy)),
        "hstore.exist" | "hstore.exists_any" => (Some(T::HasAnyKey), None),
        "hstore.exists_all" => (Some(T::HasAllKeys), None),
        "ltree.ltq_regex" | "ltree.lt_q_regex" | "ltree._ltq_regex" | "ltree._lt_q_regex" => (Some(T::Fits), None),
        "ltree.ltq_rregex" | "ltree.lt_q_rregex" | "ltree._ltq_rregex" => (None, Some(T::Fits)),
        _ => (None, None),
    }
}

/// A search that finds all rows for which a condition holds.
fn search_for(wish: &ScanRequirements<'_>, keys: &[InvertedIndexKey], condition: &Expr) -> Option<IndexSearch> {
    let test = |value: &Expr, test: IndexPredicate, operands: &[&Expr]| {
        let value = match value {
            // Both types store the same bytes.
            Expr::Cast { input, to, .. } if *input.ty().base() == CIDR.ty() && *to == INET.ty() => input,
            other => other,
        };
        let place = key_column(wish, value).or_else(|| match value {
            // Trigrams ignore case.
            Expr::Cast { input, to: Type::Text, .. } if input.ty().is_citext() => key_column(wish, input),
            _ => None,
        });
        let is_served = |key: &&InvertedIndexKey| {
            let is_whole_value =
                key.class != TermOpClass::Trigram || matches!(value.ty(), Type::Text | Type::Varchar(_));
            let is_same_type = key.class == TermOpClass::Trigram || key_column(wish, value).is_some();
            Some(key.place) == place && key.class.supports(test) && is_whole_value && is_same_type
        };
        let key = keys
            .iter()
            .find(is_served)
            .filter(|_| operands.iter().all(|operand| is_known_before_scan(wish, operand)))?;
        let operands = operands.iter().copied().cloned().collect();
        Some(IndexSearch::Key(KeySearch {
            index: key.index,
            key: key.key,
            class: key.class,
            test,
            operands,
            group: Vec::new(),
            is_whole_filter: false,
        }))
    };
    let either = |left: &Expr, right: &Expr, forward: IndexPredicate, backward: IndexPredicate| {
        test(left, forward, &[right]).or_else(|| test(right, backward, &[left]))
    };
    match condition {
        Expr::And(parts) => {
            let parts: Vec<IndexSearch> = parts.iter().filter_map(|part| search_for(wish, keys, part)).collect();
            (!parts.is_empty()).then_some(IndexSearch::All(parts))
        }
        Expr::Or(parts) => {
            parts.iter().map(|part| search_for(wish, keys, part)).collect::<Option<_>>().map(IndexSearch::Any)
        }
        Expr::Binary { op, left, right, .. } => match op {
            Operator::Contains => either(left, right, IndexPredicate::Contains, IndexPredicate::ContainedBy),
            Operator::ContainedBy => either(left, right, IndexPredicate::ContainedBy, IndexPredicate::Contains),
            Operator::Overlaps => either(left, right, IndexPredicate::Overlaps, IndexPredicate::Overlaps),
            Operator::JsonExists => test(left, IndexPredicate::HasAnyKey, &[right]),
            _ => None,
        },
        Expr::Compare { op, left, right } => match op {
            CompareOp::Eq => either(left, right, IndexPredicate::Equals, IndexPredicate::Equals),
            CompareOp::Gt | CompareOp::Ge => either(left, right, IndexPredicate::AtLeast, IndexPredicate::AtMost),
            CompareOp::Lt | CompareOp::Le => either(left, right, IndexPredicate::AtMost, IndexPredicate::AtLeast),
            CompareOp::Ne => None,
        },
        Expr::InList { input, list, negated: false } => test(input, IndexPredicate::Equals, &Vec::from_iter(list)),
        Expr::Like { input, pattern, escape: None, negated: false, .. } => {
            test(input, IndexPredicate::Like, &[pattern])
        }
        Expr::Regex { input, pattern, negated: false, .. } => test(input, IndexPredicate::Regex, &[pattern]),
        Expr::Call { function, args, .. } => match (function.name(), args.as_slice()) {
            ("ts_match_vq", [vector, query]) | ("ts_match_qv", [query, vector]) => {
                test(vector, IndexPredicate::Matches, &[query])
            }
            ("jsonb_exists" | "jsonb_exists_any", [json, wanted]) => test(json, IndexPredicate::HasAnyKey, &[wanted]),
            ("jsonb_exists_all", [json, wanted]) => test(json, IndexPredicate::HasAllKeys, &[wanted]),
            ("pg_trgm.similarity_op", [one, other, least]) => test(one, IndexPredicate::Similar, &[other, least])
                .or_else(|| test(other, IndexPredicate::Similar, &[one, least])),
            ("pg_trgm.word_similarity_op" | "pg_trgm.strict_word_similarity_op", [word, text, least])
            | (
                "pg_trgm.word_similarity_commutator_op" | "pg_trgm.strict_word_similarity_commutator_op",
                [text, word, least],
            ) => test(text, IndexPredicate::Similar, &[word, least]),
            (name, [left, right]) => {
                let (first, second) = index_tests_of_function(name);
                first.and_then(|it| test(left, it, &[right])).or_else(|| test(right, second?, &[left]))
            }
            _ => None,
        },
        _ => None,
    }
}

impl Planner {
    /// The scan of a search, which yields the `needed` columns.
    pub(super) fn build_inverted_scan(
        &mut self,
        (source, mut conjuncts): (TableSource, Vec<Expr>),
        searched: InvertedPath,
        needed: &BTreeSet<ColId>,
        limit: Option<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        self.estimator.scans.set(true);
        let is_test =
            |at: usize| searched.parts.iter().any(|(own, part)| *own == at && matches!(part, IndexSearch::Key(_)));
        let is_whole_filter = (0..conjuncts.len()).all(|at| is_test(at) || searched.path.used.contains(&at));
        let mut parts = Vec::with_capacity(searched.parts.len());
        for (at, mut part) in searched.parts.into_iter().filter(|(_, part)| !part.keys().is_empty()) {
            // Making the vector of a row again would be most of the work. A row that is locked may be newer than its entries.
            if let (
                IndexSearch::Key(KeySearch { test: IndexPredicate::Matches, operands, .. }),
                Expr::Call { args, .. },
                None,
            ) = (&part, &conjuncts[at], source.lock)
                && args.iter().all(|arg| !matches!(arg, Expr::Column { .. }) || operands.contains(arg))
            {
                let is_exact = Expr::Call { function: &syntax::INDEX_IS_EXACT, args: operands.clone(), ty: Type::Bool };
                conjuncts[at] = Expr::Or(vec![is_exact, conjuncts[at].clone()]);
            }
            if let IndexSearch::Key(key) = &mut part {
                key.is_whole_filter = is_whole_filter;
            }
            for operand in part.operands_mut() {
                *operand = self.resolve_slots(operand.clone(), &[])?;
            }
            parts.push(part);
        }
        let mut built = self.scan(TableAccess { source, path: searched.path, conjuncts }, needed, limit, want, &[])?;
        if let NodeKind::Scan(scan) = &mut built.node.kind {
            scan.search = if parts.len() == 1 { parts.pop() } else { Some(IndexSearch::All(parts)) };
        }
        Ok(built)
    }
}

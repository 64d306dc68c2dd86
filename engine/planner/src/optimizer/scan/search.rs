//! Scans that search inverted indexes: which conditions they serve, and when that beats an ordered index.
//!
//! The rows come in the order of the primary key and within its spans, so a search is a path of the primary index that skips
//! rows. The conditions stay in the filter.

use super::access::{self, Path, Wish, is_known, key_column};
use super::{TableAccess, TableSource};
use crate::catalog::IndexId;
use crate::optimizer::build::{Built, Planner, Want};
use crate::optimizer::cost;
use crate::plan::logical::ColId;
use crate::plan::search::{KeySearch, Search};
use crate::plan::{CompareOp, Expr, NodeKind, Operator};
use quorate_function::inverted::{Class, Test};
use quorate_function::syntax;
use quorate_types::Type;
use quorate_types::error::Result;
use std::collections::BTreeSet;

/// The share of rows that a search for terms is taken to find.
const FOUND: f64 = 0.001;

/// A key of an inverted index that holds all rows of the scan.
struct Key {
    index: IndexId,
    key: usize,
    class: Class,
    /// The position of its column or expression.
    place: usize,
}

/// A search that is the cheapest way to read a table.
pub(in crate::optimizer) struct Searched {
    pub path: Path,
    /// The search for each conjunct that has one, with the index of the conjunct.
    parts: Vec<(usize, Search)>,
}

impl Searched {
    /// Whether it serves a conjunct at or after the index `first`.
    pub(in crate::optimizer) fn serves_from(&self, first: usize) -> bool {
        self.parts.iter().any(|(at, _)| *at >= first)
    }
}

/// `None` if no inverted index serves a condition, or an ordered one does better.
pub(in crate::optimizer) fn choose(wish: &Wish<'_>) -> Option<Searched> {
    let keys = keys(wish);
    if keys.is_empty() {
        return None;
    }
    let parts = wish.conjuncts.iter().enumerate().filter_map(|(at, it)| Some((at, search_for(wish, &keys, it)?)));
    let parts: Vec<(usize, Search)> = parts.collect();
    let tests: Vec<&KeySearch> = parts.iter().flat_map(|(_, search)| search.keys()).collect();
    if tests.is_empty() {
        return None;
    }
    let share = if tests.iter().all(|test| test.class == Class::Plain) {
        wish.estimator.share(parts.iter().map(|(at, _)| &wish.conjuncts[*at]), wish.local)
    } else {
        FOUND
    };
    let mut path = access::primary_path(wish);
    if path.spans.iter().all(|span| span.equal.len() == wish.table.primary.columns.len()) {
        return None;
    }
    let prices = wish.profile.prices();
    let others = (0..wish.conjuncts.len()).filter(|at| !path.used.contains(at) && parts.iter().all(|it| it.0 != *at));
    let left = wish.estimator.share(others.map(|at| &wish.conjuncts[at]), wish.local);
    let all = path.rows;
    let mut estimate = |share: f64| {
        path.rows = (all * share).max(1.0);
        path.passing = path.rows * left;
        let each = prices.entry + prices.key + wish.conjuncts.len() as f64 * cost::CONDITION;
        path.whole = tests.len() as f64 * prices.seek + path.rows * each;
        path.cost = match (access::satisfied(&path.order, wish.order), wish.first) {
            (true, first) => path.whole * first.map_or(1.0, |first| (first / path.passing).min(1.0)),
            (false, first) => path.whole + cost::sort(path.passing, first),
        };
        let other = access::cheapest(&Wish { passing: Some(path.passing), ..*wish });
        let is_same_walk = other.index == path.index && !other.is_keyset;
        let stops_early = !is_same_walk && wish.first.is_some() && access::satisfied(&other.order, wish.order);
        (is_same_walk || !other.is_point && path.cost < other.cost, stops_early)
    };
    // Trying the conditions on the sample is slow. It pays where an index in the wanted order would soon meet common terms.
    let wins = match estimate(share) {
        (wins, true) if !wish.order.is_empty() => {
            let served: Vec<Expr> = parts.iter().map(|(at, _)| wish.conjuncts[*at].clone()).collect();
            wish.estimator.sampled_share(wish.table, wish.columns, &served).map_or(wins, |share| estimate(share).0)
        }
        (wins, _) => wins,
    };
    wins.then_some(Searched { path, parts })
}

fn keys(wish: &Wish<'_>) -> Vec<Key> {
    let mut keys = Vec::new();
    for index in wish.table.indexes.iter().filter(|it| it.method.is_inverted() && it.ready && !it.is_stale()) {
        let Some(usable) = wish.computed.usable(wish.table, index, &wish.computed.facts(wish.conjuncts)) else {
            continue;
        };
        for (key, (column, place)) in index.columns.iter().zip(usable.places).enumerate() {
            keys.extend(column.operator_class().map(|it| Key { index: index.id, key, class: it.class, place }));
        }
    }
    keys
}

/// A search that finds all rows for which a condition holds.
fn search_for(wish: &Wish<'_>, keys: &[Key], condition: &Expr) -> Option<Search> {
    let test = |value: &Expr, test: Test, operands: &[&Expr]| {
        let place = key_column(wish, value).or_else(|| match value {
            // Trigrams ignore case.
            Expr::Cast { input, to: Type::Text, .. } if input.ty().is_citext() => key_column(wish, input),
            _ => None,
        });
        let is_served = |key: &&Key| {
            let is_whole_value = key.class != Class::Trigram || matches!(value.ty(), Type::Text | Type::Varchar(_));
            let is_same_type = key.class == Class::Trigram || key_column(wish, value).is_some();
            Some(key.place) == place && key.class.serves(test) && is_whole_value && is_same_type
        };
        let key = keys.iter().find(is_served).filter(|_| operands.iter().all(|operand| is_known(wish, operand)))?;
        let operands = operands.iter().copied().cloned().collect();
        Some(Search::Key(KeySearch { index: key.index, key: key.key, class: key.class, test, operands }))
    };
    let either = |left: &Expr, right: &Expr, forward: Test, backward: Test| {
        test(left, forward, &[right]).or_else(|| test(right, backward, &[left]))
    };
    match condition {
        Expr::And(parts) => {
            let parts: Vec<Search> = parts.iter().filter_map(|part| search_for(wish, keys, part)).collect();
            (!parts.is_empty()).then_some(Search::All(parts))
        }
        Expr::Or(parts) => {
            parts.iter().map(|part| search_for(wish, keys, part)).collect::<Option<_>>().map(Search::Any)
        }
        Expr::Binary { op, left, right, .. } => match op {
            Operator::Contains => either(left, right, Test::Contains, Test::ContainedBy),
            Operator::ContainedBy => either(left, right, Test::ContainedBy, Test::Contains),
            Operator::Overlaps => either(left, right, Test::Overlaps, Test::Overlaps),
            Operator::JsonExists => test(left, Test::HasAnyKey, &[right]),
            _ => None,
        },
        Expr::Compare { op, left, right } => match op {
            CompareOp::Eq => either(left, right, Test::Equals, Test::Equals),
            CompareOp::Gt | CompareOp::Ge => either(left, right, Test::AtLeast, Test::AtMost),
            CompareOp::Lt | CompareOp::Le => either(left, right, Test::AtMost, Test::AtLeast),
            CompareOp::Ne => None,
        },
        Expr::InList { input, list, negated: false } => test(input, Test::Equals, &Vec::from_iter(list)),
        Expr::Like { input, pattern, escape: None, negated: false, .. } => test(input, Test::Like, &[pattern]),
        Expr::Regex { input, pattern, negated: false, .. } => test(input, Test::Regex, &[pattern]),
        Expr::Call { function, args, .. } => match (function.name(), args.as_slice()) {
            ("ts_match_vq", [vector, query]) | ("ts_match_qv", [query, vector]) => {
                test(vector, Test::Matches, &[query])
            }
            ("jsonb_exists" | "jsonb_exists_any", [json, wanted]) => test(json, Test::HasAnyKey, &[wanted]),
            ("jsonb_exists_all", [json, wanted]) => test(json, Test::HasAllKeys, &[wanted]),
            ("pg_trgm.similarity_op", [one, other, least]) => {
                test(one, Test::Similar, &[other, least]).or_else(|| test(other, Test::Similar, &[one, least]))
            }
            ("pg_trgm.word_similarity_op" | "pg_trgm.strict_word_similarity_op", [word, text, least])
            | (
                "pg_trgm.word_similarity_commutator_op" | "pg_trgm.strict_word_similarity_commutator_op",
                [text, word, least],
            ) => test(text, Test::Similar, &[word, least]),
            _ => None,
        },
        _ => None,
    }
}

impl Planner {
    /// The scan of a search, which yields the `needed` columns.
    pub(super) fn searching_scan(
        &mut self,
        (source, mut conjuncts): (TableSource, Vec<Expr>),
        searched: Searched,
        needed: &BTreeSet<ColId>,
        limit: Option<Expr>,
        want: &Want,
    ) -> Result<Built> {
        self.estimator.scans.set(true);
        let mut parts = Vec::with_capacity(searched.parts.len());
        for (at, mut part) in searched.parts {
            // Making the vector of a row again would be most of the work. A row that is locked may be newer than its entries.
            if let (Search::Key(KeySearch { test: Test::Matches, operands, .. }), Expr::Call { args, .. }, None) =
                (&part, &conjuncts[at], source.lock)
                && args.iter().all(|arg| !matches!(arg, Expr::Column { .. }) || operands.contains(arg))
            {
                let is_exact = Expr::Call { function: &syntax::INDEX_IS_EXACT, args: operands.clone(), ty: Type::Bool };
                conjuncts[at] = Expr::Or(vec![is_exact, conjuncts[at].clone()]);
            }
            for operand in part.operands_mut() {
                *operand = self.slots(operand.clone(), &[])?;
            }
            parts.push(part);
        }
        let mut built = self.scan(TableAccess { source, path: searched.path, conjuncts }, needed, limit, want, &[])?;
        if let NodeKind::Scan(scan) = &mut built.node.kind {
            scan.search = if parts.len() == 1 { parts.pop() } else { Some(Search::All(parts)) };
        }
        Ok(built)
    }
}

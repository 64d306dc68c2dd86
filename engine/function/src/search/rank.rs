//! `ts_rank` and `ts_rank_cd`. Sums are taken in the precision that PostgreSQL uses, so that results have the same digits.

use super::matching::{matching_lexemes, operand_matches};
use crate::Call;
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::search::{
    Lexeme, MAX_WORD_POSITION, QueryNode, QueryOp, QueryOperand, QueryTerm, TsQuery, WordPosition, lexemes,
};
use quorate_types::{Value, interrupt};
use std::sync::Arc;

/// The weights of D, C, B and A unless others are given.
const DEFAULT_WEIGHTS: [f32; 4] = [0.1, 0.2, 0.4, 1.0];
/// The limit of the sum of 1/n².
const SUM_OF_INVERSE_SQUARES: f64 = 1.644_934_066_85;

/// The arguments of both functions.
struct RankArguments<'v> {
    weights: [f32; 4],
    words: Vec<Lexeme<'v>>,
    query: Arc<TsQuery>,
    /// One bit for each quantity that the rank is divided by.
    normalization: i64,
}

impl<'v> RankArguments<'v> {
    fn of(call: &Call<'v>) -> Result<RankArguments<'v>> {
        let (weights, at) = match call.arg(0) {
            Value::Array(given) => (weights(given.values())?, 1),
            _ => (DEFAULT_WEIGHTS, 0),
        };
        let words = lexemes(call.arg(at)).collect();
        let query = call.text_query(at + 1)?;
        Ok(RankArguments { weights, words, query, normalization: call.int(at + 2) })
    }

    fn weight(&self, position: WordPosition) -> f32 {
        self.weights[usize::from(position.weight())]
    }

    /// The distinct words of the query, in order.
    fn terms(&self) -> Vec<&QueryTerm> {
        let mut terms: Vec<&QueryTerm> = self.query.terms().collect();
        terms.indirect_sort_by_key(|term| term.text.as_str());
        terms.dedup_by(|a, b| a.text == b.text);
        terms
    }

    /// The divisors that are asked for, given those that differ between the two functions.
    fn normalization_divisors(&self, log_of_length: fn(f64) -> f64, closeness: f64) -> impl Iterator<Item = f64> {
        let length = self.words.iter().map(|word| word.positions().len().max(1)).sum::<usize>() as f64;
        let distinct = self.words.len() as f64;
        let asked = self.normalization;
        let all = match asked {
            0 => [0.0; 5],
            _ => [log_of_length(length + 1.0), length, closeness, distinct, (distinct + 1.0).log2()],
        };
        all.into_iter().zip(0..).filter(move |(by, bit)| asked >> bit & 1 == 1 && *by > 0.0).map(|(by, _)| by)
    }

    fn is_scaled(&self) -> bool {
        self.normalization & 32 != 0
    }

    /// Each occurrence counts less than the one before.
    fn rank_any_terms(&self, terms: &[&QueryTerm]) -> f32 {
        let mut rank = 0f32;
        for word in terms.iter().flat_map(|term| matching_lexemes(&self.words, term)) {
            let (mut sum, mut best, mut best_square) = (0f32, -1f32, 1f32);
            for (position, nth) in positions(*word).into_iter().zip(1u32..) {
                let (weight, square) = (self.weight(position), (nth * nth) as f32);
                sum += weight / square;
                if weight > best {
                    (best, best_square) = (weight, square);
                }
            }
            rank = (f64::from(rank) + f64::from(best + sum - best / best_square) / SUM_OF_INVERSE_SQUARES) as f32;
        }
        rank / terms.len() as f32
    }

    /// Each pair of different words counts by their distance.
    fn rank_all_terms(&self, terms: &[&QueryTerm]) -> Result<f32> {
        let (mut rank, mut earlier) = (None::<f32>, Vec::<Lexeme<'_>>::new());
        for found in terms.iter().map(|term| matching_lexemes(&self.words, term)) {
            for (word, other) in found.iter().flat_map(|word| earlier.iter().map(move |other| (*word, *other))) {
                let (own, others) = (positions(word), positions(other));
                interrupt::spend(own.len() * others.len())?;
                for (a, b) in own.iter().flat_map(|a| others.iter().map(move |b| (*a, *b))) {
                    let closeness = match a.place().abs_diff(b.place()) {
                        0 if word.has_positions() && other.has_positions() => continue,
                        distance @ 1..=100 => (1.0 / (1.005 + 0.05 * (distance as f64 / 1.5 - 2.0).exp())) as f32,
                        _ => 1e-30,
                    };
                    let pair = f64::from(self.weight(a) * self.weight(b) * closeness).sqrt() as f32;
                    rank = Some(
                        rank.map_or(pair, |rank| (1.0 - (1.0 - f64::from(rank)) * (1.0 - f64::from(pair))) as f32),
                    );
                }
            }
            earlier.extend(found.last());
        }
        Ok(rank.unwrap_or(1e-20))
    }
}

/// The positions of a word; a stripped one stands once, at the end.
fn positions(word: Lexeme<'_>) -> Vec<WordPosition> {
    if word.has_positions() { word.positions().collect() } else { vec![WordPosition::new(MAX_WORD_POSITION.into(), 0)] }
}

fn weights(given: &[Value]) -> Result<[f32; 4]> {
    if given.len() < DEFAULT_WEIGHTS.len() {
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "array of weight is too short"));
    }
    let mut weights = DEFAULT_WEIGHTS;
    for (weight, given) in weights.iter_mut().zip(given) {
        match given.as_f64() {
            None => return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "array of weight must not contain nulls")),
            Some(given) if given > 1.0 => {
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "weight out of range"));
            }
            Some(given) if given >= 0.0 => *weight = given as f32,
            Some(_) => {}
        }
    }
    Ok(weights)
}

/// `ts_rank`
pub(super) fn rank_by_frequency(call: &Call<'_>) -> Result<Value> {
    let ranking = RankArguments::of(call)?;
    let Some(root) = ranking.query.root().filter(|_| !ranking.words.is_empty()) else { return Ok(Value::Float4(0.0)) };
    let terms = ranking.terms();
    let wants_all =
        terms.len() > 1 && matches!(root.node(), QueryNode::Binary(_, QueryOp::And | QueryOp::Phrase(_), _));
    let rank = if wants_all { ranking.rank_all_terms(&terms)? } else { ranking.rank_any_terms(&terms) };
    let rank = ranking.normalization_divisors(f64::log2, 0.0).fold(rank, |rank, by| (f64::from(rank) / by) as f32);
    Ok(Value::Float4(if ranking.is_scaled() { rank / (rank + 1.0) } else { rank }))
}

/// An occurrence of a word of the query.
type Hit<'v> = (WordPosition, &'v str);

fn is_covered(root: QueryOperand<'_>, hits: &[Hit<'_>]) -> Result<bool> {
    interrupt::spend(hits.len())?;
    operand_matches(root, &|term| {
        let own =
            hits.iter().filter(|(position, word)| term.matches_word(word) && term.matches_weight(position.weight()));
        Some(own.map(|(position, _)| position.place()).collect())
    })
}

/// The first and the last hit of the shortest run that satisfies the query and ends first.
fn next_cover(root: QueryOperand<'_>, hits: &[Hit<'_>], from: usize) -> Result<Option<(usize, usize)>> {
    for last in from..hits.len() {
        if is_covered(root, &hits[from..=last])? {
            for first in (from..=last).rev() {
                if is_covered(root, &hits[first..=last])? {
                    return Ok(Some((first, last)));
                }
            }
        }
    }
    Ok(None)
}

/// `ts_rank_cd`: the cover density of Clarke, Cormack and Tudhope.
pub(super) fn rank_by_cover_density(call: &Call<'_>) -> Result<Value> {
    let ranking = RankArguments::of(call)?;
    let Some(root) = ranking.query.root() else { return Ok(Value::Float4(0.0)) };
    let mut hits: Vec<Hit<'_>> = Vec::new();
    for word in &ranking.words {
        interrupt::spend(ranking.query.size())?;
        let terms: Vec<&QueryTerm> = ranking.query.terms().filter(|term| term.matches_word(word.text)).collect();
        let wanted = word.positions().filter(|it| terms.iter().any(|term| term.matches_weight(it.weight())));
        hits.extend(wanted.map(|position| (position, word.text)));
    }
    hits.indirect_sort_by_key(|(position, _)| (position.place(), position.weight()));
    let (mut rank, mut covers, mut closeness, mut previous, mut from) = (0f64, 0f64, 0f64, None::<f64>, 0);
    while let Some((first, last)) = next_cover(root, &hits, from)? {
        let inverse: f64 = hits[first..=last].iter().map(|hit| 1.0 / f64::from(ranking.weight(hit.0))).sum();
        let (start, end, steps) = (hits[first].0.place(), hits[last].0.place(), last - first);
        let noise = (end - start).checked_sub(steps).unwrap_or(steps / 2);
        rank += (steps + 1) as f64 / inverse / (1 + noise) as f64;
        let middle = (start + end) as f64 / 2.0;
        closeness += previous.filter(|previous| middle > *previous).map_or(0.0, |previous| 1.0 / (middle - previous));
        (previous, covers, from) = (Some(middle), covers + 1.0, first + 1);
    }
    let spread = if closeness > 0.0 { covers / closeness } else { 0.0 };
    let rank = ranking.normalization_divisors(f64::ln, spread).fold(rank, |rank, by| rank / by);
    Ok(Value::Float4(if ranking.is_scaled() { rank / (rank + 1.0) } else { rank } as f32))
}

//! Whether a query holds for a document.
//!
//! Below a phrase operator, an operand stands for the positions at which its matches end. A negation stands for all
//! other positions.

use quorate_types::error::Result;
use quorate_types::search::{Lexeme, QueryNode, QueryOp, QueryOperand, QueryTerm, TsQuery, lexemes};
use quorate_types::{Value, interrupt, stack};

/// Returns the ascending positions of a word of the query; `None` if it occurs at unknown positions.
pub(super) type FindPositions<'f> = &'f dyn Fn(&QueryTerm) -> Option<Vec<usize>>;

/// `@@`
pub(super) fn matches(vector: &Value, query: &TsQuery) -> Result<Value> {
    let words: Vec<Lexeme<'_>> = lexemes(vector).collect();
    let find = |term: &QueryTerm| {
        let mut places = Vec::new();
        for word in matching_lexemes(&words, term) {
            if !word.has_positions() {
                return None;
            }
            places.extend(word.positions().filter(|it| term.matches_weight(it.weight())).map(|it| it.place()));
        }
        places.sort_unstable();
        places.dedup();
        Some(places)
    };
    query.root().map_or(Ok(false), |root| operand_matches(root, &find)).map(Value::Bool)
}

/// The words of a vector that a word of a query stands for.
pub(super) fn matching_lexemes<'w, 'v>(words: &'w [Lexeme<'v>], term: &QueryTerm) -> &'w [Lexeme<'v>] {
    let rest = &words[words.partition_point(|word| word.text < term.text.as_str())..];
    &rest[..rest.partition_point(|word| term.matches_word(word.text))]
}

pub(super) fn operand_matches(operand: QueryOperand<'_>, find: FindPositions<'_>) -> Result<bool> {
    interrupt::spend(1)?;
    stack::with_enough_stack(|| {
        Ok(match operand.node() {
            QueryNode::Term(term) => find(term).is_none_or(|places| !places.is_empty()),
            QueryNode::Not(input) => !operand_matches(input, find)?,
            QueryNode::Binary(left, QueryOp::And, right) => {
                operand_matches(left, find)? && operand_matches(right, find)?
            }
            QueryNode::Binary(left, QueryOp::Or, right) => {
                operand_matches(left, find)? || operand_matches(right, find)?
            }
            QueryNode::Binary(_, QueryOp::Phrase(_), _) => {
                match_end_positions(operand, find)?.is_some_and(|ends| !ends.is_none())
            }
        })
    })
}

/// The positions at which the matches of an operand end.
#[derive(Default)]
struct MatchEndPositions {
    places: Vec<usize>,
    /// Whether it matches everywhere except at `places`.
    negated: bool,
    /// The distance from the first word of a match to its last.
    width: usize,
}

impl MatchEndPositions {
    fn is_none(&self) -> bool {
        self.places.is_empty() && !self.negated
    }
}

/// `None` if the answer depends on unknown positions.
fn match_end_positions(operand: QueryOperand<'_>, find: FindPositions<'_>) -> Result<Option<MatchEndPositions>> {
    let below = |operand| stack::with_enough_stack(|| match_end_positions(operand, find));
    let (left, op, right) = match operand.node() {
        QueryNode::Term(term) => {
            return Ok(find(term).map(|places| MatchEndPositions { places, ..MatchEndPositions::default() }));
        }
        QueryNode::Not(input) => {
            return Ok(below(input)?.map(|ends| MatchEndPositions { negated: !ends.negated, ..ends }));
        }
        QueryNode::Binary(left, op, right) => (below(left)?, op, below(right)?),
    };
    let failed = [&left, &right].map(|side| side.as_ref().is_some_and(MatchEndPositions::is_none));
    if if op == QueryOp::Or { failed == [true; 2] } else { failed.contains(&true) } {
        return Ok(Some(MatchEndPositions::default()));
    }
    let (Some(left), Some(right)) = (left, right) else { return Ok(None) };
    interrupt::spend(1 + left.places.len() + right.places.len())?;
    let width_of = |side: &MatchEndPositions| if side.is_none() { 0 } else { side.width };
    // Matches of different widths begin at the same position.
    let (width, shifts) = match op {
        QueryOp::Phrase(distance) => {
            let shift = usize::from(distance) + right.width;
            (left.width + shift, [shift, 0])
        }
        QueryOp::And | QueryOp::Or => {
            let width = width_of(&left).max(width_of(&right));
            (width, [width - width_of(&left), width - width_of(&right)])
        }
    };
    let combine = |a: bool, b: bool| if op == QueryOp::Or { a || b } else { a && b };
    let negated = combine(left.negated, right.negated);
    let is_at = |side: &MatchEndPositions, shift: usize, place: usize| {
        place.checked_sub(shift).is_some_and(|own| side.places.binary_search(&own).is_ok()) != side.negated
    };
    let sides = [&left, &right].into_iter().zip(shifts);
    let mut places: Vec<usize> = sides.flat_map(|(side, shift)| side.places.iter().map(move |it| it + shift)).collect();
    places.sort_unstable();
    places.dedup();
    places.retain(|place| combine(is_at(&left, shifts[0], *place), is_at(&right, shifts[1], *place)) != negated);
    Ok(Some(MatchEndPositions { places, negated, width }))
}

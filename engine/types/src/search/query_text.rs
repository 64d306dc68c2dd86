//! The text form of `tsquery`: words with `:*AB`, the operators `!`, `<->`, `<2>`, `&` and `|`, and parentheses.

use super::{MAX_PHRASE_DISTANCE, QueryOp, QueryTerm, StopWordPrunedQuery, TsQuery, WordPosition, read_word};
use crate::error::{Error, Result, SqlState};
use crate::interrupt;

/// An operator that waits for its right side.
enum PendingOperator {
    Open,
    Not,
    Binary(StopWordPrunedQuery, QueryOp),
}

/// Reads a query. `expand` makes an operand of each word: the word itself, or its normal forms.
pub fn parse_query(text: &str, expand: &mut dyn FnMut(QueryTerm) -> Result<StopWordPrunedQuery>) -> Result<TsQuery> {
    let wrong = |what: &str| Error::new(SqlState::SYNTAX_ERROR, format!("{what} in tsquery: \"{text}\""));
    let (mut rest, mut pending) = (text.trim_start(), Vec::new());
    if rest.is_empty() {
        return Ok(TsQuery::default());
    }
    loop {
        interrupt::spend(1)?;
        if let Some(after) = rest.strip_prefix(['!', '(']) {
            pending.push(if rest.starts_with('!') { PendingOperator::Not } else { PendingOperator::Open });
            rest = after.trim_start();
            continue;
        }
        let problem = if rest.is_empty() { "no operand" } else { "syntax error" };
        let mut operand = expand(read_term(&mut rest).ok_or_else(|| wrong(problem))?)?;
        while let Some(after) = rest.strip_prefix(')') {
            operand = reduce(&mut pending, operand, 0)?;
            pending.pop().ok_or_else(|| wrong("syntax error"))?;
            rest = after.trim_start();
        }
        if rest.is_empty() {
            let whole = reduce(&mut pending, operand, 0)?;
            return if pending.is_empty() { Ok(whole.query) } else { Err(wrong("syntax error")) };
        }
        let op = read_operator(&mut rest)?.ok_or_else(|| wrong("syntax error"))?;
        let left = reduce(&mut pending, operand, op.precedence())?;
        pending.push(PendingOperator::Binary(left, op));
    }
}

/// Applies the pending operators that bind at least as tightly as `precedence`, up to the nearest parenthesis.
fn reduce(
    pending: &mut Vec<PendingOperator>,
    mut operand: StopWordPrunedQuery,
    precedence: u8,
) -> Result<StopWordPrunedQuery> {
    loop {
        operand = match pending.pop() {
            Some(PendingOperator::Not) => operand.negated()?,
            Some(PendingOperator::Binary(left, op)) if op.precedence() >= precedence => left.join(op, operand)?,
            other => {
                pending.extend(other);
                return Ok(operand);
            }
        };
    }
}

fn read_term(rest: &mut &str) -> Option<QueryTerm> {
    if rest.starts_with(':') {
        return None;
    }
    let word = read_word(rest, |next| "!&|()<".contains(next))?;
    let mut term = QueryTerm { text: word.into(), weights: 0, prefix: false };
    if let Some(flags) = rest.strip_prefix(':') {
        *rest = flags.trim_start_matches(|next| next == '*' || WordPosition::weight_of(next).is_some());
        let flags = &flags[..flags.len() - rest.len()];
        term.prefix = flags.contains('*');
        term.weights = flags.chars().filter_map(WordPosition::weight_of).fold(0, |bits, weight| bits | 1 << weight);
    }
    *rest = rest.trim_start();
    Some(term)
}

fn read_operator(rest: &mut &str) -> Result<Option<QueryOp>> {
    let (op, after) = if let Some(after) = rest.strip_prefix(['&', '|']) {
        (if rest.starts_with('&') { QueryOp::And } else { QueryOp::Or }, after)
    } else {
        match rest.strip_prefix('<').and_then(|inner| inner.split_once('>')) {
            Some(("-", after)) => (QueryOp::Phrase(1), after),
            Some((digits, after)) if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) => {
                (QueryOp::phrase(digits.parse().unwrap_or(i64::MAX))?, after)
            }
            _ => return Ok(None),
        }
    };
    *rest = after.trim_start();
    Ok(Some(op))
}

impl QueryOp {
    /// The phrase operator with a distance that a user gives.
    pub fn phrase(distance: i64) -> Result<QueryOp> {
        u16::try_from(distance).ok().filter(|distance| *distance <= MAX_PHRASE_DISTANCE).map(QueryOp::Phrase).ok_or_else(
            || {
                let message = format!(
                    "distance in phrase operator must be an integer value between zero and {MAX_PHRASE_DISTANCE} inclusive"
                );
                Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
            },
        )
    }
}

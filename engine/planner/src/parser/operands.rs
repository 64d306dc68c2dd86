//! Set operations whose first operand stands in parentheses, where an expression may stand, too.
//!
//! ```text
//!  1 = ANY ((SELECT a) UNION (SELECT b))               1 = ANY (SELECT a UNION (SELECT b))
//!  1 = ANY ((SELECT a LIMIT 1) UNION (SELECT b))       1 = ANY (SELECT * FROM (SELECT a LIMIT 1) AS operand UNION (SELECT b))
//! ```
//! sqlparser decides by the first word whether parentheses hold a query.

use super::spellings::{at_end_of, insert, keyword, places};
use sqlparser::keywords::Keyword as K;
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};

/// An open parenthesis.
struct Open {
    /// Its place among the significant tokens.
    at: usize,
    /// Clauses that belong to the whole query in it.
    has_clauses: bool,
    /// UNION or EXCEPT, which bind less than INTERSECT.
    has_sum: bool,
}

/// Changes the tokens of a text.
pub(super) fn respell(tokens: &mut Vec<TokenWithSpan>) {
    if !tokens.iter().any(|token| is_operation(keyword(token))) {
        return;
    }
    let places = places(tokens);
    let word = |tokens: &[TokenWithSpan], at: usize| places.get(at).map_or(K::NoKeyword, |at| keyword(&tokens[*at]));
    let mut open: Vec<Open> = Vec::new();
    let mut wrapped = Vec::new();
    for at in 0..places.len() {
        match (&tokens[places[at]].token, word(tokens, at)) {
            (Token::LParen, _) => open.push(Open { at, has_clauses: false, has_sum: false }),
            (Token::RParen, _) => {
                let Some(operand) = open.pop() else { continue };
                let next = word(tokens, at + 1);
                let is_first = open.last().is_some_and(|outer| outer.at + 1 == operand.at);
                if !is_first || !is_operation(next) {
                    continue;
                }
                let binds_tighter = operand.has_sum && next == K::INTERSECT;
                if !operand.has_clauses && !binds_tighter {
                    for at in [operand.at, at] {
                        tokens[places[at]].token = Token::Whitespace(Whitespace::Space);
                    }
                } else if is_quantifier(before(tokens, &places, operand.at)) {
                    wrapped.push((places[operand.at], places[at]));
                }
            }
            (_, K::ORDER | K::LIMIT | K::OFFSET | K::FETCH | K::FOR | K::WITH) => {
                open.iter_mut().last().into_iter().for_each(|query| query.has_clauses = true);
            }
            (_, K::UNION | K::EXCEPT) => open.iter_mut().last().into_iter().for_each(|query| query.has_sum = true),
            _ => {}
        }
    }
    wrap(tokens, wrapped);
}

/// The word before all parentheses that open up to `at`.
fn before(tokens: &[TokenWithSpan], places: &[usize], at: usize) -> K {
    let mut outwards = places[..at].iter().rev().map(|place| &tokens[*place]);
    // Some of them have become blanks.
    let is_open = |token: &&TokenWithSpan| matches!(token.token, Token::LParen | Token::Whitespace(_));
    outwards.find(|token| !is_open(token)).map_or(K::NoKeyword, keyword)
}

fn is_operation(word: K) -> bool {
    matches!(word, K::UNION | K::EXCEPT | K::INTERSECT)
}

fn is_quantifier(word: K) -> bool {
    matches!(word, K::ANY | K::ALL | K::SOME | K::IN)
}

/// Reads each operand, from its first to its last token, as a table.
fn wrap(tokens: &mut Vec<TokenWithSpan>, operands: Vec<(usize, usize)>) {
    let mut added = Vec::new();
    for (first, last) in operands {
        added.extend(["SELECT", "*", "FROM"].map(|word| (first, word)));
        added.extend(["AS", "operand"].map(|word| (last + 1, word)));
    }
    added.sort_by_key(|(place, _)| *place);
    let token = |word| if word == "*" { Token::Mul } else { Token::make_keyword(word) };
    let added = added.into_iter().map(|(place, word)| (place, at_end_of(&tokens[place - 1], token(word)))).collect();
    insert(tokens, added);
}

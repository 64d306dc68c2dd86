//! Forms of PostgreSQL's grammar that sqlparser does not read, put into forms that it does, where its dialect has no hook.
//!
//! ```text
//!  SELECT (row).*                     SELECT (row)."*"                    see `binder::query::select`
//!  SELECT t.*::text                   SELECT (t.*)::text
//!  UPDATE t SET a[2] = 9              UPDATE t SET a = target[2] = 9      see `binder::expr::subscript`
//!  INSERT INTO t (a[2])               INSERT INTO t (a."target[2]")       likewise
//!  ROWS FROM (f(), g())               "rows from"(f(), g())               see `binder::query::rows_from`
//!  FROM f() AS (a int)                FROM f() f (a int)
//!  FOR NO KEY UPDATE OF t             FOR UPDATE OF weak.t                see `binder::query`
//!  FOR KEY SHARE                      FOR SHARE OF weak                   likewise
//!  t TABLESAMPLE system (5)           t WITH (mark, system (5))           see `marks`
//!  GROUP BY DISTINCT (a)              GROUP BY mark, (a)                  likewise
//!  DROP INDEX CONCURRENTLY i          DROP INDEX i
//! ```
//! Added tokens get the span of a neighbour, so that errors still point into the text.

use super::dialect::{is_other_operator, keyword_of};
use crate::error::is_significant;
use crate::lex::token_cursor::is_word;
use quorate_sort::IndirectSort;
use quorate_types::identifier::is_reserved_word;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Whitespace};

/// The name in front of the subscripts of an assignment. No text can hold it, because of its first character.
pub const ASSIGNMENT_TARGET_MARKER: &str = "\u{0}target";

/// Marks FOR NO KEY UPDATE and FOR KEY SHARE: it qualifies or replaces the table after OF. No SQL text can contain it.
pub const WEAK_LOCK_MARKER: &str = "\u{0}weak";

/// The name of the pseudo-function that stands for ROWS FROM. No SQL text can contain it.
pub const ROWS_FROM_MARKER: &str = "\u{0}rows from";

/// The most functions in one ROWS FROM. Stack is reserved for this many.
pub const MAX_ROWS_FROM_FUNCTIONS: usize = 100;

/// Applies all replacements of this file and of `targets` to the tokens of a text.
pub(crate) fn rewrite_unsupported_forms(tokens: &mut Vec<TokenWithSpan>) {
    quote_field_wildcards(tokens);
    rewrite_top_calls(tokens);
    parenthesize_row_wildcards(tokens);
    rewrite_weak_lock_clauses(tokens);
    super::targets::rewrite_subscripted_targets(tokens);
    rewrite_rows_from(tokens);
    fill_in_function_aliases(tokens);
    strip_drop_index_concurrently(tokens);
    rewrite_tablesample(tokens);
    rewrite_group_by_quantifiers(tokens);
}

/// Makes a name of the TOP in `SELECT top(a)`. Without a parenthesis it gets an error that points to LIMIT.
fn rewrite_top_calls(tokens: &mut [TokenWithSpan]) {
    let mut is_called = false;
    for TokenWithSpan { token, span: _ } in tokens.iter_mut().rev().filter(|token| is_significant(token)) {
        match token {
            Token::Word(word) if is_called && word.keyword == Keyword::TOP => word.keyword = Keyword::NoKeyword,
            _ => {}
        }
        is_called = *token == Token::LParen;
    }
}

/// Quotes the star at the end of a chain of fields that does not begin with a name.
fn quote_field_wildcards(tokens: &mut [TokenWithSpan]) {
    let (mut is_value, mut follows_period) = (false, false);
    for TokenWithSpan { token, span: _ } in tokens.iter_mut().filter(|token| is_significant(token)) {
        if is_value && follows_period && *token == Token::Mul {
            *token = Token::make_word("*", Some('"'));
        }
        is_value = match token {
            Token::RParen | Token::RBracket | Token::Placeholder(_) => true,
            Token::Period => is_value,
            Token::Word(_) => is_value && follows_period,
            _ => false,
        };
        follows_period = *token == Token::Period;
    }
}

/// `TABLESAMPLE method (arguments) REPEATABLE (seed)`. sqlparser takes only a number as the seed, and an OFFSET that follows as a
/// part of the clause.
fn rewrite_tablesample(tokens: &mut Vec<TokenWithSpan>) {
    if !tokens.iter().any(|token| keyword_of(&token.token) == Keyword::TABLESAMPLE) {
        return;
    }
    let places = significant_token_indexes(tokens);
    let token = |at: usize| places.get(at).map(|place| &tokens[*place].token);
    let (mut added, mut replaced) = (Vec::new(), Vec::new());
    for at in (0..places.len()).filter(|at| token(*at).map(keyword_of) == Some(Keyword::TABLESAMPLE)) {
        let open = (at + 2..).step_by(2).find(|at| token(*at) != Some(&Token::Period)).unwrap_or_default();
        let closed = |open: usize| {
            (token(open) == Some(&Token::LParen)).then(|| index_after_closing_bracket(&token, open)).flatten()
        };
        // As a label, the word may stand before FROM (...).
        let is_method = matches!(token(at + 1), Some(Token::Word(word))
            if word.quote_style.is_some() || !is_reserved_word(&word.value.to_lowercase()));
        let Some(mut end) = closed(open).filter(|_| is_method) else { continue };
        if let Some(seeded) = token(end).filter(|next| is_word(next, "repeatable")).and_then(|_| closed(end + 1)) {
            replaced.push((places[end], Token::Comma));
            end = seeded;
        }
        replaced.push((places[at], Token::make_keyword("WITH")));
        let after = |at: usize, new: Token| (places[at] + 1, token_positioned_after(&tokens[places[at]], new));
        added
            .extend([Token::LParen, super::marks::placeholder_token("SAMPLE"), Token::Comma].map(|new| after(at, new)));
        added.push(after(end - 1, Token::RParen));
    }
    replaced.into_iter().for_each(|(place, new)| tokens[place].token = new);
    added.indirect_sort_by_key(|(place, _)| *place);
    insert_tokens(tokens, added);
}

/// ALL or DISTINCT after GROUP BY, where sqlparser would misread the key that follows: as the arguments or an operand of a name
/// `distinct`, or as a modifier of other databases. Before any other key it fails, and the second attempt applies.
fn rewrite_group_by_quantifiers(tokens: &mut Vec<TokenWithSpan>) {
    if !tokens.iter().any(|token| keyword_of(&token.token) == Keyword::GROUP) {
        return;
    }
    let mut added = Vec::new();
    for window in significant_token_indexes(tokens).windows(4) {
        let [group, by, quantifier, next] = [0, 1, 2, 3].map(|at| &tokens[window[at]].token);
        let is_misread = |next: &Token| {
            matches!(next, Token::LParen | Token::Plus | Token::Minus)
                || matches!(keyword_of(next), Keyword::GROUPING | Keyword::OPERATOR)
                || is_other_operator(next)
        };
        tokens[window[2]].token = match [group, by, quantifier].map(keyword_of) {
            [Keyword::GROUP, Keyword::BY, Keyword::ALL] if is_misread(next) => Token::Whitespace(Whitespace::Space),
            [Keyword::GROUP, Keyword::BY, Keyword::DISTINCT] if is_misread(next) => {
                added.push((window[2] + 1, token_positioned_after(&tokens[window[2]], Token::Comma)));
                super::marks::placeholder_token("DISTINCT")
            }
            _ => continue,
        };
    }
    insert_tokens(tokens, added);
}

/// Removes CONCURRENTLY from DROP INDEX, which never blocks writes.
fn strip_drop_index_concurrently(tokens: &mut [TokenWithSpan]) {
    for window in significant_token_indexes(tokens).windows(3) {
        if window.iter().zip(["drop", "index", "concurrently"]).all(|(at, word)| is_word(&tokens[*at].token, word)) {
            tokens[window[2]].token = Token::Whitespace(Whitespace::Space);
        }
    }
}

/// In `FROM f() AS (a int)`, puts the function's name in front of the column list as its alias.
fn fill_in_function_aliases(tokens: &mut [TokenWithSpan]) {
    const QUERY_START_KEYWORDS: [&str; 8] =
        ["select", "values", "with", "table", "insert", "update", "delete", "merge"];
    let mut callers: Vec<usize> = Vec::new();
    let places = significant_token_indexes(tokens);
    for at in 1..places.len() {
        let token = |at: usize| places.get(at).map(|place| &tokens[*place].token);
        let caller = match token(at) {
            Some(Token::LParen) => {
                callers.push(at - 1);
                continue;
            }
            Some(Token::RParen) => callers.pop().and_then(token),
            _ => continue,
        };
        let is_column = |word: &Token| {
            matches!(word, Token::Word(_)) && !QUERY_START_KEYWORDS.iter().any(|verb| is_word(word, verb))
        };
        if token(at + 1).is_some_and(|word| is_word(word, "as"))
            && token(at + 2) == Some(&Token::LParen)
            && token(at + 3).is_some_and(is_column)
            && let Some(name @ Token::Word(_)) = caller.cloned()
        {
            tokens[places[at + 1]].token = name;
        }
    }
}

/// Puts parentheses around a `t.*` that stands before `::`, IS or a comparison.
fn parenthesize_row_wildcards(tokens: &mut Vec<TokenWithSpan>) {
    use Token::{DoubleColon, Eq, Gt, GtEq, Lt, LtEq, Neq};
    let goes_on = |next: &Token| matches!(next, DoubleColon | Eq | Neq | Lt | LtEq | Gt | GtEq) || is_word(next, "is");
    let places = significant_token_indexes(tokens);
    let token = |at: usize| places.get(at).map(|place| &tokens[*place].token);
    let mut enclosed = Vec::new();
    for star in (0..places.len()).filter(|at| token(*at) == Some(&Token::Mul)) {
        let mut first = star;
        while first >= 2 && token(first - 1) == Some(&Token::Period) && matches!(token(first - 2), Some(Token::Word(_)))
        {
            first -= 2;
        }
        if first < star && token(star + 1).is_some_and(goes_on) {
            enclosed.push((places[first], places[star]));
        }
    }
    let around = |(first, last): (usize, usize)| {
        let start = tokens[first].span.start;
        let opening = TokenWithSpan::new(Token::LParen, Span::new(start, start));
        [(first, opening), (last + 1, token_positioned_after(&tokens[last], Token::RParen))]
    };
    let added = enclosed.into_iter().flat_map(around).collect();
    insert_tokens(tokens, added);
}

/// Inserts each new token before the token at its index. The indexes must ascend.
pub(super) fn insert_tokens(tokens: &mut Vec<TokenWithSpan>, added: Vec<(usize, TokenWithSpan)>) {
    if added.is_empty() {
        return;
    }
    let (mut old, mut copied) = (std::mem::take(tokens).into_iter(), 0);
    for (place, token) in added {
        tokens.extend(old.by_ref().take(place.saturating_sub(copied)).chain([token]));
        copied = copied.max(place);
    }
    tokens.extend(old);
}

/// The locks `FOR NO KEY UPDATE` and `FOR KEY SHARE`.
fn rewrite_weak_lock_clauses(tokens: &mut Vec<TokenWithSpan>) {
    let words = significant_token_indexes(tokens);
    let is = |at: usize, word: &str| words.get(at).is_some_and(|token| is_word(&tokens[*token].token, word));
    // For each clause: the index of FOR, the number of words after it to remove, and whether OF follows.
    let mut found = Vec::new();
    for at in (0..words.len()).filter(|at| is(*at, "for")) {
        let spare = match () {
            () if is(at + 1, "no") && is(at + 2, "key") && is(at + 3, "update") => 2,
            () if is(at + 1, "key") && is(at + 2, "share") => 1,
            () => continue,
        };
        found.push((at, spare, is(at + spare + 2, "of")));
    }
    let mut added = Vec::new();
    for (at, spare, names) in found {
        let last = words[at + spare + 1 + usize::from(names)];
        let weak = Token::make_word(WEAK_LOCK_MARKER, Some('"'));
        let new = if names { [weak, Token::Period] } else { [Token::make_keyword("OF"), weak] };
        added.extend(new.map(|token| (last + 1, token_positioned_after(&tokens[last], token))));
        for word in &words[at + 1..=at + spare] {
            tokens[*word].token = Token::Whitespace(Whitespace::Space);
        }
    }
    insert_tokens(tokens, added);
}

/// The indexes of the significant tokens.
pub(crate) fn significant_token_indexes(tokens: &[TokenWithSpan]) -> Vec<usize> {
    (0..tokens.len()).filter(|at| is_significant(&tokens[*at])).collect()
}

pub(super) fn token_positioned_after(token: &TokenWithSpan, new: Token) -> TokenWithSpan {
    TokenWithSpan { token: new, span: Span::new(token.span.end, token.span.end) }
}

/// `ROWS FROM` before a list of calls in parentheses. After a column named `rows`, FROM is never followed by one.
fn rewrite_rows_from(tokens: &mut [TokenWithSpan]) {
    if !tokens.iter().any(|token| is_word(&token.token, "rows")) {
        return;
    }
    let places = significant_token_indexes(tokens);
    for at in 1..places.len() {
        let token = |at: usize| places.get(at).map(|place| &tokens[*place].token);
        let is =
            |at: usize, words: &[&str]| token(at).is_some_and(|token| words.iter().any(|word| is_word(token, word)));
        // `substring(rows FROM (f(a)))` has a name before its parenthesis.
        let before = || (0..at).rfind(|at| token(*at) != Some(&Token::LParen)).unwrap_or_default();
        let begins_item =
            || is(before(), &["from", "join", "lateral", "using"]) || token(before()) == Some(&Token::Comma);
        if !is(at, &["rows"]) || !is(at + 1, &["from"]) || token(at + 2) != Some(&Token::LParen) || !begins_item() {
            continue;
        }
        let open = (at + 4..).step_by(2).find(|at| token(*at) != Some(&Token::Period)).unwrap_or_default();
        let is_call = matches!(token(at + 3), Some(Token::Word(_)))
            && !is(at + 3, &["select", "values", "lateral", "only"])
            && token(open) == Some(&Token::LParen);
        // A join in parentheses may begin with a call, too.
        if is_call
            && matches!(index_after_closing_bracket(&token, open).and_then(token), Some(Token::Comma | Token::RParen))
        {
            tokens[places[at]].token = Token::make_word(ROWS_FROM_MARKER, Some('"'));
            tokens[places[at + 1]].token = Token::Whitespace(Whitespace::Space);
        }
    }
}

/// The index after the parenthesis or bracket that closes the one at `open`.
pub(crate) fn index_after_closing_bracket<'t>(
    token: &impl Fn(usize) -> Option<&'t Token>,
    open: usize,
) -> Option<usize> {
    let (mut at, mut depth) = (open, 0);
    loop {
        match token(at)? {
            Token::LParen | Token::LBracket => depth += 1,
            Token::RParen | Token::RBracket => depth -= 1,
            _ => {}
        }
        at += 1;
        // Deeper nesting is refused anyway, and would make the search quadratic.
        if depth == 0 || depth > 2_000 {
            return (depth == 0).then_some(at);
        }
    }
}

//! Forms of PostgreSQL's grammar that sqlparser does not read, put into forms that it does.
//!
//! ```text
//!  interval(0) '1 day'                interval '1 day' second(0)
//!  substring(a SIMILAR b ESCAPE c)    substring(a FROM b FOR c)
//!  SELECT (row).*                     SELECT (row)."*"                        see `binder::select`
//!  BETWEEN SYMMETRIC a AND b          BETWEEN SYMMETRIC (a) AND b             see `binder::expr`
//!  a OPERATOR(pg_catalog.=) ANY (b)   a = ANY (b)
//!  SELECT (VALUES (1))                SELECT (WITH nothing AS (SELECT) VALUES (1))   see `binder::query`
//!  UPDATE t SET a[2] = 9              UPDATE t SET a = target[2] = 9          see `binder::subscript`
//!  FOR NO KEY UPDATE OF t             FOR UPDATE OF weak.t                    see `binder::query`
//!  FOR KEY SHARE                      FOR SHARE OF weak                       likewise
//! ```
//! Tokens that are added take the place of their neighbours, so that errors still point into the text.

use super::cursor::is_word;
use super::error::is_significant;
use super::operands;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Whitespace};

/// The name in front of the subscripts of an assignment. No text can hold it, because of its first character.
pub const TARGET: &str = "\u{0}target";

/// The WITH query that stands before VALUES and TABLE, so that sqlparser sees a query. No text can hold its name.
pub const NOTHING: &str = "\u{0}nothing";

/// What stands before the table of a lock that leaves keys alone, or in its place. No text can hold it either.
pub const WEAK: &str = "\u{0}weak";

/// Changes the tokens of a text.
pub(super) fn respell(tokens: &mut Vec<TokenWithSpan>) {
    let has_interval = tokens.iter().any(|token| is_word(&token.token, "interval"));
    let has_target = tokens.iter().any(|token| token.token == Token::LBracket)
        && tokens.iter().any(|token| is_word(&token.token, "set"));
    similar(tokens);
    symmetric(tokens);
    operands::respell(tokens);
    for at in 2..tokens.len() {
        if tokens[at].token == Token::Mul
            && tokens[at - 1].token == Token::Period
            && tokens[at - 2].token == Token::RParen
        {
            tokens[at].token = Token::make_word("*", Some('"'));
        }
    }
    if has_interval {
        intervals(tokens);
    }
    queries(tokens);
    weak_locks(tokens);
    named_operators(tokens);
    if has_target {
        targets(tokens);
    }
}

/// The locks `FOR NO KEY UPDATE` and `FOR KEY SHARE`.
fn weak_locks(tokens: &mut Vec<TokenWithSpan>) {
    let words = places(tokens);
    let is = |at: usize, word: &str| words.get(at).is_some_and(|token| is_word(&tokens[*token].token, word));
    // Where FOR is, how many words behind it go, and whether OF follows.
    let mut found = Vec::new();
    for at in (0..words.len()).filter(|at| is(*at, "for")) {
        let spare = match () {
            () if is(at + 1, "no") && is(at + 2, "key") && is(at + 3, "update") => 2,
            () if is(at + 1, "key") && is(at + 2, "share") => 1,
            () => continue,
        };
        found.push((at, spare, is(at + spare + 2, "of")));
    }
    for (at, spare, names) in found.into_iter().rev() {
        let last = words[at + spare + 1 + usize::from(names)];
        let weak = Token::make_word(WEAK, Some('"'));
        let new = if names { [weak, Token::Period] } else { [Token::make_keyword("OF"), weak] };
        let new = new.map(|token| at_end_of(&tokens[last], token));
        tokens.splice(last + 1..last + 1, new);
        for word in &words[at + 1..=at + spare] {
            tokens[*word].token = Token::Whitespace(Whitespace::Space);
        }
    }
}

/// The significant tokens' places.
pub(super) fn places(tokens: &[TokenWithSpan]) -> Vec<usize> {
    (0..tokens.len()).filter(|at| is_significant(&tokens[*at])).collect()
}

pub(super) fn at_end_of(token: &TokenWithSpan, new: Token) -> TokenWithSpan {
    TokenWithSpan { token: new, span: Span::new(token.span.end, token.span.end) }
}

fn intervals(tokens: &mut Vec<TokenWithSpan>) {
    let places = places(tokens);
    for window in places.windows(5).rev() {
        let [word, open, digits, close, text] = [0, 1, 2, 3, 4].map(|at| tokens[window[at]].clone());
        let fits = is_word(&word.token, "interval")
            && open.token == Token::LParen
            && matches!(digits.token, Token::Number(..))
            && close.token == Token::RParen
            && matches!(text.token, Token::SingleQuotedString(_));
        if !fits {
            continue;
        }
        let moved = [
            text.clone(),
            at_end_of(&text, Token::make_keyword("SECOND")),
            at_end_of(&text, Token::LParen),
            at_end_of(&text, digits.token),
            at_end_of(&text, Token::RParen),
        ];
        tokens.splice(window[1]..=window[4], moved);
    }
}

/// `(VALUES (...` and `(TABLE name` are queries, where sqlparser takes them for calls in expressions.
fn queries(tokens: &mut Vec<TokenWithSpan>) {
    if !tokens.iter().any(begins_rows) {
        return;
    }
    for place in places(tokens).windows(3).rev() {
        let [open, word, next] = [0, 1, 2].map(|at| &tokens[place[at]]);
        // `values` may be the name of a column, too.
        let is_query = is_word(&word.token, "table") || next.token == Token::LParen;
        if open.token != Token::LParen || !begins_rows(word) || !is_query {
            continue;
        }
        let with = [
            Token::make_keyword("WITH"),
            Token::make_word(NOTHING, Some('"')),
            Token::make_keyword("AS"),
            Token::LParen,
            Token::make_keyword("SELECT"),
            Token::RParen,
        ];
        let with = with.map(|token| at_end_of(&tokens[place[0]], token));
        tokens.splice(place[1]..place[1], with);
    }
}

fn begins_rows(token: &TokenWithSpan) -> bool {
    is_word(&token.token, "values") || is_word(&token.token, "table")
}

/// `OPERATOR(pg_catalog.=)` before ANY, SOME and ALL, where sqlparser wants the bare operator.
fn named_operators(tokens: &mut [TokenWithSpan]) {
    if !tokens.iter().any(|token| is_word(&token.token, "operator")) {
        return;
    }
    let blank = Token::Whitespace(Whitespace::Space);
    let places = places(tokens);
    for (at, place) in places.iter().enumerate() {
        let token = |ahead: usize| places.get(at + ahead).map(|place| &tokens[*place].token);
        let is_built_in = token(2).is_some_and(|name| is_word(name, "pg_catalog")) && token(3) == Some(&Token::Period);
        let symbol = if is_built_in { 4 } else { 2 };
        let quantified =
            || token(symbol + 2).is_some_and(|it| ["any", "some", "all"].iter().any(|word| is_word(it, word)));
        let fits = is_word(&tokens[*place].token, "operator")
            && token(1) == Some(&Token::LParen)
            && token(symbol + 1) == Some(&Token::RParen)
            && quantified();
        if fits {
            for other in (0..=symbol + 1).filter(|other| *other != symbol) {
                tokens[places[at + other]].token = blank.clone();
            }
        }
    }
}

/// `substring(text SIMILAR pattern ESCAPE escape)` is `substring(text FROM pattern FOR escape)`.
fn similar(tokens: &mut [TokenWithSpan]) {
    if !tokens.iter().any(|token| is_word(&token.token, "similar")) {
        return;
    }
    let places = places(tokens);
    let mut is_open = false;
    for (at, place) in places.iter().enumerate() {
        let is_operator = places.get(at + 1).is_some_and(|next| is_word(&tokens[*next].token, "to"));
        if is_word(&tokens[*place].token, "similar") && !is_operator {
            tokens[*place].token = Token::make_keyword("FROM");
            is_open = true;
        } else if is_open && is_word(&tokens[*place].token, "escape") {
            tokens[*place].token = Token::make_keyword("FOR");
            is_open = false;
        }
    }
}

/// The first bound of `BETWEEN SYMMETRIC a AND b` in parentheses: what looks like a call then is one for sqlparser. Without
/// SYMMETRIC, BETWEEN is ASYMMETRIC in any case.
fn symmetric(tokens: &mut Vec<TokenWithSpan>) {
    let is_either = |token: &TokenWithSpan| matches!(keyword(token), Keyword::SYMMETRIC | Keyword::ASYMMETRIC);
    if !tokens.iter().any(is_either) {
        return;
    }
    let places = places(tokens);
    let mut added = Vec::new();
    // What is open: the keyword that began it, or none for a parenthesis.
    let mut open = Vec::new();
    for (at, place) in places.iter().copied().enumerate() {
        let follows_between = at > 0 && keyword(&tokens[places[at - 1]]) == Keyword::BETWEEN;
        match (&tokens[place].token, keyword(&tokens[place])) {
            (_, Keyword::ASYMMETRIC) if follows_between => {
                tokens[place].token = Token::Whitespace(Whitespace::Space);
            }
            (_, Keyword::SYMMETRIC) if follows_between => {
                open.push(Keyword::SYMMETRIC);
                added.push((place + 1, at_end_of(&tokens[place], Token::LParen)));
            }
            (_, Keyword::AND) if open.last() == Some(&Keyword::SYMMETRIC) => {
                open.pop();
                added.push((place, at_end_of(&tokens[places[at - 1]], Token::RParen)));
            }
            (_, Keyword::CASE) => open.push(Keyword::CASE),
            (_, Keyword::END) if open.last() == Some(&Keyword::CASE) => drop(open.pop()),
            (Token::LParen, _) => open.push(Keyword::NoKeyword),
            (Token::RParen, _) => drop(open.pop()),
            _ => {}
        }
    }
    insert(tokens, added);
}

/// Puts tokens in front of those at places, in ascending order.
pub(super) fn insert(tokens: &mut Vec<TokenWithSpan>, added: Vec<(usize, TokenWithSpan)>) {
    let mut all = Vec::with_capacity(tokens.len() + added.len());
    let mut added = added.into_iter().peekable();
    for (place, token) in std::mem::take(tokens).into_iter().enumerate() {
        while let Some((_, new)) = added.next_if(|(at, _)| *at <= place) {
            all.push(new);
        }
        all.push(token);
    }
    all.extend(added.map(|(_, token)| token));
    *tokens = all;
}

/// The keyword that a token is.
pub(super) fn keyword(token: &TokenWithSpan) -> Keyword {
    match &token.token {
        Token::Word(word) => word.keyword,
        _ => Keyword::NoKeyword,
    }
}

/// Subscripts after a name that SET assigns to.
fn targets(tokens: &mut Vec<TokenWithSpan>) {
    let places = places(tokens);
    let mut inserts = Vec::new();
    let (mut depth, mut in_set, mut is_start) = (0i32, false, false);
    let mut at = 0;
    while at < places.len() {
        let token = &tokens[places[at]].token;
        match token {
            Token::LParen | Token::LBracket => depth += 1,
            Token::RParen | Token::RBracket => depth -= 1,
            Token::SemiColon => in_set = false,
            _ => {}
        }
        let begins_list = is_word(token, "set");
        if depth == 0 && ["from", "where", "returning"].iter().any(|word| is_word(token, word)) {
            in_set = false;
        }
        if is_start
            && matches!(token, Token::Word(_))
            && let Some(end) = subscripts_end(tokens, &places, at + 1)
        {
            inserts.push(places[at]);
            at = end;
        }
        in_set |= begins_list;
        is_start = begins_list || in_set && depth == 0 && *token == Token::Comma;
        at += 1;
    }
    for place in inserts.into_iter().rev() {
        let added = [Token::Eq, Token::make_word(TARGET, Some('"'))].map(|token| at_end_of(&tokens[place], token));
        tokens.splice(place + 1..place + 1, added);
    }
}

/// The place behind `[...]...`, if an equals sign follows there.
fn subscripts_end(tokens: &[TokenWithSpan], places: &[usize], from: usize) -> Option<usize> {
    let token = |at: usize| places.get(at).map(|place| &tokens[*place].token);
    let mut at = from;
    while token(at) == Some(&Token::LBracket) {
        let mut depth = 0;
        loop {
            match token(at)? {
                Token::LBracket => depth += 1,
                Token::RBracket => depth -= 1,
                _ => {}
            }
            at += 1;
            if depth == 0 {
                break;
            }
        }
    }
    (at > from && token(at) == Some(&Token::Eq)).then_some(at)
}

//! From text to vectors and queries.

use super::dictionary::{DocumentToken, analyze};
use super::split_off_config;
use crate::Call;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::search::{
    MAX_PHRASE_DISTANCE, MAX_POSITIONS_PER_WORD, QueryOp, QueryTerm, StopWordPrunedQuery, TsConfiguration, TsQuery,
    TsVectorBuilder, WordPosition, parse_query,
};
use quorate_types::{Json, Value, interrupt, stack};
use std::borrow::Cow;

/// The vector of several texts, with `gap` unused positions between them.
pub fn to_vector<'t>(config: TsConfiguration, texts: impl IntoIterator<Item = &'t str>, gap: usize) -> Result<Value> {
    let (mut vector, mut before) = (TsVectorBuilder::default(), 0);
    for text in texts {
        let (mut last, mut has_words) = (0, false);
        analyze(config, text, &mut |DocumentToken { place, word, .. }| {
            (last, has_words) = (place, has_words || word.is_some());
            word.map_or(Ok(()), |word| vector.push(&word, Some(WordPosition::new(before + place, 0))))
        })?;
        before += last + if has_words { gap } else { 0 };
    }
    vector.finish(MAX_POSITIONS_PER_WORD - 1)
}

/// The parts of a JSON document that are searched.
#[derive(Default)]
struct JsonSearchFilter {
    keys: bool,
    strings: bool,
    numbers: bool,
    booleans: bool,
}

impl JsonSearchFilter {
    fn parse_filter(filter: &Json) -> Result<JsonSearchFilter> {
        let mut parts = JsonSearchFilter::default();
        for name in if let Json::Array(names) = filter { names.as_slice() } else { std::slice::from_ref(filter) } {
            match if let Json::String(name) = name { name.to_lowercase() } else { name.to_text() }.as_str() {
                "all" => parts = JsonSearchFilter { keys: true, strings: true, numbers: true, booleans: true },
                "key" => parts.keys = true,
                "string" => parts.strings = true,
                "numeric" => parts.numbers = true,
                "boolean" => parts.booleans = true,
                other => {
                    let error =
                        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("wrong flag in flag array: \"{other}\""));
                    return Err(error.with_hint(
                        "Possible values are: \"string\", \"numeric\", \"boolean\", \"key\", and \"all\".",
                    ));
                }
            }
        }
        Ok(parts)
    }

    fn collect<'j>(&self, json: &'j Json, texts: &mut Vec<Cow<'j, str>>) {
        stack::with_enough_stack(|| match json {
            Json::String(text) if self.strings => texts.push(text.as_str().into()),
            Json::Number(_) if self.numbers => texts.push(json.to_text().into()),
            Json::Bool(_) if self.booleans => texts.push(json.to_text().into()),
            Json::Array(elements) => elements.iter().for_each(|element| self.collect(element, texts)),
            Json::Object(pairs) => {
                for (key, value) in pairs {
                    texts.extend(self.keys.then_some(Cow::Borrowed(key.as_str())));
                    self.collect(value, texts);
                }
            }
            _ => {}
        });
    }
}

/// `to_tsvector` of a text or of JSON, and `jsonb_to_tsvector`.
pub(super) fn call_to_tsvector(call: &Call<'_>) -> Result<Value> {
    let (config, call) = split_off_config(call)?;
    if let Value::Text(text) = call.arg(0) {
        return to_vector(config, [text.as_str()], 0);
    }
    let parts = match call.optional_arg(1) {
        Some(filter) => JsonSearchFilter::parse_filter(&*crate::json::json_tree(filter)?)?,
        None => JsonSearchFilter { strings: true, ..JsonSearchFilter::default() },
    };
    let (json, mut texts) = (crate::json::json_tree(call.arg(0))?, Vec::new());
    parts.collect(&json, &mut texts);
    to_vector(config, texts.iter().map(|text| &**text), 1)
}

/// The ways to write a query.
#[derive(Clone, Copy)]
pub(super) enum QuerySyntax {
    /// As the type reads it.
    Operators,
    /// All words, in any order.
    Plain,
    /// All words, in this order.
    Phrase,
    /// With quotes, `or` and `-`; never an error.
    Web,
}

pub(super) fn to_query(config: TsConfiguration, text: &str, syntax: QuerySyntax) -> Result<TsQuery> {
    match syntax {
        QuerySyntax::Operators => {
            parse_query(text, &mut |term| text_to_operand(config, &term.text, (term.weights, term.prefix), true))
        }
        QuerySyntax::Plain => Ok(text_to_operand(config, text, (0, false), false)?.query),
        QuerySyntax::Phrase => Ok(text_to_operand(config, text, (0, false), true)?.query),
        QuerySyntax::Web => parse_websearch_query(config, text),
    }
}

/// The normal forms of a text as one operand.
fn text_to_operand(
    config: TsConfiguration,
    text: &str,
    (weights, prefix): (u8, bool),
    is_phrase: bool,
) -> Result<StopWordPrunedQuery> {
    let (mut query, mut last) = (TsQuery::default(), 0);
    analyze(config, text, &mut |DocumentToken { place, word, .. }| {
        let Some(text) = word else { return Ok(()) };
        let distance = (place - std::mem::replace(&mut last, place)).min(usize::from(MAX_PHRASE_DISTANCE));
        let op = if is_phrase { QueryOp::Phrase(distance as u16) } else { QueryOp::And };
        query = std::mem::take(&mut query).join(op, TsQuery::term(QueryTerm { text, weights, prefix })?)?;
        Ok(())
    })?;
    Ok(query.into())
}

fn is_skipped(next: char) -> bool {
    next.is_whitespace() || "!&|()<".contains(next)
}

fn parse_websearch_query(config: TsConfiguration, text: &str) -> Result<TsQuery> {
    let (mut any, mut all) = (TsQuery::default(), TsQuery::default());
    let (mut rest, mut negations, mut after_operand) = (text, 0, false);
    loop {
        interrupt::spend(1)?;
        rest = rest.trim_start_matches(is_skipped);
        if rest.is_empty() {
            return any.join(QueryOp::Or, all);
        }
        if std::mem::take(&mut after_operand) && starts_with_or(rest) {
            any = any.join(QueryOp::Or, std::mem::take(&mut all))?;
            rest = &rest[2..];
        } else if let Some(after) = rest.strip_prefix('-') {
            (rest, negations) = (after, negations + 1);
        } else {
            let (operand, after) = match rest.strip_prefix('"') {
                Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
                None => {
                    let ends = |(_, next): &(usize, char)| is_skipped(*next) || "\":".contains(*next);
                    rest.split_at(rest.char_indices().skip(1).find(ends).map_or(rest.len(), |(at, _)| at))
                }
            };
            let operand = text_to_operand(config, operand, (0, false), true)?.query;
            all = all.join(QueryOp::And, (0..negations).try_fold(operand, |query, _| query.negated())?)?;
            (rest, negations, after_operand) = (after, 0, true);
        }
    }
}

/// Whether a text begins with the word `or`, and has something after it.
fn starts_with_or(text: &str) -> bool {
    let Some((_, after)) = text.split_at_checked(2).filter(|(word, _)| word.eq_ignore_ascii_case("or")) else {
        return false;
    };
    let mut after = after.chars();
    after.next().is_some_and(|next| !next.is_alphanumeric() && !"-_".contains(next))
        && after.any(|next| !next.is_whitespace())
}

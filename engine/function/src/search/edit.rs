//! Functions that take vectors and queries apart and put them together.

use crate::Call;
use quorate_types::budget::ListBuilder;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::search::{
    Lexeme, MAX_POSITIONS_PER_WORD, QueryNode, QueryOp, QueryOperand, TsQuery, TsVectorBuilder, WordPosition, lexemes,
};
use quorate_types::{Type, Value, stack};
use std::collections::BTreeSet;

/// A vector made of the words of the first argument.
fn rebuild_vector(
    call: &Call<'_>,
    mut add: impl FnMut(&mut TsVectorBuilder, Lexeme<'_>) -> Result<()>,
) -> Result<Value> {
    let mut vector = TsVectorBuilder::default();
    lexemes(call.arg(0)).try_for_each(|word| add(&mut vector, word))?;
    vector.finish(MAX_POSITIONS_PER_WORD)
}

/// The elements of an array, or the value itself if it is not an array.
fn elements(value: &Value) -> &[Value] {
    crate::value::as_array(value).map_or(std::slice::from_ref(value), |array| array.values())
}

fn string_set(value: &Value) -> BTreeSet<&str> {
    elements(value).iter().filter_map(Value::as_str).collect()
}

fn parse_weight(letter: &Value) -> Result<u8> {
    let letter = letter.as_str().unwrap_or_default();
    let unknown = || Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized weight: \"{letter}\""));
    letter.chars().next().and_then(WordPosition::weight_of).ok_or_else(unknown)
}

pub(super) fn length(call: &Call<'_>) -> Result<Value> {
    Ok(Value::Int4(lexemes(call.arg(0)).count() as i32))
}

pub(super) fn strip(call: &Call<'_>) -> Result<Value> {
    rebuild_vector(call, |vector, word| vector.push(word.text, None))
}

pub(super) fn set_weight(call: &Call<'_>) -> Result<Value> {
    let (weight, only) = (parse_weight(call.arg(1))?, call.optional_arg(2).map(string_set));
    rebuild_vector(call, |vector, word| {
        let is_meant = only.as_ref().is_none_or(|only| only.contains(word.text));
        vector.push_all(
            word.text,
            word.positions().map(|it| if is_meant { WordPosition::new(it.place(), weight) } else { it }),
        )
    })
}

pub(super) fn delete(call: &Call<'_>) -> Result<Value> {
    let deleted = string_set(call.arg(1));
    rebuild_vector(call, |vector, word| match deleted.contains(word.text) {
        true => Ok(()),
        false => vector.push_all(word.text, word.positions()),
    })
}

pub(super) fn filter(call: &Call<'_>) -> Result<Value> {
    let kept = elements(call.arg(1)).iter().map(parse_weight).collect::<Result<BTreeSet<u8>>>()?;
    rebuild_vector(call, |vector, word| {
        word.positions().filter(|it| kept.contains(&it.weight())).try_for_each(|it| vector.push(word.text, Some(it)))
    })
}

/// `||`: the positions of the second vector follow those of the first.
pub(super) fn concat(call: &Call<'_>) -> Result<Value> {
    let last = lexemes(call.arg(0)).flat_map(Lexeme::positions).map(WordPosition::place).max().unwrap_or(0);
    let mut vector = TsVectorBuilder::default();
    for (side, shift) in [(call.arg(0), 0), (call.arg(1), last)] {
        for word in lexemes(side) {
            vector
                .push_all(word.text, word.positions().map(|it| WordPosition::new(it.place() + shift, it.weight())))?;
        }
    }
    vector.finish(MAX_POSITIONS_PER_WORD)
}

pub(super) fn to_array(call: &Call<'_>) -> Result<Value> {
    Ok(ListBuilder::collect(lexemes(call.arg(0)).map(|word| Ok(word.text.into())))?.finish(Type::Text))
}

pub(super) fn from_array(call: &Call<'_>) -> Result<Value> {
    let mut vector = TsVectorBuilder::default();
    for word in elements(call.arg(0)) {
        match word.as_str() {
            None => return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "lexeme array may not contain nulls")),
            Some("") => {
                let message = "lexeme array may not contain empty strings";
                return Err(Error::new(SqlState::ZERO_LENGTH_CHARACTER_STRING, message));
            }
            Some(word) => vector.push(word, None)?,
        }
    }
    vector.finish(MAX_POSITIONS_PER_WORD)
}

pub(super) fn unnest(call: &Call<'_>) -> Result<Value> {
    let row = |word: Lexeme<'_>| {
        let list = |value: fn(WordPosition) -> Value, ty: Type| match word.has_positions() {
            true => ListBuilder::collect(word.positions().map(|it| Ok(value(it)))).map(|list| list.finish(ty)),
            false => Ok(Value::Null),
        };
        let places = list(|it| Value::Int2(it.place() as i16), Type::Int2)?;
        let weights = list(|it| it.letter().to_string().into(), Type::Text)?;
        Ok(Value::Record([word.text.into(), places, weights].into()))
    };
    Ok(ListBuilder::collect(lexemes(call.arg(0)).map(row))?.finish(Type::Record))
}

pub(super) fn combine_queries(call: &Call<'_>, op: QueryOp) -> Result<Value> {
    Ok(TsQuery::of(call.arg(0))?.join(op, TsQuery::of(call.arg(1))?)?.value())
}

/// `@>`: whether a query has all words of another.
pub(super) fn contains(whole: &Value, part: &Value) -> Result<Value> {
    let (whole, part) = (TsQuery::of(whole)?, TsQuery::of(part)?);
    let words: BTreeSet<&str> = whole.terms().map(|term| term.text.as_str()).collect();
    Ok(part.terms().all(|term| words.contains(term.text.as_str())).into())
}

/// `querytree`: the query without its negations, or `T` if nothing is left.
pub(super) fn indexable_part(call: &Call<'_>) -> Result<Value> {
    let (query, mut text) = (TsQuery::of(call.arg(0))?, String::new());
    let Some(root) = query.root() else { return Ok(text.into()) };
    without_negations(root)?.write(&mut text);
    Ok(if text.is_empty() { "T".into() } else { text.into() })
}

fn without_negations(operand: QueryOperand<'_>) -> Result<TsQuery> {
    stack::with_enough_stack(|| match operand.node() {
        QueryNode::Term(term) => TsQuery::term(term.clone()),
        QueryNode::Not(_) => Ok(TsQuery::default()),
        QueryNode::Binary(left, op, right) => match (without_negations(left)?, without_negations(right)?) {
            (left, right) if op == QueryOp::Or && left.size().min(right.size()) == 0 => Ok(TsQuery::default()),
            (left, right) => left.join(op, right),
        },
    })
}

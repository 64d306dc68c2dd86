//! Functions of texts. Positions and lengths count characters.

use crate::Volatility::{Immutable, Stable};
use crate::{Builtin, Call, builtin, text_value};
use quorate_types::budget::{ListBuilder, TextBuilder, ValueBudget, interruptible_chunks};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value, interrupt};
use std::collections::BTreeMap;

/// A text is cut by bytes if it begins with ASCII. A longer beginning is counted piece by piece.
const MAX_ASCII_PROBE_BYTES: usize = 1 << 10;
/// In a text up to this length, trying each position is faster than preparing a search.
const MAX_PLAIN_SEARCH_BYTES: usize = 64;
/// A longer list of characters is made into a set.
const MAX_SEARCHED_SET_BYTES: usize = 8;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "length(text) -> int4; length(bpchar) -> int4; char_length(text) -> int4; char_length(bpchar) -> int4; \
         character_length(text) -> int4; character_length(bpchar) -> int4",
        Immutable,
        length,
    ),
    builtin("lower(text) -> text", Immutable, |c| rewrite_text(c, push_lowercase)),
    builtin("upper(text) -> text", Immutable, |c| rewrite_text(c, push_uppercase)),
    builtin("initcap(text) -> text", Immutable, initcap),
    builtin("btrim(text, text?) -> text", Immutable, |c| trim(c, true, true)),
    builtin("ltrim(text, text?) -> text", Immutable, |c| trim(c, true, false)),
    builtin("rtrim(text, text?) -> text", Immutable, |c| trim(c, false, true)),
    builtin("substring(text, int4, int4?) -> text; substr(text, int4, int4?) -> text", Immutable, |c| {
        let (skip, take) = span(c.int(1), c.optional_arg(2).and_then(Value::as_i64))?;
        Ok(text_value(split_at(split_at(c.text(0), skip).1, take).0))
    }),
    builtin("strpos(text, text) -> int4; position(text, text) -> int4", Immutable, |c| {
        Ok(Value::Int4(find(c.text(0), c.text(1)).map_or(0, |at| c.text(0)[..at].chars().count() as i32 + 1)))
    }),
    builtin("replace(text, text, text) -> text", Immutable, replace),
    builtin("translate(text, text, text) -> text", Immutable, translate),
    builtin("overlay(text, text, int4, int4?) -> text", Immutable, overlay),
    builtin("concat(any?...) -> text", Stable, |c| join_arguments(c, 0, "")).takes_nulls(),
    builtin("concat_ws(text, any?...) -> text", Stable, |c| {
        c.arg(0).as_str().map_or(Ok(Value::Null), |by| join_arguments(c, 1, by))
    })
    .takes_nulls(),
    builtin("left(text, int4) -> text", Immutable, |c| Ok(text_value(split_at(c.text(0), chars_to_keep(c)).0))),
    builtin("right(text, int4) -> text", Immutable, right),
    builtin("lpad(text, int4, text?) -> text", Immutable, |c| pad(c, true)),
    builtin("rpad(text, int4, text?) -> text", Immutable, |c| pad(c, false)),
    builtin("repeat(text, int4) -> text", Immutable, |c| {
        let mut out = TextBuilder::default();
        out.repeat(c.text(0), usize::try_from(c.int(1)).unwrap_or(0))?;
        Ok(out.finish())
    }),
    builtin("reverse(text) -> text", Immutable, reverse),
    builtin("split_part(text, text, int4) -> text", Immutable, split_part),
    builtin("starts_with(text, text) -> bool", Immutable, |c| Ok(c.text(0).starts_with(c.text(1)).into())),
    builtin("ascii(text) -> int4", Immutable, |c| Ok(c.text(0).chars().next().map_or(0, |first| first as i32).into())),
    builtin("chr(int4) -> text", Immutable, |c| chr(c.int(0))),
    builtin("to_hex(int4) -> text", Immutable, |c| Ok(hex_text(u64::from(c.int(0) as u32)))),
    builtin("to_hex(int8) -> text", Immutable, |c| Ok(hex_text(c.int(0).cast_unsigned()))),
    builtin(
        "string_to_array(text, text, text?) -> text[]; string_to_table(text, text, text?) -> setof text",
        Immutable,
        split,
    )
    .takes_nulls(),
];

/// char(n) is measured without its padding.
fn length(call: &Call<'_>) -> Result<Value> {
    let text = if matches!(call.arg(0), Value::Bpchar(_)) { call.text(0).trim_end_matches(' ') } else { call.text(0) };
    Ok(Value::Int4(text.chars().count() as i32))
}

/// The first argument, rewritten piece by piece.
fn rewrite_text(call: &Call<'_>, change: impl FnMut(&str, &mut String)) -> Result<Value> {
    let mut out = TextBuilder::default();
    out.push_changed(call.text(0), change)?;
    Ok(out.finish())
}

fn push_lowercase(text: &str, out: &mut String) {
    if !text.is_ascii() {
        return out.push_str(&text.to_lowercase());
    }
    let start = out.len();
    out.push_str(text);
    out[start..].make_ascii_lowercase();
}

fn push_uppercase(text: &str, out: &mut String) {
    if !text.is_ascii() {
        return out.extend(text.chars().map(upper));
    }
    let start = out.len();
    out.push_str(text);
    out[start..].make_ascii_uppercase();
}

/// As in the C library, a character whose upper case is not a single character stays unchanged.
#[inline]
fn upper(character: char) -> char {
    if character.is_ascii() {
        return character.to_ascii_uppercase();
    }
    let mut upper = character.to_uppercase();
    upper.next().filter(|_| upper.next().is_none()).unwrap_or(character)
}

fn initcap(call: &Call<'_>) -> Result<Value> {
    let mut inside = false;
    rewrite_text(call, |piece, out| {
        for character in piece.chars() {
            match inside {
                true if character.is_ascii() => out.push(character.to_ascii_lowercase()),
                true => out.extend(character.to_lowercase()),
                false => out.push(upper(character)),
            }
            inside = character.is_alphanumeric();
        }
    })
}

/// The first byte at which `part` stands in `text`.
fn find(text: &str, part: &str) -> Option<usize> {
    let (Some(first), ..=MAX_PLAIN_SEARCH_BYTES) = (part.as_bytes().first(), text.len()) else {
        return text.find(part);
    };
    let text = text.as_bytes();
    (0..text.len()).find(|at| text[*at] == *first && text[*at..].starts_with(part.as_bytes()))
}

/// The parts between delimiters. An empty delimiter stands nowhere.
fn fields<'t>(text: &'t str, delimiter: &'t str) -> impl Iterator<Item = &'t str> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let end = if delimiter.is_empty() { None } else { find(text, delimiter) };
        rest = end.map(|end| &text[end + delimiter.len()..]);
        Some(&text[..end.unwrap_or(text.len())])
    })
}

/// Splits a text after `count` characters.
fn split_at(text: &str, count: usize) -> (&str, &str) {
    let head = &text.as_bytes()[..count.min(text.len())];
    if head.len() <= MAX_ASCII_PROBE_BYTES && head.is_ascii() {
        return text.split_at(head.len());
    }
    let (mut left, mut at) = (count, 0);
    for piece in interruptible_chunks(text).take_while(|_| count < text.len()) {
        match piece.chars().count() {
            all if all <= left => (left, at) = (left - all, at + piece.len()),
            _ => return text.split_at(at + piece.char_indices().nth(left).map_or(0, |(at, _)| at)),
        }
    }
    (text, "")
}

/// The units to skip and to take for `FROM start FOR length`. Positions count from 1 and may lie outside.
pub(crate) fn span(start: i64, length: Option<i64>) -> Result<(usize, usize)> {
    if length.is_some_and(|length| length < 0) {
        return Err(Error::new(SqlState::SUBSTRING_ERROR, "negative substring length not allowed"));
    }
    let (first, end) = (start.max(1), length.map_or(i64::MAX, |length| start.saturating_add(length)));
    Ok(((first - 1) as usize, usize::try_from(end - first).unwrap_or(0)))
}

/// The characters that `left` and `right` keep: all but |n| for a negative n.
fn chars_to_keep(call: &Call<'_>) -> usize {
    usize::try_from(call.int(1))
        .unwrap_or_else(|_| call.text(0).chars().count().saturating_sub(call.int(1).unsigned_abs() as usize))
}

fn right(call: &Call<'_>) -> Result<Value> {
    // In PostgreSQL, the least integer is its own opposite.
    let kept = if call.int(1) == i64::from(i32::MIN) { usize::MAX } else { chars_to_keep(call) };
    Ok(text_value(split_at(call.text(0), call.text(0).chars().count().saturating_sub(kept)).1))
}

fn pad(call: &Call<'_>, on_left: bool) -> Result<Value> {
    let (length, fill) =
        (usize::try_from(call.int(1)).unwrap_or(0), call.optional_arg(2).map_or(" ", |_| call.text(2)));
    let text = split_at(call.text(0), length).0;
    let (missing, each) = (length - text.chars().count(), fill.chars().count().max(1));
    let mut out = TextBuilder::default();
    out.push(if on_left { "" } else { text })?;
    out.repeat(fill, missing / each)?;
    out.push(split_at(fill, missing % each).0)?;
    out.push(if on_left { text } else { "" })?;
    Ok(out.finish())
}

/// Each character of `from` with its counterpart in `to`, if there is one. Of equal characters the first counts.
fn translation_map(from: &str, to: &str) -> Result<BTreeMap<char, Option<char>>> {
    let (mut pairs, mut to) = (BTreeMap::new(), to.chars());
    for character in from.chars() {
        interrupt::spend(2)?;
        pairs.entry(character).or_insert(to.next());
    }
    Ok(pairs)
}

fn trim(call: &Call<'_>, left: bool, right: bool) -> Result<Value> {
    let characters = call.optional_arg(1).map_or(" ", |_| call.text(1));
    let set = if characters.len() > MAX_SEARCHED_SET_BYTES { Some(translation_map(characters, "")?) } else { None };
    let is_listed = |character: char| match &set {
        Some(set) => set.contains_key(&character),
        None => characters.chars().any(|listed| listed == character),
    };
    let goes = |character: char| is_listed(character) && !interrupt::should_stop(1);
    interrupt::run_abortable(|| {
        let text = if left { call.text(0).trim_start_matches(goes) } else { call.text(0) };
        text_value(if right { text.trim_end_matches(goes) } else { text })
    })
}

fn translate(call: &Call<'_>) -> Result<Value> {
    let pairs = translation_map(call.text(1), call.text(2))?;
    rewrite_text(call, |piece, out| out.extend(piece.chars().filter_map(|c| pairs.get(&c).copied().unwrap_or(Some(c)))))
}

fn replace(call: &Call<'_>) -> Result<Value> {
    if call.text(1).is_empty() {
        return Ok(call.arg(0).clone());
    }
    let mut out = TextBuilder::default();
    for (at, part) in fields(call.text(0), call.text(1)).enumerate() {
        if at > 0 {
            out.push(call.text(2))?;
        }
        out.push(part)?;
    }
    Ok(out.finish())
}

fn reverse(call: &Call<'_>) -> Result<Value> {
    let mut out = TextBuilder::default();
    for piece in Vec::from_iter(interruptible_chunks(call.text(0))).into_iter().rev() {
        out.write(piece.len(), |out| out.extend(piece.chars().rev()))?;
    }
    Ok(out.finish())
}

/// `overlay(text placing with from start for length)`
fn overlay(call: &Call<'_>) -> Result<Value> {
    let length = call.optional_arg(3).and_then(Value::as_i64).unwrap_or_else(|| call.text(1).chars().count() as i64);
    let (head, tail) = (span(1, Some(call.int(2) - 1))?.1, span(call.int(2) + length, None)?.0);
    let mut out = TextBuilder::default();
    [split_at(call.text(0), head).0, call.text(1), split_at(call.text(0), tail).1]
        .iter()
        .try_for_each(|part| out.push(part))?;
    Ok(out.finish())
}

/// The text forms of the arguments from `from` on that are not NULL.
fn join_arguments(call: &Call<'_>, from: usize, separator: &str) -> Result<Value> {
    let mut out = TextBuilder::default();
    for (count, at) in (from..call.args.len()).filter(|at| !call.arg(*at).is_null()).enumerate() {
        if count > 0 && !separator.is_empty() {
            out.push(separator)?;
        }
        out.push_value(call.arg(at), call.arg_type(at), call.types)?;
    }
    Ok(out.finish())
}

/// Field n from 1, or from the end for a negative n.
fn split_part(call: &Call<'_>) -> Result<Value> {
    let (text, delimiter, place) = (call.text(0), call.text(1), call.int(2));
    if place == 0 {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "field position must not be zero"));
    }
    let fields = || fields(text, delimiter).take_while(|_| !interrupt::should_stop(2));
    interrupt::run_abortable(|| {
        let place = if place > 0 { place - 1 } else { fields().count() as i64 + place };
        text_value(usize::try_from(place).ok().and_then(|place| fields().nth(place)).unwrap_or_default())
    })
}

fn hex_text(number: u64) -> Value {
    let digits: [u8; 16] = std::array::from_fn(|at| b"0123456789abcdef"[(number >> (60 - 4 * at) & 15) as usize]);
    let zeros = (number.leading_zeros() as usize / 4).min(digits.len() - 1);
    text_value(std::str::from_utf8(&digits[zeros..]).unwrap_or_default())
}

fn chr(code: i64) -> Result<Value> {
    let (state, message) = match u32::try_from(code).map(char::from_u32) {
        Ok(Some('\0')) => (SqlState::PROGRAM_LIMIT_EXCEEDED, "null character not permitted".to_owned()),
        Ok(Some(character)) => return Ok(text_value(&*character.encode_utf8(&mut [0; 4]))),
        Ok(None) => (SqlState::PROGRAM_LIMIT_EXCEEDED, format!("requested character too large for encoding: {code}")),
        Err(_) => (SqlState::INVALID_PARAMETER_VALUE, "character number must be positive".to_owned()),
    };
    Err(Error::new(state, message))
}

/// The parts between separators; a NULL separator cuts between all characters. The third argument stands for NULL.
fn split(call: &Call<'_>) -> Result<Value> {
    let Some(text) = call.arg(0).as_str() else { return Ok(Value::Null) };
    let value = |part: &str| Ok(Value::from(Some(part).filter(|part| Some(*part) != call.arg(2).as_str())));
    let parts = match call.arg(1).as_str() {
        _ if text.is_empty() => ListBuilder::default(),
        Some(separator) => ListBuilder::collect(fields(text, separator).map(value))?,
        None => {
            // The size is known, so a result that cannot fit is refused before it is begun.
            drop(ValueBudget::of(text.chars().count() * size_of::<Value>())?);
            ListBuilder::collect(text.split_inclusive(|_| true).map(value))?
        }
    };
    Ok(parts.finish(Type::Text))
}

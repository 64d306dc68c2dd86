//! Functions of regular expressions and of other patterns.

use crate::Volatility::Immutable;
use crate::regexes::{Pattern, RegexFlags, RegexMatch, similar_to};
use crate::value::as_array;
use crate::{Builtin, builtin};
use crate::{Call, text_value};
use quorate_types::budget::{ListBuilder, TextBuilder};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value, like};
use std::sync::Arc;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("substring(text, text) -> text", Immutable, |c| substring(c, c.text(1))),
    builtin("substring(text, text, text) -> text", Immutable, |c| {
        escape(c, 2).and_then(|escape| substring(c, &similar_to(c.text(1), escape)?))
    }),
    builtin("like_escape(text, text) -> text", Immutable, |c| like_escape(c.text(0), escape(c, 1)?)),
    builtin("similar_to_escape(text, text?) -> text", Immutable, |c| {
        escape(c, 1).and_then(|escape| similar_to(c.text(0), escape)).map(text_value)
    }),
    builtin(
        "regexp_replace(text, text, text, text?) -> text; \
         regexp_replace(text, text, text, int4, int4?, text?) -> text",
        Immutable,
        replace,
    ),
    builtin("regexp_like(text, text, text?) -> bool", Immutable, |c| {
        flags(c, 2, "regexp_like", true)
            .and_then(|flags| c.regexes.is_match(c.text(1), flags, c.text(0)))
            .map(Value::Bool)
    }),
    builtin("regexp_count(text, text, int4?, text?) -> int4", Immutable, count),
    builtin("regexp_instr(text, text, int4?, int4?, int4?, text?, int4?) -> int4", Immutable, position),
    builtin("regexp_substr(text, text, int4?, int4?, text?, int4?) -> text", Immutable, substr),
    builtin("regexp_match(text, text, text?) -> text[]", Immutable, first_match),
    builtin("regexp_matches(text, text, text?) -> setof text[]", Immutable, all_matches),
    builtin("regexp_split_to_array(text, text, text?) -> text[]", Immutable, |c| split(c, "regexp_split_to_array")),
    builtin("regexp_split_to_table(text, text, text?) -> setof text", Immutable, |c| split(c, "regexp_split_to_table")),
];

/// The options in argument `index`; `g` is refused by functions that return one thing.
fn flags(call: &Call<'_>, index: usize, function: &str, refuse_global: bool) -> Result<RegexFlags> {
    let flags = RegexFlags::parse(call.text(index))?;
    if flags.global && refuse_global {
        let message = format!("{function}() does not support the \"global\" option");
        let error = Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
        let is_match = function == "regexp_match";
        return Err(if is_match { error.with_hint("Use the regexp_matches function instead.") } else { error });
    }
    Ok(RegexFlags { global: false, ..flags })
}

/// The pattern in argument 1, with the options in argument `index`.
fn pattern(call: &Call<'_>, index: usize, function: &str) -> Result<Arc<Pattern>> {
    let flags = flags(call, index, function, true)?;
    call.regexes.get(call.text(1), flags)
}

/// The escape character in argument `index`, a backslash if it is absent.
fn escape(call: &Call<'_>, index: usize) -> Result<Option<char>> {
    match call.optional_arg(index).and_then(Value::as_str) {
        Some(escape) => like::escape_char(escape),
        None => Ok(Some('\\')),
    }
}

/// The pattern of LIKE with the backslash as its escape character. PostgreSQL's dumps write an ESCAPE clause as this call.
fn like_escape(pattern: &str, escape: Option<char>) -> Result<Value> {
    let (mut written, mut is_escaped) = (TextBuilder::default(), false);
    written.push_changed(pattern, |piece, out| {
        for character in piece.chars() {
            let escapes = !is_escaped && Some(character) == escape;
            out.extend((escapes || character == '\\' && !is_escaped).then_some('\\'));
            out.extend((!escapes).then_some(character));
            is_escaped = escapes;
        }
    })?;
    Ok(written.finish())
}

/// The text of a group; `None` if there is no match, no such group, or it took no part.
fn group_text<'t>(text: &'t str, found: Option<&RegexMatch>, group: usize) -> Option<&'t str> {
    let (start, end) = found?.get(group).copied().flatten()?;
    text.get(start..end)
}

/// The first group of the first match, or the whole of it.
fn substring(call: &Call<'_>, pattern: &str) -> Result<Value> {
    let found = call.regexes.get(pattern, RegexFlags::default())?.find_at(call.text(0), 0)?;
    let group = found.as_ref().map_or(0, |found| usize::from(found.len() > 1));
    Ok(group_text(call.text(0), found.as_ref(), group).into())
}

/// The groups of a match, or the whole match if there are none.
fn groups(text: &str, found: &RegexMatch) -> Result<Value> {
    let groups = found.iter().skip(usize::from(found.len() > 1));
    let texts = groups.map(|group| Ok(group.map(|(start, end)| &text[start..end]).into()));
    Ok(ListBuilder::collect(texts)?.finish(Type::Text))
}

fn first_match(call: &Call<'_>) -> Result<Value> {
    let found = pattern(call, 2, "regexp_match")?.find_at(call.text(0), 0)?;
    found.map_or(Ok(Value::Null), |found| groups(call.text(0), &found))
}

/// The rows of `regexp_matches`.
fn all_matches(call: &Call<'_>) -> Result<Value> {
    let flags = RegexFlags::parse(call.text(2))?;
    let pattern = call.regexes.get(call.text(1), RegexFlags { global: false, ..flags })?;
    let limit = if flags.global { usize::MAX } else { 1 };
    let found = pattern.matches(call.text(0), 0).take(limit);
    Ok(ListBuilder::collect(found.map(|found| groups(call.text(0), &found?)))?.finish(Type::Unknown))
}

/// The parts between matches.
fn split(call: &Call<'_>, function: &str) -> Result<Value> {
    let pattern = pattern(call, 2, function)?;
    let (text, mut from, mut parts) = (call.text(0), 0, ListBuilder::default());
    for found in pattern.matches(text, 0) {
        // An empty match cuts between two characters, not before the first or after the last.
        if let Some((start, end)) =
            found?.first().copied().flatten().filter(|(start, end)| *start < text.len() && *end > from)
        {
            parts.push(text_value(&text[from..start]))?;
            from = end;
        }
    }
    parts.push(text_value(&text[from..]))?;
    Ok(parts.finish(Type::Text))
}

/// An integer argument that counts from `least`; `otherwise` if it is absent.
fn int_argument_at_least(call: &Call<'_>, index: usize, name: &str, least: i64, otherwise: i64) -> Result<usize> {
    let number = call.optional_arg(index).and_then(Value::as_i64).unwrap_or(otherwise);
    let fits = usize::try_from(number).ok().filter(|_| number >= least);
    fits.ok_or_else(|| {
        let message = format!("invalid value for parameter \"{name}\": {number}");
        Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
    })
}

/// The byte at which character `start` begins, counted from 1; `None` beyond the end.
fn byte_offset_of_char(text: &str, start: usize) -> Option<usize> {
    let skipped = start - 1;
    text.char_indices().map(|(at, _)| at).chain([text.len()]).nth(skipped)
}

/// `regexp_replace(text, pattern, with [, start [, n]] [, flags])`
fn replace(call: &Call<'_>) -> Result<Value> {
    let text = call.text(0);
    let last = call.args.len() - 1;
    let letters = if last >= 3 { call.optional_arg(last).and_then(Value::as_str).unwrap_or_default() } else { "" };
    let flags = RegexFlags::parse(letters)?;
    let has_number = |index: usize| call.optional_arg(index).is_some_and(|value| value.as_i64().is_some());
    let start = if has_number(3) { int_argument_at_least(call, 3, "start", 1, 1)? } else { 1 };
    let wanted = match has_number(4) {
        true => int_argument_at_least(call, 4, "n", 0, 1)?,
        false => usize::from(!flags.global),
    };
    let pattern = call.regexes.get(call.text(1), RegexFlags { global: false, ..flags })?;
    let Some(start) = byte_offset_of_char(text, start) else { return Ok(text_value(text)) };
    let (mut out, mut from) = (TextBuilder::default(), 0);
    for (place, found) in pattern.matches(text, start).enumerate() {
        let found = found?;
        if wanted > 0 && place + 1 != wanted {
            continue;
        }
        let Some((begin, end)) = found.first().copied().flatten() else { continue };
        out.push(&text[from..begin])?;
        push_replacement(call.text(2), text, &found, &mut out)?;
        from = end;
        if wanted > 0 {
            break;
        }
    }
    out.push(&text[from..])?;
    Ok(out.finish())
}

/// `\1` is a group, `\&` the whole match, `\\` a backslash.
fn push_replacement(with: &str, text: &str, found: &RegexMatch, out: &mut TextBuilder) -> Result<()> {
    let mut rest = with;
    while let Some((plain, after)) = rest.split_once('\\') {
        out.push(plain)?;
        let next = after.chars().next();
        let group = match next {
            Some(digit @ '1'..='9') => Some(digit as usize - '0' as usize),
            Some('&') => Some(0),
            _ => None,
        };
        rest = after;
        match (group, next) {
            (Some(group), _) => out.push(group_text(text, Some(found), group).unwrap_or_default())?,
            (None, Some('\\')) => out.push("\\")?,
            (None, _) => {
                out.push("\\")?;
                continue;
            }
        }
        rest = &after[1..];
    }
    out.push(rest)
}

fn count(call: &Call<'_>) -> Result<Value> {
    let start = int_argument_at_least(call, 2, "start", 1, 1)?;
    let pattern = pattern(call, 3, "regexp_count")?;
    let Some(start) = byte_offset_of_char(call.text(0), start) else { return Ok(Value::Int4(0)) };
    let mut count = 0;
    for found in pattern.matches(call.text(0), start) {
        found?;
        count += 1;
    }
    Ok(Value::Int4(count))
}

/// Match `n` from character `start`.
fn nth_match(call: &Call<'_>, pattern: &Pattern, start: usize, n: usize) -> Result<Option<RegexMatch>> {
    match byte_offset_of_char(call.text(0), start) {
        Some(start) => pattern.matches(call.text(0), start).nth(n - 1).transpose(),
        None => Ok(None),
    }
}

/// `regexp_instr(text, pattern [, start [, n [, endoption [, flags [, group]]]]])`: a position from 1, or 0.
fn position(call: &Call<'_>) -> Result<Value> {
    let start = int_argument_at_least(call, 2, "start", 1, 1)?;
    let n = int_argument_at_least(call, 3, "n", 1, 1)?;
    let end = int_argument_at_least(call, 4, "endoption", 0, 0)?;
    if end > 1 {
        let message = format!("invalid value for parameter \"endoption\": {end}");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    let pattern = pattern(call, 5, "regexp_instr")?;
    let group = int_argument_at_least(call, 6, "subexpr", 0, 0)?;
    let found = nth_match(call, &pattern, start, n)?;
    let place = found.and_then(|found| found.get(group).copied().flatten());
    let place =
        place.map_or(0, |(start, stop)| call.text(0)[..if end == 1 { stop } else { start }].chars().count() + 1);
    Ok(Value::Int4(place as i32))
}

/// `regexp_substr(text, pattern [, start [, n [, flags [, group]]]])`
fn substr(call: &Call<'_>) -> Result<Value> {
    let start = int_argument_at_least(call, 2, "start", 1, 1)?;
    let n = int_argument_at_least(call, 3, "n", 1, 1)?;
    let pattern = pattern(call, 4, "regexp_substr")?;
    let group = int_argument_at_least(call, 5, "subexpr", 0, 0)?;
    let found = nth_match(call, &pattern, start, n)?;
    Ok(group_text(call.text(0), found.as_ref(), group).into())
}

/// See [`MATCH_PATTERN_ARRAY`](crate::syntax::MATCH_PATTERN_ARRAY).
pub(crate) fn match_array(call: &Call<'_>) -> Result<Value> {
    let [regex, fold, negated, all] = [2, 3, 4, 5].map(|index| call.flag(index, false));
    let (Some(text), Some(array)) = (call.args[0].as_str(), as_array(&call.args[1])) else { return Ok(Value::Null) };
    let mut truths = Vec::with_capacity(array.values().len());
    for pattern in array.values() {
        quorate_types::interrupt::spend(1 + text.len() / 64)?;
        let found = match pattern.as_str() {
            None => None,
            Some(pattern) if regex => Some(call.regexes.is_match(pattern, RegexFlags::with_ignore_case(fold), text)?),
            Some(pattern) => Some(like::like(text, pattern, Some('\\'), fold)?),
        };
        truths.push(found.map(|found| found != negated));
    }
    Ok(crate::value::fold_any_or_all(truths.into_iter(), all))
}

//! The text forms `[1,5)`, `(,"2000-01-01 00:00:00"]`, `empty` and `{[1,2),[3,4)}`.

use super::{Range, from_bounds, multirange, multirange_members, to_stored_value};
use crate::budget::ListBuilder;
use crate::error::{Error, Result, SqlState};
use crate::{Type, TypeContext, Value, interrupt, record};

const EMPTY_RANGE_TEXT: &str = "empty";
const BOUND_TERMINATORS: [char; 3] = [',', ')', ']'];

/// A bound as it is written: its text unless it is absent, and whether it is included.
type RawBound = (Option<String>, bool);

pub(super) fn parse_range(text: &str, element: &Type, ctx: &TypeContext) -> Result<Value> {
    let fail = |detail| malformed_literal_error("range", text, detail);
    let (bounds, rest) = split_range(text).map_err(fail)?;
    if !rest.trim_ascii().is_empty() {
        return Err(fail("Text follows the range."));
    }
    read(bounds, element, ctx)
}

pub(super) fn parse_multirange(text: &str, element: &Type, ctx: &TypeContext) -> Result<Value> {
    let fail = |detail| malformed_literal_error("multirange", text, detail);
    let inside = text.trim_ascii().strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
    let mut rest = inside.ok_or_else(|| fail("A multirange stands in braces."))?.trim_ascii();
    let mut found = ListBuilder::default();
    while !rest.is_empty() {
        if !found.values().is_empty() {
            rest = rest.trim_ascii_start().strip_prefix(',').ok_or_else(|| fail("A comma must follow a range."))?;
        }
        let (bounds, after) = split_range(rest).map_err(fail)?;
        found.push(read(bounds, element, ctx)?)?;
        rest = after;
    }
    multirange(found.values().iter().filter_map(Range::of))
}

fn malformed_literal_error(kind: &str, text: &str, detail: &'static str) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("malformed {kind} literal: \"{text}\""))
        .with_detail(detail)
}

/// The bounds of the range at the head of a text, unless it is `empty`, and the text after it.
fn split_range(text: &str) -> Result<(Option<[RawBound; 2]>, &str), &'static str> {
    let text = text.trim_ascii_start();
    if let Some((_, rest)) =
        text.split_at_checked(EMPTY_RANGE_TEXT.len()).filter(|(word, _)| word.eq_ignore_ascii_case(EMPTY_RANGE_TEXT))
    {
        return Ok((None, rest));
    }
    let (lower, rest) = split_bound(text.strip_prefix(['[', '(']).ok_or("A range begins with [ or (.")?)?;
    let (upper, end) = split_bound(rest.strip_prefix(',').ok_or("A comma must follow the lower bound.")?)?;
    let rest = end.strip_prefix([']', ')']).ok_or("A range has only two bounds.")?;
    Ok((Some([(lower, text.starts_with('[')), (upper, end.starts_with(']'))]), rest))
}

fn split_bound(text: &str) -> Result<(Option<String>, &str), &'static str> {
    if text.starts_with(BOUND_TERMINATORS) {
        return Ok((None, text));
    }
    record::parse_field_text(text, &BOUND_TERMINATORS)
        .map(|(bound, rest)| (Some(bound), rest))
        .ok_or("The text ends within a bound.")
}

fn read(bounds: Option<[RawBound; 2]>, element: &Type, ctx: &TypeContext) -> Result<Value> {
    let Some([lower, upper]) = bounds else { return Ok(to_stored_value(None)) };
    let value = |text: Option<String>| text.map_or(Ok(Value::Null), |text| Value::parse(&text, element, ctx));
    from_bounds((&value(lower.0)?, lower.1), (&value(upper.0)?, upper.1))
}

/// Appends a range or a multirange.
pub(super) fn write(value: &Value, ctx: &TypeContext, out: &mut String) {
    if let Some(members) = multirange_members(value) {
        out.push('{');
        for (at, member) in members.iter().enumerate().take_while(|_| !interrupt::should_stop(1)) {
            out.push_str(if at > 0 { "," } else { "" });
            write(member, ctx, out);
        }
        return out.push('}');
    }
    let Some(range) = Range::of(value) else { return out.push_str(EMPTY_RANGE_TEXT) };
    out.push(if range.includes_lower() { '[' } else { '(' });
    write_bound(range.lower.value(), ctx, out);
    out.push(',');
    write_bound(range.upper.value(), ctx, out);
    out.push(if range.includes_upper() { ']' } else { ')' });
}

/// Of the characters that need quotes, numbers and times have only the blank.
fn write_bound(bound: Option<&Value>, ctx: &TypeContext, out: &mut String) {
    let text = bound.map(|value| value.to_text(ctx)).unwrap_or_default();
    let quote = if text.contains(' ') { "\"" } else { "" };
    out.extend([quote, &text, quote]);
}

//! The keys and spans that the bounds of a scan stand for.

use crate::eval::Env;
use crate::keys::{IndexLayout, KeyColumn};
use quorate_planner::plan::{Expr, IndexSpan, SpanBound};
use quorate_storage::Span;
use quorate_storage::keys::prefix_end;
use quorate_types::Value;
use quorate_types::error::Result;
use std::borrow::Cow;

/// The spans with every array replaced by its elements. NULLs among them equal nothing.
pub fn expand_array_spans<'s>(spans: &'s [IndexSpan], env: &Env) -> Result<Cow<'s, [IndexSpan]>> {
    if spans.iter().all(|span| span.any.is_none()) {
        return Ok(Cow::Borrowed(spans));
    }
    let mut out = Vec::new();
    for span in spans {
        let Some((place, expr)) = span.any.and_then(|place| Some((place, span.equal.get(place)?))) else {
            out.push(span.clone());
            continue;
        };
        let value = env.eval_borrowed(expr, &[])?;
        let Value::Array(array) = &*value else { continue };
        let (before, after) = (&span.equal[..place], &span.equal[place + 1..]);
        for element in array.values().iter().filter(|element| !element.is_null()) {
            let element = Expr::literal(element.clone(), array.element_type().into());
            let equal = before.iter().cloned().chain([element]).chain(after.iter().cloned()).collect();
            let (lower, upper) = (span.lower.clone(), span.upper.clone());
            out.push(IndexSpan { equal, any: None, nulls: span.nulls.clone(), lower, upper });
        }
    }
    Ok(Cow::Owned(out))
}

/// The spans of keys that a scan reads, sorted in scan order and without overlaps.
pub fn scan_spans(layout: &IndexLayout, spans: &[IndexSpan], reverse: bool, env: &Env) -> Result<Vec<Span>> {
    let mut out = Vec::with_capacity(spans.len());
    for span in spans {
        if let Some(span) = key_span(layout, span, env)?
            && span.start < span.end
        {
            out.push(span);
        }
    }
    if out.len() > 1 {
        out = merge(out);
    }
    if reverse {
        out.reverse();
    }
    Ok(out)
}

fn merge(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_unstable();
    let mut merged: Vec<Span> = Vec::with_capacity(spans.len());
    for span in spans {
        match merged.last_mut() {
            Some(last) if span.start <= last.end && last.end < span.end => last.end = span.end,
            Some(last) if span.start < last.end => {}
            _ => merged.push(span),
        }
    }
    merged
}

/// `None` if a NULL makes the span empty.
fn key_span(layout: &IndexLayout, span: &IndexSpan, env: &Env) -> Result<Option<Span>> {
    let mut key = Vec::with_capacity(layout.prefix.len() + 10 * layout.columns.len());
    key.extend_from_slice(&layout.prefix);
    for (place, (expr, column)) in span.equal.iter().zip(&layout.columns).enumerate() {
        let value = env.eval_borrowed(expr, &[])?;
        if value.is_null() && !span.nulls.contains(&place) {
            return Ok(None);
        }
        column.encode(&mut key, &value);
    }
    let Some(column) = layout.columns.get(span.equal.len()) else {
        return Ok(Some(Span::prefix(&key)));
    };
    let lower = bound_key(&key, &span.lower, column, env)?;
    let upper = bound_key(&key, &span.upper, column, env)?;
    let (lower, upper) = match (lower, upper) {
        (BoundKey::Null, _) | (_, BoundKey::Null) => return Ok(None),
        (BoundKey::None, BoundKey::None) => return Ok(Some(Span::prefix(&key))),
        other => other,
    };
    Ok(Some(span_between_bounds(&key, lower, upper, column)))
}

enum BoundKey {
    None,
    Null,
    At { key: Vec<u8>, inclusive: bool },
}

fn bound_key(prefix: &[u8], bound: &SpanBound, column: &KeyColumn, env: &Env) -> Result<BoundKey> {
    let Some(expr) = bound.value() else { return Ok(BoundKey::None) };
    let value = env.eval_borrowed(expr, &[])?;
    if value.is_null() {
        return Ok(BoundKey::Null);
    }
    let mut key = prefix.to_vec();
    column.encode(&mut key, &value);
    Ok(BoundKey::At { key, inclusive: matches!(bound, SpanBound::Inclusive(_)) })
}

/// The span between two bounds of one column; NULLs are outside.
fn span_between_bounds(prefix: &[u8], lower: BoundKey, upper: BoundKey, column: &KeyColumn) -> Span {
    let mut null = prefix.to_vec();
    column.encode(&mut null, &Value::Null);
    let (first, last) = if column.descending { (upper, lower) } else { (lower, upper) };
    let start = match first {
        BoundKey::At { key, inclusive: true } => key,
        BoundKey::At { key, inclusive: false } => prefix_end(&key),
        _ if column.nulls_first => prefix_end(&null),
        _ => prefix.to_vec(),
    };
    let end = match last {
        BoundKey::At { key, inclusive: true } => prefix_end(&key),
        BoundKey::At { key, inclusive: false } => key,
        _ if column.nulls_first => prefix_end(prefix),
        _ => null,
    };
    Span { start, end }
}

/// The key given by values for every key column; `None` if one is NULL.
pub fn point_key(layout: &IndexLayout, span: &IndexSpan, env: &Env) -> Result<Option<Vec<u8>>> {
    let mut key = Vec::new();
    Ok(set_point_key(&mut key, layout, span, env)?.then_some(key))
}

/// Like [`point_key`], into a buffer. Returns whether there is a key.
pub fn set_point_key(key: &mut Vec<u8>, layout: &IndexLayout, span: &IndexSpan, env: &Env) -> Result<bool> {
    key.clear();
    key.reserve(layout.prefix.len() + 10 * layout.columns.len());
    key.extend_from_slice(&layout.prefix);
    for (expr, column) in span.equal.iter().zip(&layout.columns) {
        let value = env.eval_borrowed(expr, &[])?;
        if value.is_null() {
            return Ok(false);
        }
        column.encode(key, &value);
    }
    Ok(true)
}

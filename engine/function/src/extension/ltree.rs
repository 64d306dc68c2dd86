//! The functions and operators of `ltree`. Those with an array are true if they are for one of its elements.

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::ltree::{bytes, from_labels, labels, parse, to_text};
use quorate_types::named::base::{lquery, ltxtquery};
use quorate_types::{Value, interrupt};

pub(crate) const OPERATORS: &[(&str, &str)] = &[
    ("@>", "ltree.ltree_isparent"),
    ("@>", "ltree._ltree_isparent"),
    ("@>", "ltree._ltree_r_risparent"),
    ("<@", "ltree.ltree_risparent"),
    ("<@", "ltree._ltree_risparent"),
    ("<@", "ltree._ltree_r_isparent"),
    ("~", "ltree.ltq_regex"),
    ("~", "ltree.ltq_rregex"),
    ("~", "ltree._ltq_regex"),
    ("~", "ltree._ltq_rregex"),
    ("?", "ltree.lt_q_regex"),
    ("?", "ltree.lt_q_rregex"),
    ("?", "ltree._lt_q_regex"),
    ("?", "ltree._lt_q_rregex"),
    ("@", "ltree.ltxtq_exec"),
    ("@", "ltree.ltxtq_rexec"),
    ("@", "ltree._ltxtq_exec"),
    ("@", "ltree._ltxtq_rexec"),
    ("||", "ltree.ltree_addltree"),
    ("||", "ltree.ltree_addtext"),
    ("||", "ltree.ltree_textadd"),
    ("?@>", "ltree._ltree_extract_isparent"),
    ("?<@", "ltree._ltree_extract_risparent"),
    ("?~", "ltree._ltq_extract_regex"),
    ("?@", "ltree._ltxtq_extract_exec"),
];

/// One row for each name, since an index and a definition's text know an operator by the first name of its row.
pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("ltree.ltree_isparent(ltree, ltree) -> bool", Immutable, |c| any_element_matches(c, 0, is_ancestor)),
    builtin("ltree._ltree_isparent(ltree[], ltree) -> bool", Immutable, |c| any_element_matches(c, 0, is_ancestor)),
    builtin("ltree._ltree_r_risparent(ltree, ltree[]) -> bool", Immutable, |c| any_element_matches(c, 0, is_ancestor)),
    builtin("ltree.ltree_risparent(ltree, ltree) -> bool", Immutable, |c| any_element_matches(c, 1, is_ancestor)),
    builtin("ltree._ltree_risparent(ltree[], ltree) -> bool", Immutable, |c| any_element_matches(c, 1, is_ancestor)),
    builtin("ltree._ltree_r_isparent(ltree, ltree[]) -> bool", Immutable, |c| any_element_matches(c, 1, is_ancestor)),
    builtin("ltree.ltq_regex(ltree, lquery) -> bool", Immutable, |c| any_element_matches(c, 0, lquery::matches)),
    builtin("ltree.ltq_rregex(lquery, ltree) -> bool", Immutable, |c| any_element_matches(c, 1, lquery::matches)),
    builtin("ltree._ltq_regex(ltree[], lquery) -> bool", Immutable, |c| any_element_matches(c, 0, lquery::matches)),
    builtin("ltree._ltq_rregex(lquery, ltree[]) -> bool", Immutable, |c| any_element_matches(c, 1, lquery::matches)),
    builtin("ltree.lt_q_regex(ltree, lquery[]) -> bool", Immutable, |c| any_element_matches(c, 0, lquery::matches)),
    builtin("ltree.lt_q_rregex(lquery[], ltree) -> bool", Immutable, |c| any_element_matches(c, 1, lquery::matches)),
    builtin("ltree._lt_q_regex(ltree[], lquery[]) -> bool", Immutable, |c| any_element_matches(c, 0, lquery::matches)),
    builtin("ltree._lt_q_rregex(lquery[], ltree[]) -> bool", Immutable, |c| any_element_matches(c, 1, lquery::matches)),
    builtin("ltree.ltxtq_exec(ltree, ltxtquery) -> bool", Immutable, |c| any_element_matches(c, 0, ltxtquery::matches)),
    builtin("ltree.ltxtq_rexec(ltxtquery, ltree) -> bool", Immutable, |c| {
        any_element_matches(c, 1, ltxtquery::matches)
    }),
    builtin("ltree._ltxtq_exec(ltree[], ltxtquery) -> bool", Immutable, |c| {
        any_element_matches(c, 0, ltxtquery::matches)
    }),
    builtin("ltree._ltxtq_rexec(ltxtquery, ltree[]) -> bool", Immutable, |c| {
        any_element_matches(c, 1, ltxtquery::matches)
    }),
    builtin("ltree._ltree_extract_isparent(ltree[], ltree) -> ltree", Immutable, |c| first(c, 0, is_ancestor)),
    builtin("ltree._ltree_extract_risparent(ltree[], ltree) -> ltree", Immutable, |c| {
        first(c, 0, |path, ancestor| is_ancestor(ancestor, path))
    }),
    builtin("ltree._ltq_extract_regex(ltree[], lquery) -> ltree", Immutable, |c| first(c, 0, lquery::matches)),
    builtin("ltree._ltxtq_extract_exec(ltree[], ltxtquery) -> ltree", Immutable, |c| first(c, 0, ltxtquery::matches)),
    builtin("ltree.ltree_addltree(ltree, ltree) -> ltree", Immutable, |c| concat_paths(c.arg(0), c.arg(1))),
    builtin("ltree.ltree_addtext(ltree, text) -> ltree", Immutable, |c| concat_paths(c.arg(0), &parse(c.text(1))?)),
    builtin("ltree.ltree_textadd(text, ltree) -> ltree", Immutable, |c| concat_paths(&parse(c.text(0))?, c.arg(1))),
    builtin("ltree.text2ltree(text) -> ltree", Immutable, |c| parse(c.text(0))),
    builtin("ltree.ltree2text(ltree) -> text", Immutable, |c| Ok(to_text(c.arg(0)).into())),
    builtin("ltree.nlevel(ltree) -> int4", Immutable, |c| Ok(Value::Int4(level_count(c.arg(0)) as i32))),
    builtin("ltree.subltree(ltree, int4, int4) -> ltree", Immutable, |c| slice_path(c.arg(0), c.int(1), c.int(2))),
    builtin("ltree.subpath(ltree, int4, int4?) -> ltree", Immutable, subpath),
    builtin("ltree.index(ltree, ltree, int4?) -> int4", Immutable, index),
    builtin("ltree.lca(ltree[]) -> ltree", Immutable, |c| common_ancestor(elements(c.arg(0))?)),
    builtin("ltree.lca(ltree, ltree, ltree?, ltree?, ltree?, ltree?, ltree?, ltree?) -> ltree", Immutable, |c| {
        common_ancestor(c.args)
    }),
];

type PathPredicate = fn(&Value, &Value) -> Result<bool>;

/// A path counts as its own ancestor.
fn is_ancestor(ancestor: &Value, path: &Value) -> Result<bool> {
    Ok(bytes(path).starts_with(bytes(ancestor)))
}

/// The elements of an array; any other value is its only one.
fn elements(value: &Value) -> Result<&[Value]> {
    let Value::Array(array) = value else { return Ok(std::slice::from_ref(value)) };
    if array.dimensions().len() > 1 {
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "array must be one-dimensional"));
    }
    if array.values().iter().any(Value::is_null) {
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "array must not contain nulls"));
    }
    Ok(array.values())
}

/// The first element of the argument at `place` that passes a test with an element of the other argument, or NULL.
fn first(call: &Call<'_>, place: usize, test: PathPredicate) -> Result<Value> {
    let others = elements(call.arg(1 - place))?;
    for path in elements(call.arg(place))? {
        for other in others {
            interrupt::spend(1 + bytes(path).len() / 16)?;
            if test(path, other)? {
                return Ok(path.clone());
            }
        }
    }
    Ok(Value::Null)
}

fn any_element_matches(call: &Call<'_>, place: usize, test: PathPredicate) -> Result<Value> {
    Ok((!first(call, place, test)?.is_null()).into())
}

fn level_count(path: &Value) -> i64 {
    labels(path).count() as i64
}

fn concat_paths(head: &Value, tail: &Value) -> Result<Value> {
    from_labels(labels(head).chain(labels(tail)))
}

fn slice_path(path: &Value, start: i64, end: i64) -> Result<Value> {
    if !(0..level_count(path)).contains(&start) || end < start {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid positions"));
    }
    from_labels(labels(path).take(end as usize).skip(start as usize))
}

/// A negative start or length counts from the end. As in PostgreSQL, a start may wrap around twice.
fn subpath(call: &Call<'_>) -> Result<Value> {
    let count = level_count(call.arg(0));
    let from_end = |start: i64| if start < 0 { count + start } else { start };
    let start = from_end(from_end(call.int(1)));
    let end = match call.optional_arg(2).and_then(Value::as_i64) {
        None => count,
        Some(length @ ..0) => count + length,
        Some(length) => start + length,
    };
    slice_path(call.arg(0), start, end)
}

fn index(call: &Call<'_>) -> Result<Value> {
    let (wanted, offset) = (bytes(call.arg(1)), call.int(2));
    let start = if offset < 0 { level_count(call.arg(0)) + offset } else { offset };
    let mut rest = bytes(call.arg(0));
    for (place, label) in (0..).zip(labels(call.arg(0))).take_while(|_| !wanted.is_empty()) {
        interrupt::spend(1 + wanted.len() / 16)?;
        if i64::from(place) >= start && rest.starts_with(wanted) {
            return Ok(Value::Int4(place));
        }
        rest = &rest[(label.len() + 1).min(rest.len())..];
    }
    Ok(Value::Int4(-1))
}

/// The longest path that is a proper ancestor of all; NULL if one of them is empty.
fn common_ancestor(paths: &[Value]) -> Result<Value> {
    let Some(first) = paths.first() else { return Ok(Value::Null) };
    let mut shared = usize::MAX;
    for path in paths {
        interrupt::spend(1 + bytes(path).len() + bytes(first).len() / 16)?;
        let Some(ancestors) = labels(path).count().checked_sub(1) else { return Ok(Value::Null) };
        let equal = labels(first).zip(labels(path)).take_while(|(one, other)| one == other);
        shared = shared.min(ancestors).min(equal.count());
    }
    from_labels(labels(first).take(shared))
}

//! Functions and operators of ranges and multiranges. One row serves all mixes of the two, whose values tell them apart.

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::budget::ListBuilder;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::range::{
    EdgeSide, Range, RangeEdge, bounding_range, from_bounds, multirange, multirange_members, ranges, to_stored_value,
};
use quorate_types::{Type, Value, interrupt};

pub(super) const OPERATORS: &[(&str, &str)] = &[
    ("&&", "range_overlaps"),
    ("@>", "range_contains"),
    ("@>", "range_contains_elem"),
    ("<@", "range_contained_by"),
    ("<@", "elem_contained_by_range"),
    ("<<", "range_before"),
    (">>", "range_after"),
    ("&<", "range_overleft"),
    ("&>", "range_overright"),
    ("-|-", "range_adjacent"),
    ("+", "range_union"),
    ("+", "multirange_union"),
    ("-", "range_minus"),
    ("-", "multirange_minus"),
    ("*", "range_intersect"),
    ("*", "multirange_intersect"),
];

/// The signatures of a relation between any two of range and multirange.
macro_rules! relation {
    ($verb:literal) => {
        concat!(
            concat!("range_", $verb, "(range, range) -> bool;"),
            concat!("range_", $verb, "_multirange(range, multirange) -> bool;"),
            concat!("multirange_", $verb, "_range(multirange, range) -> bool;"),
            concat!("multirange_", $verb, "_multirange(multirange, multirange) -> bool"),
        )
    };
}

/// The signatures of a property of a range or multirange.
macro_rules! property {
    ($name:literal, $result:literal) => {
        concat!($name, "(range) -> ", $result, ";", $name, "(multirange) -> ", $result)
    };
}

macro_rules! range_of {
    ($name:literal, $element:literal) => {
        builtin(concat!($name, "(", $element, ", ", $element, ", text?) -> ", $name), Immutable, make_range)
            .takes_nulls()
    };
}

macro_rules! multirange_of {
    ($name:literal, $range:literal) => {
        builtin(concat!($name, "(", $range, "?...) -> ", $name), Immutable, make_multirange).takes_nulls()
    };
}

pub(crate) static BUILTINS: &[Builtin] = &[
    range_of!("int4range", "int4"),
    range_of!("int8range", "int8"),
    range_of!("numrange", "numeric"),
    range_of!("daterange", "date"),
    range_of!("tsrange", "timestamp"),
    range_of!("tstzrange", "timestamptz"),
    multirange_of!("int4multirange", "int4range"),
    multirange_of!("int8multirange", "int8range"),
    multirange_of!("nummultirange", "numrange"),
    multirange_of!("datemultirange", "daterange"),
    multirange_of!("tsmultirange", "tsrange"),
    multirange_of!("tstzmultirange", "tstzrange"),
    builtin("multirange(range) -> multirange", Immutable, make_multirange),
    builtin("unnest(multirange) -> setof range", Immutable, |c| {
        let found = multirange_members(c.arg(0)).unwrap_or_default().iter().cloned().map(Ok);
        Ok(ListBuilder::collect(found)?.finish(Type::Record))
    }),
    builtin(property!("lower", "elem"), Immutable, |c| {
        Ok(bounding_range(c.arg(0)).and_then(|r| r.lower.value()).cloned().into())
    }),
    builtin(property!("upper", "elem"), Immutable, |c| {
        Ok(bounding_range(c.arg(0)).and_then(|r| r.upper.value()).cloned().into())
    }),
    builtin(property!("isempty", "bool"), Immutable, |c| Ok(bounding_range(c.arg(0)).is_none().into())),
    builtin(property!("lower_inc", "bool"), Immutable, |c| {
        Ok(bounding_range(c.arg(0)).is_some_and(Range::includes_lower).into())
    }),
    builtin(property!("upper_inc", "bool"), Immutable, |c| {
        Ok(bounding_range(c.arg(0)).is_some_and(Range::includes_upper).into())
    }),
    builtin(property!("lower_inf", "bool"), Immutable, |c| {
        Ok(bounding_range(c.arg(0)).is_some_and(|range| range.lower == RangeEdge::Lowest).into())
    }),
    builtin(property!("upper_inf", "bool"), Immutable, |c| {
        Ok(bounding_range(c.arg(0)).is_some_and(|range| range.upper == RangeEdge::Highest).into())
    }),
    builtin(relation!("overlaps"), Immutable, |c| Ok(overlaps(c.arg(0), c.arg(1))?.into())),
    builtin(relation!("contains"), Immutable, |c| contains(c.arg(0), ranges(c.arg(1)))),
    builtin(relation!("contained_by"), Immutable, |c| contains(c.arg(1), ranges(c.arg(0)))),
    builtin(relation!("before"), Immutable, |c| compare_outer_bounds(c, |a, b| a.upper <= b.lower)),
    builtin(relation!("after"), Immutable, |c| compare_outer_bounds(c, |a, b| a.lower >= b.upper)),
    builtin(relation!("overleft"), Immutable, |c| compare_outer_bounds(c, |a, b| a.upper <= b.upper)),
    builtin(relation!("overright"), Immutable, |c| compare_outer_bounds(c, |a, b| a.lower >= b.lower)),
    builtin(relation!("adjacent"), Immutable, |c| Ok(adjacent(c.arg(0), c.arg(1)).into())),
    builtin(
        "range_contains_elem(range, elem) -> bool; multirange_contains_elem(multirange, elem) -> bool",
        Immutable,
        |c| contains(c.arg(0), single_point_range(c.arg(1))),
    ),
    builtin(
        "elem_contained_by_range(elem, range) -> bool; elem_contained_by_multirange(elem, multirange) -> bool",
        Immutable,
        |c| contains(c.arg(1), single_point_range(c.arg(0))),
    ),
    builtin("range_merge(range, range) -> range; range_merge(multirange) -> range", Immutable, |c| Ok(range_merge(c))),
    builtin("range_union(range, range) -> range", Immutable, |c| {
        match bounding_range(c.arg(0)).zip(bounding_range(c.arg(1))) {
            Some((left, right)) if !left.touches(right) => Err(not_contiguous_error("union")),
            _ => Ok(range_merge(c)),
        }
    }),
    builtin("range_minus(range, range) -> range", Immutable, |c| match difference(c.arg(0), c.arg(1))?.as_slice() {
        [_, _, ..] => Err(not_contiguous_error("difference")),
        left => Ok(to_stored_value(left.first().copied())),
    }),
    builtin("range_intersect(range, range) -> range", Immutable, |c| intersection(c.arg(0), c.arg(1))),
    builtin("multirange_union(multirange, multirange) -> multirange", Immutable, make_multirange),
    builtin("multirange_minus(multirange, multirange) -> multirange", Immutable, |c| {
        multirange(difference(c.arg(0), c.arg(1))?)
    }),
    builtin("multirange_intersect(multirange, multirange) -> multirange", Immutable, |c| {
        intersection(c.arg(0), c.arg(1))
    }),
];

fn make_range(call: &Call<'_>) -> Result<Value> {
    if call.optional_arg(2).is_some_and(Value::is_null) {
        return Err(Error::new(SqlState::DATA_EXCEPTION, "range constructor flags argument must not be null"));
    }
    let brackets = call.arg(2).as_str().unwrap_or("[)");
    if !matches!(brackets, "[)" | "[]" | "(]" | "()") {
        let error = Error::new(SqlState::SYNTAX_ERROR, "invalid range bound flags");
        return Err(error.with_hint("Write one of [), [], (] and ()."));
    }
    from_bounds((call.arg(0), brackets.starts_with('[')), (call.arg(1), brackets.ends_with(']')))
}

fn make_multirange(call: &Call<'_>) -> Result<Value> {
    match call.args {
        [Value::Null] => Ok(Value::Null),
        all if all.iter().any(Value::is_null) => {
            Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "multirange values cannot contain null members"))
        }
        all => multirange(all.iter().flat_map(ranges)),
    }
}

/// A relation that only the outermost edges decide. Nothing stands in it to an empty range.
fn compare_outer_bounds(call: &Call<'_>, holds: fn(Range<'_>, Range<'_>) -> bool) -> Result<Value> {
    Ok(bounding_range(call.arg(0))
        .zip(bounding_range(call.arg(1)))
        .is_some_and(|(left, right)| holds(left, right))
        .into())
}

/// `&&` between ranges or multiranges.
pub(crate) fn overlaps(left: &Value, right: &Value) -> Result<bool> {
    let (few, many) =
        if stored_ranges(left).len() <= stored_ranges(right).len() { (left, right) } else { (right, left) };
    for part in ranges(few) {
        interrupt::spend(1)?;
        if first_range_by_upper_bound(many, |upper| upper > part.lower).is_some_and(|next| next.lower < part.upper) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The stored ranges of a multirange, or a range itself.
fn stored_ranges(value: &Value) -> &[Value] {
    multirange_members(value).unwrap_or(std::slice::from_ref(value))
}

/// The first range of a range or multirange whose upper edge is high enough.
fn first_range_by_upper_bound(whole: &Value, is_high: impl Fn(RangeEdge<'_>) -> bool) -> Option<Range<'_>> {
    let members = stored_ranges(whole);
    let is_below = |member: &Value| Range::of(member).is_none_or(|range| !is_high(range.upper));
    members.get(members.partition_point(is_below)).and_then(Range::of)
}

/// `-|-` between ranges or multiranges.
pub(crate) fn adjacent(left: &Value, right: &Value) -> bool {
    bounding_range(left)
        .zip(bounding_range(right))
        .is_some_and(|(left, right)| left.upper == right.lower || right.upper == left.lower)
}

fn range_merge(call: &Call<'_>) -> Value {
    to_stored_value(call.args.iter().filter_map(bounding_range).reduce(Range::spanning))
}

fn not_contiguous_error(operation: &str) -> Error {
    Error::new(SqlState::DATA_EXCEPTION, format!("result of range {operation} would not be contiguous"))
}

fn single_point_range(value: &Value) -> [Range<'_>; 1] {
    [Range { lower: RangeEdge::At(value, EdgeSide::Before), upper: RangeEdge::At(value, EdgeSide::After) }]
}

/// Whether each of the `parts` lies in a range of `whole`.
fn contains<'a>(whole: &Value, parts: impl IntoIterator<Item = Range<'a>>) -> Result<Value> {
    for part in parts {
        interrupt::spend(1)?;
        if first_range_by_upper_bound(whole, |upper| upper >= part.upper).is_none_or(|around| around.lower > part.lower)
        {
            return Ok(false.into());
        }
    }
    Ok(true.into())
}

/// The ranges that two ranges or multiranges have in common, in ascending order.
fn intersecting_ranges<'a>(left: &'a Value, right: &'a Value) -> impl Iterator<Item = Result<Range<'a>>> {
    let (mut left, mut right) = (ranges(left).peekable(), ranges(right).peekable());
    let pairs = std::iter::from_fn(move || {
        let (one, other) = (*left.peek()?, *right.peek()?);
        if one.upper <= other.upper { left.next() } else { right.next() }.map(|_| (one, other))
    });
    pairs.filter_map(|(one, other)| interrupt::spend(1).map(|()| one.intersection(other)).transpose())
}

/// The intersection of two ranges, or of two multiranges.
pub(crate) fn intersection(left: &Value, right: &Value) -> Result<Value> {
    let mut found = intersecting_ranges(left, right);
    match multirange_members(left) {
        Some(_) => multirange(found.collect::<Result<Vec<_>>>()?),
        None => found.next().transpose().map(to_stored_value),
    }
}

/// The ranges that remain of `whole` without `taken`.
fn difference<'a>(whole: &'a Value, taken: &'a Value) -> Result<Vec<Range<'a>>> {
    let (mut left, mut taken) = (Vec::new(), ranges(taken).peekable());
    for Range { mut lower, upper } in ranges(whole) {
        interrupt::spend(1)?;
        while let Some(hole) = taken.next_if(|hole| hole.upper < upper) {
            interrupt::spend(1)?;
            left.extend(Range::between(lower, hole.lower));
            lower = hole.upper.max(lower);
        }
        left.extend(Range::between(lower, taken.peek().map_or(upper, |hole| upper.min(hole.lower))));
    }
    Ok(left)
}

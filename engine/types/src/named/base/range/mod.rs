//! The six range types and their multiranges.
//!
//! A bound is an [`RangeEdge`]: a cut between two values. All operators then reduce to comparing edges.
//!
//! ```text
//!  stored range        row: 0 if it is empty, else the lower and the upper edge
//!  edge                1 below all values | 2, the value, whether the cut lies after it | 3 above all values
//!  stored multirange   row: true, then its ranges
//! ```
//! No row is without fields and no field is NULL, so IS NULL treats these rows like scalars.
//!
//! Invariant: edges of integers and finite dates lie before their values, which makes `[1,2]` and `[1,3)` the same row.
//! Invariant: the ranges of a multirange are not empty, ascend, and neither overlap nor touch.

mod text;
mod wire;

use super::{BaseCast, BaseType};
use crate::budget::{ListBuilder, ValueBudget};
use crate::error::{Error, Result, SqlState};
use crate::{CastKind, Type, Value, datetime, interrupt};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

const EMPTY_RANGE_TAG: i16 = 0;
const LOWEST_EDGE_TAG: i16 = 1;
const FINITE_EDGE_TAG: i16 = 2;
const HIGHEST_EDGE_TAG: i16 = 3;
const MULTIRANGE_MARKER: Value = Value::Bool(true);
/// `pg_type.typcategory`
const TYPCATEGORY: char = 'R';

/// The range and the multirange over a type.
#[derive(Debug)]
pub struct RangeType {
    pub element: Type,
    pub range: BaseType,
    pub multirange: BaseType,
}

macro_rules! range_type {
    ($kind:ident, $element:expr, $needs_session:literal, $range:tt, $multirange:tt) => {
        pub static $kind: RangeType = RangeType {
            element: $element,
            range: range_type!(@ $kind, $needs_session, $range, parse_range, decode_binary_range, &[BaseCast {
                from: $range.1,
                to: $multirange.1,
                kind: CastKind::Explicit,
                convert: Some(|value, _, _| multirange(ranges(value))),
            }]),
    multirange: range_type!(@ $kind, $needs_session, $multirange, parse_multirange, decode_binary_multirange, &[]),
        };
    };
    (@ $kind:ident, $needs_session:literal, $head:tt, $parse:ident, $receive:ident, $casts:expr) => {
        BaseType {
            oid: $head.1,
            array_oid: $head.2,
            name: $head.0,
            spelling: ($head.0, ""),
            category: TYPCATEGORY,
            is_preferred: false,
            length: -1,
            needs_session: $needs_session,
            stored: Type::Record,
            parse: |text, ctx| text::$parse(text, &$kind.element, ctx),
            write: text::write,
            send: |value, out| wire::send(value, &$kind.element, out),
            receive: |bytes| wire::$receive(bytes, &$kind.element),
            modifier: None,
            casts: $casts,
        }
    };
}

range_type!(INT4, Type::Int4, false, ("int4range", 3_904, 3_905), ("int4multirange", 4_451, 6_150));
range_type!(INT8, Type::Int8, false, ("int8range", 3_926, 3_927), ("int8multirange", 4_536, 6_157));
range_type!(NUMERIC, Type::NUMERIC, false, ("numrange", 3_906, 3_907), ("nummultirange", 4_532, 6_151));
range_type!(DATE, Type::Date, true, ("daterange", 3_912, 3_913), ("datemultirange", 4_535, 6_155));
range_type!(TIMESTAMP, Type::TIMESTAMP, true, ("tsrange", 3_908, 3_909), ("tsmultirange", 4_533, 6_152));
range_type!(TIMESTAMPTZ, Type::TIMESTAMPTZ, true, ("tstzrange", 3_910, 3_911), ("tstzmultirange", 4_534, 6_153));

static RANGE_TYPES: [&RangeType; 6] = [&INT4, &INT8, &NUMERIC, &DATE, &TIMESTAMP, &TIMESTAMPTZ];

impl RangeType {
    /// The range and multirange whose bounds have this type.
    pub fn over(element: &Type) -> Option<&'static RangeType> {
        RANGE_TYPES.into_iter().find(|kind| kind.element.same_base(element.base()))
    }
}

impl Type {
    /// The declaration of a range or multirange, or of a domain over one.
    pub fn range_type(&self) -> Option<&'static RangeType> {
        let base = self.base().base_type().filter(|base| base.category == TYPCATEGORY)?;
        RANGE_TYPES.into_iter().find(|kind| kind.range == *base || kind.multirange == *base)
    }

    /// Whether this is a range, or a domain over one.
    pub fn is_range(&self) -> bool {
        self.range_type().is_some_and(|kind| kind.range.oid == self.base().oid())
    }

    /// Whether this is a multirange, or a domain over one.
    pub fn is_multirange(&self) -> bool {
        self.range_type().is_some_and(|kind| kind.multirange.oid == self.base().oid())
    }
}

/// The side of its value on which an edge lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EdgeSide {
    /// `[a` and `b)`
    Before,
    /// `(a` and `b]`
    After,
}

/// A cut between the values of a type. `infinity` is a value, and lies below [`RangeEdge::Highest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RangeEdge<'a> {
    Lowest,
    At(&'a Value, EdgeSide),
    Highest,
}

impl<'a> RangeEdge<'a> {
    /// The value of the bound; `None` if there is no bound.
    pub fn value(self) -> Option<&'a Value> {
        if let RangeEdge::At(value, _) = self { Some(value) } else { None }
    }

    /// The edge at the head of stored fields, and the other fields.
    fn read(fields: &'a [Value]) -> Option<(RangeEdge<'a>, &'a [Value])> {
        match fields {
            [Value::Int2(LOWEST_EDGE_TAG), rest @ ..] => Some((RangeEdge::Lowest, rest)),
            [Value::Int2(HIGHEST_EDGE_TAG), rest @ ..] => Some((RangeEdge::Highest, rest)),
            [Value::Int2(FINITE_EDGE_TAG), value, Value::Bool(is_after), rest @ ..] => {
                Some((RangeEdge::At(value, if *is_after { EdgeSide::After } else { EdgeSide::Before }), rest))
            }
            _ => None,
        }
    }

    fn write(self, fields: &mut Vec<Value>) {
        match self {
            RangeEdge::Lowest => fields.push(Value::Int2(LOWEST_EDGE_TAG)),
            RangeEdge::Highest => fields.push(Value::Int2(HIGHEST_EDGE_TAG)),
            RangeEdge::At(value, side) => {
                fields.extend([Value::Int2(FINITE_EDGE_TAG), value.clone(), Value::Bool(side == EdgeSide::After)])
            }
        }
    }

    /// The next integer or date, if the edge lies after one.
    fn successor(self) -> Result<Option<Value>> {
        let overflow = |name| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("{name} out of range"));
        let RangeEdge::At(value, EdgeSide::After) = self else { return Ok(None) };
        Ok(Some(match *value {
            Value::Int4(number) => Value::Int4(number.checked_add(1).ok_or_else(|| overflow("integer"))?),
            Value::Int8(number) => Value::Int8(number.checked_add(1).ok_or_else(|| overflow("bigint"))?),
            Value::Date(days) if !datetime::is_infinite_date(days) => {
                Value::Date(datetime::check_date(i64::from(days) + 1).ok_or_else(datetime::date_out_of_range)?)
            }
            _ => return Ok(None),
        }))
    }
}

/// A range that is not empty: the lower edge lies below the upper one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Range<'a> {
    pub lower: RangeEdge<'a>,
    pub upper: RangeEdge<'a>,
}

impl<'a> Range<'a> {
    /// The range between two edges; `None` if no value lies there.
    pub fn between(lower: RangeEdge<'a>, upper: RangeEdge<'a>) -> Option<Range<'a>> {
        (lower < upper).then_some(Range { lower, upper })
    }

    /// Reads a stored range; `None` if it is empty.
    pub fn of(value: &'a Value) -> Option<Range<'a>> {
        let Value::Record(fields) = value else { return None };
        let (lower, rest) = RangeEdge::read(fields)?;
        Some(Range { lower, upper: RangeEdge::read(rest)?.0 })
    }

    /// The stored range. The edges must be those of stored ranges; [`from_bounds`] takes any.
    pub fn value(self) -> Value {
        let mut fields = Vec::with_capacity(6);
        self.lower.write(&mut fields);
        self.upper.write(&mut fields);
        Value::Record(fields.into())
    }

    pub fn includes_lower(self) -> bool {
        matches!(self.lower, RangeEdge::At(_, EdgeSide::Before))
    }

    pub fn includes_upper(self) -> bool {
        matches!(self.upper, RangeEdge::At(_, EdgeSide::After))
    }

    /// Whether the two overlap or are adjacent.
    pub fn touches(self, other: Range<'_>) -> bool {
        self.lower <= other.upper && other.lower <= self.upper
    }

    /// The smallest range that contains both.
    pub fn spanning(self, other: Range<'a>) -> Range<'a> {
        Range { lower: other.lower.min(self.lower), upper: self.upper.max(other.upper) }
    }

    /// The values that lie in both.
    pub fn intersection(self, other: Range<'a>) -> Option<Range<'a>> {
        Range::between(other.lower.max(self.lower), self.upper.min(other.upper))
    }
}

/// The stored form of a range, or of the empty one.
pub fn to_stored_value(range: Option<Range<'_>>) -> Value {
    range.map_or_else(|| Value::Record([Value::Int2(EMPTY_RANGE_TAG)].into()), Range::value)
}

/// The range between two bounds, each with whether it is included. NULL is no bound.
///
/// # Errors
/// 22000 if the lower bound is the greater one.
pub fn from_bounds(lower: (&Value, bool), upper: (&Value, bool)) -> Result<Value> {
    if !lower.0.is_null() && !upper.0.is_null() && lower.0 > upper.0 {
        let message = "range lower bound must be less than or equal to range upper bound";
        return Err(Error::new(SqlState::DATA_EXCEPTION, message));
    }
    let side = |is_after| if is_after { EdgeSide::After } else { EdgeSide::Before };
    let lower = if lower.0.is_null() { RangeEdge::Lowest } else { RangeEdge::At(lower.0, side(!lower.1)) };
    let upper = if upper.0.is_null() { RangeEdge::Highest } else { RangeEdge::At(upper.0, side(upper.1)) };
    if lower >= upper {
        return Ok(to_stored_value(None));
    }
    let (first, end) = (lower.successor()?, upper.successor()?);
    let lower = first.as_ref().map_or(lower, |value| RangeEdge::At(value, EdgeSide::Before));
    let upper = end.as_ref().map_or(upper, |value| RangeEdge::At(value, EdgeSide::Before));
    Ok(to_stored_value(Range::between(lower, upper)))
}

/// The stored ranges of a multirange; `None` for any other value.
pub fn multirange_members(value: &Value) -> Option<&[Value]> {
    let Value::Record(fields) = value else { return None };
    if let [Value::Bool(_), members @ ..] = &fields[..] { Some(members) } else { None }
}

/// The ranges of a multirange in ascending order, or a range itself unless it is empty.
pub fn ranges(value: &Value) -> impl DoubleEndedIterator<Item = Range<'_>> {
    multirange_members(value).unwrap_or(std::slice::from_ref(value)).iter().filter_map(Range::of)
}

/// The smallest range that contains a range or multirange; `None` if that is empty.
pub fn bounding_range(value: &Value) -> Option<Range<'_>> {
    let mut all = ranges(value);
    let first = all.next()?;
    Some(Range { upper: all.next_back().unwrap_or(first).upper, ..first })
}

/// The multirange of all values in some ranges.
pub fn multirange<'a>(ranges: impl IntoIterator<Item = Range<'a>>) -> Result<Value> {
    let (mut given, mut budget) = (Vec::new(), ValueBudget::default());
    for range in ranges {
        interrupt::spend(1)?;
        budget.grow(size_of::<Range<'_>>())?;
        given.push(range);
    }
    // A heap sorts in small steps, between which a statement can be cancelled.
    let mut unsorted = BinaryHeap::new();
    if !given.is_sorted() {
        unsorted = std::mem::take(&mut given).into_iter().map(Reverse).collect();
    }
    let mut ascending = given.into_iter().chain(std::iter::from_fn(|| Some(unsorted.pop()?.0))).peekable();
    let mut fields = ListBuilder::default();
    fields.push(MULTIRANGE_MARKER)?;
    while let Some(mut merged) = ascending.next() {
        while let Some(next) = ascending.next_if(|next| merged.touches(*next)) {
            interrupt::spend(1)?;
            merged = merged.spanning(next);
        }
        fields.push(merged.value())?;
    }
    Ok(Value::Record(fields.into_values().into()))
}

/// The type of the stored field that follows `fields` in a range, or in a multirange of type `ty`. Keys do not describe
/// their fields.
pub(crate) fn next_field_type(ty: &Type, fields: &[Value]) -> Option<Type> {
    let kind = ty.range_type()?;
    Some(match fields {
        [] if ty.is_multirange() => Type::Bool,
        _ if ty.is_multirange() => kind.range.ty(),
        [.., Value::Int2(FINITE_EDGE_TAG)] => kind.element.clone(),
        [.., Value::Int2(FINITE_EDGE_TAG), _] => Type::Bool,
        _ => Type::Int2,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TypeContext;
    use crate::io::binary;
    use crate::row::{decode_key, encode_key};

    #[test]
    fn keys_ascend_with_the_values_and_every_form_is_read_again() {
        let ranges = "empty (,1) (,1] (,) [1,1] [1,2.5) [1,) (1,2) [2,Infinity] [2,)";
        let multiranges = "{} {(,1)} {[1,2)} {[1,2),(2,3)} {[1,2),[4,)} {[1,2]}";
        for (ty, texts) in [(NUMERIC.range.ty(), ranges), (NUMERIC.multirange.ty(), multiranges)] {
            let (ctx, mut all) = (TypeContext::default(), Vec::new());
            for text in texts.split(' ') {
                let value = Value::parse(text, &ty, &ctx).unwrap();
                let (mut shown, mut sent, mut key) = (String::new(), Vec::new(), Vec::new());
                value.write_text(&ty, &ctx, &mut shown);
                binary::encode(&value, &ty, &mut sent);
                encode_key(&mut key, &value, false);
                assert_eq!(shown, text);
                assert_eq!(binary::decode(&sent, &ty).unwrap(), value);
                assert_eq!(decode_key(&mut &key[..], &ty, false).unwrap(), value);
                all.push((value, key));
            }
            assert!(all.is_sorted_by(|one, next| one.0 < next.0 && one.1 < next.1), "{ty}");
        }
    }
}

//! Functions and operators of arrays.

use crate::Call;
use crate::Volatility::{Immutable, Stable};
use crate::value::{as_array, is_not_distinct};
use crate::{Builtin, builtin};
use quorate_types::budget::{ListBuilder, TextBuilder, ValueBudget, charged_bytes};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use quorate_types::{Array, Dimension, Type, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("array_length(array, int4) -> int4", Immutable, |c| {
        Ok(dimension_property(c, |dimension| i64::from(dimension.length)))
    }),
    builtin("array_upper(array, int4) -> int4", Immutable, |c| {
        Ok(dimension_property(c, |it| i64::from(it.lower) + i64::from(it.length) - 1))
    }),
    builtin("array_lower(array, int4) -> int4", Immutable, |c| {
        Ok(dimension_property(c, |dimension| i64::from(dimension.lower)))
    }),
    builtin("array_ndims(array) -> int4", Immutable, |c| {
        Ok(match as_array(c.arg(0)).map(|array| array.dimensions().len()) {
            Some(0) | None => Value::Null,
            Some(dimensions) => Value::Int4(dimensions as i32),
        })
    }),
    builtin("cardinality(array) -> int4", Immutable, |c| {
        Ok(Value::Int4(as_array(c.arg(0)).map_or(0, |array| array.values().len() as i32)))
    }),
    builtin("array_position(array, elem, int4?) -> int4", Immutable, |c| {
        positions(c).map(|found| found.into_iter().next().unwrap_or(Value::Null))
    })
    .takes_nulls(),
    builtin("array_positions(array, elem) -> int4[]", Immutable, |c| match c.arg(0) {
        Value::Null => Ok(Value::Null),
        _ => positions(c).map(|found| Value::Array(Arc::new(Array::new(Type::Int4, found)))),
    })
    .takes_nulls(),
    builtin("array_remove(array, elem) -> array", Immutable, remove).takes_nulls(),
    builtin("array_replace(array, elem, elem) -> array", Immutable, |c| {
        filter_map_elements(c, |value, c| {
            Some(if is_not_distinct(value, &c.args[1]) { c.args[2].clone() } else { value.clone() })
        })
    })
    .takes_nulls(),
    builtin("array_to_string(array, text, text?) -> text", Stable, array_to_string).takes_nulls(),
    builtin("array_append(array, elem) -> array", Immutable, |c| append(c.arg(0), c.arg(1), c.ty)).takes_nulls(),
    builtin("array_prepend(elem, array) -> array", Immutable, |c| prepend(c.arg(0), c.arg(1), c.ty)).takes_nulls(),
    builtin("array_cat(array, array) -> array", Immutable, |c| match (c.arg(0), c.arg(1)) {
        (Value::Null, other) | (other, Value::Null) => Ok(other.clone()),
        (left, right) => concat(left, right),
    })
    .takes_nulls(),
    builtin("unnest(array) -> setof elem", Immutable, |c| Ok(c.arg(0).clone())),
    builtin("generate_subscripts(array, int4, bool?) -> setof int4", Immutable, subscripts),
    builtin("_pg_expandarray(array) -> setof (x elem, n int4)", Immutable, |c| {
        let rows = elements(c.arg(0)).iter().zip(1..).map(|(value, place)| [value.clone(), Value::Int4(place)]);
        Ok(ListBuilder::collect(rows.map(|row| Ok(Value::Record(row.into()))))?.finish(Type::Record))
    }),
    builtin("pg_options_to_table(text[]) -> setof (option_name text, option_value text)", Stable, options_to_table),
];

/// Arrays up to this length are searched without being sorted.
const MAX_LINEAR_SEARCH_LEN: usize = 16;

/// Whether a function takes the same time for an array of any length.
pub fn reads_shape_only(function: &Builtin) -> bool {
    matches!(function.name(), "array_length" | "array_upper" | "array_lower" | "array_ndims" | "cardinality")
}

/// The elements of an array; empty for NULL.
fn elements(array: &Value) -> &[Value] {
    as_array(array).map_or(&[], Array::values)
}

/// The elements of several arrays side by side, the shorter padded with NULL.
pub(crate) fn zip(call: &Call<'_>) -> Result<Value> {
    let longest = call.args.iter().map(|array| elements(array).len()).max().unwrap_or(0);
    let row = |at| call.args.iter().map(|array| elements(array).get(at).map_or(Value::Null, Value::clone)).collect();
    Ok(ListBuilder::collect((0..longest).map(|at: usize| Ok(Value::Record(row(at)))))?.finish(Type::Record))
}

fn subscripts(call: &Call<'_>) -> Result<Value> {
    let (Some(lower), Some(length)) = (
        dimension_property(call, |it| it.lower.into()).as_i64(),
        dimension_property(call, |it| it.length.into()).as_i64(),
    ) else {
        return Ok(Value::Null);
    };
    let subscript = |at: i64| Ok(Value::Int4((lower + if call.flag(2, false) { length - 1 - at } else { at }) as i32));
    Ok(ListBuilder::collect((0..length).map(subscript))?.finish(Type::Int4))
}

/// `name=value` pairs as rows.
fn options_to_table(call: &Call<'_>) -> Result<Value> {
    let rows = elements(call.arg(0)).iter().filter_map(Value::as_str).map(|option| {
        let (name, value) = option.split_once('=').map_or((option, None), |(name, value)| (name, Some(value)));
        Ok(Value::Record([name.into(), value.into()].into()))
    });
    Ok(ListBuilder::collect(rows)?.finish(Type::Record))
}

/// Whether all elements of `part` are in `whole`, or any of them. NULL is in no array.
pub fn contains_elements(whole: &Array, part: &Array, all: bool) -> Result<bool> {
    let (mut sorted, mut budget) = (BTreeSet::new(), ValueBudget::default());
    let is_long = whole.values().len().min(part.values().len()) > MAX_LINEAR_SEARCH_LEN;
    for value in whole.values().iter().take_while(|_| is_long) {
        budget.grow(2 * size_of::<&Value>())?;
        interrupt::spend(4 + crate::value::work_bytes(value) / 4)?;
        sorted.insert(value);
    }
    for value in part.values() {
        interrupt::spend(if is_long { 4 + crate::value::work_bytes(value) / 4 } else { whole.values().len() })?;
        let found = !value.is_null() && if is_long { sorted.contains(value) } else { whole.values().contains(value) };
        if found != all {
            return Ok(found);
        }
    }
    Ok(all)
}

fn remove(call: &Call<'_>) -> Result<Value> {
    if as_array(call.arg(0)).is_some_and(|array| array.dimensions().len() > 1) {
        let message = "removing elements from multidimensional arrays is not supported";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    filter_map_elements(call, |value, call| (!is_not_distinct(value, &call.args[1])).then(|| value.clone()))
}

fn dimension_property(call: &Call<'_>, of: impl Fn(&Dimension) -> i64) -> Value {
    let place = usize::try_from(call.int(1) - 1).ok();
    let dimension = as_array(&call.args[0]).zip(place).and_then(|(array, place)| array.dimensions().get(place));
    dimension.map_or(Value::Null, |dimension| Value::Int4(of(dimension) as i32))
}

fn positions(call: &Call<'_>) -> Result<Vec<Value>> {
    let Some(array) = call.args.first().and_then(as_array) else { return Ok(Vec::new()) };
    if array.dimensions().len() > 1 {
        let message = "searching for elements in multidimensional arrays is not supported";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let lower = array.dimensions().first().map_or(1, |dimension| dimension.lower);
    let from = call.optional_arg(2).and_then(Value::as_i64).unwrap_or(i64::MIN);
    let mut found = ListBuilder::default();
    for (value, place) in array.values().iter().zip(i64::from(lower)..) {
        interrupt::spend(1 + crate::value::work_bytes(value) / 64)?;
        if place >= from && is_not_distinct(value, call.arg(1)) {
            found.push(Value::Int4(place as i32))?;
        }
    }
    Ok(found.into_values())
}

fn filter_map_elements(call: &Call<'_>, change: impl Fn(&Value, &Call<'_>) -> Option<Value>) -> Result<Value> {
    let Some(array) = call.args.first().and_then(as_array) else { return Ok(Value::Null) };
    let values = array.values().iter().map(|value| interrupt::spend(1).map(|()| change(value, call)));
    let values = ListBuilder::collect(values.filter_map(Result::transpose))?.into_values();
    if values.len() == array.values().len() {
        let dimensions = array.dimensions().to_vec();
        return Array::with_dimensions(array.element_type().clone(), dimensions, values)
            .map(|array| Value::Array(Arc::new(array)));
    }
    let lower = array.dimensions().first().map_or(1, |dimension| dimension.lower);
    Ok(Value::Array(Arc::new(Array::with_lower(array.element_type().clone(), values, lower))))
}

fn array_to_string(call: &Call<'_>) -> Result<Value> {
    let (Some(array), Some(separator)) = (as_array(call.arg(0)), call.arg(1).as_str()) else { return Ok(Value::Null) };
    let (mut out, element) = (TextBuilder::default(), crate::json_write::element_of(call.arg_type(0), array));
    for (at, value) in array.values().iter().filter(|value| !value.is_null() || !call.arg(2).is_null()).enumerate() {
        out.push(if at > 0 { separator } else { "" })?;
        if value.is_null() { out.push(call.text(2))? } else { out.push_value(value, &element, call.types)? }
    }
    Ok(out.finish())
}

fn element_type(array: Option<&Array>, ty: &Type, element: &Value) -> Type {
    array
        .map(|array| array.element_type().into())
        .or_else(|| ty.element().cloned())
        .unwrap_or_else(|| Type::of(element))
}

/// Refuses a dimension whose subscripts would not all be integers.
fn check_bounds(lower: i32, length: usize) -> Result<()> {
    if i64::from(lower) + length as i64 <= i64::from(i32::MAX) {
        return Ok(());
    }
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("array lower bound is too large: {lower}")))
}

/// The lower bound of an array that is about to get another element. It must have only one dimension.
fn first_subscript(array: Option<&Array>) -> Result<i32> {
    match array.map_or(&[][..], |array| array.dimensions()) {
        [] => Ok(1),
        [only] => check_bounds(only.lower, only.length as usize + 1).map(|()| only.lower),
        _ => Err(Error::new(SqlState::DATA_EXCEPTION, "argument must be empty or one-dimensional array")),
    }
}

/// `array || element`
pub fn append(array: &Value, element: &Value, ty: &Type) -> Result<Value> {
    let array = as_array(array);
    let lower = first_subscript(array)?;
    let mut values = array.map(|array| array.values().to_vec()).unwrap_or_default();
    values.push(element.clone());
    Ok(Value::Array(Arc::new(Array::with_lower(element_type(array, ty, element), values, lower))))
}

/// `element || array`
pub fn prepend(element: &Value, array: &Value, ty: &Type) -> Result<Value> {
    let array = as_array(array);
    let lower = first_subscript(array)?;
    let mut values = vec![element.clone()];
    values.extend(array.map(|array| array.values().to_vec()).unwrap_or_default());
    Ok(Value::Array(Arc::new(Array::with_lower(element_type(array, ty, element), values, lower))))
}

/// `array || array` of one shape, or of an array and one of its rows.
pub fn concat(left: &Value, right: &Value) -> Result<Value> {
    let _budget = ValueBudget::of(charged_bytes(left)? + charged_bytes(right)?)?;
    let (Some(left), Some(right)) = (as_array(left), as_array(right)) else { return Ok(Value::Null) };
    let values: Vec<Value> = left.values().iter().chain(right.values()).cloned().collect();
    let (a, b) = (left.dimensions(), right.dimensions());
    if a.is_empty() || b.is_empty() {
        let whole = if a.is_empty() { right } else { left };
        return Ok(Value::Array(Arc::new(whole.clone())));
    }
    let row = |dimensions: &[Dimension], depth: usize| -> Vec<u32> {
        let skipped = (dimensions.len() + 1).saturating_sub(depth);
        dimensions.iter().skip(skipped).map(|dimension| dimension.length).collect()
    };
    let depth = a.len().max(b.len());
    if a.len().abs_diff(b.len()) > 1 || row(a, depth) != row(b, depth) {
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "cannot concatenate incompatible arrays")
            .with_detail("Arrays with differing dimensions are not compatible for concatenation."));
    }
    let mut dimensions = if a.len() >= b.len() { a.to_vec() } else { b.to_vec() };
    if let Some(first) = dimensions.first_mut() {
        let of_row: usize = row(a, depth).iter().map(|length| *length as usize).product();
        first.length = (values.len() / of_row.max(1)) as u32;
        check_bounds(first.lower, first.length as usize)?;
    }
    let array = Array::with_dimensions(left.element_type().clone(), dimensions, values)
        .map_err(|_| Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "cannot concatenate incompatible arrays"))?;
    Ok(Value::Array(Arc::new(array)))
}

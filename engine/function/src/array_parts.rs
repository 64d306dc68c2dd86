//! Slices of arrays, and assignment to elements and slices.

use crate::Volatility::Immutable;
use crate::value::as_array;
use crate::{Builtin, builtin};
use crate::{Call, text_value};
use quorate_types::budget::{ListBuilder, ValueBudget};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Dimension, Type, Value};
use std::sync::Arc;

/// Maximum elements that one assignment or `array_fill` may create.
const MAX_ELEMENTS: i64 = 1 << 24;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("array_fill(elem, int4[], int4[]?) -> array", Immutable, fill).takes_nulls(),
    builtin("array_dims(array) -> text", Immutable, |c| {
        Ok(as_array(c.arg(0)).filter(|array| !array.dimensions().is_empty()).map_or(Value::Null, |array| {
            let dims = array.dimensions().iter().map(|dim| format!("[{}:{}]", dim.lower, upper_bound(dim)));
            text_value(dims.collect::<String>())
        }))
    }),
    builtin("trim_array(array, int4) -> array", Immutable, trim),
];

fn upper_bound(dimension: &Dimension) -> i64 {
    i64::from(dimension.lower) + i64::from(dimension.length) - 1
}

fn array_value(array: Array) -> Value {
    Value::Array(Arc::new(array))
}

fn subscript_error(message: &'static str) -> Error {
    Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message)
}

/// Bounds of a slice, from argument `from` on; a bound that was left out is `None`, and a NULL makes the whole `None`.
fn bounds(call: &Call<'_>, from: usize) -> Option<Vec<(Option<i64>, Option<i64>)>> {
    let bound = |index: usize| match call.args[index].as_i64() {
        Some(bound) => Some(Some(bound)),
        None if *call.arg_type(index) == Type::Unknown => Some(None),
        None => None,
    };
    (from..call.args.len()).step_by(2).map(|index| Some((bound(index)?, bound(index + 1)?))).collect()
}

/// `a[2:3]`: the part that exists, its subscripts counted from 1.
pub(crate) fn slice(call: &Call<'_>) -> Result<Value> {
    let (Some(array), Some(bounds)) = (as_array(&call.args[0]), bounds(call, 1)) else { return Ok(Value::Null) };
    let dimensions = array.dimensions();
    let empty = || array_value(Array::new(array.element_type().clone(), Vec::new()));
    if dimensions.is_empty() || dimensions.len() < bounds.len() {
        return Ok(empty());
    }
    // First and last position along each dimension.
    let mut ranges = Vec::with_capacity(dimensions.len());
    for (at, dimension) in dimensions.iter().enumerate() {
        let (from, to) = bounds.get(at).copied().unwrap_or((None, None));
        let lower = i64::from(dimension.lower);
        let from = from.unwrap_or(lower).max(lower) - lower;
        let to = to.unwrap_or(i64::MAX).min(upper_bound(dimension)) - lower;
        if from > to {
            return Ok(empty());
        }
        ranges.push((from as usize, to as usize));
    }
    let mut values = Vec::new();
    copy_slice(array.values(), dimensions, &ranges, &mut values);
    let shape = ranges.iter().map(|(from, to)| Dimension { length: (to - from + 1) as u32, lower: 1 });
    Array::with_dimensions(array.element_type().clone(), shape.collect(), values).map(array_value)
}

fn copy_slice(values: &[Value], dimensions: &[Dimension], ranges: &[(usize, usize)], out: &mut Vec<Value>) {
    let ([first, rest @ ..], [(from, to), inner @ ..]) = (dimensions, ranges) else {
        return out.extend_from_slice(values);
    };
    let stride = values.len() / (first.length as usize).max(1);
    for at in *from..=*to {
        copy_slice(&values[at * stride..(at + 1) * stride], rest, inner, out);
    }
}

/// The array before an assignment, empty if it is NULL.
fn assignment_target(call: &Call<'_>) -> Array {
    let element = call.ty.element().cloned().unwrap_or(Type::Unknown);
    as_array(&call.args[0]).cloned().unwrap_or_else(|| Array::new(element, Vec::new()))
}

/// Arguments from `from` on as subscripts, none of which may be NULL.
fn subscripts(call: &Call<'_>, from: usize) -> Result<Vec<i64>> {
    let subscript = |value: &Value| {
        let message = "array subscript in assignment must not be null";
        value.as_i64().ok_or_else(|| Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message))
    };
    call.args[from..].iter().map(subscript).collect()
}

/// Arrays of one dimension grow to take in `from..=to`, with NULL in the gaps.
fn extend_to_cover(array: &Array, from: i64, to: i64) -> Result<(Vec<Value>, i64)> {
    let (mut lower, mut values) = match array.dimensions().first() {
        Some(dimension) => (i64::from(dimension.lower), array.values().to_vec()),
        None => (from, Vec::new()),
    };
    if to - lower > MAX_ELEMENTS || lower - from > MAX_ELEMENTS || to > i64::from(i32::MAX) {
        let message = format!("array size exceeds the maximum allowed ({MAX_ELEMENTS})");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let _budget =
        ValueBudget::of(size_of::<Value>() * (values.len() + (to - lower).max(lower - from).max(0) as usize))?;
    if from < lower {
        let missing = (lower - from) as usize;
        values.splice(0..0, std::iter::repeat_n(Value::Null, missing));
        lower = from;
    }
    let needed = (to - lower + 1).max(0) as usize;
    if values.len() < needed {
        values.resize(needed, Value::Null);
    }
    Ok((values, lower))
}

/// `SET a[2] = value`; arguments are the array, the value and the subscripts.
pub(crate) fn assign(call: &Call<'_>) -> Result<Value> {
    let (array, subscripts) = (assignment_target(call), subscripts(call, 2)?);
    let element = array.element_type().clone();
    let dimensions = array.dimensions();
    if dimensions.is_empty() {
        // An array of one element, at the given subscripts.
        let shape = subscripts.iter().map(|lower| Dimension { length: 1, lower: *lower as i32 });
        return Array::with_dimensions(element, shape.collect(), vec![call.args[1].clone()]).map(array_value);
    }
    if dimensions.len() != subscripts.len() {
        return Err(subscript_error("wrong number of array subscripts"));
    }
    if let [at] = subscripts.as_slice() {
        let (mut values, lower) = extend_to_cover(&array, *at, *at)?;
        values[(at - lower) as usize] = call.args[1].clone();
        return Ok(array_value(Array::with_lower(element, values, lower as i32)));
    }
    let mut place = 0;
    for (dimension, subscript) in dimensions.iter().zip(&subscripts) {
        let offset = subscript - i64::from(dimension.lower);
        if !(0..i64::from(dimension.length)).contains(&offset) {
            return Err(subscript_error("array subscript out of range"));
        }
        place = place * dimension.length as usize + offset as usize;
    }
    let mut values = array.values().to_vec();
    values[place] = call.args[1].clone();
    Array::with_dimensions(element, dimensions.to_vec(), values).map(array_value)
}

/// `SET a[2:3] = array`; NULL changes nothing.
pub(crate) fn assign_slice(call: &Call<'_>) -> Result<Value> {
    let Some(source) = as_array(&call.args[1]) else { return Ok(call.args[0].clone()) };
    let array = assignment_target(call);
    let Some(bounds) = bounds(call, 2) else {
        let message = "array subscript in assignment must not be null";
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message));
    };
    let [(from, to)] = bounds.as_slice() else {
        let hint = "Assign to the whole array.";
        return Err(Error::unsupported("assigning to slices of several dimensions is not supported", hint));
    };
    let (from, to) = match (array.dimensions(), from, to) {
        ([], Some(from), Some(to)) => (*from, *to),
        ([], ..) => {
            return Err(subscript_error("array slice subscript must provide both boundaries").with_detail(
                "When assigning to a slice of an empty array value, slice boundaries must be fully specified.",
            ));
        }
        ([only], from, to) => (from.unwrap_or(i64::from(only.lower)), to.unwrap_or(upper_bound(only))),
        _ => return Err(subscript_error("wrong number of array subscripts")),
    };
    if from > to {
        return Err(subscript_error("upper bound cannot be less than lower bound"));
    }
    let count = (to - from + 1) as usize;
    if source.values().len() < count {
        return Err(subscript_error("source array too small"));
    }
    let (mut values, lower) = extend_to_cover(&array, from, to)?;
    let start = (from - lower) as usize;
    values[start..start + count].clone_from_slice(&source.values()[..count]);
    Ok(array_value(Array::with_lower(array.element_type().clone(), values, lower as i32)))
}

/// `array_fill(value, lengths [, lower bounds])`
fn fill(call: &Call<'_>) -> Result<Value> {
    let numbers = |index: usize| -> Result<Option<Vec<i64>>> {
        let Some(value) = call.optional_arg(index) else { return Ok(None) };
        let refused =
            || Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "dimension array or low bound array cannot be null");
        let array = as_array(value).ok_or_else(refused)?;
        if array.dimensions().len() > 1 {
            return Err(subscript_error("wrong number of array subscripts")
                .with_detail("Dimension array must be one dimensional."));
        }
        let missing = || Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "dimension values cannot be null");
        array.values().iter().map(|value| value.as_i64().ok_or_else(missing)).collect::<Result<_>>().map(Some)
    };
    let lengths = numbers(1)?.unwrap_or_default();
    let lowers = numbers(2)?;
    if lowers.as_ref().is_some_and(|lowers| lowers.len() != lengths.len()) {
        return Err(subscript_error("wrong number of array subscripts")
            .with_detail("Low bound array has different size than dimensions array."));
    }
    let element = call.ty.element().cloned().unwrap_or(Type::Unknown);
    let size = lengths.iter().try_fold(1i64, |size, length| size.checked_mul(*length)).unwrap_or(i64::MAX);
    let ends = lengths.iter().zip(lowers.iter().flatten());
    if !(0..=MAX_ELEMENTS).contains(&size)
        || lengths.iter().any(|length| *length < 0)
        || ends.into_iter().any(|(length, lower)| length + lower > i32::MAX.into())
    {
        let message = format!("array size exceeds the maximum allowed ({MAX_ELEMENTS})");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let count = if lengths.is_empty() { 0 } else { size as usize };
    let lower = |at: usize| lowers.as_ref().map_or(1, |lowers| lowers[at] as i32);
    let shape = lengths.iter().enumerate().map(|(at, length)| Dimension { length: *length as u32, lower: lower(at) });
    let mut values = ListBuilder::default();
    values.repeat(call.arg(0), count)?;
    Array::with_dimensions(element, shape.collect(), values.into_values()).map(array_value)
}

/// `trim_array(array, n)`: without the last `n` elements.
fn trim(call: &Call<'_>) -> Result<Value> {
    let Some(array) = as_array(&call.args[0]) else { return Ok(Value::Null) };
    let length = array.dimensions().first().map_or(0, |dimension| i64::from(dimension.length));
    let cut = call.int(1);
    if !(0..=length).contains(&cut) {
        let message = format!("number of elements to trim must be between 0 and {length}");
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message));
    }
    let mut dimensions = array.dimensions().to_vec();
    let Some(first) = dimensions.first_mut() else { return Ok(call.args[0].clone()) };
    let stride = array.values().len() / (length as usize).max(1);
    first.length = (length - cut) as u32;
    // As a slice, the result counts from 1.
    dimensions.iter_mut().for_each(|dimension| dimension.lower = 1);
    let values = array.values()[..stride * (length - cut) as usize].to_vec();
    Array::with_dimensions(array.element_type().clone(), dimensions, values).map(array_value)
}

//! Functions and operators of arrays.

use crate::Call;
use crate::Volatility::{Immutable, Stable};
use crate::value::{as_array, same};
use crate::{Builtin, builtin};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Dimension, Type, Value};
use std::sync::Arc;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("array_length(array, int4) -> int4", Immutable, |c| {
        Ok(dimension(c, |dimension| i64::from(dimension.length)))
    }),
    builtin("array_upper(array, int4) -> int4", Immutable, |c| {
        Ok(dimension(c, |it| i64::from(it.lower) + i64::from(it.length) - 1))
    }),
    builtin("array_lower(array, int4) -> int4", Immutable, |c| {
        Ok(dimension(c, |dimension| i64::from(dimension.lower)))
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
        changed(c, |value, c| Some(if same(value, &c.args[1]) { c.args[2].clone() } else { value.clone() }))
    })
    .takes_nulls(),
    builtin("array_to_string(array, text, text?) -> text", Stable, |c| Ok(array_to_string(c))).takes_nulls(),
    builtin("array_append(array, elem) -> array", Immutable, |c| append(c.arg(0), c.arg(1), c.ty)).takes_nulls(),
    builtin("array_prepend(elem, array) -> array", Immutable, |c| prepend(c.arg(0), c.arg(1), c.ty)).takes_nulls(),
    builtin("array_cat(array, array) -> array", Immutable, |c| match (c.arg(0), c.arg(1)) {
        (Value::Null, other) | (other, Value::Null) => Ok(other.clone()),
        (left, right) => concat(left, right),
    })
    .takes_nulls(),
];

fn remove(call: &Call<'_>) -> Result<Value> {
    if as_array(call.arg(0)).is_some_and(|array| array.dimensions().len() > 1) {
        let message = "removing elements from multidimensional arrays is not supported";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    changed(call, |value, call| (!same(value, &call.args[1])).then(|| value.clone()))
}

fn dimension(call: &Call<'_>, of: impl Fn(&Dimension) -> i64) -> Value {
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
    let from = call.given(2).and_then(Value::as_i64).unwrap_or(i64::MIN);
    let places = array
        .values()
        .iter()
        .zip(lower..)
        .filter(|(value, place)| i64::from(*place) >= from && same(value, &call.args[1]));
    Ok(places.map(|(_, place)| Value::Int4(place)).collect())
}

fn changed(call: &Call<'_>, change: impl Fn(&Value, &Call<'_>) -> Option<Value>) -> Result<Value> {
    let Some(array) = call.args.first().and_then(as_array) else { return Ok(Value::Null) };
    let values: Vec<Value> = array.values().iter().filter_map(|value| change(value, call)).collect();
    if values.len() == array.values().len() {
        let dimensions = array.dimensions().to_vec();
        return Array::with_dimensions(array.element_type().clone(), dimensions, values)
            .map(|array| Value::Array(Arc::new(array)));
    }
    let lower = array.dimensions().first().map_or(1, |dimension| dimension.lower);
    Ok(Value::Array(Arc::new(Array::with_lower(array.element_type().clone(), values, lower))))
}

fn array_to_string(call: &Call<'_>) -> Value {
    let (Some(array), Some(separator)) = (call.args.first().and_then(as_array), call.given(1).and_then(Value::as_str))
    else {
        return Value::Null;
    };
    let null = call.given(2).and_then(Value::as_str);
    let parts: Vec<String> = array
        .values()
        .iter()
        .filter_map(|value| match value {
            Value::Null => null.map(str::to_owned),
            value => {
                let mut out = String::new();
                value.write_text(&crate::json_write::element_of(call.arg_type(0), array), call.types, &mut out);
                Some(out)
            }
        })
        .collect();
    crate::text_value(parts.join(separator))
}

fn element_type(array: Option<&Array>, ty: &Type, element: &Value) -> Type {
    array
        .map(|array| array.element_type().into())
        .or_else(|| ty.element().cloned())
        .unwrap_or_else(|| Type::of(element))
}

/// The subscript of the first element; elements are added to arrays of one dimension only.
fn first_subscript(array: Option<&Array>) -> Result<i32> {
    match array.map_or(&[][..], |array| array.dimensions()) {
        [] => Ok(1),
        [only] => Ok(only.lower),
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
    }
    let array = Array::with_dimensions(left.element_type().clone(), dimensions, values)
        .map_err(|_| Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "cannot concatenate incompatible arrays"))?;
    Ok(Value::Array(Arc::new(array)))
}

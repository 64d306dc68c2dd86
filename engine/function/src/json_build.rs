//! Functions that make json and jsonb of SQL values.

use crate::Volatility::{Immutable, Stable};
use crate::json_write::{self, JsonBuilder, checked_jsonb_value};
use crate::value::as_array;
use crate::{Builtin, Call, builtin};
use quorate_types::budget::TextBuilder;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Json, Type, Value};

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "to_json(any) -> json; row_to_json(record, bool?) -> json; array_to_json(array, bool?) -> json",
        Stable,
        |c| {
            let mut out = TextBuilder::default();
            json_write::write(c.arg(0), c.arg_type(0), c.types, c.flag(1, false), &mut out)?;
            Ok(Value::Json(out.into_string().into()))
        },
    ),
    builtin("to_jsonb(any) -> jsonb", Stable, |c| {
        checked_jsonb_value(JsonBuilder::new(c.types).value_to_tree(c.arg(0), c.arg_type(0))?)
    }),
    builtin("json_object(text[], text[]?) -> json", Immutable, object_of_arrays),
    builtin("jsonb_object(text[], text[]?) -> jsonb", Immutable, object_of_arrays),
    builtin("json_build_object(any?...) -> json", Stable, build_object).takes_nulls(),
    builtin("jsonb_build_object(any?...) -> jsonb", Stable, build_object).takes_nulls(),
    builtin("json_build_array(any?...) -> json", Stable, build_array).takes_nulls(),
    builtin("jsonb_build_array(any?...) -> jsonb", Stable, build_array).takes_nulls(),
];

/// A value with its type.
type TypedValue<'a> = (&'a Value, &'a Type);

/// An object of the call's result type.
fn object<'a>(call: &Call<'_>, pairs: impl Iterator<Item = [TypedValue<'a>; 2]>) -> Result<Value> {
    if *call.ty == Type::Jsonb {
        let mut trees = JsonBuilder::new(call.types);
        let pairs = pairs.map(|[key, value]| Ok((trees.key(key.0, key.1)?, trees.value_to_tree(value.0, value.1)?)));
        return checked_jsonb_value(Json::object(pairs.collect::<Result<_>>()?));
    }
    let mut out = TextBuilder::default();
    out.push("{")?;
    for (at, [key, value]) in pairs.enumerate() {
        out.push(if at > 0 { ", " } else { "" })?;
        json_write::write_quoted_string(&json_write::key(key.0, key.1, call.types)?, &mut out)?;
        out.push(" : ")?;
        json_write::write(value.0, value.1, call.types, false, &mut out)?;
    }
    out.push("}")?;
    Ok(Value::Json(out.into_string().into()))
}

fn build_object(call: &Call<'_>) -> Result<Value> {
    if !call.args.len().is_multiple_of(2) {
        let name = call.ty.sql_name();
        let hint = format!("The arguments of {name}_build_object() must consist of alternating keys and values.");
        let message = "argument list must have even number of elements";
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint(hint));
    }
    let keys = (0..call.args.len()).step_by(2);
    if let Some(place) = keys.clone().find(|place| call.args[*place].is_null()) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("argument {} cannot be null", place + 1)));
    }
    object(call, keys.map(|place| [place, place + 1].map(|at| (call.arg(at), call.arg_type(at)))))
}

fn build_array(call: &Call<'_>) -> Result<Value> {
    let elements = call.args.iter().enumerate();
    if *call.ty == Type::Jsonb {
        let mut trees = JsonBuilder::new(call.types);
        let elements = elements.map(|(at, value)| trees.value_to_tree(value, call.arg_type(at)));
        return checked_jsonb_value(Json::Array(elements.collect::<Result<_>>()?));
    }
    let mut out = TextBuilder::default();
    out.push("[")?;
    for (at, value) in elements {
        out.push(if at > 0 { ", " } else { "" })?;
        json_write::write(value, call.arg_type(at), call.types, false, &mut out)?;
    }
    out.push("]")?;
    Ok(Value::Json(out.into_string().into()))
}

/// `json_object('{a,1,b,2}')`, `json_object('{a,b}', '{1,2}')`: all values are strings.
fn object_of_arrays(call: &Call<'_>) -> Result<Value> {
    let wrong = |message: &'static str| Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message));
    let Some(first) = as_array(call.arg(0)) else { return Ok(Value::Null) };
    let (values, step) = match (first.dimensions(), as_array(call.arg(1))) {
        (dimensions, Some(second)) if dimensions.len().max(second.dimensions().len()) > 1 => {
            return wrong("wrong number of array subscripts");
        }
        (_, Some(second)) if first.values().len() != second.values().len() => {
            return wrong("mismatched array dimensions");
        }
        (_, Some(second)) => (second.values(), 1),
        ([one], None) if one.length % 2 == 1 => return wrong("array must have even number of elements"),
        ([_, two], None) if two.length != 2 => return wrong("array must have two columns"),
        ([] | [_] | [_, _], None) => (first.values().get(1..).unwrap_or_default(), 2),
        _ => return wrong("wrong number of array subscripts"),
    };
    let keys = first.values().iter().step_by(step);
    if keys.clone().any(Value::is_null) {
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "null value not allowed for object key"));
    }
    object(call, keys.zip(values.iter().step_by(step)).map(|(key, value)| [(key, &Type::Text), (value, &Type::Text)]))
}

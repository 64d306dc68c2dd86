//! Functions that return sets of rows.

use super::super::eval::as_array;
use super::super::{Env, Row};
use super::{Call, call_values, privilege, text_value, with_call};
use quorate_function::series::Series;
use quorate_function::{json, regexp, text};
use quorate_planner::plan::{Expr, TableFunction};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, TypeContext, Value};
use std::sync::Arc;

/// The rows of a set-returning function. A series makes them when they are asked for: it may have no end.
#[derive(Debug)]
pub enum Returned {
    /// `generate_series`
    Series(Series),
    /// All others.
    Rows(std::vec::IntoIter<Row>),
}

impl Returned {
    /// The next row; `None` at the end.
    pub fn next(&mut self, types: &TypeContext) -> Result<Option<Row>> {
        match self {
            Returned::Series(series) => Ok(series.next(types)?.map(|value| vec![value])),
            Returned::Rows(rows) => Ok(rows.next()),
        }
    }
}

/// Calls a set-returning function.
pub fn set_returning(env: &Env, function: TableFunction, args: Vec<Value>, exprs: &[Expr]) -> Result<Returned> {
    match function {
        TableFunction::GenerateSeries => Ok(Returned::Series(Series::new(&args, &env.types)?)),
        other => {
            Ok(Returned::Rows(with_call(env, &args, exprs, &Type::Text, |call| all_rows(other, call))?.into_iter()))
        }
    }
}

fn all_rows(function: TableFunction, call: &Call<'_>) -> Result<Vec<Row>> {
    let (env, args, exprs) = (call.env, call.args, call.exprs);
    let column = |values: Vec<Value>| values.into_iter().map(|value| vec![value]).collect();
    Ok(match function {
        TableFunction::GenerateSeries => return Err(Error::internal("a series is made row by row")),
        TableFunction::Unnest => unnest(args),
        TableFunction::GenerateSubscripts => column(subscripts(call)),
        _ if args.first().is_some_and(Value::is_null) => Vec::new(),
        TableFunction::RegexpSplitToTable => {
            column(regexp::split(call, "regexp_split_to_table")?.into_iter().map(text_value).collect())
        }
        TableFunction::RegexpMatches => column(regexp::all_matches(call)?),
        TableFunction::StringToTable => {
            let parts = text::split(call).unwrap_or_default();
            column(parts.into_iter().map(|part| part.map_or(Value::Null, text_value)).collect())
        }
        TableFunction::JsonArrayElements => column(json::elements(&args[0], false)?),
        TableFunction::JsonArrayElementsText => column(json::elements(&args[0], true)?),
        TableFunction::JsonEach | TableFunction::JsonEachText => {
            let as_text = function == TableFunction::JsonEachText;
            let members = json::members(&args[0], as_text, &json_name(function, &args[0]))?;
            members.into_iter().map(|(key, value)| vec![text_value(key), value]).collect()
        }
        TableFunction::JsonObjectKeys => {
            let members = json::members(&args[0], false, &json_name(function, &args[0]))?;
            column(members.into_iter().map(|(key, _)| text_value(key)).collect())
        }
        TableFunction::JsonToRecord => vec![json_row(call, &args[0])?],
        TableFunction::JsonToRecordset => {
            json::elements(&args[0], false)?.iter().map(|element| json_row(call, element)).collect::<Result<_>>()?
        }
        TableFunction::JsonPathQuery => {
            let items = json::path_items(call, false)?.unwrap_or_default();
            column(items.into_iter().map(|json| Value::Jsonb(Arc::new(json))).collect())
        }
        TableFunction::PartitionAncestors => column(vec![args[0].clone()]),
        TableFunction::ExpandArray => {
            let values = as_array(&args[0]).map_or(&[][..], |array| array.values());
            values.iter().zip(1..).map(|(value, place)| vec![value.clone(), Value::Int4(place)]).collect()
        }
        TableFunction::OptionsToTable => options(args),
        TableFunction::AclExplode => match as_array(&args[0]) {
            Some(acl) => privilege::explode(env, acl)?,
            None => Vec::new(),
        },
        TableFunction::Keywords => Vec::new(),
        TableFunction::Scalar(function) => vec![vec![call_values(env, function, args, exprs, &scalar_type(function))?]],
    })
}

/// The result type of a scalar function in FROM.
fn scalar_type(function: quorate_function::Function) -> Type {
    match function.signatures().next().map(|signature| signature.result) {
        Some(quorate_function::Param::Fixed(ty)) => ty,
        _ => Type::Text,
    }
}

/// The name by which the function was called, for messages.
fn json_name(function: TableFunction, value: &Value) -> String {
    let name = function.name();
    if matches!(value, Value::Jsonb(_)) { name.replacen("json", "jsonb", 1) } else { name.to_owned() }
}

/// The columns of `json_to_record` out of one object; see [`TableFunction::JsonToRecord`] for the arguments.
fn json_row(call: &Call<'_>, object: &Value) -> Result<Row> {
    let members = json::members(object, false, "json_to_record")?;
    let columns = (1..call.args.len()).step_by(2).map(|at| (call.text(at), call.exprs[at + 1].ty()));
    let value = |(name, ty): (&str, &Type)| match members.iter().rev().find(|(key, _)| key == name) {
        Some((_, member)) => json::to_column(member, ty, &call.env.types),
        None => Ok(Value::Null),
    };
    columns.map(value).collect()
}

fn unnest(args: &[Value]) -> Vec<Row> {
    let arrays: Vec<&[Value]> = args.iter().map(|arg| as_array(arg).map_or(&[][..], |array| array.values())).collect();
    let longest = arrays.iter().map(|values| values.len()).max().unwrap_or(0);
    let row = |place: usize| arrays.iter().map(|values| values.get(place).cloned().unwrap_or(Value::Null)).collect();
    (0..longest).map(row).collect()
}

fn subscripts(call: &Call<'_>) -> Vec<Value> {
    let place = usize::try_from(call.int(1) - 1).ok();
    let array = call.args.first().and_then(as_array);
    let Some(dimension) = array.zip(place).and_then(|(array, place)| array.dimensions().get(place)) else {
        return Vec::new();
    };
    let all = dimension.lower..dimension.lower + dimension.length as i32;
    if call.given(2).is_some_and(Value::is_true) {
        all.rev().map(Value::Int4).collect()
    } else {
        all.map(Value::Int4).collect()
    }
}

/// `name=value` pairs as rows.
fn options(args: &[Value]) -> Vec<Row> {
    let values = args.first().and_then(as_array).map_or(&[][..], |array| array.values());
    let split = |value: &Value| {
        let (name, setting) = value.as_str()?.split_once('=')?;
        Some(vec![text_value(name), text_value(setting)])
    };
    values.iter().filter_map(split).collect()
}

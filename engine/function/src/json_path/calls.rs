//! The SQL functions of paths. Their arguments are the document, the path, its variables, and whether data errors are
//! suppressed. Those that end in `_tz` may use the session's time zone.

use super::{CollectedItems, Expr, PathEvalStop, PathEvaluator, PathItem, PathResult};
use crate::Volatility::{Immutable, Stable};
use crate::json::json_tree;
use crate::json_write::checked_jsonb_value;
use crate::{Builtin, Call, builtin};
use quorate_types::budget::ListBuilder;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Json, Type, Value};
use std::cell::Cell;

macro_rules! path_function {
    ($name:literal -> $result:literal, $volatility:ident, $body:expr) => {
        builtin(
            concat!($name, "(target jsonb, path jsonpath, vars jsonb = {}, silent bool = false) -> ", $result),
            $volatility,
            $body,
        )
    };
}

pub(crate) static BUILTINS: &[Builtin] = &[
    path_function!("jsonb_path_exists" -> "bool", Immutable, |c| exists(c, false)),
    path_function!("jsonb_path_exists_tz" -> "bool", Stable, |c| exists(c, true)),
    path_function!("jsonb_path_match" -> "bool", Immutable, |c| matches(c, false)),
    path_function!("jsonb_path_match_tz" -> "bool", Stable, |c| matches(c, true)),
    path_function!("jsonb_path_query" -> "setof jsonb", Immutable, |c| rows(c, false)),
    path_function!("jsonb_path_query_tz" -> "setof jsonb", Stable, |c| rows(c, true)),
    path_function!("jsonb_path_query_array" -> "jsonb", Immutable, |c| checked_jsonb_value(Json::Array(items(c, false)?))),
    path_function!("jsonb_path_query_array_tz" -> "jsonb", Stable, |c| checked_jsonb_value(Json::Array(items(c, true)?))),
    path_function!("jsonb_path_query_first" -> "jsonb", Immutable, |c| first(c, false)),
    path_function!("jsonb_path_query_first_tz" -> "jsonb", Stable, |c| first(c, true)),
];

/// The result of a walk; `None` if a silent call met an error of the data.
fn evaluate_path<T>(
    call: &Call<'_>,
    uses_zone: bool,
    returns_items: bool,
    run: impl FnOnce(&PathEvaluator<'_, '_>, &Expr) -> PathResult<T>,
) -> Result<Option<T>> {
    let compiled = call.regexes.arguments().json_paths.get(call.text(1), super::CompiledPath::parse)?;
    let (path, root) = (&compiled.path, compiled.parse_reachable_parts(call.arg(0), returns_items)?);
    let (given, none) = (call.optional_arg(2).map(json_tree).transpose()?, Json::Object(Vec::new()));
    let variables = given.as_deref().unwrap_or(&none);
    if !matches!(variables, Json::Object(_)) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "\"vars\" argument is not an object")
            .with_detail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object."));
    }
    let (strict, root, numbered) = (path.strict, &*root, &Cell::new(0));
    let walk = PathEvaluator {
        call,
        strict,
        uses_zone,
        root,
        variables,
        numbered,
        lenient: !strict,
        current: PathItem::Json(root),
        last: 0,
    };
    match run(&walk, &path.root) {
        Ok(result) => Ok(Some(result)),
        Err(PathEvalStop::Data(error)) if !call.flag(3, false) => Err(error),
        Err(PathEvalStop::Hard(error)) => Err(error),
        Err(PathEvalStop::Data(_) | PathEvalStop::Done) => Ok(None),
    }
}

fn exists(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    Ok(evaluate_path(call, uses_zone, false, |walk, path| walk.exists(path))?.into())
}

/// A silent call keeps the items that came before an error.
fn items(call: &Call<'_>, uses_zone: bool) -> Result<Vec<Json>> {
    let mut kept = CollectedItems::default();
    evaluate_path(call, uses_zone, true, |walk, path| walk.eval_expr(path, &mut |item| kept.push(item)))?;
    Ok(kept.items.into_iter().map(|item| item.unwrap_or_else(|moment| Json::String(moment.to_text().into()))).collect())
}

fn rows(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    Ok(ListBuilder::collect(items(call, uses_zone)?.into_iter().map(checked_jsonb_value))?.finish(Type::Jsonb))
}

fn first(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    items(call, uses_zone)?.into_iter().next().map_or(Ok(Value::Null), checked_jsonb_value)
}

fn matches(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    let mut kept = CollectedItems::default();
    evaluate_path(call, uses_zone, false, |walk, path| walk.eval_expr(path, &mut |item| kept.push(item)))?;
    match kept.items.as_slice() {
        [Ok(Json::Bool(value))] => Ok(Value::Bool(*value)),
        [Ok(Json::Null)] => Ok(Value::Null),
        _ if call.flag(3, false) => Ok(Value::Null),
        _ => Err(Error::new(SqlState::SINGLETON_SQL_JSON_ITEM_REQUIRED, "single boolean result is expected")),
    }
}

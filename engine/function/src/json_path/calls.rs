//! The SQL functions of paths. Their arguments are the document, the path, its variables, and whether data errors are
//! suppressed. Those that end in `_tz` may use the session's time zone.

use super::{Expr, Fault, Item, Kept, Walk, Walked};
use crate::Volatility::{Immutable, Stable};
use crate::json::tree;
use crate::json_write::document;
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
    path_function!("jsonb_path_query_array" -> "jsonb", Immutable, |c| document(Json::Array(items(c, false)?))),
    path_function!("jsonb_path_query_array_tz" -> "jsonb", Stable, |c| document(Json::Array(items(c, true)?))),
    path_function!("jsonb_path_query_first" -> "jsonb", Immutable, |c| first(c, false)),
    path_function!("jsonb_path_query_first_tz" -> "jsonb", Stable, |c| first(c, true)),
];

/// The result of a walk; `None` if a silent call met an error of the data.
fn walk<T>(
    call: &Call<'_>,
    uses_zone: bool,
    returns_items: bool,
    run: impl FnOnce(&Walk<'_, '_>, &Expr) -> Walked<T>,
) -> Result<Option<T>> {
    let compiled = call.regexes.json_paths.get(call.text(1))?;
    let (path, root) = (&compiled.path, compiled.tree(call.arg(0), returns_items)?);
    let (given, none) = (call.given(2).map(tree).transpose()?, Json::Object(Vec::new()));
    let variables = given.as_deref().unwrap_or(&none);
    if !matches!(variables, Json::Object(_)) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "\"vars\" argument is not an object")
            .with_detail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object."));
    }
    let (strict, root, numbered) = (path.strict, &*root, &Cell::new(0));
    let walk = Walk {
        call,
        strict,
        uses_zone,
        root,
        variables,
        numbered,
        lenient: !strict,
        current: Item::Json(root),
        last: 0,
    };
    match run(&walk, &path.root) {
        Ok(result) => Ok(Some(result)),
        Err(Fault::Data(error)) if !call.flag(3, false) => Err(error),
        Err(Fault::Hard(error)) => Err(error),
        Err(Fault::Data(_) | Fault::Done) => Ok(None),
    }
}

fn exists(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    Ok(walk(call, uses_zone, false, |walk, path| walk.exists(path))?.into())
}

/// A silent call keeps the items that came before an error.
fn items(call: &Call<'_>, uses_zone: bool) -> Result<Vec<Json>> {
    let mut kept = Kept::default();
    walk(call, uses_zone, true, |walk, path| walk.expr(path, &mut |item| kept.push(item)))?;
    Ok(kept.items.into_iter().map(|item| item.unwrap_or_else(|moment| Json::String(moment.to_text().into()))).collect())
}

fn rows(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    Ok(ListBuilder::collect(items(call, uses_zone)?.into_iter().map(document))?.finish(Type::Jsonb))
}

fn first(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    items(call, uses_zone)?.into_iter().next().map_or(Ok(Value::Null), document)
}

fn matches(call: &Call<'_>, uses_zone: bool) -> Result<Value> {
    let mut kept = Kept::default();
    walk(call, uses_zone, false, |walk, path| walk.expr(path, &mut |item| kept.push(item)))?;
    match kept.items.as_slice() {
        [Ok(Json::Bool(value))] => Ok(Value::Bool(*value)),
        [Ok(Json::Null)] => Ok(Value::Null),
        _ if call.flag(3, false) => Ok(Value::Null),
        _ => Err(Error::new(SqlState::SINGLETON_SQL_JSON_ITEM_REQUIRED, "single boolean result is expected")),
    }
}

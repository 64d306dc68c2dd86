//! The methods of items: `.size()`, `.double()`, `.datetime()` and the others.

use super::datetime::PathDateTime;
use super::{ItemSink, PathEvalStop, PathEvaluator, PathItem, PathResult, data_error};
use quorate_types::budget::{ValueBudget, json_charged_bytes};
use quorate_types::error::SqlState;
use quorate_types::jsonpath::{Invocation, Method};
use quorate_types::{Json, Numeric, Text};

/// Whether lax mode applies a method to the elements of an array rather than to the array.
pub(super) fn unwraps_arrays(invocation: &Invocation) -> bool {
    !matches!(invocation, Invocation::Plain(Method::Type | Method::Size))
}

fn wrong_item_type_error(sqlstate: SqlState, name: &str, wanted: &str) -> PathEvalStop {
    data_error(sqlstate, format!("jsonpath item method .{name}() can only be applied to {wanted}"))
}

impl PathEvaluator<'_, '_> {
    pub(super) fn apply_method(&self, invocation: &Invocation, item: PathItem<'_>, out: ItemSink<'_>) -> PathResult {
        match (invocation, item) {
            (Invocation::Plain(Method::KeyValue), PathItem::Json(Json::Object(pairs))) => self.key_values(pairs, out),
            (Invocation::Plain(method), item) => match self.apply_simple_method(*method, item) {
                Err(PathEvalStop::Data(_)) if *method == Method::Size && self.lenient => Ok(()),
                result => out(PathItem::Json(&result?)),
            },
            (Invocation::Datetime(template), PathItem::Json(Json::String(text))) => {
                let moment = PathDateTime::read(text, template.as_deref()).map_err(|error| {
                    if error.sqlstate().is_some_and(|state| state.as_str().starts_with("22")) {
                        PathEvalStop::Data(error)
                    } else {
                        PathEvalStop::Hard(error)
                    }
                })?;
                out(PathItem::Moment(moment))
            }
            (Invocation::Datetime(_), _) => Err(wrong_item_type_error(
                SqlState::INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
                "datetime",
                "a string",
            )),
        }
    }

    fn apply_simple_method(&self, method: Method, item: PathItem<'_>) -> PathResult<Json> {
        let wrong = |sqlstate, wanted| Err(wrong_item_type_error(sqlstate, method.name(), wanted));
        Ok(Json::Number(match (method, item) {
            (Method::Type, PathItem::Json(json)) => return Ok(Json::String(json.type_name().into())),
            (Method::Type, PathItem::Moment(moment)) => return Ok(Json::String(moment.type_name().into())),
            (Method::Size, PathItem::Json(Json::Array(elements))) => Numeric::from(elements.len() as i64),
            (Method::Size, _) if !self.strict => Numeric::ONE,
            (Method::Size, _) => return wrong(SqlState::SQL_JSON_ARRAY_NOT_FOUND, "an array"),
            (Method::Abs, PathItem::Json(Json::Number(value))) => value.abs(),
            (Method::Floor, PathItem::Json(Json::Number(value))) => value.floor()?,
            (Method::Ceiling, PathItem::Json(Json::Number(value))) => value.ceil()?,
            (Method::Double, PathItem::Json(Json::Number(value))) if value.to_f64().is_finite() => value.clone(),
            (Method::Double, PathItem::Json(Json::String(text))) => {
                let message = "string argument of jsonpath item method .double() is not a valid representation of a \
                               double precision number";
                let parsed = text.trim().parse::<f64>().ok().filter(|value| value.is_finite());
                Numeric::from_f64(parsed.ok_or_else(|| data_error(SqlState::NON_NUMERIC_SQL_JSON_ITEM, message))?)
            }
            (Method::Double, _) => return wrong(SqlState::NON_NUMERIC_SQL_JSON_ITEM, "a string or numeric value"),
            (Method::KeyValue, _) => return wrong(SqlState::SQL_JSON_OBJECT_NOT_FOUND, "an object"),
            _ => return wrong(SqlState::NON_NUMERIC_SQL_JSON_ITEM, "a numeric value"),
        }))
    }

    fn key_values(&self, pairs: &[(Text, Json)], out: ItemSink<'_>) -> PathResult {
        let id = self.numbered.replace(self.numbered.get() + 1);
        for (key, value) in pairs {
            let _copy = ValueBudget::of(json_charged_bytes(value)?)?;
            let members =
                [("id", Json::Number(id.into())), ("key", Json::String(key.clone())), ("value", value.clone())];
            out(PathItem::Json(&Json::object(members.map(|(name, json)| (Text::new(name), json)).into())))?;
        }
        Ok(())
    }
}

//! The methods of items: `.size()`, `.double()`, `.datetime()` and the others.

use super::moment::PathDateTime;
use super::{Fault, Item, Sink, Walk, Walked, data};
use quorate_types::budget::{ValueBudget, json_weight};
use quorate_types::error::SqlState;
use quorate_types::jsonpath::{Invocation, Method};
use quorate_types::{Json, Numeric, Text};

/// Whether lax mode applies a method to the elements of an array rather than to the array.
pub(super) fn looks_inside(invocation: &Invocation) -> bool {
    !matches!(invocation, Invocation::Plain(Method::Type | Method::Size))
}

fn only_for(sqlstate: SqlState, name: &str, wanted: &str) -> Fault {
    data(sqlstate, format!("jsonpath item method .{name}() can only be applied to {wanted}"))
}

impl Walk<'_, '_> {
    pub(super) fn method(&self, invocation: &Invocation, item: Item<'_>, out: Sink<'_>) -> Walked {
        match (invocation, item) {
            (Invocation::Plain(Method::KeyValue), Item::Json(Json::Object(pairs))) => self.key_values(pairs, out),
            (Invocation::Plain(method), item) => match self.plain(*method, item) {
                Err(Fault::Data(_)) if *method == Method::Size && self.lenient => Ok(()),
                result => out(Item::Json(&result?)),
            },
            (Invocation::Datetime(template), Item::Json(Json::String(text))) => {
                let moment = PathDateTime::read(text, template.as_deref()).map_err(|error| {
                    if error.sqlstate().is_some_and(|state| state.as_str().starts_with("22")) {
                        Fault::Data(error)
                    } else {
                        Fault::Hard(error)
                    }
                })?;
                out(Item::Moment(moment))
            }
            (Invocation::Datetime(_), _) => {
                Err(only_for(SqlState::INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION, "datetime", "a string"))
            }
        }
    }

    fn plain(&self, method: Method, item: Item<'_>) -> Walked<Json> {
        let wrong = |sqlstate, wanted| Err(only_for(sqlstate, method.name(), wanted));
        Ok(Json::Number(match (method, item) {
            (Method::Type, Item::Json(json)) => return Ok(Json::String(json.type_name().into())),
            (Method::Type, Item::Moment(moment)) => return Ok(Json::String(moment.type_name().into())),
            (Method::Size, Item::Json(Json::Array(elements))) => Numeric::from(elements.len() as i64),
            (Method::Size, _) if !self.strict => Numeric::ONE,
            (Method::Size, _) => return wrong(SqlState::SQL_JSON_ARRAY_NOT_FOUND, "an array"),
            (Method::Abs, Item::Json(Json::Number(value))) => value.abs(),
            (Method::Floor, Item::Json(Json::Number(value))) => value.floor()?,
            (Method::Ceiling, Item::Json(Json::Number(value))) => value.ceil()?,
            (Method::Double, Item::Json(Json::Number(value))) if value.to_f64().is_finite() => value.clone(),
            (Method::Double, Item::Json(Json::String(text))) => {
                let message = "string argument of jsonpath item method .double() is not a valid representation of a \
                               double precision number";
                let parsed = text.trim().parse::<f64>().ok().filter(|value| value.is_finite());
                Numeric::from_f64(parsed.ok_or_else(|| data(SqlState::NON_NUMERIC_SQL_JSON_ITEM, message))?)
            }
            (Method::Double, _) => return wrong(SqlState::NON_NUMERIC_SQL_JSON_ITEM, "a string or numeric value"),
            (Method::KeyValue, _) => return wrong(SqlState::SQL_JSON_OBJECT_NOT_FOUND, "an object"),
            _ => return wrong(SqlState::NON_NUMERIC_SQL_JSON_ITEM, "a numeric value"),
        }))
    }

    fn key_values(&self, pairs: &[(Text, Json)], out: Sink<'_>) -> Walked {
        let id = self.numbered.replace(self.numbered.get() + 1);
        for (key, value) in pairs {
            let _copy = ValueBudget::of(json_weight(value)?)?;
            let members =
                [("id", Json::Number(id.into())), ("key", Json::String(key.clone())), ("value", value.clone())];
            out(Item::Json(&Json::object(members.map(|(name, json)| (Text::new(name), json)).into())))?;
        }
        Ok(())
    }
}

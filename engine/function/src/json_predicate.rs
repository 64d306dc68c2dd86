//! `value IS JSON [VALUE | SCALAR | ARRAY | OBJECT] [WITH UNIQUE KEYS]`, for text, `bytea`, `json` and `jsonb`.

use crate::Call;
use quorate_types::error::Result;
use quorate_types::io::binary;
use quorate_types::{Json, Value, json_text};

/// The arguments are the value, the wanted kind in lower case, and whether keys must be unique.
pub(crate) fn is_json(call: &Call<'_>) -> Result<Value> {
    let is_wanted = |found: &str| match call.text(1) {
        "value" => true,
        "scalar" => !matches!(found, "array" | "object"),
        wanted => found == wanted,
    };
    let text = match call.arg(0) {
        Value::Jsonb(json) => return Ok(is_wanted(json.type_name()).into()),
        Value::Json(text) => text.as_str(),
        Value::Bytea(bytes) => binary::utf8(bytes)?,
        _ => call.text(0),
    };
    let test = || {
        Json::check(text)?;
        Ok(is_wanted(json_text::type_name(text)) && (!call.flag(2, false) || json_text::has_unique_keys(text)?))
    };
    false_if_malformed(test()).map(Value::Bool)
}

/// Turns an error in the data into false. A cancel, or an exceeded limit, stays an error.
fn false_if_malformed(outcome: Result<bool>) -> Result<bool> {
    match outcome {
        Err(error) if error.sqlstate().is_some_and(|state| state.as_str().starts_with("22")) => Ok(false),
        other => other,
    }
}

//! `json` and `jsonb` as trees of `serde_json`.

use super::{Value, from_value, into_value};
use crate::sql::types::TypeContext;

into_value! {
    serde_json::Value => Json, |json| Value::Json(json.to_string().into());
}

from_value! {
    serde_json::Value: json @ (Value::Json(_) | Value::Jsonb(_)) => {
        serde_json::from_str(&json.to_text(&TypeContext::default())).ok()
    };
}

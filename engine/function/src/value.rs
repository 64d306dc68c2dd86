//! Small operations on values that functions and the evaluator share.

use quorate_types::{Array, Text, Value};

/// The array behind a value.
pub fn as_array(value: &Value) -> Option<&Array> {
    match value {
        Value::Array(array) => Some(array),
        _ => None,
    }
}

/// Whether two values are not distinct: NULL is not distinct from NULL.
pub fn is_not_distinct(left: &Value, right: &Value) -> bool {
    match (left.is_null(), right.is_null()) {
        (true, true) => true,
        (false, false) => left.compare(right).is_eq(),
        _ => false,
    }
}

/// ANY (or ALL) over truth values.
pub fn fold_any_or_all(values: impl Iterator<Item = Option<bool>>, all: bool) -> Value {
    let mut unknown = false;
    for value in values {
        match value {
            Some(value) if value != all => return Value::Bool(!all),
            Some(_) => {}
            None => unknown = true,
        }
    }
    if unknown { Value::Null } else { Value::Bool(all) }
}

/// The work of processing a value, measured in bytes.
pub fn work_bytes(value: &Value) -> usize {
    match value {
        Value::Text(text) | Value::Bpchar(text) | Value::Json(text) => text.len(),
        Value::Bytea(bytes) => bytes.len(),
        Value::Numeric(number) => number.heap_size(),
        Value::Array(array) => 16 * array.values().len(),
        _ => 0,
    }
}

/// A text value.
pub fn text_value(text: impl Into<Text>) -> Value {
    Value::Text(text.into())
}

/// The bytes of a bytea, or of a text in UTF-8; none of NULL.
pub fn bytes(value: &Value) -> &[u8] {
    match value {
        Value::Bytea(bytes) => bytes,
        _ => value.as_str().unwrap_or_default().as_bytes(),
    }
}

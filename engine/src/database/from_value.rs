//! SQL values to Rust values.

use crate::sql::types::{Interval, Numeric, Text, Type, TypeContext, Value};
use num_traits::ToPrimitive;

/// A Rust type that a column can be read as.
///
/// Integers may be narrower or wider than the column as long as the value fits; `f64` reads any number; `String` reads a
/// column of any type as the session would print it; `Vec` reads arrays of one dimension, and `Vec<f32>` also a `vector` or
/// `halfvec`; `Option` reads NULL as `None`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be read from a column",
    note = "add `#[derive(quorate::FromValue)]` to an enum or a newtype, or wrap the type in `quorate::convert::Json`",
    note = "read text as `String`; the types of chrono, jiff, time and rust_decimal need the feature of that name"
)]
pub trait FromValue: Sized {
    /// The name of the type, for messages.
    const NAME: &'static str;

    /// The Rust value, or `None` if the SQL value is not one of this type.
    fn from_value(value: Value) -> Option<Self>;

    /// Like [`FromValue::from_value`], with the column's type and the session's settings, which determine the value's
    /// text.
    #[doc(hidden)]
    fn from_column(value: Value, _ty: &Type, _context: Option<&TypeContext>) -> Option<Self> {
        Self::from_value(value)
    }

    /// Like [`FromValue::from_column`], of a text that is still where it is stored.
    #[doc(hidden)]
    fn from_text(text: &str, ty: &Type, context: Option<&TypeContext>) -> Option<Self> {
        Self::from_column(Value::Text(Text::new(text)), ty, context)
    }

    /// Reads `bytea` as a vector. It is a method of the element so that `u8` can differ.
    #[doc(hidden)]
    fn vec_from_bytea(_bytes: &[u8]) -> Option<Vec<Self>> {
        None
    }

    /// Reads the text form of a `vector`, in which its values leave the engine. It is a method of the element so that `f32` can differ.
    #[doc(hidden)]
    fn vec_from_text(_text: &str) -> Option<Vec<Self>> {
        None
    }

    /// [`FromValue::NAME`] with the type of the elements.
    #[doc(hidden)]
    fn full_type_name() -> String {
        Self::NAME.to_owned()
    }

    /// The reason why a value was not read, if its type alone does not tell.
    #[doc(hidden)]
    fn mismatch_reason(_value: &Value) -> Option<String> {
        None
    }
}

/// Implements [`FromValue`] from lines of `Rust type: pattern of the value => conversion;`.
macro_rules! from_value {
    ($($rust:ty: $pattern:pat => $convert:expr;)*) => { $(
        impl $crate::FromValue for $rust {
            const NAME: &'static str = stringify!($rust);

            fn from_value(value: $crate::Value) -> Option<$rust> {
                let $pattern = value else { return None };
                $convert
            }
        }
    )* };
}

pub(super) use from_value;

impl FromValue for Value {
    const NAME: &'static str = "any value";

    fn from_value(value: Value) -> Option<Value> {
        Some(value)
    }
}

impl<T: FromValue> FromValue for Option<T> {
    const NAME: &'static str = T::NAME;

    fn from_value(value: Value) -> Option<Option<T>> {
        if value.is_null() { Some(None) } else { T::from_value(value).map(Some) }
    }

    fn from_column(value: Value, ty: &Type, context: Option<&TypeContext>) -> Option<Option<T>> {
        if value.is_null() { Some(None) } else { T::from_column(value, ty, context).map(Some) }
    }

    fn from_text(text: &str, ty: &Type, context: Option<&TypeContext>) -> Option<Option<T>> {
        T::from_text(text, ty, context).map(Some)
    }

    fn full_type_name() -> String {
        T::full_type_name()
    }

    fn mismatch_reason(value: &Value) -> Option<String> {
        T::mismatch_reason(value)
    }
}

impl FromValue for bool {
    const NAME: &'static str = "bool";

    fn from_value(value: Value) -> Option<bool> {
        value.as_bool()
    }
}

macro_rules! integers {
    ($($rust:ident)*) => { $(
        impl FromValue for $rust {
            const NAME: &'static str = stringify!($rust);

            #[inline]
            fn from_value(value: Value) -> Option<$rust> {
                $rust::try_from(as_exact_integer(&value)?).ok()
            }
        }
    )* };
}

integers!(i8 i16 i32 i64 i128 isize u16 u32 u64 usize);

impl FromValue for u8 {
    const NAME: &'static str = "u8";

    fn from_value(value: Value) -> Option<u8> {
        u8::try_from(as_exact_integer(&value)?).ok()
    }

    fn vec_from_bytea(bytes: &[u8]) -> Option<Vec<u8>> {
        Some(bytes.to_vec())
    }
}

/// The value as an integer, if it is exactly one.
#[inline]
fn as_exact_integer(value: &Value) -> Option<i128> {
    match value {
        Value::Numeric(number) => numeric_as_integer(number),
        other => other.as_i64().map(i128::from),
    }
}

fn numeric_as_integer(number: &Numeric) -> Option<i128> {
    let text = number.to_string();
    let (digits, fraction) = text.split_once('.').unwrap_or((&text, ""));
    if fraction.bytes().all(|digit| digit == b'0') { digits.parse().ok() } else { None }
}

impl FromValue for f64 {
    const NAME: &'static str = "f64";

    fn from_value(value: Value) -> Option<f64> {
        value.as_f64()
    }
}

impl FromValue for f32 {
    const NAME: &'static str = "f32";

    fn from_value(value: Value) -> Option<f32> {
        match value {
            Value::Float4(value) => Some(value),
            other => other.as_f64()?.to_f32(),
        }
    }

    fn vec_from_text(text: &str) -> Option<Vec<f32>> {
        quorate_types::named::base::vector::parse_f32_elements(text).ok()
    }
}

impl FromValue for String {
    const NAME: &'static str = "String";

    fn from_value(value: Value) -> Option<String> {
        Text::from_value(value).map(String::from)
    }

    fn from_column(value: Value, ty: &Type, context: Option<&TypeContext>) -> Option<String> {
        if value.is_null() || value.as_str().is_some() {
            return String::from_value(value);
        }
        let mut text = String::new();
        value.write_text(ty, context.unwrap_or(&TypeContext::default()), &mut text);
        Some(text)
    }

    #[inline]
    fn from_text(text: &str, _: &Type, _: Option<&TypeContext>) -> Option<String> {
        Some(text.to_owned())
    }
}

impl FromValue for Text {
    const NAME: &'static str = "Text";

    fn from_value(value: Value) -> Option<Text> {
        match value {
            Value::Text(text) | Value::Bpchar(text) | Value::Json(text) => Some(text),
            Value::Jsonb(_) => Some(value.to_text(&TypeContext::default()).into()),
            _ => None,
        }
    }
}

impl FromValue for Numeric {
    const NAME: &'static str = "Numeric";

    fn from_value(value: Value) -> Option<Numeric> {
        match value {
            Value::Numeric(number) => Some(number),
            other => other.as_i64().map(|integer| Numeric::new(integer.into(), 0)),
        }
    }
}

impl FromValue for Interval {
    const NAME: &'static str = "Interval";

    fn from_value(value: Value) -> Option<Interval> {
        match value {
            Value::Interval(interval) => Some(interval),
            _ => None,
        }
    }
}

impl<T: FromValue> FromValue for Vec<T> {
    const NAME: &'static str = "Vec";

    fn from_value(value: Value) -> Option<Vec<T>> {
        let ty = value.natural_type();
        Self::from_column(value, &ty, None)
    }

    fn from_column(value: Value, _: &Type, context: Option<&TypeContext>) -> Option<Vec<T>> {
        match value {
            Value::Bytea(bytes) => T::vec_from_bytea(&bytes),
            Value::Text(text) => T::vec_from_text(&text),
            Value::Array(array) if array.dimensions().len() <= 1 => array
                .values()
                .iter()
                .map(|value| T::from_column(value.clone(), array.element_type(), context))
                .collect(),
            _ => None,
        }
    }

    fn full_type_name() -> String {
        format!("Vec<{}>", T::full_type_name())
    }

    fn mismatch_reason(value: &Value) -> Option<String> {
        let Value::Array(array) = value else { return None };
        array.values().iter().find_map(T::mismatch_reason)
    }
}

/// Describes a value for error messages.
pub(super) fn describe(null: bool, ty: &Type) -> String {
    if null { "NULL".to_owned() } else { format!("of type {}", ty.sql_name()) }
}

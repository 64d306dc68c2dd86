//! Rust values to SQL values.

use crate::sql::types::{Array, Interval, Numeric, Text, Type, Value};
use std::borrow::Cow;
use std::sync::Arc;

/// A Rust value that can be a parameter.
///
/// The statement decides the SQL type: an `i32` fits any numeric column, a string any type that it can be read as, just like
/// a literal in quotes. `Option` is NULL when `None`. Vectors, slices and arrays are SQL arrays; those of `u8` are `bytea`,
/// unless the statement wants an array. One of numbers also serves as a `vector` or `halfvec`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be written as a SQL value",
    note = "add `#[derive(quorate::IntoValue)]` to an enum or a newtype, or wrap the value in `quorate::convert::Json`",
    note = "a reference needs `Clone`; the types of chrono, jiff, time and rust_decimal need their Cargo feature"
)]
pub trait IntoValue {
    /// The SQL value.
    fn into_value(self) -> Value;

    /// The element type of an array without values, where the statement leaves it open.
    #[must_use]
    fn sql_type() -> Type
    where
        Self: Sized,
    {
        Type::Text
    }

    /// The SQL value of a vector. It is a method of the element so that `u8` can differ.
    #[doc(hidden)]
    fn vec_into_value(items: Vec<Self>) -> Value
    where
        Self: Sized,
    {
        let values: Vec<Value> = items.into_iter().map(Self::into_value).collect();
        let element = values.iter().find(|value| !value.is_null()).map_or_else(Self::sql_type, Value::natural_type);
        Value::Array(Arc::new(Array::new(element, values)))
    }
}

/// Implements [`IntoValue`] from lines of `Rust type => SQL type, |value| conversion;`.
macro_rules! into_value {
    ($($rust:ty => $sql:ident, |$value:ident| $convert:expr;)*) => { $(
        impl $crate::IntoValue for $rust {
            fn into_value(self) -> $crate::Value {
                let $value = self;
                $convert
            }

            fn sql_type() -> $crate::sql::types::Type {
                $crate::sql::types::Type::$sql
            }
        }
    )* };
}

pub(super) use into_value;

into_value! {
    Value => Text, |value| value;
    bool => Bool, |value| value.into();
    i8 => Int2, |number| Value::Int2(number.into());
    i16 => Int2, |number| number.into();
    i32 => Int4, |number| number.into();
    i64 => Int8, |number| number.into();
    i128 => NUMERIC, |number| Numeric::new(number, 0).into();
    isize => Int8, |number| Value::Int8(number as i64);
    u16 => Int4, |number| Value::Int4(number.into());
    u32 => Int8, |number| Value::Int8(number.into());
    u64 => Int8, |number| i64::try_from(number).map_or_else(|_| i128::from(number).into_value(), Value::Int8);
    usize => Int8, |number| (number as u64).into_value();
    f32 => Float4, |number| number.into();
    f64 => Float8, |number| number.into();
    Numeric => NUMERIC, |number| number.into();
    Interval => INTERVAL, |interval| interval.into();
    &str => Text, |text| text.into();
    String => Text, |text| text.into();
    Text => Text, |text| text.into();
    Box<str> => Text, |text| Value::text(&*text);
    Arc<str> => Text, |text| Value::text(&*text);
    Cow<'_, str> => Text, |text| Value::text(&*text);
}

impl IntoValue for u8 {
    fn into_value(self) -> Value {
        Value::Int2(self.into())
    }

    fn vec_into_value(bytes: Vec<u8>) -> Value {
        Value::Bytea(bytes.into())
    }
}

impl<T: IntoValue> IntoValue for Option<T> {
    fn into_value(self) -> Value {
        self.map_or(Value::Null, T::into_value)
    }

    fn sql_type() -> Type {
        T::sql_type()
    }
}

impl<T: IntoValue + Clone> IntoValue for &T {
    fn into_value(self) -> Value {
        self.clone().into_value()
    }

    fn sql_type() -> Type {
        T::sql_type()
    }
}

impl<T: IntoValue> IntoValue for Vec<T> {
    fn into_value(self) -> Value {
        T::vec_into_value(self)
    }
}

impl<T: IntoValue + Clone> IntoValue for &[T] {
    fn into_value(self) -> Value {
        T::vec_into_value(self.to_vec())
    }
}

impl<T: IntoValue, const N: usize> IntoValue for [T; N] {
    fn into_value(self) -> Value {
        T::vec_into_value(self.into())
    }
}

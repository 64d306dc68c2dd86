//! The parameters of a call, and how they are fitted to the types that its statement wants.

use super::into_value::IntoValue;
use super::named::ParamNames;
use crate::error::{Error, ErrorKind, Result};
use crate::sql::types::{Array, CastKind, Type, TypeContext, Value, can_cast, cast, datetime};
use quorate_types::io::reject_nul_in_value;
use std::borrow::{Borrow, Cow};
use std::fmt::{self, Display};
use std::sync::Arc;

/// A connection keeps room for so many parameters between calls.
const MAX_RETAINED_PARAM_CAPACITY: usize = 64;

/// Begins the text of a JSON value that could not be written, before the reason. Any text with it is refused.
const UNWRITABLE_JSON_MARK: char = '\0';

/// The parameters of a statement. By position: `()`, tuples of up to 16, arrays, slices, vectors and
/// [`positional!`](crate::positional). By name: [`params!`](crate::params), and structs with `#[derive(Params)]`.
///
/// ```
/// use quorate::Params;
/// assert_eq!((1, "Ann", None::<i64>).into_values().len(), 3);
/// assert_eq!([1, 2].into_values().len(), 2);
/// assert_eq!(().into_values().len(), 0);
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a list of parameters",
    note = "pass `()` for none, `(value,)` with the comma for one, and a tuple or `quorate::positional![...]` for more",
    note = "for `:name` parameters, pass `quorate::params! {{ ... }}` or a struct with `#[derive(quorate::Params)]`"
)]
pub trait Params: Send {
    /// The values of `$1`, `$2`, ...
    fn into_values(self) -> Vec<Value>;

    /// The names of those values, if the statement calls them `:name`.
    fn param_names(&self) -> Option<Vec<Cow<'static, str>>> {
        None
    }

    /// Whether the names are the fields of a struct.
    #[doc(hidden)]
    fn is_struct(&self) -> bool {
        false
    }

    /// Appends the values to a list that the session uses again.
    #[doc(hidden)]
    fn append_values(self, values: &mut Vec<Value>)
    where
        Self: Sized,
    {
        values.append(&mut self.into_values());
    }
}

/// Parameters `$1`, `$2`, ... of mixed types and of any number. More can be pushed at run time.
///
/// ```
/// # async fn example(db: quorate::Database, owner: Option<&str>) -> quorate::Result<()> {
/// let mut sql = "SELECT id FROM account WHERE balance > $1 AND state = $2".to_owned();
/// let mut params = quorate::positional![100, "open"];
/// if let Some(owner) = owner {
///     params.push(owner);
///     sql += &format!(" AND owner = ${}", params.len());
/// }
/// let ids: Vec<i64> = db.query_all(&sql, params).await?;
/// # Ok(())
/// # }
/// ```
#[macro_export]
macro_rules! positional {
    ($($value:expr),* $(,)?) => {
        $crate::PositionalParams::default()$(.with($value))*
    };
}

/// Parameters by position, as [`positional!`](crate::positional) makes them.
#[derive(Clone, Debug, Default)]
pub struct PositionalParams(Vec<Value>);

impl PositionalParams {
    /// Adds the next value.
    pub fn push(&mut self, value: impl IntoValue) {
        self.0.push(value.into_value());
    }

    /// Returns the list with one more value.
    #[must_use]
    pub fn with(mut self, value: impl IntoValue) -> PositionalParams {
        self.push(value);
        self
    }

    /// The number of values, which is the `n` in the `$n` of the last.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no values.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Params for PositionalParams {
    fn into_values(self) -> Vec<Value> {
        self.0
    }
}

impl Params for &PositionalParams {
    fn into_values(self) -> Vec<Value> {
        self.0.clone()
    }
}

/// [`Params`] without their Rust types.
#[derive(Default)]
pub(super) struct Arguments {
    pub(super) names: Option<ParamNames>,
    pub(super) values: Vec<Value>,
}

impl Arguments {
    /// Takes the names and values of parameters.
    pub(super) fn fill(&mut self, params: impl Params) {
        self.names = params.param_names().map(|names| ParamNames { names, are_fields: params.is_struct() });
        params.append_values(&mut self.values);
    }

    /// Drops the values, and keeps room for a few.
    pub(super) fn clear(&mut self) {
        self.names = None;
        self.values.clear();
        self.values.shrink_to(MAX_RETAINED_PARAM_CAPACITY);
    }
}

impl Params for () {
    fn into_values(self) -> Vec<Value> {
        Vec::new()
    }
}

impl<T: IntoValue + Send> Params for Vec<T> {
    fn into_values(self) -> Vec<Value> {
        self.into_iter().map(T::into_value).collect()
    }
}

impl<T: IntoValue + Send, const N: usize> Params for [T; N] {
    fn into_values(self) -> Vec<Value> {
        self.into_iter().map(T::into_value).collect()
    }

    fn append_values(self, values: &mut Vec<Value>) {
        values.extend(self.into_iter().map(T::into_value));
    }
}

impl<T: IntoValue + Clone + Sync> Params for &[T] {
    fn into_values(self) -> Vec<Value> {
        self.iter().cloned().map(T::into_value).collect()
    }

    fn append_values(self, values: &mut Vec<Value>) {
        values.extend(self.iter().cloned().map(T::into_value));
    }
}

macro_rules! tuples {
    ($(($($name:ident)+))*) => { $(
        #[allow(non_snake_case, reason = "the values are named like their types")]
        impl<$($name: IntoValue + Send),+> Params for ($($name,)+) {
            fn into_values(self) -> Vec<Value> {
                let ($($name,)+) = self;
                vec![$($name.into_value()),+]
            }

            fn append_values(self, values: &mut Vec<Value>) {
                let ($($name,)+) = self;
                $(values.push($name.into_value());)+
            }
        }

        #[allow(non_snake_case, reason = "the values are named like their types")]
        impl<$($name: IntoValue + Clone + Sync),+> Params for &($($name,)+) {
            fn into_values(self) -> Vec<Value> {
                let ($($name,)+) = self;
                vec![$($name.into_value()),+]
            }
        }
    )* };
}

tuples! {
    (A) (A B) (A B C) (A B C D) (A B C D E) (A B C D E F) (A B C D E F G) (A B C D E F G H) (A B C D E F G H I)
    (A B C D E F G H I J) (A B C D E F G H I J K) (A B C D E F G H I J K L) (A B C D E F G H I J K L M)
    (A B C D E F G H I J K L M N) (A B C D E F G H I J K L M N O) (A B C D E F G H I J K L M N O P)
}

/// Turns the given values into values of the types that a statement wants. `declared` are those types as the engine knows them.
pub(super) fn coerce_params(
    values: &mut [Value],
    types: &[Type],
    declared: &[quorate_types::Type],
    context: impl Fn() -> TypeContext,
) -> Result<()> {
    if values.len() != types.len() {
        let message = format!("the statement has {} parameters, but {} were given", types.len(), values.len());
        return Err(Error::of_kind(ErrorKind::Params, message));
    }
    for (index, (value, ty)) in values.iter_mut().zip(types).enumerate() {
        let name = fmt::from_fn(|f| write!(f, "parameter ${}", index + 1));
        coerce_value(&name, value, ty, declared.get(index), &context)?;
    }
    Ok(())
}

/// Turns one given value into a value of type `ty`. Errors call it `name`.
#[inline]
pub(super) fn coerce_value<C: Borrow<TypeContext>>(
    name: &dyn Display,
    value: &mut Value,
    ty: &Type,
    declared: Option<&quorate_types::Type>,
    context: impl FnOnce() -> C,
) -> Result<()> {
    reject_nul_in_value(value).map_err(|error| unwritable_json_error(name, value).unwrap_or(error))?;
    // A vector is text outside the engine, but the session also makes one of an array.
    let is_vector = || declared.is_some_and(|ty| ty.vector_precision().is_some());
    if !(has_exact_type(value, ty) || matches!(value, Value::Array(_)) && is_vector()) {
        *value = match widen_integer(value, ty) {
            Some(wide) => wide,
            None => coerce_param(name, std::mem::take(value), ty, context().borrow())?,
        };
    }
    Ok(())
}

/// Stands for a value that cannot be written as JSON. [`IntoValue`] cannot fail, so the call that gets the value does.
#[cfg(feature = "serde_json")]
pub(super) fn unwritable_json(reason: &serde_json::Error) -> Value {
    Value::Json(format!("{UNWRITABLE_JSON_MARK}{reason}").into())
}

/// The error for a value that is, or contains, the stand-in for unwritable JSON.
#[cold]
fn unwritable_json_error(name: &dyn Display, value: &Value) -> Option<Error> {
    match value {
        Value::Json(text) => {
            let reason = text.strip_prefix(UNWRITABLE_JSON_MARK)?;
            Some(Error::of_kind(ErrorKind::Params, format!("{name} cannot be written as JSON: {reason}")))
        }
        Value::Array(array) => array.values().iter().find_map(|value| unwritable_json_error(name, value)),
        _ => None,
    }
}

/// Whether the value already has exactly this type, so that no conversion needs to be looked up.
fn has_exact_type(value: &Value, ty: &Type) -> bool {
    matches!(
        (value, ty),
        (Value::Null, _)
            | (Value::Int2(_), Type::Int2)
            | (Value::Int4(_), Type::Int4)
            | (Value::Int8(_), Type::Int8)
            | (Value::Text(_), Type::Text | Type::Varchar(None) | Type::Unknown)
            | (Value::Bool(_), Type::Bool)
            | (Value::Float4(_), Type::Float4)
            | (Value::Float8(_), Type::Float8)
            | (Value::Numeric(_), Type::Numeric(None))
            | (Value::Bytea(_), Type::Bytea)
            | (Value::Uuid(_), Type::Uuid)
    )
}

/// An integer as one of a wider type, which needs nothing of the session.
fn widen_integer(value: &Value, ty: &Type) -> Option<Value> {
    match (value, ty) {
        (&Value::Int4(value), Type::Int8) => Some(Value::Int8(value.into())),
        (&Value::Int2(value), Type::Int4) => Some(Value::Int4(value.into())),
        (&Value::Int2(value), Type::Int8) => Some(Value::Int8(value.into())),
        _ => None,
    }
}

fn coerce_param(name: &dyn Display, value: Value, ty: &Type, context: &TypeContext) -> Result<Value> {
    if let Some(wide) = widen_integer(&value, ty) {
        return Ok(wide);
    }
    match (value, ty) {
        (Value::Record(values), Type::Row(row)) if values.len() == row.fields.len() => {
            let fit = |(value, (_, ty)): (&Value, &(String, Type))| match (value, ty) {
                // The field may be a vector.
                (Value::Array(_), Type::Text) => Ok(value.clone()),
                _ => coerce_param(name, value.clone(), ty, context),
            };
            values.iter().zip(&row.fields).map(fit).collect::<Result<_>>().map(Value::Record)
        }
        // The session reads a composite value, whose fields may be of types that only it knows.
        (value @ (Value::Text(_) | Value::Record(_)), Type::Row(_)) => Ok(value),
        (Value::Text(text), ty) => Value::parse(&text, ty, context),
        (Value::Null, _) => Ok(Value::Null),
        (Value::Array(array), Type::Array(element)) => coerce_array_param(name, &array, element, context),
        (Value::Bytea(bytes), Type::Array(element)) if element.is_number() => {
            let numbers = Array::new(Type::Int2, bytes.iter().map(IntoValue::into_value).collect());
            coerce_array_param(name, &numbers, element, context)
        }
        (value, ty) => {
            check_range(&value)?;
            let from = value.natural_type();
            if !can_cast(&from, ty, CastKind::Assignment) {
                return Err(param_type_error(name, &from, ty));
            }
            cast(&value, &from, ty, CastKind::Assignment, context)
        }
    }
}

/// Fits each element as a parameter of its own. Vectors of vectors become arrays of several dimensions.
fn coerce_array_param(name: &dyn Display, array: &Array, element: &Type, context: &TypeContext) -> Result<Value> {
    let fitted = if matches!(array.element_type(), Type::Array(_)) {
        let row = Type::array_of(element.clone());
        let rows = array.values().iter().map(|value| coerce_param(name, value.clone(), &row, context));
        Array::from_rows(element.clone(), &rows.collect::<Result<Vec<_>>>()?)?
    } else {
        array.map(element.clone(), |value| coerce_param(name, value.clone(), element, context))?
    };
    Ok(Value::Array(Arc::new(fitted)))
}

/// The calendars of Rust's crates reach further back than that of SQL.
fn check_range(value: &Value) -> Result<()> {
    match *value {
        Value::Date(days) if !datetime::is_infinite_date(days) => {
            datetime::check_date(days.into()).map(drop).ok_or_else(datetime::date_out_of_range)
        }
        Value::Timestamp(micros) | Value::Timestamptz(micros) if !datetime::is_infinite(micros) => {
            datetime::check_timestamp(micros).map(drop).ok_or_else(datetime::timestamp_out_of_range)
        }
        _ => Ok(()),
    }
}

fn param_type_error(name: &dyn Display, from: &Type, to: &Type) -> Error {
    let message = format!("{name} is of type {}, but {} is wanted", from.sql_name(), to.sql_name());
    Error::of_kind(ErrorKind::Params, message)
}

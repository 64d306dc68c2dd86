//! Functions that the binder calls for forms of SQL's syntax. No name finds them, and the binder gives the types.

use crate::Volatility::{Immutable, Stable, Volatile};
use crate::hosted::{SessionFn, session_builtin};
use crate::{Builtin, Call, array, array_parts, builtin, json, math, regexp, time};
use quorate_types::datetime::is_infinite_date;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value, cast, row};
use std::cmp::Ordering;

pub static CURRENT_TIMESTAMP: Builtin = time::NOW;
pub static LOCALTIMESTAMP: Builtin =
    builtin("localtimestamp() -> timestamp", Stable, |c| time::local_now(c, &Type::TIMESTAMP));
pub static CURRENT_DATE: Builtin = builtin("current_date() -> date", Stable, |c| time::local_now(c, &Type::Date));
pub static LOCALTIME: Builtin = builtin("localtime() -> time", Stable, |c| time::local_now(c, &Type::TIME));
pub static CURRENT_TIME: Builtin = builtin("current_time() -> timetz", Stable, |c| {
    Ok(quorate_types::named::base::timetz::TimeTz::at(c.types.now, &c.types.zone).value())
});
pub static CURRENT_USER: Builtin = session_builtin("current_user() -> name", Stable, SessionFn::CurrentUser);
pub static SESSION_USER: Builtin = session_builtin("session_user() -> name", Stable, SessionFn::SessionUser);
pub static CURRENT_CATALOG: Builtin = session_builtin("current_database() -> name", Stable, SessionFn::CurrentDatabase);
pub static CURRENT_SCHEMA: Builtin = session_builtin("current_schema() -> name", Stable, SessionFn::CurrentSchema);

/// One column of the key that a cursor's current row has now, by the cursor, the table, and the position in its primary
/// key.
pub static CURRENT_OF: Builtin =
    session_builtin("current_of(text, oid, int4) -> any", Volatile, SessionFn::CurrentOf).takes_nulls();

pub static LEAST: Builtin = math::LEAST;
pub static GREATEST: Builtin = math::GREATEST;

/// The last date whose midnight is not after a timestamp, and the first whose midnight is not before it.
pub static DATE_FLOOR: Builtin = builtin("date_floor(any) -> date", Stable, |c| rounded_date(c, Ordering::Greater, -1));
pub static DATE_CEIL: Builtin = builtin("date_ceil(any) -> date", Stable, |c| rounded_date(c, Ordering::Less, 1));

/// The date of a timestamp, moved by `step` if its midnight lies on the `wrong` side of the timestamp. A day that the time zone
/// has skipped shares its midnight with the next one, so the search begins a day further out.
fn rounded_date(call: &Call<'_>, wrong: Ordering, step: i32) -> Result<Value> {
    let time = call.arg(0);
    let ty = Type::of(time);
    let date = cast(time, &ty, &Type::Date, CastKind::Explicit, call.types)?;
    let Value::Date(days) = date else { return Ok(date) };
    if is_infinite_date(days) {
        return Ok(date);
    }
    let fits = |day: &Value| {
        let midnight = cast(day, &Type::Date, &ty, CastKind::Explicit, call.types);
        midnight.is_ok_and(|midnight| midnight.compare(time) != wrong)
    };
    let mut near = [days - step, days].map(Value::Date).into_iter();
    Ok(near.find(fits).unwrap_or(Value::Date(days + step)))
}

/// Marks the array of `f(VARIADIC array)`. The executor passes its elements in its place.
pub static VARIADIC: Builtin = builtin("variadic(array) -> array", Immutable, |c| Ok(c.arg(0).clone())).takes_nulls();

/// `unnest` of several arrays in FROM.
pub static UNNEST_MULTIPLE: Builtin =
    builtin("unnest(any, any...) -> setof record", Immutable, array::zip).takes_nulls();

pub static NULLIF: Builtin = builtin("nullif(same, same) -> same", Immutable, |c| {
    let (left, right) = (c.arg(0), c.arg(1));
    let is_equal = !left.is_null() && !right.is_null() && left.compare(right).is_eq();
    Ok(if is_equal { Value::Null } else { left.clone() })
})
.takes_nulls();

/// A field of a row by its position, from 0.
pub static ROW_FIELD: Builtin = builtin("row_field(record, int4) -> any", Immutable, |c| {
    let (Value::Record(fields), Ok(place)) = (c.arg(0), usize::try_from(c.int(1))) else { return Ok(Value::Null) };
    Ok(fields.get(place).cloned().unwrap_or_default())
});

/// `text LIKE ANY (array)`, `text !~ ALL (array)` and their relatives.
pub static MATCH_PATTERN_ARRAY: Builtin = builtin(
    "match_array(input text, patterns text[], regex bool, fold bool, negated bool, all bool) -> bool",
    Immutable,
    regexp::match_array,
);

/// The percentage of TABLESAMPLE as a fraction of one.
pub static SAMPLE_FRACTION: Builtin = builtin("sample_fraction(float8) -> float8", Immutable, |c| {
    match c.arg(0).as_f64().filter(|percentage| (0.0..=100.0).contains(percentage)) {
        Some(percentage) => Ok(Value::Float8(percentage / 100.0)),
        None => Err(Error::new(SqlState::INVALID_TABLESAMPLE_ARGUMENT, "a sample takes a percentage from 0 to 100")),
    }
})
.takes_nulls();

/// Whether the row with a key belongs to the sample of a fraction and a seed.
pub static IN_SAMPLE: Builtin = builtin("in_sample(fraction float8, seed float8, any...) -> bool", Immutable, |c| {
    if c.arg(1).is_null() {
        return Err(Error::new(SqlState::INVALID_TABLESAMPLE_REPEAT, "the seed of a sample must not be null"));
    }
    // One hash over all bytes: hashes of the seed and of the key, combined, would give related samples.
    let mut bytes = Vec::new();
    row::encode_row((0..).zip(&c.args[1..]), &mut bytes);
    let hash = crate::partition::lookup3(&bytes);
    Ok((((hash >> 11) as f64) < c.float(0) * (1_u64 << 53) as f64).into())
})
.takes_nulls();

/// `a[1:2]`: lower and upper bounds in turn. A NULL of unknown type stands for a bound that was left out.
pub static ARRAY_SLICE: Builtin =
    builtin("array_slice(array, int4...) -> array", Immutable, array_parts::slice).takes_nulls();

/// The array after `SET a[i] = value`.
pub static ARRAY_ASSIGN: Builtin =
    builtin("array_assign(array, elem, int4...) -> array", Immutable, array_parts::assign).takes_nulls();

/// The array after `SET a[i:j] = array`.
pub static ARRAY_ASSIGN_SLICE: Builtin =
    builtin("array_assign_slice(array, array, int4...) -> array", Immutable, array_parts::assign_slice).takes_nulls();

/// `j['a'][0]`
pub static JSONB_SUBSCRIPT: Builtin = builtin("jsonb_subscript(jsonb, text...) -> jsonb", Immutable, |c| {
    crate::jsonb_text::get(c.arg(0), &c.args[1..], false)
});

/// The jsonb after `SET j['a'] = value`.
pub static JSONB_ASSIGN: Builtin =
    builtin("jsonb_assign(jsonb, text[], jsonb) -> jsonb", Immutable, json::assign).takes_nulls();

/// `value IS JSON`, with the kind of value and whether keys must be unique.
pub static IS_JSON: Builtin = builtin("is_json(any, text, bool) -> bool", Immutable, crate::json_predicate::is_json);

/// The sort key of a string in a collation.
pub static SORT_KEY: Builtin = builtin("sort_key(any, any) -> bytea", Immutable, |c| {
    let collation = quorate_types::Collation::of_value(c.arg(1));
    let _budget = quorate_types::budget::ValueBudget::of(4 * c.text(0).len())?;
    let Some(collation) = collation else { return Ok(Value::Null) };
    match c.arg(0) {
        Value::Array(strings) => Ok(Value::Array(strings.map(Type::Bytea, |it| Ok(collation.key(it)))?.into())),
        string => Ok(collation.key(string)),
    }
});

/// The string that a sort key was made of, or the array of them.
pub static TEXT_OF_SORT_KEY: Builtin = builtin("sorted_text(any) -> text", Immutable, |c| {
    let text = |key: &Value| match key {
        Value::Bytea(key) => Ok(quorate_types::collation::text_from_sort_key(key).into()),
        _ => Ok(Value::Null),
    };
    match c.arg(0) {
        Value::Array(keys) => Ok(Value::Array(keys.map(Type::Text, text)?.into())),
        key => text(key),
    }
});

/// Whether an inverted index finds exactly the rows that match this query, so that they need not be tested.
pub static INDEX_IS_EXACT: Builtin = builtin("index_is_exact(tsquery) -> bool", Immutable, |c| {
    Ok(crate::inverted::is_exact(&quorate_types::search::TsQuery::of(c.arg(0))?).into())
});

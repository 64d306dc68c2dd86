//! Text to values: PostgreSQL's input functions.

use super::{bytea, float, uuid};
use crate::budget::ListBuilder;
use crate::context::ObjectKind;
use crate::error::{Error, Result, SqlState};
use crate::stack::with_enough_stack;
use crate::{Array, AsType, Interval, Json, Numeric, Text, Type, TypeContext, Value, cast, datetime, jsonpath, record};
use std::sync::Arc;

impl Value {
    /// Reads `text` as a value of `ty`, as a client or a string literal gives it.
    ///
    /// Errors as PostgreSQL's: `invalid input syntax for type integer: "x"` (22P02), `value "99999999999" is out of range
    /// for type integer` (22003), `value too long for type character varying(3)` (22001), and so on.
    pub fn parse(text: &str, ty: &impl AsType, ctx: &TypeContext) -> Result<Value> {
        Value::parse_as(text, &ty.as_type(), ctx)
    }

    fn parse_as(text: &str, ty: &Type, ctx: &TypeContext) -> Result<Value> {
        Ok(match ty {
            Type::Bool => Value::Bool(parse_bool(text)?),
            Type::Int2 => Value::Int2(parse_integer(text, "smallint")?),
            Type::Int4 => Value::Int4(parse_integer(text, "integer")?),
            Type::Int8 => Value::Int8(parse_integer(text, "bigint")?),
            Type::Float4 => Value::Float4(float::parse_f32(text)?),
            Type::Float8 => Value::Float8(float::parse_f64(text)?),
            Type::Numeric(typmod) => Value::Numeric(apply_numeric_typmod(text.parse()?, *typmod)?),
            Type::Text | Type::Unknown => Value::Text(Text::new(reject_nul_chars(text)?)),
            Type::Varchar(length) => Value::Text(cast::to_varchar(reject_nul_chars(text)?, *length, false)?),
            Type::Char(length) => Value::Bpchar(cast::to_bpchar(reject_nul_chars(text)?, *length, false)?),
            Type::Name => Value::Text(cast::to_name(reject_nul_chars(text)?)),
            Type::InternalChar => Value::Text(cast::to_internal_char(reject_nul_chars(text)?)),
            Type::Bytea => Value::bytea(&bytea::parse(text)?),
            Type::Date => Value::Date(datetime::parse_date(text, ctx)?),
            Type::Time(digits) => Value::Time(round_to_precision(datetime::parse_time(text, ctx)?, *digits)),
            Type::Timestamp(digits) => {
                Value::Timestamp(round_to_precision(datetime::parse_timestamp(text, ctx)?, *digits))
            }
            Type::Timestamptz(digits) => {
                Value::Timestamptz(round_to_precision(datetime::parse_timestamptz(text, ctx)?, *digits))
            }
            Type::Interval(digits) => Value::Interval(Interval::parse_as(text, *digits, ctx.style.intervals)?),
            Type::Uuid => Value::Uuid(uuid::parse(text)?),
            Type::Json => {
                Json::check(text)?;
                Value::Json(Text::new(text))
            }
            Type::Jsonb => Value::Jsonb(Arc::new(Json::parse(text)?)),
            Type::Jsonpath => Value::text(jsonpath::parse_whole(text)?.to_string()),
            Type::Oid | Type::Xid => Value::Oid(parse_oid(text, ty)?),
            Type::Regclass | Type::Regtype | Type::Regproc | Type::Regnamespace | Type::Regrole => {
                Value::Oid(parse_object_reference(text, ty, ctx)?)
            }
            Type::Int2vector => Value::Array(Arc::new(parse_space_separated_array(text, &Type::Int2, ctx)?)),
            Type::Oidvector => Value::Array(Arc::new(parse_space_separated_array(text, &Type::Oid, ctx)?)),
            Type::Array(element) => Value::Array(Arc::new(Array::parse(text, element, ctx)?)),
            Type::Named(named) => named.parse(reject_nul_chars(text)?, ctx)?,
            Type::Row(row) if row.table.is_some() => record::parse(text, row, ctx)?,
            Type::Record | Type::Row(_) => {
                let message = "input of anonymous composite types is not implemented";
                return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
            Type::Void => Value::Null,
        })
    }
}

fn round_to_precision(micros: i64, digits: Option<u8>) -> i64 {
    datetime::round_micros(micros, digits.unwrap_or(6))
}

/// Fits a number into `numeric(p,s)`.
pub(crate) fn apply_numeric_typmod(number: Numeric, typmod: Option<(u16, i16)>) -> Result<Numeric> {
    match typmod {
        Some((precision, scale)) => number.fit(precision, scale),
        None => Ok(number),
    }
}

/// `invalid input syntax for type ...`
pub(crate) fn invalid_input_error(type_name: &str, text: &str) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid input syntax for type {type_name}: \"{text}\""))
}

/// Text cannot hold the character 0.
pub fn reject_nul_chars(text: &str) -> Result<&str> {
    if text.as_bytes().contains(&0) {
        let message = "invalid byte sequence for encoding \"UTF8\": 0x00";
        return Err(Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message));
    }
    Ok(text)
}

/// Fails if any text within a value that a program has made holds the character 0.
#[inline]
pub fn reject_nul_in_value(value: &Value) -> Result<()> {
    match value {
        Value::Text(text) | Value::Bpchar(text) | Value::Json(text) => reject_nul_chars(text).map(drop),
        Value::Array(array) => reject_nul_in_values(array.values()),
        Value::Record(fields) => reject_nul_in_values(fields),
        Value::Jsonb(json) => reject_nul_in_json(json),
        _ => Ok(()),
    }
}

fn reject_nul_in_values(values: &[Value]) -> Result<()> {
    with_enough_stack(|| values.iter().try_for_each(reject_nul_in_value))
}

fn reject_nul_in_json(json: &Json) -> Result<()> {
    with_enough_stack(|| match json {
        Json::String(text) => reject_nul_chars(text).map(drop),
        Json::Array(elements) => elements.iter().try_for_each(reject_nul_in_json),
        Json::Object(members) => {
            members.iter().try_for_each(|(key, value)| reject_nul_chars(key).and_then(|_| reject_nul_in_json(value)))
        }
        Json::Null | Json::Number(_) | Json::Bool(_) => Ok(()),
    })
}

fn parse_bool(text: &str) -> Result<bool> {
    let trimmed = text.trim_matches(|c: char| c.is_ascii_whitespace());
    let lower = trimmed.to_ascii_lowercase();
    let begins = |word: &str, least: usize| lower.len() >= least && word.starts_with(&lower);
    if begins("true", 1) || begins("yes", 1) || lower == "on" || lower == "1" {
        return Ok(true);
    }
    if begins("false", 1) || begins("no", 1) || begins("off", 2) || lower == "0" {
        return Ok(false);
    }
    Err(invalid_input_error("boolean", text))
}

fn parse_integer<T: std::str::FromStr>(text: &str, type_name: &str) -> Result<T> {
    let trimmed = text.trim_matches(|c: char| c.is_ascii_whitespace());
    if let Ok(value) = trimmed.parse() {
        return Ok(value);
    }
    let digits = trimmed.strip_prefix(['-', '+']).unwrap_or(trimmed);
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(invalid_input_error(type_name, text));
    }
    let message = format!("value \"{text}\" is out of range for type {type_name}");
    Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message))
}

/// PostgreSQL reads oids with `strtoul`, so that negative numbers wrap.
fn parse_oid(text: &str, ty: &Type) -> Result<u32> {
    let name = ty.sql_name();
    let wide: i64 = parse_integer(text, &name).map_err(|error| {
        let out_of_range = error.is(SqlState::NUMERIC_VALUE_OUT_OF_RANGE);
        if out_of_range { oid_out_of_range(text, &name) } else { error }
    })?;
    if let Ok(oid) = u32::try_from(wide) {
        return Ok(oid);
    }
    i32::try_from(wide).map(|negative| negative as u32).map_err(|_| oid_out_of_range(text, &name))
}

fn oid_out_of_range(text: &str, name: &str) -> Error {
    let message = format!("value \"{text}\" is out of range for type {name}");
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
}

fn parse_object_reference(text: &str, ty: &Type, ctx: &TypeContext) -> Result<u32> {
    if text == "-" {
        return Ok(0);
    }
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return parse_oid(text, &Type::Oid);
    }
    let (kind, sqlstate, what) = match ty {
        Type::Regtype => {
            let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("type \"{text}\" does not exist"));
            return crate::type_oid(text, ctx.names.as_deref()).ok_or_else(missing);
        }
        Type::Regclass => (ObjectKind::Relation, SqlState::UNDEFINED_TABLE, "relation"),
        Type::Regproc => (ObjectKind::Function, SqlState::UNDEFINED_FUNCTION, "function"),
        Type::Regnamespace => (ObjectKind::Schema, SqlState::INVALID_SCHEMA_NAME, "schema"),
        _ => (ObjectKind::Role, SqlState::UNDEFINED_OBJECT, "role"),
    };
    let found = ctx.names.as_ref().and_then(|names| names.oid_of(kind, text));
    if let (None, Some(names), ObjectKind::Relation) = (found, &ctx.names, kind) {
        names.check_name(text)?;
    }
    found.ok_or_else(|| Error::new(sqlstate, format!("{what} \"{text}\" does not exist")))
}

/// Numbers between blanks; subscripts from 0.
fn parse_space_separated_array(text: &str, element: &Type, ctx: &TypeContext) -> Result<Array> {
    let values = ListBuilder::collect(text.split_ascii_whitespace().map(|word| Value::parse(word, element, ctx)))?;
    Ok(Array::with_lower(element.clone(), values.into_values(), 0))
}

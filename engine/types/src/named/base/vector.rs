//! `vector` and `halfvec`: from 1 to 16,000 finite floats of 32 or 16 bits, in the stored form of [`quorate_vector`].
//!
//! The text form is `[1,2.5,3]`. The binary form is the number of elements as an i16, a zero of the same size, and the elements.
//!
//! An element of -0 is stored as 0. Unlike in pgvector, elements cannot be written in hexadecimal notation.

use super::{BaseCast, BaseType, TypmodSpec};
use crate::error::{Error, Result, SqlState};
use crate::io::{binary, float};
use crate::{Array, CastKind, Type, TypeContext, Value, interrupt, oid};
use quorate_vector::Precision::{self, Half, Single};
use std::sync::Arc;

const VECTOR_OID: u32 = 13_890;
const HALFVEC_OID: u32 = 13_892;
const MAX_DIMENSIONS: usize = 16_000;

macro_rules! declare {
    ($name:literal, $oid:expr, $precision:expr, to_array: $to_array:ident, $to_other:expr) => {
        BaseType {
            oid: $oid,
            array_oid: $oid + 1,
            name: $name,
            spelling: ($name, ""),
            category: 'U',
            is_preferred: false,
            length: -1,
            needs_session: false,
            stored: Type::Bytea,
            parse: |text, _| parse($precision, text),
            write: |value, _, out| write($precision, value, out),
            send: |value, out| send($precision, value, out),
            receive: |bytes| decode_binary($precision, bytes),
            modifier: Some(TypmodSpec {
                read: |written| dimensions_to_typmod($precision, written),
                fit: |value, typmod, _| check_typmod_dimensions($precision.dimensions(bytes(&value)), typmod).map(|()| value),
            }),
            casts: &[
                declare!(oid::INT4_ARRAY => $oid, $precision),
                declare!(oid::FLOAT4_ARRAY => $oid, $precision),
                declare!(oid::FLOAT8_ARRAY => $oid, $precision),
                declare!(oid::NUMERIC_ARRAY => $oid, $precision),
                BaseCast {
                    from: $oid,
                    to: oid::FLOAT4_ARRAY,
                    kind: CastKind::$to_array,
                    convert: Some(|value, _, _| Ok(to_array($precision, value))),
                },
                $to_other,
            ],
        }
    };
    ($from:expr => $to:expr, $precision:expr) => {
        BaseCast {
            from: $from,
            to: $to,
            kind: CastKind::Assignment,
            convert: Some(|array, typmod, ctx| from_array($precision, array, typmod, ctx)),
        }
    };
}

/// A vector of singles.
pub static VECTOR: BaseType = declare!("vector", VECTOR_OID, Single, to_array: Implicit, BaseCast {
    from: VECTOR_OID,
    to: HALFVEC_OID,
    kind: CastKind::Implicit,
    convert: Some(|value, _, _| from_elements(Half, Single.elements(bytes(value)))),
});

/// A vector of halves.
pub static HALFVEC: BaseType = declare!("halfvec", HALFVEC_OID, Half, to_array: Assignment, BaseCast {
    from: HALFVEC_OID,
    to: VECTOR_OID,
    kind: CastKind::Assignment,
    convert: Some(|value, _, _| from_elements(Single, Half.elements(bytes(value)))),
});

impl Type {
    /// The precision of a `vector`, a `halfvec`, or a domain over one.
    pub fn vector_precision(&self) -> Option<Precision> {
        match self.base().base_type()?.oid {
            VECTOR_OID => Some(Single),
            HALFVEC_OID => Some(Half),
            _ => None,
        }
    }
}

/// The name of the type with this precision.
pub fn name(precision: Precision) -> &'static str {
    match precision {
        Single => "vector",
        Half => "halfvec",
    }
}

/// The stored form of a value; NULL has no elements.
pub fn bytes(value: &Value) -> &[u8] {
    if let Value::Bytea(bytes) = value { bytes } else { &[] }
}

/// The vector of some numbers, rounded to its precision.
///
/// # Errors
/// 22000 for no numbers or one that is not finite, 22003 for one beyond the precision, 54000 for too many.
pub fn from_elements(precision: Precision, numbers: impl ExactSizeIterator<Item = f32>) -> Result<Value> {
    check_dimensions(precision, numbers.len())?;
    interrupt::spend(numbers.len() / 8)?;
    let mut stored = Vec::with_capacity(numbers.len() * precision.element_bytes());
    for number in numbers {
        if !require_finite(precision, number).map(|number| precision.round(number))?.is_finite() {
            let mut shown = String::new();
            float::write_shortest(number, &mut shown);
            return Err(out_of_range_error(precision, &shown));
        }
        precision.push(number, &mut stored);
    }
    Ok(Value::Bytea(stored.into()))
}

/// Fails unless a vector with so many dimensions fits a modifier.
pub fn check_typmod_dimensions(dimensions: usize, typmod: i32) -> Result<()> {
    match usize::try_from(typmod) {
        Ok(wanted) if wanted != dimensions => {
            Err(invalid_vector_error(format!("expected {wanted} dimensions, not {dimensions}")))
        }
        _ => Ok(()),
    }
}

fn check_dimensions(precision: Precision, count: usize) -> Result<()> {
    let name = name(precision);
    match count {
        0 => Err(invalid_vector_error(format!("{name} must have at least 1 dimension"))),
        1..=MAX_DIMENSIONS => Ok(()),
        _ => {
            let message = format!("{name} cannot have more than {MAX_DIMENSIONS} dimensions");
            Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
        }
    }
}

fn require_finite(precision: Precision, number: f32) -> Result<f32> {
    if number.is_finite() {
        return Ok(number);
    }
    let what = if number.is_nan() { "NaN" } else { "infinite value" };
    Err(invalid_vector_error(format!("{what} not allowed in {}", name(precision))))
}

fn invalid_vector_error(message: String) -> Error {
    Error::new(SqlState::DATA_EXCEPTION, message)
}

fn out_of_range_error(precision: Precision, number: &str) -> Error {
    let message = format!("\"{number}\" is out of range for type {}", name(precision));
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
}

fn dimensions_to_typmod(precision: Precision, written: i64) -> Result<i32> {
    let problem = match written {
        ..1 => "must be at least 1".to_owned(),
        _ if written > MAX_DIMENSIONS as i64 => format!("cannot exceed {MAX_DIMENSIONS}"),
        _ => return Ok(written as i32),
    };
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("dimensions for type {} {problem}", name(precision))))
}

/// The vector of an array of numbers.
pub(crate) fn from_array(precision: Precision, array: &Value, typmod: i32, ctx: &TypeContext) -> Result<Value> {
    let Value::Array(array) = array else { return Ok(Value::Null) };
    if array.dimensions().len() > 1 {
        return Err(invalid_vector_error("array must be 1-D".to_owned()));
    }
    if array.values().iter().any(Value::is_null) {
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "array must not contain nulls"));
    }
    check_dimensions(precision, array.values().len())?;
    check_typmod_dimensions(array.values().len(), typmod)?;
    let single = |value: &Value| match value {
        Value::Float4(number) => Ok(*number),
        // Unlike in a cast to `real`, a double may become zero or infinite.
        Value::Float8(number) => Ok(*number as f32),
        other => crate::cast(other, &Type::of(other), &Type::Float4, CastKind::Assignment, ctx)
            .map(|number| number.as_f64().unwrap_or(f64::NAN) as f32),
    };
    from_elements(precision, array.values().iter().map(single).collect::<Result<Vec<_>>>()?.into_iter())
}

fn to_array(precision: Precision, value: &Value) -> Value {
    Value::Array(Arc::new(Array::new(Type::Float4, precision.elements(bytes(value)).map(Value::Float4).collect())))
}

/// The elements in the text form of a vector of either type.
pub fn parse_f32_elements(text: &str) -> Result<Vec<f32>> {
    parse_elements(Single, text)
}

fn parse_elements(precision: Precision, text: &str) -> Result<Vec<f32>> {
    let is_blank = |letter: char| matches!(letter, ' ' | '\t'..='\r');
    let syntax = || {
        let message = format!("invalid input syntax for type {}: \"{text}\"", name(precision));
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
    };
    let opened = text.trim_start_matches(is_blank).strip_prefix('[');
    let mut rest = opened.ok_or_else(|| syntax().with_detail("Vector contents must start with \"[\"."))?;
    if rest.trim_start_matches(is_blank).starts_with(']') {
        check_dimensions(precision, 0)?;
    }
    let mut numbers = Vec::new();
    loop {
        check_dimensions(precision, numbers.len() + 1)?;
        rest = rest.trim_start_matches(is_blank);
        let end = rest.bytes().position(|byte| matches!(byte, b',' | b']') || is_blank(byte.into()));
        let (written, after) = rest.split_at(end.unwrap_or(rest.len()));
        let number = precision.round(written.parse().map_err(|_| syntax())?);
        if number.is_infinite() && written.bytes().any(|byte| byte.is_ascii_digit()) {
            return Err(out_of_range_error(precision, written));
        }
        numbers.push(require_finite(precision, number)?);
        match after.trim_start_matches(is_blank).split_at_checked(1) {
            Some((",", next)) => rest = next,
            Some(("]", tail)) if tail.chars().all(is_blank) => return Ok(numbers),
            Some(("]", _)) => return Err(syntax().with_detail("Junk after closing right brace.")),
            _ => return Err(syntax()),
        }
    }
}

fn parse(precision: Precision, text: &str) -> Result<Value> {
    from_elements(precision, parse_elements(precision, text)?.into_iter())
}

fn write(precision: Precision, value: &Value, out: &mut String) {
    out.push('[');
    for (at, number) in precision.elements(bytes(value)).enumerate().take_while(|_| !interrupt::should_stop(1)) {
        out.push_str(if at == 0 { "" } else { "," });
        float::write_shortest(number, out);
    }
    out.push(']');
}

fn send(precision: Precision, value: &Value, out: &mut Vec<u8>) {
    out.extend((precision.dimensions(bytes(value)) as u16).to_be_bytes());
    out.extend([0, 0]);
    precision.write_ieee(bytes(value), out);
}

fn decode_binary(precision: Precision, bytes: &[u8]) -> Result<Value> {
    let ([a, b, c, d], elements) = bytes.split_first_chunk().ok_or_else(binary::insufficient_data_error)?;
    let (count, unused) = (usize::try_from(i16::from_be_bytes([*a, *b])).unwrap_or(0), i16::from_be_bytes([*c, *d]));
    check_dimensions(precision, count)?;
    if unused != 0 {
        return Err(invalid_vector_error(format!("expected unused to be 0, not {unused}")));
    }
    match elements.split_at_checked(count * precision.element_bytes()) {
        Some((elements, [])) => from_elements(precision, precision.read_ieee(elements)),
        Some(_) => Err(binary::malformed_binary_error()),
        None => Err(binary::insufficient_data_error()),
    }
}

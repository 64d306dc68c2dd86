//! `money`: a number of cents, written as in the C locale.
//!
//! ```text
//!  text     -$1,234.56
//!  stored   bytea: an i64, big-endian, sign flipped, so that no code for numbers mistakes it for one
//!  binary   an i64
//! ```

use super::{BaseCast, BaseType};
use crate::error::{Error, Result, SqlState};
use crate::io::binary::malformed_binary_error;
use crate::{CastKind, Numeric, Type, TypeContext, Value, oid};

const MONEY_OID: u32 = 790;
/// Digits after the point.
const SCALE: usize = 2;

/// An amount of money.
pub static MONEY: BaseType = BaseType {
    oid: MONEY_OID,
    array_oid: 791,
    name: "money",
    spelling: ("money", ""),
    category: 'N',
    is_preferred: false,
    length: 8,
    needs_session: false,
    stored: Type::Bytea,
    parse,
    write,
    send: |value, out| out.extend(cents(value).to_be_bytes()),
    receive: |bytes| Ok(from_cents(i64::from_be_bytes(*bytes.as_array().ok_or_else(malformed_binary_error)?))),
    modifier: None,
    casts: &[
        BaseCast { from: oid::INT4, to: MONEY_OID, kind: CastKind::Assignment, convert: Some(from_number) },
        BaseCast { from: oid::INT8, to: MONEY_OID, kind: CastKind::Assignment, convert: Some(from_number) },
        BaseCast { from: oid::NUMERIC, to: MONEY_OID, kind: CastKind::Assignment, convert: Some(from_number) },
        BaseCast {
            from: MONEY_OID,
            to: oid::NUMERIC,
            kind: CastKind::Assignment,
            convert: Some(|value, _, _| Ok(Numeric::new(cents(value).into(), SCALE as u16).into())),
        },
    ],
};

/// Reads a stored value.
pub fn cents(value: &Value) -> i64 {
    let Value::Bytea(bytes) = value else { return 0 };
    bytes.first_chunk().map_or(0, |bytes| i64::from_be_bytes(*bytes) ^ i64::MIN)
}

/// The stored value.
pub fn from_cents(cents: i64) -> Value {
    Value::bytea(&(cents ^ i64::MIN).to_be_bytes())
}

fn from_number(value: &Value, _: i32, ctx: &TypeContext) -> Result<Value> {
    let amount = match value {
        Value::Numeric(amount) => amount.clone(),
        whole => Numeric::from(whole.as_i64().unwrap_or_default()),
    };
    let cents = amount.mul(&Numeric::new(100, 0))?.into();
    let cents = crate::cast(&cents, &Type::NUMERIC, &Type::Int8, CastKind::Explicit, ctx)?;
    Ok(from_cents(cents.as_i64().unwrap_or_default()))
}

/// The sign may stand before or after the digits, and parentheses mean a negative amount.
fn parse(text: &str, _: &TypeContext) -> Result<Value> {
    fn strip_currency_symbol(text: &str) -> &str {
        let text = text.trim_ascii_start();
        text.strip_prefix('$').unwrap_or(text).trim_ascii_start()
    }
    let signed = strip_currency_symbol(text);
    let rest = strip_currency_symbol(signed.strip_prefix(['-', '(', '+']).unwrap_or(signed));
    let (number, tail) = rest.split_at(rest.find(|it| !matches!(it, '0'..='9' | ',' | '.')).unwrap_or(rest.len()));
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if fraction.contains('.') || !tail.bytes().all(|byte| byte.is_ascii_whitespace() || b")-+$".contains(&byte)) {
        return Err(crate::io::parse::invalid_input_error("money", text));
    }
    let mut fraction = digits(fraction).chain(std::iter::repeat(0));
    let all = digits(whole).chain(fraction.by_ref().take(SCALE));
    let size = all.fold(0, |size: i128, digit| size.saturating_mul(10).saturating_add(digit));
    let size = size.saturating_add(i128::from(fraction.next() >= Some(5)));
    let is_negative = signed.starts_with(['-', '(']) || tail.contains('-');
    i64::try_from(if is_negative { -size } else { size }).map(from_cents).map_err(|_| {
        Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("value \"{text}\" is out of range for type money"))
    })
}

fn digits(text: &str) -> impl Iterator<Item = i128> {
    text.chars().filter_map(|it| it.to_digit(10)).map(i128::from)
}

fn write(value: &Value, _: &TypeContext, out: &mut String) {
    let cents = cents(value);
    out.push_str(if cents < 0 { "-$" } else { "$" });
    let whole = (cents.unsigned_abs() / 100).to_string();
    for (at, digit) in whole.char_indices() {
        out.push_str(if at > 0 && (whole.len() - at).is_multiple_of(3) { "," } else { "" });
        out.push(digit);
    }
    out.push_str(&format!(".{:02}", cents.unsigned_abs() % 100));
}

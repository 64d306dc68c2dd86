//! `pg_lsn`: a position in a stream of changes.
//!
//! ```text
//!  text             16/B374D848: the upper and the lower 32 bits in hexadecimal
//!  stored, binary   a u64, big-endian
//! ```

use super::BaseType;
use crate::error::Result;
use crate::io::binary::malformed_binary_error;
use crate::{Type, TypeContext, Value};

/// A log sequence number.
pub static PG_LSN: BaseType = BaseType {
    oid: 3_220,
    array_oid: 3_221,
    name: "pg_lsn",
    spelling: ("pg_lsn", ""),
    category: 'U',
    is_preferred: false,
    length: 8,
    needs_session: false,
    stored: Type::Bytea,
    parse,
    write: |stored, _, out| out.push_str(&format!("{:X}/{:X}", stored_lsn(stored) >> 32, stored_lsn(stored) as u32)),
    send,
    receive: decode_binary,
    modifier: None,
    casts: &[],
};

/// Reads a stored value.
pub fn stored_lsn(stored: &Value) -> u64 {
    let Value::Bytea(bytes) = stored else { return 0 };
    bytes.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
}

/// The stored value.
pub fn value(position: u64) -> Value {
    Value::bytea(&position.to_be_bytes())
}

pub(super) fn send(stored: &Value, out: &mut Vec<u8>) {
    out.extend(stored_lsn(stored).to_be_bytes());
}

pub(super) fn decode_binary(bytes: &[u8]) -> Result<Value> {
    if bytes.len() == 8 { Ok(Value::bytea(bytes)) } else { Err(malformed_binary_error()) }
}

fn parse(text: &str, _: &TypeContext) -> Result<Value> {
    let half = |digits: &str| {
        let is_plain = digits.len() <= 8 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        u64::from_str_radix(digits, 16).ok().filter(|_| is_plain)
    };
    let position = text.split_once('/').and_then(|(high, low)| Some((half(high)? << 32) | half(low)?));
    position.map(value).ok_or_else(|| crate::io::parse::invalid_input_error("pg_lsn", text))
}

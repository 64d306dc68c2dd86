//! `macaddr` and `macaddr8`: hardware addresses, stored and sent as their six or eight bytes.

use super::{BaseCast, BaseType};
use crate::error::{Error, Result, SqlState};
use crate::io::binary::malformed_binary_error;
use crate::io::parse::invalid_input_error;
use crate::{CastKind, Type, TypeContext, Value};

const MACADDR_OID: u32 = 829;
const MACADDR8_OID: u32 = 774;
/// The bytes in the middle of a long address that was made from a short one.
const EUI64_FILLER: [u8; 2] = [0xff, 0xfe];

/// An address of six bytes.
pub static MACADDR: BaseType = BaseType {
    oid: MACADDR_OID,
    array_oid: 1_040,
    name: "macaddr",
    spelling: ("macaddr", ""),
    category: 'U',
    is_preferred: false,
    length: 6,
    needs_session: false,
    stored: Type::Bytea,
    parse: parse_macaddr,
    write,
    send: |value, out| out.extend(bytes(value)),
    receive: |bytes| if bytes.len() == 6 { Ok(Value::bytea(bytes)) } else { Err(malformed_binary_error()) },
    modifier: None,
    casts: &[
        BaseCast {
            from: MACADDR_OID,
            to: MACADDR8_OID,
            kind: CastKind::Implicit,
            convert: Some(|value, _, _| to_macaddr8(bytes(value)).ok_or_else(malformed_binary_error)),
        },
        BaseCast { from: MACADDR8_OID, to: MACADDR_OID, kind: CastKind::Implicit, convert: Some(cast_to_macaddr) },
    ],
};

/// An address of eight bytes.
pub static MACADDR8: BaseType = BaseType {
    oid: MACADDR8_OID,
    array_oid: 775,
    name: "macaddr8",
    spelling: ("macaddr8", ""),
    category: 'U',
    is_preferred: false,
    length: 8,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| {
        parse_hex_pairs(text.trim_ascii())
            .as_deref()
            .and_then(to_macaddr8)
            .ok_or_else(|| invalid_input_error("macaddr8", text))
    },
    write,
    send: |value, out| out.extend(bytes(value)),
    receive: |bytes| to_macaddr8(bytes).ok_or_else(malformed_binary_error),
    modifier: None,
    casts: &[],
};

fn bytes(value: &Value) -> &[u8] {
    if let Value::Bytea(bytes) = value { bytes } else { &[] }
}

/// The long address for six or eight bytes.
fn to_macaddr8(bytes: &[u8]) -> Option<Value> {
    match bytes.len() {
        6 => Some(Value::bytea(&[&bytes[..3], &EUI64_FILLER, &bytes[3..]].concat())),
        8 => Some(Value::bytea(bytes)),
        _ => None,
    }
}

fn cast_to_macaddr(value: &Value, _: i32, _: &TypeContext) -> Result<Value> {
    let bytes = bytes(value);
    if bytes.get(3..5) == Some(&EUI64_FILLER) {
        return Ok(Value::bytea(&[&bytes[..3], &bytes[5..]].concat()));
    }
    let error = Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "macaddr8 data out of range to convert to macaddr");
    Err(error.with_hint("Only an address of the form xx:xx:xx:ff:fe:xx:xx:xx has a short form."))
}

/// Six numbers, or twelve digits in one, two or three equal groups.
fn parse_macaddr(text: &str, _: &TypeContext) -> Result<Value> {
    let address = text.trim_ascii();
    let separator = address.chars().find(|it| !it.is_ascii_hexdigit()).unwrap_or(':');
    let groups: Vec<&str> = address.splitn(7, separator).collect();
    let are_numbers = groups.iter().all(|group| !group.is_empty() && group.bytes().all(|it| it.is_ascii_hexdigit()));
    let are_equal = groups.iter().all(|group| group.len() * groups.len() == 12);
    let bytes = match (groups.len(), separator) {
        (6, ':' | '-') if are_numbers => {
            let octets = groups.iter().map(|group| u8::from_str_radix(group, 16)).collect::<Result<Vec<u8>, _>>();
            Some(octets.map_err(|_| {
                let message = format!("invalid octet value in \"macaddr\" value: \"{text}\"");
                Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
            })?)
        }
        (1 | 2, ':' | '-') | (3, '.' | '-') if are_equal => parse_hex_pairs(address),
        _ => None,
    };
    bytes
        .filter(|bytes| bytes.len() == 6)
        .map(|bytes| Value::bytea(&bytes))
        .ok_or_else(|| invalid_input_error("macaddr", text))
}

/// Up to eight pairs of digits; one kind of separator may follow any of them.
fn parse_hex_pairs(text: &str) -> Option<Vec<u8>> {
    let separator = text.chars().find(|it| matches!(it, ':' | '-' | '.'));
    let (mut characters, mut bytes) = (text.chars().peekable(), Vec::new());
    while let Some(high) = characters.next() {
        let byte = high.to_digit(16)? * 16 + characters.next()?.to_digit(16)?;
        bytes.push((bytes.len() < 8).then_some(byte as u8)?);
        characters.next_if(|next| Some(*next) == separator);
    }
    Some(bytes)
}

fn write(value: &Value, _: &TypeContext, out: &mut String) {
    out.push_str(&bytes(value).iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(":"));
}

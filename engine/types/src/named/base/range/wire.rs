//! The binary forms.
//!
//! ```text
//!  range        a byte of flags; for each bound that is present an i32 length and its bytes
//!  multirange   an i32 count; for each range an i32 length and its bytes
//! ```

use super::{Range, RangeEdge, from_bounds, multirange, multirange_members, to_stored_value};
use crate::budget::ListBuilder;
use crate::error::Result;
use crate::io::binary::{self, malformed_binary_error};
use crate::{Type, Value};

const FLAG_EMPTY: u8 = 1;
const FLAG_LOWER_INCLUSIVE: u8 = 2;
const FLAG_UPPER_INCLUSIVE: u8 = 4;
const FLAG_LOWER_UNBOUNDED: u8 = 8;
const FLAG_UPPER_UNBOUNDED: u8 = 16;

/// Appends a range or a multirange.
pub(super) fn send(value: &Value, element: &Type, out: &mut Vec<u8>) {
    if let Some(members) = multirange_members(value) {
        out.extend((members.len() as u32).to_be_bytes());
        let mut bytes = Vec::new();
        for member in members {
            send(member, element, &mut bytes);
            out.extend((bytes.len() as u32).to_be_bytes());
            out.append(&mut bytes);
        }
        return;
    }
    let Some(range) = Range::of(value) else { return out.push(FLAG_EMPTY) };
    let flags = [
        (range.includes_lower(), FLAG_LOWER_INCLUSIVE),
        (range.includes_upper(), FLAG_UPPER_INCLUSIVE),
        (range.lower == RangeEdge::Lowest, FLAG_LOWER_UNBOUNDED),
        (range.upper == RangeEdge::Highest, FLAG_UPPER_UNBOUNDED),
    ];
    out.push(flags.into_iter().filter_map(|(is_set, flag)| is_set.then_some(flag)).sum());
    for bound in [range.lower, range.upper].into_iter().filter_map(RangeEdge::value) {
        binary::encode_length_prefixed(bound, element, out);
    }
}

pub(super) fn decode_binary_range(bytes: &[u8], element: &Type) -> Result<Value> {
    let (flags, mut rest) = bytes.split_first().ok_or_else(malformed_binary_error)?;
    let has = |flag: u8| flags & flag != 0;
    let mut bound = |absent| match has(FLAG_EMPTY | absent) {
        true => Ok(Value::Null),
        false => binary::decode(take_length_prefixed(&mut rest)?, element),
    };
    let (lower, upper) = (bound(FLAG_LOWER_UNBOUNDED)?, bound(FLAG_UPPER_UNBOUNDED)?);
    match rest {
        [] if has(FLAG_EMPTY) => Ok(to_stored_value(None)),
        [] => from_bounds((&lower, has(FLAG_LOWER_INCLUSIVE)), (&upper, has(FLAG_UPPER_INCLUSIVE))),
        _ => Err(malformed_binary_error()),
    }
}

pub(super) fn decode_binary_multirange(mut bytes: &[u8], element: &Type) -> Result<Value> {
    let count = take_length(&mut bytes)?;
    let found =
        ListBuilder::collect((0..count).map(|_| decode_binary_range(take_length_prefixed(&mut bytes)?, element)))?;
    if bytes.is_empty() {
        multirange(found.values().iter().filter_map(Range::of))
    } else {
        Err(malformed_binary_error())
    }
}

fn take_length(bytes: &mut &[u8]) -> Result<usize> {
    let (number, rest) = bytes.split_first_chunk().ok_or_else(malformed_binary_error)?;
    *bytes = rest;
    Ok(u32::from_be_bytes(*number) as usize)
}

fn take_length_prefixed<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8]> {
    let length = take_length(bytes)?;
    bytes.split_off(..length).ok_or_else(malformed_binary_error)
}

//! The binary forms.
//!
//! ```text
//!  range        a byte of flags; for each bound that is present an i32 length and its bytes
//!  multirange   an i32 count; for each range an i32 length and its bytes
//! ```

use super::{Range, RangeEdge, from_bounds, members, multirange, stored};
use crate::budget::ListBuilder;
use crate::error::Result;
use crate::io::binary::{self, malformed};
use crate::{Type, Value};

const EMPTY: u8 = 1;
const INCLUDES_LOWER: u8 = 2;
const INCLUDES_UPPER: u8 = 4;
const NO_LOWER: u8 = 8;
const NO_UPPER: u8 = 16;

/// Appends a range or a multirange.
pub(super) fn send(value: &Value, element: &Type, out: &mut Vec<u8>) {
    if let Some(members) = members(value) {
        out.extend((members.len() as u32).to_be_bytes());
        let mut bytes = Vec::new();
        for member in members {
            send(member, element, &mut bytes);
            out.extend((bytes.len() as u32).to_be_bytes());
            out.append(&mut bytes);
        }
        return;
    }
    let Some(range) = Range::of(value) else { return out.push(EMPTY) };
    let flags = [
        (range.includes_lower(), INCLUDES_LOWER),
        (range.includes_upper(), INCLUDES_UPPER),
        (range.lower == RangeEdge::Lowest, NO_LOWER),
        (range.upper == RangeEdge::Highest, NO_UPPER),
    ];
    out.push(flags.into_iter().filter_map(|(is_set, flag)| is_set.then_some(flag)).sum());
    for bound in [range.lower, range.upper].into_iter().filter_map(RangeEdge::value) {
        binary::encode_sized(bound, element, out);
    }
}

pub(super) fn receive_range(bytes: &[u8], element: &Type) -> Result<Value> {
    let (flags, mut rest) = bytes.split_first().ok_or_else(malformed)?;
    let has = |flag: u8| flags & flag != 0;
    let mut bound = |absent| match has(EMPTY | absent) {
        true => Ok(Value::Null),
        false => binary::decode(take_sized(&mut rest)?, element),
    };
    let (lower, upper) = (bound(NO_LOWER)?, bound(NO_UPPER)?);
    match rest {
        [] if has(EMPTY) => Ok(stored(None)),
        [] => from_bounds((&lower, has(INCLUDES_LOWER)), (&upper, has(INCLUDES_UPPER))),
        _ => Err(malformed()),
    }
}

pub(super) fn receive_multirange(mut bytes: &[u8], element: &Type) -> Result<Value> {
    let count = take_number(&mut bytes)?;
    let found = ListBuilder::collect((0..count).map(|_| receive_range(take_sized(&mut bytes)?, element)))?;
    if bytes.is_empty() { multirange(found.values().iter().filter_map(Range::of)) } else { Err(malformed()) }
}

fn take_number(bytes: &mut &[u8]) -> Result<usize> {
    let (number, rest) = bytes.split_first_chunk().ok_or_else(malformed)?;
    *bytes = rest;
    Ok(u32::from_be_bytes(*number) as usize)
}

fn take_sized<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8]> {
    let length = take_number(bytes)?;
    bytes.split_off(..length).ok_or_else(malformed)
}

//! The hash by which rows go to the partitions of PARTITION BY HASH.
//!
//! It is PostgreSQL's for numbers, strings, dates, times and UUIDs, because a dump holds the rows of each partition apart:
//! Bob Jenkins' lookup3 with a seed. Other types are hashed by their bytes in a key.
//!
//! Invariant: the hash of a value never changes, since it decides where stored rows are.

use crate::Volatility::Immutable;
use crate::{Builtin, builtin};
use quorate_types::{Value, row};

const HASH_PARTITION_SEED: u64 = 0x7A5B_2236_7996_DCFD;

/// The remainder of the hash of a key, given the modulus first. The optimizer prunes partitions with it.
pub static PARTITION_REMAINDER_BUILTIN: Builtin =
    builtin("partition_remainder(int8, any...) -> int8", Immutable, |c| {
        let remainder = hash_of_key(&c.args[1..]).checked_rem(c.int(0).cast_unsigned());
        Ok(remainder.map_or(Value::Null, |remainder| Value::Int8(remainder.cast_signed())))
    })
    .takes_nulls();

/// The hash of the values of a partition key. NULLs do not count.
pub fn hash_of_key(values: &[Value]) -> u64 {
    values.iter().filter(|value| !value.is_null()).map(hash_of).fold(0, |all, next| {
        all ^ next.wrapping_add(0x49a0_f4dd_15e5_a8e3).wrapping_add(all << 54).wrapping_add(all >> 7)
    })
}

/// Like [`hash_of_key`], for tables from before cluster version 5: there a `citext` counts with its spelling.
pub fn legacy_hash_of_key(values: &[Value]) -> u64 {
    let spelled = |value: &Value| match value {
        Value::Bpchar(text) => Value::text(text.trim_end_matches(' ')),
        other => other.clone(),
    };
    hash_of_key(&values.iter().map(spelled).collect::<Vec<_>>())
}

fn hash_of(value: &Value) -> u64 {
    match value {
        Value::Bool(value) => hash_integer(i64::from(*value)),
        Value::Int2(value) => hash_integer(i64::from(*value)),
        Value::Int4(value) | Value::Date(value) => hash_integer(i64::from(*value)),
        Value::Int8(value) | Value::Time(value) | Value::Timestamp(value) | Value::Timestamptz(value) => {
            hash_integer(*value)
        }
        Value::Oid(value) => hash_integer(i64::from(*value)),
        Value::Float4(value) => hash_float(f64::from(*value)),
        Value::Float8(value) => hash_float(*value),
        Value::Numeric(value) => hash_decimal(&value.to_string()),
        Value::Text(_) => lookup3(value.as_str().unwrap_or_default().as_bytes()),
        // A `citext` begins with its lower case, up to a NUL.
        Value::Bpchar(text) => lookup3(text.split_once('\0').map_or(text.trim_end_matches(' '), |it| it.0).as_bytes()),
        Value::Bytea(bytes) => lookup3(bytes),
        Value::Uuid(bytes) => lookup3(bytes),
        other => {
            let mut key = Vec::new();
            row::encode_key(&mut key, other, false);
            lookup3(&key)
        }
    }
}

/// Equal integers of all widths have one hash.
fn hash_integer(value: i64) -> u64 {
    let high = (value >> 32) as u32;
    lookup3(&(value as u32 ^ if value < 0 { !high } else { high }).to_le_bytes())
}

fn hash_float(value: f64) -> u64 {
    match value {
        0.0 => HASH_PARTITION_SEED,
        _ if value.is_nan() => lookup3(&f64::NAN.to_le_bytes()),
        _ => lookup3(&value.to_le_bytes()),
    }
}

/// A decimal number by its digits in base 10,000, without zeros at either end, and the weight of the first.
fn hash_decimal(text: &str) -> u64 {
    let text = text.trim_start_matches('-');
    if !text.starts_with(|first: char| first.is_ascii_digit()) {
        return HASH_PARTITION_SEED;
    }
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let (before, after) = (whole.len().next_multiple_of(4), fraction.len().next_multiple_of(4));
    let padded = "0".repeat(before - whole.len()) + whole + fraction + &"0".repeat(after - fraction.len());
    let digit = |group: &[u8]| group.iter().fold(0, |sum: u16, digit| sum * 10 + u16::from(digit & 0xf));
    let digits: Vec<u16> = padded.as_bytes().chunks(4).map(digit).collect();
    let (Some(first), Some(last)) = (digits.iter().position(|it| *it != 0), digits.iter().rposition(|it| *it != 0))
    else {
        return HASH_PARTITION_SEED - 1;
    };
    let bytes: Vec<u8> = digits[first..=last].iter().flat_map(|digit| digit.to_le_bytes()).collect();
    lookup3(&bytes) ^ ((before / 4) as i64 - 1 - first as i64).cast_unsigned()
}

pub(crate) fn lookup3(bytes: &[u8]) -> u64 {
    let mut state = [0x9e37_79b9_u32.wrapping_add(bytes.len() as u32).wrapping_add(3_923_095); 3];
    add(&mut state, [(HASH_PARTITION_SEED >> 32) as u32, HASH_PARTITION_SEED as u32, 0]);
    mix(&mut state);
    let (blocks, rest) = bytes.as_chunks::<12>();
    for block in blocks {
        add(&mut state, words(block));
        mix(&mut state);
    }
    let mut last = [0; 12];
    last[..rest.len()].copy_from_slice(rest);
    let [a, b, c] = words(&last);
    add(&mut state, [a, b, c << 8]);
    for (step, turn) in [14, 11, 25, 16, 4, 14, 24].into_iter().enumerate() {
        let (own, other) = ((step + 2) % 3, state[(step + 1) % 3]);
        state[own] = (state[own] ^ other).wrapping_sub(other.rotate_left(turn));
    }
    u64::from(state[1]) << 32 | u64::from(state[2])
}

fn words(block: &[u8; 12]) -> [u32; 3] {
    [0, 4, 8].map(|at| u32::from_le_bytes([block[at], block[at + 1], block[at + 2], block[at + 3]]))
}

fn add(state: &mut [u32; 3], words: [u32; 3]) {
    state.iter_mut().zip(words).for_each(|(own, word)| *own = own.wrapping_add(word));
}

fn mix(state: &mut [u32; 3]) {
    for (step, turn) in [4, 6, 8, 16, 19, 4].into_iter().enumerate() {
        let (own, next, previous) = (step % 3, (step + 1) % 3, (step + 2) % 3);
        state[own] = state[own].wrapping_sub(state[previous]) ^ state[previous].rotate_left(turn);
        state[previous] = state[previous].wrapping_add(state[next]);
    }
}

//! `tid`: the name of a row, which `ctid` derives from its primary key.
//!
//! ```text
//!   key                            text
//!   one integer k, 0 <= k < END    (k / 32767, k % 32767 + 1)       PostgreSQL's form: a block and an offset
//!   one integer from END on        (4294967294,65535,KEY)           the long form; KEY is the encoded key in hexadecimal
//!   any other                      (0,0,KEY)
//!
//!   stored   bytea: block (4, BE), offset (2, BE), KEY
//!   binary   the same; a long one after `EXTENDED_TID_PREFIX`
//! ```
//! Invariant: different keys have different tids, and those of integers sort as the integers do.
//! Invariant: no row has the tid `(n,0)`, and all lie below `(4294967295,0)`. Readers cut a table into slices at those.

use super::BaseType;
use crate::error::{Error, Result};
use crate::io::binary::malformed_binary_error;
use crate::{Type, TypeContext, Value, row};
use std::fmt::Write;

/// Some clients read an offset as a signed number.
const ROWS_PER_BLOCK: i64 = i16::MAX as i64;
const INTEGER_KEY_LIMIT: i64 = u32::MAX as i64 * ROWS_PER_BLOCK;

const LOW_SENTINEL_POSITION: (u32, u16) = (0, 0);
const HIGH_SENTINEL_POSITION: (u32, u16) = (u32::MAX - 1, u16::MAX);
/// The first bytes of a long tid in binary. A client that keeps only those gets an error for them, instead of another row.
const EXTENDED_TID_PREFIX: [u8; 6] = [0xff, 0xff, 0xff, 0xff, 0x80, 0];

/// The name of a row.
pub static TID: BaseType = BaseType {
    oid: 27,
    array_oid: 1_010,
    name: "tid",
    spelling: ("tid", ""),
    category: 'U',
    is_preferred: false,
    length: 6,
    needs_session: false,
    stored: Type::Bytea,
    parse,
    write: |value, _, out| Tid::of(value).write(out),
    send: |value, out| {
        let tid = Tid::of(value);
        out.extend(if tid.key.is_empty() { &[][..] } else { &EXTENDED_TID_PREFIX });
        out.extend(tid.bytes());
    },
    receive: |bytes| {
        let long = bytes.strip_prefix(&EXTENDED_TID_PREFIX).filter(|rest| rest.len() > EXTENDED_TID_PREFIX.len());
        Tid::read(long.unwrap_or(bytes))
            .filter(Tid::is_valid)
            .ok_or_else(malformed_binary_error)?
            .into_validated_value()
    },
    modifier: None,
    casts: &[],
};

/// A value of the type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tid<'v> {
    place: (u32, u16),
    /// Empty in PostgreSQL's form.
    key: &'v [u8],
}

/// The tid of the row whose key is this integer.
pub fn from_integer_key(key: i64) -> Value {
    match key {
        ..0 => extended_tid(LOW_SENTINEL_POSITION, &[Value::Int8(key)]),
        INTEGER_KEY_LIMIT.. => extended_tid(HIGH_SENTINEL_POSITION, &[Value::Int8(key)]),
        _ => Tid { place: ((key / ROWS_PER_BLOCK) as u32, (key % ROWS_PER_BLOCK) as u16 + 1), key: &[] }.value(),
    }
}

/// The tid of the row with any other key.
pub fn from_primary_key(key: &[Value]) -> Value {
    extended_tid(LOW_SENTINEL_POSITION, key)
}

fn extended_tid(place: (u32, u16), values: &[Value]) -> Value {
    let mut key = Vec::new();
    for value in values {
        row::encode_key_with_shapes(&mut key, value, false, true);
    }
    Tid { place, key: &key }.value()
}

impl Tid<'_> {
    /// Reads a stored value.
    pub fn of(value: &Value) -> Tid<'_> {
        if let Value::Bytea(bytes) = value { Tid::read(bytes).unwrap_or_default() } else { Tid::default() }
    }

    fn read(bytes: &[u8]) -> Option<Tid<'_>> {
        let (block, rest) = bytes.split_first_chunk()?;
        let (offset, key) = rest.split_first_chunk()?;
        Some(Tid { place: (u32::from_be_bytes(*block), u16::from_be_bytes(*offset)), key })
    }

    /// The inverse of [`from_integer_key`]; `None` if no integer has this tid.
    pub fn integer(self) -> Option<i64> {
        let key = match self.key {
            [] => self.floor_integer_key(),
            mut key => row::decode_key(&mut key, &Type::Int8, false).ok()?.as_i64()?,
        };
        (from_integer_key(key) == self.value()).then_some(key)
    }

    /// One of the `count` values given to [`from_primary_key`]; `None` if no key of that shape has this tid.
    pub fn field(self, (place, count): (usize, usize), ty: &Type) -> Option<Value> {
        let (mut rest, mut own) = (Some(self.key).filter(|_| self.place == LOW_SENTINEL_POSITION)?, &[][..]);
        for at in 0..count {
            let before = rest;
            row::skip_key(&mut rest, false).ok()?;
            own = if at == place { &before[..before.len() - rest.len()] } else { own };
        }
        let (value, mut again) = (row::decode_key(&mut { own }, ty, false).ok()?, Vec::new());
        row::encode_key(&mut again, &value, false);
        (rest.is_empty() && again == own).then_some(value)
    }

    /// Bounds on the integers whose tids are not below this one, and on those whose tids are not above it.
    pub fn integer_bounds(self) -> (i64, i64) {
        let near = self.floor_integer_key();
        (
            if self.place == LOW_SENTINEL_POSITION { i64::MIN } else { near.min(INTEGER_KEY_LIMIT) },
            if self.place >= HIGH_SENTINEL_POSITION { i64::MAX } else { near },
        )
    }

    /// The greatest integer whose tid in PostgreSQL's form is not above this one.
    fn floor_integer_key(self) -> i64 {
        i64::from(self.place.0) * ROWS_PER_BLOCK + i64::from(self.place.1).min(ROWS_PER_BLOCK) - 1
    }

    fn is_valid(&self) -> bool {
        self.key.is_empty() || [LOW_SENTINEL_POSITION, HIGH_SENTINEL_POSITION].contains(&self.place)
    }

    fn bytes(self) -> Vec<u8> {
        [&self.place.0.to_be_bytes()[..], &self.place.1.to_be_bytes(), self.key].concat()
    }

    fn value(self) -> Value {
        Value::bytea(&self.bytes())
    }

    fn into_validated_value(self) -> Result<Value> {
        if self.bytes() == EXTENDED_TID_PREFIX {
            let hint = "The table's primary key does not fit into six bytes. Name the row by that key.";
            return Err(Error::unsupported("this tid was cut short", hint));
        }
        Ok(self.value())
    }

    fn write(self, out: &mut String) {
        // Writing to a string cannot fail.
        let _ = write!(out, "({},{}{}", self.place.0, self.place.1, if self.key.is_empty() { "" } else { "," });
        for byte in self.key {
            let _ = write!(out, "{byte:02x}");
        }
        out.push(')');
    }
}

fn parse(text: &str, _: &TypeContext) -> Result<Value> {
    let read = || {
        // PostgreSQL ignores the text around the parentheses, and DuckDB sends quotes there.
        let mut parts = text.split_once('(')?.1.split_once(')')?.0.splitn(3, ',').map(str::trim_start);
        let place = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        let key = parts.next().map(crate::io::bytea::parse_hex).transpose().ok()?.unwrap_or_default();
        Some(Tid { place, key: &key }).filter(Tid::is_valid).map(Tid::into_validated_value)
    };
    read().unwrap_or_else(|| Err(crate::io::parse::invalid_input_error("tid", text)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn keys() -> impl Strategy<Value = i64> {
        prop_oneof![any::<i64>(), -3..70_000i64, INTEGER_KEY_LIMIT - 3..INTEGER_KEY_LIMIT + 3, 0..INTEGER_KEY_LIMIT]
    }

    proptest! {
        #[test]
        fn integers_keep_their_order_and_come_back(one in keys(), other in keys()) {
            let (tid, mut sent) = (from_integer_key(one), Vec::new());
            prop_assert_eq!(tid.compare(&from_integer_key(other)), one.cmp(&other));
            prop_assert_eq!(Tid::of(&tid).integer(), Some(one));
            (TID.send)(&tid, &mut sent);
            prop_assert_eq!((TID.receive)(&sent).unwrap(), tid);
            prop_assert_eq!((TID.receive)(&sent[..6]).is_ok(), (0..INTEGER_KEY_LIMIT).contains(&one));
        }

        #[test]
        fn bounds_leave_no_integer_out(
            key in keys(),
            block in prop_oneof![0..3u32, u32::MAX - 2..=u32::MAX],
            offset in prop_oneof![0..3u16, 32_766..32_770u16, Just(u16::MAX)],
        ) {
            let bound = Tid { place: (block, offset), key: &[] };
            let ((low, high), order) = (bound.integer_bounds(), from_integer_key(key).compare(&bound.value()));
            prop_assert!(order.is_lt() || key >= low);
            prop_assert!(order.is_gt() || key <= high);
        }
    }
}

//! Functions of bytea, and those that see a text as its bytes: digests and character encodings.

use crate::Volatility::{Immutable, Stable};
use crate::text::span;
use crate::{Builtin, Call, builtin, encode, text_value};
use md5::Md5;
use quorate_types::budget::{ValueBudget, interruptible_chunks};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Encoding, Value, arith, interrupt};
use sha2::{Digest, Sha224, Sha256, Sha384, Sha512};

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "octet_length(text) -> int4; octet_length(bytea) -> int4; octet_length(bpchar) -> int4; length(bytea) -> int4",
        Immutable,
        |c| Ok(Value::Int4(c.bytes(0).len() as i32)),
    ),
    builtin("bit_length(text) -> int4; bit_length(bytea) -> int4", Immutable, |c| {
        arith::eval(arith::ArithOp::Mul, &Value::Int4(c.bytes(0).len() as i32), &Value::Int4(8), c.types)
    }),
    builtin("bit_count(bytea) -> int8", Immutable, |c| {
        Ok(Value::Int8(c.bytes(0).iter().map(|byte| i64::from(byte.count_ones())).sum()))
    }),
    builtin("substring(bytea, int4, int4?) -> bytea; substr(bytea, int4, int4?) -> bytea", Immutable, |c| {
        Ok(Value::bytea(byte_substring(c.bytes(0), c.int(1), c.optional_arg(2).and_then(Value::as_i64))?))
    }),
    builtin("overlay(bytea, bytea, int4, int4?) -> bytea", Immutable, overlay),
    builtin("position(bytea, bytea) -> int4", Immutable, position),
    builtin("btrim(bytea, bytea) -> bytea", Immutable, |c| Ok(trim(c, true, true))),
    builtin("ltrim(bytea, bytea) -> bytea", Immutable, |c| Ok(trim(c, true, false))),
    builtin("rtrim(bytea, bytea) -> bytea", Immutable, |c| Ok(trim(c, false, true))),
    builtin("get_byte(bytea, int4) -> int4", Immutable, |c| {
        Ok(Value::Int4(c.bytes(0)[byte_index_argument(c, 1)?].into()))
    }),
    builtin("get_bit(bytea, int8) -> int4", Immutable, |c| {
        Ok(Value::Int4((c.bytes(0)[byte_index_argument(c, 8)?] >> (c.int(1) % 8) & 1).into()))
    }),
    builtin("set_byte(bytea, int4, int4) -> bytea", Immutable, |c| {
        Ok(set(c, byte_index_argument(c, 1)?, 0xff, c.int(2) as u8))
    }),
    builtin("set_bit(bytea, int8, int4) -> bytea", Immutable, set_bit),
    builtin("md5(text) -> text; md5(bytea) -> text", Immutable, |c| encode::hex(&digest::<Md5>(c)?)),
    builtin("sha224(bytea) -> bytea", Immutable, |c| Ok(Value::bytea(&digest::<Sha224>(c)?))),
    builtin("sha256(bytea) -> bytea", Immutable, |c| Ok(Value::bytea(&digest::<Sha256>(c)?))),
    builtin("sha384(bytea) -> bytea", Immutable, |c| Ok(Value::bytea(&digest::<Sha384>(c)?))),
    builtin("sha512(bytea) -> bytea", Immutable, |c| Ok(Value::bytea(&digest::<Sha512>(c)?))),
    builtin("hashtext(text) -> int4", Immutable, |c| Ok(Value::Int4(hash(c.bytes(0), 0)? as i32))),
    builtin("hashtextextended(text, int8) -> int8", Immutable, |c| {
        Ok(Value::Int8(hash(c.bytes(0), c.int(1) as u64)? as i64))
    }),
    builtin("encode(bytea, text) -> text", Immutable, |c| encode::encode(c.bytes(0), c.text(1))),
    builtin("decode(text, text) -> bytea", Immutable, |c| encode::decode(c.text(0), c.text(1))),
    builtin("convert_to(text, name) -> bytea", Stable, |c| encode_text(c.text(0), c.text(1))),
    builtin("convert_from(bytea, name) -> text", Stable, |c| decode_text(c).map(text_value)),
    builtin("convert(bytea, name, name) -> bytea", Stable, |c| encode_text(&decode_text(c)?, c.text(2))),
    builtin("length(bytea, name) -> int4", Stable, |c| Ok(Value::Int4(decode_text(c)?.chars().count() as i32))),
    builtin("pg_encoding_to_char(int4) -> name", Stable, |c| {
        Ok(text_value(
            usize::try_from(c.int(0)).ok().and_then(|at| ENCODING_NAMES.split(' ').nth(at)).unwrap_or_default(),
        ))
    }),
    builtin("pg_char_to_encoding(name) -> int4", Stable, |c| {
        Ok(encoding_number(c.text(0)).map_or(-1, |at| at as i32).into())
    }),
    builtin("getdatabaseencoding() -> name", Stable, |_| Ok(text_value(Encoding::Utf8.name()))),
];

/// PostgreSQL's encodings, in the order of their numbers.
const ENCODING_NAMES: &str = "SQL_ASCII EUC_JP EUC_CN EUC_KR EUC_TW EUC_JIS_2004 UTF8 MULE_INTERNAL LATIN1 LATIN2 LATIN3 LATIN4 \
    LATIN5 LATIN6 LATIN7 LATIN8 LATIN9 LATIN10 WIN1256 WIN1258 WIN866 WIN874 KOI8R WIN1251 WIN1252 ISO_8859_5 ISO_8859_6 \
    ISO_8859_7 ISO_8859_8 WIN1250 WIN1253 WIN1254 WIN1255 WIN1257 KOI8U SJIS BIG5 GBK UHC GB18030 JOHAB SHIFT_JIS_2004";

fn encoding_number(name: &str) -> Option<usize> {
    let plain = |name: &str| name.replace(['-', '_'], "").to_ascii_uppercase();
    let find = |name: &str| ENCODING_NAMES.split(' ').position(|known| plain(known) == plain(name));
    find(name).or_else(|| find(Encoding::parse(name)?.name()))
}

fn encoding(name: &str) -> Result<Encoding> {
    Encoding::parse(name).ok_or_else(|| match encoding_number(name) {
        Some(_) => Error::unsupported(format!("encoding \"{name}\" is not supported"), "Use UTF8, LATIN1 or WIN1252."),
        None => Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid encoding name \"{name}\"")),
    })
}

fn encode_text(text: &str, name: &str) -> Result<Value> {
    let (encoding, mut bytes, mut budget) = (encoding(name)?, Vec::new(), ValueBudget::default());
    if encoding == Encoding::Utf8 {
        return Ok(Value::bytea(text.as_bytes()));
    }
    interruptible_chunks(text)
        .try_for_each(|piece| budget.grow(piece.len()).and_then(|()| encoding.encode(piece, &mut bytes)))?;
    Ok(Value::bytea(&bytes))
}

fn decode_text(call: &Call<'_>) -> Result<String> {
    let (encoding, mut text, mut budget) = (encoding(call.text(1))?, String::new(), ValueBudget::default());
    // Only in an encoding of single bytes may a piece end anywhere.
    for piece in call.bytes(0).chunks(if encoding == Encoding::Utf8 { usize::MAX } else { BYTES_PER_CANCEL_CHECK }) {
        budget.reach(text.len() + piece.len())?;
        text.push_str(&encoding.text(piece.to_vec())?);
    }
    Ok(text)
}

/// Bytes that are processed between two checks for a cancel.
const BYTES_PER_CANCEL_CHECK: usize = 8 << 10;

fn byte_substring(bytes: &[u8], start: i64, length: Option<i64>) -> Result<&[u8]> {
    let (skip, take) = span(start, length)?;
    let rest = bytes.get(skip..).unwrap_or_default();
    Ok(&rest[..take.min(rest.len())])
}

fn overlay(call: &Call<'_>) -> Result<Value> {
    let (bytes, with, start) = (call.bytes(0), call.bytes(1), call.int(2));
    let length = call.optional_arg(3).and_then(Value::as_i64).unwrap_or(with.len() as i64);
    let _budget = ValueBudget::of(2 * bytes.len() + with.len())?;
    Ok(Value::bytea(
        &[byte_substring(bytes, 1, Some(start - 1))?, with, byte_substring(bytes, start + length, None)?].concat(),
    ))
}

fn position(call: &Call<'_>) -> Result<Value> {
    let (whole, part) = (call.bytes(0), call.bytes(1));
    for at in 0..(whole.len() + 1).saturating_sub(part.len()) {
        interrupt::spend(1 + part.len() / 64)?;
        if whole[at..].starts_with(part) {
            return Ok(Value::Int4(at as i32 + 1));
        }
    }
    Ok(Value::Int4(0))
}

fn trim(call: &Call<'_>, left: bool, right: bool) -> Value {
    let mut goes = [false; 256];
    call.bytes(1).iter().for_each(|byte| goes[usize::from(*byte)] = true);
    let bytes = call.bytes(0);
    let bytes = &bytes[bytes.iter().take_while(|byte| left && goes[usize::from(**byte)]).count()..];
    Value::bytea(
        &bytes[..bytes.len() - bytes.iter().rev().take_while(|byte| right && goes[usize::from(**byte)]).count()],
    )
}

/// The byte that the second argument points into, when a byte has `units` units.
fn byte_index_argument(call: &Call<'_>, units: i64) -> Result<usize> {
    let (index, end) = (call.int(1), call.bytes(0).len() as i64 * units);
    if !(0..end).contains(&index) {
        let message = format!("index {index} out of valid range, 0..{}", end - 1);
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message));
    }
    Ok((index / units) as usize)
}

fn set(call: &Call<'_>, at: usize, mask: u8, bits: u8) -> Value {
    let mut bytes = call.bytes(0).to_vec();
    bytes[at] = bytes[at] & !mask | bits;
    Value::bytea(&bytes)
}

fn set_bit(call: &Call<'_>) -> Result<Value> {
    let (at, shift) = (byte_index_argument(call, 8)?, call.int(1) % 8);
    match call.int(2) {
        bit @ (0 | 1) => Ok(set(call, at, 1 << shift, (bit as u8) << shift)),
        _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "new bit must be 0 or 1")),
    }
}

fn digest<D: Digest>(call: &Call<'_>) -> Result<Vec<u8>> {
    let mut digest = D::new();
    for piece in call.bytes(0).chunks(BYTES_PER_CANCEL_CHECK) {
        interrupt::spend(piece.len() / 4)?;
        digest.update(piece);
    }
    Ok(digest.finalize().to_vec())
}

/// PostgreSQL's variant of Jenkins's lookup3 on a little-endian machine. Applications derive the keys of advisory locks from it.
fn hash(bytes: &[u8], seed: u64) -> Result<u64> {
    let mut state = [0x9e37_79b9u32.wrapping_add(bytes.len() as u32).wrapping_add(3_923_095); 3];
    let add = |state: &mut [u32; 3], words: [u32; 3]| *state = [0, 1, 2].map(|at| state[at].wrapping_add(words[at]));
    let words = |block: &[u8; 12]| [0, 1, 2].map(|at| u32::from_le_bytes(block.as_chunks().0[at]));
    let mix = |state: &mut [u32; 3]| {
        for (round, bits) in [4, 6, 8, 16, 19, 4].into_iter().enumerate() {
            let [a, b, c] = [0, 1, 2].map(|at| (round + at) % 3);
            state[a] = state[a].wrapping_sub(state[c]) ^ state[c].rotate_left(bits);
            state[c] = state[c].wrapping_add(state[b]);
        }
    };
    if seed != 0 {
        add(&mut state, [(seed >> 32) as u32, seed as u32, 0]);
        mix(&mut state);
    }
    let (blocks, rest) = bytes.as_chunks();
    for block in blocks {
        interrupt::spend(1)?;
        add(&mut state, words(block));
        mix(&mut state);
    }
    let mut last = [0; 12];
    last[..rest.len()].copy_from_slice(rest);
    let [a, b, c] = words(&last);
    add(&mut state, [a, b, c << 8]);
    for (round, bits) in [14, 11, 25, 16, 4, 14, 24].into_iter().enumerate() {
        let (to, from) = ((round + 2) % 3, (round + 1) % 3);
        state[to] = (state[to] ^ state[from]).wrapping_sub(state[from].rotate_left(bits));
    }
    Ok(u64::from(state[1]) << 32 | u64::from(state[2]))
}

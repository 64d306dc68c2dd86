//! `uuid-ossp`: time-based, name-based and random UUIDs (RFC 9562). The built-in functions that know their layout are
//! here too.

use crate::Volatility::{Immutable, Volatile};
use crate::hosted::{SessionFn, session_builtin};
use crate::{Builtin, Call, builtin};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use sha2::Digest;

/// Microseconds from 1582-10-15, when the clock of UUIDs begins, to 2000-01-01.
const UUID_EPOCH_OFFSET_MICROS: i64 = 13_165_977_600_000_000;
/// The clock of version 7 counts the twelve bits after its milliseconds too.
const TICKS_PER_MILLISECOND: i128 = 1 << 12;
/// The time from 1970, when that clock begins, to 2000-01-01.
const MILLISECONDS_BEFORE_2000: i64 = 946_684_800_000;
const TICKS_BEFORE_2000: i128 = MILLISECONDS_BEFORE_2000 as i128 * TICKS_PER_MILLISECOND;

pub(crate) static BUILTINS: &[Builtin] = &[
    session_builtin(
        "uuid-ossp.uuid_generate_v1() -> uuid; uuid-ossp.uuid_generate_v1mc() -> uuid",
        Volatile,
        SessionFn::TimeUuid,
    ),
    builtin("uuid-ossp.uuid_generate_v3(uuid, text) -> uuid", Immutable, |c| Ok(name_based_uuid::<md5::Md5>(c, 3))),
    session_builtin("uuid-ossp.uuid_generate_v4() -> uuid", Volatile, SessionFn::GenRandomUuid),
    builtin("uuid-ossp.uuid_generate_v5(uuid, text) -> uuid", Immutable, |c| Ok(name_based_uuid::<sha1::Sha1>(c, 5))),
    builtin("uuid-ossp.uuid_nil() -> uuid", Immutable, |_| Ok(Value::Uuid([0; 16]))),
    builtin("uuid-ossp.uuid_ns_dns() -> uuid", Immutable, |_| Ok(namespace(0))),
    builtin("uuid-ossp.uuid_ns_url() -> uuid", Immutable, |_| Ok(namespace(1))),
    builtin("uuid-ossp.uuid_ns_oid() -> uuid", Immutable, |_| Ok(namespace(2))),
    builtin("uuid-ossp.uuid_ns_x500() -> uuid", Immutable, |_| Ok(namespace(4))),
];

/// The functions that need no extension.
pub(crate) static EXTRACTING_BUILTINS: &[Builtin] = &[
    builtin("uuid_extract_timestamp(uuid) -> timestamptz", Immutable, |c| {
        Ok(extract_timestamp(c.arg(0)).map_or(Value::Null, Value::Timestamptz))
    }),
    builtin("uuid_extract_version(uuid) -> int2", Immutable, |c| {
        Ok(standard_uuid(c.arg(0)).map_or(Value::Null, |(version, _)| Value::Int2(version.into())))
    }),
];

/// The version and the bytes of a UUID of the variant that RFC 9562 defines. Other variants have no version.
fn standard_uuid(value: &Value) -> Option<(u8, &[u8; 16])> {
    let Value::Uuid(bytes) = value else { return None };
    (bytes[8] & 0xc0 == 0x80).then_some((bytes[6] >> 4, bytes))
}

/// The time in a UUID of version 1 or 7. Of version 7 only the milliseconds count, since its next bits may be random.
fn extract_timestamp(value: &Value) -> Option<i64> {
    match standard_uuid(value)? {
        (1, bytes) => {
            let ticks = i64::from_be_bytes([6, 7, 4, 5, 0, 1, 2, 3].map(|at| bytes[at])) & ((1 << 60) - 1);
            Some(ticks / 10 - UUID_EPOCH_OFFSET_MICROS)
        }
        (7, bytes) => Some(((u128::from_be_bytes(*bytes) >> 80) as i64 - MILLISECONDS_BEFORE_2000) * 1_000),
        _ => None,
    }
}

fn namespace(number: u128) -> Value {
    Value::Uuid((0x6ba7_b810_9dad_11d1_80b4_00c0_4fd4_30c8_u128 | number << 96).to_be_bytes())
}

/// Sets the version and variant bits.
fn with_version_and_variant(mut bytes: [u8; 16], version: u8) -> Value {
    bytes[6] = bytes[6] & 0x0f | version << 4;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    Value::Uuid(bytes)
}

fn name_based_uuid<D: Digest>(call: &Call<'_>, version: u8) -> Value {
    let Value::Uuid(namespace) = call.arg(0) else { return Value::Null };
    let digest = D::new().chain_update(namespace).chain_update(call.bytes(1)).finalize();
    with_version_and_variant(std::array::from_fn(|at| digest[at]), version)
}

/// A UUID of version 1 for a timestamp. Its node is random, and marked as not being a MAC address.
pub fn uuid_v1(micros: i64, mut bytes: [u8; 16]) -> Value {
    let ticks =
        (micros.wrapping_add(UUID_EPOCH_OFFSET_MICROS).wrapping_mul(10) + i64::from(bytes[0] % 10)).to_be_bytes();
    bytes[..8].copy_from_slice(&[4, 5, 6, 7, 2, 3, 0, 1].map(|at| ticks[at]));
    bytes[10] |= 0x03;
    with_version_and_variant(bytes, 1)
}

/// Microseconds as ticks of the clock of version 7.
pub fn micros_to_ticks(micros: i64) -> i128 {
    (i128::from(micros) * TICKS_PER_MILLISECOND).div_euclid(1_000)
}

/// A UUID of version 7 for a time in [`micros_to_ticks`] since 2000. The rest of it is taken from `random`.
pub fn uuid_v7(ticks: i128, random: [u8; 16]) -> Result<Value> {
    let Some(time) = u128::try_from(TICKS_BEFORE_2000 + ticks).ok().filter(|time| *time < 1 << 60) else {
        return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "timestamp out of range for UUID version 7"));
    };
    let (milliseconds, fraction) = (time >> 12, time & 0xfff);
    let rest = u128::from_be_bytes(random) >> 64;
    Ok(with_version_and_variant(((milliseconds << 80) | (fraction << 64) | rest).to_be_bytes(), 7))
}

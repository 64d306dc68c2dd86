//! Functions and operators of `macaddr` and `macaddr8`.

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::Value;

pub(super) const OPERATORS: &[(&str, &str)] = &[("~", "macaddr_not"), ("&", "macaddr_and"), ("|", "macaddr_or")];

/// Bytes that name the manufacturer.
const MANUFACTURER_BYTES: usize = 3;
/// The bit of the first byte that marks an address as locally administered.
const LOCALLY_ADMINISTERED_BIT: u8 = 2;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("macaddr_not(macaddr) -> macaddr; macaddr8_not(macaddr8) -> macaddr8", Immutable, |c| {
        Ok(map_bytes(c, |_, byte| !byte))
    }),
    builtin("macaddr_and(macaddr, macaddr) -> macaddr; macaddr8_and(macaddr8, macaddr8) -> macaddr8", Immutable, |c| {
        Ok(map_bytes(c, |at, byte| byte & c.bytes(1).get(at).unwrap_or(&0)))
    }),
    builtin("macaddr_or(macaddr, macaddr) -> macaddr; macaddr8_or(macaddr8, macaddr8) -> macaddr8", Immutable, |c| {
        Ok(map_bytes(c, |at, byte| byte | c.bytes(1).get(at).unwrap_or(&0)))
    }),
    builtin("trunc(macaddr) -> macaddr; trunc(macaddr8) -> macaddr8", Immutable, |c| {
        Ok(map_bytes(c, |at, byte| if at < MANUFACTURER_BYTES { byte } else { 0 }))
    }),
    builtin("macaddr8_set7bit(macaddr8) -> macaddr8", Immutable, |c| {
        Ok(map_bytes(c, |at, byte| if at == 0 { byte | LOCALLY_ADMINISTERED_BIT } else { byte }))
    }),
];

/// The first argument with each byte changed; `change` also gets its position.
fn map_bytes(call: &Call<'_>, change: impl Fn(usize, u8) -> u8) -> Value {
    Value::Bytea(call.bytes(0).iter().enumerate().map(|(at, byte)| change(at, *byte)).collect())
}

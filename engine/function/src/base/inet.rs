//! Functions of `inet` and `cidr`.

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::inet::Inet;

pub(super) const OPERATORS: &[(&str, &str)] = &[
    ("<<", "network_sub"),
    ("<<=", "network_subeq"),
    (">>", "network_sup"),
    (">>=", "network_supeq"),
    ("&&", "network_overlap"),
    ("~", "inetnot"),
    ("&", "inetand"),
    ("|", "inetor"),
    ("+", "inetpl"),
    ("+", "int8pl_inet"),
    ("-", "inetmi"),
    ("-", "inetmi_int8"),
];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("host(inet) -> text", Immutable, |c| Ok(inet(c, 0).host().into())),
    builtin("family(inet) -> int4", Immutable, |c| Ok(Value::Int4(inet(c, 0).family().into()))),
    builtin("masklen(inet) -> int4", Immutable, |c| Ok(Value::Int4(inet(c, 0).length.into()))),
    builtin("abbrev(inet) -> text", Immutable, |c| Ok(inet(c, 0).abbreviated().into())),
    builtin("abbrev(cidr) -> text", Immutable, |c| Ok(abbreviated_network(inet(c, 0)).into())),
    builtin("network(inet) -> cidr", Immutable, |c| Ok(inet(c, 0).network().value())),
    builtin("broadcast(inet) -> inet", Immutable, |c| {
        let it = inet(c, 0);
        Ok(Inet { address: it.address | it.bits_behind(it.length), ..it }.value())
    }),
    builtin("netmask(inet) -> inet", Immutable, |c| Ok(host_mask(inet(c, 0), u128::MAX))),
    builtin("hostmask(inet) -> inet", Immutable, |c| Ok(host_mask(inet(c, 0), 0))),
    builtin("set_masklen(inet, int4) -> inet", Immutable, |c| with_mask_length(c).map(Inet::value)),
    builtin("set_masklen(cidr, int4) -> cidr", Immutable, |c| Ok(with_mask_length(c)?.network().value())),
    builtin("inet_same_family(inet, inet) -> bool", Immutable, |c| Ok((inet(c, 0).is_v6 == inet(c, 1).is_v6).into())),
    builtin("inet_merge(inet, inet) -> cidr", Immutable, merge),
    builtin("network_sub(inet, inet) -> bool", Immutable, |c| Ok(contains(c, 1, 0, 1).into())),
    builtin("network_subeq(inet, inet) -> bool", Immutable, |c| Ok(contains(c, 1, 0, 0).into())),
    builtin("network_sup(inet, inet) -> bool", Immutable, |c| Ok(contains(c, 0, 1, 1).into())),
    builtin("network_supeq(inet, inet) -> bool", Immutable, |c| Ok(contains(c, 0, 1, 0).into())),
    builtin("network_overlap(inet, inet) -> bool", Immutable, |c| {
        Ok((contains(c, 0, 1, 0) || contains(c, 1, 0, 0)).into())
    }),
    builtin("inetnot(inet) -> inet", Immutable, |c| {
        let it = inet(c, 0);
        Ok(Inet { address: it.address ^ it.bits_behind(0), ..it }.value())
    }),
    builtin("inetand(inet, inet) -> inet", Immutable, |c| bitwise(c, "AND", |a, b| a & b)),
    builtin("inetor(inet, inet) -> inet", Immutable, |c| bitwise(c, "OR", |a, b| a | b)),
    builtin("inetpl(inet, int8) -> inet", Immutable, |c| add(inet(c, 0), c.int(1).into())),
    builtin("int8pl_inet(int8, inet) -> inet", Immutable, |c| add(inet(c, 1), c.int(0).into())),
    builtin("inetmi_int8(inet, int8) -> inet", Immutable, |c| add(inet(c, 0), -i128::from(c.int(1)))),
    builtin("inetmi(inet, inet) -> int8", Immutable, |c| {
        let (a, b) = same_family_arguments(c, "subtract")?;
        let distance = i128::try_from(a.address.abs_diff(b.address)).map_err(|_| out_of_range_error())?;
        i64::try_from(if a.address < b.address { -distance } else { distance })
            .map(Value::Int8)
            .map_err(|_| out_of_range_error())
    }),
];

fn inet(call: &Call<'_>, index: usize) -> Inet {
    Inet::of(call.arg(index))
}

/// A network without the parts of its address that are beyond its prefix length.
fn abbreviated_network(network: Inet) -> String {
    if network.is_v6 {
        let is_whole = |words: &&str| words.split(':').count() == usize::from(network.length.div_ceil(16).max(2));
        let host = network.host();
        return format!("{}/{}", host.strip_suffix("::").filter(is_whole).unwrap_or(&host), network.length);
    }
    let host = network.host();
    let bytes: Vec<&str> = host.split('.').take(usize::from(network.length.div_ceil(8).max(1))).collect();
    format!("{}/{}", bytes.join("."), network.length)
}

/// The host's bits as an address, after those in `flipped` were inverted.
fn host_mask(it: Inet, flipped: u128) -> Value {
    Inet { address: (it.bits_behind(it.length) ^ flipped) & it.bits_behind(0), length: it.width(), ..it }.value()
}

fn with_mask_length(call: &Call<'_>) -> Result<Inet> {
    let (it, wanted) = (inet(call, 0), call.int(1));
    let length = if wanted == -1 { Some(it.width()) } else { u8::try_from(wanted).ok() };
    let length = length.filter(|length| *length <= it.width());
    length
        .map(|length| Inet { length, ..it })
        .ok_or_else(|| invalid_argument_error(format!("invalid mask length: {wanted}")))
}

/// Whether one argument's network holds the other, whose length is at least `longer` bits more.
fn contains(call: &Call<'_>, outer: usize, inner: usize, longer: u8) -> bool {
    let (outer, inner) = (inet(call, outer), inet(call, inner));
    inner.length >= outer.length + longer && Inet { length: outer.length, ..inner }.network() == outer.network()
}

fn merge(call: &Call<'_>) -> Result<Value> {
    let (a, b) = same_family_arguments(call, "")
        .map_err(|_| invalid_argument_error("cannot merge addresses from different families".to_owned()))?;
    let common = ((a.address ^ b.address).leading_zeros() as u8).saturating_sub(128 - a.width());
    Ok(Inet { length: common.min(a.length).min(b.length), ..a }.network().value())
}

fn same_family_arguments(call: &Call<'_>, verb: &str) -> Result<(Inet, Inet)> {
    let (a, b) = (inet(call, 0), inet(call, 1));
    if a.is_v6 == b.is_v6 {
        Ok((a, b))
    } else {
        Err(invalid_argument_error(format!("cannot {verb} inet values of different sizes")))
    }
}

fn bitwise(call: &Call<'_>, verb: &str, combine: fn(u128, u128) -> u128) -> Result<Value> {
    let (a, b) = same_family_arguments(call, verb)?;
    Ok(Inet { address: combine(a.address, b.address), length: a.length.max(b.length), ..a }.value())
}

fn add(it: Inet, step: i128) -> Result<Value> {
    let address = it.address.checked_add_signed(step).filter(|address| *address <= it.bits_behind(0));
    Ok(Inet { address: address.ok_or_else(out_of_range_error)?, ..it }.value())
}

fn out_of_range_error() -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "result is out of range")
}

fn invalid_argument_error(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

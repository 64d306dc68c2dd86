//! `inet` and `cidr`: an address of IPv4 or IPv6 with the length of its network part.
//!
//! ```text
//!  stored   bytea: family (4 or 6), the network's address, the length, the whole address
//!  binary   family (2 or 3), the length, 1 if cidr, the bytes of an address, the address
//! ```

use super::{BaseCast, BaseType};
use crate::error::{Error, Result, SqlState};
use crate::io::binary::malformed_binary_error;
use crate::io::parse;
use crate::{CastKind, Type, TypeContext, Value, oid};
use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};

const INET_OID: u32 = 869;
const CIDR_OID: u32 = 650;

/// A host in a network.
pub static INET: BaseType = BaseType {
    oid: INET_OID,
    array_oid: 1_041,
    name: "inet",
    spelling: ("inet", ""),
    category: 'I',
    is_preferred: true,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| Inet::parse(text, false).map(Inet::value).ok_or_else(|| parse::invalid_input_error("inet", text)),
    write: |value, _, out| out.push_str(&Inet::of(value).abbreviated()),
    send: |value, out| Inet::of(value).send(false, out),
    receive: |bytes| Inet::receive(bytes).map(Inet::value).ok_or_else(malformed_binary_error),
    modifier: None,
    casts: CASTS,
};

/// A network: no bit is set beyond its prefix length.
pub static CIDR: BaseType = BaseType {
    oid: CIDR_OID,
    array_oid: 651,
    name: "cidr",
    spelling: ("cidr", ""),
    category: 'I',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: parse_cidr,
    write: |value, _, out| out.push_str(&Inet::of(value).to_string()),
    send: |value, out| Inet::of(value).send(true, out),
    receive: |bytes| {
        Inet::receive(bytes).filter(|it| it.network() == *it).map(Inet::value).ok_or_else(malformed_binary_error)
    },
    modifier: None,
    casts: CASTS,
};

const CASTS: &[BaseCast] = &[
    BaseCast { from: CIDR_OID, to: INET_OID, kind: CastKind::Implicit, convert: None },
    BaseCast {
        from: INET_OID,
        to: CIDR_OID,
        kind: CastKind::Assignment,
        convert: Some(|value, _, _| Ok(Inet::of(value).network().value())),
    },
    cast_to_text(oid::TEXT),
    cast_to_text(oid::VARCHAR),
    cast_to_text(oid::BPCHAR),
];

/// Unlike the text form, a cast shows the length of a single host too.
const fn cast_to_text(to: u32) -> BaseCast {
    let convert: super::CastFunction = |value, _, _| Ok(Inet::of(value).to_string().into());
    BaseCast { from: INET_OID, to, kind: CastKind::Assignment, convert: Some(convert) }
}

fn parse_cidr(text: &str, _: &TypeContext) -> Result<Value> {
    let network = Inet::parse(text, true).ok_or_else(|| parse::invalid_input_error("cidr", text))?;
    if network.network() != network {
        let error = Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid cidr value: \"{text}\""));
        return Err(error.with_detail("Value has bits set to right of mask."));
    }
    Ok(network.value())
}

/// A value of either type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Inet {
    pub is_v6: bool,
    /// In the lowest [`Inet::width`] bits.
    pub address: u128,
    /// Bits of the network part.
    pub length: u8,
}

impl Inet {
    /// Reads a stored value.
    pub fn of(value: &Value) -> Inet {
        let Value::Bytea(bytes) = value else { return Inet::default() };
        match (bytes.first(), bytes.get(bytes.len() / 2..)) {
            (Some(family), Some([length, address @ ..])) => {
                let inet = Inet { is_v6: *family == 6, address: address_from_bytes(address), length: *length };
                Inet { length: inet.length.min(inet.width()), ..inet }
            }
            _ => Inet::default(),
        }
    }

    /// The stored value.
    pub fn value(self) -> Value {
        let mut bytes = vec![self.family()];
        self.network().write_address(&mut bytes);
        bytes.push(self.length);
        self.write_address(&mut bytes);
        Value::Bytea(bytes.into())
    }

    /// 4 or 6.
    pub fn family(self) -> u8 {
        if self.is_v6 { 6 } else { 4 }
    }

    /// Bits of an address.
    pub fn width(self) -> u8 {
        if self.is_v6 { 128 } else { 32 }
    }

    /// The bits of an address after the first `length`.
    pub fn bits_behind(self, length: u8) -> u128 {
        u128::MAX.checked_shr(128 - u32::from(self.width().saturating_sub(length))).unwrap_or(0)
    }

    /// The value without its host part.
    pub fn network(self) -> Inet {
        Inet { address: self.address & !self.bits_behind(self.length), ..self }
    }

    /// The address alone, as text.
    pub fn host(self) -> String {
        let last = Ipv4Addr::from(self.address as u32);
        match (self.is_v6, self.address) {
            (false, _) => last.to_string(),
            (true, 0x1_0000..=0xffff_ffff) => format!("::{last}"),
            (true, address) => Ipv6Addr::from(address).to_string(),
        }
    }

    /// The text without the length if that is the whole address.
    pub fn abbreviated(self) -> String {
        if self.length == self.width() { self.host() } else { self.to_string() }
    }

    fn write_address(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.address.to_be_bytes()[usize::from(16 - self.width() / 8)..]);
    }

    fn parse(text: &str, is_cidr: bool) -> Option<Inet> {
        let (address, length) = match text.split_once('/') {
            Some((address, length)) => (address, Some(parse_octet(length)?)),
            None => (text, None),
        };
        let inet = match address.parse::<Ipv6Addr>() {
            Ok(address) => Inet { is_v6: true, address: address.into(), length: length.unwrap_or(128) },
            Err(_) => Inet::parse_v4(address, length, is_cidr)?,
        };
        (inet.length <= inet.width()).then_some(inet)
    }

    /// Trailing bytes may be left out: for an `inet` those beyond its prefix length, for a `cidr` any.
    fn parse_v4(address: &str, length: Option<u8>, is_cidr: bool) -> Option<Inet> {
        let (mut bytes, mut given) = ([0; 4], 0);
        for part in address.split('.') {
            *bytes.get_mut(usize::from(given))? = parse_octet(part)?;
            given += 1;
        }
        let of_class = match bytes[0] {
            ..128 => 8,
            128..192 => 16,
            192..224 => 24,
            224 if given == 1 => {
                return Some(Inet { is_v6: false, address: address_from_bytes(&bytes), length: length.unwrap_or(4) });
            }
            224..240 => 8,
            240.. => 32,
        };
        let length = length.unwrap_or(if is_cidr { (given * 8).max(of_class) } else { 32 });
        (is_cidr || length / 8 <= given).then(|| Inet { is_v6: false, address: address_from_bytes(&bytes), length })
    }

    fn send(self, is_cidr: bool, out: &mut Vec<u8>) {
        out.extend([2 + u8::from(self.is_v6), self.length, u8::from(is_cidr), self.width() / 8]);
        self.write_address(out);
    }

    fn receive(bytes: &[u8]) -> Option<Inet> {
        let ([family @ (2 | 3), length, _, count], address) = bytes.split_first_chunk()? else { return None };
        let inet = Inet { is_v6: *family == 3, address: address_from_bytes(address), length: *length };
        (*count == inet.width() / 8 && address.len() == usize::from(*count) && *length <= inet.width()).then_some(inet)
    }
}

impl fmt::Display for Inet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.host(), self.length)
    }
}

fn address_from_bytes(bytes: &[u8]) -> u128 {
    bytes.iter().fold(0, |number, byte| number << 8 | u128::from(*byte))
}

fn parse_octet(digits: &str) -> Option<u8> {
    digits.parse().ok().filter(|_| !digits.starts_with('+'))
}

//! Ranges of IP addresses.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

/// The addresses of one family that agree with `address` in the bits of `mask`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IpNetwork {
    pub(crate) address: IpAddr,
    pub(crate) mask: IpAddr,
}

impl IpNetwork {
    /// Reads an address and a mask such as `255.255.0.0`.
    pub(super) fn with_mask(address: &str, mask: &str) -> Result<IpNetwork, String> {
        let address = parse_address(address)?;
        let mask: IpAddr = mask.parse().map_err(|_| format!("invalid IP mask \"{mask}\""))?;
        if address.is_ipv4() != mask.is_ipv4() {
            return Err("IP address and mask do not match".to_owned());
        }
        Ok(IpNetwork { address, mask })
    }

    /// Whether the range has this address. An IPv4 client of an IPv6 socket counts as IPv4.
    pub fn contains(&self, address: IpAddr) -> bool {
        match (self.address, self.mask, address.to_canonical()) {
            (IpAddr::V4(own), IpAddr::V4(mask), IpAddr::V4(other)) => own & mask == other & mask,
            (IpAddr::V6(own), IpAddr::V6(mask), IpAddr::V6(other)) => own & mask == other & mask,
            _ => false,
        }
    }
}

impl FromStr for IpNetwork {
    type Err = String;

    /// Reads `ADDRESS/LENGTH`, or a single address.
    fn from_str(text: &str) -> Result<IpNetwork, String> {
        let (address, length) = text.split_once('/').unzip();
        let address = parse_address(address.unwrap_or(text))?;
        let width = if address.is_ipv4() { Ipv4Addr::BITS } else { Ipv6Addr::BITS };
        let length = length.map_or(Some(width), |length| length.parse().ok());
        let host_bits = length.and_then(|length| width.checked_sub(length));
        let host_bits = host_bits.ok_or_else(|| format!("invalid CIDR mask in address \"{text}\""))?;
        let mask = match address {
            IpAddr::V4(_) => Ipv4Addr::from_bits(u32::MAX.checked_shl(host_bits).unwrap_or(0)).into(),
            IpAddr::V6(_) => Ipv6Addr::from_bits(u128::MAX.checked_shl(host_bits).unwrap_or(0)).into(),
        };
        Ok(IpNetwork { address, mask })
    }
}

fn parse_address(text: &str) -> Result<IpAddr, String> {
    text.parse().map_err(|_| format!("invalid IP address \"{text}\""))
}

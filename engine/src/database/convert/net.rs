//! `inet` as the addresses of the standard library. Its values cross the edge of the engine as text.

use super::{Value, from_value, into_value};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

into_value! {
    IpAddr => Text, |address| address.to_string().into();
    Ipv4Addr => Text, |address| address.to_string().into();
    Ipv6Addr => Text, |address| address.to_string().into();
}

from_value! {
    IpAddr: Value::Text(text) => parse_host(&text, "/32").map(IpAddr::V4).or(parse_host(&text, "/128").map(IpAddr::V6));
    Ipv4Addr: Value::Text(text) => parse_host(&text, "/32");
    Ipv6Addr: Value::Text(text) => parse_host(&text, "/128");
}

/// Parses the address of a single host, which `cidr` writes with `full_mask`. Any other mask would be lost, so it
/// fails.
fn parse_host<T: std::str::FromStr>(text: &str, full_mask: &str) -> Option<T> {
    text.strip_suffix(full_mask).unwrap_or(text).parse().ok()
}

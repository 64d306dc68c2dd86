//! The name and the addresses that follow from `--advertise`.

use crate::exit::{ExitStatus, Failure};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::time::Duration;

/// The pause between two look-ups of the node's own name.
const DNS_RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The address that Debian and Ubuntu give a machine's own name in `/etc/hosts`.
const DEBIAN_HOSTNAME_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);
/// An address for documentation, to which only the default route leads.
const DEFAULT_ROUTE_PROBE_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 1);

/// The listening address of a node that advertises one: all interfaces of that family, unless `given` names an
/// interface.
pub(super) fn listen_address(given: SocketAddr, advertised: SocketAddr) -> SocketAddr {
    let ip = match advertised.ip() {
        _ if !given.ip().is_loopback() && given.ip() != Ipv4Addr::UNSPECIFIED => given.ip(),
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(ip) if ip.is_loopback() => ip.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    SocketAddr::new(ip, given.port())
}

/// The host name of this machine; empty if it is unknown.
pub(super) fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default().trim().to_owned()
}

/// The host of `HOST[:PORT]`.
pub(super) fn host_of(text: &str) -> &str {
    let bare = text.trim_matches(['[', ']']);
    if bare.parse::<IpAddr>().is_ok() {
        return bare;
    }
    text.rsplit_once(':').map_or(text, |(host, _)| host.trim_matches(['[', ']']))
}

pub(super) fn resolve(text: &str, port: u16) -> Result<SocketAddr, Failure> {
    let found = match text.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) => Some(SocketAddr::new(ip, port)),
        Err(_) => {
            let place = if text.contains(':') { text.to_owned() } else { format!("{text}:{port}") };
            place.to_socket_addrs().ok().and_then(|mut all| all.next())
        }
    };
    found.ok_or_else(|| Failure::new(ExitStatus::Usage, format!("--advertise {text}: no such host or address")))
}

/// The address to announce for `text`, which has led to `found`. In the place of [`DEBIAN_HOSTNAME_ADDRESS`] it is that of the interface
/// in `given`, or of the one that leads to the `members`, or of the one with the default route.
pub(super) fn address_to_announce(text: &str, found: SocketAddr, given: SocketAddr, members: &[String]) -> SocketAddr {
    if found.ip() != DEBIAN_HOSTNAME_ADDRESS || host_of(text).parse::<IpAddr>().is_ok() {
        return found;
    }
    let members = members.iter().filter_map(|member| resolve(member.trim(), DEFAULT_ROUTE_PROBE_ADDRESS.port()).ok());
    let sources = members.chain([DEFAULT_ROUTE_PROBE_ADDRESS]).filter_map(source_address_for);
    let Some(ip) = [given.ip()].into_iter().chain(sources).find(|ip| !ip.is_loopback() && !ip.is_unspecified()) else {
        tracing::warn!(
            "{text} leads to {DEBIAN_HOSTNAME_ADDRESS} here, which other machines cannot reach; correct /etc/hosts"
        );
        return found;
    };
    SocketAddr::new(ip, found.port())
}

/// The IPv4 address from which this machine would send to `target`. Nothing is sent.
fn source_address_for(target: SocketAddr) -> Option<IpAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect(target).and_then(|()| socket.local_addr()).ok().map(|own| own.ip())
}

/// Waits until the advertised name has an address. An orchestrator may publish it only after the process has started.
pub(super) async fn resolve_with_retries(text: &str, port: u16) -> SocketAddr {
    let mut has_told = false;
    loop {
        let name = text.to_owned();
        if let Ok(Ok(address)) = tokio::task::spawn_blocking(move || resolve(&name, port)).await {
            return address;
        }
        if !std::mem::replace(&mut has_told, true) {
            tracing::warn!("this node waits until its own name, {text}, can be looked up");
        }
        tokio::time::sleep(DNS_RETRY_PAUSE).await;
    }
}

/// The advertised `HOST:PORT` of a node that listens on `bound`, unless the host is given by its address.
pub(super) fn name(text: &str, bound: u16) -> Option<String> {
    let host = Some(host_of(text)).filter(|host| host.parse::<IpAddr>().is_err())?;
    let given = text.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    let port = given.into_iter().chain([bound]).find(|port| *port != 0)?;
    Some(format!("{host}:{port}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advertised_hosts_take_the_port_of_the_node() {
        assert_eq!(resolve("10.0.0.1", 7433).unwrap().to_string(), "10.0.0.1:7433");
        assert_eq!(resolve("10.0.0.1:9", 7433).unwrap().to_string(), "10.0.0.1:9");
        assert_eq!(resolve("no such host", 7433).unwrap_err().exit, ExitStatus::Usage);
    }

    #[test]
    fn only_a_name_that_leads_to_debians_own_address_is_announced_at_another() {
        for (text, found, expected) in [
            ("db1", "127.0.1.1:9", "10.0.0.2:9"),
            ("db1", "10.0.0.1:9", "10.0.0.1:9"),
            ("localhost", "127.0.0.1:9", "127.0.0.1:9"),
            ("127.0.1.1:9", "127.0.1.1:9", "127.0.1.1:9"),
        ] {
            let given = "10.0.0.2:1".parse().unwrap();
            assert_eq!(address_to_announce(text, found.parse().unwrap(), given, &[]).to_string(), expected);
        }
    }

    #[test]
    fn a_node_listens_in_the_family_that_it_advertises() {
        for (given, advertised, expected) in [
            ("127.0.0.1:1", "10.0.0.1", "0.0.0.0:1"),
            ("127.0.0.1:1", "2001:db8::1", "[::]:1"),
            ("0.0.0.0:1", "[2001:db8::1]", "[::]:1"),
            ("127.0.0.1:1", "[::1]:2", "[::1]:1"),
            ("[::]:1", "10.0.0.1", "[::]:1"),
            ("10.0.0.2:1", "10.0.0.1", "10.0.0.2:1"),
        ] {
            assert_eq!(listen_address(given.parse().unwrap(), resolve(advertised, 1).unwrap()).to_string(), expected);
        }
    }
}

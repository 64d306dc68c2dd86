//! The header of the PROXY protocol, version 2, in which a load balancer names the address of its client.
//!
//! ```text
//!  12 bytes signature   u8 version and command   u8 family and transport   u16 length of the rest
//!  source address   destination address   u16 source port   u16 destination port   extensions, which are skipped
//! ```
//! The header has a port of its own, where it is required. If it were optional, a client could forge one through a
//! balancer that sends none.
//!
//! Invariant: no byte after the header is read, and no length in it decides an allocation.

use crate::error::{Error, SqlState};
use crate::server::disconnect::{ConnectionResult, Disconnect};
use std::net::{IpAddr, SocketAddr};
use tokio::io::{AsyncRead, AsyncReadExt};

const SIGNATURE: &[u8; 12] = b"\r\n\r\n\0\r\nQUIT\n";
/// Version 2: the balancer speaks for itself, as in a health check.
const LOCAL_COMMAND: u8 = 0x20;
/// Version 2: the balancer speaks for a client.
const PROXY_COMMAND: u8 = 0x21;
const TCP_OVER_IPV4: u8 = 0x11;
const TCP_OVER_IPV6: u8 = 0x21;

/// Reads the header, and returns the client's end of its connection; `None` if the balancer speaks for itself.
pub(super) async fn read_proxy_header(socket: &mut (impl AsyncRead + Unpin)) -> ConnectionResult<Option<SocketAddr>> {
    // A PostgreSQL client sends only eight bytes before it waits, so the signature is checked in two parts.
    for expected in SIGNATURE.as_chunks::<6>().0 {
        if read_array(socket).await? != *expected {
            return Err(invalid_header("this port needs a header of the PROXY protocol, version 2"));
        }
    }
    let [command, family, length @ ..] = read_array::<4>(socket).await?;
    let length = u16::from_be_bytes(length);

    let mut rest = socket.take(length.into());
    let client = match (command, family, length) {
        (LOCAL_COMMAND, _, _) => None,
        (PROXY_COMMAND, TCP_OVER_IPV4, 12..) => Some(read_source::<4>(&mut rest).await?),
        (PROXY_COMMAND, TCP_OVER_IPV6, 36..) => Some(read_source::<16>(&mut rest).await?),
        _ => return Err(invalid_header("the PROXY header names no client of TCP over IPv4 or IPv6")),
    };
    if rest.limit() > 0 {
        tokio::io::copy(&mut rest, &mut tokio::io::sink()).await?;
    }
    Ok(client)
}

/// Reads both addresses and ports, and returns those of the source.
async fn read_source<const N: usize>(header: &mut (impl AsyncRead + Unpin)) -> ConnectionResult<SocketAddr>
where
    IpAddr: From<[u8; N]>,
{
    let source = IpAddr::from(read_array::<N>(header).await?);
    let _destination = read_array::<N>(header).await?;
    let [high, low, _, _] = read_array(header).await?;
    Ok(SocketAddr::new(source.to_canonical(), u16::from_be_bytes([high, low])))
}

async fn read_array<const N: usize>(socket: &mut (impl AsyncRead + Unpin)) -> ConnectionResult<[u8; N]> {
    let mut bytes = [0; N];
    socket.read_exact(&mut bytes).await?;
    Ok(bytes)
}

/// The refusal has the code of a login, so that the audit log shows its message.
fn invalid_header(message: &'static str) -> Disconnect {
    let hint = "Connect through the load balancer. In HAProxy, give each server the option send-proxy-v2.";
    Disconnect::Fatal(Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message).with_hint(hint))
}

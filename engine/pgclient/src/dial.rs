//! The source of connections, which the simulator replaces.

use async_trait::async_trait;
use socket2::{SockRef, TcpKeepalive};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

/// The silence after which the kernel asks whether the server's machine is still there.
const TCP_KEEPALIVE_IDLE: Duration = Duration::from_secs(30);

/// Bytes in both directions.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> ByteStream for T {}

/// Opens connections.
#[async_trait]
pub trait SocketDialer: Send + Sync {
    /// A connection to `host`, which is a name or an address.
    async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn ByteStream>>;
}

/// Opens sockets of the operating system.
#[derive(Clone, Copy, Debug, Default)]
pub struct TcpDialer;

#[async_trait]
impl SocketDialer for TcpDialer {
    async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn ByteStream>> {
        let socket = TcpStream::connect((host, port)).await?;
        let keepalive = TcpKeepalive::new().with_time(TCP_KEEPALIVE_IDLE).with_interval(TCP_KEEPALIVE_IDLE / 3);
        // Statements are small and wait for each other.
        if let Err(error) = socket.set_nodelay(true).and(SockRef::from(&socket).set_tcp_keepalive(&keepalive)) {
            tracing::debug!(%error, "an option of the socket is not set");
        }
        Ok(Box::new(socket))
    }
}

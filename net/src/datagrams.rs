//! Counts the datagrams of a node's socket. QUIC's own statistics end with each connection.

use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};
use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};

/// The datagrams of a socket since it was opened.
#[derive(Debug, Default)]
pub struct DatagramCounts {
    sent: AtomicU64,
    received: AtomicU64,
}

impl DatagramCounts {
    /// The number that the system has taken for sending.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    /// The number that has arrived, from peers and strangers alike.
    #[must_use]
    pub fn received(&self) -> u64 {
        self.received.load(Ordering::Relaxed)
    }
}

/// A socket that counts. One system call may carry several datagrams of equal length.
#[derive(Debug)]
pub(crate) struct CountedSocket {
    pub(crate) socket: Arc<dyn AsyncUdpSocket>,
    pub(crate) datagrams: Arc<DatagramCounts>,
}

impl AsyncUdpSocket for CountedSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.socket.clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.socket.try_send(transmit)?;
        let count = transmit.segment_size.map_or(1, |size| transmit.contents.len().div_ceil(size.max(1)));
        self.datagrams.sent.fetch_add(count as u64, Ordering::Relaxed);
        Ok(())
    }

    fn poll_recv(
        &self,
        task: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let filled = ready!(self.socket.poll_recv(task, buffers, meta))?;
        let count: usize = meta.iter().take(filled).map(|meta| meta.len.div_ceil(meta.stride.max(1))).sum();
        self.datagrams.received.fetch_add(count as u64, Ordering::Relaxed);
        Poll::Ready(Ok(filled))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.socket.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.socket.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.socket.may_fragment()
    }
}

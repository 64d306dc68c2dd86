//! Distance between the nodes of this process: a relay that delays their packets.
//!
//! The others know a node by its front, a socket of the relay. A packet that arrives at a front goes to the node behind it, later, and
//! from the front of its sender. Packets of anything but these nodes are dropped.

use std::collections::btree_map::{BTreeMap, Entry};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

/// The packets that a link holds; further ones are lost, as in a router.
const MAX_QUEUED_PACKETS: usize = 8_192;
/// Timers end at the next millisecond, on average this much too late.
const MEAN_TIMER_OVERSHOOT: Duration = Duration::from_micros(500);

/// Where the nodes are, each by its position from 0.
pub trait NodeGeography: Send + Sync {
    /// The value of a node's `--locality`.
    fn locality(&self, node: usize) -> String;

    fn round_trip(&self, one: usize, other: usize) -> Duration;
}

/// The address on which a node has to listen, and its front.
type RelayEndpoint = (SocketAddr, Arc<UdpSocket>);

/// The relay of one cluster. It stops when it is dropped.
pub struct DelayRelay {
    pub geography: Arc<dyn NodeGeography>,
    /// Held for a copy.
    ends: Arc<Mutex<Vec<RelayEndpoint>>>,
    stop: CancellationToken,
}

impl DelayRelay {
    pub fn new(geography: Arc<dyn NodeGeography>) -> DelayRelay {
        DelayRelay { geography, ends: Arc::default(), stop: CancellationToken::new() }
    }

    /// The address on which the node at position `at` listens, and the one that it advertises. Positions are asked for in order.
    pub fn allocate_addresses(&self, at: usize) -> io::Result<(SocketAddr, SocketAddr)> {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        if at == ends.len() {
            let bind = || std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0));
            let (front, behind) = (bind()?, bind()?.local_addr()?);
            front.set_nonblocking(true)?;
            let end = (behind, Arc::new(UdpSocket::from_std(front)?));
            ends.push(end.clone());
            tokio::spawn(self.stop.clone().run_until_cancelled_owned(receive(
                at,
                end,
                self.ends.clone(),
                self.geography.clone(),
            )));
        }
        let (behind, front) = ends.get(at).ok_or(io::ErrorKind::NotFound)?;
        Ok((*behind, front.local_addr()?))
    }
}

impl Drop for DelayRelay {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

/// Passes the packets for the node at position `at` to the links from their senders.
async fn receive(
    at: usize,
    (behind, front): RelayEndpoint,
    ends: Arc<Mutex<Vec<RelayEndpoint>>>,
    geography: Arc<dyn NodeGeography>,
) {
    let (mut packet, mut links) = (vec![0; 1 << 16], BTreeMap::new());
    loop {
        // An error concerns an earlier packet, to a node that is down.
        let Ok((length, source)) = front.recv_from(&mut packet).await else { continue };
        let (link, delay) = match links.entry(source) {
            Entry::Occupied(link) => link.into_mut(),
            Entry::Vacant(place) => {
                let ends = ends.lock().unwrap_or_else(PoisonError::into_inner);
                let Some(from) = ends.iter().position(|(address, _)| *address == source) else { continue };
                let (link, packets) = mpsc::channel(MAX_QUEUED_PACKETS);
                tokio::spawn(deliver(packets, ends[from].1.clone(), behind));
                place.insert((link, (geography.round_trip(from, at) / 2).saturating_sub(MEAN_TIMER_OVERSHOOT)))
            }
        };
        drop(link.try_send((Instant::now() + *delay, packet[..length].to_vec())));
    }
}

async fn deliver(mut packets: mpsc::Receiver<(Instant, Vec<u8>)>, from: Arc<UdpSocket>, to: SocketAddr) {
    while let Some((due, packet)) = packets.recv().await {
        if due > Instant::now() + MEAN_TIMER_OVERSHOOT {
            sleep_until(due).await;
        }
        drop(from.send_to(&packet, to).await);
    }
}

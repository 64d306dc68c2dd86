//! The lasting properties of links: distance, loss of packets and bandwidth.

use super::network::Network;
use quorate_net::Priority;
use quorate_net::runtime::Instant;
use rand::RngExt;
use rand::rngs::StdRng;
use std::time::Duration;

const PACKET_BYTES: usize = 1_200;
/// More nodes than any run has, with those that join.
const NODES: u64 = 24;

/// The way between two nodes. The default is a local network.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NetworkPath {
    /// The round trip, beyond that of a local network.
    pub round_trip: Duration,
    /// The share of packets that are lost. The transport sends them again a round trip later.
    pub loss: f64,
    /// Bytes per second in each direction; `None` for no limit.
    pub bandwidth: Option<u64>,
}

impl NetworkPath {
    /// A clean and wide path of so many milliseconds there and back.
    #[must_use]
    pub fn of(millis: u64) -> NetworkPath {
        NetworkPath { round_trip: Duration::from_millis(millis), ..NetworkPath::default() }
    }
}

/// One direction of a path, with its queue.
#[derive(Debug, Default)]
pub(super) struct LinkQueue {
    pub path: NetworkPath,
    /// For each priority, the time at which a further message could begin to leave.
    free: [Option<Instant>; 3],
}

impl LinkQueue {
    /// The time until a message that is sent now has arrived. It delays later messages of its own and of lower priority, but not
    /// those that are already queued.
    pub fn carry(&mut self, bytes: usize, priority: Priority, rng: &mut StdRng) -> Duration {
        let (NetworkPath { round_trip, loss, bandwidth }, now) = (self.path, Instant::now());
        let mut time = round_trip / 2;
        if let Some(bandwidth) = bandwidth {
            let sending = Duration::from_secs_f64(bytes as f64 / bandwidth as f64);
            for free in &mut self.free[priority as usize..] {
                *free = Some(free.map_or(now, |free| free.max(now)) + sending);
            }
            time += self.free[priority as usize].map_or(Duration::ZERO, |left| left - now);
        }
        let packets = bytes.div_ceil(PACKET_BYTES).max(1) as f64;
        if loss > 0.0 && rng.random_bool(1.0 - (1.0 - loss).powf(packets)) {
            time += round_trip;
        }
        time
    }
}

/// Spreads the nodes over one to four regions, whose paths differ in every respect.
pub(super) fn scatter(network: &Network, rng: &mut StdRng) {
    let regions = rng.random_range(1..=4);
    let region: Vec<usize> = (0..NODES).map(|_| rng.random_range(0..regions)).collect();
    let path = |_| NetworkPath {
        loss: if rng.random_bool(0.3) { 0.01 } else { 0.0 },
        bandwidth: rng.random_bool(0.3).then(|| rng.random_range(1 << 20..10 << 20)),
        ..NetworkPath::of(rng.random_range(3..100))
    };
    let paths: Vec<NetworkPath> = (0..regions * regions).map(path).collect();
    for (one, here) in (1..).zip(&region) {
        for (other, there) in (1..one).zip(&region) {
            let path =
                if here == there { NetworkPath::default() } else { paths[here.min(there) * regions + here.max(there)] };
            network.lay(one, other, path);
        }
    }
}

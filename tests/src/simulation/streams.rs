//! Connections that nodes open to the SQL port of others, as a subscription does. The host `n3` is node 3.
//!
//! Bytes arrive in order, late, and not while their link is cut. The first connections of a world with faults may break
//! after any byte. An end learns that the other is gone either at once, or much later, as after a power failure.

use super::network::Network;
use super::trace::Trace;
use parking_lot::Mutex;
use quorate::node::Node;
use quorate_net::runtime::Runtime;
use quorate_pgclient::{ByteStream, SocketDialer};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf};

/// The bytes that wait at each end. Few, so that a slow reader holds its writer up.
const WINDOW_BYTES: usize = 4 << 10;
/// The number of connections that may break by themselves.
const FRAGILE_CONNECTIONS: u64 = 10;
/// The longest time for which an end does not notice that the other is gone.
const MAX_DETECTION_DELAY: Duration = Duration::from_secs(20);

/// The SQL ports of a world.
pub(super) struct SqlPorts {
    network: Network,
    trace: Trace,
    has_faults: bool,
    state: Mutex<State>,
}

struct State {
    rng: StdRng,
    listening: BTreeMap<u64, (Node, Runtime)>,
    opened: u64,
}

/// The way out of one node.
struct Dialer {
    streams: Arc<SqlPorts>,
    from: u64,
}

impl SqlPorts {
    pub(super) fn new(seed: u64, network: Network, trace: Trace, has_faults: bool) -> Arc<SqlPorts> {
        let state = State { rng: StdRng::seed_from_u64(seed), listening: BTreeMap::new(), opened: 0 };
        Arc::new(SqlPorts { network, trace, has_faults, state: Mutex::new(state) })
    }

    /// Opens the port of a node that has started, and returns the means by which it reaches the others.
    pub(super) fn attach(self: &Arc<Self>, id: u64, node: Node, runtime: Runtime) -> Arc<dyn SocketDialer> {
        self.state.lock().listening.insert(id, (node, runtime));
        Arc::new(Dialer { streams: self.clone(), from: id })
    }

    /// Closes the port of a node that has died.
    pub(super) fn detach(&self, id: u64) {
        self.state.lock().listening.remove(&id);
    }

    /// Carries bytes in one direction, until an end is gone or `left` bytes have passed.
    async fn carry(
        &self,
        (from, to): (u64, u64),
        (read, write): (&mut ReadHalf<DuplexStream>, &mut WriteHalf<DuplexStream>),
        mut left: usize,
    ) -> io::Result<()> {
        let mut buffer = vec![0; WINDOW_BYTES];
        loop {
            let count = read.read(&mut buffer[..left.min(WINDOW_BYTES)]).await?;
            if count == 0 {
                return Ok(());
            }
            left -= count;
            let delay = Duration::from_micros(self.state.lock().rng.random_range(200..1_200));
            tokio::time::sleep(delay + self.network.weather(from, to).slow).await;
            while self.network.weather(from, to).cut {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
            self.trace.event("bytes", [from, to], &buffer[..count], || {
                format!("n{from} -> n{to}  stream   {}", buffer[..count].escape_ascii())
            });
            write.write_all(&buffer[..count]).await?;
        }
    }
}

#[async_trait::async_trait]
impl SocketDialer for Dialer {
    async fn dial(&self, host: &str, _port: u16) -> io::Result<Box<dyn ByteStream>> {
        let (streams, from) = (self.streams.clone(), self.from);
        let to: u64 = host.strip_prefix('n').and_then(|id| id.parse().ok()).ok_or(io::ErrorKind::NotFound)?;
        let State { rng, listening, opened } = &mut *self.streams.state.lock();
        let (node, runtime) = listening.get(&to).ok_or(io::ErrorKind::ConnectionRefused)?;
        *opened += 1;
        let breaks = streams.has_faults && *opened <= FRAGILE_CONNECTIONS && rng.random_bool(0.5);
        // Of all magnitudes, so that it breaks in the login, in a copy, and far into a stream.
        let magnitude = rng.random_range(8..17);
        let bytes = if breaks { rng.random_range(0..1 << magnitude) } else { usize::MAX };
        let unnoticed = MAX_DETECTION_DELAY.mul_f64(if rng.random_bool(0.25) { rng.random() } else { 0.0 });
        let ((client, near), (server, far)) = (tokio::io::duplex(WINDOW_BYTES), tokio::io::duplex(WINDOW_BYTES));
        drop(runtime.spawn(quorate::server::serve_simulated(node.gateway(), Box::new(server))));
        // The wire belongs to no process, so it outlives both ends.
        tokio::spawn(async move {
            let (mut near, mut far) = (tokio::io::split(near), tokio::io::split(far));
            let ended = tokio::select! {
                biased;
                ended = streams.carry((to, from), (&mut far.0, &mut near.1), bytes) => ended,
                ended = streams.carry((from, to), (&mut near.0, &mut far.1), usize::MAX) => ended,
            };
            streams
                .trace
                .note(|| format!("the stream of n{from} to n{to} ends ({ended:?}), unnoticed for {unnoticed:?}"));
            tokio::time::sleep(unnoticed).await;
        });
        Ok(Box::new(client))
    }
}

//! Connections that others open: nodes of the cluster, and with the joining protocol those that want to become one.
//!
//! ```text
//!   packet ─► TLS ─► protocol? ─ quorate-join/1 ─► join::serve     (no certificate needed)
//!                        ├────── quorate-secret/1 ─► Reception   (likewise)
//!                        └────── quorate/1 ─► certificate? ─► lanes and HELLO ─► Link
//! ```

use std::sync::Arc;
use std::time::Duration;

use quinn::crypto::rustls::HandshakeData;
use quinn::{Connecting, Connection, ConnectionError, Incoming};

use super::core::TransportCore;
use super::lane::{LaneHello, LaneStream, read_hello, write_hello};
use super::link::{CloseCode, Link, LinkPeer};
use crate::endpoint::is_certificate_error;
use crate::frame::MAX_FRAME_BYTES;
use crate::identity::cluster_from_dns_name;
use crate::join::{self, JOIN_PROTOCOL};
use crate::secret::SECRET_PROTOCOL;
use crate::stream::{FrameReader, StreamError};
use crate::transport::{ProtocolVersions, TrafficClass};

/// For the handshake, and again for the lanes.
const HANDSHAKE_STEP_TIMEOUT: Duration = Duration::from_secs(5);

/// Accepts connections until the transport closes.
pub(super) async fn run(core: Arc<TransportCore>) {
    let Some(endpoint) = core.endpoint() else { return };
    while let Some(Some(incoming)) = core.closed.run_until_cancelled(endpoint.accept()).await {
        core.spawn(core.until_closed(admit(core.clone(), incoming)));
    }
}

async fn admit(core: Arc<TransportCore>, incoming: Incoming) {
    let address = incoming.remote_address();
    let mut is_stranger = false;
    let outcome = match incoming.accept() {
        Ok(connecting) => {
            core.runtime.timeout(HANDSHAKE_STEP_TIMEOUT, complete_handshake(&core, connecting, &mut is_stranger)).await
        }
        Err(error) => Some(Err(error)),
    };
    match outcome {
        Some(Ok(connection)) if protocol_of(&connection) == JOIN_PROTOCOL => admit_joiner(&core, connection).await,
        Some(Ok(connection)) if protocol_of(&connection) == SECRET_PROTOCOL => {
            admit_secret_caller(&core, connection).await
        }
        Some(Ok(connection)) => admit_node(&core, connection).await,
        // Members of another cluster dial every second, and the handler warns of them once.
        Some(Err(error)) if is_certificate_error(&error) && !is_stranger => {
            tracing::warn!(%address, %error, "refused a connection: the certificates do not match");
        }
        Some(Err(error)) => tracing::debug!(%address, %error, "a handshake failed"),
        None => tracing::debug!(%address, "a handshake took too long"),
    }
}

/// Runs the handshake. A dialler names the node that it expects before it sees a certificate; a name in another cluster
/// is reported to the handler.
async fn complete_handshake(
    core: &TransportCore,
    mut connecting: Connecting,
    is_stranger: &mut bool,
) -> Result<Connection, ConnectionError> {
    let address = connecting.remote_address();
    let wanted = connecting.handshake_data().await?.downcast::<HandshakeData>().ok();
    let cluster = wanted.and_then(|wanted| cluster_from_dns_name(wanted.server_name.as_deref()?));
    *is_stranger = cluster.is_some_and(|cluster| cluster != core.identity.cluster());
    if *is_stranger {
        core.handler.on_other_cluster(address);
    }
    connecting.await
}

fn protocol_of(connection: &Connection) -> Vec<u8> {
    let data = connection.handshake_data().and_then(|data| data.downcast::<HandshakeData>().ok());
    data.and_then(|data| data.protocol).unwrap_or_default()
}

async fn admit_joiner(core: &TransportCore, connection: Connection) {
    let Some(handler) = &core.join_handler else {
        return connection.close((CloseCode::Identity as u32).into(), b"this node admits no new nodes");
    };
    match core.join_slots.try_acquire() {
        Ok(_slot) => join::serve(connection, handler.as_ref(), &core.runtime).await,
        Err(_) => connection.close((CloseCode::Shut as u32).into(), b"too many nodes join at this moment"),
    }
}

async fn admit_secret_caller(core: &TransportCore, connection: Connection) {
    let Some(reception) = core.join_handler.as_ref().and_then(|handler| handler.reception()) else {
        return connection.close((CloseCode::Identity as u32).into(), b"it is starting, or has no secret");
    };
    match core.join_slots.try_acquire() {
        Ok(_slot) => reception.serve(connection, &core.runtime).await,
        Err(_) => connection.close((CloseCode::Shut as u32).into(), b"too many nodes join at this moment"),
    }
}

async fn admit_node(core: &Arc<TransportCore>, connection: Connection) {
    let address = connection.remote_address();
    let welcome = core.runtime.timeout(HANDSHAKE_STEP_TIMEOUT, accept_node_link(core, &connection)).await;
    match welcome.unwrap_or(Err(ConnectionRefusal::Silent)) {
        Ok((link, raft, request)) => core.install_link(&link, raft, request),
        Err(ConnectionRefusal::Reason(code, reason)) => {
            tracing::warn!(%address, %reason, "refused a connection");
            connection.close((code as u32).into(), reason.as_bytes());
        }
        Err(ConnectionRefusal::Silent) => {
            tracing::debug!(%address, "a connection ended before it was used");
            connection.close((CloseCode::Shut as u32).into(), b"too slow");
        }
    }
}

enum ConnectionRefusal {
    /// The other end is told why.
    Reason(CloseCode, String),
    /// The other end is gone, or waits too long.
    Silent,
}

impl From<StreamError> for ConnectionRefusal {
    fn from(error: StreamError) -> Self {
        match error {
            StreamError::Gone(_) | StreamError::Ended => ConnectionRefusal::Silent,
            StreamError::Epoch { ours, theirs } if theirs < ours => {
                ConnectionRefusal::Reason(CloseCode::Superseded, error.to_string())
            }
            error => ConnectionRefusal::Reason(CloseCode::Protocol, error.to_string()),
        }
    }
}

impl From<ConnectionError> for ConnectionRefusal {
    fn from(_: ConnectionError) -> Self {
        ConnectionRefusal::Silent
    }
}

async fn accept_node_link(
    core: &TransportCore,
    connection: &Connection,
) -> Result<(Arc<Link>, LaneStream, LaneStream), ConnectionRefusal> {
    let peer =
        core.authenticated_peer(connection).map_err(|reason| ConnectionRefusal::Reason(CloseCode::Identity, reason))?;
    let versions = core.handler.versions();
    // Check the epoch first: a node that missed a recovery has been removed too, and must learn that it has to stop.
    let (mut raft, incarnation) = accept_lane(connection, TrafficClass::Raft, versions).await?;
    if let Some(reason) = core.handler.refusal(peer) {
        return Err(ConnectionRefusal::Reason(CloseCode::Removed, reason));
    }
    let (request, _) = accept_lane(connection, TrafficClass::Request, versions).await?;
    let hello = LaneHello::new(TrafficClass::Raft, core.incarnation);
    write_hello(&mut raft.send, hello, versions).await.map_err(|_| ConnectionRefusal::Silent)?;
    let link = Link::new(LinkPeer { peer, dialler: peer, incarnation }, connection.clone());
    Ok((link, raft, request))
}

/// Takes the next stream, which must be the lane of `class`: streams arrive in the order in which they were opened.
async fn accept_lane(
    connection: &Connection,
    class: TrafficClass,
    versions: ProtocolVersions,
) -> Result<(LaneStream, u64), ConnectionRefusal> {
    let (send, recv) = connection.accept_bi().await?;
    let mut reader = FrameReader::new(recv, MAX_FRAME_BYTES);
    let hello = read_hello(&mut reader, versions).await?;
    if hello.class != class as u8 {
        let reason = format!("a lane of class {} where {class:?} was expected", hello.class);
        return Err(ConnectionRefusal::Reason(CloseCode::Protocol, reason));
    }
    Ok((LaneStream { send, reader }, hello.incarnation))
}

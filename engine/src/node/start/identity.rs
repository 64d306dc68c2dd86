//! Gets a node its certificate: from its own new cluster, or by joining one.

use super::storage::{CachedClusterInfo, NodeMetadataStore};
use crate::error::{Error, Result, SqlState};
use crate::node::membership::records::NodeRecord;
use crate::node::membership::version::StoredVersion;
use crate::node::membership::{self, Membership};
use crate::node::options::Network;
use quorate_net::identity::{ClusterAuthority, ClusterId, Identity, NodeKey};
use quorate_net::join::{self, JoinError};
use quorate_net::runtime::Runtime;
use quorate_net::token::JoinToken;
use quorate_storage::NodeId;
use std::net::SocketAddr;

/// Joins the token's cluster with a release that knows this version of clusters, and stores the reply: its node id, its
/// identity, the members. The token is used up afterwards.
pub(in crate::node) async fn join(
    token: &JoinToken,
    network: &Network,
    place: &NodeMetadataStore,
    known: u16,
    runtime: &Runtime,
) -> Result<(NodeId, CachedClusterInfo)> {
    let advertise = addresses_to_join(network, &token.addresses)?;
    let key = NodeKey::generate().map_err(membership::identity_error)?;
    let csr = key.csr_der().map_err(membership::identity_error)?;
    let (reply, required) = join::request_join(token, csr, advertise, known, runtime).await.map_err(join_error)?;
    let identity = Identity::from_pem(&reply.certificate_pem, &key.pem(), &reply.ca_pem);
    let identity = identity.map_err(membership::identity_error)?;
    tracing::info!(node = reply.node, cluster = reply.cluster_name, "joined the cluster");
    let cluster =
        CachedClusterInfo { name: Some(reply.cluster_name), listened: Some(network.listen), members: reply.members };
    // Record the version first: from now on the others send data that only releases with this version understand.
    place.set_stored_version(&StoredVersion::for_joiner(required))?;
    // Record the members before the identity: once that is stored the node has joined, and must find the others.
    place.set_cluster_info(&cluster)?;
    place.set_identity(&identity)?;
    place.set_node(NodeId(reply.node))?;
    Ok((NodeId(reply.node), cluster))
}

/// The addresses that a joining node announces, if the `members` can reach it there.
pub(in crate::node) fn addresses_to_join(network: &Network, members: &[String]) -> Result<Vec<SocketAddr>> {
    let advertise = announced_addresses(network, network.listen);
    if advertise.iter().any(|address| address.port() == 0) {
        return Err(Error::new(SqlState::CONFIG_FILE_ERROR, "a joining node needs a fixed node address"));
    }
    let is_near = |address: &SocketAddr| address.ip().is_loopback() || address.ip().is_unspecified();
    let far = members.iter().any(|text| text.parse().is_ok_and(|address| !is_near(&address)));
    if far && advertise.iter().all(is_near) {
        let message = format!("the other nodes cannot reach this one at {}", advertise[0]);
        let hint = "Say where they can: start it with --advertise HOST.";
        return Err(Error::new(SqlState::CONFIG_FILE_ERROR, message).with_hint(hint));
    }
    Ok(advertise)
}

/// Creates the identity of a cluster's only node, and the authority if there is none yet. Stores the cluster's name in
/// `known`.
pub(in crate::node) async fn create_founder_identity(
    node: NodeId,
    network: &Network,
    place: &NodeMetadataStore,
    members: &Membership,
    runtime: &Runtime,
    known: &mut CachedClusterInfo,
) -> Result<Identity> {
    let (identity, name) = match members.cluster_record().await? {
        Some(cluster) => {
            let id = ClusterId(cluster.cluster);
            let authority = ClusterAuthority::from_pem(id, &cluster.ca_certificate_pem, &cluster.ca_key_pem);
            let issued = authority.and_then(|authority| authority.issue(node.0, runtime.wall_clock_micros()));
            (issued.map_err(membership::identity_error)?, cluster.name)
        }
        None => {
            let (cluster, identity) = membership::new_cluster(node, runtime)?;
            // A joining node learns this address, and must find it again even if both nodes stop soon.
            let node_addresses =
                announced_addresses(network, network.listen).into_iter().map(|address| address.to_string());
            let node_addresses = node_addresses.chain(place.member_names()?.remove(&node.0)).collect();
            let first =
                NodeRecord { id: node, node_addresses, sql_address: None, joined_at: runtime.wall_clock_micros() };
            members.found_cluster(Some(&cluster), &first).await?;
            (identity, cluster.name)
        }
    };
    place.set_identity(&identity)?;
    known.name = Some(name);
    Ok(identity)
}

/// Reserves the node's name while it runs: a node started from a copy of the directory would answer under the same
/// name, and the other nodes would mix two histories.
///
/// The name is an abstract socket of Linux: it is free again when its process is gone, and it reaches as far as loopback
/// addresses do. Other systems have none, and nothing is held there.
///
/// # Errors
/// `object_in_use` if the node runs already.
#[cfg(target_os = "linux")]
pub(super) fn hold_name(identity: &Identity) -> Result<Option<Box<dyn Send>>> {
    use std::os::linux::net::SocketAddrExt;
    use std::os::unix::net::{SocketAddr, UnixDatagram};
    let (cluster, node) = (identity.cluster(), identity.node());
    let name = SocketAddr::from_abstract_name(format!("quorate-{cluster}-n{node}"));
    match name.and_then(|name| UnixDatagram::bind_addr(&name)) {
        Ok(socket) => Ok(Some(Box::new(socket))),
        Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {
            let message = format!("node n{node} of this cluster runs already, from another directory");
            let hint =
                "Stop that node first, if this directory is to take its place. A copy cannot run beside the original.";
            Err(Error::new(SqlState::OBJECT_IN_USE, message).with_hint(hint))
        }
        Err(error) => {
            tracing::warn!(%error, "cannot tell whether a copy of this node runs");
            Ok(None)
        }
    }
}

#[cfg(not(target_os = "linux"))]
pub(super) fn hold_name(_: &Identity) -> Result<Option<Box<dyn Send>>> {
    Ok(None)
}

/// The addresses announced to other nodes: the advertised ones, or the one bound.
pub(in crate::node) fn announced_addresses(network: &Network, bound: SocketAddr) -> Vec<SocketAddr> {
    if network.advertise.is_empty() {
        return vec![bound];
    }
    let with_port = |address: &SocketAddr| match address.port() {
        0 => SocketAddr::new(address.ip(), bound.port()),
        _ => *address,
    };
    network.advertise.iter().map(with_port).collect()
}

fn join_error(error: JoinError) -> Error {
    let hint = match &error {
        JoinError::Unreachable(_) => "Check that a node of the cluster runs at the token's address.",
        JoinError::WrongCluster(_) => "Copy the whole join line of the cluster that this node shall join.",
        JoinError::Refused(_) | JoinError::Lost => "Make a new token with: quorate cluster token create",
        _ => "Start the node again.",
    };
    Error::new(SqlState::CONNECTION_FAILURE, error.to_string()).with_hint(hint)
}

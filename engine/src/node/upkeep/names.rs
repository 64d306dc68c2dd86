//! Finds members by their names. In containers all addresses may change at once, and no node can then read the new ones.

use super::release_node_and_sleep;
use crate::node::NodeInner;
use futures::future::join_all;
use quorate_storage::NodeId;
use std::sync::Weak;
use std::time::Duration;

/// The pause between two rounds, and the time limit of one look-up.
const ROUND_PAUSE: Duration = Duration::from_secs(1);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum addresses that are dialled for one name.
const MAX_ADDRESSES: usize = 4;

/// Looks up the names of the members that are not connected, until the node ends.
pub(in crate::node) async fn run_name_resolver(node: Weak<NodeInner>) {
    while let Some(inner) = node.upgrade() {
        let (mut names, runtime) = (inner.members.names(), inner.runtime.clone());
        if !names.is_empty() {
            let connected = inner.connected_nodes();
            names.retain(|node, _| !connected.contains(&NodeId(*node)));
        }
        drop(inner);
        let found =
            join_all(names.values().map(|name| runtime.timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host(name.clone()))))
                .await;
        let Some(inner) = node.upgrade() else { return };
        for ((member, name), found) in names.iter().zip(found) {
            match found {
                Some(Ok(addresses)) => {
                    inner.members.set_resolved_addresses(NodeId(*member), addresses.take(MAX_ADDRESSES).collect())
                }
                _ => tracing::debug!(member, name, "the name of a member cannot be looked up now"),
            }
            inner.dial(NodeId(*member));
        }
        release_node_and_sleep(inner, ROUND_PAUSE).await;
    }
}

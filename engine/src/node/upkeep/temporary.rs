//! Drops the temporary schemas that have lost their session: those of this node that no session holds, and those of nodes that
//! were removed from the cluster. The schemas of a node that is down wait for its return.

use crate::error::Result;
use crate::node::NodeInner;
use crate::node::membership::records::MemberLifecycle;
use crate::session::{Gateway, Session};
use quorate_planner::catalog::Schema;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The pause between two checks while no session ends.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Runs as long as the node. It looks at the catalog that sessions have read, so an idle node sends nothing.
pub(in crate::node) async fn drop_abandoned(node: Weak<NodeInner>, gateway: Weak<Gateway>) {
    while let (Some(inner), Some(gateway)) = (node.upgrade(), gateway.upgrade()) {
        if let Err(error) = drop_abandoned_once(&inner, &gateway).await {
            tracing::debug!(%error, "temporary tables cannot be dropped now");
        }
        let (runtime, temporaries) = (inner.runtime.clone(), gateway.temporaries.clone());
        drop((inner, gateway));
        runtime.timeout(POLL_INTERVAL, temporaries.released.notified()).await;
    }
}

async fn drop_abandoned_once(inner: &NodeInner, gateway: &Arc<Gateway>) -> Result<()> {
    let Some(catalog) = gateway.catalog.latest() else { return Ok(()) };
    let schemas: Vec<Arc<Schema>> = catalog.all::<Schema>().filter(|schema| schema.node.is_some()).cloned().collect();
    let mut gone = vec![inner.id.0];
    if schemas.iter().any(|schema| schema.node != Some(inner.id.0)) {
        let members = inner.membership.read_membership().await?.admitted.into_iter();
        gone.extend(
            members.filter(|(_, standing)| *standing == MemberLifecycle::Removed).map(|(member, _)| member.id.0),
        );
    }
    let mut dropped = Ok(());
    for schema in schemas.iter().filter(|schema| schema.node.is_some_and(|node| gone.contains(&node))) {
        if !gateway.temporaries.is_held(schema.id) {
            dropped = dropped.and(Session::drop_abandoned(gateway.clone(), schema).await);
        }
    }
    dropped
}

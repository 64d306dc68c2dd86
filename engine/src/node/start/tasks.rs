//! The background tasks that a node starts.

use super::storage::CachedClusterInfo;
use crate::node::NodeInner;
use crate::node::membership::rejoin;
use crate::node::placement::{self};
use crate::node::upkeep::{self};
use quorate_exec::catalog::detached::detached_span;
use quorate_txn::participant::Participants;
use quorate_txn::transaction::Client;
use std::sync::Arc;

pub(super) fn start_maintenance_tasks(inner: &Arc<NodeInner>, cluster: CachedClusterInfo) {
    let (tasks, node) = (&inner.running.tasks, || Arc::downgrade(inner));
    tasks.spawn(upkeep::run_directory_updates(node()));
    tasks.spawn(crate::node::health::damage::scrub(node()));
    tasks.spawn(crate::node::health::damage::run_damage_reporter(node()));
    // The first measurement comes before the first statement, which may be the only one of a brief process.
    tasks.spawn(upkeep::full_disk::run_disk_monitor(node(), inner.measure_disk()));
    tasks.spawn_long_running(upkeep::space::run_space_reclamation(node()));
    tasks.spawn(placement::merge_idle(node()));
    tasks.spawn(upkeep::old_transactions::run_old_transaction_expiry(node()));
    let Some(transport) = inner.running.transport.clone() else { return };
    for unknown in
        inner.peers.keys().filter(|id| **id != inner.id.0 && cluster.members.iter().all(|(known, _)| known != *id))
    {
        tracing::warn!(node = unknown, "an address was given for a node that is not known as a member");
    }
    tasks.spawn(upkeep::run_address_book_refresh(node(), transport, cluster));
    tasks.spawn(upkeep::run_orphan_replica_checks(node()));
    tasks.spawn(inner.gate.clone().run());
    tasks.spawn(rejoin::watch_store_failure(node()));
    tasks.spawn(rejoin::run(node()));
    tasks.spawn(placement::plan(node()));
    tasks.spawn(placement::take_over(node()));
    tasks.spawn(crate::node::health::diagnosis_reporting::log_diagnosis_changes(node()));
    tasks.spawn(placement::split_by_size(node()));
    tasks.spawn(placement::measure_load(node()));
    tasks.spawn(placement::split_by_load(node()));
}

pub(super) async fn run_participants(participants: Arc<Participants>) {
    participants.run().await;
}

pub(super) async fn run_client(client: Client) {
    client.run().await;
}

pub(super) async fn watch_locks(client: Client) {
    client.run_deadlock_reporting().await;
}

pub(super) async fn maintain_detached_txns(client: Client) {
    client.sweep_abandoned_detached(detached_span()).await;
}

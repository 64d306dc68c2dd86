//! Rejoins a node that has lost data which it had acknowledged: it becomes a new node of its cluster.
//!
//! ```text
//!   stage       the node runs as                     and goes on when
//!   Forgotten   a gateway without replicas, old id   every range has a leader and a majority without it: it enrols a new id
//!   Enrolled    -                                    it starts: state and log are set aside, id and certificate replaced
//!   Sound       an empty member, new id              the same holds again: it removes the old id, and deletes what was set aside
//! ```
//! The stage is noted in the directory, and the node stops between two stages ([`Node::wants_restart`](crate::node::Node::wants_restart)).
//! Healing range by range under the old id would not do: the copy has lost tombstones and splits too, so a message could
//! create a replica again that has voted.
//!
//! A lost `state/` is found at every start, and is noted only before the enrolment. Until then, putting it back is enough.
//!
//! Invariant: no data is deleted before the cluster has removed the id that it belongs to.

use super::gate::DataLoss;
use super::identity_error;
use super::records::MemberLifecycle;
use super::version::StoredVersion;
use crate::error::{Error, Result, SqlState};
use crate::node::NodeInner;
use crate::node::health::census::RangeCensus;
use crate::node::start::storage::{NodeMetadataStore, OpenedStorage, storage_error};
use crate::node::upkeep::release_node_and_sleep;
use bincode::{Decode, Encode};
use quorate_net::identity::Identity;
use quorate_storage::store::{BootHistory, has_lost_state};
use quorate_storage::{Error as StorageError, NodeId};
use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

/// The pause before a step that was not possible is retried.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// A directory's progress in rejoining.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct RejoinRecord {
    pub(in crate::node) stage: RejoinStage,
    /// Earlier ids of this directory that may still be members.
    former: Vec<NodeId>,
}

impl RejoinRecord {
    /// The record of an empty directory that has joined in the place of these members.
    pub(super) fn replacing_members(former: Vec<NodeId>) -> RejoinRecord {
        RejoinRecord { stage: RejoinStage::Sound, former }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) enum RejoinStage {
    #[default]
    Sound,
    /// The ticket makes an enrolment whose answer was lost repeatable.
    Forgotten {
        forgotten: DataLoss,
        ticket: u64,
    },
    Enrolled {
        former: NodeId,
        successor: NodeId,
        certificate: Option<PemCertificate>,
    },
    /// The directory is kept as evidence, and no node starts from it.
    Diverged(String),
}

/// The parts of an [`Identity`], as PEM.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct PemCertificate {
    pub(in crate::node) node: String,
    pub(in crate::node) key: String,
    pub(in crate::node) authority: String,
}

impl std::fmt::Debug for PemCertificate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Certificate").finish_non_exhaustive()
    }
}

/// Switches the directory to its successor's id, if one is enrolled. Every step can be repeated.
pub(in crate::node) fn switch_to_successor_id(place: &NodeMetadataStore) -> Result<()> {
    let RejoinRecord { stage: RejoinStage::Enrolled { former, successor, certificate }, former: mut all } =
        place.rejoin_record()?
    else {
        return Ok(());
    };
    place.set_aside_data(former)?;
    if let Some(PemCertificate { node, key, authority }) = certificate {
        place.set_identity(&Identity::from_pem(&node, &key, &authority).map_err(identity_error)?)?;
    }
    // The new id has to announce its release.
    place.set_stored_version(&StoredVersion {
        release: StoredVersion::unversioned().release,
        ..place.stored_version()?.unwrap_or_else(StoredVersion::unversioned)
    })?;
    place.set_node(successor)?;
    all.push(former);
    place.set_rejoin_record(&RejoinRecord { stage: RejoinStage::Sound, former: all })
}

/// Finds out whether the node may use its data. If not, `opened` is left without it.
///
/// # Errors
/// The directory has diverged, or its data is lost and there are no others to get it from.
pub(in crate::node) fn detect_data_loss(
    opened: &mut OpenedStorage,
    founds: bool,
    has_network: bool,
) -> Result<Option<DataLoss>> {
    let forgotten = match opened.place.rejoin_record()?.stage {
        RejoinStage::Diverged(reason) => return Err(storage_error(StorageError::Diverged(reason))),
        RejoinStage::Forgotten { forgotten, .. } if has_network => forgotten,
        RejoinStage::Forgotten { forgotten, .. } => {
            return Err(storage_error(StorageError::Forgotten(forgotten.reason)));
        }
        RejoinStage::Sound | RejoinStage::Enrolled { .. } => {
            if !founds && has_lost_state(opened.engine.as_ref(), opened.log.as_ref()).map_err(storage_error)? {
                opened.lost = Some("state/ is missing or empty, but log/ is not".to_owned());
            }
            let Some(reason) = opened.lost.take() else { return Ok(None) };
            if !has_network || opened.place.cluster_info()?.members.is_empty() {
                return Err(storage_error(StorageError::Damaged(reason)));
            }
            DataLoss { reason, history: BootHistory::default() }
        }
    };
    opened.close_data();
    Ok(Some(forgotten))
}

/// Takes the next step of rejoining, if the node is doing so, and records a failure that begins or ends it.
pub(in crate::node) async fn run(node: Weak<NodeInner>) {
    let mut told = None;
    while let Some(inner) = node.upgrade() {
        let step = match &inner.gate.forgotten {
            Some(forgotten) => inner.enrol_successor(forgotten).await,
            None => inner.remove_former_ids().await,
        };
        let Err(error) = step else { return };
        if told.replace(error.sqlstate()) != Some(error.sqlstate()) {
            tracing::warn!(%error, "this node waits to rejoin its cluster, and keeps its old data meanwhile");
        }
        release_node_and_sleep(inner, RETRY_PAUSE).await;
    }
}

/// Waits for a failure of the store, and records it if it has to outlast the process.
pub(in crate::node) async fn watch_store_failure(node: Weak<NodeInner>) {
    let Some(store) = node.upgrade().map(|inner| inner.running.store.clone()) else { return };
    store.wait_for_failure().await;
    if let Some(Err(error)) = node.upgrade().map(|inner| inner.record_store_failure()) {
        tracing::error!(%error, "the directory has not noted why the node stops");
    }
}

/// Checks that each range of a node has a majority and a leader elsewhere. That leader has every raft-committed entry.
fn check_dispensable(census: &RangeCensus, node: NodeId) -> Result<()> {
    let mut unled = census.ranges_on(node).filter(|range| range.leader.is_none_or(|leader| leader == node));
    let Some(range) = census.range_losing_quorum_without(node).or_else(|| Some(unled.next()?.descriptor.id)) else {
        return Ok(());
    };
    let message = format!("{range} has no majority or no leader without node {}", node.0);
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
}

impl NodeInner {
    /// Changes the directory's record of rejoining; fails once the node has ended.
    fn update_rejoin_record<T>(&self, change: impl FnOnce(&mut RejoinRecord) -> T) -> Result<T> {
        let place = self.running.place.lock();
        let place = place.as_deref().ok_or_else(|| Error::new(SqlState::ADMIN_SHUTDOWN, "the node has ended"))?;
        let before = place.rejoin_record()?;
        let mut after = before.clone();
        let result = change(&mut after);
        if after != before {
            place.set_rejoin_record(&after)?;
        }
        Ok(result)
    }

    /// Records that the store has forgotten or diverged. Returns whether the next start continues with rejoining.
    pub(in crate::node) fn record_store_failure(&self) -> Result<bool> {
        match self.running.store.failure() {
            Some(StorageError::Forgotten(reason)) => self
                .record_data_loss(&DataLoss { reason, history: self.running.store.positions().history() })
                .map(|_| true),
            Some(StorageError::Diverged(reason)) => {
                self.update_rejoin_record(|rejoin| rejoin.stage = RejoinStage::Diverged(reason)).map(|()| false)
            }
            _ => Ok(false),
        }
    }

    /// Records that the node has forgotten. Returns the ticket for its enrolment, unless that is done.
    fn record_data_loss(&self, forgotten: &DataLoss) -> Result<Option<u64>> {
        self.update_rejoin_record(|rejoin| {
            if rejoin.stage == RejoinStage::Sound {
                rejoin.stage =
                    RejoinStage::Forgotten { forgotten: forgotten.clone(), ticket: self.runtime.random_u64() };
            }
            if let RejoinStage::Forgotten { ticket, .. } = rejoin.stage { Some(ticket) } else { None }
        })
    }

    #[crate::boxed]
    async fn enrol_successor(&self, forgotten: &DataLoss) -> Result<()> {
        check_dispensable(&self.take_range_census().await?, self.id)?;
        let Some(ticket) = self.record_data_loss(forgotten)? else { return Ok(()) };
        let (successor, certificate) =
            self.membership.enrol_member_successor(self.id, ticket, &self.advertised).await?;
        self.update_rejoin_record(|rejoin| {
            rejoin.stage = RejoinStage::Enrolled { former: self.id, successor, certificate }
        })?;
        let reason = format!("{}; it goes on as node {}", forgotten.reason, successor.0);
        self.running.store.fail(StorageError::Forgotten(reason));
        Ok(())
    }

    #[crate::boxed]
    async fn remove_former_ids(&self) -> Result<()> {
        let former = self.update_rejoin_record(|rejoin| rejoin.former.clone())?;
        if former.is_empty() {
            return Ok(());
        }
        self.refresh_membership().await?;
        for node in former.into_iter().filter(|node| !self.members.has_removed(*node)) {
            let census = self.take_range_census().await?;
            // The directory was copied, and the original is the member.
            let leaving = if census.answering.contains(&node) { self.id } else { node };
            check_dispensable(&census, leaving)?;
            let has_lost_data = self.membership.has_successor(node).await?;
            let factor = self.settings().replication_factor();
            self.membership.set_member_lifecycle(leaving, MemberLifecycle::Removed, &BTreeSet::new(), factor).await?;
            if leaving == self.id {
                let reason = format!("its directory was a copy of that of node {}, which still runs", node.0);
                self.running.store.fail(StorageError::Diverged(reason));
                return Ok(());
            }
            let event = if has_lost_data {
                format!("node {} had lost data, and is replaced by node {}", node.0, self.id.0)
            } else {
                format!("node {} is replaced by node {}, which has joined under its name or address", node.0, self.id.0)
            };
            tracing::warn!("{event}");
            self.monitor.history.record_event("node", event);
        }
        let Some(place) = self.running.place.lock().clone() else { return Ok(()) };
        let deleted = self.runtime.run_blocking(move || place.delete_set_aside_data()).await;
        deleted.ok_or_else(|| Error::internal("deleting the old data panicked"))??;
        self.update_rejoin_record(|rejoin| rejoin.former.clear())
    }
}

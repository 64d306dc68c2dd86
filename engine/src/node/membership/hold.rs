//! Holds the cluster version, so that an upgrade can be taken back until it is finalized.
//!
//! ```text
//!                     version row             directory of a holder     its release row
//!   started to hold   required 5, reached 5   requires 5, withholds 6   known 5, noted 5, "0.5.0 (held)"
//!   finalized         required 6, reached 5   requires 6                known 6, noted 6, "0.5.0"
//! ```
//! A holder announces no more than the cluster has, so no member raises the version ([`super::version`]), whichever release
//! it runs. The hold is a file of the directory, and so binds every program that opens it. It ends when the cluster requires
//! the withheld version, so a flag that is left in place has no effect until the next release.
//!
//! Finalizing takes the first step of the rise. It asks the running processes for their releases: the row of a node that was
//! taken back may still name the newer one.
//!
//! Invariant: once a member has announced a hold, only finalizing or that member's removal lets the version rise.

use super::records::{self, VersionRecord};
use super::{MAX_ATTEMPTS, Membership, members, read, read_membership, version};
use crate::error::{Error, Result, SqlState};
use crate::node::NodeInner;
use crate::node::dispatch::MSG_MAX_KNOWN_VERSION;
use futures::future::join_all;
use quorate_exec::cluster::ClusterWarning;
use quorate_storage::mutation::planted;
use quorate_storage::version::OLDEST_VERSION;
use quorate_storage::{NodeId, codec};
use quorate_txn::TxnOptions;
use quorate_txn::timing::UNAVAILABLE_AFTER;
use std::time::Duration;

/// The name under which `quorate.set_cluster_setting` finalizes. A function of its own could be stored in a view during the
/// hold, and the previous release would lack it.
pub(in crate::node) const VERSION_SETTING_NAME: &str = "cluster_version";
/// The end of the release's name in the row of a holder. The row's encoding is fixed, and older releases show the name too.
pub(super) const HELD_RELEASE_SUFFIX: &str = " (held)";
/// How long a member may take to name its version.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// How often the finalizing node checks whether the version is reached.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl NodeInner {
    /// Raises the cluster to the newest version of this release, and waits until every member's directory requires it.
    ///
    /// # Errors
    /// 22023 unless `value` is `newest`; 55000 if a member is down or runs an older release.
    pub(in crate::node) async fn finalize_cluster_version(&self, value: &str) -> Result<()> {
        if !value.eq_ignore_ascii_case("newest") {
            let message = format!("{VERSION_SETTING_NAME} can only be set to \"newest\", which finalizes an upgrade");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let version = self.running.store.version();
        let asked: Vec<NodeId> = self.membership.nodes().await?.into_iter().map(|node| node.id).collect();
        let asking: Vec<_> = asked.iter().map(|node| self.version_known_to(*node)).collect();
        let known = join_all(asking).await;
        let newest = known.iter().flatten().copied().fold(version.newest_supported(), u16::max);
        if version.reached() >= newest {
            return Ok(());
        }
        check_nodes_know_version(&asked, &known, newest)?;
        self.membership.require_cluster_version(newest, &asked).await?;
        self.monitor.history.record_event("setting", format!("the upgrade to cluster version {newest} is finalized"));
        let reached = async {
            while version.reached() < newest {
                self.runtime.sleep(POLL_INTERVAL).await;
            }
        };
        self.runtime.timeout(UNAVAILABLE_AFTER, reached).await.ok_or_else(|| {
            let message = format!("the upgrade is final, but not every node has noted cluster version {newest} yet");
            Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("The version rises by itself once all nodes run the new release: see SHOW NODES.")
        })
    }

    /// The newest version that the process of a member knows; `None` if it does not answer.
    async fn version_known_to(&self, node: NodeId) -> Option<u16> {
        if node == self.id {
            return Some(self.running.store.version().newest_supported());
        }
        if planted("finalized-by-stale-row") {
            let row = self.membership.releases().await.ok()?.remove(&node)?;
            return Some(row.known);
        }
        let answer = self.call(node, MSG_MAX_KNOWN_VERSION, Vec::new(), REQUEST_TIMEOUT).await?;
        Some(codec::decode::<u16>(&answer).unwrap_or(OLDEST_VERSION))
    }

    /// The row of `quorate.warnings` that names the holders, if there are any.
    pub(in crate::node) async fn held_upgrade_warning(&self) -> Result<Option<ClusterWarning>> {
        let version = self.running.store.version();
        if version.required() >= version.newest_supported() {
            return Ok(None);
        }
        let (nodes, mut releases) = (self.membership.nodes().await?, self.membership.releases().await?);
        releases.retain(|id, _| nodes.iter().any(|node| node.id == *id));
        releases.insert(self.id, version::own_release_record(version));
        releases.retain(|_, row| row.release.ends_with(HELD_RELEASE_SUFFIX));
        let holders: Vec<String> = releases.keys().map(|id| format!("node {}", id.0)).collect();
        let message = format!(
            "the upgrade is held at cluster version {} by {}, and can be taken back. To make it final: quorate cluster \
             finalize TARGET",
            version.required(),
            holders.join(", ")
        );
        Ok((!holders.is_empty()).then_some(ClusterWarning { kind: "upgrade", message }))
    }
}

impl Membership {
    /// Makes the cluster require a version that the nodes in `asked` know, unless it has another member by now.
    async fn require_cluster_version(&self, required: u16, asked: &[NodeId]) -> Result<()> {
        transaction!(self, |txn| {
            let admitted = read_membership(txn).await?.admitted;
            if let Some(joined) = members(admitted).find(|node| !asked.contains(&node.id)) {
                return Err(
                    finalize_refused_error(&format!("node {} has just joined", joined.id.0)).with_hint("Try again.")
                );
            }
            let before =
                read(txn, &records::version_key(), "version").await?.unwrap_or(version::INITIAL_VERSION_RECORD);
            if before.required < required {
                txn.put(records::version_key(), records::encode(&VersionRecord { required, ..before }));
            }
            Ok(())
        })
    }
}

/// Fails unless each of the nodes has answered that it knows `newest`.
fn check_nodes_know_version(nodes: &[NodeId], known: &[Option<u16>], newest: u16) -> Result<()> {
    let reasons = nodes.iter().zip(known).filter_map(|(node, known)| match known {
        None => Some(format!("node {} does not answer", node.0)),
        Some(known) => (*known < newest).then(|| format!("node {} runs an older release", node.0)),
    });
    let reasons: Vec<String> = reasons.collect();
    if reasons.is_empty() {
        return Ok(());
    }
    Err(finalize_refused_error(&reasons.join(", "))
        .with_hint("Start every node with the new release. For one that is lost, see quorate cluster remove."))
}

fn finalize_refused_error(reason: &str) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("the upgrade cannot be finalized: {reason}"))
}

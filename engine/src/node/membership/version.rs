//! Raises the cluster version while nodes are replaced one by one under load.
//!
//! The cluster's version ([`quorate_storage::version`]) switches on whatever nodes of an older release could not
//! decode. It is not a setting: it rises when every member runs a release that knows it, in two steps. Each step writes
//! a row of the catalog ([`super::records`]), which older releases store like any other and never read.
//!
//! ```text
//!                    version row                  a member                                   release row of the member
//!                    required 1, reached 1        runs the new release                       known 2, noted 1
//!   all know 2       required 2, reached 1        notes in its directory that 2 is required  known 2, noted 2
//!   all have noted   required 2, reached 2        switches on what belongs to 2
//! ```
//! So before the first message or entry of version 2 exists, no directory of the cluster can be opened by a release
//! that does not know 2. That holds whichever binary a node is started with next, and whatever it has missed while it
//! was down. In case such releases start on another directory, their connections and joins are refused with an
//! explanation (`quorate_net::ProtocolVersions`, [`crate::node::membership`]).
//!
//! A member that is down holds the version back until it has run the new release. So does one that was asked to hold it
//! ([`super::hold`]).
//!
//! Invariant: neither number of the version row ever falls.
//! Invariant: a node treats a version as reached only after its own directory requires it.

use super::records::{ReleaseRecord, VersionRecord};
use crate::error::Result;
use crate::node::NodeInner;
use bincode::{Decode, Encode};
use quorate_storage::ClusterVersion;
use quorate_storage::mutation::planted;
use quorate_storage::version::OLDEST_VERSION;
use std::sync::Weak;
use std::time::Duration;

/// The version of a cluster that has no row for it.
pub(super) const INITIAL_VERSION_RECORD: VersionRecord =
    VersionRecord { required: OLDEST_VERSION, reached: OLDEST_VERSION };
/// How often a node checks whether the others are ready.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The name shown for releases that do not announce themselves.
const UNANNOUNCED_RELEASE_NAME: &str = "0.1.0";

/// A directory's record of the cluster's version. Its encoding must never change: every later release reads it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct StoredVersion {
    /// The version that a release must know to open the directory.
    pub(in crate::node) required: u16,
    /// The version that the cluster had reached.
    pub(in crate::node) reached: u16,
    /// The release that has announced itself last.
    pub(in crate::node) release: String,
}

impl StoredVersion {
    /// The record of a directory that has none: it is new, or was used by a release without versions.
    pub(in crate::node) fn unversioned() -> StoredVersion {
        StoredVersion {
            required: OLDEST_VERSION,
            reached: OLDEST_VERSION,
            release: UNANNOUNCED_RELEASE_NAME.to_owned(),
        }
    }

    /// The record of the first node of a cluster, founded by a release that knows `known`.
    pub(in crate::node) fn for_founder(known: u16) -> StoredVersion {
        StoredVersion { required: known, reached: known, release: this_release() }
    }

    /// The record of a node that has joined a cluster which requires this version.
    pub(in crate::node) fn for_joiner(required: u16) -> StoredVersion {
        StoredVersion { required: required.max(OLDEST_VERSION), ..StoredVersion::unversioned() }
    }

    /// The version with which the node starts.
    pub(in crate::node) fn version(&self, known: u16) -> ClusterVersion {
        ClusterVersion::new(known, self.required, self.reached)
    }
}

fn this_release() -> String {
    env!("CARGO_PKG_VERSION").to_owned()
}

/// The release record that this node announces.
pub(in crate::node) fn own_release_record(version: &ClusterVersion) -> ReleaseRecord {
    match version.held_at().filter(|_| !planted("hold-not-announced")) {
        Some(held) => {
            ReleaseRecord { known: held, noted: held, release: this_release() + super::hold::HELD_RELEASE_SUFFIX }
        }
        None => ReleaseRecord { known: version.newest_supported(), noted: version.required(), release: this_release() },
    }
}

/// The release record assumed for a member that has announced nothing.
pub(in crate::node) fn unannounced_release_record() -> ReleaseRecord {
    ReleaseRecord { known: OLDEST_VERSION, noted: OLDEST_VERSION, release: UNANNOUNCED_RELEASE_NAME.to_owned() }
}

/// The next step, if all members are ready for it.
pub(in crate::node) fn next(agreed: VersionRecord, members: &[ReleaseRecord]) -> VersionRecord {
    let least = |of: fn(&ReleaseRecord) -> u16| members.iter().map(of).min().unwrap_or(OLDEST_VERSION);
    let (known, noted) = (least(|member| member.known), least(|member| member.noted));
    if known > agreed.required {
        return VersionRecord { required: known, ..agreed };
    }
    if noted >= agreed.required { VersionRecord { reached: agreed.required, ..agreed } } else { agreed }
}

/// Announces this node's release, and takes part until the cluster has reached the version that it knows.
pub(in crate::node) async fn run_version_upgrade(node: Weak<NodeInner>) {
    while let Some(inner) = node.upgrade() {
        let pause = match inner.poll_cluster_version().await {
            Ok(UpgradeStep::Done) => return,
            Ok(UpgradeStep::Noted) => Duration::ZERO,
            Ok(UpgradeStep::Waits) => POLL_INTERVAL,
            Err(error) => {
                tracing::debug!(%error, "the cluster's version cannot be looked at now");
                POLL_INTERVAL
            }
        };
        let runtime = inner.runtime.clone();
        drop(inner);
        runtime.sleep(pause).await;
    }
}

enum UpgradeStep {
    /// The cluster has reached all that this release knows, or requires more.
    Done,
    /// The directory now requires a newer version, which must be announced to the others.
    Noted,
    /// Others are not ready.
    Waits,
}

impl NodeInner {
    /// Waits until a node that has just joined knows the version that its cluster has reached. Its admission names only
    /// the required version, so its first clients would be refused features that the cluster has.
    pub(in crate::node) async fn learn_version(&self) {
        let version = self.running.store.version();
        let learned = async {
            while version.reached() < version.required() {
                self.runtime.sleep(POLL_INTERVAL / 100).await;
            }
        };
        self.runtime.timeout(quorate_txn::timing::UNAVAILABLE_AFTER, learned).await;
    }

    async fn poll_cluster_version(&self) -> Result<UpgradeStep> {
        let version = self.running.store.version();
        let own = own_release_record(version);
        let VersionRecord { required, reached } = self.membership.negotiate_cluster_version(self.id, &own).await?;
        if required > version.newest_supported() {
            // An older release has come back before the directory could refuse it. Nothing that it cannot decode exists yet.
            let outdated = quorate_storage::Error::Outdated { found: required, known: version.newest_supported() };
            tracing::error!(error = %outdated, "this node is too old for its cluster");
            self.running.store.fail(outdated);
            return Ok(UpgradeStep::Done);
        }
        // A directory never goes back, not even where the row is missing, as in a simulated cluster.
        let (required, reached) = (required.max(version.required()), reached.max(version.reached()));
        let (before, noted) = (version.reached(), StoredVersion { required, reached, release: own.release });
        self.running.place.lock().as_deref().map_or(Ok(()), |place| place.set_stored_version(&noted))?;
        version.update_versions(required, reached);
        if reached > before {
            tracing::info!(version = reached, "the cluster has reached a new version");
        }
        Ok(match () {
            () if own.noted < required => UpgradeStep::Noted,
            () if reached == version.newest_supported() => UpgradeStep::Done,
            () => UpgradeStep::Waits,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(all: &[(u16, u16)]) -> Vec<ReleaseRecord> {
        all.iter()
            .map(|(known, noted)| ReleaseRecord { known: *known, noted: *noted, ..unannounced_release_record() })
            .collect()
    }

    #[test]
    fn a_version_rises_when_all_know_it_and_is_reached_when_all_have_noted_it() {
        let after = |(required, reached), all: &[(u16, u16)]| {
            let next = next(VersionRecord { required, reached }, &members(all));
            (next.required, next.reached)
        };
        assert_eq!(after((1, 1), &[(2, 1), (2, 1), (1, 1)]), (1, 1), "one is old");
        assert_eq!(after((1, 1), &[(2, 1), (3, 1), (2, 1)]), (2, 1));
        assert_eq!(after((2, 1), &[(2, 2), (3, 2), (2, 1)]), (2, 1), "one has not noted it");
        assert_eq!(after((2, 1), &[(2, 2), (3, 2), (2, 2)]), (2, 2));
        assert_eq!(after((2, 1), &[(3, 2), (3, 2), (3, 1)]), (3, 1), "two releases at once");
        assert_eq!(after((2, 2), &[(2, 2), (1, 1)]), (2, 2), "it never falls");
    }
}

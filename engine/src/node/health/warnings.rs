//! The rows of `quorate.warnings`: conditions that need an operator although the cluster serves. `cluster status` prints them.
//!
//! The checks run side by side. One that fails or waits, as behind a prepared transaction, gives a warning of its own
//! and hides no other.

use super::machines::MachineState;
use crate::error::Result;
use crate::node::NodeInner;
use crate::node::membership::records::FormerCaCertificate;
use crate::node::upkeep::space::FreeSpaceLevel;
use futures::future::{BoxFuture, FutureExt, TryFutureExt, join_all};
use quorate_exec::backup::records::begin_read_only;
use quorate_exec::cluster::ClusterWarning;
use quorate_exec::subscription::SubscriptionStatus;
use quorate_net::runtime::Instant;
use quorate_storage::NodeId;
use quorate_txn::history::holds;
use std::net::SocketAddr;
use std::time::Duration;

const DAY_US: u64 = 86_400_000_000;
/// How long before the former `ca.crt` expires the warning begins.
const WARN_BEFORE_EXPIRY_US: u64 = 365 * DAY_US;
/// How long the warning stays after that expiry, to explain why clients fail.
const WARN_AFTER_EXPIRY_US: u64 = 90 * DAY_US;
/// Members dial an absent one about once a second, so after this silence they have stopped.
const FOREIGN_DIAL_TTL: Duration = Duration::from_secs(10);
/// How long one check may take. A question to all nodes may wait for a silent one meanwhile.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// The last dial by a node of another cluster.
#[derive(Clone, Copy, Debug)]
pub(in crate::node) struct ForeignClusterDial {
    pub(in crate::node) from: SocketAddr,
    pub(in crate::node) at: Instant,
}

impl ForeignClusterDial {
    pub(in crate::node) fn is_recent(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.at) < FOREIGN_DIAL_TTL
    }

    pub(in crate::node) fn message(&self) -> String {
        format!(
            "a node at {} expects a member of another cluster at this node's address. If this is that member, it has \
             started without its data: stop it, and mount its volume",
            self.from
        )
    }
}

/// The warning for clients that still have the authority's certificate from before its renewal.
fn former_authority_warning(former: FormerCaCertificate, wall: u64) -> Option<String> {
    // A cluster that was off for long renews only after the expiry.
    let until = former.not_after.max(former.replaced_at).saturating_add(WARN_AFTER_EXPIRY_US);
    let when = match former.not_after.checked_sub(wall) {
        Some(left) if left <= WARN_BEFORE_EXPIRY_US => format!("ends in {} days", left / DAY_US),
        None if wall < until => "has ended".to_owned(),
        _ => return None,
    };
    Some(format!(
        "the cluster's certificate was renewed, and the former one {when}. Clients that check it need the new one: \
         quorate cluster ca TARGET > ca.crt"
    ))
}

impl NodeInner {
    pub(super) async fn find_warnings(&self) -> Vec<ClusterWarning> {
        let mut warnings = self.health_warnings();
        warnings.extend(self.disk_warnings());
        warnings.extend(self.clock_warnings());
        let stranger = self.stranger.borrow().filter(|last| last.is_recent(self.runtime.now()));
        warnings.extend(stranger.map(|last| ClusterWarning { kind: "other_cluster", message: last.message() }));

        let checks = [
            ("room for writes", self.refused_writes_warning().map_ok(Vec::from_iter).boxed()),
            ("holds of history", self.gc_hold_warnings().boxed()),
            ("prepared transactions", self.prepared_transaction_warnings().boxed()),
            ("old transactions", self.old_transaction_warnings().boxed()),
            ("indexes", self.invalid_index_warnings().boxed()),
            ("subscriptions", self.subscription_warnings().boxed()),
            ("upgrade", self.held_upgrade_warning().map_ok(Vec::from_iter).boxed()),
            ("passwords and certificates", self.security_warnings().boxed()),
        ];
        let found = join_all(checks.map(|(subject, check)| self.run_check(subject, check))).await;
        warnings.extend(found.into_iter().flatten());
        warnings
    }

    async fn run_check(&self, subject: &str, check: BoxFuture<'_, Result<Vec<ClusterWarning>>>) -> Vec<ClusterWarning> {
        let why = match self.runtime.timeout(CHECK_TIMEOUT, check).await {
            Some(Ok(warnings)) => return warnings,
            Some(Err(error)) => error.message().to_owned(),
            None => format!("there was no answer in {} seconds", CHECK_TIMEOUT.as_secs()),
        };
        vec![ClusterWarning { kind: "unchecked", message: format!("the {subject} could not be checked: {why}") }]
    }

    /// The warnings of all nodes that are low on space.
    fn disk_warnings(&self) -> Vec<ClusterWarning> {
        let warning = |(node, MachineState { disk, .. }): (NodeId, MachineState)| {
            let state = match disk.level {
                FreeSpaceLevel::Enough => return None,
                FreeSpaceLevel::Low | FreeSpaceLevel::Short => "is filling up",
                FreeSpaceLevel::Full | FreeSpaceLevel::Exhausted => "is full",
            };
            let message = format!(
                "the disk of node {} {state}, with {} of {} MiB free. Enlarge it, add nodes, or drop data",
                node.0,
                disk.available >> 20,
                disk.capacity >> 20
            );
            Some(ClusterWarning { kind: "disk", message })
        };
        self.machines.live().into_iter().filter_map(warning).collect()
    }

    async fn security_warnings(&self) -> Result<Vec<ClusterWarning>> {
        if self.running.transport.is_none() {
            return Ok(Vec::new());
        }
        let former = self.membership.former_authority().await?;
        let all = [
            ("passwords", self.password_warning().await?),
            (
                "certificate",
                former.and_then(|former| former_authority_warning(former, self.runtime.wall_clock_micros())),
            ),
        ];
        Ok(all.into_iter().filter_map(|(kind, message)| Some(ClusterWarning { kind, message: message? })).collect())
    }

    async fn subscription_warnings(&self) -> Result<Vec<ClusterWarning>> {
        let now = self.runtime.wall_clock_micros();
        let all = SubscriptionStatus::read_all(&mut begin_read_only(&self.running.client).await?, now).await?;
        let warning = |status: &SubscriptionStatus| {
            let (name, error) = (&status.subscription.name, status.alert(now)?.redacted_summary());
            let state = if status.subscription.job.is_some() { "keeps failing" } else { "has stopped" };
            let message = format!(
                "subscription \"{name}\" {state}, and its slot fills the disk of the source: {error}. See quorate.subscriptions"
            );
            Some(ClusterWarning { kind: "subscription", message })
        };
        Ok(all.iter().filter_map(warning).collect())
    }

    async fn gc_hold_warnings(&self) -> Result<Vec<ClusterWarning>> {
        let (client, mut warnings) = (&self.running.client, Vec::new());
        for hold in holds::list(&mut begin_read_only(client).await?).await?.iter().filter(|hold| hold.lost) {
            let Some((kind @ ("cursor" | "slot"), name)) = hold.name.split_once(':') else { continue };
            let message =
                format!("{kind} \"{name}\" has lost its history; drop it, and let its reader copy the tables again");
            warnings.push(ClusterWarning { kind: "cursor", message });
        }
        let disks = self.machines.live().into_iter().map(|(node, machine)| (machine.disk.level, node.0));
        let Some((_, node)) = disks.max().filter(|(level, _)| *level > FreeSpaceLevel::Enough) else {
            return Ok(warnings);
        };
        warnings.extend(client.limiting_holds().await?.iter().map(|hold| {
            let holder = hold.name.replacen(':', " ", 1);
            // Collection stops at the intents of a prepared transaction, whatever becomes of its hold.
            let outlook = if holder.starts_with("prepared transaction") {
                "The ranges that it has written free no space until it is ended"
            } else {
                "It will lose that history before the disk is full"
            };
            let message = format!(
                "the disk of node {node} is filling up, and {holder} keeps history beyond the retention. {outlook}"
            );
            ClusterWarning { kind: "disk", message }
        }));
        Ok(warnings)
    }
}

//! The rows of `quorate.warnings`: conditions that need an operator although the cluster serves. `cluster status` prints them.

use crate::error::Result;
use crate::node::NodeInner;
use crate::node::membership::records::FormerCaCertificate;
use crate::node::upkeep::space::FreeSpaceLevel;
use quorate_exec::backup::records::begin_read_only;
use quorate_exec::cluster::ClusterWarning;
use quorate_exec::subscription::SubscriptionStatus;
use quorate_net::runtime::Instant;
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
    pub(super) async fn find_warnings(&self) -> Result<Vec<ClusterWarning>> {
        let mut warnings = self.health_warnings();
        warnings.extend(self.gc_hold_warnings().await?);
        warnings.extend(self.subscription_warnings().await?);
        warnings.extend(self.held_upgrade_warning().await?);
        if self.running.transport.is_none() {
            return Ok(warnings);
        }
        let stranger = self.stranger.borrow().filter(|last| last.is_recent(self.runtime.now()));
        let former = self.membership.former_authority().await?;
        let all = [
            ("other_cluster", stranger.map(|last| last.message())),
            ("passwords", self.password_warning().await?),
            (
                "certificate",
                former.and_then(|former| former_authority_warning(former, self.runtime.wall_clock_micros())),
            ),
        ];
        warnings.extend(all.into_iter().filter_map(|(kind, message)| Some(ClusterWarning { kind, message: message? })));
        Ok(warnings)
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
        let binding = if self.free_space_level() == FreeSpaceLevel::Enough {
            Vec::new()
        } else {
            client.limiting_holds().await?
        };
        warnings.extend(binding.iter().map(|hold| {
            let (node, holder) = (self.id.0, hold.name.replacen(':', " ", 1));
            let message = format!(
                "the disk of node {node} is filling up, and {holder} keeps history beyond the retention. \
                 It will lose that history before the disk is full"
            );
            ClusterWarning { kind: "disk", message }
        }));
        Ok(warnings)
    }
}

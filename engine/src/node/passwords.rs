//! `require_password`: the setting that makes every node ask for passwords, and the warning where nodes differ.
//!
//! Any node is a way into the whole cluster, so one that trusts its local clients undoes the passwords of all others. Each node
//! with a listener notes its [`TrustPolicy`] in a row of the catalog. The setting is only ever set by an operator.
//!
//! Invariant: a login reads the setting from the catalog, never from a copy. So it holds on every node once its change has
//! returned, and on a joiner from its first client on.

use super::NodeInner;
use crate::error::{Error, Result, SqlState};
use quorate_exec::cluster::{SettingStatus, TrustPolicy};
use quorate_storage::{Feature, NodeId};
use std::collections::BTreeMap;
use std::sync::Weak;

pub(super) const SETTING_NAME: &str = "require_password";
const SETTING_DESCRIPTION: &str = "Whether every node asks clients for passwords: on or off.";

/// A node's knowledge of its own listeners.
#[derive(Debug, Default)]
pub(super) struct ListenerAuthState {
    /// The trust of the most trusting listener; `None` without a listener.
    trust: Option<TrustPolicy>,
    /// The warning that was logged last.
    warned: Option<String>,
}

/// The value to store for `text`; `off` is stored as none.
pub(super) fn parse(text: &str) -> Result<Option<u64>> {
    match text.to_ascii_lowercase().as_str() {
        "on" | "true" | "yes" | "1" => Ok(Some(1)),
        "off" | "false" | "no" | "0" | "default" => Ok(None),
        _ => {
            let message = format!("invalid value for cluster setting \"{SETTING_NAME}\": \"{text}\"");
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint("It is on or off."))
        }
    }
}

/// Names the nodes that admit clients without a password although the cluster or other nodes ask for one. `nodes` has
/// each [`TrustPolicy`] as it is stored, and `demand` says how the cluster asks.
fn passwordless_nodes_warning(nodes: &BTreeMap<NodeId, u8>, demand: Option<&str>) -> Option<String> {
    let is_required = demand.is_some();
    let asks = |trust: u8| trust == TrustPolicy::Never as u8 || is_required && trust == TrustPolicy::AsTheCluster as u8;
    let open: Vec<String> = nodes.iter().filter(|(_, it)| !asks(**it)).map(|(node, _)| node.0.to_string()).collect();
    let named = match open.as_slice() {
        [] => return None,
        _ if !is_required && open.len() == nodes.len() => return None,
        [one] => format!("node {one} admits"),
        several => format!("nodes {} admit", several.join(", ")),
    };
    let remedy = match demand {
        Some(demand) => format!("although {demand}. Start without --trust-loopback again"),
        None => format!(
            "although others ask for one. To close all: quorate cluster settings --set {SETTING_NAME}=on TARGET"
        ),
    };
    Some(format!("{named} local clients to the whole cluster without a password, {remedy}"))
}

impl NodeInner {
    pub(super) async fn password_setting(&self) -> Result<bool> {
        let stored = self.membership.settings().await?;
        // The session that is logging in gets the newest level without a request of its own.
        self.adopt_session_defaults(&stored);
        Ok(stored.contains_key(SETTING_NAME))
    }

    pub(super) fn record_listener_trust(&self, trust: TrustPolicy) {
        let mut passwords = self.passwords.lock();
        passwords.trust = passwords.trust.max(Some(trust));
    }

    /// Refuses to switch the setting on while a node would ignore it, or no superuser could log in afterwards.
    pub(super) async fn check_can_require_passwords(&self) -> Result<()> {
        self.require_feature(Feature::Passwords, SETTING_NAME)?;
        let mut txn = self.running.client.begin(quorate_txn::TxnOptions::default()).await?;
        let catalog = quorate_exec::catalog::CatalogCache::new().catalog_for(&txn).await;
        txn.rollback().await;
        if catalog?.roles().any(|role| role.superuser && role.login && role.verifier.is_some()) {
            return Ok(());
        }
        let message = format!("{SETTING_NAME} needs a superuser with a password");
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("Set one first: ALTER ROLE root PASSWORD '...'."))
    }

    /// Notes this node's trust in the catalog, and compares it with that of the others.
    pub(super) async fn password_warning(&self) -> Result<Option<String>> {
        let own = self.passwords.lock().trust.map(|trust| (self.id, trust as u8));
        let (mut nodes, settings) = self.membership.exchange_listener_trust(own).await?;
        nodes.retain(|node, _| !self.members.has_removed(*node));
        let gateway = self.gateway.get().and_then(Weak::upgrade);
        let has_rules = gateway.is_some_and(|gateway| gateway.catalog.latest_hba_rules().is_some());
        let demand = if has_rules {
            Some("the cluster has access rules")
        } else {
            settings.contains_key(SETTING_NAME).then_some("require_password is on")
        };
        Ok(passwordless_nodes_warning(&nodes, demand))
    }

    /// Logs the warning when it changes, if this node has clients.
    pub(super) async fn log_password_warning_change(&self) -> Result<()> {
        if self.passwords.lock().trust.is_none() {
            return Ok(());
        }
        let warning = self.password_warning().await?;
        let before = std::mem::replace(&mut self.passwords.lock().warned, warning.clone());
        if let Some(warning) = warning.filter(|now| before.as_ref() != Some(now)) {
            tracing::warn!("{warning}");
        }
        Ok(())
    }

    pub(super) async fn password_status(&self) -> Result<SettingStatus> {
        let value = if self.password_setting().await? { "on" } else { "off" };
        Ok(SettingStatus {
            name: SETTING_NAME,
            value: value.to_owned(),
            default: "off".to_owned(),
            description: SETTING_DESCRIPTION,
        })
    }
}

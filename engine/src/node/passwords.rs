//! `require_password`: the setting that makes every node ask for passwords, and the warning where nodes differ without it.
//!
//! Any node is a way into the whole cluster, so one that trusts its local clients undoes the passwords of all others. Each node
//! with a listener says in a row of the catalog whether it asks of its own accord. The setting is only ever set by an operator.
//!
//! Invariant: a node admits no client before it has read the settings in this process.

use super::Inner;
use super::settings::Values;
use crate::error::{Error, Result, SqlState};
use quorate_exec::cluster::SettingStatus;
use quorate_storage::{Feature, NodeId};
use std::collections::BTreeMap;

pub(super) const NAME: &str = "require_password";
const DESCRIPTION: &str = "Whether every node asks clients for passwords: on or off. Shown as mixed while it is off and only \
    some nodes ask.";

/// A node's knowledge of the setting and of its own listeners.
#[derive(Debug, Default)]
pub(super) struct Passwords {
    /// The setting; `None` until it was read from the catalog.
    required: Option<bool>,
    /// Whether all listeners of this node ask regardless of it; `None` without a listener.
    asks: Option<bool>,
    /// The nodes that were last warned of.
    warned: Vec<u64>,
}

/// The value to store for `text`; `off` is stored as none.
pub(super) fn parse(text: &str) -> Result<Option<u64>> {
    match text.to_ascii_lowercase().as_str() {
        "on" | "true" | "yes" | "1" => Ok(Some(1)),
        "off" | "false" | "no" | "0" | "default" => Ok(None),
        _ => {
            let message = format!("invalid value for cluster setting \"{NAME}\": \"{text}\"");
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint("It is on or off."))
        }
    }
}

/// The nodes that trust their local clients, if others ask for passwords.
fn open_beside_closed(asking: &BTreeMap<NodeId, bool>) -> Vec<u64> {
    let differ = asking.values().any(|asks| *asks);
    asking.iter().filter(|(_, asks)| differ && !**asks).map(|(node, _)| node.0).collect()
}

impl Inner {
    /// Takes the setting from values that were just read from the catalog.
    pub(super) fn learn_password_setting(&self, stored: &Values) {
        self.passwords.lock().required = Some(stored.contains_key(NAME));
    }

    pub(super) async fn password_setting(&self) -> Result<bool> {
        let known = self.passwords.lock().required;
        match known {
            Some(required) => Ok(required),
            None => Ok(self.read_roster().await?.settings.contains_key(NAME)),
        }
    }

    pub(super) fn note_own_listener(&self, asks: bool) {
        let mut passwords = self.passwords.lock();
        passwords.asks = Some(asks && passwords.asks != Some(false));
    }

    /// Refuses to switch the setting on while a node would ignore it, or no superuser could log in afterwards.
    pub(super) async fn may_require_passwords(&self) -> Result<()> {
        self.needs(Feature::Passwords, NAME)?;
        let mut txn = self.running.client.begin(quorate_txn::TxnOptions::default()).await?;
        let catalog = quorate_exec::catalog::CatalogCache::new().at(&txn).await;
        txn.rollback().await;
        if catalog?.roles().any(|role| role.superuser && role.login && role.verifier.is_some()) {
            return Ok(());
        }
        let message = format!("{NAME} needs a superuser with a password");
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("Set one first: ALTER ROLE root PASSWORD '...'."))
    }

    /// Says whether this node asks, and returns the nodes that leave the cluster open although others ask.
    async fn open_nodes(&self) -> Result<Vec<u64>> {
        let own = self.passwords.lock().asks.map(|asks| (self.id, asks));
        let mut asking = self.membership.asking_for_passwords(own).await?;
        asking.retain(|node, _| !self.members.has_removed(*node));
        Ok(if self.password_setting().await? { Vec::new() } else { open_beside_closed(&asking) })
    }

    /// Logs a warning when nodes begin to differ, if this node has clients.
    pub(super) async fn compare_listeners(&self) -> Result<()> {
        if self.passwords.lock().asks.is_none() {
            return Ok(());
        }
        let open = self.open_nodes().await?;
        if std::mem::replace(&mut self.passwords.lock().warned, open.clone()) != open && !open.is_empty() {
            tracing::warn!(
                nodes = ?open,
                "these nodes admit local clients without a password, although others ask for one; \
                 to close them all: quorate cluster settings --set {NAME}=on TARGET"
            );
        }
        Ok(())
    }

    pub(super) async fn password_status(&self) -> Result<SettingStatus> {
        let value = match self.password_setting().await? {
            true => "on",
            false if self.running.transport.is_none() || self.open_nodes().await?.is_empty() => "off",
            false => "mixed",
        };
        Ok(SettingStatus { name: NAME, value: value.to_owned(), default: "off".to_owned(), description: DESCRIPTION })
    }
}

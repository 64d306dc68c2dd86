//! `default_transaction_isolation`: the level of sessions whose database, role and connection name none.
//!
//! A session takes the level when it starts, from its node's copy of the settings.

use super::settings::ClusterSettingValues;
use super::{Node, NodeInner};
use crate::Isolation;
use crate::error::{Error, Result, SqlState};
use quorate_exec::cluster::SettingStatus;
use quorate_storage::Feature;
use std::sync::atomic::Ordering;

pub(super) const SETTING_NAME: &str = "default_transaction_isolation";
const SETTING_DESCRIPTION: &str = "Isolation level of new sessions: serializable, repeatable read or read committed.";
/// A level is stored as its position here. The first is the default.
const LEVELS: [&str; 3] = ["serializable", "repeatable read", "read committed"];

/// A node's knowledge of the setting.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct DefaultIsolationSetting {
    /// The cluster's value, if it has one.
    stored: Option<u64>,
    /// Whether `stored` was read since the node started.
    is_read: bool,
    /// The value that the node was started with, until it has been offered to the cluster.
    own: Option<u64>,
}

impl DefaultIsolationSetting {
    fn effective_level(&self) -> &'static str {
        show(self.stored.or(self.own))
    }
}

/// The value to store for `text`. The default is stored too, so that no node's flag replaces it.
pub(super) fn parse(text: &str) -> Result<Option<u64>> {
    let words = text.to_ascii_lowercase().replace(['-', '_'], " ");
    let place = LEVELS.iter().position(|level| *level == words || words == "default").ok_or_else(|| {
        let message = format!("invalid value for cluster setting \"{SETTING_NAME}\": \"{text}\"");
        Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint(SETTING_DESCRIPTION)
    })?;
    Ok(Some(place as u64))
}

fn show(value: Option<u64>) -> &'static str {
    value.and_then(|value| LEVELS.get(usize::try_from(value).ok()?)).unwrap_or(&LEVELS[0])
}

impl Node {
    /// Makes `level` the cluster's `default_transaction_isolation`, unless it has one. The new sessions of this node get it at once,
    /// and those of others within seconds, if the cluster has version 6.
    pub fn offer_default_isolation(&self, level: Isolation) {
        let own = match level {
            Isolation::Serializable => 0,
            Isolation::Snapshot => 1,
            Isolation::ReadCommitted => 2,
        };
        self.inner.update_default_level(|setting| setting.own = Some(own));
    }
}

impl NodeInner {
    /// Takes the level, and the settings of the audit log, from settings that have just been read from the cluster.
    pub(super) fn adopt_session_defaults(&self, stored: &ClusterSettingValues) {
        self.adopt_audit_settings(stored);
        self.update_default_level(|setting| {
            // The value is never removed, so a read without one may only be older.
            setting.stored = stored.get(SETTING_NAME).copied().or(setting.stored);
            setting.is_read = true;
        });
    }

    fn update_default_level(&self, update: impl FnOnce(&mut DefaultIsolationSetting)) {
        let mut setting = self.default_level.lock();
        let before = setting.effective_level();
        update(&mut setting);
        if setting.effective_level() != before {
            self.note_changed_session_defaults();
        }
    }

    /// Makes the pools of embedded handles replace the sessions that have started so far.
    pub(super) fn note_changed_session_defaults(&self) {
        self.session_defaults_version.fetch_add(1, Ordering::Release);
    }

    /// The level of new sessions, unless it is the built-in one.
    pub(super) async fn isolation_for_new_sessions(&self) -> Result<Option<&'static str>> {
        if !self.default_level.lock().is_read {
            self.adopt_session_defaults(&self.membership.settings().await?);
        }
        Ok(Some(self.effective_isolation_level()).filter(|level| *level != LEVELS[0]))
    }

    fn effective_isolation_level(&self) -> &'static str {
        self.default_level.lock().effective_level()
    }

    pub(super) fn isolation_setting_status(&self) -> SettingStatus {
        SettingStatus {
            name: SETTING_NAME,
            value: self.effective_isolation_level().to_owned(),
            default: LEVELS[0].to_owned(),
            description: SETTING_DESCRIPTION,
        }
    }

    /// Makes this node's level the cluster's if that has none, and warns if they differ.
    pub(super) async fn propose_default_isolation(&self) -> Result<()> {
        let own = self.default_level.lock().own;
        let Some(own) = own.filter(|_| self.running.store.version().has(Feature::DefaultIsolation)) else {
            return Ok(());
        };
        let offered = [(SETTING_NAME.to_owned(), own)].into();
        self.adopt_session_defaults(&self.offer_settings(&offered, |_| show(Some(own)).to_owned()).await?);
        self.update_default_level(|setting| setting.own = None);
        let (own, stored) = (show(Some(own)), self.effective_isolation_level());
        if own != stored {
            tracing::warn!(
                "this node was started with {SETTING_NAME} {own}, but the cluster's {stored} holds; \
                 to change it: quorate cluster settings --set '{SETTING_NAME}={own}' TARGET"
            );
        }
        Ok(())
    }
}

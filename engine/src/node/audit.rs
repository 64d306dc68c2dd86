//! The cluster settings `log_connections`, `log_disconnections` and `log_statement`: the defaults of the sessions'
//! settings of these names.
//!
//! A session takes them when it starts, from its node's copy of the settings.

use super::NodeInner;
use super::settings::ClusterSettingValues;
use crate::error::{Error, Result, SqlState};
use quorate_exec::cluster::SettingStatus;
use quorate_exec::cluster_version_error;
use quorate_exec::settings::parse_boolean;
use quorate_storage::Feature;

pub(super) struct AuditSettingDefinition {
    pub(super) name: &'static str,
    /// A value is stored as its position here. The first is the default, and is stored as none.
    values: &'static [&'static str],
    description: &'static str,
}

pub(super) const DEFINITIONS: [AuditSettingDefinition; 3] = [
    AuditSettingDefinition {
        name: "log_connections",
        values: &["off", "on"],
        description: "Whether the audit log has each login: on or off.",
    },
    AuditSettingDefinition {
        name: "log_disconnections",
        values: &["off", "on"],
        description: "Whether the audit log has the end of each new session: on or off.",
    },
    AuditSettingDefinition {
        name: "log_statement",
        values: &["none", "ddl", "mod", "all"],
        description: "Statements of new sessions in the audit log: none, ddl, mod or all.",
    },
];

/// A node's copy of the stored values, in the order of [`DEFINITIONS`].
pub(super) type AuditSettingValues = [u64; DEFINITIONS.len()];

/// The setting of this name, if it is one of the audit log.
pub(super) fn find_setting(name: &str) -> Option<AuditSettingDefinition> {
    DEFINITIONS.into_iter().find(|definition| definition.name == name)
}

impl AuditSettingDefinition {
    /// The value to store for `text`.
    pub(super) fn parse(&self, text: &str) -> Result<Option<u64>> {
        let word = match parse_boolean(text) {
            Some(true) => "on",
            Some(false) => "off",
            None if text.eq_ignore_ascii_case("default") => self.values[0],
            None => text,
        };
        let place = self.values.iter().position(|value| value.eq_ignore_ascii_case(word)).ok_or_else(|| {
            let message = format!("invalid value for cluster setting \"{}\": \"{text}\"", self.name);
            Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint(self.description)
        })?;
        Ok((place > 0).then_some(place as u64))
    }

    /// A value of a later release counts as the one that logs most.
    fn show(&self, stored: u64) -> &'static str {
        self.values[(stored as usize).min(self.values.len() - 1)]
    }
}

impl NodeInner {
    /// Refuses a setting while an earlier release, which would ignore it, may run in the cluster or on this directory.
    pub(super) fn check_can_audit(&self, name: &str) -> Result<()> {
        if self.running.store.version().has(Feature::AccessControls) {
            return Ok(());
        }
        Err(cluster_version_error(format!("{name} needs cluster version {}", Feature::AccessControls.min_version())))
    }

    /// Takes the values from settings that have just been read from the cluster.
    pub(super) fn adopt_audit_settings(&self, stored: &ClusterSettingValues) {
        let values = DEFINITIONS.map(|definition| stored.get(definition.name).copied().unwrap_or(0));
        let mut current = self.audit_settings.lock();
        if *current != values {
            *current = values;
            self.note_changed_session_defaults();
        }
    }

    /// The settings that differ from their defaults, with their values.
    pub(super) fn changed_audit_settings(&self) -> Vec<(&'static str, &'static str)> {
        let changed = DEFINITIONS.into_iter().zip(*self.audit_settings.lock()).filter(|(_, stored)| *stored != 0);
        changed.map(|(definition, stored)| (definition.name, definition.show(stored))).collect()
    }

    pub(super) fn audit_setting_statuses(&self) -> impl Iterator<Item = SettingStatus> + use<> {
        let values = *self.audit_settings.lock();
        DEFINITIONS.into_iter().zip(values).map(|(definition, stored)| SettingStatus {
            name: definition.name,
            value: definition.show(stored).to_owned(),
            default: definition.values[0].to_owned(),
            description: definition.description,
        })
    }
}

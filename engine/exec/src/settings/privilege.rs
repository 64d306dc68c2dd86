//! The one way in which a role changes a setting: SET, RESET, `set_config`, the SET clause of a routine and start-up options.

use super::Settings;
use crate::authority::RoleSource;
use quorate_planner::catalog::{ActingRole, CatalogView, DatabaseId, RoleId};
use quorate_types::error::{Error, Result, SqlState};

/// The settings that only superusers change, as in PostgreSQL: they lift limits and rules, or decide what is recorded.
const SUPERUSER_SETTINGS: &[&str] = &[
    "allow_in_place_tablespaces",
    "allow_system_table_mods",
    "commit_delay",
    "compute_query_id",
    "createrole_needs_admin",
    "deadlock_timeout",
    "ignore_checksum_failure",
    "lc_messages",
    "lo_compat_privileges",
    "log_connections",
    "log_disconnections",
    "log_duration",
    "log_error_verbosity",
    "log_executor_stats",
    "log_lock_waits",
    "log_min_duration_sample",
    "log_min_duration_statement",
    "log_min_error_statement",
    "log_min_messages",
    "log_parameter_max_length",
    "log_parser_stats",
    "log_planner_stats",
    "log_replication_commands",
    "log_statement",
    "log_statement_sample_rate",
    "log_statement_stats",
    "log_temp_files",
    "log_transaction_sample_rate",
    "max_stack_depth",
    "session_preload_libraries",
    "session_replication_role",
    "temp_file_limit",
    "track_activities",
    "track_counts",
    "track_functions",
    "track_io_timing",
    "track_wal_io_timing",
    "update_process_title",
    "wal_compression",
    "zero_damaged_pages",
];

/// The settings that only members of `pg_read_all_settings` read, as in PostgreSQL.
const READ_RESTRICTED_SETTINGS: &[&str] = &[
    "config_file",
    "data_directory",
    "external_pid_file",
    "hba_file",
    "ident_file",
    "krb_server_keyfile",
    "primary_conninfo",
    "session_preload_libraries",
    "shared_preload_libraries",
    "ssl_max_protocol_version",
    "ssl_min_protocol_version",
    "unix_socket_directories",
];
const PG_READ_ALL_SETTINGS_ROLE: RoleId = RoleId(3_374);

/// 42501 if the setting is hidden from the role.
pub fn check_may_read(actor: &ActingRole, name: &str) -> Result<()> {
    if !READ_RESTRICTED_SETTINGS.iter().any(|known| known.eq_ignore_ascii_case(name))
        || actor.has_privileges_of(PG_READ_ALL_SETTINGS_ROLE)
    {
        return Ok(());
    }
    let message = format!("must be superuser or have privileges of pg_read_all_settings to examine \"{name}\"");
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message))
}

/// Whether only superusers change a setting.
pub fn is_superuser_setting(name: &str) -> bool {
    SUPERUSER_SETTINGS.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// The setting of a role that this name means.
fn role_setting(name: &str) -> Option<&'static str> {
    ["role", "session_authorization"].into_iter().find(|known| known.eq_ignore_ascii_case(name))
}

/// Whether a change of the setting depends on the roles and their rights.
pub fn needs_rights(name: &str) -> bool {
    is_superuser_setting(name) || role_setting(name).is_some()
}

/// 42501 if the setting is for superusers and the role is none.
pub fn check_may_set(actor: &ActingRole, name: &str) -> Result<()> {
    if actor.superuser || !is_superuser_setting(name) {
        return Ok(());
    }
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("permission denied to set parameter \"{name}\"")))
}

/// A role that changes settings.
pub struct SettingPermissions<'s> {
    pub actor: &'s ActingRole,
    pub authority: RoleSource,
    /// The catalog whose rights count.
    pub rights: &'s CatalogView,
    /// The role that logged in, and that of SET SESSION AUTHORIZATION.
    pub roles: (RoleId, RoleId),
    pub database: DatabaseId,
    /// Whether the end of a transaction may have to undo the change.
    pub in_transaction: bool,
}

impl SettingPermissions<'_> {
    /// Fails unless the role may give the setting this value, or reset it.
    pub fn check_change_allowed(&self, name: &str, value: Option<&str>) -> Result<()> {
        let Some(setting) = role_setting(name) else { return check_may_set(self.actor, name) };
        if self.authority != RoleSource::Session {
            let action = format!("set parameter \"{setting}\"");
            self.authority.refuse_restricted(&action)?;
            let message = format!("cannot {action} within security-definer function");
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        }
        match value.filter(|value| (setting, *value) != ("role", "none")) {
            Some(role) => self.rights.resolve_set_role(setting, role, self.roles, self.database).map(drop),
            None => Ok(()),
        }
    }

    /// SET; without a value, RESET.
    pub fn set(&self, settings: &mut Settings, name: &str, value: Option<&str>, local: bool) -> Result<()> {
        self.check_change_allowed(name, value)?;
        match value {
            Some(value) => settings.set(name, value, local, self.in_transaction)?,
            None if local => {
                let default = settings.default_of(name)?.to_owned();
                settings.set(name, &default, true, self.in_transaction)?;
            }
            None => settings.reset(name, self.in_transaction)?,
        }
        if role_setting(name) == Some("session_authorization") {
            settings.set("role", "none", local, self.in_transaction)?;
        }
        Ok(())
    }
}

//! Settings of a session, as used by SET, SHOW, RESET, `set_config` and startup parameters.
//!
//! ```text
//!   definition (static)   table.rs, server.rs: name, default, kind (kinds.rs, value.rs: how a value is checked and printed)
//!   startup value         what RESET goes back to
//!   session value         SET; undone if the transaction that set it rolls back
//!   local value           SET LOCAL; gone at the end of the transaction
//! ```
//! A name with a period (`app.tenant`) is a custom setting: it takes any text, and has no definition. Once set, it
//! still exists, as an empty string, after its value is gone, as in PostgreSQL.
//!
//! Settings that the code asks for on every statement are kept decoded in [`DerivedSettings`].
//!
//! Invariant: a stored value has passed its kind's check, and SET accepts every value that SHOW prints.

mod kinds;
mod memory;
mod privilege;
mod server;
mod session;
pub mod table;
mod value;

use crate::notice::Severity;
use kinds::{changed_date_style, check, check_changeable, date_style, interval_style, parse_time_zone};
pub(crate) use memory::check_stored_size;
use memory::{SettingsMemory, StoredSetting};
pub use privilege::{SettingPermissions, check_may_read, check_may_set, is_superuser_setting, needs_rights};
use quorate_planner::catalog::closest_name;
use quorate_planner::optimizer;
use quorate_planner::parser::IsolationLevel;
use quorate_txn::CommitProtocol;
use quorate_types::error::{Error, SqlState};
use quorate_types::{TextStyle, Zone};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use table::{DEFINITIONS, POSITIONS, SettingDefinition, SettingKind};
use value::invalid_value_error;
pub use value::{SettingUnit, join_list_value, parse_boolean, value_in_base_unit};

/// Rows of a batch, unless the setting `column_batch_rows` says otherwise.
pub const DEFAULT_BATCH_ROWS: usize = 1_024;
/// The greatest value of that setting.
pub const MAX_BATCH_ROWS: usize = 8_192;

/// The values of `log_statement`. Each logs the statements of those before it too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StatementLogLevel {
    None,
    Ddl,
    Mod,
    All,
}

/// Decoded settings that are needed often.
#[derive(Clone, Debug)]
pub struct DerivedSettings {
    /// `TimeZone`
    pub zone: Zone,
    /// `DateStyle`, `IntervalStyle` and `extra_float_digits`
    pub style: TextStyle,
    /// `bytea_output`
    pub escapes_bytea: bool,
    /// `statement_timeout` in milliseconds; 0 is none.
    pub statement_timeout: u64,
    /// `lock_timeout` in milliseconds; 0 is none.
    pub lock_timeout: u64,
    /// `admission_timeout` in milliseconds; 0 is none.
    pub admission_timeout: u64,
    /// `max_staleness` in milliseconds; 0 is none.
    pub max_staleness: u64,
    /// `postpone_locks`
    pub postpones_locks: bool,
    /// `idle_in_transaction_session_timeout` in milliseconds; 0 is none.
    pub idle_in_transaction_timeout: u64,
    /// `idle_session_timeout` in milliseconds; 0 is none.
    pub idle_timeout: u64,
    /// `log_min_duration_statement`; `None` logs nothing.
    pub slow_after: Option<std::time::Duration>,
    /// `log_statement`
    pub log_statement: StatementLogLevel,
    /// `log_connections`
    pub logs_connections: bool,
    /// `log_disconnections`
    pub logs_disconnections: bool,
    /// `client_min_messages`: the lowest severity that is sent to the client.
    pub least_severity: Option<Severity>,
    /// `commit_protocol`
    pub commit_protocol: CommitProtocol,
    /// `session_replication_role = replica`: foreign keys are suspended.
    pub is_replica: bool,
    /// `row_security` is off.
    pub refuses_policies: bool,
    /// Bytes that an operator holds before it spills; 0 leaves that to the node.
    pub operator_memory: usize,
    /// `column_batch_rows`; 0 runs everything in rows.
    pub column_batch_rows: usize,
    /// `scan_page_rows`; the maximum `usize` if the setting is 0.
    pub scan_page_rows: usize,
    /// Bytes that the session may spill.
    pub temp_file_limit: Option<usize>,
    /// `txn_token`
    pub txn_token: bool,
    /// `search_path`, as written: `$user` is not replaced yet.
    pub search_path: Vec<String>,
    /// `default_transaction_isolation`
    pub isolation: IsolationLevel,
    /// `default_transaction_read_only`
    pub read_only: bool,
    /// `optimizer`, `optimizer_rules_off`, `optimizer_seed`, `enable_hashjoin`, `enable_indexscan`, `enable_seqscan`
    pub planning: optimizer::OptimizerOptions,
    /// `track_counts`
    pub refreshes_statistics: bool,
}

/// Which setting.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SettingKey {
    /// An index into [`DEFINITIONS`].
    Defined(usize),
    /// The name of a custom setting.
    Own(Arc<str>),
}

/// The settings of one session.
#[derive(Clone, Debug)]
pub struct Settings {
    values: BTreeMap<SettingKey, StoredSetting>,
    local: BTreeMap<SettingKey, StoredSetting>,
    before_transaction: Option<BTreeMap<SettingKey, StoredSetting>>,
    defaults: BTreeMap<SettingKey, StoredSetting>,
    /// The names of all custom settings that were ever set.
    own: BTreeSet<Arc<str>>,
    derived: DerivedSettings,
    memory: SettingsMemory,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings::new()
    }
}

impl Settings {
    /// Whether any setting differs from its value at the start of the session.
    pub fn has_changed_settings(&self) -> bool {
        let is_new = |name: &Arc<str>| !self.defaults.contains_key(&SettingKey::Own(name.clone()));
        self.has_session_values() || self.own.iter().any(is_new)
    }

    /// Whether a SET that is not local is in effect.
    pub fn has_session_values(&self) -> bool {
        !self.values.is_empty()
    }

    /// All defaults.
    pub fn new() -> Settings {
        Settings {
            values: BTreeMap::new(),
            local: BTreeMap::new(),
            before_transaction: None,
            defaults: BTreeMap::new(),
            own: BTreeSet::new(),
            memory: SettingsMemory::default(),
            derived: DerivedSettings {
                zone: Zone::utc(),
                style: TextStyle::default(),
                escapes_bytea: false,
                statement_timeout: 0,
                lock_timeout: 0,
                admission_timeout: 0,
                max_staleness: 0,
                postpones_locks: false,
                idle_in_transaction_timeout: 0,
                idle_timeout: 0,
                slow_after: Some(std::time::Duration::from_millis(300)),
                log_statement: StatementLogLevel::None,
                logs_connections: false,
                logs_disconnections: false,
                least_severity: Some(Severity::Notice),
                commit_protocol: CommitProtocol::Auto,
                is_replica: false,
                refuses_policies: false,
                operator_memory: 0,
                column_batch_rows: DEFAULT_BATCH_ROWS,
                scan_page_rows: usize::MAX,
                temp_file_limit: None,
                txn_token: false,
                search_path: vec!["$user".into(), "public".into()],
                isolation: IsolationLevel::Serializable,
                read_only: false,
                planning: optimizer::OptimizerOptions::default(),
                refreshes_statistics: true,
            },
        }
    }

    /// The decoded settings.
    pub fn derived(&self) -> &DerivedSettings {
        &self.derived
    }

    /// The value of `name` as SHOW prints it.
    pub fn get(&self, name: &str) -> Option<&str> {
        match find_setting(name).ok()? {
            SettingKey::Own(name) if !self.own.contains(&name) => None,
            key => Some(self.value(&key)),
        }
    }

    /// Every setting with a definition, and its value.
    pub fn all(&self) -> impl Iterator<Item = (&'static SettingDefinition, &str)> {
        DEFINITIONS.iter().enumerate().map(|(index, definition)| (definition, self.value(&SettingKey::Defined(index))))
    }

    /// The settings whose changes are reported to clients.
    pub fn reported(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let reported = DEFINITIONS.iter().enumerate().filter(|(_, definition)| definition.reported);
        reported.map(|(index, definition)| (definition.name, self.value(&SettingKey::Defined(index))))
    }

    /// The value that RESET goes back to, and where the present one comes from, as `pg_settings` says it.
    pub fn reset_value_and_source(&self, definition: &SettingDefinition) -> (&str, &'static str) {
        let Ok(key) = find_setting(definition.name) else { return (definition.default, "default") };
        let default = self.defaults.get(&key);
        let source = match () {
            () if self.local.contains_key(&key) || self.values.contains_key(&key) => "session",
            () if default.is_some() && matches!(definition.context(), "postmaster" | "sighup") => "command line",
            () if default.is_some() && definition.context() != "internal" => "client",
            () => "default",
        };
        (default.map_or(definition.default, StoredSetting::as_str), source)
    }

    /// The value that RESET goes back to.
    pub fn default_of(&self, name: &str) -> Result<&str, Error> {
        match find_setting(name)? {
            SettingKey::Defined(index) => Ok(self.reset_value_and_source(&DEFINITIONS[index]).0),
            key => Ok(self.defaults.get(&key).map_or("", StoredSetting::as_str)),
        }
    }

    /// Startup parameters become the value that RESET goes back to.
    pub fn set_default(&mut self, name: &str, value: &str) -> Result<(), Error> {
        let (key, value) = self.check(name, value)?;
        self.begin_version(Some(&key))?;
        self.defaults.insert(key.clone(), StoredSetting::uncharged(value));
        self.update_derived(&key)
    }

    /// Sets a value that the server decides, such as `is_superuser`.
    pub fn set_fixed(&mut self, name: &str, value: impl Into<String>) {
        if let Ok(key) = find_setting(name) {
            self.defaults.insert(key, StoredSetting::uncharged(value.into()));
        }
    }

    /// SET, with `value` as text. `in_transaction` says whether the end of a transaction may have to undo it. Outside
    /// one, a local value is checked and then discarded.
    pub fn set(&mut self, name: &str, value: &str, local: bool, in_transaction: bool) -> Result<(), Error> {
        let (key, value) = self.check(name, value)?;
        let value = self.store_charged(value)?;
        self.begin_version(Some(&key))?;
        self.save_for_rollback(in_transaction);
        match (local, in_transaction) {
            (true, false) => return Ok(()),
            (true, true) => self.local.insert(key.clone(), value),
            (false, _) => {
                self.local.remove(&key);
                self.values.insert(key.clone(), value)
            }
        };
        self.update_derived(&key)
    }

    /// RESET, or SET ... TO DEFAULT.
    pub fn reset(&mut self, name: &str, in_transaction: bool) -> Result<(), Error> {
        let key = find_setting(name)?;
        if let SettingKey::Defined(index) = key {
            check_changeable(&DEFINITIONS[index])?;
        }
        self.begin_reset_version(Some(&key))?;
        self.save_for_rollback(in_transaction);
        self.local.remove(&key);
        self.values.remove(&key);
        self.update_derived(&key)
    }

    /// RESET ALL, which keeps the session's roles.
    pub fn reset_all(&mut self, in_transaction: bool) -> Result<(), Error> {
        self.begin_reset_version(None)?;
        self.save_for_rollback(in_transaction);
        let stays = |key: &SettingKey| matches!(key, SettingKey::Defined(index) if matches!(DEFINITIONS[*index].kind, SettingKind::Role));
        let keys: BTreeSet<SettingKey> = self.values.keys().chain(self.local.keys()).cloned().collect();
        self.values.retain(|key, _| stays(key));
        self.local.retain(|key, _| stays(key));
        keys.iter().try_for_each(|key| self.update_derived(key))
    }

    /// Ends the transaction: drops the local values and, after a rollback, the other values that it set.
    pub fn end_transaction(&mut self, committed: bool) {
        let mut touched: BTreeSet<SettingKey> = std::mem::take(&mut self.local).into_keys().collect();
        if let Some(before) = self.before_transaction.take()
            && !committed
        {
            touched.extend(self.values.keys().chain(before.keys()).cloned());
            self.values = before;
        }
        for key in touched {
            if let Err(error) = self.update_derived(&key) {
                tracing::warn!(%error, "a setting that was valid before is not any more");
            }
        }
    }

    /// Whether the end of the transaction undoes something.
    pub fn in_transaction(&self) -> bool {
        !self.local.is_empty() || self.before_transaction.is_some()
    }

    fn value(&self, key: &SettingKey) -> &str {
        let set = self.local.get(key).or_else(|| self.values.get(key)).or_else(|| self.defaults.get(key));
        match (set, key) {
            (Some(value), _) => value.as_str(),
            (None, SettingKey::Defined(index)) => DEFINITIONS[*index].default,
            (None, SettingKey::Own(_)) => "",
        }
    }

    fn save_for_rollback(&mut self, in_transaction: bool) {
        if in_transaction && self.before_transaction.is_none() {
            self.before_transaction = Some(self.values.clone());
        }
    }

    /// The setting and the value as it is kept.
    fn check(&self, name: &str, value: &str) -> Result<(SettingKey, String), Error> {
        let key = find_setting(name)?;
        let SettingKey::Defined(index) = key else { return Ok((key, value.to_owned())) };
        let definition = &DEFINITIONS[index];
        check_changeable(definition)?;
        let value = match definition.kind {
            // The parts that the new style does not name stay unchanged.
            SettingKind::DateStyle => changed_date_style(value, self.get("DateStyle").unwrap_or_default())
                .map_err(|detail| invalid_value_error(definition.name, value).with_detail(detail))?,
            SettingKind::Text if definition.name == "optimizer_rules_off" => {
                value::parse_optimizer_rules(value)?.names().join(", ")
            }
            _ => check(definition, value)?,
        };
        if definition.supported.is_empty() || definition.supported.contains(&value.as_str()) {
            return Ok((key, value));
        }
        let message = format!("value \"{value}\" of parameter \"{}\" is not supported", definition.name);
        Err(Error::unsupported(message, format!("Supported: {}.", definition.supported.join(", "))))
    }

    fn update_derived(&mut self, key: &SettingKey) -> Result<(), Error> {
        let SettingKey::Defined(index) = key else { return Ok(()) };
        let value = self.value(key).to_owned();
        match DEFINITIONS[*index].name {
            "TimeZone" => self.derived.zone = parse_time_zone(&value)?,
            "DateStyle" => (self.derived.style.dates, self.derived.style.date_order) = date_style(&value),
            "IntervalStyle" => self.derived.style.intervals = interval_style(&value),
            "bytea_output" => self.derived.escapes_bytea = value == "escape",
            "extra_float_digits" => self.derived.style.float_digits = value.parse().unwrap_or(1),
            "statement_timeout" => self.derived.statement_timeout = milliseconds(&value),
            "max_staleness" => self.derived.max_staleness = milliseconds(&value),
            "admission_timeout" => self.derived.admission_timeout = milliseconds(&value),
            "lock_timeout" => self.derived.lock_timeout = milliseconds(&value),
            "idle_in_transaction_session_timeout" => self.derived.idle_in_transaction_timeout = milliseconds(&value),
            "idle_session_timeout" => self.derived.idle_timeout = milliseconds(&value),
            "log_min_duration_statement" => {
                let limit = std::time::Duration::from_millis(milliseconds(&value));
                self.derived.slow_after = (!value.starts_with('-')).then_some(limit);
            }
            "log_statement" => self.derived.log_statement = statement_log_level(&value),
            "log_connections" => self.derived.logs_connections = value == "on",
            "log_disconnections" => self.derived.logs_disconnections = value == "on",
            "client_min_messages" => self.derived.least_severity = min_severity(&value),
            "commit_protocol" => self.derived.commit_protocol = commit_protocol(&value),
            "postpone_locks" => self.derived.postpones_locks = value == "on",
            "row_security" => self.derived.refuses_policies = value == "off",
            "session_replication_role" => self.derived.is_replica = value == "replica",
            "column_batch_rows" => self.derived.column_batch_rows = value.parse().unwrap_or(0),
            "scan_page_rows" => {
                self.derived.scan_page_rows = value.parse().ok().filter(|rows| *rows > 0).unwrap_or(usize::MAX)
            }
            "operator_memory" => self.derived.operator_memory = bytes(&value).unwrap_or(0),
            "temp_file_limit" => self.derived.temp_file_limit = bytes(&value),
            "txn_token" => self.derived.txn_token = value == "on",
            "search_path" => self.derived.search_path = split_names(&value),
            "default_transaction_isolation" => self.derived.isolation = isolation(&value),
            "default_transaction_read_only" => self.derived.read_only = value == "on",
            "enable_hashjoin" => self.derived.planning.hash_joins = value == "on",
            "enable_indexscan" => self.derived.planning.index_scans = value == "on",
            "enable_seqscan" => self.derived.planning.sequential_scans = value == "on",
            "optimizer_rules_off" => self.derived.planning.rules_off = value::parse_optimizer_rules(&value)?,
            "optimizer_seed" => self.derived.planning.seed = value.parse().unwrap_or(0),
            "track_counts" => self.derived.refreshes_statistics = value == "on",
            "optimizer" => self.derived.planning.optimizer = value == "on",
            _ => {}
        }
        Ok(())
    }
}

fn isolation(name: &str) -> IsolationLevel {
    use IsolationLevel as L;
    [L::RepeatableRead, L::ReadCommitted, L::ReadUncommitted]
        .into_iter()
        .find(|level| level.name() == name)
        .unwrap_or(L::Serializable)
}

/// A size whose unit is the kilobyte; `None` for -1.
fn bytes(value: &str) -> Option<usize> {
    SettingUnit::Kilobytes.read(value).ok().filter(|size| *size >= 0.0).map(|size| (size * 1_024.0) as usize)
}

/// The value of a setting that is a duration.
pub fn milliseconds(value: &str) -> u64 {
    SettingUnit::Milliseconds.read(value).map_or(0, |value| value as u64)
}

/// `None`: errors only.
fn min_severity(level: &str) -> Option<Severity> {
    match level {
        "error" => None,
        "warning" => Some(Severity::Warning),
        _ => Some(Severity::Notice),
    }
}

fn statement_log_level(name: &str) -> StatementLogLevel {
    match name {
        "ddl" => StatementLogLevel::Ddl,
        "mod" => StatementLogLevel::Mod,
        "all" => StatementLogLevel::All,
        _ => StatementLogLevel::None,
    }
}

fn commit_protocol(name: &str) -> CommitProtocol {
    match name {
        "one_round" => CommitProtocol::OneRound,
        "three_phase" => CommitProtocol::ThreePhase,
        _ => CommitProtocol::Auto,
    }
}

/// The setting of a name; 42704 if there can be none.
fn find_setting(name: &str) -> Result<SettingKey, Error> {
    if let Some(position) = POSITIONS.get(name) {
        return Ok(SettingKey::Defined(*position));
    }
    let place = DEFINITIONS.binary_search_by(|definition| {
        let lower = |byte: u8| byte.to_ascii_lowercase();
        definition.name.bytes().map(lower).cmp(name.bytes().map(lower))
    });
    match place {
        Ok(index) => Ok(SettingKey::Defined(index)),
        Err(_) if !name.contains('.') => Err(unrecognized_setting_error(name)),
        Err(_) if name.split('.').all(is_identifier) => Ok(SettingKey::Own(name.to_lowercase().into())),
        Err(_) => Err(Error::new(SqlState::INVALID_NAME, format!("invalid configuration parameter name \"{name}\""))
            .with_detail("Custom parameter names must be two or more simple identifiers separated by dots.")),
    }
}

fn is_identifier(name: &str) -> bool {
    let begins = |c: char| c.is_alphabetic() || c == '_';
    name.starts_with(begins) && name.chars().all(|c| begins(c) || c.is_ascii_digit() || c == '$')
}

/// Every setting by name, for the catalogs and for completion.
pub fn names() -> impl Iterator<Item = &'static str> {
    DEFINITIONS.iter().map(|definition| definition.name)
}

/// The settings that PostgreSQL 16 to 18 have added for sessions, and Quorate lacks.
const UNSUPPORTED_NEWER_PG_SETTINGS: &str = "createrole_self_grant debug_logical_replication_streaming debug_parallel_query \
    enable_distinct_reordering enable_group_by_reordering enable_presorted_aggregate enable_self_join_elimination \
    event_triggers extension_control_path file_copy_method icu_validation_level io_combine_limit log_lock_failures \
    md5_password_warnings scram_iterations track_cost_delay_timing vacuum_buffer_usage_limit \
    vacuum_max_eager_freeze_failure_rate vacuum_truncate";

fn unrecognized_setting_error(name: &str) -> Error {
    let is_listed = |(names, _): &(&str, &str)| names.split(' ').any(|known| known.eq_ignore_ascii_case(name));
    if let Some((_, hint)) =
        server::REFUSED_SETTINGS.into_iter().chain([(UNSUPPORTED_NEWER_PG_SETTINGS, "Leave it out.")]).find(is_listed)
    {
        return Error::unsupported(format!("the setting \"{name}\" is not supported"), hint);
    }
    let error = Error::new(SqlState::UNDEFINED_OBJECT, format!("unrecognized configuration parameter \"{name}\""));
    match closest_name(name, names()) {
        Some(near) => error.with_hint(format!("Perhaps you meant \"{near}\".")),
        None => error,
    }
}

/// The name of a setting in the case in which PostgreSQL prints it.
pub fn canonical_name(name: &str) -> String {
    let known = names().find(|known| known.eq_ignore_ascii_case(name));
    known.map_or_else(|| name.to_lowercase(), str::to_owned)
}

/// The error of a setting that does not exist.
pub fn unknown_setting_error(name: &str) -> Error {
    unrecognized_setting_error(name)
}

/// Splits `"$user", public` into names: quoted ones as they are, others in lower case.
pub fn split_names(list: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut name = String::new();
    let mut quoted = false;
    let mut any = false;
    for c in list.chars() {
        match c {
            '"' => {
                quoted = !quoted;
                any = true;
            }
            ',' if !quoted => {
                if any {
                    names.push(std::mem::take(&mut name));
                }
                any = false;
            }
            c if quoted => name.push(c),
            c if c.is_whitespace() => {}
            c => {
                any = true;
                name.extend(c.to_lowercase());
            }
        }
    }
    if any {
        names.push(name);
    }
    names
}

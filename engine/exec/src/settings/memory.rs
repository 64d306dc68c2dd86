//! The memory of settings, which belongs to the session's share of `--query-memory`.
//!
//! Savepoints, exception blocks and routines with SET keep versions of the settings. Versions share their values; each value is
//! charged while any version has it, and each version for its own maps.

use super::{SettingKey, Settings};
use crate::memory::{MemoryCharge, SessionMemory};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Bytes of an entry in a map, or of a name in a list, beside its text.
const ENTRY_OVERHEAD: usize = 64;

/// The number of versions that may share one charge, since RESET found no memory for theirs.
const MAX_VERSIONS_PER_CHARGE: usize = 16;
/// The limit of the settings that are stored for a role or a database. Each of its sessions keeps them without a
/// charge.
const MAX_STORED_SETTINGS_BYTES: usize = 64 << 10;

/// Refuses the settings of ALTER ROLE or ALTER DATABASE if they are too large together.
pub(crate) fn check_stored_size(settings: &[(String, String)]) -> Result<()> {
    let bytes: usize = settings.iter().map(|(name, value)| ENTRY_OVERHEAD + name.len() + value.len()).sum();
    if bytes <= MAX_STORED_SETTINGS_BYTES {
        return Ok(());
    }
    let message = format!("the settings of a role or database are limited to {} kB", MAX_STORED_SETTINGS_BYTES >> 10);
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).with_hint("RESET some, or keep large values in a table."))
}

/// The value of a setting.
#[derive(Clone, Debug)]
pub(super) struct StoredSetting(Arc<(String, Option<MemoryCharge>)>);

impl StoredSetting {
    /// A value that the session itself has decided, or that came with its connection.
    pub(super) fn uncharged(text: String) -> StoredSetting {
        StoredSetting(Arc::new((text, None)))
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0.0
    }
}

/// The account of some settings, and the charge for this version of them.
#[derive(Clone, Debug, Default)]
pub(super) struct SettingsMemory {
    session: Option<Arc<SessionMemory>>,
    version: Option<Arc<MemoryCharge>>,
    /// The length of all names of the application.
    names: usize,
}

impl SettingsMemory {
    fn charge(&self, bytes: usize) -> Result<Option<MemoryCharge>> {
        let Some(session) = &self.session else { return Ok(None) };
        let mut charge = session.reserve("the settings of a session");
        charge.grow(bytes).map(|()| Some(charge))
    }
}

impl Settings {
    /// From now on, changes are charged to a session and may fail with 53200.
    pub fn charge_to(&mut self, session: Arc<SessionMemory>) {
        self.memory.session = Some(session);
    }

    pub(super) fn store_charged(&self, text: String) -> Result<StoredSetting> {
        let charge = self.memory.charge(text.len() + 2 * ENTRY_OVERHEAD)?;
        Ok(StoredSetting(Arc::new((text, charge))))
    }

    /// Begins the version in which `key`, or else every setting, is reset. If no memory is left, it shares the charge
    /// of the version before it, so that RESET can free some.
    pub(super) fn begin_reset_version(&mut self, key: Option<&SettingKey>) -> Result<()> {
        let holders = self.memory.version.as_ref().map_or(0, Arc::strong_count);
        match self.begin_version(key) {
            Err(_) if holders <= MAX_VERSIONS_PER_CHARGE => Ok(()),
            result => result,
        }
    }

    /// Begins the version in which `key` changes.
    pub(super) fn begin_version(&mut self, key: Option<&SettingKey>) -> Result<()> {
        let new = match key {
            Some(SettingKey::Own(name)) if !self.own.contains(name) => Some(name),
            _ => None,
        };
        let names = self.memory.names + new.map_or(0, |name| name.len());
        let entries = 2 * self.values.len() + self.local.len() + self.defaults.len() + self.own.len();
        let path: usize = self.derived.search_path.iter().map(|name| ENTRY_OVERHEAD + name.len()).sum();
        self.memory.version =
            self.memory.charge(size_of::<Settings>() + entries * ENTRY_OVERHEAD + names + path)?.map(Arc::new);
        self.memory.names = names;
        self.own.extend(new.cloned());
        Ok(())
    }
}

//! The memory of settings, which belongs to the session's share of `--query-memory`.
//!
//! Savepoints, exception blocks and routines with SET keep versions of the settings. Versions share their values; each value is
//! charged while any version has it, and each version for its own maps.

use super::{SettingKey, Settings};
use crate::memory::{MemoryCharge, SessionMemory};
use quorate_types::error::Result;
use std::sync::Arc;

/// Bytes of an entry in a map, or of a name in a list, beside its text.
const ENTRY_OVERHEAD: usize = 64;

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

//! The modes of row locks, and the ways to wait for one.

use bincode::{Decode, Encode};
use std::cmp::Ordering;

/// The mode of a volatile lock. A stronger mode compares greater.
///
/// ```text
///                   KeyShare  Share  NoKeyUpdate  Update       x: one transaction waits for the other
///   KeyShare                                        x
///   Share                              x            x
///   NoKeyUpdate                x       x            x
///   Update             x       x       x            x
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LockMode {
    /// `FOR SHARE`.
    Share,
    /// `FOR UPDATE`, and rows about to be deleted or to change a key.
    Update,
    /// `FOR KEY SHARE`. Known since `Feature::LockGrants`.
    KeyShare,
    /// `FOR NO KEY UPDATE`, and rows about to change without a change of key. Known since `Feature::LockGrants`.
    NoKeyUpdate,
}

impl LockMode {
    fn strength(self) -> u8 {
        match self {
            LockMode::KeyShare => 0,
            LockMode::Share => 1,
            LockMode::NoKeyUpdate => 2,
            LockMode::Update => 3,
        }
    }

    /// Whether two transactions cannot hold these modes on one key at the same time.
    pub fn conflicts(self, other: LockMode) -> bool {
        self.strength() + other.strength() > 2
    }

    /// The weakest mode that covers this one and that every release knows.
    pub fn to_compatible_mode(self) -> LockMode {
        if self > LockMode::Share { LockMode::Update } else { LockMode::Share }
    }
}

impl PartialOrd for LockMode {
    fn partial_cmp(&self, other: &LockMode) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for LockMode {
    fn cmp(&self, other: &LockMode) -> Ordering {
        self.strength().cmp(&other.strength())
    }
}

/// The behaviour of a request when another transaction holds the lock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum LockWait {
    #[default]
    Wait,
    /// Fail at once.
    NoWait,
    /// Skip the row.
    SkipLocked,
}

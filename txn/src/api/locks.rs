//! The locks that requests ask for, and that commits rely on.

use super::LockMode;
use crate::lock::GrantId;
use crate::{Attempt, TxnAge, TxnId};
use bincode::{Decode, Encode};

/// The volatile locks of an attempt in one range, as they were granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct HeldLocks {
    /// The attempt that requested the locks, which need not be the one that commits.
    pub owner: Attempt,
    /// The identifier that the range gave to these locks.
    pub grant: GrantId,
}

/// A transaction's claim to the locks that an earlier leader of a range has granted. Known since `Feature::ReclaimedLocks`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LockClaim {
    pub holding: HeldLocks,
    /// The transaction's age.
    pub start: TxnAge,
    /// All that it relies on in the range, in the order of their requests.
    pub locks: Vec<ClaimedLock>,
    /// The ID at which it is about to commit, and above which the next holders must; 0 if it has none.
    pub commit_id: TxnId,
    /// The attempt that has voted as a detached one, if any; the range stores the locks with that vote.
    pub detached: Option<Attempt>,
}

/// One lock of a [`LockClaim`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ClaimedLock {
    pub key: Vec<u8>,
    pub mode: LockMode,
    pub terms: LockOptions,
    /// The order of the request that took it.
    pub order: u32,
}

/// All keys from the first to the last, of which a large commit writes some: in place, or as intents behind the first.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ReservedSpan {
    pub first: Vec<u8>,
    pub last: Vec<u8>,
    /// The approximate number of keys that are written.
    pub keys: u32,
}

impl ReservedSpan {
    pub(crate) fn is_valid(&self) -> bool {
        self.first <= self.last && self.keys > 0
    }
}

/// The terms of a lock beside its mode. Known since `Feature::LockRules`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LockOptions {
    pub class: LockClass,
    pub keep: LockRetention,
    pub extent: LockExtent,
    /// The holder will ask again before it writes the row. Until then, requests that only wait for writers pass.
    pub is_lock_only: bool,
}

impl LockOptions {
    /// The terms of a request that names none.
    pub const DEFAULT_OPTIONS: LockOptions = LockOptions {
        class: LockClass::Ordinary,
        keep: LockRetention::All,
        extent: LockExtent::WHOLE,
        is_lock_only: false,
    };
}

/// The transactions that a lock keeps out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum LockClass {
    /// The lock of a constraint above READ COMMITTED. It conflicts only with firm locks: among stricter transactions, the
    /// validation of reads enforces constraints.
    Implied,
    /// Any other lock above READ COMMITTED.
    Ordinary,
    /// A lock at READ COMMITTED, whose client does not expect to retry.
    Firm,
}

/// The keys whose locks stay after the request that has waited for them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LockRetention {
    All,
    /// The keys without a value, which the transaction is about to insert.
    Absent,
    /// None: the lock is of instant duration.
    Nothing,
    /// The keys with a value. No other transaction can depend on a row that the holder has inserted.
    Present,
}

/// The part of a key that is locked, as an interval that includes both ends. Locks conflict only if their extents overlap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct LockExtent {
    pub low: u64,
    pub high: u64,
}

impl LockExtent {
    /// The extent of a lock on the whole key.
    pub const WHOLE: LockExtent = LockExtent { low: 0, high: u64::MAX };

    /// Whether the two have a position in common.
    pub fn overlaps(self, other: LockExtent) -> bool {
        self.low <= other.high && other.low <= self.high
    }

    pub(crate) fn covers(self, other: LockExtent) -> bool {
        self.low <= other.low && other.high <= self.high
    }

    /// The extent as it stands in a list of [columns](crate::UsedColumns).
    pub fn to_column_words(self) -> [u32; 4] {
        [self.low >> 32, self.low, self.high >> 32, self.high].map(|half| half as u32)
    }

    /// The inverse of [`LockExtent::to_column_words`]. Any other list stands for the whole key.
    pub fn from_column_words(words: &[u32]) -> LockExtent {
        let join = |at: usize| u64::from(words[at]) << 32 | u64::from(words[at + 1]);
        if words.len() == 4 { LockExtent { low: join(0), high: join(2) } } else { LockExtent::WHOLE }
    }
}

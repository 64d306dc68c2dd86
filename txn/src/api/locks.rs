//! The locks that requests ask for, and that commits rely on.

use crate::Attempt;
use crate::lock::Grant;
use bincode::{Decode, Encode};

/// The volatile locks of an attempt in one range, as they were granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Holding {
    /// The attempt that requested the locks, which need not be the one that commits.
    pub owner: Attempt,
    /// The identifier that the range gave to these locks.
    pub grant: Grant,
}

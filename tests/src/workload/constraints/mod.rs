//! Workloads that test constraints. The head of the parent module describes each.

pub(super) mod bookings;
pub(super) mod deferred;
pub(super) mod foreign_key;
pub(super) mod orphans;
pub(super) mod unique;

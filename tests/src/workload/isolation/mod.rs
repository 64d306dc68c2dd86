//! Workloads that test atomicity and isolation. The head of the parent module describes each.

pub(super) mod append;
pub(super) mod bank;
pub(super) mod counter;
pub(super) mod large;
pub(super) mod long_fork;
pub(super) mod medium;
pub(super) mod register;
pub(super) mod sequential;
pub(super) mod set;
pub(super) mod skew;
pub(super) mod wide;

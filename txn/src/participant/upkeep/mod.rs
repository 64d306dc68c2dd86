//! Background work of the ranges that a node leads.
//!
//! ```text
//!   recovery   housekeeping.rs (silent attempts, locks without a gateway)
//!   garbage    collect.rs   horizon.rs
//!   accounts   memory.rs (one budget)   metering.rs (requests by node, and samples of transactions)
//! ```

pub(super) mod collect;
pub(super) mod horizon;
pub(super) mod housekeeping;
pub(super) mod memory;
pub(super) mod metering;

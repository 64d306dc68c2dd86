//! Statements about one table.
//!
//! ```text
//!   definition   create.rs   alter.rs   constraint.rs   key_change.rs   row_stamp.rs   trigger_switch.rs   temporary.rs
//!   rows         truncate.rs   refresh.rs (materialized views)
//!   keys         group.rs (neighbouring keys)   split.rs (SPLIT AT)
//! ```

pub(super) mod alter;
pub(super) mod constraint;
pub(super) mod create;
pub(super) mod group;
pub(super) mod key_change;
pub(super) mod refresh;
pub(super) mod row_stamp;
pub(super) mod split;
pub(super) mod temporary;
pub(super) mod trigger_switch;
pub(super) mod truncate;

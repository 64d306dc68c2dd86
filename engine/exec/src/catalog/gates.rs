//! The gates of a plan. A gate is a cheap table-level lock: a statement passes one for each object that it relies on,
//! and LOCK TABLE or a schema change can close it.

use super::relied::uses;
use quorate_planner::plan::{Plan, PlanBody};
use quorate_txn::{CatalogUse, Gate};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The level of PostgreSQL's ACCESS SHARE lock.
pub const GATE_OF_READS: u8 = 0;
/// The level of ROW SHARE.
pub const GATE_OF_ROW_LOCKS: u8 = 1;
/// The level of ROW EXCLUSIVE.
pub const GATE_OF_WRITES: u8 = 2;

/// The gates of a plan. LOCK TABLE chooses its own, and schema changes wait for it at the descriptor instead.
pub fn gates(plan: &Plan) -> Arc<[Gate]> {
    if matches!(plan.body, PlanBody::LockTables { .. }) {
        return Arc::default();
    }
    let mut levels = BTreeMap::<u32, u8>::new();
    for Gate { object, level } in uses(plan).iter().map(gate) {
        levels.entry(object).and_modify(|known| *known = level.max(*known)).or_insert(level);
    }
    levels.into_iter().map(|(object, level)| Gate { object, level }).collect()
}

pub(super) fn gate(&(object, reliance): &(u32, CatalogUse)) -> Gate {
    let level = match reliance {
        CatalogUse::Read | CatalogUse::Whole => GATE_OF_READS,
        CatalogUse::Lock => GATE_OF_ROW_LOCKS,
        CatalogUse::Write => GATE_OF_WRITES,
    };
    Gate { object, level }
}

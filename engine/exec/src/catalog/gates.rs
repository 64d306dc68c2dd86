//! The gates of a plan. A gate is a cheap table-level lock: a statement passes one for each object that it relies on,
//! and LOCK TABLE or a schema change can close it.

use super::dependencies::used_objects;
use quorate_planner::plan::{Plan, PlanBody};
use quorate_txn::{CatalogUseKind, ObjectLockGate};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The level of PostgreSQL's ACCESS SHARE lock.
pub const ACCESS_SHARE_LEVEL: u8 = 0;
/// The level of ROW SHARE.
pub const ROW_SHARE_LEVEL: u8 = 1;
/// The level of ROW EXCLUSIVE.
pub const ROW_EXCLUSIVE_LEVEL: u8 = 2;

/// The gates of a plan. LOCK TABLE chooses its own, and schema changes wait for it at the descriptor instead.
pub fn table_gates_of_plan(plan: &Plan) -> Arc<[ObjectLockGate]> {
    if matches!(plan.body, PlanBody::LockTables { .. }) {
        return Arc::default();
    }
    let mut levels = BTreeMap::<u32, u8>::new();
    for ObjectLockGate { object, level } in used_objects(plan).iter().map(table_gate_for_use) {
        levels.entry(object).and_modify(|known| *known = level.max(*known)).or_insert(level);
    }
    levels.into_iter().map(|(object, level)| ObjectLockGate { object, level }).collect()
}

pub(super) fn table_gate_for_use(&(object, reliance): &(u32, CatalogUseKind)) -> ObjectLockGate {
    let level = match reliance {
        CatalogUseKind::Read | CatalogUseKind::Whole => ACCESS_SHARE_LEVEL,
        CatalogUseKind::Lock => ROW_SHARE_LEVEL,
        CatalogUseKind::Write => ROW_EXCLUSIVE_LEVEL,
    };
    ObjectLockGate { object, level }
}

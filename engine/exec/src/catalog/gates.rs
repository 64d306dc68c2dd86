//! The gates that a statement passes, and LOCK TABLE may close: one for each object that it relies on.

use super::relied::relied_ids;
use crate::Program;
use quorate_planner::catalog::acl::Rights;
use quorate_planner::plan::{Need, PlanBody, WriteRules};
use quorate_txn::Gate;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The level of PostgreSQL's ACCESS SHARE lock.
pub const GATE_OF_READS: u8 = 0;
/// The level of ROW SHARE.
pub const GATE_OF_ROW_LOCKS: u8 = 1;
/// The level of ROW EXCLUSIVE.
pub const GATE_OF_WRITES: u8 = 2;

/// The gates of a program. LOCK TABLE chooses its own, and schema changes wait at the descriptor instead.
pub fn gates(program: &Program) -> Arc<[Gate]> {
    let plan = &program.plan;
    if matches!(plan.body, PlanBody::LockTables { .. }) {
        return Arc::default();
    }
    let mut levels: BTreeMap<u32, u8> = relied_ids(plan).into_iter().map(|id| (id, GATE_OF_READS)).collect();
    let only_locks = match &plan.body {
        PlanBody::Declare(_) => true,
        body => matches!(body, PlanBody::Query(_)) && program.lock().is_some(),
    };
    for need in plan.needs.iter() {
        let Need::Rows { relation, rights, .. } = need else { continue };
        if only_locks && rights.without(Rights::SELECT) == Rights::UPDATE {
            raise(&mut levels, *relation, GATE_OF_ROW_LOCKS);
        } else if !rights.without(Rights::SELECT).is_none() {
            raise(&mut levels, *relation, GATE_OF_WRITES);
        }
    }
    follow_body(&mut levels, &plan.body);
    levels.into_iter().map(|(object, level)| Gate { object, level }).collect()
}

fn follow_body(levels: &mut BTreeMap<u32, u8>, body: &PlanBody) {
    match body {
        PlanBody::Insert(insert) => follow_keys(levels, &insert.rules),
        PlanBody::CopyFrom(copy) => follow_keys(levels, &copy.insert.rules),
        PlanBody::Update(update) => follow_keys(levels, &update.rules),
        PlanBody::Delete(delete) => follow_keys(levels, &delete.rules),
        PlanBody::Merge(merge) => follow_keys(levels, &merge.rules),
        PlanBody::With(parts) => parts.iter().for_each(|part| follow_body(levels, &part.plan.body)),
        PlanBody::Explain { plan, .. } => follow_body(levels, &plan.body),
        _ => {}
    }
}

fn raise(levels: &mut BTreeMap<u32, u8>, table: u32, level: u8) {
    levels.entry(table).and_modify(|known| *known = level.max(*known));
}

/// Foreign keys lock the rows that they check, and their actions write.
fn follow_keys(levels: &mut BTreeMap<u32, u8>, rules: &WriteRules) {
    raise(levels, rules.table.id.0, GATE_OF_WRITES);
    rules.routing.iter().flat_map(|routing| &routing.leaves).for_each(|leaf| follow_keys(levels, &leaf.rules));
    for link in &rules.foreign_keys {
        raise(levels, link.parent.id.0, GATE_OF_ROW_LOCKS);
    }
    for action in rules.referenced_by.iter() {
        raise(levels, action.link.child.id.0, GATE_OF_ROW_LOCKS);
        action.rules.iter().for_each(|following| follow_keys(levels, following));
    }
}

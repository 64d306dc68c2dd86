//! Which objects of the catalog a plan was made from: a transaction that has run it cannot commit once others have changed one of
//! them. They are those that the statement names, and those that foreign keys lead to.
//!
//! It may write to them only while they are open ([`Table::closed`]).
//!
//! What system tables show is not among them, as in PostgreSQL, whose SERIALIZABLE does not watch the catalog either.

use crate::catalog::store::descriptor_key;
use quorate_planner::catalog::acl::ObjectClass;
use quorate_planner::catalog::{Table, TableId};
use quorate_planner::plan::{Need, Plan, PlanBody, WriteRules};
use quorate_storage::Span;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The descriptors of the objects that a plan relies on.
pub fn relied_spans(plan: &Plan) -> Arc<[Span]> {
    relied_ids(plan).into_iter().map(|id| Span::point(&descriptor_key(id))).collect()
}

pub(crate) fn relied_ids(plan: &Plan) -> BTreeSet<u32> {
    let mut ids = BTreeSet::new();
    ids.extend(plan.needs.iter().filter_map(named));
    add_body(&mut ids, &plan.body);
    ids
}

/// A closed table that the plan writes to.
pub fn closed_table(body: &PlanBody) -> Option<TableId> {
    let rules = match body {
        PlanBody::Insert(insert) => &insert.rules,
        PlanBody::CopyFrom(copy) => &copy.insert.rules,
        PlanBody::Update(update) => &update.rules,
        PlanBody::Delete(delete) => &delete.rules,
        PlanBody::Merge(merge) => &merge.rules,
        PlanBody::With(parts) => return parts.iter().find_map(|part| closed_table(&part.plan.body)),
        PlanBody::Explain { options, plan } if options.analyze => return closed_table(&plan.body),
        _ => return None,
    };
    written(rules).find(|table| table.closed).map(|table| table.id)
}

fn written(rules: &WriteRules) -> impl Iterator<Item = &Table> {
    let leaves = rules.routing.iter().flat_map(|routing| &routing.leaves).map(|leaf| &*leaf.rules.table);
    std::iter::once(&*rules.table).chain(leaves).chain(rules.referenced_by.iter().map(|action| &*action.link.child))
}

/// The object that a need is about, if the catalog has a descriptor of it.
fn named(need: &Need) -> Option<u32> {
    match need {
        Need::Rows { relation: id, .. } | Need::Relation { id, .. } | Need::Column(id) | Need::DropType(id) => {
            Some(*id)
        }
        Need::Object { class, id, .. } | Need::Owner(class, id) => {
            let has_descriptor = matches!(
                class,
                ObjectClass::Table | ObjectClass::Sequence | ObjectClass::Schema | ObjectClass::Database
            ) || *class == ObjectClass::Type && *id >= quorate_planner::catalog::FIRST_USER_OID;
            has_descriptor.then_some(*id)
        }
        Need::CreateDatabases(_) | Need::Comment(_) | Need::StoredCall(_) | Need::Call { .. } => None,
    }
}

fn add_body(ids: &mut BTreeSet<u32>, body: &PlanBody) {
    match body {
        PlanBody::Insert(insert) => add_rules(ids, &insert.rules),
        PlanBody::CopyFrom(copy) => add_rules(ids, &copy.insert.rules),
        PlanBody::Update(update) => add_rules(ids, &update.rules),
        PlanBody::Delete(delete) => add_rules(ids, &delete.rules),
        PlanBody::Merge(merge) => add_rules(ids, &merge.rules),
        PlanBody::With(parts) => parts.iter().for_each(|part| add_body(ids, &part.plan.body)),
        PlanBody::Explain { plan, .. } => add_body(ids, &plan.body),
        PlanBody::Declare(cursor) => add_body(ids, &cursor.plan.body),
        PlanBody::LockTables { tables, .. } => ids.extend(tables.iter().map(|table| table.0)),
        PlanBody::Query(_)
        | PlanBody::Ddl(_)
        | PlanBody::CopyTo(_)
        | PlanBody::ShowRanges { .. }
        | PlanBody::ShowNodes
        | PlanBody::Analyze(_)
        | PlanBody::Notify { .. }
        | PlanBody::Nothing => {}
    }
}

fn add_rules(ids: &mut BTreeSet<u32>, rules: &WriteRules) {
    ids.extend(written(rules).map(|table| table.id.0));
    ids.extend(rules.foreign_keys.iter().map(|link| link.parent.id.0));
    ids.extend(rules.above.iter().map(|split| split.table.id.0));
    rules.routing.iter().flat_map(|routing| &routing.leaves).for_each(|leaf| add_rules(ids, &leaf.rules));
    for following in rules.referenced_by.iter().filter_map(|action| action.rules.as_ref()) {
        add_rules(ids, following);
    }
}

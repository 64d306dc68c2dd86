//! Which objects of the catalog a plan was made from: a transaction that has run it cannot commit once others have changed one of
//! them. They are those that the statement names, and those that foreign keys lead to.
//!
//! It may write to them only while they are open ([`Table::closed`]).
//!
//! What system tables show is not among them, as in PostgreSQL, whose SERIALIZABLE does not watch the catalog either.

use crate::catalog::store::descriptor_key;
use quorate_planner::catalog::acl::ObjectClass;
use quorate_planner::catalog::{Table, TableId};
use quorate_planner::plan::{ForeignKeyAction, ForeignKeyCheck, Insert, Need, Plan, PlanBody};
use quorate_storage::Span;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The descriptors of the objects that a plan relies on.
pub fn relied_spans(plan: &Plan) -> Arc<[Span]> {
    let mut ids = BTreeSet::new();
    ids.extend(plan.needs.iter().filter_map(named));
    add_body(&mut ids, &plan.body);
    ids.into_iter().map(|id| Span::point(&descriptor_key(id))).collect()
}

/// A closed table that the plan writes to.
pub fn closed_table(body: &PlanBody) -> Option<TableId> {
    let mut tables: Vec<&Table> = Vec::new();
    match body {
        PlanBody::Insert(insert) => tables.extend(written(&insert.table, &insert.referenced_by)),
        PlanBody::CopyFrom(copy) => tables.extend(written(&copy.insert.table, &copy.insert.referenced_by)),
        PlanBody::Update(update) => tables.extend(written(&update.table, &update.referenced_by)),
        PlanBody::Delete(delete) => tables.extend(written(&delete.table, &delete.referenced_by)),
        PlanBody::Explain { options, plan } if options.analyze => return closed_table(&plan.body),
        _ => {}
    }
    tables.into_iter().find(|table| table.closed).map(|table| table.id)
}

fn written<'p>(table: &'p Table, follow: &'p [ForeignKeyAction]) -> impl Iterator<Item = &'p Table> {
    std::iter::once(table).chain(follow.iter().map(|action| action.child.as_ref()))
}

/// The object that a need is about, if the catalog has a descriptor of it.
fn named(need: &Need) -> Option<u32> {
    match need {
        Need::Rows { relation: id, .. } | Need::Relation { id, .. } | Need::Column(id) => Some(*id),
        Need::Object { class, id, .. } | Need::Owner(class, id) => {
            let has_descriptor = matches!(
                class,
                ObjectClass::Table | ObjectClass::Sequence | ObjectClass::Schema | ObjectClass::Database
            );
            has_descriptor.then_some(*id)
        }
        Need::CreateDatabases(_) | Need::Comment(_) => None,
    }
}

fn add_body(ids: &mut BTreeSet<u32>, body: &PlanBody) {
    match body {
        PlanBody::Insert(insert) => add_insert(ids, insert),
        PlanBody::CopyFrom(copy) => add_insert(ids, &copy.insert),
        PlanBody::Update(update) => {
            ids.insert(update.table.id.0);
            add_parents(ids, &update.foreign_keys);
            add_children(ids, &update.referenced_by);
        }
        PlanBody::Delete(delete) => {
            ids.insert(delete.table.id.0);
            add_children(ids, &delete.referenced_by);
        }
        PlanBody::Explain { plan, .. } | PlanBody::Declare { plan, .. } => add_body(ids, &plan.body),
        PlanBody::LockTables { tables, .. } => ids.extend(tables.iter().map(|table| table.0)),
        PlanBody::Query(_)
        | PlanBody::Ddl(_)
        | PlanBody::CopyTo(_)
        | PlanBody::ShowRanges { .. }
        | PlanBody::ShowNodes
        | PlanBody::Nothing => {}
    }
}

fn add_insert(ids: &mut BTreeSet<u32>, insert: &Insert) {
    ids.insert(insert.table.id.0);
    add_parents(ids, &insert.foreign_keys);
    add_children(ids, &insert.referenced_by);
}

fn add_parents(ids: &mut BTreeSet<u32>, keys: &[ForeignKeyCheck]) {
    ids.extend(keys.iter().map(|check| check.parent.id.0));
}

fn add_children(ids: &mut BTreeSet<u32>, actions: &[ForeignKeyAction]) {
    for action in actions {
        ids.insert(action.child.id.0);
        add_parents(ids, &action.foreign_keys);
    }
}

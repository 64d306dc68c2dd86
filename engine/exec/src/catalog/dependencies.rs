//! The catalog objects that a plan relies on, each with the kind of use. A transaction that has run the plan cannot
//! commit once another has changed something that this use depends on (see `compare`).
//!
//! ```text
//!   read     the objects that the statement names
//!   lock     tables under FOR UPDATE and the other row locks, and those that foreign keys refer to
//!   write    the changed table, its partition ancestors, tables that cascades change, and the domains of new values
//!   whole    the objects that a schema change names
//! ```
//! A partition that is reached through its parent counts from the moment that rows in it are locked or written
//! ([`add_partition_dependency`]), so the upkeep of one partition does not concern the writers of another. A plan that is
//! [narrowed](quorate_planner::plan::PartitionPlans) to a partition relies on it from the start.
//!
//! A plan may write to tables only while they are open ([`Table::closed`]).
//!
//! Objects that are only shown by system tables do not count, as in PostgreSQL, whose SERIALIZABLE ignores the catalog
//! too.

use super::gates::table_gate_for_use;
use crate::catalog::store::descriptor_key;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{CatalogView, Table, TableId};
use quorate_planner::plan::partition::RouteStep;
use quorate_planner::plan::{Ddl, Plan, PlanBody, RequiredPrivilege, WriteRules};
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::{CatalogDependency, CatalogUseKind, LockWait, ObjectLockGate, Transaction};
use quorate_types::error::Result;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Objects by their ids.
pub(super) type UsedObjects = BTreeSet<(u32, CatalogUseKind)>;

/// The descriptors of the objects that a plan relies on.
pub fn catalog_dependencies(plan: &Plan) -> Arc<[CatalogDependency]> {
    used_objects(plan).into_iter().map(to_catalog_dependency).collect()
}

fn to_catalog_dependency((id, reliance): (u32, CatalogUseKind)) -> CatalogDependency {
    CatalogDependency { span: Span::point(&descriptor_key(id)), reliance }
}

/// The objects that a plan may use, whichever rows it meets.
pub(crate) fn dependency_ids(plan: &Plan) -> BTreeSet<u32> {
    let mut ids: BTreeSet<u32> = used_objects(plan).into_iter().map(|(id, _)| id).collect();
    for_each_write_target(&plan.body, &mut |rules, _| {
        let mut all = UsedObjects::new();
        add_write_rule_uses(&mut all, rules, true);
        ids.extend(all.into_iter().map(|(id, _)| id));
    });
    ids
}

/// The objects for which any change invalidates the plan.
pub(crate) fn strict_dependency_ids(plan: &Plan) -> Vec<u32> {
    used_objects(plan)
        .into_iter()
        .filter(|(_, reliance)| *reliance == CatalogUseKind::Whole)
        .map(|(id, _)| id)
        .collect()
}

pub(super) fn used_objects(plan: &Plan) -> UsedObjects {
    let mut uses = UsedObjects::new();
    for need in plan.needs.iter() {
        let Some(id) = privilege_object_id(need) else { continue };
        let rights = match need {
            RequiredPrivilege::Rows { rights, .. } => Some(*rights),
            // The partitions of a table that is read, and the source of LIKE.
            RequiredPrivilege::Object { class: ObjectClass::Table, rights, .. }
                if rights.without(Rights::SELECT).is_none() =>
            {
                Some(Rights::SELECT)
            }
            _ => None,
        };
        let changes = rights.is_some_and(|rights| !rights.without(Rights::SELECT).is_none());
        let is_type = matches!(need, RequiredPrivilege::Object { class: ObjectClass::Type, .. });
        let reliance = match &plan.body {
            PlanBody::Ddl(ddl) if matches!(**ddl, Ddl::Nothing) => CatalogUseKind::Read,
            PlanBody::Ddl(_) if rights != Some(Rights::SELECT) => CatalogUseKind::Whole,
            PlanBody::Query(_) | PlanBody::Declare(_) if changes => CatalogUseKind::Lock,
            _ if changes || is_type && plan.write_command_name().is_some() => CatalogUseKind::Write,
            _ => CatalogUseKind::Read,
        };
        uses.insert((id, reliance));
        if rights != Some(Rights::INSERT) {
            uses.insert((id, CatalogUseKind::Read));
        }
    }
    uses.extend(plan.locked_partitions.iter().map(|table| (table.0, CatalogUseKind::Lock)));
    if let PlanBody::LockTables { tables, .. } = &plan.body {
        uses.extend(tables.iter().map(|table| (table.0, CatalogUseKind::Read)));
    }
    for_each_write_target(&plan.body, &mut |rules, with_partitions| {
        add_write_rule_uses(&mut uses, rules, with_partitions)
    });
    uses
}

/// Relies on a partition and its ancestors, and passes their gates, before rows in it are locked or written.
///
/// # Errors
/// Those of [`Transaction::pass_gates`] and [`ensure_catalog_current`].
pub(crate) async fn add_partition_dependency(
    txn: &mut Transaction,
    catalog: &CatalogView,
    table: &Table,
    reliance: CatalogUseKind,
) -> Result<()> {
    ensure_catalog_current(txn, catalog)?;
    let ids = std::iter::once(table.id).chain(catalog.ancestors(table).map(|above| above.id));
    let uses: Vec<(u32, CatalogUseKind)> = ids.map(|id| (id.0, reliance)).collect();
    let gates: Vec<ObjectLockGate> = uses.iter().map(table_gate_for_use).collect();
    if !planted("partition-unrelied") {
        txn.add_catalog_dependencies(&uses.into_iter().map(to_catalog_dependency).collect());
    }
    if !txn.try_pass_gates(&gates) {
        // Rows that the holder of a lock has changed meanwhile are noticed when they are locked or written.
        txn.pass_gates(&gates, LockWait::Wait).await?;
    }
    Ok(())
}

/// Reliance is checked from the transaction's current catalog onwards. So a statement that adds objects while it runs
/// must restart if a wait has moved the transaction past the catalog that it was planned with.
pub(crate) fn ensure_catalog_current(txn: &Transaction, catalog: &CatalogView) -> Result<()> {
    let is_current = txn.catalog_id().0 == catalog.version() || planted("late-reliance-unchecked");
    if is_current { Ok(()) } else { Err(quorate_txn::Error::RestartStatement.into()) }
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
    written_tables(rules).find(|table| table.closed).map(|table| table.id)
}

fn written_tables(rules: &WriteRules) -> impl Iterator<Item = &Table> {
    let leaves = rules.routing.iter().flat_map(|routing| &routing.leaves).map(|leaf| &*leaf.rules.table);
    std::iter::once(&*rules.table).chain(leaves).chain(rules.referenced_by.iter().map(|action| &*action.link.child))
}

/// The object that a need is about, if the catalog has a descriptor of it.
fn privilege_object_id(need: &RequiredPrivilege) -> Option<u32> {
    match need {
        RequiredPrivilege::Rows { relation: id, .. }
        | RequiredPrivilege::Relation { id, .. }
        | RequiredPrivilege::Maintain(id)
        | RequiredPrivilege::Column(id)
        | RequiredPrivilege::DropType(id) => Some(*id),
        RequiredPrivilege::Object { class, id, .. } | RequiredPrivilege::Owner(class, id) => {
            let has_descriptor = matches!(
                class,
                ObjectClass::Table
                    | ObjectClass::Sequence
                    | ObjectClass::Schema
                    | ObjectClass::Database
                    | ObjectClass::Collation
                    | ObjectClass::Publication
                    | ObjectClass::Statistics
            ) || *class == ObjectClass::Type && *id >= quorate_planner::catalog::FIRST_USER_OID;
            has_descriptor.then_some(*id)
        }
        RequiredPrivilege::CreateDatabases(_)
        | RequiredPrivilege::Superuser(_)
        | RequiredPrivilege::Member(..)
        | RequiredPrivilege::Comment(_)
        | RequiredPrivilege::StoredCall(_)
        | RequiredPrivilege::Call { .. } => None,
    }
}

/// Visits the rules of each table that a statement changes, and says whether it relies on all partitions from the start.
fn for_each_write_target(body: &PlanBody, visit: &mut dyn FnMut(&WriteRules, bool)) {
    match body {
        PlanBody::Insert(insert) => visit(&insert.rules, false),
        // COPY cannot restart when it finds that a partition has changed.
        PlanBody::CopyFrom(copy) => visit(&copy.insert.rules, true),
        PlanBody::Update(update) => visit(&update.rules, false),
        PlanBody::Delete(delete) => visit(&delete.rules, false),
        PlanBody::Merge(merge) => visit(&merge.rules, false),
        PlanBody::With(parts) => parts.iter().for_each(|part| for_each_write_target(&part.plan.body, visit)),
        PlanBody::Explain { plan, .. } => for_each_write_target(&plan.body, visit),
        PlanBody::Declare(cursor) => for_each_write_target(&cursor.plan.body, visit),
        PlanBody::Query(_)
        | PlanBody::Ddl(_)
        | PlanBody::CopyTo(_)
        | PlanBody::LockTables { .. }
        | PlanBody::ShowRanges { .. }
        | PlanBody::ShowNodes
        | PlanBody::Analyze(_)
        | PlanBody::Notify { .. }
        | PlanBody::Nothing => {}
    }
}

fn add_write_rule_uses(uses: &mut UsedObjects, rules: &WriteRules, with_partitions: bool) {
    let written = std::iter::once(&rules.table).chain(rules.above.iter().map(|split| &split.table));
    uses.extend(written.map(|table| (table.id.0, CatalogUseKind::Write)));
    add_foreign_key_uses(uses, rules);
    let Some(routing) = &rules.routing else { return };
    for leaf in &routing.leaves {
        if leaf.is_sole && !planted("partition-unrelied") {
            add_write_rule_uses(uses, &leaf.rules, false)
        } else {
            add_foreign_key_uses(uses, &leaf.rules)
        }
    }
    if !with_partitions {
        return;
    }
    uses.extend(routing.leaves.iter().map(|leaf| (leaf.rules.table.id.0, CatalogUseKind::Write)));
    let mut routes = vec![&routing.root];
    while let Some(route) = routes.pop() {
        if let RouteStep::Split(split, ways) = route {
            uses.insert((split.table.id.0, CatalogUseKind::Write));
            routes.extend(ways);
        }
    }
}

/// Foreign keys lock the rows that they check, and their actions write.
fn add_foreign_key_uses(uses: &mut UsedObjects, rules: &WriteRules) {
    uses.extend(rules.foreign_keys.iter().map(|link| (link.parent.id.0, CatalogUseKind::Lock)));
    for action in rules.referenced_by.iter() {
        uses.extend([CatalogUseKind::Read, CatalogUseKind::Lock].map(|reliance| (action.link.child.id.0, reliance)));
        action.rules.iter().for_each(|following| add_write_rule_uses(uses, following, false));
    }
}

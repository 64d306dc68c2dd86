//! A running plan keeps using the definitions that it was made for, so a routine that it calls must not change them.

use quorate_planner::catalog::access::acl::Rights;
use quorate_planner::catalog::{CatalogView, Table, TableId};
use quorate_planner::plan::{Ddl, Plan, PlanBody, RequiredPrivilege, WriteRules};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;
use std::sync::Arc;

/// How much of a table's definition a plan relies on. Each variant includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TableUseLevel {
    /// The encoding of the table's keys and values.
    Layout,
    /// The table's position in a tree of partitions.
    Read,
    /// The table's constraints.
    Written,
}

/// Fails with 55006 if the catalog has changed in a way that the plan would overlook.
pub(super) fn refuse_in_use(plan: &Plan, old: &CatalogView, new: &CatalogView) -> Result<()> {
    match &plan.body {
        PlanBody::Ddl(ddl) if matches!(**ddl, Ddl::Truncate { .. }) => return Ok(()),
        PlanBody::Ddl(_) => {
            let message = format!("a function that changes definitions cannot be called by {}", plan.tag);
            return Err(Error::unsupported(message, "Call it in a statement of its own."));
        }
        _ => {}
    }
    for (id, used) in table_uses(plan, old) {
        let Some(before) = old.table(id) else { continue };
        if !new.table(id).is_some_and(|after| {
            is_plan_still_valid(before, after, used) && has_same_partition_bound(before, (old, new), used)
        }) {
            let message =
                format!("cannot change \"{}\" because it is being used by active queries in this session", before.name);
            return Err(Error::new(SqlState::OBJECT_IN_USE, message));
        }
    }
    Ok(())
}

fn table_uses(plan: &Plan, catalog: &CatalogView) -> BTreeMap<TableId, TableUseLevel> {
    let mut uses = BTreeMap::from_iter(
        crate::catalog::dependency_ids(plan).into_iter().map(|id| (TableId(id), TableUseLevel::Layout)),
    );
    let mut named = Vec::new();
    for need in plan.needs.iter() {
        if let RequiredPrivilege::Rows { relation, rights, .. } = need {
            named.push((
                TableId(*relation),
                if *rights == Rights::SELECT { TableUseLevel::Read } else { TableUseLevel::Written },
            ));
        }
    }
    for_each_write_rules(&plan.body, &mut |rules| {
        let followed = rules.referenced_by.iter().filter_map(|action| action.rules.as_ref());
        named.extend(followed.map(|rules| (rules.table.id, TableUseLevel::Written)));
    });
    for (table, used) in named.into_iter().filter_map(|(id, used)| Some((catalog.table(id)?, used))) {
        for below in catalog.partition_tree(table) {
            uses.entry(below.id).and_modify(|known| *known = used.max(*known)).or_insert(used);
        }
    }
    uses
}

fn for_each_write_rules(body: &PlanBody, visit: &mut dyn FnMut(&WriteRules)) {
    match body {
        PlanBody::Insert(insert) => visit(&insert.rules),
        PlanBody::Update(update) => visit(&update.rules),
        PlanBody::Delete(delete) => visit(&delete.rules),
        PlanBody::Merge(merge) => visit(&merge.rules),
        PlanBody::With(parts) => parts.iter().for_each(|part| for_each_write_rules(&part.plan.body, visit)),
        _ => {}
    }
}

/// Whether a plan made for one descriptor is still valid for another. A new field does not compile until it is handled
/// here.
fn is_plan_still_valid(before: &Arc<Table>, after: &Arc<Table>, used: TableUseLevel) -> bool {
    let Table {
        columns,
        primary,
        indexes,
        partitioning,
        partition_of,
        checks,
        foreign_keys,
        // Names and bookkeeping.
        id: _,
        schema: _,
        name: _,
        next_column: _,
        closed: _,
        persistence: _,
        links: _,
        options: _,
        identity: _,
        provenance: _,
        // It changes only with the IDs of the indexes.
        group: _,
        // These take effect from the next statement on.
        referenced_by: _,
        security: _,
        view: _,
        triggers: _,
        switches: _,
    } = &**after;
    let has_layout = || (columns, primary, indexes) == (&before.columns, &before.primary, &before.indexes);
    let has_place = || (partitioning, partition_of) == (&before.partitioning, &before.partition_of);
    let has_no_new_constraint = || {
        checks.iter().all(|check| before.checks.iter().any(|known| known.id == check.id))
            && foreign_keys.iter().all(|key| before.foreign_keys.iter().any(|known| known.id == key.id))
    };
    Arc::ptr_eq(before, after)
        || has_layout()
            && (used < TableUseLevel::Read || has_place())
            && (used < TableUseLevel::Written || has_no_new_constraint())
}

/// Whether the same rows belong to a partition as before. A default partition loses some to each new one beside it.
fn has_same_partition_bound(table: &Arc<Table>, (old, new): (&CatalogView, &CatalogView), used: TableUseLevel) -> bool {
    let keeps = |(below, above): (&Arc<Table>, &Arc<Table>)| {
        let is_default = above.partitioning.as_ref().is_some_and(|it| it.default_partition() == Some(below.id));
        new.table(above.id).is_some_and(|now| {
            now.partition_of == above.partition_of && (!is_default || now.partitioning == above.partitioning)
        })
    };
    used < TableUseLevel::Written
        || std::iter::once(table).chain(old.ancestors(table)).zip(old.ancestors(table)).all(keeps)
}

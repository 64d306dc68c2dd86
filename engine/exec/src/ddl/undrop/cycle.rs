//! The circle of an UNDROP: the named table, and the tables, views and routines in a dependency cycle with it, such as
//! two tables whose policies read each other. They are restored in one statement: none could come back first, and
//! leaving out a policy might expose rows.
//!
//! Invariant: all members were dropped in one commit and have been gone since, so the catalog before that commit has
//! their last definitions.

use super::DroppedTable;
use quorate_planner::catalog::{DependencyKind, Descriptor, SharedDescriptor, Table, TableId};
use quorate_sort::IndirectSort;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A table with its partitions, a view, or a routine.
pub(super) struct UndroppedObject {
    pub head: Descriptor,
    /// The partitions, each before its own partitions.
    pub partitions: Vec<Table>,
}

impl UndroppedObject {
    fn of(dropped: &DroppedTable, id: u32) -> Option<UndroppedObject> {
        let mut head = dropped.then.descriptor(id)?.to_descriptor();
        let Descriptor::Table(root) = &mut head else { return Some(UndroppedObject { head, partitions: Vec::new() }) };
        root.detach_from_parent();
        let below = |table: &mut Table| -> Vec<Table> {
            let retained =
                table.partitioning.as_ref().map(|it| it.filter_partitions(|id| dropped.went.contains(&id.0)));
            table.partitioning = retained.map(Arc::new);
            dropped.then.partitions_of(table).iter().map(|partition| Table::clone(partition)).collect()
        };
        let (mut partitions, mut next) = (below(root), 0);
        while let Some(more) = partitions.get_mut(next).map(below) {
            partitions.extend(more);
            next += 1;
        }
        Some(UndroppedObject { head, partitions })
    }

    pub fn tables(&self) -> impl Iterator<Item = &Table> {
        let head = if let Descriptor::Table(table) = &self.head { Some(table) } else { None };
        head.into_iter().chain(&self.partitions)
    }

    pub fn tables_mut(&mut self) -> impl Iterator<Item = &mut Table> {
        let head = if let Descriptor::Table(table) = &mut self.head { Some(table) } else { None };
        head.into_iter().chain(&mut self.partitions)
    }

    pub fn ids(&self) -> impl Iterator<Item = u32> {
        std::iter::once(self.head.id()).chain(self.partitions.iter().map(|partition| partition.id.0))
    }

    /// The heads of the dropped objects that must return with this member. Foreign keys and the parent of a partition do not count.
    fn required_object_ids(&self, dropped: &DroppedTable) -> BTreeSet<u32> {
        let keys: BTreeSet<u32> = self.tables().flat_map(|table| &table.foreign_keys).map(|key| key.id).collect();
        let edges = self.ids().flat_map(|id| dropped.then.uses_of(id));
        let needed = edges.filter(|edge| edge.tie == DependencyKind::Normal && !keys.contains(&edge.user.id));
        needed.filter_map(|edge| root_object_id(dropped, edge.used.id)).collect()
    }
}

/// The id of the table, view or routine whose return brings an object back.
pub(super) fn containing_object_id(object: &SharedDescriptor) -> Option<u32> {
    match object {
        SharedDescriptor::Table(_) | SharedDescriptor::Routine(_) => Some(object.id()),
        SharedDescriptor::Sequence(sequence) => sequence.owned_by.map(|(table, _)| table.0),
        _ => None,
    }
}

/// The head of the member that an object would return with.
fn root_object_id(dropped: &DroppedTable, object: u32) -> Option<u32> {
    let (then, named) = (&dropped.then, &dropped.table);
    let id =
        then.containing_descriptor(object).and_then(containing_object_id).filter(|id| dropped.went.contains(id))?;
    let above = then.table(TableId(id)).into_iter().flat_map(|table| then.ancestors(table)).map(|table| table.id.0);
    let chain: Vec<u32> = std::iter::once(id).chain(above.take_while(|id| dropped.went.contains(id))).collect();
    if chain.contains(&named.id.0) {
        return Some(named.id.0);
    }
    // A partition that is named comes back as a table of its own, so the tables above it stay away.
    chain.last().copied().filter(|top| then.ancestors(named).all(|above| above.id.0 != *top))
}

/// The partitions that the `returning` tables had before the drop, and that do not return with them.
pub(super) fn omitted_partitions(dropped: &DroppedTable, returning: &BTreeSet<u32>) -> Vec<Arc<Table>> {
    let tables = returning.iter().filter_map(|id| dropped.then.table(TableId(*id)));
    tables.flat_map(|table| dropped.then.partitions_of(table)).filter(|it| !returning.contains(&it.id.0)).collect()
}

/// Marks foreign keys NOT VALID if their rows may refer to a partition that is `omitted_partitions`. Returns their tables and
/// names.
pub(super) fn mark_foreign_keys_not_valid(
    dropped: &DroppedTable,
    members: &mut [UndroppedObject],
    left_out: &[Arc<Table>],
) -> Vec<(TableId, String)> {
    let above: BTreeSet<TableId> = left_out.iter().flat_map(|it| dropped.then.ancestors(it)).map(|it| it.id).collect();
    let mut doubted = Vec::new();
    for table in members.iter_mut().flat_map(UndroppedObject::tables_mut) {
        for key in table.foreign_keys.iter_mut().filter(|key| above.contains(&key.parent)) {
            key.validated = false;
            doubted.push((table.id, key.name.clone()));
        }
    }
    doubted
}

/// The named table first, and then the others of its circle. They keep only the foreign keys among themselves.
pub(super) fn dependency_cycle_members(dropped: &DroppedTable) -> Vec<UndroppedObject> {
    let named = dropped.table.id.0;
    let (mut needed, mut users) = (BTreeMap::new(), BTreeMap::<u32, Vec<u32>>::new());
    let (mut waiting, mut seen) = (vec![named], BTreeSet::from([named]));
    while let Some(id) = waiting.pop() {
        let Some(member) = UndroppedObject::of(dropped, id) else { continue };
        for used in member.required_object_ids(dropped) {
            users.entry(used).or_default().push(id);
            waiting.extend(seen.insert(used).then_some(used));
        }
        needed.insert(id, member);
    }
    // The circle is the strongly connected component of the named table in the graph of needs.
    let (mut members, mut waiting) = (Vec::new(), vec![named]);
    while let Some(id) = waiting.pop() {
        members.extend(needed.remove(&id));
        waiting.extend(users.remove(&id).unwrap_or_default());
    }
    members.indirect_sort_by_key(|member| (member.head.id() != named, member.head.id()));
    let ids: BTreeSet<u32> = members.iter().flat_map(UndroppedObject::ids).collect();
    for table in members.iter_mut().flat_map(UndroppedObject::tables_mut) {
        table.foreign_keys.retain(|key| ids.contains(&key.parent.0));
        table.referenced_by.retain(|reference| ids.contains(&reference.child.0));
    }
    members
}

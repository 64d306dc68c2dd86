//! Comparisons for the transaction layer: whether two rows agree in some columns, and whether plans made for one definition
//! stay valid under another.

use super::gates::{ROW_EXCLUSIVE_LEVEL, ROW_SHARE_LEVEL};
use quorate_planner::catalog::{CheckConstraint, Descriptor, Index, Table, UserType};
use quorate_txn::{DEFINITION_PSEUDO_COLUMN, LOCKED_USE_MARKER, ValueComparator, WRITTEN_USE_MARKER};
use quorate_types::row::ColumnComparator;

/// Compares rows and definitions.
#[derive(Clone, Copy, Debug)]
pub struct StoredValueComparator;

impl ValueComparator for StoredValueComparator {
    fn passes(&self, value: &[u8], filter: &[u32]) -> bool {
        super::read_filter::matches_filter(value, filter).unwrap_or(true)
    }

    fn same(&self, one: &[u8], other: &[u8], columns: &[u32]) -> bool {
        let serves = match columns {
            [DEFINITION_PSEUDO_COLUMN, LOCKED_USE_MARKER] => keeps_locks_valid,
            [DEFINITION_PSEUDO_COLUMN, WRITTEN_USE_MARKER] => keeps_writes_valid,
            [DEFINITION_PSEUDO_COLUMN, ..] => keeps_plans_valid,
            _ => return ColumnComparator.same(one, other, columns),
        };
        match (Descriptor::from_bytes(one), Descriptor::from_bytes(other)) {
            (Ok(Descriptor::Table(before)), Ok(Descriptor::Table(after))) => serves(&before, &after),
            (Ok(Descriptor::Sequence(before)), Ok(Descriptor::Sequence(after))) => {
                before.counter_id() == after.counter_id()
            }
            (Ok(Descriptor::Type(before)), Ok(Descriptor::Type(after)))
                if columns == [DEFINITION_PSEUDO_COLUMN, WRITTEN_USE_MARKER] =>
            {
                keeps_values_valid(&before, &after)
            }
            // A plan needs only that these exist.
            (Ok(Descriptor::Database(_) | Descriptor::Schema(_)), Ok(_)) => true,
            (Ok(before), Ok(after)) => before == after,
            _ => false,
        }
    }
}

/// Whether a plan made for `before` is valid for `now`. Names do not matter, nor whether an index that the plan writes
/// to is ready, nor whether a constraint that it checks has been validated for old rows.
fn keeps_plans_valid(before: &Table, now: &Table) -> bool {
    // A plan made for a closed table only reads it.
    let is_open = before.closed || !now.closed;
    is_open && normalized_for_comparison(before) == normalized_for_comparison(now)
}

/// Whether rows that were written for `before` are right for `now`. Those of a partitioned table rely on their own partitions too.
fn keeps_writes_valid(before: &Table, now: &Table) -> bool {
    let mut before = before.clone();
    let needed = |index: &&Index| now.index(index.id).is_some() || may_enforce_constraint(&before, index);
    before.indexes = before.indexes.iter().filter(needed).cloned().collect();
    if before.links.partition_changes == now.links.partition_changes {
        return keeps_plans_valid(&before, now);
    }
    keeps_plans_valid(&before.without_partition_changes(), &now.clone().without_partition_changes())
}

/// Whether the rows that were locked or looked up under `before` still have the same keys and meaning.
fn keeps_locks_valid(before: &Table, now: &Table) -> bool {
    let mut keys = before.indexes.iter().filter(|index| may_enforce_constraint(before, index));
    let (old, new) = (normalized_for_comparison(before), normalized_for_comparison(now));
    (before.partition_of, before.primary.id) == (now.partition_of, now.primary.id)
        && keys.all(|index| now.index(index.id).is_some())
        && old.columns.iter().all(|column| new.column(column.id).is_some_and(|kept| kept.ty == column.ty))
}

/// Whether an index may have been used to check a constraint. Any other index can be dropped without harm to
/// transactions that have written its entries.
fn may_enforce_constraint(table: &Table, index: &Index) -> bool {
    let finds_children = || table.foreign_keys.iter().any(|key| index.begins_with(&key.columns));
    index.deferral.is_deferrable() || index.ready && (index.is_unique_or_exclusion() || finds_children())
}

/// Whether every constraint that the type has now was already checked under `before`.
pub(crate) fn keeps_values_valid(before: &UserType, now: &UserType) -> bool {
    (before.not_null || !now.not_null)
        && now.checks.iter().all(|check| before.checks.iter().any(|it| it.id == check.id))
}

/// The lowest gate whose transactions cannot commit after a change of a table.
pub(crate) fn lowest_invalidated_gate(before: &Table, after: &Table) -> Option<u8> {
    if !keeps_locks_valid(before, after) {
        return Some(ROW_SHARE_LEVEL);
    }
    (!keeps_writes_valid(&before.without_derived_lists(), &after.without_derived_lists()))
        .then_some(ROW_EXCLUSIVE_LEVEL)
}

fn normalized_for_comparison(before: &Table) -> Table {
    let mut table = Table { name: String::new(), closed: false, ..before.clone() };
    table.set_identity(Default::default(), None);
    for column in before.checks.iter().filter_map(CheckConstraint::not_null_column) {
        table.set_nullable(column, false, None);
    }
    for column in &mut table.columns {
        column.name.clear();
        column.not_null_name.clear();
        // Labels are names too, and no row that the plan can see has a new one.
        if column.ty.element().unwrap_or(&column.ty).labels().is_some() {
            column.ty = quorate_types::stable::Type::from(&column.ty).into();
        }
    }
    for index in std::iter::once(&mut table.primary).chain(&mut table.indexes) {
        index.name.clear();
        index.ready = true;
    }
    for check in &mut table.checks {
        check.name.clear();
        check.validated = true;
    }
    for key in &mut table.foreign_keys {
        key.name.clear();
        key.validated = true;
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_planner::catalog::{Column, ColumnId, Index, IndexColumn, IndexId};
    use quorate_types::Type;

    #[test]
    fn a_plan_does_not_mind_names_and_minds_what_it_has_to_write() {
        let index = |id, ready| Index {
            id: IndexId(id),
            columns: vec![IndexColumn::ascending(ColumnId(1))],
            ready,
            ..Index::default()
        };
        let mut table = Table { next_column: 1, primary: index(1, true), ..Table::default() };
        table.add_column(Column::new("a", Type::Int4));
        table.indexes.push(index(2, false));
        let same = |change: fn(&mut Table)| {
            let mut changed = table.clone();
            change(&mut changed);
            let [before, after] = [&table, &changed].map(|table| Descriptor::Table(table.clone()).to_bytes().unwrap());
            StoredValueComparator.same(&before, &after, &[DEFINITION_PSEUDO_COLUMN])
        };
        assert!(same(|table| table.indexes[0].ready = true));
        assert!(same(|table| table.columns[0].name = "b".into()));
        assert!(!same(|table| table.closed = true));
        assert!(!same(|table| table.indexes.clear()));
        assert!(!same(|table| table.columns[0].ty = Type::Int8));
        let gate = |change: fn(&mut Table)| {
            let mut changed = table.clone();
            change(&mut changed);
            lowest_invalidated_gate(&table, &changed)
        };
        assert_eq!(gate(|table| table.indexes.clear()), None);
        assert_eq!(gate(|table| table.indexes[0].id = IndexId(3)), Some(ROW_EXCLUSIVE_LEVEL));
        assert_eq!(gate(|table| table.links.bound_changes += 1), Some(ROW_EXCLUSIVE_LEVEL));
        assert_eq!(gate(|table| table.primary.id = IndexId(3)), Some(ROW_SHARE_LEVEL));
    }
}

//! Comparisons for the transaction layer: whether two rows agree in some columns, and whether plans made for one definition
//! stay valid under another.

use quorate_planner::catalog::{Descriptor, Table};
use quorate_txn::{Compare, DEFINITION};
use quorate_types::row::RowCompare;

/// Compares rows and definitions.
#[derive(Clone, Copy, Debug)]
pub struct ValueCompare;

impl Compare for ValueCompare {
    fn same(&self, one: &[u8], other: &[u8], columns: &[u32]) -> bool {
        if *columns != [DEFINITION] {
            return RowCompare.same(one, other, columns);
        }
        match (Descriptor::from_bytes(one), Descriptor::from_bytes(other)) {
            (Ok(Descriptor::Table(before)), Ok(Descriptor::Table(after))) => serves_plans_of(&before, &after),
            // Databases, schemas and sequences: that they are there.
            (Ok(_), Ok(_)) => true,
            _ => false,
        }
    }
}

/// Whether a plan made for `before` is right for `now`: names are none of its business, nor whether an index that it writes to
/// is ready, or a check that it makes holds for old rows.
fn serves_plans_of(before: &Table, now: &Table) -> bool {
    // A plan made for a closed table only reads it.
    let is_open = before.closed || !now.closed;
    is_open && plain(before) == plain(now)
}

fn plain(before: &Table) -> Table {
    let mut table = Table { name: String::new(), closed: false, ..before.clone() };
    table.columns.iter_mut().for_each(|column| column.name.clear());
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
    use quorate_planner::catalog::{Column, ColumnId, Index, IndexColumn, IndexId, SchemaId, TableId};
    use quorate_types::Type;

    #[test]
    fn a_plan_does_not_mind_names_and_minds_what_it_has_to_write() {
        let column = Column {
            id: ColumnId(1),
            name: "a".into(),
            ty: Type::Int4,
            nullable: false,
            default: None,
            identity: None,
            hidden: false,
        };
        let index = |id, ready| Index {
            id: IndexId(id),
            name: format!("i{id}"),
            columns: vec![IndexColumn { column: ColumnId(1), descending: false }],
            unique: false,
            constraint: false,
            ready,
            nulls_equal: false,
        };
        let table = Table {
            id: TableId(20_000),
            schema: SchemaId(2_200),
            name: "t".into(),
            columns: vec![column],
            next_column: 2,
            primary: index(1, true),
            indexes: vec![index(2, false)],
            checks: Vec::new(),
            foreign_keys: Vec::new(),
            referenced_by: Vec::new(),
            closed: false,
        };
        let same = |change: fn(&mut Table)| {
            let mut changed = table.clone();
            change(&mut changed);
            let [before, after] = [&table, &changed].map(|table| Descriptor::Table(table.clone()).to_bytes().unwrap());
            ValueCompare.same(&before, &after, &[DEFINITION])
        };
        assert!(same(|table| table.indexes[0].ready = true));
        assert!(same(|table| table.columns[0].name = "b".into()));
        assert!(!same(|table| table.closed = true));
        assert!(!same(|table| table.indexes.clear()));
        assert!(!same(|table| table.columns[0].ty = Type::Int8));
    }
}

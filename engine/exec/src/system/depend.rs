//! `pg_depend`: which object goes, or cannot go, with which other.
//!
//! ```text
//!   sequence ─a─► column that owns it (i: of an identity)     default ─a─► its column     default ─n─► its sequence
//!   constraint ─a─► its columns     foreign key ─n─► index and columns of the parent      index ─i─► its constraint
//!   index without constraint ─a─► its columns                 row type ─i─► table          relation ─n─► schema
//!   what is Quorate's own ─e─► extension
//! ```

use super::super::function::{check_columns, named_sequences};
use super::classes::{default_oid, number};
use super::indexes::referenced_index;
use super::{Rows, letter, named_indexes, oid};
use quorate_planner::catalog::{ColumnId, Sequence, Table, system};
use quorate_types::Value;

/// OIDs of the catalogs that hold the objects.
const CLASS: u32 = 1_259;
const TYPE: u32 = 1_247;
const ATTRDEF: u32 = 2_604;
const CONSTRAINT: u32 = 2_606;
const NAMESPACE: u32 = system::NAMESPACE_CLASS;
const EXTENSION: u32 = 3_079;

/// A catalog, an OID in it, and of tables a column or 0.
type Object = (u32, u32, i16);

fn depends(rows: &mut Rows<'_>, (class, object, part): Object, (of_class, of, of_part): Object, kind: char) {
    rows.push([
        ("classid", oid(class)),
        ("objid", oid(object)),
        ("objsubid", Value::Int4(i32::from(part))),
        ("refclassid", oid(of_class)),
        ("refobjid", oid(of)),
        ("refobjsubid", Value::Int4(i32::from(of_part))),
        ("deptype", letter(kind)),
    ]);
}

/// Fills the table.
pub fn fill(rows: &mut Rows<'_>) {
    let relations = rows.asked.relations(rows.env);
    let extension = (EXTENSION, system::EXTENSION, 0);
    depends(rows, (NAMESPACE, system::QUORATE_ID.0, 0), extension, 'e');
    for table in relations.system.iter().filter(|table| table.schema == system::QUORATE_ID) {
        depends(rows, (CLASS, table.oid, 0), extension, 'e');
    }
    relations.sequences.iter().for_each(|sequence| of_sequence(rows, sequence));
    relations.tables.iter().for_each(|table| of_table(rows, table));
}

/// Whether the query may ask for objects of this catalog.
fn wants(rows: &Rows<'_>, class: u32) -> bool {
    let fits = |value: &Value| !matches!(value, Value::Oid(oid) if *oid != class);
    rows.asked.values_of("classid").is_none_or(|values| values.iter().any(fits))
}

fn of_sequence(rows: &mut Rows<'_>, sequence: &Sequence) {
    let own = (CLASS, sequence.id.0, 0);
    depends(rows, own, (NAMESPACE, sequence.schema.0, 0), 'n');
    if let Some((table, column)) = sequence.owned_by {
        let owner = rows.env.facts.catalog.table(table).and_then(|table| table.column(column));
        let is_identity = owner.is_some_and(|owner| owner.identity.is_some());
        depends(rows, own, (CLASS, table.0, number(column)), if is_identity { 'i' } else { 'a' });
    }
}

fn of_table(rows: &mut Rows<'_>, table: &Table) {
    let (defaults, checks) = (wants(rows, ATTRDEF), wants(rows, CONSTRAINT));
    let own = |column: ColumnId| (CLASS, table.id.0, number(column));
    let (row, array) = (system::row_type(table.id.0), system::row_array_type(table.id.0));
    depends(rows, (CLASS, table.id.0, 0), (NAMESPACE, table.schema.0, 0), 'n');
    depends(rows, (TYPE, array, 0), (TYPE, row, 0), 'i');
    depends(rows, (TYPE, row, 0), (CLASS, table.id.0, 0), 'i');
    for (_, column) in table.visible_columns().filter(|_| defaults) {
        let Some(default) = column.shown_default() else { continue };
        let object = (ATTRDEF, default_oid(table, column.id), 0);
        for sequence in named_sequences(rows.env, default) {
            depends(rows, object, (CLASS, sequence, 0), 'n');
        }
        depends(rows, object, own(column.id), 'a');
    }
    for check in table.checks.iter().filter(|_| checks) {
        for column in check_columns(rows.env, table, check) {
            depends(rows, (CONSTRAINT, check.id, 0), own(column), 'n');
            depends(rows, (CONSTRAINT, check.id, 0), own(column), 'a');
        }
    }
    for index in named_indexes(table) {
        let object = if index.constraint { (CONSTRAINT, index.id.0, 0) } else { (CLASS, index.id.0, 0) };
        if index.constraint {
            depends(rows, (CLASS, index.id.0, 0), object, 'i');
        }
        index.columns.iter().for_each(|key| depends(rows, object, own(key.column), 'a'));
    }
    for key in &table.foreign_keys {
        let object = (CONSTRAINT, key.id, 0);
        for column in &key.parent_columns {
            depends(rows, object, (CLASS, key.parent.0, number(*column)), 'n');
        }
        if let Some(index) = referenced_index(rows, key) {
            depends(rows, object, (CLASS, index.id.0, 0), 'n');
        }
        key.columns.iter().for_each(|column| depends(rows, object, own(*column), 'a'));
    }
}

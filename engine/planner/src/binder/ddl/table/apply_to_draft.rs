//! The effect of an action of ALTER TABLE on the binder's copy of the table.

use crate::catalog::{CheckConstraint, Column, ColumnId, Index, IndexColumn, Table};
use crate::plan::changes::ddl::AlterAction;
use quorate_types::Value;

/// Changes the columns and constraints of a table as the executor will, for the actions that follow.
pub(in crate::binder) fn apply_action_to_draft(table: &mut Table, action: &AlterAction) {
    let change = |table: &mut Table, id: &ColumnId, change: &dyn Fn(&mut Column)| {
        table.columns.iter_mut().filter(|column| column.id == *id).for_each(change);
    };
    match action {
        AlterAction::AddColumn { column, serial, fill: _ } => {
            let place = table.add_column(column.clone());
            if serial.is_some() {
                table.columns[place].nullable = false;
            }
        }
        AlterAction::DropColumn { column, checks, cascade: _ } => {
            if table.primary.columns.iter().any(|key| key.column == *column) {
                remove_primary_key(table);
            }
            table.columns.retain(|candidate| candidate.id != *column);
            table.checks.retain(|check| !checks.contains(&check.name));
            table.foreign_keys.retain(|key| !key.columns.contains(column));
            table.indexes.retain(|index| !index.used_columns().contains(column));
        }
        AlterAction::Keys(change) => super::key_change::apply_key_change_to_draft(table, change),
        AlterAction::AddPrimaryKey(key) if !key.can_be_primary_index() => table.indexes.push(key.clone()),
        AlterAction::AddPrimaryKey(key) => {
            table.columns.retain(|column| !column.is_rowid());
            table.primary = key.clone();
            for column in &key.columns {
                change(table, &column.column, &|column| column.nullable = false);
            }
        }
        AlterAction::AddUnique(key) => table.indexes.push(key.clone()),
        AlterAction::AddCheck { check, not_valid } => {
            let (name, expression) = (check.name.clone(), check.expression.clone());
            table.checks.push(CheckConstraint {
                id: 0,
                name,
                expression,
                validated: !not_valid,
                is_not_null: check.is_not_null,
            });
        }
        AlterAction::AddForeignKey { key, not_valid } => table.foreign_keys.push(key.descriptor(table.id, !not_valid)),
        AlterAction::DropConstraint { name, cascade: _ } if table.primary.name == *name => remove_primary_key(table),
        AlterAction::DropConstraint { name, cascade: _ } => {
            table.checks.retain(|check| check.name != *name);
            table.foreign_keys.retain(|key| key.name != *name);
            table.indexes.retain(|index| !index.constraint || index.name != *name);
        }
        AlterAction::SetDefault { column, default } => {
            change(table, column, &|column| column.set_default(default.clone()));
        }
        AlterAction::SetNullable { column, nullable, name } => table.set_nullable(*column, *nullable, name.as_deref()),
        AlterAction::SetTypes { types, convert } => {
            convert.iter().for_each(|convert| table.replace_stored_sql(&convert.texts));
            for (column, ty) in types {
                change(table, column, &|column| column.ty = ty.clone());
            }
        }
        AlterAction::DropIdentity { column, sequence: _ } => {
            change(table, column, &|column| (column.identity, column.default) = (None, None));
        }
        AlterAction::AddIdentity { column, identity, sequence: _ }
        | AlterAction::SetIdentity { column, identity, sequence: _ } => {
            change(table, column, &|column| column.identity = Some(*identity));
        }
        AlterAction::RenameColumn { column, name, checks } => {
            change(table, column, &|column| column.name.clone_from(name));
            table.rewrite_checks(checks);
        }
        AlterAction::SetOptions { index, options } => table.set_options(*index, options),
        AlterAction::SetStamps(true) if table.has_xmin_stamps() => {}
        AlterAction::SetStamps(true) => table.add_xmin_stamps(&Value::Null),
        AlterAction::SetStamps(false) => table.columns.retain(|column| !column.is_xmin_stamp()),
        AlterAction::SetClustered(index) => table.set_clustered(index.as_deref()),
        AlterAction::SetReplicaIdentity { identity, index } => table.set_identity(*identity, index.as_deref()),
        AlterAction::SetView(view) => table.view = Some(view.clone()),
        AlterAction::RenameConstraint { from: _, to: _ }
        | AlterAction::SetLogged(_)
        | AlterAction::EnableRowSecurity(_)
        | AlterAction::ForceRowSecurity(_)
        | AlterAction::SetOwner(_)
        | AlterAction::Reindex(_)
        | AlterAction::Validate { name: _, condition: _ } => {}
    }
}

fn remove_primary_key(table: &mut Table) {
    let column = table.add_rowid();
    let columns = vec![IndexColumn::ascending(column)];
    table.primary =
        Index { name: String::new(), columns, constraint: false, include: Vec::new(), ..table.primary.clone() };
}

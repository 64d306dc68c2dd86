//! ALTER TABLE and CREATE INDEX in a tree of partitions.
//!
//! An action on a column is bound again for each table below. New indexes and constraints reach those in the executor, and
//! dropped ones through the graph of dependencies.

use super::super::Binder;
use super::super::scope::ident;
use crate::binder::ddl::table::not_null;
use crate::catalog::table::row_stamp::XMIN_NAME;
use crate::catalog::{CatalogView, ColumnId, Table};
use crate::parser::TableAction;
use crate::plan::Ddl;
use crate::plan::changes::ddl::{AlterAction, KeyChange};
use crate::plan::partition::PartitionDdl;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, AlterTableOperation as Op, ColumnOption};

/// A CREATE INDEX, for the partitions too if its table has any.
pub(in crate::binder) fn extend_index_to_partitions(ddl: Ddl) -> Result<Ddl> {
    match ddl {
        Ddl::CreateIndex { table, concurrently: true, .. } if table.partitioning.is_some() => {
            let message = format!("cannot create index on partitioned table \"{}\" concurrently", table.name);
            Err(Error::unsupported(message, "Create it ON ONLY the table, then on each partition, and attach those."))
        }
        Ddl::CreateIndex { table, index, .. } if table.partitioning.is_some() => {
            Ok(Ddl::Partition(Box::new(PartitionDdl::Index { table, index: Box::new(index), only: false })))
        }
        other => Ok(other),
    }
}

fn fail_invalid_definition(message: String) -> Result<()> {
    Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message))
}

impl Binder<'_> {
    /// An ALTER TABLE that is bound for its own table, with the steps for the tables below that.
    pub(in crate::binder) fn alter_partitions(&mut self, ddl: Ddl, written: &[TableAction], only: bool) -> Result<Ddl> {
        let Ddl::AlterTable { table, actions } = ddl else { return Ok(ddl) };
        let catalog = self.context.catalog;
        if let Some(parent) = catalog.parent_of(&table) {
            actions.iter().try_for_each(|action| self.refuse_in_partition(&table, parent, action))?;
        }
        if table.partitioning.is_none() {
            return Ok(Ddl::AlterTable { table, actions });
        }
        let tree = catalog.partition_tree(&table);
        for action in &actions {
            tree.iter().try_for_each(|below| refuse_partition_key_change(&table, below, action))?;
            if only && tree.len() > 1 {
                refuse_alter_only(action)?;
            }
        }
        // A trigger is stored with the partitioned table alone, and only superusers suspend keys. Other changes need the owner
        // of each partition too.
        let stays_here = |it: &AlterAction| {
            it.leaves_partitions_unchanged()
                || matches!(it, AlterAction::Keys(KeyChange::Triggers(..) | KeyChange::Suspend(_)))
        };
        let recurses = !only && !actions.iter().all(stays_here);
        let (mut steps, notices) = (vec![(table.clone(), actions)], self.notices.len());
        for below in tree.iter().skip(1).filter(|_| recurses) {
            let own =
                written.iter().filter_map(|action| action_for_partition(catalog, (&table, below), action).transpose());
            let own = own.collect::<Result<Vec<_>>>()?;
            let parts = [catalog.schema_name(below.schema).unwrap_or_default(), below.name.as_str()];
            let name = ast::ObjectName::from(parts.map(|part| ast::Ident::with_quote('"', part)).to_vec());
            if let Ddl::AlterTable { table, mut actions } = self.alter_table("TABLE", &name, false, &own)? {
                // A drop is bound only so that the other actions see its name as free.
                actions.retain(|action| !matches!(action, AlterAction::DropColumn { .. }));
                steps.push((table, actions));
            }
        }
        self.notices.truncate(notices);
        Ok(Ddl::Partition(Box::new(PartitionDdl::Alter { steps, only })))
    }

    /// A partition keeps the columns and constraints of its parent.
    fn refuse_in_partition(&self, table: &Table, parent: &Table, action: &AlterAction) -> Result<()> {
        let name = |id: &ColumnId| table.column(*id).map_or("", |column| column.name.as_str());
        let is_inherited = |name: &str| self.context.catalog.inherited_constraint(table, name).is_some();
        let is_part = |name: &str| table.all_indexes().any(|index| index.name == name && index.parent.is_some());
        match action {
            AlterAction::AddColumn { .. } => {
                Err(Error::new(SqlState::WRONG_OBJECT_TYPE, "cannot add column to a partition"))
            }
            AlterAction::DropColumn { column, .. } => {
                fail_invalid_definition(format!("cannot drop inherited column \"{}\"", name(column)))
            }
            AlterAction::SetStamps(wanted) if *wanted != parent.has_xmin_stamps() => {
                fail_invalid_definition(format!("partition \"{}\" has the option xmin of its parent", table.name))
                    .map_err(|error| error.with_hint(format!("Change it in \"{}\".", parent.name)))
            }
            AlterAction::RenameColumn { column, .. } => {
                fail_invalid_definition(format!("cannot rename inherited column \"{}\"", name(column)))
            }
            AlterAction::SetTypes { types, .. } => fail_invalid_definition(format!(
                "cannot alter inherited column \"{}\"",
                types.first().map_or("", |(id, _)| name(id))
            )),
            AlterAction::SetNullable { column, nullable: true, name: _ } if parent.refuses_nulls_in(name(column)) => {
                fail_invalid_definition(format!("column \"{}\" is marked NOT NULL in parent table", name(column)))
            }
            AlterAction::DropConstraint { name, .. } if is_inherited(name) || is_part(name) => fail_invalid_definition(
                format!("cannot drop inherited constraint \"{name}\" of relation \"{}\"", table.name),
            ),
            AlterAction::RenameConstraint { from, .. }
                if is_inherited(from) && table.checks.iter().any(|check| check.name == *from) =>
            {
                fail_invalid_definition(format!("cannot rename inherited constraint \"{from}\""))
            }
            _ => Ok(()),
        }
    }
}

/// Refuses changes to the columns of a partition key. `below` is the table itself, or one of its partitions.
fn refuse_partition_key_change(table: &Table, below: &Table, action: &AlterAction) -> Result<()> {
    let Some(partitioning) = &below.partitioning else { return Ok(()) };
    let (verb, columns) = match action {
        AlterAction::DropColumn { column, .. } => ("drop", vec![*column]),
        AlterAction::SetTypes { types, .. } => ("alter", types.iter().map(|(column, _)| *column).collect()),
        _ => return Ok(()),
    };
    let mut columns = columns.into_iter().filter_map(|id| table.column(id));
    match columns.find(|column| partitioning.columns().contains(&below.corresponding_column(table, column.id))) {
        Some(column) => fail_invalid_definition(format!(
            "cannot {verb} column \"{}\" because it is part of the partition key of relation \"{}\"",
            column.name, below.name
        )),
        None => Ok(()),
    }
}

/// ONLY is for the changes in which partitions may differ from their parent.
fn refuse_alter_only(action: &AlterAction) -> Result<()> {
    let what = match action {
        AlterAction::AddColumn { .. }
        | AlterAction::DropColumn { .. }
        | AlterAction::RenameColumn { .. }
        | AlterAction::SetTypes { .. }
        | AlterAction::SetStamps(_)
        | AlterAction::SetNullable { nullable: false, .. } => "column",
        AlterAction::AddCheck { .. }
        | AlterAction::AddForeignKey { .. }
        | AlterAction::DropConstraint { .. }
        | AlterAction::RenameConstraint { .. }
        | AlterAction::Validate { .. } => "constraint",
        _ => return Ok(()),
    };
    fail_invalid_definition(format!("{what} must be changed in the partitions too"))
        .map_err(|it| it.with_hint("Leave ONLY out."))
}

/// The form of an action on `table` for one of the tables below it, if that needs one.
fn action_for_partition(
    catalog: &CatalogView,
    (table, below): (&Table, &Table),
    action: &TableAction,
) -> Result<Option<TableAction>> {
    if let TableAction::Sql(operation) = action
        && let Some(own) = not_null_action_for_partition((table, below), operation)
    {
        return Ok(own.map(|operation| TableAction::Sql(Box::new(operation))));
    }
    // The name that a check or foreign key has there.
    let own_name = |name: &ast::Ident| {
        let name = ident(name);
        let key = below.foreign_keys.iter().find(|key| catalog.is_inherited_foreign_key((below, key), table, &name));
        let check = table.checks.iter().find(|check| check.name == name);
        key.map(|key| &key.name).or(check.map(|check| &check.name)).map(|name| ast::Ident::with_quote('"', name))
    };
    let recurses = match action {
        TableAction::DropExpression { column: _, if_exists: _ } => true,
        TableAction::Options { options, resets } => {
            let options = Vec::from_iter(options.iter().filter(|(name, _)| name == XMIN_NAME).cloned());
            return Ok((!options.is_empty()).then_some(TableAction::Options { options, resets: *resets }));
        }
        TableAction::AlterConstraint { name, characteristics } => {
            let characteristics = *characteristics;
            return Ok(own_name(name).map(|name| TableAction::AlterConstraint { name, characteristics }));
        }
        TableAction::Sql(operation) => match &**operation {
            Op::AddColumn { column_keyword, if_not_exists, column_def, column_position: _ } => {
                let (column_keyword, if_not_exists) = (*column_keyword, *if_not_exists);
                let column_def = without_constraints(column_def)?;
                let operation = Op::AddColumn { column_keyword, if_not_exists, column_def, column_position: None };
                return Ok(Some(TableAction::Sql(Box::new(operation))));
            }
            Op::AlterColumn { column_name: _, op: _ } | Op::RenameColumn { old_column_name: _, new_column_name: _ } => {
                true
            }
            Op::DropColumn { has_column_keyword: _, column_names: _, if_exists: _, drop_behavior: _ } => true,
            Op::RenameConstraint { old_name, new_name: _ } => {
                own_name(old_name).is_some_and(|own| own.value == ident(old_name))
            }
            Op::ValidateConstraint { name } => {
                return Ok(own_name(name).map(|name| TableAction::Sql(Box::new(Op::ValidateConstraint { name }))));
            }
            _ => false,
        },
        _ => false,
    };
    Ok(recurses.then(|| action.clone()))
}

/// Like [`action_for_partition`]; `None` if the action is not about a NOT NULL constraint. A partition may have that under another name,
/// or validated, so it is found by its column.
#[expect(clippy::option_option, reason = "the inner one is that of `for_partition`")]
fn not_null_action_for_partition((table, below): (&Table, &Table), operation: &Op) -> Option<Option<Op>> {
    let quoted = |name: &str| ast::Ident::with_quote('"', name);
    let pending = |name: &ast::Ident| {
        let column = table.not_null_named(&ident(name))?;
        Some(below.pending_not_null(below.corresponding_column(table, column.id)).map(|check| quoted(&check.name)))
    };
    match operation {
        Op::AddConstraint { constraint, not_valid: false } => {
            not_null::as_not_null_constraint(constraint).map(|_| Some(operation.clone()))
        }
        Op::DropConstraint { if_exists, name, drop_behavior: _ } => {
            let column_name = quoted(&not_null::column_of_dropped_not_null(table, name, *if_exists)?.name);
            Some(Some(Op::AlterColumn { column_name, op: ast::AlterColumnOperation::DropNotNull }))
        }
        Op::ValidateConstraint { name } => Some(pending(name)?.map(|name| Op::ValidateConstraint { name })),
        Op::RenameConstraint { old_name, new_name } => {
            Some(pending(old_name)?.map(|old_name| Op::RenameConstraint { old_name, new_name: new_name.clone() }))
        }
        _ => None,
    }
}

fn without_constraints(column: &ast::ColumnDef) -> Result<ast::ColumnDef> {
    let is_identity = |it: &ast::ColumnOptionDef| {
        matches!(
            it.option,
            ColumnOption::Generated {
                generated_as: _,
                sequence_options: _,
                generation_expr: None,
                generation_expr_mode: _,
                generated_keyword: _
            }
        )
    };
    if column.options.iter().any(is_identity) {
        let message = "cannot add an identity column to a table that has partitions";
        return Err(Error::unsupported(message, "Add it with the type serial or bigserial."));
    }
    let mut column = column.clone();
    column.options.retain(|it| {
        use ColumnOption as O;
        !matches!(it.option, O::PrimaryKey(_) | O::Unique(_) | O::Check(_) | O::ForeignKey(_))
    });
    Ok(column)
}

//! ALTER TABLE and ALTER INDEX.

use super::constraint::{self, contains_nulls_error};
use super::{create, row_stamp};
use crate::Row;
use crate::ddl::access::owner;
use crate::ddl::backfill::build::{self, TablePager};
use crate::ddl::backfill::bulk::BulkWriter;
use crate::ddl::backfill::closing::has_constant_fill;
use crate::ddl::writer::CatalogWriter;
use crate::ddl::{definition, drop, object, publication};
use crate::dml::{check_children, check_parents, refuse_newer_values, xmin_stamp};
use crate::eval::Context;
use crate::layout::TableLayout;
use crate::state::sequences::SequenceState;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{
    CatalogObject, Column, ColumnId, MissingValue, ObjectAddress, ObjectPart, Relation, Sequence, SequenceOptions,
    StoredSql, Table, TableId,
};
use quorate_planner::plan::Expr;
use quorate_planner::plan::changes::ddl::{AlterAction, ColumnConversion, NewIndex};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::round_trips_as;
use quorate_types::{CastKind, Type, Value, cast};
use std::sync::Arc;

/// ALTER TABLE: the actions, in order.
pub async fn alter_table(
    writer: &mut CatalogWriter<'_, '_>,
    table: &Arc<Table>,
    actions: &[AlterAction],
) -> Result<()> {
    let id = table.id;
    // Later actions read the rows that earlier ones wrote.
    writer.in_block |= actions.len() > 1;
    Box::pin(crate::ddl::resolve::resolve_before_alter_table(writer, id, actions)).await?;
    for action in actions {
        if let AlterAction::SetTypes { types, .. } = action {
            refuse_columns_used_by_views(writer, id, types)?;
        }
        match action {
            AlterAction::AddColumn { column, serial, fill } => {
                add_column(writer, id, column, serial.as_ref(), fill.as_ref()).await?;
            }
            AlterAction::DropColumn { column, checks, cascade } => {
                drop_column(writer, id, *column, checks, *cascade).await?;
            }
            AlterAction::AddPrimaryKey(index) => super::key_change::add_primary_key(writer, id, index).await?,
            AlterAction::Keys(change) => super::key_change::apply(writer, id, change).await?,
            AlterAction::Reindex(index) if table.partitioning.is_some() => {
                // A partitioned index has no entries, and the partitions refer to it by id.
                let mut table = Table::clone(&*writer.table(id)?);
                let renewed = create::adapt_to_cluster_version(writer.context.client, index);
                table.indexes.iter_mut().filter(|own| own.id == index.id).for_each(|own| own.clone_from(&renewed));
                writer.put_table(table).await?;
            }
            AlterAction::AddUnique(index) | AlterAction::Reindex(index) => {
                create::create_index(writer, id, index).await?
            }
            AlterAction::AddCheck { check, not_valid } => {
                constraint::add_check(writer, id, check, *not_valid).await?;
            }
            AlterAction::AddForeignKey { key, not_valid } => {
                constraint::add_foreign_key(writer, id, key, !not_valid).await?;
            }
            AlterAction::DropConstraint { name, cascade } => drop_constraint(writer, id, name, *cascade).await?,
            AlterAction::SetNullable { column, nullable: false, name } => {
                set_not_null(writer, id, *column, name.as_deref()).await?;
            }
            AlterAction::SetTypes { types, convert: Some(convert) } => convert_rows(writer, id, types, convert).await?,
            AlterAction::AddIdentity { column, identity, sequence: (schema, name, options) } => {
                let (_, default) = create::create_serial(writer, *schema, name, options, (id, *column)).await?;
                let mut table = writer.table(id)?.as_ref().clone();
                let changed = column_mut(&mut table, *column)?;
                (changed.default, changed.identity) = (Some(default), Some(*identity));
                writer.put_table(table).await?;
            }
            AlterAction::SetIdentity { column, identity, sequence } => {
                let mut table = writer.table(id)?.as_ref().clone();
                column_mut(&mut table, *column)?.identity = Some(*identity);
                writer.put_table(table).await?;
                if let Some(sequence) = sequence {
                    object::alter_sequence(writer, sequence).await?;
                }
            }
            AlterAction::DropIdentity { column, sequence } => {
                let mut table = writer.table(id)?.as_ref().clone();
                let changed = column_mut(&mut table, *column)?;
                (changed.default, changed.identity) = (None, None);
                writer.put_table(table).await?;
                if let Some(sequence) = sequence {
                    object::remove_sequence(writer, *sequence).await?;
                }
            }
            AlterAction::SetDefault { column, default: Some(default) } => {
                let default = definition::to_stored_form(writer, default).await?;
                let mut table = writer.table(id)?.as_ref().clone();
                column_mut(&mut table, *column)?.default = Some(default);
                writer.put_table(table).await?;
            }
            AlterAction::SetView(view) => {
                let view = Some(definition::view_with_stored_query(writer, view).await?);
                writer.put_table(Table { view, ..writer.table(id)?.as_ref().clone() }).await?;
            }
            AlterAction::SetStamps(is_wanted) => Box::pin(row_stamp::set(writer, id, *is_wanted)).await?,
            AlterAction::SetOwner(spec) => owner::set(writer, (ObjectClass::Table, id.0), spec).await?,
            AlterAction::Validate { name, condition } => {
                constraint::validate(writer, id, name, condition.as_ref()).await?;
            }
            simple => apply_descriptor_action(writer, id, simple).await?,
        }
        if matches!(action, AlterAction::SetTypes { .. }) {
            Box::pin(crate::ddl::resolve::resolve_after_type_change(writer, id)).await?;
        }
    }
    Ok(())
}

/// Actions that only change the descriptor.
async fn apply_descriptor_action(writer: &mut CatalogWriter<'_, '_>, id: TableId, action: &AlterAction) -> Result<()> {
    let mut table = writer.table(id)?.as_ref().clone();
    match action {
        AlterAction::SetDefault { column, default } => column_mut(&mut table, *column)?.set_default(default.clone()),
        AlterAction::SetNullable { column, nullable, name } => table.set_nullable(*column, *nullable, name.as_deref()),
        AlterAction::SetTypes { types, .. } => {
            for (column, ty) in types {
                column_mut(&mut table, *column)?.ty = ty.clone();
            }
        }
        AlterAction::RenameColumn { column, name, checks } => {
            column_mut(&mut table, *column)?.name = name.clone();
            row_stamp::refuse_column_that_hides_stamps(&table)?;
            table.rewrite_checks(checks);
        }
        AlterAction::EnableRowSecurity(enabled) => table.security.enabled = *enabled,
        AlterAction::ForceRowSecurity(forced) => table.security.forced = *forced,
        AlterAction::SetOptions { index, options } => table.set_options(*index, options),
        AlterAction::SetClustered(index) => table.set_clustered(index.as_deref()),
        AlterAction::SetReplicaIdentity { identity, index } => table.set_identity(*identity, index.as_deref()),
        AlterAction::SetLogged(logged) => super::temporary::set_logged(writer, &mut table, *logged)?,
        AlterAction::RenameConstraint { from, to } => rename_constraint(&mut table, from, to)?,
        other => return Err(Error::internal(format!("{other:?} is more than a change of the descriptor"))),
    }
    writer.put_table(table).await
}

fn column_mut(table: &mut Table, id: ColumnId) -> Result<&mut Column> {
    let place = table.column_position(id).ok_or_else(|| Error::internal("a plan names a column that is gone"))?;
    Ok(&mut table.columns[place])
}

fn rename_constraint(table: &mut Table, from: &str, to: &str) -> Result<()> {
    let indexes = std::iter::once(&mut table.primary).chain(&mut table.indexes).filter(|index| index.constraint);
    let names = indexes
        .map(|index| &mut index.name)
        .chain(table.checks.iter_mut().map(|check| &mut check.name))
        .chain(table.foreign_keys.iter_mut().map(|key| &mut key.name));
    for name in names {
        if name == from {
            to.clone_into(name);
            return Ok(());
        }
    }
    Err(undefined_constraint_error(table, from))
}

fn undefined_constraint_error(table: &Table, name: &str) -> Error {
    Error::new(
        SqlState::UNDEFINED_OBJECT,
        format!("constraint \"{name}\" of relation \"{}\" does not exist", table.name),
    )
}

/// RENAME TO of a table, index or sequence.
pub async fn rename_relation(
    writer: &mut CatalogWriter<'_, '_>,
    relation: &Relation,
    name: &str,
    checks: &[(String, String)],
) -> Result<()> {
    match relation {
        Relation::Table(table) => {
            let mut table = writer.table(table.id)?.as_ref().clone();
            name.clone_into(&mut table.name);
            table.rewrite_checks(checks);
            writer.put_table(table).await
        }
        Relation::Index(table, index) => {
            let mut table = writer.table(table.id)?.as_ref().clone();
            let indexes = std::iter::once(&mut table.primary).chain(&mut table.indexes);
            indexes.filter(|candidate| candidate.id == *index).for_each(|index| name.clone_into(&mut index.name));
            writer.put_table(table).await
        }
        Relation::Sequence(sequence) => {
            writer.put_sequence(Sequence { name: name.to_owned(), ..sequence.as_ref().clone() }).await
        }
        Relation::Virtual(_) => Err(Error::internal("a system table was to be renamed")),
    }
}

async fn add_column(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    column: &Column,
    serial: Option<&(String, SequenceOptions)>,
    fill: Option<&Expr>,
) -> Result<()> {
    let mut table = writer.table(id)?.as_ref().clone();
    let before = TableLayout::new(Arc::new(table.clone()));
    let place = table.add_column(definition::column_with_stored_default(writer, column).await?);
    row_stamp::refuse_column_that_hides_stamps(&table)?;
    let mut numbers = None;
    if let Some(serial) = serial {
        let (sequence, default) = sequence_for_new_column(writer, &table, place, serial).await?;
        table.columns[place].default = Some(default);
        let state = writer.serial_states.get(&sequence.id).copied();
        numbers = Some((state.unwrap_or_else(|| SequenceState::start(&sequence.options)), sequence));
    }
    if let Some(fill) = fill.filter(|fill| serial.is_none() && has_constant_fill(column, fill, writer.context.client)) {
        // An error in the data, like a NULL that is not allowed, counts only if the table has a row.
        let value = match writer.context.evaluate(std::slice::from_ref(fill), &[]).await {
            Ok(mut values) => values.pop(),
            Err(error) if error.sqlstate().is_some_and(|state| matches!(&state.as_str()[..2], "22" | "23")) => None,
            Err(error) => return Err(error),
        };
        if let Some(value) =
            value.filter(|value| (column.nullable || !value.is_null()) && round_trips_as(value, &column.ty))
        {
            table.columns[place].missing = MissingValue::new(&value);
            return writer.put_table(table).await;
        }
    }
    table.columns[place].is_backfilled =
        (serial.is_some() || fill.is_some()) && writer.context.txn.supports_lock_rules();
    writer.put_table(table.clone()).await?;
    if column.is_virtual {
        return if column.nullable { Ok(()) } else { constraint::validate_not_null(writer, id, place).await };
    }
    let after = TableLayout::new(Arc::new(table.clone()));
    // A default is the statement's own expression, and is evaluated for its role as in any INSERT.
    let mut as_owner;
    let writer = if column.generated {
        as_owner = writer.as_owner(ObjectClass::Table, id.0)?;
        &mut *as_owner
    } else {
        writer
    };
    let mut rows = TablePager::new(writer, &before);
    let mut conversion = writer.begin_conversion([&before, &after], vec![table.columns[place].id]);
    while let Some(page) = rows.next(writer).await? {
        for mut row in page {
            let value = match (&mut numbers, fill) {
                (Some((state, sequence)), _) => Some(next_sequence_value(writer, state, sequence, &column.ty)?),
                (None, Some(fill)) => writer.context.evaluate(std::slice::from_ref(fill), &row).await?.pop(),
                (None, None) => None,
            };
            let value = value.unwrap_or(Value::Null);
            if value.is_null() {
                if !column.nullable {
                    return Err(contains_nulls_error(&table, &column.name));
                }
                // Rows carry column ids: a missing column is NULL.
                if fill.is_none() {
                    return Ok(());
                }
                continue;
            }
            let old = conversion.is_some().then(|| row.clone());
            row.insert(place, value);
            refuse_newer_values(writer.context.client, &table, std::iter::once(row.as_slice()))?;
            if let Some((conversion, old)) = conversion.as_mut().zip(old) {
                conversion.add(writer.context.txn, &writer.context.env.types, &old, &row).await?;
            }
            let (key, value) = after.row_pair(&row);
            let value = crate::dml::envelope_if_too_wide(writer.context.client, &key, &value)?.unwrap_or(value);
            writer.context.txn.put(key, value);
            writer.context.txn.spill_if_needed().await?;
        }
    }
    writer.finish_conversion(conversion, &after.table).await?;
    if let Some((state, sequence)) = numbers {
        writer.start_sequence(sequence.id, state).await?;
        writer.serial_states.insert(sequence.id, state);
    }
    Ok(())
}

/// The sequence and the default of a new serial column. A partition shares those of its root, which has got the column
/// first.
async fn sequence_for_new_column(
    writer: &mut CatalogWriter<'_, '_>,
    table: &Table,
    place: usize,
    (name, options): &(String, SequenceOptions),
) -> Result<(Sequence, StoredSql)> {
    let column = &table.columns[place];
    let Some(root) = writer.view.ancestors(table).last().cloned() else {
        return create::create_serial(writer, table.schema, name, options, (table.id, column.id)).await;
    };
    let shared = root.position_of_name(&column.name).and_then(|place| {
        let above = &root.columns[place];
        Some((Sequence::clone(writer.view.sequence_of((root.id, above.id))?), above.default.clone()?))
    });
    shared.ok_or_else(|| Error::internal("a partition gets a serial column that its root lacks"))
}

/// The next value of a sequence that no other transaction sees yet.
fn next_sequence_value(
    writer: &CatalogWriter<'_, '_>,
    state: &mut SequenceState,
    sequence: &Sequence,
    ty: &Type,
) -> Result<Value> {
    let next = state.next(sequence)?;
    *state = SequenceState { last: next, called: true };
    cast(&Value::Int8(next), &Type::Int8, ty, CastKind::Assignment, &writer.context.env.types)
}

async fn drop_column(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    column: ColumnId,
    checks: &[String],
    cascade: bool,
) -> Result<()> {
    let (table, column) = (writer.table(id)?, ObjectAddress::column(id.0, column));
    let checks =
        table.checks.iter().filter(|check| checks.contains(&check.name)).map(|check| ObjectAddress::whole(check.id));
    let objects: Vec<ObjectAddress> = checks.chain([column]).collect();
    drop::drop_reported_as(writer, Some(column), &objects, cascade).await
}

/// The query of a view is bound to the types of the columns that it reads.
fn refuse_columns_used_by_views(writer: &CatalogWriter<'_, '_>, id: TableId, types: &[(ColumnId, Type)]) -> Result<()> {
    let mut edges = types.iter().flat_map(|(column, _)| writer.view.users_of(ObjectAddress::column(id.0, *column)));
    let is_policy = |user: ObjectAddress| crate::ddl::access::policy::describe(writer, user.id).is_some();
    let is_routine = |user: ObjectAddress| writer.view.routine(user.id).is_some();
    let is_view = |user: ObjectAddress| {
        user.part == ObjectPart::Whole && (writer.view.table(TableId(user.id)).is_some() || is_routine(user))
    };
    let is_trigger = |user: ObjectAddress| writer.view.trigger(user.id).is_some();
    let is_entry = |user: ObjectAddress| writer.view.publication_of_entry(user.id).is_some();
    let needs_type = |user: ObjectAddress| is_view(user) || is_policy(user) || is_trigger(user) || is_entry(user);
    let Some(edge) = edges.find(|edge| needs_type(edge.user)) else { return Ok(()) };
    let detail = format!("{} depends on {}", writer.describe_object(edge.user), writer.describe_object(edge.used));
    if is_entry(edge.user) {
        let message = "cannot alter type of a column used by a publication";
        let hint = "Take the table out of the publication, and add it again in the same transaction.";
        return Err(Error::unsupported(message, hint).with_detail(detail));
    }
    if is_trigger(edge.user) {
        let message = "cannot alter type of a column used in a trigger definition";
        return Err(
            Error::unsupported(message, "Drop the trigger, and create it again afterwards.").with_detail(detail)
        );
    }
    if is_routine(edge.user) {
        let message = "cannot alter type of a column used by a function or procedure";
        return Err(
            Error::unsupported(message, "Drop the routine, and create it again afterwards.").with_detail(detail)
        );
    }
    if is_policy(edge.user) {
        let message = "cannot alter type of a column used in a policy definition";
        return Err(Error::unsupported(message, "Drop the policy, and create it again afterwards.").with_detail(detail));
    }
    let message = "cannot alter type of a column used by a view or rule";
    Err(Error::unsupported(message, "Drop the view, and create it again afterwards.").with_detail(detail))
}

/// Rewrites the table under its new primary key.
pub async fn add_primary_key(writer: &mut CatalogWriter<'_, '_>, id: TableId, index: &NewIndex) -> Result<()> {
    let before = writer.table(id)?;
    if before.has_primary_key() {
        return Err(Error::new(
            SqlState::INVALID_TABLE_DEFINITION,
            format!("multiple primary keys for table \"{}\" are not allowed", before.name),
        ));
    }
    let mut table = before.as_ref().clone();
    table.primary = create::new_index(writer, index).await?;
    publication::record_table_rewrite(writer, &before).await?;
    build::renew_index_ids(writer, &mut table).await?;
    let hidden = table.rowid_position();
    if let Some(hidden) = hidden {
        table.columns.remove(hidden);
    }
    let keys: Vec<ColumnId> = index.columns.iter().map(|key| key.column).collect();
    for column in table.columns.iter_mut().filter(|column| keys.contains(&column.id)) {
        column.nullable = false;
    }
    let new = table.clone();
    build::rewrite_table(writer, &before, &table, |_, mut row| {
        if let Some(hidden) = hidden {
            row.remove(hidden);
        }
        match new.columns.iter().zip(&row).find(|(column, value)| keys.contains(&column.id) && value.is_null()) {
            Some((column, _)) => Err(contains_nulls_error(&new, &column.name)),
            None => Ok(row),
        }
    })
    .await?;
    writer.put_table(table).await
}

/// Rewrites the table under a hidden row id.
pub async fn drop_primary_key(writer: &mut CatalogWriter<'_, '_>, id: TableId) -> Result<()> {
    let before = writer.table(id)?;
    let mut table = before.as_ref().clone();
    table.primary = create::add_rowid(writer, &mut table).await?;
    publication::record_table_rewrite(writer, &before).await?;
    build::renew_index_ids(writer, &mut table).await?;
    build::rewrite_table(writer, &before, &table, |env, mut row| {
        row.push(Value::Int8(env.facts.sequences.next_rowid(&env.facts.runtime)));
        Ok(row)
    })
    .await?;
    writer.put_table(table).await
}

async fn drop_constraint(writer: &mut CatalogWriter<'_, '_>, id: TableId, name: &str, cascade: bool) -> Result<()> {
    let table = writer.table(id)?;
    let keys = table.all_indexes().filter(|index| index.constraint).map(|index| (index.oid(), index.name.as_str()));
    let found = keys.chain(table.constraints()).find(|(_, known)| *known == name);
    let (constraint, _) = found.ok_or_else(|| undefined_constraint_error(&table, name))?;
    drop::drop_objects(writer, &[ObjectAddress::whole(constraint)], cascade).await
}

/// SET NOT NULL, which checks the rows that exist.
pub async fn set_not_null(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    column: ColumnId,
    name: Option<&str>,
) -> Result<()> {
    let mut table = writer.table(id)?.as_ref().clone();
    let place = table.column_position(column).ok_or_else(|| Error::internal("a plan names a column that is gone"))?;
    if table.columns[place].nullable {
        constraint::validate_not_null(writer, id, place).await?;
    }
    table.set_nullable(column, false, name);
    writer.put_table(table).await
}

/// ALTER COLUMN ... TYPE where stored values change.
async fn convert_rows(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    types: &[(ColumnId, Type)],
    convert: &ColumnConversion,
) -> Result<()> {
    let before = writer.table(id)?;
    let mut table = before.as_ref().clone();
    for (column, ty) in types {
        column_mut(&mut table, *column)?.ty = ty.clone();
    }
    let mut texts = convert.texts.clone();
    for text in Vec::from_iter(texts.iter_mut().flat_map(|(_, texts)| texts)) {
        *text = definition::to_stored_form(writer, text).await?;
    }
    table.replace_stored_sql(&texts);
    // Every row is rewritten with all its values.
    table.columns.iter_mut().for_each(|column| column.missing = MissingValue::default());
    quorate_planner::binder::adapt_indexes_to_new_types(&writer.view, &mut table)?;
    let place = |(column, value)| before.column_position(column).map(|place| (place, value));
    let values = convert.values.iter().filter_map(|(id, value)| place((*id, value)));
    let (generated, given): (Vec<(usize, &Expr)>, Vec<_>) = values.partition(|(at, _)| table.columns[*at].generated);
    publication::record_table_rewrite(writer, &before).await?;
    build::renew_index_ids(writer, &mut table).await?;
    let (old, new) = (TableLayout::new(before.clone()), TableLayout::new(Arc::new(table.clone())));
    let (mut rows, mut bulk) = (TablePager::new(writer, &old), BulkWriter::new(&new));
    let mut conversion = writer.begin_conversion([&old, &new], convert.values.iter().map(|(id, _)| *id).collect());
    while let Some(page) = rows.next(writer).await? {
        let mut changes: Vec<(Row, Row)> = page.into_iter().map(|row| (row.clone(), row)).collect();
        if let Some(stamp) = new.stamp {
            changes.iter_mut().for_each(|(_, converted)| converted[stamp] = xmin_stamp(writer.context.txn));
        }
        // USING is the statement's own expression; generated columns and checks are the owner's.
        convert_columns(writer.context, &table, &given, &mut changes).await?;
        let mut owner = writer.as_owner(ObjectClass::Table, id.0)?;
        convert_columns(owner.context, &table, &generated, &mut changes).await?;
        for (_, converted) in &changes {
            for check in &convert.checks {
                constraint::check_row_satisfies(owner.context, &table, &check.name, &check.condition, converted)
                    .await?;
            }
        }
        std::mem::drop(owner);
        for link in &convert.referenced_by {
            check_parents(writer.context, link, &changes).await?;
        }
        if let Some(conversion) = &mut conversion {
            for (old, new) in &changes {
                conversion.add(writer.context.txn, &writer.context.env.types, old, new).await?;
            }
        }
        let converted: Vec<Row> = changes.into_iter().map(|(_, new)| new).collect();
        for link in &convert.foreign_keys {
            check_children(writer.context, link, &converted).await?;
        }
        build::write_rows(writer, &mut bulk, converted).await?;
    }
    bulk.finish(writer.context.client).await?;
    writer.finish_conversion(conversion, &new.table).await?;
    writer.put_table(table).await
}

/// Sets columns of each new row to values over its old row.
async fn convert_columns(
    context: &mut Context<'_>,
    table: &Table,
    values: &[(usize, &Expr)],
    changes: &mut [(Row, Row)],
) -> Result<()> {
    for (old, new) in changes {
        for (place, value) in values {
            new[*place] = context.value(value, old).await?;
            let column = &table.columns[*place];
            if new[*place].is_null() && !column.nullable && !column.is_virtual {
                return Err(contains_nulls_error(table, &column.name));
            }
        }
    }
    Ok(())
}

//! CREATE and ALTER of types, and the copies of a type that other descriptors hold.

use super::super::dml::TableLayout;
use super::build::Rows;
use super::definition::settled;
use super::writer::{Writer, name_taken};
use quorate_planner::catalog::codec::{change_parts, parts_of};
use quorate_planner::catalog::{CatalogView, ColumnId, Descriptor, NameKind, Object, Shared, Stored, Table, UserType};
use quorate_planner::plan::{TypeChange, Validation};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::Form;
use quorate_types::{Type, Value};
use std::collections::{BTreeMap, BTreeSet};

/// Stores a new or changed type.
pub async fn put(writer: &mut Writer<'_, '_>, change: &TypeChange) -> Result<()> {
    let mut after = change.after.clone();
    if after.id == 0 {
        after.schema = writer.schema(after.schema).await?;
        after.id = writer.id().await?;
        after.stamp();
    }
    if let Some(Form::Enum(labels)) = after.ty.form() {
        let mut labels = labels.clone();
        for oid in labels.oids_mut().filter(|oid| **oid == 0).collect::<Vec<_>>() {
            *oid = writer.id().await?;
        }
        after.redefine(UserType::unnamed(Form::Enum(labels)));
    }
    if let Some(default) = &mut after.default {
        *default = settled(writer, default).await?;
    }
    for check in after.checks.iter_mut().filter(|check| check.id == 0) {
        (check.id, check.condition) = (writer.id().await?, settled(writer, &check.condition).await?);
    }
    refuse_used_attributes(writer, &after, change.is_rename)?;
    let id = after.id;
    writer.put(Descriptor::Type(after)).await?;
    // The constraint is code of the domain's owner, who must not gain the rights of those whose tables use it.
    let writer = &mut *writer.as_owner(quorate_planner::catalog::acl::ObjectClass::Type, id)?;
    for validation in &change.validate {
        validate(writer, validation).await?;
    }
    Ok(())
}

/// An attribute that stored SQL uses keeps its type, and cannot be dropped.
fn refuse_used_attributes(writer: &Writer<'_, '_>, after: &UserType, is_rename: bool) -> Result<()> {
    let (Some(old), Some(new)) = (writer.view.user_type(after.id).and_then(|it| it.attributes()), after.attributes())
    else {
        return Ok(());
    };
    for (place, (name, ty)) in old.iter().enumerate() {
        let used = Object::column(after.id, ColumnId(place as u32 + 1));
        let Some(edge) = writer.view.users_of(used).next() else { continue };
        let (user, used) = (writer.describe_object(edge.user), writer.describe_object(used));
        let now = new.iter().find(|(known, _)| known == name).or(new.get(place).filter(|_| is_rename));
        let error = match now {
            Some((_, now)) if now == ty => continue,
            Some(_) => Error::new(
                SqlState::FEATURE_NOT_SUPPORTED,
                format!("cannot alter type of {used} because {user} uses it"),
            ),
            None => Error::new(
                SqlState::DEPENDENT_OBJECTS_STILL_EXIST,
                format!("cannot drop {used} because other objects depend on it"),
            ),
        };
        return Err(error
            .with_detail(format!("{user} depends on {used}"))
            .with_hint("Drop the dependent objects first."));
    }
    Ok(())
}

/// Gives the stored SQL that uses a composite type the numbers that its attributes have after some were dropped.
async fn move_attributes(writer: &mut Writer<'_, '_>, before: &CatalogView, id: u32) -> Result<()> {
    let view = writer.view.clone();
    if view.user_type(id).is_none() {
        return Ok(());
    }
    let (old, new) = (before.attributes_of(id), view.attributes_of(id));
    let now = |(id, name): &(ColumnId, &str)| Some((*id, new.iter().find(|it| it.1 == *name && it.0 != *id)?.0));
    let moved: BTreeMap<ColumnId, ColumnId> = old.iter().filter_map(now).collect();
    let edges = moved.keys().flat_map(|number| view.users_of(Object::column(id, *number)));
    let users: BTreeSet<u32> = edges.filter_map(|edge| view.holder(edge.user.id)).map(|holder| holder.id()).collect();
    for mut user in
        users.into_iter().filter_map(|user| view.descriptor(user)).map(Shared::to_descriptor).collect::<Vec<_>>()
    {
        change_parts(&mut user, &mut |text: &mut Stored| {
            text.move_attributes(id, &|old| *moved.get(&old).unwrap_or(&old))
        });
        writer.put(user).await?;
    }
    Ok(())
}

async fn validate(writer: &mut Writer<'_, '_>, validation: &Validation) -> Result<()> {
    let table = writer.table(validation.table)?;
    let column = &table.columns[validation.place].name;
    let blamed = |error: Error| {
        let (state, values) = match error.sqlstate() {
            Some(state @ SqlState::NOT_NULL_VIOLATION) => (state, "null values"),
            Some(state @ SqlState::CHECK_VIOLATION) => (state, "values that violate the new constraint"),
            _ => return error,
        };
        let message = format!("column \"{column}\" of table \"{}\" contains {values}", table.name);
        Error::new(state, message).with_table(table.name.clone()).with_column(column.clone())
    };
    let layout = TableLayout::new(table.clone());
    let mut rows = Rows::new(writer, &layout);
    while let Some(page) = rows.next(writer).await? {
        for value in page.iter().map(|row| row.get(validation.place).unwrap_or(&Value::Null)) {
            writer.context.check_value(value, &validation.rules).await.map_err(blamed)?;
        }
    }
    Ok(())
}

/// Ends a statement: gives the users of each type or table that it changed the new definition.
pub async fn refresh_users(writer: &mut Writer<'_, '_>, before: &CatalogView) -> Result<()> {
    let mut waiting: BTreeSet<u32> = writer.redefined(before);
    for id in &waiting {
        refuse_shared_name(&writer.view, before, *id)?;
        move_attributes(writer, before, *id).await?;
    }
    while let Some(id) = waiting.pop_first() {
        let view = writer.view.clone();
        let holders = view.users_of(Object::whole(id)).filter_map(|edge| view.holder(edge.user.id));
        for user in holders.map(|holder| holder.id()).collect::<BTreeSet<u32>>() {
            let refreshed = match view.descriptor(user) {
                Some(Shared::Table(table)) => refreshed_table(&view, table)?.map(Descriptor::Table),
                Some(Shared::Type(known)) => refreshed_type(&view, known)?.map(Descriptor::Type),
                _ => None,
            };
            if let Some(refreshed) = refreshed {
                writer.put(refreshed).await?;
                waiting.insert(user);
            }
        }
    }
    Ok(())
}

/// The name of a table is that of its row type too.
fn refuse_shared_name(now: &CatalogView, before: &CatalogView, id: u32) -> Result<()> {
    let Some(Shared::Table(table)) = now.descriptor(id) else { return Ok(()) };
    let is_new = before.table(table.id).is_none_or(|old| (old.schema, &old.name) != (table.schema, &table.name));
    match now.id_named(NameKind::Type, table.schema.0, &table.name) {
        Some(_) if is_new => Err(name_taken(NameKind::Type, &table.name)),
        _ => Ok(()),
    }
}

/// The table with today's types; `None` if it has them.
pub(super) fn refreshed_table(view: &CatalogView, table: &Table) -> Result<Option<Table>> {
    if parts_of::<Type>(table).into_iter().all(|ty| !ty.has_named() || view.current_type(ty) == *ty) {
        return Ok(None);
    }
    let mut keys = table.partitioning.iter().flat_map(|partitioning| &partitioning.keys);
    if let Some(key) = keys.find(|key| !reads_values_of(&view.current_type(&key.ty), &key.ty, false)) {
        let message = format!(
            "cannot alter type {} in this way because the key of \"{}\" uses it",
            key.ty.sql_name(),
            table.name
        );
        return Err(Error::unsupported(message, "The fields of a partition key can only be renamed."));
    }
    for column in table.columns.iter().filter(|column| column.ty.has_named()) {
        let now = view.current_type(&column.ty);
        if now == column.ty {
            continue;
        }
        now.check_size()?;
        // A key holds all fields of a composite value, whereas a row may lack the last ones.
        let is_key = table.all_indexes().any(|index| index.columns.iter().any(|key| key.column == column.id));
        if table.plain_view().is_none() && !reads_values_of(&now, &column.ty, !is_key) {
            let (ty, column) = (column.ty.sql_name(), format!("{}.{}", table.name, column.name));
            let message = format!("cannot alter type {ty} in this way because column \"{column}\" uses it");
            return Err(Error::unsupported(
                message,
                "Fields can be renamed, and added unless the column is in an index.",
            ));
        }
    }
    let mut changed = table.clone();
    change_parts(&mut changed, &mut |ty: &mut Type| *ty = view.current_type(ty));
    Ok(Some(changed))
}

/// Whether values that were stored as `old` are values of `new`.
fn reads_values_of(new: &Type, old: &Type, may_grow: bool) -> bool {
    match (new.base(), old.base()) {
        (Type::Array(new), Type::Array(old)) => reads_values_of(new, old, may_grow),
        (Type::Row(new), Type::Row(old)) => {
            let (count, stored) = (new.fields.len(), old.fields.len());
            (count == stored || may_grow && count > stored)
                && new.fields.iter().zip(&old.fields).all(|(new, old)| reads_values_of(&new.1, &old.1, may_grow))
        }
        (new, old) => new.same_base(old) && new.typmod() == old.typmod(),
    }
}

/// The domain or composite type with today's types inside it; `None` if it has them.
fn refreshed_type(view: &CatalogView, known: &UserType) -> Result<Option<UserType>> {
    let mut after = known.clone();
    if let Some(base) = known.domain_base() {
        after.redefine(UserType::unnamed(Form::Domain(view.current_type(base))));
    } else if let Some(attributes) = known.attributes() {
        let fields: Vec<_> = attributes.iter().map(|(name, ty)| (name.clone(), view.current_type(ty))).collect();
        if fields.iter().any(|(_, ty)| ty.contains(known.id)) {
            let message = format!("composite type {} cannot be made a member of itself", known.name);
            return Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message));
        }
        after.redefine(UserType::composite(fields));
    }
    after.ty.check_size()?;
    Ok((after != *known).then_some(after))
}

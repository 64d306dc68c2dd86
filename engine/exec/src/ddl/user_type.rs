//! CREATE and ALTER of types, and the copies of a type that other descriptors hold.

use super::backfill::build::TablePager;
use super::definition::to_stored_form;
use super::revalidate::{CatalogComparison, CatalogOrigin};
use super::writer::{CatalogWriter, name_taken_error};
use crate::layout::TableLayout;
use quorate_planner::catalog::codec::{change_parts, collect_parts};
use quorate_planner::catalog::{
    CatalogView, ColumnId, Descriptor, NameKind, ObjectAddress, SharedDescriptor, StoredSql, Table, UserType,
};
use quorate_planner::plan::{DomainValidation, TypeChange};
use quorate_storage::Feature;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::NamedKind;
use quorate_types::{Type, Value};
use std::collections::{BTreeMap, BTreeSet};

/// Stores a new or changed type.
pub async fn create_or_alter_type(writer: &mut CatalogWriter<'_, '_>, change: &TypeChange) -> Result<()> {
    let mut after = change.after.clone();
    if after.id == 0 {
        after.schema = writer.resolve_or_create_schema(after.schema).await?;
        after.id = writer.id().await?;
        after.sync_id_and_name();
    }
    if let Some(NamedKind::Enum(labels)) = after.ty.form() {
        let mut labels = labels.clone();
        for oid in labels.oids_mut().filter(|oid| **oid == 0).collect::<Vec<_>>() {
            *oid = writer.id().await?;
        }
        after.redefine(UserType::unnamed(NamedKind::Enum(labels)));
    }
    if let Some(default) = &mut after.default {
        *default = to_stored_form(writer, default).await?;
    }
    for check in after.checks.iter_mut().filter(|check| check.id == 0) {
        (check.id, check.condition) = (writer.id().await?, to_stored_form(writer, &check.condition).await?);
    }
    refuse_used_attributes(writer, &after, change.is_rename)?;
    if after.attributes().is_some() && writer.context.client.version().has(Feature::ResolvedNames) {
        after.layout = layout_of(&writer.view, &after, change.is_rename);
    }
    let id = after.id;
    writer.put(Descriptor::Type(after)).await?;
    // The constraint is code of the domain's owner, so it must not run with the rights of the owners of the tables.
    let writer = &mut *writer.as_owner(quorate_planner::catalog::access::acl::ObjectClass::Type, id)?;
    for validation in &change.validate {
        validate(writer, validation).await?;
    }
    Ok(())
}

/// [`UserType::layout`] of a composite type that is new or changed.
fn layout_of(view: &CatalogView, after: &UserType, is_rename: bool) -> u64 {
    let names = |known: &UserType| Vec::from_iter(known.attributes().into_iter().flatten().map(|it| it.0.clone()));
    let keeps_places = is_rename || view.user_type(after.id).is_none_or(|old| names(after).starts_with(&names(old)));
    (after.layout + u64::from(!keeps_places)).max(1)
}

/// An attribute that stored SQL uses keeps its type, and cannot be dropped.
fn refuse_used_attributes(writer: &CatalogWriter<'_, '_>, after: &UserType, is_rename: bool) -> Result<()> {
    let (Some(old), Some(new)) = (writer.view.user_type(after.id).and_then(|it| it.attributes()), after.attributes())
    else {
        return Ok(());
    };
    for (place, (name, ty)) in old.iter().enumerate() {
        let used = ObjectAddress::column(after.id, ColumnId(place as u32 + 1));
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

/// Renumbers the references of stored SQL to the attributes of a composite type, after some attributes were dropped.
async fn renumber_attribute_references(
    writer: &mut CatalogWriter<'_, '_>,
    before: &CatalogView,
    id: u32,
) -> Result<()> {
    let view = writer.view.clone();
    if view.user_type(id).is_none() {
        return Ok(());
    }
    let (old, new) = (before.attributes_of(id), view.attributes_of(id));
    let now = |(id, name): &(ColumnId, &str)| Some((*id, new.iter().find(|it| it.1 == *name && it.0 != *id)?.0));
    let moved: BTreeMap<ColumnId, ColumnId> = old.iter().filter_map(now).collect();
    let edges = moved.keys().flat_map(|number| view.users_of(ObjectAddress::column(id, *number)));
    let users: BTreeSet<u32> =
        edges.filter_map(|edge| view.containing_descriptor(edge.user.id)).map(|holder| holder.id()).collect();
    for mut user in users
        .into_iter()
        .filter_map(|user| view.descriptor(user))
        .map(SharedDescriptor::to_descriptor)
        .collect::<Vec<_>>()
    {
        change_parts(&mut user, &mut |text: &mut StoredSql| {
            text.renumber_attributes(id, &|old| *moved.get(&old).unwrap_or(&old))
        });
        writer.put(user).await?;
    }
    Ok(())
}

async fn validate(writer: &mut CatalogWriter<'_, '_>, validation: &DomainValidation) -> Result<()> {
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
    let mut rows = TablePager::new(writer, &layout);
    while let Some(page) = rows.next(writer).await? {
        for value in page.iter().map(|row| row.get(validation.place).unwrap_or(&Value::Null)) {
            writer.context.check_value(value, &validation.rules).await.map_err(blamed)?;
        }
    }
    Ok(())
}

/// At the end of a statement, copies each changed type or table definition into the descriptors that use it.
pub async fn refresh_embedded_types(writer: &mut CatalogWriter<'_, '_>, before: &CatalogView) -> Result<()> {
    let mut waiting: BTreeSet<u32> = writer.redefined_ids(before);
    for id in &waiting {
        refuse_row_type_name_conflict(&writer.view, before, *id)?;
        renumber_attribute_references(writer, before, *id).await?;
    }
    let mut users = BTreeSet::new();
    while let Some(id) = waiting.pop_first() {
        let view = writer.view.clone();
        let holders =
            view.users_of(ObjectAddress::whole(id)).filter_map(|edge| view.containing_descriptor(edge.user.id));
        for user in holders.map(|holder| holder.id()).collect::<BTreeSet<u32>>() {
            let Some(known) = view.descriptor(user) else { continue };
            // An index may hold the values that a routine returns.
            if users.insert(user) && matches!(known, SharedDescriptor::Routine(_)) {
                waiting.insert(user);
            }
            let Some(refreshed) = refreshed_descriptor(&view, known)? else { continue };
            if let (Descriptor::Table(new), SharedDescriptor::Table(old)) = (&refreshed, known) {
                check_stored_values_compatible(
                    CatalogComparison { then: before, now: &view, origin: CatalogOrigin::Statement },
                    new,
                    old,
                )?;
            }
            writer.put(refreshed).await?;
            waiting.insert(user);
        }
    }
    let comparison = CatalogComparison { then: before, now: &writer.view, origin: CatalogOrigin::Statement };
    for (new, old) in users.into_iter().filter_map(|id| writer.view.get::<Table>(id).zip(before.get::<Table>(id))) {
        if let Some((index, ty)) = comparison.misread_index(new, old) {
            let message = format!("cannot alter type {} in this way because index \"{index}\" uses it", ty.sql_name());
            return Err(Error::unsupported(message, "Drop the index first, and create it again afterwards."));
        }
    }
    Ok(())
}

/// The name of a table is that of its row type too.
fn refuse_row_type_name_conflict(now: &CatalogView, before: &CatalogView, id: u32) -> Result<()> {
    let Some(SharedDescriptor::Table(table)) = now.descriptor(id) else { return Ok(()) };
    let is_new = before.table(table.id).is_none_or(|old| (old.schema, &old.name) != (table.schema, &table.name));
    match now.id_named(NameKind::Type, table.schema.0, &table.name) {
        Some(_) if is_new => Err(name_taken_error(NameKind::Type, &table.name)),
        _ => Ok(()),
    }
}

/// Fails if the type of a column or of a partition key has changed so that the stored values would mean something else.
fn check_stored_values_compatible(comparison: CatalogComparison<'_>, new: &Table, table: &Table) -> Result<()> {
    let Some((ty, column)) = comparison.misread_type(new, table) else { return Ok(()) };
    let (user, hint) = match column {
        None => (format!("the key of \"{}\"", table.name), "The fields of a partition key can only be renamed."),
        Some(column) => (
            format!("column \"{}.{}\"", table.name, column.name),
            "Fields can be renamed, and added unless the column is in an index.",
        ),
    };
    Err(Error::unsupported(format!("cannot alter type {} in this way because {user} uses it", ty.sql_name()), hint))
}

/// A table or type with its embedded types brought up to date; `None` if they already are.
pub(crate) fn refreshed_descriptor(view: &CatalogView, descriptor: &SharedDescriptor) -> Result<Option<Descriptor>> {
    Ok(match descriptor {
        SharedDescriptor::Table(table) => refreshed_table(view, table)?.map(Descriptor::Table),
        SharedDescriptor::Type(known) => refreshed_type(view, known)?.map(Descriptor::Type),
        _ => None,
    })
}

/// The table with its column types brought up to date; `None` if they already are.
pub(crate) fn refreshed_table(view: &CatalogView, table: &Table) -> Result<Option<Table>> {
    if collect_parts::<Type>(table).into_iter().all(|ty| !ty.has_named() || view.current_type(ty) == *ty) {
        return Ok(None);
    }
    let mut changed = table.clone();
    change_parts(&mut changed, &mut |ty: &mut Type| *ty = view.current_type(ty));
    changed.columns.iter().filter(|column| column.ty.has_named()).try_for_each(|column| column.ty.check_size())?;
    Ok(Some(changed))
}

/// The domain or composite type with its embedded types brought up to date; `None` if they already are.
fn refreshed_type(view: &CatalogView, known: &UserType) -> Result<Option<UserType>> {
    let mut after = known.clone();
    if let Some(base) = known.domain_base() {
        after.redefine(UserType::unnamed(NamedKind::Domain(view.current_type(base))));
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

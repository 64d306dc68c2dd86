//! Checks that the objects which a dropped table, view or routine used still suit it. Nothing has protected them since
//! the drop.

use super::super::user_type::refreshed_table;
use super::super::writer::CatalogWriter;
use super::{DroppedTable, describe_in_old_catalog};
use quorate_planner::catalog::{
    CatalogObject, CatalogView, Dependency, Extension, ObjectAddress, ObjectPart, SharedDescriptor, Table,
};
use quorate_txn::history::{ChangeInterval, ChangeScan};
use quorate_types::error::Result;
use quorate_types::{Category, Type};
use std::sync::Arc;

/// The reason why a definition cannot be restored, as a sentence. `comes_back` is true for the objects restored with
/// it.
pub(super) async fn unmet_dependency_reason(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &DroppedTable,
    table: &Table,
    comes_back: &(dyn Fn(&SharedDescriptor) -> bool + Sync),
) -> Result<Option<String>> {
    let (then, now) = (&dropped.then, writer.view.clone());
    let comparison = dropped.comparison(&now);
    if let Some(reason) = first_broken_dependency(writer, dropped, &table.uses(then), table.view.is_some(), comes_back)
    {
        return Ok(Some(reason));
    }
    let is_missed = |it: &&Arc<Extension>| now.extension(it.database, &it.name).is_none() && it.is_used_by(table);
    if let Some(extension) = then.extensions(writer.database()).find(is_missed) {
        return Ok(Some(format!("It needs extension {}, which is gone.", extension.name)));
    }
    if let Some(name) = table_with_changed_primary_key(table, then, &now) {
        return Ok(Some(format!("It groups by the primary key of table {name}, which is gone.")));
    }
    // The dropping transaction may have written rows under a definition that was never committed.
    let (spans, after) = (crate::catalog::table_spans(table), dropped.txn.read_id());
    let mut written = ChangeScan::new(ChangeInterval { spans, after, upto: dropped.by, old_values: false });
    if table.non_materialized_view().is_none() && written.next(writer.context.client).await?.is_some() {
        return Ok(Some(format!("Transaction {} changed its rows before it dropped it.", dropped.by)));
    }
    let refreshed = refreshed_table(&now, table)?;
    let new = refreshed.as_ref().unwrap_or(table);
    let of_index = || comparison.misread_index(new, table).map(|(_, ty)| ty);
    let misread = comparison.misread_type(new, table).map(|(ty, _)| ty.clone()).or_else(of_index);
    Ok(misread.map(|ty| format!("It has values of type {}, which has other attributes now.", ty.sql_name())))
}

/// Describes the first dependency of a definition that is gone or has changed. With `is_exact`, the columns that it
/// reads must have exactly their former types.
pub(super) fn first_broken_dependency(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &DroppedTable,
    edges: &[Dependency],
    is_exact: bool,
    comes_back: &(dyn Fn(&SharedDescriptor) -> bool + Sync),
) -> Option<String> {
    let (then, now) = (&dropped.then, writer.view.clone());
    let comparison = dropped.comparison(&now);
    for used in edges.iter().map(|edge| edge.used) {
        let Some(before) = then.containing_descriptor(used.id).filter(|before| !comes_back(before)) else { continue };
        let (object, fate) = match (before, now.containing_descriptor(used.id), used.part) {
            (_, None, _) => (ObjectAddress::whole(used.id), "is gone"),
            (SharedDescriptor::Type(old), Some(SharedDescriptor::Type(new)), _)
                if !comparison.is_storage_compatible(&new.ty, &old.ty, true) =>
            {
                (ObjectAddress::whole(used.id), "has other attributes now")
            }
            (SharedDescriptor::Table(old), Some(SharedDescriptor::Table(new)), ObjectPart::Column(id)) => {
                match old.column(id).zip(new.column(id)) {
                    None => (used, "is gone"),
                    Some((old, new)) if !is_type_still_compatible(&now.current_type(&old.ty), &new.ty, is_exact) => {
                        (used, "has another type now")
                    }
                    Some(_) => continue,
                }
            }
            _ => continue,
        };
        return Some(format!("It needs {}, which {fate}.", describe_in_old_catalog(writer, then, object)));
    }
    None
}

/// Whether stored SQL still fits a column of another table whose type has changed. The columns of a view and the result
/// of a routine need exactly the types that their queries produced. A policy accepts any numeric type for a number, and
/// any string type for a string.
fn is_type_still_compatible(old: &Type, new: &Type, is_exact: bool) -> bool {
    let is_plain = matches!(old.category(), Category::Numeric | Category::String);
    old == new || !is_exact && (old.same_base(new) || is_plain && old.category() == new.category())
}

/// The name of a table whose primary key a view relies on, if that key has changed.
fn table_with_changed_primary_key<'c>(table: &Table, then: &CatalogView, now: &'c CatalogView) -> Option<&'c str> {
    let sources = table.view.iter().flat_map(|view| view.query.sources()).filter(|source| source.by_key);
    let mut pairs =
        sources.filter_map(|source| then.get::<Table>(source.relation).zip(now.get::<Table>(source.relation)));
    pairs.find(|(then, now)| then.primary.columns != now.primary.columns).map(|(_, now)| now.name.as_str())
}

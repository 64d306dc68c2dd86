//! Whether the objects that a dropped table or view used are still as it needs them. Nothing has kept them so meanwhile.

use super::super::user_type::refreshed_table;
use super::super::writer::Writer;
use super::{Dropped, describe_then};
use quorate_planner::catalog::{CatalogView, Described, Object, Part, Shared, Table};
use quorate_types::error::Result;

/// The reason why a definition cannot come back, as a sentence. `comes_back` tells the objects that return with it.
pub(super) fn unmet(
    writer: &mut Writer<'_, '_>,
    dropped: &Dropped,
    table: &Table,
    comes_back: &dyn Fn(&Shared) -> bool,
) -> Result<Option<String>> {
    let (then, now) = (&dropped.then, writer.view.clone());
    let comparison = dropped.comparison(&now);
    for used in table.uses(then).into_iter().map(|edge| edge.used) {
        let Some(before) = then.holder(used.id).filter(|before| !comes_back(before)) else { continue };
        let (object, fate) = match (before, now.holder(used.id), used.part) {
            (_, None, _) => (Object::whole(used.id), "is gone"),
            (Shared::Type(old), Some(Shared::Type(new)), _) if !comparison.holds_values(&new.ty, &old.ty, true) => {
                (Object::whole(used.id), "has other attributes now")
            }
            (Shared::Table(old), Some(Shared::Table(new)), Part::Column(id)) => {
                match old.column(id).zip(new.column(id)) {
                    None => (used, "is gone"),
                    // The columns of a view have the types that its query gave.
                    Some((old, new)) if table.view.is_some() && now.current_type(&old.ty) != new.ty => {
                        (used, "has another type now")
                    }
                    Some(_) => continue,
                }
            }
            _ => continue,
        };
        return Ok(Some(format!("It needs {}, which {fate}.", describe_then(writer, then, object))));
    }
    let mut extensions = then.extensions(writer.database()).filter(|it| now.extension(it.database, &it.name).is_none());
    if let Some(extension) = extensions.find(|extension| extension.is_used_by(table)) {
        return Ok(Some(format!("It needs extension {}, which is gone.", extension.name)));
    }
    if let Some(name) = lost_key(table, then, &now) {
        return Ok(Some(format!("It groups by the primary key of table {name}, which is gone.")));
    }
    let Some(refreshed) = refreshed_table(&now, table)? else { return Ok(None) };
    let misread = comparison.misread_type(&refreshed, table);
    Ok(misread.map(|(ty, _)| format!("It has values of type {}, which has other attributes now.", ty.sql_name())))
}

/// The name of a table whose primary key a view relies on, if that is another one now.
fn lost_key<'c>(table: &Table, then: &CatalogView, now: &'c CatalogView) -> Option<&'c str> {
    let sources = table.view.iter().flat_map(|view| view.query.sources()).filter(|source| source.by_key);
    let mut pairs =
        sources.filter_map(|source| then.get::<Table>(source.relation).zip(now.get::<Table>(source.relation)));
    pairs.find(|(then, now)| then.primary.columns != now.primary.columns).map(|(_, now)| now.name.as_str())
}

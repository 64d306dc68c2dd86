//! DROP of relations, with what needs them, and TRUNCATE.

use super::definition::{self, Dependent};
use super::writer::Writer;
use super::{build, constraint, object};
use crate::Notice;
use quorate_planner::catalog::acl::{ObjectClass, Rights};
use quorate_planner::catalog::definition::for_all;
use quorate_planner::catalog::{IndexId, Schema, Sequence, SequenceId, Table, TableId};
use quorate_planner::plan::needs::denied_object;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;
use std::sync::Arc;

/// What goes together.
#[derive(Debug, Default)]
pub struct Removal {
    /// What messages call it: `table t`; empty for several objects.
    pub what: String,
    /// Tables, with their sequences.
    pub tables: Vec<TableId>,
    /// Other sequences.
    pub sequences: Vec<SequenceId>,
    /// Schemas that hold them.
    pub schemas: Vec<Arc<Schema>>,
}

/// Removes relations; with `cascade`, also what needs them, otherwise that is an error.
pub async fn remove(writer: &mut Writer<'_, '_>, removal: &Removal, cascade: bool) -> Result<()> {
    let mut sequences = removal.sequences.clone();
    for table in &removal.tables {
        let owned = owned_sequences(writer, *table).into_iter().map(|sequence| sequence.id);
        sequences.extend(owned.filter(|id| !removal.sequences.contains(id)).collect::<Vec<_>>());
    }
    let mut gone: BTreeSet<u32> = sequences.iter().map(|id| id.0).collect();
    for id in &removal.tables {
        gone.insert(id.0);
        gone.extend(writer.table(*id)?.all_indexes().map(|index| index.id.0));
    }
    let dependents = definition::dependents(writer, &gone);
    let reasons = reasons(writer, removal, &dependents);
    if !cascade {
        refuse(&removal.what, &reasons)?;
    }
    writer.cascaded.extend(reasons.into_iter().map(|(what, _)| what));
    for (dependent, _) in &dependents {
        definition::remove(writer, dependent).await?;
    }
    for id in &removal.tables {
        let table = writer.table(*id)?;
        for key in table.foreign_keys.iter().filter(|key| key.parent != *id) {
            constraint::drop_foreign_key(writer, *id, key.id).await?;
        }
        writer.remove(id.0).await?;
    }
    for id in sequences {
        object::remove_sequence(writer, id).await?;
    }
    Ok(())
}

/// The dependent objects that are dropped too, each with the object that it depends on: first a schema's relations and
/// their dependents, then the rest. The sequence of a column goes without saying.
fn reasons(writer: &Writer<'_, '_>, removal: &Removal, dependents: &[(Dependent, u32)]) -> Vec<(String, String)> {
    let schema_of = |id| removal.schemas.iter().find(|schema| schema.id == id).map(|it| format!("schema {}", it.name));
    let tables = removal.tables.iter().filter_map(|id| Some((id.0, schema_of(writer.view.table(*id)?.schema)?)));
    let sequences = removal.sequences.iter().filter_map(|id| writer.view.sequence(*id));
    let loose = sequences.filter(|sequence| sequence.owned_by.is_none());
    let relations = tables.chain(loose.filter_map(|sequence| Some((sequence.id.0, schema_of(sequence.schema)?))));
    let (mut reasons, mut told) = (Vec::new(), BTreeSet::new());
    for (id, schema) in relations {
        reasons.push((writer.describe(id), schema));
        told.insert(id);
        let needing = dependents.iter().filter(|(_, needed)| *needed == id);
        reasons.extend(needing.map(|(it, _)| (definition::describe(writer, it), writer.describe(id))));
    }
    let others = dependents.iter().filter(|(_, needed)| !told.contains(needed));
    reasons.extend(others.map(|(it, needed)| (definition::describe(writer, it), writer.describe(*needed))));
    reasons
}

fn refuse(what: &str, reasons: &[(String, String)]) -> Result<()> {
    if reasons.is_empty() {
        return Ok(());
    }
    let message = if what.is_empty() {
        "cannot drop desired object(s) because other objects depend on them".to_owned()
    } else {
        format!("cannot drop {what} because other objects depend on it")
    };
    let lines: Vec<String> = reasons.iter().map(|(what, needed)| format!("{what} depends on {needed}")).collect();
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_detail(lines.join("\n"))
        .with_hint("Use DROP ... CASCADE to drop the dependent objects too."))
}

/// DROP TABLE.
pub async fn drop_tables(writer: &mut Writer<'_, '_>, tables: &[Arc<Table>], cascade: bool) -> Result<()> {
    let mut ids: Vec<TableId> = tables.iter().map(|table| table.id).collect();
    ids.sort_unstable();
    ids.dedup();
    let what = if let [only] = ids.as_slice() { writer.describe(only.0) } else { String::new() };
    remove(writer, &Removal { what, tables: ids, ..Removal::default() }, cascade).await
}

/// DROP SEQUENCE.
pub async fn drop_sequences(writer: &mut Writer<'_, '_>, sequences: &[Arc<Sequence>], cascade: bool) -> Result<()> {
    for sequence in sequences {
        refuse_identity(writer, sequence)?;
    }
    let mut ids: Vec<SequenceId> = sequences.iter().map(|sequence| sequence.id).collect();
    ids.sort_unstable();
    ids.dedup();
    let what = if let [only] = ids.as_slice() { writer.describe(only.0) } else { String::new() };
    remove(writer, &Removal { what, sequences: ids, ..Removal::default() }, cascade).await
}

/// An identity column cannot be without its sequence.
fn refuse_identity(writer: &Writer<'_, '_>, sequence: &Sequence) -> Result<()> {
    let owner = sequence.owned_by.and_then(|(table, column)| Some((table, writer.view.table(table)?.column(column)?)));
    let Some((table, column)) = owner.filter(|(_, column)| column.identity.is_some()) else { return Ok(()) };
    let context = for_all(&writer.view, writer.context.env.facts.database_id);
    if !column.default.as_ref().is_some_and(|default| default.relations(&context).contains(&sequence.id.0)) {
        return Ok(());
    }
    let (what, owner) =
        (writer.describe(sequence.id.0), format!("column {} of {}", column.name, writer.describe(table.0)));
    let message = format!("cannot drop {what} because {owner} requires it");
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_hint(format!("You can drop {owner} instead.")))
}

fn owned_sequences(writer: &Writer<'_, '_>, table: TableId) -> Vec<Arc<Sequence>> {
    let owned = |sequence: &&Arc<Sequence>| sequence.owned_by.is_some_and(|(owner, _)| owner == table);
    writer.view.sequences().filter(owned).cloned().collect()
}

/// DROP INDEX.
pub async fn drop_indexes(writer: &mut Writer<'_, '_>, indexes: &[(Arc<Table>, IndexId)], cascade: bool) -> Result<()> {
    for (table, id) in indexes {
        let before = writer.table(table.id)?;
        let Some(index) = before.index(*id).cloned() else { continue };
        if index.constraint || *id == before.primary.id {
            let message = format!(
                "cannot drop index {} because constraint {} on table {} requires it",
                index.name, index.name, before.name
            );
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .with_hint(format!("You can drop constraint {} on table {} instead.", index.name, before.name)));
        }
        let what = format!("index {}", index.name);
        free_index(writer, &before, *id, &what, &what, cascade).await?;
        let mut table = writer.table(table.id)?.as_ref().clone();
        table.indexes.retain(|index| index.id != *id);
        writer.put_table(table).await?;
    }
    Ok(())
}

/// Makes sure that no foreign key of another table relies on an index: drops it with `cascade`, refuses otherwise. `what` is to
/// be dropped, and `needed` is what the key relies on, as messages call them.
pub async fn free_index(
    writer: &mut Writer<'_, '_>,
    table: &Table,
    id: IndexId,
    what: &str,
    needed: &str,
    cascade: bool,
) -> Result<()> {
    let Some(index) = table.index(id).filter(|index| index.unique) else { return Ok(()) };
    let covers = |candidate: &quorate_planner::catalog::Index, columns: &[quorate_planner::catalog::ColumnId]| {
        candidate.unique
            && candidate.columns.len() == columns.len()
            && candidate.columns.iter().all(|column| columns.contains(&column.column))
    };
    for reference in &table.referenced_by {
        let child = writer.table(reference.child)?;
        let Some(key) = child.foreign_keys.iter().find(|key| key.id == reference.foreign_key) else { continue };
        let other = table.all_indexes().any(|other| other.id != id && covers(other, &key.parent_columns));
        if !covers(index, &key.parent_columns) || other {
            continue;
        }
        let key = Dependent::ForeignKey(reference.child, reference.foreign_key);
        let dependent = definition::describe(writer, &key);
        if !cascade {
            refuse(what, &[(dependent, needed.to_owned())])?;
            continue;
        }
        writer.cascaded.push(dependent);
        definition::remove(writer, &key).await?;
    }
    Ok(())
}

/// TRUNCATE: the tables go on under new index ids.
pub async fn truncate(
    writer: &mut Writer<'_, '_>,
    tables: &[Arc<Table>],
    restart_identity: bool,
    cascade: bool,
) -> Result<()> {
    let mut ids: Vec<TableId> = tables.iter().map(|table| table.id).collect();
    let mut place = 0;
    while let Some(id) = ids.get(place).copied() {
        place += 1;
        let table = writer.table(id)?;
        for reference in &table.referenced_by {
            if ids.contains(&reference.child) {
                continue;
            }
            let child = writer.table(reference.child)?;
            if !cascade {
                return Err(referenced(&table, &child));
            }
            let message = format!("truncate cascades to table \"{}\"", child.name);
            writer.context.env.notice(Notice::new(message));
            if !writer.actor().rights_on(&writer.view, ObjectClass::Table, child.id.0).has(Rights::TRUNCATE) {
                return denied_object(&writer.view, ObjectClass::Table, child.id.0);
            }
            ids.push(reference.child);
        }
    }
    for id in ids {
        let mut table = writer.table(id)?.as_ref().clone();
        build::renew_index_ids(writer, &mut table).await?;
        writer.put_table(table).await?;
        if restart_identity {
            for sequence in owned_sequences(writer, id) {
                object::restart_sequence(writer, &sequence).await?;
            }
        }
    }
    Ok(())
}

fn referenced(table: &Table, child: &Table) -> Error {
    Error::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot truncate a table referenced in a foreign key constraint")
        .with_detail(format!("Table \"{}\" references \"{}\".", child.name, table.name))
        .with_hint(format!("Truncate table \"{}\" at the same time, or use TRUNCATE ... CASCADE.", child.name))
}

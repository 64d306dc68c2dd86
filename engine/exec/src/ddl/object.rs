//! Databases, schemas and sequences.

use super::super::sequence::{self, SequenceState};
use super::drop::{self, Removal};
use super::role::{self, role_of};
use super::writer::{Writer, name_taken};
use crate::catalog::store;
use crate::catalog::store::NameKind;
use quorate_planner::catalog::acl::ObjectClass;
use quorate_planner::catalog::rights::DATABASE_OWNER;
use quorate_planner::catalog::{
    ColumnId, Database, DatabaseId, Descriptor, RoleId, Schema, SchemaId, Sequence, SequenceId, SequenceOptions,
    TableId,
};
use quorate_planner::parser::RoleSpec;
use quorate_planner::plan::ddl::SequenceChange;
use quorate_planner::plan::needs::must_be_member;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// CREATE DATABASE, with its schema `public`.
pub async fn create_database(writer: &mut Writer<'_, '_>, name: &str, owner: Option<&RoleSpec>) -> Result<()> {
    if writer.view.database_named(name).is_some() {
        return Err(name_taken(NameKind::Database, name));
    }
    writer.owner = owner_of(writer, owner)?;
    let id = DatabaseId(writer.id().await?);
    writer.put(Descriptor::Database(Database { id, name: name.to_owned() })).await?;
    writer.owner = Some(DATABASE_OWNER);
    put_schema(writer, id, "public").await
}

/// Another owner than the current role, which must be a member of it.
fn owner_of(writer: &Writer<'_, '_>, owner: Option<&RoleSpec>) -> Result<Option<RoleId>> {
    let Some(owner) = owner else { return Ok(None) };
    let owner = role_of(writer, owner)?;
    must_be_member(&writer.view, &writer.actor(), owner.id, writer.database())?;
    Ok(Some(owner.id))
}

/// DROP DATABASE, with everything in it.
pub async fn drop_database(writer: &mut Writer<'_, '_>, database: &Database) -> Result<()> {
    if database.id == writer.context.env.facts.database_id {
        return Err(Error::new(SqlState::OBJECT_IN_USE, "cannot drop the currently open database"));
    }
    writer.rely_on_names(NameKind::Schema, database.id.0);
    let schemas: Vec<Arc<Schema>> = writer.view.schemas(database.id).cloned().collect();
    drop_schemas(writer, &schemas, true).await?;
    // That a database is not empty goes without saying.
    writer.cascaded.clear();
    writer.remove(database.id.0).await?;
    role::forget_places(writer).await
}

/// CREATE SCHEMA.
pub async fn create_schema(
    writer: &mut Writer<'_, '_>,
    database: DatabaseId,
    name: Option<&str>,
    owner: Option<&RoleSpec>,
) -> Result<()> {
    writer.owner = owner_of(writer, owner)?;
    let own = writer.owner.and_then(|owner| writer.view.role(owner)).map(|owner| owner.name.clone());
    put_schema(writer, database, name.or(own.as_deref()).unwrap_or_default()).await
}

async fn put_schema(writer: &mut Writer<'_, '_>, database: DatabaseId, name: &str) -> Result<()> {
    if writer.view.schema_named(database, name).is_some() {
        return Err(name_taken(NameKind::Schema, name));
    }
    let id = SchemaId(writer.id().await?);
    writer.put(Descriptor::Schema(Schema { id, database, name: name.to_owned() })).await
}

/// DROP SCHEMA.
pub async fn drop_schemas(writer: &mut Writer<'_, '_>, schemas: &[Arc<Schema>], cascade: bool) -> Result<()> {
    schemas.iter().for_each(|schema| writer.rely_on_names(NameKind::Relation, schema.id.0));
    let is_inside = |id: SchemaId| schemas.iter().any(|schema| schema.id == id);
    let removal = Removal {
        what: if let [only] = schemas { format!("schema {}", only.name) } else { String::new() },
        tables: writer.view.tables().filter(|it| is_inside(it.schema)).map(|it| it.id).collect(),
        sequences: writer.view.sequences().filter(|it| is_inside(it.schema)).map(|it| it.id).collect(),
        schemas: schemas.to_vec(),
    };
    drop::remove(writer, &removal, cascade).await?;
    for schema in schemas {
        writer.remove(schema.id.0).await?;
    }
    role::forget_places(writer).await
}

/// CREATE SEQUENCE.
pub async fn create_sequence(
    writer: &mut Writer<'_, '_>,
    schema: SchemaId,
    name: &str,
    options: &SequenceOptions,
    owned_by: Option<(TableId, ColumnId)>,
) -> Result<()> {
    let id = SequenceId(writer.id().await?);
    writer.start_sequence(id, SequenceState::start(options)).await?;
    let (name, options) = (name.to_owned(), options.clone());
    writer.put_sequence(Sequence { id, schema, name, options, owned_by }).await
}

/// ALTER SEQUENCE.
pub async fn alter_sequence(writer: &mut Writer<'_, '_>, change: &SequenceChange) -> Result<()> {
    let SequenceChange { sequence, options, restart, owned_by } = change;
    let known = writer.view.sequence(*sequence).cloned();
    let known = known.ok_or_else(|| Error::internal("a plan names a sequence that is gone"))?;
    let changed =
        Sequence { options: options.clone(), owned_by: owned_by.unwrap_or(known.owned_by), ..known.as_ref().clone() };
    if restart.is_none() && *options == known.options {
        return writer.put_sequence(changed).await;
    }
    let state = match restart {
        Some(value) => SequenceState { last: *value, called: false },
        None => {
            let (client, facts) = (writer.context.client, writer.context.env.facts.clone());
            let mut states = sequence::last_states(client, &facts, vec![known.id]).await?;
            states.remove(&known.id).ok_or_else(|| Error::internal("a sequence has no state"))?
        }
    };
    for (wrong, edge, bound) in [
        (state.last < options.min, "less than MINVALUE", options.min),
        (state.last > options.max, "greater than MAXVALUE", options.max),
    ] {
        if wrong {
            let message = format!("RESTART value ({}) cannot be {edge} ({bound})", state.last);
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
    }
    renew_sequence(writer, &changed, state).await
}

/// Lets a sequence begin anew.
pub async fn restart_sequence(writer: &mut Writer<'_, '_>, sequence: &Sequence) -> Result<()> {
    renew_sequence(writer, sequence, SequenceState::start(&sequence.options)).await
}

/// Lets a sequence go on from a state under a new id: nodes that hold values of the old one use them no more, and a
/// transaction that is rolled back has changed nothing.
async fn renew_sequence(writer: &mut Writer<'_, '_>, sequence: &Sequence, state: SequenceState) -> Result<()> {
    let id = SequenceId(writer.id().await?);
    writer.start_sequence(id, state).await?;
    {
        let (values, newest) = &mut *writer.context.env.facts.session_sequences.values.lock();
        if let Some(last) = values.get(&sequence.id).copied() {
            values.insert(id, last);
        }
        if *newest == Some(sequence.id) {
            *newest = Some(id);
        }
    }
    writer.move_comments(sequence.id.0, Some(id.0));
    let ownership = writer.view.ownership(ObjectClass::Sequence, sequence.id.0).cloned();
    remove_sequence(writer, sequence.id).await?;
    writer.put_sequence(Sequence { id, ..sequence.clone() }).await?;
    match ownership {
        Some(ownership) => writer.put_ownership(ObjectClass::Sequence, id.0, ownership.as_ref().clone()).await,
        None => Ok(()),
    }
}

/// Removes a sequence and its state.
pub async fn remove_sequence(writer: &mut Writer<'_, '_>, id: SequenceId) -> Result<()> {
    writer.context.env.facts.sequences.forget(id);
    // Its users write it in transactions of their own, perhaps since this one began.
    writer.context.txn.delete_any(store::sequence_key(id));
    writer.remove(id.0).await
}

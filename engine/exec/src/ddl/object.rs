//! Databases, schemas, extensions, collations and sequences.

use super::access::role::role_of;
use super::drop;
use super::writer::{CatalogWriter, name_taken_error};
use crate::broadcast::Broadcast;
use crate::catalog::store::{self, NameKind};
use crate::sequence;
use crate::state::sequences::SequenceState;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::access::rights::DATABASE_OWNER_ROLE;
use quorate_planner::catalog::{
    ColumnId, Database, DatabaseId, Descriptor, Extension, Locale, ObjectAddress, RoleId, Schema, SchemaId, Sequence,
    SequenceId, SequenceOptions, TableId, UserCollation,
};
use quorate_planner::parser::RoleSpec;
use quorate_planner::plan::changes::ddl::{NewDatabase, SequenceChange};
use quorate_planner::plan::needs::check_role_membership;
use quorate_storage::Feature;
use quorate_types::error::{Error, Result, SqlState};

/// CREATE DATABASE, with its schema `public`.
pub async fn create_database(writer: &mut CatalogWriter<'_, '_>, new: &NewDatabase) -> Result<()> {
    let NewDatabase { name, owner, locale, is_template, template: None } = new else {
        return Err(Error::internal("a copy of a database is made as an empty one"));
    };
    if writer.view.database_named(name).is_some() {
        return Err(name_taken_error(NameKind::Database, name));
    }
    writer.owner = owner_of(writer, owner.as_ref())?;
    let id = DatabaseId(writer.id().await?);
    // Nodes of 0.2.0 accept bytewise locales, but cannot store their names.
    let is_kept = locale.collation != 0 || writer.context.client.version().has(Feature::TaggedDescriptors);
    let locale = if is_kept { locale.clone() } else { Locale::default() };
    writer.put(Descriptor::Database(Database { id, name: name.clone(), locale, is_template: *is_template })).await?;
    writer.owner = Some(DATABASE_OWNER_ROLE);
    put_schema(writer, id, "public").await
}

/// ALTER DATABASE ... IS_TEMPLATE.
pub async fn set_template(writer: &mut CatalogWriter<'_, '_>, id: DatabaseId, is_template: bool) -> Result<()> {
    let change = |descriptor: &mut Descriptor| {
        if let Descriptor::Database(database) = descriptor {
            database.is_template = is_template;
        }
    };
    writer.update_descriptor(id.0, change).await
}

/// The owner that the statement names, if any. The current role must be a member of it.
pub fn owner_of(writer: &CatalogWriter<'_, '_>, owner: Option<&RoleSpec>) -> Result<Option<RoleId>> {
    let Some(owner) = owner else { return Ok(None) };
    let owner = role_of(writer, owner)?;
    check_role_membership(&writer.view, &writer.acting_role(), owner.id, writer.database())?;
    Ok(Some(owner.id))
}

/// DROP DATABASE, with everything in it.
pub async fn drop_database(writer: &mut CatalogWriter<'_, '_>, database: &Database, force: bool) -> Result<()> {
    if database.id == writer.context.env.facts.database_id {
        return Err(Error::new(SqlState::OBJECT_IN_USE, "cannot drop the currently open database"));
    }
    if writer.view.database(database.id).is_some_and(|now| now.is_template) {
        let error = Error::new(SqlState::WRONG_OBJECT_TYPE, "cannot drop a template database");
        return Err(error.with_hint("ALTER DATABASE ... IS_TEMPLATE false makes it an ordinary one."));
    }
    crate::history::slots::drop_database_slots(writer.context.txn, writer.context.client, database).await?;
    let subscriptions = crate::subscription::read_all_validated(writer.context.txn).await?;
    if let count @ 1.. = subscriptions.iter().filter(|it| it.database == database.id).count() {
        let message = format!("database \"{}\" is being used by logical replication subscription", database.name);
        let detail = if count == 1 {
            "There is 1 subscription.".to_owned()
        } else {
            format!("There are {count} subscriptions.")
        };
        return Err(Error::new(SqlState::OBJECT_IN_USE, message).with_detail(detail));
    }
    if force {
        Broadcast::EndSessions(database.id).send_to_all_nodes(writer.context.client).await;
    }
    // A prepared transaction loses its rows with the database, and can then be ended from any other.
    writer.context.txn.ignore_prepared();
    drop::drop_silently(writer, &[ObjectAddress::whole(database.id.0)]).await
}

/// CREATE SCHEMA.
pub async fn create_schema(
    writer: &mut CatalogWriter<'_, '_>,
    database: DatabaseId,
    name: Option<&str>,
    owner: Option<&RoleSpec>,
) -> Result<()> {
    writer.owner = owner_of(writer, owner)?;
    let own = writer.owner.and_then(|owner| writer.view.role(owner)).map(|owner| owner.name.clone());
    put_schema(writer, database, name.or(own.as_deref()).unwrap_or_default()).await
}

async fn put_schema(writer: &mut CatalogWriter<'_, '_>, database: DatabaseId, name: &str) -> Result<()> {
    if writer.view.schema_named(database, name).is_some() {
        return Err(name_taken_error(NameKind::Schema, name));
    }
    let id = SchemaId(writer.id().await?);
    writer.put(Descriptor::Schema(Schema { id, database, name: name.to_owned(), node: None })).await
}

/// CREATE EXTENSION.
pub async fn create_extension(writer: &mut CatalogWriter<'_, '_>, extension: &Extension) -> Result<()> {
    let id = writer.id().await?;
    writer.put(Descriptor::Extension(Extension { id, ..extension.clone() })).await
}

/// CREATE COLLATION.
pub async fn create_collation(writer: &mut CatalogWriter<'_, '_>, collation: &UserCollation) -> Result<()> {
    let (schema, id) = (writer.resolve_or_create_schema(collation.schema).await?, writer.id().await?);
    writer.put(Descriptor::Collation(UserCollation { id, schema, ..collation.clone() })).await
}

/// A sequence that is linked to a table is taken for its column's own, so only the table's owner may link one.
fn check_owned_by(writer: &CatalogWriter<'_, '_>, owned_by: Option<(TableId, ColumnId)>) -> Result<()> {
    if owned_by.is_none_or(|(table, _)| writer.acting_role().owns(&writer.view, ObjectClass::Table, table.0)) {
        return Ok(());
    }
    let message = "sequence must have same owner as table it is linked to";
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
}

/// CREATE SEQUENCE.
pub async fn create_sequence(
    writer: &mut CatalogWriter<'_, '_>,
    schema: SchemaId,
    name: &str,
    options: &SequenceOptions,
    owned_by: Option<(TableId, ColumnId)>,
) -> Result<()> {
    check_owned_by(writer, owned_by)?;
    let schema = writer.resolve_or_create_schema(schema).await?;
    let id = SequenceId(writer.id().await?);
    writer.start_sequence(id, SequenceState::start(options)).await?;
    let (name, options) = (name.to_owned(), options.clone());
    writer.put_sequence(Sequence { id, schema, name, options, owned_by, renewed: None }).await
}

/// ALTER SEQUENCE.
pub async fn alter_sequence(writer: &mut CatalogWriter<'_, '_>, change: &SequenceChange) -> Result<()> {
    let SequenceChange { sequence, options, restart, owned_by } = change;
    check_owned_by(writer, owned_by.flatten())?;
    let known = writer.view.sequence(*sequence).cloned();
    let known = known.ok_or_else(|| Error::internal("a plan names a sequence that is gone"))?;
    let changed =
        Sequence { options: options.clone(), owned_by: owned_by.unwrap_or(known.owned_by), ..known.as_ref().clone() };
    if restart.is_none() && *options == known.options {
        return writer.put_sequence(changed).await;
    }
    lock_sequence(writer, &known).await?;
    let state = match restart {
        Some(value) => SequenceState { last: *value, called: false },
        None => {
            let (client, facts) = (writer.context.client, writer.context.env.facts.clone());
            let mut states = sequence::last_states(client, &facts, vec![known.id]).await?;
            states.remove(&known.id).ok_or_else(|| sequence::sequence_changed_error(&known))?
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

/// Restarts a sequence.
pub async fn restart_sequence(writer: &mut CatalogWriter<'_, '_>, sequence: &Sequence) -> Result<()> {
    lock_sequence(writer, sequence).await?;
    renew_sequence(writer, sequence, SequenceState::start(&sequence.options)).await
}

/// Keeps other sessions from drawing values. The descriptor is locked first, as by every other change of the sequence.
async fn lock_sequence(writer: &mut CatalogWriter<'_, '_>, sequence: &Sequence) -> Result<()> {
    writer.put_sequence(sequence.clone()).await?;
    let facts = writer.context.env.facts.clone();
    sequence::begin_change(writer.context.txn, &facts, sequence).await
}

/// Resumes a sequence from `state` under a new counter. Nodes then discard their cached values of the old counter, and
/// a rollback leaves the sequence unchanged.
pub async fn renew_sequence(
    writer: &mut CatalogWriter<'_, '_>,
    sequence: &Sequence,
    state: SequenceState,
) -> Result<()> {
    let id = SequenceId(writer.id().await?);
    writer.start_sequence(id, state).await?;
    if !writer.context.client.version().has(Feature::TaggedDescriptors) {
        return replace_sequence(writer, sequence, id).await;
    }
    remove_counter(writer, sequence.counter_id());
    writer.put_sequence(Sequence { renewed: Some(id), ..sequence.clone() }).await
}

/// Nodes of 0.2.0 use the id of a sequence as that of its counter, so while they may exist the sequence itself gets the
/// new id.
async fn replace_sequence(writer: &mut CatalogWriter<'_, '_>, sequence: &Sequence, id: SequenceId) -> Result<()> {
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
    let users = writer.view.users_of(ObjectAddress::whole(sequence.id.0)).map(|edge| edge.user.id);
    let users: Vec<u32> = users.filter_map(|user| Some(writer.view.containing_descriptor(user)?.id())).collect();
    remove_sequence(writer, sequence.id).await?;
    writer.put_sequence(Sequence { id, ..sequence.clone() }).await?;
    // Stored SQL refers to the sequence by name, so rewriting it points the dependencies at the new id.
    for user in users {
        writer.update_descriptor(user, |_| ()).await?;
    }
    match ownership {
        Some(ownership) => writer.carry_over_ownership(ObjectClass::Sequence, id.0, ownership.as_ref().clone()).await,
        None => Ok(()),
    }
}

/// Removes a sequence and its state.
pub async fn remove_sequence(writer: &mut CatalogWriter<'_, '_>, id: SequenceId) -> Result<()> {
    remove_counter(writer, writer.view.sequence(id).map_or(id, |sequence| sequence.counter_id()));
    writer.remove(id.0).await
}

fn remove_counter(writer: &mut CatalogWriter<'_, '_>, counter: SequenceId) {
    writer.context.env.facts.session_sequences.dropped.lock().push(counter);
    // Sessions write the counter in separate transactions, possibly since this one began.
    writer.context.txn.delete_blind(store::sequence_key(counter));
}

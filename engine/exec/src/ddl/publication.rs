//! Publications, and the changes of tables and owners that they forbid.

use super::definition;
use super::writer::CatalogWriter;
use crate::catalog::store;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::publication::{Publication, PublishedOperation};
use quorate_planner::catalog::{ActingRole, Descriptor, ObjectAddress, RoleId, Table};
use quorate_planner::plan::needs::fail_object_denied;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// CREATE PUBLICATION, or ALTER PUBLICATION of one that has an id.
pub async fn create_or_alter_publication(writer: &mut CatalogWriter<'_, '_>, publication: &Publication) -> Result<()> {
    let mut publication = publication.clone();
    if publication.id == 0 {
        publication.id = writer.id().await?;
    }
    for entry in publication.tables.iter_mut().filter(|entry| entry.id == 0) {
        entry.id = writer.id().await?;
        if let Some(filter) = &mut entry.filter {
            *filter = definition::to_stored_form(writer, filter).await?;
        }
    }
    for entry in publication.schemas.iter_mut().filter(|entry| entry.id == 0) {
        entry.id = writer.id().await?;
    }
    writer.put(Descriptor::Publication(publication)).await
}

/// Fails if a role that is no superuser gives a publication to one that could not have made it.
pub fn check_new_owner(writer: &CatalogWriter<'_, '_>, id: u32, owner: RoleId) -> Result<()> {
    let (view, database) = (&writer.view, writer.database());
    let Some(publication) = view.get::<Publication>(id).filter(|_| !writer.acting_role().superuser) else {
        return Ok(());
    };
    let owner = ActingRole::new(view, database, owner);
    if !owner.rights_on(view, ObjectClass::Database, database.0).has(Rights::CREATE) {
        return fail_object_denied(view, ObjectClass::Database, database.0);
    }
    if owner.superuser || !publication.all_tables && publication.schemas.is_empty() {
        return Ok(());
    }
    let message = format!("permission denied to change owner of publication \"{}\"", publication.name);
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
        .with_hint("The owner of a publication of all tables or of a schema must be a superuser."))
}

/// Fails if a table that is to become unlogged is listed in a publication.
pub fn refuse_published_table(writer: &CatalogWriter<'_, '_>, table: &Table) -> Result<()> {
    let mut users = writer.view.users_of(ObjectAddress::whole(table.id.0));
    if users.all(|edge| writer.view.publication_of_entry(edge.user.id).is_none()) {
        return Ok(());
    }
    let message = format!("cannot change table \"{}\" to unlogged because it is part of a publication", table.name);
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail("Unlogged relations cannot be replicated."))
}

/// Notes that a table is rewritten.
///
/// # Errors
/// 0A000 below cluster version 6 if this transaction has undropped the table, and a publication would send the new rows but no
/// Truncate. Its consumers have kept the old rows, and a commit without a record has no other way to remove them.
pub async fn record_table_rewrite(writer: &mut CatalogWriter<'_, '_>, table: &Arc<Table>) -> Result<()> {
    if writer.record_new_primary_index(table) {
        return Ok(());
    }
    let view = writer.view.clone();
    let only_adds = |publication: &&Arc<Publication>| {
        let has = |operation| publication.operations.contains(&operation);
        has(PublishedOperation::Insert)
            && !has(PublishedOperation::Truncate)
            && publication.published_as(&view, table).is_some()
    };
    let found = table.provenance.undropped.and_then(|_| view.publications(writer.database()).find(only_adds));
    let Some(publication) = found else { return Ok(()) };
    let (client, id) = (writer.context.client, writer.context.txn.read_id());
    let mut committed = client.begin_as_of(id).await?;
    if committed.get(&store::descriptor_key(table.id.0), None).await?.is_some() {
        return Ok(());
    }
    let message = format!("cannot rewrite table \"{}\" in the transaction that has undropped it", table.name);
    let detail =
        format!("Publication \"{}\" lacks truncate, so its subscribers would get each row twice.", publication.name);
    Err(Error::unsupported(message, "Commit the UNDROP first.").with_detail(detail))
}

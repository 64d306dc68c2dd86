//! Temporary relations: ordinary ones in a schema that belongs to a session, `pg_temp_` and its id.
//!
//! The transaction that drops, truncates or rewrites a small temporary table deletes its rows, since a session may make
//! thousands of them. The rows of a larger one are left to `space.rs`, like those of any table.
//!
//! Invariant: only its own session adds a name to a temporary schema, where it would hide other objects from that session.

use crate::ddl::drop;
use crate::ddl::writer::CatalogWriter;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{
    Descriptor, Index, ObjectAddress, POSTGRES_ROLE, Persistence, Schema, SchemaId, TEMPORARY_SCHEMA, Table,
};
use quorate_planner::plan::needs::fail_object_denied;
use quorate_storage::Feature;
use quorate_txn::Scan;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Entries up to which a dropped index of a temporary table is deleted key by key.
const MAX_DELETED_INDEX_ENTRIES: usize = 128;

impl CatalogWriter<'_, '_> {
    /// The schema that a plan means; the session's temporary one is made when it is first asked for.
    pub async fn resolve_or_create_schema(&mut self, planned: SchemaId) -> Result<SchemaId> {
        if planned != SchemaId::TEMPORARY {
            return Ok(planned);
        }
        let (id, node) = (SchemaId(self.id().await?), Some(self.context.env.facts.cluster.node_id()));
        let schema = Schema { id, database: self.database(), name: format!("{TEMPORARY_SCHEMA}_{id}"), node };
        let creator = self.owner.replace(POSTGRES_ROLE);
        self.put(Descriptor::Schema(schema)).await?;
        (self.owner, self.temporary) = (creator, Some(id));
        Ok(id)
    }

    /// Fails unless an object may take a new name in its schema, if that is or was a temporary one.
    pub(in crate::ddl) fn check_temporary(&self, after: &Descriptor, before: Option<&Descriptor>) -> Result<()> {
        let (to, from) = (after.schema(), before.map(|before| before.schema()));
        if let Some(schema) = to.filter(|schema| self.view.is_temporary(*schema)) {
            let env = &*self.context.env;
            if ![self.temporary, env.facts.search_path.temporary].contains(&Some(schema)) {
                let denied = fail_object_denied(&self.view, ObjectClass::Schema, schema.0);
                return denied.map_err(|error| error.with_detail("It is the temporary schema of another session."));
            }
            env.nesting.authority.refuse_restricted("create temporary objects")?;
        }
        let is_moved = from.is_some_and(|from| from != to);
        if is_moved && to.into_iter().chain(from.flatten()).any(|schema| self.view.is_temporary(schema)) {
            let message = "cannot move objects into or out of temporary schemas";
            return Err(Error::unsupported(message, "Create the object in that schema."));
        }
        Ok(())
    }

    /// The persistence to store for a table. While nodes of 0.2.0 may exist, UNLOGGED is accepted but not recorded.
    pub(super) fn persistence(&self, declared: Persistence) -> Persistence {
        let is_noted = self.context.client.version().has(Feature::TaggedDescriptors);
        if is_noted { declared } else { Persistence::Plain }
    }

    /// Deletes the entries of those small indexes of a temporary table that it no longer has.
    pub(in crate::ddl) async fn delete_dropped_index_entries(
        &mut self,
        before: &Table,
        after: Option<&Table>,
    ) -> Result<()> {
        if !self.view.is_temporary(before.schema) {
            return Ok(());
        }
        let is_gone = |index: &&Index| after.is_none_or(|after| after.index(index.id).is_none());
        for index in before.all_indexes().filter(is_gone) {
            // While older nodes may exist, no space is freed in the background.
            if !self.context.client.version().has(Feature::Changes) || self.is_small_index(before, index).await? {
                self.delete_index_entries(before, index).await?;
            }
        }
        Ok(())
    }

    async fn is_small_index(&mut self, table: &Table, index: &Index) -> Result<bool> {
        let mut next = Some(crate::catalog::index_span(table, index.id));
        let mut entries = 0;
        while entries <= MAX_DELETED_INDEX_ENTRIES
            && let Some(span) = next
        {
            let first = Scan { limit: Some(MAX_DELETED_INDEX_ENTRIES as u64 + 1), ..Scan::all(span) };
            let page = self.context.txn.without_large_values().scan(first).await?;
            entries += page.pairs.len();
            next = page.resume;
        }
        Ok(entries <= MAX_DELETED_INDEX_ENTRIES)
    }

    async fn delete_index_entries(&mut self, table: &Table, index: &Index) -> Result<()> {
        let mut next = Some(crate::catalog::index_span(table, index.id));
        while let Some(span) = next {
            let page = self.context.txn.without_large_values().scan(Scan::all(span)).await?;
            page.pairs.into_iter().for_each(|(key, _)| self.context.txn.delete(key.to_vec()));
            self.context.txn.spill_if_needed().await?;
            next = page.resume;
        }
        Ok(())
    }
}

/// The tables of a foreign key must have compatible lifetimes.
pub fn check_foreign_key(writer: &CatalogWriter<'_, '_>, child: &Table, parent: &Table) -> Result<()> {
    let message = match [child, parent].map(|table| writer.view.is_temporary(table.schema)) {
        [true, false] => "constraints on temporary tables may reference only temporary tables",
        [false, true] => "constraints on permanent tables may reference only permanent tables",
        _ if parent.persistence == Persistence::DeleteRows && child.persistence == Persistence::Plain => {
            let hint = "Give both tables the same ON COMMIT.";
            return Err(Error::unsupported("unsupported ON COMMIT and foreign key combination", hint));
        }
        _ => return Ok(()),
    };
    Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message))
}

/// SET LOGGED and SET UNLOGGED.
pub fn set_logged(writer: &CatalogWriter<'_, '_>, table: &mut Table, logged: bool) -> Result<()> {
    if writer.view.is_temporary(table.schema) {
        let message = format!("cannot change logged status of table \"{}\" because it is temporary", table.name);
        return Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message));
    }
    if !logged {
        crate::ddl::publication::refuse_published_table(writer, table)?;
    }
    table.persistence = writer.persistence(if logged { Persistence::Plain } else { Persistence::Unlogged });
    Ok(())
}

/// Carries out ON COMMIT for the tables of a temporary schema.
pub async fn run_on_commit_actions(writer: &mut CatalogWriter<'_, '_>, schema: SchemaId) -> Result<()> {
    let tables: Vec<Arc<Table>> = writer.view.tables_with_on_commit_action(schema).cloned().collect();
    let mut dropped = Vec::new();
    for table in &tables {
        if table.persistence == Persistence::Drop {
            dropped.push(ObjectAddress::whole(table.id.0));
            continue;
        }
        // ON COMMIT DELETE ROWS keeps the indexes, so their entries must go however many they are.
        for index in table.all_indexes() {
            writer.delete_index_entries(table, index).await?;
        }
    }
    drop::drop_silently(writer, &dropped).await
}

/// Drops all that is in a temporary schema, and with `whole` the schema too.
pub async fn discard_temporary_objects(
    writer: &mut CatalogWriter<'_, '_>,
    schema: SchemaId,
    whole: bool,
) -> Result<()> {
    let ids = writer.view.child_objects(schema.0).map(|it| it.id()).chain(whole.then_some(schema.0));
    let objects: Vec<ObjectAddress> = ids.map(ObjectAddress::whole).collect();
    drop::drop_silently(writer, &objects).await
}

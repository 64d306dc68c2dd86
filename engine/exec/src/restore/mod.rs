//! RESTORE: copies objects of another catalog into this one, with their rows.
//!
//! ```text
//!   select.rs    chooses the objects to copy, and finds those of their dependencies that already exist
//!   copy.rs      their descriptors and rights under the ids of this cluster
//!   withdrawn.rs the rights and policies of a copy from history, without the access that was withdrawn since
//!   in_place.rs  a table that still exists keeps its definition, and gets its old rows
//!   sequences.rs the states at which sequences resume
//!   load.rs      rows and index entries, in small transactions, under ids that no descriptor has yet; newer constraints
//!   object_ids.rs `regclass` values in those rows
//!   publish      one transaction writes all descriptors
//!   template.rs  CREATE DATABASE ... TEMPLATE, which restores a database of this moment
//! ```
//! Only tables, sequences and roles have code of their own. Every other kind is copied through its tagged fields, its name and
//! the dependency graph.
//!
//! Invariant: no query sees anything before the publishing transaction commits.
//! Invariant: restored code never runs as the role that restores it, although that role gets the objects of missing owners.

mod copy;
mod in_place;
mod load;
mod object_ids;
mod select;
mod sequences;
mod template;
mod withdrawn;

pub use template::copy_database;

use crate::backup::image::CatalogImage;
use crate::catalog::store;
use crate::cells::VectorIndexLayout;
use crate::ddl::revalidate::PendingConstraints;
use crate::ddl::writer::CatalogWriter;
use crate::ddl::{CatalogChange, object, user_type};
use crate::eval::Context;
use crate::notice::Notice;
use crate::state::sequences::SequenceState;
use async_trait::async_trait;
use bytes::Bytes;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::access::rights::record_id;
use quorate_planner::catalog::{
    CatalogView, Descriptor, FIRST_USER_OID, Ownership, OwnershipRecord, Role, RoleId, RoleRecord, Sequence,
    SequenceId, SharedDescriptor, Table,
};
use quorate_planner::parser::maintenance::RestoreSelection;
use quorate_storage::Span;
use quorate_types::error::{Result, SqlState};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The storage ID and the index ID that begin the keys of a primary index.
pub type StorageAndIndexId = (u32, u32);

/// The rows of the image that is restored.
#[async_trait]
pub trait RowSource: Send {
    /// Names the primary indexes that are wanted. The source may give rows of others too.
    fn want(&mut self, indexes: &[StorageAndIndexId]);

    /// The next writes in the order in which they apply, `None` as the value of a deletion; `None` at the end.
    async fn next(&mut self) -> Result<Option<Vec<(Bytes, Option<Bytes>)>>>;

    /// Whether each key comes once, so that the writes are the rows.
    fn has_only_rows(&self) -> bool;

    /// Reports that the secondary indexes of so many tables are built.
    fn indexed(&mut self, done: usize, total: usize);
}

/// The changes of the catalog that complete a restore.
#[derive(Debug, Default)]
pub struct CatalogRestore {
    /// New and changed descriptors, under the ids of this cluster.
    descriptors: Vec<Descriptor>,
    removed: Vec<u32>,
    ownerships: Vec<(ObjectClass, u32, Ownership)>,
    /// The objects whose owner is missing here.
    orphans: BTreeSet<u32>,
    comments: Vec<(u32, u32, String)>,
    counters: Vec<(SequenceId, SequenceState)>,
    /// Existing sequences that must advance to a later state.
    advanced: Vec<(Sequence, SequenceState)>,
    /// For each primary index of the image, the table that gets its rows, and the constraints that they have yet to pass.
    tables: BTreeMap<StorageAndIndexId, (Table, PendingConstraints)>,
    /// The ids that values in the rows must follow.
    new_ids: object_ids::ObjectIdMapping,
    /// The number of rows loaded.
    pub rows: u64,
    /// The existing descriptors that the restore was planned against.
    relied: Vec<SharedDescriptor>,
    /// Notices to send to the client once the restore is published.
    pub notices: Vec<Notice>,
}

impl CatalogRestore {
    /// Plans a restore and loads its rows. The caller keeps a hold or an open transaction from before the call until it has
    /// published.
    #[crate::boxed]
    pub async fn load(
        context: &mut Context<'_>,
        image: &CatalogImage,
        selection: &RestoreSelection,
        schemas: &[String],
        rows: &mut dyn RowSource,
    ) -> Result<CatalogRestore> {
        let facts = context.env.facts.clone();
        let choice = select::RestoredObjects::of(image, &facts.catalog, facts.database_id, selection, schemas)?;
        let mut restoration = match choice.replaced {
            Some(table) => in_place::plan(context.client, &choice, table).await?,
            None => copy::plan(context.client, choice, facts.actor.role).await?,
        };
        restoration.rows = load::load(context, &restoration, rows).await?;
        Ok(restoration)
    }

    /// The number of tables and materialized views that it fills.
    pub fn table_count(&self) -> usize {
        self.tables.len()
    }

    /// Whether the existing objects that the restore relies on are unchanged.
    pub fn is_still_valid_in(&self, catalog: &CatalogView) -> bool {
        self.relied.iter().all(|known| catalog.descriptor(known.id()) == Some(known))
    }

    /// Writes the descriptors in the transaction of `context`. [`Self::is_still_valid_in`] must be true of that transaction's
    /// catalog.
    #[crate::boxed]
    pub async fn write_descriptors(&self, context: &mut Context<'_>) -> Result<CatalogChange> {
        let before = context.env.facts.catalog.clone();
        let relied: Arc<[Span]> = self.relied.iter().map(|it| Span::point(&store::descriptor_key(it.id()))).collect();
        context.txn.depend_on_catalog_spans(&relied);
        // The worker of a vector index needs its descriptor, so the notes that were loaded count as those of this commit.
        for (table, _) in self.tables.values() {
            for space in table.indexes.iter().filter_map(|index| VectorIndexLayout::of(table, index)) {
                context.env.facts.state.notes.record_written_notes(&space, self.rows as usize);
            }
        }
        let mut writer = CatalogWriter::new(context, before.clone(), false);
        // A constraint or partition that is being added has not been checked against these rows.
        for known in
            self.relied.iter().filter(|known| matches!(known, SharedDescriptor::Type(_) | SharedDescriptor::Table(_)))
        {
            writer.lock_dependency(known.id()).await?;
        }
        for id in &self.removed {
            writer.remove(*id).await?;
        }
        for descriptor in &self.descriptors {
            writer.put(descriptor.clone()).await?;
        }
        for (class, id, ownership) in &self.ownerships {
            if writer.ownership(*class, *id) != *ownership {
                writer.put_ownership(*class, *id, ownership.clone()).await?;
            }
        }
        for (id, column, text) in &self.comments {
            writer.set_comment(*id, *column, Some(text));
        }
        for (counter, state) in &self.counters {
            writer.context.txn.put(store::sequence_key(*counter), state.to_bytes());
        }
        for (sequence, state) in &self.advanced {
            object::renew_sequence(&mut writer, sequence, *state).await?;
        }
        user_type::refresh_embedded_types(&mut writer, &before).await?;
        Ok(CatalogChange { view: writer.finish().await?, ..CatalogChange::default() })
    }

    /// The catalog in which indexes are built. A role without attributes stands in for the missing owners there.
    fn catalog_for_index_builds(&self, here: &CatalogView) -> CatalogView {
        let (id, name) = (RoleId(FIRST_USER_OID - 1), "pg_missing_owner".to_owned());
        let stand_in = Role { id, name, login: false, superuser: false, verifier: None, record: RoleRecord::default() };
        let mut view = here.with(Descriptor::Role(stand_in)).with_all(&mut self.descriptors.iter().cloned());
        for (class, object, ownership) in &self.ownerships {
            let mut ownership = ownership.clone();
            if self.orphans.contains(object) {
                let restorer = std::mem::replace(&mut ownership.owner, id);
                ownership.acl.iter_mut().for_each(|acl| acl.change_owner(restorer, id));
            }
            view.set_record(record_id(*class, *object), OwnershipRecord::Object(ownership));
        }
        view
    }

    fn warn(&mut self, message: String, hint: String) {
        self.notices.push(Notice { hint: Some(hint), ..Notice::warning(SqlState::WARNING, message) });
    }

    /// Warns that the two tables of a foreign key now hold rows from different points in time.
    fn warn_not_valid(&mut self, table: &str, key: &str) {
        let quote = quorate_planner::catalog::quote_ident;
        let hint = format!("Check it with: ALTER TABLE {} VALIDATE CONSTRAINT {}", quote(table), quote(key));
        self.warn(format!("foreign key \"{key}\" of table \"{table}\" is NOT VALID now"), hint);
    }
}

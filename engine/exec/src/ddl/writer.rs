//! `CatalogWriter`: writes descriptors to the transaction, and to the catalog view that its later statements use.

use super::access::grant::default_acl_type_code;
use super::backfill::writer_wait;
use crate::authority::RoleSource;
use crate::catalog::store::{self, NameKind};
use crate::catalog::{
    ROW_EXCLUSIVE_LEVEL, ROW_SHARE_LEVEL, keeps_values_valid, lowest_invalidated_gate, write_change_stamp,
};
use crate::eval::{Context, Env, HasEnv, OwnerRoleGuard, as_owner};
use crate::sequence;
use crate::state::sequences::SequenceState;
use bytes::Bytes;
use quorate_planner::catalog::access::acl::{Acl, ObjectClass};
use quorate_planner::catalog::access::rights::record_id;
use quorate_planner::catalog::{
    ActingRole, CatalogEntryKind, CatalogView, DatabaseId, Descriptor, Index, ObjectAddress, Ownership,
    OwnershipRecord, POSTGRES_ROLE, RoleId, SchemaId, Sequence, SequenceId, SharedDescriptor, Table, TableId,
    TableLinks,
};
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, Span};
use quorate_txn::{Error as TxnError, Isolation, LockMode, LockWait, RetryReason};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The steps that writing a descriptor or record counts for. One statement may write thousands without waiting.
const INTERRUPT_STEPS_PER_WRITE: usize = 256;

/// Changes the catalog.
pub struct CatalogWriter<'w, 'a> {
    /// The transaction and the evaluation environment.
    pub context: &'w mut Context<'a>,
    /// The catalog with the changes so far.
    pub view: Arc<CatalogView>,
    /// Whether later statements of the same transaction may follow.
    pub in_block: bool,
    /// The owner of new objects, if that is not the current role.
    pub owner: Option<RoleId>,
    /// The temporary schema, if this statement has made it.
    pub temporary: Option<SchemaId>,
    /// Whether tables are stored without their lists (see [`TableLinks`]). It is decided once, since both ends must agree.
    pub derives_lists: bool,
    /// Whether the statement has waited for other transactions, whose rows it does not see.
    pub has_waited: bool,
    /// See [`super::backfill::closing::only_validates`].
    pub only_validates: bool,
    /// Whether the statement has changed roles, rights, owners or row security, which the audit log records.
    pub changes_access: bool,
    pub(super) edits: super::record::RecordedCatalogEdits,
    /// The sequences of the serial columns that this statement has added, each as far as it has numbered the existing
    /// rows.
    pub(super) serial_states: BTreeMap<SequenceId, SequenceState>,
    changed: bool,
    /// The descriptors that this statement has locked and written.
    written: BTreeSet<u32>,
    /// The descriptors that its definitions have begun to use.
    used: BTreeSet<u32>,
    ids: std::ops::Range<u32>,
    /// The ids that it has given out. No other transaction knows them.
    fresh: BTreeSet<u32>,
}

impl<'w, 'a> CatalogWriter<'w, 'a> {
    /// A writer that has changed nothing.
    pub fn new(context: &'w mut Context<'a>, view: Arc<CatalogView>, in_block: bool) -> CatalogWriter<'w, 'a> {
        let derives_lists = context.client.version().has(Feature::DerivedLinks);
        CatalogWriter {
            derives_lists,
            context,
            view,
            in_block,
            owner: None,
            temporary: None,
            has_waited: false,
            only_validates: false,
            changes_access: false,
            edits: Default::default(),
            serial_states: BTreeMap::new(),
            changed: false,
            used: BTreeSet::new(),
            written: BTreeSet::new(),
            ids: 0..0,
            fresh: BTreeSet::new(),
        }
    }

    /// Ends the statement. Returns the view, if it changed.
    pub async fn finish(mut self) -> Result<Option<Arc<CatalogView>>> {
        // Done last, since two statements that shared a lock and then changed the object would deadlock.
        let used: Vec<u32> = self.used.difference(&self.written).copied().collect();
        let used = Vec::from_iter(used.into_iter().filter(|id| self.view.descriptor(*id).is_some()));
        if !used.is_empty() {
            self.lock_keys(used.iter().map(|id| store::descriptor_key(*id)).collect(), LockMode::Share).await?;
        }
        used.iter().chain(&self.written).for_each(|id| self.context.txn.note_definition_locked(*id));
        for id in used.into_iter().filter(|_| !planted("new-user-unnoted")) {
            self.context.txn.put_blind(store::dependents_conflict_key(id), Vec::new());
        }
        self.record_statement_end()?;
        Ok(self.changed.then_some(self.view))
    }

    /// The ids of the descriptors that the statement has written, except those that define the same type as in
    /// `before`. A table that only gained a partition or a reference may have thousands of dependents, none of which is
    /// affected.
    pub fn redefined_ids(&self, before: &CatalogView) -> BTreeSet<u32> {
        let differs = |id: &u32| match (before.descriptor(*id), self.view.descriptor(*id)) {
            (Some(SharedDescriptor::Table(old)), Some(SharedDescriptor::Table(new))) => {
                (old.schema, &old.name, &old.columns) != (new.schema, &new.name, &new.columns)
            }
            (old, new) => old != new,
        };
        self.written.iter().copied().filter(differs).collect()
    }

    /// The current role.
    pub fn acting_role(&self) -> Arc<ActingRole> {
        self.context.env.facts.actor.clone()
    }

    /// Makes the writer evaluate expressions as the owner of a table or domain, until the result is dropped.
    pub fn as_owner(&mut self, class: ObjectClass, id: u32) -> Result<OwnerRoleGuard<'_, Self>> {
        let owner = self.view.owner(class, id);
        as_owner(self, owner, RoleSource::Restricted)
    }

    /// The database of the session.
    pub fn database(&self) -> DatabaseId {
        self.context.env.facts.database_id
    }

    /// The record of an object, as it is or as it would be written.
    pub fn ownership(&self, class: ObjectClass, id: u32) -> Ownership {
        if let Some(known) = self.view.ownership(class, id) {
            return known.as_ref().clone();
        }
        let acl = self.view.stored_acl(class, id).map(std::borrow::Cow::into_owned);
        Ownership { acl, ..Ownership::of(self.view.owner(class, id).unwrap_or(self.acting_role().role)) }
    }

    /// Changes the record of an object.
    pub async fn put_ownership(&mut self, class: ObjectClass, id: u32, ownership: Ownership) -> Result<()> {
        self.changes_access = true;
        self.carry_over_ownership(class, id, ownership).await
    }

    /// Like `put_ownership`, for the record of an object that has only got a new id.
    pub async fn carry_over_ownership(&mut self, class: ObjectClass, id: u32, ownership: Ownership) -> Result<()> {
        interrupt::spend_and_yield(INTERRUPT_STEPS_PER_WRITE).await?;
        let place = record_id(class, id);
        self.lock_keys(vec![store::record_key(place)], LockMode::Update).await?;
        self.put_record(place, OwnershipRecord::Object(ownership))
    }

    fn put_record(&mut self, place: u32, record: OwnershipRecord) -> Result<()> {
        let bytes = record.to_bytes()?;
        let mut view = self.view.as_ref().clone();
        view.count_entry(place, CatalogEntryKind::Record, bytes.len());
        self.context.txn.put(store::record_key(place), bytes);
        view.set_record(place, record);
        self.view = Arc::new(view);
        self.mark_changed(place);
        Ok(())
    }

    /// Records the owner of a new object: its creator, with that role's default privileges, or the table's owner for
    /// the sequence of a column. An object of `postgres` without default privileges needs no record.
    fn record_initial_owner(&mut self, descriptor: &Descriptor) -> Result<()> {
        let Some(class) = descriptor.class() else { return Ok(()) };
        let of_table = match descriptor {
            Descriptor::Sequence(Sequence { owned_by: Some((table, _)), .. }) => self.view.table(*table),
            _ => None,
        };
        let of_table = of_table.and_then(|table| self.view.owner(ObjectClass::Table, table.id.0));
        let owner = of_table.or(self.owner).unwrap_or(self.context.env.facts.actor.role);
        let acl = self.acl_for_new(class, owner, descriptor.schema());
        let is_public = matches!(descriptor, Descriptor::Schema(schema) if schema.name == "public");
        if owner == POSTGRES_ROLE && acl.is_none() && !is_public {
            return Ok(());
        }
        self.put_record(descriptor.id(), OwnershipRecord::Object(Ownership { acl, ..Ownership::of(owner) }))
    }

    /// The rights that ALTER DEFAULT PRIVILEGES asks for.
    fn acl_for_new(&self, class: ObjectClass, owner: RoleId, schema: Option<SchemaId>) -> Option<Acl> {
        let defaults = &self.view.role(owner)?.record.defaults;
        let letter = default_acl_type_code(class);
        let database = self.database();
        let find = |schema| defaults.iter().find(|known| known.is_for(database, schema, letter));
        let (everywhere, here) = (find(None), schema.and_then(|schema| find(Some(schema))));
        if class == ObjectClass::Database || everywhere.is_none() && here.is_none() {
            return None;
        }
        let usual = Acl::default_of(class, owner);
        let mut acl = everywhere.map_or_else(|| usual.clone(), |default| default.acl.clone());
        if let Some(default) = here {
            acl.merge(&default.acl);
        }
        (!acl.is_same(&usual)).then_some(acl)
    }

    /// An id that was never used.
    pub async fn id(&mut self) -> Result<u32> {
        if self.ids.is_empty() {
            let facts = self.context.env.facts.clone();
            self.ids = facts.sequences.objects.take(self.context.client, &self.view).await?;
        }
        let id = self.ids.next().ok_or_else(|| Error::internal("no id was allocated"))?;
        self.fresh.insert(id);
        Ok(id)
    }

    /// A table as it is now.
    pub fn table(&self, id: TableId) -> Result<Arc<Table>> {
        self.view
            .table(id)
            .cloned()
            .ok_or_else(|| Error::new(SqlState::UNDEFINED_TABLE, format!("relation with OID {id} does not exist")))
    }

    /// Keeps an object that a definition uses from being dropped or changed by a concurrent transaction. Many
    /// transactions may do so at once. While older nodes may exist, the descriptor is rewritten instead, since they
    /// detect nothing else.
    pub async fn lock_dependency(&mut self, object: u32) -> Result<()> {
        let Some(holder) =
            self.view.containing_descriptor(object).filter(|holder| !self.written.contains(&holder.id()))
        else {
            return Ok(());
        };
        if !self.context.client.version().has(Feature::Reliance) {
            return self.store(&holder.to_descriptor()).await.map(drop);
        }
        self.used.insert(holder.id());
        Ok(())
    }

    /// At READ COMMITTED, locks a table for a statement that leaves its descriptor unchanged. Schema changes and other
    /// such statements wait until the transaction ends, then see that the table's users key has changed, and restart.
    pub async fn lock_table_descriptor(&mut self, TableId(id): TableId) -> Result<()> {
        let waits = self.context.txn.isolation() == Isolation::ReadCommitted;
        if waits && self.context.client.version().has(Feature::Reliance) {
            self.lock(id).await?;
            self.used.insert(id);
        }
        Ok(())
    }

    /// Waits for the transactions at READ COMMITTED that could not commit once an object is replaced by `after`, or is gone.
    async fn await_conflicting_txns(&mut self, id: u32, after: Option<&Descriptor>) -> Result<()> {
        let level = match (self.view.descriptor(id), after) {
            (Some(SharedDescriptor::Table(before)), _)
                if !writer_wait::is_visible_to_other_sessions(self.context, before) =>
            {
                None
            }
            (Some(SharedDescriptor::Table(before)), Some(Descriptor::Table(after))) => {
                // Writers survive a new name, but their rows would be missed by a copy to the table that takes the old one.
                let is_renamed = (before.schema, &before.name) != (after.schema, &after.name);
                lowest_invalidated_gate(before, after).or(is_renamed.then_some(ROW_EXCLUSIVE_LEVEL))
            }
            (Some(SharedDescriptor::Table(before)), None) if !self.view.is_temporary(before.schema) => {
                Some(ROW_SHARE_LEVEL)
            }
            (Some(SharedDescriptor::Type(before)), Some(Descriptor::Type(after)))
                if keeps_values_valid(before, after) =>
            {
                None
            }
            (Some(SharedDescriptor::Type(_)), _) => Some(ROW_EXCLUSIVE_LEVEL),
            _ => None,
        };
        if let Some(level) = level {
            self.has_waited |= writer_wait::close(self.context, id, level).await? == Some(true);
        }
        Ok(())
    }

    /// Waits for all transactions that write or lock rows of a table, before the statement turns to its partitions or
    /// dependents. Otherwise they would be blocked there while the statement waits for them here.
    pub async fn await_table_writers(&mut self, id: TableId) -> Result<()> {
        self.await_conflicting_txns(id.0, None).await
    }

    /// Locks a descriptor and writes its row. Returns the bytes of the row.
    async fn store(&mut self, descriptor: &Descriptor) -> Result<usize> {
        let (id, bytes) = (descriptor.id(), store::encode(self.context.client, descriptor)?);
        self.await_conflicting_txns(id, Some(descriptor)).await?;
        if self.written.insert(id) {
            self.lock(id).await?;
        }
        self.record_edit(id, Some(descriptor))?;
        let stored_bytes = bytes.len();
        self.context.txn.put(store::descriptor_key(id), bytes);
        self.mark_changed(id);
        Ok(stored_bytes)
    }

    /// Changes a descriptor of any kind. This reopens a closed table.
    pub async fn update_descriptor(&mut self, id: u32, change: impl FnOnce(&mut Descriptor)) -> Result<()> {
        let mut descriptor =
            self.current_descriptor(id).ok_or_else(|| Error::internal("a plan names an object that is gone"))?;
        change(&mut descriptor);
        match descriptor {
            Descriptor::Table(table) => self.put_table(table).await,
            other => self.put(other).await,
        }
    }

    /// Makes the commit fail if another transaction adds a name to this database or schema.
    pub fn depend_on_namespace(&mut self, kind: NameKind, parent: u32) {
        let names = Span::prefix(&store::name_key(kind, parent, ""));
        self.context.txn.depend_on_catalog_spans(&[names]);
    }

    /// The descriptor of this id as it is now.
    fn current_descriptor(&self, id: u32) -> Option<Descriptor> {
        self.view.descriptor(id).map(SharedDescriptor::to_descriptor)
    }

    /// Adds or replaces an object.
    pub async fn put(&mut self, mut descriptor: Descriptor) -> Result<()> {
        interrupt::spend_and_yield(INTERRUPT_STEPS_PER_WRITE).await?;
        let id = descriptor.id();
        if let Descriptor::Table(table) = &mut descriptor {
            self.update_table_links(table);
        }
        let known = self.current_descriptor(id);
        self.changes_access |= changes_access(known.as_ref(), &descriptor);
        let before = known.as_ref().map(store::names_of).unwrap_or_default();
        let after = store::names_of(&descriptor);
        if after.iter().any(|name| !before.contains(name)) {
            self.check_temporary(&descriptor, known.as_ref())?;
        }
        let stored_bytes = self.store(&descriptor).await?;
        for (kind, parent, name) in before.iter().filter(|name| !after.contains(name)) {
            self.context.txn.delete(store::name_key(*kind, *parent, name));
        }
        for (kind, parent, name) in after.iter().filter(|name| !before.contains(name)) {
            self.claim_name(*kind, *parent, name, id).await?;
        }
        if let Descriptor::Role(role) = &descriptor {
            let bytes = OwnershipRecord::Role(role.record.clone()).to_bytes()?;
            Arc::make_mut(&mut self.view).count_entry(id, CatalogEntryKind::Record, bytes.len());
            self.context.txn.put(store::record_key(id), bytes);
        }
        if let (Some(Descriptor::Table(before)), Descriptor::Table(after)) = (&known, &descriptor) {
            self.update_table_comments(before, after);
            self.remove_dropped_column_rights(after).await?;
            self.delete_dropped_index_entries(before, Some(after)).await?;
        }
        if let Descriptor::Table(table) = &descriptor {
            let before = self.view.table(table.id);
            for index in table.indexes.iter().chain([&table.primary]) {
                if before.is_none_or(|before| before.index(index.id).is_none()) {
                    self.context.txn.mark_private(crate::catalog::index_span(table, index.id));
                }
            }
        }
        let made = known.is_none().then(|| descriptor.clone());
        let used: BTreeSet<ObjectAddress> = self.view.uses_of(id).iter().map(|edge| edge.used).collect();
        let view = Arc::make_mut(&mut self.view);
        view.insert_object(descriptor);
        view.count_entry(id, CatalogEntryKind::Descriptor, stored_bytes);
        let view = self.view.clone();
        for edge in view.uses_of(id).iter().filter(|edge| !used.contains(&edge.used)) {
            self.lock_dependency(edge.used.id).await?;
        }
        made.map_or(Ok(()), |made| self.record_initial_owner(&made))
    }

    fn update_table_links(&self, table: &mut Table) {
        if table.partition_of.is_none() {
            table.links.bound = None;
        }
        match self.view.table(table.id) {
            // This node may be the last to learn the cluster version.
            Some(before) if self.derives_lists || before.links != TableLinks::default() => {
                table.update_revision(before)
            }
            None if !self.derives_lists => table.links = TableLinks::default(),
            _ => {}
        }
    }

    /// Removes the rights on dropped columns.
    async fn remove_dropped_column_rights(&mut self, table: &Table) -> Result<()> {
        let mut ownership = self.ownership(ObjectClass::Table, table.id.0);
        let granted = ownership.columns.len();
        ownership.columns.retain(|(column, _)| table.column(*column).is_some());
        if ownership.columns.len() == granted {
            return Ok(());
        }
        self.put_ownership(ObjectClass::Table, table.id.0, ownership).await
    }

    /// Moves the comments of indexes that get a new OID, and deletes those of dropped parts of the table.
    fn update_table_comments(&mut self, before: &Table, after: &Table) {
        for index in before.all_indexes().filter(|index| after.index_by_oid(index.oid()).is_none()) {
            let next = after.all_indexes().find(|next| next.name == index.name);
            self.move_comments(index.oid(), next.map(Index::oid));
        }
        let checks = before.checks.iter().map(|check| check.id).filter(|id| after.checks.iter().all(|it| it.id != *id));
        let keys = before.foreign_keys.iter().map(|key| key.id);
        let keys = keys.filter(|id| after.foreign_keys.iter().all(|it| it.id != *id));
        let triggers =
            before.triggers.iter().map(|trigger| trigger.id).filter(|id| after.triggers.iter().all(|it| it.id != *id));
        for id in checks.chain(keys).chain(triggers) {
            self.move_comments(id, None);
        }
        for policy in before.security.policies.iter().filter(|policy| after.security.policy(policy.id).is_none()) {
            self.move_comments(policy.id, None);
        }
        for column in before.columns.iter().filter(|column| after.column(column.id).is_none()) {
            if self.view.comment(before.id.0, column.id.0).is_some() {
                self.set_comment(before.id.0, column.id.0, None);
            }
        }
    }

    /// Moves the comments on an object to its replacement, if there is one.
    pub fn move_comments(&mut self, from: u32, to: Option<u32>) {
        let comments: Vec<(u32, String)> =
            self.view.comments_on(from).map(|(column, comment)| (column, comment.to_owned())).collect();
        for (column, comment) in comments {
            self.set_comment(from, column, None);
            if let Some(to) = to {
                self.set_comment(to, column, Some(&comment));
            }
        }
    }

    /// Changes the comment on an object (`column` 0) or a column.
    pub fn set_comment(&mut self, object: u32, column: u32, comment: Option<&str>) {
        let key = store::comment_key(object, column);
        match comment {
            Some(comment) => self.context.txn.put(key, comment.as_bytes().to_vec()),
            None => self.context.txn.delete(key),
        }
        let mut view = self.view.as_ref().clone();
        view.set_comment(object, column, comment);
        self.view = Arc::new(view);
        self.mark_changed(object);
    }

    /// Adds or replaces a table. This reopens it if it was closed.
    pub async fn put_table(&mut self, table: Table) -> Result<()> {
        self.put(Descriptor::Table(Table { closed: false, ..table })).await
    }

    /// Sets the last value of a new sequence, visibly to this transaction's own `nextval` calls. These run in separate
    /// transactions, and this one's commit must not undo them.
    pub async fn start_sequence(&mut self, id: SequenceId, state: SequenceState) -> Result<()> {
        let (client, facts) = (self.context.client, self.context.env.facts.clone());
        sequence::set(client, &facts, id, state.last, state.called).await
    }

    /// Adds or replaces a sequence.
    pub async fn put_sequence(&mut self, sequence: Sequence) -> Result<()> {
        self.put(Descriptor::Sequence(sequence)).await
    }

    /// Removes an object.
    pub async fn remove(&mut self, id: u32) -> Result<()> {
        let Some(before) = self.current_descriptor(id) else { return Ok(()) };
        self.changes_access |= matches!(before, Descriptor::Role(_));
        self.await_conflicting_txns(id, None).await?;
        if self.lock(id).await? {
            self.context.txn.delete(store::dependents_conflict_key(id));
        }
        for (kind, parent, name) in store::names_of(&before) {
            self.context.txn.delete(store::name_key(kind, parent, &name));
        }
        self.record_edit(id, None)?;
        self.context.txn.delete(store::descriptor_key(id));
        if self.view.ownership_at(id).is_some() || matches!(before, Descriptor::Role(_)) {
            self.context.txn.delete(store::record_key(id));
        }
        if let Descriptor::Table(table) = &before {
            self.delete_dropped_index_entries(table, None).await?;
        }
        self.move_comments(id, None);
        before.index_and_constraint_ids().into_iter().for_each(|member| self.move_comments(member, None));
        Arc::make_mut(&mut self.view).remove_object(id);
        self.mark_changed(id);
        Ok(())
    }

    async fn claim_name(&mut self, kind: NameKind, parent: u32, name: &str, id: u32) -> Result<()> {
        let key = store::name_key(kind, parent, name);
        if self.read(key.clone()).await? {
            return Err(name_taken_error(kind, name));
        }
        self.context.txn.put(key, id.to_be_bytes().to_vec());
        Ok(())
    }

    /// Waits for transactions that have locked the object (LOCK TABLE), are changing it, or are adding a dependency on
    /// it. Returns whether its users key exists.
    async fn lock(&mut self, id: u32) -> Result<bool> {
        if self.fresh.contains(&id) {
            return self.lock_keys(Vec::new(), LockMode::Update).await.map(|_| false);
        }
        let mut keys = vec![store::descriptor_key(id)];
        // Another node may have learned the cluster version first.
        if self.view.descriptor(id).is_some()
            && self.context.client.version().required() >= Feature::Reliance.min_version()
        {
            keys.push(store::dependents_conflict_key(id));
        }
        Ok(self.lock_keys(keys, LockMode::Update).await?.get(1).is_some_and(Option::is_some))
    }

    /// The statement derives its definitions from the catalog that it was planned with, so these keys must be unchanged since.
    async fn lock_keys(&mut self, keys: Vec<Vec<u8>>, mode: LockMode) -> Result<Vec<Option<Bytes>>> {
        let (version, txn) = (self.view.version(), &mut *self.context.txn);
        if txn.catalog_id().0 != version {
            // S has moved over a change that the view lacks.
            return Err(TxnError::Retry(RetryReason::CatalogChanged).into());
        }
        // From here on a wait leaves the transaction with its version of the catalog.
        txn.mark_catalog_change();
        let spans: Vec<Span> = keys.iter().map(|key| Span::point(key)).collect();
        if !planted("descriptor-unrelied") {
            txn.depend_on_catalog_spans(&spans);
        }
        Ok(txn.get_many(keys, Some((mode, LockWait::Wait))).await?)
    }

    /// Reads a key of the catalog so that a concurrent change of it fails the commit. Returns whether the key exists.
    async fn read(&mut self, key: Vec<u8>) -> Result<bool> {
        self.context.txn.require_valid_at_commit(Span::point(&key), &None);
        Ok(self.context.txn.get(&key, None).await?.is_some())
    }

    fn mark_changed(&mut self, id: u32) {
        self.changed = true;
        write_change_stamp(self.context.client, self.context.txn, id);
    }
}

impl HasEnv for CatalogWriter<'_, '_> {
    fn env(&mut self) -> &mut Env {
        self.context.env
    }
}

/// Whether a new descriptor changes a role, row security, or the role whose rights a routine or a view uses.
fn changes_access(before: Option<&Descriptor>, after: &Descriptor) -> bool {
    match (before, after) {
        (_, Descriptor::Role(_)) => true,
        (Some(Descriptor::Table(before)), Descriptor::Table(after)) => {
            let view_options = |table: &Table| table.non_materialized_view().map(|view| view.options.clone());
            before.security != after.security || view_options(before) != view_options(after)
        }
        (Some(Descriptor::Routine(before)), Descriptor::Routine(after)) => before.is_definer || after.is_definer,
        (None, Descriptor::Routine(after)) => after.is_definer,
        _ => false,
    }
}

/// The error of a name that is in use.
pub fn name_taken_error(kind: NameKind, name: &str) -> Error {
    let (code, what) = match kind {
        NameKind::Database => (SqlState::DUPLICATE_DATABASE, "database"),
        NameKind::Schema => (SqlState::DUPLICATE_SCHEMA, "schema"),
        NameKind::Relation => (SqlState::DUPLICATE_TABLE, "relation"),
        NameKind::Type => (SqlState::DUPLICATE_OBJECT, "type"),
        NameKind::Routine => (SqlState::DUPLICATE_FUNCTION, "function"),
        NameKind::Role => (SqlState::DUPLICATE_OBJECT, "role"),
        NameKind::Collation => (SqlState::DUPLICATE_OBJECT, "collation"),
        NameKind::Extension => (SqlState::DUPLICATE_OBJECT, "extension"),
        NameKind::Publication => (SqlState::DUPLICATE_OBJECT, "publication"),
        NameKind::Statistics => (SqlState::DUPLICATE_OBJECT, "statistics object"),
    };
    let name = name.split('\0').next().unwrap_or_default();
    Error::new(code, format!("{what} \"{name}\" already exists"))
}

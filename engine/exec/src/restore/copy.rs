//! Makes the descriptors, rights and comments of the chosen objects for this cluster.
//!
//! An object keeps its id if this cluster has never allocated that id, so a restore into a new cluster keeps all OIDs.

use super::object_ids::ObjectIdMapping;
use super::select::{RestoredObjects, definition_mismatch_error};
use super::{CatalogRestore, sequences, withdrawn};
use crate::catalog::store;
use crate::ddl::revalidate::CatalogComparison;
use crate::ddl::user_type::{refreshed_descriptor, refreshed_table};
use crate::history::catalog_with_dropped_objects;
use crate::notice::Notice;
use quorate_planner::catalog::access::acl::{Acl, AclItem, ObjectClass, PUBLIC_ROLE};
use quorate_planner::catalog::definition::{reformat_known_constants, session_neutral_context};
use quorate_planner::catalog::user_type::defining_descriptor_id;
use quorate_planner::catalog::{
    CatalogView, ColumnId, DatabaseId, DefaultAcl, Descriptor, FIRST_USER_OID, ForeignKey, IncomingForeignKey,
    Membership, NameKind, ObjectName, Ownership, POSTGRES_ROLE, Role, RoleId, RoleRecord, SchemaId, Sequence,
    SequenceId, SharedDescriptor, StoredSql, Table, TableGroup, View, base_id_of_oid, renumbered_oid,
};
use quorate_storage::Feature;
use quorate_txn::Client;
use quorate_types::error::{Error, Result};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state of the copying. Descriptors have the ids of the image until `copy_descriptors`.
struct CatalogCopier<'a> {
    choice: RestoredObjects<'a>,
    /// The role that gets the objects whose owner is missing.
    caller: RoleId,
    /// The newest catalog with the last state of dropped objects, if the image is of this cluster's past.
    last: Option<Arc<CatalogView>>,
    descriptors: BTreeMap<u32, Descriptor>,
    /// Foreign keys to existing tables: the child and its key in the image, and the parent in this cluster.
    outward: Vec<(u32, u32, Arc<Table>)>,
    /// Maps each id of the image to its id in this cluster.
    ids: BTreeMap<u32, u32>,
    restoration: CatalogRestore,
}

pub async fn plan(client: &Client, choice: RestoredObjects<'_>, caller: RoleId) -> Result<CatalogRestore> {
    let catalog = &choice.image.catalog;
    let descriptors = choice.copied.iter().filter_map(|id| Some((*id, catalog.descriptor(*id)?.to_descriptor())));
    let descriptors = descriptors.collect();
    let (outward, ids, restoration) = Default::default();
    let last = match choice.image.is_from_this_cluster() {
        true => Some(catalog_with_dropped_objects(client, Arc::new(choice.target.clone()), catalog).await?),
        false => None,
    };
    let mut copier = CatalogCopier { choice, caller, last, descriptors, outward, ids, restoration };
    copier.fix_indexes_and_foreign_keys()?;
    copier.rename();
    copier.assign_ids(client).await?;
    copier.copy_descriptors(client.version().has(Feature::StorageIds))?;
    copier.resume_sequences(client).await?;
    copier.adapt_tables_to_current_types()?;
    Ok(copier.finish())
}

impl CatalogCopier<'_> {
    /// Removes unfinished indexes, and points foreign keys at the tables that will exist after the restore.
    fn fix_indexes_and_foreign_keys(&mut self) -> Result<()> {
        let mut descriptors = std::mem::take(&mut self.descriptors);
        for descriptor in descriptors.values_mut() {
            let Descriptor::Table(table) = descriptor else { continue };
            (table.closed, table.provenance.undropped, table.provenance.vacated) = (false, None, None);
            if self.last.as_ref().is_some_and(|last| withdrawn::apply_newer_row_security(table, last)) {
                let message =
                    format!("{} \"{}\" is restored with its later security settings", table.kind(), table.name);
                let hint = "Policies that were changed or added since are missing.".to_owned();
                let hint = table.security.enabled.then_some(hint);
                self.restoration.notices.push(Notice { hint, ..Notice::new(message) });
            }
            if table.partition_of.is_some_and(|parent| !self.choice.copied.contains(&parent.0)) {
                table.detach_from_parent();
                let message = format!("partition \"{}\" is restored as a table by itself", table.name);
                let hint = Some("ALTER TABLE ... ATTACH PARTITION makes it a partition again.".to_owned());
                self.restoration.notices.push(Notice { hint, ..Notice::new(message) });
            }
            table.indexes.retain(|index| index.ready);
            table.referenced_by.retain(|reference| self.choice.copied.contains(&reference.child.0));
            for key in std::mem::take(&mut table.foreign_keys) {
                let kept = if self.choice.copied.contains(&key.parent.0) {
                    Some(key)
                } else {
                    self.retarget_foreign_key(table, key)?
                };
                table.foreign_keys.extend(kept);
            }
        }
        self.descriptors = descriptors;
        Ok(())
    }

    /// Points a foreign key whose parent is not restored at the existing table. `None` if this cluster has no such
    /// table or key.
    fn retarget_foreign_key(&mut self, child: &Table, key: ForeignKey) -> Result<Option<ForeignKey>> {
        let image = self.choice.image;
        let Some(described @ SharedDescriptor::Table(old)) = image.catalog.descriptor(key.parent.0) else {
            return Ok(None);
        };
        let shown = self.choice.root.as_ref().filter(|root| root.0 == child.id.0).map_or(&child.name, |root| &root.1);
        let shown = shown.clone();
        let message = format!("foreign key \"{}\" of table \"{shown}\" was not restored", key.name);
        if self.choice.is_aside {
            let detail = Some(format!("A copy under another name does not follow the changes of \"{}\".", old.name));
            self.restoration.notices.push(Notice { detail, ..Notice::new(message) });
            return Ok(None);
        }
        if let Some(SharedDescriptor::Table(new)) = self.choice.find_counterpart(described)?
            && let Some(parent_columns) = self.map_referenced_columns(old, new, &key.parent_columns)
        {
            self.choice.found.insert(old.id.0, new.id.0);
            if old.referenced_by.iter().any(|reference| reference.foreign_key == key.id) || child.partition_of.is_none()
            {
                self.outward.push((child.id.0, key.id, new.clone()));
            }
            self.restoration.warn_not_valid(&shown, &key.name);
            return Ok(Some(ForeignKey { parent_columns, validated: false, ..key }));
        }
        self.restoration.warn(message, format!("Table \"{}\" or its key is missing here.", old.name));
        Ok(None)
    }

    /// The columns of `new` that a foreign key to these columns of `old` can refer to.
    fn map_referenced_columns(&self, old: &Table, new: &Table, columns: &[ColumnId]) -> Option<Vec<ColumnId>> {
        let is_same = self.choice.image.is_from_this_cluster() && old.id == new.id;
        let here = |id: &ColumnId| {
            let old = old.column(*id)?;
            let new = if is_same { new.column(*id)? } else { &new.columns[new.position_of_name(&old.name)?] };
            self.choice.comparison().is_storage_compatible(&new.ty, &old.ty, false).then_some(new.id)
        };
        columns.iter().map(here).collect::<Option<Vec<_>>>().filter(|columns| new.unique_index_over(columns).is_some())
    }

    /// Gives the table or database its new name, and picks free names for the objects that come with a table.
    fn rename(&mut self) {
        let Some((root, new_name)) = self.choice.root.clone() else { return };
        let Some(named) = self.descriptors.get_mut(&root) else { return };
        let old = named.name();
        named.set_name(ObjectName { text: new_name.clone(), ..old.clone() });
        if old.kind == NameKind::Database {
            return;
        }
        let (choice, mut given) = (&self.choice, BTreeSet::from([(old.kind, old.parent, new_name.clone())]));
        let mut free = |name: ObjectName| {
            let is_here = |text: &str| {
                choice.found.get(&name.parent).is_some_and(|it| choice.target.id_named(name.kind, *it, text).is_some())
            };
            let rest = name.text.strip_prefix(&old.text).filter(|rest| rest.starts_with('_'));
            let stem = rest.map_or(name.text.clone(), |rest| format!("{new_name}{rest}"));
            let numbered = (1..).map(|number| format!("{}{number}", truncate_to_bytes(&stem, 55)));
            let mut texts = [truncate_to_bytes(&stem, 63).to_owned()].into_iter().chain(numbered);
            let text = texts.find(|text| !is_here(text) && given.insert((name.kind, name.parent, text.clone())));
            text.unwrap_or_default()
        };
        for (id, descriptor) in &mut self.descriptors {
            let name = descriptor.name();
            if *id != root
                && matches!(name.kind, NameKind::Relation | NameKind::Statistics)
                && !choice.needed.contains(id)
            {
                descriptor.set_name(ObjectName { text: free(name.clone()), ..name.clone() });
            }
            if let Descriptor::Table(table) = descriptor {
                for index in table.indexes.iter_mut().chain([&mut table.primary]) {
                    index.name = free(ObjectName::new(NameKind::Relation, name.parent, &index.name));
                }
            }
        }
        self.rename_in_legacy_sql();
    }

    /// Applies the new names to SQL that releases before 0.3.0 stored as plain text.
    fn rename_in_legacy_sql(&mut self) {
        let before = &self.choice.image.catalog;
        let after = Arc::new(before.with_all(&mut self.descriptors.values().cloned()));
        for descriptor in self.descriptors.values_mut() {
            let Descriptor::Table(table) = descriptor else { continue };
            let database = before.schema(table.schema).map_or(DatabaseId::default(), |schema| schema.database);
            let (from, to) = (session_neutral_context(before, database), session_neutral_context(&after, database));
            let defaults = table.columns.iter_mut().filter_map(|column| column.default.as_mut());
            let checks = table.checks.iter_mut().map(|check| &mut check.expression);
            for text in defaults.chain(checks).filter(|text| text.is_bare()) {
                *text = StoredSql::bare(reformat_known_constants(text.original_text(), &from, &to));
            }
        }
    }

    /// Chooses the ids.
    async fn assign_ids(&mut self, client: &Client) -> Result<()> {
        let image = self.choice.image;
        let mut wanted = self.choice.copied.clone();
        for descriptor in self.descriptors.values() {
            // Parts without a holder are, for example, the labels of an enum.
            let is_part = |id: &u32| {
                image.catalog.containing_descriptor(*id).is_none_or(|it| self.choice.copied.contains(&it.id()))
            };
            wanted.extend(descriptor.mentioned_ids().into_iter().filter(|id| *id >= FIRST_USER_OID).filter(is_part));
        }
        let defaults = image.catalog.roles().flat_map(|role| &role.record.defaults);
        wanted.extend(defaults.filter(|it| self.choice.copied.contains(&it.database.0)).map(|it| it.id));
        wanted.retain(|id| !self.choice.found.contains_key(id));

        let next_id = wanted.last().map_or(image.next_id, |last| image.next_id.max(last + 1));
        let unused = store::skip_ids(client, next_id).await?;
        let (kept, renewed): (Vec<u32>, Vec<u32>) = wanted.into_iter().partition(|id| *id >= unused);
        let count = u32::try_from(renewed.len()).map_err(|_| Error::internal("there are more objects than ids"))?;
        let first = store::allocate_ids(client, count).await?;
        self.ids = self.choice.found.clone();
        self.ids.extend(kept.into_iter().map(|id| (id, id)).chain(renewed.into_iter().zip(first..)));
        Ok(())
    }

    fn id(&self, id: u32) -> u32 {
        self.ids.get(&id).copied().unwrap_or(id)
    }

    /// The group of a table's copy. Its definition has the IDs of this cluster, so that the copy lies with the tables that
    /// exist here, and with those that are created later.
    fn table_group_for(&self, old: &Table) -> Option<TableGroup> {
        let catalog = &self.choice.image.catalog;
        let schema = |table: &Table| SchemaId(self.id(table.schema.0));
        let of_schema = |table: &Table| {
            (table.group == Some(TableGroup::of_schema(table.schema))).then(|| TableGroup::of_schema(schema(table)))
        };
        let before = catalog.schema(old.schema)?.database;
        let database = self.choice.target.schema(schema(old)).map_or(DatabaseId(self.id(before.0)), |it| it.database);
        let of_root = catalog.ancestors(old).last().and_then(|root| of_schema(root));
        let of_tree = || of_root.or_else(|| catalog.group_from_partition_bounds(old, database));
        let own = || of_schema(old).or(old.group.filter(|_| database == before));
        old.partitioning.is_none().then(of_tree).flatten().or_else(own)
    }

    fn copy_descriptors(&mut self, has_groups: bool) -> Result<()> {
        let (image, target) = (self.choice.image, self.choice.target);
        for (id, descriptor) in std::mem::take(&mut self.descriptors) {
            let mut copy = descriptor.renumbered(&mut |id| self.id(id))?;
            if let Descriptor::Table(table) = &mut copy {
                table.group =
                    image.catalog.get::<Table>(id).filter(|_| has_groups).and_then(|old| self.table_group_for(old));
            }
            if let (Descriptor::Role(old), Descriptor::Role(new)) = (&descriptor, &mut copy) {
                new.record = self.role_record(&old.record);
                // A listener that asks for passwords must not lock out the role that restores.
                new.verifier = new.verifier.take().or_else(|| target.role(new.id)?.verifier.clone());
            }
            if let Some(class) = descriptor.class() {
                let mut before = ownership_in(&image.catalog, class, id);
                if self.last.as_ref().is_some_and(|last| withdrawn::remove_revoked_rights(&mut before, last, class, id))
                {
                    let (noun, name) = (copy.noun(), copy.name());
                    let message = format!(
                        "{noun} \"{}\" is restored without the rights that were revoked since",
                        name.display_name()
                    );
                    self.restoration.notices.push(Notice::new(message));
                }
                if self.mapped_role(before.owner).is_none() {
                    self.restoration.handle_missing_owner(&mut copy);
                }
                self.restoration.ownerships.push((class, copy.id(), self.mapped_ownership(&before)));
            }
            if self.choice.needed.contains(&id) {
                let message =
                    format!("{} \"{}\" was missing, and is restored too", copy.noun(), copy.name().display_name());
                self.restoration.notices.push(Notice::new(message));
            }
            if target.descriptor(copy.id()).is_none_or(|here| here.to_descriptor() != copy) {
                self.restoration.descriptors.push(copy);
            }
        }
        Ok(())
    }

    /// Sets the states of the new sequences, and advances existing sequences past the values in the restored rows.
    async fn resume_sequences(&mut self, client: &Client) -> Result<()> {
        let (image, target) = (self.choice.image, self.choice.target);
        for old in image.catalog.sequences() {
            if self.choice.copied.contains(&old.id.0) {
                let state =
                    sequences::furthest_sequence_state(client, image, self.last.as_deref().unwrap_or(target), old)
                        .await?;
                self.restoration.counters.push((SequenceId(self.id(old.counter_id().0)), state));
            } else if let Some(new) = self.choice.found.get(&old.id.0).and_then(|id| target.get::<Sequence>(*id))
                && !self.choice.is_aside
            {
                self.restoration.advance_existing_sequence(client, (image, target), old, new).await?;
            }
        }
        Ok(())
    }

    /// Updates the copies to this cluster's definitions of their types, and records the type constraints that the rows
    /// have not been checked against.
    fn adapt_tables_to_current_types(&mut self) -> Result<()> {
        let (image, descriptors) = (self.choice.image, &mut self.restoration.descriptors);
        let mut now = self.choice.target.with_all(&mut descriptors.iter().cloned());
        let originals: BTreeMap<u32, u32> = self.ids.iter().map(|(old, new)| (*new, *old)).collect();
        let is_copy = |id: u32| originals.get(&id).is_some_and(|old| self.choice.copied.contains(old));
        // A type that has changed changes those that contain it in the next round.
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for descriptor in descriptors.iter_mut() {
                let Some(known) = now.descriptor(descriptor.id()).cloned() else { continue };
                let Some(fresh) = refreshed_descriptor(&now, &known)? else { continue };
                (now, *descriptor, has_changed) = (now.with(fresh.clone()), fresh, true);
            }
        }
        let comparison = CatalogComparison { now: &now, ..self.choice.comparison() };
        for old in self.choice.copied.iter().filter_map(|id| image.catalog.get::<Table>(*id)) {
            let Some(new) = self.ids.get(&old.id.0).and_then(|id| now.get::<Table>(*id)) else { continue };
            // Release 0.3.0 left some embedded copies of types out of date.
            let settled = refreshed_table(&image.catalog, old)?;
            if let Some((ty, _)) = comparison.misread_type(new, settled.as_ref().unwrap_or(old)) {
                let used = defining_descriptor_id(ty.oid()).and_then(|id| image.catalog.descriptor(id));
                return Err(
                    used.map_or_else(|| Error::internal("a built-in type has changed"), definition_mismatch_error)
                );
            }
            if old.non_materialized_view().is_none() && old.partitioning.is_none() {
                let recheck = comparison.constraints_to_recheck(new, old, is_copy);
                self.restoration.tables.insert((old.storage_id(), old.primary.id.0), (Table::clone(new), recheck));
            }
        }
        Ok(())
    }

    fn finish(mut self) -> CatalogRestore {
        let target = self.choice.target;
        self.link_parents();
        self.copy_comments();
        self.fill_databases();
        // The rows of a single table go on to name the objects that were there.
        if self.choice.image.catalog.databases().any(|it| self.choice.copied.contains(&it.id.0)) {
            self.restoration.new_ids = ObjectIdMapping::of(&self.ids, &self.restoration.descriptors);
        }
        let is_relied =
            |it: &&SharedDescriptor| !matches!(it, SharedDescriptor::Role(_)) || self.restoration.changes(it.id());
        let found = self.choice.found.values().filter_map(|id| target.descriptor(*id));
        let relied = found.filter(is_relied).cloned().collect();
        CatalogRestore { relied, ..self.restoration }
    }

    fn link_parents(&mut self) {
        let mut parents: BTreeMap<u32, Table> = BTreeMap::new();
        for (child, key, parent) in &self.outward {
            let child = quorate_planner::catalog::TableId(self.id(*child));
            let parent = parents.entry(parent.id.0).or_insert_with(|| parent.as_ref().clone());
            parent.referenced_by.push(IncomingForeignKey { child, foreign_key: self.id(*key), suspended: false });
        }
        self.restoration.descriptors.extend(parents.into_values().map(Descriptor::Table));
    }

    fn copy_comments(&mut self) {
        let image = self.choice.image;
        for (oid, column, text) in image.catalog.comments() {
            let is_copied = match image.catalog.containing_descriptor(base_id_of_oid(oid)) {
                Some(holder) => {
                    self.choice.copied.contains(&holder.id()) && self.ids.contains_key(&base_id_of_oid(oid))
                }
                None => self.choice.is_cluster && oid < FIRST_USER_OID,
            };
            if is_copied {
                let oid = renumbered_oid(oid, &mut |id| self.id(id));
                self.restoration.comments.push((oid, column, text.to_owned()));
            }
        }
    }

    /// Adds the objects that belong to a whole database but are not its children, and removes a schema `public` that
    /// the image lacks.
    fn fill_databases(&mut self) {
        let (image, target) = (self.choice.image, self.choice.target);
        for database in image.catalog.databases().filter(|it| self.choice.copied.contains(&it.id.0)) {
            if image.catalog.id_named(NameKind::Schema, database.id.0, "public").is_none() {
                let here = self.choice.found.get(&database.id.0);
                self.restoration.removed.extend(here.and_then(|id| target.id_named(NameKind::Schema, *id, "public")));
            }
        }
        if self.choice.is_cluster {
            for (place, ownership) in &image.system_records {
                let ownership = self.mapped_ownership(ownership);
                self.restoration.ownerships.push((ObjectClass::Table, *place, ownership));
            }
            return;
        }
        for old in image.catalog.roles() {
            let Some(here) = self.mapped_role(old.id).and_then(|id| target.role(id)) else { continue };
            let RoleRecord { mut settings, defaults, .. } = self.role_record(&old.record);
            settings.retain(|(database, _)| database.is_some());
            if settings.is_empty() && defaults.is_empty() {
                continue;
            }
            let mut role = Role::clone(here);
            role.record.settings.retain(|known| settings.iter().all(|new| new.0 != known.0));
            role.record.defaults.retain(|it| defaults.iter().all(|new| !new.is_for(it.database, it.schema, it.kind)));
            role.record.settings.extend(settings);
            role.record.defaults.extend(defaults);
            self.restoration.descriptors.push(Descriptor::Role(role));
        }
    }

    /// `None` if this cluster will have no such role.
    fn mapped_role(&self, role: RoleId) -> Option<RoleId> {
        if role == PUBLIC_ROLE { Some(role) } else { self.ids.get(&role.0).copied().map(RoleId) }
    }

    /// A role's record without the entries for databases that are not restored.
    fn role_record(&self, old: &RoleRecord) -> RoleRecord {
        let database = |id: DatabaseId| self.choice.copied.contains(&id.0).then(|| DatabaseId(self.id(id.0)));
        let member_of = old.member_of.iter().filter_map(|it| {
            Some(Membership {
                role: self.mapped_role(it.role)?,
                grantor: self.mapped_role(it.grantor).unwrap_or(self.caller),
                ..*it
            })
        });
        let settings = old.settings.iter().filter_map(|(place, settings)| match place {
            Some(id) => Some((Some(database(*id)?), settings.clone())),
            None => Some((None, settings.clone())),
        });
        let defaults = old.defaults.iter().filter_map(|it| {
            let (id, schema) = (self.id(it.id), it.schema.map(|schema| SchemaId(self.id(schema.0))));
            Some(DefaultAcl {
                id,
                database: database(it.database)?,
                schema,
                kind: it.kind,
                acl: self.mapped_acl(&it.acl, PUBLIC_ROLE),
            })
        });
        RoleRecord {
            member_of: member_of.collect(),
            settings: settings.collect(),
            defaults: defaults.collect(),
            ..old.clone()
        }
    }

    fn mapped_ownership(&self, old: &Ownership) -> Ownership {
        Ownership {
            owner: self.mapped_role(old.owner).unwrap_or(self.caller),
            acl: old.acl.as_ref().map(|acl| self.mapped_acl(acl, old.owner)),
            columns: old.columns.iter().map(|(column, acl)| (*column, self.mapped_acl(acl, old.owner))).collect(),
            settings: old.settings.clone(),
        }
    }

    /// The rights of missing roles are dropped; those of a missing owner go to the caller.
    fn mapped_acl(&self, old: &Acl, owner: RoleId) -> Acl {
        let role = |role: RoleId| self.mapped_role(role).or((role == owner).then_some(self.caller));
        let items = old
            .0
            .iter()
            .filter_map(|item| Some(AclItem { grantee: role(item.grantee)?, grantor: role(item.grantor)?, ..*item }));
        let mut acl = Acl(Vec::new());
        acl.merge(&Acl(items.collect()));
        acl
    }
}

impl CatalogRestore {
    /// Records an object whose owner is missing, and keeps it from running with the rights of its new owner.
    fn handle_missing_owner(&mut self, object: &mut Descriptor) {
        self.orphans.insert(object.id());
        let message = format!("the owner of {} \"{}\" is missing", object.noun(), object.name().display_name());
        let (effect, then) = match object {
            Descriptor::Routine(routine) if routine.is_definer => {
                routine.is_definer = false;
                ("it is SECURITY INVOKER now", ", then make it SECURITY DEFINER again")
            }
            Descriptor::Table(Table { view: Some(view), .. }) if view.materialized => {
                ("REFRESH would run its query with your rights", "")
            }
            Descriptor::Table(Table { view: Some(view), .. }) if !view.is_on(View::SECURITY_INVOKER) => {
                withdrawn::enable_view_option(view, View::SECURITY_INVOKER);
                ("it is security_invoker now", ", then reset the option")
            }
            _ => return,
        };
        let hint = Some(format!("Give it an owner with ALTER ... OWNER TO{then}."));
        self.notices.push(Notice { hint, ..Notice::new(format!("{message}: {effect}")) });
    }

    fn changes(&self, id: u32) -> bool {
        self.descriptors.iter().any(|descriptor| descriptor.id() == id)
    }
}

/// The owner and rights of an object, also if it has no record.
fn ownership_in(catalog: &CatalogView, class: ObjectClass, id: u32) -> Ownership {
    let unrecorded = || Ownership::of(catalog.owner(class, id).unwrap_or(POSTGRES_ROLE));
    catalog.ownership(class, id).map_or_else(unrecorded, |known| known.as_ref().clone())
}

fn truncate_to_bytes(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

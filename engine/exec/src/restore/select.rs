//! Chooses the objects of an image that a restore copies, and finds their dependencies in this cluster.
//!
//! A table comes with everything that would be dropped silently with it. An object that it uses is looked up by name
//! (by id in the cluster's own history), and is copied too if it is missing. Roles are copied only with a whole
//! cluster.

use crate::backup::image::CatalogImage;
use crate::ddl::revalidate::{CatalogComparison, CatalogOrigin};
use crate::ddl::writer::name_taken_error;
use quorate_planner::catalog::{
    CatalogView, DatabaseId, DependencyKind, Descriptor, FIRST_USER_OID, NameKind, ObjectAddress, ObjectPart,
    POSTGRES_DATABASE, PUBLIC_SCHEMA, Relation, SearchPath, SharedDescriptor, Table, TableId, base_id_of_oid,
    quote_ident,
};
use quorate_planner::parser::maintenance::{RestoreSelection, TableName};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeMap, BTreeSet};

/// The objects of a restore, by their ids in the image.
pub struct RestoredObjects<'a> {
    pub image: &'a CatalogImage,
    pub target: &'a CatalogView,
    pub is_cluster: bool,
    /// The descriptors that are written.
    pub copied: BTreeSet<u32>,
    /// This cluster's ids of the objects that already exist. If such an object is also copied, it is overwritten.
    pub found: BTreeMap<u32, u32>,
    /// The table or database that was asked for, and the name that it gets.
    pub root: Option<(u32, String)>,
    /// The descriptors that are copied only because others use them.
    pub needed: Vec<u32>,
    /// The existing table that gets its former rows back.
    pub replaced: Option<TableId>,
    /// Whether a table is restored under another name, for inspection. Then no live object may change for it, or change
    /// it.
    pub is_aside: bool,
    /// The descriptors of the image by their parent.
    children: BTreeMap<u32, Vec<u32>>,
    /// Pairs of a descriptor and an extension that it uses without recording the dependency.
    extensions: BTreeSet<(u32, u32)>,
}

impl<'a> RestoredObjects<'a> {
    /// `database` and `schemas` are those of the session.
    pub fn of(
        image: &'a CatalogImage,
        target: &'a CatalogView,
        database: DatabaseId,
        selection: &RestoreSelection,
        schemas: &[String],
    ) -> Result<RestoredObjects<'a>> {
        let mut children: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for descriptor in image.catalog.descriptors().filter(|it| !is_temporary(it)) {
            children.entry(descriptor.name().parent).or_default().push(descriptor.id());
        }
        let extensions = image.catalog.descriptors().filter(|it| matches!(it, SharedDescriptor::Extension(_)));
        let edges = extensions.flat_map(|it| image.catalog.dependents(ObjectAddress::whole(it.id()), |_| false));
        let extensions =
            edges.filter_map(|edge| Some((image.catalog.containing_descriptor(edge.user.id)?.id(), edge.used.id)));
        let role_here = |name: &str| Some(target.role_named(name)?.id.0);
        let roles = image.catalog.roles().filter_map(|role| {
            let same = (image.is_from_this_cluster() && target.role(role.id).is_some()).then_some(role.id.0);
            Some((role.id.0, same.or_else(|| role_here(&role.name))?))
        });
        let mut choice = RestoredObjects {
            image,
            target,
            is_cluster: *selection == RestoreSelection::Cluster,
            copied: BTreeSet::new(),
            found: roles.collect(),
            root: None,
            needed: Vec::new(),
            replaced: None,
            is_aside: false,
            children,
            extensions: extensions.collect(),
        };
        match selection {
            RestoreSelection::Cluster => choice.select_cluster()?,
            RestoreSelection::Database { name, rename } => {
                choice.select_database(name, rename.as_ref().unwrap_or(name))?
            }
            RestoreSelection::Table { table, rename } => {
                choice.select_table(database, table, rename.as_deref(), schemas)?
            }
        }
        if choice.replaced.is_none() {
            choice.resolve_all(choice.copied.iter().copied().collect())?;
        }
        Ok(choice)
    }

    /// Compares the catalog of the image with that of this cluster.
    pub fn comparison(&self) -> CatalogComparison<'a> {
        let origin = if self.image.is_from_this_cluster() { CatalogOrigin::Past } else { CatalogOrigin::Foreign };
        CatalogComparison { then: &self.image.catalog, now: self.target, origin }
    }

    fn select_cluster(&mut self) -> Result<()> {
        let blank = self.target.databases().find(|it| self.target.is_blank_template(it)).map(|it| it.id.0);
        let is_first = |it: &SharedDescriptor| {
            matches!(it, SharedDescriptor::Role(_))
                || [POSTGRES_DATABASE.0, PUBLIC_SCHEMA.0].contains(&it.id())
                || blank.is_some_and(|id| id == it.id() || id == it.name().parent)
                || is_temporary(it)
        };
        let mut own = self.target.descriptors().filter(|it| !is_first(it));
        if let Some(first) = own.find(|it| it.schema().is_none_or(|schema| !self.target.is_temporary(schema))) {
            let message = "a whole cluster can be restored only into an empty one";
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_detail(format!("This one has {} \"{}\".", first.noun(), first.name().display_name()))
                .with_hint("Start a new cluster, or restore a database or a table under another name."));
        }
        self.take(0);
        let image = self.image;
        for database in image.catalog.databases() {
            self.match_database(database.id, &database.name);
        }
        Ok(())
    }

    fn select_database(&mut self, name: &str, new_name: &str) -> Result<()> {
        let id = self.source_database(name)?;
        if let Some(here) = self.target.database_named(new_name) {
            let mut schemas = self.target.child_objects(here.id.0).filter(|it| !is_temporary(it));
            if schemas.any(|it| it.name().text != "public" || self.target.child_objects(it.id()).next().is_some()) {
                return Err(name_taken_error(NameKind::Database, new_name)
                    .with_hint("Restore it under another name with AS, or drop it first."));
            }
        }
        self.take(id.0);
        self.match_database(id, new_name);
        self.root = Some((id.0, new_name.to_owned()));
        Ok(())
    }

    /// An empty database of the same name is filled, and so is its schema `public`.
    fn match_database(&mut self, id: DatabaseId, name: &str) {
        let Some(here) = self.target.database_named(name) else { return };
        self.found.insert(id.0, here.id.0);
        let public = |catalog: &CatalogView, id: DatabaseId| catalog.id_named(NameKind::Schema, id.0, "public");
        self.found.extend(public(&self.image.catalog, id).zip(public(self.target, here.id)));
    }

    fn source_database(&self, name: &str) -> Result<DatabaseId> {
        let catalog = &self.image.catalog;
        catalog.database_named(name).map(|database| database.id).ok_or_else(|| {
            let names: Vec<&str> = catalog.databases().map(|database| database.name.as_str()).collect();
            Error::new(
                SqlState::INVALID_CATALOG_NAME,
                format!("database \"{name}\" does not exist {}", self.point_in_time_phrase()),
            )
            .with_detail(format!("The databases there are: {}.", names.join(", ")))
        })
    }

    fn point_in_time_phrase(&self) -> &'static str {
        if self.image.is_from_this_cluster() { "at that time" } else { "in the backup at that time" }
    }

    fn select_table(
        &mut self,
        database: DatabaseId,
        name: &TableName,
        rename: Option<&str>,
        schemas: &[String],
    ) -> Result<()> {
        let from = match &name.database {
            Some(named) => self.source_database(named)?,
            None if self.image.is_from_this_cluster() => database,
            None => self.source_database(self.target.database(database).map_or("", |here| here.name.as_str()))?,
        };
        let path = SearchPath::new(from, schemas.to_vec());
        let named_in = |catalog: &CatalogView| match catalog.resolve(&path, name.schema.as_deref(), &name.name) {
            Some(Relation::Table(table)) if !catalog.is_temporary(table.schema) => Some(table.id),
            _ => None,
        };
        let (image, now) =
            (self.image, named_in(self.target).filter(|_| self.image.is_from_this_cluster() && from == database));
        let Some(table) = named_in(&image.catalog).or(now).and_then(|id| image.catalog.table(id)) else {
            let message = format!("table \"{}\" does not exist {}", name.name, self.point_in_time_phrase());
            return Err(Error::new(SqlState::UNDEFINED_TABLE, message)
                .with_hint("Give the name that it had then, and an AS OF SYSTEM TIME at which it existed."));
        };
        self.found.insert(from.0, database.0);
        self.take(table.id.0);
        if let Some(here) = self.same_object_in_target(table.id.0).filter(|_| rename.is_none()) {
            if now != Some(table.id) {
                return Err(self.renamed_table_error(&name.name, here));
            }
            self.replaced = Some(table.id);
            return Ok(());
        }
        self.is_aside =
            rename.is_some_and(|rename| rename != table.name) || self.same_object_in_target(table.id.0).is_some();
        let new_name = rename.unwrap_or(&table.name);
        self.resolve_all(vec![table.id.0])?;
        let schema = self.found.get(&table.schema.0);
        if schema.is_some_and(|schema| self.target.id_named(NameKind::Relation, *schema, new_name).is_some()) {
            return Err(name_taken_error(NameKind::Relation, new_name)
                .with_hint("Restore it under another name with AS, or drop it first."));
        }
        self.root = Some((table.id.0, new_name.to_owned()));
        Ok(())
    }

    /// The error for the former name of a table that still exists. Its rows can be replaced only under its current
    /// name.
    fn renamed_table_error(&self, name: &str, here: &SharedDescriptor) -> Error {
        let schema = here.schema().and_then(|schema| self.target.schema_name(schema)).unwrap_or_default();
        let today = format!("{}.{}", quote_ident(schema), quote_ident(&here.name().text));
        let message = format!("the table that was called \"{name}\" at that time is {today} now");
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("Restore a copy with AS. To replace the rows of that table, give the name that it has now.")
    }

    /// Copies an object with its contents and everything that is dropped with it. Returns the descriptors added.
    fn take(&mut self, id: u32) -> Vec<u32> {
        let (catalog, mut waiting, mut taken) = (&self.image.catalog, vec![id], Vec::new());
        while let Some(id) = waiting.pop() {
            let descriptor = catalog.descriptor(id);
            if descriptor.is_some() && !self.copied.insert(id) {
                continue;
            }
            waiting.extend(self.children.get(&id).into_iter().flatten());
            let Some(descriptor) = descriptor else { continue };
            taken.push(id);
            for part in descriptor.index_and_constraint_ids().into_iter().chain([id]) {
                let ties =
                    catalog.users_of(ObjectAddress::whole(part)).filter(|edge| edge.tie != DependencyKind::Normal);
                // A publication comes with its database, and not with one of its tables.
                let ties = ties.filter(|edge| catalog.publication_of_entry(edge.user.id).is_none());
                waiting.extend(ties.filter_map(|edge| Some(catalog.containing_descriptor(edge.user.id)?.id())));
            }
        }
        taken
    }

    /// Finds or copies every object that these copied descriptors refer to.
    fn resolve_all(&mut self, mut waiting: Vec<u32>) -> Result<()> {
        let image = self.image;
        while let Some(id) = waiting.pop() {
            let Some(user) = image.catalog.descriptor(id) else { continue };
            for used in self.required_descriptors(user) {
                waiting.extend(self.resolve(used, &mut BTreeSet::new())?);
            }
            self.check_columns(user)?;
        }
        Ok(())
    }

    /// The descriptors that `user` requires. A table does not require the parents of its foreign keys, nor a partition
    /// its partitioned table.
    fn required_descriptors(&self, user: &SharedDescriptor) -> Vec<&'a SharedDescriptor> {
        let mut descriptor = user.to_descriptor();
        if let Descriptor::Table(table) = &mut descriptor {
            table.foreign_keys.clear();
            table.referenced_by.clear();
            table.detach_from_parent();
        }
        let (image, mut ids) = (self.image, descriptor.mentioned_ids());
        ids.insert(user.name().parent);
        ids.extend(self.extensions.range((user.id(), 0)..=(user.id(), u32::MAX)).map(|(_, extension)| *extension));
        ids.extend(descriptor.uses(&image.catalog).iter().map(|edge| edge.used.id));
        ids.into_iter()
            .filter_map(|id| image.catalog.containing_descriptor(id))
            .filter(|it| it.id() != user.id())
            .collect()
    }

    /// Finds an object in this cluster, or else copies it. Returns the descriptors added.
    fn resolve(&mut self, used: &'a SharedDescriptor, seen: &mut BTreeSet<u32>) -> Result<Vec<u32>> {
        let (id, mut added) = (used.id(), Vec::new());
        if self.copied.contains(&id) || self.found.contains_key(&id) || !seen.insert(id) {
            return Ok(added);
        }
        if let SharedDescriptor::Role(role) = used {
            return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{}\" does not exist", role.name))
                .with_hint("An object that is restored names it. Create the role first."));
        }
        // An object's name is made of ids too: of its parent, and of the types of a routine's arguments.
        for inner in self
            .required_descriptors(used)
            .into_iter()
            .filter(|it| !matches!(it, SharedDescriptor::Table(_) | SharedDescriptor::Role(_)))
        {
            if inner.id() == used.name().parent || !matches!(used, SharedDescriptor::Table(_)) {
                added.extend(self.resolve(inner, seen)?);
            }
        }
        match self.find_counterpart(used)? {
            Some(here) => self.reuse_existing_object(used, here)?,
            None if matches!(used, SharedDescriptor::Schema(_)) => {
                self.copied.insert(id);
                self.needed.push(id);
            }
            None => {
                added.extend(self.take(id));
                self.needed.push(id);
            }
        }
        Ok(added)
    }

    /// The object with this id, if the image is the cluster's own past and the object is still in the database that is restored into.
    fn same_object_in_target(&self, id: u32) -> Option<&'a SharedDescriptor> {
        let here = self.target.descriptor(id).filter(|_| self.image.is_from_this_cluster())?;
        let mut ancestors = std::iter::successors(Some(here), |it| self.target.descriptor(it.name().parent));
        let database = ancestors.find(|it| matches!(it, SharedDescriptor::Database(_)))?.id();
        (self.found.get(&database) == Some(&database)).then_some(here)
    }

    /// The object of this cluster that corresponds to one of the image.
    pub fn find_counterpart(&self, used: &SharedDescriptor) -> Result<Option<&'a SharedDescriptor>> {
        if let Some(same) = self.same_object_in_target(used.id()) {
            return Ok(Some(same));
        }
        let Some(parent) = self.parent_in_target(used.name().parent) else { return Ok(None) };
        let name = used.to_descriptor().renumbered(&mut |id| self.found.get(&id).copied().unwrap_or(id))?.name();
        let here = self.target.id_named(name.kind, parent, &name.text).and_then(|id| self.target.descriptor(id));
        Ok(here.filter(|here| here.tag() == used.tag()))
    }

    fn parent_in_target(&self, parent: u32) -> Option<u32> {
        if let Some(found) = self.found.get(&parent) {
            return Some(*found);
        }
        match self.image.catalog.descriptor(parent) {
            Some(described) => Some(self.find_counterpart(described).ok()??.id()),
            None => (parent < FIRST_USER_OID).then_some(parent),
        }
    }

    fn reuse_existing_object(&mut self, used: &SharedDescriptor, here: &SharedDescriptor) -> Result<()> {
        if let (SharedDescriptor::Type(old), SharedDescriptor::Type(new)) = (used, here)
            && !self.comparison().is_storage_compatible(&new.ty, &old.ty, true)
        {
            return Err(definition_mismatch_error(used));
        }
        if matches!((used, here), (SharedDescriptor::Collation(old), SharedDescriptor::Collation(new)) if old.rules != new.rules)
        {
            return Err(definition_mismatch_error(used));
        }
        self.found.insert(used.id(), here.id());
        for (id, name) in used.indexes() {
            self.found.extend(here.indexes().iter().find(|it| it.1.text == name.text).map(|it| (id, it.0)));
        }
        Ok(())
    }

    /// Stored SQL refers to the columns of other tables by number, so the numbers must mean the same in this cluster.
    fn check_columns(&self, user: &SharedDescriptor) -> Result<()> {
        let catalog = &self.image.catalog;
        let is_key =
            |id| matches!(user, SharedDescriptor::Table(table) if table.foreign_keys.iter().any(|key| key.id == id));
        for edge in catalog.uses_of(user.id()).iter().filter(|edge| !is_key(edge.user.id)) {
            let id = base_id_of_oid(edge.used.id);
            let (ObjectPart::Column(column), Some(used @ SharedDescriptor::Table(old))) =
                (edge.used.part, catalog.descriptor(id))
            else {
                continue;
            };
            let Some(new) = self.found.get(&id).and_then(|id| self.target.get::<Table>(*id)) else { continue };
            let is_same = self.image.is_from_this_cluster() && old.id == new.id;
            let agree = old.column(column).zip(new.column(column)).is_some_and(|(old, new)| {
                (is_same || old.name == new.name) && self.comparison().is_storage_compatible(&new.ty, &old.ty, false)
            });
            if !agree {
                return Err(definition_mismatch_error(used));
            }
        }
        Ok(())
    }
}

fn is_temporary(descriptor: &SharedDescriptor) -> bool {
    matches!(descriptor, SharedDescriptor::Schema(schema) if schema.node.is_some())
}

pub fn definition_mismatch_error(used: &SharedDescriptor) -> Error {
    let message = format!("{} \"{}\" is defined differently here", used.noun(), used.name().display_name());
    Error::new(SqlState::DATATYPE_MISMATCH, message)
        .with_detail("An object that is restored uses it.")
        .with_hint("Restore the whole database under another name, and copy the rows from there.")
}

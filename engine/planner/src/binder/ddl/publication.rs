//! CREATE, ALTER and DROP PUBLICATION. `publication_entry.rs` binds the tables and schemas that they list.

use super::publication_entry::PublicationEntries;
use crate::binder::Binder;
use crate::binder::scope::ident;
use crate::catalog::access::acl::ObjectClass;
use crate::catalog::publication::{Publication, PublishedOperation};
use crate::catalog::{SchemaId, TableId, parse_qualified};
use crate::parser::{ObjectChange, PublicationAction, PublicationStatement, PublishedObject, ViewOptions};
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, TypeContext, Value};
use std::sync::Arc;

const VIA_ROOT_OPTION: &str = "publish_via_partition_root";

impl Binder<'_> {
    pub(super) fn publication_statement(&mut self, statement: &PublicationStatement) -> Result<Ddl> {
        match statement {
            PublicationStatement::Create { name, all_tables, objects, options } => {
                self.tag = "CREATE PUBLICATION";
                self.require_create_in_database();
                if *all_tables {
                    self.require_privilege(RequiredPrivilege::Superuser(
                        "must be superuser to create FOR ALL TABLES publication",
                    ));
                }
                self.check_publication_name_free(name)?;
                let mut publication = Publication {
                    database: self.context.path.database,
                    name: name.clone(),
                    all_tables: *all_tables,
                    operations: PublishedOperation::ALL.to_vec(),
                    ..Publication::default()
                };
                set_options(&mut publication, options)?;
                self.require_superuser_for_schemas(
                    objects,
                    "must be superuser to create FOR TABLES IN SCHEMA publication",
                );
                let entries = self.publication_entries(objects)?;
                self.add_entries(&mut publication, entries)?;
                self.validate_publication(publication)
            }
            PublicationStatement::Alter { name, action } => {
                self.tag = "ALTER PUBLICATION";
                let known = self.owned_publication(name)?;
                self.alter_publication(&known, action)
            }
            PublicationStatement::Drop { names, if_exists } => {
                self.tag = "DROP PUBLICATION";
                let mut ids = Vec::new();
                for name in names {
                    match self.owned_publication(name) {
                        Ok(known) => ids.push(known.id),
                        Err(error) if *if_exists => {
                            self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, error.message().to_owned());
                        }
                        Err(error) => return Err(error),
                    }
                }
                Ok(super::drop::drop_objects_ddl(ids, false))
            }
        }
    }

    /// The publication of this name, which the current role must own.
    pub(super) fn owned_publication(&self, name: &str) -> Result<Arc<Publication>> {
        let known = self.context.catalog.publication(self.context.path.database, name);
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist"));
        known
            .cloned()
            .ok_or_else(missing)
            .inspect(|known| self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Publication, known.id)))
    }

    fn check_publication_name_free(&self, name: &str) -> Result<()> {
        match self.context.catalog.publication(self.context.path.database, name) {
            Some(_) => Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("publication \"{name}\" already exists"))),
            None => Ok(()),
        }
    }

    /// A schema brings the tables of all roles with it, future ones too.
    fn require_superuser_for_schemas(&self, objects: &[PublishedObject], refusal: &'static str) {
        if objects.iter().any(|object| matches!(object, PublishedObject::Schema(_))) {
            self.require_privilege(RequiredPrivilege::Superuser(refusal));
        }
    }

    fn alter_publication(&mut self, known: &Publication, action: &PublicationAction) -> Result<Ddl> {
        let mut changed = known.clone();
        match action {
            PublicationAction::Change(ObjectChange::Owner(owner)) => {
                return Ok(self.set_owner(ObjectClass::Publication, known.id, owner));
            }
            PublicationAction::Change(ObjectChange::Rename(new)) => {
                return self
                    .check_publication_name_free(&ident(new))
                    .map(|()| Ddl::Rename { id: known.id, name: ident(new) });
            }
            PublicationAction::Change(ObjectChange::SetSchema(_)) => {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "a publication is in no schema"));
            }
            PublicationAction::Options(options) => set_options(&mut changed, options)?,
            PublicationAction::Add(objects) | PublicationAction::Set(objects) => {
                self.require_superuser_for_schemas(objects, "must be superuser to add or set schemas");
                refuse_all_tables(known)?;
                if matches!(action, PublicationAction::Set(_)) {
                    (changed.tables, changed.schemas) = Default::default();
                }
                let entries = self.publication_entries(objects)?;
                self.add_entries(&mut changed, entries)?;
            }
            PublicationAction::Drop(objects) => {
                refuse_all_tables(known)?;
                objects.iter().try_for_each(|object| self.drop_entry(known, &mut changed, object))?;
            }
        }
        self.validate_publication(changed)
    }

    fn add_entries(
        &self,
        publication: &mut Publication,
        PublicationEntries { tables, schemas }: PublicationEntries,
    ) -> Result<()> {
        let table = tables.iter().find(|entry| publication.entry_of(entry.table).is_some());
        let table = table.map(|entry| format!("relation \"{}\"", self.name_of_table(entry.table)));
        let schema = schemas.iter().find(|entry| publication.has_schema(entry.schema));
        let schema = schema.map(|entry| format!("schema \"{}\"", self.name_of_schema(entry.schema)));
        if let Some(object) = table.or(schema) {
            let message = format!("{object} is already member of publication \"{}\"", publication.name);
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
        }
        publication.tables.extend(tables);
        publication.schemas.extend(schemas);
        Ok(())
    }

    fn drop_entry(&self, known: &Publication, changed: &mut Publication, object: &PublishedObject) -> Result<()> {
        let missing = match object {
            PublishedObject::Table(written) => {
                let table = self.relation(&written.name)?;
                if written.filter.is_some() || !written.columns.is_empty() {
                    let message = "a table is removed from a publication without a column list or a WHERE clause";
                    return Err(Error::new(SqlState::SYNTAX_ERROR, message));
                }
                changed.tables.retain(|entry| entry.table.0 != table.oid());
                known.entry_of(TableId(table.oid())).is_none().then(|| format!("relation \"{}\" is", table.name()))
            }
            PublishedObject::Schema(name) => {
                let schema = self.published_schema(name.as_deref())?;
                changed.schemas.retain(|entry| entry.schema != schema);
                (!known.has_schema(schema))
                    .then(|| format!("tables from schema \"{}\" are", self.name_of_schema(schema)))
            }
        };
        missing.map_or(Ok(()), |it| {
            Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("{it} not part of the publication")))
        })
    }

    /// Refuses column lists and filters that would have no effect.
    fn validate_publication(&self, publication: Publication) -> Result<Ddl> {
        for entry in &publication.tables {
            let has_columns = !entry.columns.is_empty();
            let is_partitioned = self.context.catalog.table(entry.table).is_some_and(|it| it.partitioning.is_some());
            let reason = if has_columns && !publication.schemas.is_empty() {
                "A publication with FOR TABLES IN SCHEMA can have no column lists.".to_owned()
            } else if is_partitioned && !publication.via_root && (has_columns || entry.filter.is_some()) {
                format!("The table is partitioned, and {VIA_ROOT_OPTION} is false.")
            } else {
                continue;
            };
            let (clause, table) =
                (if has_columns { "column list" } else { "WHERE clause" }, self.name_of_table(entry.table));
            let message =
                format!("cannot use {clause} for relation \"{table}\" in publication \"{}\"", publication.name);
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_detail(reason));
        }
        Ok(Ddl::Publication(Box::new(publication)))
    }

    fn name_of_table(&self, id: TableId) -> &str {
        self.context.catalog.table(id).map_or("", |table| &table.name)
    }

    pub(super) fn name_of_schema(&self, id: SchemaId) -> &str {
        self.context.catalog.schema_name(id).unwrap_or_default()
    }
}

fn refuse_all_tables(publication: &Publication) -> Result<()> {
    if !publication.all_tables {
        return Ok(());
    }
    let message = format!("publication \"{}\" is defined as FOR ALL TABLES", publication.name);
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail("It has no list of tables and schemas that could be changed."))
}

fn set_options(publication: &mut Publication, options: &ViewOptions) -> Result<()> {
    let invalid = |message: String| Error::new(SqlState::SYNTAX_ERROR, message);
    for (at, (name, value)) in options.iter().enumerate() {
        if options[..at].iter().any(|(earlier, _)| earlier == name) {
            return Err(invalid("conflicting or redundant options".to_owned()));
        }
        match (name.as_str(), value.as_deref()) {
            ("publish", Some(list)) => publication.operations = parse_publish_operations(list).map_err(invalid)?,
            ("publish", None) => return Err(invalid("publish requires a parameter".to_owned())),
            (VIA_ROOT_OPTION, value) => {
                let flag = Value::parse(value.unwrap_or("true"), &Type::Bool, &TypeContext::default());
                publication.via_root = flag.map_err(|_| invalid(format!("{name} requires a Boolean value")))?.is_true();
            }
            ("publish_generated_columns", _) => {
                let hint = "Leave it out, and let the subscriber compute these columns.";
                return Err(Error::unsupported("publish_generated_columns is not supported", hint));
            }
            _ => return Err(invalid(format!("unrecognized publication parameter: \"{name}\""))),
        }
    }
    Ok(())
}

/// The operations in the value of `publish`, or a message.
fn parse_publish_operations(list: &str) -> Result<Vec<PublishedOperation>, String> {
    let mut named = Vec::new();
    for word in list.split(',').filter(|_| !list.trim().is_empty()) {
        let name = parse_qualified(word).unwrap_or_default();
        let operation = PublishedOperation::ALL.into_iter().find(|operation| name == [operation.name()]);
        let unknown = || format!("unrecognized value for publication option \"publish\": \"{}\"", word.trim());
        named.push(operation.ok_or_else(unknown)?);
    }
    Ok(PublishedOperation::ALL.into_iter().filter(|operation| named.contains(operation)).collect())
}

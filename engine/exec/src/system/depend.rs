//! `pg_depend`: the dependencies between objects.
//!
//! Its rows are the edges of the catalog's graph, and those that PostgreSQL has for the things that are no objects of their
//! own here: row types, and the index of a key beside its constraint.

use super::classes::{attribute_number, default_oid};
use super::indexes::referenced_index;
use super::{SystemRows, char_value, named_indexes, oid};
use crate::function::columns_of_check;
use quorate_planner::catalog::{
    CatalogView, Dependency, DependencyKind, NameKind, ObjectAddress, ObjectPart, SharedDescriptor, Table, TableId,
    UserType, system,
};
use quorate_types::Value;

/// OIDs of the catalogs that hold the objects.
const PG_CLASS_OID: u32 = 1_259;
const PG_TYPE_OID: u32 = 1_247;
const PG_ATTRDEF_OID: u32 = 2_604;
const PG_CONSTRAINT_OID: u32 = 2_606;
const PG_REWRITE_OID: u32 = 2_618;
const PG_NAMESPACE_OID: u32 = system::PG_NAMESPACE_OID;
const PG_EXTENSION_OID: u32 = 3_079;

/// A catalog, an OID in it, and of tables a column or 0.
type Address = (u32, u32, i16);

pub(super) fn add_dependency_row(
    rows: &mut SystemRows<'_>,
    (class, object, part): Address,
    (of_class, of, of_part): Address,
    kind: char,
) {
    rows.push([
        ("classid", oid(class)),
        ("objid", oid(object)),
        ("objsubid", Value::Int4(i32::from(part))),
        ("refclassid", oid(of_class)),
        ("refobjid", oid(of)),
        ("refobjsubid", Value::Int4(i32::from(of_part))),
        ("deptype", char_value(kind)),
    ]);
}

/// Fills the table.
pub fn fill(rows: &mut SystemRows<'_>) {
    let relations = rows.asked.relations(rows.env);
    let extension = (PG_EXTENSION_OID, system::PLPGSQL_OID, 0);
    add_dependency_row(rows, (PG_NAMESPACE_OID, system::QUORATE_SCHEMA_ID.0, 0), extension, 'e');
    for table in relations.system.iter().filter(|table| table.schema == system::QUORATE_SCHEMA_ID) {
        add_dependency_row(rows, (PG_CLASS_OID, table.oid, 0), extension, 'e');
    }
    let facts = &rows.env.facts;
    let sequences = relations.sequences.iter().map(|sequence| sequence.id.0);
    let schemas = facts.catalog.schemas(facts.database_id);
    let others = schemas.flat_map(|schema| facts.catalog.ids_in(NameKind::Type, schema.id.0));
    let others = others.chain(facts.catalog.routines(facts.database_id).map(|routine| routine.id));
    let others = others.chain(facts.catalog.user_collations(facts.database_id).map(|collation| collation.id));
    let others = others.chain(facts.catalog.statistics_objects(facts.database_id).map(|object| object.id));
    for id in sequences.chain(relations.tables.iter().map(|table| table.id.0)).chain(others) {
        add_descriptor_dependencies(rows, &facts.catalog, id);
    }
    for publication in facts.catalog.publications(facts.database_id) {
        add_descriptor_dependencies(rows, &facts.catalog, publication.id);
    }
}

/// Whether the query may ask for objects of this catalog.
fn may_match_catalog(rows: &SystemRows<'_>, class: u32) -> bool {
    let fits = |value: &Value| !matches!(value, Value::Oid(oid) if *oid != class);
    rows.asked.values_of("classid").is_none_or(|values| values.iter().any(fits))
}

/// The address of an object in PostgreSQL's catalogs.
fn address(catalog: &CatalogView, ObjectAddress { id, part }: ObjectAddress) -> Option<Address> {
    Some(match (part, catalog.containing_descriptor(id)) {
        (ObjectPart::Column(column), Some(SharedDescriptor::Type(composite))) => {
            (PG_CLASS_OID, composite.class_oid()?, attribute_number(column))
        }
        (ObjectPart::Column(column), _) => (PG_CLASS_OID, id, attribute_number(column)),
        (ObjectPart::Default(column), _) => (PG_ATTRDEF_OID, default_oid(catalog.table(TableId(id))?, column), 0),
        (_, Some(SharedDescriptor::Table(table))) if table.index_by_oid(id).is_some_and(|it| it.constraint) => {
            (PG_CONSTRAINT_OID, id, 0)
        }
        _ if catalog.relation(id).is_some() => (PG_CLASS_OID, id, 0),
        _ if super::policies::is_policy(catalog, id) => (super::policies::PG_POLICY, id, 0),
        _ if catalog.trigger(id).is_some() => (super::routines::PG_TRIGGER, id, 0),
        (_, Some(SharedDescriptor::Collation(_))) => (super::collations::PG_COLLATION, id, 0),
        (_, Some(SharedDescriptor::Statistics(_))) => (super::statistics_objects::PG_STATISTIC_EXT, id, 0),
        (_, Some(SharedDescriptor::Publication(it))) => (super::publications::catalog_oid_of(it, id), id, 0),
        (_, Some(SharedDescriptor::Schema(_))) => (PG_NAMESPACE_OID, id, 0),
        (_, Some(SharedDescriptor::Database(_))) => return None,
        (_, Some(SharedDescriptor::Routine(_))) => (super::routines::PG_PROC, id, 0),
        (_, Some(holder)) if holder.id() != id => (PG_CONSTRAINT_OID, id, 0),
        _ => (PG_TYPE_OID, id, 0),
    })
}

fn add_descriptor_dependencies(rows: &mut SystemRows<'_>, catalog: &CatalogView, id: u32) {
    let Some(descriptor) = catalog.descriptor(id) else { return };
    if let (Some(own), Some(schema)) = (address(catalog, ObjectAddress::whole(id)), descriptor.schema()) {
        add_dependency_row(rows, own, (PG_NAMESPACE_OID, schema.0, 0), 'n');
    }
    for Dependency { used, user, tie } in catalog.uses_of(id) {
        let (Some(user), Some(used)) = (address(catalog, *user), address(catalog, *used)) else { continue };
        let kind = match tie {
            DependencyKind::Normal => 'n',
            DependencyKind::Auto => 'a',
            DependencyKind::Internal => 'i',
        };
        // In PostgreSQL the query of a view is a rule.
        let is_query = user == (PG_CLASS_OID, id, 0)
            && matches!(descriptor, SharedDescriptor::Table(table) if table.view.is_some());
        add_dependency_row(rows, if is_query { (PG_REWRITE_OID, id, 0) } else { user }, used, kind);
    }
    match descriptor {
        SharedDescriptor::Table(table) => add_table_dependencies(rows, table),
        SharedDescriptor::Type(known) => add_type_dependencies(rows, known),
        SharedDescriptor::Publication(it) => {
            let address = |id| (super::publications::catalog_oid_of(it, id), id, 0);
            descriptor
                .entries()
                .into_iter()
                .for_each(|entry| add_dependency_row(rows, address(entry), address(id), 'a'));
        }
        _ => {}
    }
}

fn add_type_dependencies(rows: &mut SystemRows<'_>, known: &UserType) {
    let own = (PG_TYPE_OID, known.id, 0);
    add_dependency_row(rows, (PG_TYPE_OID, known.ty.array_oid(), 0), own, 'i');
    if let Some(class) = known.class_oid() {
        add_dependency_row(rows, (PG_CLASS_OID, class, 0), own, 'i');
    }
    known.checks.iter().for_each(|check| add_dependency_row(rows, (PG_CONSTRAINT_OID, check.id, 0), own, 'a'));
}

fn add_table_dependencies(rows: &mut SystemRows<'_>, table: &Table) {
    let (row, array) = (system::row_type(table.id.0), system::row_array_type(table.id.0));
    add_dependency_row(rows, (PG_TYPE_OID, array, 0), (PG_TYPE_OID, row, 0), 'i');
    add_dependency_row(rows, (PG_TYPE_OID, row, 0), (PG_CLASS_OID, table.id.0, 0), 'i');
    if let Some(view) = &table.view {
        add_dependency_row(rows, (PG_REWRITE_OID, table.id.0, 0), (PG_CLASS_OID, table.id.0, 0), 'i');
        // A dump must make a primary key before a view that groups by it.
        for source in view.query.sources().filter(|source| source.by_key) {
            if let Some(key) = rows
                .env
                .facts
                .catalog
                .table(TableId(source.relation))
                .and_then(|source| Some(source.primary_key()?.oid()))
            {
                add_dependency_row(rows, (PG_REWRITE_OID, table.id.0, 0), (PG_CONSTRAINT_OID, key, 0), 'n');
            }
        }
    }
    for index in named_indexes(table).filter(|index| index.constraint) {
        add_dependency_row(rows, (PG_CLASS_OID, index.oid(), 0), (PG_CONSTRAINT_OID, index.oid(), 0), 'i');
    }
    for trigger in &table.triggers {
        add_dependency_row(rows, (super::routines::PG_TRIGGER, trigger.id, 0), (PG_CLASS_OID, table.id.0, 0), 'a');
    }
    for inherited in rows.env.facts.catalog.inherited_triggers(table) {
        let Some(switch) = inherited.switch else { continue };
        let own = (super::routines::PG_TRIGGER, switch.id, 0);
        add_dependency_row(rows, own, (super::routines::PG_TRIGGER, inherited.above.0, 0), 'P');
        add_dependency_row(rows, own, (PG_CLASS_OID, table.id.0, 0), 'S');
    }
    if !may_match_catalog(rows, PG_CONSTRAINT_OID) {
        return;
    }
    for check in &table.checks {
        for column in columns_of_check(rows.env, table, check) {
            add_dependency_row(
                rows,
                (PG_CONSTRAINT_OID, check.id, 0),
                (PG_CLASS_OID, table.id.0, attribute_number(column)),
                'n',
            );
            if check.expression.is_bare() {
                add_dependency_row(
                    rows,
                    (PG_CONSTRAINT_OID, check.id, 0),
                    (PG_CLASS_OID, table.id.0, attribute_number(column)),
                    'a',
                );
            }
        }
    }
    for key in &table.foreign_keys {
        if let Some(index) = referenced_index(rows, key) {
            add_dependency_row(rows, (PG_CONSTRAINT_OID, key.id, 0), (PG_CLASS_OID, index.oid(), 0), 'n');
        }
    }
}

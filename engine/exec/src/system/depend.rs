//! `pg_depend`: the dependencies between objects.
//!
//! Its rows are the edges of the catalog's graph, and those that PostgreSQL has for the things that are no objects of their
//! own here: row types, and the index of a key beside its constraint.

use super::classes::{default_oid, number};
use super::indexes::referenced_index;
use super::{SystemRows, letter, named_indexes, oid};
use crate::function::check_columns;
use quorate_planner::catalog::{
    CatalogView, Dependency, DependencyKind, IndexId, NameKind, Object, ObjectPart, SharedDescriptor, Table, TableId,
    UserType, system,
};
use quorate_types::Value;

/// OIDs of the catalogs that hold the objects.
const CLASS: u32 = 1_259;
const TYPE: u32 = 1_247;
const ATTRDEF: u32 = 2_604;
const CONSTRAINT: u32 = 2_606;
const REWRITE: u32 = 2_618;
const NAMESPACE: u32 = system::NAMESPACE_CLASS;
const EXTENSION: u32 = 3_079;

/// A catalog, an OID in it, and of tables a column or 0.
type Address = (u32, u32, i16);

pub(super) fn depends(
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
        ("deptype", letter(kind)),
    ]);
}

/// Fills the table.
pub fn fill(rows: &mut SystemRows<'_>) {
    let relations = rows.asked.relations(rows.env);
    let extension = (EXTENSION, system::PLPGSQL_OID, 0);
    depends(rows, (NAMESPACE, system::QUORATE_ID.0, 0), extension, 'e');
    for table in relations.system.iter().filter(|table| table.schema == system::QUORATE_ID) {
        depends(rows, (CLASS, table.oid, 0), extension, 'e');
    }
    let facts = &rows.env.facts;
    let sequences = relations.sequences.iter().map(|sequence| sequence.id.0);
    let schemas = facts.catalog.schemas(facts.database_id);
    let others = schemas.flat_map(|schema| facts.catalog.ids_in(NameKind::Type, schema.id.0));
    let others = others.chain(facts.catalog.routines(facts.database_id).map(|routine| routine.id));
    let others = others.chain(facts.catalog.user_collations(facts.database_id).map(|collation| collation.id));
    let others = others.chain(facts.catalog.statistics_objects(facts.database_id).map(|object| object.id));
    for id in sequences.chain(relations.tables.iter().map(|table| table.id.0)).chain(others) {
        of_descriptor(rows, &facts.catalog, id);
    }
    for publication in facts.catalog.publications(facts.database_id) {
        of_descriptor(rows, &facts.catalog, publication.id);
    }
}

/// Whether the query may ask for objects of this catalog.
fn wants(rows: &SystemRows<'_>, class: u32) -> bool {
    let fits = |value: &Value| !matches!(value, Value::Oid(oid) if *oid != class);
    rows.asked.values_of("classid").is_none_or(|values| values.iter().any(fits))
}

/// The address of an object in PostgreSQL's catalogs.
fn address(catalog: &CatalogView, Object { id, part }: Object) -> Option<Address> {
    Some(match (part, catalog.holder(id)) {
        (ObjectPart::Column(column), Some(SharedDescriptor::Type(composite))) => {
            (CLASS, composite.class_oid()?, number(column))
        }
        (ObjectPart::Column(column), _) => (CLASS, id, number(column)),
        (ObjectPart::Default(column), _) => (ATTRDEF, default_oid(catalog.table(TableId(id))?, column), 0),
        (_, Some(SharedDescriptor::Table(table))) if table.index(IndexId(id)).is_some_and(|it| it.constraint) => {
            (CONSTRAINT, id, 0)
        }
        _ if catalog.relation(id).is_some() => (CLASS, id, 0),
        _ if super::policies::is_policy(catalog, id) => (super::policies::PG_POLICY, id, 0),
        _ if catalog.trigger(id).is_some() => (super::routines::PG_TRIGGER, id, 0),
        (_, Some(SharedDescriptor::Collation(_))) => (super::collations::PG_COLLATION, id, 0),
        (_, Some(SharedDescriptor::Statistics(_))) => (super::statistics_objects::PG_STATISTIC_EXT, id, 0),
        (_, Some(SharedDescriptor::Publication(it))) => (super::publications::class_of(it, id), id, 0),
        (_, Some(SharedDescriptor::Schema(_))) => (NAMESPACE, id, 0),
        (_, Some(SharedDescriptor::Database(_))) => return None,
        (_, Some(SharedDescriptor::Routine(_))) => (super::routines::PG_PROC, id, 0),
        (_, Some(holder)) if holder.id() != id => (CONSTRAINT, id, 0),
        _ => (TYPE, id, 0),
    })
}

fn of_descriptor(rows: &mut SystemRows<'_>, catalog: &CatalogView, id: u32) {
    let Some(descriptor) = catalog.descriptor(id) else { return };
    if let (Some(own), Some(schema)) = (address(catalog, Object::whole(id)), descriptor.schema()) {
        depends(rows, own, (NAMESPACE, schema.0, 0), 'n');
    }
    for Dependency { used, user, tie } in catalog.uses_of(id) {
        let (Some(user), Some(used)) = (address(catalog, *user), address(catalog, *used)) else { continue };
        let kind = match tie {
            DependencyKind::Normal => 'n',
            DependencyKind::Auto => 'a',
            DependencyKind::Internal => 'i',
        };
        // In PostgreSQL the query of a view is a rule.
        let is_query =
            user == (CLASS, id, 0) && matches!(descriptor, SharedDescriptor::Table(table) if table.view.is_some());
        depends(rows, if is_query { (REWRITE, id, 0) } else { user }, used, kind);
    }
    match descriptor {
        SharedDescriptor::Table(table) => of_table(rows, table),
        SharedDescriptor::Type(known) => of_type(rows, known),
        SharedDescriptor::Publication(it) => {
            let address = |id| (super::publications::class_of(it, id), id, 0);
            descriptor.entries().into_iter().for_each(|entry| depends(rows, address(entry), address(id), 'a'));
        }
        _ => {}
    }
}

fn of_type(rows: &mut SystemRows<'_>, known: &UserType) {
    let own = (TYPE, known.id, 0);
    depends(rows, (TYPE, known.ty.array_oid(), 0), own, 'i');
    if let Some(class) = known.class_oid() {
        depends(rows, (CLASS, class, 0), own, 'i');
    }
    known.checks.iter().for_each(|check| depends(rows, (CONSTRAINT, check.id, 0), own, 'a'));
}

fn of_table(rows: &mut SystemRows<'_>, table: &Table) {
    let (row, array) = (system::row_type(table.id.0), system::row_array_type(table.id.0));
    depends(rows, (TYPE, array, 0), (TYPE, row, 0), 'i');
    depends(rows, (TYPE, row, 0), (CLASS, table.id.0, 0), 'i');
    if let Some(view) = &table.view {
        depends(rows, (REWRITE, table.id.0, 0), (CLASS, table.id.0, 0), 'i');
        // A dump must make a primary key before a view that groups by it.
        for source in view.query.sources().filter(|source| source.by_key) {
            if let Some(key) = rows
                .env
                .facts
                .catalog
                .table(TableId(source.relation))
                .and_then(|source| Some(source.primary_key()?.id.0))
            {
                depends(rows, (REWRITE, table.id.0, 0), (CONSTRAINT, key, 0), 'n');
            }
        }
    }
    for index in named_indexes(table).filter(|index| index.constraint) {
        depends(rows, (CLASS, index.id.0, 0), (CONSTRAINT, index.id.0, 0), 'i');
    }
    for trigger in &table.triggers {
        depends(rows, (super::routines::PG_TRIGGER, trigger.id, 0), (CLASS, table.id.0, 0), 'a');
    }
    for inherited in rows.env.facts.catalog.inherited_triggers(table) {
        let Some(switch) = inherited.switch else { continue };
        let own = (super::routines::PG_TRIGGER, switch.id, 0);
        depends(rows, own, (super::routines::PG_TRIGGER, inherited.above.0, 0), 'P');
        depends(rows, own, (CLASS, table.id.0, 0), 'S');
    }
    if !wants(rows, CONSTRAINT) {
        return;
    }
    for check in &table.checks {
        for column in check_columns(rows.env, table, check) {
            depends(rows, (CONSTRAINT, check.id, 0), (CLASS, table.id.0, number(column)), 'n');
            if check.expression.is_bare() {
                depends(rows, (CONSTRAINT, check.id, 0), (CLASS, table.id.0, number(column)), 'a');
            }
        }
    }
    for key in &table.foreign_keys {
        if let Some(index) = referenced_index(rows, key) {
            depends(rows, (CONSTRAINT, key.id, 0), (CLASS, index.id.0, 0), 'n');
        }
    }
}

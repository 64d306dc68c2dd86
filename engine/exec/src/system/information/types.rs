//! The views of `information_schema` about the parts of types, and about the places where types are used.

use super::super::classes::number;
use super::super::{Rows, schema_name, text, yes_no};
use super::columns::{collation, data_type, digits, lengths, numeric_facts, qualified};
use super::routines::specific_name;
use super::{catalog, privileges};
use quorate_planner::catalog::acl::ObjectClass;
use quorate_planner::catalog::{SchemaId, UserType};
use quorate_types::{Type, Value};

/// Fills the view if this file provides it. Returns whether it did.
pub fn fill(rows: &mut Rows<'_>) -> bool {
    match rows.name() {
        "attributes" => usable(rows).into_iter().for_each(|known| attributes(rows, known)),
        "domain_constraints" => usable(rows).into_iter().for_each(|known| domain_constraints(rows, known)),
        "domain_udt_usage" => domain_bases(rows),
        "column_domain_usage" | "column_udt_usage" => column_types(rows),
        "data_type_privileges" => descriptors(rows),
        _ => return false,
    }
    true
}

/// The types of users that the current role owns or may use.
fn usable<'a>(rows: &Rows<'a>) -> Vec<&'a UserType> {
    let facts = &rows.env.facts;
    let is_usable = |id| {
        facts.actor.owns(&facts.catalog, ObjectClass::Type, id)
            || !facts.actor.rights_on(&facts.catalog, ObjectClass::Type, id).is_none()
    };
    facts.catalog.user_types(facts.database_id).filter(|known| is_usable(known.id)).map(|known| &**known).collect()
}

/// Whether the current role owns a type. An array belongs to the owner of its elements, and built-in types to superusers.
fn owns(rows: &Rows<'_>, ty: &Type) -> bool {
    let (facts, ty) = (&rows.env.facts, if let Type::Array(element) = ty { element } else { ty });
    facts.actor.owns(&facts.catalog, ObjectClass::Type, ty.oid())
}

fn attributes(rows: &mut Rows<'_>, known: &UserType) {
    for ((name, ty), position) in known.attributes().unwrap_or_default().iter().zip(1..) {
        let [collation_catalog, collation_schema, collation_name] = collation(rows, ty);
        let (ty, base) = (ty.uncollated(), ty.base());
        let ([length, octets], [precision, radix, scale]) = (lengths(base), numeric_facts(base));
        let [database, schema, type_name] = qualified(rows, ty);
        rows.push([
            ("udt_catalog", catalog(rows)),
            ("udt_schema", text(schema_name(rows.env, known.schema))),
            ("udt_name", text(&known.name)),
            ("attribute_name", text(name)),
            ("ordinal_position", Value::Int4(position)),
            ("is_nullable", yes_no(rows.env.facts.catalog.user_type(ty.oid()).is_none_or(|it| !it.not_null))),
            ("data_type", data_type(ty)),
            ("character_maximum_length", length),
            ("character_octet_length", octets),
            ("collation_catalog", collation_catalog),
            ("collation_schema", collation_schema),
            ("collation_name", collation_name),
            ("numeric_precision", precision),
            ("numeric_precision_radix", radix),
            ("numeric_scale", scale),
            ("datetime_precision", digits(base)),
            ("attribute_udt_catalog", database),
            ("attribute_udt_schema", schema),
            ("attribute_udt_name", type_name),
            ("dtd_identifier", text(position.to_string())),
            ("is_derived_reference_attribute", yes_no(false)),
        ]);
    }
}

fn domain_constraints(rows: &mut Rows<'_>, domain: &UserType) {
    let schema = text(schema_name(rows.env, domain.schema));
    for check in &domain.checks {
        rows.push([
            ("constraint_catalog", catalog(rows)),
            ("constraint_schema", schema.clone()),
            ("constraint_name", text(&check.name)),
            ("domain_catalog", catalog(rows)),
            ("domain_schema", schema.clone()),
            ("domain_name", text(&domain.name)),
            ("is_deferrable", yes_no(false)),
            ("initially_deferred", yes_no(false)),
        ]);
    }
}

/// The domains over the types that the current role owns.
fn domain_bases(rows: &mut Rows<'_>) {
    let facts = &rows.env.facts;
    for domain in facts.catalog.user_types(facts.database_id) {
        let Some(base) = domain.domain_base().map(Type::uncollated).filter(|base| owns(rows, base)) else { continue };
        let [database, schema, name] = qualified(rows, base);
        rows.push([
            ("udt_catalog", database),
            ("udt_schema", schema),
            ("udt_name", name),
            ("domain_catalog", catalog(rows)),
            ("domain_schema", text(schema_name(rows.env, domain.schema))),
            ("domain_name", text(&domain.name)),
        ]);
    }
}

/// The columns of the domains, or of the types below any domain, that the current role owns.
fn column_types(rows: &mut Rows<'_>) {
    let (facts, of_domains) = (&rows.env.facts, rows.name() == "column_domain_usage");
    let tables = rows.asked.relations(rows.env).tables;
    for table in tables.iter().filter(|table| table.view.as_ref().is_none_or(|view| !view.materialized)) {
        for (_, column) in table.visible_columns() {
            let base = facts.catalog.user_type(column.ty.oid()).and_then(|known| known.domain_base());
            let ty = if of_domains { base.map(|_| &column.ty) } else { base.or(Some(&column.ty)) };
            let Some(ty) = ty.map(Type::uncollated).filter(|ty| owns(rows, ty)) else { continue };
            let place =
                [catalog(rows), text(schema_name(rows.env, table.schema)), text(&table.name), text(&column.name)];
            let row = [qualified(rows, ty).as_slice(), &place].concat();
            rows.push_whole(&row);
        }
    }
}

/// The descriptors of types that the other views show to the current role, each by its `dtd_identifier`.
fn descriptors(rows: &mut Rows<'_>) {
    let facts = &rows.env.facts;
    let add = |rows: &mut Rows<'_>, (schema, name): (SchemaId, &Value), kind: &str, id: usize| {
        rows.push_whole(&[
            catalog(rows),
            text(schema_name(rows.env, schema)),
            name.clone(),
            text(kind),
            text(id.to_string()),
        ]);
    };
    for known in usable(rows) {
        let object = (known.schema, &text(&known.name));
        (1..=known.attributes().map_or(0, <[_]>::len)).for_each(|id| add(rows, object, "USER-DEFINED TYPE", id));
        if known.domain_base().is_some() {
            add(rows, object, "DOMAIN", 1);
        }
    }
    for table in privileges::relations(rows, false).tables {
        for (_, column) in table
            .visible_columns()
            .filter(|(_, column)| super::columns::is_shown(rows, &table, column))
            .collect::<Vec<_>>()
        {
            add(rows, (table.schema, &text(&table.name)), "TABLE", number(column.id).unsigned_abs().into());
        }
    }
    for routine in facts.catalog.routines(facts.database_id) {
        if super::routines::is_shown(rows, routine) {
            let object = (routine.schema, &specific_name(routine));
            (usize::from(routine.is_procedure)..=routine.parameters.len())
                .for_each(|id| add(rows, object, "ROUTINE", id));
        }
    }
}

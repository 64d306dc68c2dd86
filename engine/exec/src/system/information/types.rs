//! The views of `information_schema` about the parts of types, and about the places where types are used.

use super::super::classes::attribute_number;
use super::super::{SystemRows, schema_name, text, yes_no};
use super::columns::{
    collation, data_type, datetime_precision, max_string_lengths, numeric_precision_and_scale, qualified_type_name,
};
use super::routines::specific_name;
use super::{catalog_name, privileges};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{SchemaId, UserType};
use quorate_types::{Type, Value};

/// Fills the view if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    match rows.name() {
        "attributes" => usable_user_types(rows).into_iter().for_each(|known| add_attribute_rows(rows, known)),
        "domain_constraints" => usable_user_types(rows).into_iter().for_each(|known| domain_constraints(rows, known)),
        "domain_udt_usage" => fill_domain_base_types(rows),
        "column_domain_usage" | "column_udt_usage" => fill_column_type_usage(rows),
        "data_type_privileges" => for_each_type_descriptor(rows, privilege_row),
        "element_types" => for_each_type_descriptor(rows, element_row),
        _ => return false,
    }
    true
}

/// The types of users that the current role owns or may use.
fn usable_user_types<'a>(rows: &SystemRows<'a>) -> Vec<&'a UserType> {
    let facts = &rows.env.facts;
    let is_usable = |id| {
        facts.actor.owns(&facts.catalog, ObjectClass::Type, id)
            || !facts.actor.rights_on(&facts.catalog, ObjectClass::Type, id).is_none()
    };
    facts.catalog.user_types(facts.database_id).filter(|known| is_usable(known.id)).map(|known| &**known).collect()
}

/// Whether the current role owns a type. An array belongs to the owner of its elements, and built-in types to superusers.
fn owns_type(rows: &SystemRows<'_>, ty: &Type) -> bool {
    let (facts, ty) = (&rows.env.facts, if let Type::Array(element) = ty { element } else { ty });
    facts.actor.owns(&facts.catalog, ObjectClass::Type, ty.oid())
}

fn add_attribute_rows(rows: &mut SystemRows<'_>, known: &UserType) {
    for ((name, ty), position) in known.attributes().unwrap_or_default().iter().zip(1..) {
        let [collation_catalog, collation_schema, collation_name] = collation(rows, ty);
        let (ty, base) = (ty.uncollated(), ty.base());
        let ([length, octets], [precision, radix, scale]) =
            (max_string_lengths(base), numeric_precision_and_scale(base));
        let [database, schema, type_name] = qualified_type_name(rows, ty);
        rows.push([
            ("udt_catalog", catalog_name(rows)),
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
            ("datetime_precision", datetime_precision(base)),
            ("attribute_udt_catalog", database),
            ("attribute_udt_schema", schema),
            ("attribute_udt_name", type_name),
            ("dtd_identifier", text(position.to_string())),
            ("is_derived_reference_attribute", yes_no(false)),
        ]);
    }
}

fn domain_constraints(rows: &mut SystemRows<'_>, domain: &UserType) {
    let schema = text(schema_name(rows.env, domain.schema));
    for check in &domain.checks {
        rows.push([
            ("constraint_catalog", catalog_name(rows)),
            ("constraint_schema", schema.clone()),
            ("constraint_name", text(&check.name)),
            ("domain_catalog", catalog_name(rows)),
            ("domain_schema", schema.clone()),
            ("domain_name", text(&domain.name)),
            ("is_deferrable", yes_no(false)),
            ("initially_deferred", yes_no(false)),
        ]);
    }
}

/// The domains over the types that the current role owns.
fn fill_domain_base_types(rows: &mut SystemRows<'_>) {
    let facts = &rows.env.facts;
    for domain in facts.catalog.user_types(facts.database_id) {
        let Some(base) = domain.domain_base().map(Type::uncollated).filter(|base| owns_type(rows, base)) else {
            continue;
        };
        let [database, schema, name] = qualified_type_name(rows, base);
        rows.push([
            ("udt_catalog", database),
            ("udt_schema", schema),
            ("udt_name", name),
            ("domain_catalog", catalog_name(rows)),
            ("domain_schema", text(schema_name(rows.env, domain.schema))),
            ("domain_name", text(&domain.name)),
        ]);
    }
}

/// The columns of the domains, or of the types below any domain, that the current role owns.
fn fill_column_type_usage(rows: &mut SystemRows<'_>) {
    let (facts, of_domains) = (&rows.env.facts, rows.name() == "column_domain_usage");
    let tables = rows.asked.relations(rows.env).tables;
    for table in tables.iter().filter(|table| table.view.as_ref().is_none_or(|view| !view.materialized)) {
        for (_, column) in table.visible_columns() {
            let base = facts.catalog.user_type(column.ty.oid()).and_then(|known| known.domain_base());
            let ty = if of_domains { base.map(|_| &column.ty) } else { base.or(Some(&column.ty)) };
            let Some(ty) = ty.map(Type::uncollated).filter(|ty| owns_type(rows, ty)) else { continue };
            let place =
                [catalog_name(rows), text(schema_name(rows.env, table.schema)), text(&table.name), text(&column.name)];
            let row = [qualified_type_name(rows, ty).as_slice(), &place].concat();
            rows.push_full_row(&row);
        }
    }
}

/// A place where a type is used.
struct TypeDescriptor<'a> {
    schema: SchemaId,
    object: &'a Value,
    kind: &'static str,
    /// The `dtd_identifier`, which numbers the descriptors of one object.
    id: usize,
    /// `None` for a pseudo-type.
    ty: Option<&'a Type>,
}

/// Calls `add` for each descriptor that the other views show to the current role.
fn for_each_type_descriptor(rows: &mut SystemRows<'_>, add: fn(&mut SystemRows<'_>, &TypeDescriptor<'_>)) {
    let facts = &rows.env.facts;
    for known in usable_user_types(rows) {
        let (schema, object) = (known.schema, &text(&known.name));
        for ((_, ty), id) in known.attributes().unwrap_or_default().iter().zip(1..) {
            add(rows, &TypeDescriptor { schema, object, kind: "USER-DEFINED TYPE", id, ty: Some(ty) });
        }
        if let Some(base) = known.domain_base() {
            add(rows, &TypeDescriptor { schema, object, kind: "DOMAIN", id: 1, ty: Some(base) });
        }
    }
    for table in privileges::visible_relations(rows, false).tables {
        let (schema, object) = (table.schema, &text(&table.name));
        for (_, column) in table.visible_columns() {
            if super::columns::is_visible_to_role(rows, &table, column) {
                let id = attribute_number(column.id).unsigned_abs().into();
                add(rows, &TypeDescriptor { schema, object, kind: "TABLE", id, ty: Some(&column.ty) });
            }
        }
    }
    for routine in facts.catalog.routines(facts.database_id) {
        if super::routines::is_visible_to_role(rows, routine) {
            let (schema, object) = (routine.schema, &specific_name(routine));
            let types = std::iter::once(routine.result).chain(routine.parameters.iter().map(|parameter| parameter.ty));
            for (id, oid) in types.enumerate().skip(usize::from(routine.is_procedure)) {
                let ty = facts.catalog.type_by_oid(oid, -1);
                add(rows, &TypeDescriptor { schema, object, kind: "ROUTINE", id, ty: ty.as_ref() });
            }
        }
    }
}

fn privilege_row(rows: &mut SystemRows<'_>, own: &TypeDescriptor<'_>) {
    let schema = text(schema_name(rows.env, own.schema));
    rows.push_full_row(&[catalog_name(rows), schema, own.object.clone(), text(own.kind), text(own.id.to_string())]);
}

/// The elements of an array. Those of a domain over an array are listed only for the domain itself.
fn element_row(rows: &mut SystemRows<'_>, own: &TypeDescriptor<'_>) {
    let view = &rows.env.facts.catalog;
    let is_domain = |ty: &Type| view.user_type(ty.oid()).is_some_and(|known| known.domain_base().is_some());
    let Some(element) = own.ty.filter(|ty| !is_domain(ty)).and_then(Type::element) else { return };
    let [database, schema, name] = qualified_type_name(rows, element);
    rows.push([
        ("object_catalog", catalog_name(rows)),
        ("object_schema", text(schema_name(rows.env, own.schema))),
        ("object_name", own.object.clone()),
        ("object_type", text(own.kind)),
        ("collection_type_identifier", text(own.id.to_string())),
        ("data_type", data_type(element)),
        ("udt_catalog", database),
        ("udt_schema", schema),
        ("udt_name", name),
        ("dtd_identifier", text(format!("a{}", own.id))),
    ]);
}

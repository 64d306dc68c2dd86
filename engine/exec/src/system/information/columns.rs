//! `information_schema.columns`.

use super::super::classes::attribute_number;
use super::super::{SystemRows, schema_name, text, user_views, yes_no};
use super::catalog_name;
use super::privileges::visible_relations;
use crate::function::default_text;
use quorate_function::hosted::TypeAttribute;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{Column, IdentityColumn, Table, system};
use quorate_types::{Collation, Type, Value};

/// Fills the view if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    if rows.name() != "columns" {
        return false;
    }
    let relations = visible_relations(rows, false);
    for table in &relations.system {
        let schema = system::schema_name(table.schema).unwrap_or_default();
        for ((name, ty), ordinal) in table.columns.iter().zip(1..) {
            let own = InformationColumn { schema, table: table.name, name, ty, ordinal };
            column_row(rows, &own, None, false);
        }
    }
    for table in &relations.tables {
        let updatable = rows
            .reads_column("is_updatable")
            .then(|| user_views::writable_columns(rows.env, table))
            .flatten()
            .unwrap_or_default();
        for (place, column) in table.visible_columns() {
            if !is_visible_to_role(rows, table, column) {
                continue;
            }
            let (schema, ordinal) = (schema_name(rows.env, table.schema), attribute_number(column.id));
            let own = InformationColumn { schema, table: &table.name, name: &column.name, ty: &column.ty, ordinal };
            column_row(rows, &own, Some((table, column)), updatable.get(place) == Some(&true));
        }
    }
    true
}

/// Whether the current role owns the table, or has a right on the column.
pub fn is_visible_to_role(rows: &SystemRows<'_>, table: &Table, column: &Column) -> bool {
    let (actor, view, id) = (&rows.env.facts.actor, &rows.env.facts.catalog, table.id.0);
    actor.owns(view, ObjectClass::Table, id)
        || !actor
            .rights_on(view, ObjectClass::Table, id)
            .intersect_with(ObjectClass::Column.grant_all_rights())
            .is_none()
        || !actor.rights_on_column(view, id, column.id).is_none()
}

struct InformationColumn<'a> {
    schema: &'a str,
    table: &'a str,
    name: &'a str,
    ty: &'a Type,
    ordinal: i16,
}

/// Precision, radix and scale of a number.
pub fn numeric_precision_and_scale(ty: &Type) -> [Value; 3] {
    let bits =
        |bits: i32, scale: Option<i32>| [Value::Int4(bits), Value::Int4(2), scale.map_or(Value::Null, Value::Int4)];
    match ty {
        Type::Int2 => bits(16, Some(0)),
        Type::Int4 => bits(32, Some(0)),
        Type::Int8 => bits(64, Some(0)),
        Type::Float4 => bits(24, None),
        Type::Float8 => bits(53, None),
        Type::Numeric(Some((precision, scale))) => {
            [Value::Int4(i32::from(*precision)), Value::Int4(10), Value::Int4(i32::from(*scale))]
        }
        Type::Numeric(None) => [Value::Null, Value::Int4(10), Value::Null],
        _ => [Value::Null, Value::Null, Value::Null],
    }
}

/// The functions of `information_schema` that give one of these facts for a type with its modifier.
pub fn type_attribute_value(fact: TypeAttribute, ty: &Type) -> Value {
    let ([length, octets], [precision, radix, scale]) = (max_string_lengths(ty), numeric_precision_and_scale(ty));
    match fact {
        TypeAttribute::Length => length,
        TypeAttribute::Octets => octets,
        TypeAttribute::Precision => precision,
        TypeAttribute::Radix => radix,
        TypeAttribute::Scale => scale,
        TypeAttribute::SecondDigits => datetime_precision(ty),
    }
}

/// Most characters and most bytes of a string.
pub fn max_string_lengths(ty: &Type) -> [Value; 2] {
    match ty {
        Type::Varchar(Some(length)) | Type::Char(Some(length)) => {
            [Value::Int4(*length as i32), Value::Int4((*length * 4) as i32)]
        }
        Type::Text | Type::Varchar(None) | Type::Char(None) => [Value::Null, Value::Int4(1_073_741_824)],
        _ if ty.category_letter() == 'V' && ty.typmod() > 0 => [Value::Int4(ty.typmod()), Value::Null],
        _ => [Value::Null, Value::Null],
    }
}

/// Digits after the second: the modifier of these types in its lowest bits.
pub fn datetime_precision(ty: &Type) -> Value {
    match ty {
        Type::Named(_) if ty.category_letter() == 'D' => datetime_precision(&Type::TIME.with_typmod(ty.typmod())),
        Type::Date => Value::Int4(0),
        Type::Time(_) | Type::Timestamp(_) | Type::Timestamptz(_) | Type::Interval(_) => {
            let digits = ty.typmod() & 0xffff;
            Value::Int4(if (0..=6).contains(&digits) { digits } else { 6 })
        }
        _ => Value::Null,
    }
}

/// Database, schema and name of a collation that is not the default one.
pub fn collation(rows: &SystemRows<'_>, ty: &Type) -> [Value; 3] {
    let own = system::type_storage_info(ty).collation;
    let found = rows.env.facts.catalog.collation_name(own).filter(|_| own != Collation::DEFAULT.oid());
    found
        .map(|(schema, name)| [catalog_name(rows), text(schema_name(rows.env, schema)), text(name)])
        .unwrap_or_default()
}

pub fn data_type(ty: &Type) -> Value {
    match ty {
        Type::Array(_) => text("ARRAY"),
        ty if Type::from_oid(ty.oid(), -1).is_none() || ty.extension().is_some() => text("USER-DEFINED"),
        ty => text(ty.sql_name()),
    }
}

/// Database, schema and name of a type.
pub fn qualified_type_name(rows: &SystemRows<'_>, ty: &Type) -> [Value; 3] {
    let facts = &rows.env.facts;
    let extension = ty.extension().and_then(|name| facts.catalog.extension(facts.database_id, name));
    let schema = extension.map_or_else(|| facts.catalog.schema_of_type(ty), |extension| extension.schema);
    [catalog_name(rows), text(schema_name(rows.env, schema)), text(ty.internal_name())]
}

/// `information_schema.domains` and `user_defined_types`, which lists the composite types.
pub fn fill_user_types(rows: &mut SystemRows<'_>) {
    let facts = &rows.env.facts;
    let is_usable = |id| !facts.actor.rights_on(&facts.catalog, ObjectClass::Type, id).is_none();
    for known in facts.catalog.user_types(facts.database_id).filter(|it| is_usable(it.id)) {
        let [database, schema, name] = qualified_type_name(rows, &known.ty);
        match (rows.name(), known.domain_base()) {
            ("domains", Some(base)) => {
                let ([length, octets], [precision, radix, scale]) =
                    (max_string_lengths(base), numeric_precision_and_scale(base));
                let [udt_catalog, udt_schema, udt_name] = qualified_type_name(rows, base);
                rows.push([
                    ("domain_catalog", database),
                    ("domain_schema", schema),
                    ("domain_name", name),
                    ("data_type", data_type(base)),
                    ("character_maximum_length", length),
                    ("character_octet_length", octets),
                    ("numeric_precision", precision),
                    ("numeric_precision_radix", radix),
                    ("numeric_scale", scale),
                    ("datetime_precision", datetime_precision(base)),
                    ("domain_default", super::super::user_types::domain_default(rows.env, known).into()),
                    ("udt_catalog", udt_catalog),
                    ("udt_schema", udt_schema),
                    ("udt_name", udt_name),
                    ("dtd_identifier", text("1")),
                ]);
            }
            ("user_defined_types", _) if known.attributes().is_some() => rows.push([
                ("user_defined_type_catalog", database),
                ("user_defined_type_schema", schema),
                ("user_defined_type_name", name),
                ("user_defined_type_category", text("STRUCTURED")),
                ("is_instantiable", yes_no(true)),
            ]),
            _ => {}
        }
    }
}

fn column_row(
    rows: &mut SystemRows<'_>,
    own: &InformationColumn<'_>,
    column: Option<(&Table, &Column)>,
    is_updatable: bool,
) {
    let domain = rows.env.facts.catalog.user_type(own.ty.oid()).filter(|it| it.domain_base().is_some());
    let [domain_catalog, domain_schema, domain_name] =
        domain.map(|it| qualified_type_name(rows, &it.ty)).unwrap_or_default();
    let [collation_catalog, collation_schema, collation_name] = collation(rows, own.ty);
    let own = &InformationColumn { ty: domain.and_then(|it| it.domain_base()).unwrap_or(own.ty).uncollated(), ..*own };
    let [udt_catalog, udt_schema, udt_name] = qualified_type_name(rows, own.ty);
    let [length, octets] = max_string_lengths(own.ty);
    let [precision, radix, scale] = numeric_precision_and_scale(own.ty);
    let identity = column.and_then(|(_, column)| column.identity);
    let generation = identity.map_or(Value::Null, |identity| {
        text(match identity {
            IdentityColumn::Always => "ALWAYS",
            IdentityColumn::ByDefault => "BY DEFAULT",
        })
    });
    let owner = column.filter(|_| identity.is_some()).map(|(table, column)| (table.id, column.id));
    let sequence = owner.and_then(|owner| rows.env.facts.catalog.sequence_of(owner));
    let option = |value: Option<i64>| value.map_or(Value::Null, |value| text(value.to_string()));
    let options = sequence.map(|sequence| &sequence.options);
    let facts = &rows.env.facts;
    let column_shown = column.filter(|(table, _)| facts.actor.owns(&facts.catalog, ObjectClass::Table, table.id.0));
    let expression = |generated: bool| {
        let column = column_shown.filter(|(_, column)| column.generated == generated);
        column.and_then(|(table, column)| default_text(rows.env, table, column)).map_or(Value::Null, text)
    };
    let default = rows.if_wanted("column_default", || expression(false));
    let generated = rows.if_wanted("generation_expression", || expression(true));
    let ordinal = i32::from(own.ordinal);
    rows.push([
        ("table_catalog", catalog_name(rows)),
        ("table_schema", text(own.schema)),
        ("table_name", text(own.table)),
        ("column_name", text(own.name)),
        ("ordinal_position", Value::Int4(ordinal)),
        ("column_default", default),
        (
            "is_nullable",
            yes_no(column.is_none_or(|(_, column)| column.nullable) && domain.is_none_or(|it| !it.not_null)),
        ),
        ("data_type", data_type(own.ty)),
        ("character_maximum_length", length),
        ("character_octet_length", octets),
        ("numeric_precision", precision),
        ("numeric_precision_radix", radix),
        ("numeric_scale", scale),
        ("datetime_precision", datetime_precision(own.ty)),
        ("collation_catalog", collation_catalog),
        ("collation_schema", collation_schema),
        ("collation_name", collation_name),
        ("domain_catalog", domain_catalog),
        ("domain_schema", domain_schema),
        ("domain_name", domain_name),
        ("udt_catalog", udt_catalog),
        ("udt_schema", udt_schema),
        ("udt_name", udt_name),
        ("dtd_identifier", text(ordinal.to_string())),
        ("is_self_referencing", yes_no(false)),
        ("is_identity", yes_no(identity.is_some())),
        ("identity_generation", generation),
        ("identity_start", option(options.map(|options| options.start))),
        ("identity_increment", option(options.map(|options| options.increment))),
        ("identity_maximum", option(options.map(|options| options.max))),
        ("identity_minimum", option(options.map(|options| options.min))),
        ("identity_cycle", yes_no(options.is_some_and(|options| options.cycle))),
        ("is_generated", text(if column.is_some_and(|(_, column)| column.generated) { "ALWAYS" } else { "NEVER" })),
        ("generation_expression", generated),
        ("is_updatable", yes_no(is_updatable)),
    ]);
}

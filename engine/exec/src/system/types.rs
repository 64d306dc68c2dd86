//! `pg_type`: the row types of tables, and arrays over them. Built-in types are facts.

use super::{SystemRows, char_value, oid, rights, text};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{Relation, SchemaId, system};
use quorate_types::{Type, Value};
use std::collections::BTreeSet;

/// A relation with a row type, or a type that a user made.
pub struct TypeSource<'a> {
    pub id: u32,
    pub class: ObjectClass,
    pub name: &'a str,
    pub schema: SchemaId,
}

/// Adds the rows of types that tables bring with them.
pub fn fill(rows: &mut SystemRows<'_>) {
    // By name, `_seat` is the array over the rows of the table `seat`.
    if let Some(oids) = rows.asked.values_of("oid") {
        let catalog = &rows.env.facts.catalog;
        let oids = oids.iter().filter_map(|oid| if let Value::Oid(oid) = oid { Some(*oid) } else { None });
        // A row type and its array lead to the same relation.
        let ids: BTreeSet<u32> = oids.filter_map(|oid| Some(system::relation_of_type(oid)?.0)).collect();
        let relations: Vec<Relation> = ids.into_iter().filter_map(|id| catalog.relation(id)).collect();
        for relation in relations {
            let is_table = matches!(relation, Relation::Table(_) | Relation::Virtual(_));
            if is_table {
                let (id, schema) = (relation.oid(), relation.schema());
                add_type_rows(rows, &TypeSource { class: ObjectClass::Table, id, name: relation.name(), schema });
            }
        }
        return;
    }
    let relations = rows.asked.relations(rows.env);
    for table in relations.system {
        add_type_rows(
            rows,
            &TypeSource { class: ObjectClass::Table, id: table.oid, name: table.name, schema: table.schema },
        );
    }
    for table in relations.tables {
        add_type_rows(
            rows,
            &TypeSource { class: ObjectClass::Table, id: table.id.0, name: &table.name, schema: table.schema },
        );
    }
}

fn add_type_rows(rows: &mut SystemRows<'_>, owner: &TypeSource<'_>) {
    let asked = |name: &str| name == owner.name || name.strip_prefix('_') == Some(owner.name);
    if rows.asked.values_of("typname").is_some_and(|names| !names.iter().filter_map(Value::as_str).any(asked)) {
        return;
    }
    let (row, array) = (system::row_type(owner.id), system::row_array_type(owner.id));
    let name = owner.name.to_owned();
    let plain = PgTypeRow { kind: 'c', category: 'C', functions: "record", ..PgTypeRow::default() };
    push(rows, owner, PgTypeRow { id: row, name, relation: owner.id, array, ..plain });
    push_array(rows, owner, row, 0);
}

/// Adds the array over a type of this owner.
pub fn push_array(rows: &mut SystemRows<'_>, owner: &TypeSource<'_>, element: u32, collation: u32) {
    let (id, name, plain) = (system::row_array_type(owner.id), format!("_{}", owner.name), PgTypeRow::default());
    let form = system::TypeStorageInfo { collation, ..plain.form };
    push(rows, owner, PgTypeRow { id, name, kind: 'b', category: 'A', element, functions: "array", form, ..plain });
}

/// The columns of `pg_type` in which the types that are not built in differ. An OID of 0 means none.
pub struct PgTypeRow<'a> {
    pub id: u32,
    pub name: String,
    pub kind: char,
    pub category: char,
    pub relation: u32,
    pub element: u32,
    pub array: u32,
    /// Prefix of the names of its input and output functions.
    pub functions: &'static str,
    /// Set for the type of an extension, which has such functions of its own.
    pub of_extension: Option<&'a Type>,
    pub form: system::TypeStorageInfo,
    /// The type right below a domain.
    pub base: Option<&'a Type>,
    pub not_null: bool,
    pub default: Value,
    pub acl: Value,
}

impl Default for PgTypeRow<'_> {
    fn default() -> Self {
        PgTypeRow {
            id: 0,
            name: String::new(),
            kind: ' ',
            category: ' ',
            relation: 0,
            element: 0,
            array: 0,
            functions: "",
            of_extension: None,
            form: system::type_storage_info(&Type::Record),
            base: None,
            not_null: false,
            default: Value::Null,
            acl: Value::Null,
        }
    }
}

/// Adds one row.
pub fn push(rows: &mut SystemRows<'_>, owner: &TypeSource<'_>, derived: PgTypeRow<'_>) {
    let PgTypeRow {
        id,
        name,
        kind,
        category,
        relation,
        element,
        array,
        functions,
        of_extension,
        form,
        base,
        not_null,
        default,
        acl,
    } = derived;
    let function = |name: &str| oid(system::functions_named(name).first().copied().unwrap_or(0));
    let of = |suffix: &str| match of_extension {
        Some(ty) => oid(system::io_function(ty, suffix).unwrap_or(0)),
        None => function(&format!("{functions}_{suffix}")),
    };
    // A domain is written as its base type is.
    let output = |column, suffix| {
        let base = base.map(Type::base);
        let fixed = base.and_then(|base| system::fixed_value("pg_type", base.oid(), column)).cloned();
        fixed.or_else(|| system::io_function(base?, suffix).map(oid)).unwrap_or_else(|| of(suffix))
    };
    let (analyze, subscript) = if element == 0 { (oid(0), "") } else { (of("typanalyze"), "array_subscript_handler") };
    rows.push([
        ("oid", oid(id)),
        ("typname", text(name)),
        ("typnamespace", oid(owner.schema.0)),
        ("typowner", oid(rights::owner(rows, owner.class, owner.id).0)),
        ("typlen", Value::Int2(form.length)),
        ("typbyval", Value::Bool(form.by_value)),
        ("typtype", char_value(kind)),
        ("typcategory", char_value(category)),
        ("typispreferred", Value::Bool(false)),
        ("typisdefined", Value::Bool(true)),
        ("typdelim", char_value(',')),
        ("typrelid", oid(relation)),
        ("typsubscript", function(subscript)),
        ("typelem", oid(element)),
        ("typarray", oid(array)),
        ("typinput", of("in")),
        ("typoutput", output("typoutput", "out")),
        ("typreceive", of("recv")),
        ("typsend", output("typsend", "send")),
        ("typmodin", oid(0)),
        ("typmodout", oid(0)),
        ("typanalyze", analyze),
        ("typalign", char_value(form.alignment)),
        ("typstorage", char_value(form.storage)),
        ("typnotnull", Value::Bool(not_null)),
        ("typbasetype", oid(base.map_or(0, Type::oid))),
        ("typtypmod", Value::Int4(base.map_or(-1, Type::typmod))),
        ("typndims", Value::Int4(matches!(base, Some(Type::Array(_))).into())),
        ("typcollation", oid(form.collation)),
        ("typdefaultbin", default.clone()),
        ("typdefault", default),
        ("typacl", acl),
    ]);
}

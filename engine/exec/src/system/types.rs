//! `pg_type`: the row types of tables, and arrays over them. Built-in types are facts.

use super::{Rows, letter, oid, rights, text};
use quorate_planner::catalog::acl::ObjectClass;
use quorate_planner::catalog::{Relation, SchemaId, system};
use quorate_types::Value;

/// A relation with a row type.
struct Owner<'a> {
    id: u32,
    name: &'a str,
    schema: SchemaId,
}

/// Adds the rows of types that tables bring with them.
pub fn fill(rows: &mut Rows<'_>) {
    // By name, `_seat` is the array over the rows of the table `seat`.
    if let Some(oids) = rows.asked.values_of("oid") {
        let catalog = &rows.env.facts.catalog;
        let oids = oids.iter().filter_map(|oid| if let Value::Oid(oid) = oid { Some(*oid) } else { None });
        let relations: Vec<Relation> =
            oids.filter_map(|oid| catalog.relation(system::relation_of_type(oid)?.0)).collect();
        for relation in relations {
            let is_table = matches!(relation, Relation::Table(_) | Relation::Virtual(_));
            if is_table {
                let (id, schema) = (relation.oid(), relation.schema());
                types_of(rows, &Owner { id, name: relation.name(), schema });
            }
        }
        return;
    }
    let relations = rows.asked.relations(rows.env);
    for table in relations.system {
        types_of(rows, &Owner { id: table.oid, name: table.name, schema: table.schema });
    }
    for table in relations.tables {
        types_of(rows, &Owner { id: table.id.0, name: &table.name, schema: table.schema });
    }
}

fn types_of(rows: &mut Rows<'_>, owner: &Owner<'_>) {
    let asked = |name: &str| name == owner.name || name.strip_prefix('_') == Some(owner.name);
    if rows.asked.values_of("typname").is_some_and(|names| !names.iter().filter_map(Value::as_str).any(asked)) {
        return;
    }
    let (row, array) = (system::row_type(owner.id), system::row_array_type(owner.id));
    push(
        rows,
        owner,
        Derived {
            id: row,
            name: owner.name.to_owned(),
            kind: 'c',
            category: 'C',
            relation: owner.id,
            element: 0,
            array,
            functions: "record",
            subscript: "",
        },
    );
    push(
        rows,
        owner,
        Derived {
            id: array,
            name: format!("_{}", owner.name),
            kind: 'b',
            category: 'A',
            relation: 0,
            element: row,
            array: 0,
            functions: "array",
            subscript: "array_subscript_handler",
        },
    );
}

/// The columns of `pg_type` in which a row type and its array type differ. An OID of 0 means none.
struct Derived {
    id: u32,
    name: String,
    kind: char,
    category: char,
    relation: u32,
    element: u32,
    array: u32,
    /// Prefix of the names of its input and output functions.
    functions: &'static str,
    subscript: &'static str,
}

fn push(rows: &mut Rows<'_>, owner: &Owner<'_>, derived: Derived) {
    let Derived { id, name, kind, category, relation, element, array, functions, subscript } = derived;
    let function = |name: &str| oid(system::functions_named(name).first().copied().unwrap_or(0));
    let of = |suffix: &str| function(&format!("{functions}_{suffix}"));
    let analyze = if element == 0 { oid(0) } else { of("typanalyze") };
    rows.push([
        ("oid", oid(id)),
        ("typname", text(name)),
        ("typnamespace", oid(owner.schema.0)),
        ("typowner", oid(rights::owner(rows, ObjectClass::Table, owner.id).0)),
        ("typlen", Value::Int2(-1)),
        ("typbyval", Value::Bool(false)),
        ("typtype", letter(kind)),
        ("typcategory", letter(category)),
        ("typispreferred", Value::Bool(false)),
        ("typisdefined", Value::Bool(true)),
        ("typdelim", letter(',')),
        ("typrelid", oid(relation)),
        ("typsubscript", function(subscript)),
        ("typelem", oid(element)),
        ("typarray", oid(array)),
        ("typinput", of("in")),
        ("typoutput", of("out")),
        ("typreceive", of("recv")),
        ("typsend", of("send")),
        ("typmodin", oid(0)),
        ("typmodout", oid(0)),
        ("typanalyze", analyze),
        ("typalign", letter('d')),
        ("typstorage", letter('x')),
        ("typnotnull", Value::Bool(false)),
        ("typbasetype", oid(0)),
        ("typtypmod", Value::Int4(-1)),
        ("typndims", Value::Int4(0)),
        ("typcollation", oid(0)),
    ]);
}

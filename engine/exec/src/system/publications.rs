//! `pg_publication`, `pg_publication_rel`, `pg_publication_namespace` and `pg_publication_tables`.

use super::{SystemRows, oid, rights, schema_name, text};
use crate::function::publication::{column_numbers, stored_row_filter};
use crate::function::stored_sql_text;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::publication::{Publication, PublishedOperation, PublishedTableRef};
use quorate_sort::IndirectSort;
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// The OID of `pg_publication`.
pub const PG_PUBLICATION: u32 = 6_104;
const PG_PUBLICATION_REL: u32 = 6_106;
const PG_PUBLICATION_NAMESPACE: u32 = 6_237;

/// The OID of the table that has a publication, or one of its entries.
pub fn catalog_oid_of(publication: &Publication, id: u32) -> u32 {
    if id == publication.id {
        PG_PUBLICATION
    } else if publication.schemas.iter().any(|entry| entry.id == id) {
        PG_PUBLICATION_NAMESPACE
    } else {
        PG_PUBLICATION_REL
    }
}

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let push = match rows.name() {
        "pg_publication" => publication_row,
        "pg_publication_rel" => table_entries,
        "pg_publication_namespace" => schema_entries,
        "pg_publication_tables" => add_published_table_rows,
        _ => return false,
    };
    let facts = &rows.env.facts;
    let mut publications = Vec::from_iter(facts.catalog.publications(facts.database_id));
    publications.indirect_sort_by_key(|publication| publication.id);
    publications.into_iter().for_each(|publication| push(rows, publication));
    true
}

fn publication_row(rows: &mut SystemRows<'_>, publication: &Publication) {
    let sends = |operation| Value::Bool(publication.operations.contains(&operation));
    let owner = rights::owner(rows, ObjectClass::Publication, publication.id);
    rows.push([
        ("oid", oid(publication.id)),
        ("pubname", text(&publication.name)),
        ("pubowner", oid(owner.0)),
        ("puballtables", Value::Bool(publication.all_tables)),
        ("pubinsert", sends(PublishedOperation::Insert)),
        ("pubupdate", sends(PublishedOperation::Update)),
        ("pubdelete", sends(PublishedOperation::Delete)),
        ("pubtruncate", sends(PublishedOperation::Truncate)),
        ("pubviaroot", Value::Bool(publication.via_root)),
    ]);
}

fn table_entries(rows: &mut SystemRows<'_>, publication: &Publication) {
    let env = rows.env;
    for entry in &publication.tables {
        let Some(table) = env.facts.catalog.table(entry.table) else { continue };
        let filter = rows.if_wanted("prqual", || stored_row_filter(env, table, entry));
        rows.push([
            ("oid", oid(entry.id)),
            ("prpubid", oid(publication.id)),
            ("prrelid", oid(table.id.0)),
            ("prqual", filter),
            ("prattrs", column_numbers(entry)),
        ]);
    }
}

fn schema_entries(rows: &mut SystemRows<'_>, publication: &Publication) {
    for entry in &publication.schemas {
        rows.push([("oid", oid(entry.id)), ("pnpubid", oid(publication.id)), ("pnnspid", oid(entry.schema.0))]);
    }
}

fn add_published_table_rows(rows: &mut SystemRows<'_>, publication: &Publication) {
    let env = rows.env;
    for PublishedTableRef { table, entry } in env.facts.catalog.published_tables(publication) {
        // PostgreSQL 15 shows generated columns here, although it does not send them.
        let listed = entry.map(|entry| &entry.columns).filter(|columns| !columns.is_empty());
        let columns = table.visible_columns().filter(|(_, it)| listed.is_none_or(|listed| listed.contains(&it.id)));
        let names: Vec<Value> = columns.map(|(_, column)| text(&column.name)).collect();
        let filter = entry.and_then(|entry| entry.filter.as_ref()).filter(|_| rows.reads_column("rowfilter"));
        rows.push([
            ("pubname", text(&publication.name)),
            ("schemaname", text(schema_name(env, table.schema))),
            ("tablename", text(&table.name)),
            (
                "attnames",
                if names.is_empty() { Value::Null } else { Value::Array(Arc::new(Array::new(Type::Name, names))) },
            ),
            ("rowfilter", filter.map_or(Value::Null, |filter| text(stored_sql_text(env, table, filter, false)))),
        ]);
    }
}

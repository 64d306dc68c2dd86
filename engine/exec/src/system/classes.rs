//! `pg_class`, `pg_attribute` and `pg_attrdef`: relations, their columns, and defaults.

use super::{HEAP_AM, SystemRows, char_value, int2, named_indexes, oid, rights, statistics, text, user_views};
use crate::function::{acl_value, adbin_default, partition};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::table::row_stamp::{XMIN_ATTNUM, XMIN_COLUMN_ID, XMIN_NAME};
use quorate_planner::catalog::{
    CatalogView, Column, ColumnId, FIRST_USER_OID, IdentityColumn, IndexMethod, Persistence, Relation, SchemaId, Table,
    View, system,
};
use quorate_types::{Type, Value};

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    match rows.name() {
        "pg_class" => fill_pg_class(rows),
        "pg_attribute" => fill_pg_attribute(rows),
        "pg_attrdef" => fill_pg_attrdef(rows),
        _ => return false,
    }
    true
}

#[derive(Clone, Copy)]
struct PgClassRow<'a> {
    id: u32,
    name: &'a str,
    schema: SchemaId,
    kind: char,
    columns: usize,
    checks: usize,
    has_index: bool,
    has_triggers: bool,
    view: Option<&'a View>,
    method: IndexMethod,
}

/// `relpersistence`: an index or sequence has that of its table.
fn persistence(catalog: &CatalogView, class: PgClassRow<'_>) -> char {
    let table = match catalog.relation(class.id) {
        _ if catalog.is_temporary(class.schema) => return 't',
        Some(Relation::Table(table) | Relation::Index(table, _)) => Some(table),
        Some(Relation::Sequence(sequence)) => sequence.owned_by.and_then(|(table, _)| catalog.table(table).cloned()),
        _ => None,
    };
    if table.is_some_and(|table| table.persistence == Persistence::Unlogged) { 'u' } else { 'p' }
}

/// `reloptions`
fn options(catalog: &CatalogView, id: u32) -> Value {
    let relation = catalog.relation(id);
    if let Some(Relation::Table(table)) = &relation
        && table.has_xmin_stamps()
    {
        return user_views::options(&[&table.options[..], &[(XMIN_NAME.to_owned(), "on".to_owned())]].concat());
    }
    let options = match &relation {
        Some(Relation::Table(table)) => {
            Some(table.non_materialized_view().map_or(&table.options, |view| &view.options))
        }
        Some(Relation::Index(table, id)) => table.index(*id).map(|index| &index.options),
        _ => None,
    };
    options.map_or(Value::Null, |options| user_views::options(options))
}

fn add_class_row(rows: &mut SystemRows<'_>, class: PgClassRow<'_>) {
    let composite = rows.env.facts.catalog.composite_of_class(class.id).map(|it| it.id);
    let class = if composite.is_some() { PgClassRow { kind: 'c', ..class } } else { class };
    let method = match class.kind {
        'r' | 'm' => HEAP_AM,
        'i' => class.method.oid(),
        _ => 0,
    };
    // PostgreSQL gives an index and a sequence their first page at once, and has counted no rows of a new table.
    let (pages, tuples) = match class.kind {
        'i' => (1, 0.0),
        'S' => (1, 1.0),
        'v' if class.view.is_none() => (0, 0.0),
        _ => (0, -1.0),
    };
    let has_size = class.id >= FIRST_USER_OID && (rows.reads_column("reltuples") || rows.reads_column("relpages"));
    let (pages, tuples) =
        has_size.then(|| statistics::pages_and_tuples(rows.env, class.id)).flatten().unwrap_or((pages, tuples));
    let row_type = if matches!(class.kind, 'r' | 'v' | 'm') { system::row_type(class.id) } else { 0 };
    let object = if class.kind == 'S' { ObjectClass::Sequence } else { ObjectClass::Table };
    let view = &rows.env.facts.catalog;
    let table = view.table(quorate_planner::catalog::TableId(class.id));
    let partitions = partition::children(view, class.id);
    let (kind, method) = match (class.kind, &partitions) {
        ('i', Some(_)) => ('I', method),
        (_, Some(_)) => ('p', 0),
        (kind, None) => (kind, method),
    };
    let bound =
        table.filter(|_| rows.reads_column("relpartbound")).and_then(|it| partition::bound_text(rows.env, it).ok()?);
    // The initial rights of every database are not shown, since dumps would repeat them.
    let acl = view.ownership(object, class.id).and_then(|known| known.acl.as_ref());
    let access = acl.map_or(Value::Null, |acl| acl_value(view, acl));
    let owner = rights::owner(rows, composite.map_or(object, |_| ObjectClass::Type), composite.unwrap_or(class.id));
    let identity = match table {
        _ if !matches!(class.kind, 'r' | 'm') => 'n',
        Some(table) if rows.reads_column("relreplident") => view.replica_identity(table).letter(),
        _ => 'd',
    };
    let has_rows = matches!(kind, 'r' | 'm');
    let options = if rows.reads_column("reloptions") { options(view, class.id) } else { Value::Null };
    rows.push([
        ("oid", oid(class.id)),
        ("relname", text(class.name)),
        ("relnamespace", oid(class.schema.0)),
        ("reltype", oid(composite.unwrap_or(row_type))),
        ("reloftype", oid(0)),
        ("relowner", oid(owner.0)),
        ("relam", oid(method)),
        ("relfilenode", oid(if class.kind == 'v' { 0 } else { class.id })),
        ("reltablespace", oid(0)),
        ("relpages", Value::Int4(pages)),
        ("reltuples", Value::Float4(tuples)),
        ("relallvisible", Value::Int4(0)),
        ("reltoastrelid", oid(0)),
        ("relhasindex", Value::Bool(class.has_index)),
        ("relisshared", Value::Bool(false)),
        ("relpersistence", char_value(persistence(view, class))),
        ("relkind", char_value(kind)),
        ("relnatts", int2(class.columns)),
        ("relchecks", int2(class.checks)),
        ("relhasrules", Value::Bool(matches!(class.kind, 'v' | 'm'))),
        ("relhastriggers", Value::Bool(class.has_triggers)),
        ("relhassubclass", Value::Bool(partitions.is_some_and(|all| !all.is_empty()))),
        ("relrowsecurity", Value::Bool(table.is_some_and(|table| table.security.enabled))),
        ("relforcerowsecurity", Value::Bool(table.is_some_and(|table| table.security.forced))),
        ("relispopulated", Value::Bool(class.view.is_none_or(|view| !view.unpopulated))),
        ("reloptions", options),
        ("relreplident", char_value(identity)),
        ("relispartition", Value::Bool(partition::parent(view, class.id).is_some())),
        ("relpartbound", bound.map_or(Value::Null, text)),
        ("relrewrite", oid(0)),
        ("relfrozenxid", if has_rows { rows.frozen_xid() } else { oid(0) }),
        ("relminmxid", oid(if has_rows { super::FIRST_MULTIXACT } else { 0 })),
        ("relacl", access),
    ]);
}

/// The relations that the query asks for, and the composite types.
fn relations_with_composite_types(rows: &SystemRows<'_>) -> super::query::RelationList {
    let (mut relations, facts) = (rows.asked.relations(rows.env), &rows.env.facts);
    relations.tables.extend(facts.catalog.user_types(facts.database_id).filter_map(|it| it.as_table().map(Into::into)));
    relations
}

fn fill_pg_class(rows: &mut SystemRows<'_>) {
    let relations = relations_with_composite_types(rows);
    let plain = PgClassRow {
        id: 0,
        name: "",
        schema: system::PG_CATALOG_ID,
        kind: 'r',
        columns: 0,
        checks: 0,
        has_index: false,
        has_triggers: false,
        view: None,
        method: IndexMethod::Btree,
    };
    for table in relations.system {
        let kind = if table.is_view { 'v' } else { 'r' };
        let columns = table.columns.len();
        add_class_row(
            rows,
            PgClassRow { id: table.oid, name: table.name, schema: table.schema, kind, columns, ..plain },
        );
    }
    for table in relations.tables {
        let own = PgClassRow { id: table.id.0, name: &table.name, schema: table.schema, ..plain };
        add_class_row(
            rows,
            PgClassRow {
                columns: columns_by_number(&table).count(),
                kind: user_views::kind(&table),
                view: table.view.as_deref(),
                checks: table.checks.len(),
                has_index: named_indexes(&table).next().is_some(),
                has_triggers: super::routines::has_triggers(rows.env, &table),
                ..own
            },
        );
        for index in named_indexes(&table) {
            let (columns, method) = (index.columns.len() + index.include.len(), index.method);
            add_class_row(rows, PgClassRow { id: index.oid(), name: &index.name, kind: 'i', columns, method, ..own });
        }
    }
    for sequence in relations.sequences {
        let (id, name, schema) = (sequence.id.0, &sequence.name, sequence.schema);
        add_class_row(rows, PgClassRow { id, name, schema, kind: 'S', columns: 3, ..plain });
    }
}

/// The number of a column in `pg_attribute`.
pub fn attribute_number(id: ColumnId) -> i16 {
    if id == XMIN_COLUMN_ID { XMIN_ATTNUM } else { i16::try_from(id.0).unwrap_or(i16::MAX) }
}

/// The columns by number; `None` for those that were dropped: their numbers are not given again.
fn columns_by_number(table: &Table) -> impl Iterator<Item = (i16, Option<&Column>)> {
    (1..table.next_column).filter_map(|id| match table.column(ColumnId(id)) {
        Some(column) => (!column.hidden).then_some((attribute_number(column.id), Some(column))),
        None => Some((attribute_number(ColumnId(id)), None)),
    })
}

struct PgAttributeRow<'a> {
    relation: u32,
    name: &'a str,
    ty: &'a Type,
    number: i16,
    column: Option<&'a Column>,
    not_null: bool,
}

fn add_attribute_row(rows: &mut SystemRows<'_>, it: PgAttributeRow<'_>) {
    let identity = match it.column.and_then(|column| column.identity) {
        None => "",
        Some(IdentityColumn::Always) => "a",
        Some(IdentityColumn::ByDefault) => "d",
    };
    let form = system::type_storage_info(it.ty);
    let view = &rows.env.facts.catalog;
    let ownership = view.ownership(ObjectClass::Table, it.relation).filter(|known| !known.columns.is_empty());
    let acl = ownership.and_then(|known| known.column_acl(ColumnId::of_number(it.number.into())));
    let access = acl.map_or(Value::Null, |acl| acl_value(view, acl));
    let is_inherited = it.column.is_some() && partition::parent(view, it.relation).is_some();
    rows.push([
        ("attacl", access),
        ("attrelid", oid(it.relation)),
        ("attname", text(it.name)),
        ("atttypid", oid(it.ty.oid())),
        ("attstattarget", Value::Int4(if it.number < 0 { 0 } else { -1 })),
        ("attlen", Value::Int2(form.length)),
        ("attnum", Value::Int2(it.number)),
        ("attndims", Value::Int4(i32::from(matches!(it.ty, Type::Array(_))))),
        ("attcacheoff", Value::Int4(-1)),
        ("atttypmod", Value::Int4(it.ty.typmod())),
        ("attbyval", Value::Bool(form.by_value)),
        ("attalign", char_value(form.alignment)),
        ("attstorage", char_value(form.storage)),
        ("attcompression", text("")),
        ("attnotnull", Value::Bool(it.not_null)),
        ("atthasdef", Value::Bool(it.column.is_some_and(|column| column.catalog_visible_default().is_some()))),
        ("atthasmissing", Value::Bool(it.column.is_some_and(|column| !column.missing.is_null()))),
        ("attidentity", text(identity)),
        ("attgenerated", text(it.column.map_or("", generated_letter))),
        ("attisdropped", Value::Bool(false)),
        ("attislocal", Value::Bool(!is_inherited)),
        ("attinhcount", Value::Int4(i32::from(is_inherited))),
        ("attcollation", oid(form.collation)),
    ]);
}

/// The row for a dropped column.
fn add_dropped_column_row(rows: &mut SystemRows<'_>, relation: u32, number: i16) {
    rows.push([
        ("attrelid", oid(relation)),
        ("attname", text(format!("........pg.dropped.{number}........"))),
        ("atttypid", oid(0)),
        ("attstattarget", Value::Int4(0)),
        ("attlen", Value::Int2(-1)),
        ("attnum", Value::Int2(number)),
        ("attndims", Value::Int4(0)),
        ("attcacheoff", Value::Int4(-1)),
        ("atttypmod", Value::Int4(-1)),
        ("attbyval", Value::Bool(false)),
        ("attalign", char_value('i')),
        ("attstorage", char_value('x')),
        ("attcompression", text("")),
        ("attnotnull", Value::Bool(false)),
        ("atthasdef", Value::Bool(false)),
        ("atthasmissing", Value::Bool(false)),
        ("attidentity", text("")),
        ("attgenerated", text("")),
        ("attisdropped", Value::Bool(true)),
        ("attislocal", Value::Bool(true)),
        ("attinhcount", Value::Int4(0)),
        ("attcollation", oid(0)),
    ]);
}

fn fill_pg_attribute(rows: &mut SystemRows<'_>) {
    let relations = relations_with_composite_types(rows);
    for table in relations.system {
        for ((name, ty), number) in table.columns.iter().zip(1..) {
            add_attribute_row(
                rows,
                PgAttributeRow { relation: table.oid, name, ty, number, column: None, not_null: false },
            );
        }
    }
    for table in relations.tables {
        for (number, column) in columns_by_number(&table) {
            let relation = table.id.0;
            match column {
                None => add_dropped_column_row(rows, relation, number),
                Some(it) => {
                    let (name, ty, not_null) = (&it.name, &it.ty, !it.nullable);
                    add_attribute_row(rows, PgAttributeRow { relation, name, ty, number, column: Some(it), not_null });
                }
            }
        }
        // Dumps find the rights on it here.
        if let Some(Column { name, ty, .. }) = table.attribute_named(XMIN_NAME).filter(|column| column.is_xmin_stamp())
        {
            let (relation, number) = (table.id.0, XMIN_ATTNUM);
            add_attribute_row(rows, PgAttributeRow { relation, name, ty, number, column: None, not_null: true });
        }
        for index in named_indexes(&table) {
            let types = crate::function::key_types(&rows.env.facts.catalog, &table, index);
            let included = index.include.iter().filter_map(|id| table.column(*id)).map(|it| &it.ty);
            let columns = table.index_attribute_names(index).into_iter().zip(types.iter().chain(included));
            for ((name, ty), number) in columns.zip(1..) {
                add_attribute_row(
                    rows,
                    PgAttributeRow { relation: index.oid(), name, ty, number, column: None, not_null: false },
                );
            }
        }
    }
    for sequence in relations.sequences {
        for ((name, ty), number) in system::SEQUENCE_COLUMNS.iter().zip(1..) {
            add_attribute_row(
                rows,
                PgAttributeRow { relation: sequence.id.0, name, ty, number, column: None, not_null: true },
            );
        }
    }
}

fn fill_pg_attrdef(rows: &mut SystemRows<'_>) {
    for table in rows.asked.relations(rows.env).tables {
        for (_, column) in table.visible_columns().filter(|(_, column)| column.catalog_visible_default().is_some()) {
            let shown = rows.if_wanted("adbin", || adbin_default(rows.env, &table, column).map_or(Value::Null, text));
            rows.push([
                ("oid", oid(default_oid(&table, column.id))),
                ("adrelid", oid(table.id.0)),
                ("adnum", Value::Int2(attribute_number(column.id))),
                ("adbin", shown),
            ]);
        }
    }
}

/// OIDs of defaults are made of the table's and the column's.
pub fn default_oid(table: &Table, column: ColumnId) -> u32 {
    0x8000_0000 | (table.id.0.wrapping_mul(1_600).wrapping_add(column.0) & 0x7fff_ffff)
}

fn generated_letter(column: &Column) -> &'static str {
    match (column.generated, column.is_virtual) {
        (false, _) => "",
        (true, false) => "s",
        (true, true) => "v",
    }
}

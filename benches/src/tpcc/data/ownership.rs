//! Tells the benchmark's own tables and routines from a user's that have the same names.
//!
//! A table is the benchmark's if it has exactly the columns that [`schema`] declares, which are those of every release. A mark
//! would add nothing, since the unmarked tables of earlier releases must be recognized too. Names are resolved by the session's
//! search path, as the benchmark's statements resolve them. The catalogs that are read are open to every role.
//!
//! Invariant: only [`drop_tables`] and [`force_cleanup`] use CASCADE. Otherwise the server refuses to drop a table that a view or
//! a foreign key needs.

use super::{SchemaLayout, TABLES, schema};
use crate::target::{Connection, Target, TargetError};
use crate::tpcc::procedures;
use std::collections::BTreeMap;

/// The SQLSTATEs of refusals.
const DUPLICATE_TABLE: &str = "42P07";
const DUPLICATE_FUNCTION: &str = "42723";
const DEPENDENT_OBJECTS_STILL_EXIST: &str = "2BP01";
/// The most objects that one refusal names.
const MAX_NAMED_OBJECTS: usize = 12;

/// A relation that the search path finds under one of the benchmark's names.
struct Relation {
    oid: String,
    schema: String,
    name: String,
    /// The letter of `pg_class.relkind`.
    kind: String,
}

impl Relation {
    fn quoted_name(&self) -> String {
        format!("\"{}\".{}", self.schema.replace('"', "\"\""), self.name)
    }

    /// The keyword with which DROP names this kind of relation.
    fn keyword(&self) -> &'static str {
        match self.kind.as_str() {
            "v" => "view",
            "m" => "materialized view",
            "S" => "sequence",
            "i" | "I" => "index",
            "c" => "type",
            "f" => "foreign table",
            _ => "table",
        }
    }

    fn describe(&self) -> String {
        format!("{} {}.{}", self.keyword(), self.schema, self.name)
    }
}

/// A routine that the search path finds under one of the benchmark's names.
struct Routine {
    name: String,
    /// The name and the types of the arguments, as DROP takes them.
    signature: String,
    is_own: bool,
}

/// Whether an error is the refusal to touch a user's objects, before which nothing was changed.
pub fn is_refusal(error: &TargetError) -> bool {
    [DUPLICATE_TABLE, DUPLICATE_FUNCTION, DEPENDENT_OBJECTS_STILL_EXIST].contains(&error.sqlstate.as_str())
}

/// Checks that whatever has the name of one of [`TABLES`] is the benchmark's own table. It asks every server, since their URLs may
/// name different databases.
///
/// # Errors
/// 42P07 with the names of the others; those of the target.
pub async fn check_tables_are_own(target: &dyn Target) -> Result<(), TargetError> {
    for index in 0..target.nodes().unwrap_or(1) {
        check_tables_on(target.connect(index).await?.as_mut()).await?;
    }
    Ok(())
}

pub(super) async fn check_tables_on(connection: &mut dyn Connection) -> Result<(), TargetError> {
    let found = find_relations(connection, |name| TABLES.contains(&name)).await?;
    let (_, others) = split_by_columns(connection, found).await?;
    refuse(DUPLICATE_TABLE, others.iter().map(Relation::describe).collect())
}

/// Checks that [`crate::tpcc::run_procedures`] would replace no routine of a user.
///
/// # Errors
/// 42723 with the names of such routines; those of the target.
pub async fn check_procedures_are_own(target: &dyn Target) -> Result<(), TargetError> {
    let found = find_routines(target.connect(0).await?.as_mut()).await?;
    let others = found.iter().filter(|routine| !routine.is_own);
    refuse(DUPLICATE_FUNCTION, others.map(|routine| format!("routine {}", routine.name)).collect())
}

/// The numbers of objects that a cleanup has dropped. Partitions, indexes and the record go with their tables, and do not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct DroppedObjects {
    pub tables: usize,
    pub routines: usize,
}

/// Drops the benchmark's tables and routines in one transaction. A user's routine that has the name of one stays.
///
/// # Errors
/// A refusal ([`is_refusal`]) wherever a load would be refused; those of the target. Nothing is dropped then.
pub async fn cleanup(target: &dyn Target) -> Result<DroppedObjects, TargetError> {
    let mut connection = target.connect(0).await?;
    let tables = replaceable_tables(connection.as_mut(), SchemaLayout::Plain, 0).await?;
    let routines = find_routines(connection.as_mut()).await?.into_iter().filter(|routine| routine.is_own);
    let mut statements = Vec::from_iter(routines.map(|routine| format!("DROP ROUTINE {}", routine.signature)));
    let dropped = DroppedObjects { tables: tables.len(), routines: statements.len() };
    if !tables.is_empty() {
        statements.push(format!("DROP TABLE {}", tables.join(", ")));
    }
    schema::run_atomically(connection.as_mut(), statements).await?;
    Ok(dropped)
}

/// Like [`cleanup`], but drops every relation and routine that has one of the benchmark's names, and all that depends on it.
///
/// # Errors
/// Those of the target; nothing is dropped then.
pub async fn force_cleanup(target: &dyn Target) -> Result<DroppedObjects, TargetError> {
    let mut connection = target.connect(0).await?;
    let relations =
        find_relations(connection.as_mut(), |name| schema::needs_name(name, SchemaLayout::Plain, 0)).await?;
    let routines = find_routines(connection.as_mut()).await?;
    let mut statements = cascading_drops(&relations);
    statements.extend(routines.iter().map(|routine| format!("DROP ROUTINE IF EXISTS {} CASCADE", routine.signature)));
    schema::run_atomically(connection.as_mut(), statements).await?;
    let tables = relations.iter().filter(|relation| relation.keyword() != "index").count();
    Ok(DroppedObjects { tables, routines: routines.len() })
}

/// Drops every relation that has a name which the load needs, even a user's, and all that depends on it.
///
/// # Errors
/// Those of the target; nothing is dropped then.
pub async fn drop_tables(target: &dyn Target, layout: SchemaLayout, warehouses: i64) -> Result<(), TargetError> {
    let mut connection = target.connect(0).await?;
    let found = find_relations(connection.as_mut(), |name| schema::needs_name(name, layout, warehouses)).await?;
    schema::run_atomically(connection.as_mut(), cascading_drops(&found)).await
}

fn cascading_drops(relations: &[Relation]) -> Vec<String> {
    // Indexes come last: that of a constraint can only go with its table.
    let (indexes, others): (Vec<_>, Vec<_>) = relations.iter().partition(|relation| relation.keyword() == "index");
    let drop =
        |relation: &Relation| format!("DROP {} IF EXISTS {} CASCADE", relation.keyword(), relation.quoted_name());
    others.into_iter().chain(indexes).map(drop).collect()
}

/// The benchmark's tables that exist, by their qualified names. Fails if a load in their place would take or lose anything else.
pub(super) async fn replaceable_tables(
    connection: &mut dyn Connection,
    layout: SchemaLayout,
    warehouses: i64,
) -> Result<Vec<String>, TargetError> {
    let found = find_relations(connection, |name| schema::needs_name(name, layout, warehouses)).await?;
    let (own, mut others) = split_by_columns(connection, found).await?;
    let own_table = |oid: &str| own.iter().find(|table| table.oid == oid);
    // The tables and their partitions, each with the table that a refusal names.
    let mut dropped: BTreeMap<&str, &Relation> = own.iter().map(|table| (table.oid.as_str(), table)).collect();
    let mut additions = Vec::new();

    let children = query_texts(connection, CHILDREN).await?;
    for [child, name, parent] in &children {
        if let Some(table) = own_table(child) {
            additions.push(format!("the parent of {}", table.describe()));
        }
        match own_table(parent) {
            Some(table) if table.kind == "p" && schema::partition_number(&table.name, name).is_some() => {
                dropped.insert(child, table);
            }
            Some(table) => additions.push(format!("table {name}, a child of {}", table.describe())),
            None => {}
        }
    }
    others.retain(|relation| !dropped.contains_key(relation.oid.as_str()));

    for [index, name, table] in query_texts(connection, INDEXES).await? {
        let Some(table) = own_table(&table) else { continue };
        others.retain(|relation| relation.oid != index);
        if !schema::INDEX_NAMES.contains(&name.as_str()) {
            additions.push(format!("index {name} on {}", table.describe()));
        }
    }
    for [what, table] in query_texts(connection, TRIGGERS_AND_POLICIES).await? {
        additions.extend(dropped.get(table.as_str()).map(|table| format!("{what} on {}", table.describe())));
    }

    refuse(DUPLICATE_TABLE, others.iter().map(Relation::describe).chain(additions).collect())?;
    Ok(own.iter().map(Relation::quoted_name).collect())
}

// Even without CASCADE, these objects go with their table.
const CHILDREN: &str = "SELECT inhrelid::text, relname::text, inhparent::text \
                        FROM pg_catalog.pg_inherits JOIN pg_catalog.pg_class c ON c.oid = inhrelid";
const INDEXES: &str = "SELECT indexrelid::text, relname::text, indrelid::text \
                       FROM pg_catalog.pg_index JOIN pg_catalog.pg_class c ON c.oid = indexrelid WHERE NOT indisprimary";
const TRIGGERS_AND_POLICIES: &str = "SELECT 'trigger ' || tgname::text, tgrelid::text FROM pg_catalog.pg_trigger \
                                     WHERE NOT tgisinternal \
                                     UNION ALL SELECT 'policy ' || polname::text, polrelid::text FROM pg_catalog.pg_policy";

async fn find_relations(
    connection: &mut dyn Connection,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<Relation>, TargetError> {
    let sql = "SELECT c.oid::text, nspname::text, relname::text, relkind::text \
               FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
               WHERE pg_catalog.pg_table_is_visible(c.oid) ORDER BY 3";
    let all = query_texts(connection, sql).await?.into_iter();
    let all = all.map(|[oid, schema, name, kind]| Relation { oid, schema, name, kind });
    Ok(all.filter(|relation| is_wanted(&relation.name)).collect())
}

async fn find_routines(connection: &mut dyn Connection) -> Result<Vec<Routine>, TargetError> {
    let sql = "SELECT proname::text, oid::regprocedure::text, prosrc FROM pg_catalog.pg_proc \
               WHERE left(proname::text, 5) = 'tpcc_' AND pg_catalog.pg_function_is_visible(oid)";
    let routine = |[name, signature, body]: [String; 3]| {
        let is_own = procedures::is_own(&name, &body)?;
        Some(Routine { name, signature, is_own })
    };
    Ok(query_texts(connection, sql).await?.into_iter().filter_map(routine).collect())
}

/// Divides relations into the tables that have the benchmark's names and columns, and the others.
async fn split_by_columns(
    connection: &mut dyn Connection,
    relations: Vec<Relation>,
) -> Result<(Vec<Relation>, Vec<Relation>), TargetError> {
    let (mut own, mut others) = (Vec::new(), Vec::new());
    for relation in relations {
        let is_own = match schema::columns(&relation.name) {
            Some(expected) if matches!(relation.kind.as_str(), "r" | "p") => {
                columns(connection, &relation).await? == expected
            }
            _ => false,
        };
        if is_own { &mut own } else { &mut others }.push(relation);
    }
    Ok((own, others))
}

/// The columns of a table, in the form of [`schema::columns`].
async fn columns(connection: &mut dyn Connection, table: &Relation) -> Result<Vec<String>, TargetError> {
    let sql = format!(
        "SELECT attname::text || ' ' || pg_catalog.format_type(atttypid, atttypmod) \
                || CASE WHEN attnotnull THEN ' NOT NULL' ELSE '' END \
         FROM pg_catalog.pg_attribute WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
        table.oid
    );
    Ok(query_texts(connection, &sql).await?.into_iter().map(|[column]| column).collect())
}

async fn query_texts<const N: usize>(
    connection: &mut dyn Connection,
    sql: &str,
) -> Result<Vec<[String; N]>, TargetError> {
    let rows = connection.query(sql).await?;
    Ok(rows.iter().map(|row| std::array::from_fn(|at| row.get(at).map_or("", |cell| cell.text()).to_owned())).collect())
}

/// Fails if there are any objects.
fn refuse(sqlstate: &str, mut objects: Vec<String>) -> Result<(), TargetError> {
    if objects.is_empty() {
        return Ok(());
    }
    if objects.len() > MAX_NAMED_OBJECTS {
        let more = objects.drain(MAX_NAMED_OBJECTS..).count();
        objects.push(format!("and {more} more"));
    }
    let message = format!("the benchmark would change what it has not made: {}", objects.join("; "));
    Err(TargetError::new(sqlstate, message))
}

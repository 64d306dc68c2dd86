//! The statements that create types, sequences, tables and views, put together from `pg_catalog` with a query per kind
//! of object.
//!
//! ```text
//!   before the rows   schemas; extensions; collations; types, routines, sequences, tables with their keys and checks, views: each behind those
//!                     that it needs
//!   after the rows    identities, owners of sequences, indexes, foreign keys and NOT VALID checks, triggers, comments, REFRESH,
//!                     statistics objects, policies, replica identities, publications
//! ```
//! So tables may refer to each other. Objects are keyed by their names as SQL writes them.

use super::dependencies::Dependencies;
use super::describe::USER_SCHEMA_CONDITION;
use super::literal;
use super::routines;
use crate::client::SqlError;
use crate::repl::qualify_with_pg_catalog;
use crate::repl::shell::Shell;
use std::collections::{BTreeMap, BTreeSet};

/// Each table with the statement that marks one of its indexes for CLUSTER.
const CLUSTER_ON_QUERY: &str = "SELECT indrelid::regclass::text, format('ALTER TABLE %s CLUSTER ON %I', indrelid::regclass::text, relname) \
    FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE indisclustered ORDER BY 1";

const RELATIONS_JOIN_SQL: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace";
/// The name of the collation `k` as SQL writes it.
const COLLATION_NAME_SQL: &str = "concat(CASE WHEN NOT pg_collation_is_visible(k.oid) THEN k.collnamespace::regnamespace || '.' END, quote_ident(k.collname))";

/// Each table that has options, with their clause. They stand in CREATE TABLE, since views and partitions need `xmin`.
const TABLE_OPTIONS_QUERY: &str = "SELECT oid::regclass::text, ' WITH (' || array_to_string(reloptions, ', ') || ')' \
    FROM pg_class WHERE reloptions IS NOT NULL AND relkind IN ('r', 'p')";

/// The storage options that no definition shows: those of the indexes of keys.
const KEY_INDEX_OPTIONS_QUERY: &str = "SELECT k.conrelid::regclass::text, \
        format('ALTER INDEX %s SET (%s)', c.oid::regclass::text, array_to_string(c.reloptions, ', ')) \
    FROM pg_class c JOIN pg_constraint k ON k.conindid = c.oid AND k.contype IN ('p', 'u') \
    WHERE c.reloptions IS NOT NULL AND c.relkind = 'i' ORDER BY 2";

/// The statistics objects of each table, with their targets and comments.
const STATISTICS_QUERY: &str = "SELECT stxrelid::regclass::text, statement FROM pg_statistic_ext s, \
    LATERAL (SELECT format('%s.%I', stxnamespace::regnamespace, stxname), obj_description(s.oid, 'pg_statistic_ext')) o (name, comment), \
    LATERAL (VALUES (1, pg_get_statisticsobjdef(s.oid)), \
        (2, 'ALTER STATISTICS ' || name || ' SET STATISTICS ' || nullif(stxstattarget, -1)), \
        (3, 'COMMENT ON STATISTICS ' || name || ' IS ' || quote_literal(comment))) v (step, statement) \
    WHERE statement IS NOT NULL ORDER BY name, step";

#[derive(Default)]
pub(super) struct SchemaDefinitions {
    pub(super) before_rows: Vec<String>,
    pub(super) after_rows: Vec<String>,
    pub(super) tables: BTreeSet<String>,
    pub(super) sequences: BTreeSet<String>,
    views: BTreeSet<String>,
    types: BTreeSet<String>,
    routines: BTreeSet<String>,
    unlogged: BTreeSet<String>,
    /// PARTITION BY, for the tables that have no rows of their own.
    pub(super) partitioned: BTreeMap<String, String>,
    /// The CREATE of each object.
    created: BTreeMap<String, String>,
}

/// The lines of each CREATE TABLE.
type CreateTableBodies = BTreeMap<String, Vec<String>>;

impl SchemaDefinitions {
    /// The relations whose names fit a pattern, with the sequences that they use; all if there is no pattern.
    pub(super) fn read(shell: &mut Shell, patterns: &[&str]) -> Result<SchemaDefinitions, SqlError> {
        let mut all = SchemaDefinitions::default();
        all.select_relations(shell, patterns)?;
        let attached = all.partitions(shell)?;
        let mut bodies = all.columns(shell)?;
        all.sequences(shell, &bodies)?;
        all.indexes(shell)?;
        all.after_rows.extend(attached);
        all.constraints(shell, &mut bodies)?;
        let options: BTreeMap<_, _> =
            query_text_rows(shell, TABLE_OPTIONS_QUERY)?.into_iter().map(|[table, clause]| (table, clause)).collect();
        for (table, lines) in &bodies {
            let kind = if all.unlogged.contains(table) { "UNLOGGED TABLE" } else { "TABLE" };
            let (lines, key) = (lines.join(",\n    "), all.partitioned.get(table).map_or("", String::as_str));
            let with = options.get(table).map_or("", String::as_str);
            all.created.insert(table.clone(), format!("CREATE {kind} {table} (\n    {lines}\n){key}{with}"));
        }
        let dependencies = Dependencies::read(shell)?;
        all.routines(shell, &dependencies, patterns.is_empty())?;
        all.types(shell, &dependencies, patterns.is_empty())?;
        all.append_statements(shell, KEY_INDEX_OPTIONS_QUERY)?;
        // Servers of earlier releases have no such objects, and lack the function that prints them.
        if !query_text_rows::<1>(shell, "SELECT oid FROM pg_statistic_ext LIMIT 1")?.is_empty() {
            all.append_statements(shell, STATISTICS_QUERY)?;
        }
        all.comments(shell)?;
        all.views(shell, &dependencies)?;
        all.append_statements(shell, super::partitions::POLICIES_QUERY)?;
        all.append_statements(shell, super::publications::REPLICA_IDENTITIES_QUERY)?;
        all.append_statements(shell, CLUSTER_ON_QUERY)?;
        if patterns.is_empty() {
            all.after_rows.extend(
                query_text_rows::<1>(shell, super::publications::CREATE_PUBLICATIONS_QUERY)?.into_iter().flatten(),
            );
        }
        let objects = all.types.iter().chain(&all.routines).chain(&all.sequences).chain(&all.tables).chain(&all.views);
        let sorted = dependencies.sorted(objects, |name| all.is_selected(name));
        all.before_rows = sorted.into_iter().filter_map(|name| all.created.get(name).cloned()).collect();
        let schemas = all.schemas(shell, patterns.is_empty())?;
        let extensions = extensions(shell, &schemas)?;
        let collations = all.collations(shell, &schemas, patterns.is_empty())?;
        all.before_rows.splice(..0, schemas.into_iter().chain(extensions).chain(collations));
        all.before_rows.splice(..0, (!all.routines.is_empty()).then(|| routines::DISABLE_BODY_CHECKS_SQL.to_owned()));
        Ok(all)
    }

    fn select_relations(&mut self, shell: &mut Shell, patterns: &[&str]) -> Result<(), SqlError> {
        for pattern in if patterns.is_empty() { &["*"] } else { patterns } {
            let (exact, like) = (literal(pattern), literal(&to_like_pattern(pattern)));
            let sql = format!(
                "SELECT c.oid::regclass, c.relkind, c.relpersistence FROM {RELATIONS_JOIN_SQL} \
                 WHERE c.relkind IN ('r', 'p', 'S', 'v', 'm') AND c.relpersistence <> 't' AND {USER_SCHEMA_CONDITION} AND \
                 (c.relname ILIKE {like} OR n.nspname || '.' || c.relname ILIKE {like} AND strpos({exact}, '.') > 0)"
            );
            let found = query_text_rows(shell, &sql)?;
            if found.is_empty() && !patterns.is_empty() {
                return Err(SqlError::usage_error(format!("no table or sequence matches {pattern}"))
                    .with_hint("\\d lists them."));
            }
            for [name, kind, persistence] in found {
                if persistence == "u" {
                    self.unlogged.insert(name.clone());
                }
                match kind.as_str() {
                    "r" | "p" => self.tables.insert(name),
                    "S" => self.sequences.insert(name),
                    _ => self.views.insert(name),
                };
            }
        }
        Ok(())
    }

    /// Chooses the partitions of the chosen tables too, and returns the statements that attach them.
    fn partitions(&mut self, shell: &mut Shell) -> Result<Vec<String>, SqlError> {
        self.partitioned = query_text_rows(shell, super::partitions::PARTITION_KEYS_QUERY)?
            .into_iter()
            .map(|[table, key]| (table, key))
            .collect();
        let (mut open, mut statements) =
            (query_text_rows::<3>(shell, super::partitions::ATTACH_PARTITIONS_QUERY)?, Vec::new());
        loop {
            let chosen: Vec<_> = open.extract_if(.., |[parent, ..]| self.tables.contains(parent)).collect();
            if chosen.is_empty() {
                return Ok(statements);
            }
            for [_, partition, attach] in chosen {
                self.tables.insert(partition);
                statements.push(attach);
            }
        }
    }

    fn is_selected(&self, relation: &str) -> bool {
        [&self.tables, &self.sequences, &self.views, &self.types, &self.routines]
            .iter()
            .any(|chosen| chosen.contains(relation))
    }

    fn schemas(&self, shell: &mut Shell, with_empty: bool) -> Result<BTreeSet<String>, SqlError> {
        let sql = format!(
            "SELECT quote_ident(n.nspname), o.name FROM pg_namespace n LEFT JOIN ( \
                 SELECT relnamespace AS id, oid::regclass::text AS name FROM pg_class \
                 UNION ALL SELECT stxnamespace, stxrelid::regclass::text FROM pg_statistic_ext \
                 UNION ALL SELECT typnamespace, format_type(oid, NULL) FROM pg_type \
               UNION ALL SELECT pronamespace, oid::regprocedure::text FROM pg_proc WHERE oid >= 16384) o ON o.id = n.oid \
             WHERE {USER_SCHEMA_CONDITION} AND n.nspname <> 'public' AND n.nspname !~ '^pg_'"
        );
        let used =
            query_text_rows(shell, &sql)?.into_iter().filter(|[_, relation]| with_empty || self.is_selected(relation));
        Ok(used.map(|[schema, _]| format!("CREATE SCHEMA IF NOT EXISTS {schema}")).collect())
    }

    /// All collations of users, or those that the statements so far name.
    fn collations(&self, shell: &mut Shell, schemas: &BTreeSet<String>, all: bool) -> Result<Vec<String>, SqlError> {
        let sql = format!(
            "SELECT quote_ident(n.nspname), {COLLATION_NAME_SQL}, CASE collprovider \
                 WHEN 'i' THEN format('provider = icu, locale = %L, deterministic = %s', colliculocale, collisdeterministic::text) \
                 ELSE format('lc_collate = %L, lc_ctype = %L', collcollate, collctype) END, \
                 coalesce(quote_literal(obj_description(k.oid, 'pg_collation')), '') \
             FROM pg_collation k JOIN pg_namespace n ON n.oid = collnamespace WHERE {USER_SCHEMA_CONDITION} ORDER BY 1, 2"
        );
        let mut statements = Vec::new();
        for [schema, name, options, comment] in query_text_rows(shell, &sql)? {
            let (create, clause) = (format!("CREATE SCHEMA IF NOT EXISTS {schema}"), format!("COLLATE {name}"));
            if all || self.before_rows.iter().chain(&self.after_rows).any(|statement| statement.contains(&clause)) {
                statements.extend((schema != "public" && !schemas.contains(&create)).then_some(create));
                statements.push(format!("CREATE COLLATION {name} ({options})"));
                statements.extend((!comment.is_empty()).then(|| format!("COMMENT ON COLLATION {name} IS {comment}")));
            }
        }
        Ok(statements)
    }

    fn columns(&self, shell: &mut Shell) -> Result<CreateTableBodies, SqlError> {
        let collate = collate_clause_sql("a.attcollation", "a.atttypid");
        let sql = format!(
            "SELECT c.oid::regclass, concat_ws(' ', quote_ident(a.attname), format_type(a.atttypid, a.atttypmod), {collate}, \
                 CASE a.attgenerated WHEN 's' THEN 'GENERATED ALWAYS AS (' || pg_get_expr(d.adbin, d.adrelid) || ') STORED' \
                 WHEN 'v' THEN 'GENERATED ALWAYS AS (' || pg_get_expr(d.adbin, d.adrelid) || ') VIRTUAL' \
                 ELSE 'DEFAULT ' || pg_get_expr(d.adbin, d.adrelid) END, CASE WHEN a.attnotnull THEN 'NOT NULL' END) \
             FROM {RELATIONS_JOIN_SQL} JOIN pg_attribute a ON a.attrelid = c.oid \
             LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
             WHERE c.relkind IN ('r', 'p') AND {USER_SCHEMA_CONDITION} AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum"
        );
        let mut bodies: CreateTableBodies = self.tables.iter().map(|table| (table.clone(), Vec::new())).collect();
        for [table, column] in query_text_rows(shell, &sql)? {
            bodies.entry(table).and_modify(|lines| lines.push(column));
        }
        Ok(bodies)
    }

    /// The chosen sequences, and those that a chosen table owns or draws a default from.
    fn sequences(&mut self, shell: &mut Shell, bodies: &CreateTableBodies) -> Result<(), SqlError> {
        let sql = "SELECT s.seqrelid::regclass, format_type(s.seqtypid, NULL), d.refobjid::regclass, quote_ident(a.attname), \
                CASE WHEN d.deptype = 'i' THEN CASE a.attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END END, \
                concat(' START ' || nullif(s.seqstart, CASE WHEN s.seqincrement > 0 THEN s.seqmin ELSE s.seqmax END), \
                ' INCREMENT ' || nullif(s.seqincrement, 1), \
                CASE WHEN s.seqincrement < 0 OR s.seqmin <> 1 THEN ' MINVALUE ' || s.seqmin END, \
                CASE WHEN s.seqincrement < 0 OR s.seqmax <> CASE format_type(s.seqtypid, NULL) WHEN 'smallint' THEN 32767 \
                    WHEN 'integer' THEN 2147483647 ELSE 9223372036854775807 END THEN ' MAXVALUE ' || s.seqmax END, \
                ' CACHE ' || nullif(s.seqcache, 1), CASE WHEN s.seqcycle THEN ' CYCLE' END) \
            FROM pg_sequence s LEFT JOIN pg_depend d ON d.objid = s.seqrelid AND d.classid = 'pg_class'::regclass \
                AND d.refobjsubid > 0 AND d.deptype IN ('a', 'i') \
            LEFT JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
            ORDER BY s.seqrelid::regclass::text";
        for [name, ty, table, column, generated, options] in query_text_rows(shell, sql)? {
            let call = format!("nextval({}", literal(&name));
            if !self.is_selected(&name)
                && !self.is_selected(&table)
                && !bodies.values().flatten().any(|line| line.contains(&call))
            {
                continue;
            }
            if self.is_selected(&table) && !generated.is_empty() {
                let identity = format!("GENERATED {generated} AS IDENTITY (SEQUENCE NAME {name}{options})");
                self.after_rows.push(format!("ALTER TABLE {table} ALTER {column} ADD {identity}"));
            } else {
                self.created.insert(name.clone(), format!("CREATE SEQUENCE {name} AS {ty}{options}"));
                if self.is_selected(&table) {
                    self.after_rows.push(format!("ALTER SEQUENCE {name} OWNED BY {table}.{column}"));
                }
            }
            self.sequences.insert(name);
        }
        Ok(())
    }

    /// All routines of users, or those that the chosen relations need; and the triggers.
    fn routines(&mut self, shell: &mut Shell, dependencies: &Dependencies, all: bool) -> Result<(), SqlError> {
        let mut created = routines::create_statements(shell)?;
        let fired = routines::trigger_functions(shell)?;
        let fired = fired.iter().filter(|[table, _]| self.is_selected(table)).map(|[_, function]| function);
        let needed =
            dependencies.sorted(self.tables.iter().chain(&self.views).chain(fired), |name| created.contains_key(name));
        self.routines = created.keys().filter(|name| all || needed.contains(name)).cloned().collect();
        self.created.append(&mut created);
        self.append_statements(shell, routines::POST_DATA_QUERY)
    }

    /// All types of users, or those that the chosen relations need.
    fn types(&mut self, shell: &mut Shell, dependencies: &Dependencies, all: bool) -> Result<(), SqlError> {
        let (of_attribute, collate) =
            (collate_clause_sql("attcollation", "atttypid"), collate_clause_sql("t.typcollation", "t.typbasetype"));
        let sql = format!(
            "SELECT format_type(t.oid, NULL), t.typtype, CASE t.typtype \
                WHEN 'e' THEN concat('ENUM (', (SELECT string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder) \
                    FROM pg_enum WHERE enumtypid = t.oid), ')') \
                WHEN 'd' THEN concat_ws(' ', format_type(t.typbasetype, t.typtypmod), {collate}, 'DEFAULT ' || t.typdefault, \
                    CASE WHEN t.typnotnull THEN 'NOT NULL' END, \
                    (SELECT string_agg(format('CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)), ' ' ORDER BY conname) \
                    FROM pg_constraint WHERE contypid = t.oid AND convalidated)) \
                ELSE concat('(', (SELECT string_agg(concat_ws(' ', quote_ident(attname), format_type(atttypid, atttypmod), {of_attribute}), ', ' \
                    ORDER BY attnum) FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0 AND NOT attisdropped), ')') END \
            FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace LEFT JOIN pg_class c ON c.oid = t.typrelid \
            WHERE {USER_SCHEMA_CONDITION} AND (t.typtype IN ('e', 'd') OR c.relkind = 'c')"
        );
        let mut types = BTreeSet::new();
        for [name, kind, definition] in query_text_rows(shell, &sql)? {
            let kind = if kind == "d" { "DOMAIN" } else { "TYPE" };
            self.created.insert(name.clone(), format!("CREATE {kind} {name} AS {definition}"));
            types.insert(name);
        }
        let needed = dependencies
            .sorted(self.tables.iter().chain(&self.views).chain(&self.routines), |name| types.contains(name));
        self.types =
            if all { types } else { needed.into_iter().filter(|name| types.contains(*name)).cloned().collect() };
        let sql = "SELECT format_type(contypid, NULL), format('ALTER DOMAIN %s ADD CONSTRAINT %I %s', \
                   format_type(contypid, NULL), conname, pg_get_constraintdef(oid)) \
                   FROM pg_constraint WHERE contypid <> 0 AND NOT convalidated ORDER BY 2";
        self.append_statements(shell, sql)
    }

    fn views(&mut self, shell: &mut Shell, dependencies: &Dependencies) -> Result<(), SqlError> {
        let sql = format!(
            "SELECT c.oid::regclass, c.relkind, c.relispopulated, ' WITH (' || array_to_string(c.reloptions, ', ') || ')', \
             pg_get_viewdef(c.oid) FROM {RELATIONS_JOIN_SQL} WHERE c.relkind IN ('v', 'm') AND {USER_SCHEMA_CONDITION}"
        );
        let mut filled = BTreeSet::new();
        for [name, kind, is_filled, options, query] in query_text_rows(shell, &sql)? {
            let (kind, data) = if kind == "m" { ("MATERIALIZED VIEW", "\n  WITH NO DATA") } else { ("VIEW", "") };
            let create = format!("CREATE {kind} {name}{options} AS\n{}{data}", query.trim_end_matches(';'));
            self.created.insert(name.clone(), create);
            if !data.is_empty() && is_filled == "t" {
                filled.insert(name);
            }
        }
        let sorted = dependencies.sorted(&self.views, |name| self.views.contains(name));
        let filled = sorted.into_iter().filter(|name| filled.contains(*name));
        self.after_rows.extend(filled.map(|name| format!("REFRESH MATERIALIZED VIEW {name}")));
        Ok(())
    }

    fn indexes(&mut self, shell: &mut Shell) -> Result<(), SqlError> {
        let sql = "SELECT indrelid::regclass, pg_get_indexdef(indexrelid) FROM pg_index WHERE indisvalid \
                   AND indexrelid NOT IN (SELECT conindid FROM pg_constraint WHERE contype IN ('p', 'u', 'x')) ORDER BY 2";
        self.append_statements(shell, sql)
    }

    fn constraints(&mut self, shell: &mut Shell, bodies: &mut CreateTableBodies) -> Result<(), SqlError> {
        let sql = "SELECT conrelid::regclass, format('CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)), \
                   contype = 'f' OR NOT convalidated, (SELECT inhparent::regclass::text FROM pg_inherits WHERE inhrelid = conrelid AND NOT conislocal) \
                   FROM pg_constraint WHERE contype <> 't' ORDER BY contype <> 'p', 2";
        for [table, constraint, is_late, parent] in query_text_rows(shell, sql)? {
            match bodies.get_mut(&table) {
                // The statement for the parent adds it to the partition.
                Some(_) if is_late == "t" && self.tables.contains(&parent) => {}
                Some(_) if is_late == "t" => self.after_rows.push(format!("ALTER TABLE {table} ADD {constraint}")),
                Some(lines) => lines.push(constraint),
                None => {}
            }
        }
        Ok(())
    }

    fn comments(&mut self, shell: &mut Shell) -> Result<(), SqlError> {
        let sql = "SELECT coalesce(i.indrelid, c.oid)::regclass::text, format('COMMENT ON %s %s%s IS %L', \
                CASE WHEN d.objsubid > 0 THEN 'COLUMN' WHEN c.relkind IN ('i', 'I') THEN 'INDEX' WHEN c.relkind = 'S' THEN 'SEQUENCE' \
                WHEN c.relkind = 'v' THEN 'VIEW' WHEN c.relkind = 'm' THEN 'MATERIALIZED VIEW' \
                ELSE 'TABLE' END, c.oid::regclass::text, '.' || quote_ident(a.attname), d.description) \
            FROM pg_description d JOIN pg_class c ON c.oid = d.objoid LEFT JOIN pg_index i ON i.indexrelid = c.oid \
            LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = d.objsubid WHERE d.classoid = 'pg_class'::regclass \
            UNION ALL SELECT k.conrelid::regclass::text, \
                format('COMMENT ON CONSTRAINT %I ON %s IS %L', k.conname, k.conrelid::regclass::text, d.description) \
            FROM pg_description d JOIN pg_constraint k ON k.oid = d.objoid WHERE d.classoid = 'pg_constraint'::regclass \
            UNION ALL SELECT format_type(objoid, NULL), format('COMMENT ON TYPE %s IS %L', format_type(objoid, NULL), description) \
            FROM pg_description WHERE classoid = 'pg_type'::regclass AND objoid >= 16384 \
            ORDER BY 2";
        self.append_statements(shell, sql)
    }

    /// Takes the statements for chosen relations from a query of relation and statement.
    fn append_statements(&mut self, shell: &mut Shell, sql: &str) -> Result<(), SqlError> {
        for [relation, statement] in query_text_rows(shell, sql)? {
            if self.is_selected(&relation) {
                self.after_rows.push(statement);
            }
        }
        Ok(())
    }
}

/// The statements that install the extensions, with those of their schemas that are not among `schemas`.
fn extensions(shell: &mut Shell, schemas: &BTreeSet<String>) -> Result<Vec<String>, SqlError> {
    let sql = "SELECT quote_ident(extname), quote_ident(nspname) FROM pg_extension e \
               JOIN pg_namespace n ON n.oid = e.extnamespace WHERE extname <> 'plpgsql' ORDER BY 1";
    let mut statements = Vec::new();
    for [name, schema] in query_text_rows(shell, sql)? {
        let create = format!("CREATE SCHEMA IF NOT EXISTS {schema}");
        let is_there = schemas.contains(&create) || matches!(schema.as_str(), "public" | "pg_catalog");
        statements.extend((!is_there).then_some(create));
        statements.push(format!("CREATE EXTENSION IF NOT EXISTS {name} WITH SCHEMA {schema}"));
    }
    Ok(statements)
}

/// SQL for the COLLATE clause of a column or domain, which is NULL if it has the collation of its type.
fn collate_clause_sql(collation: &str, ty: &str) -> String {
    format!(
        "(SELECT 'COLLATE ' || {COLLATION_NAME_SQL} FROM pg_collation k WHERE oid = {collation} \
         AND oid <> (SELECT typcollation FROM pg_type WHERE oid = {ty}))"
    )
}

/// A pattern with psql's `*` and `?` or sqlite's `%`, for ILIKE.
fn to_like_pattern(pattern: &str) -> String {
    pattern.replace('"', "").replace('\\', "\\\\").replace('_', "\\_").replace('*', "%").replace('?', "_")
}

/// The rows of a query of the catalog with `N` columns; NULL is empty.
pub(super) fn query_text_rows<const N: usize>(shell: &mut Shell, sql: &str) -> Result<Vec<[String; N]>, SqlError> {
    let rows = shell.query_rows(&qualify_with_pg_catalog(sql))?.rows.into_iter();
    Ok(rows
        .map(|mut row| std::array::from_fn(|at| row.get_mut(at).and_then(Option::take).unwrap_or_default()))
        .collect())
}

//! The statements that create tables and sequences, put together from `pg_catalog` with a query per kind of object.
//!
//! ```text
//!   before the rows   schemas, sequences, tables with their keys and checks
//!   after the rows    identities, owners of sequences, indexes, foreign keys and NOT VALID checks, comments
//! ```
//! So the order of the tables does not matter, even if they refer to each other. Relations are keyed by their `regclass` text.

use super::describe::OURS;
use super::literal;
use crate::client::SqlError;
use crate::repl::shell::Shell;
use std::collections::{BTreeMap, BTreeSet};

const RELATIONS: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace";

#[derive(Default)]
pub(super) struct Definitions {
    pub(super) before_rows: Vec<String>,
    pub(super) after_rows: Vec<String>,
    pub(super) tables: BTreeSet<String>,
    pub(super) sequences: BTreeSet<String>,
}

/// The lines of each CREATE TABLE.
type Bodies = BTreeMap<String, Vec<String>>;

impl Definitions {
    /// The relations whose names fit a pattern, with the sequences that they use; all if there is no pattern.
    pub(super) fn read(shell: &mut Shell, patterns: &[&str]) -> Result<Definitions, SqlError> {
        let mut all = Definitions::default();
        all.choose(shell, patterns)?;
        let mut bodies = all.columns(shell)?;
        all.sequences(shell, &bodies)?;
        all.indexes(shell)?;
        all.constraints(shell, &mut bodies)?;
        all.comments(shell)?;
        let tables =
            bodies.iter().map(|(table, lines)| format!("CREATE TABLE {table} (\n    {}\n)", lines.join(",\n    ")));
        all.before_rows.extend(tables);
        let schemas = all.schemas(shell, patterns.is_empty())?;
        all.before_rows.splice(..0, schemas);
        Ok(all)
    }

    fn choose(&mut self, shell: &mut Shell, patterns: &[&str]) -> Result<(), SqlError> {
        for pattern in if patterns.is_empty() { &["*"] } else { patterns } {
            let (exact, like) = (literal(pattern), literal(&like(pattern)));
            let sql = format!(
                "SELECT c.oid::regclass, c.relkind FROM {RELATIONS} WHERE c.relkind IN ('r', 'S') AND {OURS} AND \
                 (c.relname ILIKE {like} OR n.nspname || '.' || c.relname ILIKE {like} AND strpos({exact}, '.') > 0)"
            );
            let found = texts(shell, &sql)?;
            if found.is_empty() && !patterns.is_empty() {
                return Err(
                    SqlError::usage(format!("no table or sequence matches {pattern}")).with_hint("\\d lists them.")
                );
            }
            for [name, kind] in found {
                if kind == "r" { &mut self.tables } else { &mut self.sequences }.insert(name);
            }
        }
        Ok(())
    }

    fn has(&self, relation: &str) -> bool {
        self.tables.contains(relation) || self.sequences.contains(relation)
    }

    fn schemas(&self, shell: &mut Shell, with_empty: bool) -> Result<BTreeSet<String>, SqlError> {
        let sql = format!(
            "SELECT quote_ident(n.nspname), c.oid::regclass FROM pg_namespace n LEFT JOIN pg_class c ON c.relnamespace = n.oid \
             WHERE {OURS} AND n.nspname <> 'public'"
        );
        let used = texts(shell, &sql)?.into_iter().filter(|[_, relation]| with_empty || self.has(relation));
        Ok(used.map(|[schema, _]| format!("CREATE SCHEMA IF NOT EXISTS {schema}")).collect())
    }

    fn columns(&self, shell: &mut Shell) -> Result<Bodies, SqlError> {
        let sql = format!(
            "SELECT c.oid::regclass, concat_ws(' ', quote_ident(a.attname), format_type(a.atttypid, a.atttypmod), \
                 'DEFAULT ' || pg_get_expr(d.adbin, d.adrelid), CASE WHEN a.attnotnull THEN 'NOT NULL' END) \
             FROM {RELATIONS} JOIN pg_attribute a ON a.attrelid = c.oid \
             LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
             WHERE c.relkind = 'r' AND {OURS} AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum"
        );
        let mut bodies: Bodies = self.tables.iter().map(|table| (table.clone(), Vec::new())).collect();
        for [table, column] in texts(shell, &sql)? {
            bodies.entry(table).and_modify(|lines| lines.push(column));
        }
        Ok(bodies)
    }

    /// The chosen sequences, and those that a chosen table owns or draws a default from.
    fn sequences(&mut self, shell: &mut Shell, bodies: &Bodies) -> Result<(), SqlError> {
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
        for [name, ty, table, column, generated, options] in texts(shell, sql)? {
            let call = format!("nextval({}", literal(&name));
            if !self.has(&name) && !self.has(&table) && !bodies.values().flatten().any(|line| line.contains(&call)) {
                continue;
            }
            if self.has(&table) && !generated.is_empty() {
                let identity = format!("GENERATED {generated} AS IDENTITY (SEQUENCE NAME {name}{options})");
                self.after_rows.push(format!("ALTER TABLE {table} ALTER {column} ADD {identity}"));
            } else {
                self.before_rows.push(format!("CREATE SEQUENCE {name} AS {ty}{options}"));
                if self.has(&table) {
                    self.after_rows.push(format!("ALTER SEQUENCE {name} OWNED BY {table}.{column}"));
                }
            }
            self.sequences.insert(name);
        }
        Ok(())
    }

    fn indexes(&mut self, shell: &mut Shell) -> Result<(), SqlError> {
        let sql = "SELECT indrelid::regclass, pg_get_indexdef(indexrelid) FROM pg_index WHERE indisvalid \
                   AND indexrelid NOT IN (SELECT conindid FROM pg_constraint WHERE contype IN ('p', 'u')) ORDER BY 2";
        self.append(shell, sql)
    }

    fn constraints(&mut self, shell: &mut Shell, bodies: &mut Bodies) -> Result<(), SqlError> {
        let sql = "SELECT conrelid::regclass, format('CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)), \
                   contype = 'f' OR NOT convalidated FROM pg_constraint ORDER BY contype <> 'p', 2";
        for [table, constraint, is_late] in texts(shell, sql)? {
            match bodies.get_mut(&table) {
                Some(_) if is_late == "t" => self.after_rows.push(format!("ALTER TABLE {table} ADD {constraint}")),
                Some(lines) => lines.push(constraint),
                None => {}
            }
        }
        Ok(())
    }

    fn comments(&mut self, shell: &mut Shell) -> Result<(), SqlError> {
        let sql = "SELECT coalesce(i.indrelid, c.oid)::regclass, format('COMMENT ON %s %s%s IS %L', \
                CASE WHEN d.objsubid > 0 THEN 'COLUMN' WHEN c.relkind = 'i' THEN 'INDEX' WHEN c.relkind = 'S' THEN 'SEQUENCE' \
                ELSE 'TABLE' END, c.oid::regclass::text, '.' || quote_ident(a.attname), d.description) \
            FROM pg_description d JOIN pg_class c ON c.oid = d.objoid LEFT JOIN pg_index i ON i.indexrelid = c.oid \
            LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = d.objsubid WHERE d.classoid = 'pg_class'::regclass \
            UNION ALL SELECT k.conrelid::regclass, \
                format('COMMENT ON CONSTRAINT %I ON %s IS %L', k.conname, k.conrelid::regclass::text, d.description) \
            FROM pg_description d JOIN pg_constraint k ON k.oid = d.objoid WHERE d.classoid = 'pg_constraint'::regclass \
            ORDER BY 2";
        self.append(shell, sql)
    }

    /// Takes the statements for chosen relations from a query of relation and statement.
    fn append(&mut self, shell: &mut Shell, sql: &str) -> Result<(), SqlError> {
        for [relation, statement] in texts(shell, sql)? {
            if self.has(&relation) {
                self.after_rows.push(statement);
            }
        }
        Ok(())
    }
}

/// A pattern with psql's `*` and `?` or sqlite's `%`, for ILIKE.
fn like(pattern: &str) -> String {
    pattern.replace('"', "").replace('\\', "\\\\").replace('_', "\\_").replace('*', "%").replace('?', "_")
}

/// The rows of a query with `N` columns; NULL is empty.
pub(super) fn texts<const N: usize>(shell: &mut Shell, sql: &str) -> Result<Vec<[String; N]>, SqlError> {
    let rows = shell.rows(sql)?.rows.into_iter();
    Ok(rows
        .map(|mut row| std::array::from_fn(|at| row.get_mut(at).and_then(Option::take).unwrap_or_default()))
        .collect())
}

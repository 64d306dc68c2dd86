//! The second pass: creates and fills everything in the caller's transaction.
//!
//! A failure of a table or row fails the import. Everything else runs under a savepoint, and a refusal becomes a
//! remark.

use super::ImportRemark;
use super::dump::{Dump, Insert, TableContent};
use super::lex::excerpt;
use super::schema::{Column, Constraint, ConstraintKind, ForeignKey, Index, KeyPart, Table, View};
use super::translate::{self, Relation, Translation, Untranslatable};
use super::value::Value;
use crate::client::{Connection, ErrorKind, RowCollector, SqlError};
use crate::render::quoted;
use crate::repl::literal;
use indicatif::ProgressBar;
use quorate_sort::IndirectSort;

/// Bytes of rows that are handed to `COPY` at once.
const CHUNK_BYTES: usize = 256 << 10;

/// The outcome of an import.
#[derive(Debug, Default)]
pub struct ImportOutcome {
    /// The names of the tables, as SQL.
    pub tables: Vec<String>,
    /// The rows of all tables.
    pub rows: u64,
    /// The indexes, not counting those of keys.
    pub indexes: u64,
    /// The views.
    pub views: u64,
    /// In the order of the dump.
    pub remarks: Vec<ImportRemark>,
}

/// Loads the dump into the open transaction of `connection`, and moves `bar` by rows.
pub async fn load(dump: &Dump, connection: &mut dyn Connection, bar: &ProgressBar) -> Result<ImportOutcome, SqlError> {
    bar.set_length(dump.contents.iter().map(|content| content.rows).sum());
    let loaded = ImportOutcome { remarks: dump.remarks.clone(), ..ImportOutcome::default() };
    let mut loader = Loader { dump, connection, bar, loaded, has_citext: false };
    loader.run("SET LOCAL timezone = 'UTC'").await?;
    for (table, content) in dump.tables.iter().zip(&dump.contents) {
        bar.set_message(crate::render::sanitize_message(&table.name).to_string());
        loader.load_table(table, content).await?;
    }
    bar.set_message("indexes and constraints");
    for index in &dump.indexes {
        loader.load_index(index).await?;
    }
    // A foreign key needs the unique index of its parent.
    for is_foreign in [false, true] {
        for table in &dump.tables {
            for constraint in
                table.constraints.iter().filter(|it| matches!(it.rule, ConstraintKind::ForeignKey(_)) == is_foreign)
            {
                loader.load_constraint(table, constraint).await?;
            }
        }
    }
    loader.create_views().await?;
    loader.loaded.remarks.indirect_sort_by_key(|remark| remark.line);
    Ok(loader.loaded)
}

struct Loader<'a> {
    dump: &'a Dump,
    connection: &'a mut dyn Connection,
    bar: &'a ProgressBar,
    loaded: ImportOutcome,
    has_citext: bool,
}

impl Loader<'_> {
    async fn run(&mut self, sql: &str) -> Result<RowCollector, SqlError> {
        let mut rows = RowCollector::default();
        self.connection.run(sql, &mut rows).await.map(|_| rows)
    }

    /// Sets the savepoint before a statement, and creates the extension if the statement needs it.
    async fn begin_statement_savepoint(&mut self, sql: &str) -> Result<(), SqlError> {
        if !self.has_citext && sql.contains("citext") {
            self.run("CREATE EXTENSION IF NOT EXISTS citext").await?;
            self.has_citext = true;
        }
        self.run("SAVEPOINT attempt").await.map(drop)
    }

    /// Releases the savepoint after a success, or rolls back to it. The outer error ends the import.
    async fn end_statement_savepoint<T>(&mut self, done: Result<T, SqlError>) -> Result<Result<T, SqlError>, SqlError> {
        match &done {
            Err(error) if !is_skippable_error(error) => return done.map(Ok),
            Err(_) => drop(self.run("ROLLBACK TO attempt").await?),
            Ok(_) => {}
        }
        self.run("RELEASE attempt").await.map(|_| done)
    }

    /// Runs the statement that defines `object`. If it succeeds, adds a remark for each way in which it may differ from
    /// SQLite.
    async fn try_definition(
        &mut self,
        line: u64,
        object: &str,
        statement: Result<Translation, Untranslatable>,
    ) -> Result<Result<(), SqlError>, SqlError> {
        let Translation { sql, doubts } = match statement {
            Ok(statement) => statement,
            Err(refusal) => return Ok(Err(SqlError::usage_error(refusal))),
        };
        self.begin_statement_savepoint(&sql).await?;
        let done = self.run(&sql).await.map(drop);
        if done.is_ok() && !doubts.is_empty() {
            self.add_remark(line, object.to_owned(), format!("may differ from SQLite: {}", doubts.join("; ")));
        }
        self.end_statement_savepoint(done).await
    }

    /// Defines `object` or leaves it out. Returns whether it was defined.
    async fn define_or_skip(
        &mut self,
        line: u64,
        object: String,
        statement: Result<Translation, Untranslatable>,
    ) -> Result<bool, SqlError> {
        let done = self.try_definition(line, &object, statement).await?;
        Ok(done.map_err(|error| self.record_skipped(line, object, &error)).is_ok())
    }

    fn add_remark(&mut self, line: u64, object: String, fate: String) {
        self.loaded.remarks.push(ImportRemark { line, object, fate });
    }

    fn record_skipped(&mut self, line: u64, object: String, error: &SqlError) {
        self.add_remark(line, object, format!("left out: {}", skip_reason(error)));
    }

    async fn load_table(&mut self, table: &Table, content: &TableContent) -> Result<(), SqlError> {
        let name = quoted(&table.name);
        let mut generated = self.generated_columns(table).await?;
        // SQLite lets NULL into a primary key; such a key becomes a unique constraint.
        let mut has_key = !table.key().is_empty() && !has_nulls_in_key(table);
        loop {
            let sql = create_table_sql(table, &generated, has_key);
            self.begin_statement_savepoint(&sql).await?;
            self.bar.set_position(self.loaded.rows);
            let done = self.create_and_fill(&sql, table, content).await;
            let Err(error) = self.end_statement_savepoint(done).await? else { break };
            let state = error.sqlstate.as_deref().unwrap_or_default();
            if has_key && matches!(state, "23505" | "54000" | "42704") {
                has_key = false;
                self.record_skipped(table.line, format!("primary key of {name}"), &error);
            } else if !generated.is_empty() && state != "42P07" {
                for (column, _) in std::mem::take(&mut generated) {
                    self.record_skipped(table.line, format!("generated column {name}.{}", quoted(&column)), &error);
                }
            } else {
                let place = error.context.as_ref().map(|context| format!(" ({context})")).unwrap_or_default();
                return Err(SqlError { message: format!("table {name}: {}{place}", error.message), ..error });
            }
        }
        if let (Some(column), Some(id)) =
            (table.rowid_alias_column(), self.dump.last_assigned_id(table).filter(|id| *id > 0))
        {
            let sequence = format!("pg_catalog.pg_get_serial_sequence({}, {})", literal(&name), literal(&column.name));
            self.run(&format!("SELECT pg_catalog.setval({sequence}, {id})")).await?;
        }
        for column in table.stored_columns() {
            self.finish_column(table, column).await?;
        }
        for clause in &table.conflict_clauses {
            let fate = "left out: a conflict is an error, unless the INSERT has ON CONFLICT".to_owned();
            self.add_remark(table.line, format!("ON CONFLICT {clause} of {name}"), fate);
        }
        self.loaded.rows += content.rows;
        self.loaded.tables.push(name);
        Ok(())
    }

    /// The names and definitions of the generated columns whose expressions can be translated.
    async fn generated_columns(&mut self, table: &Table) -> Result<Vec<(String, String)>, SqlError> {
        let inputs: Vec<String> =
            table.stored_columns().map(|it| format!("NULL::{} AS {}", it.type_name(), quoted(&it.name))).collect();
        let (relation, mut definitions) = (Relation::from(table), Vec::new());
        for column in &table.columns {
            let Some(tokens) = &column.generated else { continue };
            let translated = translate::generated_column(&relation, column, tokens);
            let probe = |sql| format!("SELECT {sql} FROM (SELECT {}) AS t", inputs.join(", "));
            let probe = translated.clone().map(|(_, expression)| expression.map(probe));
            let is_valid = self
                .define_or_skip(table.line, format!("generated column {}", qualified_column_name(table, column)), probe)
                .await?;
            if let (true, Ok((ty, expression))) = (is_valid, translated) {
                definitions
                    .push((column.name.clone(), format!("{ty} GENERATED ALWAYS AS ({}) STORED", expression.sql)));
            }
        }
        Ok(definitions)
    }

    async fn create_and_fill(&mut self, create: &str, table: &Table, content: &TableContent) -> Result<(), SqlError> {
        self.run(create).await?;
        if content.rows == 0 {
            return Ok(());
        }
        let columns = column_list(table.stored_columns());
        self.run(&format!("COPY {} ({columns}) FROM STDIN", quoted(&table.name))).await?;
        let mut chunk = Vec::new();
        for (start, end) in &content.runs {
            let mut lexer = self.dump.lexer(*start, *end)?;
            while let Some(statement) = lexer.next_statement()? {
                for row in Insert::parse(&statement)?.into_table_rows(table, statement.start.line)? {
                    write_row(table, row, &mut chunk);
                    self.bar.inc(1);
                }
                if chunk.len() >= CHUNK_BYTES {
                    self.connection.copy_data(&std::mem::take(&mut chunk)).await?;
                    // An embedded session may never yield by itself, and ^C is noticed only when the task yields.
                    tokio::task::yield_now().await;
                }
            }
        }
        self.connection.copy_data(&chunk).await?;
        self.connection.copy_done(&mut RowCollector::default()).await.map(drop)
    }

    /// Sets the default of a column, and remarks on its type and collation.
    async fn finish_column(&mut self, table: &Table, column: &Column) -> Result<(), SqlError> {
        let path = qualified_column_name(table, column);
        if let Some(misfits) = &column.survey.misfits {
            let declared = if column.declared.is_empty() { "without a type" } else { &column.declared };
            let more =
                if misfits.count > 1 { format!(", the first of {} such values", misfits.count) } else { String::new() };
            let (ty, row, first) = (column.type_name(), misfits.row, &misfits.first);
            let fate = format!("declared {declared}, imported as {ty}: row {row} holds {first}{more}");
            self.add_remark(misfits.line, format!("column {path}"), fate);
        } else if column.survey.best_type().is_some_and(|ty| ty != column.ty) {
            let fate = format!("imported as {}, like the column that it refers to", column.type_name());
            self.add_remark(table.line, format!("column {path}"), fate);
        }
        if let Some(collation) = column.collation.as_ref().filter(|_| column.type_name() == "text") {
            self.add_remark(
                table.line,
                format!("collation {collation} of {path}"),
                "left out: texts compare by their bytes".to_owned(),
            );
        }
        let is_identity = table.rowid_alias_column().is_some_and(|identity| identity.name == column.name);
        let Some(default) = column.default.as_ref().filter(|_| !is_identity) else { return Ok(()) };
        let alter = format!("ALTER TABLE {} ALTER {} SET DEFAULT", quoted(&table.name), quoted(&column.name));
        let statement = translate::default(column, default).map(|value| value.map(|sql| format!("{alter} {sql}")));
        self.define_or_skip(table.line, format!("default of {path}"), statement).await.map(drop)
    }

    async fn load_index(&mut self, index: &Index) -> Result<(), SqlError> {
        let table = self.dump.table(&index.table).ok_or_else(|| format!("there is no table {}", quoted(&index.table)));
        let statement = table.and_then(|table| {
            let create = create_index_sql(table, Some(&index.name), index.is_unique, &index.parts)?;
            let Some(condition) = &index.condition else { return Ok(create) };
            let Translation { sql, doubts } = translate::index_condition(&table.into(), condition)?;
            Ok(Translation { sql: format!("{} WHERE {sql}", create.sql), doubts: [create.doubts, doubts].concat() })
        });
        let is_created = self.define_or_skip(index.line, format!("index {}", quoted(&index.name)), statement).await?;
        self.loaded.indexes += u64::from(is_created);
        Ok(())
    }

    async fn load_constraint(&mut self, table: &Table, constraint: &Constraint) -> Result<(), SqlError> {
        let name = quoted(&table.name);
        let named = constraint.name.as_ref().map(|name| format!("CONSTRAINT {} ", quoted(name))).unwrap_or_default();
        let add = |rule: String| format!("ALTER TABLE {name} ADD {named}{rule}");
        let unique = |parts: &[KeyPart]| match simple_key_columns_sql(table, parts) {
            Some(columns) => Ok(Translation::exact(add(format!("UNIQUE ({columns})")))),
            None => create_index_sql(table, None, true, parts),
        };
        let (kind, sql) = match &constraint.rule {
            ConstraintKind::PrimaryKey(parts) if has_nulls_in_key(table) => {
                let fate = "imported as a unique constraint, since rows have NULL in it".to_owned();
                self.add_remark(table.line, format!("primary key of {name}"), fate);
                ("primary key".to_owned(), unique(parts))
            }
            ConstraintKind::PrimaryKey(parts) if simple_key_columns_sql(table, parts).is_some() => return Ok(()),
            ConstraintKind::PrimaryKey(parts) | ConstraintKind::Unique(parts) => {
                ("unique constraint".to_owned(), unique(parts))
            }
            ConstraintKind::Check(tokens) => {
                let condition = translate::check(&table.into(), tokens);
                (
                    format!("check ({})", excerpt(tokens)),
                    condition.map(|it| it.map(|sql| add(format!("CHECK ({sql})")))),
                )
            }
            ConstraintKind::ForeignKey(key) => (
                format!("foreign key ({})", key.columns.join(", ")),
                self.foreign_key_sql(table, key).map(add).map(Translation::exact),
            ),
        };
        let own = constraint.name.as_ref().map(|name| format!(" {}", quoted(name))).unwrap_or_default();
        let object = format!("{kind}{own} of {name}");
        let Err(error) = self.try_definition(table.line, &object, sql.clone()).await? else { return Ok(()) };
        // SQLite checks foreign keys only on request, so old rows may break one that new rows should obey.
        let is_broken = matches!(error.sqlstate.as_deref(), Some("23503" | "23514"));
        let unchecked = sql.map(|statement| statement.map(|sql| sql + " NOT VALID"));
        if is_broken && self.try_definition(table.line, &object, unchecked).await?.is_ok() {
            self.add_remark(
                table.line,
                object,
                format!("imported as NOT VALID, for new rows only: {}", skip_reason(&error)),
            );
        } else {
            self.record_skipped(table.line, object, &error);
        }
        Ok(())
    }

    fn foreign_key_sql(&self, table: &Table, key: &ForeignKey) -> Result<String, Untranslatable> {
        let parent =
            self.dump.table(&key.parent).ok_or_else(|| format!("there is no table {}", quoted(&key.parent)))?;
        let columns = |table: &Table, names: &[String]| {
            let find = |name: &String| table.column(name).ok_or_else(|| format!("there is no column {}", quoted(name)));
            let found =
                if names.is_empty() { table.key() } else { names.iter().map(find).collect::<Result<_, _>>()? };
            Ok::<_, Untranslatable>(column_list(found))
        };
        let (own, theirs) = (columns(table, &key.columns)?, columns(parent, &key.parent_columns)?);
        if theirs.is_empty() {
            return Err(format!("{} has no primary key", quoted(&parent.name)));
        }
        Ok(format!("FOREIGN KEY ({own}) REFERENCES {} ({theirs}){}", quoted(&parent.name), key.options))
    }

    /// Creates the views. SQLite lets a view use one that is defined later, so those that fail are tried again.
    async fn create_views(&mut self) -> Result<(), SqlError> {
        let mut known: Vec<Relation> = self.dump.tables.iter().map(Relation::from).collect();
        let mut waiting: Vec<&View> = self.dump.views.iter().collect();
        loop {
            let (mut failed, before) = (Vec::new(), known.len());
            for view in waiting {
                let translated = translate::view(view, &known);
                let statement = translated.clone().map(|(statement, _)| statement);
                match self.try_definition(view.line, &format!("view {}", quoted(&view.name)), statement).await? {
                    Ok(()) => known.extend(translated.map(|(_, relation)| relation)),
                    Err(error) => failed.push((view, error)),
                }
            }
            if known.len() == before {
                self.loaded.views = (before - self.dump.tables.len()) as u64;
                failed.iter().for_each(|(view, error)| {
                    self.record_skipped(view.line, format!("view {}", quoted(&view.name)), error)
                });
                return Ok(());
            }
            waiting = failed.into_iter().map(|(view, _)| view).collect();
        }
    }
}

/// Whether the statement itself was refused, so that the import can go on without it.
fn is_skippable_error(error: &SqlError) -> bool {
    let classes = ["0A", "21", "22", "23", "2B", "3F", "42", "54", "55"];
    let is_of_statement = |state: &str| state != "42501" && classes.iter().any(|class| state.starts_with(class));
    error.kind == ErrorKind::Statement && error.sqlstate.as_deref().is_some_and(is_of_statement)
}

fn skip_reason(error: &SqlError) -> String {
    error.detail.as_ref().map_or_else(|| error.message.clone(), |detail| format!("{}. {detail}", error.message))
}

fn qualified_column_name(table: &Table, column: &Column) -> String {
    format!("{}.{}", quoted(&table.name), quoted(&column.name))
}

fn column_list<'c>(columns: impl IntoIterator<Item = &'c Column>) -> String {
    columns.into_iter().map(|column| quoted(&column.name)).collect::<Vec<_>>().join(", ")
}

fn has_nulls_in_key(table: &Table) -> bool {
    table.key().iter().any(|column| column.survey.has_nulls)
}

/// The columns of a key as SQL, unless it has an expression or a collation of its own.
fn simple_key_columns_sql(table: &Table, parts: &[KeyPart]) -> Option<String> {
    let column = |part: &KeyPart| {
        table.column(&part.column()?).filter(|column| part.collation.is_none() || part.collation == column.collation)
    };
    parts.iter().map(column).collect::<Option<Vec<_>>>().map(column_list)
}

fn create_table_sql(table: &Table, generated: &[(String, String)], has_key: bool) -> String {
    let identity = table.rowid_alias_column().map(|column| &column.name);
    let definition = |column: &Column| {
        let ty = match &column.generated {
            Some(_) => generated.iter().find(|(name, _)| *name == column.name)?.1.clone(),
            None if identity == Some(&column.name) => "bigint GENERATED BY DEFAULT AS IDENTITY".to_owned(),
            None => column.type_name().to_owned(),
        };
        Some(format!("{} {ty}{}", quoted(&column.name), if column.is_not_null { " NOT NULL" } else { "" }))
    };
    let key = has_key.then(|| format!("PRIMARY KEY ({})", column_list(table.key())));
    let elements: Vec<String> = table.columns.iter().filter_map(definition).chain(key).collect();
    format!("CREATE TABLE {} ({})", quoted(&table.name), elements.join(", "))
}

fn create_index_sql(
    table: &Table,
    name: Option<&str>,
    is_unique: bool,
    parts: &[KeyPart],
) -> Result<Translation, Untranslatable> {
    let mut doubts = Vec::new();
    let part = |part: &KeyPart| {
        let column = part.column().and_then(|name| table.column(&name));
        let sql = match column {
            Some(column) => quoted(&column.name),
            None => {
                let key = translate::index_key(&table.into(), &part.expression)?;
                // Only the key of a unique index can change a result.
                doubts.extend(key.doubts.into_iter().filter(|_| is_unique));
                format!("({})", key.sql)
            }
        };
        let sql = match part.collation.as_deref() {
            Some("nocase") if column.is_none_or(|column| column.type_name() == "text") => format!("lower({sql})"),
            None | Some("nocase") => sql,
            Some(other) => return Err(format!("there is no collation {other}")),
        };
        Ok(if part.is_descending { sql + " DESC" } else { sql })
    };
    let parts = parts.iter().map(part).collect::<Result<Vec<_>, _>>()?.join(", ");
    let (unique, name) = (if is_unique { "UNIQUE " } else { "" }, name.map(quoted).unwrap_or_default());
    Ok(Translation { sql: format!("CREATE {unique}INDEX {name} ON {} ({parts})", quoted(&table.name)), doubts })
}

/// Appends a line in the text format of `COPY`.
fn write_row(table: &Table, row: Vec<Value>, out: &mut Vec<u8>) {
    for (place, (column, value)) in table.stored_columns().zip(row).enumerate() {
        if place > 0 {
            out.push(b'\t');
        }
        let Some(text) = column.ty.input_text(value) else {
            out.extend_from_slice(b"\\N");
            continue;
        };
        for byte in text {
            match byte {
                b'\\' => out.extend_from_slice(b"\\\\"),
                b'\t' => out.extend_from_slice(b"\\t"),
                b'\n' => out.extend_from_slice(b"\\n"),
                b'\r' => out.extend_from_slice(b"\\r"),
                _ => out.push(byte),
            }
        }
    }
    out.push(b'\n');
}

//! The first pass over a dump: its definitions, a survey of each column's values, and where the rows of each table
//! stand.

use super::lex::{Lexer, Position, SqliteTokenCursor, Statement, Token, split_at_commas};
use super::schema::{ConstraintKind, Index, Table, View, parse_names};
use super::shadow::VirtualTable;
use super::types::Type;
use super::value::Value;
use super::{ImportRemark, unreadable_dump_error};
use crate::client::SqlError;
use crate::render::quoted;
use indicatif::ProgressBar;
use std::collections::HashMap;
use std::fs::File;
use std::io::{BufReader, Read as _, Seek as _, SeekFrom, Take};

/// A complete dump, after the first pass.
pub struct Dump {
    file: File,
    pub(super) tables: Vec<Table>,
    /// The rows of each table, indexed like `tables`.
    pub(super) contents: Vec<TableContent>,
    pub(super) indexes: Vec<Index>,
    pub(super) views: Vec<View>,
    pub(super) remarks: Vec<ImportRemark>,
    /// The index in `tables`, by lower-case name.
    places: HashMap<String, usize>,
    /// The last ids of `AUTOINCREMENT`, by the name of the table in lower case.
    sequences: HashMap<String, i64>,
    virtual_tables: Vec<VirtualTable>,
    is_in_transaction: bool,
}

/// The rows of a table.
#[derive(Debug, Default)]
pub(super) struct TableContent {
    pub rows: u64,
    /// The start position and end offset of each run of `INSERT` statements.
    pub runs: Vec<(Position, u64)>,
}

impl Dump {
    /// Reads the whole file, and moves `bar` by its bytes.
    pub fn read(file: File, bar: &ProgressBar) -> Result<Dump, SqlError> {
        let (tables, contents, indexes, views, remarks, places, sequences, virtual_tables) = Default::default();
        let is_in_transaction = false;
        let mut dump = Dump {
            file,
            tables,
            contents,
            indexes,
            views,
            remarks,
            places,
            sequences,
            virtual_tables,
            is_in_transaction,
        };
        let mut lexer = dump.lexer(Position { offset: 0, line: 1 }, u64::MAX)?;
        // The end of the statement before, and its line.
        let mut last = None;
        while let Some(statement) = lexer.next_statement()? {
            dump.record_statement(&statement, last.map_or(0, |(end, _)| end)..lexer.offset())?;
            last = Some((lexer.offset(), statement.start.line));
            bar.set_position(lexer.offset());
        }
        let (_, line) = last.ok_or_else(|| SqlError::usage_error("the dump is empty"))?;
        if dump.is_in_transaction {
            return Err(unreadable_dump_error(line, "the text ends without COMMIT, so it has been cut off"));
        }
        dump.leave_out_virtual_tables();
        dump.choose_types();
        Ok(dump)
    }

    /// Each table with the columns that stand in the dump, as SQLite's names.
    pub fn stored_columns(&self) -> impl Iterator<Item = (&str, Vec<&str>)> {
        self.tables.iter().map(|table| (&*table.name, table.stored_columns().map(|column| &*column.name).collect()))
    }

    /// Adds a remark on something that the text of the dump does not show.
    pub fn add_remark(&mut self, line: u64, object: String, fate: &str) {
        self.remarks.push(ImportRemark { line, object, fate: fate.to_owned() });
    }

    /// Reads the statements from `start` up to the offset `end`. All lexers share the position in the file.
    pub(super) fn lexer(&self, start: Position, end: u64) -> Result<Lexer<BufReader<Take<File>>>, SqlError> {
        let file = self.file.try_clone().and_then(|mut file| file.seek(SeekFrom::Start(start.offset)).map(|_| file));
        let file = file.map_err(|error| SqlError::io_action_error("read", "the dump", &error))?;
        Ok(Lexer::new(BufReader::with_capacity(1 << 16, file.take(end - start.offset)), start))
    }

    pub(super) fn table(&self, name: &str) -> Option<&Table> {
        self.tables.get(*self.places.get(&name.to_ascii_lowercase())?)
    }

    /// The greatest id that the table has given out.
    pub(super) fn last_assigned_id(&self, table: &Table) -> Option<i64> {
        table.rowid_alias_column()?.survey.greatest.max(self.sequences.get(&table.name.to_ascii_lowercase()).copied())
    }

    /// Records one statement. `bytes` spans from the end of the previous statement to the end of this one.
    fn record_statement(&mut self, statement: &Statement, bytes: std::ops::Range<u64>) -> Result<(), SqlError> {
        let (mut cursor, line) = (SqliteTokenCursor(&statement.tokens), statement.start.line);
        if cursor.eat("insert into") {
            return self.insert(statement, bytes);
        } else if cursor.eat("create") {
            return self
                .create(cursor, line)
                .ok_or_else(|| unreadable_dump_error(line, "this definition is not SQLite's"));
        } else if cursor.eat("begin") {
            self.is_in_transaction = true;
        } else if cursor.eat_any(&["commit", "end"]).is_some() {
            self.is_in_transaction = false;
        } else if cursor.eat("rollback") {
            return Err(unreadable_dump_error(line, "sqlite3 could not read the whole database")
                .with_hint("The file is damaged. `sqlite3 FILE .recover | sqlite3 NEW` saves what is left of it."));
        } else if cursor.eat_any(&["pragma", "analyze"]).is_none() && !self.is_no_op_removal(cursor) {
            return Err(unreadable_dump_error(line, "a dump of SQLite has no such statement")
                .with_hint("Run the script with sqlite3, and import the database that it makes."));
        }
        Ok(())
    }

    /// Whether a DROP or DELETE only prepares for later definitions, and removes nothing that the dump has defined.
    fn is_no_op_removal(&self, mut cursor: SqliteTokenCursor<'_>) -> bool {
        let verbs = ["delete from", "drop table if exists", "drop view if exists", "drop index if exists"];
        let name = cursor.eat_any(&verbs).and_then(|_| cursor.name());
        name.is_some_and(|name| self.table(&name).is_none())
    }

    fn create(&mut self, mut cursor: SqliteTokenCursor<'_>, line: u64) -> Option<()> {
        let kind = cursor.eat_any(&["table", "index", "unique index", "view", "trigger", "virtual table"])?;
        cursor.eat("if not exists");
        let name = cursor.name()?;
        match kind {
            "table" if is_sqlite_internal_table(&name) => {}
            "table" => {
                self.places.insert(name.to_ascii_lowercase(), self.tables.len());
                self.tables.push(Table::parse(name, line, cursor)?);
                self.contents.push(TableContent::default());
            }
            "view" => self.views.push(View::parse(name, line, cursor)?),
            "trigger" => self.add_remark(line, format!("trigger {}", quoted(&name)), "left out; write it in PL/pgSQL"),
            "virtual table" => self.virtual_tables.push(VirtualTable::new(name, line, cursor.0)),
            _ => self.indexes.push(Index::parse(name, line, kind == "unique index", cursor)?),
        }
        Some(())
    }

    /// Runs at the end of the dump, because after `VACUUM` a virtual table comes after its shadow tables.
    fn leave_out_virtual_tables(&mut self) {
        for owner in std::mem::take(&mut self.virtual_tables) {
            let mut shadows = Vec::new();
            while let Some(place) = self.tables.iter().position(|table| owner.owns_shadow_table(table)) {
                self.contents.remove(place);
                shadows.push(quoted(&self.tables.remove(place).name));
            }
            shadows.sort_unstable();
            let index =
                if shadows.is_empty() { String::new() } else { format!(", with its index in {}", shadows.join(", ")) };
            let fate = format!("left out{index}; a table of its content, if it has one, is imported");
            self.add_remark(owner.line, format!("virtual table {}", quoted(&owner.name)), &fate);
        }
        self.places = self.tables.iter().zip(0..).map(|(table, at)| (table.name.to_ascii_lowercase(), at)).collect();
    }

    fn insert(&mut self, statement: &Statement, bytes: std::ops::Range<u64>) -> Result<(), SqlError> {
        let (insert, line) = (Insert::parse(statement)?, statement.start.line);
        let Some(place) = self.places.get(&insert.table).copied() else {
            if !is_sqlite_internal_table(&insert.table) {
                return Err(unreadable_dump_error(line, format!("there is no table {}", quoted(&insert.table))));
            }
            insert.rows.iter().for_each(|row| self.record_internal_row(&insert.table, row, line));
            return Ok(());
        };
        let (table, content) = (&mut self.tables[place], &mut self.contents[place]);
        for row in insert.into_table_rows(table, line)? {
            content.rows += 1;
            let stored = table.columns.iter_mut().filter(|column| column.generated.is_none());
            stored.zip(&row).for_each(|(column, value)| column.survey.add(value, content.rows, line));
        }
        match content.runs.last_mut() {
            Some((_, end)) if *end == bytes.start => *end = bytes.end,
            _ => content.runs.push((statement.start, bytes.end)),
        }
        Ok(())
    }

    fn record_internal_row(&mut self, table: &str, row: &[Value], line: u64) {
        let name = |value: &Value| value.text().unwrap_or_default().to_owned();
        match (table, row) {
            ("sqlite_sequence", [table, Value::Integer(id)]) => {
                self.sequences.insert(name(table).to_ascii_lowercase(), *id);
            }
            // A dump defines a virtual table by a row of the schema.
            ("sqlite_schema" | "sqlite_master", [_, table, .., sql]) => {
                self.virtual_tables.push(VirtualTable::from_definition_sql(name(table), line, &name(sql)));
            }
            _ => {}
        }
    }

    fn choose_types(&mut self) {
        for column in self.tables.iter_mut().flat_map(|table| &mut table.columns) {
            column.ty = column.survey.best_type().unwrap_or(Type::Text);
        }
        // Both ends of a foreign key need the same type. Each round propagates the parents' types one table further.
        for _ in 0..self.tables.len() {
            let mut changes = Vec::new();
            for (place, table) in self.tables.iter().enumerate() {
                for (at, column) in table.columns.iter().enumerate() {
                    let ty = self.referenced_column_type(table, &column.name).filter(|ty| *ty != column.ty);
                    changes.extend(ty.filter(|ty| column.survey.allows(*ty)).map(|ty| (place, at, ty)));
                }
            }
            if changes.is_empty() {
                return;
            }
            changes.into_iter().for_each(|(place, at, ty)| self.tables[place].columns[at].ty = ty);
        }
    }

    /// The type of the column that a foreign key compares this one with.
    fn referenced_column_type(&self, table: &Table, column: &str) -> Option<Type> {
        table.constraints.iter().find_map(|constraint| {
            let ConstraintKind::ForeignKey(key) = &constraint.rule else { return None };
            let place = key.columns.iter().position(|name| name.eq_ignore_ascii_case(column))?;
            let parent = self.table(&key.parent)?;
            let named = key.parent_columns.get(place).and_then(|name| parent.column(name));
            Some(named.or_else(|| parent.key().get(place).copied())?.ty)
        })
    }
}

fn is_sqlite_internal_table(table: &str) -> bool {
    table.to_ascii_lowercase().starts_with("sqlite_")
}

/// An `INSERT` of constants.
pub(super) struct Insert {
    /// In lower case.
    table: String,
    columns: Option<Vec<String>>,
    rows: Vec<Vec<Value>>,
}

impl Insert {
    pub fn parse(statement: &Statement) -> Result<Insert, SqlError> {
        let row = |tokens: &[Token]| {
            split_at_commas(SqliteTokenCursor(tokens).take_parenthesized().filter(|_| tokens.len() == 1)?)
                .map(Value::of)
                .collect()
        };
        let parse = |mut cursor: SqliteTokenCursor<'_>| {
            cursor.eat("insert into");
            let (table, columns) =
                (cursor.name()?.to_ascii_lowercase(), cursor.take_parenthesized().and_then(parse_names));
            cursor.eat("values").then_some(())?;
            Some(Insert { table, columns, rows: split_at_commas(cursor.0).map(row).collect::<Option<_>>()? })
        };
        parse(SqliteTokenCursor(&statement.tokens))
            .ok_or_else(|| unreadable_dump_error(statement.start.line, "these values are not constants"))
    }

    /// The rows, each with the values of the table's stored columns in their order.
    pub fn into_table_rows(self, table: &Table, line: u64) -> Result<Vec<Vec<Value>>, SqlError> {
        let width = table.stored_columns().count();
        let is_in_order = |names: &Vec<String>| {
            names.len() == width
                && table.stored_columns().zip(names).all(|(column, name)| column.name.eq_ignore_ascii_case(name))
        };
        if self.columns.as_ref().is_none_or(is_in_order) && self.rows.iter().all(|row| row.len() == width) {
            return Ok(self.rows);
        }
        Err(unreadable_dump_error(
            line,
            format!("a row must give the {width} columns of {} in their order", quoted(&table.name)),
        )
        .with_hint("Run the script with sqlite3, and import the database that it makes."))
    }
}

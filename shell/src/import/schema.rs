//! The definitions of SQLite's tables, indexes and views. Expressions stay tokens until all names are known.

use super::lex::{SqliteTokenCursor, Token, split_at_commas};
use super::types::{ColumnValueSummary, Type};

/// Words that end the type of a column.
const CONSTRAINT_KEYWORDS: [&str; 11] =
    ["constraint", "primary", "not", "null", "unique", "check", "default", "collate", "references", "generated", "as"];
const REFERENTIAL_ACTIONS: [&str; 5] = ["SET NULL", "SET DEFAULT", "CASCADE", "RESTRICT", "NO ACTION"];

#[derive(Debug, Default)]
pub struct Table {
    pub name: String,
    pub line: u64,
    pub columns: Vec<Column>,
    pub constraints: Vec<Constraint>,
    pub is_without_rowid: bool,
    /// The resolutions of `ON CONFLICT` clauses other than SQLite's default.
    pub conflict_clauses: Vec<&'static str>,
}

#[derive(Debug)]
pub struct Column {
    pub name: String,
    /// The words of the declared type, in lower case.
    pub declared: String,
    pub is_not_null: bool,
    /// A collation other than `BINARY`, in lower case.
    pub collation: Option<String>,
    pub default: Option<Vec<Token>>,
    /// The expression of a generated column, whose values a dump leaves out.
    pub generated: Option<Vec<Token>>,
    pub survey: ColumnValueSummary,
    pub ty: Type,
}

#[derive(Debug)]
pub struct Constraint {
    pub name: Option<String>,
    pub rule: ConstraintKind,
}

#[derive(Debug)]
pub enum ConstraintKind {
    PrimaryKey(Vec<KeyPart>),
    Unique(Vec<KeyPart>),
    Check(Vec<Token>),
    ForeignKey(ForeignKey),
}

/// A column or an expression of a key or an index.
#[derive(Clone, Debug)]
pub struct KeyPart {
    pub expression: Vec<Token>,
    pub collation: Option<String>,
    pub is_descending: bool,
}

#[derive(Debug)]
pub struct ForeignKey {
    pub columns: Vec<String>,
    pub parent: String,
    /// Empty for the parent's primary key.
    pub parent_columns: Vec<String>,
    /// Actions and deferral, as SQL with a space before it.
    pub options: String,
}

#[derive(Debug)]
pub struct Index {
    pub name: String,
    pub line: u64,
    pub table: String,
    pub is_unique: bool,
    pub parts: Vec<KeyPart>,
    pub condition: Option<Vec<Token>>,
}

#[derive(Debug)]
pub struct View {
    pub name: String,
    pub line: u64,
    pub columns: Vec<String>,
    pub query: Vec<Token>,
}

impl Table {
    /// Parses the rest of `CREATE TABLE`, after the name.
    pub fn parse(name: String, line: u64, mut cursor: SqliteTokenCursor<'_>) -> Option<Table> {
        let mut table = Table { name, line, ..Table::default() };
        for element in split_at_commas(cursor.take_parenthesized()?) {
            let mut element = SqliteTokenCursor(element);
            let is_column = !element.0.first()?.is_any(&["constraint", "primary", "unique", "check", "foreign"]);
            if is_column {
                table.columns.push(Column::parse(&mut element)?);
            }
            while !element.0.is_empty() {
                table.parse_clause(&mut element, is_column)?;
            }
        }
        table.is_without_rowid = cursor.0.iter().any(|word| word.is("rowid"));
        Some(table)
    }

    /// Reads one clause of the last column, or of the table.
    fn parse_clause(&mut self, cursor: &mut SqliteTokenCursor<'_>, is_column: bool) -> Option<()> {
        let name = if cursor.eat("constraint") { cursor.name() } else { None };
        let column = self.columns.last_mut()?;
        let own = [Token::Quoted(column.name.clone())];
        let key = |cursor: &mut SqliteTokenCursor<'_>| {
            parse_key_parts(if is_column { &own } else { cursor.take_parenthesized()? })
        };
        let rule = if cursor.eat("primary key") {
            ConstraintKind::PrimaryKey(key(cursor)?)
        } else if cursor.eat("unique") {
            ConstraintKind::Unique(key(cursor)?)
        } else if cursor.eat("check") {
            ConstraintKind::Check(cursor.take_parenthesized()?.to_vec())
        } else if cursor.eat("foreign key") {
            let columns = parse_names(cursor.take_parenthesized()?)?;
            cursor.eat("references").then_some(())?;
            ConstraintKind::ForeignKey(ForeignKey::parse(columns, cursor)?)
        } else if cursor.eat("references") {
            ConstraintKind::ForeignKey(ForeignKey::parse(vec![column.name.clone()], cursor)?)
        } else if cursor.eat("on conflict") {
            let resolution = cursor.eat_any(&["ABORT", "ROLLBACK", "FAIL", "IGNORE", "REPLACE"])?;
            self.conflict_clauses.extend(Some(resolution).filter(|resolution| *resolution != "ABORT"));
            return Some(());
        } else {
            return if cursor.0.is_empty() { Some(()) } else { column.parse_clause(cursor) };
        };
        self.constraints.push(Constraint { name, rule });
        Some(())
    }

    /// The column that SQLite knows by this name.
    pub fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|column| column.name.eq_ignore_ascii_case(name))
    }

    /// The columns whose values stand in a dump.
    pub fn stored_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|column| column.generated.is_none())
    }

    /// The columns of the primary key; empty without one.
    pub fn key(&self) -> Vec<&Column> {
        let parts = self.constraints.iter().flat_map(|constraint| match &constraint.rule {
            ConstraintKind::PrimaryKey(parts) => &parts[..],
            _ => &[],
        });
        parts.filter_map(|part| self.column(&part.column()?)).collect()
    }

    /// The `INTEGER PRIMARY KEY`, which SQLite fills when a row leaves it out.
    pub fn rowid_alias_column(&self) -> Option<&Column> {
        let [column] = self.key()[..] else { return None };
        (column.declared == "integer" && column.ty == Type::Bigint && !self.is_without_rowid).then_some(column)
    }
}

impl Column {
    /// The type as SQL.
    pub fn type_name(&self) -> &'static str {
        if self.ty == Type::Text && self.collation.as_deref() == Some("nocase") { "citext" } else { self.ty.sql() }
    }

    fn parse(cursor: &mut SqliteTokenCursor<'_>) -> Option<Column> {
        let name = cursor.take()?.name()?;
        let length = cursor.0.iter().position(|token| token.is_any(&CONSTRAINT_KEYWORDS)).unwrap_or(cursor.0.len());
        let words: Vec<String> = cursor.0.split_off(..length)?.iter().filter_map(Token::name).collect();
        let declared = words.join(" ").to_ascii_lowercase();
        let survey = ColumnValueSummary::new(&declared);
        let (collation, default, generated) = (None, None, None);
        Some(Column { name, declared, is_not_null: false, collation, default, generated, survey, ty: Type::Text })
    }

    fn parse_clause(&mut self, cursor: &mut SqliteTokenCursor<'_>) -> Option<()> {
        if cursor.eat("not null") {
            self.is_not_null = true;
        } else if cursor.eat("default") {
            let length = if cursor.0.first()?.is_any(&["+", "-"]) { 2 } else { 1 };
            self.default = Some(cursor.0.split_off(..length)?.to_vec());
        } else if cursor.eat("collate") {
            self.collation = parse_collation(cursor.take()?);
        } else if cursor.eat("generated always as") || cursor.eat("as") {
            self.generated = Some(cursor.take_parenthesized()?.to_vec());
        } else {
            // None of these changes what a row may hold.
            cursor.eat_any(&["null", "asc", "desc", "autoincrement", "stored", "virtual"])?;
        }
        Some(())
    }
}

impl KeyPart {
    /// The name, if the part is no expression.
    pub fn column(&self) -> Option<String> {
        if let [name] = &self.expression[..] { name.name() } else { None }
    }
}

impl ForeignKey {
    /// Reads what follows `REFERENCES`.
    fn parse(columns: Vec<String>, cursor: &mut SqliteTokenCursor<'_>) -> Option<ForeignKey> {
        let parent = cursor.name()?;
        let parent_columns = parse_names(cursor.take_parenthesized().unwrap_or_default())?;
        let (mut actions, mut deferral) = (String::new(), "");
        loop {
            if let Some(event) = cursor.eat_any(&["ON DELETE", "ON UPDATE"]) {
                actions += &format!(" {event} {}", cursor.eat_any(&REFERENTIAL_ACTIONS)?);
            } else if cursor.eat("deferrable initially deferred") {
                deferral = " DEFERRABLE INITIALLY DEFERRED";
            } else if cursor.eat("match") {
                // SQLite reads every MATCH as SIMPLE.
                cursor.take();
            } else if cursor.eat_any(&["not deferrable", "deferrable"]).is_some() {
                cursor.eat_any(&["initially deferred", "initially immediate"]);
            } else {
                return Some(ForeignKey { columns, parent, parent_columns, options: actions + deferral });
            }
        }
    }
}

impl Index {
    /// Reads what follows the name in `CREATE INDEX`.
    pub fn parse(name: String, line: u64, is_unique: bool, mut cursor: SqliteTokenCursor<'_>) -> Option<Index> {
        cursor.eat("on").then_some(())?;
        let (table, parts) = (cursor.name()?, parse_key_parts(cursor.take_parenthesized()?)?);
        let condition = cursor.eat("where").then(|| cursor.0.to_vec());
        Some(Index { name, line, table, is_unique, parts, condition })
    }
}

impl View {
    /// Reads what follows the name in `CREATE VIEW`.
    pub fn parse(name: String, line: u64, mut cursor: SqliteTokenCursor<'_>) -> Option<View> {
        let columns = parse_names(cursor.take_parenthesized().unwrap_or_default())?;
        cursor.eat("as").then(|| View { name, line, columns, query: cursor.0.to_vec() })
    }
}

pub fn parse_names(tokens: &[Token]) -> Option<Vec<String>> {
    split_at_commas(tokens).map(|name| name.first()?.name()).collect()
}

fn parse_collation(name: &Token) -> Option<String> {
    name.name().map(|name| name.to_ascii_lowercase()).filter(|name| name != "binary")
}

fn parse_key_parts(tokens: &[Token]) -> Option<Vec<KeyPart>> {
    let part = |mut tokens: &[Token]| {
        let (mut is_descending, mut collated) = (false, None);
        while let [before @ .., last] = tokens
            && !before.is_empty()
            && last.is_any(&["asc", "desc", "autoincrement"])
        {
            (tokens, is_descending) = (before, is_descending || last.is("desc"));
        }
        if let [before @ .., word, name] = tokens
            && word.is("collate")
        {
            (tokens, collated) = (before, parse_collation(name));
        }
        (!tokens.is_empty()).then(|| KeyPart { expression: tokens.to_vec(), collation: collated, is_descending })
    };
    split_at_commas(tokens).map(part).collect()
}

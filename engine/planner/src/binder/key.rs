//! PRIMARY KEY, UNIQUE and CREATE INDEX: their columns, and the names that PostgreSQL would choose for them.

use super::Binder;
use super::scope::{ident, name_parts, name_span};
use crate::catalog::{ColumnId, IndexColumn, SchemaId, Table};
use crate::plan::ddl::NewIndex;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Category, Type};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

/// Longest name, in bytes.
const MOST_NAME: usize = 63;

/// What a list of key columns belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyKind {
    Primary,
    Unique,
    Index,
}

/// A PRIMARY KEY or UNIQUE as declared, before it has a name.
pub(super) struct Key {
    pub(super) kind: KeyKind,
    pub(super) name: Option<String>,
    pub(super) columns: Vec<IndexColumn>,
    pub(super) nulls_equal: bool,
    pub(super) span: Span,
}

impl Key {
    /// Whether PostgreSQL makes one index of both.
    pub(super) fn is_same(&self, other: &Key) -> bool {
        self.columns == other.columns && self.nulls_equal == other.nulls_equal
    }
}

impl Binder<'_> {
    /// A constraint of a column: `id int PRIMARY KEY`.
    pub(super) fn column_key(
        &self,
        table: &Table,
        column: &ast::Ident,
        option: &ast::ColumnOptionDef,
    ) -> Result<Option<Key>> {
        let ast::ColumnOptionDef { name, option } = option;
        let own = [plain_key(column)];
        let mut key = match option {
            ast::ColumnOption::PrimaryKey(key) => self.primary_key(table, key, Some(&own), column.span)?,
            ast::ColumnOption::Unique(key) => self.unique_key(table, key, Some(&own), column.span)?,
            _ => return Ok(None),
        };
        key.name = name.as_ref().map(ident).or(key.name);
        Ok(Some(key))
    }

    /// A constraint of a table: `PRIMARY KEY (a, b)`.
    pub(super) fn table_key(&self, table: &Table, constraint: &ast::TableConstraint) -> Result<Option<Key>> {
        match constraint {
            ast::TableConstraint::PrimaryKey(key) => self.primary_key(table, key, None, constraint.span()).map(Some),
            ast::TableConstraint::Unique(key) => self.unique_key(table, key, None, constraint.span()).map(Some),
            _ => Ok(None),
        }
    }

    fn primary_key(
        &self,
        table: &Table,
        key: &ast::PrimaryKeyConstraint,
        own: Option<&[ast::IndexColumn]>,
        span: Span,
    ) -> Result<Key> {
        let ast::PrimaryKeyConstraint {
            name,
            index_name,
            index_type,
            columns,
            include,
            index_options,
            characteristics,
        } = key;
        let foreign = [(index_name.is_some(), "an index name"), (index_type.is_some(), "an index type")];
        self.refuse_foreign("PRIMARY KEY", &foreign, span)?;
        self.refuse(!include.is_empty(), "INCLUDE", "Leave it out.", span)?;
        self.refuse(!index_options.is_empty(), "an index option", "Leave it out.", span)?;
        self.refuse_deferred(characteristics.as_ref())?;
        let columns = self.key_columns(table, own.unwrap_or(columns), KeyKind::Primary)?;
        Ok(Key { kind: KeyKind::Primary, name: name.as_ref().map(ident), columns, nulls_equal: false, span })
    }

    fn unique_key(
        &self,
        table: &Table,
        key: &ast::UniqueConstraint,
        own: Option<&[ast::IndexColumn]>,
        span: Span,
    ) -> Result<Key> {
        let ast::UniqueConstraint {
            name,
            index_name,
            index_type_display,
            index_type,
            columns,
            include,
            index_options,
            characteristics,
            nulls_distinct,
        } = key;
        let foreign = [
            (index_name.is_some(), "an index name"),
            (*index_type_display != ast::KeyOrIndexDisplay::None, "KEY"),
            (index_type.is_some(), "an index type"),
        ];
        self.refuse_foreign("UNIQUE", &foreign, span)?;
        self.refuse(!include.is_empty(), "INCLUDE", "Leave it out.", span)?;
        self.refuse(!index_options.is_empty(), "an index option", "Leave it out.", span)?;
        self.refuse_deferred(characteristics.as_ref())?;
        let columns = self.key_columns(table, own.unwrap_or(columns), KeyKind::Unique)?;
        let nulls_equal = *nulls_distinct == ast::NullsDistinctOption::NotDistinct;
        Ok(Key { kind: KeyKind::Unique, name: name.as_ref().map(ident), columns, nulls_equal, span })
    }

    /// The index of a PRIMARY KEY or UNIQUE, under the name given or chosen.
    pub(super) fn new_key(&self, table: &Table, key: Key, taken: &mut Vec<String>) -> NewIndex {
        let Key { kind, name, columns, nulls_equal, span: _ } = key;
        let name = name.unwrap_or_else(|| {
            let columns = index_column_names(table, &columns);
            match kind {
                KeyKind::Primary => self.choose_constraint_name(table, None, "pkey", taken),
                _ => self.choose_constraint_name(table, Some(&columns), "key", taken),
            }
        });
        taken.push(name.clone());
        NewIndex { name, columns, unique: true, constraint: true, nulls_equal }
    }

    /// Key columns of PRIMARY KEY, UNIQUE or CREATE INDEX.
    pub(super) fn key_columns(
        &self,
        table: &Table,
        columns: &[ast::IndexColumn],
        kind: KeyKind,
    ) -> Result<Vec<IndexColumn>> {
        let mut keys: Vec<IndexColumn> = Vec::with_capacity(columns.len());
        for column in columns {
            let (name, key) = self.key_column(table, column, kind)?;
            if kind != KeyKind::Index && keys.iter().any(|known| known.column == key.column) {
                let what = if kind == KeyKind::Primary { "primary key" } else { "unique" };
                let message = format!("column \"{}\" appears twice in {what} constraint", ident(name));
                return self.fail(SqlState::DUPLICATE_COLUMN, message, name.span);
            }
            keys.push(key);
        }
        Ok(keys)
    }

    fn key_column<'c>(
        &self,
        table: &Table,
        column: &'c ast::IndexColumn,
        kind: KeyKind,
    ) -> Result<(&'c ast::Ident, IndexColumn)> {
        let ast::IndexColumn { column: ast::OrderByExpr { expr, options, with_fill }, operator_class } = column;
        let ast::OrderByOptions { sort, nulls_first } = options;
        let (plain, collation) = match expr {
            ast::Expr::Collate { expr, collation } => (&**expr, Some(collation)),
            plain => (plain, None),
        };
        let ast::Expr::Identifier(name) = plain else {
            let error = Error::unsupported("indexes on expressions are not supported", "Index plain columns.");
            return Err(self.at(error, expr.span()));
        };
        self.refuse(with_fill.is_some(), "WITH FILL", "Leave it out.", name.span)?;
        if let Some(collation) = collation {
            self.bytewise(collation, name.span)?;
        }
        let wanted = ident(name);
        let Some(place) = table.place_of_name(&wanted) else {
            let what = if kind == KeyKind::Index { "" } else { " named in key" };
            let message = format!("column \"{wanted}\"{what} does not exist");
            return self.fail(SqlState::UNDEFINED_COLUMN, message, name.span);
        };
        let found = &table.columns[place];
        if !found.ty.is_orderable() || found.ty == Type::Json {
            let ty = found.ty.sql_name();
            let message = format!("data type {ty} has no default operator class for access method \"btree\"");
            return self.fail(SqlState::UNDEFINED_OBJECT, message, name.span);
        }
        if let Some(class) = operator_class {
            let class = name_parts(class)?.pop().unwrap_or_default();
            let hint = "Indexes are ordered as ORDER BY orders: leave the operator class out.";
            self.refuse(!is_ordered_so(&class, &found.ty), &format!("operator class \"{class}\""), hint, name.span)?;
        }
        let descending = matches!(sort, Some(ast::OrderBySort::Desc));
        if nulls_first.is_some_and(|first| first != descending) {
            let hint = "NULLs are last in ascending and first in descending indexes.";
            return Err(self.at(Error::unsupported("this order of NULLs is not supported", hint), name.span));
        }
        Ok((name, IndexColumn { column: found.id, descending }))
    }

    /// Collations under which strings are ordered by their bytes, as they are here.
    pub(super) fn bytewise(&self, collation: &ast::ObjectName, span: Span) -> Result<()> {
        let bare = name_parts(collation)?.pop().unwrap_or_default();
        let is_bytewise = matches!(bare.as_str(), "C" | "POSIX" | "default" | "ucs_basic" | "C.UTF-8" | "c" | "posix");
        let what = format!("collation \"{bare}\"");
        self.refuse(!is_bytewise, &what, "Strings are ordered by their bytes: use \"C\".", span)
    }

    /// `table_column_label`, with a number if that name is taken: for relations.
    pub(super) fn choose_name(
        &self,
        schema: SchemaId,
        first: &str,
        second: Option<&str>,
        label: &str,
        taken: &[String],
    ) -> String {
        let is_taken = |name: &str| {
            taken.iter().any(|known| known == name) || self.context.catalog.relation_in(schema, name).is_some()
        };
        numbered(first, second, label, &is_taken)
    }

    /// The same for a constraint: no other of the schema has the name.
    pub(super) fn choose_constraint_name(
        &self,
        table: &Table,
        second: Option<&str>,
        label: &str,
        taken: &[String],
    ) -> String {
        let catalog = self.context.catalog;
        let is_taken = |name: &str| {
            taken.iter().any(|known| known == name)
                || catalog.relation_in(table.schema, name).is_some()
                || has_constraint(table, name)
                || catalog.has_constraint(table.schema, name)
        };
        numbered(&table.name, second, label, &is_taken)
    }

    /// Fails if a relation of this name exists.
    pub(super) fn refuse_taken(&self, schema: SchemaId, name: &str, span: Span) -> Result<()> {
        match self.context.catalog.relation_in(schema, name) {
            None => Ok(()),
            Some(_) => self.fail(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists"), span),
        }
    }

    /// A name that is one word.
    pub(super) fn bare_name(&self, name: &ast::ObjectName) -> Result<String> {
        match name_parts(name)?.as_mut_slice() {
            [only] => Ok(std::mem::take(only)),
            _ => {
                self.fail(SqlState::SYNTAX_ERROR, format!("\"{name}\" must be a name without schema"), name_span(name))
            }
        }
    }
}

/// Whether a table has a constraint of this name.
pub(super) fn has_constraint(table: &Table, name: &str) -> bool {
    table.all_indexes().any(|index| index.constraint && index.name == name)
        || table.checks.iter().any(|check| check.name == name)
        || table.foreign_keys.iter().any(|key| key.name == name)
}

/// Whether an operator class orders values as ours are ordered: all default ones do, and those that compare bytes.
fn is_ordered_so(class: &str, ty: &Type) -> bool {
    let is_string = ty.category() == Category::String;
    class == format!("{}_ops", ty.internal_name())
        || is_string && ["text_ops", "varchar_ops", "bpchar_ops"].contains(&class)
        || is_string && ["text_pattern_ops", "varchar_pattern_ops", "bpchar_pattern_ops"].contains(&class)
}

/// A key over one column, as the table form has it.
fn plain_key(name: &ast::Ident) -> ast::IndexColumn {
    ast::IndexColumn {
        column: ast::OrderByExpr {
            expr: ast::Expr::Identifier(name.clone()),
            options: ast::OrderByOptions { sort: None, nulls_first: None },
            with_fill: None,
        },
        operator_class: None,
    }
}

/// Names of columns, joined.
pub(super) fn column_names(table: &Table, columns: impl Iterator<Item = ColumnId>) -> String {
    let names: Vec<&str> = columns.filter_map(|id| table.column(id)).map(|column| column.name.as_str()).collect();
    names.join("_")
}

/// Names of the columns of an index, joined: one that occurs again has a number.
pub(super) fn index_column_names(table: &Table, columns: &[IndexColumn]) -> String {
    let mut names: Vec<String> = Vec::with_capacity(columns.len());
    for column in columns.iter().filter_map(|key| table.column(key.column)) {
        let numbers = (1..).map(|number| format!("{}{number}", column.name));
        let name = std::iter::once(column.name.clone()).chain(numbers).find(|name| !names.contains(name));
        names.extend(name);
    }
    names.join("_")
}

fn numbered(first: &str, second: Option<&str>, label: &str, is_taken: &dyn Fn(&str) -> bool) -> String {
    let labels = std::iter::once(label.to_owned()).chain((1..).map(|number| format!("{label}{number}")));
    let mut names = labels.map(|label| object_name(first, second, &label));
    names.find(|name| !is_taken(name)).unwrap_or_default()
}

/// `first_second_label`; what is too long for a name is taken from the longer of the first two.
fn object_name(first: &str, second: Option<&str>, label: &str) -> String {
    let most = MOST_NAME - label.len() - 1 - second.map_or(0, |_| 1);
    let (mut a, mut b) = (first.len(), second.map_or(0, str::len));
    while a + b > most {
        if a > b { a -= 1 } else { b -= 1 }
    }
    let cut = |name: &str, bytes: usize| name[..name.floor_char_boundary(bytes)].to_owned();
    match second {
        Some(second) => format!("{}_{}_{label}", cut(first, a), cut(second, b)),
        None => format!("{}_{label}", cut(first, a)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_are_cut_as_postgresql_cuts_them() {
        let table = "a_very_long_table_name_that_goes_on_and_on_for_ever";
        let column = "another_long_column_name_that_is_long";
        let name = |label| object_name(table, Some(column), label);
        assert_eq!(name("check"), "a_very_long_table_name_that__another_long_column_name_tha_check");
        assert_eq!(name("key"), "a_very_long_table_name_that_g_another_long_column_name_that_key");
        assert_eq!(object_name("t", None, "pkey"), "t_pkey");
        assert_eq!(object_name(&"é".repeat(40), None, "pkey").len(), 63);
    }
}

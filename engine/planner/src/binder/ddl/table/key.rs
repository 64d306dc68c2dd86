//! PRIMARY KEY and UNIQUE, and the names that PostgreSQL would choose for indexes and constraints.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_parts, name_span};
use crate::catalog::{ColumnId, IndexColumn, SchemaId, Table};
use crate::plan::changes::ddl::NewIndex;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::MAX_NAME_BYTES;
use quorate_types::meter;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::cell::Cell;

/// The kind of index or constraint that a list of key columns belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::binder) enum KeyKind {
    Primary,
    Unique,
    Exclusion,
    Index,
}

/// A PRIMARY KEY, UNIQUE or EXCLUDE as declared, before it has a name.
pub(in crate::binder) struct DeclaredKey {
    pub(in crate::binder) kind: KeyKind,
    pub(in crate::binder) name: Option<String>,
    /// The index, still unnamed.
    pub(in crate::binder) index: NewIndex,
    pub(in crate::binder) span: Span,
}

impl DeclaredKey {
    /// Whether PostgreSQL makes one index of both.
    pub(in crate::binder) fn is_same(&self, other: &DeclaredKey) -> bool {
        self.index == other.index
    }
}

impl Binder<'_> {
    /// A constraint of a column: `id int PRIMARY KEY`.
    pub(super) fn column_key(
        &mut self,
        table: &Table,
        column: &ast::Ident,
        option: &ast::ColumnOptionDef,
    ) -> Result<Option<DeclaredKey>> {
        let ast::ColumnOptionDef { name, option } = option;
        let own = [single_column_key(column)];
        let mut key = match option {
            ast::ColumnOption::PrimaryKey(key) => self.primary_key(table, key, Some(&own), column.span)?,
            ast::ColumnOption::Unique(key) => self.unique_key(table, key, Some(&own), column.span)?,
            _ => return Ok(None),
        };
        key.name = name.as_ref().map(ident).or(key.name);
        self.apply_key_storage_options(&mut key.index, key.kind == KeyKind::Primary, key.span)?;
        Ok(Some(key))
    }

    /// A constraint of a table: `PRIMARY KEY (a, b)`.
    pub(super) fn table_key(
        &mut self,
        table: &Table,
        constraint: &ast::TableConstraint,
    ) -> Result<Option<DeclaredKey>> {
        let mut key = match constraint {
            ast::TableConstraint::PrimaryKey(key) => self.primary_key(table, key, None, constraint.span())?,
            ast::TableConstraint::Unique(key) => self.unique_key(table, key, None, constraint.span())?,
            ast::TableConstraint::Exclude(key) => self.exclusion_key(table, key, constraint.span())?,
            _ => return Ok(None),
        };
        self.apply_key_storage_options(&mut key.index, key.kind == KeyKind::Primary, key.span)?;
        Ok(Some(key))
    }

    fn primary_key(
        &self,
        table: &Table,
        key: &ast::PrimaryKeyConstraint,
        own: Option<&[ast::IndexColumn]>,
        span: Span,
    ) -> Result<DeclaredKey> {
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
        self.refuse_non_postgres_clauses("PRIMARY KEY", &foreign, span)?;
        self.refuse_if(!index_options.is_empty(), "an index option", "Leave it out.", span)?;
        let index = self.key_index(table, own.unwrap_or(columns), include, characteristics, KeyKind::Primary)?;
        Ok(DeclaredKey { kind: KeyKind::Primary, name: name.as_ref().map(ident), index, span })
    }

    fn unique_key(
        &self,
        table: &Table,
        key: &ast::UniqueConstraint,
        own: Option<&[ast::IndexColumn]>,
        span: Span,
    ) -> Result<DeclaredKey> {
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
        self.refuse_non_postgres_clauses("UNIQUE", &foreign, span)?;
        self.refuse_if(!index_options.is_empty(), "an index option", "Leave it out.", span)?;
        let mut index = self.key_index(table, own.unwrap_or(columns), include, characteristics, KeyKind::Unique)?;
        index.nulls_equal = *nulls_distinct == ast::NullsDistinctOption::NotDistinct;
        Ok(DeclaredKey { kind: KeyKind::Unique, name: name.as_ref().map(ident), index, span })
    }

    /// The index of a PRIMARY KEY or UNIQUE, under the name given or chosen.
    pub(super) fn new_key(&self, table: &Table, key: DeclaredKey, taken: &mut Vec<String>) -> NewIndex {
        let DeclaredKey { kind, name, index, span: _ } = key;
        let name = name.unwrap_or_else(|| {
            let columns = index_column_names(table, &index);
            match kind {
                KeyKind::Primary => self.choose_constraint_name(table, None, "pkey", taken),
                _ => self.choose_constraint_name(table, Some(&columns), constraint_label(&index), taken),
            }
        });
        taken.push(name.clone());
        NewIndex { name, primary_key: kind == KeyKind::Primary && !index.can_be_primary_index(), ..index }
    }

    /// The index of a PRIMARY KEY or UNIQUE.
    fn key_index(
        &self,
        table: &Table,
        columns: &[ast::IndexColumn],
        include: &[ast::Ident],
        characteristics: &Option<ast::ConstraintCharacteristics>,
        kind: KeyKind,
    ) -> Result<NewIndex> {
        let mut index = NewIndex { unique: true, constraint: true, ready: true, ..NewIndex::default() };
        for column in columns {
            let ast::Expr::Identifier(name) = self.bare_key_expr(column)? else {
                let error = Error::new(SqlState::SYNTAX_ERROR, "the keys of a constraint are names of columns");
                return Err(self.locate_error(error.with_hint("Use CREATE UNIQUE INDEX."), column.column.expr.span()));
            };
            let key = self.column_as_key(table, name, column, kind, index.method)?;
            if index.columns.iter().any(|known| known.column == key.column) {
                let what = if kind == KeyKind::Primary { "primary key" } else { "unique" };
                let message = format!("column \"{}\" appears twice in {what} constraint", ident(name));
                return self.fail(SqlState::DUPLICATE_COLUMN, message, name.span);
            }
            // The rows themselves are ordered by a primary key, whose columns have no NULLs.
            let value = table.column(key.column).map(|column| crate::plan::Expr::null(column.ty.clone()));
            let collation = value.map(|value| self.key_equality_collation(&value, name.span)).transpose()?.flatten();
            index.columns.push(IndexColumn { nulls_flipped: false, class: 0, ..key }.in_collation(collation));
        }
        if index.is_collated() {
            index.key_version = quorate_types::collation::SORT_KEY_VERSION;
        }
        index.include = self.resolve_include_columns(table, include, kind)?;
        index.deferral = self.bind_deferrability(characteristics.as_ref())?;
        Ok(index)
    }

    /// Chooses a relation name `table_column_label`, with a number if that name is taken.
    pub(in crate::binder::ddl) fn choose_name(
        &self,
        schema: SchemaId,
        first: &str,
        second: Option<&str>,
        label: &str,
        taken: &[String],
    ) -> String {
        let is_taken = |name: &str| {
            meter::spend_or_unwind(1 + taken.len());
            taken.iter().any(|known| known == name) || self.context.catalog.relation_in(schema, name).is_some()
        };
        first_free_numbered_name(first, second, label, &is_taken)
    }

    /// Chooses a constraint name in the same form that no other constraint of the schema has.
    pub(super) fn choose_constraint_name(
        &self,
        table: &Table,
        second: Option<&str>,
        label: &str,
        taken: &[String],
    ) -> String {
        first_free_numbered_name(&table.name, second, label, &|name| self.is_constraint_name(table, name, taken))
    }

    /// Chooses a name for a foreign key. PostgreSQL uses up a name for each partition of an earlier key's parent, so it
    /// could not load a dump that has one of those names.
    pub(super) fn choose_foreign_key_name(&self, table: &Table, columns: &[ColumnId], taken: &[String]) -> String {
        let (catalog, names) = (self.context.catalog, column_names(table, columns.iter().copied()));
        let earlier = table.foreign_keys.iter().filter(|key| key.columns == columns);
        // A partition uses up no names for the keys that it inherits.
        let earlier = earlier.filter(|key| catalog.inherited_constraint(table, &key.name).is_none());
        let parents = earlier.filter_map(|key| catalog.table(key.parent));
        let spent = Cell::new(parents.map(|parent| catalog.partition_tree(parent).len() - 1).sum::<usize>());
        let is_taken = |name: &str| {
            self.is_constraint_name(table, name, taken) || spent.replace(spent.get().saturating_sub(1)) > 0
        };
        first_free_numbered_name(&table.name, Some(&names), "fkey", &is_taken)
    }

    fn is_constraint_name(&self, table: &Table, name: &str, taken: &[String]) -> bool {
        let catalog = self.context.catalog;
        // `table` is as the earlier actions of the statement have left it.
        let has = |table: &Table| has_constraint(table, name) || table.all_indexes().any(|index| index.name == name);
        let is_dropped = || catalog.table(table.id).is_some_and(|before| has(before)) && !has(table);
        meter::spend_or_unwind(1 + taken.len() + table.checks.len() + table.foreign_keys.len());
        taken.iter().any(|known| known == name)
            || has_constraint(table, name)
            || (catalog.relation_in(table.schema, name).is_some() || catalog.has_constraint(table.schema, name))
                && !is_dropped()
    }

    /// Fails if a relation of this name exists.
    pub(in crate::binder) fn check_relation_name_free(&self, schema: SchemaId, name: &str, span: Span) -> Result<()> {
        match self.context.catalog.relation_in(schema, name) {
            None => Ok(()),
            Some(_) => self.fail(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists"), span),
        }
    }

    /// A name that is one word.
    pub(in crate::binder::ddl) fn bare_name(&self, name: &ast::ObjectName) -> Result<String> {
        match name_parts(name)?.as_mut_slice() {
            [only] => Ok(std::mem::take(only)),
            _ => {
                self.fail(SqlState::SYNTAX_ERROR, format!("\"{name}\" must be a name without schema"), name_span(name))
            }
        }
    }
}

/// The last part of the name that is chosen for a UNIQUE or EXCLUDE.
pub(super) fn constraint_label(index: &NewIndex) -> &'static str {
    if index.exclusion.is_empty() { "key" } else { "excl" }
}

/// Whether a table has a constraint of this name.
pub(in crate::binder) fn has_constraint(table: &Table, name: &str) -> bool {
    table.all_indexes().any(|index| index.constraint && index.name == name)
        || table.checks.iter().any(|check| check.name == name)
        || table.foreign_keys.iter().any(|key| key.name == name)
}

/// A key over one column, as the table form has it.
fn single_column_key(name: &ast::Ident) -> ast::IndexColumn {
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
pub(in crate::binder) fn column_names(table: &Table, columns: impl Iterator<Item = ColumnId>) -> String {
    let names: Vec<&str> = columns.filter_map(|id| table.column(id)).map(|column| column.name.as_str()).collect();
    names.join("_")
}

/// Names of the columns of an index, joined: one that occurs again has a number.
pub(in crate::binder::ddl) fn index_column_names(table: &Table, index: &NewIndex) -> String {
    let named = |id| table.column(id).map(|column| &column.name);
    let keys = index.keys().filter_map(|(key, expression)| expression.map(|it| &it.name).or(named(key.column)));
    let mut names: Vec<String> = Vec::with_capacity(index.columns.len());
    for column in keys.chain(index.include.iter().filter_map(|id| named(*id))) {
        let numbers = (1..).inspect(|_| meter::spend_or_unwind(names.len())).map(|number| format!("{column}{number}"));
        let name = std::iter::once(column.clone()).chain(numbers).find(|name| !names.contains(name));
        names.extend(name);
    }
    names.join("_")
}

/// A free name for an index that a partition gets from its parent.
pub fn index_name(catalog: &crate::catalog::CatalogView, table: &Table, index: &NewIndex, is_primary: bool) -> String {
    let is_taken = |name: &str| catalog.relation_in(table.schema, name).is_some() || has_constraint(table, name);
    let columns = (!is_primary).then(|| index_column_names(table, index));
    let label = match (is_primary, index.constraint) {
        (true, _) => "pkey",
        (false, true) => "key",
        (false, false) => "idx",
    };
    first_free_numbered_name(&table.name, columns.as_deref(), label, &is_taken)
}

pub(in crate::binder) fn first_free_numbered_name(
    first: &str,
    second: Option<&str>,
    label: &str,
    is_taken: &dyn Fn(&str) -> bool,
) -> String {
    let labels = std::iter::once(label.to_owned()).chain((1..).map(|number| format!("{label}{number}")));
    let mut names = labels.map(|label| object_name(first, second, &label));
    names.find(|name| !is_taken(name)).unwrap_or_default()
}

/// `first_second_label`. If that is too long for a name, the longer of the first two parts is shortened.
fn object_name(first: &str, second: Option<&str>, label: &str) -> String {
    let most = MAX_NAME_BYTES - label.len() - 1 - second.map_or(0, |_| 1);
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

//! Scopes: which names mean which columns.
//!
//! ```text
//!  level 0   SELECT ... FROM a JOIN b USING (x)      tables:  a(x, y)  b(x, z)     columns: x y z   (what `*` shows)
//!  level 1     (SELECT ... FROM c WHERE c.k = a.y)   c.k is found in level 1, a.y in level 0
//! ```
//! A bare name is looked for among `columns`, a qualified one in `tables`; then one level further out.

use super::expr::window::QueryWindows;
use super::expr::within_group::HypotheticalSetCall;
use super::{Binder, ColumnProvenance};
use crate::catalog::access::acl::Rights;
use crate::catalog::stored::NameTarget;
use crate::catalog::{Relation, closest_name};
use crate::plan::logical::{Col, ColId, Query};
use crate::plan::{AggregateCall, Expr, TableFunction};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

/// A column that can be named.
#[derive(Clone, Debug)]
pub(super) struct ScopeColumn {
    pub(super) name: String,
    pub(super) col: Col,
    /// The row id: not shown by `*` and not found by name.
    pub(super) hidden: bool,
}

/// A table, by its alias.
#[derive(Clone, Debug)]
pub(super) struct ScopeTable {
    pub(super) schema: Option<String>,
    pub(super) alias: String,
    pub(super) columns: Vec<ScopeColumn>,
    /// The type of the whole row of a function, subquery or join. That of a relation follows from its columns.
    pub(super) row_type: Option<Type>,
}

/// The names of one FROM clause.
#[derive(Clone, Debug, Default)]
pub(super) struct Scope {
    pub(super) tables: Vec<ScopeTable>,
    /// The columns that bare names find and `*` shows, in order. Columns merged by USING occur once.
    pub(super) columns: Vec<ScopeColumn>,
    pub(super) values: Vec<FunctionValue>,
    pub(super) optional: Vec<NullableTable>,
}

/// The value of a function in FROM that returns scalars.
#[derive(Clone, Debug)]
pub(super) struct FunctionValue {
    pub(super) alias: String,
    pub(super) col: Col,
    /// The function has a name of its own for the column. Its alias is then found like a second name of that column.
    pub(super) is_named: bool,
    /// The value is a row, and `col` only its first field. A stored text means that field by the alias.
    pub(super) is_field: bool,
}

/// A table that an outer join may leave out. Tables of two schemas may share an alias.
#[derive(Clone, Debug)]
pub(super) struct NullableTable {
    schema: Option<String>,
    alias: String,
    /// NULL exactly if the table is left out.
    pub(super) witness: Col,
}

impl NullableTable {
    pub(super) fn new(table: &ScopeTable, witness: Col) -> NullableTable {
        NullableTable { schema: table.schema.clone(), alias: table.alias.clone(), witness }
    }

    pub(super) fn refers_to(&self, table: &ScopeTable) -> bool {
        self.alias == table.alias && self.schema == table.schema
    }
}

impl Scope {
    /// Gives the only table the type of its whole row.
    pub(super) fn with_row_type(mut self, ty: Type) -> Scope {
        if let [table] = self.tables.as_mut_slice() {
            table.row_type = Some(ty);
        }
        self
    }

    pub(super) fn of_table(table: ScopeTable) -> Scope {
        Scope { columns: table.columns.clone(), tables: vec![table], ..Scope::default() }
    }

    /// Whether a bare name means a column, or the value of a function.
    pub(super) fn names_column(&self, name: &str) -> bool {
        let mut columns = self.columns.iter();
        columns.any(|column| column.name == name && !column.hidden) || self.function_value_by_alias(name).is_some()
    }

    /// The value of the function whose alias is a second name of its column.
    pub(super) fn function_value_by_alias(&self, alias: &str) -> Option<&Col> {
        self.values.iter().find(|value| value.is_named && value.alias == alias).map(|value| &value.col)
    }

    /// Both scopes side by side.
    pub(super) fn join(mut self, other: Scope) -> Scope {
        self.tables.extend(other.tables);
        self.columns.extend(other.columns);
        self.values.extend(other.values);
        self.optional.extend(other.optional);
        self
    }
}

/// A query level: its scope, and what its clauses have gathered.
#[derive(Debug)]
pub(super) struct QueryLevel {
    pub(super) scope: Scope,
    /// The clause being bound, for messages.
    pub(super) clause: &'static str,
    /// Aggregates found in the clauses that may contain them; `None` where they are not allowed.
    pub(super) aggregates: Option<Vec<(Col, AggregateCall)>>,
    /// Set-returning functions found in the select list; `None` where they are not allowed.
    pub(super) sets: Option<Vec<(Col, TableFunction, Vec<Expr>)>>,
    pub(super) windows: QueryWindows,
    /// Arguments before WITHIN GROUP, which must have one value for each group.
    pub(super) per_group: Vec<Expr>,
    /// Values for its aggregates that are computed once for each row. Each may read those before it.
    pub(super) per_row: Vec<(Col, Expr)>,
    /// The hypothetical ranks that have such values, with their results.
    pub(super) volatile_ranks: Vec<(HypotheticalSetCall, Expr)>,
    /// In the outermost level: the shapes of the WITH queries in its subqueries, each with the normalized query.
    pub(super) cte_shapes: Vec<(usize, Query)>,
}

impl QueryLevel {
    pub(super) fn new(clause: &'static str) -> QueryLevel {
        QueryLevel {
            scope: Scope::default(),
            clause,
            aggregates: None,
            sets: None,
            windows: QueryWindows::default(),
            per_group: Vec::new(),
            per_row: Vec::new(),
            volatile_ranks: Vec::new(),
            cte_shapes: Vec::new(),
        }
    }

    pub(super) fn with_scope(clause: &'static str, scope: Scope) -> QueryLevel {
        QueryLevel { scope, ..QueryLevel::new(clause) }
    }

    /// Whether a column is made by this level: by its FROM, or as one of its aggregates.
    pub(super) fn produces_column(&self, id: ColId) -> bool {
        let tables = self.scope.tables.iter().flat_map(|table| &table.columns);
        tables.chain(&self.scope.columns).any(|column| column.col.id == id) || self.is_aggregate_column(id)
    }

    /// Whether each aggregate in the current clause has its own volatile arguments. A sort key means the column that it repeats.
    pub(super) fn has_unshared_volatile_args(&self) -> bool {
        matches!(self.clause, "SELECT" | "HAVING")
    }

    /// Whether a column is an aggregate of this level.
    pub(super) fn is_aggregate_column(&self, id: ColId) -> bool {
        self.aggregates.iter().flatten().any(|(col, _)| col.id == id)
    }
}

/// The name as PostgreSQL keeps it: lower case unless quoted.
pub(super) fn ident(ident: &ast::Ident) -> String {
    quorate_types::meter::spend_or_unwind(4);
    if ident.quote_style.is_some() { ident.value.clone() } else { ident.value.to_lowercase() }
}

/// The parts of a name.
pub(super) fn name_parts(name: &ast::ObjectName) -> Result<Vec<String>> {
    name.0
        .iter()
        .map(|part| match part {
            ast::ObjectNamePart::Identifier(part) => Ok(ident(part)),
            _ => Err(Error::unsupported("this form of name is not supported", "Use plain names.")),
        })
        .collect()
}

pub(super) fn name_span(name: &ast::ObjectName) -> Span {
    name.span()
}

impl Binder<'_> {
    /// Schema, if given, and name. A database in front must be the current one.
    pub(super) fn split_qualified_name(&self, name: &ast::ObjectName) -> Result<(Option<String>, String)> {
        let mut parts = name_parts(name)?;
        let last = parts.pop().unwrap_or_default();
        let schema = parts.pop();
        if let Some(database) = parts.pop() {
            let current = self.context.catalog.database(self.context.path.database);
            if !parts.is_empty() || current.is_none_or(|current| current.name != database) {
                let message = format!("cross-database references are not implemented: \"{name}\"");
                return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, name_span(name));
            }
        }
        Ok((schema, last))
    }

    pub(super) fn find_relation(&self, name: &ast::ObjectName) -> Result<Option<Relation>> {
        if let Some(NameTarget::Target(id, _)) = self.stored_target_at(name_span(name)) {
            let found = self.context.catalog.relation(*id);
            return found.iter().try_for_each(|relation| self.refuse_other_sessions_temp(relation)).map(|()| found);
        }
        let (schema, name) = self.split_qualified_name(name)?;
        let named = schema.as_ref().and_then(|it| self.context.catalog.schema_named(self.context.path.database, it));
        if let Some(schema) = named {
            self.require_schema_rights(schema, Rights::USAGE);
        }
        let neutral = self.is_binding_stored_sql().then(|| self.fallback_search_path());
        let found =
            self.context.catalog.resolve(neutral.as_ref().unwrap_or(self.context.path), schema.as_deref(), &name);
        found.iter().try_for_each(|relation| self.refuse_other_sessions_temp(relation))?;
        Ok(found)
    }

    /// The relation of this name; 42P01 with a hint if there is none.
    pub(super) fn relation(&self, name: &ast::ObjectName) -> Result<Relation> {
        if let Some(found) = self.find_relation(name)? {
            return Ok(found);
        }
        let (schema, bare) = self.split_qualified_name(name)?;
        if let Some(refusal) = crate::catalog::system::unsupported_relation_error(schema.as_deref(), &bare) {
            return Err(self.locate_error(refusal, name_span(name)));
        }
        let shown = name_parts(name)?.join(".");
        let error = Error::new(SqlState::UNDEFINED_TABLE, format!("relation \"{shown}\" does not exist"));
        let error = match self.context.catalog.closest_relation(self.context.path, &bare) {
            Some(near) if schema.is_none() => error.with_hint(format!("Did you mean \"{near}\"?")),
            _ => error,
        };
        Err(self.locate_error(error, name_span(name)))
    }

    /// Whether a column comes from a query around the one being bound.
    pub(super) fn is_outer_column(&self, id: ColId) -> bool {
        let outside = self.levels.split_last().map_or(&[][..], |(_, outside)| outside);
        outside.iter().any(|level| level.produces_column(id))
    }

    /// Makes a column of a table and remembers its names.
    pub(super) fn table_col(
        &mut self,
        alias: &str,
        name: &str,
        ty: Type,
        origin: Option<(crate::catalog::TableId, crate::catalog::ColumnId)>,
    ) -> Col {
        let col = self.new_col(ty);
        self.facts.insert(col.id, ColumnProvenance { table: alias.to_string(), name: name.to_string(), origin });
        col
    }

    /// The column that a bare name means.
    pub(super) fn bare_column(&mut self, name: &ast::Ident) -> Result<Expr> {
        let wanted = self.attribute_named(name);
        let ambiguous = || {
            let message = format!("column reference \"{wanted}\" is ambiguous");
            self.fail(SqlState::AMBIGUOUS_COLUMN, message, name.span)
        };
        for level in self.levels.iter().rev() {
            let mut found = level.scope.columns.iter().filter(|column| column.name == wanted && !column.hidden);
            if let Some(first) = found.next() {
                if found.next().is_some() {
                    return ambiguous();
                }
                let col = first.col.clone();
                self.record_column_read(col.id);
                self.note_column_ref(col.id, &wanted, name.span);
                return Ok(col.expr());
            }
            if let Some(col) = level.scope.function_value_by_alias(&wanted) {
                self.written_columns.borrow_mut().push(col.id);
                return Ok(col.expr());
            }
        }
        if let Some([table]) = self.levels.last().map(|level| level.scope.tables.as_slice())
            && let Some(column) = self.system_column(table, &wanted, name.span)
        {
            return column;
        }
        for level in self.levels.iter().rev() {
            let of_table = |table| self.system_column(table, &wanted, name.span)?.ok();
            let mut found = level.scope.tables.iter().filter(|table| table.row_type.is_none()).filter_map(of_table);
            match (found.next(), found.next()) {
                (Some(only), None) => return Ok(only),
                (Some(_), Some(_)) => return ambiguous(),
                (None, _) => {}
            }
        }
        Err(self.no_column_error(None, &wanted, name.span))
    }

    /// The column of a qualified name: `table.column` or `schema.table.column`.
    pub(super) fn qualified_column(&mut self, parts: &[ast::Ident]) -> Result<Expr> {
        let span = Span::union_iter(parts.iter().map(|part| part.span));
        let names: Vec<String> = parts.iter().map(|part| self.attribute_named(part)).collect();
        let (schema, table, column) = match names.as_slice() {
            [table, column] => (None, table, column),
            [schema, table, column] | [_, schema, table, column] => (Some(schema.as_str()), table, column),
            _ => {
                return self.fail(
                    SqlState::SYNTAX_ERROR,
                    "improper qualified name (too many dotted names)".into(),
                    span,
                );
            }
        };
        let Some(found) = self.scope_table(schema, table) else {
            return Err(self.no_table_error(schema, table, span));
        };
        let mut matches = found.columns.iter().filter(|entry| entry.name == *column && !entry.hidden);
        let Some(first) = matches.next() else {
            let missing = || Err(self.no_column_error(Some(table), column, span));
            return self.system_column(found, column, span).unwrap_or_else(missing);
        };
        if matches.next().is_some() {
            let message = format!("column reference \"{column}\" is ambiguous");
            return self.fail(SqlState::AMBIGUOUS_COLUMN, message, span);
        }
        let col = first.col.clone();
        self.record_column_read(col.id);
        self.note_column_ref(col.id, column, span);
        Ok(col.expr())
    }

    /// The nearest table of this alias.
    pub(super) fn scope_table(&self, schema: Option<&str>, alias: &str) -> Option<&ScopeTable> {
        let fits = |table: &&ScopeTable| {
            table.alias == alias && schema.is_none_or(|schema| table.schema.as_deref() == Some(schema))
        };
        self.levels.iter().rev().find_map(|level| level.scope.tables.iter().find(fits))
    }

    pub(super) fn no_table_error(&self, schema: Option<&str>, table: &str, span: Span) -> Error {
        let shown = schema.map_or(table.to_string(), |schema| format!("{schema}.{table}"));
        let error = Error::new(SqlState::UNDEFINED_TABLE, format!("missing FROM-clause entry for table \"{shown}\""));
        let aliases = self.levels.iter().flat_map(|level| level.scope.tables.iter().map(|table| table.alias.as_str()));
        let error = match closest_name(table, aliases) {
            Some(near) => error.with_hint(format!("Perhaps you meant to reference the table alias \"{near}\".")),
            None => error,
        };
        self.locate_error(error, span)
    }

    fn no_column_error(&self, table: Option<&str>, name: &str, span: Span) -> Error {
        let shown = table.map_or(format!("\"{name}\""), |table| format!("{table}.{name}"));
        let error = Error::new(SqlState::UNDEFINED_COLUMN, format!("column {shown} does not exist"));
        let near = self.levels.iter().rev().find_map(|level| {
            let tables = level.scope.tables.iter().filter(|entry| table.is_none_or(|table| table == entry.alias));
            let names = tables.flat_map(|table| {
                let shown = table.columns.iter().filter(|column| !column.hidden);
                shown.map(|column| (column.name.as_str(), table.alias.as_str()))
            });
            let names: Vec<(&str, &str)> = names.collect();
            let near = closest_name(name, names.iter().map(|(name, _)| *name))?;
            names.iter().find(|(name, _)| *name == near).map(|(name, alias)| format!("{alias}.{name}"))
        });
        let error = match near {
            Some(near) => error.with_hint(format!("Perhaps you meant to reference the column \"{near}\".")),
            None => error,
        };
        self.locate_error(error, span)
    }
}

//! Rows as values: the name of a table where a column is expected, `(row).field`, `(row).*`.
//!
//! ```text
//!  SELECT t FROM t              ROW(t.a, t.b), named and typed
//!  SELECT (t).a, (t).* FROM t   its fields again
//! ```
//! A function that returns scalars has no row: its alias means the value. A table that an outer join may leave out
//! gives NULL there, not a row of NULLs. In a stored query, the whole row has the current columns of its relation,
//! whereas `ROW_COST(t.*)` and `(row).*` list those that it had when the query was written.

use crate::binder::Binder;
use crate::binder::scope::{ScopeColumn, ScopeTable, ident};
use crate::catalog::Relation;
use crate::catalog::stored::NameTarget;
use crate::plan::Expr;
use crate::plan::logical::Col;
use quorate_function::syntax;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{RowType, Type, Value, stack};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// The name of a hidden column that has the row type of a relation. The relation's current columns follow it, also
/// hidden.
const HIDDEN_WHOLE_ROW_NAME: &str = "\0row";

impl Binder<'_> {
    /// Gives the table of a stored query its whole row, which is made of these columns of its relation.
    pub(in crate::binder) fn add_whole_row(
        &mut self,
        table: &mut ScopeTable,
        relation: &Relation,
        columns: impl Iterator<Item = Col>,
    ) {
        let Some(ty) = relation.row_type() else { return };
        table.columns.push(ScopeColumn { name: HIDDEN_WHOLE_ROW_NAME.to_owned(), col: self.new_col(ty), hidden: true });
        table.columns.extend(columns.map(|col| ScopeColumn { name: String::new(), col, hidden: true }));
    }

    /// The fields that `name.*` adds to a ROW.
    pub(super) fn expand_star_in_row(&mut self, name: &ast::ObjectName, star: &ast::Expr) -> Result<Vec<Expr>> {
        let (schema, alias) = self.split_qualified_name(name)?;
        let Some(table) = self.scope_table(schema.as_deref(), &alias) else {
            return self.expr(star).map(|row| if let Expr::Row { fields, .. } = row { fields } else { vec![row] });
        };
        self.record_note(|notes| notes.rows.push(crate::binder::scope::name_span(name)));
        self.note_row_star_columns(&table.columns, crate::binder::scope::name_span(name));
        let shown = table.columns.iter().filter(|column| !column.hidden);
        Ok(shown.inspect(|column| self.record_column_read(column.col.id)).map(|column| column.col.expr()).collect())
    }

    /// The name of a relation where a column is expected: its row, or the value of a function.
    pub(super) fn bind_relation_as_value(&mut self, name: &ast::Ident) -> Option<Expr> {
        let alias = ident(name);
        let Some(column) = self.function_value(&alias) else {
            self.record_note(|notes| {
                let first = self.scope_table(None, &alias).and_then(|table| table.columns.first());
                let mut values = self.levels.iter().flat_map(|level| &level.scope.values);
                if first.is_some_and(|first| values.any(|value| value.is_field && value.col.id == first.col.id)) {
                    // Alone in a select list, the star would stand for the fields.
                    notes.spelled.push((name.span, format!("COALESCE({}.*)", crate::catalog::quote_ident(&alias))));
                    notes.values.push((name.span, alias.clone()));
                }
            });
            return self.whole_row(None, &alias, name.span);
        };
        self.record_column_read(column.col.id);
        self.note_column_ref(column.col.id, &column.name, name.span);
        self.record_note(|notes| notes.values.push((name.span, alias)));
        Some(column.col.expr())
    }

    /// The only column of the nearest relation of this alias, if that is a function that returns scalars.
    pub(super) fn function_value(&self, alias: &str) -> Option<ScopeColumn> {
        let mut scopes = self.levels.iter().rev().map(|level| &level.scope).filter(|_| self.is_new_text());
        let (scope, table) = scopes.find_map(|it| Some((it, it.tables.iter().find(|table| table.alias == alias)?)))?;
        let [column] = table.columns.as_slice() else { return None };
        let mut values = scope.values.iter().filter(|value| !value.is_field);
        values.any(|value| value.alias == alias && value.col.id == column.col.id).then(|| column.clone())
    }

    /// The row of the nearest table of this alias.
    pub(in crate::binder) fn whole_row(&self, schema: Option<&str>, alias: &str, span: Span) -> Option<Expr> {
        let table = self.scope_table(schema, alias)?;
        let row = self.row_of_columns(table);
        self.record_note(|notes| notes.rows.push(span));
        // The row of a relation needs the right to read each column, but depends on none of them.
        let notes = if row.ty().is_composite() { self.notes.take() } else { None };
        row.walk(&mut |part| {
            if let Expr::Column { slot, .. } = part {
                self.record_column_read(*slot);
            }
        });
        if notes.is_some() {
            self.notes.replace(notes);
        }
        Some(self.null_if_unmatched(table, row))
    }

    /// The row has the type of its table or function if its columns are theirs.
    fn row_of_columns(&self, table: &ScopeTable) -> Expr {
        if let Some(at) = table.columns.iter().position(|column| column.name == HIDDEN_WHOLE_ROW_NAME) {
            let fields = table.columns[at + 1..].iter().map(|column| column.col.expr()).collect();
            return Expr::Row { fields, ty: table.columns[at].col.ty.clone() };
        }
        let shown = table.columns.iter().filter(|column| !column.hidden);
        let (names, fields): (Vec<_>, Vec<_>) =
            shown.map(|column| ((column.name.clone(), column.col.ty.clone()), column.col.expr())).unzip();
        let facts = table.columns.first().and_then(|column| self.facts.get(&column.col.id));
        let origin = facts.filter(|facts| facts.table == table.alias).and_then(|facts| facts.origin);
        let own = table.row_type.clone().or_else(|| self.context.catalog.relation(origin?.0.0)?.row_type());
        let is_whole = |row: &RowType| row.fields.iter().map(|(_, ty)| ty).eq(names.iter().map(|(_, ty)| ty));
        let own = own.filter(|ty| ty.is_composite() && matches!(ty, Type::Row(row) if is_whole(row)));
        let row = RowType { table: table.schema.as_ref().map(|_| table.alias.clone()), oids: None, fields: names };
        Expr::Row { fields, ty: own.unwrap_or_else(|| Type::Row(Arc::new(row))) }
    }

    /// Expands `alias.*` into expressions with their names.
    pub(in crate::binder) fn row_fields_of(&mut self, row: Expr, span: Span) -> Result<Vec<(String, Expr)>> {
        let names: Vec<(String, Type)> = match row.ty() {
            Type::Row(row) => row.fields.clone(),
            other => {
                let message = format!("type {} is not composite", other.sql_name());
                return self.fail(SqlState::WRONG_OBJECT_TYPE, message, span);
            }
        };
        let field = |(at, (name, ty)): (usize, (String, Type))| (name, field_at(&row, at, ty));
        Ok(names.into_iter().enumerate().map(field).collect())
    }

    /// `(row).*`, whose star is at `star`.
    pub(in crate::binder) fn expand_row_star(
        &mut self,
        row: Expr,
        star: Span,
        span: Span,
    ) -> Result<Vec<(String, Expr)>> {
        let (noted, mut fields) = (self.attributes_to_note(row.ty()), self.row_fields_of(row, span)?);
        let kept = match self.stored_target_at(star) {
            Some(NameTarget::Attributes(holder, kept)) => Some((*holder, kept.clone())),
            _ => {
                noted.map(|(holder, ids)| (holder, ids.into_iter().zip(fields.iter().map(|it| it.0.clone())).collect()))
            }
        };
        let Some((holder, kept)) = kept else { return Ok(fields) };
        let today = self.context.catalog.attributes_of(holder);
        let field = |(id, name): &(_, String)| {
            Some((name.clone(), fields.get(today.iter().position(|it| it.0 == *id)?)?.1.clone()))
        };
        fields = kept.iter().filter_map(field).collect();
        self.note_name(star, NameTarget::Attributes(holder, kept));
        Ok(fields)
    }

    /// `(alias).name` and `(alias.*).name` mean the column of that name, which under a list of names is not the field of the row's
    /// type. A text is stored with `(alias.name)` instead; an older one keeps the field.
    pub(super) fn field_as_column(&mut self, mut root: &ast::Expr, name: &ast::Ident) -> Result<Option<Expr>> {
        while let ast::Expr::Nested(inner) = root {
            root = inner;
        }
        let alias = match root {
            ast::Expr::Identifier(alias) => Some(alias),
            ast::Expr::QualifiedWildcard(table, _) if table.0.len() == 1 => table.0[0].as_ident(),
            _ => None,
        };
        let Some(alias) = alias.filter(|it| self.is_new_text() && self.scope_table(None, &ident(it)).is_some()) else {
            return Ok(None);
        };
        // A column or variable may have the name of the table. The row itself leaves no trace in a stored text.
        let notes = self.notes.take();
        let row = self.expr(root);
        self.notes.replace(notes);
        let (row, wanted) = (row?, ident(name));
        let table = self.scope_table(None, &ident(alias));
        let Some(table) = table.filter(|table| row == self.null_if_unmatched(table, self.row_of_columns(table))) else {
            return Ok(None);
        };
        let mut named = table.columns.iter().filter(|column| !column.hidden && column.name == wanted);
        let Some(column) = named.next() else { return Ok(None) };
        if named.next().is_some() {
            return self.fail(
                SqlState::AMBIGUOUS_COLUMN,
                format!("column reference \"{wanted}\" is ambiguous"),
                name.span,
            );
        }
        self.record_note(|notes| notes.columns_as_fields.push((alias.span, name.span)));
        Ok(Some(column.col.expr()))
    }

    /// `(row).name`
    pub(in crate::binder) fn row_field(&mut self, row: Expr, name: &ast::Ident) -> Result<Expr> {
        let wanted = self.attribute_named(name);
        let found = match row.ty() {
            Type::Row(fields) => {
                let is_variable = self.variables.is_some() && matches!(row, Expr::Parameter { .. });
                let named = fields.fields.iter().enumerate().find(|(_, (known, _))| *known == wanted);
                let numbered = fields.numbered_field(&wanted).filter(|_| is_variable);
                named.map(|(at, (_, ty))| (at, ty)).or(numbered).map(|(at, ty)| (at, ty.clone()))
            }
            Type::Record => {
                let message = format!("could not identify column \"{wanted}\" in record data type");
                return self.fail(SqlState::UNDEFINED_COLUMN, message, name.span);
            }
            other => {
                let message = format!(
                    "column notation .{wanted} applied to type {}, which is not a composite type",
                    other.sql_name()
                );
                return Err(self.locate_error(Error::new(SqlState::WRONG_OBJECT_TYPE, message), name.span));
            }
        };
        match found {
            Some((at, ty)) => {
                self.note_attribute(row.ty(), at, name.span);
                Ok(field_at(&row, at, ty))
            }
            None => {
                let message = format!("column \"{wanted}\" not found in data type {}", row.ty().sql_name());
                self.fail(SqlState::UNDEFINED_COLUMN, message, name.span)
            }
        }
    }
}

/// A field of a row: the field's own expression if the row is a constructor, otherwise an access to the value.
pub(super) fn field_at(row: &Expr, at: usize, ty: Type) -> Expr {
    if let Expr::Row { fields, .. } = row
        && let Some(field) = fields.get(at)
    {
        return if row.ty().is_composite() { field.clone().with_equality_of(&ty) } else { field.clone() };
    }
    let place = Expr::literal(Value::Int4(at as i32), Type::Int4);
    Expr::Call { function: &syntax::ROW_FIELD, args: vec![row.clone(), place], ty }
}

/// The type for a column that holds a value, given as `ty` with the value's own collation. The fields of an anonymous row get their
/// collations only here, in a query: the keys of indexes and the checks that were stored rely on the type that [`anonymous_row_type`] gives.
pub(in crate::binder) fn with_field_collations(value: &Expr, ty: Type) -> Type {
    let Type::Row(row) = &ty else { return ty };
    let first = match value {
        Expr::Row { fields, .. } if !ty.is_composite() && fields.len() == row.fields.len() => {
            let collated = row.fields.iter().zip(fields).map(|((name, ty), field)| {
                (
                    name.clone(),
                    stack::recurse_metered(|| {
                        with_field_collations(field, field.collation_derivation().apply_to_type(ty))
                    }),
                )
            });
            return Type::Row(Arc::new(RowType { table: row.table.clone(), oids: None, fields: collated.collect() }));
        }
        Expr::Case { branches, .. } => branches.first().map(|(_, result)| result),
        Expr::Coalesce { args, .. } => args.first(),
        _ => None,
    };
    match first {
        Some(first) => stack::recurse_metered(|| with_field_collations(first, ty)),
        None => ty,
    }
}

/// The type of `ROW_COST(...)`: fields are called `f1`, `f2` and so on.
pub(in crate::binder) fn anonymous_row_type(fields: &[Expr]) -> Type {
    let named = fields.iter().enumerate().map(|(at, field)| (format!("f{}", at + 1), field.compared_ty()));
    Type::Row(Arc::new(RowType { table: None, oids: None, fields: named.collect() }))
}

//! Functions in FROM, and the rows of set-returning functions.

use super::from::FromSource;
use super::refuse::FromAlias;
use crate::binder::Binder;
use crate::binder::expr::{arguments, functions};
use crate::binder::scope::{FunctionValue, ScopeColumn, name_parts, name_span};
use crate::catalog::system::QUORATE_SCHEMA;
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::logical::Rel;
use crate::plan::{Expr, TableFunction};
use quorate_function::hosted::{ExecutorFnTag, SessionFn};
use quorate_function::{BuiltinBody, syntax};
use quorate_types::error::{Result, SqlState};
use quorate_types::{RowType, Type};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::borrow::Cow;
use std::sync::Arc;

/// A call as a source of rows of one value each.
pub(in crate::binder) struct FunctionRows {
    pub(in crate::binder) function: TableFunction,
    pub(in crate::binder) args: Vec<Expr>,
    /// The type of each value.
    pub(in crate::binder) ty: Type,
    /// The function's own name for its only column.
    pub(in crate::binder) column: Option<&'static str>,
}

fn row_type(fields: Vec<(String, Type)>) -> Type {
    Type::Row(Arc::new(RowType { table: None, oids: None, fields }))
}

impl Binder<'_> {
    /// A call in FROM.
    pub(super) fn function_source(
        &mut self,
        name: &ast::ObjectName,
        args: &[ast::FunctionArg],
        alias: Option<&FromAlias>,
        ordinality: bool,
    ) -> Result<FromSource> {
        if name_parts(name)? == [crate::parser::ROWS_FROM_MARKER] {
            // The functions in the list can have no aliases.
            let mut known = 0;
            self.record_note(|notes| known = notes.unaliased.len());
            return self
                .rows_from(args, alias, ordinality)
                .inspect(|_| self.record_note(|notes| notes.unaliased.truncate(known)));
        }
        let span = name_span(name);
        let (mut given, mut names) = (Vec::with_capacity(args.len()), Vec::new());
        for arg in args {
            if let ast::FunctionArg::Unnamed(ast::FunctionArgExpr::QualifiedWildcard(row)) = arg {
                self.record_note(|notes| notes.rows_in_from.push(name_span(row)));
            }
            given.push(match (arguments::as_positional_argument(arg), arguments::as_named_argument(arg)) {
                (_, Some((name, expr))) => {
                    names.push(name);
                    Cow::Borrowed(expr)
                }
                (Some(expr), None) if names.is_empty() => expr,
                _ => {
                    return self.fail(SqlState::SYNTAX_ERROR, "this form of argument is not allowed here".into(), span);
                }
            });
        }
        let given: Vec<&ast::Expr> = given.iter().map(Cow::as_ref).collect();
        if let Some((rows, column)) = self.routine_in_from(name, &given, &names)? {
            let bare = name_parts(name)?.pop().unwrap_or_default();
            self.record_note(|notes| notes.unaliased.extend(alias.is_none().then_some(span)));
            return self.source_from_function_rows(&bare, (rows, column.as_deref()), alias, ordinality, span);
        }
        let declared = match name_parts(name)?.as_slice() {
            [schema, name] if schema == QUORATE_SCHEMA => format!("{QUORATE_SCHEMA}.{name}"),
            [schema @ .., name]
                if let Some(declared) =
                    self.resolve_extension_call(schema.last().map(String::as_str), name, span)? =>
            {
                declared.to_owned()
            }
            parts => parts.last().cloned().unwrap_or_default(),
        };
        let bound = self.in_from_function_args(|binder| binder.arguments(&declared, &given, &names, span))?;
        let bound = self.cast_args_for_citext_schema(name, bound)?;
        self.function_source_from_args(&declared, bound, alias, ordinality, span)
    }

    pub(in crate::binder) fn function_source_from_args(
        &mut self,
        name: &str,
        args: Vec<Expr>,
        alias: Option<&FromAlias>,
        ordinality: bool,
        span: Span,
    ) -> Result<FromSource> {
        let rows = self.bind_function_rows(name, args, span)?;
        let column = rows.column;
        self.source_from_function_rows(name, (rows, column), alias, ordinality, span)
    }

    /// The rows of a call as a relation; `column` is the function's own name for its only column.
    fn source_from_function_rows(
        &mut self,
        name: &str,
        (mut rows, column): (FunctionRows, Option<&str>),
        alias: Option<&FromAlias>,
        ordinality: bool,
        span: Span,
    ) -> Result<FromSource> {
        self.define_columns(&mut rows, alias, span)?;
        let FunctionRows { mut function, args, ty, column: _ } = rows;
        let name = name.rsplit('.').next().unwrap_or(name);
        let table = alias.map_or(name, |alias| &alias.name);
        let mut shown = match (ty.base(), &mut function) {
            (Type::Row(row), TableFunction::Elements { name: _, fields } | TableFunction::Scalar { fields }) => {
                *fields = Some(row.fields.len());
                row.fields.clone()
            }
            (Type::Row(row), TableFunction::Changes) => row.fields.clone(),
            _ => vec![(column.unwrap_or(table).to_string(), ty.clone())],
        };
        if ordinality {
            shown.push(("ordinality".to_string(), Type::Int8));
        }
        let mut columns = Vec::with_capacity(shown.len());
        for (name, ty) in shown {
            let col = self.table_col(table, &name, ty, None);
            columns.push(ScopeColumn { name, col, hidden: false });
        }
        self.note_function_columns(&ty, &columns, alias, span);
        let cols = columns.iter().map(|column| column.col.clone()).collect();
        let untyped = alias.map(|alias| FromAlias {
            name: alias.name.clone(),
            columns: alias.columns.clone(),
            types: Vec::new(),
            span: alias.span,
        });
        // Under a list of names the row has those names: stored texts of 0.3.0 mean them by `(alias).name`.
        let row_type = if alias.is_some_and(|it| !it.columns.is_empty()) { Type::Record } else { ty.base().clone() };
        let mut scope = self.aliased_scope(None, name, columns, untyped.as_ref())?.with_row_type(row_type);
        let (is_named, is_row) = (column.is_some() && alias.is_some(), matches!(ty.base(), Type::Row(_)));
        if let Some(value) = scope.columns.first().filter(|_| is_named || !is_row) {
            let is_field = is_row && self.is_new_text();
            let (alias, col) = (table.to_owned(), value.col.clone());
            scope.values.push(FunctionValue { alias, col, is_named: is_named && !is_field, is_field });
        }
        Ok((Rel::Function { function, args, ordinality, columns: cols }, scope))
    }

    /// `json_to_record(json) AS x(a int, b text)`: a function that returns `record` has the columns of its alias.
    fn define_columns(&mut self, rows: &mut FunctionRows, alias: Option<&FromAlias>, span: Span) -> Result<()> {
        let is_open = rows.ty == Type::Record || matches!(&rows.ty, Type::Row(row) if row.oids.is_none());
        let alias = match (alias.filter(|alias| !alias.types.is_empty()), rows.args.as_slice()) {
            (Some(alias), [_]) if is_open => alias,
            (None, _) if rows.ty != Type::Record => return Ok(()),
            (None, _) => {
                let message = "a column definition list is required for functions returning \"record\"";
                return self.fail(SqlState::SYNTAX_ERROR, message.into(), span);
            }
            (Some(_), _) => {
                let message = "a column definition list is only allowed for functions returning \"record\"";
                return self.fail(SqlState::SYNTAX_ERROR, message.into(), span);
            }
        };
        let mut fields = Vec::with_capacity(alias.types.len());
        for (column, data_type) in alias.columns.iter().zip(&alias.types) {
            fields.push((column.clone(), self.data_type(data_type)?));
        }
        let is_set = matches!(rows.function, TableFunction::Elements { name: _, fields: _ });
        let wrap = |row: &Type| if is_set { Type::array_of(row.clone()) } else { row.clone() };
        let defined = row_type(fields);
        match rows.args.as_mut_slice() {
            // These build their rows by the type of the call.
            [Expr::Call { function, args: _, ty }]
                if rows.ty == Type::Record && function.name().starts_with("json") =>
            {
                *ty = wrap(&defined);
            }
            [Expr::Routine { call, args: _, ty }] if rows.ty == Type::Record => {
                (Arc::make_mut(call).result, *ty) = (defined.clone(), wrap(&defined));
            }
            _ if same_fields(&rows.ty, &defined) => {}
            _ => {
                let message = "function return row and query-specified return row do not match";
                return self.fail(SqlState::DATATYPE_MISMATCH, message.into(), span);
            }
        }
        rows.args = std::mem::take(&mut rows.args)
            .into_iter()
            .map(|call| self.check_call_result_domains(call))
            .collect::<Result<_>>()?;
        rows.ty = defined;
        Ok(())
    }

    /// A call over bound arguments as a source of rows.
    pub(in crate::binder) fn bind_function_rows(
        &mut self,
        name: &str,
        mut args: Vec<Expr>,
        span: Span,
    ) -> Result<FunctionRows> {
        let Some(name) = functions::table_function(name) else {
            if let Some(rows) = self.deferred_refusal_rows(name, &args, span)? {
                return Ok(rows);
            }
            let value = match name {
                "coalesce" => {
                    self.coerce_to_common_type(args, "COALESCE", span).map(|(args, ty)| Expr::Coalesce { args, ty })?
                }
                _ => self.call(name, args, span)?,
            };
            let ty = value.collated_ty();
            return Ok(FunctionRows {
                function: TableFunction::Scalar { fields: None },
                args: vec![value],
                ty,
                column: None,
            });
        };
        let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
        let element =
            |arg: &Expr| Some((name.to_string(), arg.collation_derivation().apply_to_type(arg.ty().element()?)));
        let elements = args.iter().map(element).collect::<Option<_>>();
        let (function, ty, column) = match (elements, self.resolve_call(name, &mut args, span)?) {
            (_, Some(choice)) => (choice.function, choice.result, choice.column),
            (Some(fields), None) if name == "unnest" && args.len() > 1 => {
                (&syntax::UNNEST_MULTIPLE, row_type(fields), None)
            }
            _ => return Err(self.no_function_error(name, &types, span)),
        };
        if matches!(function.body(), BuiltinBody::Series) {
            return Ok(FunctionRows { function: TableFunction::Series, args, ty, column });
        }
        if matches!(function.body(), BuiltinBody::Hosted(ExecutorFnTag::Session(SessionFn::Changes))) {
            return Ok(FunctionRows { function: TableFunction::Changes, args, ty, column });
        }
        let shown = CollationDerivation::of(&args).apply_to_type(&ty);
        let call = self.check_call_result_domains(Expr::Call { function, args, ty: Type::array_of(ty) })?;
        Ok(FunctionRows {
            function: TableFunction::Elements { name, fields: None },
            args: vec![call],
            ty: shown,
            column,
        })
    }
}

fn same_fields(left: &Type, right: &Type) -> bool {
    let (Type::Row(left), Type::Row(right)) = (left, right) else { return false };
    left.fields.iter().map(|(_, ty)| ty.oid()).eq(right.fields.iter().map(|(_, ty)| ty.oid()))
}

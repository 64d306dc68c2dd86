//! Functions in FROM: what they take, and the columns of their rows.

use super::from::Source;
use super::refuse::Alias;
use super::scope::{Scope, ScopeColumn, ScopeTable, name_parts, name_span};
use super::{Binder, functions};
use crate::plan::logical::Rel;
use crate::plan::{Expr, TableFunction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// A call in FROM.
    pub(super) fn function_source(
        &mut self,
        name: &ast::ObjectName,
        args: &[ast::FunctionArg],
        alias: Option<&Alias>,
        ordinality: bool,
    ) -> Result<Source> {
        let span = name_span(name);
        let mut given = Vec::with_capacity(args.len());
        for arg in args {
            match arg {
                ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => given.push(expr),
                _ => {
                    let error =
                        Error::unsupported("this form of argument is not supported", "Give arguments by place.");
                    return Err(self.at(error, span));
                }
            }
        }
        let bound = self.in_function(|binder| given.into_iter().map(|arg| binder.expr(arg)).collect())?;
        let name = name_parts(name)?.pop().unwrap_or_default();
        if matches!(
            functions::table_function(&name),
            Some(TableFunction::JsonToRecord | TableFunction::JsonToRecordset)
        ) {
            return self.json_record(&name, bound, alias, ordinality, span);
        }
        self.function_of(&name, bound, alias, ordinality, span)
    }

    /// `json_to_record(json) AS x(a int, b text)`: the columns are those of the alias. Names and types go to the function as
    /// further arguments.
    fn json_record(
        &mut self,
        name: &str,
        args: Vec<Expr>,
        alias: Option<&Alias>,
        ordinality: bool,
        span: Span,
    ) -> Result<Source> {
        let Some(alias) = alias.filter(|alias| !alias.types.is_empty()) else {
            let message = "a column definition list is required for functions returning \"record\"".to_string();
            return self.fail(SqlState::SYNTAX_ERROR, message, span);
        };
        let Some(function) = functions::table_function(name).filter(|_| args.len() == 1 && !ordinality) else {
            let hint = "Write json_to_record(value) AS x(a int, b text).";
            return Err(self.at(Error::unsupported("this form of call is not supported", hint), span));
        };
        let json = if name.starts_with("jsonb") { Type::Jsonb } else { Type::Json };
        let mut bound = Vec::with_capacity(1 + 2 * alias.types.len());
        for arg in args {
            bound.push(self.coerce(arg, &json, CastKind::Implicit, span)?);
        }
        let mut columns = Vec::with_capacity(alias.types.len());
        for (column, data_type) in alias.columns.iter().zip(&alias.types) {
            let ty = self.data_type(data_type)?;
            bound.push(Expr::literal(Value::text(column.as_str()), Type::Text));
            bound.push(Expr::null(ty.clone()));
            let col = self.table_col(&alias.name, column, ty, None);
            columns.push(ScopeColumn { name: column.clone(), col, hidden: false });
        }
        let cols = columns.iter().map(|column| column.col.clone()).collect();
        let scope = Scope::of_table(ScopeTable { schema: None, alias: alias.name.clone(), columns });
        Ok((Rel::Function { function, args: bound, ordinality, columns: cols }, scope))
    }

    pub(super) fn function_of(
        &mut self,
        name: &str,
        args: Vec<Expr>,
        alias: Option<&Alias>,
        ordinality: bool,
        span: Span,
    ) -> Result<Source> {
        let (function, args, mut shown) = match functions::table_function(name) {
            Some(function) => {
                let types: Vec<Option<Type>> = args.iter().map(|_| None).collect();
                self.need_function(name, &types);
                let (args, columns) = self.table_function_types(function, name, args, span)?;
                (function, args, columns)
            }
            None => match self.call(name, args, span)? {
                Expr::Call { function, args, ty } => {
                    (TableFunction::Scalar(function), args, vec![(name.to_string(), ty)])
                }
                _ => return Err(self.at(Error::unsupported("a cast cannot stand in FROM", "Use SELECT."), span)),
            },
        };
        // The one column of a function is called like its alias, unless the function has a name for it.
        let is_named = matches!(function, TableFunction::JsonArrayElements | TableFunction::JsonArrayElementsText);
        if let ([(column, _)], Some(alias), false) = (shown.as_mut_slice(), alias, is_named) {
            *column = alias.name.clone();
        }
        if ordinality {
            shown.push(("ordinality".to_string(), Type::Int8));
        }
        let table = alias.map_or(name.to_string(), |alias| alias.name.clone());
        let mut columns = Vec::with_capacity(shown.len());
        for (name, ty) in shown {
            let col = self.table_col(&table, &name, ty, None);
            columns.push(ScopeColumn { name, col, hidden: false });
        }
        let cols = columns.iter().map(|column| column.col.clone()).collect();
        let mut scope = self.aliased(None, name, columns, alias)?;
        if is_named && let (Some(value), Some(alias)) = (scope.columns.first(), alias) {
            scope.values.push((alias.name.clone(), value.col.clone()));
        }
        Ok((Rel::Function { function, args, ordinality, columns: cols }, scope))
    }

    /// Arguments of a set-returning function cast to what it takes, and its columns.
    pub(super) fn table_function_types(
        &mut self,
        function: TableFunction,
        name: &str,
        args: Vec<Expr>,
        span: Span,
    ) -> Result<(Vec<Expr>, Vec<(String, Type)>)> {
        let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
        let Some((targets, columns)) = signature(function, name, &types) else {
            let shown: Vec<String> = types.iter().map(Type::sql_name).collect();
            let message = format!("function {name}({}) does not exist", shown.join(", "));
            let error = Error::new(SqlState::UNDEFINED_FUNCTION, message).with_hint(
                "No function matches the given name and argument types. You might need to add explicit type casts.",
            );
            return Err(self.at(error, span));
        };
        let mut cast = Vec::with_capacity(args.len());
        for (arg, target) in args.into_iter().zip(&targets) {
            cast.push(self.coerce(arg, target, CastKind::Implicit, span)?);
        }
        Ok((cast, columns))
    }
}

fn signature(function: TableFunction, name: &str, args: &[Type]) -> Option<(Vec<Type>, Vec<(String, Type)>)> {
    use TableFunction as T;
    let one = |targets: Vec<Type>, ty: Type| Some((targets, vec![(name.to_string(), ty)]));
    match (function, args) {
        (T::GenerateSeries, [_, _] | [_, _, _]) => {
            let series = super::operator::comparison_type(&args[0], &args[1])?;
            let series = match (series, args.get(2)) {
                (Type::Int2, None) => Type::Int4,
                (Type::Text, _) => Type::Int4,
                (number, Some(step)) if number.is_number() && step.is_number() => {
                    super::operator::number_type(&number, step)
                }
                (other, _) => other,
            };
            match series {
                Type::Int2 | Type::Int4 | Type::Int8 | Type::Numeric(_) => {
                    let ty = if series == Type::Int2 { Type::Int4 } else { series };
                    one(vec![ty.clone(); args.len()], ty)
                }
                Type::Date | Type::Timestamp(_) | Type::Timestamptz(_) if args.len() == 3 => {
                    let ty = if series == Type::Date { Type::TIMESTAMPTZ } else { series };
                    one(vec![ty.clone(), ty.clone(), Type::INTERVAL], ty)
                }
                _ => None,
            }
        }
        (T::Unnest, [_, ..]) => {
            let mut columns = Vec::with_capacity(args.len());
            for arg in args {
                columns.push((name.to_string(), arg.element()?.clone()));
            }
            Some((args.to_vec(), columns))
        }
        (T::GenerateSubscripts, [array, _] | [array, _, _]) => {
            array.element()?;
            one([array.clone(), Type::Int4, Type::Bool][..args.len()].to_vec(), Type::Int4)
        }
        (T::RegexpSplitToTable | T::StringToTable, [_, _] | [_, _, _]) => one(vec![Type::Text; args.len()], Type::Text),
        (T::RegexpMatches, [_, _] | [_, _, _]) => one(vec![Type::Text; args.len()], Type::array_of(Type::Text)),
        (T::JsonArrayElements, [_]) => {
            let ty = if name.starts_with("jsonb") { Type::Jsonb } else { Type::Json };
            Some((vec![ty.clone()], vec![("value".to_string(), ty)]))
        }
        (T::JsonArrayElementsText, [_]) => {
            let ty = if name.starts_with("jsonb") { Type::Jsonb } else { Type::Json };
            Some((vec![ty], vec![("value".to_string(), Type::Text)]))
        }
        (T::JsonEach | T::JsonEachText, [_]) => {
            let ty = if name.starts_with("jsonb") { Type::Jsonb } else { Type::Json };
            let value = if function == T::JsonEach { ty.clone() } else { Type::Text };
            Some((vec![ty], named(&[("key", Type::Text), ("value", value)])))
        }
        (T::JsonObjectKeys, [_]) => {
            one(vec![if name.starts_with("jsonb") { Type::Jsonb } else { Type::Json }], Type::Text)
        }
        (T::JsonPathQuery, [_, _] | [_, _, _] | [_, _, _, _]) => {
            one([Type::Jsonb, Type::Jsonpath, Type::Jsonb, Type::Bool][..args.len()].to_vec(), Type::Jsonb)
        }
        (T::ExpandArray, [array]) => {
            let element = array.element()?.clone();
            Some((vec![array.clone()], named(&[("x", element), ("n", Type::Int4)])))
        }
        (T::PartitionAncestors, [_]) => one(vec![Type::Regclass], Type::Regclass),
        (T::OptionsToTable, [_]) => Some((
            vec![Type::array_of(Type::Text)],
            named(&[("option_name", Type::Text), ("option_value", Type::Text)]),
        )),
        (T::Keywords, []) => Some((
            Vec::new(),
            named(&[
                ("word", Type::Text),
                ("catcode", Type::InternalChar),
                ("barelabel", Type::Bool),
                ("catdesc", Type::Text),
                ("baredesc", Type::Text),
            ]),
        )),
        (T::AclExplode, [_]) => Some((
            vec![Type::array_of(Type::Text)],
            named(&[
                ("grantor", Type::Oid),
                ("grantee", Type::Oid),
                ("privilege_type", Type::Text),
                ("is_grantable", Type::Bool),
            ]),
        )),
        _ => None,
    }
}

fn named(columns: &[(&str, Type)]) -> Vec<(String, Type)> {
    columns.iter().map(|(name, ty)| (name.to_string(), ty.clone())).collect()
}

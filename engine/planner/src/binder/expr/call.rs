//! Function calls: scalar functions, aggregates, and set-returning functions in the select list.

use super::collation::from_sort_key;
use super::functions::{self, OverloadChoice};
use super::newer;
use super::operator_schema::comparison_extension;
use crate::binder::query::refuse::SortBy;
use crate::binder::query::select::contains_source_literal;
use crate::binder::stored::notes::RowParentheses;
use crate::binder::{Binder, scope};
use crate::catalog::access::acl::Rights;
use crate::catalog::closest_name;
use crate::catalog::extension::extension_overloading;
use crate::catalog::stored::NameTarget;
use crate::catalog::system::QUORATE_SCHEMA;
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::analysis::safety::has_effects;
use crate::plan::{AggregateCall, AggregateFunction, Expr, SortKey};
use quorate_function::syntax;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::borrow::Cow;

/// The supported parts of a call.
pub(in crate::binder) struct CallParts<'a> {
    pub(in crate::binder) name: String,
    pub(in crate::binder) written: &'a ast::ObjectName,
    /// Without parentheses, as `current_date`.
    bare: bool,
    pub(in crate::binder) args: Vec<Cow<'a, ast::Expr>>,
    /// Names of arguments that were given by name: the last ones.
    pub(in crate::binder) names: Vec<String>,
    /// `count(*)`
    pub(in crate::binder) star: bool,
    pub(in crate::binder) distinct: bool,
    pub(in crate::binder) order_by: Vec<SortBy<'a>>,
    pub(in crate::binder) filter: Option<&'a ast::Expr>,
    pub(in crate::binder) span: Span,
    /// The index in `written_columns` at which the columns in its text begin.
    pub(super) first_written: usize,
}

impl Binder<'_> {
    pub(in crate::binder) fn function(&mut self, function: &ast::Function) -> Result<Expr> {
        if let ast::FunctionArguments::Subquery(query) = &function.args {
            return match scope::name_parts(&function.name)?.as_slice() {
                [name] if name == "array" => self.array_subquery(query),
                _ => Err(Error::new(SqlState::SYNTAX_ERROR, "a subquery cannot be an argument list")),
            };
        }
        if let Some(plain) = self.with_order_by_in_argument(function)? {
            return self.function(&plain);
        }
        let call = self.call_parts(function)?;
        if !call.bare
            && function.over.is_none()
            && function.within_group.is_empty()
            && let Some((mut bound, finish)) = self.bind_user_aggregate(&call)?
        {
            self.collate_aggregate(&mut bound, call.span)?;
            let state = self.register_aggregate(bound, &call)?;
            return self.apply_final_function(state, finish, call.span);
        }
        if let Some(value) = self.routine_in_expression(function, &call)? {
            return Ok(value);
        }
        if let Some(value) = self.call_with_clause(function, &call)? {
            return Ok(value);
        }
        if let Some(value) = self.bind_sql_value_function(&call)? {
            return Ok(value);
        }
        if let Some(aggregate) = functions::aggregate(&call.name) {
            return self.aggregate(aggregate, &call);
        }
        if call.distinct || call.star || call.filter.is_some() || !call.order_by.is_empty() {
            if functions::scalar_signatures(&call.name).is_none()
                && let Some(refusal) = self.missing_builtin_error(&call.name, call.span)
            {
                return Err(refusal);
            }
            let message = format!("{}(...) is not an aggregate function", call.name);
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, call.span);
        }
        if functions::table_function(&call.name).is_some() {
            return self.bind_srf_in_select_list(&call);
        }
        match call.name.as_str() {
            "coalesce" => return self.coalesce(&call),
            "nullif" if call.args.len() == 2 && call.names.is_empty() => return self.nullif(&call),
            "row" => return self.bind_row_constructor(&call),
            _ => {}
        }
        let args = self.args(&call)?;
        self.call(&call.name, args, call.span)
    }

    pub(in crate::binder) fn args(&mut self, call: &CallParts<'_>) -> Result<Vec<Expr>> {
        let args: Vec<&ast::Expr> = call.args.iter().map(|arg| &**arg).collect();
        let args = self.arguments(&call.name, &args, &call.names, call.span)?;
        self.cast_args_for_citext_schema(call.written, args)
    }

    /// Functions of the standard that are called without parentheses, or with a number of digits only.
    fn bind_sql_value_function(&mut self, call: &CallParts<'_>) -> Result<Option<Expr>> {
        if call.bare {
            return self.call_without_parentheses(&call.name);
        }
        let [arg] = call.args.as_slice() else { return Ok(None) };
        let ast::Expr::Value(digits) = &**arg else { return Ok(None) };
        let is_time =
            matches!(call.name.as_str(), "current_timestamp" | "localtimestamp" | "current_time" | "localtime");
        let (true, ast::Value::Number(digits, _)) = (is_time, &digits.value) else { return Ok(None) };
        let Some(value) = self.call_without_parentheses(&call.name)? else { return Ok(None) };
        let ty = value.ty().clone().with_modifiers(&[digits.parse().unwrap_or(i64::MAX)]);
        let ty = ty.map_err(|error| self.locate_error(error, call.span))?;
        self.coerce(value, &ty, CastKind::Explicit, call.span).map(Some)
    }

    fn bind_row_constructor(&mut self, call: &CallParts<'_>) -> Result<Expr> {
        let fields = self.value_fields(call.args.iter().map(Cow::as_ref))?;
        self.row_of_values(fields, RowParentheses::After(call.span))
    }

    fn coalesce(&mut self, call: &CallParts<'_>) -> Result<Expr> {
        let args = self.args(call)?;
        let (args, ty) = self.coerce_to_common_type(args, "COALESCE", call.span)?;
        Ok(Expr::Coalesce { args, ty })
    }

    /// `NULLIF(a, b)` has the type that the left side of `a = b` has.
    fn nullif(&mut self, call: &CallParts<'_>) -> Result<Expr> {
        let [left, right] = [&call.args[0], &call.args[1]];
        let (left, right) = (self.expr(left)?, self.expr(right)?);
        if self.equality_uses_sort_keys(&[&left, &right], call.span)? {
            let (left, span) = (self.resolve_unknown_to_text(left)?, call.span);
            let ty = CollationDerivation::of([&left, &right]).apply_to_type(left.ty());
            self.fix_parameter_types(&left);
            return Expr::with_shared_value(left, |left| {
                let is_equal = self.compare(crate::plan::CompareOp::Eq, left.clone(), right, span)?;
                Ok(Expr::Case {
                    branches: vec![(is_equal, Expr::null(ty.base().clone()))],
                    otherwise: Some(Box::new(left.clone())),
                    ty,
                })
            });
        }
        let given = left.ty().without_modifiers();
        let has_own_operator =
            [Type::is_integer, is_float, is_datetime_type].iter().any(|kind| kind(&given) && kind(right.ty()))
                || given == Type::Name && right.ty().is_string();
        let (left, right) = self.coerce_for_comparison("=", left, right, call.span)?;
        let ty = match left.ty() {
            Type::Varchar(_) => Type::Text,
            ty => ty.clone(),
        };
        let left = self.coerce(left, &ty, CastKind::Implicit, call.span)?;
        let right = self.coerce(right, &ty.without_modifiers(), CastKind::Implicit, call.span)?;
        let value = Expr::Call { function: &syntax::NULLIF, args: vec![left, right], ty: ty.clone() };
        if has_own_operator && given != ty {
            return self.coerce(value, &given, CastKind::Explicit, call.span);
        }
        Ok(value)
    }

    /// A scalar function by name over bound arguments.
    pub(in crate::binder) fn call(&mut self, name: &str, mut args: Vec<Expr>, span: Span) -> Result<Expr> {
        if let Some(function) = self.visible_native_function(name) {
            return self.bind_native_call(name, function, args, span);
        }
        // These return the type of their first argument, also if that is a domain.
        let populated = args.first().filter(|_| name.ends_with("populate_record")).map(|row| row.declared_ty().clone());
        let Some(choice) = self.resolve_call(name, &mut args, span)? else {
            let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
            if let Some(cast) = self.cast_call(name, &args, span)? {
                return Ok(cast);
            }
            if let Some(value) = self.bind_undeclared_extension_call(name, &args, span)? {
                return Ok(value);
            }
            return self
                .deferred_refusal_call(name, &args, span)?
                .ok_or_else(|| self.no_function_error(name, &types, span));
        };
        if let ("age", [xid]) = (choice.name, args.as_slice()) {
            self.refuse_age_of_stamp(xid, span)?;
        }
        let mut ty = populated.filter(|row| *row.base() == choice.result).unwrap_or(choice.result);
        let chooses = matches!(name, "greatest" | "least");
        let of_strings = if chooses { self.collate_min_max_args(&mut args, &mut ty, span)? } else { None };
        self.check_call_result_domains(from_sort_key(Expr::Call { function: choice.function, args, ty }, of_strings))
    }

    pub(super) fn cast_args(&mut self, choice: &OverloadChoice, args: Vec<Expr>, span: Span) -> Result<Vec<Expr>> {
        let mut cast = Vec::with_capacity(args.len());
        for (arg, ty) in args.into_iter().zip(&choice.args) {
            cast.push(match ty {
                _ if arg.is_variadic() => arg,
                Some(ty) if super::functions::is_address_as_text(choice.name, arg.ty()) => {
                    self.note_needs_version_6();
                    self.coerce(arg, ty, CastKind::Explicit, span)?
                }
                Some(ty) => self.coerce(arg, &ty.without_modifiers(), CastKind::Implicit, span)?,
                None => self.resolve_unknown_to_text(arg)?,
            });
        }
        Ok(cast)
    }

    /// `text(x)`, `int4(x)`: a type's name called like a function is a cast.
    fn cast_call(&mut self, name: &str, args: &[Expr], span: Span) -> Result<Option<Expr>> {
        let [arg] = args else { return Ok(None) };
        // An extension may declare a function with the name of its type.
        let name = name.strip_prefix("vector.").filter(|bare| self.extension_type(bare).is_some()).unwrap_or(name);
        let built_in = Type::by_name(name).map(|ty| self.cast_type(ty, name, span));
        let Some(ty) = built_in.or_else(|| self.called_type(name, span)) else { return Ok(None) };
        self.coerce(arg.clone(), &ty, CastKind::Explicit, span).map(Some)
    }

    /// The user-defined type that is called like a function.
    fn called_type(&self, name: &str, span: Span) -> Option<Type> {
        let (schema, bare) = name.split_once('.').map_or((None, name), |(schema, bare)| (Some(schema), bare));
        let found = match self.is_binding_stored_sql() {
            true => self.stored_type(bare, span),
            false => self.context.catalog.resolve_type(self.context.path, schema, bare),
        };
        let ty = found.filter(|ty| !ty.is_composite())?;
        if schema.is_some() && !self.is_binding_stored_sql() {
            self.require_schema_rights(self.context.catalog.schema_of_type(&ty), Rights::USAGE);
        }
        self.require_extension_use(ty.extension());
        self.note_name(span, NameTarget::Cast(ty.oid()));
        Some(ty)
    }

    pub(in crate::binder) fn no_function_error(&self, name: &str, types: &[Type], span: Span) -> Error {
        if self.context.catalog.native_function(name).is_some() && self.visible_native_function(name).is_none() {
            return self.stored_native_call_error(name, span);
        }
        let shown: Vec<String> = types.iter().map(Type::sql_name).collect();
        if newer::is_newer_postgres_overload(name, types) {
            let message = format!("function {name}({}) is not supported", shown.join(", "));
            let hint = "The page \"Functions\" of the manual lists the arguments that it takes.";
            return self.locate_error(Error::unsupported(message, hint), span);
        }
        let message = format!("function {name}({}) does not exist", shown.join(", "));
        let known = functions::scalar_signatures(name).is_some() || functions::aggregate(name).is_some();
        if let Some(error) = self.missing_builtin_error(name, span).filter(|_| !known) {
            return error;
        }
        let near = if known { None } else { closest_name(name, functions::names()) };
        let hint = match near {
            Some(near) => format!("Did you mean \"{near}\"?"),
            None => "No function matches the given name and argument types. You might need to add explicit type casts."
                .to_string(),
        };
        self.locate_error(Error::new(SqlState::UNDEFINED_FUNCTION, message).with_hint(hint), span)
    }

    /// CURRENT_TIMESTAMP, CURRENT_USER and the like.
    pub(in crate::binder) fn call_without_parentheses(&mut self, name: &str) -> Result<Option<Expr>> {
        let (function, ty) = match name {
            "current_timestamp" => (&syntax::CURRENT_TIMESTAMP, Type::TIMESTAMPTZ),
            "localtimestamp" => (&syntax::LOCALTIMESTAMP, Type::TIMESTAMP),
            "current_date" => (&syntax::CURRENT_DATE, Type::Date),
            "localtime" => (&syntax::LOCALTIME, Type::TIME),
            "current_time" => (&syntax::CURRENT_TIME, quorate_types::named::base::timetz::TIMETZ.ty()),
            "current_user" | "user" | "current_role" => (&syntax::CURRENT_USER, Type::Name),
            "session_user" => (&syntax::SESSION_USER, Type::Name),
            "current_catalog" => (&syntax::CURRENT_CATALOG, Type::Name),
            "current_schema" => (&syntax::CURRENT_SCHEMA, Type::Name),
            _ => return Ok(None),
        };
        Ok(Some(Expr::Call { function, args: Vec::new(), ty }))
    }

    /// Binds an aggregate as a column of the query that it belongs to.
    fn aggregate(&mut self, function: AggregateFunction, call: &CallParts<'_>) -> Result<Expr> {
        let mut bound = self.aggregate_call(function, call)?;
        let of_strings = self.collate_aggregate(&mut bound, call.span)?;
        Ok(from_sort_key(self.register_aggregate(bound, call)?, of_strings))
    }

    /// Fails unless `*` stands for the arguments of `count` alone.
    fn check_star(&self, function: AggregateFunction, call: &CallParts<'_>) -> Result<()> {
        let name = function.name();
        if call.star && function != AggregateFunction::Count {
            let message = format!("{name}(*) specified, but {name} is not a parameterless aggregate");
            return self.fail(SqlState::UNDEFINED_FUNCTION, message, call.span);
        }
        if !call.star && call.args.is_empty() && function == AggregateFunction::Count {
            let message = "count(*) must be used to call a parameterless aggregate function".to_string();
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, call.span);
        }
        Ok(())
    }

    /// The ORDER BY and the FILTER of an aggregate.
    pub(in crate::binder) fn aggregate_clauses(
        &mut self,
        call: &CallParts<'_>,
    ) -> Result<(Vec<SortKey>, Option<Expr>)> {
        let mut order_by = Vec::with_capacity(call.order_by.len());
        for SortBy { expr, descending, nulls_first } in &call.order_by {
            let expr = self.expr(expr)?;
            let expr = self.resolve_unknown_to_text(expr)?;
            self.refuse_if_auto_parameterized(has_effects(&expr) && contains_source_literal(&expr))?;
            order_by.push(SortKey { expr, descending: *descending, nulls_first: *nulls_first });
        }
        let filter = match call.filter {
            Some(filter) => {
                let bound = self.expr(filter)?;
                Some(self.coerce_to_boolean(bound, "FILTER", filter.span())?)
            }
            None => None,
        };
        Ok((order_by, filter))
    }

    pub(super) fn aggregate_call(
        &mut self,
        function: AggregateFunction,
        call: &CallParts<'_>,
    ) -> Result<AggregateCall> {
        self.check_star(function, call)?;
        let args = self.args(call)?;
        let (order_by, filter) = self.aggregate_clauses(call)?;
        let function = if call.star { AggregateFunction::CountRows } else { function };
        let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
        let Some((targets, ty)) = function.typing(&types) else {
            return Err(self.no_function_error(function.name(), &types, call.span));
        };
        if let Some(extension) = extension_overloading(&call.name) {
            if comparison_extension(&ty) == Some(extension) {
                self.note_extension_call(&format!("{extension}.{}", call.name), call.span);
            }
            // Nodes of cluster version 4 find a built-in aggregate under no other schema.
            if matches!(scope::name_parts(call.written)?.as_slice(), [.., schema, _] if schema != "pg_catalog") {
                self.note_needs_version_5();
            }
        }
        let mut cast = Vec::with_capacity(args.len());
        for (arg, target) in args.into_iter().zip(&targets) {
            cast.push(self.coerce(arg, target, CastKind::Implicit, call.span)?);
        }
        let distinct = call.distinct;
        let mut bound = AggregateCall { function, args: cast, distinct, order_by, filter, ty, transition: None };
        self.order_distinct_aggregate(&mut bound, call.span).map(|()| bound)
    }

    /// Checks the ORDER BY of a call with DISTINCT, or gives it one.
    pub(in crate::binder) fn order_distinct_aggregate(&self, call: &mut AggregateCall, span: Span) -> Result<()> {
        if call.distinct && call.order_by.iter().any(|key| !call.args.contains(&key.expr)) {
            let message =
                "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list".to_string();
            return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, span);
        }
        use AggregateFunction as A;
        let keys = match call.function {
            A::ArrayAgg | A::StringAgg | A::JsonAgg | A::JsonbAgg => 1,
            A::Defined => call.args.len(),
            _ => 0,
        };
        if call.distinct && call.order_by.is_empty() {
            // PostgreSQL finds distinct values by sorting, and many applications rely on the order.
            let keys = call.args.iter().take(keys).filter(|arg| arg.ty().is_orderable());
            call.order_by.extend(keys.map(|arg| SortKey { expr: arg.clone(), descending: false, nulls_first: false }));
        }
        Ok(())
    }

    /// The operator with this symbol.
    pub(in crate::binder) fn symbol_operator(
        &mut self,
        symbol: &str,
        left: Expr,
        right: Expr,
        span: Span,
    ) -> Result<Expr> {
        let op = super::named_operator(symbol).unwrap_or_else(|| ast::BinaryOperator::Custom(symbol.to_owned()));
        self.apply_operator(&op, left, right, span)
    }

    /// A set-returning function in the select list becomes a column of `ExtendSet`.
    fn bind_srf_in_select_list(&mut self, call: &CallParts<'_>) -> Result<Expr> {
        self.refuse_set_returning_call(call.span)?;
        let args = self.args(call)?;
        if call.name == "unnest" && args.len() > 1 {
            let error = Error::unsupported("unnest(...) returns several columns", "Call it in FROM.");
            return Err(self.locate_error(error, call.span));
        }
        let rows = self.bind_function_rows(&call.name, args, call.span)?;
        self.add_srf_column(rows, call.span)
    }

    fn refuse_set_returning_call(&self, span: Span) -> Result<()> {
        if self.levels.last().is_none_or(|level| level.sets.is_none()) {
            let message = format!("set-returning functions are not allowed in {}", self.current_clause_name());
            return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, span);
        }
        Ok(())
    }

    /// The column for the rows of a call in the select list.
    pub(in crate::binder) fn add_srf_column(
        &mut self,
        rows: crate::binder::query::from_function::FunctionRows,
        span: Span,
    ) -> Result<Expr> {
        self.refuse_set_returning_call(span)?;
        let crate::binder::query::from_function::FunctionRows { function, args, ty, column: _ } = rows;
        let mut known = self.levels.last().into_iter().flat_map(|level| level.sets.iter().flatten());
        if let Some((col, ..)) = known.find(|known| known.1 == function && known.2 == args)
            && !args.iter().any(Expr::is_volatile)
        {
            return Ok(col.expr());
        }
        let col = self.new_col(ty);
        if let Some(sets) = self.levels.last_mut().and_then(|level| level.sets.as_mut()) {
            sets.push((col.clone(), function, args));
        }
        Ok(col.expr())
    }

    pub(in crate::binder) fn call_parts<'a>(&self, function: &'a ast::Function) -> Result<CallParts<'a>> {
        let ast::Function {
            name,
            uses_odbc_syntax: _, // {fn f(x)} means f(x)
            parameters,
            args,
            within_group: _, // bound by the caller, like OVER
            filter,
            null_treatment,
            over: _,
        } = function;
        let span = scope::name_span(name);
        let name = self.function_name(name)?;
        let refused =
            |what: &'static str, hint: &'static str| Err(self.locate_error(Error::unsupported(what, hint), span));
        const UNSUPPORTED_CLAUSE_MESSAGE: &str = "this clause is not supported in a function call";
        if null_treatment.is_some() || *parameters != ast::FunctionArguments::None {
            return refused(UNSUPPORTED_CLAUSE_MESSAGE, "Leave it out.");
        }
        let mut call = CallParts {
            name,
            written: &function.name,
            bare: false,
            args: Vec::new(),
            names: Vec::new(),
            star: false,
            distinct: false,
            order_by: Vec::new(),
            filter: filter.as_deref(),
            span,
            first_written: self.written_columns.borrow().len(),
        };
        let ast::FunctionArguments::List(list) = args else {
            call.bare = true;
            return Ok(call);
        };
        if newer::has_json_clauses(&call.name, list) {
            return Err(self.locate_error(newer::sql_json_unsupported_error(&call.name), span));
        }
        let ast::FunctionArgumentList { duplicate_treatment, args, clauses } = list;
        call.distinct = *duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
        for clause in clauses {
            match clause {
                ast::FunctionArgumentClause::OrderBy(keys) => call.order_by = self.sort_by(keys)?,
                _ => return refused(UNSUPPORTED_CLAUSE_MESSAGE, "Leave it out."),
            }
        }
        use ast::{FunctionArg::Unnamed, FunctionArgExpr as A};
        for arg in args {
            if let Some((name, expr)) = super::arguments::as_named_argument(arg) {
                call.names.push(name);
                call.args.push(Cow::Borrowed(expr));
                continue;
            }
            match arg {
                _ if let Some(value) =
                    super::arguments::as_positional_argument(arg).filter(|_| call.names.is_empty()) =>
                {
                    call.args.push(value);
                }
                Unnamed(A::Expr(_)) => {
                    return self.fail(
                        SqlState::SYNTAX_ERROR,
                        "positional argument cannot follow named argument".into(),
                        span,
                    );
                }
                Unnamed(A::Wildcard) if args.len() == 1 && !call.distinct => call.star = true,
                Unnamed(A::Wildcard) => {
                    return self.fail(SqlState::SYNTAX_ERROR, "syntax error at or near \"*\"".into(), span);
                }
                _ => return refused("this form of argument is not supported", "Give arguments by place."),
            }
        }
        Ok(call)
    }

    /// The name of a function, with its schema unless that is one of PostgreSQL's own.
    fn function_name(&self, name: &ast::ObjectName) -> Result<String> {
        let (mut parts, span) = (scope::name_parts(name)?, scope::name_span(name));
        let name = parts.pop().unwrap_or_default();
        match parts.pop().as_deref() {
            schema if let Some(declared) = self.resolve_extension_call(schema, &name, span)? => Ok(declared.to_owned()),
            None | Some("pg_catalog" | "information_schema") => Ok(name),
            Some(schema) if self.has_extension_overload(schema, &name) => Ok(name),
            Some(QUORATE_SCHEMA) => Ok(format!("{QUORATE_SCHEMA}.{name}")),
            Some(schema) => Ok(format!("{schema}.{name}")),
        }
    }
}

fn is_float(ty: &Type) -> bool {
    matches!(ty, Type::Float4 | Type::Float8)
}

fn is_datetime_type(ty: &Type) -> bool {
    matches!(ty, Type::Date | Type::Timestamp(_) | Type::Timestamptz(_))
}

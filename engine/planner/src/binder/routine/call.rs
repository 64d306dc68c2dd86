//! Calls of routines: in expressions, in FROM, and by CALL and DO.

use super::super::scope::{QueryLevel, name_parts, name_span};
use super::super::{BindContext, Binder};
use super::choose::{CallArguments, RoutineCandidate, best_candidates, best_with_extension_candidates};
use crate::binder::expr::call::CallParts;
use crate::binder::expr::functions;
use crate::binder::query::from_function::FunctionRows;
use crate::catalog::SchemaId;
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::codec::version4::knows_type;
use crate::catalog::routine::{Language, Mode, Routine, TRIGGER_OID, is_call_like_keyword, polymorphic_type};
use crate::catalog::stored::NameTarget;
use crate::parser::TokenOutline;
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::bound::BoundPlan;
use crate::plan::logical::{Col, Query, Rel, Subquery, SubqueryKind, columns_of};
use crate::plan::{CompareOp, Expr, RequiredPrivilege, RoutineCall, TableFunction, Volatility};
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// Maximum nesting of parameter defaults and inlined bodies.
pub(super) const MAX_EXPANSION_DEPTH: usize = 16;

/// The type that an argument gets, and whether its parameter is polymorphic.
type PassedArgumentType = (Type, bool);

impl Binder<'_> {
    /// The routines that a call in an expression or in FROM may mean.
    pub(in crate::binder) fn routines_called(&self, name: &ast::ObjectName) -> Result<Vec<Arc<Routine>>> {
        let is_keyword = matches!(&name.0[..], [ast::ObjectNamePart::Identifier(word)]
            if word.quote_style.is_none() && is_call_like_keyword(&word.value));
        let is_native = matches!(&name_parts(name)?[..], [bare] if self.visible_native_function(bare).is_some());
        if is_keyword || is_native { Ok(Vec::new()) } else { self.routines_named(name) }
    }

    /// The routines that a name may mean.
    pub(in crate::binder) fn routines_named(&self, name: &ast::ObjectName) -> Result<Vec<Arc<Routine>>> {
        let ((schema, bare), catalog) = (self.split_qualified_name(name)?, self.context.catalog);
        if self.is_binding_stored_sql() {
            let Some(NameTarget::Routine(id)) = self.stored_target_at(name_span(name)) else { return Ok(Vec::new()) };
            let made_anew = || catalog.routines_named(&self.fallback_search_path(), schema.as_deref(), &bare);
            return Ok(catalog.routine(*id).map_or_else(made_anew, |routine| vec![routine.clone()]));
        }
        let found = catalog.routines_named(self.context.path, schema.as_deref(), &bare);
        if let (Some(_), Some(routine)) = (schema, found.first()) {
            if catalog.is_temporary(routine.schema) && Some(routine.schema) != self.context.path.temporary {
                return Ok(Vec::new());
            }
            self.require_schema_rights(routine.schema, Rights::USAGE);
        }
        Ok(found)
    }

    /// The call of a user's function in an expression; `None` if the name means none.
    pub(in crate::binder) fn routine_in_expression(
        &mut self,
        function: &ast::Function,
        call: &CallParts<'_>,
    ) -> Result<Option<Expr>> {
        let is_plain = !call.distinct && !call.star && call.filter.is_none() && call.order_by.is_empty();
        let has_list = matches!(function.args, ast::FunctionArguments::List(_));
        if !is_plain || !has_list || function.over.is_some() || !function.within_group.is_empty() {
            return Ok(None);
        }
        let candidates = self.routines_called(&function.name)?;
        if candidates.is_empty() {
            return Ok(None);
        }
        let trees: Vec<&ast::Expr> = call.args.iter().map(|arg| &**arg).collect();
        let arguments = self.routine_arguments(&trees, &call.names, call.span)?;
        let Some(fit) = self.best_function(&candidates, &function.name, &arguments)? else {
            let is_scalar =
                functions::scalar_signatures(&call.name).is_some() && functions::table_function(&call.name).is_none();
            let is_simple = is_scalar && arguments.names.is_empty() && !arguments.is_spread;
            if !is_simple {
                return Ok(None);
            }
            let args = self.cast_args_for_citext_schema(call.written, arguments.values)?;
            return self.call(&call.name, args, call.span).map(Some);
        };
        let rows = self.rows_of_routine(&fit, arguments, call.span)?;
        if fit.routine.returns_set {
            return self.add_srf_column(rows, call.span).map(Some);
        }
        Ok(rows.args.into_iter().next().map(|value| self.hoist_constant_call(value)))
    }

    /// The call of a user's function in FROM. Also returns the name of the only column, if a parameter gives it one.
    pub(in crate::binder) fn routine_in_from(
        &mut self,
        name: &ast::ObjectName,
        trees: &[&ast::Expr],
        names: &[String],
    ) -> Result<Option<(FunctionRows, Option<String>)>> {
        let (candidates, span) = (self.routines_called(name)?, name_span(name));
        if candidates.is_empty() {
            return Ok(None);
        }
        let arguments = self.in_from_function_args(|binder| binder.routine_arguments(trees, names, span))?;
        let Some(fit) = self.best_function(&candidates, name, &arguments)? else { return Ok(None) };
        let only = fit.routine.outputs().next().filter(|_| fit.routine.outputs().count() == 1);
        let column = only.map(|output| output.name.clone()).filter(|name| !name.is_empty());
        Ok(Some((self.rows_of_routine(&fit, arguments, span)?, column)))
    }

    /// For a call with arguments of these types: the name of the user's function that it means, and the types that they get.
    pub(in crate::binder) fn routine_for_deparse(
        &self,
        name: &ast::ObjectName,
        types: &[Type],
    ) -> Result<Option<(String, Vec<PassedArgumentType>)>> {
        let (candidates, catalog) = (self.routines_called(name)?, self.context.catalog);
        if candidates.is_empty() {
            return Ok(None);
        }
        let arguments =
            CallArguments { values: types.iter().cloned().map(Expr::null).collect(), ..CallArguments::default() };
        let Some(fit) = self.best_function(&candidates, name, &arguments)? else { return Ok(None) };
        let parameters = fit.call(catalog)?.parameters;
        let wanted = |place: &usize| {
            let (declared, ty) = (&fit.routine.parameters[*place], &parameters[*place]);
            let is_element = fit.gathers && declared.mode == Mode::Variadic;
            (ty.element().filter(|_| is_element).unwrap_or(ty).clone(), polymorphic_type(declared.ty).is_some())
        };
        Ok(Some((
            catalog.call_sql_name(Some(self.context.path), &fit.routine),
            fit.places.iter().map(wanted).collect(),
        )))
    }

    pub(super) fn routine_arguments(
        &mut self,
        trees: &[&ast::Expr],
        names: &[String],
        span: Span,
    ) -> Result<CallArguments> {
        if let Some((_, twice)) = names.iter().enumerate().find(|(at, name)| names[..*at].contains(name)) {
            return self.fail(SqlState::SYNTAX_ERROR, format!("argument name \"{twice}\" used more than once"), span);
        }
        let mut arguments = CallArguments { names: names.to_vec(), ..CallArguments::default() };
        for tree in trees {
            if arguments.is_spread {
                return self.fail(SqlState::SYNTAX_ERROR, "VARIADIC must come before the last argument".into(), span);
            }
            let value = match tree {
                ast::Expr::Prefixed { prefix, value } if prefix.value.eq_ignore_ascii_case("variadic") => {
                    arguments.is_spread = true;
                    &**value
                }
                other => *other,
            };
            match self.expr(value)? {
                // JDBC sends the result of `{? = call f(?)}` as one more argument, of this type.
                Expr::Parameter { ty: Type::Void, .. } if names.is_empty() => {}
                bound => {
                    if self.is_cast_to_base(value, &bound)? {
                        arguments.cast_to_base.push(arguments.values.len());
                    }
                    arguments.values.push(bound);
                }
            }
        }
        Ok(CallArguments { is_stored: !self.is_new_text(), ..arguments })
    }

    /// The function that a call means; `None` if that is a built-in one.
    pub(super) fn best_function(
        &self,
        candidates: &[Arc<Routine>],
        name: &ast::ObjectName,
        arguments: &CallArguments,
    ) -> Result<Option<RoutineCandidate>> {
        if self.is_binding_stored_sql() {
            return self
                .require_single_candidate(self.stored_call_candidates(candidates, arguments), name, arguments, false)
                .map(Some);
        }
        let parts = name_parts(name)?;
        let built_in = parts.first().filter(|_| parts.len() == 1).map_or("", String::as_str);
        let types: Vec<Type> = arguments.values.iter().map(|value| value.ty().clone()).collect();
        let rival = functions::scalar_signatures(built_in).and_then(|found| functions::choose(found, &types));
        let aggregate = functions::aggregate(built_in).and_then(|function| function.typing(&types)).map(|_| true);
        let fits = best_candidates(self.context.catalog, candidates, arguments);
        if arguments.names.is_empty() {
            let best = self.best_among_extension_overloads(candidates, &parts, arguments, fits.is_empty());
            // A shown text has lost its name references. A tie in it comes from a routine that was made later.
            let is_tie = !self.is_new_text() && best.iter().any(RoutineCandidate::is_of_extension);
            if is_tie || !best.is_empty() && best.iter().all(RoutineCandidate::is_of_extension) {
                return Ok(None);
            } else if !best.is_empty() && rival.is_none() {
                return self.require_single_candidate(best, name, arguments, false).map(Some);
            } else if fits.is_empty() && self.extension_accepts_types(&parts, &types) {
                return Ok(None);
            }
        }
        let hides = |fit: &RoutineCandidate, wanted: &[Option<Type>]| {
            self.context.catalog.precedes_built_ins(self.context.path, &fit.routine)
                && (fit.is_exact() || fit.has_parameter_types(wanted))
        };
        // A built-in function matches only the base type of a domain exactly. Texts of earlier releases chose it
        // anyway.
        let is_beaten = |wanted: &[Option<Type>]| {
            self.is_new_text() && fits.iter().any(|fit| fit.is_exact_domain_match(arguments) || hides(fit, wanted))
        };
        let rival = rival.filter(|choice| !self.user_function_shadows_builtin(&fits, choice, &types));
        let rival = rival.filter(|choice| arguments.names.is_empty() && !is_beaten(&choice.args)).map(|choice| {
            choice.args.iter().zip(&types).all(|(wanted, given)| wanted.as_ref().is_some_and(|it| it.same_base(given)))
        });
        match rival.or(aggregate) {
            Some(is_exact) if is_exact || !fits.iter().any(RoutineCandidate::is_exact) => Ok(None),
            _ => self.require_single_candidate(fits, name, arguments, false).map(Some),
        }
    }

    /// The best among the users' routines and an extension's functions of one name; empty if the latter do not compete for the call.
    fn best_among_extension_overloads(
        &self,
        candidates: &[Arc<Routine>],
        name: &[String],
        arguments: &CallArguments,
        has_no_rival: bool,
    ) -> Vec<RoutineCandidate> {
        let BindContext { catalog, path, .. } = self.context;
        let Some((bare, schema)) = name.split_last() else { return Vec::new() };
        let mut own = catalog.extension_routines(path.database, bare);
        let Some(home) = own.first().map(|routine| routine.schema) else { return Vec::new() };
        let (schemas, types) = (catalog.path_schemas(path, true), || arguments.values.iter().map(Expr::ty));
        let is_found = match schema.last() {
            Some(schema) => catalog.schema_on_path(path, schema) == Some(home),
            None if functions::aggregate(bare).is_some() => false,
            None if functions::scalar_signatures(bare).is_some() => types().next().is_some_and(Type::is_citext),
            // Off the path it is found too, but takes from a user's routine only the calls with its own types.
            None => schemas.contains(&home) || types().any(|ty| ty.extension().is_some()),
        };
        // In a body without name references, a user's routine hides the extension's as in 0.3.0: an index may hold its results.
        let is_old = self.reads_as_stored && self.variables.is_some() && !self.is_noting_extension_members();
        if !is_found || is_old && !has_no_rival && types().all(knows_type) {
            return Vec::new();
        }
        // That release also let a routine take the very place of an extension's.
        own.retain(|own| !candidates.iter().any(|it| it.schema == home && it.input_types() == own.input_types()));
        own.extend_from_slice(candidates);
        own.indirect_sort_by_key(|routine| schemas.iter().position(|it| *it == routine.schema).unwrap_or(usize::MAX));
        best_with_extension_candidates(catalog, &own, arguments, !self.is_new_text())
    }

    /// Whether the declaration of an extension's function takes these types. It may take more than the function does in PostgreSQL.
    fn extension_accepts_types(&self, name: &[String], given: &[Type]) -> bool {
        let Some((bare, schema)) = name.split_last() else { return false };
        let declared = self.extension_function(schema.last().map(String::as_str), bare);
        declared.and_then(functions::scalar_signatures).is_some_and(|found| functions::choose(found, given).is_some())
    }

    /// Whether a call still means a user's function, as it did in the releases without the built-in `rival`.
    fn user_function_shadows_builtin(
        &self,
        fits: &[RoutineCandidate],
        rival: &functions::OverloadChoice,
        given: &[Type],
    ) -> bool {
        let schemas = || self.context.catalog.schemas_shadowing_new_builtins(self.context.path);
        rival.is_new_since_version_4()
            && given.iter().all(knows_type)
            && fits.first().is_some_and(|fit| schemas().contains(&fit.routine.schema))
    }

    /// The routine of a stored call. Other overloads in its schema are considered only if a column has got a type that
    /// it cannot take.
    fn stored_call_candidates(&self, bound_to: &[Arc<Routine>], arguments: &CallArguments) -> Vec<RoutineCandidate> {
        let (catalog, fits) = (self.context.catalog, best_candidates(self.context.catalog, bound_to, arguments));
        let Some(routine) = bound_to.first().filter(|_| fits.is_empty()) else { return fits };
        best_candidates(
            catalog,
            &catalog.routines_named(&self.fallback_search_path(), catalog.schema_name(routine.schema), &routine.name),
            arguments,
        )
    }

    fn require_single_candidate(
        &self,
        mut fits: Vec<RoutineCandidate>,
        name: &ast::ObjectName,
        arguments: &CallArguments,
        by_call: bool,
    ) -> Result<RoutineCandidate> {
        let noun = if by_call { "procedure" } else { "function" };
        let is_ambiguous = fits.len() > 1;
        let (state, wrong, hint) = match fits.pop() {
            Some(_) if is_ambiguous => {
                let hint =
                    format!("Could not choose a best candidate {noun}. You might need to add explicit type casts.");
                (SqlState::AMBIGUOUS_FUNCTION, "is not unique", hint)
            }
            Some(fit) if fit.routine.is_procedure == by_call => return Ok(fit),
            Some(_) if by_call => {
                (SqlState::WRONG_OBJECT_TYPE, "is not a procedure", "To call a function, use SELECT.".to_owned())
            }
            Some(_) => (SqlState::WRONG_OBJECT_TYPE, "is a procedure", "To call a procedure, use CALL.".to_owned()),
            None => {
                let hint = format!(
                    "No {noun} matches the given name and argument types. You might need to add explicit type casts."
                );
                (SqlState::UNDEFINED_FUNCTION, "does not exist", hint)
            }
        };
        let positional = arguments.values.len() - arguments.names.len();
        let names =
            std::iter::repeat_n(String::new(), positional).chain(arguments.names.iter().map(|it| format!("{it} => ")));
        let shown: Vec<String> =
            names.zip(&arguments.values).map(|(name, it)| name + &it.declared_ty().sql_name()).collect();
        let noun = if state == SqlState::WRONG_OBJECT_TYPE { String::new() } else { format!("{noun} ") };
        let message = format!("{noun}{}({}) {wrong}", name_parts(name)?.join("."), shown.join(", "));
        Err(self.locate_error(Error::new(state, message).with_hint(hint), name_span(name)))
    }

    /// The call as a source of rows. Its one argument is the expression of the call.
    fn rows_of_routine(
        &mut self,
        fit: &RoutineCandidate,
        arguments: CallArguments,
        span: Span,
    ) -> Result<FunctionRows> {
        let routine = &fit.routine;
        if routine.result == TRIGGER_OID {
            return self.fail(
                SqlState::FEATURE_NOT_SUPPORTED,
                "trigger functions can only be called as triggers".into(),
                span,
            );
        }
        if routine.aggregate.is_some() {
            return self.fail(SqlState::GROUPING_ERROR, "aggregate functions are not allowed here".into(), span);
        }
        self.require_privilege(RequiredPrivilege::Object {
            class: ObjectClass::Function,
            id: routine.id,
            rights: Rights::EXECUTE,
            any: false,
        });
        self.note_name(span, NameTarget::Routine(routine.id));
        self.routine_rows(fit, arguments, span)
    }

    /// Like [`Self::rows_of_routine`], for a function that the statement does not name itself.
    pub(super) fn routine_rows(
        &mut self,
        fit: &RoutineCandidate,
        arguments: CallArguments,
        span: Span,
    ) -> Result<FunctionRows> {
        let routine = &fit.routine;
        let mut call = fit.call(self.context.catalog).map_err(|error| self.locate_error(error, span))?;
        let args = self.bind_input_values(fit, &call, arguments.values, span)?;
        let collation = CollationDerivation::of(&args);
        // A standard body got its collations when it was made.
        if !routine.is_standard {
            call.parameters.iter_mut().for_each(|ty| *ty = collation.apply_to_type(ty));
        }
        let ty = collation.apply_to_type(&call.result);
        let (function, value) = match routine.returns_set {
            true => (TableFunction::Elements { name: "function", fields: None }, self.routine_call_expr(call, args)),
            false => {
                let inlined = self.try_inline_call(&call, &args).map(|body| body.with_equality_of(&ty));
                (TableFunction::Scalar { fields: None }, inlined.unwrap_or_else(|| self.routine_call_expr(call, args)))
            }
        };
        Ok(FunctionRows { function, args: vec![value], ty, column: None })
    }

    /// The expression of a call. A function that returns rows gives them as an array.
    fn routine_call_expr(&self, mut call: RoutineCall, args: Vec<Expr>) -> Expr {
        // A parameter of type `record` has the fields of its argument.
        let inputs = call.routine.parameters.iter().zip(&mut call.parameters).filter(|(it, _)| it.mode.is_input());
        for ((_, ty), arg) in inputs.zip(&args) {
            if *ty == Type::Record && matches!(arg.ty(), Type::Row(_)) {
                ty.clone_from(arg.ty());
            }
        }
        call.names_table =
            call.routine.volatility == Volatility::Immutable && self.body_mentions_relation(&call.routine);
        let is_volatile = call.routine.volatility == Volatility::Volatile;
        self.needs.borrow_mut().add(RequiredPrivilege::Call { is_volatile });
        let ty = if call.routine.returns_set { Type::array_of(call.result.clone()) } else { call.result.clone() };
        Expr::Routine { call: Arc::new(call), args, ty }
    }

    /// Whether a body has the name of a relation after FROM or JOIN.
    fn body_mentions_relation(&self, routine: &Routine) -> bool {
        if !routine.statements.is_empty() {
            return routine.statements.iter().any(|statement| statement.sources().next().is_some());
        }
        let (outline, BindContext { catalog, path, .. }) = (TokenOutline::of(&routine.body), self.context);
        (0..outline.pieces.len()).filter(|at| outline.is_word_at(*at, "from") || outline.is_word_at(*at, "join")).any(
            |at| {
                let (schema, name) =
                    if outline.is_word_at(at + 2, ".") { (outline.name(at + 1), at + 3) } else { (None, at + 1) };
                outline.name(name).is_some_and(|name| catalog.resolve(path, schema.as_deref(), &name).is_some())
            },
        )
    }

    /// One value for each input: given, gathered into an array, or the default.
    pub(super) fn bind_input_values(
        &mut self,
        fit: &RoutineCandidate,
        call: &RoutineCall,
        values: Vec<Expr>,
        span: Span,
    ) -> Result<Vec<Expr>> {
        let mut given: Vec<Vec<Expr>> = vec![Vec::new(); call.parameters.len()];
        values.into_iter().zip(&fit.places).for_each(|(value, place)| given[*place].push(value));
        let mut inputs = Vec::with_capacity(given.len());
        for ((parameter, ty), mut values) in fit.routine.parameters.iter().zip(&call.parameters).zip(given) {
            let value = match (&parameter.default, ty.element()) {
                (_, Some(element)) if fit.gathers && parameter.mode == Mode::Variadic => {
                    let cast = |value| self.coerce(value, element, CastKind::Implicit, span);
                    Expr::Array { elements: values.into_iter().map(cast).collect::<Result<_>>()?, ty: ty.clone() }
                }
                _ if let Some(value) = values.pop() => match *ty == Type::Record {
                    true => value,
                    false => self.coerce(value, ty, CastKind::Implicit, span)?,
                },
                (Some(default), _) => self.with_expansion_limit(|binder| {
                    binder.bind_stored_with(None, default, |binder, tree| binder.parameter_default(Some(ty), tree))
                })?,
                (None, _) => continue,
            };
            inputs.extend(parameter.mode.is_input().then_some(value));
        }
        Ok(inputs)
    }

    /// Binds a part of a routine's definition in place of its call, with a depth limit, since such parts may recurse.
    fn with_expansion_limit(&mut self, bind: impl FnOnce(&mut Self) -> Result<Expr>) -> Result<Expr> {
        if self.expanded_routines >= MAX_EXPANSION_DEPTH {
            return Err(Error::new(
                SqlState::STATEMENT_TOO_COMPLEX,
                "the defaults of parameters are nested too deeply",
            ));
        }
        self.expanded_routines += 1;
        let bound =
            quorate_types::interrupt::spend(64).and_then(|()| quorate_types::stack::with_enough_stack(|| bind(self)));
        self.expanded_routines -= 1;
        bound
    }

    /// In a condition, a call that is the same for all rows becomes a subquery: it runs once, and an index can serve its value.
    fn hoist_constant_call(&mut self, value: Expr) -> Expr {
        let varies = &mut |part: &Expr| matches!(part, Expr::Column { .. } | Expr::Subquery(_) | Expr::Outer { .. });
        let is_condition =
            matches!(self.current_clause_name(), "WHERE" | "JOIN conditions" | "LIMIT" | "OFFSET") && !self.of_catalog;
        if !is_condition || !value.calls_routine() || value.volatility() == Volatility::Volatile || value.any(varies) {
            return value;
        }
        self.wrap_in_subquery(value)
    }

    /// `(SELECT value)`, which runs once if it reads no row.
    pub(in crate::binder) fn wrap_in_subquery(&mut self, value: Expr) -> Expr {
        let (ty, col) = (value.declared_ty().clone(), self.new_col(value.declared_ty().clone()));
        let query =
            Query { rel: Rel::Values { rows: vec![vec![value]], columns: vec![col.clone()] }, columns: vec![col] };
        Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Scalar, query, ty }))
    }

    /// Computes in one side of a join those of its keys that call stable routines. The join cannot wait for a key, and would
    /// otherwise make the call for each pair of rows.
    pub(in crate::binder) fn precompute_routine_join_keys(&mut self, side: Rel, on: &mut Expr) -> Rel {
        let (own, mut keys) = (side.visible_columns(), Vec::new());
        let conjuncts = match on {
            Expr::And(parts) => parts.as_mut_slice(),
            other => std::slice::from_mut(other),
        };
        for conjunct in conjuncts {
            let Expr::Compare { op: CompareOp::Eq, left, right } = conjunct else { continue };
            let [on_left, on_right] = [&**left, &**right].map(columns_of);
            for (key, used, other) in [(left, &on_left, &on_right), (right, &on_right, &on_left)] {
                let is_key = !used.is_empty() && used.is_subset(&own) && !other.is_empty() && other.is_disjoint(&own);
                if is_key && key.is_volatile() && !key.has_effects() {
                    **key = self.add_computed_column(Expr::clone(key), &mut keys).expr();
                }
            }
        }
        crate::binder::query::select::extend_with_columns(side, keys)
    }

    /// CALL: a query of one row, whose columns are the outputs.
    pub(super) fn call_procedure(&mut self, function: &ast::Function) -> Result<BoundPlan> {
        self.tag = "CALL";
        let plain = super::sorted_argument::move_order_by_into_argument(function);
        let function = plain.as_ref().unwrap_or(function);
        let (call, candidates) = (self.call_parts(function)?, self.routines_named(&function.name)?);
        if call.distinct || call.star || call.filter.is_some() || !call.order_by.is_empty() || function.over.is_some() {
            return self.fail(
                SqlState::WRONG_OBJECT_TYPE,
                format!("{} is not an aggregate function", call.name),
                call.span,
            );
        }
        let trees: Vec<&ast::Expr> = call.args.iter().map(|arg| &**arg).collect();
        self.levels.push(QueryLevel::new("CALL arguments"));
        let arguments = self.routine_arguments(&trees, &call.names, call.span);
        self.levels.pop();
        let arguments = arguments?;
        let fits = best_candidates(self.context.catalog, &candidates, &arguments);
        let fit = self.require_single_candidate(fits, &function.name, &arguments, true)?;
        if let Some(variables) = self.variables {
            let outputs = fit.routine.parameters.iter().enumerate().filter(|(_, parameter)| parameter.mode.is_output());
            variables
                .outputs
                .replace(outputs.map(|(at, _)| fit.places.iter().position(|place| *place == at)).collect());
        }
        let FunctionRows { args, ty, .. } = self.rows_of_routine(&fit, arguments, call.span)?;
        Ok(self.query_of_call(args, &ty))
    }

    /// DO: the call of a function that is in no catalog.
    pub(super) fn anonymous_block(&mut self, language: &str, body: &str) -> Result<BoundPlan> {
        self.tag = "DO";
        if super::define::language_named(language)? == Language::Sql {
            return Err(Error::unsupported("language \"sql\" does not support inline code execution", "Use plpgsql."));
        }
        let routine =
            Routine::new(SchemaId::default(), "inline_code_block".to_owned(), Language::Plpgsql, body.to_owned());
        let call = RoutineCall {
            routine: Arc::new(routine),
            parameters: Vec::new(),
            result: Type::Void,
            tables: Vec::new(),
            names_table: false,
            of_aggregate: false,
        };
        Ok(self.query_of_call(vec![self.routine_call_expr(call, Vec::new())], &Type::Void))
    }

    fn query_of_call(&mut self, args: Vec<Expr>, result: &Type) -> BoundPlan {
        let Type::Row(row) = result else {
            let columns = vec![self.new_col(result.clone())];
            return BoundPlan::Query(Query {
                rel: Rel::Values { rows: vec![args], columns: columns.clone() },
                columns,
            });
        };
        let columns: Vec<Col> = row.fields.iter().map(|(_, ty)| self.new_col(ty.clone())).collect();
        self.result = Some(self.output_columns(&columns, row.fields.iter().map(|(name, _)| name.clone()).collect()));
        let function = TableFunction::Scalar { fields: Some(columns.len()) };
        BoundPlan::Query(Query {
            rel: Rel::Function { function, args, ordinality: false, columns: columns.clone() },
            columns,
        })
    }
}

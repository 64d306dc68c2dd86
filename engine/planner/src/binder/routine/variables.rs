//! SQL inside a body. Its variables are the parameters of the statement, by their slots.

use super::super::scope::{ident, name_parts};
use super::super::stored::NameResolution;
use super::super::{BindContext, Binder, view};
use crate::binder::query::from::FromSource;
use crate::binder::query::refuse::FromAlias;
use crate::catalog::routine::{Language, Routine};
use crate::catalog::stored::{NameRef, NameTarget};
use crate::catalog::{CatalogView, SearchPath};
use crate::parser::plpgsql::{
    EmbeddedSqlId, EmbeddedSqlKind, RoutineCode, VariableConflict, VariableScope, VariableType,
};
use crate::parser::{DdlStatement, RoutineStatement, Statement, StatementKind, byte_range_of};
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::bound::{BoundPlan, BoundStatement};
use crate::plan::logical::{Query, Rel};
use crate::plan::{DomainValueRule, Expr, RoutineCall};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The variables that a statement sees.
#[derive(Debug)]
pub struct VisibleVariables<'a> {
    code: &'a RoutineCode,
    scope: VariableScope,
    /// The names of transition tables. Their rows are the last parameters, each an array.
    tables: &'a [String],
    /// The routine, and the number of the statement in its body; `None` for dynamic SQL.
    body: Option<(&'a Routine, EmbeddedSqlId)>,
    used: RefCell<BTreeSet<usize>>,
    /// For a CALL: the position of the argument of each output.
    pub(super) outputs: RefCell<Vec<Option<usize>>>,
}

impl<'a> VisibleVariables<'a> {
    pub fn new(code: &'a RoutineCode, scope: VariableScope, tables: &'a [String]) -> VisibleVariables<'a> {
        VisibleVariables { code, scope, tables, body: None, used: RefCell::default(), outputs: RefCell::default() }
    }

    /// The variables of the statement `id` in the body of a routine.
    pub fn in_body(call: &'a RoutineCall, code: &'a RoutineCode, id: EmbeddedSqlId) -> VisibleVariables<'a> {
        VisibleVariables {
            body: Some((&call.routine, id)),
            ..VisibleVariables::new(code, code.sql[id].scope, &call.tables)
        }
    }

    /// Whether the statement is in the body of a routine in SQL, which is checked when it is created.
    pub(in crate::binder) fn are_of_sql_body(&self) -> bool {
        self.body.is_some_and(|(routine, _)| routine.language == crate::catalog::routine::Language::Sql)
    }

    /// The search path that the statement is first bound on, if that is not the caller's.
    pub(super) fn home_path(&self, catalog: &CatalogView) -> Option<SearchPath> {
        self.body?.0.home_path(catalog)
    }

    /// For each output of a CALL, the position of its argument.
    pub fn output_argument_positions(&self) -> Vec<Option<usize>> {
        self.outputs.take()
    }

    /// The slots that the statement reads.
    pub fn used_slots(&self) -> BTreeSet<usize> {
        self.used.borrow().clone()
    }
}

/// Binds a statement of a body. If it only computes one value, also returns the expression of that.
pub fn bind_in_routine<'a>(
    statement: &Statement,
    purpose: EmbeddedSqlKind,
    context: BindContext<'a>,
    variables: &'a VisibleVariables<'a>,
) -> Result<(BoundStatement, Option<Expr>)> {
    if let Some(path) = &variables.home_path(context.catalog)
        && let Ok(bound) = bind_on_path(statement, purpose, BindContext { path, ..context }, variables)
    {
        return Ok(bound);
    }
    let trusted = variables.body.and_then(|(routine, _)| routine.trusted_path(context.catalog, context.path));
    bind_on_path(
        statement,
        purpose,
        BindContext { path: trusted.as_ref().unwrap_or(context.path), ..context },
        variables,
    )
}

fn bind_on_path<'a>(
    statement: &Statement,
    purpose: EmbeddedSqlKind,
    context: BindContext<'a>,
    variables: &'a VisibleVariables<'a>,
) -> Result<(BoundStatement, Option<Expr>)> {
    view::with_view_stack(context, statement.room.max(context.catalog.stored_expr_stack()), |mut binder| {
        match takes_variables(&statement.kind) {
            true => binder.enter_body(variables),
            false => binder.parameters.clear(),
        }
        let bound = if purpose == EmbeddedSqlKind::Part {
            binder.part_assignment(statement)
        } else {
            binder.statement(statement)
        };
        let secured = bound.and_then(|bound| {
            let value =
                as_single_expression(&bound).filter(|_| binder.result.is_some() && binder.cte_queries.is_empty());
            Ok((binder.apply_row_security(bound)?, value))
        });
        let room = binder.views.max_room;
        let done = secured.and_then(|(bound, value)| Ok((binder.finish(bound)?, value)));
        (done, room)
    })
}

/// A definition outlives the call, so it cannot hold variables.
pub(super) fn takes_variables(kind: &StatementKind) -> bool {
    use ast::Statement as S;
    match kind {
        StatementKind::Sql(tree) => {
            matches!(**tree, S::Query(_) | S::Insert(_) | S::Update(_) | S::Delete(_) | S::Merge(_) | S::CreateTable(_))
        }
        StatementKind::Definition(it) => matches!(**it, DdlStatement::Routine(RoutineStatement::Call(_))),
        _ => false,
    }
}

/// The expression of a query that is one value and reads no rows.
pub(super) fn as_single_expression(bound: &BoundPlan) -> Option<Expr> {
    let BoundPlan::Query(Query { rel: Rel::Extend { input, columns: computed }, columns }) = bound else { return None };
    let is_one_row = matches!(&**input, Rel::Values { rows, columns } if rows.len() == 1 && columns.is_empty());
    match (computed.as_slice(), columns.as_slice()) {
        ([(col, value)], [shown]) if is_one_row && col.id == shown.id => {
            let reads_rows = value.any(&mut |part| matches!(part, Expr::Subquery(_) | Expr::Column { .. }));
            (!reads_rows).then(|| value.clone())
        }
        _ => None,
    }
}

/// The type of each variable of a body, followed by those of the transition tables.
pub fn variable_types(call: &RoutineCall, code: &RoutineCode, context: BindContext<'_>) -> Result<Vec<Type>> {
    let (binder, mut types) = (Binder::new(context), call.given_types());
    // Strings that are declared without a collation take that of the arguments.
    let of_call =
        types.iter().find_map(Type::collation).map_or(CollationDerivation::Default, CollationDerivation::Implicit);
    // A parameter of type `record` begins with the type of its argument, and may be given any other.
    let given = call.routine.parameters.iter().zip(&mut types).filter(|_| call.routine.language == Language::Plpgsql);
    given.filter(|(parameter, _)| parameter.ty == Type::Record.oid()).for_each(|(_, ty)| *ty = Type::Record);
    for variable in code.variables.iter().skip(types.len()) {
        let ty = match &variable.ty {
            VariableType::Given | VariableType::Record | VariableType::Any => Type::Record,
            VariableType::Result => call.result.clone(),
            VariableType::Fixed(ty) => ty.clone(),
            VariableType::Written(clause) => binder.resolve_type_clause(clause).map_err(Error::without_span)?,
            VariableType::Like(slot, None) => types[*slot].clone(),
            VariableType::Like(slot, Some(field)) => {
                let fields = if let Type::Row(row) = types[*slot].base() { row.fields.as_slice() } else { &[] };
                let found = fields.iter().find(|(name, _)| name == field).map(|(_, ty)| ty.clone());
                found.ok_or_else(|| no_field_error(&code.variables[*slot].name, field))?
            }
        };
        types.push(if variable.has_collation || ty.collation().is_some() { ty } else { of_call.apply_to_type(&ty) });
    }
    types.extend(call.tables.iter().map(|_| Type::array_of(call.result.clone())));
    Ok(types)
}

/// The constraints of the domains in a type.
pub fn domain_rules_of_type(ty: &Type, context: BindContext<'_>) -> Result<Arc<[DomainValueRule]>> {
    match context
        .catalog
        .stored_expr_stack()
        .provide(|| Binder::new(context).add_domain_check(Expr::null(ty.base().clone()), ty))?
    {
        Expr::Checked { rules, .. } => Ok(rules),
        _ => Ok(Arc::default()),
    }
}

fn no_field_error(record: &str, field: &str) -> Error {
    Error::new(SqlState::UNDEFINED_COLUMN, format!("record \"{record}\" has no field \"{field}\""))
}

impl<'a> Binder<'a> {
    /// Prepares for a statement of a body: sets its variables, and its name references if it is stored.
    pub(super) fn enter_body(&mut self, variables: &'a VisibleVariables<'a>) {
        self.variables = Some(variables);
        // An index may hold the results that an earlier release got from the body.
        self.reads_as_stored = variables.body.is_some_and(|(routine, _)| routine.is_unresolved());
        self.names = variables
            .body
            .and_then(|(routine, id)| routine.statements.get(id))
            .map_or(NameResolution::Path, NameResolution::of);
    }

    /// The variables, unless SQL of the catalog is being bound.
    fn visible_variables(&self) -> Option<&'a VisibleVariables<'a>> {
        self.variables.filter(|_| !self.of_catalog)
    }

    fn variable_at(&self, variables: &VisibleVariables<'_>, slot: usize) -> Expr {
        variables.used.borrow_mut().insert(slot);
        Expr::Parameter { index: slot, ty: self.parameters.get(slot).cloned().flatten().unwrap_or(Type::Text) }
    }

    /// Notes the use of `$number` in a body; false if the body has no such parameter.
    pub(in crate::binder) fn use_positional_parameter(&self, number: usize) -> bool {
        self.variables.is_none_or(|variables| {
            let exists = number <= variables.code.positional;
            variables.used.borrow_mut().extend(exists.then_some(number - 1));
            exists
        })
    }

    /// The meaning of a name that may be a variable. `column` is its meaning otherwise.
    pub(in crate::binder) fn resolve_variable_or_column(
        &mut self,
        parts: &[ast::Ident],
        column: Result<Expr>,
    ) -> Result<Expr> {
        let Some(variables) = self.visible_variables() else { return column };
        let names: Vec<String> = parts.iter().map(ident).collect();
        if let Some(NameRef { bytes, name: NameTarget::Variable(slot) }) =
            parts.first().and_then(|first| self.name_ref_at(first.span))
        {
            let taken =
                parts.iter().filter(|part| byte_range_of(part.span).is_some_and(|it| it.end <= bytes.end)).count();
            return self.fields_of(self.variable_at(variables, *slot), &names[taken - 1], &parts[taken..]);
        }
        let Some((slot, taken)) = variables.code.resolve_variable(variables.scope, &names) else { return column };
        let ty = self.parameters.get(slot).cloned().flatten().unwrap_or(Type::Text);
        let is_found = column.as_ref().map_or_else(|error| error.is(SqlState::AMBIGUOUS_COLUMN), |_| true);
        let is_row = matches!(ty.base(), Type::Row(_) | Type::Record);
        if taken < names.len() && !is_row || is_found && variables.code.conflict == VariableConflict::UseColumn {
            return column;
        }
        // A field's number does not compete with the name of a column.
        if is_found
            && let (Type::Row(row), Some(field)) = (ty.base(), names.get(taken))
            && row.numbered_field(field).is_some()
        {
            return column;
        }
        let value = match self.fields_of(self.variable_at(variables, slot), &names[taken - 1], &parts[taken..]) {
            Err(_) if is_found => return column,
            value => value?,
        };
        if is_found && variables.code.conflict == VariableConflict::Error {
            let message = format!("column reference \"{}\" is ambiguous", names.join("."));
            let error = Error::new(SqlState::AMBIGUOUS_COLUMN, message);
            return Err(error.with_detail("It could refer to either a PL/pgSQL variable or a table column."));
        }
        self.note_name(parts[0].span.union(&parts[taken - 1].span), NameTarget::Variable(slot));
        Ok(value)
    }

    fn fields_of(&mut self, mut value: Expr, variable: &str, fields: &[ast::Ident]) -> Result<Expr> {
        for field in fields {
            if *value.ty() == Type::Record {
                return Err(unassigned_record_error(variable));
            }
            value = self.row_field(value, field).map_err(|_| no_field_error(variable, &ident(field)))?;
        }
        Ok(value)
    }

    /// The fields of `variable.*`, if the name is that of a variable and of no table in scope.
    pub(in crate::binder) fn variable_fields(
        &mut self,
        name: &ast::ObjectName,
    ) -> Result<Option<(Type, Vec<(String, Expr)>)>> {
        let (Some(variables), names) = (self.visible_variables(), name_parts(name)?) else { return Ok(None) };
        let found = variables.code.resolve_variable(variables.scope, &names).filter(|(_, taken)| *taken == names.len());
        let Some((slot, taken)) = found.filter(|(_, taken)| self.scope_table(None, &names[taken - 1]).is_none()) else {
            return Ok(None);
        };
        let row = self.variable_at(variables, slot);
        if *row.ty() == Type::Record {
            return Err(unassigned_record_error(&names[taken - 1]));
        }
        Ok(Some((row.ty().clone(), self.row_fields_of(row, Span::empty())?)))
    }

    /// The rows of VALUES with the fields in place of each `variable.*`; `None` if there is none.
    pub(in crate::binder) fn expand_variable_stars(
        &mut self,
        rows: &[ast::Parens<Vec<ast::Expr>>],
    ) -> Result<Option<Vec<ast::Parens<Vec<ast::Expr>>>>> {
        let is_star = |cell: &ast::Expr| matches!(cell, ast::Expr::QualifiedWildcard(_, _));
        if self.variables.is_none() || !rows.iter().any(|row| row.content.iter().any(is_star)) {
            return Ok(None);
        }
        let mut spread = Vec::with_capacity(rows.len());
        for row in rows {
            let mut cells = Vec::new();
            for cell in &row.content {
                if let ast::Expr::QualifiedWildcard(name, _) = cell
                    && let Some((_, fields)) = self.variable_fields(name)?
                {
                    let names = name_parts(name)?;
                    let quoted = |field: &String| {
                        names.iter().chain([field]).map(|it| ast::Ident::with_quote('"', it)).collect()
                    };
                    cells.extend(fields.iter().map(|(field, _)| ast::Expr::CompoundIdentifier(quoted(field))));
                } else {
                    cells.push(cell.clone());
                }
            }
            spread.push(ast::Parens::with_empty_span(cells));
        }
        Ok(Some(spread))
    }

    /// The rows of the transition table of this name, if there is one.
    pub(in crate::binder) fn transition_table(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<&FromAlias>,
    ) -> Result<Option<FromSource>> {
        let Some(variables) = self.visible_variables() else { return Ok(None) };
        let names = name_parts(name)?;
        let Some(at) = variables.tables.iter().position(|table| names == [table.as_str()]) else { return Ok(None) };
        let rows = self.variable_at(variables, self.context.parameters.len() - variables.tables.len() + at);
        let own = FromAlias { name: names.concat(), columns: Vec::new(), types: Vec::new(), span: Span::empty() };
        self.function_source_from_args("unnest", vec![rows], alias.or(Some(&own)), false, Span::empty()).map(Some)
    }

    /// `SELECT a[i], (value)` as the query for the variable `a` after `a[i] := value`.
    fn part_assignment(&mut self, statement: &Statement) -> Result<BoundPlan> {
        let wrong = || Error::new(SqlState::SYNTAX_ERROR, "this cannot be assigned to");
        let (target, value) = assignment_target_and_value(statement).ok_or_else(wrong)?;
        let (root, chain) = match target {
            ast::Expr::CompoundFieldAccess { root, access_chain } => (&**root, access_chain.as_slice()),
            other => (other, &[][..]),
        };
        let mut names = match root {
            ast::Expr::CompoundIdentifier(names) => names.clone(),
            ast::Expr::Identifier(name) => vec![name.clone()],
            other => vec![ast::Ident::new(other.to_string())],
        };
        let variables = self.variables.ok_or_else(wrong)?;
        let texts: Vec<String> = names.iter().map(ident).collect();
        let (slot, taken) = variables.code.resolve_variable(variables.scope, &texts).ok_or_else(wrong)?;
        let fields = names.drain(taken..).map(|name| ast::AccessExpr::Dot(ast::Expr::Identifier(name)));
        let steps: Vec<ast::AccessExpr> = fields.chain(chain.iter().cloned()).collect();
        self.levels.push(super::super::scope::QueryLevel::new("assignments"));
        let (old, value) = (self.variable_at(variables, slot), self.expr(value)?);
        let mut whole = self.assign_into_part(old, &steps, value, &texts[taken - 1], Span::empty())?;
        // A variable with a declared type is checked as a whole when it is assigned.
        if !matches!(variables.code.variables[slot].ty, VariableType::Written(_)) {
            self.check_field_domains(&mut whole, &steps)?;
        }
        let row = Query { rel: Rel::Values { rows: vec![Vec::new()], columns: Vec::new() }, columns: Vec::new() };
        let query = self.extend_query(row, vec![whole]);
        self.result = Some(self.output_columns(&query.columns, texts));
        Ok(BoundPlan::Query(query))
    }
}

/// The two items of `SELECT target, (value)`.
fn assignment_target_and_value(statement: &Statement) -> Option<(&ast::Expr, &ast::Expr)> {
    let StatementKind::Sql(tree) = &statement.kind else { return None };
    let ast::Statement::Query(query) = &**tree else { return None };
    match query.body.as_select()?.projection.as_slice() {
        [ast::SelectItem::UnnamedExpr(target), ast::SelectItem::UnnamedExpr(value)] => Some((target, value)),
        _ => None,
    }
}

fn unassigned_record_error(variable: &str) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("record \"{variable}\" is not assigned yet"))
        .with_detail("The tuple structure of a not-yet-assigned record is indeterminate.")
}

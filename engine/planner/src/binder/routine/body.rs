//! Bodies in the standard's form, `RETURN ...` and `BEGIN ATOMIC ... END`: their statements are stored SQL.
//!
//! Before cluster version 5, only the text of a body was stored, without the search path of its author. Such a body is
//! bound on `Routine::home_path`. If that fails, it is bound on the caller's path, or for SECURITY DEFINER on
//! `Routine::trusted_path`.

use super::super::deparse::members::qualify_extension_members;
use super::super::stored::NameResolution;
use super::super::{BindContext, view};
use super::choose::instantiate_routine;
use super::variables::{VisibleVariables, takes_variables};
use crate::catalog::access::acl::ObjectClass;
use crate::catalog::routine::Routine;
use crate::catalog::{ActingRole, CatalogView, SearchPath, StoredSql};
use crate::parser::{self, Statement, StatementKind};
use quorate_types::Type;
use quorate_types::error::Result;
use sqlparser::ast;
use std::sync::Arc;

/// The statements of a standard body, with their names resolved in `context`. Returns none for a body that PostgreSQL
/// refuses: one with polymorphic parameters, or with statements other than queries, DML and calls.
pub fn resolve_body(routine: &Routine, context: BindContext<'_>) -> Result<Vec<StoredSql>> {
    resolve(routine, context, false)
}

/// With `is_in_use`, the body has been called without stored statements, and must keep giving the same results.
fn resolve(routine: &Routine, context: BindContext<'_>, is_in_use: bool) -> Result<Vec<StoredSql>> {
    if !routine.is_standard || routine.is_polymorphic() {
        return Ok(Vec::new());
    }
    quorate_types::meter::run(|| resolve_statements(routine, context, is_in_use))
}

fn resolve_statements(routine: &Routine, context: BindContext<'_>, is_in_use: bool) -> Result<Vec<StoredSql>> {
    let routine = Arc::new(Routine { statements: Vec::new(), ..routine.clone() });
    let call = instantiate_routine(context.catalog, &routine, &[Type::Unknown, Type::Unknown])?;
    let (code, mut kept) = (call.code(context.catalog)?, Vec::new());
    let types: Vec<Option<Type>> = call.given_types().into_iter().map(Some).collect();
    for sql in &code.sql {
        let statement = parse(&sql.text)?;
        let creates =
            matches!(&statement.kind, StatementKind::Sql(tree) if matches!(**tree, ast::Statement::CreateTable(_)));
        if creates || !takes_variables(&statement.kind) {
            return Ok(Vec::new());
        }
        let variables = VisibleVariables::new(&code, sql.scope, &[]);
        let context = BindContext { sql: &sql.text, parameters: &types, literals: false, ..context };
        kept.push(view::with_view_stack(
            context,
            statement.room.max(context.catalog.stored_expr_stack()),
            |mut binder| {
                (binder.views.only_defines, binder.reads_as_stored) = (true, is_in_use);
                let kept = binder.store_statement(&sql.text, NameResolution::Path, &|binder, text| {
                    (binder.variables, binder.changes) = (Some(&variables), Default::default());
                    binder.statement(&parse(text)?).map(drop)
                });
                let is_allowed =
                    context.actor.map_or(Ok(()), |actor| binder.needs.borrow().check_schemas(context.catalog, actor));
                (is_allowed.and(kept), binder.views.max_room)
            },
        )?);
    }
    Ok(kept)
}

fn parse(text: &str) -> Result<Statement> {
    parser::parse(text).map(|mut all| all.pop().unwrap_or_else(Statement::empty))
}

/// The statements of a standard body without name references, resolved for its owner on its home path.
pub(in crate::binder) fn resolve_on_home_path(catalog: &CatalogView, routine: &Routine) -> Option<Vec<StoredSql>> {
    let path = routine.home_path(catalog)?;
    let owner = ActingRole::new(catalog, path.database, catalog.owner(ObjectClass::Function, routine.id)?);
    let context = BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: Some(&owner) };
    resolve(routine, context, true).ok()
}

/// A standard body with the current names, as a session with this search path would write it.
pub fn body_text(catalog: &CatalogView, path: &SearchPath, routine: &Routine) -> String {
    let at_home = resolve_on_home_path(catalog, routine);
    let statements = at_home.as_ref().unwrap_or(&routine.statements);
    let is_return = routine.body.get(.."return".len()).is_some_and(|word| word.eq_ignore_ascii_case("return"));
    let texts = statements.iter().map(|statement| view::statement_text(catalog, path, routine, statement, is_return));
    let mut texts: Vec<String> = texts.collect();
    // A body that no longer binds is still shown.
    let _ = add_extension_schemas(catalog, path, routine, &mut texts);
    match texts.as_slice() {
        [] => routine.body.clone(),
        [only] if is_return => format!("RETURN{}", only.get("SELECT".len()..).unwrap_or_default()),
        all => format!("BEGIN ATOMIC\n{}END", all.iter().map(|it| format!(" {it};\n")).collect::<String>()),
    }
}

/// Adds the schemas of the extensions that `path` lacks to the statements of a standard body.
fn add_extension_schemas(
    catalog: &CatalogView,
    path: &SearchPath,
    routine: &Routine,
    texts: &mut [String],
) -> Result<()> {
    let routine = Arc::new(Routine { statements: Vec::new(), ..routine.clone() });
    let call = instantiate_routine(catalog, &routine, &[Type::Unknown, Type::Unknown])?;
    let (code, types) = (call.code(catalog)?, Vec::from_iter(call.given_types().into_iter().map(Some)));
    for (text, sql) in texts.iter_mut().zip(&code.sql) {
        let (written, variables) = (std::mem::take(text), VisibleVariables::new(&code, sql.scope, &[]));
        let context = BindContext { catalog, path, sql: &written, parameters: &types, literals: false, actor: None };
        *text = qualify_extension_members(context, &|binder| {
            binder.variables = Some(&variables);
            binder.statement(&parse(&written)?).map(drop)
        });
    }
    Ok(())
}

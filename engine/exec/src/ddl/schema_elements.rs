//! CREATE SCHEMA with statements inside: each is planned when those before it are done, with the new schema first in the search
//! path, and runs as the schema's owner.

use super::{CatalogChange, DdlContext, change_catalog_version};
use quorate_planner::binder::BindContext;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{ActingRole, CatalogView, SearchPath};
use quorate_planner::optimizer::OptimizerOptions;
use quorate_planner::plan::changes::ddl::CreateTable;
use quorate_planner::plan::{Ddl, PlanBody};
use quorate_planner::{compile, parser};
use quorate_types::error::{Error, Result, SqlState};

/// Makes a schema, then the objects in it.
pub async fn create(ddl_context: &mut DdlContext<'_>, schema: &Ddl, elements: &[String]) -> Result<CatalogChange> {
    let facts = ddl_context.context.env.facts.clone();
    let mut changed = change_catalog_version(ddl_context, schema, facts.catalog.clone(), None).await?;
    let mut view = changed.view.take().ok_or_else(|| Error::internal("CREATE SCHEMA changed nothing"))?;
    let new = view.schemas(facts.database_id).find(|schema| facts.catalog.schema(schema.id).is_none()).cloned();
    let new = new.ok_or_else(|| Error::internal("CREATE SCHEMA made no schema"))?;
    let owner =
        view.owner(ObjectClass::Schema, new.id.0).ok_or_else(|| Error::internal("a new schema has no owner"))?;
    let mut path = SearchPath::clone(&facts.search_path);
    path.schemas.insert(0, new.name.clone());
    // The objects exist in this transaction alone.
    ddl_context.in_block = true;
    for sql in elements {
        let rights = facts.rights.with_changes(&facts.catalog, &view);
        let ddl = plan(sql, (&view, &rights), &path, &ActingRole::new(&rights, facts.database_id, owner))?;
        let element = change_catalog_version(ddl_context, &ddl, view.clone(), Some(owner)).await?;
        changed.changes_access |= element.changes_access;
        view = element.view.unwrap_or(view);
    }
    Ok(CatalogChange { view: Some(view), ..changed })
}

fn plan(
    sql: &str,
    (catalog, rights): (&CatalogView, &CatalogView),
    path: &SearchPath,
    actor: &ActingRole,
) -> Result<Box<Ddl>> {
    let wrong =
        || Error::new(SqlState::SYNTAX_ERROR, "CREATE SCHEMA takes CREATE TABLE, VIEW, INDEX and SEQUENCE, and GRANT");
    let context = BindContext { catalog, path, sql, parameters: &[], literals: false, actor: Some(actor) };
    let plan = compile::plan(parser::parse(sql)?.first().ok_or_else(wrong)?, context, OptimizerOptions::default())?;
    plan.needs.check_for_older_catalog(rights, catalog, actor, false)?;
    match &plan.body {
        PlanBody::Ddl(ddl) if !matches!(&**ddl, Ddl::CreateTable(create) if has_rows(create)) => Ok(ddl.clone()),
        _ => Err(wrong()),
    }
}

fn has_rows(create: &CreateTable) -> bool {
    create.source.is_some()
}

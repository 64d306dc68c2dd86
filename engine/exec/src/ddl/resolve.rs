//! Records the name references of stored SQL in the executor: for the statements of a new routine body, and for older
//! texts before a change that they would otherwise miss. See `binder::resolve_again`.

use super::definition::to_stored_form;
use super::writer::CatalogWriter;
use quorate_planner::binder::{BindContext, resolve_again, resolve_body};
use quorate_planner::catalog::codec::change_parts;
use quorate_planner::catalog::definition::session_neutral_context;
use quorate_planner::catalog::routine::Routine;
use quorate_planner::catalog::stored::NameTarget;
use quorate_planner::catalog::{CatalogNames, Descriptor, SearchPath, SharedDescriptor, StoredSql, TableId};
use quorate_planner::plan::changes::ddl::AlterAction;
use quorate_planner::plan::{Ddl, RoutineChange};
use quorate_storage::Feature;
use quorate_types::TypeContext;
use quorate_types::error::Result;
use std::sync::Arc;

/// The statements of a standard SQL body in stored form; none while the cluster version cannot store them.
pub async fn stored_body_statements(writer: &mut CatalogWriter<'_, '_>, routine: &Routine) -> Result<Vec<StoredSql>> {
    if !writer.context.client.version().has(Feature::ResolvedNames) {
        return Ok(Vec::new());
    }
    let (view, facts) = (writer.view.clone(), writer.context.env.facts.clone());
    let (path, actor) = (&*facts.search_path, Some(&*facts.actor));
    let mut statements =
        resolve_body(routine, BindContext { catalog: &view, path, sql: "", parameters: &[], literals: false, actor })?;
    for statement in &mut statements {
        *statement = to_stored_form(writer, statement).await?;
    }
    Ok(statements)
}

/// Resolves the older texts of the database before a statement changes a name, a label or the attributes of a row type.
pub async fn resolve_before_ddl(writer: &mut CatalogWriter<'_, '_>, ddl: &Ddl) -> Result<()> {
    let changes_names = match ddl {
        Ddl::Rename { .. } | Ddl::RenameRelation { .. } | Ddl::SetSchema { .. } => true,
        Ddl::Type(change) => writer.view.user_type(change.after.id).is_some_and(|known| known.ty != change.after.ty),
        Ddl::Routine(change) if let RoutineChange::Put { check: Some(_), .. } = &**change => {
            return resolve_bodies(writer).await;
        }
        Ddl::Routine(change) => matches!(&**change, RoutineChange::Put { .. }),
        _ => false,
    };
    if changes_names { resolve_legacy_texts(writer).await } else { Ok(()) }
}

/// Like [`resolve_before_ddl`], for ALTER TABLE.
pub async fn resolve_before_alter_table(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    actions: &[AlterAction],
) -> Result<()> {
    use AlterAction::{AddColumn, DropColumn, RenameColumn};
    let changes_row =
        actions.iter().any(|action| matches!(action, AddColumn { .. } | DropColumn { .. } | RenameColumn { .. }));
    // A partition changes with its parent, which came first.
    if changes_row && writer.table(id)?.partition_of.is_none() { resolve_legacy_texts(writer).await } else { Ok(()) }
}

/// Resolves the routine bodies that have no name references yet, since a new routine could capture their calls.
pub async fn resolve_bodies(writer: &mut CatalogWriter<'_, '_>) -> Result<()> {
    let (view, is_possible) = (writer.view.clone(), writer.context.client.version().has(Feature::ResolvedNames));
    let is_older = |it: &&SharedDescriptor| {
        is_possible && matches!(it, SharedDescriptor::Routine(routine) if routine.is_unresolved())
    };
    let older: Vec<_> = view.unresolved_descriptors(writer.database()).filter(is_older).collect();
    for routine in older {
        resolve(writer, routine.to_descriptor(), |_| false).await?;
    }
    Ok(())
}

async fn resolve_legacy_texts(writer: &mut CatalogWriter<'_, '_>) -> Result<()> {
    if !writer.context.client.version().has(Feature::ResolvedNames) {
        return Ok(());
    }
    let is_older = |text: &StoredSql| !text.is_resolved() && !text.is_bare();
    let has_older = |it: &&SharedDescriptor| {
        it.stored().into_iter().any(is_older)
            || matches!(it, SharedDescriptor::Routine(routine) if routine.is_unresolved())
    };
    let view = writer.view.clone();
    let older: Vec<&SharedDescriptor> = view.unresolved_descriptors(writer.database()).filter(has_older).collect();
    for descriptor in older {
        resolve(writer, descriptor.to_descriptor(), is_older).await?;
    }
    Ok(())
}

/// Resolves the calls in a table's stored SQL again after column types have changed, since they may now match other
/// routines.
pub async fn resolve_after_type_change(writer: &mut CatalogWriter<'_, '_>, id: TableId) -> Result<()> {
    let calls = |text: &StoredSql| text.name_refs().iter().any(|place| matches!(place.name, NameTarget::Routine(_)));
    let table = writer.table(id)?;
    resolve(writer, Descriptor::Table(table.as_ref().clone()), calls).await
}

/// Writes the descriptor if the name references of any of its texts change. A view is always written, so that it is
/// bound only once.
async fn resolve(writer: &mut CatalogWriter<'_, '_>, known: Descriptor, wants: fn(&StoredSql) -> bool) -> Result<()> {
    let (view, database, mut descriptor) = (writer.view.clone(), writer.database(), known.clone());
    resolve_again(&view, database, &mut descriptor, wants);
    let schemas = known.schema().and_then(|schema| view.schema_name(schema)).into_iter().chain(["public"]);
    let path = SearchPath::new(database, schemas.map(str::to_owned).collect());
    let names = CatalogNames { view: view.clone(), path, actor: None, escapes_bytea: false, records: None };
    let (at_home, for_all) = (
        TypeContext { names: Some(Arc::new(names)), ..TypeContext::default() },
        session_neutral_context(&view, database),
    );
    let mut is_readable = true;
    change_parts(&mut descriptor, &mut |text: &mut StoredSql| match text.normalize_constants(&at_home, &for_all) {
        Ok(settled) => *text = settled,
        Err(_) => is_readable = false,
    });
    let is_view = matches!(&descriptor, Descriptor::Table(table) if table.non_materialized_view().is_some_and(|it| it.query.is_resolved()));
    if is_readable && (is_view || descriptor != known) { writer.put(descriptor).await } else { Ok(()) }
}

//! DDL: ordinary transactions on the catalog.
//!
//! ```text
//!   statement ─► CatalogWriter: descriptors changed in the transaction and in a copy of the view (the session's overlay)
//!                  └► data: built under new index ids, which no query reads before the commit
//! ```
//! Other transactions may write to the table meanwhile: see `backfill/`.
//!
//! ```text
//!   core         writer.rs (descriptors), record.rs (edits that publications need), open_cursors.rs (tables in use),
//!                limits.rs (the memory of the catalog)
//!   stored SQL   definition.rs, resolve.rs
//!   tables       table/, partition/, backfill/ (changes that read or rewrite all rows)
//!   any object   name.rs, drop.rs
//!   other kinds  object.rs, schema_elements.rs, routine.rs, user_type.rs, publication.rs, statistics_object.rs
//!   rights       access/
//!   history      undrop/, revalidate.rs (checks old rows; RESTORE in `backup` uses it too)
//! ```
//!
//! Data of a statement outside a block are written in chunks, each in a transaction of its own; the statement's transaction
//! has read the whole table, so that its commit fails if another transaction wrote to it meanwhile. Inside a block the data
//! go into the transaction itself, because later statements of it must see them.
//!
//! Invariant: a dropped or truncated table's data are left in place under ids that no other table gets, unless it is
//! temporary. They are freed below the horizon (`space.rs`).

pub mod access;
pub(crate) mod backfill;
mod definition;
mod drop;
pub(crate) mod limits;
mod name;
pub(crate) mod object;
mod open_cursors;
mod partition;
mod publication;
mod record;
mod resolve;
pub(crate) mod revalidate;
mod routine;
mod schema_elements;
mod statistics_object;
mod table;
mod undrop;
pub(crate) mod user_type;
pub(crate) mod writer;

use crate::authority::RoleSource;
use crate::cluster::SplitRequest;
use crate::eval::{Context, HasEnv, as_owner};
use crate::operator::run_init_plans;
pub(crate) use backfill::build::{first_id_after_renewal, recompute_index_values};
pub use backfill::closing::reopen_abandoned_table;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{CatalogView, RoleId, SchemaId, SharedDescriptor};
use quorate_planner::parser::AccessStatement;
use quorate_planner::plan::Ddl;
use quorate_planner::plan::changes::ddl::AccessChange;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_storage::{Feature, Span};
use quorate_txn::Isolation;
use quorate_types::error::{Error, Result};
pub use routine::adopt_new_catalog;
use std::sync::Arc;
use writer::CatalogWriter;

/// The context of a DDL statement.
pub struct DdlContext<'a> {
    /// The transaction and the evaluation environment.
    pub context: Context<'a>,
    /// Whether later statements of the same transaction may follow.
    pub in_block: bool,
}

impl HasEnv for DdlContext<'_> {
    fn env(&mut self) -> &mut crate::eval::Env {
        self.context.env
    }
}

/// The outcome of a DDL statement.
#[derive(Debug, Default)]
pub struct CatalogChange {
    /// The catalog as the transaction sees it from now on; `None` if nothing changed.
    pub view: Option<Arc<CatalogView>>,
    /// Rows that CREATE TABLE AS filled in, or that UNDO TRANSACTION wrote.
    pub rows: Option<u64>,
    /// Range boundaries to pin or unpin.
    pub splits: Vec<SplitRequest>,
    /// The temporary schema, if it was made for the session.
    pub temporary: Option<SchemaId>,
    /// Whether it has changed roles, rights, owners or row security, which the audit log records.
    pub changes_access: bool,
}

/// Runs a DDL statement.
#[crate::boxed]
pub async fn run_ddl(ddl_context: &mut DdlContext<'_>, ddl: &Ddl) -> Result<CatalogChange> {
    let facts = ddl_context.context.env.facts.clone();
    let tag = ddl_context.context.program.plan.tag;
    let in_use = open_cursors::TablesInUse::before(ddl_context.context.env, ddl);
    in_use.refuse_statement(&facts.catalog, ddl, tag)?;
    if !may_use_last_disk_space(ddl) {
        ddl_context.context.txn.count_as_deletions(Span::prefix(&[CATALOG_PREFIX]));
    }
    let with_triggers = routine::truncated_with_triggers(&facts.catalog, ddl);
    let changed = match ddl {
        Ddl::Refresh { table, .. } => {
            Box::pin(fill_materialized_view(ddl_context, ddl, facts.catalog.owner(ObjectClass::Table, table.id.0)))
                .await
        }
        Ddl::CreateTable(create) if create.view.is_some() && create.source.is_some() => {
            Box::pin(fill_materialized_view(ddl_context, ddl, Some(facts.actor.role))).await
        }
        _ if with_triggers.is_empty() => run_ordinary_ddl(ddl_context, ddl).await,
        _ => Box::pin(routine::truncate(ddl_context, ddl, &with_triggers)).await,
    };
    let changed = changed.and_then(|change| {
        change.view.as_ref().map_or(Ok(()), |new| in_use.refuse_loss(&facts.catalog, new)).map(|()| change)
    });
    changed.inspect_err(|_| crate::eval::undo_call_effects(ddl_context.context.env))
}

/// Whether a statement passes on a disk that refuses even DELETE: it frees space, or decides who may use the database.
/// Any other could be repeated until the node stops.
fn may_use_last_disk_space(ddl: &Ddl) -> bool {
    let drops = matches!(ddl, Ddl::Drop { .. } | Ddl::DropDatabase { .. } | Ddl::DiscardTemporary { .. });
    let empties = matches!(ddl, Ddl::Truncate { .. } | Ddl::OnCommit { .. });
    drops || empties || matches!(ddl, Ddl::Nothing | Ddl::Access(_))
}

/// The query of a materialized view runs as its owner. It is restricted at CREATE too, so that it does not fail later.
async fn fill_materialized_view(
    ddl_context: &mut DdlContext<'_>,
    ddl: &Ddl,
    owner: Option<RoleId>,
) -> Result<CatalogChange> {
    let ddl_context = &mut *as_owner(ddl_context, owner, RoleSource::Restricted)?;
    run_ordinary_ddl(ddl_context, ddl).await
}

async fn run_ordinary_ddl(ddl_context: &mut DdlContext<'_>, ddl: &Ddl) -> Result<CatalogChange> {
    if let Ddl::Type(change) = ddl {
        let catalog = &ddl_context.context.env.facts.catalog;
        let tables = Vec::from_iter(change.validate.iter().filter_map(|it| catalog.table(it.table)).cloned());
        backfill::writer_wait::close_gates_for_scan(&mut ddl_context.context, &tables, ddl).await?;
    }
    if ddl_context.in_block {
        table::key_change::refuse_with_pending_checks(ddl_context.context.env, ddl)?;
        let tables =
            backfill::closing::tables_to_scan(ddl, &ddl_context.context.env.facts.catalog, ddl_context.context.client);
        backfill::writer_wait::close_gates_for_scan(&mut ddl_context.context, &tables, ddl).await?;
        return change_catalog(ddl_context, ddl).await;
    }
    run_outside_txn_block(ddl_context, ddl).await.map_err(backfill::separate_txn::escalate_to_txn_retry)
}

/// Outside a block, a statement may take steps in transactions of their own.
async fn run_outside_txn_block(ddl_context: &mut DdlContext<'_>, ddl: &Ddl) -> Result<CatalogChange> {
    if let Ddl::ReindexConcurrently(indexes) = ddl {
        Box::pin(backfill::online::reindex(&mut ddl_context.context, indexes)).await?;
        return Ok(CatalogChange::default());
    }
    if let Ddl::CreateIndex { table, index, concurrently } = ddl
        && (*concurrently && !ddl_context.context.env.facts.catalog.is_temporary(table.schema)
            || !backfill::closing::is_small_and_idle(&mut ddl_context.context, table).await?)
    {
        // The build commits in steps, so it is refused before it begins.
        limits::admit_addition(&ddl_context.context.env.facts, table.schema)?;
        backfill::online::create_index(&mut ddl_context.context, table, index, *concurrently).await?;
        return Ok(CatalogChange::default());
    }
    let tables =
        backfill::closing::tables_to_scan(ddl, &ddl_context.context.env.facts.catalog, ddl_context.context.client);
    backfill::closing::close_tables_to_writers(&mut ddl_context.context, &tables, ddl).await?;
    let changed = change_catalog(ddl_context, ddl).await;
    if changed.as_ref().is_err_and(|error| !error.is_retryable()) {
        for table in tables.iter().filter(|table| table.closed) {
            backfill::closing::reopen_in_background(&ddl_context.context, table.id);
        }
    }
    changed
}

async fn change_catalog(ddl_context: &mut DdlContext<'_>, ddl: &Ddl) -> Result<CatalogChange> {
    if let Ddl::SchemaWith { schema, elements } = ddl {
        return Box::pin(schema_elements::create(ddl_context, schema, elements)).await;
    }
    // Subqueries of CREATE TABLE AS.
    run_init_plans(&mut ddl_context.context).await?;
    let view = ddl_context.context.env.facts.catalog.clone();
    change_catalog_version(ddl_context, ddl, view, None).await
}

/// Changes this version of the catalog; new objects belong to `owner`, or else to the current role.
async fn change_catalog_version(
    ddl_context: &mut DdlContext<'_>,
    ddl: &Ddl,
    view: Arc<CatalogView>,
    owner: Option<RoleId>,
) -> Result<CatalogChange> {
    let database = ddl_context.context.env.facts.database_id;
    let mut writer = CatalogWriter::new(&mut ddl_context.context, view.clone(), ddl_context.in_block);
    writer.owner = owner;
    writer.only_validates = backfill::closing::only_validates(ddl);
    let mut rows = None;
    let mut splits = Vec::new();
    Box::pin(resolve::resolve_before_ddl(&mut writer, ddl)).await?;
    match ddl {
        Ddl::Nothing => {}
        Ddl::Routine(change) => Box::pin(routine::apply(&mut writer, change)).await?,
        Ddl::Type(change) => user_type::create_or_alter_type(&mut writer, change).await?,
        Ddl::SchemaWith { .. } => return Err(Error::internal("a schema is made inside another")),
        Ddl::CreateDatabase(new) => object::create_database(&mut writer, new).await?,
        Ddl::SetTemplate { database, is_template } => {
            object::set_template(&mut writer, database.id, *is_template).await?
        }
        Ddl::CreateCollation(collation) => object::create_collation(&mut writer, collation).await?,
        Ddl::Statistics(changed) => {
            Box::pin(statistics_object::put_statistics_object(&mut writer, changed)).await.map(|_| ())?
        }
        Ddl::CreateExtension(extension) => object::create_extension(&mut writer, extension).await?,
        Ddl::Publication(changed) => Box::pin(publication::create_or_alter_publication(&mut writer, changed)).await?,
        Ddl::DropDatabase { database, force } => object::drop_database(&mut writer, database, *force).await?,
        Ddl::OnCommit { schema } => table::temporary::run_on_commit_actions(&mut writer, *schema).await?,
        Ddl::DiscardTemporary { schema, whole } => {
            table::temporary::discard_temporary_objects(&mut writer, *schema, *whole).await?
        }
        Ddl::CreateSchema { database, name, owner } => {
            object::create_schema(&mut writer, *database, name.as_deref(), owner.as_ref()).await?;
        }
        Ddl::Drop { objects, cascade } => drop::drop_objects(&mut writer, objects, *cascade).await?,
        Ddl::CreateTable(table) => rows = table::create::create_table(&mut writer, table).await?,
        Ddl::AlterTable { table, actions } => table::alter::alter_table(&mut writer, table, actions).await?,
        Ddl::Refresh { table, in_place, source } => {
            table::refresh::refresh(&mut writer, table.id, *in_place, source.is_some()).await?
        }
        Ddl::CreateIndex { table, index, .. } => table::create::create_index(&mut writer, table.id, index).await?,
        Ddl::RenameRelation { relation, name, checks } => {
            table::alter::rename_relation(&mut writer, relation, name, checks).await?;
            definition::rename_in_stored_sql(&mut writer, &view, database).await?;
        }
        Ddl::SetSchema { id, schema } => {
            name::set_schema(&mut writer, *id, *schema).await?;
            definition::rename_in_stored_sql(&mut writer, &view, database).await?;
        }
        Ddl::Rename { id, name } => {
            name::rename(&mut writer, *id, name).await?;
            definition::rename_in_stored_sql(&mut writer, &view, database).await?;
        }
        Ddl::Policy { table, policy, roles } => {
            Box::pin(access::policy::create_or_alter_policy(&mut writer, *table, policy, roles.as_deref())).await?
        }
        Ddl::Partition(change) => Box::pin(partition::run(&mut writer, change)).await?,
        Ddl::AlterSequence(change) => object::alter_sequence(&mut writer, change).await?,
        Ddl::Comment { object, column, text } => writer.set_comment(*object, *column, text.as_deref()),
        Ddl::CreateSequence { schema, name, options, owned_by } => {
            object::create_sequence(&mut writer, *schema, name, options, *owned_by).await?;
        }
        Ddl::Truncate { tables, restart_identity, cascade } => {
            table::truncate::truncate(&mut writer, tables, *restart_identity, *cascade).await?;
        }
        Ddl::Undo { id, skip_changed } => {
            rows = Some(Box::pin(crate::undo::undo(writer.context, id.as_ref(), *skip_changed)).await?);
        }
        Ddl::ReindexConcurrently(_) => {
            let message = "REINDEX CONCURRENTLY cannot run inside a transaction block";
            return Err(Error::new(quorate_types::error::SqlState::ACTIVE_SQL_TRANSACTION, message));
        }
        Ddl::Undrop { schemas, name, new_name } => {
            Box::pin(undrop::undrop(&mut writer, schemas, name, new_name)).await?
        }
        Ddl::SplitAt { table, index, rows, unpins } => {
            splits = Box::pin(table::split::admit_boundaries(writer.context, table, *index, rows, *unpins)).await?
        }
        Ddl::Access(change) => Box::pin(run_access_change(&mut writer, change)).await?,
        Ddl::SetOwner { class, id, owner } => access::owner::set(&mut writer, (*class, *id), owner).await?,
    }
    user_type::refresh_embedded_types(&mut writer, &view).await?;
    if ddl_context.in_block && writer.context.txn.isolation() == Isolation::ReadCommitted {
        if writer.has_waited {
            // The rows that the statement has checked may be stale. Outside a block, the commit detects that and the
            // statement is retried.
            return Err(quorate_txn::Error::RestartStatement.into());
        }
        lock_named_objects(&mut writer).await?;
    }
    let CatalogWriter { temporary, changes_access, .. } = writer;
    let change = CatalogChange { view: writer.finish().await?, rows, splits, temporary, changes_access };
    limits::admit_statement(&ddl_context.context.env.facts, ddl, ddl_context.in_block, &view, &change)?;
    Ok(change)
}

/// Blocks concurrent changes of the objects that the statement names, since they would abort this transaction.
async fn lock_named_objects(writer: &mut CatalogWriter<'_, '_>) -> Result<()> {
    let mut named = crate::catalog::strict_dependency_ids(&writer.context.program.plan);
    // Nearly every statement names a schema, and only a rename or a drop changes that.
    named.retain(|id| {
        matches!(
            writer.view.containing_descriptor(*id),
            Some(
                SharedDescriptor::Table(_)
                    | SharedDescriptor::Sequence(_)
                    | SharedDescriptor::Type(_)
                    | SharedDescriptor::Collation(_)
            )
        )
    });
    if writer.context.client.version().has(Feature::Reliance) {
        for id in named {
            writer.lock_dependency(id).await?;
        }
    }
    Ok(())
}

/// Statements about roles and rights.
async fn run_access_change(writer: &mut CatalogWriter<'_, '_>, change: &AccessChange) -> Result<()> {
    let facts = writer.context.env.facts.clone();
    match change {
        AccessChange::Roles(statement) => change_roles(writer, statement).await?,
        AccessChange::Rights { grant, objects, as_tables } => {
            access::grant::grant_or_revoke_rights(writer, grant, objects, *as_tables).await?
        }
    }
    // The changes would take effect in this transaction at once, although they rest on revoked attributes or
    // memberships.
    let roles = facts.catalog.roles_of(facts.actor.role, facts.database_id, false);
    if roles.into_iter().any(|role| facts.catalog.role(role) != facts.rights.role(role)) {
        return Err(quorate_txn::Error::Retry(quorate_txn::RetryReason::CatalogChanged).into());
    }
    Ok(())
}

async fn change_roles(writer: &mut CatalogWriter<'_, '_>, statement: &AccessStatement) -> Result<()> {
    match statement {
        AccessStatement::CreateRole { name, if_not_exists, options } => {
            access::role::create(writer, name, *if_not_exists, options).await
        }
        AccessStatement::AlterRole { role, options } => access::role::alter(writer, role, options).await,
        AccessStatement::RenameRole { role, name } => access::role::rename(writer, role, name).await,
        AccessStatement::DropRoles { roles, if_exists } => access::role::drop(writer, roles, *if_exists).await,
        AccessStatement::Settings { role, database, change } => {
            access::role::set(writer, role.as_ref(), database.as_deref(), change).await
        }
        AccessStatement::Membership(grant) => access::role::grant_or_revoke_roles(writer, grant).await,
        AccessStatement::Defaults { roles, schemas, grant, kind } => {
            access::grant::alter_default_privileges(writer, roles, schemas, grant, kind).await
        }
        AccessStatement::ReassignOwned { from, to } => access::owner::reassign(writer, from, to).await,
        AccessStatement::DropOwned { roles, cascade } => access::owner::drop_owned(writer, roles, *cascade).await,
    }
}

//! The limits of the catalog, which every node keeps in memory.
//!
//! | memory | limit | applies to |
//! |---|---|---|
//! | the temporary objects of a session | charged to it, up to the share of one operator | all roles |
//! | the whole catalog | the node's limit of the catalog | all but superusers |
//! | its other versions, which sessions of the node keep in use | that limit again | all but superusers |
//! | ranges | as many as would fill that limit with their replicas | SPLIT AT of all but superusers |
//!
//! The node that runs a statement applies its own limits.
//!
//! Invariant: a statement that drops objects, revokes rights or resets settings is never refused.

use super::CatalogChange;
use crate::cluster::full_key_span;
use crate::eval::SessionInfo;
use quorate_planner::catalog::CatalogView;
use quorate_planner::parser::{AccessStatement, SettingChange};
use quorate_planner::plan::Ddl;
use quorate_planner::plan::changes::ddl::AccessChange;
use quorate_types::error::{Error, Result, SqlState};

/// The memory of a replica without its caches: its Raft group, its descriptor and its entries in the store's tables.
pub const REPLICA_OVERHEAD_BYTES: usize = 16 << 10;

/// Charges the session for a statement that has changed the catalog `before`, or refuses the statement.
pub(super) fn admit_statement(
    facts: &SessionInfo,
    ddl: &Ddl,
    before: &CatalogView,
    change: &CatalogChange,
) -> Result<()> {
    let Some(after) = &change.view else { return Ok(()) };
    let schema = change.temporary.or(facts.search_path.temporary);
    let temporary_bytes = |view: &CatalogView| schema.map_or(0, |schema| view.temporary_schema_bytes(schema));
    let bytes = temporary_bytes(after);
    if !only_releases(ddl) {
        check_catalog_size(facts, before, after)?;
        if bytes > temporary_bytes(before) {
            return charge_temporary_objects(facts, bytes);
        }
    }
    facts.state.temporary_memory.lock().shrink_to(bytes);
    Ok(())
}

fn only_releases(ddl: &Ddl) -> bool {
    match ddl {
        Ddl::Drop { .. } | Ddl::DropDatabase { .. } | Ddl::DiscardTemporary { .. } => true,
        Ddl::Truncate { .. } | Ddl::OnCommit { .. } => true,
        Ddl::Comment { text, .. } => text.is_none(),
        Ddl::Access(change) => only_releases_access(change),
        _ => false,
    }
}

fn only_releases_access(change: &AccessChange) -> bool {
    match change {
        AccessChange::Rights { grant, .. } => !grant.grant,
        AccessChange::Roles(AccessStatement::Membership(grant) | AccessStatement::Defaults { grant, .. }) => {
            !grant.grant
        }
        AccessChange::Roles(AccessStatement::DropRoles { .. } | AccessStatement::DropOwned { .. }) => true,
        AccessChange::Roles(AccessStatement::Settings { change, .. }) => {
            matches!(change, SettingChange::Reset(_) | SettingChange::Set(_, None))
        }
        AccessChange::Roles(_) => false,
    }
}

fn charge_temporary_objects(facts: &SessionInfo, bytes: usize) -> Result<()> {
    let limit = facts.memory.operator_budget();
    if bytes > limit {
        return Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory for temporary objects")
            .with_detail(format!("The definitions and comments of one session's objects may take {} kB.", limit >> 10))
            .with_hint("Drop some of them, or start the node with a larger --query-memory."));
    }
    facts.state.temporary_memory.lock().resize(bytes)
}

/// Refuses a change that leaves the catalog too large, or that adds to too many versions of it.
pub(crate) fn check_catalog_size(facts: &SessionInfo, before: &CatalogView, after: &CatalogView) -> Result<()> {
    if after.memory_bytes() > before.memory_bytes() {
        refuse_full_catalog(facts, after)?;
    }
    let limit = facts.memory.catalog_limit();
    if facts.actor.superuser || after.other_versions_bytes() <= limit {
        return Ok(());
    }
    Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory for versions of the catalog")
        .with_detail(format!("Outdated and uncommitted definitions may take {} MiB on this node.", limit >> 20))
        .with_hint("End transactions that change the schema, and deallocate statements on objects that are gone."))
}

/// Refuses any addition to a catalog that is over its limit.
pub(super) fn refuse_full_catalog(facts: &SessionInfo, catalog: &CatalogView) -> Result<()> {
    let limit = facts.memory.catalog_limit();
    if facts.actor.superuser || catalog.memory_bytes() <= limit {
        return Ok(());
    }
    Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory for the catalog")
        .with_detail(format!("Every node keeps all definitions and comments, and this one allows {} MiB.", limit >> 20))
        .with_hint(
            "Drop some objects, run the statement as a superuser, or start the node with a larger --max-memory.",
        ))
}

/// Refuses so many new ranges if the cluster would have too many.
pub(super) async fn check_range_count(facts: &SessionInfo, added: usize) -> Result<()> {
    if facts.actor.superuser {
        return Ok(());
    }
    let limit = facts.memory.catalog_limit() / REPLICA_OVERHEAD_BYTES;
    if facts.cluster.ranges(&full_key_span()).await?.len() + added <= limit {
        return Ok(());
    }
    let message = format!("only superusers can split a cluster into more than {limit} ranges");
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
        .with_hint("UNSPLIT some ranges, or start the node with a larger --max-memory."))
}

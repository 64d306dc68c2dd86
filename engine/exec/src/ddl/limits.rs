//! The limits of the catalog, which every node keeps in memory.
//!
//! | memory | limit | applies to |
//! |---|---|---|
//! | the temporary objects of a session | charged to it, up to the share of one operator | all roles |
//! | all permanent objects | the node's limit of the catalog | all but superusers |
//! | all temporary objects of the cluster | that limit again | all but superusers |
//! | other versions, which sessions of the node keep in use | that limit again, and see below | all but superusers |
//! | ranges | as many as would fill that limit with their replicas | SPLIT AT of all but superusers |
//!
//! The node that runs a statement applies its own limits. One session that fills the limit of versions must not stop
//! the others, so each may still write `MAX_OVERDRAFT_BYTES` of entries, until the versions take twice the limit.
//!
//! Invariant: outside of a block, a statement that drops objects or takes access away is never refused. Inside one it
//! needs its session's overdraft, since each savepoint keeps the definitions that it replaces.

use super::CatalogChange;
use crate::cluster::full_key_span;
use crate::eval::SessionInfo;
use quorate_planner::catalog::{CatalogView, Schema, SchemaId};
use quorate_planner::parser::{AccessStatement, SettingChange};
use quorate_planner::plan::Ddl;
use quorate_planner::plan::changes::ddl::AccessChange;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::atomic::Ordering;

/// The memory of a replica without its caches: its Raft group, its descriptor and its entries in the store's tables.
pub const REPLICA_OVERHEAD_BYTES: usize = 16 << 10;
/// The entries that a session may write while the other versions of the catalog are over their limit.
const MAX_OVERDRAFT_BYTES: usize = 1 << 20;

/// Charges the session for a statement that has changed the catalog `before`, or refuses the statement.
pub(super) fn admit_statement(
    facts: &SessionInfo,
    ddl: &Ddl,
    in_block: bool,
    before: &CatalogView,
    change: &CatalogChange,
) -> Result<()> {
    let Some(after) = &change.view else { return Ok(()) };
    let schema = change.temporary.or(facts.search_path.temporary);
    let old_bytes = schema.map_or(0, |schema| before.temporary_schema_bytes(schema));
    let new_bytes = schema.map_or(0, |schema| after.temporary_schema_bytes(schema));

    if only_releases(ddl) || is_role_administration(facts, ddl) {
        if in_block {
            charge_overdraft(facts, before, after)?;
        }
    } else {
        check_other_versions(facts, after)?;
        charge_overdraft(facts, before, after)?;
        // The descriptor of a new temporary schema belongs to no schema, but it is not permanent.
        if change.temporary.is_none() && after.memory_bytes() - new_bytes > before.memory_bytes() - old_bytes {
            check_permanent_objects(facts, after)?;
        }
        if new_bytes > old_bytes {
            return charge_temporary_objects(facts, after, new_bytes);
        }
    }
    facts.state.temporary_memory.lock().shrink_to(new_bytes);
    Ok(())
}

/// Refuses an addition to a schema that is over its limit already, for a statement that commits in steps.
pub(super) fn admit_addition(facts: &SessionInfo, schema: SchemaId) -> Result<()> {
    let catalog = &facts.catalog;
    if catalog.is_temporary(schema) {
        charge_temporary_objects(facts, catalog, catalog.temporary_schema_bytes(schema))
    } else {
        check_permanent_objects(facts, catalog)
    }
}

/// Whether it is ALTER ROLE by a role with CREATEROLE, which must be able to lock out a role that has filled the node.
fn is_role_administration(facts: &SessionInfo, ddl: &Ddl) -> bool {
    let Ddl::Access(change) = ddl else { return false };
    let change: &AccessChange = change;
    matches!(change, AccessChange::Roles(AccessStatement::AlterRole { .. }))
        && facts.rights.role(facts.actor.role).is_some_and(|role| role.record.create_role)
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

/// Charges the session for temporary objects of so many bytes in all, unless they or those of the cluster are too many.
fn charge_temporary_objects(facts: &SessionInfo, catalog: &CatalogView, bytes: usize) -> Result<()> {
    let refusal = || Error::new(SqlState::OUT_OF_MEMORY, "out of memory for temporary objects");
    let own_limit = facts.memory.operator_budget();
    if bytes > own_limit {
        return Err(refusal()
            .with_detail(format!("The definitions and comments of one session may take {} kB.", own_limit >> 10))
            .with_hint("Drop some of them, or start the node with a larger --query-memory."));
    }
    let limit = limit_for_role(facts);
    if catalog.memory_bytes() > limit && all_temporary_bytes(catalog) > limit {
        return Err(refusal()
            .with_detail(format!("Every node keeps those of all sessions, and this one allows {} MiB.", limit >> 20))
            .with_hint("End sessions that have many, or start the node with a larger --max-memory."));
    }
    facts.state.temporary_memory.lock().resize(bytes)
}

/// Refuses a catalog whose permanent objects are over the limit.
pub(crate) fn check_permanent_objects(facts: &SessionInfo, catalog: &CatalogView) -> Result<()> {
    let limit = limit_for_role(facts);
    if catalog.memory_bytes() <= limit || catalog.memory_bytes() - all_temporary_bytes(catalog) <= limit {
        return Ok(());
    }
    Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory for the catalog")
        .with_detail(format!("Every node keeps all definitions and comments, and this one allows {} MiB.", limit >> 20))
        .with_hint("Drop some objects, run the statement as a superuser, or give the node a larger --max-memory."))
}

fn all_temporary_bytes(catalog: &CatalogView) -> usize {
    let temporary = catalog.all::<Schema>().filter(|schema| catalog.is_temporary(schema.id));
    temporary.map(|schema| catalog.temporary_schema_bytes(schema.id)).sum()
}

/// Refuses a change when the overdrafts of all sessions are used up.
fn check_other_versions(facts: &SessionInfo, catalog: &CatalogView) -> Result<()> {
    if catalog.other_versions_bytes() / 2 > limit_for_role(facts) {
        Err(too_many_versions_error(facts))
    } else {
        Ok(())
    }
}

/// Counts the entries that a statement has written while the other versions are over the limit, or refuses it.
fn charge_overdraft(facts: &SessionInfo, before: &CatalogView, after: &CatalogView) -> Result<()> {
    let overdraft = &facts.state.catalog_overdraft;
    if after.other_versions_bytes() <= limit_for_role(facts) {
        overdraft.store(0, Ordering::Relaxed);
        return Ok(());
    }
    let bytes = overdraft.load(Ordering::Relaxed) + after.bytes_written_since(before);
    if bytes > MAX_OVERDRAFT_BYTES {
        return Err(too_many_versions_error(facts));
    }
    overdraft.store(bytes, Ordering::Relaxed);
    Ok(())
}

fn too_many_versions_error(facts: &SessionInfo) -> Error {
    let limit = limit_for_role(facts);
    Error::new(SqlState::OUT_OF_MEMORY, "out of memory for versions of the catalog")
        .with_detail(format!("Outdated and uncommitted definitions may take {} MiB on this node.", limit >> 20))
        .with_hint("End transactions that change the schema, and deallocate statements on objects that are gone.")
}

/// The node's limit of the catalog, in bytes. A superuser has none.
fn limit_for_role(facts: &SessionInfo) -> usize {
    if facts.actor.superuser { usize::MAX } else { facts.memory.catalog_limit() }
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

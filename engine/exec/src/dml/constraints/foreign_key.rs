//! Foreign keys: every key that a child refers to belongs to a parent.
//!
//! ```text
//!   a child gets a key     the parent is looked up with the batch; only keys without one wait for the end of the statement
//!                          (a deferred key is queued without a lookup, unless very many are)
//!   a parent loses a key   at the end of the statement it has no children, or another row has taken the key
//! ```
//! The parent is not locked. Its read is validated at commit, so children of one parent can be inserted concurrently.
//! At READ COMMITTED, whose clients do not expect to retry, both sides take locks as in PostgreSQL: the deletion of a
//! parent and the insertion of a child wait for each other, and the later one fails. A stricter transaction that inserts
//! a child yields to these locks at its commit.
//!
//! Invariant: a key with a NULL has no parent; it needs none, unless MATCH FULL finds other values beside the NULL.

use super::children::{find_children, search_layout};
use super::{presence, violation};
use crate::change::RowChange;
use crate::dml::Row;
use crate::dml::events::queue_event;
use crate::eval::{Context, Env};
use crate::keys::IndexLayout;
use crate::layout::TableLayout;
use crate::state::events::{CheckCause, EventAction, EventOrder, KeyCheck};
use bytes::Bytes;
use quorate_planner::catalog::CatalogView;
use quorate_planner::plan::ForeignKeyLink;
use quorate_txn::{ImpliedLock, Isolation, LockMode, LockWait, Transaction};
use quorate_types::error::Result;
use quorate_types::{CastKind, Value, cast};
use std::collections::{BTreeMap, BTreeSet};

/// A foreign key, with the catalog that has the partitions of its parent.
pub type ForeignKeyParent<'p> = (&'p CatalogView, &'p ForeignKeyLink);

/// The values of a row at these positions, unless one is NULL.
pub(super) fn key_at(row: &[Value], places: &[usize]) -> Option<Row> {
    places.iter().all(|place| !row[*place].is_null()).then(|| places.iter().map(|place| row[*place].clone()).collect())
}

/// The key of a child, if it needs a parent.
fn key_of_child(link: &ForeignKeyLink, row: &[Value]) -> Option<Row> {
    let values = || link.child_columns.iter().map(|place| &row[*place]);
    let nulls = values().filter(|value| value.is_null()).count();
    (nulls == 0 || link.key.match_full && nulls < link.child_columns.len()).then(|| values().cloned().collect())
}

/// Looks for the parents of rows that were written, and queues a check for each key that has none so far.
pub(in crate::dml) async fn check_written_children(
    context: &mut Context<'_>,
    layout: &TableLayout,
    link: &ForeignKeyLink,
    changes: &[RowChange],
) -> Result<()> {
    let new_key = |(at, change): (usize, &RowChange)| {
        Some((at, key_of_child(link, change.after().filter(|_| !change.leaves_unchanged(&link.child_columns))?)?))
    };
    let (rows, mut keys): (Vec<usize>, Vec<Row>) = changes.iter().enumerate().filter_map(new_key).unzip();
    let deferred = &context.env.facts.deferred;
    let waiting = if deferred.is_deferred(link.key.id, link.key.deferral)
        && deferred.can_defer_keys(keys.len())
        && context.env.events.can_queue_keys(keys.len())
    {
        (0..keys.len()).collect()
    } else {
        find_orphans(context.txn, context.env, link, &keys).await?
    };
    for at in waiting {
        let cause = CheckCause::Child(layout.primary.row_key(changes[rows[at]].row()));
        let check = KeyCheck::of_link(link, std::mem::take(&mut keys[at]), cause);
        queue_event(context.env, rows[at], EventOrder::Child, EventAction::Check(check))?;
    }
    Ok(())
}

/// [`check_written_children`] as a plain call, for one change and a key into the parent's primary index, `index`. Returns whether the change is
/// seen to need no check, without waiting.
pub(in crate::dml) fn has_parent_now(
    txn: &mut Transaction,
    link: &ForeignKeyLink,
    index: &IndexLayout,
    change: &RowChange,
) -> bool {
    let new = change.after().filter(|_| !change.leaves_unchanged(&link.child_columns));
    let Some(values) = new.and_then(|row| key_of_child(link, row)) else { return true };
    let lock = parent_row_lock(txn).filter(|_| txn.has_lock_memory_left());
    // A transaction that runs again takes the lock that its read implies.
    if lock.is_none() && txn.is_retry() {
        return false;
    }
    let (key, implied) = (
        index.key_prefix_from_positions(&link.parent_columns, &values),
        txn.columns_implying_lock(ImpliedLock::Parent),
    );
    let is_found = matches!(txn.get_now(&key, lock, &implied), Ok(Some(Some(_))));
    if is_found && txn.isolation() != Isolation::Serializable {
        txn.depend_on(&key, &implied);
    }
    is_found
}

/// The index keys that [`check_written_children`] will look up, where it needs neither a conversion nor a partition for them.
pub(in crate::dml) fn parent_keys(env: &Env, link: &ForeignKeyLink, changes: &[RowChange]) -> Vec<Vec<u8>> {
    if link.converts
        || link.parent.partitioning.is_some()
        || env.facts.deferred.is_deferred(link.key.id, link.key.deferral)
    {
        return Vec::new();
    }
    let index = IndexLayout::new(&link.parent, &link.parent_index);
    let rows =
        changes.iter().filter(|change| !change.leaves_unchanged(&link.child_columns)).filter_map(RowChange::after);
    rows.filter_map(|row| key_of_child(link, row))
        .map(|key| index.key_prefix_from_positions(&link.parent_columns, &key))
        .collect()
}

/// Prefetches the parents of rows that are about to be written one by one.
pub(in crate::dml) async fn prefetch_parents(
    context: &mut Context<'_>,
    link: &ForeignKeyLink,
    rows: &[&Row],
) -> Result<()> {
    // A conversion may fail, which must not happen for a row that is never written.
    if !link.converts && !context.env.facts.deferred.is_deferred(link.key.id, link.key.deferral) {
        let keys: Vec<Row> = rows.iter().filter_map(|row| key_of_child(link, row)).collect();
        find_orphans(context.txn, context.env, link, &keys).await?;
    }
    Ok(())
}

/// Fails if one of these rows has no parent.
pub async fn check_children(context: &mut Context<'_>, link: &ForeignKeyLink, rows: &[Row]) -> Result<()> {
    let catalog = context.env.facts.catalog.clone();
    check_children_in(context, (&catalog, link), rows).await
}

/// Like [`check_children`], but takes the parent's partitions from the given catalog.
pub async fn check_children_in(context: &mut Context<'_>, parent: ForeignKeyParent<'_>, rows: &[Row]) -> Result<()> {
    let keys: Vec<Row> = rows.iter().filter_map(|row| key_of_child(parent.1, row)).collect();
    match find_orphans_by_partition(context.txn, context.env, parent, &keys).await?.first() {
        Some(at) => Err(violation::missing_parent_error(context.env, parent.1, &keys[*at])),
        None => Ok(()),
    }
}

/// Fails if one of these rows has a parent before a partition is taken away, and none after. A key that is NOT VALID may have others
/// without one.
pub async fn check_parents_survive_detach(
    context: &mut Context<'_>,
    [before, after]: [ForeignKeyParent<'_>; 2],
    rows: &[Row],
) -> Result<()> {
    let keys: Vec<Row> = rows.iter().filter_map(|row| key_at(row, &after.1.child_columns)).collect();
    let missing = find_orphans_by_partition(context.txn, context.env, after, &keys).await?;
    let mut seen = BTreeSet::new();
    let keys: Vec<Row> = missing.into_iter().map(|at| &keys[at]).filter(|key| seen.insert(*key)).cloned().collect();
    let earlier = find_orphans_by_partition(context.txn, context.env, before, &keys).await?;
    match (0..keys.len()).find(|at| earlier.binary_search(at).is_err()) {
        Some(at) => Err(violation::still_referenced_error(
            context.env,
            before.1,
            &cast_key_to_parent_types(context.env, before.1, &keys[at])?,
        )),
        None => Ok(()),
    }
}

/// Fails if one of these rows of the parent changes a key that has children.
pub async fn check_parents(context: &mut Context<'_>, link: &ForeignKeyLink, changes: &[(Row, Row)]) -> Result<()> {
    let (places, layout) = (&link.parent_columns, search_layout(link));
    let changed = changes.iter().filter(|(old, new)| places.iter().any(|place| old[*place] != new[*place]));
    let keys: Vec<Row> = changed.filter_map(|(old, _)| key_at(old, places)).collect();
    let children = find_children(context.txn, context.env, &layout, link, &keys, 1).await?;
    match children.iter().position(|rows| !rows.is_empty()) {
        Some(at) => Err(violation::still_referenced_error(context.env, link, &keys[at])),
        None => Ok(()),
    }
}

/// Fails if one of the keys has a child and no parent.
pub(in crate::dml) async fn verify_foreign_key(
    txn: &mut Transaction,
    env: &mut Env,
    link: &ForeignKeyLink,
    checks: &[&KeyCheck],
) -> Result<()> {
    let layout = search_layout(link);
    let (mut children, mut keys, mut lost) = (Vec::new(), Vec::new(), Vec::new());
    for check in checks {
        if let CheckCause::Child(row_key) = &check.cause {
            children.push(row_key);
            keys.push(check.values.clone());
        } else {
            lost.push(check.values.clone());
        }
    }
    let (mut places, mut referred) = (Vec::new(), Vec::new());
    for (at, rows) in find_children(txn, env, &layout, link, &lost, 1).await?.into_iter().enumerate() {
        if let Some(key) = rows.first().and_then(|child| key_at(child, &link.child_columns)) {
            places.push(at);
            referred.push(key);
        }
    }
    if let Some(at) = find_orphans(txn, env, link, &referred).await?.first() {
        return Err(violation::still_referenced_error(env, link, &lost[places[*at]]));
    }
    // Reading the written row avoids a search of the table, unless the row has changed again.
    let (mut changed, mut wanted, mut unchanged) = (Vec::new(), Vec::new(), None);
    for at in find_orphans(txn, env, link, &keys).await? {
        let row = txn.get(children[at], None).await?.map(|value| layout.decode(&value)).transpose()?;
        if row.is_some_and(|row| key_of_child(link, &row).as_ref() == Some(&keys[at])) {
            unchanged = Some(at);
            break;
        }
        changed.push(at);
        wanted.push(cast_key_to_parent_types(env, link, &keys[at])?);
    }
    let found = find_children(txn, env, &layout, link, &wanted, 1).await?;
    match found.iter().position(|rows| !rows.is_empty()).map(|first| changed[first]).or(unchanged) {
        Some(at) => Err(violation::missing_parent_error(env, link, &keys[at])),
        None => Ok(()),
    }
}

/// The ascending positions of the child keys that have no parent. Of equal keys, only the first is listed.
async fn find_orphans(txn: &mut Transaction, env: &mut Env, link: &ForeignKeyLink, keys: &[Row]) -> Result<Vec<usize>> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    if link.parent.partitioning.is_none() {
        return find_orphans_in_table(txn, env, link, keys).await;
    }
    let catalog = env.facts.catalog.clone();
    Box::pin(find_orphans_by_partition(txn, env, (&catalog, link), keys)).await
}

/// Like [`find_orphans`], partition by partition.
async fn find_orphans_by_partition(
    txn: &mut Transaction,
    env: &mut Env,
    (catalog, link): ForeignKeyParent<'_>,
    keys: &[Row],
) -> Result<Vec<usize>> {
    if link.parent.partitioning.is_none() && !keys.is_empty() {
        return find_orphans_in_table(txn, env, link, keys).await;
    }
    // For each key, the number of partitions that may still have it.
    let (mut chances, mut partitions) = (Vec::with_capacity(keys.len()), BTreeMap::new());
    for (at, key) in keys.iter().enumerate() {
        let tables =
            crate::dml::partition::parent_partitions_for_key(catalog, link, &cast_key_to_parent_types(env, link, key)?);
        chances.push(tables.len());
        for table in tables {
            partitions.entry(table.id).or_insert_with(|| (table.clone(), Vec::new())).1.push(at);
        }
    }
    for (table, places) in partitions.into_values() {
        crate::catalog::add_partition_dependency(txn, &env.facts.catalog, &table, quorate_txn::CatalogUseKind::Lock)
            .await?;
        let (link, own): (_, Vec<Row>) =
            (link.to_partition(&table)?, places.iter().map(|at| keys[*at].clone()).collect());
        for at in Box::pin(find_orphans_in_table(txn, env, &link, &own)).await? {
            chances[places[at]] -= 1;
        }
    }
    Ok((0..keys.len()).filter(|at| chances[*at] == 0).collect())
}

/// Like [`find_orphans`], for a parent that stores rows itself.
async fn find_orphans_in_table(
    txn: &mut Transaction,
    env: &mut Env,
    link: &ForeignKeyLink,
    keys: &[Row],
) -> Result<Vec<usize>> {
    let index = IndexLayout::new(&link.parent, &link.parent_index);
    let mut wanted = Vec::with_capacity(keys.len());
    for (at, key) in keys.iter().enumerate() {
        let converted = link.converts.then(|| cast_key_to_parent_types(env, link, key)).transpose()?;
        wanted.push((index.key_prefix_from_positions(&link.parent_columns, converted.as_ref().unwrap_or(key)), at));
    }
    wanted.sort_unstable();
    wanted.dedup_by(|later, first| later.0 == first.0);
    let (wanted, places): (Vec<Vec<u8>>, Vec<usize>) = wanted.into_iter().unzip();
    let found = find_parents(txn, link, &index, &wanted).await?;
    let mut missing =
        Vec::from_iter(places.into_iter().zip(found).filter_map(|(at, found)| found.is_none().then_some(at)));
    missing.sort_unstable();
    Ok(missing)
}

/// Looks keys up in the parent's index, and locks their rows or implies those locks. The commit depends only on their existence, so a
/// concurrent update of a parent is no conflict.
async fn find_parents(
    txn: &mut Transaction,
    link: &ForeignKeyLink,
    index: &IndexLayout,
    keys: &[Vec<u8>],
) -> Result<Vec<Option<Bytes>>> {
    let locks = parent_row_lock(txn).is_some() && txn.has_lock_memory_left();
    let is_primary = link.parent_index.id == link.parent.primary.id;
    let implied = txn.columns_implying_lock(ImpliedLock::Parent);
    let found = match keys {
        _ if locks && is_primary => Box::pin(presence::lock_rows(txn, keys)).await?.0,
        [key] => vec![txn.get_columns(key, None, &implied).await?],
        _ if is_primary => txn.get_presence(keys, None, &implied).await?,
        _ => txn.get_many_columns(keys, None, &implied).await?,
    };
    if txn.isolation() != Isolation::Serializable {
        keys.iter().zip(&found).filter(|(_, found)| found.is_some()).for_each(|(key, _)| txn.depend_on(key, &implied));
    }
    let mut rows = Vec::new();
    if !is_primary {
        // A deletion locks the row, not its entries.
        let primary = IndexLayout::new(&link.parent, &link.parent.primary);
        rows = found.iter().flatten().map(|entry| index.row_key_of(&primary.prefix, entry)).collect::<Result<_>>()?;
        rows.iter().for_each(|row| txn.depend_on(row, &implied));
        if locks {
            Box::pin(presence::lock_rows_of_entries(txn, &rows, keys, &found)).await?;
        }
    }
    if !locks && txn.is_retry() {
        txn.lock_implied_parents(if is_primary { keys } else { &rows }).await?;
    }
    Ok(found)
}

/// The lock that keeps a referenced row from being deleted; `None` if the commit validates that instead.
pub(super) fn parent_row_lock(txn: &Transaction) -> Option<(LockMode, LockWait)> {
    (txn.isolation() == Isolation::ReadCommitted).then_some((LockMode::KeyShare, LockWait::Wait))
}

/// A child's key in the types of the parent.
pub(super) fn cast_key_to_parent_types(env: &Env, link: &ForeignKeyLink, key: &[Value]) -> Result<Row> {
    if !link.converts {
        return Ok(key.to_vec());
    }
    let convert = |(value, (child, parent))| cast(value, child, &parent, CastKind::Assignment, &env.types);
    key.iter().zip(link.types().map(|(child, parent)| (child, parent.without_modifiers()))).map(convert).collect()
}

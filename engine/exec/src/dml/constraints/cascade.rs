//! Referential actions: the changes to child rows whose parent is deleted or changes its key.
//!
//! A cascade is a statement on the table that has the foreign key, as its owner, one level of triggers deeper. Children that follow
//! their parents may be parents too: their [`TableWriter`] queues the next step, so rows can refer to each other in chains of any
//! length.
//!
//! The children of many keys are found in one search, before any is changed: a row may take over the key that another one had.
//! The search finds only their keys. The rows are read with their locks, and changed part by part. A statement that has
//! stopped locking reads them without locks, or not at all (`unread_children.rs`). It still locks children that are parents
//! too: a write alone would pass the KEY SHARE lock of a grandchild's inserter, whose commit would then fail.

use super::children::{comparable_parent_key, find_child_keys, refers_to};
use super::foreign_key::key_at;
use super::unread_children::UnreadChildDecoder;
use super::violation;
use crate::Row;
use crate::authority::RoleSource;
use crate::change::RowChange;
use crate::dml::events::queue_event;
use crate::dml::writer::TableWriter;
use crate::dml::{partition, record, trigger};
use crate::eval::{Context, Env, as_owner};
use crate::layout::{CarriedColumns, ColumnUsage, TableLayout};
use crate::memory::LIST_ROW_OVERHEAD;
use crate::state::cascade::{Cascade, ChildRow, FoundChildren, RemovedParentKey};
use crate::state::events::{CheckCause, EventAction, EventOrder, KeyCheck};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::table::trigger::Events;
use quorate_planner::catalog::{ForeignKeyRule, TableId};
use quorate_planner::plan::{ForeignKeyAction, ForeignKeyLink, WriteRules, is_identical};
use quorate_storage::Span;
use quorate_txn::{LockMode, LockWait, UsedColumns};
use quorate_types::error::Result;
use quorate_types::row::TableKeyPrefix;
use quorate_types::{CastKind, Value, cast, interrupt};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Children that are locked with one request for each range.
const CHILD_LOCK_BATCH_ROWS: usize = 4_096;

/// Queues the events for the keys that rows of a table have lost; with a list of foreign keys, only for those.
pub(in crate::dml) fn queue_referential_actions(
    env: &mut Env,
    actions: &Arc<[ForeignKeyAction]>,
    (table, only): (TableId, Option<&[u32]>),
    changes: &[RowChange],
) -> Result<()> {
    if env.settings.derived().is_replica {
        return Ok(());
    }
    let applies = |link: &ForeignKeyLink| link.parent.id == table && only.is_none_or(|ids| ids.contains(&link.key.id));
    for (place, action) in actions.iter().enumerate().filter(|(_, action)| applies(&action.link)) {
        let link = &action.link;
        for (row, change) in changes.iter().enumerate().filter(|(_, change)| removes_referenced_key(link, change)) {
            let Some(old) = change.before().and_then(|old| key_at(old, &link.parent_columns)) else { continue };
            let new = change.after().map(|new| link.parent_columns.iter().map(|place| new[*place].clone()).collect());
            let key = RemovedParentKey { old, new };
            if key.rule(link) == ForeignKeyRule::NoAction {
                queue_key_check(env, row, link, key.old)?;
            } else if action.whole == link.key.id {
                let (actions, source) = (actions.clone(), env.events.source);
                let cascade = Cascade { actions, action: place, source, key, family: None };
                queue_event(env, row, EventOrder::Parent, EventAction::Cascade(cascade))?;
            }
        }
    }
    Ok(())
}

/// An action also follows a key that only changes its form, as from 1.0 to 1.00.
fn removes_referenced_key(link: &ForeignKeyLink, change: &RowChange) -> bool {
    match change {
        RowChange::Update { old, new } if link.key.on_update != ForeignKeyRule::NoAction => {
            !link.parent_columns.iter().all(|at| is_identical(&old[*at], &new[*at], &link.parent.columns[*at].ty))
        }
        _ => !change.leaves_unchanged(&link.parent_columns),
    }
}

/// A partitioned table has no rows to check; each of its partitions has the foreign key too.
fn queue_key_check(env: &mut Env, row: usize, link: &ForeignKeyLink, values: Row) -> Result<()> {
    match link.child.partitioning {
        None => queue_event(
            env,
            row,
            EventOrder::Parent,
            EventAction::Check(KeyCheck::of_link(link, values, CheckCause::Parent)),
        ),
        Some(_) => Ok(()),
    }
}

/// The links of an action to the tables that store its children.
fn child_table_links<'a>(actions: &'a [ForeignKeyAction], whole: &ForeignKeyLink) -> Vec<&'a ForeignKeyLink> {
    let of_key = actions.iter().filter(|it| it.whole == whole.key.id && it.link.parent.id == whole.parent.id);
    of_key.map(|it| &it.link).filter(|link| link.child.partitioning.is_none()).collect()
}

/// Runs a cascade taken from the queue, together with the later ones that can be batched without a trigger noticing.
pub(in crate::dml) async fn run(context: &mut Context<'_>, mut first: Cascade) -> Result<()> {
    if first.family.is_none() {
        prefetch_children(context, &mut first).await?;
    }
    let (actions, place) = (first.actions.clone(), first.action);
    context.env.events.source = first.search_id().unwrap_or_default();
    let (action, mut batch) = (&actions[place], take_batch(context.env, first));
    refresh_stale_children(context, &mut batch).await?;
    if let Some(cascade) = batch.iter().find(|it| it.restricts() && !it.children().is_empty()) {
        return Err(violation::still_referenced_error(context.env, &action.link, &cascade.key.old));
    }
    batch.retain(|it| !it.restricts());
    let has_work = |rules: &&WriteRules| batch.iter().any(|it| rules.triggers.is_some() || !it.children().is_empty());
    let Some(rules) = action.rules.as_ref().filter(has_work) else { return Ok(()) };
    let mut as_child_owner;
    let context = if evaluates_expressions(action, rules) {
        let owner = context.env.facts.catalog.owner(ObjectClass::Table, action.link.child.id.0);
        as_child_owner = as_owner(context, owner, RoleSource::Definer)?;
        &mut *as_child_owner
    } else {
        context
    };
    // The cascade takes a new snapshot, so that stable functions see the changed parents.
    let outer = context.env.snapshot.replace(context.txn.snapshot());
    context.env.nesting.triggers += 1;
    let changed = change_children(context, (&actions, action, rules), batch).await;
    context.env.nesting.triggers -= 1;
    context.env.snapshot = outer;
    changed
}

/// Takes the later cascades of the same search out of the queue, up to the first event that they must not overtake.
fn take_batch(env: &mut Env, first: Cascade) -> Vec<Cascade> {
    // A BEFORE trigger may change the children of later keys.
    let is_alone = first.action().rules.as_ref().is_some_and(WriteRules::has_triggers_before);
    let (events, mut batch, mut passed) = (&mut env.events, vec![first], Vec::new());
    while !is_alone && let Some(event) = events.queue.pop_front() {
        let may_pass = match event.work {
            EventAction::Cascade(next) if next.search_id() == batch[0].search_id() => {
                batch.push(next);
                continue;
            }
            EventAction::Cascade(ref next) => batch[0].may_overtake(next),
            EventAction::Check(_) => true,
            EventAction::Trigger(ref queued) => events.statements.is_replaced(queued),
        };
        passed.push(event);
        if !may_pass {
            break;
        }
    }
    passed.into_iter().rev().for_each(|event| events.queue.push_front(event));
    batch
}

/// Finds the children of a cascade, and of those in the queue that have its action and source. One from another source may have
/// lost a key that an earlier one gives its children, so the search ends there.
async fn prefetch_children(context: &mut Context<'_>, first: &mut Cascade) -> Result<()> {
    let (mut queue, mut later) = (std::mem::take(&mut context.env.events.queue), Vec::new());
    for event in &mut queue {
        match &mut event.work {
            EventAction::Cascade(next) if next.has_action_of(first) && next.source != first.source => break,
            EventAction::Cascade(next) if next.has_action_of(first) => later.push(next),
            _ => {}
        }
    }
    later.push(first);
    let found = find_cascade_children(context, &mut later).await;
    context.env.events.queue = queue;
    found
}

/// Repeats the search for each family in which a child has been written since it was found.
async fn refresh_stale_children(context: &mut Context<'_>, batch: &mut [Cascade]) -> Result<()> {
    let (now, mut stale) = (context.txn.snapshot(), Vec::new());
    for cascade in batch {
        let Some(family) = cascade.family.as_ref().filter(|family| family.found_at != now) else { continue };
        // Once S has moved, taking the lock no longer detects changes by other transactions.
        let mut is_stale = family.found_at.read_id() != now.read_id() && !family.children.is_empty();
        // While its key is deferred, a child may join a family whose parent is gone.
        let key = &cascade.action().link.key;
        is_stale |= context.env.facts.deferred.is_deferred(key.id, key.deferral);
        for child in &family.children {
            interrupt::spend_and_yield(1).await?;
            is_stale = is_stale || context.txn.written_since(&child.row_key, family.found_at)?.is_some();
        }
        stale.extend(is_stale.then_some(cascade));
    }
    find_cascade_children(context, &mut stale).await
}

/// Finds the families of cascades that share one action.
async fn find_cascade_children(context: &mut Context<'_>, cascades: &mut [&mut Cascade]) -> Result<()> {
    let Some((actions, place)) = cascades.first().map(|it| (it.actions.clone(), it.action)) else { return Ok(()) };
    context.env.events.searches += 1;
    let (whole, search, found_at) = (&actions[place].link, context.env.events.searches, context.txn.snapshot());
    let most = if cascades.iter().all(|it| it.restricts()) { 1 } else { usize::MAX };
    let lost: Vec<Row> = cascades.iter().map(|it| it.key.old.clone()).collect();
    let mut families = Vec::from_iter(lost.iter().map(|_| Vec::new()));
    for (part, link) in child_table_links(&actions, whole).into_iter().enumerate() {
        let found = find_child_keys(context.txn, context.env, link, &lost, most).await?;
        for (family, keys) in families.iter_mut().zip(found) {
            family.extend(keys.into_iter().map(|row_key| ChildRow { part, row_key }));
        }
    }
    for (cascade, children) in cascades.iter_mut().zip(families) {
        cascade.family = Some(Box::new(FoundChildren { search, found_at, children }));
    }
    Ok(())
}

/// Runs the update or delete on the children of some keys.
async fn change_children(
    context: &mut Context<'_>,
    (actions, action, rules): (&Arc<[ForeignKeyAction]>, &ForeignKeyAction, &WriteRules),
    mut batch: Vec<Cascade>,
) -> Result<()> {
    let link = &action.link;
    let events = Events(batch.iter().fold(0, |events, cascade| events | cascade.key.event(link).0));
    if let Some(triggers) = &rules.triggers {
        trigger::begin_events(context, triggers, events).await?;
        refresh_stale_children(context, &mut batch).await?;
    }
    // A full disk must not refuse a DELETE for the children that it sets to NULL or to their default.
    if batch.iter().any(|cascade| cascade.key.new.is_none() && cascade.key.rule(link) != ForeignKeyRule::Cascade) {
        for part in child_table_links(actions, link) {
            context.txn.count_as_deletions(TableKeyPrefix::table_span(part.child.storage_id()));
        }
    }
    let kept = write_children(context, (actions, action, rules), &batch).await?;
    let queued = context.env.events.len();
    for (cascade, is_kept) in batch.iter().zip(kept).filter(|(cascade, _)| !cascade.children().is_empty()) {
        let key = &cascade.key;
        // A key that has only changed its form still has its parent.
        let is_gone = key.new.as_ref() != Some(&key.old);
        // The default may be the very key that is gone, and rounding or a trigger may leave a child with it.
        if is_gone && (is_kept || key.rule(link) == ForeignKeyRule::SetDefault) {
            child_table_links(actions, link)
                .into_iter()
                .try_for_each(|part| queue_key_check(context.env, 0, part, key.old.clone()))?;
        }
    }
    context.env.events.sort_batch_events(queued, &context.env.facts.deferred);
    match &rules.triggers {
        Some(triggers) => trigger::end_events(context, triggers, events).await,
        None => Ok(()),
    }
}

/// Locks, reads and changes the children. Returns for each cascade whether a child has kept its key.
async fn write_children(
    context: &mut Context<'_>,
    (actions, action, rules): (&Arc<[ForeignKeyAction]>, &ForeignKeyAction, &WriteRules),
    batch: &[Cascade],
) -> Result<Vec<bool>> {
    let link = &action.link;
    let modes = Vec::from_iter(batch.iter().map(|cascade| lock_mode(link, &cascade.key)));
    // Children may take over each other's unique keys, and a trigger that changes a later child must be noticed.
    let moves_keys = batch.iter().zip(&modes).any(|(it, mode)| it.key.new.is_some() && *mode == LockMode::Update);
    let is_one_batch = moves_keys || rules.has_triggers_before();
    let lost = Vec::from_iter(batch.iter().map(|cascade| comparable_parent_key(context.env, link, &cascade.key.old)));
    let mut children = Vec::new();
    for (family, cascade) in batch.iter().enumerate() {
        children.extend(cascade.children().iter().map(|child| (family, child)));
    }
    context.txn.expect_row_changes(children.len());
    let layout = Arc::new(TableLayout::new(link.child.clone()));
    let mut writer = TableWriter::new(layout.clone(), rules).with_foreign_key_actions(actions);
    let only_deletes = batch.iter().all(|cascade| cascade.key.event(link) == Events::DELETE);
    let is_referenced = |part: &ForeignKeyLink| actions.iter().any(|it| it.link.parent.id == part.child.id);
    let is_parent = is_referenced(link) || child_table_links(actions, link).into_iter().any(is_referenced);
    if only_deletes && !rules.has_triggers() && rules.routing.is_none() && rules.policies.is_empty() {
        if !is_parent
            && !context.txn.should_lock_before_write()
            && let Some(decoder) = UnreadChildDecoder::of(link, &layout)
        {
            delete_unread_children(context, &mut writer, &decoder, batch, &children).await?;
            return Ok(vec![false; batch.len()]);
        }
        // Neighbours are cheaper to read and to lock. Further cascades and subscribers would notice the order.
        if children.len() > CHILD_LOCK_BATCH_ROWS && !is_parent && !record::is_recorded(context, &layout) {
            #[expect(clippy::disallowed_methods, reason = "a hot sort")]
            children.sort_unstable_by_key(|&(_, child)| child.row_key.as_slice());
        }
    }
    let carried = carried_columns(link, rules, batch);
    let mut tables =
        ChildTables { whole: link, carried, parts: child_table_links(actions, link), layouts: BTreeMap::new() };
    let loaded = tables.columns_to_load();
    let (mut changes, mut families, mut memory) = (Vec::new(), Vec::new(), context.new_memory_charge("a cascade"));
    let (mut kept, mut rest) = (vec![false; batch.len()], children.as_slice());
    while let Some(mode) = rest.first().map(|(family, _)| modes[*family]) {
        let alike = rest.iter().take(CHILD_LOCK_BATCH_ROWS).take_while(|(family, _)| modes[*family] == mode);
        let keys = Vec::from_iter(alike.map(|(_, child)| child.row_key.clone()));
        let lock = (is_parent || context.txn.should_lock_before_write()).then_some((mode, LockWait::Wait));
        let values = context.txn.with_large_values_of(&loaded).get_many_partial(&keys, lock, &None).await?;
        let read;
        (read, rest) = rest.split_at(values.len());
        for (&(family, child), value) in read.iter().zip(values) {
            interrupt::spend_and_yield(8).await?;
            let Some(row) = tables.row_of(child, lost[family].as_deref(), value.as_deref())? else { continue };
            if is_one_batch {
                memory.charge(&row, LIST_ROW_OVERHEAD)?;
            }
            changes.push(cascaded_change(context, action, &batch[family].key, row).await?);
            families.push(family);
        }
        if rest.is_empty() || !is_one_batch {
            writer.apply(context, &mut changes).await?;
            for (family, change) in families.drain(..).zip(changes.drain(..)) {
                kept[family] |= change.leaves_unchanged(&link.child_columns);
            }
        }
    }
    Ok(kept)
}

/// Deletes children, each given with the position of its cascade in `batch`, by their keys alone.
async fn delete_unread_children(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    decoder: &UnreadChildDecoder<'_>,
    batch: &[Cascade],
    children: &[(usize, &ChildRow)],
) -> Result<()> {
    let keys = || children.iter().map(|(_, child)| child.row_key.as_slice());
    let (Some(least), Some(greatest)) = (keys().min(), keys().max()) else { return Ok(()) };
    // A change of any column of a child is a conflict, as if the child had been read.
    context.txn.require_no_newer_versions(Span::new(least, Span::point(greatest).end));
    for part in children.chunks(CHILD_LOCK_BATCH_ROWS) {
        interrupt::spend_and_yield(8 * part.len()).await?;
        let rows =
            part.iter().map(|(family, child)| decoder.decode(context.env, &child.row_key, &batch[*family].key.old));
        let mut changes = rows.map(|row| row.map(RowChange::Delete)).collect::<Result<Vec<_>>>()?;
        writer.apply(context, &mut changes).await?;
    }
    Ok(())
}

/// The columns of the children that these cascades only carry.
fn carried_columns<'r>(link: &ForeignKeyLink, rules: &'r WriteRules, batch: &[Cascade]) -> CarriedColumns<'r> {
    let has = |event| batch.iter().any(|cascade| cascade.key.event(link) == event);
    let read = BTreeSet::from_iter(link.child_columns.iter().copied());
    let set = if has(Events::UPDATE) { read.clone() } else { BTreeSet::new() };
    CarriedColumns::of(rules, ColumnUsage { read, set, deletes: has(Events::DELETE) }).unwrap_or_default()
}

/// The tables that store the children of an action.
struct ChildTables<'a> {
    whole: &'a ForeignKeyLink,
    carried: CarriedColumns<'a>,
    parts: Vec<&'a ForeignKeyLink>,
    /// For each part that was met, its layout and the positions of its columns in the whole table.
    layouts: BTreeMap<usize, (TableLayout, Vec<Option<usize>>)>,
}

impl ChildTables<'_> {
    /// The columns whose large values are needed in any of the tables.
    fn columns_to_load(&self) -> UsedColumns {
        let needed = self.parts.iter().flat_map(|link| &link.child.columns).filter(|it| !self.carried.is_carried(it));
        (!self.carried.is_empty()).then(|| BTreeSet::from_iter(needed.map(|it| it.id.0)).into_iter().collect())
    }

    /// A child in the columns of the table that has the foreign key; `None` if it no longer refers to the `lost` key.
    fn row_of(&mut self, child: &ChildRow, lost: Option<&[Value]>, stored: Option<&[u8]>) -> Result<Option<Row>> {
        let (Some(lost), Some(stored)) = (lost, stored) else { return Ok(None) };
        let (whole, link) = (&self.whole.child, self.parts[child.part]);
        let describe = || {
            (
                TableLayout::new(link.child.clone()).with_large_values_of(|_, it| !self.carried.is_carried(it)),
                link.child.column_positions_in(whole),
            )
        };
        let (layout, places) = self.layouts.entry(child.part).or_insert_with(describe);
        let row = layout.decode(stored)?;
        if !refers_to(link, &row, lost) {
            return Ok(None);
        }
        Ok(Some(if link.child.id == whole.id { row } else { partition::to_ancestor_row(whole, places, row) }))
    }
}

/// Whether any code of the child runs when its rows follow their parents.
fn evaluates_expressions(action: &ForeignKeyAction, rules: &WriteRules) -> bool {
    let computed = rules.generated.len() + rules.indexes.len() + action.defaults.len();
    let checked = rules.checks.len() + rules.above.len() + action.domains.len();
    rules.triggers.is_some() || rules.routing.is_some() || computed + checked > 0
}

/// The lock that a statement would take for the same change of a child.
fn lock_mode(link: &ForeignKeyLink, key: &RemovedParentKey) -> LockMode {
    let may_move = link.child.partitioning.is_some();
    let is_strong = key.event(link) == Events::DELETE || may_move || link.child.has_key_among(&link.child_columns);
    if is_strong { LockMode::Update } else { LockMode::NoKeyUpdate }
}

/// The change of one child.
async fn cascaded_change(
    context: &mut Context<'_>,
    action: &ForeignKeyAction,
    key: &RemovedParentKey,
    old: Row,
) -> Result<RowChange> {
    let (link, rule) = (&action.link, key.rule(&action.link));
    if rule == ForeignKeyRule::Cascade && key.new.is_none() {
        return Ok(RowChange::Delete(old));
    }
    let mut new = old.clone();
    for (at, place) in link.child_columns.iter().enumerate() {
        let (column, parent) = (&link.child.columns[*place], &link.parent.columns[link.parent_columns[at]]);
        new[*place] = match (rule, &key.new, action.defaults.get(at)) {
            _ if !link.key.action_sets_column(column.id, key.new.is_none()) => continue,
            (ForeignKeyRule::Cascade, Some(values), _) if parent.ty == column.ty => values[at].clone(),
            (ForeignKeyRule::Cascade, Some(values), _) if !values[at].is_null() => {
                cast(&values[at], &parent.ty, &column.ty, CastKind::Assignment, &context.env.types)?
            }
            (ForeignKeyRule::SetDefault, _, Some(default)) => context.value(default, &[]).await?,
            _ => Value::Null,
        };
    }
    for (place, check) in &action.domains {
        if new[*place] != old[*place] {
            context.value(check, &new).await?;
        }
    }
    Ok(RowChange::Update { old, new })
}

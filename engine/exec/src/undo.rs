//! UNDO TRANSACTION: writes the old values of one commit back, as an ordinary transaction. UNDROP TABLE is in `ddl/undrop/`.
//!
//! ```text
//!   pass 1   each row must be as the commit left it ─► inserted rows are deleted; updates are reversed, or their rows
//!            are deleted if a unique key changes
//!   pass 2   deleted rows, including those of pass 1, are reinserted
//!   end      foreign keys are checked
//! ```
//! This works however the rows exchanged unique keys. Neither cascades nor triggers fire: their effects are part of the
//! commit. Only the owner of a table may bypass its triggers, and its checks and indexes are evaluated as that role.

use crate::authority::RoleSource;
use crate::catalog::store::descriptor_key;
use crate::catalog::{ROW_EXCLUSIVE_LEVEL, ROW_SHARE_LEVEL};
use crate::change::RowChange;
use crate::cluster::key_text;
use crate::dml::{TableWriter, finish_statement};
use crate::eval::{Context, Env, as_owner};
use crate::history::timeline::{PrimaryIndexes, tables_with_history};
use crate::history::{
    CatalogTimeline, history_read_error, id_of, require_changes_feature, require_select_rights, table_and_ancestors,
};
use crate::layout::TableLayout;
use crate::memory::MemoryCharge;
use crate::notice::Notice;
use bytes::Bytes;
use quorate_planner::binder::{UndoRules, bind_undo_rules};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::table::trigger::{Events, InheritedTrigger, Trigger};
use quorate_planner::catalog::{CatalogView, RoleId, Table, TableId};
use quorate_planner::plan::Expr;
use quorate_planner::plan::needs::{fail_must_be_owner, fail_object_denied};
use quorate_storage::Span;
use quorate_txn::history::{ChangeInterval, ChangeScan, KeyChange};
use quorate_txn::{Error as TxnError, Isolation, LockMode, LockWait, ObjectLockGate, RetryReason, TxnId};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::{have_equal_columns, to_inline_row};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Rows that are looked up and written at a time.
const BATCH_ROWS: usize = 2_048;
/// Rows after which a serializable undo relies on the validation at its commit instead of locks.
const MAX_LOCKED_ROWS: u64 = 4_096;
/// Changed rows that an error names.
const MAX_ROWS_NAMED_IN_ERROR: usize = 5;

/// One run of the statement.
struct UndoRun {
    id: TxnId,
    skip_changed: bool,
    timeline: CatalogTimeline,
    targets: BTreeMap<u32, Arc<UndoTarget>>,
    /// The keys of the rows that have changed since.
    skipped: BTreeSet<Bytes>,
    memory: MemoryCharge,
    undone: u64,
    /// Whether pass 2 has work.
    inserts: bool,
    /// For each table, or tree of partitions, in which an update can give a row another key.
    moves: BTreeMap<TableId, ChangeKinds>,
}

/// The kinds of changes that the commit made to a table. A key change is stored as a delete and an insert, and a shift
/// of keys also as updates in between. Nothing records which belong together, and undoing one without the others would
/// duplicate or lose the row.
#[derive(Default)]
struct ChangeKinds {
    inserts: bool,
    deletes: bool,
    has_skipped: bool,
}

/// A table that is written.
struct UndoTarget {
    layout: Arc<TableLayout>,
    rules: UndoRules,
    rights: Rights,
    /// The kinds of writes that would fire a trigger which the role may not bypass.
    watched: Rights,
    owner: Option<RoleId>,
    /// The positions of the columns that unique indexes depend on.
    unique: Vec<usize>,
    /// The table itself or the root of its partition tree, unless its rows never change their keys.
    root: Option<TableId>,
}

/// Undoes the transaction with this ID, or the session's last one. Returns the number of rows.
pub async fn undo(context: &mut Context<'_>, id: Option<&Expr>, skip_changed: bool) -> Result<u64> {
    require_changes_feature(context.client, "UNDO TRANSACTION")?;
    let id = commit_id(context, id).await?;
    let before = TxnId(id.0.saturating_sub(1));
    let timeline = CatalogTimeline::read(context, before, id).await?;
    let _beginning = context.client.begin_as_of(before).await?;
    if timeline.changes_permanent_objects() {
        let hint = format!(
            "UNDROP TABLE brings a dropped table back, and RESTORE TABLE name AS OF SYSTEM TIME {before} its earlier rows."
        );
        return Err(Error::unsupported(format!("transaction {id} changed the catalog and cannot be undone"), hint));
    }
    let tables = tables_with_history(&timeline.known, context.env.facts.database_id).map(|table| table.id.0).collect();
    let primaries = timeline.primary_indexes(&tables);
    let interval = ChangeInterval { spans: primaries.spans(), after: before, upto: id, old_values: true };
    let ((targets, skipped, moves), memory) = (Default::default(), context.new_memory_charge("UNDO TRANSACTION"));
    let mut undo = UndoRun { id, skip_changed, timeline, targets, skipped, memory, undone: 0, inserts: false, moves };
    undo.run_pass(context, &primaries, &interval, false).await?;
    if let Some((table, _)) = undo.moves.iter().find(|(_, moves)| moves.inserts && moves.deletes && moves.has_skipped) {
        return Err(partial_undo_error(id, undo.timeline.known.table(*table).map_or("", |table| &table.name)));
    }
    if undo.inserts {
        undo.run_pass(context, &primaries, &interval, true).await?;
    }
    if undo.targets.is_empty() {
        let message = format!("transaction {id} changed no rows in database \"{}\"", context.env.facts.database);
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
            .with_hint("SELECT * FROM quorate.changes() shows the commits that can be undone."));
    }
    finish_statement(context).await?;
    match undo.skipped.len() {
        0 => {}
        1 => context.env.notice(Notice::new("1 row was changed since, and stays as it is")),
        count => context.env.notice(Notice::new(format!("{count} rows were changed since, and stay as they are"))),
    }
    Ok(undo.undone)
}

async fn commit_id(context: &mut Context<'_>, given: Option<&Expr>) -> Result<TxnId> {
    let Some(given) = given else {
        return context.env.facts.state.last_commit().ok_or_else(|| {
            Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "this session has not committed any change")
                .with_hint("Find the commit in quorate.changes(), and give its ID: UNDO TRANSACTION id.")
        });
    };
    let value = context.evaluate(std::slice::from_ref(given), &[]).await?.pop().unwrap_or_default();
    id_of(&value)?
        .ok_or_else(|| Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "the ID of the transaction to undo is NULL"))
}

impl UndoRun {
    async fn run_pass(
        &mut self,
        context: &mut Context<'_>,
        primaries: &PrimaryIndexes,
        interval: &ChangeInterval,
        inserts: bool,
    ) -> Result<()> {
        let table_of = |change: &KeyChange| primaries.table_and_index_of(&change.key).map_or(0, |(table, _)| table);
        let mut scan = ChangeScan::new(interval.clone());
        while let Some(mut page) = scan.next(context.client).await.map_err(history_read_error)? {
            page.retain(|change| change.old.is_some() || change.value.is_some());
            let mut rest = page.as_slice();
            while let Some(table) = rest.first().map(table_of) {
                let count = rest.iter().take(BATCH_ROWS).take_while(|change| table_of(change) == table).count();
                let (batch, target) = (&rest[..count], self.target(context, table).await?);
                let mut changes = if inserts {
                    self.second_pass_changes(&target, batch)?
                } else {
                    self.first_pass_changes(context, &target, batch).await?
                };
                let context = &mut *as_owner(context, target.owner, RoleSource::Restricted)?;
                for row in changes.iter().filter_map(RowChange::after) {
                    for check in &target.rules.domains {
                        context.value(check, row).await?;
                    }
                }
                TableWriter::new(target.layout.clone(), &target.rules.rules).apply(context, &mut changes).await?;
                rest = &rest[count..];
            }
        }
        Ok(())
    }

    /// The writes of pass 1.
    async fn first_pass_changes(
        &mut self,
        context: &mut Context<'_>,
        target: &UndoTarget,
        batch: &[KeyChange],
    ) -> Result<Vec<RowChange>> {
        if !batch.iter().all(|change| target.rights.has(right_for(change))) {
            return fail_object_denied(&context.env.facts.catalog, ObjectClass::Table, target.layout.table.id.0);
        }
        if batch.iter().any(|change| target.watched.has(right_for(change))) {
            let denied = fail_must_be_owner(&context.env.facts.catalog, ObjectClass::Table, target.layout.table.id.0);
            return denied.map_err(|error| error.with_detail("An undo does not fire the triggers of the table."));
        }
        let locks = self.undone < MAX_LOCKED_ROWS || context.txn.isolation() != Isolation::Serializable;
        let lock = locks.then_some((LockMode::Update, LockWait::Wait));
        let keys = Vec::from_iter(batch.iter().map(|change| change.key.to_vec()));
        let mut part = Vec::new().into_iter();
        let (mut changes, mut changed) = (Vec::new(), Vec::new());
        for (at, change) in batch.iter().enumerate() {
            if part.len() == 0 {
                part = context.txn.get_many_partial(&keys[at..], lock, &None).await?.into_iter();
            }
            let present = part.next().flatten();
            let is_changed = !is_same_row(&target.layout, present.as_deref(), change.value.as_deref())?;
            if let Some(moves) = target.root.map(|root| self.moves.entry(root).or_default()) {
                moves.inserts |= change.old.is_none();
                moves.deletes |= change.value.is_none();
                moves.has_skipped |= is_changed;
            }
            if is_changed {
                changed.push(change.key.clone());
                continue;
            }
            self.undone += 1;
            let (first, second) = target.inverse_changes(change)?;
            self.inserts |= second.is_some();
            changes.extend(first);
        }
        if !changed.is_empty() && !self.skip_changed {
            return Err(changed_since_error(context, self.id, &changed).await?);
        }
        self.memory.grow(changed.iter().map(|key| 2 * size_of::<Bytes>() + key.len()).sum())?;
        self.skipped.extend(changed);
        Ok(changes)
    }

    /// The writes of pass 2.
    fn second_pass_changes(&self, target: &UndoTarget, batch: &[KeyChange]) -> Result<Vec<RowChange>> {
        let undone = batch.iter().filter(|change| !self.skipped.contains(&change.key));
        undone.filter_map(|change| target.inverse_changes(change).map(|(_, second)| second).transpose()).collect()
    }

    async fn target(&mut self, context: &mut Context<'_>, id: u32) -> Result<Arc<UndoTarget>> {
        let vacant = match self.targets.entry(id) {
            Entry::Occupied(known) => return Ok(known.get().clone()),
            Entry::Vacant(vacant) => vacant,
        };
        let facts = context.env.facts.clone();
        let (known, lost) = (&self.timeline.known, || Error::internal("a changed row belongs to no table"));
        let (then, last) =
            (self.timeline.table(id).ok_or_else(lost)?.table, known.table(TableId(id)).ok_or_else(lost)?);
        let rights = require_select_rights(known, &facts.actor, last)?;
        let table = match facts.catalog.table(TableId(id)) {
            Some(table) if table.primary.id == then.primary.id => table.clone(),
            now => return Err(table_replaced_error(self.id, &then, now.is_some())),
        };
        let rules = bind_undo_rules(&facts.catalog, &table)?;
        let (watched, owner) =
            (writes_firing_others_triggers(context.env, known, last), facts.catalog.owner(ObjectClass::Table, id));
        let root =
            self.timeline.table_and_ancestors(id).last().filter(|root| root.id != then.id || then.has_primary_key());
        let root = root.map(|root| root.id);
        let (unique, layout) = (unique_column_positions(&table), Arc::new(TableLayout::new(table)));
        let target = UndoTarget { layout, rules, rights, watched, owner, unique, root };
        target.register_table_use(context).await?;
        Ok(vacant.insert(Arc::new(target)).clone())
    }
}

impl UndoTarget {
    /// Does what the session does for the tables of a planned statement: relies on them, and passes their gates.
    async fn register_table_use(&self, context: &mut Context<'_>) -> Result<()> {
        let (table, rules) = (&self.layout.table, &self.rules.rules);
        let parents = rules.foreign_keys.iter().map(|link| link.parent.id.0);
        let children = rules.referenced_by.iter().map(|action| action.link.child.id.0);
        let mut levels: BTreeMap<u32, u8> = parents.chain(children).map(|id| (id, ROW_SHARE_LEVEL)).collect();
        levels.extend(
            table_and_ancestors(&context.env.facts.catalog, table).map(|table| (table.id.0, ROW_EXCLUSIVE_LEVEL)),
        );
        let relied: Arc<[Span]> = levels.keys().map(|id| Span::point(&descriptor_key(*id))).collect();
        let gates: Vec<ObjectLockGate> =
            levels.into_iter().map(|(object, level)| ObjectLockGate { object, level }).collect();
        if table.closed {
            return Err(TxnError::Retry(RetryReason::CatalogChanged).into());
        }
        context.txn.depend_on_catalog_spans(&relied);
        if context.txn.pass_gates(&gates, LockWait::Wait).await? {
            Err(TxnError::RestartStatement.into())
        } else {
            Ok(())
        }
    }

    /// The writes that reverse a change, in pass 1 and in pass 2.
    fn inverse_changes(&self, change: &KeyChange) -> Result<(Option<RowChange>, Option<RowChange>)> {
        let decode = |value: &Option<Bytes>| value.as_deref().map(|value| self.layout.decode(value)).transpose();
        Ok(match (decode(&change.value)?, decode(&change.old)?) {
            (Some(old), Some(new)) if self.unique.iter().all(|place| old[*place] == new[*place]) => {
                (Some(RowChange::Update { old, new }), None)
            }
            (present, earlier) => (present.map(RowChange::Delete), earlier.map(RowChange::Insert)),
        })
    }
}

/// The writes to a table that would fire a trigger, of it or of a table above it, which the current role does not own.
fn writes_firing_others_triggers(env: &Env, catalog: &CatalogView, table: &Table) -> Rights {
    let is_foreign = |owner: &Table| !env.facts.actor.owns(catalog, ObjectClass::Table, owner.id.0);
    let inherited = catalog.inherited_triggers(table);
    let firing = |trigger: &Trigger| {
        inherited.iter().find(|it| it.trigger.id == trigger.id).map_or(trigger.firing, InheritedTrigger::firing)
    };
    let triggers = table_and_ancestors(catalog, table).filter(|it| is_foreign(it)).flat_map(|it| &it.triggers);
    let triggers = triggers.filter(|it| firing(it).is_enabled(env.settings.derived().is_replica));
    let events = Events(triggers.fold(0, |events, trigger| events | trigger.events.0));
    let writes = [(Events::INSERT, Rights::INSERT), (Events::UPDATE, Rights::UPDATE), (Events::DELETE, Rights::DELETE)];
    writes
        .into_iter()
        .filter(|(event, _)| events.intersects(*event))
        .map(|(_, right)| right)
        .fold(Rights::NONE, Rights::union_with)
}

/// Compares rows without their references and stamps: the undo of a later transaction brings equal values back under new ones.
fn is_same_row(layout: &TableLayout, one: Option<&[u8]>, other: Option<&[u8]>) -> Result<bool> {
    let (Some(one), Some(other)) = (one, other) else { return Ok(one.is_none() && other.is_none()) };
    let (one, other) = (to_inline_row(one, &|_| true)?, to_inline_row(other, &|_| true)?);
    let Some(stamp) = layout.stamp else { return Ok(one == other) };
    let columns = layout.all_columns.iter().filter(|(_, place, _)| *place != stamp);
    have_equal_columns(&one, &other, &Vec::from_iter(columns.map(|(id, ..)| *id)))
}

fn unique_column_positions(table: &Table) -> Vec<usize> {
    let unique = table.indexes.iter().filter(|index| index.is_unique_or_exclusion());
    unique.flat_map(|index| index.used_columns()).filter_map(|column| table.column_position(column)).collect()
}

fn right_for(change: &KeyChange) -> Rights {
    match (&change.old, &change.value) {
        (Some(_), Some(_)) => Rights::UPDATE,
        (Some(_), None) => Rights::INSERT,
        (None, _) => Rights::DELETE,
    }
}

fn partial_undo_error(id: TxnId, table: &str) -> Error {
    let message = format!("cannot undo transaction {id} in part because it may have changed keys of table \"{table}\"");
    let before = id.0.saturating_sub(1);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(
            "It took rows out and put rows in. Skipping one of them could leave a row under both keys, or under none.",
        )
        .with_hint(format!("Undo the later transactions first, or read the earlier rows AS OF SYSTEM TIME {before}."))
}

fn table_replaced_error(id: TxnId, table: &Table, exists: bool) -> Error {
    let (what, hint) = if exists {
        ("truncated or rewritten", "RESTORE TABLE name AS OF SYSTEM TIME id brings its earlier rows back.")
    } else {
        ("dropped", "UNDROP TABLE brings it back.")
    };
    let message = format!("cannot undo transaction {id} because table \"{}\" was {what} since", table.name);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(hint)
}

/// The error for rows that are no longer as the transaction left them; it names the last writer of some.
async fn changed_since_error(context: &mut Context<'_>, id: TxnId, keys: &[Bytes]) -> Result<Error> {
    let mut lines = Vec::new();
    for key in keys.iter().take(MAX_ROWS_NAMED_IN_ERROR) {
        let interval =
            ChangeInterval { spans: vec![Span::point(key)], after: id, upto: context.txn.read_id(), old_values: false };
        let page =
            ChangeScan::new(interval).next(context.client).await.map_err(history_read_error)?.unwrap_or_default();
        let writer = page.first().map_or("this transaction".to_owned(), |last| format!("transaction {}", last.id));
        lines.push(format!("Row {} was changed by {writer}.", key_text(&context.env.facts.catalog, key)));
    }
    lines.extend((keys.len() > MAX_ROWS_NAMED_IN_ERROR).then(|| "There are more such rows.".to_owned()));
    let message = format!("cannot undo transaction {id} because its rows were changed since");
    Ok(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(lines.join("\n"))
        .with_hint("Undo the later transactions first, or add SKIP CHANGED to leave these rows as they are."))
}

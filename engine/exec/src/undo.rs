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

use crate::authority::Authority;
use crate::catalog::store::descriptor_key;
use crate::catalog::{GATE_OF_ROW_LOCKS, GATE_OF_WRITES};
use crate::change::RowChange;
use crate::cluster::key_text;
use crate::dml::{TableWriter, finish_statement};
use crate::eval::{Context, Env, as_owner};
use crate::history::timeline::{PrimaryIndexes, lasting_tables};
use crate::history::{CatalogTimeline, id_of, lineage, need_changes, needed_rights, of_history};
use crate::layout::TableLayout;
use crate::memory::MemoryCharge;
use crate::notice::Notice;
use bytes::Bytes;
use quorate_planner::binder::{UndoRules, bind_undo_rules};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::table::trigger::{Events, InheritedTrigger, Trigger};
use quorate_planner::catalog::{CatalogView, RoleId, Table, TableId};
use quorate_planner::plan::Expr;
use quorate_planner::plan::needs::{denied_object, denied_owner};
use quorate_storage::Span;
use quorate_txn::history::{ChangeInterval, ChangeScan, KeyChange};
use quorate_txn::{Error as TxnError, Gate, Isolation, LockMode, LockWait, RetryReason, TxnId};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::{plain_row, same_columns};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Rows that are looked up and written at a time.
const BATCH_ROWS: usize = 2_048;
/// Rows after which a serializable undo relies on the validation at its commit instead of locks.
const MAX_LOCKS: u64 = 4_096;
/// Changed rows that an error names.
const MAX_NAMED: usize = 5;

/// One run of the statement.
struct Undo {
    id: TxnId,
    skip_changed: bool,
    timeline: CatalogTimeline,
    targets: BTreeMap<u32, Arc<Target>>,
    /// The keys of the rows that have changed since.
    skipped: BTreeSet<Bytes>,
    memory: MemoryCharge,
    undone: u64,
    /// Whether pass 2 has work.
    inserts: bool,
    /// For each table, or tree of partitions, in which an update can give a row another key.
    moves: BTreeMap<TableId, Moves>,
}

/// The kinds of changes that the commit made to a table. A key change is stored as a delete and an insert, and a shift
/// of keys also as updates in between. Nothing records which belong together, and undoing one without the others would
/// duplicate or lose the row.
#[derive(Default)]
struct Moves {
    inserts: bool,
    deletes: bool,
    has_skipped: bool,
}

/// A table that is written.
struct Target {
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
    need_changes(context.client, "UNDO TRANSACTION")?;
    let id = commit_id(context, id).await?;
    let before = TxnId(id.0.saturating_sub(1));
    let timeline = CatalogTimeline::read(context, before, id).await?;
    let _beginning = context.client.begin_as_of(before).await?;
    if timeline.next_commit().is_some() {
        let hint = format!(
            "UNDROP TABLE brings a dropped table back, and RESTORE TABLE name AS OF SYSTEM TIME {before} its earlier rows."
        );
        return Err(Error::unsupported(format!("transaction {id} changed the catalog and cannot be undone"), hint));
    }
    let tables = lasting_tables(&timeline.known, context.env.facts.database_id).map(|table| table.id.0).collect();
    let primaries = timeline.primaries(&tables);
    let interval = ChangeInterval { spans: primaries.spans(), after: before, upto: id, old_values: true };
    let ((targets, skipped, moves), memory) = (Default::default(), context.reserve("UNDO TRANSACTION"));
    let mut undo = Undo { id, skip_changed, timeline, targets, skipped, memory, undone: 0, inserts: false, moves };
    undo.pass(context, &primaries, &interval, false).await?;
    if let Some((table, _)) = undo.moves.iter().find(|(_, moves)| moves.inserts && moves.deletes && moves.has_skipped) {
        return Err(torn(id, undo.timeline.known.table(*table).map_or("", |table| &table.name)));
    }
    if undo.inserts {
        undo.pass(context, &primaries, &interval, true).await?;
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

impl Undo {
    async fn pass(
        &mut self,
        context: &mut Context<'_>,
        primaries: &PrimaryIndexes,
        interval: &ChangeInterval,
        inserts: bool,
    ) -> Result<()> {
        let table_of = |change: &KeyChange| primaries.of_key(&change.key).map_or(0, |(table, _)| table);
        let mut scan = ChangeScan::new(interval.clone());
        while let Some(mut page) = scan.next(context.client).await.map_err(of_history)? {
            page.retain(|change| change.old.is_some() || change.value.is_some());
            let mut rest = page.as_slice();
            while let Some(table) = rest.first().map(table_of) {
                let count = rest.iter().take(BATCH_ROWS).take_while(|change| table_of(change) == table).count();
                let (batch, target) = (&rest[..count], self.target(context, table).await?);
                let mut changes = if inserts {
                    self.bring_back(&target, batch)?
                } else {
                    self.take_back(context, &target, batch).await?
                };
                let context = &mut *as_owner(context, target.owner, Authority::Restricted)?;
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
    async fn take_back(
        &mut self,
        context: &mut Context<'_>,
        target: &Target,
        batch: &[KeyChange],
    ) -> Result<Vec<RowChange>> {
        if !batch.iter().all(|change| target.rights.has(right_for(change))) {
            return denied_object(&context.env.facts.catalog, ObjectClass::Table, target.layout.table.id.0);
        }
        if batch.iter().any(|change| target.watched.has(right_for(change))) {
            let denied = denied_owner(&context.env.facts.catalog, ObjectClass::Table, target.layout.table.id.0);
            return denied.map_err(|error| error.with_detail("An undo does not fire the triggers of the table."));
        }
        let locks = self.undone < MAX_LOCKS || context.txn.isolation() != Isolation::Serializable;
        let lock = locks.then_some((LockMode::Update, LockWait::Wait));
        let keys = Vec::from_iter(batch.iter().map(|change| change.key.to_vec()));
        let mut part = Vec::new().into_iter();
        let (mut changes, mut changed) = (Vec::new(), Vec::new());
        for (at, change) in batch.iter().enumerate() {
            if part.len() == 0 {
                part = context.txn.get_part(&keys[at..], lock, &None).await?.into_iter();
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
            let (first, second) = target.reverse(change)?;
            self.inserts |= second.is_some();
            changes.extend(first);
        }
        if !changed.is_empty() && !self.skip_changed {
            return Err(changed_since(context, self.id, &changed).await?);
        }
        self.memory.grow(changed.iter().map(|key| 2 * size_of::<Bytes>() + key.len()).sum())?;
        self.skipped.extend(changed);
        Ok(changes)
    }

    /// The writes of pass 2.
    fn bring_back(&self, target: &Target, batch: &[KeyChange]) -> Result<Vec<RowChange>> {
        let undone = batch.iter().filter(|change| !self.skipped.contains(&change.key));
        undone.filter_map(|change| target.reverse(change).map(|(_, second)| second).transpose()).collect()
    }

    async fn target(&mut self, context: &mut Context<'_>, id: u32) -> Result<Arc<Target>> {
        let vacant = match self.targets.entry(id) {
            Entry::Occupied(known) => return Ok(known.get().clone()),
            Entry::Vacant(vacant) => vacant,
        };
        let facts = context.env.facts.clone();
        let (known, lost) = (&self.timeline.known, || Error::internal("a changed row belongs to no table"));
        let (then, last) =
            (self.timeline.table(id).ok_or_else(lost)?.table, known.table(TableId(id)).ok_or_else(lost)?);
        let rights = needed_rights(known, &facts.actor, last)?;
        let table = match facts.catalog.table(TableId(id)) {
            Some(table) if table.primary.id == then.primary.id => table.clone(),
            now => return Err(replaced(self.id, &then, now.is_some())),
        };
        let rules = bind_undo_rules(&facts.catalog, &table)?;
        let (watched, owner) = (watched_writes(context.env, known, last), facts.catalog.owner(ObjectClass::Table, id));
        let root = self.timeline.lineage(id).last().filter(|root| root.id != then.id || then.has_primary_key());
        let root = root.map(|root| root.id);
        let (unique, layout) = (unique_places(&table), Arc::new(TableLayout::new(table)));
        let target = Target { layout, rules, rights, watched, owner, unique, root };
        target.enter(context).await?;
        Ok(vacant.insert(Arc::new(target)).clone())
    }
}

impl Target {
    /// Does what the session does for the tables of a planned statement: relies on them, and passes their gates.
    async fn enter(&self, context: &mut Context<'_>) -> Result<()> {
        let (table, rules) = (&self.layout.table, &self.rules.rules);
        let parents = rules.foreign_keys.iter().map(|link| link.parent.id.0);
        let children = rules.referenced_by.iter().map(|action| action.link.child.id.0);
        let mut levels: BTreeMap<u32, u8> = parents.chain(children).map(|id| (id, GATE_OF_ROW_LOCKS)).collect();
        levels.extend(lineage(&context.env.facts.catalog, table).map(|table| (table.id.0, GATE_OF_WRITES)));
        let relied: Arc<[Span]> = levels.keys().map(|id| Span::point(&descriptor_key(*id))).collect();
        let gates: Vec<Gate> = levels.into_iter().map(|(object, level)| Gate { object, level }).collect();
        if table.closed {
            return Err(TxnError::Retry(RetryReason::CatalogChanged).into());
        }
        context.txn.rely_on(&relied);
        if context.txn.pass(&gates, LockWait::Wait).await? { Err(TxnError::RestartStatement.into()) } else { Ok(()) }
    }

    /// The writes that reverse a change, in pass 1 and in pass 2.
    fn reverse(&self, change: &KeyChange) -> Result<(Option<RowChange>, Option<RowChange>)> {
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
fn watched_writes(env: &Env, catalog: &CatalogView, table: &Table) -> Rights {
    let is_foreign = |owner: &Table| !env.facts.actor.owns(catalog, ObjectClass::Table, owner.id.0);
    let inherited = catalog.inherited_triggers(table);
    let firing = |trigger: &Trigger| {
        inherited.iter().find(|it| it.trigger.id == trigger.id).map_or(trigger.firing, InheritedTrigger::firing)
    };
    let triggers = lineage(catalog, table).filter(|it| is_foreign(it)).flat_map(|it| &it.triggers);
    let triggers = triggers.filter(|it| firing(it).is_enabled(env.settings.derived().is_replica));
    let events = Events(triggers.fold(0, |events, trigger| events | trigger.events.0));
    let writes = [(Events::INSERT, Rights::INSERT), (Events::UPDATE, Rights::UPDATE), (Events::DELETE, Rights::DELETE)];
    writes.into_iter().filter(|(event, _)| events.has(*event)).map(|(_, right)| right).fold(Rights::NONE, Rights::and)
}

/// Compares rows without their references and stamps: the undo of a later transaction brings equal values back under new ones.
fn is_same_row(layout: &TableLayout, one: Option<&[u8]>, other: Option<&[u8]>) -> Result<bool> {
    let (Some(one), Some(other)) = (one, other) else { return Ok(one.is_none() && other.is_none()) };
    let (one, other) = (plain_row(one, &|_| true)?, plain_row(other, &|_| true)?);
    let Some(stamp) = layout.stamp else { return Ok(one == other) };
    let columns = layout.all_columns.iter().filter(|(_, place, _)| *place != stamp);
    same_columns(&one, &other, &Vec::from_iter(columns.map(|(id, ..)| *id)))
}

fn unique_places(table: &Table) -> Vec<usize> {
    let unique = table.indexes.iter().filter(|index| index.keeps_rows_out());
    unique.flat_map(|index| index.used_columns()).filter_map(|column| table.place(column)).collect()
}

fn right_for(change: &KeyChange) -> Rights {
    match (&change.old, &change.value) {
        (Some(_), Some(_)) => Rights::UPDATE,
        (Some(_), None) => Rights::INSERT,
        (None, _) => Rights::DELETE,
    }
}

fn torn(id: TxnId, table: &str) -> Error {
    let message = format!("cannot undo transaction {id} in part because it may have changed keys of table \"{table}\"");
    let before = id.0.saturating_sub(1);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(
            "It took rows out and put rows in. Skipping one of them could leave a row under both keys, or under none.",
        )
        .with_hint(format!("Undo the later transactions first, or read the earlier rows AS OF SYSTEM TIME {before}."))
}

fn replaced(id: TxnId, table: &Table, exists: bool) -> Error {
    let (what, hint) = if exists {
        ("truncated or rewritten", "RESTORE TABLE name AS OF SYSTEM TIME id brings its earlier rows back.")
    } else {
        ("dropped", "UNDROP TABLE brings it back.")
    };
    let message = format!("cannot undo transaction {id} because table \"{}\" was {what} since", table.name);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(hint)
}

/// The error for rows that are no longer as the transaction left them; it names the last writer of some.
async fn changed_since(context: &mut Context<'_>, id: TxnId, keys: &[Bytes]) -> Result<Error> {
    let mut lines = Vec::new();
    for key in keys.iter().take(MAX_NAMED) {
        let interval =
            ChangeInterval { spans: vec![Span::point(key)], after: id, upto: context.txn.read_id(), old_values: false };
        let page = ChangeScan::new(interval).next(context.client).await.map_err(of_history)?.unwrap_or_default();
        let writer = page.first().map_or("this transaction".to_owned(), |last| format!("transaction {}", last.id));
        lines.push(format!("Row {} was changed by {writer}.", key_text(&context.env.facts.catalog, key)));
    }
    lines.extend((keys.len() > MAX_NAMED).then(|| "There are more such rows.".to_owned()));
    let message = format!("cannot undo transaction {id} because its rows were changed since");
    Ok(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(lines.join("\n"))
        .with_hint("Undo the later transactions first, or add SKIP CHANGED to leave these rows as they are."))
}

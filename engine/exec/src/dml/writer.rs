//! `TableWriter`: the one way in which statements and foreign keys change the rows of a table.
//!
//! ```text
//!   new rows     row id ─► generated columns ─► types, NOT NULL, CHECK ─► values of index expressions
//!   all rows     old entries go ─► unique keys must be free ─► rows and new entries ─► events
//! ```
//! A batch is written one index after the other. Its unique keys are checked when all its old ones are gone, so rows of one
//! batch may exchange keys.

use super::super::keys::UniqueKey;
use super::super::run::Context;
use super::layout::{Pair, TableLayout, spare_pair};
use super::unique::{MANY, are_free, read_key, read_keys, waits};
use super::{Row, cascade, deferrable_key, foreign_key, violation};
use quorate_net::runtime::boxed;
use quorate_planner::plan::{ForeignKeyAction, WriteRules};
use quorate_txn::{Transaction, WriteBatch};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt, row};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Size at which a batch of writes is handed to the transaction.
pub(super) const BATCH_BYTES: usize = 1 << 20;

/// A change of one row. Rows have one value for each column of the table; old ones are locked.
#[derive(Debug)]
pub enum Change {
    Insert(Row),
    Update { old: Row, new: Row },
    Delete(Row),
}

impl Change {
    /// The row as it was.
    pub fn before(&self) -> Option<&Row> {
        match self {
            Change::Insert(_) => None,
            Change::Update { old, .. } | Change::Delete(old) => Some(old),
        }
    }

    /// The row as it will be.
    pub fn after(&self) -> Option<&Row> {
        match self {
            Change::Insert(new) | Change::Update { new, .. } => Some(new),
            Change::Delete(_) => None,
        }
    }

    /// The row that RETURNING sees: the new one, or the one that is deleted.
    pub fn row(&self) -> &Row {
        let (Change::Insert(row) | Change::Update { new: row, .. } | Change::Delete(row)) = self;
        row
    }

    /// As [`Change::row`].
    pub fn into_row(self) -> Row {
        let (Change::Insert(row) | Change::Update { new: row, .. } | Change::Delete(row)) = self;
        row
    }

    /// Cuts the values off that indexes have computed.
    fn truncate(&mut self, width: usize) {
        match self {
            Change::Insert(row) | Change::Delete(row) => row.truncate(width),
            Change::Update { old, new } => [old, new].into_iter().for_each(|row| row.truncate(width)),
        }
    }

    /// Whether it leaves the values at these places as they are.
    pub(super) fn keeps(&self, places: &[usize]) -> bool {
        matches!(self, Change::Update { old, new } if places.iter().all(|place| old[*place] == new[*place]))
    }
}

/// A unique key that a change gives to its row.
#[derive(Clone, Copy)]
struct Claim {
    change: usize,
    /// `None` is the primary index.
    index: Option<usize>,
}

/// Writes changes of one table.
pub struct TableWriter<'r> {
    pub(super) layout: Arc<TableLayout>,
    pub(super) rules: &'r WriteRules,
    /// The actions of the whole statement, those of other tables among them.
    actions: &'r Arc<[ForeignKeyAction]>,
    /// The change of the last batch that is to blame for an error.
    pub(super) place: usize,
    /// The changes of the last batch that triggers have skipped, in order.
    pub(super) skipped: Vec<usize>,
    /// For a partition under ON CONFLICT: the rules of the table that the statement names, and the partition's place in it.
    pub(super) named: Option<(&'r WriteRules, &'r quorate_planner::plan::partition::Leaf)>,
}

impl<'r> TableWriter<'r> {
    /// A writer for the table that a statement names.
    pub fn new(layout: Arc<TableLayout>, rules: &'r WriteRules) -> TableWriter<'r> {
        TableWriter { layout, rules, actions: &rules.referenced_by, place: 0, skipped: Vec::new(), named: None }
    }

    /// A writer for rows that follow their parents.
    pub(super) fn following(
        layout: Arc<TableLayout>,
        rules: &'r WriteRules,
        actions: &'r Arc<[ForeignKeyAction]>,
    ) -> TableWriter<'r> {
        TableWriter { layout, rules, actions, place: 0, skipped: Vec::new(), named: None }
    }

    /// Checks and writes a batch in which no row occurs twice. Afterwards it holds the rows as they were written. The
    /// statement must end with [`finish_statement`](super::finish_statement).
    pub async fn apply(&mut self, context: &mut Context<'_>, changes: &mut [Change]) -> Result<()> {
        let rules = self.rules;
        match &rules.routing {
            Some(routing) => {
                self.skipped.clear();
                Box::pin(super::partition::apply(context, self, routing, changes)).await
            }
            None => self.apply_here(context, changes).await,
        }
    }

    /// The same for a table that stores rows itself.
    pub(super) async fn apply_here(&mut self, context: &mut Context<'_>, changes: &mut [Change]) -> Result<()> {
        if self.is_reentrant(context) {
            return boxed(|| self.apply_with_triggers(context, changes)).await;
        }
        self.apply_plainly(context, changes).await
    }

    /// The same once the BEFORE triggers have fired.
    pub(super) async fn apply_plainly(&mut self, context: &mut Context<'_>, changes: &mut [Change]) -> Result<()> {
        self.prepare(context, changes)?;
        self.write(context, changes).await
    }

    /// Completes the new rows, and checks the constraints that a row holds by itself.
    pub(super) fn prepare(&mut self, context: &mut Context<'_>, changes: &mut [Change]) -> Result<()> {
        for (place, change) in changes.iter_mut().enumerate() {
            let (Change::Insert(row) | Change::Update { new: row, .. }) = change else { continue };
            self.place = place;
            if let Some(rowid) = self.layout.rowid.filter(|rowid| row[*rowid].is_null()) {
                let facts = &context.env.facts;
                row[rowid] = Value::Int8(facts.sequences.rowid(&facts.runtime));
            }
            for (place, value) in &self.rules.generated {
                row[*place] = context.env.without_execute(|env| env.eval(value, row))?;
            }
            self.check(context, row)?;
            self.layout.compute(context.env, &self.rules.indexes, row)?;
        }
        Ok(())
    }

    fn check(&self, context: &Context<'_>, row: &[Value]) -> Result<()> {
        let table = &self.layout.table;
        for (column, value) in table.columns.iter().zip(row) {
            if value.is_null() && !column.nullable {
                return Err(violation::not_null(context.env, table, &column.name, row));
            }
            if !row::is_readable_as(value, &column.ty) {
                return Err(violation::wrong_type(context.env, table, column, value));
            }
        }
        if !super::partition::belongs(context.env, table.id, &self.rules.above, row)? {
            return Err(violation::partition(context.env, table, row));
        }
        for check in &self.rules.checks {
            if context.env.eval(&check.condition, row)?.as_bool() == Some(false) {
                return Err(violation::check(context.env, table, &check.name, row));
            }
        }
        Ok(())
    }

    /// The CHECK constraints that call routines.
    async fn check_waiting(&mut self, context: &mut Context<'_>, changes: &[Change]) -> Result<()> {
        for (place, row) in changes.iter().enumerate().filter_map(|(place, change)| Some((place, change.after()?))) {
            self.place = place;
            for check in &self.rules.waiting_checks {
                if context.evaluate(std::slice::from_ref(&check.condition), row).await?[0].as_bool() == Some(false) {
                    return Err(violation::check(context.env, &self.layout.table, &check.name, row));
                }
            }
        }
        Ok(())
    }

    /// Writes changes that are prepared.
    pub(super) async fn write(&mut self, context: &mut Context<'_>, changes: &mut [Change]) -> Result<()> {
        if !self.rules.waiting_checks.is_empty() {
            boxed(|| self.check_waiting(context, changes)).await?;
        }
        if !self.rules.policies.is_empty() {
            Box::pin(super::check_option::must_pass(context, self.rules, changes)).await?;
        }
        for change in changes.iter_mut() {
            if let Change::Update { old, .. } | Change::Delete(old) = change {
                self.layout.compute(context.env, &self.rules.indexes, old)?;
            }
        }
        let claims = self.remove_old(context.txn, changes).await?;
        let taken = match &claims[..] {
            [] => None,
            [(claim, key)] if !key.is_prefix => read_key(context.txn, &key.key).await?.map(|_| *claim),
            _ => boxed(|| first_taken(context.txn, claims)).await?,
        };
        if let Some(Claim { change, index }) = taken {
            self.place = change;
            let key = self.layout.index(index).values(changes[change].row());
            return Err(violation::unique(context.env, &self.layout.table, self.layout.descriptor(index), &key));
        }
        for check in &self.rules.check_options {
            Box::pin(super::check_option::must_hold(context, &self.layout.table, check, changes)).await?;
        }
        self.add_new(context.txn, changes).await?;
        context.env.facts.job.wrote(changes.len());
        context.env.facts.state.activity.wrote(self.layout.table.id.0, changes);
        if context.env.settings.derived().refreshes_statistics {
            context.env.facts.state.statistics.wrote(&self.layout.table, changes);
        }
        if !self.rules.indexes.is_empty() {
            changes.iter_mut().for_each(|change| change.truncate(self.layout.table.columns.len()));
        }
        self.queue_events(context, changes).await
    }

    async fn queue_events(&self, context: &mut Context<'_>, changes: &[Change]) -> Result<()> {
        if context.env.nesting.depth > 0 && changes.iter().any(|change| change.before().is_some()) {
            context.env.effects.get_mut().nested.written.insert(self.layout.table.id);
        }
        if let Some(triggers) = &self.rules.triggers {
            boxed(|| super::trigger::rows_written(context, triggers, changes)).await?;
        }
        for place in 0..self.layout.secondary.len() {
            if self.layout.secondary[place].deferrable {
                boxed(|| deferrable_key::entries_written(context, &self.layout, place, changes)).await?;
            }
        }
        if context.env.settings.derived().is_replica {
            return Ok(());
        }
        for link in &self.rules.foreign_keys {
            foreign_key::children_written(context, &self.layout, link, changes).await?;
        }
        cascade::parents_written(context.env, self.layout.table.id, self.actions, changes)
    }

    /// Deletes the entries that no longer belong to their rows; returns the new unique keys that have to be looked up.
    async fn remove_old(&self, txn: &mut Transaction, changes: &[Change]) -> Result<Vec<(Claim, UniqueKey)>> {
        let layout = &self.layout;
        let (mut writes, mut claims) = (Writes::of(changes), Vec::new());
        let (mut before, mut after) = (Pair::default(), Pair::default());
        for index in layout.indexes() {
            let (first, is_checked) = (claims.len(), layout.checks_keys(index));
            for (place, change) in changes.iter().enumerate() {
                if let Some(old) = change.before() {
                    interrupt::turn(8).await?;
                    if change.after().is_some_and(|new| layout.has_same_keys(index, old, new)) {
                        continue;
                    }
                    if layout.set_keys(&mut before, index, old) {
                        let has_entry = change.after().is_some_and(|new| layout.set_keys(&mut after, index, new));
                        if has_entry && before.0 == after.0 {
                            continue;
                        }
                        if writes.push(txn, &before.0, None) {
                            writes.flush(txn).await?;
                        }
                    }
                }
                let key = change.after().filter(|_| is_checked).and_then(|new| layout.index(index).unique_key(new));
                claims.extend(key.map(|key| (Claim { change: place, index }, key)));
            }
            writes.flush(txn).await?;
            if claims.len() - first >= MANY && !waits(txn) {
                let keys: Vec<&UniqueKey> = claims[first..].iter().map(|(_, key)| key).collect();
                if boxed(|| are_free(txn, &keys)).await? {
                    claims.truncate(first);
                }
            }
        }
        Ok(claims)
    }

    /// Writes the new rows, and those of their entries that are not there yet.
    async fn add_new(&self, txn: &mut Transaction, changes: &[Change]) -> Result<()> {
        let layout = &self.layout;
        let (mut writes, mut before, mut after) = (Writes::of(changes), Pair::default(), spare_pair());
        for index in layout.indexes() {
            if let Some(place) = index.filter(|_| layout.index(index).is_inverted()) {
                boxed(|| super::inverted::write(txn, layout, place, changes)).await?;
                continue;
            }
            for change in changes {
                let Some(new) = change.after() else { continue };
                interrupt::turn(8).await?;
                let old = change.before().filter(|_| index.is_some());
                if old.is_some_and(|old| layout.has_same_keys(index, old, new))
                    || !layout.set_pair(&mut after, index, new)
                {
                    continue;
                }
                let is_there = old.is_some_and(|old| layout.set_keys(&mut before, index, old)) && before == after;
                if !is_there && writes.push(txn, &after.0, Some(&after.1)) {
                    writes.flush(txn).await?;
                }
            }
            writes.flush(txn).await?;
        }
        Ok(())
    }
}

/// Writes on their way into the transaction: those of a single row go there at once, others as a batch.
struct Writes {
    batch: Option<WriteBatch>,
    is_pending: bool,
}

impl Writes {
    fn of(changes: &[Change]) -> Writes {
        Writes { batch: (changes.len() > 1).then(WriteBatch::default), is_pending: false }
    }

    /// Returns whether it is time to flush.
    fn push(&mut self, txn: &mut Transaction, key: &[u8], value: Option<&[u8]>) -> bool {
        self.is_pending = true;
        match &mut self.batch {
            Some(batch) => batch.push(key, value),
            None => txn.write(key, value),
        }
        self.batch.as_ref().is_some_and(|batch| batch.size() > BATCH_BYTES)
    }

    async fn flush(&mut self, txn: &mut Transaction) -> Result<()> {
        if !std::mem::take(&mut self.is_pending) {
            return Ok(());
        }
        match &mut self.batch {
            Some(batch) => flush(txn, batch, 0).await,
            None => Ok(txn.make_room().await?),
        }
    }
}

/// Hands the batch to the transaction if it has more than `kept` bytes.
pub(super) async fn flush(txn: &mut Transaction, batch: &mut WriteBatch, kept: usize) -> Result<()> {
    if batch.size() > kept {
        txn.write_all(batch).await?;
    }
    Ok(())
}

/// The first claim, in the order of the rows, whose key is in the table or belongs to an earlier row.
async fn first_taken(txn: &mut Transaction, mut claims: Vec<(Claim, UniqueKey)>) -> Result<Option<Claim>> {
    claims.sort_by_key(|(claim, _)| claim.change);
    let (claims, keys): (Vec<Claim>, Vec<UniqueKey>) = claims.into_iter().unzip();
    let present = read_keys(txn, &keys).await?;
    let (mut seen, several) = (BTreeSet::new(), keys.len() > 1);
    let taken = keys.iter().zip(present).position(|(key, present)| present.is_some() || several && !seen.insert(key));
    Ok(taken.and_then(|at| claims.into_iter().nth(at)))
}

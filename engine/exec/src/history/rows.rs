//! The rows of `quorate.changes(after, upto, relation)`: whole transactions in the order of their commits.
//!
//! ```text
//!   within a commit   drop, alter, truncate, create ─► all rows of each new primary index ─► changed rows, by table and key
//! ```
//! A partition is shown while it belongs to a table that is shown, so it may appear and disappear like a new or a dropped table.

use super::stored::{StoredChange, StoredChanges};
use super::timeline::{
    CatalogTimeline, QualifiedTable, direct_table_rights, require_select_rights, tables_with_history,
};
use super::{begin_latest_read, history_read_error, id_of, id_value, json, require_changes_feature, transitions};
use crate::Row;
use crate::clock::wall_to_pg;
use crate::eval::{Context, SessionInfo};
use crate::layout::TableLayout;
use quorate_planner::catalog::access::acl::Rights;
use quorate_planner::catalog::{CatalogView, ColumnId, TableId};
use quorate_txn::history::{TimeMarks, holds};
use quorate_txn::{Transaction, TxnId};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Json, TypeContext, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Rows, and their stored bytes, after which a batch ends.
const MAX_BATCH_ROWS_AND_BYTES: (usize, usize) = (512, 1 << 20);
/// The precision of the column `time`.
const COMMIT_TIME_PRECISION: Duration = Duration::from_millis(1);
/// Attempts to begin at the horizon, which may move meanwhile.
const MAX_ATTEMPTS: u32 = 3;

/// The state of one call.
pub struct ChangeRows {
    interval: (TxnId, TxnId),
    timeline: CatalogTimeline,
    /// The tables that are shown with their partitions.
    roots: BTreeSet<u32>,
    /// Dropped columns whose values the role is not shown.
    withdrawn: BTreeSet<(TableId, ColumnId)>,
    changes: StoredChanges,
    sources: BTreeMap<u32, Arc<ChangeSourceTable>>,
    marks: Option<TimeMarks>,
    /// Keeps the history of the interval while the call is open.
    _beginning: Transaction,
}

/// A table as it is at the ID reached.
struct ChangeSourceTable {
    placed: QualifiedTable,
    layout: TableLayout,
    /// The positions of the columns that are shown, and of the key columns.
    shown: Vec<usize>,
    key: Vec<usize>,
}

/// One row of the result, without its time.
struct ChangeEvent {
    id: TxnId,
    source: Arc<ChangeSourceTable>,
    op: &'static str,
    /// The old row, the new row and the key.
    documents: [Option<Json>; 3],
}

impl ChangeRows {
    /// Begins a call with these arguments.
    pub async fn open(context: &mut Context<'_>, args: &[Value]) -> Result<ChangeRows> {
        require_changes_feature(context.client, "quorate.changes")?;
        let id = |place: usize| args.get(place).map_or(Ok(None), id_of);
        let (after, upto) = (id(0)?, id(1)?.unwrap_or(context.txn.read_id()));
        let relation = args.get(2).and_then(Value::as_i64).map(|oid| u32::try_from(oid).unwrap_or(0));
        if let Some(after) = after {
            return ChangeRows::between(context, (after, upto), relation).await;
        }
        let mut attempt = 1;
        loop {
            let horizon = holds::horizon(&mut begin_latest_read(context.client).await?).await?;
            match ChangeRows::between(context, (horizon, upto), relation).await {
                Err(error) if error.is(SqlState::SNAPSHOT_TOO_OLD) && attempt < MAX_ATTEMPTS => {
                    // An earlier release has collected old versions without recording a horizon.
                    context.client.advance_horizon().await?;
                    attempt += 1;
                }
                opened => return opened,
            }
        }
    }

    async fn between(context: &mut Context<'_>, interval: (TxnId, TxnId), relation: Option<u32>) -> Result<ChangeRows> {
        let (after, upto) = interval;
        let _beginning = context.client.begin_as_of(after).await?;
        if after == TxnId(0) {
            // A cursor that a recovery has invalidated fails here, even if no version has been collected.
            holds::require_history_from(&mut begin_latest_read(context.client).await?, after)
                .await
                .map_err(history_read_error)?;
        }
        let timeline = CatalogTimeline::read(context, after, upto).await?;
        let roots = visible_tables(&timeline.known, &context.env.facts, relation)?;
        let wanted = timeline.with_partitions(&roots);
        let withdrawn = timeline.unreadable_dropped_columns(context.client, &context.env.facts, &wanted).await?;
        let changes = StoredChanges::open(context.client, timeline.primary_indexes(&wanted), interval).await?;
        Ok(ChangeRows {
            interval,
            timeline,
            roots,
            withdrawn,
            changes,
            sources: BTreeMap::new(),
            marks: None,
            _beginning,
        })
    }

    /// The next rows; none at the end.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Vec<Row>> {
        let (mut events, mut bytes) = (Vec::new(), 0);
        // Skipped changes count too, but must not end a batch that is still empty: that would end the call.
        while events.is_empty() || events.len() < MAX_BATCH_ROWS_AND_BYTES.0 && bytes < MAX_BATCH_ROWS_AND_BYTES.1 {
            let next_row = self.changes.peek(context.client).await?;
            if let Some(id) = self.timeline.next_commit().filter(|id| next_row.is_none_or(|row| *id <= row)) {
                self.apply_catalog_change(id, &context.env.types, &mut events)?;
            } else if let Some(change) = self.changes.take() {
                bytes += change.bytes();
                self.add_row_change_events(&change, &context.env.types, &mut events)?;
            } else {
                break;
            }
        }
        if self.marks.is_none() && !events.is_empty() {
            self.marks =
                Some(context.client.time_marks(self.interval.0, self.interval.1, COMMIT_TIME_PRECISION).await?);
        }
        context.env.facts.job.read(events.len());
        Ok(events.into_iter().map(|event| event.into_row(self.marks.as_ref())).collect())
    }

    /// A table at the ID reached, if it stores rows and is shown there.
    fn visible_table(&self, table: u32) -> Option<QualifiedTable> {
        let is_shown = self.timeline.table_and_ancestors(table).any(|above| self.roots.contains(&above.id.0));
        is_shown.then(|| self.timeline.table(table))?.filter(|placed| placed.table.partitioning.is_none())
    }

    fn source(&mut self, table: u32) -> Option<Arc<ChangeSourceTable>> {
        if let Some(source) = self.sources.get(&table) {
            return Some(source.clone());
        }
        let source = ChangeSourceTable::of(self.visible_table(table)?, &self.withdrawn);
        self.sources.insert(table, source.clone());
        Some(source)
    }

    /// Applies the next change of the catalog, and adds what it means for each table.
    fn apply_catalog_change(&mut self, id: TxnId, types: &TypeContext, events: &mut Vec<ChangeEvent>) -> Result<()> {
        let concerned = self.timeline.tables_of_next_change();
        let before: Vec<Option<QualifiedTable>> = concerned.iter().map(|table| self.visible_table(*table)).collect();
        self.timeline.apply_next();
        self.sources.retain(|table, _| !concerned.contains(table));
        let steps = transitions::order_transitions(
            before.into_iter().zip(concerned.iter().map(|table| self.visible_table(*table))),
        );
        for (before, after) in steps {
            let Some(placed) = after.as_ref().or(before.as_ref()) else { continue };
            let (now, source) = (&placed.table, ChangeSourceTable::of(placed.clone(), &self.withdrawn));
            let [old, new] = [&before, &after].map(|placed| placed.as_ref().map(json::table_definition_json));
            let mut add =
                |op, old, new| events.push(ChangeEvent { id, source: source.clone(), op, documents: [old, new, None] });
            match (&before, new) {
                (_, None) => {
                    add("drop", old, None);
                    continue;
                }
                (None, new) => add("create", None, new),
                (Some(before), Some(new)) => {
                    if old.as_ref() != Some(&new) {
                        add("alter", old, Some(json::add_fill_values(new, &before.table, &source.layout, types)?));
                    }
                    if !transitions::is_rewritten(&before.table, now) {
                        continue;
                    }
                    if now.provenance.vacated != Some(before.table.primary.id) {
                        add("truncate", None, None);
                    }
                }
            }
            self.changes.load(id, now);
        }
        Ok(())
    }

    fn add_row_change_events(
        &mut self,
        change: &StoredChange,
        types: &TypeContext,
        events: &mut Vec<ChangeEvent>,
    ) -> Result<()> {
        match self.source(change.table) {
            Some(source) if source.placed.table.primary.id.0 == change.index => {
                source.add_row(change.id, (change.old.as_deref(), change.new.as_deref()), types, events)
            }
            _ => Ok(()),
        }
    }
}

impl ChangeSourceTable {
    fn of(placed: QualifiedTable, withdrawn: &BTreeSet<(TableId, ColumnId)>) -> Arc<ChangeSourceTable> {
        let table = &placed.table;
        let is_shown = |place: &usize| !withdrawn.contains(&(table.id, table.columns[*place].id));
        let shown = table.visible_columns().map(|(place, _)| place).filter(is_shown).collect();
        let key = table.key_positions(&table.primary).into_iter().filter(is_shown).collect();
        Arc::new(ChangeSourceTable { layout: TableLayout::new(table.clone()), placed, shown, key })
    }

    /// Adds the events of a row with these stored values before and after.
    fn add_row(
        self: &Arc<Self>,
        id: TxnId,
        (old, new): (Option<&[u8]>, Option<&[u8]>),
        types: &TypeContext,
        events: &mut Vec<ChangeEvent>,
    ) -> Result<()> {
        let decode = |value: Option<&[u8]>| value.map(|value| self.layout.decode(value)).transpose();
        let (table, old, new) = (&self.placed.table, decode(old)?, decode(new)?);
        let mut add = |op, keyed: &Row, old: Option<&Row>, new: Option<&Row>| {
            let whole = |row: &Row| json::row_to_json(table, self.shown.iter().copied(), row, types);
            let key = json::row_to_json(table, self.key.iter().copied(), keyed, types);
            events.push(ChangeEvent {
                id,
                source: self.clone(),
                op,
                documents: [old.map(whole), new.map(whole), Some(key)],
            });
        };
        // Keys that compare as equal, such as two spellings of a citext, are different ones to a reader.
        let is_respelled = |old: &Row, new: &Row| {
            self.key.iter().any(|at| old[*at].as_i64().is_none() && old[*at].to_text(types) != new[*at].to_text(types))
        };
        match (&old, &new) {
            (Some(old), Some(new)) if !is_respelled(old, new) => add("update", new, Some(old), Some(new)),
            (old, new) => {
                old.iter().for_each(|old| add("delete", old, Some(old), None));
                new.iter().for_each(|new| add("insert", new, None, Some(new)));
            }
        }
        Ok(())
    }
}

impl ChangeEvent {
    /// The columns are those of the function's declaration.
    fn into_row(self, marks: Option<&TimeMarks>) -> Row {
        let time = marks.and_then(|marks| marks.time_of(self.id)).map(|time| Value::Timestamptz(wall_to_pg(time)));
        let ([old, new, key], QualifiedTable { table, schema, .. }) =
            (self.documents.map(json::value), &self.source.placed);
        let (name, schema) = (table.name.as_str().into(), schema.as_str().into());
        vec![id_value(self.id), time.into(), name, self.op.into(), old, new, key, schema]
    }
}

/// The tables whose changes a role is shown with those of their partitions: all that it may read whole, or the one that it names.
pub(super) fn visible_tables(
    catalog: &CatalogView,
    facts: &SessionInfo,
    relation: Option<u32>,
) -> Result<BTreeSet<u32>> {
    let tables = || tables_with_history(catalog, facts.database_id);
    if let Some(id) = relation {
        let Some(table) = tables().find(|table| table.id.0 == id) else {
            let name = catalog.relation(id).map_or_else(|| id.to_string(), |relation| relation.name().to_owned());
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" has no history of changes"))
                .with_detail("Only tables have one, unless they are temporary."));
        };
        return require_select_rights(catalog, &facts.actor, table).map(|_| [id].into());
    }
    Ok(tables()
        .filter(|table| direct_table_rights(catalog, &facts.actor, table).has(Rights::SELECT))
        .map(|it| it.id.0)
        .collect())
}

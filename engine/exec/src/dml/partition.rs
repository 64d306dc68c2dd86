//! Writes to a partitioned table: each row goes to the writer of the partition that its key leads to.
//!
//! ```text
//!   changes in the columns of the named table ─► route ─► in the columns of each partition ─► its TableWriter
//!                    ▲                                                                             │
//!                    └── policies, check options, foreign keys that point here ◄── the rows as written
//! ```
//! An update whose new key leads elsewhere is a deletion in one partition and an insertion in another.

use super::super::program::Program;
use super::super::run::Context;
use super::layout::TableLayout;
use super::writer::{Change, TableWriter};
use super::{Row, cascade, check_option, conflict, violation};
use crate::Env;
use quorate_planner::catalog::{Table, TableId};
use quorate_planner::plan::dml::ConflictUpdate;
use quorate_planner::plan::partition::{Leaf, Route, Routing, Split};
use quorate_planner::plan::{Expr, ForeignKeyLink, OnConflict, PlanBody};
use quorate_types::error::{Error, Result};
use quorate_types::{Value, interrupt};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

/// The layouts of the partitions of a table, by their places in its [`Routing`]; each is made when it is first written.
#[derive(Debug, Default)]
pub struct LeafLayouts(OnceLock<Vec<OnceLock<Arc<TableLayout>>>>);

impl LeafLayouts {
    fn get(&self, routing: &Routing, leaf: usize) -> Arc<TableLayout> {
        let all = self.0.get_or_init(|| routing.leaves.iter().map(|_| OnceLock::new()).collect());
        all[leaf].get_or_init(|| Arc::new(TableLayout::new(routing.leaves[leaf].rules.table.clone()))).clone()
    }
}

/// The place of the partition that stores a row.
fn leaf_of(env: &Env, routing: &Routing, row: &[Value]) -> Result<usize> {
    let mut route = &routing.root;
    loop {
        match route {
            Route::Leaf(leaf) => return Ok(*leaf),
            Route::Split(split, ways) => {
                let key = env.eval_all(&split.keys, row)?;
                let way = split.partitioning.route(&key).and_then(|place| ways.get(place));
                route = way.ok_or_else(|| violation::no_partition(env, &split.table, &key))?;
            }
        }
    }
}

/// Whether the tables `above` a partition lead a row to it.
pub fn belongs(env: &Env, mut partition: TableId, above: &[Split], row: &[Value]) -> Result<bool> {
    for split in above {
        if split.partitioning.table_for(&env.eval_all(&split.keys, row)?) != Some(partition) {
            return Ok(false);
        }
        partition = split.table.id;
    }
    Ok(true)
}

/// A row of the named table in the columns of a partition.
fn into_leaf(leaf: &Leaf, row: &[Value]) -> Row {
    leaf.places.iter().map(|place| place.map_or(Value::Null, |place| row[place].clone())).collect()
}

/// A row of a partition in the columns of the named table.
pub(super) fn from_leaf(leaf: &Leaf, table: &Table, row: Row) -> Row {
    let mut out = vec![Value::Null; table.columns.len()];
    for (place, value) in leaf.places.iter().zip(row) {
        if let Some(place) = place {
            out[*place] = value;
        }
    }
    out
}

/// The key under which a row of the table that a program changes is stored.
pub(super) fn row_key(env: &Env, program: &Program, layout: &TableLayout, row: &[Value]) -> Result<Vec<u8>> {
    let routing = match &program.plan.body {
        PlanBody::Update(update) => update.rules.routing.as_deref(),
        PlanBody::Delete(delete) => delete.rules.routing.as_deref(),
        PlanBody::Merge(merge) => merge.rules.routing.as_deref(),
        _ => None,
    };
    let Some(routing) = routing else { return Ok(layout.primary.row_key(row)) };
    let leaf = leaf_of(env, routing, row)?;
    Ok(layout.leaves.get(routing, leaf).primary.row_key(&into_leaf(&routing.leaves[leaf], row)))
}

/// The changes of one partition, each with the place of the change that it comes from.
type Batch = (Vec<Change>, Vec<usize>);

/// As [`TableWriter::apply`].
pub(super) async fn apply(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    routing: &Routing,
    changes: &mut [Change],
) -> Result<()> {
    let has_updates = changes.iter().any(|change| matches!(change, Change::Update { .. }));
    if has_updates && routing.leaves.iter().any(|leaf| leaf.rules.has_triggers_before()) {
        for (place, change) in changes.iter_mut().enumerate() {
            writer.place = place;
            if !Box::pin(write_after_triggers(context, writer.layout.clone(), routing, change)).await? {
                writer.skipped.push(place);
            }
        }
    } else {
        write_batches(context, writer, routing, changes).await?;
    }
    Box::pin(writer.fill_transition_tables(context, changes)).await?;
    finish(context, writer, changes).await
}

/// Writes one change; false if a trigger skips it. The BEFORE UPDATE triggers of the old partition fire first, since they may
/// decide the new one.
async fn write_after_triggers(
    context: &mut Context<'_>,
    layout: Arc<TableLayout>,
    routing: &Routing,
    change: &mut Change,
) -> Result<bool> {
    let writer_of = |place: usize| TableWriter::new(layout.leaves.get(routing, place), &routing.leaves[place].rules);
    if let Change::Update { old, new } = change {
        let place = leaf_of(context.env, routing, old)?;
        let (leaf, mut below) = (&routing.leaves[place], writer_of(place));
        let mut own = Change::Update { old: into_leaf(leaf, old), new: into_leaf(leaf, new) };
        if !below.before_row(context, &mut own).await? {
            return Ok(false);
        }
        *new = from_leaf(leaf, &layout.table, own.row().clone());
        if leaf_of(context.env, routing, new)? == place {
            below.apply_plainly(context, std::slice::from_mut(&mut own)).await?;
            *new = from_leaf(leaf, &layout.table, own.into_row());
            return Ok(true);
        }
    }
    for (place, mut own) in routed(context.env, routing, change)?.into_iter().flatten() {
        let mut below = writer_of(place);
        Box::pin(below.apply_here(context, std::slice::from_mut(&mut own))).await?;
        if !below.skipped.is_empty() {
            return Ok(false);
        }
        if let (Change::Insert(row) | Change::Update { new: row, .. }, Some(_)) = (&mut *change, own.after()) {
            *row = from_leaf(&routing.leaves[place], &layout.table, own.into_row());
        }
    }
    Ok(true)
}

async fn write_batches(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    routing: &Routing,
    changes: &mut [Change],
) -> Result<()> {
    let mut batches = BTreeMap::<usize, Batch>::new();
    for (place, change) in changes.iter().enumerate() {
        interrupt::turn(1).await?;
        writer.place = place;
        for (leaf, own) in routed(context.env, routing, change)?.into_iter().flatten() {
            let (changes, origins) = batches.entry(leaf).or_default();
            changes.push(own);
            origins.push(place);
        }
    }
    for (place, (mut own, origins)) in batches {
        let leaf = &routing.leaves[place];
        let mut below = TableWriter::new(writer.layout.leaves.get(routing, place), &leaf.rules);
        let written = below.apply_here(context, &mut own).await;
        writer.place = origins.get(below.place).copied().unwrap_or_default();
        written?;
        writer.skipped.extend(below.skipped.iter().map(|place| origins[*place]));
        for (written, origin) in own.into_iter().zip(origins) {
            if let (Change::Insert(row) | Change::Update { new: row, .. }, Some(_)) =
                (&mut changes[origin], written.after())
            {
                *row = from_leaf(leaf, &writer.layout.table, written.into_row());
            }
        }
    }
    writer.skipped.sort_unstable();
    Ok(())
}

/// The one or two changes of partitions that a change of the named table is.
fn routed(env: &Env, routing: &Routing, change: &Change) -> Result<[Option<(usize, Change)>; 2]> {
    let place = |row: &Row| leaf_of(env, routing, row).map(|leaf| (leaf, into_leaf(&routing.leaves[leaf], row)));
    Ok(match (change.before().map(place).transpose()?, change.after().map(place).transpose()?) {
        (Some((from, old)), Some((to, new))) if from == to => [Some((to, Change::Update { old, new })), None],
        (old, new) => {
            let insert = |(leaf, mut row): (usize, Row)| {
                let columns = routing.leaves[leaf].rules.table.columns.iter();
                columns.zip(&mut row).filter(|(column, _)| column.hidden).for_each(|(_, rowid)| *rowid = Value::Null);
                (leaf, Change::Insert(row))
            };
            [old.map(|(leaf, row)| (leaf, Change::Delete(row))), new.map(insert)]
        }
    })
}

/// The rules of the named table itself, for rows that its partitions have written.
async fn finish(context: &mut Context<'_>, writer: &TableWriter<'_>, changes: &[Change]) -> Result<()> {
    let rules = writer.rules;
    check_option::must_pass(context, rules, changes).await?;
    for check in &rules.check_options {
        check_option::must_hold(context, &rules.table, check, changes).await?;
    }
    if context.env.settings.derived().is_replica {
        return Ok(());
    }
    cascade::parents_written(context.env, rules.table.id, &rules.referenced_by, changes)
}

/// As [`conflict::apply`]. Rows keep their order, so each run of rows for one partition is a batch, unless it has
/// BEFORE triggers.
pub(super) async fn upsert(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    (routing, clause): (&Routing, &OnConflict),
    changes: &mut Vec<Change>,
    touched: &mut BTreeSet<Vec<u8>>,
) -> Result<()> {
    let rules = writer.rules;
    check_option::must_pass(context, rules, changes).await?;
    let mut runs: Vec<(usize, Vec<Change>)> = Vec::new();
    for change in std::mem::take(changes) {
        let leaf = leaf_of(context.env, routing, change.row())?;
        let own = Change::Insert(into_leaf(&routing.leaves[leaf], change.row()));
        match runs.last_mut() {
            Some((last, run)) if *last == leaf && !routing.leaves[leaf].rules.has_triggers_before() => run.push(own),
            _ => runs.push((leaf, vec![own])),
        }
    }
    for (place, mut run) in runs {
        let leaf = &routing.leaves[place];
        let mut below = TableWriter::new(writer.layout.leaves.get(routing, place), &leaf.rules);
        below.named = Some((rules, leaf));
        let clause = clause_of(leaf, &rules.table, clause)?;
        Box::pin(conflict::apply(context, &mut below, &clause, &mut run, touched)).await?;
        let above = |row| from_leaf(leaf, &rules.table, row);
        changes.extend(run.into_iter().map(|change| match change {
            Change::Update { old, new } => Change::Update { old: above(old), new: above(new) },
            other => Change::Insert(above(other.into_row())),
        }));
    }
    finish(context, writer, changes).await
}

/// ON CONFLICT over the columns and indexes of a partition.
fn clause_of(leaf: &Leaf, table: &Table, clause: &OnConflict) -> Result<OnConflict> {
    let parts = |arbiters: &Vec<_>| {
        leaf.indexes.iter().filter(|(above, _)| arbiters.contains(above)).map(|(_, own)| *own).collect()
    };
    let arbiters = clause.arbiters.as_ref().map(parts);
    let Some(update) = &clause.update else { return Ok(OnConflict { arbiters, update: None }) };
    let (width, own_width) = (table.columns.len(), leaf.places.len());
    let own = |place: usize| leaf.places.iter().position(|above| *above == Some(place)).unwrap_or(place);
    if update.query.is_some() && (width != own_width || (0..width).any(|place| own(place) != place)) {
        let message = "a subquery in DO UPDATE is not supported for a partition with columns in another order";
        return Err(Error::unsupported(message, "Insert into the partition itself."));
    }
    let moved = |expr: &Expr| {
        let mut expr = expr.clone();
        expr.transform(&mut |part| {
            if let (Expr::Column { slot, .. }, None) = (part, &update.query) {
                *slot = own(*slot % width) + *slot / width * own_width;
            }
        });
        expr
    };
    let set = update.set.iter().map(|(place, value)| (own(*place), moved(value))).collect();
    let filter = update.filter.as_ref().map(moved);
    Ok(OnConflict {
        arbiters,
        update: Some(ConflictUpdate { set, filter, query: update.query.clone(), lock: update.lock }),
    })
}

/// The partition that would have the row with this key, for a foreign key to a partitioned table. A unique key has all columns of
/// the partition keys.
pub(super) fn parent_of_key(env: &Env, link: &ForeignKeyLink, key: &[Value]) -> Option<Arc<Table>> {
    let mut table = &link.parent;
    while let Some(partitioning) = &table.partitioning {
        let value = |column| {
            let place = link.parent.place(link.parent.same_column(table, column))?;
            Some(key[link.parent_columns.iter().position(|own| *own == place)?].clone())
        };
        let values: Row = partitioning.keys.iter().map(|key| value(key.column)).collect::<Option<_>>()?;
        table = env.facts.catalog.table(partitioning.table_for(&values)?)?;
    }
    Some(table.clone())
}

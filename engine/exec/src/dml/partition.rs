//! Routes a row to its partition, and maps its columns to the partition's.
//!
//! A partition is identified by its index in [`PartitionRouting::leaves`]. A table without partitions is its own single
//! partition, at index 0.

use super::constraints::violation;
use super::store::TableStore;
use crate::Row;
use crate::change::RowChange;
use crate::eval::Env;
use crate::layout::TableLayout;
use crate::program::Program;
use crate::state::events::RowChangePart;
use quorate_planner::catalog::{CatalogView, Table, TableId};
use quorate_planner::plan::partition::{LeafPartition, PartitionRouting, PartitionedTable, RouteStep};
use quorate_planner::plan::{ForeignKeyLink, PlanBody, WriteRules};
use quorate_types::Value;
use quorate_types::error::{Error, Result};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

/// A change in the columns of a partition.
pub(super) struct RoutedChange {
    pub leaf: usize,
    /// The position of the change that this is a copy of.
    pub origin: usize,
    pub half: RowChangePart,
    pub change: RowChange,
}

/// The partition at an index, for the table with this layout and these rules.
pub(super) fn partition_store<'s>(layout: &'s TableLayout, rules: &'s WriteRules, place: usize) -> TableStore<'s> {
    let Some(routing) = &rules.routing else { return TableStore { layout, rules, leaf: None } };
    let (all, leaf) = (layout.leaves.0.get_or_init(|| empty_once_locks(routing.leaves.len())), &routing.leaves[place]);
    let is_loaded = |above: usize| quorate_txn::needs_column(&layout.loaded, layout.table.columns[above].id.0);
    // Columns are copied only for a direct partition, which has the same positions.
    let describe = || {
        let own = TableLayout::new(leaf.rules.table.clone()).with_copied_columns(layout.copied.clone());
        own.with_large_values_of(|own, _| leaf.places[own].is_none_or(is_loaded))
    };
    let layout = all[place].get_or_init(|| Box::new(describe()));
    TableStore { layout, rules: &leaf.rules, leaf: Some(leaf) }
}

fn empty_once_locks<T>(count: usize) -> Vec<OnceLock<T>> {
    std::iter::repeat_with(OnceLock::new).take(count).collect()
}

/// The partition of the old row of a change, or else of the new one.
pub(super) fn route(env: &Env, rules: &WriteRules, change: &RowChange) -> Result<usize> {
    match (&rules.routing, change) {
        (None, _) => Ok(0),
        // Refused before a trigger of the partition can see it.
        (Some(_), RowChange::Insert(new)) if !routes_to_partition(env, rules.table.id, &rules.above, new)? => {
            Err(violation::partition_constraint_error(env, &rules.table, new))
        }
        (Some(routing), RowChange::Insert(new)) => leaf_of(env, routing, new),
        (Some(routing), RowChange::Update { old, .. } | RowChange::Delete(old)) => leaf_of_stored(env, routing, old),
    }
}

/// The partition of the new row of an update, whose old row is in `source`.
pub(super) fn route_updated_row(
    env: &Env,
    (rules, source): (&WriteRules, TableStore<'_>),
    new: &[Value],
    is_upsert: bool,
) -> Result<usize> {
    if is_upsert && !source.accepts_row(env, &to_partition_row(source.leaf, new))? {
        let error = Error::unsupported("invalid ON UPDATE specification", "Move the row with an UPDATE.");
        return Err(
            error.with_detail("The result tuple would appear in a different partition than the original tuple.")
        );
    }
    rules.routing.as_ref().map_or(Ok(0), |routing| leaf_of(env, routing, new))
}

/// To a foreign key that points to a table between the statement's and `source`, a move would be a deletion, even within that table.
pub(super) fn check_cross_partition_move(env: &Env, rules: &WriteRules, source: TableStore<'_>) -> Result<()> {
    let mut between = source.rules.above.iter().take_while(|split| split.table.id != rules.table.id);
    let referred = between.find(|split| !split.table.referenced_by.is_empty());
    let Some(PartitionedTable { table, .. }) = referred.filter(|_| !env.settings.derived().is_replica) else {
        return Ok(());
    };
    let message = "cannot move tuple across partitions when a non-root ancestor of the source partition is directly \
        referenced in a foreign key";
    let hint = format!("Consider defining the foreign key on table \"{}\".", rules.table.name);
    Err(Error::unsupported(message, hint).with_detail(format!("A foreign key points to ancestor \"{}\".", table.name)))
}

/// The index of the partition that stores a row.
fn leaf_of(env: &Env, routing: &PartitionRouting, row: &[Value]) -> Result<usize> {
    let mut route = &routing.root;
    loop {
        match route {
            RouteStep::Leaf(leaf) => return Ok(*leaf),
            RouteStep::Split(split, ways) => {
                let key = env.eval_all(&split.keys, row)?;
                let way = split.partitioning.route(&key).and_then(|place| ways.get(place));
                route = way.ok_or_else(|| violation::no_partition_error(env, &split.table, &key))?;
            }
        }
    }
}

/// Like [`leaf_of`], for a row that exists. It must be found whatever was revoked since it was written.
fn leaf_of_stored(env: &Env, routing: &PartitionRouting, row: &[Value]) -> Result<usize> {
    env.with_execute_check_if_new(false, || leaf_of(env, routing, row))
}

/// Whether the tables `above` a partition route a row to it.
pub fn routes_to_partition(
    env: &Env,
    mut partition: TableId,
    above: &[PartitionedTable],
    row: &[Value],
) -> Result<bool> {
    for split in above {
        if split.partitioning.table_for(&env.eval_all(&split.keys, row)?) != Some(partition) {
            return Ok(false);
        }
        partition = split.table.id;
    }
    Ok(true)
}

/// A row of the named table in the columns of a partition, or of the table itself.
pub(super) fn to_partition_row(leaf: Option<&LeafPartition>, row: &[Value]) -> Row {
    let Some(leaf) = leaf else { return row.to_vec() };
    leaf.places.iter().map(|place| place.map_or(Value::Null, |place| row[place].clone())).collect()
}

/// A change of the named table as one of a partition. A row that `arrives` from another is inserted, with a new row id.
pub(super) fn to_partition_change(leaf: &LeafPartition, change: &RowChange, arrives: bool) -> RowChange {
    let own = |row: &Row| to_partition_row(Some(leaf), row);
    match change {
        RowChange::Update { old, new } if !arrives => RowChange::Update { old: own(old), new: own(new) },
        RowChange::Delete(old) => RowChange::Delete(own(old)),
        RowChange::Insert(new) | RowChange::Update { new, .. } => {
            let mut row = own(new);
            let columns = leaf.rules.table.columns.iter().zip(&mut row);
            columns.filter(|(column, _)| column.is_rowid()).for_each(|(_, rowid)| *rowid = Value::Null);
            RowChange::Insert(row)
        }
    }
}

/// Maps a row of a partition to the columns of `table`. `places` gives the position in `table` of each column of the
/// partition.
pub(super) fn to_ancestor_row(table: &Table, places: &[Option<usize>], row: Row) -> Row {
    let mut out = vec![Value::Null; table.columns.len()];
    for (place, value) in places.iter().zip(row) {
        if let Some(place) = place {
            out[*place] = value;
        }
    }
    out
}

/// Gives the new row of a change the values that [`TableStore::fill_generated_values`] has put into its copy.
pub(super) fn copy_back_generated_values(store: TableStore<'_>, copy: &[Value], change: &mut RowChange) {
    let (Some(leaf), RowChange::Insert(new) | RowChange::Update { new, .. }) = (store.leaf, change) else { return };
    for own in store.rules.generated.iter().map(|(place, _)| *place).chain(store.layout.rowid).chain(store.layout.stamp)
    {
        if let Some(place) = leaf.places[own] {
            new[place] = copy[own].clone();
        }
    }
}

/// The changes of each partition, in order, with their origins.
pub(super) fn group_by_partition(
    routed: Vec<RoutedChange>,
) -> impl Iterator<Item = (usize, Vec<RowChange>, Vec<(usize, RowChangePart)>)> {
    let mut batches = BTreeMap::<usize, (Vec<RowChange>, Vec<(usize, RowChangePart)>)>::new();
    for RoutedChange { leaf, origin, half, change } in routed {
        batches.entry(leaf).or_default().extend([(change, (origin, half))]);
    }
    batches.into_iter().map(|(leaf, (changes, origins))| (leaf, changes, origins))
}

/// The key under which a row of the table that a program changes is stored.
pub(super) fn row_key(env: &Env, program: &Program, layout: &TableLayout, row: &[Value]) -> Result<Vec<u8>> {
    let rules = match &program.plan.body {
        PlanBody::Update(update) => &update.rules,
        PlanBody::Delete(delete) => &delete.rules,
        PlanBody::Merge(merge) => &merge.rules,
        _ => return Ok(layout.primary.row_key(row)),
    };
    let Some(routing) = &rules.routing else { return Ok(layout.primary.row_key(row)) };
    let store = partition_store(layout, rules, leaf_of_stored(env, routing, row)?);
    Ok(store.layout.primary.row_key(&to_partition_row(store.leaf, row)))
}

/// The partitions that may have the row with this key, for a foreign key to a partitioned table: one at most, unless equal keys may
/// be routed apart. A unique key has all columns of the partition keys.
pub(super) fn parent_partitions_for_key<'c>(
    catalog: &'c CatalogView,
    link: &'c ForeignKeyLink,
    key: &[Value],
) -> Vec<&'c Arc<Table>> {
    let (mut open, mut leaves) = (vec![&link.parent], Vec::new());
    while let Some(table) = open.pop() {
        let Some(partitioning) = &table.partitioning else {
            leaves.push(table);
            continue;
        };
        if !partitioning.can_prune_by_comparison() {
            open.extend(partitioning.partitions().iter().filter_map(|partition| catalog.table(partition.table)));
            continue;
        }
        let value = |column| {
            let place = link.parent.column_position(link.parent.corresponding_column(table, column))?;
            Some(key[link.parent_columns.iter().position(|own| *own == place)?].clone())
        };
        let values: Option<Row> = partitioning.keys.iter().map(|key| value(key.column)).collect();
        open.extend(values.and_then(|values| catalog.table(partitioning.table_for(&values)?)));
    }
    leaves
}

//! Reads the stored rows that changes name, through the index that narrows them most.
//!
//! Keys that the index cannot tell apart share one scan, so a table without such an index is read once for a slice.

use super::rows::ReplicatedRows;
use super::{ApplyTarget, Row};
use crate::dml::partition;
use crate::dml::store::TableStore;
use crate::dml::stored_rows::StoredRowCursor;
use crate::eval::{Context, Env};
use quorate_planner::plan::Expr;
use quorate_planner::plan::partition::RouteStep;
use quorate_storage::Span;
use quorate_txn::{Scan, Transaction};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use std::collections::{BTreeMap, BTreeSet};

/// The spans that are scanned together, and the entries in a page of each.
const PAGE_SIZE: usize = 1_024;

/// Offers `rows` all stored rows that have a wanted key, and perhaps others.
pub(super) async fn load_stored_rows(
    context: &mut Context<'_>,
    target: &ApplyTarget<'_>,
    rows: &mut ReplicatedRows<'_>,
) -> Result<()> {
    let (rules, mut leaves) = (&target.plan.insert.rules, BTreeMap::<usize, Vec<Row>>::new());
    for key in rows.wanted_keys() {
        let mut add = |leaf| leaves.entry(leaf).or_default().push(key.clone());
        match &rules.routing {
            Some(routing) => visit_candidate_partitions(context.env, target, &routing.root, key, &mut add)?,
            None => add(0),
        }
    }
    for (leaf, keys) in leaves {
        read(context.txn, target, partition::partition_store(target.layout, rules, leaf), &keys, rows).await?;
    }
    Ok(())
}

/// Visits the partitions that may have a row with this key: all below a table whose own key is not part of it.
fn visit_candidate_partitions(
    env: &Env,
    target: &ApplyTarget<'_>,
    root: &RouteStep,
    key: &[Value],
    visit: &mut dyn FnMut(usize),
) -> Result<()> {
    let mut row = vec![Value::Null; target.layout.table.columns.len()];
    target.key_places.iter().zip(key).for_each(|(place, value)| row[*place] = value.clone());
    let is_unknown = |part: &Expr| matches!(part, Expr::Column { slot, .. } if !target.key_places.contains(slot));
    let mut open = vec![root];
    while let Some(route) = open.pop() {
        interrupt::spend(8)?;
        match route {
            RouteStep::Leaf(leaf) => visit(*leaf),
            RouteStep::Split(split, ways) if split.keys.iter().any(|key| key.any(&mut |part| is_unknown(part))) => {
                open.extend(ways);
            }
            RouteStep::Split(split, ways) => {
                let way = split.partitioning.route(&env.eval_all(&split.keys, &row)?);
                open.extend(way.and_then(|way| ways.get(way)));
            }
        }
    }
    Ok(())
}

async fn read(
    txn: &mut Transaction,
    target: &ApplyTarget<'_>,
    store: TableStore<'_>,
    keys: &[Row],
    rows: &mut ReplicatedRows<'_>,
) -> Result<()> {
    let own = |place: &usize| match store.leaf {
        Some(leaf) => leaf.places.iter().position(|above| *above == Some(*place)),
        None => Some(*place),
    };
    let (layout, places) = (store.layout, Vec::from_iter(target.key_places.iter().filter_map(own)));
    let (chosen, is_whole) = best_index(store, &places);
    let index = layout.index(chosen);
    let prefixes = BTreeSet::from_iter(keys.iter().map(|key| index.key_prefix_from_positions(&places, key)));
    if chosen.is_none() && is_whole {
        return offer_stored_rows(txn, target, store, StoredRowCursor::of_keys(prefixes.into_iter().collect()), rows)
            .await;
    }
    let mut open: Vec<Span> = prefixes.iter().rev().map(|prefix| Span::prefix(prefix)).collect();
    while !open.is_empty() && !rows.is_complete() {
        let scan = |span| Scan { limit: Some(PAGE_SIZE as u64), ..Scan::all(span) };
        let scans: Vec<Scan> = open.drain(open.len().saturating_sub(PAGE_SIZE)..).rev().map(scan).collect();
        let mut values = Vec::new();
        for page in txn.scan_many(&scans, &None).await? {
            values.extend(page.pairs.into_iter().map(|(_, value)| value));
            open.extend(page.resume);
        }
        offer_stored_rows(txn, target, store, StoredRowCursor::of_entries(layout, chosen, values)?, rows).await?;
    }
    Ok(())
}

/// The index that begins with most of the columns at these positions, a unique one that has only these before all others,
/// and whether it is such a one. `None` is the primary index.
fn best_index(store: TableStore<'_>, places: &[usize]) -> (Option<usize>, bool) {
    let layout = store.layout;
    let is_usable = |index: &Option<usize>| {
        let descriptor = layout.descriptor(*index);
        index.is_none() || descriptor.ready && descriptor.predicate.is_none() && descriptor.method.is_ordered()
    };
    let rank = |index: Option<usize>| {
        let columns = &layout.index(index).columns;
        let leading = columns.iter().take_while(|column| places.contains(&column.place)).count();
        let is_whole = leading == columns.len() && (index.is_none() || layout.index(index).unique);
        (is_whole, if is_whole { 0 } else { leading }, std::cmp::Reverse(index))
    };
    let best = layout.indexes().filter(is_usable).map(rank).max();
    best.map_or((None, false), |(is_whole, _, index)| (index.0, is_whole))
}

async fn offer_stored_rows(
    txn: &mut Transaction,
    target: &ApplyTarget<'_>,
    store: TableStore<'_>,
    mut values: StoredRowCursor,
    rows: &mut ReplicatedRows<'_>,
) -> Result<()> {
    while let Some(value) = values.next(txn).await? {
        interrupt::spend_and_yield(8).await?;
        let row = store.layout.decode(&value)?;
        rows.keep_if_wanted(match store.leaf {
            Some(leaf) => partition::to_ancestor_row(&target.layout.table, &leaf.places, row),
            None => row,
        })?;
    }
    Ok(())
}

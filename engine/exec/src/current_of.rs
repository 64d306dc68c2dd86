//! WHERE CURRENT OF: from the key that a cursor has read to the key that its row has now.
//!
//! ```text
//!   the cursor reads key 1 ─► commits of others: 1 moves to 5 ─► own writes: 5 moves to 4 ─► key 4
//! ```
//! A row that was deleted on the way, or has left its partition, has no key, whichever row has taken its place.

use crate::eval::{Context, Env};
use crate::key_changes::{follow_committed_moves, follow_own_moves};
use crate::layout::TableLayout;
use crate::state::lists::CursorPosition;
use quorate_planner::catalog::{CatalogView, Table, TableId};
use quorate_storage::Feature;
use quorate_txn::Isolation;
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// One column of the primary key of the row of `table` that a cursor is on; NULL if the row is gone.
#[crate::boxed]
pub(crate) async fn current_key_column(
    context: &mut Context<'_>,
    name: &str,
    table: TableId,
    place: usize,
) -> Result<Value> {
    let catalog = context.env.facts.catalog.clone();
    let table = catalog.table(table).ok_or_else(|| Error::internal("the table of CURRENT OF is unknown"))?;
    let position = position_of(context.env, name)?;
    let read = key_in(&position, name, &catalog, table)?;
    let Some(snapshot) = position.query.snapshot else { return Err(Error::internal("a cursor has no snapshot")) };
    let Some(leaf) = leaf_with_key(&catalog, table, read) else { return Ok(Value::Null) };
    let at_start = position.query.catalog.as_ref().and_then(|catalog| catalog.table(leaf.id));
    if at_start.is_none_or(|before| before.primary.id != leaf.primary.id) {
        let message = format!("table \"{}\" was truncated or rewritten after cursor \"{name}\" was opened", leaf.name);
        return Err(Error::new(SqlState::INVALID_CURSOR_STATE, message));
    }
    let layout = TableLayout::new(leaf);
    let first = layout.primary.prefix_key(read);
    let mut key = Some(first.clone());

    // Only at READ COMMITTED can a statement change a row that others have changed since the cursor has read it.
    context.txn.resolve_deferred_start().await?;
    if !position.query.locks
        && context.txn.isolation() == Isolation::ReadCommitted
        && context.client.version().has(Feature::LockRules)
    {
        let upto = context.reader().read_id();
        key = follow_committed_moves(context.client, first.clone(), snapshot.read_id(), upto).await?;
    }
    let Some(key) = key else { return Ok(Value::Null) };
    let Some(key) = follow_own_moves(context.txn, key, snapshot.position())? else { return Ok(Value::Null) };
    if key == first {
        return Ok(read.get(place).cloned().unwrap_or_default());
    }

    // Not every value can be decoded from a key, so the row supplies it.
    let Some(stored) = context.reader().get(&key, None).await? else { return Ok(Value::Null) };
    Ok(layout.primary.values(&layout.decode(&stored)?).into_iter().nth(place).unwrap_or_default())
}

fn position_of(env: &Env, name: &str) -> Result<CursorPosition> {
    let of_session = || {
        let mut cursors = env.facts.lists.iter().flat_map(|lists| &lists.cursors);
        cursors.find(|cursor| cursor.name == name).map(|cursor| cursor.position.clone())
    };
    let found = env.facts.state.routines.cursor_position(name).or_else(of_session);
    found.ok_or_else(|| Error::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist")))
}

/// The key that the cursor has read from `table`, or from a partitioned table above it whose primary key it shares.
fn key_in<'p>(position: &'p CursorPosition, name: &str, catalog: &CatalogView, table: &Table) -> Result<&'p [Value]> {
    let is_above = |id: TableId| catalog.ancestors(table).any(|above| above.id == id && above.has_primary_key());
    let mut places = Vec::new();
    let mut start = 0;
    for (id, width) in position.query.keys.iter().flat_map(|keys| keys.iter()) {
        if *id == table.id || is_above(*id) {
            places.push(start..start + width);
        }
        start += width;
    }
    let wrong = match &places[..] {
        [only] => match position.row_keys.as_ref().and_then(|keys| keys.get(only.clone())) {
            Some(key) => return Ok(key),
            None => "is not positioned on a row".to_owned(),
        },
        _ => format!("is not a simply updatable scan of table \"{}\"", table.name),
    };
    Err(Error::new(SqlState::INVALID_CURSOR_STATE, format!("cursor \"{name}\" {wrong}")))
}

/// The table or partition that stores the row with a primary key, which includes the columns of all partition keys.
fn leaf_with_key(catalog: &CatalogView, root: &Arc<Table>, key: &[Value]) -> Option<Arc<Table>> {
    let mut table = root;
    while let Some(partitioning) = &table.partitioning {
        let value_of = |column| key.get(table.primary.columns.iter().position(|it| it.column == column)?).cloned();
        let values: Vec<Value> = partitioning.keys.iter().map(|part| value_of(part.column)).collect::<Option<_>>()?;
        table = catalog.table(partitioning.partitions()[partitioning.route(&values)?].table)?;
    }
    Some(table.clone())
}

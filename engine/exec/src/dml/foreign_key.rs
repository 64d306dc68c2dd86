//! Foreign keys, from both sides, after the statement's writes.
//!
//! ```text
//!   child row is new      its parent must exist: a read of the parent's unique key, promised at commit
//!   parent row is gone    its children: none (NO ACTION, RESTRICT), deleted (CASCADE), or given another key
//! ```
//! Children that follow their parents may be parents too: [`follow`] keeps a list of what is still to be looked at, since
//! rows can refer to each other in chains of any length. What must hold in the end, it checks in the end.
//!
//! A read promised at commit, not a lock on the parent: rows of one parent are inserted side by side. INSERT writes its rows
//! in batches; a parent in the same table may come after its child, and a later row may break another constraint, which then
//! is the one to report: children without parents wait for the end ([`Orphans`]).
//!
//! At READ COMMITTED, whose clients do not expect to run a transaction again, both sides take locks as PostgreSQL does: the
//! deletion of a parent and the insertion of a child wait for each other, and the later one fails.
//!
//! Invariant: a key with a NULL refers to nothing (MATCH SIMPLE).
//! Invariant: equal values of types that a foreign key may join (integers, strings) are equal bytes in keys, so that none is
//! converted to be looked for.

use super::super::keys::IndexLayout;
use super::super::memory::LISTED;
use super::super::run::Context;
use super::write::{TableLayout, check_row, depend_on, replace};
use super::{Row, violation};
use quorate_planner::catalog::{ForeignKey, ForeignKeyRule, Table};
use quorate_planner::plan::{ForeignKeyAction, ForeignKeyCheck};
use quorate_storage::Span;
use quorate_txn::{Columns, Isolation, LockMode, LockWait, Scan};
use quorate_types::error::{Error, Result};
use quorate_types::{CastKind, Value, cast};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Rows without a parent so far, each by the key that it must have: one row for many with the same parent.
pub type Orphans = BTreeMap<Vec<u8>, Row>;

/// Checks that the parents of new rows exist; or, if more rows are to come, takes down which may be among those.
pub async fn check_children(
    context: &mut Context<'_>,
    child: &Table,
    keys: &[ForeignKeyCheck],
    rows: &[Row],
    mut orphans: Option<&mut Orphans>,
) -> Result<()> {
    for check in keys {
        check_parents(context, child, check, rows.iter(), orphans.as_deref_mut()).await?;
    }
    Ok(())
}

/// The same of changed rows, where the reference changed.
pub async fn check_changed_children(
    context: &mut Context<'_>,
    child: &Table,
    keys: &[ForeignKeyCheck],
    changes: &[(Row, Row)],
    mut orphans: Option<&mut Orphans>,
) -> Result<()> {
    for check in keys {
        let differs = |(old, new): &&(Row, Row)| check.child_columns.iter().any(|place| old[*place] != new[*place]);
        let rows: Vec<&Row> = changes.iter().filter(differs).map(|(_, new)| new).collect();
        check_parents(context, child, check, rows.into_iter(), orphans.as_deref_mut()).await?;
    }
    Ok(())
}

async fn check_parents<'r>(
    context: &mut Context<'_>,
    child: &Table,
    check: &ForeignKeyCheck,
    rows: impl Iterator<Item = &'r Row>,
    orphans: Option<&mut Orphans>,
) -> Result<()> {
    let parent = &check.parent;
    let index = parent.index(check.parent_index).ok_or_else(|| Error::internal("a foreign key has no index"))?;
    let layout = IndexLayout::new(parent, index);
    let mut wanted: Vec<(Vec<u8>, &Row)> = Vec::new();
    for row in rows {
        let values: Vec<Value> = check.child_columns.iter().map(|place| row[*place].clone()).collect();
        if !values.iter().any(Value::is_null) {
            wanted.push((layout.prefix_key(&values), row));
        }
    }
    wanted.sort_by(|left, right| left.0.cmp(&right.0));
    wanted.dedup_by(|left, right| left.0 == right.0);
    for (key, _) in &wanted {
        depend_on(context.txn, key);
    }
    // Only that it is there counts: a parent may be changed meanwhile.
    let there: Columns = Some([].into());
    // Entries of other indexes are not what a deletion locks.
    let lock = lock_of_rows(context).filter(|_| index.id == parent.primary.id);
    let found = match wanted.as_slice() {
        [] => return Ok(()),
        [(key, _)] => vec![context.txn.get_columns(key, lock, &there).await?],
        many => {
            let keys: Vec<_> = many.iter().map(|(key, _)| key.clone()).collect();
            context.txn.get_many_columns(&keys, lock, &there).await?
        }
    };
    let mut missing = wanted.into_iter().zip(found).filter(|(_, found)| found.is_none()).map(|(wanted, _)| wanted);
    if let Some(orphans) = orphans {
        // Other tables do not change meanwhile: one row tells as much as all.
        let count = if parent.id == child.id { usize::MAX } else { 1 };
        for (key, row) in missing.take(count) {
            let bytes = LISTED + key.len();
            if orphans.insert(key, row.clone()).is_none() {
                context.env.memory.charge(row, bytes)?;
            }
        }
        return Ok(());
    }
    match missing.next() {
        None => Ok(()),
        Some((_, row)) => {
            let (name, columns) = (&check.key.name, &check.key.columns);
            Err(violation::no_parent(context.env, child, name, columns, row, &parent.name))
        }
    }
}

/// What keeps a row from being deleted while another refers to it, where that is not left to the commit.
fn lock_of_rows(context: &Context<'_>) -> Option<(LockMode, LockWait)> {
    (context.txn.isolation() == Isolation::ReadCommitted).then_some((LockMode::KeyShare, LockWait::Wait))
}

/// Rows of a parent were deleted.
pub async fn parents_gone(
    context: &mut Context<'_>,
    parent: &Table,
    actions: &[ForeignKeyAction],
    rows: &[Row],
) -> Result<()> {
    follow(context, actions, Batch { table: parent, cause: None, changes: Changes::Gone(rows.into()) }).await
}

/// Rows of a parent were changed.
pub async fn parents_changed(
    context: &mut Context<'_>,
    parent: &Table,
    actions: &[ForeignKeyAction],
    changes: &[(Row, Row)],
) -> Result<()> {
    follow(context, actions, Batch { table: parent, cause: None, changes: Changes::Replaced(changes.into()) }).await
}

/// Rows of one table that were changed together.
struct Batch<'a> {
    table: &'a Table,
    /// What made them follow their parents; `None`: the statement itself changed them.
    cause: Option<&'a ForeignKeyAction>,
    changes: Changes<'a>,
}

enum Changes<'a> {
    Gone(Cow<'a, [Row]>),
    /// Old and new rows.
    Replaced(Cow<'a, [(Row, Row)]>),
}

impl Changes<'_> {
    fn rule(&self, key: &ForeignKey) -> ForeignKeyRule {
        match self {
            Changes::Gone(_) => key.on_delete,
            Changes::Replaced(_) => key.on_update,
        }
    }

    /// Old rows whose key is no longer theirs, with the new one if there is one.
    fn of_key(&self, columns: &[usize]) -> Vec<(&Row, Option<&Row>)> {
        match self {
            Changes::Gone(rows) => rows.iter().map(|old| (old, None)).collect(),
            Changes::Replaced(changes) => {
                let differs = |(old, new): &&(Row, Row)| columns.iter().any(|place| old[*place] != new[*place]);
                changes.iter().filter(differs).map(|(old, new)| (old, Some(new))).collect()
            }
        }
    }
}

/// Lets children follow the rows of `first`, and theirs follow them, until nothing changes any more.
async fn follow<'a>(context: &mut Context<'_>, actions: &'a [ForeignKeyAction], first: Batch<'a>) -> Result<()> {
    let of_table = |table: &Table| {
        let id = table.id;
        actions.iter().filter(move |action| action.key.parent == id)
    };
    let mut batches = vec![first];
    let mut place = 0;
    while place < batches.len() {
        for action in of_table(batches[place].table) {
            let followed = Box::pin(move_children(context, &batches[place], action)).await?;
            batches.extend(followed);
        }
        place += 1;
    }
    for batch in &batches {
        for action in of_table(batch.table) {
            if batch.changes.rule(&action.key) == ForeignKeyRule::NoAction {
                Box::pin(refuse_children(context, batch, action)).await?;
            }
        }
        if let (Some(cause), Changes::Replaced(changes)) = (batch.cause, &batch.changes) {
            Box::pin(check_followers(context, cause, changes)).await?;
        }
    }
    Ok(())
}

/// Does to the children of a batch what the rule says; those that changed.
async fn move_children<'a>(
    context: &mut Context<'_>,
    batch: &Batch<'_>,
    action: &'a ForeignKeyAction,
) -> Result<Option<Batch<'a>>> {
    let rule = batch.changes.rule(&action.key);
    if rule == ForeignKeyRule::NoAction {
        return Ok(None);
    }
    if rule == ForeignKeyRule::Restrict {
        return refuse_children(context, batch, action).await.map(|()| None);
    }
    let layout = TableLayout::new(action.child.clone());
    // All are found before any is changed: a row may take over the key that another one had.
    let (mut gone, mut replaced) = (Vec::new(), Vec::new());
    for (old, new) in batch.changes.of_key(&action.parent_columns) {
        let children = find_children(context, &layout, action, old, usize::MAX).await?;
        // What follows a parent is written like any other row.
        let keys = children.iter().map(|row| layout.primary.row_key(row)).collect();
        context.txn.get_many(keys, Some((LockMode::Update, LockWait::Wait))).await?;
        match (rule, new) {
            _ if children.is_empty() => {}
            (ForeignKeyRule::Cascade, None) => gone.extend(children),
            (ForeignKeyRule::Cascade, Some(new)) => {
                let key = key_of_children(context, batch.table, action, new)?;
                replaced.extend(children.into_iter().map(|row| with_key(row, &key)));
            }
            (_, new) => {
                for row in children {
                    let key = key_without_parent(context, action, rule, new.is_none()).await?;
                    replaced.push(with_key(row, &key));
                }
            }
        }
    }
    layout.delete(context.txn, &gone).await?;
    for (_, new) in &replaced {
        check_row(context, &action.child, &action.checks, new).await?;
    }
    replace(context, &layout, &replaced).await?;
    let changes = match (gone.is_empty(), replaced.is_empty()) {
        (true, true) => return Ok(None),
        (false, _) => Changes::Gone(gone.into()),
        (true, false) => Changes::Replaced(replaced.into()),
    };
    Ok(Some(Batch { table: &action.child, cause: Some(action), changes }))
}

/// Places and new values of the children's key: those of the parent's new row.
fn key_of_children(
    context: &Context<'_>,
    parent: &Table,
    action: &ForeignKeyAction,
    new: &Row,
) -> Result<Vec<(usize, Value)>> {
    let value = |(from, to): (&usize, usize)| {
        let (from_ty, to_ty) = (&parent.columns[*from].ty, &action.child.columns[to].ty);
        let value = match &new[*from] {
            same if from_ty == to_ty || same.is_null() => same.clone(),
            other => cast(other, from_ty, to_ty, CastKind::Assignment, &context.env.types)?,
        };
        Ok((to, value))
    };
    action.parent_columns.iter().zip(child_places(action)).map(value).collect()
}

/// Places and values of a child's key when its parent is no more: NULL or defaults, in the columns that the key names.
async fn key_without_parent(
    context: &mut Context<'_>,
    action: &ForeignKeyAction,
    rule: ForeignKeyRule,
    is_gone: bool,
) -> Result<Vec<(usize, Value)>> {
    let mut key = Vec::with_capacity(action.key.columns.len());
    for (at, column) in action.key.columns.iter().enumerate().filter(|(_, column)| action.key.sets(**column, is_gone)) {
        let Some(place) = action.child.place(*column) else { continue };
        let default = action.defaults.get(at).filter(|_| rule == ForeignKeyRule::SetDefault);
        let value = match default {
            Some(default) => context.evaluate(std::slice::from_ref(default), &[]).await?.pop().unwrap_or_default(),
            None => Value::Null,
        };
        key.push((place, value));
    }
    Ok(key)
}

/// The row before and after its key changed.
fn with_key(row: Row, key: &[(usize, Value)]) -> (Row, Row) {
    let mut new = row.clone();
    for (place, value) in key {
        new[*place] = value.clone();
    }
    (row, new)
}

/// Places of the referencing columns, in the order of `action.parent_columns`.
fn child_places(action: &ForeignKeyAction) -> Vec<usize> {
    action.key.columns.iter().filter_map(|id| action.child.place(*id)).collect()
}

/// Fails if a child points to a key that no row has any more. RESTRICT does not ask whether another row has it now.
async fn refuse_children(context: &mut Context<'_>, batch: &Batch<'_>, action: &ForeignKeyAction) -> Result<()> {
    let changed = batch.changes.of_key(&action.parent_columns);
    if changed.is_empty() {
        return Ok(());
    }
    let parent = batch.table;
    let layout = TableLayout::new(action.child.clone());
    for (old, _) in changed {
        if find_children(context, &layout, action, old, 1).await?.is_empty() {
            continue;
        }
        if batch.changes.rule(&action.key) == ForeignKeyRule::NoAction
            && let Some(index) = parent.unique_over(&action.key.parent_columns)
        {
            let key = IndexLayout::new(parent, index).row_key(old);
            depend_on(context.txn, &key);
            if context.txn.get_columns(&key, None, &Some([].into())).await?.is_some() {
                continue;
            }
        }
        let (child, name) = (&action.child, &action.key.name);
        return Err(violation::still_referenced(context.env, parent, &action.parent_columns, old, child, name));
    }
    Ok(())
}

/// Checks all foreign keys of rows that followed their parents. A row that changed again is left to the later batch.
async fn check_followers(context: &mut Context<'_>, cause: &ForeignKeyAction, changes: &[(Row, Row)]) -> Result<()> {
    let layout = TableLayout::new(cause.child.clone());
    let keys = changes.iter().map(|(_, new)| layout.primary.row_key(new)).collect();
    let stored = context.txn.get_many(keys, None).await?;
    let mut rows = Vec::with_capacity(changes.len());
    for ((_, new), stored) in changes.iter().zip(stored) {
        if stored.is_some_and(|stored| stored == layout.row_pair(new).1) {
            rows.push(new.clone());
        }
    }
    check_children(context, &cause.child, &cause.foreign_keys, &rows, None).await
}

/// Whole rows of the child table that point to `parent_row`, up to `most`.
async fn find_children(
    context: &mut Context<'_>,
    layout: &TableLayout,
    action: &ForeignKeyAction,
    parent_row: &Row,
    most: usize,
) -> Result<Vec<Row>> {
    let child = &action.child;
    let values: Vec<&Value> = action.parent_columns.iter().map(|place| &parent_row[*place]).collect();
    if values.iter().any(|value| value.is_null()) {
        return Ok(Vec::new());
    }
    let places = child_places(action);
    let index = action.child_index.and_then(|id| child.index(id)).unwrap_or(&child.primary);
    let index_layout = IndexLayout::new(child, index);
    let ordered: Vec<Value> = index_layout
        .columns
        .iter()
        .map_while(|column| places.iter().position(|place| *place == column.place))
        .map(|position| values[position].clone())
        .collect();
    let span = index_layout.prefix_span(if action.child_index.is_some() { &ordered } else { &[] });
    if context.txn.isolation() != Isolation::Serializable {
        context.txn.must_stay_valid(span.clone(), &None);
    }
    let matches = |row: &Row| places.iter().zip(&values).all(|(place, value)| row[*place] == **value);
    let is_primary = index.id == child.primary.id;
    read_children(context, layout, span, is_primary, &matches, most).await
}

async fn read_children(
    context: &mut Context<'_>,
    layout: &TableLayout,
    span: Span,
    is_primary: bool,
    matches: &(dyn Fn(&Row) -> bool + Sync),
    most: usize,
) -> Result<Vec<Row>> {
    let (mut rows, lock) = (Vec::new(), lock_of_rows(context));
    let mut next = Some(span);
    while let Some(span) = next.filter(|_| rows.len() < most) {
        let page = context.txn.scan(Scan { limit: Some(1_024), lock, ..Scan::all(span) }).await?;
        next = page.resume;
        let values: Vec<bytes::Bytes> = if is_primary {
            page.pairs.into_iter().map(|(_, value)| value).collect()
        } else {
            let key = |suffix: &bytes::Bytes| [layout.primary.prefix.as_slice(), suffix].concat();
            let keys: Vec<Vec<u8>> = page.pairs.iter().map(|(_, suffix)| key(suffix)).collect();
            context.txn.get_many(keys, None).await?.into_iter().flatten().collect()
        };
        for value in values {
            let row = layout.decode(&value)?;
            if rows.len() < most && matches(&row) {
                context.env.memory.charge(&row, LISTED)?;
                rows.push(row);
            }
        }
    }
    Ok(rows)
}

//! The search for the rows that refer to some keys of a parent, with one request for each range and each thousand keys.
//!
//! ```text
//!   an index begins with the foreign key   a span for each key; a cascade takes the keys of the rows from its entries
//!   otherwise                              keys that the primary key cannot distinguish share one scan of the rows
//! ```

use super::foreign_key::{cast_key_to_parent_types, parent_row_lock};
use super::presence;
use crate::catalog::read_filter;
use crate::dml::Row;
use crate::dml::stored_rows::StoredRowCursor;
use crate::eval::Env;
use crate::hashed::new_join_table;
use crate::keys::IndexLayout;
use crate::layout::TableLayout;
use crate::memory::LIST_ROW_OVERHEAD;
use bytes::Bytes;
use quorate_planner::plan::ForeignKeyLink;
use quorate_storage::Span;
use quorate_txn::{Isolation, LockMode, LockWait, Scan, Transaction, UsedColumns};
use quorate_types::error::Result;
use quorate_types::{CastKind, Value, cast, interrupt};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum entries in a page of children, and the number of keys whose children are searched for together.
const MAX_ENTRIES_PER_PAGE: usize = 1_024;
/// Maximum hashes that the filters of one search send with the commit.
const MAX_FILTER_HASHES: usize = 65_536;

/// The scans of one search.
struct ChildRowSearch {
    /// The spans left to scan, each with the positions of its keys.
    open: Vec<(Span, Vec<usize>)>,
    lock: Option<(LockMode, LockWait)>,
}

impl ChildRowSearch {
    /// Begins a search for the children of `keys`, on whose result the commit depends.
    fn begin(
        txn: &mut Transaction,
        env: &Env,
        layout: &TableLayout,
        link: &ForeignKeyLink,
        keys: &[Row],
    ) -> Result<ChildRowSearch> {
        // The keys of rows hold the bytes of strings, so they cannot narrow a search by a nondeterministic collation.
        let narrows = link.child_index.is_some() || has_bytewise_equality(link);
        let searched = if narrows { link.child_columns.as_slice() } else { &[] };
        let (index, mut prefixes) = (layout.index(link.child_index), BTreeMap::<Vec<u8>, Vec<usize>>::new());
        for (at, key) in keys.iter().enumerate() {
            let Some(key) = cast_key_to_child_types(env, link, key) else { continue };
            prefixes.entry(index.key_prefix_from_positions(searched, &key)).or_default().push(at);
        }
        let open: Vec<_> = prefixes.into_iter().map(|(key, at)| (Span::prefix(&key), at)).collect();
        if open.is_empty() {
            return Ok(ChildRowSearch { open, lock: None });
        }
        let used =
            if link.child_index.is_none() { search_read_dependency(txn, env, link, keys, open.len()) } else { None };
        open.iter().for_each(|(span, _)| txn.require_valid_at_commit(span.clone(), &used));
        // A firm lock on the parent keeps new children out, so the search needs no locks if it sees the earlier ones.
        txn.check_former_holders()?;
        Ok(ChildRowSearch {
            open,
            lock: parent_row_lock(txn).filter(|_| link.child_index.is_some() || !txn.has_firm_locks()),
        })
    }

    /// Reads up to `limit` entries of each of the next spans. `take` gets the value of each, with the positions of the span's keys.
    async fn read(
        &mut self,
        txn: &mut Transaction,
        limit: usize,
        take: &mut (dyn FnMut(Bytes, &[usize]) -> Result<()> + Send),
    ) -> Result<()> {
        let (later, limit) = (self.open.split_off(self.open.len().min(MAX_ENTRIES_PER_PAGE)), Some(limit as u64));
        let scans = self.open.iter().map(|(span, _)| Scan { limit, lock: self.lock, ..Scan::all(span.clone()) });
        let scans: Vec<Scan> = scans.collect();
        let pages = txn.scan_many(&scans, &None).await?;
        for (page, (_, keys)) in pages.into_iter().zip(std::mem::take(&mut self.open)) {
            interrupt::spend_and_yield(1 + page.pairs.len()).await?;
            page.pairs.into_iter().try_for_each(|(_, value)| take(value, &keys))?;
            self.open.extend(page.resume.map(|rest| (rest, keys)));
        }
        self.open.extend(later);
        Ok(())
    }
}

/// The layout for a search of children, which needs only their primary and foreign key.
pub(super) fn search_layout(link: &ForeignKeyLink) -> TableLayout {
    let is_in_key = |column| link.child.primary.columns.iter().any(|key| key.column == column);
    TableLayout::new(link.child.clone())
        .with_large_values_of(|place, it| link.child_columns.contains(&place) || is_in_key(it.id))
}

/// Whether only strings with the same bytes are equal in the parent's key.
pub(super) fn has_bytewise_equality(link: &ForeignKeyLink) -> bool {
    link.types().all(|(_, parent)| parent.inexact_collation().is_none())
}

/// A parent's key in the types of the child, if it has an equal there: 1.5 has none among integers.
fn cast_key_to_child_types(env: &Env, link: &ForeignKeyLink, key: &[Value]) -> Option<Row> {
    if !link.converts {
        return Some(key.to_vec());
    }
    let convert = |(value, (child, parent))| cast(value, parent, child, CastKind::Assignment, &env.types).ok();
    let converted: Row = key.iter().zip(link.types()).map(convert).collect::<Option<_>>()?;
    cast_key_to_parent_types(env, link, &converted).is_ok_and(|back| back == key).then_some(converted)
}

/// The changes that matter to a search for the children of `keys` in so many spans of the table itself, which have other rows too.
fn search_read_dependency(
    txn: &Transaction,
    env: &Env,
    link: &ForeignKeyLink,
    keys: &[Row],
    spans: usize,
) -> UsedColumns {
    let filtered = || {
        let ids = link.child_columns.iter().map(|place| link.child.columns[*place].id.0);
        let columns = Vec::from_iter(ids.zip(link.types()).map(|(id, (child, parent))| (id, child, parent)));
        let keys = Vec::from_iter(keys.iter().filter_map(|key| cast_key_to_child_types(env, link, key)));
        txn.columns_for_filter(&read_filter::keys_filter(&columns, &keys))
    };
    let filters = txn.isolation() != Isolation::Serializable && keys.len() * spans <= MAX_FILTER_HASHES;
    let of_key = || Some(BTreeSet::from_iter(link.key.columns.iter().map(|column| column.0)).into_iter().collect());
    filters.then(filtered).flatten().or_else(of_key)
}

/// A parent's key as [`refers_to`] takes it; `None` if no child can have it.
pub(super) fn comparable_parent_key(env: &Env, link: &ForeignKeyLink, key: &[Value]) -> Option<Row> {
    cast_key_to_child_types(env, link, key).map(|key| link.comparable_key(key))
}

/// Whether a row of the child has the [`comparable_parent_key`] of a parent.
pub(super) fn refers_to(link: &ForeignKeyLink, row: &[Value], key: &[Value]) -> bool {
    let values = link.child_columns.iter().map(|place| &row[*place]);
    if has_bytewise_equality(link) { values.eq(key) } else { link.comparable_key(values.cloned()) == key }
}

/// For each of these parent keys, up to `most` child rows that refer to it, with only their primary and foreign key.
pub(super) async fn find_children(
    txn: &mut Transaction,
    env: &mut Env,
    layout: &TableLayout,
    link: &ForeignKeyLink,
    keys: &[Row],
    most: usize,
) -> Result<Vec<Vec<Row>>> {
    let txn = &mut *txn.with_large_values_of(&layout.loaded);
    let (mut search, mut found) =
        (ChildRowSearch::begin(txn, env, layout, link, keys)?, vec![Vec::<Row>::new(); keys.len()]);
    if search.open.is_empty() {
        return Ok(found);
    }
    let mut places = new_join_table::<Vec<usize>>();
    for (at, key) in keys.iter().enumerate() {
        let Some(key) = comparable_parent_key(env, link, key) else { continue };
        places.entry(key).or_default().push(at);
    }
    let is_in_key =
        |place| link.child_columns.contains(&place) || layout.primary.columns.iter().any(|key| key.place == place);
    let mut limit = most.saturating_mul(16).min(MAX_ENTRIES_PER_PAGE);
    while !search.open.is_empty() {
        let mut values = Vec::new();
        let take = &mut |value: Bytes, _: &[usize]| -> Result<()> {
            values.push(value);
            Ok(())
        };
        search.read(txn, limit, take).await?;
        let mut values = StoredRowCursor::of_entries(layout, link.child_index, values)?;
        while let Some(value) = values.next(txn).await? {
            interrupt::spend_and_yield(8).await?;
            let mut row = layout.decode(&value)?;
            row.iter_mut()
                .enumerate()
                .filter(|(place, _)| !is_in_key(*place))
                .for_each(|(_, value)| *value = Value::Null);
            let key = link.comparable_key(link.child_columns.iter().map(|place| row[*place].clone()));
            for at in places.get(&key).into_iter().flatten() {
                if found[*at].len() < most {
                    env.memory.charge(&row, LIST_ROW_OVERHEAD)?;
                    found[*at].push(row.clone());
                }
            }
        }
        search.open.retain(|(_, keys)| keys.iter().any(|at| found[*at].len() < most));
        limit = MAX_ENTRIES_PER_PAGE;
    }
    // A child that would fail the statement may be about to go. Cascades lock their children when they change them.
    if most == 1 && txn.has_firm_locks() {
        let children = Vec::from_iter(found.iter().flatten());
        Box::pin(presence::lock_children(txn, layout, &children, &link.child_columns)).await?;
    }
    Ok(found)
}

/// Whether the entries under a key in the searched index are those of its children, and no others. An index that repeats a column
/// may lack another, and one in a collation of its own may take other strings for equal than the parent does.
fn is_exact_child_index(link: &ForeignKeyLink, index: &IndexLayout) -> bool {
    let leading = || index.columns.iter().take(link.child_columns.len()).filter(|column| column.language.is_none());
    let leads_once = |place: &usize| leading().filter(|column| column.place == *place).count() == 1;
    link.child_index.is_some() && link.child_columns.iter().all(leads_once) && has_bytewise_equality(link)
}

/// Like [`find_children`], but returns the keys of the rows. If all are wanted, and an index lists just them, no row is read.
pub(super) async fn find_child_keys(
    txn: &mut Transaction,
    env: &mut Env,
    link: &ForeignKeyLink,
    keys: &[Row],
    most: usize,
) -> Result<Vec<Vec<Vec<u8>>>> {
    let layout = search_layout(link);
    let index = layout.index(link.child_index);
    if most < usize::MAX || !is_exact_child_index(link, index) {
        let found = find_children(txn, env, &layout, link, keys, most).await?;
        return Ok(found.iter().map(|rows| rows.iter().map(|row| layout.primary.row_key(row)).collect()).collect());
    }
    let (mut search, mut found) = (ChildRowSearch::begin(txn, env, &layout, link, keys)?, vec![Vec::new(); keys.len()]);
    let memory = &mut env.memory;
    let take = &mut |entry: Bytes, places: &[usize]| -> Result<()> {
        for at in places {
            let row_key = index.row_key_of(&layout.primary.prefix, &entry)?;
            memory.grow(LIST_ROW_OVERHEAD + row_key.len())?;
            found[*at].push(row_key);
        }
        Ok(())
    };
    while !search.open.is_empty() {
        search.read(txn, MAX_ENTRIES_PER_PAGE, take).await?;
    }
    Ok(found)
}

//! Writes the rows whose large values lie apart ([`quorate_storage::large_value`]).
//!
//! ```text
//!   a value of an updated row     is written as
//!   not read (`CarriedColumns`)   the reference that the stored row has
//!   read, and unchanged           the same
//!   new, or under a new key       a new reference, with the value attached
//! ```
//! Nothing here deletes a value: it is collected with the last version that refers to it.
//!
//! Invariant: references come from a read of the same key right before the write, so the commit fails if they are outdated.
//! Invariant: [`row::UNREAD_LARGE_VALUE`] is never stored.

use crate::change::RowChange;
use crate::dml::Row;
use crate::dml::store::TableStore;
use crate::eval::{Context, Env};
use crate::layout::{PairBuffer, PartialRow, TableLayout};
use quorate_storage::large_value::{LargeRow, LargeValue};
use quorate_txn::transaction::MAX_WRITE_BYTES;
use quorate_txn::{Client, Transaction, WriteBatch};
use quorate_types::error::{Error, Result};
use quorate_types::row::{self, InlineLimits, is_unread};
use quorate_types::{Value, interrupt};

/// A value stays in its row if it is shorter than `inline_row_size` divided by this: a lookup would cost more than it saves.
const MIN_LARGE_VALUE_SIZE_DIVISOR: usize = 8;
/// Each value is stored under a copy of its row's key. The copies of one row have at most so many bytes.
const MAX_KEY_COPY_BYTES: usize = 128 << 10;
/// Beyond this length of a key, a value must be long enough to be worth that copy.
const SHORT_KEY_BYTES: usize = 24;

/// The envelope to write for a row, if it is too wide to be written as it is.
pub fn envelope_if_too_wide(client: &Client, key: &[u8], row: &[u8]) -> Result<Option<Vec<u8>>> {
    if client.exceeds_inline_row_size(row.len()) && LargeRow::parse(row).is_none() {
        build_envelope(client, key, row, &[])
    } else {
        Ok(None)
    }
}

fn build_envelope(client: &Client, key: &[u8], row: &[u8], kept: &[LargeValue<'_>]) -> Result<Option<Vec<u8>>> {
    let max_row_bytes = client.inline_row_size() as usize;
    let limits = InlineLimits {
        max_row_bytes,
        min_value_bytes: (max_row_bytes / MIN_LARGE_VALUE_SIZE_DIVISOR)
            .max(key.len().saturating_sub(SHORT_KEY_BYTES))
            .max(1),
        max_values: MAX_KEY_COPY_BYTES / key.len(),
    };
    let Some(envelope) = row::move_values_out_of_line(row, kept, limits, &|| client.router().runtime().random_u64())?
    else {
        return Ok(None);
    };
    // A restore or a rewrite must be able to write the row with all its values attached.
    let unattached = kept.iter().filter(|(_, value)| value.is_none());
    let size =
        key.len() + envelope.len() + unattached.map(|(it, _)| size_of::<u32>() + it.length as usize).sum::<usize>();
    match size {
        ..=MAX_WRITE_BYTES => Ok(Some(envelope)),
        _ if kept.is_empty() => Ok(None),
        _ => Err(quorate_txn::Error::TooLarge { what: "a row", size, limit: MAX_WRITE_BYTES }.into()),
    }
}

/// New rows that may need an envelope, and wait to be written together.
#[derive(Default)]
pub(in crate::dml) struct PendingWideRows<'c> {
    rows: Vec<(&'c RowChange, PairBuffer)>,
    /// The size of their plain forms.
    pub bytes: usize,
}

impl<'c> PendingWideRows<'c> {
    /// Adds a change with the key and the plain form of its new row.
    pub fn push(&mut self, change: &'c RowChange, pair: PairBuffer) {
        self.bytes += pair.0.len() + pair.1.len();
        self.rows.push((change, pair));
    }

    /// Writes the rows, and leaves none.
    pub async fn write(&mut self, txn: &mut Transaction, client: &Client, layout: &TableLayout) -> Result<()> {
        let (updates, others): (Vec<_>, Vec<_>) = std::mem::take(self)
            .rows
            .into_iter()
            .partition(|(change, (key, _))| change.before().is_some_and(|old| layout.primary.row_key(old) == *key));
        let keys = Vec::from_iter(updates.iter().map(|(_, (key, _))| key.clone()));
        let mut part = Vec::new().into_iter();
        let mut batch = WriteBatch::default();
        for (at, (change, (key, row))) in updates.into_iter().chain(others).enumerate() {
            interrupt::spend_and_yield(8).await?;
            if part.len() == 0 && at < keys.len() {
                part = txn.without_large_values().get_many_partial(&keys[at..], None, &None).await?.into_iter();
            }
            let stored = part.next().flatten().unwrap_or_default();
            let kept = unchanged_large_values(layout, change, &row, &stored)?;
            batch.push(&key, Some(&build_envelope(client, &key, &row, &kept)?.unwrap_or(row)));
            crate::dml::store::flush(txn, &mut batch, crate::dml::store::WRITE_BATCH_FLUSH_BYTES).await?;
        }
        crate::dml::store::flush(txn, &mut batch, 0).await
    }
}

/// The large values of the `stored` row that a change leaves as they are. `plain` is the plain form of its new row.
fn unchanged_large_values<'s>(
    layout: &TableLayout,
    change: &RowChange,
    plain: &[u8],
    stored: &'s [u8],
) -> Result<Vec<LargeValue<'s>>> {
    let mut kept = Vec::new();
    let mut unread = change.row().iter().filter(|value| is_unread(value)).count();
    if let (RowChange::Update { old, new }, Some(stored)) = (change, LargeRow::parse(stored)) {
        for (reference, value) in stored.values() {
            // The value of a dropped column is given up.
            let Ok(at) = layout.all_columns.binary_search_by_key(&reference.column, |(id, ..)| *id) else { continue };
            let (id, place, _) = layout.all_columns[at];
            let mut before = Vec::new();
            row::encode_row([(id, &old[place])], &mut before);
            if row::have_equal_columns(&before, plain, &[id])? {
                kept.push((reference, value));
                unread -= usize::from(is_unread(&new[place]));
            }
        }
    }
    if unread == 0 { Ok(kept) } else { Err(Error::internal("a large value that was not read has lost its row")) }
}

/// Makes the error of a refused row again with the values that were not read or not decoded, since its DETAIL shows them.
pub(in crate::dml) async fn rebuild_error_with_full_row(
    context: &mut Context<'_>,
    store: TableStore<'_>,
    row: &[Value],
    error: Error,
    refuse: impl FnOnce(&Env, &Row) -> Result<()>,
) -> Result<()> {
    if let Some(partial) = PartialRow::of(store.layout, row) {
        refuse(context.env, &partial.decode_whole_row()?)?;
    } else if row.iter().any(is_unread)
        && let Some(stored) = context.txn.get(&store.layout.primary.row_key(row), None).await?
    {
        let stored = TableLayout::new(store.layout.table.clone()).decode(&stored)?;
        let whole = row.iter().zip(stored).map(|(own, stored)| if is_unread(own) { stored } else { own.clone() });
        refuse(context.env, &whole.collect())?;
    }
    Err(error)
}

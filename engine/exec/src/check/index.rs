//! Checks a secondary index against the rows. One scan compares sums of hashes; entries are looked up only if the sums
//! differ.

use super::TableChecker;
use crate::eval::Context;
use crate::layout::TableLayout;
use quorate_storage::Span;
use quorate_txn::Scan;
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Keys that one request looks up.
const KEYS_PER_REQUEST: usize = 2048;

/// The number of entries and the sum of their hashes, which does not depend on their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct EntryChecksum(u64, u64);

impl EntryChecksum {
    pub(super) fn add(&mut self, key: &[u8], value: &[u8]) {
        let mut hasher = DefaultHasher::new();
        (key, value).hash(&mut hasher);
        self.merge(EntryChecksum(1, hasher.finish()));
    }

    pub(super) fn merge(&mut self, other: EntryChecksum) {
        *self = EntryChecksum(self.0 + other.0, self.1.wrapping_add(other.1));
    }
}

/// Calls `visit` with each entry that a row should have in the secondary index at position `place`.
pub(super) fn for_each_expected_entry(
    layout: &TableLayout,
    place: usize,
    row: &[Value],
    visit: &mut dyn FnMut(&[u8], &[u8]),
) -> Result<()> {
    layout.for_each_entry(Some(place), row, visit)
}

impl TableChecker {
    pub(super) async fn check_index(
        &mut self,
        context: &mut Context<'_>,
        place: usize,
        derived: EntryChecksum,
    ) -> Result<()> {
        let (mut stored, mut rest) =
            (EntryChecksum::default(), Some(Span::prefix(&self.layout.secondary[place].prefix)));
        while let Some(span) = rest {
            let page = context.txn.scan(Scan::all(span)).await?;
            interrupt::spend_and_yield(page.pairs.len()).await?;
            page.pairs.iter().for_each(|(key, value)| stored.add(key, value));
            rest = page.resume;
        }
        if stored == derived {
            return Ok(());
        }
        let subject = format!("index {}", self.layout.table.indexes[place].name);
        self.find_missing(context, place, &subject).await?;
        self.find_orphaned_entries(context, place, &subject).await
    }

    /// Reports the rows whose index entries are missing.
    async fn find_missing(&mut self, context: &mut Context<'_>, place: usize, subject: &str) -> Result<()> {
        let mut rest = Some(Span::prefix(&self.layout.primary.prefix));
        while let Some(span) = rest {
            let page = context.txn.scan(Scan::all(span)).await?;
            rest = page.resume;
            let mut wanted = Vec::new();
            for (row_key, value) in &page.pairs {
                // A row that cannot be decoded has been reported already.
                let Ok(row) = self.decode_row(context, value).await else { continue };
                for_each_expected_entry(&self.layout, place, &row, &mut |key, value| {
                    wanted.push((row_key, key.to_vec(), value.to_vec()))
                })?;
            }
            for wanted in wanted.chunks(KEYS_PER_REQUEST) {
                interrupt::spend_and_yield(wanted.len()).await?;
                let keys = wanted.iter().map(|(_, key, _)| key.clone()).collect();
                for ((row_key, _, value), stored) in wanted.iter().zip(context.txn.get_many(keys, None).await?) {
                    match stored {
                        None => self.record_failure(subject, row_key, "has no entry"),
                        Some(stored) if stored != *value => {
                            self.record_failure(subject, row_key, "has the entry of another row")
                        }
                        Some(_) => {}
                    }
                }
            }
        }
        Ok(())
    }

    /// Reports the index entries that belong to no row.
    async fn find_orphaned_entries(&mut self, context: &mut Context<'_>, place: usize, subject: &str) -> Result<()> {
        let index = self.layout.secondary[place].clone();
        let primary = self.layout.primary.prefix.clone();
        let mut rest = Some(Span::prefix(&index.prefix));
        while let Some(span) = rest {
            let page = context.txn.scan(Scan { limit: Some(KEYS_PER_REQUEST as u64), ..Scan::all(span) }).await?;
            interrupt::spend_and_yield(page.pairs.len()).await?;
            rest = page.resume;
            let row_key = |key: &[u8], entry: &[u8]| match index.is_inverted() {
                true => index.row_key_of_entry(&primary, key),
                false => index.row_key_of(&primary, entry),
            };
            let keys: Vec<_> =
                page.pairs.iter().map(|(key, entry)| row_key(key, entry).unwrap_or_else(|_| primary.clone())).collect();
            let part = context.txn.get_many_partial(&keys, None, &None).await?;
            if let Some((unchecked, _)) = page.pairs.get(part.len()) {
                rest = Some(Span { start: unchecked.to_vec(), ..Span::prefix(&index.prefix) });
            }
            for ((key, entry), stored) in page.pairs.iter().zip(part) {
                let Some(stored) = stored else {
                    self.record_failure(subject, key, "leads to no row");
                    continue;
                };
                let Ok(row) = self.decode_row(context, &stored).await else { continue };
                let mut is_derived = false;
                for_each_expected_entry(&self.layout, place, &row, &mut |own, value| {
                    is_derived |= *key == *own && *entry == *value
                })?;
                if !is_derived {
                    self.record_failure(subject, key, "leads to a row with other values");
                }
            }
        }
        Ok(())
    }
}

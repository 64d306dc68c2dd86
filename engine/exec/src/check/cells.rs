//! Checks a vector index against the rows: the last note of each row, or else its home, must have the sketch of its vector. As for
//! other indexes, rows are looked up only if two sums of hashes differ.

use super::index::{EntryChecksum, for_each_expected_entry};
use super::{TableChecker, error_as_finding};
use crate::cells::{IndexInconsistency, VectorIndexLayout, VectorIndexRecord, verify};
use crate::eval::Context;
use crate::memory::MemoryCharge;
use quorate_storage::Span;
use quorate_txn::{Scan, TxnId};
use quorate_types::error::Result;
use std::collections::BTreeMap;

/// Bytes of an entry of a map, besides those of its key.
const ENTRY_OVERHEAD_BYTES: usize = 96;

/// The entry that a build would write for this sketch; none for a removal.
fn expected_checksum(space: &VectorIndexLayout, key: &[u8], sketch: &[u8]) -> EntryChecksum {
    let mut sum = EntryChecksum::default();
    if !sketch.is_empty() {
        sum.add(&space.note_key(TxnId(0), key), sketch);
    }
    sum
}

/// Entries by the keys of their rows, without the prefix.
struct EntriesByRowKey {
    rows: BTreeMap<Vec<u8>, EntryChecksum>,
    charge: MemoryCharge,
}

impl EntriesByRowKey {
    fn new(context: &Context<'_>) -> EntriesByRowKey {
        EntriesByRowKey {
            rows: BTreeMap::new(),
            charge: context.env.facts.memory.reserve("the check of a vector index"),
        }
    }

    fn set(&mut self, key: &[u8], entry: EntryChecksum) -> Result<()> {
        match self.rows.insert(key.to_vec(), entry) {
            Some(_) => Ok(()),
            None => self.charge.grow(key.len() + ENTRY_OVERHEAD_BYTES),
        }
    }
}

impl TableChecker {
    pub(super) async fn check_cells(
        &mut self,
        context: &mut Context<'_>,
        place: usize,
        derived: EntryChecksum,
    ) -> Result<()> {
        let Some(space) = self.layout.secondary[place].space.clone() else { return Ok(()) };
        let subject = format!("index {}", self.layout.table.indexes[place].name);
        let (mut noted, mut stored) = (EntriesByRowKey::new(context), EntryChecksum::default());
        let verified = verify(context.txn, &space, &mut |found| match found {
            VectorIndexRecord::Note(key, sketch) => noted.set(key, expected_checksum(&space, key, sketch)),
            VectorIndexRecord::Home(key, _) if noted.rows.contains_key(key) => Ok(()),
            VectorIndexRecord::Home(key, sketch) => {
                stored.merge(expected_checksum(&space, key, sketch));
                Ok(())
            }
        })
        .await;
        let flaws = match verified {
            Ok(flaws) => flaws,
            Err(error) => {
                let (reason, prefix) = (error_as_finding(error)?, self.layout.secondary[place].prefix.clone());
                self.record_failure(&subject, &prefix, &format!("cannot be read: {reason}"));
                return Ok(());
            }
        };
        flaws.into_iter().for_each(|IndexInconsistency { key, what }| self.record_failure(&subject, &key, what));
        noted.rows.values().for_each(|entry| stored.merge(*entry));
        if stored != derived {
            drop(noted);
            self.report_mismatched_rows(context, (place, &space), &subject).await?;
        }
        Ok(())
    }

    /// Reports each row on which the index and the table disagree.
    async fn report_mismatched_rows(
        &mut self,
        context: &mut Context<'_>,
        (place, space): (usize, &VectorIndexLayout),
        subject: &str,
    ) -> Result<()> {
        let (mut held, prefix) = (EntriesByRowKey::new(context), self.layout.primary.prefix.clone());
        verify(context.txn, space, &mut |found| match found {
            VectorIndexRecord::Home(key, _) if held.rows.contains_key(key) => Ok(()),
            VectorIndexRecord::Note(key, sketch) | VectorIndexRecord::Home(key, sketch) => {
                held.set(key, expected_checksum(space, key, sketch))
            }
        })
        .await?;
        let (none, mut rest) = (EntryChecksum::default(), Some(Span::prefix(&prefix)));
        while let Some(span) = rest {
            let page = context.txn.scan(Scan::all(span)).await?;
            rest = page.resume;
            for (key, value) in &page.pairs {
                let (stored, mut derived) = (held.rows.remove(&key[prefix.len()..]).unwrap_or(none), none);
                // A row that cannot be decoded has been reported already.
                let Ok(row) = self.decode_row(context, value).await else { continue };
                for_each_expected_entry(&self.layout, place, &row, &mut |key, value| derived.add(key, value))?;
                if stored != derived {
                    self.record_failure(
                        subject,
                        key,
                        if stored == none { "has no entry" } else { "has an entry with other values" },
                    );
                }
            }
        }
        for (key, _) in held.rows.iter().filter(|(_, stored)| **stored != none) {
            self.record_failure(subject, &[&prefix[..], &key[..]].concat(), "has an entry, but no row");
        }
        Ok(())
    }
}

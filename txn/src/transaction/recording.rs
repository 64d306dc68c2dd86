//! The record of a transaction: entries that are committed with its writes, for the readers of changes.
//!
//! ```text
//!   while it runs   ff 00 · subject · position -> entry       among its writes, but beyond the keys that reads and commits see
//!   at the commit   k · number · tag -> entries               the pieces of each subject, beside the key of their first entry
//! ```
//! So entries are undone, counted and spilled as writes are, and a commit gains one key for each subject, unless its record is long.
//! [`crate::mvcc::piece`] has the stored form. The map does not know what an entry says.

use super::handle::Transaction;
use super::overlay::WriteRef;
use crate::error::{Error, Result};
use crate::mvcc::piece;
use bytes::{Buf, Bytes};
use quorate_storage::Span;
use quorate_storage::keys::END_PREFIX;
use quorate_storage::mutation::planted;

/// The first bytes of the keys of entries.
const ENTRIES: [u8; 2] = [END_PREFIX, 0];
/// Maximum bytes of a piece, unless it has a single entry.
pub(super) const PIECE_BYTES: usize = 128 << 10;

/// All keys that a transaction buffers, including those of entries.
pub(super) fn buffered_keys() -> Span {
    Span { end: Span::prefix(&ENTRIES).end, ..Span::all() }
}

/// A part of a transaction's record.
#[derive(Clone, Copy, Debug)]
pub struct RecordEntry<'a> {
    /// Entries of different subjects never share a piece.
    pub subject: u32,
    /// The entry is found by those who read the changes of the spans with its subject's keys. This is one of them, and should be
    /// one that the transaction writes.
    pub neighbour: &'a [u8],
    /// Entries are joined without a separator.
    pub bytes: &'a [u8],
    /// Whether the versions say as much, as long as the record has no other entry.
    pub is_evident: bool,
}

impl RecordEntry<'_> {
    fn of(write: WriteRef<'_>) -> Result<RecordEntry<'_>> {
        let read = || {
            let subject = write.key.strip_prefix(&ENTRIES)?.try_get_u32().ok()?;
            let mut bytes = write.value?;
            let (is_evident, length) = (bytes.try_get_u8().ok()? == 1, bytes.try_get_u32().ok()?);
            let neighbour = bytes.split_off(..length as usize)?;
            Some(RecordEntry { subject, neighbour, bytes, is_evident })
        };
        read().ok_or_else(|| Error::Stopped("an entry of a transaction's record is malformed".into()))
    }
}

impl Transaction {
    /// Adds an entry to the record. It counts as a write. Needs [`Feature::OperationRecords`](quorate_storage::Feature).
    pub fn record(&mut self, entry: RecordEntry<'_>) {
        let RecordEntry { subject, neighbour, bytes, is_evident } = entry;
        let key = [&ENTRIES[..], &subject.to_be_bytes(), &self.overlay.mark().to_be_bytes()].concat();
        let value = [&[u8::from(is_evident)][..], &(neighbour.len() as u32).to_be_bytes(), neighbour, bytes].concat();
        self.put_any(key, value);
        self.begin_recording(subject);
    }

    /// Makes a subject one of the record's, before it has an entry.
    pub fn begin_recording(&mut self, subject: u32) {
        if let Err(place) = self.subjects.binary_search(&subject) {
            self.subjects.insert(place, subject);
        }
    }

    /// Whether a subject is one of the record's. A rollback to a mark does not change that.
    #[inline]
    pub fn is_recording(&self, subject: u32) -> bool {
        self.has_record() && self.subjects.binary_search(&subject).is_ok()
    }

    /// Whether the record has any subject.
    #[inline]
    pub fn has_record(&self) -> bool {
        !self.subjects.is_empty()
    }

    /// The value that the transaction itself has last given to `key`, with only those large values that it has written.
    ///
    /// # Errors
    /// Spilled writes cannot be read from disk.
    pub fn own_value(&self, key: &[u8]) -> Result<Option<Bytes>> {
        Ok(self.overlay.get(key)?.flatten())
    }

    /// Writes the entries as pieces, or nothing if that fails. No read may follow, since it would see them.
    #[crate::boxed]
    pub(super) async fn seal_record(&mut self) -> Result<()> {
        if self.is_record_evident()? || planted("record-dropped") {
            return Ok(());
        }
        let mark = self.mark();
        self.write_pieces().await.inspect_err(|_| self.rollback_to(mark))
    }

    fn is_record_evident(&self) -> Result<bool> {
        let mut entries = self.overlay.iter(&Span::prefix(&ENTRIES), false);
        let Some(first) = entries.advance()? else { return Ok(true) };
        Ok(RecordEntry::of(first)?.is_evident && entries.advance()?.is_none())
    }

    async fn write_pieces(&mut self) -> Result<()> {
        let (mut rest, mut last) = (Span::prefix(&ENTRIES), None);
        while let Some(Piece { subject, neighbour, value }) = self.join_entries(&mut rest)? {
            // Numbers begin anew, so that the commits of one row share a key and leave one tombstone.
            let number = last.filter(|(before, _)| *before == subject).map_or(0, |(_, number)| number + 1);
            self.put_any(piece::key(&neighbour, number), value);
            last = Some((subject, number));
            self.make_room().await?;
            if number > 0 {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    /// Joins the first entries of `rest`, and moves it behind them.
    fn join_entries(&self, rest: &mut Span) -> Result<Option<Piece>> {
        let (mut entries, mut joined) = (self.overlay.iter(rest, false), None);
        while let Some(write) = entries.advance()? {
            let RecordEntry { subject, neighbour, bytes, .. } = RecordEntry::of(write)?;
            let is_full = |piece: &Piece| piece.subject != subject || piece.value.len() + bytes.len() > PIECE_BYTES;
            if joined.as_ref().is_some_and(is_full) {
                rest.start = write.key.to_vec();
                return Ok(joined);
            }
            let begin = || Piece { subject, neighbour: neighbour.to_vec(), value: piece::MARK.to_vec() };
            joined.get_or_insert_with(begin).value.extend_from_slice(bytes);
        }
        rest.start.clone_from(&rest.end);
        Ok(joined)
    }
}

struct Piece {
    subject: u32,
    neighbour: Vec<u8>,
    value: Vec<u8>,
}

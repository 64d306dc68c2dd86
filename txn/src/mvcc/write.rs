//! The writes of a commit: new versions in place, with guards on the replaced ones that move them to History.

use super::{piece, version};
use crate::TxnId;
use bytes::Bytes;
use quorate_storage::engine::{EngineView, SortedLookup};
use quorate_storage::large_value::{self, LargeRow};
use quorate_storage::mutation::planted;
use quorate_storage::sorted::{KeyBounds, SortedBlock};
use quorate_storage::{Error, Guard, GuardCondition, Keyspace, Op};

/// Maximum number of keys that one entry undoes, and the bytes after which the entry ends.
const MAX_UNDO_KEYS_PER_ENTRY: usize = 2048;
const MAX_UNDO_BYTES_PER_ENTRY: usize = 512 << 10;

/// Guards and writes of one Raft entry under construction.
#[derive(Debug, Default)]
pub struct EntryBatch {
    /// Conditions at apply.
    pub guards: Vec<Guard>,
    pub ops: Vec<Op>,
}

impl EntryBatch {
    /// An empty batch with room for the versions of `keys` keys.
    pub fn with_capacity(keys: usize) -> EntryBatch {
        EntryBatch { guards: Vec::with_capacity(keys + 1), ops: Vec::with_capacity(2 * keys + 1) }
    }

    /// Adds a condition.
    pub fn guard(&mut self, keyspace: Keyspace, key: Vec<u8>, expect: GuardCondition) {
        self.guards.push(Guard { keyspace, key, expect });
    }

    /// Adds a write.
    pub fn put(&mut self, keyspace: Keyspace, key: Vec<u8>, value: Vec<u8>) {
        self.ops.push(Op::Put { keyspace, key, value });
    }

    /// Adds a removal.
    pub fn delete(&mut self, keyspace: Keyspace, key: Vec<u8>) {
        self.ops.push(Op::Delete { keyspace, key });
    }

    /// The Data values that it writes, by key.
    pub fn data_writes(&self) -> Vec<(Vec<u8>, Bytes)> {
        let newest = |op: &Op| match op {
            Op::Put { keyspace: Keyspace::Data, key, value } => Some((key.clone(), Bytes::copy_from_slice(value))),
            _ => None,
        };
        self.ops.iter().filter_map(newest).collect()
    }

    /// Restores the versions that those at `id` replaced, for `keys` from index `from` on, until the entry is full.
    /// Returns the index at which to resume.
    pub fn undo(&mut self, view: &dyn EngineView, keys: &SortedBlock, from: usize, id: TxnId) -> Result<usize, Error> {
        let mut stored = SortedLookup::new(view, Keyspace::Data, keys.span());
        let has_history = view.scan(Keyspace::History, &keys.span().in_keyspace(Keyspace::History)).next().is_some();
        let (mut place, mut bytes) = (from, 0);
        while place < keys.count().min(from + MAX_UNDO_KEYS_PER_ENTRY) && bytes < MAX_UNDO_BYTES_PER_ENTRY {
            let key = keys.key(place);
            place += 1;
            let newest = stored.get(key)?.map(version::into_newest).transpose()?;
            let Some(undone) = newest.filter(|newest| newest.id == id) else { continue };
            bytes += 3 * key.len();
            let restored = if has_history { super::read::in_history(view, key, id)? } else { None };
            let kept = restored.as_ref().and_then(|old| old.value.as_deref()).unwrap_or_default();
            for reference in large_value::references(undone.value.as_deref().unwrap_or_default()) {
                if large_value::references(kept).all(|kept| kept != reference) || planted("undo-frees-kept-value") {
                    let value_key = reference.key(key);
                    bytes += value_key.len();
                    self.delete(Keyspace::Values, value_key);
                }
            }
            match restored {
                None => self.delete(Keyspace::Data, key.to_vec()),
                Some(old) => {
                    bytes += old.value.as_ref().map_or(0, Bytes::len);
                    self.put(Keyspace::Data, key.to_vec(), version::encode_newest(old.id, old.value.as_deref()));
                    self.delete(Keyspace::History, version::history_key(key, old.id));
                }
            }
        }
        Ok(place)
    }

    /// Makes `value` the newest version of `key` at `id`; `stored` is the Data value that it replaces, as read under
    /// the latch. Deleting a key that never existed writes nothing.
    pub fn put_version(
        &mut self,
        key: Vec<u8>,
        id: TxnId,
        mut value: Option<&[u8]>,
        stored: Option<&Bytes>,
    ) -> Result<(), Error> {
        if let Some(piece) = value.filter(|value| piece::is_piece(value)) {
            return self.put_record_piece(key, id, piece, stored);
        }
        if let Some(envelope) = value.and_then(LargeRow::parse) {
            for (reference, large) in envelope.attached() {
                self.put(Keyspace::Values, reference.key(&key), large.to_vec());
            }
            value = Some(envelope.head);
        }
        let Some(stored) = stored else {
            self.guard(Keyspace::Data, key.clone(), GuardCondition::Absent);
            if value.is_some() {
                self.put(Keyspace::Data, key, version::encode_newest(id, value));
            }
            return Ok(());
        };
        let old = replaced_id(stored, id)?;
        let (prefix, moved) = (old.0.to_be_bytes().to_vec(), version::history_key(&key, old));
        self.guard(
            Keyspace::Data,
            key.clone(),
            GuardCondition::Moves { prefix, keyspace: Keyspace::History, key: moved },
        );
        self.put(Keyspace::Data, key, version::encode_newest(id, value));
        Ok(())
    }

    /// Writes a piece with its tombstone. The tombstone that it replaces is not moved: History has a piece under that ID.
    fn put_record_piece(&mut self, key: Vec<u8>, id: TxnId, piece: &[u8], stored: Option<&Bytes>) -> Result<(), Error> {
        let old = stored.map(|stored| replaced_id(stored, id)).transpose()?;
        let expect = old.map_or(GuardCondition::Absent, |old| GuardCondition::StartsWith(old.0.to_be_bytes().to_vec()));
        self.guard(Keyspace::Data, key.clone(), expect);
        self.put(Keyspace::History, version::history_key(&key, id), version::encode_history(piece));
        self.put(Keyspace::Data, key, version::encode_newest(id, None));
        Ok(())
    }
}

/// The ID of the Data value that a commit at `id` replaces.
fn replaced_id(stored: &[u8], id: TxnId) -> Result<TxnId, Error> {
    let old = version::newest_id(stored)?;
    if old < id { Ok(old) } else { Err(Error::Damaged(format!("commit at {id} below a version at {old}"))) }
}

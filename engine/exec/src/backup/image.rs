//! `CatalogImage`: the catalog rows that a backup saves, and the catalog that a restore rebuilds from them.
//!
//! Names and stamps are left out, since they follow from the descriptors. So is everything specific to one cluster.

use crate::catalog::store::{COMMENT, DESCRIPTOR, RECORD, key, read_id};
pub use crate::records::read_spans;
use crate::state::sequences::SequenceState;
use bytes::Bytes;
use quorate_planner::catalog::{
    CatalogEntries, CatalogView, Descriptor, FIRST_USER_OID, Ownership, OwnershipRecord, Sequence,
};
use quorate_storage::Span;
use quorate_txn::TxnId;
use quorate_types::error::Result;
use std::collections::BTreeMap;
use std::sync::Arc;

const NEXT_ID: u8 = b'a';
const COUNTER: u8 = b'b';
/// The first id of the records of system objects (see `record_id`).
const SYSTEM_RECORDS: u32 = 0xf000_0000;

/// The meaning of a saved key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SavedKey {
    NextId,
    /// The state of a sequence.
    Counter(u32),
    Descriptor(u32),
    /// The object, and its column or 0.
    Comment(u32, u32),
    Record(u32),
}

impl SavedKey {
    /// Returns `None` for a key outside [`saved_spans`].
    pub fn parse(bytes: &[u8]) -> Option<SavedKey> {
        let (kind, rest) = bytes.strip_prefix(&prefix(0)[..2])?.split_first()?;
        let number = |at: usize| read_id(rest.get(at..at + 4)?).ok();
        match *kind {
            NEXT_ID => Some(SavedKey::NextId),
            COUNTER => number(0).map(SavedKey::Counter),
            DESCRIPTOR => number(0).map(SavedKey::Descriptor),
            COMMENT => Some(SavedKey::Comment(number(0)?, number(4)?)),
            RECORD => number(0).map(SavedKey::Record),
            _ => None,
        }
    }
}

fn prefix(kind: u8) -> Vec<u8> {
    key(kind, 0)[..3].to_vec()
}

/// The spans of the catalog that a backup saves.
pub fn saved_spans() -> Vec<Span> {
    vec![Span::new(prefix(NEXT_ID), prefix(COUNTER + 1)), Span::new(prefix(DESCRIPTOR), prefix(RECORD + 1))]
}

/// The states of all sequences.
pub fn counters_span() -> Span {
    Span::prefix(&prefix(COUNTER))
}

/// The catalog of an earlier point in time, or of another cluster.
#[derive(Debug)]
pub struct CatalogImage {
    pub(crate) catalog: Arc<CatalogView>,
    /// No object has this id or a greater one.
    pub(crate) next_id: u32,
    /// The changed rights on system objects, by record id.
    pub(crate) system_records: Vec<(u32, Ownership)>,
    /// The snapshot ID, if the image is from this cluster's history: its object ids are then those of the current catalog.
    pub(crate) past: Option<TxnId>,
    /// The state of each sequence counter at the time of the image, and possibly later states.
    counters: BTreeMap<u32, Vec<SequenceState>>,
}

impl CatalogImage {
    /// Builds the catalog from saved rows. The key of a counter may occur several times.
    pub fn new(rows: &[(Bytes, Bytes)], past: Option<TxnId>) -> Result<CatalogImage> {
        let (mut entries, mut next_id, mut system_records) = (CatalogEntries::default(), FIRST_USER_OID, Vec::new());
        let mut counters: BTreeMap<u32, Vec<SequenceState>> = BTreeMap::new();
        for (key, value) in rows {
            match SavedKey::parse(key) {
                Some(SavedKey::NextId) => next_id = next_id.max(read_id(value)?),
                Some(SavedKey::Counter(id)) => counters.entry(id).or_default().push(SequenceState::from_bytes(value)?),
                Some(SavedKey::Descriptor(id)) => {
                    // An object can commit at a lower ID than the transaction that allocated its ids.
                    let descriptor = Descriptor::from_bytes(value)?;
                    next_id = descriptor.mentioned_ids()?.last().map_or(next_id, |last| next_id.max(last + 1));
                    entries.descriptors.insert(id, descriptor);
                }
                Some(SavedKey::Comment(id, column)) => {
                    entries.comments.push((id, column, String::from_utf8_lossy(value).into_owned()));
                }
                Some(SavedKey::Record(place)) => match OwnershipRecord::from_bytes(value)? {
                    OwnershipRecord::Object(ownership) if place >= SYSTEM_RECORDS => {
                        system_records.push((place, ownership))
                    }
                    record => entries.records.push((place, record)),
                },
                None => {}
            }
        }
        let catalog = Arc::new(CatalogView::default().updated(0, &[0..=u32::MAX], entries));
        Ok(CatalogImage { catalog, next_id, system_records, past, counters })
    }

    /// The image of a catalog that is at hand. Its objects are matched by name, like those of another cluster.
    pub(crate) fn of_catalog(catalog: Arc<CatalogView>, counters: BTreeMap<u32, Vec<SequenceState>>) -> CatalogImage {
        CatalogImage { catalog, next_id: FIRST_USER_OID, system_records: Vec::new(), past: None, counters }
    }

    /// Whether the image comes from this cluster's own history.
    pub(crate) fn is_own(&self) -> bool {
        self.past.is_some()
    }

    /// The furthest known state of a sequence. A row can commit at a lower ID than the allocation of the block of
    /// values that it used.
    pub(crate) fn state_of(&self, sequence: &Sequence) -> SequenceState {
        let states = self.counters.get(&sequence.counter().0).into_iter().flatten().copied();
        states.max_by_key(|state| progress(sequence, *state)).unwrap_or(SequenceState::start(&sequence.options))
    }
}

/// Orders the states of a sequence by how far it has counted.
pub(crate) fn progress(sequence: &Sequence, state: SequenceState) -> (i128, bool) {
    (i128::from(state.last) * i128::from(sequence.options.increment.signum()), state.called)
}

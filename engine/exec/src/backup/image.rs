//! `CatalogImage`: the catalog rows that a backup saves, and the catalog that a restore rebuilds from them.
//!
//! Names and stamps are left out, since they follow from the descriptors. So is everything specific to one cluster.

use crate::catalog::store::{COMMENT_PREFIX, DESCRIPTOR_PREFIX, RECORD_PREFIX, key, read_id};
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

const NEXT_ID_PREFIX: u8 = b'a';
const SEQUENCE_STATE_PREFIX: u8 = b'b';
/// The first id of the records of system objects (see `record_id`).
const FIRST_SYSTEM_RECORD_ID: u32 = 0xf000_0000;

/// The meaning of a saved key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SavedKeyKind {
    NextId,
    /// The state of a sequence.
    Counter(u32),
    Descriptor(u32),
    /// The object, and its column or 0.
    Comment(u32, u32),
    Record(u32),
}

impl SavedKeyKind {
    /// Returns `None` for a key outside [`saved_spans`].
    pub fn parse(bytes: &[u8]) -> Option<SavedKeyKind> {
        let (kind, rest) = bytes.strip_prefix(&prefix(0)[..2])?.split_first()?;
        let number = |at: usize| read_id(rest.get(at..at + 4)?).ok();
        match *kind {
            NEXT_ID_PREFIX => Some(SavedKeyKind::NextId),
            SEQUENCE_STATE_PREFIX => number(0).map(SavedKeyKind::Counter),
            DESCRIPTOR_PREFIX => number(0).map(SavedKeyKind::Descriptor),
            COMMENT_PREFIX => Some(SavedKeyKind::Comment(number(0)?, number(4)?)),
            RECORD_PREFIX => number(0).map(SavedKeyKind::Record),
            _ => None,
        }
    }
}

fn prefix(kind: u8) -> Vec<u8> {
    key(kind, 0)[..3].to_vec()
}

/// The spans of the catalog that a backup saves.
pub fn saved_spans() -> Vec<Span> {
    vec![
        Span::new(prefix(NEXT_ID_PREFIX), prefix(SEQUENCE_STATE_PREFIX + 1)),
        Span::new(prefix(DESCRIPTOR_PREFIX), prefix(RECORD_PREFIX + 1)),
    ]
}

/// The states of all sequences.
pub fn sequence_states_span() -> Span {
    Span::prefix(&prefix(SEQUENCE_STATE_PREFIX))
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
            match SavedKeyKind::parse(key) {
                Some(SavedKeyKind::NextId) => next_id = next_id.max(read_id(value)?),
                Some(SavedKeyKind::Counter(id)) => {
                    counters.entry(id).or_default().push(SequenceState::from_bytes(value)?)
                }
                Some(SavedKeyKind::Descriptor(id)) => {
                    // An object can commit at a lower ID than the transaction that allocated its ids.
                    let descriptor = Descriptor::from_bytes(value)?;
                    next_id = descriptor.mentioned_ids().last().map_or(next_id, |last| next_id.max(last + 1));
                    entries.descriptors.insert(id, descriptor);
                }
                Some(SavedKeyKind::Comment(id, column)) => {
                    entries.comments.push((id, column, String::from_utf8_lossy(value).into_owned()));
                }
                Some(SavedKeyKind::Record(place)) => match OwnershipRecord::from_bytes(value)? {
                    OwnershipRecord::Object(ownership) if place >= FIRST_SYSTEM_RECORD_ID => {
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
    pub(crate) fn is_from_this_cluster(&self) -> bool {
        self.past.is_some()
    }

    /// The furthest known state of a sequence. A row can commit at a lower ID than the allocation of the block of
    /// values that it used.
    pub(crate) fn state_of(&self, sequence: &Sequence) -> SequenceState {
        let states = self.counters.get(&sequence.counter_id().0).into_iter().flatten().copied();
        states.max_by_key(|state| progress(sequence, *state)).unwrap_or(SequenceState::start(&sequence.options))
    }
}

/// Orders the states of a sequence by how far it has counted.
pub(crate) fn progress(sequence: &Sequence, state: SequenceState) -> (i128, bool) {
    (i128::from(state.last) * i128::from(sequence.options.increment.signum()), state.called)
}

//! A replica's own state, stored in [`Keyspace::Local`] under its range id.
//!
//! ```text
//!  suffix        value                              written
//!  replica       replica id                         when the replica is created, even before it has data
//!  descriptor    RangeDescriptor                    by splits, merges, membership changes and snapshots
//!  applied       index (8, BE) | term (8, BE)       with every engine batch of the range
//!  initial       index (8, BE) | term (8, BE)       the position that the replica's log begins after
//!  snapshot         index (8, BE) | term (8, BE)       when a snapshot of this position begins to replace the data
//!  floor/...     owned by the transaction layer     copied to the right side of a split, carried by snapshots
//!  tombstone     smallest replica id allowed        when a replica of this range was removed from this store
//!  lost          replica id                         when a replica that its group still counts on got a tombstone
//!  unfinished    Span                               while data of the span is being deleted or replaced
//! ```
//! `initial` is the bootstrap position, or that of the newest snapshot. Once the log is truncated, its first entry says
//! where it begins; the engine was persisted before, so applied >= that.
//!
//! Invariant: `descriptor`, `applied` and `initial` exist together (an initialized replica) or not at all.

use super::RangeDescriptor;
use crate::engine::EngineView;
use crate::keys::local_key;
use crate::{Engine, Error, Keyspace, Op, RangeId, ReplicaId, Span, codec};
use std::collections::BTreeMap;

/// The term of the fictitious entries with which a bootstrapped or split range begins.
pub const FIRST_TERM: u64 = 5;
/// The index of the last such entry. A replica that joins later needs a snapshot, since these entries do not exist.
pub const FIRST_INDEX: u64 = 10;

/// Prefix of the suffixes that the transaction layer owns.
pub const FLOOR_KEY_PREFIX: &[u8] = b"floor/";

const REPLICA_ID_SUFFIX: &[u8] = b"replica";
const DESCRIPTOR_SUFFIX: &[u8] = b"descriptor";
const APPLIED_POSITION_SUFFIX: &[u8] = b"applied";
const INITIAL_POSITION_SUFFIX: &[u8] = b"initial";
const SNAPSHOT_POSITION_SUFFIX: &[u8] = b"image";
const TOMBSTONE_SUFFIX: &[u8] = b"tombstone";
const LOST_REPLICA_SUFFIX: &[u8] = b"lost";
const UNFINISHED_SPAN_SUFFIX: &[u8] = b"unfinished";

/// A position in a log: index and term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RaftPosition {
    /// Index of the entry.
    pub index: u64,
    /// The term of the entry.
    pub term: u64,
}

impl RaftPosition {
    /// Where the log of a new range begins.
    pub const FIRST: RaftPosition = RaftPosition { index: FIRST_INDEX, term: FIRST_TERM };

    fn bytes(self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(16);
        bytes.extend_from_slice(&self.index.to_be_bytes());
        bytes.extend_from_slice(&self.term.to_be_bytes());
        bytes
    }

    fn parse(bytes: &[u8]) -> Result<RaftPosition, Error> {
        let (Some((index, rest)), 16) = (bytes.split_first_chunk::<8>(), bytes.len()) else {
            return Err(Error::Damaged("a log position is not 16 bytes long".into()));
        };
        let term = rest.first_chunk::<8>().copied().unwrap_or_default();
        Ok(RaftPosition { index: u64::from_be_bytes(*index), term: u64::from_be_bytes(term) })
    }
}

/// Everything in [`Keyspace::Local`] about one range on this store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalState {
    /// This store's replica, initialized or not.
    pub replica: Option<ReplicaId>,
    /// The range, if the replica holds data.
    pub descriptor: Option<RangeDescriptor>,
    /// Newest applied entry.
    pub applied: RaftPosition,
    /// Where the log began when the replica was created.
    pub initial: RaftPosition,
    /// Smallest replica id that may be created here.
    pub tombstone: Option<ReplicaId>,
    /// A replica that was deleted here though it is a member: see `store/integrity/damage.rs`.
    pub lost: Option<ReplicaId>,
    /// Data of this span must be deleted before anything else happens.
    pub unfinished: Option<Span>,
}

/// Reads one range's state.
pub fn load(engine: &dyn Engine, range: RangeId) -> Result<LocalState, Error> {
    let get = |suffix: &[u8]| engine.get(Keyspace::Local, &local_key(range, suffix));
    let mut state = LocalState::default();
    for suffix in [
        REPLICA_ID_SUFFIX,
        DESCRIPTOR_SUFFIX,
        APPLIED_POSITION_SUFFIX,
        INITIAL_POSITION_SUFFIX,
        TOMBSTONE_SUFFIX,
        LOST_REPLICA_SUFFIX,
        UNFINISHED_SPAN_SUFFIX,
    ] {
        if let Some(value) = get(suffix)? {
            state.set(suffix, Some(&value))?;
        }
    }
    Ok(state)
}

/// Descriptor and applied position of a range in a view; `None` if the view holds no initialized replica of it.
pub fn load_view(view: &dyn EngineView, range: RangeId) -> Result<Option<(RangeDescriptor, RaftPosition)>, Error> {
    let Some(descriptor) = view.get(Keyspace::Local, &local_key(range, DESCRIPTOR_SUFFIX))? else {
        return Ok(None);
    };
    let Some(applied) = view.get(Keyspace::Local, &local_key(range, APPLIED_POSITION_SUFFIX))? else {
        return Ok(None);
    };
    Ok(Some((codec::decode(&descriptor)?, RaftPosition::parse(&applied)?)))
}

/// Reads the states of all ranges for which this store has any.
pub fn load_all(engine: &dyn Engine) -> Result<BTreeMap<RangeId, LocalState>, Error> {
    let mut states: BTreeMap<RangeId, LocalState> = BTreeMap::new();
    for pair in engine.scan(Keyspace::Local, &Span::new(Vec::new(), vec![0xff; 9])) {
        let (key, value) = pair?;
        let Some((range, suffix)) = key.split_first_chunk::<8>() else {
            return Err(Error::Damaged("a local key is shorter than a range id".into()));
        };
        states.entry(RangeId(u64::from_be_bytes(*range))).or_default().set(suffix, Some(&value))?;
    }
    Ok(states)
}

/// Whether the engine has no replica, and no tombstone of one.
///
/// # Errors
/// Any error of the engine.
pub fn is_empty(engine: &dyn Engine) -> Result<bool, Error> {
    Ok(engine.scan(Keyspace::Local, &Span::new(Vec::new(), vec![0xff; 9])).next().transpose()?.is_none())
}

impl LocalState {
    /// Applies a write (`None`: a deletion) of the key with this suffix; unknown suffixes are ignored.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the value is malformed.
    pub fn set(&mut self, suffix: &[u8], value: Option<&[u8]>) -> Result<(), Error> {
        match suffix {
            REPLICA_ID_SUFFIX => self.replica = value.map(codec::decode).transpose()?,
            DESCRIPTOR_SUFFIX => self.descriptor = value.map(codec::decode).transpose()?,
            APPLIED_POSITION_SUFFIX => self.applied = value.map(RaftPosition::parse).transpose()?.unwrap_or_default(),
            INITIAL_POSITION_SUFFIX => self.initial = value.map(RaftPosition::parse).transpose()?.unwrap_or_default(),
            TOMBSTONE_SUFFIX => self.tombstone = value.map(codec::decode).transpose()?,
            LOST_REPLICA_SUFFIX => self.lost = value.map(codec::decode).transpose()?,
            UNFINISHED_SPAN_SUFFIX => self.unfinished = value.map(codec::decode).transpose()?,
            _ => {}
        }
        Ok(())
    }

    /// Whether a replica with this id may be created here.
    pub fn can_create_replica(&self, replica: ReplicaId) -> bool {
        self.tombstone.is_none_or(|smallest| smallest <= replica)
    }
}

/// The writes that create an initialized replica whose log begins at [`RaftPosition::FIRST`].
pub fn put_new_replica(descriptor: &RangeDescriptor, replica: ReplicaId) -> [Op; 4] {
    let range = descriptor.id;
    [
        put_replica(range, replica),
        put_descriptor(descriptor),
        put_applied(range, RaftPosition::FIRST),
        put_initial_position(range, RaftPosition::FIRST),
    ]
}

/// The write that sets the replica id.
pub fn put_replica(range: RangeId, replica: ReplicaId) -> Op {
    put(range, REPLICA_ID_SUFFIX, codec::encode(&replica))
}

/// The write that sets the descriptor.
pub fn put_descriptor(descriptor: &RangeDescriptor) -> Op {
    put(descriptor.id, DESCRIPTOR_SUFFIX, codec::encode(descriptor))
}

/// The write that sets the applied position.
pub fn put_applied(range: RangeId, applied: RaftPosition) -> Op {
    put(range, APPLIED_POSITION_SUFFIX, applied.bytes())
}

/// The write that sets the position after which the log begins.
pub fn put_initial_position(range: RangeId, initial: RaftPosition) -> Op {
    put(range, INITIAL_POSITION_SUFFIX, initial.bytes())
}

/// The write that forbids replicas with a smaller id.
pub fn put_tombstone(range: RangeId, smallest: ReplicaId) -> Op {
    put(range, TOMBSTONE_SUFFIX, codec::encode(&smallest))
}

/// The write that says that this replica was deleted though it is a member.
pub fn put_lost_replica_marker(range: RangeId, replica: ReplicaId) -> Op {
    put(range, LOST_REPLICA_SUFFIX, codec::encode(&replica))
}

/// The write that says that the data of `span` is being deleted or replaced.
pub fn put_unfinished_marker(range: RangeId, span: &Span) -> Op {
    put(range, UNFINISHED_SPAN_SUFFIX, codec::encode(span))
}

/// The write that says that the deletion or replacement is finished.
pub fn delete_unfinished_marker(range: RangeId) -> Op {
    delete(range, UNFINISHED_SPAN_SUFFIX)
}

/// The first writes of a snapshot, which replaces the data of `span`. If its `position` is given, that outlasts a crash.
pub fn begin_snapshot(
    engine: &dyn Engine,
    range: RangeId,
    span: &Span,
    position: Option<RaftPosition>,
) -> Result<Vec<Op>, Error> {
    let mut ops = vec![put_unfinished_marker(range, span)];
    ops.extend(delete_state(engine, range)?);
    ops.extend(position.map(|position| put(range, SNAPSHOT_POSITION_SUFFIX, position.bytes())));
    Ok(ops)
}

/// The position of the newest snapshot that the replica has begun to install; zero if there was none.
pub fn load_snapshot(engine: &dyn Engine, range: RangeId) -> Result<RaftPosition, Error> {
    engine
        .get(Keyspace::Local, &local_key(range, SNAPSHOT_POSITION_SUFFIX))?
        .map_or(Ok(RaftPosition::default()), |it| RaftPosition::parse(&it))
}

/// The write that forgets that position.
pub fn delete_snapshot(range: RangeId) -> Op {
    delete(range, SNAPSHOT_POSITION_SUFFIX)
}

/// The write that forgets the replica id.
pub fn delete_replica(range: RangeId) -> Op {
    delete(range, REPLICA_ID_SUFFIX)
}

/// The writes that turn an initialized replica into an uninitialized one, floors included.
pub fn delete_state(engine: &dyn Engine, range: RangeId) -> Result<Vec<Op>, Error> {
    let mut ops: Vec<Op> = [DESCRIPTOR_SUFFIX, APPLIED_POSITION_SUFFIX, INITIAL_POSITION_SUFFIX]
        .iter()
        .map(|suffix| delete(range, suffix))
        .collect();
    for (suffix, _) in floors(|span| engine.scan(Keyspace::Local, span), range)? {
        ops.push(delete(range, &suffix));
    }
    Ok(ops)
}

/// Suffix and value of one floor.
pub type FloorEntry = (Vec<u8>, Vec<u8>);

/// The floors of a range, as suffix and value, from any scan of [`Keyspace::Local`].
pub fn floors<'a>(
    scan: impl FnOnce(&Span) -> crate::engine::Pairs<'a>,
    range: RangeId,
) -> Result<Vec<FloorEntry>, Error> {
    let prefix = local_key(range, FLOOR_KEY_PREFIX);
    let mut found = Vec::new();
    for pair in scan(&Span::prefix(&prefix)) {
        let (key, value) = pair?;
        found.push((key[8..].to_vec(), value.to_vec()));
    }
    Ok(found)
}

/// The write of one floor.
pub fn put_floor(range: RangeId, suffix: &[u8], value: Vec<u8>) -> Op {
    put(range, suffix, value)
}

fn put(range: RangeId, suffix: &[u8], value: Vec<u8>) -> Op {
    Op::Put { keyspace: Keyspace::Local, key: local_key(range, suffix), value }
}

fn delete(range: RangeId, suffix: &[u8]) -> Op {
    Op::Delete { keyspace: Keyspace::Local, key: local_key(range, suffix) }
}

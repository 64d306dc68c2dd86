//! The directory: where ranges are, served by the leader of r1.
//!
//! ```text
//!   Data  01 'd' | end key   descriptor of the range that ends there
//!         01 'n'             the last range id given out (8 bytes, big endian)
//! ```
//! Descriptors are keyed by end key, so finding a key's range is one seek: the first entry after the key. They are
//! hints. A node that sees a newer descriptor writes it here, compared by (generation, conf_ver), so an entry never
//! regresses. After a split the parent's entry stays until the right half overwrites it; until then a lookup may lead
//! to the parent, which corrects it. The descriptor of a merged range removes the older entries that end inside it, and
//! keeps them out.
//!
//! Invariant: a range id is given out once.

use crate::service::{RangeService, ServiceAnswer, kind};
use bincode::{Decode, Encode};
use quorate_storage::keys::DIRECTORY_PREFIX;
use quorate_storage::{
    Command, DIRECTORY_RANGE, Engine, Error, FIRST_USER_RANGE, Guard, GuardCondition, Keyspace, Op, ProposalOutcome,
    RangeDescriptor, RangeId, Role, Span, StoreHandle, codec,
};
use std::sync::Arc;

const DESCRIPTORS_PREFIX: [u8; 2] = [DIRECTORY_PREFIX, b'd'];
const LAST_RANGE_ID_KEY: [u8; 2] = [DIRECTORY_PREFIX, b'n'];
/// Maximum number of descriptors in one answer to [`DirectoryRequest::List`].
const MAX_DESCRIPTORS_PER_REPLY: usize = 1_000;
/// Maximum entries of absorbed ranges that one write removes: so many fit into a proposal even with the longest keys.
const MAX_REMOVALS_PER_WRITE: usize = 64;

/// A request to the directory.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum DirectoryRequest {
    /// The range that holds this key.
    Holding(Vec<u8>),
    /// The range that holds the largest keys below this one.
    Below(Vec<u8>),
    /// A bounded number of ranges in key order, starting with the first that ends after this key.
    List(Vec<u8>),
    /// Stores those of these descriptors that are newer than the stored ones.
    Update(Vec<RangeDescriptor>),
    /// A fresh range id.
    NewRange,
}

/// The directory's answer.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum DirectoryReply {
    /// Descriptors found.
    Found(Vec<RangeDescriptor>),
    Updated,
    /// The id.
    NewRange(RangeId),
}

/// The directory of this node's replica of r1. Cheap to clone.
#[derive(Clone, Debug)]
pub struct DirectoryService {
    store: StoreHandle,
    engine: Arc<dyn Engine>,
    /// Held from reading an entry until its replacement is applied.
    writing: Arc<tokio::sync::Mutex<()>>,
}

impl RangeService for DirectoryService {
    const RANGE: RangeId = DIRECTORY_RANGE;
    const KIND: u16 = kind::MSG_DIRECTORY;
    type Request = DirectoryRequest;
    type Reply = DirectoryReply;

    async fn serve(&self, request: &DirectoryRequest) -> ServiceAnswer<DirectoryReply> {
        match self.store.view(DIRECTORY_RANGE).map(|view| view.role) {
            None => return ServiceAnswer::NotLeader(None),
            Some(Role::Follower(leader)) => return ServiceAnswer::NotLeader(leader),
            Some(Role::Candidate) => return ServiceAnswer::NotReady,
            Some(Role::Leader) => {}
        }
        match self.answer(request).await {
            Ok(Some(reply)) => ServiceAnswer::Done(reply),
            Ok(None) => ServiceAnswer::NotReady,
            Err(error) => {
                tracing::error!(%error, "the directory cannot read its state");
                if matches!(error, Error::DamagedTable(_)) {
                    self.store.read_failed(DIRECTORY_RANGE, error);
                }
                ServiceAnswer::NotReady
            }
        }
    }
}

impl DirectoryService {
    /// The directory of this node.
    pub fn new(store: StoreHandle, engine: Arc<dyn Engine>) -> DirectoryService {
        DirectoryService { store, engine, writing: Arc::default() }
    }

    /// The writes that fill an empty directory with `ranges`; new ranges get ids above `last`.
    pub fn rebuild_ops(ranges: &[RangeDescriptor], last: RangeId) -> Vec<Op> {
        let entries = ranges.iter().map(|range| (entry_key(&range.span.end), codec::encode(range)));
        let entries = entries.chain([(LAST_RANGE_ID_KEY.to_vec(), last.0.to_be_bytes().to_vec())]);
        entries.map(|(key, value)| Op::Put { keyspace: Keyspace::Data, key, value }).collect()
    }

    async fn answer(&self, request: &DirectoryRequest) -> Result<Option<DirectoryReply>, Error> {
        Ok(match request {
            DirectoryRequest::Holding(key) => {
                let found = self.descriptors_from(&Span::point(key).end)?.next().transpose()?;
                Some(DirectoryReply::Found(found.filter(|range| range.span.contains(key)).into_iter().collect()))
            }
            DirectoryRequest::Below(end) => {
                let found = self.descriptors_from(end)?.next().transpose()?;
                Some(DirectoryReply::Found(found.filter(|range| range.span.start < *end).into_iter().collect()))
            }
            DirectoryRequest::List(key) => {
                let found: Result<_, _> =
                    self.descriptors_from(&Span::point(key).end)?.take(MAX_DESCRIPTORS_PER_REPLY).collect();
                Some(DirectoryReply::Found(found?))
            }
            DirectoryRequest::Update(descriptors) => self.update(descriptors).await?.then_some(DirectoryReply::Updated),
            DirectoryRequest::NewRange => self.new_range().await?.map(DirectoryReply::NewRange),
        })
    }

    /// The descriptors whose end key is at or after `end`, in order.
    fn descriptors_from(&self, end: &[u8]) -> Result<impl Iterator<Item = Result<RangeDescriptor, Error>> + '_, Error> {
        let span = Span { start: entry_key(end), end: Span::prefix(&DESCRIPTORS_PREFIX).end };
        let pairs = self.engine.scan(Keyspace::Data, &span);
        Ok(pairs.map(|pair| pair.and_then(|(_, value)| codec::decode(&value))))
    }

    /// Writes the descriptors that are newer than the stored ones. Returns whether all are recorded now.
    async fn update(&self, descriptors: &[RangeDescriptor]) -> Result<bool, Error> {
        let _turn = self.writing.lock().await;
        let (mut guards, mut ops, mut removed) = (Vec::new(), Vec::new(), 0);
        for descriptor in descriptors {
            let key = entry_key(&descriptor.span.end);
            let known = self.engine.get(Keyspace::Data, &key)?;
            if let Some(bytes) = &known
                && !codec::decode::<RangeDescriptor>(bytes).is_ok_and(|known| descriptor.is_newer_than(&known))
            {
                continue;
            }
            let behind = self.descriptors_from(&Span::point(&descriptor.span.end).end)?.next().transpose()?;
            if behind.is_some_and(|behind| supersedes_by_merge(&behind, descriptor)) {
                continue;
            }
            for inside in self.descriptors_from(&Span::point(&descriptor.span.start).end)? {
                let inside = inside?;
                if inside.span.end >= descriptor.span.end {
                    break;
                }
                if removed == MAX_REMOVALS_PER_WRITE {
                    // The caller asks again.
                    self.write(guards, ops).await;
                    return Ok(false);
                }
                if supersedes_by_merge(descriptor, &inside) {
                    ops.push(Op::Delete { keyspace: Keyspace::Data, key: entry_key(&inside.span.end) });
                    removed += 1;
                }
            }
            guards.push(guard(&key, known.as_deref()));
            ops.push(Op::Put { keyspace: Keyspace::Data, key, value: codec::encode(descriptor) });
        }
        Ok(ops.is_empty() || self.write(guards, ops).await)
    }

    async fn new_range(&self) -> Result<Option<RangeId>, Error> {
        let _turn = self.writing.lock().await;
        let known = self.engine.get(Keyspace::Data, &LAST_RANGE_ID_KEY)?;
        let last = match known.as_deref().map(<[u8; 8]>::try_from) {
            None => FIRST_USER_RANGE.0,
            Some(Ok(bytes)) => u64::from_be_bytes(bytes),
            Some(Err(_)) => return Err(Error::Damaged("the directory's range counter has no eight bytes".to_owned())),
        };
        let guards = vec![guard(&LAST_RANGE_ID_KEY, known.as_deref())];
        let value = (last + 1).to_be_bytes().to_vec();
        let ops = vec![Op::Put { keyspace: Keyspace::Data, key: LAST_RANGE_ID_KEY.to_vec(), value }];
        Ok(self.write(guards, ops).await.then_some(RangeId(last + 1)))
    }

    async fn write(&self, guards: Vec<Guard>, ops: Vec<Op>) -> bool {
        let Some(view) = self.store.view(DIRECTORY_RANGE) else { return false };
        let command = Command { generation: view.descriptor.generation, term: view.term, guards, ops, admin: None };
        matches!(self.store.propose(DIRECTORY_RANGE, command).await, ProposalOutcome::Applied { .. })
    }
}

/// Whether a merge has removed the boundary at which `older` ends.
fn supersedes_by_merge(newer: &RangeDescriptor, older: &RangeDescriptor) -> bool {
    newer.generation > older.generation && newer.span.start < older.span.end && older.span.end < newer.span.end
}

fn entry_key(end: &[u8]) -> Vec<u8> {
    [&DESCRIPTORS_PREFIX, end].concat()
}

fn guard(key: &[u8], known: Option<&[u8]>) -> Guard {
    let expect = known.map_or(GuardCondition::Absent, |bytes| GuardCondition::Equals(bytes.to_vec()));
    Guard { keyspace: Keyspace::Data, key: key.to_vec(), expect }
}

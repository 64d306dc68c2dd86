//! A full copy of a range, streamed to a replica that is too far behind to catch up from the log.
//!
//! ```text
//!   stream   header | pairs | pairs | ... | end              one chunk is about 256 KiB
//!   chunk    crc32 of the rest (4, LE) | position (4, LE) | encoded Part
//!   header   descriptor, position of the newest applied entry, floors, sender, recipient, term
//!   end      number of pairs
//! ```
//! The sender reads one engine view, so that data, applied index and descriptor belong together. The receiver checks
//! every chunk (checksum, order, keyspace and span of each key, total) and gathers them, on disk if it has one; only a complete
//! snapshot reaches the store.
//!
//! Invariant: a snapshot holds nothing outside the span of its descriptor.

use super::local::{self, RaftPosition};
use super::{MAX_COMMAND_BYTES, RangeDescriptor, ReplicaDescriptor};
use crate::engine::EngineView;
use crate::scratch::Spool;
use crate::{Error, Keyspace, Op, RangeId, ReplicaId, Span, codec, invariant};
use bincode::{Decode, Encode};
use tokio::sync::OwnedSemaphorePermit;

/// Bytes of pairs after which a chunk is closed.
const CHUNK_BYTES: usize = 256 << 10;
/// Largest chunk accepted: one pair may be larger than a usual chunk, up to what a proposal carries.
pub const MAX_CHUNK_BYTES: usize = MAX_COMMAND_BYTES + (1 << 20);

/// The range, position and recipient of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SnapshotHeader {
    /// The range as of the snapshot.
    pub descriptor: RangeDescriptor,
    /// Index of the newest entry that the snapshot contains.
    pub index: u64,
    /// The term of that entry.
    pub entry_term: u64,
    /// The leader that sends it.
    pub from: ReplicaId,
    /// The replica that it is for.
    pub to: ReplicaId,
    /// The leader's term when the snapshot was requested.
    pub term: u64,
    /// The range's floors, as suffix and value.
    pub floors: Vec<(Vec<u8>, Vec<u8>)>,
}

impl SnapshotHeader {
    /// Position of the newest entry that the snapshot contains.
    pub fn position(&self) -> RaftPosition {
        RaftPosition { index: self.index, term: self.entry_term }
    }
}

type KeyValues = Vec<(Vec<u8>, Vec<u8>)>;

#[derive(Encode, Decode)]
enum SnapshotChunk {
    Header(SnapshotHeader),
    Pairs { keyspace: Keyspace, pairs: KeyValues },
    End { pairs: u64 },
}

/// A complete, checked snapshot.
#[derive(Debug)]
pub struct RaftSnapshot {
    /// The range and position that the snapshot shows.
    pub header: SnapshotHeader,
    /// The snapshot's size in bytes, as received.
    pub bytes: usize,
    /// The chunks with the data.
    pairs: Spool,
    /// The permit that limits how many snapshots a node receives at once; released when this one is installed or dropped.
    pub room: Option<OwnedSemaphorePermit>,
}

impl RaftSnapshot {
    /// The data as writes, one batch per chunk.
    pub fn batches(&mut self) -> impl Iterator<Item = Result<Vec<Op>, Error>> {
        self.pairs.chunks().map(|chunk| match decode_chunk(&chunk?) {
            Some((_, SnapshotChunk::Pairs { keyspace, pairs })) => {
                Ok(pairs.into_iter().map(|(key, value)| Op::Put { keyspace, key, value }).collect())
            }
            _ => Err(Error::Damaged("a snapshot is not what was received".into())),
        })
    }
}

/// Why a snapshot, or a piece of it, is not accepted: drop it, the leader sends another.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// Bytes are not what was sent.
    #[error("a snapshot chunk is torn or does not decode")]
    Torn,
    /// A chunk is missing, repeated or after the end.
    #[error("snapshot chunk {found} came where {expected} belongs")]
    Order {
        /// Position expected.
        expected: u32,
        /// Position found.
        found: u32,
    },
    /// A key lies outside the snapshot's span.
    #[error("a snapshot holds a key outside its range")]
    Foreign,
    /// The snapshot is larger than the receiver takes.
    #[error("a snapshot is larger than {0} bytes")]
    TooLarge(usize),
    /// The receiver has no space for the snapshot.
    #[error("a snapshot has no place here: {0}")]
    NoRoom(Error),
    /// The final chunk announces a different number of pairs.
    #[error("a snapshot ended after {found} of {expected} pairs")]
    Short {
        /// Pairs announced.
        expected: u64,
        /// Pairs received.
        found: u64,
    },
}

/// Reads a range out of an engine view, chunk by chunk.
pub struct SnapshotReader {
    view: Box<dyn EngineView>,
    header: Option<SnapshotHeader>,
    span: Span,
    /// Keyspace being read, as position in [`Keyspace::RANGE_KEYED`], and the next key in it.
    keyspace: usize,
    next: Vec<u8>,
    chunk: u32,
    pairs: u64,
    done: bool,
}

impl SnapshotReader {
    /// Begins a snapshot of `range` for the replica `to`, sent by `from` in `term`. `None` if the view does not hold
    /// the range, or not with that member.
    ///
    /// # Errors
    /// Any read error of the view.
    pub fn open(
        view: Box<dyn EngineView>,
        range: RangeId,
        from: ReplicaId,
        to: ReplicaId,
        term: u64,
    ) -> Result<Option<SnapshotReader>, Error> {
        let Some((descriptor, applied)) = local::load_view(view.as_ref(), range)? else {
            return Ok(None);
        };
        let is_member = |id| descriptor.replicas.iter().any(|member: &ReplicaDescriptor| member.replica == id);
        if !is_member(to) || !is_member(from) {
            return Ok(None);
        }
        let floors = local::floors(|span| view.scan(Keyspace::Local, span), range)?;
        let span = descriptor.span.clone();
        let (index, entry_term) = (applied.index, applied.term);
        let header = Some(SnapshotHeader { descriptor, index, entry_term, from, to, term, floors });
        let next = span.in_keyspace(Keyspace::RANGE_KEYED[0]).start;
        Ok(Some(SnapshotReader { view, header, span, keyspace: 0, next, chunk: 0, pairs: 0, done: false }))
    }

    /// The next chunk to send; `None` after the last one.
    ///
    /// # Errors
    /// Any read error of the view.
    pub fn next_chunk(&mut self) -> Result<Option<Vec<u8>>, Error> {
        if let Some(header) = self.header.take() {
            return Ok(Some(self.encode_chunk(&SnapshotChunk::Header(header))));
        }
        while let Some(keyspace) = Keyspace::RANGE_KEYED.get(self.keyspace).copied() {
            let pairs = self.read(keyspace)?;
            if !pairs.is_empty() {
                self.pairs += pairs.len() as u64;
                return Ok(Some(self.encode_chunk(&SnapshotChunk::Pairs { keyspace, pairs })));
            }
            self.keyspace += 1;
            if let Some(keyspace) = Keyspace::RANGE_KEYED.get(self.keyspace) {
                self.next = self.span.in_keyspace(*keyspace).start;
            }
        }
        if self.done {
            return Ok(None);
        }
        self.done = true;
        Ok(Some(self.encode_chunk(&SnapshotChunk::End { pairs: self.pairs })))
    }

    fn read(&mut self, keyspace: Keyspace) -> Result<KeyValues, Error> {
        let mut pairs = Vec::new();
        let mut bytes = 0;
        let rest = Span::new(std::mem::take(&mut self.next), self.span.in_keyspace(keyspace).end);
        for pair in self.view.scan(keyspace, &rest) {
            let (key, value) = pair?;
            bytes += key.len() + value.len();
            pairs.push((key.to_vec(), value.to_vec()));
            if bytes >= CHUNK_BYTES {
                break;
            }
        }
        invariant!(pairs.iter().all(|(key, _)| rest.contains(key)), "a snapshot holds a key outside its range");
        self.next = match pairs.last() {
            Some((key, _)) => Span::point(key).end,
            None => rest.end,
        };
        Ok(pairs)
    }

    fn encode_chunk(&mut self, part: &SnapshotChunk) -> Vec<u8> {
        let body = codec::encode(part);
        let mut chunk = Vec::with_capacity(body.len() + 8);
        chunk.extend_from_slice(&[0; 4]);
        chunk.extend_from_slice(&self.chunk.to_le_bytes());
        chunk.extend_from_slice(&body);
        let crc = crc32fast::hash(&chunk[4..]);
        chunk[..4].copy_from_slice(&crc.to_le_bytes());
        self.chunk += 1;
        chunk
    }
}

/// Checks and gathers the chunks of one snapshot.
#[derive(Debug)]
pub struct SnapshotWriter {
    limit: usize,
    header: Option<SnapshotHeader>,
    spool: Spool,
    bytes: usize,
    chunk: u32,
    pairs: u64,
}

impl SnapshotWriter {
    /// A writer that gathers at most about `limit` bytes in `spool`, which is empty.
    pub fn new(limit: usize, spool: Spool) -> SnapshotWriter {
        SnapshotWriter { limit, header: None, spool, bytes: 0, chunk: 0, pairs: 0 }
    }

    /// The snapshot's header, once the first chunk was accepted.
    pub fn header(&self) -> Option<&SnapshotHeader> {
        self.header.as_ref()
    }

    /// Takes the next chunk; returns the snapshot after its last one.
    ///
    /// # Errors
    /// The stream is not a valid snapshot; the writer must not be used afterwards.
    pub fn push(&mut self, chunk: &[u8]) -> Result<Option<RaftSnapshot>, SnapshotError> {
        match self.verify_next_chunk(chunk)? {
            SnapshotChunk::Header(header) if self.chunk == 1 => self.header = Some(header),
            SnapshotChunk::Pairs { keyspace, pairs } => self.add_pairs(keyspace, &pairs, chunk)?,
            SnapshotChunk::End { pairs } if pairs == self.pairs => {
                let header = self.header.take().ok_or(SnapshotError::Torn)?;
                return Ok(Some(RaftSnapshot {
                    header,
                    bytes: self.bytes,
                    pairs: std::mem::take(&mut self.spool),
                    room: None,
                }));
            }
            SnapshotChunk::End { pairs } => {
                return Err(SnapshotError::Short { expected: pairs, found: self.pairs });
            }
            SnapshotChunk::Header(_) => return Err(SnapshotError::Torn),
        }
        Ok(None)
    }

    fn verify_next_chunk(&mut self, chunk: &[u8]) -> Result<SnapshotChunk, SnapshotError> {
        if chunk.len() > MAX_CHUNK_BYTES {
            return Err(SnapshotError::TooLarge(MAX_CHUNK_BYTES));
        }
        let (found, part) = decode_chunk(chunk).ok_or(SnapshotError::Torn)?;
        if found != self.chunk {
            return Err(SnapshotError::Order { expected: self.chunk, found });
        }
        self.bytes += chunk.len();
        if self.bytes > self.limit {
            return Err(SnapshotError::TooLarge(self.limit));
        }
        self.chunk += 1;
        Ok(part)
    }

    fn add_pairs(&mut self, keyspace: Keyspace, pairs: &KeyValues, chunk: &[u8]) -> Result<(), SnapshotError> {
        let header = self.header.as_ref().ok_or(SnapshotError::Torn)?;
        let span = header.descriptor.span.in_keyspace(keyspace);
        if keyspace == Keyspace::Local || pairs.iter().any(|(key, _)| !span.contains(key)) {
            return Err(SnapshotError::Foreign);
        }
        self.pairs += pairs.len() as u64;
        self.spool.write(chunk).map_err(SnapshotError::NoRoom)
    }
}

/// The position and the content of a chunk, if its checksum matches.
fn decode_chunk(chunk: &[u8]) -> Option<(u32, SnapshotChunk)> {
    let (crc, rest) = chunk.split_first_chunk::<4>()?;
    let (position, body) = rest.split_first_chunk::<4>()?;
    if crc32fast::hash(rest) != u32::from_le_bytes(*crc) {
        return None;
    }
    Some((u32::from_le_bytes(*position), codec::decode(body).ok()?))
}

/// Whether `suffix` may travel in a snapshot's floors.
pub(crate) fn is_floor(suffix: &[u8]) -> bool {
    suffix.starts_with(local::FLOOR_KEY_PREFIX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn any_sealed_body_is_taken_or_refused(bodies in prop::collection::vec((0u8..4, any::<Vec<u8>>()), 1..4)) {
            let mut writer = SnapshotWriter::new(1 << 20, Spool::default());
            for (position, (kind, body)) in bodies.into_iter().enumerate() {
                let mut sealed = (position as u32).to_le_bytes().to_vec();
                sealed.extend([kind, 0, 0, 0]);
                sealed.extend(body);
                let mut chunk = crc32fast::hash(&sealed).to_le_bytes().to_vec();
                chunk.extend(sealed);
                if writer.push(&chunk).is_err() {
                    break;
                }
            }
        }
    }
}

//! The keys and values of a vector index. All keys follow the prefix of the index; `key` is a row's key without its own prefix.
//!
//! ```text
//!   00               head       next number, digest of the centroids, count of homes, numbers of the cells that ended last
//!   01 number        centroid   sketch; never changed
//!   02 number 00     base       list of the cell's entries
//!   02 number 01     tail       the cell's size; list of entries added since; list of keys that are gone from the base
//!   03 key           home       number of the cell, sketch
//!   04 stamp key     note       sketch, or nothing for a removal
//!
//!   list             count, codes, ends of the keys, keys
//! ```
//! Integers are big-endian: of 32 bits in a list and a size, otherwise of 64. An absent head, base or tail is an empty one. The tail
//! spares a single row the rewriting of its whole cell.
//!
//! Invariant: damaged bytes give XX001, never a panic or a large allocation.

use super::VectorIndexLayout;
use bytes::Bytes;
use quorate_storage::Span;
use quorate_txn::TxnId;
use quorate_types::error::Result;
use quorate_vector::{QuantizedVector, code_bytes};

/// The kinds of keys, by their first byte.
#[derive(Clone, Copy)]
pub(super) enum VectorKeyKind {
    Head = 0,
    Centroids = 1,
    Cells = 2,
    Homes = 3,
    Notes = 4,
}

/// No counter gets so far, so sums of stored ones cannot overflow.
const MAX_COUNTER_VALUE: u64 = 1 << 62;

/// The root of an index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct IndexRoot {
    /// The number of the next cell. The end of a cell uses one up too, so it rises with each change of the centroids.
    pub next: u64,
    /// The sum of the hashes of all centroids, by which a node knows that its copy is the right one.
    pub digest: u64,
    pub homes: u64,
    /// The cells that ended last, the oldest first.
    pub ended: Vec<u64>,
}

impl IndexRoot {
    pub fn encode(&self) -> Vec<u8> {
        [self.next, self.digest, self.homes].iter().chain(&self.ended).flat_map(|it| it.to_be_bytes()).collect()
    }
}

/// The cell and the sketch of a row that the worker has filed.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct CellAssignment {
    pub cell: u64,
    pub sketch: QuantizedVector,
}

impl CellAssignment {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = self.cell.to_be_bytes().to_vec();
        self.sketch.write(&mut out);
        out
    }
}

/// Keys with their codes, as stored. The codes stand together, so that a search reads no key of a row that is far away.
#[derive(Clone, Debug, Default)]
pub(super) struct VectorCodeList {
    codes: Bytes,
    ends: Bytes,
    keys: Bytes,
}

impl VectorCodeList {
    /// Splits a list off the front of `stored`.
    fn take(stored: &mut Bytes, code_bytes: usize) -> Option<VectorCodeList> {
        let mut take = |length: usize| (length <= stored.len()).then(|| stored.split_to(length));
        let count = u32::from_be_bytes(*take(4)?.first_chunk()?) as usize;
        let (codes, ends) = (take(count.checked_mul(code_bytes)?)?, take(count.checked_mul(4)?)?);
        let ascending = |before: u32, end: &[u8; 4]| Some(u32::from_be_bytes(*end)).filter(|end| *end >= before);
        let keys = take(ends.as_chunks().0.iter().try_fold(0, ascending)? as usize)?;
        Some(VectorCodeList { codes, ends, keys })
    }

    /// Appends the list of these keys and codes.
    pub fn write<'e>(entries: impl Iterator<Item = (&'e [u8], &'e [u8])>, out: &mut Vec<u8>) {
        let (entries, mut end): (Vec<_>, _) = (entries.collect(), 0);
        out.reserve(4 + entries.iter().map(|(key, code)| key.len() + code.len() + 4).sum::<usize>());
        out.extend((entries.len() as u32).to_be_bytes());
        entries.iter().for_each(|(_, code)| out.extend_from_slice(code));
        for (key, _) in &entries {
            end += key.len() as u32;
            out.extend(end.to_be_bytes());
        }
        entries.iter().for_each(|(key, _)| out.extend_from_slice(key));
    }

    pub fn len(&self) -> usize {
        self.ends.len() / 4
    }

    pub fn bytes(&self) -> usize {
        self.codes.len() + self.ends.len() + self.keys.len()
    }

    pub fn codes(&self) -> &[u8] {
        &self.codes
    }

    /// The key at a position below the length.
    pub fn key(&self, at: usize) -> &[u8] {
        let end = |at: usize| u32::from_be_bytes(self.ends.as_chunks().0[at]) as usize;
        &self.keys[at.checked_sub(1).map_or(0, end)..end(at)]
    }

    /// The same key, sharing the memory of the list.
    pub fn shared_key(&self, at: usize) -> Bytes {
        self.keys.slice_ref(self.key(at))
    }

    pub fn has(&self, key: &[u8]) -> bool {
        (0..self.len()).any(|at| self.key(at) == key)
    }

    /// The keys and their codes.
    pub fn entries(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let length = self.codes.len() / self.len().max(1);
        (0..self.len()).map(move |at| (self.key(at), &self.codes[at * length..][..length]))
    }
}

/// The size of a cell, with its tail applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct CellSize {
    pub entries: u32,
    /// The bytes of their keys and codes.
    pub bytes: u32,
}

/// The changes of a cell since its base was written. A key may be both gone and added.
#[derive(Clone, Debug, Default)]
pub(super) struct CellDelta {
    pub size: CellSize,
    pub added: VectorCodeList,
    pub gone: VectorCodeList,
}

impl CellDelta {
    pub fn encode(size: CellSize, added: &[(Bytes, Bytes)], gone: &[Bytes]) -> Vec<u8> {
        let mut out = [size.entries.to_be_bytes(), size.bytes.to_be_bytes()].concat();
        VectorCodeList::write(added.iter().map(|(key, code)| (&key[..], &code[..])), &mut out);
        VectorCodeList::write(gone.iter().map(|key| (&key[..], &[][..])), &mut out);
        out
    }

    fn decode(mut stored: Bytes, code_bytes: usize) -> Option<CellDelta> {
        let number = |at: usize| Some(u32::from_be_bytes(*stored.get(at..)?.first_chunk()?));
        let size = CellSize { entries: number(0)?, bytes: number(4)? };
        stored = stored.slice(8..);
        let (added, gone) = (VectorCodeList::take(&mut stored, code_bytes)?, VectorCodeList::take(&mut stored, 0)?);
        stored.is_empty().then_some(CellDelta { size, added, gone })
    }
}

impl VectorIndexLayout {
    fn key_of(&self, part: VectorKeyKind, first: &[u8], second: &[u8]) -> Vec<u8> {
        [&self.prefix[..], &[part as u8], first, second].concat()
    }

    pub(super) fn span(&self, part: VectorKeyKind) -> Span {
        Span::prefix(&self.key_of(part, &[], &[]))
    }

    pub(crate) fn notes_span(&self) -> Span {
        self.span(VectorKeyKind::Notes)
    }

    pub(super) fn head_key(&self) -> Vec<u8> {
        self.key_of(VectorKeyKind::Head, &[], &[])
    }

    pub(super) fn centroid_key(&self, cell: u64) -> Vec<u8> {
        self.key_of(VectorKeyKind::Centroids, &cell.to_be_bytes(), &[])
    }

    /// The keys of the base and of the tail.
    pub(super) fn cell_keys(&self, cell: u64) -> [Vec<u8>; 2] {
        [0, 1].map(|half| self.key_of(VectorKeyKind::Cells, &cell.to_be_bytes(), &[half]))
    }

    pub(super) fn home_key(&self, key: &[u8]) -> Vec<u8> {
        self.key_of(VectorKeyKind::Homes, key, &[])
    }

    pub(crate) fn note_key(&self, stamp: TxnId, key: &[u8]) -> Vec<u8> {
        self.key_of(VectorKeyKind::Notes, &stamp.0.to_be_bytes(), key)
    }

    /// The rest of a key after the byte of its part.
    pub(super) fn key_after_kind(&self, key: &Bytes) -> Bytes {
        key.slice(key.len().min(self.prefix.len() + 1)..)
    }

    /// The number or stamp in the key of a centroid, a cell or a note, and the bytes that follow.
    pub(super) fn split_key_number(&self, key: &Bytes) -> Result<(u64, Bytes)> {
        let rest = self.key_after_kind(key);
        let number = rest.first_chunk().ok_or_else(|| self.corruption_error("a key"))?;
        Ok((u64::from_be_bytes(*number), rest.slice(8..)))
    }

    pub(super) fn decode_root(&self, stored: Option<&Bytes>) -> Result<IndexRoot> {
        let Some(stored) = stored else { return Ok(IndexRoot::default()) };
        let ([next, digest, homes, ended @ ..], []) = stored.as_chunks() else {
            return Err(self.corruption_error("the head"));
        };
        let [next, digest, homes] = [*next, *digest, *homes].map(u64::from_be_bytes);
        let head = IndexRoot { next, digest, homes, ended: ended.iter().copied().map(u64::from_be_bytes).collect() };
        if next.max(homes) < MAX_COUNTER_VALUE { Ok(head) } else { Err(self.corruption_error("the head")) }
    }

    pub(super) fn decode_sketch(&self, stored: &[u8]) -> Result<QuantizedVector> {
        QuantizedVector::read(stored, self.key.dimensions).ok_or_else(|| self.corruption_error("a vector"))
    }

    /// The sketch of a note; `None` for a removal.
    pub(super) fn decode_note(&self, stored: &[u8]) -> Result<Option<QuantizedVector>> {
        (!stored.is_empty()).then(|| self.decode_sketch(stored)).transpose()
    }

    pub(super) fn decode_assignment(&self, stored: &[u8]) -> Result<CellAssignment> {
        let (cell, sketch) = stored.split_first_chunk().ok_or_else(|| self.corruption_error("a vector"))?;
        Ok(CellAssignment { cell: u64::from_be_bytes(*cell), sketch: self.decode_sketch(sketch)? })
    }

    pub(super) fn decode_cell_base(&self, stored: Option<Bytes>) -> Result<VectorCodeList> {
        let Some(mut stored) = stored else { return Ok(VectorCodeList::default()) };
        VectorCodeList::take(&mut stored, self.code_bytes())
            .filter(|_| stored.is_empty())
            .ok_or_else(|| self.corruption_error("a cell"))
    }

    pub(super) fn decode_cell_delta(&self, stored: Option<Bytes>) -> Result<CellDelta> {
        let Some(stored) = stored else { return Ok(CellDelta::default()) };
        CellDelta::decode(stored, self.code_bytes()).ok_or_else(|| self.corruption_error("a cell"))
    }

    pub(super) fn code_bytes(&self) -> usize {
        code_bytes(self.key.dimensions)
    }
}

/// FNV-1a over the parts, with its high bits mixed down. Stored digests depend on it.
pub(super) fn hash(parts: &[&[u8]]) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let hash = parts.iter().fold(0xcbf2_9ce4_8422_2325, |hash, part| part.iter().fold(hash, step));
    let hash = (hash ^ (hash >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    hash ^ (hash >> 32)
}

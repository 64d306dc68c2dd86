//! Merging two neighbours: the right one is sealed, then the left one absorbs its content.
//!
//! ```text
//!   before    r4 [a, m) generation 3      r9 [m, z) generation 6
//!   Seal                                  r9 [m, z) generation 7     in the log of r9; no later entry has an effect
//!   Absorb    r4 [a, z) generation 8                                 in the log of r4, with all pairs of r9
//! ```
//! A seal is final, so no merge is both committed and aborted. The absorbing entry carries the content, so the two ranges need
//! not have replicas on the same nodes, and replaying it needs no other log.
//!
//! Three floors belong to merges:
//!
//! | suffix | meaning |
//! |---|---|
//! | [`SEALED_FLAG_SUFFIX`] | the range waits to be absorbed |
//! | `RIGHT_NEIGHBOUR_SUFFIX` | the only range that may be absorbed: a range that was absorbed may offer itself again after a split at its first key |
//! | [`UNFLUSHED_FLAG_SUFFIX`] | a member may not have applied an absorption yet. The range neither splits nor is sealed, or that member could install the snapshot of a newer range first and then overwrite it by the absorption |
//!
//! Invariant: the generation of the range that holds a key never falls.

use super::{RangeDescriptor, local};
use crate::engine::EngineView;
use crate::keys::local_key;
use crate::mutation::planted;
use crate::{Engine, Error, Keyspace, Op, RangeId, Span};
use bincode::{Decode, Encode};

/// Present, and empty, in a sealed range.
pub const SEALED_FLAG_SUFFIX: &[u8] = b"floor/sealed";
/// Present, and empty, from an absorption until the leader has learned that it is durable on all members.
pub const UNFLUSHED_FLAG_SUFFIX: &[u8] = b"floor/unflushed";
/// The id of the right neighbour (8, BE). Absent or 0 if no merge has ever removed a boundary at the range's end.
const RIGHT_NEIGHBOUR_SUFFIX: &[u8] = b"floor/next";

/// Maximum bytes of content in a range that is sealed. Half of an entry, since writes may be applied between count and
/// seal.
pub const MAX_CONTENT_BYTES: usize = super::MAX_COMMAND_BYTES / 2;
/// Bytes of an encoded write besides its key and value.
const OP_OVERHEAD_BYTES: usize = 24;

/// A sealed range, as the entry that absorbs it names it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SealedRange {
    /// The range.
    pub id: RangeId,
    /// The keys of the sealed range.
    pub span: Span,
    /// The last generation of the sealed range.
    pub generation: u64,
    /// The id of its right neighbour, or 0 if it has not noted one.
    pub next: RangeId,
}

impl SealedRange {
    /// The range in `view`, if that holds a sealed replica of it.
    ///
    /// # Errors
    /// Any error of the view.
    pub fn read(view: &dyn EngineView, range: RangeId) -> Result<Option<SealedRange>, Error> {
        let get = |suffix| view.get(Keyspace::Local, &local_key(range, suffix));
        let (Some((descriptor, _)), Some(_)) = (local::load_view(view, range)?, get(SEALED_FLAG_SUFFIX)?) else {
            return Ok(None);
        };
        let next = decode_right_neighbour(get(RIGHT_NEIGHBOUR_SUFFIX)?.as_deref());
        Ok(Some(SealedRange { id: range, span: descriptor.span, generation: descriptor.generation, next }))
    }

    /// Whether the replica of `left` in `view`, which holds the keys just before this range, shows that it was absorbed. An older
    /// generation shows nothing: it may be from before this range was split off.
    ///
    /// # Errors
    /// Any error of the view.
    pub fn was_absorbed(&self, view: &dyn EngineView, left: RangeId) -> Result<bool, Error> {
        let Some((left, _)) = local::load_view(view, left)? else { return Ok(false) };
        let next =
            decode_right_neighbour(view.get(Keyspace::Local, &local_key(left.id, RIGHT_NEIGHBOUR_SUFFIX))?.as_deref());
        let was_split_again = left.span.end == self.span.start && !self.matches_right_neighbour(next);
        Ok(left.generation > self.generation && (left.span.contains(&self.span.start) || was_split_again))
    }

    /// Whether this is the neighbour that `left` may absorb now.
    pub(crate) fn is_absorbable_by(&self, engine: &dyn Engine, left: &RangeDescriptor) -> Result<bool, Error> {
        let next = decode_right_neighbour(
            engine.get(Keyspace::Local, &local_key(left.id, RIGHT_NEIGHBOUR_SUFFIX))?.as_deref(),
        );
        Ok(self.matches_right_neighbour(next) && left.span.end == self.span.start && self.span.start < self.span.end)
    }

    fn matches_right_neighbour(&self, next: RangeId) -> bool {
        next == RangeId(0) || next == self.id || planted("absorbed-twice")
    }
}

fn decode_right_neighbour(stored: Option<&[u8]>) -> RangeId {
    RangeId(stored.and_then(<[u8]>::first_chunk).map_or(0, |id| u64::from_be_bytes(*id)))
}

impl RangeDescriptor {
    /// This range after it has absorbed `right`.
    #[must_use]
    pub fn absorb(&self, right: &SealedRange) -> RangeDescriptor {
        let span = Span::new(self.span.start.clone(), right.span.end.clone());
        RangeDescriptor { span, generation: self.generation.max(right.generation) + 1, ..self.clone() }
    }

    /// Whether this descriptor proves that the range of `other` was absorbed: a range keeps its first key until then.
    pub fn supersedes(&self, other: &RangeDescriptor) -> bool {
        self.id != other.id && self.generation > other.generation && self.span.contains(&other.span.start)
    }
}

/// All pairs of `span` as writes; `None` if they take more than `limit` bytes of an entry.
///
/// # Errors
/// Any error of the view.
pub fn read_span_content(view: &dyn EngineView, span: &Span, limit: usize) -> Result<Option<Vec<Op>>, Error> {
    let (mut ops, mut bytes) = (Vec::new(), 0);
    for keyspace in Keyspace::RANGE_KEYED {
        for pair in view.scan(keyspace, &span.in_keyspace(keyspace)) {
            let (key, value) = pair?;
            bytes += key.len() + value.len() + OP_OVERHEAD_BYTES;
            if bytes > limit {
                return Ok(None);
            }
            ops.push(Op::Put { keyspace, key: key.to_vec(), value: value.to_vec() });
        }
    }
    Ok(Some(ops))
}

/// Whether `ops` could be the [`read_span_content`] of `span`.
pub fn is_valid_content(ops: &[Op], span: &Span) -> bool {
    let spans = Keyspace::RANGE_KEYED.map(|keyspace| (keyspace, span.in_keyspace(keyspace)));
    ops.iter().all(|op| match op {
        Op::Put { keyspace, key, .. } => {
            key.len() <= usize::from(u16::MAX) && spans.iter().any(|(of, span)| of == keyspace && span.contains(key))
        }
        Op::Delete { .. } => false,
    })
}

/// Whether `range` has the floor `suffix`.
///
/// # Errors
/// Any error of the engine.
pub fn has_floor_flag(engine: &dyn Engine, range: RangeId, suffix: &[u8]) -> Result<bool, Error> {
    Ok(engine.get(Keyspace::Local, &local_key(range, suffix))?.is_some())
}

/// The floors that `range` writes when it absorbs `right`.
pub(crate) fn absorb_floor_ops(range: RangeId, right: &SealedRange) -> [Op; 2] {
    [put_right_neighbour(range, right.next), local::put_floor(range, UNFLUSHED_FLAG_SUFFIX, Vec::new())]
}

/// The write by which `left` notes that it has split `right` off, if it keeps track of its neighbour.
pub(crate) fn split_neighbour_op(engine: &dyn Engine, left: RangeId, right: RangeId) -> Result<Option<Op>, Error> {
    Ok(has_floor_flag(engine, left, RIGHT_NEIGHBOUR_SUFFIX)?.then(|| put_right_neighbour(left, right)))
}

fn put_right_neighbour(range: RangeId, next: RangeId) -> Op {
    local::put_floor(range, RIGHT_NEIGHBOUR_SUFFIX, next.0.to_be_bytes().to_vec())
}

/// Whether a floor belongs to merges. A recovery drops these, since it discards all logs and renames ranges.
pub fn is_merge_floor(suffix: &[u8]) -> bool {
    [SEALED_FLAG_SUFFIX, UNFLUSHED_FLAG_SUFFIX, RIGHT_NEIGHBOUR_SUFFIX].contains(&suffix)
}

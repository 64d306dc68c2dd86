//! A range as data: its descriptor, the entries of its Raft log, and what applying them does.
//!
//! A [`Command`] is one Raft entry: a list of guards and a write batch. The leaseholder evaluates a request under its
//! latches and proposes the command; every replica compares the guards with its own state and then either writes the
//! whole batch or nothing. All checks "at apply" of the transaction protocol are guards.

use crate::engine::{EngineView, SortedLookup};
use crate::mutation::planted;
use crate::{Engine, Error, Keyspace, NodeId, Op, RangeId, ReplicaId, Span};
use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

pub mod local;
mod membership;
pub mod merge;
pub mod snapshot;
mod span_data;
mod split;
mod versions;
pub use membership::{ChangeRefusal, MemberChange, ReplicaChange, raft_change};
pub(crate) use span_data::{delete_data, discard_versions};
pub(crate) use split::create_right;
pub use versions::NewVersions;

/// Largest encoded [`Command`] that is proposed; larger writes are divided among several.
pub const MAX_COMMAND_BYTES: usize = 8 << 20;
/// The fewest guards whose keys are found by cursors. Single lookups fill the row cache, which serves the next small commit.
const MIN_GUARDS_FOR_CURSORS: usize = 256;

/// The span and the replicas of a range. The authoritative copy is replicated in the range itself; those in the
/// directory are hints.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeDescriptor {
    /// The range.
    pub id: RangeId,
    /// The keys of the range.
    pub span: Span,
    /// Raised by every split, seal and absorption.
    pub generation: u64,
    /// Raised by every membership change.
    pub conf_ver: u64,
    /// The replicas of the range, ascending by node.
    pub replicas: Vec<ReplicaDescriptor>,
    /// The replica id that the next replica gets.
    pub next_replica: ReplicaId,
}

/// One member of a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
pub struct ReplicaDescriptor {
    /// The node that holds the replica.
    pub node: NodeId,
    /// The replica.
    pub replica: ReplicaId,
    /// The replica's role in the group.
    pub role: ReplicaRole,
}

/// The role of a replica in its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
pub enum ReplicaRole {
    Voter,
    /// Receives the log, does not vote.
    Learner,
    /// Voter of the incoming configuration of a joint one.
    Incoming,
    /// Voter of the outgoing configuration of a joint one; removed, or demoted, when it ends.
    Outgoing,
}

impl RangeDescriptor {
    /// The replica on `node`, if any.
    pub fn replica_on(&self, node: NodeId) -> Option<&ReplicaDescriptor> {
        self.replicas.iter().find(|replica| replica.node == node)
    }

    /// The node of the only replica that could be elected, if there is just one; none while its members change.
    pub fn only_voter(&self) -> Option<NodeId> {
        let mut voters = self.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner);
        voters.next().filter(|_| voters.next().is_none()).map(|only| only.node)
    }

    /// Whether `self` is newer than `other` (a descriptor never goes back).
    pub fn is_newer_than(&self, other: &RangeDescriptor) -> bool {
        (self.generation, self.conf_ver) > (other.generation, other.conf_ver)
    }
}

/// One entry of a range's Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Command {
    /// The range's generation when the command was evaluated. If it differs at apply, the command has no effect.
    pub generation: u64,
    /// Term in which it was evaluated; an entry of another term has no effect.
    pub term: u64,
    /// The conditions that must hold at apply.
    pub guards: Vec<Guard>,
    /// The writes, applied only if all guards hold.
    pub ops: Vec<Op>,
    /// A further action, applied in the same batch.
    pub admin: Option<AdminAction>,
}

/// One condition on the state at apply.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Guard {
    /// The keyspace of the key.
    pub keyspace: Keyspace,
    /// The engine key.
    pub key: Vec<u8>,
    /// The condition on the key's value.
    pub expect: GuardCondition,
}

/// A guard's condition on the value of its key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum GuardCondition {
    /// The key is absent.
    Absent,
    /// The value equals these bytes.
    Equals(Vec<u8>),
    /// The value begins with these bytes (a version's ID, say, without its whole value).
    StartsWith(Vec<u8>),
    /// Like [`GuardCondition::StartsWith`], and also writes the rest of the value to another key. So the version that a write
    /// replaces moves to History without travelling through the log again.
    Moves {
        /// The required prefix of the value.
        prefix: Vec<u8>,
        /// The keyspace that the rest is written to.
        keyspace: Keyspace,
        /// The engine key that the rest is written to.
        key: Vec<u8>,
    },
}

/// The writes of a command if its guards hold in `engine`: `ops`, and the values that the guards move. Otherwise the
/// index of the first guard that fails.
///
/// # Errors
/// Any error of the engine.
pub fn evaluate_guards(
    engine: &dyn Engine,
    guards: Vec<Guard>,
    mut ops: Vec<Op>,
) -> Result<Result<Vec<Op>, usize>, Error> {
    let view = (guards.len() >= MIN_GUARDS_FOR_CURSORS).then(|| engine.view());
    let mut lookups = view.as_deref().map(|view| open_lookups(engine, view, &guards)).unwrap_or_default();
    for (at, guard) in guards.into_iter().enumerate() {
        let value = match lookups.iter_mut().find(|(keyspace, _)| *keyspace == guard.keyspace) {
            Some((_, lookup)) => lookup.get(&guard.key)?,
            None => engine.get(guard.keyspace, &guard.key)?,
        };
        let holds = match (guard.expect, value) {
            (GuardCondition::Absent, value) => value.is_none(),
            (GuardCondition::Equals(expected), Some(value)) => value == expected,
            (GuardCondition::StartsWith(prefix), Some(value)) => value.starts_with(&prefix),
            (GuardCondition::Moves { prefix, keyspace, key }, Some(value)) => {
                let rest = value.get(prefix.len()..).unwrap_or_default();
                ops.push(Op::Put { keyspace, key, value: rest.to_vec() });
                value.starts_with(&prefix)
            }
            (GuardCondition::Equals(_) | GuardCondition::StartsWith(_) | GuardCondition::Moves { .. }, None) => false,
        };
        if !holds && !planted("guards-unchecked") {
            return Ok(Err(at));
        }
    }
    Ok(Ok(ops))
}

/// A cursor for each keyspace of rows or intents in which the guarded keys ascend, as those of a commit do.
fn open_lookups<'a>(
    engine: &'a dyn Engine,
    view: &'a dyn EngineView,
    guards: &[Guard],
) -> Vec<(Keyspace, SortedLookup<'a>)> {
    let open = |keyspace| {
        let mut keys = guards.iter().filter(|guard| guard.keyspace == keyspace).map(|guard| &guard.key);
        if !keys.clone().is_sorted_by(|key, next| key < next) {
            return None;
        }
        let span = Span::new(keys.next()?.clone(), Span::point(keys.next_back()?).end);
        let lookup = match keyspace {
            // A guard needs every tombstone.
            Keyspace::Data => SortedLookup::with_row_cache(engine, span, 0),
            _ => SortedLookup::new(view, keyspace, span),
        };
        Some((keyspace, lookup))
    };
    [Keyspace::Data, Keyspace::Lock].into_iter().filter_map(open).collect()
}

/// An action of a command besides its ops.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum AdminAction {
    /// Splits the range at `key`: this range keeps `[start, key)`, the new range `right` gets `[key, end)` on the same
    /// nodes. Records addressed by user key stay with their key.
    Split {
        /// First key of the new range.
        key: Vec<u8>,
        /// Id of the new range, from the directory.
        right: RangeId,
    },
    /// Writes a block of versions. Its rows count as further guards, after those of the command. Known since
    /// [`Feature::LargeWrites`](crate::Feature::LargeWrites).
    Versions(NewVersions),
    /// Deletes all versions in the span, which lies inside the range. Known since [`Feature::Changes`](crate::Feature::Changes).
    Discard(Span),
    /// Changes nothing; a store that expects this token keeps a view of the replica. Known since
    /// [`Feature::Backups`](crate::Feature::Backups).
    Checksum(u64),
    /// Ends all changes of the range's keys, so that its left neighbour can absorb them. Known since
    /// [`Feature::Merges`](crate::Feature::Merges).
    Seal,
    /// Extends the range over its sealed neighbour, whose [content](merge::read_span_content) is in the command's ops. The command has no
    /// guards. Known since [`Feature::Merges`](crate::Feature::Merges).
    Absorb(merge::SealedRange),
}

/// The outcome of a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProposalOutcome {
    /// Raft-committed and applied, at this log index.
    Applied {
        /// The entry's index.
        index: u64,
    },
    /// Raft-committed without effect: the guard at this position did not hold.
    GuardFailed {
        /// Position in the command's guards.
        guard: usize,
    },
    /// Raft-committed without effect: the range changed in between.
    GenerationMismatch(Box<RangeDescriptor>),
    /// Not proposed: this replica does not lead in that term. The effect is known not to happen.
    NotLeader {
        /// The leader, if known.
        leader: Option<NodeId>,
    },
    /// The leader changed while the proposal was in flight: it may or may not be applied later.
    Ambiguous,
    /// Not proposed: the encoded command exceeds [`MAX_COMMAND_BYTES`].
    TooLarge,
    /// The store stopped.
    Stopped,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec;
    use crate::sorted::BlockBuilder;

    /// The table of an entry in `FORMAT.md`, field by field.
    #[test]
    fn a_command_has_the_documented_bytes() {
        let (u32, u64) = (|number: u32| number.to_le_bytes().to_vec(), |number: u64| number.to_le_bytes().to_vec());
        let text = |bytes: &[u8]| [u64(bytes.len() as u64), bytes.to_vec()].concat();
        let moves = GuardCondition::Moves { prefix: b"p".into(), keyspace: Keyspace::History, key: b"h".into() };
        let expects = [
            GuardCondition::Absent,
            GuardCondition::Equals(b"e".into()),
            GuardCondition::StartsWith(b"s".into()),
            moves,
        ];
        let guards = expects.map(|expect| Guard { keyspace: Keyspace::Data, key: b"g".into(), expect }).to_vec();
        let ops = vec![
            Op::Put { keyspace: Keyspace::Record, key: b"k".into(), value: b"v".into() },
            Op::Delete { keyspace: Keyspace::Local, key: b"d".into() },
        ];
        let fields = [
            vec![u64(7), u64(9), u64(4)],
            vec![u32(0), text(b"g"), u32(0)],
            vec![u32(0), text(b"g"), u32(1), text(b"e")],
            vec![u32(0), text(b"g"), u32(2), text(b"s")],
            vec![u32(0), text(b"g"), u32(3), text(b"p"), u32(1), text(b"h")],
            vec![u64(2), u32(0), u32(3), text(b"k"), text(b"v"), u32(1), u32(4), text(b"d")],
        ];
        let mut rows = BlockBuilder::default();
        rows.push(b"r", &[b"w"]);
        let sealed = merge::SealedRange { id: RangeId(5), span: Span::new("m", "z"), generation: 3, next: RangeId(8) };
        let versions = AdminAction::Versions(NewVersions { id: 6, rows: rows.finish().unwrap() });
        for (admin, end) in [
            (None, vec![vec![0]]),
            (
                Some(AdminAction::Split { key: b"m".into(), right: RangeId(5) }),
                vec![vec![1], u32(0), text(b"m"), u64(5)],
            ),
            (Some(AdminAction::Seal), vec![vec![1], u32(4)]),
            (Some(AdminAction::Absorb(sealed)), vec![vec![1], u32(5), u64(5), text(b"m"), text(b"z"), u64(3), u64(8)]),
            (Some(versions), vec![vec![1], u32(1), u64(6), u64(14), b"rw".into(), u32(1), u32(2), u32(1)]),
        ] {
            let command = Command { generation: 7, term: 9, guards: guards.clone(), ops: ops.clone(), admin };
            assert_eq!(codec::encode(&command), [fields.concat(), end].concat().concat());
        }
    }

    #[test]
    fn many_guards_see_tombstones_and_fail_in_their_own_order() {
        let engine = crate::engine::MemoryEngine::new();
        let key = |number: usize| number.to_be_bytes().to_vec();
        let put = |keyspace, number| Op::Put { keyspace, key: key(number), value: vec![0, 0, 0, 0, 0, 0, 0, 1, 0] };
        engine.write(vec![put(Keyspace::Lock, 100), put(Keyspace::Data, 150)]).unwrap();
        let failed = |numbers: Vec<usize>| {
            let absent = |keyspace, number| Guard { keyspace, key: key(number), expect: GuardCondition::Absent };
            let guards = numbers.into_iter().flat_map(|at| [absent(Keyspace::Data, at), absent(Keyspace::Lock, at)]);
            evaluate_guards(&engine, guards.collect(), Vec::new()).unwrap().err()
        };
        assert_eq!(failed((0..300).collect()), Some(201));
        assert_eq!(failed((101..300).collect()), Some(98));
        assert_eq!(failed((0..300).rev().collect()), Some(298));
        assert_eq!(failed((151..300).collect()), None);
    }
}

//! The stored form of an attempt in its ranges: intents, its participant record, its marker.
//!
//! ```text
//!  Record   escape(part_key) 00 01 | attempt (32)               header
//!           escape(part_key) 00 01 | attempt (32) | 01          plan: participants, acceptors, reads, catalog, holder
//!           escape(anchor) 00 01 | first attempt (32) | 02      commit token: 0 closed, or 1 | newest attempt (32)
//!           escape(part_key) 00 01 | attempt (32) | 03          ID (8, BE) of the rows that it has written in place
//!  Lock     key                                                 intent
//!
//!  header   seq (8, BE) | state (1) | commit ID (8, BE) | if undecided: Undecided (bincode)
//!  intent   attempt (32) | length of part_key (8, BE) | part_key | 0 deletes; 1, value; 2, block of reserved keys;
//!                                                                  3, reserved span (bincode)
//!  attempt  gateway (8, BE) | incarnation (8, BE) | counter (8, BE) | birth (8, BE)
//! ```
//! `seq` counts the header's changes, so that a guard compares eight bytes ([`quorate_storage::GuardCondition::StartsWith`]). A
//! decided header is the whole record: 17 bytes stay behind, the same for path ONE (where it is the marker) and for
//! three-phase commit. The plan has its own key because a register changes three times and the plan never does. Once a
//! commit over several ranges is decided, the plan shrinks to the list of participants, and is later deleted with the
//! header. The keys written are not listed: a leader indexes all intents of its range before it serves. A token's
//! record appears with the second attempt of a commit, or when a client asks for its status ([`crate::token`]); there
//! may be no header next to it.
//!
//! Invariant: the entry that writes an undecided header writes its intents, and the entry that removes the last intent
//! comes with or after the decided header.
//! Invariant: nothing is ever written under a decided header's key again, until it is collected together with every other
//! record of attempts that old.

use crate::api::{ParticipantRegister, RecordKey, RegisterState, ReservedSpan};
use crate::commit::RegisterMutableState;
use crate::lock::Reservation;
use crate::{Attempt, Ballot, ReadSpan, TxnAge, TxnId};
use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_storage::sorted::SortedBlock;
use quorate_storage::{Engine, Error, GuardCondition, Keyspace, Span, codec, keys};

/// The suffix that turns a header's key into the key of the plan.
pub const PLAN_KEY_SUFFIX: u8 = 1;
const TOKEN_KEY_SUFFIX: u8 = 2;
/// The suffix for the key that stores the ID of the rows written in place.
pub const IN_PLACE_ID_KEY_SUFFIX: u8 = 3;
const INTENT_KIND_RESERVED_KEYS: u8 = 2;
const INTENT_KIND_RESERVED_SPAN: u8 = 3;
const TOKEN_TAG_CLOSED: u8 = 0;
const TOKEN_TAG_NEWEST: u8 = 1;
/// Maximum number of entries that one call of [`find_collectable_records`] examines.
const ENTRIES_PER_STEP: usize = 8 << 10;
const ATTEMPT_LEN: usize = 32;

/// The head of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordHeader {
    /// Counts its changes, from 1.
    pub seq: u64,
    /// The register.
    pub core: RegisterMutableState,
    /// Age of the attempt.
    pub start: TxnAge,
    /// S of the attempt.
    pub read_id: TxnId,
}

/// The fields of a header that are dropped once it is decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct UndecidedHeaderFields {
    promised: Ballot,
    accepted: Ballot,
    min_commit_id: TxnId,
    start: TxnAge,
    read_id: TxnId,
}

/// The part of a record that never changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ImmutableRecordPart {
    /// Part keys of all participants.
    pub participants: Vec<Vec<u8>>,
    /// Part keys of the acceptors.
    pub acceptors: Vec<Vec<u8>>,
    /// Reads of the attempt in this range.
    pub reads: Vec<ReadSpan>,
    /// Whether it read in ranges where it does not write.
    pub foreign_reads: bool,
    /// The newest catalog change that the attempt knew, if recovery may choose its commit ID.
    pub catalog_id: Option<TxnId>,
    /// The key of the record that decides the attempt, if it is detached for a later statement.
    pub detached: Option<Vec<u8>>,
}

/// The record of a commit token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenState {
    /// None of the token's attempts may prepare any more.
    Closed,
    /// The newest attempt that has prepared under it.
    Newest(Attempt),
}

/// A provisional version. It shares the bytes that it was read from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Intent {
    pub attempt: Attempt,
    /// The part key of the attempt's record.
    pub part_key: Bytes,
    /// The new value; `None` deletes.
    pub value: Option<Bytes>,
    /// Instead of a value: the kind and the bytes of a reservation, which begins at the intent's own key.
    pub reserved: Option<Bytes>,
}

/// The engine key of a record's header.
pub fn header_key(record: &RecordKey) -> Vec<u8> {
    keys::escape_with_suffix(&record.part_key, &attempt_bytes(record.attempt))
}

/// The engine key of a record's plan.
pub fn plan_key(record: &RecordKey) -> Vec<u8> {
    let mut key = header_key(record);
    key.push(PLAN_KEY_SUFFIX);
    key
}

/// The engine key of the ID under which an attempt writes rows in place.
pub fn in_place_id_key(record: &RecordKey) -> Vec<u8> {
    [header_key(record), vec![IN_PLACE_ID_KEY_SUFFIX]].concat()
}

/// The engine key of the record of a token, which is named by its anchor and its first attempt.
pub fn token_key(token: &RecordKey) -> Vec<u8> {
    let mut key = header_key(token);
    key.push(TOKEN_KEY_SUFFIX);
    key
}

/// The attempt whose header this engine key holds; `None` if it holds something else.
pub fn attempt_of_key(engine_key: &[u8]) -> Option<Attempt> {
    let (_, rest) = keys::unescape_terminated(engine_key)?;
    rest.try_into().ok().map(attempt_of)
}

/// Records that are old enough to be collected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CollectableRecords {
    /// Records of attempts.
    pub decided: Vec<DecidedRecord>,
    /// Engine keys of the records of tokens.
    pub tokens: Vec<Vec<u8>>,
}

/// A decided record that is old enough to be collected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecidedRecord {
    pub record: RecordKey,
    /// COMMITTED or ABORTED.
    pub state: RegisterState,
    /// All participants, if there are several that may be asked about the attempt; else none.
    pub participants: Vec<Vec<u8>>,
}

/// Finds up to about `most` decided records and token records of attempts born below `floor` in `rest` (engine keys).
/// Shrinks `rest` to the part that is not searched yet.
///
/// # Errors
/// The engine cannot be read, or holds a malformed record.
pub fn find_collectable_records(
    engine: &dyn Engine,
    rest: &mut Span,
    floor: TxnId,
    most: usize,
) -> Result<CollectableRecords, Error> {
    let CollectableRecords { decided: mut found, mut tokens } = CollectableRecords::default();
    // The engine key of the header found last.
    let mut last = Vec::new();
    for (seen, pair) in engine.scan(Keyspace::Record, &rest.clone()).enumerate() {
        let (engine_key, stored) = pair?;
        let Some(attempt) = attempt_of_key(&engine_key) else {
            let born_below = |key: &[u8]| attempt_of_key(key).is_some_and(|attempt| attempt.birth < floor);
            if engine_key.strip_suffix(&[TOKEN_KEY_SUFFIX]).is_some_and(born_below) {
                tokens.push(engine_key.to_vec());
            } else if let Some(decided) =
                found.last_mut().filter(|_| engine_key.strip_prefix(last.as_slice()) == Some(&[PLAN_KEY_SUFFIX]))
            {
                decided.participants = ImmutableRecordPart::decode(&stored)?.participants;
            }
            continue;
        };
        if seen >= ENTRIES_PER_STEP || found.len() + tokens.len() >= most {
            rest.start = engine_key.to_vec();
            return Ok(CollectableRecords { decided: found, tokens });
        }
        let state = RecordHeader::decode(&stored)?.core.state;
        if attempt.birth < floor && state.is_decided() {
            let (part_key, _) = keys::unescape_terminated(&engine_key).ok_or_else(|| damaged_record_error("record"))?;
            found.push(DecidedRecord { record: RecordKey { part_key, attempt }, state, participants: Vec::new() });
            last = engine_key.to_vec();
        }
    }
    rest.start.clone_from(&rest.end);
    Ok(CollectableRecords { decided: found, tokens })
}

/// The undecided records whose part keys lie in `span`.
///
/// # Errors
/// The engine cannot be read, or holds a malformed record.
pub fn find_undecided_records(engine: &dyn Engine, span: &Span) -> Result<Vec<RecordKey>, Error> {
    let mut found = Vec::new();
    for pair in engine.scan(Keyspace::Record, &span.in_keyspace(Keyspace::Record)) {
        let (engine_key, stored) = pair?;
        let Some(attempt) = attempt_of_key(&engine_key) else { continue };
        if !RecordHeader::decode(&stored)?.core.state.is_decided() {
            let (part_key, _) = keys::unescape_terminated(&engine_key).ok_or_else(|| damaged_record_error("record"))?;
            found.push(RecordKey { part_key, attempt });
        }
    }
    Ok(found)
}

impl RecordHeader {
    /// The header of an attempt that is decided.
    pub fn decided(seq: u64, core: RegisterMutableState) -> RecordHeader {
        RecordHeader { seq, core, start: TxnAge::default(), read_id: TxnId(0) }
    }

    /// The next header of the same record.
    pub fn next(&self, core: RegisterMutableState) -> RecordHeader {
        RecordHeader { seq: self.seq + 1, core, ..*self }
    }

    /// Serializes the header.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(160);
        bytes.extend_from_slice(&self.seq.to_be_bytes());
        bytes.push(state_byte(self.core.state));
        bytes.extend_from_slice(&self.core.commit_id.0.to_be_bytes());
        if !self.core.state.is_decided() {
            let RegisterMutableState { promised, accepted, min_commit_id, .. } = self.core;
            let rest =
                UndecidedHeaderFields { promised, accepted, min_commit_id, start: self.start, read_id: self.read_id };
            bytes.extend_from_slice(&codec::encode(&rest));
        }
        bytes
    }

    /// Parses a header.
    pub fn decode(bytes: &[u8]) -> Result<RecordHeader, Error> {
        let (seq, rest) = bytes.split_first_chunk::<8>().ok_or_else(|| damaged_record_error("record"))?;
        let (state, rest) = rest.split_first().ok_or_else(|| damaged_record_error("record"))?;
        let (commit_id, rest) = rest.split_first_chunk::<8>().ok_or_else(|| damaged_record_error("record"))?;
        let state = state_of(*state)?;
        let mut core = RegisterMutableState {
            state,
            commit_id: TxnId(u64::from_be_bytes(*commit_id)),
            ..RegisterMutableState::default()
        };
        let seq = u64::from_be_bytes(*seq);
        if state.is_decided() {
            return if rest.is_empty() {
                Ok(RecordHeader::decided(seq, core))
            } else {
                Err(damaged_record_error("record"))
            };
        }
        let rest: UndecidedHeaderFields = codec::decode(rest)?;
        core = RegisterMutableState {
            promised: rest.promised,
            accepted: rest.accepted,
            min_commit_id: rest.min_commit_id,
            ..core
        };
        Ok(RecordHeader { seq, core, start: rest.start, read_id: rest.read_id })
    }

    /// The guard that holds while `header` is the stored header.
    pub fn guard(header: Option<&RecordHeader>) -> GuardCondition {
        header.map_or(GuardCondition::Absent, |header| GuardCondition::StartsWith(header.seq.to_be_bytes().to_vec()))
    }

    /// The register as others see it.
    pub fn register(header: Option<&RecordHeader>, plan: ImmutableRecordPart) -> ParticipantRegister {
        let core = header.map_or_else(RegisterMutableState::default, |header| header.core);
        ParticipantRegister {
            state: core.state,
            promised: core.promised,
            accepted: core.accepted,
            commit_id: core.commit_id,
            min_commit_id: core.min_commit_id,
            participants: plan.participants,
            acceptors: plan.acceptors,
            foreign_reads: plan.foreign_reads,
            catalog_id: plan.catalog_id.unwrap_or(TxnId(u64::MAX)),
            detached: plan.detached.is_some(),
            reads: plan.reads.into(),
            read_id: header.map_or(TxnId(0), |header| header.read_id),
            start: header.map_or(TxnAge::default(), |header| header.start),
            index: 0,
        }
    }
}

impl ImmutableRecordPart {
    /// Serializes the plan.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Parses a plan.
    pub fn decode(bytes: &[u8]) -> Result<ImmutableRecordPart, Error> {
        codec::decode(bytes)
    }
}

impl TokenState {
    /// Serializes the token's state.
    pub fn encode(self) -> Vec<u8> {
        match self {
            TokenState::Closed => vec![TOKEN_TAG_CLOSED],
            TokenState::Newest(attempt) => [&[TOKEN_TAG_NEWEST], attempt_bytes(attempt).as_slice()].concat(),
        }
    }

    /// Parses a token's state.
    pub fn decode(bytes: &[u8]) -> Result<TokenState, Error> {
        match bytes {
            [TOKEN_TAG_CLOSED] => Ok(TokenState::Closed),
            [TOKEN_TAG_NEWEST, rest @ ..] => {
                let attempt = rest.try_into().map_err(|_| damaged_record_error("token"))?;
                Ok(TokenState::Newest(attempt_of(attempt)))
            }
            _ => Err(damaged_record_error("token")),
        }
    }

    /// The guard that holds while `state` is the stored state.
    pub fn guard(state: Option<TokenState>) -> GuardCondition {
        state.map_or(GuardCondition::Absent, |state| GuardCondition::StartsWith(state.encode()))
    }
}

impl Intent {
    /// The bytes of an intent; they begin with its attempt.
    pub fn encode(attempt: Attempt, part_key: &[u8], value: Option<&[u8]>) -> Vec<u8> {
        Intent::encode_kind(attempt, part_key, u8::from(value.is_some()), value.unwrap_or_default())
    }

    /// The bytes of the intent that stands for a reservation.
    pub fn encode_reservation(record: &RecordKey, reservation: &Reservation) -> Vec<u8> {
        let encode = |kind, content: &[u8]| Intent::encode_kind(record.attempt, &record.part_key, kind, content);
        match reservation {
            Reservation::Keys(keys) => encode(INTENT_KIND_RESERVED_KEYS, keys.bytes()),
            Reservation::Span(span) => encode(INTENT_KIND_RESERVED_SPAN, &codec::encode(span)),
        }
    }

    /// Parses the reservation that the intent stands for, if any.
    pub fn reservation(&self) -> Result<Option<Reservation>, Error> {
        let Some(stored) = &self.reserved else { return Ok(None) };
        if stored.starts_with(&[INTENT_KIND_RESERVED_KEYS]) {
            return Ok(Some(Reservation::Keys(SortedBlock::from_bytes(stored.slice(1..))?)));
        }
        let span: ReservedSpan = codec::decode(&stored[1..])?;
        if span.is_valid() { Ok(Some(Reservation::Span(span))) } else { Err(damaged_record_error("reservation")) }
    }

    fn encode_kind(attempt: Attempt, part_key: &[u8], kind: u8, content: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(ATTEMPT_LEN + 9 + part_key.len() + content.len());
        bytes.extend_from_slice(&attempt_bytes(attempt));
        bytes.extend_from_slice(&(part_key.len() as u64).to_be_bytes());
        bytes.extend_from_slice(part_key);
        bytes.push(kind);
        bytes.extend_from_slice(content);
        bytes
    }

    /// Parses an intent.
    pub fn decode(stored: &Bytes) -> Result<Intent, Error> {
        let bad = || damaged_record_error("intent");
        let (attempt, rest) = stored.split_first_chunk::<ATTEMPT_LEN>().ok_or_else(bad)?;
        let (len, rest) = rest.split_first_chunk::<8>().ok_or_else(bad)?;
        let len = usize::try_from(u64::from_be_bytes(*len)).map_err(|_| bad())?;
        let (part_key, rest) = rest.split_at_checked(len).ok_or_else(bad)?;
        let (value, reserved) = match rest.split_first().ok_or_else(bad)? {
            (0, []) => (None, None),
            (1, value) => (Some(stored.slice_ref(value)), None),
            (&(INTENT_KIND_RESERVED_KEYS | INTENT_KIND_RESERVED_SPAN), _) => (None, Some(stored.slice_ref(rest))),
            _ => return Err(bad()),
        };
        Ok(Intent { attempt: attempt_of(attempt), part_key: stored.slice_ref(part_key), value, reserved })
    }
}

pub(crate) fn attempt_bytes(attempt: Attempt) -> [u8; ATTEMPT_LEN] {
    let mut bytes = [0; ATTEMPT_LEN];
    bytes[..8].copy_from_slice(&attempt.gateway.to_be_bytes());
    bytes[8..16].copy_from_slice(&attempt.incarnation.to_be_bytes());
    bytes[16..24].copy_from_slice(&attempt.counter.to_be_bytes());
    bytes[24..].copy_from_slice(&attempt.birth.0.to_be_bytes());
    bytes
}

pub(crate) fn attempt_of(bytes: &[u8; ATTEMPT_LEN]) -> Attempt {
    let part = |at: usize| bytes[at..at + 8].iter().fold(0, |number, &byte| number << 8 | u64::from(byte));
    Attempt { gateway: part(0), incarnation: part(8), counter: part(16), birth: TxnId(part(24)) }
}

/// Bytes of the states; part of the format.
const REGISTER_STATE_BYTES: [(RegisterState, u8); 6] = [
    (RegisterState::Pending, 1),
    (RegisterState::Prepared, 2),
    (RegisterState::PreCommit, 3),
    (RegisterState::PreAbort, 4),
    (RegisterState::Committed, 5),
    (RegisterState::Aborted, 6),
];

fn state_byte(state: RegisterState) -> u8 {
    REGISTER_STATE_BYTES.iter().find(|(known, _)| *known == state).map_or(0, |(_, byte)| *byte)
}

fn state_of(byte: u8) -> Result<RegisterState, Error> {
    REGISTER_STATE_BYTES
        .iter()
        .find(|(_, known)| *known == byte)
        .map(|(state, _)| *state)
        .ok_or_else(|| damaged_record_error("record"))
}

fn damaged_record_error(what: &str) -> Error {
    Error::Damaged(format!("a {what} of a transaction is malformed"))
}

#[cfg(test)]
mod tests;

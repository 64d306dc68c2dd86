//! Checks on Raft messages before raft-rs sees them.
//!
//! Peers are authenticated but may be wrong: restored from an old backup, or of another release. raft-rs panics on a
//! commit index beyond the log and on entries with gaps; a replica without data would apply entries that it has no
//! state for. What fails a check here is dropped, as a network might drop it. A message that proves that a log has lost
//! acknowledged entries stops the store.
//!
//! Invariant: a message that passes cannot make raft-rs panic.

use super::message::{RaftBody, RaftEntry, RaftMessage};
use crate::range::MAX_COMMAND_BYTES;
use crate::store::replica::peer::{Peer, last_log_index};
use crate::{NodeId, ReplicaId};

/// Larger indexes, terms and bounds cannot arise: they would take centuries.
pub(in crate::store) const MAX_PLAUSIBLE_INDEX: u64 = 1 << 62;

/// Why a message is dropped.
pub(in crate::store) type DropReason = &'static str;

/// The result of checking a message.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::store) enum MessageVerdict {
    /// Step it.
    Step,
    /// Drop it.
    Drop(DropReason),
    /// Its sender was removed from the range: drop it, and say so if it asks for votes.
    SenderGone,
    /// The message cannot be true if this replica's log is: drop it, and stop the store.
    Stop(AmnesiaEvidence),
}

/// Evidence that an acknowledgement or a vote was forgotten.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::store) enum AmnesiaEvidence {
    /// A heartbeat commits only what its receiver has acknowledged, and this one commits beyond the log.
    LostEntries,
    /// The sender and this replica consider different entries at this index raft-committed.
    OtherEntry(u64),
}

/// Judges a message for `peer`, from the replica's claimed node.
pub(in crate::store) fn validate_message(peer: &Peer, node: NodeId, message: &RaftMessage) -> MessageVerdict {
    match check(peer, node, message) {
        Err(reason) => MessageVerdict::Drop(reason),
        Ok(()) if is_removed_replica(peer, message.from) => MessageVerdict::SenderGone,
        Ok(()) => compare_logs(peer, message),
    }
}

fn compare_logs(peer: &Peer, message: &RaftMessage) -> MessageVerdict {
    match &message.body {
        RaftBody::Heartbeat { commit, .. } if *commit > last_log_index(&peer.node) && peer.descriptor.is_some() => {
            // The leader of an earlier term may remember entries that were dropped by an interrupted snapshot.
            if message.term < peer.term() {
                return MessageVerdict::Drop("commit index beyond the log");
            }
            MessageVerdict::Stop(AmnesiaEvidence::LostEntries)
        }
        RaftBody::Append { index, log_term, commit, entries } => {
            let (log, committed) = (peer.node.store(), peer.node.raft.raft_log.committed.min(*commit));
            let differs = |(index, term): &(u64, u64)| match peer.node.raft.raft_log.term(*index) {
                _ if *index < log.start_position().index => *term > log.start_position().term,
                ours => ours.is_ok_and(|ours| ours != 0 && ours != *term),
            };
            let theirs = [(*index, *log_term)].into_iter().chain(entries.iter().map(|entry| (entry.index, entry.term)));
            let other = theirs.take_while(|(index, _)| *index <= committed).find(differs);
            other.map_or(MessageVerdict::Step, |(index, _)| MessageVerdict::Stop(AmnesiaEvidence::OtherEntry(index)))
        }
        _ => MessageVerdict::Step,
    }
}

fn is_removed_replica(peer: &Peer, sender: ReplicaId) -> bool {
    peer.descriptor
        .as_ref()
        .is_some_and(|descriptor| sender < descriptor.next_replica && descriptor.replica(sender).is_none())
}

fn check(peer: &Peer, node: NodeId, message: &RaftMessage) -> Result<(), DropReason> {
    if message.to != peer.replica || message.from == peer.replica || message.from.0 == 0 {
        return Err("not for this replica");
    }
    if peer.addresses.get(&message.from).is_some_and(|known| *known != node) {
        return Err("the sending replica lives on another node");
    }
    if message.term == 0 || message.term >= MAX_PLAUSIBLE_INDEX {
        return Err("impossible term");
    }
    let last = last_log_index(&peer.node);
    match &message.body {
        RaftBody::Append { index, log_term, commit, entries } => {
            check_plausible(&[*index, *commit])?;
            // raft-rs reports term 0 for any entry that it does not have; no log of ours begins before index 10.
            if *index == 0 || *log_term == 0 {
                return Err("entries after none");
            }
            check_entries(*index, *log_term, message.term, entries)
        }
        RaftBody::AppendReply { index, commit, reject } => {
            let (hint, term) = reject.unwrap_or_default();
            check_plausible(&[*index, *commit, hint, term])?;
            let beyond = peer.lead.is_some_and(|lead| lead.term == message.term) && *index > last && reject.is_none();
            if beyond || hint > *index {
                return Err("a reply about entries that were not sent");
            }
            Ok(())
        }
        RaftBody::Vote { index, log_term, commit, commit_term, .. } => {
            if (*log_term, *index) < (peer.interrupted.term, peer.interrupted.index) {
                return Err("a candidate behind an interrupted snapshot");
            }
            check_plausible(&[*index, *log_term, *commit, *commit_term])
        }
        RaftBody::VoteReply { commit, commit_term, granted, .. } => check_plausible(&[*commit, *commit_term, *granted]),
        RaftBody::Heartbeat { grant, .. } => check_plausible(&[*grant]),
        RaftBody::HeartbeatReply { commit, granted, .. } => check_plausible(&[*commit, *granted]),
        RaftBody::TimeoutNow | RaftBody::AskMembership { .. } => Ok(()),
        RaftBody::Gone { .. } | RaftBody::Sleep { .. } | RaftBody::Asleep { .. } | RaftBody::NodeHeartbeat { .. } => {
            Err("not a Raft message")
        }
    }
}

fn check_plausible(numbers: &[u64]) -> Result<(), DropReason> {
    if numbers.iter().all(|number| *number < MAX_PLAUSIBLE_INDEX) { Ok(()) } else { Err("impossible number") }
}

fn check_entries(index: u64, log_term: u64, term: u64, entries: &[RaftEntry]) -> Result<(), DropReason> {
    let mut before = (index, log_term);
    for entry in entries {
        if entry.index != before.0 + 1 || entry.term < before.1 || entry.term > term {
            return Err("entries with a gap or of a later term");
        }
        if entry.data.len() > MAX_COMMAND_BYTES {
            return Err("an entry larger than any command");
        }
        before = (entry.index, entry.term);
    }
    Ok(())
}

//! Proposals for several ranges that are raft-committed all or none.
//!
//! Proposals of one event go into one batch of the log, which a crash keeps or loses as a whole. That decides them if this
//! store is the only voter of each range: no leader can be elected that lacks one of them.

use super::Store;
use super::event::{Proposal, answer};
use super::replica::peer::Peer;
use crate::mutation::planted;
use crate::range::MAX_COMMAND_BYTES;
use crate::{Error, ProposalOutcome, codec};

impl Store {
    /// Appends all proposals, each to a different range, or answers all with [`ProposalOutcome::NotLeader`].
    pub(super) fn propose_atomically(&mut self, proposals: Vec<Proposal>) {
        let room = self.settings.max_uncommitted_bytes;
        let is_decided_here = |Proposal { range, command, .. }: &Proposal| {
            let peer = self.peers.get(range).filter(|peer| peer.commits_without_peers(command.term));
            command.admin.is_none() && peer.is_some_and(|peer| peer.fits_uncommitted_limit(codec::size(command), room))
        };
        if !proposals.iter().all(is_decided_here) {
            return proposals
                .into_iter()
                .for_each(|proposal| answer(proposal.reply, ProposalOutcome::NotLeader { leader: None }));
        }
        for Proposal { range, command, reply, .. } in proposals {
            if !self.wake_and_mark_dirty(range).is_some_and(|peer| peer.propose(command, None, reply)) {
                // The entries already appended for this commit must not become durable.
                return self.poison(&Error::Poisoned(format!("{range} refused its part of an atomic proposal")));
            }
        }
    }
}

impl Peer {
    /// Whether an entry of `term` that is appended now is raft-committed as soon as it is durable here.
    fn commits_without_peers(&self, term: u64) -> bool {
        let is_alone = self.is_only_voter() && !self.node.raft.has_pending_conf();
        let leads = self.lead.is_some_and(|lead| lead.term == term) && self.node.raft.lead_transferee.is_none();
        leads && !self.is_installing() && (is_alone || planted("atomic-among-voters"))
    }

    /// Whether raft-rs accepts an entry of this size, given a limit of `room` bytes that are not raft-committed.
    fn fits_uncommitted_limit(&self, bytes: usize, room: u64) -> bool {
        bytes <= MAX_COMMAND_BYTES && (self.node.raft.uncommitted_size() + bytes) as u64 <= room
    }
}

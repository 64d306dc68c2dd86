//! Leases measured in IDs: a bound up to which a leader may serve reads without contacting its followers.
//!
//! ```text
//!   leader      E, ahead of the IDs in use ──Heartbeat{grant: E}──►  voter      g := max(g, E), durable below G
//!               bound := what a quorum has granted  ◄──HeartbeatReply{granted: g}──
//!   candidate   voted := the greatest g of its votes  ◄──VoteReply{granted: g}──
//! ```
//! Any later leader has the vote of a granting voter, cast after the grant: once a replica has voted, it accepts nothing of
//! an earlier term. So `voted` is at least the bound of every earlier leader, and the participant makes it the floor of its
//! writes, in the log. Reads at or below its bound stay right even at a leader that is deposed and does not know it. No
//! clock takes part.
//!
//! Each voter's grant is stored separately, and the quorum is counted by the membership applied at that time. So an
//! answer that was in flight during a change may count after it: it describes the voter, not an earlier quorum. What
//! the model calls a grant over a change is a quorum that was counted before the change, and does not exist here.
//!
//! From the proposal of a split or of a change of members until this leader has applied it, there is no bound: others
//! may have applied it earlier, and be elected by voters that granted nothing. A read served before the proposal is
//! safe: its ID was handed out before, and every leader begins with a fresh one. For the same reason a leader changes
//! no members before `voted` is in its log.
//!
//! G is one durable number for the whole store, an upper bound of all its grants, kept in the log. It is raised far
//! ahead of the grants, if possible in a batch that is written anyway; a bound above it is acknowledged only after
//! that. A restarted store assumes that every range has granted G. That makes floors too high, and the oracle skips
//! some IDs.
//!
//! A leader asks for a bound in its heartbeats, only if it is being read, and far enough ahead for the reads of a few
//! heartbeats. A lone voter asks for nothing: no other replica can be elected. A range that is read repeatedly without
//! being written, as by a change feed, asks far ahead: it can then [sleep](super::sleep) while it serves those reads.
//!
//! Invariant: a bound that was acknowledged is reported with every later vote of this replica.
//! Invariant: there is no bound while a split or a change of members is proposed and not applied.

use super::peer::{Peer, last_log_index};
use super::sleep::SleepState;
use crate::mutation::planted;
use crate::store::StoreSettings;
use crate::store::handle::Role;
use crate::store::messages::message::RaftBody;
use crate::store::messages::validate::MAX_PLAUSIBLE_INDEX;
use crate::{DIRECTORY_RANGE, ORACLE_RANGE, RangeId, ReplicaId, invariant};
use quorate_sort::IndirectSort;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The minimum distance of a bound ahead of the greatest ID read.
const MIN_BOUND_LEAD_IDS: u64 = 64;
/// The maximum distance of a bound ahead of the greatest ID read.
const MAX_BOUND_LEAD_IDS: u64 = 1 << 20;
/// A range is read rarely if more IDs than the first number pass between its reads. Its bound then covers the second number of such gaps.
const RARE_READ_ID_GAP: (u64, u64) = (256, 32);
/// After so many heartbeats with reads at new IDs, and no entry, the bound is as far ahead as it may be.
const READ_ONLY_AFTER_HEARTBEATS: u64 = 10;
/// How far G is raised beyond what is granted.
const GRANTED_BOUND_HEADROOM_IDS: u64 = 1 << 20;

/// The state that the store and a range's participant share during one term of leadership.
#[derive(Debug, Default)]
pub struct Lease {
    term: u64,
    voted: u64,
    bound: AtomicU64,
    seen: AtomicU64,
    floor_kept: AtomicBool,
}

impl Lease {
    /// The term of the leadership.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// The greatest bound that any earlier leader may have: no write of this term may be at or below it.
    pub fn max_earlier_bound(&self) -> u64 {
        self.voted
    }

    /// Reads at IDs up to here may be served now; 0 if there is no bound. The caller must have obtained the ID before
    /// this call.
    pub fn bound(&self) -> u64 {
        self.bound.load(Ordering::SeqCst)
    }

    /// Notes a read at this ID, so that the bound is kept ahead of it.
    pub fn record_read(&self, id: u64) {
        if id > self.seen.load(Ordering::Relaxed) {
            self.seen.fetch_max(id, Ordering::Relaxed);
        }
    }

    /// Notes that a floor of at least [`Lease::max_earlier_bound`] has been applied, so that the members may change.
    pub fn mark_floor_applied(&self) {
        self.floor_kept.store(true, Ordering::Release);
    }

    /// Revokes the bound.
    pub(in crate::store) fn end(&self) {
        self.bound.store(0, Ordering::SeqCst);
    }
}

/// The bounds that a replica has granted, and those granted to it as a leader.
pub(in crate::store) struct LeaseGrants {
    /// The greatest bound that this replica has granted to any leader.
    granted: u64,
    /// A term, and the greatest bound that was reported with its votes.
    voted: (u64, u64),
    /// The lease of the current leadership, or a placeholder.
    pub(in crate::store) lease: Arc<Lease>,
    /// The bound that is asked for; 0 for none.
    ask: u64,
    /// The bound that each voter has granted in this term.
    said: BTreeMap<ReplicaId, u64>,
    /// Index of the newest split or change of members that was proposed in this term.
    changing: u64,
    pace: ReadIdRate,
    /// The log's last index, and the number of heartbeats with reads at new IDs since that entry.
    only_read: (u64, u64),
    heartbeat_ticks: usize,
    /// Whether bounds are asked for.
    asks: bool,
    /// Whether reads of this range are recorded in the timestamp cache.
    records_reads: bool,
}

/// How fast the IDs grow at which the range is read.
#[derive(Default)]
struct ReadIdRate {
    ticks: usize,
    /// The greatest ID seen at the last heartbeat.
    last: u64,
    /// The growth of that ID between the last heartbeats.
    steps: [u64; 2],
    /// The last steps that followed a heartbeat without reads.
    gaps: [u64; 2],
}

impl ReadIdRate {
    /// Notes a heartbeat. Returns whether the range has been read at new IDs since the last one.
    fn on_heartbeat(&mut self, seen: u64) -> bool {
        let step = seen.saturating_sub(self.last);
        let known = self.last > 0;
        self.last = self.last.max(seen);
        if known && step > 0 && self.steps[0] == 0 {
            self.gaps = [step, self.gaps[0]];
        }
        self.steps = [if known { step } else { 0 }, self.steps[0]];
        step > 0
    }

    /// How far ahead of the greatest ID the bound should be: enough for two heartbeats, or for the next rare read. The
    /// smaller of the last steps counts, because the oracle skips IDs now and then.
    fn desired_lead(&self) -> u64 {
        let [step, gap] = [self.steps, self.gaps].map(|[last, before]| last.min(before));
        let rare = if gap > RARE_READ_ID_GAP.0 { gap.saturating_mul(RARE_READ_ID_GAP.1) } else { 0 };
        step.saturating_mul(2).max(rare).clamp(MIN_BOUND_LEAD_IDS, MAX_BOUND_LEAD_IDS)
    }
}

impl LeaseGrants {
    /// The state of a replica that may have granted up to `granted` before a restart.
    pub(in crate::store) fn new(range: RangeId, granted: u64, settings: &StoreSettings) -> LeaseGrants {
        // Directory and oracle keep their state by raw commands, without a floor; their leaders confirm every round.
        let records_reads = range != DIRECTORY_RANGE && range != ORACLE_RANGE;
        LeaseGrants {
            granted: if records_reads { granted } else { 0 },
            voted: (0, 0),
            lease: Arc::default(),
            ask: 0,
            said: BTreeMap::new(),
            changing: 0,
            pace: ReadIdRate::default(),
            only_read: (0, 0),
            heartbeat_ticks: settings.heartbeat_ticks,
            asks: settings.leases,
            records_reads,
        }
    }

    /// The greatest bound that this replica has granted; G must not be below.
    pub(in crate::store) fn granted(&self) -> u64 {
        self.granted
    }

    /// Starts a lease as the leader of this term.
    pub(in crate::store) fn begin(&mut self, term: u64) {
        let (of, told) = self.voted;
        let voted = if of == term { told.max(self.granted) } else { self.granted };
        self.changing = 0;
        self.lease = Arc::new(Lease { term, voted, ..Lease::default() });
    }

    /// Ends the lease, because the replica no longer leads or may not have a bound for now.
    pub(in crate::store) fn end(&mut self) {
        self.lease.end();
        self.ask = 0;
        self.said.clear();
        self.pace = ReadIdRate { ticks: self.pace.ticks, ..ReadIdRate::default() };
    }

    /// Whether this leader's log holds a floor as high as the bounds that its votes reported.
    pub(super) fn is_floor_logged(&self) -> bool {
        self.lease.voted == 0 || self.lease.floor_kept.load(Ordering::Acquire)
    }
}

/// The lease information of a message, kept while raft-rs steps it.
pub(in crate::store) enum LeaseInfo {
    Nothing,
    Grant(u64),
    Granted(ReplicaId, u64),
    Voted(u64),
}

impl LeaseInfo {
    pub(in crate::store) fn from_message(from: ReplicaId, body: &RaftBody) -> LeaseInfo {
        match body {
            RaftBody::Heartbeat { grant, .. } => LeaseInfo::Grant(*grant),
            RaftBody::HeartbeatReply { granted, .. } => LeaseInfo::Granted(from, *granted),
            RaftBody::VoteReply { pre: false, granted, .. } => LeaseInfo::Voted(*granted),
            _ => LeaseInfo::Nothing,
        }
    }
}

impl Peer {
    /// Records a vote's bound before raft-rs steps the message, since that vote may win the election.
    pub(in crate::store) fn before_step(&mut self, term: u64, said: &LeaseInfo) {
        let LeaseInfo::Voted(granted) = *said else { return };
        if term == self.term() {
            let (of, told) = self.grants.voted;
            self.grants.voted = (term, if of == term { told.max(granted) } else { granted });
        }
    }

    /// Records a grant after raft-rs has stepped the message. Messages of an earlier term are ignored.
    pub(in crate::store) fn after_step(&mut self, term: u64, said: &LeaseInfo) {
        if term != self.term() || !self.grants.records_reads {
            return;
        }
        match *said {
            LeaseInfo::Grant(bound) => self.grants.granted = self.grants.granted.max(bound),
            LeaseInfo::Granted(from, bound) if self.grants.ask > 0 => {
                let told = self.grants.said.entry(from).or_default();
                *told = bound.max(*told);
            }
            LeaseInfo::Granted(..) | LeaseInfo::Voted(_) | LeaseInfo::Nothing => {}
        }
    }

    /// Adds this replica's lease information to a message of `term`; `durable` is G.
    pub(in crate::store) fn attach_lease_info(&self, term: u64, body: &mut RaftBody, durable: u64) {
        let grants = &self.grants;
        match body {
            RaftBody::Heartbeat { grant, .. } if self.lead.is_some_and(|lead| lead.term == term) => *grant = grants.ask,
            // Only in the current term: an earlier leader must not learn of a bound that was granted to a later one
            // after the vote.
            RaftBody::HeartbeatReply { granted, .. } if term == self.term() => *granted = grants.granted.min(durable),
            RaftBody::VoteReply { granted, .. } => *granted = grants.granted,
            _ => {}
        }
        self.add_sleep_signal(body);
    }

    /// A tick of a leader.
    pub(super) fn tick_lease(&mut self) {
        self.grants.pace.ticks += 1;
        if self.grants.pace.ticks < self.grants.heartbeat_ticks {
            return;
        }
        self.grants.pace.ticks = 0;
        let seen = self.grants.lease.seen.load(Ordering::Relaxed);
        if self.grants.pace.on_heartbeat(seen) {
            let (last, (written, beats)) = (last_log_index(&self.node), self.grants.only_read);
            self.grants.only_read = (last, if written == last { beats + 1 } else { 0 });
            if !self.has_only_reads() {
                // A near bound has to be advanced by heartbeats, so the range must stay awake.
                self.rest = SleepState::FULLY_AWAKE;
            }
            self.request_bound();
        }
    }

    fn has_only_reads(&self) -> bool {
        let (written, beats) = self.grants.only_read;
        written == last_log_index(&self.node) && beats >= READ_ONLY_AFTER_HEARTBEATS
    }

    /// Makes the next heartbeats ask for a bound ahead of the reads.
    pub(in crate::store) fn request_bound(&mut self) {
        let seen = self.grants.lease.seen.load(Ordering::Relaxed);
        let wanted = self.grants.asks && self.grants.records_reads && seen > 0 && !self.is_only_voter();
        if !wanted || self.role() != Role::Leader || self.has_pending_change() {
            return;
        }
        let ahead = if self.has_only_reads() { MAX_BOUND_LEAD_IDS } else { self.grants.pace.desired_lead() };
        let grants = &mut self.grants;
        grants.ask = grants.ask.max(seen.saturating_add(ahead)).min(MAX_PLAUSIBLE_INDEX - 1);
        grants.granted = grants.granted.max(grants.ask);
    }

    /// Publishes the bound that a quorum has granted; `durable` is G.
    pub(in crate::store) fn publish_quorum_bound(&mut self, durable: u64) {
        let ask = self.grants.ask;
        invariant!(
            ask == 0 && self.grants.lease.bound() == 0 || self.lead.is_some() && !self.has_pending_change(),
            "{} has a bound while it changes, or without leading",
            self.range
        );
        if ask == 0 || self.grants.lease.bound.load(Ordering::Relaxed) >= ask {
            return;
        }
        let Some(descriptor) = &self.descriptor else { return };
        let said = |id: &u64| match ReplicaId(*id) {
            own if own == self.replica => self.grants.granted.min(durable),
            other => self.grants.said.get(&other).copied().unwrap_or(0),
        };
        let members = descriptor.conf_state();
        let new = quorum_bound(members.voters.iter().map(said).collect());
        let old = quorum_bound(members.voters_outgoing.iter().map(said).collect());
        let bound = ask.min(new.unwrap_or(0)).min(old.unwrap_or(u64::MAX));
        self.grants.lease.bound.fetch_max(bound, Ordering::SeqCst);
    }

    /// Revokes the bound because the entry just appended splits the range, or is a step of a merge.
    pub(in crate::store) fn revoke_bound_for_reshape(&mut self) {
        if planted("lease-kept-over-split") {
            return;
        }
        self.grants.changing = last_log_index(&self.node);
        self.grants.end();
    }

    /// Revokes the bound while the members change; raft-rs proposes to leave a joint configuration by itself.
    pub(super) fn revoke_bound_on_conf_change(&mut self) {
        if self.is_changing_members() && self.grants.ask > 0 {
            self.grants.end();
        }
    }

    fn has_pending_change(&self) -> bool {
        self.applied() < self.grants.changing || self.is_changing_members()
    }

    fn is_changing_members(&self) -> bool {
        self.node.raft.has_pending_conf() && !planted("lease-kept-over-change")
    }
}

/// The greatest bound that every voter of some majority has granted; `None` if there are no voters.
fn quorum_bound(mut granted: Vec<u64>) -> Option<u64> {
    granted.indirect_sort_by(|one, other| other.cmp(one));
    granted.get(granted.len() / 2).copied()
}

impl crate::store::Store {
    /// The value to raise G to before a bound of `granted` is acknowledged; `None` if G is high enough.
    pub(in crate::store) fn raise_granted(&self, granted: u64) -> Option<u64> {
        (granted > self.granted).then(|| granted.saturating_add(GRANTED_BOUND_HEADROOM_IDS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_has_granted_what_its_least_voter_has() {
        let cases: [(&[u64], Option<u64>); 5] =
            [(&[], None), (&[7], Some(7)), (&[7, 3], Some(3)), (&[3, 9, 7], Some(7)), (&[1, 9, 8, 2], Some(2))];
        for (granted, bound) in cases {
            assert_eq!(quorum_bound(granted.to_vec()), bound, "{granted:?}");
        }
    }

    #[test]
    fn the_bound_reaches_the_next_read_of_a_range_that_is_read_rarely() {
        let mut pace = ReadIdRate::default();
        let ahead = [1_000, 1_000, 3_000, 3_000, 3_000, 6_000, 6_000].map(|seen| {
            pace.on_heartbeat(seen);
            pace.desired_lead()
        });
        assert_eq!(ahead, [64, 64, 64, 64, 64, 64_000, 64_000]);
    }

    #[test]
    fn the_bound_keeps_ahead_of_a_steady_pace_and_ignores_one_jump() {
        let mut pace = ReadIdRate::default();
        assert_eq!(
            (pace.on_heartbeat(1_000_000), pace.desired_lead()),
            (true, MIN_BOUND_LEAD_IDS),
            "the first ID tells no pace"
        );
        let found: Vec<(bool, u64)> = [1_000_500, 1_001_100, 5_001_600, 5_002_100, 5_002_100]
            .into_iter()
            .map(|seen| (pace.on_heartbeat(seen), pace.desired_lead()))
            .collect();
        assert_eq!(found, [(true, 64), (true, 1000), (true, 1200), (true, 1000), (false, 64)]);
        pace.steps = [u64::MAX; 2];
        assert_eq!(pace.desired_lead(), MAX_BOUND_LEAD_IDS);
    }
}

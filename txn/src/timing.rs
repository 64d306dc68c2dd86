//! The intervals and time-outs that depend on each other, with their relations checked at compile time.
//!
//! No outcome depends on these values: a timer only starts an election, a retry or a recovery. A broken relation costs
//! availability, for example when participants recover commits whose coordinator is still at work. A duration that no other
//! depends on is a constant in the file that uses it.

use quorate_storage::store::StoreSettings;
use std::time::Duration;

/// One tick of the Raft groups of a store.
pub const RAFT_TICK: Duration = Duration::from_millis(100);
/// A follower without a leader campaigns after a random time between this and [`MAX_ELECTION`].
const MIN_ELECTION: Duration = RAFT_TICK.saturating_mul(StoreSettings::ELECTION_TICKS as u32);
const MAX_ELECTION: Duration = MIN_ELECTION.saturating_mul(2);
/// How long a leader waits for its chosen successor before it serves again.
pub const LEADER_TRANSFER: Duration = Duration::from_millis(1500);
/// How long after a change or loss of its leader a range is not relied on for a commit in one round.
pub const UNSTABLE_FOR: Duration = Duration::from_secs(2);

const _: () = {
    assert!(shorter(MIN_ELECTION, LEADER_TRANSFER), "Raft must give up a transfer before the participant does");
    assert!(fits(1, MAX_ELECTION, UNSTABLE_FOR), "a range must not count as stable during its election");
};

/// How long a range may be without a leader before requests fail.
pub const UNAVAILABLE_AFTER: Duration = Duration::from_secs(10);
/// Time-out of one call to the oracle or the directory.
pub const SERVICE_CALL: Duration = Duration::from_secs(1);
/// Time-out of one call to a participant, after which it is sent again.
pub const RANGE_CALL: Duration = Duration::from_secs(5);
/// How often an unanswered call checks for a new leader. The connection to a killed node takes seconds to time out.
pub const LEADER_CHECK: Duration = Duration::from_millis(500);
/// How long transactions with keys on both sides may delay a split before it is cancelled.
pub const SPLIT_WAIT: Duration = Duration::from_secs(3);

const _: () = {
    assert!(fits(3, MAX_ELECTION, UNAVAILABLE_AFTER), "a request must outlast elections with split votes");
    assert!(fits(2, SERVICE_CALL, UNAVAILABLE_AFTER), "a lost call must leave time for another");
    assert!(fits(2, RANGE_CALL, UNAVAILABLE_AFTER), "a lost call must leave time for another");
    assert!(shorter(LEADER_CHECK, MIN_ELECTION), "finding a new leader must take less time than electing it");
    assert!(shorter(SPLIT_WAIT, RANGE_CALL), "a split must answer before its caller sends it again");
};

/// How long a coordinator waits for votes, including their waits for other transactions. It doubles for large commits, and
/// after a miss.
pub const VOTE_TIMEOUT: Duration = Duration::from_millis(1200);
/// The time-out for the votes of a wide attempt, whose participants do not recover while its gateway announces it.
pub const WIDE_VOTE_TIMEOUT: Duration = Duration::from_secs(10);
/// How much longer a transaction that can reclaim its locks waits for votes, in case a range is electing a leader.
pub const ELECTION_WAIT: Duration = Duration::from_secs(5);
/// Time-out of one call with requests for many ranges, after which they are sent one by one.
pub const BATCH_CALL: Duration = Duration::from_secs(3);
/// How often a coordinator that is busy with other ranges contacts its participants.
pub const COORDINATOR_HEARTBEAT: Duration = Duration::from_secs(1);
/// How often the coordinator of a paused commit, or of one that waits for an election, contacts its participants.
pub const PAUSED_HEARTBEAT: Duration = Duration::from_millis(500);
/// A participant that has voted starts recovery after this much silence, plus up to half as much jitter.
pub const PREPARED_SILENCE: Duration = Duration::from_millis(1500);
/// The silence before recovery once a participant has accepted a proposal. Shorter, because the outcome is probably
/// decided.
pub const PROPOSED_SILENCE: Duration = Duration::from_millis(500);
/// The silence before the chunks of a large transaction that has not voted are recovered, if its gateway is silent too.
pub const PENDING_SILENCE: Duration = Duration::from_secs(10);
/// How often participants check for silence.
pub const HOUSEKEEPING_TICK: Duration = Duration::from_millis(250);
/// How long one round of recovery waits for a register.
pub const RECOVERY_ROUND: Duration = Duration::from_secs(2);

const _: () = {
    assert!(shorter(VOTE_TIMEOUT, PREPARED_SILENCE), "a coordinator must give up before its participants recover");
    assert!(fits(2, MAX_ELECTION, ELECTION_WAIT), "votes must outlast an election with a split vote");
    assert!(shorter(RANGE_CALL, VOTE_TIMEOUT.saturating_add(ELECTION_WAIT)), "a lost vote must be sent again");
    assert!(fits(2, BATCH_CALL, WIDE_VOTE_TIMEOUT), "a lost call must leave time for single ones");
    assert!(fits(2, GATEWAY_HEARTBEAT, PREPARED_SILENCE), "a wide attempt must be announced before it is due");
    assert!(shorter(COORDINATOR_HEARTBEAT, PREPARED_SILENCE), "a busy coordinator must not look dead");
    assert!(fits(3, PAUSED_HEARTBEAT, PREPARED_SILENCE), "a paused commit must survive a lost heartbeat");
    assert!(shorter(HOUSEKEEPING_TICK, PROPOSED_SILENCE), "the shortest silence must span more than one check");
    assert!(fits(2, RECOVERY_ROUND, UNAVAILABLE_AFTER), "recovery must have time for a second round");
};

/// How often a gateway with locks on other nodes tells them that it is alive.
pub const GATEWAY_HEARTBEAT: Duration = Duration::from_millis(500);
/// After this much silence a gateway loses its volatile locks, and its transactions stop protecting old versions from
/// collection. If it is alive after all, it learns of the loss before it commits.
pub const GATEWAY_SILENCE: Duration = Duration::from_millis(2500);
/// How often a session checks that its named locks are still held, and retakes those that a leader has lost.
pub const HOLDER_CHECK: Duration = Duration::from_millis(500);
/// How long a contender waits for the holder to retake a named lock before it takes the lock over.
pub const HOLDER_SILENCE: Duration = Duration::from_secs(10);
/// How long a lock wait lasts before it is reported to the deadlock detector, and how often the report is repeated.
pub const WAITS_REPORT: Duration = Duration::from_millis(50);
/// How long the deadlock detector keeps a node's report.
pub const WAITS_EXPIRE: Duration = Duration::from_secs(1);

const _: () = {
    assert!(fits(4, GATEWAY_HEARTBEAT, GATEWAY_SILENCE), "locks must survive a few lost heartbeats");
    assert!(shorter(GATEWAY_SILENCE, PENDING_SILENCE), "a dead gateway must be noticed before its chunks are due");
    assert!(fits(4, MAX_ELECTION.saturating_add(HOLDER_CHECK), HOLDER_SILENCE), "a lock must outlast elections");
    assert!(fits(4, WAITS_REPORT, WAITS_EXPIRE), "a wait must stay in the graph over a few lost reports");
};

const fn shorter(short: Duration, long: Duration) -> bool {
    short.as_nanos() < long.as_nanos()
}

/// Whether `part` fits into `whole` that many times.
const fn fits(times: u128, part: Duration, whole: Duration) -> bool {
    times * part.as_nanos() <= whole.as_nanos()
}

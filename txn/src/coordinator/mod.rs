//! Drives commits over several ranges, and recovers the attempts that other coordinators left undecided.
//!
//! A commit takes one step if this node is the only voter (`atomic`), one round if possible (`fast`), else three
//! phases:
//!
//! ```text
//!   coordinator        participants (each register is replicated state of its range)
//!   1 CanCommit  ────► NONE ──► PREPARED   yes            any NO: ABORT, durable where it was cast
//!   2 C := oracle      (all yes)                          reads are refreshed at C; failure: PreAbort
//!     PreCommit  ────► PRECOMMIT(C)                       a quorum of acceptors: the outcome is COMMIT, client answered
//!    3 DoCommit   ────► COMMITTED(C), intents are versions (in the background, until acknowledged)
//! ```
//! A majority of the acceptors makes the decision. The acceptors are an odd number of participants up to five, or two
//! or four participants and an *arbiter*, a Raft group that holds no data of the attempt (`arbiter`). So the loss of
//! one group out of two does not block the other. The participants are a majority by themselves, so an arbiter is
//! contacted only when one of them is slow. When a coordinator falls silent, any node may *terminate* the attempt under
//! a ballot of its own: Inquire fences lower ballots at every register, [`crate::commit::InquiryReplies`] reads the answers,
//! PreCommit or PreAbort at a quorum fixes the outcome, DoCommit or DoAbort distributes it. The coordinator's own
//! ballot is 0; it proposes one value.
//!
//! A transaction that read in ranges where it does not write, or that changes the catalog, is marked `foreign_reads`:
//! recovery does not commit it on its own (it could not refresh those reads, or tell the oracle of the change).
//!
//! A *detached* attempt stops after the first phase, at a commit ID where all reads hold: its record ([`crate::detached`])
//! decides, whichever node drives it.
//!
//! An attempt with reserved keys writes its rows between the first two phases, and is marked `foreign_reads` too.
//!
//! A *wide* attempt, one with more than 16 participants, is also marked. Its cost must grow no faster than their
//! number, so its votes and its outcome travel in waves of one call per node, and proposals go only to the acceptors.
//! Only the acceptors' records name all participants. Any other participant recovers by asking the acceptors, and may
//! forget a commit as soon as they know it.
//!
//! An attempt whose votes may take longer than usual (`timeout.rs`) is marked `foreign_reads` as well. So is one that relies
//! on its locks, which only its coordinator checks (`locks`).
//!
//! Invariant: PreCommit is sent only after every participant has voted yes and all reads were refreshed at C.
//! Invariant: COMMIT or ABORT is told to a client only when a quorum of PRECOMMIT / PREABORT, a decided register, or a
//! durable NO says so.
//! Invariant: a timer starts recovery or resends; it never decides.

mod arbiter;
mod atomic;
mod detached;
mod fast;
mod locks;
mod outcome;
mod pause;
mod status;
mod terminate;
mod three_phase;
mod timeout;
mod votes;

pub(crate) use fast::RefusedVotes;
pub(crate) use locks::{GrantedLockSpan, LockClaimant};
pub(crate) use outcome::unexpected_reply_error;
pub use outcome::{AbortReason, Coordinator};
pub use pause::CommitPause;
pub(crate) use terminate::AttemptRegisters;
pub(crate) use three_phase::ReservedRowWriter;
pub use three_phase::{AttemptFlags, CommitDecision, CommitPlan};
pub use timeout::VoteTimeout;

//! Deadlocks among volatile locks. One node finds cycles in the waits that all nodes report; one request per cycle is
//! refused.
//!
//! ```text
//!   leaseholders                                      leader of r2
//!   a wait begins  ─► 50 ms later, and as long as any wait lasts:
//!                     all waits of this node ───────► the newest of every node: the wait-for graph
//!                      refuse these requests  ◄─────── those of this node that are the youngest of a cycle
//! ```
//! A wait has no time limit, whatever the ages of waiter and holder. Only a cycle costs a victim, its youngest transaction.
//! Age is kept over retries, so every transaction eventually becomes the oldest and cannot starve. The wait ends in about
//! 100 ms, wherever the ranges of the cycle are.
//!
//! The graph is soft state. Every report lists all waits of its node, so a new leader of r2 has the full graph after
//! one period, and a lost report does no harm. A wait that has ended stays in the graph until its node's next report.
//! Locks are held until their transaction ends, so a cycle with such a stale wait was real, unless one of its
//! transactions was abandoned meanwhile. In that case another may be refused needlessly, and runs again.
//!
//! Only waits for volatile locks can form cycles. An attempt with intents requests no more locks, and waits for other
//! attempts with intents in one direction only (`participant::admit`).
//!
//! Invariant: a request is refused only while it waits; one that was granted its lock meanwhile keeps it.

mod detector;
mod graph;
mod watch;

pub use detector::{DeadlockDetector, DeadlockVictim, WaitReport};
pub use graph::WaitEdge;
pub(crate) use watch::report_lock_waits;

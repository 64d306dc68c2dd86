//! Deadlocks among volatile locks: found by one node from what all tell, ended by refusing one request of each circle.
//!
//! ```text
//!   leaseholders                                      leader of r2
//!   a wait begins  ─► 50 ms later, and as long as any wait lasts:
//!                     all waits of this node ───────► the newest of every node: the wait-for graph
//!                     refuse these requests  ◄─────── those of this node that are the youngest of a circle
//! ```
//! A wait has no time limit, whatever the ages of waiter and holder. Only a cycle costs a victim, its youngest transaction.
//! Age is kept over retries, so every transaction eventually becomes the oldest and cannot starve. The wait ends in about
//! 100 ms, wherever the ranges of the circle lie.
//!
//! What is known here is soft. Every report names all waits of its node anew, so a new leader of r2 knows everything again
//! after one period, and nothing is lost by a lost report. A wait that is over keeps its place in the graph until its node
//! tells the next time. Since locks are held until their transaction ends, a circle with such a wait in it was one unless
//! one of its transactions was given up meanwhile; then another may be refused in vain, and runs again.
//!
//! Only volatile locks are waited for in circles. An attempt with intents has given up its locks, and waits for others with
//! intents in one direction only (`participant::admit`).
//!
//! Invariant: a request is refused only while it waits; one that was granted its lock meanwhile keeps it.

mod detector;
mod graph;
mod watch;

pub use detector::{Detector, Refusal, Report};
pub use graph::Wait;
pub(crate) use watch::watch;

//! Places replicas and leaders, and keeps ranges at the right size.
//!
//! ```text
//!   planner, on the leader of r1          every node
//!     survey ───────────────────────────► reports the ranges that it leads: descriptor, size, use
//!     plan(survey), a pure function
//!     orders ───────────────────────────► changes members, or hands a leadership over
//! ```
//! The planner remembers how long things have lasted, but no plans. The next step follows from the descriptors and the states of the nodes, so a new planner
//! finishes what an old one left half done. An outdated order is harmless: a change names the `conf_ver` that it was made
//! for, and the range's leader refuses one whose new majority is not alive and caught up.
//!
//! | file | job |
//! |---|---|
//! | `survey.rs` | the planner's input and output, as data |
//! | `replicas.rs` | repairs and balances replicas (pure) |
//! | `leaders.rs` | places leaders (pure) |
//! | `nearness.rs` | the cost of a leader's distance from its clients, and when that is worth a move |
//! | `locality.rs` | failure domains |
//! | `preference.rs` | the setting `preferred_locality` |
//! | `planner.rs` | the loop that surveys, plans and sends orders |
//! | `orders.rs` | a node's side of it: reports, and carrying out orders |
//! | `takeover.rs` | forces elections against a sick leader that has not handed over |
//! | `sizes.rs` | measures the ranges that a node leads, and splits large ones |
//! | `load.rs` | splits ranges that keep a node busy |
//! | `merges.rs` | merges small and idle ranges that a node leads |
//!
//! Invariant: a range gets at most one step per round.

mod leaders;
mod load;
mod locality;
mod merges;
mod nearness;
mod orders;
mod planner;
pub(super) mod preference;
mod replicas;
mod sizes;
mod survey;
mod takeover;
#[cfg(test)]
mod tests;

pub(super) use load::run as split_by_load;
pub use locality::Locality;
pub(super) use merges::run as merge_idle;
pub(super) use planner::run as plan;
pub(super) use sizes::{MERGE_AFTER, Sizes, run as split_by_size};
pub(super) use survey::{Fitness, NodeState, Order, voters_among};
pub(super) use takeover::run as take_over;

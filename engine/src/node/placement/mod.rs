//! Places replicas and leaders, and keeps ranges at the right size.
//!
//! ```text
//!   planner, on the leader of r1          every node
//!     survey ───────────────────────────► reports the ranges that it leads: descriptor, size, load
//!     plan(survey), a pure function
//!     orders ───────────────────────────► changes members, hands a leadership over, or splits
//! ```
//! The planner remembers how long things have lasted, and the goals of its moves for load. Without them, the next step follows from the
//! descriptors and the states of the nodes, so a new planner finishes what an old one left half done. An outdated order is harmless: a
//! change names the `conf_ver` that it was made for, and the range's leader refuses one whose new majority is not alive and caught up.
//!
//! The aims rank in this order: health, failure domains, free space, a range at its main caller, even load,
//! even bytes and counts.
//!
//! | file | job |
//! |---|---|
//! | `survey.rs` | the planner's input and output, as data |
//! | `traffic.rs` | the reports of load, as data |
//! | `memory.rs` | one round, from a survey to orders (pure) |
//! | `replicas.rs` | repairs replicas, and balances them by bytes (pure) |
//! | `leaders.rs` | places leaders (pure) |
//! | `heat.rs` | the load and the main caller of each range, across moves and splits (pure) |
//! | `cost.rs` | the work that this load causes at each node, and its mean over time (pure) |
//! | `balance.rs` | chooses moves and divisions for load (pure) |
//! | `load_deviation.rs` | when loads differ enough for them (pure) |
//! | `load_moves.rs` | those moves while they are under way (pure) |
//! | `space.rs` | the bytes that those moves may gather on a node (pure) |
//! | `copies.rs` | learners that stay as copies of much-read ranges (pure) |
//! | `move_backoff.rs` | doubles the wait after each move |
//! | `leader_proximity.rs` | the cost of a leader's distance from its clients, and when that is worth a move |
//! | `locality.rs` | failure domains |
//! | `preference.rs` | the setting `preferred_locality` |
//! | `planner.rs` | the loop that surveys, plans and sends orders |
//! | `orders.rs` | a node's side of it: reports, and carrying out orders |
//! | `takeover.rs` | forces elections against a sick leader that has not handed over |
//! | `sizes.rs` | measures the ranges that a node leads, and splits large ones |
//! | `load.rs` | measures their load, and the node's |
//! | `load_splits.rs` | samples the transactions of busy ranges, and splits them |
//! | `split_points.rs` | finds the cuts in a sample (pure) |
//! | `merges.rs` | merges small and idle ranges that a node leads |
//!
//! Invariant: a range gets at most one step per round.

mod balance;
mod copies;
mod cost;
mod heat;
mod leader_proximity;
mod leaders;
mod load;
mod load_deviation;
mod load_moves;
mod load_splits;
mod locality;
mod memory;
mod merges;
mod move_backoff;
mod orders;
mod planner;
pub(super) mod preference;
mod replicas;
mod sizes;
mod space;
mod split_points;
mod survey;
mod takeover;
#[cfg(test)]
mod tests;
mod traffic;

pub(super) use load::{LoadBalancer, run as measure_load};
pub(super) use load_splits::run as split_by_load;
pub use locality::Locality;
pub(super) use merges::run as merge_idle;
pub(super) use planner::run as plan;
pub(super) use sizes::{DEFAULT_MERGE_AFTER, RangeSizes, run as split_by_size};
pub(super) use survey::{LeaderFitness, NodeState, PlacementOrder, voter_count_for};
pub(super) use takeover::run as take_over;

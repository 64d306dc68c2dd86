//! Finds the leaseholder of a key and gets requests to it.
//!
//! ```text
//!   key ─► cache ─miss─► own replicas ─► directory (r1)         route: descriptor + leader, as far as known
//!   route ─► participant of this node (a call)
//!         └► leader by own replica, by hint, or one replica after the other (over the network)
//! ```
//! The authority on a range is its own replicated descriptor; everything here is a hint. A request names the range and
//! the generation that its sender knows, and the participant refuses it if that is out of date. The descriptors in the
//! refusal then replace the cached ones, if they are newer.
//!
//! A request is resent unchanged until a leader answers it. That is safe for every request; only a split must not
//! follow its key to another generation of the range (`splits.rs`). [`SendResult::in_doubt`] tells the caller whether an
//! earlier try may still take effect.
//!
//! Invariant: a cached descriptor is never replaced by an older one of the same keys.
//! Invariant: a request goes to one range; the caller divides a larger one first.

mod cache;
mod copies;
mod demand;
mod directory;
mod health;
mod majority;
mod many;
mod merges;
mod piggybacked_read;
mod refresh;
mod scan_slots;
mod send;
mod server;
mod shared_calls;
mod splits;

pub use cache::Route;
pub use demand::{GatewayDemand, RangeDemand};
pub use directory::{DirectoryReply, DirectoryRequest, DirectoryService};
pub use health::{AvailabilityRisk, NEAR_ROUND_TRIP};
pub use majority::RangeFilter;
pub(crate) use many::split_into_waves;
pub use piggybacked_read::{FollowerReadMode, PiggybackedRead, PiggybackedReply, ReadIdConditions};
pub use send::{Router, SendOutcome, SendResult};
pub use server::RpcServer;

//! Participants over real stores, in one thread under paused time.

mod atomic;
mod changes;
mod collect;
mod early;
mod fast;
mod holding;
mod large;
mod large_values;
mod leases;
mod locks;
mod one;
mod phases;
mod pipeline;
mod planted;
mod reserve;
mod sleep;
mod token;
mod tombstones;
mod world;

//! The capacity of a cluster, by the bottleneck law: with a machine for each node, the busiest one limits the cluster. So capacity is
//! proportional to one over that node's CPU time for each transaction of the whole cluster, also where nodes share processors.
//!
//! ```text
//!   idle cost ─► load the tables ─► clients on all nodes ─► until nothing moves ─► work for each transaction, less the idle cost
//!   meter.rs     workload.rs        clients.rs              placement.rs           meter.rs
//! ```
//! The same steps measure real processes (`quorate bench scale`) and the simulator's nodes.
//!
//! Invariant: no statement splits a range, or moves a replica or a leader.

mod clients;
mod meter;
mod placement;
mod workload;

pub use clients::Clients;
pub use meter::{ClusterMeter, ClusterWork, CpuClocks, TransactionCost, WORK_COUNTER_COLUMNS};
pub use placement::RangePlacement;
pub use workload::{ScaleWorkload, WorkloadSetup};

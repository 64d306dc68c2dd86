//! Transactions over whole nodes in this process: stores, participants and gateways are the real ones, disks and
//! network are the ones of memory, and time is tokio's paused clock.

mod bank;
mod catalog;
mod costs;
mod counters;
mod dead;
mod deadlock;
mod detached;
mod history;
mod inserts;
mod large_values;
mod lock_order;
mod medium;
mod merges;
mod oracle;
mod past;
mod plain;
mod planted;
mod ranges;
mod reclaim;
mod recovery;
mod recovery_table;
mod shared_calls;
mod single;
mod sizes;
mod slow;
mod statements;
mod token;
mod votes;
mod world;

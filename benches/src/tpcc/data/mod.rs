//! The benchmark's tables: their schema, their load, and the checks of their content.
//!
//! | File | Job |
//! |---|---|
//! | `schema.rs` | declares the tables |
//! | `ownership.rs` | tells them from a user's, and drops them |
//! | `guard.rs` | makes that check for a server that comes up during a run |
//! | `load.rs` | takes one or several drivers through a load |
//! | `population.rs` | makes the rows |
//! | `record.rs` | keeps the parameters and the state of the load with the data |
//! | `check.rs` | checks consistency and the numbers of rows |
//! | `acid/` | tests atomicity and isolation |
//!
//! Invariant: a load replaces only tables that a load has made (`ownership.rs`).
//! Invariant: no task outlives the future that has spawned it, so dropping a future stops its work.

mod acid;
mod check;
mod guard;
mod load;
mod ownership;
mod population;
mod record;
mod schema;

pub use acid::{AcidTestResult, test_acid};
pub use check::{ConsistencyCondition, TransactionCounts, check};
pub use guard::GuardedTarget;
pub(crate) use load::load_sized;
pub use load::{LoadPlan, analyze, load, load_with_layout};
pub use ownership::{
    DroppedObjects, check_procedures_are_own, check_tables_are_own, cleanup, drop_tables, force_cleanup, is_refusal,
};
pub use population::{Cardinalities, LoadProgress};
pub use record::{Dataset, count_warehouses, read_dataset};
pub use schema::{SchemaLayout, TABLES};

use crate::target::{Connection, Target, TargetError};

/// A session whose statement PostgreSQL cancels once the driver is gone. By default it would run the statement to its end.
async fn connect_for_long_statements(target: &dyn Target) -> Result<Box<dyn Connection>, TargetError> {
    let mut connection = target.connect(0).await?;
    match connection.batch("SET client_connection_check_interval = 500").await {
        // Older servers lack the setting, and some platforms refuse it.
        Err(error) if !matches!(error.sqlstate.as_str(), "42704" | "22023" | "0A000") => Err(error),
        _ => Ok(connection),
    }
}

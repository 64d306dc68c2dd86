//! The command `quorate bench tpcc` around its runs: its flags, its signals, its faults, and its page of the manual.

#![allow(clippy::disallowed_methods, reason = "real processes live by the real clock")]

mod flags;
mod manual;
mod signals;

use crate::bench::start_server;
use crate::nodes::restartable;
use crate::support::{Ran, run};
use quorate_bench::target::Target;
use quorate_bench::tpcc::{LoadPlan, Options, SchemaLayout};
use std::sync::Arc;

/// Loads a few rows for each warehouse. Most transactions fail on them, so only a run's form can be tested.
async fn load_small(url: &str, warehouses: i64, layout: SchemaLayout) {
    let mut plan = LoadPlan::new(&Options { warehouses, seed: 7, ..Options::default() }, layout);
    (plan.size.items, plan.size.customers) = (20, 10);
    plan.load(Arc::new(restartable::postgres(vec![url.to_owned()])), Arc::default()).await.unwrap();
}

/// Runs the command, and checks its exit code and that standard error has these words.
fn bench(words: &str, code: i32, says: &str) -> Ran {
    let ran = run(["bench", "tpcc"].into_iter().chain(words.split(' ')));
    assert!(ran.code == code && ran.err.contains(says), "{words}: {ran:?}");
    ran
}

async fn execute(url: &str, sql: &str) {
    restartable::postgres(vec![url.to_owned()]).connect(0).await.unwrap().batch(sql).await.unwrap();
}

//! The measurements of EXPLAIN ANALYZE, by the address of each plan node ([`ProgramNode::origin`]).
//!
//! The time of an operator includes that of its inputs. Requests, entries and memory count for the operator that is running:
//! the innermost one, or outside of all the statement itself ([`STATEMENT_ACTUALS_ID`]).
//!
//! Invariant: a statement that is not analyzed pays one test for each batch.

use super::Context;
use super::env::Env;
use crate::memory::OperatorGauges;
use crate::program::ProgramNode;
use quorate_net::runtime::Instant;
use quorate_planner::plan::actual::{OperatorActuals, PlanActuals, STATEMENT_ACTUALS_ID};
use quorate_txn::Transaction;
use quorate_txn::transaction::ReadRequestCount;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// The measurements of one execution.
#[derive(Debug, Default)]
pub struct ExecutionProfile {
    operators: BTreeMap<usize, (OperatorActuals, Arc<OperatorGauges>)>,
    running: usize,
    /// The requests of the transaction that have been counted; `None` before the first look at them.
    counted: Option<ReadRequestCount>,
}

/// A call of an operator that is being measured.
pub struct OperatorTimer {
    caller: usize,
    began: Instant,
    is_first: bool,
}

/// The rows, loops and entries of all operators at one moment.
pub struct OperatorCounts(BTreeMap<usize, [u64; 3]>);

impl ExecutionProfile {
    /// The gauges of the running operator.
    pub fn gauges(&self) -> Option<Arc<OperatorGauges>> {
        self.operators.get(&self.running).map(|(_, gauges)| gauges.clone())
    }

    /// Counts the requests since the last call for the running operator.
    pub fn count_requests(&mut self, txn: &mut Transaction) {
        let now = txn.read_request_counts();
        let before = self.counted.replace(now).unwrap_or(now);
        let actual = self.actuals_for(self.running);
        actual.requests += now.all.saturating_sub(before.all);
        actual.remote_requests += now.remote.saturating_sub(before.remote);
    }

    /// The counts so far, to return to if the work that follows is given up and done again.
    pub fn counts(&self) -> OperatorCounts {
        OperatorCounts(
            self.operators.iter().map(|(origin, (it, _))| (*origin, [it.rows, it.loops, it.entries])).collect(),
        )
    }

    pub fn restore_counts(&mut self, counts: &OperatorCounts) {
        for (origin, (it, _)) in &mut self.operators {
            [it.rows, it.loops, it.entries] = counts.0.get(origin).copied().unwrap_or_default();
        }
    }

    fn actuals_for(&mut self, origin: usize) -> &mut OperatorActuals {
        &mut self.operators.entry(origin).or_default().0
    }
}

impl Env {
    /// Measures the execution from now on.
    pub fn begin_profile(&mut self) {
        let mut profile = ExecutionProfile { running: STATEMENT_ACTUALS_ID, ..ExecutionProfile::default() };
        profile.actuals_for(STATEMENT_ACTUALS_ID).loops = 1;
        self.memory.configure(0, profile.gauges());
        self.profile = Some(Box::new(profile));
    }

    /// Ends the measuring, and returns its figures.
    pub fn end_profile(&mut self) -> PlanActuals {
        let operators = self.profile.take().into_iter().flat_map(|profile| profile.operators);
        let whole = |(origin, (actual, gauges)): (usize, (OperatorActuals, Arc<OperatorGauges>))| {
            let [memory, disk] = [&gauges.memory, &gauges.disk].map(|gauge| gauge.peak.load(Relaxed) as u64);
            (origin, OperatorActuals { memory, disk, ..actual })
        };
        operators.map(whole).collect()
    }
}

impl Context<'_> {
    /// Begins to measure a call of the operator of a plan node, which is its first or not.
    pub(crate) fn begin_operator_call(&mut self, origin: usize, is_first: bool) -> Option<OperatorTimer> {
        let profile = self.env.profile.as_mut()?;
        profile.count_requests(self.txn);
        profile.actuals_for(origin).loops += u64::from(is_first);
        let caller = std::mem::replace(&mut profile.running, origin);
        Some(OperatorTimer { caller, began: self.env.facts.runtime.now(), is_first })
    }

    /// Ends the call, which has returned `rows` rows.
    pub(crate) fn end_operator_call(&mut self, entered: Option<OperatorTimer>, rows: usize) {
        let (Some(entered), Some(profile)) = (entered, &mut self.env.profile) else { return };
        profile.count_requests(self.txn);
        let took = self.env.facts.runtime.now().saturating_duration_since(entered.began);
        let origin = std::mem::replace(&mut profile.running, entered.caller);
        let actual = profile.actuals_for(origin);
        let (startup, total) = actual.times.get_or_insert_default();
        if entered.is_first {
            *startup += took;
        }
        *total += took;
        actual.rows += rows as u64;
    }

    /// Counts rows of a node that is not pulled through `Operator::next`.
    pub fn count_rows(&mut self, tree: &ProgramNode, rows: usize) {
        if let Some(actual) = self.env.profile.as_mut().map(|profile| profile.actuals_for(tree.origin)) {
            actual.rows += rows as u64;
            actual.loops = actual.loops.max(1);
        }
    }

    /// Counts entries of an index that the running operator has read.
    pub fn count_entries(&mut self, entries: usize) {
        if let Some(profile) = &mut self.env.profile {
            let running = profile.running;
            profile.actuals_for(running).entries += entries as u64;
        }
    }

    /// Adds a line to the node in EXPLAIN ANALYZE, or replaces the one of this name.
    pub fn set_explain_detail(&mut self, tree: &ProgramNode, name: &'static str, text: impl std::fmt::Display) {
        if let Some(profile) = &mut self.env.profile {
            profile.actuals_for(tree.origin).remarks.insert(name, text.to_string());
        }
    }
}

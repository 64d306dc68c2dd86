//! The figures that EXPLAIN ANALYZE adds to each operator. As in PostgreSQL, rows and times are averages over the loops; the
//! other figures are totals.
//!
//! ```text
//!  Sort  (rows=5000) (actual time=8.102..8.377 rows=5000 loops=1)
//!    Memory: 260 kB  Disk: 96 kB
//!    ->  Seq Scan on t  (rows=5000) (actual time=0.093..1.420 rows=5000 loops=1)
//!          Requests: 5  Remote Requests: 5  Entries Read: 5000
//! ```

use crate::plan::{Node, Plan, PlanBody};
use quorate_types::error::{Error, Result};
use std::collections::BTreeMap;
use std::time::Duration;

/// The key in [`PlanActuals`] for the work outside of all operators, such as writes and the checks of constraints.
pub const STATEMENT_ACTUALS_ID: usize = 0;

/// Figures by the [`node_identity`] of each node that has run.
pub type PlanActuals = BTreeMap<usize, OperatorActuals>;

/// Identifies a node for as long as its plan lives.
pub fn node_identity(node: &Node) -> usize {
    std::ptr::from_ref(node).addr()
}

/// A definition has no operators that EXPLAIN ANALYZE could measure.
pub fn refuse_analyze_of_definition(plan: &Plan) -> Result<()> {
    if matches!(plan.body, PlanBody::Ddl(_)) {
        return Err(Error::unsupported("EXPLAIN ANALYZE of a definition is not supported", "Explain the query alone."));
    }
    Ok(())
}

/// The rows and the time of a statement, with the requests of all its operators.
pub fn total_actuals(actuals: &PlanActuals) -> OperatorActuals {
    OperatorActuals {
        requests: actuals.values().map(|actual| actual.requests).sum(),
        remote_requests: actuals.values().map(|actual| actual.remote_requests).sum(),
        ..actuals.get(&STATEMENT_ACTUALS_ID).cloned().unwrap_or_default()
    }
}

/// The figures of one operator, over all its loops.
#[derive(Clone, Debug, Default)]
pub struct OperatorActuals {
    /// How often the operator was started.
    pub loops: u64,
    pub rows: u64,
    /// To the first batch and to the last, with the time of its inputs; `None` if it ran inside of another operator.
    pub times: Option<(Duration, Duration)>,
    /// Its own read requests to ranges.
    pub requests: u64,
    /// The number of those requests that went to another node.
    pub remote_requests: u64,
    /// Entries of indexes that it has read, before any filter.
    pub entries: u64,
    /// The most bytes that it held in memory.
    pub memory: u64,
    /// The most bytes that it held on disk.
    pub disk: u64,
    /// Choices that it has made while it ran.
    pub remarks: BTreeMap<&'static str, String>,
}

impl OperatorActuals {
    /// The lines below the plan, for the [totals](total_actuals) of a statement. The time follows the `further` ones,
    /// since tools for PostgreSQL look for it in the last line.
    pub fn summary(&self, further: Vec<(&'static str, String)>) -> Vec<(&'static str, String)> {
        let mut totals = vec![
            ("Rows", self.rows.to_string()),
            ("Requests to Ranges", self.requests.to_string()),
            ("Requests to Other Nodes", self.remote_requests.to_string()),
        ];
        totals.extend(further);
        totals.push(("Execution Time", format!("{:.3} ms", self.times.unwrap_or_default().1.as_secs_f64() * 1_000.0)));
        totals
    }

    /// The end of the operator's first line.
    pub(super) fn headline_suffix(&self) -> String {
        if self.loops == 0 {
            return "(never executed)".to_owned();
        }
        let times = self.milliseconds().map(|[startup, total]| format!("time={startup}..{total} "));
        format!("(actual {}rows={} loops={})", times.unwrap_or_default(), self.rows_per_loop(), self.loops)
    }

    /// The lines below the operator's facts; figures of zero are left out.
    pub(super) fn detail_lines(&self) -> Vec<String> {
        let line = |figures: &[(&str, u64)], unit: &str| {
            let shown = figures.iter().filter(|(_, figure)| *figure > 0);
            shown.map(|(name, figure)| format!("{name}: {figure}{unit}")).collect::<Vec<_>>().join("  ")
        };
        let reads = line(&self.reads(), "");
        let space = line(&[("Memory", kilobytes(self.memory)), ("Disk", kilobytes(self.disk))], " kB");
        let remarks = self.remarks.iter().map(|(name, text)| format!("{name}: {text}"));
        remarks.chain([reads, space]).filter(|line| !line.is_empty()).collect()
    }

    /// The numbers of the operator's JSON object, under PostgreSQL's names where it has them.
    pub(in crate::plan) fn json_fields(&self) -> Vec<(&'static str, String)> {
        let times =
            ["Actual Startup Time", "Actual Total Time"].into_iter().zip(self.milliseconds().into_iter().flatten());
        let counts = [("Actual Rows", self.rows_per_loop()), ("Actual Loops", self.loops)];
        let space = [("Peak Memory Usage", kilobytes(self.memory)), ("Disk Usage", kilobytes(self.disk))];
        let numbers = counts.into_iter().chain(self.reads()).chain(space);
        times.chain(numbers.map(|(name, number)| (name, number.to_string()))).collect()
    }

    fn reads(&self) -> [(&'static str, u64); 3] {
        [("Requests", self.requests), ("Remote Requests", self.remote_requests), ("Entries Read", self.entries)]
    }

    fn rows_per_loop(&self) -> u64 {
        (self.rows + self.loops / 2) / self.loops.max(1)
    }

    fn milliseconds(&self) -> Option<[String; 2]> {
        let average = |time: Duration| format!("{:.3}", time.as_secs_f64() * 1_000.0 / self.loops.max(1) as f64);
        self.times.map(|(startup, total)| [average(startup), average(total)])
    }
}

fn kilobytes(bytes: u64) -> u64 {
    bytes.div_ceil(1_024)
}

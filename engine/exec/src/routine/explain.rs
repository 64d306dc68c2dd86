//! EXPLAIN inside a routine. With ANALYZE, the explained statement is planned and checked as if it stood there alone.

use crate::Row;
use crate::run::{PlanRun, RunOutcome};
use quorate_planner::parser::ExplainOptions;
use quorate_planner::plan::PlanBody;
use quorate_planner::plan::actual::{STATEMENT_ACTUALS_ID, total_actuals};
use quorate_planner::plan::explain::Explanation;
use quorate_txn::{Client, Transaction};
use quorate_types::error::Result;
use quorate_types::{Value, meter};

/// Runs a statement to its end, and returns the lines of its plan with the measurements.
pub(super) async fn analyze(
    run: &mut PlanRun,
    txn: &mut Transaction,
    client: &Client,
    options: ExplainOptions,
) -> Result<Vec<String>> {
    let plan = run.program().plan.clone();
    let runtime = run.env().facts.runtime.clone();
    let begin = runtime.now();
    run.env_mut().begin_profile();
    // A statement that changes rows ends in its first step.
    while matches!(run.next(txn, client).await?, RunOutcome::Rows(_)) && matches!(plan.body, PlanBody::Query(_)) {}
    let time = runtime.now().saturating_duration_since(begin);
    let mut actuals = run.env_mut().end_profile();
    let statement = actuals.entry(STATEMENT_ACTUALS_ID).or_default();
    statement.rows = run.row_count();
    statement.times = Some((time, time));
    let mut explanation = meter::run(|| Ok(Explanation::new(&plan, options, Some(&actuals), &|_| false)))?;
    if !options.no_summary {
        explanation.totals.extend(total_actuals(&actuals).summary(Vec::new()));
    }
    Ok(explanation.lines())
}

/// The first `most` lines as rows.
pub(super) fn rows_of(lines: Vec<String>, options: ExplainOptions, most: usize) -> Vec<Row> {
    let value = |line: String| if options.is_json() { Value::Json(line.into()) } else { Value::Text(line.into()) };
    lines.into_iter().take(most).map(|line| vec![value(line)]).collect()
}

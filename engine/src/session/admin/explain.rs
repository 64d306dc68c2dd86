//! EXPLAIN. With ANALYZE the statement runs, and one that stands alone commits before its totals are written.
//!
//! ```text
//!   Rows: 1
//!   Requests to Ranges: 1
//!   Requests to Other Nodes: 1
//!   Requests to the Oracle: 0
//!   Commit Path: one range
//!   ...
//!   Execution Time: 0.412 ms
//! ```
//!
//! The figures leave some work out:
//!
//! - Statements that need an ID at the same time share one request to the oracle. An ID that arrives with the reply of
//!   a range counts as no request.
//! - A read from the gateway's own replica counts as a request only if it has to wait for a closed timestamp.
//! - `Commit Messages` omits the messages of Raft and of the oracle, and those that validate reads in ranges where the
//!   transaction wrote nothing.
//! - Deferred constraints and triggers count neither in the requests nor in the times.
//!
//! The reads of constraint checks and cascades are shown on the first line of the plan.

use crate::error::Error;
use crate::session::statement::execution::AttemptResult;
use crate::session::transaction::commit_trace::milliseconds;
use crate::session::{Row, Session};
use crate::sql::types::Value;
use quorate_exec::{PlanRun, Program, RunOutcome};
use quorate_planner::catalog::quote_ident;
use quorate_planner::parser::ExplainOptions;
use quorate_planner::plan::actual::{self, OperatorActuals, PlanActuals, total_actuals};
use quorate_planner::plan::explain::{Explanation, SETTINGS_LABEL};
use quorate_planner::plan::{Expr, Plan, PlanBody};
use quorate_planner::statistics::{ConstantEvaluator, StatisticsSource};
use quorate_txn::trace::oracle_requests;
use quorate_txn::{CommitInfo, CommitPath};
use std::sync::Arc;

/// An EXPLAIN whose rows are not written yet.
pub(in crate::session) struct PendingExplain {
    explanation: Explanation,
    options: ExplainOptions,
    /// The totals of a statement that has run: its rows and time, and the requests of all its operators.
    whole: Option<OperatorActuals>,
}

impl Session {
    /// The tables whose size the plan has guessed, if there are any. The guess is large on purpose, so that indexes are used.
    fn tables_without_statistics(&self, plan: &Plan) -> Option<String> {
        let tables = plan.choices.tables.iter().map(|(table, _)| table);
        let guessed = tables.filter(|table| self.gateway.statistics.known(table).statistics.is_none());
        let names: Vec<String> = guessed.map(|table| quote_ident(&table.name)).collect();
        (!names.is_empty()).then(|| format!("{} (rows are guesses until ANALYZE)", names.join(", ")))
    }

    /// The settings that shape plans and do not have their built-in values, each as `name = 'value'`.
    fn planner_settings(&self) -> impl Iterator<Item = String> {
        let counts = |name: &str| {
            name.starts_with("enable_") || ["optimizer_rules_off", "search_path", "work_mem"].contains(&name)
        };
        let changed = self.settings.all().filter(move |(it, value)| counts(it.name) && *value != it.default);
        changed.map(|(it, value)| format!("{} = '{value}'", it.name))
    }

    /// EXPLAIN; with ANALYZE, after running the statement.
    pub(in crate::session) async fn explain(
        &mut self,
        plan: &Arc<Plan>,
        options: ExplainOptions,
        params: &[Value],
    ) -> Result<AttemptResult, Error> {
        let guessed = self.tables_without_statistics(plan).filter(|_| !options.no_costs);
        let mut remarks = Vec::from_iter(guessed.map(|tables| ("No Statistics", tables)));
        if options.settings {
            remarks.extend(self.planner_settings().map(|setting| (SETTINGS_LABEL, setting)));
        }
        let actuals = if options.analyze { Some(self.profile(plan, params).await?) } else { None };
        let evaluator = self.estimate_evaluator(params)?;
        let is_false = |gate: &Expr| ConstantEvaluator::value(&evaluator, gate).is_some_and(|value| !value.is_true());
        let mut explanation =
            quorate_types::meter::run(|| Ok(Explanation::new(plan, options, actuals.as_ref(), &is_false)))?;
        explanation.totals.append(&mut remarks);
        Ok(AttemptResult::Explained(Box::new(PendingExplain {
            explanation,
            options,
            whole: actuals.as_ref().map(total_actuals),
        })))
    }

    /// Runs a plan to its end, and returns the figures of its operators.
    async fn profile(&mut self, plan: &Arc<Plan>, params: &[Value]) -> Result<PlanActuals, Error> {
        actual::refuse_analyze_of_definition(plan)?;
        let begin = self.gateway.runtime.now();
        let program = Arc::new(Program::new(plan.clone())?);
        if self.is_read_only() {
            program.check_allowed_read_only()?;
        }
        let mut run = PlanRun::new(program, self.env(params.to_vec())?);
        run.env_mut().begin_profile();
        let mut returned = 0;
        while let RunOutcome::Rows(rows) = self.pull_rows(&mut run).await? {
            returned += rows.len() as u64;
            if !matches!(plan.body, PlanBody::Query(_)) {
                break;
            }
        }
        let time = self.gateway.runtime.now().saturating_duration_since(begin);
        let mut actuals = run.env_mut().end_profile();
        let statement = actuals.entry(actual::STATEMENT_ACTUALS_ID).or_default();
        (statement.rows, statement.times) = (run.row_count().max(returned), Some((time, time)));
        Ok(actuals)
    }

    /// The rows of an EXPLAIN, which `has_committed` if it stands alone.
    pub(in crate::session) fn explain_rows(&self, explained: PendingExplain, has_committed: bool) -> Vec<Row> {
        let PendingExplain { mut explanation, options, whole } = explained;
        if let Some(whole) = whole.filter(|_| !options.no_summary) {
            let committed = self.last_commit.as_ref().map(|last| &last.committed);
            let wrote = committed.filter(|committed| has_committed && committed.path != CommitPath::ReadOnly);
            explanation.totals.extend(summary(&whole, wrote));
        }
        let mut lines = explanation.lines();
        match (options.analyze && options.txn, has_committed) {
            (true, true) => lines.extend(self.explain_commit()),
            (true, false) => lines.push("Commit: with the transaction; ask SHOW COMMIT TRACE after it".to_owned()),
            (false, _) => {}
        }
        let value = |line: String| if options.is_json() { Value::Json(line.into()) } else { Value::Text(line.into()) };
        lines.into_iter().map(|line| vec![value(line)]).collect()
    }
}

fn summary(whole: &OperatorActuals, wrote: Option<&CommitInfo>) -> Vec<(&'static str, String)> {
    let mut totals = vec![("Requests to the Oracle", oracle_requests().to_string())];
    if let Some(CommitInfo { path, trace, .. }) = wrote {
        totals.extend([
            ("Commit Path", path.name().to_owned()),
            ("Ranges Written", path.ranges().to_string()),
            ("Commit Rounds", trace.rounds.to_string()),
            ("Commit Messages", trace.messages.to_string()),
            ("Commit Time", milliseconds(trace.took)),
        ]);
    }
    whole.summary(totals)
}

//! SHOW RANGES, SHOW NODES and EXPLAIN.

use crate::error::Error;
use crate::session::statement::execution::Attempted;
use crate::session::{CommandTag, Row, Session};
use crate::sql::types::Value;
use quorate_exec::cluster::{self, Viewer};
use quorate_exec::{Outcome, Program, Run};
use quorate_planner::catalog::{Table, quote_ident};
use quorate_planner::parser::ExplainOptions;
use quorate_planner::plan::{Plan, actual, explain};
use quorate_planner::statistics::{Evaluate, Source};
use std::sync::Arc;

impl Session {
    /// Rows of SHOW RANGES.
    pub(in crate::session) async fn show_ranges(&self, table: Option<&Table>) -> Result<Vec<Row>, Error> {
        let view = self.block.as_ref().and_then(|block| block.view.clone()).unwrap_or_default();
        let viewer =
            Viewer { actor: &self.identity.actor, catalog: &view, rights: self.rights_view().unwrap_or(&view) };
        cluster::range_rows(self.gateway.cluster.as_ref(), viewer, table).await
    }

    /// Rows of SHOW NODES.
    pub(in crate::session) async fn show_nodes(&self) -> Result<Vec<Row>, Error> {
        cluster::node_rows(self.gateway.cluster.as_ref()).await
    }

    /// The tables whose size the plan has guessed, if there are any. The guess is large on purpose, so that indexes are used.
    fn without_statistics(&self, plan: &Plan) -> Option<String> {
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
    ) -> Result<Attempted, Error> {
        let guessed = self.without_statistics(plan).filter(|_| !options.no_costs);
        let (mut measured, mut actuals) = (Vec::from_iter(guessed.map(|tables| ("No Statistics", tables))), None);
        if options.settings {
            measured.extend(self.planner_settings().map(|setting| (explain::SETTINGS, setting)));
        }
        if options.analyze {
            if matches!(plan.body, quorate_planner::plan::PlanBody::Ddl(_)) {
                let message = "EXPLAIN ANALYZE of a definition is not supported";
                return Err(Error::unsupported(message, "Explain the query alone."));
            }
            let begin = self.gateway.runtime.now();
            let program = Arc::new(Program::new(plan.clone())?);
            if self.is_read_only() {
                program.refuse_writes()?;
            }
            let mut run = Run::new(program, self.env(params.to_vec())?);
            run.env_mut().begin_profile();
            let mut returned = 0;
            loop {
                match self.pull(&mut run).await? {
                    Outcome::Rows(rows) => returned += rows.len(),
                    Outcome::Done => break,
                }
                if !matches!(plan.body, quorate_planner::plan::PlanBody::Query(_)) {
                    break;
                }
            }
            let time = self.gateway.runtime.now().saturating_duration_since(begin);
            let (rows, actuals) = (run.count().max(returned as u64), actuals.insert(run.env_mut().end_profile()));
            let statement = actuals.entry(actual::STATEMENT).or_default();
            (statement.rows, statement.times) = (rows, Some((time, time)));
            if !options.no_summary {
                measured.push(("Rows", rows.to_string()));
                measured.push(("Execution Time", format!("{:.3} ms", time.as_secs_f64() * 1_000.0)));
            }
            if options.txn && !self.block.as_ref().is_some_and(|block| block.alone) {
                measured.push(("Commit", "with the transaction; ask SHOW COMMIT TRACE after it".to_owned()));
            }
        }
        let evaluator = self.evaluator(params)?;
        let is_false = |gate: &quorate_planner::plan::Expr| {
            Evaluate::value(&evaluator, gate).is_some_and(|value| !value.is_true())
        };
        let lines = quorate_types::meter::run(|| {
            Ok(explain::explain_run(plan, options, actuals.as_ref(), &measured, &is_false))
        })?;
        let rows: Vec<Row> = lines
            .into_iter()
            .map(|line| vec![if options.is_json() { Value::Json(line.into()) } else { Value::Text(line.into()) }])
            .collect();
        Ok(Attempted::Finished(CommandTag::new("EXPLAIN"), rows))
    }
}

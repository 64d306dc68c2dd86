//! `PlanRun`: one execution of a program, from its first row to its tag.

use crate::Row;
use crate::column::ColumnBatch;
use crate::dml;
use crate::eval::{Context, CteSpools, Env, nesting, undo_call_effects};
use crate::operator::{CteSpool, Operator, UndecodedRows, run_init_plans, yield_in_simulation};
use crate::point::PointQueryRunner;
use crate::program::{CalledRoutines, Program};
use crate::sequence;
use crate::settings::Settings;
use quorate_net::runtime::box_in_place;
use quorate_planner::catalog::CatalogView;
use quorate_planner::plan::PlanBody;
use quorate_txn::{Client, Transaction};
use quorate_types::error::{Error, Result};
use quorate_types::{Value, interrupt};
use std::sync::Arc;

/// How far a statement has come.
#[derive(Debug)]
pub enum RunOutcome {
    /// Rows of the result.
    Rows(Vec<Row>),
    /// No more rows.
    Done,
}

/// One execution.
#[derive(quorate_derive::SendOnly)]
pub struct PlanRun {
    operator: Option<Operator>,
    env: Box<Env>,
    ctes: CteSpools,
    /// Dropped after the operators and events, so that the trees they share with it are freed where there is enough stack.
    program: Arc<Program>,
    started: bool,
    /// Whether it first tries to do without its operators.
    is_point: bool,
    spares_decoding: bool,
    /// Whether the next step may leave its rows in `batch`.
    may_leave_batch: bool,
    batch: Option<Box<ColumnBatch>>,
    changed: u64,
    returned: u64,
}

impl PlanRun {
    /// An execution that has not begun.
    pub fn new(program: Arc<Program>, env: impl Into<Box<Env>>) -> PlanRun {
        let mut env: Box<Env> = env.into();
        env.nesting.calls = program.calls;
        env.nesting.plan =
            (program.calls != CalledRoutines::None || program.source.is_none() || program.target.is_some())
                .then(|| program.plan.clone());
        let ctes = CteSpools::new(program.ctes.iter().map(|_| CteSpool::default()).collect());
        PlanRun {
            is_point: program.is_point_query(),
            program,
            env,
            ctes,
            operator: None,
            started: false,
            spares_decoding: false,
            may_leave_batch: false,
            batch: None,
            changed: 0,
            returned: 0,
        }
    }

    /// Declares that a [`PointQueryRunner`] has declined the statement, which spares it a second try.
    pub fn skip_point_query_path(&mut self) {
        self.is_point = false;
    }

    /// Declares that the caller asks for [`PlanRun::take_undecoded`] at the end.
    pub fn allow_undecoded_result(&mut self) {
        self.spares_decoding = matches!(self.program.plan.body, PlanBody::Query(_));
    }

    /// The result of a query that has ended without a batch, if it has left one undecoded.
    pub fn take_undecoded(&mut self) -> Option<UndecodedRows> {
        let rows = self.operator.as_mut()?.take_undecoded()?;
        self.returned = rows.count() as u64;
        Some(rows)
    }

    /// Declares that the caller asks for [`PlanRun::take_batch`] after the next step, which may then return no rows.
    pub fn allow_batch(&mut self) {
        // A routine that changes the catalog makes one step return all further rows (`finish`).
        self.may_leave_batch = self.program.calls == CalledRoutines::None;
    }

    /// The rows that the last step has left in columns.
    pub fn take_batch(&mut self) -> Option<UndecodedRows> {
        self.may_leave_batch = false;
        Some(UndecodedRows::of_batch(self.program.source.clone()?, self.batch.take()?))
    }

    /// Ends the execution, and returns its environment, [cleared](Env::clear) for another.
    pub fn into_env(mut self) -> Box<Env> {
        self.operator = None;
        self.env.clear();
        self.env
    }

    /// The evaluation environment.
    pub fn env(&self) -> &Env {
        &self.env
    }

    /// The compiled plan that is running.
    pub fn program(&self) -> &Arc<Program> {
        &self.program
    }

    /// The context for work beside the run's operators.
    pub fn context<'a>(&'a mut self, txn: &'a mut Transaction, client: &'a Client) -> Context<'a> {
        // DDL and CHECK evaluate expressions of the catalog that are no part of their plans.
        if self.env.nesting.calls == CalledRoutines::None && self.program.target.is_none() {
            self.env.nesting.calls = CalledRoutines::Stable;
        }
        Context { txn, client, env: &mut self.env, ctes: &mut self.ctes, program: &self.program }
    }

    /// Mutable access to the evaluation environment.
    pub fn env_mut(&mut self) -> &mut Env {
        &mut self.env
    }

    /// Declares that the statement, at READ COMMITTED, may no longer be able to start again as a whole.
    pub fn enable_step_retries(&mut self) {
        self.env.nesting.retries_steps = true;
    }

    /// Declares that the caller is a cursor, which now wants `count` more rows.
    pub fn set_cursor_fetch_count(&mut self, count: usize) {
        self.env.asked_rows = Some(count as u64);
    }

    /// Goes on after other statements, under their settings. The query keeps its role. Its volatile routines read the newest state, so
    /// they need the newest catalog.
    pub fn resume(&mut self, settings: &Arc<Settings>, catalog: &Arc<CatalogView>) {
        let catalog =
            Some(catalog).filter(|it| self.program.calls.may_write() && !Arc::ptr_eq(it, &self.env.facts.catalog));
        if catalog.is_some() || !Arc::ptr_eq(settings, &self.env.settings) {
            self.env.settings = settings.clone();
            nesting::recompute_derived_state(&mut self.env, catalog.cloned());
        }
    }

    /// Replaces the parameters, as for the fields of each line of COPY.
    pub fn set_params(&mut self, params: Vec<Value>) {
        self.env.set_params(params);
    }

    /// Rows changed by INSERT, UPDATE or DELETE, or returned by a query so far.
    pub fn row_count(&self) -> u64 {
        if matches!(self.program.plan.body, PlanBody::Query(_) | PlanBody::CopyTo(_)) {
            self.returned
        } else {
            self.changed
        }
    }

    /// The next rows. INSERT, UPDATE and DELETE run to their end in the first call, and give all rows of RETURNING.
    pub async fn next(&mut self, txn: &mut Transaction, client: &Client) -> Result<RunOutcome> {
        if txn.is_deferred() {
            box_in_place(|| self.step_before_snapshot(txn, client)).await
        } else {
            self.step(txn, client).await
        }
    }

    /// Takes a step before S is chosen. Its outcome counts only if the catalog at that S is the one of the plan.
    async fn step_before_snapshot(&mut self, txn: &mut Transaction, client: &Client) -> Result<RunOutcome> {
        if self.env.snapshot.is_some() {
            // This run belongs to an earlier statement.
            txn.resolve_deferred_start().await?;
        }
        self.env.effects.get_mut().revocable = Some(Vec::new());
        let outcome = self.step(txn, client).await;
        let (fixed, drawn) = (txn.resolve_deferred_start().await, self.env.effects.get_mut().revocable.take());
        if fixed.is_err() {
            sequence::return_drawn_values(&self.env.facts, drawn.unwrap_or_default());
        }
        self.env.snapshot = self.env.snapshot.map(|snapshot| txn.resolve_snapshot(snapshot));
        fixed.map_err(Error::from).and(outcome)
    }

    async fn step(&mut self, txn: &mut Transaction, client: &Client) -> Result<RunOutcome> {
        self.env.profile.iter_mut().for_each(|profile| profile.count_requests(txn));
        let mut outcome = self.advance(txn, client).await;
        // The oracle's lease serves only reads. A step that has done more counts once its rights are confirmed.
        if txn.has_leased_read_id()
            && outcome.is_ok()
            && (txn.has_locked_or_written() || self.env.effects.get_mut().outlasts_statement())
            && let Err(error) = box_in_place(|| txn.confirm_lease()).await
        {
            outcome = Err(error.into());
        }
        if self.env.nesting.has_called_routine() {
            outcome = box_in_place(|| finish(self, txn, client, outcome)).await;
        }
        if let Err(error) = &outcome {
            self.env.rewind_cursors(error);
        }
        self.env.profile.iter_mut().for_each(|profile| profile.count_requests(txn));
        outcome
    }

    pub(crate) async fn advance(&mut self, txn: &mut Transaction, client: &Client) -> Result<RunOutcome> {
        if std::mem::take(&mut self.is_point) && !txn.is_deferred() {
            // A routine may run such statements in a loop.
            interrupt::spend_and_yield(1).await?;
            yield_in_simulation().await;
            if let Some(outcome) = self.try_point_query(txn, client) {
                return Ok(outcome);
            }
        }
        let PlanRun {
            program,
            env,
            ctes,
            operator,
            started,
            spares_decoding,
            may_leave_batch,
            batch,
            changed,
            returned,
            ..
        } = self;
        let program: &Program = program;
        let mut context = Context { txn, client, env, ctes, program };
        if !*started {
            *started = true;
            if context.env.snapshot.is_none() {
                context.env.snapshot = Some(context.txn.snapshot());
            }
            run_init_plans(&mut context).await?;
            if let (PlanBody::Query(_) | PlanBody::CopyTo(_), Some(source)) = (&program.plan.body, &program.source) {
                let root = operator.insert(Operator::new(source));
                if *spares_decoding {
                    root.allow_undecoded_result();
                }
            } else {
                let (count, rows) = dml::run(&mut context).await?;
                *changed = count;
                return Ok(rows.map_or(RunOutcome::Done, RunOutcome::Rows));
            }
        }
        let Some(operator) = operator else { return Ok(RunOutcome::Done) };
        let rows = match operator.as_columns() {
            Some(columns) if std::mem::take(may_leave_batch) => {
                let rows = box_in_place(|| columns.next_rows_or_batch(batch, &mut context)).await?;
                *returned += batch.as_ref().map_or(0, |batch| batch.count as u64);
                rows
            }
            _ => operator.next(&mut context).await?,
        };
        match rows {
            Some(rows) => {
                for row in &rows {
                    crate::eval::operands::check_row_size(row)?;
                }
                *returned += rows.len() as u64;
                Ok(RunOutcome::Rows(rows))
            }
            None => Ok(RunOutcome::Done),
        }
    }

    /// Runs the whole statement as a [`PointQueryRunner`], unless that declines.
    fn try_point_query(&mut self, txn: &mut Transaction, client: &Client) -> Option<RunOutcome> {
        self.env.snapshot.get_or_insert(txn.snapshot());
        let mut point = PointQueryRunner::default();
        let mut outcome = point.run(&self.program, &mut self.env, txn, client)?;
        (self.started, self.changed, self.returned) = (true, outcome.count, outcome.count);
        Some(outcome.row().map_or(RunOutcome::Done, |row| RunOutcome::Rows(vec![std::mem::take(row)])))
    }
}

impl std::fmt::Debug for PlanRun {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Run").field("started", &self.started).field("count", &self.row_count()).finish_non_exhaustive()
    }
}

/// Ends a step of the outermost statement, if it has called routines. A changed catalog cannot be taken back from the session,
/// so such a statement runs to its end first; CALL without outputs and DO do so too, and give no rows.
async fn finish(
    run: &mut PlanRun,
    txn: &mut Transaction,
    client: &Client,
    mut outcome: Result<RunOutcome>,
) -> Result<RunOutcome> {
    let has_columns = run.program().plan.columns.is_some();
    let must_end = !has_columns || run.env_mut().effects.get_mut().nested.catalog.is_some();
    while must_end
        && matches!(run.program().plan.body, PlanBody::Query(_))
        && let Ok(RunOutcome::Rows(rows)) = &mut outcome
    {
        match run.advance(txn, client).await {
            Ok(RunOutcome::Rows(more)) => match run.env_mut().memory.charge_rows(&more) {
                Ok(()) => rows.extend(more),
                Err(error) => outcome = Err(error),
            },
            Ok(RunOutcome::Done) if has_columns => break,
            ended => outcome = ended,
        }
    }
    if outcome.is_err() {
        undo_call_effects(run.env_mut());
    }
    outcome
}

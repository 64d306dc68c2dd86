//! `Run`: one execution of a program, from its first row to its tag.

use super::Row;
use super::dml;
use super::env::Env;
use super::kept::Kept;
use super::memory::MemoryCharge;
use super::operator::{Operator, Spool};
use super::program::Program;
use super::routine::{self, Calls};
use super::sequence;
use quorate_net::runtime::boxed;
use quorate_planner::plan::{ApplyKind, Expr, PlanBody};
use quorate_txn::{Client, Reader, Transaction};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use std::sync::Arc;

/// What an operator works with while it is pulled.
pub struct Context<'a> {
    /// Reads and writes.
    pub txn: &'a mut Transaction,
    /// For transactions of their own (blocks of sequence values).
    pub client: &'a Client,
    /// What expressions see.
    pub env: &'a mut Env,
    /// Rows of WITH queries as far as they have run.
    pub ctes: &'a mut Vec<Spool>,
    /// The program.
    pub program: &'a Program,
}

impl Context<'_> {
    /// The transaction as the statement's snapshot shows it.
    pub(crate) fn reader(&mut self) -> Reader<'_> {
        self.txn.reader(self.env.snapshot)
    }

    /// Evaluates `exprs` over `row`, with all that they wait for: routines, sequences and the cluster.
    pub async fn evaluate(&mut self, exprs: &[Expr], row: &[Value]) -> Result<Row> {
        if self.env.nesting.calls != Calls::None && exprs.iter().any(Expr::calls_routine) {
            return routine::values(self, exprs, row).await;
        }
        self.compute(|env| env.eval_all(exprs, row)).await
    }

    /// As [`Context::evaluate`], of one expression.
    pub async fn value(&mut self, expr: &Expr, row: &[Value]) -> Result<Value> {
        if self.env.nesting.calls != Calls::None && expr.calls_routine() {
            return routine::value(self, expr, row).await;
        }
        self.compute(|env| env.operands.around(|| env.eval(expr, row))).await
    }

    /// Whether `condition` holds for `row`.
    pub async fn holds(&mut self, condition: &Expr, row: &[Value]) -> Result<bool> {
        if self.env.nesting.calls != Calls::None && condition.calls_routine() {
            return Ok(routine::value(self, condition, row).await?.is_true());
        }
        self.compute(|env| env.holds(condition, row)).await
    }

    /// Evaluates expressions whose routines have been called, and again whenever a function has had to wait.
    pub(crate) async fn compute<T>(&mut self, evaluate: impl Fn(&Env) -> Result<T>) -> Result<T> {
        interrupt::turn(1).await?;
        loop {
            match evaluate(self.env) {
                Ok(value) => {
                    let effects = self.env.effects.get_mut();
                    effects.forget_answers();
                    if effects.sleep > 0 {
                        boxed(|| self.sleep()).await?;
                    }
                    return Ok(value);
                }
                Err(error) => self.provide(error).await?,
            }
        }
    }

    /// If evaluation failed only because a sequence had no value at hand, or because the cluster must be asked, does
    /// that; otherwise passes the error on.
    async fn provide(&mut self, error: Error) -> Result<()> {
        let (sequence, call) = {
            let mut effects = self.env.effects.borrow_mut();
            // The row is evaluated again, and is given the same again.
            (effects.answers.1, effects.taken.1, effects.sleep) = (0, 0, 0);
            (effects.wanted_sequence.take(), effects.wanted_call.take())
        };
        match (sequence, call) {
            _ if self.env.nesting.is_detached => Err(error),
            (Some(id), _) => {
                let earlier = self.env.effects.get_mut().refills;
                self.env.effects.get_mut().refills = earlier.saturating_add(1);
                Box::pin(sequence::refill(self.client, &self.env.facts, id, earlier)).await
            }
            (None, Some(call)) => {
                let answer = Box::pin(call.perform(self)).await?;
                self.env.effects.borrow_mut().answers.0.push(answer);
                Ok(())
            }
            (None, None) => Err(error),
        }
    }

    /// Waits for the time that `pg_sleep` has asked for.
    async fn sleep(&mut self) -> Result<()> {
        let effects = self.env.effects.get_mut();
        let time = std::time::Duration::from_micros(std::mem::take(&mut effects.sleep));
        if self.env.nesting.is_detached {
            return Err(Error::unsupported("a function that waits cannot be called here", "Use a trigger."));
        }
        effects.nested.is_behind = true;
        self.env.facts.runtime.sleep(time).await;
        Ok(())
    }

    /// An empty reservation of memory.
    pub fn reserve(&self, purpose: &'static str) -> MemoryCharge {
        self.env.reserve(purpose)
    }

    /// All rows of a tree, for a caller that uses them up at once: they are charged only while they are collected.
    pub async fn collect(&mut self, tree: &Arc<super::program::Tree>) -> Result<Vec<Row>> {
        Operator::new(tree).collect_into(&mut self.reserve("a subquery"), self).await
    }
}

/// How far a statement has come.
#[derive(Debug)]
pub enum Outcome {
    /// Rows of the result.
    Rows(Vec<Row>),
    /// No more rows.
    Done,
}

/// One execution.
pub struct Run {
    program: Arc<Program>,
    env: Env,
    ctes: Vec<Spool>,
    operator: Option<Operator>,
    started: bool,
    changed: u64,
    returned: u64,
}

impl Run {
    /// An execution that has not begun.
    pub fn new(program: Arc<Program>, mut env: Env) -> Run {
        env.nesting.calls = program.calls;
        env.nesting.plan = (program.calls != Calls::None || program.source.is_none() || program.target.is_some())
            .then(|| program.plan.clone());
        let ctes = program.ctes.iter().map(|_| Spool::default()).collect();
        Run { program, env, ctes, operator: None, started: false, changed: 0, returned: 0 }
    }

    /// What expressions see.
    pub fn env(&self) -> &Env {
        &self.env
    }

    /// The program.
    pub fn program(&self) -> &Arc<Program> {
        &self.program
    }

    /// The context for work beside the run's operators.
    pub fn context<'a>(&'a mut self, txn: &'a mut Transaction, client: &'a Client) -> Context<'a> {
        // DDL and CHECK evaluate expressions of the catalog that are no part of their plans.
        if self.env.nesting.calls == Calls::None && self.program.target.is_none() {
            self.env.nesting.calls = Calls::Stable;
        }
        Context { txn, client, env: &mut self.env, ctes: &mut self.ctes, program: &self.program }
    }

    /// What expressions see, to be changed.
    pub fn env_mut(&mut self) -> &mut Env {
        &mut self.env
    }

    /// Begins anew with other parameters: the fields of a line of COPY.
    pub fn set_params(&mut self, params: Vec<Value>) {
        self.env.params = params;
        self.env.kept = Kept::default();
    }

    /// Rows changed by INSERT, UPDATE or DELETE, or returned by a query so far.
    pub fn count(&self) -> u64 {
        if matches!(self.program.plan.body, PlanBody::Query(_) | PlanBody::CopyTo(_)) {
            self.returned
        } else {
            self.changed
        }
    }

    /// The next rows. INSERT, UPDATE and DELETE run to their end in the first call, and give all rows of RETURNING.
    pub async fn next(&mut self, txn: &mut Transaction, client: &Client) -> Result<Outcome> {
        self.env.profile.iter_mut().for_each(|profile| profile.count_requests(txn));
        let mut outcome = self.advance(txn, client).await;
        if self.env.nesting.has_called() {
            outcome = boxed(|| routine::finish(self, txn, client, outcome)).await;
        }
        self.env.profile.iter_mut().for_each(|profile| profile.count_requests(txn));
        outcome
    }

    pub(crate) async fn advance(&mut self, txn: &mut Transaction, client: &Client) -> Result<Outcome> {
        let Run { program, env, ctes, operator, started, changed, returned } = self;
        let program: &Program = program;
        let mut context = Context { txn, client, env, ctes, program };
        if !*started {
            *started = true;
            if context.env.snapshot.is_none() {
                context.env.snapshot = Some(context.txn.snapshot());
            }
            run_init(&mut context).await?;
            if let (PlanBody::Query(_) | PlanBody::CopyTo(_), Some(source)) = (&program.plan.body, &program.source) {
                *operator = Some(Operator::new(source));
            } else {
                let (count, rows) = boxed(|| dml::run(&mut context)).await?;
                *changed = count;
                return Ok(rows.map_or(Outcome::Done, Outcome::Rows));
            }
        }
        let Some(operator) = operator else { return Ok(Outcome::Done) };
        match operator.next(&mut context).await? {
            Some(rows) => {
                rows.iter().try_for_each(|row| super::operands::check_row(row))?;
                *returned += rows.len() as u64;
                Ok(Outcome::Rows(rows))
            }
            None => Ok(Outcome::Done),
        }
    }
}

/// Runs the subqueries that the rest reads the values of.
pub async fn run_init(context: &mut Context<'_>) -> Result<()> {
    // A statement of several parts runs each of them before the first part that needs it.
    let count = if context.program.parts.is_empty() { context.program.init.len() } else { 0 };
    run_init_up_to(context, count).await
}

/// Runs those of the first `count` of them that have not run.
pub async fn run_init_up_to(context: &mut Context<'_>, count: usize) -> Result<()> {
    for (kind, tree) in context.program.init.iter().take(count).skip(context.env.init.len()) {
        let value = match subquery_value(context, kind, tree, &[]).await {
            Ok(value) => Ok(value),
            Err(error) => match error.sqlstate().filter(|state| is_about_data(*state)) {
                Some(state) => {
                    // A WITH query that failed on the way begins anew for its next reader.
                    context.ctes.iter_mut().for_each(Spool::forget_if_broken);
                    Err((state, error.message().to_owned()))
                }
                None => return Err(error),
            },
        };
        context.env.memory.grow(value.as_ref().map_or(0, Value::heap_size))?;
        context.env.init.push(value);
    }
    Ok(())
}

/// Whether an error lies in the values that a subquery met. It counts only if the value of the subquery is read.
fn is_about_data(state: SqlState) -> bool {
    state == SqlState::CARDINALITY_VIOLATION || state.as_str().starts_with("22")
}

/// Runs a subquery and makes its one value.
pub async fn subquery_value(
    context: &mut Context<'_>,
    kind: &ApplyKind,
    tree: &Arc<super::program::Tree>,
    outer: &[Value],
) -> Result<Value> {
    let (mut operator, mut memory, mut rows) = (Operator::new(tree), context.reserve("a subquery"), Vec::new());
    if let ApplyKind::Exists = kind {
        operator.expect(1);
    }
    while rows.len() < enough_rows(kind)
        && let Some(batch) = operator.next(context).await?
    {
        memory.charge_rows(&batch)?;
        rows.extend(batch);
    }
    value_of_rows(context, kind, tree, rows, outer).await
}

/// The number of rows that decide the value of a subquery.
pub fn enough_rows(kind: &ApplyKind) -> usize {
    match kind {
        ApplyKind::Exists => 1,
        ApplyKind::Scalar => 2,
        ApplyKind::Array | ApplyKind::Quantified { .. } => usize::MAX,
    }
}

/// The value of a subquery that has given `rows`; the left side of a quantified comparison is over `outer`.
pub async fn value_of_rows(
    context: &mut Context<'_>,
    kind: &ApplyKind,
    tree: &super::program::Tree,
    mut rows: Vec<Row>,
    outer: &[Value],
) -> Result<Value> {
    match kind {
        ApplyKind::Scalar if rows.len() > 1 => Err(Error::new(
            SqlState::CARDINALITY_VIOLATION,
            "more than one row returned by a subquery used as an expression",
        )),
        ApplyKind::Scalar => Ok(rows.pop().and_then(|row| row.into_iter().next()).unwrap_or_default()),
        ApplyKind::Exists => Ok(Value::Bool(!rows.is_empty())),
        ApplyKind::Array => {
            let element = tree.types.first().cloned().unwrap_or(quorate_types::Type::Unknown);
            let values: Vec<Value> = rows.into_iter().filter_map(|row| row.into_iter().next()).collect();
            quorate_function::aggregate::array_of_rows(&element, values)
        }
        ApplyKind::Quantified { left, op, all } => {
            Ok(quantified(&boxed(|| context.evaluate(left, outer)).await?, *op, *all, &rows))
        }
    }
}

/// `left op ANY (rows)` or ALL.
pub fn quantified(left: &[Value], op: quorate_planner::plan::CompareOp, all: bool, rows: &[Row]) -> Value {
    super::eval::quantify(rows.iter().map(|row| super::eval::compare_rows(op, left, row)), all)
}

/// The operators and events go first: trees that they share with the program are dropped with it, where there is the stack for them.
impl Drop for Run {
    fn drop(&mut self) {
        self.operator = None;
        self.env.events = dml::Events::default();
        self.ctes.clear();
    }
}

impl std::fmt::Debug for Run {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Run").field("started", &self.started).field("count", &self.count()).finish_non_exhaustive()
    }
}

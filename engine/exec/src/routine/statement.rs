//! A statement inside another: its plan, the checks that a session would make before it, and its run.

use super::instance::BindingValidity;
use super::portal::UnfetchedRows;
use crate::Row;
use crate::audit::{AuditEvent, AuditLine};
use crate::catalog::store::descriptor_key;
use crate::catalog::{catalog_dependencies, closed_table, dependency_ids, lock_tables, table_gates_of_plan};
use crate::cursor_tables::enter_cursor_tables;
use crate::ddl::{DdlContext, run_ddl};
use crate::estimate::EstimateEvaluator;
use crate::eval::step_retry::StepRetry;
use crate::eval::{CallTransaction, Env, nesting};
use crate::locked_rows::LockedRows;
use crate::memory::MemoryCharge;
use crate::notice::Notice;
use crate::notify::ListenChange;
use crate::program::{CalledRoutines, Program};
use crate::run::{PlanRun, RunOutcome};
use crate::settings::{Settings, StatementLogLevel, join_list_value};
use crate::state::deferred::DeferredWork;
use crate::state::lists::CursorQuery;
use quorate_net::runtime::box_in_place;
use quorate_planner::binder::{BindContext, VisibleVariables};
use quorate_planner::catalog::stored::quote_string_literal;
use quorate_planner::catalog::{TableId, quote_ident};
use quorate_planner::compile;
use quorate_planner::parser::plpgsql::EmbeddedSqlKind;
use quorate_planner::parser::{self, ExplainOptions, Statement, StatementKind};
use quorate_planner::plan::{Ddl, Expr, PartitionPlans, Plan, PlanBody, RequiredPrivilege, explain};
use quorate_txn::{Client, Error as TxnError, Isolation, LockWait, ObjectLockGate, Transaction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{RowType, Type, Value};
use std::sync::Arc;

/// A statement of a body, ready to run.
#[derive(quorate_derive::SendSync)]
pub(super) struct BodyStatement {
    pub work: BodyStatementKind,
    /// The expression of a statement that only computes one value.
    pub value: Option<Expr>,
    /// That expression calls nothing that is volatile, and no routine.
    pub is_plain: bool,
    /// The type of its rows; `None` if it returns none.
    pub row: Option<Type>,
    /// For a CALL: the position of the argument of each output.
    pub outputs: Vec<Option<usize>>,
    /// The options of the EXPLAIN ANALYZE that it runs under.
    pub analyzes: Option<ExplainOptions>,
    /// The text for the audit log; empty unless the statement uses tables or is DDL.
    text: Box<str>,
    /// The variables that it reads, with the types that they had.
    used: Vec<(usize, Type)>,
    validity: BindingValidity,
}

pub(super) enum BodyStatementKind {
    Program(CompiledStatement),
    /// SET, or RESET without a value.
    Set {
        name: String,
        value: Option<String>,
        local: bool,
    },
    ResetAll,
    SetConstraints {
        names: Vec<(Option<String>, String)>,
        deferred: bool,
    },
    Listen(ListenChange),
}

pub(super) struct CompiledStatement {
    pub program: Arc<Program>,
    relied: Arc<[quorate_txn::CatalogDependency]>,
    gates: Arc<[ObjectLockGate]>,
    closed: Option<TableId>,
    /// The command as errors name it, if only a volatile routine may run it.
    changes: Option<&'static str>,
    has_tables: bool,
    /// For a cursor or loop: the facts about its query that hold for each run.
    cursor: Option<CursorQuery>,
    /// It is the query of a cursor or loop, and runs as its rows are fetched.
    is_lazy: bool,
    narrowing: Option<Box<PartitionPlans<CompiledStatement>>>,
}

impl CompiledStatement {
    /// The form of the statement for the partitions that these values select.
    fn with_pruned_partitions(&self, env: &Env, values: &[Value]) -> Result<&CompiledStatement> {
        let Some(narrowing) = &self.narrowing else { return Ok(self) };
        let compile = |plan| self.program.plan.room.provide(|| compile_statement(plan, self.cursor.clone()));
        let copy = narrowing.get((&self.program.plan, &env.facts.catalog), values, compile)?;
        copy.map_or(Ok(self), |copy| copy.with_pruned_partitions(env, values))
    }
}

impl Drop for BodyStatement {
    fn drop(&mut self) {
        if let BodyStatementKind::Program(compiled) = &self.work {
            compiled.program.plan.room.provide(|| drop(self.value.take()));
        }
    }
}

/// The rows of a statement, and how many it returned or changed.
pub(super) struct StatementResult {
    pub rows: Vec<Row>,
    pub count: u64,
    pub memory: MemoryCharge,
    /// For the query of a cursor that locks, in place of `rows`.
    pub rest: UnfetchedRows,
    /// Empty, unless it is the query of a cursor or loop.
    pub cursor: CursorQuery,
}

/// Plans a statement for variables of these types, and checks the rights that it needs.
pub(super) fn plan(
    env: &Env,
    statement: &Statement,
    (sql, purpose): (&str, EmbeddedSqlKind),
    variables: &VisibleVariables<'_>,
    types: &[Type],
) -> Result<BodyStatement> {
    if let StatementKind::Show(Some(name)) = &statement.kind {
        let sql = format!("SELECT pg_catalog.current_setting({}) AS {}", quote_string_literal(name), quote_ident(name));
        return plan(
            env,
            &parser::parse(&sql)?.pop().unwrap_or_else(Statement::empty),
            (&sql, purpose),
            variables,
            types,
        );
    }
    if let StatementKind::Explain { options, statement } = &statement.kind
        && options.analyze
    {
        return under_explain_analyze(
            plan(env, statement, (sql, EmbeddedSqlKind::Statement), variables, types)?,
            *options,
        );
    }
    let parameters: Vec<Option<Type>> = types.iter().cloned().map(Some).collect();
    let ((work, value), validity) = BindingValidity::bind_and_record(&env.facts, |context| {
        if let Some(work) = unplanned_statement_kind(&statement.kind)? {
            return Ok((work, None));
        }
        let (context, options) =
            (BindContext { sql, parameters: &parameters, ..context }, env.settings.derived().planning);
        let knowledge = EstimateEvaluator::for_session_of(env).into_estimate_inputs();
        let compile::RoutinePlan { plan, value, keys, locks } =
            compile::plan_in_routine(statement, purpose, context, variables, options, &knowledge)?;
        env.facts
            .state
            .statistics
            .node
            .record_planned_tables(&plan.choices, env.settings.derived().refreshes_statistics);
        env.facts.check_privileges(&plan.needs)?;
        if env.settings.derived().refuses_policies {
            plan.needs.refuse_policies(&env.facts.catalog)?;
        }
        let cursor = matches!(purpose, EmbeddedSqlKind::Cursor | EmbeddedSqlKind::Loop).then(|| CursorQuery {
            keys: Some(keys.into()),
            locks,
            ..CursorQuery::default()
        });
        Ok((BodyStatementKind::Program(compile_statement(plan, cursor)?), value))
    })?;
    let plan = if let BodyStatementKind::Program(compiled) = &work { Some(&compiled.program.plan) } else { None };
    let row = plan.and_then(|plan| plan.columns.as_ref()).map(|columns| {
        let fields = columns.iter().map(|column| (column.name.clone(), column.ty.clone())).collect();
        Type::Row(Arc::new(RowType { table: None, oids: None, fields }))
    });
    let is_plain = plan.is_some_and(|plan| CalledRoutines::of(plan) == CalledRoutines::None)
        && value.as_ref().is_some_and(|it| !it.is_volatile());
    let used = variables.used_slots().into_iter().map(|slot| (slot, types[slot].clone())).collect();
    let outputs = variables.output_argument_positions();
    let has_tables = matches!(&work, BodyStatementKind::Program(compiled) if compiled.has_tables);
    let text = if has_tables { sql.get(statement.start..statement.end).unwrap_or(sql) } else { "" }.into();
    Ok(BodyStatement { work, value, is_plain, row, outputs, analyzes: None, text, used, validity })
}

/// Makes a statement return its measured plan in place of its rows.
fn under_explain_analyze(mut planned: BodyStatement, options: ExplainOptions) -> Result<BodyStatement> {
    if options.txn {
        return Err(top_level_only_error("EXPLAIN (ANALYZE, TXN)"));
    }
    if let BodyStatementKind::Program(compiled) = &planned.work {
        explain::actual::refuse_analyze_of_definition(&compiled.program.plan)?;
        compiled.program.plan.room.provide(|| drop(planned.value.take()));
    }
    let fields = vec![("QUERY PLAN".to_owned(), if options.is_json() { Type::Json } else { Type::Text })];
    planned.row = Some(Type::Row(Arc::new(RowType { table: None, oids: None, fields })));
    planned.analyzes = Some(options);
    Ok(planned)
}

/// The work of a statement that has no plan; an error for those that only a session can run.
fn unplanned_statement_kind(kind: &StatementKind) -> Result<Option<BodyStatementKind>> {
    use StatementKind as K;
    Ok(Some(match kind {
        K::Sql(_) | K::Definition(_) | K::Notify { .. } | K::Vacuum { analyze: true, .. } => return Ok(None),
        K::Set { name, value, local } => BodyStatementKind::Set {
            value: value.as_ref().map(|values| join_list_value(name, values)).transpose()?,
            name: name.clone(),
            local: *local,
        },
        K::Reset(Some(name)) => BodyStatementKind::Set { name: name.clone(), value: None, local: false },
        K::Reset(None) => BodyStatementKind::ResetAll,
        K::LockTables { .. } => return Ok(None),
        K::Explain { statement, .. } if matches!(statement.kind, K::Sql(_)) => return Ok(None),
        K::SetConstraints { names, deferred } => {
            BodyStatementKind::SetConstraints { names: names.clone(), deferred: *deferred }
        }
        K::Listen(channel) => BodyStatementKind::Listen(ListenChange::On(channel.as_str().into())),
        K::Unlisten(channel) => BodyStatementKind::Listen(
            channel.as_deref().map_or(ListenChange::AllOff, |it| ListenChange::Off(it.into())),
        ),
        K::Begin { .. }
        | K::Commit { .. }
        | K::Rollback { .. }
        | K::Savepoint(_)
        | K::Release(_)
        | K::RollbackTo(_) => {
            let hint = "Use a BEGIN block with an EXCEPTION clause instead.";
            return Err(Error::unsupported("unsupported transaction command in a routine", hint));
        }
        _ => return Err(top_level_only_error("this statement")),
    }))
}

fn top_level_only_error(what: &str) -> Error {
    Error::unsupported(format!("{what} cannot be executed from a function"), "Send it by itself.")
}

fn compile_statement(plan: Plan, cursor: Option<CursorQuery>) -> Result<CompiledStatement> {
    if matches!(&plan.body, PlanBody::Ddl(ddl) if matches!(**ddl, Ddl::DropDatabase { .. } | Ddl::CreateDatabase { .. }))
    {
        return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, top_level_only_error(plan.tag).message().to_owned()));
    }
    if matches!(&plan.body, PlanBody::Ddl(ddl) if matches!(**ddl, Ddl::CreateIndex { concurrently: true, .. })) {
        return Err(Error::new(
            SqlState::ACTIVE_SQL_TRANSACTION,
            top_level_only_error("CREATE INDEX CONCURRENTLY").message().to_owned(),
        ));
    }
    let (relied, closed) = (catalog_dependencies(&plan), closed_table(&plan.body));
    let is_query = matches!(plan.body, PlanBody::Query(_));
    let has_tables = !is_query || plan.needs.iter().any(|need| matches!(need, RequiredPrivilege::Rows { .. }));
    let program = Arc::new(Program::new(Arc::new(plan))?);
    let changes = match program.plan.body {
        PlanBody::Query(_) => program.locking_clause(),
        PlanBody::Explain { .. } | PlanBody::LockTables { .. } => None,
        _ => Some(program.plan.tag),
    };
    let is_lazy = is_query && cursor.is_some() && program.locks_lazily();
    let narrowing = (!is_lazy && !cursor.as_ref().is_some_and(|cursor| cursor.locks))
        .then(|| program.plan.room.provide(|| PartitionPlans::of(&program.plan)))
        .flatten();
    Ok(CompiledStatement {
        gates: table_gates_of_plan(&program.plan),
        program,
        relied,
        closed,
        changes,
        has_tables,
        cursor,
        is_lazy,
        narrowing,
    })
}

impl BodyStatement {
    /// Whether it is the plan that would be made now, and the role may still run it.
    pub(super) fn is_plan_still_valid(&self, env: &Env, types: &[Type]) -> bool {
        let facts = &env.facts;
        let is_allowed = || match &self.work {
            BodyStatementKind::Program(CompiledStatement { program, .. }) => {
                let needs = &program.plan.needs;
                needs.policies_match_role(&facts.rights, &facts.actor) && facts.check_privileges(needs).is_ok()
            }
            _ => true,
        };
        let is_current = match &self.work {
            BodyStatementKind::Program(compiled) => {
                compiled.program.plan.choices.has_current_statistics(&*facts.state.statistics.node)
            }
            _ => true,
        };
        let is_refused = env.settings.derived().refuses_policies
            && matches!(&self.work, BodyStatementKind::Program(it) if it.program.plan.needs.refuse_policies(&facts.catalog).is_err());
        is_current
            && !is_refused
            && self.matches_variable_types(types)
            && self.validity.is_valid_if_allowed(facts, is_allowed)
    }

    /// Whether the variables that it reads still have their types.
    pub(super) fn matches_variable_types(&self, types: &[Type]) -> bool {
        self.used.iter().all(|(slot, ty)| types[*slot] == *ty)
    }

    /// The name of the statement, if it changes anything.
    pub(super) fn modifying_command_name(&self) -> Option<&'static str> {
        if let BodyStatementKind::Program(compiled) = &self.work { compiled.changes } else { Some("SET") }
    }

    /// The values of the variables that it reads; NULL for the others.
    pub(super) fn arguments(&self, variables: &[Value]) -> Vec<Value> {
        let mut arguments = vec![Value::Null; self.used.last().map_or(0, |(slot, _)| slot + 1)];
        self.used.iter().for_each(|(slot, _)| arguments[*slot] = variables[*slot].clone());
        arguments
    }
}

/// Runs a statement inside `env`, and keeps `most` rows. A query stops once it has them, unless `most` is 0.
pub(super) async fn run(
    host: &mut CallTransaction<'_>,
    env: &mut Env,
    planned: &BodyStatement,
    params: Vec<Value>,
    most: usize,
) -> Result<StatementResult> {
    if env.nesting.retries_steps
        && let Some(txn) = host.txn.as_deref_mut()
    {
        return run_with_step_retry((txn, host.client), env, planned, params, most).await;
    }
    let mut done = StatementResult {
        rows: Vec::new(),
        count: 0,
        rest: UnfetchedRows::None,
        cursor: CursorQuery::default(),
        memory: env.facts.memory.reserve("the rows of a routine"),
    };
    let compiled = match &planned.work {
        BodyStatementKind::Program(compiled) => compiled.with_pruned_partitions(env, &params)?,
        other => return box_in_place(|| run_unplanned(host, env, other)).await.map(|()| done),
    };
    let mut unused = None;
    let txn = match &mut host.txn {
        Some(txn) => &mut **txn,
        None if compiled.has_tables => {
            let hint = "In an index, a generated column, a partition key or the SFUNC of an aggregate, a function can \
                        only compute. Use a trigger, or pass the values as arguments.";
            return Err(Error::unsupported("a function that uses tables cannot be called here", hint));
        }
        None => unused.insert(host.client.begin_placeholder()),
    };
    if env.snapshot.is_none()
        && (compiled.has_tables || compiled.program.calls != CalledRoutines::None)
        && !env.nesting.is_detached
    {
        refresh_snapshot(txn, env).await?;
    }
    if compiled.has_tables {
        check_before_statement(txn, env, compiled).await?;
        if env.settings.derived().log_statement != StatementLogLevel::None {
            audit_statement(env, &compiled.program.plan, &planned.text);
        }
    }
    let mut run = PlanRun::new(compiled.program.clone(), env.nested_env(params));
    if txn.is_changing_catalog() && is_redefined(txn, env, &compiled.program.plan)? {
        run.env_mut().snapshot = None;
    }
    if let Some(cursor) = &compiled.cursor {
        done.cursor = CursorQuery { catalog: Some(env.facts.catalog.clone()), ..cursor.clone() };
        if compiled.is_lazy || cursor.locks {
            done.cursor.tables = enter_cursor_tables(txn, &compiled.program.plan, run.env_mut()).await?;
        }
    }
    if compiled.is_lazy {
        txn.resolve_deferred_start().await?;
        txn.pin_snapshot();
        if txn.isolation() == Isolation::ReadCommitted {
            run.enable_step_retries();
        }
        let own = run.env_mut();
        (own.snapshot, own.row_by_row) = (Some(txn.snapshot()), true);
        done.cursor.snapshot = own.snapshot;
        done.rest = UnfetchedRows::Query(Box::new(run));
        return Ok(done);
    }
    env.swap_state_with(run.env_mut());
    let result = match &compiled.program.plan.body {
        PlanBody::Ddl(ddl) => {
            box_in_place(|| run_ddl_statement(&mut run, txn, host.client, ddl, &planned.text, &mut done)).await
        }
        PlanBody::Explain { .. } | PlanBody::LockTables { .. } => {
            box_in_place(|| run_explain_or_lock(&mut run, txn, host.client, most, &mut done)).await
        }
        _ if let Some(options) = planned.analyzes => {
            let lines = box_in_place(|| super::explain::analyze(&mut run, txn, host.client, options)).await;
            lines.map(|lines| {
                done.count = lines.len() as u64;
                done.rows = super::explain::rows_of(lines, options, most);
            })
        }
        _ => pull_rows(&mut run, txn, host.client, most, &mut done).await,
    };
    env.swap_state_with(run.env_mut());
    result?;
    done.cursor.snapshot = run.env().snapshot;
    if let Some(locked) = LockedRows::of(&done.cursor, &run) {
        done.rest = UnfetchedRows::Locked(Box::new((std::mem::take(&mut done.rows).into_iter(), locked)));
    }
    nesting::sync_env_with_effects(env).map(|()| done)
}

/// Logs a statement that is about to run, if `log_statement` covers it. The body of a routine is a string, which the
/// log leaves out, so DO would otherwise hide any statement.
#[cold]
fn audit_statement(env: &Env, plan: &Plan, text: &str) {
    let level = match plan.body {
        PlanBody::Ddl(_) => StatementLogLevel::Ddl,
        _ if plan.write_command_name().is_some() => StatementLogLevel::Mod,
        _ => StatementLogLevel::All,
    };
    if level <= env.settings.derived().log_statement {
        let role = Some(&*env.facts.actor.name);
        let line = AuditLine { event: AuditEvent::Statement, role, detail: Some("in a routine"), ..Default::default() };
        env.facts.state.audit.write_statement(line, text);
    }
}

/// Like [`run`], and repeats the statement if it meets a newer row.
#[crate::boxed]
async fn run_with_step_retry(
    (txn, client): (&mut Transaction, &Client),
    env: &mut Env,
    planned: &BodyStatement,
    params: Vec<Value>,
    most: usize,
) -> Result<StatementResult> {
    let mut retry = StepRetry::begin(txn, env).await?;
    let cursors = env.facts.state.routines().cursors().save();
    loop {
        let done = run(&mut CallTransaction { txn: Some(&mut *txn), client }, env, planned, params.clone(), most).await;
        if !retry.finish_or_retry(txn, env, done.as_ref().err()).await? {
            return done;
        }
        env.facts.state.routines().cursors().restore(cursors.clone());
    }
}

/// Whether a table of a stable function's plan has been altered since its snapshot, which lacks the entries of new indexes.
fn is_redefined(txn: &Transaction, env: &Env, plan: &Plan) -> Result<bool> {
    let Some(snapshot) = env.snapshot.filter(|snapshot| *snapshot != txn.snapshot()) else { return Ok(false) };
    for id in dependency_ids(plan) {
        if txn.written_since(&descriptor_key(id), snapshot)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn run_unplanned(host: &mut CallTransaction<'_>, env: &mut Env, work: &BodyStatementKind) -> Result<()> {
    let mut settings = Settings::clone(&env.settings);
    match work {
        BodyStatementKind::Listen(change) => {
            env.nesting.authority.refuse_restricted("execute LISTEN or UNLISTEN")?;
            return env.facts.state.channels.queue_listen_change(env.facts.database_id, change.clone());
        }
        BodyStatementKind::SetConstraints { names, deferred } => {
            let constraints = DeferredWork::resolve_constraint_names(env, names, *deferred)?;
            DeferredWork::set(env, constraints.as_deref(), *deferred)?;
            if *deferred {
                return Ok(());
            }
            let txn = host.txn.as_deref_mut().ok_or_else(|| top_level_only_error("SET CONSTRAINTS"))?;
            DeferredWork::verify(txn, env, constraints.as_deref()).await?;
            return DeferredWork::mark_checks_passed(env, constraints);
        }
        BodyStatementKind::Set { name, value, local } => {
            env.setting_permissions().set(&mut settings, name, value.as_deref(), *local)?
        }
        _ => settings.reset_all(true)?,
    }
    env.effects.get_mut().settings = Some(settings);
    nesting::sync_env_with_effects(env)
}

/// Before a statement of a volatile routine takes its snapshot: it must see what the former holder of a lock has committed.
pub(super) async fn refresh_snapshot(txn: &mut Transaction, env: &mut Env) -> Result<()> {
    let has_claimed = std::mem::take(&mut env.effects.get_mut().nested.is_behind);
    if env.facts.is_as_of || !has_claimed && !txn.needs_nested_advance() {
        return Ok(());
    }
    let catalog = txn.catalog_id();
    txn.advance_in_nested_statement().await?;
    // A table lock or an advisory lock may guard DDL, which only a new outermost statement sees.
    if has_claimed && (txn.catalog_id() != catalog || txn.has_skipped_catalog_change()) {
        return Err(TxnError::RestartStatement.into());
    }
    Ok(())
}

/// Restarts the outermost statement if `error` is about a name that the former holder of a row lock may have created.
pub(super) async fn restart_if_outdated(host: &mut CallTransaction<'_>, env: &mut Env, error: &Error) -> Result<()> {
    use SqlState as S;
    let missing =
        [S::UNDEFINED_TABLE, S::UNDEFINED_COLUMN, S::UNDEFINED_FUNCTION, S::UNDEFINED_OBJECT, S::INVALID_SCHEMA_NAME];
    let Some(txn) = host.txn.as_deref_mut().filter(|_| env.snapshot.is_none()) else { return Ok(()) };
    if !missing.into_iter().any(|state| error.is(state)) {
        return Ok(());
    }
    refresh_snapshot(txn, env).await?;
    if txn.has_skipped_catalog_change() { Err(TxnError::RestartStatement.into()) } else { Ok(()) }
}

/// The checks before a statement that uses tables. After a wait, the outermost statement restarts.
async fn check_before_statement(txn: &mut Transaction, env: &mut Env, compiled: &CompiledStatement) -> Result<()> {
    if env.facts.read_only {
        compiled.program.check_allowed_read_only()?;
    }
    if compiled.program.plan.write_command_name().is_some() {
        crate::catalog::ensure_catalog_current(txn, &env.facts.catalog)?;
    }
    let effects = env.effects.get_mut();
    if compiled.closed.is_some() {
        effects.nested.closed = compiled.closed;
        return Err(TxnError::RestartStatement.into());
    }
    txn.add_catalog_dependencies(&compiled.relied);
    if txn.has_skipped_catalog_change() {
        if matches!(compiled.program.plan.body, PlanBody::Ddl(_)) && !txn.is_changing_catalog() {
            return Err(TxnError::RestartStatement.into());
        }
        txn.check_definitions().await?;
    }
    if !txn.try_pass_gates(&compiled.gates) {
        if txn.pass_gates(&compiled.gates, LockWait::Wait).await? {
            effects.has_locked = true;
            return Err(TxnError::RestartStatement.into());
        }
        txn.check_names().await?;
    }
    for (sqlstate, message) in &compiled.program.plan.notices {
        env.notice(Notice { sqlstate: *sqlstate, ..Notice::new(message.clone()) });
    }
    Ok(())
}

async fn pull_rows(
    run: &mut PlanRun,
    txn: &mut Transaction,
    client: &Client,
    most: usize,
    done: &mut StatementResult,
) -> Result<()> {
    let plan = &run.program().plan;
    let (is_query, keeps) = (matches!(plan.body, PlanBody::Query(_)), if plan.columns.is_some() { most } else { 0 });
    run.env_mut().row_by_row = is_query && (1..usize::MAX).contains(&keeps);
    while let RunOutcome::Rows(mut rows) = run.next(txn, client).await? {
        rows.truncate(keeps - done.rows.len());
        done.memory.charge_rows(&rows)?;
        done.rows.append(&mut rows);
        if !is_query || keeps > 0 && done.rows.len() == keeps {
            break;
        }
    }
    done.count = if is_query && keeps > 0 { done.rows.len() as u64 } else { run.row_count() };
    Ok(())
}

/// EXPLAIN and LOCK TABLE.
async fn run_explain_or_lock(
    run: &mut PlanRun,
    txn: &mut Transaction,
    client: &Client,
    most: usize,
    done: &mut StatementResult,
) -> Result<()> {
    let (plan, catalog) = (run.program().plan.clone(), run.env().facts.catalog.clone());
    match &plan.body {
        PlanBody::Explain { options, plan } => {
            let lines = explain::explain(plan, *options);
            done.count = lines.len() as u64;
            done.rows = super::explain::rows_of(lines, *options, most);
        }
        PlanBody::LockTables { mode, tables, no_wait } => {
            let locked = lock_tables((&mut *txn, client), &catalog, tables, *mode, *no_wait).await?;
            locked.unguarded.into_iter().for_each(|rows| txn.require_valid_at_commit(rows, &None));
            let effects = run.env_mut().effects.get_mut();
            effects.has_locked |= locked.may_have_waited;
            effects.nested.is_behind |= locked.may_have_waited;
        }
        _ => {}
    }
    Ok(())
}

async fn run_ddl_statement(
    run: &mut PlanRun,
    txn: &mut Transaction,
    client: &Client,
    ddl: &Ddl,
    text: &str,
    done: &mut StatementResult,
) -> Result<()> {
    let mut change = run_ddl(&mut DdlContext { context: run.context(txn, client), in_block: true }, ddl).await?;
    if change.changes_access {
        let facts = &run.env().facts;
        facts.state.audit.note_change(txn.mark(), &facts.actor.name, run.program().plan.tag, text)?;
    }
    let env = run.env_mut();
    env.effects.get_mut().nested.changes_rights |= matches!(ddl, Ddl::Access(_) | Ddl::SetOwner { .. });
    crate::ddl::adopt_new_catalog(env, &mut change);
    done.count = change.rows.unwrap_or(0);
    let cluster = env.facts.cluster.clone();
    for boundary in change.splits {
        cluster.set_boundary(boundary).await?;
    }
    Ok(())
}

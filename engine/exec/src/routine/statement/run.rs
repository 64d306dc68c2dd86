//! Runs a statement inside another, after the checks that a session would make before it.

use super::{BodyStatement, BodyStatementKind, CompiledStatement, StatementResult, top_level_only_error};
use crate::audit::{AuditEvent, AuditLine};
use crate::catalog::store::descriptor_key;
use crate::catalog::{dependency_ids, lock_tables};
use crate::cursor_tables::enter_cursor_tables;
use crate::ddl::{DdlContext, run_ddl};
use crate::eval::step_retry::StepRetry;
use crate::eval::{CallTransaction, Env, nesting};
use crate::locked_rows::LockedRows;
use crate::notice::Notice;
use crate::program::CalledRoutines;
use crate::routine::portal::UnfetchedRows;
use crate::run::{PlanRun, RunOutcome};
use crate::settings::{Settings, StatementLogLevel};
use crate::state::deferred::DeferredWork;
use crate::state::lists::CursorQuery;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{Ddl, Plan, PlanBody, explain};
use quorate_txn::{Client, Error as TxnError, Isolation, LockWait, Transaction};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};

/// Runs a statement inside `env`, and keeps `most` rows. A query stops once it has them, unless `most` is 0.
pub(in crate::routine) async fn run(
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
            let lines = box_in_place(|| crate::routine::explain::analyze(&mut run, txn, host.client, options)).await;
            lines.map(|lines| {
                done.count = lines.len() as u64;
                done.rows = crate::routine::explain::rows_of(lines, options, most);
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

/// Whether a table of a stable function's plan has been altered since its snapshot, which lacks the entries of new
/// indexes.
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

/// Before a statement of a volatile routine takes its snapshot: it must see what the former holder of a lock has
/// committed.
pub(in crate::routine) async fn refresh_snapshot(txn: &mut Transaction, env: &mut Env) -> Result<()> {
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
pub(in crate::routine) async fn restart_if_outdated(
    host: &mut CallTransaction<'_>,
    env: &mut Env,
    error: &Error,
) -> Result<()> {
    use SqlState as S;
    let missing =
        [S::UNDEFINED_TABLE, S::UNDEFINED_COLUMN, S::UNDEFINED_FUNCTION, S::UNDEFINED_OBJECT, S::INVALID_SCHEMA_NAME];
    let Some(txn) = host.txn.as_deref_mut() else { return Ok(()) };
    if env.snapshot.is_some() {
        return Ok(());
    }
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
    let is_query = matches!(plan.body, PlanBody::Query(_));
    let keeps = if plan.columns.is_some() { most } else { 0 };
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
    let plan = run.program().plan.clone();
    let catalog = run.env().facts.catalog.clone();
    match &plan.body {
        PlanBody::Explain { options, plan } => {
            let lines = explain::explain(plan, *options);
            done.count = lines.len() as u64;
            done.rows = crate::routine::explain::rows_of(lines, *options, most);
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

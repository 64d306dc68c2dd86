//! Dispatches the statements that the session runs itself, without a plan, including PREPARE and EXECUTE.

use super::execution::{ExecuteMode, Execution};
use super::prepared::describe_columns;
use crate::error::{Error, SqlState};
use crate::session::settings::show_columns;
use crate::session::transaction::commit_trace;
use crate::session::{ColumnDesc, CommandTag, Prepared, Session};
use quorate_exec::notify::ListenChange;
use quorate_exec::{PlanRun, Program, RunOutcome};
use quorate_planner::binder::BindContext;
use quorate_planner::compile;
use quorate_planner::parser::{DiscardTarget, ExplainOptions, Statement, StatementKind};
use quorate_planner::plan::OutputColumn;
use quorate_types::{Type, Value};
use std::sync::Arc;

/// An `EXECUTE name (arguments)`.
#[derive(Clone, Copy)]
struct ExecuteCall<'a> {
    name: &'a str,
    /// The number of arguments.
    args: usize,
    statement: &'a Statement,
    sql: &'a Arc<str>,
}

impl Session {
    /// Runs a statement that has no plan.
    pub(in crate::session) async fn run_session_command(
        &mut self,
        statement: &Statement,
        sql: &Arc<str>,
        mode: ExecuteMode,
    ) -> Result<Execution, Error> {
        use StatementKind as K;
        let tag = match &statement.kind {
            K::Begin { modes, tag } => {
                self.commit_abandoned_statement().await?;
                self.begin(*modes)?;
                CommandTag::new(*tag)
            }
            K::Commit { chain } => self.commit(*chain).await?,
            K::Rollback { chain } => self.rollback(*chain).await?,
            K::PrepareTransaction(gid) => self.prepare_transaction(gid).await?,
            K::CommitPrepared(gid) => self.finish_prepared(gid, true).await?,
            K::RollbackPrepared(gid) => self.finish_prepared(gid, false).await?,
            K::Savepoint(name) => self.savepoint(name).await?,
            K::Release(name) => self.release(name).await?,
            K::RollbackTo(name) => self.rollback_to(name).await?,
            K::SetTransaction { modes, session } => self.set_transaction(*modes, *session, mode)?,
            K::SetConstraints { names, deferred } => self.set_constraints(names, *deferred, mode).await?,
            K::SetSnapshot(identifier) => self.import_snapshot(identifier).await?,
            K::Set { name, value, local } => self.set(name, value.as_deref(), *local, mode).await?,
            K::Reset(name) => self.reset(name.as_deref(), mode)?,
            K::Show(name) => return self.show(name.as_deref()),
            K::Maintenance(what) => {
                return self
                    .run_maintenance_statement(what, sql.get(statement.start..statement.end).unwrap_or_default())
                    .await;
            }
            K::Subscription(statement) => self.run_subscription_statement(statement, mode).await?,
            K::ShowCommitTrace => {
                let rows = self.show_commit_trace();
                return Ok(Execution::with_rows(CommandTag::new("SHOW"), Some(commit_trace::columns()), rows));
            }
            K::Prepare { name, types, statement } => self.prepare_named(name, types, statement, sql).await?,
            K::Execute { name, args, into: Some(into) } => {
                let call = ExecuteCall { name, args: args.len(), statement, sql };
                return Box::pin(self.execute_into(into, call, mode)).await;
            }
            K::Execute { name, args, into: None } => {
                return self.execute_named(ExecuteCall { name, args: args.len(), statement, sql }, mode).await;
            }
            K::ExplainExecute { options, name, args } => {
                return self
                    .explain_named(*options, ExecuteCall { name, args: args.len(), statement, sql }, mode)
                    .await;
            }
            K::Fetch { name, direction, skip } => return self.fetch_cursor(name, *direction, *skip).await,
            K::CloseCursor(name) => self.close_cursor(name.as_deref()).await?,
            K::Deallocate(name) => self.deallocate(name.as_deref())?,
            K::Discard(what) => self.discard(*what, mode).await?,
            K::Listen(channel) => Box::pin(self.listen(ListenChange::On(channel.as_str().into()), mode)).await?,
            K::Unlisten(channel) => {
                let change =
                    channel.as_deref().map_or(ListenChange::AllOff, |channel| ListenChange::Off(channel.into()));
                Box::pin(self.listen(change, mode)).await?
            }
            K::Nothing(tag) => CommandTag::new(*tag),
            _ => return Err(Error::internal("a planned statement was taken for one of the session")),
        };
        Ok(Execution::done(tag))
    }

    /// The columns that a statement without a plan returns.
    pub(super) fn session_command_columns(&self, kind: &StatementKind) -> Option<Arc<[ColumnDesc]>> {
        match kind {
            StatementKind::Show(name) => Some(show_columns(name.as_deref())),
            StatementKind::Maintenance(what) => crate::backup::statement::result_columns(what),
            StatementKind::ShowCommitTrace => Some(commit_trace::columns()),
            StatementKind::Fetch { name, skip: false, .. } => self.cursor_columns(name),
            StatementKind::ExplainExecute { options, .. } => Some(explain_columns(*options)),
            StatementKind::Execute { name, into: None, .. } => {
                self.kept_statement(name).and_then(|it| it.columns.clone())
            }
            _ => None,
        }
    }

    /// The declared types of [`Session::session_command_columns`].
    pub(super) fn session_command_types(&self, kind: &StatementKind) -> crate::session::DeclaredTypes {
        match kind {
            StatementKind::Fetch { name, skip: false, .. } => self.cursor_declared_types(name),
            StatementKind::Execute { name, into: None, .. } => self.kept_statement(name)?.declared.clone(),
            _ => None,
        }
    }

    async fn prepare_named(
        &mut self,
        name: &str,
        types: &[sqlparser::ast::DataType],
        statement: &Statement,
        sql: &Arc<str>,
    ) -> Result<CommandTag, Error> {
        self.refuse_duplicate_name(name)?;
        let mut declared = Vec::with_capacity(types.len());
        for ty in types {
            declared.push(Some(self.parameter_type(&ty.to_string()).await?));
        }
        let prepared = self.analyse(sql.clone(), statement.clone(), declared, false).await?;
        self.add_named_statement(name, prepared, true)?;
        Ok(CommandTag::new("PREPARE"))
    }

    /// The type of a parameter of PREPARE; modifiers do not count.
    async fn parameter_type(&mut self, written: &str) -> Result<Type, Error> {
        // A user's type may hide a named one.
        if let Some(ty) = Type::by_spelling(written).filter(|ty| !ty.has_named()) {
            return Ok(ty);
        }
        self.refresh_catalog().await?;
        let oid = Value::parse(written, &Type::Regtype, &self.type_context())?.as_i64();
        self.declared_type(oid.and_then(|oid| u32::try_from(oid).ok()).unwrap_or_default()).await
    }

    fn find_named_statement(&self, name: &str) -> Result<Arc<Prepared>, Error> {
        self.kept_statement(name).cloned().ok_or_else(|| {
            Error::new(SqlState::INVALID_SQL_STATEMENT_NAME, format!("prepared statement \"{name}\" does not exist"))
        })
    }

    async fn execute_named(&mut self, call: ExecuteCall<'_>, mode: ExecuteMode) -> Result<Execution, Error> {
        let prepared = self.find_named_statement(call.name)?;
        let params = self.checked_execute_arguments(&prepared, call).await?;
        self.execute_planned(&prepared, &params, mode).await
    }

    /// CREATE TABLE ... AS EXECUTE: runs CREATE TABLE ... AS with the text of the prepared query.
    async fn execute_into(
        &mut self,
        (head, tail): &(String, String),
        call: ExecuteCall<'_>,
        mode: ExecuteMode,
    ) -> Result<Execution, Error> {
        let prepared = self.find_named_statement(call.name)?;
        let Statement { kind, start, end, .. } = &prepared.statement;
        if !matches!(kind, StatementKind::Sql(tree) if matches!(**tree, sqlparser::ast::Statement::Query(_))) {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, "prepared statement is not a SELECT"));
        }
        let params = self.checked_execute_arguments(&prepared, call).await?;
        let sql = format!("{head} {} {tail}", prepared.sql.get(*start..*end).unwrap_or_default());
        let statement = self.parse(&sql).map_err(Error::without_span)?.pop().unwrap_or_else(Statement::empty);
        let given = self.parameter_types(&prepared).iter().cloned().map(Some).collect();
        let create = self.analyse(sql.into(), statement, given, false).await.map_err(Error::without_span)?;
        self.execute_planned(&create, &params, mode).await
    }

    /// EXPLAIN EXECUTE: shows the plan that EXECUTE would run.
    async fn explain_named(
        &mut self,
        options: ExplainOptions,
        call: ExecuteCall<'_>,
        mode: ExecuteMode,
    ) -> Result<Execution, Error> {
        let prepared = self.find_named_statement(call.name)?;
        let params = self.checked_execute_arguments(&prepared, call).await?;
        let (start, end) = (prepared.statement.start, prepared.statement.end);
        let kind = StatementKind::Explain { options, statement: Box::new(prepared.statement.clone()) };
        let room = prepared.statement.room;
        let statement = Statement {
            kind,
            start,
            end,
            as_of: None,
            delete_sets: Vec::new(),
            key_options: Vec::new(),
            rows: None,
            room,
            footprint: Default::default(),
        };
        if matches!(prepared.statement.kind, StatementKind::Sql(_)) && prepared.statement.as_of.is_none() {
            let explained = Arc::new(Prepared::for_explain(prepared.clone(), prepared.sql.clone(), statement));
            return self.execute_planned(&explained, &params, mode).await;
        }
        let given = self.parameter_types(&prepared).iter().cloned().map(Some).collect();
        let explained = self.analyse(prepared.sql.clone(), statement, given, false).await?;
        self.execute_planned(&explained, &params, mode).await
    }

    /// Evaluates the arguments of a prepared statement, and checks their number.
    async fn checked_execute_arguments(
        &mut self,
        prepared: &Prepared,
        call: ExecuteCall<'_>,
    ) -> Result<Vec<Value>, Error> {
        let ExecuteCall { name, args, statement: execute, sql } = call;
        if args != prepared.param_types.len() {
            return Err(Error::new(
                SqlState::SYNTAX_ERROR,
                format!("wrong number of parameters for prepared statement \"{name}\""),
            )
            .with_detail(format!("Expected {} parameters but got {args}.", prepared.param_types.len())));
        }
        let was_open = self.block.is_some();
        let params =
            if args == 0 { Ok(Vec::new()) } else { self.evaluate_execute_arguments(prepared, execute, sql).await };
        if !was_open {
            self.roll_back_if_open().await;
        }
        params
    }

    async fn evaluate_execute_arguments(
        &mut self,
        prepared: &Prepared,
        execute: &Statement,
        sql: &Arc<str>,
    ) -> Result<Vec<Value>, Error> {
        self.ensure_transaction_for_statement().await?;
        let view = self.block.as_ref().and_then(|block| block.view.clone()).unwrap_or_default();
        let actor = &self.identity.actor;
        let context =
            BindContext { catalog: &view, path: &self.path, sql, parameters: &[], literals: false, actor: Some(actor) };
        let plan =
            self.run_interruptible(|| compile::plan_arguments(execute, &self.parameter_types(prepared), context))?;
        self.check_required_privileges(&plan.needs)?;
        let mut run = PlanRun::new(Arc::new(Program::new(Arc::new(plan))?), self.env(Vec::new())?);
        let (cancel, runtime, mut left) = (self.cancel.clone(), self.gateway.runtime.clone(), self.time_left());
        match crate::session::cancel::run_with_cancel_and_timeout(
            &cancel,
            &runtime,
            &mut left,
            std::pin::pin!(self.pull_rows(&mut run)),
        )
        .await?
        {
            RunOutcome::Rows(mut rows) => Ok(rows.pop().unwrap_or_default()),
            RunOutcome::Done => Ok(Vec::new()),
        }
    }

    fn deallocate(&mut self, name: Option<&str>) -> Result<CommandTag, Error> {
        match name {
            Some(name) => {
                self.find_named_statement(name)?;
                self.prepared.remove(name);
                Ok(CommandTag::new("DEALLOCATE"))
            }
            None => {
                self.prepared.clear();
                Ok(CommandTag::new("DEALLOCATE ALL"))
            }
        }
    }

    async fn discard(&mut self, what: DiscardTarget, mode: ExecuteMode) -> Result<CommandTag, Error> {
        if matches!(what, DiscardTarget::All | DiscardTarget::Temp) {
            self.discard_temporary(mode).await?;
        }
        let tag = match what {
            DiscardTarget::All => {
                self.prepared.clear();
                self.state.channels.unlisten_all();
                self.cursors.clear();
                self.state.keeper.release_session_claims();
                self.release_unneeded_locks().await;
                let settings = Arc::make_mut(&mut self.settings);
                settings.reset("session_authorization", false)?;
                settings.reset("role", false)?;
                settings.reset_all(false)?;
                self.settings_changed();
                self.sequences = Arc::default();
                "DISCARD ALL"
            }
            DiscardTarget::Plans => {
                self.gateway.plans.clear();
                "DISCARD PLANS"
            }
            DiscardTarget::Sequences => {
                self.sequences = Arc::default();
                "DISCARD SEQUENCES"
            }
            DiscardTarget::Temp => "DISCARD TEMP",
        };
        Ok(CommandTag::new(tag))
    }
}

/// The column of EXPLAIN.
fn explain_columns(options: ExplainOptions) -> Arc<[ColumnDesc]> {
    let ty = if options.is_json() { Type::Json } else { Type::Text };
    describe_columns(&[OutputColumn { name: "QUERY PLAN".into(), ty, origin: None }])
}

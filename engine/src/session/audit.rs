//! Decides which of a session's logins, statements and errors go to the audit log ([`quorate_exec::audit`]).
//!
//! A statement is logged once before its first attempt, and again if it fails. An error is logged where the statement
//! is known: after its analysis, its execution, or its rows and COPY data. The listener reports every error that it
//! sends, which covers the others, such as those of a commit at Sync or of a replication command.

use super::{Prepared, Session};
use crate::error::{Error, SqlState};
use quorate_exec::audit::{AuditEvent, AuditLine};
use quorate_exec::settings::StatementLogLevel;
use quorate_net::runtime::Instant;
use quorate_planner::parser::maintenance::MaintenanceStatement;
use quorate_planner::parser::{CopySource, DdlStatement, Statement, StatementKind};
use quorate_types::Type;
use sqlparser::ast;
use std::net::IpAddr;
use std::sync::Arc;

/// The facts that only the session needs for its lines.
#[derive(Default)]
pub(super) struct AuditProgress {
    /// The time of the login, if the session has a client.
    logged_in: Option<Instant>,
    /// The SQLSTATE of the newest error, if that has been considered with its statement.
    seen_error: Option<SqlState>,
}

impl Prepared {
    /// The statement's own part of the text.
    pub(super) fn statement_text(&self) -> &str {
        self.sql.get(self.statement.start..self.statement.end).unwrap_or(&self.sql)
    }
}

impl Session {
    /// Notes the address of the session's client for the audit log.
    pub(crate) fn set_client_address(&self, address: IpAddr) {
        self.state.audit.set_address(address);
    }

    /// Logs that the client has logged in by `method`, under `log_connections`.
    pub(crate) fn audit_login(&mut self, method: &'static str) {
        self.audit.logged_in = Some(self.gateway.runtime.now());
        if self.settings.derived().logs_connections {
            let application = self.settings.get("application_name").filter(|name| !name.is_empty());
            let line = AuditLine { event: AuditEvent::Login, method: Some(method), application, ..Default::default() };
            self.state.audit.write(line);
        }
    }

    /// Logs the end of a session that had a client, under `log_disconnections`.
    pub(super) fn audit_logout(&self) {
        if self.settings.derived().logs_disconnections
            && let Some(logged_in) = self.audit.logged_in
        {
            let seconds = self.gateway.runtime.now().saturating_duration_since(logged_in).as_secs_f64();
            let detail = format!("session time: {seconds:.3} s");
            let line = AuditLine { event: AuditEvent::Logout, detail: Some(&detail), ..Default::default() };
            self.state.audit.write(line);
        }
    }

    /// Logs a statement that is about to run, if `log_statement` covers it.
    #[cold]
    pub(super) fn audit_statement(&self, prepared: &Prepared) {
        if log_level_of(&prepared.statement.kind) <= self.settings.derived().log_statement {
            let role = Some(&*self.identity.actor.name);
            let line = AuditLine { event: AuditEvent::Statement, role, ..Default::default() };
            self.state.audit.write_statement(line, prepared.statement_text());
        }
    }

    /// Considers the failure of a statement. One whose literals are outdated is run again.
    #[cold]
    pub(super) fn audit_statement_error(&mut self, prepared: &Prepared, error: &Error) {
        if !prepared.has_outdated_literals(error) {
            self.audit_error(log_level_of(&prepared.statement.kind), prepared.statement_text(), error);
        }
    }

    /// Whether an error has been considered with the statement that raised it.
    pub(super) fn has_audited_error(&self, error: &Error) -> bool {
        self.audit.seen_error.is_some_and(|state| error.is(state))
    }

    /// Forgets that error, so that the next one is considered even if it is of the same kind.
    pub(super) fn forget_audited_error(&mut self) {
        self.audit.seen_error = None;
    }

    /// Logs an error that the listener sends, unless it has been considered with its statement.
    pub(crate) fn audit_reported_error(&mut self, error: &Error) {
        if !self.has_audited_error(error) {
            self.audit_error(StatementLogLevel::All, "", error);
        }
        self.forget_audited_error();
    }

    /// Logs an error 42501, and any other of a statement whose `level` is covered by `log_statement`.
    #[cold]
    pub(super) fn audit_error(&mut self, level: StatementLogLevel, sql: &str, error: &Error) {
        self.audit.seen_error = error.sqlstate();
        let is_denied = error.is(SqlState::INSUFFICIENT_PRIVILEGE);
        if is_denied || level <= self.settings.derived().log_statement {
            let event = if is_denied { AuditEvent::Denied } else { AuditEvent::StatementFailed };
            let role = Some(&*self.identity.actor.name);
            self.state.audit.write_statement(AuditLine { event, role, error: Some(error), ..Default::default() }, sql);
        }
    }

    /// Like [`Session::analyse`], for a statement that the client has sent.
    pub(super) async fn analyse_audited(
        &mut self,
        sql: Arc<str>,
        statement: Statement,
        given: Vec<Option<Type>>,
    ) -> Result<Arc<Prepared>, Error> {
        let level = log_level_of(&statement.kind);
        let place = statement.start..statement.end;
        let analysed = self.analyse(sql.clone(), statement, given, false).await;
        analysed.inspect_err(|error| self.audit_error(level, sql.get(place).unwrap_or_default(), error))
    }

    /// Keeps a change of roles or rights that the open transaction has just made, until its outcome is known.
    pub(crate) fn audit_change(&self, command: &'static str, sql: &str) -> Result<(), Error> {
        let mark = self.write_mark().ok_or_else(|| Error::internal("no transaction is open"))?;
        self.state.audit.note_change(mark, &self.identity.actor.name, command, sql)
    }

    /// Logs the changes of a transaction whose commit has ended, unless its statement is about to be retried.
    pub(super) fn audit_commit_end(&self, error: Option<&Error>) {
        let is_alone = self.block.as_ref().is_some_and(|block| block.alone);
        if is_alone && error.is_some_and(Error::is_retryable) {
            self.state.audit.discard_changes(None);
        } else {
            self.state.audit.end_commit(error);
        }
    }

    /// Changes a cluster setting as a part of `command`, and logs that.
    pub(crate) async fn set_cluster_setting(
        &self,
        command: &'static str,
        name: &str,
        value: &str,
    ) -> Result<(), Error> {
        let change = self.gateway.cluster.set_cluster_setting(name, value);
        let describe = |_: Option<&()>| format!("{name} = {value}");
        self.state.audit.record_cluster_change(&self.identity.actor.name, command, change, describe).await
    }
}

/// The lowest value of `log_statement` that logs a statement. It is PostgreSQL's, except that a query with a
/// data-modifying WITH counts as `mod`.
fn log_level_of(kind: &StatementKind) -> StatementLogLevel {
    use StatementKind as K;
    use StatementLogLevel::{All, Ddl, Mod};
    match kind {
        K::Sql(statement) => match &**statement {
            ast::Statement::Query(query) => query_log_level(query),
            ast::Statement::Truncate { .. } => Mod,
            _ if kind.is_utility() => Ddl,
            _ => Mod,
        },
        K::Definition(_) if kind.is_call() => All,
        K::Definition(definition) => match **definition {
            DdlStatement::Reindex { .. } | DdlStatement::ReindexAll(_) | DdlStatement::Checkpoint => All,
            DdlStatement::Undo { .. } => Mod,
            _ => Ddl,
        },
        K::Copy(copy) => match &copy.source {
            CopySource::Query(query) => query_log_level(query),
            CopySource::Table { .. } if copy.to => All,
            CopySource::Table { .. } => Mod,
        },
        K::Explain { options, statement } if options.analyze => log_level_of(&statement.kind),
        K::Prepare { statement, .. } => log_level_of(&statement.kind),
        K::Maintenance(maintenance) => match **maintenance {
            MaintenanceStatement::CreateStore { .. }
            | MaintenanceStatement::DropStore { .. }
            | MaintenanceStatement::Restore(_) => Ddl,
            _ => All,
        },
        K::Subscription(_) | K::SplitAt { .. } | K::Execute { into: Some(_), .. } => Ddl,
        _ => All,
    }
}

/// The level of a query. Only the outermost WITH may modify data, and only the first SELECT may have INTO.
fn query_log_level(query: &ast::Query) -> StatementLogLevel {
    use ast::SetExpr as E;
    let modifies = |body: &E| matches!(body, E::Insert(_) | E::Update(_) | E::Delete(_) | E::Merge(_));
    let has_modifying_cte =
        |query: &ast::Query| query.with.iter().flat_map(|with| &with.cte_tables).any(|cte| modifies(&cte.query.body));
    let mut is_modifying = has_modifying_cte(query);
    let mut first = &*query.body;
    loop {
        first = match first {
            E::Query(inner) => {
                is_modifying |= has_modifying_cte(inner);
                &inner.body
            }
            E::SetOperation { left, .. } => left,
            E::Select(select) if select.into.is_some() => return StatementLogLevel::Ddl,
            _ if is_modifying || modifies(first) => return StatementLogLevel::Mod,
            _ => return StatementLogLevel::All,
        };
    }
}

//! The simple protocol: a text of statements, one after the other.

use super::execution::{ExecuteMode, Execution};
use super::prepared::needs_plan;
use crate::error::{Error, SqlState};
use crate::session::{CopyIn, Prepared, ResultSink, Session};
use futures::future::BoxFuture;
use quorate_planner::parser::{self, Script, Statement};
use quorate_types::io::reject_nul_chars;
use std::sync::Arc;

impl Session {
    /// Runs the statements of `sql` one after the other, outside of a block as one implicit transaction. `Some` if one
    /// is COPY FROM STDIN: its data come next, the statements after it follow from [`Session::copy_done`].
    pub fn simple<'s>(
        &'s mut self,
        sql: &'s str,
        sink: &'s mut dyn ResultSink,
    ) -> BoxFuture<'s, Result<Option<CopyIn>, Error>> {
        Box::pin(async move {
            // A loop of texts that never wait must let the runtime's other tasks run.
            tokio::task::coop::consume_budget().await;
            let result = self.run_query_string(sql, sink).await;
            self.end_query_string(result).await
        })
    }

    /// Any error, including one of the result sink, must end the implicit transaction here: no later step does.
    pub(in crate::session) async fn end_query_string<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        if result.is_err() {
            self.fail();
            self.sync().await?;
        }
        if self.has_unexecuted_query_text() {
            self.publish_transaction_state();
        }
        result
    }

    async fn run_query_string(&mut self, sql: &str, sink: &mut dyn ResultSink) -> Result<Option<CopyIn>, Error> {
        self.begin_statement();
        reject_nul_chars(sql)?;
        self.publish_query_text(sql);
        if let Some(known) = self.controls.get(sql) {
            let (sql, statements) = (known.sql.clone(), vec![known.statement.clone()]);
            return self.run_statements(sql, statements.into(), sink).await;
        }
        if let Some(fingerprint) = parser::fingerprint(sql)
            && self.block.as_ref().is_none_or(|block| !block.failed)
            && let Some((prepared, values)) = self.prepare_by_fingerprint(sql, &fingerprint).await
        {
            if let Some(token) = self.token_before(&prepared) {
                sink.token(&token).await?;
            }
            // A value that does not fit is planned as it was written, so that its error has a position.
            let started = self.execute_planned(&prepared, &values, ExecuteMode::Autocommit).await;
            match started {
                Ok(execution) => return self.send(execution, sink).await,
                Err(error) if prepared.has_outdated_literals(&error) => {
                    self.commit_abandoned_statement().await?;
                }
                Err(error) => return Err(error),
            }
        }
        let sql = &*self.truncate_names_with_notices(sql);
        let statements = match self.run_interruptible(|| Script::new(sql)) {
            Ok(statements) => statements,
            Err(error) => {
                self.handle_statement_failure(self.write_mark(), &error).await;
                return Err(error);
            }
        };
        if statements.remaining() == 0 {
            sink.empty().await?;
            return Ok(None);
        }
        if let [statement] = statements.parsed_statements()
            && matches!(statement.kind, parser::StatementKind::Explain { .. })
            && let Some((prepared, values)) = Box::pin(self.explain_by_fingerprint(sql, statement)).await
        {
            let started = self.execute_planned(&prepared, &values, ExecuteMode::Autocommit).await;
            match started {
                Ok(execution) => return self.send(execution, sink).await,
                Err(error) if prepared.has_outdated_literals(&error) => self.commit_abandoned_statement().await?,
                Err(error) => return Err(error),
            }
        }
        self.controls.insert_if_control_statement(sql, statements.parsed_statements());
        self.run_statements(sql.into(), statements, sink).await
    }

    /// Runs statements; several outside of a block share an implicit transaction, which ends with the last.
    pub(in crate::session) async fn run_statements(
        &mut self,
        sql: Arc<str>,
        mut statements: Script,
        sink: &mut dyn ResultSink,
    ) -> Result<Option<CopyIn>, Error> {
        let in_pipeline = self.block.as_ref().is_some_and(|block| !block.explicit);
        let mode = if statements.remaining() > 1 || in_pipeline { ExecuteMode::Text } else { ExecuteMode::Autocommit };
        while let Some(statement) = self.take_statement(&sql, &mut statements)? {
            if let Some(token) = self.commit_token_before_kind(&statement.kind) {
                sink.token(&token).await?;
            }
            let result = self.run_statement(&sql, statement, mode).await;
            let execution = match result {
                Ok(execution) => execution,
                Err(error) => {
                    self.send_notices(sink).await?;
                    return Err(error);
                }
            };
            if let Some(mut copy) = self.send(execution, sink).await? {
                if statements.remaining() > 0 || mode == ExecuteMode::Text {
                    copy.rest = Some((sql, Box::new(move || statements)));
                }
                return Ok(Some(copy));
            }
            if statements.remaining() > 0 {
                self.between_statements().await?;
            }
        }
        self.sync().await?;
        Ok(None)
    }

    fn take_statement(&self, sql: &str, script: &mut Script) -> Result<Option<Statement>, Error> {
        if script.remaining() > 0 && script.parsed_statements().is_empty() {
            self.run_interruptible(|| script.parse_more(sql))?;
        }
        Ok(script.pop_parsed())
    }

    /// Runs between two statements of a text, of which many may follow that never wait.
    async fn between_statements(&mut self) -> Result<(), Error> {
        tokio::task::coop::consume_budget().await;
        quorate_net::inline::return_home().await;
        if self.cancel.is_requested() {
            return Err(self.cancel.reason());
        }
        self.cancel.set_committed(false);
        self.renew_deadline();
        Ok(())
    }

    async fn run_statement(
        &mut self,
        sql: &Arc<str>,
        statement: Statement,
        mode: ExecuteMode,
    ) -> Result<Execution, Error> {
        if !needs_plan(&statement.kind) {
            let known = self.controls.get(sql).cloned();
            let prepared =
                known.unwrap_or_else(|| Arc::new(Prepared::for_session_command(sql.clone(), statement, None)));
            return self.execute_within_deadline(&prepared, &[], mode).await;
        }
        self.refuse_in_failed_transaction(&statement.kind)?;
        let mode = self.standalone_mode(&statement.kind, mode)?;
        let place = (statement.start, statement.end);
        // Boxed, since the future of every text would otherwise have room for it.
        let prepared = match Box::pin(self.analyse_audited(sql.clone(), statement, Vec::new())).await {
            Ok(prepared) if prepared.param_types.is_empty() => prepared,
            refused => {
                let other = refused.err().filter(|error| !error.is(SqlState::INDETERMINATE_DATATYPE));
                let error = other.unwrap_or_else(|| parser::unbound_parameter_error(sql, place));
                self.handle_statement_failure(self.write_mark(), &error).await;
                return Err(error);
            }
        };
        self.execute_planned(&prepared, &[], mode).await
    }

    /// Sends the results of a statement.
    async fn send(&mut self, mut execution: Execution, sink: &mut dyn ResultSink) -> Result<Option<CopyIn>, Error> {
        if let Some(copy) = execution.take_copy_in() {
            return Ok(Some(copy));
        }
        if let Some((format, columns)) = execution.copy_out() {
            if execution.copies_binary() {
                sink.copy_is_binary();
            }
            sink.copy_out(format, columns).await?;
            while let Some(data) = self.fetch_copy(&mut execution).await? {
                sink.copy_data(data).await?;
                self.sync_stream_deadline(&execution);
            }
        } else if let Some(columns) = execution.columns().cloned() {
            let context = self.type_context();
            sink.declare(execution.declared.as_ref());
            sink.columns(&columns, &context).await?;
            loop {
                self.compute_batch(&mut execution).await?;
                if let Some(rows) = execution.take_undecoded() {
                    sink.undecoded_rows(rows).await?;
                }
                let fetch = self.fetch_ready(&mut execution, 0)?;
                if !fetch.rows.is_empty() {
                    sink.rows(fetch.rows).await?;
                }
                if fetch.done {
                    break;
                }
                self.sync_stream_deadline(&execution);
            }
        }
        self.send_notices(sink).await?;
        if !execution.tag().verb.is_empty() {
            sink.complete(execution.tag()).await?;
        }
        Ok(None)
    }

    /// Sends the notices raised besides the results.
    pub(in crate::session) async fn send_notices(&mut self, sink: &mut dyn ResultSink) -> Result<(), Error> {
        for notice in self.notices() {
            sink.notice(&notice).await?;
        }
        Ok(())
    }
}

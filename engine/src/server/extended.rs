//! The extended protocol: Parse, Bind, Describe, Execute, Close.
//!
//! A statement whose Execute is directly followed by Sync commits by itself, and the session may run it again as long
//! as none of its rows was sent. Any other statement shares one implicit transaction with its neighbours until Sync.

use super::backend::EmptyMessage;
use super::connection::{ClientConnection, unknown_message_error};
use super::disconnect::ConnectionResult;
use super::encode::RowLayout;
use super::frontend::{self, BindMessage, DescribeTarget, ExecuteMessage, ParseMessage, WireFormat, WireFormats};
use super::input::Frame;
use super::portal::{ProtocolStatement, is_blank};
use super::simple::StatementEffects;
use crate::error::{Error, Result, SqlState};
use crate::session::{
    CommandTag, CursorProgress, ExecuteMode, Execution, Fetch, TransactionStatus, failed_transaction_error,
};
use futures::future::Either;
use quorate_planner::parser::FetchDirection;
use quorate_types::{Type, Value, oid};
use std::sync::Arc;

/// Rows that are taken from a session at once when the client wants all of them.
const BATCH_ROWS: usize = 1024;
/// The unnamed statement is charged if its text is longer. Its trees can take 500 times the text.
const MAX_UNCHARGED_TEXT_BYTES: usize = 1 << 10;
/// A connection keeps room for so many parameters between statements.
const MAX_RETAINED_PARAM_CAPACITY: usize = 64;

/// A statement that failed, and the text that the error's position refers to.
pub(super) struct StatementFailure {
    pub(super) error: Error,
    pub(super) sql: Option<Arc<str>>,
}

impl From<Error> for StatementFailure {
    fn from(error: Error) -> StatementFailure {
        StatementFailure { error, sql: None }
    }
}

pub(super) type ExtendedResult = std::result::Result<(), StatementFailure>;

impl ClientConnection {
    /// Handles one message of the extended protocol, apart from Sync and Flush.
    pub(super) async fn handle_extended_message(&mut self, frame: &Frame) -> ConnectionResult<ExtendedResult> {
        let body = &frame.body[..];
        match frame.kind {
            frontend::PARSE_TAG => Ok(self.parse(body).await),
            frontend::BIND_TAG => Ok(self.bind(body).await),
            frontend::DESCRIBE_TAG => self.describe(body),
            frontend::EXECUTE_TAG => match frontend::execute(body) {
                Ok(message) => self.execute(message).await,
                Err(error) => {
                    self.session.end_shared_statement();
                    Ok(Err(error.into()))
                }
            },
            frontend::CLOSE_TAG => Ok(self.close(body).await),
            other => Err(unknown_message_error(other)),
        }
    }

    async fn parse(&mut self, body: &[u8]) -> ExtendedResult {
        let ParseMessage { name, sql, types } = frontend::parse(body)?;
        self.session.begin_shared_statement();
        if name.is_empty() {
            // The unnamed statement is dropped even if the new one fails.
            self.names.remove_statement("");
        }
        let mut statement = if is_blank(sql) {
            ProtocolStatement::empty()
        } else {
            let mut declared = Vec::with_capacity(types.len());
            for oid in types {
                let is_open = matches!(oid, 0 | oid::UNKNOWN);
                declared.push(if is_open { None } else { Some(self.session.declared_type(oid).await?) });
            }
            let prepared = self.session.prepare_with_declared_types(sql, declared).await;
            ProtocolStatement::new(prepared.map_err(|error| StatementFailure { error, sql: Some(sql.into()) })?)
        };
        // The statement's own charge takes over from that of its message.
        self.message_charge = None;
        if !name.is_empty() || sql.len() > MAX_UNCHARGED_TEXT_BYTES {
            statement.charge(name, &self.session)?;
        }
        if let Some(prepared) = &statement.prepared
            && !name.is_empty()
        {
            self.session.keep_statement(name, prepared.clone())?;
        }
        self.names.add_statement(name, statement)?;
        self.send_empty_message(EmptyMessage::ParseComplete);
        Ok(())
    }

    /// Like `bind`, for the unnamed portal; `false` if it must wait or has failed. It has then changed nothing.
    pub(super) fn bind_now(&mut self, body: &[u8]) -> bool {
        let Ok(bind) = frontend::bind(body) else { return false };
        if !bind.portal.is_empty() || self.names.is_unnamed_running() || self.names.has_just_bound_named() {
            return false;
        }
        let Ok(statement) = self.begin_bound_statement(&bind) else { return false };
        if statement.prepared.as_ref().is_some_and(|prepared| self.session.needs_revalidation(prepared)) {
            return false;
        }
        let Ok(portal) = self.create_portal(&bind, statement) else { return false };
        self.names.add_portal("", portal);
        self.send_empty_message(EmptyMessage::BindComplete);
        true
    }

    /// Begins the statement that a Bind names.
    fn begin_bound_statement(&mut self, bind: &BindMessage<'_>) -> Result<Arc<ProtocolStatement>> {
        self.session.begin_shared_statement();
        let statement = self.names.statement(bind.statement, &self.session)?;
        let again = statement.prepared.as_ref().and_then(|prepared| self.session.redescribe_session_command(prepared));
        Ok(again.map_or(statement, |prepared| Arc::new(ProtocolStatement::new(prepared))))
    }

    async fn bind(&mut self, body: &[u8]) -> ExtendedResult {
        let bind = frontend::bind(body)?;
        let statement = self.begin_bound_statement(&bind)?;
        if let Some(prepared) = statement.prepared.as_ref().filter(|prepared| self.session.needs_revalidation(prepared))
        {
            self.session.revalidate(prepared).await?;
        }
        let mut portal = match self.create_portal(&bind, statement.clone()) {
            // The label of an enum may be newer than the catalog that this node has read.
            Err(_) if statement.prepared.as_ref().is_some_and(|it| it.parameters.iter().any(Type::has_named)) => {
                self.session.refresh_catalog().await?;
                self.create_portal(&bind, statement)?
            }
            other => other?,
        };
        if !bind.portal.is_empty() {
            portal.open_in_session(bind.portal, &mut self.session)?;
        } else if let Some(charge) = self.message_charge.take() {
            portal.memory.get_or_insert_default().message = Some(charge);
        }
        if let Some(old) = self.names.add_portal(bind.portal, portal) {
            self.close_portal(old.progress).await;
        }
        self.send_empty_message(EmptyMessage::BindComplete);
        Ok(())
    }

    /// Describe. If it fails, it has written nothing.
    pub(super) fn describe(&mut self, body: &[u8]) -> ConnectionResult<ExtendedResult> {
        let target = match frontend::parse_describe_target(body) {
            Ok(target) => target,
            Err(error) => return Ok(Err(error.into())),
        };
        let declared = match target {
            DescribeTarget::Portal(name) => Some(name),
            DescribeTarget::Statement(_) => None,
        };
        let found = match target {
            DescribeTarget::Statement(name) => {
                self.names.statement(name, &self.session).map(|s| (s, WireFormats::All(WireFormat::Text), true))
            }
            DescribeTarget::Portal(name) => {
                self.names.portal(name, &mut self.session).map(|p| (p.statement.clone(), p.formats.clone(), false))
            }
        };
        let (statement, formats, with_params) = match found {
            Ok(found) => found,
            // A cursor of DECLARE is a portal, too.
            Err(error) => match declared.and_then(|name| self.session.cursor_columns(name)) {
                Some(columns) => {
                    self.output.row_description(
                        &columns,
                        &declared.and_then(|name| self.session.cursor_declared_types(name)),
                        &WireFormats::All(WireFormat::Text),
                    );
                    return Ok(Ok(()));
                }
                None => return Ok(Err(error.into())),
            },
        };
        let prepared = statement.prepared.as_ref();
        if with_params {
            self.output.parameter_description(prepared.map_or(&[], |prepared| &prepared.parameters));
        }
        self.output.describe_rows(&statement, &formats);
        Ok(Ok(()))
    }

    async fn close(&mut self, body: &[u8]) -> ExtendedResult {
        match frontend::parse_describe_target(body)? {
            DescribeTarget::Statement(name) => {
                self.session.forget_statement(name);
                self.names.remove_statement(name);
            }
            DescribeTarget::Portal(name) => {
                if let Some(portal) = self.names.remove_portal(name) {
                    self.close_portal(portal.progress).await;
                }
                if !name.is_empty() {
                    self.close_cursor(name).await;
                }
            }
        }
        self.send_empty_message(EmptyMessage::CloseComplete);
        Ok(())
    }

    pub(super) async fn execute(&mut self, message: ExecuteMessage<'_>) -> ConnectionResult<ExtendedResult> {
        self.session.begin_shared_statement();
        let outcome = match self.take(&message) {
            Ok(run) if run.statement.prepared.is_none() => {
                self.send_empty_message(EmptyMessage::EmptyQueryResponse);
                Ok(())
            }
            Ok(mut run) => {
                let outcome = self.run_portal(&mut run, message.max_rows).await?;
                self.send_notices()?;
                outcome.map_err(|error| StatementFailure {
                    error,
                    sql: run.statement.prepared.as_ref().map(|it| it.sql.clone()),
                })
            }
            Err(error)
                if error.is(SqlState::INVALID_CURSOR_NAME) && self.session.cursor_columns(message.portal).is_some() =>
            {
                Box::pin(self.run_cursor(&message)).await?.map_err(StatementFailure::from)
            }
            Err(error) => Err(error.into()),
        };
        self.session.end_shared_statement();
        self.names.release_finished_parameters();
        Ok(outcome)
    }

    /// Takes a portal's work out of it; the unfinished rest is put back later.
    fn take<'a>(&mut self, message: &ExecuteMessage<'a>) -> Result<RunningPortal<'a>> {
        let name = message.portal;
        self.names.just_bound = None;
        let has_failed = self.session.transaction_status() == TransactionStatus::Failed;
        let portal = self.names.portal(name, &mut self.session)?;
        let returns_rows = portal.statement.prepared.as_ref().is_none_or(|prepared| prepared.columns.is_some());
        let over = match portal.progress {
            CursorProgress::Done(_) => !returns_rows,
            CursorProgress::Taken => portal.statement.prepared.is_some(),
            _ => false,
        };
        if has_failed && !matches!(portal.progress, CursorProgress::Bound(_)) {
            return Err(failed_transaction_error());
        }
        if over {
            let message = format!("portal \"{name}\" cannot be run");
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        Ok(RunningPortal {
            name,
            statement: portal.statement.clone(),
            formats: portal.formats.clone(),
            progress: std::mem::replace(portal.progress, CursorProgress::Taken),
        })
    }

    /// Execute of a cursor that DECLARE has made.
    async fn run_cursor(&mut self, message: &ExecuteMessage<'_>) -> ConnectionResult<Result<()>> {
        if self.session.transaction_status() == TransactionStatus::Failed {
            return Ok(Err(failed_transaction_error()));
        }
        let count = i64::try_from(message.max_rows).ok().filter(|count| *count > 0).unwrap_or(i64::MAX);
        let fetching = self.session.fetch_cursor(message.portal, FetchDirection::Rows(count), false);
        let mut execution = match self.input.run_cancelling_on_disconnect(&self.seat, fetching).await {
            Ok(execution) => execution,
            Err(error) => return Ok(Err(error)),
        };
        let statement = ProtocolStatement { rows_need_context: true, ..ProtocolStatement::empty() };
        let formats = WireFormats::All(WireFormat::Text);
        let rows = RowOutputFormat {
            name: message.portal,
            statement: &statement,
            formats: &formats,
            max_rows: 0,
            resumed: false,
        };
        Ok(self.send_rows(&mut execution, &rows).await?.map(|(sent, _)| match sent > 0 && sent == message.max_rows {
            true => self.send_empty_message(EmptyMessage::PortalSuspended),
            false => self.output.command_complete(&CommandTag::counted("SELECT", sent as u64)),
        }))
    }

    async fn run_portal(&mut self, run: &mut RunningPortal<'_>, max_rows: usize) -> ConnectionResult<Result<()>> {
        let before = self.session.transaction_status();
        let resumed = matches!(run.progress, CursorProgress::Running(_));
        let mut execution = match (std::mem::replace(&mut run.progress, CursorProgress::Taken), &run.statement.prepared)
        {
            (CursorProgress::Running(mut execution), prepared) => {
                prepared.iter().for_each(|query| self.session.measure_portal(query, &mut execution));
                *execution
            }
            (CursorProgress::Done(tag), _) => {
                self.finish(run.name, &tag, Some(0));
                return Ok(Ok(()));
            }
            (CursorProgress::Taken, _) | (CursorProgress::Bound(_), None) => return Ok(Ok(())),
            (CursorProgress::Bound(params), Some(prepared)) => {
                let mode = self.execute_mode();
                if let Some(token) = self.session.token_before(prepared) {
                    Box::pin(self.output.send_commit_token(&token)).await?;
                }
                let started = if self.needs_cursor(prepared, run.name, max_rows, mode) {
                    self.start_as_cursor(&run.statement, prepared, params, max_rows.min(BATCH_ROWS)).await
                } else {
                    let started = match self.session.start_statement(prepared, &params, mode) {
                        Either::Left(result) => result.into_inner(),
                        Either::Right(rest) => self.input.run_cancelling_on_disconnect(&self.seat, rest).await,
                    };
                    self.recycle_params(params);
                    started
                };
                match started {
                    Ok(execution) => execution,
                    Err(error) => return Ok(Err(error)),
                }
            }
        };
        let rows =
            RowOutputFormat { name: run.name, statement: &run.statement, formats: &run.formats, max_rows, resumed };
        let outcome = if execution.is_copy() {
            Box::pin(self.run_copy(execution)).await?
        } else {
            let sent = self.send_rows(&mut execution, &rows).await?;
            match sent {
                Ok((sent, done)) => Ok(self.finish_or_suspend_portal(execution, &rows, sent, done)?),
                Err(error) => Err(error),
            }
        };
        if before != TransactionStatus::Idle && self.session.transaction_status() == TransactionStatus::Idle {
            Box::pin(self.drop_portals_outside_of_transactions()).await?;
        }
        Ok(outcome)
    }

    fn recycle_params(&mut self, mut params: Vec<Value>) {
        if params.capacity() <= MAX_RETAINED_PARAM_CAPACITY {
            params.clear();
            self.spare_params = params;
        }
    }

    /// Whether the statement about to run is alone in its transaction.
    fn execute_mode(&mut self) -> ExecuteMode {
        if !self.pipelined && self.input.peek() == Some(frontend::SYNC_TAG) {
            return ExecuteMode::Autocommit;
        }
        self.pipelined = true;
        ExecuteMode::Pipelined
    }

    /// Takes or sends the data of a COPY.
    async fn run_copy(&mut self, mut execution: Execution) -> ConnectionResult<Result<()>> {
        if let Some(copy) = execution.take_copy_in() {
            return self.feed_copy_in(copy).await;
        }
        if let Some((_, columns)) = execution.copy_out() {
            self.output.copy_out(execution.copies_binary(), columns);
        }
        self.copy_out(execution).await
    }

    /// Ends or suspends a portal of which `sent` rows have just been sent.
    fn finish_or_suspend_portal(
        &mut self,
        execution: Execution,
        rows: &RowOutputFormat<'_>,
        sent: usize,
        done: bool,
    ) -> ConnectionResult<()> {
        // Reaching the row limit suspends the portal, even if no row is left.
        if !done || sent > 0 && sent == rows.max_rows {
            self.send_empty_message(EmptyMessage::PortalSuspended);
            self.restore_portal_progress(rows.name, CursorProgress::Running(Box::new(execution)));
            return Ok(());
        }
        self.send_notices()?;
        self.finish(rows.name, execution.tag(), rows.resumed.then_some(sent));
        Ok(())
    }

    /// Sends rows until the limit or the end; returns how many, and whether it was the end.
    async fn send_rows(
        &mut self,
        execution: &mut Execution,
        rows: &RowOutputFormat<'_>,
    ) -> ConnectionResult<Result<(usize, bool)>> {
        let Some(columns) = execution.columns().cloned() else { return Ok(Ok((0, true))) };
        let own = rows.statement.rows_need_context.then(|| self.session.type_context());
        self.plain.style = self.session.text_style();
        let mut sent = 0;
        loop {
            // Without a limit, the rows go out batch by batch, in the form in which they come.
            let takes_batch = rows.max_rows == 0 && !execution.is_cursor();
            if takes_batch
                && !execution.is_over()
                && let Err(error) = Box::pin(self.compute_batch(execution)).await
            {
                return Ok(Err(error));
            }
            if takes_batch && let Some(batch) = execution.take_undecoded() {
                let context = own.as_ref().unwrap_or(&self.plain);
                let layout = RowLayout { columns: &columns, declared: &None, formats: rows.formats, context };
                let written = match self.output.buffer_undecoded(&batch, 0, &layout) {
                    Ok(buffered) if self.output.is_full() => {
                        self.output.send_undecoded(&batch, buffered, &layout).await?
                    }
                    buffered => buffered.map(drop),
                };
                sent += batch.count();
                if written.is_err() || execution.is_over() {
                    return Ok(written.map(|()| (sent, true)));
                }
                continue;
            }
            let wanted = if rows.max_rows == 0 { BATCH_ROWS } else { (rows.max_rows - sent).min(BATCH_ROWS) };
            let fetched = match takes_batch || execution.is_over() {
                true => self.session.fetch_ready(execution, wanted),
                false => Box::pin(self.fetch(execution, wanted)).await,
            };
            let fetch = match fetched {
                Ok(fetch) => fetch,
                Err(error) => return Ok(Err(error)),
            };
            sent += fetch.rows.len();
            let context = own.as_ref().unwrap_or(&self.plain);
            let layout = RowLayout { columns: &columns, declared: &execution.declared, formats: rows.formats, context };
            let written = match self.output.buffer_rows(&fetch.rows, &layout) {
                Ok(buffered) if self.output.is_full() => {
                    self.output.send_batch(&fetch.rows, buffered, execution.has_charged_rows(), &layout).await?
                }
                buffered => buffered.map(drop),
            };
            if let Err(error) = written {
                return Ok(Err(error));
            }
            self.session.recycle_rows(fetch.rows);
            if fetch.done || sent == rows.max_rows && rows.max_rows > 0 {
                return Ok(Ok((sent, fetch.done)));
            }
        }
    }

    async fn compute_batch(&mut self, execution: &mut Execution) -> Result<()> {
        self.session.sync_stream_deadline(execution);
        self.input.run_cancelling_on_disconnect(&self.seat, self.session.compute_batch(execution)).await
    }

    async fn fetch(&mut self, execution: &mut Execution, max_rows: usize) -> Result<Fetch> {
        self.session.sync_stream_deadline(execution);
        self.input.run_cancelling_on_disconnect(&self.seat, self.session.fetch(execution, max_rows)).await
    }

    /// Ends a portal. `sent` is the count for the tag of a resumed portal: only the rows of this Execute.
    fn finish(&mut self, name: &str, tag: &CommandTag, sent: Option<usize>) {
        match sent {
            Some(sent) if tag.rows.is_some() => {
                self.output.command_complete(&CommandTag { rows: Some(sent as u64), ..tag.clone() });
            }
            _ => self.output.command_complete(tag),
        }
        self.restore_portal_progress(name, CursorProgress::Done(tag.clone()));
        let mut effects = StatementEffects::default();
        effects.record_statement(tag);
        if effects.forget_statements {
            self.names.sync_deallocations(&self.session);
        }
    }

    pub(super) fn restore_portal_progress(&mut self, name: &str, progress: CursorProgress) {
        if let Ok(portal) = self.names.portal(name, &mut self.session) {
            *portal.progress = progress;
        }
        if !name.is_empty() {
            self.session.note_portal_tables(name);
        }
    }

    async fn feed_copy_in(&mut self, copy: crate::session::CopyIn) -> ConnectionResult<Result<()>> {
        Ok(match self.copy_in(copy).await? {
            Ok((None, _)) => Ok(()),
            Ok((Some(next), _)) => {
                self.session.copy_abort(next).await;
                Err(Error::internal("a prepared COPY was followed by another"))
            }
            Err(error) => Err(error),
        })
    }

    async fn copy_out(&mut self, mut execution: Execution) -> ConnectionResult<Result<()>> {
        loop {
            match Box::pin(self.session.fetch_copy(&mut execution)).await {
                Ok(Some(rows)) => {
                    if let Err(error) = self.output.copy_rows(&rows).await? {
                        return Ok(Err(error));
                    }
                }
                Ok(None) => break,
                Err(error) => return Ok(Err(error)),
            }
            self.session.sync_stream_deadline(&execution);
        }
        self.send_empty_message(EmptyMessage::CopyDone);
        self.output.command_complete(execution.tag());
        Ok(Ok(()))
    }
}

/// A portal taken to be run.
struct RunningPortal<'a> {
    name: &'a str,
    statement: Arc<ProtocolStatement>,
    formats: WireFormats,
    progress: CursorProgress,
}

/// How rows are sent.
struct RowOutputFormat<'a> {
    name: &'a str,
    statement: &'a ProtocolStatement,
    formats: &'a WireFormats,
    max_rows: usize,
    resumed: bool,
}

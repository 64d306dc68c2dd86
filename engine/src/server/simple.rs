//! The simple protocol: a text with any number of statements.

use super::backend::{EmptyMessage, ErrorSeverity};
use super::connection::ClientConnection;
use super::disconnect::{ConnectionResult, Disconnect};
use super::encode::RowLayout;
use super::frontend::{self, WireFormat, WireFormats};
use super::output::MessageWriter;
use super::replication::is_command;
use crate::error::{Error, SqlState};
use crate::session::{ColumnDesc, CommandTag, CopyFormat, CopyRows, DeclaredTypes, Notice, ResultSink, Row};
use crate::sql::types::TypeContext;
use async_trait::async_trait;
use quorate_exec::UndecodedRows;
use quorate_net::runtime::box_in_place;
use std::sync::Arc;

const ALL_TEXT_FORMATS: WireFormats = WireFormats::All(WireFormat::Text);

impl ClientConnection {
    /// Runs a text and sends its results, up to ReadyForQuery.
    pub(super) async fn handle_simple_query(&mut self, body: &[u8]) -> ConnectionResult<()> {
        self.drop_unnamed_objects().await;
        let succeeded = match frontend::parse_query(body) {
            Ok(sql) if self.replicates && is_command(sql) => box_in_place(|| self.run_command(sql)).await?,
            Ok(sql) => self.run_query_string(sql).await?,
            Err(error) => self.fail_simple_query(&error, None)?,
        };
        self.finish_simple_query(succeeded).await
    }

    /// A text ends the unnamed statement and the unnamed portal.
    pub(super) async fn drop_unnamed_objects(&mut self) {
        self.names.remove_statement("");
        self.drop_unnamed_portal().await;
    }

    pub(super) async fn drop_unnamed_portal(&mut self) {
        if let Some(portal) = self.names.remove_portal("") {
            self.close_portal(portal.progress).await;
        }
    }

    /// The end of a text or of a function call: nothing implicit stays open.
    pub(super) async fn finish_simple_query(&mut self, succeeded: bool) -> ConnectionResult<()> {
        if self.pipelined || !succeeded {
            self.end_implicit_transaction().await?;
        }
        self.drop_portals_outside_of_transactions().await?;
        self.send_ready_for_query()
    }

    /// Runs a text. Returns whether all of it succeeded.
    async fn run_query_string(&mut self, sql: &str) -> ConnectionResult<bool> {
        let mut sink = MessageSink::new(&mut self.output, true);
        let mut outcome =
            self.input.run_cancelling_on_disconnect(&self.seat, self.session.simple(sql, &mut sink)).await;
        let mut effects = sink.into_effects()?;
        while let Ok(Some(copy)) = outcome {
            match Box::pin(self.copy_in(copy)).await? {
                Ok((next, more)) => {
                    outcome = Ok(next);
                    effects.merge(more);
                }
                Err(error) => outcome = Err(error),
            }
        }
        if effects.forget_statements {
            self.names.sync_deallocations(&self.session);
        }
        match outcome {
            Ok(_) => Ok(true),
            Err(error) => self.fail_simple_query(&error, Some(sql)),
        }
    }

    pub(super) fn fail_simple_query(&mut self, error: &Error, sql: Option<&str>) -> ConnectionResult<bool> {
        self.session.audit_reported_error(error);
        self.send_notices()?;
        self.output.error(ErrorSeverity::Error, error, sql)?;
        self.session.fail();
        Ok(false)
    }
}

/// Writes the results of statements as messages.
pub(super) struct MessageSink<'a> {
    output: &'a mut MessageWriter,
    /// Whether results begin with a RowDescription.
    describe: bool,
    columns: Option<Arc<[ColumnDesc]>>,
    declared: DeclaredTypes,
    context: TypeContext,
    copying: bool,
    copies_binary: bool,
    effects: StatementEffects,
    /// Why writing failed, while the session unwinds.
    ending: Option<Disconnect>,
}

/// The effects of finished statements on the connection.
#[derive(Debug, Default)]
pub(super) struct StatementEffects {
    /// Prepared statements are gone.
    pub(super) forget_statements: bool,
}

impl StatementEffects {
    /// Records the effects of a finished statement.
    pub(super) fn record_statement(&mut self, tag: &CommandTag) {
        self.forget_statements |= matches!(tag.verb.as_ref(), "DEALLOCATE" | "DEALLOCATE ALL" | "DISCARD ALL");
    }

    fn merge(&mut self, other: StatementEffects) {
        self.forget_statements |= other.forget_statements;
    }
}

impl<'a> MessageSink<'a> {
    pub(super) fn new(output: &'a mut MessageWriter, describe: bool) -> MessageSink<'a> {
        MessageSink {
            output,
            describe,
            columns: None,
            declared: None,
            context: TypeContext::default(),
            copying: false,
            copies_binary: false,
            effects: StatementEffects::default(),
            ending: None,
        }
    }

    /// Returns the effects, or the end of the connection if writing failed.
    pub(super) fn into_effects(self) -> ConnectionResult<StatementEffects> {
        self.ending.map_or(Ok(self.effects), Err)
    }

    /// Writes a full buffer. A text may hold millions of statements, whose answers must not pile up.
    #[crate::boxed]
    async fn flush(&mut self) -> Result<(), Error> {
        let flow = self.output.flush().await;
        self.check(flow)
    }

    /// Remembers why the connection ends, and stops the statement.
    fn check<T>(&mut self, flow: ConnectionResult<T>) -> Result<T, Error> {
        flow.map_err(|ending| {
            self.ending = Some(ending);
            Error::new(SqlState::CONNECTION_FAILURE, "connection to client lost")
        })
    }
}

#[async_trait]
impl ResultSink for MessageSink<'_> {
    fn declare(&mut self, types: Option<&Arc<[quorate_types::Type]>>) {
        self.declared = types.cloned();
    }

    async fn columns(&mut self, columns: &Arc<[ColumnDesc]>, context: &TypeContext) -> Result<(), Error> {
        if self.describe {
            self.output.row_description(columns, &self.declared, &ALL_TEXT_FORMATS);
        }
        self.columns = Some(columns.clone());
        self.context = context.clone();
        Ok(())
    }

    async fn rows(&mut self, rows: Vec<Row>) -> Result<(), Error> {
        let Some(columns) = self.columns.clone() else {
            return Err(Error::internal("rows came before their columns"));
        };
        let layout = RowLayout {
            columns: &columns,
            declared: &self.declared,
            formats: &ALL_TEXT_FORMATS,
            context: &self.context,
        };
        let buffered = self.output.buffer_rows(&rows, &layout)?;
        if self.output.is_full() {
            let flow = self.output.send_batch(&rows, buffered, false, &layout).await;
            self.check(flow)??;
        }
        Ok(())
    }

    async fn undecoded_rows(&mut self, rows: UndecodedRows) -> Result<(), Error> {
        let columns = self.columns.as_ref().ok_or_else(|| Error::internal("rows came before their columns"))?;
        let layout = RowLayout { columns, declared: &None, formats: &ALL_TEXT_FORMATS, context: &self.context };
        let buffered = self.output.buffer_undecoded(&rows, 0, &layout)?;
        if self.output.is_full() {
            let flow = self.output.send_undecoded(&rows, buffered, &layout).await;
            self.check(flow)??;
        }
        Ok(())
    }

    async fn complete(&mut self, tag: &CommandTag) -> Result<(), Error> {
        if std::mem::take(&mut self.copying) {
            self.output.empty_message(EmptyMessage::CopyDone);
        }
        self.columns = None;
        self.effects.record_statement(tag);
        self.output.command_complete(tag);
        if self.output.is_full() { self.flush().await } else { Ok(()) }
    }

    async fn empty(&mut self) -> Result<(), Error> {
        self.output.empty_message(EmptyMessage::EmptyQueryResponse);
        Ok(())
    }

    fn copy_is_binary(&mut self) {
        self.copies_binary = true;
    }

    async fn copy_out(&mut self, _format: CopyFormat, columns: usize) -> Result<(), Error> {
        self.copying = true;
        self.output.copy_out(std::mem::take(&mut self.copies_binary), columns);
        Ok(())
    }

    async fn copy_data(&mut self, rows: CopyRows) -> Result<(), Error> {
        let flow = self.output.copy_rows(&rows).await;
        self.check(flow)?
    }

    async fn notice(&mut self, notice: &Notice) -> Result<(), Error> {
        let flow = self.output.notice(notice);
        self.check(flow)?;
        if self.output.is_full() { self.flush().await } else { Ok(()) }
    }

    async fn token(&mut self, token: &str) -> Result<(), Error> {
        let flow = self.output.send_commit_token(token).await;
        self.check(flow)
    }
}

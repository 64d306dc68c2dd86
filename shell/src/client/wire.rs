//! A session behind a socket: the simple protocol of PostgreSQL, version 3.
//!
//! ```text
//!   connect ─► TLS, StartupMessage, authentication (quorate-pgclient) ─► ReadyForQuery
//!   run     ─► Query ─► { RowDescription DataRow* CommandComplete | ErrorResponse | CopyIn.. | CopyOut.. }* ReadyForQuery
//!   describe ─► Parse, Describe, Sync ─► RowDescription or NoData ─► ReadyForQuery
//! ```
//! `ReadyForQuery` says where the transaction stands, and each `RowDescription` the types, so that a statement costs
//! one round trip.
//!
//! Invariant: between two statements the server has answered ReadyForQuery, or the connection is closed.

use super::{Canceller, Column, ColumnType, Connection, ExpectedInput, Notice, PromptStatus, ResultReceiver, SqlError};
use async_trait::async_trait;
use bytes::BytesMut;
use postgres_protocol::message::frontend;
use quorate_pgclient::{Client, FieldDescription, Frame};
use std::io;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

/// The data that a second connection needs to cancel a statement.
#[derive(Clone, Debug)]
pub struct CancelKey {
    place: String,
    process_id: i32,
    secret: i32,
}

impl CancelKey {
    /// Asks the server to cancel; there is no answer.
    pub async fn cancel(&self) {
        let mut request = BytesMut::new();
        frontend::cancel_request(self.process_id, self.secret, &mut request);
        let sent = async {
            let mut socket = TcpStream::connect(&self.place).await?;
            socket.write_all(&request).await?;
            socket.shutdown().await
        };
        if let Err(error) = sent.await {
            tracing::warn!(%error, "the statement could not be cancelled");
        }
    }
}

/// One session.
#[derive(Debug)]
pub struct WireConnection {
    client: Client,
    status: PromptStatus,
    closed: bool,
    /// The directory whose holder is the server, if the session visits one.
    pub(super) visit: Option<super::VisitConnector>,
    user: String,
    database: String,
    /// The statement under way, for positions of errors.
    sql: String,
    /// The token of a COMMIT that the statement under way has begun.
    token: Option<String>,
    /// The last RowDescription.
    fields: Vec<FieldDescription>,
}

impl WireConnection {
    pub(super) fn new(client: Client, user: &str, database: &str) -> WireConnection {
        WireConnection {
            client,
            status: PromptStatus::Idle,
            closed: false,
            visit: None,
            user: user.to_owned(),
            database: database.to_owned(),
            sql: String::new(),
            token: None,
            fields: Vec::new(),
        }
    }

    /// Flushes the outgoing messages and passes the replies to `out`, up to ReadyForQuery or a COPY that wants data.
    async fn flush_and_read_replies(&mut self, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        self.token = None;
        let done = self.try_flush_and_read_replies(out).await;
        let Err(error) = done else { return done };
        self.closed |= error.kind == super::ErrorKind::Connection;
        let error = match &self.visit {
            Some(visit) if self.closed => visit.explain_loss(error),
            _ => error,
        };
        // Without a token, no COMMIT has begun. An error that the server sent for the COMMIT already tells the outcome.
        Err(match self.token.take().filter(|_| self.closed) {
            Some(token) => error.with_hint(format!("Find out how it ended: SELECT quorate.txn_status('{token}')")),
            None => error,
        })
    }

    async fn try_flush_and_read_replies(&mut self, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        self.client.channel().flush().await.map_err(connection_lost_error)?;
        let mut failed = None;
        loop {
            let frame = self.client.channel().receive().await.map_err(connection_lost_error)?;
            match frame.tag {
                b'Z' => {
                    self.on_ready_for_query(frame)?;
                    return failed.map_or(Ok(ExpectedInput::Done), Err);
                }
                b'G' => return Ok(ExpectedInput::CopyIn),
                b'E' => {
                    let error = SqlError::from_error_fields(
                        frame.body.read_error_fields().map_err(connection_lost_error)?,
                        &self.sql,
                    );
                    if error.kind == super::ErrorKind::Connection {
                        return Err(error);
                    }
                    failed = Some(error);
                }
                // Once the results cannot be shown, the rest is read and dropped, so that the session stays usable.
                _ if failed.is_some() => {}
                _ => failed = self.forward_result_message(frame, out).map_err(connection_lost_error)?.err(),
            }
        }
    }

    /// Hands one message of a result over.
    fn forward_result_message(
        &mut self,
        mut frame: Frame,
        out: &mut dyn ResultReceiver,
    ) -> io::Result<Result<(), SqlError>> {
        let taken = match frame.tag {
            b'T' => {
                self.fields = frame.body.read_row_description()?;
                out.columns(self.fields.iter().map(column).collect())
            }
            b'D' => out.row(frame.body.read_data_row()?),
            b'C' => out.complete(&frame.body.text()?),
            b'd' => out.copy_out(&frame.body.rest()),
            b'N' => out.notice(notice(frame.body.read_error_fields()?)),
            b'A' => out.notice(super::Notice::from_notification(
                frame.body.i32()?,
                &frame.body.text()?,
                &frame.body.text()?,
            )),
            b'S' => {
                let (name, value) = (frame.body.text()?, frame.body.text()?);
                self.token = Some(value).filter(|_| name == "txn_token").or(self.token.take());
                Ok(())
            }
            _ => Ok(()),
        };
        Ok(taken.map_err(|error| SqlError::output_error(&error)))
    }

    fn on_ready_for_query(&mut self, mut frame: Frame) -> Result<(), SqlError> {
        self.status = match frame.body.u8().map_err(connection_lost_error)? {
            b'T' => PromptStatus::Open,
            b'E' => PromptStatus::Failed,
            _ => PromptStatus::Idle,
        };
        Ok(())
    }
}

fn column(field: &FieldDescription) -> Column {
    Column::from_wire(&field.name, field.type_oid, field.typmod)
}

fn notice(fields: Vec<(u8, String)>) -> Notice {
    let error = SqlError::from_error_fields(fields, "");
    Notice { severity: error.severity, message: error.message, detail: error.detail, hint: error.hint }
}

fn connection_lost_error(error: io::Error) -> SqlError {
    SqlError::connection_error(format!("the connection to the server was lost: {error}"))
}

#[async_trait]
impl Connection for WireConnection {
    async fn run(&mut self, sql: &str, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        sql.clone_into(&mut self.sql);
        frontend::query(sql, &mut self.client.channel().outgoing)
            .map_err(|error| SqlError::usage_error(error.to_string()))?;
        self.flush_and_read_replies(out).await
    }

    async fn describe(&mut self, sql: &str) -> Result<Vec<ColumnType>, SqlError> {
        sql.clone_into(&mut self.sql);
        self.fields.clear();
        let outgoing = &mut self.client.channel().outgoing;
        frontend::parse("", sql, [], outgoing)
            .and_then(|()| frontend::describe(b'S', "", outgoing))
            .map_err(|error| SqlError::usage_error(error.to_string()))?;
        frontend::sync(outgoing);
        self.flush_and_read_replies(&mut super::RowCollector::default()).await.map(drop)?;
        let column_type =
            |field: FieldDescription| ColumnType { name: field.name, oid: field.type_oid, typmod: field.typmod };
        Ok(self.fields.drain(..).map(column_type).collect())
    }

    async fn copy_data(&mut self, data: &[u8]) -> Result<(), SqlError> {
        let message = frontend::CopyData::new(data).map_err(|error| SqlError::output_error(&error))?;
        message.write(&mut self.client.channel().outgoing);
        self.client.channel().flush().await.map_err(connection_lost_error)
    }

    async fn copy_done(&mut self, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        frontend::copy_done(&mut self.client.channel().outgoing);
        self.flush_and_read_replies(out).await
    }

    async fn copy_fail(&mut self, reason: &str) -> Result<(), SqlError> {
        frontend::copy_fail(reason, &mut self.client.channel().outgoing).map_err(connection_lost_error)?;
        match self.flush_and_read_replies(&mut super::RowCollector::default()).await {
            Ok(_) => Ok(()),
            Err(error) => Err(error),
        }
    }

    fn status(&self) -> PromptStatus {
        self.status
    }

    fn canceller(&self) -> Canceller {
        let (process_id, secret) = (self.client.process_id(), self.client.cancel_key());
        Canceller::Remote(CancelKey { place: self.client.server_address().to_owned(), process_id, secret })
    }

    fn process_id(&self) -> i32 {
        self.client.process_id()
    }

    fn is_closed(&self) -> bool {
        self.closed
    }

    fn database(&self) -> &str {
        &self.database
    }

    fn user(&self) -> &str {
        &self.user
    }

    async fn close(&mut self) {
        self.closed = true;
        self.client.close().await;
    }
}

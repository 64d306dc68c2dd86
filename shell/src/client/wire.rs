//! A session behind a socket: the simple protocol of PostgreSQL, version 3.
//!
//! ```text
//!   connect (remote.rs) ─► TLS (tls.rs) ─► StartupMessage ─► authentication (login.rs) ─► ReadyForQuery
//!   run     ─► Query ─► { RowDescription DataRow* CommandComplete | ErrorResponse | CopyIn.. | CopyOut.. }* ReadyForQuery
//! ```
//! `ReadyForQuery` says where the transaction stands, and each `RowDescription` the types, so that a statement costs
//! one round trip.
//!
//! Invariant: between two statements the server has answered ReadyForQuery, or the connection is closed.

use super::login::Login;
use super::wire_io::{Channel, Frame, Stream};
use super::{Canceller, Connection, Flow, Notice, Receive, SqlError, Status};
use async_trait::async_trait;
use bytes::BytesMut;
use postgres_protocol::message::frontend;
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
pub struct Wire {
    channel: Channel,
    key: CancelKey,
    status: Status,
    closed: bool,
    user: String,
    database: String,
    /// The statement under way, for positions of errors.
    sql: String,
    /// The token of a COMMIT that the statement under way has begun.
    token: Option<String>,
}

impl Wire {
    pub(super) fn new(stream: Stream, place: String, user: &str, database: &str) -> Wire {
        Wire {
            channel: Channel::new(stream),
            key: CancelKey { place, process_id: 0, secret: 0 },
            status: Status::Idle,
            closed: false,
            user: user.to_owned(),
            database: database.to_owned(),
            sql: String::new(),
            token: None,
        }
    }

    /// Asks for a session, and answers the server until it is ready.
    pub(super) async fn start(&mut self, more: &[(&str, String)], mut login: Login<'_>) -> Result<(), SqlError> {
        let own =
            [("user", &*self.user), ("database", &*self.database), ("client_encoding", "UTF8"), ("txn_token", "on")];
        let mut startup: Vec<(&str, &str)> = more.iter().map(|(name, value)| (*name, value.as_str())).collect();
        startup.extend(own);
        frontend::startup_message(startup, &mut self.channel.outgoing).map_err(lost)?;
        loop {
            self.channel.flush().await.map_err(lost)?;
            let mut frame = self.channel.receive().await.map_err(lost)?;
            match frame.tag {
                b'R' => login.answer(&mut frame, &mut self.channel.outgoing)?,
                b'K' => {
                    self.key.process_id = frame.body.i32().map_err(lost)?;
                    self.key.secret = frame.body.i32().map_err(lost)?;
                }
                b'E' => {
                    let mut error = SqlError::of_fields(frame.body.fields().map_err(lost)?, "");
                    error.kind = super::ErrorKind::Connection;
                    return Err(error);
                }
                b'Z' if login.is_accepted() => return self.ready(frame),
                b'Z' => return Err(SqlError::connection("the server has skipped authentication")),
                _ => {}
            }
        }
    }

    /// Flushes the outgoing messages and passes the replies to `out`, up to ReadyForQuery or a COPY that wants data.
    async fn exchange(&mut self, out: &mut dyn Receive) -> Result<Flow, SqlError> {
        self.token = None;
        let done = self.try_exchange(out).await;
        let Err(error) = done else { return done };
        self.closed |= error.kind == super::ErrorKind::Connection;
        // Without a token, no COMMIT has begun. An error that the server sent for the COMMIT already tells the outcome.
        Err(match self.token.take().filter(|_| self.closed) {
            Some(token) => error.with_hint(format!("Find out how it ended: SELECT quorate.txn_status('{token}')")),
            None => error,
        })
    }

    async fn try_exchange(&mut self, out: &mut dyn Receive) -> Result<Flow, SqlError> {
        self.channel.flush().await.map_err(lost)?;
        let mut failed = None;
        loop {
            let frame = self.channel.receive().await.map_err(lost)?;
            match frame.tag {
                b'Z' => {
                    self.ready(frame)?;
                    return failed.map_or(Ok(Flow::Done), Err);
                }
                b'G' => return Ok(Flow::CopyIn),
                b'E' => {
                    let error = SqlError::of_fields(frame.body.fields().map_err(lost)?, &self.sql);
                    if error.kind == super::ErrorKind::Connection {
                        return Err(error);
                    }
                    failed = Some(error);
                }
                // Once the results cannot be shown, the rest is read and dropped, so that the session stays usable.
                _ if failed.is_some() => {}
                _ => failed = self.pass(frame, out).map_err(lost)?.err(),
            }
        }
    }

    /// Hands one message of a result over.
    fn pass(&mut self, mut frame: Frame, out: &mut dyn Receive) -> io::Result<Result<(), SqlError>> {
        let taken = match frame.tag {
            b'T' => out.columns(frame.body.columns()?),
            b'D' => out.row(frame.body.row()?),
            b'C' => out.complete(&frame.body.text()?),
            b'd' => out.copy_out(&frame.body.rest()),
            b'N' => out.notice(notice(frame.body.fields()?)),
            b'A' => {
                out.notice(super::Notice::of_notification(frame.body.i32()?, &frame.body.text()?, &frame.body.text()?))
            }
            b'S' => {
                let (name, value) = (frame.body.text()?, frame.body.text()?);
                self.token = Some(value).filter(|_| name == "txn_token").or(self.token.take());
                Ok(())
            }
            _ => Ok(()),
        };
        Ok(taken.map_err(|error| SqlError::output(&error)))
    }

    fn ready(&mut self, mut frame: Frame) -> Result<(), SqlError> {
        self.status = match frame.body.u8().map_err(lost)? {
            b'T' => Status::Open,
            b'E' => Status::Failed,
            _ => Status::Idle,
        };
        Ok(())
    }
}

fn notice(fields: Vec<(u8, String)>) -> Notice {
    let error = SqlError::of_fields(fields, "");
    Notice { severity: error.severity, message: error.message, detail: error.detail, hint: error.hint }
}

pub(super) fn lost(error: io::Error) -> SqlError {
    SqlError::connection(format!("the connection to the server was lost: {error}"))
}

#[async_trait]
impl Connection for Wire {
    async fn run(&mut self, sql: &str, out: &mut dyn Receive) -> Result<Flow, SqlError> {
        sql.clone_into(&mut self.sql);
        frontend::query(sql, &mut self.channel.outgoing).map_err(|error| SqlError::usage(error.to_string()))?;
        self.exchange(out).await
    }

    async fn copy_data(&mut self, data: &[u8]) -> Result<(), SqlError> {
        let message = frontend::CopyData::new(data).map_err(|error| SqlError::output(&error))?;
        message.write(&mut self.channel.outgoing);
        self.channel.flush().await.map_err(lost)
    }

    async fn copy_done(&mut self, out: &mut dyn Receive) -> Result<Flow, SqlError> {
        frontend::copy_done(&mut self.channel.outgoing);
        self.exchange(out).await
    }

    async fn copy_fail(&mut self, reason: &str) -> Result<(), SqlError> {
        frontend::copy_fail(reason, &mut self.channel.outgoing).map_err(lost)?;
        match self.exchange(&mut super::Rows::default()).await {
            Ok(_) => Ok(()),
            Err(error) => Err(error),
        }
    }

    fn status(&self) -> Status {
        self.status
    }

    fn canceller(&self) -> Canceller {
        Canceller::Remote(self.key.clone())
    }

    fn process_id(&self) -> i32 {
        self.key.process_id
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
        frontend::terminate(&mut self.channel.outgoing);
        if let Err(error) = self.channel.flush().await {
            tracing::debug!(%error, "the server was gone before the end");
        }
    }
}

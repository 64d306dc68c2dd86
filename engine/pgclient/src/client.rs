//! One session: simple queries, and the copies that a query can begin.
//!
//! ```text
//!   query      Query ─► { DataRow* CommandComplete | ErrorResponse }* ReadyForQuery
//!   copy_out   Query ─► CopyOutResponse,  then receive* up to CopyDone .. ReadyForQuery
//!   copy_both  Query ─► CopyBothResponse, then receive* and send* up to a CopyDone of each side .. ReadyForQuery
//!   exchange   Query, or extended messages up to a Sync ─► any messages .. ReadyForQuery
//! ```
//! Invariant: a query is sent only after the ReadyForQuery of the one before, so no answer is taken for another's.

use crate::channel::{Frame, MessageChannel, Row};
use crate::error::{Error, ErrorKind};
use crate::login::Authentication;
use bytes::Bytes;
use postgres_protocol::message::frontend;

/// Maximum memory for the rows of a query, in bytes. More is read through COPY.
const MAX_RESULT_BYTES: usize = 256 << 20;

/// A session with a server. Dropping it closes the connection.
#[derive(Debug)]
pub struct Client {
    channel: MessageChannel,
    place: String,
    process_id: i32,
    secret: i32,
    server_version: u32,
    state: ClientState,
    /// The first error of the query under way, which is reported at its ReadyForQuery.
    failed: Option<Error>,
    pub(crate) has_shown_certificate: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClientState {
    Ready,
    /// An answer is incomplete. Between two calls, this means that the first was dropped or lost the connection.
    Busy,
    /// The server sends data. `sends`: the client may too.
    Copying {
        sends: bool,
    },
}

impl Client {
    /// Asks for a session, and answers the server until it is ready.
    pub(crate) async fn start(
        mut channel: MessageChannel,
        place: String,
        parameters: Vec<(&str, &str)>,
        mut login: Authentication<'_>,
    ) -> Result<Client, Error> {
        frontend::startup_message(parameters, &mut channel.outgoing).map_err(unsendable_message_error)?;
        let (mut process_id, mut secret, mut server_version) = (0, 0, 0);
        loop {
            channel.flush().await?;
            let mut frame = channel.receive().await?;
            match frame.tag {
                b'R' => login.answer(&mut frame, &mut channel.outgoing)?,
                b'K' => (process_id, secret) = (frame.body.i32()?, frame.body.i32()?),
                b'S' => {
                    let (name, value) = (frame.body.text()?, frame.body.text()?);
                    if name == "server_version" {
                        let major: String = value.chars().take_while(char::is_ascii_digit).collect();
                        server_version = major.parse().unwrap_or(0);
                    }
                }
                b'E' => return Err(Error::of_fields(frame.body.read_error_fields()?)),
                b'Z' if login.is_accepted() => break,
                b'Z' => return Err(Error::refused("the server has skipped authentication")),
                _ => {}
            }
        }
        Ok(Client {
            channel,
            place,
            process_id,
            secret,
            server_version,
            state: ClientState::Ready,
            failed: None,
            has_shown_certificate: false,
        })
    }

    /// Whether the server has asked for the client's certificate, and got it.
    pub fn has_shown_certificate(&self) -> bool {
        self.has_shown_certificate
    }

    /// Runs statements, and returns the rows of all of them as text.
    pub async fn query(&mut self, sql: &str) -> Result<Vec<Row>, Error> {
        self.ask(sql).await?;
        let (mut rows, mut size) = (Vec::new(), 0);
        while let Some(frame) = self.next().await? {
            match frame.tag {
                b'D' => {
                    size += frame.body.bytes_left().len();
                    let row = frame.body.read_data_row()?;
                    size += (1 + row.len()) * size_of::<Row>();
                    if size > MAX_RESULT_BYTES {
                        let message = format!("a result has more than {MAX_RESULT_BYTES} bytes");
                        return Err(Error::new(ErrorKind::TooLarge, message));
                    }
                    rows.push(row);
                }
                b'G' | b'H' | b'W' => return Err(Error::protocol("a query has begun a copy")),
                _ => {}
            }
        }
        Ok(rows)
    }

    /// Sends encoded messages that end with their only Query or Sync, and passes each message of the answer to `read`. If the future
    /// is dropped, the next exchange skips the rest of the answer.
    pub async fn exchange(
        &mut self,
        request: &[u8],
        read: &mut (dyn FnMut(Frame) -> std::io::Result<()> + Send),
    ) -> Result<(), Error> {
        while self.state == ClientState::Busy {
            self.channel.flush().await?;
            if let Err(error) = self.next().await
                && self.state == ClientState::Busy
            {
                return Err(error);
            }
        }
        if self.state != ClientState::Ready {
            return Err(out_of_sync_error());
        }
        self.state = ClientState::Busy;
        self.channel.outgoing.extend_from_slice(request);
        self.channel.flush().await?;
        while let Some(frame) = self.next().await? {
            if matches!(frame.tag, b'G' | b'W') {
                self.close().await;
                return Err(Error::protocol("a query has begun a copy"));
            }
            read(frame)?;
        }
        Ok(())
    }

    /// Begins a `COPY TO STDOUT`, whose data [`Client::receive`] returns.
    pub async fn copy_out(&mut self, sql: &str) -> Result<(), Error> {
        self.begin_copy(sql, b'H').await
    }

    /// Begins a copy in both directions, as `START_REPLICATION` does.
    pub async fn copy_both(&mut self, sql: &str) -> Result<(), Error> {
        self.begin_copy(sql, b'W').await
    }

    async fn begin_copy(&mut self, sql: &str, response: u8) -> Result<(), Error> {
        self.ask(sql).await?;
        while let Some(frame) = self.next().await? {
            match frame.tag {
                tag if tag == response => {
                    self.state = ClientState::Copying { sends: response == b'W' };
                    return Ok(());
                }
                b'G' | b'H' | b'W' => break,
                _ => {}
            }
        }
        Err(Error::protocol("a statement has not begun the expected copy"))
    }

    /// The content of the next CopyData; none once the copy has ended and the session takes queries again.
    ///
    /// Nothing is lost if the future is dropped.
    pub async fn receive(&mut self) -> Result<Option<Bytes>, Error> {
        loop {
            match self.state {
                ClientState::Ready => return Ok(None),
                ClientState::Busy => return Err(out_of_sync_error()),
                // The server waits for the CopyDone, if one is buffered. It may not read while it sends data, though,
                // so other messages are left to `send`.
                ClientState::Copying { sends: false } => self.channel.flush().await?,
                ClientState::Copying { sends: true } => {}
            }
            match self.next().await? {
                Some(Frame { tag: b'd', body }) => return Ok(Some(body.rest())),
                Some(Frame { tag: b'c', .. }) => self.stop_sending(),
                // A server that shuts down completes the command without ending the copy.
                Some(Frame { tag: b'C', .. }) => self.state = ClientState::Copying { sends: false },
                _ => {}
            }
        }
    }

    /// The content of the next CopyData, if it has arrived already.
    pub fn receive_buffered(&mut self) -> Option<Bytes> {
        matches!(self.state, ClientState::Copying { .. }).then(|| self.channel.take_buffered(b'd')).flatten()
    }

    /// Sends one CopyData. If the future is dropped, the next call sends the rest.
    pub async fn send(&mut self, data: &[u8]) -> Result<(), Error> {
        match self.state {
            ClientState::Copying { sends: true } => {}
            // The server is ending the copy, and `receive` tells why.
            ClientState::Copying { sends: false } => return Ok(()),
            ClientState::Ready | ClientState::Busy => return Err(out_of_sync_error()),
        }
        frontend::CopyData::new(data).map_err(unsendable_message_error)?.write(&mut self.channel.outgoing);
        Ok(self.channel.flush().await?)
    }

    /// Ends a copy in both directions, and drops the data that is still on its way.
    pub async fn end_copy(&mut self) -> Result<(), Error> {
        self.stop_sending();
        while self.receive().await?.is_some() {}
        Ok(())
    }

    fn stop_sending(&mut self) {
        if self.state == (ClientState::Copying { sends: true }) {
            frontend::copy_done(&mut self.channel.outgoing);
            self.state = ClientState::Copying { sends: false };
        }
    }

    /// Tells the server that the session ends.
    pub async fn close(&mut self) {
        self.state = ClientState::Busy;
        frontend::terminate(&mut self.channel.outgoing);
        if let Err(error) = self.channel.flush().await {
            tracing::debug!(%error, "the server was gone before the end");
        }
    }

    async fn ask(&mut self, sql: &str) -> Result<(), Error> {
        if self.state != ClientState::Ready {
            return Err(out_of_sync_error());
        }
        if sql.contains('\0') {
            return Err(Error::refused("a statement holds a zero byte"));
        }
        self.state = ClientState::Busy;
        frontend::query(sql, &mut self.channel.outgoing).map_err(unsendable_message_error)?;
        Ok(self.channel.flush().await?)
    }

    /// The next message of an answer; none at its end, which reports the answer's error.
    async fn next(&mut self) -> Result<Option<Frame>, Error> {
        loop {
            let frame = match self.channel.receive().await {
                Ok(frame) => frame,
                Err(error) => {
                    self.state = ClientState::Busy;
                    return Err(self.failed.take().unwrap_or_else(|| error.into()));
                }
            };
            match frame.tag {
                b'Z' => {
                    self.state = ClientState::Ready;
                    return self.failed.take().map_or(Ok(None), Err);
                }
                b'E' => {
                    let error = Error::of_fields(frame.body.read_error_fields()?);
                    if error.is_fatal() {
                        self.state = ClientState::Busy;
                        return Err(error);
                    }
                    if self.state != ClientState::Busy {
                        self.state = ClientState::Copying { sends: false };
                    }
                    self.failed.get_or_insert(error);
                }
                _ => return Ok(Some(frame)),
            }
        }
    }

    /// The messages themselves, for a caller that reads whole answers, each up to its ReadyForQuery.
    pub fn channel(&mut self) -> &mut MessageChannel {
        &mut self.channel
    }

    /// The server, as `host:port`.
    pub fn server_address(&self) -> &str {
        &self.place
    }

    /// The major version that the server names; 0 if it names none.
    pub fn server_version(&self) -> u32 {
        self.server_version
    }

    /// The number by which the server knows the session.
    pub fn process_id(&self) -> i32 {
        self.process_id
    }

    /// The number that a request to cancel must show.
    pub fn cancel_key(&self) -> i32 {
        self.secret
    }
}

fn out_of_sync_error() -> Error {
    Error::new(ErrorKind::Lost, "the connection to the server was given up in the middle of an answer")
}

fn unsendable_message_error(error: std::io::Error) -> Error {
    Error::refused(format!("a message cannot be sent: {error}"))
}

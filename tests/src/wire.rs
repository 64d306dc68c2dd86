//! A client of PostgreSQL's protocol that shows every message.
//!
//! `tokio_postgres` hides command tags and the state of the transaction, and loses its connection when a COPY is refused.

use bytes::{Bytes, BytesMut};
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
use postgres_protocol::message::backend::{ErrorFields, Message};
use postgres_protocol::message::frontend;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_postgres::Config;
use tokio_postgres::fallible_iterator::FallibleIterator;

/// Types from this OID on are made by users or extensions, and have other OIDs on each side.
pub const FIRST_USER_OID: u32 = 10_000;

/// Longest wait for a message. A COMMIT has no `statement_timeout`.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(120);

pub struct Socket {
    stream: TcpStream,
    input: BytesMut,
    output: BytesMut,
}

impl Socket {
    pub async fn open(place: (&str, u16), config: &Config) -> io::Result<Socket> {
        let stream = TcpStream::connect(place).await?;
        stream.set_nodelay(true)?;
        let mut socket = Socket { stream, input: BytesMut::new(), output: BytesMut::new() };
        let names = [("user", config.get_user()), ("database", config.get_dbname())];
        frontend::startup_message(names.map(|(key, name)| (key, name.unwrap_or("postgres"))), &mut socket.output)?;
        let mut scram = ScramSha256::new(config.get_password().unwrap_or_default(), ChannelBinding::unsupported());
        loop {
            match socket.next().await? {
                Message::AuthenticationSasl(_) => {
                    frontend::sasl_initial_response(SCRAM_SHA_256, scram.message(), &mut socket.output)?;
                }
                Message::AuthenticationSaslContinue(body) => {
                    scram.update(body.data())?;
                    frontend::sasl_response(scram.message(), &mut socket.output)?;
                }
                Message::AuthenticationSaslFinal(body) => scram.finish(body.data())?,
                Message::AuthenticationOk | Message::ParameterStatus(_) | Message::BackendKeyData(_) => {}
                Message::NoticeResponse(_) => {}
                Message::ReadyForQuery(_) => return Ok(socket),
                Message::ErrorResponse(body) => return Err(io::Error::other(field(body.fields(), b'M')?)),
                _ => return Err(io::Error::other("the server asks for another login than trust or SCRAM")),
            }
        }
    }

    /// Flushes the outgoing messages, and reads one message.
    pub async fn next(&mut self) -> io::Result<Message> {
        self.stream.write_all_buf(&mut self.output).await?;
        loop {
            if let Some(message) = Message::parse(&mut self.input)? {
                return Ok(message);
            }
            self.input.reserve(8 << 10);
            let Ok(read) = tokio::time::timeout(MESSAGE_TIMEOUT, self.stream.read_buf(&mut self.input)).await else {
                // A late reply must not be taken for that of the next statement.
                self.stream.shutdown().await?;
                return Err(io::ErrorKind::TimedOut.into());
            };
            if read? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }

    /// Queues a text of statements.
    pub fn send_query(&mut self, sql: &str) -> io::Result<()> {
        frontend::query(sql, &mut self.output)
    }

    /// Queues the messages that make a portal for a statement without parameters.
    pub fn send_bind(&mut self, portal: &str, sql: &str) -> io::Result<()> {
        frontend::parse("", sql, [], &mut self.output)?;
        let no_value = |(): (), _: &mut BytesMut| Ok(postgres_protocol::IsNull::Yes);
        frontend::bind(portal, "", [], [], no_value, [], &mut self.output)
            .map_err(|_| io::Error::other("the name of a portal cannot be sent"))
    }

    /// Queues the messages that ask for the columns of a portal, and for its next rows: all if `max_rows` is 0.
    pub fn send_execute(&mut self, portal: &str, max_rows: i32) -> io::Result<()> {
        frontend::describe(b'P', portal, &mut self.output)?;
        frontend::execute(portal, max_rows, &mut self.output)
    }

    /// Queues the end of a pipeline.
    pub fn send_sync(&mut self) {
        frontend::sync(&mut self.output);
    }

    /// Queues all data of a COPY FROM STDIN.
    pub fn send_copy_data(&mut self, data: &str) -> io::Result<()> {
        frontend::CopyData::new(Bytes::from(data.to_owned()))?.write(&mut self.output);
        frontend::copy_done(&mut self.output);
        Ok(())
    }
}

/// One field of an error or a notice; empty if it is missing.
pub fn field(mut fields: ErrorFields<'_>, tag: u8) -> io::Result<String> {
    let found = fields.find(|field| Ok(field.type_() == tag))?;
    Ok(found.map(|field| String::from_utf8_lossy(field.value_bytes()).into_owned()).unwrap_or_default())
}

//! A session on either server, and its replies.

use super::step::PortalStep;
use crate::differ::answer::{Answer, Column, Row};
use crate::wire::{FIRST_USER_OID, Socket, field};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use postgres_protocol::message::backend::{DataRowBody, Message};
use std::io;
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio_postgres::Config;
use tokio_postgres::config::Host;
use tokio_postgres::fallible_iterator::FallibleIterator;

/// The column that sequences fill. Their values have other gaps on each side, so only its NULLs are compared.
const SERIAL: &str = "serial_number";

/// The complete reply of a server to a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reply {
    pub answer: Answer,
    /// The command tag, and the state of the transaction afterwards.
    pub tag: String,
    /// The notices that the story's routines have raised, if the statement has succeeded.
    pub log: Vec<String>,
    /// Whether the error was raised inside a routine.
    pub is_nested: bool,
}

/// A statement that has been sent.
pub(super) type RunningStatement = Shared<BoxFuture<'static, Reply>>;

#[derive(Clone)]
pub(super) struct Connection {
    /// Held for one statement.
    socket: Arc<Mutex<Socket>>,
    /// Stands for `role_` in the names of roles, which all databases of a server share.
    roles: String,
    pub pid: String,
}

/// The host and port of an address.
pub(super) fn place(config: &Config) -> Result<(&str, u16), String> {
    let Some(Host::Tcp(host)) = config.get_hosts().first() else { return Err("an address names no host".to_owned()) };
    Ok((host, config.get_ports().first().copied().unwrap_or(5432)))
}

impl Connection {
    /// Connects; `prefix` begins the names of the story's roles on the server.
    pub async fn open(config: &Config, prefix: &str) -> Result<Connection, String> {
        let (host, port) = place(config)?;
        let socket = Socket::open((host, port), config).await;
        let socket = socket.map_err(|error| format!("connecting to {host}:{port}: {error}"))?;
        let (socket, roles) = (Arc::new(Mutex::new(socket)), format!("{prefix}role_"));
        let mut connection = Connection { socket, roles, pid: String::new() };
        connection.pid = connection.column("SELECT pg_backend_pid()").await?.concat();
        Ok(connection)
    }

    /// Sends a statement, which runs on while its reply is not awaited.
    pub fn start(&self, sql: &str) -> RunningStatement {
        let (connection, sql) = (self.clone(), sql.to_owned());
        let running = async move { connection.reply(&sql).await }.boxed().shared();
        tokio::spawn(running.clone());
        running
    }

    pub async fn ask(&self, sql: &str) -> Answer {
        self.reply(sql).await.answer
    }

    /// The rows of a statement that must succeed.
    pub async fn rows(&self, sql: &str) -> Result<Vec<Row>, String> {
        match self.ask(sql).await {
            Answer::Rows { rows, .. } => Ok(rows),
            Answer::Done(_) => Ok(Vec::new()),
            failed => Err(format!("{}: {failed}", sql.lines().next().unwrap_or_default())),
        }
    }

    /// The first column of a query that must succeed.
    pub async fn column(&self, sql: &str) -> Result<Vec<String>, String> {
        Ok(self.rows(sql).await?.into_iter().filter_map(|row| row.into_iter().next().flatten()).collect())
    }

    async fn reply(&self, sql: &str) -> Reply {
        let mut reply = Reply { answer: Answer::Done(0), tag: String::new(), log: Vec::new(), is_nested: false };
        if let Err(error) = query(&mut *self.socket.lock().await, &sql.replace("role_", &self.roles), &mut reply).await
        {
            reply.answer = Answer::Failed { state: "-".to_owned(), message: error.to_string() };
        }
        match &mut reply.answer {
            Answer::Failed { message, .. } => {
                *message = message.replace(&self.roles, "role_");
                // Drop the notices: each side may have processed different rows before the error.
                reply.log.clear();
            }
            plan if sql.starts_with("EXPLAIN") => *plan = Answer::Done(0),
            _ => {}
        }
        // Also drop the notices before an error that a block has caught.
        if let Some(caught) = reply.log.iter().rposition(|line| line == "undone") {
            reply.log.drain(..caught);
        }
        reply
    }
}

async fn query(socket: &mut Socket, text: &str, reply: &mut Reply) -> io::Result<()> {
    let (sql, data) = text.split_once('\n').filter(|_| text.starts_with("COPY")).unwrap_or((text, ""));
    match PortalStep::parse(sql) {
        None => socket.send_query(sql)?,
        Some(PortalStep { name, sql, max_rows }) => {
            sql.map_or(Ok(()), |sql| socket.send_bind(name, sql))?;
            max_rows.map_or(Ok(()), |max_rows| socket.send_execute(name, max_rows))?;
            socket.send_sync();
        }
    }
    loop {
        match (socket.next().await?, &mut reply.answer) {
            (Message::RowDescription(body), answer) => {
                let ty = |oid| if oid < FIRST_USER_OID { oid } else { 0 };
                let columns = body.fields().map(|it| Ok(Column { name: it.name().to_owned(), ty: ty(it.type_oid()) }));
                *answer = Answer::Rows { columns: columns.collect()?, rows: Vec::new() };
            }
            (Message::DataRow(body), Answer::Rows { columns, rows }) => rows.push(row(&body, columns)?),
            (Message::CopyOutResponse(_), answer) => *answer = Answer::lines([]),
            (Message::CopyData(body), Answer::Rows { rows, .. }) => {
                rows.extend(String::from_utf8_lossy(body.data()).lines().map(|line| vec![Some(line.to_owned())]));
            }
            (Message::CopyInResponse(_), _) => socket.send_copy_data(&format!("{data}\n"))?,
            (Message::CommandComplete(body), answer) => {
                body.tag()?.clone_into(&mut reply.tag);
                if let Answer::Done(count) = answer {
                    *count = reply.tag.rsplit(' ').next().and_then(|last| last.parse().ok()).unwrap_or(0);
                }
            }
            (Message::PortalSuspended, _) => "suspended".clone_into(&mut reply.tag),
            (Message::NoticeResponse(body), _) => {
                reply.log.extend(field(body.fields(), b'M')?.strip_prefix("log ").map(str::to_owned));
            }
            (Message::ErrorResponse(body), answer) => {
                let (mut message, context) = (field(body.fields(), b'M')?, field(body.fields(), b'W')?);
                let query = field(body.fields(), b'q')?;
                message.extend(query.lines().chain(context.lines()).map(|line| format!("; in {line}")));
                *answer = Answer::Failed { state: field(body.fields(), b'C')?, message };
                reply.is_nested = context.contains("function");
                reply.tag.clear();
            }
            (Message::ReadyForQuery(body), _) => {
                reply.tag = format!("{}, then state {}", reply.tag, char::from(body.status()));
                return Ok(());
            }
            _ => {}
        }
    }
}

fn row(body: &DataRowBody, columns: &[Column]) -> io::Result<Row> {
    let places: Vec<_> = body.ranges().collect()?;
    let text = |column: &Column, place: std::ops::Range<usize>| match column.name == SERIAL {
        true => "a number".to_owned(),
        false => String::from_utf8_lossy(&body.buffer()[place]).into_owned(),
    };
    Ok(columns.iter().zip(places).map(|(column, place)| place.map(|place| text(column, place))).collect())
}

//! The source of a subscription whose stream a test writes.
//!
//! The database `source` of the same node answers all requests before START_REPLICATION. The stream then comes from a script.

use super::raw::message;
use crate::session::{answer, connect, run_all};
use crate::support::wait_until;
use bytes::Bytes;
use quorate::server::serve_simulated;
use quorate::session::Gateway;
use quorate::{Database, Node};
use quorate_pgclient::replication::{Change, Column, Datum, Lsn, Message, Relation, ReplicaIdentity, WalSenderMessage};
use quorate_pgclient::{ByteStream, SocketDialer};
use std::io;
use std::sync::{Arc, Weak};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::watch;

const PIPE_BYTES: usize = 64 << 10;
/// A position above all that the database `source` reaches.
const FIRST_POSITION: Lsn = Lsn(1 << 60);
/// The table whose changes separate the calls of the applier.
const SEPARATOR_TABLE: &str = "CREATE TABLE separator (a text)";

/// A subscription of the table `t (a, b, c)` in the database `postgres`.
pub struct ScriptedSource {
    target: Database,
    /// All bytes of the stream so far. Each connection gets them from the beginning.
    script: watch::Sender<Vec<u8>>,
    table: u32,
    separator: Relation,
    last_commit: Lsn,
}

impl ScriptedSource {
    /// Subscribes to a table whose first `key` columns are its identity.
    pub async fn subscribe(node: &Node, key: usize) -> ScriptedSource {
        let (target, (script, stream)) = (node.db(), watch::channel(Vec::new()));
        node.dial_through(Arc::new(ScriptDialer { gateway: Arc::downgrade(&node.gateway()), stream }));
        target.batch("CREATE DATABASE source").await.unwrap();
        let mut session = connect(node.gateway(), "source").await.unwrap();
        let tables = "CREATE TABLE t (a text, b text, c text); CREATE PUBLICATION p FOR ALL TABLES";
        run_all(&mut session, &[SEPARATOR_TABLE, tables]).await;
        let mut describe = async |name: &str, columns: &[&str]| {
            let oid = answer(&mut session, &format!("SELECT '{name}'::regclass::oid")).await;
            let column = |(at, name): (usize, &&str)| Column {
                is_key: at < key,
                name: (*name).into(),
                type_id: 25,
                modifier: -1,
            };
            Relation {
                id: oid.lines().nth(1).unwrap().parse().unwrap(),
                schema: "public".into(),
                name: name.into(),
                identity: if key == 3 { ReplicaIdentity::Full } else { ReplicaIdentity::Default },
                columns: columns.iter().enumerate().map(column).collect(),
            }
        };
        let (table, separator) = (describe("t", &["a", "b", "c"]).await, describe("separator", &["a"]).await);
        session.end().await;

        target.batch(SEPARATOR_TABLE).await.unwrap();
        let connection = "host=localhost user=root dbname=source sslmode=disable";
        let create = format!("CREATE SUBSCRIPTION s CONNECTION '{connection}' PUBLICATION p WITH (copy_data = false)");
        target.batch(&create).await.unwrap();
        let source = ScriptedSource { target, script, table: table.id, separator, last_commit: FIRST_POSITION };
        source.send(Message::Relation(table));
        source
    }

    /// The position of the last transaction's commit.
    pub fn last_commit(&self) -> Lsn {
        self.last_commit
    }

    /// Sends changes of `t` as one transaction, of which the applier gets each part in a call of its own. Waits until it is
    /// applied, or for the code and the text of its error.
    pub async fn commit(&mut self, parts: Vec<Vec<Change>>) -> Result<(), (String, String)> {
        let (commit, end) = (Lsn(self.last_commit.0 + 2), Lsn(self.last_commit.0 + 3));
        self.last_commit = commit;
        self.send(Message::Begin { commit, time: 0, xid: 1 });
        for part in parts {
            // The first change behind a new description ends the call before it.
            self.send(Message::Relation(self.separator.clone()));
            let new = vec![Datum::Null];
            self.send(Message::Change(Change::Insert { relation: self.separator.id, new }));
            for mut change in part {
                match &mut change {
                    Change::Insert { relation, .. }
                    | Change::Update { relation, .. }
                    | Change::Delete { relation, .. } => *relation = self.table,
                    Change::Truncate { relations, .. } => relations.fill(self.table),
                }
                self.send(Message::Change(change));
            }
        }
        self.send(Message::Commit { commit, end, time: 0 });

        let sql =
            format!("SELECT sqlstate, error FROM quorate.subscriptions WHERE applied_lsn >= '{end}' OR error <> ''");
        let mut outcome: Option<(Option<String>, Option<String>)> = None;
        wait_until("a commit or an error", async || {
            outcome = self.target.query_opt(&sql, ()).await.unwrap();
            outcome.is_some()
        })
        .await;
        outcome.and_then(|(sqlstate, error)| sqlstate.zip(error)).map_or(Ok(()), Err)
    }

    /// Drops all that [`ScriptedSource::subscribe`] has made.
    pub async fn unsubscribe(self) {
        for sql in ["DROP SUBSCRIPTION s", "DROP TABLE separator", "DROP DATABASE source WITH (FORCE)"] {
            self.target.batch(sql).await.unwrap();
        }
    }

    fn send(&self, content: Message) {
        let mut data = Vec::new();
        WalSenderMessage::Data { start: Lsn(0), end: Lsn(0), time: 0, body: Bytes::new() }.encode(&mut data);
        content.encode(&mut data);
        self.script.send_modify(|script| script.extend(message(b'd', &data)));
    }
}

struct ScriptDialer {
    gateway: Weak<Gateway>,
    stream: watch::Receiver<Vec<u8>>,
}

#[async_trait::async_trait]
impl SocketDialer for ScriptDialer {
    async fn dial(&self, _host: &str, _port: u16) -> io::Result<Box<dyn ByteStream>> {
        let gateway = self.gateway.upgrade().ok_or(io::ErrorKind::ConnectionRefused)?;
        let [(dialled, subscriber), (source, served)] = [(); 2].map(|()| tokio::io::duplex(PIPE_BYTES));
        tokio::spawn(serve_simulated(gateway, Box::new(served)));
        tokio::spawn(serve(subscriber, source, self.stream.clone()));
        Ok(Box::new(dialled))
    }
}

/// Passes bytes both ways until the subscriber asks for the stream, and then plays the script.
async fn serve(
    mut subscriber: DuplexStream,
    mut source: DuplexStream,
    mut stream: watch::Receiver<Vec<u8>>,
) -> io::Result<()> {
    loop {
        let (mut request, mut reply) = (Vec::with_capacity(PIPE_BYTES), Vec::with_capacity(PIPE_BYTES));
        let count = tokio::select! {
            count = subscriber.read_buf(&mut request) => count?,
            count = source.read_buf(&mut reply) => count?,
        };
        if count == 0 {
            return Ok(());
        }
        if String::from_utf8_lossy(&request).contains("START_REPLICATION") {
            break;
        }
        source.write_all(&request).await?;
        subscriber.write_all(&reply).await?;
    }
    let (mut reports, mut output) = tokio::io::split(subscriber);
    tokio::spawn(async move { tokio::io::copy(&mut reports, &mut tokio::io::sink()).await });
    let copy_both_response = message(b'W', &[0; 3]);
    output.write_all(&copy_both_response).await?;
    let mut sent = 0;
    loop {
        let unsent = stream.borrow_and_update()[sent..].to_vec();
        output.write_all(&unsent).await?;
        sent += unsent.len();
        stream.changed().await.map_err(io::Error::other)?;
    }
}

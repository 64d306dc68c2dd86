//! Golden scripts (`tests/sql/`): statements with the answers of Quorate, which must also be those of PostgreSQL 15.
//!
//! ```text
//!   -- A comment says what the block is about.
//!   a:                        the session that sends this block and the next ones; its first use connects
//!   SELECT 1, 'x'             statements up to the line of dashes, sent as one text
//!   ----
//!   ?column? | ?column?       Quorate's answer, up to an empty line
//!   1 | x
//!   SELECT 1
//! ```
//! The data of a COPY follow the statement after a line `<<`. A block that ends in `\gset` keeps its first value as `:id`.
//!
//! A script with a line `-- Slow: reason` runs only with `--ignored`.
//!
//! Each script gets a new node and a new server of PostgreSQL. [`Reply::comparable`] says which parts of their answers must agree.
//! A comment above a block marks an intended difference:
//!
//! | Mark | Effect on PostgreSQL |
//! |---|---|
//! | `-- differs: reason` | the block runs, and must give the other answer that is recorded after `---- PostgreSQL` |
//! | `-- Quorate only: reason` | the block is not sent: it would wait, fail to parse, vary, or leave another state |
//! | `-- Quorate only from here on: reason` | neither this block nor a later one is sent |
//! | `-- then on PostgreSQL: SQL` | runs after the block and must succeed, to bring both servers to the same state again |

mod reply;
mod script;

pub use reply::Reply;

use crate::postgres::PostgresDirectory;
use crate::wire::Socket;
use quorate::node::{Node, NodeOptions};
use quorate::server::{Listener, ServerOptions};
use script::{Block, Script};
use std::collections::btree_map::{BTreeMap, Entry};
use std::path::Path;
use tokio_postgres::Config;

/// Settings that only tune how Quorate runs a statement, or switch on what PostgreSQL always does. PostgreSQL gets them with a prefix, as custom settings without effect.
const OWN_SETTINGS: [&str; 5] =
    ["column_batch_rows", "default_with_xmin", "operator_memory", "optimizer_rules_off", "scan_page_rows"];

/// Makes the defaults of PostgreSQL those of Quorate.
const POSTGRES_SETTINGS: [&str; 4] =
    ["default_transaction_isolation=serializable", "max_prepared_transactions=10", "timezone=UTC", "wal_level=logical"];

/// Runs a script on Quorate, and on PostgreSQL in a copy of `template` if that is given. With `update`, the answers are
/// written into the file instead of being checked against it.
///
/// # Errors
/// A report of all blocks with a wrong answer or a wrong mark, or the reason why a server could not be asked.
pub async fn check(path: &Path, template: Option<&PostgresDirectory>, update: bool) -> Result<(), String> {
    let mut script = Script::read(&std::fs::read_to_string(path).map_err(|error| error.to_string())?);
    let replies = on_quorate(&script).await?;
    let mut faults = Vec::new();
    for (block, reply) in script.blocks.iter_mut().zip(&replies) {
        let actual = reply.to_string();
        if update {
            block.expected = actual;
        } else if actual != block.expected {
            faults.push(format!("{}expected:\n{}actual:\n{actual}", block.heading(), block.expected));
        }
    }
    if let Some(template) = template {
        faults.extend(on_postgres(&mut script, &replies, template, update).await?);
    }
    if update {
        std::fs::write(path, script.to_string()).map_err(|error| error.to_string())?;
    }
    if faults.is_empty() { Ok(()) } else { Err(faults.join("\n")) }
}

async fn on_quorate(script: &Script) -> Result<Vec<Reply>, String> {
    let failed = |error: quorate::Error| error.to_string();
    let node = Node::start(NodeOptions::memory()).await.map_err(failed)?;
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default());
    let listener = listener.await.map_err(failed)?;
    let mut sessions = Sessions::on(listener.local_addr().port());
    if std::env::var_os("LARGE_VALUES").is_some()
        && let Some(first) = script.blocks.first()
    {
        let reply = sessions.run(first, crate::ALL_VALUES_LARGE).await?;
        if reply.has_failed() {
            return Err(reply.to_string());
        }
    }
    let mut replies = Vec::new();
    for block in &script.blocks {
        replies.push(sessions.run(block, &block.sql).await?);
    }
    drop(sessions);
    listener.shutdown(std::time::Duration::ZERO).await;
    node.shutdown().await.map_err(failed)?;
    Ok(replies)
}

/// Returns a report for each block where PostgreSQL does not answer as the script says. `ours` are Quorate's replies.
async fn on_postgres(
    script: &mut Script,
    ours: &[Reply],
    template: &PostgresDirectory,
    update: bool,
) -> Result<Vec<String>, String> {
    let postgres = template.copy()?.start(&POSTGRES_SETTINGS)?;
    let (mut sessions, mut faults) = (Sessions::on(postgres.port()), Vec::new());
    let is_shared = |block: &&mut Block| block.mark("Quorate only from here on").is_none();
    for (block, ours) in script.blocks.iter_mut().take_while(is_shared).zip(ours) {
        if block.mark("Quorate only").is_none() {
            let sql =
                OWN_SETTINGS.iter().fold(block.sql.clone(), |sql, name| sql.replace(name, &format!("quorate.{name}")));
            let theirs = sessions.run(block, &sql).await?;
            let (our_parts, their_parts) = (ours.comparable(&sql), theirs.comparable(&sql));
            let other = if their_parts == our_parts { "" } else { &their_parts };
            let fault = match (block.mark("differs").is_some(), other) {
                (true, "") => Some("agrees with PostgreSQL: remove its mark\n".to_owned()),
                (false, _) if !other.is_empty() => Some(format!("Quorate:\n{our_parts}PostgreSQL:\n{their_parts}")),
                _ if update || other == block.postgres => None,
                _ => Some(format!("expected of PostgreSQL:\n{}actual:\n{other}", block.postgres)),
            };
            match fault {
                Some(fault) => faults.push(block.heading() + &fault),
                None => other.clone_into(&mut block.postgres),
            }
        }
        if let Some(sql) = block.mark("then on PostgreSQL") {
            let reply = sessions.run(block, sql).await?;
            if reply.has_failed() {
                faults.push(format!("{}then on PostgreSQL:\n{reply}", block.heading()));
            }
        }
    }
    Ok(faults)
}

/// The sessions of a script on one server, by name.
struct Sessions {
    port: u16,
    open: BTreeMap<String, Socket>,
    /// The value that `:id` stands for.
    id: Option<String>,
}

impl Sessions {
    fn on(port: u16) -> Sessions {
        Sessions { port, open: BTreeMap::new(), id: None }
    }

    /// Sends `sql` in the session of `block`.
    async fn run(&mut self, block: &Block, sql: &str) -> Result<Reply, String> {
        let failed = |error| format!("{}{error}", block.heading());
        let socket = match self.open.entry(block.session.clone()) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(new) => {
                new.insert(Socket::open(("127.0.0.1", self.port), &Config::new()).await.map_err(failed)?)
            }
        };
        let sql = self.id.as_ref().map_or(sql.to_owned(), |id| sql.replace(" :id", &format!(" {id}")));
        let query = sql.trim_end().strip_suffix("\\gset");
        let mut reply = Reply::ask(socket, query.unwrap_or(&sql)).await.map_err(failed)?;
        if query.is_some() && !reply.has_failed() {
            self.id = reply.take_value();
        }
        Ok(reply)
    }
}

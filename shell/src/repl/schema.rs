//! Names of the catalog for completion. They are read when Tab asks for them, and kept until the line is entered.
//!
//! The prompt borrows the user's session, since only that sees its temporary tables and its uncommitted DDL.
//!
//! | the session is | the query runs |
//! |---|---|
//! | idle | in a block that is rolled back, so that SHOW COMMIT TRACE still shows the user's last transaction |
//! | in a transaction that has its snapshot | under a savepoint, so that an error does not fail the transaction |
//! | in any other transaction | in a second session, so that the user's first query still chooses the snapshot |

use super::keyboard::InterruptListener;
use super::lex::literal;
use super::qualify::qualify_with_pg_catalog;
use super::shell::Shell;
use super::split::first_words;
use crate::client::{Column, Connection, Connector, Notice, PromptStatus, ResultReceiver, Row, SqlError, fetch};
use crate::render::notice_text;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::time::timeout;

/// Time for which Tab waits for a query, which is then cancelled.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);

/// The statements before and after a query. The console knows these spellings, and leaves them out of its list.
const IN_BLOCK: (&str, &str) = ("START TRANSACTION READ ONLY, NOT DEFERRABLE", "ABORT WORK");
const UNDER_SAVEPOINT: (&str, &str) =
    ("SAVEPOINT quorate_completion", "ROLLBACK TO SAVEPOINT quorate_completion; RELEASE SAVEPOINT quorate_completion");

/// The state that the shell shares with completion.
#[derive(Default)]
pub struct Schema {
    /// Present while the prompt is shown. A query holds the inner lock, also after Tab has stopped waiting for it.
    lent: Option<(Handle, Arc<Mutex<LentSession>>)>,
    /// Whether the open transaction has run a statement that takes a snapshot.
    has_snapshot: bool,
    /// The names of the shell's variables.
    pub variables: Vec<String>,
}

impl Schema {
    /// The values that a query of the catalog returns; none if it fails or takes too long.
    pub fn names(&self, sql: &str) -> Vec<String> {
        let Some((runtime, lent)) = &self.lent else { return Vec::new() };
        let Ok(mut lent) = lent.clone().try_lock_owned() else { return Vec::new() };
        let (sql, has_snapshot) = (qualify_with_pg_catalog(sql), self.has_snapshot);
        let query = runtime.spawn(async move { lent.names(sql, has_snapshot).await });
        runtime.block_on(async { timeout(QUERY_TIMEOUT, query).await }).ok().and_then(Result::ok).unwrap_or_default()
    }
}

/// A text as a string of SQL, whatever `standard_conforming_strings` says.
pub(super) fn escaped_literal(text: &str) -> String {
    format!("E{}", literal(&text.replace('\\', "\\\\")))
}

struct LentSession {
    connection: Option<Box<dyn Connection>>,
    connector: Arc<dyn Connector>,
    /// The results by query.
    answers: BTreeMap<String, Vec<String>>,
    received: Received,
}

impl LentSession {
    async fn names(&mut self, sql: String, has_snapshot: bool) -> Vec<String> {
        if !self.answers.contains_key(&sql) {
            if let Err(error) = self.query(&sql, has_snapshot).await {
                tracing::debug!(error = error.message, "names for completion were not read");
            }
            self.answers.insert(sql.clone(), std::mem::take(&mut self.received.values));
        }
        self.answers[&sql].clone()
    }

    async fn query(&mut self, sql: &str, has_snapshot: bool) -> Result<(), SqlError> {
        let Some(own) = self.connection.as_deref_mut().filter(|own| !own.is_closed()) else { return Ok(()) };
        let search_path = match own.status() {
            PromptStatus::Idle | PromptStatus::Unknown => {
                return run_between(own, IN_BLOCK, sql, &mut self.received).await;
            }
            PromptStatus::Open if has_snapshot => {
                return run_between(own, UNDER_SAVEPOINT, sql, &mut self.received).await;
            }
            // SHOW takes no snapshot.
            PromptStatus::Open => fetch(own, "SHOW search_path").await?.into_iter().flatten().flatten().next(),
            PromptStatus::Failed => None,
        };
        let (database, mut received) = (own.database().to_owned(), Received::default());
        let in_second_session = async {
            let mut second = self.connector.connect(Some(&database)).await?;
            if let Some(path) = search_path {
                let set = format!("SELECT pg_catalog.set_config('search_path', {}, false)", escaped_literal(&path));
                fetch(second.as_mut(), &set).await?;
            }
            let done = second.run(sql, &mut received).await;
            second.close().await;
            done.map(drop)
        };
        timeout(QUERY_TIMEOUT, in_second_session).await.unwrap_or(Ok(()))?;
        self.received.values = received.values;
        Ok(())
    }
}

/// Runs a query between two statements. The second runs even if the query fails.
async fn run_between(
    connection: &mut dyn Connection,
    (before, after): (&str, &str),
    sql: &str,
    out: &mut Received,
) -> Result<(), SqlError> {
    connection.run(before, out).await.map(drop)?;
    let canceller = connection.canceller();
    let mut query = connection.run(sql, out);
    let done = match timeout(QUERY_TIMEOUT, &mut query).await {
        Ok(done) => done,
        Err(_) => tokio::join!(canceller.cancel(), &mut query).1,
    };
    drop(query);
    connection.run(after, out).await.and(done).map(drop)
}

/// The values of a result, and the notifications that came with it, which the user must not miss.
#[derive(Default)]
struct Received {
    values: Vec<String>,
    notifications: Vec<Notice>,
}

impl ResultReceiver for Received {
    fn columns(&mut self, _: Vec<Column>) -> io::Result<()> {
        Ok(())
    }

    fn row(&mut self, row: Row) -> io::Result<()> {
        self.values.extend(row.into_iter().flatten());
        Ok(())
    }

    fn complete(&mut self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn copy_out(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        self.notifications.extend(Some(notice).filter(|notice| notice.severity == "NOTIFY"));
        Ok(())
    }
}

impl Shell {
    /// Lets completion use the session, until [`Shell::take_session_back`].
    pub(super) fn lend_session(&mut self) {
        let (connection, connector) = (self.connection.take(), self.connector.clone());
        let lent = LentSession { connection, connector, answers: BTreeMap::new(), received: Received::default() };
        let mut schema = self.schema();
        schema.lent = Some((self.runtime.clone(), Arc::new(Mutex::new(lent))));
        schema.variables = self.variables.0.keys().cloned().collect();
    }

    /// Waits for a query of completion that still runs. After ^C the session is left to it.
    pub(super) fn take_session_back(&mut self) {
        let Some((_, lent)) = self.schema().lent.take() else { return };
        let waited = || InterruptListener::new(&self.runtime).ok()?.wait(lent.lock()).ok();
        let Some(mut lent) = lent.try_lock().ok().or_else(waited) else { return };
        self.connection = lent.connection.take();
        for notification in &lent.received.notifications {
            self.print_message(notice_text(notification, self.message_palette()).trim_end());
        }
    }

    /// Notes the effects of a statement that has succeeded.
    pub(super) fn note_change(&mut self, sql: &str) {
        self.targets.is_saved = false;
        let [verb, object] = first_words(sql);
        let mut schema = self.schema();
        match verb.as_str() {
            "ROLLBACK" if object == "TO" => {}
            "BEGIN" | "START" | "COMMIT" | "END" | "ROLLBACK" | "ABORT" => schema.has_snapshot = false,
            "SELECT" | "TABLE" | "WITH" | "INSERT" | "UPDATE" | "DELETE" | "MERGE" | "COPY" | "CREATE" | "ALTER"
            | "DROP" | "TRUNCATE" | "CALL" | "DO" => schema.has_snapshot = true,
            _ => {}
        }
    }
}

//! `quorate changes`: the feed of changes as JSON lines, and its named cursors.
//!
//! A transaction's lines are buffered until its end, so that a reconnect repeats no line. A cursor advances only past
//! lines that have been flushed.

use super::target::OpenedTarget;
use super::{CommandContext, runtime};
use crate::client::{
    Column, Connection, Connector, ErrorKind, LocalNode, Notice, ResultReceiver, Row, SqlError, TargetAddress, fetch,
};
use crate::exit::{ExitStatus, Failure};
use crate::repl::{literal, qualify_with_pg_catalog};
use clap::Args;
use std::io::{self, Write as _};
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

const EXAMPLES: &str = "\
Examples:
  quorate changes ./n1                           follow from now on
  quorate changes ./n1 --after 1042 --once       what has happened since, then leave
  quorate changes ./n1 --create-cursor search    remember a position in the cluster
  quorate changes ./n1 --cursor search           go on from there, and move it";

/// Buffer limit in bytes. A larger transaction's lines are written before its end is known.
const MAX_BUFFERED_BYTES: usize = 16 << 20;
/// How often a cursor is moved while changes flow, and while none do.
const CURSOR_ADVANCE_INTERVALS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(10));
/// How long a feed tries to reach the cluster again, and the pause between two tries.
const RECONNECT_TIMEOUT_AND_PAUSE: (Duration, Duration) = (Duration::from_secs(60), Duration::from_millis(500));
/// How long an interrupted feed tries to move its cursor.
const FINAL_CURSOR_ADVANCE_TIMEOUT: Duration = Duration::from_secs(3);

/// Follow the changes of a database.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct ChangesArgs {
    /// Directory, or URL or connection string of a server
    #[arg(env = "QUORATE_URL", hide_env_values = true)]
    target: String,
    /// Begin after this commit ID; now if left out
    #[arg(long, value_name = "ID", help_heading = "Reading")]
    after: Option<u64>,
    /// Begin at a named cursor, and advance it
    #[arg(long, value_name = "NAME", group = "action", conflicts_with = "after", help_heading = "Reading")]
    cursor: Option<String>,
    /// Only the changes of this table
    #[arg(long, value_name = "NAME", help_heading = "Reading")]
    table: Option<String>,
    /// Exit once the feed has caught up
    #[arg(long, help_heading = "Reading")]
    once: bool,
    /// Create a cursor: a named position in the feed, at --after or now
    #[arg(long, value_name = "NAME", group = "action", help_heading = "Cursors")]
    create_cursor: Option<String>,
    /// Move a cursor forward to --after
    #[arg(long, value_name = "NAME", group = "action", requires = "after", help_heading = "Cursors")]
    advance_cursor: Option<String>,
    /// Drop a cursor
    #[arg(long, value_name = "NAME", group = "action", help_heading = "Cursors")]
    drop_cursor: Option<String>,
    /// List the cursors
    #[arg(long, group = "action", help_heading = "Cursors")]
    list_cursors: bool,
}

/// Runs the command.
pub fn run(context: &CommandContext, args: ChangesArgs) -> Result<(), Failure> {
    let (runtime, address) = (runtime()?, TargetAddress::parse(Some(&args.target)));
    let is_alone = match &address {
        TargetAddress::Directory(path) if !path.exists() => {
            return Err(Failure::new(ExitStatus::Directory, format!("{} does not exist", path.display())));
        }
        TargetAddress::Directory(path) => LocalNode::find(path).is_none(),
        TargetAddress::Memory => true,
        TargetAddress::Url(_) => false,
    };
    let opened = OpenedTarget::open(&runtime, &address)?;
    // Nothing else can write to a directory that this process has opened.
    let args = ChangesArgs { once: args.once || is_alone, ..args };
    let done = runtime.block_on(run_changes_command(context, &args, opened.connector.as_ref()));
    done.map_err(Failure::from).and(opened.close(&runtime))
}

impl ChangesArgs {
    /// The statement that manages cursors, if one is asked for; it gives a JSON object for each.
    fn cursor_management_sql(&self) -> Option<String> {
        let after = self.after.map(|id| format!(", {id}")).unwrap_or_default();
        let call = |function: &str, name: &String| {
            let name = literal(name);
            format!("SELECT json_build_object('name', {name}, 'commit_id', quorate.{function}({name}{after}))::jsonb")
        };
        let list = "SELECT to_jsonb(holds) - 'kind' - 'node_id' - 'pid' - 'user_name' - 'database' \
                    FROM quorate.holds WHERE kind = 'cursor'";
        (self.create_cursor.as_ref().map(|name| call("create_cursor", name)))
            .or_else(|| self.advance_cursor.as_ref().map(|name| call("advance_cursor", name)))
            .or_else(|| self.drop_cursor.as_ref().map(|name| format!("SELECT quorate.drop_cursor({})", literal(name))))
            .or_else(|| self.list_cursors.then(|| list.to_owned()))
    }
}

async fn connect(connector: &dyn Connector) -> Result<Box<dyn Connection>, SqlError> {
    let mut connection = connector.connect(None).await?;
    fetch(connection.as_mut(), "SET timezone = 'UTC'").await?;
    Ok(connection)
}

/// The ID that a query gives, if it has a row.
async fn id(connection: &mut dyn Connection, sql: &str) -> Result<Option<u64>, SqlError> {
    Ok(fetch(connection, sql).await?.into_iter().flatten().flatten().find_map(|text| text.parse().ok()))
}

async fn run_changes_command(
    context: &CommandContext,
    args: &ChangesArgs,
    connector: &dyn Connector,
) -> Result<(), SqlError> {
    let mut connection = connect(connector).await?;
    if let Some(sql) = args.cursor_management_sql() {
        for line in fetch(connection.as_mut(), &qualify_with_pg_catalog(&sql))
            .await?
            .into_iter()
            .flatten()
            .flatten()
            .filter(|it| !it.is_empty())
        {
            writeln!(io::stdout(), "{line}").map_err(|error| SqlError::output_error(&error))?;
        }
        connection.close().await;
        return Ok(());
    }
    let position = start_position(connection.as_mut(), args).await?;
    if !args.once {
        context.print_progress(&format!("following the changes after transaction {position}; Ctrl-C ends it"));
    }
    let mut terminate =
        signal(SignalKind::terminate()).map_err(|error| SqlError::io_action_error("catch", "SIGTERM", &error))?;
    let lines = JsonLinesWriter { position, ..JsonLinesWriter::default() };
    let mut feed = ChangeFeed { args, lines, stored: position, advanced: Instant::now() };
    let done = tokio::select! {
        done = feed.follow(context, connector, connection) => done,
        Ok(()) = tokio::signal::ctrl_c() => Ok(()),
        _ = terminate.recv() => Ok(()),
    };
    if done.is_ok() && args.cursor.is_some() && feed.lines.position > feed.stored {
        let advance = async { feed.move_cursor_forward(connect(connector).await?.as_mut()).await };
        let late =
            || Err(SqlError::connection_error("the cursor could not be moved; the last changes will come again"));
        tokio::time::timeout(FINAL_CURSOR_ADVANCE_TIMEOUT, advance).await.unwrap_or_else(|_| late())?;
    }
    done
}

async fn start_position(connection: &mut dyn Connection, args: &ChangesArgs) -> Result<u64, SqlError> {
    match (&args.cursor, args.after) {
        (Some(name), _) => {
            let sql = format!("SELECT commit_id FROM quorate.holds WHERE kind = 'cursor' AND name = {}", literal(name));
            id(connection, &sql).await?.ok_or_else(|| {
                SqlError::usage_error(format!("cursor \"{name}\" does not exist"))
                    .with_hint("Make it with --create-cursor.")
            })
        }
        (None, Some(after)) => Ok(after),
        (None, None) => Ok(id(connection, "SELECT quorate.wait_for_changes(0, '0')").await?.unwrap_or(0)),
    }
}

struct ChangeFeed<'a> {
    args: &'a ChangesArgs,
    lines: JsonLinesWriter,
    /// The cursor's stored position, and when it was stored.
    stored: u64,
    advanced: Instant,
}

impl ChangeFeed<'_> {
    async fn follow(
        &mut self,
        context: &CommandContext,
        connector: &dyn Connector,
        connection: Box<dyn Connection>,
    ) -> Result<(), SqlError> {
        let (mut connection, mut failing) = (Ok(connection), None);
        loop {
            let stepped = match &mut connection {
                Ok(connection) => self.emit_next_interval(connection.as_mut()).await,
                Err(error) => Err(SqlError::clone(error)),
            };
            match stepped {
                Ok(()) if self.args.once => return Ok(()),
                Ok(()) => failing = None,
                Err(error) if !is_transient(&error) || self.lines.is_cut => return Err(error),
                Err(error) => {
                    let since = *failing.get_or_insert_with(|| {
                        context.print_progress(&format!("{}; trying again", error.message));
                        Instant::now()
                    });
                    if since.elapsed() > RECONNECT_TIMEOUT_AND_PAUSE.0 {
                        return Err(error);
                    }
                    (self.lines.open, self.lines.kept) = (None, Vec::new());
                    tokio::time::sleep(RECONNECT_TIMEOUT_AND_PAUSE.1).await;
                    connection = connect(connector).await;
                }
            }
        }
    }

    /// Waits for one interval and writes it.
    async fn emit_next_interval(&mut self, connection: &mut dyn Connection) -> Result<(), SqlError> {
        let (after, table) = (self.lines.position, self.args.table.as_deref().map_or("NULL".to_owned(), literal));
        let timeout = if self.args.once { "0" } else { "1s" };
        let upto = id(connection, &format!("SELECT quorate.wait_for_changes({after}, '{timeout}', {table})")).await?;
        if let Some(upto) = upto.filter(|upto| *upto > after) {
            let sql = format!(
                "SELECT commit_id, to_json(time), op, to_json(schema_name), to_json(table_name), key, old, new \
                 FROM quorate.changes({after}, {upto}, {table})"
            );
            let _ = connection.run(&qualify_with_pg_catalog(&sql), &mut self.lines).await?;
            self.lines.position = upto;
        }
        let pause =
            if self.lines.last_commit > self.stored { CURSOR_ADVANCE_INTERVALS.0 } else { CURSOR_ADVANCE_INTERVALS.1 };
        if self.advanced.elapsed() >= pause { self.move_cursor_forward(connection).await } else { Ok(()) }
    }

    async fn move_cursor_forward(&mut self, connection: &mut dyn Connection) -> Result<(), SqlError> {
        if let Some(name) = self.args.cursor.as_deref().filter(|_| self.lines.position > self.stored) {
            fetch(connection, &format!("SELECT quorate.advance_cursor({}, {})", literal(name), self.lines.position))
                .await?;
        }
        (self.stored, self.advanced) = (self.lines.position, Instant::now());
        Ok(())
    }
}

/// Whether another try, perhaps on another node, may succeed.
fn is_transient(error: &SqlError) -> bool {
    let state = error.sqlstate.as_deref().unwrap_or_default();
    matches!(state, "57P01" | "57P03" | "58C00" | "40001" | "40003")
        || error.kind == ErrorKind::Connection && !state.starts_with("28")
}

/// Writes the rows of `quorate.changes` as lines.
#[derive(Default)]
struct JsonLinesWriter {
    /// Every commit up to this ID has been written.
    position: u64,
    last_commit: u64,
    /// The ID of the transaction under way, and the beginning of each of its lines.
    open: Option<(u64, String)>,
    kept: Vec<u8>,
    /// Whether a part of the open transaction has been written already.
    is_cut: bool,
}

impl JsonLinesWriter {
    fn flush_buffered(&mut self) -> io::Result<()> {
        let mut out = io::stdout().lock();
        out.write_all(&std::mem::take(&mut self.kept)).and_then(|()| out.flush())
    }

    fn end_transaction(&mut self) -> io::Result<()> {
        let Some((id, head)) = self.open.take() else { return Ok(()) };
        writeln!(self.kept, "{head}, \"op\": \"commit\"}}")?;
        self.flush_buffered()?;
        (self.position, self.last_commit, self.is_cut) = (id, id, false);
        Ok(())
    }
}

impl ResultReceiver for JsonLinesWriter {
    fn columns(&mut self, _: Vec<Column>) -> io::Result<()> {
        Ok(())
    }

    fn row(&mut self, row: Row) -> io::Result<()> {
        let [id, time, op, schema, table, key, old, new] =
            std::array::from_fn(|place| row.get(place).and_then(Option::as_deref).unwrap_or("null"));
        let id: u64 = id.parse().map_err(io::Error::other)?;
        if self.open.as_ref().is_some_and(|(open, _)| *open != id) {
            self.end_transaction()?;
        }
        let (_, head) = self.open.get_or_insert_with(|| (id, format!("{{\"commit_id\": {id}, \"time\": {time}")));
        write!(self.kept, "{head}, \"op\": \"{op}\", \"schema\": {schema}, \"table\": {table}, ")?;
        writeln!(self.kept, "\"key\": {key}, \"old\": {old}, \"new\": {new}}}")?;
        if self.kept.len() > MAX_BUFFERED_BYTES {
            self.is_cut = true;
            self.flush_buffered()?;
        }
        Ok(())
    }

    fn complete(&mut self, _: &str) -> io::Result<()> {
        self.end_transaction()
    }

    fn copy_out(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        tracing::debug!(message = notice.message, "notice");
        Ok(())
    }
}

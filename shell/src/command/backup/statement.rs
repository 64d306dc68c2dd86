//! Runs one long statement: with a progress bar from `quorate.jobs`, ^C to cancel it, and the relay to a local
//! directory.

use super::super::target::OpenedTarget;
use super::super::{CommandContext, runtime};
use crate::client::{
    Column, Connection, Connector, ErrorKind, Notice, ResultReceiver, Row, RowCollector, SqlError, TargetAddress, fetch,
};
use crate::exit::Failure;
use crate::render::sanitize_message;
use indicatif::{HumanCount, ProgressBar};
use quorate::backup::RelayClient;
use std::convert::Infallible;
use std::future::pending;
use std::io;
use std::time::Duration;

/// Interval at which the progress is polled.
const REFRESH_INTERVAL: Duration = Duration::from_millis(400);
/// The most connections that are opened in search of one node.
const MAX_SAME_NODE_CONNECT_ATTEMPTS: usize = 100;

pub(super) struct StatementBuilder {
    /// The word before the bar.
    pub label: &'static str,
    pub sql: String,
    /// The database to connect to, if not that of the target.
    pub database: Option<String>,
    pub relay: Option<RelayClient>,
}

impl StatementBuilder {
    /// Opens the target, runs the statement, and closes it.
    pub(super) fn run_on_target(
        &self,
        context: &CommandContext,
        target: &TargetAddress,
    ) -> Result<RowCollector, Failure> {
        let runtime = runtime()?;
        let opened = OpenedTarget::open(&runtime, target)?;
        let done = runtime.block_on(self.run(context, opened.connector.as_ref()));
        let closed = opened.close(&runtime);
        let rows = done?;
        closed.map(|()| rows)
    }

    pub(super) async fn run(
        &self,
        context: &CommandContext,
        connector: &dyn Connector,
    ) -> Result<RowCollector, SqlError> {
        let mut connection = connector.connect(self.database.as_deref()).await?;
        let second = match self.relay {
            Some(_) => Some(self.connect_to_same_node(connector, connection.as_mut()).await?),
            None => None,
        };
        let (session, canceller, bar) =
            (connection.process_id(), connection.canceller(), context.progress_bar(self.label));
        let cancel = async {
            while tokio::signal::ctrl_c().await.is_ok() {
                canceller.cancel().await;
            }
            pending::<Infallible>().await
        };
        let mut received = ReceivedResult::default();
        let done = tokio::select! {
            done = connection.run(&self.sql, &mut received) => done.map(drop),
            Err(error) = self.serve_file_relay(second) => Err(error),
            never = self.poll_progress(connector, session, &bar) => match never {},
            never = cancel => match never {},
        };
        bar.finish_and_clear();
        connection.close().await;
        for Notice { severity, message, hint, .. } in received.notices {
            let hint = hint.map(|hint| format!("\nhint: {}", sanitize_message(&hint))).unwrap_or_default();
            // A warning is shown even with --quiet.
            if severity == "WARNING" || !context.global.quiet {
                eprintln!("{}: {}{hint}", severity.to_lowercase(), sanitize_message(&message));
            }
        }
        match done {
            Ok(()) => Ok(received.rows),
            Err(error) if error.kind == ErrorKind::Connection && self.relay.is_none() && self.label != "check" => {
                Err(error.with_hint("The job may go on in the cluster: SHOW JOBS on another node tells."))
            }
            Err(error) => Err(error),
        }
    }

    /// A second connection to the node of `first`, although a load balancer may choose another node each time.
    async fn connect_to_same_node(
        &self,
        connector: &dyn Connector,
        first: &mut dyn Connection,
    ) -> Result<Box<dyn Connection>, SqlError> {
        let node = query_node_id(first).await?;
        // These stay open meanwhile, or a balancer that counts connections would never come back to that node.
        let mut elsewhere: Vec<Box<dyn Connection>> = Vec::new();
        while elsewhere.len() < MAX_SAME_NODE_CONNECT_ATTEMPTS {
            let mut second = connector.connect(self.database.as_deref()).await?;
            if query_node_id(second.as_mut()).await? == node {
                for other in &mut elsewhere {
                    other.close().await;
                }
                return Ok(second);
            }
            elsewhere.push(second);
        }
        let error = SqlError::connection_error(
            "a local directory needs two connections to one node, but they reach different ones",
        );
        Err(error.with_hint("Connect to a node instead of the load balancer."))
    }

    /// Serves the server's requests for the local directory. Never returns.
    async fn serve_file_relay(&self, connection: Option<Box<dyn Connection>>) -> Result<Infallible, SqlError> {
        let (Some(relay), Some(mut connection)) = (&self.relay, connection) else { return pending().await };
        let mut request = Row::new();
        loop {
            request = fetch(connection.as_mut(), &relay.statement(&request).await).await?.pop().unwrap_or_default();
        }
    }

    /// Updates the progress bar. Never returns. Without figures, the bar shows only the elapsed time.
    async fn poll_progress(&self, connector: &dyn Connector, session: i32, bar: &ProgressBar) -> Infallible {
        let sql = format!(
            "SELECT greatest(rows_read, rows_written), done, total, unit, error FROM quorate.jobs WHERE session = {session}"
        );
        tokio::time::sleep(REFRESH_INTERVAL).await;
        if !bar.is_hidden()
            && let Ok(mut connection) = connector.connect(self.database.as_deref()).await
        {
            bar.enable_steady_tick(REFRESH_INTERVAL);
            while let Ok(mut rows) = fetch(connection.as_mut(), &sql).await {
                if let Some([rows, done, total, unit, error]) = rows.pop().as_deref() {
                    let number = |field: &Option<String>| field.as_ref().and_then(|it| it.parse().ok()).unwrap_or(0u64);
                    let [rows, done, total] = [rows, done, total].map(number);
                    let stage = unit.as_ref().map(|unit| format!(", {done} of {total} {unit}")).unwrap_or_default();
                    bar.set_length(total.max(1));
                    bar.set_position(done);
                    let trouble = error.as_ref().map(|error| format!("trying again: {}", sanitize_message(error)));
                    bar.set_message(trouble.unwrap_or_else(|| format!("{} rows{stage}", HumanCount(rows))));
                }
                tokio::time::sleep(REFRESH_INTERVAL).await;
            }
        }
        pending().await
    }
}

/// The id of the node that serves a connection, as a row.
async fn query_node_id(connection: &mut dyn Connection) -> Result<Vec<Row>, SqlError> {
    fetch(connection, "SELECT node_id FROM pg_stat_activity WHERE pid = pg_backend_pid()").await
}

/// A field of the first row.
pub(super) fn first_row_field<'r>(rows: &'r RowCollector, column: &str) -> &'r str {
    let place = rows.columns.iter().position(|known| known.name == column);
    place.and_then(|place| rows.rows.first()?.get(place)?.as_deref()).unwrap_or_default()
}

pub(super) fn first_row_number(rows: &RowCollector, column: &str) -> u64 {
    first_row_field(rows, column).parse().unwrap_or_default()
}

#[derive(Default)]
struct ReceivedResult {
    rows: RowCollector,
    notices: Vec<Notice>,
}

impl ResultReceiver for ReceivedResult {
    fn columns(&mut self, columns: Vec<Column>) -> io::Result<()> {
        self.rows.columns(columns)
    }

    fn row(&mut self, row: Row) -> io::Result<()> {
        self.rows.row(row)
    }

    fn complete(&mut self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn copy_out(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        self.notices.push(notice);
        Ok(())
    }
}

//! A line that shows how far a long statement has come; it goes away with the statement.
//!
//! ```text
//!  running 3 s   1,200,000 rows written, 400,000/s   ^C cancels
//!  running 5 s   [########............] 17/42 ranges   ^C cancels
//! ```
//! The figures come from `quorate.jobs`, through a second session. Where that cannot be had, the line shows the time
//! alone.

use super::footer::with_thousands_separators;
use crate::client::{Connection, Connector, Row, SqlError, fetch};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

/// Time after which the line appears.
const DISPLAY_DELAY: Duration = Duration::from_secs(2);
/// Interval at which the progress is polled and redrawn.
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);
/// Characters of the bar.
const BAR_WIDTH: usize = 20;

/// The line; erased when it is dropped, which must happen outside of the runtime.
pub(super) struct WaitingIndicator {
    runtime: Handle,
    task: JoinHandle<()>,
}

impl WaitingIndicator {
    /// A line on standard error for the statement that `connection` is about to run.
    pub(super) fn begin(
        runtime: &Handle,
        connector: &Arc<dyn Connector>,
        connection: &dyn Connection,
    ) -> WaitingIndicator {
        let (connector, database, session) =
            (connector.clone(), connection.database().to_owned(), connection.process_id());
        let task = runtime.spawn(async move {
            let began = Instant::now();
            sleep(DISPLAY_DELAY).await;
            let (found, job) = watch::channel(None);
            let asking = async {
                if let Err(error) = poll_progress(&*connector, &database, session, &found).await {
                    tracing::debug!(error = error.message, "the progress of the statement is not known");
                    found.send_replace(None);
                }
            };
            tokio::join!(asking, draw(began, job));
        });
        WaitingIndicator { runtime: runtime.clone(), task }
    }
}

impl Drop for WaitingIndicator {
    fn drop(&mut self) {
        self.task.abort();
        // After this the task draws no more.
        if self.runtime.block_on(&mut self.task).is_err() {
            eprint!("\r\x1b[K");
        }
    }
}

async fn poll_progress(
    connector: &dyn Connector,
    database: &str,
    session: i32,
    found: &watch::Sender<Option<Row>>,
) -> Result<(), SqlError> {
    let sql =
        format!("SELECT state, rows_read, rows_written, done, total, unit FROM quorate.jobs WHERE session = {session}");
    let mut connection = connector.connect(Some(database)).await?;
    loop {
        found.send_replace(fetch(connection.as_mut(), &sql).await?.pop());
        sleep(REFRESH_INTERVAL).await;
    }
}

async fn draw(began: Instant, mut job: watch::Receiver<Option<Row>>) {
    loop {
        let line = progress_line(began.elapsed(), job.borrow_and_update().as_deref().unwrap_or_default());
        eprint!("\r {line}   ^C cancels \x1b[K");
        tokio::select! {
            Ok(()) = job.changed() => {}
            () = sleep(2 * REFRESH_INTERVAL) => {}
        }
    }
}

/// The text for a row of the query in [`poll_progress`].
fn progress_line(elapsed: Duration, job: &[Option<String>]) -> String {
    let seconds = elapsed.as_secs();
    let [Some(state), read, written, done, total, unit] = job else { return format!("running {seconds} s") };
    let number = |field: &Option<String>| field.as_ref().and_then(|text| text.parse::<usize>().ok()).unwrap_or(0);
    let [read, written, done, total] = [read, written, done, total].map(number);
    let (rows, verb) = if written > 0 { (written, "written") } else { (read, "read") };
    let progress = match unit {
        Some(unit) if total > 1 => {
            let filled = "#".repeat(done.min(total).saturating_mul(BAR_WIDTH) / total);
            format!(
                "   [{filled:.<BAR_WIDTH$}] {}/{} {unit}",
                with_thousands_separators(done),
                with_thousands_separators(total)
            )
        }
        _ if rows == 0 => String::new(),
        _ => format!(
            "   {} rows {verb}, {}/s",
            with_thousands_separators(rows),
            with_thousands_separators((rows as f64 / elapsed.as_secs_f64()) as usize)
        ),
    };
    format!("{state} {seconds} s{progress}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_a_bar_if_the_size_is_known_and_else_the_rows() {
        let shown = |job: &str| {
            let job: Row = job.split(',').map(|field| (!field.is_empty()).then(|| field.to_owned())).collect();
            progress_line(Duration::from_secs(4), &job)
        };
        assert_eq!(shown(""), "running 4 s");
        assert_eq!(shown("running,0,0,,,"), "running 4 s");
        assert_eq!(shown("running,8000,0,0,1,ranges"), "running 4 s   8,000 rows read, 2,000/s");
        assert_eq!(shown("running,8000,400,,,"), "running 4 s   400 rows written, 100/s");
        assert_eq!(
            shown("committing,0,9,1000,4000,writes"),
            "committing 4 s   [#####...............] 1,000/4,000 writes"
        );
    }
}

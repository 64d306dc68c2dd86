//! Watches the subscription: its first copy, and how far it is behind.

use super::super::CommandContext;
use super::super::units::pluralize;
use super::source::{PUBLICATION_NAME, SourceDatabase, is_published_sql};
use super::sql::{USER_RELATIONS_SQL, parse_count};
use super::stop::MigrationStop;
use super::target::{SubscriptionRow, TargetDatabase};
use crate::render::sanitize_message;
use indicatif::{HumanBytes, HumanCount, ProgressBar, ProgressFinish};
use quorate_pgclient::replication::Lsn;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The pause between two looks at the copy, and at the position.
const COPY_POLL_INTERVAL: Duration = Duration::from_millis(250);
const LSN_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time between two lines of progress where no terminal is.
const PROGRESS_LOG_INTERVAL: Duration = Duration::from_secs(5);
/// The lag at which the target has caught up.
const CAUGHT_UP_LAG: Duration = Duration::from_secs(2);

/// A bar on a terminal; elsewhere, a line now and then.
pub(super) struct ProgressDisplay<'a> {
    context: &'a CommandContext,
    label: &'static str,
    bar: ProgressBar,
    next_line: Instant,
}

impl<'a> ProgressDisplay<'a> {
    pub(super) fn new(context: &'a CommandContext, label: &'static str) -> ProgressDisplay<'a> {
        let bar = context.progress_bar(label).with_finish(ProgressFinish::AndClear);
        ProgressDisplay { context, label, bar, next_line: Instant::now() + PROGRESS_LOG_INTERVAL }
    }

    pub(super) fn show(&mut self, done: u64, total: u64, text: &str) {
        let text = sanitize_message(text.lines().next().unwrap_or_default());
        if !self.context.terminal.stderr && Instant::now() >= self.next_line {
            self.context.print_progress(&format!("{}: {text}", self.label));
            self.next_line = Instant::now() + PROGRESS_LOG_INTERVAL;
        }
        self.bar.set_length(total.max(done).max(1));
        self.bar.set_position(done);
        self.bar.set_message(text);
    }
}

/// The subscription, unless it needs the user.
async fn require_running_subscription(target: &mut TargetDatabase) -> Result<SubscriptionRow, MigrationStop> {
    match target.subscription().await? {
        Some(it) if it.state == "stopped" => Err(MigrationStop::failed(
            format!("the subscription has stopped: {}", it.error),
            "The source keeps its log meanwhile, which fills its disk. Remove the cause and run the command without \
             --finish, or give the move up with --abandon.",
        )),
        Some(it) if it.state != "disabled" => Ok(it),
        _ => Err(MigrationStop::failed(
            format!("the subscription {PUBLICATION_NAME} was disabled or dropped"),
            "Run the command again.",
        )),
    }
}

/// The reason for which the subscription does not advance, as the end of a line.
fn stall_reason(subscription: &SubscriptionRow) -> String {
    if subscription.state == "retrying" { format!("; retrying: {}", subscription.error) } else { String::new() }
}

/// Waits until all tables are copied.
pub(super) async fn await_copy(
    context: &CommandContext,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
) -> Result<(), MigrationStop> {
    let published = is_published_sql("c.oid");
    let sql = format!("SELECT sum(greatest(c.reltuples, 0)::int8) FROM {USER_RELATIONS_SQL} AND {published}");
    let [expected] = source.session.row(&sql).await?.map(|rows: String| parse_count(&rows));
    let (mut progress, mut has_waited) = (ProgressDisplay::new(context, "copy"), false);
    loop {
        let subscription = require_running_subscription(target).await?;
        let sql = format!(
            "SELECT sum(rows_copied) FROM quorate.subscription_tables WHERE {}",
            target.own_subscription_condition()
        );
        let [rows] = target.row(&sql).await?.map(|rows: String| parse_count(&rows));
        let tables = pluralize(subscription.tables, "table");
        if subscription.tables_copied == subscription.tables {
            drop(progress);
            if has_waited {
                context.print_progress(&format!("Copied {tables} with {}.", pluralize(rows, "row")));
            }
            return Ok(());
        }
        let of = if expected > rows { format!(" of about {}", HumanCount(expected)) } else { String::new() };
        let (done, rows_done) = (subscription.tables_copied, pluralize(rows, "row"));
        progress.show(rows, expected, &format!("{done} of {tables}, {rows_done}{of}{}", stall_reason(&subscription)));
        has_waited = true;
        sleep(COPY_POLL_INTERVAL).await;
    }
}

/// Waits until a commit of the source takes little time to arrive, and returns that time.
pub(super) async fn await_catch_up(
    context: &CommandContext,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
) -> Result<Duration, MigrationStop> {
    let mut progress = ProgressDisplay::new(context, "stream");
    loop {
        let lag = await_marker_applied(&mut progress, source, target).await?;
        if lag <= CAUGHT_UP_LAG {
            return Ok(lag);
        }
    }
}

/// Waits until the target has applied all that the source has committed so far, and returns how long that took.
pub(super) async fn await_marker_applied(
    progress: &mut ProgressDisplay<'_>,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
) -> Result<Duration, MigrationStop> {
    let (marker, began) = (source.emit_wal_marker().await?, Instant::now());
    let marker =
        parse_lsn(&marker).ok_or_else(|| MigrationStop::failed("the source names no position", "Is it PostgreSQL?"))?;
    let mut first = None;
    loop {
        let subscription = require_running_subscription(target).await?;
        let applied = parse_lsn(&subscription.applied);
        if applied.is_some_and(|applied| applied >= marker) {
            return Ok(began.elapsed());
        }
        let (done, total, lag) = match applied {
            Some(applied) => {
                let [end] = source.session.row("SELECT pg_current_wal_lsn()").await?;
                let (first, end) = (*first.get_or_insert(applied), parse_lsn(&end).unwrap_or(marker).max(marker));
                let lag =
                    format!("{} of log and at least {} s behind", HumanBytes(end - applied), began.elapsed().as_secs());
                (applied.saturating_sub(first), end.saturating_sub(first), lag)
            }
            None => (0, 1, "waiting for the source".to_owned()),
        };
        progress.show(done, total, &format!("{lag}{}", stall_reason(&subscription)));
        sleep(if began.elapsed() > CAUGHT_UP_LAG { COPY_POLL_INTERVAL } else { LSN_POLL_INTERVAL }).await;
    }
}

fn parse_lsn(text: &str) -> Option<u64> {
    text.parse::<Lsn>().ok().map(|position| position.0)
}

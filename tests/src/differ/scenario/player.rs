//! Plays the steps of one story on both sides, in databases of its own, and compares the replies.
//!
//! Quorate gets each statement first, so that PostgreSQL can leave out one that Quorate refuses. A statement that waits
//! for the other session's transaction is compared when that has ended; until then, the steps of its session are passed
//! over.

use super::connection::{Connection, Reply, RunningStatement};
use super::databases::connect;
use super::difference::Difference;
use super::explained::{self, StatementContext};
use super::grammar::Grammar;
use super::servers::Servers;
use super::step::{Check, Step, begins, is_open_after};
use super::stream::ReplicationStreams;
use crate::differ::answer::{Answer, DifferenceKind, Row};
use std::collections::BTreeMap;
use std::time::Duration;

/// Puts a transaction into the state after an error.
const FAILURE: &str = "SELECT 1 / 0";

/// Interval at which a statement is checked for a lock wait.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Polls after which a statement of Quorate counts as waiting, because not every wait of a schema change shows a
/// blocker.
const MAX_POLLS: usize = 150;

/// The reason for which a story ends early.
pub(super) enum StopReason {
    Differs(Box<Difference>),
    /// The sides are in different states for a reason that is explained.
    Explained(String),
    /// A check has left the sides in different states on purpose.
    Finished,
    /// A statement of the tester itself has failed.
    Broken(String),
}

impl From<String> for StopReason {
    fn from(message: String) -> StopReason {
        StopReason::Broken(message)
    }
}

/// A session on each side.
#[derive(Clone)]
pub(super) struct SessionPair {
    pub postgres: Connection,
    pub quorate: Connection,
}

/// A statement that waits on at least one side.
struct Waiting {
    session: usize,
    sql: String,
    expected: RunningStatement,
    actual: RunningStatement,
}

/// The record of a story, for explanations and the report.
#[derive(Default)]
pub(super) struct StoryRecord {
    /// The statements that have succeeded.
    pub succeeded: Vec<String>,
    /// Statements that have failed alike on both sides.
    pub failed: u64,
    /// PostgreSQL's messages of logical replication that were compared.
    pub messages: u64,
    /// Explained differences, by name.
    pub explained: BTreeMap<String, u64>,
    /// PostgreSQL's side of the last comparison of each statement and subject.
    pub expected: BTreeMap<(String, &'static str), Answer>,
    /// The index of the last step that has waited in PostgreSQL, and of the step that unblocked it.
    pub last_wait: Option<(usize, usize)>,
}

pub(super) struct StoryPlayer<'a> {
    pub servers: &'a Servers,
    grammar: &'a Grammar,
    /// Begins the name of each database and role that the story makes.
    pub prefix: &'a str,
    /// Sessions that are never in a transaction, and keep their role and settings.
    pub observer: SessionPair,
    pub sessions: [SessionPair; 2],
    /// An ID of Quorate from before the first step.
    pub first_id: String,
    pub record: StoryRecord,
    /// Set while the story's changes are replicated.
    pub streams: Option<ReplicationStreams>,
    open: [bool; 2],
    waiting: Option<Waiting>,
    /// The statements since both sessions were last outside of transactions, with their sessions.
    overlap: Vec<(usize, String)>,
    played: usize,
}

impl<'a> StoryPlayer<'a> {
    /// Opens the sessions in the database `{prefix}story`, each on another node if there are several.
    pub async fn open(servers: &'a Servers, grammar: &'a Grammar, prefix: &'a str) -> Result<StoryPlayer<'a>, String> {
        let pair = async |number: usize| {
            let postgres = connect(&servers.postgres, prefix, "story").await?;
            let quorate = connect(&servers.quorate[number % servers.quorate.len()], prefix, "story").await?;
            postgres.rows("SET statement_timeout = '20s'; SET jit = off").await?;
            quorate.rows("SET statement_timeout = '60s'; SET column_batch_rows = 3").await?;
            // A release without this setting reads pages of 256 rows, so some tables of the rules have more.
            match quorate.ask("SET scan_page_rows = 3").await {
                refused if refused.state().is_some_and(|state| state != "42704") => Err(refused.to_string()),
                _ => Ok(SessionPair { postgres, quorate }),
            }
        };
        let (first, second, observer) = futures::try_join!(pair(0), pair(1), pair(2))?;
        let first_id = super::checks::newest_id(&observer.quorate).await?;
        let (record, streams, open, waiting, overlap) = Default::default();
        let (sessions, played) = ([first, second], 0);
        Ok(StoryPlayer {
            servers,
            grammar,
            prefix,
            observer,
            sessions,
            first_id,
            record,
            streams,
            open,
            waiting,
            overlap,
            played,
        })
    }

    /// Whether both sessions are outside of transactions.
    pub fn is_idle(&self) -> bool {
        self.open == [false; 2] && self.waiting.is_none()
    }

    /// The rows of a query of PostgreSQL's catalog, as the first session sees it if querying there has no side effect.
    pub async fn facts(&self, query: &str) -> Result<Option<Vec<Row>>, String> {
        if self.waiting.is_some() || self.open[1] {
            return Ok(None);
        }
        match self.sessions[0].postgres.ask(query).await {
            Answer::Rows { rows, .. } => Ok(Some(rows)),
            failed if failed.state() == Some("25P02") => Ok(None),
            failed => Err(format!("the facts: {failed}")),
        }
    }

    pub async fn play(&mut self, step: &Step) -> Result<(), StopReason> {
        self.played += 1;
        match step {
            Step::Both(session, sql) => {
                let before = self.record.succeeded.len();
                self.statement(*session, sql).await?;
                let has_succeeded = self.record.succeeded.len() > before;
                self.resume().await?;
                if has_succeeded && self.waiting.is_none() {
                    self.follow_in_stream(*session, sql).await
                } else {
                    Ok(())
                }
            }
            _ if !self.is_idle() => Ok(()),
            Step::Own(sql) => self.own(sql).await,
            Step::Check(check, argument) => self.check(*check, argument).await,
        }
    }

    /// Cancels a statement that still waits, and ends the transactions, whose locks would hold up the removal of the
    /// story.
    pub async fn close(self) -> Result<StoryRecord, String> {
        if let Some(streams) = self.streams {
            streams.close().await;
        }
        if let Some(Waiting { session, expected, actual, .. }) = self.waiting {
            let (observer, pair) = (&self.observer, &self.sessions[session]);
            for (observer, waiting) in [(&observer.postgres, &pair.postgres), (&observer.quorate, &pair.quorate)] {
                observer.rows(&format!("SELECT pg_cancel_backend({})", waiting.pid)).await?;
            }
            futures::join!(expected, actual);
        }
        for (pair, _) in self.sessions.iter().zip(self.open).filter(|(_, is_open)| *is_open) {
            futures::join!(pair.postgres.ask("ROLLBACK"), pair.quorate.ask("ROLLBACK"));
        }
        Ok(self.record)
    }

    async fn statement(&mut self, session: usize, sql: &str) -> Result<(), StopReason> {
        if self.waiting.as_ref().is_some_and(|waiting| waiting.session == session) {
            return Ok(());
        }
        if let Some(name) = explained::omission(&self.grammar.refusals, sql) {
            self.count(&name);
            return Ok(());
        }
        if self.is_idle() {
            self.overlap.clear();
        }
        self.overlap.push((session, sql.to_owned()));
        let (pair, may_wait) = (self.sessions[session].clone(), self.open[1 - session] || self.waiting.is_some());
        self.open[session] = is_open_after(self.open[session], sql);
        let actual = pair.quorate.start(sql);
        let quorate_waits = may_wait && waits(&self.observer.quorate, &pair.quorate, &actual, MAX_POLLS).await?;
        if !quorate_waits
            && let Some(name) = explained::refusal(&self.situation(session, sql), &actual.clone().await.answer)
        {
            self.count(&name);
            // PostgreSQL's transaction fails or ends as Quorate's has.
            pair.postgres.ask(if self.open[session] { FAILURE } else { "ROLLBACK" }).await;
            return Ok(());
        }
        if sql.starts_with("SET ROLE") || sql.starts_with("SET LOCAL ROLE") {
            // PostgreSQL checks rights on a schema only when it parses a statement, not when it runs a cached plan.
            pair.postgres.ask("DISCARD PLANS").await;
        }
        let expected = pair.postgres.start(sql);
        let postgres_waits = may_wait && waits(&self.observer.postgres, &pair.postgres, &expected, usize::MAX).await?;
        if !(postgres_waits
            || quorate_waits && waits(&self.observer.quorate, &pair.quorate, &actual, usize::MAX).await?)
        {
            return self.compare(session, sql, expected.await, actual.await).await;
        }
        if self.waiting.is_some() {
            return Err(StopReason::Explained(explained::DEADLOCK.to_owned()));
        }
        self.waiting = Some(Waiting { session, sql: sql.to_owned(), expected: expected.clone(), actual });
        self.record.last_wait = Some((self.played - 1, usize::MAX));
        if postgres_waits {
            return Ok(());
        }
        match explained::wait(&self.situation(session, sql), &expected.await) {
            Some(name) => Err(StopReason::Explained(name.to_owned())),
            None => self.agree(sql, "waiting", Answer::lines(["goes on".into()]), Answer::lines(["waits".into()])),
        }
    }

    /// Compares the statement that waits, once the other session's transaction has ended.
    async fn resume(&mut self) -> Result<(), StopReason> {
        let Some(waiting) = self.waiting.take_if(|waiting| !self.open[1 - waiting.session]) else { return Ok(()) };
        self.record.last_wait = self.record.last_wait.map(|(start, _)| (start, self.played - 1));
        let (expected, actual) = futures::join!(waiting.expected, waiting.actual);
        self.compare(waiting.session, &waiting.sql, expected, actual).await
    }

    async fn compare(&mut self, session: usize, sql: &str, expected: Reply, actual: Reply) -> Result<(), StopReason> {
        self.check_refusal(&expected.answer)?;
        let failures = (expected.answer.state().is_some(), actual.answer.state().is_some());
        if !failures.0 && actual.answer.state() == Some("23503") && self.is_idle() && self.postgres_has_orphans().await
        {
            return Err(StopReason::Explained(explained::UNDONE_ACTION.to_owned()));
        }
        let situation = self.situation(session, sql);
        // After a wait, a refusal comes too late to keep PostgreSQL from running the statement.
        let explanation = || {
            explained::refusal(&situation, &actual.answer)
                .or_else(|| explained::replies(&situation, &expected, &actual))
        };
        if expected.answer.difference(&actual.answer, &[]).is_some()
            && let Some(name) = explanation()
        {
            match failures {
                (true, true) => {}
                (true, false) if self.open[session] => drop(self.sessions[session].quorate.ask(FAILURE).await),
                _ => {
                    // The rows cannot be compared any more, but they must still meet their constraints.
                    if self.is_idle() && !sql.starts_with("ALTER") {
                        self.check(Check::Consistency, "").await?;
                    }
                    return Err(StopReason::Explained(name));
                }
            }
            self.count(&name);
            return Ok(());
        }
        if !failures.1 && self.open[session] && self.defers_set_default(session, &expected.answer).await? {
            return Err(StopReason::Explained(explained::DEFERRED_DEFAULT.to_owned()));
        }
        if self.has_locked_newest_row(session, &situation, &expected.answer, &actual.answer).await {
            return Err(StopReason::Explained(explained::NEWEST_ROW_LOCKED.to_owned()));
        }
        self.agree(sql, "answer", expected.answer, actual.answer)?;
        self.agree(sql, "command tag", Answer::lines([expected.tag]), Answer::lines([actual.tag]))?;
        if failures.0 {
            self.record.failed += 1;
        } else {
            self.record.succeeded.push(sql.to_owned());
        }
        self.agree(sql, "log of triggers", comparable_log(sql, &expected.log), comparable_log(sql, &actual.log))
    }

    /// Whether the answers to a FOR KEY SHARE differ, but PostgreSQL would give all of Quorate's answers to a transaction
    /// that began now.
    async fn has_locked_newest_row(
        &self,
        session: usize,
        situation: &StatementContext<'_>,
        expected: &Answer,
        actual: &Answer,
    ) -> bool {
        let Some((earlier, query)) = situation.serializable_key_share() else { return false };
        if expected.difference(actual, &[]) != Some(DifferenceKind::Rows) {
            return false;
        }
        // A row that PostgreSQL has skipped for its lock is another matter.
        let in_snapshot = self.sessions[session].postgres.ask(query).await;
        if in_snapshot.difference(expected, &[]).is_some() {
            return false;
        }
        let recorded = earlier.iter().map(|sql| (*sql, self.record.expected.get(&((*sql).to_owned(), "answer"))));
        let postgres = &self.observer.postgres;
        postgres.ask("BEGIN READ ONLY").await;
        let mut all_hold = true;
        for (sql, given) in recorded.chain([(query, Some(actual))]) {
            let newest = postgres.ask(sql).await;
            all_hold &= given.is_some_and(|given| newest.difference(given, &[]).is_none());
        }
        postgres.ask("ROLLBACK").await;
        all_hold
    }

    /// Whether PostgreSQL's error is of a deferrable key with SET DEFAULT, whose deferred check fails in Quorate too.
    async fn defers_set_default(&self, session: usize, expected: &Answer) -> Result<bool, String> {
        if !expected.to_string().starts_with("ERROR 23503: update or delete") {
            return Ok(false);
        }
        let quorate = &self.sessions[session].quorate;
        let keys = "SELECT conname FROM pg_constraint WHERE condeferrable AND 'd' IN (confdeltype, confupdtype)";
        let (keys, late) = (quorate.column(keys).await?, quorate.ask("SET CONSTRAINTS ALL IMMEDIATE").await);
        // PostgreSQL appends a number to the name for each partition of the parent.
        let names = |error: &Answer, key: &str| error.to_string().contains(&format!("foreign key constraint \"{key}"));
        Ok(keys.iter().any(|key| names(expected, key) && names(&late, key)))
    }

    /// Runs a statement that PostgreSQL lacks. It may be refused, but not with an internal error.
    async fn own(&mut self, sql: &str) -> Result<(), StopReason> {
        match self.sessions[0].quorate.ask(sql).await {
            failed if failed.state().is_some_and(|state| begins(state, &["XX", "-"])) => {
                return self.same("answer", Answer::Done(0), failed);
            }
            Answer::Failed { .. } => {}
            _ => self.record.succeeded.push(sql.to_owned()),
        }
        Ok(())
    }

    /// Ends the story if the two answers of a check differ.
    pub fn same(&mut self, subject: &'static str, expected: Answer, actual: Answer) -> Result<(), StopReason> {
        self.agree("", subject, expected, actual)
    }

    pub fn agree(
        &mut self,
        sql: &str,
        subject: &'static str,
        expected: Answer,
        actual: Answer,
    ) -> Result<(), StopReason> {
        self.record.expected.insert((sql.to_owned(), subject), expected.clone());
        if expected.difference(&actual, &[]).is_none() {
            return Ok(());
        }
        let difference = Difference { subject, sql: sql.to_owned(), expected, actual };
        match explained::aftermath(&self.grammar.refusals, &difference, &self.record.succeeded) {
            Some(name) => Err(StopReason::Explained(name)),
            None => Err(StopReason::Differs(Box::new(difference))),
        }
    }

    pub fn count(&mut self, explanation: &str) {
        *self.record.explained.entry(explanation.to_owned()).or_default() += 1;
    }

    fn situation<'s>(&'s self, session: usize, sql: &'s str) -> StatementContext<'s> {
        let of = |session| self.overlap.iter().filter(|it| it.0 == session).map(|it| it.1.as_str()).collect();
        StatementContext {
            sql,
            own: of(session),
            other: of(1 - session),
            story: &self.record.succeeded,
            refusals: &self.grammar.refusals,
        }
    }
}

/// Whether a statement waits for a lock, or has not ended after the given number of polls.
async fn waits(
    observer: &Connection,
    session: &Connection,
    running: &RunningStatement,
    timeout: usize,
) -> Result<bool, String> {
    let query = format!("SELECT 1 WHERE cardinality(pg_blocking_pids({})) > 0", session.pid);
    // A single sighting may be of a lock that is just being released.
    let mut sightings = 0;
    for _ in 0..timeout {
        if tokio::time::timeout(POLL_INTERVAL, running.clone()).await.is_ok() {
            return Ok(false);
        }
        sightings = if observer.rows(&query).await?.is_empty() { 0 } else { sightings + 1 };
        if sightings == 3 {
            break;
        }
    }
    Ok(true)
}

/// The notices of a statement, as far as SQL decides them.
///
/// A notice is `DEPTH event [saw VALUE]`. INSERT processes its rows in a known order, so the order and values of its
/// own triggers' notices are compared. For other statements and nested triggers, only the events are compared:
/// PostgreSQL's COPY, for example, goes partition by partition.
fn comparable_log(sql: &str, log: &[String]) -> Answer {
    let is_ordered = sql.starts_with("INSERT");
    let (ordered, others): (Vec<_>, Vec<_>) = log.iter().partition(|line| is_ordered && line.starts_with("1 "));
    let ordered = ordered.iter().enumerate().map(|(at, line)| format!("#{at:03}: {line}"));
    Answer::lines(ordered.chain(others.iter().filter_map(|line| line.split(" saw ").next().map(str::to_owned))))
}

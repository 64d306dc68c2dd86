//! Plays a story at READ COMMITTED on both sides, and compares rows, errors and waits after each step.
//!
//! The player avoids two situations whose outcome PostgreSQL leaves open. Two waiters race when they wake up, so the
//! second is cancelled once it waits on both sides. A statement with several locks takes them in any order, so while it
//! waits, the other sessions only commit or roll back. Stories with mixed levels have neither limit.

use super::outcome::{StopReason, StoryOutcome};
use super::side::{ComparedDatabase, SessionProgress};
use super::story::{SESSIONS, Step};
use crate::differ::answer::Answer;
use crate::differ::scenario::difference::Difference;
use crate::differ::scenario::explained::DEADLOCK;
use std::collections::BTreeMap;
use std::time::Duration;

const WAITS_FOR_LOCKER: &str =
    "a statement whose key is taken waits for one that has locked that row for a change which it did not make";
const BEHIND_WAITER: &str =
    "after ROLLBACK TO of a stronger lock, PostgreSQL queues a shared lock behind a waiter instead of granting it";
const ANY_CHILD: &str = "a parent has a locked child and a free one, and its check may meet either first";

/// Further time for a wait that only Quorate has, since the release of the lock may be on its way to another node.
const GRACE_PERIOD: Duration = Duration::from_millis(500);

/// The statements that PostgreSQL gets late: their places in the story, each with that of the step to follow.
pub(super) type DelayedStatements = BTreeMap<usize, usize>;

struct Player<'a> {
    postgres: &'a mut ComparedDatabase,
    quorate: &'a mut ComparedDatabase,
    steps: &'a [Step],
    restarts: &'a DelayedStatements,
    outcome: &'a mut StoryOutcome,
    /// The place of the statement that waits.
    waiter: Option<usize>,
    /// Whether a step of each session's current transaction may have locked a row for a change that it did not make.
    may_hold_unchanged: [bool; SESSIONS],
    /// Whether PostgreSQL has got one of those steps late.
    has_restarted: [bool; SESSIONS],
    /// Whether that transaction has rolled back to a savepoint.
    has_rolled_back: [bool; SESSIONS],
}

pub(super) async fn play(
    [postgres, quorate]: &mut [ComparedDatabase; 2],
    steps: &[Step],
    restarts: &DelayedStatements,
    outcome: &mut StoryOutcome,
) -> Result<(), StopReason> {
    let (waiter, may_hold_unchanged, has_restarted, has_rolled_back) = Default::default();
    let mut player = Player {
        postgres,
        quorate,
        steps,
        restarts,
        outcome,
        waiter,
        may_hold_unchanged,
        has_restarted,
        has_rolled_back,
    };
    for (at, step) in steps.iter().enumerate() {
        let are_locks_known = player.waiter.is_none_or(|waiter| steps[waiter].note("one lock").is_some());
        if player.quorate.accepts(step) && (are_locks_known || step.releases_locks()) {
            player.step(at).await?;
        }
    }
    Ok(())
}

impl Player<'_> {
    async fn step(&mut self, at: usize) -> Result<(), StopReason> {
        let (steps, session) = (self.steps, self.steps[at].session);
        self.send(at).await?;
        let mut all = self.compare(at).await?;
        if all.iter().filter(|progress| progress.waits()).count() > 1 {
            futures::try_join!(self.postgres.cancel(session), self.quorate.cancel(session))?;
            futures::try_join!(self.postgres.settle(), self.quorate.settle())?;
            all = self.compare(at).await?;
        }
        // After a wait, a change may find that its row no longer matches. So may the condition of an upsert.
        let is_conditional = steps[at].sql.split_once("DO UPDATE").is_some_and(|(_, rest)| rest.contains("WHERE"));
        self.may_hold_unchanged[session] |= is_conditional || all[session].waits() && steps[at].may_write();
        self.waiter = self.waiter.into_iter().chain([at]).find(|at| all[steps[*at].session].waits());
        if self.quorate.is_idle() { self.compare_tables().await } else { Ok(()) }
    }

    async fn send(&mut self, at: usize) -> Result<(), String> {
        let (steps, step) = (self.steps, &self.steps[at]);
        self.outcome.add_step(step);
        if !self.quorate.is_in_transaction(step.session) {
            self.may_hold_unchanged[step.session] = false;
            self.has_restarted[step.session] = false;
            self.has_rolled_back[step.session] = false;
        }
        self.has_rolled_back[step.session] |= step.sql.contains("ROLLBACK TO");
        if let Some(waiter) = self.waiter
            && step.releases_locks()
            && self.quorate.waits_for(steps[waiter].session, step.session)
        {
            self.outcome.wakeups.push((waiter, at));
        }
        if self.restarts.contains_key(&at) {
            return self.quorate.play(step).await;
        }
        futures::try_join!(self.postgres.play(step), self.quorate.play(step))?;
        if let Some(waiter) = self.waiter.filter(|waiter| self.restarts.get(waiter) == Some(&at)) {
            self.outcome.restarts += 1;
            self.has_restarted[steps[waiter].session] = true;
            self.postgres.play(&steps[waiter]).await?;
        }
        Ok(())
    }

    /// The progress of the sessions after the step `at`, which must be the same on both sides.
    async fn compare(&mut self, at: usize) -> Result<[SessionProgress; SESSIONS], StopReason> {
        let mut expected = self.postgres.take();
        // An earlier play has shown that PostgreSQL waits there.
        for (waiter, _) in self.restarts.iter().filter(|(waiter, wakeup)| (**waiter..**wakeup).contains(&at)) {
            expected[self.steps[*waiter].session] = SessionProgress::Waits;
        }
        if self.quorate.progress().iter().zip(&expected).any(|(actual, expected)| actual.waits() && !expected.waits()) {
            self.quorate.ends_within(GRACE_PERIOD).await;
            self.quorate.settle().await?;
        }
        let (actual, mover) = (self.quorate.take(), self.steps[at].session);
        self.outcome.add_progress(mover, &actual);
        let mut sessions = [mover].into_iter().chain(0..SESSIONS);
        let Some(session) = sessions.find(|at| !expected[*at].agrees_with(&actual[*at])) else { return Ok(actual) };
        if let Some(reason) = self.explanation(session, &expected, &actual).await {
            return Err(StopReason::Explained(reason));
        }
        let (expected, actual) = (&expected[session], &actual[session]);
        self.outcome.meets_restarted = self.meets_restarted(session, expected, actual);
        Err(StopReason::Differs {
            outline: format!("{}: {} / {}", self.outcome.verb(session), expected.outline(), actual.outline()),
            details: format!("-- session {}\n-- expected: {expected}\n-- Quorate:  {actual}\n", session + 1),
        })
    }

    /// The reason why the progress of a session may differ.
    async fn explanation(
        &self,
        session: usize,
        expected: &[SessionProgress],
        actual: &[SessionProgress],
    ) -> Option<&'static str> {
        if self.may_meet_either_child(session, [&expected[session], &actual[session]]).await {
            return Some(ANY_CHILD);
        }
        let victims =
            |all: &[SessionProgress]| Vec::from_iter((0..SESSIONS).filter(|at| all[*at].state() == Some("40P01")));
        let has_waited = match (&victims(expected)[..], &victims(actual)[..]) {
            ([one], [other]) if one != other => return Some(DEADLOCK),
            _ if !actual[session].waits() && self.is_behind_waiter(session, expected, &actual[session]) => {
                return Some(BEHIND_WAITER);
            }
            _ => actual[session].waits() || actual[session].state() == Some("55P03"),
        };
        let (step, expected) = (self.outcome.last_step(session).filter(|_| has_waited)?, &expected[session]);
        let is_taken = expected.state() == Some("23505") || expected.has_no_rows() && step.sql.contains("DO NOTHING");
        let has_locker = self.beside(session).any(|other| self.may_hold_unchanged[other]);
        let rows = step.note("meets ").filter(|_| is_taken && has_locker)?;
        let probe = format!("SELECT FROM {rows} FOR UPDATE NOWAIT");
        (self.postgres.observer.ask(&probe).await.state() == Some("55P03")).then_some(WAITS_FOR_LOCKER)
    }

    /// Whether one side refuses the change of a parent for a free child, while the other waits for a locked child in the same table.
    async fn may_meet_either_child(&self, session: usize, sides: [&SessionProgress; 2]) -> bool {
        let refusal = sides.iter().find(|side| side.state() == Some("23503")).map(ToString::to_string);
        let children = refusal.as_deref().and_then(|text| text.split('"').nth(5));
        let condition = self.outcome.last_step(session).and_then(|step| step.sql.split_once(" WHERE "));
        let (Some(children), Some((_, condition)), true) = (children, condition, sides.iter().any(|side| side.waits()))
        else {
            return false;
        };
        let condition = condition.trim_end_matches(" RETURNING *");
        let rows = format!("{children} WHERE parent IN (SELECT id FROM parent WHERE {condition})");
        let probe = format!(
            "SELECT count(*) BETWEEN 1 AND (SELECT count(*) - 1 FROM {rows}) FROM (SELECT FROM {rows} FOR KEY SHARE SKIP LOCKED) free"
        );
        self.postgres.observer.column(&probe).await.is_ok_and(|answer| answer == ["t"])
    }

    /// Whether a shared lock waits in PostgreSQL only for other waiters, or gives up beside one, after a partial rollback.
    fn is_behind_waiter(&self, session: usize, expected: &[SessionProgress], actual: &SessionProgress) -> bool {
        let says = |session, words| self.outcome.last_step(session).is_some_and(|step| step.sql.contains(words));
        let is_queued = expected[session].waits()
            && self.beside(session).all(|other| expected[other].waits() || !self.postgres.waits_for(session, other));
        let skips = says(session, "SKIP LOCKED") && expected[session].has_skipped(actual, says(session, "LIMIT"));
        let gives_up = skips || expected[session].state() == Some("55P03");
        (is_queued || gives_up && self.beside(session).any(|other| expected[other].waits()))
            && says(session, " SHARE")
            && self.beside(session).any(|other| self.has_rolled_back[other])
    }

    /// Whether a session's statement may have met a lock of a transaction with a restart.
    fn meets_restarted(&self, session: usize, expected: &SessionProgress, actual: &SessionProgress) -> bool {
        let sql = self.outcome.last_step(session).map_or("", |step| &step.sql);
        // Only under a limit can another row take the place of a skipped one.
        let skips = sql.contains("SKIP LOCKED") && actual.has_skipped(expected, sql.contains("LIMIT"));
        let gives_up = skips || actual.state() == Some("55P03");
        let mut restarted = self.beside(session).filter(|other| self.has_restarted[*other]);
        restarted.any(|other| gives_up || self.quorate.waits_for(session, other))
    }

    /// The other sessions that are in a transaction.
    fn beside(&self, session: usize) -> impl Iterator<Item = usize> {
        (0..SESSIONS).filter(move |other| *other != session && self.quorate.is_in_transaction(*other))
    }

    async fn compare_tables(&self) -> Result<(), StopReason> {
        let rows = async |side: &ComparedDatabase| side.observer.column("TABLE contents").await.map(Answer::lines);
        let (expected, actual) = futures::try_join!(rows(self.postgres), rows(self.quorate))?;
        if expected.difference(&actual, &[]).is_none() {
            return Ok(());
        }
        let difference = Difference { subject: "rows of the tables", sql: String::new(), expected, actual };
        Err(StopReason::Differs { outline: difference.subject.to_owned(), details: difference.to_string() })
    }
}

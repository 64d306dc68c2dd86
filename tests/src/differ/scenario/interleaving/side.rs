//! The sessions of a story on one server or cluster, and which of them wait.

use super::story::{SESSIONS, SET_LEVEL, Step, Story};
use crate::differ::answer::{Answer, Row};
use crate::differ::scenario::connection::{Connection, Reply, RunningStatement};
use crate::differ::scenario::databases::connect;
use futures::future::join_all;
use std::fmt;
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tokio_postgres::Config;

/// Interval at which the server is asked for its waits.
const POLL_INTERVAL: Duration = Duration::from_millis(15);
/// A statement hangs if it neither ends nor waits for an idle transaction within this time.
const HANG_TIMEOUT: Duration = Duration::from_secs(30);

/// Each schema has all tables. Quorate's are split in the second.
const SCHEMAS: [&str; 2] = ["whole", "split"];
const SPLITS: [(&str, u32); 4] = [("item", 3), ("parent", 2), ("bill", 0), ("account", 2)];

/// The state of a session after a step.
#[derive(Clone, Debug)]
pub(super) enum SessionProgress {
    Idle,
    Ended(Reply),
    Waits,
    /// Also the state in a deadlock that the server does not break.
    Hangs,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Block {
    None,
    Open,
    Failed,
}

struct Session {
    connection: Connection,
    /// The statement whose reply has not been taken yet.
    running: Option<RunningStatement>,
    block: Block,
    has_savepoint: bool,
    /// The process IDs that the statement was last seen waiting for.
    blockers: Vec<String>,
}

pub(super) struct ComparedDatabase {
    sessions: Vec<Session>,
    /// A further session, which is never in a transaction block.
    pub observer: Connection,
}

impl Session {
    fn is_busy(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.peek().is_none())
    }

    fn block(&self) -> Block {
        match self.running.as_ref().and_then(RunningStatement::peek).and_then(|reply| reply.tag.chars().last()) {
            Some('T') => Block::Open,
            Some('E') => Block::Failed,
            Some(_) => Block::None,
            None => self.block,
        }
    }
}

impl ComparedDatabase {
    pub async fn postgres(server: &Config, prefix: &str) -> Result<ComparedDatabase, String> {
        let side = ComparedDatabase::open(std::slice::from_ref(server), prefix).await?;
        side.set("SET deadlock_timeout = '10ms'; SET jit = off; SET synchronous_commit = off").await?;
        Ok(side)
    }

    pub async fn quorate(nodes: &[Config], prefix: &str) -> Result<ComparedDatabase, String> {
        let side = ComparedDatabase::open(nodes, prefix).await?;
        for (table, id) in SPLITS {
            side.observer.rows(&format!("ALTER TABLE split.{table} SPLIT AT VALUES ({id})")).await?;
        }
        Ok(side)
    }

    async fn open(nodes: &[Config], prefix: &str) -> Result<ComparedDatabase, String> {
        let (observer, tables) = (connect(&nodes[0], prefix, "story").await?, include_str!("schema.sql"));
        for schema in SCHEMAS {
            observer.rows(&format!("CREATE SCHEMA {schema}; SET search_path = {schema};\n{tables}")).await?;
        }
        let mut sessions = Vec::new();
        // With two gateways, a story has both sessions that share one and sessions that do not.
        for node in nodes.iter().take(2).cycle().take(SESSIONS) {
            let connection = connect(node, prefix, "story").await?;
            let (running, has_savepoint, blockers) = Default::default();
            sessions.push(Session { connection, running, block: Block::None, has_savepoint, blockers });
        }
        Ok(ComparedDatabase { sessions, observer })
    }

    async fn set(&self, settings: &str) -> Result<(), String> {
        for connection in self.sessions.iter().map(|session| &session.connection).chain([&self.observer]) {
            connection.rows(settings).await?;
        }
        Ok(())
    }

    /// Puts the first rows and settings back.
    pub async fn begin(&self, story: &Story) -> Result<(), String> {
        let schema = SCHEMAS[usize::from(story.is_split)];
        self.set(&format!("SET search_path = {schema}; {SET_LEVEL}'read committed'")).await?;
        self.observer.rows(&format!("CALL {schema}.refill()")).await.map(drop)
    }

    /// Switches the rules of Quorate's optimizer as the story says.
    pub async fn choose_rules(&self, story: &Story) -> Result<(), String> {
        self.set(if story.is_unfused { "SET optimizer_rules_off = 'point_plan'" } else { "RESET optimizer_rules_off" })
            .await
    }

    /// Ends the statements and transactions that a story has left.
    pub async fn end(&mut self) -> Result<(), String> {
        for at in 0..SESSIONS {
            self.cancel(at).await?;
        }
        self.take();
        for session in self.sessions.iter_mut().filter(|session| session.block != Block::None) {
            session.connection.rows("ROLLBACK").await?;
            session.block = Block::None;
        }
        Ok(())
    }

    /// Whether the session is free, and the step makes sense in the state of its transaction.
    pub fn accepts(&self, step: &Step) -> bool {
        let session = &self.sessions[step.session];
        let fits = match session.block {
            _ if step.sql == "ROLLBACK TO s" && !session.has_savepoint => false,
            Block::None => !step.releases_locks() && !step.sql.starts_with("SAVEPOINT"),
            Block::Open => step.sql != "BEGIN" && !step.sql.starts_with(SET_LEVEL),
            Block::Failed => step.releases_locks(),
        };
        fits && session.running.is_none()
    }

    pub fn is_in_transaction(&self, session: usize) -> bool {
        self.sessions[session].block != Block::None || self.sessions[session].running.is_some()
    }

    pub fn is_idle(&self) -> bool {
        !(0..SESSIONS).any(|session| self.is_in_transaction(session))
    }

    pub fn waits_for(&self, waiter: usize, holder: usize) -> bool {
        self.sessions[waiter].blockers.contains(&self.sessions[holder].connection.pid)
    }

    /// Sends a statement, and settles.
    pub async fn play(&mut self, step: &Step) -> Result<(), String> {
        let session = &mut self.sessions[step.session];
        session.has_savepoint = step.sql == "SAVEPOINT s" || session.has_savepoint && session.block != Block::None;
        session.running = Some(session.connection.start(&step.sql));
        self.settle().await
    }

    /// Cancels the session's statement if it has one, and awaits its end.
    pub async fn cancel(&self, session: usize) -> Result<(), String> {
        let Session { connection, running, .. } = &self.sessions[session];
        let Some(running) = running.clone().filter(|running| running.peek().is_none()) else { return Ok(()) };
        self.observer.rows(&format!("SELECT pg_cancel_backend({})", connection.pid)).await?;
        timeout(HANG_TIMEOUT, running).await.map(drop).map_err(|_| "a cancelled statement does not end".to_owned())
    }

    /// Whether all statements end within this time.
    pub async fn ends_within(&self, time: Duration) -> bool {
        timeout(time, join_all(self.sessions.iter().filter_map(|session| session.running.clone()))).await.is_ok()
    }

    /// Returns when each statement has ended, waits for an idle transaction, or hangs.
    pub async fn settle(&mut self) -> Result<(), String> {
        let (deadline, mut before) = (Instant::now() + HANG_TIMEOUT, None);
        while !self.ends_within(POLL_INTERVAL).await && Instant::now() < deadline {
            let busy: Vec<usize> = (0..SESSIONS).filter(|at| self.sessions[*at].is_busy()).collect();
            for at in &busy {
                let query = format!("SELECT unnest(pg_blocking_pids({}))", self.sessions[*at].connection.pid);
                self.sessions[*at].blockers = self.observer.column(&query).await?;
            }
            // The answers are no consistent snapshot, so a wait must show twice.
            let blocked = busy.iter().all(|at| self.is_blocked(*at, SESSIONS)).then_some(busy);
            if blocked.is_some() && blocked == before {
                break;
            }
            before = blocked;
        }
        Ok(())
    }

    /// Whether each chain of waits from this session ends at an idle transaction within `depth` links.
    fn is_blocked(&self, waiter: usize, depth: usize) -> bool {
        let stays = |pid: &String| match self.sessions.iter().position(|session| session.connection.pid == *pid) {
            Some(holder) if self.sessions[holder].is_busy() => self.is_blocked(holder, depth - 1),
            Some(holder) => self.sessions[holder].block() != Block::None,
            None => false,
        };
        let session = &self.sessions[waiter];
        depth > 0 && session.is_busy() && !session.blockers.is_empty() && session.blockers.iter().all(stays)
    }

    pub fn progress(&self) -> [SessionProgress; SESSIONS] {
        std::array::from_fn(|at| {
            let is_blocked = self.is_blocked(at, SESSIONS);
            match self.sessions[at].running.as_ref().map(RunningStatement::peek) {
                None => SessionProgress::Idle,
                Some(Some(reply)) => SessionProgress::Ended(reply.clone()),
                Some(None) if is_blocked => SessionProgress::Waits,
                Some(None) => SessionProgress::Hangs,
            }
        })
    }

    /// Returns the progress, and frees the sessions whose statements have ended.
    pub fn take(&mut self) -> [SessionProgress; SESSIONS] {
        let all = self.progress();
        for (session, progress) in self.sessions.iter_mut().zip(&all) {
            if let SessionProgress::Ended(_) = progress {
                (session.block, session.running) = (session.block(), None);
            }
        }
        all
    }
}

impl SessionProgress {
    pub fn waits(&self) -> bool {
        matches!(self, SessionProgress::Waits)
    }

    /// The SQLSTATE of a statement that has failed.
    pub fn state(&self) -> Option<&str> {
        if let SessionProgress::Ended(reply) = self { reply.answer.state() } else { None }
    }

    /// Whether the statement has succeeded without returning or writing a row.
    pub fn has_no_rows(&self) -> bool {
        matches!(self, SessionProgress::Ended(reply) if reply.tag.contains(" 0,"))
    }

    /// Whether it lacks a row of `expected`. It may have other rows only if it `replaces` those that it lacks.
    pub fn has_skipped(&self, expected: &SessionProgress, replaces: bool) -> bool {
        let (Some(actual), Some(expected)) = (self.rows(), expected.rows()) else { return false };
        expected.iter().any(|row| !actual.contains(row))
            && actual.len() <= expected.len()
            && (replaces || actual.iter().all(|row| expected.contains(row)))
    }

    fn rows(&self) -> Option<&[Row]> {
        match self {
            SessionProgress::Ended(Reply { answer: Answer::Rows { rows, .. }, .. }) => Some(rows),
            SessionProgress::Ended(Reply { answer: Answer::Done(_), .. }) => Some(&[]),
            _ => None,
        }
    }

    pub fn agrees_with(&self, other: &SessionProgress) -> bool {
        match (self, other) {
            (SessionProgress::Ended(left), SessionProgress::Ended(right)) => {
                left.tag == right.tag && left.answer.difference(&right.answer, &[]).is_none()
            }
            (SessionProgress::Idle, SessionProgress::Idle) | (SessionProgress::Waits, SessionProgress::Waits) => true,
            _ => false,
        }
    }

    pub fn outline(&self) -> &str {
        match self {
            SessionProgress::Idle => "is idle",
            SessionProgress::Ended(reply) => reply.answer.state().unwrap_or("answers"),
            SessionProgress::Waits => "waits",
            SessionProgress::Hangs => "hangs",
        }
    }
}

impl fmt::Display for SessionProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SessionProgress::Ended(Reply { answer: Answer::Done(_), tag, .. }) => f.write_str(tag),
            SessionProgress::Ended(reply) => write!(f, "{}", reply.answer),
            _ => f.write_str(self.outline()),
        }
    }
}

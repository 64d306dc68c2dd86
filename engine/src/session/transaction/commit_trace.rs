//! SHOW COMMIT TRACE FOR LAST TRANSACTION, and what EXPLAIN (ANALYZE, TXN) adds: how a transaction was committed.
//!
//! ```text
//!   at        took      event                                             range  key                raft_index
//!   0.000 ms  0.000 ms  attempt 1.5c0f.7, FAST: 2 ranges, one round
//!   0.001 ms  0.210 ms  commit ID 1042
//!   0.213 ms  1.330 ms  prepare: PREPARED                                 r12    /account/pkey/1    87
//!   0.214 ms  1.402 ms  prepare: PREPARED                                 r15    /account/pkey/9    45
//!   1.617 ms            committed at 1042, read at 1040; 1 Raft round, 2 messages
//! ```

use crate::session::{ColumnDesc, Row, Session};
use quorate_exec::cluster::{KeyRedactor, recorded_key_text};
use quorate_exec::monitor::{CommitSample, CommitStep};
use quorate_planner::catalog::CatalogView;
use quorate_planner::plan::OutputColumn;
use quorate_txn::api::RegisterState;
use quorate_txn::trace::{ParticipantAnswer, RequestPhase, TraceEvent, TraceStep};
use quorate_txn::{CommitInfo, CommitPath, TxnId};
use quorate_types::{Type, Value};
use std::sync::Arc;
use std::time::Duration;

/// Writes a key for the reader of a trace.
type KeyFormatter<'a> = &'a dyn Fn(&[u8]) -> String;

/// The last transaction of a session that committed.
#[derive(Clone, Debug)]
pub(in crate::session) struct LastCommit {
    pub committed: CommitInfo,
    pub read_id: TxnId,
    /// The catalog that names the tables that it wrote.
    pub view: Arc<CatalogView>,
}

impl LastCommit {
    /// The commit as `quorate.recent_commits` and `quorate.commit_steps` show it; only the first steps of a large one.
    pub(in crate::session) fn to_commit_sample(&self, time: i64, pid: i32) -> CommitSample {
        const MAX_SAMPLED_STEPS: usize = 48;
        let CommitInfo { commit_id, path, trace } = &self.committed;
        let step = |step: &TraceStep| CommitStep {
            at: step.at,
            took: step.took,
            event: step_event_text(step),
            place: step_location(step, &|key| recorded_key_text(&self.view, key))
                .map(|(range, key, _)| (range, key.chars().take(200).collect())),
        };
        CommitSample {
            time,
            commit_id: commit_id.map_or(0, |id| id.0),
            path: path.name().to_owned(),
            description: path.to_string(),
            ranges: path.ranges() as u64,
            rounds: trace.rounds.into(),
            took: trace.took,
            pid,
            steps: trace.steps.iter().take(MAX_SAMPLED_STEPS).map(step).collect(),
        }
    }

    /// The trace as `quorate.slow_statements` shows it; of a large commit, its beginning.
    pub(in crate::session) fn recorded_trace(&self) -> String {
        const MAX_TRACE_LINES: usize = 24;
        let mut lines = self.trace_lines(&|key| recorded_key_text(&self.view, key));
        lines.truncate(MAX_TRACE_LINES);
        lines.join("\n")
    }

    fn trace_lines(&self, key_text: KeyFormatter<'_>) -> Vec<String> {
        let mut lines = vec![format!("Commit: {}", self.committed.path)];
        for step in &self.committed.trace.steps {
            if let TraceEvent::Attempt { path, .. } = step.event
                && path == self.committed.path
            {
                continue;
            }
            let (at, took) = (milliseconds(step.at), milliseconds(step.took));
            let place =
                step_location(step, key_text).map(|(range, key, _)| format!(" r{range} {key}")).unwrap_or_default();
            lines.push(format!("  +{at} {}{place} ({took})", step_event_text(step)));
        }
        lines.push(format!("  +{} {}", milliseconds(self.committed.trace.took), summary(self)));
        lines
    }
}

/// Columns of SHOW COMMIT TRACE.
pub(in crate::session) fn columns() -> Arc<[ColumnDesc]> {
    let column = |(name, ty): (&str, Type)| OutputColumn { name: name.to_owned(), ty, origin: None };
    let columns = [
        ("at", Type::Text),
        ("took", Type::Text),
        ("event", Type::Text),
        ("range", Type::Int8),
        ("key", Type::Text),
        ("raft_index", Type::Int8),
    ];
    crate::session::statement::prepared::describe_columns(&columns.map(column))
}

impl Session {
    /// Rows of SHOW COMMIT TRACE; none before anything was committed.
    pub(in crate::session) fn show_commit_trace(&self) -> Vec<Row> {
        let Some(last) = &self.last_commit else { return Vec::new() };
        let key_text = |key: &[u8]| self.key_viewer(last).key_text(key);
        let mut rows: Vec<Row> = last.committed.trace.steps.iter().map(|step| trace_row(step, &key_text)).collect();
        let took = text(milliseconds(last.committed.trace.took));
        rows.push(vec![took, Value::Null, text(summary(last)), Value::Null, Value::Null, Value::Null]);
        rows
    }

    /// The trace of the last commit as lines for EXPLAIN.
    pub(in crate::session) fn explain_commit(&self) -> Vec<String> {
        self.last_commit
            .as_ref()
            .map_or_else(Vec::new, |last| last.trace_lines(&|key| self.key_viewer(last).key_text(key)))
    }

    /// Shows keys by the rights of the session's role: triggers and definers write keys that it may not read.
    fn key_viewer<'a>(&'a self, last: &'a LastCommit) -> KeyRedactor<'a> {
        KeyRedactor { actor: &self.identity.actor, catalog: &last.view, rights: &last.view }
    }
}

fn trace_row(step: &TraceStep, key_text: KeyFormatter<'_>) -> Row {
    let (range, key, index) = match step_location(step, key_text) {
        Some((range, key, index)) => {
            (integer_value(range), text(key), if index > 0 { integer_value(index) } else { Value::Null })
        }
        None => (Value::Null, Value::Null, Value::Null),
    };
    vec![text(milliseconds(step.at)), text(milliseconds(step.took)), text(step_event_text(step)), range, key, index]
}

/// Range, key and Raft index of a participant's answer.
fn step_location(step: &TraceStep, key_text: KeyFormatter<'_>) -> Option<(u64, String, u64)> {
    match &step.event {
        TraceEvent::Answered { range, part_key, index, .. } => Some((range.0, key_text(part_key), *index)),
        _ => None,
    }
}

fn step_event_text(step: &TraceStep) -> String {
    match &step.event {
        TraceEvent::Attempt { attempt, path } => format!("attempt {attempt}, {path}"),
        TraceEvent::CommitId(id) => format!("commit ID {id}"),
        TraceEvent::Refreshed { spans, valid: true } => format!("{spans} reads hold at it"),
        TraceEvent::Refreshed { spans, valid: false } => format!("of {spans} reads one does not hold at it"),
        TraceEvent::Answered { phase, said, .. } => {
            format!("{}: {}", phase_name(*phase), participant_answer_text(*said))
        }
        TraceEvent::Terminated { commit_id: Some(id) } => format!("asked every register: committed at {id}"),
        TraceEvent::Terminated { commit_id: None } => "asked every register: aborted".to_owned(),
    }
}

fn phase_name(phase: RequestPhase) -> &'static str {
    match phase {
        RequestPhase::CommitOne => "commit",
        RequestPhase::PrepareFast => "prepare",
        RequestPhase::Spill => "intents",
        RequestPhase::Reserve => "keys",
        RequestPhase::Fill => "rows",
        RequestPhase::CanCommit => "can commit",
        RequestPhase::PreCommit => "pre-commit",
        RequestPhase::PreAbort => "pre-abort",
    }
}

fn participant_answer_text(said: ParticipantAnswer) -> &'static str {
    match said {
        ParticipantAnswer::Register(state) => state_name(state),
        ParticipantAnswer::Refused(why) => why,
    }
}

/// The display name of a register's state.
pub(super) fn state_name(state: RegisterState) -> &'static str {
    match state {
        RegisterState::None => "NONE",
        RegisterState::Pending => "PENDING",
        RegisterState::Prepared => "PREPARED",
        RegisterState::PreCommit => "PRECOMMIT",
        RegisterState::PreAbort => "PREABORT",
        RegisterState::Committed => "COMMITTED",
        RegisterState::Aborted => "ABORTED",
    }
}

fn summary(last: &LastCommit) -> String {
    let CommitInfo { commit_id, path, trace } = &last.committed;
    let read = last.read_id;
    match (path, commit_id) {
        (CommitPath::ReadOnly, _) | (_, None) => format!("read-only at {read}; 0 Raft rounds"),
        (_, Some(id)) => {
            let rounds = if trace.rounds == 1 { "round" } else { "rounds" };
            format!("committed at {id}, read at {read}; {} Raft {rounds}, {} messages", trace.rounds, trace.messages)
        }
    }
}

pub(in crate::session) fn milliseconds(time: Duration) -> String {
    format!("{:.3} ms", time.as_secs_f64() * 1_000.0)
}

fn text(text: impl Into<crate::sql::types::Text>) -> Value {
    Value::Text(text.into())
}

fn integer_value(number: u64) -> Value {
    Value::Int8(i64::try_from(number).unwrap_or(i64::MAX))
}

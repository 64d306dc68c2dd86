//! The record of one play of a story.

use super::side::SessionProgress;
use super::story::Step;

/// The reason for which a story ends early.
pub(super) enum StopReason {
    /// Shrinking keeps the outline, so that it does not slip to another fault. The details are lines of comments.
    Differs { outline: String, details: String },
    /// The sides are in different states for a reason that is explained.
    Explained(&'static str),
    /// A statement of the tester itself has failed.
    Broken(String),
}

impl From<String> for StopReason {
    fn from(message: String) -> StopReason {
        StopReason::Broken(message)
    }
}

#[derive(Default)]
pub(super) struct StoryOutcome {
    /// The steps that were not passed over.
    pub steps: Vec<Step>,
    /// Those steps as a script, with Quorate's waits and errors as comments.
    pub script: String,
    /// The number of statements that have waited.
    pub waits: u64,
    /// The places in the story of a statement that waited, and of a step with which its blocker released locks.
    pub wakeups: Vec<(usize, usize)>,
    /// The number of statements that PostgreSQL got only after their wait.
    pub restarts: u64,
    /// The story has stopped at a lock of a transaction with such a statement.
    pub meets_restarted: bool,
    pub stop: Option<StopReason>,
}

impl StoryOutcome {
    pub fn add_step(&mut self, step: &Step) {
        self.steps.push(step.clone());
        self.script += &format!("{step}\n");
    }

    /// Records the state of Quorate's sessions after a step of the session `mover`.
    pub fn add_progress(&mut self, mover: usize, all: &[SessionProgress]) {
        self.waits += u64::from(all[mover].waits());
        for (session, progress) in all.iter().enumerate() {
            let is_news = match progress {
                SessionProgress::Ended(_) => session != mover || progress.state().is_some(),
                SessionProgress::Waits => session == mover,
                SessionProgress::Idle | SessionProgress::Hangs => false,
            };
            if is_news {
                self.script += &format!("        -- {}: {}\n", session + 1, progress.outline());
            }
        }
    }

    pub fn last_step(&self, session: usize) -> Option<&Step> {
        self.steps.iter().rfind(|step| step.session == session)
    }

    /// The first word of the session's last statement.
    pub fn verb(&self, session: usize) -> &str {
        self.last_step(session).and_then(|step| step.sql.split(' ').next()).unwrap_or_default()
    }

    /// The outline of the difference, if there is one.
    pub fn outline(&self) -> Option<&str> {
        if let Some(StopReason::Differs { outline, .. }) = &self.stop { Some(outline) } else { None }
    }
}

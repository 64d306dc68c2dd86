//! Plays a story with mixed levels on Quorate alone: above READ COMMITTED, its waits and refusals are not PostgreSQL's.
//!
//! The view `violations` stays empty, no statement hangs, and a session at READ COMMITTED never gets 40001.

use super::outcome::{StopReason, StoryOutcome};
use super::side::{ComparedDatabase, SessionProgress};
use super::story::{SESSIONS, SET_LEVEL, Step};

/// The errors of all levels: of constraints, a missing savepoint and a deadlock.
const ORDINARY: [&str; 5] = ["23503", "23505", "23P01", "3B001", "40P01"];

pub(super) async fn play(
    quorate: &mut ComparedDatabase,
    steps: &[Step],
    outcome: &mut StoryOutcome,
) -> Result<(), StopReason> {
    let mut has_one_snapshot = [false; SESSIONS];
    for step in steps {
        if !quorate.accepts(step) {
            continue;
        }
        outcome.add_step(step);
        quorate.play(step).await?;
        let all = quorate.take();
        outcome.add_progress(step.session, &all);
        if let Some(at) = (0..SESSIONS).find(|at| !is_allowed(&all[*at], outcome.last_step(*at), has_one_snapshot[*at]))
        {
            let level = if has_one_snapshot[at] { "above" } else { "at" };
            let outline = format!("{} {level} READ COMMITTED: {}", outcome.verb(at), all[at].outline());
            return Err(StopReason::Differs { outline, details: format!("-- session {}: {}\n", at + 1, all[at]) });
        }
        if let Some(level) = step.sql.strip_prefix(SET_LEVEL) {
            has_one_snapshot[step.session] = level != "'read committed'";
        } else if quorate.is_idle() {
            // A read beside open transactions would push their commit IDs, and so hide one that is too low.
            if let Some(outline) = quorate.observer.column("TABLE violations").await?.pop() {
                return Err(StopReason::Differs { outline, details: String::new() });
            }
        }
    }
    Ok(())
}

fn is_allowed(progress: &SessionProgress, step: Option<&Step>, has_one_snapshot: bool) -> bool {
    match progress.state() {
        Some("40001") => has_one_snapshot,
        Some("55P03") => step.is_some_and(|step| step.sql.contains("NOWAIT")),
        Some(state) => ORDINARY.contains(&state),
        None => !matches!(progress, SessionProgress::Hangs),
    }
}

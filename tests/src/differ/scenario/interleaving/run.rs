//! From stories to the shortest scripts that show their differences, and the report of a run.

use super::compared::{self, DelayedStatements};
use super::mixed;
use super::outcome::{StopReason, StoryOutcome};
use super::side::ComparedDatabase;
use super::story::{Step, Story};
use crate::differ::scenario::databases::in_fresh_databases;
use crate::differ::scenario::servers::Servers;
use crate::differ::scenario::shrink::shrink;
use std::collections::BTreeMap;
use std::fmt;

const RESTART: &str = "PostgreSQL answers as Quorate does if the statement starts again after its wait";
const RECHECKED_ROW: &str =
    "after a restart with other rows, the row that was waited for stays locked, as after PostgreSQL's recheck";

/// Number of stories that share their tables. Old versions of the rows slow them down.
const STORIES_PER_DATABASE: usize = 200;

/// Plays stories, prints the first difference of each kind, and keeps the report.
pub struct InterleavingRunner<'a> {
    pub servers: &'a Servers,
    /// Replays that the shrinking of one difference may take.
    pub replays: usize,
    /// Whether each story is printed.
    pub verbose: bool,
    pub report: Report,
}

/// The outcome of all stories so far.
#[derive(Debug, Default)]
pub struct Report {
    pub stories: u64,
    /// Stories that were played to their end.
    pub finished: u64,
    pub statements: usize,
    /// Statements that have waited for a lock.
    pub waits: u64,
    /// Statements that differ from PostgreSQL's only in that they started again.
    pub restarts: u64,
    /// Stories that ended at an explained difference, by its name.
    pub explained: BTreeMap<&'static str, u64>,
    /// The names of the stories with unexplained differences, by outline.
    pub differences: BTreeMap<String, Vec<String>>,
}

impl InterleavingRunner<'_> {
    /// Plays stories, each of which comes with its name.
    ///
    /// # Errors
    /// A story could not be made, or a server is gone or refuses a statement of the tester itself.
    pub async fn play(&mut self, stories: impl Iterator<Item = (String, Result<Story, String>)>) -> Result<(), String> {
        let (servers, mut stories) = (self.servers, stories.peekable());
        while stories.peek().is_some() {
            in_fresh_databases(servers, async |prefix| {
                let postgres = ComparedDatabase::postgres(&servers.postgres, prefix).await?;
                let mut sides = [postgres, ComparedDatabase::quorate(&servers.quorate, prefix).await?];
                for (name, story) in stories.by_ref().take(STORIES_PER_DATABASE) {
                    let named = |message: String| format!("{name}: {message}");
                    self.judge(&mut sides, &name, &story.map_err(named)?).await.map_err(named)?;
                }
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    async fn judge(&mut self, sides: &mut [ComparedDatabase; 2], name: &str, story: &Story) -> Result<(), String> {
        let outcome = play_with_restarts(sides, story).await?;
        if self.verbose {
            print(name, story, &outcome);
        }
        let new = outcome.outline().filter(|it| !self.report.differences.contains_key(*it)).map(str::to_owned);
        self.report.add(name, &outcome);
        let Some(outline) = new else { return Ok(()) };
        let differs = async |steps: Vec<Step>| {
            let again = play_with_restarts(sides, &Story { steps, ..*story }).await?;
            Ok((again.outline() == Some(outline.as_str())).then_some(again))
        };
        print(name, story, &shrink(outcome, |it| it.steps.as_slice(), self.replays, differs).await?);
        Ok(())
    }
}

fn print(name: &str, story: &Story, outcome: &StoryOutcome) {
    let verdict = match &outcome.stop {
        Some(StopReason::Differs { outline, details }) => format!("-- UNEXPLAINED {outline}\n{details}"),
        Some(StopReason::Explained(reason)) => format!("-- explained: {reason}\n"),
        _ => String::new(),
    };
    println!("-- {name}\n{}{}{verdict}", story.head(), outcome.script);
}

/// Plays a story. After a wait PostgreSQL checks the changed row again, while Quorate may start the whole statement again.
/// So a story that differs is repeated with PostgreSQL getting such a statement late, for as long as that takes it further.
async fn play_with_restarts(sides: &mut [ComparedDatabase; 2], story: &Story) -> Result<StoryOutcome, String> {
    let mut restarts = DelayedStatements::new();
    let mut best = play_once(sides, story, &restarts).await?;
    let mut untried = best.wakeups.clone();
    while best.outline().is_some()
        && let Some((waiter, wakeup)) = untried.pop()
    {
        let mut more = restarts.clone();
        if more.insert(waiter, wakeup) == Some(wakeup) {
            continue;
        }
        let outcome = play_once(sides, story, &more).await?;
        if (outcome.steps.len(), outcome.outline().is_none()) > (best.steps.len(), false) {
            untried.clone_from(&outcome.wakeups);
            (best, restarts) = (outcome, more);
        }
    }
    // PostgreSQL lacks that lock only because it got the statement late.
    if best.meets_restarted {
        best.stop = Some(StopReason::Explained(RECHECKED_ROW));
    }
    Ok(best)
}

async fn play_once(
    sides: &mut [ComparedDatabase; 2],
    story: &Story,
    restarts: &DelayedStatements,
) -> Result<StoryOutcome, String> {
    futures::try_join!(sides[0].begin(story), sides[1].begin(story))?;
    sides[1].choose_rules(story).await?;
    let (steps, mut outcome) = (story.steps_to_the_end(), StoryOutcome::default());
    let played = match story.is_mixed {
        true => mixed::play(&mut sides[1], &steps, &mut outcome).await,
        false => compared::play(sides, &steps, restarts, &mut outcome).await,
    };
    for side in sides {
        side.end().await?;
    }
    match played.err() {
        Some(StopReason::Broken(message)) => Err(message),
        stop => Ok(StoryOutcome { stop, ..outcome }),
    }
}

impl Report {
    fn add(&mut self, name: &str, outcome: &StoryOutcome) {
        self.stories += 1;
        self.finished += u64::from(outcome.stop.is_none());
        self.statements += outcome.steps.len();
        self.waits += outcome.waits;
        self.restarts += outcome.restarts;
        if let Some(StopReason::Explained(reason)) = outcome.stop {
            *self.explained.entry(reason).or_default() += 1;
        }
        if let Some(outline) = outcome.outline() {
            self.differences.entry(outline.to_owned()).or_default().push(name.to_owned());
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} stories, {} of them to their end", self.stories, self.finished)?;
        writeln!(f, "{} statements, {} of which waited", self.statements, self.waits)?;
        for (name, count) in self.explained.iter().chain([(&RESTART, &self.restarts)]) {
            writeln!(f, "{count:>7} explained: {name}")?;
        }
        for (outline, names) in &self.differences {
            writeln!(f, "{:>7} UNEXPLAINED {outline}, in {}", names.len(), names[..names.len().min(8)].join(", "))?;
        }
        writeln!(f, "{} unexplained differences", self.differences.values().map(Vec::len).sum::<usize>())
    }
}

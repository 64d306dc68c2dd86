//! From a seed to its story, from a difference to the shortest script that shows it, and the report of a run.

use super::author::StoryGenerator;
use super::coverage;
use super::databases::in_fresh_databases;
use super::difference::Difference;
use super::explained::{ORDER_OF_ROWS, ORDER_OF_SESSIONS};
use super::grammar::Grammar;
use super::player::{StopReason, StoryPlayer, StoryRecord};
use super::servers::Servers;
use super::shrink::shrink;
use super::step::{Check, Step, begins, is_open_after};
use super::vectors;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Statements after which the catalog is as before, so that the author need not ask again.
const KEEP_CATALOG: &[&str] =
    &["SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "WITH", "COPY", "CALL", "BEGIN", "EXECUTE", "FETCH", "GRANT"];

/// Statements after which the rows of the tables are not compared. The next comparison would show a change.
const KEEP_ROWS: &[&str] =
    &["SET", "RESET", "GRANT", "CREATE", "DISCARD", "PREPARE", "DEALLOCATE", "TABLE", "ALTER DEFAULT"];

/// Steps after which the streams are compared, and the publications change.
const STEPS_PER_STREAM: usize = 40;

/// Plays stories and keeps their report.
pub struct StoryRunner<'a> {
    pub servers: &'a Servers,
    pub grammar: Grammar,
    /// Replays that the shrinking of one difference may take.
    pub replays: usize,
    /// Whether each step is printed.
    pub verbose: bool,
    /// Whether Quorate's tables get vector indexes.
    pub vectors: bool,
    /// Whether logical replication is compared. A story then ends before its checks of Quorate alone.
    pub stream: bool,
    /// The rules of the optimizer that Quorate leaves out. With `None`, every fourth seed plays without `point_plan`.
    pub rules_off: Option<String>,
    pub report: Report,
}

/// The outcome of all stories so far.
#[derive(Debug, Default)]
pub struct Report {
    pub stories: u64,
    /// Stories that were played to their end.
    pub finished: u64,
    /// Statements that have succeeded on both sides, and those that have failed alike.
    pub statements: (u64, u64),
    /// The messages of logical replication that were compared.
    pub messages: u64,
    /// Explained differences, by name.
    pub explained: BTreeMap<String, u64>,
    /// Unexplained differences: the name of the story, an outline, and the script.
    pub differences: Vec<(String, String, String)>,
    /// The forms of [`coverage`] that have succeeded.
    pub covered: BTreeSet<&'static str>,
}

/// The steps that were played, and how they ended.
struct Outcome {
    steps: Vec<Step>,
    stop: Option<StopReason>,
    record: StoryRecord,
}

impl Outcome {
    fn difference(&self) -> Option<&Difference> {
        if let Some(StopReason::Differs(difference)) = &self.stop { Some(difference) } else { None }
    }
}

impl StoryRunner<'_> {
    /// Plays the story of a seed.
    ///
    /// # Errors
    /// A server is gone, or refuses a statement of the tester itself.
    pub async fn seed(&mut self, seed: u64) -> Result<(), String> {
        let mut author = StoryGenerator::new(&self.grammar, seed);
        let outcome = self.play(async |player, steps| self.write((&mut author, seed), player, steps).await).await?;
        self.judge(format!("seed {seed}"), outcome).await
    }

    /// Plays the steps of a script.
    ///
    /// # Errors
    /// As for [`StoryRunner::seed`].
    pub async fn script(&mut self, name: &str, steps: &[Step]) -> Result<(), String> {
        let outcome = self.replay(steps).await?;
        self.judge(name.to_owned(), outcome).await
    }

    async fn write(
        &self,
        (author, seed): (&mut StoryGenerator, u64),
        player: &mut StoryPlayer<'_>,
        steps: &mut Vec<Step>,
    ) -> Result<(), StopReason> {
        let rules_off = self.rules_off.as_deref().unwrap_or(if seed % 4 == 3 { "point_plan" } else { "" });
        if !rules_off.is_empty() {
            let step = Step::Check(Check::RulesOff, rules_off.to_owned());
            steps.push(step.clone());
            player.play(&step).await?;
        }
        let mut next_stream = 0;
        while let Some(step) = author.step() {
            if self.stream {
                let ends = matches!(step, Step::Check(Check::Dump, _));
                if ends || steps.len() >= next_stream && player.is_idle() {
                    next_stream = steps.len() + STEPS_PER_STREAM;
                    let argument = if ends { String::new() } else { (seed ^ (steps.len() as u64) << 20).to_string() };
                    let check = Step::Check(Check::Stream, argument);
                    steps.push(check.clone());
                    player.play(&check).await?;
                }
                match step {
                    _ if ends => return Err(StopReason::Finished),
                    // Only Quorate would have its changes.
                    Step::Check(Check::Undo, _) => continue,
                    _ => {}
                }
            }
            if let Step::Check(check, _) = &step {
                self.index_vectors(player, steps, if *check == Check::Dump { vectors::REMOVED } else { "" }).await?;
            }
            steps.push(step.clone());
            let before = player.record.succeeded.len();
            let played = player.play(&step).await;
            if self.verbose {
                let sql = if let Step::Both(_, sql) = &step { sql.clone() } else { String::new() };
                let answer = player.record.expected.get(&(sql, "answer")).filter(|it| it.state().is_some());
                println!("{step}{}", answer.map(|it| format!(" -- {it}")).unwrap_or_default());
            }
            played?;
            let Step::Both(_, sql) = &step else { continue };
            let has_succeeded = player.record.succeeded.len() > before;
            if (has_succeeded || sql == "COMMIT")
                && !begins(sql, KEEP_CATALOG)
                && let Some(facts) = player.facts(&self.grammar.facts).await?
            {
                author.learn(&facts);
            }
            if player.is_idle() && !begins(sql, KEEP_ROWS) {
                steps.push(Step::rows());
                player.play(&Step::rows()).await?;
            }
            if begins(sql, &["CREATE TABLE", "ALTER TABLE", "TRUNCATE"]) {
                self.index_vectors(player, steps, "").await?;
            }
        }
        Ok(())
    }

    /// Plays a step that the author knows nothing of, so that a seed has the same story with vector indexes as without.
    async fn index_vectors(
        &self,
        player: &mut StoryPlayer<'_>,
        steps: &mut Vec<Step>,
        argument: &str,
    ) -> Result<(), StopReason> {
        if !self.vectors {
            return Ok(());
        }
        let step = Step::Check(Check::Vectors, argument.to_owned());
        steps.push(step.clone());
        player.play(&step).await
    }

    async fn play(
        &self,
        story: impl AsyncFnOnce(&mut StoryPlayer<'_>, &mut Vec<Step>) -> Result<(), StopReason>,
    ) -> Result<Outcome, String> {
        in_fresh_databases(self.servers, async |prefix| {
            let mut player = StoryPlayer::open(self.servers, &self.grammar, prefix).await?;
            let mut steps = Vec::new();
            let stop = story(&mut player, &mut steps).await.err();
            Ok(Outcome { steps, stop, record: player.close().await? })
        })
        .await
    }

    async fn replay(&self, script: &[Step]) -> Result<Outcome, String> {
        self.play(async |player, steps| {
            for step in script {
                steps.push(step.clone());
                player.play(step).await?;
            }
            Ok(())
        })
        .await
    }

    async fn judge(&mut self, name: String, outcome: Outcome) -> Result<(), String> {
        self.report.add(&outcome.record);
        let explanation = match &outcome.stop {
            None | Some(StopReason::Finished) => {
                self.report.finished += 1;
                None
            }
            Some(StopReason::Explained(explanation)) => Some(explanation.clone()),
            Some(StopReason::Broken(message)) => return Err(format!("{name}: {message}")),
            Some(StopReason::Differs(_)) => self.investigate(name, outcome).await?.map(str::to_owned),
        };
        if let Some(explanation) = explanation {
            *self.report.explained.entry(explanation).or_default() += 1;
        }
        Ok(())
    }

    /// Explains a difference, or shrinks and reports it.
    async fn investigate(&mut self, name: String, outcome: Outcome) -> Result<Option<&'static str>, String> {
        let Some(outline) = outcome.difference().map(Difference::outline) else { return Ok(None) };
        // Replays need only the check that has failed. Without the others, a story that differs only now and then may
        // pass.
        let last = outcome.steps.len() - 1;
        let acting = [Check::Vectors, Check::Stream, Check::RulesOff];
        let only_compares = |step: &Step| matches!(step, Step::Check(check, _) if !acting.contains(check));
        let needed = outcome.steps.iter().enumerate().filter(|(at, step)| *at == last || !only_compares(step));
        let steps: Vec<Step> = needed.map(|(_, step)| step.clone()).collect();
        let found = match self.differs(&steps, &outline).await? {
            Some(again) => match self.second_opinion(&again).await? {
                Some(explanation) => return Ok(Some(explanation)),
                None => {
                    let differs = async |steps: Vec<Step>| self.differs(&steps, &outline).await;
                    shrink(again, |it| it.steps.as_slice(), self.replays, differs).await?
                }
            },
            None => outcome,
        };
        let lines: String = found.steps.iter().map(|step| format!("{step}\n")).collect();
        let script = format!("-- {name}\n{lines}{}", found.difference().map(ToString::to_string).unwrap_or_default());
        self.report.differences.push((name, outline, script));
        Ok(None)
    }

    async fn differs(&self, steps: &[Step], outline: &str) -> Result<Option<Outcome>, String> {
        let outcome = self.replay(steps).await?;
        Ok(outcome.difference().is_some_and(|it| it.outline() == outline).then_some(outcome))
    }

    /// Checks whether SQL leaves the outcome open, by replaying the story on PostgreSQL in other, equally valid ways.
    async fn second_opinion(&self, found: &Outcome) -> Result<Option<&'static str>, String> {
        let (Some(difference), steps) = (found.difference(), &found.steps) else { return Ok(None) };
        if !matches!(steps.last(), Some(Step::Both(..) | Step::Check(Check::Rows, _))) {
            return Ok(None);
        }
        let start = last_idle(steps);
        let key = (difference.sql.clone(), difference.subject);
        let answer = async |steps: &[Step]| Ok::<_, String>(self.replay(steps).await?.record.expected.remove(&key));
        if let Some((waiting, end)) = found.record.last_wait.filter(|(at, _)| *at >= start) {
            let (mut earlier, mut later) = (steps.clone(), steps.clone());
            earlier[start..=waiting].rotate_right(1);
            later[waiting..=end.min(steps.len() - 1)].rotate_left(1);
            for steps in [earlier, later] {
                if answer(&steps).await?.is_some_and(|answer| answer.difference(&difference.actual, &[]).is_none()) {
                    return Ok(Some(ORDER_OF_SESSIONS));
                }
            }
        }
        for order in ["id", "id DESC"] {
            let mut sorted = steps.clone();
            sorted.insert(start, Step::Check(Check::Reorder, order.to_owned()));
            if answer(&sorted).await?.is_some_and(|answer| answer.difference(&difference.expected, &[]).is_some()) {
                return Ok(Some(ORDER_OF_ROWS));
            }
        }
        Ok(None)
    }
}

/// The place of the last statement that begins outside of all transactions.
fn last_idle(steps: &[Step]) -> usize {
    let (mut open, mut last) = ([false; 2], 0);
    for (at, step) in steps.iter().enumerate() {
        if let Step::Both(session, sql) = step {
            last = if open == [false; 2] { at } else { last };
            open[*session] = is_open_after(open[*session], sql);
        }
    }
    last
}

impl Report {
    fn add(&mut self, record: &StoryRecord) {
        self.stories += 1;
        self.statements.0 += record.succeeded.len() as u64;
        self.statements.1 += record.failed;
        self.messages += record.messages;
        for (name, count) in &record.explained {
            *self.explained.entry(name.clone()).or_default() += count;
        }
        self.covered.extend(coverage::forms_of(&record.succeeded));
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (succeeded, failed) = self.statements;
        writeln!(f, "{} stories, {} of them to their end", self.stories, self.finished)?;
        writeln!(f, "{succeeded} statements succeeded, and {failed} failed alike on both sides")?;
        if self.messages > 0 {
            writeln!(f, "{} messages of logical replication were compared", self.messages)?;
        }
        for (name, count) in &self.explained {
            writeln!(f, "{count:>7} explained: {name}")?;
        }
        for (name, outline, _) in &self.differences {
            writeln!(f, "UNEXPLAINED {name}, {outline}")?;
        }
        writeln!(f, "{} unexplained differences", self.differences.len())
    }
}

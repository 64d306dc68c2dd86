//! The steps of a seed, and their form in a script.
//!
//! ```text
//!   -- mixed levels                                       these three lines are optional
//!   -- split tables
//!   -- without point_plan
//!   /* 1 */ BEGIN;
//!   /* 3 */ DELETE FROM item WHERE id = 1; -- one lock    the session, the statement, and the notes of rules.txt
//! ```

use crate::differ::scenario::grammar::{Expander, Rules, Variables, parse};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::fmt;

/// The built-in templates of statements.
pub const RULES: &str = include_str!("rules.txt");

pub(super) const SESSIONS: usize = 3;
pub(super) const SET_LEVEL: &str = "SET default_transaction_isolation = ";

const STEPS: usize = 40;
const MIXED: &str = "-- mixed levels";
const SPLIT: &str = "-- split tables";
const UNFUSED: &str = "-- without point_plan";

/// A statement of one session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub session: usize,
    pub sql: String,
    notes: String,
}

/// Statements of three sessions, in the order in which they are sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Story {
    /// Whether the sessions choose their levels, in which case PostgreSQL takes no part.
    pub(super) is_mixed: bool,
    /// Whether the rows lie in several ranges.
    pub(super) is_split: bool,
    /// Whether Quorate plays without the rule `point_plan`.
    pub(super) is_unfused: bool,
    pub(super) steps: Vec<Step>,
}

impl Step {
    fn new(session: usize, text: &str) -> Step {
        let (sql, notes) = text.split_once(" -- ").unwrap_or((text, ""));
        Step { session, sql: sql.trim_end_matches(';').to_owned(), notes: notes.to_owned() }
    }

    /// The rest of the note that begins with these words.
    pub fn note(&self, words: &str) -> Option<&str> {
        self.notes.split(", ").find_map(|note| note.strip_prefix(words))
    }

    pub fn may_write(&self) -> bool {
        ["INSERT", "UPDATE", "DELETE", "MERGE"].iter().any(|verb| self.sql.starts_with(verb))
    }

    /// Whether it ends a transaction, or the part since a savepoint.
    pub fn releases_locks(&self) -> bool {
        self.sql == "COMMIT" || self.sql.starts_with("ROLLBACK")
    }
}

impl Story {
    /// The story of a seed. Every third one has mixed levels, and every fourth one plays without `point_plan`.
    ///
    /// # Errors
    /// A template names a rule that does not exist.
    pub fn of_seed(rules: &str, seed: u64) -> Result<Story, String> {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut story =
            Story { is_mixed: seed % 3 == 2, is_split: rng.random(), is_unfused: seed % 4 == 3, steps: Vec::new() };
        let mut expander = Expander { rules: parse(rules), facts: Rules::new(), rng, counter: 0, tries: 0 };
        story.write(&mut expander).ok_or("a template names a rule that does not exist")?;
        Ok(story)
    }

    fn write(&mut self, expander: &mut Expander) -> Option<()> {
        let mut variables = Variables::new();
        let openings = expander.shuffled(if self.is_mixed { "mixed opening" } else { "opening" });
        let opening = expander.expand(openings.first()?, &mut variables, 0)?;
        self.steps.extend((!opening.is_empty()).then(|| Step::new(0, &opening)));
        if self.is_mixed {
            for (session, level) in (0..SESSIONS).zip(expander.expand("{levels}", &mut variables, 0)?.split(", ")) {
                self.steps.push(Step::new(session, &format!("{SET_LEVEL}'{level}'")));
            }
        }
        let habits = [(); SESSIONS].map(|()| expander.expand("{habit}", &mut variables, 0));
        let mut pending: [Vec<Step>; SESSIONS] = Default::default();
        for _ in 0..STEPS {
            let session = expander.rng.random_range(0..SESSIONS);
            if pending[session].is_empty() {
                let transaction = expander.expand(&format!("{{{}}}", habits[session].as_ref()?), &mut variables, 0)?;
                pending[session].extend(transaction.rsplit(" ; ").map(|text| Step::new(session, text)));
            }
            self.steps.extend(pending[session].pop());
        }
        Some(())
    }

    /// Reads a script.
    ///
    /// # Errors
    /// A statement does not begin with its session.
    pub fn of_script(text: &str) -> Result<Story, String> {
        let step = |line: &str| {
            let of = |session: usize| Some(Step::new(session, line.strip_prefix(&format!("/* {} */ ", session + 1))?));
            (0..SESSIONS).find_map(of).ok_or(format!("expected a session, such as /* 1 */, before: {line}"))
        };
        let lines = || text.lines().map(str::trim);
        let steps = lines().filter(|line| !line.is_empty() && !line.starts_with("--")).map(step);
        let has = |mark: &str| lines().any(|line| line == mark);
        let steps = steps.collect::<Result<_, _>>()?;
        Ok(Story { is_mixed: has(MIXED), is_split: has(SPLIT), is_unfused: has(UNFUSED), steps })
    }

    /// The steps, and enough rounds of COMMIT to end any chain of waits.
    pub(super) fn steps_to_the_end(&self) -> Vec<Step> {
        let commits = (0..SESSIONS * SESSIONS).map(|turn| Step::new(turn % SESSIONS, "COMMIT"));
        self.steps.iter().cloned().chain(commits).collect()
    }

    /// The lines of its script before the first step.
    pub(super) fn head(&self) -> String {
        let marks = [(self.is_mixed, MIXED), (self.is_split, SPLIT), (self.is_unfused, UNFUSED)];
        marks.into_iter().filter(|(applies, _)| *applies).flat_map(|(_, mark)| [mark, "\n"]).collect()
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dashes = if self.notes.is_empty() { "" } else { " -- " };
        write!(f, "/* {} */ {};{dashes}{}", self.session + 1, self.sql, self.notes)
    }
}

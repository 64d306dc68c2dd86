//! All sides with the same tables, and the checks that a statement can fail on them.
//!
//! ```text
//!   Check::Sides    all sides answer the same; after a statement that writes, its table holds the same
//!   Check::Parts    the rows with WHERE p, WHERE NOT p and WHERE p IS NULL are those without WHERE
//!   Check::Touched  an UPDATE or DELETE returns the keys that a SELECT with its WHERE shows
//! ```
//! The last two need one side only. A statement that writes is committed if all agree, else undone.

use super::answer::{Answer, DifferenceKind};
use super::excuses::{Disagreement, is_fault};
use super::planning::PlanningMode;
use super::scene::Dataset;
use super::side::{ComparedDatabase, EmbeddedSession, WAYS, WireSession};
use super::tree::{RenderVariant, StatementText, StatementTree};
use quorate::node::{MemoryStorage, NodeOptions, Storage};
use quorate::{Node, Result};
use quorate_net::runtime::Runtime;
use std::sync::Arc;
use std::time::Duration;

/// The property that is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// Sides agree.
    Sides,
    /// The rows for which the WHERE is true, false and NULL add up to all rows.
    Parts,
    /// A write touches the rows that a SELECT with its WHERE shows.
    Touched,
}

/// A statement and its check.
#[derive(Clone, Debug)]
pub struct Case {
    /// The statement.
    pub tree: StatementTree,
    /// The table that it writes to, if it writes.
    pub writes: Option<&'static str>,
    /// The property to check.
    pub check: Check,
}

/// Two answers that should be the same.
#[derive(Clone, Debug)]
pub struct Difference {
    /// The aspect in which they differ.
    pub kind: DifferenceKind,
    /// The statements that were answered, each with the side and its answer.
    pub answers: [(String, String, Answer); 2],
    /// The explanation, if the difference is acceptable.
    pub explained: Option<&'static str>,
}

/// The sides.
pub struct ComparedDatabases {
    sides: Vec<Box<dyn ComparedDatabase>>,
    clock: Runtime,
    /// If set, only the references and the side of this name take part.
    pub focus: Option<String>,
    /// The statement that took longest, with the side that it ran on.
    pub slowest: (Duration, String),
    /// How many statements all sides refused in the same way.
    pub refused: u64,
    /// How the optimized sides plan, from the next [`ComparedDatabases::set_up`] on.
    pub planning: PlanningMode,
    /// The seed that `planning` draws from.
    pub seed: u64,
}

impl ComparedDatabases {
    /// Quorate in all of its ways on a new database in memory, against PostgreSQL if there is an address.
    ///
    /// # Errors
    /// A database does not open.
    pub async fn open(postgres: Option<&str>) -> Result<ComparedDatabases> {
        let mut sides: Vec<Box<dyn ComparedDatabase>> = Vec::new();
        if let Some(config) = postgres {
            sides.push(Box::new(WireSession::to_postgres(config).await?));
        }
        // This storage stands in for a disk, so repeated scans take their columns from a cache.
        let storage = Storage::Held(Arc::new(MemoryStorage::with_crashes()));
        let node = Node::start(NodeOptions { storage, ..NodeOptions::memory() }).await?;
        let database = node.db();
        let wire = WireSession::to_quorate(node).await?;
        for way in WAYS {
            sides.push(Box::new(EmbeddedSession::open(&database, way).await?));
        }
        // The checks that need one side take the last.
        sides.insert(sides.len() - 1, Box::new(wire));
        Ok(ComparedDatabases::of(sides))
    }

    /// These sides. The first of Quorate is a reference for the later ones, and so is PostgreSQL, which must be first.
    pub fn of(sides: Vec<Box<dyn ComparedDatabase>>) -> ComparedDatabases {
        let (slowest, planning) = Default::default();
        ComparedDatabases { sides, focus: None, clock: Runtime::real(), slowest, refused: 0, planning, seed: 0 }
    }

    /// Lets operators spill beyond `size` on the optimized sides of Quorate; the plain one stays in memory, to be
    /// compared with.
    ///
    /// # Errors
    /// It is no size.
    pub async fn limit_memory(&mut self, size: &str) -> Result<()> {
        let setting = StatementText::of(&format!("SET operator_memory = '{}'", size.replace('\'', "''")));
        for side in &mut self.sides {
            if is_optimized(side.name())
                && let Answer::Failed { message, .. } = side.run(&setting).await
            {
                return Err(quorate::Error::new(quorate::SqlState::INVALID_PARAMETER_VALUE, message));
            }
        }
        Ok(())
    }

    /// Makes the tables of a scene on all sides.
    ///
    /// # Errors
    /// A side refuses it.
    pub async fn set_up(&mut self, scene: &Dataset) -> Result<()> {
        for at in self.active() {
            self.sides[at].set_up(scene).await?;
            for sql in self.planning_of(at, scene) {
                if let Answer::Failed { message, .. } = self.ask(at, &sql).await {
                    return Err(quorate::Error::new(quorate::SqlState::INVALID_PARAMETER_VALUE, message));
                }
            }
        }
        Ok(())
    }

    fn planning_of(&self, at: usize, scene: &Dataset) -> Vec<String> {
        if !is_optimized(self.sides[at].name()) {
            return Vec::new();
        }
        let tables: Vec<&str> = scene.tables.iter().map(|table| table.name).collect();
        self.planning.statements(self.seed, at, &tables)
    }

    /// The sides that take part.
    fn active(&self) -> Vec<usize> {
        let is_in_focus = |at: usize| self.focus.as_ref().is_none_or(|name| self.sides[at].name() == name);
        (0..self.sides.len()).filter(|at| self.is_reference(*at) || is_in_focus(*at)).collect()
    }

    /// Whether later sides are compared with this one. An excuse beside PostgreSQL must not hide that two plans differ.
    fn is_reference(&self, at: usize) -> bool {
        at == 0 || self.is_postgres(at - 1)
    }

    fn is_postgres(&self, at: usize) -> bool {
        self.sides[at].name() == WireSession::POSTGRES
    }

    /// A description of the side with this name.
    pub fn about(&self, name: &str, scene: &Dataset) -> String {
        let Some(at) = self.sides.iter().position(|side| side.name() == name) else { return String::new() };
        let mut parts = self.planning_of(at, scene);
        parts.push(self.sides[at].about());
        parts.join("; ")
    }

    /// The scene with the rows that the first side has now.
    pub async fn current(&mut self, scene: &Dataset) -> Dataset {
        let mut scene = scene.clone();
        for table in &mut scene.tables {
            if let Answer::Rows { rows, .. } = self.ask(0, &format!("SELECT * FROM {}", table.name)).await {
                table.rows = rows;
            }
        }
        scene
    }

    /// Checks a case. Its writes are committed if `keep` is set and the check passes.
    pub async fn check(&mut self, case: &Case, keep: bool) -> Option<Difference> {
        match case.check {
            Check::Sides => self.sides_agree(case, keep).await,
            Check::Parts if case.tree.has_where() => self.parts_are_whole(&case.tree).await,
            Check::Touched if case.tree.has_where() => self.touches_what_it_shows(&case.tree).await,
            Check::Parts | Check::Touched => None,
        }
    }

    async fn sides_agree(&mut self, case: &Case, keep: bool) -> Option<Difference> {
        let keys = case.tree.keys();
        let mut references: Vec<(usize, Vec<(String, Answer)>)> = Vec::new();
        let mut found: Option<Difference> = None;
        for at in self.active() {
            let answers = self.answers(at, case).await;
            let pairs =
                references.iter().flat_map(|(of, expected)| expected.iter().zip(&answers).map(move |it| (*of, it)));
            let different = pairs.filter_map(|(of, ((sql, left), (_, right)))| {
                let keys = if *sql == answered(case) { &keys[..] } else { &[] };
                self.difference((of, sql, left), (at, sql, right), keys)
            });
            // An unexplained difference counts more than others.
            found = found.into_iter().chain(different).min_by_key(|difference| difference.explained.is_some());
            if self.is_reference(at) {
                references.push((at, answers));
            }
            if found.as_ref().is_some_and(|found| found.explained.is_none()) {
                break;
            }
        }
        let is_refused = references.iter().flat_map(|(_, answers)| answers).any(|(_, answer)| answer.state().is_some());
        self.refused += u64::from(keep && is_refused && found.is_none());
        if case.writes.is_some() {
            let end = if keep && found.is_none() { "COMMIT" } else { "ROLLBACK" };
            for at in self.active() {
                self.ask(at, end).await;
            }
        }
        found
    }

    /// A side's answer to a statement, and afterwards the rows of the written table.
    async fn answers(&mut self, at: usize, case: &Case) -> Vec<(String, Answer)> {
        let text = self.text(at, &case.tree, RenderVariant::Written);
        let Some(table) = case.writes else {
            return vec![(answered(case), self.run(at, &text).await)];
        };
        self.ask(at, "BEGIN").await;
        let answer = self.run(at, &text).await;
        let failed = matches!(answer, Answer::Failed { .. });
        let mut answers = vec![(answered(case), answer)];
        if !failed {
            let look = format!("SELECT * FROM {table}");
            let held = self.ask(at, &look).await;
            answers.push((format!("{}; {look}", answers[0].0), held));
        }
        answers
    }

    async fn parts_are_whole(&mut self, tree: &StatementTree) -> Option<Difference> {
        let last = self.sides.len() - 1;
        let whole_text = self.text(last, tree, RenderVariant::Whole);
        let whole = self.run(last, &whole_text).await;
        let mut sum: Option<Answer> = None;
        let mut texts = Vec::new();
        for part in [RenderVariant::Written, RenderVariant::Opposite, RenderVariant::Unknown] {
            let text = self.text(last, tree, part);
            let answer = self.run(last, &text).await;
            if is_fault(&answer) {
                return self.difference((last, &whole_text.sql, &whole), (last, &text.sql, &answer), &[]);
            }
            texts.push(text.sql);
            sum = match (sum, answer) {
                (_, Answer::Failed { .. }) => return None,
                (Some(Answer::Rows { columns, mut rows }), Answer::Rows { columns: more, rows: others }) => {
                    rows.extend(others);
                    Some(Answer::Rows { columns: if columns.is_empty() { more } else { columns }, rows })
                }
                (_, answer) => Some(answer),
            };
        }
        if whole.state().is_some() && !is_fault(&whole) {
            return None;
        }
        self.difference((last, &whole_text.sql, &whole), (last, &texts.join("; "), &sum?), &[])
    }

    async fn touches_what_it_shows(&mut self, tree: &StatementTree) -> Option<Difference> {
        let last = self.sides.len() - 1;
        let asked_text = self.text(last, tree, RenderVariant::Asked);
        let asked = self.run(last, &asked_text).await;
        self.ask(last, "BEGIN").await;
        let text = self.text(last, tree, RenderVariant::Written);
        let touched = self.run(last, &text).await;
        self.ask(last, "ROLLBACK").await;
        let have_rows = matches!((&asked, &touched), (Answer::Rows { .. }, Answer::Rows { .. }));
        if !have_rows && !is_fault(&asked) {
            return None;
        }
        self.difference((last, &asked_text.sql, &asked), (last, &text.sql, &touched), &[])
    }

    fn difference(
        &self,
        left: (usize, &str, &Answer),
        right: (usize, &str, &Answer),
        keys: &[&str],
    ) -> Option<Difference> {
        let kind = left.2.difference(right.2, keys)?;
        let is_with_postgres = self.is_postgres(left.0);
        let explained =
            Disagreement { expected: left.2, actual: right.2, is_with_postgres, sql: right.1, kind }.excuse();
        let told = |(at, sql, answer): (usize, &str, &Answer)| {
            (self.sides[at].name().to_owned(), sql.to_owned(), answer.clone())
        };
        Some(Difference { kind, answers: [told(left), told(right)], explained })
    }

    fn text(&self, at: usize, tree: &StatementTree, part: RenderVariant) -> StatementText {
        if self.sides[at].has_parameters() { tree.with_parameters(part) } else { tree.text(part) }
    }

    async fn ask(&mut self, at: usize, sql: &str) -> Answer {
        self.sides[at].run(&StatementText::of(sql)).await
    }

    async fn run(&mut self, at: usize, text: &StatementText) -> Answer {
        let began = self.clock.now();
        let answer = self.sides[at].run(text).await;
        let time = self.clock.now() - began;
        if time > self.slowest.0 {
            self.slowest = (time, format!("{}: {}", self.sides[at].name(), text.sql));
        }
        answer
    }
}

fn is_optimized(side: &str) -> bool {
    side == WireSession::OWN || WAYS[1..].iter().any(|way| way.name == side)
}

fn answered(case: &Case) -> String {
    case.tree.text(RenderVariant::Written).sql
}

impl Difference {
    /// Whether two differences are of one kind: shrinking must not slip from one to another.
    pub fn is_like(&self, other: &Difference) -> bool {
        let outline = |it: &Difference| (it.kind, it.answers[0].2.outline(), it.answers[1].2.outline());
        self.explained.is_none() && other.explained.is_none() && outline(self) == outline(other)
    }
}

//! Runs seeds: each sets up a scene, checks statements on it, and adds its findings to the report.

use super::query::QueryGenerator;
use super::scene::{Dataset, PhysicalLayout};
use super::shrink::{Reproduction, shrink};
use super::side::WireSession;
use super::spelling::respelled;
use super::stage::{Case, Check, ComparedDatabases};
use quorate::Result;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

/// The amount of work in a run.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Statements per seed.
    pub statements: u64,
    /// Number of differences to shrink; later ones are only counted.
    pub shrinks: usize,
}

/// The findings of all seeds so far.
#[derive(Debug, Default)]
pub struct Report {
    /// Statements that were checked.
    pub checked: u64,
    /// The checked statements that all sides refused in the same way.
    pub refused: u64,
    /// Acceptable differences, by explanation and outline, each with its count and first statement.
    pub explained: BTreeMap<(&'static str, String), (u64, String)>,
    /// The statement that took longest, with the side that it ran on.
    pub slowest: (Duration, String),
    /// How often each kind of difference came up, by its outline, with a script that reproduces the first.
    pub differences: BTreeMap<String, (u64, String)>,
}

impl Report {
    /// Runs the statements of a seed.
    ///
    /// # Errors
    /// Its scene cannot be set up.
    pub async fn run(&mut self, stage: &mut ComparedDatabases, seed: u64, limits: Limits) -> Result<()> {
        let scene = Dataset::of_seed(seed);
        stage.seed = seed;
        stage.set_up(&scene).await?;
        for number in 0..limits.statements {
            for case in cases(&scene, seed, number) {
                self.checked += u64::from(case.check == Check::Sides);
                let Some(difference) = stage.check(&case, true).await else { continue };
                if let Some(name) = difference.explained {
                    let [left, right] = &difference.answers;
                    let outline = format!("{} / {}", left.2.outline(), right.2.outline());
                    let entry = self.explained.entry((name, outline)).or_insert_with(|| (0, right.1.clone()));
                    entry.0 += 1;
                    continue;
                }
                let current = stage.current(&scene).await;
                self.note(stage, (seed, number), Reproduction { case, difference, scene: current.clone() }, limits)
                    .await?;
                stage.set_up(&current).await?;
            }
        }
        self.refused += std::mem::take(&mut stage.refused);
        if stage.slowest.0 > self.slowest.0 {
            self.slowest = stage.slowest.clone();
        }
        Ok(())
    }

    /// The number of statements that needed the excuse of this name.
    pub fn excused(&self, name: &str) -> u64 {
        self.explained.iter().filter(|((of, _), _)| *of == name).map(|(_, (count, _))| count).sum()
    }

    /// Counts a difference. The first of its kind is shrunk and kept.
    async fn note(
        &mut self,
        stage: &mut ComparedDatabases,
        place: (u64, u64),
        found: Reproduction,
        limits: Limits,
    ) -> Result<()> {
        let raw = outline(&found, false);
        if let Some((count, _)) = self.differences.get_mut(&raw) {
            *count += 1;
            return Ok(());
        }
        let mut found = found;
        // Each candidate for a statement that hangs would take the whole timeout.
        let hangs = found.difference.answers.iter().any(|(_, _, answer)| answer.state() == Some("57014"));
        let is_small = !hangs && self.differences.len() < limits.shrinks;
        if is_small {
            found = shrink(stage, found).await?;
        }
        let script = script(stage, place, &found);
        let entry = self.differences.entry(outline(&found, is_small)).or_insert((0, script));
        entry.0 += 1;
        Ok(())
    }
}

/// The checks of one statement, which the seed and the statement's number determine.
fn cases(scene: &Dataset, seed: u64, number: u64) -> Vec<Case> {
    let mut rng = StdRng::seed_from_u64(seed.wrapping_mul(1_000_003).wrapping_add(number));
    let writes = rng.random_ratio(1, 5);
    let mut author = QueryGenerator::new(&mut rng, scene);
    let (tree, writes) = if writes {
        let write = author.write();
        (write.tree, Some(write.table))
    } else {
        (author.statement(), None)
    };
    let alone = if writes.is_some() { Check::Touched } else { Check::Parts };
    let checks = if tree.has_where() { vec![alone, Check::Sides] } else { vec![Check::Sides] };
    checks.into_iter().map(|check| Case { tree: tree.clone(), writes, check }).collect()
}

/// A key that groups differences of one kind: the errors, or else the words of the shrunk statement.
fn outline(found: &Reproduction, is_small: bool) -> String {
    let [left, right] = &found.difference.answers;
    let errors = format!("{:?}: {} / {}", found.difference.kind, left.2.outline(), right.2.outline());
    if !is_small || errors.contains("panic") || left.2.outline() != right.2.outline() {
        return errors;
    }
    let words = right.1.replace(|c: char| c.is_ascii_digit(), "");
    format!("{errors}: {words}")
}

/// A script that shows the difference, and the answers.
fn script(stage: &ComparedDatabases, (seed, number): (u64, u64), found: &Reproduction) -> String {
    let mut out = format!("-- seed {seed}, statement {number}, {:?}\n", found.difference.kind);
    for statement in found.scene.statements(PhysicalLayout { indexes: true, splits: true }) {
        // Writing to a `String` cannot fail.
        let _ = writeln!(out, "{statement};");
    }
    let mut last = "";
    for (name, sql, answer) in &found.difference.answers {
        if sql != last {
            let _ = writeln!(out, "{sql};");
        }
        last = sql;
        if name == WireSession::OWN {
            let _ = writeln!(out, "{};", respelled(sql));
        }
        let _ = writeln!(out, "-- {name} ({}): {answer}", stage.about(name, &found.scene));
    }
    out
}

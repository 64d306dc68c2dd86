//! The story of a seed. Each step is written only when it is due, from the objects that exist then.

use super::grammar::{Expander, Grammar, Rules, Variables};
use super::step::Step;
use crate::differ::answer::Row;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// One seed in so many is a tour, which tries every change of the schema once.
const TOUR_EVERY: u64 = 10;

/// The parts of a template that are still to come, the next one last.
struct Frame {
    parts: Vec<String>,
    variables: Variables,
}

pub(super) struct StoryGenerator {
    expander: Expander,
    stack: Vec<Frame>,
}

impl StoryGenerator {
    pub fn new(grammar: &Grammar, seed: u64) -> StoryGenerator {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut rules = grammar.rules.clone();
        // Each story favours other templates, so that rare ones meet each other more often than under fixed weights.
        for (weight, _) in rules.values_mut().flatten() {
            *weight *= [1, 2, 2, 6][rng.random_range(0..4)];
        }
        let start = if seed.is_multiple_of(TOUR_EVERY) { ">tour" } else { ">story" };
        let stack = vec![Frame { parts: vec![start.to_owned()], variables: Variables::new() }];
        StoryGenerator { expander: Expander { rules, facts: Rules::new(), rng, counter: 0, tries: 0 }, stack }
    }

    /// Replaces the facts by the rows of `facts.sql`.
    pub fn learn(&mut self, rows: &[Row]) {
        self.expander.facts.clear();
        for row in rows {
            if let [Some(name), Some(template)] = &row[..] {
                self.expander.facts.entry(name.clone()).or_default().push((1, template.clone()));
            }
        }
    }

    /// The next step; `None` at the end of the story.
    pub fn step(&mut self) -> Option<Step> {
        loop {
            let mut frame = self.stack.pop()?;
            let Some(part) = frame.parts.pop() else { continue };
            self.expander.tries = 0;
            let text = match part.strip_prefix('>') {
                Some(call) => self.call(call, frame),
                None => {
                    let text = self.expander.expand(&part, &mut frame.variables, 0);
                    self.stack.push(frame);
                    text
                }
            };
            if let Some(step) = text.and_then(|text| Step::parse(&text)) {
                return Some(step);
            }
        }
    }

    /// Follows `>rule`, `>rule 2..4` or `>rule all`, and returns the first text if that is known already.
    fn call(&mut self, call: &str, mut frame: Frame) -> Option<String> {
        let (name, last) = call.rsplit_once(' ').unwrap_or((call, ""));
        let variables = frame.variables.clone();
        if let Some(times) = self.expander.number(last) {
            frame.parts.extend((0..times).map(|_| format!(">{name}")));
            self.stack.push(frame);
            return None;
        }
        self.stack.push(frame);
        if last == "all" {
            let templates = self.expander.shuffled(name);
            self.stack.extend(templates.iter().map(|it| Frame { parts: parts(it), variables: variables.clone() }));
            return None;
        }
        // A template is chosen if its first part can be written.
        self.expander.shuffled(call).iter().find_map(|template| {
            let mut frame = Frame { parts: parts(template), variables: variables.clone() };
            let text = match frame.parts.pop_if(|first| !first.starts_with('>')) {
                Some(first) => self.expander.expand(&first, &mut frame.variables, 0)?,
                None => String::new(),
            };
            self.stack.push(frame);
            Some(text)
        })
    }
}

fn parts(template: &str) -> Vec<String> {
    template.rsplit(" ; ").map(|part| part.trim().to_owned()).collect()
}

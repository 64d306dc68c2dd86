//! The columns whose rows arrive, but give other values or answers. The user agrees to each: with the report, or at
//! `--finish` if it has appeared since.

use super::report::{Level, Report};
use super::state::{Fact, State};
use super::stop::Stop;
use super::target::Target;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    Values,
    Stems,
    Case,
    Order,
}

impl Cause {
    /// The line of the state for a column or an index.
    pub(super) fn fact(self, subject: &str) -> String {
        let noun = match self {
            Cause::Values => "values",
            Cause::Stems => "stems",
            Cause::Case => "case mapping",
            Cause::Order => "order",
        };
        format!("{noun} of {subject}")
    }

    fn text(self) -> &'static str {
        match self {
            Cause::Values => "the target computes or writes other values for these columns",
            Cause::Stems => {
                "the target gives some words other stems, so searches here may miss rows; compute stored vectors anew \
                 after the switch"
            }
            Cause::Case => "lower, upper and ILIKE treat letters in these columns otherwise at the target",
            Cause::Order => "values of these columns sort otherwise at the target",
        }
    }
}

#[derive(Default)]
pub(super) struct Differences {
    /// The facts of those that need no search.
    agreed: BTreeSet<String>,
    /// Each with an example, which may be empty.
    found: BTreeMap<(Cause, String), String>,
}

impl Differences {
    pub(super) fn agreed_in(state: &State) -> Differences {
        Differences { agreed: state.all(Fact::Differs).cloned().collect(), found: BTreeMap::new() }
    }

    pub(super) fn is_agreed(&self, cause: Cause, subject: &str) -> bool {
        self.agreed.contains(&cause.fact(subject))
    }

    pub(super) fn add(&mut self, cause: Cause, subject: String, example: &str) {
        if !self.is_agreed(cause, &subject) {
            self.found.insert((cause, subject), example.to_owned());
        }
    }

    pub(super) fn facts(&self) -> Vec<String> {
        self.found.keys().map(|(cause, subject)| cause.fact(subject)).collect()
    }

    pub(super) fn report(&self, report: &mut Report) {
        for ((cause, subject), example) in &self.found {
            let line = if example.is_empty() { subject.clone() } else { format!("{subject}: {example}") };
            report.add(Level::Loss, cause.text(), [line]);
        }
    }

    /// Adds those that were found to the state. Fails if there are any, unless the user accepts them.
    pub(super) async fn review(self, target: &mut Target, state: &mut State, accepts_losses: bool) -> Result<(), Stop> {
        let mut report = Report::default();
        self.report(&mut report);
        report.print()?;
        if !accepts_losses && !self.found.is_empty() {
            let hint = "Remove their causes, or add --accept-losses. The target still follows the source.";
            return Err(Stop::check_failed("the sides differ in ways that the report has not listed", hint));
        }
        Ok(state.add(target, Fact::Differs, self.facts()).await?)
    }
}

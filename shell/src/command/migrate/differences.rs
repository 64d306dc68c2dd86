//! The columns whose rows arrive, but give other values or answers. The user agrees to each: with the report, or at
//! `--finish` if it has appeared since.

use super::report::{MigrationReport, ReportLevel};
use super::state::{MigrationState, MigrationStateKey};
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DifferenceCause {
    Values,
    Stems,
    Case,
    Order,
}

impl DifferenceCause {
    /// The line of the state for a column or an index.
    pub(super) fn state_entry(self, subject: &str) -> String {
        let noun = match self {
            DifferenceCause::Values => "values",
            DifferenceCause::Stems => "stems",
            DifferenceCause::Case => "case mapping",
            DifferenceCause::Order => "order",
        };
        format!("{noun} of {subject}")
    }

    fn text(self) -> &'static str {
        match self {
            DifferenceCause::Values => "the target computes or writes other values for these columns",
            DifferenceCause::Stems => {
                "the target gives some words other stems, so searches here may miss rows; compute stored vectors anew \
                 after the switch"
            }
            DifferenceCause::Case => "lower, upper and ILIKE treat letters in these columns otherwise at the target",
            DifferenceCause::Order => "values of these columns sort otherwise at the target",
        }
    }
}

#[derive(Default)]
pub(super) struct ColumnDifferences {
    /// The facts of those that need no search.
    agreed: BTreeSet<String>,
    /// Each with an example, which may be empty.
    found: BTreeMap<(DifferenceCause, String), String>,
}

impl ColumnDifferences {
    pub(super) fn accepted_in(state: &MigrationState) -> ColumnDifferences {
        ColumnDifferences {
            agreed: state.values_of(MigrationStateKey::Differs).cloned().collect(),
            found: BTreeMap::new(),
        }
    }

    pub(super) fn is_accepted(&self, cause: DifferenceCause, subject: &str) -> bool {
        self.agreed.contains(&cause.state_entry(subject))
    }

    pub(super) fn add(&mut self, cause: DifferenceCause, subject: String, example: &str) {
        if !self.is_accepted(cause, &subject) {
            self.found.insert((cause, subject), example.to_owned());
        }
    }

    pub(super) fn state_entries(&self) -> Vec<String> {
        self.found.keys().map(|(cause, subject)| cause.state_entry(subject)).collect()
    }

    pub(super) fn add_to_report(&self, report: &mut MigrationReport) {
        for ((cause, subject), example) in &self.found {
            let line = if example.is_empty() { subject.clone() } else { format!("{subject}: {example}") };
            report.add(ReportLevel::Loss, cause.text(), [line]);
        }
    }

    /// Adds those that were found to the state. Fails if there are any, unless the user accepts them.
    pub(super) async fn require_acceptance(
        self,
        target: &mut TargetDatabase,
        state: &mut MigrationState,
        accepts_losses: bool,
    ) -> Result<(), MigrationStop> {
        let mut report = MigrationReport::default();
        self.add_to_report(&mut report);
        report.print()?;
        if !accepts_losses && !self.found.is_empty() {
            let hint = "Remove their causes, or add --accept-losses. The target still follows the source.";
            return Err(MigrationStop::check_failed("the sides differ in ways that the report has not listed", hint));
        }
        Ok(state.add(target, MigrationStateKey::Differs, self.state_entries()).await?)
    }
}

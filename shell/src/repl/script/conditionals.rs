//! The open `\if` blocks of a script, which decide whether its lines run.
//!
//! ```text
//!   \if off       Pending     skipped, and a later branch may run
//!   \elif on      Running
//!     \if on      Running     a block inside of a skipped branch would be Settled from its start
//!     \endif
//!   \else         Settled     skipped, as all later branches are
//!   \endif
//! ```
//! Invariant: a condition is evaluated only if its branch could run.

use crate::client::SqlError;

/// The commands that open, divide and close a block.
pub(in crate::repl) const CONDITIONAL_COMMANDS: [&str; 4] = ["\\if", "\\elif", "\\else", "\\endif"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum BranchState {
    Pending,
    Running,
    Settled,
}

struct Block {
    state: BranchState,
    has_else: bool,
}

/// The blocks, innermost last.
#[derive(Default)]
pub(in crate::repl) struct Conditionals(Vec<Block>);

impl Conditionals {
    pub(in crate::repl) fn is_open(&self) -> bool {
        !self.0.is_empty()
    }

    pub(in crate::repl) fn is_skipping(&self) -> bool {
        self.0.last().is_some_and(|block| block.state != BranchState::Running)
    }

    /// Runs one of [`CONDITIONAL_COMMANDS`]. As in psql, a condition that fails leaves its branch skipped.
    pub(in crate::repl) fn run(&mut self, name: &str, argument: &str) -> Result<(), SqlError> {
        if name == "\\if" {
            let state = if self.is_skipping() { BranchState::Settled } else { BranchState::Pending };
            self.0.push(Block { state, has_else: false });
        }
        let Some(block) = self.0.last_mut() else {
            return Err(SqlError::usage_error(format!("{name} has no \\if before it")));
        };
        match (name, block.state) {
            ("\\endif", _) => drop(self.0.pop()),
            _ if block.has_else => {
                block.state = BranchState::Settled;
                return Err(SqlError::usage_error(format!("{name} cannot follow \\else")));
            }
            ("\\else", BranchState::Pending) => *block = Block { state: BranchState::Running, has_else: true },
            (_, BranchState::Pending) if is_true(name, argument)? => block.state = BranchState::Running,
            (_, BranchState::Pending) => {}
            _ => *block = Block { state: BranchState::Settled, has_else: name == "\\else" },
        }
        if matches!(name, "\\else" | "\\endif") && !argument.is_empty() {
            return Err(SqlError::usage_error(format!("{name} takes no argument")));
        }
        Ok(())
    }
}

/// Reads a Boolean as psql does, which takes any unambiguous start of a word.
fn is_true(name: &str, condition: &str) -> Result<bool, SqlError> {
    let lower = condition.to_lowercase();
    let is_any = |words: [&str; 4]| words.iter().any(|word| word.starts_with(&lower));
    match (is_any(["true", "yes", "on", "1"]), is_any(["false", "no", "off", "0"])) {
        (true, false) => Ok(true),
        (false, true) => Ok(false),
        _ => {
            let hint = match condition.strip_prefix(':').filter(|variable| !variable.contains(' ')) {
                Some(variable) => format!("The variable is not set. :{{?{variable}}} tests for that."),
                None => "Compute a condition first: SELECT 1 < 2 AS ok \\gset, and then \\if :ok".to_owned(),
            };
            Err(SqlError::usage_error(format!("{name} needs true or false, not \"{condition}\"")).with_hint(hint))
        }
    }
}

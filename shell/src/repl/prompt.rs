//! The prompt: the database, and where its transaction stands.
//!
//! ```text
//!   bank>     outside of a block        bank*>    inside of one        bank!>    it failed: ROLLBACK
//!      ->     the statement goes on     bank?>    a commit has an unknown outcome
//! ```

use crate::client::PromptStatus;
use reedline::{Color, Prompt, PromptEditMode, PromptHistorySearch};
use std::borrow::Cow;

/// The prompt of the next line.
pub(super) struct StatusPrompt {
    text: String,
    next: String,
}

impl StatusPrompt {
    pub(super) fn new(database: &str, status: PromptStatus) -> StatusPrompt {
        let mark = match status {
            PromptStatus::Idle => "",
            PromptStatus::Open => "*",
            PromptStatus::Failed => "!",
            PromptStatus::Unknown => "?",
        };
        let text = format!("{}{mark}> ", crate::render::sanitize_message(database));
        let next = format!("{:>1$}", "-> ", crate::render::width(&text));
        StatusPrompt { text, next }
    }
}

impl Prompt for StatusPrompt {
    fn render_prompt_left(&self) -> Cow<'_, str> {
        Cow::Borrowed(&self.text)
    }

    fn render_prompt_right(&self) -> Cow<'_, str> {
        Cow::Borrowed("")
    }

    fn render_prompt_indicator(&self, _: PromptEditMode) -> Cow<'_, str> {
        Cow::Borrowed("")
    }

    fn render_prompt_multiline_indicator(&self) -> Cow<'_, str> {
        Cow::Borrowed(&self.next)
    }

    fn render_prompt_history_search_indicator(&self, search: PromptHistorySearch) -> Cow<'_, str> {
        Cow::Owned(format!("(search: {}) ", search.term))
    }

    fn get_prompt_color(&self) -> Color {
        Color::Default
    }

    fn get_prompt_multiline_color(&self) -> Color {
        Color::Default
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_and_continuation() {
        let prompt = |status| StatusPrompt::new("bank", status).text;
        let all = [PromptStatus::Idle, PromptStatus::Open, PromptStatus::Failed, PromptStatus::Unknown].map(prompt);
        assert_eq!(all, ["bank> ", "bank*> ", "bank!> ", "bank?> "]);
        assert_eq!(StatusPrompt::new("bank", PromptStatus::Open).next, "    -> ");
    }
}

//! The few colours that are used, or none.

use nu_ansi_term::{Color, Style};

/// The styles of the parts of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Palette {
    enabled: bool,
}

impl Palette {
    /// Colours if `enabled`.
    pub fn new(enabled: bool) -> Palette {
        Palette { enabled }
    }

    /// No colours.
    pub fn plain() -> Palette {
        Palette::new(false)
    }

    /// Less important than the rest: NULL, lines, types, timings.
    pub fn dim(self, text: &str) -> String {
        self.paint(Style::new().dimmed(), text)
    }

    /// Names of columns.
    pub fn header_style(self, text: &str) -> String {
        self.paint(Style::new().bold(), text)
    }

    /// The style of errors.
    pub fn error(self, text: &str) -> String {
        self.paint(Style::new().bold().fg(Color::Red), text)
    }

    /// The style of hints and notices.
    pub fn note(self, text: &str) -> String {
        self.paint(Style::new().fg(Color::Yellow), text)
    }

    fn paint(self, style: Style, text: &str) -> String {
        if self.enabled { style.paint(text).to_string() } else { text.to_owned() }
    }
}

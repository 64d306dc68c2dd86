//! The settings of the display, and the style that follows from them.

use super::shell::{Shell, ShellOptions};
use crate::render::{Format, Palette, Style};
use crate::terminal::Terminal;

/// Default number of rows that an interactive session shows.
const DEFAULT_ROWS_SHOWN: usize = 40;

/// Settings that meta-commands change.
#[derive(Clone, Debug)]
pub struct ShellSettings {
    /// Format of results.
    pub format: Format,
    /// One value per line: always, or (`None`) when the terminal is too narrow.
    pub expanded: Option<bool>,
    /// Whether to tell how long statements took.
    pub timing: bool,
    /// Whether destructive statements need a confirmation.
    pub safe: bool,
    /// Maximum rows shown.
    pub max_rows: Option<usize>,
    /// Whether output that is longer than the screen goes to the pager.
    pub pager: bool,
    /// The table of the format `insert`, in place of the statement's own.
    pub insert_table: Option<String>,
}

impl ShellSettings {
    /// The defaults, which depend on whether a person reads the results.
    pub(super) fn new(options: &ShellOptions, terminal: Terminal) -> ShellSettings {
        let people = terminal.stdout;
        let default = if people { Format::Box } else { Format::Table };
        ShellSettings {
            format: options.format.unwrap_or(default),
            expanded: if people { None } else { Some(false) },
            timing: options.interactive,
            safe: options.interactive,
            max_rows: (options.interactive && people).then_some(DEFAULT_ROWS_SHOWN),
            pager: true,
            insert_table: None,
        }
    }
}

impl Shell {
    /// How results are written now.
    pub(super) fn style(&self, vertical: bool) -> Style {
        let grid = matches!(self.settings.format, Format::Box | Format::Table);
        let expanded = vertical || (grid && self.settings.expanded == Some(true));
        let to_terminal = self.output.is_stdout() && self.terminal.stdout;
        Style {
            format: if expanded { Format::Vertical } else { self.settings.format },
            palette: Palette::new(self.output.is_stdout() && self.terminal.color_stdout()),
            max_rows: self.settings.max_rows.filter(|_| to_terminal && self.settings.format == Format::Box),
            width: self.terminal.width().filter(|_| to_terminal && self.settings.expanded.is_none()),
        }
    }
}

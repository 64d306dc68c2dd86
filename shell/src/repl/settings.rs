//! The settings of the display, and the style that follows from them.

use super::shell::{Shell, ShellOptions};
use crate::render::{Fit, Format, Palette, RenderOptions, Style};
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
    /// Details of the formats.
    pub render: RenderOptions,
    /// Whether rows stand alone, without header and footer.
    pub tuples_only: bool,
    /// Whether the number of rows follows them.
    pub footer: bool,
    /// Whether the format `raw` has a header and a footer, as after psql's `\a`.
    pub unaligned: bool,
    /// Whether the line editor has the keys of vi instead of those of Emacs.
    pub vi_keys: bool,
}

impl ShellSettings {
    /// The defaults, which depend on whether a person reads the results.
    pub(super) fn new(options: &ShellOptions, terminal: Terminal) -> ShellSettings {
        let people = terminal.stdout;
        ShellSettings {
            format: options.format.unwrap_or(aligned_format(terminal)),
            expanded: Some(false),
            timing: options.interactive,
            safe: options.interactive,
            max_rows: (options.interactive && people).then_some(DEFAULT_ROWS_SHOWN),
            pager: true,
            insert_table: None,
            render: RenderOptions { fit: Fit::Cut, ..RenderOptions::default() },
            tuples_only: false,
            footer: true,
            unaligned: false,
            vi_keys: false,
        }
    }
}

/// The default format.
pub(super) fn aligned_format(terminal: Terminal) -> Format {
    if terminal.stdout { Format::Box } else { Format::Table }
}

impl Shell {
    /// Chooses whether the formats `json` and `jsonl` write arrays as arrays.
    pub(crate) fn set_json_arrays(&mut self, is_on: bool) {
        self.settings.render.json_arrays = is_on;
    }

    /// The width of the terminal, if results go there.
    pub(super) fn screen_width(&self) -> Option<usize> {
        self.terminal.width().filter(|_| self.output.is_stdout())
    }

    /// How results are written now.
    pub(super) fn style(&self, vertical: bool) -> Style {
        let grid = matches!(self.settings.format, Format::Box | Format::Table);
        let expanded = vertical || (grid && self.settings.expanded == Some(true));
        let to_terminal = self.output.is_stdout() && self.terminal.stdout;
        Style {
            format: if expanded { Format::Vertical } else { self.settings.format },
            palette: Palette::new(self.output.is_stdout() && self.terminal.color_stdout()),
            max_rows: self.settings.max_rows.filter(|_| to_terminal && self.settings.format == Format::Box),
            width: self.screen_width(),
        }
    }

    /// The details of the style. A result is cut only if it `is_repeatable`, since the user could not see the rest of
    /// any other.
    pub(super) fn render_options(&self, is_repeatable: bool) -> RenderOptions {
        let settings = &self.settings;
        let fit = match settings.render.fit {
            _ if settings.expanded.is_none() => Fit::Records,
            // psql's tables are as wide as their values.
            Fit::Cut if settings.format != Format::Box => Fit::Off,
            Fit::Cut if !is_repeatable => Fit::Wrap,
            fit => fit,
        };
        let headers = settings.render.headers.or(settings.unaligned.then_some(true));
        RenderOptions {
            fit,
            headers: if settings.tuples_only { Some(false) } else { headers },
            ..settings.render.clone()
        }
    }
}

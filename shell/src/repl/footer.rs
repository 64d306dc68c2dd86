//! The line below a result: its rows, its tag and its time, and what the terminal had no room for.

use super::printer::ShownResult;
use super::shell::Shell;
use crate::client::SqlError;
use crate::render::{Format, ShownRowCount, width};
use std::fmt::Write as _;
use std::time::Duration;

impl Shell {
    /// Writes the footer of a result: row count, tag and time.
    pub(super) fn write_footer(
        &mut self,
        tag: Option<String>,
        shown: Option<ShownResult>,
        vertical: bool,
        took: Duration,
    ) -> Result<(), SqlError> {
        let style = self.style(vertical);
        let is_for_people = style.format.is_human_readable() || self.settings.unaligned;
        let counts_rows = is_for_people && self.settings.footer && !self.settings.tuples_only;
        let mut text = match (&tag, &shown) {
            (_, Some(shown)) if counts_rows && !shown.is_plan => rows_text(shown.count, style.format),
            (Some(tag), None) if is_for_people && !self.options.quiet => tag.clone(),
            _ => String::new(),
        };
        if self.settings.timing {
            let space = if text.is_empty() { "" } else { " " };
            write!(text, "{space}({})", duration_text(took)).unwrap_or_default();
        }
        if !text.is_empty() {
            self.print_output(&text)?;
        }
        let Some(shown) = shown else { return Ok(()) };
        if !self.options.interactive && style.format == Format::Table {
            self.print_output("")?;
        }
        self.write_hidden_parts(shown)
    }

    /// Says what is missing from a result, and how to see it. No setting turns this off.
    fn write_hidden_parts(&mut self, ShownResult { count, mut hidden_parts, .. }: ShownResult) -> Result<(), SqlError> {
        let advice = match (hidden_parts.is_empty(), self.options.interactive) {
            (true, _) => "\\pset rows all shows every row.",
            (false, true) => "\\gx shows everything; \\x or \\pset fit wrap does so from now on.",
            (false, false) => "--format vertical shows everything.",
        };
        if count.shown < count.rows {
            let rows = count.rows - count.shown;
            hidden_parts.insert(0, format!("{} {}", with_thousands_separators(rows), row_noun(rows)));
        }
        if hidden_parts.is_empty() {
            return Ok(());
        }
        let hidden = format!("Hidden: {}.", hidden_parts.join(", "));
        let fits_one_line = self.screen_width().is_some_and(|most| width(&hidden) + 1 + advice.len() <= most);
        self.print_wrapped(&format!("{hidden}{}{advice}", if fits_one_line { ' ' } else { '\n' }))
    }
}

fn row_noun(rows: usize) -> &'static str {
    if rows == 1 { "row" } else { "rows" }
}

fn rows_text(shown: ShownRowCount, format: Format) -> String {
    let noun = row_noun(shown.rows);
    let cut = if shown.shown < shown.rows { format!(" ({} shown)", shown.shown) } else { String::new() };
    match format {
        Format::Table | Format::Raw => format!("({} {noun})", shown.rows),
        _ => format!("{} {noun}{cut}", with_thousands_separators(shown.rows)),
    }
}

/// A number with commas.
pub(super) fn with_thousands_separators(number: usize) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A time for people: `0.4 ms`, `2.1 ms`, `612 ms`, `1.53 s`, `2 min 5 s`.
pub(super) fn duration_text(time: Duration) -> String {
    let ms = time.as_secs_f64() * 1000.0;
    match ms {
        ..100.0 => format!("{ms:.1} ms"),
        ..1000.0 => format!("{ms:.0} ms"),
        ..60_000.0 => format!("{:.2} s", ms / 1000.0),
        _ => format!("{} min {} s", time.as_secs() / 60, time.as_secs() % 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_times_are_for_people() {
        assert_eq!([0, 999, 1000, 1_234_567].map(with_thousands_separators), ["0", "999", "1,000", "1,234,567"]);
        let text = |ms: f64| duration_text(Duration::from_secs_f64(ms / 1000.0));
        assert_eq!(text(0.42), "0.4 ms");
        assert_eq!(text(612.4), "612 ms");
        assert_eq!(text(1534.0), "1.53 s");
        assert_eq!(text(125_000.0), "2 min 5 s");
    }

    #[test]
    fn cut_results_say_so() {
        assert_eq!(rows_text(ShownRowCount { rows: 5000, shown: 40 }, Format::Box), "5,000 rows (40 shown)");
        assert_eq!(rows_text(ShownRowCount { rows: 1, shown: 1 }, Format::Table), "(1 row)");
    }
}

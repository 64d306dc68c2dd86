//! Grids: boxes, psql's tables, Markdown.
//!
//! ```text
//!   ┌────┬───────┐      id | owner        | id | owner |
//!   │ id │ owner │     ----+-------       |---:|-------|
//!   │int8│ text  │       1 | Ann          |  1 | Ann   |
//!   ├────┼───────┤
//!   │  1 │ Ann   │
//!   └────┴───────┘
//! ```
//! All rows are held, because widths depend on them; a box for a person keeps the first [`Style::max_rows`] only. A grid
//! that is wider than the terminal is treated as its [`Fit`] says.

use super::fit::{Demand, Fit, FittedCell, fit_columns, grid_width};
use super::text::cut;
use super::{Format, RenderOptions, Renderer, ShownRowCount, Style, vertical};
use crate::client::{Column, ColumnKind, Row};
use std::io::{self, Write};
use unicode_width::UnicodeWidthStr;

/// The lines that the rows of a cut grid share. A few rows can thus show more of their values than many.
const CUT_GRID_LINES: usize = 16;
/// The most columns that the footer names.
const MAX_NAMED_COLUMNS: usize = 4;

/// A result whose rows are collected.
pub struct Grid {
    style: Style,
    options: RenderOptions,
    columns: Vec<Column>,
    rows: Vec<Row>,
    total: usize,
    /// The lines after which a value is cut.
    max_lines: Option<usize>,
    hidden_parts: Vec<String>,
}

impl Grid {
    pub(super) fn new(style: Style, options: RenderOptions) -> Grid {
        let (columns, rows, hidden_parts) = Default::default();
        Grid { style, options, columns, rows, total: 0, max_lines: None, hidden_parts }
    }

    fn has_header(&self) -> bool {
        self.options.headers != Some(false)
    }

    fn widths(&self) -> Vec<usize> {
        let mut widths: Vec<usize> = self.columns.iter().map(|column| width(&column.name)).collect();
        if self.style.format == Format::Box && self.has_header() {
            for (most, column) in widths.iter_mut().zip(&self.columns) {
                // The type may touch the lines of the box, which is two columns wider than its values.
                *most = (*most).max(width(&column.type_name).saturating_sub(2));
            }
        }
        if self.style.format == Format::Markdown {
            widths.iter_mut().for_each(|most| *most = (*most).max(1));
        }
        for row in &self.rows {
            for (most, cell) in widths.iter_mut().zip(row) {
                let wide = match self.style.format {
                    Format::Markdown => width(&escape_markdown(self.text(cell))),
                    _ => CellLines::of(self.text(cell)).width(),
                };
                *most = (*most).max(wide);
            }
        }
        widths
    }

    /// The text of a value; NULL is visible in boxes only, as in psql.
    fn text<'a>(&'a self, cell: &'a Option<String>) -> &'a str {
        let null = if self.style.format == Format::Box { "NULL" } else { "" };
        cell.as_deref().or(self.options.null.as_deref()).unwrap_or(null)
    }

    /// Narrows the grid to `most` columns of the terminal, and returns its widths. `None` if that is impossible.
    fn narrow(&mut self, widths: &[usize], most: usize) -> Option<Vec<usize>> {
        let demand = |(at, column)| {
            Demand::new(column, &mut self.rows.iter().filter_map(|row| Some(self.text(row.get(at)?))), widths[at])
        };
        let demands: Vec<Demand> = self.columns.iter().enumerate().map(demand).collect();
        let (mut widths, hidden) = fit_columns(&demands, most, self.options.fit)?;

        // One column of `…` replaces those that are left out.
        if !hidden.is_empty() {
            widths.insert(hidden.start, 1);
            for row in &mut self.rows {
                row.resize(self.columns.len(), None);
                row.splice(hidden.clone(), [Some("…".to_owned())]);
            }
            let gap = Column { type_name: String::new(), ..Column::text("…") };
            let names: Vec<String> = self.columns.splice(hidden, [gap]).map(|column| column.name).collect();
            let noun = if names.len() == 1 { "column" } else { "columns" };
            self.hidden_parts.push(format!("{} {noun} ({})", names.len(), name_list(&names)));
        }

        // Note the columns in which values are cut.
        if self.options.fit == Fit::Cut {
            self.max_lines = Some(CUT_GRID_LINES / self.rows.len().max(1));
            let is_cut = |at: &usize| {
                self.rows.iter().filter_map(|row| row.get(*at)).any(|cell| self.cell(cell, widths[*at]).is_cut)
            };
            let names: Vec<String> = (0..widths.len()).filter(is_cut).map(|at| self.columns[at].name.clone()).collect();
            if !names.is_empty() {
                self.hidden_parts.push(format!("the ends of long values ({})", name_list(&names)));
            }
        }
        Some(widths)
    }

    fn cell(&self, cell: &Option<String>, width: usize) -> FittedCell {
        // Many short lines are hard to read, so a narrow column gets fewer.
        let max_lines = self.max_lines.map_or(usize::MAX, |lines| lines.min(width / 4).max(1));
        FittedCell::new(self.text(cell), width, max_lines)
    }

    fn write_box(&self, widths: &[usize], out: &mut dyn Write) -> io::Result<()> {
        let palette = self.style.palette;
        let line = |left: char, cross: char, right: char| {
            let bars: Vec<String> = widths.iter().map(|width| "─".repeat(width + 2)).collect();
            palette.dim(&format!("{left}{}{right}", bars.join(&cross.to_string())))
        };
        let bar = palette.dim("│");
        writeln!(out, "{}", line('┌', '┬', '┐'))?;
        if self.has_header() {
            let head = |text: &str, column: &Column, width: usize| {
                palette.header_style(&pad(text, width, column.kind == ColumnKind::Number))
            };
            for cells in self.header_lines(widths, &head) {
                writeln!(out, "{bar}{}{bar}", cells.join(&bar))?;
            }
            let types = self.columns.iter().zip(widths).map(|(Column { type_name, .. }, most)| {
                let fitted = if width(type_name) > most + 2 { &cut(type_name, most + 2) } else { type_name };
                palette.dim(&center(fitted, most + 2))
            });
            writeln!(out, "{bar}{}{bar}", types.collect::<Vec<_>>().join(&bar))?;
            if !self.rows.is_empty() {
                writeln!(out, "{}", line('├', '┼', '┤'))?;
            }
        }
        for row in &self.rows {
            for cells in self.row_lines(row, widths) {
                writeln!(out, "{bar}{}{bar}", cells.join(&bar))?;
            }
        }
        writeln!(out, "{}", line('└', '┴', '┘'))
    }

    fn write_table(&self, widths: &[usize], out: &mut dyn Write) -> io::Result<()> {
        if self.has_header() {
            for cells in self.header_lines(widths, &|text, _, width| center(text, width)) {
                writeln!(out, "{}", cells.join("|"))?;
            }
            let bars: Vec<String> = widths.iter().map(|width| "-".repeat(width + 2)).collect();
            writeln!(out, "{}", bars.join("+"))?;
        }
        for row in &self.rows {
            for cells in self.row_lines(row, widths) {
                writeln!(out, "{}", cells.join("|").trim_end())?;
            }
        }
        Ok(())
    }

    fn write_markdown(&self, widths: &[usize], out: &mut dyn Write) -> io::Result<()> {
        let cells = |texts: Vec<String>| format!("| {} |", texts.join(" | "));
        let heads = self.columns.iter().zip(widths).map(|(column, width)| pad(&column.name, *width, false));
        writeln!(out, "{}", cells(heads.collect()))?;
        let bars = self.columns.iter().zip(widths).map(|(column, width)| {
            let right = column.kind == ColumnKind::Number;
            format!("{}{}", "-".repeat(width + 2 - usize::from(right)), if right { ":" } else { "" })
        });
        writeln!(out, "|{}|", bars.collect::<Vec<_>>().join("|"))?;
        for row in &self.rows {
            let texts = row.iter().zip(&self.columns).zip(widths).map(|((cell, column), width)| {
                pad(&escape_markdown(self.text(cell)), *width, column.kind == ColumnKind::Number)
            });
            writeln!(out, "{}", cells(texts.collect()))?;
        }
        Ok(())
    }

    /// The lines of the names, which are wrapped but never cut.
    fn header_lines(&self, widths: &[usize], align: &dyn Fn(&str, &Column, usize) -> String) -> Vec<Vec<String>> {
        let names = self.columns.iter().zip(widths);
        let cells: Vec<_> = names.map(|(column, width)| FittedCell::new(&column.name, *width, usize::MAX)).collect();
        self.lines(&cells, &|text, at| align(text, &self.columns[at], widths[at]))
    }

    fn row_lines(&self, row: &Row, widths: &[usize]) -> Vec<Vec<String>> {
        let cells: Vec<_> = row.iter().zip(widths).map(|(cell, width)| self.cell(cell, *width)).collect();
        self.lines(&cells, &|text, at| {
            let text = pad(text, widths[at], self.columns[at].kind == ColumnKind::Number);
            if row[at].is_none() { self.style.palette.dim(&text) } else { text }
        })
    }

    /// The lines of cells that stand side by side. `align` pads a text for the column at an index.
    fn lines(&self, cells: &[FittedCell], align: &dyn Fn(&str, usize) -> String) -> Vec<Vec<String>> {
        let height = cells.iter().map(|cell| cell.lines.len()).max().unwrap_or(1);
        let part = |line: usize, at: usize| match cells[at].lines.get(line) {
            Some((text, true)) => format!(" {}{}", align(text, at), self.style.palette.dim("↩")),
            Some((text, false)) => format!(" {} ", align(text, at)),
            None => format!(" {} ", align("", at)),
        };
        (0..height).map(|line| (0..cells.len()).map(|at| part(line, at)).collect()).collect()
    }

    fn write_vertical(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut instead = vertical::VerticalRenderer::new(self.style.palette, self.options.clone());
        instead.begin(self.columns.clone(), out)?;
        for row in &self.rows {
            instead.row(row.clone(), out)?;
        }
        instead.end(out).map(|_| ())
    }
}

/// All names, or the first and the last of many.
fn name_list(names: &[String]) -> String {
    match names {
        [first, .., last] if names.len() > MAX_NAMED_COLUMNS => format!("{first} to {last}"),
        _ => names.join(", "),
    }
}

impl Renderer for Grid {
    fn begin(&mut self, columns: Vec<Column>, _: &mut dyn Write) -> io::Result<()> {
        let shown = if self.style.format == Format::Markdown { escape_markdown } else { escape_control_chars };
        self.columns = map_column_names(columns, shown);
        Ok(())
    }

    fn row(&mut self, row: Row, _: &mut dyn Write) -> io::Result<()> {
        self.total += 1;
        if self.style.max_rows.is_none_or(|most| self.rows.len() < most) {
            self.rows.push(row);
        }
        Ok(())
    }

    fn end(&mut self, out: &mut dyn Write) -> io::Result<ShownRowCount> {
        let (format, mut widths) = (self.style.format, self.widths());
        let mut is_vertical = false;
        if let Some(most) = self.style.width.filter(|most| grid_width(&widths) > *most && format != Format::Markdown) {
            match self.options.fit {
                Fit::Cut | Fit::Wrap => match self.narrow(&widths, most) {
                    Some(narrowed) => widths = narrowed,
                    None => is_vertical = true,
                },
                Fit::Records => is_vertical = format == Format::Box,
                Fit::Off => {}
            }
        }
        match format {
            _ if is_vertical && !self.rows.is_empty() => self.write_vertical(out)?,
            Format::Box => self.write_box(&widths, out)?,
            Format::Markdown => self.write_markdown(&widths, out)?,
            _ => self.write_table(&widths, out)?,
        }
        Ok(ShownRowCount { rows: self.total, shown: self.rows.len() })
    }

    fn hidden_parts(&self) -> Vec<String> {
        self.hidden_parts.clone()
    }
}

/// The lines of a value, safe to show: control characters become visible.
pub struct CellLines {
    lines: Vec<String>,
}

impl CellLines {
    /// Cuts the text at its newlines.
    pub fn of(text: &str) -> CellLines {
        CellLines { lines: text.split('\n').map(escape_control_chars).collect() }
    }

    /// Columns of the widest line.
    pub fn width(&self) -> usize {
        self.lines.iter().map(|line| width(line)).max().unwrap_or(0)
    }

    /// The number of lines.
    pub fn height(&self) -> usize {
        self.lines.len()
    }

    /// Line `at`; empty beyond the last.
    pub fn line(&self, at: usize) -> &str {
        self.lines.get(at).map_or("", String::as_str)
    }
}

/// A value as a cell of a Markdown table.
fn escape_markdown(text: &str) -> String {
    let line = |line: &str| {
        escape_control_chars(&line.replace('\\', "\\\\")).replace('&', "&amp;").replace('<', "&lt;").replace('|', "\\|")
    };
    text.split('\n').map(line).collect::<Vec<_>>().join("<br>")
}

/// The columns with their names, and those of their types, as `shown` writes them.
pub(super) fn map_column_names(columns: Vec<Column>, shown: fn(&str) -> String) -> Vec<Column> {
    let with_name = |column: Column| Column {
        name: shown(&column.name),
        type_name: escape_control_chars(&column.type_name),
        ..column
    };
    columns.into_iter().map(with_name).collect()
}

/// Makes the control characters in a message visible, since it may quote data. Newlines and tabs stay.
pub fn sanitize_message(text: &str) -> String {
    let line = |line: &str| line.split('\t').map(escape_control_chars).collect::<Vec<_>>().join("\t");
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

/// Replaces the characters that would move the cursor or change the terminal's state.
pub(super) fn escape_control_chars(line: &str) -> String {
    if !line.chars().any(char::is_control) {
        return line.to_owned();
    }
    let mut shown = String::with_capacity(line.len());
    for c in line.chars() {
        match c {
            '\t' => shown.push_str("    "),
            '\r' => shown.push_str("\\r"),
            c if c.is_control() => shown.push_str(&format!("\\x{:02X}", u32::from(c))),
            c => shown.push(c),
        }
    }
    shown
}

/// Columns that a text takes on a terminal.
pub fn width(text: &str) -> usize {
    UnicodeWidthStr::width(text)
}

fn pad(text: &str, to: usize, right: bool) -> String {
    let space = " ".repeat(to.saturating_sub(width(text)));
    if right { format!("{space}{text}") } else { format!("{text}{space}") }
}

fn center(text: &str, to: usize) -> String {
    let space = to.saturating_sub(width(text));
    format!("{}{text}{}", " ".repeat(space / 2), " ".repeat(space - space / 2))
}

impl std::fmt::Debug for Grid {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Grid").field("rows", &self.total).finish_non_exhaustive()
    }
}

//! Results and errors as text.
//!
//! ```text
//!   Renderer ─► grid        box, table, markdown: widths are known when all rows are; `fit` and `text` make them fit
//!            ─► plan        the text of EXPLAIN, for a person
//!            ─► delimited   csv, tsv, raw: row by row
//!            ─► json        json, jsonl: row by row
//!            ─► vertical    one line per value
//!            ─► html, insert
//! ```
//! A renderer takes `begin row* end` for each result and writes into what it is given.
//!
//! Invariant: only [`Style::max_rows`] and `Fit::Cut` shorten a result, and only if a person reads it.

mod color;
mod delimited;
mod error;
mod fit;
mod grid;
mod html;
mod insert;
mod json;
mod plan;
mod text;
mod vertical;

pub use color::Palette;
pub use error::{ErrorLayout, error_text, notice_text};
pub use grid::{CellLines, sanitize_message, width};
pub use insert::{InsertRenderer, quoted};
pub(crate) use {fit::Fit, plan::PlanRenderer, text::wrap};

use crate::client::{Column, Row};
use clap::ValueEnum;
use std::io::{self, Write};

/// How results are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Boxed tables with column types.
    Box,
    /// psql's tables.
    Table,
    /// Comma-separated values with a header.
    Csv,
    /// Tab-separated values with a header; tabs, newlines and backslashes escaped.
    Tsv,
    /// One array of objects per result.
    Json,
    /// One object per line.
    Jsonl,
    /// Markdown tables.
    Markdown,
    /// HTML tables.
    Html,
    /// One line per value.
    Vertical,
    /// INSERT statements.
    Insert,
    /// Values only, separated by `|`.
    Raw,
}

impl Format {
    /// Whether the output is for people: tags and row counts stand between the results.
    pub fn is_human_readable(self) -> bool {
        matches!(self, Format::Box | Format::Table | Format::Vertical)
    }

    /// The format of that name.
    pub fn by_name(name: &str) -> Option<Format> {
        match name {
            "column" | "aligned" => Some(Format::Table),
            "line" | "expanded" => Some(Format::Vertical),
            "tabs" => Some(Format::Tsv),
            "list" | "unaligned" => Some(Format::Raw),
            other => <Format as ValueEnum>::from_str(other, true).ok(),
        }
    }
}

/// Details of the display.
#[derive(Clone, Copy, Debug)]
pub struct Style {
    /// The format.
    pub format: Format,
    /// Colours, or none.
    pub palette: Palette,
    /// Maximum rows of a box; `None` shows all.
    pub max_rows: Option<usize>,
    /// Columns of the terminal: a grid that is wider becomes vertical.
    pub width: Option<usize>,
}

/// The details of the display that only the shell sets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RenderOptions {
    /// The treatment of a grid that is wider than [`Style::width`].
    pub(crate) fit: Fit,
    /// The text for NULL, in place of the format's own.
    pub(crate) null: Option<String>,
    /// Whether the names of columns are written, in place of the format's own choice.
    pub(crate) headers: Option<bool>,
    /// The separator of the format `raw`, in place of `|`.
    pub(crate) field_separator: Option<String>,
    /// Whether arrays of SQL become arrays of JSON instead of strings.
    pub(crate) json_arrays: bool,
}

/// Writes results in one format.
pub trait Renderer: Send {
    /// A result with these columns begins.
    fn begin(&mut self, columns: Vec<Column>, out: &mut dyn Write) -> io::Result<()>;
    /// A row of it.
    fn row(&mut self, row: Row, out: &mut dyn Write) -> io::Result<()>;
    /// The result is complete.
    fn end(&mut self, out: &mut dyn Write) -> io::Result<ShownRowCount>;
    /// The parts of the complete result that did not fit the width, in words.
    fn hidden_parts(&self) -> Vec<String> {
        Vec::new()
    }
}

/// How much of a result was shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShownRowCount {
    /// Rows of the result.
    pub rows: usize,
    /// Rows written.
    pub shown: usize,
}

impl ShownRowCount {
    fn all(rows: usize) -> ShownRowCount {
        ShownRowCount { rows, shown: rows }
    }
}

/// A renderer of the style.
pub fn renderer(style: &Style) -> Box<dyn Renderer> {
    renderer_with_options(style, RenderOptions::default())
}

pub(crate) fn renderer_with_options(style: &Style, options: RenderOptions) -> Box<dyn Renderer> {
    match style.format {
        Format::Box | Format::Table | Format::Markdown => Box::new(grid::Grid::new(*style, options)),
        Format::Csv | Format::Tsv | Format::Raw => Box::new(delimited::DelimitedRenderer::new(style.format, options)),
        Format::Json | Format::Jsonl => Box::new(json::JsonRenderer::new(style.format, options.json_arrays)),
        Format::Html => Box::new(html::HtmlRenderer::new(options)),
        Format::Vertical => Box::new(vertical::VerticalRenderer::new(style.palette, options)),
        Format::Insert => Box::new(insert::InsertRenderer::default()),
    }
}

/// Writes a whole result.
pub fn write_result(
    style: &Style,
    columns: Vec<Column>,
    rows: Vec<Row>,
    out: &mut dyn Write,
) -> io::Result<ShownRowCount> {
    let mut renderer = renderer(style);
    renderer.begin(columns, out)?;
    for row in rows {
        renderer.row(row, out)?;
    }
    renderer.end(out)
}

#[cfg(test)]
mod tests;

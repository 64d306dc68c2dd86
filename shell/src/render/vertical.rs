//! One line per value, under a line per row.

use super::grid::{CellLines, escape_control_chars, map_column_names, width};
use super::{Palette, RenderOptions, Renderer, ShownRowCount};
use crate::client::{Column, Row};
use std::io::{self, Write};

/// Rows one below the other.
#[derive(Debug)]
pub struct VerticalRenderer {
    palette: Palette,
    options: RenderOptions,
    columns: Vec<Column>,
    rows: usize,
}

impl VerticalRenderer {
    pub(super) fn new(palette: Palette, options: RenderOptions) -> VerticalRenderer {
        VerticalRenderer { palette, options, columns: Vec::new(), rows: 0 }
    }
}

impl Renderer for VerticalRenderer {
    fn begin(&mut self, columns: Vec<Column>, _: &mut dyn Write) -> io::Result<()> {
        self.columns = map_column_names(columns, escape_control_chars);
        self.rows = 0;
        Ok(())
    }

    fn row(&mut self, row: Row, out: &mut dyn Write) -> io::Result<()> {
        self.rows += 1;
        if self.options.headers != Some(false) {
            writeln!(out, "{}", self.palette.dim(&format!("-[ RECORD {} ]{}", self.rows, "-".repeat(12))))?;
        } else if self.rows > 1 {
            writeln!(out)?;
        }
        let most = self.columns.iter().map(|column| width(&column.name)).max().unwrap_or(0);
        for (column, cell) in self.columns.iter().zip(&row) {
            let space = " ".repeat(most - width(&column.name));
            let head = self.palette.header_style(&column.name);
            let Some(text) = cell else {
                writeln!(out, "{head}{space} | {}", self.palette.dim(self.options.null.as_deref().unwrap_or("NULL")))?;
                continue;
            };
            let lines = CellLines::of(text);
            writeln!(out, "{head}{space} | {}", lines.line(0))?;
            for at in 1..lines.height() {
                writeln!(out, "{} | {}", " ".repeat(most), lines.line(at))?;
            }
        }
        Ok(())
    }

    fn end(&mut self, _: &mut dyn Write) -> io::Result<ShownRowCount> {
        Ok(ShownRowCount::all(self.rows))
    }
}

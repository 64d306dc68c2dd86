//! Tables of HTML.

use super::{RenderOptions, Renderer, ShownRowCount};
use crate::client::{Column, ColumnKind, Row};
use std::io::{self, Write};

/// One `<table>` per result.
#[derive(Debug)]
pub struct HtmlRenderer {
    options: RenderOptions,
    columns: Vec<Column>,
    rows: usize,
}

impl HtmlRenderer {
    pub(super) fn new(options: RenderOptions) -> HtmlRenderer {
        HtmlRenderer { options, columns: Vec::new(), rows: 0 }
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

impl Renderer for HtmlRenderer {
    fn begin(&mut self, columns: Vec<Column>, out: &mut dyn Write) -> io::Result<()> {
        self.columns = columns;
        self.rows = 0;
        if self.options.headers == Some(false) {
            return writeln!(out, "<table>");
        }
        let heads: String = self.columns.iter().map(|column| format!("<th>{}</th>", escape(&column.name))).collect();
        writeln!(out, "<table>\n  <tr>{heads}</tr>")
    }

    fn row(&mut self, row: Row, out: &mut dyn Write) -> io::Result<()> {
        self.rows += 1;
        out.write_all(b"  <tr>")?;
        for (column, cell) in self.columns.iter().zip(&row) {
            let align = if column.kind == ColumnKind::Number { " align=\"right\"" } else { "" };
            write!(
                out,
                "<td{align}>{}</td>",
                escape(cell.as_deref().or(self.options.null.as_deref()).unwrap_or_default())
            )?;
        }
        out.write_all(b"</tr>\n")
    }

    fn end(&mut self, out: &mut dyn Write) -> io::Result<ShownRowCount> {
        writeln!(out, "</table>")?;
        Ok(ShownRowCount::all(self.rows))
    }
}

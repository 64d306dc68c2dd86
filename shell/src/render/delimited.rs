//! Values with separators between them: CSV (RFC 4180), TSV (as COPY writes it), and raw.

use super::{Format, RenderOptions, Renderer, ShownRowCount};
use crate::client::{Column, Row};
use std::borrow::Cow;
use std::io::{self, Write};

/// One line per row.
#[derive(Debug)]
pub struct DelimitedRenderer {
    format: Format,
    options: RenderOptions,
    rows: usize,
}

impl DelimitedRenderer {
    pub(super) fn new(format: Format, options: RenderOptions) -> DelimitedRenderer {
        DelimitedRenderer { format, options, rows: 0 }
    }

    fn line<'a>(&self, values: impl Iterator<Item = Option<&'a str>>, out: &mut dyn Write) -> io::Result<()> {
        let (separator, quote): (&str, fn(&str) -> Cow<'_, str>) = match self.format {
            Format::Csv => (",", quote_csv),
            Format::Tsv => ("\t", escape_tsv),
            _ => (self.options.field_separator.as_deref().unwrap_or("|"), |text| Cow::Borrowed(text)),
        };
        let null = self.options.null.as_deref().unwrap_or(if self.format == Format::Tsv { "\\N" } else { "" });
        for (at, value) in values.enumerate() {
            if at > 0 {
                out.write_all(separator.as_bytes())?;
            }
            match value {
                Some(text) => out.write_all(quote(text).as_bytes())?,
                None => out.write_all(null.as_bytes())?,
            }
        }
        out.write_all(b"\n")
    }
}

/// Quotes a value if it is ambiguous. That includes the empty string, since an empty field is NULL, and `\.`, which
/// ends the data of a COPY.
fn quote_csv(text: &str) -> Cow<'_, str> {
    if text.is_empty() || text == "\\." || text.contains(['"', ',', '\n', '\r']) {
        Cow::Owned(format!("\"{}\"", text.replace('"', "\"\"")))
    } else {
        Cow::Borrowed(text)
    }
}

fn escape_tsv(text: &str) -> Cow<'_, str> {
    if !text.contains(['\\', '\t', '\n', '\r']) {
        return Cow::Borrowed(text);
    }
    let escaped = text.replace('\\', "\\\\").replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r");
    Cow::Owned(escaped)
}

impl Renderer for DelimitedRenderer {
    fn begin(&mut self, columns: Vec<Column>, out: &mut dyn Write) -> io::Result<()> {
        self.rows = 0;
        if !self.options.headers.unwrap_or(self.format != Format::Raw) {
            return Ok(());
        }
        self.line(columns.iter().map(|column| Some(column.name.as_str())), out)
    }

    fn row(&mut self, row: Row, out: &mut dyn Write) -> io::Result<()> {
        self.rows += 1;
        self.line(row.iter().map(Option::as_deref), out)
    }

    fn end(&mut self, _: &mut dyn Write) -> io::Result<ShownRowCount> {
        Ok(ShownRowCount::all(self.rows))
    }
}

//! Takes the results of one statement and writes them in the shell's style.

use super::copy::CopyData;
use super::shell::Shell;
use super::split::single_source_table;
use crate::client::{Column, Notice, ResultReceiver, Row, SqlError};
use crate::render::{Format, InsertRenderer, Palette, Renderer, ShownRowCount, Style, notice_text, renderer};
use std::io::{self, Write};

/// Results of one statement on their way to the output.
pub struct Printer<'a> {
    style: Style,
    errors: Palette,
    out: &'a mut (dyn Write + Send),
    current: Option<Box<dyn Renderer>>,
    /// The table that the format `insert` names.
    pub table: Option<String>,
    /// How much of the last result was shown; none if there was no result.
    pub shown: Option<ShownRowCount>,
    /// The command tag.
    pub tag: Option<String>,
}

impl<'a> Printer<'a> {
    /// A printer for the next statement; notices go to standard error.
    pub fn new(style: Style, errors: Palette, out: &'a mut (dyn Write + Send)) -> Printer<'a> {
        Printer { style, errors, out, current: None, table: None, shown: None, tag: None }
    }
}

impl ResultReceiver for Printer<'_> {
    fn columns(&mut self, columns: Vec<Column>) -> io::Result<()> {
        let mut next = match self.style.format {
            Format::Insert => Box::new(InsertRenderer::new(self.table.clone())),
            _ => renderer(&self.style),
        };
        next.begin(columns, self.out)?;
        self.current = Some(next);
        Ok(())
    }

    fn row(&mut self, row: Row) -> io::Result<()> {
        match &mut self.current {
            Some(renderer) => renderer.row(row, self.out),
            None => Ok(()),
        }
    }

    fn complete(&mut self, tag: &str) -> io::Result<()> {
        if let Some(mut renderer) = self.current.take() {
            self.shown = Some(renderer.end(self.out)?);
        }
        self.tag = Some(tag.to_owned());
        Ok(())
    }

    fn copy_out(&mut self, data: &[u8]) -> io::Result<()> {
        self.out.write_all(data)
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        self.out.flush()?;
        io::stderr().write_all(notice_text(&notice, self.errors).as_bytes())
    }
}

impl Shell {
    /// Runs a statement into the output, without a footer; returns its tag and how much was shown.
    pub(super) fn execute(
        &mut self,
        sql: &str,
        vertical: bool,
        copy: &mut CopyData<'_>,
    ) -> Result<(Option<String>, Option<ShownRowCount>), SqlError> {
        let (style, errors) = (self.style(vertical), self.message_palette());
        let mut output = std::mem::replace(&mut self.output, super::output::Output::stdout());
        let mut printer = Printer::new(style, errors, &mut output);
        if style.format == Format::Insert {
            printer.table = self.settings.insert_table.clone().or_else(|| single_source_table(sql));
        }
        let done = self.submit(sql, &mut printer, copy);
        let outcome = (printer.tag.take(), printer.shown.take());
        let flushed = output.flush();
        self.output = output;
        done?;
        flushed.map_err(|error| SqlError::output_error(&error))?;
        Ok(outcome)
    }
}

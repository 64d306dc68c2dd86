//! Takes the results of one statement and writes them in the shell's style.

use super::copy::CopyData;
use super::lex::tokenize;
use super::shell::Shell;
use super::split::{first_words, single_source_table};
use crate::client::{Column, Notice, ResultReceiver, Row, SqlError};
use crate::render::{
    Format, InsertRenderer, Palette, PlanRenderer, RenderOptions, Renderer, ShownRowCount, Style, notice_text,
    renderer_with_options, sanitize_message, wrap,
};
use std::io::{self, Write};

/// How much of a result was shown.
#[derive(Clone, Debug, Default)]
pub struct ShownResult {
    pub count: ShownRowCount,
    /// The parts that did not fit the width, in words.
    pub hidden_parts: Vec<String>,
    /// Whether it was shown as the text of a plan, whose lines are no rows to a reader.
    pub is_plan: bool,
}

/// Results of one statement on their way to the output.
pub struct Printer<'a> {
    style: Style,
    options: RenderOptions,
    /// The width for plans, if they are shown as text.
    plan_width: Option<usize>,
    is_plan: bool,
    errors: Palette,
    out: &'a mut (dyn Write + Send),
    current: Option<Box<dyn Renderer>>,
    /// The table that the format `insert` names.
    pub table: Option<String>,
    /// How much of the last result was shown; none if there was no result.
    pub shown: Option<ShownResult>,
    /// The command tag.
    pub tag: Option<String>,
}

impl<'a> Printer<'a> {
    /// A printer for the next statement; notices go to standard error.
    pub fn new(style: Style, errors: Palette, out: &'a mut (dyn Write + Send)) -> Printer<'a> {
        let options = RenderOptions::default();
        Printer {
            style,
            options,
            plan_width: None,
            is_plan: false,
            errors,
            out,
            current: None,
            table: None,
            shown: None,
            tag: None,
        }
    }
}

impl ResultReceiver for Printer<'_> {
    fn columns(&mut self, columns: Vec<Column>) -> io::Result<()> {
        let plan_width = self.plan_width.filter(|_| PlanRenderer::accepts(&columns));
        self.is_plan = plan_width.is_some();
        let mut next: Box<dyn Renderer> = match plan_width {
            Some(width) => Box::new(PlanRenderer::new(self.style.palette, width)),
            None if self.style.format == Format::Insert => Box::new(InsertRenderer::new(self.table.clone())),
            None => renderer_with_options(&self.style, self.options.clone()),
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
            let count = renderer.end(self.out)?;
            self.shown = Some(ShownResult { count, hidden_parts: renderer.hidden_parts(), is_plan: self.is_plan });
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
    ) -> Result<(Option<String>, Option<ShownResult>), SqlError> {
        let (style, errors) = (self.style(vertical), self.message_palette());
        let options = self.render_options(style.width.is_some() && self.is_repeatable(sql));
        let plan_width = style.width.filter(|_| self.settings.format == Format::Box);
        let mut output = std::mem::replace(&mut self.output, super::output::Output::stdout());
        let mut printer = Printer { options, plan_width, ..Printer::new(style, errors, &mut output) };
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

    /// Whether `\gx` would run this statement again, and it is a query.
    fn is_repeatable(&self, sql: &str) -> bool {
        let [verb] = first_words(sql);
        sql == self.last
            && matches!(verb.as_str(), "SELECT" | "TABLE" | "VALUES" | "WITH")
            && !tokenize(sql).any(|piece| piece.is(sql, &["insert", "update", "delete", "merge"]))
    }

    /// Writes rows that the shell has made itself, as psql's table in place of a box.
    pub(super) fn print_table(&mut self, columns: Vec<Column>, rows: Vec<Row>) -> Result<(), SqlError> {
        let (mut style, options) = (self.style(false), self.render_options(false));
        if style.format == Format::Box {
            style.format = Format::Table;
        }
        let (mut table, out) = (renderer_with_options(&style, options), &mut self.output);
        let written = table.begin(columns, out).and_then(|()| rows.into_iter().try_for_each(|row| table.row(row, out)));
        written.and_then(|()| table.end(out)).map(drop).map_err(|error| SqlError::output_error(&error))
    }

    /// Writes a text. On a terminal its lines are wrapped, and continue with an indentation.
    pub(super) fn print_wrapped(&mut self, text: &str) -> Result<(), SqlError> {
        let Some(width) = self.screen_width() else { return self.print_output(text) };
        let lines: Vec<String> = sanitize_message(text).lines().flat_map(|line| wrap(line, width, 4)).collect();
        self.print_output(&lines.join("\n"))
    }
}

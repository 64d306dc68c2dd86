//! INSERT statements that reproduce a result.

use super::{Renderer, ShownRowCount};
use crate::client::{Column, ColumnKind, Row};
use std::io::{self, Write};

/// One statement per row.
#[derive(Debug, Default)]
pub struct InsertRenderer {
    table: Option<String>,
    columns: Vec<Column>,
    rows: usize,
}

impl InsertRenderer {
    /// Statements for a table, named as in SQL; `result` if there is none.
    pub fn new(table: Option<String>) -> InsertRenderer {
        InsertRenderer { table, ..InsertRenderer::default() }
    }
}

/// A name as SQL text, quoted where it has to be.
pub fn quoted(name: &str) -> String {
    quorate::sql::catalog::quote_ident(name)
}

fn literal(text: &str, kind: ColumnKind) -> String {
    match kind {
        ColumnKind::Number if text.parse::<serde_json::Number>().is_ok() => text.to_owned(),
        ColumnKind::Bool => (text == "t").to_string(),
        _ => format!("'{}'", text.replace('\'', "''")),
    }
}

impl Renderer for InsertRenderer {
    fn begin(&mut self, columns: Vec<Column>, _: &mut dyn Write) -> io::Result<()> {
        self.columns = columns;
        self.rows = 0;
        Ok(())
    }

    fn row(&mut self, row: Row, out: &mut dyn Write) -> io::Result<()> {
        self.rows += 1;
        let names: Vec<String> = self.columns.iter().map(|column| quoted(&column.name)).collect();
        let values: Vec<String> = self
            .columns
            .iter()
            .zip(&row)
            .map(|(column, cell)| cell.as_deref().map_or("NULL".to_owned(), |text| literal(text, column.kind)))
            .collect();
        let table = self.table.as_deref().unwrap_or("result");
        writeln!(out, "INSERT INTO {table} ({}) VALUES ({});", names.join(", "), values.join(", "))
    }

    fn end(&mut self, _: &mut dyn Write) -> io::Result<ShownRowCount> {
        Ok(ShownRowCount::all(self.rows))
    }
}

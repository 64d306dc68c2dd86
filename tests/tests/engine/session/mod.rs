//! Tests of sessions on a node in memory that need more than a script of `tests/sql/`: threads, time, or a look inside.

mod backends;
mod beside;
mod catalog_changes;
mod catalogs;
mod columns;
mod deadlock;
mod deep;
mod expressions;
mod first_rows;
mod index_builds;
mod jobs;
mod kept;
mod large;
mod locale;
mod locking_routines;
mod locks;
mod memory;
mod monitor;
mod pushdown;
mod rights;
mod sequences;
mod shapes;
mod spilling;
mod statistics;
mod templates;
mod timeout;
mod two_phase;

use async_trait::async_trait;
use quorate::error::Error;
use quorate::node::{Node, NodeOptions};
use quorate::session::{
    ColumnDesc, CommandTag, CopyFormat, CopyRows, Gateway, Notice, ResultSink, Row, Session, StartupParams,
};
use quorate::sql::types::TypeContext;
use std::sync::Arc;

/// A node in memory.
pub(super) async fn node() -> Node {
    Node::start(NodeOptions::memory()).await.unwrap()
}

/// A session of the role postgres.
pub(super) async fn connect(gateway: Arc<Gateway>, database: &str) -> Result<Session, Error> {
    let params =
        StartupParams { user: "postgres".into(), database: database.into(), settings: Vec::new(), process_id: 1 };
    let mut session = Session::new(gateway, params);
    session.start().await?;
    Ok(session)
}

/// The answer to `sql` as lines, or its error.
pub(super) async fn answer(session: &mut Session, sql: &str) -> String {
    let mut lines = Lines::default();
    match session.simple(sql, &mut lines).await {
        Ok(_) => lines.text,
        Err(error) => show_error(&error, sql),
    }
}

/// Runs statements that must succeed, each on its own.
pub(super) async fn run_all(session: &mut Session, statements: &[&str]) {
    for sql in statements {
        session.simple(sql, &mut Lines::default()).await.unwrap();
    }
}

/// A sink that writes results as lines of text.
#[derive(Default)]
pub(super) struct Lines {
    pub(super) text: String,
    context: TypeContext,
    columns: Vec<ColumnDesc>,
}

impl Lines {
    fn line(&mut self, line: &str) {
        self.text.push_str(line.trim_end());
        self.text.push('\n');
    }
}

#[async_trait]
impl ResultSink for Lines {
    async fn columns(&mut self, columns: &Arc<[ColumnDesc]>, context: &TypeContext) -> Result<(), Error> {
        self.context = context.clone();
        self.columns = columns.to_vec();
        let names: Vec<&str> = columns.iter().map(|column| &*column.name).collect();
        self.line(&names.join(" | "));
        Ok(())
    }

    async fn rows(&mut self, rows: Vec<Row>) -> Result<(), Error> {
        for row in rows {
            let shown = |(value, column): (&quorate::sql::types::Value, &ColumnDesc)| {
                let mut text = String::new();
                value.write_text(&column.ty, &self.context, &mut text);
                if value.is_null() { "NULL".to_owned() } else { text }
            };
            let values: Vec<String> = row.iter().zip(&self.columns).map(shown).collect();
            self.line(&values.join(" | "));
        }
        Ok(())
    }

    async fn complete(&mut self, tag: &CommandTag) -> Result<(), Error> {
        self.line(&tag.to_string());
        Ok(())
    }

    async fn empty(&mut self) -> Result<(), Error> {
        self.line("(empty)");
        Ok(())
    }

    async fn copy_out(&mut self, _format: CopyFormat, columns: usize) -> Result<(), Error> {
        self.line(&format!("COPY OUT of {columns} columns"));
        Ok(())
    }

    async fn copy_data(&mut self, rows: CopyRows) -> Result<(), Error> {
        self.text.push_str(&String::from_utf8_lossy(rows.bytes()));
        Ok(())
    }

    async fn notice(&mut self, notice: &Notice) -> Result<(), Error> {
        let severity = notice.severity.as_str();
        self.line(&format!("{severity}: {}", notice.message));
        Ok(())
    }
}

/// An error as a script shows it.
fn show_error(error: &Error, sql: &str) -> String {
    let code = error.sqlstate().map(|code| code.to_string()).unwrap_or_default();
    let mut out = format!("ERROR {code}: {}\n", error.message());
    if let Some(position) = error.char_position(sql) {
        out.push_str(&format!("POSITION: {position}\n"));
    }
    for (name, text) in [("DETAIL", error.detail()), ("HINT", error.hint()), ("CONTEXT", error.context())] {
        if let Some(text) = text {
            out.push_str(&format!("{name}: {text}\n"));
        }
    }
    out
}

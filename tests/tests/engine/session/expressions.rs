//! Expressions with PostgreSQL 15's answers, in `expressions.tsv`. They run in a session, which some functions need.
//!
//! ```text
//!  @datestyle='German'                              a setting for the lines that follow
//!  date '2019-04-02'            02.04.2019          an expression, a tab, and its value as text
//!  unnest(array[1,null])        1; <NULL>           several rows; <NONE> for none
//!  'x'::int                     ERROR 22P02: ...    the code must be the same; the message is PostgreSQL's, for the reader
//! ```
//! Newlines, tabs and backslashes in answers are written as `\n`, `\t` and `\\`.

use super::{connect, node};
use async_trait::async_trait;
use quorate::error::Error;
use quorate::session::{ColumnDesc, CommandTag, CopyFormat, CopyRows, Notice, ResultSink, Row, Session};
use quorate::sql::types::TypeContext;
use std::sync::Arc;

/// Keeps the one column of a result.
#[derive(Default)]
struct Column(Vec<String>);

#[async_trait]
impl ResultSink for Column {
    async fn columns(&mut self, _columns: &Arc<[ColumnDesc]>, _context: &TypeContext) -> Result<(), Error> {
        Ok(())
    }

    async fn rows(&mut self, rows: Vec<Row>) -> Result<(), Error> {
        self.0.extend(rows.iter().map(|row| row[0].as_str().unwrap_or("<NULL>").to_owned()));
        Ok(())
    }

    async fn complete(&mut self, _tag: &CommandTag) -> Result<(), Error> {
        Ok(())
    }

    async fn empty(&mut self) -> Result<(), Error> {
        Ok(())
    }

    async fn copy_out(&mut self, _format: CopyFormat, _columns: usize) -> Result<(), Error> {
        Ok(())
    }

    async fn copy_data(&mut self, _rows: CopyRows) -> Result<(), Error> {
        Ok(())
    }

    async fn notice(&mut self, _notice: &Notice) -> Result<(), Error> {
        Ok(())
    }
}

async fn answer(session: &mut Session, expression: &str) -> String {
    let mut column = Column::default();
    let sql = format!("select (x)::text from (select {expression}) t(x)");
    let text = match session.simple(&sql, &mut column).await {
        Ok(_) if column.0.is_empty() => "<NONE>".to_owned(),
        Ok(_) => column.0.join("; "),
        Err(error) => {
            let code = error.sqlstate().map(|code| code.to_string()).unwrap_or_default();
            format!("ERROR {code}: {}", error.message())
        }
    };
    text.replace('\\', "\\\\").replace('\n', "\\n").replace('\t', "\\t")
}

/// Errors are the same if their codes are; `EXACT=1` wants their messages as well.
fn is_same(got: &str, expected: &str) -> bool {
    let code = |text: &str| text.strip_prefix("ERROR ").map(|error| error[..5].to_owned());
    got == expected || code(got).is_some() && code(got) == code(expected) && std::env::var_os("EXACT").is_none()
}

#[tokio::test]
async fn expressions_have_the_values_of_postgres() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let mut wrong = Vec::new();
    for line in include_str!("expressions.tsv").lines() {
        if let Some(setting) = line.strip_prefix('@') {
            session.simple(&format!("set {setting}"), &mut Column::default()).await.unwrap();
            continue;
        }
        let (expression, expected) = line.split_once('\t').unwrap();
        let got = answer(&mut session, expression).await;
        if !is_same(&got, expected) {
            wrong.push(format!("{expression}\n  expected {expected}\n  got      {got}"));
        }
    }
    session.end().await;
    drop(session);
    node.shutdown().await.unwrap();
    assert!(wrong.is_empty(), "{} answers differ:\n{}", wrong.len(), wrong.join("\n"));
}

/// The value of an expression that the catalog has kept in a definition, and again after that was made anew from its own text.
/// `None` if the definition cannot hold it.
async fn stored_answers(session: &mut Session, create: &str, shown: &str, query: &str) -> Option<[String; 2]> {
    session.simple("BEGIN", &mut Column::default()).await.unwrap();
    let mut answers = None;
    if session.simple(create, &mut Column::default()).await.is_ok() {
        let (first, mut text) = (answer(session, query).await, Column::default());
        let again = match session.simple(&format!("SELECT {shown}"), &mut text).await {
            Ok(_) => session.simple(&text.0[0], &mut Column::default()).await,
            failed => failed,
        };
        let second =
            if let Err(error) = again { format!("{error} in {:?}", text.0) } else { answer(session, query).await };
        answers = Some([first, second]);
    }
    session.simple("ROLLBACK", &mut Column::default()).await.unwrap();
    answers
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn expressions_mean_the_same_when_they_are_stored_and_shown() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let mut wrong = Vec::new();
    for line in include_str!("expressions.tsv").lines() {
        if let Some(setting) = line.strip_prefix('@') {
            session.simple(&format!("set {setting}"), &mut Column::default()).await.unwrap();
            continue;
        }
        let Some((expression, expected)) = line.split_once('\t').filter(|(_, it)| !it.starts_with("ERROR")) else {
            continue;
        };
        let function =
            format!("CREATE FUNCTION f(a text DEFAULT ({expression})::text) RETURNS text LANGUAGE sql AS 'SELECT a'");
        let mut answers = stored_answers(&mut session, &function, "pg_get_functiondef('f'::regproc)", "f()").await;
        if answers.is_none() {
            // Sets, aggregates and subqueries need a query.
            let view = format!("CREATE VIEW v AS SELECT x::text FROM (SELECT {expression}) t(x)");
            let shown = "'CREATE OR REPLACE VIEW v AS ' || pg_get_viewdef('v')";
            answers = stored_answers(&mut session, &view, shown, "x FROM v").await;
        }
        if answers.as_ref().is_none_or(|answers| answers.iter().any(|got| got != expected)) {
            wrong.push(format!("{expression}\n  expected {expected}\n  got      {answers:?}"));
        }
    }
    session.end().await;
    drop(session);
    node.shutdown().await.unwrap();
    assert!(wrong.is_empty(), "{} answers differ:\n{}", wrong.len(), wrong.join("\n"));
}

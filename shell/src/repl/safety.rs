//! Detects destructive statements, which an interactive user must confirm.
//!
//! They are found in the tree of the server's own parser, so a statement that it cannot read will not run either.

use super::footer::with_thousands_separators;
use super::keyboard::InterruptListener;
use super::shell::Shell;
use super::{literal, qualify_with_pg_catalog};
use crate::client::{PromptStatus, Row, fetch};
use crate::render::sanitize_message;
use quorate::sql::parser::{AccessStatement, DdlStatement, RoleSpec, StatementKind, TableAction, TypeStatement, parse};
use sqlparser::ast;

/// Limit of the row count in a confirmation; beyond it the question says "more than".
const MAX_COUNTED_ROWS: usize = 1_000_000;

/// Data that a statement would destroy. Names are as they were written.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Loss {
    /// All rows of a table, by DELETE or TRUNCATE.
    DeletesAll(String),
    /// All rows of a table are changed.
    UpdatesAll(String),
    DropsTable(String),
    DropsColumn {
        table: String,
        column: String,
    },
    /// Anything whose rows are not counted, as a phrase that begins with its verb.
    Other(String),
}

/// The size of a table. That of a view or a table with policies is unknown, since a count would run its owner's code.
enum TableSize {
    /// It does not exist, so the statement fails or does nothing to it.
    Missing,
    Rows(usize),
    Unknown,
}

impl Shell {
    /// Whether a person types the statements, and wants to be asked before data is lost.
    pub(super) fn asks_questions(&self) -> bool {
        self.settings.safe && self.options.interactive && self.depth == 0
    }

    /// Whether the statement may run. An interactive user must confirm a destructive one.
    pub(super) fn is_confirmed(&mut self, sql: &str) -> bool {
        if !self.asks_questions() {
            return true;
        }
        let mut phrases = Vec::new();
        for loss in find_losses(sql) {
            match loss.table().map_or(TableSize::Unknown, |table| self.measure_table(table)) {
                TableSize::Missing | TableSize::Rows(0) => {}
                TableSize::Rows(rows) => phrases.push(loss.phrase(Some(rows))),
                TableSize::Unknown => phrases.push(loss.phrase(None)),
            }
        }
        phrases.is_empty() || self.ask_to_go_on(&question(&phrases))
    }

    /// Asks a question whose default answer is no.
    pub(super) fn ask_to_go_on(&mut self, question: &str) -> bool {
        self.flush();
        let answer = InterruptListener::new(&self.runtime).and_then(|mut keyboard| keyboard.line(question));
        let is_yes = answer.is_ok_and(|answer| matches!(answer.trim(), "y" | "Y" | "yes"));
        if !is_yes {
            self.print_message("Nothing was done.");
        }
        is_yes
    }

    fn measure_table(&mut self, table: &str) -> TableSize {
        // In a block the count would take part in the transaction, or fail it.
        if self.status() != PromptStatus::Idle {
            return TableSize::Unknown;
        }
        // Reading a view, or a table with policies, would run code of its owner before the user has agreed to anything.
        let is_plain = "SELECT relkind IN ('r', 'p') AND NOT row_security_active(oid) FROM pg_class WHERE oid =";
        let is_plain = qualify_with_pg_catalog(&format!("{is_plain} to_regclass({})", literal(table)));
        match self.fetch_quietly(&is_plain).as_deref() {
            Some([]) => return TableSize::Missing,
            Some([row]) if first_value(row) == Some("t") => {}
            _ => return TableSize::Unknown,
        }
        let limit = MAX_COUNTED_ROWS + 1;
        let count = format!("SELECT pg_catalog.count(*) FROM (SELECT 1 FROM {table} LIMIT {limit}) AS counted");
        let rows = self.fetch_quietly(&count).and_then(|rows| first_value(rows.first()?)?.parse().ok());
        rows.map_or(TableSize::Unknown, TableSize::Rows)
    }

    /// The rows of a query; `None` if it fails.
    fn fetch_quietly(&mut self, sql: &str) -> Option<Vec<Row>> {
        let runtime = self.runtime.clone();
        runtime.block_on(fetch(self.session().ok()?.as_mut(), sql)).ok()
    }
}

fn first_value(row: &Row) -> Option<&str> {
    row.first()?.as_deref()
}

impl Loss {
    /// The table whose rows are concerned.
    fn table(&self) -> Option<&str> {
        match self {
            Loss::DeletesAll(table)
            | Loss::UpdatesAll(table)
            | Loss::DropsTable(table)
            | Loss::DropsColumn { table, .. } => Some(table),
            Loss::Other(_) => None,
        }
    }

    /// The loss in words, with the number of the table's rows if that is known.
    fn phrase(&self, rows: Option<usize>) -> String {
        let count = match rows {
            None => "rows".to_owned(),
            Some(1) => "one row".to_owned(),
            Some(rows @ ..=MAX_COUNTED_ROWS) => format!("{} rows", with_thousands_separators(rows)),
            Some(_) => format!("(more than {}) rows", with_thousands_separators(MAX_COUNTED_ROWS)),
        };
        let all = if rows == Some(1) { "the" } else { "all" };
        match self {
            Loss::DeletesAll(table) => format!("deletes {all} {count} of {table}"),
            Loss::UpdatesAll(table) => format!("changes {all} {count} of {table}"),
            Loss::DropsTable(table) if rows.is_none() => format!("drops the table {table}"),
            Loss::DropsTable(table) => format!("drops the table {table} with its {count}"),
            Loss::DropsColumn { table, column } => format!("drops the column {column} from {all} {count} of {table}"),
            Loss::Other(phrase) => phrase.clone(),
        }
    }
}

/// Several losses get a line each.
fn question(phrases: &[String]) -> String {
    let separator = if phrases.len() == 1 { " " } else { "\n" };
    let sentences = phrases.iter().map(|phrase| format!("This {}.{separator}", sanitize_message(phrase)));
    sentences.chain(["Go on? [y/N] ".to_owned()]).collect()
}

fn find_losses(sql: &str) -> Vec<Loss> {
    let mut losses = Vec::new();
    for statement in &parse(sql).unwrap_or_default() {
        add_losses(&statement.kind, &mut losses);
    }
    losses
}

fn add_losses(statement: &StatementKind, losses: &mut Vec<Loss>) {
    match statement {
        StatementKind::Sql(statement) => add_losses_of_sql(statement, losses),
        StatementKind::Definition(definition) => add_losses_of_definition(definition, losses),
        StatementKind::Explain { options, statement } if options.analyze => add_losses(&statement.kind, losses),
        _ => {}
    }
}

fn add_losses_of_sql(statement: &ast::Statement, losses: &mut Vec<Loss>) {
    match statement {
        ast::Statement::Query(query) => add_losses_of_query(query, losses),
        ast::Statement::Delete(delete) if delete.selection.is_none() => {
            let (ast::FromTable::WithFromKeyword(tables) | ast::FromTable::WithoutKeyword(tables)) = &delete.from;
            losses.extend(tables.iter().map(table_name).map(Loss::DeletesAll));
        }
        ast::Statement::Update(update) if update.selection.is_none() => {
            losses.push(Loss::UpdatesAll(table_name(&update.table)));
        }
        ast::Statement::Truncate(truncate) => {
            losses.extend(truncate.table_names.iter().map(|table| Loss::DeletesAll(written(&table.name))));
            if truncate.cascade == Some(ast::CascadeOption::Cascade) {
                losses
                    .push(Loss::Other("also empties every table that has a foreign key to an emptied one".to_owned()));
            }
        }
        ast::Statement::Drop { object_type: ast::ObjectType::Table, names, .. } => {
            losses.extend(names.iter().map(|name| Loss::DropsTable(written(name))));
        }
        // Without CASCADE, only an empty schema is dropped.
        ast::Statement::Drop { object_type: ast::ObjectType::Schema, names, cascade: true, .. } => {
            losses.extend(names.iter().map(|name| drops_container("schema", name)));
        }
        _ => {}
    }
}

/// A query changes rows in the parts of its WITH, or in the statement that follows them.
fn add_losses_of_query(query: &ast::Query, losses: &mut Vec<Loss>) {
    let mut queries = vec![query];
    while let Some(query) = queries.pop() {
        match &*query.body {
            ast::SetExpr::Update(statement) | ast::SetExpr::Delete(statement) => add_losses_of_sql(statement, losses),
            ast::SetExpr::Query(parenthesized) => queries.push(parenthesized),
            _ => {}
        }
        queries.extend(query.with.iter().flat_map(|with| &with.cte_tables).map(|part| &*part.query));
    }
}

fn add_losses_of_definition(definition: &DdlStatement, losses: &mut Vec<Loss>) {
    match definition {
        DdlStatement::DropDatabase { name, .. } => losses.push(drops_container("database", name)),
        DdlStatement::AlterTable { name, actions, .. } => {
            for action in actions {
                if let TableAction::Sql(operation) = action
                    && let ast::AlterTableOperation::DropColumn { column_names, .. } = &**operation
                {
                    let loss =
                        |column: &ast::Ident| Loss::DropsColumn { table: written(name), column: column.to_string() };
                    losses.extend(column_names.iter().map(loss));
                }
            }
        }
        DdlStatement::Type(TypeStatement::Drop { names, cascade: true, .. }) => {
            losses.extend(
                names.iter().map(|name| Loss::Other(format!("drops the type {name} and every column of that type"))),
            );
        }
        DdlStatement::Access(AccessStatement::DropOwned { roles, .. }) => {
            for role in roles {
                let owner = if let RoleSpec::Named(name) = role { name } else { "your role" };
                losses.push(Loss::Other(format!("drops all that {owner} owns in this database")));
            }
        }
        _ => {}
    }
}

fn drops_container(kind: &str, name: &ast::ObjectName) -> Loss {
    Loss::Other(format!("drops the {kind} {name} and all that is in it"))
}

/// A name as `to_regclass` reads it. sqlparser also takes a string for a name, and does not double every quote that it prints.
fn written(name: &ast::ObjectName) -> String {
    let part = |part: &ast::ObjectNamePart| match part.as_ident() {
        Some(ident) if ident.quote_style.is_some() => format!("\"{}\"", ident.value.replace('"', "\"\"")),
        _ => part.to_string(),
    };
    name.0.iter().map(part).collect::<Vec<_>>().join(".")
}

/// The name of a target, without its alias.
fn table_name(target: &ast::TableWithJoins) -> String {
    match &target.relation {
        ast::TableFactor::Table { name, .. } => written(name),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn phrases(sql: &str) -> String {
        find_losses(sql).iter().map(|loss| loss.phrase(None)).collect::<Vec<_>>().join("; ")
    }

    #[test]
    fn every_loss_of_a_statement_is_found() {
        for (sql, expected) in [
            ("DELETE FROM only public.\"A\"\"c\" a -- where\n;", "deletes all rows of public.\"A\"\"c\""),
            ("update t set a = 'where'", "changes all rows of t"),
            ("update t set a = (select max(b) from u where b > 1)", "changes all rows of t"),
            ("delete from t returning (select 1 where true)", "deletes all rows of t"),
            (
                "with d as (delete from u returning a) update t set a = 1",
                "changes all rows of t; deletes all rows of u",
            ),
            ("explain analyze delete from t", "deletes all rows of t"),
            ("((with d as (delete from t returning a) table d))", "deletes all rows of t"),
            ("truncate 'A'", "deletes all rows of \"A\""),
            ("delete from \"q\"\"\"\"x\"", "deletes all rows of \"q\"\"\"\"x\""),
            ("drop type mood cascade", "drops the type mood and every column of that type"),
            ("truncate table t, only u", "deletes all rows of t; deletes all rows of u"),
            ("drop table if exists a, s.b cascade", "drops the table a; drops the table s.b"),
            ("alter table t add b int, drop column a", "drops the column a from all rows of t"),
            ("drop schema s cascade", "drops the schema s and all that is in it"),
            ("drop database bank with (force)", "drops the database bank and all that is in it"),
            ("drop owned by ann", "drops all that ann owns in this database"),
        ] {
            assert_eq!(phrases(sql), expected, "{sql}");
        }
        assert!(phrases("truncate t cascade").contains("also empties"));
    }

    #[test]
    fn what_is_meant_runs_unasked() {
        for sql in [
            "delete from t where a = 1",
            "with s as (select 1) update t set a = 1 where b",
            "explain delete from t",
            "prepare p as delete from t",
            "select 1",
            "drop index i",
            "drop schema s",
            "drop table",
            "",
        ] {
            assert_eq!(phrases(sql), "", "{sql}");
        }
    }

    #[test]
    fn questions_name_rows_if_they_are_known() {
        let phrase = |rows| Loss::DeletesAll("t".to_owned()).phrase(rows);
        assert_eq!(question(&[phrase(Some(100_000))]), "This deletes all 100,000 rows of t. Go on? [y/N] ");
        assert_eq!(
            question(&[phrase(Some(1)), phrase(None)]),
            "This deletes the one row of t.\nThis deletes all rows of t.\nGo on? [y/N] "
        );
    }
}

//! Tries the source's roles and schema on a database in memory, to learn which statements Quorate refuses.

use super::super::local::Alone;
use super::dump::Statement;
use super::report::{Level, Report};
use super::sql::{Name, SEQUENCE, identifier};
use super::target::Target;
use crate::client::{ErrorKind, LocalConnector, SqlError};
use indicatif::ProgressBar;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Statements that only describe an object, and so fail along with it.
const DESCRIBING: [&str; 3] = ["COMMENT ON ", "GRANT ", "REVOKE "];

const ROUTINES: [&str; 2] = ["CREATE FUNCTION ", "CREATE PROCEDURE "];

/// The target, as far as a statement can depend on it.
pub(super) struct Stage<'a> {
    pub(super) database: &'a str,
    /// A clause of `CREATE DATABASE`.
    pub(super) locale: &'a str,
    pub(super) roles: &'a BTreeSet<String>,
}

/// The part of a schema that Quorate takes.
#[derive(Default)]
pub(super) struct Accepted {
    pub(super) statements: Vec<String>,
    pub(super) tables: BTreeSet<Name>,
    pub(super) sequences: BTreeSet<Name>,
    /// Empty if the locale is refused.
    pub(super) locale: String,
}

pub(super) async fn run(
    stage: Stage<'_>,
    statements: &[Statement],
    bar: &ProgressBar,
    report: &mut Report,
) -> Result<Accepted, SqlError> {
    let node = Arc::new(Alone::open(None).await.map_err(|error| SqlError::of_session(&error))?);
    let accepted = run_on(&LocalConnector::new(node.clone()), stage, statements, bar, report).await;
    node.close().await.map_err(|error| SqlError::of_session(&error))?;
    accepted
}

async fn run_on(
    connector: &LocalConnector,
    stage: Stage<'_>,
    statements: &[Statement],
    bar: &ProgressBar,
    report: &mut Report,
) -> Result<Accepted, SqlError> {
    let mut accepted = Accepted { locale: stage.locale.to_owned(), ..Accepted::default() };
    let mut scratch = Target::connect(connector, "postgres").await?;
    let builtin: Vec<[String; 1]> = scratch.rows("SELECT rolname FROM pg_roles").await?;
    for role in stage.roles.iter().filter(|role| !builtin.iter().any(|[other]| other == *role)) {
        scratch.run(&format!("CREATE ROLE {}", identifier(role))).await?;
    }
    if stage.database != scratch.database {
        stage.database.clone_into(&mut scratch.database);
        if let Err(error) = scratch.create(stage.locale).await {
            report.add(Level::Loss, format!("text will sort by bytes: {}", error.message), []);
            accepted.locale.clear();
            scratch.create("").await?;
        }
        scratch = Target::connect(connector, stage.database).await?;
    }
    bar.set_length(statements.len() as u64);
    let (mut routines, mut has_refused, mut follows_refused) = (Vec::new(), false, false);
    for statement in statements {
        bar.inc(1);
        let Err(error) = scratch.run(&statement.sql).await else {
            accepted.statements.push(statement.sql.clone());
            routines.extend(ROUTINES.iter().any(|start| statement.sql.starts_with(start)).then_some(statement));
            follows_refused = false;
            continue;
        };
        if error.kind == ErrorKind::Connection {
            return Err(error);
        }
        // A dump names an object's owner right after it has created the object.
        let is_consequence = follows_refused && names_owner(&statement.sql)
            || has_refused && is_missing(&error) && is_description(&statement.sql);
        if !is_consequence {
            let is_guard = statement.sql.starts_with("REVOKE ") || statement.shown().contains(" AS RESTRICTIVE");
            let effect = if is_guard { ", so roles get more than at the source" } else { "" };
            report.add(Level::Loss, format!("refused{effect}: {}", error.message), [statement.shown()]);
        }
        (has_refused, follows_refused) = (true, true);
    }
    check_bodies(&mut scratch, &routines, report).await?;
    accepted.tables = scratch.tables().await?;
    accepted.sequences = scratch.names(SEQUENCE).await?;
    Ok(accepted)
}

/// A dump creates routines without a look at their bodies. Now that all objects exist, each is created once more.
async fn check_bodies(scratch: &mut Target, routines: &[&Statement], report: &mut Report) -> Result<(), SqlError> {
    // The path of a routine's callers is not known, so any schema will do.
    let path = "SELECT pg_catalog.set_config('search_path', pg_catalog.string_agg(pg_catalog.quote_ident(nspname), ','), \
        false) FROM pg_catalog.pg_namespace WHERE nspname = 'public' OR oid >= 16384";
    scratch.run(path).await?;
    scratch.run("SET check_function_bodies = on").await?;
    for routine in routines {
        if let Err(error) = scratch.run(&routine.sql.replacen("CREATE", "CREATE OR REPLACE", 1)).await
            && matches!(error.sqlstate.as_deref(), Some("0A000" | "42601" | "42883" | "42704"))
        {
            report.add(
                Level::Loss,
                format!("created, but fails when it is called: {}", error.message),
                [routine.shown()],
            );
        }
    }
    Ok(())
}

fn is_missing(error: &SqlError) -> bool {
    matches!(error.sqlstate.as_deref(), Some("42P01" | "42704" | "42883" | "3F000"))
}

fn names_owner(sql: &str) -> bool {
    sql.starts_with("ALTER ") && sql.contains(" OWNER TO ")
}

fn is_description(sql: &str) -> bool {
    let is_membership = sql.starts_with("GRANT ") && !sql.contains(" ON ");
    !is_membership && DESCRIBING.iter().any(|start| sql.starts_with(start))
}

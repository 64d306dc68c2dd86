//! A database in memory that stands in for the target, to learn which statements and rows Quorate refuses.

use super::super::local::SingleNode;
use super::dump::SchemaStatement;
use super::refusals::RefusedStatements;
use super::report::{MigrationReport, ReportLevel};
use super::role_clashes::RoleNameClashes;
use super::sql::{SESSION_SETUP_SQL, quote_identifier};
use super::target::TargetDatabase;
use crate::client::{ErrorKind, GatewaySource, LocalConnector, SqlError};
use indicatif::ProgressBar;
use quorate::Rehearsal;
use std::sync::Arc;

const CREATE_ROUTINE_PREFIXES: [&str; 2] = ["CREATE FUNCTION ", "CREATE PROCEDURE "];
/// The superuser of the trial. The source may have roles with the names of the usual ones.
const TRIAL_SUPERUSER: &str = "quorate migrate trial";

/// The target, as far as a statement can depend on it.
pub(super) struct TargetEnvironment<'a> {
    pub(super) database: &'a str,
    /// A clause of `CREATE DATABASE`.
    pub(super) locale: &'a str,
    pub(super) roles: &'a RoleNameClashes,
}

pub(super) struct TrialRun {
    node: Arc<SingleNode>,
    pub(super) scratch: TargetDatabase,
    /// Empty if the locale is refused.
    pub(super) locale: String,
    pub(super) refusals: RefusedStatements,
}

impl TrialRun {
    pub(super) async fn open(
        node: Arc<SingleNode>,
        stage: TargetEnvironment<'_>,
        report: &mut MigrationReport,
    ) -> Result<TrialRun, SqlError> {
        let (connector, mut locale) = (LocalConnector::new(node.clone()), stage.locale.to_owned());
        let mut scratch = TargetDatabase::connect(&connector, "postgres").await?;
        if stage.database != scratch.database {
            stage.database.clone_into(&mut scratch.database);
            if let Err(error) = scratch.create(&locale).await {
                report.add(ReportLevel::Loss, format!("text will sort by bytes: {}", error.message), []);
                locale.clear();
                scratch.create("").await?;
            }
            scratch = TargetDatabase::connect(&connector, stage.database).await?;
        }
        let user = quote_identifier(TRIAL_SUPERUSER);
        scratch.run(&format!("CREATE USER {user} SUPERUSER; SET SESSION AUTHORIZATION {user}")).await?;
        for name in ["postgres", "root"].into_iter().filter(|name| !stage.roles.is_at_target(name)) {
            scratch.run(&format!("ALTER ROLE {name} RENAME TO \"{TRIAL_SUPERUSER} {name}\"")).await?;
        }
        for sql in stage.roles.placeholder_role_statements() {
            scratch.run(&sql).await?;
        }
        Ok(TrialRun { node, scratch, locale, refusals: RefusedStatements::default() })
    }

    /// Runs statements, and returns those that Quorate takes.
    pub(super) async fn run(
        &mut self,
        statements: Vec<SchemaStatement>,
        bar: &ProgressBar,
        report: &mut MigrationReport,
    ) -> Result<Vec<SchemaStatement>, SqlError> {
        let (mut accepted, mut follows_refused) = (Vec::new(), false);
        for statement in statements {
            bar.inc(1);
            let outcome = self.scratch.run(&statement.sql).await;
            match &outcome {
                Ok(()) => accepted.push(statement),
                Err(error) if error.kind == ErrorKind::Connection => return Err(error.clone()),
                Err(error) => self.refusals.add(&statement, error, follows_refused, report),
            }
            follows_refused = outcome.is_err();
        }
        Ok(accepted)
    }

    /// A dump creates routines without a look at their bodies. Now that all objects exist, each is created once more.
    pub(super) async fn check_routine_bodies(
        &mut self,
        accepted: &[SchemaStatement],
        report: &mut MigrationReport,
    ) -> Result<(), SqlError> {
        // The path of a routine's callers is not known, so any schema will do.
        let path = "SELECT pg_catalog.set_config('search_path', pg_catalog.string_agg(pg_catalog.quote_ident(nspname), ','), \
            false) FROM pg_catalog.pg_namespace WHERE nspname = 'public' OR oid >= 16384";
        self.scratch.run(path).await?;
        self.scratch.run("SET check_function_bodies = on").await?;
        for routine in
            accepted.iter().filter(|it| CREATE_ROUTINE_PREFIXES.iter().any(|start| it.sql.starts_with(start)))
        {
            if let Err(error) = self.scratch.run(&routine.sql.replacen("CREATE", "CREATE OR REPLACE", 1)).await
                && matches!(error.sqlstate.as_deref(), Some("0A000" | "42601" | "42883" | "42704"))
            {
                let line = format!("{}: {}", routine.display_prefix(), error.message);
                report.add(ReportLevel::Loss, "these routines are created, but fail when they are called", [line]);
            }
        }
        self.scratch.run(SESSION_SETUP_SQL).await
    }

    /// A session that takes rows as a subscription does.
    pub(super) async fn trial_copy_session(&self) -> Result<Rehearsal, SqlError> {
        let gateway = self.node.gateway().ok_or_else(SqlError::no_node_error)?;
        Rehearsal::start(gateway, TRIAL_SUPERUSER, &self.scratch.database)
            .await
            .map_err(|error| SqlError::from_session_error(&error))
    }
}

//! A session with the database that is moved to, or with the one in memory that stands in for it.

use super::super::CommandContext;
use super::Destination;
use super::source::PUBLICATION_NAME;
use super::sql::{RelationName, SESSION_SETUP_SQL, last, parse_count, quote_identifier, rows_to_strings};
use crate::client::{Connection, Connector, SqlError, fetch};
use crate::repl::literal;
use std::collections::BTreeSet;

/// The key of the advisory lock that keeps two commands apart: the bytes of "qmigrate".
const ADVISORY_LOCK_KEY: i64 = i64::from_be_bytes(*b"qmigrate");

pub(super) struct TargetDatabase {
    connection: Box<dyn Connection>,
    /// The name of the database.
    pub(super) database: String,
    /// If not, the session is with the database `postgres`.
    pub(super) exists: bool,
}

/// The move's row of `quorate.subscriptions`.
pub(super) struct SubscriptionRow {
    pub(super) state: String,
    pub(super) error: String,
    /// The position up to which all commits are applied; empty during the first copy.
    pub(super) applied: String,
    pub(super) tables: u64,
    pub(super) tables_copied: u64,
}

impl TargetDatabase {
    pub(super) async fn open(destination: &Destination<'_>) -> Result<TargetDatabase, SqlError> {
        match TargetDatabase::connect(destination.connector, &destination.database).await {
            Err(error) if error.sqlstate.as_deref() == Some("3D000") => {
                let target = TargetDatabase::connect(destination.connector, "postgres").await.map_err(|_| error)?;
                Ok(TargetDatabase { database: destination.database.clone(), exists: false, ..target })
            }
            target => target,
        }
    }

    pub(super) async fn connect(connector: &dyn Connector, database: &str) -> Result<TargetDatabase, SqlError> {
        let connection = connector.connect(Some(database)).await?;
        let mut target = TargetDatabase { connection, database: database.to_owned(), exists: true };
        target.run(SESSION_SETUP_SQL).await?;
        Ok(target)
    }

    /// Creates the database. `locale` is a clause of `CREATE DATABASE`.
    pub(super) async fn create(&mut self, locale: &str) -> Result<(), SqlError> {
        self.run(&format!("CREATE DATABASE {} TEMPLATE template0 {locale}", quote_identifier(&self.database))).await
    }

    pub(super) async fn run(&mut self, sql: &str) -> Result<(), SqlError> {
        fetch(self.connection.as_mut(), sql).await.map(drop)
    }

    pub(super) async fn query_rows<const N: usize>(&mut self, sql: &str) -> Result<Vec<[String; N]>, SqlError> {
        fetch(self.connection.as_mut(), sql).await.map(rows_to_strings)
    }

    pub(super) async fn row<const N: usize>(&mut self, sql: &str) -> Result<[String; N], SqlError> {
        self.query_rows(sql).await.map(last)
    }

    pub(super) async fn query_relation_names<T: FromIterator<RelationName>>(
        &mut self,
        condition: &str,
    ) -> Result<T, SqlError> {
        self.query_rows(&RelationName::names_query(condition)).await.map(RelationName::from_rows)
    }

    pub(super) async fn tables(&mut self) -> Result<BTreeSet<RelationName>, SqlError> {
        self.query_relation_names("c.relkind = 'r'").await
    }

    /// Waits for other commands, and for the last statement of one that was killed.
    pub(super) async fn lock(&mut self, context: &CommandContext) -> Result<(), SqlError> {
        if self.row(&format!("SELECT pg_try_advisory_lock({ADVISORY_LOCK_KEY})")).await? != ["t"] {
            context.print_progress("Waiting for another quorate migrate on this target.");
            self.run(&format!("SELECT pg_advisory_lock({ADVISORY_LOCK_KEY})")).await?;
        }
        Ok(())
    }

    pub(super) async fn release_advisory_lock(&mut self) -> Result<(), SqlError> {
        self.run(&format!("SELECT pg_advisory_unlock({ADVISORY_LOCK_KEY})")).await
    }

    pub(super) async fn subscription(&mut self) -> Result<Option<SubscriptionRow>, SqlError> {
        let sql = format!(
            "SELECT state, error, applied_lsn, tables, tables_copied FROM quorate.subscriptions WHERE {}",
            self.own_subscription_condition()
        );
        Ok(self.query_rows(&sql).await?.pop().map(|[state, error, applied, tables, copied]| SubscriptionRow {
            state,
            error,
            applied,
            tables: parse_count(&tables),
            tables_copied: parse_count(&copied),
        }))
    }

    /// The condition for the move's rows in the views of subscriptions.
    pub(super) fn own_subscription_condition(&self) -> String {
        format!("name = '{PUBLICATION_NAME}' AND database_name = {}", literal(&self.database))
    }

    pub(super) async fn subscribed_tables(&mut self) -> Result<BTreeSet<RelationName>, SqlError> {
        let condition = format!(
            "c.oid IN (SELECT relid FROM quorate.subscription_tables WHERE {})",
            self.own_subscription_condition()
        );
        self.query_relation_names(&condition).await
    }

    pub(super) async fn alter_subscription(&mut self, action: &str) -> Result<(), SqlError> {
        self.run(&format!("ALTER SUBSCRIPTION {PUBLICATION_NAME} {action}")).await
    }
}

//! A session with the database that is moved to, or with the one in memory that stands in for it.

use super::super::Context;
use super::Destination;
use super::source::NAME;
use super::sql::{Name, SETTINGS, identifier, last, number, texts};
use crate::client::{Connection, Connector, SqlError, fetch};
use crate::repl::literal;
use std::collections::BTreeSet;

/// The key of the advisory lock that keeps two commands apart: the bytes of "qmigrate".
const LOCK: i64 = i64::from_be_bytes(*b"qmigrate");

pub(super) struct Target {
    connection: Box<dyn Connection>,
    /// The name of the database.
    pub(super) database: String,
    /// If not, the session is with the database `postgres`.
    pub(super) exists: bool,
}

/// The move's row of `quorate.subscriptions`.
pub(super) struct Subscription {
    pub(super) state: String,
    pub(super) error: String,
    /// The position up to which all commits are applied; empty during the first copy.
    pub(super) applied: String,
    pub(super) tables: u64,
    pub(super) tables_copied: u64,
}

impl Target {
    pub(super) async fn open(destination: &Destination<'_>) -> Result<Target, SqlError> {
        match Target::connect(destination.connector, &destination.database).await {
            Err(error) if error.sqlstate.as_deref() == Some("3D000") => {
                let target = Target::connect(destination.connector, "postgres").await.map_err(|_| error)?;
                Ok(Target { database: destination.database.clone(), exists: false, ..target })
            }
            target => target,
        }
    }

    pub(super) async fn connect(connector: &dyn Connector, database: &str) -> Result<Target, SqlError> {
        let connection = connector.connect(Some(database)).await?;
        let mut target = Target { connection, database: database.to_owned(), exists: true };
        target.run(SETTINGS).await?;
        Ok(target)
    }

    /// Creates the database. `locale` is a clause of `CREATE DATABASE`.
    pub(super) async fn create(&mut self, locale: &str) -> Result<(), SqlError> {
        self.run(&format!("CREATE DATABASE {} TEMPLATE template0 {locale}", identifier(&self.database))).await
    }

    pub(super) async fn run(&mut self, sql: &str) -> Result<(), SqlError> {
        fetch(self.connection.as_mut(), sql).await.map(drop)
    }

    pub(super) async fn rows<const N: usize>(&mut self, sql: &str) -> Result<Vec<[String; N]>, SqlError> {
        fetch(self.connection.as_mut(), sql).await.map(texts)
    }

    pub(super) async fn row<const N: usize>(&mut self, sql: &str) -> Result<[String; N], SqlError> {
        self.rows(sql).await.map(last)
    }

    pub(super) async fn names<T: FromIterator<Name>>(&mut self, condition: &str) -> Result<T, SqlError> {
        self.rows(&Name::query(condition)).await.map(Name::all)
    }

    pub(super) async fn tables(&mut self) -> Result<BTreeSet<Name>, SqlError> {
        self.names("c.relkind = 'r'").await
    }

    /// Waits for other commands, and for the last statement of one that was killed.
    pub(super) async fn lock(&mut self, context: &Context) -> Result<(), SqlError> {
        if self.row(&format!("SELECT pg_try_advisory_lock({LOCK})")).await? != ["t"] {
            context.note("Waiting for another quorate migrate on this target.");
            self.run(&format!("SELECT pg_advisory_lock({LOCK})")).await?;
        }
        Ok(())
    }

    pub(super) async fn unlock(&mut self) -> Result<(), SqlError> {
        self.run(&format!("SELECT pg_advisory_unlock({LOCK})")).await
    }

    pub(super) async fn subscription(&mut self) -> Result<Option<Subscription>, SqlError> {
        let sql = format!(
            "SELECT state, error, applied_lsn, tables, tables_copied FROM quorate.subscriptions WHERE {}",
            self.is_ours()
        );
        Ok(self.rows(&sql).await?.pop().map(|[state, error, applied, tables, copied]| Subscription {
            state,
            error,
            applied,
            tables: number(&tables),
            tables_copied: number(&copied),
        }))
    }

    /// The condition for the move's rows in the views of subscriptions.
    pub(super) fn is_ours(&self) -> String {
        format!("name = '{NAME}' AND database_name = {}", literal(&self.database))
    }

    pub(super) async fn subscribed(&mut self) -> Result<BTreeSet<Name>, SqlError> {
        let condition = format!("c.oid IN (SELECT relid FROM quorate.subscription_tables WHERE {})", self.is_ours());
        self.names(&condition).await
    }

    pub(super) async fn alter_subscription(&mut self, action: &str) -> Result<(), SqlError> {
        self.run(&format!("ALTER SUBSCRIPTION {NAME} {action}")).await
    }
}

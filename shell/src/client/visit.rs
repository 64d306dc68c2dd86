//! Sessions inside a program or another shell that holds a directory, by the secret in its address file.
//!
//! Invariant: the secret is used only for SCRAM, in which the listener must prove that it knows it too. So a stranger
//! on the port learns nothing, and is never taken for the database.

use super::{Connection, Connector, LocalNode, RemoteConnector, SqlError};
use async_trait::async_trait;
use std::path::{Path, PathBuf};

/// Connects to the process that holds a directory now, which may have been restarted since the last session.
#[derive(Clone, Debug)]
pub struct VisitConnector {
    /// Absolute, since `\cd` changes the meaning of a relative path.
    directory: PathBuf,
    /// The directory as the user has named it.
    shown: String,
}

impl VisitConnector {
    /// Sessions with the holder of `directory`.
    pub fn new(directory: &Path) -> std::io::Result<VisitConnector> {
        Ok(VisitConnector { directory: std::path::absolute(directory)?, shown: directory.display().to_string() })
    }

    fn connection_string(&self) -> Option<String> {
        let LocalNode { sql, login, .. } = LocalNode::find(&self.directory)?;
        let (user, secret) = login.map(|login| (login.user, login.secret))?;
        Some(format!("postgres://{user}:{secret}@{sql}/postgres?sslmode=disable&require_auth=scram-sha-256"))
    }

    fn holder_ended_error(&self) -> SqlError {
        let shown = &self.shown;
        SqlError::connection_error(format!("the program that held {shown} has ended, or no longer serves it"))
            .with_hint(format!(
                "The next statement finds it if it runs again. To open the directory here: .open {shown}"
            ))
    }

    /// The error to show for one that has ended a session.
    pub(super) fn explain_loss(&self, error: SqlError) -> SqlError {
        // The holder sends no reason when it ends, and by now it may run again.
        let has_ended = error.sqlstate.as_deref() == Some("08006") || self.connection_string().is_none();
        if has_ended { self.holder_ended_error() } else { error }
    }
}

#[async_trait]
impl Connector for VisitConnector {
    async fn connect(&self, database: Option<&str>) -> Result<Box<dyn Connection>, SqlError> {
        let text = self.connection_string().ok_or_else(|| self.holder_ended_error())?;
        let remote = RemoteConnector::parse(&text, &|_| None).map_err(SqlError::connection_error)?;
        let mut connection = remote.connect_wire(database).await?;
        connection.visit = Some(self.clone());
        Ok(Box::new(connection))
    }

    fn describe(&self) -> String {
        format!("directory {}", self.shown)
    }
}

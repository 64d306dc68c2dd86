//! The first password of `root`: without one, no client could log in where passwords are needed.

use super::Listener;
use crate::error::{Error, Result};
use crate::session::{ExecuteMode, Row, Session, StartupParams};
use crate::sql::types::Value;
use quorate_exec::password;
use quorate_net::runtime::Runtime;

/// Letters and digits that are not mistaken for each other; 32 of them.
const PASSWORD_ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
const PASSWORD_LENGTH: usize = 24;
/// Attempts before a conflict is reported.
const MAX_ATTEMPTS: u32 = 20;

impl Listener {
    /// Gives `root` a random password and returns it, if clients need passwords here and it has none. The listener that
    /// set it returns it again on later calls, such as a retry after an error, until it is changed.
    ///
    /// # Errors
    /// The catalog cannot be read or written now, for example without a majority of the nodes.
    #[crate::boxed]
    pub async fn first_password(&self) -> Result<Option<String>> {
        if !self.needs_passwords() {
            return Ok(None);
        }
        let (gateway, first) = self.first();
        let first = first.get_or_init(|| generate_password(&gateway.runtime));
        let mut session = Session::new(gateway.clone(), StartupParams::default());
        session.start().await?;
        let mut attempts = 1;
        let is_set = loop {
            match set_root_password_if_unset(&mut session, first, &gateway.runtime).await {
                Err(error) if error.is_retryable() && attempts < MAX_ATTEMPTS => attempts += 1,
                done => break done?,
            }
            run(&mut session, "ROLLBACK").await?;
        };
        session.end().await;
        Ok(is_set.then(|| first.clone()))
    }
}

fn generate_password(runtime: &Runtime) -> String {
    let bytes: [u8; PASSWORD_LENGTH] = runtime.random_bytes();
    bytes.iter().map(|byte| char::from(PASSWORD_ALPHABET[usize::from(byte % 32)])).collect()
}

/// Makes `first` the password of `root` if that has none, and returns whether it is the password now. This is one
/// transaction, since other nodes may start at the same moment.
async fn set_root_password_if_unset(session: &mut Session, first: &str, runtime: &Runtime) -> Result<bool> {
    run(session, "BEGIN ISOLATION LEVEL SERIALIZABLE").await?;
    let rows = run(session, "SELECT rolpassword FROM pg_authid WHERE rolname = 'root'").await?;
    let is_set = match rows.first().and_then(|row| row.first()) {
        Some(Value::Null) => {
            // Hashed here, so that no statement holds it.
            let verifier = password::verifier_of(first, runtime.random_bytes())?;
            run(session, &format!("ALTER ROLE root PASSWORD '{verifier}'")).await?;
            true
        }
        Some(present) => present.as_str().is_some_and(|verifier| password::matches_password(verifier, first)),
        None => return Err(Error::internal("there is no role root")),
    };
    run(session, "COMMIT").await?;
    Ok(is_set)
}

async fn run(session: &mut Session, sql: &str) -> Result<Vec<Row>> {
    let prepared = session.prepare(sql, &[]).await?;
    let mut execution = session.execute(&prepared, Vec::new(), ExecuteMode::Autocommit).await?;
    Ok(session.fetch(&mut execution, 0).await?.rows)
}

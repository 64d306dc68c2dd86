//! Sessions with the servers of a connection string: the defaults of this database, and the prompt for a password.

use super::{Connection, Connector, EnvReader, SqlError, WireConnection};
use async_trait::async_trait;
use quorate_net::Runtime;
use quorate_pgclient::{Config, ConnectionDefaults, Conninfo, ErrorKind, TcpDialer};
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

const CONNECTION_DEFAULTS: ConnectionDefaults =
    ConnectionDefaults { port: 7432, user: "root", database: Some("postgres"), application_name: "quorate sql" };

/// Connects to one of the servers of a connection string.
#[derive(Clone)]
pub struct RemoteConnector {
    config: Config,
    /// The password from the prompt. The lock is held only briefly.
    typed: Arc<Mutex<Option<Vec<u8>>>>,
    /// Whether a terminal is available to prompt for the password.
    asks: bool,
}

impl RemoteConnector {
    /// Reads a URL or `keyword=value` pairs, as libpq does.
    pub fn parse(text: &str, environment: EnvReader<'_>) -> Result<RemoteConnector, String> {
        let own = |name: &str| (name == "PGPASSWORD").then(|| environment("QUORATE_PASSWORD")).flatten();
        let config = Config::parse(text, CONNECTION_DEFAULTS, Some(&|name| own(name).or_else(|| environment(name))))?
            .with_parameter("txn_token", "on")
            .with_warnings(|warning| crate::terminal::print_message(format_args!("warning: {warning}")))
            .with_fixed_order(&Runtime::real());
        Ok(RemoteConnector { config, typed: Arc::default(), asks: false })
    }

    /// The servers, the login and the options of a connection string as pairs that need no environment and no defaults.
    pub(crate) fn complete(text: &str, environment: EnvReader<'_>) -> Result<String, String> {
        let config = RemoteConnector::parse(text, environment)?.config;
        let given = Conninfo::read(text, environment)?;
        let copy = |info: Conninfo, keyword| info.or(keyword, given.get(keyword).unwrap_or_default());
        let info = ["host", "hostaddr", "port", "options"].into_iter().fold(Conninfo::default(), copy);
        let info = info
            .or("host", given.get("hostaddr").unwrap_or("127.0.0.1"))
            .or("port", &CONNECTION_DEFAULTS.port.to_string());
        Ok(info.or("user", config.user()).or("dbname", config.database()).text())
    }

    /// Asks for the password on the terminal, if the server wants one and none was given.
    #[must_use]
    pub fn with_password_prompt(self, asks: bool) -> RemoteConnector {
        RemoteConnector { asks, ..self }
    }

    /// The database that the connection string names.
    pub(crate) fn database(&self) -> &str {
        self.config.database()
    }

    /// Whether the connection string demands TLS.
    pub fn requires_tls(&self) -> bool {
        self.config.requires_tls()
    }

    /// Whether a connection string or the environment names a certificate for the client.
    pub(crate) fn names_certificate(text: &str, environment: EnvReader<'_>) -> bool {
        Conninfo::read(text, environment).is_ok_and(|info| info.get("sslcert").is_some())
    }

    /// A connection to the first server for another client of the protocol, encrypted as the connection string wants
    /// it.
    pub async fn dial(&self) -> Result<quorate_bench::target::DialedConnection, SqlError> {
        let config = self.config(None);
        let (stream, password) = config.dial(&TcpDialer).await.map_err(connect_error)?;
        let (user, database) = (config.user().to_owned(), config.database().to_owned());
        Ok(quorate_bench::target::DialedConnection { stream: Box::new(stream), user, database, password })
    }

    pub(super) async fn connect_wire(&self, database: Option<&str>) -> Result<WireConnection, SqlError> {
        let (config, runtime) = (self.config(database), Runtime::real());
        let client = match config.connect(&TcpDialer, &runtime).await {
            Err(error) if self.asks && error.kind == ErrorKind::NoPassword => {
                let typed = prompt_for_password(format!("Password for user {}: ", config.user())).await?;
                *self.typed.lock().unwrap_or_else(PoisonError::into_inner) = Some(typed);
                self.config(database).connect(&TcpDialer, &runtime).await
            }
            started => started,
        };
        Ok(WireConnection::new(client.map_err(connect_error)?, config.user(), config.database()))
    }

    fn config(&self, database: Option<&str>) -> Config {
        let config = self.config.clone().with_database(database.unwrap_or(self.config.database()));
        match self.typed.lock().unwrap_or_else(PoisonError::into_inner).clone() {
            Some(password) => config.with_password(password),
            None => config,
        }
    }
}

/// Reads a password from the terminal, without an echo.
pub(crate) async fn prompt_for_password(prompt: String) -> Result<Vec<u8>, SqlError> {
    let typed = tokio::task::spawn_blocking(move || rpassword::prompt_password(prompt)).await;
    let typed = typed.map_err(io::Error::other).and_then(|typed| typed);
    typed.map(String::into_bytes).map_err(|error| SqlError::connection_error(format!("no password was read: {error}")))
}

fn connect_error(error: quorate_pgclient::Error) -> SqlError {
    let hint = match error.kind {
        ErrorKind::Absent => Some("Is a node running there? Start one with: quorate start DIR".to_owned()),
        ErrorKind::NoPassword => Some("Set QUORATE_PASSWORD or PGPASSWORD.".to_owned()),
        _ => error.hint,
    };
    let (severity, sqlstate, detail) = (error.severity, Some(error.sqlstate), error.detail);
    SqlError { severity, sqlstate, detail, hint, ..SqlError::connection_error(error.message) }
}

#[async_trait]
impl Connector for RemoteConnector {
    async fn connect(&self, database: Option<&str>) -> Result<Box<dyn Connection>, SqlError> {
        Ok(Box::new(self.connect_wire(database).await?))
    }

    fn describe(&self) -> String {
        self.config.describe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_strings_have_the_defaults_of_this_database() {
        let parse = |text| RemoteConnector::parse(text, &|_| None);
        let plain = parse("postgres://127.0.0.1").unwrap();
        assert_eq!(plain.describe(), "127.0.0.1:7432");
        assert_eq!((plain.config.user(), plain.config.database()), ("root", "postgres"));
        let full = parse("postgresql://ann:5432@a:1,[::1]/bank").unwrap();
        assert_eq!(full.describe(), "a:1,[::1]:7432");
        assert_eq!(full.config.password_for_address("a:1").as_deref(), Some(&b"5432"[..]));
        assert_eq!(parse("host=a,b hostaddr=10.0.0.1, port=5").unwrap().describe(), "10.0.0.1:5,b:5");
        for wrong in ["postgres://a:port", "host=a,b,c port=1,2", "host=/tmp", "target_session_attrs=best"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}

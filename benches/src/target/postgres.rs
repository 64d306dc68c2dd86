//! Any server that speaks the PostgreSQL protocol.

use super::{Cell, Connection, Param, Row, Statement, Target, TargetError};
use std::fmt::Write as _;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// How statements are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum QueryProtocol {
    /// Text with literals inlined, one simple Query each.
    Simple,
    /// Parsed again for every execution.
    Extended,
    /// Prepared once per connection, binary formats.
    #[default]
    Prepared,
}

impl std::str::FromStr for QueryProtocol {
    type Err = String;

    fn from_str(text: &str) -> Result<QueryProtocol, String> {
        match text {
            "simple" => Ok(QueryProtocol::Simple),
            "extended" => Ok(QueryProtocol::Extended),
            "prepared" => Ok(QueryProtocol::Prepared),
            _ => Err(format!("\"{text}\" is no protocol: simple, extended or prepared")),
        }
    }
}

/// One or more servers of one database.
#[derive(Debug, Clone)]
pub struct PostgresTarget {
    /// `postgres://user@host:port/database`; connections take turns.
    pub urls: Vec<String>,
    /// How statements are sent.
    pub protocol: QueryProtocol,
}

impl PostgresTarget {
    /// Connects to `database`, or else to that of the URL.
    async fn open(&self, index: usize, database: Option<&str>) -> Result<Box<dyn Connection>, TargetError> {
        let mut config: tokio_postgres::Config = self.urls[index % self.urls.len()].parse().map_err(to_target_error)?;
        if let Some(database) = database {
            config.dbname(database);
        }
        let (client, connection) = config.connect(NoTls).await.map_err(to_target_error)?;
        Ok(PostgresConnection::start(client, connection, self.protocol))
    }
}

#[async_trait::async_trait]
impl Target for PostgresTarget {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, None).await
    }

    async fn connect_to(&self, index: usize, database: &str) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, Some(database)).await
    }

    fn nodes(&self) -> Option<usize> {
        Some(self.urls.len())
    }

    fn describe(&self) -> String {
        let places: Vec<String> = self.urls.iter().map(|url| without_secrets(url)).collect();
        format!("{} ({:?} protocol)", places.join(", "), self.protocol).to_lowercase()
    }
}

/// A connection that is ready for the startup message, and the login to send over it.
pub struct DialedConnection {
    /// The connection, possibly inside TLS.
    pub stream: Box<dyn ByteStream>,
    pub user: String,
    pub database: String,
    pub password: Option<Vec<u8>>,
}

/// Bytes in both directions.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for T {}

/// Opens the connections of a [`TlsTarget`] target.
#[async_trait::async_trait]
pub trait TargetDialer: Send + Sync {
    /// Connection number `index`.
    async fn dial(&self, index: usize) -> Result<DialedConnection, TargetError>;
}

/// A target like [`PostgresTarget`], over connections that the caller encrypts by its own rules for certificates.
pub struct TlsTarget {
    pub servers: PostgresTarget,
    pub dial: Box<dyn TargetDialer>,
}

impl TlsTarget {
    /// Connects to the `other` database, or else to that of the login.
    async fn open(&self, index: usize, other: Option<&str>) -> Result<Box<dyn Connection>, TargetError> {
        let DialedConnection { stream, user, database, password } = self.dial.dial(index).await?;
        let mut config = tokio_postgres::Config::new();
        config.user(user).dbname(other.unwrap_or(&database)).ssl_mode(tokio_postgres::config::SslMode::Disable);
        if let Some(password) = password {
            config.password(password);
        }
        let (client, connection) = config.connect_raw(stream, NoTls).await.map_err(to_target_error)?;
        Ok(PostgresConnection::start(client, connection, self.servers.protocol))
    }
}

#[async_trait::async_trait]
impl Target for TlsTarget {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, None).await
    }

    async fn connect_to(&self, index: usize, database: &str) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, Some(database)).await
    }

    fn nodes(&self) -> Option<usize> {
        self.servers.nodes()
    }

    fn describe(&self) -> String {
        format!("{}, TLS", self.servers.describe())
    }
}

/// The URL without its login and its options, which may hold a password.
fn without_secrets(url: &str) -> String {
    let place = url.rsplit_once('@').map_or(url, |(_, place)| place);
    place.split('?').next().unwrap_or_default().to_owned()
}

struct PostgresConnection {
    client: Client,
    protocol: QueryProtocol,
    prepared: Vec<Option<tokio_postgres::Statement>>,
    text: String,
    driver: tokio::task::JoinHandle<()>,
}

impl PostgresConnection {
    fn start(
        client: Client,
        connection: impl Future<Output = Result<(), tokio_postgres::Error>> + Send + 'static,
        protocol: QueryProtocol,
    ) -> Box<dyn Connection> {
        let driver = tokio::spawn(async move {
            if let Err(error) = connection.await {
                tracing::debug!(%error, "connection ended");
            }
        });
        Box::new(PostgresConnection { client, protocol, prepared: Vec::new(), text: String::new(), driver })
    }
}

impl Drop for PostgresConnection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

#[async_trait::async_trait]
impl Connection for PostgresConnection {
    async fn run(&mut self, statement: &'static Statement, params: &[Param]) -> Result<Vec<Row>, TargetError> {
        match self.protocol {
            QueryProtocol::Simple => {
                self.text.clear();
                inline_params(statement.sql, params, &mut self.text);
                run_simple_query(&self.client, &self.text).await
            }
            QueryProtocol::Extended => {
                let typed: Vec<(&(dyn ToSql + Sync), Type)> =
                    params.iter().map(|param| (param as &(dyn ToSql + Sync), natural_type(param))).collect();
                convert_rows(self.client.query_typed(statement.sql, &typed).await.map_err(to_target_error)?)
            }
            QueryProtocol::Prepared => {
                let prepared = self.prepare(statement).await?;
                let params: Vec<&(dyn ToSql + Sync)> = params.iter().map(|p| p as &(dyn ToSql + Sync)).collect();
                convert_rows(self.client.query(&prepared, &params).await.map_err(to_target_error)?)
            }
        }
    }

    async fn batch(&mut self, sql: &str) -> Result<(), TargetError> {
        self.client.batch_execute(sql).await.map_err(to_target_error)
    }

    async fn query(&mut self, sql: &str) -> Result<Vec<Row>, TargetError> {
        run_simple_query(&self.client, sql).await
    }
}

impl PostgresConnection {
    async fn prepare(&mut self, statement: &'static Statement) -> Result<tokio_postgres::Statement, TargetError> {
        if self.prepared.len() <= statement.id {
            self.prepared.resize(statement.id + 1, None);
        }
        if let Some(prepared) = &self.prepared[statement.id] {
            return Ok(prepared.clone());
        }
        let prepared = self.client.prepare(statement.sql).await.map_err(to_target_error)?;
        self.prepared[statement.id] = Some(prepared.clone());
        Ok(prepared)
    }
}

fn natural_type(param: &Param) -> Type {
    match param {
        Param::Int(_) => Type::INT8,
        Param::Decimal(_) => Type::NUMERIC,
        Param::Text(_) | Param::Null => Type::TEXT,
        Param::Time(_) => Type::TIMESTAMP,
    }
}

async fn run_simple_query(client: &Client, sql: &str) -> Result<Vec<Row>, TargetError> {
    let messages = client.simple_query(sql).await.map_err(to_target_error)?;
    let rows = messages.iter().filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => {
            Some((0..row.len()).map(|at| row.get(at).map_or(Cell::Null, |text| Cell::Text(text.to_owned()))).collect())
        }
        _ => None,
    });
    Ok(rows.collect())
}

fn convert_rows(rows: Vec<tokio_postgres::Row>) -> Result<Vec<Row>, TargetError> {
    rows.iter().map(|row| (0..row.len()).map(|at| row.try_get(at).map_err(to_target_error)).collect()).collect()
}

/// Writes `sql` with `$n` replaced by literals.
pub(super) fn inline_params(sql: &str, params: &[Param], out: &mut String) {
    let mut rest = sql;
    while let Some(at) = rest.find('$') {
        out.push_str(&rest[..at]);
        let digits = rest[at + 1..].bytes().take_while(u8::is_ascii_digit).count();
        let number: Option<usize> = rest[at + 1..at + 1 + digits].parse().ok();
        match number.and_then(|number| params.get(number - 1)) {
            Some(param) => param.write_literal(out),
            None => write!(out, "${}", &rest[at + 1..at + 1 + digits]).unwrap_or_default(),
        }
        rest = &rest[at + 1 + digits..];
    }
    out.push_str(rest);
}

fn to_target_error(error: tokio_postgres::Error) -> TargetError {
    match error.as_db_error() {
        Some(db) => {
            let detail = db.detail().map(|detail| format!(" ({detail})")).unwrap_or_default();
            TargetError::new(db.code().code(), format!("{}{detail}", db.message()))
        }
        None => TargetError::new("08006", error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_inlined_by_number() {
        let mut text = String::new();
        inline_params("select $2, $11, $1 from t", &[Param::Int(7), Param::Text("x".into())], &mut text);
        assert_eq!(text, "select 'x', $11, 7 from t");
    }
}

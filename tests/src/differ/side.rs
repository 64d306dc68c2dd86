//! The databases that answer: sessions of Quorate with different plans and layouts, and PostgreSQL if there is one.

use super::answer::{Answer, Column};
use super::scene::{Dataset, PhysicalLayout};
use super::spelling::respelled;
use super::tree::StatementText;
use async_trait::async_trait;
use quorate::server::{Listener, ServerOptions};
use quorate::{Database, Error, Node, Result, Row, Session, SqlState};
use std::sync::Arc;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// A statement that takes longer counts as hanging. The margin is for an unoptimized build on a busy machine.
const TIMEOUT: &str = "SET statement_timeout = '60s'";

/// A database that answers statements.
#[async_trait]
pub trait ComparedDatabase: Send {
    /// A short name.
    fn name(&self) -> &'static str;
    /// A description of its settings and layout.
    fn about(&self) -> String;
    /// Whether constants are sent as parameters.
    fn has_parameters(&self) -> bool;
    /// Which indexes and ranges its tables have.
    fn layout(&self) -> PhysicalLayout;
    /// Runs a statement.
    async fn run(&mut self, text: &StatementText) -> Answer;

    /// Drops the existing tables, and creates those of a scene.
    ///
    /// # Errors
    /// A statement of the set-up fails: the scene is not one of this database.
    async fn set_up(&mut self, scene: &Dataset) -> Result<()> {
        let name = format!("differ_{}", self.name());
        let fresh = [
            format!("DROP SCHEMA IF EXISTS {name} CASCADE"),
            format!("CREATE SCHEMA {name}"),
            format!("SET search_path = {name}"),
        ];
        for sql in fresh.into_iter().chain(scene.statements(self.layout())) {
            if let Answer::Failed { state, message } = self.run(&StatementText::of(&sql)).await {
                let message = format!("{}: {sql}: {state} {message}", self.name());
                return Err(Error::new(SqlState::INTERNAL_ERROR, message));
            }
        }
        Ok(())
    }
}

/// The configuration of a Quorate session.
#[derive(Clone, Copy, Debug)]
pub struct SessionConfig {
    /// A short name.
    pub name: &'static str,
    /// Its settings.
    pub settings: &'static [&'static str],
    /// Whether constants are sent as parameters.
    pub parameters: bool,
    /// Indexes and ranges.
    pub layout: PhysicalLayout,
}

/// The ways that are compared; the first follows the text most closely.
pub const WAYS: [SessionConfig; 3] = [
    SessionConfig {
        name: "plain",
        settings: &["SET optimizer = off", "SET enable_hashjoin = off", "SET column_batch_rows = 0"],
        parameters: false,
        layout: PhysicalLayout { indexes: false, splits: false },
    },
    SessionConfig {
        name: "indexes",
        settings: &[],
        parameters: false,
        layout: PhysicalLayout { indexes: true, splits: false },
    },
    SessionConfig {
        name: "ranges",
        settings: &["SET column_batch_rows = 3"],
        parameters: true,
        layout: PhysicalLayout { indexes: false, splits: true },
    },
];

/// A session of Quorate.
pub struct EmbeddedSession {
    way: SessionConfig,
    database: Database,
    session: Arc<Session>,
}

impl EmbeddedSession {
    /// Opens a session.
    ///
    /// # Errors
    /// No session, or a setting is refused.
    pub async fn open(database: &Database, way: SessionConfig) -> Result<EmbeddedSession> {
        let session = Arc::new(database.session().await?);
        for sql in way.settings.iter().copied().chain([TIMEOUT]) {
            session.execute(sql, ()).await?;
        }
        Ok(EmbeddedSession { way, database: database.clone(), session })
    }
}

#[async_trait]
impl ComparedDatabase for EmbeddedSession {
    fn name(&self) -> &'static str {
        self.way.name
    }

    fn about(&self) -> String {
        let parameters = if self.way.parameters { "constants as parameters" } else { "constants in the text" };
        let settings = self.way.settings.join("; ");
        format!("{settings}{}{parameters}", if settings.is_empty() { "" } else { "; " })
    }

    fn has_parameters(&self) -> bool {
        self.way.parameters
    }

    fn layout(&self) -> PhysicalLayout {
        self.way.layout
    }

    async fn run(&mut self, text: &StatementText) -> Answer {
        let (session, text) = (self.session.clone(), text.clone());
        // Run in a separate task, so that a panic becomes an answer.
        match tokio::spawn(async move { answer_of(&session, &text).await }).await {
            Ok(answer) => answer,
            Err(panic) => {
                if let Ok(fresh) = EmbeddedSession::open(&self.database, self.way).await {
                    *self = fresh;
                    let path = format!("SET search_path = differ_{}", self.way.name);
                    // If this fails, the next statement shows it.
                    let _ = self.session.execute(path, ()).await;
                }
                Answer::Failed { state: "panic".into(), message: panic.to_string() }
            }
        }
    }
}

async fn answer_of(session: &Session, text: &StatementText) -> Answer {
    let parameters: Vec<String> = text.parameters.iter().map(|(_, value)| value.clone()).collect();
    let outcome = match text.returns_rows() {
        true => session.query_all::<Row>(&text.sql, parameters).await.map(Ok),
        false => session.execute(&text.sql, parameters).await.map(Err),
    };
    match outcome {
        Ok(Ok(rows)) => rows_of(&rows),
        Ok(Err(count)) => Answer::Done(count),
        Err(error) => Answer::Failed {
            state: error.sqlstate().map_or_else(|| "-".to_owned(), |state| state.as_str().to_owned()),
            message: error.message().to_owned(),
        },
    }
}

/// Values as the simple protocol writes them.
fn rows_of(rows: &[Row]) -> Answer {
    let context = quorate::sql::types::TypeContext::default();
    let columns = rows.first().map_or(&[][..], Row::columns);
    let text = |row: &Row| {
        let values = row.values().iter().zip(row.columns()).map(|(value, column)| {
            let mut text = String::new();
            value.write_text(&column.ty, &context, &mut text);
            (!value.is_null()).then_some(text)
        });
        values.collect()
    };
    let columns = columns.iter().map(|column| Column { name: column.name.to_string(), ty: column.ty.oid() });
    Answer::Rows { columns: columns.collect(), rows: rows.iter().map(text).collect() }
}

/// A session over PostgreSQL's protocol, whose statements go as simple queries.
pub struct WireSession {
    client: Client,
    /// The node that answers, unless PostgreSQL does.
    own: Option<(Node, Listener)>,
}

impl WireSession {
    /// The name of the side that [`WireSession::to_quorate`] opens.
    pub const OWN: &str = "respelled";

    /// The name of the side that [`WireSession::to_postgres`] opens.
    pub const POSTGRES: &str = "postgres";

    /// Connects as `config` says: `host=... user=... dbname=...`, or an URL. The database should have the collation C
    /// and the character type C.UTF-8.
    ///
    /// # Errors
    /// The server is not there, or refuses.
    pub async fn to_postgres(config: &str) -> Result<WireSession> {
        let mut session = WireSession { client: WireSession::connect(config).await?, own: None };
        // Compiling a large statement takes seconds. If the setting is refused, the run is only slower.
        session.run(&StatementText::of("SET jit = off")).await;
        Ok(session)
    }

    /// Connects to a node, which gets each statement in another spelling and lifts its constants for the plan cache.
    ///
    /// # Errors
    /// The node cannot listen.
    pub async fn to_quorate(node: Node) -> Result<WireSession> {
        let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default()).await?;
        let config = format!("host=127.0.0.1 port={} user=root dbname=postgres", listener.local_addr().port());
        Ok(WireSession { client: WireSession::connect(&config).await?, own: Some((node, listener)) })
    }

    async fn connect(config: &str) -> Result<Client> {
        let failed =
            |error: tokio_postgres::Error| Error::new(SqlState::INTERNAL_ERROR, format!("connecting: {error}"));
        let (client, connection) = tokio_postgres::connect(config, NoTls).await.map_err(failed)?;
        tokio::spawn(connection);
        let settings = format!("SET TimeZone = 'UTC'; SET client_min_messages = error; {TIMEOUT}");
        client.batch_execute(&settings).await.map_err(failed)?;
        Ok(client)
    }

    async fn try_run(&self, text: &StatementText) -> std::result::Result<Answer, tokio_postgres::Error> {
        let sql = if self.own.is_some() { respelled(&text.sql) } else { text.sql.clone() };
        if !text.returns_rows() {
            let messages = self.client.simple_query(&sql).await?;
            let count = messages.iter().find_map(|message| match message {
                SimpleQueryMessage::CommandComplete(count) => Some(*count),
                _ => None,
            });
            return Ok(Answer::Done(count.unwrap_or(0)));
        }
        let prepared = self.client.prepare(&sql).await?;
        let columns = prepared.columns().iter();
        let columns = columns.map(|column| Column { name: column.name().to_owned(), ty: column.type_().oid() });
        let messages = self.client.simple_query(&sql).await?;
        let rows = messages.iter().filter_map(|message| match message {
            SimpleQueryMessage::Row(row) => Some((0..row.len()).map(|at| row.get(at).map(str::to_owned)).collect()),
            _ => None,
        });
        Ok(Answer::Rows { columns: columns.collect(), rows: rows.collect() })
    }
}

#[async_trait]
impl ComparedDatabase for WireSession {
    fn name(&self) -> &'static str {
        if self.own.is_some() { WireSession::OWN } else { WireSession::POSTGRES }
    }

    fn about(&self) -> String {
        if self.own.is_some() { "simple queries, constants lifted" } else { "PostgreSQL" }.into()
    }

    fn has_parameters(&self) -> bool {
        false
    }

    fn layout(&self) -> PhysicalLayout {
        PhysicalLayout { indexes: self.own.is_some(), splits: false }
    }

    async fn run(&mut self, text: &StatementText) -> Answer {
        match self.try_run(text).await {
            Ok(answer) => answer,
            Err(error) => Answer::Failed {
                state: error.code().map_or_else(|| "-".to_owned(), |state| state.code().to_owned()),
                message: error.as_db_error().map_or_else(|| error.to_string(), |error| error.message().to_owned()),
            },
        }
    }
}

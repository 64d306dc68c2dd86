//! A session in this process: no socket, no messages.

use super::{
    Canceller, Column, ColumnType, Connection, Connector, ExpectedInput, Notice, PromptStatus, ResultReceiver, SqlError,
};
use async_trait::async_trait;
use quorate::error::{Error, ErrorKind};
use quorate::session::{
    ColumnDesc, CommandTag, CopyFormat, CopyIn, CopyRows, Gateway, ResultSink, Row, Session, StartupParams,
    TransactionStatus,
};
use quorate::sql::types::TypeContext;
use std::io;
use std::sync::Arc;

const USER: &str = "root";
const DATABASE: &str = "postgres";

/// Nodes of this process that sessions can use.
pub trait GatewaySource: Send + Sync {
    /// The node to use now; none if no node runs.
    fn gateway(&self) -> Option<Arc<Gateway>>;
    /// A description of the target, for messages.
    fn describe(&self) -> String;
}

/// Makes sessions in this process.
pub struct LocalConnector {
    source: Arc<dyn GatewaySource>,
}

impl LocalConnector {
    /// Sessions of the nodes of `source`.
    pub fn new(source: Arc<dyn GatewaySource>) -> LocalConnector {
        LocalConnector { source }
    }
}

#[async_trait]
impl Connector for LocalConnector {
    async fn connect(&self, database: Option<&str>) -> Result<Box<dyn Connection>, SqlError> {
        EmbeddedConnection::connect(self.source.gateway().ok_or_else(SqlError::no_node_error)?, database).await
    }

    fn describe(&self) -> String {
        self.source.describe()
    }
}

/// One session.
pub struct EmbeddedConnection {
    session: Session,
    /// The COPY that waits for data.
    copy: Option<CopyIn>,
    database: String,
    closed: bool,
}

impl EmbeddedConnection {
    /// A session of `root` with `database`.
    pub async fn start(gateway: Arc<Gateway>, database: &str) -> Result<EmbeddedConnection, Error> {
        let settings = vec![("application_name".to_owned(), "quorate sql".to_owned())];
        let params = StartupParams { user: USER.to_owned(), database: database.to_owned(), settings, process_id: 0 };
        let mut session = Session::new(gateway, params);
        session.start().await?;
        Ok(EmbeddedConnection { session, copy: None, database: database.to_owned(), closed: false })
    }

    /// Starts a session, boxed as a [`Connector`] returns it.
    pub(crate) async fn connect(
        gateway: Arc<Gateway>,
        database: Option<&str>,
    ) -> Result<Box<dyn Connection>, SqlError> {
        let embedded = EmbeddedConnection::start(gateway, database.unwrap_or(DATABASE)).await;
        Ok(Box::new(embedded.map_err(|error| SqlError::from_session_error(&error))?))
    }

    fn take_statement_result(
        &mut self,
        result: Result<Option<CopyIn>, Error>,
        failed: Option<io::Error>,
    ) -> Result<ExpectedInput, SqlError> {
        if let Some(error) = failed {
            return Err(SqlError::output_error(&error));
        }
        self.copy = result.map_err(|error| self.note_error(&error))?;
        Ok(if self.copy.is_some() { ExpectedInput::CopyIn } else { ExpectedInput::Done })
    }

    /// Converts an error, and notes if it has ended the session.
    fn note_error(&mut self, error: &Error) -> SqlError {
        let error = SqlError::from_session_error(error);
        self.closed |= error.kind == super::ErrorKind::Connection;
        error
    }
}

#[async_trait]
impl Connection for EmbeddedConnection {
    async fn run(&mut self, sql: &str, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        let mut sink = TextResultSink::new(out);
        let result = self.session.simple(sql, &mut sink).await;
        let failed = sink.failed;
        let flow = self.take_statement_result(result, failed)?;
        while let Some(next) = self.session.notification().map_err(|error| SqlError::from_session_error(&error))? {
            let notice = Notice::from_notification(next.process_id, &next.channel, &next.payload);
            out.notice(notice).map_err(|error| SqlError::output_error(&error))?;
        }
        Ok(flow)
    }

    async fn describe(&mut self, sql: &str) -> Result<Vec<ColumnType>, SqlError> {
        let prepared = self.session.prepare(sql, &[]).await;
        let synced = self.session.sync().await;
        let prepared =
            prepared.and_then(|prepared| synced.map(|()| prepared)).map_err(|error| self.note_error(&error))?;
        let columns = prepared.columns.as_deref().unwrap_or_default().iter().zip(prepared.column_type_ids());
        Ok(columns.map(|(column, (oid, typmod))| ColumnType { name: column.name.to_string(), oid, typmod }).collect())
    }

    async fn copy_data(&mut self, data: &[u8]) -> Result<(), SqlError> {
        let Some(mut copy) = self.copy.take() else { return Ok(()) };
        if let Err(error) = self.session.copy_data(&mut copy, data).await {
            self.session.copy_abort(copy).await;
            return Err(SqlError::from_session_error(&error));
        }
        self.copy = Some(copy);
        Ok(())
    }

    async fn copy_done(&mut self, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        let Some(copy) = self.copy.take() else { return Ok(ExpectedInput::Done) };
        let mut sink = TextResultSink::new(out);
        let result = self.session.copy_done(copy, &mut sink).await;
        let failed = sink.failed;
        self.take_statement_result(result, failed)
    }

    async fn copy_fail(&mut self, reason: &str) -> Result<(), SqlError> {
        match self.copy.take() {
            Some(copy) => Err(SqlError::from_session_error(&self.session.copy_fail(copy, reason).await)),
            None => Ok(()),
        }
    }

    fn status(&self) -> PromptStatus {
        match self.session.transaction_status() {
            TransactionStatus::Idle => PromptStatus::Idle,
            TransactionStatus::Open => PromptStatus::Open,
            TransactionStatus::Failed => PromptStatus::Failed,
        }
    }

    fn canceller(&self) -> Canceller {
        Canceller::Local(self.session.cancel_handle())
    }

    fn process_id(&self) -> i32 {
        self.session.process_id()
    }

    fn is_closed(&self) -> bool {
        self.closed
    }

    fn database(&self) -> &str {
        &self.database
    }

    fn user(&self) -> &str {
        USER
    }

    async fn close(&mut self) {
        self.closed = true;
        self.session.end().await;
    }
}

/// [`quorate::Rehearsal::copy`], with the results of the query as text.
pub(crate) async fn run_trial_copy(
    rehearsal: &mut quorate::Rehearsal,
    table: (u32, &str),
    rows: &[u8],
    query: &str,
    out: &mut dyn ResultReceiver,
) -> Result<(), SqlError> {
    rehearsal
        .copy(table, rows, query, &mut TextResultSink::new(out))
        .await
        .map_err(|error| SqlError::from_session_error(&error))
}

/// Passes results on as text.
struct TextResultSink<'a> {
    out: &'a mut dyn ResultReceiver,
    context: TypeContext,
    columns: Arc<[ColumnDesc]>,
    /// Why results could not be written.
    failed: Option<io::Error>,
}

impl<'a> TextResultSink<'a> {
    fn new(out: &'a mut dyn ResultReceiver) -> TextResultSink<'a> {
        TextResultSink { out, context: TypeContext::default(), columns: Arc::from([]), failed: None }
    }

    /// Ends the statement if the results cannot be written.
    fn check_write_result(&mut self, result: io::Result<()>) -> Result<(), Error> {
        result.map_err(|error| {
            let told = Error::of_kind(ErrorKind::Io, error.to_string());
            self.failed.get_or_insert(error);
            told
        })
    }
}

#[async_trait]
impl ResultSink for TextResultSink<'_> {
    async fn columns(&mut self, columns: &Arc<[ColumnDesc]>, context: &TypeContext) -> Result<(), Error> {
        self.columns = columns.clone();
        self.context = context.clone();
        let columns = columns.iter().map(|column| Column::new(&*column.name, &column.ty)).collect();
        let result = self.out.columns(columns);
        self.check_write_result(result)
    }

    async fn rows(&mut self, rows: Vec<Row>) -> Result<(), Error> {
        for row in rows {
            let texts = row.iter().zip(self.columns.iter()).map(|(value, column)| {
                (!value.is_null()).then(|| {
                    let mut text = String::new();
                    value.write_text(&column.ty, &self.context, &mut text);
                    text
                })
            });
            let texts = texts.collect();
            let result = self.out.row(texts);
            self.check_write_result(result)?;
        }
        Ok(())
    }

    async fn complete(&mut self, tag: &CommandTag) -> Result<(), Error> {
        let result = self.out.complete(&tag.to_string());
        self.check_write_result(result)
    }

    async fn empty(&mut self) -> Result<(), Error> {
        Ok(())
    }

    async fn copy_out(&mut self, _: CopyFormat, _: usize) -> Result<(), Error> {
        Ok(())
    }

    async fn copy_data(&mut self, rows: CopyRows) -> Result<(), Error> {
        let result = self.out.copy_out(rows.bytes());
        self.check_write_result(result)
    }

    async fn notice(&mut self, notice: &quorate::session::Notice) -> Result<(), Error> {
        let result = self.out.notice(Notice {
            severity: notice.severity.as_str().to_owned(),
            message: notice.message.clone(),
            detail: notice.detail.clone(),
            hint: notice.hint.clone(),
        });
        self.check_write_result(result)
    }
}

//! The session behind a page, and the rows of its queries.
//!
//! The session searches only `pg_catalog`, so a page's queries cannot call a function that another role has defined.

use super::{FormFields, PageKind};
use crate::error::{Error, Result};
use crate::http::audit::log_refusal;
use crate::http::logins::ConsoleLogin;
use crate::node::Node;
use crate::session::{ColumnDesc, ExecuteMode, Session, StartupParams};
use crate::sql::types::{TypeContext, Value};
use futures::future::BoxFuture;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The `application_name` of the console's sessions.
const APPLICATION_NAME: &str = "quorate console";

/// A page under construction.
pub(super) struct PageBuilder<'a> {
    pub(super) login: &'a ConsoleLogin,
    pub(super) kind: PageKind,
    pub(super) fields: FormFields,
    /// Microseconds since 2000.
    pub(super) now: i64,
    session: Session,
}

/// A query with its outcome.
pub(super) struct ConsoleQuery {
    pub(super) sql: String,
    pub(super) columns: Arc<[ColumnDesc]>,
    pub(super) rows: Result<Vec<Vec<Value>>>,
}

/// A row whose columns are found by name. A column that it lacks is NULL.
#[derive(Clone, Copy)]
pub(super) struct NamedRow<'a> {
    columns: &'a [ColumnDesc],
    values: &'a [Value],
}

impl<'a> PageBuilder<'a> {
    /// Opens a session of the visitor's role, in the database that the field `db` names or else in that of the login.
    pub(super) async fn open(
        node: &Node,
        login: &'a ConsoleLogin,
        kind: PageKind,
        fields: FormFields,
    ) -> Result<PageBuilder<'a>> {
        let database = Some(fields.get("db")).filter(|name| !name.is_empty()).unwrap_or(&login.database).to_owned();
        login.check_database(&node.gateway(), &database)?;
        let settings = [("application_name", APPLICATION_NAME), ("default_transaction_read_only", "on")];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let params = StartupParams { user: login.role.clone(), database: database.clone(), settings, process_id: 0 };
        let mut session = Session::new(node.gateway(), params);
        session.exclude_from_statistics();
        session.set_client_address(login.visitor.from);
        session.start().await.inspect_err(|error| log_refusal(login.visitor, &login.role, &database, error))?;
        let now = node.gateway().monitor.history.now();
        let mut page = PageBuilder { login, kind, fields, now, session };
        // Other roles may create objects in the schemas of the path, and the owner of a database may set it.
        page.query("SET search_path = pg_catalog", &[]).await.rows?;
        Ok(page)
    }

    /// The plan of a statement, with its names looked up on the visitor's own path. Planning calls no routine.
    pub(super) async fn explain(&mut self, sql: &str) -> ConsoleQuery {
        let reset = self.query("RESET search_path", &[]).await;
        if reset.error().is_some() { reset } else { self.query(&format!("EXPLAIN (FORMAT JSON) {sql}"), &[]).await }
    }

    /// Ends the session, and returns its warnings.
    pub(super) async fn close(mut self) -> BTreeSet<String> {
        self.session.end().await;
        self.session.notices().into_iter().map(|notice| notice.message).collect()
    }

    /// Runs a query. The parameters that it has beyond `params` are NULL.
    pub(super) fn query<'s>(&'s mut self, sql: &'s str, params: &'s [&str]) -> BoxFuture<'s, ConsoleQuery> {
        Box::pin(async move {
            let mut columns = Arc::default();
            let rows = self.rows(sql, params, &mut columns).await;
            ConsoleQuery { sql: sql.to_owned(), columns, rows }
        })
    }

    async fn rows(&mut self, sql: &str, params: &[&str], columns: &mut Arc<[ColumnDesc]>) -> Result<Vec<Vec<Value>>> {
        let prepared = self.session.prepare(sql, &[]).await?;
        let value = |at: usize| params.get(at).map_or(Value::Null, |text| Value::text(*text));
        let values = (0..prepared.param_types.len()).map(value).collect();
        let mut execution = self.session.execute(&prepared, values, ExecuteMode::Autocommit).await?;
        *columns = execution.columns().cloned().unwrap_or_default();
        let mut rows = Vec::new();
        loop {
            let fetch = self.session.fetch(&mut execution, 0).await?;
            rows.extend(fetch.rows);
            if fetch.done {
                return Ok(rows);
            }
        }
    }

    /// Seconds since the time in a column.
    pub(super) fn age(&self, row: NamedRow<'_>, column: &str) -> Option<f64> {
        row.time(column).map(|time| (self.now - time).max(0) as f64 / 1e6)
    }
}

impl ConsoleQuery {
    /// The rows; none if the query has failed.
    pub(super) fn rows(&self) -> impl DoubleEndedIterator<Item = NamedRow<'_>> + ExactSizeIterator + Clone {
        self.rows.as_deref().unwrap_or_default().iter().map(|values| NamedRow { columns: &self.columns, values })
    }

    pub(super) fn first(&self) -> Option<NamedRow<'_>> {
        self.rows().next()
    }

    pub(super) fn error(&self) -> Option<&Error> {
        self.rows.as_ref().err()
    }
}

impl<'a> NamedRow<'a> {
    pub(super) fn value(self, column: &str) -> &'a Value {
        let place = self.columns.iter().position(|known| &*known.name == column);
        place.and_then(|place| self.values.get(place)).unwrap_or(&Value::Null)
    }

    /// A column as text; NULL is empty.
    pub(super) fn text(self, column: &str) -> String {
        match self.value(column) {
            Value::Null => String::new(),
            value => value.to_text(&TypeContext::default()),
        }
    }

    pub(super) fn number(self, column: &str) -> Option<f64> {
        let value = self.value(column);
        value.as_f64().or_else(|| value.as_i64().map(|number| number as f64))
    }

    /// A column as an integer; NULL is 0.
    pub(super) fn int(self, column: &str) -> i64 {
        self.value(column).as_i64().unwrap_or(0)
    }

    /// The numbers in an array.
    pub(super) fn ints(self, column: &str) -> Vec<i64> {
        match self.value(column) {
            Value::Array(array) => array.values().iter().filter_map(Value::as_i64).collect(),
            _ => Vec::new(),
        }
    }

    /// Microseconds since 2000.
    pub(super) fn time(self, column: &str) -> Option<i64> {
        if let Value::Timestamptz(time) = self.value(column) { Some(*time) } else { None }
    }
}

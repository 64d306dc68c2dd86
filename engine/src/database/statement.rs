//! The statement argument of calls: a text, or a prepared statement.

use crate::session::{ColumnDesc, Prepared};
use crate::sql::types::Type;
use std::sync::Arc;

/// A statement that was parsed and analysed once. Cheap to clone; usable with any call of its [`super::Database`].
#[derive(Clone, Debug)]
pub struct Statement {
    /// The text as it was given, with its `:name`s.
    pub(super) sql: Arc<str>,
    pub(super) prepared: Arc<Prepared>,
}

impl Statement {
    pub(super) fn new(sql: &str, prepared: Arc<Prepared>) -> Statement {
        Statement { sql: sql.into(), prepared }
    }

    /// The text.
    #[must_use]
    pub fn sql(&self) -> &str {
        &self.sql
    }

    /// Types of `$1`, `$2`, ..., or of named parameters in the order of their first use.
    #[must_use]
    pub fn param_types(&self) -> &[Type] {
        &self.prepared.param_types
    }

    /// Columns of the result; none if the statement returns no rows.
    #[must_use]
    pub fn columns(&self) -> &[ColumnDesc] {
        self.prepared.columns.as_deref().unwrap_or(&[])
    }
}

/// A statement that a call can run: a text, or a [`Statement`].
pub trait ToStatement: Send + Sync {
    /// The text.
    fn sql(&self) -> &str;

    /// The statement, if it is a prepared one.
    #[doc(hidden)]
    fn as_prepared(&self) -> Option<&Statement> {
        None
    }
}

/// A [`ToStatement`] without its Rust type.
#[derive(Clone, Copy)]
pub(super) struct StatementSource<'a> {
    pub(super) sql: &'a str,
    pub(super) statement: Option<&'a Statement>,
}

impl<'a> StatementSource<'a> {
    pub(super) fn of(given: &'a impl ToStatement) -> StatementSource<'a> {
        StatementSource { sql: given.sql(), statement: given.as_prepared() }
    }

    pub(super) fn text(sql: &'a str) -> StatementSource<'a> {
        StatementSource { sql, statement: None }
    }
}

impl ToStatement for str {
    fn sql(&self) -> &str {
        self
    }
}

impl ToStatement for String {
    fn sql(&self) -> &str {
        self
    }
}

impl ToStatement for Statement {
    fn sql(&self) -> &str {
        Statement::sql(self)
    }

    fn as_prepared(&self) -> Option<&Statement> {
        Some(self)
    }
}

impl<T: ToStatement + ?Sized> ToStatement for &T {
    fn sql(&self) -> &str {
        (**self).sql()
    }

    fn as_prepared(&self) -> Option<&Statement> {
        (**self).as_prepared()
    }
}

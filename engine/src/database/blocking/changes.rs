//! The feed of changes without `async`.

use super::Database;
use super::driver::BlockingDriver;
use crate::database::{Commit, Cursor};
use crate::error::Result;
use std::sync::Arc;

/// A feed of whole transactions, as an iterator that waits for the next one and never ends; see [`crate::Database::changes`].
#[derive(Debug)]
pub struct Changes {
    inner: crate::database::Changes,
    driver: Arc<BlockingDriver>,
}

impl Database {
    /// Follows the changes from a cursor, an ID or now; see [`crate::Database::changes`].
    pub fn changes(&self, cursor: impl Into<Cursor>) -> Result<Changes> {
        Ok(Changes { inner: self.driver.wait(self.inner.changes(cursor))?, driver: self.driver.clone() })
    }

    /// Makes a named cursor; see [`crate::Database::create_cursor`].
    pub fn create_cursor(&self, name: &str) -> Result<u64> {
        self.driver.wait(self.inner.create_cursor(name))
    }

    /// Drops a named cursor; see [`crate::Database::drop_cursor`].
    pub fn drop_cursor(&self, name: &str) -> Result<()> {
        self.driver.wait(self.inner.drop_cursor(name))
    }
}

impl Changes {
    /// The next transaction, unless the feed has caught up; see [`crate::database::Changes::try_next`].
    pub fn try_next(&mut self) -> Result<Option<Commit>> {
        self.driver.wait(self.inner.try_next())
    }

    /// The ID up to which all transactions have been returned.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.inner.position()
    }

    /// Moves the named cursor there; see [`crate::database::Changes::acknowledge`].
    pub fn acknowledge(&mut self) -> Result<()> {
        self.driver.wait(self.inner.acknowledge())
    }
}

impl Iterator for Changes {
    type Item = Result<Commit>;

    fn next(&mut self) -> Option<Result<Commit>> {
        Some(self.driver.wait(self.inner.next()))
    }
}

//! Migrations without `async`.

use super::Database;
use crate::error::Result;

impl Database {
    /// Applies the steps that this database lacks, and returns their names; see [`crate::Database::migrate`].
    pub fn migrate(&self, steps: &[(impl AsRef<str>, impl AsRef<str>)]) -> Result<Vec<String>> {
        self.driver.wait(self.inner.migrate(steps))
    }
}

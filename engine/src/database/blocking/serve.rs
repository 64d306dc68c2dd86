//! A URL for other libraries, without `async`.

use super::Database;
use crate::error::Result;

impl Database {
    /// A URL by which Diesel or any other PostgreSQL client reaches this database; see [`crate::Database::serve`].
    pub fn serve(&self) -> Result<String> {
        self.driver.wait(self.inner.serve())
    }
}

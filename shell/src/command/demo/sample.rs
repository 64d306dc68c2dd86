//! The demo's sample data: a bookshop of three tables in four ranges.

use crate::exit::Failure;
use quorate::Database;

const SAMPLE_DATA_SQL: &str = include_str!("sample.sql");
const IS_LOADED_QUERY: &str = "SELECT count(*) = 3 FROM pg_tables \
                         WHERE schemaname = 'public' AND tablename IN ('book', 'customer', 'purchase')";

/// The lines of the banner that introduce the sample.
pub(super) const SAMPLE_BANNER_TEXT: &str = "  data   a bookshop: book, customer, purchase   (--empty leaves it out)
  try    SELECT name, title FROM purchase JOIN customer c ON c.id = customer_id JOIN book b ON b.id = book_id;
         UPDATE book SET stock = stock + 1 WHERE id IN (1, 8);   SHOW COMMIT TRACE FOR LAST TRANSACTION;";

/// Creates and fills the tables, unless an earlier demo has left them in its directory.
pub(super) async fn load(db: &Database) -> Result<(), Failure> {
    let failed = |error: quorate::error::Error| Failure {
        message: format!("the sample data cannot be loaded: {}", error.message()),
        ..Failure::from_start_error(&error)
    };
    if !db.query_one::<bool>(IS_LOADED_QUERY, ()).await.map_err(failed)? {
        db.batch(SAMPLE_DATA_SQL).await.map_err(failed)?;
    }
    Ok(())
}

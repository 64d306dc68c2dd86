//! The bulk insert without `async`.

use super::{Database, Session, Transaction};
use crate::database::Params;
use crate::database::bulk::RowSource;
use crate::error::Result;

macro_rules! insert_all {
    ($($type:ident)*) => { $(
        impl $type {
            /// Inserts the rows of an iterator as fast as COPY; see [`crate::Database::insert_all`].
            pub fn insert_all(
                &self,
                table: &str,
                columns: &[&str],
                rows: impl IntoIterator<Item: Params>,
            ) -> Result<u64> {
                let rows: &mut dyn RowSource = &mut rows.into_iter();
                self.driver.wait(async { self.inner.begin_call().await?.insert_all(table, columns, rows).await })
            }
        }
    )* };
}

insert_all!(Database Session Transaction);

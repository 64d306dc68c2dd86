//! The first copy of some rows without a source, by which `quorate migrate` learns whether they would arrive.

use super::worker::session_for;
use crate::error::{Error, Result, SqlState};
use crate::session::{Gateway, ResultSink, Session};
use quorate_planner::catalog::TableId;
use std::sync::Arc;

/// A session like that of a subscription, which commits nothing.
pub struct Rehearsal(Session);

impl std::fmt::Debug for Rehearsal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Rehearsal").finish_non_exhaustive()
    }
}

impl Rehearsal {
    /// Starts the session of a superuser.
    ///
    /// # Errors
    /// Those of a login, and 42501 for another role.
    #[crate::boxed]
    pub async fn start(gateway: Arc<Gateway>, user: &str, database: &str) -> Result<Rehearsal> {
        session_for(gateway, user, database, "rehearsal").await.map(Rehearsal)
    }

    /// Copies `rows`, which are in the text format of COPY, into `columns` of the table with this OID. Then runs `query`
    /// and rolls back.
    ///
    /// # Errors
    /// That with which a subscription would stop, or that of the query.
    #[crate::boxed]
    pub async fn copy(
        &mut self,
        (table, columns): (u32, &str),
        rows: &[u8],
        query: &str,
        sink: &mut dyn ResultSink,
    ) -> Result<()> {
        let session = &mut self.0;
        let copied = async {
            session.begin_serializable().await?;
            let mut copy = session.begin_initial_copy(TableId(table), columns).await?;
            session.copy_data(&mut copy, rows).await?;
            session.finish_copy_in_block(copy).await?;
            match session.simple(query, sink).await? {
                Some(_) => Err(Error::new(SqlState::PROTOCOL_VIOLATION, "the query of a rehearsal asks for data")),
                None => Ok(()),
            }
        };
        let outcome = copied.await;
        self.0.roll_back_if_open().await;
        outcome
    }
}

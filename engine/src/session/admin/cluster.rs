//! SHOW RANGES and SHOW NODES.

use crate::error::Error;
use crate::session::{Row, Session};
use quorate_exec::cluster::{self, KeyRedactor};
use quorate_planner::catalog::Table;

impl Session {
    /// Rows of SHOW RANGES.
    pub(in crate::session) async fn show_ranges(&self, table: Option<&Table>) -> Result<Vec<Row>, Error> {
        let view = self.block.as_ref().and_then(|block| block.view.clone()).unwrap_or_default();
        let viewer =
            KeyRedactor { actor: &self.identity.actor, catalog: &view, rights: self.rights_view().unwrap_or(&view) };
        cluster::range_rows(self.gateway.cluster.as_ref(), viewer, table).await
    }

    /// Rows of SHOW NODES.
    pub(in crate::session) async fn show_nodes(&self) -> Result<Vec<Row>, Error> {
        cluster::node_rows(self.gateway.cluster.as_ref()).await
    }
}

//! The rights of a stream: those of `quorate.changes`, taken from the newest catalog.

use super::selection::PublishedTableInfo;
use crate::eval::SessionInfo;
use crate::history::{CatalogTimeline, direct_table_rights, require_select_rights, table_and_ancestors};
use quorate_planner::catalog::StoredSql;
use quorate_planner::catalog::access::acl::Rights;
use quorate_planner::catalog::publication::PublishedOperation;
use quorate_txn::{Client, TxnId};
use quorate_types::error::{Error, Result, SqlState};

/// The newest catalog, with the objects that were dropped behind the stream's position.
#[derive(Default)]
pub(super) struct StreamPrivileges {
    /// With the version of the catalog that it was read for.
    timeline: Option<(u64, CatalogTimeline)>,
}

impl StreamPrivileges {
    /// Fails with 42501 unless the role may read all that is published of these tables, by the rights of `facts`.
    pub async fn check(
        &mut self,
        client: &Client,
        facts: &SessionInfo,
        members: &[&PublishedTableInfo],
        position: TxnId,
    ) -> Result<()> {
        if facts.actor.superuser {
            return Ok(());
        }
        let version = facts.rights.version();
        let timeline = match self.timeline.take() {
            Some((known, timeline)) if known == version => timeline,
            _ => CatalogTimeline::starting_at(client, &facts.rights, position).await?,
        };
        let (_, timeline) = self.timeline.insert((version, timeline));
        let (known, actor) = (&timeline.known, &facts.actor);
        let withdrawn = timeline
            .unreadable_dropped_columns(client, facts, &members.iter().map(|member| member.table.id.0).collect())
            .await?;
        for member in members {
            let (table, columns) = (&member.table, &member.published.columns);
            // A partition may have been detached since.
            let mut above = table_and_ancestors(&member.catalog, table).filter_map(|above| known.table(above.id));
            if !above.any(|above| direct_table_rights(known, actor, above).has(Rights::SELECT)) {
                require_select_rights(known, actor, known.table(table.id).unwrap_or(table))?;
            }
            let sent = columns.iter().map(|column| table.columns[column.place].id);
            let filters = PublishedOperation::ALL.into_iter().flat_map(|operation| member.published.filters(operation));
            let mut used = sent.chain(filters.flat_map(StoredSql::columns));
            if let Some(column) = used.find(|id| withdrawn.contains(&(table.id, *id))).and_then(|id| table.column(id)) {
                let message = format!("permission denied for column \"{}\" of table \"{}\"", column.name, table.name);
                return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
                    .with_detail("The column was dropped before the role could read the table."));
            }
        }
        Ok(())
    }
}

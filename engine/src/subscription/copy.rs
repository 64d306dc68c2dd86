//! The first copy of a subscription's tables: COPY TO at the source, into COPY FROM here.
//!
//! Each table is one transaction, which spills to disk like any large one. It becomes visible whole, together with the position
//! of its snapshot. A snapshot ends with its connection, so the next attempt copies the remaining tables at a new one.

use super::source::{SourceConnection, SourceTable};
use super::worker::{SubscriptionWorker, stale_job_state_error};
use crate::error::{Error, Result, SqlState};
use quorate_exec::records;
use quorate_exec::subscription::SubscribedTable;
use quorate_pgclient::replication::Lsn;

/// The bytes that are passed to COPY at a time.
const CHUNK_BYTES: usize = 64 << 10;

impl SubscriptionWorker<'_> {
    /// Copies all tables that wait for it.
    pub(super) async fn copy_tables(&mut self, mut source: SourceConnection) -> Result<()> {
        let slot = format!("quorate_copy_{}_{:016x}", self.subscription.id, self.job.runtime.random_u64());
        let snapshot = source.begin_snapshot(&slot).await?;
        let published = source.published_tables(&self.subscription.publications).await?;
        let waiting = self.members.values().filter(|member| member.copied_at.is_none());
        let waiting = waiting
            .map(|member| Ok((member.clone(), published.get(&member.remote).ok_or_else(table_withdrawn_error)?)));
        let waiting: Vec<(SubscribedTable, &SourceTable)> = waiting.collect::<Result<_>>()?;
        source.pin_tables_to_snapshot(&waiting.iter().map(|(_, table)| *table).collect::<Vec<_>>()).await?;
        let (total, done) = (self.members.len(), self.members.len() - waiting.len());
        for (at, (member, table)) in waiting.into_iter().enumerate() {
            self.job.set_stage(done + at, total, "tables");
            let context = format!("first copy of table \"{}.{}\" at {snapshot}", table.schema, table.name);
            let copied = self.copy_table(&mut source, table, member, snapshot).await;
            let member = copied.map_err(|error| error.with_context(context))?;
            self.members.insert(member.remote, member);
            self.record_progress();
        }
        self.job.update_subscription_activity(|activity| activity.copying = None);
        self.job.update_progress(|heartbeat| heartbeat.stage = None);
        source.close().await;
        Ok(())
    }

    async fn copy_table(
        &mut self,
        source: &mut SourceConnection,
        from: &SourceTable,
        member: SubscribedTable,
        snapshot: Lsn,
    ) -> Result<SubscribedTable> {
        let view = self.begin().await?;
        let stored: Option<SubscribedTable> = records::get(self.txn()?, &member.suffix()).await?;
        if view.table(member.table).is_none() || stored.as_ref() != Some(&member) {
            return Err(stale_job_state_error());
        }
        let columns = from.column_list_sql()?;
        let mut copy = self.session.begin_initial_copy(member.table, &columns).await?;
        // No lock has kept a schema from being renamed, or a partition from being attached, since the first check.
        source.pin_tables_to_snapshot(&[from]).await?;
        source
            .copy_out(&format!(
                "COPY (SELECT {columns} FROM {}{}) TO STDOUT",
                from.only_table_sql(),
                from.row_filter_sql()
            ))
            .await?;
        let (mut chunk, mut received, mut shown) = (Vec::new(), 0, 0);
        self.clear_reported_error();
        self.job.update_subscription_activity(|activity| activity.copying = Some((member.table, 0)));
        while let Some(row) = source.next_copy_row().await? {
            chunk.extend_from_slice(&row);
            received += 1;
            if chunk.len() >= CHUNK_BYTES {
                self.session.copy_data(&mut copy, &chunk).await?;
                chunk.clear();
                self.job.update_subscription_activity(|activity| activity.copying = Some((member.table, received)));
                self.job.update_progress(|heartbeat| {
                    heartbeat.rows_read += received - std::mem::replace(&mut shown, received)
                });
                // The heartbeat shares this task, and neither side of the copy need ever wait.
                tokio::task::yield_now().await;
            }
        }
        self.session.copy_data(&mut copy, &chunk).await?;
        let rows = self.session.finish_copy_in_block(copy).await?;
        // The notices of triggers have no reader.
        self.session.notices.clear();
        let member = SubscribedTable { copied_at: Some(snapshot.0), rows, ..member };
        member.put(self.txn()?);
        self.session.commit_serializable().await?;
        self.job.update_progress(|heartbeat| {
            heartbeat.rows_read += received - shown;
            heartbeat.rows_written += rows;
        });
        Ok(member)
    }
}

fn table_withdrawn_error() -> Error {
    Error::new(SqlState::UNDEFINED_TABLE, "a table that waits for its first copy is no longer published")
        .with_hint("Run ALTER SUBSCRIPTION ... REFRESH PUBLICATION.")
}

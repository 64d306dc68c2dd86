//! Sends one commit.
//!
//! ```text
//!   what has no record    rows that go ─► Truncate ─► net changes (`order.rs`) ─► rows that come
//!   the record            operations ─► a statement: rows that go, Truncate, rows that come ─► operations ...
//! ```
//! The first part is all of a commit from before cluster version 6, and of one that has a single plain operation. Otherwise it is
//! empty, unless a table was published while the transaction was running.

use super::edits::CommitCatalogEdits;
use super::encoder::TableEncoder;
use super::order::UnorderedMessages;
use super::reader::{CommitReader, IndexRowCursor};
use super::replay::{
    CommitOperations, CommitReplay, IndexSnapshotRequest, OperationOrigin, ReplayedOperation, TableAndIndexId,
};
use super::rounds::{PublicationStream, StreamSink};
use super::selection::{PublishedTableInfo, PublishedTables};
use super::transition::CatalogTransition;
use crate::layout::TableLayout;
use crate::spill::SpillBudget;
use quorate_pgclient::replication::Change;
use quorate_planner::catalog::TableId;
use quorate_txn::TxnId;
use quorate_types::error::{Result, SqlState};
use quorate_types::interrupt;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The changes of the catalog in a commit.
pub(super) struct CatalogDelta {
    pub id: TxnId,
    pub after: Arc<PublishedTables>,
    pub edits: CommitCatalogEdits,
}

/// The commit that is being sent.
struct OutgoingCommit<'c> {
    id: TxnId,
    before: Arc<PublishedTables>,
    edits: &'c CommitCatalogEdits,
    outlet: StreamSink<'c>,
    /// The number of edits before the last operation, and the forms of the operations since then.
    shapes: (Option<usize>, BTreeMap<(u32, OperationOrigin), Option<Arc<OperationFormat>>>),
}

/// The form of some operations on one table.
struct OperationFormat {
    encoder: Arc<TableEncoder>,
    /// Those of the old and the new rows of a conversion.
    layouts: Option<[TableLayout; 2]>,
}

impl PublicationStream {
    /// Sends the changes of a commit, and takes over its version of the catalog.
    pub(super) async fn send_commit(
        &mut self,
        id: TxnId,
        version: Option<CatalogDelta>,
        commits: &mut CommitReader,
        outlet: StreamSink<'_>,
    ) -> Result<()> {
        let (before, changes_catalog) = (self.selection.clone(), version.is_some());
        let (after, edits) =
            version.map_or_else(|| (before.clone(), CommitCatalogEdits::default()), |it| (it.after, it.edits));
        let first = edits.first.as_ref().unwrap_or(&after);
        let unrecorded =
            if changes_catalog { CatalogTransition::between(&before, first) } else { CatalogTransition::default() };
        let commit = &mut OutgoingCommit { id, before, edits: &edits, outlet, shapes: Default::default() };
        for member in &unrecorded.emptied {
            self.send_rows(commit, member, false, None).await?;
        }
        if changes_catalog {
            self.switch_catalog_version(after.clone()).await?;
        }
        self.send_truncate(commit, &unrecorded).await?;

        let has_net_changes = |(table, index): TableAndIndexId| {
            let member = first.members.get(&table).filter(|_| !unrecorded.skipped.contains(&table));
            member.is_some_and(|member| member.table_and_index_id() == (table, index))
        };
        let with_net_changes = |storage, index| {
            let table = first.catalog.table_of_keys(storage, index)?.id.0;
            has_net_changes((table, index)).then_some(table)
        };
        let may_be_sent = |table| !edits.is_empty() || after.members.contains_key(&table);
        let watches = index_watches(&unrecorded, &edits.transitions);
        let spills = [(); 2].map(|()| SpillBudget::of(&self.env, "the operations of a transaction"));
        let mut replay = CommitReplay::read((commits, id), spills, with_net_changes, may_be_sent, watches).await?;
        self.send_net_changes(commit, &mut replay, first, &has_net_changes).await?;
        let operations = &mut replay.finish().await?;
        self.send_added_rows(commit, &unrecorded, operations).await?;

        for transition in &edits.transitions {
            self.send_operations(commit, operations, transition.time).await?;
            for (member, watch) in transition.tables_losing_rows() {
                self.send_rows(commit, member, false, Some((&mut *operations, watch))).await?;
            }
            self.send_truncate(commit, transition).await?;
            self.send_added_rows(commit, transition, operations).await?;
        }
        self.send_operations(commit, operations, u64::MAX).await
    }

    /// One message, since the tables may refer to each other.
    async fn send_truncate(&mut self, commit: &OutgoingCommit<'_>, transition: &CatalogTransition) -> Result<()> {
        let mut tables = Vec::new();
        for member in &transition.truncated {
            tables.extend(self.encoder_of(commit, member, false).await?);
        }
        if !tables.is_empty() {
            let (relations, options) = (tables.iter().map(|table| table.relation).collect(), transition.truncation);
            let (cascades, restarts_identity) = (options.cascades, options.restarts_identity);
            self.pages.add(tables.iter().map(Arc::as_ref), Change::Truncate { relations, cascades, restarts_identity });
        }
        Ok(())
    }

    async fn send_added_rows(
        &mut self,
        commit: &OutgoingCommit<'_>,
        transition: &CatalogTransition,
        operations: &mut CommitOperations,
    ) -> Result<()> {
        for (member, watch) in transition.tables_gaining_rows() {
            self.send_rows(commit, member, true, Some((&mut *operations, watch))).await?;
        }
        Ok(())
    }

    /// Sends an insert or a delete for each row that a table has at the time of a watch, or else before the commit.
    async fn send_rows(
        &mut self,
        commit: &OutgoingCommit<'_>,
        member: &PublishedTableInfo,
        adds: bool,
        mut watch: Option<(&mut CommitOperations, IndexSnapshotRequest)>,
    ) -> Result<()> {
        let Some(encoder) = self.encoder_of(commit, member, !adds).await? else { return Ok(()) };
        let id = if watch.is_some() { commit.id } else { TxnId(commit.id.0 - 1) };
        let mut rows = IndexRowCursor::new(&self.client, id, member.span());
        loop {
            interrupt::spend_and_yield(8).await?;
            let row = match &mut watch {
                Some((operations, watch)) => operations.next_row(&mut rows, *watch).await?,
                None => rows.next().await?,
            };
            let Some(row) = row else { return Ok(()) };
            let encode = if adds { TableEncoder::encode_insert } else { TableEncoder::encode_delete };
            if let Some(change) = encode(&encoder, &row, &mut self.format, &self.env)? {
                self.pages.add([&*encoder], change);
                self.flush_page_if_full(commit.outlet).await?;
            }
        }
    }

    async fn send_net_changes(
        &mut self,
        commit: &OutgoingCommit<'_>,
        replay: &mut CommitReplay,
        first: &PublishedTables,
        has_net_changes: &(impl Fn(TableAndIndexId) -> bool + Sync),
    ) -> Result<()> {
        let (mut unordered, mut encoders) = (UnorderedMessages::new(&self.env), BTreeMap::new());
        while let Some((index @ (table, _), old, new)) = replay.next_net_change().await? {
            let Some(member) = first.members.get(&table).filter(|_| has_net_changes(index)) else { continue };
            let encoder = match encoders.get(&table) {
                Some(known) => Option::clone(known),
                // The rows may have been written after any edit, so they need the newest columns.
                None if self.selection.members.get(&table).is_some_and(|now| now.publishes_same_rows(member)) => {
                    self.encoder(table)?
                }
                None => self.encoder_of(commit, member, false).await?,
            };
            let Some(encoder) = encoders.entry(table).or_insert(encoder) else { continue };
            if let Some(encoded) =
                encoder.encode_net_change((old.as_deref(), new.as_deref()), &mut self.format, &self.env)?
            {
                unordered.add(table, encoded).await?;
            }
        }
        let mut ordered = unordered.finish().await?;
        while !ordered.is_done() {
            if let Some((table, message)) = ordered.current()?
                && let Some(Some(encoder)) = encoders.get(&table)
            {
                self.pages.add_encoded(encoder, message);
            }
            ordered.advance().await?;
            self.flush_page_if_full(commit.outlet).await?;
        }
        Ok(())
    }

    /// Sends the operations before a time.
    async fn send_operations(
        &mut self,
        commit: &mut OutgoingCommit<'_>,
        operations: &mut CommitOperations,
        end: u64,
    ) -> Result<()> {
        while let Some(operation) = operations.next_before(end).await? {
            let Some(shape) = self.operation_format(commit, &operation).await? else { continue };
            let change = match &shape.layouts {
                Some(layouts) => shape.encoder.encode_conversion(&operation, layouts, &mut self.format, &self.env)?,
                None => shape.encoder.encode_operation(&operation, &mut self.format, &self.env)?,
            };
            if let Some(change) = change {
                self.pages.add([&*shape.encoder], change);
                self.flush_page_if_full(commit.outlet).await?;
            }
        }
        Ok(())
    }

    /// `None` if the table is not published at the moment of the operation.
    async fn operation_format(
        &mut self,
        commit: &mut OutgoingCommit<'_>,
        operation: &ReplayedOperation,
    ) -> Result<Option<Arc<OperationFormat>>> {
        let (table, origin, passed) =
            (operation.table, operation.origin, commit.edits.edit_count_before(operation.time));
        if commit.shapes.0 != passed {
            commit.shapes = (passed, BTreeMap::new());
        }
        if let Some(known) = commit.shapes.1.get(&(table, origin)) {
            return Ok(known.clone());
        }
        let after = self.selection.catalog.clone();
        let (member, layouts) = match origin {
            OperationOrigin::Dml if passed.is_none() => (None, None),
            OperationOrigin::Dml => {
                (self.wanted.published_table(commit.edits.catalog_after_edits(passed, &after), table)?, None)
            }
            _ => commit
                .edits
                .conversion_table_versions((table, origin == OperationOrigin::Rewrite), passed, &after, &self.wanted)?
                .unzip(),
        };
        let encoder = match member {
            Some(member) => self.encoder_of(commit, &member, false).await?,
            None if origin == OperationOrigin::Dml && passed.is_none() => self.encoder(table)?,
            None => None,
        };
        let layouts = layouts.map(|tables| tables.map(TableLayout::new));
        let shape = encoder.map(|encoder| Arc::new(OperationFormat { encoder, layouts }));
        commit.shapes.1.insert((table, origin), shape.clone());
        Ok(shape)
    }

    /// The encoder of a table as it is at some moment of the commit, if the role may read it. No right can be granted on a table that
    /// exists only inside the commit, so such a one is left out instead of ending the stream for good.
    async fn encoder_of(
        &mut self,
        commit: &OutgoingCommit<'_>,
        member: &PublishedTableInfo,
        must_identify: bool,
    ) -> Result<Option<Arc<TableEncoder>>> {
        let id: TableId = member.table.id;
        let is_transient = [&commit.before, &self.selection].iter().all(|it| it.catalog.table(id).is_none());
        match self.access.check(&self.client, &self.env.facts, &[member], self.position).await {
            Err(error) if is_transient && error.is(SqlState::INSUFFICIENT_PRIVILEGE) => Ok(None),
            checked => {
                Ok(Some(Arc::new(checked.and_then(|()| TableEncoder::new(member, &self.format, must_identify))?)))
            }
        }
    }
}

/// The times at which the rows of each index are needed. Those that go without a record are read before the commit.
fn index_watches(
    unrecorded: &CatalogTransition,
    recorded: &[CatalogTransition],
) -> BTreeMap<TableAndIndexId, Vec<IndexSnapshotRequest>> {
    let mut watches: BTreeMap<TableAndIndexId, Vec<IndexSnapshotRequest>> = BTreeMap::new();
    let gains = recorded.iter().chain([unrecorded]).flat_map(CatalogTransition::tables_gaining_rows);
    for (member, watch) in recorded.iter().flat_map(CatalogTransition::tables_losing_rows).chain(gains) {
        watches.entry(member.table_and_index_id()).or_default().push(watch);
    }
    watches
}

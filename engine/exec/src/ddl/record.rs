//! Records the changes of the catalog that concern publications, among the operations on rows (`dml/record/`).
//!
//! An entry has the descriptor as it was before an edit. The sender goes back from the catalog of the commit, and so finds the
//! columns, names and publications of each operation's moment. Once a transaction has a record, all its later edits matter.

use super::writer::CatalogWriter;
use crate::catalog::store;
use crate::dml::record::TableConversion;
use crate::dml::record::format::{self, RecordedEntry, RecordedStatement, TruncateOptions};
use crate::layout::TableLayout;
use quorate_planner::binder::bind_indexes;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::publication::Publication;
use quorate_planner::catalog::{ColumnId, Descriptor, SharedDescriptor, Table, TableId};
use quorate_storage::Feature;
use quorate_txn::transaction::OperationRecordEntry;
use quorate_types::error::Result;
use std::sync::Arc;

/// The subject of these entries. That of a row's entry is the id of its table.
const CATALOG_SUBJECT_ID: u32 = 0;

/// The recorded edits of the running statement.
#[derive(Default)]
pub struct RecordedCatalogEdits {
    /// The id of the last descriptor.
    last: Option<u32>,
    /// The published tables that have got another primary index or parent, or are new.
    moved: Vec<TableId>,
    statement: RecordedStatement,
}

impl CatalogWriter<'_, '_> {
    /// Whether the changes of a table's rows are recorded.
    pub(super) fn is_recorded(&self, table: &Arc<Table>) -> bool {
        self.context.txn.is_recording(table.id.0)
            || self.context.client.version().has(Feature::OperationRecords) && self.view.is_published(table)
    }

    /// Records that a descriptor is about to be replaced by `after`, or removed.
    pub(super) fn record_edit(&mut self, id: u32, after: Option<&Descriptor>) -> Result<()> {
        let (view, has_record) = (self.view.clone(), self.context.txn.has_operation_record());
        let has_publication =
            view.all::<Publication>().next().is_some() || matches!(after, Some(Descriptor::Publication(_)));
        if !(has_record || has_publication && self.context.client.version().has(Feature::OperationRecords)) {
            return Ok(());
        }
        let before = view.descriptor(id).map(SharedDescriptor::to_descriptor);
        let is_published = |descriptor: &Descriptor| match descriptor {
            Descriptor::Table(table) => self.is_recorded(&Arc::new(table.clone())),
            Descriptor::Schema(schema) => schema.node.is_none() && view.publications(schema.database).next().is_some(),
            other => matches!(other, Descriptor::Publication(_)),
        };
        let is_published = before.iter().chain(after).any(is_published);
        let may_matter = match before.as_ref().or(after) {
            Some(Descriptor::Table(table)) => table.view.is_none() && !view.is_temporary(table.schema),
            other => matches!(other, Some(Descriptor::Schema(_) | Descriptor::Type(_))),
        };
        if !(is_published || has_record && may_matter) {
            return Ok(());
        }
        let place = |descriptor: Option<&Descriptor>| match descriptor {
            Some(Descriptor::Table(table)) => Some((table.primary.id, table.partition_of)),
            _ => None,
        };
        if is_published && place(before.as_ref()) != place(after) {
            self.edits.moved.push(TableId(id));
        }
        let before = before.map(|before| store::encode(self.context.client, &before)).transpose()?;
        self.edits.last = Some(id);
        self.add_entry(id, &RecordedEntry::Edit { time: format::next_entry_time(self.context.txn), id, before })
    }

    /// Notes that the statement is TRUNCATE.
    pub(super) fn record_truncation(&mut self, truncation: TruncateOptions) {
        self.edits.statement.truncation = Some(truncation);
    }

    /// Notes that a table gets a new primary index, of which the statement records any changed rows. Returns whether the table
    /// has a record at all.
    pub(super) fn record_new_primary_index(&mut self, table: &Arc<Table>) -> bool {
        let is_recorded = self.is_recorded(table);
        self.edits.statement.accounted.extend(is_recorded.then_some(table.id.0));
        is_recorded
    }

    /// Begins to record the rows of which the statement changes these columns, if the table has a record.
    pub(super) fn begin_conversion<'l>(
        &self,
        layouts: [&'l TableLayout; 2],
        columns: Vec<ColumnId>,
    ) -> Option<TableConversion<'l>> {
        self.is_recorded(&layouts[0].table).then(|| TableConversion::new(self.context.txn, layouts, columns))
    }

    /// Ends a conversion into this version of a table.
    pub(super) async fn finish_conversion(
        &mut self,
        conversion: Option<TableConversion<'_>>,
        table: &Arc<Table>,
    ) -> Result<()> {
        let Some(conversion) = conversion else { return Ok(()) };
        let bound = bind_indexes(&self.view, table)?;
        let owner = &mut *self.as_owner(ObjectClass::Table, table.id.0)?;
        Box::pin(conversion.finish(owner.context.txn, owner.context.env, &bound)).await
    }

    /// Records the end of the statement, if it has recorded an edit.
    pub(super) fn record_statement_end(&mut self) -> Result<()> {
        let RecordedCatalogEdits { last: Some(id), moved, statement } = std::mem::take(&mut self.edits) else {
            return Ok(());
        };
        // The sender needs the rows that these tables have now, so it must learn of all later writes.
        for leaf in moved.into_iter().filter_map(|id| self.view.table(id)).flat_map(|it| self.view.leaves_of(it)) {
            self.context.txn.begin_recording(leaf.id.0);
        }
        self.add_entry(
            id,
            &RecordedEntry::Statement(RecordedStatement {
                time: format::next_entry_time(self.context.txn),
                ..statement
            }),
        )
    }

    fn add_entry(&mut self, descriptor: u32, entry: &RecordedEntry) -> Result<()> {
        let (neighbour, bytes) = (store::descriptor_key(descriptor), entry.to_bytes()?);
        self.context.txn.record_operation(OperationRecordEntry {
            subject: CATALOG_SUBJECT_ID,
            neighbour: &neighbour,
            bytes: &bytes,
            is_evident: false,
        });
        Ok(())
    }
}

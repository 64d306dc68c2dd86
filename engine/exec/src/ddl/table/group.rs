//! Puts tables into their [groups](quorate_planner::catalog::TableGroup): a new one by its schema, a partition by its bounds.
//!
//! A table keeps its group when it is truncated, rewritten, detached or moved to another schema. A temporary table has
//! none. A restored table joins the group that its definition implies in the target database.

use crate::catalog::rows_span;
use crate::ddl::backfill::build::renew_index_ids;
use crate::ddl::writer::CatalogWriter;
use quorate_planner::catalog::{SchemaId, Table, TableGroup};
use quorate_storage::Feature;
use quorate_txn::history::{ChangeInterval, ChangeScan};
use quorate_txn::{Error as TxnError, Scan, TxnId};
use quorate_types::error::Result;
use std::sync::Arc;

impl CatalogWriter<'_, '_> {
    fn has_groups(&self, schema: SchemaId) -> bool {
        self.context.client.version().has(Feature::StorageIds) && !self.view.is_temporary(schema)
    }

    /// The group of a new table, if its schema is a tenant's.
    pub(super) fn group_in_schema(&self, schema: SchemaId, name: &str) -> Option<TableGroup> {
        let is_tenant = || match self.context.env.settings.get("group_by_schema") {
            Some("on") => true,
            Some("off") => false,
            _ => self.view.is_name_in_several_schemas(self.database(), name),
        };
        let is_public = self.view.schema_name(schema) == Some("public");
        (self.has_groups(schema) && !is_public && is_tenant()).then(|| TableGroup::of_schema(schema))
    }

    /// Moves a table that has just become a partition into its group, unless it has or had rows: UNDO needs the index that held
    /// them. A dump attaches its partitions before it fills them. The caller has made sure that the commit fails if a row arrives
    /// meanwhile.
    pub(in crate::ddl) async fn join_group(&mut self, leaf: &Arc<Table>, is_new: bool) -> Result<()> {
        let of_root = self.view.ancestors(leaf).last().and_then(|root| root.group);
        let group = of_root.or_else(|| self.view.group_from_partition_bounds(leaf, self.database()));
        if group.is_none() || group == leaf.group || !self.has_groups(leaf.schema) {
            return Ok(());
        }
        if self.has_rows(leaf).await? || !is_new && self.was_written(leaf).await? {
            return Ok(());
        }
        let mut table = Table { group, ..Table::clone(leaf) };
        table.provenance.vacated = (!is_new).then_some(leaf.primary.id);
        renew_index_ids(self, &mut table).await?;
        self.put_table(table).await
    }

    async fn has_rows(&mut self, table: &Table) -> Result<bool> {
        let mut rest = Some(rows_span(table));
        while let Some(span) = rest {
            let page = self.context.txn.without_large_values().scan(Scan { limit: Some(1), ..Scan::all(span) }).await?;
            if !page.pairs.is_empty() {
                return Ok(true);
            }
            rest = page.resume;
        }
        Ok(false)
    }

    /// Whether this transaction, or one in the history that is kept, has written a row of the table.
    async fn was_written(&mut self, table: &Table) -> Result<bool> {
        let span = rows_span(table);
        if self.context.txn.first_written_key(&span, false)?.is_some() {
            return Ok(true);
        }
        let (client, mut after, upto) = (self.context.client, TxnId(0), self.context.txn.read_id());
        loop {
            let mut changes =
                ChangeScan::new(ChangeInterval { spans: vec![span.clone()], after, upto, old_values: false });
            match changes.next(client).await {
                Err(TxnError::TooOld { floor, .. }) if floor > after => after = floor,
                page => return Ok(page?.is_some()),
            }
        }
    }
}

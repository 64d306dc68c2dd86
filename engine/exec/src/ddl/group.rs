//! Puts tables into their [groups](quorate_planner::catalog::Group): a new one by its schema, a partition by its bounds.

use super::build::renew_index_ids;
use super::writer::Writer;
use crate::catalog::rows_span;
use quorate_planner::catalog::{Group, SchemaId, Table};
use quorate_storage::Feature;
use quorate_txn::Scan;
use quorate_types::error::Result;
use std::sync::Arc;

impl Writer<'_, '_> {
    fn has_groups(&self, schema: SchemaId) -> bool {
        self.context.client.version().has(Feature::StorageIds) && !self.view.is_temporary(schema)
    }

    /// The group of a new table, if its schema is a tenant's.
    pub(super) fn group_in_schema(&self, schema: SchemaId, name: &str) -> Option<Group> {
        let is_tenant = || match self.context.env.settings.get("group_by_schema") {
            Some("on") => true,
            Some("off") => false,
            _ => self.view.repeats_in_schemas(self.database(), name),
        };
        let is_public = self.view.schema_name(schema) == Some("public");
        (self.has_groups(schema) && !is_public && is_tenant()).then(|| Group::of_schema(schema))
    }

    /// Moves a table that has just become a partition into its group, unless it has rows. A dump attaches its partitions
    /// before it fills them. The caller has made sure that the commit fails if a row arrives meanwhile.
    pub(super) async fn join_group(&mut self, leaf: &Arc<Table>) -> Result<()> {
        let of_root = self.view.ancestors(leaf).last().and_then(|root| root.group);
        let group = of_root.or_else(|| self.view.group_by_bounds(leaf, self.database()));
        if group.is_none() || group == leaf.group || !self.has_groups(leaf.schema) {
            return Ok(());
        }
        let mut rest = Some(rows_span(leaf));
        while let Some(span) = rest {
            let page = self.context.txn.loading_nothing().scan(Scan { limit: Some(1), ..Scan::all(span) }).await?;
            if !page.pairs.is_empty() {
                return Ok(());
            }
            rest = page.resume;
        }
        let mut table = Table { group, ..Table::clone(leaf) };
        renew_index_ids(self, &mut table).await?;
        self.put_table(table).await
    }
}

//! Warnings of abandoned work: index builds whose node was lost, and prepared transactions.

use crate::error::Result;
use crate::node::NodeInner;
use quorate_exec::backup::records::begin_read_only;
use quorate_exec::catalog::detached::{PreparedTransaction, detached_span, prepared_transactions};
use quorate_exec::cluster::ClusterWarning;
use quorate_exec::monitor::{CommandProgress, MonitorRequest};
use quorate_exec::wall_to_pg;
use quorate_planner::catalog::Table;
use quorate_sort::IndirectSort;
use quorate_storage::{Feature, codec};
use quorate_types::identifier::quote_ident;
use std::collections::BTreeMap;
use std::sync::Weak;

/// A transaction manager ends a prepared transaction within moments, so one of this age has probably been forgotten.
const MAX_PREPARED_SECONDS: i64 = 10;
/// The most warnings of one kind. A further one counts the rest.
const MAX_WARNINGS_PER_KIND: usize = 10;

/// The first messages as warnings, and one that counts the others as `plural`.
fn first_warnings(kind: &'static str, plural: &str, mut messages: Vec<String>) -> Vec<ClusterWarning> {
    if let more @ 1.. = messages.len().saturating_sub(MAX_WARNINGS_PER_KIND) {
        messages.truncate(MAX_WARNINGS_PER_KIND);
        messages.push(format!("there are {more} more such {plural}"));
    }
    messages.into_iter().map(|message| ClusterWarning { kind, message }).collect()
}

impl NodeInner {
    pub(super) async fn prepared_transaction_warnings(&self) -> Result<Vec<ClusterWarning>> {
        let mut prepared = prepared_transactions(&self.running.client.all_detached(&detached_span()).await?)?;
        prepared.indirect_sort_by_key(|txn| txn.about.prepared);
        let now = wall_to_pg(self.running.client.oracle().agreed_time_micros());
        let message = |PreparedTransaction { gid, about, .. }: &PreparedTransaction| {
            let seconds = now.saturating_sub(about.prepared) / 1_000_000;
            (seconds >= MAX_PREPARED_SECONDS).then(|| {
                format!(
                    "transaction '{}' has been prepared for {seconds} seconds, and others wait for its rows. \
                     End it with COMMIT PREPARED or ROLLBACK PREPARED, as role {} in database {}",
                    gid.replace('\'', "''"),
                    quote_ident(&about.owner),
                    quote_ident(&about.database),
                )
            })
        };
        Ok(first_warnings("prepared", "transactions", prepared.iter().filter_map(message).collect()))
    }

    pub(super) async fn invalid_index_warnings(&self) -> Result<Vec<ClusterWarning>> {
        let mut invalid = self.invalid_indexes().await?;
        if invalid.is_empty() || !self.running.store.version().has(Feature::Progress) {
            return Ok(Vec::new());
        }

        // Leave out the indexes that some session is building.
        for (_, answer) in self.query_all_nodes(&MonitorRequest::Progress).await.answers {
            for command in codec::decode::<Vec<CommandProgress>>(&answer).unwrap_or_default() {
                invalid.remove(&command.index);
            }
        }

        // A build may have ended just before its node was asked.
        let still_invalid = self.invalid_indexes().await?;
        invalid.retain(|index, _| still_invalid.contains_key(index));
        Ok(first_warnings("index", "indexes", invalid.into_values().collect()))
    }

    /// The message for each index that is not ready, by its OID. The index of a partitioned table has no build: it
    /// waits for those of the partitions.
    async fn invalid_indexes(&self) -> Result<BTreeMap<u32, String>> {
        let Some(gateway) = self.gateway.get().and_then(Weak::upgrade) else { return Ok(BTreeMap::new()) };
        let catalog = gateway.catalog.catalog_for(&begin_read_only(&self.running.client).await?).await?;
        let place_of = |table: &Table| {
            let schema = catalog.schema(table.schema)?;
            Some((quote_ident(&schema.name), quote_ident(&catalog.database(schema.database)?.name)))
        };
        let mut invalid = BTreeMap::new();
        for table in catalog.tables().filter(|table| table.partitioning.is_none()) {
            for index in table.indexes.iter().filter(|index| !index.ready) {
                let Some((schema, database)) = place_of(table) else { continue };
                let message = format!(
                    "index {schema}.{} in database {database} is invalid, and no build of it is running. \
                     Queries do not use it{}. Drop it, or resume its build with CREATE INDEX IF NOT EXISTS",
                    quote_ident(&index.name),
                    if index.unique { ", and its table may hold duplicates" } else { "" },
                );
                invalid.insert(index.oid(), message);
            }
        }
        Ok(invalid)
    }
}

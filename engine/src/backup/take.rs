//! Reads a base or a layer from the cluster and writes it: first the pieces, then the manifest.
//!
//! Only the catalog and the primary indexes are read. An index is read whole at the ID that puts it into the catalog, because the
//! rows of CREATE TABLE AS, of rewrites and of restores have lower IDs, perhaps those of an earlier layer.

use super::format::archive::Archive;
use super::format::chain::ManifestName;
use super::format::manifest::{Manifest, PieceWriter};
use crate::error::Result;
use crate::job::OwnedJob;
use quorate_exec::StorageAndIndexId;
use quorate_exec::backup::image::{SavedKeyKind, read_spans, saved_spans, sequence_states_span};
use quorate_exec::backup::records::begin_read_only;
use quorate_exec::cluster::ClusterInfo;
use quorate_net::codec;
use quorate_planner::catalog::{Descriptor, base_id_of_oid};
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::history::{ChangeInterval, ChangeScan};
use quorate_txn::{ReadSpan, Scan, TxnId};
use quorate_types::row::{TableKeyPrefix, to_inline_row};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The precision with which a time is turned into an ID.
pub(super) const TIME_MARK_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum number of parents between an object and its database.
const MAX_OBJECT_ANCESTORS: usize = 8;

/// Decides which rows of the catalog, and which tables, belong in a backup.
#[derive(Default)]
struct BackupContentFilter {
    database: Option<u32>,
    /// The parent of each object, and the holder of each index and constraint.
    parents: BTreeMap<u32, u32>,
    temporary: BTreeSet<u32>,
    roles: BTreeSet<u32>,
    /// The primary indexes, each with its table and the first ID at which it was seen.
    indexes: BTreeMap<StorageAndIndexId, (u32, u64)>,
}

impl BackupContentFilter {
    fn add_catalog_row(&mut self, key: &[u8], id: u64, value: Option<&[u8]>) -> Result<()> {
        let (Some(SavedKeyKind::Descriptor(own)), Some(value)) = (SavedKeyKind::parse(key), value) else {
            return Ok(());
        };
        let descriptor = Descriptor::from_bytes(value)?;
        self.parents.insert(own, descriptor.name().parent);
        self.parents.extend(descriptor.index_and_constraint_ids().into_iter().map(|member| (member, own)));
        match &descriptor {
            Descriptor::Schema(schema) => self.temporary.extend(schema.node.map(|_| own)),
            Descriptor::Role(_) => self.roles.extend([own]),
            Descriptor::Table(table) if table.non_materialized_view().is_none() && table.partitioning.is_none() => {
                self.indexes.entry((table.storage_id(), table.primary.id.0)).or_insert((own, id));
            }
            _ => {}
        }
        Ok(())
    }

    fn has_object(&self, id: u32) -> bool {
        let ancestors =
            || std::iter::successors(Some(id), |id| self.parents.get(id).copied()).take(MAX_OBJECT_ANCESTORS);
        let is_inside = |database| self.roles.contains(&id) || ancestors().any(|id| id == database);
        self.database.is_none_or(is_inside) && !ancestors().any(|id| self.temporary.contains(&id))
    }

    /// A counter is written before its descriptor, so all counters are saved.
    fn has_key(&self, key: &[u8]) -> bool {
        match SavedKeyKind::parse(key) {
            Some(SavedKeyKind::Descriptor(id) | SavedKeyKind::Record(id)) => self.has_object(id),
            Some(SavedKeyKind::Comment(oid, _)) => self.has_object(base_id_of_oid(oid)),
            Some(SavedKeyKind::NextId | SavedKeyKind::Counter(_)) => true,
            None => false,
        }
    }

    /// The spans of the primary indexes, by the ID at which they were first seen.
    fn spans(&self) -> BTreeMap<u64, Vec<Span>> {
        let mut spans: BTreeMap<u64, Vec<Span>> = BTreeMap::new();
        for ((storage, index), (_, since)) in self.indexes.iter().filter(|(_, (table, _))| self.has_object(*table)) {
            spans.entry(*since).or_default().push(TableKeyPrefix::span(*storage, *index));
        }
        spans
    }
}

/// The destination and the scope of one base or layer.
pub(super) struct BackupTask<'a> {
    pub job: &'a OwnedJob,
    pub archive: &'a Arc<Archive>,
    pub source: &'a str,
    pub database: Option<u32>,
    pub cluster: &'a Weak<dyn ClusterInfo>,
}

impl BackupTask<'_> {
    /// Writes the base or layer of `link`. Returns `None`, and writes nothing, if `even_empty` is false and nothing has changed.
    #[crate::boxed]
    pub async fn take(&self, link: ManifestName, even_empty: bool) -> Result<Option<Manifest>> {
        let mut pieces =
            PieceWriter::new(self.archive, self.source, &link, self.job.client.oracle().agreed_time_micros());
        let mut manifest = match self.read(link, &mut pieces).await {
            Ok(manifest) => manifest,
            Err(error) => {
                pieces.discard().await;
                return Err(error);
            }
        };
        if !even_empty && manifest.pieces.is_empty() && manifest.catalog.is_empty() {
            return Ok(None);
        }
        let catalog = manifest.catalog.iter().map(|(key, _, value)| key.len() + value.as_ref().map_or(0, Vec::len));
        manifest.link.bytes =
            manifest.pieces.iter().map(|piece| piece.bytes).sum::<u64>() + catalog.sum::<usize>() as u64;
        self.archive.write(&manifest.link.path(self.source), codec::encode(&manifest)).await?;
        self.archive.check_store_present().await?;
        Ok(Some(manifest))
    }

    async fn read(&self, link: ManifestName, pieces: &mut PieceWriter) -> Result<Manifest> {
        let (client, first) = (&self.job.client, if link.is_base() { link.upto } else { link.after });
        let start = read_spans(&mut client.begin_as_of(TxnId(first)).await?, saved_spans()).await?;
        let mut contents = BackupContentFilter { database: self.database, ..BackupContentFilter::default() };
        start.iter().try_for_each(|(key, value)| contents.add_catalog_row(key, first, Some(value)))?;

        let mut manifest = Manifest { version: client.version().reached(), link, ..Manifest::default() };
        if link.is_base() {
            manifest.catalog = start.iter().map(|(key, value)| (key.to_vec(), first, Some(value.to_vec()))).collect();
        } else {
            manifest.catalog = self.catalog_changes(link).await?;
            manifest
                .catalog
                .iter()
                .try_for_each(|(key, id, value)| contents.add_catalog_row(key, *id, value.as_deref()))?;
            // The first mark says since when the state at the beginning of the layer had existed.
            let marks = client.time_marks(TxnId(link.after - 1), TxnId(link.upto), TIME_MARK_INTERVAL).await?;
            manifest.marks =
                marks.0.into_iter().map(|(time, id)| (time, id.0)).filter(|it| it.1 >= link.after).collect();
        }
        manifest.catalog.retain(|(key, ..)| contents.has_key(key));

        for (since, spans) in contents.spans() {
            if link.is_base() || since > first && !planted("backup-skips-new-index") {
                self.copy_rows(&spans, since, pieces).await?;
            }
            self.copy_changes(spans, since, link.upto, pieces).await?;
        }
        let fresh = read_spans(&mut begin_read_only(client).await?, vec![sequence_states_span()]).await?;
        let moved = fresh.into_iter().filter(|pair| start.binary_search(pair).is_err());
        manifest.counters = moved.map(|(key, value)| (key.to_vec(), value.to_vec())).collect();
        manifest.settings = self.settings().await?;
        manifest.pieces = pieces.finish().await?;
        Ok(manifest)
    }

    async fn catalog_changes(&self, link: ManifestName) -> Result<Vec<(Vec<u8>, u64, Option<Vec<u8>>)>> {
        let (after, upto) = (TxnId(link.after), TxnId(link.upto));
        let mut scan = ChangeScan::new(ChangeInterval { spans: saved_spans(), after, upto, old_values: false });
        let mut changes = Vec::new();
        while let Some(page) = scan.next(&self.job.client).await? {
            changes.extend(page.into_iter().map(|it| (it.key.to_vec(), it.id.0, it.value.map(|value| value.to_vec()))));
        }
        changes.indirect_sort_by_key(|(_, id, _)| *id);
        Ok(changes)
    }

    /// Copies the rows of some spans as they were at one ID.
    async fn copy_rows(&self, spans: &[Span], id: u64, pieces: &mut PieceWriter) -> Result<()> {
        let mut txn = self.job.client.begin_as_of(TxnId(id)).await?;
        let reads = spans.iter().map(|span| ReadSpan { span: span.clone(), columns: None, since: None }).collect();
        let parts = self.job.client.router().split_by_range(reads).await?;
        let total = parts.len();
        for (done, (_, part)) in parts.into_iter().enumerate() {
            self.job.set_stage(done, total, "ranges");
            let mut rest = Some(part.span);
            while let Some(span) = rest {
                let page = txn.scan(Scan::all(span)).await?;
                for (key, value) in &page.pairs {
                    pieces.push(key, id, Some(&to_inline_row(value, &|_| true)?));
                }
                self.job.update_progress(|heartbeat| heartbeat.rows_read += page.pairs.len() as u64);
                pieces.make_room().await?;
                rest = page.resume;
            }
        }
        self.job.update_progress(|heartbeat| heartbeat.stage = None);
        Ok(())
    }

    async fn copy_changes(&self, spans: Vec<Span>, after: u64, upto: u64, pieces: &mut PieceWriter) -> Result<()> {
        let mut scan =
            ChangeScan::new(ChangeInterval { spans, after: TxnId(after), upto: TxnId(upto), old_values: false });
        while let Some(page) = scan.next(&self.job.client).await? {
            let saved = page.iter().filter(|it| it.value.is_some() || !planted("backup-skips-deletions"));
            for change in saved {
                let row = change.value.as_deref().map(|row| to_inline_row(row, &|_| true)).transpose()?;
                pieces.push(&change.key, change.id.0, row.as_deref());
            }
            self.job.update_progress(|heartbeat| heartbeat.rows_read += page.len() as u64);
            pieces.make_room().await?;
        }
        Ok(())
    }

    async fn settings(&self) -> Result<Vec<(String, String)>> {
        let Some(cluster) = self.cluster.upgrade().filter(|_| self.database.is_none()) else { return Ok(Vec::new()) };
        let set = cluster.cluster_settings().await?.into_iter().filter(|setting| setting.value != setting.default);
        Ok(set.map(|setting| (setting.name.to_owned(), setting.value)).collect())
    }
}

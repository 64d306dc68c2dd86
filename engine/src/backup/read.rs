//! The state that a restore brings back: from a store, or from the history of this cluster.

use super::format::archive::{Archive, interrupted_error};
use super::format::chain::{
    BackupChain, ManifestName, database_of, escape_name, have_same_lineage, successor_of, writer_cluster_of,
};
use super::format::manifest::{DataFile, decode_versions};
use crate::error::{Error, Result, SqlState};
use crate::job::OwnedJob;
use crate::past;
use async_trait::async_trait;
use bytes::Bytes;
use futures::StreamExt;
use quorate_exec::backup::image::{CatalogImage, read_spans, saved_spans, sequence_states_span};
use quorate_exec::backup::records::{NewestBackupSeries, PointInTime};
use quorate_exec::{RowSource, StorageAndIndexId, wall_to_pg};
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::oracle::PastMoment;
use quorate_txn::{Client, Scan, Transaction, TxnId};
use quorate_types::row::TableKeyPrefix;
use quorate_types::{TypeContext, Value};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tokio_util::task::AbortOnDropHandle;

/// The number of manifests that are read concurrently, and of pieces that are read ahead.
pub(super) const MANIFEST_READ_CONCURRENCY: usize = 8;
const PIECES_READ_AHEAD: usize = 2;
/// Maximum number of intervals that an error lists.
const MAX_INTERVALS_IN_ERROR: usize = 5;
const TOO_OLD_HINT: &str = "The history reaches as far back as the retention. RESTORE ... FROM reads a backup.";

/// The state of a cluster at one moment.
pub(crate) struct ClusterState<'a> {
    pub id: u64,
    /// In microseconds since 1970, if it is known.
    pub time: Option<u64>,
    /// The greatest ID of the backups that the state comes from.
    pub newest_id: u64,
    pub image: CatalogImage,
    pub settings: Vec<(String, String)>,
    /// The series that a cluster restored from this store continues there.
    pub series: Option<NewestBackupSeries>,
    pub rows: Box<dyn RowSource + 'a>,
}

/// The ID of a moment in the history of this cluster.
pub(crate) async fn txn_id_at(client: &Client, moment: PointInTime) -> Result<TxnId> {
    match moment {
        PointInTime::Id(id) => Ok(TxnId(id)),
        PointInTime::Time(time) => Ok(past::state_at(client, PastMoment::At(time), TOO_OLD_HINT).await?.id),
    }
}

/// The moment of an age in the history of this cluster: a time, or an ID if the clock was set meanwhile.
pub(crate) async fn point_at_age(client: &Client, age: u64) -> Result<PointInTime> {
    let state = past::state_at(client, PastMoment::Ago(age), TOO_OLD_HINT).await?;
    Ok(state.time.map_or(PointInTime::Id(state.id.0), PointInTime::Time))
}

/// The state of this cluster at an ID, which the job holds.
pub(crate) async fn from_history(job: &OwnedJob, id: TxnId, time: Option<u64>) -> Result<ClusterState<'_>> {
    let mut txn = job.client.begin_as_of(id).await?;
    let rows = read_spans(&mut txn, saved_spans()).await?;
    let (image, rows) =
        (CatalogImage::new(&rows, Some(id))?, Box::new(HistoryRowSource { job, txn, spans: Vec::new() }));
    Ok(ClusterState { id: id.0, time, newest_id: id.0, image, settings: Vec::new(), series: None, rows })
}

struct HistoryRowSource<'a> {
    job: &'a OwnedJob,
    txn: Transaction,
    /// The remaining spans, with the next one last.
    spans: Vec<Span>,
}

#[async_trait]
impl RowSource for HistoryRowSource<'_> {
    fn want(&mut self, indexes: &[StorageAndIndexId]) {
        self.spans = indexes.iter().rev().map(|(storage, index)| TableKeyPrefix::span(*storage, *index)).collect();
    }

    async fn next(&mut self) -> Result<Option<Vec<(Bytes, Option<Bytes>)>>> {
        let Some(span) = self.spans.pop() else { return Ok(None) };
        let page = self.txn.scan(Scan::all(span)).await?;
        self.spans.extend(page.resume);
        self.job.update_progress(|heartbeat| heartbeat.rows_written += page.pairs.len() as u64);
        Ok(Some(page.pairs.into_iter().map(|(key, value)| (key, Some(value))).collect()))
    }

    fn has_only_rows(&self) -> bool {
        true
    }

    fn indexed(&mut self, done: usize, total: usize) {
        self.job.set_stage(done, total, "tables indexed");
    }
}

/// The part of a store that a restore asks for.
pub(crate) struct RestoreScope<'a> {
    pub source: Option<&'a str>,
    /// `None` for a whole cluster.
    pub database: Option<&'a str>,
    /// `None` for the newest.
    pub moment: Option<PointInTime>,
}

/// Opens the wanted state in a store.
#[crate::boxed]
pub(crate) async fn from_store<'a>(
    job: &'a OwnedJob,
    archive: Arc<Archive>,
    wanted: RestoreScope<'a>,
) -> Result<ClusterState<'a>> {
    job.track_transient_error(archive.transient_error());
    let chains = archive.chains().await?;
    let mut excluded = Vec::new();
    let (source, chain, last) = loop {
        let (source, chain, link) = choose_series(&archive, &chains, &wanted, &excluded)?;
        if let Some(PointInTime::Time(time)) = wanted.moment
            && time < link.time
            && chain.has_doubtful_start(&link)
            && archive.read_manifest(source, link).await?.marks.first().is_none_or(|first| time < first.0)
        {
            excluded.push(link);
        } else {
            break (source, chain, link);
        }
    };
    let path = chain.path(last);
    let (count, mut reads) = (path.len(), Vec::new());
    for link in path {
        reads.push(archive.read_manifest(source, link));
    }
    let mut manifests = futures::stream::iter(reads).buffered(MANIFEST_READ_CONCURRENCY);
    let (mut catalog, mut pieces, mut later, mut settings) = (BTreeMap::new(), VecDeque::new(), Vec::new(), Vec::new());
    let (mut id, mut time, mut done) = (last.upto, Some(last.time), 0);
    while let Some(manifest) = manifests.next().await {
        let manifest = manifest?;
        if manifest.link == last {
            (id, time) = resolve_point_in_time(last, &manifest.marks, wanted.moment);
            (later, settings) = (manifest.counters, manifest.settings);
        }
        for (key, at, value) in manifest.catalog {
            match value {
                Some(value) if at <= id => drop(catalog.insert(key, value)),
                None if at <= id => drop(catalog.remove(&key)),
                // The sequence may be gone at the end of the layer.
                Some(state) if sequence_states_span().contains(&key) => later.push((key, state)),
                _ => {}
            }
        }
        pieces.extend(manifest.pieces);
        done += 1;
        job.set_stage(done, count, "manifests");
    }
    drop(manifests);
    later.retain(|_| !planted("restore-counters-stale"));
    let rows: Vec<(Bytes, Bytes)> = catalog.into_iter().chain(later).map(|(key, it)| (key.into(), it.into())).collect();
    let (image, newest_id) = (CatalogImage::new(&rows, None)?, chain.tip().map_or(id, |tip| tip.upto));
    let writer = writer_cluster_of(source).map(|writer| successor_of(writer, job.runtime.random_u64()));
    let series = writer.map(|writer| NewestBackupSeries {
        store_id: archive.id,
        store: archive.url.clone(),
        writer,
        ..NewestBackupSeries::default()
    });
    let ((reading, indexes, last), is_base, source) = (Default::default(), last.is_base(), source.to_owned());
    let rows = Box::new(PieceRowSource { job, archive, source, id, is_base, pieces, reading, indexes, last, total: 0 });
    Ok(ClusterState { id, time, newest_id, image, settings, series, rows })
}

/// The ID and time of a moment inside a link. A time is rounded down.
fn resolve_point_in_time(link: ManifestName, marks: &[(u64, u64)], moment: Option<PointInTime>) -> (u64, Option<u64>) {
    match moment {
        Some(PointInTime::Id(id)) if id < link.upto => (id, marks.iter().find(|mark| mark.1 >= id).map(|mark| mark.0)),
        Some(PointInTime::Time(time)) if time < link.time => {
            let id = marks.iter().rfind(|mark| mark.0 <= time).map_or(link.after, |mark| mark.1);
            (id.clamp(link.after, link.upto), Some(time))
        }
        _ => (link.upto, Some(link.time)),
    }
}

/// The link of a series that covers a moment; a complete one if there is any, and a base before a layer.
fn find_covering_manifest(
    chain: &BackupChain,
    moment: Option<PointInTime>,
    excluded: &[ManifestName],
) -> Result<Option<ManifestName>> {
    match moment {
        None => Ok(chain.tip()),
        Some(PointInTime::Id(id)) => Ok(chain.link_at_id(id)),
        Some(PointInTime::Time(time)) => chain.link_at_time(time, excluded).map_err(|rivals| {
            let [first, second] = rivals.map(describe_restore_point);
            past::ambiguous_time_error()
                .with_detail(format!("The backups that end at {first} and at {second} both have that time."))
                .with_hint("Name the state by its ID.")
        }),
    }
}

/// The series that may have what a restore asks for.
fn candidate_series<'c>(
    chains: &'c [(String, BackupChain)],
    wanted: &RestoreScope<'_>,
) -> Vec<&'c (String, BackupChain)> {
    let has_cluster = chains.iter().any(|(source, chain)| database_of(source).is_none() && !chain.links.is_empty());
    let fits = |source: &str| match (wanted.source, database_of(source), wanted.database) {
        (Some(named), ..) => named == source,
        (None, None, _) => true,
        (None, Some(own), Some(database)) => own == escape_name(database),
        (None, Some(_), None) => !has_cluster,
    };
    chains.iter().filter(|(source, _)| fits(source)).collect()
}

fn ambiguous_series_error(archive: &Archive, chains: &[(String, BackupChain)], reason: &str) -> Error {
    let tips = chains.iter().filter_map(|(source, chain)| Some((source, chain.tip()?)));
    let ends: Vec<String> =
        tips.map(|(source, tip)| format!("Source {source} ends at {}.", describe_restore_point(tip))).collect();
    let message = format!("{} has backups from several sources, and {reason}", archive.url);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(ends.join("\n"))
        .with_hint("Choose one with --source, or in SQL with SOURCE 'name'.")
}

/// The series and the link that a restore asks for. The `excluded` links are known not to have its time.
fn choose_series<'c>(
    archive: &Archive,
    chains: &'c [(String, BackupChain)],
    wanted: &RestoreScope<'_>,
    excluded: &[ManifestName],
) -> Result<(&'c str, &'c BackupChain, ManifestName)> {
    let fitting = candidate_series(chains, wanted);
    let mut found = Vec::new();
    for (name, chain) in &fitting {
        found.extend(find_covering_manifest(chain, wanted.moment, excluded)?.map(|link| (name.as_str(), chain, link)));
    }
    let Some(&(source, chain, link)) = found.iter().max_by_key(|(.., link)| link.time) else {
        return Err(time_not_covered_error(archive, &fitting, wanted));
    };
    let begun = chain.links.first().map_or(0, |first| first.time);
    let is_rival = |other: &str, last: &ManifestName| {
        let overlaps = wanted.moment.is_some() || last.time >= begun;
        writer_cluster_of(other) != writer_cluster_of(source) && overlaps
            || wanted.database.is_none() && database_of(other) != database_of(source)
    };
    if let Some((rival, ..)) = found.iter().find(|(other, _, last)| is_rival(other, last)) {
        return Err(ambiguous_series_error(archive, chains, &format!("both {source} and {rival} have that time")));
    }
    // An empty replacement must not hide the backups of the cluster that was lost.
    let is_hidden = |(other, chain): &&&(String, BackupChain)| {
        writer_cluster_of(other)
            .zip(writer_cluster_of(source))
            .is_some_and(|(other, own)| !have_same_lineage(other, own))
            && chain.links.first().is_some_and(|first| first.time <= link.time)
    };
    if let Some((other, _)) = fitting.iter().find(is_hidden) {
        return Err(ambiguous_series_error(
            archive,
            chains,
            &format!("the newest, {source}, does not go on from {other}"),
        ));
    }
    if !chain.is_complete(&link) {
        let gap = chain.gaps().into_iter().rfind(|gap| *gap < link.upto).unwrap_or(link.after);
        return Err(missing_manifest_error(archive, source, gap).with_detail(describe_intervals(&fitting)));
    }
    Ok((source, chain, link))
}

pub(super) fn missing_manifest_error(archive: &Archive, source: &str, id: u64) -> Error {
    archive.damaged_object_error(&format!("the manifest {source}/manifests/{id:020}-*"), "is missing")
}

fn time_not_covered_error(archive: &Archive, chains: &[&(String, BackupChain)], wanted: &RestoreScope<'_>) -> Error {
    let what = match (wanted.moment.filter(|_| !chains.is_empty()), wanted.source, wanted.database) {
        (Some(PointInTime::Id(id)), ..) => format!(" as of ID {id}"),
        (Some(PointInTime::Time(time)), ..) => format!(" as of {}", format_time(time)),
        (None, Some(source), _) => format!(" from source {source}"),
        (None, None, Some(database)) => format!(" of database \"{database}\""),
        (None, None, None) => String::new(),
    };
    let error = Error::new(SqlState::UNDEFINED_OBJECT, format!("there is no backup{what} in {}", archive.url));
    if chains.is_empty() { error } else { error.with_detail(describe_intervals(chains)) }
}

/// The newest intervals that can be restored, in words.
fn describe_intervals(chains: &[&(String, BackupChain)]) -> String {
    let mut runs: Vec<_> = chains.iter().flat_map(|(_, chain)| chain.runs()).collect();
    runs.indirect_sort_by_key(|run| std::cmp::Reverse(run.last.time));
    let shown = runs.iter().take(MAX_INTERVALS_IN_ERROR).map(|run| match run.layers {
        0 => describe_restore_point(run.base),
        _ => format!("{} to {}", describe_restore_point(run.base), describe_restore_point(run.last)),
    });
    match shown.collect::<Vec<_>>() {
        none if none.is_empty() => "No backup there is complete.".to_owned(),
        some => format!("The newest that can be restored: {}.", some.join("; ")),
    }
}

fn describe_restore_point(link: ManifestName) -> String {
    format!("{} (ID {})", format_time(link.time), link.upto)
}

fn format_time(time: u64) -> String {
    Value::Timestamptz(wall_to_pg(time)).to_text(&TypeContext::default()).to_string()
}

type RowVersions = Vec<(Bytes, u64, Option<Bytes>)>;

/// The versions of a piece.
pub(super) async fn read_piece(archive: Arc<Archive>, source: String, piece: DataFile) -> Result<RowVersions> {
    let read =
        decode_versions(archive.read_piece(&source, &piece).await?).filter(|read| read.len() as u64 == piece.versions);
    read.ok_or_else(|| archive.damaged_object_error(&piece.path(&source), "is damaged: its rows cannot be read"))
}

/// The rows of a base and its layers up to one ID.
struct PieceRowSource<'a> {
    job: &'a OwnedJob,
    archive: Arc<Archive>,
    source: String,
    id: u64,
    is_base: bool,
    pieces: VecDeque<DataFile>,
    reading: VecDeque<AbortOnDropHandle<Result<RowVersions>>>,
    indexes: BTreeSet<StorageAndIndexId>,
    /// The key and ID of the last version returned. Older versions of the key follow it, and are skipped.
    last: (Bytes, u64),
    total: usize,
}

#[async_trait]
impl RowSource for PieceRowSource<'_> {
    fn want(&mut self, indexes: &[StorageAndIndexId]) {
        self.indexes = indexes.iter().copied().collect();
        self.pieces.retain(|piece| piece.indexes.iter().any(|index| self.indexes.contains(index)));
        self.total = self.pieces.len();
    }

    async fn next(&mut self) -> Result<Option<Vec<(Bytes, Option<Bytes>)>>> {
        while self.reading.len() < PIECES_READ_AHEAD
            && let Some(piece) = self.pieces.pop_front()
        {
            let read = self.archive.runtime.offload(read_piece(self.archive.clone(), self.source.clone(), piece));
            self.reading.push_back(AbortOnDropHandle::new(self.archive.runtime.spawn(read)));
        }
        self.job.set_stage(self.total - self.pieces.len() - self.reading.len(), self.total, "pieces");
        let Some(read) = self.reading.pop_front() else { return Ok(None) };
        let mut writes = Vec::new();
        for (key, id, value) in read.await.map_err(|_| interrupted_error())?? {
            let is_wanted =
                TableKeyPrefix::parse(&key).is_some_and(|(storage, index, _)| self.indexes.contains(&(storage, index)));
            let is_replaced = id < self.last.1 && key == self.last.0 && !planted("restore-takes-oldest");
            if is_wanted && id <= self.id && !is_replaced {
                self.last = (key.clone(), id);
                writes.push((key, value));
            }
        }
        self.job.update_progress(|heartbeat| heartbeat.rows_written += writes.len() as u64);
        Ok(Some(writes))
    }

    fn has_only_rows(&self) -> bool {
        self.is_base
    }

    fn indexed(&mut self, done: usize, total: usize) {
        self.job.set_stage(done, total, "tables indexed");
    }
}

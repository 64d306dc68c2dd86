//! Adds to the series of backups that a cluster keeps in a store: once, or continuously.
//!
//! ```text
//!   choose the end ─► hold the beginning, note the mark ─► pieces ─► manifest ─► note the newest restorable ID
//! ```
//! Besides adding layers, a continuous backup replaces many small layers by one, takes a new base when the layers
//! outweigh the old one, and expires old backups. Its hold stays at the beginning of the small layers.
//!
//! Invariant: a layer is read only under a hold at or below its beginning.
//! Invariant: a layer follows only a manifest whose mark this cluster has noted, never one written by a copy of the
//! cluster.

use super::format::archive::Archive;
use super::format::chain::{
    BackupChain, ManifestName, have_same_lineage, series_folder_name, successor_of, writer_cluster_of,
};
use super::inspect;
use super::read::txn_id_at;
use super::take::{BackupTask, TIME_MARK_INTERVAL};
use crate::error::{Error, Result, SqlState};
use crate::job::{JobOwnership, OwnedJob};
use parking_lot::Mutex;
use quorate_exec::backup::image::saved_spans;
use quorate_exec::backup::records::{self, BackupJobParams, NewestBackupSeries, PointInTime, StoredRecord};
use quorate_exec::catalog::detached::detached_span;
use quorate_exec::catalog::store::descriptor_key;
use quorate_exec::cluster::ClusterInfo;
use quorate_exec::{Notice, run_txn_with_retries};
use quorate_net::runtime::Instant;
use quorate_planner::catalog::Descriptor;
use quorate_planner::catalog::stored::quote_string_literal;
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_storage::keys::USER_PREFIX;
use quorate_txn::history::holds;
use quorate_txn::oracle::MAX_CLOCK_SKEW;
use quorate_txn::{Attempt, Error as TxnError, Transaction, TxnId};
use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// The age of the ID at which a backup ends, so that few writers have to draw a new one.
const END_ID_AGE: Duration = Duration::from_millis(20);
/// How often the frontier is checked before the read itself waits for undecided writers.
const MAX_FRONTIER_POLLS: usize = 10;
/// An idle cluster writes an empty layer this often, and at least twice per retention, so that the store shows how far
/// it reaches.
const IDLE_LAYER_INTERVAL: Duration = Duration::from_secs(60);
/// Small layers are replaced by one when there are this many, or when they span this many microseconds.
const MAX_SMALL_LAYERS: usize = 120;
const MAX_SMALL_LAYERS_SPAN_MICROS: u64 = 3_600_000_000;
/// Layers with fewer bytes than this never trigger a new base.
const MIN_LAYER_BYTES_FOR_NEW_BASE: u64 = 64 << 20;
/// How often a continuous backup checks that the objects that it builds on still exist.
const AUDIT_INTERVAL: Duration = Duration::from_secs(600);
/// Maximum number of remembered marks of unfinished attempts, and of stores whose series are remembered.
const MAX_PENDING_MARKS: usize = 32;
const MAX_REMEMBERED_SERIES: usize = 64;

/// The result of one backup.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BackupResult {
    pub is_full: bool,
    pub id: u64,
    /// In microseconds since 1970.
    pub time: u64,
    pub rows: u64,
    pub bytes: u64,
}

/// The writer of one job.
pub(crate) struct SeriesWriter<'a> {
    job: &'a OwnedJob,
    archive: &'a Arc<Archive>,
    work: &'a BackupJobParams,
    cluster: &'a Weak<dyn ClusterInfo>,
    /// When the path to the newest backup was last found complete.
    audited: Mutex<Option<Instant>>,
}

impl<'a> SeriesWriter<'a> {
    pub(crate) fn new(
        job: &'a OwnedJob,
        archive: &'a Arc<Archive>,
        work: &'a BackupJobParams,
        cluster: &'a Weak<dyn ClusterInfo>,
    ) -> SeriesWriter<'a> {
        job.track_transient_error(archive.transient_error());
        SeriesWriter { job, archive, work, cluster, audited: Mutex::default() }
    }

    /// Adds a layer if its history is still available, and else a base.
    #[crate::boxed]
    pub(crate) async fn back_up(&self, full: bool, even_empty: bool) -> Result<BackupResult> {
        loop {
            if let Some(taken) = self.try_back_up(full, even_empty).await? {
                return Ok(taken);
            }
        }
    }

    /// Tries one backup; `None` if another job has advanced meanwhile and released the history that this one began at.
    #[crate::boxed]
    async fn try_back_up(&self, full: bool, even_empty: bool) -> Result<Option<BackupResult>> {
        self.archive.check_store_present().await?;
        let (series, chain) = self.this_clusters_series().await?;
        let (upto, time) = self.choose_end_point().await?;
        let tip = chain.tip().filter(|tip| series.marks.contains(&tip.mark) && chain.is_complete(tip));
        if tip.is_none() && series.time > 0 {
            self.job.warn(format!("manifests are missing in {}; a full backup is taken", self.archive.url));
        }
        let tip = match tip {
            Some(tip) if !full || tip.upto == upto => self.verified_tip(&series, &chain, tip, upto).await?,
            other => other,
        };
        if series.time == 0
            && self
                .archive
                .list("")
                .await?
                .iter()
                .filter_map(|it| writer_cluster_of(it))
                .any(|it| !have_same_lineage(it, series.writer))
        {
            let message =
                format!("{} has backups of another cluster; a restore has to choose with --source", self.archive.url);
            self.job.push_notice(Notice::new(message));
        }
        if let Some(tip) = tip.filter(|tip| !full && (upto == tip.upto || upto < tip.upto && self.work.as_of.is_none()))
        {
            // This job may replace another, whose hold is then released.
            if self.work.every.is_some() {
                let tenure = self.job.tenure;
                run_txn_with_retries(&self.job.client, |txn| {
                    Box::pin(hold_history_from(txn, tenure, TxnId(tip.upto), false))
                })
                .await?;
            }
            return Ok(Some(BackupResult { is_full: tip.is_base(), id: tip.upto, time: tip.time, rows: 0, bytes: 0 }));
        }
        let same_point = tip.filter(|tip| tip.upto == upto).map(|tip| tip.mark);
        let base = ManifestName {
            upto,
            time,
            mark: same_point.unwrap_or(self.job.runtime.random_u64()),
            ..ManifestName::default()
        };
        if let Some(tip) = tip.filter(|tip| !full && tip.upto < upto) {
            let time = date_after(tip.time, time, self.job.client.oracle().agreed_time_micros());
            let layer = ManifestName { after: tip.upto, parent: tip.mark, time, ..base };
            let retention = self.job.client.participants().retention().unwrap_or(Duration::MAX);
            let is_due = Duration::from_micros(time.abs_diff(tip.time)) >= IDLE_LAYER_INTERVAL.min(retention / 2);
            let added = self.add(&series, layer, even_empty || is_due).await;
            let is_too_old = added.as_ref().is_err_and(|error| error.is(SqlState::SNAPSHOT_TOO_OLD));
            if is_too_old
                && self.archive.chain(&series_folder(&series)).await?.tip().is_some_and(|it| it.upto > tip.upto)
            {
                return Ok(None);
            }
            match added {
                Err(error) if error.is(SqlState::SNAPSHOT_TOO_OLD) && self.work.every.is_some() => {
                    let gap =
                        format!("the history after ID {} is gone, so the backup has a gap up to ID {upto}", tip.upto);
                    self.job.warn(gap);
                }
                Err(error) if error.is(SqlState::SNAPSHOT_TOO_OLD) => {
                    self.job.push_notice(Notice::new(
                        "the last backup is older than the retention; a full backup is taken",
                    ));
                }
                other => return other.map(Some),
            }
        }
        self.add(&series, base, true).await.map(Some)
    }

    /// The newest backup, unless it can no longer be restored. In that case a base at `upto` replaces it, and must be
    /// newer.
    async fn verified_tip(
        &self,
        series: &NewestBackupSeries,
        chain: &BackupChain,
        tip: ManifestName,
        upto: u64,
    ) -> Result<Option<ManifestName>> {
        let now = self.job.runtime.now();
        if self.audited.lock().is_some_and(|at| now.saturating_duration_since(at) < AUDIT_INTERVAL) {
            return Ok(Some(tip));
        }
        match inspect::check_backup_path(self.archive, &series_folder(series), chain.path(tip)).await {
            Err(error) if error.is(SqlState::DATA_CORRUPTED) && upto > tip.upto => {
                self.job.warn(format!("{}; a full backup is taken", error.message()));
                Ok(None)
            }
            Err(error) => Err(error),
            Ok(()) => {
                *self.audited.lock() = Some(now);
                Ok(Some(tip))
            }
        }
    }

    /// The series of this cluster in the store; a new one if a copy of the cluster has written into the old one.
    async fn this_clusters_series(&self) -> Result<(NewestBackupSeries, BackupChain)> {
        let mut series = self.load_or_create_series(None).await?;
        let mut chain = self.archive.chain(&series_folder(&series)).await?;
        let is_foreign =
            |series: &NewestBackupSeries, tip: ManifestName| !series.marks.contains(&tip.mark) && tip.upto >= series.id;
        if let Some(tip) = chain.tip().filter(|tip| is_foreign(&series, *tip)) {
            // Another job of this cluster may have written it since the row was read.
            series = self.load_or_create_series(None).await?;
            if is_foreign(&series, tip) {
                let old = series_folder(&series);
                series = self.load_or_create_series(Some(series.writer)).await?;
                let (url, new) = (&self.archive.url, series_folder(&series));
                self.job
                    .warn(format!("a copy of this cluster writes source {old} in {url}; this one begins source {new}"));
                chain = BackupChain::new(Vec::new());
            }
        }
        Ok((series, chain))
    }

    /// Reads or creates the row of the series. A row whose writer is `given_up` is replaced.
    async fn load_or_create_series(&self, given_up: Option<u64>) -> Result<NewestBackupSeries> {
        let (store_id, store, database) = (self.archive.id, self.work.store.name.clone(), self.work.database);
        let random = self.job.runtime.random_u64();
        let fresh = given_up.map_or(random, |writer| successor_of(writer, random));
        run_txn_with_retries(&self.job.client, |txn| {
            let store = store.clone();
            Box::pin(async move {
                let database = match database {
                    Some(id) => Some((id, database_name(txn, id).await?)),
                    None => None,
                };
                let mut all: Vec<NewestBackupSeries> = records::read_all_records(txn).await?;
                let of_store = || all.iter().filter(|it| it.store_id == store_id && Some(it.writer) != given_up);
                if let Some(known) = of_store().find(|known| known.database == database) {
                    return Ok(NewestBackupSeries { store, ..known.clone() });
                }
                let writer = of_store().next().filter(|_| given_up.is_none()).map_or(fresh, |sibling| sibling.writer);
                let series = NewestBackupSeries { store_id, store, database, writer, ..NewestBackupSeries::default() };
                all.indirect_sort_by_key(|known| std::cmp::Reverse(known.time));
                let is_replaced =
                    |known: &NewestBackupSeries| known.store == series.store && known.store_id != store_id;
                for (_, old) in
                    all.iter().enumerate().filter(|(at, known)| *at + 1 >= MAX_REMEMBERED_SERIES || is_replaced(known))
                {
                    txn.delete(NewestBackupSeries::key(&old.suffix()));
                }
                txn.put(NewestBackupSeries::key(&series.suffix()), series.to_bytes());
                Ok(series)
            })
        })
        .await
    }

    /// The ID and time at which the backup ends: now, or before the oldest prepared transaction.
    async fn choose_end_point(&self) -> Result<(u64, u64)> {
        let (client, runtime) = (&self.job.client, &self.job.runtime);
        let (upto, time) = match self.work.as_of {
            Some(moment @ PointInTime::Time(time)) => (txn_id_at(client, moment).await?, time),
            Some(PointInTime::Id(id)) => (TxnId(id), self.time_of(TxnId(id)).await?),
            None => {
                let time = client.oracle().agreed_time_micros();
                (client.oracle().read_id().await?.read_id, time)
            }
        };
        let spans = [saved_spans(), vec![Span::prefix(&[USER_PREFIX])]].concat();
        for _ in 0..MAX_FRONTIER_POLLS {
            runtime.sleep(END_ID_AGE).await;
            let frontier = client.frontier(&spans, upto).await?;
            if frontier.reached >= upto {
                break;
            }
            if let Some(attempt) = frontier.prepared {
                if !self.warn_stopped_by_prepared(attempt, frontier.reached).await? {
                    continue;
                }
                return Ok((frontier.reached.0, self.time_of(frontier.reached).await?));
            }
        }
        Ok((upto.0, time))
    }

    /// Warns that the backup ends at `reached`, before a prepared transaction; `false` if that one has been ended meanwhile.
    /// Fails if the state at `reached` is no longer kept.
    async fn warn_stopped_by_prepared(&self, attempt: Attempt, reached: TxnId) -> Result<bool> {
        let all = self.job.client.all_detached(&detached_span()).await?;
        let Some((key, _)) = all.iter().find(|(_, record)| record.attempt == attempt) else { return Ok(false) };
        let (gid, id) =
            (quote_string_literal(&String::from_utf8_lossy(&key[holds::PREPARED_TXN_PREFIX.len()..])), reached.0);
        if reached < holds::horizon(&mut records::begin_read_only(&self.job.client).await?).await? {
            let message =
                format!("no backup can be taken until the prepared transaction {gid} is committed or rolled back");
            return Err(Error::new(SqlState::SNAPSHOT_TOO_OLD, message)
                .with_detail(format!(
                    "A backup must end before it, at ID {id}. That state was given up after hold_limit, or for room on a disk."
                ))
                .with_hint(format!("Run COMMIT PREPARED {gid} or ROLLBACK PREPARED {gid}; pg_prepared_xacts has its database.")));
        }
        self.job.warn(format!(
            "the backup ends at ID {id}, before the prepared transaction {gid}; commit it or roll it back to let backups go on"
        ));
        Ok(true)
    }

    /// A time up to which all commits are at or below `id`.
    async fn time_of(&self, id: TxnId) -> Result<u64> {
        let marks = self.job.client.time_marks(id, TxnId(id.0.saturating_add(1)), TIME_MARK_INTERVAL).await?;
        let before = marks.0.iter().rfind(|(_, newest)| *newest <= id).or(marks.0.first());
        Ok(before.map_or_else(|| self.job.client.oracle().agreed_time_micros(), |(time, _)| *time))
    }

    async fn add(&self, series: &NewestBackupSeries, link: ManifestName, even_empty: bool) -> Result<BackupResult> {
        let (tenure, suffix) = (self.job.tenure, series.suffix());
        run_txn_with_retries(&self.job.client, |txn| Box::pin(announce_manifest(txn, tenure, suffix.clone(), link)))
            .await?;
        let written = self.backup_task(&series_folder(series)).take(link, even_empty).await?;
        let announced = link.mark;
        let link = written.as_ref().map_or(ManifestName { upto: link.after, mark: link.parent, ..link }, |it| it.link);
        let now = self.job.client.oracle().agreed_time_micros();
        run_txn_with_retries(&self.job.client, |txn| {
            Box::pin(record_manifest(txn, series.clone(), link, announced, now))
        })
        .await?;
        let rows = written.iter().flat_map(|manifest| &manifest.pieces).map(|piece| piece.versions).sum();
        Ok(BackupResult { is_full: link.is_base(), id: link.upto, time: link.time, rows, bytes: link.bytes })
    }

    fn backup_task<'t>(&'t self, source: &'t str) -> BackupTask<'t> {
        BackupTask { job: self.job, archive: self.archive, source, database: self.work.database, cluster: self.cluster }
    }

    /// Adds a layer after each pause, and maintains the series meanwhile. Failures are shown and retried.
    pub(crate) async fn run_continuously(&self, every: Duration) -> Infallible {
        let (runtime, added) = (&self.job.runtime, Notify::new());
        let layers = async {
            loop {
                let next = runtime.now() + every;
                let taken = self.back_up(false, false).await;
                if taken.is_ok() {
                    added.notify_one();
                }
                self.job.report_attempt(taken.err());
                runtime.sleep_until(next).await;
            }
        };
        let tending = async {
            loop {
                added.notified().await;
                if let Err(error) = self.maintain_series().await {
                    tracing::warn!(job = self.job.tenure.id, %error, "old backups were not merged or expired");
                    runtime.sleep(every.max(Duration::from_secs(10))).await;
                }
            }
        };
        tokio::select! {
            biased;
            never = layers => never,
            never = tending => never,
        }
    }

    #[crate::boxed]
    async fn maintain_series(&self) -> Result<()> {
        let (source, tenure) = (series_folder(&self.load_or_create_series(None).await?), self.job.tenure);
        let chain = self.archive.chain(&source).await?;
        let Some(tip) = chain.tip().filter(|tip| chain.is_complete(tip)) else { return Ok(()) };
        let hold =
            holds::get(&mut records::begin_read_only(&self.job.client).await?, &tenure.history_hold_name()).await?;
        let Some(held) = hold.filter(|hold| !hold.lost && hold.id.0 <= tip.upto) else { return Ok(()) };
        let path = chain.path(tip);
        let Some((base, layers)) = path.split_first() else { return Ok(()) };
        let small: Vec<&ManifestName> = layers.iter().filter(|layer| layer.after >= held.id.0).collect();
        let is_heavy =
            layers.iter().map(|layer| layer.bytes).sum::<u64>() > base.bytes.max(MIN_LAYER_BYTES_FOR_NEW_BASE);
        // Expiry can only remove what a newer base has replaced.
        let is_old =
            self.work.keep.is_some_and(|keep| u128::from(tip.time.saturating_sub(base.time)) > keep.as_micros() / 2);
        let due = match small.first() {
            _ if is_heavy || is_old => Some(ManifestName { after: 0, parent: 0, ..tip }),
            Some(first)
                if small.len() >= MAX_SMALL_LAYERS
                    || tip.time.saturating_sub(first.time) >= MAX_SMALL_LAYERS_SPAN_MICROS =>
            {
                Some(ManifestName { after: first.after, parent: first.parent, ..tip })
            }
            _ => None,
        };
        if let Some(link) = due {
            self.backup_task(&source).take(link, true).await?;
        }
        if due.is_some()
            || small.len() < 2
                && self.work.every.is_some_and(|it| it.as_micros() * 2 >= u128::from(MAX_SMALL_LAYERS_SPAN_MICROS))
        {
            run_txn_with_retries(&self.job.client, |txn| Box::pin(move_hold(txn, tenure, TxnId(tip.upto)))).await?;
        }
        let now = self.job.client.oracle().agreed_time_micros();
        inspect::expire_source(self.archive, &source, &chain, now, self.kept_since(&chain, now), false).await.map(drop)
    }

    /// The time from which backups are kept. A clock that jumps ahead counts for as much as the longest layer.
    fn kept_since(&self, chain: &BackupChain, now: u64) -> u64 {
        let micros = |duration: Duration| u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let Some(keep) = self.work.keep.map(micros) else { return 0 };
        let longest_layer = MAX_SMALL_LAYERS_SPAN_MICROS.min(keep / 2).max(self.work.every.map_or(0, micros));
        chain.window_start(now, keep, longest_layer)
    }
}

/// The date of a backup of the state at `time`, which follows one dated `before`. Dates do not fall, except from one
/// that a wrong clock has put into the future: that would pass to all backups until it has come.
fn date_after(before: u64, time: u64, now: u64) -> u64 {
    if Duration::from_micros(before.saturating_sub(now)) > MAX_CLOCK_SKEW { time } else { time.max(before) }
}

fn series_folder(series: &NewestBackupSeries) -> String {
    series_folder_name(series.writer, series.database.as_ref())
}

async fn database_name(txn: &mut Transaction, id: u32) -> Result<String> {
    match txn.get(&descriptor_key(id), None).await? {
        Some(bytes) => Ok(Descriptor::from_bytes(&bytes)?.name().text),
        None => Err(Error::new(SqlState::INVALID_CATALOG_NAME, "the database of the backup has been dropped")),
    }
}

/// Holds the history from an ID on. An existing hold below that ID stays where it is, unless `moved` is set.
async fn hold_history_from(txn: &mut Transaction, tenure: JobOwnership, from: TxnId, moved: bool) -> Result<()> {
    tenure.check_still_owned(txn).await?;
    let held = holds::get(txn, &tenure.history_hold_name()).await?.filter(|hold| !hold.lost && hold.id <= from);
    if held.is_none() || moved {
        holds::set(txn, &tenure.history_hold_name(), from).await?;
    }
    Ok(())
}

/// Holds the history that `link` needs, and notes its mark before the store can have it.
async fn announce_manifest(
    txn: &mut Transaction,
    tenure: JobOwnership,
    suffix: Vec<u8>,
    link: ManifestName,
) -> Result<()> {
    hold_history_from(txn, tenure, TxnId(if link.is_base() { link.upto } else { link.after }), link.is_base()).await?;
    let Some(mut series) = records::get::<NewestBackupSeries>(txn, &suffix).await? else {
        return Err(TxnError::Retry(quorate_txn::RetryReason::ReadConflict).into());
    };
    // The first mark is that of the newest backup. The others are ordered by last use, since concurrent jobs may rely
    // on them.
    for mark in [link.mark].into_iter().chain((!link.is_base()).then_some(link.parent)) {
        if series.marks.first() != Some(&mark) {
            series.marks.retain(|known| *known != mark);
            series.marks.insert(series.marks.len().min(1), mark);
        }
    }
    series.marks.truncate(MAX_PENDING_MARKS);
    txn.put(NewestBackupSeries::key(&suffix), series.to_bytes());
    Ok(())
}

/// Notes that the store reaches up to `link`. Drops the `announced` mark of an empty layer, so that it displaces no
/// other.
async fn record_manifest(
    txn: &mut Transaction,
    series: NewestBackupSeries,
    link: ManifestName,
    announced: u64,
    now: u64,
) -> Result<()> {
    let stored = records::get::<NewestBackupSeries>(txn, &series.suffix()).await?;
    let Some(mut known) = stored.filter(|known| known.writer == series.writer && known.id <= link.upto) else {
        return Ok(());
    };
    known.marks.retain(|mark| ![link.mark, announced].contains(mark));
    known.marks.insert(0, link.mark);
    let newest = NewestBackupSeries {
        id: link.upto,
        time: date_after(known.time, link.time, now),
        store: series.store,
        ..known
    };
    txn.put(NewestBackupSeries::key(&newest.suffix()), newest.to_bytes());
    Ok(())
}

async fn move_hold(txn: &mut Transaction, tenure: JobOwnership, to: TxnId) -> Result<()> {
    tenure.check_still_owned(txn).await?;
    if holds::get(txn, &tenure.history_hold_name()).await?.is_some_and(|hold| hold.id < to) {
        holds::set(txn, &tenure.history_hold_name(), to).await?;
    }
    Ok(())
}

//! The work of the jobs of BACKUP and RESTORE, whether a client's session or a node's runner has them.

use crate::backup::{Archive, ArchiveAccess, BackupResult, SeriesWriter};
use crate::error::{Error, Result, SqlState};
use crate::job::OwnedJob;
use crate::session::cancel::StopHandle;
use crate::session::{ClusterInfo, Gateway};
use quorate_exec::backup::records::{BackupJobParams, JobState, NamedBackupStore, StoredJob};
use quorate_planner::parser::maintenance::BackupStoreSpec;
use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The pause between two attempts to open the store of a continuous backup.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

pub(crate) fn store_of(job: &StoredJob) -> Option<&NamedBackupStore> {
    match &job.work {
        JobState::Backup(work) => Some(&work.store),
        JobState::Restore(work) => work.store.as_ref(),
        JobState::Ended(..) | JobState::Subscription(_) => None,
    }
}

/// Whether a job is the continuous backup of this database, or of the cluster, into this store.
pub(super) fn is_continuous_backup_of(job: &StoredJob, store: &BackupStoreSpec, database: Option<u32>) -> bool {
    let JobState::Backup(work) = &job.work else { return false };
    let own = &work.store.spec;
    work.every.is_some() && work.database == database && own.url == store.url && own.endpoint == store.endpoint
}

/// Whether a new continuous backup replaces an older job.
pub(crate) fn replaces_older_job(new: &StoredJob, old: &StoredJob) -> bool {
    let JobState::Backup(work) = &new.work else { return false };
    is_continuous_backup_of(old, &work.store.spec, work.database)
        && store_of(old).is_some_and(|old| old.node == work.store.node)
}

/// Takes one backup.
pub(crate) async fn back_up(
    job: &OwnedJob,
    archive: &Arc<Archive>,
    work: &BackupJobParams,
    cluster: &Weak<dyn ClusterInfo>,
    stop: &mut StopHandle,
) -> Result<BackupResult> {
    let series = SeriesWriter::new(job, archive, work, cluster);
    stop.run_until_stopped(job, series.back_up(work.full, true)).await
}

/// One attempt at a job that no client waits for.
pub(crate) async fn run_background_attempt(
    gateway: &Weak<Gateway>,
    cluster: &Weak<dyn ClusterInfo>,
    job: &OwnedJob,
    stored: &StoredJob,
) -> Result<()> {
    let (mut stop, gone) =
        (StopHandle::default(), || Error::new(SqlState::ADMIN_SHUTDOWN, "its node or client has gone"));
    match &stored.work {
        _ if stored.needs_client => Err(gone()),
        JobState::Backup(work @ BackupJobParams { every: Some(every), .. }) => {
            let endless = Box::pin(async { Ok(back_up_continuously(job, work, cluster, *every).await) });
            stop.run_until_stopped(job, endless).await.map(|never| match never {})
        }
        JobState::Backup(work) => {
            let archive = stop
                .run_until_stopped(job, Archive::open(&work.store, ArchiveAccess::Write, &job.runtime, None))
                .await?;
            back_up(job, &archive, work, cluster, &mut stop).await.map(drop)
        }
        JobState::Restore(work) => {
            let gateway = gateway.upgrade().ok_or_else(gone)?;
            super::restore::run(&gateway, job, stored, work, &mut stop).await.map(drop)
        }
        JobState::Ended(..) | JobState::Subscription(_) => Ok(()),
    }
}

async fn back_up_continuously(
    job: &OwnedJob,
    work: &BackupJobParams,
    cluster: &Weak<dyn ClusterInfo>,
    every: Duration,
) -> Infallible {
    loop {
        match Archive::open(&work.store, ArchiveAccess::Write, &job.runtime, None).await {
            Ok(archive) => {
                return SeriesWriter::new(job, &archive, work, cluster).run_continuously(every).await;
            }
            Err(error) => job.report_attempt(Some(error)),
        }
        job.runtime.sleep(RETRY_PAUSE).await;
    }
}

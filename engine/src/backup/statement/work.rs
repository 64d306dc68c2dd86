//! The work of the jobs of BACKUP and RESTORE, whether a client's session or a node's runner has them.

use crate::backup::{Access, Archive, Series, Taken};
use crate::error::{Error, Result, SqlState};
use crate::job::Job;
use crate::session::cancel::Stop;
use crate::session::{ClusterInfo, Gateway};
use quorate_exec::backup::records::{BackupWork, NamedStore, StoredJob, Work};
use quorate_planner::parser::maintenance::StoreSpec;
use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The pause between two attempts to open the store of a continuous backup.
const PAUSE: Duration = Duration::from_secs(2);

pub(crate) fn store_of(job: &StoredJob) -> Option<&NamedStore> {
    match &job.work {
        Work::Backup(work) => Some(&work.store),
        Work::Restore(work) => work.store.as_ref(),
        Work::Ended(..) | Work::Subscription(_) => None,
    }
}

/// Whether a job is the continuous backup of this database, or of the cluster, into this store.
pub(super) fn continues(job: &StoredJob, store: &StoreSpec, database: Option<u32>) -> bool {
    let Work::Backup(work) = &job.work else { return false };
    let own = &work.store.spec;
    work.every.is_some() && work.database == database && own.url == store.url && own.endpoint == store.endpoint
}

/// Whether a new continuous backup replaces an older job.
pub(crate) fn replaces(new: &StoredJob, old: &StoredJob) -> bool {
    let Work::Backup(work) = &new.work else { return false };
    continues(old, &work.store.spec, work.database) && store_of(old).is_some_and(|old| old.node == work.store.node)
}

/// Takes one backup.
pub(crate) async fn back_up(
    job: &Job,
    archive: &Arc<Archive>,
    work: &BackupWork,
    cluster: &Weak<dyn ClusterInfo>,
    stop: &mut Stop,
) -> Result<Taken> {
    let series = Series::new(job, archive, work, cluster);
    stop.watch(job, series.back_up(work.full, true)).await
}

/// One attempt at a job that no client waits for.
pub(crate) async fn attempt(
    gateway: &Weak<Gateway>,
    cluster: &Weak<dyn ClusterInfo>,
    job: &Job,
    stored: &StoredJob,
) -> Result<()> {
    let (mut stop, gone) = (Stop::default(), || Error::new(SqlState::ADMIN_SHUTDOWN, "its node or client has gone"));
    match &stored.work {
        _ if stored.needs_client => Err(gone()),
        Work::Backup(work @ BackupWork { every: Some(every), .. }) => {
            let endless = Box::pin(async { Ok(back_up_for_ever(job, work, cluster, *every).await) });
            stop.watch(job, endless).await.map(|never| match never {})
        }
        Work::Backup(work) => {
            let archive = stop.watch(job, Archive::open(&work.store, Access::Write, &job.runtime, None)).await?;
            back_up(job, &archive, work, cluster, &mut stop).await.map(drop)
        }
        Work::Restore(work) => {
            let gateway = gateway.upgrade().ok_or_else(gone)?;
            super::restore::run(&gateway, job, stored, work, &mut stop).await.map(drop)
        }
        Work::Ended(..) | Work::Subscription(_) => Ok(()),
    }
}

async fn back_up_for_ever(
    job: &Job,
    work: &BackupWork,
    cluster: &Weak<dyn ClusterInfo>,
    every: Duration,
) -> Infallible {
    loop {
        match Archive::open(&work.store, Access::Write, &job.runtime, None).await {
            Ok(archive) => {
                return Series::new(job, &archive, work, cluster).continue_every(every).await;
            }
            Err(error) => job.attempted(Some(error)),
        }
        job.runtime.sleep(PAUSE).await;
    }
}

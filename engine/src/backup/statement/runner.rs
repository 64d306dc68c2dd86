//! The job runner of a node: it runs continuous backups, and takes over the jobs of silent nodes.
//!
//! It sleeps until it is notified of a job, and polls the jobs every few seconds while there are any. The silence of an
//! owner only starts a takeover; the epoch in the job's row decides who may commit.

use crate::backup::job::{Job, SILENCE};
use crate::backup::{Access, Archive, Relays, Series, Taken};
use crate::error::{Error, Result, SqlState};
use crate::session::cancel::Stop;
use crate::session::cancel::unless_stopped;
use crate::session::{ClusterInfo, Gateway};
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use quorate_exec::backup::records::{self, BackupWork, NamedStore, Pulse, StoredJob, Work};
use quorate_net::runtime::Instant;
use quorate_planner::parser::maintenance::StoreSpec;
use quorate_txn::Client;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// The pause between two polls of the jobs, and between two attempts at one.
const PAUSE: Duration = Duration::from_secs(2);
/// Attempts at a job that no client waits for, while ranges are unavailable.
const ATTEMPTS: u32 = 30;

/// The part of a gateway that concerns durable jobs.
#[derive(Default)]
pub(crate) struct Jobs {
    /// Notified when there may be a job.
    pub(crate) wake: Notify,
    pub(crate) relays: Relays,
}

impl Stop {
    /// Runs work of a job until it is done, the statement is cancelled, or the job is no longer ours.
    pub(crate) async fn watch<T>(&mut self, job: &Job, work: BoxFuture<'_, Result<T>>) -> Result<T> {
        unless_stopped(&self.cancel, &job.runtime, &mut self.left, std::pin::pin!(job.supervise(work))).await
    }
}

pub(super) fn store_of(job: &StoredJob) -> Option<&NamedStore> {
    match &job.work {
        Work::Backup(work) => Some(&work.store),
        Work::Restore(work) => work.store.as_ref(),
        Work::Ended(..) => None,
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

/// Runs as long as the node. It holds the gateway only during a restore, so that it keeps no node alive.
#[crate::boxed]
pub(crate) async fn run_jobs(gateway: Weak<Gateway>) {
    let Some(strong) = gateway.upgrade() else { return };
    let (jobs, client, cluster) = (strong.jobs.clone(), strong.client.clone(), Arc::downgrade(&strong.cluster));
    drop(strong);
    let runner = Runner { client, gateway, cluster };
    let (mut running, mut owned) = (FuturesUnordered::<BoxFuture<'_, u64>>::new(), BTreeSet::<u64>::new());
    let (mut heard, mut has_jobs) = (Heard::new(), false);
    loop {
        let (runtime, skipped, polls) = (runner.client.router().runtime(), owned.clone(), has_jobs);
        let look = async {
            if polls {
                runtime.timeout(PAUSE, jobs.wake.notified()).await;
            } else {
                jobs.wake.notified().await;
            }
            runner.look(&skipped, &mut heard).await
        };
        let mut look = std::pin::pin!(look);
        let looked = loop {
            tokio::select! {
                biased;
                looked = &mut look => break looked,
                Some(id) = running.next(), if !running.is_empty() => {
                    owned.remove(&id);
                }
            }
        };
        let claimed = match looked {
            Ok(claimed) => claimed,
            Err(error) => {
                tracing::debug!(%error, "the jobs cannot be read now");
                Some(Vec::new())
            }
        };
        has_jobs = claimed.is_some();
        for (job, stored) in claimed.into_iter().flatten() {
            owned.insert(stored.id);
            running.push(runner.run(job, stored));
        }
    }
}

struct Runner {
    client: Client,
    gateway: Weak<Gateway>,
    cluster: Weak<dyn ClusterInfo>,
}

/// For each job, its epoch and heartbeat, and when this node first saw them.
type Heard = BTreeMap<u64, ((u64, u64), Instant)>;

impl Runner {
    /// Claims the jobs that need an owner; `None` if no job is running anywhere.
    async fn look(&self, owned: &BTreeSet<u64>, heard: &mut Heard) -> Result<Option<Vec<(Job, StoredJob)>>> {
        let mut jobs = records::jobs(&self.client).await?;
        jobs.retain(|(job, _)| !matches!(job.work, Work::Ended(..)));
        heard.retain(|id, _| jobs.iter().any(|(job, _)| job.id == *id));
        let mut claimed = Vec::new();
        for (job, pulse) in &jobs {
            if !owned.contains(&job.id) && self.is_due(job, pulse, heard) {
                match Job::claim(&self.client, job).await {
                    Ok(ours) => claimed.extend(ours.map(|ours| (ours, job.clone()))),
                    Err(error) => tracing::debug!(job = job.id, %error, "a job was not taken over"),
                }
            }
        }
        Ok((!jobs.is_empty()).then_some(claimed))
    }

    fn is_due(&self, job: &StoredJob, pulse: &Pulse, heard: &mut Heard) -> bool {
        let router = self.client.router();
        let (now, here, sign) = (router.runtime().now(), router.node().0, (job.epoch, pulse.beat));
        let since = heard.get(&job.id).filter(|(known, _)| *known == sign).map_or(now, |(_, since)| *since);
        heard.insert(job.id, (sign, since));
        let is_orphan = job.node == here && job.incarnation != Some(self.client.incarnation());
        let is_reachable =
            job.needs_client || store_of(job).and_then(|store| store.node).is_none_or(|node| node == here);
        is_reachable && (is_orphan || now.saturating_duration_since(since) >= SILENCE)
    }

    /// Runs a job to its end, and returns its number.
    #[crate::boxed]
    async fn run(&self, job: Job, stored: StoredJob) -> u64 {
        tracing::info!(job = stored.id, statement = stored.statement, "this node goes on with a job");
        let mut attempt = 0;
        let outcome = loop {
            attempt += 1;
            match self.attempt(&job, &stored).await {
                Err(error) if attempt < ATTEMPTS && (error.is_retryable() || error.is_ambiguous()) => {
                    job.attempted(Some(error));
                    job.runtime.sleep(PAUSE).await;
                }
                outcome => break outcome,
            }
        };
        match &outcome {
            Ok(()) => tracing::info!(job = stored.id, "the job has succeeded"),
            Err(error) => tracing::info!(job = stored.id, %error, "the job has ended on this node"),
        }
        job.end(outcome.as_ref().err(), self.gateway.strong_count() == 0).await;
        stored.id
    }

    async fn attempt(&self, job: &Job, stored: &StoredJob) -> Result<()> {
        let (mut stop, gone) =
            (Stop::default(), || Error::new(SqlState::ADMIN_SHUTDOWN, "its node or client has gone"));
        match &stored.work {
            _ if stored.needs_client => Err(gone()),
            Work::Backup(work @ BackupWork { every: Some(every), .. }) => {
                let endless = Box::pin(async { Ok(self.back_up_for_ever(job, work, *every).await) });
                stop.watch(job, endless).await.map(|never| match never {})
            }
            Work::Backup(work) => {
                let archive = stop.watch(job, Archive::open(&work.store, Access::Write, &job.runtime, None)).await?;
                back_up(job, &archive, work, &self.cluster, &mut stop).await.map(drop)
            }
            Work::Restore(work) => {
                let gateway = self.gateway.upgrade().ok_or_else(gone)?;
                super::restore::run(&gateway, job, stored, work, &mut stop).await.map(drop)
            }
            Work::Ended(..) => Ok(()),
        }
    }

    async fn back_up_for_ever(&self, job: &Job, work: &BackupWork, every: Duration) -> Infallible {
        loop {
            match Archive::open(&work.store, Access::Write, &job.runtime, None).await {
                Ok(archive) => {
                    return Series::new(job, &archive, work, &self.cluster).continue_every(every).await;
                }
                Err(error) => job.attempted(Some(error)),
            }
            job.runtime.sleep(PAUSE).await;
        }
    }
}

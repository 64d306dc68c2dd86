//! The job runner of a node: it runs continuous backups and subscriptions, and takes over the jobs of silent nodes.
//!
//! It sleeps until it is notified of a job, and polls the jobs every few seconds while there are any. The silence of an
//! owner only starts a takeover; the epoch in the job's row decides who may commit. A node never takes a job from one of
//! its own sessions: it knows that the session lives, however late the heartbeats are.

use super::{OwnedJob, TAKEOVER_TIMEOUT};
use crate::backup::StoreRelays;
use crate::backup::statement::work::{self, store_of};
use crate::error::Result;
use crate::session::cancel::StopHandle;
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::{ClusterInfo, Gateway};
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use quorate_exec::backup::records::{self, JobHeartbeat, JobState, StoredJob};
use quorate_net::runtime::Instant;
use quorate_pgclient::{SocketDialer, TcpDialer};
use quorate_txn::Client;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// The pause between two polls of the jobs, and between two attempts at one.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Attempts at a job that no client waits for, while ranges are unavailable.
const MAX_ATTEMPTS: u32 = 30;
/// The polls for a job that a statement has announced before its commit.
const MAX_POLLS_FOR_ANNOUNCED_JOB: u32 = 15;

/// The part of a gateway that concerns durable jobs.
#[derive(Default)]
pub(crate) struct JobRunner {
    /// Notified when there may be a job.
    pub(crate) wake: Notify,
    /// Notifies all waiters when statements may have replaced the jobs of subscriptions.
    pub(crate) changed: Notify,
    /// Cloned by each job while it holds the gateway for an unlimited time.
    pub(crate) holders: Arc<()>,
    pub(crate) relays: StoreRelays,
    /// The jobs that this node's sessions have created. Held for one lookup or change.
    attended: Mutex<BTreeMap<u64, Weak<()>>>,
    /// The polls that are left even if no job is found.
    expected: AtomicU32,
    /// The way to the sources of subscriptions, unless it is TCP. Held for a copy.
    dial: Mutex<Option<Arc<dyn SocketDialer>>>,
}

impl JobRunner {
    /// Acts on the news that a statement changes subscriptions.
    pub(crate) fn expect_subscriptions(&self) {
        self.expected.store(MAX_POLLS_FOR_ANNOUNCED_JOB, Ordering::Relaxed);
        self.changed.notify_waiters();
        self.wake.notify_one();
    }

    pub(super) fn note_client_attached(&self, job: &OwnedJob) {
        let mut attended = self.attended.lock();
        attended.retain(|_, presence| presence.strong_count() > 0);
        attended.insert(job.tenure.id, Arc::downgrade(&job.presence));
    }

    fn has_attached_client(&self, id: u64) -> bool {
        self.attended.lock().get(&id).is_some_and(|presence| presence.strong_count() > 0)
    }

    fn expects_announced_job(&self) -> bool {
        // Only the runner counts down.
        self.expected.load(Ordering::Relaxed) > 0 && self.expected.fetch_sub(1, Ordering::Relaxed) > 0
    }

    pub(crate) fn dialer(&self) -> Arc<dyn SocketDialer> {
        self.dial.lock().clone().unwrap_or_else(|| Arc::new(TcpDialer))
    }

    pub(crate) fn set_dialer(&self, dial: Arc<dyn SocketDialer>) {
        *self.dial.lock() = Some(dial);
    }
}

impl StopHandle {
    /// Runs work of a job until it is done, the statement is cancelled, or the job is no longer ours.
    pub(crate) async fn run_until_stopped<T>(&mut self, job: &OwnedJob, work: BoxFuture<'_, Result<T>>) -> Result<T> {
        run_with_cancel_and_timeout(&self.cancel, &job.runtime, &mut self.left, std::pin::pin!(job.supervise(work)))
            .await
    }
}

/// Runs as long as the node. Only its jobs hold the gateway, so that it keeps no node alive.
#[crate::boxed]
pub(crate) async fn run_jobs(gateway: Weak<Gateway>) {
    let Some(strong) = gateway.upgrade() else { return };
    let (jobs, client, cluster) = (strong.jobs.clone(), strong.client.clone(), Arc::downgrade(&strong.cluster));
    drop(strong);
    let runner = JobPollLoop { client, gateway, cluster, jobs: jobs.clone() };
    let (mut running, mut owned) = (FuturesUnordered::<BoxFuture<'_, u64>>::new(), BTreeSet::<u64>::new());
    let (mut heard, mut has_jobs) = (ObservedHeartbeats::new(), false);
    loop {
        let (runtime, skipped, polls) = (runner.client.router().runtime(), owned.clone(), has_jobs);
        let look = async {
            if polls {
                runtime.timeout(POLL_INTERVAL, jobs.wake.notified()).await;
            } else {
                jobs.wake.notified().await;
            }
            runner.claim_due_jobs(&skipped, &mut heard).await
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
        has_jobs = jobs.expects_announced_job() || claimed.is_some();
        for (job, stored) in claimed.into_iter().flatten() {
            owned.insert(stored.id);
            running.push(runner.run(job, stored));
        }
    }
}

struct JobPollLoop {
    client: Client,
    gateway: Weak<Gateway>,
    cluster: Weak<dyn ClusterInfo>,
    jobs: Arc<JobRunner>,
}

/// For each job, its epoch and heartbeat, and when this node first saw them.
type ObservedHeartbeats = BTreeMap<u64, ((u64, u64), Instant)>;

impl JobPollLoop {
    /// Claims the jobs that need an owner; `None` if no job is running anywhere.
    async fn claim_due_jobs(
        &self,
        owned: &BTreeSet<u64>,
        heard: &mut ObservedHeartbeats,
    ) -> Result<Option<Vec<(OwnedJob, StoredJob)>>> {
        let mut jobs = records::jobs(&self.client).await?;
        jobs.retain(|(job, _)| !matches!(job.work, JobState::Ended(..)));
        heard.retain(|id, _| jobs.iter().any(|(job, _)| job.id == *id));
        let mut claimed = Vec::new();
        for (job, heartbeat) in &jobs {
            if !owned.contains(&job.id) && self.needs_new_owner(job, heartbeat, heard) {
                match OwnedJob::claim(&self.client, job).await {
                    Ok(ours) => claimed.extend(ours.map(|ours| (ours, job.clone()))),
                    Err(error) => tracing::debug!(job = job.id, %error, "a job was not taken over"),
                }
            }
        }
        Ok((!jobs.is_empty()).then_some(claimed))
    }

    fn needs_new_owner(&self, job: &StoredJob, heartbeat: &JobHeartbeat, heard: &mut ObservedHeartbeats) -> bool {
        let router = self.client.router();
        let (now, here, sign) = (router.runtime().now(), router.node().0, (job.epoch, heartbeat.beat));
        let since = heard.get(&job.id).filter(|(known, _)| *known == sign).map_or(now, |(_, since)| *since);
        heard.insert(job.id, (sign, since));
        let is_orphan = job.node == here && job.incarnation != Some(self.client.incarnation());
        let is_reachable =
            job.needs_client || store_of(job).and_then(|store| store.node).is_none_or(|node| node == here);
        let is_abandoned =
            now.saturating_duration_since(since) >= TAKEOVER_TIMEOUT && !self.jobs.has_attached_client(job.id);
        is_reachable && (is_orphan || is_abandoned)
    }

    /// Runs a job to its end, and returns its number.
    #[crate::boxed]
    async fn run(&self, job: OwnedJob, stored: StoredJob) -> u64 {
        tracing::info!(job = stored.id, statement = stored.statement, "this node goes on with a job");
        if let JobState::Subscription(work) = &stored.work {
            crate::subscription::run(&self.gateway, &self.jobs, &job, work).await;
            return stored.id;
        }
        let mut attempt = 0;
        let outcome = loop {
            attempt += 1;
            match work::run_background_attempt(&self.gateway, &self.cluster, &job, &stored).await {
                Err(error) if attempt < MAX_ATTEMPTS && (error.is_retryable() || error.is_ambiguous()) => {
                    job.report_attempt(Some(error));
                    job.runtime.sleep(POLL_INTERVAL).await;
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
}

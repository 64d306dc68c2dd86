//! Durable jobs: a row with an owner and an epoch, and a heartbeat beside it.
//!
//! ```text
//!    create ─► the statement's session owns it ─┬─► end: the row is deleted, since the client has the answer
//!                                              ├─► hand over: a continuous backup waits for a node's runner
//!                                              └─► the node is silent: another one claims it under a new epoch
//!    enqueue ─► a subscription waits for a node's runner from the start
//! ```
//! `runner.rs` is each node's runner of the jobs that have no client.
//!
//! Invariant: every commit that decides something for a job reads its row, so a cancelled job or a former owner decides nothing.

mod runner;

pub(crate) use runner::{JobRunner, run_jobs};

use crate::error::{Error, Result, SqlState};
use crate::session::Gateway;
use parking_lot::Mutex;
use quorate_exec::backup::records::{self, JobHeartbeat, JobState, LastJobId, StoredJob, StoredRecord};
use quorate_exec::subscription::SubscriptionActivity;
use quorate_exec::{Broadcast, Notice, run_txn_with_retries};
use quorate_net::Runtime;
use quorate_txn::history::holds;
use quorate_txn::{Client, Transaction};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The silence after which another node takes a job over.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two heartbeats while the progress changes, and the number of such pauses if it does not.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
const IDLE_HEARTBEAT_PERIODS: u32 = 5;
/// The number of pauses after which all nodes are reminded that there are jobs.
const JOB_REMINDER_PERIODS: u32 = 40;
/// Maximum number of jobs that ended without a client and are still shown.
const MAX_FINISHED_JOBS_SHOWN: usize = 20;

/// A store's error while a request waits to be retried. The lock is held for one access.
pub(crate) type TransientError = Arc<Mutex<Option<String>>>;

/// One node's ownership of a job.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JobOwnership {
    pub id: u64,
    epoch: u64,
}

impl JobOwnership {
    /// The name of the job's hold on history.
    pub(crate) fn history_hold_name(self) -> String {
        job_hold_name(self.id)
    }

    /// Reads the job's row, and fails unless it is still ours.
    pub(crate) async fn check_still_owned(self, txn: &mut Transaction) -> Result<StoredJob> {
        match records::get::<StoredJob>(txn, &self.id.to_be_bytes()).await? {
            Some(job) if job.epoch == self.epoch => Ok(job),
            Some(job) => {
                let message = format!("job {} was taken over by node {}", self.id, job.node);
                Err(Error::new(SqlState::OBJECT_IN_USE, message).with_hint("SHOW JOBS tells how it goes on."))
            }
            None => Err(Error::new(SqlState::QUERY_CANCELED, format!("job {} was cancelled", self.id))),
        }
    }

    /// Whether an error of [`JobOwnership::check_still_owned`] says that the job is no longer ours.
    pub(crate) fn is_ownership_lost(error: &Error) -> bool {
        error.is(SqlState::QUERY_CANCELED) || error.is(SqlState::OBJECT_IN_USE)
    }

    /// Ends the job with the commit of `txn`. `outcome` is kept for SHOW JOBS.
    pub(crate) async fn end(self, txn: &mut Transaction, outcome: Option<JobState>) -> Result<()> {
        let job = self.check_still_owned(txn).await?;
        let Some(work) = outcome else {
            remove(txn, self.id);
            return Ok(());
        };
        holds::release(txn, &self.history_hold_name());
        put_job(txn, &StoredJob { work, epoch: job.epoch + 1, ..job });
        Ok(())
    }
}

/// A job that this node owns.
pub(crate) struct OwnedJob {
    pub client: Client,
    pub runtime: Runtime,
    pub tenure: JobOwnership,
    /// Whether a client waits for the job. If its statement is dropped, the job is cancelled.
    is_attended: AtomicBool,
    /// Shows the node's runner that a session still has the job.
    presence: Arc<()>,
    /// The locks are held for one change.
    heartbeat: Mutex<JobHeartbeat>,
    /// The report of a subscription, which is written with each heartbeat.
    activity: Mutex<Option<SubscriptionActivity>>,
    notices: Mutex<Vec<Notice>>,
    trouble: Mutex<Option<TransientError>>,
}

impl OwnedJob {
    /// Stores a new job, which the statement of `session` runs.
    pub(crate) async fn create(gateway: &Gateway, job: StoredJob, session: i32) -> Result<OwnedJob> {
        let client = &gateway.client;
        let created = run_txn_with_retries(client, |txn| Box::pin(insert(txn, job.clone(), Some(session)))).await;
        let job = created.map(|created| OwnedJob::new(client, &created, Some(session)));
        if let Ok(job) = &job {
            gateway.jobs.note_client_attached(job);
        }
        Broadcast::Jobs.send_to_all_nodes(client).await;
        job
    }

    /// Takes a job over, unless its row has changed since it was `seen`.
    pub(crate) async fn claim(client: &Client, seen: &StoredJob) -> Result<Option<OwnedJob>> {
        let (node, incarnation) = (client.router().node().0, Some(client.incarnation()));
        let claimed = StoredJob { epoch: seen.epoch + 1, node, incarnation, ..seen.clone() };
        let is_ours = run_txn_with_retries(client, |txn| {
            let (seen, claimed) = (seen.clone(), claimed.clone());
            Box::pin(async move {
                let is_unchanged = records::get::<StoredJob>(txn, &seen.id.to_be_bytes()).await? == Some(seen);
                if is_unchanged {
                    put_job(txn, &claimed);
                }
                Ok(is_unchanged)
            })
        });
        Ok(is_ours.await?.then(|| OwnedJob::new(client, &claimed, None)))
    }

    fn new(client: &Client, job: &StoredJob, session: Option<i32>) -> OwnedJob {
        OwnedJob {
            client: client.clone(),
            runtime: client.router().runtime().clone(),
            tenure: JobOwnership { id: job.id, epoch: job.epoch },
            is_attended: AtomicBool::new(session.is_some()),
            presence: Arc::default(),
            heartbeat: Mutex::new(JobHeartbeat { job: job.id, session, ..JobHeartbeat::default() }),
            activity: Mutex::default(),
            notices: Mutex::default(),
            trouble: Mutex::default(),
        }
    }

    /// Changes the progress that SHOW JOBS shows.
    pub(crate) fn update_progress(&self, change: impl FnOnce(&mut JobHeartbeat)) {
        change(&mut self.heartbeat.lock());
    }

    /// Changes the report that the views on subscriptions show.
    pub(crate) fn update_subscription_activity(&self, change: impl FnOnce(&mut SubscriptionActivity)) {
        change(self.activity.lock().get_or_insert_default());
    }

    /// Shows the job as retrying whenever a request to its store waits for a retry.
    pub(crate) fn track_transient_error(&self, trouble: Option<TransientError>) {
        *self.trouble.lock() = trouble;
    }

    pub(crate) fn set_stage(&self, done: usize, total: usize, unit: &str) {
        self.update_progress(|heartbeat| heartbeat.stage = Some((done as u64, total as u64, unit.to_owned())));
    }

    /// Keeps a notice for the client, or for [`OwnedJob::report_attempt`].
    pub(crate) fn push_notice(&self, notice: Notice) {
        self.notices.lock().push(notice);
    }

    pub(crate) fn warn(&self, message: String) {
        self.push_notice(Notice::warning(SqlState::WARNING, message));
    }

    pub(crate) fn take_notices(&self) -> Vec<Notice> {
        std::mem::take(&mut self.notices.lock())
    }

    /// Shows and logs the problems of an attempt that no client waits for, each only once while it lasts.
    pub(crate) fn report_attempt(&self, error: Option<Error>) {
        let warning = self.take_notices().pop().map(|notice| notice.message);
        let trouble = error.map(|error| error.message().to_owned()).or(warning);
        let before = std::mem::replace(&mut self.heartbeat.lock().error, trouble.clone());
        if let Some(trouble) = trouble.filter(|trouble| before.as_ref() != Some(trouble)) {
            tracing::warn!(job = self.tenure.id, "{trouble}");
        }
    }

    /// Runs `work` and the heartbeat, until the work is done or the job is no longer ours.
    pub(crate) async fn supervise<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        tokio::select! {
            biased;
            lost = self.heartbeat_loop() => Err(lost),
            result = work => result,
        }
    }

    #[crate::boxed]
    async fn heartbeat_loop(&self) -> Error {
        let (tenure, mut written, mut pauses) = (self.tenure, JobHeartbeat::default(), 0u32);
        loop {
            self.runtime.sleep(HEARTBEAT_INTERVAL).await;
            pauses = pauses.wrapping_add(1);
            let mut heartbeat = self.heartbeat.lock().clone();
            heartbeat.error =
                self.trouble.lock().as_ref().and_then(|trouble| trouble.lock().clone()).or(heartbeat.error);
            if heartbeat == written && pauses % IDLE_HEARTBEAT_PERIODS != 0 {
                continue;
            }
            let bytes = JobHeartbeat { beat: self.runtime.wall_clock_micros(), ..heartbeat.clone() }.to_bytes();
            let activity = self
                .activity
                .lock()
                .clone()
                .map(|it| SubscriptionActivity { time: self.runtime.wall_clock_micros(), ..it });
            let beaten = run_txn_with_retries(&self.client, |txn| {
                let (bytes, activity) = (bytes.clone(), activity.clone());
                Box::pin(async move {
                    tenure.check_still_owned(txn).await?;
                    txn.put(JobHeartbeat::key(&tenure.id.to_be_bytes()), bytes);
                    activity.iter().for_each(|activity| activity.put(txn));
                    Ok(())
                })
            });
            match beaten.await {
                Ok(()) => written = heartbeat,
                Err(error) if JobOwnership::is_ownership_lost(&error) => return error,
                Err(error) => tracing::debug!(job = tenure.id, %error, "a heartbeat was not written"),
            }
            if pauses % JOB_REMINDER_PERIODS == 0 {
                Broadcast::Jobs.send_to_all_nodes(&self.client).await;
            }
        }
    }

    fn outcome(&self, error: Option<&Error>) -> Option<JobState> {
        let ended = || JobState::Ended(self.runtime.wall_clock_micros(), error.map(|error| error.message().to_owned()));
        self.heartbeat.lock().session.is_none().then(ended)
    }

    /// Ends the job with the commit of `txn`, as a success.
    pub(crate) async fn finish_with_commit(&self, txn: &mut Transaction) -> Result<()> {
        self.tenure.end(txn, self.outcome(None)).await
    }

    /// Ends the job, if it is still ours. If this node is stopping, the job is left for the other nodes.
    pub(crate) async fn end(&self, error: Option<&Error>, is_stopping: bool) {
        self.is_attended.store(false, Ordering::Relaxed);
        if !is_stopping {
            end_job(self.client.clone(), self.tenure, self.outcome(error)).await;
        }
    }

    /// Hands a continuous backup over to the runners, replacing the jobs that `replaces` selects.
    pub(crate) async fn hand_over(&self, replaces: fn(&StoredJob, &StoredJob) -> bool) -> Result<()> {
        let tenure = self.tenure;
        run_txn_with_retries(&self.client, |txn| {
            Box::pin(async move {
                let job = tenure.check_still_owned(txn).await?;
                let others = records::read_all_records::<StoredJob>(txn).await?;
                others.iter().filter(|it| it.id != job.id && replaces(&job, it)).for_each(|it| remove(txn, it.id));
                put_job(txn, &StoredJob { epoch: job.epoch + 1, incarnation: None, needs_client: false, ..job });
                Ok(())
            })
        })
        .await?;
        self.is_attended.store(false, Ordering::Relaxed);
        Broadcast::Jobs.send_to_all_nodes(&self.client).await;
        Ok(())
    }
}

impl Drop for OwnedJob {
    fn drop(&mut self) {
        if *self.is_attended.get_mut() {
            self.runtime.try_spawn(end_job(self.client.clone(), self.tenure, None));
        }
    }
}

async fn end_job(client: Client, tenure: JobOwnership, outcome: Option<JobState>) {
    if let Err(error) = run_txn_with_retries(&client, |txn| Box::pin(tenure.end(txn, outcome.clone()))).await {
        tracing::debug!(job = tenure.id, %error, "the job has ended already, or is left to another node");
    }
}

/// Stores a job that no client waits for, and returns its number. The runners must be told after the commit.
pub(crate) async fn enqueue(txn: &mut Transaction, job: StoredJob) -> Result<u64> {
    insert(txn, job, None).await.map(|job| job.id)
}

async fn insert(txn: &mut Transaction, job: StoredJob, session: Option<i32>) -> Result<StoredJob> {
    let id = records::get::<LastJobId>(txn, &[]).await?.unwrap_or_default().0 + 1;
    txn.put(LastJobId::key(&[]), LastJobId(id).to_bytes());
    let known = records::read_all_records::<StoredJob>(txn).await?;
    let ended = known.iter().rev().filter(|known| matches!(known.work, JobState::Ended(..)));
    ended.skip(MAX_FINISHED_JOBS_SHOWN).for_each(|old| remove(txn, old.id));
    let job = StoredJob { id, ..job };
    put_job(txn, &job);
    txn.put(
        JobHeartbeat::key(&id.to_be_bytes()),
        JobHeartbeat { job: id, session, ..JobHeartbeat::default() }.to_bytes(),
    );
    Ok(job)
}

fn job_hold_name(job: u64) -> String {
    format!("job:{job}")
}

fn put_job(txn: &mut Transaction, job: &StoredJob) {
    txn.put(StoredJob::key(&job.id.to_be_bytes()), job.to_bytes());
}

/// Removes a job with its hold. Its owner notices at the next heartbeat.
pub(crate) fn remove(txn: &mut Transaction, id: u64) {
    txn.delete(StoredJob::key(&id.to_be_bytes()));
    txn.delete_blind(JobHeartbeat::key(&id.to_be_bytes()));
    holds::release(txn, &job_hold_name(id));
}

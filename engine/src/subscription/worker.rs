//! The job of a subscription.
//!
//! ```text
//!   attempt: read the stored state ─► connect, check the source ─► copy ─► stream ─► error
//!      ▲                                                                              │ it may pass by itself
//!      └────────────────────────────── pause ◄────────────────────────────────────────┤
//!                                      stop: store the error, end the job ◄───────────┘ it needs an operator
//! ```
//! An attempt keeps nothing of the one before, so a commit with an unknown outcome needs no further care.

use super::replay::{AppliedPrefix, is_divergence};
use super::source::{
    RECREATE_SUBSCRIPTION_HINT, REPLICATION_SESSION_SETTINGS, SourceConnection, unusable_source_error,
};
use crate::error::{Error, Result, SqlState};
use crate::job::{JobOwnership, JobRunner, OwnedJob};
use crate::session::{Gateway, Session, StartupParams};
use quorate_exec::backup::records::{JobState, SubscriptionJobParams};
use quorate_exec::records::begin_read_only;
use quorate_exec::run_txn_with_retries;
use quorate_exec::subscription::{
    SubscribedTable, Subscription, SubscriptionActivity, SubscriptionFailure, SubscriptionPosition,
};
use quorate_net::Backoff;
use quorate_net::runtime::Instant;
use quorate_pgclient::replication::Lsn;
use quorate_planner::catalog::{CatalogView, DatabaseId, Role};
use quorate_storage::mutation::planted;
use quorate_txn::Transaction;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The pauses between attempts that make no progress.
const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
/// How long the source may be silent. A snapshot or a filtered copy may need longer, so for those the time is doubled after
/// each attempt that it has ended, this often.
pub(super) const SOURCE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_TIMEOUT_DOUBLINGS: u32 = 8;
/// The pause between two looks at whether the node is still in use.
const NODE_IN_USE_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A lack of memory or disk may be caused by other work. It stops the subscription once it has ended this many attempts
/// without progress, over at least this time: for a first copy, and for the stream.
const MAX_RESOURCE_FAILURES: u32 = 3;
const COPY_SHORTAGE_TIMEOUT: Duration = Duration::from_secs(30);
const STREAM_SHORTAGE_TIMEOUT: Duration = Duration::from_mins(15);

/// The attempts since the last progress that have lacked memory or disk.
#[derive(Default)]
struct ResourceFailureTracker {
    count: u32,
    first: Option<Instant>,
}

impl ResourceFailureTracker {
    /// Notes the error of an attempt. Returns whether its work should be taken as too large for the node.
    fn record_failure(&mut self, error: &Error, now: Instant, is_copying: bool) -> bool {
        if !error.is(SqlState::OUT_OF_MEMORY) && !error.is(SqlState::DISK_FULL) {
            return false;
        }
        self.count += 1;
        let timeout = if is_copying { COPY_SHORTAGE_TIMEOUT } else { STREAM_SHORTAGE_TIMEOUT };
        now - *self.first.get_or_insert(now) >= timeout && self.count >= MAX_RESOURCE_FAILURES
    }
}

/// Runs the job until the subscription stops, the job is no longer ours, or the node has gone.
#[crate::boxed]
pub(crate) async fn run(gateway: &Weak<Gateway>, jobs: &JobRunner, job: &OwnedJob, work: &SubscriptionJobParams) {
    let (subscription, node) = (work.id, job.client.router().node().0);
    job.update_subscription_activity(|activity| {
        *activity = SubscriptionActivity { subscription, job: job.tenure.id, node, ..SubscriptionActivity::default() }
    });
    let attempts = async {
        tokio::select! {
            biased;
            lost = wait_for_job_removal(jobs, job) => Err(lost),
            () = run_with_retries(gateway, jobs, job, work) => Ok(()),
        }
    };
    if let Err(error) = job.supervise(attempts).await {
        tracing::info!(subscription = work.name, reason = error.message(), "the job has ended on this node");
    }
}

/// Waits until a statement has removed the job, which the heartbeat would notice only seconds later.
async fn wait_for_job_removal(jobs: &JobRunner, job: &OwnedJob) -> Error {
    let mut changed = Box::pin(jobs.changed.notified());
    loop {
        changed.await;
        changed = Box::pin(jobs.changed.notified());
        if let Some(lost) = lost_ownership_error(job).await {
            return lost;
        }
    }
}

/// The reason why the job is no longer ours, if that can be seen now.
async fn lost_ownership_error(job: &OwnedJob) -> Option<Error> {
    job.tenure
        .check_still_owned(&mut begin_read_only(&job.client).await.ok()?)
        .await
        .err()
        .filter(JobOwnership::is_ownership_lost)
}

async fn run_with_retries(gateway: &Weak<Gateway>, jobs: &JobRunner, job: &OwnedJob, work: &SubscriptionJobParams) {
    let (mut pauses, mut silences, mut since, progressed) = (RETRY_BACKOFF, 0, 0, AtomicBool::new(true));
    let mut shortages = ResourceFailureTracker::default();
    while let Some(gateway) = gateway.upgrade() {
        let (holder, timeout) = (jobs.holders.clone(), SOURCE_TIMEOUT * 2u32.pow(silences));
        let weak = Arc::downgrade(&gateway);
        let found_disk_full = job.client.has_full_disk();
        let outcome = tokio::select! {
            biased;
            () = wait_until_node_unused(&weak, &holder, job) => None,
            Err(error) = run_attempt(gateway, job, work, timeout, &progressed) => Some(error),
        };
        drop(holder);
        let mut was_copying = false;
        job.update_subscription_activity(|activity| {
            was_copying = activity.copying.take().is_some();
            (activity.session, activity.lag) = (None, None);
        });
        let Some(error) = outcome else {
            job.runtime.sleep(2 * NODE_IN_USE_POLL_INTERVAL).await;
            continue;
        };
        if progressed.swap(false, Ordering::Relaxed) {
            (pauses, silences, since) = (RETRY_BACKOFF, 0, job.runtime.wall_clock_micros());
            shortages = ResourceFailureTracker::default();
        }
        // Disks that were full beforehand say nothing about the size of this work, which goes on once they have room.
        let waits_for_room = found_disk_full && error.is(SqlState::DISK_FULL);
        let needs_repair = !is_transient(&error)
            || !waits_for_room && shortages.record_failure(&error, job.runtime.now(), was_copying);
        if JobOwnership::is_ownership_lost(&error) && lost_ownership_error(job).await.is_some()
            || needs_repair && stop(job, work, &error).await
        {
            return;
        }
        let is_silent = error.is(SqlState::SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION);
        let trouble = SubscriptionFailure::new(&error, since);
        job.report_attempt(Some(Error::new(SqlState::WARNING, trouble.redacted_summary())));
        job.update_subscription_activity(|activity| activity.trouble = Some(trouble));
        silences = MAX_TIMEOUT_DOUBLINGS.min(silences + u32::from(is_silent));
        pauses.wait(&job.runtime).await;
    }
}

/// Waits until only the sessions of jobs hold the gateway. They then let go of it, since a node ends with its last handle.
/// A wrong guess costs one attempt.
async fn wait_until_node_unused(gateway: &Weak<Gateway>, holder: &Arc<()>, job: &OwnedJob) {
    loop {
        job.runtime.sleep(NODE_IN_USE_POLL_INTERVAL).await;
        if gateway.strong_count() < Arc::strong_count(holder) {
            return;
        }
    }
}

/// Whether a later attempt may succeed without a repair: connections, conflicts, resources, and the work of operators.
pub(super) fn is_transient(error: &Error) -> bool {
    const TRANSIENT_SQLSTATE_CLASSES: [&str; 5] = ["08", "40", "53", "57", "58"];
    const OTHER_TRANSIENT_SQLSTATES: [SqlState; 3] =
        [SqlState::OBJECT_IN_USE, SqlState::LOCK_NOT_AVAILABLE, SqlState::SNAPSHOT_TOO_OLD];
    let passes = |state: SqlState| {
        OTHER_TRANSIENT_SQLSTATES.contains(&state)
            || TRANSIENT_SQLSTATE_CLASSES.iter().any(|class| state.as_str().starts_with(class))
    };
    error.is_retryable() || error.is_ambiguous() || error.sqlstate().is_some_and(passes)
}

/// Disables the subscription with its error, unless it is set to retry. Returns whether the job has ended.
async fn stop(job: &OwnedJob, work: &SubscriptionJobParams, error: &Error) -> bool {
    let (tenure, failure) = (job.tenure, SubscriptionFailure::new(error, job.runtime.wall_clock_micros()));
    let stopped = run_txn_with_retries(&job.client, |txn| {
        let (work, failure) = (work.clone(), failure.clone());
        Box::pin(async move {
            let found = Subscription::lock(txn, DatabaseId(work.database), &work.name).await?;
            let Some(found) = found.filter(|found| found.disable_on_error) else { return Ok(false) };
            tenure.end(txn, Some(JobState::Ended(failure.since, Some(failure.redacted_summary())))).await?;
            Subscription { job: None, failure: Some(failure), ..found }.put(txn);
            Ok(true)
        })
    });
    let has_stopped = stopped.await.unwrap_or(false);
    if has_stopped {
        let error = failure.text.replace('\n', " ");
        tracing::warn!(
            subscription = work.name,
            error,
            "the subscription has stopped, and the source keeps its changes"
        );
    }
    has_stopped
}

#[crate::boxed]
async fn run_attempt(
    gateway: Arc<Gateway>,
    job: &OwnedJob,
    work: &SubscriptionJobParams,
    timeout: Duration,
    progressed: &AtomicBool,
) -> Result<Infallible> {
    let mut worker = SubscriptionWorker::start(gateway, job, work, progressed).await?;
    if worker.members.values().any(|member| member.copied_at.is_none()) {
        let (source, _) = worker.connect(timeout).await?;
        worker.copy_tables(source).await?;
    }
    let (mut source, slot) = worker.connect(SOURCE_TIMEOUT).await?;
    let keys = source.partial_replica_identities(worker.members.keys().copied()).await?;
    let confirmed = worker.confirmed;
    let replay = AppliedPrefix::of(&worker.position, &worker.subscription, confirmed);
    let from = replay.as_ref().map_or(Lsn(worker.position.applied), |replay| replay.from);
    let client = source.start(&worker.subscription, &slot, from).await?;
    let Err(error) = worker.apply_stream(client, replay, keys).await;
    // A commit is also left out if the last report of an earlier connection has moved the slot since it was read.
    if is_divergence(&error) {
        worker.connect(SOURCE_TIMEOUT).await?;
        if worker.confirmed != confirmed {
            return Err(Error::new(
                SqlState::OBJECT_IN_USE,
                format!("replication slot \"{slot}\" has moved meanwhile"),
            ));
        }
    }
    Err(error)
}

/// The state of one attempt.
pub(super) struct SubscriptionWorker<'j> {
    pub job: &'j OwnedJob,
    /// A session of the owner, in the replica role.
    pub session: Session,
    pub subscription: Subscription,
    /// The position as it is stored.
    pub position: SubscriptionPosition,
    /// The positions of the source and of its slot when it was last connected to.
    pub newest: Lsn,
    confirmed: Lsn,
    /// The tables, by their OIDs at the source.
    pub members: BTreeMap<u32, SubscribedTable>,
    /// Whether something has lasted since the last error.
    progressed: &'j AtomicBool,
}

impl<'j> SubscriptionWorker<'j> {
    async fn start(
        gateway: Arc<Gateway>,
        job: &'j OwnedJob,
        work: &SubscriptionJobParams,
        progressed: &'j AtomicBool,
    ) -> Result<SubscriptionWorker<'j>> {
        let mut txn = begin_read_only(&gateway.client).await?;
        job.tenure.check_still_owned(&mut txn).await?;
        let found = Subscription::get(&mut txn, DatabaseId(work.database), &work.name).await?;
        let subscription = found.ok_or_else(|| Error::internal("the subscription of a job is missing"))?;
        let (position, mut members) =
            (subscription.position(&mut txn).await?, subscription.read_tables(&mut txn).await?);
        let view = gateway.catalog.catalog_for(&txn).await?;
        txn.rollback().await;
        // A table that was dropped before its copy needs none. Its next change stops the subscription.
        members.retain(|member| member.copied_at.is_some() || view.table(member.table).is_some());
        let (user, database) = (&owner_of(&subscription, &view)?.name, view.database(subscription.database));
        let session = session_for(gateway, user, database.map_or("", |it| &it.name), &subscription.name).await?;
        job.update_subscription_activity(|activity| activity.session = Some(session.process_id()));
        let members = members.into_iter().map(|member| (member.remote, member)).collect();
        Ok(SubscriptionWorker {
            job,
            session,
            subscription,
            position,
            newest: Lsn(0),
            confirmed: Lsn(0),
            members,
            progressed,
        })
    }

    /// Connects to the source, checks that its slot goes on where the subscription stands, and returns the slot's name too.
    async fn connect(&mut self, timeout: Duration) -> Result<(SourceConnection, String)> {
        let slot =
            self.subscription.slot.clone().ok_or_else(|| Error::internal("an enabled subscription has no slot"))?;
        let mut source = SourceConnection::connect(&self.session.gateway, &self.subscription, Some(timeout)).await?;
        let system = source.identify_system().await?;
        system.check(&self.position)?;
        let (confirmed, applied) = (source.slot_position(&slot, &system).await?, Lsn(self.position.applied));
        (self.newest, self.confirmed) = (system.newest, confirmed);
        self.job.update_subscription_activity(|activity| activity.received = system.newest.0);
        let detail = |theirs: Lsn| format!("It is at {theirs}, and the subscription at {applied}.");
        if applied == Lsn(0) {
            let first = SubscriptionPosition { system: Some(system.id), applied: confirmed.0, ..self.position.clone() };
            self.begin().await?;
            self.commit(first).await?;
        } else if confirmed > applied {
            let message = format!("replication slot \"{slot}\" is ahead of the subscription: changes are missing here");
            return Err(unusable_source_error(message)
                .with_detail(detail(confirmed))
                .with_hint(RECREATE_SUBSCRIPTION_HINT));
        } else if system.newest < applied {
            let message = "the source is behind the subscription: it has lost changes that were applied here";
            return Err(unusable_source_error(message.to_owned())
                .with_detail(detail(system.newest))
                .with_hint(RECREATE_SUBSCRIPTION_HINT));
        }
        Ok((source, slot))
    }

    /// Begins a transaction that commits only while the job is ours and nothing else has moved the subscription.
    pub(super) async fn begin(&mut self) -> Result<Arc<CatalogView>> {
        self.session.begin_serializable().await?;
        let (txn, view) = self.session.open_transaction()?;
        self.job.tenure.check_still_owned(txn).await?;
        let stored = Subscription::get(txn, self.subscription.database, &self.subscription.name).await?;
        let has_moved = self.subscription.position(txn).await? != self.position;
        if stored.as_ref() != Some(&self.subscription) || has_moved && !planted("subscription-retries-unknown") {
            return Err(stale_job_state_error());
        }
        owner_of(&self.subscription, &view)?;
        Ok(view)
    }

    pub(super) fn txn(&mut self) -> Result<&mut Transaction> {
        self.session.open_transaction().map(|(txn, _)| txn)
    }

    /// Commits together with a new position. A request to skip a commit ends once that is passed.
    pub(super) async fn commit(&mut self, position: SubscriptionPosition) -> Result<()> {
        let skip = self.subscription.skip.filter(|skip| *skip >= position.applied);
        let changed = (skip != self.subscription.skip).then(|| Subscription { skip, ..self.subscription.clone() });
        let txn = self.txn()?;
        changed.iter().for_each(|changed| changed.put(txn));
        position.put(txn);
        self.session.commit_serializable().await?;
        (self.position, self.subscription.skip) = (position, skip);
        Ok(())
    }

    /// Notes that the subscription has moved or caught up, so that its next error is a new one.
    pub(super) fn record_progress(&self) {
        self.progressed.store(true, Ordering::Relaxed);
        self.clear_reported_error();
    }

    /// Ends the display of an earlier attempt's error.
    pub(super) fn clear_reported_error(&self) {
        self.job.update_subscription_activity(|activity| activity.trouble = None);
        self.job.report_attempt(None);
    }
}

/// A session in the replica role, which reads values as the source writes them.
pub(super) async fn session_for(gateway: Arc<Gateway>, user: &str, database: &str, name: &str) -> Result<Session> {
    let own = [("session_replication_role", "replica"), ("transaction_timeout", "0"), ("application_name", name)];
    let settings = REPLICATION_SESSION_SETTINGS
        .into_iter()
        .chain(own)
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    let params = StartupParams { user: user.to_owned(), database: database.to_owned(), settings, process_id: 0 };
    let mut session = Session::new(gateway, params);
    session.start().await?;
    Ok(session)
}

/// The error that makes the job read its stored state again.
pub(super) fn stale_job_state_error() -> Error {
    Error::new(SqlState::OBJECT_IN_USE, "the stored state of the subscription has changed")
}

fn owner_of<'v>(subscription: &Subscription, view: &'v CatalogView) -> Result<&'v Arc<Role>> {
    view.role(subscription.owner).filter(|role| role.superuser).ok_or_else(|| {
        let message = format!("the owner of subscription \"{}\" is not a superuser", subscription.name);
        Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
            .with_hint("ALTER SUBSCRIPTION ... OWNER TO names another.")
    })
}

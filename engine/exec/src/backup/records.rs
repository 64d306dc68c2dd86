//! The rows that the cluster keeps about backup stores and durable jobs, and the system tables that show them.
//!
//! ```text
//!   03 'B' 'a' job (8, BE)                      JobHeartbeat: time and progress, apart so that it disturbs no commit of the job
//!   03 'B' 'j' job (8, BE)                      StoredJob
//!   03 'B' 'k'                                  the number of the last job
//!   03 'B' 'n' store (8, BE) database (4, BE)   NewestBackupSeries: the series that this cluster writes there;
//!                                               database 0 is the cluster
//!   03 'B' 's' name                             NamedBackupStore
//! ```
//!
//! Invariant: no system table shows a secret.

use crate::Row;
use crate::clock::wall_to_pg;
use crate::cluster::{ClusterTableColumns, number_value};
use crate::eval::SessionInfo;
pub use crate::records::{StoredRecord, begin_read_only, get, read_all_records};
use bincode::{Decode, Encode};
use quorate_planner::parser::maintenance::{BackupStoreSpec, RestoreSelection};
use quorate_sort::IndirectSort;
use quorate_txn::Client;
use quorate_types::error::Result;
use quorate_types::{Interval, Value};
use std::collections::BTreeMap;
use std::time::Duration;

/// A store as statements and jobs use it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NamedBackupStore {
    /// The store's name, or its URL if no CREATE BACKUP STORE has named it.
    pub name: String,
    pub spec: BackupStoreSpec,
    /// The id in the store's header, by which a node checks that it sees the right store. `None` until the store is
    /// opened.
    pub id: Option<u64>,
    /// The only node that can access the store, if it is local to one.
    pub node: Option<u64>,
}

/// The series of backups that this cluster writes into a store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct NewestBackupSeries {
    pub store_id: u64,
    /// The name or URL of the store.
    pub store: String,
    /// The id and name of the database; `None` for the whole cluster.
    pub database: Option<(u32, String)>,
    /// The name of this cluster in the store.
    pub writer: u64,
    /// The greatest ID that can be restored.
    pub id: u64,
    /// All commits up to this time are in the store, in microseconds since 1970; 0 before the first backup is complete.
    pub time: u64,
    /// The marks of the last manifests that this cluster wrote or began to write. A manifest with another mark comes
    /// from a copy of the cluster.
    pub marks: Vec<u64>,
}

impl NewestBackupSeries {
    /// The suffix of the record's key.
    pub fn suffix(&self) -> Vec<u8> {
        let database = self.database.as_ref().map_or(0, |(id, _)| *id);
        [self.store_id.to_be_bytes().as_slice(), &database.to_be_bytes()].concat()
    }
}

/// A point in the past.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PointInTime {
    Id(u64),
    /// In microseconds since 1970.
    Time(u64),
}

/// The parameters of a BACKUP job.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BackupJobParams {
    pub store: NamedBackupStore,
    pub database: Option<u32>,
    pub full: bool,
    pub as_of: Option<PointInTime>,
    pub every: Option<Duration>,
    pub keep: Option<Duration>,
}

/// The parameters of a RESTORE job.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RestoreJobParams {
    /// `None` for the history of this cluster.
    pub store: Option<NamedBackupStore>,
    pub source: Option<String>,
    pub as_of: Option<PointInTime>,
    pub selection: RestoreSelection,
    /// The search path of the session.
    pub schemas: Vec<String>,
}

/// The subscription that a job runs.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SubscriptionJobParams {
    pub id: u32,
    pub database: u32,
    pub name: String,
}

/// The state of a durable job.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum JobState {
    Backup(BackupJobParams),
    Restore(RestoreJobParams),
    /// It ended at this time, with or without an error, while no client waited for it.
    Ended(u64, Option<String>),
    /// Known since `Feature::Replication`.
    Subscription(SubscriptionJobParams),
}

/// A job that outlives its node.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StoredJob {
    pub id: u64,
    /// Incremented by each new owner, so that the former owner can no longer commit.
    pub epoch: u64,
    pub node: u64,
    /// The process of the owner; `None` while the job waits for one.
    pub incarnation: Option<u64>,
    /// Whether the job is pointless once its client is gone.
    pub needs_client: bool,
    pub user: String,
    pub database: String,
    /// The text of the statement, without secrets.
    pub statement: String,
    /// In microseconds since 1970.
    pub created: u64,
    pub work: JobState,
}

/// The heartbeat of a job's owner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct JobHeartbeat {
    pub job: u64,
    /// The owner's clock, which other nodes only compare with its last value.
    pub beat: u64,
    /// The session that waits for the job.
    pub session: Option<i32>,
    pub rows_read: u64,
    pub rows_written: u64,
    /// Progress: the count done, the total, and the unit.
    pub stage: Option<(u64, u64, String)>,
    /// The error of the last attempt, which will be repeated.
    pub error: Option<String>,
}

/// The number of the last job.
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub struct LastJobId(pub u64);

impl StoredRecord for JobHeartbeat {
    const LETTER: u8 = b'a';
}

impl StoredRecord for StoredJob {
    const LETTER: u8 = b'j';
}

impl StoredRecord for LastJobId {
    const LETTER: u8 = b'k';
}

impl StoredRecord for NewestBackupSeries {
    const LETTER: u8 = b'n';
}

impl StoredRecord for NamedBackupStore {
    const LETTER: u8 = b's';
}

/// The newest complete backup in each store that this cluster writes to.
pub async fn newest_backups(client: &Client) -> Result<Vec<NewestBackupSeries>> {
    let mut series: Vec<NewestBackupSeries> = read_all_records(&mut begin_read_only(client).await?).await?;
    series.retain(|series| series.time > 0);
    series.indirect_sort_by_key(|series| std::cmp::Reverse(series.time));
    Ok(series)
}

/// All durable jobs with their heartbeats.
pub async fn jobs(client: &Client) -> Result<Vec<(StoredJob, JobHeartbeat)>> {
    let mut txn = begin_read_only(client).await?;
    let jobs: Vec<StoredJob> = read_all_records(&mut txn).await?;
    let heartbeats: Vec<JobHeartbeat> = if jobs.is_empty() { Vec::new() } else { read_all_records(&mut txn).await? };
    let mut heartbeats: BTreeMap<u64, JobHeartbeat> =
        heartbeats.into_iter().map(|heartbeat| (heartbeat.job, heartbeat)).collect();
    let heartbeats: Vec<JobHeartbeat> = jobs.iter().map(|job| heartbeats.remove(&job.id).unwrap_or_default()).collect();
    Ok(jobs.into_iter().zip(heartbeats).collect())
}

fn interval_between(from: u64, to: u64) -> Value {
    Interval::new(0, 0, i64::try_from(to.saturating_sub(from) / 1_000 * 1_000).unwrap_or(i64::MAX)).into()
}

fn text(text: Option<String>) -> Value {
    text.map_or(Value::Null, Value::from)
}

/// The row of a durable job in `quorate.jobs`.
pub(crate) fn job_row(layout: &ClusterTableColumns, now: u64, job: StoredJob, heartbeat: JobHeartbeat) -> Row {
    let (state, end, error) = match job.work {
        JobState::Ended(at, None) => ("succeeded", at, None),
        JobState::Ended(at, error) => ("failed", at, error),
        _ if heartbeat.error.is_some() => ("retrying", now, heartbeat.error),
        _ => ("running", now, None),
    };
    layout.row([
        ("node_id", number_value(job.node)),
        ("session", heartbeat.session.map_or(Value::Null, Value::Int4)),
        ("user_name", job.user.into()),
        ("state", Value::text(state)),
        ("elapsed", interval_between(job.created, end)),
        ("rows_read", number_value(heartbeat.rows_read)),
        ("rows_written", number_value(heartbeat.rows_written)),
        ("done", heartbeat.stage.as_ref().map_or(Value::Null, |stage| number_value(stage.0))),
        ("total", heartbeat.stage.as_ref().map_or(Value::Null, |stage| number_value(stage.1))),
        ("unit", text(heartbeat.stage.map(|stage| stage.2))),
        ("statement", job.statement.into()),
        ("job_id", number_value(job.id)),
        ("error", text(error)),
    ])
}

/// The rows of `quorate.backups`, the newest first.
pub(crate) async fn backup_rows(client: &Client, facts: &SessionInfo) -> Result<Vec<Row>> {
    let series = newest_backups(client).await?;
    let (layout, now) = (ClusterTableColumns::of("backups"), facts.runtime.wall_clock_micros());
    let row = |series: NewestBackupSeries| {
        layout.row([
            ("store", series.store.into()),
            ("database_name", text(series.database.map(|(_, name)| name))),
            ("restorable_id", number_value(series.id)),
            ("restorable_time", Value::Timestamptz(wall_to_pg(series.time))),
            ("age", interval_between(series.time, now)),
        ])
    };
    Ok(series.into_iter().map(row).collect())
}

/// The rows of `quorate.backup_stores`.
pub(crate) async fn store_rows(client: &Client) -> Result<Vec<Row>> {
    let stores: Vec<NamedBackupStore> = read_all_records(&mut begin_read_only(client).await?).await?;
    let layout = ClusterTableColumns::of("backup_stores");
    let row = |store: NamedBackupStore| {
        layout.row([
            ("name", store.name.into()),
            ("url", store.spec.url.into()),
            ("endpoint", text(store.spec.endpoint)),
            ("encrypted", Value::Bool(store.spec.key.is_some())),
            ("node_id", store.node.map_or(Value::Null, number_value)),
        ])
    };
    Ok(stores.into_iter().map(row).collect())
}

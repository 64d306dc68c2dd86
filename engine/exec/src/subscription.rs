//! The rows that the cluster keeps about subscriptions.
//!
//! ```text
//!   03 'B' 'u' database (4, BE) name                      Subscription: what its statements have set
//!   03 'B' 'v' subscription (4, BE)                       SubscriptionPosition: written with each commit of changes
//!   03 'B' 'w' subscription (4, BE) source's OID (4, BE)  SubscribedTable: one table
//!   03 'B' 'x' subscription (4, BE)                       SubscriptionActivity: written with the heartbeat of the job
//! ```
//! They are apart so that neither a statement nor a heartbeat conflicts with the stream of commits. They are no descriptors,
//! since a backup or a template would copy those, and the copy would take the original's changes from the slot.
//! Positions are the source's log sequence numbers; times are microseconds since 1970.
//!
//! Invariant: they are only written from `Feature::Replication` on.

use crate::catalog::store::descriptor_key;
use crate::records::{self, StoredRecord};
use bincode::{Decode, Encode};
use quorate_planner::catalog::{DatabaseId, Role, RoleId, TableId};
use quorate_planner::parser::maintenance::Secret;
use quorate_storage::Span;
use quorate_txn::{LockMode, LockWait, Transaction};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;

/// Maximum bytes that are kept of an error.
const MAX_ERROR_TEXT_BYTES: usize = 4 << 10;
/// How long a job must have failed before that is an alert, in microseconds.
const ALERT_AFTER_MICROS: u64 = 60_000_000;
/// The age from which a report is taken for that of a job that does not run. It is the time after which jobs are taken over.
const STALE_AFTER_MICROS: u64 = 10_000_000;

/// A subscription.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Subscription {
    pub id: u32,
    pub database: DatabaseId,
    pub name: String,
    pub owner: RoleId,
    pub connection: Secret,
    /// The connection string without its passwords.
    pub shown_connection: String,
    pub slot: Option<String>,
    pub publications: Vec<String>,
    /// As it was given. Every commit is durable, which is the most that any value asks for.
    pub synchronous_commit: String,
    pub disable_on_error: bool,
    /// The job that runs it; `None` while it is not enabled.
    pub job: Option<u64>,
    /// The error that has disabled it.
    pub failure: Option<SubscriptionFailure>,
    /// The position of a commit that is to be left out.
    pub skip: Option<u64>,
    /// The source's position when its tables were last listed. Earlier changes of other tables are not wanted.
    pub refreshed: u64,
}

/// An error of a subscription's job.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SubscriptionFailure {
    /// The time of the first error since the job last made progress.
    pub since: u64,
    pub sqlstate: String,
    /// Message, detail, context and hint, each on a line.
    pub text: String,
}

/// How far a subscription has come.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SubscriptionPosition {
    pub subscription: u32,
    /// The source's system identifier, from the first contact on.
    pub system: Option<String>,
    /// All commits that end at or below it are applied; 0 until the slot has been seen.
    pub applied: u64,
    /// `None` until the stream has moved it.
    pub trail: Option<AppliedStreamTail>,
}

/// The end of the stream that was applied, by which a source with another history is recognized.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AppliedStreamTail {
    /// A digest of the names of the stream's publications.
    pub publications: u64,
    /// Between here and [`SubscriptionPosition::applied`], the stream had no commit except `commit`.
    pub from: u64,
    /// The commit at `from`, if there was one.
    pub commit: Option<CommitFingerprint>,
}

/// The marks that tell a commit from another one at the same position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CommitFingerprint {
    /// The time of the commit, as the source has sent it.
    pub time: i64,
    /// A digest of its changes.
    pub changes: u64,
}

impl CommitFingerprint {
    /// Either mark suffices: Quorate only estimates the time, and the text of values follows the source's time zone.
    pub fn matches(self, other: CommitFingerprint) -> bool {
        self.time == other.time || self.changes == other.changes
    }
}

/// A table of a subscription.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SubscribedTable {
    pub subscription: u32,
    /// The table's OID at the source.
    pub remote: u32,
    pub table: TableId,
    /// The position of the first copy, which holds all commits below it. `None` until that is committed; 0 without a copy.
    pub copied_at: Option<u64>,
    /// The rows of the first copy.
    pub rows: u64,
}

/// The report of a subscription's job. Nothing is decided by it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SubscriptionActivity {
    pub subscription: u32,
    pub job: u64,
    pub node: u64,
    /// When it was written.
    pub time: u64,
    /// The process id of its session.
    pub session: Option<i32>,
    /// The table that is being copied, and its rows so far.
    pub copying: Option<(TableId, u64)>,
    /// The newest position that the source has named.
    pub received: u64,
    /// When the last message was sent, by the source's clock, and when it arrived.
    pub last_message: Option<(u64, u64)>,
    /// The age in microseconds of the oldest commit that has arrived and is not applied; 0 if there is none.
    pub lag: Option<u64>,
    /// The error of the last attempt, which will be repeated.
    pub trouble: Option<SubscriptionFailure>,
}

impl StoredRecord for Subscription {
    const LETTER: u8 = b'u';
}

impl StoredRecord for SubscriptionPosition {
    const LETTER: u8 = b'v';
}

impl StoredRecord for SubscribedTable {
    const LETTER: u8 = b'w';
}

impl StoredRecord for SubscriptionActivity {
    const LETTER: u8 = b'x';
}

impl Subscription {
    fn key_suffix(database: DatabaseId, name: &str) -> Vec<u8> {
        [database.0.to_be_bytes().as_slice(), name.as_bytes()].concat()
    }

    /// The subscription of this name.
    pub async fn get(txn: &mut Transaction, database: DatabaseId, name: &str) -> Result<Option<Subscription>> {
        records::get(txn, &Subscription::key_suffix(database, name)).await
    }

    /// Like [`Subscription::get`], and locks the name.
    pub async fn lock(txn: &mut Transaction, database: DatabaseId, name: &str) -> Result<Option<Subscription>> {
        let key = Subscription::key(&Subscription::key_suffix(database, name));
        txn.get(&key, Some((LockMode::Update, LockWait::Wait))).await?.map(|bytes| records::decode(&bytes)).transpose()
    }

    /// Stores it. The commit fails if its database or owner is dropped meanwhile.
    pub fn put(&self, txn: &mut Transaction) {
        for id in [self.database.0, self.owner.0] {
            txn.require_valid_at_commit(Span::point(&descriptor_key(id)), &None);
        }
        txn.put(Subscription::key(&Subscription::key_suffix(self.database, &self.name)), self.to_bytes());
    }

    /// Fails unless a role can become its owner.
    pub fn check_eligible_owner(&self, role: &Role) -> Result<()> {
        if role.superuser {
            return Ok(());
        }
        let message = format!("permission denied to change owner of subscription \"{}\"", self.name);
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
            .with_hint("The owner of a subscription must be a superuser."))
    }

    /// Frees its name, and leaves its other rows.
    pub fn remove_name(&self, txn: &mut Transaction) {
        txn.delete(Subscription::key(&Subscription::key_suffix(self.database, &self.name)));
    }

    /// Removes all its rows.
    pub async fn remove(&self, txn: &mut Transaction) -> Result<()> {
        self.read_tables(txn).await?.iter().for_each(|member| member.remove(txn));
        txn.delete_blind(SubscriptionPosition::key(&self.id.to_be_bytes()));
        txn.delete_blind(SubscriptionActivity::key(&self.id.to_be_bytes()));
        self.remove_name(txn);
        Ok(())
    }

    /// Reads the stored position of the subscription.
    pub async fn position(&self, txn: &mut Transaction) -> Result<SubscriptionPosition> {
        let stored = records::get(txn, &self.id.to_be_bytes()).await?;
        Ok(stored.unwrap_or(SubscriptionPosition { subscription: self.id, ..SubscriptionPosition::default() }))
    }

    /// Reads the subscription's tables, including those that have been dropped here.
    pub async fn read_tables(&self, txn: &mut Transaction) -> Result<Vec<SubscribedTable>> {
        records::read_records_with_prefix(txn, &self.id.to_be_bytes()).await
    }
}

impl SubscriptionPosition {
    /// Stores it.
    pub fn put(&self, txn: &mut Transaction) {
        txn.put(SubscriptionPosition::key(&self.subscription.to_be_bytes()), self.to_bytes());
    }
}

impl SubscribedTable {
    /// The suffix of the record's key.
    pub fn suffix(&self) -> Vec<u8> {
        [self.subscription.to_be_bytes(), self.remote.to_be_bytes()].concat()
    }

    /// Stores it.
    pub fn put(&self, txn: &mut Transaction) {
        txn.put(SubscribedTable::key(&self.suffix()), self.to_bytes());
    }

    /// Removes it.
    pub fn remove(&self, txn: &mut Transaction) {
        txn.delete_blind(SubscribedTable::key(&self.suffix()));
    }
}

impl SubscriptionActivity {
    /// Stores it, in a transaction that has made its job or has checked that it owns it.
    pub fn put(&self, txn: &mut Transaction) {
        txn.put_blind(SubscriptionActivity::key(&self.subscription.to_be_bytes()), self.to_bytes());
    }

    /// The report as it is shown at a time: one that is too old says nothing but that.
    fn shown_at(self, now: u64) -> SubscriptionActivity {
        if now.saturating_sub(self.time) < STALE_AFTER_MICROS {
            return self;
        }
        let error = Error::new(SqlState::CONNECTION_FAILURE, format!("node {} has the job, and is silent", self.node));
        let since = self.trouble.as_ref().map_or(self.time, |earlier| earlier.since);
        SubscriptionActivity {
            session: None,
            copying: None,
            lag: None,
            trouble: Some(SubscriptionFailure::new(&error, since)),
            ..self
        }
    }
}

impl SubscriptionFailure {
    /// The record of an error.
    pub fn new(error: &Error, since: u64) -> SubscriptionFailure {
        let parts = [("DETAIL", error.detail()), ("CONTEXT", error.context()), ("HINT", error.hint())];
        let parts = parts.into_iter().filter_map(|(label, part)| Some(format!("\n{label}: {}", part?)));
        let mut text: String = std::iter::once(error.message().to_owned()).chain(parts).collect();
        text.truncate(text.floor_char_boundary(MAX_ERROR_TEXT_BYTES));
        SubscriptionFailure {
            since,
            sqlstate: error.sqlstate().unwrap_or(SqlState::INTERNAL_ERROR).as_str().to_owned(),
            text,
        }
    }

    /// One line without values of rows, for roles that watch the cluster but may not read its tables.
    pub fn redacted_summary(&self) -> String {
        // Messages on invalid data quote them, and those of routines may.
        if ["22", "P0"].iter().any(|class| self.sqlstate.starts_with(class)) {
            return format!("a change cannot be applied (SQLSTATE {})", self.sqlstate);
        }
        self.text.lines().next().unwrap_or_default().to_owned()
    }
}

/// A subscription with the report of its job.
#[derive(Clone, Debug)]
pub struct SubscriptionStatus {
    pub subscription: Subscription,
    /// `None` while it has no job.
    pub activity: Option<SubscriptionActivity>,
}

impl SubscriptionStatus {
    /// All subscriptions of the cluster.
    pub async fn read_all(txn: &mut Transaction, now: u64) -> Result<Vec<SubscriptionStatus>> {
        let subscriptions: Vec<Subscription> = records::read_all_records(txn).await?;
        let reports: Vec<SubscriptionActivity> =
            if subscriptions.is_empty() { Vec::new() } else { records::read_all_records(txn).await? };
        let mut reports: BTreeMap<u64, SubscriptionActivity> =
            reports.into_iter().map(|report| (report.job, report)).collect();
        let status = |subscription: Subscription| SubscriptionStatus {
            activity: subscription.job.and_then(|job| reports.remove(&job)).map(|report| report.shown_at(now)),
            subscription,
        };
        Ok(subscriptions.into_iter().map(status).collect())
    }

    /// The error that has stopped it, or because of which its job tries again.
    pub fn failure(&self) -> Option<&SubscriptionFailure> {
        self.subscription.failure.as_ref().or_else(|| self.activity.as_ref()?.trouble.as_ref())
    }

    /// The failure, if it needs an operator: the subscription has stopped, or has been failing for long.
    pub fn alert(&self, now: u64) -> Option<&SubscriptionFailure> {
        let has_stopped = self.subscription.failure.is_some();
        self.failure().filter(|failure| has_stopped || now.saturating_sub(failure.since) >= ALERT_AFTER_MICROS)
    }
}

/// All subscriptions, for a statement on their databases or owners. Its commit fails if they change meanwhile.
pub(crate) async fn read_all_validated(txn: &mut Transaction) -> Result<Vec<Subscription>> {
    txn.require_valid_at_commit(Span::prefix(&Subscription::key(&[])), &None);
    records::read_all_records(txn).await
}

//! The changes that statements and a recovery make to the stored rows of a subscription.

use super::source::{RECREATE_SUBSCRIPTION_HINT, SourceTable, unusable_source_error};
use crate::error::{Error, Result, SqlState};
use crate::job;
use quorate_exec::backup::records::{JobState, StoredJob, SubscriptionJobParams};
use quorate_exec::records;
use quorate_exec::subscription::{
    SubscribedTable, Subscription, SubscriptionActivity, SubscriptionFailure, SubscriptionPosition,
};
use quorate_planner::catalog::{CatalogView, DatabaseId, Relation, TableId};
use quorate_txn::Transaction;
use quorate_types::identifier::quote_ident;
use std::collections::{BTreeMap, BTreeSet};

/// The tables that a source publishes.
pub(super) struct TableListing {
    /// The source's position before they were listed.
    pub position: u64,
    pub tables: BTreeMap<u32, SourceTable>,
    /// Whether new tables get a first copy.
    pub copy_data: bool,
}

/// The change of one subscription.
pub(super) struct SubscriptionEdit {
    /// The subscription as the statement has found it.
    pub before: Option<Subscription>,
    pub after: Option<Subscription>,
    /// Whether it gets a job.
    pub enabled: bool,
    /// The position of a new subscription.
    pub start: Option<SubscriptionPosition>,
    pub listing: Option<TableListing>,
}

impl SubscriptionEdit {
    /// Makes the change. The new job waits for `node`, which takes it at once. `now` is in microseconds since 1970.
    pub(super) async fn apply(&self, txn: &mut Transaction, view: &CatalogView, node: u64, now: u64) -> Result<()> {
        if let Some(before) = &self.before {
            if Subscription::lock(txn, before.database, &before.name).await?.as_ref() != Some(before) {
                let message = format!("subscription \"{}\" has changed meanwhile", before.name);
                return Err(Error::new(SqlState::SERIALIZATION_FAILURE, message));
            }
            before.job.into_iter().for_each(|id| job::remove(txn, id));
            match self.after {
                Some(_) => before.remove_name(txn),
                None => before.remove(txn).await?,
            }
        }
        let Some(mut after) = self.after.clone() else { return Ok(()) };
        if Subscription::lock(txn, after.database, &after.name).await?.is_some() {
            return Err(duplicate_subscription_error(&after.name));
        }
        self.start.iter().for_each(|start| start.put(txn));
        if let Some(listing) = &self.listing {
            after.refreshed = listing.position;
            refresh_subscribed_tables(txn, view, &after, listing).await?;
        }
        after.job = None;
        if self.enabled {
            let job = job::enqueue(txn, job_of(&after, view, node, now)).await?;
            SubscriptionActivity { subscription: after.id, job, node, time: now, ..SubscriptionActivity::default() }
                .put(txn);
            after.job = Some(job);
        }
        after.put(txn);
        Ok(())
    }
}

fn job_of(subscription: &Subscription, view: &CatalogView, node: u64, now: u64) -> StoredJob {
    let Subscription { id, database, name, owner, .. } = subscription;
    StoredJob {
        id: 0,
        epoch: 1,
        node,
        incarnation: None,
        needs_client: false,
        user: view.role(*owner).map(|role| role.name.clone()).unwrap_or_default(),
        database: view.database(*database).map(|database| database.name.clone()).unwrap_or_default(),
        statement: format!("CREATE SUBSCRIPTION {}", quote_ident(name)),
        created: now,
        work: JobState::Subscription(SubscriptionJobParams { id: *id, database: database.0, name: name.clone() }),
    }
}

/// Makes the members those of the listing. A table stays a member under any name, on either side.
async fn refresh_subscribed_tables(
    txn: &mut Transaction,
    view: &CatalogView,
    of: &Subscription,
    listing: &TableListing,
) -> Result<()> {
    let stays =
        |member: &SubscribedTable| listing.tables.contains_key(&member.remote) && view.table(member.table).is_some();
    let (kept, gone): (Vec<SubscribedTable>, Vec<SubscribedTable>) =
        of.read_tables(txn).await?.into_iter().partition(stays);
    gone.iter().for_each(|member| member.remove(txn));
    let (known, mut used): (BTreeSet<u32>, BTreeSet<TableId>) = kept.iter().map(|it| (it.remote, it.table)).unzip();
    for published in listing.tables.values().filter(|published| !known.contains(&published.id)) {
        let table = local_table_for(view, of.database, published)?;
        if !used.insert(table) {
            let SourceTable { schema, name, .. } = published;
            let message = format!("table \"{schema}.{name}\" already takes the changes of another table");
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message)
                .with_hint("That table was renamed at the source. Rename it here too, and create the new one."));
        }
        let copied_at = (!listing.copy_data).then_some(0);
        SubscribedTable { subscription: of.id, remote: published.id, table, copied_at, rows: 0 }.put(txn);
    }
    Ok(())
}

/// The table that has the name of a published one.
pub(super) fn local_table_for(view: &CatalogView, database: DatabaseId, published: &SourceTable) -> Result<TableId> {
    let SourceTable { schema, name, .. } = published;
    let no_schema = || Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{schema}\" does not exist"));
    match view.relation_in(view.schema_named(database, schema).ok_or_else(no_schema)?, name) {
        Some(Relation::Table(table)) if table.view.is_none() => Ok(table.id),
        Some(other) => {
            let message = format!("cannot use relation \"{schema}.{name}\" as logical replication target");
            let detail = format!("It is of the kind {}, and not a table.", other.kind());
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message).with_detail(detail))
        }
        None => Err(Error::new(SqlState::UNDEFINED_TABLE, format!("relation \"{schema}.{name}\" does not exist"))),
    }
}

/// Disables the subscription of a job that is being cancelled.
pub(crate) async fn disable_job_subscription(txn: &mut Transaction, job: &StoredJob) -> Result<()> {
    if let JobState::Subscription(work) = &job.work
        && let Some(subscription) = Subscription::lock(txn, DatabaseId(work.database), &work.name).await?
    {
        Subscription { job: None, ..subscription }.put(txn);
    }
    Ok(())
}

/// Stops all subscriptions after a recovery that may have lost commits. Their slots need not show it: a position and the
/// rows that were committed with it lie in different ranges, of which either may be the older one.
pub(crate) async fn stop_all_after_data_loss(txn: &mut Transaction, now: u64) -> Result<()> {
    let error =
        unusable_source_error("the cluster was recovered, and may have lost changes that were applied".to_owned());
    let failure = SubscriptionFailure::new(&error.with_hint(RECREATE_SUBSCRIPTION_HINT), now);
    for subscription in records::read_all_records::<Subscription>(txn).await? {
        subscription.job.into_iter().for_each(|id| job::remove(txn, id));
        Subscription { job: None, failure: Some(failure.clone()), ..subscription }.put(txn);
    }
    Ok(())
}

pub(super) fn duplicate_subscription_error(name: &str) -> Error {
    Error::new(SqlState::DUPLICATE_OBJECT, format!("subscription \"{name}\" already exists"))
}

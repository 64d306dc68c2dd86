//! The job of a RESTORE, in a session of its own.
//!
//! ```text
//!   hold ─► read the catalog of that moment ─► plan, load rows ─► a new transaction publishes, and ends the job
//! ```
//! The hold keeps the loaded rows from being freed before a descriptor names them. After a failure they are freed like the rows
//! of a dropped table.

use crate::backup::read::{self, ClusterState, RestoreScope};
use crate::backup::{Archive, ArchiveAccess};
use crate::error::{Error, Result, SqlState};
use crate::job::OwnedJob;
use crate::session::cancel::StopHandle;
use crate::session::{Gateway, Notice, Session, StartupParams};
use quorate_exec::backup::records::{NewestBackupSeries, PointInTime, RestoreJobParams, StoredJob, StoredRecord};
use quorate_exec::{CatalogRestore, run_txn_with_retries};
use quorate_planner::catalog::quote_ident;
use quorate_planner::parser::maintenance::RestoreSelection;
use quorate_txn::history::holds;
use quorate_txn::{Error as TxnError, RetryReason, TxnId};
use std::sync::Arc;

/// Maximum attempts at the whole restore, and at publishing the rows that one attempt has loaded.
const MAX_LOAD_ATTEMPTS: u32 = 3;
const MAX_PUBLISH_ATTEMPTS: u32 = 20;

/// The result of a restore.
pub(super) struct RestoreResult {
    pub id: u64,
    pub time: Option<u64>,
    pub tables: u64,
    pub rows: u64,
    settings: Vec<(String, String)>,
    series: Option<NewestBackupSeries>,
}

#[crate::boxed]
pub(crate) async fn run(
    gateway: &Arc<Gateway>,
    job: &OwnedJob,
    stored: &StoredJob,
    work: &RestoreJobParams,
    stop: &mut StopHandle,
) -> Result<RestoreResult> {
    // This session has no client, so it takes no process id.
    let (user, database) = (stored.user.clone(), stored.database.clone());
    let mut session =
        Session::new(gateway.clone(), StartupParams { user, database, settings: Vec::new(), process_id: -1 });
    session.start().await?;
    let mut attempt = 0;
    let restored = loop {
        attempt += 1;
        let restored = session.restore_once(job, work, stop).await;
        session.roll_back_if_open().await;
        match restored {
            Err(error)
                if error.is_retryable() && !error.is(SqlState::ADMIN_SHUTDOWN) && attempt < MAX_LOAD_ATTEMPTS => {}
            other => break other?,
        }
    };
    if work.selection == RestoreSelection::Cluster {
        restore_settings(&session, job, &restored.settings).await;
    }
    Ok(restored)
}

impl Session {
    async fn restore_once(
        &mut self,
        job: &OwnedJob,
        work: &RestoreJobParams,
        stop: &mut StopHandle,
    ) -> Result<RestoreResult> {
        let (restoration, restored) = stop.run_until_stopped(job, self.load_restored(job, work)).await?;
        let statement = audited_statement(&work.selection);
        for _ in 0..MAX_PUBLISH_ATTEMPTS {
            self.begin_internal_transaction(false).await?;
            if !self
                .block
                .as_ref()
                .and_then(|block| block.view.as_ref())
                .is_some_and(|it| restoration.is_still_valid_in(it))
            {
                break;
            }
            // The commit runs outside of the watch: a cancel must not hide that it took place.
            let published = match stop
                .run_until_stopped(job, self.publish_restored(job, &restoration, &restored, &statement))
                .await
            {
                Ok(()) => self.commit_block().await,
                Err(error) => Err(error),
            };
            match published {
                Ok(()) => {
                    restoration.notices.into_iter().for_each(|notice| job.push_notice(notice));
                    return Ok(restored);
                }
                Err(error) if error.is(SqlState::SERIALIZATION_FAILURE) || error.is(SqlState::DEADLOCK_DETECTED) => {}
                Err(error) => return Err(error),
            }
        }
        Err(TxnError::Retry(RetryReason::CatalogChanged).into())
    }

    #[crate::boxed]
    async fn load_restored(
        &mut self,
        job: &OwnedJob,
        work: &RestoreJobParams,
    ) -> Result<(CatalogRestore, RestoreResult)> {
        job.update_progress(|heartbeat| heartbeat.rows_written = 0);
        let (gateway, database) = (self.gateway.clone(), self.database.clone());
        let ClusterState { id, time, newest_id, image, settings, series, mut rows } =
            open_cluster_state(&gateway, job, work, &database).await?;
        self.begin_internal_transaction(true).await?;
        let mut run = self.empty_plan_run()?;
        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
        let mut context = run.context(txn.ok_or_else(|| Error::internal("no transaction is open"))?, &gateway.client);
        let restoration =
            CatalogRestore::load(&mut context, &image, &work.selection, &work.schemas, &mut *rows).await?;
        if work.selection == RestoreSelection::Cluster {
            // Skip past the backups' IDs, so that an ID means the same in all backups of the store.
            gateway.client.oracle().advance_to(TxnId(newest_id)).await?;
        }
        let (tables, rows) = (restoration.table_count() as u64, restoration.rows);
        let series = series.filter(|_| work.selection == RestoreSelection::Cluster);
        Ok((restoration, RestoreResult { id, time, tables, rows, settings, series }))
    }

    #[crate::boxed]
    async fn publish_restored(
        &mut self,
        job: &OwnedJob,
        restoration: &CatalogRestore,
        restored: &RestoreResult,
        statement: &str,
    ) -> Result<()> {
        self.note_rights_change();
        let mut run = self.empty_plan_run()?;
        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
        let txn = txn.ok_or_else(|| Error::internal("no transaction is open"))?;
        job.tenure.check_still_owned(txn).await?;
        if holds::get(txn, &job.tenure.history_hold_name()).await?.is_none_or(|hold| hold.lost) {
            return Err(Error::new(SqlState::SNAPSHOT_TOO_OLD, "the restore took longer than its rows are kept")
                .with_hint("Raise the cluster setting hold_limit, and see that the disks have room."));
        }
        job.finish_with_commit(txn).await?;
        if let Some(series) = &restored.series {
            txn.put(NewestBackupSeries::key(&series.suffix()), series.to_bytes());
        }
        let mut change = restoration.write_descriptors(&mut run.context(txn, &self.gateway.client)).await?;
        self.adopt_catalog_change(&mut change);
        // A restore brings back rights and policies with their objects, and that of a cluster also roles.
        self.audit_change("RESTORE", statement)
    }
}

/// The restore as the audit log names it.
fn audited_statement(selection: &RestoreSelection) -> String {
    let (kind, name, rename) = match selection {
        RestoreSelection::Cluster => return "RESTORE CLUSTER".to_owned(),
        RestoreSelection::Database { name, rename } => ("DATABASE", name, rename),
        RestoreSelection::Table { table, rename } => ("TABLE", &table.name, rename),
    };
    format!("RESTORE {kind} {} AS {}", quote_ident(name), quote_ident(rename.as_ref().unwrap_or(name)))
}

/// Takes the hold, and reads the catalog of the moment.
async fn open_cluster_state<'a>(
    gateway: &Gateway,
    job: &'a OwnedJob,
    work: &'a RestoreJobParams,
    database: &'a str,
) -> Result<ClusterState<'a>> {
    let (client, tenure) = (&gateway.client, job.tenure);
    let held = match (&work.store, work.as_of) {
        (None, Some(moment)) => client.begin_as_of(read::txn_id_at(client, moment).await?).await?.read_id(),
        _ => client.oracle().read_id().await?.read_id,
    };
    run_txn_with_retries(client, |txn| {
        Box::pin(async move {
            tenure.check_still_owned(txn).await?;
            Ok(holds::set(txn, &tenure.history_hold_name(), held).await?)
        })
    })
    .await?;
    let Some(store) = &work.store else {
        let time = if let Some(PointInTime::Time(time)) = work.as_of { Some(time) } else { None };
        return read::from_history(job, held, time).await;
    };
    let database = match &work.selection {
        RestoreSelection::Cluster => None,
        RestoreSelection::Database { name, .. } => Some(name.as_str()),
        RestoreSelection::Table { table, .. } => Some(table.database.as_deref().unwrap_or(database)),
    };
    let archive = Archive::open(store, ArchiveAccess::Read, &gateway.runtime, Some(&gateway.jobs.relays)).await?;
    read::from_store(job, archive, RestoreScope { source: work.source.as_deref(), database, moment: work.as_of }).await
}

/// Applies the backup's settings to those that the cluster has left at their defaults, except the number of replicas.
async fn restore_settings(session: &Session, job: &OwnedJob, settings: &[(String, String)]) {
    let own = session.gateway.cluster.cluster_settings().await.unwrap_or_default();
    for (name, value) in settings {
        let Some(own) = own.iter().find(|own| own.name == name && own.value != *value) else { continue };
        let is_open = own.value == own.default && name != "replication_factor";
        if !is_open || session.set_cluster_setting("RESTORE", name, value).await.is_err() {
            job.push_notice(Notice::new(format!("cluster setting {name} stays {}; it was {value}", own.value)));
        }
    }
}

//! BACKUP, RESTORE and the statements about their stores and jobs. They are for superusers, and run outside of any
//! transaction.
//!
//! This file runs the statements in their client's session. `restore.rs` is the job of a RESTORE, and `work.rs` has what
//! a node's runner needs to carry these jobs on.

mod restore;
pub(crate) mod work;

use crate::backup::read::point_at_age;
use crate::backup::{Archive, ArchiveAccess, StoreLocation, display_url, inspect};
use crate::error::{Error, Result, SqlState};
use crate::job::{self, OwnedJob};
use crate::past::past_wall_time;
use crate::session::cancel::StopHandle;
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::statement::execution::Execution;
use crate::session::statement::prepared::describe_columns;
use crate::session::{ColumnDesc, CommandTag, Notice, Row, Session};
use quorate_exec::backup::records::{
    self, BackupJobParams, JobState, NamedBackupStore, PointInTime, RestoreJobParams, StoredJob, StoredRecord,
};
use quorate_exec::cluster_version_error;
use quorate_exec::{run_txn_with_retries, wall_to_pg};
use quorate_planner::parser::AsOf;
use quorate_planner::parser::maintenance::{
    BackupStatement, BackupStoreRef, BackupStoreSpec, MaintenanceStatement, RestoreStatement,
};
use quorate_planner::plan::OutputColumn;
use quorate_storage::Feature;
use quorate_txn::inspect::shown_statement;
use quorate_types::{Type, Value};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The pause between polls, and their number, while a node that has just started raises the cluster's version.
const STARTUP_POLL_SCHEDULE: (Duration, u32) = (Duration::from_millis(50), 40);

/// The columns of a statement's result.
pub(crate) fn result_columns(statement: &MaintenanceStatement) -> Option<Arc<[ColumnDesc]>> {
    const NUMBER_TYPE: Type = Type::Int8;
    const TEXT_TYPE: Type = Type::Text;
    const TIME_TYPE: Type = Type::TIMESTAMPTZ;
    let columns = match statement {
        MaintenanceStatement::Backup(_) => {
            vec![
                ("kind", TEXT_TYPE),
                ("id", NUMBER_TYPE),
                ("time", TIME_TYPE),
                ("rows", NUMBER_TYPE),
                ("bytes", NUMBER_TYPE),
                ("job_id", NUMBER_TYPE),
            ]
        }
        MaintenanceStatement::Restore(_) => {
            vec![("id", NUMBER_TYPE), ("time", TIME_TYPE), ("tables", NUMBER_TYPE), ("rows", NUMBER_TYPE)]
        }
        MaintenanceStatement::ShowBackups(_) => vec![
            ("source", TEXT_TYPE),
            ("first_id", NUMBER_TYPE),
            ("first_time", TIME_TYPE),
            ("last_id", NUMBER_TYPE),
            ("last_time", TIME_TYPE),
            ("layers", NUMBER_TYPE),
            ("bytes", NUMBER_TYPE),
        ],
        MaintenanceStatement::Verify(_) => {
            vec![("manifests", NUMBER_TYPE), ("pieces", NUMBER_TYPE), ("rows", NUMBER_TYPE), ("bytes", NUMBER_TYPE)]
        }
        MaintenanceStatement::Expire(..) => {
            vec![("manifests", NUMBER_TYPE), ("pieces", NUMBER_TYPE), ("bytes", NUMBER_TYPE)]
        }
        MaintenanceStatement::Check(_) => {
            vec![("object", TEXT_TYPE), ("subject", TEXT_TYPE), ("status", TEXT_TYPE), ("detail", TEXT_TYPE)]
        }
        MaintenanceStatement::Relay { .. } => vec![("verb", TEXT_TYPE), ("name", TEXT_TYPE), ("data", TEXT_TYPE)],
        _ => return None,
    };
    let column = |(name, ty): (&str, Type)| OutputColumn { name: name.into(), ty, origin: None };
    Some(describe_columns(&columns.into_iter().map(column).collect::<Vec<_>>()))
}

fn number_value(number: u64) -> Value {
    Value::Int8(i64::try_from(number).unwrap_or(i64::MAX))
}

fn time_value(wall: u64) -> Value {
    Value::Timestamptz(wall_to_pg(wall))
}

fn system_time_value(at: SystemTime) -> Value {
    time_value(at.duration_since(UNIX_EPOCH).map_or(0, |since| u64::try_from(since.as_micros()).unwrap_or(u64::MAX)))
}

impl Session {
    #[crate::boxed]
    pub(crate) async fn run_maintenance_statement(
        &mut self,
        statement: &MaintenanceStatement,
        text: &str,
    ) -> Result<Execution> {
        self.commit_abandoned_statement().await?;
        let mut stop = StopHandle { cancel: self.cancel.clone(), left: self.time_left() };
        if !matches!(statement, MaintenanceStatement::Check(tables) if !tables.is_empty()) {
            self.check_maintenance_allowed(statement).await?;
        }
        let rows = match statement {
            MaintenanceStatement::Backup(backup) => self.back_up(backup, text, &mut stop).await,
            MaintenanceStatement::Restore(restore) => self.restore(restore, text, &mut stop).await,
            MaintenanceStatement::Check(tables) => self.check(tables, text, &mut stop).await,
            other => {
                let runtime = self.gateway.runtime.clone();
                run_with_cancel_and_timeout(
                    &stop.cancel,
                    &runtime,
                    &mut stop.left,
                    std::pin::pin!(self.run_jobless_statement(other)),
                )
                .await
            }
        };
        let rows = rows.map_err(|error| self.gateway.client_facing_error(error))?;
        Ok(Execution::with_rows(CommandTag::new(statement.tag()), result_columns(statement), rows))
    }

    async fn check_maintenance_allowed(&self, statement: &MaintenanceStatement) -> Result<()> {
        let (tag, role) = (statement.tag(), self.identity.actor.role);
        if !self.catalog_for_statement().await?.role(role).is_some_and(|role| role.superuser) {
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("must be superuser to run {tag}")));
        }
        use MaintenanceStatement::{CreateStore, DropStore, Expire, Restore};
        if self.is_read_only() && matches!(statement, CreateStore { .. } | DropStore { .. } | Expire(..) | Restore(_)) {
            let message = format!("cannot execute {tag} in a read-only transaction");
            return Err(Error::new(SqlState::READ_ONLY_SQL_TRANSACTION, message));
        }
        if !matches!(statement, MaintenanceStatement::Relay { .. }) {
            self.gateway.jobs.wake.notify_one();
        }
        if !matches!(statement, CreateStore { .. } | MaintenanceStatement::Backup(_) | Restore(_)) {
            return Ok(());
        }
        self.await_feature(Feature::Backups, tag).await
    }

    /// Fails unless the cluster has a feature that the statement with this tag needs, or gets it in a moment.
    pub(crate) async fn await_feature(&self, feature: Feature, tag: &str) -> Result<()> {
        for _ in 0..STARTUP_POLL_SCHEDULE.1 {
            if self.gateway.client.version().has(feature) {
                return Ok(());
            }
            self.pause(STARTUP_POLL_SCHEDULE.0).await;
        }
        let message = format!("{tag} needs cluster version {}", feature.min_version());
        Err(cluster_version_error(message))
    }

    /// Runs the statements that need no job.
    #[crate::boxed]
    async fn run_jobless_statement(&mut self, statement: &MaintenanceStatement) -> Result<Vec<Row>> {
        Ok(match statement {
            MaintenanceStatement::CreateStore { name, spec, if_not_exists } => {
                self.create_store(name, spec, *if_not_exists).await.map(|()| Vec::new())?
            }
            MaintenanceStatement::DropStore { name, if_exists } => {
                self.drop_store(name, *if_exists).await.map(|()| Vec::new())?
            }
            MaintenanceStatement::StopBackup { store, database } => {
                self.stop_backup(store, database.as_deref()).await.map(|()| Vec::new())?
            }
            MaintenanceStatement::CancelJob(id) => {
                let id = *id;
                if self.remove_jobs(Arc::new(move |job| job.id == id)).await? == 0 {
                    return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("job {id} does not exist")).with_hint(
                        "SHOW JOBS has the job_id. A statement without one is ended by pg_cancel_backend.",
                    ));
                }
                Vec::new()
            }
            MaintenanceStatement::ShowBackups(store) => {
                let windows = inspect::list(&*self.open_store(store, ArchiveAccess::Names).await?).await?;
                let row = |it: crate::backup::Window| {
                    let ends = [
                        number_value(it.first_id),
                        system_time_value(it.first_time),
                        number_value(it.last_id),
                        system_time_value(it.last_time),
                    ];
                    [Value::from(it.source)]
                        .into_iter()
                        .chain(ends)
                        .chain([it.layers, it.bytes].map(number_value))
                        .collect()
                };
                windows.into_iter().map(row).collect()
            }
            MaintenanceStatement::Verify(store) => {
                let found = inspect::verify(&self.open_store(store, ArchiveAccess::Read).await?, &|_, _| ()).await?;
                if let Some((first, others)) = found.problems.split_first() {
                    let error = Error::new(SqlState::DATA_CORRUPTED, first.clone());
                    return Err(if others.is_empty() { error } else { error.with_detail(others.join("\n")) });
                }
                vec![[found.manifests, found.pieces, found.rows, found.bytes].map(number_value).to_vec()]
            }
            MaintenanceStatement::Expire(store, keep) => {
                let gone = inspect::expire(&*self.open_store(store, ArchiveAccess::Names).await?, *keep).await?;
                vec![[gone.manifests, gone.pieces, gone.bytes].map(number_value).to_vec()]
            }
            MaintenanceStatement::Relay { token, answer } => {
                let request = self.gateway.jobs.relays.next(token, answer.as_ref(), &self.gateway.runtime).await?;
                request.into_iter().map(|fields| fields.map(Value::from).to_vec()).collect()
            }
            MaintenanceStatement::Backup(_) | MaintenanceStatement::Restore(_) | MaintenanceStatement::Check(_) => {
                return Err(Error::internal("a job was taken for a short statement"));
            }
        })
    }

    /// A store given inline, without a name. A relative path is resolved in this node's process.
    fn inline_store(&self, spec: &BackupStoreSpec) -> Result<NamedBackupStore> {
        let (mut spec, here) = (spec.clone(), self.gateway.cluster.node_id());
        if let StoreLocation::Directory(path) = StoreLocation::of(&spec)? {
            spec.url = std::path::absolute(path)?.components().as_path().to_string_lossy().into_owned();
        }
        let node = (!spec.shared && !matches!(StoreLocation::of(&spec)?, StoreLocation::S3 { .. })).then_some(here);
        Ok(NamedBackupStore { name: display_url(&spec).to_owned(), spec, id: None, node })
    }

    async fn find_store(&self, name: &BackupStoreRef) -> Result<NamedBackupStore> {
        match name {
            BackupStoreRef::Inline(spec) => self.inline_store(spec),
            BackupStoreRef::Named(name) => {
                let found =
                    records::get(&mut records::begin_read_only(&self.gateway.client).await?, name.as_bytes()).await?;
                found.ok_or_else(|| no_store_error(name))
            }
        }
    }

    /// Resolves a store that this node can access.
    async fn accessible_store(&self, name: &BackupStoreRef) -> Result<NamedBackupStore> {
        let store = self.find_store(name).await?;
        let Some(node) = store.node.filter(|node| *node != self.gateway.cluster.node_id()) else { return Ok(store) };
        let message = format!("backup store \"{}\" is a directory of node {node}", store.name);
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("Connect to that node. A directory that all nodes see is created with SHARED."))
    }

    async fn open_store(&self, name: &BackupStoreRef, access: ArchiveAccess) -> Result<Arc<Archive>> {
        Archive::open(
            &self.accessible_store(name).await?,
            access,
            &self.gateway.runtime,
            Some(&self.gateway.jobs.relays),
        )
        .await
    }

    async fn create_store(&mut self, name: &str, spec: &BackupStoreSpec, if_not_exists: bool) -> Result<()> {
        let taken = format!("backup store \"{name}\" already exists");
        let mut is_new = self.find_store(&BackupStoreRef::Named(name.to_owned())).await.is_err();
        if is_new {
            let store = NamedBackupStore { name: name.to_owned(), ..self.inline_store(spec)? };
            let id = Some(Archive::open(&store, ArchiveAccess::Write, &self.gateway.runtime, None).await?.id);
            let store = NamedBackupStore { id, ..store };
            let created = run_txn_with_retries(&self.gateway.client, |txn| {
                let store = store.clone();
                Box::pin(async move {
                    let is_new = records::get::<NamedBackupStore>(txn, store.name.as_bytes()).await?.is_none();
                    if is_new {
                        txn.put(NamedBackupStore::key(store.name.as_bytes()), store.to_bytes());
                    }
                    Ok(is_new)
                })
            });
            is_new = created.await?;
        }
        match (is_new, if_not_exists) {
            (true, _) => {}
            (false, true) => self.notices.push(Notice::new(format!("{taken}, skipping"))),
            (false, false) => return Err(Error::new(SqlState::DUPLICATE_OBJECT, taken)),
        }
        Ok(())
    }

    async fn drop_store(&mut self, name: &str, if_exists: bool) -> Result<()> {
        let dropped = run_txn_with_retries(&self.gateway.client, |txn| {
            let name = name.to_owned();
            Box::pin(async move {
                if records::get::<NamedBackupStore>(txn, name.as_bytes()).await?.is_none() {
                    return Ok(false);
                }
                let jobs = records::read_all_records::<StoredJob>(txn).await?;
                if let Some(job) = jobs.iter().find(|job| work::store_of(job).is_some_and(|store| store.name == name)) {
                    let message = format!("backup store \"{name}\" is used by job {}", job.id);
                    let hint = format!("End it first: CANCEL JOB {}", job.id);
                    return Err(Error::new(SqlState::OBJECT_IN_USE, message).with_hint(hint));
                }
                txn.delete(NamedBackupStore::key(name.as_bytes()));
                Ok(true)
            })
        });
        match (dropped.await?, if_exists) {
            (true, _) => {}
            (false, true) => self.notices.push(Notice::new(format!("{}, skipping", no_store_error(name).message()))),
            (false, false) => return Err(no_store_error(name)),
        }
        Ok(())
    }

    async fn remove_jobs(&self, picks: Arc<dyn Fn(&StoredJob) -> bool + Send + Sync>) -> Result<usize> {
        run_txn_with_retries(&self.gateway.client, |txn| {
            let picks = picks.clone();
            Box::pin(async move {
                let mut jobs = records::read_all_records::<StoredJob>(txn).await?;
                jobs.retain(|job| picks(job));
                for picked in &jobs {
                    job::remove(txn, picked.id);
                    crate::subscription::disable_job_subscription(txn, picked).await?;
                }
                Ok(jobs.len())
            })
        })
        .await
    }

    /// Stops a continuous backup without opening the store, whose failure may be the reason to stop.
    async fn stop_backup(&self, store: &BackupStoreRef, database: Option<&str>) -> Result<()> {
        let (store, database) = (self.find_store(store).await?, self.database_named(database).await?);
        let message = format!("no continuous backup into \"{}\" is running", store.name);
        let picks = move |job: &StoredJob| work::is_continuous_backup_of(job, &store.spec, database);
        match self.remove_jobs(Arc::new(picks)).await? {
            0 => Err(Error::new(SqlState::UNDEFINED_OBJECT, message).with_hint("SHOW JOBS lists those that are.")),
            _ => Ok(()),
        }
    }

    async fn database_named(&self, name: Option<&str>) -> Result<Option<u32>> {
        let Some(name) = name else { return Ok(None) };
        let found = self.catalog_for_statement().await?.database_named(name).map(|database| database.id.0);
        let missing = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
        found.map(Some).ok_or_else(missing)
    }

    /// The moment of AS OF: in the history of this cluster if `is_in_history` is set, and else in a store.
    async fn resolve_as_of(&self, as_of: Option<AsOf>, is_in_history: bool) -> Result<Option<PointInTime>> {
        let client = &self.gateway.client;
        Ok(Some(match as_of {
            None => return Ok(None),
            Some(AsOf::Id(id)) => PointInTime::Id(id),
            Some(AsOf::Ago(age)) if is_in_history => point_at_age(client, age.unsigned_abs()).await?,
            Some(AsOf::Ago(age)) => {
                PointInTime::Time(client.oracle().agreed_time_micros().saturating_sub(age.unsigned_abs()))
            }
            Some(AsOf::Time(time)) => PointInTime::Time(past_wall_time(client, time)?),
        }))
    }

    async fn create_job(&self, work: JobState, text: &str) -> Result<(OwnedJob, StoredJob)> {
        let gateway = &self.gateway;
        let mut stored = StoredJob {
            id: 0,
            epoch: 1,
            node: gateway.cluster.node_id(),
            incarnation: Some(gateway.client.incarnation()),
            needs_client: !gateway.cluster.has_authority(),
            user: self.user.to_string(),
            database: self.database.to_string(),
            statement: shown_statement(text),
            created: gateway.runtime.wall_clock_micros(),
            work,
        };
        let is_relayed = work::store_of(&stored)
            .is_some_and(|it| matches!(StoreLocation::of(&it.spec), Ok(StoreLocation::Client(..))));
        stored.needs_client |= is_relayed;
        Ok((OwnedJob::create(gateway, stored.clone(), self.process_id).await?, stored))
    }

    async fn back_up(&mut self, backup: &BackupStatement, text: &str, stop: &mut StopHandle) -> Result<Vec<Row>> {
        let BackupStatement { store, database, full, as_of, every, keep } = backup;
        let (store, database) = (self.accessible_store(store).await?, self.database_named(database.as_deref()).await?);
        let gateway = self.gateway.clone();
        let as_of = self.resolve_as_of(*as_of, true).await?;
        let relays = every.is_none().then_some(&gateway.jobs.relays);
        let opening = Archive::open(&store, ArchiveAccess::Write, &gateway.runtime, relays);
        let archive =
            run_with_cancel_and_timeout(&stop.cancel, &gateway.runtime, &mut stop.left, std::pin::pin!(opening))
                .await?;
        let store = NamedBackupStore { id: Some(archive.id), ..store };
        let work = BackupJobParams { store, database, full: *full, as_of, every: *every, keep: *keep };
        let (job, _) = self.create_job(JobState::Backup(work.clone()), text).await?;
        let mut taken = work::back_up(&job, &archive, &work, &Arc::downgrade(&gateway.cluster), stop).await;
        if let (Ok(first), Some(_)) = (&taken, every) {
            let first = *first;
            taken = job.hand_over(work::replaces_older_job).await.map(|()| first);
        }
        if every.is_none() || taken.is_err() {
            job.end(taken.as_ref().err(), self.is_stopping(taken.as_ref().err())).await;
        }
        self.notices.extend(job.take_notices());
        let taken = taken?;
        let kind = Value::text(if taken.is_full { "full" } else { "incremental" });
        let job = every.map_or(Value::Null, |_| number_value(job.tenure.id));
        Ok(vec![vec![
            kind,
            number_value(taken.id),
            time_value(taken.time),
            number_value(taken.rows),
            number_value(taken.bytes),
            job,
        ]])
    }

    async fn restore(&mut self, restore: &RestoreStatement, text: &str, stop: &mut StopHandle) -> Result<Vec<Row>> {
        let store = match &restore.store {
            Some(name) => Some(self.accessible_store(name).await?),
            None => None,
        };
        let (source, selection) = (restore.source.clone(), restore.selection.clone());
        let as_of = self.resolve_as_of(restore.as_of, store.is_none()).await?;
        let schemas = self.path.schemas.clone();
        let work = RestoreJobParams { store, source, as_of, selection, schemas };
        let (job, stored) = self.create_job(JobState::Restore(work.clone()), text).await?;
        let restored = restore::run(&self.gateway, &job, &stored, &work, stop).await;
        job.end(restored.as_ref().err(), self.is_stopping(restored.as_ref().err())).await;
        self.notices.extend(job.take_notices());
        let restored = restored?;
        let at = restored.time.map_or(Value::Null, time_value);
        Ok(vec![vec![number_value(restored.id), at, number_value(restored.tables), number_value(restored.rows)]])
    }

    /// Whether a statement ended because its node is stopping, so that its job continues elsewhere.
    fn is_stopping(&self, error: Option<&Error>) -> bool {
        error.is_some_and(|error| error.is(SqlState::ADMIN_SHUTDOWN)) && self.end_reason().is_none()
    }
}

fn no_store_error(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, format!("backup store \"{name}\" does not exist"))
        .with_hint("quorate.backup_stores lists the stores. A path or URL stands in single quotes.")
}

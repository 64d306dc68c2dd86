//! BACKUP, RESTORE and the statements about their stores and jobs. They are for superusers, and run outside of any
//! transaction.
//!
//! This file runs the statements in their client's session. `restore.rs` is the job of a RESTORE, and `work.rs` has what
//! a node's runner needs to carry these jobs on.

mod restore;
pub(crate) mod work;

use crate::backup::{Archive, ArchiveAccess, StoreLocation, inspect, shown_url};
use crate::error::{Error, Result, SqlState};
use crate::job::{self, OwnedJob};
use crate::session::cancel::StopHandle;
use crate::session::cancel::unless_stopped;
use crate::session::statement::execution::Execution;
use crate::session::statement::prepared::describe;
use crate::session::{ColumnDesc, CommandTag, Notice, Row, Session};
use quorate_exec::backup::records::{
    self, BackupWork, JobState, NamedStore, PointInTime, RestoreWork, StoredJob, StoredRecord,
};
use quorate_exec::{pg_to_wall, retry, wall_to_pg};
use quorate_planner::parser::AsOf;
use quorate_planner::parser::maintenance::{
    BackupStatement, MaintenanceStatement, RestoreStatement, StoreName, StoreSpec,
};
use quorate_planner::plan::OutputColumn;
use quorate_storage::Feature;
use quorate_txn::inspect::shown_statement;
use quorate_types::{Type, Value};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The pause between polls, and their number, while a node that has just started raises the cluster's version.
const STARTUP_POLLS: (Duration, u32) = (Duration::from_millis(50), 40);

/// The columns of a statement's result.
pub(crate) fn columns(statement: &MaintenanceStatement) -> Option<Arc<[ColumnDesc]>> {
    const NUMBER: Type = Type::Int8;
    const TEXT: Type = Type::Text;
    const TIME: Type = Type::TIMESTAMPTZ;
    let columns = match statement {
        MaintenanceStatement::Backup(_) => {
            vec![
                ("kind", TEXT),
                ("id", NUMBER),
                ("time", TIME),
                ("rows", NUMBER),
                ("bytes", NUMBER),
                ("job_id", NUMBER),
            ]
        }
        MaintenanceStatement::Restore(_) => vec![("id", NUMBER), ("time", TIME), ("tables", NUMBER), ("rows", NUMBER)],
        MaintenanceStatement::ShowBackups(_) => vec![
            ("source", TEXT),
            ("first_id", NUMBER),
            ("first_time", TIME),
            ("last_id", NUMBER),
            ("last_time", TIME),
            ("layers", NUMBER),
            ("bytes", NUMBER),
        ],
        MaintenanceStatement::Verify(_) => {
            vec![("manifests", NUMBER), ("pieces", NUMBER), ("rows", NUMBER), ("bytes", NUMBER)]
        }
        MaintenanceStatement::Expire(..) => vec![("manifests", NUMBER), ("pieces", NUMBER), ("bytes", NUMBER)],
        MaintenanceStatement::Check(_) => vec![("object", TEXT), ("subject", TEXT), ("status", TEXT), ("detail", TEXT)],
        MaintenanceStatement::Relay { .. } => vec![("verb", TEXT), ("name", TEXT), ("data", TEXT)],
        _ => return None,
    };
    let column = |(name, ty): (&str, Type)| OutputColumn { name: name.into(), ty, origin: None };
    Some(describe(&columns.into_iter().map(column).collect::<Vec<_>>()))
}

fn number(number: u64) -> Value {
    Value::Int8(i64::try_from(number).unwrap_or(i64::MAX))
}

fn time(wall: u64) -> Value {
    Value::Timestamptz(wall_to_pg(wall))
}

fn system_time(at: SystemTime) -> Value {
    time(at.duration_since(UNIX_EPOCH).map_or(0, |since| u64::try_from(since.as_micros()).unwrap_or(u64::MAX)))
}

impl Session {
    #[crate::boxed]
    pub(crate) async fn maintain(&mut self, statement: &MaintenanceStatement, text: &str) -> Result<Execution> {
        self.end_left_statement().await?;
        let mut stop = StopHandle { cancel: self.cancel.clone(), left: self.time_left() };
        if !matches!(statement, MaintenanceStatement::Check(tables) if !tables.is_empty()) {
            self.may_maintain(statement).await?;
        }
        let rows = match statement {
            MaintenanceStatement::Backup(backup) => self.back_up(backup, text, &mut stop).await,
            MaintenanceStatement::Restore(restore) => self.restore(restore, text, &mut stop).await,
            MaintenanceStatement::Check(tables) => self.check(tables, text, &mut stop).await,
            other => {
                let runtime = self.gateway.runtime.clone();
                unless_stopped(&stop.cancel, &runtime, &mut stop.left, std::pin::pin!(self.manage(other))).await
            }
        };
        let rows = rows.map_err(|error| self.gateway.told(error))?;
        Ok(Execution::with_rows(CommandTag::new(statement.tag()), columns(statement), rows))
    }

    async fn may_maintain(&self, statement: &MaintenanceStatement) -> Result<()> {
        let (tag, role) = (statement.tag(), self.identity.actor.role);
        if !self.current_catalog().await?.role(role).is_some_and(|role| role.superuser) {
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
        for _ in 0..STARTUP_POLLS.1 {
            if self.gateway.client.version().has(feature) {
                return Ok(());
            }
            self.pause(STARTUP_POLLS.0).await;
        }
        let message = format!("{tag} needs cluster version {}", feature.since());
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint("Upgrade all nodes first."))
    }

    /// Runs the statements that need no job.
    #[crate::boxed]
    async fn manage(&mut self, statement: &MaintenanceStatement) -> Result<Vec<Row>> {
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
                        number(it.first_id),
                        system_time(it.first_time),
                        number(it.last_id),
                        system_time(it.last_time),
                    ];
                    [Value::from(it.source)].into_iter().chain(ends).chain([it.layers, it.bytes].map(number)).collect()
                };
                windows.into_iter().map(row).collect()
            }
            MaintenanceStatement::Verify(store) => {
                let found = inspect::verify(&self.open_store(store, ArchiveAccess::Read).await?, &|_, _| ()).await?;
                if let Some((first, others)) = found.problems.split_first() {
                    let error = Error::new(SqlState::DATA_CORRUPTED, first.clone());
                    return Err(if others.is_empty() { error } else { error.with_detail(others.join("\n")) });
                }
                vec![[found.manifests, found.pieces, found.rows, found.bytes].map(number).to_vec()]
            }
            MaintenanceStatement::Expire(store, keep) => {
                let gone = inspect::expire(&*self.open_store(store, ArchiveAccess::Names).await?, *keep).await?;
                vec![[gone.manifests, gone.pieces, gone.bytes].map(number).to_vec()]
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
    fn inline_store(&self, spec: &StoreSpec) -> Result<NamedStore> {
        let (mut spec, here) = (spec.clone(), self.gateway.cluster.node_id());
        if let StoreLocation::Directory(path) = StoreLocation::of(&spec)? {
            spec.url = std::path::absolute(path)?.components().as_path().to_string_lossy().into_owned();
        }
        let node = (!spec.shared && !matches!(StoreLocation::of(&spec)?, StoreLocation::S3 { .. })).then_some(here);
        Ok(NamedStore { name: shown_url(&spec).to_owned(), spec, id: None, node })
    }

    async fn find_store(&self, name: &StoreName) -> Result<NamedStore> {
        match name {
            StoreName::Inline(spec) => self.inline_store(spec),
            StoreName::Named(name) => {
                let found = records::get(&mut records::reading(&self.gateway.client).await?, name.as_bytes()).await?;
                found.ok_or_else(|| no_store(name))
            }
        }
    }

    /// Resolves a store that this node can access.
    async fn store(&self, name: &StoreName) -> Result<NamedStore> {
        let store = self.find_store(name).await?;
        let Some(node) = store.node.filter(|node| *node != self.gateway.cluster.node_id()) else { return Ok(store) };
        let message = format!("backup store \"{}\" is a directory of node {node}", store.name);
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("Connect to that node. A directory that all nodes see is created with SHARED."))
    }

    async fn open_store(&self, name: &StoreName, access: ArchiveAccess) -> Result<Arc<Archive>> {
        Archive::open(&self.store(name).await?, access, &self.gateway.runtime, Some(&self.gateway.jobs.relays)).await
    }

    async fn create_store(&mut self, name: &str, spec: &StoreSpec, if_not_exists: bool) -> Result<()> {
        let taken = format!("backup store \"{name}\" already exists");
        let mut is_new = self.find_store(&StoreName::Named(name.to_owned())).await.is_err();
        if is_new {
            let store = NamedStore { name: name.to_owned(), ..self.inline_store(spec)? };
            let id = Some(Archive::open(&store, ArchiveAccess::Write, &self.gateway.runtime, None).await?.id);
            let store = NamedStore { id, ..store };
            let created = retry(&self.gateway.client, |txn| {
                let store = store.clone();
                Box::pin(async move {
                    let is_new = records::get::<NamedStore>(txn, store.name.as_bytes()).await?.is_none();
                    if is_new {
                        txn.put(NamedStore::key(store.name.as_bytes()), store.to_bytes());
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
        let dropped = retry(&self.gateway.client, |txn| {
            let name = name.to_owned();
            Box::pin(async move {
                if records::get::<NamedStore>(txn, name.as_bytes()).await?.is_none() {
                    return Ok(false);
                }
                let jobs = records::all::<StoredJob>(txn).await?;
                if let Some(job) = jobs.iter().find(|job| work::store_of(job).is_some_and(|store| store.name == name)) {
                    let message = format!("backup store \"{name}\" is used by job {}", job.id);
                    let hint = format!("End it first: CANCEL JOB {}", job.id);
                    return Err(Error::new(SqlState::OBJECT_IN_USE, message).with_hint(hint));
                }
                txn.delete(NamedStore::key(name.as_bytes()));
                Ok(true)
            })
        });
        match (dropped.await?, if_exists) {
            (true, _) => {}
            (false, true) => self.notices.push(Notice::new(format!("{}, skipping", no_store(name).message()))),
            (false, false) => return Err(no_store(name)),
        }
        Ok(())
    }

    async fn remove_jobs(&self, picks: Arc<dyn Fn(&StoredJob) -> bool + Send + Sync>) -> Result<usize> {
        retry(&self.gateway.client, |txn| {
            let picks = picks.clone();
            Box::pin(async move {
                let mut jobs = records::all::<StoredJob>(txn).await?;
                jobs.retain(|job| picks(job));
                for picked in &jobs {
                    job::remove(txn, picked.id);
                    crate::subscription::forget_job(txn, picked).await?;
                }
                Ok(jobs.len())
            })
        })
        .await
    }

    /// Stops a continuous backup without opening the store, whose failure may be the reason to stop.
    async fn stop_backup(&self, store: &StoreName, database: Option<&str>) -> Result<()> {
        let (store, database) = (self.find_store(store).await?, self.database_named(database).await?);
        let message = format!("no continuous backup into \"{}\" is running", store.name);
        let picks = move |job: &StoredJob| work::continues(job, &store.spec, database);
        match self.remove_jobs(Arc::new(picks)).await? {
            0 => Err(Error::new(SqlState::UNDEFINED_OBJECT, message).with_hint("SHOW JOBS lists those that are.")),
            _ => Ok(()),
        }
    }

    async fn database_named(&self, name: Option<&str>) -> Result<Option<u32>> {
        let Some(name) = name else { return Ok(None) };
        let found = self.current_catalog().await?.database_named(name).map(|database| database.id.0);
        let missing = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
        found.map(Some).ok_or_else(missing)
    }

    fn moment(&self, as_of: Option<AsOf>) -> Result<Option<PointInTime>> {
        let now = self.gateway.runtime.wall();
        match as_of {
            None => Ok(None),
            Some(AsOf::Id(id)) => Ok(Some(PointInTime::Id(id))),
            Some(AsOf::Ago(age)) => Ok(Some(PointInTime::Time(now.saturating_sub(age.unsigned_abs())))),
            Some(AsOf::Time(time)) if pg_to_wall(time) <= now => Ok(Some(PointInTime::Time(pg_to_wall(time)))),
            Some(_) => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "AS OF SYSTEM TIME lies in the future")),
        }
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
            created: gateway.runtime.wall(),
            work,
        };
        let is_relayed = work::store_of(&stored)
            .is_some_and(|it| matches!(StoreLocation::of(&it.spec), Ok(StoreLocation::Client(..))));
        stored.needs_client |= is_relayed;
        Ok((OwnedJob::create(gateway, stored.clone(), self.process_id).await?, stored))
    }

    async fn back_up(&mut self, backup: &BackupStatement, text: &str, stop: &mut StopHandle) -> Result<Vec<Row>> {
        let BackupStatement { store, database, full, as_of, every, keep } = backup;
        let (store, database) = (self.store(store).await?, self.database_named(database.as_deref()).await?);
        let (gateway, as_of) = (self.gateway.clone(), self.moment(*as_of)?);
        let relays = every.is_none().then_some(&gateway.jobs.relays);
        let opening = Archive::open(&store, ArchiveAccess::Write, &gateway.runtime, relays);
        let archive = unless_stopped(&stop.cancel, &gateway.runtime, &mut stop.left, std::pin::pin!(opening)).await?;
        let store = NamedStore { id: Some(archive.id), ..store };
        let work = BackupWork { store, database, full: *full, as_of, every: *every, keep: *keep };
        let (job, _) = self.create_job(JobState::Backup(work.clone()), text).await?;
        let mut taken = work::back_up(&job, &archive, &work, &Arc::downgrade(&gateway.cluster), stop).await;
        if let (Ok(first), Some(_)) = (&taken, every) {
            let first = *first;
            taken = job.hand_over(work::replaces).await.map(|()| first);
        }
        if every.is_none() || taken.is_err() {
            job.end(taken.as_ref().err(), self.is_stopping(taken.as_ref().err())).await;
        }
        self.notices.extend(job.take_notices());
        let taken = taken?;
        let kind = Value::text(if taken.is_full { "full" } else { "incremental" });
        let job = every.map_or(Value::Null, |_| number(job.tenure.id));
        Ok(vec![vec![kind, number(taken.id), time(taken.time), number(taken.rows), number(taken.bytes), job]])
    }

    async fn restore(&mut self, restore: &RestoreStatement, text: &str, stop: &mut StopHandle) -> Result<Vec<Row>> {
        let store = match &restore.store {
            Some(name) => Some(self.store(name).await?),
            None => None,
        };
        let (source, selection) = (restore.source.clone(), restore.selection.clone());
        let (as_of, schemas) = (self.moment(restore.as_of)?, self.path.schemas.clone());
        let work = RestoreWork { store, source, as_of, selection, schemas };
        let (job, stored) = self.create_job(JobState::Restore(work.clone()), text).await?;
        let restored = restore::run(&self.gateway, &job, &stored, &work, stop).await;
        job.end(restored.as_ref().err(), self.is_stopping(restored.as_ref().err())).await;
        self.notices.extend(job.take_notices());
        let restored = restored?;
        let at = restored.time.map_or(Value::Null, time);
        Ok(vec![vec![number(restored.id), at, number(restored.tables), number(restored.rows)]])
    }

    /// Whether a statement ended because its node is stopping, so that its job continues elsewhere.
    fn is_stopping(&self, error: Option<&Error>) -> bool {
        error.is_some_and(|error| error.is(SqlState::ADMIN_SHUTDOWN)) && self.end_reason().is_none()
    }
}

fn no_store(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, format!("backup store \"{name}\" does not exist"))
        .with_hint("quorate.backup_stores lists the stores. A path or URL stands in single quotes.")
}

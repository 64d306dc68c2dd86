//! The state of a session: its identity, settings and open transaction.

use super::activity::Measure;
use super::backends::Backend;
use super::block::{Block, level_name};
use super::commit_trace::LastCommit;
use super::cursor::SqlCursor;
use super::identity::Identity;
use super::login::too_many;
use super::named::NamedStatement;
use super::temporary::Temporary;
use super::{CancelHandle, Gateway, Notice};
use crate::error::{Error, SqlState};
use crate::sql::types::{ObjectKind, TextStyle, TypeContext, Value};
use quorate_exec::catalog::store;
use quorate_exec::monitor::Activity;
use quorate_exec::settings::Settings;
use quorate_exec::statistics::SessionStatistics;
use quorate_exec::{Env, Facts, SessionLists, SessionMemory, SessionSequences, SessionState, wall_to_pg};
use quorate_planner::catalog::names::CatalogNames;
use quorate_planner::catalog::{CatalogView, DatabaseId, SearchPath};
use quorate_storage::mutation::planted;
use quorate_txn::jobs::Job;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The role, database and settings that a client connects with.
#[derive(Clone, Debug)]
pub struct StartupParams {
    /// The role.
    pub user: String,
    /// The database.
    pub database: String,
    /// Settings of the connection, as `SET` would take them (`application_name`, `client_encoding`, ...).
    pub settings: Vec<(String, String)>,
    /// The number by which clients know the session (`pg_backend_pid`); 0: one that no other session of the cluster has.
    pub process_id: i32,
}

impl Default for StartupParams {
    /// The superuser `root` in the database `postgres`.
    fn default() -> StartupParams {
        StartupParams { user: "root".to_owned(), database: "postgres".to_owned(), settings: Vec::new(), process_id: 0 }
    }
}

/// Where a session stands, as ReadyForQuery tells it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    /// Outside of a transaction block.
    Idle,
    /// Inside of one.
    Open,
    /// Inside of one that failed: only its end is accepted.
    Failed,
}

/// A client's session.
#[derive(quorate_derive::SendSync)]
pub struct Session {
    pub(super) gateway: Arc<Gateway>,
    /// The login role.
    pub(super) user: Arc<str>,
    pub(super) identity: Identity,
    pub(super) database: Arc<str>,
    pub(super) database_id: DatabaseId,
    pub(super) process_id: i32,
    /// Holds the process id, if it is the session's own.
    pub(super) backend: Option<Backend>,
    startup: Vec<(String, String)>,
    pub(super) settings: Arc<Settings>,
    /// The open transaction, implicit or not.
    pub(super) block: Option<Block>,
    /// Named statements, from PREPARE or from the wire protocol.
    pub(super) prepared: BTreeMap<String, NamedStatement>,
    pub(super) notices: Vec<Notice>,
    /// The cursors and statements as the running statement sees them, if it may look.
    pub(super) lists: Option<Arc<SessionLists>>,
    /// Cursors of DECLARE, and named portals.
    pub(super) cursors: BTreeMap<String, SqlCursor>,
    pub(super) cancel: CancelHandle,
    pub(super) sequences: Arc<SessionSequences>,
    /// The deferred constraints of the open transaction.
    pub(super) deferred: Arc<quorate_exec::Deferred>,
    pub(super) state: Arc<SessionState>,
    /// The statement that runs, or ran last.
    pub(super) job: Arc<Job>,
    pub(super) measure: Measure,
    pub(super) memory: Arc<SessionMemory>,
    pub(super) path: Arc<SearchPath>,
    pub(super) temporary: Option<Temporary>,
    /// Names for `regclass`, made for a view and a path.
    names: Option<(Arc<CatalogNames>, Arc<SearchPath>)>,
    /// The settings that the client was told of last.
    told: Option<Arc<Settings>>,
    /// The last transaction that committed.
    pub(super) last_commit: Option<LastCommit>,
    /// The token that the client was told last.
    pub(super) told_token: Option<String>,
    /// Whether the last transaction block that ended was committed or prepared.
    pub(super) has_kept_block: bool,
    /// Counts transactions, so that a COPY knows whether its own is still open.
    pub(super) serial: u64,
    /// Values of named types are exchanged as they are stored, not as text.
    pub(super) stored_values: bool,
    /// Counts streams; the number of one is its name.
    pub(super) streams: u64,
}

impl Session {
    /// A session that has not looked at the database yet: call [`Session::start`] before anything else.
    pub fn new(gateway: Arc<Gateway>, params: StartupParams) -> Session {
        let mut settings = Settings::new();
        settings.set_fixed("session_authorization", params.user.clone());
        let path = SearchPath::new(DatabaseId::default(), Vec::new());
        let cancel = CancelHandle::default();
        let memory = gateway.memory.session();
        cancel.signals().charge_to(memory.clone());
        let enters = params.process_id == 0;
        let backend = enters.then(|| gateway.backends.enter(cancel.clone())).flatten();
        Session {
            job: Job::new(0, Arc::default(), Arc::default(), gateway.runtime.now()),
            memory,
            state: Arc::new(SessionState::new(
                gateway.client.clone(),
                Activity::new(gateway.monitor.clone()),
                SessionStatistics::new(gateway.statistics.clone()),
                gateway.hub.clone(),
            )),
            measure: Measure::default(),
            gateway,
            user: params.user.into(),
            identity: Identity::default(),
            database: params.database.into(),
            database_id: DatabaseId::default(),
            process_id: backend.as_ref().map_or(params.process_id, |backend| backend.process_id),
            backend,
            startup: params.settings,
            settings: Arc::new(settings),
            block: None,
            prepared: BTreeMap::new(),
            notices: Vec::new(),
            lists: None,
            cursors: BTreeMap::new(),
            cancel,
            sequences: Arc::default(),
            deferred: Arc::default(),
            path: Arc::new(path),
            temporary: None,
            names: None,
            told: None,
            last_commit: None,
            told_token: None,
            has_kept_block: false,
            serial: 0,
            stored_values: false,
            streams: 0,
        }
    }

    /// Checks that role and database exist and applies the settings of the connection.
    #[crate::boxed]
    pub async fn start(&mut self) -> Result<(), Error> {
        if self.process_id == 0 {
            return Err(too_many());
        }
        let mut view = self.current_catalog().await.map_err(|error| self.gateway.told(error))?;
        if view.databases().next().is_none() {
            store::bootstrap(&self.gateway.client).await?;
            view = self.current_catalog().await?;
        }
        let role = view.role_named(&self.user).cloned().ok_or_else(|| {
            Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, format!("role \"{}\" does not exist", self.user))
        })?;
        if !role.login {
            return Err(Error::new(
                SqlState::INVALID_AUTHORIZATION_SPECIFICATION,
                format!("role \"{}\" is not permitted to log in", self.user),
            ));
        }
        let database = view.database_named(&self.database).ok_or_else(|| {
            Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{}\" does not exist", self.database))
        })?;
        self.may_connect(&view, &role, database.id)?;
        self.database_id = database.id;
        self.cancel.belongs_to(database.id);
        self.identity = Identity::of(&role);
        let version = self.gateway.client.version().reached().to_string();
        Arc::make_mut(&mut self.settings).set_fixed("cluster_version", version);
        self.apply_settings(&view, &role, database.id);
        for (name, value) in std::mem::take(&mut self.startup) {
            self.may_become(&name.to_lowercase(), Some(std::slice::from_ref(&value))).await?;
            Arc::make_mut(&mut self.settings).set_default(&name, &value)?;
        }
        self.settings_changed();
        self.state.activity.enter(self.process_id, role.id.0, database.id.0, &self.state.keeper);
        Ok(())
    }

    /// The catalog as a transaction that begins now sees it.
    pub(super) async fn current_catalog(&self) -> Result<Arc<CatalogView>, Error> {
        let options = quorate_txn::TxnOptions { read_only: true, ..Default::default() };
        let mut txn = self.gateway.client.begin(options).await?;
        let view = self.gateway.catalog.at(&txn).await;
        txn.rollback().await;
        view
    }

    /// Rolls back what is open and lets go of everything. Dropping a session does the same a little later.
    #[crate::boxed]
    pub async fn end(&mut self) {
        self.state.keeper.give_up_all();
        self.abandon().await;
        self.prepared.clear();
        self.state.channels.leave_all();
        self.temporary = None;
        self.cursors.clear();
    }

    /// Where the session stands.
    pub fn transaction_status(&self) -> TransactionStatus {
        match &self.block {
            Some(block) if block.explicit && block.failed => TransactionStatus::Failed,
            Some(block) if block.explicit => TransactionStatus::Open,
            _ => TransactionStatus::Idle,
        }
    }

    /// Whether the last transaction block that ended was committed or prepared, rather than rolled back.
    pub(crate) fn has_kept_block(&self) -> bool {
        self.has_kept_block
    }

    /// Whether nothing at all is open, not even an implicit transaction or an advisory lock.
    pub(crate) fn is_at_rest(&self) -> bool {
        self.block.is_none() && self.state.keeper.names() == 0 && self.end_reason().is_none()
    }

    /// Whether anything was set for the session, by SET or `set_config`, or it has temporary objects or listens.
    pub(crate) fn has_settings(&self) -> bool {
        self.settings.are_set() || self.temporary.is_some() || self.state.channels.listens()
    }

    /// A cancel request that came while nothing ran is for nothing.
    pub fn forget_cancel(&self) {
        self.cancel.reset();
    }

    /// How long the client may be silent, inside of a transaction or outside, if that is limited.
    pub fn idle_limit(&self) -> Option<Duration> {
        let derived = self.settings.derived();
        let limit = match self.transaction_status() {
            TransactionStatus::Idle => derived.idle_timeout,
            _ => derived.idle_in_transaction_timeout,
        };
        (limit > 0).then(|| Duration::from_millis(limit))
    }

    /// The name by which a function is called whose OID is given.
    pub(crate) fn function_name(&self, oid: u32) -> Option<String> {
        self.type_context().names.and_then(|names| names.name_of(ObjectKind::Function, oid))
    }

    /// Waits, by the clock of the session's node.
    pub async fn pause(&self, duration: Duration) {
        self.gateway.runtime.sleep(duration).await;
    }

    /// Messages that came up since the last call (outside of [`Session::simple`], which sends them itself).
    pub fn notices(&mut self) -> Vec<Notice> {
        let least = self.settings.derived().least_severity;
        let mut notices = std::mem::take(&mut self.notices);
        notices.retain(|notice| notice.severity.is_told(least));
        notices
    }

    /// The number by which `pg_backend_pid()` and SHOW JOBS know the session.
    pub fn process_id(&self) -> i32 {
        self.process_id
    }

    /// A statement begins in the open transaction.
    pub(super) fn begin_job(&mut self, statement: Arc<str>) {
        let statement = if planted("statement-text-copied") { Arc::from(&*statement) } else { statement };
        self.job = Job::new(self.process_id, self.user.clone(), statement, self.gateway.runtime.now());
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut()) {
            txn.works_on(self.job.clone());
        }
    }

    /// Cancels what runs, from another task.
    pub fn cancel_handle(&self) -> CancelHandle {
        self.cancel.clone()
    }

    /// Settings that changed since the last call and that clients are told of (ParameterStatus): name, value.
    /// The first call tells all of them.
    pub fn changed_parameters(&mut self) -> Vec<(&'static str, String)> {
        let told = match &self.told {
            Some(told) if Arc::ptr_eq(told, &self.settings) => return Vec::new(),
            told => told.as_deref(),
        };
        let same = |name: &str, value: &str| told.is_some_and(|told| told.get(name) == Some(value));
        let changed = self.settings.reported().filter(|(name, value)| !same(name, value));
        let changed = changed.map(|(name, value)| (name, value.to_owned())).collect();
        self.told = Some(self.settings.clone());
        changed
    }

    /// The current value of a setting, as SHOW prints it.
    pub fn setting(&self, name: &str) -> Option<String> {
        match name.to_ascii_lowercase().as_str() {
            "transaction_isolation" => Some(self.isolation_name().to_owned()),
            "transaction_read_only" => Some(if self.is_read_only() { "on" } else { "off" }.to_owned()),
            "cluster_version" => Some(self.gateway.client.version().reached().to_string()),
            name => self.settings.get(name).map(str::to_owned),
        }
    }

    /// The part of [`Session::type_context`] that costs nothing to ask for.
    pub fn text_style(&self) -> TextStyle {
        self.settings.derived().style
    }

    /// How values are written as text and read from it at the moment.
    pub fn type_context(&self) -> TypeContext {
        let derived = self.settings.derived();
        let view = self.block.as_ref().and_then(|block| block.view.clone()).or_else(|| self.gateway.catalog.latest());
        TypeContext {
            zone: derived.zone.clone(),
            now: self.block.as_ref().map_or_else(|| wall_to_pg(self.gateway.runtime.wall()), |block| block.now),
            style: derived.style,
            names: view.map(|view| {
                let (path, actor) = (self.path.as_ref().clone(), Some(self.identity.actor.clone()));
                Arc::new(CatalogNames { view, path, actor, escapes_bytea: derived.escapes_bytea }) as _
            }),
        }
    }

    fn names_for(&mut self, view: Arc<CatalogView>) -> Arc<CatalogNames> {
        let escapes_bytea = self.settings.derived().escapes_bytea;
        if let Some((names, path)) = &self.names
            && names.escapes_bytea == escapes_bytea
            && Arc::ptr_eq(&names.view, &view)
            && Arc::ptr_eq(path, &self.path)
        {
            return names.clone();
        }
        let names = Arc::new(CatalogNames { view, path: self.path.as_ref().clone(), actor: None, escapes_bytea });
        self.names = Some((names.clone(), self.path.clone()));
        names
    }

    /// What the expressions of a statement see; a transaction must be open.
    pub(super) fn env(&mut self, params: Vec<Value>) -> Result<Env, Error> {
        let mut env = self.env_without_names(params)?;
        env.types.names = Some(self.names_for(env.facts.catalog.clone()));
        Ok(env)
    }

    /// The same for expressions that need no names of the catalog's objects.
    pub(super) fn env_without_names(&self, params: Vec<Value>) -> Result<Env, Error> {
        let block = self.block.as_ref().ok_or_else(|| Error::internal("no transaction is open"))?;
        let view = block.view.clone().ok_or_else(|| Error::internal("the transaction has no catalog"))?;
        let facts = Facts {
            actor: self.identity.actor.clone(),
            login: self.identity.login,
            session: self.identity.session_role(),
            session_user: self.identity.session_user.clone(),
            database: self.database.clone(),
            database_id: self.database_id,
            search_path: self.path.clone(),
            process_id: self.process_id,
            catalog: view.clone(),
            runtime: self.gateway.runtime.clone(),
            sequences: self.gateway.sequences.clone(),
            session_sequences: self.sequences.clone(),
            deferred: self.deferred.clone(),
            job: self.job.run(),
            memory: self.memory.clone(),
            cluster: self.gateway.cluster.clone(),
            read_only: block.read_only,
            isolation: level_name(block.isolation),
            rights: self.rights_view().unwrap_or(&view).clone(),
            state: self.state.clone(),
            lists: self.lists.clone(),
            started: self.gateway.started,
        };
        let now = block.now;
        let derived = self.settings.derived();
        let types = TypeContext { zone: derived.zone.clone(), now, style: derived.style, names: None };
        let now = wall_to_pg(self.gateway.runtime.wall());
        let mut env = Env::new(params, types, now, Arc::new(facts), self.settings.clone());
        env.is_alone = self.block.as_ref().is_some_and(|block| block.alone);
        Ok(env)
    }
}

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session")
            .field("user", &self.user)
            .field("database", &self.database)
            .field("status", &self.transaction_status())
            .finish_non_exhaustive()
    }
}

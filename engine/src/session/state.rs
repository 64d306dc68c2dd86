//! The state of a session: its identity, settings and open transaction.

use super::activity::StatementMeasurement;
use super::audit::AuditProgress;
use super::backends::Backend;
use super::cursor::SqlCursor;
use super::identity::{LoginFacts, SessionRoles};
use super::login::too_many_sessions_error;
use super::statement::environment::EnvCache;
use super::statement::named::{ChargedText, NamedStatement};
use super::statement::stamp::ValidatedPlanCache;
use super::temporary::TemporarySchemaGuard;
use super::transaction::block::TransactionBlock;
use super::transaction::commit_trace::LastCommit;
use super::{CancelHandle, Gateway, Notice, Row};
use crate::error::{Error, SqlState};
use crate::sql::types::{ObjectKind, TextStyle};
use quorate_exec::audit::SessionAudit;
use quorate_exec::catalog::store;
use quorate_exec::monitor::SessionActivity;
use quorate_exec::settings::Settings;
use quorate_exec::statistics::SessionStatistics;
use quorate_exec::{
    CursorAndStatementLists, PointQueryRunner, SessionMemory, SessionRoutines, SessionSequences, SessionState,
};
use quorate_net::runtime::Instant;
use quorate_planner::catalog::{CatalogView, DatabaseId, SearchPath};
use quorate_storage::mutation::planted;
use quorate_txn::jobs::Job;
use quorate_txn::{Attempt, LockScope};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The bytes of a statement's text that its job keeps. An idle session still has its last job, and a cursor
/// shares the text.
const MAX_JOB_TEXT_BYTES: usize = 16 << 10;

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

/// The state of a session's transaction, as ReadyForQuery reports it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    /// Outside of a transaction block.
    Idle,
    /// Inside a transaction block.
    Open,
    /// Inside a block that failed: only its end is accepted.
    Failed,
}

/// A client's session.
#[derive(quorate_derive::SendSync)]
pub struct Session {
    pub(crate) gateway: Arc<Gateway>,
    /// The login role.
    pub(crate) user: Arc<str>,
    pub(crate) identity: SessionRoles,
    pub(crate) database: Arc<str>,
    pub(super) database_id: DatabaseId,
    pub(crate) process_id: i32,
    /// Holds the process id, if it is the session's own.
    pub(super) backend: Option<Backend>,
    startup: Vec<(String, String)>,
    pub(super) settings: Arc<Settings>,
    /// The open transaction, implicit or not.
    pub(crate) block: Option<TransactionBlock>,
    /// Named statements, from PREPARE or from the wire protocol.
    pub(super) prepared: BTreeMap<String, NamedStatement>,
    /// The text of the last PREPARE, which further statements in it share.
    pub(super) prepare_text: Weak<ChargedText>,
    pub(super) controls: super::statement::controls::ControlStatementCache,
    pub(crate) notices: Vec<Notice>,
    /// The cursors and statements as the running statement sees them, if it may look.
    pub(super) lists: Option<Arc<CursorAndStatementLists>>,
    /// Cursors of DECLARE, and named portals.
    pub(super) cursors: BTreeMap<String, SqlCursor>,
    /// The rows that the Execute of the portal which is being opened asks for; 0 if none has come.
    pub(super) first_fetch_rows: usize,
    pub(crate) cancel: CancelHandle,
    pub(super) sequences: Arc<SessionSequences>,
    /// The deferred constraints of the open transaction.
    pub(super) deferred: Arc<quorate_exec::DeferredWork>,
    pub(super) state: Arc<SessionState>,
    /// The statement that runs, or ran last.
    pub(super) job: Arc<Job>,
    /// The transaction that `job` is registered with.
    job_attempt: Option<Attempt>,
    pub(super) measure: StatementMeasurement,
    pub(super) audit: AuditProgress,
    pub(super) memory: Arc<SessionMemory>,
    pub(crate) path: Arc<SearchPath>,
    pub(super) temporary: Option<TemporarySchemaGuard>,
    pub(super) environment: EnvCache,
    pub(super) stamped: ValidatedPlanCache,
    pub(super) point: PointQueryRunner,
    /// The list of rows of an earlier result, with at most one empty row, for the next result to fill.
    pub(super) spare_rows: Vec<Row>,
    /// The settings that were last reported to the client.
    told: Option<Arc<Settings>>,
    /// The last transaction that committed.
    pub(super) last_commit: Option<LastCommit>,
    pub(super) deadline: super::statement::deadline::Deadline,
    /// The token that was last sent to the client.
    pub(super) told_token: Option<String>,
    /// Whether the last transaction block that ended was committed or prepared.
    pub(super) has_kept_block: bool,
    /// The catalog that the access rules were checked with, until the next step of the login takes it.
    pub(super) login_catalog: Option<Arc<CatalogView>>,
    /// Whether the session may start as a role without LOGIN, because the node itself has chosen that role.
    pub(crate) waives_login_attribute: bool,
    /// Counts transactions, so that a COPY knows whether its own is still open.
    pub(super) serial: u64,
    /// Values of named types are exchanged as they are stored, not as text.
    pub(super) stored_values: bool,
    /// Counts streams; each is identified by its number.
    pub(super) streams: u64,
}

/// The suspended query of a routine's cursor refers to the state that holds it.
impl Drop for Session {
    fn drop(&mut self) {
        self.state.close_cursor(None);
        self.audit_logout();
    }
}

impl Session {
    /// A session that has not looked at the database yet: call [`Session::start`] before anything else.
    pub fn new(gateway: Arc<Gateway>, params: StartupParams) -> Session {
        let mut settings = Settings::new();
        settings.set_fixed("session_authorization", params.user.clone());
        gateway.cluster.presets().into_iter().for_each(|(name, value)| settings.set_fixed(name, value));
        let path = SearchPath::new(DatabaseId::default(), Vec::new());
        let cancel = CancelHandle::default();
        let memory = gateway.memory.new_session_account();
        cancel.signals().charge_to(memory.clone());
        settings.charge_to(memory.clone());
        let enters = params.process_id == 0;
        let backend = enters.then(|| gateway.backends.register(cancel.clone())).flatten();
        let process_id = backend.as_ref().map_or(params.process_id, |backend| backend.process_id);
        let user: Arc<str> = params.user.into();
        let database: Arc<str> = params.database.into();
        let audit = SessionAudit::new(user.clone(), database.clone(), process_id, memory.clone());
        Session {
            job: Job::new(process_id, user.clone(), Arc::default(), gateway.runtime.now()),
            job_attempt: None,
            state: Arc::new(SessionState::new(
                gateway.client.clone(),
                SessionActivity::new(gateway.monitor.clone()),
                audit,
                SessionStatistics::new(gateway.statistics.clone()),
                quorate_exec::SessionVectorNotes::new(gateway.vectors.clone()),
                gateway.hub.clone(),
                Box::<SessionRoutines>::default(),
                &memory,
            )),
            memory,
            measure: StatementMeasurement::default(),
            audit: AuditProgress::default(),
            gateway,
            user,
            identity: SessionRoles::default(),
            database,
            database_id: DatabaseId::default(),
            process_id,
            backend,
            startup: params.settings,
            settings: Arc::new(settings),
            block: None,
            prepared: BTreeMap::new(),
            prepare_text: Weak::new(),
            controls: Default::default(),
            notices: Vec::new(),
            lists: None,
            cursors: BTreeMap::new(),
            first_fetch_rows: 0,
            cancel,
            sequences: Arc::default(),
            deferred: Arc::default(),
            path: Arc::new(path),
            temporary: None,
            environment: EnvCache::default(),
            stamped: ValidatedPlanCache::default(),
            point: PointQueryRunner::default(),
            spare_rows: Vec::new(),
            told: None,
            last_commit: None,
            deadline: Default::default(),
            told_token: None,
            has_kept_block: false,
            login_catalog: None,
            waives_login_attribute: false,
            serial: 0,
            stored_values: false,
            streams: 0,
        }
    }

    /// Checks that role and database exist and applies the settings of the connection.
    #[crate::boxed]
    pub async fn start(&mut self) -> Result<(), Error> {
        self.log_in().await.map(drop)
    }

    /// Like `start`. Returns the facts that the session starts from, and the version of the catalog that has them.
    pub(crate) async fn log_in(&mut self) -> Result<(LoginFacts, u64), Error> {
        if self.process_id == 0 {
            return Err(too_many_sessions_error());
        }
        let mut view = self.take_login_catalog().await?;
        if view.databases().next().is_none() {
            store::bootstrap(&self.gateway.client).await?;
            view = self.current_catalog().await?;
        }
        let role = view.role_named(&self.user).cloned().ok_or_else(|| {
            Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, format!("role \"{}\" does not exist", self.user))
        })?;
        if !role.login && !self.waives_login_attribute {
            return Err(Error::new(
                SqlState::INVALID_AUTHORIZATION_SPECIFICATION,
                format!("role \"{}\" is not permitted to log in", self.user),
            ));
        }
        if *self.database == *quorate_planner::catalog::DEFAULT_TEMPLATE
            && view.database_named(&self.database).is_none()
        {
            store::create_default_template(&self.gateway.client).await?;
            view = self.current_catalog().await?;
        }
        let database = view.database_named(&self.database).ok_or_else(|| {
            Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{}\" does not exist", self.database))
        })?;
        self.check_connect_privilege(&view, &role, database.id)?;
        self.database_id = database.id;
        if *self.database != *database.name {
            // The client's name was longer than names can be.
            self.database = database.name.as_str().into();
        }
        self.cancel.set_database(database.id);
        self.identity = SessionRoles::of(&role, &view, database.id);
        let version = self.gateway.client.version().reached().to_string();
        Arc::make_mut(&mut self.settings).set_fixed("cluster_version", version);
        if let Some(level) = self.gateway.cluster.default_isolation().await? {
            Arc::make_mut(&mut self.settings).set_default("default_transaction_isolation", level)?;
        }
        for (name, value) in self.gateway.cluster.audit_settings() {
            Arc::make_mut(&mut self.settings).set_default(name, value)?;
        }
        let login = LoginFacts::new(&view, &role, database.id);
        self.apply_settings(&view, &login);
        let options = std::mem::take(&mut self.startup);
        self.apply_options(&view, options)?;
        self.settings_changed();
        self.state.activity.register_session(self.process_id, role.id.0, database.id.0, &self.state.keeper);
        Ok((login, view.version()))
    }

    /// The catalog as a transaction that begins now sees it.
    pub(crate) async fn current_catalog(&self) -> Result<Arc<CatalogView>, Error> {
        self.gateway.current_catalog().await
    }

    /// Rolls back any open transaction and releases everything. Dropping a session does the same a little later.
    #[crate::boxed]
    pub async fn end(&mut self) {
        self.state.keeper.release_session_claims();
        self.roll_back_if_open().await;
        quorate_exec::history::slots::drop_temporary(&self.state).await;
        self.prepared.clear();
        self.state.channels.unlisten_all();
        self.temporary = None;
        self.cursors.clear();
    }

    /// The state of the session's transaction.
    pub fn transaction_status(&self) -> TransactionStatus {
        match &self.block {
            Some(block) if block.explicit && block.failed => TransactionStatus::Failed,
            Some(block) if block.explicit => TransactionStatus::Open,
            _ => TransactionStatus::Idle,
        }
    }

    /// Whether the last transaction block that ended was committed or prepared, rather than rolled back.
    pub(crate) fn last_block_was_not_rolled_back(&self) -> bool {
        self.has_kept_block
    }

    /// Whether nothing at all is open, not even an implicit transaction or an advisory lock.
    pub(crate) fn has_nothing_open(&self) -> bool {
        self.block.is_none() && self.state.keeper.locked_name_count() == 0 && self.end_reason().is_none()
    }

    /// Whether anything was set for the session, by SET or `set_config`, or it has temporary objects or listens.
    pub(crate) fn has_session_local_state(&self) -> bool {
        self.settings.has_changed_settings() || self.temporary.is_some() || self.state.channels.is_listening()
    }

    /// Names something that the session's statements have left for its later ones, if there is any.
    pub(crate) fn lasting_state(&self) -> Option<&'static str> {
        let temporary = self.path.temporary.zip(self.gateway.catalog.latest());
        let has_temporary = temporary.is_some_and(|(schema, view)| view.child_objects(schema.0).next().is_some());
        let kinds = [
            (self.settings.has_session_values(), "a setting"),
            (has_temporary, "a temporary object"),
            (self.state.channels.is_listening(), "a LISTEN"),
            (self.state.keeper.has_claims(LockScope::Session), "an advisory lock"),
            (!self.prepared.is_empty(), "a prepared statement"),
            (!self.cursors.is_empty(), "a cursor"),
        ];
        kinds.into_iter().find(|(exists, _)| *exists).map(|(_, kind)| kind)
    }

    /// Discards a cancel request that came while nothing ran.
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

    /// The name of the function with this OID.
    pub(crate) fn function_name(&self, oid: u32) -> Option<String> {
        self.type_context().names.and_then(|names| names.name_of(ObjectKind::Function, oid))
    }

    /// Waits, by the clock of the session's node.
    pub async fn pause(&self, duration: Duration) {
        self.gateway.runtime.sleep(duration).await;
    }

    /// The notices raised since the last call (outside of [`Session::simple`], which sends them itself).
    pub fn notices(&mut self) -> Vec<Notice> {
        if self.notices.is_empty() {
            return Vec::new();
        }
        let least = self.settings.derived().least_severity;
        let mut notices = std::mem::take(&mut self.notices);
        notices.retain(|notice| notice.severity.is_told(least));
        notices
    }

    /// The number by which `pg_backend_pid()` and SHOW JOBS know the session.
    pub fn process_id(&self) -> i32 {
        self.process_id
    }

    /// Starts the job of a statement in the open transaction.
    pub(super) fn begin_job(&mut self, statement: Arc<str>, now: Instant) {
        let statement = if planted("statement-text-copied") {
            Arc::from(&*statement)
        } else if statement.len() > MAX_JOB_TEXT_BYTES {
            Arc::from(&statement[..statement.floor_char_boundary(MAX_JOB_TEXT_BYTES)])
        } else {
            statement
        };
        if self.job.is_running() {
            // A portal or a cursor still counts its rows there.
            self.job = Job::new(self.process_id, self.user.clone(), statement, now);
            self.job_attempt = None;
        } else {
            self.job.restart(statement, now);
        }
        self.register_job();
    }

    /// Names the session as the owner of the open transaction.
    pub(super) fn register_job(&mut self) {
        // Registering takes a lock of the whole node.
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut())
            && self.job_attempt != Some(txn.attempt())
        {
            self.job_attempt = Some(txn.attempt());
            txn.set_job(self.job.clone());
        }
    }

    /// A handle that cancels the running statement from another task.
    pub fn cancel_handle(&self) -> CancelHandle {
        self.cancel.clone()
    }

    /// The name and value of each reported setting (ParameterStatus) that changed since the last call. The first call
    /// returns all of them.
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
            "transaction_deferrable" => match self.block.as_ref().and_then(|block| block.deferrable) {
                Some(flag) => Some(if flag { "on" } else { "off" }.to_owned()),
                None => self.setting("default_transaction_deferrable"),
            },
            "cluster_version" => Some(self.gateway.client.version().reached().to_string()),
            name => self.settings.get(name).map(str::to_owned),
        }
    }

    /// The part of [`Session::type_context`] that costs nothing to ask for.
    pub fn text_style(&self) -> TextStyle {
        self.settings.derived().style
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

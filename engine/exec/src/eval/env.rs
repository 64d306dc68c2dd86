//! `Env`: the environment of synchronous evaluation, with parameters, outer rows and facts of the session.

use super::execution_cache::ExecutionCache;
use super::upcalls::Upcalls;
use crate::Row;
use crate::clock::wall_to_pg;
use crate::cluster::call::ClusterCall;
use crate::cluster::{ClusterInfo, KeyRedactor};
use crate::memory::hold::{ValueMemoryGuard, ValueOrigin};
use crate::memory::{MemoryCharge, SessionMemory};
use crate::notice::Notice;
use crate::settings::Settings;
use crate::state::batching::SubqueryBatching;
use crate::state::deferred::DeferredWork;
use crate::state::events::EventQueue;
use crate::state::lists::CursorAndStatementLists;
use crate::state::sequences::SequenceCache;
use crate::state::session::SessionState;
use parking_lot::Mutex;
use quorate_function::regexes::RegexCache;
use quorate_net::runtime::Runtime;
use quorate_planner::catalog::{ActingRole, CatalogView, DatabaseId, RoleId, SearchPath, SequenceId};
use quorate_planner::plan::RequiredPrivileges;
use quorate_txn::jobs::{Job, JobListingGuard};
use quorate_types::error::{Result, SqlState};
use quorate_types::{TypeContext, Value};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// An environment that is used again keeps room for so many parameters.
const RETAINED_PARAM_CAPACITY: usize = 64;

/// Facts of a session that stay the same while a statement runs.
#[derive(Clone, quorate_derive::SendSync)]
pub struct SessionInfo {
    /// The role whose rights count.
    pub actor: Arc<ActingRole>,
    /// The role that connected.
    pub login: RoleId,
    /// The session's role after SET SESSION AUTHORIZATION.
    pub session: RoleId,
    /// The name of the session's role.
    pub session_user: Arc<str>,
    /// The database's name.
    pub database: Arc<str>,
    /// The database.
    pub database_id: DatabaseId,
    /// Where names without schema are looked for.
    pub search_path: Arc<SearchPath>,
    /// The number by which clients know the session.
    pub process_id: i32,
    /// The catalog that the statement was planned with.
    pub catalog: Arc<CatalogView>,
    /// Clock and randomness.
    pub runtime: Runtime,
    /// Sequences of this node.
    pub sequences: Arc<SequenceCache>,
    /// Sequences of this session.
    pub session_sequences: Arc<SessionSequences>,
    /// The deferred constraints of the transaction.
    pub deferred: Arc<DeferredWork>,
    /// Counts the progress of the statement.
    pub job: Arc<Job>,
    /// Memory that this session holds.
    pub memory: Arc<SessionMemory>,
    /// Nodes, ranges and join tokens.
    pub cluster: Arc<dyn ClusterInfo>,
    /// Whether the transaction may not write.
    pub read_only: bool,
    /// Whether the transaction was declared DEFERRABLE, or NOT DEFERRABLE.
    pub deferrable: Option<bool>,
    /// The transaction's isolation level, as SHOW prints it.
    pub isolation: &'static str,
    /// The catalog whose rights count: the newest one, with the transaction's own changes and with the last state of the objects
    /// that have been dropped from `catalog`.
    pub rights: Arc<CatalogView>,
    /// Whether the transaction reads AS OF a point in the past.
    pub is_as_of: bool,
    /// The locks of the session, and the ID of its transaction.
    pub state: Arc<SessionState>,
    /// The cursors and prepared statements of the session, if the statement may look at them.
    pub lists: Option<Arc<CursorAndStatementLists>>,
    /// When the node started, in microseconds since 2000.
    pub started: i64,
    /// The layers above evaluation.
    pub upcalls: &'static dyn Upcalls,
}

impl SessionInfo {
    /// The current role as a reader of keys.
    pub(crate) fn key_redactor(&self) -> KeyRedactor<'_> {
        KeyRedactor { actor: &self.actor, catalog: &self.catalog, rights: &self.rights }
    }

    /// Fails unless the current role may run a plan that was made with its catalog.
    pub(crate) fn check_privileges(&self, needs: &RequiredPrivileges) -> Result<()> {
        needs.check_for_older_catalog(&self.rights, &self.catalog, &self.actor, self.is_as_of)
    }
}

/// The last values that a session took from sequences. The lock is held for one look-up, inside no other.
#[derive(Debug, Default)]
pub struct SessionSequences {
    /// The last value of each sequence, and the sequence that `nextval` was last called for.
    pub values: Mutex<(BTreeMap<SequenceId, i64>, Option<SequenceId>)>,
    /// The sequences that the open transaction drops. The node keeps their values until it commits.
    pub dropped: Mutex<Vec<SequenceId>>,
}

/// Everything that evaluating an expression may look at.
#[derive(quorate_derive::SendOnly)]
pub struct Env {
    /// `$1`, `$2`, ...
    pub params: Vec<Value>,
    /// Values of subqueries that ran before the body, or the errors that reading them raises.
    pub init: Vec<std::result::Result<Value, (SqlState, String)>>,
    /// The snapshot that the statement's queries and stable functions read. A volatile routine has none: each of its
    /// statements takes its own.
    pub snapshot: Option<quorate_txn::StatementSnapshot>,
    /// Rows of enclosing Applies, the nearest last.
    pub outer: Vec<Row>,
    /// The distinct outer values of the dependent join whose pass is running.
    pub(crate) outer_values: Vec<Row>,
    /// Time zone, time of the transaction, names for `regclass`.
    pub types: TypeContext,
    /// Time of the statement, in microseconds since 2000.
    pub statement_time: i64,
    /// The session.
    pub facts: Arc<SessionInfo>,
    /// Keeps the statement in SHOW JOBS.
    running: Option<JobListingGuard>,
    /// Compiled patterns.
    pub regexes: RegexCache,
    /// Values of the [`Expr::Share`]s under evaluation, the innermost last.
    ///
    /// [`Expr::Share`]: quorate_planner::plan::Expr::Share
    pub shared: RefCell<Vec<Value>>,
    /// Large values that the expressions under evaluation have computed.
    pub(crate) operands: super::operands::OperandMemory,
    /// Cached sets and relations that were used more than once.
    pub kept: ExecutionCache,
    /// Memory for rows that stay until the statement ends.
    pub memory: MemoryCharge,
    /// The side effects and pending requests of evaluation.
    pub effects: RefCell<EvalEffects>,
    /// Work that written rows leave for the end of the statement.
    pub events: EventQueue,
    /// The session's settings, as the statement found them.
    pub settings: Arc<Settings>,
    /// Volatile expressions are evaluated for one row at a time, so that rows which are never asked for have no effects.
    pub row_by_row: bool,
    /// For the query of a cursor: the rows that the running fetch still wants locked.
    pub(crate) asked_rows: Option<u64>,
    /// The statement's position in the stack of routine calls.
    pub(crate) nesting: super::CallNesting,
    /// Whether the statement is a transaction of its own.
    pub is_alone: bool,
    /// The reads that the runs of a subquery share, while one of them is running.
    pub(crate) batching: Option<Box<SubqueryBatching>>,
    /// The measurements of EXPLAIN ANALYZE.
    pub(crate) profile: Option<Box<super::profile::ExecutionProfile>>,
}

/// The side effects and pending requests of evaluation.
#[derive(Default)]
pub struct EvalEffects {
    /// A sequence for which `nextval` had no cached value. The caller fetches some, and evaluates again.
    pub wanted_sequence: Option<SequenceId>,
    /// How often the statement has fetched sequence values.
    pub refills: u32,
    /// Whether `nextval` has taken a value.
    has_drawn: bool,
    /// The values that `nextval` returned for the current row, in order, and how many of them this attempt has
    /// replayed.
    pub taken: (Vec<(SequenceId, i64)>, usize),
    /// The values of sequences that the statement has drawn before it had an S; `None` if its start was not deferred.
    pub(crate) revocable: Option<Vec<SequenceDraw>>,
    /// A cluster call that a function needs. The caller performs it, and evaluates again.
    pub wanted_call: Option<ClusterCall>,
    /// The results of the current row's cluster calls, in order, and how many of them this attempt has replayed.
    pub answers: (Vec<Value>, usize),
    /// For `quorate.node_of`: the end of each range of tables, in order, with its leader.
    pub leaders: Vec<(Vec<u8>, Option<u64>)>,
    /// Microseconds that `pg_sleep` has asked to wait.
    pub sleep: u64,
    /// Settings after `set_config`.
    pub settings: Option<Settings>,
    /// An advisory lock was granted.
    pub has_locked: bool,
    pub notices: Vec<Notice>,
    pub(crate) notice_memory: super::notice::NoticeMemory,
    /// The effects left by routines.
    pub nested: super::NestedEffects,
}

/// A value of a sequence, and the session's `currval` and `lastval` before it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SequenceDraw {
    pub sequence: SequenceId,
    pub value: i64,
    pub before: (Option<i64>, Option<SequenceId>),
}

impl EvalEffects {
    /// The next value of a sequence for the current row: the one that an earlier attempt got for the same call, or else
    /// a new one from `take`.
    pub fn next_value(&mut self, id: SequenceId, take: impl FnOnce() -> Option<i64>) -> Option<i64> {
        let (taken, place) = &mut self.taken;
        let value = match taken.get(*place) {
            Some((known, value)) if *known == id => *value,
            _ => {
                taken.truncate(*place);
                let value = take()?;
                taken.push((id, value));
                self.has_drawn = true;
                value
            }
        };
        *place += 1;
        Some(value)
    }

    /// Whether the statement has drawn from a sequence or changed a setting.
    pub(crate) fn outlasts_statement(&self) -> bool {
        self.has_drawn || self.settings.is_some() || self.nested.settings.is_some()
    }

    /// Ends the evaluation of a row, and drops the results of its cluster calls.
    pub fn clear_call_results(&mut self) {
        self.taken.0.clear();
        self.taken.1 = 0;
        if !self.answers.0.is_empty() {
            self.answers = Default::default();
        }
    }
}

impl Env {
    /// The environment of one statement.
    pub fn new(
        params: Vec<Value>,
        types: TypeContext,
        statement_time: i64,
        facts: Arc<SessionInfo>,
        settings: Arc<Settings>,
    ) -> Env {
        Env {
            params,
            init: Vec::new(),
            snapshot: None,
            outer: Vec::new(),
            outer_values: Vec::new(),
            types,
            statement_time,
            memory: facts.memory.reserve("the rows of a statement"),
            running: Some(facts.job.run()),
            facts,
            regexes: RegexCache::default(),
            shared: RefCell::default(),
            operands: Default::default(),
            kept: ExecutionCache::default(),
            effects: RefCell::default(),
            events: EventQueue::default(),
            settings,
            row_by_row: false,
            asked_rows: None,
            nesting: Default::default(),
            is_alone: false,
            batching: None,
            profile: None,
        }
    }

    /// Drops all that the statement has left, so that the session can [restart](Env::restart) it for the next one.
    pub fn clear(&mut self) {
        // Every field is named, so that a new one has to say whether it outlasts a statement.
        let Env {
            params,
            init,
            snapshot,
            outer,
            outer_values,
            running,
            regexes,
            shared,
            operands,
            kept,
            memory,
            effects,
            events,
            row_by_row,
            asked_rows,
            nesting,
            batching,
            profile,
            // The session sets these.
            types: _,
            statement_time: _,
            facts: _,
            settings: _,
            is_alone: _,
        } = self;
        params.clear();
        params.shrink_to(RETAINED_PARAM_CAPACITY);
        free_list(init);
        free_list(outer);
        free_list(outer_values);
        free_list(shared.get_mut());
        if !kept.is_empty() {
            *kept = ExecutionCache::default();
        }
        if events.is_dirty() {
            *events = EventQueue::default();
        }
        memory.clear();
        *regexes = RegexCache::default();
        *operands = Default::default();
        *effects.get_mut() = EvalEffects::default();
        *nesting = Default::default();
        *running = None;
        (*batching, *profile) = (None, None);
        (*snapshot, *row_by_row, *asked_rows) = (None, false, None);
    }

    /// Begins another statement after [`Env::clear`]. The facts must be those of that statement.
    pub fn restart(&mut self, params: &[Value]) {
        self.params.extend_from_slice(params);
        self.running = Some(self.facts.job.run());
    }

    /// Replaces the parameters, and forgets the values that were computed from them.
    pub(crate) fn set_params(&mut self, params: Vec<Value>) {
        self.params = params;
        self.kept = ExecutionCache::default();
    }

    /// Drops the cached sets before variables are read that may have changed. The sets are keyed by address.
    #[inline]
    pub(crate) fn forget_cached_sets(&mut self) {
        if !self.kept.is_empty() {
            self.kept = ExecutionCache::default();
        }
    }

    /// An empty reservation of memory for the running operator.
    pub fn new_memory_charge(&self, purpose: &'static str) -> MemoryCharge {
        let mut memory = self.facts.memory.reserve(purpose);
        let gauges = self.profile.as_ref().and_then(|profile| profile.gauges());
        memory.configure(self.settings.derived().operator_memory, gauges);
        memory
    }

    /// The time now, in microseconds since 2000.
    pub fn clock_micros(&self) -> i64 {
        wall_to_pg(self.facts.runtime.wall_clock_micros())
    }

    /// The value of a setting that belongs to the open transaction.
    pub fn transaction_setting(&self, name: &str) -> Option<&'static str> {
        match name {
            "transaction_isolation" => Some(self.facts.isolation),
            "transaction_read_only" => Some(if self.facts.read_only { "on" } else { "off" }),
            "transaction_deferrable" => {
                let by_default = || self.settings.get("default_transaction_deferrable") == Some("on");
                Some(if self.facts.deferrable.unwrap_or_else(by_default) { "on" } else { "off" })
            }
            _ => None,
        }
    }

    /// The setting of this name, as `set_config` left it.
    pub fn setting(&self, name: &str) -> Option<String> {
        if let Some(value) = self.transaction_setting(name) {
            return Some(value.to_owned());
        }
        let effects = self.effects.borrow();
        effects.settings.as_ref().unwrap_or(&self.settings).get(name).map(str::to_owned)
    }
}

/// Frees a list, which most statements have not used.
fn free_list<T>(list: &mut Vec<T>) {
    if list.capacity() > 0 {
        *list = Vec::new();
    }
}

/// Up to this depth of nested calls, rows in flight between operators are not charged, as in the outermost statement.
const MAX_UNCHARGED_CALL_DEPTH: u32 = 2;

impl Env {
    /// Whether this statement may be one level of a recursion, where every level has rows in flight between its
    /// operators.
    #[inline]
    pub(crate) fn may_recurse(&self) -> bool {
        self.is_deeply_nested() && self.nesting.plan.is_some()
    }

    /// Whether so many calls enclose it that even small buffers add up.
    #[inline]
    pub(crate) fn is_deeply_nested(&self) -> bool {
        self.nesting.depth > MAX_UNCHARGED_CALL_DEPTH
    }

    /// Charges the memory of values that are held while a routine is called.
    pub(crate) fn charge_held_values(&self, values: &[Value]) -> Result<Option<ValueMemoryGuard>> {
        self.facts
            .memory
            .hold_all(values, if self.nesting.depth == 0 { ValueOrigin::Statement } else { ValueOrigin::Routine })
    }
}

//! The state that passes between a statement and the routines and statements inside it.
//!
//! Only one of them runs at a time, so they share one `EvalEffects`, which moves to the innermost. Changes of settings and of the
//! catalog travel in it; each level [follows](sync_env_with_effects) them when it resumes, and the session adopts them at the end.

use super::in_use::refuse_in_use;
use crate::authority::RoleSource;
use crate::eval::{Env, SessionInfo};
use crate::program::CalledRoutines;
use crate::settings::Settings;
use crate::state::deferred::DeferredMark;
use quorate_planner::catalog::{ActingRole, CatalogNames, CatalogView, SchemaId, SearchPath, TableId};
use quorate_planner::plan::Plan;
use quorate_types::error::{Error, Result, wants_restart};
use quorate_types::{TypeContext, Value};
use std::cell::Cell;
use std::ops::Range;
use std::sync::Arc;

/// The position of an `Env` in the stack of running calls and statements.
#[derive(Default)]
pub struct CallNesting {
    pub calls: CalledRoutines,
    /// The plan of its statement, if that may call routines.
    pub plan: Option<Arc<Plan>>,
    /// The number of enclosing triggers.
    pub triggers: u32,
    /// The number of enclosing calls.
    pub depth: u32,
    /// Whether evaluation cannot wait here, and so has no transaction.
    pub is_detached: bool,
    /// Whether the outermost statement cannot start again, so that a step which meets a newer row is repeated alone.
    pub(crate) retries_steps: bool,
    pub authority: RoleSource,
    /// The authority and role of its statement, while a step of that runs as an owner.
    pub(crate) issuer: Option<(RoleSource, Arc<ActingRole>)>,
    /// Whether the routines that it calls directly need no EXECUTE.
    pub(crate) skips_execute: Cell<bool>,
    /// For a statement: the positions of the writes that its functions and triggers have made in the transaction,
    /// ascending.
    inner_writes: Vec<Range<u64>>,
    /// Values of parts of the expression under evaluation, by the addresses of the parts.
    pub(crate) awaited: Vec<(usize, Value)>,
    /// For the outermost statement: the state before its first call.
    start: Option<DeferredWorkCheckpoint>,
    /// For the outermost statement: whether routines had cursors open then.
    has_cursors: bool,
}

impl CallNesting {
    /// The value of a part of an expression, if it has been waited for.
    #[inline]
    pub fn value_of(&self, part: &quorate_planner::plan::Expr) -> Option<&Value> {
        let address = std::ptr::from_ref(part).addr();
        self.awaited.iter().find(|(known, _)| *known == address).map(|(_, value)| value)
    }

    /// Notes the writes of a call that has returned.
    pub(crate) fn add_inner_writes(&mut self, positions: Range<u64>) {
        match self.inner_writes.last_mut() {
            _ if positions.is_empty() || self.plan.is_none() => {}
            Some(last) if last.end == positions.start => last.end = positions.end,
            _ => self.inner_writes.push(positions),
        }
    }

    /// Whether a function or trigger of this statement has written anything.
    pub fn has_inner_writes(&self) -> bool {
        !self.inner_writes.is_empty()
    }

    /// Whether a function or trigger of this statement has made the write at a position.
    pub fn is_inner_write(&self, position: u64) -> bool {
        let later = self.inner_writes.partition_point(|positions| positions.end <= position);
        self.inner_writes.get(later).is_some_and(|positions| positions.contains(&position))
    }

    /// Whether this is the outermost statement, and it has called a routine.
    pub fn has_called_routine(&self) -> bool {
        self.start.is_some()
    }
}

/// The effects of routines that outlast their calls.
#[derive(Default)]
pub struct NestedEffects {
    pub settings: Option<Arc<Settings>>,
    pub catalog: Option<Arc<CatalogView>>,
    /// The temporary schema, if it was made for the session.
    pub temporary: Option<SchemaId>,
    /// Roles or rights were changed.
    pub changes_rights: bool,
    /// A table that DDL has closed. The statement fails, waits for the table, and restarts.
    pub closed: Option<TableId>,
    /// Whether a lock was granted or a wait has passed since the transaction chose its snapshot.
    pub(crate) is_behind: bool,
    /// The size of the notices that were raised.
    pub(crate) notice_bytes: usize,
}

/// The work that waits for the end of the transaction, at one moment.
#[derive(Clone, Copy)]
pub(crate) struct DeferredWorkCheckpoint {
    deferred: DeferredMark,
    cursors: u64,
    listens: usize,
}

impl DeferredWorkCheckpoint {
    pub(crate) fn of(facts: &SessionInfo) -> DeferredWorkCheckpoint {
        DeferredWorkCheckpoint {
            deferred: facts.deferred.savepoint_mark(),
            cursors: facts.state.routines.cursor_mark(),
            listens: facts.state.channels.savepoint_mark(),
        }
    }

    pub(crate) fn restore(self, facts: &SessionInfo) {
        facts.deferred.rollback_to(self.deferred);
        facts.state.channels.rollback_to(self.listens);
        facts.state.routines.close_cursors_since(self.cursors);
    }
}

/// The state of an `Env` and its session at one moment, apart from writes and locks.
#[derive(Clone)]
pub(crate) struct SavedEnv {
    checkpoint: DeferredWorkCheckpoint,
    env: (Arc<SessionInfo>, Arc<Settings>, TypeContext),
    changed: (Option<Arc<Settings>>, Option<Arc<CatalogView>>, Option<SchemaId>),
}

impl SavedEnv {
    pub fn of(env: &mut Env) -> SavedEnv {
        let nested = &env.effects.get_mut().nested;
        SavedEnv {
            checkpoint: DeferredWorkCheckpoint::of(&env.facts),
            env: (env.facts.clone(), env.settings.clone(), env.types.clone()),
            changed: (nested.settings.clone(), nested.catalog.clone(), nested.temporary),
        }
    }

    pub fn restore(self, env: &mut Env) -> Result<()> {
        (env.facts, env.settings, env.types) = self.env;
        self.checkpoint.restore(&env.facts);
        let effects = env.effects.get_mut();
        (effects.nested.settings, effects.nested.catalog, effects.nested.temporary) = self.changed;
        (effects.settings, effects.wanted_call, effects.wanted_sequence) = (None, None, None);
        effects.clear_call_results();
        env.shared.get_mut().clear();
        sync_env_with_effects(env)
    }
}

impl Env {
    /// The `Env` of a call or statement inside this one.
    pub(crate) fn nested_env(&self, params: Vec<Value>) -> Env {
        let mut inner =
            Env::new(params, self.types.clone(), self.statement_time, self.facts.clone(), self.settings.clone());
        let CallNesting { triggers, depth, is_detached, retries_steps, authority, .. } = self.nesting;
        let skips_execute = self.nesting.skips_execute.clone();
        inner.nesting = CallNesting {
            triggers,
            depth,
            is_detached,
            retries_steps,
            authority,
            skips_execute,
            ..CallNesting::default()
        };
        inner.snapshot = self.snapshot;
        inner
    }

    /// Whether each row must reach the statement before a volatile function is called for the next one.
    pub(crate) fn calls_row_by_row(&self) -> bool {
        self.row_by_row && self.nesting.calls.may_write()
    }

    /// Whether it runs for the fetch of a cursor, which has entered its partitions when it was opened.
    pub(crate) fn is_cursor_fetch(&self) -> bool {
        self.asked_rows.is_some()
    }

    /// Passes control to an `Env` inside this one, or takes it back.
    pub(crate) fn swap_state_with(&mut self, inner: &mut Env) {
        std::mem::swap(self.effects.get_mut(), inner.effects.get_mut());
        std::mem::swap(&mut self.regexes, &mut inner.regexes);
    }

    /// Prepares for a call.
    pub(crate) fn prepare_for_call(&mut self) -> Result<()> {
        if self.nesting.depth == 0 && self.nesting.start.is_none() {
            self.nesting.start = Some(DeferredWorkCheckpoint::of(&self.facts));
            self.nesting.has_cursors = self.facts.state.routines.begin_statement();
        }
        sync_env_with_effects(self)
    }

    /// Undoes the FETCH and CLOSE of the routines of a statement that will start again. Other errors leave them, as in PostgreSQL.
    pub(crate) fn rewind_cursors(&mut self, error: &Error) {
        if std::mem::take(&mut self.nesting.has_cursors) && wants_restart(error) {
            self.facts.state.routines.restart_statement();
        }
    }
}

/// Brings an `Env` up to date with the settings and the catalog in its effects.
pub(crate) fn sync_env_with_effects(env: &mut Env) -> Result<()> {
    let effects = env.effects.get_mut();
    if let Some(settings) = effects.settings.take() {
        effects.nested.settings = Some(Arc::new(settings));
    }
    let settings = effects.nested.settings.as_ref().filter(|new| !Arc::ptr_eq(new, &env.settings)).cloned();
    let catalog = effects.nested.catalog.as_ref().filter(|new| !Arc::ptr_eq(new, &env.facts.catalog)).cloned();
    if settings.is_none() && catalog.is_none() {
        return Ok(());
    }
    if let (Some(new), Some(plan)) = (&catalog, &env.nesting.plan) {
        refuse_in_use(plan, &env.facts.catalog, new)?;
    }
    if let Some(settings) = settings {
        let before = std::mem::replace(&mut env.settings, settings);
        env.sync_role_with_settings(&before);
    }
    recompute_derived_state(env, catalog);
    Ok(())
}

/// Recomputes the state that depends on the settings, the catalog and the authority.
pub(crate) fn recompute_derived_state(env: &mut Env, catalog: Option<Arc<CatalogView>>) {
    let mut facts = SessionInfo::clone(&env.facts);
    if let Some(catalog) = catalog {
        facts.rights = match Arc::ptr_eq(&facts.rights, &facts.catalog) {
            true => catalog.clone(),
            false => Arc::new(facts.rights.with_changes(&facts.catalog, &catalog)),
        };
        facts.catalog = catalog;
    }
    let role = env.nesting.authority.role().unwrap_or(facts.actor.role);
    facts.actor = Arc::new(ActingRole::new(&facts.rights, facts.database_id, role));
    let derived = env.settings.derived();
    let path = SearchPath {
        database: facts.database_id,
        schemas: facts.rights.usable_schemas(&facts.actor, facts.database_id, &derived.search_path),
        temporary: env.effects.get_mut().nested.temporary.or(facts.search_path.temporary),
        skips_temporary: facts.search_path.skips_temporary,
    };
    if *facts.search_path != path {
        facts.search_path = Arc::new(path.clone());
    }
    let (escapes_bytea, records) = (derived.escapes_bytea, Some(facts.state.records.clone()));
    let names = CatalogNames { view: facts.catalog.clone(), path, actor: None, escapes_bytea, records };
    (env.types.zone, env.types.style) = (derived.zone.clone(), derived.style);
    env.types.names = Some(Arc::new(names));
    env.facts = Arc::new(facts);
}

/// Undoes the effects, other than writes, of the calls of a failed statement.
pub fn undo_call_effects(env: &mut Env) {
    let Some(start) = env.nesting.start.take() else { return };
    start.restore(&env.facts);
    let nested = &mut env.effects.get_mut().nested;
    *nested = NestedEffects { closed: nested.closed, ..NestedEffects::default() };
}

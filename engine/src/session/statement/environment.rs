//! The environment of a statement's expressions, of which a session keeps the parts that seldom change.
//!
//! Statements with operators take turns on one `Env`, which is large. A portal takes it along, and the next statement makes another.
//!
//! Facts and names hold many references to state that all sessions of a node share. Updating those reference counts for
//! each statement would write to the same cache lines from all threads.
//!
//! Invariant: a kept part is compared with the session each time that it is used, so nothing has to invalidate it.

use crate::error::Error;
use crate::session::Session;
use crate::session::transaction::block::TransactionBlock;
use crate::sql::types::{TypeContext, Value};
use parking_lot::Mutex;
use quorate_exec::{Env, Executor, SessionInfo, wall_to_pg};
use quorate_planner::catalog::names::CatalogNames;
use quorate_planner::catalog::{ActingRole, CatalogView, RoleId, SearchPath};
use std::sync::Arc;

/// The parts of the last environment. The mutexes are never contended; they let a session make one without `&mut`.
#[derive(Default)]
pub(in crate::session) struct EnvCache {
    /// The cleared environment of the last statement. It has facts of its own.
    spare: Mutex<Option<Box<Env>>>,
    facts: Mutex<Option<Arc<SessionInfo>>>,
    /// Names for `regclass` with the path that they were made for: of expressions, and of values from the client.
    names: [Mutex<Option<(Arc<CatalogNames>, Arc<SearchPath>)>>; 2],
    /// The role as which the starting statement runs all code, if it is a subscription's.
    pub(in crate::session) restricted_to: Option<RoleId>,
}

impl EnvCache {
    /// Takes back a cleared environment.
    pub(super) fn recycle(&mut self, env: Box<Env>) {
        *self.spare.get_mut() = Some(env);
    }

    /// Drops the kept environment after a change of the settings. It would keep the old ones charged to the session, and would make each
    /// further SET copy the new ones.
    pub(in crate::session) fn release_settings(&mut self) {
        *self.spare.get_mut() = None;
    }
}

/// Makes `kept` point to `current`.
fn repoint_arc<T: ?Sized>(kept: &mut Arc<T>, current: &Arc<T>) {
    if !Arc::ptr_eq(kept, current) {
        *kept = Arc::clone(current);
    }
}

impl Session {
    /// The current settings for writing values as text and parsing them.
    pub fn type_context(&self) -> TypeContext {
        let derived = self.settings.derived();
        let names = |view: &Arc<CatalogView>| self.catalog_names(view, Some(&self.identity.actor)) as _;
        TypeContext {
            zone: derived.zone.clone(),
            now: self
                .block
                .as_ref()
                .map_or_else(|| wall_to_pg(self.gateway.runtime.wall_clock_micros()), |block| block.now),
            style: derived.style,
            names: match self.block.as_ref().and_then(|block| block.view.as_ref()) {
                Some(view) => Some(names(view)),
                None => self.gateway.catalog.latest().as_ref().map(names),
            },
        }
    }

    fn catalog_names(&self, view: &Arc<CatalogView>, actor: Option<&Arc<ActingRole>>) -> Arc<CatalogNames> {
        let escapes_bytea = self.settings.derived().escapes_bytea;
        let mut kept = self.environment.names[usize::from(actor.is_some())].lock();
        if let Some((names, path)) = &*kept
            && names.escapes_bytea == escapes_bytea
            && Arc::ptr_eq(&names.view, view)
            && Arc::ptr_eq(path, &self.path)
            && names.actor.as_ref().map(Arc::as_ptr) == actor.map(Arc::as_ptr)
        {
            return names.clone();
        }
        let (view, path, actor) = (view.clone(), self.path.as_ref().clone(), actor.cloned());
        let records = Some(self.state.records.clone());
        let names = Arc::new(CatalogNames { view, path, actor, escapes_bytea, records });
        *kept = Some((names.clone(), self.path.clone()));
        names
    }

    /// The environment of a statement's expressions; a transaction must be open.
    pub(in crate::session) fn env(&self, params: Vec<Value>) -> Result<Env, Error> {
        let mut env = self.env_without_names(params)?;
        self.add_names_and_role(&mut env)?;
        Ok(env)
    }

    /// Like [`Session::env`], in the place of the last statement's. The caller [gives it back](EnvCache::recycle).
    pub(super) fn reused_env(&mut self, params: &[Value]) -> Result<Box<Env>, Error> {
        let Some(mut env) = self.environment.spare.get_mut().take() else { return self.new_boxed_env(params) };
        let (block, view) = self.block_with_view()?;
        self.update_session_facts(&mut env.facts, block, view);
        repoint_arc(&mut env.settings, &self.settings);
        (env.types, env.statement_time, env.is_alone) =
            (self.type_context_for(block), self.statement_time(block), block.alone);
        env.restart(params);
        self.add_names_and_role(&mut env)?;
        Ok(env)
    }

    #[cold]
    fn new_boxed_env(&self, params: &[Value]) -> Result<Box<Env>, Error> {
        self.env(params.to_vec()).map(Box::new)
    }

    /// Adds the names of the catalog's objects, and the role of a subscription.
    fn add_names_and_role(&self, env: &mut Env) -> Result<(), Error> {
        env.types.names = Some(self.catalog_names(&env.facts.catalog, None));
        self.environment.restricted_to.map_or(Ok(()), |owner| env.run_restricted_as(owner))
    }

    /// Like [`Session::env`], for a statement that reads its first row later but must see the current state.
    pub(in crate::session) fn env_with_snapshot(&self, params: Vec<Value>) -> Result<Env, Error> {
        let mut env = self.env(params)?;
        env.snapshot = self.block.as_ref().and_then(|block| block.txn.as_ref()).map(|txn| txn.snapshot());
        Ok(env)
    }

    /// Like [`Session::env`], for expressions that need no names of the catalog's objects.
    pub(super) fn env_without_names(&self, params: Vec<Value>) -> Result<Env, Error> {
        let (block, view) = self.block_with_view()?;
        let mut kept = self.environment.facts.lock();
        let facts = kept.get_or_insert_with(|| Arc::new(self.initial_session_facts(view)));
        self.update_session_facts(facts, block, view);
        let (types, began) = (self.type_context_for(block), self.statement_time(block));
        let mut env = Env::new(params, types, began, facts.clone(), self.settings.clone());
        env.is_alone = block.alone;
        Ok(env)
    }

    fn block_with_view(&self) -> Result<(&TransactionBlock, &Arc<CatalogView>), Error> {
        let block = self.block.as_ref().ok_or_else(|| Error::internal("no transaction is open"))?;
        Ok((block, block.view.as_ref().ok_or_else(|| Error::internal("the transaction has no catalog"))?))
    }

    fn type_context_for(&self, block: &TransactionBlock) -> TypeContext {
        let derived = self.settings.derived();
        TypeContext { zone: derived.zone.clone(), now: block.now, style: derived.style, names: None }
    }

    fn statement_time(&self, block: &TransactionBlock) -> i64 {
        if block.alone && block.statements == 0 {
            block.now
        } else {
            wall_to_pg(self.gateway.runtime.wall_clock_micros())
        }
    }

    /// Brings the facts of an earlier statement up to date. They are copied if a portal or a cursor still has them.
    fn update_session_facts(&self, shared: &mut Arc<SessionInfo>, block: &TransactionBlock, view: &Arc<CatalogView>) {
        // Every field is named, so that a new one has to say whether it changes.
        let SessionInfo {
            actor,
            login,
            session,
            session_user,
            database_id,
            search_path,
            catalog,
            job,
            read_only,
            deferrable,
            isolation,
            rights,
            is_as_of,
            lists,
            database,
            process_id: _,
            runtime: _,
            sequences: _,
            session_sequences,
            deferred,
            memory: _,
            cluster: _,
            state: _,
            started: _,
            upcalls: _,
        } = Arc::make_mut(shared);
        repoint_arc(actor, &self.identity.actor);
        repoint_arc(session_user, &self.identity.session_user);
        repoint_arc(database, &self.database);
        repoint_arc(search_path, &self.path);
        repoint_arc(catalog, view);
        repoint_arc(rights, self.rights_view().unwrap_or(view));
        repoint_arc(job, &self.job);
        repoint_arc(session_sequences, &self.sequences);
        repoint_arc(deferred, &self.deferred);
        lists.clone_from(&self.lists);
        (*login, *session, *database_id) = (self.identity.login, self.identity.session_role(), self.database_id);
        *deferrable = block.deferrable;
        (*read_only, *isolation, *is_as_of) = (block.read_only, block.level().name(), block.as_of.is_some());
    }

    fn initial_session_facts(&self, view: &Arc<CatalogView>) -> SessionInfo {
        SessionInfo {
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
            job: self.job.clone(),
            memory: self.memory.clone(),
            cluster: self.gateway.cluster.clone(),
            read_only: false,
            deferrable: None,
            isolation: "",
            rights: view.clone(),
            is_as_of: false,
            state: self.state.clone(),
            lists: None,
            started: self.gateway.started,
            upcalls: &Executor,
        }
    }
}

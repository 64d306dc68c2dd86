//! The state that passes between a statement and the routines and statements inside it.
//!
//! Only one of them runs at a time, so they share one `Effects`, which moves to the innermost. Changes of settings and of the
//! catalog travel in it; each level [follows](follow) them when it goes on, and the session adopts them at the end.

use super::authority::Authority;
use crate::dml::DeferredMark;
use crate::settings::Settings;
use crate::{CatalogChange, Env, Facts, Outcome, Run};
use quorate_planner::catalog::acl::Rights;
use quorate_planner::catalog::{Actor, CatalogNames, CatalogView, SchemaId, SearchPath, TableId};
use quorate_planner::plan::{Ddl, Need, Plan, PlanBody};
use quorate_txn::{Client, Transaction};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The routines that the expressions of a plan call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Calls {
    #[default]
    None,
    /// Only such as write nothing.
    Stable,
    /// Some that may write.
    Volatile,
    /// The same, in a plan that reads tables.
    BesideScans,
}

impl Calls {
    pub fn of(plan: &Plan) -> Calls {
        let call = |need: &Need| if let Need::Call { is_volatile } = need { Some(*is_volatile) } else { None };
        let reads = |need: &Need| matches!(need, Need::Rows { rights, .. } if rights.has(Rights::SELECT));
        match plan.needs.iter().filter_map(call).max() {
            None => Calls::None,
            Some(false) => Calls::Stable,
            Some(true) if plan.needs.iter().any(reads) => Calls::BesideScans,
            Some(true) => Calls::Volatile,
        }
    }

    pub fn may_write(self) -> bool {
        self >= Calls::Volatile
    }
}

/// The place of an `Env` among the calls and statements that are under way.
#[derive(Default)]
pub struct Nesting {
    pub calls: Calls,
    /// The plan of its statement, if that may call routines.
    pub plan: Option<Arc<Plan>>,
    /// Triggers around it.
    pub triggers: u32,
    /// Calls around it.
    pub depth: u32,
    /// It is evaluated where nothing can wait, and so has no transaction.
    pub is_detached: bool,
    pub authority: Authority,
    /// The authority and role of its statement, while a step of that runs as an owner.
    pub(super) issuer: Option<(Authority, Arc<Actor>)>,
    /// The routines that it calls itself need no EXECUTE.
    pub(super) skips_execute: bool,
    /// A statement around it is still reading.
    pub(super) is_beside_scan: bool,
    /// Values of parts of the expression under evaluation, by the addresses of the parts.
    pub(super) awaited: Vec<(usize, Value)>,
    /// Of the outermost statement, the state before its first call.
    start: Option<Checkpoint>,
}

impl Nesting {
    /// The value of a part of an expression, if it has been waited for.
    #[inline]
    pub fn value_of(&self, part: &quorate_planner::plan::Expr) -> Option<&Value> {
        let address = std::ptr::from_ref(part).addr();
        self.awaited.iter().find(|(known, _)| *known == address).map(|(_, value)| value)
    }

    /// Whether this is the outermost statement, and it has called a routine.
    pub fn has_called(&self) -> bool {
        self.start.is_some()
    }
}

/// The effects of routines that outlast their calls.
#[derive(Default)]
pub struct Nested {
    pub settings: Option<Arc<Settings>>,
    pub catalog: Option<Arc<CatalogView>>,
    /// The temporary schema, if it was made for the session.
    pub temporary: Option<SchemaId>,
    /// Roles or rights were changed.
    pub changes_rights: bool,
    /// A table that DDL has closed; the statement fails, waits for it, and begins anew.
    pub closed: Option<TableId>,
    /// A lock was granted, or time was waited, since the transaction chose what it reads.
    pub(crate) is_behind: bool,
    /// The tables of which rows were changed or deleted.
    pub(crate) written: BTreeSet<TableId>,
    /// The size of the notices that were raised.
    pub(crate) notice_bytes: usize,
}

/// The work that waits for the end of the transaction, at one moment.
#[derive(Clone, Copy)]
pub(super) struct Checkpoint {
    deferred: DeferredMark,
    cursors: u64,
    listens: usize,
}

impl Checkpoint {
    pub(super) fn of(facts: &Facts) -> Checkpoint {
        Checkpoint {
            deferred: facts.deferred.mark(),
            cursors: facts.state.routines.cursors().mark(),
            listens: facts.state.channels.mark(),
        }
    }

    pub(super) fn restore(self, facts: &Facts) {
        facts.deferred.rollback_to(self.deferred);
        facts.state.channels.rollback_to(self.listens);
        facts.state.routines.cursors().close_since(self.cursors);
    }
}

impl Env {
    /// The `Env` of a call or statement inside this one.
    pub(super) fn inner(&self, params: Vec<Value>) -> Env {
        let mut inner =
            Env::new(params, self.types.clone(), self.statement_time, self.facts.clone(), self.settings.clone());
        let Nesting { calls, triggers, depth, is_detached, authority, skips_execute, is_beside_scan, .. } =
            self.nesting;
        let is_query = || self.nesting.plan.as_ref().is_some_and(|plan| matches!(plan.body, PlanBody::Query(_)));
        let is_beside_scan = is_beside_scan || self.frozen.is_some() || calls == Calls::Stable && is_query();
        inner.nesting =
            Nesting { triggers, depth, is_detached, authority, skips_execute, is_beside_scan, ..Nesting::default() };
        inner
    }

    /// Passes control to an `Env` inside this one, or takes it back.
    pub(super) fn exchange(&mut self, inner: &mut Env) {
        std::mem::swap(self.effects.get_mut(), inner.effects.get_mut());
        std::mem::swap(&mut self.regexes, &mut inner.regexes);
    }

    /// Prepares for a call.
    pub(crate) fn before_call(&mut self) -> Result<()> {
        if self.nesting.depth == 0 && self.nesting.start.is_none() {
            self.nesting.start = Some(Checkpoint::of(&self.facts));
        }
        follow(self)
    }
}

/// Brings an `Env` up to date with the settings and the catalog in its effects.
pub(super) fn follow(env: &mut Env) -> Result<()> {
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
        env.follow_role(&before);
    }
    derive(env, catalog);
    Ok(())
}

/// A plan under way goes on with the definitions that it was made for.
fn refuse_in_use(plan: &Plan, old: &CatalogView, new: &CatalogView) -> Result<()> {
    match &plan.body {
        PlanBody::Ddl(ddl) if matches!(**ddl, Ddl::Truncate { .. }) => return Ok(()),
        PlanBody::Ddl(_) => {
            let message = format!("a function that changes definitions cannot be called by {}", plan.tag);
            return Err(Error::unsupported(message, "Call it in a statement of its own."));
        }
        _ => {}
    }
    for before in crate::catalog::relied_ids(plan).into_iter().filter_map(|id| old.table(TableId(id))) {
        let is_same = new.table(before.id).is_some_and(|after| {
            after.columns == before.columns && after.primary == before.primary && after.indexes == before.indexes
        });
        if !is_same {
            let message =
                format!("cannot change \"{}\" because it is being used by active queries in this session", before.name);
            return Err(Error::new(SqlState::OBJECT_IN_USE, message));
        }
    }
    Ok(())
}

/// Works out what depends on the settings, the catalog and the authority.
pub(super) fn derive(env: &mut Env, catalog: Option<Arc<CatalogView>>) {
    let mut facts = Facts::clone(&env.facts);
    if let Some(catalog) = catalog {
        facts.rights = match Arc::ptr_eq(&facts.rights, &facts.catalog) {
            true => catalog.clone(),
            false => Arc::new(facts.rights.with_changes(&facts.catalog, &catalog)),
        };
        facts.catalog = catalog;
    }
    let role = env.nesting.authority.role().unwrap_or(facts.actor.role);
    facts.actor = Arc::new(Actor::new(&facts.rights, facts.database_id, role));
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
    let names = CatalogNames { view: facts.catalog.clone(), path, actor: None, escapes_bytea: derived.escapes_bytea };
    (env.types.zone, env.types.style) = (derived.zone.clone(), derived.style);
    env.types.names = Some(Arc::new(names));
    env.facts = Arc::new(facts);
}

/// Goes on with the catalog that DDL has made.
pub fn adopt(env: &mut Env, change: &mut CatalogChange) {
    let Some(catalog) = change.view.take() else { return };
    let nested = &mut env.effects.get_mut().nested;
    (nested.catalog, nested.temporary) = (Some(catalog.clone()), change.temporary.take().or(nested.temporary));
    derive(env, Some(catalog));
}

/// Undoes what the calls of a statement that has failed have left beside their writes.
pub fn abandon(env: &mut Env) {
    let Some(start) = env.nesting.start.take() else { return };
    start.restore(&env.facts);
    let nested = &mut env.effects.get_mut().nested;
    *nested = Nested { closed: nested.closed, ..Nested::default() };
}

/// Ends a step of the outermost statement, if it has called routines. A changed catalog cannot be taken back from the session,
/// so such a statement runs to its end first; CALL without outputs and DO do so too, and give no rows.
pub async fn finish(
    run: &mut Run,
    txn: &mut Transaction,
    client: &Client,
    mut outcome: Result<Outcome>,
) -> Result<Outcome> {
    let has_columns = run.program().plan.columns.is_some();
    let must_end = !has_columns || run.env_mut().effects.get_mut().nested.catalog.is_some();
    while must_end
        && matches!(run.program().plan.body, PlanBody::Query(_))
        && let Ok(Outcome::Rows(rows)) = &mut outcome
    {
        match run.advance(txn, client).await {
            Ok(Outcome::Rows(more)) => match run.env_mut().memory.charge_rows(&more) {
                Ok(()) => rows.extend(more),
                Err(error) => outcome = Err(error),
            },
            Ok(Outcome::Done) if has_columns => break,
            ended => outcome = ended,
        }
    }
    if outcome.is_err() {
        abandon(run.env_mut());
    }
    outcome
}

//! The checks and triggers that wait for the end of a transaction, and the settings of SET CONSTRAINTS.
//!
//! Both are logs that only grow, so a savepoint is a pair of lengths. SET CONSTRAINTS ... IMMEDIATE removes no check: it
//! settles those before it, and they are open again if it is rolled back.
//!
//! Pending checks differ from PostgreSQL's in these ways:
//!
//! - Only deferred triggers and the checks of foreign keys block DDL on their table. Neither blocks a change of owner.
//! - A row whose foreign key is NULL queues no check.
//! - A row that is updated again keeps the position of its first check in the queue.
//! - If two new rows have the same key, the check of the row that was written first fails.
//!
//! Invariant: a statement adds its events as its last step, or after a checkpoint that it returns to if it fails.

use crate::dml::events::{all_checks_pass, verify};
use crate::eval::Env;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use crate::state::deferred::{ConstraintMode, DeferredLog, DeferredWork};
use crate::state::events::{CheckCause, EventAction, KeyCheck};
use quorate_planner::catalog::{CatalogView, Deferrability, SchemaId, SearchPath, Table};
use quorate_txn::Transaction;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// The progress of one commit or SET CONSTRAINTS ... IMMEDIATE through the log.
struct DeferredCheckRound {
    deferred: Arc<DeferredWork>,
    /// The number of entries that it has looked at.
    done: usize,
    taken: Vec<usize>,
}

impl DeferredCheckRound {
    /// The open entries of some constraints, or of all, that were added since the last call, the newest first.
    fn next(&mut self, constraints: Option<&[u32]>) -> Vec<Arc<EventAction>> {
        let (mut log, known) = (self.deferred.log.lock(), self.taken.len());
        let (done, mut found) = (std::mem::replace(&mut self.done, log.checks.len()), Vec::new());
        for (at, work) in log.open(done).filter(|(at, _)| !log.taken.contains(at)) {
            if constraints.is_none_or(|ids| work.constraint().is_some_and(|(id, _)| ids.contains(&id))) {
                self.taken.extend(work.as_check().is_none().then_some(at));
                found.push(work.clone());
            }
        }
        log.taken.extend(&self.taken[known..]);
        found
    }
}

impl Drop for DeferredCheckRound {
    fn drop(&mut self) {
        let mut log = self.deferred.log.lock();
        for at in &self.taken {
            log.taken.remove(at);
        }
    }
}

impl DeferredLog {
    fn memory(&mut self, env: &Env) -> &mut MemoryCharge {
        self.memory.get_or_insert_with(|| env.facts.memory.reserve("the checks of deferred constraints"))
    }

    fn push(&mut self, env: &Env, setting: ConstraintMode) -> Result<()> {
        self.memory(env).grow(2 * LIST_ROW_OVERHEAD + setting.constraints.as_deref().map_or(0, size_of_val))?;
        self.settings.push(setting);
        Ok(())
    }
}

impl DeferredWork {
    /// The constraints that SET CONSTRAINTS names, each with its schema if that is given; `None` is ALL.
    pub fn resolve_constraint_names(
        env: &Env,
        names: &[(Option<String>, String)],
        deferred: bool,
    ) -> Result<Option<Vec<u32>>> {
        let mut ids = Vec::new();
        for name in names {
            ids.extend(find_deferrable_constraints(&env.facts.catalog, &env.facts.search_path, name, deferred)?);
        }
        Ok((!names.is_empty()).then_some(ids))
    }

    /// SET CONSTRAINTS; `None` is ALL. For IMMEDIATE, [`DeferredWork::verify`] and [`DeferredWork::mark_checks_passed`] follow: the triggers that
    /// fire there run under the new setting.
    pub fn set(env: &Env, constraints: Option<&[u32]>, deferred: bool) -> Result<()> {
        let mut log = env.facts.deferred.log.lock();
        log.push(env, ConstraintMode { constraints: constraints.map(<[u32]>::to_vec), deferred, settled: None })
    }

    /// Notes that the checks of these constraints have passed.
    pub fn mark_checks_passed(env: &Env, constraints: Option<Vec<u32>>) -> Result<()> {
        let mut log = env.facts.deferred.log.lock();
        let settled = Some(log.checks.len());
        log.push(env, ConstraintMode { constraints, deferred: false, settled })
    }

    /// Runs the open checks of some constraints, or of all.
    #[crate::boxed]
    pub async fn verify(txn: &mut Transaction, env: &mut Env, constraints: Option<&[u32]>) -> Result<()> {
        let verified = DeferredWork::verify_in_rounds(txn, env, constraints).await;
        verified.inspect_err(|_| crate::eval::undo_call_effects(env))
    }

    /// Deferred triggers may leave more checks, which the next round takes.
    async fn verify_in_rounds(txn: &mut Transaction, env: &mut Env, constraints: Option<&[u32]>) -> Result<()> {
        let state = env.facts.state.clone();
        let mut round = DeferredCheckRound { deferred: env.facts.deferred.clone(), done: 0, taken: Vec::new() };
        loop {
            let checks = round.next(constraints);
            if checks.is_empty() {
                return Ok(());
            }
            // The order of triggers and checks matters only if a constraint is violated now.
            let all = Vec::from_iter(checks.iter().rev().filter_map(|work| work.as_check()));
            let (are_held, mut due) = (all_checks_pass(txn, env, &all).await?, Vec::new());
            for work in checks.iter().rev() {
                match &**work {
                    EventAction::Check(check) if !are_held => due.push(check),
                    EventAction::Trigger(queued) => {
                        verify(txn, env, &std::mem::take(&mut due)).await?;
                        queued.fire_deferred((&mut *txn, &state.client), env).await?;
                    }
                    _ => {}
                }
            }
            verify(txn, env, &due).await?;
        }
    }

    pub(in crate::dml) fn add(env: &Env, checks: Vec<EventAction>) -> Result<()> {
        let mut log = env.facts.deferred.log.lock();
        checks
            .iter()
            .map(EventAction::size)
            .try_for_each(|(values, overhead)| log.memory(env).charge(values, overhead))?;
        log.checks.extend(checks.into_iter().map(Arc::new));
        Ok(())
    }

    /// Fails if writes to the table have left checks of foreign keys: their values are in its present types.
    pub(crate) fn refuse_with_pending_checks(
        &self,
        catalog: &CatalogView,
        table: &Table,
        statement: &str,
    ) -> Result<()> {
        let is_of_table = |work: &Arc<EventAction>| match &**work {
            EventAction::Trigger(queued) => queued.table() == table.id,
            EventAction::Check(check @ KeyCheck { cause: CheckCause::Child(_), .. }) => check.table == table.id,
            EventAction::Check(check @ KeyCheck { cause: CheckCause::Parent, .. }) => {
                catalog.table(check.table).is_some_and(|child| {
                    let is_parent = |id| id == table.id || catalog.ancestors(table).any(|above| above.id == id);
                    child.foreign_keys.iter().any(|key| key.id == check.constraint && is_parent(key.parent))
                })
            }
            // A statement that rewrites the index checks all its keys.
            EventAction::Check(KeyCheck { cause: CheckCause::Entry | CheckCause::Exclusion(_), .. })
            | EventAction::Cascade(_) => false,
        };
        if !self.log.lock().open(0).any(|(_, work)| is_of_table(work)) {
            return Ok(());
        }
        let message = format!("cannot {statement} \"{}\" because it has pending trigger events", table.name);
        Err(Error::new(SqlState::OBJECT_IN_USE, message).with_hint("Run SET CONSTRAINTS ALL IMMEDIATE first."))
    }
}

/// The ids of the deferrable constraints of a name, in the first schema that has any constraint of it.
fn find_deferrable_constraints(
    catalog: &CatalogView,
    path: &SearchPath,
    (schema, name): &(Option<String>, String),
    deferred: bool,
) -> Result<Vec<u32>> {
    let schemas =
        match schema {
            None => catalog.path_schemas(path, true),
            Some(schema) => vec![catalog.schema_named(path.database, schema).ok_or_else(|| {
                Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{schema}\" does not exist"))
            })?],
        };
    let mut found = schemas.into_iter().map(|schema| constraints_named(catalog, schema, name));
    let Some(found) = found.find(|found| !found.is_empty()) else {
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("constraint \"{name}\" does not exist")));
    };
    if deferred && !found.iter().all(|(_, deferral)| deferral.is_deferrable()) {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("constraint \"{name}\" is not deferrable")));
    }
    Ok(found.into_iter().map(|(id, _)| id).collect())
}

fn constraints_named(catalog: &CatalogView, schema: SchemaId, name: &str) -> Vec<(u32, Deferrability)> {
    let mut found = Vec::new();
    for table in catalog.tables().filter(|table| table.schema == schema) {
        let keys = table.all_indexes().filter(|it| it.constraint).map(|it| (&it.name, it.id.0, it.deferral));
        let references = table.foreign_keys.iter().map(|it| (&it.name, it.id, it.deferral));
        let checks = table.checks.iter().map(|it| (&it.name, it.id, Deferrability::Never));
        // The parts of a key in partitions have names of their own, and the partitions may be in other schemas.
        let keys_named = table.all_indexes().filter(|it| it.constraint && it.name == name).map(|it| it.id);
        let mut whole = Vec::from_iter(keys_named);
        for below in catalog.partition_tree(table).iter().skip(1) {
            let parts = below.all_indexes().filter(|it| it.parent.is_some_and(|parent| whole.contains(&parent)));
            let parts = Vec::from_iter(parts);
            whole.extend(parts.iter().map(|it| it.id));
            found.extend(parts.iter().map(|it| (it.id.0, it.deferral)));
            let inherited =
                below.foreign_keys.iter().filter(|it| catalog.is_inherited_foreign_key((below, it), table, name));
            found.extend(inherited.map(|it| (it.id, it.deferral)));
        }
        let triggers = table.triggers.iter().filter_map(|it| Some((&it.name, it.id, it.deferral?)));
        let named = keys.chain(references).chain(checks).chain(triggers).filter(|(known, ..)| *known == name);
        found.extend(named.map(|(_, id, deferral)| (id, deferral)));
    }
    found
}

//! One call of a routine: its variables, the role and settings that it runs with, and its result.

use super::commit::SuspendedCall;
use super::instance::RoutineInstance;
use super::machine::{CallFrame, Interpreter};
use crate::authority::Authority;
use crate::eval::{CallHost, Env, NestedFuture, SessionFacts, deeper, nesting};
use crate::program::CalledRoutines;
use crate::settings::Settings;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::routine::{Language, Routine, TRIGGER};
use quorate_planner::plan::{RoutineCall, Volatility};
use quorate_txn::Transaction;
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Maximum depth of nested calls, including those of triggers.
const MAX_DEPTH: u32 = 1_000;

/// A call that has not returned.
pub struct Invocation {
    call: Arc<RoutineCall>,
    env: Env,
    /// The rows of the transition tables, until they join the variables.
    tables: Vec<Value>,
    begun: Option<(Arc<RoutineInstance>, CallFrame)>,
}

impl Invocation {
    /// A call with a value for each input.
    pub fn new(caller: &mut Env, call: &Arc<RoutineCall>, args: Vec<Value>) -> Result<Invocation> {
        caller.before_call()?;
        let call = newest_if_definer(&caller.facts, call)?;
        // A trigger's function was checked at CREATE TRIGGER and an aggregate's by the binder. A DO is in no catalog.
        if call.routine.result != TRIGGER && call.routine.id != 0 && !call.of_aggregate {
            caller.may_call(call.routine.id)?;
        }
        Invocation::of(caller, call, args)
    }

    fn of(caller: &mut Env, call: Arc<RoutineCall>, mut args: Vec<Value>) -> Result<Invocation> {
        if caller.nesting.depth >= MAX_DEPTH {
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
                .with_detail(format!("The limit is {MAX_DEPTH} calls of functions and triggers inside each other.")));
        }
        let routine = &call.routine;
        for (slot, parameter) in routine.parameters.iter().enumerate() {
            if routine.language == Language::Plpgsql && !parameter.mode.is_input() {
                args.insert(slot, Value::Null);
            }
        }
        let mut env = caller.inner(args);
        env.nesting.depth += 1;
        env.nesting.triggers += u32::from(routine.result == TRIGGER);
        (env.nesting.calls, env.nesting.skips_execute) = (CalledRoutines::Volatile, false.into());
        if routine.is_definer {
            let owner = env.facts.rights.owner(ObjectClass::Function, routine.id);
            env.nesting.authority = env.authority_of(owner, Authority::Definer)?;
        }
        Ok(Invocation { call, env, tables: Vec::new(), begun: None })
    }

    /// The suspended call of a CALL or DO that has committed, if there is one.
    pub(super) fn resumed(caller: &mut Env, call: &Arc<RoutineCall>) -> Result<Option<Invocation>> {
        if caller.nesting.depth > 0 || !call.routine.is_called_alone() {
            return Ok(None);
        }
        let Some(kept) = caller.facts.state.routines().progress().committed.clone() else { return Ok(None) };
        if kept.instance.call.routine.id != call.routine.id {
            return Err(Error::new(
                SqlState::UNDEFINED_FUNCTION,
                format!("procedure {} was dropped during its call", call.routine.name),
            ));
        }
        caller.before_call()?;
        let mut invocation = Invocation::of(caller, kept.instance.call.clone(), kept.variables.clone())?;
        invocation.env.params.clone_from(&kept.variables);
        invocation.begun = Some((kept.instance.clone(), kept.frame.resumed()));
        caller.effects.get_mut().nested.notice_bytes = kept.notice_bytes;
        Ok(Some(invocation))
    }

    /// Gives a trigger function the rows of its transition tables.
    pub fn with_tables(self, tables: Vec<Value>) -> Invocation {
        Invocation { tables, ..self }
    }

    /// Runs to the end; the rows of a set come as an array.
    pub fn run<'a>(&'a mut self, host: CallHost<'a>, caller: &'a mut Env) -> NestedFuture<'a, Result<Value>> {
        deeper(move || async move { Ok(self.resume(host, caller, false).await?.unwrap_or_default()) })
    }

    /// Runs as long as the routine only computes. `None` if it has paused before a step that may read tables.
    pub fn compute<'a>(
        &'a mut self,
        host: CallHost<'a>,
        caller: &'a mut Env,
    ) -> NestedFuture<'a, Result<Option<Value>>> {
        deeper(move || async move {
            if self.call.routine.settings.is_empty() { self.resume(host, caller, true).await } else { Ok(None) }
        })
    }

    async fn resume(&mut self, mut host: CallHost<'_>, caller: &mut Env, may_pause: bool) -> Result<Option<Value>> {
        if let Some(txn) = &mut host.txn {
            // A routine may do anything, so the plan that calls it must be confirmed.
            txn.fix_start().await?;
            caller.snapshot = caller.snapshot.map(|snapshot| txn.resolved(snapshot));
        }
        let before = host.txn.as_deref().map(Transaction::snapshot);
        self.env.snapshot = caller.snapshot.or(before).filter(|_| self.call.routine.volatility != Volatility::Volatile);
        caller.exchange(&mut self.env);
        let own = CallHost { txn: host.txn.as_deref_mut(), client: host.client };
        let result = self.run_with_settings(own, may_pause).await;
        caller.exchange(&mut self.env);
        if let (Some(txn), Some(before)) = (&host.txn, before) {
            caller.nesting.add_inner_writes(before.position()..txn.snapshot().position());
        }
        let result = result?;
        nesting::follow(caller).map(|()| result)
    }

    async fn run_with_settings(&mut self, host: CallHost<'_>, may_pause: bool) -> Result<Option<Value>> {
        let before = self.enter()?;
        let result = self.run_body(host, may_pause).await;
        let Some((outer, entered, pending)) = before else { return result };
        let result = result?;
        nesting::follow(&mut self.env)?;
        self.env.effects.get_mut().nested.settings = match Arc::ptr_eq(&self.env.settings, &entered) {
            true => pending,
            false => {
                let mut left = Settings::clone(&self.env.settings);
                for (name, _) in &self.call.routine.settings {
                    left.set(name, outer.get(name).unwrap_or_default(), true, true)?;
                }
                Some(Arc::new(left))
            }
        };
        Ok(result)
    }

    /// Switches to the role and the settings of the routine. If it has settings, returns the previous ones, the new
    /// ones, and those that were pending in the effects.
    fn enter(&mut self) -> Result<Option<(Arc<Settings>, Arc<Settings>, Option<Arc<Settings>>)>> {
        let (routine, env) = (&self.call.routine, &mut self.env);
        if env.nesting.authority.role().is_some_and(|role| role != env.facts.actor.role) {
            nesting::derive(env, None);
        }
        if routine.settings.is_empty() {
            return Ok(None);
        }
        let (outer, mut settings) = (env.settings.clone(), Settings::clone(&env.settings));
        routine
            .settings
            .iter()
            .try_for_each(|(name, value)| env.setter().set(&mut settings, name, Some(value), true))?;
        let entered = Arc::new(settings);
        let pending = env.effects.get_mut().nested.settings.replace(entered.clone());
        nesting::follow(env).map(|()| Some((outer, entered, pending)))
    }

    async fn run_body(&mut self, host: CallHost<'_>, may_pause: bool) -> Result<Option<Value>> {
        let (instance, frame) = match &mut self.begun {
            Some(begun) => begun,
            none => {
                let instance = self.env.facts.state.routines().instance(&self.env.facts, &self.call)?;
                self.env.params.resize(instance.code.variables.len(), Value::Null);
                self.env.params.append(&mut self.tables);
                if let Some(found) = instance.code.found {
                    self.env.params[found] = Value::Bool(false);
                }
                let frame = CallFrame::new(&instance);
                none.insert((instance, frame))
            }
        };
        let mut machine = Interpreter {
            host,
            env: &mut self.env,
            instance,
            frame: &mut *frame,
            may_pause,
            is_paused: false,
            looped: Default::default(),
        };
        let result = machine.run().await?;
        if frame.has_ended_transaction {
            let (variables, notice_bytes) = (self.env.params.clone(), self.env.effects.get_mut().nested.notice_bytes);
            let reached = SuspendedCall { instance: instance.clone(), variables, frame: frame.resumed(), notice_bytes };
            self.env.facts.state.routines().progress().reached = Some(Arc::new(reached));
        }
        Ok(result)
    }
}

/// Only the current definition of a routine runs with its owner's rights, whichever catalog the call was planned with.
fn newest_if_definer(facts: &SessionFacts, call: &Arc<RoutineCall>) -> Result<Arc<RoutineCall>> {
    let planned = &call.routine;
    if !planned.is_definer && Arc::ptr_eq(&facts.rights, &facts.catalog) {
        return Ok(call.clone());
    }
    match facts.rights.routine(planned.id) {
        None if planned.is_definer => {
            Err(Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {} has been dropped", planned.name)))
        }
        Some(now)
            if (planned.is_definer || now.is_definer) && !Arc::ptr_eq(planned, now) && !planned.runs_like(now) =>
        {
            // The plan relies on the volatility.
            let routine = Arc::new(Routine { volatility: planned.volatility, ..Routine::clone(now) });
            Ok(Arc::new(RoutineCall { routine, ..RoutineCall::clone(call) }))
        }
        _ => Ok(call.clone()),
    }
}

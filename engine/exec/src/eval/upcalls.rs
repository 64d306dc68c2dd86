//! [`Upcalls`]: the one interface through which a lower layer runs code of a higher one.
//!
//! SQL is recursive: an expression or a trigger calls a routine, whose statements use all layers. The top layer implements the
//! interface once, and each session has it in its facts.

use super::{Context, Env, NestedFuture, SessionFunctionCall};
use crate::Row;
use crate::cluster::call::ClusterCall;
use futures::future::BoxFuture;
use quorate_function::hosted::ExecutorFnTag;
use quorate_planner::catalog::{CatalogView, SequenceId};
use quorate_planner::plan::{Expr, RoutineCall};
use quorate_txn::{Client, Transaction};
use quorate_types::Value;
use quorate_types::error::Result;
use std::sync::Arc;

/// The work that expressions, triggers and DDL ask of the layers above them.
pub trait Upcalls: Send + Sync {
    /// Calls a built-in function that needs the session or the catalog.
    fn call_hosted(&self, tag: ExecutorFnTag, call: &SessionFunctionCall<'_>) -> Result<Value>;

    /// Performs the request that a hosted function has left in [`EvalEffects::wanted_call`](super::EvalEffects::wanted_call).
    fn perform<'a>(&self, context: &'a mut Context<'_>, call: &'a ClusterCall) -> BoxFuture<'a, Result<Value>>;

    /// Waits for more values of a sequence, for a statement that has waited `earlier` times.
    fn refill<'a>(&self, context: &'a mut Context<'_>, id: SequenceId, earlier: u32) -> BoxFuture<'a, Result<()>>;

    /// Evaluates an expression that calls routines.
    fn value<'a>(
        &self,
        context: &'a mut Context<'_>,
        expr: &'a Expr,
        row: &'a [Value],
    ) -> NestedFuture<'a, Result<Value>>;

    /// Evaluates expressions of which some call routines.
    fn values<'a>(
        &self,
        context: &'a mut Context<'_>,
        exprs: &'a [Expr],
        row: &'a [Value],
    ) -> BoxFuture<'a, Result<Row>>;

    /// Calls a routine where nothing can wait, such as in the key of an index.
    fn call_detached(&self, env: &Env, call: &Arc<RoutineCall>, args: &[Expr], row: &[Value]) -> Result<Value>;

    /// Prepares the call of a trigger's function, with its variables and the rows of its transition tables.
    fn begin_trigger(
        &self,
        env: &mut Env,
        call: &Arc<RoutineCall>,
        variables: Vec<Value>,
        tables: Vec<Value>,
    ) -> Result<Box<dyn TriggerCall>>;

    /// Fails if the body of a new routine cannot run. `catalog` has the routine, which may call itself.
    fn check_body(&self, env: &Env, catalog: &Arc<CatalogView>, call: RoutineCall) -> Result<()>;
}

/// The call of a trigger's function, until it returns.
pub trait TriggerCall: Send {
    /// Runs as long as the function only computes. `None` if it has paused before a step that may read tables.
    fn compute<'a>(
        &'a mut self,
        host: CallTransaction<'a>,
        caller: &'a mut Env,
    ) -> NestedFuture<'a, Result<Option<Value>>>;

    /// Runs to the end.
    fn run<'a>(&'a mut self, host: CallTransaction<'a>, caller: &'a mut Env) -> NestedFuture<'a, Result<Value>>;
}

/// The transaction that a call runs in; a detached call has none.
pub struct CallTransaction<'a> {
    pub txn: Option<&'a mut Transaction>,
    pub client: &'a Client,
}

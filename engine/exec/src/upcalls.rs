//! The top layer's implementation of [`Upcalls`].

use crate::Row;
use crate::audit::describe_token;
use crate::cluster::call::ClusterCall;
use crate::cluster::{text, txn_status};
use crate::eval::{
    CallTransaction, Context, Env, NestedFuture, SessionFunctionCall, SessionInfo, TriggerCall, Upcalls,
};
use crate::function::{hba, privilege, session};
use crate::routine::{self, Invocation};
use crate::sequence;
use crate::system;
use futures::future::BoxFuture;
use quorate_function::hosted::ExecutorFnTag;
use quorate_planner::catalog::{CatalogView, SequenceId};
use quorate_planner::plan::{Expr, RoutineCall};
use quorate_types::Value;
use quorate_types::error::{Error, Result};
use std::sync::Arc;

/// The whole executor, as its lower layers see it. A session puts it in its [`SessionInfo`](crate::SessionInfo).
pub struct Executor;

impl Upcalls for Executor {
    fn call_hosted(&self, tag: ExecutorFnTag, call: &SessionFunctionCall<'_>) -> Result<Value> {
        match tag {
            ExecutorFnTag::Session(function) => session::call(function, call),
            ExecutorFnTag::Catalog(function) => system::functions::call(function, call),
            ExecutorFnTag::Privilege(function) => privilege::call(function, call),
            ExecutorFnTag::Native => match call.env.facts.catalog.native_function(call.text(0)) {
                Some(function) => (function.body)(&call.args[1..], call.types),
                None => Err(Error::internal("a plan calls a native function that its catalog lacks")),
            },
        }
    }

    fn perform<'a>(&self, context: &'a mut Context<'_>, call: &'a ClusterCall) -> BoxFuture<'a, Result<Value>> {
        Box::pin(call.perform(context))
    }

    fn refill<'a>(&self, context: &'a mut Context<'_>, id: SequenceId, earlier: u32) -> BoxFuture<'a, Result<()>> {
        Box::pin(sequence::refill(context.txn, context.client, &context.env.facts, id, earlier))
    }

    fn value<'a>(
        &self,
        context: &'a mut Context<'_>,
        expr: &'a Expr,
        row: &'a [Value],
    ) -> NestedFuture<'a, Result<Value>> {
        routine::value(context, expr, row)
    }

    fn values<'a>(
        &self,
        context: &'a mut Context<'_>,
        exprs: &'a [Expr],
        row: &'a [Value],
    ) -> BoxFuture<'a, Result<Row>> {
        routine::evaluate_with_calls(context, exprs, row)
    }

    fn call_detached(&self, env: &Env, call: &Arc<RoutineCall>, args: &[Expr], row: &[Value]) -> Result<Value> {
        routine::call_without_transaction(env, call, args, row)
    }

    fn begin_trigger(
        &self,
        env: &mut Env,
        call: &Arc<RoutineCall>,
        variables: Vec<Value>,
        tables: Vec<Value>,
    ) -> Result<Box<dyn TriggerCall>> {
        Ok(Box::new(Invocation::new(env, call, variables)?.with_transition_tables(tables)))
    }

    fn check_body(&self, env: &Env, catalog: &Arc<CatalogView>, call: RoutineCall) -> Result<()> {
        routine::check_body(env, catalog, call)
    }
}

impl TriggerCall for Invocation {
    fn compute<'a>(
        &'a mut self,
        host: CallTransaction<'a>,
        caller: &'a mut Env,
    ) -> NestedFuture<'a, Result<Option<Value>>> {
        Invocation::run_until_table_access(self, host, caller)
    }

    fn run<'a>(&'a mut self, host: CallTransaction<'a>, caller: &'a mut Env) -> NestedFuture<'a, Result<Value>> {
        Invocation::run(self, host, caller)
    }
}

impl ClusterCall {
    /// Performs the call.
    async fn perform(&self, context: &mut Context<'_>) -> Result<Value> {
        let (cluster, client) = (context.env.facts.cluster.clone(), context.client);
        let facts = context.env.facts.clone();
        let audit = &facts.state.audit;
        let role = &*facts.actor.name;
        match self {
            ClusterCall::Session(call) => call.perform(context).await,
            ClusterCall::History(call) => call.perform(context).await,
            ClusterCall::Monitor(call) => call.perform(context).await,
            ClusterCall::CreateJoinToken => {
                let describe = |token: Option<&String>| {
                    token.and_then(|it| it.parse().ok()).as_ref().map(describe_token).unwrap_or_default()
                };
                audit
                    .record_cluster_change(role, "create_join_token", cluster.create_join_token(), describe)
                    .await
                    .map(text)
            }
            ClusterCall::RevokeJoinToken(id) => {
                // Any other argument than the id of a token may be the token itself.
                let describe = |found: Option<&bool>| match found {
                    Some(true) => format!("token {id}"),
                    Some(false) => "no such token".to_owned(),
                    None => String::new(),
                };
                audit
                    .record_cluster_change(role, "revoke_join_token", cluster.revoke_join_token(id), describe)
                    .await
                    .map(Value::Bool)
            }
            ClusterCall::Decommission(node, leaves) => {
                let command = if *leaves { "decommission_node" } else { "recommission_node" };
                change_cluster(&facts, command, format!("node {node}"), cluster.decommission(*node, *leaves)).await
            }
            ClusterCall::RemoveNode(node) => {
                change_cluster(&facts, "remove_node", format!("node {node}"), cluster.remove_node(*node)).await
            }
            ClusterCall::DrainNode(node) => {
                change_cluster(&facts, "drain_node", format!("node {node}"), cluster.drain(*node)).await
            }
            ClusterCall::SetSetting(name, value) => {
                let change = cluster.set_cluster_setting(name, value);
                change_cluster(&facts, "set_cluster_setting", format!("{name} = {value}"), change).await
            }
            ClusterCall::SetHbaRules(given) => {
                let change = hba::replace_rules(client, &facts, given.as_deref());
                audit.record_cluster_change(role, "set_hba_rules", change, |_| given.clone().unwrap_or_default()).await
            }
            ClusterCall::HbaRules => hba::read_text(client).await,
            ClusterCall::CaCertificate => cluster.authority().await.map(text),
            ClusterCall::TxnStatus(token) => txn_status(client, token).await.map(|status| text(status.to_string())),
        }
    }
}

/// Awaits a function that changes the cluster and returns nothing, and writes it to the audit log.
async fn change_cluster(
    facts: &SessionInfo,
    function: &'static str,
    detail: String,
    change: BoxFuture<'_, Result<()>>,
) -> Result<Value> {
    facts.state.audit.record_cluster_change(&facts.actor.name, function, change, |_| detail.clone()).await?;
    Ok(text(""))
}

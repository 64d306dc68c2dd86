//! The tables that the query of a cursor, portal or loop holds while it is open, if it locks rows. Any other query
//! holds none: it is read to its end before DDL of its own session, and keeps its snapshot beside that of others.
//!
//! ```text
//!   its own session       must not alter, truncate or drop them (`ddl/open_cursors.rs`)
//!   other transactions    wait with such a change
//! ```
//! A statement relies on a partition only once it locks a row there. A cursor cannot start again when it finds that the
//! partition has changed by then, so it enters all that it can reach when it is opened.

use crate::catalog::add_partition_dependency;
use crate::eval::Env;
use quorate_planner::catalog::TableId;
use quorate_planner::plan::{Expr, NodeKind, Plan, PlanBody, Scan};
use quorate_txn::{CatalogUseKind, Transaction};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The tables that a query holds whatever its parameters are.
pub fn held_tables(plan: &Plan) -> Option<Arc<[TableId]>> {
    tables_of(&reachable_scans(plan, None))
}

/// The tables that a query holds with the parameters of `env`. Passes the gates of the partitions in which it may lock
/// rows.
///
/// # Errors
/// Those of [`Transaction::pass_gates`].
#[crate::boxed]
pub async fn enter_cursor_tables(txn: &mut Transaction, plan: &Plan, env: &mut Env) -> Result<Option<Arc<[TableId]>>> {
    let scans = reachable_scans(plan, Some(env));
    let locked = scans.iter().filter(|scan| is_locked(scan) && scan.table.partition_of.is_some());
    let partitions = Vec::from_iter(locked.map(|scan| scan.table.clone()));
    let tables = tables_of(&scans);
    let catalog = env.facts.catalog.clone();
    for partition in partitions {
        interrupt::spend_and_yield(8).await?;
        add_partition_dependency(txn, &catalog, &partition, CatalogUseKind::Lock).await?;
    }
    Ok(tables)
}

fn is_locked(scan: &Scan) -> bool {
    scan.lock.or(scan.lock_above).is_some()
}

fn tables_of(scans: &[&Scan]) -> Option<Arc<[TableId]>> {
    let tables = || BTreeSet::from_iter(scans.iter().map(|scan| scan.table.id)).into_iter().collect();
    scans.iter().copied().any(is_locked).then(tables)
}

/// The scans of a query, without the partitions that the parameters of `env` exclude. Without `env`, all partitions
/// that are chosen while the query runs are left out.
fn reachable_scans<'p>(plan: &'p Plan, env: Option<&Env>) -> Vec<&'p Scan> {
    let PlanBody::Query(root) = &plan.body else { return Vec::new() };
    let mut open = vec![root];
    open.extend(plan.init.iter().map(|init| &init.node).chain(&plan.ctes));
    let mut scans = Vec::new();
    while let Some(node) = open.pop() {
        match (&node.kind, env) {
            (NodeKind::Scan(scan) | NodeKind::LookupJoin { scan, .. }, _) => scans.push(&**scan),
            (NodeKind::Append { selector: Some(_), .. }, None) => continue,
            (NodeKind::Append { inputs, selector: Some(selector) }, Some(env)) => {
                if let Some(key) = selector.key.iter().map(|part| value_at_start(part, env)).collect::<Option<Vec<_>>>()
                {
                    open.extend(&inputs[selector.inputs_for(&key)]);
                    continue;
                }
            }
            (NodeKind::Filter { predicate, .. }, _) if is_closed_gate(predicate, env) => continue,
            _ => {}
        }
        open.extend(node.inputs());
    }
    scans
}

/// Whether a filter reads no row, and fails with the parameters of `env`. Without `env`, each such filter counts.
fn is_closed_gate(predicate: &Expr, env: Option<&Env>) -> bool {
    !predicate.any(&mut |part| matches!(part, Expr::Column { .. }))
        && env.is_none_or(|env| value_at_start(predicate, env).is_some_and(|value| !value.is_true()))
}

/// The value of an expression that reads no row, if the parameters decide it. An error is left to the run of the query.
fn value_at_start(expr: &Expr, env: &Env) -> Option<Value> {
    let mut is_later = |part: &Expr| matches!(part, Expr::Outer { .. } | Expr::Init { .. } | Expr::Routine { .. });
    if expr.is_volatile() || expr.any(&mut is_later) { None } else { env.eval(expr, &[]).ok() }
}

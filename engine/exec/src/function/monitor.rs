//! The arguments and rights of the functions that [`MonitorCall`] carries out.

use super::session::{ask_cluster, refuse_others};
use crate::broadcast::Broadcast;
use crate::cluster::call::{ClusterCall, MonitorCall, TableCounter};
use crate::eval::HostedCall;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{DatabaseId, Index, Relation, RoleId, Table};
use quorate_planner::plan::CatalogFn;
use quorate_storage::Span;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::time::Duration;

const DEFAULT_TABLESPACE: u32 = 1_663;

fn ask(call: &HostedCall<'_>, wanted: MonitorCall) -> Result<Value> {
    ask_cluster(call, ClusterCall::Monitor(wanted), "a function that asks all nodes")
}

fn pid(call: &HostedCall<'_>) -> i32 {
    i32::try_from(call.int(0)).unwrap_or(0)
}

fn oid(call: &HostedCall<'_>) -> u32 {
    u32::try_from(call.int(0)).unwrap_or(0)
}

pub fn cancel(call: &HostedCall<'_>) -> Result<Value> {
    ask(call, MonitorCall::Cancel(pid(call)))
}

pub fn terminate(call: &HostedCall<'_>) -> Result<Value> {
    let timeout = u64::try_from(call.given(1).and_then(Value::as_i64).unwrap_or(0))
        .map_err(|_| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "\"timeout\" must not be negative"))?;
    ask(call, MonitorCall::Terminate(pid(call), Duration::from_millis(timeout)))
}

pub fn blocking_pids(call: &HostedCall<'_>) -> Result<Value> {
    ask(call, MonitorCall::Blocking(pid(call)))
}

pub fn reset(call: &HostedCall<'_>, function: &str, broadcast: Broadcast) -> Result<Value> {
    refuse_others(call, function)?;
    ask(call, MonitorCall::Reset(broadcast))
}

pub fn scrub(call: &HostedCall<'_>) -> Result<Value> {
    refuse_others(call, "scrub")?;
    ask(call, MonitorCall::Scrub)
}

pub fn count(call: &HostedCall<'_>, counter: TableCounter) -> Result<Value> {
    ask(call, MonitorCall::Count(oid(call), counter))
}

pub fn live_rows(call: &HostedCall<'_>) -> Result<Value> {
    ask(call, MonitorCall::LiveRows(oid(call)))
}

/// The size of a table or an index. Rows are stored in the primary index, which counts as the table and has no size of
/// its own.
pub fn relation_size(call: &HostedCall<'_>, function: CatalogFn) -> Result<Value> {
    let fork = call.given(1).and_then(Value::as_str).unwrap_or("main");
    let (rows, indexes) = match function {
        CatalogFn::IndexesSize => (false, true),
        CatalogFn::TotalRelationSize => (true, true),
        _ => (fork == "main", false),
    };
    let spans = match call.env.facts.catalog.relation(oid(call)) {
        None => return Ok(Value::Null),
        Some(Relation::Table(table)) => {
            spans(&table, |index| if index.id == table.primary.id { rows } else { indexes })
        }
        Some(Relation::Index(table, id)) => spans(&table, |index| rows && index.id == id && id != table.primary.id),
        Some(Relation::Sequence(_) | Relation::Virtual(_)) => Vec::new(),
    };
    size(call, spans)
}

pub fn database_size(call: &HostedCall<'_>) -> Result<Value> {
    let (view, actor) = (&call.env.facts.catalog, &call.env.facts.actor);
    let database = match call.arg(0).as_str() {
        Some(name) => view
            .database_named(name)
            .ok_or_else(|| Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist")))?,
        None => match view.database(DatabaseId(oid(call))) {
            Some(database) => database,
            None => return Ok(Value::Null),
        },
    };
    let rights = actor.rights_on(&call.env.facts.rights, ObjectClass::Database, database.id.0);
    if !rights.has(Rights::CONNECT) && !actor.sees_others() {
        let message = format!("permission denied for database {}", database.name);
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
    }
    size(call, view.tables_of(database.id).flat_map(|table| spans(table, |_| true)).collect())
}

/// All tables are in the only tablespace, `pg_default`.
pub fn tablespace_size(call: &HostedCall<'_>) -> Result<Value> {
    let is_default = call.arg(0).as_str().map_or_else(|| oid(call) == DEFAULT_TABLESPACE, |name| name == "pg_default");
    let tables = call.env.facts.catalog.tables().filter(|_| is_default);
    size(call, tables.flat_map(|table| spans(table, |_| true)).collect())
}

/// `pg_ls_tmpdir`. The files of spilled rows have no names, so one row stands for all of the node.
pub fn spilled_files(call: &HostedCall<'_>) -> Result<Value> {
    const MONITOR: RoleId = RoleId(3_373);
    if !call.env.facts.actor.holds(MONITOR) {
        refuse_others(call, "pg_ls_tmpdir")?;
    }
    let is_default = call.given(0).is_none() || oid(call) == DEFAULT_TABLESPACE;
    let bytes = i64::try_from(call.env.facts.memory.spill_area().used()).ok().filter(|bytes| is_default && *bytes > 0);
    let file = bytes.map(|bytes| Value::Record(["spilled rows".into(), bytes.into(), Value::Null].into()));
    Ok(Value::Array(Array::new(Type::Record, Vec::from_iter(file)).into()))
}

fn spans(table: &Table, wanted: impl Fn(&Index) -> bool) -> Vec<Span> {
    table.all_indexes().filter(|index| wanted(index)).map(|index| crate::catalog::index_span(table, index.id)).collect()
}

fn size(call: &HostedCall<'_>, spans: Vec<Span>) -> Result<Value> {
    if spans.is_empty() { Ok(Value::Int8(0)) } else { ask(call, MonitorCall::Size(spans)) }
}

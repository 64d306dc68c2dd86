//! The arguments and rights of the functions that [`MonitorCall`] carries out.

use super::session::{request_cluster_call, require_superuser};
use crate::broadcast::Broadcast;
use crate::cluster::call::{ClusterCall, MonitorCall, TableCounter};
use crate::eval::SessionFunctionCall;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{DatabaseId, Index, Relation, RoleId, Table, system};
use quorate_planner::plan::CatalogFn;
use quorate_storage::Span;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::time::Duration;

const DEFAULT_TABLESPACE_OID: u32 = system::TABLESPACES[0].0;

fn request_monitor_call(call: &SessionFunctionCall<'_>, wanted: MonitorCall) -> Result<Value> {
    request_cluster_call(call, ClusterCall::Monitor(wanted), "a function that asks all nodes")
}

fn pid_argument(call: &SessionFunctionCall<'_>) -> i32 {
    i32::try_from(call.int(0)).unwrap_or(0)
}

fn oid_argument(call: &SessionFunctionCall<'_>) -> u32 {
    u32::try_from(call.int(0)).unwrap_or(0)
}

pub fn cancel(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_monitor_call(call, MonitorCall::Cancel(pid_argument(call)))
}

pub fn terminate(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let timeout = u64::try_from(call.optional_arg(1).and_then(Value::as_i64).unwrap_or(0))
        .map_err(|_| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "\"timeout\" must not be negative"))?;
    request_monitor_call(call, MonitorCall::Terminate(pid_argument(call), Duration::from_millis(timeout)))
}

pub fn blocking_pids(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_monitor_call(call, MonitorCall::Blocking(pid_argument(call)))
}

pub fn reset(call: &SessionFunctionCall<'_>, function: &str, broadcast: Broadcast) -> Result<Value> {
    require_superuser(call, function)?;
    request_monitor_call(call, MonitorCall::Reset(broadcast))
}

pub fn scrub(call: &SessionFunctionCall<'_>) -> Result<Value> {
    require_superuser(call, "scrub")?;
    request_monitor_call(call, MonitorCall::Scrub)
}

pub fn table_counter_value(call: &SessionFunctionCall<'_>, counter: TableCounter) -> Result<Value> {
    request_monitor_call(call, MonitorCall::Count(oid_argument(call), counter))
}

pub fn live_rows(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_monitor_call(call, MonitorCall::LiveRows(oid_argument(call)))
}

/// The size of a table or an index. Rows are stored in the primary index, which counts as the table and has no size of
/// its own.
pub fn relation_size(call: &SessionFunctionCall<'_>, function: CatalogFn) -> Result<Value> {
    let fork = call.optional_arg(1).and_then(Value::as_str).unwrap_or("main");
    let (rows, indexes) = match function {
        CatalogFn::IndexesSize => (false, true),
        CatalogFn::TotalRelationSize => (true, true),
        _ => (fork == "main", false),
    };
    let catalog = &call.env.facts.catalog;
    let oid = oid_argument(call);
    let spans = match catalog.relation(oid) {
        None if catalog.listed_relation(oid).is_none() => return Ok(Value::Null),
        Some(Relation::Table(table)) => {
            index_spans(&table, |index| if index.id == table.primary.id { rows } else { indexes })
        }
        Some(Relation::Index(table, id)) => {
            index_spans(&table, |index| rows && index.id == id && id != table.primary.id)
        }
        Some(Relation::Sequence(_) | Relation::Virtual(_)) | None => Vec::new(),
    };
    size_of_spans(call, spans)
}

pub fn database_size(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let (view, actor) = (&call.env.facts.catalog, &call.env.facts.actor);
    let database = match call.arg(0).as_str() {
        Some(name) => view
            .database_named(name)
            .ok_or_else(|| Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist")))?,
        None => match view.database(DatabaseId(oid_argument(call))) {
            Some(database) => database,
            None => return Ok(Value::Null),
        },
    };
    let rights = actor.rights_on(&call.env.facts.rights, ObjectClass::Database, database.id.0);
    if !rights.has(Rights::CONNECT) && !actor.can_see_other_sessions() {
        let message = format!("permission denied for database {}", database.name);
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
    }
    size_of_spans(call, view.tables_of(database.id).flat_map(|table| index_spans(table, |_| true)).collect())
}

/// All tables are in the only tablespace, `pg_default`.
pub fn tablespace_size(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let is_default =
        call.arg(0).as_str().map_or_else(|| oid_argument(call) == DEFAULT_TABLESPACE_OID, |name| name == "pg_default");
    let tables = call.env.facts.catalog.tables().filter(|_| is_default);
    size_of_spans(call, tables.flat_map(|table| index_spans(table, |_| true)).collect())
}

/// `pg_ls_tmpdir`. The files of spilled rows have no names, so one row stands for all of the node.
pub fn spilled_files(call: &SessionFunctionCall<'_>) -> Result<Value> {
    const PG_MONITOR_ROLE: RoleId = RoleId(3_373);
    if !call.env.facts.actor.has_privileges_of(PG_MONITOR_ROLE) {
        require_superuser(call, "pg_ls_tmpdir")?;
    }
    let is_default = call.optional_arg(0).is_none() || oid_argument(call) == DEFAULT_TABLESPACE_OID;
    let bytes = i64::try_from(call.env.facts.memory.spill_area().used()).ok().filter(|bytes| is_default && *bytes > 0);
    let file = bytes.map(|bytes| Value::Record(["spilled rows".into(), bytes.into(), Value::Null].into()));
    Ok(Value::Array(Array::new(Type::Record, Vec::from_iter(file)).into()))
}

fn index_spans(table: &Table, wanted: impl Fn(&Index) -> bool) -> Vec<Span> {
    table.all_indexes().filter(|index| wanted(index)).map(|index| crate::catalog::index_span(table, index.id)).collect()
}

fn size_of_spans(call: &SessionFunctionCall<'_>, spans: Vec<Span>) -> Result<Value> {
    if spans.is_empty() { Ok(Value::Int8(0)) } else { request_monitor_call(call, MonitorCall::Size(spans)) }
}

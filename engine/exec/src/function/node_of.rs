//! `quorate.node_of(table, value, ...)`: the node that leads a key, for connection pools.
//!
//! The first values are the partition keys, level by level. The others continue the primary key of that partition.

use super::session::request_cluster_call;
use crate::cluster::call::{ClusterCall, MonitorCall};
use crate::eval::SessionFunctionCall;
use crate::keys::IndexLayout;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{Table, TableId};
use quorate_planner::plan::needs::fail_object_denied;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value, can_cast, cast};
use std::sync::Arc;

/// The arguments that have not been used.
struct RemainingArguments<'c, 'a> {
    call: &'c SessionFunctionCall<'a>,
    next: usize,
}

impl RemainingArguments<'_, '_> {
    fn is_empty(&self) -> bool {
        self.next >= self.call.args.len()
    }

    /// The next value as one of a key's type. A string is read as that type.
    fn take(&mut self, ty: &Type) -> Result<Option<Value>> {
        let Some((value, from)) = self.call.args.get(self.next).zip((self.call.arg_types)(self.next)) else {
            return Ok(None);
        };
        self.next += 1;
        if !from.is_string() && *from != Type::Unknown && !can_cast(from, ty, CastKind::Assignment) {
            let message = format!("the key is of type {}, but the value is of type {}", ty.sql_name(), from.sql_name());
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        cast(value, from, &ty.without_modifiers(), CastKind::Explicit, &self.call.env.types).map(Some)
    }
}

/// NULL if no partition takes the key, or its range has no leader now.
pub fn call(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let (facts, id) = (&call.env.facts, u32::try_from(call.int(0)).unwrap_or(0));
    let Some(table) = facts.catalog.table(TableId(id)).filter(|table| table.non_materialized_view().is_none()) else {
        let name = super::definition::relation_name(call.env, id);
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a table")));
    };
    if !facts.actor.can_see_other_sessions()
        && !facts.actor.rights_on(&facts.rights, ObjectClass::Table, id).has(Rights::SELECT)
    {
        return fail_object_denied(&facts.catalog, ObjectClass::Table, id);
    }
    let Some((leaf, values)) = locate(table, RemainingArguments { call, next: 1 })? else { return Ok(Value::Null) };
    let layout = IndexLayout::new(&leaf, &leaf.primary);
    // Ranges are cut at the keys of rows, which a search with this function would reveal.
    let values = if facts.key_redactor().may_see_values(&layout.prefix) { &values[..] } else { &[] };
    request_cluster_call(call, ClusterCall::Monitor(MonitorCall::Leader(layout.prefix_key(values))), "node_of")
}

/// The table that stores the key, and the first values of its primary key.
fn locate(named: &Arc<Table>, mut given: RemainingArguments<'_, '_>) -> Result<Option<(Arc<Table>, Vec<Value>)>> {
    let (catalog, mut table, mut routed) = (&given.call.env.facts.catalog, named, Vec::new());
    while let Some(partitioning) = &table.partitioning {
        let partition = if given.is_empty() && table.id != named.id {
            partitioning.partitions().first().map(|first| first.table)
        } else {
            let key =
                partitioning.keys.iter().map(|key| given.take(&key.ty)?.ok_or_else(|| too_few_values_error(table)));
            let key = key.collect::<Result<Vec<Value>>>()?;
            let columns = partitioning.keys.iter().map(|key| table.column(key.column).map(|column| &column.name));
            routed.extend(columns.zip(key.clone()));
            partitioning.table_for(&key)
        };
        let Some(partition) = partition.and_then(|id| catalog.table(id)) else { return Ok(None) };
        table = partition;
    }
    let mut values = Vec::new();
    for column in table.primary.columns.iter().filter_map(|key| table.column(key.column)).filter(|it| !it.hidden) {
        let known = routed.iter().find(|(name, _)| *name == Some(&column.name)).map(|(_, value)| value.clone());
        let Some(value) = known.map_or_else(|| given.take(&column.ty), |value| Ok(Some(value)))? else { break };
        values.push(value);
    }
    if !given.is_empty() {
        let message = format!("the key of table \"{}\" has fewer columns than there are values", named.name);
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(Some((table.clone(), values)))
}

fn too_few_values_error(table: &Table) -> Error {
    let message = format!("a value is needed for each column of the partition key of table \"{}\"", table.name);
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

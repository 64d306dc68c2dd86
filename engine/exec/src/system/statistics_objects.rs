//! `pg_statistic_ext`: the objects of CREATE STATISTICS.

use super::classes::attribute_number;
use super::{SystemRows, char_value, oid, rights, text};
use crate::function::statistics_definition::expressions;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// The OID of the table.
pub const PG_STATISTIC_EXT: u32 = 3_381;

/// Fills the table, if it is the one that is asked for.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    if rows.name() != "pg_statistic_ext" {
        return false;
    }
    let env = rows.env;
    for object in env.facts.catalog.statistics_objects(env.facts.database_id) {
        let is_computed = !object.expressions.is_empty();
        let keys = object.columns.iter().map(|id| Value::Int2(attribute_number(*id))).collect();
        let kinds = object.kinds.chars().chain(is_computed.then_some('e')).map(char_value).collect();
        let computed = || is_computed.then(|| expressions(env, object, false).join(", ")).into();
        rows.push([
            ("oid", oid(object.id)),
            ("stxrelid", oid(object.table.0)),
            ("stxname", text(&object.name)),
            ("stxnamespace", oid(object.schema.0)),
            ("stxowner", oid(rights::owner(rows, ObjectClass::Statistics, object.id).0)),
            ("stxstattarget", Value::Int4(object.target.map_or(-1, i32::from))),
            ("stxkeys", Value::Array(Arc::new(Array::with_lower(Type::Int2, keys, 0)))),
            ("stxkind", Value::Array(Arc::new(Array::new(Type::InternalChar, kinds)))),
            ("stxexprs", rows.if_wanted("stxexprs", computed)),
        ]);
    }
    true
}

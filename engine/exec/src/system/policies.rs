//! `pg_policy` and `pg_policies`.

use super::{SystemRows, char_value, oid, schema_name, text};
use crate::function::expression_text;
use quorate_planner::binder::{ExpressionToDeparse, condition_text};
use quorate_planner::catalog::{CatalogView, Policy, StoredSql, Table};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// The OID of `pg_policy`.
pub const PG_POLICY: u32 = 3_256;

/// Whether an id is that of a policy.
pub fn is_policy(catalog: &CatalogView, id: u32) -> bool {
    catalog.table_of_constraint(id).is_some_and(|table| table.security.policy(id).is_some())
}

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let push = match rows.name() {
        "pg_policy" => policy_row,
        "pg_policies" => view_row,
        _ => return false,
    };
    for table in rows.asked.relations(rows.env).tables {
        table.security.policies.iter().for_each(|policy| push(rows, &table, policy));
    }
    true
}

fn condition(rows: &SystemRows<'_>, table: &Table, kept: Option<&StoredSql>) -> Value {
    let facts = &rows.env.facts;
    kept.and_then(|kept| condition_text(&facts.catalog, &facts.search_path, table, kept)).map_or(Value::Null, |sql| {
        if rows.name() == "pg_policy" && !ExpressionToDeparse::can_deparse_twice(&sql) {
            return text(&sql);
        }
        let shown = ExpressionToDeparse { text: &sql, table: Some(table), target: Some(&Type::Bool), pretty: false };
        text(expression_text(rows.env, shown))
    })
}

fn policy_row(rows: &mut SystemRows<'_>, table: &Table, policy: &Policy) {
    let roles = policy.roles.iter().map(|role| oid(role.0)).collect();
    rows.push([
        ("oid", oid(policy.id)),
        ("polname", text(&policy.name)),
        ("polrelid", oid(table.id.0)),
        ("polcmd", char_value(policy.command.keyword_and_letter().1)),
        ("polpermissive", Value::Bool(!policy.restrictive)),
        ("polroles", Value::Array(Arc::new(Array::new(Type::Oid, roles)))),
        ("polqual", condition(rows, table, policy.using.as_ref())),
        ("polwithcheck", condition(rows, table, policy.check.as_ref())),
    ]);
}

fn view_row(rows: &mut SystemRows<'_>, table: &Table, policy: &Policy) {
    let catalog = &rows.env.facts.catalog;
    let mut names: Vec<&str> =
        policy.roles.iter().map(|role| catalog.role(*role).map_or("public", |role| role.name.as_str())).collect();
    names.sort_unstable();
    names.dedup();
    let roles = Array::new(Type::Name, names.into_iter().map(text).collect());
    rows.push([
        ("schemaname", text(schema_name(rows.env, table.schema))),
        ("tablename", text(&table.name)),
        ("policyname", text(&policy.name)),
        ("permissive", text(if policy.restrictive { "RESTRICTIVE" } else { "PERMISSIVE" })),
        ("roles", Value::Array(Arc::new(roles))),
        ("cmd", text(policy.command.keyword_and_letter().0)),
        ("qual", condition(rows, table, policy.using.as_ref())),
        ("with_check", condition(rows, table, policy.check.as_ref())),
    ]);
}

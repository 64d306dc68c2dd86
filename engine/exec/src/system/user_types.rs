//! Enums, domains and composite types in `pg_type`, `pg_enum` and `pg_constraint`.

use super::types::{PgTypeRow, TypeSource, push, push_array};
use super::{SystemRows, char_value, oid, text};
use crate::eval::Env;
use crate::function::{acl_value, expression_text};
use quorate_planner::binder::ExpressionToDeparse;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{DomainCheck, UserType, system};
use quorate_types::named::NamedKind;
use quorate_types::{Type, Value};

/// Adds the rows that types of users have in the table.
pub fn fill(rows: &mut SystemRows<'_>) {
    let add = match rows.name() {
        "pg_type" => type_rows,
        "pg_enum" => label_rows,
        "pg_constraint" => constraint_rows,
        _ => return,
    };
    let facts = &rows.env.facts;
    facts.catalog.user_types(facts.database_id).for_each(|known| add(rows, known));
}

fn type_rows(rows: &mut SystemRows<'_>, known: &UserType) {
    let (kind, functions) = match known.ty.form() {
        Some(NamedKind::Domain(_)) => ('d', "domain"),
        Some(_) => ('e', "enum"),
        None => ('c', "record"),
    };
    let view = &rows.env.facts.catalog;
    let acl = view.ownership(ObjectClass::Type, known.id).and_then(|ownership| ownership.acl.as_ref());
    let owner = TypeSource { id: known.id, class: ObjectClass::Type, name: &known.name, schema: known.schema };
    let derived = PgTypeRow {
        id: known.id,
        name: known.name.clone(),
        kind,
        category: known.ty.category_letter(),
        relation: known.class_oid().unwrap_or(0),
        array: known.ty.array_oid(),
        functions,
        form: system::type_storage_info(&known.ty),
        base: known.domain_base(),
        not_null: known.not_null,
        default: domain_default(rows.env, known).map_or(Value::Null, text),
        acl: acl.map_or(Value::Null, |acl| acl_value(view, acl)),
        ..PgTypeRow::default()
    };
    push(rows, &owner, derived);
    push_array(rows, &owner, known.id, system::type_storage_info(&known.ty).collation);
}

fn label_rows(rows: &mut SystemRows<'_>, known: &UserType) {
    let Some(NamedKind::Enum(labels)) = known.ty.form() else { return };
    for label in labels.all() {
        rows.push([
            ("enumtypid", oid(known.id)),
            ("oid", oid(label.oid)),
            ("enumsortorder", Value::Float4(label.sort_order())),
            ("enumlabel", text(&label.text)),
        ]);
    }
}

fn constraint_rows(rows: &mut SystemRows<'_>, known: &UserType) {
    for check in &known.checks {
        let condition = rows.if_wanted("conbin", || text(domain_condition(rows.env, known, check, false)));
        rows.push([
            ("oid", oid(check.id)),
            ("conname", text(&check.name)),
            ("connamespace", oid(known.schema.0)),
            ("contype", char_value('c')),
            ("condeferrable", Value::Bool(false)),
            ("condeferred", Value::Bool(false)),
            ("convalidated", Value::Bool(check.validated)),
            ("conrelid", oid(0)),
            ("contypid", oid(known.id)),
            ("conindid", oid(0)),
            ("conparentid", oid(0)),
            ("confrelid", oid(0)),
            ("confupdtype", char_value(' ')),
            ("confdeltype", char_value(' ')),
            ("confmatchtype", char_value(' ')),
            ("conislocal", Value::Bool(true)),
            ("coninhcount", Value::Int4(0)),
            ("connoinherit", Value::Bool(false)),
            ("conbin", condition),
        ]);
    }
}

/// The default of a domain as the session would write it.
pub fn domain_default(env: &Env, domain: &UserType) -> Option<String> {
    let text = domain.catalog_visible_default()?.sql(&env.facts.catalog, env.facts.database_id, None);
    let target = Some(domain.ty.base());
    Some(expression_text(env, ExpressionToDeparse { text: &text, table: None, target, pretty: false }))
}

/// The condition of a domain's constraint as the session would write it.
pub fn domain_condition(env: &Env, domain: &UserType, check: &DomainCheck, pretty: bool) -> String {
    let table = domain.domain_value_table();
    let text = check.condition.sql(&env.facts.catalog, env.facts.database_id, Some(&table));
    expression_text(env, ExpressionToDeparse { text: &text, table: Some(&table), target: Some(&Type::Bool), pretty })
}

/// The definition of the constraint with this OID, if it is a domain's.
pub fn domain_constraint(env: &Env, id: u32, pretty: bool) -> Option<String> {
    let domain = env.facts.catalog.user_type(env.facts.catalog.containing_descriptor(id)?.id())?;
    let check = domain.checks.iter().find(|check| check.id == id)?;
    let valid = if check.validated { "" } else { " NOT VALID" };
    Some(format!("CHECK ({}){valid}", domain_condition(env, domain, check, pretty)))
}

//! Roles, memberships, settings of roles and databases, and default rights as `pg_catalog` shows them.

use super::{SystemRows, char_value, oid, text};
use crate::function::acl_value;
use quorate_planner::catalog::access::acl::{Acl, AclItem, ObjectClass, PUBLIC_ROLE, Rights};
use quorate_planner::catalog::{DatabaseId, Role, RoleId, RoleSettings, system};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let roles: Vec<Arc<Role>> = rows.env.facts.catalog.roles().cloned().collect();
    match rows.name() {
        "pg_roles" | "pg_authid" => roles.iter().for_each(|it| add_role_row(rows, it)),
        "pg_user" | "pg_shadow" => roles.iter().filter(|role| role.login).for_each(|it| add_user_row(rows, it)),
        "pg_group" => roles.iter().filter(|role| !role.login).for_each(|it| add_group_row(rows, it, &roles)),
        "pg_auth_members" => roles.iter().for_each(|it| add_membership_rows(rows, it)),
        "pg_db_role_setting" => fill_role_settings(rows, &roles),
        "pg_default_acl" => roles.iter().for_each(|it| add_default_acl_rows(rows, it)),
        "pg_init_privs" => fill_initial_privileges(rows),
        _ => return false,
    }
    true
}

/// The stored access list of an object.
pub fn stored_acl(rows: &SystemRows<'_>, class: ObjectClass, id: u32) -> Value {
    let view = &rows.env.facts.catalog;
    view.stored_acl(class, id).map_or(Value::Null, |acl| acl_value(view, &acl))
}

/// The owner of an object; the OID 0 if it does not exist.
pub fn owner(rows: &SystemRows<'_>, class: ObjectClass, id: u32) -> RoleId {
    rows.env.facts.catalog.owner(class, id).unwrap_or_default()
}

/// The name of the owner of an object.
pub fn owner_name(rows: &SystemRows<'_>, class: ObjectClass, id: u32) -> Value {
    role_name(rows, owner(rows, class, id))
}

/// The name of a role.
pub fn role_name(rows: &SystemRows<'_>, role: RoleId) -> Value {
    rows.env.facts.catalog.role(role).map_or(Value::Null, |role| text(&role.name))
}

/// The password column: stars in the views that all roles may read, and the verifier elsewhere.
fn password(rows: &SystemRows<'_>, role: &Role) -> Value {
    match &role.verifier {
        _ if matches!(rows.name(), "pg_roles" | "pg_user") => text("********"),
        Some(verifier) => text(verifier),
        None => Value::Null,
    }
}

fn valid_until(role: &Role) -> Value {
    role.record.valid_until.map_or(Value::Null, Value::Timestamptz)
}

/// `name=value` of each; NULL if there is none.
fn config(settings: Option<&RoleSettings>) -> Value {
    let Some(settings) = settings.filter(|settings| !settings.is_empty()) else { return Value::Null };
    let texts = settings.iter().map(|(name, value)| text(format!("{name}={value}"))).collect();
    Value::Array(Arc::new(Array::new(Type::Text, texts)))
}

fn role_config(role: &Role) -> Value {
    config(role.record.settings.iter().find(|(database, _)| database.is_none()).map(|(_, settings)| settings))
}

fn add_role_row(rows: &mut SystemRows<'_>, role: &Role) {
    let record = &role.record;
    let mut columns = vec![
        ("oid", oid(role.id.0)),
        ("rolname", text(&role.name)),
        ("rolsuper", Value::Bool(role.superuser)),
        ("rolinherit", Value::Bool(record.inherit)),
        ("rolcreaterole", Value::Bool(record.create_role)),
        ("rolcreatedb", Value::Bool(record.create_db)),
        ("rolcanlogin", Value::Bool(role.login)),
        ("rolreplication", Value::Bool(record.replication)),
        ("rolbypassrls", Value::Bool(record.bypass_rls)),
        ("rolconnlimit", Value::Int4(record.connection_limit)),
        ("rolpassword", password(rows, role)),
        ("rolvaliduntil", valid_until(role)),
    ];
    if rows.name() == "pg_roles" {
        columns.push(("rolconfig", role_config(role)));
    }
    rows.push_variable_columns(&columns);
}

fn add_user_row(rows: &mut SystemRows<'_>, role: &Role) {
    rows.push([
        ("usename", text(&role.name)),
        ("usesysid", oid(role.id.0)),
        ("usecreatedb", Value::Bool(role.record.create_db)),
        ("usesuper", Value::Bool(role.superuser)),
        ("userepl", Value::Bool(role.record.replication)),
        ("usebypassrls", Value::Bool(role.record.bypass_rls)),
        ("passwd", password(rows, role)),
        ("valuntil", valid_until(role)),
        ("useconfig", role_config(role)),
    ]);
}

fn add_group_row(rows: &mut SystemRows<'_>, role: &Role, roles: &[Arc<Role>]) {
    let is_member = |it: &&Arc<Role>| it.record.member_of.iter().any(|membership| membership.role == role.id);
    let members = roles.iter().filter(is_member).map(|member| oid(member.id.0)).collect();
    let members = Value::Array(Arc::new(Array::new(Type::Oid, members)));
    rows.push([("groname", text(&role.name)), ("grosysid", oid(role.id.0)), ("grolist", members)]);
}

fn add_membership_rows(rows: &mut SystemRows<'_>, role: &Role) {
    for membership in &role.record.member_of {
        rows.push([
            ("roleid", oid(membership.role.0)),
            ("member", oid(role.id.0)),
            ("grantor", oid(membership.grantor.0)),
            ("admin_option", Value::Bool(membership.admin)),
        ]);
    }
}

fn fill_role_settings(rows: &mut SystemRows<'_>, roles: &[Arc<Role>]) {
    let setting = |rows: &mut SystemRows<'_>, database: Option<DatabaseId>, role: u32, settings: &RoleSettings| {
        if !settings.is_empty() {
            let database = oid(database.map_or(0, |database| database.0));
            rows.push([("setdatabase", database), ("setrole", oid(role)), ("setconfig", config(Some(settings)))]);
        }
    };
    let view = rows.env.facts.catalog.clone();
    if let Some(known) = view.ownership(ObjectClass::Parameter, 0) {
        setting(rows, None, 0, &known.settings);
    }
    for database in view.databases() {
        if let Some(known) = view.ownership(ObjectClass::Database, database.id.0) {
            setting(rows, Some(database.id), 0, &known.settings);
        }
    }
    for role in roles {
        for (database, settings) in &role.record.settings {
            setting(rows, *database, role.id.0, settings);
        }
    }
}

fn add_default_acl_rows(rows: &mut SystemRows<'_>, role: &Role) {
    let database = rows.env.facts.database_id;
    for default in role.record.defaults.iter().filter(|default| default.database == database) {
        let acl = acl_value(&rows.env.facts.catalog, &default.acl);
        rows.push([
            ("oid", oid(default.id)),
            ("defaclrole", oid(role.id.0)),
            ("defaclnamespace", oid(default.schema.map_or(0, |schema| schema.0))),
            ("defaclobjtype", char_value(default.kind)),
            ("defaclacl", acl),
        ]);
    }
}

/// The rights that system schemas begin with: dumps leave them out.
fn fill_initial_privileges(rows: &mut SystemRows<'_>) {
    for (id, _) in system::schemas() {
        let view = &rows.env.facts.catalog;
        let owner = owner(rows, ObjectClass::Schema, id.0);
        let public = AclItem { grantee: PUBLIC_ROLE, grantor: owner, rights: Rights::USAGE, grantable: Rights::NONE };
        let mut acl = Acl::default_of(ObjectClass::Schema, owner);
        acl.0.push(public);
        let access = acl_value(view, &acl);
        rows.push([
            ("objoid", oid(id.0)),
            ("classoid", oid(system::PG_NAMESPACE_OID)),
            ("objsubid", Value::Int4(0)),
            ("privtype", char_value('i')),
            ("initprivs", access),
        ]);
    }
}

//! The views of `information_schema` about roles and rights, and the visibility rules of the other views.
//!
//! A role sees the rights that it has granted or received, those of PUBLIC, and the objects that it owns or has a right on.

use super::super::rights::{owner, role_name};
use super::super::{SystemRows, schema_name, text, yes_no};
use super::catalog_name;
use crate::system::query::RelationList;
use quorate_planner::catalog::access::acl::{Acl, AclItem, ObjectClass, PUBLIC_ROLE, Rights};
use quorate_planner::catalog::{Role, RoleId, system};
use quorate_types::Value;
use std::sync::Arc;

/// Fills the view if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    match rows.name() {
        "table_privileges" | "role_table_grants" => table_privileges(rows),
        "column_privileges" | "role_column_grants" => column_privileges(rows),
        "usage_privileges" | "role_usage_grants" => usage_privileges(rows),
        "routine_privileges" | "role_routine_grants" => routine_privileges(rows),
        "udt_privileges" | "role_udt_grants" => type_privileges(rows),
        "enabled_roles" => {
            let actor = rows.env.facts.actor.clone();
            let roles: Vec<Arc<Role>> = rows.env.facts.catalog.roles().cloned().collect();
            roles
                .iter()
                .filter(|role| actor.has_privileges_of(role.id))
                .for_each(|role| rows.push([("role_name", text(&role.name))]));
        }
        "applicable_roles" | "administrable_role_authorizations" => fill_memberships(rows),
        _ => return false,
    }
    true
}

/// The relations that the views about tables and columns show; `of_constraints`: those about constraints, for which SELECT is
/// not enough.
pub fn visible_relations(rows: &SystemRows<'_>, of_constraints: bool) -> RelationList {
    let mut relations = rows.asked.relations(rows.env);
    // The standard has no materialized views.
    relations.tables.retain(|table| table.view.as_ref().is_none_or(|view| !view.materialized));
    let (actor, view) = (&rows.env.facts.actor, &rows.env.facts.catalog);
    if actor.superuser {
        return relations;
    }
    let without = if of_constraints { Rights::SELECT } else { Rights::NONE };
    let any = |class, id| {
        let rights = actor.rights_on(view, class, id).union_with(actor.rights_on_any_column(view, id));
        actor.owns(view, class, id) || !rights.without(without.union_with(Rights::MAINTAIN)).is_none()
    };
    relations.tables.retain(|table| any(ObjectClass::Table, table.id.0));
    relations.sequences.retain(|sequence| any(ObjectClass::Sequence, sequence.id.0));
    relations.system.retain(|table| any(ObjectClass::Table, table.oid));
    relations
}

/// A right is shown to its grantor and its grantee, and to all roles if it is granted to PUBLIC.
fn is_visible_to_role(rows: &SystemRows<'_>, item: &AclItem) -> bool {
    let actor = &rows.env.facts.actor;
    let is_own =
        actor.has_privileges_of(item.grantor) || item.grantee != PUBLIC_ROLE && actor.has_privileges_of(item.grantee);
    is_own || item.grantee == PUBLIC_ROLE && !rows.name().starts_with("role_")
}

fn grantee(rows: &SystemRows<'_>, role: RoleId) -> Value {
    if role == PUBLIC_ROLE { text("PUBLIC") } else { role_name(rows, role) }
}

/// Whether a right can be passed on: by the owner always.
fn is_grantable(rows: &SystemRows<'_>, item: &AclItem, right: Rights, owner: RoleId) -> Value {
    let facts = &rows.env.facts;
    let is_owner =
        item.grantee != PUBLIC_ROLE && facts.catalog.role_has_privileges_of(item.grantee, owner, facts.database_id);
    yes_no(is_owner || item.grantable.has(right))
}

fn visible_acl_items(rows: &SystemRows<'_>, acl: &Acl) -> Vec<AclItem> {
    acl.0.iter().filter(|item| is_visible_to_role(rows, item)).copied().collect()
}

fn table_privileges(rows: &mut SystemRows<'_>) {
    for table in rows.asked.relations(rows.env).tables {
        let id = table.id.0;
        let (acl, owner) =
            (rows.env.facts.catalog.acl(ObjectClass::Table, id).into_owned(), owner(rows, ObjectClass::Table, id));
        for item in visible_acl_items(rows, &acl) {
            for (right, name) in item.rights.intersect_with(ObjectClass::Table.grant_all_rights()).iter_named() {
                rows.push([
                    ("grantor", role_name(rows, item.grantor)),
                    ("grantee", grantee(rows, item.grantee)),
                    ("table_catalog", catalog_name(rows)),
                    ("table_schema", text(schema_name(rows.env, table.schema))),
                    ("table_name", text(&table.name)),
                    ("privilege_type", text(name)),
                    ("is_grantable", is_grantable(rows, &item, right, owner)),
                    ("with_hierarchy", yes_no(right == Rights::SELECT)),
                ]);
            }
        }
    }
}

fn column_privileges(rows: &mut SystemRows<'_>) {
    for table in rows.asked.relations(rows.env).tables {
        let id = table.id.0;
        let view = rows.env.facts.catalog.clone();
        let (whole, owner) = (view.acl(ObjectClass::Table, id).into_owned(), owner(rows, ObjectClass::Table, id));
        for (_, column) in table.visible_columns() {
            // A right on the table is a right on each column.
            let mut acl = whole.clone();
            if let Some(own) = view.ownership(ObjectClass::Table, id).and_then(|known| known.column_acl(column.id)) {
                acl.merge(own);
            }
            for item in visible_acl_items(rows, &acl) {
                for (right, name) in item.rights.intersect_with(ObjectClass::Column.grant_all_rights()).iter_named() {
                    rows.push([
                        ("grantor", role_name(rows, item.grantor)),
                        ("grantee", grantee(rows, item.grantee)),
                        ("table_catalog", catalog_name(rows)),
                        ("table_schema", text(schema_name(rows.env, table.schema))),
                        ("table_name", text(&table.name)),
                        ("column_name", text(&column.name)),
                        ("privilege_type", text(name)),
                        ("is_grantable", is_grantable(rows, &item, right, owner)),
                    ]);
                }
            }
        }
    }
}

/// A row for each shown grant of the only right that an object of its class has. `names` are the columns that name the object.
fn add_object_grants(rows: &mut SystemRows<'_>, (class, id): (ObjectClass, u32), names: &[(&str, Value)]) {
    let (acl, owner) = (rows.env.facts.catalog.acl(class, id).into_owned(), owner(rows, class, id));
    add_acl_grants(rows, &acl, (class, owner), names);
}

fn add_acl_grants(
    rows: &mut SystemRows<'_>,
    acl: &Acl,
    (class, owner): (ObjectClass, RoleId),
    names: &[(&str, Value)],
) {
    for item in visible_acl_items(rows, acl) {
        for (right, name) in item.rights.intersect_with(class.grant_all_rights()).iter_named() {
            let grant = [
                ("grantor", role_name(rows, item.grantor)),
                ("grantee", grantee(rows, item.grantee)),
                ("privilege_type", text(if rows.name().contains("udt") { "TYPE USAGE" } else { name })),
                ("is_grantable", is_grantable(rows, &item, right, owner)),
            ];
            rows.push_variable_columns(&[names, &grant].concat());
        }
    }
}

fn routine_privileges(rows: &mut SystemRows<'_>) {
    let facts = &rows.env.facts;
    for routine in facts.catalog.routines(facts.database_id) {
        let names = super::routines::routine_name_columns(rows, routine);
        add_object_grants(rows, (ObjectClass::Function, routine.id), &names);
    }
}

/// The rights on composite types. The row type of a table has those that any type begins with.
fn type_privileges(rows: &mut SystemRows<'_>) {
    let facts = &rows.env.facts;
    let named = |rows: &SystemRows<'_>, schema, name: &str| {
        [
            ("udt_catalog", catalog_name(rows)),
            ("udt_schema", text(schema_name(rows.env, schema))),
            ("udt_name", text(name)),
        ]
    };
    for known in facts.catalog.user_types(facts.database_id).filter(|known| known.attributes().is_some()) {
        let names = named(rows, known.schema, &known.name);
        add_object_grants(rows, (ObjectClass::Type, known.id), &names);
    }
    for table in facts.catalog.tables_of(facts.database_id) {
        let (names, owner) = (named(rows, table.schema, &table.name), owner(rows, ObjectClass::Table, table.id.0));
        add_acl_grants(rows, &Acl::default_of(ObjectClass::Type, owner), (ObjectClass::Type, owner), &names);
    }
}

/// USAGE on sequences and domains, and on collations, which PUBLIC may use.
fn usage_privileges(rows: &mut SystemRows<'_>) {
    for sequence in rows.asked.relations(rows.env).sequences {
        let id = sequence.id.0;
        // PostgreSQL's view takes a table's default rights for those of a sequence, and they lack USAGE.
        let Some(acl) = rows.env.facts.catalog.stored_acl(ObjectClass::Sequence, id) else { continue };
        let owner = owner(rows, ObjectClass::Sequence, id);
        for item in visible_acl_items(rows, &acl).into_iter().filter(|item| item.rights.has(Rights::USAGE)) {
            rows.push([
                ("grantor", role_name(rows, item.grantor)),
                ("grantee", grantee(rows, item.grantee)),
                ("object_catalog", catalog_name(rows)),
                ("object_schema", text(schema_name(rows.env, sequence.schema))),
                ("object_name", text(&sequence.name)),
                ("object_type", text("SEQUENCE")),
                ("privilege_type", text("USAGE")),
                ("is_grantable", is_grantable(rows, &item, Rights::USAGE, owner)),
            ]);
        }
    }
    let facts = &rows.env.facts;
    for domain in facts.catalog.user_types(facts.database_id).filter(|known| known.domain_base().is_some()) {
        let names = [
            ("object_catalog", catalog_name(rows)),
            ("object_schema", text(schema_name(rows.env, domain.schema))),
            ("object_name", text(&domain.name)),
            ("object_type", text("DOMAIN")),
        ];
        add_object_grants(rows, (ObjectClass::Type, domain.id), &names);
    }
    if rows.name() == "role_usage_grants" {
        return;
    }
    for (_, name) in system::collations() {
        rows.push([
            ("grantor", text("postgres")),
            ("grantee", text("PUBLIC")),
            ("object_catalog", catalog_name(rows)),
            ("object_schema", text(system::PG_CATALOG)),
            ("object_name", text(name)),
            ("object_type", text("COLLATION")),
            ("privilege_type", text("USAGE")),
            ("is_grantable", yes_no(false)),
        ]);
    }
}

/// The direct and indirect memberships of the current role.
fn fill_memberships(rows: &mut SystemRows<'_>) {
    let actor = rows.env.facts.actor.clone();
    let admins_only = rows.name() == "administrable_role_authorizations";
    let roles: Vec<Arc<Role>> = rows.env.facts.catalog.roles().cloned().collect();
    for role in roles.iter().filter(|role| actor.has_privileges_of(role.id)) {
        for membership in role.record.member_of.iter().filter(|membership| membership.admin || !admins_only) {
            rows.push([
                ("grantee", text(&role.name)),
                ("role_name", role_name(rows, membership.role)),
                ("is_grantable", yes_no(membership.admin)),
            ]);
        }
    }
}

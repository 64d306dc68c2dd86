//! The views of `information_schema` about constraints. NOT NULL is one of them there, under a name made of numbers.

use super::super::classes::attribute_number;
use super::super::indexes::referenced_index;
use super::super::user_types::domain_condition;
use super::super::{SystemRows, named_indexes, schema_name, text, yes_no};
use super::privileges::visible_relations;
use super::{catalog_name, not_null_name};
use crate::function::{check_condition_text, columns_of_check};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{CheckConstraint, ColumnId, Deferrability, ForeignKey, ForeignKeyRule, Index, Table};
use quorate_types::Value;

/// The kind of a constraint.
enum ShownConstraintKind<'a> {
    Key(&'a Index),
    Check(&'a CheckConstraint),
    NotNull(ColumnId),
    Foreign(&'a ForeignKey),
}

/// Fills the view if this file provides it. Others stay empty.
pub fn fill(rows: &mut SystemRows<'_>) {
    let row = match rows.name() {
        "table_constraints" => add_table_constraint_row,
        "key_column_usage" => add_key_column_usage,
        "constraint_column_usage" => add_constraint_column_usage,
        "constraint_table_usage" => add_constraint_table_usage,
        "referential_constraints" => add_referential_constraint,
        "check_constraints" => check,
        _ => return,
    };
    if rows.name() == "check_constraints" {
        fill_domain_checks(rows);
    }
    let of_owner = matches!(rows.name(), "constraint_column_usage" | "constraint_table_usage" | "check_constraints");
    for table in visible_relations(rows, true).tables {
        let table = &table;
        if of_owner && !rows.env.facts.actor.owns(&rows.env.facts.catalog, ObjectClass::Table, table.id.0) {
            continue;
        }
        for index in named_indexes(table).filter(|index| index.constraint && index.unique) {
            row(rows, table, &index.name, &ShownConstraintKind::Key(index));
        }
        for check in &table.checks {
            row(rows, table, &check.name, &ShownConstraintKind::Check(check));
        }
        for key in &table.foreign_keys {
            row(rows, table, &key.name, &ShownConstraintKind::Foreign(key));
        }
        for (_, column) in table.visible_columns().filter(|(_, column)| !column.nullable) {
            let name = not_null_name(table.schema.0, table.id.0, attribute_number(column.id));
            row(rows, table, &name, &ShownConstraintKind::NotNull(column.id));
        }
    }
}

fn add_table_constraint_row(rows: &mut SystemRows<'_>, table: &Table, name: &str, kind: &ShownConstraintKind<'_>) {
    let (shown, distinct) = match kind {
        ShownConstraintKind::Key(index) if table.is_primary_key(index) => ("PRIMARY KEY", Value::Null),
        ShownConstraintKind::Key(index) => ("UNIQUE", yes_no(!index.nulls_equal)),
        ShownConstraintKind::Check(_) | ShownConstraintKind::NotNull(_) => ("CHECK", Value::Null),
        ShownConstraintKind::Foreign(_) => ("FOREIGN KEY", Value::Null),
    };
    let deferral = match kind {
        ShownConstraintKind::Key(index) => index.deferral,
        ShownConstraintKind::Foreign(key) => key.deferral,
        ShownConstraintKind::Check(_) | ShownConstraintKind::NotNull(_) => Deferrability::Never,
    };
    rows.push([
        ("constraint_catalog", catalog_name(rows)),
        ("constraint_schema", text(schema_name(rows.env, table.schema))),
        ("constraint_name", text(name)),
        ("table_catalog", catalog_name(rows)),
        ("table_schema", text(schema_name(rows.env, table.schema))),
        ("table_name", text(&table.name)),
        ("constraint_type", text(shown)),
        ("is_deferrable", yes_no(deferral.is_deferrable())),
        ("initially_deferred", yes_no(deferral == Deferrability::Deferred)),
        ("enforced", yes_no(true)),
        ("nulls_distinct", distinct),
    ]);
}

fn column_name(table: &Table, id: ColumnId) -> Value {
    table.column(id).map_or(Value::Null, |column| text(&column.name))
}

fn add_key_column_usage(rows: &mut SystemRows<'_>, table: &Table, name: &str, kind: &ShownConstraintKind<'_>) {
    let columns: Vec<ColumnId> = match kind {
        ShownConstraintKind::Key(index) => index.columns.iter().map(|key| key.column).collect(),
        ShownConstraintKind::Foreign(key) => key.columns.clone(),
        ShownConstraintKind::Check(_) | ShownConstraintKind::NotNull(_) => return,
    };
    for (at, id) in columns.iter().enumerate() {
        // The position of the parent's column in the index that the foreign key relies on.
        let position = match kind {
            ShownConstraintKind::Foreign(key) => referenced_index(rows, key)
                .and_then(|index| index.columns.iter().position(|own| Some(&own.column) == key.parent_columns.get(at))),
            _ => None,
        };
        rows.push([
            ("constraint_catalog", catalog_name(rows)),
            ("constraint_schema", text(schema_name(rows.env, table.schema))),
            ("constraint_name", text(name)),
            ("table_catalog", catalog_name(rows)),
            ("table_schema", text(schema_name(rows.env, table.schema))),
            ("table_name", text(&table.name)),
            ("column_name", column_name(table, *id)),
            ("ordinal_position", Value::Int4(at as i32 + 1)),
            ("position_in_unique_constraint", position.map_or(Value::Null, |place| Value::Int4(place as i32 + 1))),
        ]);
    }
}

fn add_constraint_column_usage(rows: &mut SystemRows<'_>, table: &Table, name: &str, kind: &ShownConstraintKind<'_>) {
    let parent = match kind {
        ShownConstraintKind::Foreign(key) => rows.env.facts.catalog.table(key.parent),
        _ => None,
    };
    let columns: Vec<ColumnId> = match kind {
        ShownConstraintKind::Key(index) => index.columns.iter().map(|key| key.column).collect(),
        ShownConstraintKind::Check(check) => columns_of_check(rows.env, table, check),
        ShownConstraintKind::Foreign(key) => key.parent_columns.clone(),
        ShownConstraintKind::NotNull(_) => return,
    };
    let owner = parent.map_or(table, |parent| parent);
    for id in columns {
        rows.push([
            ("table_catalog", catalog_name(rows)),
            ("table_schema", text(schema_name(rows.env, owner.schema))),
            ("table_name", text(&owner.name)),
            ("column_name", column_name(owner, id)),
            ("constraint_catalog", catalog_name(rows)),
            ("constraint_schema", text(schema_name(rows.env, table.schema))),
            ("constraint_name", text(name)),
        ]);
    }
}

fn add_constraint_table_usage(rows: &mut SystemRows<'_>, table: &Table, name: &str, kind: &ShownConstraintKind<'_>) {
    let owner = match kind {
        ShownConstraintKind::Foreign(key) => rows.env.facts.catalog.table(key.parent).map_or(table, |parent| parent),
        ShownConstraintKind::Key(_) => table,
        ShownConstraintKind::Check(_) | ShownConstraintKind::NotNull(_) => return,
    };
    rows.push([
        ("table_catalog", catalog_name(rows)),
        ("table_schema", text(schema_name(rows.env, owner.schema))),
        ("table_name", text(&owner.name)),
        ("constraint_catalog", catalog_name(rows)),
        ("constraint_schema", text(schema_name(rows.env, table.schema))),
        ("constraint_name", text(name)),
    ]);
}

fn check(rows: &mut SystemRows<'_>, table: &Table, name: &str, kind: &ShownConstraintKind<'_>) {
    let clause = match kind {
        ShownConstraintKind::Check(check) => rows
            .if_wanted("check_clause", || text(format!("({})", check_condition_text(rows.env, table, check, false)))),
        ShownConstraintKind::NotNull(id) => {
            let column = table.column(*id).map(|column| column.name.as_str()).unwrap_or_default();
            text(format!("{column} IS NOT NULL"))
        }
        ShownConstraintKind::Key(_) | ShownConstraintKind::Foreign(_) => return,
    };
    rows.push([
        ("constraint_catalog", catalog_name(rows)),
        ("constraint_schema", text(schema_name(rows.env, table.schema))),
        ("constraint_name", text(name)),
        ("check_clause", clause),
    ]);
}

/// The checks of the domains that the current role owns.
fn fill_domain_checks(rows: &mut SystemRows<'_>) {
    let (env, facts) = (rows.env, &rows.env.facts);
    let domains = facts.catalog.user_types(facts.database_id);
    for domain in domains.filter(|domain| facts.actor.owns(&facts.catalog, ObjectClass::Type, domain.id)) {
        for check in &domain.checks {
            let clause = || text(format!("({})", domain_condition(env, domain, check, false)));
            rows.push([
                ("constraint_catalog", catalog_name(rows)),
                ("constraint_schema", text(schema_name(env, domain.schema))),
                ("constraint_name", text(&check.name)),
                ("check_clause", rows.if_wanted("check_clause", clause)),
            ]);
        }
    }
}

fn foreign_key_rule_text(rule: ForeignKeyRule) -> Value {
    text(match rule {
        ForeignKeyRule::NoAction => "NO ACTION",
        ForeignKeyRule::Restrict => "RESTRICT",
        ForeignKeyRule::Cascade => "CASCADE",
        ForeignKeyRule::SetNull => "SET NULL",
        ForeignKeyRule::SetDefault => "SET DEFAULT",
    })
}

fn add_referential_constraint(rows: &mut SystemRows<'_>, table: &Table, name: &str, kind: &ShownConstraintKind<'_>) {
    let ShownConstraintKind::Foreign(key) = kind else { return };
    let Some(parent) = rows.env.facts.catalog.table(key.parent) else { return };
    // An index without constraint has no name here.
    let index = referenced_index(rows, key).filter(|index| index.constraint);
    let of_index = |value: Value| if index.is_some() { value } else { Value::Null };
    rows.push([
        ("constraint_catalog", catalog_name(rows)),
        ("constraint_schema", text(schema_name(rows.env, table.schema))),
        ("constraint_name", text(name)),
        ("unique_constraint_catalog", of_index(catalog_name(rows))),
        ("unique_constraint_schema", of_index(text(schema_name(rows.env, parent.schema)))),
        ("unique_constraint_name", index.map_or(Value::Null, |index| text(&index.name))),
        ("match_option", text(if key.match_full { "FULL" } else { "NONE" })),
        ("update_rule", foreign_key_rule_text(key.on_update)),
        ("delete_rule", foreign_key_rule_text(key.on_delete)),
    ]);
}

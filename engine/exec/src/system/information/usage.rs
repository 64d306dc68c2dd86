//! The views of `information_schema` about the objects that routines, views, checks, generated columns and triggers use.
//!
//! Invariant: as in the standard, a role sees the uses of the objects that it owns.

use super::super::{SystemRows, schema_name, text};
use super::catalog_name;
use super::routines::{routine_name_columns, specific_name};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::routine::Routine;
use quorate_planner::catalog::stored::UsedObject;
use quorate_planner::catalog::{ObjectPart, SchemaId, SequenceId, StoredSql, Table, TableId};
use quorate_types::Value;
use std::collections::BTreeSet;

/// Fills the view if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let facts = &rows.env.facts;
    let of_table: fn(&mut SystemRows<'_>, &Table) = match rows.name() {
        "routine_table_usage" | "routine_column_usage" | "routine_sequence_usage" | "routine_routine_usage" => {
            facts.catalog.routines(facts.database_id).for_each(|routine| add_uses_of_routine(rows, routine));
            return true;
        }
        "check_constraint_routine_usage" => {
            for domain in facts.catalog.user_types(facts.database_id) {
                domain
                    .checks
                    .iter()
                    .for_each(|check| add_routine_usage_rows(rows, (domain.schema, &check.name), &check.condition));
            }
            |rows, table| {
                table
                    .checks
                    .iter()
                    .for_each(|check| add_routine_usage_rows(rows, (table.schema, &check.name), &check.expression))
            }
        }
        "view_routine_usage" => |rows, table| {
            table
                .non_materialized_view()
                .into_iter()
                .for_each(|view| add_routine_usage_rows(rows, (table.schema, &table.name), &view.query))
        },
        "column_column_usage" => generated_columns,
        "triggered_update_columns" => trigger_columns,
        _ => return false,
    };
    facts.catalog.tables_of(facts.database_id).for_each(|table| of_table(rows, table));
    true
}

fn owns(rows: &SystemRows<'_>, class: ObjectClass, id: u32) -> bool {
    rows.env.facts.actor.owns(&rows.env.facts.catalog, class, id)
}

/// The three columns that name an object.
fn object_name_columns(rows: &SystemRows<'_>, schema: SchemaId, name: Value) -> [Value; 3] {
    [catalog_name(rows), text(schema_name(rows.env, schema)), name]
}

/// The routines that the text of a view or a check calls.
fn add_routine_usage_rows(rows: &mut SystemRows<'_>, (schema, name): (SchemaId, &str), sql: &StoredSql) {
    for used in BTreeSet::from_iter(sql.uses()) {
        if let UsedObject::Routine(id) = used
            && let Some(routine) = rows.env.facts.catalog.routine(id).filter(|_| owns(rows, ObjectClass::Function, id))
        {
            let row = [
                object_name_columns(rows, schema, text(name)),
                object_name_columns(rows, routine.schema, specific_name(routine)),
            ]
            .concat();
            rows.push_full_row(&row);
        }
    }
}

/// The uses of a standard body and of the defaults of parameters. A body in a string has none that are known.
fn add_uses_of_routine(rows: &mut SystemRows<'_>, routine: &Routine) {
    let (view, own) = (&rows.env.facts.catalog, routine_name_columns(rows, routine).map(|(_, value)| value));
    let by_column = rows.name() == "routine_column_usage";
    let edges = view.uses_of(routine.id).iter();
    let all: BTreeSet<(u32, ObjectPart)> =
        edges.map(|it| (it.used.id, if by_column { it.used.part } else { ObjectPart::Whole })).collect();
    for (id, part) in all {
        let table = view.table(TableId(id)).filter(|_| owns(rows, ObjectClass::Table, id));
        let row = match (rows.name(), table, part) {
            ("routine_table_usage", Some(table), _) => {
                [&own[..], &object_name_columns(rows, table.schema, text(&table.name))].concat()
            }
            ("routine_column_usage", Some(table), ObjectPart::Column(column)) => {
                let column = table.column(column).map(|column| column.name.as_str());
                [&own[..], &object_name_columns(rows, table.schema, text(&table.name)), &[column.into()]].concat()
            }
            ("routine_sequence_usage", ..) if owns(rows, ObjectClass::Sequence, id) => {
                let Some(sequence) = view.sequence(SequenceId(id)) else { continue };
                [&own[..], &object_name_columns(rows, sequence.schema, text(&sequence.name))].concat()
            }
            ("routine_routine_usage", ..) if owns(rows, ObjectClass::Function, id) => {
                let Some(called) = view.routine(id) else { continue };
                [&own[..3], &object_name_columns(rows, called.schema, specific_name(called))].concat()
            }
            _ => continue,
        };
        rows.push_full_row(&row);
    }
}

fn generated_columns(rows: &mut SystemRows<'_>, table: &Table) {
    if !owns(rows, ObjectClass::Table, table.id.0) {
        return;
    }
    for (_, generated) in table.visible_columns().filter(|(_, column)| column.generated) {
        for source in generated.default.iter().flat_map(StoredSql::columns).filter_map(|id| table.column(id)) {
            let row = [
                &object_name_columns(rows, table.schema, text(&table.name))[..],
                &[text(&source.name), text(&generated.name)],
            ]
            .concat();
            rows.push_full_row(&row);
        }
    }
}

/// The columns of UPDATE OF, as far as the current role owns the table or has another right on them than SELECT.
fn trigger_columns(rows: &mut SystemRows<'_>, table: &Table) {
    let (actor, view, id) = (&rows.env.facts.actor, &rows.env.facts.catalog, table.id.0);
    let changes = Rights::INSERT.union_with(Rights::UPDATE).union_with(Rights::REFERENCES);
    for trigger in &table.triggers {
        for column in trigger.columns.iter().filter_map(|column| table.column(*column)) {
            let rights =
                actor.rights_on(view, ObjectClass::Table, id).union_with(actor.rights_on_column(view, id, column.id));
            if owns(rows, ObjectClass::Table, id) || !rights.intersect_with(changes).is_none() {
                let [own, target] =
                    [&trigger.name, &table.name].map(|name| object_name_columns(rows, table.schema, text(name)));
                rows.push_full_row(&[&own[..], &target, &[text(&column.name)]].concat());
            }
        }
    }
}

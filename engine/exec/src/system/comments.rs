//! `pg_description` and `pg_shdescription`: comments on objects of the database, and on databases and roles.

use super::{SystemRows, oid, text};
use crate::eval::Env;
use quorate_planner::catalog::CONSTRAINT_COMMENT_COLUMN;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_types::Value;

/// OIDs of the catalogs that hold the objects, as in PostgreSQL.
const PG_TYPE: u32 = 1_247;
const PG_CLASS: u32 = 1_259;
const PG_AUTHID: u32 = 1_260;
const PG_DATABASE: u32 = 1_262;
const PG_CONSTRAINT: u32 = 2_606;

/// Adds to one of the two tables; schemas are there already.
pub fn fill(rows: &mut SystemRows<'_>) {
    let env = rows.env;
    let wants_shared = rows.name() == "pg_shdescription";
    for (id, column, comment) in env.facts.catalog.comments() {
        let Some((class, column)) = catalog_and_column_number(env, id, column) else { continue };
        let is_shared = [PG_DATABASE, PG_AUTHID].contains(&class);
        if is_shared && wants_shared {
            rows.push([("objoid", oid(id)), ("classoid", oid(class)), ("description", text(comment))]);
        } else if !is_shared && !wants_shared {
            rows.push([
                ("objoid", oid(id)),
                ("classoid", oid(class)),
                ("objsubid", Value::Int4(i32::try_from(column).unwrap_or(0))),
                ("description", text(comment)),
            ]);
        }
    }
}

/// The system catalog and the column number of a commented object; `None` if it belongs to another database.
fn catalog_and_column_number(env: &Env, id: u32, column: u32) -> Option<(u32, u32)> {
    let catalog = &env.facts.catalog;
    let holder = catalog.containing_descriptor(id)?;
    if holder.schema().is_some_and(|schema| !catalog.is_schema_in_database(schema, env.facts.database_id)) {
        return None;
    }
    match holder.class() {
        _ if matches!(holder, quorate_planner::catalog::SharedDescriptor::Extension(_)) => None,
        Some(ObjectClass::Publication) => {
            (holder.name().parent == env.facts.database_id.0).then_some((super::publications::PG_PUBLICATION, 0))
        }
        _ if column != CONSTRAINT_COMMENT_COLUMN && catalog.relation(id).is_some() => Some((PG_CLASS, column)),
        _ if super::policies::is_policy(catalog, id) => Some((super::policies::PG_POLICY, 0)),
        _ if catalog.trigger(id).is_some() => Some((super::routines::PG_TRIGGER, 0)),
        _ if holder.id() != id => Some((PG_CONSTRAINT, 0)),
        Some(ObjectClass::Function) => Some((super::routines::PG_PROC, 0)),
        Some(ObjectClass::Collation) => Some((super::collations::PG_COLLATION, 0)),
        Some(ObjectClass::Statistics) => Some((super::statistics_objects::PG_STATISTIC_EXT, 0)),
        Some(ObjectClass::Type) => Some((PG_TYPE, 0)),
        Some(ObjectClass::Database) => Some((PG_DATABASE, 0)),
        Some(_) => None,
        None => Some((PG_AUTHID, 0)),
    }
}

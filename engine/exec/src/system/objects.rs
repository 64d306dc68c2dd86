//! Schemas, databases, settings and the like as `pg_catalog` shows them.

use super::{BUILT_IN_OWNER_OID, FIRST_MULTIXACT, SystemRows, char_value, oid, rights, text};
use crate::eval::Env;
use crate::function::description;
use crate::settings::{check_may_read, value_in_base_unit};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{SchemaId, system};
use quorate_types::{Array, Type, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Fills the table if this file provides it. Others stay empty.
pub fn fill(rows: &mut SystemRows<'_>) {
    match rows.name() {
        "pg_namespace" => fill_namespaces(rows),
        "pg_database" => fill_databases(rows),
        "pg_settings" => fill_settings(rows, rows.env),
        "pg_timezone_names" | "pg_timezone_abbrevs" => super::zones::fill(rows),
        "pg_tablespace" => {
            for (id, name) in quorate_planner::catalog::system::TABLESPACES {
                rows.push([("oid", oid(id)), ("spcname", text(name)), ("spcowner", oid(BUILT_IN_OWNER_OID))]);
            }
        }
        "pg_description" => {
            for schema in rows.env.facts.catalog.schemas(rows.env.facts.database_id) {
                let id = schema.id.0;
                if let Some(shown) = description(rows.env, id, Some(system::PG_NAMESPACE_OID)) {
                    let class = oid(system::PG_NAMESPACE_OID);
                    rows.push([
                        ("objoid", oid(id)),
                        ("classoid", class),
                        ("objsubid", Value::Int4(0)),
                        ("description", text(shown)),
                    ]);
                }
            }
            super::comments::fill(rows);
        }
        "pg_shdescription" => {
            let postgres = rows.env.facts.catalog.database_named("postgres");
            super::comments::fill(rows);
            let uncommented = |id: &u32| rows.env.facts.catalog.comment(*id, 0).is_none();
            if let Some(id) = postgres.map(|database| database.id.0).filter(uncommented) {
                let description = text("default administrative connection database");
                rows.push([("objoid", oid(id)), ("classoid", oid(1_262)), ("description", description)]);
            }
        }
        _ => {}
    }
}

fn fill_namespaces(rows: &mut SystemRows<'_>) {
    let (catalog, database) = (&rows.env.facts.catalog, rows.env.facts.database_id);
    let asked = ["oid", "nspname"].iter().find_map(|column| rows.asked.schemas_in(column, rows.env));
    let ids: BTreeSet<SchemaId> =
        asked.map_or_else(|| catalog.schemas(database).map(|schema| schema.id).collect(), BTreeSet::from_iter);
    let own = ids.into_iter().filter_map(|id| catalog.schema(id)).filter(|schema| schema.database == database);
    let own = own.map(|schema| (schema.id, schema.name.clone()));
    let system = system::schemas().iter().map(|(id, name)| (*id, (*name).to_owned()));
    let schemas: Vec<(SchemaId, String)> = system.chain(own).collect();
    for (id, name) in schemas {
        let access = rights::stored_acl(rows, ObjectClass::Schema, id.0);
        let owner = rights::owner(rows, ObjectClass::Schema, id.0).0;
        rows.push([("oid", oid(id.0)), ("nspname", text(name)), ("nspowner", oid(owner)), ("nspacl", access)]);
    }
}

fn fill_databases(rows: &mut SystemRows<'_>) {
    for database in rows.env.facts.catalog.databases() {
        let locale = &database.locale;
        let access = rights::stored_acl(rows, ObjectClass::Database, database.id.0);
        rows.push([
            ("oid", oid(database.id.0)),
            ("datname", text(&database.name)),
            ("datdba", oid(rights::owner(rows, ObjectClass::Database, database.id.0).0)),
            ("encoding", Value::Int4(6)),
            ("datlocprovider", char_value(if locale.icu.is_empty() { 'c' } else { 'i' })),
            ("daticulocale", Some(locale.icu.as_str()).filter(|name| !name.is_empty()).into()),
            ("datistemplate", Value::Bool(database.is_template)),
            ("datallowconn", Value::Bool(true)),
            ("datconnlimit", Value::Int4(-1)),
            ("datfrozenxid", rows.frozen_xid()),
            ("datminmxid", oid(FIRST_MULTIXACT)),
            ("dattablespace", oid(1663)),
            ("datcollate", text(locale.names()[0])),
            ("datctype", text(locale.names()[1])),
            ("datacl", access),
        ]);
    }
}

fn fill_settings(rows: &mut SystemRows<'_>, env: &Env) {
    for (definition, value) in env.settings.all().filter(|(it, _)| check_may_read(&env.facts.actor, it.name).is_ok()) {
        let value = env.transaction_setting(definition.name).unwrap_or(value);
        let (reset, source) = env.settings.reset_value_and_source(definition);
        let optional = |value: Option<String>| value.map_or(Value::Null, text);
        let (low, high) = definition.bounds().unzip();
        let array = |words: &[&str]| Array::new(Type::Text, words.iter().map(text).collect());
        let words = definition.enum_values().map(|words| Value::Array(Arc::new(array(words))));
        rows.push([
            ("name", text(definition.name)),
            ("setting", text(value_in_base_unit(definition, value))),
            ("unit", definition.unit().map_or(Value::Null, text)),
            ("short_desc", text(definition.about)),
            ("context", text(definition.context())),
            ("vartype", text(definition.value_type())),
            ("source", text(source)),
            ("min_val", optional(low)),
            ("max_val", optional(high)),
            ("enumvals", words.unwrap_or(Value::Null)),
            ("boot_val", text(value_in_base_unit(definition, definition.default))),
            ("reset_val", text(value_in_base_unit(definition, reset))),
            (
                "category",
                text(if definition.preset.is_some() { "Preset Options" } else { "Client Connection Defaults" }),
            ),
            ("pending_restart", Value::Bool(false)),
        ]);
    }
}

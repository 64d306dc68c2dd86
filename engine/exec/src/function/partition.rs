//! Functions that describe partitioned tables, and the texts of keys and bounds as PostgreSQL writes them.

use super::definition::column_name;
use super::index_definition::is_call;
use super::stored_sql_text;
use crate::eval::{Env, SessionFunctionCall};
use quorate_function::value::text_value;
use quorate_planner::catalog::stored::quote_string_literal;
use quorate_planner::catalog::{
    BoundDatum, CatalogView, Index, PartitionBound, PartitionKey, PartitionStrategy, Relation, Table, TableId,
};
use quorate_planner::plan::CatalogFn;
use quorate_types::error::Result;
use quorate_types::{Array, Collation, Type, Value};
use std::sync::Arc;

pub fn call(function: CatalogFn, call: &SessionFunctionCall<'_>) -> Result<Value> {
    let (env, catalog) = (call.env, &*call.env.facts.catalog);
    let id = u32::try_from(call.int(0)).unwrap_or_default();
    let table = catalog.table(TableId(id));
    let line = || std::iter::successors(is_in_tree(catalog, id).then_some(id), |id| parent(catalog, *id));
    let array = |ty, values| Value::Array(Arc::new(Array::new(ty, values)));
    Ok(match function {
        CatalogFn::GetPartkeydef => table.and_then(|table| key_definition(env, table)).map_or(Value::Null, text_value),
        CatalogFn::PartitionConstraint => table
            .map(|table| partition_constraint_text(env, table))
            .transpose()?
            .flatten()
            .map_or(Value::Null, text_value),
        CatalogFn::PartitionAncestors => array(Type::Regclass, line().map(Value::Oid).collect()),
        CatalogFn::PartitionRoot => line().last().map_or(Value::Null, Value::Oid),
        CatalogFn::PartitionTree => array(Type::Record, partition_tree_rows(catalog, id)),
        _ => {
            let partition = table.and_then(|table| table.partitioning.as_ref()?.table_for(&call.args[1..]));
            partition.map_or(Value::Null, |partition| Value::Oid(partition.0))
        }
    })
}

/// The partitioned table or index that a relation is a partition of.
pub fn parent(catalog: &CatalogView, id: u32) -> Option<u32> {
    match catalog.relation(id)? {
        Relation::Table(table) => table.partition_of.map(|parent| parent.0),
        Relation::Index(table, index) => table.index(index)?.parent.map(|parent| parent.0),
        _ => None,
    }
}

/// The partitions of a table or index; `None` if it is not partitioned.
pub fn children(catalog: &CatalogView, id: u32) -> Option<Vec<u32>> {
    let (table, index) = match catalog.relation(id)? {
        Relation::Table(table) => (table, None),
        Relation::Index(table, index) => (table, Some(index)),
        _ => return None,
    };
    let part = |below: &Arc<Table>| match index {
        None => Some(below.id.0),
        Some(_) => below.all_indexes().find(|part| part.parent == index).map(Index::oid),
    };
    table.partitioning.as_ref().map(|_| catalog.partitions_of(&table).iter().filter_map(part).collect())
}

fn is_in_tree(catalog: &CatalogView, id: u32) -> bool {
    parent(catalog, id).is_some() || children(catalog, id).is_some()
}

/// The rows of `pg_partition_tree`.
fn partition_tree_rows(catalog: &CatalogView, id: u32) -> Vec<Value> {
    let (mut open, mut rows) = (Vec::from_iter(is_in_tree(catalog, id).then_some((id, 0))), Vec::new());
    while let Some(&(id, level)) = open.get(rows.len()) {
        let below = children(catalog, id);
        let above = parent(catalog, id).map_or(Value::Null, Value::Oid);
        rows.push(Value::Record(Arc::new([Value::Oid(id), above, Value::Bool(below.is_none()), Value::Int4(level)])));
        let mut below = below.unwrap_or_default();
        below.sort_unstable();
        open.extend(below.into_iter().map(|id| (id, level + 1)));
    }
    rows
}

/// One part of a partition key.
pub fn key_text(env: &Env, table: &Table, key: &PartitionKey) -> String {
    key.expression
        .as_ref()
        .map_or_else(|| column_name(table, key.column), |text| stored_sql_text(env, table, text, false))
}

/// `RANGE (day)`
fn key_definition(env: &Env, table: &Table) -> Option<String> {
    let partitioning = table.partitioning.as_ref()?;
    let is_range = partitioning.strategy == PartitionStrategy::Range;
    let keys = partitioning.keys.iter().map(|key| match key_text(env, table, key) {
        text if key.expression.is_none() && is_range => text + &collate_clause(env, table, key).unwrap_or_default(),
        text if key.expression.is_none() || is_call(&text) => text,
        text => format!("({text})"),
    });
    Some(format!("{} ({})", partitioning.strategy.name(), keys.collect::<Vec<_>>().join(", ")))
}

/// The COLLATE clause of a column whose ranges have another order than its own.
fn collate_clause(env: &Env, table: &Table, key: &PartitionKey) -> Option<String> {
    let catalog = &env.facts.catalog;
    if !key.ty.is_string() || key.ty.is_citext() || *key.ty.base() == Type::Name && key.order.is_none() {
        return None;
    }
    let of_database = catalog.database(catalog.schema(table.schema)?.database)?.locale.collation;
    let own = key.ty.collation().filter(|own| *own != Collation::DEFAULT).or(Collation::from_oid(of_database));
    let oid = |collation: Option<Collation>| collation.filter(|it| it.is_linguistic()).unwrap_or(Collation::C).oid();
    let name = catalog.collation_sql_name(Some(&env.facts.search_path), oid(key.collation()))?;
    (oid(own) != oid(key.collation())).then(|| format!(" COLLATE {name}"))
}

/// A value of a bound as a constant, and whether that is quoted.
fn bound_datum_text(env: &Env, datum: &BoundDatum, ty: &Type) -> Result<(String, bool)> {
    let mut text = String::new();
    let is_bare = match datum.value(ty)? {
        None => return Ok((if datum.is_maxvalue() { "MAXVALUE" } else { "MINVALUE" }.to_owned(), false)),
        Some(Value::Null) => return Ok(("NULL".to_owned(), false)),
        Some(Value::Bool(value)) => return Ok((value.to_string(), false)),
        Some(value) => {
            value.write_text(ty, &env.types, &mut text);
            let is_plain = text.starts_with(|first: char| first.is_ascii_digit());
            is_plain && (*ty == Type::Int4 || matches!(ty, Type::Numeric(_)) && text.contains('.'))
        }
    };
    Ok(if is_bare { (text, false) } else { (quote_string_literal(&text), true) })
}

/// `FOR VALUES IN (1, 2)`, of a partition.
pub fn bound_text(env: &Env, table: &Table) -> Result<Option<String>> {
    let Some((partitioning, bound)) = env.facts.catalog.bound_of(table) else { return Ok(None) };
    let list = |datums: &[BoundDatum]| -> Result<String> {
        let pairs = datums.iter().zip(partitioning.keys.iter().cycle());
        Ok(pairs
            .map(|(datum, key)| Ok(bound_datum_text(env, datum, &key.ty)?.0))
            .collect::<Result<Vec<_>>>()?
            .join(", "))
    };
    Ok(Some(match bound {
        PartitionBound::Default => "DEFAULT".to_owned(),
        PartitionBound::List(values) => format!("FOR VALUES IN ({})", list(values)?),
        PartitionBound::Range(from, to) => format!("FOR VALUES FROM ({}) TO ({})", list(from)?, list(to)?),
        PartitionBound::Hash { modulus, remainder } => {
            format!("FOR VALUES WITH (modulus {modulus}, remainder {remainder})")
        }
    }))
}

/// The condition that the rows of a partition meet; `None` if any row does.
fn partition_constraint_text(env: &Env, table: &Arc<Table>) -> Result<Option<String>> {
    let (catalog, mut parts) = (&env.facts.catalog, Vec::new());
    for below in [table].into_iter().chain(catalog.ancestors(table)) {
        let (Some(parent), Some((_, bound))) = (catalog.parent_of(below), catalog.bound_of(below)) else { continue };
        parts.splice(0..0, bound_conditions(env, parent, bound)?);
    }
    Ok((!parts.is_empty()).then(|| join_conditions(&parts, "AND")))
}

fn join_conditions(parts: &[String], word: &str) -> String {
    if let [only] = parts { only.clone() } else { format!("({})", parts.join(&format!(" {word} "))) }
}

/// The conditions of one bound.
fn bound_conditions(env: &Env, parent: &Table, bound: &PartitionBound) -> Result<Vec<String>> {
    let Some(partitioning) = &parent.partitioning else { return Ok(Vec::new()) };
    let names: Vec<String> = partitioning.keys.iter().map(|key| key_text(env, parent, key)).collect();
    let typed = |datum: &BoundDatum, place: usize| -> Result<String> {
        let ty = &partitioning.keys[place].ty;
        let (text, is_quoted) = bound_datum_text(env, datum, ty)?;
        Ok(if is_quoted { format!("{text}::{}", ty.sql_name()) } else { text })
    };
    let mut parts: Vec<String> = names.iter().map(|name| format!("({name} IS NOT NULL)")).collect();
    match bound {
        PartitionBound::Hash { modulus, remainder } => {
            let (oid, names) = (parent.id, names.join(", "));
            parts = vec![format!("satisfies_hash_partition('{oid}'::oid, {modulus}, {remainder}, {names})")];
        }
        PartitionBound::Default => {
            let others = partitioning.partitions().iter().filter(|other| other.bound != *bound);
            let others = others.map(|other| Ok(join_conditions(&bound_conditions(env, parent, &other.bound)?, "AND")));
            let others = others.collect::<Result<Vec<String>>>()?;
            parts = Vec::from_iter((!others.is_empty()).then(|| format!("(NOT {})", join_conditions(&others, "OR"))));
        }
        PartitionBound::List(datums) => {
            let mut values = datums.iter().map(|datum| typed(datum, 0)).collect::<Result<Vec<String>>>()?;
            values.retain(|value| value != "NULL");
            let equal = match values.as_slice() {
                [] => None,
                [only] => Some(format!("({} = {only})", names[0])),
                all => Some(format!("({} = ANY (ARRAY[{}]))", names[0], all.join(", "))),
            };
            if values.len() < datums.len() {
                parts = vec![join_conditions(
                    &Vec::from_iter([format!("({} IS NULL)", names[0])].into_iter().chain(equal)),
                    "OR",
                )];
            } else {
                parts.extend(equal);
            }
        }
        PartitionBound::Range(from, to) => {
            for (end, ops) in [(from, [">=", ">=", ">"]), (to, ["<", "<", "<="])] {
                let mut values = Vec::new();
                for (place, datum) in end.iter().enumerate() {
                    if datum.value(&partitioning.keys[place].ty)?.is_some() {
                        values.push(typed(datum, place)?);
                    }
                }
                let op = ops[end.get(values.len()).map_or(0, |open| 1 + usize::from(open.is_maxvalue()))];
                let row = |parts: &[String]| {
                    if let [only] = parts { only.clone() } else { format!("ROW({})", parts.join(", ")) }
                };
                parts.extend(
                    (!values.is_empty()).then(|| format!("({} {op} {})", row(&names[..values.len()]), row(&values))),
                );
            }
        }
    }
    Ok(parts)
}

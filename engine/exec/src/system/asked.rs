//! The columns and keys that a query asks of a system table, such as `attrelid = 16384`. With them, a look-up of one
//! table costs the same whether there are ten others or ten thousand.

use super::Env;
use quorate_planner::catalog::{Object, Relation, SchemaId, Sequence, Table, VirtualTable, system};
use quorate_sort::IndirectSort;
use quorate_types::Value;
use std::sync::Arc;

/// Columns that name a relation by its OID.
const BY_OID: [&str; 7] = ["attrelid", "adrelid", "indrelid", "indexrelid", "conrelid", "seqrelid", "relid"];
/// Columns that name a relation by its name.
const BY_NAME: [&str; 8] = [
    "relname",
    "tablename",
    "indexname",
    "sequencename",
    "table_name",
    "sequence_name",
    "indexrelname",
    "event_object_table",
];

/// A column that must have one of these values.
#[derive(Clone, Debug)]
pub struct Key {
    /// The column's position in the table.
    pub column: usize,
    /// The values.
    pub values: Vec<Value>,
}

impl Key {
    /// Whether a row with this value may be asked for.
    pub fn admits(&self, value: &Value) -> bool {
        self.values.iter().any(|wanted| match (wanted, value) {
            (Value::Oid(wanted), Value::Oid(value)) => wanted == value,
            (Value::Text(wanted), Value::Text(value)) => wanted == value,
            (Value::Null, _) | (_, Value::Null) => false,
            // For other kinds of values, the filter above the scan decides.
            _ => true,
        })
    }
}

/// A system table with the columns and keys that a query asks of it.
pub struct Asked<'a> {
    /// The table.
    pub table: &'a VirtualTable,
    /// Positions of the wanted columns.
    pub columns: &'a [usize],
    /// All of these must hold; rows for which they do not may be left out.
    pub keys: Vec<Key>,
}

/// Relations in the order of their OIDs.
#[derive(Clone, Debug, Default)]
pub struct Relations {
    /// Tables of the session's database.
    pub tables: Vec<Arc<Table>>,
    /// Sequences of the session's database.
    pub sequences: Vec<Arc<Sequence>>,
    /// System tables.
    pub system: Vec<Arc<VirtualTable>>,
}

impl Asked<'_> {
    /// Whether the query reads this column.
    pub fn wants(&self, column: &str) -> bool {
        let place = self.table.columns.iter().position(|(name, _)| *name == column);
        place.is_some_and(|place| self.columns.contains(&place) || self.keys.iter().any(|key| key.column == place))
    }

    /// Whether a row with this value in a column may be asked for.
    pub fn admits(&self, column: usize, value: &Value) -> bool {
        self.keys.iter().all(|key| key.column != column || key.admits(value))
    }

    /// The values that the query wants in a column, if it names any.
    pub fn values_of(&self, column: &str) -> Option<&[Value]> {
        let key = self.keys.iter().find(|key| self.table.columns[key.column].0 == column)?;
        Some(&key.values)
    }

    /// The relations that the rows are about.
    pub fn relations(&self, env: &Env) -> Relations {
        let is_oid = |value: &Value| matches!(value, Value::Oid(_) | Value::Null);
        let is_text = |value: &Value| matches!(value, Value::Text(_) | Value::Null);
        let oids = |column: &&str| self.values_of(column).filter(|values| values.iter().all(is_oid));
        let names = |column: &&str| self.values_of(column).filter(|values| values.iter().all(is_text));
        if self.table.name == "pg_depend"
            && let Some(found) = self.dependent(env)
        {
            return Relations::of(env, &mut found.into_iter());
        }
        // Drivers ask for the relation of each row type in turn. Indexes and sequences have the type 0.
        if let Some(types) = oids(&"reltype").filter(|types| !types.contains(&Value::Oid(0))) {
            let relation = |ty: &Value| match ty {
                Value::Oid(ty) => env.facts.catalog.relation(system::relation_of_type(*ty)?.0),
                _ => None,
            };
            return Relations::of(env, &mut types.iter().filter_map(relation));
        }
        let of_class = if self.table.name == "pg_class" { oids(&"oid") } else { None };
        if let Some(oids) = of_class.or_else(|| BY_OID.iter().find_map(oids)) {
            let relation = |oid: &Value| match oid {
                Value::Oid(oid) => env.facts.catalog.relation(*oid),
                _ => None,
            };
            return Relations::of(env, &mut oids.iter().filter_map(relation));
        }
        if let Some(names) = BY_NAME.iter().find_map(names) {
            let own = env.facts.catalog.schemas(env.facts.database_id).map(|schema| schema.id);
            let schemas: Vec<SchemaId> = own.chain(system::schemas().iter().map(|(id, _)| *id)).collect();
            let names = names.iter().filter_map(Value::as_str);
            let mut found = names
                .flat_map(|name| schemas.iter().filter_map(move |schema| env.facts.catalog.relation_in(*schema, name)));
            return Relations::of(env, &mut found);
        }
        Relations {
            tables: env.facts.catalog.tables_of(env.facts.database_id).cloned().collect(),
            sequences: env.facts.catalog.sequences_of(env.facts.database_id).cloned().collect(),
            system: system::tables().cloned().collect(),
        }
    }
}

impl Asked<'_> {
    /// For `pg_depend`: the relations whose objects are the dependent or the referenced ones, if the query names any.
    fn dependent(&self, env: &Env) -> Option<Vec<Relation>> {
        let catalog = &env.facts.catalog;
        let mut found = Vec::new();
        let (objects, referenced) = (self.values_of("objid"), self.values_of("refobjid"));
        for oid in objects.or(referenced)? {
            let Value::Oid(oid) = oid else { return None };
            let relation = system::relation_of_type(*oid).map_or(*oid, |(relation, _)| relation);
            let table = catalog.table_of_constraint(relation).cloned().map(Relation::Table);
            let relation = table.or_else(|| catalog.relation(relation))?;
            if objects.is_none() {
                let users = catalog.users_of(Object::whole(relation.oid()));
                found.extend(users.filter_map(|edge| catalog.relation(catalog.holder(edge.user.id)?.id())));
            }
            found.push(relation);
        }
        Some(found)
    }
}

impl Relations {
    /// These relations, as far as they are in the session's database, each once.
    fn of(env: &Env, found: &mut dyn Iterator<Item = Relation>) -> Relations {
        let is_own = |schema: SchemaId| {
            env.facts.catalog.schema(schema).is_some_and(|schema| schema.database == env.facts.database_id)
        };
        let mut relations = Relations::default();
        for relation in found {
            match relation {
                Relation::Table(table) | Relation::Index(table, _) if is_own(table.schema) => {
                    relations.tables.push(table);
                }
                Relation::Sequence(sequence) if is_own(sequence.schema) => relations.sequences.push(sequence),
                Relation::Virtual(table) => relations.system.push(table),
                _ => {}
            }
        }
        relations.tables.indirect_sort_by_key(|table| table.id);
        relations.tables.dedup_by_key(|table| table.id);
        relations.sequences.indirect_sort_by_key(|sequence| sequence.id);
        relations.sequences.dedup_by_key(|sequence| sequence.id);
        relations.system.indirect_sort_by_key(|table| table.oid);
        relations.system.dedup_by_key(|table| table.oid);
        relations
    }
}

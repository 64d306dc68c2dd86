//! The columns and keys that a query asks of a system table, such as `attrelid = 16384`. With them, a look-up of one
//! table or schema costs the same whether there are ten others or ten thousand.

use super::Env;
use quorate_planner::catalog::{NameKind, ObjectAddress, Relation, SchemaId, Sequence, Table, VirtualTable, system};
use quorate_sort::IndirectSort;
use quorate_types::Value;
use std::mem::discriminant;
use std::sync::Arc;

/// Columns that name a relation by its OID.
const RELATION_OID_COLUMNS: [&str; 12] = [
    "attrelid",
    "adrelid",
    "indrelid",
    "indexrelid",
    "conrelid",
    "seqrelid",
    "relid",
    "tgrelid",
    "polrelid",
    "partrelid",
    "inhrelid",
    "ev_class",
];
/// Columns that name the schema of a relation, by its name or its OID.
const SCHEMA_COLUMNS: [&str; 9] = [
    "table_schema",
    "schemaname",
    "sequence_schema",
    "constraint_schema",
    "trigger_schema",
    "event_object_schema",
    "relnamespace",
    "connamespace",
    "typnamespace",
];
/// Views whose `table_name` is the parent in the rows of foreign keys.
const REFERENCED_TABLE_VIEWS: [&str; 2] = ["constraint_column_usage", "constraint_table_usage"];
/// More names than these are not looked up in each schema.
const MAX_NAME_LOOKUPS: usize = 64;
/// Columns that name a relation by its name.
const RELATION_NAME_COLUMNS: [&str; 8] = [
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
pub struct ColumnFilter {
    /// The column's position in the table.
    pub column: usize,
    values: Vec<Value>,
    /// The values are all OIDs or all texts, and ascend.
    is_sorted: bool,
}

impl ColumnFilter {
    pub fn new(column: usize, mut values: Vec<Value>) -> ColumnFilter {
        values.retain(|value| !value.is_null());
        let is_sorted = values.iter().all(is_oid) || values.iter().all(is_text);
        if is_sorted {
            values.sort_unstable();
            values.dedup();
        }
        ColumnFilter { column, values, is_sorted }
    }

    /// Whether a row with this value may be asked for.
    pub fn may_match(&self, value: &Value) -> bool {
        if self.is_sorted && self.values.first().is_some_and(|first| discriminant(first) == discriminant(value)) {
            return self.values.binary_search(value).is_ok();
        }
        self.values.iter().any(|wanted| match (wanted, value) {
            (Value::Oid(wanted), Value::Oid(value)) => wanted == value,
            (Value::Text(wanted), Value::Text(value)) => wanted == value,
            (_, Value::Null) => false,
            // For other kinds of values, the filter above the scan decides.
            _ => true,
        })
    }
}

fn is_oid(value: &Value) -> bool {
    matches!(value, Value::Oid(_))
}

fn is_text(value: &Value) -> bool {
    matches!(value, Value::Text(_))
}

/// A system table with the columns and keys that a query asks of it.
pub struct SystemTableQuery<'a> {
    /// The table.
    pub table: &'a VirtualTable,
    /// Positions of the wanted columns.
    pub columns: &'a [usize],
    /// All of these must hold; rows for which they do not may be left out.
    pub keys: Vec<ColumnFilter>,
}

/// Relations in the order of their OIDs.
#[derive(Clone, Debug, Default)]
pub struct RelationList {
    /// Tables of the session's database.
    pub tables: Vec<Arc<Table>>,
    /// Sequences of the session's database.
    pub sequences: Vec<Arc<Sequence>>,
    /// System tables.
    pub system: Vec<Arc<VirtualTable>>,
}

impl SystemTableQuery<'_> {
    /// Whether the query reads this column.
    pub fn reads_column(&self, column: &str) -> bool {
        let place = self.table.columns.iter().position(|(name, _)| *name == column);
        place.is_some_and(|place| self.columns.contains(&place) || self.keys.iter().any(|key| key.column == place))
    }

    /// Whether a row with this value in a column may be asked for.
    pub fn may_match(&self, column: usize, value: &Value) -> bool {
        self.keys.iter().all(|key| key.column != column || key.may_match(value))
    }

    /// The values that the query wants in a column, if it names any.
    pub fn values_of(&self, column: &str) -> Option<&[Value]> {
        let key = self.keys.iter().find(|key| self.table.columns[key.column].0 == column)?;
        Some(&key.values)
    }

    /// The relations that the rows are about.
    pub fn relations(&self, env: &Env) -> RelationList {
        let catalog = &env.facts.catalog;
        let Some(mut found) = self.relations_by_oid(env).or_else(|| self.relations_by_name(env)) else {
            return RelationList {
                tables: catalog.tables_of(env.facts.database_id).cloned().collect(),
                sequences: catalog.sequences_of(env.facts.database_id).cloned().collect(),
                system: system::tables().cloned().collect(),
            };
        };
        if REFERENCED_TABLE_VIEWS.contains(&self.table.name) {
            found.extend(Vec::from_iter(found.iter().flat_map(|parent| dependent_relations(env, parent.oid()))));
        }
        RelationList::of(env, found)
    }

    /// The OIDs that the query wants in a column, if it names any.
    fn oids_of(&self, column: &str) -> Option<Vec<u32>> {
        self.values_of(column)?
            .iter()
            .map(|value| if let Value::Oid(oid) = value { Some(*oid) } else { None })
            .collect()
    }

    fn relations_by_oid(&self, env: &Env) -> Option<Vec<Relation>> {
        let catalog = &env.facts.catalog;
        if self.table.name == "pg_depend" {
            return self.pg_depend_relations(env);
        }
        // A row that refers to nothing has the OID 0 there.
        let references = |column| self.oids_of(column).filter(|oids| !oids.contains(&0));
        // Drivers ask for the relation of each row type in turn.
        if let Some(types) = references("reltype") {
            return Some(
                types.into_iter().filter_map(|ty| catalog.relation(system::relation_of_type(ty)?.0)).collect(),
            );
        }
        let of_class = if self.table.name == "pg_class" { self.oids_of("oid") } else { None };
        if let Some(oids) = of_class.or_else(|| RELATION_OID_COLUMNS.iter().find_map(|column| self.oids_of(column))) {
            return Some(oids.into_iter().filter_map(|oid| catalog.relation(oid)).collect());
        }
        if let Some(parents) = references("confrelid") {
            return Some(parents.into_iter().flat_map(|oid| dependent_relations(env, oid)).collect());
        }
        let parents = references("inhparent")?
            .into_iter()
            .filter_map(|oid| catalog.get::<Table>(catalog.containing_descriptor(oid)?.id()));
        Some(parents.flat_map(|parent| catalog.partitions_of(parent)).map(Relation::Table).collect())
    }

    /// The relations with the wanted names in the wanted schemas, if the query names either.
    fn relations_by_name(&self, env: &Env) -> Option<Vec<Relation>> {
        let catalog = &env.facts.catalog;
        let are_names = |values: &&[Value]| values.len() <= MAX_NAME_LOOKUPS && values.iter().all(is_text);
        let Some(names) = RELATION_NAME_COLUMNS.iter().find_map(|column| self.values_of(column).filter(are_names))
        else {
            let schemas = self.schemas(env)?;
            let own = schemas.iter().flat_map(|schema| catalog.ids_in(NameKind::Relation, schema.0));
            let system = system::tables().filter(|table| schemas.contains(&table.schema)).cloned();
            return Some(own.filter_map(|oid| catalog.relation(oid)).chain(system.map(Relation::Virtual)).collect());
        };
        let schemas = self.schemas(env).unwrap_or_else(|| {
            let own = catalog.schemas(env.facts.database_id).map(|schema| schema.id);
            own.chain(system::schemas().iter().map(|(id, _)| *id)).collect()
        });
        let named = |name| schemas.iter().filter_map(move |schema| catalog.relation_in(*schema, name));
        Some(names.iter().filter_map(Value::as_str).flat_map(named).collect())
    }

    fn schemas(&self, env: &Env) -> Option<Vec<SchemaId>> {
        let columns =
            if REFERENCED_TABLE_VIEWS.contains(&self.table.name) { &["table_schema"] } else { &SCHEMA_COLUMNS[..] };
        columns.iter().find_map(|column| self.schemas_in(column, env))
    }

    /// The schemas that the query wants in a column of their names or OIDs, if it names any. They need not exist.
    pub fn schemas_in(&self, column: &str, env: &Env) -> Option<Vec<SchemaId>> {
        let mut schemas = Vec::new();
        for value in self.values_of(column)? {
            match value {
                Value::Oid(oid) => schemas.push(SchemaId(*oid)),
                Value::Text(name) => schemas.extend(env.facts.catalog.schema_named(env.facts.database_id, name)),
                _ => return None,
            }
        }
        Some(schemas)
    }

    /// For `pg_depend`: the relations whose objects are the dependent or the referenced ones, if the query names any.
    fn pg_depend_relations(&self, env: &Env) -> Option<Vec<Relation>> {
        let catalog = &env.facts.catalog;
        let mut found = Vec::new();
        let (objects, referenced) = (self.values_of("objid"), self.values_of("refobjid"));
        for oid in objects.or(referenced)? {
            let Value::Oid(oid) = oid else { return None };
            let relation = system::relation_of_type(*oid).map_or(*oid, |(relation, _)| relation);
            let table = catalog.table_of_constraint(relation).cloned().map(Relation::Table);
            let relation = table.or_else(|| catalog.relation(relation))?;
            if objects.is_none() {
                found.extend(dependent_relations(env, relation.oid()));
            }
            found.push(relation);
        }
        Some(found)
    }
}

/// The relations with an object that uses the given relation or one of its columns.
fn dependent_relations(env: &Env, oid: u32) -> impl Iterator<Item = Relation> {
    let catalog = &env.facts.catalog;
    catalog
        .users_of(ObjectAddress::whole(oid))
        .filter_map(move |edge| catalog.relation(catalog.containing_descriptor(edge.user.id)?.id()))
}

impl RelationList {
    /// These relations, as far as they are in the session's database, each once.
    fn of(env: &Env, found: Vec<Relation>) -> RelationList {
        let is_own = |schema: SchemaId| {
            env.facts.catalog.schema(schema).is_some_and(|schema| schema.database == env.facts.database_id)
        };
        let mut relations = RelationList::default();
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

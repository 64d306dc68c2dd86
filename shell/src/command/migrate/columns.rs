//! The columns of the source's tables, and where among their values one may hide that Quorate treats otherwise.
//!
//! This file only says where to look. The verdict comes from trying the rows (`samples`) or comparing them (`compare`).
//!
//! A row is unusual if it has an extreme time or number, a deeply nested document or a long key, a non-ASCII letter
//! that a check or an index computes with, or a value of a type that is not known to be the same on both sides.

use super::source::SourceSession;
use super::sql::{self, PUBLISHABLE_CONDITION, RelationName, USER_RELATIONS_SQL, quote_identifier};
use quorate_pgclient::Error;
use std::collections::{BTreeMap, BTreeSet};

/// Types whose values all have the same meaning and text on both sides.
const COMPATIBLE_TYPES: [&str; 26] = [
    "bool", "int2", "int4", "int8", "float4", "float8", "oid", "money", "text", "varchar", "bpchar", "citext", "bytea",
    "uuid", "bit", "varbit", "inet", "cidr", "macaddr", "macaddr8", "time", "timetz", "tsvector", "vector", "halfvec",
    "enum",
];
/// Types that differ only near their limits, each with the condition for an ordinary value.
const RANGE_LIMITED_TYPES: [(&str, &str); 7] = [
    ("date", "? BETWEEN '1000-01-01' AND '9000-01-01'"),
    ("timestamp", "? BETWEEN '1000-01-01' AND '9000-01-01'"),
    ("timestamptz", "? BETWEEN '1000-01-01' AND '9000-01-01'"),
    ("interval", "? BETWEEN '-1000 years' AND '1000 years'"),
    ("numeric", "? BETWEEN -1e100 AND 1e100"),
    ("json", SAFE_JSON_CONDITION),
    ("jsonb", SAFE_JSON_CONDITION),
];
/// A document that cannot be deep, and has no escaped code point.
const SAFE_JSON_CONDITION: &str =
    r"length(?::text) - length(translate(?::text, '[{', '')) < 100 AND strpos(?::text, '\u') = 0";
/// The bytes of a value from which its key, with a sort key, may be too long.
const LONG_KEY_THRESHOLD_BYTES: usize = 2_000;

pub(super) struct Column {
    pub(super) name: String,
    pub(super) is_generated: bool,
    /// Whether it holds values of pgvector, of which the target stores -0 as 0.
    pub(super) has_vectors: bool,
    /// The type below all domains and arrays.
    base: String,
    is_array: bool,
    /// Whether an ordered index holds values of varying length.
    is_long_key: bool,
    /// Whether it may have letters, and a check, a generated column or an index computes with it.
    feeds_code: bool,
}

impl Column {
    /// Whether any of its values may come out otherwise at the target.
    pub(super) fn may_differ_at_target(&self) -> bool {
        self.is_generated
            || !COMPATIBLE_TYPES.contains(&self.base.as_str())
                && (self.is_array || self.safe_value_condition().is_none())
    }

    fn safe_value_condition(&self) -> Option<&'static str> {
        RANGE_LIMITED_TYPES.iter().find(|(name, _)| *name == self.base).map(|(_, condition)| *condition)
    }

    /// The conditions for the values that a sample would miss.
    pub(super) fn edge_case_conditions(&self) -> Vec<String> {
        let conditions = [
            self.may_differ_at_target().then(|| "num_nonnulls(?) = 1".to_owned()),
            self.safe_value_condition().filter(|_| !self.is_array).map(|condition| format!("NOT ({condition})")),
            self.is_array.then(|| "array_lower(?, 1) <> 1".to_owned()),
            self.is_long_key.then(|| format!("octet_length(?::text) > {LONG_KEY_THRESHOLD_BYTES}")),
            self.feeds_code.then(|| r#"?::text COLLATE "C" ~ '[^\x01-\x7f]'"#.to_owned()),
        ];
        conditions
            .into_iter()
            .flatten()
            .map(|condition| condition.replace('?', &quote_identifier(&self.name)))
            .collect()
    }
}

/// The columns of all tables that can be published, in their order.
pub(super) async fn read(source: &mut SourceSession) -> Result<BTreeMap<RelationName, Vec<Column>>, Error> {
    let sql = format!(
        "WITH RECURSIVE below (id, part, is_array) AS (SELECT oid, oid, false FROM pg_type UNION ALL \
           SELECT id, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, is_array OR typtype <> 'd' \
           FROM below JOIN pg_type t ON t.oid = part WHERE typtype = 'd' OR typcategory = 'A'), \
         base AS (SELECT id, is_array, CASE WHEN typtype = 'e' THEN 'enum' WHEN typtype = 'b' THEN typname END AS name \
           FROM below JOIN pg_type t ON t.oid = part WHERE typtype <> 'd' AND typcategory <> 'A'), \
         code AS (SELECT refobjid, refobjsubid FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND (classid, objid) IN (\
           SELECT 'pg_constraint'::regclass, oid FROM pg_constraint WHERE contype IN ('c', 'x') UNION ALL \
           SELECT 'pg_class'::regclass, indexrelid FROM pg_index WHERE num_nonnulls(indexprs, indpred) > 0)), \
         keys AS (SELECT indrelid, unnest(indkey::int2[])::int FROM pg_index JOIN pg_class x ON x.oid = indexrelid \
           JOIN pg_am m ON m.oid = x.relam WHERE amname IN ('btree', 'hash')) \
         SELECT n.nspname, c.relname, a.attname, a.attgenerated <> '', base.name, base.is_array, \
           a.attlen = -1 AND (c.oid, a.attnum::int) IN (TABLE keys), \
           a.attlen = -1 AND ((c.oid, a.attnum::int) IN (TABLE code) OR a.atttypid IN (SELECT contypid FROM pg_constraint) \
             OR (c.oid, a.attnum::int) IN (TABLE keys) AND (base.name = 'citext' \
               OR a.attcollation IN (SELECT oid FROM pg_collation WHERE NOT collisdeterministic))) \
         FROM pg_attribute a JOIN base ON base.id = a.atttypid, {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION} \
         AND a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY c.oid, a.attnum"
    );
    let vectors: BTreeSet<[String; 3]> = source.query_rows(&sql::vector_columns_query()).await?.into_iter().collect();
    let mut tables = BTreeMap::<RelationName, Vec<Column>>::new();
    for [schema, table, name, is_generated, base, flags @ ..] in source.query_rows::<8>(&sql).await? {
        let has_vectors = vectors.contains(&[schema.clone(), table.clone(), name.clone()]);
        let ([is_array, is_long_key, feeds_code], is_generated) = (flags.map(|flag| flag == "t"), is_generated == "t");
        let column = Column { name, is_generated, has_vectors, base, is_array, is_long_key, feeds_code };
        tables.entry(RelationName::new(schema, table)).or_default().push(column);
    }
    Ok(tables)
}

//! Facts: the rows of PostgreSQL's catalogs for the built-in objects that Quorate has too. These are types, functions,
//! operators, casts, operator classes and so on, with the OIDs by which clients know them.
//!
//! Each `NAME.txt` is a catalog. Its first line names the columns, with the usual value of those that hardly vary. Each
//! other line is an object: the values of the varying columns, then the exceptions, by column number from 0.
//!
//! ```text
//!   oid  castsource  casttarget  castfunc=0  castcontext=i  castmethod=f        (columns are separated by tabs)
//!   10000  20  21  3=714  4=a
//! ```
//! Values have the text form of COPY. `UPDATE_FACTS='host=... port=...' cargo test --workspace --test engine planner::facts`
//! asks a PostgreSQL 15 server for them and rewrites the files: do that when a type, function, operator or cast is
//! added. No line is written by hand.
//!
//! Invariant: everything in the files can be used in SQL here, or serves something that can.

mod members;

pub use members::{extension_of_member, io_function, member_rows, members_named};

use super::{PG_CATALOG_ID, by_name};
use quorate_types::named::base::inet::{CIDR, INET};
use quorate_types::{Type, TypeContext, Value};
use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

/// A catalog whose rows are fixed.
struct FixedCatalog {
    table: &'static str,
    text: &'static str,
    rows: OnceLock<Vec<Vec<Value>>>,
}

macro_rules! facts {
    ($($name:literal)+) => {
        [$(FixedCatalog { table: $name, text: include_str!(concat!($name, ".txt")), rows: OnceLock::new() }),+]
    };
}

static FIXED_CATALOGS: [FixedCatalog; 14] = facts! {
    "pg_aggregate" "pg_am" "pg_amop" "pg_amproc" "pg_cast" "pg_collation" "pg_description" "pg_language" "pg_opclass"
    "pg_operator" "pg_opfamily" "pg_proc" "pg_range" "pg_type"
};

/// The rows of a catalog that every database has; none if it is not one of those.
pub fn fixed_rows(table: &str) -> &'static [Vec<Value>] {
    let facts = FIXED_CATALOGS.iter().find(|facts| facts.table == table);
    facts.map_or(&[], |facts| facts.rows.get_or_init(|| read(facts)))
}

fn read(facts: &FixedCatalog) -> Vec<Vec<Value>> {
    let Some(table) = by_name(PG_CATALOG_ID, facts.table) else { return Vec::new() };
    let types: Vec<&Type> = table.columns.iter().map(|(_, ty)| ty).collect();
    let context = TypeContext::default();
    let cell = |(text, ty): (&&str, &&Type)| {
        let value = value(text, ty, &context);
        debug_assert!(value.is_some(), "{}: {text} is no {ty}", facts.table);
        value.unwrap_or_default()
    };
    split_row_texts(facts.text).map(|row| row.iter().zip(&types).map(cell).collect()).collect()
}

/// The values of each row as they are written.
fn split_row_texts(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let mut lines = text.lines();
    let columns: Vec<Option<&str>> =
        lines.next().unwrap_or_default().split('\t').map(|column| Some(column.split_once('=')?.1)).collect();
    lines.map(move |line| {
        let mut words = line.split('\t');
        let mut row: Vec<&str> =
            columns.iter().map(|usual| usual.or_else(|| words.next()).unwrap_or_default()).collect();
        for (place, value) in words.filter_map(|word| word.split_once('=')) {
            if let Some(cell) = place.parse().ok().and_then(|place: usize| row.get_mut(place)) {
                *cell = value;
            }
        }
        row
    })
}

/// A value in the text form of COPY; `None` if it is not one of this type.
fn value(text: &str, ty: &Type, context: &TypeContext) -> Option<Value> {
    if text == "\\N" {
        return Some(Value::Null);
    }
    let text = text.replace("\\n", "\n").replace("\\t", "\t").replace("\\\\", "\\");
    // Functions are given by their numbers.
    let ty = if *ty == Type::Regproc { &Type::Oid } else { ty };
    Value::parse(&text, ty, context).ok()
}

/// The column of this name in a row of a catalog.
fn column_position(table: &str, name: &str) -> usize {
    let table = by_name(PG_CATALOG_ID, table);
    table.and_then(|table| table.columns.iter().position(|(column, _)| *column == name)).unwrap_or(usize::MAX)
}

fn oid_at(row: &[Value], place: usize) -> u32 {
    match row.get(place) {
        Some(Value::Oid(oid)) => *oid,
        _ => 0,
    }
}

/// The row of a catalog with this OID. It may be that of an extension. Rows are in the order of their first column.
pub fn fixed_row(table: &str, oid: u32) -> Option<&'static [Value]> {
    let rows = extension_of_member(oid).map_or_else(|| fixed_rows(table), |extension| member_rows(extension, table));
    rows.binary_search_by_key(&oid, |row| oid_at(row, 0)).ok().map(|place| rows[place].as_slice())
}

/// A value of a catalog's row by the name of its column.
pub fn fixed_value(table: &str, oid: u32, name: &str) -> Option<&'static Value> {
    fixed_row(table, oid)?.get(column_position(table, name))
}

/// The built-in functions by name, with their OIDs.
static FUNCTION_OIDS_BY_NAME: LazyLock<BTreeMap<&'static str, Vec<u32>>> = LazyLock::new(|| {
    let name = column_position("pg_proc", "proname");
    let mut functions: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
    for row in fixed_rows("pg_proc") {
        if let Some(name) = row.get(name).and_then(Value::as_str) {
            functions.entry(name).or_default().push(oid_at(row, 0));
        }
    }
    functions
});

/// The OIDs of the built-in functions of this name.
pub fn functions_named(name: &str) -> &'static [u32] {
    FUNCTION_OIDS_BY_NAME.get(name).map_or(&[], Vec::as_slice)
}

/// The name of a built-in function.
pub fn function_name(oid: u32) -> Option<&'static str> {
    fixed_value("pg_proc", oid, "proname")?.as_str()
}

/// The schema of a built-in function.
pub fn function_schema(oid: u32) -> Option<super::SchemaId> {
    Some(super::SchemaId(oid_at(fixed_row("pg_proc", oid)?, column_position("pg_proc", "pronamespace"))))
}

/// The name of a type that only functions of PostgreSQL mention, such as `cstring` or `anyelement`.
pub fn pseudo_type_name(oid: u32) -> Option<&'static str> {
    fixed_value("pg_type", oid, "typname")?.as_str()
}

/// The OID of such a type.
pub fn pseudo_type(name: &str) -> Option<u32> {
    let mut oids = fixed_rows("pg_type").iter().map(|row| oid_at(row, 0));
    oids.find(|oid| pseudo_type_name(*oid) == Some(name.trim_matches('"')))
}

/// The OIDs of the types of a built-in function's arguments.
pub fn argument_types(function: u32) -> Vec<u32> {
    let Some(Value::Array(types)) = fixed_value("pg_proc", function, "proargtypes") else { return Vec::new() };
    (0..types.values().len()).map(|place| oid_at(types.values(), place)).collect()
}

/// Binary operators by symbol and types of their operands, with their OIDs.
static OPERATOR_OIDS: LazyLock<BTreeMap<(&'static str, u32, u32), u32>> = LazyLock::new(|| {
    let [name, left, right] = ["oprname", "oprleft", "oprright"].map(|name| column_position("pg_operator", name));
    let symbol = |row: &'static Vec<Value>| row.get(name).and_then(Value::as_str).unwrap_or_default();
    let operator = |row| ((symbol(row), oid_at(row, left), oid_at(row, right)), oid_at(row, 0));
    fixed_rows("pg_operator").iter().map(operator).collect()
});

/// Whether there is an operator for exactly these types.
pub fn has_operator(symbol: &str, left: &Type, right: &Type) -> bool {
    OPERATOR_OIDS.contains_key(&(symbol, left.oid(), right.oid()))
}

/// The symbol of the operator that a built-in function implements.
pub fn operator_of(function: u32) -> Option<&'static str> {
    let [name, code] = ["oprname", "oprcode"].map(|name| column_position("pg_operator", name));
    fixed_rows("pg_operator").iter().find(|row| oid_at(row, code) == function)?.get(name)?.as_str()
}

/// The operator by which keys of a type are compared; 0 if there is none.
pub fn equal_operator(ty: &Type) -> u32 {
    same_type_operator("=", ty)
}

/// The operator with this symbol between two values of a type; 0 if there is none.
pub fn same_type_operator(symbol: &str, ty: &Type) -> u32 {
    let operand = operand_type_oid(ty);
    OPERATOR_OIDS.get(&(symbol, operand, operand)).copied().unwrap_or(0)
}

/// How values of a type are stored in PostgreSQL, as `pg_attribute` says again for each column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TypeStorageInfo {
    /// Bytes; -1 if they vary.
    pub length: i16,
    /// Passed by value.
    pub by_value: bool,
    /// `c`, `s`, `i` or `d`: 1, 2, 4 or 8 bytes.
    pub alignment: char,
    /// `p`: plain; `m`, `x`: may be compressed or moved out of the row.
    pub storage: char,
    /// The collation of strings; 0 of others.
    pub collation: u32,
}

static STORAGE_INFO_BY_TYPE: LazyLock<BTreeMap<u32, TypeStorageInfo>> = LazyLock::new(|| {
    let names = ["typlen", "typbyval", "typalign", "typstorage", "typcollation"];
    let [length, by_value, alignment, storage, collation] = names.map(|name| column_position("pg_type", name));
    let letter = |row: &[Value], place: usize| row.get(place).and_then(Value::as_str)?.chars().next();
    let form = |row: &Vec<Value>| TypeStorageInfo {
        length: row.get(length).and_then(Value::as_i64).unwrap_or(-1) as i16,
        by_value: row.get(by_value).is_some_and(Value::is_true),
        alignment: letter(row, alignment).unwrap_or('i'),
        storage: letter(row, storage).unwrap_or('x'),
        collation: oid_at(row, collation),
    };
    fixed_rows("pg_type").iter().map(|row| (oid_at(row, 0), form(row))).collect()
});

/// The form of a type's values.
pub fn type_storage_info(ty: &Type) -> TypeStorageInfo {
    let unknown = TypeStorageInfo { length: -1, by_value: false, alignment: 'i', storage: 'x', collation: 0 };
    if let Some(collation) = ty.collation() {
        return TypeStorageInfo {
            collation: collation.oid(),
            ..type_storage_info(&Type::from(quorate_types::stable::Type::from(ty)))
        };
    }
    match ty.base() {
        ty if ty.is_citext() => type_storage_info(&Type::Text),
        ty if ty.base_type().is_some() && ty.extension().is_some() => unknown,
        ty if let Some(form) = STORAGE_INFO_BY_TYPE.get(&ty.oid()) => *form,
        ty if ty.labels().is_some() => TypeStorageInfo { length: 4, by_value: true, storage: 'p', ..unknown },
        Type::Array(element) => TypeStorageInfo { collation: type_storage_info(element).collation, ..unknown },
        _ => TypeStorageInfo { alignment: 'd', ..unknown },
    }
}

/// OIDs and names of the collations.
pub fn collations() -> impl Iterator<Item = (u32, &'static str)> {
    let name = column_position("pg_collation", "collname");
    fixed_rows("pg_collation")
        .iter()
        .map(move |row| (oid_at(row, 0), row.get(name).and_then(Value::as_str).unwrap_or("")))
}

/// OID of the type `anyarray`.
const ANY_ARRAY_OID: u32 = 2_277;
/// OID of the type `anyenum`.
const ANY_ENUM_OID: u32 = 3_500;
/// OID of the type `anyrange`.
const ANY_RANGE_OID: u32 = 3_831;
/// OID of the type `anymultirange`.
const ANY_MULTIRANGE_OID: u32 = 4_537;

/// The type whose operators serve values of a type.
fn operand_type_oid(ty: &Type) -> u32 {
    match ty.base() {
        Type::Array(_) | Type::Int2vector => ANY_ARRAY_OID,
        Type::Row(_) => Type::Record.oid(),
        ty if ty.labels().is_some() => ANY_ENUM_OID,
        ty if ty.is_range() => ANY_RANGE_OID,
        ty if ty.is_multirange() => ANY_MULTIRANGE_OID,
        ty if *ty == CIDR.ty() => INET.ty().oid(),
        Type::Varchar(_) => Type::Text.oid(),
        ty if ty.is_citext() => Type::Text.oid(),
        ty if ty.is_oid() => Type::Oid.oid(),
        ty => ty.oid(),
    }
}

/// The default operator class by which indexes order values of a type; 0 if there is none.
pub fn btree_class(ty: &Type) -> u32 {
    let wanted = operand_type_oid(ty);
    let [input, default] = ["opcintype", "opcdefault"].map(|name| column_position("pg_opclass", name));
    let fits = |row: &&Vec<Value>| oid_at(row, input) == wanted && row.get(default).is_some_and(Value::is_true);
    fixed_rows("pg_opclass").iter().find(fits).map_or(0, |row| oid_at(row, 0))
}

/// PostgreSQL's description of a built-in object, by its OID and, if known, its catalog.
pub fn description(oid: u32, class: Option<u32>) -> Option<&'static str> {
    let rows = fixed_rows("pg_description");
    let first = rows.partition_point(|row| oid_at(row, 0) < oid);
    let own = rows[first..].iter().take_while(|row| oid_at(row, 0) == oid);
    own.into_iter().find(|row| class.is_none_or(|class| oid_at(row, 1) == class))?.last()?.as_str()
}

//! Names of types: `pg_type.typname`, what `format_type` shows, and the spellings that SQL accepts.

use super::Type;
use super::named::{NamedKind, base};
use super::spelling::WrittenTypeName;
use std::fmt;

/// The greatest `p` for which `float(p)` is `real`.
const MAX_FLOAT4_PRECISION: u8 = 24;

impl Type {
    /// The name in `pg_type`, such as `int4` or `_int4`.
    pub fn internal_name(&self) -> String {
        match self {
            Type::Array(element) => format!("_{}", element.internal_name()),
            Type::Named(named) => named.name.clone(),
            Type::Row(row) if row.oids.is_some() => row.table.clone().unwrap_or_default(),
            other => other.scalar_name().to_string(),
        }
    }

    fn scalar_name(&self) -> &'static str {
        match self {
            Type::Bool => "bool",
            Type::Int2 => "int2",
            Type::Int4 => "int4",
            Type::Int8 => "int8",
            Type::Float4 => "float4",
            Type::Float8 => "float8",
            Type::Numeric(_) => "numeric",
            Type::Text => "text",
            Type::Varchar(_) => "varchar",
            Type::Char(_) => "bpchar",
            Type::Name => "name",
            Type::InternalChar => "char",
            Type::Bytea => "bytea",
            Type::Date => "date",
            Type::Time(_) => "time",
            Type::Timestamp(_) => "timestamp",
            Type::Timestamptz(_) => "timestamptz",
            Type::Interval(_) => "interval",
            Type::Uuid => "uuid",
            Type::Json => "json",
            Type::Jsonb => "jsonb",
            Type::Jsonpath => "jsonpath",
            Type::Oid => "oid",
            Type::Xid => "xid",
            Type::Regclass => "regclass",
            Type::Regtype => "regtype",
            Type::Regproc => "regproc",
            Type::Regnamespace => "regnamespace",
            Type::Regrole => "regrole",
            Type::Int2vector => "int2vector",
            Type::Oidvector => "oidvector",
            Type::Record | Type::Row(_) => "record",
            Type::Void => "void",
            Type::Unknown => "unknown",
            Type::Array(_) => "array",
            Type::Named(_) => "named",
        }
    }

    /// The name without modifiers as error messages and `format_type(oid, NULL)` show it, such as `character varying`.
    pub fn sql_name(&self) -> String {
        match self {
            Type::Bool => "boolean".into(),
            Type::Int2 => "smallint".into(),
            Type::Int4 => "integer".into(),
            Type::Int8 => "bigint".into(),
            Type::Float4 => "real".into(),
            Type::Float8 => "double precision".into(),
            Type::Varchar(_) => "character varying".into(),
            Type::Char(_) => "character".into(),
            Type::InternalChar => "\"char\"".into(),
            Type::Time(_) => "time without time zone".into(),
            Type::Timestamp(_) => "timestamp without time zone".into(),
            Type::Timestamptz(_) => "timestamp with time zone".into(),
            Type::Array(element) => format!("{}[]", element.sql_name()),
            Type::Row(_) if self.is_composite() => crate::identifier::quote_ident(&self.internal_name()),
            Type::Row(row) => row.table.clone().unwrap_or_else(|| "record".into()),
            Type::Named(named) => named.sql_name(),
            other => other.scalar_name().into(),
        }
    }

    /// The type that a name means in SQL: a `pg_type` name, or one of the standard's spellings, in lower case with
    /// single spaces; a suffix `[]` makes an array. No modifiers.
    pub fn by_name(name: &str) -> Option<Type> {
        if let Some(element) = name.strip_suffix("[]") {
            return Type::by_name(element.trim_end()).map(Type::array_of);
        }
        let ty = match name {
            "boolean" => Type::Bool,
            "smallint" => Type::Int2,
            "int" | "integer" => Type::Int4,
            "bigint" => Type::Int8,
            "real" => Type::Float4,
            "double precision" | "float" => Type::Float8,
            "decimal" | "dec" => Type::NUMERIC,
            "character varying" | "char varying" => Type::VARCHAR,
            "character" => Type::Char(Some(1)),
            "char" | "\"char\"" => Type::InternalChar,
            "time without time zone" => Type::TIME,
            "timestamp without time zone" => Type::TIMESTAMP,
            "timestamp with time zone" => Type::TIMESTAMPTZ,
            "array" => return None,
            other => return Type::by_internal_name(other).or_else(|| base::by_name(other)),
        };
        Some(ty)
    }

    /// The built-in type that a text means as SQL: in any case, perhaps with the schema `pg_catalog` and with modifiers, which
    /// do not count.
    pub fn by_spelling(text: &str) -> Option<Type> {
        Type::spelled(&WrittenTypeName::parse(text)?)
    }

    /// Like [`Type::by_spelling`], for a text that is already parsed.
    pub fn spelled(spelling: &WrittenTypeName) -> Option<Type> {
        let WrittenTypeName { qualifiers, name, is_quoted, modifiers, is_array } = spelling;
        let ty = match (qualifiers.as_slice(), name.as_str()) {
            ([schema], _) if schema != "pg_catalog" => None,
            ([_, _, ..], _) => None,
            _ if *is_quoted => Type::by_name(name).filter(|ty| ty.internal_name() == *name),
            ([], "char" | "nchar" | "national char" | "national character") => Some(Type::BPCHAR),
            ([], "nchar varying" | "national char varying" | "national character varying") => Some(Type::VARCHAR),
            ([], "float") if modifiers.parse().is_ok_and(|bits: u8| bits <= MAX_FLOAT4_PRECISION) => Some(Type::Float4),
            ([], words) if words.strip_prefix("interval ").is_some_and(is_interval_fields) => Type::by_name("interval"),
            _ => Type::by_name(name),
        };
        if *is_array { ty.map(Type::array_of) } else { ty }
    }

    fn by_internal_name(name: &str) -> Option<Type> {
        if let Some(scalar) = Type::SCALARS.into_iter().find(|ty| ty.scalar_name() == name) {
            return Some(scalar);
        }
        let element = name.strip_prefix('_')?;
        let element = Type::SCALARS.into_iter().find(|ty| ty.scalar_name() == element && ty.array_oid() != 0)?;
        Some(Type::array_of(element))
    }
}

/// Whether the words are one field of an interval, or two with TO.
fn is_interval_fields(words: &str) -> bool {
    words.splitn(2, " to ").all(|field| ["year", "month", "day", "hour", "minute", "second"].contains(&field))
}

/// As `format_type` shows it, with modifiers: `numeric(10,2)`, `timestamp(3) without time zone`, `integer[]`.
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Numeric(Some((precision, scale))) => write!(f, "numeric({precision},{scale})"),
            Type::Varchar(Some(length)) => write!(f, "character varying({length})"),
            Type::Char(Some(length)) => write!(f, "character({length})"),
            Type::Char(None) => f.write_str("bpchar"),
            Type::Time(Some(digits)) => write!(f, "time({digits}) without time zone"),
            Type::Timestamp(Some(digits)) => write!(f, "timestamp({digits}) without time zone"),
            Type::Timestamptz(Some(digits)) => write!(f, "timestamp({digits}) with time zone"),
            Type::Interval(Some(fields)) => write!(f, "interval{fields}"),
            Type::Array(element) => write!(f, "{element}[]"),
            // Without quotes it would mean bit(1).
            Type::Named(named) if *self == base::bit::BIT.ty() => write!(f, "\"{}\"", named.name),
            _ if let Some(NamedKind::Base(base, typmod)) = self.form() => {
                f.write_str(&base.sql_name_with_typmod(*typmod))
            }
            _ if let Some(NamedKind::Collated(base, _)) = self.form() => write!(f, "{base}"),
            other => f.write_str(&other.sql_name()),
        }
    }
}

//! The exported `Type`: the built-in types of release 0.2.0. It never gets another variant.

use crate::error::Result;
use crate::oid::Oid;
use crate::{Category, IntervalFields};
use std::fmt;
use std::sync::Arc;

/// A SQL type with its modifiers. Enums and other types without a variant appear as [`Type::Text`], domains as their base type.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Type {
    Bool,
    Int2,
    Int4,
    Int8,
    Float4,
    /// double precision
    Float8,
    /// numeric, or numeric(precision, scale); the scale may be negative or exceed the precision
    Numeric(Option<(u16, i16)>),
    Text,
    /// character varying, with the longest length in characters
    Varchar(Option<u32>),
    /// character(n), blank-padded; without a length PostgreSQL's `bpchar`
    Char(Option<u32>),
    /// name: identifiers of at most 63 bytes
    Name,
    /// "char": one byte
    InternalChar,
    Bytea,
    Date,
    /// time without time zone, with the digits after the second
    Time(Option<u8>),
    /// timestamp without time zone, with the digits after the second
    Timestamp(Option<u8>),
    /// timestamp with time zone, with the digits after the second
    Timestamptz(Option<u8>),
    /// interval, with the fields that it keeps and the digits after the second
    Interval(Option<IntervalFields>),
    Uuid,
    /// json: text as given
    Json,
    /// jsonb: canonical
    Jsonb,
    /// jsonpath: the canonical text of a SQL/JSON path
    Jsonpath,
    Oid,
    Xid,
    /// regclass: the OID of a relation, shown as its name
    Regclass,
    Regtype,
    Regproc,
    Regnamespace,
    Regrole,
    /// int2vector (of the catalogs)
    Int2vector,
    /// oidvector (of the catalogs)
    Oidvector,
    /// An array of any dimension
    Array(Box<Type>),
    /// A row of unnamed columns
    Record,
    /// A row of named columns: of a table or subquery, as a value. No column can store it.
    Row(Arc<RowType>),
    /// The result of functions that return nothing
    Void,
    /// A string literal or NULL whose type is not decided yet
    Unknown,
}

/// The columns of rows as values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RowType {
    /// The table, if the rows are those of one.
    pub table: Option<String>,
    /// Names and types.
    pub fields: Vec<(String, Type)>,
}

impl Type {
    /// numeric without precision.
    pub const NUMERIC: Type = Type::Numeric(None);
    /// character varying without length.
    pub const VARCHAR: Type = Type::Varchar(None);
    /// bpchar without length.
    pub const BPCHAR: Type = Type::Char(None);
    /// time with full precision.
    pub const TIME: Type = Type::Time(None);
    /// timestamp with full precision.
    pub const TIMESTAMP: Type = Type::Timestamp(None);
    /// timestamp with time zone with full precision.
    pub const TIMESTAMPTZ: Type = Type::Timestamptz(None);
    /// interval with full precision.
    pub const INTERVAL: Type = Type::Interval(None);

    /// Every type that is not an array, without modifiers, in OID order.
    pub const SCALARS: [Type; 34] = [
        Type::Bool,
        Type::Bytea,
        Type::InternalChar,
        Type::Name,
        Type::Int8,
        Type::Int2,
        Type::Int2vector,
        Type::Int4,
        Type::Regproc,
        Type::Text,
        Type::Oid,
        Type::Xid,
        Type::Oidvector,
        Type::Json,
        Type::Float4,
        Type::Float8,
        Type::Unknown,
        Type::BPCHAR,
        Type::VARCHAR,
        Type::Date,
        Type::TIME,
        Type::TIMESTAMP,
        Type::TIMESTAMPTZ,
        Type::INTERVAL,
        Type::NUMERIC,
        Type::Regclass,
        Type::Regtype,
        Type::Record,
        Type::Void,
        Type::Uuid,
        Type::Jsonb,
        Type::Jsonpath,
        Type::Regnamespace,
        Type::Regrole,
    ];

    /// An array of `element`; an array of arrays is the same type as an array.
    pub fn array_of(element: Type) -> Type {
        match element {
            Type::Array(_) => element,
            element => Type::Array(Box::new(element)),
        }
    }

    /// The element type of an array, `int2vector` or `oidvector`.
    pub fn element(&self) -> Option<&Type> {
        match self {
            Type::Array(element) => Some(element),
            Type::Int2vector => Some(&Type::Int2),
            Type::Oidvector => Some(&Type::Oid),
            _ => None,
        }
    }

    /// The OID of the type.
    pub fn oid(&self) -> Oid {
        self.to_engine_type().oid()
    }

    /// The OID of the array over this type; 0 if there is none.
    pub fn array_oid(&self) -> Oid {
        self.to_engine_type().array_oid()
    }

    /// The type with this OID and modifier (-1 for none), if it is one of ours.
    pub fn from_oid(oid: Oid, typmod: i32) -> Option<Type> {
        crate::Type::from_oid(oid, typmod).filter(|ty| !ty.has_named()).map(Into::into)
    }

    /// The modifier as the wire and `pg_attribute.atttypmod` carry it; -1 if there is none.
    pub fn typmod(&self) -> i32 {
        self.to_engine_type().typmod()
    }

    /// This type with the modifier `typmod` in the form of [`Type::typmod`].
    pub fn with_typmod(self, typmod: i32) -> Type {
        self.to_engine_type().with_typmod(typmod).into()
    }

    /// This type without modifiers.
    pub fn without_modifiers(&self) -> Type {
        self.to_engine_type().without_modifiers().into()
    }

    /// Applies modifiers as written in SQL, `numeric(10, 2)` giving `[10, 2]`; errors as PostgreSQL's.
    pub fn with_modifiers(self, modifiers: &[i64]) -> Result<Type> {
        self.to_engine_type().with_modifiers(modifiers).map(Into::into)
    }

    /// The category by which operators and common types are resolved.
    pub fn category(&self) -> Category {
        self.to_engine_type().category()
    }

    /// Whether the type is preferred within its category.
    pub fn is_preferred(&self) -> bool {
        self.to_engine_type().is_preferred()
    }

    /// smallint, integer or bigint.
    pub fn is_integer(&self) -> bool {
        self.to_engine_type().is_integer()
    }

    /// A type of numbers to compute with (not OIDs).
    pub fn is_number(&self) -> bool {
        self.to_engine_type().is_number()
    }

    /// text, varchar, char, name or an undecided literal.
    pub fn is_string(&self) -> bool {
        self.to_engine_type().is_string()
    }

    /// oid and the types shown as names of objects.
    pub fn is_oid(&self) -> bool {
        self.to_engine_type().is_oid()
    }

    /// Whether values of the type have an order (`<`, indexes, ORDER BY). `json`, `jsonpath` and `xid` have not.
    pub fn is_orderable(&self) -> bool {
        self.to_engine_type().is_orderable()
    }

    /// Whether the types are the same apart from modifiers.
    pub fn same_base(&self, other: &Type) -> bool {
        self.oid() == other.oid()
    }

    /// Bytes of a value in PostgreSQL (`pg_type.typlen`): -1 if they vary.
    pub fn type_len(&self) -> i16 {
        self.to_engine_type().type_len()
    }

    /// The name in `pg_type`, such as `int4` or `_int4`.
    pub fn internal_name(&self) -> String {
        self.to_engine_type().internal_name()
    }

    /// The name without modifiers as error messages and `format_type(oid, NULL)` show it, such as `character varying`.
    pub fn sql_name(&self) -> String {
        self.to_engine_type().sql_name()
    }

    /// The type that a name means in SQL: a `pg_type` name, or one of the standard's spellings, in lower case with
    /// single spaces; a suffix `[]` makes an array. No modifiers.
    pub fn by_name(name: &str) -> Option<Type> {
        crate::Type::by_name(name).filter(|ty| !ty.has_named()).map(Into::into)
    }

    fn to_engine_type(&self) -> crate::Type {
        self.into()
    }
}

/// As `format_type` shows it, with modifiers: `numeric(10,2)`, `timestamp(3) without time zone`, `integer[]`.
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.to_engine_type(), f)
    }
}

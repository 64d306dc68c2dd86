//! PostgreSQL's built-in types that have no variant in [`Type`]. Each is one [`BaseType`] in a file of its own.
//!
//! Invariant: stored values sort as the type's values do, and are equal exactly if those are.

pub mod bit;
pub mod citext;
pub mod hstore;
pub mod inet;
pub mod lquery;
pub mod lsn;
pub mod ltree;
pub mod ltxtquery;
pub mod macaddr;
pub mod money;
pub mod range;
mod regoperator;
mod regprocedure;
pub mod search;
pub mod tid;
pub mod timetz;
pub mod vector;
pub mod xid8;
pub mod xml;

use super::{NamedKind, NamedType};
use crate::error::Result;
use crate::oid::Oid;
use crate::{CastKind, Type, TypeContext, Value};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// All base types that need no extension.
pub static BUILTIN_BASE_TYPES: &[&BaseType] = &[
    &inet::INET,
    &inet::CIDR,
    &bit::BIT,
    &bit::VARBIT,
    &timetz::TIMETZ,
    &tid::TID,
    &regprocedure::REGPROCEDURE,
    &regoperator::REGOPERATOR,
    &search::TSVECTOR,
    &search::TSQUERY,
    &search::REGCONFIG,
    &search::REGDICTIONARY,
    &range::INT4.range,
    &range::INT4.multirange,
    &range::INT8.range,
    &range::INT8.multirange,
    &range::NUMERIC.range,
    &range::NUMERIC.multirange,
    &range::DATE.range,
    &range::DATE.multirange,
    &range::TIMESTAMP.range,
    &range::TIMESTAMP.multirange,
    &range::TIMESTAMPTZ.range,
    &range::TIMESTAMPTZ.multirange,
    &money::MONEY,
    &macaddr::MACADDR,
    &macaddr::MACADDR8,
    &xml::XML,
    &lsn::PG_LSN,
    &xid8::XID8,
];

/// The base types that have neither equality nor an order.
pub(crate) static INCOMPARABLE_TYPES: &[&BaseType] = &[&xml::XML, &lquery::LQUERY, &ltxtquery::LTXTQUERY];

/// The base types that have a name only where an extension is installed, each with that extension.
pub static EXTENSION_BASE_TYPES: &[(&str, &BaseType)] = &[
    ("citext", &citext::CITEXT),
    ("hstore", &hstore::HSTORE),
    ("ltree", &ltree::LTREE),
    ("ltree", &lquery::LQUERY),
    ("ltree", &ltxtquery::LTXTQUERY),
    ("vector", &vector::VECTOR),
    ("vector", &vector::HALFVEC),
];

/// The declaration of a built-in type. Declarations are equal if their OIDs are.
pub struct BaseType {
    oid: Oid,
    array_oid: Oid,
    /// The name in `pg_type`.
    name: &'static str,
    /// The name in SQL, in two parts between which a modifier stands.
    spelling: (&'static str, &'static str),
    /// `pg_type.typcategory`
    pub(crate) category: char,
    pub(crate) is_preferred: bool,
    /// `pg_type.typlen`
    pub(crate) length: i16,
    /// Whether the text form depends on settings or on the catalog.
    pub needs_session: bool,
    pub(crate) stored: Type,
    parse: fn(&str, &TypeContext) -> Result<Value>,
    pub(crate) write: fn(&Value, &TypeContext, &mut String),
    pub(crate) send: fn(&Value, &mut Vec<u8>),
    receive: fn(&[u8]) -> Result<Value>,
    modifier: Option<TypmodSpec>,
    /// Casts from and to the type, besides those through its text form.
    casts: &'static [BaseCast],
}

/// The number in parentheses after the name of a type.
struct TypmodSpec {
    /// The modifier for a number as written.
    read: fn(i64) -> Result<i32>,
    /// Fits a value to a modifier; the flag is true in an explicit cast.
    fit: fn(Value, i32, bool) -> Result<Value>,
}

/// Gets the value and the modifier of the target.
type CastFunction = fn(&Value, i32, &TypeContext) -> Result<Value>;

/// A row of `pg_cast`.
pub(crate) struct BaseCast {
    from: Oid,
    to: Oid,
    pub(crate) kind: CastKind,
    /// `None` if the value stays as it is.
    pub(crate) convert: Option<CastFunction>,
}

impl BaseType {
    /// The type without a modifier.
    pub fn ty(&'static self) -> Type {
        self.with_typmod(-1)
    }

    pub(crate) fn with_typmod(&'static self, typmod: i32) -> Type {
        let form = NamedKind::Base(self, if self.modifier.is_some() { typmod.max(-1) } else { -1 });
        Type::Named(Arc::new(NamedType { oid: self.oid, array_oid: self.array_oid, name: self.name.to_owned(), form }))
    }

    /// The type with a modifier as written; `None` if it takes none.
    pub(crate) fn with_modifier(&'static self, written: i64) -> Option<Result<Type>> {
        Some((self.modifier.as_ref()?.read)(written).map(|typmod| self.with_typmod(typmod)))
    }

    /// The name in SQL, with a modifier unless that is -1.
    pub(crate) fn sql_name_with_typmod(&self, typmod: i32) -> String {
        let (first, last) = self.spelling;
        if typmod < 0 { format!("{first}{last}") } else { format!("{first}({typmod}){last}") }
    }

    pub(crate) fn parse(&self, text: &str, typmod: i32, ctx: &TypeContext) -> Result<Value> {
        self.apply_typmod((self.parse)(text, ctx)?, typmod, false)
    }

    pub(crate) fn decode(&self, bytes: &[u8], typmod: i32) -> Result<Value> {
        self.apply_typmod((self.receive)(bytes)?, typmod, false)
    }

    fn apply_typmod(&self, value: Value, typmod: i32, explicit: bool) -> Result<Value> {
        match &self.modifier {
            Some(modifier) if typmod >= 0 => (modifier.fit)(value, typmod, explicit),
            _ => Ok(value),
        }
    }
}

fn all_base_types() -> impl Iterator<Item = &'static BaseType> {
    BUILTIN_BASE_TYPES.iter().copied().chain(EXTENSION_BASE_TYPES.iter().map(|(_, base)| *base))
}

/// The type of an extension that has this name, and that extension.
pub fn find_extension_type(name: &str) -> Option<(&'static str, Type)> {
    EXTENSION_BASE_TYPES.iter().find(|(_, base)| base.name == name).map(|(extension, base)| (*extension, base.ty()))
}

impl Type {
    /// Whether the type is or holds a base type without equality, such as `xml`.
    pub fn is_incomparable(&self) -> bool {
        self.any_part(&|part| part.base_type().is_some_and(|base| INCOMPARABLE_TYPES.contains(&base)))
    }

    /// The extension that brings the type or its elements. A domain belongs to none.
    pub fn extension(&self) -> Option<&'static str> {
        let oid = self.oid();
        EXTENSION_BASE_TYPES
            .iter()
            .find(|(_, base)| base.oid == oid || base.array_oid == oid)
            .map(|(extension, _)| *extension)
    }
}

/// The base type with this OID, or the array of one.
pub(crate) fn by_oid(oid: Oid, typmod: i32) -> Option<Type> {
    let base = all_base_types().find(|base| base.oid == oid || base.array_oid == oid)?;
    let ty = base.with_typmod(typmod);
    Some(if base.oid == oid { ty } else { Type::array_of(ty) })
}

/// The base type with this name in `pg_type` or in SQL, or the array of one.
pub(crate) fn by_name(name: &str) -> Option<Type> {
    let is_spelled = |base: &BaseType| name.strip_prefix(base.spelling.0) == Some(base.spelling.1);
    let scalar = BUILTIN_BASE_TYPES.iter().find(|base| base.name == name || is_spelled(base)).map(|base| base.ty());
    scalar.or_else(|| {
        BUILTIN_BASE_TYPES
            .iter()
            .find(|base| name.strip_prefix('_') == Some(base.name))
            .map(|base| Type::array_of(base.ty()))
    })
}

/// The cast that one of the two types declares.
pub(crate) fn find_cast(from: &Type, to: &Type) -> Option<&'static BaseCast> {
    let mut casts = [from, to].into_iter().filter_map(Type::base_type).flat_map(|base| base.casts);
    casts.find(|cast| cast.from == from.oid() && cast.to == to.oid())
}

/// Casts from or to a base type; `None` if the general rules do.
pub(crate) fn cast(value: &Value, from: &Type, to: &Type, kind: CastKind, ctx: &TypeContext) -> Result<Option<Value>> {
    let converted = match (find_cast(from, to), to.base_type()) {
        (Some(BaseCast { convert: Some(convert), .. }), _) => convert(value, to.typmod(), ctx)?,
        (Some(_), _) => value.clone(),
        (None, Some(_)) if from.same_base(to) => value.clone(),
        (None, _) if from.is_citext() => {
            return crate::cast(&citext::original_text(value).into(), &Type::Text, to, kind, ctx).map(Some);
        }
        (None, Some(base)) if to.is_citext() && !from.is_string() => {
            (base.parse)(crate::cast(value, from, &Type::Text, kind, ctx)?.as_str().unwrap_or_default(), ctx)?
        }
        (None, Some(base)) if let Value::Bpchar(padded) = value => (base.parse)(padded.trim_end_matches(' '), ctx)?,
        (None, Some(base)) if from.is_string() => (base.parse)(value.as_str().unwrap_or_default(), ctx)?,
        (None, _) => return Ok(None),
    };
    match to.base_type() {
        Some(_) if converted.is_null() => Ok(Some(converted)),
        Some(base) => base.apply_typmod(converted, to.typmod(), kind == CastKind::Explicit).map(Some),
        None => crate::cast(&converted, &Type::of(&converted), to, kind, ctx).map(Some),
    }
}

impl PartialEq for BaseType {
    fn eq(&self, other: &BaseType) -> bool {
        self.oid == other.oid
    }
}

impl Eq for BaseType {}

impl PartialOrd for BaseType {
    fn partial_cmp(&self, other: &BaseType) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for BaseType {
    fn cmp(&self, other: &BaseType) -> Ordering {
        self.oid.cmp(&other.oid)
    }
}

impl Hash for BaseType {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.oid.hash(state);
    }
}

impl fmt::Debug for BaseType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::binary;
    use proptest::prelude::*;

    #[test]
    fn binary_forms_are_those_of_postgres() {
        let ctx = TypeContext::default();
        for (name, text, bytes) in [
            ("inet", "10.1.2.3/8", &[2, 8, 0, 4, 10, 1, 2, 3][..]),
            ("cidr", "10.0.0.0/8", &[2, 8, 1, 4, 10, 0, 0, 0]),
            ("int4range", "[1,)", &[0x12, 0, 0, 0, 4, 0, 0, 0, 1]),
            ("int4multirange", "{(,)}", &[0, 0, 0, 1, 0, 0, 0, 1, 0x18]),
            ("money", "$2.58", &[0, 0, 0, 0, 0, 0, 1, 2]),
            ("pg_lsn", "1/A0", &[0, 0, 0, 1, 0, 0, 0, 0xa0]),
            ("xid8", "258", &[0, 0, 0, 0, 0, 0, 1, 2]),
            ("hstore", "a=>NULL, b=>c", b"\0\0\0\x02\0\0\0\x01a\xff\xff\xff\xff\0\0\0\x01b\0\0\0\x01c"),
            ("ltree", "a.b", b"\x01a.b"),
            ("lquery", "a.*{0,2}", b"\x01a.*{,2}"),
            ("ltxtquery", "a&!b", b"\x01a & !b"),
            ("vector", "[1,-2]", &[0, 2, 0, 0, 0x3f, 0x80, 0, 0, 0xc0, 0, 0, 0]),
            ("halfvec", "[1,-2]", &[0, 2, 0, 0, 0x3c, 0, 0xc0, 0]),
            ("varbit", "101000001", &[0, 0, 0, 9, 0xa0, 0x80]),
            ("timetz", "00:00:01+01", &[0, 0, 0, 0, 0, 0x0f, 0x42, 0x40, 0xff, 0xff, 0xf1, 0xf0]),
        ] {
            let ty = by_name(name).or_else(|| Some(find_extension_type(name)?.1)).unwrap();
            let (value, mut sent) = (Value::parse(text, &ty, &ctx).unwrap(), Vec::new());
            binary::encode(&value, &ty, &mut sent);
            assert_eq!((&sent[..], binary::decode(bytes, &ty).unwrap()), (bytes, value), "{name}");
        }
    }

    proptest! {
        #[test]
        fn bytes_are_refused_or_read_as_their_text(bytes in prop::collection::vec(prop_oneof![3 => 0..5u8, 1 => any::<u8>()], 0..21)) {
            let ctx = TypeContext::default();
            for ty in all_base_types().map(|base| base.ty()).filter(Type::is_orderable) {
                let Ok(value) = binary::decode(&bytes, &ty) else { continue };
                let mut text = String::new();
                value.write_text(&ty, &ctx, &mut text);
                prop_assert_eq!(Value::parse(&text, &ty, &ctx).ok(), Some(value), "{} {}", ty, text);
            }
        }
    }
}

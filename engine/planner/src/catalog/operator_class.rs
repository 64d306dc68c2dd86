//! The operator classes of inverted indexes. A class says how the values of a key are taken apart into terms.
//!
//! The position of a class in the lists decides its OID, which descriptors store, so new classes are appended.

use super::{IndexColumn, IndexMethod};
use quorate_function::inverted::Class;
use quorate_types::named::base::hstore::HSTORE;
use quorate_types::named::base::ltree::LTREE;
use quorate_types::{Type, oid};
use std::sync::LazyLock;

const FIRST_OID: u32 = 13_910;
const TSVECTOR: u32 = 3_614;
const ANY_ARRAY: u32 = 2_277;
const ANY_ENUM: u32 = 3_500;
const ANY_RANGE: u32 = 3_831;
const ANY_MULTIRANGE: u32 = 4_537;
const INET: u32 = 869;
const CIDR: u32 = 650;
/// The number of classes that cluster version 4 knows.
const OF_VERSION_4: u32 = 33;

/// A row of `pg_opclass`.
#[derive(Debug)]
pub struct OperatorClass {
    pub oid: u32,
    pub name: String,
    pub method: IndexMethod,
    /// The OID of the type that it takes.
    pub input: u32,
    pub is_default: bool,
    pub extension: Option<&'static str>,
    pub class: Class,
}

/// The types of `btree_gin`.
const PLAIN: &str = "int2 int4 int8 float4 float8 numeric oid bool text varchar bpchar char name bytea date time timetz \
    timestamp timestamptz interval uuid inet cidr bit varbit enum";

/// The types of `btree_gist`. Two classes have another name than their type.
const SCALARS: &str = "int2 int4 int8 float4 float8 numeric oid bool text bpchar bytea date time timetz timestamp \
    timestamptz interval uuid inet cidr bit varbit enum money macaddr macaddr8";

static ALL: LazyLock<Vec<OperatorClass>> = LazyLock::new(|| {
    use IndexMethod::{Bloom, Gin, Gist, Spgist};
    let special = [
        ("array", Gin, ANY_ARRAY, true, None, Class::Array),
        ("jsonb", Gin, oid::JSONB, true, None, Class::Jsonb),
        ("jsonb_path", Gin, oid::JSONB, false, None, Class::JsonbPath),
        ("tsvector", Gin, TSVECTOR, true, None, Class::Vector),
        ("tsvector", Gist, TSVECTOR, true, None, Class::Vector),
        ("gin_trgm", Gin, oid::TEXT, false, Some("pg_trgm"), Class::Trigram),
        ("gist_trgm", Gist, oid::TEXT, false, Some("pg_trgm"), Class::Trigram),
    ];
    let input = |name: &str| Type::by_name(name).map_or(if name == "enum" { ANY_ENUM } else { 0 }, |ty| ty.oid());
    let plain =
        PLAIN.split_ascii_whitespace().map(|name| (name, Gin, input(name), true, Some("btree_gin"), Class::Plain));
    let (hstore, ltree) = (HSTORE.ty(), LTREE.ty());
    let later = [
        ("range", Gist, ANY_RANGE, true, None, Class::Range),
        ("multirange", Gist, ANY_MULTIRANGE, true, None, Class::Range),
        ("inet", Gist, INET, false, None, Class::Network),
        ("range", Spgist, ANY_RANGE, true, None, Class::Range),
        ("inet", Spgist, INET, true, None, Class::Network),
        ("text", Spgist, oid::TEXT, true, None, Class::Plain),
        ("gist_ltree", Gist, ltree.oid(), true, Some("ltree"), Class::Path),
        ("gist__ltree", Gist, ltree.array_oid(), true, Some("ltree"), Class::Paths),
        ("gist_hstore", Gist, hstore.oid(), true, Some("hstore"), Class::Hstore),
        ("gin_hstore", Gin, hstore.oid(), true, Some("hstore"), Class::Hstore),
        ("int4", Bloom, oid::INT4, true, Some("bloom"), Class::Plain),
        ("text", Bloom, oid::TEXT, true, Some("bloom"), Class::Plain),
    ];
    let named = |ty: &'static str| (format!("gist_{}", ty.replace("money", "cash").replace("varbit", "vbit")), ty);
    let names = Vec::from_iter(SCALARS.split_ascii_whitespace().map(named));
    let scalars =
        names.iter().map(|(name, ty)| (name.as_str(), Gist, input(ty), true, Some("btree_gist"), Class::Plain));
    let earlier = special.into_iter().chain(plain).chain(later);
    let rows = Vec::from_iter(earlier).into_iter().chain(scalars).zip(FIRST_OID..);
    rows.map(|((name, method, input, is_default, extension, class), oid)| OperatorClass {
        oid,
        name: format!("{name}_ops"),
        method,
        input,
        is_default,
        extension,
        class,
    })
    .collect()
});

impl OperatorClass {
    /// All classes, whether or not their extensions are installed.
    pub fn all() -> &'static [OperatorClass] {
        &ALL
    }

    pub(super) fn is_of_version_4(&self) -> bool {
        self.oid < FIRST_OID + OF_VERSION_4
    }

    /// Whether a key of this type may have the class.
    pub fn accepts(&self, ty: &Type) -> bool {
        match (self.input, ty.base()) {
            (ANY_ARRAY, Type::Array(element)) => element.is_orderable(),
            (ANY_ENUM, ty) => ty.labels().is_some(),
            (ANY_RANGE, ty) => ty.is_range(),
            (ANY_MULTIRANGE, ty) => ty.is_multirange(),
            (INET, ty) if ty.oid() == CIDR => self.class == Class::Network || self.method == IndexMethod::Gist,
            (oid::TEXT, Type::Varchar(_)) => true,
            (oid::TEXT, ty) if ty.is_citext() => self.class == Class::Trigram,
            (input, ty) => input == ty.oid(),
        }
    }
}

impl IndexColumn {
    /// The class of a key of an inverted index.
    pub fn operator_class(&self) -> Option<&'static OperatorClass> {
        ALL.get(self.class.checked_sub(FIRST_OID)? as usize)
    }
}

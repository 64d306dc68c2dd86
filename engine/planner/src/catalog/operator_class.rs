//! The operator classes of inverted indexes. A class says how the values of a key are taken apart into terms.
//!
//! The position of a class in the lists decides its OID, which descriptors store, so new classes are appended.

use super::{IndexColumn, IndexMethod};
use quorate_function::inverted::Class;
use quorate_types::{Type, oid};
use std::sync::LazyLock;

const FIRST_OID: u32 = 13_910;
const TSVECTOR: u32 = 3_614;
const ANY_ARRAY: u32 = 2_277;
const ANY_ENUM: u32 = 3_500;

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

static ALL: LazyLock<Vec<OperatorClass>> = LazyLock::new(|| {
    use IndexMethod::{Gin, Gist};
    let special = [
        ("array", Gin, ANY_ARRAY, true, None, Class::Array),
        ("jsonb", Gin, oid::JSONB, true, None, Class::Jsonb),
        ("jsonb_path", Gin, oid::JSONB, false, None, Class::JsonbPath),
        ("tsvector", Gin, TSVECTOR, true, None, Class::Vector),
        ("tsvector", Gist, TSVECTOR, true, None, Class::Vector),
        ("gin_trgm", Gin, oid::TEXT, false, Some("pg_trgm"), Class::Trigram),
        ("gist_trgm", Gist, oid::TEXT, false, Some("pg_trgm"), Class::Trigram),
    ];
    let input = |name: &str| Type::by_name(name).map_or(ANY_ENUM, |ty| ty.oid());
    let plain =
        PLAIN.split_ascii_whitespace().map(|name| (name, Gin, input(name), true, Some("btree_gin"), Class::Plain));
    let rows = special.into_iter().chain(plain).zip(FIRST_OID..);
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

    /// Whether a key of this type may have the class.
    pub fn accepts(&self, ty: &Type) -> bool {
        match (self.input, ty.base()) {
            (ANY_ARRAY, Type::Array(element)) => element.is_orderable(),
            (ANY_ENUM, ty) => ty.labels().is_some(),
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

//! The operator classes of inverted and vector indexes. A class says how the values of a key are taken apart into terms, or by
//! which distance they are near.
//!
//! The position of a class in the lists decides its OID, which descriptors store, so new classes are appended.

use crate::catalog::{IndexColumn, IndexMethod};
use quorate_function::inverted::TermOpClass;
use quorate_types::named::base::hstore::HSTORE;
use quorate_types::named::base::ltree::LTREE;
use quorate_types::named::base::vector::{self, HALFVEC, VECTOR};
use quorate_types::{Type, oid};
use quorate_vector::{DistanceMetric, Precision};
use std::sync::LazyLock;

const FIRST_OPCLASS_OID: u32 = 13_910;
const TSVECTOR_OID: u32 = 3_614;
const ANY_ARRAY_OID: u32 = 2_277;
const ANY_ENUM_OID: u32 = 3_500;
const ANY_RANGE_OID: u32 = 3_831;
const ANY_MULTIRANGE_OID: u32 = 4_537;
const INET_OID: u32 = 869;
const CIDR_OID: u32 = 650;
/// The number of classes that cluster version 4 knows.
const VERSION4_OPCLASS_COUNT: u32 = 33;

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
    purpose: OperatorClassKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OperatorClassKind {
    Terms(TermOpClass),
    Distance(Precision, DistanceMetric),
}

/// The types of `btree_gin`.
const BTREE_GIN_TYPES: &str = "int2 int4 int8 float4 float8 numeric oid bool text varchar bpchar char name bytea date time timetz \
    timestamp timestamptz interval uuid inet cidr bit varbit enum";

/// The types of `btree_gist`. Two classes have another name than their type.
const BTREE_GIST_TYPES: &str = "int2 int4 int8 float4 float8 numeric oid bool text bpchar bytea date time timetz timestamp \
    timestamptz interval uuid inet cidr bit varbit enum money macaddr macaddr8";

static OPERATOR_CLASSES: LazyLock<Vec<OperatorClass>> = LazyLock::new(|| {
    use IndexMethod::{Bloom, Gin, Gist, Spgist};
    let special = [
        ("array", Gin, ANY_ARRAY_OID, true, None, TermOpClass::Array),
        ("jsonb", Gin, oid::JSONB, true, None, TermOpClass::Jsonb),
        ("jsonb_path", Gin, oid::JSONB, false, None, TermOpClass::JsonbPath),
        ("tsvector", Gin, TSVECTOR_OID, true, None, TermOpClass::Vector),
        ("tsvector", Gist, TSVECTOR_OID, true, None, TermOpClass::Vector),
        ("gin_trgm", Gin, oid::TEXT, false, Some("pg_trgm"), TermOpClass::Trigram),
        ("gist_trgm", Gist, oid::TEXT, false, Some("pg_trgm"), TermOpClass::Trigram),
    ];
    let input = |name: &str| Type::by_name(name).map_or(if name == "enum" { ANY_ENUM_OID } else { 0 }, |ty| ty.oid());
    let plain = BTREE_GIN_TYPES
        .split_ascii_whitespace()
        .map(|name| (name, Gin, input(name), true, Some("btree_gin"), TermOpClass::Plain));
    let (hstore, ltree) = (HSTORE.ty(), LTREE.ty());
    let later = [
        ("range", Gist, ANY_RANGE_OID, true, None, TermOpClass::Range),
        ("multirange", Gist, ANY_MULTIRANGE_OID, true, None, TermOpClass::Range),
        ("inet", Gist, INET_OID, false, None, TermOpClass::Network),
        ("range", Spgist, ANY_RANGE_OID, true, None, TermOpClass::Range),
        ("inet", Spgist, INET_OID, true, None, TermOpClass::Network),
        ("text", Spgist, oid::TEXT, true, None, TermOpClass::Plain),
        ("gist_ltree", Gist, ltree.oid(), true, Some("ltree"), TermOpClass::Path),
        ("gist__ltree", Gist, ltree.array_oid(), true, Some("ltree"), TermOpClass::Paths),
        ("gist_hstore", Gist, hstore.oid(), true, Some("hstore"), TermOpClass::Hstore),
        ("gin_hstore", Gin, hstore.oid(), true, Some("hstore"), TermOpClass::Hstore),
        ("int4", Bloom, oid::INT4, true, Some("bloom"), TermOpClass::Plain),
        ("text", Bloom, oid::TEXT, true, Some("bloom"), TermOpClass::Plain),
    ];
    let named = |ty: &'static str| (format!("gist_{}", ty.replace("money", "cash").replace("varbit", "vbit")), ty);
    let names = Vec::from_iter(BTREE_GIST_TYPES.split_ascii_whitespace().map(named));
    let scalars =
        names.iter().map(|(name, ty)| (name.as_str(), Gist, input(ty), true, Some("btree_gist"), TermOpClass::Plain));
    let earlier = special.into_iter().chain(plain).chain(later);
    let rows = Vec::from_iter(earlier).into_iter().chain(scalars);
    let inverted = rows.map(|(name, method, input, is_default, extension, class)| OperatorClass {
        oid: 0,
        name: format!("{name}_ops"),
        method,
        input,
        is_default,
        extension,
        purpose: OperatorClassKind::Terms(class),
    });
    inverted
        .chain(vector_classes())
        .zip(FIRST_OPCLASS_OID..)
        .map(|(class, oid)| OperatorClass { oid, ..class })
        .collect()
});

/// The classes of the extension `vector`, without their OIDs.
fn vector_classes() -> Vec<OperatorClass> {
    let mut classes = Vec::new();
    for method in [IndexMethod::Hnsw, IndexMethod::Ivfflat] {
        for (ty, precision) in [(&VECTOR, Precision::Single), (&HALFVEC, Precision::Half)] {
            for (word, metric) in [
                ("l2", DistanceMetric::L2),
                ("ip", DistanceMetric::NegativeInnerProduct),
                ("cosine", DistanceMetric::Cosine),
            ] {
                classes.push(OperatorClass {
                    oid: 0,
                    name: format!("{}_{word}_ops", vector::name(precision)),
                    method,
                    input: ty.ty().oid(),
                    is_default: (method, precision, metric)
                        == (IndexMethod::Ivfflat, Precision::Single, DistanceMetric::L2),
                    extension: Some("vector"),
                    purpose: OperatorClassKind::Distance(precision, metric),
                });
            }
        }
    }
    classes
}

impl OperatorClass {
    /// All classes, whether or not their extensions are installed.
    pub fn all() -> &'static [OperatorClass] {
        &OPERATOR_CLASSES
    }

    /// The way in which a class of an inverted index takes values apart.
    pub fn term_class(&self) -> Option<TermOpClass> {
        match self.purpose {
            OperatorClassKind::Terms(class) => Some(class),
            OperatorClassKind::Distance(..) => None,
        }
    }

    pub(super) fn distance(&self) -> Option<(Precision, DistanceMetric)> {
        match self.purpose {
            OperatorClassKind::Distance(precision, metric) => Some((precision, metric)),
            OperatorClassKind::Terms(_) => None,
        }
    }

    pub(in crate::catalog) fn is_of_version_4(&self) -> bool {
        self.oid < FIRST_OPCLASS_OID + VERSION4_OPCLASS_COUNT
    }

    /// Whether a key of this type may have the class.
    pub fn accepts_type(&self, ty: &Type) -> bool {
        match (self.input, ty.base()) {
            (ANY_ARRAY_OID, Type::Array(element)) => element.is_orderable(),
            (ANY_ENUM_OID, ty) => ty.labels().is_some(),
            (ANY_RANGE_OID, ty) => ty.is_range(),
            (ANY_MULTIRANGE_OID, ty) => ty.is_multirange(),
            (INET_OID, ty) if ty.oid() == CIDR_OID => {
                self.term_class() == Some(TermOpClass::Network) || self.method == IndexMethod::Gist
            }
            (oid::TEXT, Type::Varchar(_)) => true,
            (oid::TEXT, ty) if ty.is_citext() => self.term_class() == Some(TermOpClass::Trigram),
            (input, ty) => input == ty.oid(),
        }
    }
}

impl IndexColumn {
    /// The way in which a key of an inverted index is taken apart.
    pub fn term_class(&self) -> Option<TermOpClass> {
        self.operator_class()?.term_class()
    }

    /// The class of a key of an inverted or a vector index.
    pub fn operator_class(&self) -> Option<&'static OperatorClass> {
        OPERATOR_CLASSES.get(self.class.checked_sub(FIRST_OPCLASS_OID)? as usize)
    }
}

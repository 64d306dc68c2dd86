//! The operator classes of inverted and vector indexes. A class says how the values of a key are taken apart into terms, or by
//! which distance they are near.
//!
//! The position of a class in the lists decides its OID, which descriptors store, so new classes are appended.

use crate::catalog::{IndexColumn, IndexMethod};
use quorate_function::inverted::TermClass;
use quorate_types::named::base::hstore::HSTORE;
use quorate_types::named::base::ltree::LTREE;
use quorate_types::named::base::vector::{self, HALFVEC, VECTOR};
use quorate_types::{Type, oid};
use quorate_vector::{Metric, Precision};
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
    purpose: Purpose,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Terms(TermClass),
    Distance(Precision, Metric),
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
        ("array", Gin, ANY_ARRAY, true, None, TermClass::Array),
        ("jsonb", Gin, oid::JSONB, true, None, TermClass::Jsonb),
        ("jsonb_path", Gin, oid::JSONB, false, None, TermClass::JsonbPath),
        ("tsvector", Gin, TSVECTOR, true, None, TermClass::Vector),
        ("tsvector", Gist, TSVECTOR, true, None, TermClass::Vector),
        ("gin_trgm", Gin, oid::TEXT, false, Some("pg_trgm"), TermClass::Trigram),
        ("gist_trgm", Gist, oid::TEXT, false, Some("pg_trgm"), TermClass::Trigram),
    ];
    let input = |name: &str| Type::by_name(name).map_or(if name == "enum" { ANY_ENUM } else { 0 }, |ty| ty.oid());
    let plain =
        PLAIN.split_ascii_whitespace().map(|name| (name, Gin, input(name), true, Some("btree_gin"), TermClass::Plain));
    let (hstore, ltree) = (HSTORE.ty(), LTREE.ty());
    let later = [
        ("range", Gist, ANY_RANGE, true, None, TermClass::Range),
        ("multirange", Gist, ANY_MULTIRANGE, true, None, TermClass::Range),
        ("inet", Gist, INET, false, None, TermClass::Network),
        ("range", Spgist, ANY_RANGE, true, None, TermClass::Range),
        ("inet", Spgist, INET, true, None, TermClass::Network),
        ("text", Spgist, oid::TEXT, true, None, TermClass::Plain),
        ("gist_ltree", Gist, ltree.oid(), true, Some("ltree"), TermClass::Path),
        ("gist__ltree", Gist, ltree.array_oid(), true, Some("ltree"), TermClass::Paths),
        ("gist_hstore", Gist, hstore.oid(), true, Some("hstore"), TermClass::Hstore),
        ("gin_hstore", Gin, hstore.oid(), true, Some("hstore"), TermClass::Hstore),
        ("int4", Bloom, oid::INT4, true, Some("bloom"), TermClass::Plain),
        ("text", Bloom, oid::TEXT, true, Some("bloom"), TermClass::Plain),
    ];
    let named = |ty: &'static str| (format!("gist_{}", ty.replace("money", "cash").replace("varbit", "vbit")), ty);
    let names = Vec::from_iter(SCALARS.split_ascii_whitespace().map(named));
    let scalars =
        names.iter().map(|(name, ty)| (name.as_str(), Gist, input(ty), true, Some("btree_gist"), TermClass::Plain));
    let earlier = special.into_iter().chain(plain).chain(later);
    let rows = Vec::from_iter(earlier).into_iter().chain(scalars);
    let inverted = rows.map(|(name, method, input, is_default, extension, class)| OperatorClass {
        oid: 0,
        name: format!("{name}_ops"),
        method,
        input,
        is_default,
        extension,
        purpose: Purpose::Terms(class),
    });
    inverted.chain(of_vectors()).zip(FIRST_OID..).map(|(class, oid)| OperatorClass { oid, ..class }).collect()
});

/// The classes of the extension `vector`, without their OIDs.
fn of_vectors() -> Vec<OperatorClass> {
    let mut classes = Vec::new();
    for method in [IndexMethod::Hnsw, IndexMethod::Ivfflat] {
        for (ty, precision) in [(&VECTOR, Precision::Single), (&HALFVEC, Precision::Half)] {
            for (word, metric) in [("l2", Metric::L2), ("ip", Metric::NegativeInnerProduct), ("cosine", Metric::Cosine)]
            {
                classes.push(OperatorClass {
                    oid: 0,
                    name: format!("{}_{word}_ops", vector::name(precision)),
                    method,
                    input: ty.ty().oid(),
                    is_default: (method, precision, metric) == (IndexMethod::Ivfflat, Precision::Single, Metric::L2),
                    extension: Some("vector"),
                    purpose: Purpose::Distance(precision, metric),
                });
            }
        }
    }
    classes
}

impl OperatorClass {
    /// All classes, whether or not their extensions are installed.
    pub fn all() -> &'static [OperatorClass] {
        &ALL
    }

    /// The way in which a class of an inverted index takes values apart.
    pub fn terms(&self) -> Option<TermClass> {
        match self.purpose {
            Purpose::Terms(class) => Some(class),
            Purpose::Distance(..) => None,
        }
    }

    pub(super) fn distance(&self) -> Option<(Precision, Metric)> {
        match self.purpose {
            Purpose::Distance(precision, metric) => Some((precision, metric)),
            Purpose::Terms(_) => None,
        }
    }

    pub(in crate::catalog) fn is_of_version_4(&self) -> bool {
        self.oid < FIRST_OID + OF_VERSION_4
    }

    /// Whether a key of this type may have the class.
    pub fn accepts(&self, ty: &Type) -> bool {
        match (self.input, ty.base()) {
            (ANY_ARRAY, Type::Array(element)) => element.is_orderable(),
            (ANY_ENUM, ty) => ty.labels().is_some(),
            (ANY_RANGE, ty) => ty.is_range(),
            (ANY_MULTIRANGE, ty) => ty.is_multirange(),
            (INET, ty) if ty.oid() == CIDR => {
                self.terms() == Some(TermClass::Network) || self.method == IndexMethod::Gist
            }
            (oid::TEXT, Type::Varchar(_)) => true,
            (oid::TEXT, ty) if ty.is_citext() => self.terms() == Some(TermClass::Trigram),
            (input, ty) => input == ty.oid(),
        }
    }
}

impl IndexColumn {
    /// The way in which a key of an inverted index is taken apart.
    pub fn terms(&self) -> Option<TermClass> {
        self.operator_class()?.terms()
    }

    /// The class of a key of an inverted or a vector index.
    pub fn operator_class(&self) -> Option<&'static OperatorClass> {
        ALL.get(self.class.checked_sub(FIRST_OID)? as usize)
    }
}

//! Types that are a name and rules on top of the values of another type.
//!
//! ```text
//!  form      stored as              outside the engine
//!  enum      bytea: the rank        text: the label
//!  domain    its base type          its base type
//!  collated  its string type        its string type
//!  base      as it declares         text: its text form
//! ```
//! Values, keys and rows know only the stored type, so comparing, hashing and indexes need nothing from here. Input and output
//! must go by the [`Type`] of the expression, never by the value alone. A composite type is a [`Type::Row`] with OIDs.
//!
//! Invariant: a type carries its whole definition, so that nothing here needs a catalog.

pub mod base;
mod labels;
mod nesting;
mod outward;

pub use labels::{EnumLabel, EnumLabels};

use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::oid::Oid;
use crate::{Category, Collation, Type, TypeContext, Value};
use base::BaseType;

/// A type that is represented by another.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct NamedType {
    /// The OID of the type.
    pub oid: Oid,
    /// The OID of arrays of it.
    pub array_oid: Oid,
    /// The name in `pg_type`, without the schema.
    pub name: String,
    /// How values are read, written and stored.
    pub form: NamedKind,
}

/// The kinds of named types.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum NamedKind {
    /// One of a list of labels.
    Enum(EnumLabels),
    /// The values of this base type. The catalog holds the constraints, and the binder applies them.
    Domain(Type),
    /// A built-in type with its modifier, or -1.
    Base(&'static BaseType, i32),
    /// This type with a collation. It has the same OID and name, and like a domain it is not part of [`Type::base`].
    Collated(Type, Collation),
}

impl NamedType {
    /// The type whose values represent those of this one.
    pub fn stored(&self) -> &Type {
        match &self.form {
            NamedKind::Enum(_) => &Type::Bytea,
            NamedKind::Domain(base) | NamedKind::Collated(base, _) => base.stored(),
            NamedKind::Base(base, _) => &base.stored,
        }
    }

    pub(crate) fn category(&self) -> Category {
        match &self.form {
            NamedKind::Enum(_) => Category::UserDefined,
            NamedKind::Domain(base) | NamedKind::Collated(base, _) => base.category(),
            NamedKind::Base(base, _) => match base.category {
                'D' => Category::DateTime,
                'N' => Category::Numeric,
                'S' => Category::String,
                _ => Category::UserDefined,
            },
        }
    }

    pub(crate) fn type_len(&self) -> i16 {
        match &self.form {
            NamedKind::Enum(_) => 4,
            NamedKind::Domain(base) | NamedKind::Collated(base, _) => base.type_len(),
            NamedKind::Base(base, _) => base.length,
        }
    }

    pub(crate) fn sql_name(&self) -> String {
        match &self.form {
            NamedKind::Base(base, _) => base.sql_name_with_typmod(-1),
            NamedKind::Collated(base, _) => base.sql_name(),
            NamedKind::Enum(_) | NamedKind::Domain(_) => crate::identifier::quote_ident(&self.name),
        }
    }

    pub(crate) fn parse(&self, text: &str, ctx: &TypeContext) -> Result<Value> {
        match &self.form {
            NamedKind::Enum(labels) => self.parse_enum_label(labels, text),
            NamedKind::Domain(base) | NamedKind::Collated(base, _) => Value::parse(text, base, ctx),
            NamedKind::Base(base, typmod) => base.parse(text, *typmod, ctx),
        }
    }

    pub(crate) fn write_text(&self, value: &Value, ctx: &TypeContext, out: &mut String) {
        match &self.form {
            NamedKind::Enum(labels) => out.push_str(labels.text_of(value)),
            NamedKind::Domain(base) | NamedKind::Collated(base, _) => value.write_text(base, ctx, out),
            NamedKind::Base(base, _) => (base.write)(value, ctx, out),
        }
    }

    pub(crate) fn encode(&self, value: &Value, out: &mut Vec<u8>) {
        match &self.form {
            NamedKind::Enum(labels) => out.extend_from_slice(labels.text_of(value).as_bytes()),
            NamedKind::Domain(base) | NamedKind::Collated(base, _) => binary::encode(value, base, out),
            NamedKind::Base(base, _) => (base.send)(value, out),
        }
    }

    pub(crate) fn decode(&self, bytes: &[u8]) -> Result<Value> {
        match &self.form {
            NamedKind::Enum(labels) => self.parse_enum_label(labels, binary::utf8(bytes)?),
            NamedKind::Domain(base) | NamedKind::Collated(base, _) => binary::decode(bytes, base),
            NamedKind::Base(base, typmod) => base.decode(bytes, *typmod),
        }
    }

    fn parse_enum_label(&self, labels: &EnumLabels, text: &str) -> Result<Value> {
        labels.find(text).map(EnumLabel::value).ok_or_else(|| {
            let message = format!("invalid input value for enum {}: \"{text}\"", self.sql_name());
            Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
        })
    }
}

impl Type {
    /// The type below all domains and collations.
    pub fn base(&self) -> &Type {
        match self.form() {
            Some(NamedKind::Domain(base) | NamedKind::Collated(base, _)) => base.base(),
            _ => self,
        }
    }

    /// The type that represents a named type; any other type, and an array of a named type, is its own.
    pub fn stored(&self) -> &Type {
        match self {
            Type::Named(named) => named.stored(),
            other => other,
        }
    }

    /// Whether values are strings, or arrays of them, and so have a collation.
    pub fn is_collatable(&self) -> bool {
        self.element().unwrap_or(self).category() == Category::String
    }

    /// The collation that was declared for the type, its domain or its elements.
    pub fn collation(&self) -> Option<Collation> {
        match (self, self.form()) {
            (_, Some(NamedKind::Collated(_, collation))) => Some(*collation),
            (_, Some(NamedKind::Domain(base))) => base.collation(),
            (Type::Array(element), _) => element.collation(),
            _ => None,
        }
    }

    /// The type with this collation instead of its own.
    pub fn collated(&self, collation: Collation) -> Type {
        let (oid, array_oid, name) = (self.oid(), self.array_oid(), self.internal_name());
        let form = NamedKind::Collated(self.uncollated().clone(), collation);
        Type::Named(std::sync::Arc::new(NamedType { oid, array_oid, name, form }))
    }

    /// The type without a collation of its own; that of a domain stays.
    pub fn uncollated(&self) -> &Type {
        if let Some(NamedKind::Collated(base, _)) = self.form() { base } else { self }
    }

    /// The form of a named type.
    pub fn form(&self) -> Option<&NamedKind> {
        match self {
            Type::Named(named) => Some(&named.form),
            _ => None,
        }
    }

    /// The declaration of a built-in type that has no variant of its own.
    pub fn base_type(&self) -> Option<&'static BaseType> {
        match self.form() {
            Some(NamedKind::Base(base, _)) => Some(base),
            _ => None,
        }
    }

    /// The labels of an enum, or of a domain over one.
    pub fn labels(&self) -> Option<&EnumLabels> {
        match self.base().form() {
            Some(NamedKind::Enum(labels)) => Some(labels),
            _ => None,
        }
    }

    /// Whether the type is a row with a name in the catalog.
    pub fn is_composite(&self) -> bool {
        matches!(self, Type::Row(row) if row.oids.is_some())
    }

    /// Whether the type is or contains a named or composite type, so that its values do not describe themselves.
    pub fn has_named(&self) -> bool {
        match self {
            Type::Named(_) => true,
            Type::Array(element) => element.has_named(),
            Type::Row(row) => row.oids.is_some() || row.fields.iter().any(|(_, ty)| ty.has_named()),
            _ => false,
        }
    }

    /// The letter of `pg_type.typcategory`, which tells more kinds apart than [`Category`].
    pub fn category_letter(&self) -> char {
        match self.base() {
            ty if ty.labels().is_some() => 'E',
            ty if ty.is_composite() => 'C',
            ty => ty.base_type().map_or_else(|| ty.category().letter(), |base| base.category),
        }
    }
}

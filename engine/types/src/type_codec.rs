//! A type inside a stored descriptor.
//!
//! ```text
//!  built in    OID, modifier
//!  otherwise   0, kind, the definition
//! ```
//! A descriptor holds the whole definition of each type that it uses, so it is decoded without a catalog. ALTER TYPE rewrites
//! those descriptors.

use crate::named::{EnumLabels, NamedKind, NamedType};
use crate::{Collation, RowType, Type};
use bincode::de::{BorrowDecoder, Decoder};
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{BorrowDecode, Decode, Encode};
use std::sync::Arc;

const TAG_ARRAY: i32 = 1;
const TAG_ROW: i32 = 2;
const TAG_ENUM: i32 = 3;
const TAG_DOMAIN: i32 = 4;
const TAG_BUILTIN_COLLATION: i32 = 5;
const TAG_USER_COLLATION: i32 = 6;

/// Bounds the stack that damaged bytes can ask for.
const MAX_DEPTH: u8 = 64;

impl Encode for Type {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        match self {
            Type::Array(element) if element.has_named() => (0u32, TAG_ARRAY, element).encode(encoder),
            Type::Row(row) if self.has_named() => (0u32, TAG_ROW, &row.table, row.oids, &row.fields).encode(encoder),
            Type::Named(named) => {
                let head = (named.oid, named.array_oid, &named.name);
                match &named.form {
                    NamedKind::Enum(labels) => (0u32, TAG_ENUM, head, labels).encode(encoder),
                    NamedKind::Domain(base) => (0u32, TAG_DOMAIN, head, base).encode(encoder),
                    NamedKind::Collated(base, collation) if !collation.is_built_in() => {
                        (0u32, TAG_USER_COLLATION, collation.oid(), collation.rules().0, base).encode(encoder)
                    }
                    NamedKind::Collated(base, collation) => {
                        (0u32, TAG_BUILTIN_COLLATION, collation.oid(), base).encode(encoder)
                    }
                    NamedKind::Base(_, typmod) => (named.oid, typmod).encode(encoder),
                }
            }
            _ => (self.oid(), self.typmod()).encode(encoder),
        }
    }
}

impl<C> Decode<C> for Type {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Type, DecodeError> {
        decode(decoder, 0)
    }
}

impl<'de, C> BorrowDecode<'de, C> for Type {
    fn borrow_decode<D: BorrowDecoder<'de, Context = C>>(decoder: &mut D) -> Result<Type, DecodeError> {
        Type::decode(decoder)
    }
}

fn decode<D: Decoder>(decoder: &mut D, depth: u8) -> Result<Type, DecodeError> {
    if depth > MAX_DEPTH {
        return Err(DecodeError::Other("a type is nested too deeply"));
    }
    match <(u32, i32)>::decode(decoder)? {
        (0, TAG_ARRAY) => Ok(Type::array_of(decode(decoder, depth + 1)?)),
        (0, TAG_BUILTIN_COLLATION) => {
            let collation =
                Collation::from_oid(u32::decode(decoder)?).ok_or(DecodeError::Other("unknown collation"))?;
            Ok(decode(decoder, depth + 1)?.collated(collation))
        }
        (0, TAG_USER_COLLATION) => {
            let (oid, rules) = <(u32, u64)>::decode(decoder)?;
            Ok(decode(decoder, depth + 1)?.collated(Collation::defined(oid, crate::collation::CollationRules(rules))))
        }
        (0, TAG_ROW) => {
            let (table, oids, count) = <(Option<String>, Option<(u32, u32)>, u64)>::decode(decoder)?;
            let mut fields = Vec::new();
            for _ in 0..count {
                fields.push((String::decode(decoder)?, decode(decoder, depth + 1)?));
            }
            Ok(Type::Row(Arc::new(RowType { table, oids, fields })))
        }
        (0, kind @ (TAG_ENUM | TAG_DOMAIN)) => {
            let (oid, array_oid, name) = <(u32, u32, String)>::decode(decoder)?;
            let form = match kind {
                TAG_ENUM => NamedKind::Enum(EnumLabels::decode(decoder)?),
                _ => NamedKind::Domain(decode(decoder, depth + 1)?),
            };
            Ok(Type::Named(Arc::new(NamedType { oid, array_oid, name, form })))
        }
        (oid, typmod) => Type::from_oid(oid, typmod).ok_or(DecodeError::Other("unknown type")),
    }
}

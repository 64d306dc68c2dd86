//! Between the exported type and the engine's.

use super::{RowType, Type as Stable};
use crate::Type;
use std::borrow::Cow;
use std::sync::Arc;

/// A match that maps each variant that both enums have to itself, and the others as the arms say.
macro_rules! convert {
    ($ty:expr, $from:ident => $to:ident, $($arms:tt)*) => {
        convert!(
            @ $ty, $from, $to,
            [Bool Int2 Int4 Int8 Float4 Float8 Text Name InternalChar Bytea Date Uuid Json Jsonb Jsonpath Oid Xid Regclass
             Regtype Regproc Regnamespace Regrole Int2vector Oidvector Record Void Unknown],
            [Numeric Varchar Char Time Timestamp Timestamptz Interval],
            $($arms)*
        )
    };
    (@ $ty:expr, $from:ident, $to:ident, [$($plain:ident)*], [$($modified:ident)*], $($arms:tt)*) => {
        match $ty {
            $($from::$plain => $to::$plain,)*
            $($from::$modified(modifier) => $to::$modified(*modifier),)*
            $($arms)*
        }
    };
}

impl From<&Stable> for Type {
    fn from(ty: &Stable) -> Type {
        convert!(ty, Stable => Type,
            Stable::Array(element) => Type::Array(Box::new(Type::from(&**element))),
            Stable::Row(row) => {
                let fields = row.fields.iter().map(|(name, ty)| (name.clone(), ty.into())).collect();
                Type::Row(Arc::new(crate::RowType { table: row.table.clone(), oids: None, fields }))
            }
        )
    }
}

impl From<Stable> for Type {
    fn from(ty: Stable) -> Type {
        Type::from(&ty)
    }
}

/// The type as values know it: a named type becomes the one that stores it.
impl From<&Type> for Stable {
    fn from(ty: &Type) -> Stable {
        replace_named_types(ty, Type::stored)
    }
}

impl From<Type> for Stable {
    fn from(ty: Type) -> Stable {
        Stable::from(&ty)
    }
}

/// The type with each named type in it replaced.
fn replace_named_types(ty: &Type, replace: fn(&Type) -> &Type) -> Stable {
    convert!(ty, Type => Stable,
        Type::Array(element) => Stable::Array(Box::new(replace_named_types(element, replace))),
        Type::Row(row) => {
            let fields = row.fields.iter().map(|(name, ty)| (name.clone(), replace_named_types(ty, replace))).collect();
            Stable::Row(Arc::new(RowType { table: row.table.clone(), fields }))
        }
        Type::Named(_) => replace_named_types(replace(ty), replace),
    )
}

impl Type {
    /// The type as a program that embeds the engine sees it: a domain is its base type, any other named type is text.
    pub fn outward(&self) -> Stable {
        replace_named_types(self, |ty| match ty.base() {
            Type::Named(_) => &Type::Text,
            base => base,
        })
    }
}

/// A SQL type, or a pointer to one.
pub trait AsType {
    /// The engine's own form of the type.
    #[doc(hidden)]
    fn as_type(&self) -> Cow<'_, Type>;
}

impl AsType for Type {
    fn as_type(&self) -> Cow<'_, Type> {
        Cow::Borrowed(self)
    }
}

impl AsType for Stable {
    fn as_type(&self) -> Cow<'_, Type> {
        Cow::Owned(self.into())
    }
}

impl<T: std::ops::Deref> AsType for T
where
    T::Target: AsType,
{
    fn as_type(&self) -> Cow<'_, Type> {
        (**self).as_type()
    }
}

//! The types and functions that the crate `quorate` exports in place of the engine's own.
//!
//! Programs match on the exported [`Type`] without a wildcard, so it cannot grow; the engine's [`crate::Type`] can. All that is
//! here converts its arguments and calls the engine. Methods of [`Value`] take either type, through [`AsType`].

mod convert;
mod ty;

pub use cast::{can_cast, cast};
pub use convert::AsType;
pub use ty::{RowType, Type};

use crate::Value;
use crate::error::Result;

/// The type that all `types` are cast to, by PostgreSQL's rules; `context` (`CASE`, `UNION`, `VALUES`, ...) begins the
/// message if there is none (SQLSTATE 42804). Literals of unknown type follow the others, or become text.
pub fn common_type(types: &[Type], context: &str) -> Result<Type> {
    let types: Vec<crate::Type> = types.iter().map(Into::into).collect();
    crate::common_type(&types, context).map(Into::into)
}

/// Whether values of `from` are values of `to` without any change.
pub fn is_binary_coercible(from: &Type, to: &Type) -> bool {
    crate::is_binary_coercible(&from.into(), &to.into())
}

/// Casts: which ones exist, how strong each is, and what they do.
pub mod cast {
    use super::{Result, Type, Value};
    pub use crate::CastKind;
    use crate::TypeContext;

    /// Whether a value of `from` may be cast to `to` where casts of strength `kind` are allowed.
    pub fn can_cast(from: &Type, to: &Type, kind: CastKind) -> bool {
        crate::can_cast(&from.into(), &to.into(), kind)
    }

    /// Casts `value` of type `from` to `to`. [`can_cast`] decides whether the cast is allowed; a cast that does not
    /// exist is SQLSTATE 42846. NULL stays NULL.
    pub fn cast(value: &Value, from: &Type, to: &Type, kind: CastKind, ctx: &TypeContext) -> Result<Value> {
        crate::cast(value, &from.into(), &to.into(), kind, ctx)
    }
}

/// Values in the binary format of PostgreSQL's wire protocol.
pub mod binary {
    use super::{Result, Type, Value};

    /// Appends the binary form of a value of type `ty`; the caller writes lengths and NULL.
    pub fn encode(value: &Value, ty: &Type, out: &mut Vec<u8>) {
        crate::io::binary::encode(value, &ty.into(), out);
    }

    /// Appends an i32 length (-1 for NULL) and the binary form.
    pub fn encode_sized(value: &Value, ty: &Type, out: &mut Vec<u8>) {
        crate::io::binary::encode_length_prefixed(value, &ty.into(), out);
    }

    /// Reads a value of type `ty`; SQLSTATE 22P03 (or the type's own errors) for invalid bytes.
    pub fn decode(bytes: &[u8], ty: &Type) -> Result<Value> {
        crate::io::binary::decode(bytes, &ty.into())
    }
}

/// Arithmetic on values.
pub mod arith {
    use super::Type;
    pub use crate::arith::{
        ArithOp, abs, add, bit_and, bit_not, bit_or, bit_xor, div, eval, mul, neg, rem, shift_left, shift_right, sub,
    };
    use crate::error::Error;

    /// An operator that was found for two operand types.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Signature {
        /// The left operand is cast to this, implicitly.
        pub left: Type,
        /// The right operand is cast to this, implicitly.
        pub right: Type,
        /// The type of the result.
        pub result: Type,
    }

    /// Resolves an arithmetic operator; `None` if there is none (SQLSTATE 42883) for these types.
    pub fn resolve(op: ArithOp, left: &Type, right: &Type) -> Option<Signature> {
        let found = crate::arith::resolve(op, &left.into(), &right.into())?;
        Some(Signature { left: found.left.into(), right: found.right.into(), result: found.result.into() })
    }

    /// `operator does not exist: text * integer` with PostgreSQL's hint (42883). `left` is `None` for a prefix operator.
    pub fn undefined_operator(symbol: &str, left: Option<&Type>, right: &Type) -> Error {
        crate::arith::undefined_operator(symbol, left.map(crate::Type::from).as_ref(), &right.into())
    }
}

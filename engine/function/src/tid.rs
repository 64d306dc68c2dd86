//! `ctid` of a row's key, and the way back. The binder and the optimizer call these; no name finds them.

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::error::Result;
use quorate_types::named::base::tid::{self, Tid};
use quorate_types::{Type, Value};

/// `ctid` in a table whose key is one integer.
pub static CTID_OF_INTEGER_KEY: Builtin =
    builtin("ctid(any) -> tid", Immutable, |c| Ok(tid::from_integer_key(c.int(0))));

/// `ctid` in a table with another key.
pub static CTID_OF_KEY: Builtin = builtin("ctid(any...) -> tid", Immutable, |c| Ok(tid::from_primary_key(c.args)));

/// The key that [`CTID_OF_INTEGER_KEY`] takes to a tid, or the keys of an array of tids; NULL where there is none.
pub static INTEGER_KEY_OF_CTID: Builtin = builtin("key_of(any) -> any", Immutable, |c| {
    map_tids(c, |tid, ty| {
        tid.integer().map(|key| (key, clamp_to_type(key, ty))).filter(|it| it.1.as_i64() == Some(it.0)).map(|it| it.1)
    })
});

/// Like [`INTEGER_KEY_OF_CTID`], for a column of the key of [`CTID_OF_KEY`], by its position and the number of columns.
pub static KEY_COLUMN_OF_CTID: Builtin = builtin("key_of(any, int4, int4) -> any", Immutable, |c| {
    map_tids(c, |tid, ty| tid.field((c.int(1) as usize, c.int(2) as usize), ty))
});

/// A lower bound on the integer keys from a tid on, and an upper bound on those up to it.
pub static INTEGER_KEY_LOWER_BOUND: Builtin =
    builtin("first_key(tid) -> any", Immutable, |c| Ok(clamp_to_type(Tid::of(c.arg(0)).integer_bounds().0, c.ty)));
pub static INTEGER_KEY_UPPER_BOUND: Builtin =
    builtin("last_key(tid) -> any", Immutable, |c| Ok(clamp_to_type(Tid::of(c.arg(0)).integer_bounds().1, c.ty)));

fn map_tids(call: &Call<'_>, key: impl Fn(Tid<'_>, &Type) -> Option<Value>) -> Result<Value> {
    let one = |tid: &Value, ty| key(Tid::of(tid), ty).unwrap_or_default();
    Ok(match (call.arg(0), call.ty.element()) {
        (Value::Array(tids), Some(ty)) => Value::Array(tids.map(ty.clone(), |tid| Ok(one(tid, ty)))?.into()),
        (tid, _) => one(tid, call.ty),
    })
}

fn clamp_to_type(key: i64, ty: &Type) -> Value {
    match ty {
        Type::Int2 => Value::Int2(key.clamp(i16::MIN.into(), i16::MAX.into()) as i16),
        Type::Int4 => Value::Int4(key.clamp(i32::MIN.into(), i32::MAX.into()) as i32),
        _ => Value::Int8(key),
    }
}

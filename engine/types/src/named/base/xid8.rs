//! `xid8`: a transaction ID of 64 bits, written in decimal, and stored and sent like a `pg_lsn`.
//!
//! `pg_current_xact_id()` returns a `bigint` here, and stored views and defaults rely on that. So unlike in PostgreSQL, a
//! `bigint` is accepted wherever an `xid8` is expected.

pub use super::lsn::{stored_lsn, value};
use super::{BaseCast, BaseType, lsn};
use crate::error::{Error, Result, SqlState};
use crate::{CastKind, Type, TypeContext, Value, oid};

const XID8_OID: u32 = 5_069;

/// A transaction ID that never wraps around.
pub static XID8: BaseType = BaseType {
    oid: XID8_OID,
    array_oid: 271,
    name: "xid8",
    spelling: ("xid8", ""),
    category: 'U',
    is_preferred: false,
    length: 8,
    needs_session: false,
    stored: Type::Bytea,
    parse,
    write: |stored, _, out| out.push_str(&stored_lsn(stored).to_string()),
    send: lsn::send,
    receive: lsn::decode_binary,
    modifier: None,
    casts: &[
        BaseCast { from: oid::INT8, to: XID8_OID, kind: CastKind::Implicit, convert: Some(from_bigint) },
        BaseCast {
            from: XID8_OID,
            to: oid::XID,
            kind: CastKind::Explicit,
            convert: Some(|stored, _, _| Ok(Value::Oid(stored_lsn(stored) as u32))),
        },
    ],
};

/// Whether the types are `xid8` and `bigint`, which have a common type although their categories differ.
pub(crate) fn is_xid8_bigint_pair(one: &Type, other: &Type) -> bool {
    matches!((one.oid(), other.oid()), (XID8_OID, oid::INT8) | (oid::INT8, XID8_OID))
}

fn from_bigint(number: &Value, _: i32, _: &TypeContext) -> Result<Value> {
    let id = number.as_i64().and_then(|number| u64::try_from(number).ok());
    id.map(value).ok_or_else(|| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "xid8 out of range"))
}

fn parse(text: &str, _: &TypeContext) -> Result<Value> {
    text.trim_ascii().parse().map(value).map_err(|_| crate::io::parse::invalid_input_error("xid8", text))
}

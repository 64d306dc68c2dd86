//! `regprocedure`: the OID of a function, shown as its name with the types of its arguments.

use super::{BaseCast, BaseType};
use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::{CastKind, Type, TypeContext, Value, oid};

const REGPROCEDURE_OID: u32 = 2_202;

pub(super) static REGPROCEDURE: BaseType = BaseType {
    oid: REGPROCEDURE_OID,
    array_oid: 2_207,
    name: "regprocedure",
    spelling: ("regprocedure", ""),
    category: 'N',
    is_preferred: false,
    length: 4,
    needs_session: true,
    stored: Type::Oid,
    parse,
    write,
    send: |value, out| binary::encode(value, &Type::Oid, out),
    receive: |bytes| binary::decode(bytes, &Type::Oid),
    modifier: None,
    casts: &[
        BaseCast { from: oid::REGPROC, to: REGPROCEDURE_OID, kind: CastKind::Implicit, convert: None },
        BaseCast { from: REGPROCEDURE_OID, to: oid::REGPROC, kind: CastKind::Implicit, convert: None },
    ],
};

fn parse(text: &str, ctx: &TypeContext) -> Result<Value> {
    if text == "-" || text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Value::parse(text, &Type::Regproc, ctx);
    }
    if !text.contains('(') {
        return Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, "expected a left parenthesis"));
    }
    let found = ctx.names.as_ref().and_then(|names| names.oid_of_signature(text)).map(Value::Oid);
    found.ok_or_else(|| Error::new(SqlState::UNDEFINED_FUNCTION, format!("function \"{text}\" does not exist")))
}

fn write(value: &Value, ctx: &TypeContext, out: &mut String) {
    let Value::Oid(oid) = value else { return };
    match ctx.names.as_ref().and_then(|names| names.signature_of(*oid)) {
        Some(signature) => out.push_str(&signature),
        None => value.write_text(&Type::Regproc, ctx, out),
    }
}

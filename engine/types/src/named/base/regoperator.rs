//! `regoperator`: the OID of an operator, shown as its symbol with the types of its operands.

use super::BaseType;
use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::{Type, TypeContext, Value};

pub(super) static REGOPERATOR: BaseType = BaseType {
    oid: 2_204,
    array_oid: 2_209,
    name: "regoperator",
    spelling: ("regoperator", ""),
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
    casts: &[],
};

fn parse(text: &str, ctx: &TypeContext) -> Result<Value> {
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Value::parse(text, &Type::Oid, ctx);
    }
    if !text.contains('(') {
        return Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, "expected a left parenthesis"));
    }
    let found = ctx.names.as_ref().and_then(|names| names.oid_of_operator(text)).map(Value::Oid);
    found.ok_or_else(|| Error::new(SqlState::UNDEFINED_FUNCTION, format!("operator does not exist: {text}")))
}

fn write(value: &Value, ctx: &TypeContext, out: &mut String) {
    let Value::Oid(oid) = value else { return };
    match ctx.names.as_ref().and_then(|names| names.operator_signature(*oid)) {
        Some(signature) => out.push_str(&signature),
        None => value.write_text(&Type::Oid, ctx, out),
    }
}

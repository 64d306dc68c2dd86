//! Parameters of Bind to values.

use super::frontend::{BindMessage, WireFormat, protocol_violation_error, utf8};
use crate::error::{Error, Result};
use quorate_types::{Encoding, Type, TypeContext, Value};

/// The values of a Bind message for a statement with parameters of these types. `values` is an empty list to fill.
pub(super) fn decode(
    bind: &BindMessage<'_>,
    types: &[Type],
    encoding: Encoding,
    ctx: &TypeContext,
    mut values: Vec<Value>,
) -> Result<Vec<Value>> {
    let given = bind.params.len();
    if let Some(formats) = bind.param_formats.explicit_count()
        && formats != given
    {
        return Err(protocol_violation_error(format!(
            "bind message has {formats} parameter formats but {given} parameters"
        )));
    }
    if given != types.len() {
        return Err(parameter_count_error(bind.statement, given, types.len()));
    }
    values.reserve(given);
    for (index, (bytes, ty)) in bind.params.iter().zip(types).enumerate() {
        let format = bind.param_formats.get(index);
        let decoded = value(*bytes, format, ty, encoding, ctx);
        values.push(decoded.map_err(|error| error.with_context(parameter_error_context(bind.portal, index, format)))?);
    }
    Ok(values)
}

/// Names the parameter that was being read, without its value, which may be a secret.
fn parameter_error_context(portal: &str, index: usize, format: WireFormat) -> String {
    let portal = if portal.is_empty() { "unnamed portal".to_owned() } else { format!("portal \"{portal}\"") };
    let value = if format == WireFormat::Text { " = '...'" } else { "" };
    format!("{portal} parameter ${}{value}", index + 1)
}

pub(super) fn value(
    bytes: Option<&[u8]>,
    format: WireFormat,
    ty: &Type,
    encoding: Encoding,
    ctx: &TypeContext,
) -> Result<Value> {
    match (bytes, format) {
        (None, _) => Ok(Value::Null),
        (Some(bytes), WireFormat::Binary) => encoding.decode_binary(bytes, ty),
        (Some(bytes), WireFormat::Text) => Value::parse(utf8(bytes)?, ty, ctx),
    }
}

fn parameter_count_error(statement: &str, given: usize, wanted: usize) -> Error {
    protocol_violation_error(format!(
        "bind message supplies {given} parameters, but prepared statement \"{statement}\" requires {wanted}"
    ))
}

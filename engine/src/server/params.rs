//! Parameters of Bind to values, and values to a portal.
//!
//! Most values take about as much memory as their bytes, which the charge of a long message covers. The others are
//! decoded on the session's account, whatever the length of their message: see [`may_expand`].

use super::connection::ClientConnection;
use super::frontend::{BindMessage, WireFormat, protocol_violation_error, utf8};
use super::input::MAX_UNCHARGED_MESSAGE_BYTES;
use super::portal::{Portal, PortalMemory, ProtocolStatement};
use crate::error::{Error, Result};
use crate::session::CursorProgress;
use quorate_types::budget::ValueBudget;
use quorate_types::{Encoding, Type, TypeContext, Value};
use std::sync::Arc;

/// So many numbers stay below the free MiB of a session, although `1e131071` takes 54 KiB.
const MAX_UNCHARGED_NUMERICS: usize = 16;

/// Whether parameters of these types can take many times the bytes of their message.
pub(super) fn may_expand(types: &[Type]) -> bool {
    let has_parts = |ty: &Type| ty.element().is_some() || matches!(ty, Type::Row(_) | Type::Jsonb | Type::Jsonpath);
    types.iter().any(|ty| has_parts(ty) || matches!(ty, Type::Named(_) | Type::Char(Some(_))))
        || types.iter().filter(|ty| matches!(ty, Type::Numeric(_))).count() > MAX_UNCHARGED_NUMERICS
}

impl ClientConnection {
    /// The portal that a Bind asks for. The session charges the values of a named one when it opens it.
    pub(super) fn create_portal(
        &mut self,
        bind: &BindMessage<'_>,
        statement: Arc<ProtocolStatement>,
    ) -> Result<Portal> {
        let own = statement.params_need_context.then(|| self.session.type_context());
        let context = own.as_ref().unwrap_or(&self.plain);
        let prepared = statement.prepared.as_ref();
        let types = prepared.map(|prepared| self.session.parameter_types(prepared)).unwrap_or_default();
        let empty = std::mem::take(&mut self.spare_params);
        let (values, memory) = if statement.params_may_expand {
            self.decode_charged(bind, &types, context, empty)?
        } else {
            (decode(bind, &types, self.output.encoding, context, empty, |_| Ok(()))?, None)
        };
        if let Some(columns) = prepared.and_then(|prepared| prepared.columns.as_ref()).map(|columns| columns.len())
            && let Some(formats) = bind.result_formats.explicit_count()
            && formats != columns
        {
            let message = format!("bind message has {formats} result formats but query has {columns} columns");
            return Err(protocol_violation_error(message));
        }
        tracing::trace!(portal = bind.portal, "bound");
        Ok(Portal { statement, formats: bind.result_formats.clone(), progress: CursorProgress::Bound(values), memory })
    }

    /// Like [`decode`], but it fails with 53200 as soon as the values outgrow the node's memory.
    #[inline(never)]
    fn decode_charged(
        &self,
        bind: &BindMessage<'_>,
        types: &[Type],
        context: &TypeContext,
        empty: Vec<Value>,
    ) -> Result<(Vec<Value>, Option<Box<PortalMemory>>)> {
        let mut budget = ValueBudget::default();
        let values = self.session.run_interruptible(|| {
            decode(bind, types, self.output.encoding, context, empty, |value| budget.grow(value.heap_size()))
        })?;
        let is_kept = bind.portal.is_empty() && budget.used() > MAX_UNCHARGED_MESSAGE_BYTES;
        Ok((values, is_kept.then(|| Box::new(PortalMemory { _values: budget, ..PortalMemory::default() }))))
    }
}

/// The values of a Bind message for a statement with parameters of these types. `values` is an empty list to fill, and
/// `charge` gets each value.
fn decode(
    bind: &BindMessage<'_>,
    types: &[Type],
    encoding: Encoding,
    ctx: &TypeContext,
    mut values: Vec<Value>,
    mut charge: impl FnMut(&Value) -> Result<()>,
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
        let decoded = value(*bytes, format, ty, encoding, ctx).and_then(|value| charge(&value).map(|()| value));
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

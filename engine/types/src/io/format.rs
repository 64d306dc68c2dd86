//! Values to text: PostgreSQL's output functions.

use super::{bytea, float, uuid};
use crate::context::ObjectKind;
use crate::{AsType, Type, TypeContext, Value, datetime};
use std::fmt::Write;

impl Value {
    /// Appends the text of a value of type `ty`, as a client sees it. NULL appends nothing.
    pub fn write_text(&self, ty: &impl AsType, ctx: &TypeContext, out: &mut String) {
        self.write_as(&ty.as_type(), ctx, out);
    }

    fn write_as(&self, ty: &Type, ctx: &TypeContext, out: &mut String) {
        match (self, ty) {
            (Value::Null, _) => {}
            (_, Type::Named(named)) => named.write_text(self, ctx, out),
            (Value::Array(array), Type::Array(element)) if element.has_named() => {
                array.write_text_as(element, ctx, out)
            }
            (Value::Oid(oid), ty) if ty.is_oid() => write_object_name(*oid, ty, ctx, out),
            (Value::Array(array), Type::Int2vector | Type::Oidvector) => {
                for (at, value) in array.values().iter().enumerate() {
                    out.push_str(if at > 0 { " " } else { "" });
                    value.write_untyped(ctx, out);
                }
            }
            (Value::Record(values), Type::Row(row)) => write_record(values, &row.fields, ctx, out),
            _ => self.write_untyped(ctx, out),
        }
    }

    /// The text by the value's own type. Use [`Value::write_text`] where the column's type is known: `regclass` differs.
    pub fn to_text(&self, ctx: &TypeContext) -> String {
        let mut out = String::new();
        self.write_untyped(ctx, &mut out);
        out
    }

    fn write_untyped(&self, ctx: &TypeContext, out: &mut String) {
        match self {
            Value::Null => {}
            Value::Bool(value) => out.push(if *value { 't' } else { 'f' }),
            Value::Int2(value) => write_integer(i64::from(*value), out),
            Value::Int4(value) => write_integer(i64::from(*value), out),
            Value::Int8(value) => write_integer(*value, out),
            Value::Oid(value) => write_integer(i64::from(*value), out),
            Value::Float4(value) => float::write(*value, ctx.style.float_digits, out),
            Value::Float8(value) => float::write(*value, ctx.style.float_digits, out),
            Value::Numeric(number) => {
                let written = write!(out, "{number}");
                assert!(written.is_ok(), "writing to a String never fails");
            }
            Value::Text(text) | Value::Bpchar(text) | Value::Json(text) => out.push_str(text),
            Value::Bytea(bytes) => bytea::write(bytes, ctx, out),
            Value::Date(days) => datetime::write_date(*days, ctx.style, out),
            Value::Time(micros) => datetime::write_time(*micros, out),
            Value::Timestamp(micros) => datetime::write_timestamp(*micros, ctx.style, out),
            Value::Timestamptz(micros) => datetime::write_timestamptz(*micros, &ctx.zone, ctx.style, out),
            Value::Interval(interval) => interval.write(ctx.style.intervals, out),
            Value::Uuid(bytes) => uuid::write(bytes, out),
            Value::Jsonb(json) => json.write(out),
            Value::Array(array) => array.write(ctx, out),
            Value::Record(values) => write_record(values, &[], ctx, out),
        }
    }
}

/// Appends an integer; the hot path of every result row.
fn write_integer(value: i64, out: &mut String) {
    out.push_str(integer_text(value, &mut [0; 20]));
}

/// The digits of an integer, in a buffer of the caller.
#[inline]
pub(crate) fn integer_text(value: i64, buffer: &mut [u8; 20]) -> &str {
    let mut at = buffer.len();
    let mut rest = value.unsigned_abs();
    loop {
        at -= 1;
        buffer[at] = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            break;
        }
    }
    if value < 0 {
        at -= 1;
        buffer[at] = b'-';
    }
    std::str::from_utf8(&buffer[at..]).unwrap_or("")
}

fn write_object_name(oid: u32, ty: &Type, ctx: &TypeContext, out: &mut String) {
    let kind = match ty {
        Type::Oid | Type::Xid => return write_integer(i64::from(oid), out),
        _ if oid == 0 => return out.push('-'),
        Type::Regtype => match Type::from_oid(oid, -1) {
            Some(ty) => {
                // The type of an extension may need its schema.
                let names = ty.extension().and(ctx.names.as_ref());
                let name = names.and_then(|names| names.name_of(ObjectKind::Type, oid));
                return out.push_str(&name.unwrap_or_else(|| ty.sql_name()));
            }
            None => ObjectKind::Type,
        },
        Type::Regclass => ObjectKind::Relation,
        Type::Regproc => ObjectKind::Function,
        Type::Regnamespace => ObjectKind::Schema,
        _ => ObjectKind::Role,
    };
    match ctx.names.as_ref().and_then(|names| names.name_of(kind, oid)) {
        Some(name) => out.push_str(&name),
        None => write_integer(i64::from(oid), out),
    }
}

/// `(1,"a b",)`: NULL is empty, quotes and backslashes are doubled. `fields` are the names and types, if they are known.
fn write_record(values: &[Value], fields: &[(String, Type)], ctx: &TypeContext, out: &mut String) {
    out.push('(');
    for (at, value) in values.iter().enumerate() {
        out.push_str(if at > 0 { "," } else { "" });
        if value.is_null() {
            continue;
        }
        let mut text = String::new();
        match fields.get(at) {
            Some((_, ty)) => value.write_text(ty, ctx, &mut text),
            None => value.write_untyped(ctx, &mut text),
        }
        let special = |byte: u8| matches!(byte, b'"' | b'\\' | b'(' | b')' | b',') || byte.is_ascii_whitespace();
        if !text.is_empty() && !text.bytes().any(special) {
            out.push_str(&text);
            continue;
        }
        out.push('"');
        for character in text.chars().take_while(|_| !crate::interrupt::should_stop(1)) {
            if matches!(character, '"' | '\\') {
                out.push(character);
            }
            out.push(character);
        }
        out.push('"');
    }
    out.push(')');
}

//! Texts inside the binary format, for clients whose encoding is not UTF-8: PostgreSQL converts those too.

use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::{Encoding, Type, Value, stack};

/// Appends a text converted to the other encoding.
type TextTranscoder<'a> = &'a dyn Fn(&[u8], &mut Vec<u8>) -> Result<()>;

impl Encoding {
    /// Like [`binary::encode_length_prefixed`], with texts in this encoding.
    pub fn encode_binary(self, value: &Value, ty: &Type, out: &mut Vec<u8>) -> Result<()> {
        if self == Encoding::Utf8 {
            binary::encode_length_prefixed(value, ty, out);
            return Ok(());
        }
        let mut plain = Vec::new();
        binary::encode_length_prefixed(value, ty, &mut plain);
        convert_length_prefixed(
            &mut plain.as_slice(),
            ty,
            &|text, out| self.encode(&String::from_utf8_lossy(text), out),
            out,
        )
    }

    /// Like [`binary::decode`], of bytes whose texts are in this encoding.
    pub fn decode_binary(self, bytes: &[u8], ty: &Type) -> Result<Value> {
        if self == Encoding::Utf8 {
            return binary::decode(bytes, ty);
        }
        let to_utf8 = |text: &[u8], out: &mut Vec<u8>| {
            self.decode(text, out);
            Ok(())
        };
        let mut plain = Vec::with_capacity(bytes.len());
        convert_value(bytes, ty, &to_utf8, &mut plain)?;
        binary::decode(&plain, ty)
    }
}

fn convert_value(mut bytes: &[u8], ty: &Type, convert: TextTranscoder<'_>, out: &mut Vec<u8>) -> Result<()> {
    let bytes = &mut bytes;
    match ty.base() {
        // The version byte before the text of the last two types is the same in every encoding.
        Type::Text
        | Type::Unknown
        | Type::Varchar(_)
        | Type::Char(_)
        | Type::Name
        | Type::Json
        | Type::Jsonb
        | Type::Jsonpath => {
            return convert(bytes, out);
        }
        ty if ty.labels().is_some() => return convert(bytes, out),
        Type::Array(element) => {
            let dimensions = copy_u32(bytes, out)?;
            for _ in 0..2 + 2 * u64::from(dimensions) {
                copy_u32(bytes, out)?;
            }
            while !bytes.is_empty() {
                convert_length_prefixed(bytes, element, convert, out)?;
            }
        }
        ty @ (Type::Record | Type::Row(_)) => {
            for at in 0..copy_u32(bytes, out)? as usize {
                let given = Type::from_oid(copy_u32(bytes, out)?, -1);
                let declared = if let Type::Row(row) = ty { row.fields.get(at).map(|(_, ty)| ty) } else { None };
                convert_length_prefixed(bytes, declared.or(given.as_ref()).unwrap_or(&Type::Bytea), convert, out)?;
            }
        }
        _ => {}
    }
    out.extend_from_slice(bytes);
    Ok(())
}

/// Converts a length-prefixed value, and updates its length.
fn convert_length_prefixed(bytes: &mut &[u8], ty: &Type, convert: TextTranscoder<'_>, out: &mut Vec<u8>) -> Result<()> {
    let length = copy_u32(bytes, out)?;
    if length == u32::MAX {
        return Ok(());
    }
    let (value, start) = (bytes.split_off(..length as usize).ok_or_else(insufficient_data_error)?, out.len());
    stack::with_enough_stack(|| convert_value(value, ty, convert, out))?;
    let length = u32::try_from(out.len() - start).map_err(|_| insufficient_data_error())?;
    out[start - 4..start].copy_from_slice(&length.to_be_bytes());
    Ok(())
}

/// Copies four bytes, and returns their number.
fn copy_u32(bytes: &mut &[u8], out: &mut Vec<u8>) -> Result<u32> {
    let (word, rest) = bytes.split_first_chunk().ok_or_else(insufficient_data_error)?;
    *bytes = rest;
    out.extend_from_slice(word);
    Ok(u32::from_be_bytes(*word))
}

fn insufficient_data_error() -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, "incorrect binary data format")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TypeContext;

    #[test]
    fn texts_in_arrays_are_converted_and_bytes_are_not() {
        for (element, text, euro) in [(Type::Text, "{€,NULL,a}", true), (Type::Bytea, r#"{"\\xe282ac"}"#, false)] {
            let ty = Type::Array(Box::new(element));
            let value = Value::parse(text, &ty, &TypeContext::default()).unwrap();
            let mut out = Vec::new();
            Encoding::Win1252.encode_binary(&value, &ty, &mut out).unwrap();
            assert_eq!((out.contains(&0x80), out.contains(&0xe2)), (euro, !euro));
            assert_eq!(Encoding::Win1252.decode_binary(&out[4..], &ty).unwrap(), value);
        }
    }
}

//! A type inside a stored descriptor: its OID and modifier.

use crate::Type;
use bincode::de::{BorrowDecoder, Decoder};
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{BorrowDecode, Decode, Encode};

impl Encode for Type {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.oid(), self.typmod()).encode(encoder)
    }
}

impl<C> Decode<C> for Type {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Type, DecodeError> {
        let (oid, typmod) = <(u32, i32)>::decode(decoder)?;
        Type::from_oid(oid, typmod).ok_or(DecodeError::Other("unknown type"))
    }
}

impl<'de, C> BorrowDecode<'de, C> for Type {
    fn borrow_decode<D: BorrowDecoder<'de, Context = C>>(decoder: &mut D) -> Result<Type, DecodeError> {
        Type::decode(decoder)
    }
}

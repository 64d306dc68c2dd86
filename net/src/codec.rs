//! Serializes values: the only use of bincode in this crate and in its users' messages.
//!
//! The format is bincode's `legacy` configuration: little-endian integers of fixed width, `u64` lengths, `u32` variants.
//!
//! Decoding bounds memory twice. The caller gives the longest input that it accepts. And since a few bytes may claim a
//! vector of a billion elements, the decoder may reserve at most a fixed multiple of what really arrived:
//!
//! | input up to | may reserve |
//! |---|---|
//! | 1 KiB | 64 KiB |
//! | 16 KiB | 1 MiB |
//! | 256 KiB | 16 MiB |
//! | 4 MiB | 256 MiB |
//! | more | 1 GiB |
//!
//! Invariant: `decode` accepts exactly the bytes that `encode` made: bytes left over are an error.

use bincode::config::legacy;
use bincode::de::read::Reader;
use bincode::de::{Decoder, DecoderImpl};
use bincode::enc::write::Writer;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use bytes::{BufMut, BytesMut};

const MAX_DECODE_RESERVED_BYTES: usize = 1 << 30;

/// The reason why bytes cannot be decoded. They are damaged, or their sender speaks another version; retrying does not
/// help.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// The input is longer than the caller accepts.
    #[error("{length} bytes are more than the limit of {limit}")]
    TooLong {
        /// Bytes given.
        length: usize,
        /// Bytes accepted.
        limit: usize,
    },
    /// The value ended before the input did.
    #[error("{0} bytes follow the value")]
    Trailing(usize),
    /// The bytes do not form the value.
    #[error("damaged bytes: {0}")]
    Malformed(#[from] DecodeError),
}

/// Encodes a value.
#[must_use]
pub fn encode<T: Encode>(value: &T) -> Vec<u8> {
    let encoded = bincode::encode_to_vec(value, legacy());
    assert!(encoded.is_ok(), "encoding plain data into memory cannot fail: no message type holds a lock or a cell");
    encoded.unwrap_or_default()
}

/// Appends the encoding of a value to `out`.
pub fn append<T: Encode>(value: &T, out: &mut BytesMut) {
    let written = bincode::encode_into_writer(value, BytesMutWriter(out), legacy());
    assert!(written.is_ok(), "encoding plain data into memory cannot fail: no message type holds a lock or a cell");
}

/// Decodes a value that takes up all of `bytes`.
///
/// # Errors
/// When there are more than `limit` bytes, when they are not a value, or when bytes follow it.
pub fn decode<T: Decode<()>>(bytes: &[u8], limit: usize) -> Result<T, CodecError> {
    if bytes.len() > limit {
        return Err(CodecError::TooLong { length: bytes.len(), limit });
    }
    let allowed = match bytes.len() {
        0..=0x400 => 64 << 10,
        0x401..=0x4000 => 1 << 20,
        0x4001..=0x4_0000 => 16 << 20,
        0x4_0001..=0x40_0000 => 256 << 20,
        _ => MAX_DECODE_RESERVED_BYTES,
    };
    // The limit is part of the decoder's type. One limit, partly used up in advance, compiles each message's decoder only once.
    let mut decoder =
        DecoderImpl::new(RemainingBytesReader(bytes), legacy().with_limit::<MAX_DECODE_RESERVED_BYTES>(), ());
    decoder.claim_bytes_read(MAX_DECODE_RESERVED_BYTES - allowed)?;
    let value = T::decode(&mut decoder)?;
    match decoder.reader().0.len() {
        0 => Ok(value),
        left => Err(CodecError::Trailing(left)),
    }
}

/// A reader that, unlike bincode's reader of slices, exposes the unread bytes.
struct RemainingBytesReader<'a>(&'a [u8]);

impl Reader for RemainingBytesReader<'_> {
    #[inline]
    fn read(&mut self, out: &mut [u8]) -> Result<(), DecodeError> {
        let Some(read) = self.0.split_off(..out.len()) else {
            return Err(DecodeError::UnexpectedEnd { additional: out.len() - self.0.len() });
        };
        out.copy_from_slice(read);
        Ok(())
    }
}

struct BytesMutWriter<'a>(&'a mut BytesMut);

impl Writer for BytesMutWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        self.0.put_slice(bytes);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_have_fixed_width() {
        assert_eq!(encode(&(1u16, 2u32)), [1, 0, 2, 0, 0, 0]);
    }

    #[test]
    fn left_over_bytes_are_refused() {
        let mut bytes = encode(&7u64);
        assert_eq!(decode::<u64>(&bytes, 64).unwrap(), 7);
        bytes.push(0);
        assert!(matches!(decode::<u64>(&bytes, 64), Err(CodecError::Trailing(1))));
        assert!(matches!(decode::<u64>(&bytes, 8), Err(CodecError::TooLong { length: 9, limit: 8 })));
    }

    #[test]
    fn a_claimed_length_reserves_no_memory() {
        let claim = |length: u64| decode::<Vec<u64>>(&encode(&length), 64);
        assert!(matches!(claim(8_000), Err(CodecError::Malformed(DecodeError::UnexpectedEnd { .. }))));
        for length in [9_000, 1 << 40, u64::MAX] {
            assert!(matches!(claim(length), Err(CodecError::Malformed(DecodeError::LimitExceeded))));
        }
    }

    #[test]
    fn values_far_larger_than_their_bytes_are_accepted() {
        let nothing: Vec<Option<Vec<u8>>> = vec![None; 1000];
        assert_eq!(decode::<Vec<Option<Vec<u8>>>>(&encode(&nothing), 4096).unwrap(), nothing);
    }
}

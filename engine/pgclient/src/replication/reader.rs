//! The fields of a message, read with checks of their lengths.

use super::Lsn;
use bytes::{Buf, Bytes, TryGetError};
use std::fmt;

/// The fault of bytes that are no message of replication. It quotes none of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed(pub &'static str);

const SHORT: Malformed = Malformed("a message ends too early");

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid replication message: {}", self.0)
    }
}

impl std::error::Error for Malformed {}

impl From<TryGetError> for Malformed {
    fn from(_: TryGetError) -> Malformed {
        SHORT
    }
}

/// The readers that [`Buf`] lacks.
pub(super) trait Fields {
    fn lsn(&mut self) -> Result<Lsn, Malformed>;
    /// A text that ends with a zero byte.
    fn name(&mut self) -> Result<String, Malformed>;
    /// Bytes that follow their length.
    fn counted(&mut self) -> Result<Bytes, Malformed>;
}

impl Fields for Bytes {
    fn lsn(&mut self) -> Result<Lsn, Malformed> {
        Ok(Lsn(self.try_get_u64()?))
    }

    fn name(&mut self) -> Result<String, Malformed> {
        let name = self.split_to(self.iter().position(|byte| *byte == 0).ok_or(SHORT)?);
        self.advance(1);
        String::from_utf8(name.into()).map_err(|_| Malformed("a name is not UTF-8"))
    }

    fn counted(&mut self) -> Result<Bytes, Malformed> {
        let length = self.try_get_u32()? as usize;
        if length <= self.len() { Ok(self.split_to(length)) } else { Err(SHORT) }
    }
}

//! The fields of a message, read with checks of their lengths.

use super::Lsn;
use bytes::{Buf, Bytes, TryGetError};
use std::fmt;

/// The fault of bytes that are no message of replication. It quotes none of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MalformedMessage(pub &'static str);

const TRUNCATED_MESSAGE_ERROR: MalformedMessage = MalformedMessage("a message ends too early");

impl fmt::Display for MalformedMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid replication message: {}", self.0)
    }
}

impl std::error::Error for MalformedMessage {}

impl From<TryGetError> for MalformedMessage {
    fn from(_: TryGetError) -> MalformedMessage {
        TRUNCATED_MESSAGE_ERROR
    }
}

/// The readers that [`Buf`] lacks.
pub(super) trait ReadFields {
    fn lsn(&mut self) -> Result<Lsn, MalformedMessage>;
    /// A text that ends with a zero byte.
    fn name(&mut self) -> Result<String, MalformedMessage>;
    /// Bytes that follow their length.
    fn counted(&mut self) -> Result<Bytes, MalformedMessage>;
}

impl ReadFields for Bytes {
    fn lsn(&mut self) -> Result<Lsn, MalformedMessage> {
        Ok(Lsn(self.try_get_u64()?))
    }

    fn name(&mut self) -> Result<String, MalformedMessage> {
        let name = self.split_to(self.iter().position(|byte| *byte == 0).ok_or(TRUNCATED_MESSAGE_ERROR)?);
        self.advance(1);
        String::from_utf8(name.into()).map_err(|_| MalformedMessage("a name is not UTF-8"))
    }

    fn counted(&mut self) -> Result<Bytes, MalformedMessage> {
        let length = self.try_get_u32()? as usize;
        if length <= self.len() { Ok(self.split_to(length)) } else { Err(TRUNCATED_MESSAGE_ERROR) }
    }
}

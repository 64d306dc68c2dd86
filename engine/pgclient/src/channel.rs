//! Messages of the PostgreSQL protocol as bytes: framing, and readers for their parts.
//!
//! ```text
//!   ┌────────┬───────────────────────────┬──────────┐
//!   │ tag u8 │ length i32, itself counted │ body ... │
//!   └────────┴───────────────────────────┴──────────┘
//! ```
//! Invariant: nothing a server sends makes this module panic or allocate more than the channel's limit.

use crate::dial::ByteStream;
use bytes::{Buf, Bytes, BytesMut};
use std::{fmt, io};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Maximum size of a message in PostgreSQL, in bytes.
pub(crate) const MAX_MESSAGE_BYTES: usize = 1 << 30;
/// The room for one read, in bytes. Without it, reads shrink while earlier messages keep the buffer alive.
const READ_BUFFER_BYTES: usize = 64 << 10;

/// One row: text as the server writes it; none for NULL.
pub type Row = Vec<Option<String>>;

/// A connection that carries messages.
pub struct MessageChannel {
    socket: Box<dyn ByteStream>,
    incoming: BytesMut,
    /// Buffered messages, until [`MessageChannel::flush`] sends them.
    pub outgoing: BytesMut,
    max_message: usize,
}

/// One message of the server.
#[derive(Debug)]
pub struct Frame {
    /// The letter that says which message it is.
    pub tag: u8,
    /// The bytes behind its length.
    pub body: MessageBody,
}

/// A column of a RowDescription.
#[derive(Debug)]
pub struct FieldDescription {
    /// The column's name.
    pub name: String,
    /// The OID of its type.
    pub type_oid: u32,
    /// The modifier of its type, or -1.
    pub typmod: i32,
}

impl MessageChannel {
    pub(crate) fn new(socket: Box<dyn ByteStream>, max_message: usize) -> MessageChannel {
        MessageChannel { socket, incoming: BytesMut::new(), outgoing: BytesMut::new(), max_message }
    }

    /// Sends the buffered messages. If the future is dropped, the next call sends the rest.
    pub async fn flush(&mut self) -> io::Result<()> {
        self.socket.write_all_buf(&mut self.outgoing).await?;
        self.socket.flush().await
    }

    /// The next message. Nothing is lost if the future is dropped.
    pub async fn receive(&mut self) -> io::Result<Frame> {
        loop {
            if let Some(frame) = take_frame(&mut self.incoming, self.max_message)? {
                return Ok(frame);
            }
            if self.incoming.capacity() - self.incoming.len() < READ_BUFFER_BYTES / 8 {
                self.incoming.reserve(READ_BUFFER_BYTES);
            }
            if self.socket.read_buf(&mut self.incoming).await? == 0 {
                return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the server closed the connection"));
            }
        }
    }

    /// The body of the next message, if it has this tag and has arrived. A wrong length is left for `receive`.
    pub(crate) fn take_buffered(&mut self, tag: u8) -> Option<Bytes> {
        if self.incoming.first() != Some(&tag) {
            return None;
        }
        Some(take_frame(&mut self.incoming, self.max_message).ok()??.body.rest())
    }
}

/// Shows no buffer: one may hold a password.
impl fmt::Debug for MessageChannel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Channel").finish_non_exhaustive()
    }
}

fn take_frame(incoming: &mut BytesMut, limit: usize) -> io::Result<Option<Frame>> {
    let Some(header) = incoming.first_chunk::<5>() else { return Ok(None) };
    let [tag, length @ ..] = *header;
    let length = usize::try_from(i32::from_be_bytes(length)).unwrap_or(0);
    if !(4..=MAX_MESSAGE_BYTES).contains(&length) {
        return Err(protocol_error("a message has an impossible length"));
    }
    if length > limit {
        let message = format!("the server sends a message of {length} bytes, and the limit is {limit}");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    if incoming.len() < 1 + length {
        return Ok(None);
    }
    let mut message = incoming.split_to(1 + length).freeze();
    message.advance(5);
    Ok(Some(Frame { tag, body: MessageBody(message) }))
}

fn protocol_error(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, format!("the server does not speak the protocol: {why}"))
}

/// The unread part of a message.
#[derive(Debug)]
pub struct MessageBody(Bytes);

impl MessageBody {
    pub fn u8(&mut self) -> io::Result<u8> {
        self.0.try_get_u8().map_err(|_| protocol_error("a message is too short"))
    }

    pub fn i16(&mut self) -> io::Result<i16> {
        self.0.try_get_i16().map_err(|_| protocol_error("a message is too short"))
    }

    pub fn i32(&mut self) -> io::Result<i32> {
        self.0.try_get_i32().map_err(|_| protocol_error("a message is too short"))
    }

    pub fn bytes(&mut self, length: usize) -> io::Result<Bytes> {
        if length > self.0.len() {
            return Err(protocol_error("a message is too short"));
        }
        Ok(self.0.split_to(length))
    }

    pub fn rest(self) -> Bytes {
        self.0
    }

    /// The unread bytes, without consuming them.
    pub fn bytes_left(&self) -> Bytes {
        self.0.clone()
    }

    /// A string with its zero byte.
    pub fn text(&mut self) -> io::Result<String> {
        let end = self.0.iter().position(|byte| *byte == 0).ok_or_else(|| protocol_error("a string has no end"))?;
        let text = String::from_utf8_lossy(&self.bytes(end)?).into_owned();
        self.0.advance(1);
        Ok(text)
    }

    /// The fields of an ErrorResponse or NoticeResponse.
    pub fn read_error_fields(mut self) -> io::Result<Vec<(u8, String)>> {
        let mut fields = Vec::new();
        loop {
            match self.u8()? {
                0 => return Ok(fields),
                _ if fields.len() > usize::from(u8::MAX) => return Err(protocol_error("an error repeats its fields")),
                field => fields.push((field, self.text()?)),
            }
        }
    }

    /// A RowDescription.
    pub fn read_row_description(mut self) -> io::Result<Vec<FieldDescription>> {
        let count = self.i16()?;
        (0..count)
            .map(|_| {
                let name = self.text()?;
                self.bytes(6)?;
                let type_oid = self.i32()?.cast_unsigned();
                self.bytes(2)?;
                let typmod = self.i32()?;
                self.bytes(2)?;
                Ok(FieldDescription { name, type_oid, typmod })
            })
            .collect()
    }

    /// A DataRow.
    pub fn read_data_row(mut self) -> io::Result<Row> {
        let count = self.i16()?;
        (0..count)
            .map(|_| match usize::try_from(self.i32()?) {
                Ok(length) => Ok(Some(String::from_utf8_lossy(&self.bytes(length)?).into_owned())),
                Err(_) => Ok(None),
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn body(bytes: &[u8]) -> MessageBody {
        MessageBody(Bytes::copy_from_slice(bytes))
    }

    #[test]
    fn frames_are_cut_where_they_end() {
        let mut incoming = BytesMut::from(&b"Z\0\0\0\x05IC\0\0\0"[..]);
        let frame = take_frame(&mut incoming, 5).unwrap().unwrap();
        assert_eq!((frame.tag, frame.body.rest().as_ref()), (b'Z', &b"I"[..]));
        assert!(take_frame(&mut incoming, 5).unwrap().is_none());
        assert!(take_frame(&mut BytesMut::from(&b"Z\xff\xff\xff\xff"[..]), 5).is_err());
        assert!(take_frame(&mut BytesMut::from(&b"Z\0\0\0\x03"[..]), 5).is_err());
    }

    #[test]
    fn rows_hold_texts_and_nulls() {
        let row = body(b"\0\x02\0\0\0\x02hi\xff\xff\xff\xff").read_data_row().unwrap();
        assert_eq!(row, vec![Some("hi".to_owned()), None]);
        assert!(body(b"\0\x01\0\0\0\x09hi").read_data_row().is_err());
        assert!(body(b"\x7f\xff").read_data_row().is_err());
    }

    #[test]
    fn columns_have_names_and_types() {
        let bytes = b"\0\x01id\0\0\0\0\0\0\0\0\0\0\x14\0\x08\xff\xff\xff\xff\0\0";
        let columns = body(bytes).read_row_description().unwrap();
        assert_eq!((columns[0].name.as_str(), columns[0].type_oid), ("id", 20));
        assert!(body(b"\0\x01id").read_row_description().is_err());
    }

    #[test]
    fn error_fields_end_with_a_zero() {
        let fields = body(b"SERROR\0C42P01\0\0").read_error_fields().unwrap();
        assert_eq!(fields, vec![(b'S', "ERROR".to_owned()), (b'C', "42P01".to_owned())]);
        assert!(body(b"SERROR\0").read_error_fields().is_err());
    }
}

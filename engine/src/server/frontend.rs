//! Messages of clients, borrowed from their frames.
//!
//! Invariant: a body is never read beyond its end, and bytes that are left over are an error.

use crate::error::{Error, Result, SqlState};
use smallvec::SmallVec;

// The type bytes of the messages.
pub(super) const BIND_TAG: u8 = b'B';
pub(super) const CLOSE_TAG: u8 = b'C';
pub(super) const COPY_DATA_TAG: u8 = b'd';
pub(super) const COPY_DONE_TAG: u8 = b'c';
pub(super) const COPY_FAIL_TAG: u8 = b'f';
pub(super) const DESCRIBE_TAG: u8 = b'D';
pub(super) const EXECUTE_TAG: u8 = b'E';
pub(super) const FLUSH_TAG: u8 = b'H';
pub(super) const FUNCTION_CALL_TAG: u8 = b'F';
pub(super) const PARSE_TAG: u8 = b'P';
pub(super) const QUERY_TAG: u8 = b'Q';
pub(super) const SASL_RESPONSE_TAG: u8 = b'p';
pub(super) const SYNC_TAG: u8 = b'S';
pub(super) const TERMINATE_TAG: u8 = b'X';

/// `ParseMessage`: text becomes a named statement.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ParseMessage<'a> {
    pub(super) name: &'a str,
    pub(super) sql: &'a str,
    /// OIDs of parameter types; 0 where the server decides.
    pub(super) types: Vec<u32>,
}

/// `BindMessage`: a statement and parameters become a portal.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct BindMessage<'a> {
    pub(super) portal: &'a str,
    pub(super) statement: &'a str,
    pub(super) param_formats: WireFormats,
    /// `None` is NULL.
    pub(super) params: Params<'a>,
    pub(super) result_formats: WireFormats,
}

/// The values of a Bind. Those of most statements need no allocation.
type Params<'a> = SmallVec<[Option<&'a [u8]>; 12]>;

/// The object of a Describe or Close.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DescribeTarget<'a> {
    Statement(&'a str),
    Portal(&'a str),
}

/// `ExecuteMessage`: rows of a portal.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ExecuteMessage<'a> {
    pub(super) portal: &'a str,
    /// 0: all of them.
    pub(super) max_rows: usize,
}

/// `FunctionCall`: a function by its OID.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FunctionCall<'a> {
    pub(super) function: u32,
    pub(super) formats: WireFormats,
    /// `None` is NULL.
    pub(super) arguments: Vec<Option<&'a [u8]>>,
    pub(super) result_format: WireFormat,
}

/// Formats of parameters or result columns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WireFormats {
    /// One format for all values.
    All(WireFormat),
    /// A format for each value.
    Each(SmallVec<[WireFormat; 24]>),
}

/// How a value is written on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WireFormat {
    Text,
    Binary,
}

impl WireFormats {
    /// The format of the value at `index`.
    pub(super) fn get(&self, index: usize) -> WireFormat {
        match self {
            WireFormats::All(format) => *format,
            WireFormats::Each(formats) => formats.get(index).copied().unwrap_or(WireFormat::Text),
        }
    }

    /// How many formats were given, if not one for all.
    pub(super) fn explicit_count(&self) -> Option<usize> {
        match self {
            WireFormats::All(_) => None,
            WireFormats::Each(formats) => Some(formats.len()),
        }
    }
}

pub(super) fn parse_query(body: &[u8]) -> Result<&str> {
    let mut reader = MessageBodyReader(body);
    let sql = reader.string()?;
    reader.expect_end(sql)
}

pub(super) fn parse(body: &[u8]) -> Result<ParseMessage<'_>> {
    let mut reader = MessageBodyReader(body);
    let (name, sql) = (reader.string()?, reader.string()?);
    let count = reader.read_item_count(4)?;
    let types = (0..count).map(|_| reader.u32()).collect::<Result<_>>()?;
    reader.expect_end(ParseMessage { name, sql, types })
}

pub(super) fn bind(body: &[u8]) -> Result<BindMessage<'_>> {
    let mut reader = MessageBodyReader(body);
    let (portal, statement) = (reader.string()?, reader.string()?);
    let param_formats = reader.formats()?;
    let count = reader.read_item_count(4)?;
    let mut params = Params::with_capacity(count);
    for _ in 0..count {
        params.push(reader.value()?);
    }
    let result_formats = reader.formats()?;
    reader.expect_end(BindMessage { portal, statement, param_formats, params, result_formats })
}

/// The statement that a Bind names, from the beginning of its body.
pub(super) fn parse_bound_statement_name(body: &[u8]) -> Result<&str> {
    let mut reader = MessageBodyReader(body);
    let _portal = reader.string()?;
    reader.string()
}

pub(super) fn parse_describe_target(body: &[u8]) -> Result<DescribeTarget<'_>> {
    let mut reader = MessageBodyReader(body);
    let kind = reader.u8()?;
    let name = reader.string()?;
    match kind {
        b'S' => reader.expect_end(DescribeTarget::Statement(name)),
        b'P' => reader.expect_end(DescribeTarget::Portal(name)),
        other => Err(protocol_violation_error(format!("invalid message subtype {other}"))),
    }
}

pub(super) fn execute(body: &[u8]) -> Result<ExecuteMessage<'_>> {
    let mut reader = MessageBodyReader(body);
    let portal = reader.string()?;
    let max_rows = usize::try_from(reader.u32()? as i32).unwrap_or(0);
    reader.expect_end(ExecuteMessage { portal, max_rows })
}

pub(super) fn parse_function_call(body: &[u8]) -> Result<FunctionCall<'_>> {
    let mut reader = MessageBodyReader(body);
    let function = reader.u32()?;
    let formats = reader.formats()?;
    let count = reader.read_item_count(4)?;
    let arguments = (0..count).map(|_| reader.value()).collect::<Result<_>>()?;
    let result_format = reader.format()?;
    reader.expect_end(FunctionCall { function, formats, arguments, result_format })
}

pub(super) fn parse_copy_fail(body: &[u8]) -> Result<&str> {
    parse_query(body)
}

/// `SASLInitialResponse`: the mechanism, and its first message.
pub(super) fn parse_sasl_initial_response(body: &[u8]) -> Result<(&str, &[u8])> {
    let mut reader = MessageBodyReader(body);
    let (mechanism, first) = (reader.string()?, reader.value()?);
    reader.expect_end((mechanism, first.unwrap_or_default()))
}

/// The pairs of a StartupMessage, which end with an empty name.
pub(super) fn parse_startup_pairs(body: &[u8]) -> Result<Vec<(&str, &str)>> {
    let mut reader = MessageBodyReader(body);
    let mut pairs = Vec::new();
    loop {
        match reader.string()? {
            "" => return reader.expect_end(pairs),
            name => pairs.push((name, reader.string()?)),
        }
    }
}

/// The unread rest of a message body.
struct MessageBodyReader<'a>(&'a [u8]);

impl<'a> MessageBodyReader<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or_else(truncated_message_error)?;
        self.0 = rest;
        Ok(taken)
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk().ok_or_else(truncated_message_error)?;
        self.0 = rest;
        Ok(*taken)
    }

    fn u8(&mut self) -> Result<u8> {
        self.read_array::<1>().map(|[byte]| byte)
    }

    fn u16(&mut self) -> Result<u16> {
        self.read_array().map(u16::from_be_bytes)
    }

    fn u32(&mut self) -> Result<u32> {
        self.read_array().map(u32::from_be_bytes)
    }

    /// A count of items that take at least `size` bytes each.
    fn read_item_count(&mut self, size: usize) -> Result<usize> {
        let count = usize::from(self.u16()?);
        if count * size > self.0.len() { Err(truncated_message_error()) } else { Ok(count) }
    }

    fn string(&mut self) -> Result<&'a str> {
        let string = std::ffi::CStr::from_bytes_until_nul(self.0);
        let bytes = string.map_err(|_| protocol_violation_error("invalid string in message"))?.to_bytes();
        self.0 = &self.0[bytes.len() + 1..];
        utf8(bytes)
    }

    fn value(&mut self) -> Result<Option<&'a [u8]>> {
        match self.u32()? as i32 {
            -1 => Ok(None),
            length => self.take(usize::try_from(length).map_err(|_| truncated_message_error())?).map(Some),
        }
    }

    fn formats(&mut self) -> Result<WireFormats> {
        let count = self.read_item_count(2)?;
        match count {
            0 => Ok(WireFormats::All(WireFormat::Text)),
            1 => Ok(WireFormats::All(self.format()?)),
            _ => {
                let mut formats = SmallVec::with_capacity(count);
                for _ in 0..count {
                    formats.push(self.format()?);
                }
                Ok(WireFormats::Each(formats))
            }
        }
    }

    fn format(&mut self) -> Result<WireFormat> {
        match self.u16()? {
            0 => Ok(WireFormat::Text),
            1 => Ok(WireFormat::Binary),
            other => {
                let message = format!("unsupported format code: {}", other as i16);
                Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
            }
        }
    }

    fn expect_end<T>(self, message: T) -> Result<T> {
        if self.0.is_empty() { Ok(message) } else { Err(protocol_violation_error("invalid message format")) }
    }
}

/// Text of a client, which speaks UTF-8.
pub(super) fn utf8(bytes: &[u8]) -> Result<&str> {
    std::str::from_utf8(bytes).map_err(|error| {
        let from = error.valid_up_to();
        let until = error.error_len().map_or(bytes.len(), |length| from + length);
        let shown: Vec<String> = bytes[from..until].iter().take(4).map(|byte| format!("0x{byte:02x}")).collect();
        let message = format!("invalid byte sequence for encoding \"UTF8\": {}", shown.join(" "));
        Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message)
    })
}

fn truncated_message_error() -> Error {
    protocol_violation_error("insufficient data left in message")
}

/// The error for a client that violates the protocol.
pub(super) fn protocol_violation_error(message: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, message)
}

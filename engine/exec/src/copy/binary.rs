//! COPY's binary layout, with values in the binary format of the protocol.
//!
//! ```text
//!   header    PGCOPY\n\377\r\n\0   i32 flags   i32 length of an extension, which follows
//!   row       i16 fields, then for each an i32 length (-1 is NULL) and its bytes
//!   trailer   i16 -1
//! ```
//! Invariant: at most the unfinished row is buffered, and it is bounded by `MAX_LINE_BYTES`.

use super::{MAX_LINE_BYTES, bad_format_error, discard_prefix};
use crate::Row;
use quorate_types::budget::ValueBudget;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Encoding, Type, Value};

const SIGNATURE: &[u8] = b"PGCOPY\n\xff\r\n\0";
/// The beginning of the data, without flags or an extension.
pub const HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
/// The end of the data.
pub const TRAILER: &[u8] = &[0xff, 0xff];

/// Appends one row.
pub fn encode_row(row: &[Value], types: &[Type], encoding: Encoding, out: &mut Vec<u8>) -> Result<()> {
    out.extend_from_slice(&i16::try_from(types.len()).unwrap_or(i16::MAX).to_be_bytes());
    row.iter().zip(types).try_for_each(|(value, ty)| encoding.encode_binary(value, ty, out))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DecoderStage {
    Header,
    Rows,
    Ended,
}

/// Cuts incoming bytes into rows.
#[derive(Debug)]
pub struct RowDecoder {
    table: String,
    columns: Vec<(String, Type)>,
    encoding: Encoding,
    buffer: Vec<u8>,
    stage: DecoderStage,
    number: u64,
}

/// The bytes received so far. A read returns `None` if there are too few.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn bytes(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn int(&mut self) -> Option<i32> {
        Some(i32::from_be_bytes(self.bytes(4)?.try_into().ok()?))
    }

    fn read_i16(&mut self) -> Option<i16> {
        Some(i16::from_be_bytes(self.bytes(2)?.try_into().ok()?))
    }
}

impl RowDecoder {
    /// A decoder at the beginning of the data for these columns of a table.
    pub fn new(table: &str, names: &[String], types: &[Type], encoding: Encoding) -> RowDecoder {
        let columns = names.iter().cloned().zip(types.iter().cloned()).collect();
        RowDecoder {
            table: table.to_owned(),
            columns,
            encoding,
            buffer: Vec::new(),
            stage: DecoderStage::Header,
            number: 0,
        }
    }

    /// Consumes a chunk of data, and calls `out` with each completed row and its number.
    pub fn feed(&mut self, data: &[u8], mut out: impl FnMut(u64, Row)) -> Result<()> {
        let mut buffer = std::mem::take(&mut self.buffer);
        buffer.extend_from_slice(data);
        // A short row can stand for large values, and the caller sees their size only after the whole chunk.
        let mut budget = ValueBudget::default();
        let mut rest = buffer.as_slice();
        while !rest.is_empty() {
            let mut reader = Reader(rest);
            let read = match self.stage {
                DecoderStage::Header => {
                    read_header(&mut reader).map(|read| read.map(|()| self.stage = DecoderStage::Rows))
                }
                DecoderStage::Rows => self.decode_row(&mut reader, &mut budget, &mut out),
                DecoderStage::Ended => {
                    Some(Err(self.add_error_context(bad_format_error("received copy data after EOF marker"))))
                }
            };
            let Some(read) = read else { break };
            read?;
            rest = reader.0;
        }
        if rest.len() > MAX_LINE_BYTES {
            return Err(
                self.add_error_context(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "row of COPY data is too long"))
            );
        }
        let used = buffer.len() - rest.len();
        discard_prefix(&mut buffer, used);
        self.buffer = buffer;
        Ok(())
    }

    /// The bytes of the unfinished row.
    pub fn buffered_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// Ends the input. As in PostgreSQL, the trailer may be missing.
    pub fn finish(&self) -> Result<()> {
        match self.stage {
            DecoderStage::Header => Err(bad_format_error("COPY file signature not recognized")),
            _ if self.buffer.is_empty() => Ok(()),
            _ => Err(self.add_error_context(bad_format_error("unexpected EOF in COPY data"))),
        }
    }

    fn decode_row(
        &mut self,
        reader: &mut Reader<'_>,
        budget: &mut ValueBudget,
        out: &mut impl FnMut(u64, Row),
    ) -> Option<Result<()>> {
        let (count, expected) = (reader.read_i16()?, self.columns.len());
        if count == -1 {
            self.stage = DecoderStage::Ended;
            return Some(Ok(()));
        }
        if usize::try_from(count) != Ok(expected) {
            let message = format!("row field count is {count}, expected {expected}");
            return Some(Err(self.add_error_context(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message))));
        }
        // Values are decoded only once the row is whole, however many pieces it comes in.
        let mut fields = Vec::with_capacity(expected);
        for _ in 0..expected {
            fields.push(match reader.int()? {
                -1 => None,
                ..-1 => return Some(Err(self.add_error_context(bad_format_error("invalid field size")))),
                length => Some(reader.bytes(length.unsigned_abs() as usize)?),
            });
        }
        self.number += 1;
        Some(self.decode_values(&fields, budget).map(|row| out(self.number, row)))
    }

    fn decode_values(&self, fields: &[Option<&[u8]>], budget: &mut ValueBudget) -> Result<Row> {
        let value = |(field, (name, ty)): (&Option<&[u8]>, &(String, Type))| {
            let value = field.map_or(Ok(Value::Null), |bytes| self.encoding.decode_binary(bytes, ty));
            let value = value.and_then(|value| budget.grow(value.heap_size()).map(|()| value));
            value.map_err(|error| {
                error.with_context(format!("COPY {}, line {}, column {name}", self.table, self.number))
            })
        };
        fields.iter().zip(&self.columns).map(value).collect()
    }

    fn add_error_context(&self, error: Error) -> Error {
        error.with_context(format!("COPY {}, line {}", self.table, self.number + 1))
    }
}

fn read_header(reader: &mut Reader<'_>) -> Option<Result<()>> {
    if reader.bytes(SIGNATURE.len())? != SIGNATURE {
        return Some(Err(bad_format_error("COPY file signature not recognized")));
    }
    if reader.int()? >> 16 != 0 {
        return Some(Err(bad_format_error("unrecognized critical flags in COPY file header")));
    }
    match usize::try_from(reader.int()?) {
        Ok(extension) => reader.bytes(extension).map(|_| Ok(())),
        Err(_) => Some(Err(bad_format_error("invalid COPY file header (missing length)"))),
    }
}

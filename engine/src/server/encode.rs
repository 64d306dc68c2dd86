//! Rows to DataRow messages, written straight into the connection's buffer.

use super::disconnect::ConnectionResult;
use super::encoding::Encoding;
use super::frontend::{WireFormat, WireFormats};
use super::output::MessageWriter;
use crate::session::{ColumnDesc, DeclaredTypes, Row, column_type};
use postgres_protocol::message::backend::DATA_ROW_TAG;
use quorate_exec::{RowReader, UndecodedCell, UndecodedRows};
use quorate_net::inline;
use quorate_storage::invariant;
use quorate_types::error::Result;
use quorate_types::numeric::View;
use quorate_types::{Type, TypeContext, Value};

/// The columns of a result, and how their values are written.
pub(super) struct RowLayout<'a> {
    pub(super) columns: &'a [ColumnDesc],
    pub(super) declared: &'a DeclaredTypes,
    pub(super) formats: &'a WireFormats,
    pub(super) context: &'a TypeContext,
}

impl MessageWriter {
    /// Appends rows until the buffer is full, and returns their number. The caller passes the rest to
    /// [`MessageWriter::send_batch`].
    pub(super) fn buffer_rows(&mut self, rows: &[Row], layout: &RowLayout<'_>) -> Result<usize> {
        for (index, row) in rows.iter().enumerate() {
            self.data_row(row, layout.columns, layout.declared, layout.formats, layout.context);
            self.take_row_error()?;
            if self.is_full() {
                return Ok(index + 1);
            }
        }
        Ok(rows.len())
    }

    /// Sends a batch whose first `buffered` rows have filled the buffer. The batch is charged while it waits for the
    /// client, unless it `is_charged` already.
    #[crate::boxed]
    pub(super) async fn send_batch(
        &mut self,
        rows: &[Row],
        buffered: usize,
        is_charged: bool,
        layout: &RowLayout<'_>,
    ) -> ConnectionResult<Result<()>> {
        let bytes = if is_charged { 0 } else { rows.iter().flatten().map(Value::heap_size).sum() };
        let _charge = match self.charge_batch(bytes) {
            Ok(charge) => charge,
            Err(error) => return Ok(Err(error)),
        };
        let mut rest = &rows[buffered..];
        while self.is_full() {
            match self.flush_buffered_rows().await?.and_then(|()| self.buffer_rows(rest, layout)) {
                Ok(count) => rest = &rest[count..],
                Err(error) => return Ok(Err(error)),
            }
            invariant!(inline::may_compute(), "the Raft thread writes a large result");
        }
        Ok(Ok(()))
    }

    /// One row. A row has as many values as there are `columns`.
    pub(super) fn data_row(
        &mut self,
        row: &[Value],
        columns: &[ColumnDesc],
        declared: &DeclaredTypes,
        formats: &WireFormats,
        ctx: &TypeContext,
    ) {
        let at = self.begin_message(DATA_ROW_TAG);
        self.put_u16(row.len());
        for (index, (value, column)) in row.iter().zip(columns).enumerate() {
            self.value(value, &column_type(column, declared, index), formats.get(index), ctx);
        }
        self.finish(at);
        if self.needs_charge() {
            self.check_memory();
        }
        if self.row_error.is_some() {
            self.discard_row(at - 1);
        }
    }

    /// Like [`MessageWriter::buffer_rows`], from the row `first` on. Returns the number of the next row.
    pub(super) fn buffer_undecoded(
        &mut self,
        rows: &UndecodedRows,
        first: usize,
        layout: &RowLayout<'_>,
    ) -> Result<usize> {
        let mut reader = rows.reader_before(first);
        let mut next = first;
        while !self.is_full() && reader.advance()? {
            let at = self.begin_message(DATA_ROW_TAG);
            self.put_u16(layout.columns.len());
            let written = (0..layout.columns.len()).try_for_each(|index| self.cell(&reader, index, layout));
            self.finish(at);
            if self.needs_charge() {
                self.check_memory();
            }
            written.and(self.take_row_error()).inspect_err(|_| self.discard_row(at - 1))?;
            next += 1;
        }
        Ok(next)
    }

    /// Like [`MessageWriter::send_batch`]. Undecoded rows are too few bytes to need a charge.
    #[crate::boxed]
    pub(super) async fn send_undecoded(
        &mut self,
        rows: &UndecodedRows,
        buffered: usize,
        layout: &RowLayout<'_>,
    ) -> ConnectionResult<Result<()>> {
        let mut next = buffered;
        while self.is_full() {
            match self.flush_buffered_rows().await?.and_then(|()| self.buffer_undecoded(rows, next, layout)) {
                Ok(buffered) => next = buffered,
                Err(error) => return Ok(Err(error)),
            }
        }
        Ok(Ok(()))
    }

    /// Writes a cell of the row at which `reader` stands.
    #[inline]
    fn cell(&mut self, reader: &RowReader<'_>, index: usize, layout: &RowLayout<'_>) -> Result<()> {
        // Strings are the same in both formats.
        if self.encoding == Encoding::Utf8
            && let Some((bytes, blanks)) = reader.padded_string(index)
        {
            self.buffer.extend_from_slice(&((bytes.len() + blanks) as u32).to_be_bytes());
            self.buffer.extend_from_slice(bytes);
            self.buffer.resize(self.buffer.len() + blanks, b' ');
            return Ok(());
        }
        match reader.cell(index)? {
            UndecodedCell::Text(text) => self.put_length_prefixed(text),
            // Undecoded rows have no named types, whose text could differ. Digits are the same in every encoding.
            UndecodedCell::Value(value)
                if matches!(layout.formats.get(index), WireFormat::Text)
                    && let Some((coefficient, scale)) = as_small_number(&value) =>
            {
                put_number(coefficient, scale, &mut self.buffer);
            }
            UndecodedCell::Value(value) => {
                let ty = column_type(&layout.columns[index], layout.declared, index);
                self.value(&value, &ty, layout.formats.get(index), layout.context);
            }
        }
        self.take_row_error()
    }

    /// Writes a value, preceded by its length.
    pub(super) fn value(&mut self, value: &Value, ty: &Type, format: WireFormat, ctx: &TypeContext) {
        match format {
            _ if let (Value::Text(text), Type::Text | Type::Varchar(_)) | (Value::Bpchar(text), Type::Char(_)) =
                (value, ty) =>
            {
                self.put_length_prefixed(text)
            }
            WireFormat::Binary => {
                if let Err(error) = self.encoding.encode_binary(value, ty, &mut self.buffer) {
                    self.row_error = Some(error);
                }
            }
            WireFormat::Text => self.text_value(value, ty, ctx),
        }
    }

    fn text_value(&mut self, value: &Value, ty: &Type, ctx: &TypeContext) {
        match value {
            Value::Null => self.buffer.extend_from_slice(&(-1i32).to_be_bytes()),
            Value::Text(text) | Value::Json(text) | Value::Bpchar(text) if ty.form().is_none() => {
                self.put_length_prefixed(text)
            }
            _ if matches!(ty, Type::Int2 | Type::Int4 | Type::Int8 | Type::Numeric(_))
                && let Some((coefficient, scale)) = as_small_number(value) =>
            {
                put_number(coefficient, scale, &mut self.buffer);
            }
            _ => {
                let mut text = std::mem::take(&mut self.scratch);
                text.clear();
                value.write_text(ty, ctx, &mut text);
                self.put_length_prefixed(&text);
                self.scratch = text;
            }
        }
    }

    fn put_length_prefixed(&mut self, text: &str) {
        if self.encoding == Encoding::Utf8 {
            self.buffer.extend_from_slice(&(text.len() as u32).to_be_bytes());
            return self.buffer.extend_from_slice(text.as_bytes());
        }
        let start = self.buffer.len();
        self.buffer.extend_from_slice(&[0; 4]);
        if let Err(error) = self.encoding.encode(text, &mut self.buffer) {
            self.row_error = Some(error);
        }
        let length = (self.buffer.len() - start - 4) as u32;
        self.buffer[start..start + 4].copy_from_slice(&length.to_be_bytes());
    }
}

/// Appends the text of `coefficient` with `scale` digits after the point, preceded by its length. Most cells of a long result
/// are such numbers, and the general way through a `String` costs several times as much.
fn put_number(coefficient: i64, scale: u16, out: &mut Vec<u8>) {
    let mut buffer = itoa::Buffer::new();
    let digits = buffer.format(coefficient.unsigned_abs()).as_bytes();
    let scale = usize::from(scale);
    let (whole, fraction) = digits.split_at(digits.len().saturating_sub(scale));
    let length = usize::from(coefficient < 0) + whole.len().max(1) + usize::from(scale > 0) + scale;
    out.extend_from_slice(&(length as u32).to_be_bytes());
    if coefficient < 0 {
        out.push(b'-');
    }
    out.extend_from_slice(if whole.is_empty() { b"0" } else { whole });
    if scale > 0 {
        out.push(b'.');
        out.resize(out.len() + scale - fraction.len(), b'0');
        out.extend_from_slice(fraction);
    }
}

/// Coefficient and scale of a value that [`put_number`] can write.
#[inline]
fn as_small_number(value: &Value) -> Option<(i64, u16)> {
    match value {
        Value::Int2(number) => Some((i64::from(*number), 0)),
        Value::Int4(number) => Some((i64::from(*number), 0)),
        Value::Int8(number) => Some((*number, 0)),
        Value::Numeric(number) => match number.view() {
            View::Small(coefficient, scale) => Some((i64::try_from(coefficient).ok()?, scale)),
            _ => None,
        },
        _ => None,
    }
}

/// Whether the text of such values depends on more of the session than its style.
pub(super) fn needs_type_context(ty: &Type) -> bool {
    !matches!(
        ty,
        Type::Bool
            | Type::Int2
            | Type::Int4
            | Type::Int8
            | Type::Float4
            | Type::Float8
            | Type::Numeric(_)
            | Type::Text
            | Type::Varchar(_)
            | Type::Char(_)
            | Type::Name
            | Type::Uuid
            | Type::Timestamp(None)
    )
}

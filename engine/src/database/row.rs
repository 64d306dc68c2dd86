//! One row of a result: owned, or borrowed while it is read into a Rust type.

use super::from_row::{ColumnMap, FromRow};
use super::from_value::{FromValue, describe};
use crate::error::{Error, ErrorKind, Result};
use crate::session::ColumnDesc;
use crate::sql::types::{TypeContext, Value};
use quorate_exec::{RowReader, UndecodedCell};
use std::sync::Arc;

/// Maximum characters of a value that an error shows.
const MAX_SHOWN_CHARS: usize = 100;

/// One row: values, and the columns that they belong to.
#[derive(Clone, Debug)]
pub struct Row {
    columns: Arc<[ColumnDesc]>,
    values: Vec<Value>,
    context: TextContext,
}

/// The settings by which values become text; `None` if no column of the result depends on them.
pub(super) type TextContext = Option<Arc<TypeContext>>;

/// A column by its position (from 0) or its name.
pub trait ColumnIndex {
    /// The position among `columns`, if there is such a column.
    fn position(&self, columns: &[ColumnDesc]) -> Option<usize>;
    /// The column as a message names it.
    fn shown(&self) -> String;
}

impl ColumnIndex for usize {
    #[inline]
    fn position(&self, columns: &[ColumnDesc]) -> Option<usize> {
        (*self < columns.len()).then_some(*self)
    }

    fn shown(&self) -> String {
        self.to_string()
    }
}

impl ColumnIndex for &str {
    fn position(&self, columns: &[ColumnDesc]) -> Option<usize> {
        columns.iter().position(|column| *column.name == **self)
    }

    fn shown(&self) -> String {
        format!("\"{self}\"")
    }
}

impl Row {
    pub(super) fn text_context(&self) -> Option<&TypeContext> {
        self.context.as_deref()
    }

    pub(super) fn new(columns: Arc<[ColumnDesc]>, values: Vec<Value>, context: TextContext) -> Row {
        Row { columns, values, context }
    }

    /// The value of a column, by position (from 0) or name.
    ///
    /// # Errors
    /// [`ErrorKind::Decode`] if there is no such column or its value is not a `T`.
    pub fn get<T: FromValue>(&self, index: impl ColumnIndex) -> Result<T> {
        let at = find_column(&index, &self.columns, self.values.len())?;
        decode(&self.values[at], &self.columns[at], self.text_context())
    }

    /// As [`Row::get`], but moves the value out of the row and leaves NULL.
    ///
    /// # Errors
    /// As [`Row::get`].
    pub fn take<T: FromValue>(&mut self, index: impl ColumnIndex) -> Result<T> {
        let at = find_column(&index, &self.columns, self.values.len())?;
        decode(&std::mem::take(&mut self.values[at]), &self.columns[at], self.text_context())
    }

    /// The columns of the result.
    #[must_use]
    pub fn columns(&self) -> &[ColumnDesc] {
        &self.columns
    }

    /// The values in the order of the columns.
    #[must_use]
    pub fn values(&self) -> &[Value] {
        &self.values
    }

    /// The values in the order of the columns, without copying.
    #[must_use]
    pub fn into_values(self) -> Vec<Value> {
        self.values
    }
}

/// The values of one row, where the session has left them. For [`FromRow`] and its derive macro only.
#[doc(hidden)]
#[derive(Debug)]
pub struct Fields<'a> {
    columns: &'a Arc<[ColumnDesc]>,
    source: FieldSource<'a>,
    context: &'a TextContext,
}

#[derive(Debug)]
enum FieldSource<'a> {
    /// Values that a [`Row`] may take over.
    Values(&'a mut Vec<Value>),
    /// Values of which a flattened field reads some.
    Shared(&'a [Value]),
    Stored(&'a RowReader<'a>),
}

impl<'a> Fields<'a> {
    #[inline]
    pub(super) fn new(
        columns: &'a Arc<[ColumnDesc]>,
        values: &'a mut Vec<Value>,
        context: &'a TextContext,
    ) -> Fields<'a> {
        Fields { columns, source: FieldSource::Values(values), context }
    }

    /// The values of an owned row.
    pub fn of_row(row: &'a mut Row) -> Fields<'a> {
        Fields::new(&row.columns, &mut row.values, &row.context)
    }

    /// The row at which a reader stands.
    #[inline]
    pub(super) fn undecoded(
        columns: &'a Arc<[ColumnDesc]>,
        reader: &'a RowReader<'a>,
        context: &'a TextContext,
    ) -> Fields<'a> {
        Fields { columns, source: FieldSource::Stored(reader), context }
    }

    /// As [`Row::get`].
    ///
    /// # Errors
    /// As [`Row::get`].
    #[inline]
    pub fn take<T: FromValue>(&mut self, index: impl ColumnIndex) -> Result<T> {
        let columns = &self.columns[..];
        let context = self.context.as_deref();
        let values = match &self.source {
            FieldSource::Values(values) => &values[..],
            FieldSource::Shared(values) => values,
            FieldSource::Stored(reader) => {
                let at = find_column(&index, columns, columns.len())?;
                let read = match reader.cell(at)? {
                    UndecodedCell::Text(text) => T::from_text(text, &columns[at].ty, context),
                    UndecodedCell::Value(value) => T::from_column(value, &columns[at].ty, context),
                };
                return match read {
                    Some(read) => Ok(read),
                    None => Err(mismatch_error::<T>(&reader.cell(at)?.into(), &columns[at], context)),
                };
            }
        };
        let at = find_column(&index, columns, values.len())?;
        decode(&values[at], &columns[at], context)
    }

    /// Reads a flattened field, and leaves the values for the other fields.
    ///
    /// # Errors
    /// As [`Row::get`].
    pub fn flatten<T: FromRow>(&self, map: &ColumnMap) -> Result<T> {
        let source = match &self.source {
            FieldSource::Values(values) => FieldSource::Shared(values),
            FieldSource::Shared(values) => FieldSource::Shared(values),
            FieldSource::Stored(reader) => FieldSource::Stored(reader),
        };
        T::from_fields(Fields { columns: self.columns, source, context: self.context }, map)
    }

    /// Whether a map reads columns and all of them are NULL, as on the empty side of an outer join.
    ///
    /// # Errors
    /// A stored value is damaged.
    pub fn are_all_null(&mut self, map: &ColumnMap) -> Result<bool> {
        let mut has_columns = false;
        for position in (0..self.columns.len()).filter(|position| map.reads(*position)) {
            if !self.take::<Value>(position)?.is_null() {
                return Ok(false);
            }
            has_columns = true;
        }
        Ok(has_columns)
    }

    pub(super) fn into_row(self) -> Result<Row> {
        let values = match self.source {
            FieldSource::Values(values) => std::mem::take(values),
            FieldSource::Shared(values) => values.to_vec(),
            FieldSource::Stored(reader) => {
                (0..self.columns.len()).map(|at| reader.cell(at).map(Value::from)).collect::<Result<_>>()?
            }
        };
        Ok(Row::new(self.columns.clone(), values, self.context.clone()))
    }
}

#[inline]
fn find_column(index: &impl ColumnIndex, columns: &[ColumnDesc], width: usize) -> Result<usize> {
    index.position(columns).filter(|at| *at < width).ok_or_else(|| no_column_error(&index.shown(), columns))
}

#[inline]
fn decode<T: FromValue>(value: &Value, column: &ColumnDesc, context: Option<&TypeContext>) -> Result<T> {
    // The error shows the value. Its clone shares what it has on the heap.
    T::from_column(value.clone(), &column.ty, context).ok_or_else(|| mismatch_error::<T>(value, column, context))
}

#[cold]
fn mismatch_error<T: FromValue>(value: &Value, column: &ColumnDesc, context: Option<&TypeContext>) -> Error {
    column_type_error(value, column, context, &T::full_type_name(), T::mismatch_reason(value))
}

fn column_type_error(
    value: &Value,
    column: &ColumnDesc,
    context: Option<&TypeContext>,
    wanted: &str,
    reason: Option<String>,
) -> Error {
    let shown = describe(value.is_null(), &column.ty);
    let message = match reason {
        Some(reason) => format!("column \"{}\" cannot be read as {wanted}: {reason}", column.name),
        None => format!("column \"{}\" is {shown}, which is no {wanted}", column.name),
    };
    let error = Error::of_kind(ErrorKind::Decode, message).with_column(&*column.name);
    match String::from_column(value.clone(), &column.ty, context) {
        Some(text) => error.with_detail(format!("The value is \"{text:.MAX_SHOWN_CHARS$}\".")),
        None => error.with_hint(format!("Read it as Option<{wanted}>.")),
    }
}

/// The error for a column that the result does not have.
pub(super) fn no_column_error(shown: &str, columns: &[ColumnDesc]) -> Error {
    let names: Vec<&str> = columns.iter().map(|column| &*column.name).collect();
    Error::of_kind(ErrorKind::Decode, format!("the result has no column {shown}"))
        .with_detail(format!("Its columns are: {}.", names.join(", ")))
}

//! How rows are stored: keys whose byte order is the order of their values, and row values that name their columns.
//!
//! ```text
//!  key         10  storage (4, BE)  index (4, BE)  column column ...    see `key` for the columns
//!  row value   01  {column id, class, bytes} ...                        see `codec`; NULL columns are left out
//! ```
//!
//! A row carries the ids of its columns, so that adding or dropping a column touches no row, and its decoder skips what is
//! not asked for. The large values of a wide row lie apart from it (`wide`).
//!
//! Invariant: equal values have equal keys; with shapes, `a < b` exactly if `key(a) < key(b)`; no key of a column is a prefix of
//! another's, so that columns can be put together.
//! Invariant: decoders accept any bytes, and answer damaged ones with SQLSTATE XX001.

mod codec;
mod compare;
mod cursor;
mod field;
mod key;
mod key_number;
mod table_key;
mod wide;

pub use codec::{EncodedRow, RowWriter, decode_row, encode_row, have_equal_columns, is_fully_inline, round_trips_as};
pub use compare::ColumnComparator;
pub use field::{FieldLocation, locate_fields, locate_in_rows};
pub use key::{decode_key, encode_key, encode_key_with_shapes, may_contain_arrays, round_trips_through_key, skip_key};
pub use table_key::{TableKeyPrefix, group_span};
pub use wide::{
    InlineLimits, UNREAD_LARGE_VALUE, decode_needed_columns, is_unread, move_values_out_of_line, to_inline_row,
};

#[cfg(test)]
mod tests;

//! SQL types and values: what a column can hold, how it is read, written, compared and computed with.
//!
//! ```text
//!                 text (client, SQL literal)              bytes of the wire's binary format
//!                   │ parse      ▲ format                   │ binary::decode   ▲ binary::encode
//!                   ▼            │                          ▼                  │
//!   cast, arith, like, datetime ──────►   Value + Type   ◄────── row::key, row::codec (what is stored)
//! ```
//!
//! * [`Type`] is a type with its modifiers; a [`Value`] does not repeat its type, except where comparison needs it
//!   (`bpchar` ignores trailing blanks, so it has a variant of its own).
//! * [`named`] types (enums, domains) are represented by the values of other types. [`stable`] holds the exported `Type`.
//! * Everything follows PostgreSQL 15 to the letter: texts of errors, SQLSTATEs, result scales of numeric, ISO dates.
//! * What depends on the session (time zone, the transaction's time, names of tables for `regclass`) comes in
//!   as a [`TypeContext`]; nothing here reads a clock.
//!
//! Invariant: equal values have equal hashes and equal keys in an index; the order of values is the order of keys.
//! Invariant: NULL is a value for storage and sorting only; operators are strict and their callers handle NULL first.
//! Invariant: bytes and text from outside never panic and never allocate more than a constant times their length.

pub mod arith;
mod array;
pub mod budget;
pub mod cast;
mod coerce;
pub mod collation;
mod compare;
mod context;
pub mod datetime;
pub mod error;
pub mod identifier;
pub mod interrupt;
pub mod io;
pub mod json;
pub mod json_text;
pub mod jsonpath;
pub mod like;
pub mod meter;
pub mod named;
pub mod newer_values;
pub mod numeric;
pub mod oid;
mod record;
pub mod record_types;
pub mod row;
pub mod search;
pub mod spelling;
pub mod stable;
pub mod stack;
mod text;
mod ty;
mod type_codec;
mod type_name;
mod value;

pub use array::{Array, Dimension};
pub use cast::{CastKind, can_cast, cast};
pub use coerce::{common_type, is_binary_coercible};
pub use collation::Collation;
pub use context::{DateOrder, DateStyle, IntervalStyle, ObjectKind, ObjectNames, TextStyle, TypeContext, type_oid};
pub use datetime::{Interval, IntervalFields, Zone};
pub use io::encoding::Encoding;
pub use json::{Json, write_string as write_json_string};
pub use numeric::Numeric;
pub use stable::AsType;
pub use text::Text;
pub use ty::{Category, RowType, Type};
pub use value::Value;

#[cfg(test)]
mod tests;

//! Built-in functions over values.
//!
//! A function is one row in the table of its family:
//!
//! ```text
//!   builtin("starts_with(text, text) -> bool", Immutable, |c| Ok(c.text(0).starts_with(c.text(1)).into()))
//! ```
//! The binder takes the name and the [`Signature`] from the row, the optimizer the [`Volatility`] and the handling of NULL,
//! the executor the body, and the manual its list. A function that needs the session or the catalog has a tag for a body
//! ([`hosted`]). Functions that only SQL's own syntax calls are in [`syntax`]. The body of a function that returns rows gives an
//! array of them, or NULL for none. Aggregates have a table of their own ([`aggregate`]).
//!
//! Invariant: nothing in here sees the catalog or a plan.
//! Invariant: no function waits.
//! Invariant: a strict function never sees NULL.
//! Invariant: work that grows with an argument counts its steps, so that a cancel ends it, and a result that may
//! outgrow the arguments is built through `quorate_types::budget`.

pub mod aggregate;
pub mod array;
mod array_parts;
pub mod base;
mod builtin;
mod bytes;
mod cache;
mod call;
pub mod encode;
mod enums;
pub mod extension;
pub mod hosted;
pub mod inverted;
pub mod json;
mod json_build;
mod json_edit;
mod json_path;
mod json_predicate;
mod json_rows;
pub mod json_write;
pub mod jsonb_text;
pub mod math;
pub mod partition;
mod postgres;
mod quote;
pub mod regexes;
mod regexp;
pub mod search;
pub mod series;
mod signature;
pub mod syntax;
mod text;
pub mod tid;
mod time;
mod to_char;
mod trigonometry;
pub mod value;
mod volatility;

pub use builtin::{Builtin, BuiltinBody, Function};
pub use call::Call;
pub use postgres::unsupported::{unsupported_function_error, unsupported_signatures};
pub use postgres::{is_in_postgres, is_sql_json};
pub use signature::{Param, Signature, names, signatures};
pub use time::{is_finite, time_of_day};
pub use volatility::Volatility;

use builtin::builtin;
use value::text_value;

/// The tables of functions, each with its heading in the manual.
pub static FUNCTION_FAMILIES: &[(&str, &[Builtin])] = &[
    ("Text and bytea", text::BUILTINS),
    ("Text and bytea", bytes::BUILTINS),
    ("Text and bytea", quote::BUILTINS),
    ("Regular expressions", regexp::BUILTINS),
    ("Numbers and choices", math::BUILTINS),
    ("Numbers and choices", trigonometry::BUILTINS),
    ("Numbers and choices", series::BUILTINS),
    ("Dates, times and formatting", time::BUILTINS),
    ("Arrays", array::BUILTINS),
    ("Arrays", array_parts::BUILTINS),
    ("JSON", json::BUILTINS),
    ("JSON", json_build::BUILTINS),
    ("UUIDs", extension::uuid::EXTRACTING_BUILTINS),
    ("Enums", enums::BUILTINS),
    ("Network addresses", base::inet::BUILTINS),
    ("Network addresses", base::macaddr::BUILTINS),
    ("Ranges", base::range::BUILTINS),
    ("Money", base::money::BUILTINS),
    ("Log sequence numbers", base::lsn::BUILTINS),
    ("Bit strings", base::bit::BUILTINS),
    ("Times with a zone", base::timetz::BUILTINS),
    ("JSON", json_rows::BUILTINS),
    ("JSON", json_path::BUILTINS),
    ("Full text search", search::BUILTINS),
    ("Extensions", extension::citext::BUILTINS),
    ("Extensions", extension::crypto::BUILTINS),
    ("Extensions", extension::fuzzy::BUILTINS),
    ("Extensions", extension::hstore::BUILTINS),
    ("Extensions", extension::ltree::BUILTINS),
    ("Extensions", extension::trigram::BUILTINS),
    ("Extensions", extension::unaccent::BUILTINS),
    ("Extensions", extension::uuid::BUILTINS),
    ("Vectors", extension::vector::VECTOR_BUILTINS),
    ("Vectors", extension::vector::HALFVEC_BUILTINS),
    ("Vectors", extension::vector::OTHER_BUILTINS),
    ("Catalog", postgres::BUILTINS),
    ("Session, sequences and cluster", hosted::session::BUILTINS),
    ("Catalog", hosted::catalog::BUILTINS),
    ("Privileges", hosted::privilege::BUILTINS),
];

//! Built-in functions over values.
//!
//! A function is one row in the table of its family:
//!
//! ```text
//!   builtin("split_part(text, text, int4) -> text", Immutable, |c| split_part(c.text(0), c.text(1), c.int(2)))
//! ```
//! The binder takes the name and the [`Signature`] from the row, the optimizer the [`Volatility`] and the handling of NULL,
//! the executor the body, and the manual its list. A function that needs the session or the catalog has a tag for a body
//! ([`hosted`]). Functions that only SQL's own syntax calls are in [`syntax`].
//!
//! Invariant: nothing in here sees the catalog or a plan.
//! Invariant: no function waits.
//! Invariant: a strict function never sees NULL.
//! Invariant: work that grows with an argument counts its steps, so that a cancel ends it.

pub mod aggregate;
pub mod array;
mod array_parts;
pub mod base;
mod builtin;
mod call;
mod enums;
pub mod hosted;
pub mod json;
mod json_build;
mod json_edit;
mod json_path;
pub mod json_write;
pub mod math;
mod md5;
pub mod regexes;
pub mod regexp;
pub mod series;
mod signature;
pub mod string;
pub mod syntax;
pub mod text;
mod time;
mod to_char;
pub mod value;
mod volatility;

pub use builtin::{Body, Builtin, Function};
pub use call::Call;
pub use signature::{Param, Signature, names, signatures};
pub use volatility::Volatility;

use builtin::builtin;
use value::text_value;

/// The tables of functions, each with its heading in the manual.
pub static FAMILIES: &[(&str, &[Builtin])] = &[
    ("Text and bytea", text::BUILTINS),
    ("Regular expressions", regexp::BUILTINS),
    ("Numbers and choices", math::BUILTINS),
    ("Dates, times and formatting", time::BUILTINS),
    ("Arrays", array::BUILTINS),
    ("Arrays", array_parts::BUILTINS),
    ("JSON", json::BUILTINS),
    ("JSON", json_build::BUILTINS),
    ("Enums", enums::BUILTINS),
    ("Network addresses", base::inet::BUILTINS),
    ("Bit strings", base::bit::BUILTINS),
    ("Times with a zone", base::timetz::BUILTINS),
    ("Session, sequences and cluster", hosted::session::BUILTINS),
    ("Catalog", hosted::catalog::BUILTINS),
    ("Privileges", hosted::privilege::BUILTINS),
];

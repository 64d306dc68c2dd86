//! SQL values and types.
//!
//! The layers that read, plan and run SQL are crates of their own, each using only those below it:
//!
//! ```text
//!   quorate-exec       operators, writes, schema changes, system tables, settings
//!   quorate-planner    catalog, binder, optimizer
//!   quorate-syntax     lexer and parser
//!   quorate-function   built-in functions, aggregates, regular expressions
//!   quorate-types      errors, types, values, keys and rows
//! ```
//! Of this module, [`types`] and [`parser::parse`] are stable. The hidden rest may change in any release.

/// The types of columns and their values: how they are parsed, printed, compared and computed with.
pub mod types {
    #[doc(inline)]
    pub use quorate_types::stable::{
        AsType, RowType, Type, arith, binary, can_cast, cast, common_type, is_binary_coercible,
    };
    #[doc(inline)]
    pub use quorate_types::{
        Array, CastKind, Category, DateOrder, DateStyle, Dimension, Encoding, Interval, IntervalFields, IntervalStyle,
        Json, Numeric, ObjectKind, ObjectNames, Text, TextStyle, TypeContext, Value, Zone, datetime, json, json_text,
        jsonpath, like, numeric, oid, write_json_string,
    };
}

/// From text to statements, for checking the syntax of a text.
pub mod parser {
    #[doc(inline)]
    pub use quorate_planner::parser::parse;
    #[doc(hidden)]
    pub use quorate_planner::parser::*;
}

#[doc(hidden)]
pub use quorate_exec as exec;
#[doc(hidden)]
pub use quorate_planner::{binder, catalog, optimizer, plan};
#[doc(hidden)]
pub use quorate_types::row;

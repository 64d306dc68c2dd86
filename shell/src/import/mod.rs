//! Imports a SQLite database into Quorate, from the text that `sqlite3 .dump` writes.
//!
//! ```text
//!   text ──► lex ──► dump ───────────► load ──► Connection
//!                     ├─ schema, shadow └─ translate
//!                     └─ value, types, text_format
//! ```
//! | file | job |
//! |---|---|
//! | `lex` | cuts the text into statements, and these into trees of tokens |
//! | `schema` | the definitions of tables, indexes and views |
//! | `value` | the values of rows |
//! | `types` | the type of a column, by its declaration and its values |
//! | `text_format` | the format in which a column's dates or truth values are written |
//! | `shadow` | virtual tables, and the tables of their indexes |
//! | `dump` | the first pass: all definitions, and where the rows are |
//! | `translate` | SQLite's expressions and queries in PostgreSQL's dialect |
//! | `load` | the second pass: one transaction that creates and fills everything |
//!
//! Invariant: no text of the dump reaches the database as SQL. Names and values are quoted anew, and only listed
//! functions are called.
//! Invariant: whatever is left out or changed has a [`ImportRemark`].

mod dump;
mod lex;
mod load;
mod schema;
mod shadow;
mod text_format;
mod translate;
mod types;
mod value;

pub use dump::Dump;
pub use load::{ImportOutcome, load};

use crate::client::SqlError;
use std::fmt;

/// A part of the database that is left out, or arrives changed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ImportRemark {
    /// The line of the dump.
    pub line: u64,
    /// The object, such as `trigger audit`.
    pub object: String,
    /// The change to the object, and the reason.
    pub fate: String,
}

impl fmt::Display for ImportRemark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.object, self.fate)
    }
}

/// The error of a dump that cannot be read at this line.
fn unreadable_dump_error(line: u64, why: impl fmt::Display) -> SqlError {
    SqlError::usage_error(format!("line {line} of the dump: {why}"))
}

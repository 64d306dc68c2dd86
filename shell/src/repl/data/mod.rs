//! Data files as tables: `.import`, `FROM 'sales.csv'` and `quorate sql sales.csv`.
//!
//! ```text
//!   .import ────────────────────┐                  ┌─► delimited ─► csv ─┐
//!   FROM 'file' ─► paths ─► tables ─► file ─► load ┤                     ├─► CREATE TABLE; COPY
//!   quorate sql FILE ─► target ─┘                  └─► documents ─► json ┘
//! ```
//!
//! | files | job |
//! |---|---|
//! | `paths`, `tables` | the files that a statement names, and their temporary tables |
//! | `undo` | keeps their loads out of `UNDO LAST TRANSACTION` |
//! | `target` | a file in place of a database |
//! | `file`, `load` | files and pipes; the format, and the statements of a load |
//! | `delimited`, `layout`, `header` | CSV: its rows, its first lines, and the columns of its fields |
//! | `documents`, `json` | JSON: its rows and its syntax |
//! | `types` | the type of a column, from a first pass over the whole file |
//!
//! Invariant: only the shell opens a path; the database gets rows.
//! Invariant: a statement that is valid without files keeps its meaning.
//! Invariant: memory does not grow with the size of a file.

mod delimited;
mod documents;
mod file;
mod header;
mod json;
mod layout;
mod load;
mod paths;
mod tables;
mod target;
mod types;
mod undo;

pub(super) use load::{LoadOptions, column_names};
pub(super) use tables::{FileTables, table_name_of};
pub(crate) use target::DataTarget;
pub(super) use target::exit_removing;

//! A differential tester: random schemas, data and statements, on databases that must answer the same.
//!
//! ```text
//!   types     what values there are             query, relation, write    statements that are valid, mostly
//!                                               window, recursion, merge  more forms of them
//!                                               correlation               subqueries that are certain to read the outer row
//!                                               access                    shapes for which a plan may read fewer rows
//!   grammar   expressions, as templates         tree      a statement: its forms, and how it becomes smaller
//!   scene     tables and rows                   side      the systems: Quorate in several ways, PostgreSQL
//!                                               answer    when two answers differ;  excuses  which differences are acceptable
//!                                               planning  random statistics, and rules that are switched off
//!   run       a seed from its scene to what was found;  stage  the checks;  shrink  the smallest case that still differs
//!   outliers  statements for which Quorate reads many more rows than PostgreSQL
//!   command   the program `differ`
//! ```
//! Quorate answers without its optimizer on plain tables, with indexes, and with tables in several ranges and constants
//! as parameters; and over the wire, where it lifts constants out of the text, with another `spelling` of each
//! statement. The first way runs row by row, and the one with several ranges in column batches of three rows. Where
//! PostgreSQL is installed, each way is compared with it too. Two checks need no second answer: the rows for which a
//! condition is true, false and NULL are all rows, and a statement that writes touches the rows that a query shows.
//!
//! A seed decides everything; a difference is printed with a script that reproduces it:
//!
//! ```text
//! target/release/differ --seeds 0..1000
//! ```
//!
//! `tests/differ.rs` runs some seeds, and plants wrong rules that must be found.
//!
//! These statements meet a schema that stays as it is. [`scenario`] changes it between them, with roles and a second
//! session.

mod access;
pub mod answer;
pub mod command;
mod correlation;
pub mod excuses;
pub mod grammar;
mod merge;
pub mod outliers;
pub mod planning;
pub mod query;
mod recursion;
mod relation;
pub mod run;
pub mod scenario;
pub mod scene;
pub mod shrink;
pub mod side;
mod spelling;
pub mod stage;
pub mod tree;
pub mod types;
mod window;
pub mod write;

//! Plans of statements that change rows or the catalog.
//!
//! ```text
//!   rows      dml.rs   rules.rs (constraints)   value_list.rs (a bulk INSERT)
//!   catalog   ddl.rs   domain.rs   routine.rs (also calls and triggers)
//! ```

pub mod ddl;
pub mod dml;
pub(super) mod domain;
pub(super) mod routine;
pub mod rules;
pub(super) mod value_list;

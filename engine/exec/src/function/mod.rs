//! The bodies of the functions that need the session or the catalog, and the texts of definitions, which system tables show too.
//!
//! `session` and `privilege` match the tags of hosted functions, and `system/functions.rs` those of the functions that show the
//! catalog. `sets` hands out the rows of functions that return them.

pub(crate) mod definition;
pub(crate) mod hba;
mod history;
mod index_definition;
pub(crate) mod monitor;
mod node_of;
pub mod partition;
pub(crate) mod privilege;
pub mod publication;
pub(crate) mod routine_definition;
pub(crate) mod session;
pub mod sets;
pub(crate) mod statistics_definition;

pub use definition::{
    adbin_default, check_condition_text, columns_of_check, default_text, description, expression_text,
};

pub use index_definition::{index_definition, key_texts, key_types, stored_sql_text};
pub use privilege::acl_value;

pub use routine_definition::{parameter_default, trigger_action, trigger_condition};

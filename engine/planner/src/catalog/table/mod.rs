//! The parts of a table's descriptor.
//!
//! ```text
//!   columns    missing.rs (values of added columns)   not_null.rs   row_stamp.rs (`xmin`)
//!   indexes    index.rs   operator_class.rs   replica_identity.rs
//!   relatives  partition.rs   partition_tree.rs   group.rs (tables whose keys are neighbours)   links.rs (lists derived from other tables)
//!   code       trigger.rs   search_trigger.rs   view_definition.rs
//! ```

pub(super) mod group;
pub(super) mod index;
pub(super) mod links;
pub(super) mod missing;
pub(super) mod not_null;
pub(super) mod operator_class;
pub(super) mod partition;
pub(super) mod partition_tree;
pub(super) mod replica_identity;
pub mod row_stamp;
pub mod search_trigger;
pub mod trigger;
pub mod view_definition;

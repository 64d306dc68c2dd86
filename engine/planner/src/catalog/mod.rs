//! The catalog: descriptors of databases, schemas, tables, sequences and roles, and the names that lead to them.
//!
//! ```text
//!  rows under the catalog's span ──store──► Descriptor ──► CatalogView (immutable, one version) ──► binder
//!                                                              ▲
//!                                        overlay of a session's uncommitted DDL: a changed copy
//! ```
//! System tables (`pg_catalog`, `information_schema`, `quorate`) are [`VirtualTable`]s: names and columns are known
//! here, their rows are made by the executor from a `CatalogView` and the cluster's state.
//!
//! ```text
//!   descriptors    descriptor.rs, kind.rs, table/ (the parts of a table), sequence.rs, user_type.rs, routine.rs, extension.rs,
//!                  collation.rs, publication.rs, statistics_object.rs, template.rs
//!   one version    catalog_view/, basis.rs (the look-ups of a plan), system/ (system tables)
//!   names          path.rs (search path), names.rs (`reg*` types), listed.rs (names from `pg_class`),
//!                  written_type.rs (built-in types), native.rs (functions written in Rust)
//!   stored SQL     stored.rs (name references), spelling.rs (current names), definition.rs (constants)
//!   dependencies   object.rs, depend.rs
//!   rights         access/
//!   bytes          codec/, renumber.rs (new ids for RESTORE)
//! ```
//!
//! Invariant: a `CatalogView` never changes; a plan made with one holds `Arc`s of its descriptors.

pub mod access;
mod basis;
mod catalog_view;
pub mod codec;
mod collation;
pub mod definition;
pub mod depend;
mod descriptor;
pub mod extension;
mod kind;
mod listed;
pub mod names;
pub mod native;
mod object;
mod path;
pub mod publication;
mod renumber;
pub mod routine;
mod sequence;
pub mod spelling;
pub mod statistics_object;
pub mod stored;
pub mod system;
pub mod table;
mod template;
pub mod user_type;
pub(crate) mod written_type;

pub use crate::parser::PartitionStrategy;
pub use crate::parser::PolicyCommand;
pub use access::policy::{Policy, RowSecurity};
pub use access::rights::ActingRole;
pub use access::role::{
    CREATEROLE_NEEDS_ADMIN, DefaultAcl, Membership, MembershipLimits, Ownership, Role, RoleRecord, RoleSettings,
};
pub use basis::CatalogReadSet;
pub use catalog_view::{CatalogEntries, CatalogEntryKind, CatalogView, Relation};
pub use codec::OwnershipRecord;
pub use collation::UserCollation;
pub use descriptor::{
    CONSTRAINT_COMMENT_COLUMN, CheckConstraint, Column, ColumnId, Database, DatabaseId, FIRST_USER_OID, ForeignKey,
    ForeignKeyRule, IdentityColumn, IncomingForeignKey, Index, IndexColumn, IndexId, Locale, POSTGRES_DATABASE,
    POSTGRES_ROLE, PUBLIC_SCHEMA, Persistence, ROOT_ROLE, ROWID_NAME, RoleId, Schema, SchemaId, SequenceId,
    StorageOptions, Table, TableId,
};
pub use extension::Extension;
pub use kind::{CatalogObject, Descriptor, DescriptorKind, NameKind, ObjectName, SharedDescriptor};
pub use listed::ListedRelation;
pub use names::{CatalogNames, parse_qualified};
pub use object::{Dependency, DependencyKind, ObjectAddress, ObjectPart};
pub use path::{SearchPath, TEMPORARY_SCHEMA};
pub use quorate_types::identifier::{closest_name, quote_ident};
pub use renumber::{base_id_of_oid, renumbered_oid};
pub use sequence::{Sequence, SequenceOptions};
pub use statistics_object::StatisticsObject;
pub use stored::StoredSql;
pub use system::VirtualTable;
pub use table::group::TableGroup;
pub(crate) use table::index::integer_option;
pub use table::index::{
    Deferrability, ExclusionOperator, IndexMethod, InvertedIndexGrouping, KeyExpression, VectorKey,
};
pub use table::links::TableLinks;
pub use table::missing::MissingValue;
pub use table::operator_class::OperatorClass;
pub use table::partition::{
    BoundDatum, KeyOrder, MAX_PARTITIONS, Partition, PartitionBound, PartitionKey, Partitioning,
};
pub use table::replica_identity::ReplicaIdentity;
pub use table::view_definition::{CheckOption, View};
pub use template::DEFAULT_TEMPLATE;
pub use user_type::{DomainCheck, UserType};

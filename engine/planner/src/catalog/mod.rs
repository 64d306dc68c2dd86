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
//!   descriptors    descriptor.rs, kind.rs, index.rs, partition.rs, links.rs, missing.rs, view_definition.rs, sequence.rs,
//!                  user_type.rs, routine.rs, trigger.rs, search_trigger.rs, extension.rs, operator_class.rs, not_null.rs
//!   keys           group.rs (tables whose keys are neighbours)
//!   one version    catalog_view/, basis.rs (the look-ups of a plan), system/ (system tables)
//!   names          path.rs (search path), names.rs (`reg*` types), written_type.rs (built-in types)
//!   stored SQL     stored.rs (name references), spelling.rs (current names), definition.rs (constants)
//!   dependencies   object.rs, depend.rs
//!   access         role.rs, acl.rs, rights.rs, policy.rs
//!   replication    publication.rs, replica_identity.rs
//!   bytes          codec/, renumber.rs (new ids for RESTORE)
//! ```
//!
//! Invariant: a `CatalogView` never changes; a plan made with one holds `Arc`s of its descriptors.

pub mod acl;
mod basis;
mod catalog_view;
pub mod codec;
mod collation;
pub mod definition;
pub mod depend;
mod descriptor;
pub mod extension;
mod group;
mod index;
mod kind;
mod links;
mod missing;
pub mod names;
mod not_null;
mod object;
mod operator_class;
mod partition;
mod path;
mod policy;
pub mod publication;
mod renumber;
mod replica_identity;
pub mod rights;
mod role;
pub mod routine;
pub mod row_stamp;
pub mod search_trigger;
mod sequence;
pub mod spelling;
pub mod statistics_object;
pub mod stored;
pub mod system;
mod template;
pub mod trigger;
pub mod user_type;
pub mod view_definition;
pub(crate) mod written_type;

pub use crate::parser::PartitionStrategy;
pub use crate::parser::PolicyCommand;
pub use basis::CatalogBasis;
pub use catalog_view::{CatalogEntries, CatalogView, Relation};
pub use codec::OwnershipRecord;
pub use collation::UserCollation;
pub use descriptor::{
    CheckConstraint, Column, ColumnId, Database, DatabaseId, FIRST_USER_OID, ForeignKey, ForeignKeyRule,
    IdentityColumn, IncomingForeignKey, Index, IndexColumn, IndexId, Locale, OF_CONSTRAINT, POSTGRES_DATABASE,
    POSTGRES_ROLE, PUBLIC_SCHEMA, Persistence, ROOT_ROLE, ROWID, RoleId, Schema, SchemaId, SequenceId, StorageOptions,
    Table, TableId,
};
pub use extension::Extension;
pub use group::TableGroup;
pub(crate) use index::integer_option;
pub use index::{Deferrability, ExclusionOperator, GroupingKeys, IndexMethod, KeyExpression, VectorKey};
pub use kind::{CatalogObject, Descriptor, DescriptorKind, NameKind, ObjectName, SharedDescriptor};
pub use links::TableLinks;
pub use missing::MissingValue;
pub use names::{CatalogNames, parse_qualified};
pub use object::{Dependency, DependencyKind, Object, ObjectPart};
pub use operator_class::OperatorClass;
pub use partition::{BoundDatum, KeyOrder, MAX_PARTITIONS, Partition, PartitionBound, PartitionKey, Partitioning};
pub use path::{SearchPath, TEMPORARY_SCHEMA};
pub use policy::{Policy, RowSecurity};
pub use quorate_types::identifier::{closest, quote_ident};
pub use renumber::{id_within, renumbered_oid};
pub use replica_identity::ReplicaIdentity;
pub use rights::ActingRole;
pub use role::{
    CREATEROLE_NEEDS_ADMIN, DefaultAcl, Membership, MembershipLimits, Ownership, Role, RoleRecord, RoleSettings,
};
pub use sequence::{Sequence, SequenceOptions};
pub use statistics_object::StatisticsObject;
pub use stored::StoredSql;
pub use system::VirtualTable;
pub use template::DEFAULT_TEMPLATE;
pub use user_type::{DomainCheck, UserType};
pub use view_definition::{CheckOption, View};

//! Descriptors: the definition of each object, as plain data that is stored in rows and shared by plans.
//!
//! Ids are OIDs: one counter for databases, schemas, tables, indexes, sequences, constraints and roles, from
//! [`FIRST_USER_OID`] on, so that `pg_class.oid` and the keys of tables use the same numbers, except in groups. A column's id is its
//! `attnum`: from 1 in each table, never used again after DROP COLUMN; rows carry column ids.
//!
//! Invariant: every table has a primary index; a table without a primary key has one over a hidden `rowid` column.
//! Invariant: a foreign key is in its table's `foreign_keys` and in the parent's `referenced_by`, or in neither.

use super::codec::tagged;
use super::table::index::{Deferrability, IndexMethod, KeyExpression};
use super::table::row_stamp::XMIN_COLUMN_ID;
use super::{StoredSql, View};
use bincode::{Decode, Encode};
use quorate_types::Type;
use std::sync::Arc;

/// The first id given to objects of users.
pub const FIRST_USER_OID: u32 = 16_384;

/// Id of the database `postgres` of a new cluster.
pub const POSTGRES_DATABASE: DatabaseId = DatabaseId(5);
/// Id of the schema `public` of the database `postgres`.
pub const PUBLIC_SCHEMA: SchemaId = SchemaId(2_200);
/// Id of the role `postgres`, as in PostgreSQL.
pub const POSTGRES_ROLE: RoleId = RoleId(10);
/// Id of the role `root`.
pub const ROOT_ROLE: RoleId = RoleId(11);

/// The column number under which the comment on a PRIMARY KEY or UNIQUE is kept: its index has the same id.
pub const CONSTRAINT_COMMENT_COLUMN: u32 = u32::MAX;

macro_rules! ids {
    ($form:ident: $($(#[$doc:meta])* $name:ident),+) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
        pub struct $name(pub u32);

        tagged! { $form $name }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                self.0.fmt(f)
            }
        }
    )+};
}

ids!(
    number:
    /// Names a column within its table.
    ColumnId
);

ids!(
    oid:
    /// Names a database.
    DatabaseId,
    /// Names a schema.
    SchemaId,
    /// Names a table.
    TableId,
    /// Names the entries of an index, as their key prefix; unique over all tables. TRUNCATE and rewrites change it.
    IndexId,
    /// Names a sequence.
    SequenceId,
    /// Names a role.
    RoleId
);

/// A database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Database {
    pub id: DatabaseId,
    pub name: String,
    pub locale: Locale,
    /// IS_TEMPLATE: any role that may create databases may copy it, and it cannot be dropped.
    pub is_template: bool,
}

tagged! { struct Database { 1 id, 2 name, 30 locale, 31 is_template } }

/// The locale of a database, with its names as CREATE DATABASE gave them; empty if it did not.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Locale {
    pub collate: String,
    pub ctype: String,
    pub icu: String,
    /// The OID of the collation of its strings; 0 if they are ordered by their bytes.
    pub collation: u32,
}

tagged! { struct Locale { 1 collate, 2 ctype, 3 icu, 4 collation } }

impl Locale {
    /// `lc_collate` and `lc_ctype`.
    pub fn names(&self) -> [&str; 2] {
        [&self.collate, &self.ctype].map(|name| if name.is_empty() { "C.UTF-8" } else { name.as_str() })
    }
}

/// A schema.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schema {
    pub id: SchemaId,
    /// The database that contains the schema.
    pub database: DatabaseId,
    pub name: String,
    /// Set for a temporary schema: the node of the session that it belongs to.
    pub node: Option<u64>,
}

tagged! { struct Schema { 1 id, 2 database, 3 name, 4 node } }

/// A table.
#[derive(Clone, Debug, Default, PartialEq, Eq, quorate_derive::SendSync)]
pub struct Table {
    pub id: TableId,
    /// The schema that contains the table.
    pub schema: SchemaId,
    pub name: String,
    /// The columns in order, hidden ones last.
    pub columns: Vec<Column>,
    /// The id of the next column.
    pub next_column: u32,
    /// The index that holds the rows.
    pub primary: Index,
    /// Secondary indexes.
    pub indexes: Vec<Index>,
    /// CHECK constraints.
    pub checks: Vec<CheckConstraint>,
    /// Foreign keys of this table.
    pub foreign_keys: Vec<ForeignKey>,
    /// Foreign keys of other tables (or of this one) that point here.
    pub referenced_by: Vec<IncomingForeignKey>,
    /// Writes wait while a schema change scans all rows.
    pub closed: bool,
    pub persistence: Persistence,
    pub security: super::RowSecurity,
    /// Set for a partitioned table, which stores no rows itself.
    pub partitioning: Option<Arc<super::Partitioning>>,
    /// The partitioned table that this one is a partition of.
    pub partition_of: Option<TableId>,
    pub links: super::TableLinks,
    /// Set for a view or materialized view.
    pub view: Option<Arc<View>>,
    pub triggers: Vec<super::table::trigger::Trigger>,
    /// In a partition, the inherited triggers that fire otherwise than in its parent.
    pub switches: Vec<super::table::trigger::TriggerSwitch>,
    pub options: StorageOptions,
    /// The declared replica identity. [`super::CatalogView::replica_identity`] has the one in effect.
    pub identity: super::ReplicaIdentity,
    pub provenance: IndexProvenance,
    /// The group among whose keys its own lie. That of a partitioned table is passed on to its partitions.
    pub group: Option<super::TableGroup>,
}

/// Why a table has its present primary index. Logical replication tells its consumers different things in each case.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IndexProvenance {
    /// Counts TRUNCATEs, so any other new primary index is a rewrite.
    pub truncations: u64,
    /// The primary index with which UNDROP last brought the table back under its own name.
    pub undropped: Option<IndexId>,
    /// The number of tables that stored its rows before that drop: itself, or its lowest partitions.
    pub leaves: u64,
    /// The primary index that it gave up to join its group. That index had no rows in the history that is kept.
    pub vacated: Option<IndexId>,
}

tagged! { struct IndexProvenance { 1 truncations, 2 undropped, 3 leaves, 4 vacated } }

/// Names and values from WITH (...), in the order of `pg_class.reloptions`. They have no effect.
pub type StorageOptions = Vec<(String, String)>;

tagged! {
    struct Table {
        1 id, 2 schema, 3 name, 4 columns, 5 next_column, 6 primary,
        7 indexes, 8 checks, 9 foreign_keys, 10 referenced_by, 11 closed, 12 persistence,
        40 partitioning, 41 partition_of, 42 security, 43 links, 44 options, 45 identity, 46 provenance, 47 group,
        20 view, 30 triggers, 48 switches,
    }
}

/// The declared lifetime of a table's rows. Whether it is temporary follows from its schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Persistence {
    #[default]
    Plain,
    /// UNLOGGED, which is only shown: the rows are as durable as any.
    Unlogged,
    /// ON COMMIT DELETE ROWS.
    DeleteRows,
    /// ON COMMIT DROP.
    Drop,
}

tagged! { enum Persistence { 0 Plain, 1 Unlogged, 2 DeleteRows, 3 Drop } }

/// A column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    pub id: ColumnId,
    pub name: String,
    /// The column's type.
    pub ty: Type,
    /// May be NULL.
    pub nullable: bool,
    /// The default, or the expression of a generated column.
    pub default: Option<StoredSql>,
    /// GENERATED ... AS IDENTITY.
    pub identity: Option<IdentityColumn>,
    /// Not shown by `*`, not writable: the row id of a table without primary key, or a [stamp](super::table::row_stamp).
    pub hidden: bool,
    /// GENERATED ALWAYS AS (...): its value is that of `default` over the row. Each write computes it, unless it is virtual.
    pub generated: bool,
    /// A generated column that is computed where it is read. Rows have NULL for it, even if it is NOT NULL.
    pub is_virtual: bool,
    /// The name that its NOT NULL constraint was given; empty if there is none.
    pub not_null_name: String,
    /// The column's value in rows that were written before it was added.
    pub missing: super::MissingValue,
    /// Adding the column wrote a value into each row, which older snapshots lack. Set from cluster version 6 on.
    pub is_backfilled: bool,
}

tagged! {
    struct Column {
        1 id, 2 name, 3 ty, 4 nullable, 5 default, 6 identity, 7 hidden, 20 generated, 45 missing,
        46 is_virtual, 47 not_null_name, 70 is_backfilled,
    }
}

impl Column {
    /// A plain column that may be NULL. [`Table::add_column`] gives it its id.
    pub fn new(name: &str, ty: Type) -> Column {
        let name = name.to_owned();
        Column {
            id: ColumnId(0),
            name,
            ty,
            nullable: true,
            default: None,
            identity: None,
            hidden: false,
            generated: false,
            is_virtual: false,
            not_null_name: String::new(),
            missing: Default::default(),
            is_backfilled: false,
        }
    }

    pub fn is_rowid(&self) -> bool {
        self.hidden && !self.is_xmin_stamp()
    }

    /// Changes the default. A generated column without one is an ordinary column.
    pub fn set_default(&mut self, default: Option<StoredSql>) {
        self.generated &= default.is_some();
        self.default = default;
    }

    /// The default that PostgreSQL's catalog shows. It omits that of an identity column, and a NULL that counts as no
    /// default.
    pub fn catalog_visible_default(&self) -> Option<&StoredSql> {
        self.default
            .as_ref()
            .filter(|text| self.identity.is_none() && (self.generated || !text.is_null_default_for(&self.ty)))
    }
}

/// GENERATED ... AS IDENTITY.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdentityColumn {
    /// Explicit values are refused.
    Always,
    /// Explicit values take precedence.
    ByDefault,
}

tagged! { enum IdentityColumn { 0 Always, 1 ByDefault } }

/// An index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Index {
    pub id: IndexId,
    pub name: String,
    /// The key columns.
    pub columns: Vec<IndexColumn>,
    /// No two rows have equal keys; keys with a NULL are not equal to any, unless `nulls_equal`.
    pub unique: bool,
    /// Made by PRIMARY KEY, UNIQUE or EXCLUDE; dropped as a constraint.
    pub constraint: bool,
    /// Whether the index is complete. One that is being built is written but not read.
    pub ready: bool,
    /// NULLS NOT DISTINCT: in a unique index, a NULL is equal to a NULL.
    pub nulls_equal: bool,
    /// The expressions of the keys whose column is [`IndexColumn::EXPRESSION_COLUMN_ID`], in order.
    pub expressions: Vec<KeyExpression>,
    /// WHERE: only rows for which it is true have entries.
    pub predicate: Option<StoredSql>,
    /// Columns that entries hold beside their keys (INCLUDE).
    pub include: Vec<ColumnId>,
    pub deferral: Deferrability,
    /// The index of a PRIMARY KEY that does not hold the rows, because it is deferrable.
    pub primary_key: bool,
    pub method: IndexMethod,
    /// The version of the terms, sort keys or codes of vectors in its entries; 0 if they hold none.
    pub key_version: u32,
    /// In a partition, the index of the partitioned table that this one is a part of.
    pub parent: Option<IndexId>,
    /// Whether its keys hold the dimensions and bounds of arrays. Indexes built before cluster version 5 hold only the
    /// elements.
    pub has_shapes: bool,
    /// EXCLUDE: an operator for each key. No two rows have keys for which all of them hold.
    pub exclusion: Vec<super::table::index::ExclusionOperator>,
    pub options: StorageOptions,
    /// REPLICA IDENTITY USING INDEX has named it. The mark counts only while the table has that kind of identity.
    pub is_identity: bool,
    /// The number of elements in each key of a vector index; 0 for other indexes.
    pub dimensions: u32,
    /// CLUSTER has named it. The mark is kept for dumps, and has no effect.
    pub is_clustered: bool,
    /// The id that it had before its entries were first written anew. See [`Index::oid`].
    pub first_id: Option<IndexId>,
}

tagged! {
    struct Index {
        1 id, 2 name, 3 columns, 4 unique, 5 constraint, 6 ready, 7 nulls_equal,
        8 expressions, 9 predicate, 10 include, 11 deferral, 12 primary_key, 13 method, 40 key_version,
        30 parent, 41 has_shapes, 42 exclusion, 43 options, 44 is_identity, 45 dimensions, 46 is_clustered,
        47 first_id,
    }
}

/// A key of an index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IndexColumn {
    /// Which column.
    pub column: ColumnId,
    /// Largest first.
    pub descending: bool,
    /// NULLs are first ascending and last descending, against the default.
    pub nulls_flipped: bool,
    /// The OID of its operator class; in an ordered index, 0 for the default.
    pub class: u32,
    /// The OID of its collation; 0 if it orders by bytes and none was named.
    pub collation: u32,
    /// The collation was named with COLLATE, and is not that of the value.
    pub collate: bool,
    /// The number of the rules of its collation, if a user has made that.
    pub rules: u64,
    /// Other strings are equal in its collation than in that of its value.
    pub has_own_equality: bool,
}

tagged! { struct IndexColumn { 1 column, 2 descending, 3 nulls_flipped, 4 class, 30 collation, 31 collate, 32 rules, 33 has_own_equality } }

impl IndexColumn {
    /// A key column in the default order.
    pub fn ascending(column: ColumnId) -> IndexColumn {
        IndexColumn { column, ..IndexColumn::default() }
    }
}

/// A CHECK constraint.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckConstraint {
    pub id: u32,
    pub name: String,
    /// The condition.
    pub expression: StoredSql,
    /// Whether the existing rows were checked.
    pub validated: bool,
    /// It stands for NOT NULL ... NOT VALID on the one column that it names (`not_null.rs`).
    pub is_not_null: bool,
}

tagged! { struct CheckConstraint { 1 id, 2 name, 3 expression, 4 validated, 5 is_not_null } }

/// A foreign key, from the child's side.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ForeignKey {
    pub id: u32,
    pub name: String,
    /// Referencing columns of the child.
    pub columns: Vec<ColumnId>,
    /// The table pointed to.
    pub parent: TableId,
    /// Referenced columns of the parent, in the order of `columns`.
    pub parent_columns: Vec<ColumnId>,
    /// ON DELETE.
    pub on_delete: ForeignKeyRule,
    /// ON UPDATE.
    pub on_update: ForeignKeyRule,
    /// Whether the existing rows were checked.
    pub validated: bool,
    /// The columns that ON DELETE SET NULL and SET DEFAULT change; none given: all of `columns`.
    pub delete_sets: Vec<ColumnId>,
    pub deferral: Deferrability,
    /// MATCH FULL: a key is NULL in all its columns or in none.
    pub match_full: bool,
    /// DISABLE TRIGGER ALL on the child: its new rows are not checked.
    pub suspended: bool,
}

tagged! {
    struct ForeignKey {
        1 id, 2 name, 3 columns, 4 parent, 5 parent_columns, 6 on_delete,
        7 on_update, 8 validated, 9 delete_sets, 10 deferral, 11 match_full, 12 suspended,
    }
}

impl ForeignKey {
    /// Whether a row that loses its parent gets another value in this column.
    pub fn action_sets_column(&self, column: ColumnId, gone: bool) -> bool {
        !gone || self.delete_sets.is_empty() || self.delete_sets.contains(&column)
    }
}

/// The action on child rows when their parent is deleted or changes its key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ForeignKeyRule {
    /// Refused at the end of the statement.
    #[default]
    NoAction,
    /// Refused at once.
    Restrict,
    /// The children are deleted or updated too.
    Cascade,
    /// The children's columns become NULL.
    SetNull,
    /// The children's columns get their defaults.
    SetDefault,
}

tagged! { enum ForeignKeyRule { 0 NoAction, 1 Restrict, 2 Cascade, 3 SetNull, 4 SetDefault } }

/// A foreign key, from the parent's side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncomingForeignKey {
    /// The table that points here.
    pub child: TableId,
    /// The id of its foreign key.
    pub foreign_key: u32,
    /// DISABLE TRIGGER ALL on the parent: its rows are deleted and changed without regard to the children.
    pub suspended: bool,
}

tagged! { struct IncomingForeignKey { 1 child, 2 foreign_key, 3 suspended } }

/// Name of the hidden row id of tables without primary key.
pub const ROWID_NAME: &str = "rowid";
/// Id of its column: PostgreSQL has at most 1,600 columns in a table. Earlier releases gave it the next free one.
const ROWID_COLUMN_ID: u32 = 1_601;

impl Table {
    /// Adds a column under the next id, after the visible ones. Returns its position.
    pub fn add_column(&mut self, column: Column) -> usize {
        let id = self.free_column_id(self.next_column);
        self.next_column = id.0 + 1;
        let place = self.visible_columns().count();
        self.columns.insert(place, Column { id, ..column });
        place
    }

    /// Adds the hidden row id of a table without a primary key. Its id is beyond those of all other columns, so these
    /// are numbered without gaps. The rows are rewritten whenever it is added or removed.
    pub fn add_rowid(&mut self) -> ColumnId {
        let id = self.free_column_id(ROWID_COLUMN_ID.max(self.next_column));
        self.columns.push(Column { id, nullable: false, hidden: true, ..Column::new(ROWID_NAME, Type::Int8) });
        id
    }

    /// The first id from `least` on that no hidden column has. A stamp that was switched off may linger in rows under its id.
    fn free_column_id(&self, least: u32) -> ColumnId {
        let mut id = ColumnId(least);
        while id == XMIN_COLUMN_ID || self.columns.iter().rev().take_while(|it| it.hidden).any(|it| it.id == id) {
            id.0 += 1;
        }
        id
    }

    /// The position of the hidden row id among the columns, if there is one.
    pub fn rowid_position(&self) -> Option<usize> {
        self.columns.iter().position(Column::is_rowid)
    }

    /// Replaces the storage options of the table, or of one of its indexes.
    pub fn set_options(&mut self, index: Option<IndexId>, options: &StorageOptions) {
        let own = std::iter::once(&mut self.primary).chain(&mut self.indexes).find(|own| Some(own.id) == index);
        own.map_or(&mut self.options, |index| &mut index.options).clone_from(options);
    }

    /// The position in `columns` of the column with this id.
    pub fn column_position(&self, id: ColumnId) -> Option<usize> {
        // Ids are positions + 1 until a column is dropped.
        let guess = (id.0 as usize).wrapping_sub(1);
        match self.columns.get(guess) {
            Some(column) if column.id == id => Some(guess),
            _ => self.columns.iter().position(|column| column.id == id),
        }
    }

    /// The ids of all columns that identify rows, ascending.
    pub fn key_columns(&self) -> Vec<u32> {
        let unique = self.all_indexes().filter(|index| index.identifies_rows());
        let mut columns: Vec<u32> = unique.flat_map(|index| &index.columns).map(|key| key.column.0).collect();
        columns.sort_unstable();
        columns.dedup();
        columns
    }

    /// Whether a column at one of these positions identifies rows, so that changing it needs the strongest lock.
    pub fn has_key_among(&self, places: &[usize]) -> bool {
        let keys = self.key_columns();
        places.iter().any(|place| keys.contains(&self.columns[*place].id.0))
    }

    /// The column with this id.
    pub fn column(&self, id: ColumnId) -> Option<&Column> {
        self.column_position(id).map(|place| &self.columns[place])
    }

    /// The position in `columns` of the column of this name.
    pub fn position_of_name(&self, name: &str) -> Option<usize> {
        quorate_types::meter::spend_or_unwind(self.columns.len() / 4);
        self.columns.iter().position(|column| column.name == name && !column.hidden)
    }

    /// The columns that `*` shows, with their positions.
    pub fn visible_columns(&self) -> impl Iterator<Item = (usize, &Column)> {
        self.columns.iter().enumerate().filter(|(_, column)| !column.hidden)
    }

    /// Whether it has a virtual generated column.
    pub fn has_virtual_columns(&self) -> bool {
        self.columns.iter().any(|column| column.is_virtual)
    }

    /// All indexes, the primary first.
    pub fn all_indexes(&self) -> impl Iterator<Item = &Index> {
        std::iter::once(&self.primary).chain(&self.indexes)
    }

    /// The index with this id.
    pub fn index(&self, id: IndexId) -> Option<&Index> {
        self.all_indexes().find(|index| index.id == id)
    }

    /// The index with this [OID](Index::oid).
    pub fn index_by_oid(&self, oid: u32) -> Option<&Index> {
        self.all_indexes().find(|index| index.oid() == oid)
    }

    /// The unique index over exactly these columns, in any order: what a foreign key to them relies on.
    pub fn unique_index_over(&self, columns: &[ColumnId]) -> Option<&Index> {
        self.all_indexes().find(|index| index.is_unique_over(columns))
    }

    /// Whether the primary index is a declared key rather than the hidden row id.
    pub fn has_primary_key(&self) -> bool {
        self.primary.columns.iter().all(|key| self.column(key.column).is_some_and(|column| !column.hidden))
    }

    /// The positions in `columns` of those keys of an index that are columns.
    pub fn key_positions(&self, index: &Index) -> Vec<usize> {
        index.columns.iter().filter_map(|key| self.column_position(key.column)).collect()
    }
}

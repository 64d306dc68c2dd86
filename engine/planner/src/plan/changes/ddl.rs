//! Changes of the catalog, names resolved; the executor allocates ids, writes descriptors and builds indexes.
//!
//! `IF [NOT] EXISTS` is decided by the binder: a skipped change is left out, and reported in `Plan::notices`.

use super::dml::TableCheck;
use super::rules::ForeignKeyLink;
use crate::catalog::access::acl::ObjectClass;
use crate::catalog::table::trigger::FiringMode;
use crate::catalog::{
    Column, ColumnId, Database, DatabaseId, Deferrability, ForeignKey, ForeignKeyRule, IdentityColumn, Index, IndexId,
    ObjectAddress, Persistence, Relation, SchemaId, SequenceId, SequenceOptions, StoredSql, Table, TableId, View,
};
use crate::parser::{AccessStatement, GrantClauses, RoleSpec};
use crate::plan::expr::Expr;
use crate::plan::node::Node;
use quorate_types::Type;
use std::sync::Arc;

/// A change of the catalog.
#[derive(Clone, Debug)]
pub enum Ddl {
    /// Nothing is to be done (IF EXISTS and the like); `Plan::notices` says why.
    Nothing,
    /// CREATE or ALTER of a type.
    Type(Box<crate::plan::TypeChange>),
    /// CREATE or ALTER of a routine or trigger.
    Routine(Box<crate::plan::RoutineChange>),
    /// CREATE DATABASE.
    CreateDatabase(Box<NewDatabase>),
    /// ALTER DATABASE ... IS_TEMPLATE.
    SetTemplate {
        database: Arc<Database>,
        is_template: bool,
    },
    CreateExtension(crate::catalog::Extension),
    CreateCollation(crate::catalog::UserCollation),
    /// CREATE STATISTICS, or with an id ALTER STATISTICS: the object as it is to be.
    Statistics(Box<crate::catalog::StatisticsObject>),
    /// CREATE PUBLICATION, or with an id ALTER PUBLICATION: the publication as it is to be.
    Publication(Box<crate::catalog::publication::Publication>),
    /// DROP DATABASE with everything in it.
    DropDatabase {
        database: Arc<Database>,
        /// FORCE: its sessions are ended first.
        force: bool,
    },
    /// The ON COMMIT actions of the tables in a temporary schema.
    OnCommit {
        schema: SchemaId,
    },
    /// Drops the objects of a temporary schema, and with `whole` the schema too.
    DiscardTemporary {
        schema: SchemaId,
        whole: bool,
    },
    /// CREATE SCHEMA in the current database.
    CreateSchema {
        /// The database that gets the schema.
        database: DatabaseId,
        /// The name of the schema; `None` means that of its owner.
        name: Option<String>,
        owner: Option<RoleSpec>,
    },
    /// DROP of objects of any kind.
    Drop {
        objects: Vec<ObjectAddress>,
        /// CASCADE: dependent objects are dropped too.
        cascade: bool,
    },
    /// CREATE TABLE.
    CreateTable(Box<CreateTable>),
    /// ALTER TABLE: all actions, in order.
    AlterTable {
        table: Arc<Table>,
        actions: Vec<AlterAction>,
    },
    /// CREATE SCHEMA with statements inside, which are planned one by one as they run.
    SchemaWith {
        schema: Box<Ddl>,
        elements: Vec<String>,
    },
    /// REFRESH MATERIALIZED VIEW.
    Refresh {
        table: Arc<Table>,
        /// CONCURRENTLY: the rows are replaced inside the table that readers use.
        in_place: bool,
        /// The new rows; `None`: WITH NO DATA.
        source: Option<Node>,
    },
    /// CREATE INDEX.
    CreateIndex {
        /// The table that gets the index.
        table: Arc<Table>,
        /// The index. If it has an id, it is an existing one whose build was interrupted.
        index: NewIndex,
        concurrently: bool,
    },
    /// ALTER TABLE, INDEX, SEQUENCE ... RENAME TO.
    RenameRelation {
        relation: Relation,
        /// The new name.
        name: String,
        /// CHECK constraints of a table that are bare text, by name, and their conditions as they read from then on.
        checks: Vec<(String, String)>,
    },
    /// RENAME TO of any other object with a descriptor.
    Rename {
        id: u32,
        name: String,
    },
    /// SET SCHEMA of any object with a descriptor. Indexes and the sequences of columns move with it.
    SetSchema {
        id: u32,
        schema: SchemaId,
    },
    /// A change of a partitioned table that concerns its partitions too.
    Partition(Box<crate::plan::partition::PartitionDdl>),
    /// CREATE POLICY, or with an id ALTER POLICY.
    Policy {
        table: TableId,
        policy: Box<crate::catalog::Policy>,
        /// The roles that replace those of `policy`.
        roles: Option<Vec<RoleSpec>>,
    },
    /// ALTER SEQUENCE with options.
    AlterSequence(SequenceChange),
    /// COMMENT ON.
    Comment {
        /// The object's id.
        object: u32,
        /// The column's number; 0: the object itself.
        column: u32,
        /// The comment; `None` removes it.
        text: Option<String>,
    },
    /// CREATE SEQUENCE.
    CreateSequence {
        /// The schema that gets the sequence.
        schema: SchemaId,
        /// The name of the sequence.
        name: String,
        /// The type, bounds and step.
        options: SequenceOptions,
        /// OWNED BY.
        owned_by: Option<(TableId, ColumnId)>,
    },
    Truncate {
        tables: Vec<Arc<Table>>,
        /// RESTART IDENTITY.
        restart_identity: bool,
        cascade: bool,
    },
    /// ALTER TABLE or INDEX ... SPLIT AT VALUES.
    SplitAt {
        table: Arc<Table>,
        /// The index that ALTER INDEX names.
        index: Option<IndexId>,
        /// Values of the first key columns, cast to their types, one row per split; none for UNSPLIT ALL.
        rows: Vec<Vec<Expr>>,
        /// Whether the statement is UNSPLIT, which lets merges remove the boundaries.
        unpins: bool,
    },
    /// Roles and rights.
    Access(AccessChange),
    /// OWNER TO.
    SetOwner {
        /// The kind of the object.
        class: ObjectClass,
        /// The id of the object.
        id: u32,
        /// The new owner.
        owner: RoleSpec,
    },
    /// UNDO TRANSACTION; without an ID, of the session's last commit. It changes rows only, of tables that no plan can name.
    Undo {
        id: Option<Expr>,
        skip_changed: bool,
    },
    /// UNDROP TABLE from one of these schemas.
    Undrop {
        schemas: Vec<SchemaId>,
        name: String,
        new_name: String,
    },
    /// REINDEX CONCURRENTLY: the indexes to build anew, in the order of their tables.
    ReindexConcurrently(Vec<(Arc<Table>, NewIndex)>),
}

/// A change of roles or rights. The executor looks its roles up.
#[derive(Clone, Debug)]
pub enum AccessChange {
    /// A statement about roles or their default rights.
    Roles(AccessStatement),
    /// GRANT or REVOKE on objects.
    Rights {
        /// The rights and their grantees.
        grant: GrantClauses,
        /// The objects that the statement names, in order.
        objects: Vec<(ObjectClass, u32)>,
        /// Whether it names them as tables, which it may do for sequences too.
        as_tables: bool,
    },
}

/// A database to be made.
#[derive(Clone, Debug)]
pub struct NewDatabase {
    pub name: String,
    /// The role of the OWNER clause; without one, the creator owns the database.
    pub owner: Option<RoleSpec>,
    pub locale: crate::catalog::Locale,
    pub is_template: bool,
    /// The database whose objects and rows it gets.
    pub template: Option<Arc<Database>>,
}

/// CREATE TABLE.
#[derive(Clone, Debug, Default)]
pub struct CreateTable {
    /// The schema that gets the table.
    pub schema: SchemaId,
    /// The name of the table.
    pub name: String,
    /// Its columns with ids 1.. in order; a hidden row id is added by the executor if `primary_key` is absent. Columns
    /// of serial types have `default: None` and a matching entry in `serials`.
    pub columns: Vec<Column>,
    pub persistence: Persistence,
    /// PRIMARY KEY.
    pub primary_key: Option<NewIndex>,
    /// UNIQUE constraints.
    pub unique: Vec<NewIndex>,
    /// CHECK constraints.
    pub checks: Vec<NewCheck>,
    /// FOREIGN KEYs; those that point to the table itself have `parent: None`.
    pub foreign_keys: Vec<NewForeignKey>,
    /// Sequences to create for serial and identity columns: position in `columns`, name, options. The executor sets the
    /// column's default to `nextval('<schema>.<name>'::regclass)` in the form of [`sequence_default`].
    pub serials: Vec<(usize, String, SequenceOptions)>,
    /// CREATE TABLE AS: the rows to fill it with.
    pub source: Option<Node>,
    /// Set for a view or materialized view.
    pub view: Option<Arc<View>>,
    pub copied: LikeClauseParts,
    pub options: crate::catalog::StorageOptions,
    /// The option `xmin`; if it is not given, the setting `default_with_xmin` decides.
    pub has_stamps: Option<bool>,
    /// PARTITION BY.
    pub partitioning: Option<Arc<crate::catalog::Partitioning>>,
}

/// The parts of a new table that LIKE takes as they are from another. Its indexes get their ids from the executor.
#[derive(Clone, Debug, Default)]
pub struct LikeClauseParts {
    pub primary: Option<crate::catalog::Index>,
    pub indexes: Vec<crate::catalog::Index>,
    pub comments: Vec<(CommentOn, String)>,
    /// Statistics objects without a table, each with its comment.
    pub statistics: Vec<(crate::catalog::StatisticsObject, Option<String>)>,
}

/// A part of a new table that has a comment.
#[derive(Clone, Debug)]
pub enum CommentOn {
    Column(ColumnId),
    Check(String),
    /// An index by name, with 0 for the index itself or `CONSTRAINT_COMMENT_COLUMN` for its constraint.
    Index(String, u32),
}

impl CreateTable {
    /// A table that has columns and nothing else.
    pub fn from_columns(schema: SchemaId, name: String, columns: Vec<Column>) -> CreateTable {
        CreateTable { schema, name, columns, ..CreateTable::default() }
    }
}

/// ALTER SEQUENCE.
#[derive(Clone, Debug)]
pub struct SequenceChange {
    pub sequence: SequenceId,
    /// The new options.
    pub options: SequenceOptions,
    /// RESTART: the next value.
    pub restart: Option<i64>,
    /// OWNED BY, if given; `Some(None)`: NONE.
    pub owned_by: Option<Option<(TableId, ColumnId)>>,
}

/// The default expression of a serial column, as PostgreSQL shows it.
pub fn sequence_default(quoted_name: &str) -> StoredSql {
    use crate::catalog::stored::{NameRef, NameTarget, quote_string_literal};
    let (call, name) = ("nextval(", quote_string_literal(quoted_name));
    let place = NameRef { bytes: call.len()..call.len() + name.len(), name: NameTarget::Unsettled(Type::Regclass) };
    StoredSql::new(format!("{call}{name}::regclass)"), vec![place])
}

/// An index to be made. The executor gives it its id, and fixes the constants of its expressions.
pub type NewIndex = Index;

impl NewIndex {
    /// Whether a second index can be built beside it. That of a constraint would be checked at another time than the first.
    pub(crate) fn can_rebuild_concurrently(&self) -> bool {
        self.exclusion.is_empty() && !self.deferral.is_deferrable()
    }
}

impl AlterAction {
    /// Whether it leaves the partitions of its table as they are.
    pub fn leaves_partitions_unchanged(&self) -> bool {
        use AlterAction::{EnableRowSecurity, ForceRowSecurity, SetLogged, SetOptions, SetOwner, SetReplicaIdentity};
        matches!(self, EnableRowSecurity(_) | ForceRowSecurity(_) | SetLogged(_) | SetOptions { .. } | SetOwner(_))
            || matches!(self, SetReplicaIdentity { .. } | AlterAction::SetClustered(_))
    }
}

/// A change in how the keys of a table are enforced.
#[derive(Clone, Debug)]
pub enum KeyChange {
    /// ALTER CONSTRAINT of a foreign key.
    SetDeferral { name: String, deferral: Deferrability },
    /// DISABLE TRIGGER ALL, or ENABLE.
    Suspend(bool),
    /// ENABLE or DISABLE of the trigger with this id, which may be inherited, or of all that users made.
    Triggers(Option<u32>, FiringMode),
    /// ADD CONSTRAINT ... USING INDEX: the name of the index, and the index as it will be. Its id may change before.
    Adopt(String, Box<Index>),
}

impl KeyChange {
    /// The trigger that it enables or disables, or `None` for all, and their new state.
    pub fn trigger_firing_change(&self) -> Option<(Option<u32>, FiringMode)> {
        match self {
            KeyChange::Triggers(id, firing) => Some((*id, *firing)),
            KeyChange::Suspend(suspended) => {
                Some((None, if *suspended { FiringMode::Disabled } else { FiringMode::Origin }))
            }
            KeyChange::SetDeferral { .. } | KeyChange::Adopt(..) => None,
        }
    }

    /// Whether the entries are rewritten: primary and deferrable keys are laid out differently from a unique index.
    pub fn rebuilds_index(&self) -> bool {
        matches!(self, KeyChange::Adopt(_, key) if key.primary_key || key.deferral.is_deferrable())
    }
}

/// A CHECK constraint to be made.
#[derive(Clone, Debug)]
pub struct NewCheck {
    /// The name of the constraint.
    pub name: String,
    /// The condition.
    pub expression: StoredSql,
    /// Bound over a row of the table, to check the rows that exist (ALTER TABLE).
    pub condition: Expr,
    /// It stands for NOT NULL ... NOT VALID.
    pub is_not_null: bool,
}

/// A foreign key to be made.
#[derive(Clone, Debug)]
pub struct NewForeignKey {
    /// The name of the constraint.
    pub name: String,
    /// Referencing columns.
    pub columns: Vec<ColumnId>,
    /// The table pointed to; `None`: the table itself.
    pub parent: Option<Arc<Table>>,
    /// Referenced columns.
    pub parent_columns: Vec<ColumnId>,
    /// ON DELETE.
    pub on_delete: ForeignKeyRule,
    /// ON UPDATE.
    pub on_update: ForeignKeyRule,
    /// The columns that ON DELETE SET NULL and SET DEFAULT change; none given: all.
    pub delete_sets: Vec<ColumnId>,
    pub deferral: Deferrability,
    /// MATCH FULL.
    pub match_full: bool,
}

impl NewForeignKey {
    /// Its descriptor, without an id, as a key of the table `child`.
    pub fn descriptor(&self, child: TableId, validated: bool) -> ForeignKey {
        ForeignKey {
            id: 0,
            name: self.name.clone(),
            columns: self.columns.clone(),
            parent: self.parent.as_ref().map_or(child, |parent| parent.id),
            parent_columns: self.parent_columns.clone(),
            on_delete: self.on_delete,
            on_update: self.on_update,
            validated,
            delete_sets: self.delete_sets.clone(),
            deferral: self.deferral,
            match_full: self.match_full,
            suspended: false,
        }
    }
}

/// The conversion of rows by ALTER COLUMN ... TYPE, and the constraints that they must then satisfy.
#[derive(Clone, Debug)]
pub struct ColumnConversion {
    /// Columns and their new values, all of them over the row as it was.
    pub values: Vec<(ColumnId, Expr)>,
    /// CHECK constraints, over the new row.
    pub checks: Vec<TableCheck>,
    /// Foreign keys with one of the columns.
    pub foreign_keys: Vec<ForeignKeyLink>,
    /// Foreign keys that point to one of the columns: a value with children may not change.
    pub referenced_by: Vec<ForeignKeyLink>,
    /// New texts for the checks and indexes with these ids, which read one of the columns. Their constants are not settled.
    pub texts: Vec<(u32, Vec<StoredSql>)>,
}

impl Table {
    /// Applies the [`ColumnConversion::texts`].
    pub fn replace_stored_sql(&mut self, all: &[(u32, Vec<StoredSql>)]) {
        for (id, texts) in all {
            let checks = self.checks.iter_mut().filter(|check| check.id == *id).map(|check| &mut check.expression);
            let indexes =
                self.indexes.iter_mut().filter(|index| index.id.0 == *id).flat_map(|index| index.stored_sql_mut());
            checks.chain(indexes).zip(texts).for_each(|(old, new)| old.clone_from(new));
        }
    }
}

/// One action of ALTER TABLE.
#[derive(Clone, Debug)]
pub enum AlterAction {
    /// SET LOGGED, or SET UNLOGGED.
    SetLogged(bool),
    /// ENABLE ROW LEVEL SECURITY, or DISABLE.
    EnableRowSecurity(bool),
    /// FORCE ROW LEVEL SECURITY, or NO FORCE.
    ForceRowSecurity(bool),
    /// REPLICA IDENTITY, with the name of the index after USING INDEX.
    SetReplicaIdentity { identity: crate::catalog::ReplicaIdentity, index: Option<String> },
    /// CLUSTER ON the index of this name, or SET WITHOUT CLUSTER.
    SetClustered(Option<String>),
    /// ADD COLUMN.
    AddColumn {
        /// The column, with the next id of the table.
        column: Column,
        /// A serial column's sequence.
        serial: Option<(String, SequenceOptions)>,
        /// The value of rows that exist, over each of them as it was.
        fill: Option<Expr>,
    },
    /// DROP COLUMN, with its indexes and constraints.
    DropColumn {
        column: ColumnId,
        /// Names of the CHECK constraints that mention it.
        checks: Vec<String>,
        cascade: bool,
    },
    /// ADD PRIMARY KEY: rewrites the table under a new primary index.
    AddPrimaryKey(NewIndex),
    /// ALTER CONSTRAINT and its like.
    Keys(KeyChange),
    /// ADD UNIQUE.
    AddUnique(NewIndex),
    /// REINDEX: rebuilds the index with this id.
    Reindex(NewIndex),
    /// Replaces the storage options of the table, or of one of its indexes.
    SetOptions { index: Option<crate::catalog::IndexId>, options: crate::catalog::StorageOptions },
    /// SET or RESET of the option `xmin`.
    SetStamps(bool),
    /// ADD CHECK; rows that exist are checked unless `not_valid`.
    AddCheck {
        check: NewCheck,
        /// NOT VALID.
        not_valid: bool,
    },
    /// ADD FOREIGN KEY; rows that exist are checked unless `not_valid`.
    AddForeignKey {
        key: NewForeignKey,
        /// NOT VALID.
        not_valid: bool,
    },
    /// DROP CONSTRAINT.
    DropConstraint { name: String, cascade: bool },
    /// SET DEFAULT, DROP DEFAULT, DROP EXPRESSION.
    SetDefault {
        /// The column that is changed.
        column: ColumnId,
        default: Option<StoredSql>,
    },
    /// SET NOT NULL (rows that exist are checked), DROP NOT NULL.
    SetNullable {
        /// The column that is changed.
        column: ColumnId,
        /// May be NULL.
        nullable: bool,
        /// A new name for the NOT NULL constraint.
        name: Option<String>,
    },
    /// ALTER COLUMN ... TYPE, all of a statement.
    SetTypes {
        /// Columns and their new types.
        types: Vec<(ColumnId, Type)>,
        /// How rows change; `None`: stored values stay as they are (same base type, no shorter).
        convert: Option<ColumnConversion>,
    },
    /// ADD GENERATED ... AS IDENTITY.
    AddIdentity {
        /// The column that is changed.
        column: ColumnId,
        /// ALWAYS or BY DEFAULT.
        identity: IdentityColumn,
        /// The sequence to be made: schema, name, options.
        sequence: (SchemaId, String, SequenceOptions),
    },
    /// SET GENERATED, and options of the column's sequence.
    SetIdentity {
        /// The column that is changed.
        column: ColumnId,
        /// ALWAYS or BY DEFAULT.
        identity: IdentityColumn,
        /// The changes to the column's sequence.
        sequence: Option<SequenceChange>,
    },
    /// DROP IDENTITY, with its sequence.
    DropIdentity {
        /// The column that is changed.
        column: ColumnId,
        /// The column's sequence.
        sequence: Option<SequenceId>,
    },
    /// Another query or other options for a view.
    SetView(Arc<View>),
    /// OWNER TO.
    SetOwner(RoleSpec),
    /// VALIDATE CONSTRAINT.
    Validate {
        name: String,
        /// The condition of a CHECK constraint, over a row of the table; `None`: it is a foreign key.
        condition: Option<Expr>,
    },
    /// RENAME COLUMN.
    RenameColumn {
        column: ColumnId,
        /// The new name.
        name: String,
        /// CHECK constraints that are bare text, by name, and their conditions as they read from then on.
        checks: Vec<(String, String)>,
    },
    /// RENAME CONSTRAINT.
    RenameConstraint {
        from: String,
        /// The new name.
        to: String,
    },
}

//! The rules by which rows of a table are written: its constraints, bound, and where its foreign keys lead.

use super::dml::TableCheck;
use crate::catalog::{CatalogView, ForeignKey, Index, IndexColumn, IndexId, Table};
use crate::plan::expr::Expr;
use quorate_types::Type;
use quorate_types::error::{Error, Result};
use std::sync::Arc;

/// All that a statement has to do for the rows that it writes to one table.
#[derive(Clone, Debug)]
pub struct WriteRules {
    pub table: Arc<Table>,
    /// Positions of the generated columns, and their values over the new row.
    pub generated: Vec<(usize, Expr)>,
    /// Generated columns may get new values. Otherwise only UNDO computes them again, without EXECUTE.
    pub generates: bool,
    /// The conditions of the views WITH CHECK OPTION that rows are written through.
    pub check_options: Vec<ViewCheck>,
    /// The policies that written rows must pass.
    pub policies: Vec<crate::plan::security::PolicyCheck>,
    /// Set for a partitioned table, whose rows are written by the rules of its partitions.
    pub routing: Option<Arc<crate::plan::partition::PartitionRouting>>,
    /// The tables above a partition, its parent first. Each must route a new row here.
    pub above: Vec<crate::plan::partition::PartitionedTable>,
    /// CHECK constraints, over the new row.
    pub checks: Vec<TableCheck>,
    pub triggers: Option<Arc<crate::plan::TableTriggers>>,
    /// All indexes of the table that have expressions or a predicate, in order.
    pub indexes: Vec<BoundIndex>,
    /// Whether those indexes may get new keys. Otherwise their keys are recomputed without EXECUTE.
    pub has_new_keys: bool,
    /// The statement assigns keys that children may refer to. It reads rows with the weaker lock, and takes the stronger one where
    /// a key does change.
    pub locks_changed_keys: bool,
    /// Foreign keys of the table whose columns may get new values.
    pub foreign_keys: Vec<ForeignKeyLink>,
    /// Foreign keys that point to keys which may be lost. If they cascade, also those that point to the cascaded rows,
    /// and so on. Only the table that a statement names has the list, including the keys that point to its partitions.
    pub referenced_by: Arc<[ForeignKeyAction]>,
}

impl WriteRules {
    /// The triggers of the table and of the partitions that rows are routed to.
    pub fn all_triggers(&self) -> impl Iterator<Item = &Arc<crate::plan::TableTriggers>> {
        let leaves = self.routing.iter().flat_map(|routing| &routing.leaves);
        self.triggers.iter().chain(leaves.filter_map(|leaf| leaf.rules.triggers.as_ref()))
    }

    /// Whether writing a row may fire a trigger.
    pub fn has_triggers(&self) -> bool {
        self.all_triggers().next().is_some()
    }

    /// Whether one fires before the row is written, or instead.
    pub fn has_triggers_before(&self) -> bool {
        self.all_triggers().any(|triggers| triggers.has_before_row_triggers())
    }

    /// The rules of the table that stores all rows of the statement, in the same columns: these, or those of a
    /// [direct](crate::plan::partition::PartitionRouting::is_direct) partition.
    pub fn single_storage_table_rules(&self) -> Option<&WriteRules> {
        match &self.routing {
            Some(routing) => routing.is_direct.then(|| &routing.leaves[0].rules),
            None => Some(self),
        }
    }

    /// The rules of a table without checks, foreign keys and computed indexes.
    pub fn without_constraints(table: Arc<Table>) -> WriteRules {
        WriteRules {
            table,
            generated: Vec::new(),
            generates: false,
            check_options: Vec::new(),
            policies: Vec::new(),
            routing: None,
            above: Vec::new(),
            checks: Vec::new(),
            triggers: None,
            indexes: Vec::new(),
            has_new_keys: false,
            locks_changed_keys: false,
            foreign_keys: Vec::new(),
            referenced_by: Arc::new([]),
        }
    }
}

/// The condition of a view, which a new row must make true.
#[derive(Clone, Debug)]
pub struct ViewCheck {
    /// The view's name.
    pub view: String,
    pub condition: ViewCondition,
}

/// The forms of a [`ViewCheck`]'s condition.
#[derive(Clone, Debug)]
pub enum ViewCondition {
    /// Over the new row.
    Plain(Expr),
    /// One with subqueries is a query that has a row if it holds. It reads the new row as [`Expr::Outer`].
    Bound(crate::plan::logical::Query),
    /// The plan of that query.
    Planned(crate::plan::Node),
}

/// The SQL of an index, over a row of its table.
#[derive(Clone, Debug)]
pub struct BoundIndex {
    pub id: IndexId,
    pub predicate: Option<Expr>,
    /// The keys that are expressions.
    pub keys: Vec<Expr>,
}

/// A foreign key from the parent's side.
#[derive(Clone, Debug)]
pub struct ForeignKeyAction {
    pub link: ForeignKeyLink,
    /// The id of the key in the topmost table that has it. Cascades write through that table; the keys of its
    /// partitions only find the rows.
    pub whole: u32,
    /// Whether a trigger may fire for the cascaded rows, at any depth.
    pub fires_triggers: bool,
    /// The values of SET DEFAULT, in the order of the key's columns; empty unless the key has such a rule.
    pub defaults: Vec<Expr>,
    /// Positions of the key's columns that have domains, with expressions over the new row that fail unless these allow
    /// the value.
    pub domains: Vec<(usize, Expr)>,
    /// The rules of the child, if the action may change its rows. Their `referenced_by` is empty: the statement's has
    /// all.
    pub rules: Option<WriteRules>,
}

impl ForeignKeyAction {
    /// An action that changes no rows.
    pub fn without_row_changes(link: ForeignKeyLink, whole: u32) -> ForeignKeyAction {
        ForeignKeyAction { link, whole, fires_triggers: false, defaults: Vec::new(), domains: Vec::new(), rules: None }
    }
}

/// A foreign key with its two tables, and the indexes that lead from one to the other.
#[derive(Clone, Debug)]
pub struct ForeignKeyLink {
    pub key: ForeignKey,
    pub child: Arc<Table>,
    pub parent: Arc<Table>,
    /// Positions of the referencing columns, in the order of `key.columns`.
    pub child_columns: Vec<usize>,
    /// Positions of the referenced columns, in the same order.
    pub parent_columns: Vec<usize>,
    /// The position in `child.indexes` of one that begins with the referencing columns. With `None`, the primary index
    /// is searched.
    pub child_index: Option<usize>,
    /// The unique index over the referenced columns.
    pub parent_index: Index,
    /// Equal values of the two sides differ in their keys, so they are cast to be looked for.
    pub converts: bool,
}

impl ForeignKeyLink {
    /// The link of a foreign key of `child` to its parent in the catalog.
    pub fn of_child(catalog: &CatalogView, child: &Arc<Table>, key: &ForeignKey) -> Result<ForeignKeyLink> {
        let missing = || Error::internal("a foreign key points to a table or key that does not exist");
        let parent = catalog.table(key.parent).ok_or_else(missing)?;
        let equality = |own: &IndexColumn| {
            let (_, other) = key.columns.iter().zip(&key.parent_columns).find(|(column, _)| **column == own.column)?;
            parent.column(*other)?.ty.inexact_collation()
        };
        let leads = |index: &Index| {
            let mut first = index.columns.iter().take(key.columns.len());
            index.ready
                && index.begins_with(&key.columns)
                && first.all(|own| equality(own).is_none_or(|it| it.rules().0 == own.rules))
        };
        let mut link = ForeignKeyLink {
            child_columns: key.columns.iter().filter_map(|column| child.column_position(*column)).collect(),
            parent_columns: key.parent_columns.iter().filter_map(|column| parent.column_position(*column)).collect(),
            child_index: child.indexes.iter().position(leads).filter(|_| !leads(&child.primary)),
            parent_index: parent.unique_index_over(&key.parent_columns).ok_or_else(missing)?.clone(),
            converts: false,
            key: key.clone(),
            child: child.clone(),
            parent: parent.clone(),
        };
        let converts = link.types().any(|(own, other)| !have_same_key_encoding(own, other));
        link.converts = converts;
        Ok(link)
    }

    /// The link to one partition of its parent.
    pub fn to_partition(&self, partition: &Arc<Table>) -> Result<ForeignKeyLink> {
        let id = |place: &usize| partition.corresponding_column(&self.parent, self.parent.columns[*place].id);
        let columns: Vec<_> = self.parent_columns.iter().map(id).collect();
        let index = partition.unique_index_over(&columns);
        Ok(ForeignKeyLink {
            parent_index: index.ok_or_else(|| Error::internal("a partition lacks the key of its parent"))?.clone(),
            parent_columns: columns.iter().filter_map(|column| partition.column_position(*column)).collect(),
            parent: partition.clone(),
            ..self.clone()
        })
    }

    /// A key of either side in the form in which it is compared. As in PostgreSQL, the collations of the parent decide.
    pub fn comparable_key(&self, key: impl IntoIterator<Item = quorate_types::Value>) -> Vec<quorate_types::Value> {
        let collations = self.types().map(|(_, parent)| parent.inexact_collation());
        key.into_iter()
            .zip(collations)
            .map(|(value, collation)| collation.map(|it| it.key(&value)).unwrap_or(value))
            .collect()
    }

    /// The types of each referencing column and of the column that it refers to.
    pub fn types(&self) -> impl Iterator<Item = (&Type, &Type)> {
        let pairs = self.child_columns.iter().zip(&self.parent_columns);
        pairs.map(|(own, other)| (&self.child.columns[*own].ty, &self.parent.columns[*other].ty))
    }
}

/// Whether equal values of the types are equal bytes in keys.
fn have_same_key_encoding(own: &Type, other: &Type) -> bool {
    let (own, other) = (own.base(), other.base());
    (own.is_integer() && other.is_integer())
        || (own.is_string() && other.is_string() && own.is_citext() == other.is_citext())
        || own.same_base(other)
}

/// Whether a column of one type may refer to one of another: its values are equal there in keys, or after a cast that loses
/// nothing.
pub fn can_reference_type(own: &Type, other: &Type) -> bool {
    have_same_key_encoding(own, other)
        || own.is_citext() && other.is_string()
        || matches!(
            (own.base(), other.base()),
            (Type::Int2 | Type::Int4 | Type::Int8, Type::Numeric(_))
                | (Type::Int2 | Type::Int4 | Type::Float4, Type::Float8)
                | (Type::Int2, Type::Float4)
                | (Type::Date, Type::Timestamp(_))
        )
}

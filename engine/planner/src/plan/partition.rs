//! Partitioned tables in a plan: their keys, the routing of rows to partitions, and changes of their definitions.

use super::ddl::{AlterAction, CreateTable};
use super::{Expr, WriteRules};
use crate::catalog::{Index, IndexId, Partitioning, Table, TableId};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A partitioned table with its key.
#[derive(Clone, Debug)]
pub struct Split {
    pub table: Arc<Table>,
    pub partitioning: Arc<Partitioning>,
    /// Over a row of the table that the statement names, which may be above or below this one.
    pub keys: Vec<Expr>,
}

/// For each partitioned table that a statement reads: its key over its own rows, and its partitions in order.
pub type Splits = BTreeMap<TableId, Arc<(Split, Vec<Arc<Table>>)>>;

/// The routing from a partitioned table that a statement changes to the tables that store its rows.
#[derive(Debug)]
pub struct Routing {
    pub root: Route,
    pub leaves: Vec<Leaf>,
}

/// One step of a [`Routing`].
#[derive(Debug)]
pub enum Route {
    /// The index in [`Routing::leaves`].
    Leaf(usize),
    /// A partitioned table, with one route for each partition.
    Split(Split, Vec<Route>),
}

/// A partition that stores rows.
#[derive(Debug)]
pub struct Leaf {
    pub rules: WriteRules,
    /// The ids of the foreign keys that point to it, or to a table between it and the statement's. To those, a row that moves is
    /// deleted; to the others it is updated.
    pub referring: Vec<u32>,
    /// For each of its columns, the position in the statement's table. Only a row id may have none.
    pub places: Vec<Option<usize>>,
    /// For each index of the statement's table, its part here.
    pub indexes: Vec<(IndexId, IndexId)>,
}

/// A change of the catalog that concerns a tree of partitions.
#[derive(Clone, Debug)]
pub enum PartitionDdl {
    /// CREATE TABLE with PARTITION BY or PARTITION OF.
    Create {
        table: Box<CreateTable>,
        of: Option<(Arc<Table>, NewBound)>,
    },
    Attach {
        parent: Arc<Table>,
        child: Arc<Table>,
        bound: NewBound,
    },
    Detach {
        child: Arc<Table>,
    },
    /// ALTER INDEX ... ATTACH PARTITION; each index with its table.
    AttachIndex {
        parent: (Arc<Table>, IndexId),
        child: (Arc<Table>, IndexId),
    },
    /// CREATE INDEX. With `only`, the partitions get none, and the index is invalid until theirs are attached.
    Index {
        table: Arc<Table>,
        index: Box<Index>,
        only: bool,
    },
    /// ALTER TABLE: the actions for the table, then those for the columns of the tables below it.
    Alter {
        steps: Vec<(Arc<Table>, Vec<AlterAction>)>,
        only: bool,
    },
}

/// A bound whose values are still to be computed.
#[derive(Clone, Debug)]
pub enum NewBound {
    Default,
    List(Vec<Expr>),
    Range(Vec<NewDatum>, Vec<NewDatum>),
    Hash { modulus: u64, remainder: u64 },
}

/// One column of one end of a range.
#[derive(Clone, Debug)]
pub enum NewDatum {
    Value(Expr),
    /// MAXVALUE, or MINVALUE.
    Extreme {
        greatest: bool,
    },
}

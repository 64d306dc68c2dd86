//! Partitioned tables in a plan: their keys, the routing of rows to partitions, and changes of their definitions.

use super::changes::ddl::{AlterAction, CreateTable};
use super::{Expr, WriteRules};
use crate::catalog::{Index, IndexId, Partitioning, Table, TableId};
use quorate_types::Value;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// A partitioned table with its key.
#[derive(Clone, Debug)]
pub struct PartitionedTable {
    pub table: Arc<Table>,
    pub partitioning: Arc<Partitioning>,
    /// Over a row of the table that the statement names, which may be above or below this one.
    pub keys: Vec<Expr>,
}

/// For each partitioned table that a statement reads: its key over its own rows, and its partitions in order.
pub type PartitionedTables = BTreeMap<TableId, Arc<(PartitionedTable, Vec<Arc<Table>>)>>;

/// The look-up that finds the only input of an Append that can have rows, for a query that gives the whole partition key.
#[derive(Clone, Debug)]
pub struct PartitionSelector {
    pub table: TableId,
    pub partitioning: Arc<Partitioning>,
    /// The values of the key, which read no row.
    pub key: Vec<Expr>,
    /// For each partition, its place among the inputs and whether it is behind a gate; `None` if constants exclude it.
    pub inputs: Arc<[Option<(usize, bool)>]>,
}

impl PartitionSelector {
    /// The places of the inputs that can have rows with this key: one, or none.
    pub fn inputs_for(&self, key: &[Value]) -> Range<usize> {
        self.partitioning.route(key).and_then(|place| self.inputs[place]).map_or(0..0, |(input, _)| input..input + 1)
    }
}

/// The routing from a partitioned table that a statement changes to the tables that store its rows.
#[derive(Debug)]
pub struct PartitionRouting {
    pub root: RouteStep,
    pub leaves: Vec<LeafPartition>,
    /// There is a [sole](LeafPartition::is_sole) partition with the table's order of columns and no triggers, so rows need no copies.
    pub is_direct: bool,
}

/// One step of a [`PartitionRouting`].
#[derive(Debug)]
pub enum RouteStep {
    /// The index in [`PartitionRouting::leaves`].
    Leaf(usize),
    /// A partitioned table, with one route for each partition.
    Split(PartitionedTable, Vec<RouteStep>),
}

/// A partition that stores rows.
#[derive(Clone, Debug)]
pub struct LeafPartition {
    pub rules: WriteRules,
    /// Every row of the statement belongs here, and the statement relies on the partition from its start.
    pub is_sole: bool,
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
        /// PARTITIONS: the names of the hash partitions that are made with it, by their remainders.
        partitions: Vec<String>,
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

//! Partitioned tables: one access for each partition, behind a gate that skips it when it cannot hold a wanted row.
//!
//! ```text
//!   WHERE day >= $1        Append ─┬─ Filter '2026-01-01' > $1 ── Scan of events_2025
//!                                  └─ Filter '2027-01-01' > $1 ── Scan of events_2026
//! ```
//! A gate reads no row, so it is evaluated once for each run, whether its values are parameters or come from a join. Constants
//! decide here, and leave no trace in the plan. If the conditions give the whole key, a [`PartitionSelector`] finds the partition, and the gates
//! of the others are not evaluated.
//!
//! Ranges of the first key of an order are read one after the other. For the first rows in any other order, the
//! partitions are merged.

use super::TableSource;
use super::access::{self, ScanOrder};
use super::prune::PartitionPruner;
use crate::catalog::{PartitionStrategy, Table};
use crate::optimizer::build::{BuiltNode, Planner, Requirements, leaf_node};
use crate::optimizer::merge_append::AppendInput;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::partition::{PartitionSelector, PartitionedTable};
use crate::plan::{Expr, JoinKind, Node, NodeKind};
use quorate_types::Value;
use quorate_types::error::{Error, Result};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Planner {
    /// The rows of a partitioned table.
    pub(super) fn plan_partitioned_scan(
        &mut self,
        source: TableSource,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let known = self.splits.get(&source.table.id).cloned();
        let known = known.ok_or_else(|| Error::internal("the partitions of a table are not bound"))?;
        let (split, partitions) = &*known;
        let (later, own): (Vec<Expr>, Vec<Expr>) =
            self.lift_uncorrelated(conjuncts)?.into_iter().partition(has_subquery);
        let mut below = self.partition_requirements(&source, &later, want);
        let is_nearest =
            self.can_provide_nearest_order(&want.order, |id| source.columns.iter().any(|col| col.id == id));
        let nearest =
            self.nearest_sort(&want.order).filter(|_| is_nearest && later.is_empty() && want.limit.is_some()).cloned();
        if let Some(sort) = &nearest {
            below.columns.extend(sort.columns());
            (below.order, below.limit, below.expected) = (want.order.clone(), want.limit.clone(), want.expected);
        }
        let columns: Vec<Col> = source.columns.iter().filter(|col| below.columns.contains(&col.id)).cloned().collect();
        // Each partition that may hold a row is planned like a table.
        let prunes = self.options.optimizer && split.partitioning.can_prune_by_comparison();
        let pruner = PartitionPruner::new(split, &source.columns, if prunes { &own[..] } else { &[] });
        let (mut accesses, mut places) = (Vec::new(), vec![None; partitions.len()]);
        for ((partition, listed), place) in partitions.iter().zip(split.partitioning.partitions()).zip(&mut places) {
            let gate = pruner.pruning_condition(&listed.bound)?;
            if gate == Expr::bool(false) {
                continue;
            }
            *place = Some((accesses.len(), gate != Expr::bool(true)));
            let rel = self.partition_rel(&source, partition, &own);
            accesses.push((self.build(rel, Vec::new(), &below)?, gate));
        }
        // If one partition searches a vector index, all are merged by distance: a sort would let a page repeat a row.
        let nearest =
            nearest.filter(|_| accesses.iter().any(|(built, _)| access::satisfies_order(&built.order, &below.order)));
        let mut planned = Vec::with_capacity(accesses.len());
        let mut gates = Vec::with_capacity(accesses.len());
        for (mut built, gate) in accesses {
            if let Some(sort) = &nearest {
                built = self.sort_by_distance(built, sort, &below.order)?;
            }
            let presorted = access::common_prefix_length(&built.order, &below.order);
            planned.push(AppendInput { node: self.project_to(built, &columns)?.node, presorted });
            gates.push(gate);
        }
        // For the first rows in an order, the partitions that lack it are sorted.
        let fixed_key = pruner.fixed_key_values();
        let reads_one = planned.len() < 2 || fixed_key.is_some();
        let presorted = planned.iter().map(|input| input.presorted).min().unwrap_or(below.order.len());
        let may_merge = !reads_one && nearest.is_none() && self.allows(OptimizerRule::MergeAppend);
        let (nodes, keys) = match may_merge && self.first_rows(&below).is_some() {
            true => self.sort_inputs_alike(planned, &columns, &below)?,
            false => (planned.into_iter().map(|input| input.node).collect(), Vec::new()),
        };
        let presorted = if keys.is_empty() { presorted } else { keys.len() };
        let (mut inputs, rows) = self.put_behind_gates(nodes, gates, partitions.len())?;
        let mut selector = None;
        if let Some(key) = fixed_key {
            let key = key.into_iter().map(|value| self.resolve_slots(value, &[])).collect::<Result<_>>()?;
            let (table, partitioning) = (split.table.id, split.partitioning.clone());
            selector = Some(Box::new(PartitionSelector { table, partitioning, key, inputs: places.into() }));
        }
        // Ranges of the first key are read in turn, and other ordered partitions are merged.
        let direction =
            if reads_one { Some(false) } else { partition_scan_direction(split, &source.columns, &below.order) };
        if direction == Some(true) {
            inputs.reverse();
        }
        let is_ordered = direction.is_some() || nearest.is_some() || !keys.is_empty();
        let kind = match &nearest {
            _ if inputs.is_empty() => NodeKind::Values { rows: Vec::new().into() },
            Some(sort) if !reads_one => {
                let layout = Vec::from_iter(columns.iter().map(|col| col.id));
                NodeKind::MergeAppend { inputs, keys: vec![self.distance_key(sort, &layout)?] }
            }
            None if direction.is_none() && !keys.is_empty() => {
                self.record_rule_fired(OptimizerRule::MergeAppend);
                NodeKind::MergeAppend { inputs, keys }
            }
            _ => NodeKind::Append { inputs, selector },
        };
        let mut built = leaf_node(kind, &columns, f64::max(rows, 1.0));
        if is_ordered {
            built.order = below.order[..presorted].to_vec();
        }
        self.filter(built, later)
    }

    /// The partitions that are read, each behind its gate unless that is always open, and the estimate of their rows.
    fn put_behind_gates(&self, nodes: Vec<Node>, gates: Vec<Expr>, partitions: usize) -> Result<(Vec<Node>, f64)> {
        let mut inputs = Vec::with_capacity(nodes.len());
        let mut rows = 0.0;
        for (mut node, gate) in nodes.into_iter().zip(gates) {
            if gate == Expr::bool(true) {
                rows += node.rows;
            } else {
                rows += node.rows / (partitions as f64).sqrt();
                let (types, rows, predicate) = (node.types.clone(), node.rows, self.resolve_slots(gate, &[])?);
                node = Node { kind: NodeKind::Filter { input: Box::new(node), predicate }, types, rows };
            }
            inputs.push(node);
        }
        Ok((inputs, rows))
    }

    /// The requirements on each partition, whose rows go through the `later` conditions afterwards.
    fn partition_requirements(&self, source: &TableSource, later: &[Expr], want: &Requirements) -> Requirements {
        let mut below = Requirements::columns(want.columns.clone()).with_columns_of(later);
        let own_keys = self.leading_keys_over(&want.order, |id| source.columns.iter().any(|col| col.id == id));
        let has_all_keys = own_keys == want.order.len();
        let first = self.first_rows_before_filter(want, later.len());
        if has_all_keys || own_keys > 0 && first.is_some() {
            below.columns.extend(want.order[..own_keys].iter().flat_map(|(id, _)| self.order_key_columns(*id)));
            below.order.clone_from(&want.order);
            below.limit = if has_all_keys && later.is_empty() { want.limit.clone() } else { None };
            // SKIP LOCKED reads the first rows, but can promise no limit.
            below.expected = if source.lock.is_some() { want.expected } else { first };
            below.saving = want.saving;
        }
        below
    }

    /// A join that looks up the rows of a partitioned table for each left row, in the partitions that can hold them.
    pub(in crate::optimizer) fn look_up_partitions(
        &mut self,
        left: BuiltNode,
        (source, conjuncts): (TableSource, Vec<Expr>),
        needed: &BTreeSet<ColId>,
        (kind, rows): (JoinKind, f64),
    ) -> Result<BuiltNode> {
        self.outer.push(left.layout.clone());
        let right = self.plan_partitioned_scan(source, conjuncts, &Requirements::columns(needed.clone()));
        self.outer.pop();
        self.build_nested_loop_join(left, right?, kind, Vec::new(), rows, true)
    }

    /// The rows of one partition that meet the conditions, under the column ids of its parent.
    fn partition_rel(&mut self, parent: &TableSource, table: &Arc<Table>, conjuncts: &[Expr]) -> Rel {
        let places = table.column_positions_in(&parent.table);
        let mut col = |(place, column): (&Option<usize>, &crate::catalog::Column)| match place {
            Some(place) => parent.columns[*place].clone(),
            None => Col { id: self.new_col(), ty: column.ty.clone() },
        };
        let columns: Vec<Col> = places.iter().zip(&table.columns).map(&mut col).collect();
        let lacking = parent.columns.iter().filter(|col| !columns.contains(col));
        // A partition with a primary key of its own has no row id.
        let lacking: Vec<_> = lacking.map(|col| (col.clone(), Expr::literal(Value::Int8(0), col.ty.clone()))).collect();
        let reads_lacking = |condition: &Expr| lacking.iter().any(|(col, _)| columns_of(condition).contains(&col.id));
        let (above, conjuncts): (Vec<Expr>, Vec<Expr>) = conjuncts.iter().cloned().partition(reads_lacking);
        let alias = if parent.alias == parent.table.name { table.name.clone() } else { parent.alias.clone() };
        let mut rel =
            Rel::Table { table: table.clone(), columns, alias, lock: parent.lock, view: None, has_policy_fence: false };
        if !conjuncts.is_empty() {
            rel = Rel::Filter { input: Box::new(rel), predicate: Expr::and(conjuncts) };
        }
        if !lacking.is_empty() {
            rel = Rel::Extend { input: Box::new(rel), columns: lacking };
        }
        if !above.is_empty() {
            rel = Rel::Filter { input: Box::new(rel), predicate: Expr::and(above) };
        }
        rel
    }
}

/// Whether the partitions give rows in this order when they are read from the last to the first; `None` if neither way does.
fn partition_scan_direction(split: &PartitionedTable, columns: &[Col], order: &ScanOrder) -> Option<bool> {
    let ([Expr::Column { slot, .. }], &(first, descending)) = (split.keys.as_slice(), order.first()?) else {
        return None;
    };
    let is_ranges =
        split.partitioning.strategy == PartitionStrategy::Range && split.partitioning.can_prune_by_comparison();
    let is_ranges = is_ranges && split.partitioning.keys[0].order.is_none();
    (is_ranges && split.partitioning.default_partition().is_none() && columns[*slot].id == first).then_some(descending)
}

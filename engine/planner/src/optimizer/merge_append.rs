//! The first rows of UNION ALL or of a partitioned table, in an order: each input gives its own first rows, and these
//! are merged.
//!
//! ```text
//!   ORDER BY day LIMIT 5      Merge Append ─┬─ Index Scan (day), Limit: 5
//!                                           └─ Top-N Sort ── Seq Scan
//! ```
//! If no input has even the first key, the inputs are appended, and one sort above them runs in columns.

use super::build::{BuiltNode, Planner, Requirements, leaf_node};
use super::order::locks_or_has_effects;
use super::scan::access::common_prefix_length;
use super::set::append_node;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Query, Rel};
use crate::plan::{Node, NodeKind, SetOperation, SortKey};
use quorate_types::error::Result;

/// An input of an append.
pub(super) struct AppendInput {
    pub(super) node: Node,
    /// The number of leading keys of the wanted order that its rows have.
    pub(super) presorted: usize,
}

impl Planner {
    /// The requirements on a UNION ALL below a filter with so many `conjuncts`, if a merge of its branches may save
    /// reading.
    pub(super) fn merge_requirements(
        &self,
        columns: &[Col],
        conjuncts: usize,
        want: &Requirements,
    ) -> Option<Requirements> {
        let own_keys = self.leading_keys_over(&want.order, |id| columns.iter().any(|col| col.id == id));
        if own_keys == 0 || !self.allows(OptimizerRule::MergeAppend) {
            return None;
        }
        let expected = Some(self.first_rows_before_filter(want, conjuncts)?);
        let limit = if conjuncts == 0 && own_keys == want.order.len() { want.limit.clone() } else { None };
        Some(Requirements { order: want.order.clone(), limit, expected, ..Requirements::default() })
    }

    /// Plans a UNION ALL for the [`Planner::merge_requirements`].
    pub(super) fn merge_branches(
        &mut self,
        branches: [Query; 2],
        columns: &[Col],
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let [left, right] = branches;
        let inputs = vec![self.ordered_branch(left, columns, want)?, self.ordered_branch(right, columns, want)?];
        let (sides, keys) = self.sort_inputs_alike(inputs, columns, want)?;
        let rows = sides.iter().map(|side| side.rows).sum();
        if keys.is_empty() {
            return Ok(leaf_node(append_node(sides), columns, rows));
        }
        self.record_rule_fired(OptimizerRule::MergeAppend);
        let mut inputs = Vec::new();
        for side in sides {
            match side.kind {
                // A long chain is nested to the left: its list is taken over, not copied.
                NodeKind::MergeAppend { inputs: more, keys: own } if inputs.is_empty() && own == keys => inputs = more,
                _ => inputs.push(side),
            }
        }
        let order = want.order[..keys.len()].to_vec();
        Ok(BuiltNode { order, ..leaf_node(NodeKind::MergeAppend { inputs, keys }, columns, rows) })
    }

    fn ordered_branch(&mut self, branch: Query, columns: &[Col], want: &Requirements) -> Result<AppendInput> {
        // A union in a chain looks at its own branches.
        if !is_union_all(&branch.rel) && locks_or_has_effects(&branch.rel) {
            return Ok(AppendInput { node: self.query(branch, None)?.node, presorted: 0 });
        }
        let own = |id: ColId| columns.iter().position(|col| col.id == id).map(|place| branch.columns[place].expr());
        let order = self.order_of_originals(&want.order, &own);
        let below = Requirements { columns: branch.columns.iter().map(|col| col.id).collect(), order, ..want.clone() };
        let built = self.build(branch.rel, Vec::new(), &below)?;
        let presorted = common_prefix_length(&built.order, &below.order);
        Ok(AppendInput { node: self.project_to(built, &branch.columns)?.node, presorted })
    }

    /// Sorts the inputs that lack keys of the wanted order. Returns the inputs, and the keys that all of them have
    /// then; none if no input had any.
    pub(super) fn sort_inputs_alike(
        &mut self,
        inputs: Vec<AppendInput>,
        columns: &[Col],
        want: &Requirements,
    ) -> Result<(Vec<Node>, Vec<SortKey>)> {
        let (layout, types): (Vec<ColId>, Vec<_>) = columns.iter().map(|col| (col.id, col.ty.clone())).unzip();
        let mut keys = Vec::new();
        if inputs.iter().any(|input| input.presorted > 0) {
            keys = self.sort_keys_over(&want.order, &layout, &types)?;
        }
        // An expression may fail for a row that an operator above drops, unless an index has computed it before.
        let shared = inputs.iter().map(|input| input.presorted).min().unwrap_or(0);
        keys.truncate(shared.max(self.leading_column_keys(&want.order)));
        let limit = if keys.len() == want.order.len() { want.limit.clone() } else { None };
        let sort = |AppendInput { node, presorted }| match presorted < keys.len() {
            true => self.sort_node(node, keys.clone(), presorted, limit.clone()),
            false => node,
        };
        Ok((inputs.into_iter().map(sort).collect(), keys))
    }
}

fn is_union_all(mut rel: &Rel) -> bool {
    while let Rel::Filter { input, .. } = rel {
        rel = input;
    }
    matches!(rel, Rel::SetOp { operation: SetOperation::Union, all: true, .. })
}

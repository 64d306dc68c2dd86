//! DISTINCT and the set operations.

use super::build::{BuiltNode, Planner, Requirements, leaf_node};
use super::order::locks_or_has_effects;
use super::scan::access::ScanOrder;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Query, Rel, columns_of, renumber};
use crate::plan::{Expr, Node, NodeKind, SetOperation};
use quorate_types::Type;
use quorate_types::error::Result;
use std::collections::BTreeSet;

impl Planner {
    pub(super) fn distinct(
        &mut self,
        input: Rel,
        columns: Vec<Col>,
        on: Option<Vec<Expr>>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let ids: BTreeSet<ColId> = columns.iter().map(|col| col.id).collect();
        let Some(on) = on else { return self.distinct_rows(input, columns, conjuncts, want) };
        let goes_down = |it: &Expr| holds_for_whole_groups(it, &on, &|id| input.has_visible_column(id));
        let (down, conjuncts): (Vec<Expr>, Vec<Expr>) = conjuncts.into_iter().partition(goes_down);
        let skipping = self.skip_scan_requirements(&input, &down, &on, 1.0);
        let below = Requirements::columns(want.columns.union(&ids).copied().collect())
            .with_columns_of(&on)
            .with_columns_of(&conjuncts);
        let below = match (&skipping, self.first_rows_before_filter(want, conjuncts.len())) {
            (Some(skipping), _) => Requirements { expected: skipping.expected, saving: skipping.saving, ..below },
            // The sort below has an order of its own, and looks whether the wanted one begins like it.
            (None, Some(first)) if !locks_or_has_effects(&input) => {
                let rows = first * self.group_size(&input, &on).map_or(1.0, |size| size.rows);
                Requirements { order: want.order.clone(), expected: Some(rows), ..below }
            }
            (None, _) => below,
        };
        let mut built = self.build(input, down, &below)?;
        if skipping.is_some() {
            self.apply_skip_scan(&mut built, &on, None);
        }
        let (types, rows) = (built.node.types.clone(), self.estimator.estimate_groups(&on, built.node.rows));
        let on = self.resolve_all_slots(on, &built.layout)?;
        let kind = NodeKind::Distinct { input: Box::new(built.node), on: Some(on) };
        self.filter(BuiltNode { node: Node { kind, types, rows }, layout: built.layout, order: built.order }, conjuncts)
    }

    fn distinct_rows(
        &mut self,
        input: Rel,
        columns: Vec<Col>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let mut ids = BTreeSet::new();
        let unique: Vec<Col> = columns.into_iter().filter(|col| ids.insert(col.id)).collect();
        // The first distinct rows in an order are the first groups.
        if !want.order.is_empty() && self.first_rows(want).is_some() {
            let groups: Vec<(Col, Expr)> = unique.iter().map(|col| (col.clone(), col.expr())).collect();
            if self.first_groups(&input, &groups, 0, want).is_some() {
                return self.aggregate(input, groups, Vec::new(), Vec::new(), conjuncts, want);
            }
        }
        // A condition over compared columns holds for all repetitions of a row.
        let (down, here): (Vec<Expr>, Vec<Expr>) =
            conjuncts.into_iter().partition(|conjunct| !has_subquery(conjunct) && !conjunct.is_volatile());
        let keys: Vec<Expr> = unique.iter().map(Col::expr).collect();
        let skipping = self.skip_scan_requirements(&input, &down, &keys, 1.0);
        let skips = skipping.is_some();
        let mut built = self.build(input, down, &Requirements { columns: ids, ..skipping.unwrap_or_default() })?;
        if skips {
            self.apply_skip_scan(&mut built, &keys, None);
        }
        let built = self.project_to(built, &unique)?;
        let (types, rows) = (built.node.types.clone(), self.estimator.estimate_groups(&keys, built.node.rows));
        let kind = NodeKind::Distinct { input: Box::new(built.node), on: None };
        self.filter(BuiltNode { node: Node { kind, types, rows }, layout: built.layout, order: ScanOrder::new() }, here)
    }

    /// Moves the conjuncts over the `columns` of a set operation into both its branches, as far as they mean the same
    /// there.
    pub(super) fn push_into_branches(
        &mut self,
        (operation, all): (SetOperation, bool),
        conjuncts: &mut Vec<Expr>,
        columns: &[Col],
        branches: [&mut Query; 2],
    ) {
        if conjuncts.is_empty() {
            return;
        }
        let fits = |id: &ColId| {
            let place = columns.iter().position(|col| col.id == *id);
            place.is_none_or(|place| branches.iter().all(|branch| branch.columns[place].ty == columns[place].ty))
        };
        let keys: Vec<Expr> = columns.iter().map(Col::expr).collect();
        let keeps_equal_rows_together =
            |it: &Expr| holds_for_whole_groups(it, &keys, &|id| columns.iter().any(|col| col.id == id));
        let means_the_same = |it: &Expr| match (operation, all) {
            (SetOperation::Union, true) => true,
            (SetOperation::Union, false) => keeps_equal_rows_together(it),
            // In a branch, the condition also meets the rows that the operation removes.
            _ => keeps_equal_rows_together(it) && it.cannot_fail(),
        };
        let moves =
            |it: &Expr| !has_subquery(it) && !it.is_volatile() && columns_of(it).iter().all(fits) && means_the_same(it);
        let (down, here): (Vec<Expr>, Vec<Expr>) = std::mem::take(conjuncts).into_iter().partition(moves);
        *conjuncts = here;
        if down.is_empty() {
            return;
        }
        self.record_rule_fired(OptimizerRule::UnionPushdown);
        for branch in branches {
            let mut predicate = Expr::and(down.clone());
            let own = |id| columns.iter().position(|col| col.id == id).map_or(id, |place| branch.columns[place].id);
            renumber(&mut predicate, &own);
            let input = std::mem::replace(&mut branch.rel, Rel::Values { rows: Vec::new(), columns: Vec::new() });
            branch.rel = Rel::Filter { input: Box::new(input), predicate };
        }
    }

    /// With `limit`, at most that many rows of each side are read.
    pub(super) fn set_op(
        &mut self,
        operation: SetOperation,
        all: bool,
        left: Query,
        right: Query,
        columns: Vec<Col>,
        limit: Option<Expr>,
    ) -> Result<BuiltNode> {
        let left = self.query(left, limit.clone())?.node;
        let right = self.query(right, limit)?.node;
        let rows = left.rows + right.rows;
        if operation == SetOperation::Union && all {
            return Ok(leaf_node(append_node(vec![left, right]), &columns, rows));
        }
        let kind = NodeKind::SetOp { operation, all, left: Box::new(left), right: Box::new(right) };
        Ok(leaf_node(kind, &columns, rows))
    }
}

/// The rows of the `sides` in turn.
pub(super) fn append_node(sides: Vec<Node>) -> NodeKind {
    let mut inputs = Vec::new();
    for side in sides {
        match side.kind {
            // A long chain is nested to the left: its list is taken over, not copied.
            NodeKind::Append { inputs: more, selector: None } if inputs.is_empty() => inputs = more,
            NodeKind::Append { inputs: more, selector: None } => inputs.extend(more),
            _ => inputs.push(side),
        }
    }
    NodeKind::Append { inputs, selector: None }
}

/// Whether all rows with equal `keys` pass or fail a condition together. `is_of_row` tells their columns from outer
/// ones.
pub(super) fn holds_for_whole_groups(condition: &Expr, keys: &[Expr], is_of_row: &dyn Fn(ColId) -> bool) -> bool {
    // A plain comparison treats equal values alike, whatever their type.
    let is_plain = condition.is_leakproof();
    let is_fixed = |id: ColId| {
        let is_it = |key: &&Expr| matches!(key, Expr::Column { slot, .. } if *slot == id);
        keys.iter().find(is_it).is_some_and(|key| is_plain || equal_values_are_identical(key.ty()))
    };
    let is_repeatable = !has_subquery(condition) && !condition.is_volatile();
    is_repeatable && columns_of(condition).into_iter().all(|id| is_fixed(id) || !is_of_row(id))
}

/// Whether equal values are identical. A condition can distinguish `1.0` from `1.00`.
fn equal_values_are_identical(ty: &Type) -> bool {
    ty.is_integer()
        || matches!(
            ty,
            Type::Bool
                | Type::Text
                | Type::Varchar(_)
                | Type::Uuid
                | Type::Date
                | Type::Timestamp(_)
                | Type::Timestamptz(_)
        )
}

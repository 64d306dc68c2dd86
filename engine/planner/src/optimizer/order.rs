//! Orders, and the first rows in them. Under a LIMIT, rows that have only the first keys of the wanted order are still
//! useful: the operator above handles one group of ties at a time, and stops early.
//!
//! ```text
//!   ORDER BY buyer, amount LIMIT 10            Incremental Sort ── Index Scan (buyer)
//!   GROUP BY buyer ORDER BY buyer LIMIT 10     GroupAggregate ── Index Scan (buyer)
//! ```
//! A key of an order is a column, or an expression with an id of its own (`scan/computed.rs`). A key that no scan can
//! provide has an id that stands for nothing.
//!
//! Invariant: a relation is asked for the whole order, never for a prefix alone. A limit holds only for rows in that
//! whole order, so it cannot cut a group of ties.

use super::build::{BuiltNode, Planner, Requirements, ScanSaving};
use super::scan::access::{ScanOrder, common_prefix_length};
use crate::plan::analysis::implication::cast_preserves_values;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{Expr, Node, NodeKind, SortKey, cost};
use quorate_types::error::Result;
use quorate_types::{Type, meter};
use std::collections::BTreeSet;

/// The estimated size of the groups that the rows of a relation make by some columns.
#[derive(Clone, Copy)]
pub(super) struct GroupSize {
    /// The rows of one group.
    pub(super) rows: f64,
    /// The rows of all groups, before any condition.
    pub(super) total: f64,
}

/// The column of a table whose values a column of a relation has.
pub(super) struct StoredColumn {
    pub(super) distinct: f64,
    /// Whether it is a key of an ordered index.
    pub(super) is_indexed: bool,
}

impl Planner {
    /// The number of rows after which the operators above stop, if it pays to give these rows early.
    pub(super) fn first_rows(&self, want: &Requirements) -> Option<f64> {
        match want.saving {
            ScanSaving::OrderPrefix if self.options.optimizer => self.expected_rows_read(want),
            _ => None,
        }
    }

    /// Like [`Planner::first_rows`], for the input of a filter with so many `conjuncts`.
    pub(super) fn first_rows_before_filter(&self, want: &Requirements, conjuncts: usize) -> Option<f64> {
        self.first_rows(want).map(|first| first / cost::DEFAULT_FILTER_SELECTIVITY.powi(conjuncts.min(3) as i32))
    }

    /// The columns that the key of an order reads.
    pub(super) fn order_key_columns(&self, id: ColId) -> BTreeSet<ColId> {
        self.indexes.order_expr(id).map_or_else(|| BTreeSet::from([id]), |(expr, _)| columns_of(expr))
    }

    /// The number of leading keys that read only columns for which `has` holds.
    pub(super) fn leading_keys_over(&self, order: &ScanOrder, has: impl Fn(ColId) -> bool) -> usize {
        let is_over = |id: ColId| match self.indexes.order_expr(id) {
            Some((expr, _)) => columns_of(expr).into_iter().all(&has),
            None => has(id),
        };
        order.iter().take_while(|(id, _)| is_over(*id)).count()
    }

    /// The number of leading keys that are columns, perhaps in a collation. Such a key cannot fail, shows no value to a
    /// routine, and is equal for equal values.
    pub(super) fn leading_column_keys(&self, order: &ScanOrder) -> usize {
        let is_column = |expr: &Expr| match expr {
            Expr::Call { args, .. } if expr.is_sort_key() => args.first().and_then(copied_column).is_some(),
            other => copied_column(other).is_some(),
        };
        order.iter().take_while(|(id, _)| self.indexes.order_expr(*id).is_none_or(|(expr, _)| is_column(expr))).count()
    }

    /// An order over the columns that those of `order` are copies of. Other keys stay as they are.
    pub(super) fn order_of_originals(
        &mut self,
        order: &ScanOrder,
        definition: &dyn Fn(ColId) -> Option<Expr>,
    ) -> ScanOrder {
        let mut original = |id: ColId| {
            let Some((written, nulls_flipped)) = self.indexes.order_expr(id) else {
                return definition(id).as_ref().and_then(copied_column).unwrap_or(id);
            };
            let mut expr = written.clone();
            expr.transform(&mut |part| {
                if let Expr::Column { slot, .. } = part
                    && let Some(copy) = definition(*slot).filter(|copy| copied_column(copy).is_some())
                {
                    *part = copy;
                }
            });
            if expr == *written { id } else { self.derived_order_id(without_lossless_casts(&expr), nulls_flipped) }
        };
        order.iter().map(|(id, descending)| (original(*id), *descending)).collect()
    }

    /// The leading keys of an order that can be computed from rows with this layout, over its slots.
    pub(super) fn sort_keys_over(&self, order: &ScanOrder, layout: &[ColId], types: &[Type]) -> Result<Vec<SortKey>> {
        let mut keys = Vec::new();
        for &(id, descending) in &order[..self.leading_keys_over(order, |id| layout.contains(&id))] {
            let (expr, nulls_flipped) = match (self.indexes.order_expr(id), layout.iter().position(|it| *it == id)) {
                (Some((expr, nulls_flipped)), _) => (self.resolve_slots(expr.clone(), layout)?, nulls_flipped),
                (None, Some(slot)) => (Expr::column(slot, types[slot].clone()), false),
                (None, None) => break,
            };
            keys.push(SortKey { expr, descending, nulls_first: descending != nulls_flipped });
        }
        Ok(keys)
    }

    /// The number of leading keys of `order` that the rows have, if that lets an operator stop soon after the `first`
    /// rows. Otherwise none, since an operator that reads all rows is faster in columns.
    pub(super) fn presorted_keys(&self, built: &BuiltNode, order: &ScanOrder, first: f64) -> usize {
        let common = common_prefix_length(&built.order, order);
        let has_small_groups = self.distinct_order_values(&order[..common]) * cost::MAX_EARLY_STOP_SHARE > 1.0;
        let stops_early = first < built.node.rows * cost::MAX_EARLY_STOP_SHARE;
        if has_small_groups && (stops_early || built.node.rows < cost::SMALL_TABLE_ROWS) { common } else { 0 }
    }

    /// The number of different values of these keys in their tables; infinite if one of them is of no table.
    pub(super) fn distinct_order_values(&self, keys: &[(ColId, bool)]) -> f64 {
        let distinct = |id| self.estimator.distinct_values(&Expr::column(id, Type::Unknown)).unwrap_or(f64::INFINITY);
        keys.iter().flat_map(|(id, _)| self.order_key_columns(*id)).map(distinct).product()
    }

    /// A sort of rows that are in the order of the first `presorted` keys.
    pub(super) fn sort_node(&mut self, input: Node, keys: Vec<SortKey>, presorted: usize, limit: Option<Expr>) -> Node {
        let presorted = if self.allows(OptimizerRule::IncrementalSort) { presorted } else { 0 };
        if presorted > 0 {
            self.record_rule_fired(OptimizerRule::IncrementalSort);
        }
        let types = input.types.clone();
        let rows = input.rows;
        Node { kind: NodeKind::Sort { input: Box::new(input), keys, presorted, limit }, types, rows }
    }

    /// The rows in the wanted order, if they have its columns.
    pub(super) fn sort_if_possible(&mut self, built: BuiltNode, want: &Requirements) -> Result<BuiltNode> {
        let keys = self.sort_keys_over(&want.order, &built.layout, &built.node.types)?;
        if keys.len().min(self.leading_column_keys(&want.order)) < want.order.len() {
            return Ok(built);
        }
        let presorted = self.first_rows(want).map_or(0, |first| self.presorted_keys(&built, &want.order, first));
        let node = self.sort_node(built.node, keys, presorted, want.limit.clone());
        Ok(BuiltNode { node, layout: built.layout, order: want.order.clone() })
    }

    /// The table column behind a column of a relation that has not been planned yet. Of a union, the first branch
    /// counts.
    pub(super) fn stored_column(&self, input: &Rel, mut id: ColId) -> Option<StoredColumn> {
        let mut found = None;
        input.walk(&mut |rel| {
            meter::spend_or_unwind(1);
            let place_in = |columns: &[Col]| columns.iter().position(|col| col.id == id);
            match rel {
                Rel::Extend { columns, .. } | Rel::Aggregate { groups: columns, .. } => {
                    id = definition_of(id, columns).and_then(copied_column).unwrap_or(id);
                }
                Rel::SetOp { left, columns, .. } => id = place_in(columns).map_or(id, |place| left.columns[place].id),
                Rel::Table { table, columns, .. } => {
                    let Some(place) = place_in(columns) else { return };
                    let mut ordered = table.all_indexes().filter(|index| index.method.is_ordered());
                    let column = table.columns[place].id;
                    found = Some(StoredColumn {
                        distinct: self.estimator.profile(table).distinct_values(table, column),
                        is_indexed: ordered.any(|index| index.columns.iter().any(|key| key.column == column)),
                    });
                }
                _ => {}
            }
        });
        found
    }

    /// The groups of a relation that has not been planned yet; `None` if no key is a stored column. A join counts with
    /// the rows of its largest table.
    pub(super) fn group_size<'e>(&self, input: &Rel, keys: impl IntoIterator<Item = &'e Expr>) -> Option<GroupSize> {
        let stored = keys.into_iter().filter_map(|key| self.stored_column(input, copied_column(key)?));
        let groups = stored.map(|column| column.distinct).reduce(|groups, distinct| groups * distinct)?;
        let mut total = 1.0_f64;
        input.walk(&mut |rel| {
            if let Rel::Table { table, .. } = rel {
                total = total.max(self.estimator.profile(table).rows);
            }
        });
        Some(GroupSize { rows: (total / groups).max(1.0), total })
    }
}

/// Whether the operators above can stop early on rows in the order `provided`.
pub(super) fn can_stop_early(provided: &ScanOrder, want: &Requirements) -> bool {
    let common = common_prefix_length(provided, &want.order);
    common == want.order.len() || common > 0 && want.saving == ScanSaving::OrderPrefix
}

/// Whether a relation locks rows or has effects. The operators above must then read as much of it as the query says.
pub(super) fn locks_or_has_effects(rel: &Rel) -> bool {
    let mut locks = false;
    rel.walk(&mut |rel| locks |= matches!(rel, Rel::Lock { .. }));
    locks || rel.has_effects()
}

/// The expression of a column that is one of the `computed` ones.
pub(super) fn definition_of(id: ColId, computed: &[(Col, Expr)]) -> Option<&Expr> {
    meter::spend_or_unwind(computed.len() / 16);
    computed.iter().find(|(col, _)| col.id == id).map(|(_, expr)| expr)
}

/// The column whose values and order an expression has.
pub(super) fn copied_column(expr: &Expr) -> Option<ColId> {
    if let Expr::Column { slot, .. } = without_lossless_casts(expr) { Some(*slot) } else { None }
}

fn without_lossless_casts(mut expr: &Expr) -> &Expr {
    while let Expr::Cast { input, to, .. } = expr
        && cast_preserves_values(input.ty(), to)
    {
        expr = input;
    }
    expr
}

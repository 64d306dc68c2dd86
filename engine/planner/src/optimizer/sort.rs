//! ORDER BY. The input is asked for the order. If it has all of it, no sort is needed; if it has a prefix and only the
//! first rows are read, the sort is incremental (`order.rs`). A distance may be served by a vector index.

use super::build::{BuiltNode, Planner, Requirements};
use super::order::{can_stop_early, definition_of};
use super::scan::access;
use crate::plan::logical::Rel;
use crate::plan::{Expr, SortKey};
use quorate_types::error::Result;
use std::collections::BTreeSet;

/// A column decides nothing the second time that it is a key, and no index would have both keys.
fn without_repeated_columns(mut keys: Vec<SortKey>, input: &Rel) -> Vec<SortKey> {
    let computed = if let Rel::Extend { columns, .. } = input { &columns[..] } else { &[] };
    let mut seen = BTreeSet::new();
    keys.retain(|key| match key.expr {
        Expr::Column { slot, .. } => match definition_of(slot, computed) {
            Some(Expr::Column { slot: original, .. }) => seen.insert(*original),
            _ => seen.insert(slot),
        },
        _ => true,
    });
    keys
}

impl Planner {
    pub(super) fn sort(
        &mut self,
        mut input: Rel,
        keys: Vec<SortKey>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let keys = if self.options.optimizer { without_repeated_columns(keys, &input) } else { keys };
        // The order to ask for. Its leading keys alone are of use only if the operators above stop early.
        let mut order = self.index_order(&keys, &input);
        let has_all_keys = order.len() == keys.len();
        let stops_early = !order.is_empty() && can_stop_early(&order, want);
        let first = if stops_early { self.first_rows(want) } else { None };
        if !has_all_keys && first.is_some() {
            // No scan provides the next key.
            order.push((self.new_col(), false));
        }
        let order = (self.options.optimizer && (has_all_keys || first.is_some())).then_some(order);
        // The first rows in another order may be any rows of this one.
        let fits =
            want.order.is_empty() || order.as_ref().is_some_and(|order| access::satisfies_order(order, &want.order));
        let mut limit = if fits { want.limit.clone() } else { None };
        // A vector index may give the rows, or a page of them.
        let ranked = limit
            .as_ref()
            .filter(|_| conjuncts.is_empty())
            .and_then(|it| self.push_limit_below_rank(&keys, &mut input, it));
        let page = self.take_page(&keys, limit.as_ref());
        if let (Some(distance), Some(page)) = (ranked, &page) {
            let built = self.ranked_page(input, page.clone(), distance, want)?;
            return Ok(BuiltNode { order: order.unwrap_or_default(), ..built });
        }
        let nearest = match &limit {
            Some(limit) => self.nearest_order(&keys, &mut input, limit, page.as_ref().map_or(limit, |it| &it.size))?,
            None => None,
        };
        let columns = want.columns.clone();
        let below = match nearest {
            Some(order) => {
                // Each page has the plan of the first.
                let expected =
                    page.as_ref().map(|it| self.estimator.limit_rows(&it.size)).or(self.expected_rows_read(want));
                Requirements { order, limit: limit.clone(), expected, ..Requirements::columns(columns) }
            }
            None => Requirements {
                columns,
                order: order.clone().unwrap_or_default(),
                limit: if order.is_some() && has_all_keys { limit.clone() } else { None },
                expected: first.or(want.expected.filter(|_| fits && order.is_some())),
                skipped: want.skipped,
                saving: want.saving,
            },
        };
        let below = below.with_columns_of(keys.iter().map(|key| &key.expr));
        let mut built = self.build(input, conjuncts, &below)?;
        if order.as_ref().is_some_and(|order| access::satisfies_order(&built.order, order)) {
            return Ok(built);
        }
        let page = page.filter(|_| {
            self.nearest_sort(&below.order).is_some() && access::satisfies_order(&built.order, &below.order)
        });
        if let Some(first) = keys.first() {
            built = self.limit_nearest_rows(built, &below.order, &first.expr)?;
        }
        // The rows need a sort.
        let mut lifted = Vec::with_capacity(keys.len());
        for key in keys {
            lifted.push(SortKey { expr: self.lift_subqueries(key.expr, &mut built)?, ..key });
        }
        let mut slotted = Vec::with_capacity(lifted.len());
        for key in lifted {
            slotted.push(SortKey { expr: self.resolve_slots(key.expr, &built.layout)?, ..key });
        }
        if let Some(page) = page {
            (built, limit) = (self.cut_page(built, page, &mut slotted), None);
        }
        let order = order.unwrap_or_default();
        let presorted = first.map_or(0, |first| self.presorted_keys(&built, &order, first));
        Ok(BuiltNode { node: self.sort_node(built.node, slotted, presorted, limit), layout: built.layout, order })
    }
}

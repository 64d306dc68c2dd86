//! Window functions. A condition on the partition's columns holds for whole partitions and goes below; all others stay above.

use super::build::{Built, Planner, Want, has_subquery};
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{Expr, Node, NodeKind, Window};
use quorate_types::Type;
use quorate_types::error::Result;
use std::collections::BTreeSet;

impl Planner {
    pub(super) fn window(
        &mut self,
        input: Rel,
        mut window: Window,
        columns: Vec<Col>,
        conjuncts: Vec<Expr>,
        want: &Want,
    ) -> Result<Built> {
        let keys: BTreeSet<ColId> =
            window.partition.iter().filter(|key| has_one_form(key.ty())).flat_map(columns_of).collect();
        let goes_down = |it: &Expr| columns_of(it).is_subset(&keys) && !has_subquery(it) && !it.is_volatile();
        let (down, here): (Vec<Expr>, Vec<Expr>) = conjuncts.into_iter().partition(goes_down);
        let used = Want::columns(want.columns.clone()).and_exprs(&here);
        let calls = columns.into_iter().zip(std::mem::take(&mut window.calls));
        let (columns, calls): (Vec<Col>, Vec<_>) = calls.filter(|(col, _)| used.columns.contains(&col.id)).unzip();
        window.calls = calls;
        let Built { node, mut layout, order } = self.build(input, down, &used.and_exprs(window.exprs()))?;
        if columns.is_empty() {
            return self.filter(Built { node, layout, order }, here);
        }
        for expr in window.exprs_mut() {
            *expr = self.slots(expr.clone(), &layout)?;
        }
        layout.extend(columns.iter().map(|col| col.id));
        let (types, rows) =
            (node.types.iter().cloned().chain(columns.into_iter().map(|col| col.ty)).collect(), node.rows);
        let node = Node { kind: NodeKind::Window { input: Box::new(node), window }, types, rows };
        self.filter(Built { node, layout, order }, here)
    }
}

/// Whether equal values are the same value. A condition can tell `1.0` from `1.00`, which share a partition.
fn has_one_form(ty: &Type) -> bool {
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

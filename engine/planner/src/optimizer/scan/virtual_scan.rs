//! Scans of system tables: which columns, and the keys by which the executor finds the few rows that are asked for.

use super::access::ScanOrder;
use crate::catalog::VirtualTable;
use crate::optimizer::build::{BuiltNode, Planner, Requirements};
use crate::plan::analysis::safety::has_subquery;
use crate::plan::cost;
use crate::plan::logical::{Col, ColId, columns_of};
use crate::plan::{CompareOp, Expr, Node, NodeKind};
use quorate_types::error::Result;
use quorate_types::{Type, Value, is_binary_coercible};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Planner {
    pub(in crate::optimizer) fn virtual_scan(
        &mut self,
        table: Arc<VirtualTable>,
        columns: &[Col],
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let conjuncts = self.lift_uncorrelated(conjuncts)?;
        let needed = Requirements::columns(want.columns.clone()).with_columns_of(&conjuncts);
        let places: Vec<usize> =
            (0..columns.len()).filter(|place| needed.columns.contains(&columns[*place].id)).collect();
        let layout = places.iter().map(|place| columns[*place].id).collect();
        let types = places.iter().map(|place| columns[*place].ty.clone()).collect();
        let mut keys = Vec::new();
        for conjunct in &conjuncts {
            if let Some((column, values)) = as_lookup_key(conjunct, columns) {
                keys.push((column, self.resolve_all_slots(values, &[])?));
            }
        }
        let rows = if keys.is_empty() { cost::SYSTEM_TABLE_ROWS } else { cost::SYSTEM_TABLE_ROWS_PER_KEY };
        let kind = NodeKind::VirtualScan { table, columns: places, keys };
        self.filter(BuiltNode { node: Node { kind, types, rows }, layout, order: ScanOrder::new() }, conjuncts)
    }
}

/// The column that must have one of the values, if the condition says so: `a = x`, `a IN (x, y)`.
fn as_lookup_key(conjunct: &Expr, columns: &[Col]) -> Option<(usize, Vec<Expr>)> {
    let own: BTreeSet<ColId> = columns.iter().map(|col| col.id).collect();
    let place = |expr: &Expr| {
        let Expr::Column { slot, .. } = without_relabelling(expr) else { return None };
        columns.iter().position(|col| col.id == *slot)
    };
    let is_known = |expr: &Expr| columns_of(expr).is_disjoint(&own) && !has_subquery(expr) && !expr.is_volatile();
    match conjunct {
        Expr::Compare { op: CompareOp::Eq, left, right } => {
            let sides = [(left, right), (right, left)].into_iter();
            let mut keys = sides
                .filter(|(_, value)| is_known(value))
                .filter_map(|(own, value)| Some((place(own)?, vec![Expr::clone(value)])));
            keys.next()
        }
        Expr::InList { input, list, negated: false } if list.iter().all(is_known) => {
            Some((place(input)?, list.clone()))
        }
        // The pattern that psql sends for `\d name`.
        Expr::Regex { input, pattern, case_insensitive: false, negated: false } => {
            let name = pattern.as_literal()?.as_str()?.strip_prefix("^(")?.strip_suffix(")$")?;
            let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            is_plain.then_some((place(input)?, vec![Expr::literal(Value::text(name), Type::Text)]))
        }
        _ => None,
    }
}

/// The expression without casts that leave the value as it is.
fn without_relabelling(expr: &Expr) -> &Expr {
    match expr {
        Expr::Cast { input, to, .. } if is_binary_coercible(input.ty(), to) => without_relabelling(input),
        other => other,
    }
}

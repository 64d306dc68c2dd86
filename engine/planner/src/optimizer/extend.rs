//! Computed columns and set-returning functions of the select list.

use super::build::{BuiltNode, Planner, Requirements, ScanSaving};
use super::limit::apply_early_limit;
use super::order::{definition_of, locks_or_has_effects};
use super::scan::access::common_prefix_length;
use crate::plan::analysis::implication::cast_preserves_values;
use crate::plan::analysis::safety::{has_effects, has_subquery};
use crate::plan::cost;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{Expr, Node, NodeKind, TableFunction};
use quorate_types::error::Result;
use quorate_types::meter;
use std::collections::BTreeSet;

impl Planner {
    /// Plans computed columns. Conditions on them are rewritten over their definitions, if these are cheap to repeat
    /// or the keys of an index.
    pub(super) fn extend(
        &mut self,
        input: Rel,
        columns: Vec<(Col, Expr)>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let own: BTreeSet<ColId> = columns.iter().map(|(col, _)| col.id).collect();
        let (mut down, mut here) = (Vec::new(), Vec::new());
        for mut conjunct in conjuncts {
            inline_columns(&mut conjunct, &columns, &|definition| {
                is_cheap(definition) || self.is_index_key(definition, &input)
            });
            if columns_of(&conjunct).is_disjoint(&own) { down.push(conjunct) } else { here.push(conjunct) }
        }
        let used = Requirements::columns(want.columns.clone()).with_columns_of(&here).columns;
        // A volatile expression runs even if its value is not read.
        let is_needed = |(col, expr): &(Col, Expr)| used.contains(&col.id) || has_effects(expr);
        let columns: Vec<(Col, Expr)> = columns.into_iter().filter(is_needed).collect();
        let below = self.extend_input_requirements(&columns, &own, &here, want);
        let mut built = self.build(input, down, &below)?;
        if columns.is_empty() {
            return self.filter(built, here);
        }
        // Further sort keys may choose any row at the distance of the last one, so a vector search must not be cut there.
        let has_ties = self.nearest_sort(&below.order).is_some_and(|sort| sort.has_ties());
        if !has_ties && columns.iter().any(|(_, expr)| expr.is_volatile() || has_subquery(expr)) {
            built = apply_early_limit(built, &below, self.expected_rows_read(&below));
        }
        // Rows in the order of a column are in the order of its copy.
        let common = common_prefix_length(&built.order, &below.order);
        built.order[..common].copy_from_slice(&want.order[..common]);
        // Under a prefix of the order, subqueries run for the first rows and for the ties of the last one.
        let mut runs = self.rows_filtered;
        if (1..below.order.len()).contains(&common)
            && let Some(first) = self.first_rows(&below)
        {
            runs = Some(first + built.node.rows / self.distinct_order_values(&below.order[..common]));
        }
        let rows_filtered = std::mem::replace(&mut self.rows_filtered, runs);
        let mut computed = Vec::with_capacity(columns.len());
        for (col, expr) in columns {
            self.estimator.note_copy(col.id, &expr);
            let lifted = self.lift_subqueries(expr, &mut built)?;
            computed.push((col, lifted));
        }
        self.rows_filtered = rows_filtered;
        let mut exprs = Vec::new();
        let mut types = Vec::new();
        let mut layout = Vec::new();
        for (slot, id) in built.layout.iter().enumerate() {
            if used.contains(id) {
                let ty = built.node.types[slot].clone();
                exprs.push(Expr::Column { slot, ty: ty.clone() });
                types.push(ty);
                layout.push(*id);
            }
        }
        for (col, expr) in computed {
            exprs.push(self.resolve_slots(expr, &built.layout)?);
            types.push(col.ty);
            layout.push(col.id);
        }
        let built = self.project(built, exprs, types, layout);
        self.filter(built, here)
    }

    /// The requirements on the input of the needed `columns`, out of the `own` ones, below the conditions `here`.
    fn extend_input_requirements(
        &mut self,
        columns: &[(Col, Expr)],
        own: &BTreeSet<ColId>,
        here: &[Expr],
        want: &Requirements,
    ) -> Requirements {
        let mut below = Requirements {
            columns: &Requirements::columns(want.columns.clone()).with_columns_of(here).columns - own,
            order: self.order_of_originals(&want.order, &|id| definition_of(id, columns).cloned()),
            limit: if here.is_empty() { want.limit.clone() } else { None },
            expected: if here.is_empty() || self.nearest_sort(&want.order).is_some() { want.expected } else { None },
            skipped: want.skipped,
            saving: want.saving,
        };
        // A sort key such as `random()` serves the order alone, so the rows that are not read do not need it.
        let is_sort_key = |col: &Col| want.order.iter().any(|(id, _)| *id == col.id);
        if !want.order.is_empty() && columns.iter().any(|(col, expr)| has_effects(expr) && !is_sort_key(col)) {
            below.saving = ScanSaving::WholeOrder;
        } else if below.expected.is_none() && !here.is_empty() {
            below.expected = self.first_rows_before_filter(want, here.len());
        }
        below = below.with_columns_of(columns.iter().map(|(_, expr)| expr));
        // The input can provide only the keys before the first computed one.
        let passed_keys = self.leading_keys_over(&below.order, |id| !own.contains(&id));
        if passed_keys < below.order.len() {
            below.expected = if passed_keys > 0 { self.first_rows(&below) } else { None };
            below.limit = None;
            if below.expected.is_none() {
                below.order.clear();
            }
        }
        below
    }

    pub(super) fn extend_set(
        &mut self,
        input: Rel,
        functions: Vec<(Col, TableFunction, Vec<Expr>)>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let own: BTreeSet<ColId> = functions.iter().map(|(col, _, _)| col.id).collect();
        let (down, here): (Vec<Expr>, Vec<Expr>) = conjuncts
            .into_iter()
            .partition(|conjunct| columns_of(conjunct).is_disjoint(&own) && !conjunct.is_volatile());
        let mut args = functions.iter().flat_map(|(_, _, args)| args);
        let mut below =
            Requirements::columns(want.columns.clone()).with_columns_of(&here).with_columns_of(args.clone());
        // The first rows come from the first input rows, though each may give none.
        if self.leading_keys_over(&want.order, |id| !own.contains(&id)) > 0
            && let Some(first) = self.first_rows_before_filter(want, here.len())
            && !args.any(has_effects)
            && !locks_or_has_effects(&input)
        {
            below = Requirements { order: want.order.clone(), expected: Some(first), ..below };
        }
        let mut built = self.build(input, down, &below)?;
        let mut calls = Vec::with_capacity(functions.len());
        let mut added = Vec::with_capacity(functions.len());
        for (col, function, args) in functions {
            let mut lifted = Vec::with_capacity(args.len());
            for arg in args {
                lifted.push(self.lift_subqueries(arg, &mut built)?);
            }
            calls.push((function, lifted));
            added.push(col);
        }
        let mut slotted = Vec::with_capacity(calls.len());
        for (function, args) in calls {
            slotted.push((function, self.resolve_all_slots(args, &built.layout)?));
        }
        let mut types = built.node.types.clone();
        let mut layout = built.layout;
        types.extend(added.iter().map(|col| col.ty.clone()));
        layout.extend(added.iter().map(|col| col.id));
        let rows = built.node.rows * cost::DEFAULT_FUNCTION_ROWS;
        let kind = NodeKind::ProjectSet { input: Box::new(built.node), functions: slotted };
        self.filter(BuiltNode { node: Node { kind, types, rows }, layout, order: built.order }, here)
    }
}

/// Puts the definitions of computed columns into a condition, as far as they are `wanted` there.
fn inline_columns(conjunct: &mut Expr, columns: &[(Col, Expr)], wanted: &dyn Fn(&Expr) -> bool) {
    conjunct.transform(&mut |part| {
        let Expr::Column { slot, .. } = part else { return };
        meter::spend_or_unwind(columns.len() / 16);
        let definition = columns.iter().find(|(col, _)| col.id == *slot).map(|(_, expr)| expr);
        if let Some(definition) = definition.filter(|definition| wanted(definition)) {
            *part = definition.clone();
        }
    });
}

/// Whether a definition is a plain value. The branches of a union widen their columns by casts that an index sees
/// through.
fn is_cheap(definition: &Expr) -> bool {
    match definition {
        Expr::Cast { input, to, .. } => cast_preserves_values(input.ty(), to) && matches!(**input, Expr::Column { .. }),
        other => matches!(other, Expr::Column { .. } | Expr::Literal { .. } | Expr::Parameter { .. }),
    }
}

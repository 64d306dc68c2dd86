//! The values that are computed below an aggregation, once for each row.
//!
//! An aggregation cannot wait for a routine. It also evaluates arguments and sort keys separately, while a key that
//! repeats a volatile argument means the value of that argument.

use super::select::extend_with_columns;
use crate::binder::Binder;
use crate::plan::analysis::safety::{has_effects, has_subquery};
use crate::plan::logical::{Col, Rel};
use crate::plan::{AggregateCall, Expr};
use quorate_types::{CastKind, Type};

impl Binder<'_> {
    /// Adds those values to the input, and lets the keys and calls read them.
    pub(super) fn aggregate_input(
        &mut self,
        rel: Rel,
        groups: &mut [(Col, Expr)],
        aggregates: &mut [(Col, AggregateCall)],
    ) -> Rel {
        let (mut filters, mut repeated, mut values) = (Vec::new(), Vec::new(), Vec::new());
        for (_, key) in groups.iter_mut().filter(|(_, key)| key.calls_routine()) {
            *key = self.add_computed_column(key.clone(), &mut values).expr();
        }
        for (_, call) in aggregates {
            let AggregateCall { args, order_by, filter, .. } = call;
            let mut computed = |part: &Expr, into: &mut Vec<(Col, Expr)>| {
                let Some(filter) = filter.as_mut() else { return self.add_computed_column(part.clone(), into).expr() };
                // The filter is read twice from here on.
                if filter.is_volatile() || filter.calls_routine() || has_subquery(filter) {
                    *filter = self.add_computed_column(filter.clone(), &mut filters).expr();
                }
                self.add_computed_column(guard_with_filter(part.clone(), filter), into).expr()
            };
            let mut keys: Vec<&mut Expr> = order_by.iter_mut().map(|key| strip_implicit_casts(&mut key.expr)).collect();
            keys.retain(|key| has_effects(key));
            for arg in args.iter_mut().map(strip_implicit_casts) {
                if keys.iter().any(|key| **key == *arg) {
                    let column = computed(arg, &mut repeated);
                    keys.iter_mut().filter(|key| ***key == *arg).for_each(|key| **key = column.clone());
                    *arg = column;
                }
            }
            let parts = args.iter_mut().chain(order_by.iter_mut().map(|key| &mut key.expr));
            parts.filter(|part| part.calls_routine()).for_each(|part| *part = computed(part, &mut values));
            if let Some(filter) = filter.as_mut().filter(|filter| filter.calls_routine()) {
                *filter = self.add_computed_column(filter.clone(), &mut filters).expr();
            }
        }
        [filters, repeated, values].into_iter().fold(rel, extend_with_columns)
    }

    /// A column with a value that is computed once for each row of the level `home` that passes a filter.
    pub(in crate::binder) fn compute_once_per_row(&mut self, home: usize, value: Expr, filter: Option<&Expr>) -> Expr {
        let col = self.new_col(value.collation_derivation().apply_to_type(value.declared_ty()));
        if let Some(level) = self.levels.get_mut(home) {
            level.per_row.push((col.clone(), filter.into_iter().fold(value, guard_with_filter)));
        }
        col.expr()
    }
}

/// A value that is not evaluated for the rows that a filter drops.
fn guard_with_filter(value: Expr, filter: &Expr) -> Expr {
    let ty = value.collated_ty();
    Expr::Case { branches: vec![(filter.clone(), value)], otherwise: None, ty }
}

/// An argument or a sort key without the casts and collations that the binder has put around it.
pub(in crate::binder) fn strip_implicit_casts(mut expr: &mut Expr) -> &mut Expr {
    loop {
        let is_wrapper = match &*expr {
            Expr::Cast { kind, .. } => *kind == CastKind::Implicit || expr.as_collate().is_some(),
            // The sort key of a row.
            Expr::Share { value, body } => matches!(value.ty(), Type::Row(_)) && !has_effects(body),
            other => other.is_sort_key(),
        };
        if !is_wrapper {
            return expr;
        }
        expr = match expr {
            Expr::Cast { input, .. } | Expr::Share { value: input, .. } => input,
            Expr::Call { args, .. } => &mut args[0],
            other => return other,
        };
    }
}

//! Copies of expressions. Binder and optimizer repeat expressions in many places, and copies of copies grow exponentially, so
//! each node of a copy counts as memory of the statement.

use crate::plan::Expr;
use crate::plan::logical::{Col, Rel};
use quorate_types::{meter, stack};

/// Copies the listed variants field by field, and the others by the arms that follow.
macro_rules! copy_fields {
    ($expr:expr, [$($variant:ident { $($field:ident),+ },)+], $($arms:tt)+) => {
        match $expr {
            $(Expr::$variant { $($field),+ } => Expr::$variant { $($field: Clone::clone($field)),+ },)+
            $($arms)+
        }
    };
}

impl Clone for Expr {
    fn clone(&self) -> Expr {
        meter::count_bytes(size_of::<Expr>());
        stack::with_enough_stack(|| {
            copy_fields!(self, [
                Literal { value, ty },
                Column { slot, ty },
                Outer { depth, slot, ty },
                Parameter { index, ty },
                Init { index, ty },
                Cast { input, to, kind },
                Checked { input, rules, ty },
                IsNull { input, negated },
                IsTruth { input, value, negated },
                Compare { op, left, right },
                Distinct { left, right, negated },
                Binary { op, left, right, ty },
                Negate { input, ty },
                Like { input, pattern, escape, case_insensitive, negated },
                Regex { input, pattern, case_insensitive, negated },
                InList { input, list, negated },
                Quantified { op, left, array, all },
                Case { branches, otherwise, ty },
                Share { value, body },
                Shared { ty },
                Coalesce { args, ty },
                Call { function, args, ty },
                Routine { call, args, ty },
                Array { elements, ty },
                Subscript { array, indexes, ty },
                Row { fields, ty },
            ],
                Expr::Not(input) => Expr::Not(input.clone()),
                Expr::And(parts) => Expr::And(parts.clone()),
                Expr::Or(parts) => Expr::Or(parts.clone()),
                Expr::Subquery(subquery) => {
                    meter_relation_copy(&subquery.query.rel);
                    Expr::Subquery(subquery.clone())
                }
            )
        })
    }
}

/// Counts the copy of a relation and its inputs. Their expressions count themselves.
fn meter_relation_copy(rel: &Rel) {
    let mut columns = 0;
    rel.visit_own_columns(&mut |_| columns += 1);
    meter::count_bytes(size_of::<Rel>() + columns * size_of::<Col>());
    rel.visit_inputs(&mut meter_relation_copy);
}

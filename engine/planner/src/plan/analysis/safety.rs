//! Where an expression may be evaluated although the text does not ask for it there.
//!
//! ```text
//!   Leakproof    a = $1, a IS NULL       may meet rows that a policy hides
//!   Infallible   coalesce(a, 0) < b      may meet rows that another condition keeps from it
//!   Harmless     a / b, lower(a)         may be tried for an estimate or computed early, if its error is dropped or kept
//!   Other        random(), subqueries    runs where it stands
//! ```
//! One table classifies each kind of expression. The questions differ in what they allow of a part that reads no column: its
//! error does not depend on any row.

use super::implication::cast_preserves_values;
use crate::plan::logical::{SubqueryKind, columns_of};
use crate::plan::{Expr, Operator};
use quorate_function::BuiltinBody;
use quorate_types::{Type, is_binary_coercible};

/// The class of one operation, apart from its operands. Each class allows all that those after it allow.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SafetyClass {
    /// The expression reads or compares values. Row security relies on this class, so it holds only what is certain.
    Leakproof,
    /// No values that a table is likely to hold make it fail.
    Infallible,
    /// The expression is built in, has no effect, and reads nothing but its operands.
    Harmless,
    Other,
}

fn safety_class(expr: &Expr) -> SafetyClass {
    let infallible_if = |holds: bool| if holds { SafetyClass::Infallible } else { SafetyClass::Harmless };
    match expr {
        Expr::Column { .. }
        | Expr::Literal { .. }
        | Expr::Parameter { .. }
        | Expr::Init { .. }
        | Expr::Not(_)
        | Expr::And(_)
        | Expr::Or(_)
        | Expr::IsNull { .. }
        | Expr::IsTruth { .. }
        | Expr::Compare { .. }
        | Expr::Distinct { .. }
        | Expr::InList { .. }
        | Expr::Quantified { .. } => SafetyClass::Leakproof,
        Expr::Cast { input, to, .. } if cast_preserves_values(input.ty(), to) => SafetyClass::Leakproof,
        Expr::Cast { input, to, .. } => {
            let from = input.ty();
            infallible_if(
                is_binary_coercible(from, to) && to.typmod() < 0
                    || (from.is_integer() || matches!(from, Type::Numeric(_))) && *to == Type::Numeric(None)
                    || from.is_string() && *to == Type::Text,
            )
        }
        Expr::Case { .. } | Expr::Coalesce { .. } => SafetyClass::Infallible,
        Expr::Like { pattern, escape, .. } => {
            infallible_if(escape.iter().chain([pattern]).all(|operand| columns_of(operand).is_empty()))
        }
        Expr::Regex { pattern, .. } => infallible_if(columns_of(pattern).is_empty()),
        // Numerics of a declared precision are far from the limit of the type.
        Expr::Binary { op: Operator::Add | Operator::Sub | Operator::Mul, ty: Type::Numeric(_), .. } => infallible_if(
            !expr.any(&mut |part| matches!(part, Expr::Column { ty, .. } if *ty.base() == Type::Numeric(None))),
        ),
        Expr::Binary { op: Operator::JsonGet | Operator::JsonGetText | Operator::Contains, left, .. } => {
            infallible_if(*left.ty() == Type::Jsonb)
        }
        Expr::Call { function, .. } if function.is_volatile() || !matches!(function.body(), BuiltinBody::Pure(_)) => {
            SafetyClass::Other
        }
        Expr::Call { .. }
        | Expr::Binary { .. }
        | Expr::Negate { .. }
        | Expr::Share { .. }
        | Expr::Shared { .. }
        | Expr::Array { .. }
        | Expr::Subscript { .. }
        | Expr::Row { .. } => SafetyClass::Harmless,
        Expr::Outer { .. } | Expr::Checked { .. } | Expr::Routine { .. } | Expr::Subquery(_) => SafetyClass::Other,
    }
}

/// Whether the expression contains a subquery that has not been turned into an operator yet.
pub(crate) fn has_subquery(expr: &Expr) -> bool {
    expr.any(&mut |part| matches!(part, Expr::Subquery(_)))
}

/// Like [`Expr::has_effects`], with its subqueries.
pub(crate) fn has_effects(expr: &Expr) -> bool {
    let mut found = expr.has_effects();
    crate::plan::logical::subqueries_of(expr, &mut |subquery| found = found || subquery.query.rel.has_effects());
    found
}

impl Expr {
    /// Whether it may be evaluated more or less often than the text says. Subqueries are not entered.
    pub fn is_repeatable(&self) -> bool {
        !self.is_volatile() && !self.calls_routine()
    }

    /// Whether it has one value for all rows of an operator's input.
    pub(crate) fn is_same_for_all_rows(&self) -> bool {
        !self.is_volatile() && !self.any(&mut |part| matches!(part, Expr::Column { .. } | Expr::Shared { .. }))
    }

    /// Whether the planner may compute its value for an estimate.
    pub(crate) fn is_known_when_planned(&self) -> bool {
        self.is_safe_for_estimate() && !self.any(&mut |part| matches!(part, Expr::Column { .. }))
    }

    /// Whether it can neither fail nor have an effect, whatever the row holds.
    pub(crate) fn is_leakproof(&self) -> bool {
        match self {
            // The conditions of a subquery are judged where they stand.
            Expr::Subquery(subquery) if subquery.kind == SubqueryKind::Exists => true,
            Expr::Subquery(subquery) if let SubqueryKind::Quantified { left, .. } = &subquery.kind => {
                subquery.query.free_columns().is_empty() && left.iter().all(Expr::is_leakproof)
            }
            _ if safety_class(self) == SafetyClass::Leakproof => self.all_children(Expr::is_leakproof),
            _ => columns_of(self).is_empty() && !self.is_volatile(),
        }
    }

    /// Whether no row can make it fail, so that it may run on rows that the query as written would filter out first.
    pub(crate) fn cannot_fail(&self) -> bool {
        match safety_class(self) <= SafetyClass::Infallible {
            true => self.all_children(Expr::cannot_fail),
            false => columns_of(self).is_empty() && self.is_safe_for_estimate(),
        }
    }

    /// Whether it may be evaluated for an estimate: it is built in, has no effect, and reads nothing but its row.
    pub(crate) fn is_safe_for_estimate(&self) -> bool {
        !self.any(&mut |part| safety_class(part) == SafetyClass::Other || matches!(part, Expr::Init { .. }))
    }

    /// Like [`Self::is_safe_for_estimate`], but while the statement runs, when init plans have their values.
    pub(crate) fn is_safe_at_run_time(&self) -> bool {
        !self.any(&mut |part| safety_class(part) == SafetyClass::Other)
    }

    fn all_children(&self, test: fn(&Expr) -> bool) -> bool {
        let mut all = true;
        self.children(&mut |child| all = all && test(child));
        all
    }
}

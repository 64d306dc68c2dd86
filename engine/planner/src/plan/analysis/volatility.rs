//! How far the value of an expression depends on more than its row. Only immutable values may be stored in an index or in
//! a generated column.

use crate::plan::{Expr, Operator, Volatility};
use quorate_types::Type;

impl Expr {
    /// The least predictable class among the calls, casts and operators of the expression. Subqueries are not entered.
    pub fn volatility(&self) -> Volatility {
        let mut worst = Volatility::Immutable;
        self.walk(&mut |part| worst = worst.max(own_volatility(part)));
        worst
    }

    /// Whether the same row gives the same value in every session and at every time.
    pub fn is_immutable(&self) -> bool {
        self.volatility() == Volatility::Immutable
    }
}

fn own_volatility(expr: &Expr) -> Volatility {
    let is_zoned = |side: &Expr| matches!(side.ty(), Type::Timestamptz(_));
    match expr {
        Expr::Call { function, .. } => function.volatility(),
        Expr::Routine { call, .. } => call.routine.volatility,
        // A quoted literal is a constant, which stored SQL fixes when it is created.
        Expr::Cast { input, .. } if input.as_literal().is_some() && *input.ty() == Type::Unknown => {
            Volatility::Immutable
        }
        Expr::Cast { input, to, .. } => Volatility::of_cast(input.ty(), to),
        // The length of a day or month depends on the time zone.
        Expr::Binary { op: Operator::Add | Operator::Sub, .. } if is_zoned(expr) => Volatility::Stable,
        Expr::Binary { op: Operator::Concat, left, right, ty } => {
            Volatility::of_cast(left.ty(), ty).max(Volatility::of_cast(right.ty(), ty))
        }
        Expr::Subquery(_) | Expr::Init { .. } | Expr::Outer { .. } | Expr::Parameter { .. } => Volatility::Stable,
        _ => Volatility::Immutable,
    }
}

//! Arithmetic on integers in machine words. The general evaluator makes and charges a value for each step, at several times the cost.
//!
//! Invariant: it raises no error. A NULL, an overflow or a division by zero leaves the whole expression to the general evaluator.

use super::Env;
use quorate_planner::plan::{Expr, Operator};
use quorate_types::{Type, Value};

/// The levels of an expression that are tried. The general evaluator tries each of its parts again, and this bounds the stack too.
const MAX_LEVELS: usize = 8;

impl Env {
    /// The value of `expr`, if it only combines integers that exist already.
    #[inline]
    pub(super) fn integer_arithmetic(&self, expr: &Expr, row: &[Value]) -> Option<Value> {
        match expr {
            Expr::Binary { ty: Type::Int4, .. } => {
                i32::try_from(self.integer(expr, row, MAX_LEVELS)?).ok().map(Value::Int4)
            }
            Expr::Binary { ty: Type::Int8, .. } => self.integer(expr, row, MAX_LEVELS).map(Value::Int8),
            _ => None,
        }
    }

    fn integer(&self, expr: &Expr, row: &[Value], levels: usize) -> Option<i64> {
        let leaf = match expr {
            Expr::Binary { op, left, right, ty: ty @ (Type::Int4 | Type::Int8) } => {
                let left = self.integer(left, row, levels.checked_sub(1)?)?;
                let right = self.integer(right, row, levels - 1)?;
                return apply(*op, left, right)
                    .filter(|result| matches!(ty, Type::Int8) || i32::try_from(*result).is_ok());
            }
            Expr::Cast { input, to: Type::Int8, .. } if matches!(input.ty(), Type::Int2 | Type::Int4) => {
                return self.integer(input, row, levels.checked_sub(1)?);
            }
            Expr::Literal { value, .. } => value,
            Expr::Column { slot, .. } => row.get(*slot)?,
            Expr::Parameter { index, .. } => self.params.get(*index)?,
            Expr::Outer { depth, slot, .. } => self.outer.get(self.outer.len().checked_sub(*depth)?)?.get(*slot)?,
            _ => return None,
        };
        match leaf {
            Value::Int2(number) => Some(i64::from(*number)),
            Value::Int4(number) => Some(i64::from(*number)),
            Value::Int8(number) => Some(*number),
            _ => None,
        }
    }
}

fn apply(op: Operator, left: i64, right: i64) -> Option<i64> {
    match op {
        Operator::Add => left.checked_add(right),
        Operator::Sub => left.checked_sub(right),
        Operator::Mul => left.checked_mul(right),
        Operator::Div => left.checked_div(right),
        Operator::Rem => left.checked_rem(right),
        _ => None,
    }
}

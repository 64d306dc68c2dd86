//! Binary operators other than comparisons.

use super::as_array;
use quorate_function::{array, json, jsonb_text, math};
use quorate_planner::plan::{Expr, Operator};
use quorate_types::arith::{self, ArithOp};
use quorate_types::budget::{TextBuilder, ValueBudget};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, TypeContext, Value};

/// The result when a side is NULL: NULL, except for arrays: NULL is an element like others, and a missing array an
/// empty one.
fn apply_with_null_operand(op: Operator, left: &Value, right: &Value, ty: &Type) -> Result<Value> {
    match (op, left, right) {
        (Operator::ArrayCat, array @ Value::Array(_), Value::Null)
        | (Operator::ArrayCat, Value::Null, array @ Value::Array(_)) => Ok(array.clone()),
        (Operator::ArrayAppend, array, element) => array::append(array, element, ty),
        (Operator::ArrayPrepend, element, array) => array::prepend(element, array, ty),
        _ => Ok(Value::Null),
    }
}

/// `left op right`.
#[inline]
pub fn apply_operator(op: Operator, left: &Value, right: &Value, expr: &Expr, types: &TypeContext) -> Result<Value> {
    if left.is_null() || right.is_null() {
        return apply_with_null_operand(op, left, right, expr.ty());
    }
    apply_binary_operator(op, left, right, expr, types)
}

/// Neither side is NULL.
fn apply_binary_operator(op: Operator, left: &Value, right: &Value, expr: &Expr, types: &TypeContext) -> Result<Value> {
    match op {
        Operator::Add => arith::eval(ArithOp::Add, left, right, types),
        Operator::Sub => arith::eval(ArithOp::Sub, left, right, types),
        Operator::Mul => arith::eval(ArithOp::Mul, left, right, types),
        Operator::Div => arith::eval(ArithOp::Div, left, right, types),
        Operator::Rem => arith::eval(ArithOp::Rem, left, right, types),
        Operator::Pow => math::power(left, right),
        Operator::BitAnd => arith::bit_and(left, right),
        Operator::BitOr => arith::bit_or(left, right),
        Operator::BitXor => arith::bit_xor(left, right),
        Operator::ShiftLeft => arith::shift_left(left, right),
        Operator::ShiftRight => arith::shift_right(left, right),
        Operator::Concat => concat(left, right, types),
        Operator::ArrayCat => array::concat(left, right),
        Operator::ArrayAppend => array::append(left, right, expr.ty()),
        Operator::ArrayPrepend => array::prepend(left, right, expr.ty()),
        Operator::Contains => contains(left, right),
        Operator::ContainedBy => contains(right, left),
        Operator::Overlaps => overlaps(left, right),
        Operator::JsonGet | Operator::JsonGetText if let Some(text) = unparsed_jsonb_text(left, expr) => {
            jsonb_text::get_by_steps(text, std::slice::from_ref(right), op == Operator::JsonGetText)
        }
        Operator::JsonGet => json::get_by_key_or_index(left, right, false),
        Operator::JsonGetText => json::get_by_key_or_index(left, right, true),
        Operator::JsonGetPath | Operator::JsonGetPathText => {
            let path = as_array(right).map(|path| path.values()).unwrap_or_default();
            let get = if unparsed_jsonb_text(left, expr).is_some() { jsonb_text::get } else { json::get };
            get(left, path, op == Operator::JsonGetPathText)
        }
        Operator::JsonExists => json::exists(left, right),
    }
}

/// The text of a left operand of type jsonb that its scan has not parsed.
fn unparsed_jsonb_text<'v>(operand: &'v Value, expr: &Expr) -> Option<&'v str> {
    operand.as_str().filter(|_| matches!(expr, Expr::Binary { left, .. } if matches!(left.ty(), Type::Jsonb)))
}

fn concat(left: &Value, right: &Value, types: &TypeContext) -> Result<Value> {
    match (left, right) {
        (Value::Bytea(left), Value::Bytea(right)) => {
            let _budget = ValueBudget::of(left.len() + right.len())?;
            Ok(Value::bytea(&[left.as_ref(), right].concat()))
        }
        (Value::Jsonb(left), Value::Jsonb(right)) => json::concat(left, right),
        _ => {
            let mut out = TextBuilder::default();
            [left, right].into_iter().try_for_each(|side| out.push_value(side, &Type::Unknown, types))?;
            Ok(out.finish())
        }
    }
}

fn contains(whole: &Value, part: &Value) -> Result<Value> {
    match (whole, part) {
        (Value::Array(whole), Value::Array(part)) => array::contains_elements(whole, part, true).map(Value::Bool),
        (Value::Jsonb(whole), Value::Jsonb(part)) => json::contains(whole, part).map(Value::Bool),
        (Value::Json(whole), Value::Jsonb(part)) => jsonb_text::contains(whole, part).map(Value::Bool),
        _ => Err(Error::internal("@> of values that are neither arrays nor jsonb")),
    }
}

fn overlaps(left: &Value, right: &Value) -> Result<Value> {
    match (left, right) {
        (Value::Array(left), Value::Array(right)) => array::contains_elements(left, right, false).map(Value::Bool),
        _ => Err(Error::internal("&& of values that are no arrays")),
    }
}

//! Assignments that change a part of a long array. They work in place, so that a loop of them takes linear time.
//!
//! ```text
//!   a := a || x     a := array_append(a, x)     a := x || a     a := array_prepend(x, a)
//!   a := a || b     a := array_cat(a, b)        a[i] := x       a[i:j] := b
//! ```
//! In each, `a` may be a field of a variable, and on the right it may stand first in a COALESCE.
//!
//! Invariant: the result is that of the expression. The operands are evaluated once; unless they plainly fit the array, the
//! expression is computed from them in the general way, which also raises the errors.

use super::interpreter::Interpreter;
use super::statement::BodyStatement;
use super::variables::{ValueGrowth, field_at_path};
use crate::eval::field_of;
use quorate_function::syntax::{ARRAY_ASSIGN, ARRAY_ASSIGN_SLICE};
use quorate_function::value::as_array;
use quorate_planner::parser::plpgsql::{AssignmentTarget, EmbeddedSqlId};
use quorate_planner::plan::{Expr, Operator};
use quorate_types::budget::charged_bytes;
use quorate_types::error::Result;
use quorate_types::{Array, Type, Value};

/// Shorter arrays are copied faster than an edit is recognized.
const MIN_IN_PLACE_ARRAY_LEN: usize = 16;
/// Larger arrays are left to the general evaluator, which enforces the size limits.
const MAX_IN_PLACE_ARRAY_LEN: i64 = 1 << 24;

#[derive(Clone, Copy)]
enum ArrayEditKind {
    Append,
    Prepend,
    Concat,
    Element,
    Slice,
}

/// An expression that gives an array with a part changed.
struct ArrayEdit<'e> {
    kind: ArrayEditKind,
    /// The new element or elements, followed by subscripts.
    operands: &'e [Expr],
    /// The type that the new elements are computed in.
    element: &'e Type,
}

/// The change of an array's first dimension, and the position of the new elements after the change.
struct ArrayEditPosition<'v> {
    before: usize,
    after: usize,
    lower: i32,
    start: usize,
    values: &'v [Value],
}

/// Whether a value is a long array, or a row with one.
pub(super) fn has_long_array(value: &Value) -> bool {
    match value {
        Value::Array(array) => array.values().len() >= MIN_IN_PLACE_ARRAY_LEN,
        Value::Record(fields) => fields.iter().any(has_long_array),
        _ => false,
    }
}

impl Interpreter<'_, '_> {
    /// Runs an assignment in place if it is such an edit. Returns false otherwise.
    pub(super) async fn edit_array(&mut self, target: &AssignmentTarget, id: EmbeddedSqlId) -> Result<bool> {
        let (planned, slot) = (self.statement_plan(id)?, target.slot);
        let mut path = Vec::new();
        if let Some(field) = &target.field {
            let Ok((at, _)) = self.field(slot, field) else { return Ok(false) };
            path.push(at);
        }
        let Some(whole) = &planned.value else { return Ok(false) };
        let Some(edit) = recognize_array_edit(whole, (slot, &self.frame.types[slot]), &mut path) else {
            return Ok(false);
        };
        let Some(Type::Array(element)) = type_at(&self.frame.types[slot], &path).cloned() else { return Ok(false) };
        if !field_at_path(&self.env.params[slot], &path).is_some_and(has_long_array) {
            return Ok(false);
        }
        let operands = self.evaluate_operands(&planned, whole, edit.operands).await?;
        let array = field_at_path(&self.env.params[slot], &path).and_then(as_array);
        match array.and_then(|array| Some((array, edit_position(edit.kind, array, &operands)?))) {
            Some((array, placement)) => {
                let converted = |value: &Value| self.convert_and_check(value.clone(), edit.element, &element);
                let values = placement.values.iter().map(converted).collect::<Result<Vec<Value>>>()?;
                let growth = placement.growth(array, &values)?;
                self.frame
                    .variables
                    .edit_array_in_place(self.env, (slot, &path), growth, |array| placement.apply(array, values))?;
            }
            None => {
                let known = self.env.nesting.awaited.len();
                let addresses = edit.operands.iter().map(|operand| std::ptr::from_ref(operand).addr());
                self.env.nesting.awaited.extend(addresses.zip(operands));
                let value = self.env.eval(whole, &[]);
                self.env.nesting.awaited.truncate(known);
                self.assign_to_target(target, value?, whole.declared_ty())?;
            }
        }
        Ok(true)
    }

    async fn evaluate_operands(
        &mut self,
        planned: &BodyStatement,
        whole: &Expr,
        operands: &[Expr],
    ) -> Result<Vec<Value>> {
        // A paused step is taken again from its start.
        if !planned.is_plain && whole.calls_routine() {
            self.pause_before_table_access()?;
        }
        self.values_of(planned, operands).await
    }
}

/// The edit that `expr` makes of the array at `path`, or below it; `path` is extended to that array.
fn recognize_array_edit<'e>(
    expr: &'e Expr,
    (slot, declared): (usize, &Type),
    path: &mut Vec<usize>,
) -> Option<ArrayEdit<'e>> {
    use std::slice::from_ref;
    let (kind, array, operands) = match expr {
        Expr::Row { fields, ty } if type_at(declared, path) == Some(ty) => {
            let is_kept = |(at, field): &(usize, &Expr)| {
                field_of(field).is_some_and(|(row, place)| place == *at && reads_variable_at(row, slot, path))
            };
            let mut changed = fields.iter().enumerate().filter(|field| !is_kept(field));
            let (Some((at, field)), None) = (changed.next(), changed.next()) else { return None };
            path.push(at);
            return recognize_array_edit(field, (slot, declared), path);
        }
        Expr::Binary { op: Operator::ArrayAppend, left, right, .. } => {
            (ArrayEditKind::Append, &**left, from_ref(&**right))
        }
        Expr::Binary { op: Operator::ArrayCat, left, right, .. } => {
            (ArrayEditKind::Concat, &**left, from_ref(&**right))
        }
        Expr::Binary { op: Operator::ArrayPrepend, left, right, .. } => {
            (ArrayEditKind::Prepend, &**right, from_ref(&**left))
        }
        Expr::Call { function, args, .. } => match (function.name(), args.as_slice()) {
            ("array_append", [array, element]) => (ArrayEditKind::Append, array, from_ref(element)),
            ("array_prepend", [element, array]) => (ArrayEditKind::Prepend, array, from_ref(element)),
            ("array_cat", [array, other]) => (ArrayEditKind::Concat, array, from_ref(other)),
            (_, [array, rest @ ..]) if **function == ARRAY_ASSIGN => (ArrayEditKind::Element, array, rest),
            (_, [array, rest @ ..]) if **function == ARRAY_ASSIGN_SLICE => (ArrayEditKind::Slice, array, rest),
            _ => return None,
        },
        _ => return None,
    };
    reads_variable_at(unwrap_array_expr(array), slot, path).then_some(ArrayEdit {
        kind,
        operands,
        element: expr.ty().element()?,
    })
}

/// The array behind wrappers that the assignment undoes, or that do nothing to a long array.
fn unwrap_array_expr(mut array: &Expr) -> &Expr {
    loop {
        array = match array {
            Expr::Coalesce { args, .. } if let Some(first) = args.first() => first,
            Expr::Cast { input, to, .. } if is_lossless_array_cast(input.ty(), to) => input,
            _ => return array,
        };
    }
}

/// Whether a cast of arrays keeps every element as it is, and so does the cast back.
fn is_lossless_array_cast(from: &Type, to: &Type) -> bool {
    let (Some(from), Some(to)) = (from.element().map(Type::base), to.element()) else { return false };
    match (from, to) {
        (Type::Int2, Type::Int4) | (Type::Int2 | Type::Int4, Type::Int8) => true,
        (Type::Text | Type::Varchar(_), Type::Text | Type::Varchar(None)) => true,
        _ => from == to || from.same_base(to) && to.typmod() == -1,
    }
}

/// Whether `expr` reads the variable, or its field at `path`.
fn reads_variable_at(expr: &Expr, slot: usize, path: &[usize]) -> bool {
    match path.split_last() {
        None => matches!(expr, Expr::Parameter { index, .. } if *index == slot),
        Some((at, above)) => {
            field_of(expr).is_some_and(|(row, place)| place == *at && reads_variable_at(row, slot, above))
        }
    }
}

/// The type of the field at `path`; `None` below a domain, whose checks need the whole value.
fn type_at<'t>(ty: &'t Type, path: &[usize]) -> Option<&'t Type> {
    path.iter().try_fold(ty, |ty, at| if let Type::Row(row) = ty { Some(&row.fields.get(*at)?.1) } else { None })
}

/// The position of an edit in a non-empty array; `None` if the operands do not fit.
fn edit_position<'v>(kind: ArrayEditKind, array: &Array, operands: &'v [Value]) -> Option<ArrayEditPosition<'v>> {
    let ([first, inner @ ..], [new, subscripts @ ..]) = (array.dimensions(), operands) else { return None };
    let subscripts: Vec<i64> = subscripts.iter().map(Value::as_i64).collect::<Option<_>>()?;
    let at_end = ArrayEditPosition {
        before: 0,
        after: 0,
        lower: first.lower,
        start: array.values().len(),
        values: &operands[..1],
    };
    let spanning = |from: i64, to: i64, values| {
        let (lower, end) = (i64::from(first.lower), i64::from(first.lower) + i64::from(first.length));
        let (new_lower, new_end) = (lower.min(from), end.max(to + 1));
        (inner.is_empty() && new_end - new_lower <= MAX_IN_PLACE_ARRAY_LEN).then_some(ArrayEditPosition {
            before: (lower - new_lower) as usize,
            after: (new_end - end) as usize,
            lower: i32::try_from(new_lower).ok()?,
            start: (from - new_lower) as usize,
            values,
        })
    };
    let placement = match (kind, subscripts.as_slice()) {
        (ArrayEditKind::Append, _) => inner.is_empty().then_some(ArrayEditPosition { after: 1, ..at_end }),
        (ArrayEditKind::Prepend, _) => inner.is_empty().then_some(ArrayEditPosition { before: 1, start: 0, ..at_end }),
        (ArrayEditKind::Concat, _) => {
            let Some(other) = as_array(new).filter(|other| !other.values().is_empty()) else {
                return Some(ArrayEditPosition { values: &[], ..at_end });
            };
            let (rows, shape) = match other.dimensions() {
                [outer, shape @ ..] if shape.len() == inner.len() => (outer.length as usize, shape),
                shape => (1, shape),
            };
            (shape == inner).then_some(ArrayEditPosition { after: rows, values: other.values(), ..at_end })
        }
        (ArrayEditKind::Element, _) if let Some(start) = array.place(&subscripts) => {
            Some(ArrayEditPosition { start, ..at_end })
        }
        (ArrayEditKind::Element, [at]) => spanning(*at, *at, at_end.values),
        (ArrayEditKind::Slice, [from, to]) if from <= to => {
            spanning(*from, *to, as_array(new)?.values().get(..usize::try_from(to - from + 1).ok()?)?)
        }
        _ => None,
    };
    placement
        .filter(|it| i64::from(it.lower) + i64::from(first.length) + (it.before + it.after) as i64 <= i32::MAX.into())
}

impl ArrayEditPosition<'_> {
    fn growth(&self, array: &Array, values: &[Value]) -> Result<ValueGrowth> {
        let stride = array.values().len() / array.dimensions().first().map_or(1, |first| first.length as usize);
        let old = |place: usize| place.saturating_sub(self.before * stride).min(array.values().len());
        let sum = |values: &[Value]| values.iter().map(charged_bytes).sum::<Result<usize>>();
        Ok(ValueGrowth {
            added: (self.before + self.after) * stride * size_of::<Value>() + sum(values)?,
            removed: sum(&array.values()[old(self.start)..old(self.start + values.len())])?,
        })
    }

    fn apply(&self, array: &mut Array, values: Vec<Value>) {
        array.pad(self.before, self.after, self.lower);
        array.values_mut()[self.start..].iter_mut().zip(values).for_each(|(place, value)| *place = value);
    }
}

//! The conditions that an ordered index can serve: those that compare a key column with something that is known before
//! the scan starts. That is a constant, a parameter, an outer column, and for a lookup join a column of the other side.

use super::access::ScanRequirements;
use crate::plan::analysis::implication::cast_preserves_values;
use crate::plan::analysis::pattern::Pattern;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Col, columns_of};
use crate::plan::{CompareOp, Expr, cost};
use quorate_types::{Type, Value};
use std::borrow::Cow;

/// A condition that an index may serve.
pub(super) enum IndexableCondition {
    Compare(CompareOp, Expr),
    In(Vec<Expr>),
    /// Equal to an element of an array that is not known yet.
    Any(Expr),
    /// Begins with this text. The condition must still be checked.
    Prefix(String),
    /// Is the NULL of this type.
    Null(Type),
}

/// Whether and how a condition serves a column: the column's position, and the comparison with the column on the left.
pub(super) fn as_indexable_condition(
    wish: &ScanRequirements<'_>,
    conjunct: &Expr,
) -> Option<(usize, IndexableCondition)> {
    match conjunct {
        Expr::Compare { op, left, right } if *op != CompareOp::Ne => {
            if let Some(place) = key_column(wish, left)
                && is_known_before_scan(wish, right)
            {
                return Some((place, IndexableCondition::Compare(*op, Expr::clone(right))));
            }
            let place = key_column(wish, right)?;
            is_known_before_scan(wish, left).then(|| (place, IndexableCondition::Compare(op.flip(), Expr::clone(left))))
        }
        Expr::Not(input) if let Expr::Compare { op, left, right } = &**input => {
            as_indexable_condition(wish, &Expr::Compare { op: op.negate(), left: left.clone(), right: right.clone() })
        }
        Expr::InList { input, list, negated: false } => {
            let place = key_column(wish, input)?;
            list.iter()
                .all(|value| is_known_before_scan(wish, value))
                .then(|| (place, IndexableCondition::In(list.clone())))
        }
        Expr::Or(parts) => or_as_indexable_condition(wish, parts),
        Expr::Quantified { op: CompareOp::Eq, left, array, all: false } => {
            let place = key_column(wish, left)?;
            is_known_before_scan(wish, array).then(|| (place, array_as_indexable(array)))
        }
        Expr::Like { .. } | Expr::Regex { .. } | Expr::Call { .. } => {
            let (input, pattern) = Pattern::of(conjunct)?;
            let place = cast_preserves_values(input.ty(), &Type::Text).then(|| key_column(wish, input))??;
            let computed = |operand: &Expr| wish.computed.computed_value(operand, wish.estimator);
            let prefix = pattern.prefix(&|operand| wish.computed.known_value(operand).or_else(|| computed(operand)))?;
            Some((place, IndexableCondition::Prefix(prefix.text)))
        }
        // Often most rows are NULL, so this needs statistics. A row of NULLs is NULL too, but has another key.
        Expr::IsNull { input, negated: false }
            if wish.profile.statistics.is_some() && !matches!(input.ty().base(), Type::Record | Type::Row(_)) =>
        {
            Some((bare_column_position(wish.columns, input)?, IndexableCondition::Null(input.ty().clone())))
        }
        // A boolean column by itself.
        Expr::Column { ty: Type::Bool, .. } => {
            Some((key_column(wish, conjunct)?, IndexableCondition::Compare(CompareOp::Eq, Expr::bool(true))))
        }
        _ => None,
    }
}

/// Alternatives serve a column together if each is a list of values of it.
fn or_as_indexable_condition(wish: &ScanRequirements<'_>, parts: &[Expr]) -> Option<(usize, IndexableCondition)> {
    let mut column = None;
    let mut values = Vec::new();
    for part in parts {
        let (place, serves) = as_indexable_condition(wish, part)?;
        match serves {
            IndexableCondition::Compare(CompareOp::Eq, value) => values.push(value),
            IndexableCondition::In(list) => values.extend(list),
            IndexableCondition::Compare(..)
            | IndexableCondition::Any(_)
            | IndexableCondition::Prefix(_)
            | IndexableCondition::Null(_) => return None,
        }
        if *column.get_or_insert(place) != place {
            return None;
        }
    }
    Some((column?, IndexableCondition::In(values)))
}

/// The elements of an array, if they are written out.
fn array_as_indexable(array: &Expr) -> IndexableCondition {
    let list: Vec<Expr> = match array {
        Expr::Array { elements, .. } if elements.iter().all(|part| !matches!(part.ty(), Type::Array(_))) => {
            elements.clone()
        }
        Expr::Literal { value: Value::Array(array), ty } => {
            let element = ty.element().cloned().unwrap_or_else(|| array.element_type().into());
            array.values().iter().map(|value| Expr::literal(value.clone(), element.clone())).collect()
        }
        _ => Vec::new(),
    };
    if list.is_empty() { IndexableCondition::Any(array.clone()) } else { IndexableCondition::In(list) }
}

/// The position of a column of the table, or of an expression that an index has.
pub(super) fn key_column(wish: &ScanRequirements<'_>, expr: &Expr) -> Option<usize> {
    bare_column_position(wish.columns, expr).or_else(|| wish.computed.key_expr_position(expr))
}

/// The position of a column, also below a cast that keeps order and key bytes.
pub(super) fn bare_column_position(columns: &[Col], expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Column { slot, .. } => columns.iter().position(|col| col.id == *slot),
        Expr::Cast { input, to, .. } if cast_preserves_values(input.ty(), to) => bare_column_position(columns, input),
        _ => None,
    }
}

/// Whether the value is known before the scan starts.
pub(super) fn is_known_before_scan(wish: &ScanRequirements<'_>, expr: &Expr) -> bool {
    !expr.is_volatile() && !has_subquery(expr) && columns_of(expr).is_disjoint(wish.local)
}

pub(super) fn find_equal(served: &[Option<(usize, IndexableCondition)>], place: usize) -> Option<(usize, Expr)> {
    served.iter().enumerate().find_map(|(at, serves)| match serves {
        Some((column, IndexableCondition::Compare(CompareOp::Eq, value))) if *column == place => {
            Some((at, value.clone()))
        }
        _ => None,
    })
}

pub(super) fn find_null(served: &[Option<(usize, IndexableCondition)>], place: usize) -> Option<(usize, &Type)> {
    served.iter().enumerate().find_map(|(at, serves)| match serves {
        Some((column, IndexableCondition::Null(ty))) if *column == place => Some((at, ty)),
        _ => None,
    })
}

pub(super) fn find_in(served: &[Option<(usize, IndexableCondition)>], place: usize) -> Option<(usize, &[Expr])> {
    served.iter().enumerate().find_map(|(at, serves)| match serves {
        Some((column, IndexableCondition::In(list))) if *column == place => Some((at, list.as_slice())),
        _ => None,
    })
}

/// An array that the column equals an element of, and how many it has; a list too long for spans of its own is one, too.
pub(super) fn find_any(
    served: &[Option<(usize, IndexableCondition)>],
    place: usize,
) -> Option<(usize, Cow<'_, Expr>, f64)> {
    served.iter().enumerate().find_map(|(at, serves)| match serves {
        Some((column, IndexableCondition::Any(array))) if *column == place => {
            Some((at, Cow::Borrowed(array), cost::DEFAULT_ARRAY_LENGTH))
        }
        Some((column, IndexableCondition::In(list))) if *column == place => {
            let ty = list.first().map(Expr::ty).filter(|ty| ty.element().is_none())?;
            let ty = Type::array_of(ty.clone());
            Some((at, Cow::Owned(Expr::Array { elements: list.clone(), ty }), list.len() as f64))
        }
        _ => None,
    })
}

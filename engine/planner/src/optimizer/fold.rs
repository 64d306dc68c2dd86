//! Constant folding: NULL makes a strict operator NULL, FALSE decides an AND.
//!
//! ```text
//!   NULL BETWEEN 5 AND a * 3      NULL >= 5 AND NULL <= a * 3      NULL: a * 3 is never computed, and cannot overflow
//!   a * 3 > 0 AND FALSE           FALSE
//! ```
//! PostgreSQL does the same, so the same queries raise errors in both.

use crate::plan::{Expr, Operator};
use quorate_function::syntax;
use quorate_types::{Type, Value};

/// Folds an expression whose parts are folded already.
pub(super) fn fold(expr: &mut Expr) {
    if let Some(folded) = try_fold(expr) {
        *expr = folded;
    }
}

/// Folds a condition on rows: one that cannot be true is FALSE, and an alternative that is NULL is dropped.
pub(super) fn fold_condition(condition: &mut Expr) {
    let conjuncts = match &mut *condition {
        Expr::And(parts) => parts.as_mut_slice(),
        other => std::slice::from_mut(other),
    };
    // No index can serve `a = 1 OR b = NULL` while it has its second half.
    for conjunct in conjuncts {
        if let Expr::Or(alternatives) = conjunct
            && alternatives.iter().any(is_null)
        {
            alternatives.retain(|alternative| !is_null(alternative));
            fold(conjunct);
        }
    }
    let never = |part: &Expr| matches!(literal_truth_value(part), Some(None | Some(false)));
    let is_false = match &*condition {
        Expr::And(parts) => parts.iter().any(never),
        other => never(other),
    };
    if is_false {
        *condition = Expr::bool(false);
    }
}

fn is_null(expr: &Expr) -> bool {
    matches!(expr, Expr::Literal { value: Value::Null, .. })
}

/// Whether there is anything but constants in it.
fn depends_on_row(expr: &Expr) -> bool {
    expr.any(&mut |part| !matches!(part, Expr::Literal { .. }) && is_leaf(part))
}

fn is_leaf(expr: &Expr) -> bool {
    let mut parts = 0;
    expr.children(&mut |_| parts += 1);
    parts == 0
}

/// The truth value of a literal: `Some(None)` is NULL.
fn literal_truth_value(expr: &Expr) -> Option<Option<bool>> {
    match expr {
        Expr::Literal { value: Value::Null, .. } => Some(None),
        Expr::Literal { value: Value::Bool(value), .. } => Some(Some(*value)),
        _ => None,
    }
}

fn try_fold(expr: &mut Expr) -> Option<Expr> {
    let null = |ty: &Type| Some(Expr::null(ty.clone()));
    match expr {
        Expr::Compare { left, right, .. } if is_null(left) || is_null(right) => null(&Type::Bool),
        Expr::Binary { op: Operator::ArrayCat | Operator::ArrayAppend | Operator::ArrayPrepend, .. } => None,
        Expr::Binary { left, right, ty, .. } if is_null(left) || is_null(right) => null(ty),
        Expr::Cast { input, to, .. } if is_null(input) => null(to),
        Expr::Negate { input, ty } if is_null(input) => null(ty),
        Expr::Like { input, pattern, .. } | Expr::Regex { input, pattern, .. }
            if is_null(input) || is_null(pattern) =>
        {
            null(&Type::Bool)
        }
        // Trigram indexes and the column engine know only the default escape, which object mappers spell out.
        Expr::Like { escape, .. } => {
            escape.take_if(|escape| escape.as_literal().and_then(Value::as_str) == Some("\\"));
            None
        }
        Expr::InList { input, list, .. } if is_null(input) && !list.is_empty() => null(&Type::Bool),
        Expr::Not(input) => {
            literal_truth_value(input)?.map_or_else(|| null(&Type::Bool), |value| Some(Expr::bool(!value)))
        }
        Expr::IsNull { input, negated } if is_null(input) => Some(Expr::bool(!*negated)),
        Expr::And(parts) => fold_and_or(parts, false),
        Expr::Or(parts) => fold_and_or(parts, true),
        // Constants are computed in any case, and may fail.
        Expr::Call { function, args, .. }
            if **function == syntax::NULLIF && (is_null(&args[1]) || is_null(&args[0]) && depends_on_row(&args[1])) =>
        {
            Some(args.swap_remove(0))
        }
        Expr::Call { function, args, ty } if function.is_strict() && args.iter().any(is_null) => null(ty),
        Expr::Coalesce { args, ty } => {
            args.retain(|arg| !is_null(arg));
            match args.first() {
                None => null(ty),
                Some(Expr::Literal { .. }) => Some(args.swap_remove(0)),
                Some(_) => None,
            }
        }
        _ => None,
    }
}

/// AND or OR, which `decides` settles and the opposite leaves as it is.
fn fold_and_or(parts: &mut Vec<Expr>, decides: bool) -> Option<Expr> {
    if parts.iter().any(|part| literal_truth_value(part) == Some(Some(decides))) {
        return Some(Expr::bool(decides));
    }
    parts.retain(|part| literal_truth_value(part) != Some(Some(!decides)));
    match parts.len() {
        0 => Some(Expr::bool(!decides)),
        1 => Some(parts.remove(0)),
        _ if parts.iter().all(is_null) => Some(Expr::null(Type::Bool)),
        _ => None,
    }
}

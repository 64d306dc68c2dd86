//! Proofs that one condition implies another: a partial index serves a query only if it holds all rows that the query wants.
//!
//! Both sides are first normalized, so that `status = 'open'` matches `((status)::text = 'open'::text)` of a dump.
//! These forms are compared, never evaluated.
//!
//! Invariant: a proof may be missed, never invented.

use crate::catalog::definition::depends_on_session;
use crate::plan::{CompareOp, Expr};
use quorate_types::{Type, TypeContext, Value, cast, interrupt};
use std::cmp::Ordering;

/// The origin of the constants in an expression.
#[derive(Clone, Copy, Debug)]
pub enum ConstantOrigin<'v> {
    /// The catalog, where they mean the same to every session.
    Stored,
    /// A statement, with the values of its parameters if they are known.
    Given(&'v [Value]),
}

/// The form in which values are compared: constants are computed, and casts that change no value are gone.
pub fn normalize_value(expr: &Expr, constants: ConstantOrigin<'_>) -> Expr {
    let mut expr = expr.clone();
    expr.transform(&mut |part| {
        if let Some(simpler) = simplified(part, constants) {
            *part = simpler;
        }
    });
    expr
}

fn simplified(expr: &Expr, constants: ConstantOrigin<'_>) -> Option<Expr> {
    match (expr, constants) {
        (Expr::Literal { value, ty }, _) => Some(constant(value.clone(), ty)),
        (Expr::Parameter { index, ty }, ConstantOrigin::Given(values)) => {
            Some(constant(values.get(*index)?.clone(), ty))
        }
        (Expr::Cast { input, to, kind }, _) => match &**input {
            Expr::Literal { value, ty } => {
                let is_stored = matches!(constants, ConstantOrigin::Stored);
                let is_known = expr.is_immutable() && !depends_on_session(to) || is_stored && *ty == Type::Unknown;
                let value = is_known.then(|| cast(value, ty, to, *kind, &TypeContext::default()))?.ok()?;
                Some(constant(value, to))
            }
            input => cast_preserves_values(input.ty(), to).then(|| input.clone()),
        },
        (Expr::Quantified { op, left, array, all }, _) if *op == if *all { CompareOp::Ne } else { CompareOp::Eq } => {
            let list = match &**array {
                Expr::Array { elements, .. } if elements.iter().all(|it| it.ty().element().is_none()) => {
                    elements.clone()
                }
                Expr::Literal { value: Value::Array(array), .. } => {
                    array.values().iter().map(|value| constant(value.clone(), left.ty())).collect()
                }
                _ => return None,
            };
            (!list.is_empty()).then(|| Expr::InList { input: left.clone(), list, negated: *all })
        }
        _ => None,
    }
}

/// A constant of the widest type of its kind.
fn constant(value: Value, ty: &Type) -> Expr {
    match (ty, value.as_i64()) {
        (Type::Varchar(_), _) => Expr::literal(value, Type::Text),
        (Type::Int2 | Type::Int4, Some(number)) => Expr::literal(Value::Int8(number), Type::Int8),
        _ => Expr::literal(value, ty.without_modifiers()),
    }
}

/// Whether a cast leaves every value equal to itself, in the same bytes of a key.
pub fn cast_preserves_values(from: &Type, to: &Type) -> bool {
    match (from, to.uncollated()) {
        (Type::Array(from), Type::Array(to)) => cast_preserves_values(from, to),
        (Type::Text | Type::Varchar(_), Type::Text | Type::Varchar(None)) => true,
        (Type::Int2, Type::Int4) | (Type::Int2 | Type::Int4, Type::Int8) => true,
        _ => false,
    }
}

/// The form in which conditions are compared. Only whether they are true counts, so NULL and FALSE are alike.
pub fn normalize_condition(expr: &Expr, constants: ConstantOrigin<'_>) -> Expr {
    simplify_condition(normalize_value(expr, constants))
}

fn simplify_condition(condition: Expr) -> Expr {
    let is = |input: Box<Expr>, value: bool| simplify_condition(if value { *input } else { Expr::Not(input) });
    match condition {
        Expr::And(parts) => Expr::And(parts.into_iter().map(simplify_condition).collect()),
        Expr::Or(parts) => Expr::Or(parts.into_iter().map(simplify_condition).collect()),
        Expr::IsTruth { input, value: Some(value), negated: false } => is(input, value),
        Expr::Compare { op, left, right } => match (op, left.as_literal(), right.as_literal()) {
            (_, Some(_), None) => simplify_condition(Expr::Compare { op: op.flip(), left: right, right: left }),
            (CompareOp::Eq | CompareOp::Ne, None, Some(&Value::Bool(value))) => {
                is(left, value == (op == CompareOp::Eq))
            }
            _ => Expr::Compare { op, left, right },
        },
        Expr::Not(input) => match *input {
            Expr::IsNull { input, negated } if !matches!(input.ty(), Type::Record | Type::Row(_)) => {
                Expr::IsNull { input, negated: !negated }
            }
            Expr::Compare { op, left, right } => simplify_condition(Expr::Compare { op: op.negate(), left, right }),
            Expr::InList { input, list, negated } => Expr::InList { input, list, negated: !negated },
            other => Expr::Not(Box::new(other)),
        },
        other => other,
    }
}

/// Whether `wanted` is true wherever `fact` is. Both are in the form of [`normalize_condition`].
pub fn implies(fact: &Expr, wanted: &Expr) -> bool {
    match (fact, wanted) {
        // A statement that is cancelled fails at its next step.
        _ if interrupt::spend(1).is_err() => false,
        _ if fact == wanted => true,
        (_, Expr::And(parts)) => parts.iter().all(|part| implies(fact, part)),
        (Expr::Or(parts), _) => parts.iter().all(|part| implies(part, wanted)),
        (Expr::And(parts), _) if parts.iter().any(|part| implies(part, wanted)) => true,
        (_, Expr::Or(parts)) => parts.iter().any(|part| implies(fact, part)),
        (_, Expr::IsNull { input, negated: true }) => rejects_null(fact, input),
        _ => ConstantComparison::of(fact)
            .zip(ConstantComparison::of(wanted))
            .is_some_and(|(fact, wanted)| fact.implies(&wanted)),
    }
}

/// Whether a condition cannot be true where `subject` is NULL.
fn rejects_null(fact: &Expr, subject: &Expr) -> bool {
    if matches!(subject.ty().base(), Type::Record | Type::Row(_)) {
        return false;
    }
    match fact {
        Expr::Compare { left, right, .. } => **left == *subject || **right == *subject,
        Expr::Quantified { left: input, all: false, .. }
        | Expr::InList { input, negated: false, .. }
        | Expr::Like { input, .. }
        | Expr::Regex { input, .. }
        | Expr::Not(input) => **input == *subject,
        other => other == subject,
    }
}

/// A comparison with constants that are not NULL: equal to any of them, different from all, or on one side of one.
struct ConstantComparison<'e> {
    subject: &'e Expr,
    op: CompareOp,
    values: Vec<&'e Value>,
}

impl<'e> ConstantComparison<'e> {
    fn of(condition: &'e Expr) -> Option<ConstantComparison<'e>> {
        let (subject, op, list) = match condition {
            Expr::Compare { op, left, right } => (&**left, *op, std::slice::from_ref(&**right)),
            Expr::InList { input, list, negated: false } => (&**input, CompareOp::Eq, list.as_slice()),
            Expr::InList { input, list, negated: true } => (&**input, CompareOp::Ne, list.as_slice()),
            _ => return None,
        };
        let values = list.iter().map(|item| item.as_literal().filter(|value| !value.is_null()));
        Some(ConstantComparison { subject, op, values: values.collect::<Option<_>>()? })
    }

    fn is_satisfied_by(&self, value: &Value) -> bool {
        let mut results = self.values.iter().map(|own| self.op.holds(value.compare(own)));
        if self.op == CompareOp::Eq { results.any(|holds| holds) } else { results.all(|holds| holds) }
    }

    fn implies(&self, wanted: &ConstantComparison<'_>) -> bool {
        let side = |op| match op {
            CompareOp::Lt | CompareOp::Le => Ordering::Less,
            CompareOp::Gt | CompareOp::Ge => Ordering::Greater,
            CompareOp::Eq | CompareOp::Ne => Ordering::Equal,
        };
        match (self.op, wanted.op, self.values.as_slice(), wanted.values.as_slice()) {
            _ if self.subject != wanted.subject => false,
            (CompareOp::Eq, _, values, _) => values.iter().all(|value| wanted.is_satisfied_by(value)),
            (_, CompareOp::Ne, _, excluded) => !excluded.iter().any(|value| self.is_satisfied_by(value)),
            (own, other, [bound], [limit]) if own != CompareOp::Ne && side(own) == side(other) => {
                wanted.is_satisfied_by(bound) || bound.compare(limit).is_eq() && !self.is_satisfied_by(bound)
            }
            _ => false,
        }
    }
}

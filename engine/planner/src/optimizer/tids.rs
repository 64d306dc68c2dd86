//! Conditions on `ctid` as conditions on the key that it is made of, so that the primary index serves them.
//!
//! ```text
//!   ctid = t                   key = key_of(t), for each column of the key; likewise IN and = ANY
//!   ctid = ANY (ARRAY(query))  ctid IN (query), which becomes a join on ctid = t
//!   ctid >= t                  also key >= first_key(t), if the key is one integer; else also t < '(0,1)'
//! ```
//! The new forms may be NULL where the old ones are false, so only whole conjuncts are rewritten.

use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Col, ColId, Rel, SubqueryKind, columns_of};
use crate::plan::{CompareOp, Expr};
use quorate_function::{Function, tid};
use quorate_types::named::base::tid::{TID, from_integer_key};
use quorate_types::{Type, Value, row};

/// The columns of a key that a `ctid` is made of.
#[derive(Clone, Copy)]
enum CtidKey<'e> {
    Integer(&'e Expr),
    Other(&'e [Expr]),
}

/// Rewrites the conjuncts of a condition. Returns whether one has changed.
pub(super) fn rewrite_ctid_conditions(condition: &mut Expr) -> bool {
    if let Expr::And(parts) = condition {
        return parts.iter_mut().fold(false, |found, part| rewrite_ctid_conditions(part) | found);
    }
    rewrite_conjunct(condition).map(|new| *condition = new).is_some()
}

/// Lets the subquery of a semi join compute the keys of its tids: only plain columns are looked up in the other side.
pub(super) fn add_ctid_key_columns(query: Rel, on: &mut Expr, new_col: &mut dyn FnMut() -> ColId) -> Rel {
    let (own, mut columns) = (query.visible_columns(), Vec::new());
    on.transform(&mut |part| {
        let is_key = matches!(part, Expr::Call { function, .. } if [&tid::INTEGER_KEY_OF_CTID, &tid::KEY_COLUMN_OF_CTID].contains(function));
        if is_key && columns_of(part).is_subset(&own) {
            let col = Col { id: new_col(), ty: part.ty().clone() };
            columns.push((col.clone(), std::mem::replace(part, col.expr())));
        }
    });
    Rel::Extend { input: Box::new(query), columns }
}

fn rewrite_conjunct(conjunct: &Expr) -> Option<Expr> {
    match conjunct {
        Expr::Compare { op, left, right } => rewrite_comparison(conjunct, left, *op, right)
            .or_else(|| rewrite_comparison(conjunct, right, op.flip(), left)),
        // BETWEEN
        Expr::Share { value, body } if CtidKey::of(value).is_some() => {
            let Expr::And(bounds) = &**body else { return None };
            let unshared = |bound: &Expr| match bound {
                Expr::Compare { op, left, right }
                    if matches!(**left, Expr::Shared { .. }) && is_safe_to_duplicate(right) =>
                {
                    Some(Expr::compare(*op, Expr::clone(value), Expr::clone(right)))
                }
                _ => None,
            };
            let mut bounds = Expr::And(bounds.iter().map(unshared).collect::<Option<_>>()?);
            rewrite_ctid_conditions(&mut bounds);
            Some(bounds)
        }
        Expr::InList { input, list, negated: false } => {
            let key = CtidKey::of(input).filter(|_| list.iter().all(is_safe_to_duplicate))?;
            let list = list.iter().map(|tid| key.column_of(tid, 0)).collect();
            let first = Expr::InList { input: Box::new(key.columns()[0].clone()), list, negated: false };
            Some(Expr::And(vec![first, conjunct.clone()]))
        }
        Expr::Quantified { op: CompareOp::Eq, left, array, all: false } => rewrite_any_array(conjunct, left, array),
        _ => None,
    }
}

fn rewrite_comparison(conjunct: &Expr, ctid: &Expr, op: CompareOp, tid: &Expr) -> Option<Expr> {
    use CompareOp::{Eq, Ge, Gt, Le, Lt};
    let key = CtidKey::of(ctid)?;
    if op == Eq && (key.columns().len() == 1 || is_safe_to_duplicate(tid)) {
        let equal = |(place, column): (usize, &Expr)| Expr::compare(Eq, column.clone(), key.column_of(tid, place));
        return Some(Expr::and(key.columns().iter().enumerate().map(equal).collect()));
    }
    if !is_safe_to_duplicate(tid) || !tid.is_same_for_all_rows() {
        return None;
    }
    let bound = |op, function: Function, column: &Expr| {
        Expr::compare(op, column.clone(), Expr::Call { function, args: vec![tid.clone()], ty: column.ty().clone() })
    };
    let implied = match (key, op) {
        (CtidKey::Integer(column), Ge | Gt) => bound(Ge, &tid::INTEGER_KEY_LOWER_BOUND, column),
        (CtidKey::Integer(column), Le | Lt) => bound(Le, &tid::INTEGER_KEY_UPPER_BOUND, column),
        (CtidKey::Other(_), Ge | Gt) => Expr::compare(Lt, tid.clone(), Expr::literal(from_integer_key(0), TID.ty())),
        _ => return None,
    };
    Some(Expr::And(vec![implied, conjunct.clone()]))
}

fn rewrite_any_array(conjunct: &Expr, ctid: &Expr, array: &Expr) -> Option<Expr> {
    let key = CtidKey::of(ctid)?;
    if let Expr::Subquery(query) = array
        && query.kind == SubqueryKind::Array
        && query.query.columns.iter().all(|col| col.ty.element().is_none())
    {
        let mut query = query.clone();
        query.kind = SubqueryKind::Quantified { left: vec![ctid.clone()], op: CompareOp::Eq, all: false };
        query.ty = Type::Bool;
        return Some(Expr::Subquery(query));
    }
    let (left, array) =
        (Box::new(key.columns()[0].clone()), Box::new(key.column_of(is_safe_to_duplicate(array).then_some(array)?, 0)));
    Some(Expr::And(vec![Expr::Quantified { op: CompareOp::Eq, left, array, all: false }, conjunct.clone()]))
}

/// Whether an expression may be written twice.
fn is_safe_to_duplicate(expr: &Expr) -> bool {
    expr.is_repeatable() && !has_subquery(expr)
}

impl<'e> CtidKey<'e> {
    fn of(expr: &'e Expr) -> Option<CtidKey<'e>> {
        let is_scalar = |column: &Expr| column.ty().element().is_none() && !row::may_contain_arrays(column.ty());
        match expr {
            Expr::Call { function, args, .. } if **function == tid::CTID_OF_INTEGER_KEY => {
                args.first().map(CtidKey::Integer)
            }
            Expr::Call { function, args, .. } if **function == tid::CTID_OF_KEY && args.iter().all(is_scalar) => {
                Some(CtidKey::Other(args))
            }
            _ => None,
        }
    }

    fn columns(self) -> &'e [Expr] {
        match self {
            CtidKey::Integer(column) => std::slice::from_ref(column),
            CtidKey::Other(columns) => columns,
        }
    }

    /// The value that a column of the key has in the row with this tid, or its values for an array of tids.
    fn column_of(self, tid: &Expr, place: usize) -> Expr {
        let ty = self.columns()[place].ty().clone();
        let ty = if tid.ty().element().is_some() { Type::array_of(ty) } else { ty };
        let number = |number: usize| Expr::literal(Value::Int4(number as i32), Type::Int4);
        match self {
            CtidKey::Integer(_) => Expr::Call { function: &tid::INTEGER_KEY_OF_CTID, args: vec![tid.clone()], ty },
            CtidKey::Other(columns) => Expr::Call {
                function: &tid::KEY_COLUMN_OF_CTID,
                args: vec![tid.clone(), number(place), number(columns.len())],
                ty,
            },
        }
    }
}

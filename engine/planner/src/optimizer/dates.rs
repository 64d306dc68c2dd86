//! A date that is compared with a timestamp: the timestamp is rounded to a date, so that no row needs a cast and an index serves.
//!
//! ```text
//!   day::timestamp <= t      day <= date_floor(t)             day::timestamp < t      day < date_ceil(t)
//! ```

use crate::plan::logical::columns_of;
use crate::plan::{CompareOp, Expr};
use quorate_function::syntax;
use quorate_types::Type;

/// Rewrites the comparisons in a condition. Returns whether there was one.
pub(super) fn compare_as_dates(condition: &mut Expr) -> bool {
    let mut found = false;
    condition.transform(&mut |part| {
        let Expr::Compare { op, left, right } = &*part else { return };
        if let Some(rounded) =
            compare_with_rounded_date(*op, left, right).or_else(|| compare_with_rounded_date(op.flip(), right, left))
        {
            (*part, found) = (rounded, true);
        }
    });
    found
}

fn compare_with_rounded_date(op: CompareOp, cast: &Expr, time: &Expr) -> Option<Expr> {
    let Expr::Cast { input: day, to: Type::Timestamp(_) | Type::Timestamptz(_), .. } = cast else { return None };
    let is_date = matches!(**day, Expr::Column { .. }) && *day.ty() == Type::Date;
    if !is_date || !columns_of(time).is_empty() || !time.is_safe_for_estimate() {
        return None;
    }
    let bound = |op| {
        let function =
            if matches!(op, CompareOp::Le | CompareOp::Gt) { &syntax::DATE_FLOOR } else { &syntax::DATE_CEIL };
        Expr::compare(op, Expr::clone(day), Expr::Call { function, args: vec![time.clone()], ty: Type::Date })
    };
    match op {
        CompareOp::Ne => None,
        CompareOp::Eq => Some(Expr::And(vec![bound(CompareOp::Ge), bound(CompareOp::Le)])),
        op => Some(bound(op)),
    }
}

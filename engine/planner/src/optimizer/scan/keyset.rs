//! Conditions that hold in one of several ranges of an index, such as those of keyset pagination.
//!
//! ```text
//!   (a, b) < (x, y)                 a < x   |   a = x, b < y
//!   a < x OR (a = x AND b < y)      the same
//!   a = x OR a LIKE 'x.%'           a = x   |   a >= 'x.', a < 'x/'
//! ```

use super::access::MAX_SPANS;
use crate::optimizer::rewrite::conjuncts_of;
use crate::plan::{CompareOp, Expr};
use quorate_types::Type;

/// Maximum fields of compared rows. Each alternative repeats the fields before its own.
const MAX_ROW_FIELDS: usize = 32;

/// The ways in which a condition can be true.
pub(super) struct Disjuncts {
    /// The terms of each alternative.
    pub terms: Vec<Vec<Expr>>,
    /// The indexes of the conjuncts that follow from each alternative: the condition itself, and the bound that the
    /// binder adds for a row.
    pub implied: Vec<usize>,
}

impl Disjuncts {
    /// The alternatives of the conjunct at index `at`, if it has any.
    pub(in crate::optimizer) fn of(conjuncts: &[Expr], at: usize) -> Option<Disjuncts> {
        match &conjuncts[at] {
            Expr::Or(parts) if parts.len() <= MAX_SPANS => {
                Some(Disjuncts { terms: parts.iter().cloned().map(conjuncts_of).collect(), implied: vec![at] })
            }
            Expr::Compare { op, left, right } if !matches!(op, CompareOp::Eq | CompareOp::Ne) => {
                let (Expr::Row { fields: left, ty: Type::Record }, Expr::Row { fields: right, ty: Type::Record }) =
                    (&**left, &**right)
                else {
                    return None;
                };
                let count = Some(left.len()).filter(|count| *count == right.len() && *count <= MAX_ROW_FIELDS)?;
                let (strict, or_equal) = match op {
                    CompareOp::Lt | CompareOp::Le => (CompareOp::Lt, CompareOp::Le),
                    _ => (CompareOp::Gt, CompareOp::Ge),
                };
                let pair = |op, field: usize| Expr::compare(op, left[field].clone(), right[field].clone());
                let decided_by = |field: usize| {
                    let last = pair(if field + 1 == count { *op } else { strict }, field);
                    (0..field).map(|before| pair(CompareOp::Eq, before)).chain([last]).collect()
                };
                let bound = (count > 0).then(|| pair(or_equal, 0))?;
                let implied =
                    conjuncts.iter().position(|conjunct| *conjunct == bound).into_iter().chain([at]).collect();
                Some(Disjuncts { terms: (0..count).map(decided_by).collect(), implied })
            }
            _ => None,
        }
    }
}

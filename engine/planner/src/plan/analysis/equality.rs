//! Structural equality of expressions, by which GROUP BY, DISTINCT ON and ORDER BY recognize one that is written twice.
//!
//! It cannot be derived: as values `1.0` equals `1.00`, and a subquery makes columns with new ids wherever it is written.

use crate::plan::Expr;
use crate::plan::logical::{Col, ColId, Query, Rel, Subquery};
use crate::plan::walk::rels_mut;
use quorate_types::stack::recurse_metered;
use quorate_types::{Type, TypeContext, Value};
use std::collections::BTreeMap;

/// Compares the listed variants field by field, and the others by the arms that follow. No variant or field can be left out.
macro_rules! match_fields {
    ($one:expr, $other:expr, [$($variant:ident { $($field:ident),+ },)+], $($arms:tt)+) => {
        match $one {
            $(Expr::$variant { $($field),+ } => {
                let own = ($($field,)+);
                matches!($other, Expr::$variant { $($field),+ } if own == ($($field,)+))
            })+
            $($arms)+
        }
    };
}

impl PartialEq for Expr {
    fn eq(&self, other: &Expr) -> bool {
        recurse_metered(|| self.equals(other))
    }
}

impl Expr {
    fn equals(&self, other: &Expr) -> bool {
        match_fields!(self, other, [
            Column { slot, ty },
            Outer { depth, slot, ty },
            Parameter { index, ty },
            Init { index, ty },
            Cast { input, to, kind },
            IsNull { input, negated },
            IsTruth { input, value, negated },
            Compare { op, left, right },
            Distinct { left, right, negated },
            Binary { op, left, right, ty },
            Negate { input, ty },
            Checked { input, rules, ty },
            Like { input, pattern, escape, case_insensitive, negated },
            Regex { input, pattern, case_insensitive, negated },
            InList { input, list, negated },
            Quantified { op, left, array, all },
            Case { branches, otherwise, ty },
            Share { value, body },
            Shared { ty },
            Coalesce { args, ty },
            Call { function, args, ty },
            Routine { call, args, ty },
            Array { elements, ty },
            Subscript { array, indexes, ty },
            Row { fields, ty },
            ],
            Expr::Literal { value, ty } => {
                matches!(other, Expr::Literal { value: theirs, ty: of } if ty == of && is_identical(value, theirs, ty))
            }
            Expr::Not(input) => matches!(other, Expr::Not(theirs) if input == theirs),
            Expr::And(parts) => matches!(other, Expr::And(theirs) if parts == theirs),
            Expr::Or(parts) => matches!(other, Expr::Or(theirs) if parts == theirs),
            Expr::Subquery(subquery) => matches!(other, Expr::Subquery(theirs) if is_same_subquery(subquery, theirs)),
        )
    }
}

/// Whether two values of a type are equal, and written alike.
pub fn is_identical(one: &Value, other: &Value, ty: &Type) -> bool {
    let text = |value: &Value| {
        let mut text = String::new();
        value.write_text(ty, &TypeContext::default(), &mut text);
        text
    };
    match (one, other) {
        (Value::Null, _) | (_, Value::Null) => one.is_null() && other.is_null(),
        (Value::Bool(_) | Value::Int2(_) | Value::Int4(_) | Value::Int8(_) | Value::Text(_) | Value::Uuid(_), _) => {
            one == other
        }
        _ => one == other && text(one) == text(other),
    }
}

/// Whether two subqueries are equal except for the ids of the columns that each makes.
fn is_same_subquery(one: &Subquery, other: &Subquery) -> bool {
    if one.kind != other.kind || one.ty != other.ty {
        return false;
    }
    let (own, theirs) = (one.query.rel.produced_with_subqueries(), other.query.rel.produced_with_subqueries());
    if own == theirs && !own.is_empty() {
        return one.query == other.query;
    }
    // The binder hands out ids in the order of the text.
    let ids: BTreeMap<ColId, ColId> = theirs.into_iter().zip(own).collect();
    let mut renumbered = other.query.clone();
    renumbered.renumber(&|id| ids.get(&id).copied().unwrap_or(id));
    if !canonicalize_cte_refs(&mut renumbered) {
        return one.query == renumbered;
    }
    let mut own = one.query.clone();
    canonicalize_cte_refs(&mut own);
    own == renumbered
}

/// Leaves the references to WITH queries that have a shape only that to differ by. Returns whether there are any.
fn canonicalize_cte_refs(query: &mut Query) -> bool {
    let mut found = false;
    let visited = rels_mut(&mut query.rel, &mut |rel| {
        if let Rel::Cte { index, outer, shape: Some(_), .. } = rel {
            (*index, found) = (0, true);
            outer.iter_mut().for_each(|(id, _)| *id = 0);
        }
        Ok(())
    });
    visited.is_ok() && found
}

impl Query {
    /// A copy for comparisons that is the same wherever the query is written. `outer` has the columns that it reads from outside.
    pub fn normalized(&self, outer: &[Col]) -> Query {
        let known = outer.iter().map(|col| col.id).chain(self.rel.produced_with_subqueries());
        let ids: BTreeMap<ColId, ColId> = known.zip(ColId::MAX / 2..).collect();
        let mut copy = self.clone();
        copy.renumber(&|id| ids.get(&id).copied().unwrap_or(id));
        canonicalize_cte_refs(&mut copy);
        copy
    }
}

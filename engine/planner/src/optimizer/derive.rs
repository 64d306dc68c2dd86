//! Conditions that follow from those of the text, in forms that an index or a join can serve.
//!
//! ```text
//!   (a = x AND p) OR (a = x AND q)      a = x AND (p OR q)
//!   (a, b) IN ((1, 2), (3, 4))          ... AND a IN (1, 3) AND b IN (2, 4)
//! ```

use super::rewrite::conjuncts_of;
use super::scan::access::MAX_SPANS;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::{CompareOp, Expr};

/// Alternatives with more terms are left alone: comparing the terms takes quadratic time.
const MAX_TERMS_PER_ALTERNATIVE: usize = 32;

/// The condition with those that follow from it, and whether any do.
pub(super) fn add_derived_conditions(condition: Expr) -> (Expr, bool) {
    if !condition.any(&mut |part| matches!(part, Expr::Or(_))) {
        return (condition, false);
    }
    let (mut all, mut derived) = (Vec::new(), false);
    for conjunct in conjuncts_of(condition) {
        match conjunct {
            Expr::Or(parts) if parts.iter().any(|part| matches!(part, Expr::And(_))) => {
                let found = factor_common_terms(parts);
                derived |= !matches!(found.as_slice(), [Expr::Or(_)]);
                all.extend(found);
            }
            other => all.push(other),
        }
    }
    (Expr::and(all), derived)
}

/// The terms that all alternatives have, the lists of values that they allow, and then the rest of them.
fn factor_common_terms(parts: Vec<Expr>) -> Vec<Expr> {
    let mut alternatives: Vec<Vec<Expr>> = parts.into_iter().map(conjuncts_of).collect();
    let mut found = Vec::new();
    if alternatives.iter().all(|terms| terms.len() <= MAX_TERMS_PER_ALTERNATIVE) {
        let is_common = |term: &&Expr| {
            !term.is_volatile() && !has_subquery(term) && alternatives.iter().all(|it| it.contains(term))
        };
        found.extend(alternatives.first().into_iter().flatten().filter(is_common).cloned());
        alternatives.iter_mut().for_each(|terms| terms.retain(|term| !found.contains(term)));
        found.extend(derive_in_lists(&alternatives));
    }
    if alternatives.iter().all(|terms| !terms.is_empty()) {
        found.push(Expr::Or(alternatives.into_iter().map(Expr::and).collect()));
    }
    found
}

/// `column IN (...)` for the columns that each alternative sets equal to a constant. A scan reads all combinations of the
/// lists, so they end where those would be too many.
fn derive_in_lists(alternatives: &[Vec<Expr>]) -> Vec<Expr> {
    let (mut lists, mut combinations) = (Vec::new(), 1_usize);
    for (column, _) in alternatives.first().into_iter().flatten().filter_map(as_column_equals_constant) {
        let value_in = |terms: &Vec<Expr>| {
            terms
                .iter()
                .filter_map(as_column_equals_constant)
                .find(|(other, _)| *other == column)
                .map(|(_, value)| value.clone())
        };
        let Some(mut list) = alternatives.iter().map(value_in).collect::<Option<Vec<Expr>>>() else { continue };
        list.dedup();
        combinations = combinations.saturating_mul(list.len());
        if combinations > MAX_SPANS && !lists.is_empty() {
            break;
        }
        lists.push(Expr::InList { input: Box::new(column.clone()), list, negated: false });
    }
    lists
}

/// The two sides of `column = constant`.
pub(super) fn as_column_equals_constant(term: &Expr) -> Option<(&Expr, &Expr)> {
    let Expr::Compare { op: CompareOp::Eq, left, right } = term else { return None };
    let is_column = |side: &Expr| match side {
        Expr::Cast { input, to, .. } => {
            to.is_integer() && input.ty().is_integer() && matches!(**input, Expr::Column { .. })
        }
        side => matches!(side, Expr::Column { .. }),
    };
    let is_constant = |side: &Expr| matches!(side, Expr::Literal { .. } | Expr::Parameter { .. });
    [(&**left, &**right), (&**right, &**left)]
        .into_iter()
        .find(|(column, value)| is_column(column) && is_constant(value))
}

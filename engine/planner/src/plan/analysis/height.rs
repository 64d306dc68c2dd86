//! The height of a bound statement's trees as the optimizer may stack them, which decides the stack that its plan needs.
//!
//! ```text
//!   WITH a AS (...), b AS (TABLE a) TABLE b      a query stands in the place of its reference
//!   SELECT (SELECT 1), (SELECT 2), ...           each subquery may become an operator above the one before
//!   (a JOIN b) JOIN (c JOIN d)                   joins may be put in any order
//! ```
//! Views, policies and inlined functions are part of the bound tree already.

use crate::plan::bound::BoundPlan;
use crate::plan::logical::{Query, Rel, SubqueryKind};
use crate::plan::{DomainValueRule, Expr};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::stack::{StackAllowance, recurse_metered};

/// Maximum height of a plan in operators. A query or join of the text takes a few.
const MAX_PLAN_HEIGHT: usize = 60_000;
/// Maximum depth of an expression.
const MAX_EXPR_DEPTH: usize = 30_000;
/// The operators that a subquery adds to the query around it: a guard, the Apply and a filter.
const OPERATORS_PER_SUBQUERY: usize = 3;

struct PlanHeightCalculator<'q> {
    ctes: &'q [Query],
    /// The height of each WITH query that has been met.
    known: Vec<Option<usize>>,
    /// The depth of the deepest expression.
    levels: usize,
}

/// The stack for the plan of a statement; one that would be too deep is refused.
pub fn required_stack(bound: &BoundPlan, ctes: &[Query]) -> Result<StackAllowance> {
    let mut heights = PlanHeightCalculator { ctes, known: vec![None; ctes.len()], levels: 0 };
    // In this order, a chain of them takes no recursion.
    let mut operators = (0..ctes.len()).map(|index| heights.cte_height(index)).max().unwrap_or(0);
    bound.visit_queries(&mut |query| operators = operators.max(heights.rel_height(&query.rel)));
    let (what, limit) = match heights.levels {
        levels if levels > MAX_EXPR_DEPTH => ("levels of an expression", MAX_EXPR_DEPTH),
        _ if operators > MAX_PLAN_HEIGHT => ("operators above each other", MAX_PLAN_HEIGHT),
        levels => return Ok(StackAllowance::of_plan(operators, levels)),
    };
    Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, "statement is too complex")
        .with_detail(format!("The limit is {limit} {what}, with all views, functions and WITH queries in place.")))
}

impl PlanHeightCalculator<'_> {
    fn cte_height(&mut self, index: usize) -> usize {
        let Some((query, known)) = self.ctes.get(index).zip(self.known.get_mut(index)) else { return 0 };
        if let Some(height) = *known {
            return height;
        }
        *known = Some(0);
        let height = recurse_metered(|| self.rel_height(&query.rel));
        self.known[index] = Some(height);
        height
    }

    fn rel_height(&mut self, rel: &Rel) -> usize {
        let mut below = if let Rel::Cte { index, .. } = rel { self.cte_height(*index) } else { 0 };
        let mut subqueries = 0;
        rel.visit_own_exprs(&mut |expr| self.visit(expr, 1, &mut subqueries, &mut below));
        let mut lowest = usize::MAX;
        rel.visit_inputs(&mut |input| {
            let height = self.rel_height(input);
            (below, lowest) = (below.max(height), lowest.min(height));
        });
        let added = match rel {
            // The lower side may end up above the other. At most 64 relations are reordered.
            Rel::Join { .. } => lowest.min(8),
            // Each row is planned by itself.
            Rel::Values { rows, .. } => {
                return below + 1 + OPERATORS_PER_SUBQUERY * subqueries.min(max_subqueries(rows));
            }
            _ => 0,
        };
        below + 1 + added + OPERATORS_PER_SUBQUERY * subqueries
    }

    /// Counts the subqueries of an expression, and raises `below` to the height of the highest.
    fn visit(&mut self, expr: &Expr, level: usize, subqueries: &mut usize, below: &mut usize) {
        self.levels = self.levels.max(level);
        if let Expr::Subquery(subquery) = expr {
            *subqueries += 1;
            if let SubqueryKind::Quantified { left, .. } = &subquery.kind {
                recurse_metered(|| left.iter().for_each(|left| self.visit(left, level + 1, subqueries, below)));
            }
            // The expressions around the subquery are on the stack too.
            *below = (*below).max(level + recurse_metered(|| self.rel_height(&subquery.query.rel)));
        }
        if let Expr::Checked { rules, .. } = expr {
            self.visit_rules(rules, level + 1);
        }
        expr.children(&mut |child| self.visit(child, level + 1, subqueries, below));
    }

    /// The constraints of domains hang below the value that they check. They have no subqueries.
    fn visit_rules(&mut self, rules: &[DomainValueRule], level: usize) {
        for rule in rules {
            match rule {
                DomainValueRule::NotNull(_) => {}
                DomainValueRule::Check { condition, .. } => {
                    recurse_metered(|| self.visit(condition, level, &mut 0, &mut 0))
                }
                DomainValueRule::Elements(rules) | DomainValueRule::Field(_, rules) => {
                    self.visit_rules(rules, level + 1)
                }
            }
        }
    }
}

fn max_subqueries(rows: &[Vec<Expr>]) -> usize {
    let in_row = |row: &Vec<Expr>| {
        let mut count = 0;
        row.iter().for_each(|expr| crate::plan::logical::subqueries_of(expr, &mut |_| count += 1));
        count
    };
    rows.iter().map(in_row).max().unwrap_or(0)
}

//! The keys of GROUP BY, and the sets of them that GROUPING SETS, ROLLUP and CUBE make.
//!
//! ```text
//!   GROUP BY a, ROLLUP (b, c)        a b c    a b    a
//!   GROUP BY CUBE (a, b)             a b      a      b      none
//! ```

use super::Binder;
use super::group::columns_in;
use super::select::Item;
use crate::plan::logical::Col;
use crate::plan::{AggregateCall, Expr};
use quorate_types::error::{Result, SqlState};
use sqlparser::ast::{self, Spanned};

/// Most elements of CUBE, and most grouping sets: PostgreSQL's limits.
const MAX_CUBE: usize = 12;
const MAX_SETS: usize = 4_096;

/// What GROUP BY groups by.
#[derive(Default)]
pub(super) struct Grouping {
    /// All keys, each once.
    pub(super) keys: Vec<Expr>,
    /// Places of the keys of each grouping set; none means one set of all keys.
    pub(super) sets: Vec<Vec<usize>>,
}

/// What keys are bound in: the select list, and the aggregates of the other clauses, which keys may not hold.
pub(super) struct Shown<'a> {
    pub(super) items: &'a [Item],
    pub(super) aggregates: &'a [(Col, AggregateCall)],
}

impl Binder<'_> {
    /// Binds GROUP BY; `None` if there is no such clause.
    pub(super) fn grouping(&mut self, exprs: &[ast::Expr], shown: &Shown<'_>) -> Result<Option<Grouping>> {
        if exprs.is_empty() {
            return Ok(None);
        }
        let mut grouping = Grouping::default();
        let (mut sets, mut is_plain) = (vec![Vec::new()], true);
        for expr in exprs {
            let choices = match expr {
                ast::Expr::GroupingSets(parts) => self.parts(parts, shown, &mut grouping)?,
                ast::Expr::Rollup(parts) => {
                    let parts = self.parts(parts, shown, &mut grouping)?;
                    (0..=parts.len()).rev().map(|count| parts[..count].concat()).collect()
                }
                ast::Expr::Cube(parts) => {
                    if parts.len() > MAX_CUBE {
                        let message = format!("CUBE is limited to {MAX_CUBE} elements");
                        return self.fail(SqlState::TOO_MANY_COLUMNS, message, expr.span());
                    }
                    cube(&self.parts(parts, shown, &mut grouping)?)
                }
                // `(a, b)` are two keys, and `()` is none.
                ast::Expr::Tuple(parts) => vec![self.places(parts, shown, &mut grouping)?],
                expr => vec![self.places(std::slice::from_ref(expr), shown, &mut grouping)?],
            };
            is_plain &= !matches!(expr, ast::Expr::GroupingSets(_) | ast::Expr::Rollup(_) | ast::Expr::Cube(_));
            if sets.len() * choices.len() > MAX_SETS {
                let message = format!("too many grouping sets present (maximum {MAX_SETS})");
                return self.fail(SqlState::PROGRAM_LIMIT_EXCEEDED, message, expr.span());
            }
            sets = sets.iter().flat_map(|set| choices.iter().map(|more| joined(set, more))).collect();
        }
        if !is_plain {
            grouping.sets = sets;
        }
        Ok(Some(grouping))
    }

    fn parts(
        &mut self,
        parts: &[Vec<ast::Expr>],
        shown: &Shown<'_>,
        grouping: &mut Grouping,
    ) -> Result<Vec<Vec<usize>>> {
        parts.iter().map(|part| self.places(part, shown, grouping)).collect()
    }

    /// Binds keys; their places among all.
    fn places(&mut self, exprs: &[ast::Expr], shown: &Shown<'_>, grouping: &mut Grouping) -> Result<Vec<usize>> {
        let mut places = Vec::with_capacity(exprs.len());
        for expr in exprs {
            let key = match self.ordinal(expr, shown.items.len(), "GROUP BY")? {
                Some(place) => shown.items[place].expr.clone(),
                None => self.group_key(expr, shown.items)?,
            };
            let key = self.decided(key)?;
            let mut holds_aggregate = false;
            columns_in(&key, &mut |id, _| holds_aggregate |= shown.aggregates.iter().any(|(col, _)| col.id == id));
            if holds_aggregate {
                let message = "aggregate functions are not allowed in GROUP BY".to_string();
                return self.fail(SqlState::GROUPING_ERROR, message, expr.span());
            }
            places.push(match grouping.keys.iter().position(|known| *known == key) {
                Some(place) => place,
                None => {
                    grouping.keys.push(key);
                    grouping.keys.len() - 1
                }
            });
        }
        Ok(places)
    }

    /// A bare name is a column of FROM before it is an output column.
    fn group_key(&mut self, expr: &ast::Expr, items: &[Item]) -> Result<Expr> {
        if let ast::Expr::Identifier(name) = expr {
            let wanted = super::scope::ident(name);
            let is_column = self.levels.last().is_some_and(|level| level.scope.names_column(&wanted));
            if let (false, Some(item)) = (is_column, items.iter().find(|item| item.name == wanted)) {
                return Ok(item.expr.clone());
            }
        }
        self.expr(expr)
    }
}

fn joined(set: &[usize], more: &[usize]) -> Vec<usize> {
    let mut all = [set, more].concat();
    all.sort_unstable();
    all.dedup();
    all
}

/// All choices among the parts, the fullest first.
fn cube(parts: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let choose = |mask: usize| {
        let chosen = parts.iter().enumerate().filter(|(at, _)| mask >> (parts.len() - 1 - at) & 1 == 1);
        chosen.flat_map(|(_, part)| part.iter().copied()).collect()
    };
    (0..1 << parts.len()).rev().map(choose).collect()
}

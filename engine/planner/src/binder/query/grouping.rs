//! The keys of GROUP BY, and the sets of them that GROUPING SETS, ROLLUP and CUBE make.
//!
//! ```text
//!   GROUP BY a, ROLLUP (b, c)        a b c    a b    a
//!   GROUP BY CUBE (a, b)             a b      a      b      none
//! ```

use super::group::visit_columns_read;
use super::select::{OutputItem, contains_source_literal};
use crate::binder::Binder;
use crate::binder::expr::coerce::without_domain;
use crate::parser::ClausePlaceholder;
use crate::plan::logical::{Col, columns_of};
use crate::plan::{AggregateCall, Expr};
use quorate_types::error::{Result, SqlState};
use sqlparser::ast::{self, Spanned};
use std::collections::BTreeSet;

/// PostgreSQL's limits on the elements of CUBE and on grouping sets.
const MAX_CUBE_ELEMENTS: usize = 12;
const MAX_GROUPING_SETS: usize = 4_096;

/// The bound GROUP BY clause.
#[derive(Default)]
pub(in crate::binder) struct GroupByClause {
    /// All keys.
    pub(in crate::binder) keys: Vec<Expr>,
    /// The key positions of each grouping set. Empty means one set of all keys.
    pub(in crate::binder) sets: Vec<Vec<usize>>,
    /// For each key, the output column that it is. Two columns of the same expression are two keys: a set may lack one of them.
    pub(in crate::binder) items: Vec<Option<usize>>,
    /// For each key, whether it is written as a cast from a domain to its base type.
    pub(in crate::binder) casts: Vec<bool>,
}

impl GroupByClause {
    /// Gives such a cast a node if its operand is a key as well, so that other clauses can tell the two apart.
    fn separate_casts(&mut self) {
        for place in (0..self.keys.len()).filter(|place| self.casts[*place]) {
            if self.keys.iter().zip(&self.casts).any(|(key, is_cast)| !is_cast && *key == self.keys[place]) {
                self.keys[place] = without_domain(self.keys[place].clone());
            }
        }
    }
}

/// The context in which keys are bound: the select list, and the aggregates of the other clauses, which keys may not
/// contain.
pub(in crate::binder) struct GroupingContext<'a> {
    pub(in crate::binder) items: &'a [OutputItem],
    pub(in crate::binder) aggregates: &'a [(Col, AggregateCall)],
}

impl Binder<'_> {
    /// Binds GROUP BY; `None` if there is no such clause.
    pub(in crate::binder) fn grouping(
        &mut self,
        exprs: &[ast::Expr],
        shown: &GroupingContext<'_>,
    ) -> Result<Option<GroupByClause>> {
        if exprs.is_empty() {
            return Ok(None);
        }
        let is_distinct = ClausePlaceholder::from_expr(&exprs[0]) == Some(ClausePlaceholder::Distinct);
        let mut grouping = GroupByClause::default();
        let (mut sets, mut is_plain) = (vec![Vec::new()], true);
        for expr in &exprs[usize::from(is_distinct)..] {
            let choices = self.expand_grouping_element(expr, shown, &mut grouping)?;
            is_plain &= !matches!(expr, ast::Expr::GroupingSets(_) | ast::Expr::Rollup(_) | ast::Expr::Cube(_));
            if sets.len() * choices.len() > MAX_GROUPING_SETS {
                let message = format!("too many grouping sets present (maximum {MAX_GROUPING_SETS})");
                return self.fail(SqlState::PROGRAM_LIMIT_EXCEEDED, message, expr.span());
            }
            sets = sets.iter().flat_map(|set| choices.iter().map(|more| union_of_sets(set, more))).collect();
        }
        // Where a set may lack a key, it matters whether an expression is that key or merely has its value.
        self.refuse_if_auto_parameterized(
            grouping.keys.iter().any(|key| (!is_plain || key.is_volatile()) && contains_source_literal(key)),
        )?;
        if is_distinct {
            self.note_needs_version_5();
            let mut seen = BTreeSet::new();
            sets.retain(|set| seen.insert(set.clone()));
        }
        if !is_plain {
            grouping.sets = sets;
            grouping.separate_casts();
        }
        Ok(Some(grouping))
    }

    /// The sets of keys that one element of GROUP BY stands for.
    fn expand_grouping_element(
        &mut self,
        expr: &ast::Expr,
        shown: &GroupingContext<'_>,
        grouping: &mut GroupByClause,
    ) -> Result<Vec<Vec<usize>>> {
        Ok(match expr {
            ast::Expr::GroupingSets(parts) => {
                let mut sets = Vec::with_capacity(parts.len());
                for part in parts {
                    match nested_rollup_or_cube(part) {
                        Some(inner) => sets.extend(self.expand_grouping_element(&inner, shown, grouping)?),
                        None => sets.push(self.bind_key_positions(part, shown, grouping)?),
                    }
                    if sets.len() > MAX_GROUPING_SETS {
                        break;
                    }
                }
                sets
            }
            ast::Expr::Rollup(parts) => {
                let parts = self.bind_key_lists(parts, shown, grouping)?;
                (0..=parts.len()).rev().take(MAX_GROUPING_SETS + 1).map(|count| parts[..count].concat()).collect()
            }
            ast::Expr::Cube(parts) if parts.len() > MAX_CUBE_ELEMENTS => {
                let message = format!("CUBE is limited to {MAX_CUBE_ELEMENTS} elements");
                return self.fail(SqlState::TOO_MANY_COLUMNS, message, expr.span());
            }
            ast::Expr::Cube(parts) => cube(&self.bind_key_lists(parts, shown, grouping)?),
            // `(a, b)` are two keys, and `()` is none.
            ast::Expr::Tuple(parts) => vec![self.bind_key_positions(parts, shown, grouping)?],
            expr => vec![self.bind_key_positions(std::slice::from_ref(expr), shown, grouping)?],
        })
    }

    fn bind_key_lists(
        &mut self,
        parts: &[Vec<ast::Expr>],
        shown: &GroupingContext<'_>,
        grouping: &mut GroupByClause,
    ) -> Result<Vec<Vec<usize>>> {
        parts.iter().map(|part| self.bind_key_positions(part, shown, grouping)).collect()
    }

    /// Binds keys, and returns their positions among all keys.
    fn bind_key_positions(
        &mut self,
        exprs: &[ast::Expr],
        shown: &GroupingContext<'_>,
        grouping: &mut GroupByClause,
    ) -> Result<Vec<usize>> {
        let mut places = Vec::with_capacity(exprs.len());
        for expr in exprs {
            let named =
                self.ordinal(expr, shown.items.len(), "GROUP BY")?.or_else(|| self.item_named(expr, shown.items));
            let key = match named {
                Some(place) => shown.items[place].expr.clone(),
                None => self.expr(expr)?,
            };
            let is_cast = match named {
                Some(place) => shown.items[place].leaves_domain,
                None => self.is_cast_to_base(expr, &key)?,
            };
            let is_key = |item: &OutputItem| item.expr == key && item.leaves_domain == is_cast;
            let item = named.or_else(|| shown.items.iter().position(is_key));
            let key = self.resolve_unknown_to_text(key)?;
            let mut holds_aggregate = false;
            visit_columns_read(&key, &mut |id, _| {
                holds_aggregate |= shown.aggregates.iter().any(|(col, _)| col.id == id)
            });
            if self
                .levels
                .last()
                .is_some_and(|level| columns_of(&key).into_iter().any(|id| level.windows.produces_column(id)))
            {
                return self.fail(
                    SqlState::WINDOWING_ERROR,
                    "window functions are not allowed in GROUP BY".into(),
                    expr.span(),
                );
            }
            if holds_aggregate {
                let message = "aggregate functions are not allowed in GROUP BY".to_string();
                return self.fail(SqlState::GROUPING_ERROR, message, expr.span());
            }
            let mut known = grouping.keys.iter().zip(&grouping.items).zip(&grouping.casts);
            places.push(match known.position(|known| known == ((&key, &item), &is_cast)) {
                Some(place) => place,
                None => {
                    grouping.keys.push(key);
                    grouping.items.push(item);
                    grouping.casts.push(is_cast);
                    grouping.keys.len() - 1
                }
            });
        }
        Ok(places)
    }

    /// The output column that a bare name means, unless it is a column of FROM.
    fn item_named(&self, expr: &ast::Expr, items: &[OutputItem]) -> Option<usize> {
        let ast::Expr::Identifier(name) = expr else { return None };
        let wanted = crate::binder::scope::ident(name);
        let is_column = self.levels.last().is_some_and(|level| level.scope.names_column(&wanted));
        items.iter().position(|item| !is_column && item.name == wanted)
    }
}

/// ROLLUP or CUBE inside of GROUPING SETS, which sqlparser reads as a call.
fn nested_rollup_or_cube(part: &[ast::Expr]) -> Option<ast::Expr> {
    let [ast::Expr::Function(call)] = part else { return None };
    let ast::FunctionArguments::List(list) = &call.args else { return None };
    let keys = list.args.iter().map(|arg| match arg {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(ast::Expr::Tuple(keys))) => Some(keys.clone()),
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(key)) => Some(vec![key.clone()]),
        _ => None,
    });
    match call.name.to_string().to_ascii_lowercase().as_str() {
        "rollup" => keys.collect::<Option<_>>().map(ast::Expr::Rollup),
        "cube" => keys.collect::<Option<_>>().map(ast::Expr::Cube),
        _ => None,
    }
}

fn union_of_sets(set: &[usize], more: &[usize]) -> Vec<usize> {
    let mut all = [set, more].concat();
    all.sort_unstable();
    all.dedup();
    all
}

/// All subsets of the parts, the largest first.
fn cube(parts: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let choose = |mask: usize| {
        let chosen = parts.iter().enumerate().filter(|(at, _)| mask >> (parts.len() - 1 - at) & 1 == 1);
        chosen.flat_map(|(_, part)| part.iter().copied()).collect()
    };
    (0..1 << parts.len()).rev().map(choose).collect()
}

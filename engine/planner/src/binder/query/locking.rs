//! FOR UPDATE and the other locking clauses: they mark tables of FROM, and put a [`Rel::Lock`] between ORDER BY and LIMIT.
//!
//! As in PostgreSQL, a clause reaches into views and subqueries, and locks below a LIMIT there.

use super::refuse::QueryClauses;
use crate::binder::Binder;
use crate::binder::scope::{name_parts, name_span};
use crate::parser::{ClausePlaceholder, WEAK_LOCK_MARKER};
use crate::plan::LockSpec;
use crate::plan::logical::{Col, Rel};
use quorate_base::{LockMode, LockWait};
use quorate_types::error::{Result, SqlState};
use quorate_types::meter;
use quorate_types::stack::recurse_metered;
use sqlparser::ast::{self, SetExpr};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn lock(&mut self, rel: &mut Rel, clauses: &QueryClauses<'_>, span: Span) -> Result<()> {
        let (is_grouped, is_distinct) = match clauses.body {
            SetExpr::Select(select) => {
                let select = self.select_clauses(select)?;
                let is_distinct = matches!(select.distinct, Some(ast::Distinct::Distinct | ast::Distinct::On(_)));
                (!select.group_by.is_empty(), is_distinct)
            }
            _ => (false, false),
        };
        let obstacle = match clauses.body {
            SetExpr::Values(_) => Some("VALUES"),
            SetExpr::SetOperation { left: _, op: _, set_quantifier: _, right: _ } => Some("UNION/INTERSECT/EXCEPT"),
            _ if is_grouped => Some("GROUP BY clause"),
            _ if rows_come_from(rel, |rel| matches!(rel, Rel::Aggregate { .. })) => Some("aggregate functions"),
            _ if is_distinct => Some("DISTINCT clause"),
            _ if rows_come_from(rel, |rel| matches!(rel, Rel::Window { .. })) => Some("window functions"),
            _ => None,
        };
        if let Some(obstacle) = obstacle {
            let message = format!("FOR UPDATE is not allowed with {obstacle}");
            return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, span);
        }
        for ast::LockClause { lock_type, of, nonblock } in &clauses.locks {
            let mut names = of.as_ref().map(name_parts).transpose()?.unwrap_or_default();
            let weak = names.first().is_some_and(|name| name == WEAK_LOCK_MARKER);
            if weak {
                names.remove(0);
            }
            let lock = LockSpec {
                mode: match (lock_type, weak) {
                    (ast::LockType::Update, false) => LockMode::Update,
                    (ast::LockType::Update, true) => LockMode::NoKeyUpdate,
                    (ast::LockType::Share, false) => LockMode::Share,
                    (ast::LockType::Share, true) => LockMode::KeyShare,
                },
                wait: match nonblock {
                    None => LockWait::Wait,
                    Some(ast::NonBlock::Nowait) => LockWait::NoWait,
                    Some(ast::NonBlock::SkipLocked) => LockWait::SkipLocked,
                },
                must_hold: true,
            };
            if names.is_empty() {
                mark_tables(rel, &|_, _| true, lock);
            }
            let is_comma = |name: &String| ClausePlaceholder::from_name(name) == Some(ClausePlaceholder::Next);
            if names.iter().any(is_comma) {
                self.note_needs_version_5();
            }
            for wanted in names.split(is_comma).filter_map(<[_]>::last) {
                if !self.mark_item_for_lock(rel, wanted, lock) {
                    let message = format!("relation \"{wanted}\" in FOR UPDATE clause not found in FROM clause");
                    return self.fail(SqlState::UNDEFINED_TABLE, message, of.as_ref().map_or(span, name_span));
                }
            }
        }
        add_lock(rel);
        self.require_row_lock_rights(rel);
        Ok(())
    }

    /// Marks the tables of the item of FROM with this name; says whether there are any.
    fn mark_item_for_lock(&self, rel: &mut Rel, name: &str, lock: LockSpec) -> bool {
        let is_meant = |alias: &str, columns: &[Col]| {
            meter::spend_or_unwind(self.from_subqueries.len() / 16);
            let around = self
                .from_subqueries
                .iter()
                .rfind(|(_, made)| columns.first().is_some_and(|col| made.contains(&col.id)));
            around.map_or(alias, |(outermost, _)| outermost.as_str()) == name
        };
        // A view stored by an earlier release may name a table inside a subquery.
        mark_tables(rel, &is_meant, lock) || mark_tables(rel, &|alias, _| alias == name, lock)
    }
}

/// Whether the rows come from a relation that passes `test`, and from no join.
fn rows_come_from(rel: &Rel, test: fn(&Rel) -> bool) -> bool {
    match rel {
        _ if test(rel) => true,
        Rel::Filter { input, .. }
        | Rel::Extend { input, .. }
        | Rel::ExtendSet { input, .. }
        | Rel::Sort { input, .. }
        | Rel::Lock { input, .. }
        | Rel::Limit { input, .. } => rows_come_from(input, test),
        _ => false,
    }
}

/// The lock on a table that two clauses name: the stronger mode, and NOWAIT before SKIP LOCKED before waiting.
fn strictest_lock(one: LockSpec, other: LockSpec) -> LockSpec {
    let wait = [LockWait::NoWait, LockWait::SkipLocked].into_iter().find(|it| [one.wait, other.wait].contains(it));
    LockSpec { mode: one.mode.max(other.mode), wait: wait.unwrap_or_default(), must_hold: true }
}

/// Marks the tables of FROM that `is_meant` accepts by alias and columns; says whether one was found.
fn mark_tables(rel: &mut Rel, is_meant: &dyn Fn(&str, &[Col]) -> bool, wanted: LockSpec) -> bool {
    recurse_metered(|| match rel {
        Rel::Table { alias, columns, lock, .. } if is_meant(alias, columns) => {
            *lock = Some(lock.map_or(wanted, |known| strictest_lock(known, wanted)));
            true
        }
        Rel::Filter { input, .. }
        | Rel::Extend { input, .. }
        | Rel::ExtendSet { input, .. }
        | Rel::Sort { input, .. }
        | Rel::Lock { input, .. }
        | Rel::Limit { input, limit: None, offset: None, .. } => mark_tables(input, is_meant, wanted),
        Rel::Limit { input, .. } => {
            let found = mark_tables(input, is_meant, wanted);
            if found {
                add_lock(input);
            }
            found
        }
        Rel::Join { left, right, .. } => {
            let left = mark_tables(left, is_meant, wanted);
            mark_tables(right, is_meant, wanted) || left
        }
        _ => false,
    })
}

/// Locks the rows of `rel`, below its select list: that must have no effects for rows that are skipped.
fn add_lock(rel: &mut Rel) {
    match rel {
        Rel::Extend { input, .. } => recurse_metered(|| add_lock(input)),
        Rel::Lock { .. } | Rel::Limit { limit: Some(_), .. } | Rel::Limit { offset: Some(_), .. } => {}
        _ => {
            let input = std::mem::replace(rel, Rel::Values { rows: Vec::new(), columns: Vec::new() });
            *rel = Rel::Lock { input: Box::new(input), condition: None };
        }
    }
}

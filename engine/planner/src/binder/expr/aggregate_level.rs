//! The query that an aggregate belongs to: the innermost one whose columns its text names, or the one that contains it.

use super::call::CallParts;
use crate::binder::Binder;
use crate::binder::query::group::visit_columns_read;
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::analysis::safety::has_effects;
use crate::plan::logical::ColId;
use crate::plan::{AggregateCall, Expr};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;

impl Binder<'_> {
    /// The column of a bound aggregate, which is added to those of its query.
    pub(super) fn register_aggregate(&mut self, bound: AggregateCall, call: &CallParts<'_>) -> Result<Expr> {
        let parts = bound.args.iter().chain(&bound.filter).chain(bound.order_by.iter().map(|key| &key.expr));
        let home = self.aggregate_query_level(parts, &[], call.first_written, call.span)?;
        self.register_aggregate_at(home, bound, call.span)
    }

    /// Like [`Self::register_aggregate`], for the query with this index in `levels`.
    pub(super) fn register_aggregate_at(&mut self, home: usize, bound: AggregateCall, span: Span) -> Result<Expr> {
        let Some(aggregates) = self.levels.get(home).and_then(|level| level.aggregates.as_ref()) else {
            let clause = self.levels.get(home).map_or("FROM", |level| level.clause);
            let message = format!("aggregate functions are not allowed in {clause}");
            return self.fail(SqlState::GROUPING_ERROR, message, span);
        };
        let is_own = bound.args.iter().any(has_effects) && self.levels[home].has_unshared_volatile_args();
        if let Some((col, _)) = aggregates.iter().find(|(_, known)| !is_own && *known == bound) {
            self.written_columns.borrow_mut().push(col.id);
            return Ok(col.expr());
        }
        let col = self.new_col(CollationDerivation::of(&bound.args).apply_to_type(&bound.ty));
        if let Some(aggregates) = self.levels[home].aggregates.as_mut() {
            aggregates.push((col.clone(), bound));
        }
        self.written_columns.get_mut().push(col.id);
        Ok(col.expr())
    }

    /// The index in `levels` of the query that an aggregate belongs to. The text of its `parts` begins at `first_written`.
    /// The `direct` arguments, those before WITHIN GROUP, do not decide.
    pub(super) fn aggregate_query_level<'e>(
        &self,
        parts: impl Iterator<Item = &'e Expr>,
        direct: &[Expr],
        first_written: usize,
        span: Span,
    ) -> Result<usize> {
        let mut read = Vec::new();
        parts.for_each(|part| visit_columns_read(part, &mut |id, _| read.push(id)));
        let written: BTreeSet<ColId> = self.written_columns.borrow()[first_written..].iter().copied().collect();
        // The columns that are read only by a WITH query from around the call do not decide.
        let (indirect, mut read): (Vec<ColId>, Vec<ColId>) =
            read.into_iter().partition(|id| !written.contains(id) && self.is_read_by_cte(*id));
        let level_of = |id: &ColId| self.levels.iter().rposition(|level| level.produces_column(*id));
        let unwritten = read.iter().filter(|id| !written.contains(id));
        let home = unwritten.chain(&written).filter_map(level_of).max().unwrap_or(self.levels.len().saturating_sub(1));
        let Some(level) = self.levels.get(home) else { return Ok(home) };
        if indirect.iter().any(|id| level_of(id) > Some(home) || level.is_aggregate_column(*id)) {
            let message = "outer-level aggregate cannot use a nested CTE";
            return Err(self.locate_error(
                Error::unsupported(message, "Move the WITH query into the aggregate's argument."),
                span,
            ));
        }
        direct.iter().for_each(|arg| visit_columns_read(arg, &mut |id, _| read.push(id)));
        if !direct.is_empty() && read.iter().any(|id| level_of(id) > Some(home)) {
            let message = "outer-level aggregate cannot contain a lower-level variable in its direct arguments";
            return self.fail(SqlState::GROUPING_ERROR, message.into(), span);
        }
        if read.iter().any(|id| level.is_aggregate_column(*id)) {
            return self.fail(SqlState::GROUPING_ERROR, "aggregate function calls cannot be nested".into(), span);
        }
        if read.iter().any(|id| level.windows.produces_column(*id)) {
            let message = "aggregate function calls cannot contain window function calls".to_string();
            return self.fail(SqlState::GROUPING_ERROR, message, span);
        }
        if read.iter().any(|id| level.sets.iter().flatten().any(|(col, ..)| col.id == *id)) {
            let message = "aggregate function calls cannot contain set-returning function calls".to_string();
            return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, span);
        }
        Ok(home)
    }
}

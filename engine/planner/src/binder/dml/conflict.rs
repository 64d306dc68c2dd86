//! ON CONFLICT and RETURNING: expressions over the existing row and the proposed one.

use super::row_assignment::RowValue;
use crate::binder::expr::newer;
use crate::binder::query::select::extend_with_columns;
use crate::binder::scope::{QueryLevel, Scope, ScopeColumn, ScopeTable, name_span};
use crate::binder::{Binder, OutputColumn};
use crate::catalog::Table;
use crate::catalog::access::acl::Rights;
use crate::plan::changes::dml::{ConflictUpdate, OnConflict};
use crate::plan::logical::{Col, ColId, Query, Rel};
use crate::plan::{CteId, Expr};
use quorate_base::LockMode;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::{BTreeMap, BTreeSet};

/// The names of a table's row under an alias, with fresh columns.
pub(in crate::binder) struct RowScope {
    pub(in crate::binder) cols: Vec<Col>,
    pub(in crate::binder) table: ScopeTable,
}

impl Binder<'_> {
    /// The row of the table that a statement changes, as the statement sees it: through the view that it names, if any.
    pub(in crate::binder) fn row_scope(&mut self, table: &Table, alias: &str, schema: Option<String>) -> RowScope {
        let row = match self.target_view_of(table) {
            Some(written) => self.view_scope(&written, alias, schema),
            None => self.base_table_scope(table, alias, schema),
        };
        self.track_target_columns(table, row.table.columns.iter().map(|column| column.col.id));
        row
    }

    /// The row of a table under the names of its own columns.
    pub(in crate::binder) fn base_table_scope(
        &mut self,
        table: &Table,
        alias: &str,
        schema: Option<String>,
    ) -> RowScope {
        let mut columns = Vec::with_capacity(table.columns.len());
        for column in &table.columns {
            let col = self.table_col(alias, &column.name, column.ty.clone(), Some((table.id, column.id)));
            columns.push(ScopeColumn { name: column.name.clone(), col, hidden: column.hidden });
        }
        let cols = columns.iter().map(|column| column.col.clone()).collect();
        RowScope { cols, table: ScopeTable { schema, alias: alias.to_string(), columns, row_type: None } }
    }

    /// The row of the table that a statement writes. Without an alias, its schema may stand before its name.
    pub(super) fn target_row_scope(&mut self, table: &Table, alias: &str) -> RowScope {
        let schema = self
            .context
            .catalog
            .schema_name(self.named_target_relation(table).schema)
            .filter(|_| alias == self.named_target_relation(table).name);
        self.row_scope(table, alias, schema.map(str::to_string))
    }

    pub(super) fn on_conflict(&mut self, table: &Table, alias: &str, conflict: &ast::OnConflict) -> Result<OnConflict> {
        let ast::OnConflict { conflict_target, action } = conflict;
        let (arbiters, open) = self.arbiters(table, alias, conflict_target.as_ref())?;
        let update = match action {
            ast::OnConflictAction::DoNothing => None,
            ast::OnConflictAction::DoUpdate(update) => Some(self.conflict_update(table, alias, update)?),
        };
        if update.is_some() && conflict_target.is_none() {
            let message = "ON CONFLICT DO UPDATE requires inference specification or constraint name";
            let error = Error::new(SqlState::SYNTAX_ERROR, message);
            return Err(error.with_hint("For example, ON CONFLICT (column_name)."));
        }
        if update.is_some() && arbiters.iter().filter_map(|id| table.index(*id)).any(|index| !index.unique) {
            let message = "ON CONFLICT DO UPDATE not supported with exclusion constraints";
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        Ok(OnConflict { arbiters: conflict_target.as_ref().map(|_| arbiters), open: open.map(Box::new), update })
    }

    fn conflict_update(&mut self, table: &Table, alias: &str, update: &ast::DoUpdate) -> Result<ConflictUpdate> {
        let ast::DoUpdate { assignments, selection } = update;
        let old = self.target_row_scope(table, alias);
        let excluded = self.row_scope(table, "excluded", None);
        // Bare names mean the row that exists.
        let columns = old.table.columns.clone();
        let scope = Scope { columns, tables: vec![old.table, excluded.table], ..Scope::default() };
        let slots = slots_by_column_id(old.cols.iter().chain(&excluded.cols));
        self.levels.push(QueryLevel::with_scope("ON CONFLICT", scope));
        let set = self.assignments(table, alias, assignments);
        let filter = match selection {
            Some(filter) => {
                let bound = self.expr(filter);
                bound.and_then(|bound| self.coerce_to_boolean(bound, "WHERE", filter.span())).map(Some)
            }
            None => Ok(None),
        };
        self.levels.pop();
        let (mut set, mut filter) = (set?, filter?);
        let query = self.conflict_query(table, [old.cols, excluded.cols], &mut set, &mut filter)?;
        for expr in set.iter_mut().map(|(_, expr)| expr).chain(&mut filter).filter(|_| query.is_none()) {
            self.to_slots(expr, &slots)?;
            self.inline_virtual(table, 0, expr)?;
            self.inline_virtual(table, table.columns.len(), expr)?;
        }
        let changed: Vec<usize> = set.iter().map(|(place, _)| *place).collect();
        let lock = if table.has_key_among(&changed) { LockMode::Update } else { LockMode::NoKeyUpdate };
        Ok(ConflictUpdate { set, filter, query, lock })
    }

    /// Moves SET and WHERE of DO UPDATE into a query if they have subqueries; see [`ConflictUpdate::query`].
    fn conflict_query(
        &mut self,
        table: &Table,
        mut rows: [Vec<Col>; 2],
        set: &mut [(usize, Expr)],
        filter: &mut Option<Expr>,
    ) -> Result<Option<(CteId, Vec<ColId>)>> {
        set.iter_mut().map(|(_, expr)| expr).chain(&mut *filter).for_each(|expr| self.inline_computed(expr));
        let mut exprs = set.iter().map(|(_, expr)| expr).chain(&*filter);
        if !exprs.any(|expr| expr.any(&mut |part| matches!(part, Expr::Subquery(_)))) {
            return Ok(None);
        }
        let mut one_row = Rel::Values { rows: vec![Vec::new()], columns: Vec::new() };
        for row in &mut rows {
            one_row = extend_with_columns(one_row, self.detach_virtual_columns(table, row)?);
        }
        let rel = Rel::Filter { input: Box::new(one_row), predicate: filter.take().unwrap_or(Expr::bool(true)) };
        let (rel, mut values) = (extend_with_columns(rel, self.hoist_shared_row_subqueries(set)), Vec::new());
        for (slot, (_, expr)) in set.iter_mut().enumerate() {
            let result = Expr::column(slot, expr.ty().clone());
            self.add_computed_column(std::mem::replace(expr, result), &mut values);
        }
        let columns = values.iter().map(|(col, _)| col.clone()).collect();
        self.cte_queries.push(Query { rel: extend_with_columns(rel, values), columns });
        Ok(Some((CteId(self.cte_queries.len() - 1), rows.iter().flatten().map(|col| col.id).collect())))
    }

    /// Binds SET: column positions and values, cast to the columns' types.
    pub(in crate::binder) fn assignments(
        &mut self,
        table: &Table,
        alias: &str,
        list: &[ast::Assignment],
    ) -> Result<Vec<(usize, Expr)>> {
        let mut set: Vec<(usize, Expr)> = Vec::with_capacity(list.len());
        // The columns of which only parts are assigned so far.
        let mut in_parts: BTreeSet<usize> = BTreeSet::new();
        for ast::Assignment { target, value } in list {
            let subscripted = crate::binder::expr::subscript::split_subscript_assignment(value);
            let (subscripts, value) = subscripted.as_ref().map_or((&[][..], value), |(steps, value)| (steps, value));
            let (names, values) = match target {
                ast::AssignmentTarget::ColumnName(name) => (std::slice::from_ref(name), vec![(value, None)]),
                ast::AssignmentTarget::Tuple(names) => (names.as_slice(), self.assigned_row(value, names.len())?),
            };
            for (name, value) in names.iter().zip(values) {
                let place = self.qualified_target_column(table, alias, name)?;
                let steps = [
                    &super::part::target_access_steps(self.named_target_relation(table), alias, name)?[..],
                    subscripts,
                ]
                .concat();
                let goes_on = !steps.is_empty() && in_parts.contains(&place);
                if !goes_on && set.iter().any(|(known, _)| *known == place) {
                    let message = format!("multiple assignments to same column \"{}\"", table.columns[place].name);
                    return self.fail(SqlState::SYNTAX_ERROR, message, name_span(name));
                }
                in_parts.extend((!steps.is_empty()).then_some(place));
                self.assignment(table, place, (name, &steps), value, &mut set)?;
            }
        }
        for (place, value) in set.iter_mut().filter(|(place, _)| in_parts.contains(place)) {
            *value = self.add_domain_check(value.clone(), &table.columns[*place].ty)?;
        }
        crate::binder::ddl::table::generated::add_dependent_generated_columns(table, &mut set);
        Ok(set)
    }

    fn assignment(
        &mut self,
        table: &Table,
        place: usize,
        (name, steps): (&ast::ObjectName, &[ast::AccessExpr]),
        (value, bound): RowValue<'_>,
        set: &mut Vec<(usize, Expr)>,
    ) -> Result<()> {
        let column = &table.columns[place];
        self.require_column_right(table.id.0, Rights::UPDATE, column.id);
        if column.generated && !super::insert::is_default(value) {
            let message = format!("column \"{}\" can only be updated to DEFAULT", column.name);
            return Err(crate::binder::ddl::table::generated::generated_column_write_error(column, message));
        }
        if !steps.is_empty() {
            self.refuse_if(
                super::insert::is_default(value),
                "DEFAULT for a part of a column",
                "Give a value.",
                value.span(),
            )?;
            let bound = bound.map_or_else(|| self.expr(value), Ok)?;
            return self.bind_partial_assignment(table, place, steps, (bound, value.span()), set);
        }
        let value = if super::insert::is_default(value) {
            self.default_of(table, column)?
        } else {
            if column.identity == Some(crate::catalog::IdentityColumn::Always) {
                let message = format!("column \"{}\" can only be updated to DEFAULT", column.name);
                let detail = format!("Column \"{}\" is an identity column defined as GENERATED ALWAYS.", column.name);
                let error = Error::new(SqlState::GENERATED_ALWAYS, message).with_detail(detail);
                return Err(self.locate_error(error, name_span(name)));
            }
            let bound = bound.map_or_else(|| self.expr(value), Ok)?;
            self.coerce_for_named_column(bound, &column.ty, Some(&column.name), value.span())?
        };
        set.push((place, value));
        Ok(())
    }

    /// `SET column[...] = value`: builds the column's new value from the old one, or from an earlier assignment to it.
    fn bind_partial_assignment(
        &mut self,
        table: &Table,
        place: usize,
        steps: &[ast::AccessExpr],
        (value, span): (Expr, Span),
        set: &mut Vec<(usize, Expr)>,
    ) -> Result<()> {
        let column = &table.columns[place];
        let known = set.iter().position(|(known, _)| *known == place);
        let old = match known {
            Some(at) => set.remove(at).1,
            // The privilege to update a column covers updating a part of it.
            None => self.old_column_value(table, place)?,
        };
        let value = self.assign_into_part(old, steps, value, &column.name, span)?;
        set.push((place, value));
        Ok(())
    }

    /// The old value of a column of the table that is written, which is the first of the current scope.
    fn old_column_value(&self, table: &Table, place: usize) -> Result<Expr> {
        let shown = match self.target_view_of(table) {
            Some(written) => written.table_positions().position(|below| below == Some(place)),
            None => Some(place),
        };
        let column = self.levels.last().and_then(|level| level.scope.tables.first()?.columns.get(shown?));
        column.map(|column| column.col.expr()).ok_or_else(|| Error::internal("a column that is set is not in sight"))
    }

    /// RETURNING over the new row of one table. Slots are the positions of its columns, followed by `xmax`.
    pub(in crate::binder) fn returning(
        &mut self,
        table: &Table,
        alias: &str,
        list: Option<&[ast::SelectItem]>,
    ) -> Result<Option<Vec<Expr>>> {
        let Some(list) = list else { return Ok(None) };
        let mut row = self.target_row_scope(table, alias);
        let xmax = self.xmax_column();
        let slots = slots_by_column_id(row.cols.iter().chain([&xmax.col]));
        if self.named_target_relation(table).view.is_none() {
            row.table.columns.push(xmax);
        }
        self.levels.push(QueryLevel::with_scope("RETURNING", Scope::of_table(row.table)));
        let bound = self.returning_items(list);
        self.levels.pop();
        let mut exprs = bound?;
        for expr in &mut exprs {
            self.to_slots(expr, &slots)?;
            self.inline_virtual(table, 0, expr)?;
        }
        Ok(Some(exprs))
    }

    /// Binds RETURNING in the current level and notes the columns of the result.
    pub(super) fn returning_items(&mut self, list: &[ast::SelectItem]) -> Result<Vec<Expr>> {
        let items = self.bind_select_list(list).map_err(newer::returning_old_new_error)?;
        let mut exprs = Vec::with_capacity(items.len());
        let mut columns = Vec::with_capacity(items.len());
        for item in items {
            let mut expr = self.resolve_unknown_to_text(item.expr)?;
            self.inline_computed(&mut expr);
            let origin = match &expr {
                Expr::Column { slot, .. } => self.facts.get(slot).and_then(|facts| facts.origin),
                _ => None,
            };
            columns.push(OutputColumn { name: item.name, ty: expr.collated_ty(), origin });
            exprs.push(expr);
        }
        self.result = Some(columns);
        Ok(self.returning_exprs_of_dml(exprs))
    }

    /// Replaces column ids by slots. These expressions must not contain subqueries.
    pub(in crate::binder) fn to_slots(&self, expr: &mut Expr, slots: &BTreeMap<ColId, usize>) -> Result<()> {
        self.inline_computed(expr);
        let mut refused = false;
        expr.transform(&mut |part| match part {
            Expr::Column { slot, .. } => match slots.get(slot) {
                Some(place) => *slot = *place,
                None => refused = true,
            },
            Expr::Subquery(_) => refused = true,
            _ => {}
        });
        if refused {
            return Err(Error::unsupported(
                "subqueries are not supported here",
                "Query first, and pass the value; or use UPDATE ... FROM.",
            ));
        }
        Ok(())
    }
}

/// Slots by column id, in order.
pub(in crate::binder) fn slots_by_column_id<'c>(cols: impl Iterator<Item = &'c Col>) -> BTreeMap<ColId, usize> {
    cols.enumerate().map(|(slot, col)| (col.id, slot)).collect()
}

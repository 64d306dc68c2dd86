//! INSERT, UPDATE and DELETE through a view that shows rows of one table.
//!
//! ```text
//!   UPDATE v SET x = 1 WHERE y > 0       v: SELECT a AS x, b + 1 AS y FROM t WHERE c
//!   UPDATE t SET a = 1 WHERE c AND b + 1 > 0
//! ```
//! The statement is bound for a copy of the table's descriptor, which has the defaults of the views. Wherever the binder asks
//! that copy for names, rights or rules, it gets those of the view ([`Binder::target_view_of`]).

use super::super::scope::{ScopeColumn, ScopeTable, name_span};
use super::super::{BindContext, Binder, ColumnProvenance};
use super::{ExpandedView, view_for_rights_check, with_view_stack};
use crate::binder::ddl::table::generated;
use crate::binder::dml::conflict::{RowScope, slots_by_column_id};
use crate::binder::query::refuse::RowLimit;
use crate::catalog::access::acl::Rights;
use crate::catalog::{CatalogView, CheckOption, ColumnId, SearchPath, Table};
use crate::plan::analysis::safety::has_subquery;
use crate::plan::changes::rules::{ViewCheck, ViewCondition};
use crate::plan::logical::{Col, ColId, Query, Rel, renumber};
use crate::plan::{Expr, RequiredPrivileges};
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::stack::StackAllowance;
use sqlparser::ast::{self, SetExpr, TableFactor};
use sqlparser::tokenizer::Span;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

const NOT_SINGLE_TABLE_REASON: &str = "that do not select from a single table or view";

/// A view that rows are changed through.
pub(in crate::binder) struct UpdatableView {
    /// The copy of the table.
    table: Arc<Table>,
    /// The view, then those below it.
    levels: Vec<ExpandedView>,
    /// The ids that the fields below use. Each use of the row moves them to new ones.
    made: Range<ColId>,
    /// The columns of the table.
    cols: Vec<Col>,
    /// The steps from the table up to the view.
    steps: Vec<ViewStep>,
    /// The values of the columns that the steps make, over those of the table.
    computed: BTreeMap<ColId, Expr>,
    /// The rights that it takes to read the view.
    reading: RequiredPrivileges,
    /// A subquery of the views has WITH, whose uses the optimizer counts only in the statement's own query.
    has_ctes: bool,
    /// INSERT, UPDATE or DELETE.
    right: Rights,
}

#[derive(Clone)]
enum ViewStep {
    Filter(Expr),
    Extend(Vec<(Col, Expr)>),
    Fence,
}

/// The input of a relation that passes rows of one table on.
fn pass_through_input(rel: &Rel) -> Option<&Rel> {
    match rel {
        Rel::Filter { input, .. }
        | Rel::Extend { input, .. }
        | Rel::Lock { input, .. }
        | Rel::Sort { input, .. }
        | Rel::Limit { input, .. } => Some(input),
        _ => None,
    }
}

fn pass_through_chain(rel: &Rel) -> impl Iterator<Item = &Rel> {
    std::iter::successors(Some(rel), |rel| pass_through_input(rel))
}

/// The number of conditions between a relation and its table.
pub(super) fn count_filters(rel: &Rel) -> usize {
    pass_through_chain(rel).filter(|rel| matches!(rel, Rel::Filter { .. })).count()
}

fn substitute_computed(expr: &mut Expr, computed: &BTreeMap<ColId, Expr>) {
    expr.transform(&mut |part| {
        if let Expr::Column { slot, .. } = part
            && let Some(value) = computed.get(slot)
        {
            *part = value.clone();
        }
    });
}

impl UpdatableView {
    /// The position in the table of the column that a column of a view shows, if that can be written.
    fn table_position_of(&self, col: &Col) -> Option<usize> {
        let id = match self.computed.get(&col.id) {
            Some(Expr::Column { slot, .. }) => *slot,
            _ => col.id,
        };
        self.cols.iter().position(|own| own.id == id).filter(|place| !self.table.columns[*place].is_xmin_stamp())
    }

    /// For each column of the view, its position in the table.
    pub(in crate::binder) fn table_positions(&self) -> impl Iterator<Item = Option<usize>> {
        self.levels[0].columns.iter().map(|col| self.table_position_of(col))
    }

    /// The column of a view that shows the table's column at position `place`.
    fn column_at(&self, level: &ExpandedView, place: usize) -> Option<ColumnId> {
        let mut columns = level.view.visible_columns().zip(&level.columns);
        columns.find(|(_, col)| self.table_position_of(col) == Some(place)).map(|((_, column), _)| column.id)
    }

    /// The copy of the table, in which the default of a view's column overrides those below it. As in PostgreSQL, a
    /// column without a default has that of its domain.
    fn with_defaults(&self, catalog: &CatalogView) -> Table {
        let mut table = Table::clone(&self.table);
        for level in self.levels.iter().rev() {
            let mut shown: Vec<_> = level.view.visible_columns().zip(&level.columns).collect();
            // Of a column that is shown twice, a default of its own counts.
            shown.indirect_sort_by_key(|((_, own), _)| own.catalog_visible_default().is_some());
            for ((_, own), col) in shown {
                let Some(column) = self.table_position_of(col).map(|place| &mut table.columns[place]) else { continue };
                let of_domain = catalog.user_type(column.ty.oid()).and_then(|domain| domain.catalog_visible_default());
                // NULL is not a default, but it is what PostgreSQL's UPDATE uses without one.
                let has_own =
                    own.catalog_visible_default().is_some() || (self.right == Rights::UPDATE && own.default.is_some());
                if !column.generated && (has_own || of_domain.is_some()) {
                    column.default = own.catalog_visible_default().cloned();
                }
            }
        }
        table
    }

    /// Fails if a view has a default for a column that cannot be written, since an INSERT would drop that value.
    fn refuse_lost_defaults(&self) -> Result<()> {
        for level in &self.levels {
            for ((_, own), col) in level.view.visible_columns().zip(&level.columns) {
                if own.catalog_visible_default().is_none() {
                    continue;
                }
                let place = self
                    .table_position_of(col)
                    .ok_or_else(|| column_not_writable_error(&level.view, &own.name, self.right))?;
                if self.table.columns[place].generated {
                    return Err(generated::generated_column_insert_error(&self.table.columns[place]));
                }
            }
        }
        Ok(())
    }

    /// The query that returns the outer row if that satisfies a condition of one of the views.
    fn new_row_check_query(&self, predicate: Expr) -> Query {
        let value = |(slot, col): (usize, &Col)| Expr::Outer { depth: 1, slot, ty: col.ty.clone() };
        let row =
            Rel::Values { rows: vec![self.cols.iter().enumerate().map(value).collect()], columns: self.cols.clone() };
        let mut rel = Rel::fence(row);
        for step in &self.steps {
            if let ViewStep::Extend(columns) = step {
                rel = Rel::Extend { input: Box::new(rel), columns: columns.clone() };
            }
        }
        Query { rel: Rel::Filter { input: Box::new(rel), predicate }, columns: Vec::new() }
    }

    /// The id of the first column of the table.
    pub(super) fn first_column(&self) -> Option<ColId> {
        self.cols.first().map(|col| col.id)
    }
}

fn dml_verb(right: Rights) -> &'static str {
    match right {
        Rights::INSERT => "insert into",
        Rights::UPDATE => "update",
        _ => "delete from",
    }
}

/// Whether triggers make the change for which a statement needs this right.
fn has_instead_of_trigger(view: &Table, right: Rights) -> bool {
    use crate::catalog::table::trigger::Events;
    view.has_instead_of_trigger(match right {
        Rights::INSERT => Events::INSERT,
        Rights::UPDATE => Events::UPDATE,
        _ => Events::DELETE,
    })
}

fn not_updatable_error(view: &Table, right: Rights, obstacle: &str) -> Error {
    let message = format!("cannot {} view \"{}\"", dml_verb(right), view.name);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(format!("Views {obstacle} are not automatically updatable."))
        .with_hint("Change the tables below it.")
}

fn column_not_writable_error(view: &Table, column: &str, right: Rights) -> Error {
    let message = format!("cannot {} column \"{column}\" of view \"{}\"", dml_verb(right), view.name);
    Error::new(SqlState::FEATURE_NOT_SUPPORTED, message)
        .with_detail("View columns that are not columns of their base relation are not updatable.")
}

/// For each column of a view, whether it can be written; `None` if no rows can be changed through the view.
pub fn updatable_columns(catalog: &CatalogView, path: &SearchPath, view: &Arc<Table>) -> Option<Vec<bool>> {
    view.non_materialized_view()?;
    let context = BindContext { catalog, path, sql: "", parameters: &[], literals: false, actor: None };
    with_view_stack(context, StackAllowance::default(), |mut binder| {
        let written =
            binder.bind_updatable_view(view, Rights::DELETE).ok().filter(|written| written.table.view.is_none());
        (written.map(|written| written.table_positions().map(|place| place.is_some()).collect()), binder.views.max_room)
    })
}

impl Binder<'_> {
    /// Why rows cannot be changed through a view with this query. The views below it are checked separately.
    pub(super) fn not_updatable_reason(&self, tree: &ast::Query, rel: &Rel) -> Result<Option<&'static str>> {
        let clauses = self.query_clauses(tree)?;
        let select = match clauses.body {
            SetExpr::Select(select) => self.select_clauses(select)?,
            SetExpr::Values(_) | SetExpr::Query(_) => return Ok(Some(NOT_SINGLE_TABLE_REASON)),
            _ => return Ok(Some("containing UNION, INTERSECT, or EXCEPT")),
        };
        let is_single = matches!(select.from, [only] if only.joins.is_empty() && is_named_relation(&only.relation));
        let bottom = pass_through_chain(rel).last();
        let obstacles = [
            (matches!(select.distinct, Some(ast::Distinct::Distinct | ast::Distinct::On(_))), "containing DISTINCT"),
            (!select.group_by.is_empty(), "containing GROUP BY"),
            (select.having.is_some(), "containing HAVING"),
            (
                select.from.iter().any(|it| crate::parser::SampledTable::of(&it.relation).is_some()),
                "containing TABLESAMPLE",
            ),
            (clauses.with.is_some(), "containing WITH"),
            (!matches!(clauses.limit, RowLimit::All) || clauses.offset.is_some(), "containing LIMIT or OFFSET"),
            (matches!(bottom, Some(Rel::Aggregate { .. })), "that return aggregate functions"),
            (matches!(bottom, Some(Rel::Window { .. })), "that return window functions"),
            (matches!(bottom, Some(Rel::ExtendSet { .. })), "that return set-returning functions"),
            (
                !is_single
                    || !matches!(bottom, Some(Rel::Table { table, .. }) if table.view.is_none() || table.non_materialized_view().is_some()),
                NOT_SINGLE_TABLE_REASON,
            ),
        ];
        Ok(obstacles.into_iter().find_map(|(is_there, obstacle)| is_there.then_some(obstacle)))
    }

    /// The table whose rows a statement changes, under its own name or that of a view; notes the need of `right`.
    pub(in crate::binder) fn resolve_target_table(
        &mut self,
        name: &ast::ObjectName,
        right: Rights,
    ) -> Result<Arc<Table>> {
        let mut table = self.table_or_view(name)?;
        self.record_note(|notes| notes.targets.push((table.id.0, name_span(name))));
        if has_instead_of_trigger(&table, right) {
            self.require_row_rights(table.id.0, right);
            return Ok(table);
        }
        if table.non_materialized_view().is_some() {
            let written = self.bind_updatable_view(&table, right)?;
            if right != Rights::DELETE && written.table_positions().all(|place| place.is_none()) {
                return Err(not_updatable_error(&table, right, "that have no updatable columns"));
            }
            if right == Rights::INSERT {
                written.refuse_lost_defaults()?;
            }
            table = written.table.clone();
            self.views.written = Some(Rc::new(written));
        } else if table.view.is_some() {
            let message = format!("cannot change materialized view \"{}\"", table.name);
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
        }
        self.require_row_rights(table.id.0, right);
        Ok(table)
    }

    /// Whether a view that is met in FROM is the one whose triggers make the change that goes through the views above it. It then
    /// stands for a table. FROM is bound first, so no column has been made on the way to it.
    pub(in crate::binder) fn is_instead_of_target(&self, view: &Table) -> bool {
        self.views.changing.is_some_and(|(first, right)| first == self.next_col && has_instead_of_trigger(view, right))
    }

    /// The table of COPY FROM, or a view whose triggers insert rows.
    pub(in crate::binder) fn copy_target_table(&mut self, name: &ast::ObjectName) -> Result<Arc<Table>> {
        let table = self.table_or_view(name)?;
        if table.view.is_none() || has_instead_of_trigger(&table, Rights::INSERT) {
            return Ok(table);
        }
        let error =
            Error::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot copy to {} \"{}\"", table.kind(), table.name));
        Err(match table.non_materialized_view() {
            Some(_) => error.with_hint("To enable copying to a view, provide an INSTEAD OF INSERT trigger."),
            None => error,
        })
    }

    /// Ends the statement that changes rows through a view.
    pub(in crate::binder) fn clear_target_view(&mut self) {
        self.views.written = None;
    }

    fn bind_updatable_view(&mut self, view: &Arc<Table>, right: Rights) -> Result<UpdatableView> {
        let (first, known, outer) = (self.next_col, self.views.expanded.len(), self.needs.take());
        let ctes = self.cte_queries.len();
        self.views.changing = Some((first, right));
        let query = self.expand_view(view);
        self.views.changing = None;
        let reading = self.needs.replace(outer);
        let query = query?;
        // FROM is bound first, so the views on the way to the table begin where this one does.
        let levels = self.views.expanded[known..].iter().rev().filter(|level| level.made.start == first);
        let levels: Vec<ExpandedView> = levels.cloned().collect();
        if let Some((level, obstacle)) = levels.iter().find_map(|level| Some((level, level.obstacle?))) {
            return Err(not_updatable_error(&level.view, right, obstacle));
        }
        let mut rels: Vec<&Rel> = pass_through_chain(&query.rel).collect();
        let Some(Rel::Table { table, columns, .. }) = rels.pop() else {
            return Err(not_updatable_error(view, right, NOT_SINGLE_TABLE_REASON));
        };
        let (mut steps, mut computed) = (Vec::new(), BTreeMap::new());
        for rel in rels.into_iter().rev() {
            match rel {
                Rel::Filter { predicate, .. } => steps.push(ViewStep::Filter(predicate.clone())),
                Rel::Limit { .. } => steps.push(ViewStep::Fence),
                Rel::Extend { columns, .. } => {
                    for (col, mut value) in columns.iter().cloned() {
                        substitute_computed(&mut value, &computed);
                        computed.insert(col.id, value);
                    }
                    steps.push(ViewStep::Extend(columns.clone()));
                }
                _ => {}
            }
        }
        // The table and the views between need no SELECT unless the statement reads the view. Everything else does.
        let mut reads_more = false;
        pass_through_chain(&query.rel)
            .for_each(|rel| rel.visit_own_exprs(&mut |expr| reads_more |= has_subquery(expr)));
        self.needs.borrow_mut().add_all(&reading, reads_more);
        let has_ctes = self.cte_queries.len() > ctes;
        let (table, cols, made) = (table.clone(), columns.clone(), first..self.next_col);
        let mut written = UpdatableView { table, levels, made, cols, steps, computed, reading, has_ctes, right };
        written.table = Arc::new(written.with_defaults(self.context.catalog));
        Ok(written)
    }

    /// The view in front of a table, if that is the copy which the statement changes.
    pub(in crate::binder) fn target_view_of(&self, table: &Table) -> Option<Rc<UpdatableView>> {
        self.views.written.clone().filter(|written| std::ptr::eq(&*written.table, table))
    }

    /// The table, or the view that the statement names for it.
    pub(in crate::binder) fn named_target_relation<'t>(&'t self, table: &'t Table) -> &'t Table {
        let written = self.views.written.as_ref().filter(|written| std::ptr::eq(&*written.table, table));
        written.map_or(table, |written| &written.levels[0].view)
    }

    /// The row of the table under the names of the view.
    pub(in crate::binder) fn view_scope(
        &mut self,
        written: &UpdatableView,
        alias: &str,
        schema: Option<String>,
    ) -> RowScope {
        let shift = self.next_col - written.made.start;
        self.views.copies.push((self.next_col..self.next_col + written.made.len(), shift));
        self.next_col += written.made.len();
        let moved = |col: &Col| Col { id: col.id + shift, ty: col.ty.clone() };
        for (id, mut value) in written.computed.clone() {
            renumber(&mut value, &|id| id + shift);
            self.views.computed.insert(id + shift, value);
        }
        let (view, mut columns) = (&written.levels[0].view, Vec::new());
        for ((_, column), col) in view.visible_columns().zip(written.levels[0].columns.iter().map(moved)) {
            let (name, origin) = (column.name.clone(), Some((view.id, column.id)));
            self.facts.insert(col.id, ColumnProvenance { table: alias.to_owned(), name: name.clone(), origin });
            columns.push(ScopeColumn { name, col, hidden: false });
        }
        RowScope {
            cols: written.cols.iter().map(moved).collect(),
            table: ScopeTable { schema, alias: alias.to_owned(), columns, row_type: None },
        }
    }

    /// The rows of `table` that the view shows, with its computed columns. `rel` reads the table into `cols`.
    pub(in crate::binder) fn view_visible_rows(&self, table: &Table, cols: &[Col], mut rel: Rel) -> Rel {
        let Some(written) = self.target_view_of(table) else { return rel };
        let shift = cols[0].id - written.cols[0].id;
        for step in written.steps.iter().cloned() {
            let input = Box::new(rel);
            rel = match step {
                ViewStep::Fence => Rel::fence(*input),
                ViewStep::Filter(mut predicate) => {
                    renumber(&mut predicate, &|id| id + shift);
                    Rel::Filter { input, predicate }
                }
                ViewStep::Extend(mut columns) => {
                    for (col, value) in &mut columns {
                        col.id += shift;
                        renumber(value, &|id| id + shift);
                    }
                    Rel::Extend { input, columns }
                }
            };
        }
        rel
    }

    /// Replaces the view's computed columns by their values, for an expression over a row of the table alone.
    pub(in crate::binder) fn inline_computed(&self, expr: &mut Expr) {
        if !self.views.computed.is_empty() {
            substitute_computed(expr, &self.views.computed);
        }
    }

    /// The position in the table of the view's column at position `place`.
    pub(in crate::binder) fn base_column_position(
        &self,
        written: &UpdatableView,
        place: usize,
        span: Span,
    ) -> Result<usize> {
        written.table_positions().nth(place).flatten().ok_or_else(|| {
            let view = &written.levels[0].view;
            self.locate_error(column_not_writable_error(view, &view.columns[place].name, written.right), span)
        })
    }

    /// The positions in the table of the view's leading writable columns.
    pub(in crate::binder) fn leading_writable_positions(&self, written: &UpdatableView) -> Vec<usize> {
        let mut places = Vec::new();
        for place in written.table_positions().map_while(|place| place) {
            if places.contains(&place) {
                break;
            }
            places.push(place);
        }
        places
    }

    /// Notes a right on the table that is changed through a view: the current role needs it on the view, and the owner of each
    /// view on the relation below. False if `relation` is no such table.
    pub(in crate::binder) fn require_right_through_view(
        &self,
        relation: u32,
        right: Rights,
        column: Option<ColumnId>,
    ) -> bool {
        let Some(written) = self.views.written.as_ref().filter(|written| written.table.id.0 == relation) else {
            return false;
        };
        let (mut needs, place) =
            (self.needs.borrow_mut(), column.and_then(|column| written.table.column_position(column)));
        let (mut relation, mut column) = (relation, column);
        for level in written.levels.iter().rev() {
            needs.add_row_rights_in_view(view_for_rights_check(&level.view), relation, right, column);
            (relation, column) = (level.view.id.0, place.and_then(|place| written.column_at(level, place)));
        }
        needs.add_row_rights(relation, right);
        if let Some(column) = column {
            needs.add_column_right(relation, right, column);
        }
        true
    }

    /// Notes that the statement reads a column of a relation, which may be the view that it changes.
    pub(in crate::binder) fn note_target_view_read(&self, relation: u32) {
        if let Some(written) = self.views.written.as_ref().filter(|written| written.levels[0].view.id.0 == relation) {
            self.needs.borrow_mut().add_all(&written.reading, true);
        }
    }

    /// The conditions of WITH CHECK OPTION over a new row of the table, by the names of their views, the lowest first.
    pub(in crate::binder) fn bind_check_options(&self, table: &Table) -> Result<Vec<ViewCheck>> {
        let Some(written) = self.target_view_of(table) else { return Ok(Vec::new()) };
        let filter =
            |step: &ViewStep| if let ViewStep::Filter(predicate) = step { Some(predicate.clone()) } else { None };
        let (filters, slots): (Vec<Expr>, _) =
            (written.steps.iter().filter_map(filter).collect(), slots_by_column_id(written.cols.iter()));
        let (mut checks, mut is_cascaded) = (Vec::new(), false);
        for (at, level) in written.levels.iter().enumerate() {
            let option = level.view.view.as_ref().map_or(CheckOption::None, |view| view.check_option());
            is_cascaded |= option == CheckOption::Cascaded;
            let own = written.levels.get(at + 1).map_or(0, |below| below.filters)..level.filters;
            for mut condition in filters[own].iter().filter(|_| is_cascaded || option != CheckOption::None).cloned() {
                substitute_computed(&mut condition, &written.computed);
                let condition = if has_subquery(&condition) && !written.has_ctes {
                    ViewCondition::Bound(written.new_row_check_query(condition))
                } else {
                    self.to_slots(&mut condition, &slots)?;
                    ViewCondition::Plain(condition)
                };
                checks.insert(0, ViewCheck { view: level.view.name.clone(), condition });
            }
        }
        Ok(checks)
    }
}

/// Whether an item of FROM is a relation that is named.
fn is_named_relation(factor: &TableFactor) -> bool {
    matches!(
        factor,
        TableFactor::Table {
            name: _,
            alias: _,
            args: None,
            with_hints: _,
            version: _,
            with_ordinality: _,
            partitions: _,
            json_path: _,
            sample: _,
            index_directives: _,
            inheritance: _,
        }
    )
}

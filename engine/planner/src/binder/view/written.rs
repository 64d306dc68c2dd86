//! INSERT, UPDATE and DELETE through a view that shows rows of one table.
//!
//! ```text
//!   UPDATE v SET x = 1 WHERE y > 0       v: SELECT a AS x, b + 1 AS y FROM t WHERE c
//!   UPDATE t SET a = 1 WHERE c AND b + 1 > 0
//! ```
//! The statement is bound for a copy of the table's descriptor, which has the defaults of the views. Wherever the binder asks
//! that copy for names, rights or rules, it gets those of the view ([`Binder::through`]).

use super::super::scope::{ScopeColumn, ScopeTable, name_span};
use super::super::{BindContext, Binder, ColumnFacts};
use super::{Expanded, checked_as, with_room};
use crate::binder::ddl::table::generated;
use crate::binder::dml::conflict::{RowScope, slots};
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

const NOT_SINGLE: &str = "that do not select from a single table or view";

/// A view that rows are changed through.
pub(in crate::binder) struct UpdatableView {
    /// The copy of the table.
    table: Arc<Table>,
    /// The view, then those below it.
    levels: Vec<Expanded>,
    /// The ids that the fields below use. Each use of the row moves them to new ones.
    made: Range<ColId>,
    /// The columns of the table.
    cols: Vec<Col>,
    /// The steps from the table up to the view.
    steps: Vec<Step>,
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
enum Step {
    Filter(Expr),
    Extend(Vec<(Col, Expr)>),
    Fence,
}

/// The input of a relation that passes rows of one table on.
fn below(rel: &Rel) -> Option<&Rel> {
    match rel {
        Rel::Filter { input, .. }
        | Rel::Extend { input, .. }
        | Rel::Lock { input, .. }
        | Rel::Sort { input, .. }
        | Rel::Limit { input, .. } => Some(input),
        _ => None,
    }
}

fn spine(rel: &Rel) -> impl Iterator<Item = &Rel> {
    std::iter::successors(Some(rel), |rel| below(rel))
}

/// The number of conditions between a relation and its table.
pub(super) fn filters(rel: &Rel) -> usize {
    spine(rel).filter(|rel| matches!(rel, Rel::Filter { .. })).count()
}

fn inline(expr: &mut Expr, computed: &BTreeMap<ColId, Expr>) {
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
    fn place_of(&self, col: &Col) -> Option<usize> {
        let id = match self.computed.get(&col.id) {
            Some(Expr::Column { slot, .. }) => *slot,
            _ => col.id,
        };
        self.cols.iter().position(|own| own.id == id).filter(|place| !self.table.columns[*place].is_stamp())
    }

    /// For each column of the view, its position in the table.
    pub(in crate::binder) fn places(&self) -> impl Iterator<Item = Option<usize>> {
        self.levels[0].columns.iter().map(|col| self.place_of(col))
    }

    /// The column of a view that shows the table's column at position `place`.
    fn column_at(&self, level: &Expanded, place: usize) -> Option<ColumnId> {
        let mut columns = level.view.visible_columns().zip(&level.columns);
        columns.find(|(_, col)| self.place_of(col) == Some(place)).map(|((_, column), _)| column.id)
    }

    /// The copy of the table, in which the default of a view's column overrides those below it. As in PostgreSQL, a
    /// column without a default has that of its domain.
    fn with_defaults(&self, catalog: &CatalogView) -> Table {
        let mut table = Table::clone(&self.table);
        for level in self.levels.iter().rev() {
            let mut shown: Vec<_> = level.view.visible_columns().zip(&level.columns).collect();
            // Of a column that is shown twice, a default of its own counts.
            shown.indirect_sort_by_key(|((_, own), _)| own.shown_default().is_some());
            for ((_, own), col) in shown {
                let Some(column) = self.place_of(col).map(|place| &mut table.columns[place]) else { continue };
                let of_domain = catalog.user_type(column.ty.oid()).and_then(|domain| domain.shown_default());
                // NULL is not a default, but it is what PostgreSQL's UPDATE uses without one.
                let has_own = own.shown_default().is_some() || (self.right == Rights::UPDATE && own.default.is_some());
                if !column.generated && (has_own || of_domain.is_some()) {
                    column.default = own.shown_default().cloned();
                }
            }
        }
        table
    }

    /// Fails if a view has a default for a column that cannot be written, since an INSERT would drop that value.
    fn refuse_lost_defaults(&self) -> Result<()> {
        for level in &self.levels {
            for ((_, own), col) in level.view.visible_columns().zip(&level.columns) {
                if own.shown_default().is_none() {
                    continue;
                }
                let place = self.place_of(col).ok_or_else(|| not_writable(&level.view, &own.name, self.right))?;
                if self.table.columns[place].generated {
                    return Err(generated::not_insertable(&self.table.columns[place]));
                }
            }
        }
        Ok(())
    }

    /// The query that returns the outer row if that satisfies a condition of one of the views.
    fn new_row_where(&self, predicate: Expr) -> Query {
        let value = |(slot, col): (usize, &Col)| Expr::Outer { depth: 1, slot, ty: col.ty.clone() };
        let row =
            Rel::Values { rows: vec![self.cols.iter().enumerate().map(value).collect()], columns: self.cols.clone() };
        let mut rel = Rel::fence(row);
        for step in &self.steps {
            if let Step::Extend(columns) = step {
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

fn verb(right: Rights) -> &'static str {
    match right {
        Rights::INSERT => "insert into",
        Rights::UPDATE => "update",
        _ => "delete from",
    }
}

/// Whether triggers make the change for which a statement needs this right.
fn has_instead(view: &Table, right: Rights) -> bool {
    use crate::catalog::table::trigger::Events;
    view.has_instead(match right {
        Rights::INSERT => Events::INSERT,
        Rights::UPDATE => Events::UPDATE,
        _ => Events::DELETE,
    })
}

fn not_updatable(view: &Table, right: Rights, obstacle: &str) -> Error {
    let message = format!("cannot {} view \"{}\"", verb(right), view.name);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(format!("Views {obstacle} are not automatically updatable."))
        .with_hint("Change the tables below it.")
}

fn not_writable(view: &Table, column: &str, right: Rights) -> Error {
    let message = format!("cannot {} column \"{column}\" of view \"{}\"", verb(right), view.name);
    Error::new(SqlState::FEATURE_NOT_SUPPORTED, message)
        .with_detail("View columns that are not columns of their base relation are not updatable.")
}

/// For each column of a view, whether it can be written; `None` if no rows can be changed through the view.
pub fn updatable_columns(catalog: &CatalogView, path: &SearchPath, view: &Arc<Table>) -> Option<Vec<bool>> {
    view.plain_view()?;
    let context = BindContext { catalog, path, sql: "", parameters: &[], literals: false, actor: None };
    with_room(context, StackAllowance::default(), |mut binder| {
        let written = binder.written(view, Rights::DELETE).ok().filter(|written| written.table.view.is_none());
        (written.map(|written| written.places().map(|place| place.is_some()).collect()), binder.views.max_room)
    })
}

impl Binder<'_> {
    /// Why rows cannot be changed through a view with this query. The views below it are checked separately.
    pub(super) fn obstacle(&self, tree: &ast::Query, rel: &Rel) -> Result<Option<&'static str>> {
        let clauses = self.query_clauses(tree)?;
        let select = match clauses.body {
            SetExpr::Select(select) => self.select_clauses(select)?,
            SetExpr::Values(_) | SetExpr::Query(_) => return Ok(Some(NOT_SINGLE)),
            _ => return Ok(Some("containing UNION, INTERSECT, or EXCEPT")),
        };
        let is_single = matches!(select.from, [only] if only.joins.is_empty() && is_named(&only.relation));
        let bottom = spine(rel).last();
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
                    || !matches!(bottom, Some(Rel::Table { table, .. }) if table.view.is_none() || table.plain_view().is_some()),
                NOT_SINGLE,
            ),
        ];
        Ok(obstacles.into_iter().find_map(|(is_there, obstacle)| is_there.then_some(obstacle)))
    }

    /// The table whose rows a statement changes, under its own name or that of a view; notes the need of `right`.
    pub(in crate::binder) fn written_table(&mut self, name: &ast::ObjectName, right: Rights) -> Result<Arc<Table>> {
        let mut table = self.table_or_view(name)?;
        self.note(|notes| notes.targets.push((table.id.0, name_span(name))));
        if has_instead(&table, right) {
            self.need_rows(table.id.0, right);
            return Ok(table);
        }
        if table.plain_view().is_some() {
            let written = self.written(&table, right)?;
            if right != Rights::DELETE && written.places().all(|place| place.is_none()) {
                return Err(not_updatable(&table, right, "that have no updatable columns"));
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
        self.need_rows(table.id.0, right);
        Ok(table)
    }

    /// Whether a view that is met in FROM is the one whose triggers make the change that goes through the views above it. It then
    /// stands for a table. FROM is bound first, so no column has been made on the way to it.
    pub(in crate::binder) fn takes_change(&self, view: &Table) -> bool {
        self.views.changing.is_some_and(|(first, right)| first == self.next_col && has_instead(view, right))
    }

    /// The table of COPY FROM, or a view whose triggers insert rows.
    pub(in crate::binder) fn copied_table(&mut self, name: &ast::ObjectName) -> Result<Arc<Table>> {
        let table = self.table_or_view(name)?;
        if table.view.is_none() || has_instead(&table, Rights::INSERT) {
            return Ok(table);
        }
        let error =
            Error::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot copy to {} \"{}\"", table.kind(), table.name));
        Err(match table.plain_view() {
            Some(_) => error.with_hint("To enable copying to a view, provide an INSTEAD OF INSERT trigger."),
            None => error,
        })
    }

    /// Ends the statement that changes rows through a view.
    pub(in crate::binder) fn forget_written(&mut self) {
        self.views.written = None;
    }

    fn written(&mut self, view: &Arc<Table>, right: Rights) -> Result<UpdatableView> {
        let (first, known, outer) = (self.next_col, self.views.expanded.len(), self.needs.take());
        let ctes = self.cte_queries.len();
        self.views.changing = Some((first, right));
        let query = self.expand(view);
        self.views.changing = None;
        let reading = self.needs.replace(outer);
        let query = query?;
        // FROM is bound first, so the views on the way to the table begin where this one does.
        let levels = self.views.expanded[known..].iter().rev().filter(|level| level.made.start == first);
        let levels: Vec<Expanded> = levels.cloned().collect();
        if let Some((level, obstacle)) = levels.iter().find_map(|level| Some((level, level.obstacle?))) {
            return Err(not_updatable(&level.view, right, obstacle));
        }
        let mut rels: Vec<&Rel> = spine(&query.rel).collect();
        let Some(Rel::Table { table, columns, .. }) = rels.pop() else {
            return Err(not_updatable(view, right, NOT_SINGLE));
        };
        let (mut steps, mut computed) = (Vec::new(), BTreeMap::new());
        for rel in rels.into_iter().rev() {
            match rel {
                Rel::Filter { predicate, .. } => steps.push(Step::Filter(predicate.clone())),
                Rel::Limit { .. } => steps.push(Step::Fence),
                Rel::Extend { columns, .. } => {
                    for (col, mut value) in columns.iter().cloned() {
                        inline(&mut value, &computed);
                        computed.insert(col.id, value);
                    }
                    steps.push(Step::Extend(columns.clone()));
                }
                _ => {}
            }
        }
        // The table and the views between need no SELECT unless the statement reads the view. Everything else does.
        let mut reads_more = false;
        spine(&query.rel).for_each(|rel| rel.own_exprs(&mut |expr| reads_more |= has_subquery(expr)));
        self.needs.borrow_mut().add_all(&reading, reads_more);
        let has_ctes = self.cte_queries.len() > ctes;
        let (table, cols, made) = (table.clone(), columns.clone(), first..self.next_col);
        let mut written = UpdatableView { table, levels, made, cols, steps, computed, reading, has_ctes, right };
        written.table = Arc::new(written.with_defaults(self.context.catalog));
        Ok(written)
    }

    /// The view in front of a table, if that is the copy which the statement changes.
    pub(in crate::binder) fn through(&self, table: &Table) -> Option<Rc<UpdatableView>> {
        self.views.written.clone().filter(|written| std::ptr::eq(&*written.table, table))
    }

    /// The table, or the view that the statement names for it.
    pub(in crate::binder) fn named<'t>(&'t self, table: &'t Table) -> &'t Table {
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
            self.facts.insert(col.id, ColumnFacts { table: alias.to_owned(), name: name.clone(), origin });
            columns.push(ScopeColumn { name, col, hidden: false });
        }
        RowScope {
            cols: written.cols.iter().map(moved).collect(),
            table: ScopeTable { schema, alias: alias.to_owned(), columns, row_type: None },
        }
    }

    /// The rows of `table` that the view shows, with its computed columns. `rel` reads the table into `cols`.
    pub(in crate::binder) fn shown_rows(&self, table: &Table, cols: &[Col], mut rel: Rel) -> Rel {
        let Some(written) = self.through(table) else { return rel };
        let shift = cols[0].id - written.cols[0].id;
        for step in written.steps.iter().cloned() {
            let input = Box::new(rel);
            rel = match step {
                Step::Fence => Rel::fence(*input),
                Step::Filter(mut predicate) => {
                    renumber(&mut predicate, &|id| id + shift);
                    Rel::Filter { input, predicate }
                }
                Step::Extend(mut columns) => {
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
            inline(expr, &self.views.computed);
        }
    }

    /// The position in the table of the view's column at position `place`.
    pub(in crate::binder) fn place_below(&self, written: &UpdatableView, place: usize, span: Span) -> Result<usize> {
        written.places().nth(place).flatten().ok_or_else(|| {
            let view = &written.levels[0].view;
            self.at(not_writable(view, &view.columns[place].name, written.right), span)
        })
    }

    /// The positions in the table of the view's leading writable columns.
    pub(in crate::binder) fn first_places(&self, written: &UpdatableView) -> Vec<usize> {
        let mut places = Vec::new();
        for place in written.places().map_while(|place| place) {
            if places.contains(&place) {
                break;
            }
            places.push(place);
        }
        places
    }

    /// Notes a right on the table that is changed through a view: the current role needs it on the view, and the owner of each
    /// view on the relation below. False if `relation` is no such table.
    pub(in crate::binder) fn need_through(&self, relation: u32, right: Rights, column: Option<ColumnId>) -> bool {
        let Some(written) = self.views.written.as_ref().filter(|written| written.table.id.0 == relation) else {
            return false;
        };
        let (mut needs, place) = (self.needs.borrow_mut(), column.and_then(|column| written.table.place(column)));
        let (mut relation, mut column) = (relation, column);
        for level in written.levels.iter().rev() {
            needs.rows_in_view(checked_as(&level.view), relation, right, column);
            (relation, column) = (level.view.id.0, place.and_then(|place| written.column_at(level, place)));
        }
        needs.rows(relation, right);
        if let Some(column) = column {
            needs.column(relation, right, column);
        }
        true
    }

    /// Notes that the statement reads a column of a relation, which may be the view that it changes.
    pub(in crate::binder) fn reads_written(&self, relation: u32) {
        if let Some(written) = self.views.written.as_ref().filter(|written| written.levels[0].view.id.0 == relation) {
            self.needs.borrow_mut().add_all(&written.reading, true);
        }
    }

    /// The conditions of WITH CHECK OPTION over a new row of the table, by the names of their views, the lowest first.
    pub(in crate::binder) fn check_options(&self, table: &Table) -> Result<Vec<ViewCheck>> {
        let Some(written) = self.through(table) else { return Ok(Vec::new()) };
        let filter = |step: &Step| if let Step::Filter(predicate) = step { Some(predicate.clone()) } else { None };
        let (filters, slots): (Vec<Expr>, _) =
            (written.steps.iter().filter_map(filter).collect(), slots(written.cols.iter()));
        let (mut checks, mut is_cascaded) = (Vec::new(), false);
        for (at, level) in written.levels.iter().enumerate() {
            let option = level.view.view.as_ref().map_or(CheckOption::None, |view| view.check_option());
            is_cascaded |= option == CheckOption::Cascaded;
            let own = written.levels.get(at + 1).map_or(0, |below| below.filters)..level.filters;
            for mut condition in filters[own].iter().filter(|_| is_cascaded || option != CheckOption::None).cloned() {
                inline(&mut condition, &written.computed);
                let condition = if has_subquery(&condition) && !written.has_ctes {
                    ViewCondition::Bound(written.new_row_where(condition))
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
fn is_named(factor: &TableFactor) -> bool {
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

//! Views: a reference to one is bound as its query.
//!
//! ```text
//!   this file   the query in place of the view, with the rights of its owner
//!   create      CREATE, ALTER and REFRESH          keep        the query in its stored form
//!   written     changes of rows through a view     condition   the conditions of policies, stored as queries
//! ```
//! The optimizer sees no views. A `security_barrier` is a fence, below which no condition of the reader is pushed.
//! `pg_get_viewdef` is in `deparse/view.rs`.
//!
//! Invariant: the relations in the query of a view are found by their ids, with the columns and names that they had at CREATE.

mod condition;
mod create;
mod store;
mod updatable;

use super::query::from::FromSource;
use super::query::refuse::FromAlias;
use super::scope::{Scope, ScopeColumn, ScopeTable, name_span};
use super::stored::NameResolution;
use super::{BindContext, Binder, ColumnProvenance};
use crate::catalog::access::acl::Rights;
use crate::catalog::stored::NameTarget;
use crate::catalog::{CatalogView, ColumnId, SearchPath, StoredSql, Table, TableId, View};
use crate::parser::{self, StatementKind};
use crate::plan::Expr;
use crate::plan::logical::{Col, ColId, Query, Rel};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::tid::TID;
use quorate_types::stack::StackAllowance;
use sqlparser::ast;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

pub(super) use super::deparse::view::statement_text;
pub use super::deparse::view::view_text;
pub use condition::condition_text;
pub use updatable::updatable_columns;

/// Maximum references to views in one statement, including those inside other views. Each is bound separately, so a
/// chain of views that each name the previous one twice doubles the work with each link.
const MAX_VIEW_EXPANSIONS: usize = 10_000;

/// The views of the statement that is being bound.
#[derive(Default)]
pub(super) struct BoundViews {
    /// The views whose queries are being bound, the innermost last.
    open: Vec<TableId>,
    /// The views that were bound, each after those inside it.
    expanded: Vec<ExpandedView>,
    /// Whether the query is only defined, not run. Its views then stand for their columns, and materialized ones need
    /// no rows.
    pub(super) only_defines: bool,
    /// The stack that the queries of the open views take together, its peak, and the amount available.
    room: StackAllowance,
    pub(super) max_room: StackAllowance,
    given_room: StackAllowance,
    /// The view that the statement changes rows through.
    written: Option<Rc<updatable::UpdatableView>>,
    /// While that is being bound: the id of its first column, and the kind of change.
    changing: Option<(ColId, Rights)>,
    /// The values of its columns that are no columns of the table.
    computed: BTreeMap<ColId, Expr>,
    /// The ids of the copies of its query, each with its distance from those of the original.
    copies: Vec<(Range<ColId>, usize)>,
}

/// A reference to a view that was bound.
#[derive(Clone)]
struct ExpandedView {
    view: Arc<Table>,
    /// The ids of all columns that its query makes.
    made: Range<ColId>,
    /// Its own columns.
    columns: Vec<Col>,
    /// The number of conditions between it and its table.
    filters: usize,
    /// Why rows cannot be changed through it.
    obstacle: Option<&'static str>,
}

/// Runs `bind` with enough stack for the views of a statement. Their depth is known only once they are found, so
/// binding restarts when the stack runs out.
pub(super) fn with_view_stack<'a, T>(
    context: BindContext<'a>,
    own: StackAllowance,
    mut bind: impl FnMut(Binder<'a>) -> (T, StackAllowance),
) -> T {
    let mut given = StackAllowance::default();
    loop {
        let mut binder = Binder::new(context);
        (binder.views.given_room, binder.security.execute) = (given, super::access::ExecuteCheck::Needed);
        let (bound, wanted) = own.plus(given).provide(|| bind(binder));
        if wanted <= given {
            return bound;
        }
        given = wanted.plus(wanted);
    }
}

/// For each column of a view, the column of a table or another view that it shows unchanged, if any.
pub fn view_origins(catalog: &CatalogView, path: &SearchPath, view: &View) -> Result<Vec<Option<(TableId, ColumnId)>>> {
    let context = BindContext { catalog, path, sql: "", parameters: &[], literals: false, actor: None };
    with_view_stack(context, StackAllowance::default(), |mut binder| {
        binder.views.only_defines = true;
        let bound =
            with_parsed_query(view.query.original_text(), |tree, room| binder.bind_view_query(&view.query, tree, room));
        let origin = |col: &Col| binder.facts.get(&col.id)?.origin;
        (bound.map(|(query, _)| query.columns.iter().map(origin).collect()), binder.views.max_room)
    })
}

/// Runs `bind` on the tree of a stored query, and passes it the stack that the tree takes.
pub(super) fn with_parsed_query<T>(
    text: &str,
    bind: impl FnOnce(&ast::Query, StackAllowance) -> Result<T>,
) -> Result<T> {
    let statements = parser::parse(text)?;
    if let [statement] = statements.as_slice()
        && let StatementKind::Sql(sql) = &statement.kind
        && let ast::Statement::Query(query) = &**sql
    {
        return statement.room.provide(|| bind(query, statement.room));
    }
    Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, "views must not contain SELECT INTO"))
}

impl Binder<'_> {
    /// A view in FROM.
    pub(super) fn view_source(&mut self, table: &Arc<Table>, alias: Option<&FromAlias>) -> Result<FromSource> {
        let shown = alias.map_or(table.name.as_str(), |alias| &alias.name);
        let Query { mut rel, columns: cols } = self.expand_view(table)?;
        rename_tables(&mut rel, shown);
        let mut columns = Vec::with_capacity(cols.len());
        for ((_, column), col) in table.visible_columns().zip(cols) {
            let (name, origin) = (column.name.clone(), Some((table.id, column.id)));
            self.facts.insert(col.id, ColumnProvenance { table: shown.to_owned(), name: name.clone(), origin });
            columns.push(ScopeColumn { name, col, hidden: false });
        }
        let schema = self.context.catalog.schema_name(table.schema).map(str::to_owned);
        Ok((rel, self.aliased_scope(schema, &table.name, columns, alias)?))
    }

    /// The innermost view whose query is being bound.
    pub(super) fn innermost_open_view(&self) -> Option<TableId> {
        self.views.open.last().copied()
    }

    /// The query of a view or materialized view. Each of its columns has an id of its own.
    fn expand_view(&mut self, table: &Arc<Table>) -> Result<Query> {
        let view = table.view.as_deref().ok_or_else(|| Error::internal("a table was taken for a view"))?;
        if self.views.open.contains(&table.id) {
            let message = format!("infinite recursion detected in rules for relation \"{}\"", table.name);
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message));
        }
        if self.views.expanded.len() >= MAX_VIEW_EXPANSIONS {
            let message = format!("a statement is limited to {MAX_VIEW_EXPANSIONS} references to views");
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, message));
        }
        quorate_types::interrupt::spend(view.query.original_text().len())?;
        let (first, outer_needs) = (self.next_col, self.needs.take());
        self.views.open.push(table.id);
        let bound =
            with_parsed_query(view.query.original_text(), |tree, room| self.bind_view_query(&view.query, tree, room));
        self.views.open.pop();
        let inner = self.needs.replace(outer_needs);
        self.needs.borrow_mut().add_view_privileges(inner, view_for_rights_check(table));
        let (query, obstacle) = bound?;
        refuse_new_tids(table, &query.columns)?;
        let mut query = self.with_distinct_column_ids(query);
        if view.is_on(View::SECURITY_BARRIER) {
            query.rel = Rel::fence(query.rel);
        }
        let (made, columns, filters) =
            (first..self.next_col, query.columns.clone(), updatable::count_filters(&query.rel));
        self.views.expanded.push(ExpandedView { view: table.clone(), made, columns, filters, obstacle });
        Ok(query)
    }

    /// Binds the query of a view. Also returns the reason why rows cannot be changed through it, if there is one.
    fn bind_view_query(
        &mut self,
        text: &StoredSql,
        tree: &ast::Query,
        room: StackAllowance,
    ) -> Result<(Query, Option<&'static str>)> {
        let outer = self.views.room;
        self.reserve_stack(room)?;
        let bound = self.bind_in_isolation(NameResolution::of(text), |binder| binder.subquery(tree));
        self.views.room = outer;
        let (query, _) = bound?;
        let obstacle = self.not_updatable_reason(tree, &query.rel)?;
        Ok((query, obstacle))
    }

    /// Adds the stack of a kept query to that of the open ones.
    fn reserve_stack(&mut self, room: StackAllowance) -> Result<()> {
        let room = self.views.room.plus(room);
        if room > parser::max_stack_allowance() {
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, "views are nested too deeply"));
        }
        self.views.max_room = self.views.max_room.max(room);
        if room > self.views.given_room {
            return Err(Error::internal("the statement is to be bound again, with more stack"));
        }
        self.views.room = room;
        Ok(())
    }

    /// The query with a copy of each column that it shows more than once.
    fn with_distinct_column_ids(&mut self, query: Query) -> Query {
        let Query { mut rel, mut columns } = query;
        let (mut seen, mut copies) = (std::collections::BTreeSet::new(), Vec::new());
        for col in columns.iter_mut().filter(|col| !seen.insert(col.id)) {
            let copy = self.new_col(col.ty.clone());
            copies.push((copy.clone(), std::mem::replace(col, copy).expr()));
        }
        if !copies.is_empty() {
            rel = Rel::Extend { input: Box::new(rel), columns: copies };
        }
        Query { rel, columns }
    }

    /// The relation that a name in the query of a view meant, as the query saw it.
    pub(super) fn stored_from_source(&mut self, name: &ast::ObjectName) -> Result<Option<FromSource>> {
        let names = self.names.clone();
        let Some(NameTarget::Source(source)) = names.name_ref_at(name_span(name)).map(|place| &place.name) else {
            return Ok(None);
        };
        let relation = self.context.catalog.relation(source.relation);
        let relation = relation.ok_or_else(|| Error::internal("a view reads a relation that does not exist"))?;
        let alias =
            FromAlias { name: source.alias.clone(), columns: Vec::new(), types: Vec::new(), span: name_span(name) };
        let (rel, now) = self.relation_source(relation.clone(), name, Some(&alias))?;
        let id_of = |column: &ScopeColumn| Some((self.facts.get(&column.col.id)?.origin?.1, column.col.clone()));
        let cols: BTreeMap<_, _> = now.columns.iter().filter_map(id_of).collect();
        let kept = source.columns.iter();
        let columns = kept.filter_map(|(id, name)| {
            Some(ScopeColumn { name: name.clone(), col: cols.get(id)?.clone(), hidden: false })
        });
        let (hidden, shown): (Vec<_>, Vec<_>) = now.columns.into_iter().partition(|column| column.hidden);
        let columns = columns.chain(hidden).collect();
        let mut scope =
            Scope::of_table(ScopeTable { schema: source.schema.clone(), alias: alias.name, columns, row_type: None });
        self.note_source(name, source.relation, &scope);
        self.add_whole_row(&mut scope.tables[0], &relation, shown.into_iter().map(|column| column.col));
        Ok(Some((rel, scope)))
    }

    /// A materialized view WITH NO DATA cannot be read.
    pub(super) fn refuse_unpopulated(&self, table: &Table) -> Result<()> {
        if self.views.only_defines || !table.view.as_ref().is_some_and(|view| view.unpopulated) {
            return Ok(());
        }
        let message = format!("materialized view \"{}\" has not been populated", table.name);
        let error = Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
        Err(error.with_hint("Use the REFRESH MATERIALIZED VIEW command."))
    }

    /// FOR UPDATE needs UPDATE on a table and on each view around it, each for the role that reads that relation.
    pub(super) fn require_view_lock_rights(&self, table: &Table, columns: &[Col]) {
        let around = |it: &&ExpandedView| columns.first().is_some_and(|col| it.made.contains(&col.id));
        let mut locked = table.id;
        for ExpandedView { view, .. } in self.views.expanded.iter().filter(around) {
            self.needs.borrow_mut().add_row_rights_in_view(view_for_rights_check(view), locked.0, Rights::UPDATE, None);
            locked = view.id;
        }
        self.needs.borrow_mut().add_row_rights(locked.0, Rights::UPDATE);
    }
}

/// Fails if a column of a view is the `ctid` of a table that had no primary key at CREATE. It would now have another type,
/// and reveal the key.
fn refuse_new_tids(view: &Table, now: &[Col]) -> Result<()> {
    let is_tid = |ty: &Type| ty.base_type() == Some(&TID);
    if view.visible_columns().zip(now).all(|((_, column), col)| !is_tid(&col.ty) || is_tid(&column.ty)) {
        return Ok(());
    }
    let message = format!("view \"{}\" shows the ctid of a table that has got a primary key since", view.name);
    Err(Error::unsupported(message, "Drop the view, and create it again."))
}

/// The view whose owner needs the rights on the relations of `view`; `None` if the current role does.
fn view_for_rights_check(view: &Table) -> Option<TableId> {
    (!view.view.as_ref().is_some_and(|it| it.is_on(View::SECURITY_INVOKER))).then_some(view.id)
}

/// Renames the tables that FOR UPDATE can reach to the name of their view.
fn rename_tables(rel: &mut Rel, name: &str) {
    match rel {
        Rel::Table { alias, .. } => name.clone_into(alias),
        Rel::Filter { input, .. }
        | Rel::Extend { input, .. }
        | Rel::ExtendSet { input, .. }
        | Rel::Lock { input, .. }
        | Rel::Sort { input, .. }
        | Rel::Limit { input, .. } => rename_tables(input, name),
        Rel::Join { left, right, .. } => {
            rename_tables(left, name);
            rename_tables(right, name);
        }
        _ => {}
    }
}

//! Binding: resolves names to columns and objects, infers types, and reports PostgreSQL's errors where that fails.
//!
//! ```text
//!  ast::Statement ─► Binder ─► BoundPlan: logical trees (plan::logical) and what to do with their rows
//!     scope.rs     which names mean which columns, from the innermost query outwards
//!     expr/        expressions: operators, calls, casts, subqueries, windows, collations
//!     query/       SELECT, FROM, GROUP BY, WITH, set operations
//!     dml/         INSERT, UPDATE, DELETE, MERGE, COPY
//!     ddl/         changes of the catalog
//!     view/        views, bound as their queries
//!     stored/      the SQL that the catalog stores, with its name references
//!     deparse/     that SQL as PostgreSQL would print it
//!     routine/     functions, procedures and triggers: their definitions, their calls, and the variables of a body
//!     partition/   partitioned tables: their keys, the routing of rows, their DDL
//!     security/    policies of row security, applied to the tables of the bound statement
//!     virtual_columns.rs   their expressions, put in wherever they are read
//!     access.rs    the rights that a statement needs, recorded as each name is resolved
//!     lock.rs      LOCK TABLE
//!     history.rs   UNDO TRANSACTION and UNDROP TABLE
//! ```
//! Untyped literals and parameters have the type `unknown` until their context asks for one. A parameter keeps the
//! first type that it is asked for.
//!
//! Invariant: binding reads nothing but the catalog view; it neither runs functions of users nor looks at data.
//! Invariant: every clause of the syntax tree is either bound or refused; none is silently ignored.

mod access;
mod ddl;
mod deparse;
mod dml;
mod expr;
mod history;
mod lock;
mod partition;
mod query;
mod routine;
mod scope;
mod security;
mod stored;
mod view;
mod virtual_columns;

pub use dml::current_of::append_cursor_keys;

use crate::catalog::access::acl::Rights;
use crate::catalog::system;
use crate::catalog::{ActingRole, CatalogView, ColumnId, SearchPath, TableId};
use crate::parser::{
    CopySource, ExpressionTexts, KeyStorageOptions, OnDeleteSetColumns, SourceText, Statement, StatementKind,
};
use crate::plan::bound::{BoundPlan, BoundStatement};
use crate::plan::logical::{Col, ColId, Query, Rel};
use crate::plan::{self, Expr, OutputColumn, RequiredPrivileges};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, TypeContext};
use scope::QueryLevel;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

pub use ddl::database::changes_default_template;
pub use ddl::indexes::class::adapt_indexes_to_new_types;
pub use ddl::indexes::keys::bind_indexes;
pub use ddl::table::key::index_name;
pub use deparse::ExpressionToDeparse;
pub use dml::row_rules::{bind_column_value, bind_domain_rules, bind_row_rules};
pub use history::{UndoRules, bind_undo_rules};
pub use partition::{bind_condition, partitioned_ancestors};
pub use routine::{
    VisibleVariables, bind_in_routine, bind_triggers, body_text, domain_rules_of_type, resolve_body, variable_types,
};
pub use stored::resolve::resolve_again;
pub use view::{condition_text, updatable_columns, view_origins, view_text};

/// The protocol counts the columns of a result in 16 bits.
const MAX_RESULT_COLUMNS: usize = u16::MAX as usize;

/// The context in which a statement is bound.
#[derive(Clone, Copy, Debug)]
pub struct BindContext<'a> {
    /// The catalog.
    pub catalog: &'a CatalogView,
    /// Where names without schema are looked for.
    pub path: &'a SearchPath,
    /// The text that the statement was parsed from, for positions.
    pub sql: &'a str,
    /// Types of parameters given by the client; `None`: to be inferred.
    pub parameters: &'a [Option<Type>],
    /// Whether the parameters replace literals of the text (a fingerprint). Numbers may then take the type of their
    /// context.
    pub literals: bool,
    /// The current role, if known, so that errors reveal no more than it may see. Nothing else depends on it.
    pub actor: Option<&'a ActingRole>,
}

/// Binds a statement. Session statements are not bound: 0A000 for those.
pub fn bind(statement: &Statement, context: BindContext<'_>) -> Result<BoundStatement> {
    view::with_view_stack(context, statement.room.max(context.catalog.stored_expr_stack()), |mut binder| {
        let bound = binder.statement(statement).and_then(|bound| binder.apply_row_security(bound));
        let room = binder.views.max_room;
        let bound = match bound {
            Ok(bound) => binder.finish(bound),
            Err(error) => {
                let allowed = context.actor.map(|actor| binder.needs.borrow().check_names(context.catalog, actor));
                Err(allowed.and_then(Result::err).unwrap_or(error))
            }
        };
        (bound, room)
    })
}

/// Binds expressions without columns to types, as a query of one row: arguments of EXECUTE.
pub fn bind_arguments(args: &[ast::Expr], types: &[Type], context: BindContext<'_>) -> Result<BoundStatement> {
    let mut binder = Binder::new(context);
    let mut row = Vec::with_capacity(args.len());
    let mut columns = Vec::with_capacity(args.len());
    for (arg, ty) in args.iter().zip(types) {
        let expr = binder.expr_without_columns(arg, "EXECUTE")?;
        row.push(binder.coerce_for_assignment(expr, ty, arg)?);
        columns.push(binder.new_col(ty.clone()));
    }
    let query = Query { rel: Rel::Values { rows: vec![row], columns: columns.clone() }, columns };
    binder.result = Some(Vec::new());
    let bound = binder.apply_row_security(BoundPlan::Query(query))?;
    binder.finish(bound)
}

/// Where a column of a table came from, by column id.
#[derive(Clone, Debug)]
struct ColumnProvenance {
    table: String,
    name: String,
    origin: Option<(TableId, ColumnId)>,
}

/// The state of binding one statement.
struct Binder<'a> {
    context: BindContext<'a>,
    places: SourceText<'a>,
    types: TypeContext,
    /// Query levels, the innermost last.
    levels: Vec<QueryLevel>,
    parameters: Vec<Option<Type>>,
    /// For each parameter, the number of uses that may decide its type: all except those that take any type.
    deciding: Vec<u32>,
    /// Parameters whose type must not change any more.
    pinned: std::collections::BTreeSet<usize>,
    /// WITH queries in scope, the nearest last.
    ctes: Vec<query::with::CteName>,
    cte_queries: Vec<Query>,
    /// The index in `ctes` of a query that was named before it was bound, as WITH RECURSIVE allows.
    named_early: Option<usize>,
    changes: dml::changes::DataModifyingCtes,
    /// Columns that JOIN ... USING computes, with their values.
    merged: BTreeMap<ColId, Expr>,
    /// The alias and the columns of each subquery in FROM, inner ones first, for FOR UPDATE OF.
    from_subqueries: Vec<(String, std::ops::Range<ColId>)>,
    /// The markers of optional sides of joins that no expression has read so far.
    unread_markers: RefCell<std::collections::BTreeSet<ColId>>,
    next_col: ColId,
    facts: BTreeMap<ColId, ColumnProvenance>,
    /// The columns that hold the address of a connection.
    addresses: std::collections::BTreeSet<ColId>,
    /// Columns and where they were named, in order.
    seen: Vec<(ColId, Span)>,
    /// The columns and aggregates that the text has meant so far, in order. A bound expression may have dropped some.
    written_columns: RefCell<Vec<ColId>>,
    result: Option<Vec<OutputColumn>>,
    tag: &'static str,
    notices: Vec<(SqlState, String)>,
    /// Columns of ON DELETE SET NULL, by foreign key.
    delete_sets: Vec<OnDeleteSetColumns>,
    key_options: Vec<KeyStorageOptions>,
    needs: RefCell<RequiredPrivileges>,
    /// Whether the SQL being bound is stored in the catalog.
    of_catalog: bool,
    /// The domains whose constraints are being bound.
    domains: Vec<u32>,
    /// Set while a text is bound that the catalog is to keep.
    notes: RefCell<Option<Box<stored::notes::BindingNotes>>>,
    names: stored::NameResolution,
    /// The bytes of the statement in its text, and its expressions once one of them is stored.
    statement_bytes: std::ops::Range<usize>,
    expression_texts: Option<ExpressionTexts<'a>>,
    views: view::BoundViews,
    /// Set while a statement of a routine is bound.
    variables: Option<&'a VisibleVariables<'a>>,
    /// The nesting depth of routine bodies and defaults that are being inlined.
    expanded_routines: usize,
    security: security::RowSecurityState,
    /// Whether the text has no name references, but is interpreted like a stored text (`stored/`).
    reads_as_stored: bool,
    /// For each level of a query that is being shown: the aliases of its relations, and the names that they are shown by.
    shown_aliases: Vec<Vec<(String, String)>>,
}

impl<'a> Binder<'a> {
    fn new(context: BindContext<'a>) -> Binder<'a> {
        Binder {
            context,
            places: SourceText::new(context.sql),
            types: TypeContext::default(),
            levels: Vec::new(),
            parameters: context.parameters.to_vec(),
            deciding: Vec::new(),
            pinned: std::collections::BTreeSet::new(),
            ctes: Vec::new(),
            cte_queries: Vec::new(),
            named_early: None,
            merged: BTreeMap::new(),
            changes: dml::changes::DataModifyingCtes::default(),
            from_subqueries: Vec::new(),
            unread_markers: RefCell::default(),
            next_col: 0,
            facts: BTreeMap::new(),
            addresses: std::collections::BTreeSet::new(),
            seen: Vec::new(),
            written_columns: RefCell::default(),
            result: None,
            tag: "SELECT",
            notices: Vec::new(),
            delete_sets: Vec::new(),
            key_options: Vec::new(),
            needs: RefCell::default(),
            of_catalog: false,
            domains: Vec::new(),
            notes: RefCell::default(),
            names: stored::NameResolution::Path,
            statement_bytes: 0..0,
            expression_texts: None,
            views: view::BoundViews::default(),
            variables: None,
            expanded_routines: 0,
            security: security::RowSecurityState::default(),
            reads_as_stored: false,
            shown_aliases: Vec::new(),
        }
    }

    fn finish(mut self, guarded: security::SecuredStatement) -> Result<BoundStatement> {
        let bound = guarded.into_bound();
        let undecided = |(index, ty): (usize, &Option<Type>)| {
            ty.is_none() && self.deciding.get(index).is_none_or(|places| *places == 0)
        };
        if let Some(index) = self.parameters.iter().enumerate().position(undecided) {
            let message = format!("could not determine data type of parameter ${}", index + 1);
            return Err(Error::new(SqlState::INDETERMINATE_DATATYPE, message));
        }
        if self.result.as_ref().is_some_and(|columns| columns.len() > MAX_RESULT_COLUMNS) {
            let message = format!("a result can have at most {MAX_RESULT_COLUMNS} columns");
            return Err(Error::new(SqlState::TOO_MANY_COLUMNS, message));
        }
        let mut indexes = self.indexes_of_read_tables();
        let splits = self.partitioned_tables_read(&bound, &mut indexes)?;
        Ok(BoundStatement {
            indexes,
            splits,
            bound,
            ctes: self.cte_queries,
            columns: self.result,
            parameters: self.parameters.into_iter().map(|ty| ty.unwrap_or(Type::Text)).collect(),
            tag: self.tag,
            notices: self.notices,
            next_col: self.next_col,
            needs: self.needs.into_inner(),
            room: self.views.max_room,
        })
    }

    fn new_col(&mut self, ty: Type) -> Col {
        let id = self.next_col;
        self.next_col += 1;
        Col { id, ty }
    }

    /// Gives an error the source position of a syntax node, unless it already has a better one.
    fn locate_error(&self, error: Error, span: Span) -> Error {
        match self.places.span(span) {
            Some((start, end)) => error.or_span(start, end),
            None => error,
        }
    }

    fn fail<T>(&self, state: SqlState, message: String, span: Span) -> Result<T> {
        Err(self.locate_error(Error::new(state, message), span))
    }

    fn statement(&mut self, statement: &Statement) -> Result<BoundPlan> {
        self.statement_bytes = statement.start..statement.end;
        match &statement.kind {
            StatementKind::Sql(sql) => {
                self.delete_sets.clone_from(&statement.delete_sets);
                self.key_options.clone_from(&statement.key_options);
                let bound = match &**sql {
                    ast::Statement::Insert(insert) => self.insert(insert, statement.rows.as_deref())?,
                    other => self.bind_sql_statement(other)?,
                };
                Ok(self.attach_dml_parts(bound))
            }
            StatementKind::Definition(definition) => {
                self.delete_sets.clone_from(&statement.delete_sets);
                self.key_options.clone_from(&statement.key_options);
                self.bind_ddl_statement(definition)
            }
            StatementKind::Copy(copy) => match &copy.source {
                CopySource::Table { name, columns } if !copy.to => self.copy_from(name, columns, copy),
                source => self.copy_to(source, &copy.format),
            },
            StatementKind::SplitAt { relation, is_index, rows, unpins } => {
                self.split_at((relation, *is_index), rows, *unpins)
            }
            StatementKind::ShowRanges { table } => self.show_ranges(table.as_ref()),
            StatementKind::Notify { channel, payload } => {
                self.tag = "NOTIFY";
                Ok(BoundPlan::Body(plan::PlanBody::Notify { channel: channel.clone(), payload: payload.clone() }))
            }
            StatementKind::ShowNodes => self.show_nodes(),
            StatementKind::LockTables { mode, tables, no_wait } => self.lock_tables(tables, *mode, *no_wait),
            StatementKind::Vacuum { tables, analyze, collects } => {
                self.tag = if *analyze { "ANALYZE" } else { "VACUUM" };
                self.vacuum(tables, *collects)
            }
            _ => Err(Error::unsupported("this statement cannot be prepared", "Send it by itself.")),
        }
    }

    fn bind_sql_statement(&mut self, statement: &ast::Statement) -> Result<BoundPlan> {
        use ast::Statement as S;
        match statement {
            S::Query(query) => self.query_statement(query),
            S::Insert(insert) => self.insert(insert, None),
            S::Update(update) => self.update(update),
            S::Delete(delete) => self.delete(delete),
            S::Merge(merge) => self.merge(merge),
            other => self.ddl(other),
        }
    }

    fn query_statement(&mut self, query: &ast::Query) -> Result<BoundPlan> {
        self.changes.allowed = self.query_clauses(query)?.with.is_some();
        if let Some(statement) = dml::changes::data_modifying_statement(query) {
            return self.bind_dml_under_with(query, statement);
        }
        let (query, names) = self.query(query)?;
        let query = self.resolve_unknown_columns(query);
        self.result = Some(self.output_columns(&query.columns, names));
        Ok(BoundPlan::Query(query))
    }

    fn output_columns(&self, columns: &[Col], names: Vec<String>) -> Vec<OutputColumn> {
        let origin = |col: &Col| self.facts.get(&col.id).and_then(|facts| facts.origin);
        columns
            .iter()
            .zip(names)
            .map(|(col, name)| OutputColumn { name, ty: col.ty.clone(), origin: origin(col) })
            .collect()
    }

    /// Binds an expression that may name no columns.
    fn expr_without_columns(&mut self, expr: &ast::Expr, clause: &'static str) -> Result<Expr> {
        let outer = std::mem::take(&mut self.levels);
        self.levels.push(QueryLevel::new(clause));
        let bound = self.expr(expr);
        self.levels = outer;
        bound
    }

    fn show_ranges(&mut self, table: Option<&ast::ObjectName>) -> Result<BoundPlan> {
        let table = table.map(|name| self.table_named(name)).transpose()?;
        self.tag = "SHOW";
        self.require_system_table_read("ranges");
        self.result = Some(system_table_columns("ranges"));
        Ok(BoundPlan::Body(plan::PlanBody::ShowRanges { table }))
    }

    fn show_nodes(&mut self) -> Result<BoundPlan> {
        self.tag = "SHOW";
        self.require_system_table_read("nodes");
        self.result = Some(system_table_columns("nodes"));
        Ok(BoundPlan::Body(plan::PlanBody::ShowNodes))
    }

    /// Records that the statement shows the rows of a table of the schema `quorate`.
    fn require_system_table_read(&self, name: &str) {
        if let Some(table) = system::by_name(system::QUORATE_SCHEMA_ID, name) {
            self.require_row_rights(table.oid, Rights::SELECT);
        }
    }

    /// The table of this name, which must not be a view.
    fn table_named(&mut self, name: &ast::ObjectName) -> Result<Arc<crate::catalog::Table>> {
        let table = self.table_or_view(name)?;
        if table.view.is_some() {
            let message = format!("\"{}\" is not a table", table.name);
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, scope::name_span(name));
        }
        Ok(table)
    }

    /// The table, view or materialized view of this name.
    fn table_or_view(&mut self, name: &ast::ObjectName) -> Result<Arc<crate::catalog::Table>> {
        use crate::catalog::Relation;
        self.clear_target_view();
        match self.relation(name)? {
            Relation::Table(table) => Ok(table),
            other => {
                let message = format!("\"{}\" is not a table", other.name());
                self.fail(SqlState::WRONG_OBJECT_TYPE, message, scope::name_span(name))
            }
        }
    }
}

/// The columns of a table of the schema `quorate`, for the statement that shows its rows.
fn system_table_columns(name: &str) -> Vec<OutputColumn> {
    let table = system::by_name(system::QUORATE_SCHEMA_ID, name);
    let columns = table.iter().flat_map(|table| &table.columns);
    columns.map(|(name, ty)| OutputColumn { name: (*name).to_owned(), ty: ty.clone(), origin: None }).collect()
}

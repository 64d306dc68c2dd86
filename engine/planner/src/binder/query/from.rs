//! FROM: tables, subqueries, functions and joins, as a relation and the names it brings.

use super::refuse::FromAlias;
use super::view_function::find_view_function;
use crate::binder::Binder;
use crate::binder::scope::{QueryLevel, Scope, ScopeColumn, ScopeTable, ident, name_parts, name_span};
use crate::catalog::access::acl::Rights;
use crate::catalog::{ColumnId, Relation, TableId, VirtualTable, system};
use crate::plan::logical::{Query, Rel};
use crate::plan::{Expr, JoinKind};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, meter, stack};
use sqlparser::ast::{self, Spanned, TableFactor};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The memory of a column of a relation: its id and type, and its names in scopes and facts.
const COLUMN_MEMORY_ESTIMATE_BYTES: usize = 256;

/// A relation and its names.
pub(in crate::binder) type FromSource = (Rel, Scope);

impl Binder<'_> {
    /// The items of FROM side by side; one empty row if there are none.
    pub(in crate::binder) fn bind_from(&mut self, from: &[ast::TableWithJoins]) -> Result<FromSource> {
        let mut whole: Option<FromSource> = None;
        for item in from {
            whole = Some(match whole {
                None => self.bind_table_with_joins(item, None)?,
                Some(mut left) => {
                    let right = self.bind_table_with_joins(item, Some(&mut left.1))?;
                    let may_reach = contains_lateral_item(&item.relation)
                        || item.joins.iter().any(|join| contains_lateral_item(&join.relation));
                    let lateral = is_lateral(&item.relation) && !is_scalar_function_item(&right)
                        || may_reach && depends_on(&right, &left);
                    self.check_aliases_at_item(&left.1, &right.1, &item.relation)?;
                    self.join_rels(left, right, JoinKind::Inner, Expr::bool(true), lateral)
                }
            });
        }
        Ok(whole.unwrap_or_else(|| (Rel::Values { rows: vec![Vec::new()], columns: Vec::new() }, Scope::default())))
    }

    pub(super) fn join_rels(
        &mut self,
        mut left: FromSource,
        mut right: FromSource,
        kind: JoinKind,
        mut on: Expr,
        lateral: bool,
    ) -> FromSource {
        if !lateral && on.calls_routine() {
            left.0 = self.precompute_routine_join_keys(left.0, &mut on);
            right.0 = self.precompute_routine_join_keys(right.0, &mut on);
        }
        if matches!(kind, JoinKind::Right | JoinKind::Full) {
            left = self.make_nullable_side(left);
        }
        if matches!(kind, JoinKind::Left | JoinKind::Full) {
            right = self.make_nullable_side(right);
        }
        let rel = Rel::Join { left: Box::new(left.0), right: Box::new(right.0), kind, on, lateral };
        (rel, left.1.join(right.1))
    }

    /// Like [`Binder::check_unique_aliases`], but gives the error the item's source position, which is costly to find.
    pub(super) fn check_aliases_at_item(&self, left: &Scope, right: &Scope, item: &TableFactor) -> Result<()> {
        self.check_unique_aliases(left, right, Span::empty()).map_err(|error| self.locate_error(error, item.span()))
    }

    pub(in crate::binder) fn check_unique_aliases(&self, left: &Scope, right: &Scope, span: Span) -> Result<()> {
        for table in &right.tables {
            meter::spend_or_unwind(left.tables.len() / 16);
            // Tables of two schemas may share a name.
            let twice = |other: &ScopeTable| {
                other.alias == table.alias
                    && other.schema.as_ref().zip(table.schema.as_ref()).is_none_or(|(a, b)| a == b)
            };
            if !table.alias.is_empty() && left.tables.iter().any(twice) {
                let message = format!("table name \"{}\" specified more than once", table.alias);
                return self.fail(SqlState::DUPLICATE_ALIAS, message, span);
            }
        }
        Ok(())
    }

    /// A table with its joins. `outside` are the names to its left, which any lateral item in it may see.
    fn bind_table_with_joins(
        &mut self,
        item: &ast::TableWithJoins,
        mut outside: Option<&mut Scope>,
    ) -> Result<FromSource> {
        let ast::TableWithJoins { relation, joins } = item;
        let mut left = self.bind_table_factor(relation, outside.as_deref_mut())?;
        for join in joins {
            left = self.join(left, join, outside.as_deref())?;
        }
        Ok(left)
    }

    /// Runs `bind` with the names of `outside` in scope.
    fn with_lateral_scope<T>(
        &mut self,
        outside: Option<&mut Scope>,
        bind: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let Some(scope) = outside else { return bind(self) };
        self.with_borrowed_scope("FROM", scope, bind)
    }

    /// Runs `bind` in a level that borrows a scope: a copy for each join would take quadratic time.
    pub(super) fn with_borrowed_scope<T>(
        &mut self,
        clause: &'static str,
        scope: &mut Scope,
        bind: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let depth = self.levels.len();
        self.levels.push(QueryLevel::with_scope(clause, std::mem::take(scope)));
        let bound = bind(self);
        *scope = self.levels.drain(depth..).next().map(|level| level.scope).unwrap_or_default();
        bound
    }

    /// An item of FROM, or several in parentheses; `outside` as in [`Binder::bind_table_with_joins`].
    pub(in crate::binder) fn bind_table_factor(
        &mut self,
        factor: &TableFactor,
        outside: Option<&mut Scope>,
    ) -> Result<FromSource> {
        let source = stack::recurse_metered(|| self.bind_table_factor_unmetered(factor, outside))?;
        if !matches!(factor, TableFactor::NestedJoin { table_with_joins: _, alias: _ }) {
            meter::count_bytes(size_of::<Rel>() + source.1.columns.len() * COLUMN_MEMORY_ESTIMATE_BYTES);
        }
        Ok(source)
    }

    fn bind_table_factor_unmetered(&mut self, factor: &TableFactor, outside: Option<&mut Scope>) -> Result<FromSource> {
        if let Some(sampled) = self.bind_tablesample(factor)? {
            return Ok(sampled);
        }
        self.refuse_table_modifiers(factor)?;
        let TableFactor::NestedJoin { table_with_joins, alias } = factor else {
            return self.with_lateral_scope(outside.filter(|_| is_lateral(factor)), |binder| {
                binder.bind_single_factor(factor)
            });
        };
        let alias = alias.as_ref().map(|alias| self.alias(alias)).transpose()?;
        let (rel, scope) = self.bind_table_with_joins(table_with_joins, outside)?;
        match alias {
            None => Ok((rel, scope)),
            Some(alias) => {
                Ok((rel, self.aliased_scope(None, "", scope.columns, Some(&alias))?.with_row_type(Type::Record)))
            }
        }
    }

    fn bind_single_factor(&mut self, factor: &TableFactor) -> Result<FromSource> {
        let named = |alias: &Option<ast::TableAlias>| alias.as_ref().map(|alias| self.alias(alias)).transpose();
        match factor {
            TableFactor::Table {
                name,
                alias,
                args,
                with_ordinality,
                // `refuse_table_modifiers` checks these fields.
                with_hints: _,
                version: _,
                partitions: _,
                json_path: _,
                sample: _,
                index_directives: _,
                inheritance,
            } => {
                let alias = named(alias)?;
                match args {
                    None => {
                        let known = self.from_subqueries.len();
                        let (rel, scope) = self.named_table(name, alias.as_ref())?;
                        // The tables of a view go by its name.
                        self.from_subqueries.truncate(known);
                        Ok((crate::binder::partition::apply_only_keyword(rel, inheritance.as_ref()), scope))
                    }
                    Some(ast::TableFunctionArgs { args, settings: _ })
                        if let Some(view) = find_view_function(&name_parts(name)?).filter(|_| args.is_empty()) =>
                    {
                        self.view_as_function(view, alias.as_ref(), name.span())
                    }
                    Some(ast::TableFunctionArgs { args, settings: _ }) => {
                        self.function_source(name, args, alias.as_ref(), *with_ordinality)
                    }
                }
            }
            // A function sees the items before it with and without LATERAL.
            TableFactor::Function { lateral: _, name, args, with_ordinality, alias } => {
                let alias = named(alias)?;
                self.function_source(name, args, alias.as_ref(), *with_ordinality)
            }
            TableFactor::UNNEST { alias, array_exprs, with_offset, with_offset_alias, with_ordinality } => {
                let foreign = *with_offset || with_offset_alias.is_some();
                let alias = named(alias)?;
                self.refuse_if(foreign, "WITH OFFSET", "Use WITH ORDINALITY.", factor.span())?;
                let args = self.in_from_function_args(|binder| binder.exprs(array_exprs))?;
                self.function_source_from_args("unnest", args, alias.as_ref(), *with_ordinality, factor.span())
            }
            TableFactor::Derived { lateral: _, subquery, alias, sample } => {
                let alias = named(alias)?;
                let refused =
                    self.refuse_if(sample.is_some(), "TABLESAMPLE", "Use WHERE random() < fraction.", Span::empty());
                refused.map_err(|error| self.locate_error(error, factor.span()))?;
                let first = self.next_col;
                let (query, names) = self.subquery(subquery)?;
                self.from_subqueries.extend(alias.as_ref().map(|alias| (alias.name.clone(), first..self.next_col)));
                self.bind_derived_table(query, names, alias.as_ref())
            }
            TableFactor::JsonTable { json_expr, json_path: _, columns: _, alias: _ } => Err(self
                .locate_error(crate::binder::expr::newer::sql_json_unsupported_error("json_table"), json_expr.span())),
            other => {
                let hint = "FROM takes tables, subqueries, functions and joins.";
                Err(self.locate_error(Error::unsupported("this item in FROM is not supported", hint), other.span()))
            }
        }
    }

    /// Binds arguments of a function in FROM, where aggregates of the query itself are not allowed.
    pub(in crate::binder) fn in_from_function_args<T>(
        &mut self,
        bind: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        self.levels.push(QueryLevel::new("functions in FROM"));
        let bound = bind(self);
        self.levels.pop();
        bound
    }

    pub(super) fn named_table(&mut self, name: &ast::ObjectName, alias: Option<&FromAlias>) -> Result<FromSource> {
        if let [ast::ObjectNamePart::Identifier(only)] = name.0.as_slice()
            && let Some(source) = self.cte_source(&ident(only), alias, only.span)?
        {
            return Ok(source);
        }
        if let Some(source) = self.transition_table(name, alias)? {
            return Ok(source);
        }
        if let Some(source) = self.stored_from_source(name)? {
            return Ok(source);
        }
        let relation = self.relation(name)?;
        let oid = relation.oid();
        let source = self.relation_source(relation, name, alias)?;
        self.note_source(name, oid, &source.1);
        Ok(source)
    }

    /// The rows of a relation that `name` means.
    pub(in crate::binder) fn relation_source(
        &mut self,
        relation: Relation,
        name: &ast::ObjectName,
        alias: Option<&FromAlias>,
    ) -> Result<FromSource> {
        self.require_row_rights(relation.oid(), Rights::SELECT);
        match relation {
            Relation::Table(table)
                if table.non_materialized_view().is_some()
                    && !self.views.only_defines
                    && !self.is_instead_of_target(&table) =>
            {
                self.view_source(&table, alias)
            }
            Relation::Table(table) => {
                self.refuse_unpopulated(&table)?;
                let shown = alias.map_or(table.name.clone(), |alias| alias.name.clone());
                let mut columns = Vec::with_capacity(table.columns.len());
                for column in &table.columns {
                    let origin = Some((table.id, column.id));
                    let col = self.table_col(&shown, &column.name, column.ty.clone(), origin);
                    columns.push(ScopeColumn { name: column.name.clone(), col, hidden: column.hidden });
                }
                let cols = columns.iter().map(|column| column.col.clone()).collect();
                let schema = self.context.catalog.schema_name(table.schema).map(str::to_string);
                let scope = self.aliased_scope(schema, &table.name, columns, alias)?;
                let view = self.innermost_open_view().filter(|_| table.security.enabled);
                Ok((
                    Rel::Table { table, columns: cols, alias: shown, lock: None, view, has_policy_fence: false },
                    scope,
                ))
            }
            Relation::Virtual(table) => {
                let name = table.name;
                self.note_system_table(table.oid);
                self.system_table(table, name, alias)
            }
            Relation::Index(..) => {
                let message = format!("cannot open relation \"{name}\"");
                let error = Error::new(SqlState::WRONG_OBJECT_TYPE, message);
                Err(self
                    .locate_error(error.with_detail("This operation is not supported for indexes."), name_span(name)))
            }
            Relation::Sequence(sequence) => {
                let table = Arc::new(system::sequence_table(&sequence));
                self.system_table(table, &sequence.name, alias)
            }
        }
    }

    /// A system table, or a sequence read as one.
    fn system_table(&mut self, table: Arc<VirtualTable>, name: &str, alias: Option<&FromAlias>) -> Result<FromSource> {
        let shown = alias.map_or(name.to_string(), |alias| alias.name.clone());
        let mut columns = Vec::with_capacity(table.columns.len());
        for ((name, ty), number) in table.columns.iter().zip(1..) {
            let origin = Some((TableId(table.oid), ColumnId(number)));
            let col = self.table_col(&shown, name, ty.clone(), origin);
            self.addresses.extend((*name == "client_addr").then_some(col.id));
            columns.push(ScopeColumn { name: name.to_string(), col, hidden: false });
        }
        let cols = columns.iter().map(|column| column.col.clone()).collect();
        let schema = self.context.catalog.schema_name(table.schema).map(str::to_string);
        let scope = self.aliased_scope(schema, name, columns, alias)?;
        Ok((Rel::Virtual { table, columns: cols }, scope))
    }

    /// The scope of one item of FROM under its alias, columns renamed by the alias's list.
    pub(in crate::binder) fn aliased_scope(
        &self,
        schema: Option<String>,
        name: &str,
        mut columns: Vec<ScopeColumn>,
        alias: Option<&FromAlias>,
    ) -> Result<Scope> {
        let Some(alias) = alias else {
            return Ok(Scope::of_table(ScopeTable { schema, alias: name.to_string(), columns, row_type: None }));
        };
        self.refuse_alias_types(alias)?;
        let shown = columns.iter().filter(|column| !column.hidden).count();
        if alias.columns.len() > shown {
            let message = format!(
                "table \"{}\" has {shown} columns available but {} columns specified",
                alias.name,
                alias.columns.len()
            );
            return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, alias.span);
        }
        for (column, renamed) in columns.iter_mut().filter(|column| !column.hidden).zip(&alias.columns) {
            column.name = renamed.clone();
        }
        Ok(Scope::of_table(ScopeTable { schema: None, alias: alias.name.clone(), columns, row_type: None }))
    }

    /// A subquery or CTE in FROM.
    pub(in crate::binder) fn bind_derived_table(
        &mut self,
        mut query: Query,
        names: Vec<String>,
        alias: Option<&FromAlias>,
    ) -> Result<FromSource> {
        // A column shown twice gets an id of its own, so that names stay apart.
        let (mut seen, mut copies) = (BTreeSet::new(), Vec::new());
        for col in query.columns.iter_mut().filter(|col| !seen.insert(col.id)) {
            let original = std::mem::replace(col, self.new_col(col.ty.clone()));
            copies.push((col.clone(), original.expr()));
        }
        let columns: Vec<ScopeColumn> = names
            .into_iter()
            .zip(&query.columns)
            .map(|(name, col)| ScopeColumn { name, col: col.clone(), hidden: false })
            .collect();
        self.note_derived(&columns);
        let scope = self.aliased_scope(None, "", columns, alias)?.with_row_type(Type::Record);
        if let Some(table) = scope.tables.first() {
            for column in &table.columns {
                self.facts.entry(column.col.id).or_insert_with(|| crate::binder::ColumnProvenance {
                    table: table.alias.clone(),
                    name: column.name.clone(),
                    origin: None,
                });
            }
        }
        Ok((super::select::extend_with_columns(query.rel, copies), scope))
    }
}

/// Whether something in an item may see those to its left.
pub(super) fn contains_lateral_item(factor: &TableFactor) -> bool {
    is_lateral(factor) || matches!(factor, TableFactor::NestedJoin { table_with_joins: _, alias: _ })
}

/// Whether an item is the call of a scalar function. It may be joined first, as in `FROM note, to_tsquery($1) q WHERE words @@ q`.
pub(super) fn is_scalar_function_item(item: &FromSource) -> bool {
    use crate::plan::TableFunction::Scalar;
    matches!(item.0, Rel::Function { function: Scalar { fields: _ }, args: _, ordinality: _, columns: _ })
}

/// Whether an item reads columns of another one to its left.
pub(super) fn depends_on(right: &FromSource, left: &FromSource) -> bool {
    right.0.free_columns().into_iter().any(|id| left.0.has_visible_column(id))
}

pub(super) fn clone_scope_metered(scope: &Scope) -> Scope {
    meter::spend_or_unwind(4 * scope.columns.len());
    scope.clone()
}

/// Whether an item may see those to its left: LATERAL, and functions always.
pub(super) fn is_lateral(factor: &TableFactor) -> bool {
    match factor {
        TableFactor::Derived { lateral, subquery: _, alias: _, sample: _ } => *lateral,
        TableFactor::Function { lateral: _, name: _, args: _, with_ordinality: _, alias: _ } => true,
        TableFactor::UNNEST { alias: _, array_exprs: _, with_offset: _, with_offset_alias: _, with_ordinality: _ } => {
            true
        }
        TableFactor::Table {
            name: _,
            alias: _,
            args,
            with_hints: _,
            version: _,
            with_ordinality: _,
            partitions: _,
            json_path: _,
            sample: _,
            index_directives: _,
            inheritance: _,
        } => args.is_some(),
        _ => false,
    }
}

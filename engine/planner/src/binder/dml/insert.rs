//! INSERT: rows for every column of the table, defaults filled in, assignment casts done.

use super::part::{count_qualifiers, target_access_steps};
use super::rules::WriteKinds;
use crate::binder::query::set_calls::apply_srfs;
use crate::binder::scope::{QueryLevel, ident, name_parts, name_span};
use crate::binder::{Binder, BoundPlan};
use crate::catalog::access::acl::Rights;
use crate::catalog::{Column, IdentityColumn, Table};
use crate::parser::BulkRows;
use crate::plan::logical::{Col, ColId, Query, Rel, columns_of};
use crate::plan::{self, Expr, Node, NodeKind};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The source of a plan before the optimizer fills it in.
pub(super) fn placeholder_source() -> Node {
    Node { kind: NodeKind::Values { rows: Vec::new().into() }, types: Vec::new(), rows: 0.0 }
}

/// Where the values of one column come from.
pub(super) enum ValueSource {
    /// The value at this position in the source row.
    Given(usize),
    /// The values at these positions in the source row are parts of the column.
    Parts(Vec<usize>),
    /// The column's default.
    Default,
}

/// The table of an INSERT, and its target columns.
pub(super) struct InsertTarget<'i> {
    pub(super) table: Arc<Table>,
    /// Positions of the target columns.
    places: Vec<usize>,
    /// For each target column, the fields and subscripts after its name.
    steps: Vec<Vec<ast::AccessExpr>>,
    /// The column list as written. Empty means all columns, in order.
    named: &'i [ast::ObjectName],
    pub(super) overriding: Option<&'i ast::InsertOverriding>,
}

impl Binder<'_> {
    /// `bulk` has the rows of a bulk INSERT, whose tree has only the first.
    pub(in crate::binder) fn insert(&mut self, insert: &ast::Insert, bulk: Option<&BulkRows>) -> Result<BoundPlan> {
        self.tag = "INSERT";
        let (name, alias) = self.insert_table(insert)?;
        let table = self.resolve_target_table(name, Rights::INSERT)?;
        let alias = alias.map_or_else(|| self.named_target_relation(&table).name.clone(), ident);
        let named = insert.columns.as_slice();
        let (places, steps) = self.insert_target_positions(&table, &alias, named)?;
        let overriding = insert.overriding.as_ref();
        let target = InsertTarget { table, places, steps, named, overriding };
        let query = match insert.source.as_deref() {
            None => {
                let nothing = InsertTarget { places: Vec::new(), named: &[], ..target };
                let query = self.insert_rows(&nothing, &[ast::Parens::with_empty_span(Vec::new())])?;
                return self.bind_insert_from_query(nothing.table, &alias, insert, query);
            }
            Some(_) if let Some(rows) = bulk => self.insert_bulk(&target, rows)?,
            Some(source) => match plain_values(source) {
                Some(rows) => {
                    let spread = self.expand_variable_stars(rows)?;
                    self.insert_rows(&target, spread.as_deref().unwrap_or(rows))?
                }
                None => self.insert_query(&target, source)?,
            },
        };
        self.bind_insert_from_query(target.table, &alias, insert, query)
    }

    /// The new row of an INSERT action of MERGE, with a value for each column of the table.
    pub(super) fn bind_merge_insert_row(
        &mut self,
        table: &Arc<Table>,
        named: &[ast::ObjectName],
        overriding: Option<&ast::InsertOverriding>,
        values: &ast::Values,
    ) -> Result<Vec<Expr>> {
        self.require_row_rights(table.id.0, Rights::INSERT);
        let (places, steps) = self.insert_target_positions(table, &table.name, named)?;
        let target = InsertTarget { table: table.clone(), places, steps, named, overriding };
        match self.insert_rows(&target, &values.rows)?.rel {
            Rel::Values { mut rows, columns: _ } if rows.len() == 1 => Ok(rows.remove(0)),
            _ => self.fail(
                SqlState::SYNTAX_ERROR,
                "MERGE inserts one row for each row of its source".into(),
                values.span(),
            ),
        }
    }

    /// Binds the insert of the rows of `query`, with its ON CONFLICT and RETURNING.
    fn bind_insert_from_query(
        &mut self,
        table: Arc<Table>,
        alias: &str,
        insert: &ast::Insert,
        query: Query,
    ) -> Result<BoundPlan> {
        self.refuse_if(
            insert.on.is_some() && table.view.is_some(),
            "ON CONFLICT on a view with triggers",
            "Name the table.",
            Span::empty(),
        )?;
        let on_conflict = match &insert.on {
            None => None,
            Some(ast::OnInsert::OnConflict(conflict)) => Some(self.on_conflict(&table, alias, conflict)?),
            Some(_) => return Err(Error::unsupported("ON DUPLICATE KEY is not supported", "Use ON CONFLICT.")),
        };
        let returning = self.returning(&table, alias, insert.returning.as_deref())?;
        let set = on_conflict.iter().flat_map(|conflict| &conflict.update).flat_map(|update| &update.set);
        let changed: Vec<usize> = set.map(|(place, _)| *place).collect();
        let mut rules = self.write_rules(&table, WriteKinds { inserts: true, updates: &changed, deletes: false })?;
        self.secure_insert(&mut rules, on_conflict.as_ref())?;
        let insert = plan::Insert { source: placeholder_source(), on_conflict, rules, returning, table };
        Ok(BoundPlan::Insert(Box::new(insert), query))
    }

    /// The table's name and alias. Refuses clauses that PostgreSQL's INSERT does not have.
    fn insert_table<'i>(&self, insert: &'i ast::Insert) -> Result<(&'i ast::ObjectName, Option<&'i ast::Ident>)> {
        let ast::Insert {
            insert_token,
            optimizer_hints: _, // comments
            or,
            ignore,
            into: _,
            table,
            table_alias,
            columns: _, // bound by the caller, like the source and the clauses after it
            by_name,
            overwrite,
            source: _,
            assignments,
            partitioned,
            after_columns,
            overriding: _,
            has_table_keyword,
            on: _,
            returning: _,
            output,
            replace_into,
            priority,
            insert_alias,
            settings,
            format_clause,
            multi_table_insert_type,
            multi_table_into_clauses,
            multi_table_when_clauses,
            multi_table_else_clause,
        } = insert;
        let foreign = [
            (or.is_some(), "OR"),
            (*ignore, "IGNORE"),
            (*by_name, "BY NAME"),
            (*overwrite, "OVERWRITE"),
            (!assignments.is_empty(), "SET"),
            (partitioned.is_some() || !after_columns.is_empty(), "PARTITION"),
            (*has_table_keyword, "TABLE"),
            (output.is_some(), "OUTPUT"),
            (*replace_into, "REPLACE"),
            (priority.is_some(), "a priority"),
            (insert_alias.is_some(), "an alias of the rows"),
            (settings.is_some(), "SETTINGS"),
            (format_clause.is_some(), "FORMAT"),
            (multi_table_insert_type.is_some() || !multi_table_into_clauses.is_empty(), "ALL"),
            (!multi_table_when_clauses.is_empty() || multi_table_else_clause.is_some(), "WHEN"),
        ];
        self.refuse_non_postgres_clauses("INSERT", &foreign, insert_token.0.span)?;
        let ast::TableObject::TableName(name) = table else {
            return Err(Error::unsupported("INSERT into this is not supported", "Name a table."));
        };
        let alias = table_alias.as_ref().map(|ast::TableAliasWithoutColumns { explicit: _, alias }| alias);
        Ok((name, alias))
    }

    /// The positions of the target columns, and the fields and subscripts that follow each.
    fn insert_target_positions(
        &mut self,
        table: &Table,
        alias: &str,
        named: &[ast::ObjectName],
    ) -> Result<(Vec<usize>, Vec<Vec<ast::AccessExpr>>)> {
        let mut places: Vec<usize> = Vec::with_capacity(named.len());
        let mut steps: Vec<Vec<ast::AccessExpr>> = Vec::with_capacity(named.len());
        // The positions in the named relation. A view may show one column of the table at several.
        let (mut shown, mut assigned_twice) = (Vec::with_capacity(named.len()), None);
        let relation = self.named_target_relation(table);
        for name in named {
            let place = self.qualified_target_column(table, alias, name)?;
            let above = if std::ptr::eq(relation, table) {
                place
            } else {
                self.qualified_target_column(relation, alias, name)?
            };
            let own = target_access_steps(relation, alias, name)?;
            let is_taken = |known: &[usize], place: usize| {
                known.iter().zip(&steps).any(|(known, theirs)| *known == place && (own.is_empty() || theirs.is_empty()))
            };
            if is_taken(&shown, above) {
                let message = format!("column \"{}\" specified more than once", relation.columns[above].name);
                return self.fail(SqlState::DUPLICATE_COLUMN, message, name_span(name));
            }
            if is_taken(&places, place) {
                assigned_twice.get_or_insert((place, name));
            }
            places.push(place);
            shown.push(above);
            steps.push(own);
        }
        if let Some((place, name)) = assigned_twice {
            let message = format!("multiple assignments to same column \"{}\"", table.columns[place].name);
            return self.fail(SqlState::SYNTAX_ERROR, message, name_span(name));
        }
        if named.is_empty() {
            places = match self.target_view_of(table) {
                Some(written) => self.leading_writable_positions(&written),
                None => table.visible_columns().map(|(place, _)| place).collect(),
            };
        }
        Ok((places, steps))
    }

    /// The position of a target column, which may be qualified by the table's name.
    pub(super) fn qualified_target_column(&self, table: &Table, alias: &str, name: &ast::ObjectName) -> Result<usize> {
        let parts = name_parts(name)?;
        let at = count_qualifiers(self.named_target_relation(table), alias, &parts);
        let span = name.0.get(at).map_or(Span::empty(), Spanned::span);
        let column = self.current_target_column_name(table, parts.get(at).map_or("", String::as_str), span);
        self.target_column(table, column, name_span(name))
    }

    /// The position of a target column.
    pub(in crate::binder) fn target_column(&self, table: &Table, name: &str, span: Span) -> Result<usize> {
        if let Some(written) = self.target_view_of(table) {
            return self.base_column_position(
                &written,
                self.target_column(self.named_target_relation(table), name, span)?,
                span,
            );
        }
        table.position_of_name(name).ok_or_else(|| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
            let error = Error::new(SqlState::UNDEFINED_COLUMN, message);
            let names = table.visible_columns().map(|(_, column)| column.name.as_str());
            let error = match crate::catalog::closest_name(name, names) {
                Some(near) => error.with_hint(format!("Did you mean \"{near}\"?")),
                None => error,
            };
            self.locate_error(error, span)
        })
    }

    /// For rows of `given` values: where each column comes from, and its default. `written` are the values of all rows, or at least
    /// the keywords among them, each with its position in the row.
    fn value_sources_and_defaults<'e>(
        &mut self,
        target: &InsertTarget<'_>,
        given: usize,
        written: impl Iterator<Item = (usize, &'e ast::Expr)>,
    ) -> Result<(Vec<ValueSource>, Vec<Expr>)> {
        let table = &target.table;
        self.refuse_missing_values(target.named, given)?;
        let places = &target.places[..given.min(target.places.len())];
        let mut defaulted = BTreeSet::new();
        defaulted.extend(written.filter(|(_, cell)| is_default(cell)).map(|(at, _)| at));
        let has_values = |at: &usize| !defaulted.contains(at);
        let defaults =
            self.defaults(table, |place| places.iter().position(|it| *it == place).filter(has_values).is_none())?;
        self.require_rights_on_columns(table, Rights::INSERT, places);
        self.note_unnamed_columns(table, target.named, given);
        Ok((value_sources(target, places), defaults))
    }

    fn insert_bulk(&mut self, target: &InsertTarget<'_>, rows: &BulkRows) -> Result<Query> {
        if self.can_use_value_list() && rows.width() <= target.places.len() {
            let (cells, defaults) = self.value_sources_and_defaults(target, rows.width(), rows.expressions())?;
            if let Some(query) = self.value_list(target, (&cells, &defaults), rows) {
                return Ok(query);
            }
        }
        self.insert_rows(target, &rows.to_ast_rows()?)
    }

    fn insert_rows(&mut self, target: &InsertTarget<'_>, rows: &[ast::Parens<Vec<ast::Expr>>]) -> Result<Query> {
        let (table, given) = (&target.table, rows.first().map_or(0, |row| row.content.len()));
        let written = rows.iter().flat_map(|row| row.content.iter().enumerate());
        let (cells, defaults) = self.value_sources_and_defaults(target, given, written)?;
        let mut bound_rows = Vec::with_capacity(rows.len());
        // One row may call set-returning functions, like a select list.
        self.levels.push(QueryLevel { sets: (rows.len() == 1).then(Vec::new), ..QueryLevel::new("VALUES") });
        for row in rows {
            let bound = self.insert_row(target, &cells, &defaults, &row.content, given);
            match bound {
                Ok(bound) => bound_rows.push(bound),
                Err(error) => {
                    self.levels.pop();
                    return Err(error);
                }
            }
        }
        let sets = self.levels.pop().and_then(|level| level.sets).unwrap_or_default();
        if !sets.is_empty() {
            self.refuse_conditional_srfs(&sets, bound_rows.iter().flatten())?;
            let rel = apply_srfs(Rel::Values { rows: vec![Vec::new()], columns: Vec::new() }, sets);
            return Ok(self.extend_query(Query { rel, columns: Vec::new() }, bound_rows.concat()));
        }
        let columns: Vec<_> = table.columns.iter().map(|column| column.ty.clone()).collect();
        let columns: Vec<_> = columns.into_iter().map(|ty| self.new_col(ty)).collect();
        Ok(Query { rel: Rel::Values { rows: bound_rows, columns: columns.clone() }, columns })
    }

    fn insert_row(
        &mut self,
        target: &InsertTarget<'_>,
        cells: &[ValueSource],
        defaults: &[Expr],
        row: &[ast::Expr],
        given: usize,
    ) -> Result<Vec<Expr>> {
        if row.len() != given {
            let message = "VALUES lists must all be the same length".to_string();
            return self.fail(SqlState::SYNTAX_ERROR, message, row.first().map_or(Span::empty(), |cell| cell.span()));
        }
        if let Some(extra) = row.get(target.places.len()) {
            return self.fail_too_many_values(target, extra.span());
        }
        let mut bound = Vec::with_capacity(target.table.columns.len());
        for (column, (cell, default)) in target.table.columns.iter().zip(cells.iter().zip(defaults)) {
            bound.push(match cell {
                ValueSource::Default => default.clone(),
                ValueSource::Parts(places) => {
                    let (values, span) = (places.iter().map(|place| &row[*place]), row[places[0]].span());
                    self.refuse_if(
                        values.clone().any(is_default),
                        "DEFAULT for a part of a column",
                        "Give a value.",
                        span,
                    )?;
                    let values = self.exprs(values)?;
                    self.build_value_from_parts(target, column, places, values, span)?
                }
                ValueSource::Given(place) => {
                    self.bind_insert_value(column, &row[*place], default, target.overriding)?
                }
            });
        }
        Ok(bound)
    }

    pub(super) fn bind_insert_value(
        &mut self,
        column: &Column,
        cell: &ast::Expr,
        default: &Expr,
        overriding: Option<&ast::InsertOverriding>,
    ) -> Result<Expr> {
        if is_default(cell) {
            return Ok(default.clone());
        }
        let span = cell.span();
        let counts = self.value_overrides_identity(column, overriding, span)?;
        let expr = self.expr(cell)?;
        let expr = self.coerce_for_named_column(expr, &column.ty, Some(&column.name), span)?;
        Ok(if counts { expr } else { default.clone() })
    }

    /// The value of a column whose parts are given at these positions. Its other parts are NULL.
    fn build_value_from_parts(
        &mut self,
        target: &InsertTarget<'_>,
        column: &Column,
        places: &[usize],
        values: Vec<Expr>,
        span: Span,
    ) -> Result<Expr> {
        self.value_overrides_identity(column, None, span)?;
        let mut whole = Expr::null(column.ty.base().clone());
        for (place, value) in places.iter().zip(values) {
            whole = self.assign_into_part(whole, &target.steps[*place], value, &column.name, span)?;
        }
        self.add_domain_check(whole, &column.ty)
    }

    /// Whether a given value overrides the generated one of an identity column. Fails if no value may be given.
    pub(super) fn value_overrides_identity(
        &self,
        column: &Column,
        overriding: Option<&ast::InsertOverriding>,
        span: Span,
    ) -> Result<bool> {
        if column.generated {
            return Err(crate::binder::ddl::table::generated::generated_column_insert_error(column));
        }
        match (column.identity, overriding) {
            (None, _) | (Some(_), Some(ast::InsertOverriding::System)) | (Some(IdentityColumn::ByDefault), None) => {
                Ok(true)
            }
            (Some(_), Some(ast::InsertOverriding::User)) => Ok(false),
            (Some(IdentityColumn::Always), None) => {
                let message = format!("cannot insert a non-DEFAULT value into column \"{}\"", column.name);
                let detail = format!("Column \"{}\" is an identity column defined as GENERATED ALWAYS.", column.name);
                let error = Error::new(SqlState::GENERATED_ALWAYS, message).with_detail(detail);
                Err(self.locate_error(error.with_hint("Use OVERRIDING SYSTEM VALUE to override."), span))
            }
        }
    }

    /// The error of a value beyond the columns. The next column of a view may be one that cannot be written.
    fn fail_too_many_values<T>(&self, target: &InsertTarget<'_>, span: Span) -> Result<T> {
        let is_there = target.named.is_empty()
            && target.places.len() < self.named_target_relation(&target.table).visible_columns().count();
        if let Some(written) = self.target_view_of(&target.table).filter(|_| is_there) {
            self.base_column_position(&written, target.places.len(), span)?;
        }
        self.fail(SqlState::SYNTAX_ERROR, "INSERT has more expressions than target columns".to_owned(), span)
    }

    /// Columns that are named get a value each.
    fn refuse_missing_values(&self, named: &[ast::ObjectName], given: usize) -> Result<()> {
        let Some(missing) = named.get(given) else { return Ok(()) };
        let message = "INSERT has more target columns than expressions".to_string();
        self.fail(SqlState::SYNTAX_ERROR, message, name_span(missing))
    }

    fn insert_query(&mut self, target: &InsertTarget<'_>, source: &ast::Query) -> Result<Query> {
        let table = &target.table;
        let (mut query, _) = self.query(source)?;
        let span = source.span();
        if query.columns.len() > target.places.len() {
            return self.fail_too_many_values(target, span);
        }
        self.refuse_missing_values(target.named, query.columns.len())?;
        self.type_parameters(&mut query, target)?;
        let defaults =
            self.defaults(table, |place| !target.places.iter().take(query.columns.len()).any(|it| *it == place))?;
        self.require_rights_on_columns(table, Rights::INSERT, &target.places[..query.columns.len()]);
        self.note_unnamed_columns(table, target.named, query.columns.len());
        let cells = value_sources(target, &target.places[..query.columns.len()]);
        let mut exprs = Vec::with_capacity(table.columns.len());
        for (column, (cell, default)) in table.columns.iter().zip(cells.iter().zip(defaults)) {
            exprs.push(match cell {
                ValueSource::Given(place) if self.value_overrides_identity(column, target.overriding, span)? => {
                    let given = query.columns[*place].expr();
                    if *given.ty() == Type::Unknown {
                        let value = self.coerce_unknown(given, &column.ty);
                        self.add_domain_check(value, &column.ty)?
                    } else {
                        self.coerce_for_named_column(given, &column.ty, Some(&column.name), span)?
                    }
                }
                ValueSource::Parts(places) => {
                    let values = places.iter().map(|place| query.columns[*place].expr()).collect();
                    self.build_value_from_parts(target, column, places, values, span)?
                }
                ValueSource::Given(_) | ValueSource::Default => default,
            });
        }
        Ok(self.extend_query(query, exprs))
    }

    /// Gives the untyped parameters that are items of the select list the types of their target columns.
    fn type_parameters(&mut self, query: &mut Query, target: &InsertTarget<'_>) -> Result<()> {
        // A literal that was made a parameter is read from its text, as it would be if it were written out.
        if self.context.literals {
            return Ok(());
        }
        for (at, col) in query.columns.iter_mut().enumerate().filter(|(_, col)| col.ty == Type::Unknown) {
            let is_whole = target.steps.get(at).is_none_or(Vec::is_empty);
            let Some((item, value)) = unshared_select_item(&mut query.rel, col.id).filter(|_| is_whole) else {
                continue;
            };
            if matches!(value, Expr::Parameter { index, .. } if self.parameters[*index].is_none()) {
                let ty = target.table.columns[target.places[at]].ty.base().without_modifiers();
                *value = self.coerce(value.clone(), &ty, CastKind::Assignment, Span::empty())?;
                (item.ty, col.ty) = (ty.clone(), ty);
            }
        }
        Ok(())
    }

    /// A column of untyped literals takes the type of the target column when it is read.
    fn coerce_unknown(&mut self, given: Expr, ty: &Type) -> Expr {
        let given = self.note_literal_type(given, ty.base(), CastKind::Assignment);
        Expr::Cast { input: Box::new(given), to: ty.clone(), kind: CastKind::Assignment }
    }

    /// The default of every column, or NULL where there is none. `is_used` is true for the positions whose defaults are
    /// evaluated.
    pub(in crate::binder) fn defaults(&mut self, table: &Table, is_used: impl Fn(usize) -> bool) -> Result<Vec<Expr>> {
        let columns = table.columns.iter().enumerate();
        columns
            .map(|(place, column)| self.bind_catalog_exprs(is_used(place), |binder| binder.default_of(table, column)))
            .collect()
    }

    pub(in crate::binder) fn default_of(&mut self, table: &Table, column: &Column) -> Result<Expr> {
        let Some(default) = column.default.as_ref().filter(|_| !column.generated) else {
            return if column.generated { Ok(Expr::null(column.ty.clone())) } else { self.type_default(&column.ty) };
        };
        self.bind_stored_with(Some(table), default, |binder, tree| binder.bind_column_value_expr(None, column, tree))
    }
}

/// An item of the select list that nothing else in the query reads.
fn unshared_select_item(rel: &mut Rel, id: ColId) -> Option<(&mut Col, &mut Expr)> {
    match rel {
        Rel::Extend { input, columns } => match columns.iter_mut().find(|(col, _)| col.id == id) {
            Some((col, value)) => Some((col, value)),
            None => unshared_select_item(input, id),
        },
        Rel::Sort { keys, .. } if keys.iter().any(|key| columns_of(&key.expr).contains(&id)) => None,
        Rel::Sort { input, .. } | Rel::Lock { input, .. } | Rel::Limit { input, .. } => unshared_select_item(input, id),
        _ => None,
    }
}

/// For each column of the table, where its value comes from.
fn value_sources(target: &InsertTarget<'_>, targets: &[usize]) -> Vec<ValueSource> {
    (0..target.table.columns.len())
        .map(|column| match targets.iter().position(|target| *target == column) {
            Some(place) if target.steps.get(place).is_some_and(|steps| !steps.is_empty()) => {
                ValueSource::Parts((place..targets.len()).filter(|place| targets[*place] == column).collect())
            }
            Some(place) => ValueSource::Given(place),
            None => ValueSource::Default,
        })
        .collect()
}

/// The rows of a plain VALUES without other clauses. Anything else is bound as an ordinary query.
fn plain_values(query: &ast::Query) -> Option<&[ast::Parens<Vec<ast::Expr>>]> {
    let ast::Query {
        with: None,
        body,
        order_by: None,
        limit_clause: None,
        fetch: None,
        locks,
        for_clause: None,
        settings: None,
        format_clause: None,
        pipe_operators,
    } = query
    else {
        return None;
    };
    match &**body {
        ast::SetExpr::Values(ast::Values { explicit_row: false, value_keyword: false, rows }) => {
            (locks.is_empty() && pipe_operators.is_empty()).then_some(rows)
        }
        _ => None,
    }
}

/// Whether a value is the keyword DEFAULT.
pub(in crate::binder) fn is_default(expr: &ast::Expr) -> bool {
    matches!(expr, ast::Expr::Identifier(name) if name.quote_style.is_none() && name.value.eq_ignore_ascii_case("default"))
}

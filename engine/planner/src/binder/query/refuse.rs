//! Extracts the supported clauses of a query from the syntax tree. The others, which sqlparser reads for other
//! databases or which are not implemented, fail with 0A000.
//!
//! Each node is destructured here with all its fields, so that a clause that sqlparser adds does not compile until it
//! is implemented or refused. The rest of the binder sees only the supported clauses.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_parts};
use crate::parser::ClausePlaceholder;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

const NON_POSTGRES_CLAUSE_HINT: &str = "This clause is not part of PostgreSQL's SELECT.";

/// SELECT without ORDER BY and the later clauses.
pub(in crate::binder) struct SelectClauses<'a> {
    pub(in crate::binder) distinct: Option<&'a ast::Distinct>,
    pub(in crate::binder) projection: &'a [ast::SelectItem],
    pub(in crate::binder) from: &'a [ast::TableWithJoins],
    pub(in crate::binder) selection: Option<&'a ast::Expr>,
    pub(in crate::binder) group_by: &'a [ast::Expr],
    pub(in crate::binder) having: Option<&'a ast::Expr>,
    pub(in crate::binder) windows: &'a [ast::NamedWindowDefinition],
}

/// A query around its SELECT, VALUES or set operation.
pub(in crate::binder) struct QueryClauses<'a> {
    pub(in crate::binder) with: Option<&'a ast::With>,
    pub(in crate::binder) body: &'a ast::SetExpr,
    pub(in crate::binder) order_by: Vec<SortBy<'a>>,
    pub(in crate::binder) limit: RowLimit<'a>,
    pub(in crate::binder) with_ties: bool,
    pub(in crate::binder) offset: Option<&'a ast::Expr>,
    pub(in crate::binder) locks: Vec<&'a ast::LockClause>,
}

/// How many rows LIMIT or FETCH asks for.
#[derive(Clone, Copy)]
pub(in crate::binder) enum RowLimit<'a> {
    All,
    /// `FETCH FIRST ROW ONLY`
    One,
    Of(&'a ast::Expr),
}

/// A key of ORDER BY.
#[derive(Clone, Copy)]
pub(in crate::binder) struct SortBy<'a> {
    pub(in crate::binder) expr: &'a ast::Expr,
    pub(in crate::binder) descending: bool,
    pub(in crate::binder) nulls_first: bool,
}

/// The name that an item of FROM gets, and those of its columns.
pub(in crate::binder) struct FromAlias {
    pub(in crate::binder) name: String,
    pub(in crate::binder) columns: Vec<String>,
    /// Types of all columns, for functions that return records.
    pub(in crate::binder) types: Vec<ast::DataType>,
    pub(in crate::binder) span: Span,
}

impl Binder<'_> {
    /// Refuses if `present`.
    pub(in crate::binder) fn refuse_if(&self, present: bool, what: &str, hint: &'static str, span: Span) -> Result<()> {
        if !present {
            return Ok(());
        }
        Err(self.locate_error(Error::unsupported(format!("{what} is not supported"), hint), span))
    }

    /// Refuses the first clause present among those that only other databases have in `statement`.
    pub(in crate::binder) fn refuse_non_postgres_clauses(
        &self,
        statement: &str,
        clauses: &[(bool, &str)],
        span: Span,
    ) -> Result<()> {
        match clauses.iter().find(|(present, _)| *present) {
            None => Ok(()),
            Some((_, clause)) => {
                self.refuse_if(true, &format!("{clause} in {statement}"), "PostgreSQL has no such clause either.", span)
            }
        }
    }

    pub(in crate::binder) fn select_clauses<'a>(&self, select: &'a ast::Select) -> Result<SelectClauses<'a>> {
        let ast::Select {
            select_token,
            optimizer_hints: _, // comments
            distinct,
            select_modifiers,
            top,
            top_before_distinct: _, // says where TOP stood
            projection,
            exclude,
            into,
            from,
            lateral_views,
            prewhere,
            selection,
            connect_by,
            group_by,
            cluster_by,
            distribute_by,
            sort_by,
            having,
            named_window,
            qualify,
            window_before_qualify: _, // says where WINDOW stood
            value_table_mode,
            flavor,
        } = select;
        let span = select_token.0.span;
        self.refuse_if(into.is_some(), "SELECT INTO", "Use CREATE TABLE ... AS SELECT.", span)?;
        self.refuse_if(qualify.is_some(), "QUALIFY", NON_POSTGRES_CLAUSE_HINT, span)?;
        self.refuse_if(top.is_some(), "TOP", "Use LIMIT.", span)?;
        let foreign = exclude.is_some()
            || select_modifiers.is_some()
            || !lateral_views.is_empty()
            || prewhere.is_some()
            || !connect_by.is_empty()
            || !cluster_by.is_empty()
            || !distribute_by.is_empty()
            || !sort_by.is_empty()
            || value_table_mode.is_some()
            || *flavor != ast::SelectFlavor::Standard;
        self.refuse_if(foreign, "this clause of SELECT", NON_POSTGRES_CLAUSE_HINT, span)?;
        let group_by = match group_by {
            ast::GroupByExpr::Expressions(keys, modifiers) if modifiers.is_empty() => keys,
            other => {
                return Err(self.locate_error(
                    Error::unsupported("this form of GROUP BY is not supported", "Name the keys."),
                    other.span(),
                ));
            }
        };
        Ok(SelectClauses {
            distinct: distinct.as_ref(),
            projection,
            from,
            selection: selection.as_ref(),
            group_by,
            having: having.as_ref(),
            windows: named_window,
        })
    }

    /// The clauses of a query. Clauses outside the parentheses of a whole query are merged with those inside: `(SELECT
    /// ... LIMIT 3) ORDER BY a` sorts first.
    pub(in crate::binder) fn query_clauses<'a>(&self, query: &'a ast::Query) -> Result<QueryClauses<'a>> {
        let mut all = self.unmerged_query_clauses(query)?;
        while let ast::SetExpr::Query(inner) = all.body {
            let QueryClauses { with, body, order_by, limit, with_ties, offset, locks } =
                self.unmerged_query_clauses(inner)?;
            let has_limit = |limit| !matches!(limit, RowLimit::All);
            let twice = [
                (all.with.is_some() && with.is_some(), "WITH"),
                (!all.order_by.is_empty() && !order_by.is_empty(), "ORDER BY"),
                (all.offset.is_some() && offset.is_some(), "OFFSET"),
                (has_limit(all.limit) && has_limit(limit), "LIMIT"),
            ];
            if let Some((_, clause)) = twice.iter().find(|(twice, _)| *twice) {
                let message = format!("multiple {clause} clauses not allowed");
                return self.fail(SqlState::SYNTAX_ERROR, message, query.span());
            }
            all = QueryClauses {
                with: all.with.or(with),
                body,
                order_by: if order_by.is_empty() { all.order_by } else { order_by },
                limit: if has_limit(limit) { limit } else { all.limit },
                with_ties: all.with_ties || with_ties,
                offset: all.offset.or(offset),
                locks: locks.into_iter().chain(all.locks).collect(),
            };
        }
        Ok(all)
    }

    fn unmerged_query_clauses<'a>(&self, query: &'a ast::Query) -> Result<QueryClauses<'a>> {
        let ast::Query {
            with,
            body,
            order_by,
            limit_clause,
            fetch,
            locks,
            for_clause,
            settings,
            format_clause,
            pipe_operators,
        } = query;
        let foreign =
            for_clause.is_some() || settings.is_some() || format_clause.is_some() || !pipe_operators.is_empty();
        // Finding the source position walks the whole query.
        self.refuse_if(
            foreign,
            "this clause of a query",
            NON_POSTGRES_CLAUSE_HINT,
            if foreign { query.span() } else { Span::empty() },
        )?;
        let (mut limit, offset) = self.limit_clause(limit_clause.as_ref())?;
        let mut with_ties = false;
        if let RowLimit::Of(ast::Expr::BinaryOp { left, op: _, right }) = limit
            && ClausePlaceholder::from_expr(left) == Some(ClausePlaceholder::Ties)
        {
            self.note_needs_version_5();
            (limit, with_ties) = (RowLimit::Of(right), true);
        }
        if let Some(ast::Fetch { with_ties: ties, percent, quantity }) = fetch {
            self.refuse_if(*percent, "FETCH ... PERCENT", "Use a number of rows.", query.span())?;
            if !matches!(limit, RowLimit::All) {
                return self.fail(SqlState::SYNTAX_ERROR, "multiple LIMIT clauses not allowed".into(), query.span());
            }
            limit = quantity.as_ref().map_or(RowLimit::One, RowLimit::Of);
            with_ties = *ties;
        }
        let order_by = self.order_by(order_by.as_ref())?;
        let locks = locks.iter().collect();
        let is_mark =
            |cte: &ast::Cte| ClausePlaceholder::from_name(&cte.alias.name.value) == Some(ClausePlaceholder::Source);
        let with = with.as_ref().filter(|with| !with.cte_tables.iter().any(is_mark));
        Ok(QueryClauses { with, body, order_by, limit, with_ties, offset, locks })
    }

    fn limit_clause<'a>(&self, clause: Option<&'a ast::LimitClause>) -> Result<(RowLimit<'a>, Option<&'a ast::Expr>)> {
        match clause {
            None => Ok((RowLimit::All, None)),
            Some(ast::LimitClause::LimitOffset { limit, offset, limit_by }) if limit_by.is_empty() => {
                // ROW and ROWS after OFFSET say nothing.
                let offset = offset.as_ref().map(|ast::Offset { value, rows: _ }| value);
                Ok((limit.as_ref().map_or(RowLimit::All, RowLimit::Of), offset))
            }
            Some(other) => Err(self.locate_error(
                Error::unsupported("this form of LIMIT is not supported", "Use LIMIT n OFFSET m."),
                other.span(),
            )),
        }
    }

    fn order_by<'a>(&self, order_by: Option<&'a ast::OrderBy>) -> Result<Vec<SortBy<'a>>> {
        match order_by {
            None => Ok(Vec::new()),
            Some(ast::OrderBy { kind: ast::OrderByKind::Expressions(keys), interpolate: None }) => self.sort_by(keys),
            Some(other) => Err(self
                .locate_error(Error::unsupported("ORDER BY ALL is not supported", "Name the columns."), other.span())),
        }
    }

    /// Keys of ORDER BY with PostgreSQL's default order of NULLs.
    pub(in crate::binder) fn sort_by<'a>(&self, keys: &'a [ast::OrderByExpr]) -> Result<Vec<SortBy<'a>>> {
        let mut sort = Vec::with_capacity(keys.len());
        for ast::OrderByExpr { expr, options: ast::OrderByOptions { sort: direction, nulls_first }, with_fill } in keys
        {
            self.refuse_if(with_fill.is_some(), "WITH FILL", "Leave it out.", expr.span())?;
            let descending = match direction {
                None | Some(ast::OrderBySort::Asc) => false,
                Some(ast::OrderBySort::Desc) => true,
                Some(ast::OrderBySort::Using(operator)) => self.is_descending(operator, expr.span())?,
            };
            if matches!(direction, Some(ast::OrderBySort::Using(name)) if name.0.len() > 1)
                && self.is_noting_extension_members()
            {
                self.note_sort_operator(expr, descending);
            }
            sort.push(SortBy { expr, descending, nulls_first: nulls_first.unwrap_or(descending) });
        }
        Ok(sort)
    }

    /// Whether the operator of `ORDER BY x USING operator` puts the largest first.
    fn is_descending(&self, operator: &ast::ObjectName, span: Span) -> Result<bool> {
        let symbol = name_parts(operator)?.pop().unwrap_or_default();
        match symbol.as_str() {
            // Operators with tildes compare texts by their bytes, as we always do.
            "<" | "~<~" => Ok(false),
            ">" | "~>~" => Ok(true),
            _ => {
                let error = Error::new(
                    SqlState::WRONG_OBJECT_TYPE,
                    format!("operator {symbol} is not a valid ordering operator"),
                );
                Err(self.locate_error(error.with_hint("Use ASC, DESC, USING < or USING >."), span))
            }
        }
    }

    pub(in crate::binder) fn alias(&self, alias: &ast::TableAlias) -> Result<FromAlias> {
        // AS may be left out.
        let ast::TableAlias { explicit: _, name, columns, at } = alias;
        self.refuse_if(at.is_some(), "AT in an alias", "Use WITH ORDINALITY.", name.span)?;
        let mut renamed = Vec::with_capacity(columns.len());
        let mut types = Vec::new();
        for ast::TableAliasColumnDef { name, data_type } in columns {
            renamed.push(ident(name));
            types.extend(data_type.clone());
        }
        let is_mixed = !types.is_empty() && types.len() < renamed.len();
        self.refuse_if(
            is_mixed,
            "a list of some column types",
            "Give the types of all columns, or of none.",
            name.span,
        )?;
        Ok(FromAlias { name: ident(name), columns: renamed, types, span: name.span })
    }

    /// Refuses types in the alias of an item whose columns already have types.
    pub(super) fn refuse_alias_types(&self, alias: &FromAlias) -> Result<()> {
        self.refuse_if(!alias.types.is_empty(), "a list of column types", "Cast the columns.", alias.span)
    }

    /// Refuses the clauses that other databases allow after the name of a table.
    pub(in crate::binder) fn refuse_table_modifiers(&self, factor: &ast::TableFactor) -> Result<()> {
        let ast::TableFactor::Table {
            name: _,
            alias: _,
            args,
            with_hints,
            version,
            with_ordinality,
            partitions,
            json_path,
            sample,
            index_directives,
            inheritance: _, // see `partition::only`
        } = factor
        else {
            return Ok(());
        };
        let span = factor.span();
        let settings = args.as_ref().is_some_and(|ast::TableFunctionArgs { args: _, settings }| settings.is_some());
        let foreign = version.is_some()
            || sample.is_some()
            || !with_hints.is_empty()
            || !partitions.is_empty()
            || json_path.is_some()
            || !index_directives.is_empty()
            || settings
            || *with_ordinality && args.is_none();
        self.refuse_if(foreign, "this clause after a table", "Use a plain table name with an alias.", span)
    }
}

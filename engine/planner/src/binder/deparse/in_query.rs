//! The expressions that only a query has, or shows in its own way: columns with their relations, subqueries, aggregates and windows.

use super::layout::{LayoutBuilder, LayoutPart};
use super::not_deparsable_error;
use super::quantified::{QuantifiedComparison, is_general_operator};
use super::query::OutputColumns;
use super::tree::{DeparseTree, TypedTree, negated, strip_parentheses};
use crate::binder::Binder;
use crate::binder::expr::functions;
use crate::binder::expr::operator_schema::{comparison_extension, is_citext_operator};
use crate::binder::scope::{ident, name_parts};
use crate::catalog::extension::extension_overloading;
use crate::catalog::quote_ident;
use crate::catalog::stored::quote_string_literal;
use crate::plan::Expr;
use crate::plan::logical::ColId;
use quorate_types::Type;
use quorate_types::error::Result;
use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, FunctionArguments, WindowFrameBound};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// The tree of such an expression; `None` for all others, and outside of queries.
    pub(super) fn deparse_in_query(&mut self, expr: &ast::Expr) -> Result<Option<TypedTree>> {
        use ast::Expr as E;
        if self.shown_aliases.is_empty() {
            return Ok(None);
        }
        let tree = match expr {
            E::Identifier(name) => match self.expr(expr)? {
                Expr::Column { slot, .. } => DeparseTree::Word(self.deparse_bare_column(&ident(name), slot)?),
                // The row of a relation.
                _ if self.scope_table(None, &ident(name)).is_some() => return Err(not_deparsable_error()),
                _ => return Ok(None),
            },
            E::CompoundIdentifier(names) => match names.as_slice() {
                [alias, column] => {
                    DeparseTree::Word(format!("{}.{}", self.display_alias(&ident(alias))?, quote_ident(&ident(column))))
                }
                _ => return Err(not_deparsable_error()),
            },
            E::Subquery(query) => {
                self.deparse_subquery(LayoutBuilder(vec![LayoutPart::Text("(".into())]), query, ")")?
            }
            E::Exists { subquery, negated: not } => {
                let tree =
                    self.deparse_subquery(LayoutBuilder(vec![LayoutPart::Text("(EXISTS (".into())]), subquery, "))")?;
                return Ok(Some(negated((tree, Type::Bool), *not)));
            }
            E::In { expr: left, target: ast::InTarget::Subquery(query), negated: not, global: _ } => {
                return Ok(Some(negated(
                    (self.deparse_subquery_comparison(left, "=".to_owned(), "ANY", query)?, Type::Bool),
                    *not,
                )));
            }
            _ if let Some(QuantifiedComparison { left, symbol, word, right }) = QuantifiedComparison::of(expr) => {
                let E::Subquery(query) = strip_parentheses(right) else { return Ok(None) };
                self.deparse_subquery_comparison(left, symbol, word, query)?
            }
            E::Function(function) if let Some(plain) = self.with_order_by_in_argument(function)? => {
                return self.deparse_expr(&E::Function(plain)).map(Some);
            }
            E::Function(function) => match self.deparse_call_with_clauses(function)? {
                Some(tree) => tree,
                None => return Ok(None),
            },
            _ => return Ok(None),
        };
        Ok(Some((tree, self.expr(expr)?.ty().clone())))
    }

    /// A column that is named without its relation. The alias of a function may be shown as another, so its value is spelled out.
    fn deparse_bare_column(&self, name: &str, id: ColId) -> Result<String> {
        if !self.levels.iter().any(|level| level.scope.function_value_by_alias(name).is_some_and(|col| col.id == id)) {
            return Ok(quote_ident(name));
        }
        let mut columns = self.scope_table(None, name).into_iter().flat_map(|table| &table.columns);
        let column = columns.find(|column| column.col.id == id).ok_or_else(not_deparsable_error)?;
        Ok(format!("{}.{}", self.display_alias(name)?, quote_ident(&column.name)))
    }

    fn deparse_subquery(&mut self, mut out: LayoutBuilder, query: &ast::Query, end: &str) -> Result<DeparseTree> {
        out.push(self.deparse_query(query, OutputColumns::default())?);
        out.text(end);
        Ok(out.into_tree(true))
    }

    /// `(left IN (query))` and its relatives.
    fn deparse_subquery_comparison(
        &mut self,
        left: &ast::Expr,
        symbol: String,
        word: &str,
        query: &ast::Query,
    ) -> Result<DeparseTree> {
        let (left, ty) = self.deparse_left_operand(left, &symbol)?;
        let compared = comparison_extension(&ty).filter(|it| *it != "citext" && !is_general_operator(&symbol, &ty));
        let symbol = match is_general_operator(&symbol, &ty) {
            true => {
                let right = self.subquery(query)?.0.columns.pop().ok_or_else(not_deparsable_error)?;
                self.deparse_general_operator(symbol, &ty, &right.ty)?.0
            }
            false => symbol,
        };
        // Binding the query again is costly, and only with these types can its column make the operator that of `citext`.
        let columns = if ty.is_citext() || ty == Type::Unknown { self.subquery(query)?.0.columns } else { Vec::new() };
        let right = columns.first().map(|col| &col.ty).filter(|right| is_citext_operator(&symbol, &ty, right));
        let left = match (right, &ty) {
            (Some(right), Type::Unknown) => self.coerce_tree((left, ty), right.base()),
            (None, _) if ty.is_citext() || matches!(ty, Type::Varchar(_)) => self.coerce_tree((left, ty), &Type::Text),
            _ => quote_untyped_literal(left),
        };
        let symbol = self.deparse_symbol(symbol, right.map(|_| "citext").or(compared));
        let words = if (symbol.as_str(), word) == ("=", "ANY") { "IN".to_owned() } else { format!("{symbol} {word}") };
        let (open, close) = match left {
            DeparseTree::Operator { .. }
            | DeparseTree::Chain { .. }
            | DeparseTree::Not(_)
            | DeparseTree::Test { .. }
            | DeparseTree::Quantified { .. } => ("(", ")"),
            _ => ("", ""),
        };
        let pretty = |text| LayoutPart::Styled { text, pretty: true };
        let parts = vec![
            LayoutPart::Text("(".into()),
            pretty(open),
            LayoutPart::Expr(left),
            pretty(close),
            LayoutPart::Text(format!(" {words} (")),
        ];
        self.deparse_subquery(LayoutBuilder(parts), query, "))")
    }

    /// Deparses an expression. If it is a literal, it stays untyped, so that its context types it again.
    pub(super) fn deparse_untyped(&mut self, expr: &ast::Expr) -> Result<DeparseTree> {
        Ok(quote_untyped_literal(self.deparse_expr(expr)?.0))
    }

    /// A call other than a plain call of a scalar function.
    fn deparse_call_with_clauses(&mut self, function: &ast::Function) -> Result<Option<DeparseTree>> {
        let ast::Function {
            name,
            uses_odbc_syntax: _,
            parameters: _,
            args,
            within_group,
            filter,
            null_treatment: _,
            over,
        } = function;
        let routines = self.routines_called(name)?;
        // The form of a routine's call has no clauses.
        if routines.iter().any(|routine| routine.aggregate.is_some()) {
            return Err(not_deparsable_error());
        }
        let is_routine = !routines.is_empty();
        let name = name_parts(name)?.pop().unwrap_or_default();
        let list = match args {
            FunctionArguments::None => return Ok(None),
            FunctionArguments::Subquery(query) if name == "array" => {
                return self
                    .deparse_subquery(LayoutBuilder(vec![LayoutPart::Text("ARRAY(".into())]), query, ")")
                    .map(Some);
            }
            FunctionArguments::Subquery(_) => return Err(not_deparsable_error()),
            FunctionArguments::List(list) => list,
        };
        let is_spelled = matches!(name.as_str(), "coalesce" | "greatest" | "least" | "nullif");
        let is_aggregate = functions::aggregate(&name).is_some();
        if is_spelled
            || is_routine
            || over.is_none()
                && !is_aggregate
                && functions::scalar_signatures(self.extension_function(None, &name).unwrap_or(&name)).is_some()
        {
            return Ok(None);
        }
        // These are syntax, not names of functions.
        if matches!(name.as_str(), "any" | "all" | "some" | "symmetric" | "grouping" | "rollup" | "cube") {
            return Err(not_deparsable_error());
        }
        // In a ROW, `alias.*` would stand for the fields.
        for arg in list.args.iter().filter(|_| name == "row") {
            let FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) = arg else { return Err(not_deparsable_error()) };
            if self.whole_row_alias(expr)?.is_some() {
                return Err(not_deparsable_error());
            }
        }
        let mut out = LayoutBuilder::default();
        if let (Some(extension), [FunctionArg::Unnamed(FunctionArgExpr::Expr(arg))]) =
            (extension_overloading(&name), &list.args[..])
            && let schema = self.context.catalog.extension_qualifier(self.context.path, extension)
            && !schema.is_empty()
            && comparison_extension(&self.deparse_expr(arg)?.1) == Some(extension)
        {
            out.text(schema);
        }
        out.text(if name == "row" { "ROW(".to_owned() } else { format!("{}(", quote_ident(&name)) });
        out.text(if list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct) { "DISTINCT " } else { "" });
        let takes_text = matches!(name.as_str(), "min" | "max" | "string_agg");
        self.deparse_arguments(&list.args, takes_text, &mut out)?;
        for clause in &list.clauses {
            let ast::FunctionArgumentClause::OrderBy(keys) = clause else { return Err(not_deparsable_error()) };
            out.text(" ORDER BY ");
            // A key that is also an argument has the cast of that, as DISTINCT demands.
            self.deparse_sort_keys(&self.sort_by(keys)?, &mut out, |binder, key| {
                let is_key =
                    |arg: &FunctionArg| matches!(arg, FunctionArg::Unnamed(FunctionArgExpr::Expr(arg)) if arg == key);
                let (tree, ty) = binder.deparse_expr(key)?;
                let is_cast = takes_text && matches!(ty, Type::Varchar(_)) && list.args.iter().any(is_key);
                Ok(if is_cast { binder.coerce_tree((tree, ty), &Type::Text) } else { quote_untyped_literal(tree) })
            })?;
        }
        self.deparse_order_by(") WITHIN GROUP (ORDER BY ", within_group, &mut out)?;
        if let Some(filter) = filter {
            out.text(") FILTER (WHERE ");
            out.push(LayoutPart::Expr(self.deparse_condition(filter)?));
        }
        match over {
            Some(ast::WindowType::WindowSpec(window)) => self.deparse_window(window, &mut out)?,
            Some(ast::WindowType::NamedWindow(_)) => return Err(not_deparsable_error()),
            None => {}
        }
        out.text(")");
        Ok(Some(out.into_tree(false)))
    }

    /// The arguments of a call. With `takes_text`, its strings have the type `text`.
    pub(super) fn deparse_arguments(
        &mut self,
        args: &[FunctionArg],
        takes_text: bool,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        let mut are_strings = takes_text;
        for (place, arg) in args.iter().enumerate() {
            out.push_separator(place, ", ");
            match arg {
                FunctionArg::Unnamed(FunctionArgExpr::Wildcard) => out.text("*"),
                _ => {
                    let shown = self.deparse_argument(arg)?;
                    are_strings &= matches!(shown.1, Type::Text | Type::Varchar(_) | Type::Unknown);
                    out.push(LayoutPart::Expr(if are_strings {
                        self.coerce_tree(shown, &Type::Text)
                    } else {
                        quote_untyped_literal(shown.0)
                    }));
                }
            }
        }
        Ok(())
    }

    /// An argument of a call. The row of a relation is `alias.*`, which a column of that name cannot hide.
    pub(super) fn deparse_argument(&mut self, arg: &FunctionArg) -> Result<TypedTree> {
        let alias = match arg {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => match self.whole_row_alias(expr)? {
                Some(alias) => alias,
                None => return self.deparse_expr(expr),
            },
            FunctionArg::Unnamed(FunctionArgExpr::QualifiedWildcard(name)) if name.0.len() == 1 => {
                name_parts(name)?.concat()
            }
            _ => return Err(not_deparsable_error()),
        };
        let shown = self.display_alias(&alias)?;
        let row = self.whole_row(None, &alias, Span::empty()).ok_or_else(not_deparsable_error)?;
        Ok((DeparseTree::Word(shown + ".*"), row.ty().clone()))
    }

    /// The alias, if an expression of a query stands for the row of a relation.
    fn whole_row_alias(&mut self, expr: &ast::Expr) -> Result<Option<String>> {
        Ok(match strip_parentheses(expr) {
            _ if self.shown_aliases.is_empty() => None,
            ast::Expr::Identifier(name) if self.scope_table(None, &ident(name)).is_some() => {
                let is_column = matches!(self.expr(expr)?, Expr::Column { .. } | Expr::Outer { .. });
                (!is_column).then(|| ident(name))
            }
            ast::Expr::QualifiedWildcard(name, _) if name.0.len() == 1 => Some(name_parts(name)?.concat()),
            _ => None,
        })
    }

    fn deparse_order_by(&mut self, words: &str, keys: &[ast::OrderByExpr], out: &mut LayoutBuilder) -> Result<()> {
        out.text(if keys.is_empty() { "" } else { words });
        self.deparse_sort_keys(&self.sort_by(keys)?, out, Self::deparse_untyped)
    }

    fn deparse_window(&mut self, window: &ast::WindowSpec, out: &mut LayoutBuilder) -> Result<()> {
        let ast::WindowSpec { window_name: None, partition_by, order_by, window_frame } = window else {
            return Err(not_deparsable_error());
        };
        out.text(if partition_by.is_empty() { ") OVER (" } else { ") OVER (PARTITION BY " });
        for (place, key) in partition_by.iter().enumerate() {
            out.push_separator(place, ", ");
            out.push(LayoutPart::Key(self.deparse_untyped(key)?));
        }
        self.deparse_order_by(if partition_by.is_empty() { "ORDER BY " } else { " ORDER BY " }, order_by, out)?;
        let Some(ast::WindowFrame { units, start_bound, end_bound }) = window_frame else { return Ok(()) };
        let space = if partition_by.is_empty() && order_by.is_empty() { "" } else { " " };
        out.text(format!("{space}{units} {}", if end_bound.is_some() { "BETWEEN " } else { "" }));
        for (place, bound) in std::iter::once(start_bound).chain(end_bound).enumerate() {
            out.push_separator(place, " AND ");
            match bound {
                WindowFrameBound::Preceding(Some(offset)) | WindowFrameBound::Following(Some(offset)) => {
                    out.push(LayoutPart::Expr(self.deparse_untyped(offset)?));
                    out.text(if matches!(bound, WindowFrameBound::Preceding(_)) { " PRECEDING" } else { " FOLLOWING" });
                }
                other => out.text(other.to_string()),
            }
        }
        Ok(())
    }
}

/// Quotes a string that has no type yet.
fn quote_untyped_literal(tree: DeparseTree) -> DeparseTree {
    match tree {
        DeparseTree::Constant { text, label: None, ty: Type::Unknown } => {
            DeparseTree::Word(quote_string_literal(&text))
        }
        DeparseTree::Null => DeparseTree::Word("NULL".to_owned()),
        other => other,
    }
}

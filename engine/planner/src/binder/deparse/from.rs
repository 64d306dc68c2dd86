//! Deparses the FROM clause of a query.

use super::layout::{LayoutBuilder, LayoutPart};
use super::not_deparsable_error;
use super::query::{OutputColumns, column_list};
use crate::binder::Binder;
use crate::binder::expr::arguments;
use crate::binder::query::refuse::FromAlias;
use crate::binder::scope::{Scope, name_parts};
use crate::catalog::quote_ident;
use crate::plan::logical::columns_of;
use quorate_types::error::Result;
use sqlparser::ast::{self, JoinConstraint, JoinOperator as J, TableFactor};

impl Binder<'_> {
    /// The relations of a FROM, each with a name that no relation of the queries around it has.
    pub(super) fn unique_names(&self, scope: &Scope) -> Result<Vec<(String, String)>> {
        let mut names: Vec<(String, String)> = Vec::new();
        for table in &scope.tables {
            if table.alias.is_empty() || names.iter().any(|(alias, _)| *alias == table.alias) {
                return Err(not_deparsable_error());
            }
            let is_free =
                |name: &String| self.shown_aliases.iter().flatten().chain(&names).all(|(_, shown)| shown != name);
            let mut numbered =
                std::iter::once(table.alias.clone()).chain((1..).map(|number| format!("{}_{number}", table.alias)));
            let name = numbered.find(is_free).unwrap_or_default();
            names.push((table.alias.clone(), name));
        }
        Ok(names)
    }

    /// The name by which the nearest relation of this alias is shown.
    pub(super) fn display_alias(&self, alias: &str) -> Result<String> {
        let found = self.shown_aliases.iter().rev().flatten().find(|(known, _)| known == alias);
        found.map(|(_, shown)| quote_ident(shown)).ok_or_else(not_deparsable_error)
    }

    pub(super) fn deparse_from(&mut self, from: &[ast::TableWithJoins], out: &mut LayoutBuilder) -> Result<()> {
        if !from.is_empty() {
            out.begin_clause(" FROM ", 2);
        }
        for (place, joined) in from.iter().enumerate() {
            let mut item = LayoutBuilder::default();
            self.deparse_joins(joined, &mut item)?;
            out.push_item(place, item);
        }
        Ok(())
    }

    fn deparse_joins(&mut self, joined: &ast::TableWithJoins, out: &mut LayoutBuilder) -> Result<()> {
        let plain = |text| LayoutPart::Styled { text, pretty: false };
        joined.joins.iter().for_each(|_| out.push(plain("(")));
        self.deparse_factor(&joined.relation, out)?;
        for ast::Join { relation, global: _, join_operator } in &joined.joins {
            let (words, constraint) = match join_operator {
                J::CrossJoin(constraint) => (" CROSS JOIN ", constraint),
                J::Join(constraint) | J::Inner(constraint) => (" JOIN ", constraint),
                J::Left(constraint) | J::LeftOuter(constraint) => (" LEFT JOIN ", constraint),
                J::Right(constraint) | J::RightOuter(constraint) => (" RIGHT JOIN ", constraint),
                J::FullOuter(constraint) => (" FULL JOIN ", constraint),
                _ => return Err(not_deparsable_error()),
            };
            let is_join = matches!(relation, TableFactor::NestedJoin { table_with_joins: _, alias: _ });
            out.begin_clause(words, 4);
            out.push(LayoutPart::Styled { text: if is_join { "(" } else { "" }, pretty: true });
            self.deparse_factor(relation, out)?;
            out.push(LayoutPart::Styled { text: if is_join { ")" } else { "" }, pretty: true });
            match constraint {
                JoinConstraint::None => {}
                JoinConstraint::On(condition) => {
                    out.text(" ON ");
                    out.0.extend([plain("("), LayoutPart::Expr(self.deparse_condition(condition)?), plain(")")]);
                }
                JoinConstraint::Using(names) => {
                    let names = names.iter().map(name_parts).collect::<Result<Vec<_>>>()?;
                    out.text(format!(" USING {}", column_list(&names.concat())));
                }
                JoinConstraint::Natural | JoinConstraint::UsingAlias(_, _) => return Err(not_deparsable_error()),
            }
            out.push(plain(")"));
        }
        Ok(())
    }

    fn deparse_factor(&mut self, factor: &TableFactor, out: &mut LayoutBuilder) -> Result<()> {
        let named = |alias: &Option<ast::TableAlias>| alias.as_ref().map(|alias| self.alias(alias)).transpose();
        match factor {
            TableFactor::NestedJoin { table_with_joins, alias: None } => self.deparse_joins(table_with_joins, out),
            TableFactor::Table {
                name,
                alias,
                args,
                with_ordinality,
                with_hints,
                // The query was bound, so it has none of these.
                version: _,
                partitions: _,
                json_path: _,
                sample: _,
                index_directives: _,
                inheritance,
            } => match (args, named(alias)?) {
                // TABLESAMPLE
                _ if !with_hints.is_empty() => Err(not_deparsable_error()),
                (None, alias) => {
                    out.text(if matches!(inheritance, Some(ast::TableInheritance::Only { parenthesized: _ })) {
                        "ONLY "
                    } else {
                        ""
                    });
                    self.deparse_relation(name, alias, out)
                }
                (Some(args), alias) => {
                    self.deparse_function_source((name, false), &args.args, *with_ordinality, alias, out)
                }
            },
            TableFactor::Function { lateral, name, args, with_ordinality, alias } => {
                let alias = named(alias)?;
                self.deparse_function_source((name, *lateral), args, *with_ordinality, alias, out)
            }
            TableFactor::UNNEST { alias, array_exprs, with_offset: _, with_offset_alias: _, with_ordinality } => {
                let (alias, name) = (named(alias)?, ast::ObjectName::from(vec![ast::Ident::new("unnest")]));
                let args: Vec<_> = array_exprs
                    .iter()
                    .cloned()
                    .map(ast::FunctionArgExpr::Expr)
                    .map(ast::FunctionArg::Unnamed)
                    .collect();
                self.deparse_function_source((&name, false), &args, *with_ordinality, alias, out)
            }
            TableFactor::Derived { lateral, subquery, alias, sample: _ } => {
                let alias = named(alias)?.ok_or_else(not_deparsable_error)?;
                out.text(if *lateral { "LATERAL (" } else { "(" });
                out.push(self.deparse_derived(subquery, *lateral)?);
                out.text(format!(") {}{}", self.display_alias(&alias.name)?, self.alias_column_list(&alias)));
                Ok(())
            }
            _ => Err(not_deparsable_error()),
        }
    }

    /// A subquery in FROM. Without LATERAL it does not see the relations beside it, though their names are taken.
    fn deparse_derived(&mut self, query: &ast::Query, lateral: bool) -> Result<LayoutPart> {
        if lateral {
            return self.deparse_query(query, OutputColumns::VISIBLE);
        }
        let (level, aliases) = (self.levels.pop(), self.shown_aliases.pop().unwrap_or_default());
        self.shown_aliases.push(aliases.iter().map(|(_, shown)| (String::new(), shown.clone())).collect());
        let shown = self.deparse_query(query, OutputColumns::VISIBLE);
        self.shown_aliases.pop();
        self.shown_aliases.push(aliases);
        self.levels.extend(level);
        shown
    }

    fn deparse_relation(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<FromAlias>,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        let parts = name_parts(name)?;
        let own = parts.last().ok_or_else(not_deparsable_error)?;
        out.text(parts.iter().map(|part| quote_ident(part)).collect::<Vec<_>>().join("."));
        let shown = self.display_alias(alias.as_ref().map_or(own, |alias| &alias.name))?;
        if alias.is_some() || shown != quote_ident(own) {
            out.text(format!(" {shown}{}", alias.map(|alias| self.alias_column_list(&alias)).unwrap_or_default()));
        }
        Ok(())
    }

    /// A function in FROM, which always has an alias with all its columns. It is LATERAL if it was written so, or if it reads a
    /// relation beside it.
    fn deparse_function_source(
        &mut self,
        (name, mut lateral): (&ast::ObjectName, bool),
        args: &[ast::FunctionArg],
        ordinality: bool,
        alias: Option<FromAlias>,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        let own = self
            .routines_called(name)?
            .first()
            .map(|it| self.context.catalog.call_sql_name(Some(self.context.path), it));
        let name = name_parts(name)?.pop().unwrap_or_default();
        if name == crate::parser::ROWS_FROM_MARKER || alias.as_ref().is_some_and(|alias| !alias.types.is_empty()) {
            return Err(not_deparsable_error());
        }
        let mut call = LayoutBuilder::default();
        self.deparse_arguments(args, false, &mut call)?;
        for arg in args.iter().filter_map(arguments::as_positional_argument) {
            let read = columns_of(&self.expr(&arg)?);
            lateral |= self.levels.last().is_some_and(|level| read.iter().any(|id| level.produces_column(*id)));
        }
        let extension = self.extension_function(None, &name).and_then(|declared| declared.split_once('.'));
        let schema =
            extension.map(|(extension, _)| self.context.catalog.call_qualifier(self.context.path, extension, &name));
        let called = own.unwrap_or_else(|| schema.unwrap_or_default() + &quote_ident(&name));
        out.text(format!("{}{called}(", if lateral { "LATERAL " } else { "" }));
        out.0.extend(call.0);
        let alias = alias.map_or(name, |alias| alias.name);
        out.text(if ordinality { ") WITH ORDINALITY " } else { ") " });
        out.text(format!("{}{}", self.display_alias(&alias)?, column_list(&self.columns_of_alias(&alias))));
        Ok(())
    }

    /// All columns of a relation whose alias names any.
    fn alias_column_list(&self, alias: &FromAlias) -> String {
        if alias.columns.is_empty() { String::new() } else { column_list(&self.columns_of_alias(&alias.name)) }
    }

    fn columns_of_alias(&self, alias: &str) -> Vec<String> {
        let columns = self.scope_table(None, alias).into_iter().flat_map(|table| &table.columns);
        columns.filter(|column| !column.hidden).map(|column| column.name.clone()).collect()
    }
}

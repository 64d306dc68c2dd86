//! JOIN: its condition, and the columns that USING and NATURAL merge.

use super::from::{
    FromSource, clone_scope_metered, contains_lateral_item, depends_on, is_lateral, is_scalar_function_item,
};
use crate::binder::Binder;
use crate::binder::scope::{Scope, ScopeColumn, ScopeTable, ident, name_parts};
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::logical::{Col, Rel};
use crate::plan::{CompareOp, Expr, JoinKind};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::meter;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// Binds the condition of a join, which sees both sides.
    pub(super) fn join_condition(&mut self, left: &mut Scope, right: &Scope, on: &ast::Expr) -> Result<Expr> {
        let own = (left.tables.len(), left.columns.len(), left.values.len(), left.optional.len());
        *left = std::mem::take(left).join(clone_scope_metered(right));
        let bound = self.with_borrowed_scope("JOIN conditions", left, |binder| {
            binder.expr(on).and_then(|bound| binder.clause_condition(bound, "JOIN/ON", on))
        });
        left.tables.truncate(own.0);
        left.columns.truncate(own.1);
        left.values.truncate(own.2);
        left.optional.truncate(own.3);
        bound
    }

    pub(super) fn join(
        &mut self,
        mut left: FromSource,
        join: &ast::Join,
        outside: Option<&Scope>,
    ) -> Result<FromSource> {
        use ast::JoinOperator as J;
        let ast::Join { relation, global, join_operator } = join;
        self.refuse_if(*global, "GLOBAL JOIN", "Leave GLOBAL out.", Span::empty())
            .map_err(|error| self.locate_error(error, join.span()))?;
        let (kind, constraint) = match join_operator {
            J::Join(constraint) | J::Inner(constraint) | J::CrossJoin(constraint) => (JoinKind::Inner, constraint),
            J::Left(constraint) | J::LeftOuter(constraint) => (JoinKind::Left, constraint),
            J::Right(constraint) | J::RightOuter(constraint) => (JoinKind::Right, constraint),
            J::FullOuter(constraint) => (JoinKind::Full, constraint),
            _ => {
                let hint = "Use INNER, LEFT, RIGHT, FULL or CROSS JOIN.";
                return Err(
                    self.locate_error(Error::unsupported("this kind of join is not supported", hint), join.span())
                );
            }
        };
        let may_reach = contains_lateral_item(relation);
        let mut to_the_left = outside
            .filter(|_| may_reach)
            .map(|outside| clone_scope_metered(outside).join(clone_scope_metered(&left.1)));
        let right = self.bind_table_factor(relation, Some(to_the_left.as_mut().unwrap_or(&mut left.1)))?;
        let can_be_lateral = matches!(kind, JoinKind::Inner | JoinKind::Left);
        // A function reads the left side without the word LATERAL, but need not.
        let lateral = is_lateral(relation) && can_be_lateral && !is_scalar_function_item(&right)
            || may_reach && depends_on(&right, &left);
        if lateral && !can_be_lateral {
            let message = "The combining JOIN type must be INNER or LEFT for a LATERAL reference.";
            let error = Error::new(SqlState::INVALID_COLUMN_REFERENCE, "invalid reference to FROM-clause entry");
            return Err(self.locate_error(error.with_detail(message), relation.span()));
        }
        self.check_aliases_at_item(&left.1, &right.1, relation)?;
        match constraint {
            ast::JoinConstraint::None => Ok(self.join_rels(left, right, kind, Expr::bool(true), lateral)),
            ast::JoinConstraint::On(on) => {
                let bound = self.join_condition(&mut left.1, &right.1, on)?;
                Ok(self.join_rels(left, right, kind, bound, lateral))
            }
            ast::JoinConstraint::Using(names) => self.join_using_names(left, right, kind, names, join.span(), lateral),
            ast::JoinConstraint::UsingAlias(names, alias) => {
                let (rel, mut scope) = self.join_using_names(left, right, kind, names, join.span(), lateral)?;
                // The alias means the merged columns, which come first.
                let columns = scope.columns.iter().take(names.len()).cloned().collect();
                let table = ScopeTable { schema: None, alias: ident(alias), columns, row_type: None };
                if scope.tables.iter().any(|other| other.alias == table.alias) {
                    let message = format!("table name \"{}\" specified more than once", table.alias);
                    return self.fail(SqlState::DUPLICATE_ALIAS, message, alias.span);
                }
                scope.tables.push(table);
                Ok((rel, scope))
            }
            ast::JoinConstraint::Natural => {
                let right_names: Vec<&str> = right.1.columns.iter().map(|column| column.name.as_str()).collect();
                let common = |column: &&ScopeColumn| !column.hidden && right_names.contains(&column.name.as_str());
                let columns: Vec<String> =
                    left.1.columns.iter().filter(common).map(|column| column.name.clone()).collect();
                self.bind_join_using(left, right, kind, &columns, join.span(), lateral)
            }
        }
    }

    fn join_using_names(
        &mut self,
        left: FromSource,
        right: FromSource,
        kind: JoinKind,
        names: &[ast::ObjectName],
        span: Span,
        lateral: bool,
    ) -> Result<FromSource> {
        let mut columns = Vec::with_capacity(names.len());
        for name in names {
            columns.push(name_parts(name)?.pop().unwrap_or_default());
        }
        self.bind_join_using(left, right, kind, &columns, span, lateral)
    }

    /// JOIN ... USING: equality of columns of the same name, which are shown once.
    fn bind_join_using(
        &mut self,
        left: FromSource,
        right: FromSource,
        kind: JoinKind,
        names: &[String],
        span: Span,
        lateral: bool,
    ) -> Result<FromSource> {
        let mut sides = Vec::with_capacity(names.len());
        let mut merged = Vec::with_capacity(names.len());
        let mut computed = Vec::new();
        for name in names {
            let a = self.using_column(&left.1, name, "left", span)?;
            let b = self.using_column(&right.1, name, "right", span)?;
            self.record_column_read(a.id);
            self.record_column_read(b.id);
            // The column has the type that both sides have in common, whichever it comes from.
            let (args, ty) = self.coerce_to_common_type(vec![a.expr(), b.expr()], "JOIN/USING", span)?;
            sides.push((a.expr(), b.expr()));
            // Equal strings may differ in a nondeterministic collation, so the side matters.
            let inexact = self.nondeterministic_collation(&Vec::from_iter(&args), span)?;
            let is_unconverted = |col: &Col| *col.ty.uncollated() == ty;
            let ty = match (inexact, kind) {
                (None, _) if ty.base() != &ty => ty,
                (None, JoinKind::Full) => CollationDerivation::of(&args).apply_to_type(&ty),
                (None, JoinKind::Right) => args[1].collation_derivation().apply_to_type(&ty),
                // An inner join prefers the side that has the type already.
                (None, JoinKind::Inner) if !is_unconverted(&a) && is_unconverted(&b) => b.ty.clone(),
                (None, _) => args[0].collation_derivation().apply_to_type(&ty),
                (Some(collation), JoinKind::Full) => ty.collated(collation),
                (Some(_), _) => {
                    args[usize::from(kind == JoinKind::Right)].collation_derivation().apply_to_type(ty.base())
                }
            };
            let shown: &[&Col] = match kind {
                JoinKind::Right => &[&b],
                JoinKind::Full => &[],
                JoinKind::Left => &[&a],
                _ if inexact.is_some() => &[&a],
                _ => &[&a, &b],
            };
            let col = match shown.iter().find(|col| col.ty == ty) {
                Some(col) => Col::clone(col),
                None => {
                    let expr = match kind {
                        JoinKind::Full => Expr::Coalesce { args, ty: ty.clone() },
                        JoinKind::Right => args.into_iter().last().unwrap_or(Expr::null(ty.clone())),
                        _ => args.into_iter().next().unwrap_or(Expr::null(ty.clone())),
                    };
                    let col = self.new_col(ty);
                    self.merged.insert(col.id, expr.clone());
                    computed.push((col.clone(), expr));
                    col
                }
            };
            merged.push(ScopeColumn { name: name.clone(), col, hidden: false });
        }
        let conditions = sides.into_iter().map(|(a, b)| self.compare(CompareOp::Eq, a, b, span));
        let conditions = conditions.collect::<Result<_>>()?;
        let (mut rel, mut scope) = self.join_rels(left, right, kind, Expr::and(conditions), lateral);
        if !computed.is_empty() {
            rel = Rel::Extend { input: Box::new(rel), columns: computed };
        }
        meter::spend_or_unwind(scope.columns.len() * (1 + names.len()) / 16);
        let rest = scope.columns.into_iter().filter(|column| column.hidden || !names.contains(&column.name));
        scope.columns = merged.into_iter().chain(rest).collect();
        Ok((rel, scope))
    }

    fn using_column(&self, scope: &Scope, name: &str, side: &str, span: Span) -> Result<Col> {
        let mut found = scope.columns.iter().filter(|column| column.name == name && !column.hidden);
        match (found.next(), found.next()) {
            (Some(column), None) => Ok(column.col.clone()),
            (Some(_), Some(_)) => {
                let message = format!("common column name \"{name}\" appears more than once in {side} table");
                self.fail(SqlState::AMBIGUOUS_COLUMN, message, span)
            }
            (None, _) => {
                let message = format!("column \"{name}\" specified in USING clause does not exist in {side} table");
                self.fail(SqlState::UNDEFINED_COLUMN, message, span)
            }
        }
    }
}

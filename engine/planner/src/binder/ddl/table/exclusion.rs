//! EXCLUDE constraints: an index with an operator for each key.

use super::key::{DeclaredKey, KeyKind};
use crate::binder::Binder;
use crate::binder::ddl::indexes::create::check_method_capabilities;
use crate::binder::ddl::indexes::keys::unsupported_clause_error;
use crate::binder::scope::ident;
use crate::catalog::{ExclusionOperator, IndexColumn, IndexMethod, Table};
use crate::parser;
use crate::plan::changes::ddl::NewIndex;
use quorate_function::inverted::TermOpClass;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn exclusion_key(
        &mut self,
        table: &Table,
        key: &ast::ExcludeConstraint,
        span: Span,
    ) -> Result<DeclaredKey> {
        let ast::ExcludeConstraint { name, index_method: using, elements, include, where_clause, characteristics } =
            key;
        let method = using.as_ref().map_or(Ok(IndexMethod::Btree), |name| self.method_named(&ident(name), span))?;
        if matches!(method, IndexMethod::Gin | IndexMethod::Brin | IndexMethod::Bloom) || method.is_vector() {
            return Err(self.locate_error(unsupported_clause_error(method, "exclusion constraints"), span));
        }
        let mut index = NewIndex { constraint: true, ready: true, method, ..NewIndex::default() };
        index.predicate = where_clause.as_ref().map(|tree| self.index_predicate(table, tree)).transpose()?;
        index.include = self.resolve_include_columns(table, include, KeyKind::Exclusion)?;
        index.deferral = self.bind_deferrability(characteristics.as_ref())?;
        for ast::ExcludeConstraintElement { column, operator } in elements {
            if let ast::Expr::Identifier(name) = self.bare_key_expr(column)? {
                self.resolve_include_columns(table, std::slice::from_ref(name), KeyKind::Exclusion)?;
            }
            self.add_index_key(table, &mut index, column)?;
            let symbol = match operator {
                ast::ExcludeConstraintOperator::Token(symbol) => symbol.as_str(),
                ast::ExcludeConstraintOperator::PGOperator(parts) => parts.last().map_or("", String::as_str),
            };
            let is_served = |clash: &ExclusionOperator| {
                index.columns.last().is_some_and(|key| opclass_has_operator(method, key, *clash))
            };
            match ExclusionOperator::of_symbol(symbol).filter(is_served) {
                Some(clash) => index.exclusion.push(clash),
                None => return Err(self.unusable_operator_error(table, &column.column.expr, symbol, method)),
            }
        }
        check_method_capabilities(&index)?;
        self.adapt_keys_to_types(table, &mut index, span)?;
        Ok(DeclaredKey { kind: KeyKind::Exclusion, name: name.as_ref().map(ident), index, span })
    }

    /// The reason why an operator cannot compare the values of a key with each other.
    fn unusable_operator_error(&mut self, table: &Table, key: &ast::Expr, symbol: &str, method: IndexMethod) -> Error {
        let span = key.span();
        let Ok(ast::Expr::BinaryOp { left: _, op, right: _ }) = parser::parse_expr(&format!("a {symbol} b")) else {
            return self.locate_error(
                Error::new(SqlState::SYNTAX_ERROR, format!("syntax error at or near \"{symbol}\"")),
                span,
            );
        };
        let side = || Box::new(key.clone());
        let applied = ast::Expr::BinaryOp { left: side(), op, right: side() };
        let error = match self.row_expr(table, &applied, "index expressions") {
            Err(error) => return error,
            Ok(bound) if symbol == "%" && *bound.ty() == quorate_types::Type::Bool => Error::unsupported(
                "similarity in an exclusion constraint is not supported",
                "Its threshold is a setting. Check it in a trigger.",
            ),
            Ok(_) if ExclusionOperator::of_symbol(symbol).is_some() => operator_not_in_class_error(method, symbol),
            Ok(_) => Error::new(SqlState::WRONG_OBJECT_TYPE, format!("operator {symbol} cannot exclude rows"))
                .with_hint("An exclusion constraint takes commutative operators: =, <>, && and -|-."),
        };
        self.locate_error(error, span)
    }

    /// Fails if a key of an exclusion constraint has a class that lacks its operator, as it may after a change of type.
    pub(in crate::binder::ddl) fn check_exclusion_operators(&self, index: &NewIndex, span: Span) -> Result<()> {
        let mut pairs = index.columns.iter().zip(&index.exclusion);
        match pairs.find(|(key, clash)| !opclass_has_operator(index.method, key, **clash)) {
            Some((_, clash)) => Err(self.locate_error(operator_not_in_class_error(index.method, clash.symbol()), span)),
            None => Ok(()),
        }
    }
}

/// Whether PostgreSQL's operator class of a key has an operator.
fn opclass_has_operator(method: IndexMethod, key: &IndexColumn, clash: ExclusionOperator) -> bool {
    match (key.term_class(), clash) {
        (
            None
            | Some(
                TermOpClass::Plain
                | TermOpClass::Trigram
                | TermOpClass::Path
                | TermOpClass::Range
                | TermOpClass::Network,
            ),
            ExclusionOperator::Equal,
        )
        | (Some(TermOpClass::Network), ExclusionOperator::Unequal | ExclusionOperator::Overlapping)
        | (Some(TermOpClass::Range), ExclusionOperator::Overlapping | ExclusionOperator::Adjacent) => true,
        (Some(TermOpClass::Plain), ExclusionOperator::Unequal) => method == IndexMethod::Gist,
        _ => false,
    }
}

fn operator_not_in_class_error(method: IndexMethod, symbol: &str) -> Error {
    let message = format!("operator {symbol} does not belong to the operator class of its key");
    let error = Error::new(SqlState::WRONG_OBJECT_TYPE, message);
    if method.is_inverted() { error } else { error.with_hint("Only = works without USING gist.") }
}

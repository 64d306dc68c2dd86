//! Subscripts: elements and slices of arrays, steps into jsonb, fields of rows, and assignment to any of them.
//!
//! ```text
//!  a[1]  a[2:3]  a[:2][1]       with one slice among them, a plain subscript n means 1:n
//!  j['a'][0]                    as j #> '{a,0}'
//!  h['a']                       as h -> 'a', for an hstore
//!  SET a[2] = 9, a[4] = 1       a becomes f(f(a, 2, 9), 4, 1)
//! ```
//! sqlparser knows no subscripts on the left of an assignment. The front parser writes `a[2] = 9` as `a = target[2] = 9`,
//! where `target` is [`ASSIGNMENT_TARGET_MARKER`], and [`split_subscript_assignment`] undoes it.

use crate::binder::Binder;
use crate::parser::ASSIGNMENT_TARGET_MARKER;
use crate::plan::{Expr, Operator};
use quorate_function::extension::hstore;
use quorate_function::syntax;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value};
use sqlparser::ast::{self, AccessExpr, Spanned, Subscript};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(in crate::binder) fn subscripts(&mut self, root: &ast::Expr, chain: &[AccessExpr]) -> Result<Expr> {
        let span = root.span();
        // `table.column[1]` arrives as a name followed by names and subscripts.
        let mut names: Vec<ast::Ident> = match root {
            ast::Expr::Identifier(name) => vec![name.clone()],
            ast::Expr::CompoundIdentifier(names) => names.clone(),
            _ => Vec::new(),
        };
        let more = chain.iter().map_while(|access| match access {
            AccessExpr::Dot(ast::Expr::Identifier(name)) if !names.is_empty() => Some(name.clone()),
            _ => None,
        });
        let more: Vec<ast::Ident> = more.collect();
        let mut chain = &chain[more.len()..];
        let mut value = if let (ast::Expr::Nested(_), [AccessExpr::Dot(ast::Expr::Identifier(name)), rest @ ..]) =
            (root, chain)
            && let Some(column) = self.field_as_column(root, name)?
        {
            chain = rest;
            column
        } else if more.is_empty() {
            self.expr(root)?
        } else {
            names.extend(more);
            self.bind_compound_identifier(&names)?
        };
        if *value.ty() == Type::Unknown {
            value = self.resolve_unknown_to_text(value)?;
        }
        loop {
            let length = chain.iter().take_while(|access| matches!(access, AccessExpr::Subscript(_))).count();
            (value, chain) = match chain {
                [] => return Ok(value),
                [AccessExpr::Dot(ast::Expr::Identifier(name)), rest @ ..] => (self.row_field(value, name)?, rest),
                [AccessExpr::Dot(_), ..] => {
                    let error = Error::unsupported("this form of field is not supported", "Name the field.");
                    return Err(self.locate_error(error, span));
                }
                [AccessExpr::Subscript(_), ..] => {
                    (self.bind_element_access(value, &chain[..length], span)?, &chain[length..])
                }
            };
        }
    }

    pub(in crate::binder) fn bind_element_access(
        &mut self,
        value: Expr,
        chain: &[AccessExpr],
        span: Span,
    ) -> Result<Expr> {
        if *value.ty() == Type::Jsonb {
            let path = self.jsonb_path(chain, span)?;
            return Ok(Expr::Call {
                function: &syntax::JSONB_SUBSCRIPT,
                args: [vec![value], path].concat(),
                ty: Type::Jsonb,
            });
        }
        if value.ty().is_hstore() {
            let key = self.hstore_key(chain, span)?;
            return Ok(Expr::Call {
                function: &hstore::HSTORE_SUBSCRIPT_FETCH,
                args: vec![value, key],
                ty: Type::Text,
            });
        }
        if let (Type::Name, [AccessExpr::Subscript(Subscript::Index { index })]) = (value.ty(), chain) {
            // A name is an array of characters from 0.
            let (index, one) = (self.array_subscript(index)?, Expr::literal(Value::Int4(1), Type::Int4));
            let place = self.binary(Operator::Add, index, one.clone(), span)?;
            let letter = self.call("substr", vec![value, place, one], span)?;
            return self.coerce(letter, &Type::InternalChar, CastKind::Explicit, span);
        }
        let Some(element) = value.ty().element().cloned() else {
            let ty = value.ty().sql_name();
            let message = format!("cannot subscript type {ty} because it does not support subscripting");
            return self.fail(SqlState::DATATYPE_MISMATCH, message, span);
        };
        let bounds = self.bind_subscript_bounds(chain, span)?;
        if bounds.iter().all(|(lower, _)| lower.is_none()) {
            let indexes = bounds.into_iter().filter_map(|(_, index)| index).collect();
            return Ok(Expr::Subscript { array: Box::new(value), indexes, ty: element });
        }
        let ty = value.ty().clone();
        Ok(Expr::Call { function: &syntax::ARRAY_SLICE, args: [vec![value], flatten_bounds(bounds)].concat(), ty })
    }

    /// Lower and upper subscripts. A plain one has no lower; a bound left out of a slice is a literal NULL of unknown type.
    fn bind_subscript_bounds(&mut self, chain: &[AccessExpr], span: Span) -> Result<Vec<(Option<Expr>, Option<Expr>)>> {
        let mut bounds = Vec::with_capacity(chain.len());
        for access in chain {
            bounds.push(match access {
                AccessExpr::Subscript(Subscript::Index { index }) => (None, Some(self.array_subscript(index)?)),
                AccessExpr::Subscript(Subscript::Slice { lower_bound, upper_bound, stride: None }) => {
                    let mut bound = |expr: &Option<ast::Expr>| match expr {
                        Some(expr) => self.array_subscript(expr),
                        None => Ok(Expr::null(Type::Unknown)),
                    };
                    (Some(bound(lower_bound)?), Some(bound(upper_bound)?))
                }
                _ => {
                    let hint = "Use subscripts such as a[1] and a[1:2].";
                    return Err(
                        self.locate_error(Error::unsupported("this form of subscript is not supported", hint), span)
                    );
                }
            });
        }
        Ok(bounds)
    }

    fn array_subscript(&mut self, index: &ast::Expr) -> Result<Expr> {
        let bound = self.expr(index)?;
        self.coerce(bound, &Type::Int4, CastKind::Assignment, index.span())
    }

    fn hstore_key(&mut self, chain: &[AccessExpr], span: Span) -> Result<Expr> {
        let [AccessExpr::Subscript(Subscript::Index { index })] = chain else {
            return Err(
                self.locate_error(Error::unsupported("hstore allows only one subscript", "Write h['key']."), span)
            );
        };
        let key = self.expr(index)?;
        self.coerce(key, &Type::Text, CastKind::Assignment, index.span())
    }

    /// Steps into jsonb as texts: a number means an element, or a member of that name.
    fn jsonb_path(&mut self, chain: &[AccessExpr], span: Span) -> Result<Vec<Expr>> {
        let mut path = Vec::with_capacity(chain.len());
        for access in chain {
            let AccessExpr::Subscript(Subscript::Index { index }) = access else {
                let message = "jsonb subscript does not support slices".to_string();
                return self.fail(SqlState::DATATYPE_MISMATCH, message, span);
            };
            let step = self.expr(index)?;
            if !step.ty().is_string() && !step.ty().is_integer() {
                let message = format!("subscript type {} is not supported", step.ty().sql_name());
                let error = Error::new(SqlState::DATATYPE_MISMATCH, message);
                return Err(self.locate_error(
                    error.with_hint("jsonb subscript must be coercible to either integer or text."),
                    span,
                ));
            }
            path.push(self.coerce(step, &Type::Text, CastKind::Assignment, index.span())?);
        }
        Ok(path)
    }

    /// The new value of a column of which a part is assigned; `old` is the value before.
    pub(in crate::binder) fn bind_subscript_assignment(
        &mut self,
        old: Expr,
        chain: &[AccessExpr],
        bound: Expr,
        column: &str,
        span: Span,
    ) -> Result<Expr> {
        let ty = old.ty().clone();
        if ty == Type::Jsonb {
            let path = self.jsonb_path(chain, span)?;
            let path = Expr::Array { elements: path, ty: Type::array_of(Type::Text) };
            let part = self.coerce_for_named_column(bound, &Type::Jsonb, Some(column), span)?;
            return Ok(Expr::Call { function: &syntax::JSONB_ASSIGN, args: vec![old, path, part], ty });
        }
        if ty.is_hstore() {
            let (key, part) =
                (self.hstore_key(chain, span)?, self.coerce_for_named_column(bound, &Type::Text, Some(column), span)?);
            return Ok(Expr::Call { function: &hstore::HSTORE_SUBSCRIPT_ASSIGN, args: vec![old, key, part], ty });
        }
        let Some(element) = ty.element().cloned() else {
            let message = format!("cannot subscript type {} because it does not support subscripting", ty.sql_name());
            return self.fail(SqlState::DATATYPE_MISMATCH, message, span);
        };
        let bounds = self.bind_subscript_bounds(chain, span)?;
        let is_slice = bounds.iter().any(|(lower, _)| lower.is_some());
        let part = self.coerce_for_named_column(bound, if is_slice { &ty } else { &element }, Some(column), span)?;
        let function = if is_slice { &syntax::ARRAY_ASSIGN_SLICE } else { &syntax::ARRAY_ASSIGN };
        let subscripts = match is_slice {
            true => flatten_bounds(bounds),
            false => bounds.into_iter().filter_map(|(_, index)| index).collect(),
        };
        Ok(Expr::Call { function, args: [vec![old, part], subscripts].concat(), ty })
    }
}

/// Pairs of bounds one after the other; a plain subscript n among slices means 1:n.
fn flatten_bounds(bounds: Vec<(Option<Expr>, Option<Expr>)>) -> Vec<Expr> {
    let one = || Expr::literal(Value::Int4(1), Type::Int4);
    let pair = |(lower, upper): (Option<Expr>, Option<Expr>)| [lower.unwrap_or_else(one), upper.unwrap_or_else(one)];
    bounds.into_iter().flat_map(pair).collect()
}

/// Subscripts of the target and the value, if `value` is what the front parser made of `column[...] = value`.
pub(in crate::binder) fn split_subscript_assignment(value: &ast::Expr) -> Option<(Vec<AccessExpr>, ast::Expr)> {
    let is_target =
        |root: &ast::Expr| matches!(root, ast::Expr::Identifier(name) if name.value == ASSIGNMENT_TARGET_MARKER);
    let within = |input: &ast::Expr, wrap: fn(Box<ast::Expr>) -> ast::Expr| {
        split_subscript_assignment(input).map(|(chain, inner)| (chain, wrap(Box::new(inner))))
    };
    match value {
        ast::Expr::BinaryOp { left, op, right } => match &**left {
            ast::Expr::CompoundFieldAccess { root, access_chain } if is_target(root) => {
                Some((access_chain.clone(), (**right).clone()))
            }
            // The value goes on with operators that bind no stronger than `=`.
            left => split_subscript_assignment(left).map(|(chain, inner)| {
                (chain, ast::Expr::BinaryOp { left: Box::new(inner), op: op.clone(), right: right.clone() })
            }),
        },
        ast::Expr::IsNull(input) => within(input, ast::Expr::IsNull),
        ast::Expr::IsNotNull(input) => within(input, ast::Expr::IsNotNull),
        ast::Expr::IsTrue(input) => within(input, ast::Expr::IsTrue),
        ast::Expr::IsNotTrue(input) => within(input, ast::Expr::IsNotTrue),
        ast::Expr::IsFalse(input) => within(input, ast::Expr::IsFalse),
        ast::Expr::IsNotFalse(input) => within(input, ast::Expr::IsNotFalse),
        _ => None,
    }
}

//! Casts and constants as PostgreSQL writes them.

use super::tree::{DeparseTree, TypedTree, strip_parentheses};
use crate::binder::Binder;
use quorate_types::error::Result;
use quorate_types::{Type, Value, is_binary_coercible};
use sqlparser::ast;

impl Binder<'_> {
    /// Converts a tree to the type `to`: literals are read as that type, and other values get a cast.
    pub(super) fn coerce_tree(&self, (tree, from): TypedTree, to: &Type) -> DeparseTree {
        let to = to.without_modifiers();
        match tree {
            DeparseTree::Null => {
                let to = if to == Type::Unknown { Type::Text } else { to };
                DeparseTree::Constant { text: "NULL".to_owned(), label: Some(self.type_sql_name(&to)), ty: to }
            }
            DeparseTree::Constant { text, ty: Type::Unknown, .. } => {
                let to = if to == Type::Unknown { Type::Text } else { to };
                constant_tree(&self.canonical_value_text(&text, &to), &to, self.type_sql_name(&to))
            }
            tree if to == Type::Unknown || from.same_base(&to) => tree,
            tree => cast_tree(tree, &from, &to, self.type_sql_name(&to)),
        }
    }

    /// Like [`Self::coerce_tree`], for an operand or argument: there a value of a domain shows the cast to its base type.
    pub(super) fn coerce_operand_tree(
        &mut self,
        written: &ast::Expr,
        (tree, from): TypedTree,
        to: &Type,
    ) -> DeparseTree {
        let base = to.without_modifiers();
        match self.is_domain_to_base_cast(written, &from, &base) {
            Ok(true) => cast_tree(tree, &from, &base, self.type_sql_name(&base)),
            _ => self.coerce_tree((tree, from), to),
        }
    }

    /// Like [`Self::coerce_operand_tree`], for an argument as the call has it.
    pub(super) fn coerce_argument_tree(
        &mut self,
        written: &ast::FunctionArg,
        shown: TypedTree,
        to: &Type,
    ) -> DeparseTree {
        match written {
            ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(value)) => self.coerce_operand_tree(value, shown, to),
            _ => self.coerce_tree(shown, to),
        }
    }

    pub(super) fn type_sql_name(&self, ty: &Type) -> String {
        self.context.catalog.type_sql_name(Some(self.context.path), ty)
    }

    /// The text that a value has once it is read. Words such as `now` stay what they are.
    fn canonical_value_text(&self, text: &str, ty: &Type) -> String {
        let moves = matches!(ty, Type::Date | Type::Time(_) | Type::Timestamp(_) | Type::Timestamptz(_))
            && !text.starts_with(|c: char| c.is_ascii_digit());
        let Some(value) = Value::parse(text, ty, &self.types).ok().filter(|_| !moves) else { return text.to_owned() };
        let mut out = String::new();
        value.write_text(ty, &self.types, &mut out);
        out
    }

    /// An explicit cast.
    pub(super) fn cast_to(&self, (tree, from): TypedTree, to: &Type) -> DeparseTree {
        let plain = to.without_modifiers();
        let literal = matches!(tree, DeparseTree::Null)
            || matches!(&tree, DeparseTree::Constant { ty, .. } if *ty == Type::Unknown || ty.same_base(to));
        if literal {
            let read = self.coerce_tree((tree, from), &plain);
            return match read {
                DeparseTree::Constant { text, ty, .. } if *to != plain => {
                    DeparseTree::Constant { text, label: Some(self.type_sql_name(to)), ty }
                }
                read => read,
            };
        }
        if from.same_base(to) && (*to == plain || from == *to) {
            tree
        } else {
            cast_tree(tree, &from, to, self.type_sql_name(to))
        }
    }

    pub(super) fn deparse_cast(&mut self, input: &ast::Expr, data_type: &ast::DataType) -> Result<TypedTree> {
        let ty = self.data_type(data_type)?;
        if let (ast::Expr::Array(array), Type::Array(_)) = (strip_parentheses(input), &ty) {
            let tree = self.deparse_array(&array.elem, &ty)?;
            return match array.elem.is_empty() {
                true => Ok((DeparseTree::Word(format!("ARRAY[]::{}", self.type_sql_name(&ty))), ty)),
                false => Ok((tree, ty)),
            };
        }
        if let Some(row) = self.deparse_row_cast(input, &ty)? {
            return Ok((row, ty));
        }
        let (tree, from) = self.deparse_expr(input)?;
        if self.is_domain_to_base_cast(input, &from, &ty)? {
            return Ok((cast_tree(tree, &from, &ty, self.type_sql_name(&ty)), ty));
        }
        Ok((self.cast_to((tree, from), &ty), ty))
    }

    pub(super) fn deparse_array(&mut self, elements: &[ast::Expr], ty: &Type) -> Result<DeparseTree> {
        let element = ty.element().cloned().unwrap_or(Type::Unknown);
        let mut trees = Vec::with_capacity(elements.len());
        for expr in elements {
            trees.push(match expr {
                ast::Expr::Array(inner) => self.deparse_array(&inner.elem, ty)?,
                other => {
                    let (tree, from) = self.deparse_expr(other)?;
                    match self.is_domain_to_base_cast(other, &from, &element)? {
                        true => cast_tree(tree, &from, &element, self.type_sql_name(&element)),
                        false => self.coerce_tree((tree, from), &element),
                    }
                }
            });
        }
        Ok(DeparseTree::Array(trees))
    }

    /// Whether a value of a domain is cast to its base type. That changes no value, but it changes the operators that
    /// PostgreSQL finds.
    fn is_domain_to_base_cast(&mut self, input: &ast::Expr, from: &Type, to: &Type) -> Result<bool> {
        let is_same = *to != Type::Unknown && from.same_base(to) && !to.is_domain();
        if !is_same {
            return Ok(false);
        }
        // A cast that is written has left the domain already, although its bound value does not show it.
        let bound = self.expr(input)?;
        Ok(bound.declared_ty().is_domain() && !self.is_cast_to_base(input, &bound)?)
    }
}

fn cast_tree(tree: DeparseTree, from: &Type, to: &Type, spelled: String) -> DeparseTree {
    let relabels = is_binary_coercible(from, to) || to.is_string() != from.is_string();
    DeparseTree::Cast { input: Box::new(tree), ty: spelled, relabels }
}

/// A value of a known type as text: quoted and labelled unless it would be read as that type anyway.
pub(super) fn constant_tree(text: &str, ty: &Type, spelled: String) -> DeparseTree {
    let bare = match ty {
        Type::Bool => {
            let text = if text == "t" { "true" } else { "false" };
            return DeparseTree::Constant { text: text.to_owned(), label: None, ty: ty.clone() };
        }
        Type::Int4 => !text.starts_with('-'),
        Type::Numeric(_) => text.starts_with(|c: char| c.is_ascii_digit()) && text.contains(['e', 'E', '.']),
        _ => false,
    };
    if bare {
        return DeparseTree::Constant { text: text.to_owned(), label: None, ty: ty.clone() };
    }
    let quoted = format!("'{}'", text.replace('\'', "''"));
    DeparseTree::Constant { text: quoted, label: Some(spelled), ty: ty.clone() }
}

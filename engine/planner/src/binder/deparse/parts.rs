//! Elements, slices and fields of values, and rows that are made of fields.

use super::layout::{LayoutBuilder, LayoutPart};
use super::not_deparsable_error;
use super::tree::{DeparseTree, TypedTree, strip_parentheses};
use crate::binder::Binder;
use crate::binder::dml::row_assignment::row_fields;
use crate::catalog::quote_ident;
use quorate_types::Type;
use quorate_types::error::Result;
use sqlparser::ast::{self, AccessExpr, Subscript};

impl Binder<'_> {
    /// A value with subscripts and names of fields after it.
    pub(super) fn deparse_access_chain(&mut self, root: &ast::Expr, chain: &[AccessExpr]) -> Result<TypedTree> {
        // `table.column[1]` arrives as a name followed by names and subscripts.
        let ((mut tree, mut ty), mut done) = match (root, chain) {
            (ast::Expr::Identifier(table), [AccessExpr::Dot(ast::Expr::Identifier(column)), ..]) => {
                (self.deparse_expr(&ast::Expr::CompoundIdentifier(vec![table.clone(), column.clone()]))?, 1)
            }
            _ => (self.deparse_expr(root)?, 0),
        };
        // A string without a type is not quoted yet, and `new.*` has no fields of its own.
        if ty == Type::Unknown || matches!(&tree, DeparseTree::Word(word) if word.ends_with(".*")) {
            return Err(not_deparsable_error());
        }
        let is_subscript = |access: &AccessExpr| matches!(access, AccessExpr::Subscript(_));
        for step in chain[done..].chunk_by(|one, next| is_subscript(one) && is_subscript(next)) {
            tree = match step {
                [AccessExpr::Dot(ast::Expr::Identifier(name))] => {
                    DeparseTree::Field { row: Box::new(tree), name: quote_ident(&self.attribute_named(name)) }
                }
                _ => DeparseTree::Subscript { array: Box::new(tree), indexes: self.deparse_subscripts(step, &ty)? },
            };
            done += step.len();
            ty = self.subscripts(root, &chain[..done])?.ty().clone();
        }
        Ok((tree, ty))
    }

    fn deparse_subscripts(&mut self, chain: &[AccessExpr], of_array: &Type) -> Result<Vec<DeparseTree>> {
        let has_slice =
            chain.iter().any(|access| !matches!(access, AccessExpr::Subscript(Subscript::Index { index: _ })));
        let to = match of_array {
            Type::Jsonb => Type::Unknown,
            map if map.is_hstore() => Type::Text,
            _ => Type::Int4,
        };
        let mut bound = |expr: &ast::Expr| self.deparse_expr(expr).map(|shown| Box::new(self.coerce_tree(shown, &to)));
        let subscript = |access: &AccessExpr| match access {
            AccessExpr::Subscript(Subscript::Index { index }) if has_slice => {
                Ok(DeparseTree::Slice([Some(Box::new(DeparseTree::Word("1".to_owned()))), Some(bound(index)?)]))
            }
            AccessExpr::Subscript(Subscript::Index { index }) => Ok(*bound(index)?),
            AccessExpr::Subscript(Subscript::Slice { lower_bound, upper_bound, stride: None }) => {
                let [lower, upper] = [lower_bound, upper_bound].map(|it| it.as_ref().map(&mut bound).transpose());
                Ok(DeparseTree::Slice([lower?, upper?]))
            }
            _ => Err(not_deparsable_error()),
        };
        chain.iter().map(subscript).collect()
    }

    /// `ROW_COST(a, b)::pair`, whose fields have the types of the attributes; `None` for any other cast.
    pub(super) fn deparse_row_cast(&mut self, input: &ast::Expr, ty: &Type) -> Result<Option<DeparseTree>> {
        let (Some(fields), Type::Row(row)) = (row_fields(strip_parentheses(input)), ty) else { return Ok(None) };
        let has_star = fields.iter().any(|field| matches!(field, ast::Expr::QualifiedWildcard(_, _)));
        if has_star || fields.len() != row.fields.len() {
            return Ok(None);
        }
        let mut args = Vec::with_capacity(fields.len());
        for (field, (_, to)) in fields.into_iter().zip(&row.fields) {
            let shown = self.deparse_expr(field)?;
            args.push(self.coerce_tree(shown, to.base()));
        }
        let (row, label) =
            (DeparseTree::Call { name: "ROW".to_owned(), args }, format!("::{}", self.type_sql_name(ty)));
        Ok(Some(LayoutBuilder(vec![LayoutPart::Expr(row), LayoutPart::Text(label)]).into_tree(false)))
    }
}

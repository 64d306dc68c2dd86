//! IN, ANY and ALL over lists and arrays.

use super::tree::{DeparseTree, TypedTree, like_symbol, operand_types, strip_parentheses, symbol_of};
use crate::binder::Binder;
use crate::binder::expr::operator_schema::{comparison_extension, is_citext_operator, is_pattern_operator};
use crate::binder::expr::quantified_pattern;
use crate::binder::expr::row_ops::{has_non_bytewise_equality, keeps_padding};
use crate::plan::Expr;
use crate::plan::logical::columns_of;
use quorate_types::error::Result;
use quorate_types::{Type, common_type};
use sqlparser::ast::{self, BinaryOperator as B};
use sqlparser::tokenizer::Span;

/// `left symbol word (right)`, where the word is ANY or ALL.
pub(super) struct QuantifiedComparison<'e> {
    pub(super) left: &'e ast::Expr,
    pub(super) symbol: String,
    pub(super) word: &'static str,
    pub(super) right: &'e ast::Expr,
}

impl QuantifiedComparison<'_> {
    pub(super) fn of(expr: &ast::Expr) -> Option<QuantifiedComparison<'_>> {
        use ast::Expr as E;
        let (left, symbol, (right, all)) = match expr {
            E::AnyOp { left, compare_op, right, is_some: _ } => (left, symbol_of(compare_op), (&**right, false)),
            E::AllOp { left, compare_op, right } => (left, symbol_of(compare_op), (&**right, true)),
            E::Like { negated, any, expr: left, pattern, escape_char: None }
            | E::ILike { negated, any, expr: left, pattern, escape_char: None } => {
                let right = if *any { (&**pattern, false) } else { quantified_pattern(pattern)? };
                let ignores_case = matches!(expr, E::ILike { negated: _, any: _, expr: _, pattern: _, escape_char: _ });
                (left, like_symbol(*negated, ignores_case), right)
            }
            _ => return None,
        };
        Some(QuantifiedComparison { left, symbol, word: if all { "ALL" } else { "ANY" }, right })
    }
}

/// Whether an operator before ANY or ALL is neither a comparison nor the match of a text with a pattern.
pub(super) fn is_general_operator(symbol: &str, left: &Type) -> bool {
    let is_comparison = ["=", "<>", "!=", "<", "<=", ">", ">="].contains(&symbol);
    !(is_comparison || is_pattern_operator(symbol) && left.is_string())
}

impl Binder<'_> {
    /// `x IN (a, b)` is `x = ANY (ARRAY[a, b])`, with the type that all of them have in common.
    pub(super) fn deparse_in(
        &mut self,
        input: &ast::Expr,
        list: &[ast::Expr],
        negated: bool,
        whole: &ast::Expr,
    ) -> Result<TypedTree> {
        let symbol = if negated { "<>" } else { "=" };
        if let [only] = list {
            return self.deparse_operator(input, symbol.to_owned(), only, whole);
        }
        self.expr(whole)?;
        let left = self.deparse_expr(input)?;
        let elements = list.iter().map(|expr| self.deparse_expr(expr)).collect::<Result<Vec<_>>>()?;
        let types: Vec<Type> = std::iter::once(&left).chain(&elements).map(|(_, ty)| ty.clone()).collect();
        let element = common_type(&types, "IN")?.without_modifiers();
        if left.1.is_citext()
            && !element.is_citext()
            && let Some(tree) = self.deparse_in_as_comparisons(input, list, negated, whole)?
        {
            return Ok((tree, Type::Bool));
        }
        let elements = elements.into_iter().map(|shown| self.coerce_tree(shown, &element)).collect();
        let array = (DeparseTree::Array(elements), Type::array_of(element));
        let word = if negated { "ALL" } else { "ANY" };
        Ok((self.quantified_tree((input, left), symbol.to_owned(), word, array), Type::Bool))
    }

    /// IN as a chain of comparisons, of which only some ignore case. Two or more constants share their type; `None` if the list
    /// has nothing else.
    fn deparse_in_as_comparisons(
        &mut self,
        input: &ast::Expr,
        list: &[ast::Expr],
        negated: bool,
        whole: &ast::Expr,
    ) -> Result<Option<DeparseTree>> {
        let (mut constants, mut others, mut parts) = (Vec::new(), Vec::new(), Vec::new());
        for item in list {
            if columns_of(&self.expr(item)?).is_empty() { constants.push(item.clone()) } else { others.push(item) }
        }
        match constants.len() {
            _ if others.is_empty() => return Ok(None),
            0 | 1 => others = list.iter().collect(),
            _ => parts.push(self.deparse_in(input, &constants, negated, whole)?.0),
        }
        let op = if negated { B::NotEq } else { B::Eq };
        for item in others {
            let test =
                ast::Expr::BinaryOp { left: Box::new(input.clone()), op: op.clone(), right: Box::new(item.clone()) };
            parts.push(self.deparse_expr(&test)?.0);
        }
        Ok(Some(DeparseTree::Chain { word: if negated { "AND" } else { "OR" }, parts }))
    }

    pub(super) fn deparse_quantified(
        &mut self,
        QuantifiedComparison { left: written, symbol, word, right }: QuantifiedComparison<'_>,
    ) -> Result<TypedTree> {
        let left = self.deparse_left_operand(written, &symbol)?;
        let array = match strip_parentheses(right) {
            // In a stored text, these strings have the type of the left side.
            ast::Expr::Array(array)
                if (symbol.as_str(), word) == ("=", "ANY")
                    && has_non_bytewise_equality(&left.1)
                    && self.exprs(&array.elem)?.iter().all(|element| *element.ty() == Type::Unknown) =>
            {
                let ty = Type::array_of(left.1.base().without_modifiers());
                (self.deparse_array(&array.elem, &ty)?, ty)
            }
            _ => self.deparse_expr(right)?,
        };
        if is_general_operator(&symbol, &left.1) {
            let element = array.1.element().cloned().unwrap_or(Type::Unknown);
            let (symbol, left_type, element) = self.deparse_general_operator(symbol, &left.1, &element)?;
            let (left, array) = (
                self.coerce_operand_tree(written, left, &left_type),
                self.coerce_tree(array, &Type::array_of(element)),
            );
            return Ok((
                DeparseTree::Quantified { left: Box::new(left), symbol, word, array: Box::new(array) },
                Type::Bool,
            ));
        }
        Ok((self.quantified_tree((written, left), symbol, word, array), Type::Bool))
    }

    /// The symbol and the operand types of an operator for which [`is_general_operator`] holds.
    pub(super) fn deparse_general_operator(
        &mut self,
        symbol: String,
        left: &Type,
        right: &Type,
    ) -> Result<(String, Type, Type)> {
        let (bound, right) = self.operator_for_column_types(
            &B::PGCustomBinaryOperator(vec![symbol.clone()]),
            left,
            right,
            Span::empty(),
        )?;
        let (left, right) = operand_types(&symbol, left, &right, &bound);
        let Expr::Call { function, args: _, ty: _ } = bound else { return Ok((symbol, left, right)) };
        Ok((self.deparse_symbol(symbol, function.name().split_once('.').map(|(extension, _)| extension)), left, right))
    }

    /// The operand before ANY or ALL. In a stored text, patterns see a `char(n)` as `text` unless it is marked.
    pub(super) fn deparse_left_operand(&mut self, left: &ast::Expr, symbol: &str) -> Result<TypedTree> {
        let shown = self.deparse_expr(left)?;
        let is_cut = is_pattern_operator(symbol) && matches!(shown.1.base(), Type::Char(_)) && !keeps_padding(left);
        Ok(if is_cut { (self.coerce_tree(shown, &Type::Text), Type::Text) } else { shown })
    }

    fn quantified_tree(
        &mut self,
        (written, left): (&ast::Expr, TypedTree),
        symbol: String,
        word: &'static str,
        array: TypedTree,
    ) -> DeparseTree {
        let element = array.1.element().cloned().unwrap_or(Type::Unknown);
        let (left_type, element) = if !is_pattern_operator(&symbol) {
            operand_types(&symbol, &left.1, &element, &Expr::null(Type::Bool))
        } else if !is_citext_operator(&symbol, &left.1, &element) {
            (
                if matches!(left.1.base(), Type::Name | Type::Char(_)) { left.1.base().clone() } else { Type::Text },
                Type::Text,
            )
        } else if element.is_citext() || element == Type::Unknown {
            (left.1.clone(), left.1.clone())
        } else {
            (left.1.clone(), Type::Text)
        };
        let symbol = self.deparse_symbol(symbol, comparison_extension(&left_type));
        let left = Box::new(self.coerce_operand_tree(written, left, &left_type));
        let array = Box::new(self.coerce_tree(array, &Type::array_of(element)));
        DeparseTree::Quantified { left, symbol, word, array }
    }
}

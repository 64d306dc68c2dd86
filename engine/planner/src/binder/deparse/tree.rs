//! Converts the parser's tree to one with explicit types of literals, and the casts that operators and functions need.

use super::cast::constant_tree;
use super::not_deparsable_error;
use super::quantified::QuantifiedComparison;
use crate::binder::Binder;
use crate::binder::expr::newer::JsonTest;
use crate::binder::expr::operator_schema::comparison_extension;
use crate::binder::expr::{functions, operator, symmetric_bound};
use crate::binder::scope::ident;
use crate::catalog::{quote_ident, system};
use crate::plan::Expr;
use quorate_types::error::{Error, Result};
use quorate_types::{Type, common_type};
use sqlparser::ast::{self, BinaryOperator as B};

/// An expression to be written.
#[derive(Clone, Debug)]
pub enum DeparseTree {
    /// A column, or a function without parentheses.
    Word(String),
    /// NULL without a type.
    Null,
    /// A query, or a call with clauses.
    Clauses {
        parts: Vec<super::layout::LayoutPart>,
        is_subquery: bool,
    },
    /// A literal, with the name of its type where a reader could not infer it.
    Constant {
        text: String,
        label: Option<String>,
        ty: Type,
    },
    Call {
        name: String,
        args: Vec<DeparseTree>,
    },
    /// `NAME(a FROM b)`: words before the parts.
    Spelled {
        name: &'static str,
        parts: Vec<(String, DeparseTree)>,
    },
    /// A cast. With `relabels`, it calls no function.
    Cast {
        input: Box<DeparseTree>,
        ty: String,
        relabels: bool,
    },
    Operator {
        left: Option<Box<DeparseTree>>,
        symbol: String,
        right: Box<DeparseTree>,
    },
    /// AND, OR.
    Chain {
        word: &'static str,
        parts: Vec<DeparseTree>,
    },
    Not(Box<DeparseTree>),
    /// `IS NULL` and the like.
    Test {
        input: Box<DeparseTree>,
        test: &'static str,
    },
    /// `= ANY (array)`
    Quantified {
        left: Box<DeparseTree>,
        symbol: String,
        word: &'static str,
        array: Box<DeparseTree>,
    },
    Array(Vec<DeparseTree>),
    Subscript {
        array: Box<DeparseTree>,
        indexes: Vec<DeparseTree>,
    },
    /// `lower:upper` as a subscript.
    Slice([Option<Box<DeparseTree>>; 2]),
    /// `(row).name`
    Field {
        row: Box<DeparseTree>,
        name: String,
    },
    Case {
        operand: Option<Box<DeparseTree>>,
        branches: Vec<(DeparseTree, DeparseTree)>,
        otherwise: Box<DeparseTree>,
    },
}

/// A tree with its type, which is `Unknown` for an untyped literal.
pub type TypedTree = (DeparseTree, Type);

impl Binder<'_> {
    /// The tree of an expression in the current level.
    pub(super) fn deparse_expr(&mut self, expr: &ast::Expr) -> Result<TypedTree> {
        use ast::Expr as E;
        if let Some(shown) = self.deparse_in_query(expr)? {
            return Ok(shown);
        }
        if let Some(quantified) = QuantifiedComparison::of(expr) {
            return self.deparse_quantified(quantified);
        }
        match expr {
            E::Nested(inner) => self.deparse_expr(inner),
            E::Identifier(_) | E::QualifiedWildcard(_, _)
                if self.current_clause_name() == super::TRIGGER_WHEN_CLAUSE =>
            {
                let row = expr.to_string().trim_end_matches(".*").replace('"', "").to_lowercase();
                let ty = self.expr(expr)?.ty().clone();
                if matches!(row.as_str(), "old" | "new") {
                    Ok((DeparseTree::Word(row + ".*"), ty))
                } else {
                    Err(not_deparsable_error())
                }
            }
            E::Identifier(name) => self.deparse_name(expr, name),
            E::CompoundIdentifier(names) => match names.last() {
                Some(name) => self.deparse_name(expr, name),
                None => Err(not_deparsable_error()),
            },
            E::Value(_) | E::Interval(_) => self.deparse_literal(expr),
            E::TypedString(typed) => {
                let ty = self.data_type(&typed.data_type)?;
                let text = ast::Expr::Value(typed.value.clone());
                let literal = self.deparse_literal(&text)?;
                Ok((self.cast_to(literal, &ty), ty))
            }
            E::Cast { kind: _, expr: input, data_type, format: _ } => self.deparse_cast(input, data_type),
            E::BinaryOp { left: _, op: B::And, right: _ } => self.deparse_and_or_chain(expr, &B::And, "AND"),
            E::BinaryOp { left: _, op: B::Or, right: _ } => self.deparse_and_or_chain(expr, &B::Or, "OR"),
            E::BinaryOp { left, op, right } => self.deparse_operator(left, symbol_of(op), right, expr),
            E::UnaryOp { op, expr: input } => self.deparse_unary(*op, input, expr),
            E::IsNull(input) => self.deparse_is_test(input, "IS NULL"),
            E::IsNotNull(input) => self.deparse_is_test(input, "IS NOT NULL"),
            E::IsTrue(input) => self.deparse_is_test(input, "IS TRUE"),
            E::IsNotTrue(input) => self.deparse_is_test(input, "IS NOT TRUE"),
            E::IsFalse(input) => self.deparse_is_test(input, "IS FALSE"),
            E::IsNotFalse(input) => self.deparse_is_test(input, "IS NOT FALSE"),
            E::IsUnknown(input) => self.deparse_is_test(input, "IS UNKNOWN"),
            E::IsNotUnknown(input) => self.deparse_is_test(input, "IS NOT UNKNOWN"),
            E::IsJson { expr: input, kind, unique_keys, negated: not } => {
                Ok(negated(self.deparse_json_test(input, JsonTest::new(*kind, *unique_keys))?, *not))
            }
            E::IsDistinctFrom(left, right) => self.deparse_distinct(left, right),
            E::IsNotDistinctFrom(left, right) => Ok(negated(self.deparse_distinct(left, right)?, true)),
            E::Between { expr: input, negated: not, low, high } => self.deparse_between(input, *not, low, high),
            E::Like { negated, any: false, expr: input, pattern, escape_char: None } => {
                self.deparse_operator(input, like_symbol(*negated, false), pattern, expr)
            }
            E::ILike { negated, any: false, expr: input, pattern, escape_char: None } => {
                self.deparse_operator(input, like_symbol(*negated, true), pattern, expr)
            }
            E::In { expr: input, target: ast::InTarget::List(list), negated, global: _ } => {
                self.deparse_in(input, list, *negated, expr)
            }
            E::Case { case_token: _, end_token: _, operand, conditions, else_result } => {
                self.deparse_case(operand.as_deref(), conditions, else_result.as_deref(), expr)
            }
            E::Array(array) => {
                let ty = self.expr(expr)?.ty().clone();
                // A cast to their own domain would check the elements again, and refuse the NULLs of an outer join.
                let target = if ty.element().is_some_and(Type::is_domain) { &Type::Unknown } else { &ty };
                Ok((self.deparse_array(&array.elem, target)?, ty))
            }
            E::CompoundFieldAccess { root, access_chain } => self.deparse_access_chain(root, access_chain),
            E::Function(function) if let Some(plain) = self.with_order_by_in_argument(function)? => {
                self.deparse_expr(&E::Function(plain))
            }
            E::Function(function) => self.deparse_call(function, expr),
            E::Prefixed { prefix, value } if let Some(mut name) = crate::parser::prefix_operator_name(prefix) => {
                let Expr::Call { function, args, ty } = self.expr(expr)? else { return Err(not_deparsable_error()) };
                let extension = function.name().split_once('.').map(|(extension, _)| extension);
                let (symbol, input) =
                    (self.deparse_symbol(name.pop().unwrap_or_default(), extension), self.deparse_expr(value)?);
                let right = Box::new(self.coerce_tree(input, args.first().map_or(&Type::Unknown, Expr::ty)));
                Ok((DeparseTree::Operator { left: None, symbol, right }, ty))
            }
            E::Collate { expr: input, collation } => {
                let name =
                    self.context.catalog.collation_sql_name(Some(self.context.path), self.collation(collation)?.oid());
                let (input, name) = (self.deparse_expr(input)?, name.ok_or_else(not_deparsable_error)?);
                let ty = if input.1 == Type::Unknown { Type::Text } else { input.1.clone() };
                let left = Some(Box::new(self.coerce_tree(input, &ty)));
                Ok((
                    DeparseTree::Operator {
                        left,
                        symbol: "COLLATE".to_owned(),
                        right: Box::new(DeparseTree::Word(name)),
                    },
                    ty,
                ))
            }
            other => self.deparse_keyword_function(other),
        }
    }

    fn deparse_name(&mut self, expr: &ast::Expr, name: &ast::Ident) -> Result<TypedTree> {
        let bound = self.expr(expr)?;
        let ty = bound.ty().clone();
        match bound {
            Expr::Column { .. } if self.current_clause_name() == super::TRIGGER_WHEN_CLAUSE => {
                let row = if let ast::Expr::CompoundIdentifier(names) = expr {
                    ident(&names[0])
                } else {
                    return Err(not_deparsable_error());
                };
                Ok((DeparseTree::Word(format!("{row}.{}", quote_ident(&ident(name)))), ty))
            }
            // The table of a domain's constraints has no name.
            Expr::Column { .. } if self.facts.values().all(|column| column.table.is_empty()) => {
                Ok((DeparseTree::Word("VALUE".to_owned()), ty))
            }
            Expr::Column { .. } => Ok((DeparseTree::Word(quote_ident(&ident(name))), ty)),
            Expr::Row { .. } => Ok((DeparseTree::Word(quote_ident(&ident(name))), ty)),
            _ => Ok((DeparseTree::Word(name.value.to_uppercase()), ty)),
        }
    }

    fn deparse_literal(&mut self, expr: &ast::Expr) -> Result<TypedTree> {
        let Expr::Literal { value, ty } = self.expr(expr)? else { return Err(not_deparsable_error()) };
        if value.is_null() {
            return Ok((DeparseTree::Null, Type::Unknown));
        }
        let mut text = String::new();
        value.write_text(&ty, &self.types, &mut text);
        match ty {
            Type::Unknown => Ok((DeparseTree::Constant { text, label: None, ty: Type::Unknown }, Type::Unknown)),
            ty => Ok((constant_tree(&text, &ty, self.type_sql_name(&ty)), ty)),
        }
    }

    fn deparse_and_or_chain(&mut self, whole: &ast::Expr, own: &B, word: &'static str) -> Result<TypedTree> {
        let mut parts = Vec::new();
        let mut rest = whole;
        while let ast::Expr::BinaryOp { left, op, right } = strip_parentheses(rest)
            && op == own
        {
            parts.push(&**right);
            rest = left;
        }
        parts.push(rest);
        let mut trees = Vec::with_capacity(parts.len());
        for part in parts.into_iter().rev() {
            trees.push(self.deparse_condition(part)?);
        }
        Ok((DeparseTree::Chain { word, parts: trees }, Type::Bool))
    }

    pub(super) fn deparse_condition(&mut self, expr: &ast::Expr) -> Result<DeparseTree> {
        let shown = self.deparse_expr(expr)?;
        Ok(self.coerce_tree(shown, &Type::Bool))
    }

    pub(super) fn deparse_operator(
        &mut self,
        left: &ast::Expr,
        symbol: String,
        right: &ast::Expr,
        whole: &ast::Expr,
    ) -> Result<TypedTree> {
        let bound = self.expr(whole)?;
        let (first, second) = (self.deparse_expr(left)?, self.deparse_expr(right)?);
        let (left_type, right_type) = operand_types(&symbol, &first.1, &second.1, &bound);
        let extension = match &bound {
            Expr::Call { function, args: _, ty: _ } => function.name().split_once('.').map(|(extension, _)| extension),
            _ => comparison_extension(&left_type)
                .filter(|_| left_type.is_citext() || matches!(bound, Expr::Compare { .. })),
        };
        let symbol = self.deparse_symbol(symbol, extension);
        let (left, right) =
            (self.coerce_operand_tree(left, first, &left_type), self.coerce_operand_tree(right, second, &right_type));
        Ok((DeparseTree::Operator { left: Some(Box::new(left)), symbol, right: Box::new(right) }, bound.ty().clone()))
    }

    /// Without its schema, PostgreSQL would take a built-in operator for that of an extension outside of the search path.
    pub(super) fn deparse_symbol(&self, symbol: String, extension: Option<&str>) -> String {
        match extension.map(|extension| self.context.catalog.extension_qualifier(self.context.path, extension)) {
            Some(schema) if !schema.is_empty() => format!("OPERATOR({schema}{symbol})"),
            _ => symbol,
        }
    }

    fn deparse_unary(&mut self, op: ast::UnaryOperator, input: &ast::Expr, whole: &ast::Expr) -> Result<TypedTree> {
        if op == ast::UnaryOperator::Not {
            let input = self.deparse_condition(input)?;
            return Ok((DeparseTree::Not(Box::new(input)), Type::Bool));
        }
        // The sign of a number is part of it.
        if matches!(self.expr(whole)?, Expr::Literal { .. }) {
            return self.deparse_literal(whole);
        }
        let shown = self.deparse_expr(input)?;
        let ty = shown.1.base().clone();
        let right = Box::new(self.coerce_operand_tree(input, shown, &ty));
        Ok((DeparseTree::Operator { left: None, symbol: op.to_string(), right }, ty))
    }

    fn deparse_is_test(&mut self, input: &ast::Expr, test: &'static str) -> Result<TypedTree> {
        let asked = if test.ends_with("NULL") { Type::Unknown } else { Type::Bool };
        let shown = self.deparse_expr(input)?;
        Ok((DeparseTree::Test { input: Box::new(self.coerce_tree(shown, &asked)), test }, Type::Bool))
    }

    fn deparse_json_test(&mut self, input: &ast::Expr, test: JsonTest) -> Result<TypedTree> {
        let shown = self.deparse_expr(input)?;
        let asked = if shown.1.is_string() { Type::Text } else { Type::Unknown };
        Ok((
            DeparseTree::Test { input: Box::new(self.coerce_tree(shown, &asked)), test: test.sql_keywords() },
            Type::Bool,
        ))
    }

    fn deparse_distinct(&mut self, left: &ast::Expr, right: &ast::Expr) -> Result<TypedTree> {
        let equal = ast::Expr::BinaryOp { left: Box::new(left.clone()), op: B::Eq, right: Box::new(right.clone()) };
        match self.deparse_operator(left, "=".to_owned(), right, &equal)? {
            (DeparseTree::Operator { left, right, .. }, ty) => {
                Ok((DeparseTree::Operator { left, symbol: "IS DISTINCT FROM".to_owned(), right }, ty))
            }
            other => Ok(other),
        }
    }

    fn deparse_between(
        &mut self,
        input: &ast::Expr,
        not: bool,
        low: &ast::Expr,
        high: &ast::Expr,
    ) -> Result<TypedTree> {
        if let Some(low) = symmetric_bound(low) {
            let (one, ty) = self.deparse_between(input, not, low, high)?;
            let (other, _) = self.deparse_between(input, not, high, low)?;
            return Ok((DeparseTree::Chain { word: if not { "AND" } else { "OR" }, parts: vec![one, other] }, ty));
        }
        let (below, above, word) = if not { (B::Lt, B::Gt, "OR") } else { (B::GtEq, B::LtEq, "AND") };
        let mut parts = Vec::with_capacity(2);
        for (op, bound) in [(below, low), (above, high)] {
            let symbol = symbol_of(&op);
            let whole = ast::Expr::BinaryOp { left: Box::new(input.clone()), op, right: Box::new(bound.clone()) };
            parts.push(self.deparse_operator(input, symbol, bound, &whole)?.0);
        }
        Ok((DeparseTree::Chain { word, parts }, Type::Bool))
    }

    fn deparse_case(
        &mut self,
        operand: Option<&ast::Expr>,
        conditions: &[ast::CaseWhen],
        otherwise: Option<&ast::Expr>,
        whole: &ast::Expr,
    ) -> Result<TypedTree> {
        let ty = self.expr(whole)?.ty().clone();
        let operand = operand.map(|operand| self.deparse_expr(operand)).transpose()?;
        let tested = operand.as_ref().map_or(Type::Bool, |(_, ty)| ty.clone());
        let mut branches = Vec::with_capacity(conditions.len());
        for when in conditions {
            let (condition, result) = (self.deparse_expr(&when.condition)?, self.deparse_expr(&when.result)?);
            branches.push((self.coerce_tree(condition, &tested), self.coerce_tree(result, &ty)));
        }
        let otherwise = match otherwise {
            Some(otherwise) => self.deparse_expr(otherwise)?,
            None => (DeparseTree::Null, Type::Unknown),
        };
        let otherwise = Box::new(self.coerce_tree(otherwise, &ty));
        Ok((DeparseTree::Case { operand: operand.map(|(tree, _)| Box::new(tree)), branches, otherwise }, ty))
    }

    fn deparse_call(&mut self, function: &ast::Function, whole: &ast::Expr) -> Result<TypedTree> {
        let bound = self.expr(whole)?;
        let (ty, is_of_domain) = (bound.ty().clone(), bound.declared_ty().is_domain());
        let name = crate::binder::scope::name_parts(&function.name)?.pop().unwrap_or_default();
        let ast::FunctionArguments::List(list) = &function.args else {
            let is_word = function.args == ast::FunctionArguments::None;
            return if is_word {
                Ok((DeparseTree::Word(name.to_uppercase()), ty))
            } else {
                Err(not_deparsable_error())
            };
        };
        let args = list.args.iter().map(|arg| self.deparse_argument(arg)).collect::<Result<Vec<_>>>()?;
        let types: Vec<Type> = args.iter().map(|(_, ty)| ty.clone()).collect();
        let args = list.args.iter().zip(args);
        if let Some((name, wanted)) = self.routine_for_deparse(&function.name, &types)? {
            // A polymorphic parameter takes a domain as it is.
            let cast = |((written, shown), (to, is_polymorphic)): ((_, TypedTree), (Type, bool))| match is_polymorphic {
                true => self.coerce_tree(shown, &to),
                false => self.coerce_argument_tree(written, shown, &to),
            };
            let args = args.zip(wanted).map(cast).collect();
            return Ok((DeparseTree::Call { name, args }, ty));
        }
        if matches!(name.as_str(), "coalesce" | "greatest" | "least" | "nullif") {
            let common = common_type(&types, "COALESCE")?;
            // Arguments that are all of one domain keep it.
            let common = if is_of_domain { Type::Unknown } else { common };
            let args = args.map(|(written, shown)| self.coerce_argument_tree(written, shown, &common)).collect();
            return Ok((DeparseTree::Call { name: name.to_uppercase(), args }, ty));
        }
        if types.first().is_some_and(Type::is_citext) && crate::binder::ddl::extension::has_citext_form(&name) {
            return Err(not_deparsable_error());
        }
        let declared = self.extension_function(None, &name).unwrap_or(&name);
        let schema = declared
            .split_once('.')
            .map(|(extension, _)| self.context.catalog.call_qualifier(self.context.path, extension, &name));
        let schema =
            schema.or_else(|| self.has_shadowing_function(&name, list).then(|| format!("{}.", system::PG_CATALOG)));
        let choice = functions::scalar_signatures(declared).and_then(|found| functions::choose(found, &types));
        let choice = choice.filter(|choice| choice.args.len() >= args.len()).ok_or_else(not_deparsable_error)?;
        let cast = |((written, shown), to): ((_, TypedTree), &Option<Type>)| match (shown, to) {
            // A parameter that takes any type gives a string none.
            ((DeparseTree::Constant { text, ty: Type::Unknown, .. }, _), None) => {
                DeparseTree::Word(format!("'{}'", text.replace('\'', "''")))
            }
            (shown, to) => self.coerce_argument_tree(written, shown, to.as_ref().unwrap_or(&Type::Unknown)),
        };
        let args = args.zip(&choice.args).map(cast).collect();
        Ok((DeparseTree::Call { name: schema.unwrap_or_default() + &quote_ident(&name), args }, ty))
    }

    /// Whether a function on the search path might capture a built-in call if the text were parsed again: one that comes
    /// before `pg_catalog`, or any if an argument is of a domain.
    fn has_shadowing_function(&mut self, name: &str, list: &ast::FunctionArgumentList) -> bool {
        let (catalog, path) = (self.context.catalog, self.context.path);
        let rivals = catalog.routines_named(path, None, name);
        rivals.iter().any(|rival| catalog.precedes_built_ins(path, rival))
            || !rivals.is_empty()
                && list.args.iter().any(|arg| match arg {
                    ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(value)) => {
                        self.expr(value).is_ok_and(|value| value.declared_ty().is_domain())
                    }
                    _ => false,
                })
    }

    /// Functions that the standard spells with words between their arguments.
    fn deparse_keyword_function(&mut self, expr: &ast::Expr) -> Result<TypedTree> {
        use ast::Expr as E;
        let ty = self.expr(expr)?.ty().clone();
        let mut text = |expr: &ast::Expr| {
            let shown = self.deparse_expr(expr)?;
            // PostgreSQL does not show the cast from a domain here.
            let to = if shown.1.is_string() { Type::Text } else { Type::Unknown };
            Ok::<DeparseTree, Error>(self.coerce_tree(shown, &to))
        };
        let (name, parts) = match expr {
            E::Extract { field, syntax: _, expr: input } => {
                ("EXTRACT", vec![(format!("{} FROM ", field.to_string().to_lowercase()), text(input)?)])
            }
            E::AtTimeZone { timestamp, time_zone } => {
                ("", vec![(String::new(), text(timestamp)?), (" AT TIME ZONE ".to_owned(), text(time_zone)?)])
            }
            E::Substring { expr: input, substring_from: Some(from), substring_for, special: false, shorthand: _ } => {
                let mut parts = vec![(String::new(), text(input)?), (" FROM ".to_owned(), text(from)?)];
                if let Some(length) = substring_for {
                    parts.push((" FOR ".to_owned(), text(length)?));
                }
                ("SUBSTRING", parts)
            }
            E::Position { expr: part, r#in: whole } => {
                let end = (")".to_owned(), DeparseTree::Word(String::new()));
                ("POSITION", vec![("(".to_owned(), text(part)?), (") IN (".to_owned(), text(whole)?), end])
            }
            E::Trim { trim_where, trim_what, expr: input, trim_characters: None } => {
                let side = trim_where.map_or("BOTH".to_owned(), |side| side.to_string());
                match trim_what {
                    Some(what) => {
                        ("TRIM", vec![(format!("{side} "), text(what)?), (" FROM ".to_owned(), text(input)?)])
                    }
                    None => ("TRIM", vec![(format!("{side} FROM "), text(input)?)]),
                }
            }
            E::Ceil { expr: input, field: _ } => return self.deparse_keyword_call("ceil", input, ty),
            E::Floor { expr: input, field: _ } => return self.deparse_keyword_call("floor", input, ty),
            _ => return Err(not_deparsable_error()),
        };
        Ok((DeparseTree::Spelled { name, parts }, ty))
    }

    fn deparse_keyword_call(&mut self, name: &str, input: &ast::Expr, ty: Type) -> Result<TypedTree> {
        let shown = self.deparse_expr(input)?;
        let choice = functions::scalar_signatures(name)
            .and_then(|found| functions::choose(found, std::slice::from_ref(&shown.1)));
        let to = choice.and_then(|choice| choice.args.into_iter().next().flatten()).unwrap_or(Type::Unknown);
        Ok((DeparseTree::Call { name: name.to_owned(), args: vec![self.coerce_operand_tree(input, shown, &to)] }, ty))
    }
}

pub fn strip_parentheses(expr: &ast::Expr) -> &ast::Expr {
    match expr {
        ast::Expr::Nested(inner) => strip_parentheses(inner),
        other => other,
    }
}

pub(super) fn negated((tree, ty): TypedTree, not: bool) -> TypedTree {
    if not { (DeparseTree::Not(Box::new(tree)), ty) } else { (tree, ty) }
}

/// The types of the operands of the operator that PostgreSQL takes: one for these very types if there is any, else that
/// of the types in which the two were bound.
pub(super) fn operand_types(symbol: &str, left: &Type, right: &Type, bound: &Expr) -> (Type, Type) {
    if matches!(bound, Expr::Like { .. } | Expr::Regex { .. }) {
        match left {
            // A cast to `text` would take the padding off.
            Type::Char(_) => return (left.clone(), Type::Text),
            Type::Unknown => return (Type::Text, Type::Text),
            _ => {}
        }
    }
    let or = |own: &Type, other: &Type| if *own == Type::Unknown { other.clone() } else { own.clone() };
    let (own_left, own_right) = (or(left, right), or(right, left));
    if own_left == Type::Unknown {
        return (Type::Text, Type::Text);
    }
    // varchar has no operators of its own.
    let text = |ty: &Type| if matches!(ty, Type::Varchar(_)) { Type::Text } else { ty.clone() };
    let is_array = |ty: &Type| matches!(ty, Type::Array(_));
    for (left, right) in [(own_left.clone(), own_right.clone()), (text(&own_left), text(&own_right))] {
        if system::has_operator(symbol, &left, &right) || is_array(&left) && left.same_base(&right) {
            return (left, right);
        }
    }
    if symbol == "||" && left.is_string() != right.is_string() && !matches!(bound, Expr::Call { .. }) {
        return (text(left), text(right));
    }
    match bound {
        Expr::Compare { left, right, .. } | Expr::Binary { left, right, .. } | Expr::Distinct { left, right, .. } => {
            (text(left.ty()), text(right.ty()))
        }
        Expr::Like { .. } | Expr::Regex { .. } if left.is_citext() => (own_left, own_right),
        Expr::Like { .. } | Expr::Regex { .. } => (Type::Text, Type::Text),
        Expr::Call { function: _, args, ty: _ } if let [left, right, ..] = args.as_slice() => {
            (text(left.ty()), text(right.ty()))
        }
        _ => match operator::comparison_type(&own_left, &own_right) {
            Some(ty) => (text(&ty), text(&ty)),
            None => (own_left, own_right),
        },
    }
}

/// The operator behind LIKE and ILIKE.
pub(super) fn like_symbol(negated: bool, ignores_case: bool) -> String {
    format!("{}~~{}", if negated { "!" } else { "" }, if ignores_case { "*" } else { "" })
}

/// The operator as it is written between its operands, without the schema of `OPERATOR(pg_catalog.~)`.
pub(super) fn symbol_of(op: &B) -> String {
    match op {
        B::PGCustomBinaryOperator(name) => name.last().cloned().unwrap_or_default(),
        other => other.to_string(),
    }
}

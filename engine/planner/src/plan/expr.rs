//! Bound expressions: types resolved, casts explicit, columns as slots of the input row.
//!
//! Operators and comparisons of different types do not exist: the binder casts both sides to one type (except where
//! PostgreSQL has an operator for the mixed pair, such as timestamp + interval, which the arithmetic kernels know).
//!
//! Invariant: after optimization no `Subquery` is left; before it, `Column::slot` is a column id of the query.

use super::function::{AggregateFunction, Function};
use super::operator::{CompareOp, Operator};
use crate::plan::logical::Subquery;
use quorate_types::stack::recurse_metered;
use quorate_types::{CastKind, Type, Value};

/// An expression over one row.
#[derive(Debug)]
pub enum Expr {
    /// A constant.
    Literal {
        /// The value.
        value: Value,
        /// The type of the value.
        ty: Type,
    },
    /// A value of the input row.
    Column {
        slot: usize,
        /// The type of the value.
        ty: Type,
    },
    /// A value of a row outside of the subquery or lateral side that this expression is in.
    Outer {
        /// 1 is the nearest row outside.
        depth: usize,
        /// The slot in that row.
        slot: usize,
        /// The type of the value.
        ty: Type,
    },
    /// A parameter.
    Parameter {
        /// The index of the parameter, from 0.
        index: usize,
        /// The type of the parameter.
        ty: Type,
    },
    /// The value of an init plan.
    Init {
        /// The index of the init plan, from 0.
        index: usize,
        /// The type of the value.
        ty: Type,
    },
    /// A change of type.
    Cast {
        /// The value that is cast.
        input: Box<Expr>,
        /// The target type.
        to: Type,
        /// The rules of the cast. Assignment and explicit casts treat excess length differently.
        kind: CastKind,
    },
    /// A value as one of a type that is or contains a domain, once it has satisfied the rules.
    Checked {
        input: Box<Expr>,
        rules: std::sync::Arc<[super::DomainValueRule]>,
        ty: Type,
    },
    Not(Box<Expr>),
    /// AND of two or more; NULL-aware.
    And(Vec<Expr>),
    /// OR of two or more; NULL-aware.
    Or(Vec<Expr>),
    /// `IS NULL`, `IS NOT NULL`.
    IsNull {
        /// The value that is tested.
        input: Box<Expr>,
        /// `IS NOT NULL`.
        negated: bool,
    },
    /// `IS TRUE`, `IS FALSE`, `IS UNKNOWN` and their negations.
    IsTruth {
        /// The value that is tested.
        input: Box<Expr>,
        /// The truth value asked for; `None` is UNKNOWN.
        value: Option<bool>,
        /// `IS NOT ...`.
        negated: bool,
    },
    /// A comparison; both sides have one type.
    Compare {
        op: CompareOp,
        /// Left side.
        left: Box<Expr>,
        /// Right side.
        right: Box<Expr>,
    },
    /// `IS DISTINCT FROM` and `IS NOT DISTINCT FROM`.
    Distinct {
        /// Left side.
        left: Box<Expr>,
        /// Right side.
        right: Box<Expr>,
        /// `IS NOT DISTINCT FROM`.
        negated: bool,
    },
    /// A strict binary operator.
    Binary {
        op: Operator,
        /// Left side.
        left: Box<Expr>,
        /// Right side.
        right: Box<Expr>,
        /// Type of the result.
        ty: Type,
    },
    /// Unary minus.
    Negate {
        /// The value that is negated.
        input: Box<Expr>,
        /// Type of the result.
        ty: Type,
    },
    /// LIKE and ILIKE.
    Like {
        /// The text.
        input: Box<Expr>,
        /// The pattern.
        pattern: Box<Expr>,
        /// The escape character as a text of at most one character; backslash if absent.
        escape: Option<Box<Expr>>,
        case_insensitive: bool,
        /// NOT LIKE.
        negated: bool,
    },
    /// `~`, `~*`, `!~`, `!~*`.
    Regex {
        /// The text.
        input: Box<Expr>,
        /// The pattern.
        pattern: Box<Expr>,
        /// `~*`.
        case_insensitive: bool,
        /// `!~`.
        negated: bool,
    },
    /// `IN (a, b, ...)`; all of one type.
    InList {
        /// The value that is looked for.
        input: Box<Expr>,
        /// The candidates.
        list: Vec<Expr>,
        /// NOT IN.
        negated: bool,
    },
    /// `x op ANY (array)`, `x op ALL (array)`.
    Quantified {
        /// The comparison operator.
        op: CompareOp,
        /// Left side, of the element type.
        left: Box<Expr>,
        /// The array.
        array: Box<Expr>,
        /// ALL instead of ANY.
        all: bool,
    },
    /// CASE, with the conditions in boolean form.
    Case {
        /// Condition and result.
        branches: Vec<(Expr, Expr)>,
        /// ELSE; NULL if absent.
        otherwise: Option<Box<Expr>>,
        /// Type of the result.
        ty: Type,
    },
    /// A value that parts of `body` read as [`Expr::Shared`]: BETWEEN and CASE compare one value several times.
    Share {
        /// The value.
        value: Box<Expr>,
        /// The expression that reads the value.
        body: Box<Expr>,
    },
    /// The value of the nearest [`Expr::Share`] around.
    Shared {
        /// The type of the value.
        ty: Type,
    },
    Coalesce {
        /// The candidates, of one type.
        args: Vec<Expr>,
        /// Type of the result.
        ty: Type,
    },
    /// A scalar function.
    Call {
        function: Function,
        /// Its arguments, cast to what the function takes.
        args: Vec<Expr>,
        /// Type of the result.
        ty: Type,
    },
    /// A function or procedure of a user, with a value for each input. One that returns rows gives them as an array.
    Routine {
        call: std::sync::Arc<super::RoutineCall>,
        args: Vec<Expr>,
        ty: Type,
    },
    /// `ARRAY[...]`; elements that are arrays make a further dimension.
    Array {
        /// The elements, of one type.
        elements: Vec<Expr>,
        /// Type of the result.
        ty: Type,
    },
    /// `a[i]`, `a[i][j]`.
    Subscript {
        /// The array.
        array: Box<Expr>,
        /// One integer per dimension.
        indexes: Vec<Expr>,
        /// Type of the element.
        ty: Type,
    },
    /// `ROW_COST(...)`.
    Row {
        /// The fields.
        fields: Vec<Expr>,
        /// The type of the row: a record or a composite type.
        ty: Type,
    },
    /// A subquery; the optimizer replaces it by a column of an `Apply` or join, or by `Init`.
    Subquery(Box<Subquery>),
}

/// One key of a sort.
#[derive(Clone, Debug, PartialEq)]
pub struct SortKey {
    /// The value to sort by.
    pub expr: Expr,
    /// Largest first.
    pub descending: bool,
    /// NULLs before all values (PostgreSQL: last ascending, first descending).
    pub nulls_first: bool,
}

/// An aggregate of a group of rows.
#[derive(Clone, Debug, PartialEq)]
pub struct AggregateCall {
    pub function: AggregateFunction,
    /// Arguments over a row of the input; empty for `count(*)`.
    pub args: Vec<Expr>,
    pub distinct: bool,
    /// ORDER BY inside the call.
    pub order_by: Vec<SortKey>,
    pub filter: Option<Expr>,
    /// Type of the result.
    pub ty: Type,
    /// Present if the function is [`AggregateFunction::Defined`].
    pub transition: Option<std::sync::Arc<super::AggregateTransition>>,
}

impl Expr {
    /// A constant.
    pub fn literal(value: Value, ty: Type) -> Expr {
        Expr::Literal { value, ty }
    }

    /// NULL of a type.
    pub fn null(ty: Type) -> Expr {
        Expr::Literal { value: Value::Null, ty }
    }

    /// TRUE or FALSE.
    pub fn bool(value: bool) -> Expr {
        Expr::Literal { value: Value::Bool(value), ty: Type::Bool }
    }

    /// A column.
    pub fn column(slot: usize, ty: Type) -> Expr {
        Expr::Column { slot, ty }
    }

    /// A comparison.
    pub fn compare(op: CompareOp, left: Expr, right: Expr) -> Expr {
        Expr::Compare { op, left: Box::new(left), right: Box::new(right) }
    }

    /// The conjunction; TRUE of none.
    pub fn and(mut parts: Vec<Expr>) -> Expr {
        match parts.len() {
            0 => Expr::bool(true),
            1 => parts.remove(0),
            _ => Expr::And(parts),
        }
    }

    /// Builds `body` over a value that it may read several times.
    pub fn with_shared_value<E>(value: Expr, body: impl FnOnce(&Expr) -> Result<Expr, E>) -> Result<Expr, E> {
        match value {
            // These are cheap to read again, and an index can serve a comparison with a column.
            Expr::Column { .. } | Expr::Outer { .. } | Expr::Literal { .. } | Expr::Parameter { .. } => body(&value),
            Expr::Cast { ref input, .. } if matches!(**input, Expr::Column { .. }) => body(&value),
            value => {
                let body = body(&Expr::Shared { ty: value.collated_ty() })?;
                Ok(Expr::Share { value: Box::new(value), body: Box::new(body) })
            }
        }
    }

    /// The type of the value; of a domain, its base type.
    pub fn ty(&self) -> &Type {
        self.declared_ty().base()
    }

    /// The type of the value, which may be a domain.
    pub fn declared_ty(&self) -> &Type {
        match self {
            Expr::Checked { ty, .. }
            | Expr::Literal { ty, .. }
            | Expr::Column { ty, .. }
            | Expr::Outer { ty, .. }
            | Expr::Parameter { ty, .. }
            | Expr::Init { ty, .. }
            | Expr::Binary { ty, .. }
            | Expr::Negate { ty, .. }
            | Expr::Case { ty, .. }
            | Expr::Shared { ty }
            | Expr::Coalesce { ty, .. }
            | Expr::Call { ty, .. }
            | Expr::Routine { ty, .. }
            | Expr::Array { ty, .. }
            | Expr::Subscript { ty, .. }
            | Expr::Row { ty, .. } => ty,
            Expr::Cast { to, .. } => to,
            Expr::Share { body, .. } => body.ty(),
            Expr::Subquery(subquery) => &subquery.ty,
            Expr::Not(_)
            | Expr::And(_)
            | Expr::Or(_)
            | Expr::IsNull { .. }
            | Expr::IsTruth { .. }
            | Expr::Compare { .. }
            | Expr::Distinct { .. }
            | Expr::Like { .. }
            | Expr::Regex { .. }
            | Expr::InList { .. }
            | Expr::Quantified { .. } => &Type::Bool,
        }
    }

    /// The constant, if this is one.
    pub fn as_literal(&self) -> Option<&Value> {
        match self {
            Expr::Literal { value, .. } => Some(value),
            _ => None,
        }
    }

    /// Visits this expression and all below it, parents first. Subqueries are not entered.
    pub fn walk(&self, visit: &mut dyn FnMut(&Expr)) {
        visit(self);
        self.children(&mut |child| child.walk(visit));
    }

    /// Changes this expression and all below it, children first. Subqueries are not entered.
    pub fn transform(&mut self, change: &mut dyn FnMut(&mut Expr)) {
        self.children_mut(&mut |child| child.transform(change));
        change(self);
    }

    /// Whether the value may differ each time, or evaluating it has side effects. Subqueries are not entered.
    pub fn is_volatile(&self) -> bool {
        self.any(&mut |part| match part {
            Expr::Call { function, .. } => function.is_volatile(),
            Expr::Routine { call, .. } => call.is_volatile(),
            _ => false,
        })
    }

    /// Whether any part satisfies `test`.
    pub fn any(&self, test: &mut dyn FnMut(&Expr) -> bool) -> bool {
        let mut found = false;
        if test(self) {
            return true;
        }
        self.children(&mut |child| found = found || child.any(test));
        found
    }

    /// Whether it has at most so many nodes. Subqueries are not entered.
    pub fn has_at_most_nodes(&self, mut nodes: usize) -> bool {
        !self.any(&mut |_| nodes.checked_sub(1).map(|rest| nodes = rest).is_none())
    }
}

macro_rules! visit_children {
    ($self:expr, $visit:expr, $($iter:ident)+) => {
        match $self {
            Expr::Literal { .. }
            | Expr::Column { .. }
            | Expr::Outer { .. }
            | Expr::Parameter { .. }
            | Expr::Init { .. }
            | Expr::Shared { .. }
            | Expr::Subquery(_) => {}
            Expr::Cast { input, .. }
            | Expr::Checked { input, .. }
            | Expr::Not(input)
            | Expr::IsNull { input, .. }
            | Expr::IsTruth { input, .. }
            | Expr::Negate { input, .. } => $visit(input),
            Expr::And(parts) | Expr::Or(parts) => parts.$($iter)+().for_each($visit),
            Expr::Compare { left, right, .. } | Expr::Distinct { left, right, .. } | Expr::Binary { left, right, .. } => {
                $visit(left);
                $visit(right);
            }
            Expr::Like { input, pattern, escape, .. } => {
                $visit(input);
                $visit(pattern);
                if let Some(escape) = escape {
                    $visit(escape);
                }
            }
            Expr::Regex { input, pattern, .. } => {
                $visit(input);
                $visit(pattern);
            }
            Expr::InList { input, list, .. } => {
                $visit(input);
                list.$($iter)+().for_each($visit);
            }
            Expr::Quantified { left, array, .. } => {
                $visit(left);
                $visit(array);
            }
            Expr::Case { branches, otherwise, .. } => {
                for (condition, result) in branches {
                    $visit(condition);
                    $visit(result);
                }
                if let Some(otherwise) = otherwise {
                    $visit(otherwise);
                }
            }
            Expr::Share { value, body } => {
                $visit(value);
                $visit(body);
            }
            Expr::Coalesce { args, .. } | Expr::Call { args, .. } | Expr::Routine { args, .. } => args.$($iter)+().for_each($visit),
            Expr::Array { elements, .. } => elements.$($iter)+().for_each($visit),
            Expr::Subscript { array, indexes, .. } => {
                $visit(array);
                indexes.$($iter)+().for_each($visit);
            }
            Expr::Row { fields, .. } => fields.$($iter)+().for_each($visit),
        }
    };
}

impl Expr {
    /// Visits the direct parts.
    pub fn children(&self, visit: &mut dyn FnMut(&Expr)) {
        recurse_metered(|| visit_children!(self, &mut *visit, iter));
    }

    /// The direct parts.
    pub fn child_exprs<'e>(&'e self) -> Vec<&'e Expr> {
        let mut parts = Vec::new();
        let visit: &mut dyn FnMut(&'e Expr) = &mut |part| parts.push(part);
        visit_children!(self, &mut *visit, iter);
        parts
    }

    /// Visits the direct parts for change.
    pub fn children_mut(&mut self, visit: &mut dyn FnMut(&mut Expr)) {
        recurse_metered(|| visit_children!(self, &mut *visit, iter_mut));
    }
}

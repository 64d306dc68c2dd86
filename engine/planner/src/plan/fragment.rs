//! The part of a plan that leaseholders can run: the filter of a scan, and the aggregates right above it.
//!
//! An expression becomes a list of [`Op`]s, each before its operands. A part that reads no column is a constant, whatever it is
//! made of: the gateway evaluates it. So `n % $1 > 2` is `Greater Remainder Column(0) Constant(0) Constant(1)`.
//!
//! Nodes of different releases exchange these types: variants are only appended, and their meaning never changes. A node
//! declines what it cannot decode.
//!
//! Invariant: no operation depends on the session, and no aggregate on how its rows are cut into pieces (sums of floats do).

use super::{AggregateCall, AggregateFunction, CompareOp, Expr, Operator, Scan};
use bincode::{Decode, Encode};
use quorate_types::{Type, is_binary_coercible};

/// Operations of a fragment: bounds the work for one row.
pub const MOST_OPS: usize = 512;
/// Depth of an expression: bounds the stack.
pub const MOST_DEPTH: usize = 32;
/// Longer `char(n)` take far more memory than their stored form, by which pieces are bounded.
const MOST_PADDED: u32 = 1_024;

/// A type by its OID and modifier.
pub type TypeCode = (u32, i32);
/// An expression.
pub type Code = Vec<Op>;

/// An operation, with the meaning of the [`Expr`] that it is made from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Op {
    /// The value in this slot of the scan's row.
    Column(u16),
    /// The constant in this place.
    Constant(u16),
    Not,
    /// AND of so many operands.
    And(u16),
    /// OR of so many operands.
    Or(u16),
    /// IS NULL.
    IsNull,
    /// `=`
    Equal,
    /// `<`
    Less,
    /// `>`
    Greater,
    /// `+` of numbers.
    Add,
    /// `-` of numbers.
    Subtract,
    /// `*` of numbers.
    Multiply,
    /// `/` of numbers.
    Divide,
    /// `%` of numbers.
    Remainder,
    /// Unary minus.
    Negate,
    /// From one type of number to another.
    Cast(TypeCode, TypeCode),
    /// IN: a value, then so many candidates.
    In(u16),
    /// LIKE, or ILIKE if true: a text, then a constant pattern.
    Like(bool),
    /// CASE: so many pairs of condition and result, then ELSE.
    Case(u16),
    /// COALESCE of so many operands; NULL of none.
    Coalesce(u16),
}

/// What is kept of the values of a group besides their number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Fold {
    Count,
    /// Their exact sum.
    Sum,
    /// The first of the least.
    Min,
    /// The first of the greatest.
    Max,
}

/// An aggregate, over expressions of type `E`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PartialCall<E> {
    /// What it keeps.
    pub fold: Fold,
    /// `None` for `count(*)`.
    pub argument: Option<E>,
    pub filter: Option<E>,
}

/// What leaseholders do with the rows of a scan.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Fragment {
    /// Which rows count.
    pub filter: Option<Code>,
    /// Group keys and aggregates; without, the rows themselves are returned.
    pub grouping: Option<(Vec<Code>, Vec<PartialCall<Code>>)>,
}

/// Group keys and aggregates over the rows of a scan.
pub type Grouping<'p> = (&'p [Expr], &'p [AggregateCall]);

impl Fragment {
    /// The fragment for the filter of `scan` and all of `grouping`, with its constants; `None` if leaseholders cannot run it.
    pub fn of<'p>(scan: &'p Scan, grouping: Option<Grouping<'p>>) -> Option<(Fragment, Vec<&'p Expr>)> {
        let is_primary = scan.index == scan.table.primary.id;
        let of_keys = is_primary && scan.spans.iter().all(|span| span.equal.len() == scan.table.primary.columns.len());
        // UPDATE and DELETE lock the rows that pass the filter afterwards, wherever that ran.
        let locks_later = scan.lock.is_none_or(|lock| !lock.must_hold && is_primary && grouping.is_none());
        let is_plain = locks_later && !scan.reverse && scan.sort.is_empty() && (is_primary || !scan.fetch);
        let has_work = if grouping.is_some() { scan.limit.is_none() } else { scan.filter.is_some() };
        if scan.is_point || of_keys || !is_plain || !has_work {
            return None;
        }
        let mut compiler = Compiler::default();
        let filter = compiler.optional(scan.filter.as_ref())?;
        let grouping = match grouping {
            Some((keys, calls)) => Some((
                keys.iter().map(|key| compiler.code(key)).collect::<Option<_>>()?,
                calls.iter().map(|call| compiler.call(call)).collect::<Option<_>>()?,
            )),
            None => None,
        };
        Some((Fragment { filter, grouping }, compiler.constants))
    }
}

/// The code of a type.
pub fn type_code(ty: &Type) -> TypeCode {
    // Leaseholders know no catalog, so a named type goes as the one that stores it.
    let stored = quorate_types::stable::Type::from(ty);
    (stored.oid(), stored.typmod())
}

/// Whether fragments compute with values of this type.
fn is_simple(ty: &Type) -> bool {
    match ty.stored() {
        Type::Bool | Type::Text | Type::Varchar(_) | Type::Bytea | Type::Uuid => true,
        Type::Date | Type::Time(_) | Type::Timestamp(_) | Type::Timestamptz(_) | Type::Interval(_) => true,
        Type::Char(length) => length.is_none_or(|length| length <= MOST_PADDED),
        other => other.is_number(),
    }
}

fn is_constant(expr: &Expr) -> bool {
    !expr.is_volatile() && !expr.any(&mut |part| matches!(part, Expr::Column { .. } | Expr::Shared { .. }))
}

#[derive(Default)]
struct Compiler<'p> {
    code: Code,
    constants: Vec<&'p Expr>,
    /// Operations of all expressions so far.
    ops: usize,
    /// The value of the [`Expr::Share`] around; it is evaluated at each use.
    shared: Option<&'p Expr>,
}

impl<'p> Compiler<'p> {
    fn call(&mut self, call: &'p AggregateCall) -> Option<PartialCall<Code>> {
        let argument = call.args.first();
        let is_exact = argument.is_some_and(|arg| arg.ty().is_integer() || matches!(arg.ty(), Type::Numeric(_)));
        let fold = match call.function {
            _ if call.distinct || !call.order_by.is_empty() => return None,
            AggregateFunction::CountRows | AggregateFunction::Count => Fold::Count,
            AggregateFunction::Sum | AggregateFunction::Avg if is_exact => Fold::Sum,
            AggregateFunction::Min => Fold::Min,
            AggregateFunction::Max => Fold::Max,
            _ => return None,
        };
        Some(PartialCall { fold, argument: self.optional(argument)?, filter: self.optional(call.filter.as_ref())? })
    }

    fn optional(&mut self, expr: Option<&'p Expr>) -> Option<Option<Code>> {
        expr.map_or(Some(None), |expr| self.code(expr).map(Some))
    }

    fn code(&mut self, expr: &'p Expr) -> Option<Code> {
        self.expr(expr, 0)?;
        Some(std::mem::take(&mut self.code))
    }

    fn emit(&mut self, op: Op, operands: impl IntoIterator<Item = &'p Expr>, depth: usize) -> Option<()> {
        self.ops += 1;
        if self.ops > MOST_OPS || depth > MOST_DEPTH {
            return None;
        }
        self.code.push(op);
        operands.into_iter().try_for_each(|operand| self.expr(operand, depth + 1))
    }

    fn expr(&mut self, expr: &'p Expr, depth: usize) -> Option<()> {
        if !is_simple(expr.ty()) {
            return None;
        }
        if is_constant(expr) {
            self.constants.push(expr);
            return self.emit(Op::Constant(narrow(self.constants.len() - 1)?), [], depth);
        }
        match expr {
            Expr::IsNull { negated: true, .. }
            | Expr::InList { negated: true, .. }
            | Expr::Like { negated: true, .. }
            | Expr::Compare { op: CompareOp::Ne | CompareOp::Le | CompareOp::Ge, .. } => {
                self.emit(Op::Not, [], depth)?;
                self.unnegated(expr, depth + 1)
            }
            Expr::Share { value, body } if self.shared.is_none() => {
                self.shared = Some(value);
                self.expr(body, depth)?;
                self.shared.take().map(drop)
            }
            Expr::Shared { .. } => self.expr(self.shared?, depth),
            _ => self.unnegated(expr, depth),
        }
    }

    /// An operator without its negation: `>=` is the negation of `<`.
    fn unnegated(&mut self, expr: &'p Expr, depth: usize) -> Option<()> {
        match expr {
            Expr::Column { slot, .. } => self.emit(Op::Column(narrow(*slot)?), [], depth),
            Expr::Not(input) => self.emit(Op::Not, [&**input], depth),
            Expr::And(parts) => self.emit(Op::And(narrow(parts.len())?), parts, depth),
            Expr::Or(parts) => self.emit(Op::Or(narrow(parts.len())?), parts, depth),
            Expr::IsNull { input, .. } => self.emit(Op::IsNull, [&**input], depth),
            Expr::Compare { op, left, right } => self.emit(comparison(*op), [&**left, right], depth),
            Expr::Binary { op, left, right, .. } if left.ty().is_number() && right.ty().is_number() => {
                self.emit(arithmetic(*op)?, [&**left, right], depth)
            }
            Expr::Negate { input, .. } => self.emit(Op::Negate, [&**input], depth),
            Expr::Cast { input, to, .. } if is_binary_coercible(input.ty(), to) => self.expr(input, depth),
            Expr::Cast { input, to, .. } if input.ty().is_number() && to.is_number() => {
                self.emit(Op::Cast(type_code(input.ty()), type_code(to)), [&**input], depth)
            }
            Expr::InList { input, list, .. } => {
                self.emit(Op::In(narrow(list.len())?), [&**input].into_iter().chain(list), depth)
            }
            Expr::Like { input, pattern, escape: None, case_insensitive, .. } if is_constant(pattern) => {
                self.emit(Op::Like(*case_insensitive), [&**input, pattern], depth)
            }
            Expr::Case { branches, otherwise, .. } => {
                let pairs = branches.iter().flat_map(|(condition, result)| [condition, result]);
                self.emit(Op::Case(narrow(branches.len())?), pairs, depth)?;
                self.emit(Op::Coalesce(otherwise.is_some().into()), otherwise.as_deref(), depth + 1)
            }
            Expr::Coalesce { args, .. } => self.emit(Op::Coalesce(narrow(args.len())?), args, depth),
            _ => None,
        }
    }
}

fn narrow(number: usize) -> Option<u16> {
    u16::try_from(number).ok()
}

fn comparison(op: CompareOp) -> Op {
    match op {
        CompareOp::Eq | CompareOp::Ne => Op::Equal,
        CompareOp::Lt | CompareOp::Ge => Op::Less,
        CompareOp::Gt | CompareOp::Le => Op::Greater,
    }
}

fn arithmetic(op: Operator) -> Option<Op> {
    Some(match op {
        Operator::Add => Op::Add,
        Operator::Sub => Op::Subtract,
        Operator::Mul => Op::Multiply,
        Operator::Div => Op::Divide,
        Operator::Rem => Op::Remainder,
        _ => return None,
    })
}

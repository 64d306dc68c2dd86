//! Expressions of a fragment as the leaseholder evaluates them: with the kernels and in the order of `eval.rs`, but without a
//! session. `None` stands for any error.

use super::super::eval::{compare, truth};
use quorate_planner::plan::CompareOp;
use quorate_planner::plan::fragment::{MOST_DEPTH, MOST_OPS, Op, TypeCode};
use quorate_types::arith::{self, ArithOp};
use quorate_types::like::LikePattern;
use quorate_types::{CastKind, Type, TypeContext, Value, cast};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::slice::Iter;

/// Matching takes up to pattern times text, and a leaseholder gives way only between rows.
const MOST_PATTERN_BYTES: usize = 128;

/// An expression; see [`Op`].
pub(super) enum Term {
    Column(usize),
    Constant(Value),
    Not(Box<Term>),
    /// OR if true decides the result, else AND.
    Connect(bool, Vec<Term>),
    IsNull(Box<Term>),
    Compare(CompareOp, Box<Term>, Box<Term>),
    Arithmetic(ArithOp, Box<Term>, Box<Term>),
    Negate(Box<Term>),
    Cast(Box<Term>, Type, Type),
    In(Box<Term>, Vec<Term>),
    Like(Box<Term>, LikePattern),
    Case(Vec<Term>, Box<Term>),
    Coalesce(Vec<Term>),
}

/// Makes the terms of one program, which may be malformed.
pub(super) struct TermReader {
    constants: Vec<Value>,
    ops: usize,
    /// The slots that the terms read.
    pub slots: BTreeSet<usize>,
}

pub(super) fn type_of((oid, modifier): TypeCode) -> Option<Type> {
    Type::from_oid(oid, modifier)
}

impl TermReader {
    pub fn new(constants: Vec<Value>) -> TermReader {
        TermReader { constants, ops: 0, slots: BTreeSet::new() }
    }

    pub fn read(&mut self, code: &[Op]) -> Option<Term> {
        let mut ops = code.iter();
        self.term(&mut ops, 0).filter(|_| ops.len() == 0)
    }

    pub fn optional(&mut self, code: Option<&[Op]>) -> Option<Option<Term>> {
        code.map_or(Some(None), |code| self.read(code).map(Some))
    }

    fn term(&mut self, ops: &mut Iter<'_, Op>, depth: usize) -> Option<Term> {
        self.ops += 1;
        let op = *ops.next().filter(|_| self.ops <= MOST_OPS && depth <= MOST_DEPTH)?;
        let mut next = || self.term(ops, depth + 1).map(Box::new);
        Some(match op {
            Op::Column(slot) => {
                self.slots.insert(slot.into());
                Term::Column(slot.into())
            }
            Op::Constant(place) => Term::Constant(self.constants.get(usize::from(place))?.clone()),
            Op::Not => Term::Not(next()?),
            Op::And(count) => Term::Connect(false, list(count, next)?),
            Op::Or(count) => Term::Connect(true, list(count, next)?),
            Op::IsNull => Term::IsNull(next()?),
            Op::Equal => Term::Compare(CompareOp::Eq, next()?, next()?),
            Op::Less => Term::Compare(CompareOp::Lt, next()?, next()?),
            Op::Greater => Term::Compare(CompareOp::Gt, next()?, next()?),
            Op::Add => Term::Arithmetic(ArithOp::Add, next()?, next()?),
            Op::Subtract => Term::Arithmetic(ArithOp::Sub, next()?, next()?),
            Op::Multiply => Term::Arithmetic(ArithOp::Mul, next()?, next()?),
            Op::Divide => Term::Arithmetic(ArithOp::Div, next()?, next()?),
            Op::Remainder => Term::Arithmetic(ArithOp::Rem, next()?, next()?),
            Op::Negate => Term::Negate(next()?),
            Op::Cast(from, to) => Term::Cast(next()?, type_of(from)?, type_of(to).filter(Type::is_number)?),
            Op::In(count) => Term::In(next()?, list(count, next)?),
            Op::Like(ignore_case) => Term::Like(next()?, next()?.pattern(ignore_case)?),
            Op::Case(count) => Term::Case(list(count.checked_mul(2)?, &mut next)?, next()?),
            Op::Coalesce(count) => Term::Coalesce(list(count, next)?),
        })
    }
}

fn list(count: u16, mut next: impl FnMut() -> Option<Box<Term>>) -> Option<Vec<Term>> {
    (0..count).map(|_| next().map(|term| *term)).collect()
}

impl Term {
    fn pattern(&self, ignore_case: bool) -> Option<LikePattern> {
        let Term::Constant(pattern) = self else { return None };
        LikePattern::new(pattern.as_str().filter(|text| text.len() <= MOST_PATTERN_BYTES)?, Some('\\'), ignore_case)
            .ok()
    }
}

/// The row that terms are evaluated over; its slots are used again for each pair.
pub(super) struct Frame {
    pub row: Vec<Value>,
    /// The kernels take one; for numbers they do not look at it.
    types: TypeContext,
}

impl Frame {
    pub fn new(width: usize) -> Frame {
        Frame { row: vec![Value::Null; width], types: TypeContext::default() }
    }

    /// Whether the row passes a filter, if there is one.
    #[inline]
    pub fn passes(&self, filter: Option<&Term>) -> Option<bool> {
        filter.map_or(Some(true), |filter| Some(self.value(filter)?.is_true()))
    }

    #[inline]
    pub fn value<'a>(&'a self, term: &'a Term) -> Option<Cow<'a, Value>> {
        match term {
            Term::Column(slot) => self.row.get(*slot).map(Cow::Borrowed),
            Term::Constant(value) => Some(Cow::Borrowed(value)),
            computed => self.compute(computed).map(Cow::Owned),
        }
    }

    fn compute(&self, term: &Term) -> Option<Value> {
        Some(match term {
            Term::Column(_) | Term::Constant(_) => self.value(term)?.into_owned(),
            Term::Not(input) => truth(self.value(input)?.as_bool().map(|value| !value)),
            Term::Connect(decides, parts) => connect(parts, *decides, |part| Some(self.value(part)?.as_bool()))?,
            Term::IsNull(input) => Value::Bool(self.value(input)?.is_null()),
            Term::Compare(op, left, right) => truth(compare(*op, &*self.value(left)?, &*self.value(right)?)),
            Term::Arithmetic(op, left, right) => {
                arith::eval(*op, &*self.number(left)?, &*self.number(right)?, &self.types).ok()?
            }
            Term::Negate(input) => arith::neg(&*self.value(input)?).ok()?,
            Term::Cast(input, from, to) => {
                cast(&*self.number(input)?, from, to, CastKind::Explicit, &self.types).ok()?
            }
            Term::In(input, list) => {
                let input = self.value(input)?;
                connect(list, true, |candidate| Some(compare(CompareOp::Eq, &input, &*self.value(candidate)?)))?
            }
            Term::Like(input, pattern) => truth(self.value(input)?.as_str().map(|text| pattern.matches(text))),
            Term::Case(branches, otherwise) => {
                for [condition, result] in branches.as_chunks().0 {
                    if self.value(condition)?.is_true() {
                        return self.compute(result);
                    }
                }
                self.compute(otherwise)?
            }
            Term::Coalesce(terms) => {
                let mut values = terms.iter().map(|term| self.compute(term));
                values.find(|value| !matches!(value, Some(Value::Null))).unwrap_or(Some(Value::Null))?
            }
        })
    }

    /// Declines numerics beyond 128 bits, whose arithmetic may take long.
    #[inline]
    fn number<'a>(&'a self, term: &'a Term) -> Option<Cow<'a, Value>> {
        self.value(term).filter(|value| !matches!(&**value, Value::Numeric(number) if number.heap_size() > 0))
    }
}

/// AND or OR of the truth values of `parts`, up to the first that `decides`.
fn connect(parts: &[Term], decides: bool, truth_of: impl Fn(&Term) -> Option<Option<bool>>) -> Option<Value> {
    let mut result = Some(!decides);
    for part in parts {
        match truth_of(part)? {
            Some(value) if value == decides => return Some(Value::Bool(decides)),
            Some(_) => {}
            None => result = None,
        }
    }
    Some(truth(result))
}

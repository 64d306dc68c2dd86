//! Arithmetic, casts and comparisons of 64-bit words. Each returns `None` if some row does not fit in 64 bits; that is
//! not an error.

use super::super::vector::{ColumnVector, WordColumn, WordKind};
use quorate_planner::plan::CompareOp;
use quorate_types::Type;
use quorate_types::arith::ArithOp;
use quorate_types::datetime::DAY;
use std::borrow::Cow;
use std::cmp::Ordering;

/// Products of a greater scale are left to `Numeric`, which rounds them at its limit.
const MAX_SCALE: u16 = 1_000;
/// Days from 2000 up to which every date is a timestamp.
const MAX_TIMESTAMP_DAYS: u64 = 100_000_000;

/// The words times `factor`.
fn scaled(words: &[i64], factor: i64) -> Option<Cow<'_, [i64]>> {
    if factor == 1 {
        return Some(Cow::Borrowed(words));
    }
    apply_pairwise(words, words, |word, _| word.overflowing_mul(factor)).map(Cow::Owned)
}

/// Applies `operate` pairwise. It returns the result and whether it failed, as on overflow.
#[inline]
fn apply_pairwise(left: &[i64], right: &[i64], operate: impl Fn(i64, i64) -> (i64, bool)) -> Option<Vec<i64>> {
    let (mut results, mut has_failed) = (vec![0; left.len()], false);
    for (result, (left, right)) in results.iter_mut().zip(left.iter().zip(right)) {
        let (word, failed) = operate(*left, *right);
        *result = word;
        has_failed |= failed;
    }
    (!has_failed).then_some(results)
}

/// Brings both sides to the same unit.
fn to_common_scale<'w>(left: &'w WordColumn, right: &'w WordColumn) -> Option<[Cow<'w, [i64]>; 2]> {
    let factors = match (left.kind, right.kind) {
        (WordKind::Float8, _) => return None,
        (one, other) if one == other => (1, 1),
        (WordKind::Date, WordKind::Timestamp) => (DAY, 1),
        (WordKind::Timestamp, WordKind::Date) => (1, DAY),
        (one, other) => {
            let (one, other) = (one.scale()?, other.scale()?);
            let factor = |scale: u16| 10_i64.checked_pow(u32::from(one.max(other) - scale));
            (factor(one)?, factor(other)?)
        }
    };
    Some([scaled(&left.words, factors.0)?, scaled(&right.words, factors.1)?])
}

pub(super) fn compare(op: CompareOp, left: &ColumnVector, right: &ColumnVector) -> Option<Vec<Option<bool>>> {
    let (left, right) = (left.words()?, right.words()?);
    let [ones, others] = to_common_scale(&left, &right)?;
    let [less, equal, greater] = [Ordering::Less, Ordering::Equal, Ordering::Greater].map(|order| op.holds(order));
    let truth = |(one, other): (&i64, &i64)| {
        Some(((one < other) & less) | ((one == other) & equal) | ((one > other) & greater))
    };
    let mut truths: Vec<_> = ones.iter().zip(others.iter()).map(truth).collect();
    left.nulls.rows().chain(right.nulls.rows()).for_each(|row| truths[row] = None);
    Some(truths)
}

pub(super) fn arithmetic(op: ArithOp, left: &ColumnVector, right: &ColumnVector) -> Option<ColumnVector> {
    let (left, right) = (left.words()?, right.words()?);
    let kind = result_kind(op, left.kind, right.kind)?;
    let words = if op == ArithOp::Mul {
        apply_pairwise(&left.words, &right.words, i64::overflowing_mul)?
    } else {
        let [ones, others] = to_common_scale(&left, &right)?;
        let checked = |result: Option<i64>| (result.unwrap_or(0), result.is_none());
        match op {
            ArithOp::Add => apply_pairwise(&ones, &others, i64::overflowing_add)?,
            ArithOp::Sub => apply_pairwise(&ones, &others, i64::overflowing_sub)?,
            ArithOp::Div => apply_pairwise(&ones, &others, |one, other| checked(one.checked_div(other)))?,
            _ => apply_pairwise(&ones, &others, |one, other| checked(one.checked_rem(other)))?,
        }
    };
    let mut nulls = left.nulls.clone();
    right.nulls.rows().for_each(|row| nulls.insert(row));
    kind.all_in_range(&words).then_some(ColumnVector::Words(WordColumn { kind, words, nulls }))
}

fn result_kind(op: ArithOp, left: WordKind, right: WordKind) -> Option<WordKind> {
    if left.is_integer() && right.is_integer() {
        return [WordKind::Int8, WordKind::Int4, WordKind::Int2]
            .into_iter()
            .find(|kind| *kind == left || *kind == right);
    }
    let (left, right) = (left.scale()?, right.scale()?);
    match op {
        ArithOp::Add | ArithOp::Sub => Some(WordKind::Decimal(left.max(right))),
        ArithOp::Mul => left.checked_add(right).filter(|scale| *scale <= MAX_SCALE).map(WordKind::Decimal),
        ArithOp::Div | ArithOp::Rem => None,
    }
}

pub(super) fn cast(input: &ColumnVector, to: &Type) -> Option<ColumnVector> {
    let input = input.words()?;
    let (kind, factor) = match (input.kind, to) {
        (from, Type::Int2) if from.is_integer() => (WordKind::Int2, 1),
        (from, Type::Int4) if from.is_integer() => (WordKind::Int4, 1),
        (from, Type::Int8) if from.is_integer() => (WordKind::Int8, 1),
        (from, Type::Numeric(None)) if from.is_integer() => (WordKind::Decimal(0), 1),
        (WordKind::Date, Type::Timestamp(_))
            if input.words.iter().all(|days| days.unsigned_abs() <= MAX_TIMESTAMP_DAYS) =>
        {
            (WordKind::Timestamp, DAY)
        }
        _ => return None,
    };
    let words = scaled(&input.words, factor)?.into_owned();
    kind.all_in_range(&words).then(|| ColumnVector::Words(WordColumn { kind, words, nulls: input.nulls.clone() }))
}

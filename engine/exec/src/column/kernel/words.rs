//! Arithmetic and casts of 64-bit words. Each returns `None` if some row does not fit in 64 bits; that is
//! not an error.

use super::super::vector::{ColumnVector, WordColumn, WordKind};
use super::floats;
use multiversion::multiversion;
use quorate_types::Type;
use quorate_types::arith::ArithOp;
use quorate_types::datetime::DAY;
use std::borrow::Cow;

/// Products of a greater scale are left to `Numeric`, which rounds them at its limit.
const MAX_SCALE: u16 = 1_000;
/// Days from 2000 up to which every date is a timestamp.
const MAX_TIMESTAMP_DAYS: u64 = 100_000_000;

/// Applies `operate` to pairs of words. Beside the result it returns a flag, which is not zero if the row has failed, as
/// by overflow. The flags are tested once for all rows, so that the loop has no branch and is vectorized.
#[multiversion(targets("x86_64+avx2"))]
pub(super) fn apply_pairwise<F: Fn(i64, i64) -> (i64, i64)>(
    left: &[i64],
    right: &[i64],
    operate: F,
) -> Option<Vec<i64>> {
    let mut results = Vec::with_capacity(left.len());
    let mut failures = 0;
    results.extend(left.iter().zip(right).map(|(left, right)| {
        let (word, failure) = operate(*left, *right);
        failures |= failure;
        word
    }));
    (failures == 0).then_some(results)
}

/// A sum has overflowed if its sign differs from those of both terms.
#[inline]
fn add(one: i64, other: i64) -> (i64, i64) {
    let sum = one.wrapping_add(other);
    (sum, (one ^ sum) & (other ^ sum) & i64::MIN)
}

#[inline]
fn subtract(one: i64, other: i64) -> (i64, i64) {
    let difference = one.wrapping_sub(other);
    (difference, (one ^ other) & (one ^ difference) & i64::MIN)
}

/// Vector instructions multiply only 32 bits, so this fails for wider factors.
#[inline]
fn multiply_narrow(one: i64, other: i64) -> (i64, i64) {
    let excess = (one.wrapping_add(1 << 31) | other.wrapping_add(1 << 31)) & (-1 << 32);
    (i64::from(one as i32) * i64::from(other as i32), excess)
}

#[inline]
fn multiply_wide(one: i64, other: i64) -> (i64, i64) {
    let (product, has_overflowed) = one.overflowing_mul(other);
    (product, has_overflowed.into())
}

/// The words times a positive `factor`.
fn scaled(words: &[i64], factor: i64) -> Option<Cow<'_, [i64]>> {
    if factor == 1 {
        return Some(Cow::Borrowed(words));
    }
    let range = (i64::MIN / factor)..=(i64::MAX / factor);
    let scale = move |word: i64, _| (word.wrapping_mul(factor), i64::from(!range.contains(&word)));
    apply_pairwise(words, words, scale).map(Cow::Owned)
}

/// The factors that bring words of two kinds to the same unit. One of them is 1.
fn common_unit_factors(left: WordKind, right: WordKind) -> Option<(i64, i64)> {
    Some(match (left, right) {
        (WordKind::Float8, _) => return None,
        (one, other) if one == other => (1, 1),
        (WordKind::Date, WordKind::Timestamp) => (DAY, 1),
        (WordKind::Timestamp, WordKind::Date) => (1, DAY),
        (one, other) => {
            let (one, other) = (one.scale()?, other.scale()?);
            let factor = |scale: u16| 10_i64.checked_pow(u32::from(one.max(other) - scale));
            (factor(one)?, factor(other)?)
        }
    })
}

/// Brings both sides to the same unit.
pub(super) fn to_common_scale<'w>(left: &'w WordColumn, right: &'w WordColumn) -> Option<[Cow<'w, [i64]>; 2]> {
    let factors = common_unit_factors(left.kind, right.kind)?;
    Some([scaled(&left.words, factors.0)?, scaled(&right.words, factors.1)?])
}

/// The floor and the ceiling of a constant in the unit of `kind`, so that a column of that kind need not be scaled.
pub(super) fn round_to_kind((own, word): (WordKind, i64), kind: WordKind) -> Option<(i64, i64)> {
    let (factor, divisor) = common_unit_factors(own, kind)?;
    // An infinite timestamp equals an infinite date.
    if own != kind && matches!(word, i64::MIN | i64::MAX) {
        return None;
    }
    let word = word.checked_mul(factor)?;
    let floor = word.div_euclid(divisor);
    Some((floor, floor + i64::from(word % divisor != 0)))
}

pub(super) fn arithmetic(op: ArithOp, left: &ColumnVector, right: &ColumnVector) -> Option<ColumnVector> {
    let (left, right) = (left.words()?, right.words()?);
    let kind = result_kind(op, left.kind, right.kind)?;
    let words = if kind == WordKind::Float8 {
        floats::arithmetic(op, &left.words, &right.words)?
    } else if op == ArithOp::Mul {
        apply_pairwise(&left.words, &right.words, multiply_narrow)
            .or_else(|| apply_pairwise(&left.words, &right.words, multiply_wide))?
    } else {
        let [ones, others] = to_common_scale(&left, &right)?;
        let checked = |result: Option<i64>| (result.unwrap_or(0), i64::from(result.is_none()));
        match op {
            ArithOp::Add => apply_pairwise(&ones, &others, add)?,
            ArithOp::Sub => apply_pairwise(&ones, &others, subtract)?,
            ArithOp::Div => apply_pairwise(&ones, &others, |one, other| checked(one.checked_div(other)))?,
            _ => apply_pairwise(&ones, &others, |one, other| checked(one.checked_rem(other)))?,
        }
    };
    let nulls = left.nulls.union(&right.nulls);
    kind.all_in_range(&words).then_some(ColumnVector::Words(WordColumn { kind, words, nulls }))
}

fn result_kind(op: ArithOp, left: WordKind, right: WordKind) -> Option<WordKind> {
    if (left, right) == (WordKind::Float8, WordKind::Float8) {
        return Some(WordKind::Float8);
    }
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
        (from, Type::Float8) if from.is_integer() => {
            let words = input.words.iter().map(|word| (*word as f64).to_bits().cast_signed()).collect();
            return Some(ColumnVector::Words(WordColumn { kind: WordKind::Float8, words, nulls: input.nulls.clone() }));
        }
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

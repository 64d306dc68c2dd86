//! Arithmetic and order of doubles, whose bits are words.

use super::words::apply_pairwise;
use quorate_types::arith::ArithOp;

/// A word that orders as the double does in SQL: the zeros are equal, and NaN is greater than all others.
#[inline]
pub(super) fn sort_key(bits: i64) -> i64 {
    let magnitude = bits & i64::MAX;
    let key = if bits < 0 { -magnitude } else { magnitude };
    if magnitude > f64::INFINITY.to_bits().cast_signed() { i64::MAX } else { key }
}

pub(super) fn sort_keys(words: &[i64]) -> Vec<i64> {
    apply_pairwise(words, words, |bits, _| (sort_key(bits), 0)).unwrap_or_default()
}

/// `None` unless all results are finite, and none is a zero that may have underflowed.
pub(super) fn arithmetic(op: ArithOp, left: &[i64], right: &[i64]) -> Option<Vec<i64>> {
    match op {
        ArithOp::Add => apply(left, right, |one, other| (one + other, false)),
        ArithOp::Sub => apply(left, right, |one, other| (one - other, false)),
        ArithOp::Mul => apply(left, right, |one, other| (one * other, (one != 0.0) & (other != 0.0))),
        ArithOp::Div => apply(left, right, |one, other| (one / other, one != 0.0)),
        ArithOp::Rem => None,
    }
}

/// `operate` returns the result, and whether a zero would be an underflow.
fn apply(left: &[i64], right: &[i64], operate: impl Fn(f64, f64) -> (f64, bool)) -> Option<Vec<i64>> {
    apply_pairwise(left, right, move |one, other| {
        let (result, is_nonzero) = operate(f64::from_bits(one.cast_unsigned()), f64::from_bits(other.cast_unsigned()));
        // An exponent of all ones carries into the sign. The compiler does not vectorize `is_finite`.
        let bits = result.to_bits().cast_signed();
        let is_not_finite = (bits & i64::MAX).wrapping_add(1 << 52) & i64::MIN;
        (bits, is_not_finite | i64::from(is_nonzero & (result == 0.0)))
    })
}

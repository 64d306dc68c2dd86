//! Distances between stored vectors.
//!
//! A sum runs in 16 lanes of 32 bits: element `i` goes to lane `i % 16`, and in the end the upper half of the lanes is added to the
//! lower until one is left. The compiler may neither reorder that nor fuse a product with a sum, but it can put lanes side by side in a
//! register. So one source gives the same bits with AVX2, which is chosen at the first call, as with the SSE2 or NEON of the baseline.

use crate::Precision;
use crate::element::Element;
use multiversion::multiversion;

/// Part of every answer: another number rounds sums differently.
const LANES: usize = 16;

/// A measure of two vectors. None depends on their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Metric {
    /// The Euclidean distance.
    L2,
    SquaredL2,
    /// The sum of the absolute differences.
    L1,
    InnerProduct,
    NegativeInnerProduct,
    /// One less the cosine of the angle; NaN if a vector is zero.
    Cosine,
}

impl Metric {
    /// The measure of two stored vectors; `None` if their lengths differ.
    pub fn between(self, precision: Precision, one: &[u8], other: &[u8]) -> Option<f64> {
        (one.len() == other.len()).then(|| of_stored(self, precision, one, other))
    }
}

/// A vector that is measured against many: decoded once, with the sum of its squares.
#[derive(Clone, Debug)]
pub struct QueryVector {
    metric: Metric,
    precision: Precision,
    elements: Vec<f32>,
    squares: f32,
}

impl QueryVector {
    pub fn new(metric: Metric, precision: Precision, stored: &[u8]) -> QueryVector {
        let elements: Vec<f32> = precision.elements(stored).collect();
        let [squares] = sums(&elements, &elements, |a, _| [a * a]);
        QueryVector { metric, precision, elements, squares }
    }

    /// The bits that [`Metric::between`] gives for this vector and another.
    pub fn distance(&self, stored: &[u8]) -> Option<f64> {
        (stored.len() == self.elements.len() * self.precision.width()).then(|| of_query(self, stored))
    }
}

#[multiversion(targets("x86_64+avx2"))]
fn of_stored(metric: Metric, precision: Precision, one: &[u8], other: &[u8]) -> f64 {
    match precision {
        Precision::Single => measure(metric, one.as_chunks::<4>().0, other.as_chunks::<4>().0, None),
        Precision::Half => measure(metric, one.as_chunks::<2>().0, other.as_chunks::<2>().0, None),
    }
}

#[multiversion(targets("x86_64+avx2"))]
fn of_query(query: &QueryVector, stored: &[u8]) -> f64 {
    match query.precision {
        Precision::Single => measure(query.metric, stored.as_chunks::<4>().0, &query.elements, Some(query.squares)),
        Precision::Half => measure(query.metric, stored.as_chunks::<2>().0, &query.elements, Some(query.squares)),
    }
}

/// `squares` are those of `other`, if they are known. Inlined, so that it is compiled for the instructions of its caller.
#[inline(always)]
fn measure<A: Element, B: Element>(metric: Metric, one: &[A], other: &[B], squares: Option<f32>) -> f64 {
    match metric {
        Metric::L2 | Metric::SquaredL2 => {
            let [sum] = sums(one, other, |a, b| [(a - b) * (a - b)]).map(f64::from);
            if metric == Metric::L2 { sum.sqrt() } else { sum }
        }
        Metric::L1 => sums(one, other, |a, b| [(a - b).abs()])[0].into(),
        Metric::InnerProduct | Metric::NegativeInnerProduct => {
            let [sum] = sums(one, other, |a, b| [a * b]).map(f64::from);
            if metric == Metric::InnerProduct { sum } else { -sum }
        }
        Metric::Cosine => {
            let [product, own] = sums(one, other, |a, b| [a * b, a * a]).map(f64::from);
            let squares = match squares {
                Some(known) => known,
                None => sums(other, other, |b, _| [b * b])[0],
            };
            1.0 - (product / (own * f64::from(squares)).sqrt()).clamp(-1.0, 1.0)
        }
    }
}

/// The sums of `N` terms over the pairs of elements of two vectors of one length.
#[inline(always)]
fn sums<A: Element, B: Element, const N: usize>(
    one: &[A],
    other: &[B],
    terms: impl Fn(f32, f32) -> [f32; N],
) -> [f32; N] {
    let mut lanes = [[0.0_f32; LANES]; N];
    let ((one, one_rest), (other, other_rest)) = (one.as_chunks::<LANES>(), other.as_chunks::<LANES>());
    for (one, other) in one.iter().zip(other) {
        add_terms(&mut lanes, one, other, &terms);
    }
    totals(lanes, one_rest, other_rest, &terms)
}

#[inline(always)]
fn add_terms<A: Element, B: Element, const N: usize>(
    lanes: &mut [[f32; LANES]; N],
    one: &[A],
    other: &[B],
    terms: &impl Fn(f32, f32) -> [f32; N],
) {
    for (lane, (a, b)) in one.iter().zip(other).enumerate().take(LANES) {
        for (sum, term) in lanes.iter_mut().zip(terms(a.get(), b.get())) {
            sum[lane] += term;
        }
    }
}

/// Adds the last elements, and then the lanes. Not inlined: the compiler would fit the registers of the long loop to these few steps.
#[inline(never)]
fn totals<A: Element, B: Element, const N: usize>(
    mut lanes: [[f32; LANES]; N],
    one: &[A],
    other: &[B],
    terms: &impl Fn(f32, f32) -> [f32; N],
) -> [f32; N] {
    add_terms(&mut lanes, one, other, terms);
    lanes.map(|mut lanes| {
        for half in [8, 4, 2, 1] {
            for lane in 0..half {
                lanes[lane] += lanes[lane + half];
            }
        }
        lanes[0]
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::hint::black_box;

    const METRICS: [Metric; 6] =
        [Metric::L2, Metric::SquaredL2, Metric::L1, Metric::InnerProduct, Metric::NegativeInnerProduct, Metric::Cosine];

    /// The inner product as the head of this file defines it, one operation at a time.
    fn scalar_product(one: &[f32], other: &[f32]) -> f64 {
        let mut lanes = vec![0.0_f32; 16];
        for (at, (a, b)) in one.iter().zip(other).enumerate() {
            lanes[at % 16] = black_box(lanes[at % 16] + black_box(a * b));
        }
        while lanes.len() > 1 {
            let upper = lanes.split_off(lanes.len() / 2);
            lanes.iter_mut().zip(upper).for_each(|(lane, upper)| *lane += upper);
        }
        lanes[0].into()
    }

    proptest! {
        #[test]
        fn chosen_instructions_give_the_bits_of_the_baseline(
            pairs in prop::collection::vec((-1.0..1.0_f32, -1.0..1.0_f32, -30..14_i32), 1..100),
            precision in prop::sample::select(vec![Precision::Single, Precision::Half]),
        ) {
            let (mut one, mut other) = (Vec::new(), Vec::new());
            for (a, b, exponent) in pairs {
                precision.push(a * 2_f32.powi(exponent), &mut one);
                precision.push(b, &mut other);
            }
            let [a, b] = [&one, &other].map(|stored| precision.elements(stored).collect::<Vec<f32>>());
            let bits = |distance: f64| (!distance.is_nan()).then(|| distance.to_bits());
            for metric in METRICS {
                let baseline = Some(bits(measure(metric, &a, &b, None)));
                for (one, other) in [(&one, &other), (&other, &one)] {
                    prop_assert_eq!(metric.between(precision, one, other).map(bits), baseline);
                    prop_assert_eq!(QueryVector::new(metric, precision, one).distance(other).map(bits), baseline);
                }
                prop_assert_eq!(QueryVector::new(metric, precision, &one).distance(&other[1..]), None);
            }
            prop_assert_eq!(measure(Metric::InnerProduct, &a, &b, None).to_bits(), scalar_product(&a, &b).to_bits());
        }
    }
}

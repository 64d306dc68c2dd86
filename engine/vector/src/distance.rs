//! Distances between stored vectors.
//!
//! A sum runs in 16 lanes of 32 bits: element `i` goes to lane `i % 16`, and in the end the upper half of the lanes is added to the
//! lower until one is left. The compiler may neither reorder that nor fuse a product with a sum, but it can put lanes side by side in a
//! register. So one source gives the same bits with AVX2, which is chosen at the first call, as with the SSE2 or NEON of the baseline.

use crate::Precision;
use crate::element::Element;
use multiversion::multiversion;

/// Part of every answer: another number rounds sums differently.
const SIMD_LANES: usize = 16;

/// A measure of two vectors. None depends on their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DistanceMetric {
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

impl DistanceMetric {
    /// The measure of two stored vectors; `None` if their lengths differ.
    pub fn distance_between(self, precision: Precision, one: &[u8], other: &[u8]) -> Option<f64> {
        (one.len() == other.len()).then(|| stored_distance(self, precision, one, other))
    }
}

/// A vector that is measured against many: decoded once, with the sum of its squares.
#[derive(Clone, Debug)]
pub struct QueryVector {
    metric: DistanceMetric,
    precision: Precision,
    elements: Vec<f32>,
    squares: f32,
}

impl QueryVector {
    pub fn new(metric: DistanceMetric, precision: Precision, stored: &[u8]) -> QueryVector {
        let elements: Vec<f32> = precision.elements(stored).collect();
        let [squares] = sum_pairwise_terms(&elements, &elements, |a, _| [a * a]);
        QueryVector { metric, precision, elements, squares }
    }

    /// The bits that [`DistanceMetric::distance_between`] gives for this vector and another.
    pub fn distance(&self, stored: &[u8]) -> Option<f64> {
        (stored.len() == self.elements.len() * self.precision.element_bytes()).then(|| query_distance(self, stored))
    }
}

#[multiversion(targets("x86_64+avx2"))]
fn stored_distance(metric: DistanceMetric, precision: Precision, one: &[u8], other: &[u8]) -> f64 {
    match precision {
        Precision::Single => distance_kernel(metric, one.as_chunks::<4>().0, other.as_chunks::<4>().0, None),
        Precision::Half => distance_kernel(metric, one.as_chunks::<2>().0, other.as_chunks::<2>().0, None),
    }
}

#[multiversion(targets("x86_64+avx2"))]
fn query_distance(query: &QueryVector, stored: &[u8]) -> f64 {
    match query.precision {
        Precision::Single => {
            distance_kernel(query.metric, stored.as_chunks::<4>().0, &query.elements, Some(query.squares))
        }
        Precision::Half => {
            distance_kernel(query.metric, stored.as_chunks::<2>().0, &query.elements, Some(query.squares))
        }
    }
}

/// `squares` are those of `other`, if they are known. Inlined, so that it is compiled for the instructions of its caller.
#[inline(always)]
fn distance_kernel<A: Element, B: Element>(
    metric: DistanceMetric,
    one: &[A],
    other: &[B],
    squares: Option<f32>,
) -> f64 {
    match metric {
        DistanceMetric::L2 | DistanceMetric::SquaredL2 => {
            let [sum] = sum_pairwise_terms(one, other, |a, b| [(a - b) * (a - b)]).map(f64::from);
            if metric == DistanceMetric::L2 { sum.sqrt() } else { sum }
        }
        DistanceMetric::L1 => sum_pairwise_terms(one, other, |a, b| [(a - b).abs()])[0].into(),
        DistanceMetric::InnerProduct | DistanceMetric::NegativeInnerProduct => {
            let [sum] = sum_pairwise_terms(one, other, |a, b| [a * b]).map(f64::from);
            if metric == DistanceMetric::InnerProduct { sum } else { -sum }
        }
        DistanceMetric::Cosine => {
            let [product, own] = sum_pairwise_terms(one, other, |a, b| [a * b, a * a]).map(f64::from);
            let squares = match squares {
                Some(known) => known,
                None => sum_pairwise_terms(other, other, |b, _| [b * b])[0],
            };
            1.0 - (product / (own * f64::from(squares)).sqrt()).clamp(-1.0, 1.0)
        }
    }
}

/// The sums of `N` terms over the pairs of elements of two vectors of one length.
#[inline(always)]
fn sum_pairwise_terms<A: Element, B: Element, const N: usize>(
    one: &[A],
    other: &[B],
    terms: impl Fn(f32, f32) -> [f32; N],
) -> [f32; N] {
    let mut lanes = [[0.0_f32; SIMD_LANES]; N];
    let ((one, one_rest), (other, other_rest)) = (one.as_chunks::<SIMD_LANES>(), other.as_chunks::<SIMD_LANES>());
    for (one, other) in one.iter().zip(other) {
        add_terms(&mut lanes, one, other, &terms);
    }
    finish_lane_sums(lanes, one_rest, other_rest, &terms)
}

#[inline(always)]
fn add_terms<A: Element, B: Element, const N: usize>(
    lanes: &mut [[f32; SIMD_LANES]; N],
    one: &[A],
    other: &[B],
    terms: &impl Fn(f32, f32) -> [f32; N],
) {
    for (lane, (a, b)) in one.iter().zip(other).enumerate().take(SIMD_LANES) {
        for (sum, term) in lanes.iter_mut().zip(terms(a.get(), b.get())) {
            sum[lane] += term;
        }
    }
}

/// Adds the last elements, and then the lanes. Not inlined: the compiler would fit the registers of the long loop to these few steps.
#[inline(never)]
fn finish_lane_sums<A: Element, B: Element, const N: usize>(
    mut lanes: [[f32; SIMD_LANES]; N],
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

    const METRICS: [DistanceMetric; 6] = [
        DistanceMetric::L2,
        DistanceMetric::SquaredL2,
        DistanceMetric::L1,
        DistanceMetric::InnerProduct,
        DistanceMetric::NegativeInnerProduct,
        DistanceMetric::Cosine,
    ];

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
                let baseline = Some(bits(distance_kernel(metric, &a, &b, None)));
                for (one, other) in [(&one, &other), (&other, &one)] {
                    prop_assert_eq!(metric.distance_between(precision, one, other).map(bits), baseline);
                    prop_assert_eq!(QueryVector::new(metric, precision, one).distance(other).map(bits), baseline);
                }
                prop_assert_eq!(QueryVector::new(metric, precision, &one).distance(&other[1..]), None);
            }
            prop_assert_eq!(distance_kernel(DistanceMetric::InnerProduct, &a, &b, None).to_bits(), scalar_product(&a, &b).to_bits());
        }
    }
}

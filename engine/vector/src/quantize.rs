//! Codes of two bits for each component, and the lower bounds of distances that a query draws from them.
//!
//! A code stands for the residual r = x - c of a sketch x from its centroid c. A level u from 0 to 3 means s = u - 1.5, in steps of the
//! root mean square of r. For any y, the product ⟨y, r⟩ is about f ⟨y, s⟩ with f = |r|² / ⟨s, r⟩, and the standard error of that is
//! |y| |f s - r| / √D. The estimator is that of RaBitQ (Gao and Long, 2024).
//!
//! ```text
//!   code    for each 64 components: their low bits, their high bits  │  |r|²  │  ⟨c, r⟩  │  f  │  |f s - r|      all little-endian
//!
//!   |q - x|²  =  |q - c|² + |r|² - 2 ⟨y, r⟩            y = q - c
//!   -⟨q, x⟩   =  -⟨q, c⟩ - a ⟨c, r⟩ - ⟨y, r⟩           y = q - a c, with the a that makes it shortest
//! ```
//! A bound is the estimate less `margin` standard errors, those of the sketch included. So it is too high for a small share of rows.

use crate::DistanceMetric;
use crate::cluster::squared_distances;
use crate::sketch::{
    COMPONENTS_PER_WORD, QuantizedVector, ROUNDING_MAGIC_NUMBER, RotatedVector, dot, max_magnitude, padded_dimensions,
    squared_distance,
};
use multiversion::multiversion;

/// Bits of a component of y.
const BIT_PLANES: usize = 4;
/// Bytes of the numbers at the end of a code.
const CODE_TRAILER_BYTES: usize = 16;

/// The length of the code of a vector with so many dimensions.
pub fn code_bytes(dimensions: usize) -> usize {
    padded_dimensions(dimensions) / 4 + CODE_TRAILER_BYTES
}

/// The code of a sketch in the cell of `centroid`.
#[multiversion(targets("x86_64+avx2"))]
pub fn encode_residual(sketch: &QuantizedVector, centroid: &QuantizedVector) -> Vec<u8> {
    let centre: Vec<f32> = centroid.values().collect();
    let residual: Vec<f32> = sketch.values().zip(&centre).map(|(value, centre)| value - centre).collect();
    let square = dot(&residual, &residual);
    let step = (square / residual.len() as f32).sqrt();
    let level = |value: &f32| u8::from(*value > -step) + u8::from(*value > 0.0) + u8::from(*value > step);
    let levels: Vec<u8> = residual.iter().map(level).collect();
    let mut out = Vec::with_capacity(code_bytes(levels.len()));
    for word in levels.as_chunks().0 {
        out.extend(bit_plane(word, 0).to_le_bytes());
        out.extend(bit_plane(word, 1).to_le_bytes());
    }
    let rounded: Vec<f32> = levels.iter().map(|level| f32::from(*level) - 1.5).collect();
    let factor = square / dot(&rounded, &residual).max(f32::MIN_POSITIVE);
    let lost = (factor * factor * dot(&rounded, &rounded) - square).max(0.0).sqrt();
    out.extend([square, dot(&centre, &residual), factor, lost].into_iter().flat_map(f32::to_le_bytes));
    out
}

/// One bit of each of 64 levels.
#[inline(always)]
fn bit_plane(levels: &[u8; COMPONENTS_PER_WORD], bit: usize) -> u64 {
    // The product gathers the lowest bits of eight bytes in its top byte.
    let gathered = |bytes: &[u8; 8]| {
        ((u64::from_le_bytes(*bytes) >> bit) & 0x0101_0101_0101_0101).wrapping_mul(0x0102_0408_1020_4080) >> 56
    };
    levels.as_chunks().0.iter().rev().fold(0, |word, bytes| (word << 8) | gathered(bytes))
}

/// A query as the index measures it. Its scores order as the distances of its metric do.
#[derive(Clone, Debug)]
pub struct IndexSearchQuery {
    metric: DistanceMetric,
    point: RotatedVector,
    length: f32,
    margin: f32,
}

impl IndexSearchQuery {
    /// `metric` is one of `L2`, `Cosine` and `NegativeInnerProduct`. With an infinite `margin`, no bound excludes a row.
    pub fn new(metric: DistanceMetric, point: RotatedVector, margin: f32) -> IndexSearchQuery {
        IndexSearchQuery { metric, length: dot(&point.0, &point.0).sqrt(), point, margin }
    }

    fn is_inner_product(&self) -> bool {
        self.metric == DistanceMetric::NegativeInnerProduct
    }

    /// The greatest score of a row at this distance, whose own sums are rounded too.
    pub fn max_score_at_distance(&self, distance: f64) -> f32 {
        let score = match self.metric {
            DistanceMetric::L2 => distance * distance,
            DistanceMetric::Cosine => 2.0 * distance + 2e-6,
            _ => distance,
        };
        (score + 1e-6 * score.abs()) as f32
    }

    /// The scores of centroids, good enough to rank them.
    pub fn centroid_scores(&self, centroids: &[QuantizedVector]) -> Vec<f32> {
        let query = self.point.quantize();
        if self.is_inner_product() {
            negative_inner_products(&query, centroids)
        } else {
            squared_distances(&query, centroids)
        }
    }

    /// The lower bound for the row of a sketch; never NaN.
    pub fn score_lower_bound(&self, sketch: &QuantizedVector) -> f32 {
        let values: Vec<f32> = sketch.values().collect();
        let score = if self.is_inner_product() {
            -dot(&self.point.0, &values)
        } else {
            squared_distance(&self.point.0, &values)
        };
        let error = if self.is_inner_product() {
            sketch.component_std_error() * self.length
        } else {
            rounding_std_error(sketch, score.sqrt())
        };
        (score - self.margin * error).max(f32::MIN)
    }

    /// The query in the cell of a centroid.
    pub fn quantize_for_cell(&self, centroid: &QuantizedVector) -> QuantizedQuery {
        build_cell_query(self, centroid)
    }
}

/// The standard error that the rounding of a sketch gives to the square of this distance from it.
fn rounding_std_error(sketch: &QuantizedVector, distance: f32) -> f32 {
    sketch.component_std_error() * (2.0 * distance + sketch.component_std_error() * sketch.component_count() as f32)
}

#[multiversion(targets("x86_64+avx2"))]
fn negative_inner_products(query: &QuantizedVector, others: &[QuantizedVector]) -> Vec<f32> {
    let mut out = vec![0.0; others.len()];
    for (out, other) in out.iter_mut().zip(others) {
        *out = -query.inner_product(other) as f32;
    }
    out
}

/// The sketches of the cell are gone, so their rounding is taken to be that of the centroid, and more by the length of the residual.
/// A code loses about a third of that length.
#[multiversion(targets("x86_64+avx2"))]
fn build_cell_query(target: &IndexSearchQuery, centroid: &QuantizedVector) -> QuantizedQuery {
    let (query, margin) = (&target.point.0, target.margin);
    let mut y: Vec<f32> = centroid.values().collect();
    if target.is_inner_product() {
        let product = dot(query, &y);
        let share = Some(product / dot(&y, &y)).filter(|share| share.is_finite()).unwrap_or(0.0);
        y.iter_mut().zip(query).for_each(|(centre, value)| *centre = value - share * *centre);
        let mut probe = QuantizedQuery::of(&y, 1.0, margin);
        probe.base = -product - margin * target.length * centroid.component_std_error();
        probe.along = -share;
        probe.lost -= margin * target.length * 3.0 * centroid.std_error_per_unit_length();
        return probe;
    }
    y.iter_mut().zip(query).for_each(|(centre, value)| *centre = value - *centre);
    let (square, mut probe) = (dot(&y, &y), QuantizedQuery::of(&y, 2.0, margin));
    probe.base = square - margin * rounding_std_error(centroid, square.sqrt());
    probe.square = 1.0 - margin * 2.0 * centroid.std_error_per_unit_length();
    probe.lost -= margin * 6.0 * centroid.component_std_error();
    probe
}

/// A vector y in four bits for each component, with the weights that turn the parts of a code into a bound.
#[derive(Clone, Debug)]
pub struct QuantizedQuery {
    planes: Vec<[u64; BIT_PLANES]>,
    /// The weights of the sum of a code's levels, of their product with the levels of y, and of 1, in the multiple of ⟨y, s⟩.
    product: [f32; 3],
    base: f32,
    square: f32,
    along: f32,
    lost: f32,
}

impl QuantizedQuery {
    /// Bounds -`times` ⟨y, r⟩.
    #[inline(always)]
    fn of(y: &[f32], times: f32, margin: f32) -> QuantizedQuery {
        let most = max_magnitude(y);
        let step = (2.0 * most / ((1 << BIT_PLANES) - 1) as f32).max(f32::MIN_POSITIVE);
        let levels: Vec<u8> =
            y.iter().map(|value| ((value + most) / step + ROUNDING_MAGIC_NUMBER).to_bits() as u8).collect();
        let planes = levels.as_chunks().0.iter().map(|word| std::array::from_fn(|bit| bit_plane(word, bit))).collect();
        let sum = step * levels.iter().map(|level| u32::from(*level)).sum::<u32>() as f32 - most * y.len() as f32;
        let lost = -times * margin * (dot(y, y) / y.len() as f32).sqrt();
        let product = [-most, step, -1.5 * sum].map(|weight| -times * weight);
        QuantizedQuery { planes, product, base: 0.0, square: 0.0, along: 0.0, lost }
    }

    /// Bounds how much further the sketches in the cell of `own` are from `other`, in squared distances.
    pub fn for_cell_reassignment(own: &QuantizedVector, other: &QuantizedVector, margin: f32) -> QuantizedQuery {
        let y: Vec<f32> = other.values().zip(own.values()).map(|(other, own)| other - own).collect();
        QuantizedQuery { base: dot(&y, &y), ..QuantizedQuery::of(&y, 2.0, margin) }
    }

    /// Sets `out` to the bounds for codes that follow each other. None is NaN.
    pub fn lower_bounds(&self, codes: &[u8], out: &mut Vec<f32>) {
        out.clear();
        compute_lower_bounds(self, codes, out);
    }
}

#[multiversion(targets("x86_64+avx2+popcnt"))]
fn compute_lower_bounds(probe: &QuantizedQuery, codes: &[u8], out: &mut Vec<f32>) {
    let codes = codes.chunks_exact(code_bytes(COMPONENTS_PER_WORD * probe.planes.len()));
    out.reserve(codes.len());
    for code in codes {
        let Some((numbers, words)) = code.as_chunks::<CODE_TRAILER_BYTES>().0.split_last() else { return };
        let (mut levels, mut counts) = (0, [0_u64; BIT_PLANES]);
        for (word, planes) in words.iter().zip(&probe.planes) {
            let word = u128::from_le_bytes(*word);
            let (low, high) = (word as u64, (word >> 64) as u64);
            levels += low.count_ones() + 2 * high.count_ones();
            for (count, plane) in counts.iter_mut().zip(planes) {
                *count += u64::from((low & plane).count_ones()) + 2 * u64::from((high & plane).count_ones());
            }
        }
        let products = counts.iter().rev().fold(0, |sum, count| 2 * sum + count) as u32;
        let product = probe.product[0] * levels as f32 + probe.product[1] * products as f32 + probe.product[2];
        let [square, along, factor, lost] = std::array::from_fn(|at| f32::from_le_bytes(numbers.as_chunks().0[at]));
        let bound = probe.base + probe.square * square + probe.along * along + factor * product + probe.lost * lost;
        out.push(bound.max(f32::MIN));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::mean;
    use crate::sketch::tests::{cloud, point};
    use proptest::prelude::*;

    const METRICS: [DistanceMetric; 3] =
        [DistanceMetric::L2, DistanceMetric::Cosine, DistanceMetric::NegativeInnerProduct];

    fn distance(metric: DistanceMetric, one: &[f32], other: &[f32]) -> f64 {
        let dot = |one: &[f32], other: &[f32]| -> f64 {
            one.iter().zip(other).map(|(a, b)| f64::from(*a) * f64::from(*b)).sum()
        };
        match metric {
            DistanceMetric::L2 => (dot(one, one) + dot(other, other) - 2.0 * dot(one, other)).sqrt(),
            DistanceMetric::Cosine => 1.0 - dot(one, other) / (dot(one, one) * dot(other, other)).sqrt(),
            _ => -dot(one, other),
        }
    }

    /// The errors of the estimates from codes, and of those from sketches, each in units of its standard error.
    fn errors(metric: DistanceMetric, vectors: &[Vec<f32>]) -> [Vec<f32>; 2] {
        let (queries, rows) = vectors.split_at(8);
        let sketches: Vec<QuantizedVector> = rows.iter().map(|row| point(metric, row).quantize()).collect();
        let centroid = mean(&sketches);
        let codes: Vec<u8> = sketches.iter().flat_map(|sketch| encode_residual(sketch, &centroid)).collect();
        let mut errors = [Vec::new(), Vec::new()];
        for query in queries {
            let targets = [0.0, 1.0].map(|margin| IndexSearchQuery::new(metric, point(metric, query), margin));
            let [estimates, bounds] = targets.each_ref().map(|target| {
                let mut bounds = Vec::new();
                target.quantize_for_cell(&centroid).lower_bounds(&codes, &mut bounds);
                [bounds, sketches.iter().map(|sketch| target.score_lower_bound(sketch)).collect()]
            });
            for (at, row) in rows.iter().enumerate() {
                let score = targets[0].max_score_at_distance(distance(metric, query, row));
                for (kind, errors) in errors.iter_mut().enumerate() {
                    errors.push((estimates[kind][at] - score) / (estimates[kind][at] - bounds[kind][at]));
                }
            }
        }
        errors
    }

    #[test]
    fn errors_are_as_large_as_predicted() {
        for errors in METRICS.iter().flat_map(|metric| errors(*metric, &cloud(72, 384, 0.0, 1.0))) {
            let spread = (errors.iter().map(|error| error * error).sum::<f32>() / errors.len() as f32).sqrt();
            assert!((0.7..1.2).contains(&spread), "{spread}");
        }
    }

    #[test]
    fn bounds_hold_in_few_dimensions_and_far_from_the_origin() {
        for (dimensions, centre, spread) in [(2, 48.0, 0.1), (3, 0.0, 1.0), (8, 0.0, 1e9), (200, 1.0, 0.01)] {
            for metric in METRICS {
                let errors = errors(metric, &cloud(40, dimensions, centre, spread)).concat();
                assert!(errors.iter().all(|error| *error < 5.0), "{metric:?} in {dimensions} dimensions");
            }
        }
    }

    /// A change of these bytes needs another `INDEX_VERSION`.
    #[test]
    fn stored_bytes_stay_the_same() {
        let hash = |bytes: &[u8]| bytes.iter().fold(0_u64, |hash, byte| hash.wrapping_mul(257) ^ u64::from(*byte));
        let stored = [(DistanceMetric::L2, 3), (DistanceMetric::Cosine, 384)].map(|(metric, dimensions)| {
            let sketches: Vec<QuantizedVector> =
                cloud(2, dimensions, 0.5, 1.0).iter().map(|it| point(metric, it).quantize()).collect();
            let mut bytes = encode_residual(&sketches[0], &sketches[1]);
            sketches[0].write(&mut bytes);
            (bytes.len(), hash(&bytes))
        });
        assert_eq!(stored, [(164, 0xe070_888e_b28b_8b98), (500, 0xc267_e1b7_a62a_e569)]);
    }

    proptest! {
        #[test]
        fn any_code_has_a_bound(codes in prop::collection::vec(any::<u8>(), 0..100), margin in any::<f32>()) {
            let (query, mut bounds) = (point(DistanceMetric::L2, &[1.0, 2.0]), Vec::new());
            IndexSearchQuery::new(DistanceMetric::L2, query.clone(), margin).quantize_for_cell(&query.quantize()).lower_bounds(&codes, &mut bounds);
            prop_assert_eq!(bounds.len(), codes.len() / code_bytes(2));
            prop_assert!(!bounds.iter().any(|bound| bound.is_nan()));
        }
    }
}

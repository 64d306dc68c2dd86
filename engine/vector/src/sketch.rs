//! A vector as the index knows it: rotated, so that all components are of about one size, and rounded to small integers.

use crate::DistanceMetric;
use multiversion::multiversion;
use std::sync::Arc;

/// The components of a rotated vector come in words of so many.
pub(crate) const COMPONENTS_PER_WORD: usize = 64;
/// Sums side by side: four registers of AVX2, so that no addition waits for the one before.
const SIMD_LANES: usize = 32;
const ROTATION_ROUNDS: usize = 3;
/// Components are cut off here, so that no sum of squares overflows. That brings no two vectors further apart.
const MAX_COMPONENT_MAGNITUDE: f32 = 1e15;
/// Up to so many components, each has two bytes. Short vectors are often coordinates, which lie close together far from the origin.
const MAX_16_BIT_COMPONENTS: usize = 128;
/// Adding 1.5 × 2²³ to a small float leaves the nearest integer in its low bits.
pub(crate) const ROUNDING_MAGIC_NUMBER: f32 = 12_582_912.0;
/// The standard deviation of a rounding error, in steps: 1 / √12.
const ROUNDING_STD_DEV: f32 = 0.288_675;

/// The number of components of a rotated vector.
pub(crate) fn padded_dimensions(dimensions: usize) -> usize {
    dimensions.max(1).next_multiple_of(COMPONENTS_PER_WORD)
}

/// The greatest level of a sketch with so many components.
fn max_quantized_level(components: usize) -> f32 {
    if components <= MAX_16_BIT_COMPONENTS { 32_767.0 } else { 127.0 }
}

/// A rotated vector. Under the cosine it has the length 1, so that its squared distances are twice the cosine distances.
#[derive(Clone, Debug)]
pub struct RotatedVector(pub(crate) Vec<f32>);

impl RotatedVector {
    /// `None` for zero under the cosine, which has no distance from any vector.
    pub fn new(metric: DistanceMetric, elements: impl ExactSizeIterator<Item = f32>) -> Option<RotatedVector> {
        let components = padded_dimensions(elements.len());
        let mut values = Vec::with_capacity(components);
        values.extend(elements);
        values.resize(components, 0.0);
        if metric == DistanceMetric::Cosine {
            // Dividing first keeps the squares from overflowing or vanishing.
            let most = Some(max_magnitude(&values)).filter(|most| *most > 0.0)?;
            values.iter_mut().for_each(|value| *value /= most);
            let scale = dot(&values, &values).sqrt().recip();
            values.iter_mut().for_each(|value| *value *= scale);
        } else {
            values.iter_mut().for_each(|value| *value = value.clamp(-MAX_COMPONENT_MAGNITUDE, MAX_COMPONENT_MAGNITUDE));
        }
        rotate(&mut values);
        Some(RotatedVector(values))
    }

    pub fn quantize(&self) -> QuantizedVector {
        QuantizedVector::of(&self.0)
    }
}

/// A point in integer multiples of a step. A clone shares the levels.
#[derive(Clone, Debug, PartialEq)]
pub struct QuantizedVector {
    step: f32,
    levels: Arc<[i16]>,
    /// The squared length.
    square: f64,
}

impl QuantizedVector {
    fn new(step: f32, levels: Arc<[i16]>) -> QuantizedVector {
        let mut sketch = QuantizedVector { step, levels, square: 0.0 };
        sketch.square = sketch.inner_product(&sketch);
        sketch
    }

    pub(crate) fn of(values: &[f32]) -> QuantizedVector {
        let step = (max_magnitude(values) / max_quantized_level(values.len())).max(f32::MIN_POSITIVE);
        QuantizedVector::new(
            step,
            values.iter().map(|value| (value / step + ROUNDING_MAGIC_NUMBER).to_bits() as i16).collect(),
        )
    }

    /// The length of the stored form for a vector of so many dimensions.
    pub fn stored_bytes(dimensions: usize) -> usize {
        let components = padded_dimensions(dimensions);
        4 + if components <= MAX_16_BIT_COMPONENTS { 2 * components } else { components }
    }

    /// Appends the stored form: the step, and then the levels, all little-endian.
    pub fn write(&self, out: &mut Vec<u8>) {
        out.reserve(QuantizedVector::stored_bytes(self.levels.len()));
        out.extend(self.step.to_le_bytes());
        if self.levels.len() <= MAX_16_BIT_COMPONENTS {
            out.extend(self.levels.iter().flat_map(|level| level.to_le_bytes()));
        } else {
            out.extend(self.levels.iter().map(|level| *level as u8));
        }
    }

    /// `None` unless the bytes are the stored form for a vector of so many dimensions.
    pub fn read(stored: &[u8], dimensions: usize) -> Option<QuantizedVector> {
        let (step, levels) =
            stored.split_first_chunk().filter(|_| stored.len() == QuantizedVector::stored_bytes(dimensions))?;
        let step =
            Some(f32::from_le_bytes(*step)).filter(|step| *step > 0.0 && *step <= MAX_COMPONENT_MAGNITUDE * 1e3)?;
        let levels = if padded_dimensions(dimensions) <= MAX_16_BIT_COMPONENTS {
            levels.as_chunks().0.iter().map(|level| i16::from_le_bytes(*level)).collect()
        } else {
            levels.iter().map(|level| i16::from(level.cast_signed())).collect()
        };
        Some(QuantizedVector::new(step, levels))
    }

    /// The bytes of its levels in memory.
    pub fn bytes(&self) -> usize {
        2 * self.levels.len()
    }

    pub(crate) fn component_count(&self) -> usize {
        self.levels.len()
    }

    /// The standard error of a component.
    pub(crate) fn component_std_error(&self) -> f32 {
        self.step * ROUNDING_STD_DEV
    }

    /// How much that error grows at most with each unit of a point's length, if no component is three times the usual size.
    pub(crate) fn std_error_per_unit_length(&self) -> f32 {
        3.0 * ROUNDING_STD_DEV / max_quantized_level(self.levels.len()) / (self.levels.len() as f32).sqrt()
    }

    #[inline(always)]
    pub(crate) fn values(&self) -> impl ExactSizeIterator<Item = f32> {
        let step = self.step;
        self.levels.iter().map(move |level| f32::from(*level) * step)
    }

    /// The inner product. Sums of integers are exact, so the compiler may order them freely, and they lose nothing far from the origin.
    #[inline(always)]
    pub(crate) fn inner_product(&self, other: &QuantizedVector) -> f64 {
        let sum = match self.levels.len() {
            ..=MAX_16_BIT_COMPONENTS => {
                self.levels.iter().zip(&*other.levels).map(|(a, b)| i64::from(i32::from(*a) * i32::from(*b))).sum()
            }
            _ => i64::from(inner_product_8_bit(&self.levels, &other.levels)),
        };
        f64::from(self.step) * f64::from(other.step) * sum as f64
    }

    /// The squared distance.
    #[inline(always)]
    pub(crate) fn squared_distance(&self, other: &QuantizedVector) -> f32 {
        (self.square + other.square - 2.0 * self.inner_product(other)) as f32
    }
}

/// The inner product of levels that fit a byte. The inner loops are short enough to be unrolled before they are vectorized. Only then
/// does the compiler multiply whole registers of AVX2, which saves a third of the time of one plain loop.
#[inline(always)]
fn inner_product_8_bit(one: &[i16], other: &[i16]) -> i32 {
    let mut sum = 0_i32;
    for (one, other) in one.as_chunks::<COMPONENTS_PER_WORD>().0.iter().zip(other.as_chunks::<COMPONENTS_PER_WORD>().0)
    {
        for (one, other) in one.as_chunks::<16>().0.iter().zip(other.as_chunks::<16>().0) {
            for lane in 0..16 {
                sum = sum.wrapping_add(i32::from(one[lane]) * i32::from(other[lane]));
            }
        }
    }
    sum
}

/// SplitMix64. Stored sketches depend on its output.
#[inline(always)]
fn next_random(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

/// Spreads a vector over all components, and keeps lengths and angles. Each round flips signs at random, and transforms the first
/// and the last components, as many as the greatest power of two that fits.
#[multiversion(targets("x86_64+avx2"))]
fn rotate(values: &mut [f32]) {
    let (block, mut state) = (1 << values.len().ilog2(), 0);
    for _ in 0..ROTATION_ROUNDS {
        for start in [0, values.len() - block] {
            for half in values.as_chunks_mut::<32>().0 {
                let signs = next_random(&mut state) as u32;
                for (bit, value) in half.iter_mut().enumerate() {
                    *value = f32::from_bits(value.to_bits() ^ ((signs >> bit) << 31));
                }
            }
            hadamard(&mut values[start..start + block]);
        }
        // Just below a power of two, the blocks would hardly overlap.
        values.rotate_left(block / 2);
    }
}

#[inline(always)]
fn hadamard(values: &mut [f32]) {
    let scale = (values.len() as f32).sqrt().recip();
    // The first three levels stay within a register.
    let groups = values.as_chunks_mut::<8>().0;
    for group in groups.iter_mut() {
        let mut own = group.map(|value| value * scale);
        for half in [1, 2, 4] {
            own = std::array::from_fn(|at| own[at ^ half] + if at & half == 0 { own[at] } else { -own[at] });
        }
        *group = own;
    }
    for half in (0..groups.len().ilog2()).map(|level| 1 << level) {
        for pair in groups.chunks_exact_mut(2 * half) {
            let (low, high) = pair.split_at_mut(half);
            for (low, high) in low.iter_mut().zip(high) {
                let (a, b) = (*low, *high);
                (*low, *high) = (std::array::from_fn(|at| a[at] + b[at]), std::array::from_fn(|at| a[at] - b[at]));
            }
        }
    }
}

/// The greatest magnitude. The bits of floats without a sign order as the floats do, and integers are compared side by side.
#[inline(always)]
pub(crate) fn max_magnitude(values: &[f32]) -> f32 {
    f32::from_bits(values.iter().fold(0, |most, value| most.max(value.abs().to_bits())))
}

#[inline(always)]
pub(crate) fn dot(one: &[f32], other: &[f32]) -> f32 {
    sum_pairwise(one, other, |a, b| a * b)
}

/// The squared distance of two points.
#[inline(always)]
pub(crate) fn squared_distance(one: &[f32], other: &[f32]) -> f32 {
    sum_pairwise(one, other, |a, b| (a - b) * (a - b))
}

/// The sum of a term over the components of two points, in an order that is the same on all processors.
#[inline(always)]
fn sum_pairwise(one: &[f32], other: &[f32], term: impl Fn(f32, f32) -> f32) -> f32 {
    let mut lanes = [0.0; SIMD_LANES];
    for (one, other) in one.as_chunks::<SIMD_LANES>().0.iter().zip(other.as_chunks::<SIMD_LANES>().0) {
        for lane in 0..SIMD_LANES {
            lanes[lane] += term(one[lane], other[lane]);
        }
    }
    sum_lanes(&lanes)
}

/// Not inlined: the compiler would fit the registers of the long loop to these few steps.
#[inline(never)]
fn sum_lanes(lanes: &[f32; SIMD_LANES]) -> f32 {
    let eight: [f32; 8] = std::array::from_fn(|at| (lanes[at] + lanes[at + 16]) + (lanes[at + 8] + lanes[at + 24]));
    let four: [f32; 4] = std::array::from_fn(|at| eight[at] + eight[at + 4]);
    (four[0] + four[2]) + (four[1] + four[3])
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Vectors with components within `spread` of `centre`.
    pub(crate) fn cloud(count: usize, dimensions: usize, centre: f32, spread: f32) -> Vec<Vec<f32>> {
        let mut state = 7;
        let mut next = || centre + spread * ((next_random(&mut state) >> 40) as f32 / 8_388_608.0 - 1.0);
        (0..count).map(|_| (0..dimensions).map(|_| next()).collect()).collect()
    }

    pub(crate) fn point(metric: DistanceMetric, elements: &[f32]) -> RotatedVector {
        RotatedVector::new(metric, elements.iter().copied()).unwrap()
    }

    #[test]
    fn rotation_keeps_lengths_and_spreads_each_axis() {
        for dimensions in [1, 3, 64, 100, 384, 960, 2_000] {
            for axis in [0, dimensions / 2, dimensions - 1] {
                let mut elements = vec![0.0; dimensions];
                elements[axis] = 2.0;
                let RotatedVector(values) = point(DistanceMetric::L2, &elements);
                assert!((dot(&values, &values) - 4.0).abs() < 1e-4, "{dimensions} {axis}");
                assert!(max_magnitude(&values) < 5.0 * 2.0 / (values.len() as f32).sqrt(), "{dimensions} {axis}");
            }
        }
    }

    #[test]
    fn extreme_vectors_have_sketches_that_read_back() {
        for (metric, dimensions) in [
            (DistanceMetric::L2, 3),
            (DistanceMetric::L2, 4_000),
            (DistanceMetric::Cosine, 3),
            (DistanceMetric::Cosine, 200),
        ] {
            for element in [f32::MAX, f32::MIN, 1.0, 1e-45] {
                let (sketch, mut stored) = (point(metric, &vec![element; dimensions]).quantize(), Vec::new());
                sketch.write(&mut stored);
                let values: Vec<f32> = sketch.values().collect();
                assert!(dot(&values, &values) < f32::MAX / 4.0);
                assert_eq!(QuantizedVector::read(&stored, dimensions), Some(sketch));
                assert_eq!(QuantizedVector::read(&stored[1..], dimensions), None);
            }
        }
        assert!(RotatedVector::new(DistanceMetric::Cosine, [0.0; 3].into_iter()).is_none());
        assert_eq!(QuantizedVector::read(&[0xff; 132], 3), None);
    }
}

//! The stored form of a vector: its elements, one after the other, without a header.
//!
//! An element is the middle of the unsigned range plus or minus the magnitude of its IEEE 754 form, big-endian:
//!
//! ```text
//!              -1            0 and -0      1
//!   32 bits    40 80 00 00   80 00 00 00   bf 80 00 00
//!   16 bits    44 00         80 00         bc 00
//! ```
//! So bytes compare as the numbers do. The two zeros are equal, and therefore have one form, which reads as 0.

const F32_SIGN_BIT: u32 = 1 << 31;
const F16_SIGN_BIT: u16 = 1 << 15;
const F16_INFINITY_BITS: u16 = 0x7c00;
/// The bits of the least normal half, and its value.
const F16_MIN_NORMAL: (u32, f32) = (0x0400, 1.0 / 16_384.0);
/// The distance between subnormal halves, 2^-24.
const F16_SUBNORMAL_STEP: f32 = 1.0 / 16_777_216.0;
/// The bits of the fraction that a single has and a half lacks.
const MANTISSA_BITS_DIFFERENCE: u32 = 13;
/// The difference of the two exponent biases, at the place of a single's exponent.
const EXPONENT_BIAS_DIFFERENCE: u32 = (127 - 15) << 23;

/// The width of a vector's elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precision {
    /// IEEE 754 binary32.
    Single,
    /// IEEE 754 binary16.
    Half,
}

impl Precision {
    /// Bytes of an element.
    pub const fn element_bytes(self) -> usize {
        match self {
            Precision::Single => 4,
            Precision::Half => 2,
        }
    }

    /// The number of elements of a stored vector.
    pub fn dimensions(self, stored: &[u8]) -> usize {
        stored.len() / self.element_bytes()
    }

    /// The nearest number of this precision, ties to even; infinite if there is none.
    pub fn round(self, number: f32) -> f32 {
        match self {
            Precision::Half if number.is_finite() => from_half(to_half(number)),
            _ => number,
        }
    }

    /// Appends a finite number to a stored vector, rounded.
    pub fn push(self, number: f32, stored: &mut Vec<u8>) {
        match self {
            Precision::Single => {
                let bits = number.to_bits();
                stored.extend(
                    (if bits < F32_SIGN_BIT { bits | F32_SIGN_BIT } else { F32_SIGN_BIT - (bits ^ F32_SIGN_BIT) })
                        .to_be_bytes(),
                );
            }
            Precision::Half => {
                let bits = to_half(number);
                let key = if bits < F16_SIGN_BIT { bits | F16_SIGN_BIT } else { F16_SIGN_BIT - (bits ^ F16_SIGN_BIT) };
                stored.extend(key.to_be_bytes());
            }
        }
    }

    /// The elements of a stored vector.
    pub fn elements(self, stored: &[u8]) -> impl ExactSizeIterator<Item = f32> + Clone {
        stored.chunks_exact(self.element_bytes()).map(|element| match *element {
            [a, b, c, d] => [a, b, c, d].get(),
            [a, b] => [a, b].get(),
            _ => 0.0,
        })
    }

    /// Appends the elements of a stored vector in their IEEE 754 form, big-endian.
    pub fn write_ieee(self, stored: &[u8], out: &mut Vec<u8>) {
        out.reserve(stored.len());
        self.elements(stored).for_each(|number| match self {
            Precision::Single => out.extend(number.to_be_bytes()),
            Precision::Half => out.extend(to_half(number).to_be_bytes()),
        });
    }

    /// The numbers that [`Precision::write_ieee`] writes, which here need not be finite.
    pub fn read_ieee(self, bytes: &[u8]) -> impl ExactSizeIterator<Item = f32> {
        bytes.chunks_exact(self.element_bytes()).map(|element| match *element {
            [a, b, c, d] => f32::from_be_bytes([a, b, c, d]),
            [a, b] => from_half(u16::from_be_bytes([a, b])),
            _ => 0.0,
        })
    }
}

/// An element as a kernel reads it. Each `if` here becomes a selection without a jump, so decoding is vectorized with the loop around it.
pub(crate) trait Element: Copy {
    fn get(self) -> f32;
}

impl Element for f32 {
    #[inline(always)]
    fn get(self) -> f32 {
        self
    }
}

impl Element for [u8; 4] {
    #[inline(always)]
    fn get(self) -> f32 {
        let key = u32::from_be_bytes(self);
        f32::from_bits(if key >= F32_SIGN_BIT { key ^ F32_SIGN_BIT } else { key.wrapping_neg() })
    }
}

impl Element for [u8; 2] {
    #[inline(always)]
    fn get(self) -> f32 {
        let signed = i32::from(u16::from_be_bytes(self)).wrapping_sub(F16_SIGN_BIT.into());
        f32::from_bits(decode_finite_half(signed.unsigned_abs()).to_bits() | (signed.cast_unsigned() & F32_SIGN_BIT))
    }
}

/// The value of the magnitude of a finite half. It never makes a subnormal single, with which many processors are slow.
#[inline(always)]
fn decode_finite_half(magnitude: u32) -> f32 {
    let normal = f32::from_bits((magnitude << MANTISSA_BITS_DIFFERENCE).wrapping_add(EXPONENT_BIAS_DIFFERENCE));
    if magnitude < F16_MIN_NORMAL.0 { magnitude.cast_signed() as f32 * F16_SUBNORMAL_STEP } else { normal }
}

fn from_half(bits: u16) -> f32 {
    let magnitude = match bits & !F16_SIGN_BIT {
        finite @ ..F16_INFINITY_BITS => decode_finite_half(finite.into()),
        F16_INFINITY_BITS => f32::INFINITY,
        _ => f32::NAN,
    };
    if bits < F16_SIGN_BIT { magnitude } else { -magnitude }
}

/// The nearest half, ties to even.
fn to_half(number: f32) -> u16 {
    let magnitude = if number.abs() < F16_MIN_NORMAL.1 {
        (number.abs() / F16_SUBNORMAL_STEP).round_ties_even() as u32
    } else {
        // A carry out of the fraction raises the exponent, as it should.
        let bits = number.abs().to_bits() - EXPONENT_BIAS_DIFFERENCE;
        (bits + (1 << (MANTISSA_BITS_DIFFERENCE - 1)) - 1 + ((bits >> MANTISSA_BITS_DIFFERENCE) & 1))
            >> MANTISSA_BITS_DIFFERENCE
    };
    magnitude.min(F16_INFINITY_BITS.into()) as u16 | if number.is_sign_negative() { F16_SIGN_BIT } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(precision: Precision, numbers: &[f32]) -> Vec<u8> {
        let mut bytes = Vec::new();
        numbers.iter().for_each(|number| precision.push(*number, &mut bytes));
        bytes
    }

    #[test]
    fn the_stored_form_is_fixed() {
        let numbers = [-1.0, -0.0, 0.0, 1.0];
        assert_eq!(stored(Precision::Single, &numbers), b"\x40\x80\0\0\x80\0\0\0\x80\0\0\0\xbf\x80\0\0");
        assert_eq!(stored(Precision::Half, &numbers), b"\x44\0\x80\0\x80\0\xbc\0");
    }

    #[test]
    fn singles_sort_as_bytes_and_read_back() {
        let positive = [f32::from_bits(1), f32::MIN_POSITIVE, 0.1, 1.0, 1.0 + f32::EPSILON, f32::MAX];
        let numbers: Vec<f32> = positive.iter().rev().map(|number| -number).chain([0.0]).chain(positive).collect();
        let bytes = stored(Precision::Single, &numbers);
        assert!(bytes.chunks(4).is_sorted_by(|one, other| one < other));
        assert!(Precision::Single.elements(&bytes).eq(numbers));
    }

    #[test]
    fn every_half_sorts_reads_back_and_takes_its_ties() {
        let half = Precision::Half;
        for bits in 0..F16_INFINITY_BITS - 1 {
            let (low, high) = (from_half(bits), from_half(bits + 1));
            let (numbers, middle) = ([-high, -low, low, high], low.midpoint(high));
            let bytes = stored(half, &numbers);
            assert!(low < high && bytes.chunks(2).is_sorted() && half.elements(&bytes).eq(numbers), "{bits}");
            let rounded = [middle.next_down(), middle, middle.next_up()].map(|number| half.round(number));
            assert_eq!(rounded, [low, if bits.is_multiple_of(2) { low } else { high }, high], "{bits}");
        }
        assert_eq!([65_519.9, 65_520.0, f32::MAX].map(|it| half.round(it)), [65_504.0, f32::INFINITY, f32::INFINITY]);
    }
}

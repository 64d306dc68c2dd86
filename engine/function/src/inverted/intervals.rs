//! Ranges and networks as terms: each is an interval of positions, listed by its level and its start.
//!
//! ```text
//!   level n      intervals shorter than 16^n, and no shorter than 16^(n-1)
//!   level 2      ·······[░░░░░░░░░░░░░░░████]···     █ an interval, ░ the starts of others that may reach it
//!   level 1      ···················[░░░████]···
//! ```
//! So the intervals that overlap another lie in one window of terms on each level. Intervals that do not overlap each
//! other have at most 16 starts in the part of a window that lies before it.
//!
//! Invariant: positions keep the order of values, but may merge neighbours, and both ends count as included. So intervals
//! overlap whenever their ranges overlap or touch.

use super::{IndexPredicate, TermOpClass, TermQuery};
use quorate_types::error::Result;
use quorate_types::named::base::inet::Inet;
use quorate_types::named::base::range;
use quorate_types::{Value, row};

/// Each level has intervals that are longer by this many bits.
const BITS_PER_LEVEL: u32 = 4;

/// The bytes at the head of an encoded term that tell its level.
pub const LEVEL_PREFIX_BYTES: usize = 2;

/// A set of positions. Intervals of different spaces never overlap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct IntervalSpace {
    bits: u32,
    /// The number that stands for its level 0 in terms. All such numbers are small enough for one byte of a key.
    first: u32,
}

const RANGE_SPACE: IntervalSpace = IntervalSpace { bits: 64, first: 0 };
const IPV4_SPACE: IntervalSpace = IntervalSpace { bits: 32, first: 20 };
const IPV6_SPACE: IntervalSpace = IntervalSpace { bits: 128, first: 30 };

/// The positions that a value covers.
#[derive(Clone, Copy, Debug)]
pub struct CoveredInterval {
    space: IntervalSpace,
    low: u128,
    high: u128,
}

/// The position of a bound of a range.
fn bound_position(value: &Value) -> u128 {
    let number = match value {
        Value::Int4(number) | Value::Date(number) => i64::from(*number),
        Value::Int8(number) | Value::Timestamp(number) | Value::Timestamptz(number) => *number,
        other => {
            let mut key = Vec::new();
            row::encode_key(&mut key, other, false);
            key.resize(8, 0);
            return key.iter().fold(0, |position, byte| position << 8 | u128::from(*byte));
        }
    };
    u128::from(number.abs_diff(i64::MIN))
}

/// The greatest distance between the ends of an interval of this level.
fn max_length_at_level(level: u32) -> u128 {
    u128::MAX.checked_shr(u128::BITS - BITS_PER_LEVEL * level).unwrap_or(0)
}

impl CoveredInterval {
    /// The interval of a network, a range, or the hull of a multirange; `None` if that is empty.
    pub fn of(class: TermOpClass, value: &Value) -> Option<CoveredInterval> {
        if class == TermOpClass::Network {
            let network = Inet::of(value).network();
            let high = network.address | network.bits_behind(network.length);
            return Some(CoveredInterval {
                space: if network.is_v6 { IPV6_SPACE } else { IPV4_SPACE },
                low: network.address,
                high,
            });
        }
        let hull = range::bounding_range(value)?;
        let high = hull.upper.value().map_or(u64::MAX.into(), bound_position);
        Some(CoveredInterval { space: RANGE_SPACE, low: hull.lower.value().map_or(0, bound_position), high })
    }

    fn level(self) -> u32 {
        (u128::BITS - self.high.saturating_sub(self.low).leading_zeros()).div_ceil(BITS_PER_LEVEL)
    }

    fn top_level(self) -> u32 {
        self.space.bits / BITS_PER_LEVEL
    }

    fn value_of(self, position: u128) -> Value {
        match self.space {
            IPV6_SPACE => Value::Uuid(position.to_be_bytes()),
            RANGE_SPACE => Value::Int8(i64::MIN.wrapping_add_unsigned(position as u64)),
            _ => Value::Int8(position as i64),
        }
    }

    fn term_at(self, level: u32, start: u128) -> Value {
        Value::Record([Value::Int8((self.space.first + level).into()), self.value_of(start)].into())
    }

    /// The term under which it is listed.
    pub fn term(self) -> Value {
        self.term_at(self.level(), self.low)
    }

    /// For each level, the first and the last term of the intervals that may overlap this one.
    pub fn overlap_term_ranges(self) -> impl Iterator<Item = (Value, Value)> {
        let first = move |level| self.term_at(level, self.low.saturating_sub(max_length_at_level(level)));
        (0..=self.top_level()).map(move |level| (first(level), self.term_at(level, self.high)))
    }

    /// Two blocks of positions on each level from its own upwards, with whether they are on its own. If one interval
    /// starts in a window of another, they share a block on the own level of the longer one. Higher levels sort first.
    pub fn lock_blocks(self) -> impl Iterator<Item = (Value, bool)> {
        (self.level()..=self.top_level()).flat_map(move |level| {
            let first = self.low.checked_shr(BITS_PER_LEVEL * level).unwrap_or(0);
            [first, first.saturating_add(1)].map(|block| {
                let rank = Value::Int8(-i64::from(self.space.first + level));
                (Value::Record([rank, Value::Uuid(block.to_be_bytes())].into()), level == self.level())
            })
        })
    }
}

/// The first and the last position of a value, in 64 bits. Those of values that pass `&&` overlap; with `touching`, also those of
/// values that pass `-|-`.
pub fn extent(class: TermOpClass, value: &Value, touching: bool) -> Option<(u64, u64)> {
    let CoveredInterval { space, low, mut high } = CoveredInterval::of(class, value)?;
    // Different numerics may share a position, so an excluded bound still counts there.
    if space == RANGE_SPACE
        && !touching
        && let range::RangeEdge::At(bound, range::EdgeSide::Before) = range::bounding_range(value)?.upper
        && !matches!(bound, Value::Numeric(_))
    {
        high = high.saturating_sub(1).max(low);
    }
    let surplus = space.bits.saturating_sub(u64::BITS);
    Some(((low >> surplus) as u64, (high >> surplus) as u64))
}

/// Whether two values that are not NULL pass `&&`.
pub fn overlap(class: TermOpClass, one: &Value, other: &Value) -> Result<bool> {
    if class == TermOpClass::Range {
        return crate::base::range::overlaps(one, other);
    }
    let both = CoveredInterval::of(class, one).zip(CoveredInterval::of(class, other));
    Ok(both.is_some_and(|(one, other)| one.space == other.space && one.low <= other.high && other.low <= one.high))
}

/// Whether two ranges or multiranges pass `-|-`.
pub fn are_adjacent(one: &Value, other: &Value) -> bool {
    crate::base::range::adjacent(one, other)
}

/// The terms of the values that may pass a test. An empty range has the term NULL.
pub(super) fn required_terms(class: TermOpClass, test: IndexPredicate, operand: &Value) -> TermQuery {
    let empty = || TermQuery::Term(Value::Null);
    let between = |(first, last)| TermQuery::Between(Some(first), Some(last));
    let found = match test {
        IndexPredicate::Holds => {
            Some(CoveredInterval { space: RANGE_SPACE, low: bound_position(operand), high: bound_position(operand) })
        }
        _ => CoveredInterval::of(class, operand),
    };
    let Some(it) = found else {
        return match test {
            IndexPredicate::Contains => TermQuery::Anything,
            IndexPredicate::ContainedBy => empty(),
            _ => TermQuery::any([]),
        };
    };
    match test {
        IndexPredicate::Contains | IndexPredicate::Holds => {
            let window = |level| {
                (it.term_at(level, it.high.saturating_sub(max_length_at_level(level))), it.term_at(level, it.low))
            };
            TermQuery::any((it.level()..=it.top_level()).map(window).map(between))
        }
        IndexPredicate::ContainedBy => {
            let window = |level| (it.term_at(level, it.low), it.term_at(level, it.high));
            TermQuery::any((0..=it.level()).map(window).map(between).chain([empty()]))
        }
        IndexPredicate::Before => TermQuery::any(CoveredInterval { low: 0, ..it }.overlap_term_ranges().map(between)),
        IndexPredicate::After => {
            TermQuery::any(CoveredInterval { high: u64::MAX.into(), ..it }.overlap_term_ranges().map(between))
        }
        _ => TermQuery::any(it.overlap_term_ranges().map(between)),
    }
}

//! `INTERVAL DAY TO SECOND(3)`: which fields an interval type keeps, and how many digits after the second.

use super::{HOUR, Interval, MINUTE};
use std::fmt;

/// The modifier of an interval type, in PostgreSQL's form: bits of the fields above, digits below.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct IntervalFields(i32);

const FULL_RANGE_MASK: i32 = 0x7fff;
const UNSPECIFIED_PRECISION: i32 = 0xffff;
const MONTH_BIT: i32 = 1 << 1;
const YEAR_BIT: i32 = 1 << 2;
const DAY_BIT: i32 = 1 << 3;
const HOUR_BIT: i32 = 1 << 10;
const MINUTE_BIT: i32 = 1 << 11;
const SECOND_BIT: i32 = 1 << 12;

/// The fields from the largest, with their bits.
const FIELD_BITS: [(&str, i32); 6] = [
    ("year", YEAR_BIT),
    ("month", MONTH_BIT),
    ("day", DAY_BIT),
    ("hour", HOUR_BIT),
    ("minute", MINUTE_BIT),
    ("second", SECOND_BIT),
];

impl IntervalFields {
    /// All fields, with this many digits after the second.
    pub const fn digits_only(digits: u8) -> IntervalFields {
        IntervalFields((FULL_RANGE_MASK << 16) | digits as i32)
    }

    /// `first [TO last]` with digits after the second; `None` if SQL has no such type.
    pub fn between(first: &str, last: Option<&str>, digits: Option<u8>) -> Option<IntervalFields> {
        let place = |name: &str| FIELD_BITS.iter().position(|(field, _)| *field == name);
        let from = place(first)?;
        let to = last.map_or(Some(from), place)?;
        // Months and days do not mix: their lengths have no fixed relation.
        let mixes = from < 2 && to >= 2;
        if to < from || mixes || (last.is_some() && to == from) || (digits.is_some() && to != 5) {
            return None;
        }
        let bits = FIELD_BITS[from..=to].iter().fold(0, |bits, (_, bit)| bits | bit);
        Some(IntervalFields((bits << 16) | digits.map_or(UNSPECIFIED_PRECISION, i32::from)))
    }

    /// The number that the catalog and the wire have.
    pub fn typmod(self) -> i32 {
        self.0
    }

    /// The modifier of a number of the catalog; `None` if it restricts nothing.
    pub fn from_typmod(typmod: i32) -> Option<IntervalFields> {
        (typmod >= 0 && typmod != (FULL_RANGE_MASK << 16) | UNSPECIFIED_PRECISION).then_some(IntervalFields(typmod))
    }

    /// Digits after the second; 6 unless restricted.
    pub fn digits(self) -> u8 {
        (self.0 & 0xffff).min(6) as u8
    }

    fn bits(self) -> i32 {
        self.0 >> 16
    }

    /// The smallest field, which is the unit of a number that has none.
    pub(super) fn smallest_field(self) -> &'static str {
        FIELD_BITS.iter().rev().find(|(_, bit)| self.bits() & bit != 0).map_or("second", |(name, _)| name)
    }

    /// Whether only minutes and seconds are kept, so that `1:02` is one minute.
    pub(super) fn is_minute_to_second(self) -> bool {
        self.bits() == MINUTE_BIT | SECOND_BIT
    }

    /// Truncates the fields below the smallest one. Larger fields stay, whichever the type names.
    pub fn restrict(self, interval: Interval) -> Interval {
        let Interval { months, days, micros } = interval;
        let cut = match self.smallest_field() {
            _ if self.bits() == FULL_RANGE_MASK || interval.is_infinite() => interval,
            "year" => Interval { months: months / 12 * 12, days: 0, micros: 0 },
            "month" => Interval { months, days: 0, micros: 0 },
            "day" => Interval { months, days, micros: 0 },
            "hour" => Interval { months, days, micros: micros / HOUR * HOUR },
            "minute" => Interval { months, days, micros: micros / MINUTE * MINUTE },
            _ => interval,
        };
        cut.round(self.digits())
    }
}

/// ` day to second(3)`, as it follows `interval` in the name of a type.
impl fmt::Display for IntervalFields {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bits = self.bits();
        let mut named =
            FIELD_BITS.iter().filter(|(_, bit)| bits != FULL_RANGE_MASK && bits & bit != 0).map(|(name, _)| name);
        if let Some(first) = named.next() {
            write!(f, " {first}")?;
            if let Some(last) = named.next_back() {
                write!(f, " to {last}")?;
            }
        }
        match self.0 & 0xffff {
            UNSPECIFIED_PRECISION => Ok(()),
            digits => write!(f, "({digits})"),
        }
    }
}

//! Intervals: months, days and microseconds, and what can be computed with them. `interval_text` reads and writes them.
//!
//! Two intervals compare as if a month had 30 days and a day 24 hours, so `1 mon` = `30 days`.
//!
//! Releases without infinite intervals could store any three numbers, the extremes included. So the infinities are not
//! PostgreSQL's extremes, but two arbitrary triples near them, and only the binary form is translated.

use super::{DAY, SECOND, interval_out_of_range};
use crate::error::{Error, Result, SqlState};
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

/// A span of time whose months and days keep their own count.
#[derive(Clone, Copy, Debug, Default)]
pub struct Interval {
    /// Months; a year is 12.
    pub months: i32,
    pub days: i32,
    pub micros: i64,
}

impl Interval {
    /// Longer than all other intervals.
    pub const INFINITY: Interval = Interval::new(i32::MAX, i32::MAX, 0x7F3A_C91D_5B68_E247);
    /// Shorter than all other intervals.
    pub const NEG_INFINITY: Interval = Interval::new(i32::MIN, i32::MIN, -Interval::INFINITY.micros);

    /// Each infinity, and the fields that stand for it in PostgreSQL's binary form.
    const INFINITY_WIRE_FORMS: [(Interval, Interval); 2] = [
        (Interval::INFINITY, Interval::new(i32::MAX, i32::MAX, i64::MAX)),
        (Interval::NEG_INFINITY, Interval::new(i32::MIN, i32::MIN, i64::MIN)),
    ];

    /// An interval of months, days and microseconds.
    pub const fn new(months: i32, days: i32, micros: i64) -> Interval {
        Interval { months, days, micros }
    }

    /// The infinity with this sign.
    pub(crate) fn infinite(is_positive: bool) -> Interval {
        if is_positive { Interval::INFINITY } else { Interval::NEG_INFINITY }
    }

    /// Whether it is one of the two infinities, whose fields have no meaning.
    pub fn is_infinite(self) -> bool {
        self.has_same_fields(Interval::INFINITY) || self.has_same_fields(Interval::NEG_INFINITY)
    }

    fn has_same_fields(self, other: Interval) -> bool {
        (self.months, self.days, self.micros) == (other.months, other.days, other.micros)
    }

    /// The fields of its binary form.
    pub(crate) fn to_wire(self) -> Interval {
        Interval::INFINITY_WIRE_FORMS
            .into_iter()
            .find(|(own, _)| self.has_same_fields(*own))
            .map_or(self, |(_, sent)| sent)
    }

    /// The interval that the fields of a binary form mean.
    pub(crate) fn from_wire(fields: Interval) -> Interval {
        Interval::INFINITY_WIRE_FORMS
            .into_iter()
            .find(|(_, sent)| fields.has_same_fields(*sent))
            .map_or(fields, |(own, _)| own)
    }

    /// The microseconds by which it moves a time of day, from 0 to less than a day.
    #[doc(hidden)]
    pub fn time_of_day(self) -> Result<i64> {
        if self.is_infinite() {
            return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "an infinite interval has no time of day"));
        }
        Ok(self.micros.rem_euclid(DAY))
    }

    /// The length with months of 30 days and days of 24 hours, by which intervals compare.
    pub fn comparable(self) -> i128 {
        if self.is_infinite() {
            return if self.months > 0 { i128::MAX } else { i128::MIN };
        }
        (i128::from(self.months) * 30 + i128::from(self.days)) * i128::from(DAY) + i128::from(self.micros)
    }

    /// An interval of the given comparable length: days and microseconds.
    pub(crate) fn from_comparable(length: i128) -> Option<Interval> {
        if matches!(length, i128::MIN | i128::MAX) {
            return Some(Interval::infinite(length > 0));
        }
        let days = i32::try_from(length / i128::from(DAY)).ok();
        match days {
            Some(days) => Some(Interval::new(0, days, (length % i128::from(DAY)) as i64)),
            None => {
                let month = 30 * i128::from(DAY);
                let rest = length % month;
                let months = i32::try_from(length / month).ok()?;
                Some(Interval::new(months, (rest / i128::from(DAY)) as i32, (rest % i128::from(DAY)) as i64))
            }
        }
    }

    /// The sum, if it is in range.
    pub fn checked_add(self, other: Interval) -> Result<Interval> {
        match (self.is_infinite(), other.is_infinite()) {
            (false, false) => {}
            (true, true) if self != other => return Err(interval_out_of_range()),
            (true, _) => return Ok(self),
            (false, true) => return Ok(other),
        }
        let sum = || {
            Some(Interval {
                months: self.months.checked_add(other.months)?,
                days: self.days.checked_add(other.days)?,
                micros: self.micros.checked_add(other.micros)?,
            })
        };
        sum().ok_or_else(interval_out_of_range)
    }

    /// The negative, if it is in range.
    pub fn checked_neg(self) -> Result<Interval> {
        if self.is_infinite() {
            return Ok(Interval::infinite(self.months < 0));
        }
        let negated = || {
            Some(Interval {
                months: self.months.checked_neg()?,
                days: self.days.checked_neg()?,
                micros: self.micros.checked_neg()?,
            })
        };
        negated().ok_or_else(interval_out_of_range)
    }

    /// `self * factor`; fractions of months become days and fractions of days become time.
    pub fn checked_mul(self, factor: f64) -> Result<Interval> {
        if self.is_infinite() || factor.is_infinite() {
            return self.infinite_product(factor);
        }
        self.scale(|part| part * factor)
    }

    /// `self / divisor`; SQLSTATE 22012 for zero.
    pub fn checked_div(self, divisor: f64) -> Result<Interval> {
        if divisor == 0.0 {
            return Err(Error::new(SqlState::DIVISION_BY_ZERO, "division by zero"));
        }
        match self.is_infinite() {
            true if divisor.is_infinite() => Err(interval_out_of_range()),
            true => self.infinite_product(divisor),
            false => self.scale(|part| part / divisor),
        }
    }

    /// The infinity with the sign of a product. There is none for zero and NaN.
    fn infinite_product(self, factor: f64) -> Result<Interval> {
        let length = self.comparable();
        if length == 0 || factor == 0.0 || factor.is_nan() {
            return Err(interval_out_of_range());
        }
        Ok(Interval::infinite((length > 0) == (factor > 0.0)))
    }

    fn scale(self, scale: impl Fn(f64) -> f64) -> Result<Interval> {
        let months = scale(f64::from(self.months));
        let days = scale(f64::from(self.days));
        let whole = |part: f64| {
            let fits = part.is_finite() && part.abs() < 2_147_483_648.0;
            fits.then_some(part.trunc() as i32).ok_or_else(interval_out_of_range)
        };
        let (whole_months, whole_days) = (whole(months)?, whole(days)?);
        // As PostgreSQL does: carry the fraction of a month down to days and of a day down to seconds, rounded to
        // microseconds so that a fraction of almost a whole day becomes one.
        let month_days = round_to_microseconds((months - f64::from(whole_months)) * 30.0);
        let mut seconds =
            round_to_microseconds((days - f64::from(whole_days) + month_days - month_days.trunc()) * 86_400.0);
        let mut carried = 0;
        if seconds.abs() >= 86_400.0 {
            carried = (seconds / 86_400.0) as i32;
            seconds -= f64::from(carried) * 86_400.0;
        }
        let days = whole_days.checked_add(month_days as i32).and_then(|days| days.checked_add(carried));
        let micros = (scale(self.micros as f64) + seconds * SECOND as f64).round_ties_even();
        if !micros.is_finite() || micros.abs() >= 9.223_372_036_854_775e18 {
            return Err(interval_out_of_range());
        }
        Ok(Interval { months: whole_months, days: days.ok_or_else(interval_out_of_range)?, micros: micros as i64 })
    }

    /// Hours beyond 24 become days.
    pub fn justify_hours(self) -> Result<Interval> {
        if self.is_infinite() {
            return Ok(self);
        }
        let carried = (self.micros / DAY) as i32;
        let mut days = self.days.checked_add(carried).ok_or_else(interval_out_of_range)?;
        let mut micros = self.micros % DAY;
        if days > 0 && micros < 0 {
            micros += DAY;
            days -= 1;
        } else if days < 0 && micros > 0 {
            micros -= DAY;
            days += 1;
        }
        Ok(Interval { months: self.months, days, micros })
    }

    /// Days beyond 30 become months.
    pub fn justify_days(self) -> Result<Interval> {
        if self.is_infinite() {
            return Ok(self);
        }
        let mut months = self.months.checked_add(self.days / 30).ok_or_else(interval_out_of_range)?;
        let mut days = self.days % 30;
        if months > 0 && days < 0 {
            days += 30;
            months -= 1;
        } else if months < 0 && days > 0 {
            days -= 30;
            months += 1;
        }
        Ok(Interval { months, days, micros: self.micros })
    }

    /// Hours beyond 24 become days and days beyond 30 months, with one sign for all parts.
    pub fn justify_interval(self) -> Result<Interval> {
        if self.is_infinite() {
            return Ok(self);
        }
        let (mut months, mut days, mut micros) = (i64::from(self.months), i64::from(self.days), self.micros);
        days += micros / DAY;
        micros %= DAY;
        months += days / 30;
        days %= 30;
        if months > 0 && (days < 0 || (days == 0 && micros < 0)) {
            days += 30;
            months -= 1;
        } else if months < 0 && (days > 0 || (days == 0 && micros > 0)) {
            days -= 30;
            months += 1;
        }
        if days > 0 && micros < 0 {
            micros += DAY;
            days -= 1;
        } else if days < 0 && micros > 0 {
            micros -= DAY;
            days += 1;
        }
        let months = i32::try_from(months).map_err(|_| interval_out_of_range())?;
        Ok(Interval { months, days: days as i32, micros })
    }

    /// Rounds to `digits` after the second.
    pub fn round(self, digits: u8) -> Interval {
        if self.is_infinite() {
            return self;
        }
        Interval { micros: super::round_micros(self.micros, digits), ..self }
    }
}

fn round_to_microseconds(seconds: f64) -> f64 {
    (seconds * 1e6).round_ties_even() / 1e6
}

impl Ord for Interval {
    fn cmp(&self, other: &Interval) -> Ordering {
        self.comparable().cmp(&other.comparable())
    }
}

impl PartialOrd for Interval {
    fn partial_cmp(&self, other: &Interval) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Interval {
    fn eq(&self, other: &Interval) -> bool {
        self.comparable() == other.comparable()
    }
}

impl Eq for Interval {}

impl Hash for Interval {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.comparable().hash(state);
    }
}

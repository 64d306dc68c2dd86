//! Dates, times and intervals by a format.

use super::picture::{DateFormat, DatePattern, FormatField, FormatNode, LetterCase, ordinal_ending};
use quorate_types::datetime::{
    Civil, DAYS, EPOCH_JULIAN, HOUR, MINUTE, MONTHS, SECOND, civil_from_days, days_from_civil, iso_week,
    split_timestamp,
};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Interval, Zone, interrupt};

/// Room for the result of most formats.
const USUAL_TEXT_BYTES: usize = 40;
const ROMAN_MONTHS: [&str; 12] = ["I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"];

/// The fields that patterns show.
struct DateTimeFields<'a> {
    year: i64,
    month: i64,
    day: i64,
    day_of_year: i64,
    /// Days since 2000-01-01.
    days: i32,
    hour: i64,
    minute: i64,
    second: i64,
    micros: i64,
    /// An interval has no calendar.
    is_interval: bool,
    /// The zone and the instant, which only the patterns of zones look up.
    zone: Option<(&'a Zone, i64)>,
}

/// A local timestamp; `zone` is the zone and the instant, for patterns that show the offset.
pub fn moment_to_char(local: i64, zone: Option<(&Zone, i64)>, format: &DateFormat) -> Result<String> {
    let (days, time) = split_timestamp(local);
    let date = civil_from_days(days);
    let first = days_from_civil(Civil { month: 1, day: 1, ..date });
    let parts = DateTimeFields {
        year: i64::from(date.year),
        month: i64::from(date.month),
        day: i64::from(date.day),
        day_of_year: i64::from(days) - first + 1,
        days,
        hour: time / HOUR,
        minute: time / MINUTE % 60,
        second: time / SECOND % 60,
        micros: time % SECOND,
        is_interval: false,
        zone,
    };
    parts.write(format)
}

/// Formats an interval. Its hours may exceed a day, and it has no calendar fields.
pub fn interval_to_char(interval: Interval, format: &DateFormat) -> Result<String> {
    let (year, month) = (i64::from(interval.months / 12), i64::from(interval.months % 12));
    let parts = DateTimeFields {
        year,
        month,
        day: i64::from(interval.days),
        day_of_year: i64::from(interval.months) * 30 + i64::from(interval.days),
        days: 0,
        hour: interval.micros / HOUR,
        minute: interval.micros / MINUTE % 60,
        second: interval.micros / SECOND % 60,
        micros: interval.micros % SECOND,
        is_interval: true,
        zone: None,
    };
    parts.write(format)
}

/// Appends a number with zeros in front up to `width` digits; a minus is one more.
fn push_number(out: &mut String, number: i64, width: usize) {
    if number < 0 {
        out.push('-');
    }
    let mut digits = [b'0'; 20];
    let mut start = digits.len();
    let mut rest = number.unsigned_abs();
    while rest > 0 {
        start -= 1;
        digits[start] += (rest % 10) as u8;
        rest /= 10;
    }
    out.extend(digits[start.min(digits.len() - width.max(1))..].iter().copied().map(char::from));
}

/// Appends a name in the case of its pattern, with blanks behind it up to `width`.
fn push_name(out: &mut String, name: &str, width: usize, field: &FormatField) {
    let start = out.len();
    out.push_str(name);
    match field.case {
        LetterCase::Upper => out[start..].make_ascii_uppercase(),
        LetterCase::Title => {}
        LetterCase::Lower => out[start..].make_ascii_lowercase(),
    }
    if !field.fill && !field.local {
        out.extend(std::iter::repeat_n(' ', width.saturating_sub(name.len())));
    }
}

impl DateTimeFields<'_> {
    fn write(&self, format: &DateFormat) -> Result<String> {
        let mut out = String::with_capacity(USUAL_TEXT_BYTES);
        for node in &format.nodes {
            interrupt::spend(4)?;
            match node {
                FormatNode::Space(c) | FormatNode::Separator(c) | FormatNode::Text(c) => out.push(*c),
                FormatNode::Field(field) => {
                    let start = out.len();
                    self.write_field(field, &mut out)?;
                    if let Some(case) = field.ordinal
                        && field.pattern.is_digits()
                        && out.len() > start
                    {
                        out.push_str(ordinal_ending(&out[start..], case));
                    }
                }
            }
        }
        Ok(out)
    }

    /// The calendar year, which skips year 0.
    fn display_year(&self, year: i64) -> i64 {
        if !self.is_interval && year <= 0 { 1 - year } else { year }
    }

    fn write_field(&self, field: &FormatField, out: &mut String) -> Result<()> {
        let padded = |width: usize| if field.fill { 0 } else { width };
        match field.pattern {
            DatePattern::Half(points) => {
                let half = match (self.hour.rem_euclid(24) >= 12, points) {
                    (true, true) => "P.M.",
                    (true, false) => "PM",
                    (false, true) => "A.M.",
                    (false, false) => "AM",
                };
                push_name(out, half, 0, field);
            }
            DatePattern::Hour12 if self.hour % 12 == 0 => push_number(out, 12, 2),
            DatePattern::Hour12 => push_number(out, self.hour % 12, padded(2)),
            DatePattern::Hour24 => push_number(out, self.hour, padded(2)),
            DatePattern::Minute => push_number(out, self.minute, padded(2)),
            DatePattern::Second => push_number(out, self.second, padded(2)),
            DatePattern::Fraction(digits) => self.write_fraction(digits, out),
            DatePattern::Milliseconds => self.write_fraction(3, out),
            DatePattern::Microseconds => self.write_fraction(6, out),
            DatePattern::SecondsOfDay => push_number(out, self.hour * 3600 + self.minute * 60 + self.second, 0),
            DatePattern::Exact => {}
            DatePattern::Month => push_number(out, self.month, padded(2)),
            DatePattern::DayOfYear => push_number(out, self.day_of_year, padded(3)),
            // Negative days of intervals get no wider, unlike their months and hours.
            DatePattern::DayOfMonth => push_number(out, self.day, padded(2 - usize::from(self.day < 0))),
            DatePattern::Week => push_number(out, (self.day_of_year - 1) / 7 + 1, padded(2)),
            DatePattern::WeekOfMonth => push_number(out, (self.day - 1) / 7 + 1, 0),
            DatePattern::Quarter if self.month == 0 => {}
            DatePattern::Quarter => push_number(out, (self.month - 1) / 3 + 1, 0),
            DatePattern::RomanMonth => {
                if let Some(month) = self.roman_month() {
                    push_name(out, month, 4, field);
                }
            }
            DatePattern::Century => push_number(out, self.century(), padded(2)),
            DatePattern::YearWithComma => {
                let year = self.display_year(self.year);
                push_number(out, year / 1000, 0);
                out.push(',');
                push_number(out, (year % 1000).abs(), 3);
            }
            DatePattern::Year(digits) => self.write_year(self.year, digits, field, out),
            _ if self.is_interval => {
                let message = "invalid format specification for an interval value";
                return Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, message)
                    .with_hint("Intervals are not tied to specific calendar dates."));
            }
            DatePattern::Zone | DatePattern::ZoneHours | DatePattern::ZoneMinutes | DatePattern::Offset => {
                self.write_zone(field, out);
            }
            _ => self.write_calendar_field(field, out),
        }
        Ok(())
    }

    /// The minus of a negative fraction takes the place of a digit.
    fn write_fraction(&self, digits: u8, out: &mut String) {
        let fraction = self.micros / 10i64.pow(6 - u32::from(digits));
        push_number(out, fraction, usize::from(digits) - usize::from(fraction < 0));
    }

    /// Four digits stand for the whole year, and fewer for its last ones.
    fn write_year(&self, year: i64, digits: u8, field: &FormatField, out: &mut String) {
        let year = self.display_year(year);
        let shown = if digits == 4 { year } else { year % 10i64.pow(u32::from(digits)) };
        push_number(out, shown, if field.fill { 0 } else { usize::from(digits) });
    }

    /// Fields that an interval does not have.
    fn write_calendar_field(&self, field: &FormatField, out: &mut String) {
        let padded = |width: usize| if field.fill { 0 } else { width };
        let weekday = (self.days + 6).rem_euclid(7);
        let days_since_monday = i64::from((self.days + 5).rem_euclid(7));
        let week = || i64::from(iso_week(self.days).1);
        match field.pattern {
            DatePattern::Era(points) => {
                let era = match (self.year <= 0, points) {
                    (true, true) => "B.C.",
                    (true, false) => "BC",
                    (false, true) => "A.D.",
                    (false, false) => "AD",
                };
                push_name(out, era, 0, field);
            }
            DatePattern::MonthName => push_name(out, MONTHS[(self.month - 1) as usize], 9, field),
            DatePattern::MonthShort => push_name(out, &MONTHS[(self.month - 1) as usize][..3], 0, field),
            DatePattern::Day => push_name(out, DAYS[weekday as usize], 9, field),
            DatePattern::DayShort => push_name(out, &DAYS[weekday as usize][..3], 0, field),
            DatePattern::DayOfWeek => push_number(out, i64::from(weekday) + 1, 0),
            DatePattern::IsoDay => push_number(out, days_since_monday + 1, 0),
            DatePattern::IsoWeek => push_number(out, week(), padded(2)),
            DatePattern::IsoDayOfYear => push_number(out, (week() - 1) * 7 + days_since_monday + 1, padded(3)),
            DatePattern::IsoYear(digits) => self.write_year(i64::from(iso_week(self.days).0), digits, field, out),
            DatePattern::Julian => push_number(out, i64::from(self.days) + i64::from(EPOCH_JULIAN), 0),
            _ => {}
        }
    }

    /// A timestamp without a zone has no abbreviation, and the offset 0.
    fn write_zone(&self, field: &FormatField, out: &mut String) {
        if field.pattern == DatePattern::Zone {
            let name = self.zone.map(|(zone, at)| zone.abbreviation_at(at)).unwrap_or_default();
            out.push_str(&if field.case == LetterCase::Lower { name.to_lowercase() } else { name });
            return;
        }
        let offset = i64::from(self.zone.map_or(0, |(zone, at)| zone.offset_at(at)));
        let minutes = offset.abs() / 60 % 60;
        if field.pattern == DatePattern::ZoneMinutes {
            return push_number(out, minutes, 2);
        }
        let is_whole_offset = field.pattern == DatePattern::Offset;
        out.push(if offset < 0 { '-' } else { '+' });
        push_number(out, offset.abs() / 3600, if is_whole_offset && field.fill { 0 } else { 2 });
        if is_whole_offset && minutes != 0 {
            out.push(':');
            push_number(out, minutes, 2);
        }
    }

    fn century(&self) -> i64 {
        match self.year {
            year if self.is_interval => year / 100,
            year if year > 0 => (year - 1) / 100 + 1,
            year => year / 100 - 1,
        }
    }

    /// Twelve months of an interval are a year and no month: December.
    fn roman_month(&self) -> Option<&'static str> {
        if self.month == 0 && self.year == 0 {
            return None;
        }
        let place = match self.month {
            0 => 11,
            month if month < 0 => 12 + month - 1,
            month => month - 1,
        };
        ROMAN_MONTHS.get(usize::try_from(place).ok()?).copied()
    }
}

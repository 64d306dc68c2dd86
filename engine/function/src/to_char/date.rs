//! Dates, times and intervals by a format.

use super::picture::{DatePattern, FormatField, FormatNode, LetterCase, ordinal_ending, parse_format_nodes};
use quorate_types::datetime::{
    Civil, DAYS, EPOCH_JULIAN, HOUR, MINUTE, MONTHS, SECOND, civil_from_days, days_from_civil, iso_week,
    split_timestamp,
};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Interval, Zone, interrupt};

const ROMAN_MONTHS: [&str; 12] = ["I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"];

/// The fields that patterns show.
struct DateTimeFields {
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
    /// Abbreviation and seconds east; an interval has none, and no calendar either.
    zone: Option<(String, i32)>,
}

/// A local timestamp; `zone` is the zone and the instant, for patterns that show the offset.
pub fn moment_to_char(local: i64, zone: Option<(&Zone, i64)>, format: &str) -> Result<String> {
    let (days, time) = split_timestamp(local);
    let date = civil_from_days(days);
    let first = days_from_civil(Civil { month: 1, day: 1, ..date });
    let zone = zone.map_or((String::new(), 0), |(zone, at)| (zone.abbreviation_at(at), zone.offset_at(at)));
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
        zone: Some(zone),
    };
    parts.write(format)
}

/// Formats an interval. Its hours may exceed a day, and it has no calendar fields.
pub fn interval_to_char(interval: Interval, format: &str) -> Result<String> {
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
        zone: None,
    };
    parts.write(format)
}

/// With zeros in front up to `width` digits; a minus is one more.
fn zero_pad(number: i64, width: usize, fill: bool) -> String {
    let width = match (fill, number < 0) {
        (true, _) => 0,
        (false, true) => width + 1,
        (false, false) => width,
    };
    format!("{number:0width$}")
}

fn apply_case(name: &str, case: LetterCase) -> String {
    match case {
        LetterCase::Upper => name.to_uppercase(),
        LetterCase::Title => name.to_string(),
        LetterCase::Lower => name.to_lowercase(),
    }
}

impl DateTimeFields {
    fn write(&self, format: &str) -> Result<String> {
        let mut out = String::new();
        for node in parse_format_nodes(format)? {
            interrupt::spend(4)?;
            match node {
                FormatNode::Space(c) | FormatNode::Separator(c) | FormatNode::Text(c) => out.push(c),
                FormatNode::Field(field) => {
                    let text = self.format_field(&field)?;
                    out.push_str(&text);
                    if let Some(case) = field.ordinal.filter(|_| field.pattern.is_digits() && !text.is_empty()) {
                        out.push_str(ordinal_ending(&text, case));
                    }
                }
            }
        }
        Ok(out)
    }

    /// The calendar year, which skips year 0.
    fn display_year(&self, year: i64) -> i64 {
        if self.zone.is_some() && year <= 0 { 1 - year } else { year }
    }

    fn format_field(&self, field: &FormatField) -> Result<String> {
        let number = |value: i64, width: usize| zero_pad(value, width, field.fill);
        let plain = field.fill || field.local;
        let name = |name: &str, width: usize| {
            let width = if plain { 0 } else { width };
            format!("{:width$}", apply_case(name, field.case))
        };
        Ok(match field.pattern {
            DatePattern::Half(points) => {
                let half = match (self.hour.rem_euclid(24) >= 12, points) {
                    (true, true) => "P.M.",
                    (true, false) => "PM",
                    (false, true) => "A.M.",
                    (false, false) => "AM",
                };
                apply_case(half, field.case)
            }
            DatePattern::Hour12 if self.hour % 12 == 0 => number(12, 2),
            DatePattern::Hour12 => number(self.hour % 12, 2),
            DatePattern::Hour24 => number(self.hour, 2),
            DatePattern::Minute => number(self.minute, 2),
            DatePattern::Second => number(self.second, 2),
            DatePattern::Fraction(digits) => {
                let width = usize::from(digits);
                format!("{:0width$}", self.micros / 10i64.pow(6 - u32::from(digits)))
            }
            DatePattern::Milliseconds => format!("{:03}", self.micros / 1000),
            DatePattern::Microseconds => format!("{:06}", self.micros),
            DatePattern::SecondsOfDay => (self.hour * 3600 + self.minute * 60 + self.second).to_string(),
            DatePattern::Exact => String::new(),
            DatePattern::Month => number(self.month, 2),
            DatePattern::DayOfYear => number(self.day_of_year, 3),
            // Negative days of intervals get no wider, unlike their months and hours.
            DatePattern::DayOfMonth if field.fill => self.day.to_string(),
            DatePattern::DayOfMonth => format!("{:02}", self.day),
            DatePattern::Week => number((self.day_of_year - 1) / 7 + 1, 2),
            DatePattern::WeekOfMonth => ((self.day - 1) / 7 + 1).to_string(),
            DatePattern::Quarter if self.month == 0 => String::new(),
            DatePattern::Quarter => ((self.month - 1) / 3 + 1).to_string(),
            DatePattern::RomanMonth => self.roman_month().map_or_else(String::new, |month| name(month, 4)),
            DatePattern::Century => number(self.century(), 2),
            DatePattern::YearWithComma => {
                let year = self.display_year(self.year);
                format!("{},{:03}", year / 1000, (year % 1000).abs())
            }
            DatePattern::Year(4) => number(self.display_year(self.year), 4),
            DatePattern::Year(digits) => {
                number(self.display_year(self.year) % 10i64.pow(u32::from(digits)), usize::from(digits))
            }
            other => return self.format_calendar_field(other, field, &name),
        })
    }

    /// Fields that an interval does not have.
    fn format_calendar_field(
        &self,
        pattern: DatePattern,
        field: &FormatField,
        name: &dyn Fn(&str, usize) -> String,
    ) -> Result<String> {
        let Some((zone, offset)) = &self.zone else {
            let message = "invalid format specification for an interval value";
            return Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, message)
                .with_hint("Intervals are not tied to specific calendar dates."));
        };
        let number = |value: i64, width: usize| zero_pad(value, width, field.fill);
        let weekday = (self.days + 6).rem_euclid(7);
        let iso = || iso_week(self.days);
        let sign = if *offset < 0 { '-' } else { '+' };
        let (hours, minutes) = (offset.abs() / 3600, offset.abs() / 60 % 60);
        Ok(match pattern {
            DatePattern::Era(points) => {
                let era = match (self.year <= 0, points) {
                    (true, true) => "B.C.",
                    (true, false) => "BC",
                    (false, true) => "A.D.",
                    (false, false) => "AD",
                };
                apply_case(era, field.case)
            }
            DatePattern::MonthName => name(MONTHS[(self.month - 1) as usize], 9),
            DatePattern::MonthShort => name(&MONTHS[(self.month - 1) as usize][..3], 0),
            DatePattern::Day => name(DAYS[weekday as usize], 9),
            DatePattern::DayShort => name(&DAYS[weekday as usize][..3], 0),
            DatePattern::DayOfWeek => (weekday + 1).to_string(),
            DatePattern::IsoDay => (if weekday == 0 { 7 } else { weekday }).to_string(),
            DatePattern::IsoWeek => number(i64::from(iso().1), 2),
            DatePattern::IsoDayOfYear => {
                let monday = i64::from((self.days + 5).rem_euclid(7));
                number(i64::from(iso().1 - 1) * 7 + monday + 1, 3)
            }
            DatePattern::IsoYear(digits) => {
                let year = self.display_year(i64::from(iso().0));
                let cut = if digits == 4 { year } else { year % 10i64.pow(u32::from(digits)) };
                number(cut, usize::from(digits))
            }
            DatePattern::Julian => (i64::from(self.days) + i64::from(EPOCH_JULIAN)).to_string(),
            DatePattern::Zone => match field.case {
                LetterCase::Lower => zone.to_lowercase(),
                _ => zone.clone(),
            },
            DatePattern::ZoneHours => format!("{sign}{hours:02}"),
            DatePattern::ZoneMinutes => format!("{minutes:02}"),
            DatePattern::Offset => {
                let hours = if field.fill { hours.to_string() } else { format!("{hours:02}") };
                if minutes == 0 { format!("{sign}{hours}") } else { format!("{sign}{hours}:{minutes:02}") }
            }
            _ => String::new(),
        })
    }

    fn century(&self) -> i64 {
        match self.year {
            year if self.zone.is_none() => year / 100,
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

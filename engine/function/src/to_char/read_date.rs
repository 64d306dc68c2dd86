//! Dates and times read by a format.
//!
//! A number takes as many digits as its pattern has, or all there are if no digits follow in the format. One space or mark of
//! the format stands for any one of them in the text, or for none.

use super::picture::{DateFormat, DatePattern, FormatField, FormatNode};
use quorate_types::datetime::{
    Civil, DAY, DAYS, EPOCH_JULIAN, HOUR, MINUTE, MONTHS, SECOND, check_timestamp, civil_from_days, days_from_civil,
    days_in_month, round_micros, timestamp_out_of_range,
};
use quorate_types::error::{Error, Result, SqlState};

const ROMAN_MONTHS: [&str; 12] = ["XII", "XI", "X", "IX", "VIII", "VII", "VI", "V", "IV", "III", "II", "I"];

/// The result of reading a text.
#[derive(Clone, Copy, Debug)]
pub struct ParsedDateTime {
    /// The local timestamp.
    pub local: i64,
    /// Seconds east of UTC, if the format has them.
    pub offset: Option<i32>,
}

/// Which calendar the format counts in; they do not mix.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Calendar {
    Gregorian,
    IsoWeek,
}

/// Fields as they stand in the text; `None` if the format does not have them.
#[derive(Default)]
struct ParsedFields {
    calendar: Option<Calendar>,
    century: Option<i32>,
    year: Option<i32>,
    /// Digits of the year's pattern.
    year_digits: u8,
    before_christ: bool,
    month: Option<i32>,
    day: Option<i32>,
    day_of_year: Option<i32>,
    day_of_week: Option<i32>,
    week: Option<i32>,
    week_of_month: Option<i32>,
    julian: Option<i32>,
    hour: Option<i32>,
    twelve_hours: bool,
    afternoon: bool,
    minute: Option<i32>,
    second: Option<i32>,
    second_of_day: Option<i32>,
    millis: Option<i32>,
    micros: Option<i32>,
    /// Fractional digits of the second that FF1 to FF6 ask for.
    precision: Option<u8>,
    zone_negative: Option<bool>,
    zone_hours: i32,
    zone_minutes: i32,
}

struct DateReader<'a> {
    text: &'a str,
    at: usize,
    found: ParsedFields,
}

/// Reads `text` by `format`; SQLSTATE 22007 or 22008.
pub fn parse_datetime(text: &str, format: &DateFormat) -> Result<ParsedDateTime> {
    let mut reader = DateReader { text, at: 0, found: ParsedFields::default() };
    reader.run(&format.nodes)?;
    reader.found.into_datetime(text)
}

/// Reads as the SQL standard does: the text must have every part of the format and nothing else. Also returns whether
/// the format has a date and a time of day.
pub fn parse_datetime_strict(text: &str, format: &str) -> Result<(ParsedDateTime, bool, bool)> {
    let nodes = DateFormat::parse(format)?.nodes;
    let mut has_date = false;
    let mut has_time = false;
    let mut reader = DateReader { text, at: 0, found: ParsedFields::default() };
    let misfit =
        || Error::new(SqlState::INVALID_DATETIME_FORMAT, format!("\"{text}\" does not match the format \"{format}\""));
    for (place, node) in nodes.iter().enumerate() {
        let field = match node {
            FormatNode::Field(field) if !reader.rest().is_empty() => field,
            FormatNode::Space(c) | FormatNode::Separator(c) | FormatNode::Text(c) if reader.rest().starts_with(*c) => {
                reader.skip_one();
                continue;
            }
            _ => return Err(misfit()),
        };
        reader.read_field(field, is_followed_by_separator(field, nodes.get(place + 1)), false)?;
        match field.pattern {
            DatePattern::ZoneHours | DatePattern::ZoneMinutes => {}
            DatePattern::Half(_)
            | DatePattern::Hour12
            | DatePattern::Hour24
            | DatePattern::Minute
            | DatePattern::Second => has_time = true,
            DatePattern::Fraction(_)
            | DatePattern::Milliseconds
            | DatePattern::Microseconds
            | DatePattern::SecondsOfDay => has_time = true,
            _ => has_date = true,
        }
    }
    if !reader.rest().trim_ascii().is_empty() {
        return Err(misfit());
    }
    Ok((reader.found.into_datetime(text)?, has_date, has_time))
}

fn invalid_format_error(message: String, detail: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_DATETIME_FORMAT, message).with_detail(detail.into())
}

impl<'a> DateReader<'a> {
    fn rest(&self) -> &'a str {
        let text: &'a str = self.text;
        text.get(self.at..).unwrap_or("")
    }

    fn skip_one(&mut self) {
        self.at += self.rest().chars().next().map_or(0, char::len_utf8);
    }

    fn skip_spaces(&mut self) -> i64 {
        let rest = self.rest();
        let spaces = rest.len() - rest.trim_start_matches(|c: char| c.is_ascii_whitespace()).len();
        self.at += spaces;
        spaces as i64
    }

    fn run(&mut self, nodes: &[FormatNode]) -> Result<()> {
        let mut exact = false;
        // Characters that were skipped beyond those of the format: they may have been its text.
        let mut extra = 0i64;
        for (place, node) in nodes.iter().enumerate() {
            quorate_types::interrupt::spend(4)?;
            if self.rest().is_empty() {
                break;
            }
            let is_field = matches!(node, FormatNode::Field(field) if field.pattern != DatePattern::Exact);
            if !exact && (is_field || place == 0) {
                extra += self.skip_spaces();
            }
            match node {
                FormatNode::Space(_) | FormatNode::Separator(_) if !exact => match self.rest().chars().next() {
                    Some(c) if c.is_ascii_whitespace() || c.is_ascii_punctuation() => self.at += 1,
                    _ => extra -= 1,
                },
                FormatNode::Text(_) if !exact && extra > 0 => extra -= 1,
                FormatNode::Space(_) | FormatNode::Separator(_) | FormatNode::Text(_) => self.skip_one(),
                FormatNode::Field(field) if field.pattern == DatePattern::Exact => exact = true,
                FormatNode::Field(field) => {
                    let ends_itself = is_followed_by_separator(field, nodes.get(place + 1));
                    self.read_field(field, ends_itself, extra > 0)?;
                    if !exact {
                        extra = self.skip_spaces();
                    }
                }
            }
        }
        Ok(())
    }

    fn read_field(&mut self, field: &FormatField, open: bool, skipped: bool) -> Result<()> {
        self.check_calendar(field.pattern)?;
        let width = field.name.len();
        match field.pattern {
            DatePattern::Half(points) => {
                let words = if points { ["a.m.", "p.m."] } else { ["am", "pm"] };
                (self.found.afternoon, self.found.twelve_hours) = (self.name(field, &words)? == 1, true);
            }
            DatePattern::Era(points) => {
                let words = if points { ["a.d.", "b.c."] } else { ["ad", "bc"] };
                self.found.before_christ = self.name(field, &words)? == 1;
            }
            DatePattern::MonthName => self.found.month = Some(self.name(field, &MONTHS)? as i32 + 1),
            DatePattern::MonthShort => {
                self.found.month = Some(self.name(field, &MONTHS.map(|name| &name[..3]))? as i32 + 1)
            }
            DatePattern::RomanMonth => self.found.month = Some(12 - self.name(field, &ROMAN_MONTHS)? as i32),
            DatePattern::Day => self.found.day_of_week = Some(self.name(field, &DAYS)? as i32 + 1),
            DatePattern::DayShort => {
                self.found.day_of_week = Some(self.name(field, &DAYS.map(|name| &name[..3]))? as i32 + 1);
            }
            DatePattern::Zone | DatePattern::Offset => {
                let message = format!("formatting field \"{}\" is only supported in to_char", field.name);
                return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
            DatePattern::ZoneHours => {
                let before = self.text.as_bytes().get(self.at.wrapping_sub(1));
                let negative = match self.rest().as_bytes().first() {
                    Some(sign @ (b'+' | b'-' | b' ')) => {
                        self.at += 1;
                        *sign == b'-'
                    }
                    // The sign may have been taken for a mark of the format.
                    _ => skipped && before == Some(&b'-'),
                };
                self.found.zone_negative = Some(negative);
                self.found.zone_hours = self.read_number(field, 2, open)?.0;
            }
            DatePattern::ZoneMinutes => {
                self.found.zone_negative.get_or_insert(false);
                self.found.zone_minutes = self.read_number(field, 2, open)?.0;
            }
            DatePattern::YearWithComma => self.read_year_with_comma()?,
            DatePattern::Year(digits) | DatePattern::IsoYear(digits) => {
                let (year, length) = self.read_number(field, usize::from(digits), open)?;
                let year = if digits < 4 && length < 4 { complete_partial_year(year) } else { year };
                self.found.year_digits = digits;
                set(&mut self.found.year, year, field)?;
            }
            _ => return self.read_numeric_field(field, width, open),
        }
        Ok(())
    }

    fn read_numeric_field(&mut self, field: &FormatField, width: usize, open: bool) -> Result<()> {
        let width = match field.pattern {
            DatePattern::Hour24 | DatePattern::Hour12 => 2,
            DatePattern::Milliseconds | DatePattern::IsoDayOfYear => 3,
            DatePattern::Microseconds => 6,
            DatePattern::Fraction(digits) => usize::from(digits),
            DatePattern::IsoDay => 1,
            _ => width,
        };
        let (number, length) = self.read_number(field, width, open)?;
        let found = &mut self.found;
        // 5 is half a second, and 005 five milliseconds.
        let scaled = |digits: usize| number.saturating_mul(10i32.pow(digits.saturating_sub(length).min(6) as u32));
        let slot = match field.pattern {
            DatePattern::Hour24 => &mut found.hour,
            DatePattern::Hour12 => {
                found.twelve_hours = true;
                &mut found.hour
            }
            DatePattern::Minute => &mut found.minute,
            DatePattern::Second => &mut found.second,
            DatePattern::SecondsOfDay => &mut found.second_of_day,
            DatePattern::Milliseconds => return set(&mut found.millis, scaled(3), field),
            DatePattern::Fraction(digits) => {
                found.precision = Some(digits);
                return set(&mut found.micros, scaled(6), field);
            }
            DatePattern::Microseconds => return set(&mut found.micros, scaled(6), field),
            DatePattern::Month => &mut found.month,
            DatePattern::DayOfMonth => &mut found.day,
            DatePattern::DayOfYear | DatePattern::IsoDayOfYear => &mut found.day_of_year,
            DatePattern::DayOfWeek => &mut found.day_of_week,
            // Monday is 1 here and 2 there.
            DatePattern::IsoDay => return set(&mut found.day_of_week, number % 7 + 1, field),
            DatePattern::Week | DatePattern::IsoWeek => &mut found.week,
            DatePattern::WeekOfMonth => &mut found.week_of_month,
            DatePattern::Century => &mut found.century,
            DatePattern::Julian => &mut found.julian,
            // A quarter says nothing that a date needs.
            _ => return Ok(()),
        };
        set(slot, number, field)
    }

    fn check_calendar(&mut self, pattern: DatePattern) -> Result<()> {
        let calendar = match pattern {
            DatePattern::IsoDay | DatePattern::IsoDayOfYear | DatePattern::IsoWeek | DatePattern::IsoYear(_) => {
                Calendar::IsoWeek
            }
            DatePattern::Century
            | DatePattern::DayOfYear
            | DatePattern::DayOfMonth
            | DatePattern::DayOfWeek
            | DatePattern::Month
            | DatePattern::MonthName
            | DatePattern::MonthShort
            | DatePattern::RomanMonth
            | DatePattern::Week
            | DatePattern::WeekOfMonth
            | DatePattern::YearWithComma
            | DatePattern::Year(_) => Calendar::Gregorian,
            _ => return Ok(()),
        };
        if *self.found.calendar.get_or_insert(calendar) == calendar {
            return Ok(());
        }
        Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, "invalid combination of date conventions")
            .with_hint("Do not mix Gregorian and ISO week date conventions in a formatting template."))
    }

    /// The index of the name that the text continues with.
    fn name(&mut self, field: &FormatField, names: &[&str]) -> Result<usize> {
        let rest = self.rest();
        let begins = |name: &&str| rest.get(..name.len()).is_some_and(|head| head.eq_ignore_ascii_case(name));
        let Some(place) = names.iter().position(begins) else {
            let end = rest.find(|c: char| c.is_ascii_whitespace()).unwrap_or(rest.len());
            let message = format!("invalid value \"{}\" for \"{}\"", &rest[..end], pattern_spelling(field));
            return Err(invalid_format_error(
                message,
                "The given value did not match any of the allowed values for this field.",
            ));
        };
        self.at += names[place].len();
        Ok(place)
    }

    /// A number and how many characters it took.
    fn read_number(&mut self, field: &FormatField, width: usize, open: bool) -> Result<(i32, usize)> {
        let start = self.rest().trim_start_matches(|c: char| c.is_ascii_whitespace());
        self.at = self.text.len() - start.len();
        let taken = start.char_indices().nth(width).map_or(start, |(end, _)| &start[..end]);
        let source = if open { start } else { taken };
        if !open && taken.chars().count() < width {
            let left = taken.chars().count();
            let message = format!("source string too short for \"{}\" formatting field", pattern_spelling(field));
            return Err(invalid_format_error(
                message,
                format!("Field requires {width} characters, but only {left} remain."),
            )
            .with_hint(FIXED_WIDTH_HINT));
        }
        let sign = usize::from(source.starts_with(['+', '-']));
        let digits = source[sign..].bytes().take_while(u8::is_ascii_digit).count();
        let length = if digits == 0 { 0 } else { sign + digits };
        let message = || format!("invalid value \"{taken}\" for \"{}\"", pattern_spelling(field));
        if length == 0 {
            return Err(invalid_format_error(message(), "Value must be an integer."));
        }
        if !open && length < width {
            let detail = format!("Field requires {width} characters, but only {length} could be parsed.");
            return Err(invalid_format_error(message(), detail).with_hint(FIXED_WIDTH_HINT));
        }
        let number = source[..length].parse::<i32>().map_err(|_| {
            let message = format!("value for \"{}\" in source string is out of range", pattern_spelling(field));
            Error::new(SqlState::DATETIME_FIELD_OVERFLOW, message)
                .with_detail("Value must be in the range -2147483648 to 2147483647.")
        })?;
        self.at += length;
        if field.ordinal.is_some() {
            self.at = (self.at + 2).min(self.text.len());
            while !self.text.is_char_boundary(self.at) {
                self.at += 1;
            }
        }
        Ok((number, length))
    }

    /// `2,024`
    fn read_year_with_comma(&mut self) -> Result<()> {
        let rest = self.rest();
        let parsed = rest.split_once(',').and_then(|(thousands, rest)| {
            let length = rest.bytes().take(3).take_while(u8::is_ascii_digit).count();
            let (thousands, years) = (thousands.trim().parse::<i32>().ok()?, rest[..length].parse::<i32>().ok()?);
            Some((thousands.checked_mul(1000)?.checked_add(years)?, rest.len() - length))
        });
        let Some((year, left)) = parsed else {
            return Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, "invalid input string for \"Y,YYY\""));
        };
        (self.found.year, self.found.year_digits) = (Some(year), 4);
        self.at = self.text.len() - left;
        Ok(())
    }
}

const FIXED_WIDTH_HINT: &str = "If your source string is not fixed-width, try using the \"FM\" modifier.";

/// The pattern as the format has it.
fn pattern_spelling(field: &FormatField) -> String {
    if field.case == super::picture::LetterCase::Lower { field.name.to_lowercase() } else { field.name.to_string() }
}

/// Whether no digit can follow a number, so that it may be of any length.
fn is_followed_by_separator(field: &FormatField, next: Option<&FormatNode>) -> bool {
    field.fill
        || field.ordinal.is_some()
        || match next {
            None => true,
            Some(FormatNode::Field(next)) => !next.pattern.is_digits(),
            Some(FormatNode::Text(c)) => !c.is_ascii_digit(),
            Some(_) => true,
        }
}

fn set(slot: &mut Option<i32>, number: i32, field: &FormatField) -> Result<()> {
    if slot.is_some_and(|before| before != number) {
        let message = format!("conflicting values for \"{}\" field in formatting string", pattern_spelling(field));
        return Err(invalid_format_error(
            message,
            "This value contradicts a previous setting for the same field type.",
        ));
    }
    *slot = Some(number);
    Ok(())
}

/// The year with these last digits that is nearest to 2020.
fn complete_partial_year(year: i32) -> i32 {
    match year {
        0..70 => year + 2000,
        70..100 => year + 1900,
        100..520 => year + 2000,
        520..1000 => year + 1000,
        year => year,
    }
}

impl ParsedFields {
    fn into_datetime(mut self, text: &str) -> Result<ParsedDateTime> {
        let time = self.time(text)?;
        let date = self.date(text)?;
        let local = days_from_civil(date).checked_mul(DAY).and_then(|midnight| midnight.checked_add(time));
        let local = local.and_then(check_timestamp).ok_or_else(timestamp_out_of_range)?;
        let offset = match self.zone_negative {
            None => None,
            Some(_) if !(0..=15).contains(&self.zone_hours) || !(0..60).contains(&self.zone_minutes) => {
                return Err(overflow_error(text));
            }
            Some(negative) => {
                let seconds = self.zone_hours * 3600 + self.zone_minutes * 60;
                Some(if negative { -seconds } else { seconds })
            }
        };
        Ok(ParsedDateTime { local: round_micros(local, self.precision.unwrap_or(6)), offset })
    }

    fn time(&self, text: &str) -> Result<i64> {
        let of_day = self.second_of_day.unwrap_or(0);
        let mut hour = self.hour.unwrap_or(of_day / 3600);
        let (minute, second) = (self.minute.unwrap_or(of_day / 60 % 60), self.second.unwrap_or(of_day % 60));
        if self.twelve_hours {
            if !(1..=12).contains(&hour) {
                let message = format!("hour \"{hour}\" is invalid for the 12-hour clock");
                return Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, message)
                    .with_hint("Use the 24-hour clock, or give an hour between 1 and 12."));
            }
            hour = hour % 12 + if self.afternoon { 12 } else { 0 };
        }
        let micros = i64::from(self.millis.unwrap_or(0)) * 1000 + i64::from(self.micros.unwrap_or(0));
        let in_range = (0..24).contains(&hour) && (0..60).contains(&minute) && (0..60).contains(&second);
        if !in_range || !(0..SECOND).contains(&micros) {
            return Err(overflow_error(text));
        }
        Ok(i64::from(hour) * HOUR + i64::from(minute) * MINUTE + i64::from(second) * SECOND + micros)
    }

    /// The year in astronomical counting, 0 being 1 BC; 0 as well if nothing says which.
    fn year(&mut self) -> i32 {
        let century = self.century.map(|century| if self.before_christ { -century } else { century });
        match (self.year.filter(|year| *year != 0), century.filter(|century| *century != 0)) {
            (Some(year), Some(century)) if self.year_digits <= 2 => match (year % 100, century >= 0) {
                (0, true) => century * 100,
                (0, false) => century * 100 + 1,
                (year, true) => year + (century - 1) * 100,
                (year, false) => (century + 1) * 100 - year + 1,
            },
            (Some(year), _) => {
                let year = if self.before_christ { -year } else { year };
                if year < 0 { year + 1 } else { year }
            }
            (None, Some(century)) if century >= 0 => (century - 1) * 100 + 1,
            (None, Some(century)) => century * 100 + 1,
            (None, None) => 0,
        }
    }

    fn date(&mut self, text: &str) -> Result<Civil> {
        let year = self.year();
        let mut date = Civil { year, month: 1, day: 1 };
        let of_days = |days: i64| i32::try_from(days).map(civil_from_days).map_err(|_| overflow_error(text));
        if let Some(julian) = self.julian {
            date = of_days(i64::from(julian) - i64::from(EPOCH_JULIAN))?;
        }
        let monday = |year: i32| {
            let january = days_from_civil(Civil { year, month: 1, day: 4 });
            january - (january + 5).rem_euclid(7)
        };
        let is_iso = self.calendar == Some(Calendar::IsoWeek);
        if let Some(week) = self.week.filter(|week| *week != 0) {
            if is_iso {
                // Sunday is the last day of such a week.
                let day = self.day_of_week.map_or(0, |day| if day > 1 { day - 2 } else { 6 });
                date = of_days(monday(year) + i64::from(week - 1) * 7 + i64::from(day))?;
            } else {
                self.day_of_year = Some((week - 1) * 7 + 1);
            }
        }
        if let Some(week) = self.week_of_month {
            self.day = Some((week - 1) * 7 + 1);
        }
        date.day = self.day.unwrap_or(date.day);
        date.month = self.month.unwrap_or(date.month);
        if let Some(day) = self.day_of_year.filter(|_| date.month <= 1 || date.day <= 1) {
            if year == 0 && !self.before_christ {
                let message = "cannot calculate day of year without year information";
                return Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, message));
            }
            let start = if is_iso { monday(year) } else { days_from_civil(Civil { year, month: 1, day: 1 }) };
            let found = of_days(start + i64::from(day) - 1)?;
            if found.year != year && !is_iso {
                return Err(overflow_error(text));
            }
            date = found;
        }
        let in_range = (1..=12).contains(&date.month) && (1..=days_in_month(date.year, date.month)).contains(&date.day);
        if in_range { Ok(date) } else { Err(overflow_error(text)) }
    }
}

fn overflow_error(text: &str) -> Error {
    Error::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("date/time field value out of range: \"{text}\""))
}

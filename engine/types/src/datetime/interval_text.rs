//! Intervals as text: PostgreSQL's four styles, all of which are read whatever the session writes.
//!
//! ```text
//!  postgres           1 year 2 mons 3 days 04:05:06.7        sql_standard   +1-2 +3 +4:05:06.7
//!  postgres_verbose   @ 1 year 2 mons 3 days 4 hours ago     iso_8601       P1Y2M3DT4H5M6.7S
//! ```
//! Fields are read from the right, because a number without unit takes its meaning from what follows it.

use super::fields::micros_of_fraction;
use super::format::write_seconds;
use super::interval_fields::IntervalFields;
use super::scan::{DateField, FieldKind, scan};
use super::{DAY, HOUR, Interval, MINUTE, SECOND, interval_out_of_range};
use crate::IntervalStyle;
use crate::error::{Error, Result, SqlState};
use std::fmt::Write;

/// The parts of an interval that are written, each with its sign.
struct IntervalParts {
    years: i32,
    months: i32,
    days: i32,
    hours: i64,
    minutes: i64,
    /// Seconds, in microseconds.
    micros: i64,
}

impl Interval {
    /// Appends the interval in a style.
    pub fn write(self, style: IntervalStyle, out: &mut String) {
        if self.is_infinite() {
            return out.push_str(if self.months > 0 { "infinity" } else { "-infinity" });
        }
        let parts = IntervalParts {
            years: self.months / 12,
            months: self.months % 12,
            days: self.days,
            hours: self.micros / HOUR,
            minutes: self.micros / MINUTE % 60,
            micros: self.micros % MINUTE,
        };
        match style {
            IntervalStyle::Postgres => self.write_postgres(out),
            IntervalStyle::PostgresVerbose => parts.write_verbose(out),
            IntervalStyle::SqlStandard => self.write_standard(&parts, out),
            IntervalStyle::Iso8601 => parts.write_iso(out),
        }
    }

    /// `1 year 2 mons -3 days +04:05:06`
    fn write_postgres(self, out: &mut String) {
        let start = out.len();
        let mut negative_before = false;
        let parts = [(self.months / 12, "year"), (self.months % 12, "mon"), (self.days, "day")];
        for (count, unit) in parts {
            if count == 0 {
                continue;
            }
            let space = if out.len() > start { " " } else { "" };
            let plus = if negative_before && count > 0 { "+" } else { "" };
            let plural = if count == 1 { "" } else { "s" };
            append(out, format_args!("{space}{plus}{count} {unit}{plural}"));
            negative_before = count < 0;
        }
        if out.len() > start && self.micros == 0 {
            return;
        }
        if out.len() > start {
            out.push(' ');
        }
        if self.micros < 0 {
            out.push('-');
        } else if negative_before {
            out.push('+');
        }
        let time = self.micros.unsigned_abs();
        append(out, format_args!("{:02}:{:02}:", time / HOUR as u64, time / MINUTE as u64 % 60));
        write_seconds((time % MINUTE as u64) as i64, out);
    }

    /// `1-2` or `3 4:05:06`; with both kinds of fields or both signs, every part has its sign.
    fn write_standard(self, parts: &IntervalParts, out: &mut String) {
        let signs = [i64::from(self.months), i64::from(self.days), self.micros];
        let (negative, positive) = (signs.iter().any(|part| *part < 0), signs.iter().any(|part| *part > 0));
        let (has_months, has_days) = (self.months != 0, self.days != 0 || self.micros != 0);
        if !negative && !positive {
            return out.push('0');
        }
        let (years, months, days) = (parts.years.unsigned_abs(), parts.months.unsigned_abs(), self.days.unsigned_abs());
        if (negative && positive) || (has_months && has_days) {
            let sign = |part: i64| if part < 0 { '-' } else { '+' };
            let [month_sign, day_sign, time_sign] = signs.map(sign);
            append(out, format_args!("{month_sign}{years}-{months} {day_sign}{days} {time_sign}"));
            return parts.write_clock(out);
        }
        if negative {
            out.push('-');
        }
        if has_months {
            return append(out, format_args!("{years}-{months}"));
        }
        if days != 0 {
            append(out, format_args!("{days} "));
        }
        parts.write_clock(out);
    }

    /// Reads an interval; SQLSTATE 22007, 22008 or 22015.
    pub fn parse(text: &str) -> Result<Interval> {
        Interval::parse_as(text, None, IntervalStyle::Postgres)
    }

    /// Like [`Interval::parse`], for a type that keeps some fields only, in a session's style.
    pub fn parse_as(text: &str, fields: Option<IntervalFields>, style: IntervalStyle) -> Result<Interval> {
        let word = text.trim_ascii();
        if word.strip_prefix(['+', '-']).unwrap_or(word).eq_ignore_ascii_case("infinity") {
            return Ok(Interval::infinite(!word.starts_with('-')));
        }
        let parsed = match parse_fields(text, fields, style) {
            Err(IntervalParseError::Format) if text.trim_start().starts_with('P') => parse_iso(text.trim()),
            other => other,
        };
        let interval = parsed.map_err(|fault| match fault {
            IntervalParseError::Format => Error::new(
                SqlState::INVALID_DATETIME_FORMAT,
                format!("invalid input syntax for type interval: \"{text}\""),
            ),
            IntervalParseError::OutOfRange => interval_out_of_range(),
            IntervalParseError::Overflow => {
                Error::new(SqlState::INTERVAL_FIELD_OVERFLOW, format!("interval field value out of range: \"{text}\""))
            }
        })?;
        Ok(fields.map_or(interval, |fields| fields.restrict(interval)))
    }
}

impl IntervalParts {
    /// `4:05:06.7` without sign.
    fn write_clock(&self, out: &mut String) {
        append(out, format_args!("{}:{:02}:", self.hours.unsigned_abs(), self.minutes.unsigned_abs()));
        write_seconds(self.micros.abs(), out);
    }

    /// `@ 1 day 2 hours`; the first part decides whether the whole is `ago`.
    fn write_verbose(&self, out: &mut String) {
        out.push('@');
        let mut ago = None;
        let units = [
            (i64::from(self.years), "year"),
            (i64::from(self.months), "mon"),
            (i64::from(self.days), "day"),
            (self.hours, "hour"),
            (self.minutes, "min"),
        ];
        for (count, unit) in units.into_iter().filter(|(count, _)| *count != 0) {
            let count = if *ago.get_or_insert(count < 0) { -i128::from(count) } else { i128::from(count) };
            append(out, format_args!(" {count} {unit}{}", if count == 1 { "" } else { "s" }));
        }
        if self.micros != 0 {
            let is_ago = *ago.get_or_insert(self.micros < 0);
            out.push_str(if is_ago == (self.micros < 0) { " " } else { " -" });
            write_unpadded_seconds(self.micros, out);
            out.push_str(if self.micros.abs() == SECOND { " sec" } else { " secs" });
        }
        match ago {
            None => out.push_str(" 0"),
            Some(true) => out.push_str(" ago"),
            Some(false) => {}
        }
    }

    fn write_iso(&self, out: &mut String) {
        let start = out.len();
        out.push('P');
        let mut part = |count: i64, letter: char| {
            if count != 0 {
                append(out, format_args!("{count}{letter}"));
            }
        };
        part(i64::from(self.years), 'Y');
        part(i64::from(self.months), 'M');
        part(i64::from(self.days), 'D');
        if self.hours != 0 || self.minutes != 0 || self.micros != 0 {
            out.push('T');
            for (count, letter) in [(self.hours, 'H'), (self.minutes, 'M')] {
                if count != 0 {
                    append(out, format_args!("{count}{letter}"));
                }
            }
            if self.micros != 0 {
                out.push_str(if self.micros < 0 { "-" } else { "" });
                write_unpadded_seconds(self.micros, out);
                out.push('S');
            }
        }
        if out.len() == start + 1 {
            out.push_str("T0S");
        }
    }
}

/// Seconds without sign and without a leading zero.
fn write_unpadded_seconds(micros: i64, out: &mut String) {
    let start = out.len();
    write_seconds(micros.abs(), out);
    if out[start..].starts_with('0') {
        out.remove(start);
    }
}

fn append(out: &mut String, text: std::fmt::Arguments<'_>) {
    let written = out.write_fmt(text);
    assert!(written.is_ok(), "writing to a String never fails");
}

#[derive(Debug)]
enum IntervalParseError {
    Format,
    /// A single field overflows.
    Overflow,
    /// The sum of the fields overflows.
    OutOfRange,
}

/// A sum that notes overflow at the end, in parts wide enough for any text.
#[derive(Default)]
struct IntervalAccumulator {
    months: i128,
    days: i128,
    micros: i128,
    /// Bits of the fields that were given: each may occur once.
    seen: u16,
}

/// A decimal number of a text: sign, integer part and fraction.
#[derive(Clone, Copy)]
struct DecimalAmount {
    negative: bool,
    whole: i64,
    fraction: f64,
}

impl DecimalAmount {
    /// `digits [. digits]`
    fn parse(negative: bool, digits: &str) -> Result<DecimalAmount, IntervalParseError> {
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let numeric = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
        if !numeric(whole) || !numeric(fraction) || whole.len() + fraction.len() == 0 {
            return Err(IntervalParseError::Format);
        }
        let whole = if whole.is_empty() { 0 } else { whole.parse().map_err(|_| IntervalParseError::Overflow)? };
        let fraction = format!("0.{fraction}0").parse().map_err(|_| IntervalParseError::Format)?;
        Ok(DecimalAmount { negative, whole, fraction })
    }

    fn apply_sign(self, value: i128) -> i128 {
        if self.negative { -value } else { value }
    }
}

/// Units in microseconds, days or months.
#[derive(Clone, Copy)]
enum IntervalUnit {
    Micros(i64),
    Days(i64),
    Months(i64),
}

fn unit_of(word: &str) -> Option<IntervalUnit> {
    Some(match word {
        "microsecond" | "microseconds" | "us" | "usec" | "usecs" | "usecond" | "useconds" => IntervalUnit::Micros(1),
        "millisecond" | "milliseconds" | "ms" | "msec" | "msecs" | "msecond" | "mseconds" => IntervalUnit::Micros(1000),
        "s" | "sec" | "secs" | "second" | "seconds" => IntervalUnit::Micros(SECOND),
        "m" | "min" | "mins" | "minute" | "minutes" => IntervalUnit::Micros(MINUTE),
        "h" | "hr" | "hrs" | "hour" | "hours" => IntervalUnit::Micros(HOUR),
        "d" | "day" | "days" => IntervalUnit::Days(1),
        "w" | "week" | "weeks" => IntervalUnit::Days(7),
        "mon" | "mons" | "month" | "months" => IntervalUnit::Months(1),
        "y" | "yr" | "yrs" | "year" | "years" => IntervalUnit::Months(12),
        "dec" | "decs" | "decade" | "decades" => IntervalUnit::Months(120),
        "c" | "cent" | "century" | "centuries" => IntervalUnit::Months(1200),
        "mil" | "mils" | "millennia" | "millennium" => IntervalUnit::Months(12_000),
        _ => return None,
    })
}

/// The bits of [`IntervalAccumulator::seen`] that hours, minutes and seconds take.
const TIME_FIELDS_MASK: u16 = 0b1_1111;
/// The bits of years and months.
const YEAR_MONTH_FIELDS_MASK: u16 = 0b1_1000_0000;

/// The bit of a unit.
fn field_bit(unit: &IntervalUnit) -> u16 {
    let position = match unit {
        IntervalUnit::Micros(1) => 0,
        IntervalUnit::Micros(1000) => 1,
        IntervalUnit::Micros(SECOND) => 2,
        IntervalUnit::Micros(MINUTE) => 3,
        IntervalUnit::Micros(_) => 4,
        IntervalUnit::Days(1) => 5,
        IntervalUnit::Days(_) => 6,
        IntervalUnit::Months(1) => 7,
        IntervalUnit::Months(12) => 8,
        IntervalUnit::Months(120) => 9,
        IntervalUnit::Months(1200) => 10,
        IntervalUnit::Months(_) => 11,
    };
    1 << position
}

impl IntervalAccumulator {
    fn mark_fields_seen(&mut self, fields: u16) -> Result<(), IntervalParseError> {
        if self.seen & fields != 0 {
            return Err(IntervalParseError::Format);
        }
        self.seen |= fields;
        Ok(())
    }

    fn add(&mut self, amount: DecimalAmount, unit: IntervalUnit) -> Result<(), IntervalParseError> {
        self.mark_fields_seen(field_bit(&unit))?;
        if !matches!(unit, IntervalUnit::Micros(_)) && amount.whole > i64::from(i32::MAX) + i64::from(amount.negative) {
            return Err(IntervalParseError::Overflow);
        }
        match unit {
            IntervalUnit::Micros(micros) => {
                let fraction = (amount.fraction * micros as f64).round_ties_even() as i128;
                self.micros += amount.apply_sign(i128::from(amount.whole) * i128::from(micros) + fraction);
            }
            IntervalUnit::Days(days) => {
                self.days += amount.apply_sign(i128::from(amount.whole) * i128::from(days));
                self.add_days(amount, amount.fraction * days as f64);
            }
            IntervalUnit::Months(months) => {
                self.months += amount.apply_sign(i128::from(amount.whole) * i128::from(months));
                let fraction = amount.fraction * months as f64;
                if months == 1 {
                    self.add_days(amount, (fraction.fract() * 30.0 * 1e9).round() / 1e9);
                } else {
                    self.months += amount.apply_sign(fraction.round_ties_even() as i128);
                }
            }
        }
        Ok(())
    }

    /// Adds a fraction of days, its own fraction as time.
    fn add_days(&mut self, amount: DecimalAmount, days: f64) {
        self.days += amount.apply_sign(days.trunc() as i128);
        self.micros += amount.apply_sign((days.fract() * DAY as f64).round_ties_even() as i128);
    }

    fn into_interval(self, ago: bool) -> Result<Interval, IntervalParseError> {
        let sign = if ago { -1 } else { 1 };
        Ok(Interval {
            months: i32::try_from(sign * self.months).map_err(|_| IntervalParseError::OutOfRange)?,
            days: i32::try_from(sign * self.days).map_err(|_| IntervalParseError::Overflow)?,
            micros: i64::try_from(sign * self.micros).map_err(|_| IntervalParseError::OutOfRange)?,
        })
    }
}

/// `[@] {amount unit | y-m | [d] h:m[:s]} [ago]`
fn parse_fields(
    text: &str,
    fields: Option<IntervalFields>,
    style: IntervalStyle,
) -> Result<Interval, IntervalParseError> {
    let pieces = scan(text).ok_or(IntervalParseError::Format)?;
    let mut sum = IntervalAccumulator::default();
    let mut ago = false;
    // The unit of a number that has none of its own.
    let mut unit =
        unit_of(fields.map_or("second", IntervalFields::smallest_field)).ok_or(IntervalParseError::Format)?;
    // In the standard, the sign in front is that of the whole, unless others have signs of their own.
    let signed = |piece: &DateField<'_>| matches!(piece.kind, FieldKind::Signed | FieldKind::SignedWord);
    let leads = pieces.first().is_some_and(|first| signed(first) && first.negative);
    let all_negative = style == IntervalStyle::SqlStandard && leads && !pieces.iter().skip(1).any(signed);
    for piece in pieces.iter().rev() {
        let piece = &DateField { negative: piece.negative || all_negative, ..*piece };
        match piece.kind {
            FieldKind::Word if piece.text.eq_ignore_ascii_case("ago") => ago = true,
            FieldKind::Word => unit = unit_of(&piece.text.to_ascii_lowercase()).ok_or(IntervalParseError::Format)?,
            FieldKind::SignedWord => return Err(IntervalParseError::Format),
            FieldKind::Time | FieldKind::Signed if piece.text.contains(':') => {
                sum.mark_fields_seen(TIME_FIELDS_MASK)?;
                let micros = parse_time_field(piece.text, fields.is_some_and(IntervalFields::is_minute_to_second))?;
                sum.micros += if piece.negative { -micros } else { micros };
                unit = IntervalUnit::Days(1);
            }
            _ => unit = add_number_field(&mut sum, piece, unit)?,
        }
    }
    if sum.seen == 0 {
        return Err(IntervalParseError::Format);
    }
    sum.into_interval(ago)
}

/// A number, or `years-months`; returns the unit of a number before it that has none.
fn add_number_field(
    sum: &mut IntervalAccumulator,
    piece: &DateField<'_>,
    unit: IntervalUnit,
) -> Result<IntervalUnit, IntervalParseError> {
    if let Some((years, months)) = piece.text.split_once('-') {
        let number = |part: &str| match part.bytes().all(|byte| byte.is_ascii_digit()) && !part.is_empty() {
            true => part.parse::<i32>().map_err(|_| IntervalParseError::Overflow),
            false => Err(IntervalParseError::Format),
        };
        let (years, months) = (number(years)?, number(months)?);
        if months > 11 {
            return Err(IntervalParseError::Overflow);
        }
        sum.mark_fields_seen(YEAR_MONTH_FIELDS_MASK)?;
        let total = i128::from(years) * 12 + i128::from(months);
        sum.months += if piece.negative { -total } else { total };
        return Ok(IntervalUnit::Months(1));
    }
    sum.add(DecimalAmount::parse(piece.negative, piece.text)?, unit)?;
    Ok(if matches!(unit, IntervalUnit::Micros(HOUR)) { IntervalUnit::Days(1) } else { unit })
}

/// `hh:mm[:ss[.ffffff]]`; hours may exceed 24. `mm:ss.f` with a fraction is minutes and seconds.
fn parse_time_field(text: &str, minute_first: bool) -> Result<i128, IntervalParseError> {
    let (digits, fraction) = text.split_once('.').unwrap_or((text, ""));
    let parts: Vec<i64> = digits
        .split(':')
        .map(|part| {
            let numeric = !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
            if numeric {
                part.parse().map_err(|_| IntervalParseError::Overflow)
            } else {
                Err(IntervalParseError::Format)
            }
        })
        .collect::<Result<_, _>>()?;
    let (hour, minute, second) = match (parts.as_slice(), text.contains('.') || minute_first) {
        ([hour, minute], false) => (*hour, *minute, 0),
        ([minute, second], true) => (0, *minute, *second),
        ([hour, minute, second], _) => (*hour, *minute, *second),
        _ => return Err(IntervalParseError::Format),
    };
    if minute > 59 || second > 59 {
        return Err(IntervalParseError::Overflow);
    }
    let micros = i128::from(micros_of_fraction(fraction).ok_or(IntervalParseError::Format)?);
    Ok(i128::from(hour) * i128::from(HOUR)
        + i128::from(minute) * i128::from(MINUTE)
        + i128::from(second) * i128::from(SECOND)
        + micros)
}

/// ISO 8601: `P[nY][nM][nW][nD][T[nH][nM][nS]]`, or `P0001-02-03T04:05:06`.
fn parse_iso(text: &str) -> Result<Interval, IntervalParseError> {
    let mut sum = IntervalAccumulator::default();
    let mut rest = &text[1..];
    let mut in_time = false;
    if rest.is_empty() {
        return Err(IntervalParseError::Format);
    }
    if !rest.bytes().any(|byte| matches!(byte, b'Y' | b'M' | b'W' | b'D' | b'H' | b'S')) {
        return parse_iso_alternative(rest);
    }
    while !rest.is_empty() {
        if let Some(after) = rest.strip_prefix('T') {
            if in_time {
                return Err(IntervalParseError::Format);
            }
            in_time = true;
            rest = after;
            continue;
        }
        let length = rest.bytes().take_while(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'-' | b'+')).count();
        let (number, negative) = match rest[..length].strip_prefix('-') {
            Some(number) => (number, true),
            None => (rest[..length].strip_prefix('+').unwrap_or(&rest[..length]), false),
        };
        let amount = DecimalAmount::parse(negative, number)?;
        let unit = match (rest.as_bytes().get(length), in_time) {
            (Some(b'Y'), false) => IntervalUnit::Months(12),
            (Some(b'M'), false) => IntervalUnit::Months(1),
            (Some(b'W'), false) => IntervalUnit::Days(7),
            (Some(b'D'), false) => IntervalUnit::Days(1),
            (Some(b'H'), true) => IntervalUnit::Micros(HOUR),
            (Some(b'M'), true) => IntervalUnit::Micros(MINUTE),
            (Some(b'S'), true) => IntervalUnit::Micros(SECOND),
            _ => return Err(IntervalParseError::Format),
        };
        sum.add(amount, unit)?;
        rest = &rest[length + 1..];
    }
    sum.into_interval(false)
}

/// `yyyy-mm-dd` or `yyyymmdd`, `T`, `hh:mm:ss` or `hhmmss`
fn parse_iso_alternative(text: &str) -> Result<Interval, IntervalParseError> {
    let (date, time) = text.split_once('T').unwrap_or((text, ""));
    let mut sum = IntervalAccumulator::default();
    let date_units = [IntervalUnit::Months(12), IntervalUnit::Months(1), IntervalUnit::Days(1)];
    let time_units = [IntervalUnit::Micros(HOUR), IntervalUnit::Micros(MINUTE), IntervalUnit::Micros(SECOND)];
    for (text, mark, digits, units) in [(date, '-', 8, date_units), (time, ':', 6, time_units)] {
        let is_basic = text.bytes().take_while(u8::is_ascii_digit).count() == digits && !text.contains(mark);
        let parts = match is_basic {
            true => vec![&text[..digits - 4], &text[digits - 4..digits - 2], &text[digits - 2..]],
            false => text.splitn(3, mark).collect(),
        };
        for (part, unit) in parts.into_iter().filter(|part| !part.is_empty()).zip(units) {
            sum.add(DecimalAmount::parse(false, part)?, unit)?;
        }
    }
    sum.into_interval(false)
}

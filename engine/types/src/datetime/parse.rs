//! Text to dates and times, by PostgreSQL's rules: which field means what depends on what was found before it.
//!
//! ```text
//!  date       2024-02-29  20240229  2/29/2024  29-Feb-2024  Feb 29, 2024  2024 02 29  J2460370  2024-060
//!  time       12:30  12:30:05.25  0430 after a date  4:30 PM  allballs
//!  zone       Z  +02  -05:30  +0530  CET  GMT+3  Europe/Berlin
//!  special    infinity  -infinity  epoch  now  today  tomorrow  yesterday   BC and AD after a date
//! ```
//! `01/02/03` is read in the session's order; a year of more than two digits in front stands before month and day always.

use super::abbreviations::abbreviation_offset;
use super::fields::{
    is_weekday, micros_of_fraction, offset_seconds, parse_i32_field, parse_month_name, parse_time_of_day,
    time_of_day_micros,
};
use super::scan::{DateField, FieldKind, scan};
use super::zone::Zone;
use super::{
    Civil, DAY, EPOCH_JULIAN, HOUR, SECOND, check_date, check_timestamp, civil_from_days, days_from_civil,
    days_in_month, iso, split_timestamp,
};
use crate::error::{Error, Result, SqlState};
use crate::{DateOrder, TypeContext};

/// Why a text is not a date. It becomes PostgreSQL's message, with the text and the type's name.
#[derive(Debug, PartialEq)]
pub(super) enum DateError {
    Format,
    FieldOverflow,
    MonthDayOverflow,
    ZoneOverflow,
    ZoneUnknown(String),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum SpecialDateValue {
    Infinity,
    NegInfinity,
    Epoch,
}

/// The meaning that a preceding word gives to a number.
#[derive(Clone, Copy, Debug, PartialEq)]
enum NumberPrefixKind {
    /// `J2451187`
    Julian,
    /// `T` of ISO 8601.
    Time,
}

enum ParsedZone {
    Offset(i32),
    Named(Zone),
}

const YEAR_BIT: u32 = 1;
const MONTH_BIT: u32 = 2;
const DATE_MASK: u32 = 7;
const DAY_BIT: u32 = 4;
const TIME_BIT: u32 = 8;
const ZONE_BIT: u32 = 16;
const DAY_OF_YEAR_BIT: u32 = 32;
const AM_PM_BIT: u32 = 64;
const ERA_BIT: u32 = 128;
const WEEKDAY_BIT: u32 = 256;
const DST_BIT: u32 = 512;

/// The fields found in a text.
struct ParsedDateTime<'a> {
    ctx: &'a TypeContext,
    /// Only a time of day is wanted; a date may stand before it.
    time_only: bool,
    /// Bits of the fields that were found: each may occur once.
    found: u32,
    year: i32,
    month: i32,
    day: i32,
    day_of_year: i32,
    /// Microseconds since midnight.
    time: i64,
    zone: Option<ParsedZone>,
    special: Option<SpecialDateValue>,
    label: Option<NumberPrefixKind>,
    /// The month was a word.
    month_named: bool,
    /// The year has one or two digits: it lies between 1970 and 2069, unless it is before Christ.
    short_year: bool,
    julian: bool,
    before_christ: bool,
    afternoon: Option<bool>,
}

/// Reads a date: days since 2000-01-01.
pub fn parse_date(text: &str, ctx: &TypeContext) -> Result<i32> {
    if let Some(days) = iso::date(text.as_bytes()) {
        return Ok(days);
    }
    let parsed = ParsedDateTime::read(text, false, ctx).map_err(|fault| fault.into_sql_error(text, "date"))?;
    match parsed.special {
        Some(SpecialDateValue::Infinity) => return Ok(i32::MAX),
        Some(SpecialDateValue::NegInfinity) => return Ok(i32::MIN),
        Some(SpecialDateValue::Epoch) => return Ok(-super::UNIX_EPOCH_DAYS),
        None => {}
    }
    check_date(days_from_civil(parsed.date())).ok_or_else(|| out_of_range_error("date", text))
}

/// Reads a time of day: microseconds since midnight. A date before it is ignored, as in PostgreSQL.
pub fn parse_time(text: &str, ctx: &TypeContext) -> Result<i64> {
    ParsedDateTime::read(text, true, ctx).map(|parsed| parsed.time).map_err(|fault| fault.into_sql_error(text, "time"))
}

/// Reads a timestamp without time zone; a zone in the text is ignored, as in PostgreSQL.
pub fn parse_timestamp(text: &str, ctx: &TypeContext) -> Result<i64> {
    if let Some(micros) = iso::timestamp(text.as_bytes()) {
        return Ok(micros);
    }
    let parsed = ParsedDateTime::read(text, false, ctx).map_err(|fault| fault.into_sql_error(text, "timestamp"))?;
    match parsed.special {
        Some(SpecialDateValue::Infinity) => return Ok(i64::MAX),
        Some(SpecialDateValue::NegInfinity) => return Ok(i64::MIN),
        Some(SpecialDateValue::Epoch) => return Ok(-i64::from(super::UNIX_EPOCH_DAYS) * DAY),
        None => {}
    }
    parsed.local_timestamp().and_then(check_timestamp).ok_or_else(|| out_of_range_error("timestamp", text))
}

/// Reads an instant: microseconds since 2000-01-01 UTC; without a zone in the text, the session's counts.
pub fn parse_timestamptz(text: &str, ctx: &TypeContext) -> Result<i64> {
    let parsed = ParsedDateTime::read(text, false, ctx)
        .map_err(|fault| fault.into_sql_error(text, "timestamp with time zone"))?;
    match parsed.special {
        Some(SpecialDateValue::Infinity) => return Ok(i64::MAX),
        Some(SpecialDateValue::NegInfinity) => return Ok(i64::MIN),
        Some(SpecialDateValue::Epoch) => return Ok(-i64::from(super::UNIX_EPOCH_DAYS) * DAY),
        None => {}
    }
    let local = parsed.local_timestamp().ok_or_else(|| out_of_range_error("timestamp", text))?;
    let offset = match &parsed.zone {
        Some(ParsedZone::Offset(seconds)) => *seconds,
        Some(ParsedZone::Named(zone)) => zone.offset_of_local(local),
        None => ctx.zone.offset_of_local(local),
    };
    let instant = local.checked_sub(i64::from(offset) * SECOND).and_then(check_timestamp);
    instant.ok_or_else(|| out_of_range_error("timestamp", text))
}

fn out_of_range_error(what: &str, text: &str) -> Error {
    Error::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("{what} out of range: \"{text}\""))
}

impl DateError {
    fn into_sql_error(self, text: &str, type_name: &str) -> Error {
        match self {
            DateError::Format => Error::new(
                SqlState::INVALID_DATETIME_FORMAT,
                format!("invalid input syntax for type {type_name}: \"{text}\""),
            ),
            DateError::FieldOverflow => {
                Error::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("date/time field value out of range: \"{text}\""))
            }
            DateError::MonthDayOverflow => DateError::FieldOverflow
                .into_sql_error(text, type_name)
                .with_hint("Perhaps you need a different \"datestyle\" setting."),
            DateError::ZoneOverflow => Error::new(
                SqlState::INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
                format!("time zone displacement out of range: \"{text}\""),
            ),
            DateError::ZoneUnknown(name) => {
                Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("time zone \"{name}\" not recognized"))
            }
        }
    }
}

impl<'a> ParsedDateTime<'a> {
    fn read(text: &str, time_only: bool, ctx: &'a TypeContext) -> Result<ParsedDateTime<'a>, DateError> {
        let mut parsed = ParsedDateTime {
            ctx,
            time_only,
            found: 0,
            year: 0,
            month: 0,
            day: 0,
            day_of_year: 0,
            time: 0,
            zone: None,
            special: None,
            label: None,
            month_named: false,
            short_year: false,
            julian: false,
            before_christ: false,
            afternoon: None,
        };
        let fields = scan(text).ok_or(DateError::Format)?;
        for (at, field) in fields.iter().enumerate() {
            let found = parsed.decode_field(&fields, at, field)?;
            if found & parsed.found != 0 {
                return Err(DateError::Format);
            }
            parsed.found |= found;
        }
        parsed.finish()?;
        Ok(parsed)
    }

    fn has_fields(&self, fields: u32) -> bool {
        self.found & fields == fields
    }

    fn date(&self) -> Civil {
        Civil { year: self.year, month: self.month, day: self.day }
    }

    /// The local timestamp; its range is checked once the zone is known.
    fn local_timestamp(&self) -> Option<i64> {
        days_from_civil(self.date()).checked_mul(DAY)?.checked_add(self.time)
    }

    /// Takes one field; returns the bits of what it gave.
    fn decode_field(&mut self, fields: &[DateField<'_>], at: usize, field: &DateField<'_>) -> Result<u32, DateError> {
        match field.kind {
            FieldKind::Date => self.decode_delimited_field(fields, at, field.text),
            FieldKind::Time => {
                if self.label.take().is_some_and(|label| label != NumberPrefixKind::Time) {
                    return Err(DateError::Format);
                }
                self.time = parse_time_of_day(field.text)?;
                Ok(TIME_BIT)
            }
            FieldKind::Signed => {
                self.zone = Some(ParsedZone::Offset(offset_seconds(field.negative, field.text)?));
                Ok(ZONE_BIT)
            }
            FieldKind::Number => match self.label.take() {
                Some(NumberPrefixKind::Julian) => self.decode_julian_day(field.text),
                Some(NumberPrefixKind::Time) => self.decode_concatenated_digits(field.text, true),
                None => self.decode_number(fields, at, field.text),
            },
            FieldKind::Word => self.decode_word(field.text, fields.get(at + 1)),
            FieldKind::SignedWord => {
                if self.time_only || !field.text.eq_ignore_ascii_case("infinity") {
                    return Err(DateError::Format);
                }
                self.special =
                    Some(if field.negative { SpecialDateValue::NegInfinity } else { SpecialDateValue::Infinity });
                Ok(DATE_MASK | TIME_BIT | ZONE_BIT)
            }
        }
    }

    /// Parts with marks between them: a date; after one, a zone's name or a time such as `040506-08`.
    fn decode_delimited_field(&mut self, fields: &[DateField<'_>], at: usize, text: &str) -> Result<u32, DateError> {
        let is_date = if self.time_only {
            at == 0
                && fields.len() > 1
                && (fields[fields.len() - 1].kind == FieldKind::Date || fields[1].kind == FieldKind::Time)
        } else {
            self.label.is_none() && !self.has_fields(MONTH_BIT | DAY_BIT)
        };
        if is_date {
            return self.decode_date_parts(text);
        }
        let label = self.label.take();
        if text.starts_with(|c: char| c.is_ascii_digit()) || label.is_some() {
            let (digits, offset) = text.split_once('-').ok_or(DateError::Format)?;
            let zone = ParsedZone::Offset(offset_seconds(true, offset)?);
            let found = match label {
                Some(NumberPrefixKind::Julian) => self.decode_julian_day(digits)?,
                _ if self.has_fields(TIME_BIT) => return Err(DateError::Format),
                _ => self.decode_concatenated_digits(digits, self.time_only)?,
            };
            self.zone = Some(zone);
            return Ok(found | ZONE_BIT);
        }
        let zone = Zone::from_zone_name(text).ok_or_else(|| DateError::ZoneUnknown(text.to_ascii_lowercase()))?;
        self.zone = Some(ParsedZone::Named(zone));
        Ok(ZONE_BIT)
    }

    /// `2024-02-29`, `29-Feb-2024`, `2024.060`
    fn decode_date_parts(&mut self, text: &str) -> Result<u32, DateError> {
        let before = self.found;
        let mut parts = Vec::with_capacity(3);
        let mut rest = text;
        while !rest.is_empty() {
            rest = rest.trim_start_matches(|c: char| !c.is_ascii_alphanumeric());
            let is_word = rest.starts_with(|c: char| c.is_ascii_alphabetic());
            let is_inside = |c: char| c.is_ascii_alphanumeric() && c.is_ascii_alphabetic() == is_word;
            let (part, after) = rest.split_at(rest.find(|c| !is_inside(c)).unwrap_or(rest.len()));
            if part.is_empty() {
                return Err(DateError::Format);
            }
            parts.push((part, is_word));
            // One mark ends a part; more of them stand for a part that is missing.
            rest = after.get(1..).unwrap_or("");
        }
        // A month's name is certain, so that it comes first.
        for (part, _) in parts.iter().filter(|(_, is_word)| *is_word) {
            let month = parse_month_name(part).ok_or(DateError::Format)?;
            self.mark_fields_seen(MONTH_BIT)?;
            self.month = month;
            self.month_named = true;
        }
        for (part, _) in parts.iter().filter(|(_, is_word)| !*is_word) {
            let found = self.decode_date_number(part)?;
            self.mark_fields_seen(found)?;
        }
        // Nothing but a zone may stand before.
        if self.found & !(DAY_OF_YEAR_BIT | ZONE_BIT) != DATE_MASK {
            return Err(DateError::Format);
        }
        let found = self.found & !before;
        self.found = before;
        Ok(found)
    }

    fn mark_fields_seen(&mut self, found: u32) -> Result<(), DateError> {
        if self.found & found != 0 {
            return Err(DateError::Format);
        }
        self.found |= found;
        Ok(())
    }

    /// A number of its own: a part of a date, a whole one (`20240229`), or a time (`0430`).
    fn decode_number(&mut self, fields: &[DateField<'_>], at: usize, text: &str) -> Result<u32, DateError> {
        let whole = text.find('.');
        if self.time_only {
            return match whole {
                Some(_) if at == 0 && fields.len() > 1 && fields[fields.len() - 1].kind == FieldKind::Date => {
                    self.decode_date_parts(text)
                }
                Some(digits) if digits <= 2 => Err(DateError::Format),
                _ => self.decode_concatenated_digits(text, true),
            };
        }
        match whole {
            Some(_) if self.found & DATE_MASK == 0 => self.decode_date_parts(text),
            Some(digits) if digits > 2 => self.decode_concatenated_digits(text, false),
            None if text.len() >= 6 && (self.found & DATE_MASK == 0 || !self.has_fields(TIME_BIT)) => {
                self.decode_concatenated_digits(text, false)
            }
            _ => self.decode_date_number(text),
        }
    }

    /// The number of a year, month or day, by what is known already.
    fn decode_date_number(&mut self, text: &str) -> Result<u32, DateError> {
        if let Some(digits) = text.find('.') {
            return if digits > 2 { self.decode_concatenated_digits(text, true) } else { Err(DateError::Format) };
        }
        let (number, length) = (parse_i32_field(text)?, text.len());
        if length == 3 && self.found & DATE_MASK == YEAR_BIT && (1..=366).contains(&number) {
            self.day_of_year = number;
            return Ok(DAY_OF_YEAR_BIT | MONTH_BIT | DAY_BIT);
        }
        let order = self.ctx.style.date_order;
        let field = match self.found & DATE_MASK {
            0 if length >= 3 || order == DateOrder::Ymd => YEAR_BIT,
            0 if order == DateOrder::Dmy => DAY_BIT,
            0 => MONTH_BIT,
            YEAR_BIT | DAY_BIT => MONTH_BIT,
            MONTH_BIT if self.month_named && (length >= 3 || order == DateOrder::Ymd) => YEAR_BIT,
            MONTH_BIT => DAY_BIT,
            known if known == YEAR_BIT | MONTH_BIT => {
                if self.month_named && length >= 3 && self.short_year {
                    // The first number was the day after all, as in 29-Feb-2024.
                    (self.day, self.year, self.short_year) = (self.year, number, false);
                    return Ok(DAY_BIT);
                }
                DAY_BIT
            }
            known if known == MONTH_BIT | DAY_BIT => YEAR_BIT,
            known if known == DATE_MASK => return self.decode_concatenated_digits(text, false),
            _ => return Err(DateError::Format),
        };
        match field {
            YEAR_BIT => (self.year, self.short_year) = (number, length <= 2),
            MONTH_BIT => self.month = number,
            _ => self.day = number,
        }
        Ok(field)
    }

    /// `20240229`, `240229`, `043005.25`, `0430`
    fn decode_concatenated_digits(&mut self, text: &str, is_dated: bool) -> Result<u32, DateError> {
        let (digits, fraction) = match text.split_once('.') {
            Some((digits, fraction)) => (digits, Some(fraction)),
            None => (text, None),
        };
        let length = digits.len();
        if fraction.is_none() && !is_dated && !self.has_fields(DATE_MASK) && length >= 6 {
            self.year = parse_i32_field(&digits[..length - 4])?;
            self.month = parse_i32_field(&digits[length - 4..length - 2])?;
            self.day = parse_i32_field(&digits[length - 2..])?;
            self.short_year = length == 6;
            return Ok(DATE_MASK);
        }
        if self.has_fields(TIME_BIT) || !matches!(length, 4 | 6) {
            return Err(DateError::Format);
        }
        let second = if length == 6 { parse_i32_field(&digits[4..])? } else { 0 };
        let micros = micros_of_fraction(fraction.unwrap_or("")).ok_or(DateError::Format)?;
        self.time =
            time_of_day_micros(parse_i32_field(&digits[..2])?, parse_i32_field(&digits[2..4])?, second, micros)?;
        Ok(TIME_BIT)
    }

    /// A Julian day, whose fraction is a time.
    fn decode_julian_day(&mut self, text: &str) -> Result<u32, DateError> {
        let (digits, fraction) = text.split_once('.').unwrap_or((text, ""));
        let days = parse_i32_field(digits)?.checked_sub(EPOCH_JULIAN).ok_or(DateError::FieldOverflow)?;
        let date = civil_from_days(days);
        (self.year, self.month, self.day, self.julian) = (date.year, date.month, date.day, true);
        if fraction.is_empty() {
            return Ok(DATE_MASK);
        }
        let part: f64 = format!("0.{fraction}").parse().map_err(|_| DateError::Format)?;
        self.time = (part * DAY as f64) as i64;
        Ok(DATE_MASK | TIME_BIT)
    }

    fn decode_word(&mut self, word: &str, next: Option<&DateField<'_>>) -> Result<u32, DateError> {
        let lower = word.to_ascii_lowercase();
        match lower.as_str() {
            "at" | "on" => return Ok(0),
            "now" => return Ok(self.set_to_now()),
            "allballs" => {
                (self.time, self.zone) = (0, Some(ParsedZone::Offset(0)));
                return Ok(TIME_BIT | ZONE_BIT);
            }
            "am" | "pm" => {
                self.afternoon = Some(lower == "pm");
                return Ok(AM_PM_BIT);
            }
            "bc" | "ad" => {
                self.before_christ = lower == "bc";
                return Ok(ERA_BIT);
            }
            "dst" => {
                let Some(ParsedZone::Offset(seconds)) = &mut self.zone else { return Err(DateError::Format) };
                *seconds += 3600;
                return Ok(DST_BIT);
            }
            "t" => {
                let follows =
                    next.is_some_and(|next| matches!(next.kind, FieldKind::Number | FieldKind::Time | FieldKind::Date));
                if !follows || !(self.time_only || self.has_fields(DATE_MASK)) {
                    return Err(DateError::Format);
                }
                self.label = Some(NumberPrefixKind::Time);
                return Ok(0);
            }
            "j" | "jd" | "julian" => {
                self.label = Some(NumberPrefixKind::Julian);
                return Ok(0);
            }
            _ => {}
        }
        if let Some(seconds) = abbreviation_offset(word) {
            let changed = Zone::from_dynamic_abbreviation(word).filter(|_| !self.time_only);
            self.zone = Some(changed.map_or(ParsedZone::Offset(seconds), ParsedZone::Named));
            return Ok(ZONE_BIT);
        }
        if !self.time_only
            && let Some(found) = self.decode_date_word(&lower)
        {
            return found;
        }
        let zone = Zone::from_zone_name(word).ok_or(DateError::Format)?;
        self.zone = Some(ParsedZone::Named(zone));
        Ok(ZONE_BIT)
    }

    /// Words that make or belong to a date.
    fn decode_date_word(&mut self, lower: &str) -> Option<Result<u32, DateError>> {
        if let Some(month) = parse_month_name(lower) {
            let mut found = MONTH_BIT;
            if self.has_fields(MONTH_BIT)
                && !self.month_named
                && !self.has_fields(DAY_BIT)
                && (1..=31).contains(&self.month)
            {
                // The number before was the day.
                self.day = self.month;
                found = DAY_BIT;
            }
            (self.month, self.month_named) = (month, true);
            return Some(Ok(found));
        }
        let days = match lower {
            "infinity" => {
                self.special = Some(SpecialDateValue::Infinity);
                return Some(Ok(DATE_MASK | TIME_BIT | ZONE_BIT));
            }
            "epoch" => {
                self.special = Some(SpecialDateValue::Epoch);
                return Some(Ok(DATE_MASK | TIME_BIT | ZONE_BIT));
            }
            "today" => 0,
            "tomorrow" => 1,
            "yesterday" => -1,
            day if is_weekday(day) => return Some(Ok(WEEKDAY_BIT)),
            _ => return None,
        };
        let (today, _) = split_timestamp(self.local_now());
        self.set_date(today + days);
        Some(Ok(DATE_MASK))
    }

    fn local_now(&self) -> i64 {
        let now = self.ctx.now;
        now.saturating_add(i64::from(self.ctx.zone.offset_at(now)) * SECOND)
    }

    fn set_to_now(&mut self) -> u32 {
        let (today, time) = split_timestamp(self.local_now());
        self.set_date(today);
        self.time = time;
        self.zone = Some(ParsedZone::Offset(self.ctx.zone.offset_at(self.ctx.now)));
        DATE_MASK | TIME_BIT | ZONE_BIT
    }

    fn set_date(&mut self, days: i32) {
        let date = civil_from_days(days);
        (self.year, self.month, self.day, self.julian) = (date.year, date.month, date.day, true);
    }

    /// Puts the fields together and checks their ranges.
    fn finish(&mut self) -> Result<(), DateError> {
        if self.special.is_some() {
            return Ok(());
        }
        self.finish_date()?;
        self.apply_am_pm()?;
        if self.time_only {
            let needs_date = matches!(&self.zone, Some(ParsedZone::Named(zone)) if zone.fixed_offset().is_none());
            let complete = self.has_fields(TIME_BIT) && (!needs_date || self.has_fields(DATE_MASK));
            return if complete { Ok(()) } else { Err(DateError::Format) };
        }
        if self.has_fields(DATE_MASK) { Ok(()) } else { Err(DateError::Format) }
    }

    fn finish_date(&mut self) -> Result<(), DateError> {
        if self.has_fields(YEAR_BIT) && !self.julian {
            if self.before_christ {
                if self.year <= 0 {
                    return Err(DateError::FieldOverflow);
                }
                self.year = 1 - self.year;
            } else if self.short_year {
                self.year += if self.year < 70 { 2000 } else { 1900 };
            } else if self.year <= 0 {
                return Err(DateError::FieldOverflow);
            }
        }
        if self.has_fields(DAY_OF_YEAR_BIT) {
            let start = days_from_civil(Civil { year: self.year, month: 1, day: 1 });
            let days = i32::try_from(start + i64::from(self.day_of_year) - 1).map_err(|_| DateError::FieldOverflow)?;
            let date = civil_from_days(days);
            (self.year, self.month, self.day) = (date.year, date.month, date.day);
        }
        let month_wrong = self.has_fields(MONTH_BIT) && !(1..=12).contains(&self.month);
        if month_wrong || self.has_fields(DAY_BIT) && !(1..=31).contains(&self.day) {
            return Err(DateError::MonthDayOverflow);
        }
        if self.has_fields(DATE_MASK) && self.day > days_in_month(self.year, self.month) {
            return Err(DateError::FieldOverflow);
        }
        Ok(())
    }

    fn apply_am_pm(&mut self) -> Result<(), DateError> {
        let Some(afternoon) = self.afternoon else { return Ok(()) };
        let hour = self.time / HOUR;
        if hour > 12 {
            return Err(DateError::FieldOverflow);
        }
        if afternoon && hour != 12 {
            self.time += 12 * HOUR;
        } else if !afternoon && hour == 12 {
            self.time -= 12 * HOUR;
        }
        Ok(())
    }
}

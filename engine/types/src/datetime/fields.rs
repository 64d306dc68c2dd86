//! Single fields of a date or a time: numbers, names of months and days, clock times, offsets.

use super::format::MONTHS;
use super::parse::DateError;
use super::{DAY, HOUR, MINUTE, SECOND};

pub(super) fn parse_i32_field(digits: &str) -> Result<i32, DateError> {
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(DateError::Format);
    }
    digits.parse().map_err(|_| DateError::FieldOverflow)
}

/// The number of a month's name or its first three letters, in any case.
pub(super) fn parse_month_name(word: &str) -> Option<i32> {
    if word.eq_ignore_ascii_case("sept") {
        return Some(9);
    }
    let is_month = |month: &&str| month.eq_ignore_ascii_case(word) || month[..3].eq_ignore_ascii_case(word);
    Some(MONTHS.iter().position(is_month)? as i32 + 1)
}

pub(super) fn is_weekday(word: &str) -> bool {
    const WEEKDAY_NAMES: [&str; 18] = [
        "sunday",
        "monday",
        "tuesday",
        "wednesday",
        "thursday",
        "friday",
        "saturday",
        "sun",
        "mon",
        "tue",
        "tues",
        "wed",
        "weds",
        "thu",
        "thur",
        "thurs",
        "fri",
        "sat",
    ];
    WEEKDAY_NAMES.contains(&word)
}

/// `hh:mm[:ss[.ffffff]]`, 24:00:00 included; `mm:ss.f` is minutes and seconds.
pub(super) fn parse_time_of_day(text: &str) -> Result<i64, DateError> {
    let (digits, fraction) = text.split_once('.').unwrap_or((text, ""));
    // Only the hour must be there: `10:` and `10::5` are times.
    let number = |(at, part): (usize, &str)| if at > 0 && part.is_empty() { Ok(0) } else { parse_i32_field(part) };
    let mut parts = digits.split(':').enumerate().map(number);
    let (first, second) =
        (parts.next().unwrap_or(Err(DateError::Format))?, parts.next().unwrap_or(Err(DateError::Format))?);
    let third = parts.next().transpose()?;
    if parts.next().is_some() {
        return Err(DateError::Format);
    }
    let micros = micros_of_fraction(fraction).ok_or(DateError::Format)?;
    match third {
        Some(third) => time_of_day_micros(first, second, third, micros),
        None if text.contains('.') => time_of_day_micros(0, first, second, micros),
        None => time_of_day_micros(first, second, 0, 0),
    }
}

pub(super) fn time_of_day_micros(hour: i32, minute: i32, second: i32, micros: i64) -> Result<i64, DateError> {
    let in_range = (0..=24).contains(&hour) && (0..60).contains(&minute) && (0..=60).contains(&second);
    let time = i64::from(hour) * HOUR + i64::from(minute) * MINUTE + i64::from(second) * SECOND + micros;
    if in_range && time <= DAY { Ok(time) } else { Err(DateError::FieldOverflow) }
}

/// The first six digits count, rounded by the seventh.
pub(super) fn micros_of_fraction(fraction: &str) -> Option<i64> {
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let mut micros = 0;
    for at in 0..6 {
        micros = micros * 10 + fraction.as_bytes().get(at).map_or(0, |digit| i64::from(digit - b'0'));
    }
    let up = fraction.as_bytes().get(6).is_some_and(|digit| *digit >= b'5');
    Some(micros + i64::from(up))
}

/// `hh`, `hhmm`, `hh:mm` or `hh:mm:ss` as seconds east.
pub(super) fn offset_seconds(negative: bool, text: &str) -> Result<i32, DateError> {
    let number = |digits: &str| {
        let parsed = parse_i32_field(digits);
        parsed.map_err(|fault| if fault == DateError::FieldOverflow { DateError::ZoneOverflow } else { fault })
    };
    let mut parts = text.splitn(3, ':');
    let first = parts.next().unwrap_or("");
    let (hour, minute, second) = match (parts.next(), parts.next()) {
        (None, _) if first.len() > 2 => (number(first)? / 100, number(first)? % 100, 0),
        (None, _) => (number(first)?, 0, 0),
        (Some(minute), None) => (number(first)?, number(minute)?, 0),
        (Some(minute), Some(second)) => (number(first)?, number(minute)?, number(second)?),
    };
    if hour > 15 || minute > 59 || second > 59 {
        return Err(DateError::ZoneOverflow);
    }
    let seconds = hour * 3600 + minute * 60 + second;
    Ok(if negative { -seconds } else { seconds })
}

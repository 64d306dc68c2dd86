//! Dates and times as text, in the style that the session asks for.
//!
//! ```text
//!  ISO        2024-02-29   0044-03-15 BC   12:30:00.5   2024-02-29 12:30:00+02   -infinity
//!  Postgres   02-29-2024   Thu Feb 29 12:30:00 2024 CET      with DMY: 29-02-2024, Thu 29 Feb ...
//!  SQL        02/29/2024   02/29/2024 12:30:00 CET           with DMY: 29/02/2024
//!  German     29.02.2024   29.02.2024 12:30:00 CET
//! ```

use super::{HOUR, MINUTE, SECOND, Zone, civil_from_days, is_infinite, is_infinite_date, split_timestamp};
use crate::{DateOrder, DateStyle, TextStyle};
use std::fmt::Write;

/// Names of the months.
pub const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
/// Names of the days of the week, from Sunday.
pub const DAYS: [&str; 7] = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];

/// Appends a date.
pub fn write_date(days: i32, style: TextStyle, out: &mut String) {
    if is_infinite_date(days) {
        return out.push_str(infinity_text(days > 0));
    }
    if write_day(days, style, '-', out) {
        out.push_str(" BC");
    }
}

/// Appends a time of day.
pub fn write_time(micros: i64, out: &mut String) {
    write_two_digits(out, micros / HOUR);
    out.push(':');
    write_two_digits(out, micros / MINUTE % 60);
    out.push(':');
    write_seconds(micros % MINUTE, out);
}

/// Appends a timestamp without time zone.
pub fn write_timestamp(micros: i64, style: TextStyle, out: &mut String) {
    if is_infinite(micros) {
        return out.push_str(infinity_text(micros > 0));
    }
    if write_date_and_time(micros, style, out) {
        out.push_str(" BC");
    }
}

/// Appends an instant as it reads in `zone`, with the offset or the zone's abbreviation.
pub fn write_timestamptz(micros: i64, zone: &Zone, style: TextStyle, out: &mut String) {
    if is_infinite(micros) {
        return out.push_str(infinity_text(micros > 0));
    }
    let offset = zone.offset_at(micros);
    let before_christ = write_date_and_time(micros.saturating_add(i64::from(offset) * SECOND), style, out);
    if style.dates == DateStyle::Iso {
        write_offset(offset, out);
    } else {
        out.push(' ');
        out.push_str(&zone.abbreviation_at(micros));
    }
    if before_christ {
        out.push_str(" BC");
    }
}

/// Day and time; returns whether the year is before Christ.
fn write_date_and_time(micros: i64, style: TextStyle, out: &mut String) -> bool {
    let (days, time) = split_timestamp(micros);
    if style.dates != DateStyle::Postgres {
        let before_christ = write_day(days, style, '/', out);
        out.push(' ');
        write_time(time, out);
        return before_christ;
    }
    let date = civil_from_days(days);
    let (weekday, month) = (DAYS[(days + 6).rem_euclid(7) as usize], MONTHS[(date.month - 1).rem_euclid(12) as usize]);
    match style.date_order {
        DateOrder::Dmy => append(out, format_args!("{} {:02} {} ", &weekday[..3], date.day, &month[..3])),
        _ => append(out, format_args!("{} {} {:02} ", &weekday[..3], &month[..3], date.day)),
    }
    write_time(time, out);
    let (year, before_christ) = year_and_era(date.year);
    append(out, format_args!(" {year:04}"));
    before_christ
}

/// The day alone; returns whether the year is before Christ.
fn write_day(days: i32, style: TextStyle, mark: char, out: &mut String) -> bool {
    if style.dates == DateStyle::Iso {
        return write_iso_date(days, out);
    }
    let date = civil_from_days(days);
    let (year, before_christ) = year_and_era(date.year);
    let (first, second) = match style.date_order {
        DateOrder::Dmy => (date.day, date.month),
        _ if style.dates == DateStyle::German => (date.day, date.month),
        _ => (date.month, date.day),
    };
    let mark = match style.dates {
        DateStyle::German => '.',
        DateStyle::Sql => '/',
        _ => mark,
    };
    append(out, format_args!("{first:02}{mark}{second:02}{mark}{year:04}"));
    before_christ
}

/// The calendar year, and whether it is before Christ.
fn year_and_era(year: i32) -> (i32, bool) {
    if year <= 0 { (1 - year, true) } else { (year, false) }
}

fn infinity_text(positive: bool) -> &'static str {
    if positive { "infinity" } else { "-infinity" }
}

/// Returns whether the year is before Christ.
fn write_iso_date(days: i32, out: &mut String) -> bool {
    let date = civil_from_days(days);
    let (year, before_christ) = year_and_era(date.year);
    if (1000..10_000).contains(&year) {
        write_two_digits(out, i64::from(year / 100));
        write_two_digits(out, i64::from(year % 100));
    } else {
        append(out, format_args!("{year:04}"));
    }
    out.push('-');
    write_two_digits(out, i64::from(date.month));
    out.push('-');
    write_two_digits(out, i64::from(date.day));
    before_christ
}

/// Appends `ss[.ffffff]` without trailing zeros.
pub(super) fn write_seconds(micros: i64, out: &mut String) {
    write_two_digits(out, micros / SECOND);
    let fraction = micros % SECOND;
    if fraction != 0 {
        append(out, format_args!(".{fraction:06}"));
        let kept = out.trim_end_matches('0').len();
        out.truncate(kept);
    }
}

/// Appends `+hh[:mm[:ss]]`, counted east.
pub(super) fn write_offset(seconds: i32, out: &mut String) {
    out.push(if seconds < 0 { '-' } else { '+' });
    let seconds = i64::from(seconds.unsigned_abs());
    write_two_digits(out, seconds / 3600);
    if seconds % 3600 != 0 {
        out.push(':');
        write_two_digits(out, seconds / 60 % 60);
    }
    if seconds % 60 != 0 {
        out.push(':');
        write_two_digits(out, seconds % 60);
    }
}

fn write_two_digits(out: &mut String, number: i64) {
    if number < 100 {
        out.push(char::from(b'0' + (number / 10) as u8));
        out.push(char::from(b'0' + (number % 10) as u8));
    } else {
        append(out, format_args!("{number}"));
    }
}

fn append(out: &mut String, text: std::fmt::Arguments<'_>) {
    let written = out.write_fmt(text);
    assert!(written.is_ok(), "writing to a String never fails");
}

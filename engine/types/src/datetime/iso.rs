//! The forms in which programs write nearly all dates and timestamps, read without the general scanner.
//!
//! Invariant: any other text, and any field out of range, is left to `parse.rs`, which gives the same value for these forms.

use super::{Civil, DAY, SECOND, days_from_civil, days_in_month};

/// `YYYY-MM-DD` as days since 2000-01-01.
pub(super) fn date(text: &[u8]) -> Option<i32> {
    let [year @ .., b'-', m0, m1, b'-', d0, d1] = *<&[u8; 10]>::try_from(text).ok()? else { return None };
    let date = Civil { year: number(&year)?, month: number(&[m0, m1])?, day: number(&[d0, d1])? };
    let is_valid = date.year > 0
        && (1..=12).contains(&date.month)
        && (1..=days_in_month(date.year, date.month)).contains(&date.day);
    is_valid.then(|| days_from_civil(date) as i32)
}

/// `YYYY-MM-DD HH:MM:SS`, also with a `T` for the space, as microseconds since 2000-01-01.
pub(super) fn timestamp(text: &[u8]) -> Option<i64> {
    let (day, time) = text.split_at_checked(10)?;
    let [b' ' | b'T', h0, h1, b':', m0, m1, b':', s0, s1] = *time else { return None };
    let hour = number(&[h0, h1]).filter(|hour| *hour < 24)?;
    let minute = number(&[m0, m1]).filter(|minute| *minute < 60)?;
    let second = number(&[s0, s1]).filter(|second| *second < 60)?;
    Some(i64::from(date(day)?) * DAY + i64::from((hour * 60 + minute) * 60 + second) * SECOND)
}

fn number(digits: &[u8]) -> Option<i32> {
    digits.iter().try_fold(0, |number, digit| digit.is_ascii_digit().then(|| number * 10 + i32::from(digit - b'0')))
}

#[cfg(test)]
mod tests {
    use crate::TypeContext;
    use crate::datetime::{parse_date, parse_timestamp};

    /// A space in front makes a text take the general way.
    #[test]
    fn the_general_parser_gives_the_same_values() {
        let context = TypeContext::default();
        for year in ["0000", "0001", "0099", "1900", "2000", "2023", "9999", "2o24"] {
            for (month, day) in (0..=13).flat_map(|month| [0, 1, 28, 29, 30, 31, 32].map(|day| (month, day))) {
                let date = format!("{year}-{month:02}-{day:02}");
                assert_eq!(parse_date(&date, &context).ok(), parse_date(&format!(" {date}"), &context).ok(), "{date}");
                for time in [" 00:00:00", "T23:59:59", " 24:00:00", " 12:60:00", " 12:00:60"] {
                    let [short, general] =
                        ["", " "].map(|pad| parse_timestamp(&format!("{pad}{date}{time}"), &context).ok());
                    assert_eq!(short, general, "{date}{time}");
                }
            }
        }
    }
}

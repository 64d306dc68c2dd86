//! The items that `.datetime()` makes: dates, times and timestamps, with or without an offset.

use crate::to_char;
use quorate_types::datetime::{self, DAY, SECOND, split_timestamp};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{TextStyle, TypeContext};
use std::cmp::Ordering;

/// The forms that are tried without a template.
const ISO_DATETIME_TEMPLATES: [&str; 10] = [
    "YYYY-MM-DD",
    "HH24:MI:SSTZH:TZM",
    "HH24:MI:SSTZH",
    "HH24:MI:SS",
    "YYYY-MM-DD HH24:MI:SSTZH:TZM",
    "YYYY-MM-DD HH24:MI:SSTZH",
    "YYYY-MM-DD HH24:MI:SS",
    "YYYY-MM-DD\"T\"HH24:MI:SSTZH:TZM",
    "YYYY-MM-DD\"T\"HH24:MI:SSTZH",
    "YYYY-MM-DD\"T\"HH24:MI:SS",
];

#[derive(Clone, Copy)]
pub(super) struct PathDateTime {
    /// The local timestamp; without a date, the time of day.
    local: i64,
    has_date: bool,
    has_time: bool,
    /// Seconds east of UTC.
    offset: Option<i32>,
}

impl PathDateTime {
    pub(super) fn read(text: &str, template: Option<&str>) -> Result<PathDateTime> {
        if let Some(template) = template {
            return PathDateTime::parse_with_template(text, template);
        }
        ISO_DATETIME_TEMPLATES
            .iter()
            .find_map(|template| PathDateTime::parse_with_template(text, template).ok())
            .ok_or_else(|| {
                let message = format!("datetime format is not recognized: \"{text}\"");
                Error::new(SqlState::INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION, message)
                    .with_hint("Use a datetime template argument to specify the input data format.")
            })
    }

    fn parse_with_template(text: &str, template: &str) -> Result<PathDateTime> {
        let (read, has_date, has_time) = to_char::parse_datetime_strict(text, template)?;
        let message = match (has_date, has_time, read.offset) {
            (false, false, _) => "datetime format is not dated and not timed",
            (true, false, Some(_)) => "datetime format is zoned but not timed",
            _ => {
                let local = if has_date { read.local } else { read.local.rem_euclid(DAY) };
                return Ok(PathDateTime { local, has_date, has_time, offset: read.offset });
            }
        };
        Err(Error::new(SqlState::INVALID_DATETIME_FORMAT, message))
    }

    pub(super) fn type_name(self) -> &'static str {
        match (self.has_date, self.has_time, self.offset) {
            (_, false, _) => "date",
            (false, _, None) => "time without time zone",
            (false, _, Some(_)) => "time with time zone",
            (true, _, None) => "timestamp without time zone",
            (true, _, Some(_)) => "timestamp with time zone",
        }
    }

    /// The form of ISO 8601, with the offset that was read.
    pub(super) fn to_text(self) -> String {
        let (mut out, (days, time)) = (String::new(), split_timestamp(self.local));
        if self.has_date {
            datetime::write_date(days, TextStyle::default(), &mut out);
        }
        if self.has_time {
            out.extend(self.has_date.then_some('T'));
            datetime::write_time(time, &mut out);
        }
        if let Some(east) = self.offset {
            out += &format!("{}{:02}:{:02}", if east < 0 { '-' } else { '+' }, east.abs() / 3600, east.abs() / 60 % 60);
        }
        out
    }

    /// `None` for a time of day beside a date.
    pub(super) fn compare(self, other: PathDateTime, types: &TypeContext, uses_zone: bool) -> Result<Option<Ordering>> {
        if self.has_date != other.has_date {
            return Ok(None);
        }
        if self.offset.is_none() && other.offset.is_none() {
            return Ok(Some(self.local.cmp(&other.local)));
        }
        if self.offset.is_some() != other.offset.is_some() && !uses_zone {
            let (from, to) = if self.offset.is_none() { (self, other) } else { (other, self) };
            let message =
                format!("cannot convert value from {} to {} without time zone usage", from.type_name(), to.type_name());
            return Err(Error::unsupported(message, "Use *_tz() function for time zone support."));
        }
        let key = |moment: PathDateTime| {
            let in_session = || {
                if moment.has_date { types.zone.offset_of_local(moment.local) } else { types.zone.offset_at(types.now) }
            };
            let east = moment.offset.unwrap_or_else(in_session);
            // Times of day are equal only if their offsets are.
            (moment.local - i64::from(east) * SECOND, if moment.has_date { 0 } else { -east })
        };
        Ok(Some(key(self).cmp(&key(other))))
    }
}

//! Time zones: the IANA database through jiff, POSIX rules, fixed offsets, and abbreviations.
//!
//! ```text
//!  written as                       SET timezone       AT TIME ZONE, in a timestamp
//!  Europe/Berlin                    the zone           the zone
//!  CET, MSK                         an IANA zone only  the abbreviation's offset at that time
//!  GMT+3, UTC-2, EST5EDT, +04:30    POSIX: hours count WEST of Greenwich
//!  4, -3.5, INTERVAL '04:30'        hours count EAST   POSIX, as above
//! ```

use super::abbreviations::{abbreviation_offset, dynamic_abbreviation_zone};
use super::{DAY, Interval, SECOND, UNIX_EPOCH_DAYS};
use crate::Text;
use crate::error::{Error, Result, SqlState};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use std::fmt;

/// When clocks change in a POSIX rule that does not say so.
const DEFAULT_POSIX_DST_RULE: &str = ",M3.2.0,M11.1.0";

/// Changes of a zone that are searched for an abbreviation, in each direction.
const MAX_SEARCHED_TRANSITIONS: usize = 256;

/// A time zone, as set for a session or written in a timestamp.
#[derive(Clone)]
pub struct Zone {
    zone: TimeZone,
    /// Each statement clones its zone, which must not allocate.
    name: Text,
    /// The abbreviation printed after a time; `None` uses that of the time zone database.
    short: Option<Text>,
}

impl Zone {
    /// Coordinated universal time.
    pub fn utc() -> Zone {
        Zone { zone: TimeZone::UTC, name: Text::from_static("UTC"), short: None }
    }

    /// A fixed offset in seconds east of UTC, within a day.
    pub fn fixed(seconds_east: i32) -> Result<Zone> {
        let offset = Offset::from_seconds(seconds_east).map_err(|_| offset_out_of_range_error())?;
        let mut name = String::new();
        super::format::write_offset(seconds_east, &mut name);
        // PostgreSQL shows a fixed offset in POSIX form, where the number counts west.
        let mut west = String::new();
        super::format::write_offset(-seconds_east, &mut west);
        let west = if seconds_east >= 0 && !west.starts_with('-') { format!("-{}", &west[1..]) } else { west };
        Ok(Zone { zone: TimeZone::fixed(offset), name: format!("<{name}>{west}").into(), short: Some(name.into()) })
    }

    /// Like [`Zone::fixed`], for conversions that never show the zone, and so need not pay for its name.
    pub fn unnamed(seconds_east: i32) -> Result<Zone> {
        let offset = Offset::from_seconds(seconds_east).map_err(|_| offset_out_of_range_error())?;
        Ok(Zone { zone: TimeZone::fixed(offset), name: Text::default(), short: None })
    }

    /// The zone of `AT TIME ZONE`: an abbreviation, an IANA name, or a POSIX rule; SQLSTATE 22023 otherwise.
    pub fn by_name(name: &str) -> Result<Zone> {
        if let Some(zone) = Zone::from_dynamic_abbreviation(name) {
            return Ok(zone);
        }
        if let Some(seconds) = abbreviation_offset(name) {
            return Zone::fixed(seconds);
        }
        Zone::from_zone_name(name).ok_or_else(|| unknown_zone_error(name))
    }

    /// The zone of `make_timestamptz`: as [`Zone::by_name`], but a signed number counts east, as it does in a timestamp.
    pub fn of_timestamp(name: &str) -> Result<Zone> {
        let offset =
            name.strip_prefix(['+', '-']).map(|digits| super::fields::offset_seconds(name.starts_with('-'), digits));
        match offset {
            Some(Ok(seconds)) => Zone::fixed(seconds),
            None if !name.starts_with(|c: char| c.is_ascii_digit()) => Zone::by_name(name),
            _ => Err(unknown_zone_error(name)),
        }
    }

    /// An abbreviation such as MSK, which has stood for several offsets.
    pub(super) fn from_dynamic_abbreviation(word: &str) -> Option<Zone> {
        Some(Zone {
            short: Some(word.to_ascii_uppercase().into()),
            ..Zone::from_zone_name(dynamic_abbreviation_zone(word)?)?
        })
    }

    /// The offset that the zone's abbreviation had last before an instant, or first after it. `usual` is the zone's own offset then.
    fn offset_of_abbreviation(&self, micros: i64, usual: i32) -> i32 {
        let Some(short) = self.short.as_deref() else { return usual };
        let at = clamped_timestamp(unix_seconds(micros));
        if short == self.zone.to_offset_info(at).abbreviation() {
            return usual;
        }
        // A rule of daylight saving time has no last change.
        let mut changes = self
            .zone
            .preceding(at)
            .take(MAX_SEARCHED_TRANSITIONS)
            .chain(self.zone.following(at).take(MAX_SEARCHED_TRANSITIONS));
        changes.find(|change| change.abbreviation() == short).map_or(usual, |change| change.offset().seconds())
    }

    /// The zone that `SET timezone` means: a number of hours east, an interval, an IANA name, or a POSIX rule.
    pub fn of_setting(value: &str) -> Option<Zone> {
        let interval = value.get(..8).filter(|word| word.eq_ignore_ascii_case("interval"));
        if interval.is_some() {
            let quoted = value[8..].trim().strip_prefix('\'')?.strip_suffix('\'')?;
            let Interval { months, days, micros } = Interval::parse(quoted).ok()?;
            let seconds = i64::from(days) * 86_400 + micros / SECOND;
            return if months == 0 { Zone::fixed(i32::try_from(seconds).ok()?).ok() } else { None };
        }
        let is_number = value.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'+' | b'-' | b'.'));
        match value.parse::<f64>() {
            Ok(hours) if is_number => Zone::fixed((hours * 3600.0) as i32).ok(),
            _ => Zone::from_zone_name(value),
        }
    }

    /// An IANA name or a POSIX rule.
    pub(super) fn from_zone_name(name: &str) -> Option<Zone> {
        // The machine may have no time zone database, or one without the older names.
        if let Ok(zone) = TimeZone::get(name).or_else(|_| TimeZoneDatabase::bundled().get(name)) {
            let shown = Text::new(zone.iana_name().unwrap_or(name));
            return Some(Zone { zone, name: shown, short: None });
        }
        Zone::from_posix_rule(&name.to_ascii_uppercase())
    }

    /// `STD offset [DST [offset] [, rule]]`; the name may be missing.
    fn from_posix_rule(rule: &str) -> Option<Zone> {
        let is_name = |c: char| c.is_ascii_alphabetic();
        let (short, rest) = match rule.strip_prefix('<').and_then(|rest| rest.split_once('>')) {
            Some((short, rest)) => (short, rest),
            None => rule.split_at(rule.find(|c| !is_name(c)).unwrap_or(rule.len())),
        };
        let digits = rest.trim_start_matches(['+', '-']);
        let length = digits.find(|c: char| !c.is_ascii_digit() && c != ':').unwrap_or(digits.len());
        if rest.len() - digits.len() > 1 || length == 0 {
            return None;
        }
        let (offset, daylight) = digits.split_at(length);
        if !daylight.is_empty() {
            let changes = if daylight.contains(',') { "" } else { DEFAULT_POSIX_DST_RULE };
            let zone = TimeZone::posix(&format!("{rule}{changes}")).ok()?;
            return Some(Zone { zone, name: rule.into(), short: None });
        }
        let mut parts = offset.splitn(3, ':').map(|part| part.parse::<i32>().ok());
        let (hours, minutes, seconds) =
            (parts.next()??, parts.next().unwrap_or(Some(0))?, parts.next().unwrap_or(Some(0))?);
        if hours > 167 || minutes > 59 || seconds > 59 {
            return None;
        }
        let west = hours * 3600 + minutes * 60 + seconds;
        let offset = Offset::from_seconds(if rest.starts_with('-') { west } else { -west }).ok()?;
        Some(Zone { zone: TimeZone::fixed(offset), name: rule.into(), short: Some(Text::new(short)) })
    }

    /// The zones of the IANA database.
    pub fn all() -> impl Iterator<Item = Zone> {
        jiff::tz::db().available().filter_map(|name| Zone::from_zone_name(name.as_str()))
    }

    /// Each abbreviation that is understood, its seconds east of UTC, and whether it is daylight saving time.
    pub fn abbreviations() -> impl Iterator<Item = (&'static str, i32, bool)> {
        super::abbreviations::all_abbreviations()
    }

    /// Whether daylight saving time is in effect at an instant.
    pub fn is_dst_at(&self, micros: i64) -> bool {
        self.zone.to_offset_info(clamped_timestamp(unix_seconds(micros))).dst().is_dst()
    }

    /// The name as `SHOW TimeZone` gives it.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The zone's abbreviation at an instant, as printed after a time: `CEST`, `-03`.
    pub fn abbreviation_at(&self, micros: i64) -> String {
        match &self.short {
            Some(short) => short.as_str().to_owned(),
            None => self.zone.to_offset_info(clamped_timestamp(unix_seconds(micros))).abbreviation().to_string(),
        }
    }

    /// Seconds east of UTC at an instant, given in microseconds since 2000-01-01 UTC.
    pub fn offset_at(&self, micros: i64) -> i32 {
        if let Some(offset) = self.fixed_offset() {
            return offset;
        }
        self.offset_of_abbreviation(micros, self.zone.to_offset(clamped_timestamp(unix_seconds(micros))).seconds())
    }

    /// Seconds east of UTC for a local time, given in microseconds since 2000-01-01 local time. A local time that
    /// occurs twice means standard time; one that is skipped is read with the offset before the change.
    pub fn offset_of_local(&self, local: i64) -> i32 {
        if let Some(offset) = self.fixed_offset() {
            return offset;
        }
        let civil = Offset::UTC.to_datetime(clamped_timestamp(unix_seconds(local)));
        let usual = match self.zone.to_ambiguous_timestamp(civil).offset() {
            AmbiguousOffset::Unambiguous { offset } => offset.seconds(),
            AmbiguousOffset::Gap { before, .. } => before.seconds(),
            AmbiguousOffset::Fold { after, .. } => after.seconds(),
        };
        self.offset_of_abbreviation(local.saturating_sub(i64::from(usual) * SECOND), usual)
    }

    /// Seconds east of UTC, if the zone never changes its clocks.
    pub(super) fn fixed_offset(&self) -> Option<i32> {
        self.zone.to_fixed_offset().ok().map(Offset::seconds)
    }
}

fn unix_seconds(micros: i64) -> i64 {
    micros.div_euclid(SECOND) + i64::from(UNIX_EPOCH_DAYS) * 86_400
}

/// jiff counts years -9999 to 9999. The calendar repeats every 400 years, so later instants take the rules of the same
/// day before the end of that range; in earlier ones no zone changed its clocks.
fn clamped_timestamp(unix_seconds: i64) -> jiff::Timestamp {
    let day = DAY / SECOND;
    let (low, high) = (jiff::Timestamp::MIN.as_second() + 2 * day, jiff::Timestamp::MAX.as_second() - 2 * day);
    let cycle = 146_097 * day;
    let excess = (unix_seconds - high).max(0);
    let known = unix_seconds - (excess + cycle - 1) / cycle * cycle;
    jiff::Timestamp::from_second(known.max(low)).unwrap_or(jiff::Timestamp::UNIX_EPOCH)
}

fn unknown_zone_error(name: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("time zone \"{name}\" not recognized"))
}

fn offset_out_of_range_error() -> Error {
    Error::new(SqlState::INVALID_TIME_ZONE_DISPLACEMENT_VALUE, "time zone displacement out of range")
}

impl fmt::Debug for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl PartialEq for Zone {
    fn eq(&self, other: &Zone) -> bool {
        self.name == other.name
    }
}

impl Default for Zone {
    fn default() -> Zone {
        Zone::utc()
    }
}

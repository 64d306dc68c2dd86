//! The check of a new value by the kind of its setting, and the kinds with a syntax of their own: encodings, styles and zones.

use super::table::{ISOLATION_LEVELS, SettingContext, SettingDefinition, SettingKind};
use super::value::{self, SettingUnit, invalid_value_error, parse_boolean, parse_enum_value};
use quorate_types::error::{Error, SqlState};
use quorate_types::{DateOrder, DateStyle, IntervalStyle, Zone};

pub(super) fn check_changeable(definition: &SettingDefinition) -> Result<(), Error> {
    let why = match definition.preset {
        Some(SettingContext::Build) => "cannot be changed",
        Some(SettingContext::Start) => "cannot be changed without restarting the server",
        Some(SettingContext::Reload) => "cannot be changed now",
        None => return Ok(()),
    };
    Err(Error::new(SqlState::CANT_CHANGE_RUNTIME_PARAM, format!("parameter \"{}\" {why}", definition.name)))
}

/// Checks a value, and returns it in its stored form.
pub(super) fn check(definition: &SettingDefinition, value: &str) -> Result<String, Error> {
    match definition.kind {
        // `Settings::check` looks at styles, the session at roles.
        SettingKind::Text | SettingKind::Role | SettingKind::DateStyle => Ok(value.to_owned()),
        SettingKind::Bool => parse_boolean(value).map(|on| if on { "on" } else { "off" }.to_owned()).ok_or_else(|| {
            let message = format!("parameter \"{}\" requires a Boolean value", definition.name);
            Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
        }),
        SettingKind::Integer(low, high) => value::normalize_integer(definition, value, (low, high), SettingUnit::None),
        SettingKind::Size(low, high, unit) => value::normalize_integer(definition, value, (low, high), unit),
        SettingKind::Duration => {
            value::normalize_integer(definition, value, (0, i64::from(i32::MAX)), SettingUnit::Milliseconds)
        }
        SettingKind::Real(low, high, unit) => value::normalize_real(definition, value, (low, high), unit),
        SettingKind::Choice(words) => parse_enum_value(definition, value, words),
        SettingKind::Isolation => parse_enum_value(definition, value, ISOLATION_LEVELS),
        SettingKind::Encoding => parse_encoding(value),
        SettingKind::SearchConfiguration => match quorate_types::search::TsConfiguration::named(value) {
            Some(known) => Ok(format!("pg_catalog.{}", known.name())),
            None => {
                let message = format!("invalid value for parameter \"{}\": \"{value}\"", definition.name);
                Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
            }
        },
        SettingKind::TimeZone => Ok(parse_time_zone(value)?.name().to_owned()),
        SettingKind::Transaction => Err(Error::unsupported(
            format!("parameter \"{}\" belongs to the transaction", definition.name),
            "Use SET TRANSACTION.",
        )),
    }
}

/// PostgreSQL encodings that are not supported here, as far as clients are known to ask for them.
const UNSUPPORTED_ENCODINGS: [&str; 22] = [
    "BIG5", "EUCCN", "EUCJP", "EUCKR", "EUCTW", "GB18030", "GBK", "KOI8R", "KOI8U", "LATIN2", "LATIN5", "LATIN9",
    "SJIS", "UHC", "WIN1250", "WIN1251", "WIN1253", "WIN1254", "WIN1255", "WIN1256", "WIN1257", "WIN1258",
];

fn parse_encoding(value: &str) -> Result<String, Error> {
    let plain: String = value.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_ascii_uppercase();
    let name = match plain.as_str() {
        "UTF8" | "UNICODE" | "AUTO" => "UTF8",
        "SQLASCII" => "SQL_ASCII",
        "LATIN1" | "ISO88591" => "LATIN1",
        "WIN1252" | "WINDOWS1252" => "WIN1252",
        other if UNSUPPORTED_ENCODINGS.contains(&other) => {
            let message = format!("client encoding \"{value}\" is not supported");
            return Err(Error::unsupported(message, "Use UTF8, LATIN1 or WIN1252."));
        }
        _ => return Err(invalid_value_error("client_encoding", value)),
    };
    Ok(name.to_owned())
}

/// `DateStyle` after SET to `value`, which gives the format, the order of day and month, or both. The rest is
/// unchanged.
pub(super) fn changed_date_style(value: &str, present: &str) -> Result<String, String> {
    let (mut format, mut order) = (None, None);
    for word in value.split(',').map(str::trim) {
        if word.is_empty() && !value.trim().is_empty() || word.contains(char::is_whitespace) {
            return Err("List syntax is invalid.".to_owned());
        }
        let (slot, named) = match word.to_ascii_uppercase().as_str() {
            "" => continue,
            "DEFAULT" => return Ok("ISO, MDY".to_owned()),
            "ISO" => (&mut format, "ISO"),
            "SQL" => (&mut format, "SQL"),
            word if word.starts_with("POSTGRES") => (&mut format, "Postgres"),
            "GERMAN" => (&mut format, "German"),
            "MDY" | "US" => (&mut order, "MDY"),
            word if word.starts_with("NONEURO") => (&mut order, "MDY"),
            "DMY" => (&mut order, "DMY"),
            word if word.starts_with("EURO") => (&mut order, "DMY"),
            "YMD" => (&mut order, "YMD"),
            _ => return Err(format!("Unrecognized key word: \"{}\".", word.to_ascii_lowercase())),
        };
        if slot.replace(named).is_some_and(|before| before != named) {
            return Err("Conflicting \"datestyle\" specifications.".to_owned());
        }
    }
    let (old_format, old_order) = present.split_once(", ").unwrap_or(("ISO", "MDY"));
    let order = order.or(if format == Some("German") { Some("DMY") } else { None });
    Ok(format!("{}, {}", format.unwrap_or(old_format), order.unwrap_or(old_order)))
}

pub(super) fn date_style(value: &str) -> (DateStyle, DateOrder) {
    let (format, order) = value.split_once(", ").unwrap_or((value, ""));
    let format = match format {
        "Postgres" => DateStyle::Postgres,
        "SQL" => DateStyle::Sql,
        "German" => DateStyle::German,
        _ => DateStyle::Iso,
    };
    let order = match order {
        "DMY" => DateOrder::Dmy,
        "YMD" => DateOrder::Ymd,
        _ => DateOrder::Mdy,
    };
    (format, order)
}

pub(super) fn interval_style(value: &str) -> IntervalStyle {
    match value {
        "postgres_verbose" => IntervalStyle::PostgresVerbose,
        "sql_standard" => IntervalStyle::SqlStandard,
        "iso_8601" => IntervalStyle::Iso8601,
        _ => IntervalStyle::Postgres,
    }
}

pub(super) fn parse_time_zone(value: &str) -> Result<Zone, Error> {
    Zone::of_setting(value).ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid value for parameter \"TimeZone\": \"{value}\""))
    })
}

//! Values of settings: from what SET is given to what SHOW prints, with PostgreSQL's units and errors.
//!
//! ```text
//!  SET work_mem = '1.5MB'  ─► 1536 kB ─► "1536kB"      kept in the form that SHOW prints and a later SET accepts
//! ```

use super::table::{SettingDefinition, SettingKind};
use quorate_planner::plan::choices::{OptimizerRule, RuleSet};
use quorate_types::error::{Error, SqlState};

/// Settings that take several values.
const LIST_VALUED_SETTINGS: [&str; 3] = ["search_path", "datestyle", "optimizer_rules_off"];

/// A value given as a list: names of a search path are quoted again where they must be.
///
/// # Errors
/// 22023 if the setting takes one value only.
pub fn join_list_value(name: &str, values: &[String]) -> Result<String, Error> {
    match values {
        values if name == "search_path" => {
            let quote = |value: &String| quorate_planner::catalog::quote_ident(value);
            Ok(values.iter().map(quote).collect::<Vec<_>>().join(", "))
        }
        [value] => Ok(value.clone()),
        values if LIST_VALUED_SETTINGS.contains(&name) => Ok(values.join(", ")),
        _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("SET {name} takes only one argument"))),
    }
}

/// The unit of a numeric setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingUnit {
    /// No unit.
    None,
    Bytes,
    /// 1024 bytes.
    Kilobytes,
    /// Blocks of 8 kB.
    Blocks,
    Megabytes,
    Milliseconds,
    Seconds,
}

/// Names of units of memory, in bytes.
const MEMORY_UNITS: &[(f64, &str)] =
    &[(1_099_511_627_776.0, "TB"), (1_073_741_824.0, "GB"), (1_048_576.0, "MB"), (1024.0, "kB"), (1.0, "B")];
/// Names of units of time, in microseconds.
const TIME_UNITS: &[(f64, &str)] = &[(86.4e9, "d"), (3.6e9, "h"), (60e6, "min"), (1e6, "s"), (1e3, "ms"), (1.0, "us")];

impl SettingUnit {
    /// As PostgreSQL names it.
    pub fn name(self) -> &'static str {
        match self {
            SettingUnit::None => "",
            SettingUnit::Bytes => "B",
            SettingUnit::Kilobytes => "kB",
            SettingUnit::Blocks => "8kB",
            SettingUnit::Megabytes => "MB",
            SettingUnit::Milliseconds => "ms",
            SettingUnit::Seconds => "s",
        }
    }

    /// The units in which a value may be given, and this one in the smallest of them.
    fn scale(self) -> (&'static [(f64, &'static str)], f64) {
        match self {
            SettingUnit::None => (&[], 1.0),
            SettingUnit::Bytes => (MEMORY_UNITS, 1.0),
            SettingUnit::Kilobytes => (MEMORY_UNITS, 1024.0),
            SettingUnit::Blocks => (MEMORY_UNITS, 8192.0),
            SettingUnit::Megabytes => (MEMORY_UNITS, 1_048_576.0),
            SettingUnit::Milliseconds => (TIME_UNITS, 1e3),
            SettingUnit::Seconds => (TIME_UNITS, 1e6),
        }
    }

    /// A number with or without a unit, in this one.
    pub fn read(self, text: &str) -> Result<f64, NumberError> {
        let text = text.trim();
        let digits = number_length(text);
        let number: f64 = text[..digits].parse().map_err(|_| NumberError::NoNumber)?;
        let (units, own) = self.scale();
        match text[digits..].trim() {
            "" => Ok(number),
            given => {
                let place = units.iter().position(|(_, name)| *name == given).ok_or(NumberError::NoUnit)?;
                // A fraction is rounded to the next smaller unit.
                let (factor, smaller) = (units[place].0, units.get(place + 1).map_or(1.0, |(factor, _)| *factor));
                Ok((number * factor / smaller).round_ties_even() * smaller / own)
            }
        }
    }

    /// The number with the largest unit that leaves no fraction.
    pub fn show(self, value: f64) -> String {
        let (units, own) = self.scale();
        let fits = |factor: f64| value * own >= factor && (value * own / factor).fract() < 1e-8;
        match units.iter().find(|(factor, _)| fits(*factor)) {
            Some((factor, name)) => format!("{}{name}", format_like_printf_g((value * own / factor).round())),
            None => format_like_printf_g(value),
        }
    }

    fn hint(self) -> Option<&'static str> {
        match self.scale().0 {
            units if std::ptr::eq(units, MEMORY_UNITS) => {
                Some("Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", and \"TB\".")
            }
            [] => None,
            _ => Some("Valid units for this parameter are \"us\", \"ms\", \"s\", \"min\", \"h\", and \"d\"."),
        }
    }
}

/// Why a text is not a valid number for a setting.
pub enum NumberError {
    NoNumber,
    NoUnit,
}

fn number_length(text: &str) -> usize {
    let exponent = |at: usize| {
        let rest = text[at + 1..].trim_start_matches(['+', '-']);
        rest.starts_with(|c: char| c.is_ascii_digit())
    };
    let signed = |at: usize| at == 0 || text[..at].ends_with(['e', 'E']);
    let end = text.char_indices().find(|(at, c)| match c {
        '0'..='9' | '.' => false,
        '+' | '-' => !signed(*at),
        'e' | 'E' => *at == 0 || !exponent(*at),
        _ => true,
    });
    end.map_or(text.len(), |(at, _)| at)
}

/// A number in the shorter of its forms, with six digits: C's `%g`.
pub fn format_like_printf_g(value: f64) -> String {
    if value == 0.0 {
        return "0".to_owned();
    }
    if value.fract() == 0.0 && value.abs() < 1e15 {
        return format!("{value:.0}");
    }
    let text = format!("{value:.5e}");
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let trimmed = |digits: &str| digits.trim_end_matches('0').trim_end_matches('.').to_owned();
    if (-4..6).contains(&exponent) {
        return trimmed(&format!("{value:.*}", usize::try_from(5 - exponent).unwrap_or(0)));
    }
    let sign = if exponent < 0 { '-' } else { '+' };
    format!("{}e{sign}{:02}", trimmed(mantissa), exponent.abs())
}

/// A whole number between two bounds, as SHOW prints it.
pub(super) fn normalize_integer(
    definition: &SettingDefinition,
    value: &str,
    (low, high): (i64, i64),
    unit: SettingUnit,
) -> Result<String, Error> {
    let number = unit.read(value).map_err(|why| invalid_number_error(definition, value, why, unit))?.round_ties_even();
    if number.abs() > f64::from(i32::MAX) {
        return Err(invalid_value_error(definition.name, value).with_hint("Value exceeds integer range."));
    }
    if number < low as f64 || number > high as f64 {
        return Err(out_of_range_error(definition.name, number, (low as f64, high as f64), unit));
    }
    // PostgreSQL shows the times of keep-alive probes as the socket has them, in plain seconds.
    let is_of_socket = definition.name.starts_with("tcp_keepalives_");
    Ok(if is_of_socket { format_like_printf_g(number) } else { unit.show(number) })
}

/// A number between two bounds, as SHOW prints it.
pub(super) fn normalize_real(
    definition: &SettingDefinition,
    value: &str,
    (low, high): (f64, f64),
    unit: SettingUnit,
) -> Result<String, Error> {
    let number = unit.read(value).map_err(|why| invalid_number_error(definition, value, why, unit))?;
    if number < low || number > high {
        return Err(out_of_range_error(definition.name, number, (low, high), unit));
    }
    Ok(unit.show(number))
}

/// A value that SHOW prints, in the unit of `pg_settings`.
pub fn value_in_base_unit(definition: &SettingDefinition, value: &str) -> String {
    let unit = match definition.kind {
        SettingKind::Size(_, _, unit) | SettingKind::Real(_, _, unit) => unit,
        SettingKind::Duration => SettingUnit::Milliseconds,
        _ => return value.to_owned(),
    };
    unit.read(value).map_or_else(|_| value.to_owned(), format_like_printf_g)
}

/// SQLSTATE 22023: the value cannot be read.
pub(super) fn invalid_value_error(name: &str, value: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid value for parameter \"{name}\": \"{value}\""))
}

fn invalid_number_error(definition: &SettingDefinition, value: &str, why: NumberError, unit: SettingUnit) -> Error {
    let error = invalid_value_error(definition.name, value);
    match (why, unit.hint()) {
        (NumberError::NoUnit, Some(hint)) => error.with_hint(hint),
        _ => error,
    }
}

fn out_of_range_error(name: &str, number: f64, (low, high): (f64, f64), unit: SettingUnit) -> Error {
    let space = if unit == SettingUnit::None { "" } else { " " };
    let message = format!(
        "{}{space}{} is outside the valid range for parameter \"{name}\" ({} .. {})",
        format_like_printf_g(number),
        unit.name(),
        format_like_printf_g(low),
        format_like_printf_g(high)
    );
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// PostgreSQL's words for true and false, and their unique prefixes.
pub fn parse_boolean(value: &str) -> Option<bool> {
    let value = value.trim().to_ascii_lowercase();
    let is_prefix_of = |word: &str, least: usize| value.len() >= least && word.starts_with(&value);
    match () {
        () if is_prefix_of("true", 1) || is_prefix_of("yes", 1) || value == "on" || value == "1" => Some(true),
        () if is_prefix_of("false", 1) || is_prefix_of("no", 1) || is_prefix_of("off", 2) || value == "0" => {
            Some(false)
        }
        () => None,
    }
}

/// One of some words, which may include on and off in their other spellings.
pub(super) fn parse_enum_value(definition: &SettingDefinition, value: &str, words: &[&str]) -> Result<String, Error> {
    let named = |value: &str| words.iter().find(|word| word.eq_ignore_ascii_case(value)).map(|word| (*word).to_owned());
    let spelt = || match value.to_ascii_lowercase().as_str() {
        "true" | "yes" | "1" => named("on"),
        "false" | "no" | "0" => named("off"),
        "debug" => named("debug2"),
        _ => None,
    };
    named(value).or_else(spelt).ok_or_else(|| {
        invalid_value_error(definition.name, value).with_hint(format!("Available values: {}.", words.join(", ")))
    })
}

/// The rules of the optimizer in a list of their names.
pub fn parse_optimizer_rules(list: &str) -> Result<RuleSet, Error> {
    RuleSet::parse(list).map_err(|name| {
        let names: Vec<&str> = OptimizerRule::NAMED.iter().map(|(name, _)| *name).collect();
        invalid_value_error("optimizer_rules_off", name).with_hint(format!("Available values: {}.", names.join(", ")))
    })
}
